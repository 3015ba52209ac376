//! Notifies payees of the bank's decisions on their payments. Like the real gateway
//! (`settlement-gateway/runtime/src/bank/payee_notices.rs`), it sends them between sync sessions on a link.

use super::event::Event;
use super::identity::START;
use super::people::PendingCommand;
use super::world::World;
use hundi_engine::ask;
use hundi_engine::{Command, LinkId, Peer};
use hundi_journal::input::Input;
use hundi_journal::news::{Cursor, IncomingPayment};
use hundi_ledger::id::PublicKey;
use std::collections::BTreeMap;
use std::convert::Infallible;

/// The last notification sent to a payee.
#[derive(Clone, Debug)]
pub(super) struct SentNotice {
    bank: u32,
    payee: PublicKey,
    on: (u32, LinkId),
    /// The payee's new read position in its stream of notifications, to be stored once it
    /// acknowledges this one.
    cursor: Cursor,
}

impl World {
    /// Schedules a gateway's next check for payment outcomes to send to connected payees.
    pub(super) fn schedule_notices(&mut self, site: u32) {
        if self.scenario.visits {
            self.schedule.after(500, Event::Tells { site });
        }
    }

    pub(super) fn notify_payees(&mut self, site: u32) {
        let at = &self.nodes[site as usize];
        let (Some(bank), Some(engine)) = (at.gateway_of, &at.device.engine) else { return };
        for peer in engine.peers() {
            self.notify_payee(site, bank, &peer);
        }
    }

    fn notify_payee(&mut self, site: u32, bank: u32, peer: &Peer) {
        let (network, now) = (self.network.id(), u64::from(START) + self.now_ms() / 1_000);
        let host = &mut self.hosts[bank as usize];
        // Send no notifications while writes are pending.
        let books = host.bank.as_ref().filter(|_| host.pending.is_empty());
        let (Some(books), Some(author)) = (books, peer.author) else { return };
        let Some(payee) = books.payee(&author) else { return };
        if let Some((times, sent)) = host.unacknowledged.get(&author.key)
            && sent.on == (site, peer.link)
        {
            if peer.told < *times {
                return;
            }
            host.journal.notice_cursors.insert(author.key, sent.cursor.clone());
            host.unacknowledged.remove(&author.key);
        }
        if peer.syncing || peer.in_sync.is_none() {
            return;
        }
        let cursor = host.journal.notice_cursors.get(&author.key);
        let cursor = cursor.cloned().unwrap_or_default();
        let news = books.past().news(&network, &payee, &cursor);
        if news.paid.is_empty() {
            host.journal.notice_cursors.insert(author.key, news.cursor);
            return if news.more {
                self.schedule_notices(site)
            };
        }
        let record = |key: &_| Ok::<_, Infallible>(host.journal.record(key));
        let Ok(told) = news.tell(&network, now, record);
        let mut payers: BTreeMap<PublicKey, Vec<IncomingPayment>> = BTreeMap::new();
        for paid in told.unnamed {
            payers.entry(paid.header.header.author.key).or_default().push(paid);
        }
        // Skip payers for whom the bank is about to sign a new checkpoint anyway.
        payers.retain(|key, _| books.authors().get(key).is_none_or(|it| it.due.is_none()));
        let (past, after) = (books.past(), books.events());
        let again = payers.into_iter().map(|(author, paid)| {
            let names = past.around(&network, &paid);
            Input::NameAgain { author, names, after }
        });
        let again: Vec<Input> = again.collect();
        if !again.is_empty() {
            self.schedule_notices(site);
        }
        for input in again {
            self.send_to_bank(bank, input);
        }
        if told.items.is_empty() {
            return;
        }
        let command = Command::Tell(ask::Tell { link: peer.link, items: told.items });
        let (on, cursor) = ((site, peer.link), told.cursor);
        self.command(
            site,
            command,
            PendingCommand::Notify(SentNotice { bank, payee: author.key, on, cursor }),
        );
    }

    /// Records a sent notification as unacknowledged. `times` counts the notifications on its link.
    pub(super) fn record_sent_notice(&mut self, times: u64, sent: SentNotice) {
        self.hosts[sent.bank as usize].unacknowledged.insert(sent.payee, (times, sent));
    }
}
