//! Replay of recovered grants and entries, in approximate time order and with their original
//! outcomes.

use super::found::{Log, RecoveredEntry};
use super::{Missing, Rebuild};
use crate::account_refund::AccountRefund;
use crate::books::account::Account;
use crate::books::transaction::{Key, Transaction};
use crate::limits::DISCLOSURE_SECONDS;
use crate::record::Record;
use crate::rules::returns::unrefunded_amount;
use crate::state::event::Change;
use crate::state::told::is_rejection;
use crate::state::{EntryContent, EntryStatus, Source};
use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::mem;
use hundi_ledger::id::{Hash, PublicKey, Serial};
use hundi_ledger::money::Amount;
use hundi_ledger::record::Signed;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::{Class, Header, Kind};
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::Item;

/// A grant or entry to replay, with its estimated original time.
struct Step {
    at: u64,
    what: StepKind,
}

#[allow(clippy::large_enum_variant)] // Nearly all values are `Entry`, the largest variant.
enum StepKind {
    Grant(Signed<Grant>),
    /// An entry and its checkpointed outcome, if any.
    Entry(RecoveredEntry, Option<Outcome>),
}

impl Rebuild<'_, '_> {
    pub(super) fn replay_logs(&mut self, logs: BTreeMap<PublicKey, Log>) {
        let (mut steps, mut others) = (Vec::new(), Vec::new());
        for (key, log) in logs {
            self.order(&key, log, &mut steps, &mut others);
        }
        steps.sort_by_key(|step| step.at);
        // Replay double-spent entries after every author's main log.
        for Step { at, what } in steps.into_iter().chain(others) {
            self.work.set_time(at);
            match what {
                StepKind::Grant(grant) => self.replay_grant(grant),
                StepKind::Entry(entry, said) => self.replay_entry(entry, said),
            }
            self.work.bank.state.evict_finished();
        }
    }

    /// Schedules one author's records for replay: the main log in `steps`, conflicting entries in
    /// `others`.
    fn order(
        &mut self,
        key: &PublicKey,
        mut log: Log,
        steps: &mut Vec<Step>,
        others: &mut Vec<Step>,
    ) {
        let author = self.work.author_id(*key);
        let from = self.work.state().authors.get(key).map_or(0, |author| author.undecided_from());
        let chain = log.chain(from);
        let undecided_from = log.newest_checkpoint().map_or(0, |it| it.undecided_from());
        let gaps = chain.gaps.iter().map(|(first, last)| Missing::Entries(author, *first, *last));
        self.missing.extend(gaps);
        let start = u64::from(self.work.bank.network.definition().start);
        let terms = |grant: &Grant| (u64::from(grant.not_before), u64::from(grant.claim_until));
        let known = self.work.state().authors.get(key).map(|author| &author.grants);
        let known = known.into_iter().flatten().map(|(serial, it)| (*serial, terms(&it.grant)));
        let mut known: BTreeMap<Serial, (u64, u64)> = known.collect();
        for (serial, grant) in mem::take(&mut log.grants) {
            known.insert(serial, terms(&grant));
            let at = u64::from(grant.not_before).max(start).min(self.until);
            steps.push(Step { at, what: StepKind::Grant(grant) });
        }
        let is_frozen = self.work.state().authors.get(key).is_some_and(|it| it.freeze.is_some());
        let has_forked = !log.proofs.is_empty()
            || log.entries.values().any(|held| held.len() > 1)
            || is_frozen && !self.work.is_blocked(&author);
        let mut last = 0;
        for (_, held) in mem::take(&mut log.entries) {
            for held in held {
                let header = held.entry.header();
                let (serial, stated) = (header.serial, u64::from(header.time));
                let archived = || self.work.bank.find_grant(key, serial).map(|it| terms(&it.grant));
                let Some((first, until)) = known.get(&serial).copied().or_else(archived) else {
                    self.missing.insert(Missing::Grant(author, serial));
                    continue;
                };
                let rejection = self.work.lost_rejection(&held.entry.id(), header);
                let said = log.checkpointed_outcome(&held.entry, rejection, &chain);
                // An entry that this journal still lacked at its deadline did not come in time.
                let is_late =
                    self.work.bank.find_grant(key, serial).is_some_and(|it| it.claims_ended);
                if said.is_none() && (is_late || !log.checkpoints.is_empty()) {
                    let in_time = until.saturating_sub(1).min(self.until);
                    self.unsaid.push((in_time, held));
                    continue;
                }
                // The frontier passes a debt, but never a payment under review.
                if said == Some(Outcome::Contested)
                    && (!has_forked || chain.entries.contains(&held.entry.id()))
                {
                    self.owed.insert(held.entry.id());
                }
                // Replay late entries at the claim deadline, so that they cannot take funds from
                // timely ones.
                let late = said == Some(Outcome::RejectedLate);
                // An entry created after the bank's last recovered heartbeat cannot have arrived
                // before its creation.
                let there = self.until.max(stated.min(self.now));
                let latest = if late { until } else { until.saturating_sub(1) }.min(there);
                let first = if late { until } else { first };
                let at = stated.max(first).max(start).max(last).min(latest);
                let decided = header.sequence() < undecided_from;
                if decided && !chain.entries.contains(&held.entry.id()) {
                    others.push(Step { at, what: StepKind::Entry(held, said) });
                } else {
                    last = at;
                    steps.push(Step { at, what: StepKind::Entry(held, said) });
                }
            }
        }
    }

