//! Loss allocation after a double spend (the loss rule in `docs/protocol/protocol.md`).
//!
//! From detection until the review closes, none of the author's reserves is released.
//!
//! 1. Funds for payments that precede a grant's earliest conflict are set aside for their payees.
//! 2. Other payments are paid in full from the rest of that reserve, in order of arrival. Uncovered
//!    payments, and those to the payer's related parties, wait as contested.
//! 3. When all claim periods have ended, contested payments are shuffled and paid provisionally and
//!    in full: first from all remaining reserves, then from the bank's double-spend guarantee.
//! 4. When the review closes, the rest are charged to the payer's account (`review`).
//!
//! A contested payment is also a debt, for which the payer's money is set aside.
//! Amounts that payees refuse or forfeit before then go to the contested payments.

mod review;

use crate::books::account::{Account, Party};
use crate::books::transaction::{Key, Side, Transaction};
use crate::fact::UNPAID_ENTRY;
pub use crate::refusal::CloseCaseError;
use crate::state::event::Change;
use crate::state::{EntryStatus, Source};
use crate::work::Work;
use alloc::vec::Vec;
use hundi_ledger::id::{Hash, PublicKey, Serial};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Header;

/// One reserve's contribution to a payment.
struct ReserveShare {
    serial: Serial,
    source: Source,
    amount: Amount,
}

