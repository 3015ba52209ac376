//! Disaster recovery: rebuilds the double-entry books from records held by other nodes. These are
//! the bank's grants, checkpoints, freezes and bulletins (heartbeats), its devices' entries, and
//! receipts.
//!
//! Outcomes in checkpoints are final. Other entries are settled by the normal rules, as if
//! submitted at the time of the latest bulletin. A rebuild works on an empty journal or a restored
//! backup, and is idempotent.
//!
//! Signed records contain neither device ownership nor online operations; [`Accounts`] supplies
//! those. Timestamps give only an approximate order, so an account that runs short gets a temporary
//! advance, which is reclaimed at the end. Any amount that the account cannot repay becomes its
//! debt.

pub mod accounts;
mod found;
mod late;
mod replay;
mod steps;

use crate::bank::Bank;
use crate::books::account::{Account, CustomerId};
use crate::books::transaction::{Key, Posting, Transaction};
use crate::debt::Decision;
use crate::hold::EscrowId;
use crate::input::{Keys, Operation, OperationKind};
use crate::intake::prepare::Submission;
use crate::limits::ITEMS_PER_SUBMISSION_MAX;
use crate::output::Outputs;
use crate::past::Topic;
use crate::payout::Payout;
use crate::record::Record;
use crate::state::event::{Change, Event};
use crate::state::lost_sales::Parties;
use crate::state::told::is_rejection;
use crate::work::Work;
use accounts::Accounts;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use core::cmp::Reverse;
use core::mem;
use found::{Log, RecoveredEntry, RecoveredRecords};
use hundi_ledger::id::{AuthorId, Hash, PublicKey, SealingKey, Serial};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::Signed;
use hundi_ledger::record::item::{Item, Subject};
use hundi_ledger::record::receipt::Receipt;
use hundi_ledger::trust::VerifiedItem;

/// Data that a rebuild could not recover.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum Missing {
    /// Entries for which the bank had recorded outcomes, as an inclusive range of sequence numbers.
    #[error("{0}: {entries}", entries = numbered(*.1, *.2))]
    Entries(AuthorId, u32, u32),
    /// Entries that settled this total amount under a grant that is still active.
    #[error("{0}: entries that settled {2} minor units under grant {1}, which stay in its reserve")]
    Settled(AuthorId, Serial, Amount),
    /// A grant, without which no payment made under it can be settled.
    #[error("{0}: grant {1}")]
    Grant(AuthorId, Serial),
    /// The payee's receipt, which is needed to decrypt the entry.
    #[error("{0}: the receipt of the payee of entry {1}")]
    Receipt(AuthorId, Hash),
    /// Credits of at least this amount, inferred from the account's spending. The account owes it
    /// until they are recovered or entered again.
    #[error("account {0}: deposits or payments of {2} minor units, which are booked as its debt")]
    PaidIn(CustomerId, Currency, Amount),
    /// The operation with this reference could not be replayed.
    #[error("the postings of operation {reference}", reference = CustomerId(*.0))]
    Operation([u8; 16]),
}

/// Formats a range of sequence numbers.
fn numbered(first: u32, last: u32) -> String {
    if first == last { format!("entry {first}") } else { format!("entries {first} to {last}") }
}

/// Prefix of the references of rebuild advances. Other references are random or hashes.
pub(crate) const ADVANCE: [u8; 8] = *b"advance ";

/// Whether the reference marks a synthetic posting made while rebuilding the journal: an advance, a
/// debt, a repayment of either, or a correcting transfer.
pub fn is_advance(reference: &[u8; 16]) -> bool {
    reference.starts_with(&ADVANCE)
}

/// The result of a rebuild.
#[must_use = "events must be stored before anything else happens"]
#[derive(Clone, Debug)]
pub struct Rebuilt {
    /// The events and records to store and publish.
    pub outputs: Outputs,
    /// The data that could not be recovered.
    pub missing: BTreeSet<Missing>,
}