    /// Replays entries that no checkpoint covers. Refunds and undecryptable payments may have been
    /// pending, so they count as on time. Any other entry would have had an outcome immediately, so
    /// it is treated as a new submission. So is a refund whose wait would be over: replayed on
    /// time, it would be rejected before its original could follow. And so is a payment whose
    /// deadline this journal has passed: it would be rejected before its key could follow.
    pub(super) fn replay_unlisted(&mut self) {
        for (in_time, held) in mem::take(&mut self.unsaid) {
            let Header { kind, author, serial, .. } = *held.entry.header();
            let grant = self.work.bank.find_grant(&author.key, serial);
            let is_late = grant.is_some_and(|it| it.claims_ended);
            let may_wait = self.until <= in_time.saturating_add(DISCLOSURE_SECONDS);
            if kind == Kind::REFUND && may_wait
                || kind == Kind::PAYMENT && !is_late && !self.work.opens(&held.entry)
            {
                self.work.set_time(in_time);
                self.replay_entry(held, None);
                self.work.bank.state.evict_finished();
            } else {
                self.rest.push(Item::Entry(held.entry.into_inner()).encode());
            }
        }
        self.work.set_time(self.until);
    }

    /// Replays the issue of a recovered grant, and funds its reserve.
    fn replay_grant(&mut self, signed: Signed<Grant>) {
        let (key, serial, currency) = (signed.author.key, signed.serial, signed.currency);
        let state = self.work.state();
        let author =
            state.authors.get(&key).filter(|_| self.work.bank.find_grant(&key, serial).is_none());
        let Some(customer) = author.map(|author| author.customer) else { return };
        let source = match self.accounts.lent.contains(&(key, serial)) {
            true => Source::Credit,
            false => Source::Prefunded,
        };
        let from = match source {
            Source::Prefunded => Account::Customer(customer),
            Source::Credit => Account::CreditCommitted,
        };
        self.advance(from, currency, signed.limit);
        let reserve = Account::Reserve(signed.author, serial);
        let funds = Key::Grant(signed.author, serial);
        let funds = Transaction::transfer(funds, currency, from, reserve, signed.limit);
        if funds.as_ref().is_ok_and(|funds| self.work.state().books.check(funds).is_err()) {
            // The temporary advance needed to fund the grant would have overflowed `Amount`.
            self.missing.insert(Missing::Grant(signed.author, serial));
            return;
        }
        let mut grant = Grant::clone(&signed);
        grant.display_name = None;
        let change = Change::GrantIssued { grant: Box::new(grant), id: signed.id(), source };
        self.work.record(change, funds.into_iter().collect());
        self.work.publish(&Item::Grant(signed));
    }

    fn replay_entry(
        &mut self,
        RecoveredEntry { entry, bytes }: RecoveredEntry,
        said: Option<Outcome>,
    ) {
        let (id, key, claim) = (entry.id(), entry.header().author.key, entry.claim());
        let held = self.work.entry(&id).map(|held| held.standing);
        if held.is_some_and(|standing| standing != EntryStatus::HeaderOnly) {
            return;
        }
        if said.is_none_or(|said| said == Outcome::Settled)
            && self.work.try_fast_path(&entry, bytes)
        {
            return;
        }
        let header = entry.header().clone();
        let moves = !header.amount.is_zero() || header.kind == Kind::REFUND;
        if moves && !self.work.opens(&entry) {
            self.disclose(&id);
        }
        let money = header.kind.class() == Class::Money;
        let body = if money { entry.body().to_vec() } else { Vec::new() };
        let change = Change::EntryReceived { header: entry.signed_header(), bytes, body };
        self.work.record(change, Vec::new());
        self.work.look_for_contradiction(key, &claim);
        match said.filter(|_| moves) {
            Some(outcome) => self.replay_outcome(id, &header, outcome),
            None => self.work.decide(id, true),
        }
    }

    /// Buffers the entry's receipts, which carry its decryption key.
    fn disclose(&mut self, entry: &Hash) {
        if self.about.is_none() {
            let mut about: BTreeMap<Hash, Vec<usize>> = BTreeMap::new();
            for (at, receipt) in self.receipts.iter().enumerate() {
                if let Some((statement, _)) = self.work.read_receipt(receipt) {
                    about.entry(statement.entry).or_default().push(at);
                }
            }
            self.about = Some(about);
        }
        let about = self.about.as_ref().and_then(|about| about.get(entry));
        for receipt in about.into_iter().flatten().filter_map(|at| self.receipts.get(*at)) {
            let (record, id, signer) = (receipt.encode(), receipt.id(), receipt.signer);
            self.work
                .record(Change::ReceiptWaiting { entry: *entry, record, id, signer }, Vec::new());
        }
    }

