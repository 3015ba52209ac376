//! Subscriptions to the records of other banks' authors. A gateway subscribes at its next hop while
//! it or one of its peers needs them, and unsubscribes when a record arrives that nobody needs.

use super::{Pause, has_open_entries};
use crate::input::{LinkId, Source};
use crate::limit_counters::Cap;
use crate::limits::{INTERBANK_SWEEP_S, SUBSCRIPTION_MIN_S, SUBSCRIPTIONS_MAX, UNDELIVERED_KEPT_S};
use crate::links::Links;
use crate::links::access::Follow;
use crate::message::interbank::{InterbankMessage, Interest, Subscription};
use crate::output::Payload;
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::codec::List;
use hundi_ledger::id::AuthorId;
use hundi_ledger::replica::{Key, Replica};

/// A gateway's subscription and retention state for another bank's author.
#[derive(Default)]
pub(super) struct RemoteAuthor {
    subscribed: Option<(LinkId, Interest)>,
    /// Whether the author's records are to be fetched as soon as there is a route.
    is_fetch_due: bool,
    /// The minimum duration of the subscription after a fetch.
    fetching: Pause,
    /// Until when the records are kept even if nobody needs them, in Unix seconds.
    pub(super) keep_until: u32,
}

impl RemoteAuthor {
    fn keep_for(&mut self, now: u32, seconds: u32) {
        self.keep_until = self.keep_until.max(now.saturating_add(seconds));
    }
}

impl Links {
    /// Fetches the current records of an author, if it belongs to another bank.
    pub(crate) fn fetch(&mut self, step: &mut Step<'_>, replica: &Replica, author: AuthorId) {
        if let Some(remote) = self.track(step, replica, author) {
            remote.is_fetch_due = true;
            remote.keep_for(step.now(), INTERBANK_SWEEP_S);
            self.update_subscription(step, replica, author);
        }
    }

    /// Fetches the records of another bank's customer that has connected to this gateway.
    pub(in crate::links) fn fetch_for_peer(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        author: AuthorId,
    ) {
        if self.is_remote(replica, author.bank) && self.admit_request(step, Source::Link(id)) {
            self.fetch(step, replica, author);
        }
    }

    /// Keeps the records of another bank's payer for a payee that is not connected.
    pub(in crate::links) fn keep_answer(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        payer: AuthorId,
    ) {
        if let Some(remote) = self.track(step, replica, payer) {
            remote.keep_for(step.now(), UNDELIVERED_KEPT_S);
        }
    }

    /// Returns an author's state, or `None` if it is not another bank's or there is no room for it.
    fn track(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        author: AuthorId,
    ) -> Option<&mut RemoteAuthor> {
        if !self.is_remote(replica, author.bank) {
            return None;
        }
        let authors = &mut self.interbank.authors;
        let is_unknown = !replica.knows(&author) && !authors.contains_key(&author);
        if is_unknown && authors.len() >= SUBSCRIPTIONS_MAX / 2 {
            step.limit_reached(Cap::InterbankRequests);
            return None;
        }
        Some(authors.entry(author).or_default())
    }

    /// Handles a newly stored bank record or double-spend proof.
    pub(crate) fn note_record(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        key: Key,
        source: Source,
    ) {
        let Some(author) = key.author().filter(|it| self.is_remote(replica, it.bank)) else {
            return;
        };
        // A proof without a live spending grant is no alert, but its bank still needs it.
        if key == Key::Proof(author)
            && replica.alert(&author).next().is_none()
            && let Some(id) = self.next_hop(author.bank).filter(|id| source.link() != Some(*id))
        {
            self.send_author(step, replica, id, author);
        }
        if !self.interbank.authors.contains_key(&author) {
            return;
        }
        if key == Key::Checkpoint(author) && self.links.following(author).next().is_none() {
            self.keep_answer(step, replica, author);
        }
        self.update_subscription(step, replica, author);
    }

    /// Returns which of an author's records this gateway and its peers need.
    pub(super) fn interest(
        &self,
        step: &Step<'_>,
        replica: &Replica,
        author: AuthorId,
    ) -> Interest {
        if has_open_entries(replica, step, &author) || !self.links.proved_by(author).is_empty() {
            return Interest::Outcomes;
        }
        // A device's entries are all decided by now, and only the review of a double spend or
        // freeze still changes their outcomes.
        let is_disputed = replica.is_proven(&author) || replica.is_frozen(&author);
        let upstream = self.next_hop(author.bank);
        let followers = self.links.following(author).filter(|id| Some(*id) != upstream);
        let interests = followers.filter_map(|id| self.links.get(&id)).map(|link| {
            let follows_outcomes = link.follows.get(&author) >= Some(&Follow::Outcomes);
            match follows_outcomes && (link.is_router() || is_disputed) {
                true => Interest::Outcomes,
                false => Interest::Grants,
            }
        });
        interests.max().unwrap_or(Interest::Nothing)
    }