impl Bank {
    /// Rebuilds a lost journal from `items`, which may be untrusted. Installs the bank's
    /// certificates and clears any fault. `entropy` is 32 fresh random bytes.
    pub fn rebuild(
        &mut self,
        now: u64,
        entropy: [u8; 32],
        items: &[Vec<u8>],
        accounts: &Accounts,
        keys: &Keys,
    ) -> Rebuilt {
        self.rebuild_with(now, entropy, items, (accounts, &[]), keys)
    }

    /// Like [`Bank::rebuild`], and also replays the exported events `replayed` in order.
    pub fn rebuild_with(
        &mut self,
        now: u64,
        entropy: [u8; 32],
        items: &[Vec<u8>],
        (accounts, replayed): (&Accounts, &[Record]),
        keys: &Keys,
    ) -> Rebuilt {
        let mut work = Work::new(self, now, entropy, keys);
        // Not `upgrade`: the open reviews may have been closed since, and must not take money yet.
        work.raise_format();
        work.detect_restore();
        let (found, records) = work.sort(items);
        let payouts = replayed.iter().filter_map(|it| Payout::of(&it.change));
        let all = payouts.clone().chain(work.bank.payouts().copied());
        let direct = all.filter(|it| it.is_direct).map(|it| it.entry).collect();
        let mut rebuild = Rebuild {
            now,
            until: found.time.map_or(work.bank_time, |time| now.min(time.into())),
            work: &mut work,
            accounts,
            receipts: Vec::new(),
            about: None,
            advanced: BTreeMap::new(),
            shown: BTreeMap::new(),
            refunds: Vec::new(),
            rejected_refunds: Vec::new(),
            returns: Vec::new(),
            owed: BTreeSet::new(),
            decisions: replayed.iter().filter_map(Record::fact).filter_map(Decision::of).collect(),
            payouts: payouts.filter(|it| !it.is_direct).map(|it| it.entry).collect(),
            direct,
            settled_instead: BTreeMap::new(),
            unsaid: Vec::new(),
            rest: Vec::new(),
            missing: BTreeSet::new(),
        };
        rebuild.run(found, &records, replayed);
        let missing = rebuild.missing;
        let outputs = work.finish();
        self.date_by(None);
        Rebuilt { outputs, missing }
    }

    /// Registers a receive-only key before a rebuild that may not find its enrolment grant.
    /// Payments to it would otherwise go to a suspense account. Signs no grant, and does nothing
    /// for a known key.
    pub fn admit_payee(
        &mut self,
        now: u64,
        (customer, currency): (CustomerId, Currency),
        (key, sealing): (PublicKey, SealingKey),
        keys: &Keys,
    ) -> Vec<Event> {
        if self.authors().contains_key(&key) {
            return Vec::new();
        }
        // A zero seed is safe: neither step uses randomness. The rebuild converts older books.
        let mut work = Work::new(self, now, [0; 32], keys);
        work.open_customer(customer);
        work.admit(customer, key, sealing, currency);
        work.out.events
    }
}

struct Rebuild<'r, 'w> {
    work: &'r mut Work<'w>,
    accounts: &'r Accounts,
    /// The current time, Unix seconds.
    now: u64,
    /// The latest time in a recovered bulletin (the bank's signed heartbeat), or else the journal's
    /// bank time, Unix seconds. Deadlines use it, because the clock may be wrong.
    until: u64,
    receipts: Vec<Signed<Receipt>>,
    /// Indexes into `receipts` by entry, built on first use.
    about: Option<BTreeMap<Hash, Vec<usize>>>,
    /// Outstanding temporary advances, by account.
    advanced: BTreeMap<(CustomerId, Currency), Amount>,
    /// Newly recovered deposits that an earlier rebuild did not know about.
    shown: BTreeMap<(CustomerId, Currency), Amount>,
    /// Refunds whose originals may come later, and the accounts that they were paid to.
    refunds: Vec<(Hash, Account)>,
    /// Rejected refunds, whose amounts a refund from the account may release.
    rejected_refunds: Vec<Hash>,
    /// Entries that were settled and are to be returned.
    returns: Vec<Hash>,
    /// Entries that checkpoints show as debts.
    owed: BTreeSet<Hash>,
    /// The staff's decisions on debts, among the replayed events.
    decisions: BTreeMap<Hash, Decision>,
    /// The entries that the bank advanced money for, among the replayed events.
    payouts: BTreeSet<Hash>,
    /// The entries whose payees the bank credited directly.
    direct: BTreeSet<Hash>,
    /// The amounts that staff had paid out for sales which the rebuild has settled from the reserve.
    settled_instead: BTreeMap<Parties, Amount>,
    /// Entries that no checkpoint covers, each with the latest arrival time that meets its
    /// deadline.
    unsaid: Vec<(u64, RecoveredEntry)>,
    /// Items to submit through normal intake at the end.
    rest: Vec<Vec<u8>>,
    missing: BTreeSet<Missing>,
}

