//! A gateway's paced pass over what it holds of other banks: at start-up, periodically, and for one
//! bank when its route changes. It resends what is unanswered, and selects idle authors to delete.

use super::receipts::ReceiptId;
use super::{Pause, authors_of, has_open_entries};
use crate::limits::{INTERBANK_PACE_MS, INTERBANK_SWEEP_S, RETENTION_PAGE_AUTHORS};
use crate::links::Links;
use crate::message::interbank::{InterbankMessage, Interest};
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::codec::List;
use hundi_ledger::id::{AuthorId, BankNumber};
use hundi_ledger::replica::Replica;
use hundi_ledger::sorted::SortedSet;

#[derive(Default)]
pub(super) struct Sweep {
    due: SortedSet<Task>,
    /// The pause until the next page of `due`.
    pace: Pause,
    /// The pause until the next full pass.
    interval: Pause,
    passes: u32,
}

/// One step of a sweep. Receipts follow entries, because a bank defers those whose entry it lacks.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Task {
    Author(AuthorId),
    Receipt(ReceiptId),
    /// The payments queued for the customers of a bank.
    Payments(BankNumber),
}

impl Sweep {
    /// Returns whether idle authors may be deleted. The first pass deletes none, because the peers
    /// are not known yet.
    fn may_evict(&self) -> bool {
        self.passes > 1
    }
}

impl Links {
    /// Returns when [`Links::interbank_tick`] has work, or `None` if this node does not route.
    pub(crate) fn interbank_due_ms(&self, now_ms: u64, replica: &Replica) -> Option<u64> {
        if self.gateway_bank().is_none() || !self.supports_interbank(replica) {
            return None;
        }
        let sweep = &self.interbank.sweep;
        let pause = if sweep.due.is_empty() { &sweep.interval } else { &sweep.pace };
        self.interbank.routes.due_ms(now_ms).into_iter().chain([pause.end_ms(now_ms)]).min()
    }

    /// Updates the routes and sweeps one page, if due. Returns the authors to delete.
    pub(crate) fn interbank_tick(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
    ) -> Vec<AuthorId> {
        if self.interbank_due_ms(step.now_ms, replica) != Some(step.now_ms) {
            return Vec::new();
        }
        self.plan_sweep(step, replica);
        let (mut idle, before) = (Vec::new(), step.outputs_len());
        if !self.interbank.sweep.pace.is_over(step.now_ms) {
            return idle;
        }
        for _ in 0..RETENTION_PAGE_AUTHORS {
            match self.interbank.sweep.due.pop_first() {
                Some(Task::Author(author)) => {
                    self.resend(step, replica, author);
                    idle.extend(self.is_idle(step, replica, author).then_some(author));
                }
                Some(Task::Receipt(receipt)) => self.send_receipt(step, replica, receipt),
                Some(Task::Payments(bank)) => self.send_queued_payment(step, replica, bank),
                None => break,
            }
        }
        self.announce_evictions(step, replica, &idle);
        let sent = (step.outputs_len() - before) as u64;
        self.interbank.sweep.pace = Pause::new(step.now_ms, sent * INTERBANK_PACE_MS);
        idle
    }

    fn plan_sweep(&mut self, step: &mut Step<'_>, replica: &Replica) {
        let (rerouted, own) = (self.update_routes(step, replica), self.gateway_bank());
        let super::Interbank { sweep, authors, receipts, .. } = &mut self.interbank;
        let is_finished = sweep.due.is_empty();
        sweep.due.extend(rerouted.iter().copied().map(Task::Payments));
        if is_finished && sweep.interval.is_over(step.now_ms) {
            sweep.interval = Pause::new(step.now_ms, 1_000 * u64::from(INTERBANK_SWEEP_S));
            sweep.passes = sweep.passes.saturating_add(1);
            // Load every stored author only if the idle ones can be deleted.
            let is_remote = |author: &&AuthorId| Some(author.bank) != own;
            let stored: Vec<&AuthorId> = match sweep.may_evict() {
                true => replica.authors().filter(is_remote).collect(),
                false => replica.undecided().map(|(author, _)| author).filter(is_remote).collect(),
            };
            sweep.due.extend(authors.keys().chain(stored).copied().map(Task::Author));
            sweep.due.extend(receipts.keys().copied().map(Task::Receipt));
        } else if !rerouted.is_empty() {
            let authors = rerouted.iter().flat_map(|bank| authors.range(authors_of(*bank)));
            sweep.due.extend(authors.map(|(author, _)| Task::Author(*author)));
            let receipts = receipts.iter().filter(|(_, bank)| rerouted.contains(bank));
            sweep.due.extend(receipts.map(|(receipt, _)| Task::Receipt(*receipt)));
        }
    }

    /// Resends an author's open entries and subscription, or stops tracking it if nobody needs it.
    fn resend(&mut self, step: &mut Step<'_>, replica: &Replica, author: AuthorId) {
        self.subscribe(step, replica, author, true);
        if let Some(id) = self.next_hop(author.bank)
            && has_open_entries(replica, step, &author)
        {
            self.send_author(step, replica, id, author);
            self.fetch(step, replica, author);
        } else if let Some(id) = self.next_hop(author.bank)
            && is_unreported(replica, author)
        {
            self.send_author(step, replica, id, author);
        }
        if !self.is_kept(step, author) {
            self.interbank.authors.remove(&author);
        }
    }

    fn send_queued_payment(&mut self, step: &mut Step<'_>, replica: &Replica, bank: BankNumber) {
        if self.next_hop(bank).is_some()
            && let Some((payee, entry)) = self.undelivered.take(authors_of(bank), 1).pop()
        {
            self.route_payment(step, replica, payee, entry);
            self.interbank.sweep.due.insert(Task::Payments(bank));
        }
    }

    fn is_kept(&self, step: &Step<'_>, author: AuthorId) -> bool {
        self.interbank.authors.get(&author).is_some_and(|remote| step.now() < remote.keep_until)
    }

    /// Returns whether this gateway stores another bank's `author` and may delete it.
    pub(crate) fn is_idle(&self, step: &Step<'_>, replica: &Replica, author: AuthorId) -> bool {
        self.interbank.sweep.may_evict()
            && replica.knows(&author)
            && !self.is_kept(step, author)
            && replica.alert(&author).next().is_none()
            && (!is_unreported(replica, author) || self.next_hop(author.bank).is_some())
            && self.interest(step, replica, author) == Interest::Nothing
            && !self.needs_receipts(step, replica, author)
    }

    /// Tells this bank's other gateways and archive nodes to delete these authors too. Otherwise
    /// the next sync session would bring them back.
    fn announce_evictions(&self, step: &mut Step<'_>, replica: &Replica, authors: &[AuthorId]) {
        let mirrors = self.links.front.keys().filter(|id| !self.is_filtered(replica, **id));
        for id in mirrors.filter(|_| !authors.is_empty()) {
            let authors = List::new(authors.to_vec()).unwrap_or_default();
            self.send_interbank(step, *id, InterbankMessage::Evicted(authors));
        }
    }
}

/// Returns whether an author has a double-spend proof that its bank has not answered with a freeze.
fn is_unreported(replica: &Replica, author: AuthorId) -> bool {
    replica.is_proven(&author) && !replica.is_frozen(&author)
}
