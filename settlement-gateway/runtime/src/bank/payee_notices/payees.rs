//! Notification state of the connected payees, indexed by the journal lookup keys (topics) of the
//! events that affect each payee.

use hundi_engine::LinkId;
use hundi_gateway_types::base::bounds::UNACKED_NOTICES_MAX;
use hundi_journal::news::{Cursor, Payee};
use hundi_journal::past::Topic;
use hundi_ledger::id::{AuthorId, PublicKey};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

#[derive(Debug, Default)]
pub(super) struct Payees {
    links: BTreeMap<LinkId, Delivery>,
    by_topic: BTreeSet<(Topic, LinkId)>,
    /// Connections of payees whose payments still await a final outcome or a signed settlement
    /// status. Any new journal event may provide it.
    open: BTreeSet<LinkId>,
    /// Connections to check in the notifier's next pass, whether or not they belong to a payee.
    pub(super) pending: BTreeSet<LinkId>,
}

/// Notification delivery state of one connected payee.
#[derive(Debug)]
struct Delivery {
    payee: Payee,
    /// Journal position up to which notifications were sent, whether acknowledged or not.
    cursor: Cursor,
    /// Unacknowledged batches: sequence number, payment count, and the cursor after the batch.
    sent: VecDeque<(u64, usize, Cursor)>,
    /// Whether the journal may contain payments of which this payee has not been notified.
    is_stale: bool,
    /// Whether the journal has not been read for this connection yet.
    is_new: bool,
}

fn topics(payee: &Payee) -> [Topic; 2] {
    [Topic::Customer(payee.customer), Topic::Payee(payee.author.key)]
}

impl Payees {
    pub(super) fn links(&self) -> impl ExactSizeIterator<Item = LinkId> {
        self.links.keys().copied()
    }

    pub(super) fn cursor(&self, link: LinkId) -> Option<&Cursor> {
        self.links.get(&link).map(|delivery| &delivery.cursor)
    }

    pub(super) fn add(&mut self, link: LinkId, payee: Payee, cursor: Cursor) {
        self.by_topic.extend(topics(&payee).map(|topic| (topic, link)));
        let sent = VecDeque::new();
        self.links.insert(link, Delivery { payee, cursor, sent, is_stale: true, is_new: true });
    }

    /// Removes a connection that has closed, or is authenticated as a different device. Returns
    /// whether it was removed.
    pub(super) fn forget_unless(&mut self, link: LinkId, author: Option<AuthorId>) -> bool {
        let Some(gone) =
            self.links.get(&link).map(|it| it.payee).filter(|it| Some(it.author) != author)
        else {
            return false;
        };
        topics(&gone).into_iter().for_each(|topic| _ = self.by_topic.remove(&(topic, link)));
        self.open.remove(&link);
        self.links.remove(&link).is_some()
    }

    /// Flags the payees that may be affected by new journal events with these lookup keys (topics).
    pub(super) fn mark(&mut self, topics: Vec<Topic>) {
        let of = |topic| self.by_topic.range((topic, LinkId(0))..=(topic, LinkId(u64::MAX)));
        let concerned = topics.into_iter().flat_map(of).map(|(_, link)| link);
        for link in concerned.chain(&self.open) {
            if let Some(delivery) = self.links.get_mut(link) {
                delivery.is_stale = true;
                self.pending.insert(*link);
            }
        }
    }

    pub(super) fn mark_all(&mut self) {
        self.links.values_mut().for_each(|delivery| delivery.is_stale = true);
        self.pending.extend(self.links.keys());
    }

    /// Returns whether a connection is new, or may have notifications to send and is below its
    /// limit of unacknowledged ones.
    pub(super) fn is_due(&self, link: LinkId) -> bool {
        self.links.get(&link).is_none_or(|it| {
            it.is_stale
                && it.sent.iter().map(|(_, payments, _)| payments).sum::<usize>()
                    < UNACKED_NOTICES_MAX
        })
    }

    /// Removes the acknowledged notification batches, up to sequence number `told`. Returns the
    /// payee's cursor to persist, if it has moved.
    pub(super) fn acknowledge(&mut self, link: LinkId, told: u64) -> Option<(PublicKey, Cursor)> {
        let Delivery { payee, sent, .. } = self.links.get_mut(&link)?;
        let acknowledged = std::iter::from_fn(|| sent.pop_front_if(|(at, ..)| *at <= told));
        acknowledged.last().map(|(.., cursor)| (payee.author.key, cursor))
    }

    /// Updates a payee's cursor after a journal lookup. `sent` is the sequence number and payment
    /// count of the notification batch sent, if any. Returns a cursor to persist at once if it only
    /// skips a backlog without notifications, which the next connection would otherwise read again.
    pub(super) fn advance(
        &mut self,
        link: LinkId,
        cursor: Cursor,
        sent: Option<(u64, usize)>,
        has_more: bool,
    ) -> Option<(PublicKey, Cursor)> {
        let delivery = self.links.get_mut(&link)?;
        delivery.sent.extend(sent.map(|(at, payments)| (at, payments, cursor.clone())));
        if cursor.open.is_empty() {
            self.open.remove(&link)
        } else {
            self.open.insert(link)
        };
        if has_more {
            self.pending.insert(link)
        } else {
            self.pending.remove(&link)
        };
        (delivery.cursor, delivery.is_stale) = (cursor, has_more);
        ((std::mem::take(&mut delivery.is_new) || has_more) && delivery.sent.is_empty())
            .then(|| (delivery.payee.author.key, delivery.cursor.clone()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_journal::account::CustomerId;
    use hundi_ledger::id::BankNumber;

    #[test]
    fn new_connection_stores_its_cursor_once_nothing_is_unacknowledged() {
        let author = AuthorId { bank: BankNumber(1), key: PublicKey([1; 32]) };
        let (mut payees, payee) =
            (Payees::default(), Payee { author, customer: CustomerId([2; 16]) });
        let cursor = |told| Cursor { told, ..Cursor::default() };
        [1, 2].into_iter().for_each(|link| payees.add(LinkId(link), payee, cursor(0)));
        assert_eq!(
            payees.advance(LinkId(1), cursor(9), None, false),
            Some((author.key, cursor(9)))
        );
        assert_eq!(payees.advance(LinkId(1), cursor(10), None, false), None);
        assert_eq!(payees.advance(LinkId(2), cursor(9), Some((1, 1)), false), None);
        assert_eq!(payees.acknowledge(LinkId(2), 1), Some((author.key, cursor(9))));
    }
}