impl Work<'_> {
    /// Verifies `items` and groups the valid ones that concern this bank. Also returns the
    /// bank-signed records separately, newest first.
    fn sort(&mut self, items: &[Vec<u8>]) -> (RecoveredRecords, Vec<Item>) {
        let network = self.bank.network.id();
        let decode = |bytes: &Vec<u8>| Some((hash(bytes), Item::decode(&network, bytes).ok()?));
        let mut items: Vec<(Hash, Item)> = items.iter().filter_map(decode).collect();
        items.retain(|(_, item)| self.concerns(item));
        for (_, item) in &items {
            if let Item::Certificate(certificate) = item {
                // Ignore invalid certificates.
                let _installed = self.install_certificate(certificate.encode());
            }
        }
        let (mut found, mut records) = (RecoveredRecords::default(), Vec::new());
        for (bytes, item) in items {
            let Ok(verified) = self.verify(item.clone()) else { continue };
            let trust = &self.bank.trust;
            let rank = match &verified {
                VerifiedItem::Grant(it) => Some((it.certificate, it.epoch, trust.honours(&***it))),
                VerifiedItem::Checkpoint(it) => {
                    Some((it.certificate, it.number, trust.honours(&***it)))
                }
                VerifiedItem::Freeze(it) => Some((it.certificate, it.epoch, trust.honours(&***it))),
                VerifiedItem::Bulletin(it) => {
                    Some((it.certificate, it.epoch, trust.honours(&***it)))
                }
                _ => None,
            };
            match rank {
                Some((.., false)) => continue,
                Some((certificate, number, true)) => {
                    records.push((Reverse((certificate, number)), item));
                }
                None => {}
            }
            found.add(verified, bytes);
        }
        records.sort_by_key(|(rank, _)| *rank);
        (found, records.into_iter().map(|(_, item)| item).collect())
    }

    /// Whether an item concerns this bank, its devices or their entries. Excludes name cards
    /// (signed display names), which the journal does not record.
    fn concerns(&self, item: &Item) -> bool {
        let bank = match (item, item.subject()) {
            (Item::Grant(grant), _) if grant.is_card() => return false,
            (Item::Receipt(receipt), _) => receipt.payer_bank,
            (_, Subject::Bank(bank)) => bank,
            (_, Subject::Author(author)) => author.bank,
        };
        bank == self.state().bank
    }
}

/// The hash of an item's complete bytes.
fn hash(bytes: &[u8]) -> Hash {
    Hash(*blake3::hash(bytes).as_bytes())
}