impl Work<'_> {
    /// Rejects the unpaid double-spent entries of a bearer grant whose claim period has ended.
    pub(crate) fn reject_contested(&mut self, key: &PublicKey, serial: Serial) {
        for id in self.entries_under(key, serial) {
            if self.standing(&id) == Some(EntryStatus::Contested) {
                self.decide_as(id, Outcome::RejectedUncovered);
            }
        }
    }

    fn standing(&self, id: &Hash) -> Option<EntryStatus> {
        self.entry(id).map(|entry| entry.standing)
    }

    /// The author's entries under review whose status matches `is_so`, in log order.
    fn reviewed(&self, key: &PublicKey, is_so: fn(&EntryStatus) -> bool) -> Vec<Hash> {
        let state = self.state();
        let Some(author) = state.authors.get(key) else { return Vec::new() };
        let all = author.index.values().flatten().filter(|id| {
            state.entries.get(*id).is_some_and(|entry| {
                let grant = author.grants.get(&entry.header.header.serial);
                is_so(&entry.standing)
                    && state.debts.is_reviewed(id)
                    && grant.is_some_and(|grant| grant.is_shared())
            })
        });
        all.copied().collect()
    }

    /// The author's contested entries that are still unpaid.
    fn waiting(&self, key: &PublicKey) -> Vec<Hash> {
        self.reviewed(key, |standing| *standing == EntryStatus::Contested)
    }

    /// Once all claim periods have ended, shuffles the payments contested after a double spend and
    /// pays them in that order (step 3 of the loss rule).
    pub(crate) fn draw_order(&mut self, author: PublicKey) {
        let grants = self.state().authors.get(&author).map(|author| &author.grants);
        let last = grants.and_then(|grants| grants.keys().next_back()).copied();
        if let Some(serial) = last.filter(|_| self.claims_are_over(&author)) {
            let seed = self.draw();
            self.record(Change::Drawn { author, serial, seed }, Vec::new());
            self.pay_in_order(&author);
            if self.state().cases.get(&author).is_some_and(|case| case.closed.is_some()) {
                self.release_reserves(&author);
            }
        }
    }

    /// Opens debts for the payments that were contested without one: in books of an earlier format,
    /// or in a rebuild.
    pub(crate) fn open_review_debts(&mut self) {
        let waiting = self.state().cases.keys().flat_map(|key| self.waiting(key));
        let mut waiting = Vec::from_iter(waiting.filter(|id| self.bank.unpaid_entry(id).is_none()));
        waiting.sort_by_key(|id| self.entry(id).map(|entry| entry.durable));
        for id in waiting {
            if let Some(debt) = self.review_debt(id) {
                self.record_derived(UNPAID_ENTRY, &debt, Vec::new());
                self.debtors.insert(debt.debtor);
            }
        }
    }

    /// Retries contested payments after funds have returned to a reserve.
    pub(crate) fn pay_contested(&mut self, key: &PublicKey) {
        if self.claims_are_over(key) {
            return self.pay_in_order(key);
        }
        let mut waiting = self.waiting(key);
        waiting.sort_by_key(|id| self.entry(id).map(|entry| entry.durable));
        for id in waiting {
            let Some(entry) = self.entry(&id) else { continue };
            let (header, opened) = (entry.header.header.clone(), entry.opened);
            if let Some(opened) = opened
                && self.is_refund_payable(&id)
                && self.is_covered(&id, &header, &opened.payee())
            {
                self.return_set_aside(&id);
                self.settle(id, &header, opened);
                self.mark_refunded(id);
            }
        }
    }

    /// Pays contested entries provisionally, in the review's random order, while funds last.
    fn pay_in_order(&mut self, key: &PublicKey) {
        let Some(case) = self.state().cases.get(key) else { return };
        // The shuffle seed recorded for the newest grant is the most recent.
        let seed = case.drawn.values().next_back().copied().unwrap_or_default();
        let mut waiting = self.waiting(key);
        waiting.sort_by_cached_key(|id| {
            let entry = self.entry(id);
            let last = entry.and_then(|it| Some((&it.header.header, it.opened?.payee())));
            let last = last.is_some_and(|(header, payee)| self.comes_last(header, &payee));
            (last, *blake3::keyed_hash(&seed, &id.0).as_bytes())
        });
        waiting.into_iter().for_each(|id| self.pay_provisionally(key, id));
    }

    fn pay_provisionally(&mut self, key: &PublicKey, id: Hash) {
        let state = self.state();
        let Some(entry) = self.entry(&id) else { return };
        let Some(payee) = entry.opened.map(|opened| opened.payee()) else { return };
        let Some(author) = state.authors.get(key) else { return };
        let Some(grant) = author.grants.get(&entry.header.header.serial) else { return };
        let (amount, currency) = (entry.header.header.amount, author.currency);
        let party = state.party(&payee);
        // An unenrolled key that claims to be of this bank cannot be an honest payee, unless a
        // restore has lost its enrolment.
        let unknown = matches!(party, Party::Author(it) if it.bank == state.bank)
            && !state.lost.contains(&payee.key);
        let excluded = self.waiver(&id).is_some()
            || unknown
            || self.bank.accepted_both(key, &id)
            || !self.is_refund_payable(&id);
        if excluded {
            return;
        }
        let parts = self.paid_by_reserves(key, grant.grant.serial, amount);
        let from_guarantee = amount.sub(sum(&parts)).unwrap_or_default();
        let guarantee = grant.grant.guarantee;
        let customer = state.customers.get(&author.customer);
        let used = customer.and_then(|it| it.guaranteed.get(&currency));
        let used = used.copied().unwrap_or_default().used;
        let shared = guarantee.sub(used).unwrap_or_default();
        let got = self.share_of(&author.customer, currency, party);
        let cap = guarantee.percent(self.bank.profile.guarantee_per_payee_percent);
        let per_payee = cap.sub(got).unwrap_or_default();
        let linked = self.is_linked(&author.customer, &party);
        let most = if linked { Amount::ZERO } else { shared.min(per_payee) };
        if from_guarantee > most || !self.pool_covers(currency, from_guarantee) {
            return;
        }
        self.return_set_aside(&id);
        self.record_provisional(id, party, &parts, from_guarantee);
        self.mark_refunded(id);
    }

    /// Splits a payment across the author's reserves, starting with its own grant's.
    fn paid_by_reserves(&self, key: &PublicKey, own: Serial, amount: Amount) -> Vec<ReserveShare> {
        let Some(author) = self.state().authors.get(key) else { return Vec::new() };
        let others = author.grants.values().filter(|grant| grant.grant.serial != own);
        let grants = author.grants.get(&own).into_iter().chain(others);
        let (mut lacks, mut parts) = (amount, Vec::new());
        for grant in grants.filter(|grant| grant.is_shared()) {
            let part = lacks.min(self.free(key, grant));
            lacks = lacks.sub(part).unwrap_or_default();
            if !part.is_zero() {
                parts.push(ReserveShare {
                    serial: grant.grant.serial,
                    source: grant.source,
                    amount: part,
                });
            }
        }
        parts
    }

    /// Records a provisional payment.
    fn record_provisional(
        &mut self,
        id: Hash,
        party: Party,
        parts: &[ReserveShare],
        from_guarantee: Amount,
    ) {
        let Some(entry) = self.entry(&id) else { return };
        let payer = entry.header.header.author;
        let Some(author) = self.state().authors.get(&payer.key) else { return };
        let (customer, pending) = (author.customer, Account::PendingIn(party));
        let reserve =
            |part: &ReserveShare| (Side::Debit, Account::Reserve(payer, part.serial), part.amount);
        let mut postings: Vec<_> = parts.iter().map(reserve).collect();
        let from_reserve = sum(parts);
        postings.extend([
            (Side::Debit, Account::DoubleSpendReceivable(customer), from_guarantee),
            (Side::Credit, pending, from_reserve),
            (Side::Credit, pending, from_guarantee),
        ]);
        for part in parts.iter().filter(|part| part.source == Source::Credit) {
            postings.push((Side::Debit, Account::CustomerLoan(customer), part.amount));
            postings.push((Side::Credit, Account::CreditCommitted, part.amount));
        }
        let transaction = Transaction::new(Key::Provisional(id), author.currency, postings);
        let change = Change::PaidProvisionally { entry: id, party, from_reserve, from_guarantee };
        self.record(change, transaction.into_iter().collect());
    }

    /// Whether the author's remaining reserves and guarantee could have paid an entry.
    pub(crate) fn fits_review(&self, header: &Header) -> bool {
        let (state, key) = (self.state(), &header.author.key);
        let Some((author, grant)) = state.authors.get(key).zip(state.grant(key, header.serial))
        else {
            return true;
        };
        let parts = self.paid_by_reserves(key, header.serial, header.amount);
        let usage = state
            .customers
            .get(&author.customer)
            .and_then(|it| it.guaranteed.get(&author.currency));
        let left = grant.grant.guarantee.sub(usage.map_or(Amount::ZERO, |it| it.used));
        header.amount.sub(sum(&parts)).unwrap_or_default() <= left.unwrap_or_default()
    }

    /// Settles an entry that exceeds its grant's reserve while rebuilding the journal. A
    /// double-spend review had approved it before the journal was lost.
    pub(crate) fn settle_as_reviewed(&mut self, id: Hash) {
        let Some(entry) = self.entry(&id) else { return };
        let (header, Some(opened)) = (&entry.header.header, entry.opened) else { return };
        let parts = self.paid_by_reserves(&header.author.key, header.serial, header.amount);
        let from_guarantee = header.amount.sub(sum(&parts)).unwrap_or_default();
        let party = self.state().party(&opened.payee());
        self.record_provisional(id, party, &parts, from_guarantee);
        self.confirm(id);
    }

    /// Whether the pool for double-spend guarantees covers the unrecovered payouts plus `more`.
    fn pool_covers(&self, currency: Currency, more: Amount) -> bool {
        let open: i128 = (self.bank.guaranteed.iter())
            .filter_map(|customer| self.state().customers.get(customer)?.guaranteed.get(&currency))
            .map(|guaranteed| i128::from(guaranteed.open.minor()))
            .sum();
        let pool = self.state().books.balance(Account::GuaranteePool, currency);
        more.is_zero() || open + i128::from(more.minor()) <= pool
    }

    /// Reverses provisional payments to payees whose receipts show that they accepted both sides of
    /// a double spend. `entry` is the subject of the new receipt.
    pub(crate) fn reverse_complicit(&mut self, entry: &Hash) {
        let Some(key) = self.payer_of(entry) else { return };
        let provisional = self.reviewed(&key, is_provisional);
        let both: Vec<Hash> =
            provisional.into_iter().filter(|id| self.bank.accepted_both(&key, id)).collect();
        for id in &both {
            self.undo(*id, Outcome::RejectedUncovered);
        }
        if !both.is_empty() {
            self.pay_contested(&key);
        }
    }

    fn payer_of(&self, id: &Hash) -> Option<PublicKey> {
        Some(self.entry(id)?.header.header.author.key)
    }

    /// Reverses a provisional payment, records `outcome`, and retries the other contested payments.
    pub(crate) fn reverse_provisional(&mut self, id: Hash, outcome: Outcome) {
        self.undo(id, outcome);
        if let Some(key) = self.payer_of(&id) {
            self.pay_contested(&key);
        }
    }

    /// Reverses a provisional payment's postings and records `outcome`.
    fn undo(&mut self, id: Hash, outcome: Outcome) {
        let Some(entry) = self.entry(&id) else { return };
        let original = entry.opened.and_then(|opened| opened.original(self.state().bank));
        let Some(posted) = self.posted(&id, Key::Provisional(id)) else { return };
        let back = posted.postings().iter().map(|posting| {
            let side = if posting.side == Side::Debit { Side::Credit } else { Side::Debit };
            (side, posting.account, posting.amount)
        });
        let back = Transaction::new(Key::Reverse(id), posted.currency(), back);
        self.record(Change::TakenBack { entry: id, original }, back.into_iter().collect());
        self.decide_as(id, outcome);
        // If this was a refund, a refused original may now have to be returned instead.
        if let Some(original) = original {
            self.unmark_refunded(original, id);
            self.return_posted(original);
        }
    }
}

fn is_provisional(standing: &EntryStatus) -> bool {
    matches!(standing, EntryStatus::Provisional { .. })
}

fn sum(parts: &[ReserveShare]) -> Amount {
    let sum = parts.iter().map(|part| part.amount.minor()).sum();
    // Cannot overflow: the shares add up to at most one payment.
    Amount::new(sum).unwrap_or_default()
}