    fn replay_outcome(&mut self, id: Hash, header: &Header, outcome: Outcome) {
        if outcome == Outcome::RejectedRefund {
            self.rejected_refunds.push(id);
            return self.work.reject_by_header(id, outcome);
        }
        if is_rejection(outcome) {
            return self.work.decide_as(id, outcome);
        }
        if !self.work.open_entry(id) {
            let unopened = self.work.entry(&id).map(|held| held.standing);
            if unopened == Some(EntryStatus::Unopened) {
                self.missing.insert(Missing::Receipt(header.author, id));
            }
            return;
        }
        let Some(opened) = self.work.entry(&id).and_then(|held| held.opened) else {
            return;
        };
        if outcome == Outcome::Contested {
            if !self.owed.contains(&id) {
                self.work.contest(id);
            }
            return;
        }
        let lands_on = self.work.destination_account(&opened);
        self.settle(id, header, opened);
        if opened.original(self.work.state().bank).is_some() {
            self.refunds.push((id, lands_on));
        }
        if outcome == Outcome::Returned {
            self.returns.push(id);
        }
    }

    fn settle(&mut self, id: Hash, header: &Header, opened: EntryContent) {
        let Some(grant) = self.work.state().grant(&header.author.key, header.serial) else {
            return;
        };
        match opened {
            EntryContent::Refund { sum, .. } if header.amount.is_zero() => {
                let currency = grant.grant.currency;
                let from = self.work.account_of(&header.author);
                let to = self.work.destination_account(&opened);
                self.advance(from, currency, sum);
                let refund = Transaction::transfer(Key::Refund(id), currency, from, to, sum);
                if refund.as_ref().is_ok_and(|it| self.work.state().books.check(it).is_err()) {
                    return self.work.decide(id, true);
                }
                let change =
                    Change::Decided { entry: id, outcome: Outcome::Settled, paid: Amount::ZERO };
                self.work.record(change, refund.into_iter().collect());
                self.work.after_decision(id, sum);
            }
            _ => self.settle_spending(id, header, opened),
        }
    }

    fn settle_spending(&mut self, id: Hash, header: &Header, opened: EntryContent) {
        if self.work.settle_paid_out(id, header, &opened) {
            return;
        }
        // The journal may have closed a payout that is not among the replayed events.
        self.direct.extend(self.work.direct_payout(&id).map(|it| it.entry));
        let Some(grant) = self.work.state().grant(&header.author.key, header.serial) else {
            return;
        };
        if self.was_charged(&id, header) {
            self.settle_from_account(id);
        } else if header.amount <= self.work.reserve(&header.author.key, grant) {
            self.work.settle(id, header, opened);
        } else if self.work.fits_review(header) {
            self.work.settle_as_reviewed(id);
        } else {
            self.settle_from_account(id);
        }
    }

    /// Moves a refund that was replayed before its original to the account that funded the
    /// original.
    fn repay(&mut self, refund: &Hash, account: Account) {
        let Some(held) = self.work.entry(refund) else { return };
        let author = self.work.state().authors.get(&held.header.header.author.key);
        let settled = held.standing == EntryStatus::Decided(Outcome::Settled);
        let (Some(author), Some(opened @ EntryContent::Refund { sum, .. }), true) =
            (author, held.opened, settled)
        else {
            return;
        };
        let (currency, home) = (author.currency, self.work.destination_account(&opened));
        if home != account {
            self.advance(account, currency, sum);
            self.transfer(currency, account, home, sum);
        }
    }

    /// Links refunds to their original payments, and replays those from the account. Then replays
    /// returns, which give back only what is left, and takes back what exceeds a sale.
    pub(super) fn finish_refunds(&mut self, replayed: &[Record]) {
        let mut sales = BTreeSet::new();
        for (refund, account) in mem::take(&mut self.refunds) {
            sales.extend(self.work.original_of(&refund));
            self.work.mark_refunded(refund);
            self.repay(&refund, account);
        }
        for record in replayed {
            if let Some(refund) = AccountRefund::of(&record.change) {
                sales.extend(refund.shares.iter().map(|it| it.entry));
                self.replay(record);
            }
        }
        for id in mem::take(&mut self.rejected_refunds) {
            self.work.release_rejected_refund(id);
        }
        for id in mem::take(&mut self.returns) {
            self.work.mark_earlier_refunds(id);
            let Some(held) = self.work.entry(&id).cloned() else { continue };
            let key = held.header.header.author.key;
            let Some(author) = self.work.state().authors.get(&key) else { continue };
            let (currency, Some(opened)) = (author.currency, held.opened) else { continue };
            self.advance(self.work.account_of(&opened.payee()), currency, unrefunded_amount(&held));
            let back = self.work.return_transaction(id, &held);
            if back.as_ref().is_some_and(|back| self.work.state().books.check(back).is_err()) {
                // Insufficient funds. Submitting the payee's refusal will mark the return as due.
                continue;
            }
            self.work.record_returned(id, &held, back);
        }
        sales.into_iter().for_each(|sale| self.work.return_excess(sale));
    }
}