    /// Starts, changes, moves or ends the subscription to an author, to match what is needed now.
    pub(in crate::links) fn update_subscription(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        author: AuthorId,
    ) {
        self.subscribe(step, replica, author, false);
    }

    /// Updates the subscription to an author. With `repeat`, sends it even if it is unchanged.
    pub(super) fn subscribe(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        author: AuthorId,
        repeat: bool,
    ) {
        if !self.is_remote(replica, author.bank) {
            return;
        }
        let (needed, hop) = (self.interest(step, replica, author), self.next_hop(author.bank));
        let Some(remote) = self.track(step, replica, author) else { return };
        if hop.is_some() && core::mem::take(&mut remote.is_fetch_due) {
            remote.fetching = Pause::new(step.now_ms, 1_000 * u64::from(SUBSCRIPTION_MIN_S));
        }
        let interest =
            if remote.fetching.is_over(step.now_ms) { needed } else { Interest::Outcomes };
        if interest != Interest::Nothing {
            remote.keep_for(step.now(), SUBSCRIPTION_MIN_S);
        }
        let hop = hop.filter(|_| interest != Interest::Nothing);
        let new = hop.map(|id| (id, interest));
        let old = core::mem::replace(&mut remote.subscribed, new);
        let ended = old.filter(|(id, _)| Some(*id) != hop).map(|(id, _)| (id, Interest::Nothing));
        for (id, interest) in ended.into_iter().chain(new.filter(|_| repeat || new != old)) {
            let known = replica.author(&author, step);
            let grants = known.iter().flat_map(|it| it.grants()).map(|it| it.serial).collect();
            let grants = List::new(grants).unwrap_or_default();
            let checkpoint = known.and_then(|it| it.checkpoint()).map(|it| it.id());
            let subscription = Subscription { author, interest, grants, checkpoint };
            self.send_interbank(step, id, InterbankMessage::Subscribe(subscription));
        }
    }

    /// Records another gateway's subscription, passes it on towards the author's bank, and sends
    /// the records that the subscriber lacks. At the limit it gets those, but no updates.
    pub(super) fn handle_subscription(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        subscription: &Subscription,
    ) {
        let (author, Some(link)) = (subscription.author, self.links.get_mut(&id)) else { return };
        let most = if replica.knows(&author) { SUBSCRIPTIONS_MAX } else { SUBSCRIPTIONS_MAX / 2 };
        let has_room = link.follows.remove(&author).is_some() || link.follows.len() < most;
        match subscription.interest {
            Interest::Nothing => _ = self.links.followers.remove(&(author, id)),
            _ if !has_room => step.limit_reached(Cap::InterbankRequests),
            interest => {
                let follow =
                    if interest == Interest::Grants { Follow::Grants } else { Follow::Outcomes };
                link.follows.insert(author, follow);
                self.links.followers.insert((author, id));
            }
        }
        self.update_subscription(step, replica, author);
        if subscription.interest != Interest::Nothing {
            self.report_for_renewal(step, replica, author);
        }
        for key in missing_records(step, replica, subscription) {
            step.send(id, Payload::Item(key));
        }
    }
}

fn missing_records(step: &Step<'_>, replica: &Replica, subscription: &Subscription) -> Vec<Key> {
    let Subscription { author, interest, ref grants, checkpoint } = *subscription;
    let known = (interest != Interest::Nothing).then(|| replica.author(&author, step));
    let Some(known) = known.flatten() else { return Vec::new() };
    let missing = known.grants().filter(|grant| !grants.contains(&grant.serial));
    let mut keys: Vec<Key> = missing.map(|grant| Key::Grant(author, grant.serial)).collect();
    if interest == Interest::Outcomes {
        let differing = known.checkpoint().filter(|held| Some(held.id()) != checkpoint);
        keys.extend(differing.map(|_| Key::Checkpoint(author)));
        keys.extend(known.freeze().map(|_| Key::Freeze(author)));
        keys.extend(known.proof().map(|_| Key::Proof(author)));
    }
    keys
}