impl Rebuild<'_, '_> {
    fn run(&mut self, found: RecoveredRecords, records: &[Item], replayed: &[Record]) {
        let RecoveredRecords { logs, receipts, .. } = found;
        self.receipts = receipts;
        self.work.set_time(self.until);
        self.admit_all(&logs);
        for freeze in logs.values().filter_map(|log| log.freeze.clone()) {
            self.adopt_records(&[Item::Freeze(freeze)]);
        }
        // Restore the epoch (heartbeat number) before double-spend proofs trigger freezes. A freeze
        // dated too early would make payees appear to have known of it.
        if let Some(newest) = records.iter().find(|record| matches!(record, Item::Bulletin(_))) {
            self.adopt_records(core::slice::from_ref(newest));
        }
        // The exported files also list each replayed event's postings as plain operations. Skip
        // those.
        let recorded: BTreeSet<Key> =
            replayed.iter().flat_map(Record::transactions).map(Transaction::key).collect();
        let operations = self
            .accounts
            .operations
            .iter()
            .filter(|it| !recorded.contains(&Key::Operation(it.reference)));
        let is_paid_in = |it: &&Operation| matches!(it.kind, OperationKind::Fund(_));
        let (paid_in, others): (Vec<_>, Vec<_>) = operations.partition(is_paid_in);
        let presumed_before = self.work.state().number;
        self.pay_in(&paid_in);
        let proofs: Vec<_> = logs.values().flat_map(|log| log.proofs.clone()).collect();
        self.work.repeat_rejections(|_, id, header| {
            let listed = logs.get(&header.author.key)?.listed_outcome(header.sequence(), id);
            listed.filter(|it| is_rejection(*it))
        });
        self.replay_logs(logs);
        self.work.set_time(self.until);
        for proof in proofs {
            let _taken = self.work.take_proof(&proof);
        }
        self.reopen_debts();
        self.finish_refunds(replayed);
        self.adopt_records(records);
        self.work.resume();
        // Balances still include advances, so do not retry other pending work yet.
        self.work.pay_ready();
        // Paying out of a grant's reserve requires its claim period to have ended, so do it after
        // the tick.
        let is_paid_out = |it: &&Operation| matches!(it.kind, OperationKind::PayOut { .. });
        let (paid_out, others): (Vec<_>, Vec<_>) = others.into_iter().partition(is_paid_out);
        // Interbank settlements also pay for the online payments among the replayed events.
        let is_interbank = |it: &&Operation| {
            matches!(it.kind, OperationKind::SettleWindow(_) | OperationKind::ReceiveWindow(_))
        };
        let (interbank, others): (Vec<_>, Vec<_>) = others.into_iter().partition(is_interbank);
        others.into_iter().for_each(|operation| self.operate(operation));
        replayed.iter().for_each(|record| self.replay(record));
        interbank.into_iter().for_each(|operation| self.operate(operation));
        self.reverse_payouts();
        self.reclaim_advances();
        self.payouts.iter().for_each(|entry| self.work.park_payout(entry));
        self.replay_unlisted();
        self.work.tick();
        paid_out.into_iter().for_each(|operation| self.pay_out(operation));
        self.work.open_review_debts();
        self.accounts.reviewed.iter().for_each(|author| self.work.close_case_again(*author));
        self.work.close_superseded();
        self.reclaim_advances();
        self.recollect_debts();
        self.reclaim_presumed(presumed_before);
        for ((customer, currency), left) in mem::take(&mut self.advanced) {
            let lent = self.work.lend_again((customer, currency), left);
            self.transfer(currency, Account::Customer(customer), Account::Nostro, lent);
            let Some(left) = left.sub(lent).ok().filter(|it| !it.is_zero()) else { continue };
            // The advance is repaid from a loan, so the operations file shows no net deposit.
            let loan = [Account::CustomerLoan(customer), Account::Customer(customer)];
            if self.work.post_loan(currency, loan, left) {
                self.transfer(currency, Account::Customer(customer), Account::Nostro, left);
            }
            self.missing.insert(Missing::PaidIn(customer, currency, left));
        }
        self.work.review_debts();
        self.submit_rest();
        self.list_missing(records);
    }

    /// Opens the customer accounts, and enrols each device that has a grant under its owner.
    fn admit_all(&mut self, logs: &BTreeMap<PublicKey, Log>) {
        let accounts = self.accounts;
        accounts
            .customers
            .iter()
            .filter(|it| EscrowId::of(it).is_none())
            .for_each(|customer| self.work.open_customer(*customer));
        for (a, b) in &accounts.links {
            // This fails only if the accounts file is inconsistent.
            let _linked = self.work.link(*a, *b);
        }
        for (key, log) in logs {
            let newest = log.grants.values().next_back();
            let Some(grant) = newest.filter(|_| !self.work.state().authors.contains_key(key))
            else {
                continue;
            };
            let customer =
                accounts.authors.get(key).copied().unwrap_or_else(|| placeholder_account(key));
            self.work.open_customer(customer);
            self.work.admit(customer, *key, grant.author_sealing, grant.currency);
        }
    }

    /// Adopts the bank-signed records that are missing from the journal.
    fn adopt_records(&mut self, records: &[Item]) {
        // Look first: beside an adopted checkpoint, an older one would count as superseded.
        let mut seen = BTreeSet::new();
        let is_new = |it: &&Item| self.work.is_unknown_record(it) && seen.insert(it.id());
        for record in Vec::from_iter(records.iter().filter(is_new)) {
            self.work.record(Change::TakenOver { item: record.encode() }, Vec::new());
            if matches!(record, Item::Checkpoint(_) | Item::Freeze(_)) {
                self.work.publish(record);
            }
        }
    }

    /// Replays deposits, and tracks those that an earlier rebuild may have had to infer.
    fn pay_in(&mut self, operations: &[&Operation]) {
        let mut rebuilt = BTreeSet::new();
        for operation in operations {
            let OperationKind::Fund(customer) = operation.kind else { continue };
            let about = (customer, operation.currency);
            if is_advance(&operation.reference) {
                rebuilt.insert(about);
            }
            let events = self.work.state().number;
            self.operate(operation);
            if self.work.state().number > events && !rebuilt.contains(&about) {
                let shown = self.shown.entry(about).or_default();
                *shown = shown.add(operation.amount).unwrap_or(*shown);
            }
        }
    }

    /// Reclaims temporary advances that rebuilds by earlier releases left in place (up to event
    /// `last`), as far as the real deposits have been recovered.
    fn reclaim_presumed(&mut self, last: u64) {
        let network = self.work.bank.network.id();
        for ((customer, currency), shown) in mem::take(&mut self.shown) {
            let account = Account::Customer(customer);
            let about = Topic::Customer(customer);
            let events = self.work.bank.past.about(&network, &about, last + 1, usize::MAX);
            let moved = events.iter().flat_map(|event| &event.transactions).filter(|it| {
                matches!(it.key(), Key::Operation(by) if is_advance(&by))
                    && it.currency() == currency
                    && it.postings().iter().all(|it| it.account != Account::CustomerLoan(customer))
            });
            let postings = moved.flat_map(Transaction::postings);
            let kept: i128 = postings.filter(|it| it.account == account).map(Posting::signed).sum();
            let kept =
                u64::try_from(kept).ok().and_then(|it| Amount::new(it).ok()).unwrap_or_default();
            let held = self.work.state().books.held(account, currency);
            self.transfer(currency, account, Account::Nostro, kept.min(shown).min(held));
        }
    }

    fn operate(&mut self, operation: &Operation) {
        let Operation { kind, currency, amount, reference } = *operation;
        if let OperationKind::Transfer { from, to } = kind
            && let Some(pot) = EscrowId::of(&from).or(EscrowId::of(&to))
        {
            if self.replay_format_1(pot, [from, to], operation).is_none() {
                self.missing.insert(Missing::Operation(reference));
            }
            return;
        }
        let network = self.work.bank.network.id();
        if let OperationKind::Withdraw(customer)
        | OperationKind::Recover(customer)
        | OperationKind::Transfer { from: customer, .. } = kind
            && self.work.bank.past.operation(&network, reference).is_none()
        {
            self.advance(Account::Customer(customer), currency, amount);
        }
        if self.work.operate(operation).is_err() {
            self.missing.insert(Missing::Operation(reference));
        }
    }

    /// Tops an account up to `amount` with a temporary advance. The shortfall stands for a credit
    /// that is replayed later, or an unknown deposit.
    fn advance(&mut self, account: Account, currency: Currency, amount: Amount) {
        // Money advanced to an escrow account would be paid out twice.
        let (Account::Customer(customer), None) = (account, EscrowId::of_ledger(&account)) else {
            return;
        };
        if !account.holds_money() {
            return;
        }
        let held = self.work.state().books.held(account, currency);
        let lacks = amount.sub(held).unwrap_or_default();
        let advanced = self.advanced.get(&(customer, currency)).copied().unwrap_or_default();
        let Ok(advanced) = advanced.add(lacks) else { return };
        if self.transfer(currency, Account::Nostro, account, lacks) {
            self.advanced.insert((customer, currency), advanced);
        }
    }

    fn transfer(&mut self, currency: Currency, from: Account, to: Account, sum: Amount) -> bool {
        let reference = self.work.draw_reference(ADVANCE);
        let transaction = Transaction::transfer(Key::Operation(reference), currency, from, to, sum);
        let moved = transaction.is_ok();
        if let Ok(transaction) = transaction {
            self.work.record(Change::Operated, vec![transaction]);
        }
        moved
    }

    /// Reclaims the temporary advances made during replay. Advances to accounts missing from the
    /// accounts file stay outstanding, because their deposits are unknown.
    fn reclaim_advances(&mut self) {
        for ((customer, currency), advanced) in mem::take(&mut self.advanced) {
            let account = Account::Customer(customer);
            let known = self.accounts.customers.contains(&customer);
            let held = self.work.state().books.held(account, currency);
            let back = if known { advanced.min(held) } else { Amount::ZERO };
            self.transfer(currency, account, Account::Nostro, back);
            let left = advanced.sub(back).unwrap_or_default();
            if !left.is_zero() {
                self.advanced.insert((customer, currency), left);
            }
        }
    }

    /// Submits the receipts, and the entries that no checkpoint covers, through normal intake.
    fn submit_rest(&mut self) {
        let receipts = mem::take(&mut self.receipts).into_iter();
        self.rest.extend(receipts.map(|receipt| Item::Receipt(receipt).encode()));
        let (network, rest) = (self.work.bank.network.id(), mem::take(&mut self.rest));
        for items in rest.chunks(ITEMS_PER_SUBMISSION_MAX) {
            self.work.submit(Submission::decode(&network, items), &mut |_, _| ());
        }
        self.work.out.verdicts.clear();
    }

    fn list_missing(&mut self, records: &[Item]) {
        let state = self.work.state();
        for (key, author) in &state.authors {
            let settled = author.grants.iter().filter(|(_, grant)| !grant.missing.is_zero());
            let id = state.author_id(*key);
            let settled =
                settled.map(|(serial, grant)| Missing::Settled(id, *serial, grant.missing));
            self.missing.extend(settled);
        }
        for record in records {
            if let Item::Checkpoint(record) = record {
                let held =
                    |it: &Serial| self.work.bank.find_grant(&record.author.key, *it).is_some();
                let serials = record.live.iter().map(|live| live.serial);
                let lacking = serials.filter(|serial| !held(serial));
                self.missing.extend(lacking.map(|serial| Missing::Grant(record.author, serial)));
            }
        }
        for key in self.accounts.authors.keys().filter(|key| !state.authors.contains_key(*key)) {
            self.missing.insert(Missing::Grant(state.author_id(*key), Serial::ENROLMENT));
        }
    }
}

/// Derives a placeholder account for a device whose owner is unknown.
fn placeholder_account(author: &PublicKey) -> CustomerId {
    let mut hasher = blake3::Hasher::new_derive_key("hundi v1 journal account of an author");
    hasher.update(&author.0);
    let mut customer = [0; 16];
    hasher.finalize_xof().fill(&mut customer);
    CustomerId(customer)
}
