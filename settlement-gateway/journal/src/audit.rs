//! Independent auditor: checks solvency, conservation of money and exactly-once settlement
//! (invariants I3, I4, I5) from the stored events alone. It shares no code with the decision rules:
//! it adds up postings, counts payments and verifies signatures itself.

mod advances;
mod debts;
mod holds;
mod lost_sales;
mod payouts;
mod postings;
mod refunds;
mod resume;
mod seen;

use crate::books::account::Account;
use crate::books::general;
use crate::books::transaction::{Key, Side, Transaction};
use crate::debt::UnpaidEntry;
use crate::state::EntryContent;
use crate::state::event::{Change, Event};
use alloc::collections::BTreeSet;
use alloc::collections::btree_map::{BTreeMap, Entry};
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use core::mem;
use core::num::NonZeroU64;
use hundi_ledger::codec;
use hundi_ledger::hash_map;
use hundi_ledger::id::{AuthorId, BankNumber, Hash, NetworkId, PublicKey, Serial, Signature};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::entry::{Header, SignedHeader, body_hash};
use hundi_ledger::record::item::Item;
use hundi_ledger::sign::{verify, verify_batch};
use postings::{change_of, credited, debited, debited_from_payee, is_payee, reserve_changes};
use refunds::Bound;
use seen::{AuditedEntry, AuditedRefund, DoubleSpenders, Grants};

/// An invariant violation. The first field of each variant is the event number.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Finding {
    /// Event numbers have a gap or a duplicate.
    #[error("event {0}: event numbers are not consecutive")]
    Numbering(u64),
    /// Debits and credits of a transaction differ.
    #[error("event {0}: a transaction does not balance (I4)")]
    Unbalanced(u64),
    /// The sum over all accounts is not zero.
    #[error("event {0}: the accounts in {1} do not add up to zero (I4)")]
    Sum(u64, Currency),
    /// Two transactions have the same idempotency key.
    #[error("event {0}: a transaction was posted twice (I5)")]
    Twice(u64),
    /// An account that holds money went below zero.
    #[error("event {0}: {account} was overdrawn", account = .1.kind())]
    Overdrawn(u64, Account),
    /// The total settled under a grant exceeds its limit plus the bank's double-spend guarantee.
    #[error("event {0}: more settled under grant {2} of {1} than limit and guarantee (I3)")]
    Insolvent(u64, AuthorId, Serial),
    /// An already paid entry was paid again.
    #[error("event {0}: entry {1} was settled more than once (I5)")]
    SettledTwice(u64, Hash),
    /// The posted amount or the debited reserve does not match the entry.
    #[error("event {0}: entry {1} was settled with another amount or reserve")]
    WrongAmount(u64, Hash),
    /// An entry was paid without having been received.
    #[error("event {0}: entry {1} was settled without evidence")]
    NoEvidence(u64, Hash),
    /// The author's signature is invalid, or the body does not match the signed hash.
    #[error("event {0}: the signature or body of entry {1} is invalid")]
    BadEvidence(u64, Hash),
    /// Refunds and returns exceed the original payment, or a refund posted the wrong amount.
    #[error("event {0}: more than the original of {1} was returned")]
    OverReturned(u64, Hash),
    /// A reserve was not funded with its grant's limit.
    #[error("event {0}: the reserve of grant {2} of {1} was not funded with its limit")]
    Unfunded(u64, AuthorId, Serial),
    /// An event broke a rule of holds (money in escrow), payouts, advances or debts; the text
    /// describes the violation.
    #[error("event {0}: {1}")]
    Hold(u64, &'static str),
}

/// The result of an audit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// The number of events audited.
    pub events: u64,
    /// The recomputed hash chain over all events. Compare it with the bank's own and published
    /// hashes.
    pub head: Hash,
    /// The number of transactions audited.
    pub transactions: u64,
    /// The number of entries whose signature and body were verified.
    pub entries: u64,
    /// The number of settled entries, including provisionally paid ones.
    pub settled: u64,
    /// The number of entries whose body has been erased, so that only the header could be verified.
    pub erased: u64,
    /// The sum of all account balances per currency. Each must be zero.
    pub sums: BTreeMap<Currency, i128>,
    /// The recomputed non-zero balances, credits positive.
    pub balances: BTreeMap<(Account, Currency), i128>,
    /// The violations found; empty if the audit passed.
    pub findings: Vec<Finding>,
}

/// A signature awaiting verification, with the number of the event that contains it.
type PendingSignature = (u64, (PublicKey, Hash, Signature));

/// Signatures that are still to be verified.
#[derive(Debug)]
pub struct Unverified {
    claims: Vec<PendingSignature>,
    /// Seeds batch verification. It is the journal hash, which an attacker cannot know before
    /// choosing the signatures.
    seed: Hash,
}

impl Unverified {
    /// Verifies the batch and returns a finding for each invalid signature.
    pub fn verify(&self) -> Vec<Finding> {
        let claims: Vec<_> = self.claims.iter().map(|(_, claim)| *claim).collect();
        if verify_batch(&claims, self.seed.0).is_ok() {
            return Vec::new();
        }
        let singly = self.claims.iter().filter_map(|(number, (key, id, signature))| {
            verify(key, id, signature).err().map(|_| Finding::BadEvidence(*number, *id))
        });
        singly.collect()
    }
}

/// Recomputes a bank's books from its events.
#[derive(Clone, Debug, BorshSerialize, BorshDeserialize)]
pub struct Auditor {
    network: NetworkId,
    bank: BankNumber,
    head: Hash,
    events: u64,
    transactions: u64,
    erased: u64,
    balances: BTreeMap<(Account, Currency), i128>,
    /// Keys of posted transactions. Settlements of received entries are tracked in `entries`.
    keys: BTreeSet<Key>,
    /// Includes grants that an entry references but that were never issued.
    #[borsh(serialize_with = "hash_map::serialize", deserialize_with = "hash_map::deserialize")]
    grants: Grants,
    contradicted: DoubleSpenders,
    /// Authors for whom the bank signed a checkpoint in a lost part of the journal.
    told_of: BTreeSet<AuthorId>,
    #[borsh(skip)]
    entries: BTreeMap<Hash, AuditedEntry>,
    /// This auditor's shard index and the shard count. Only payments settled in a single event (the
    /// fast path) are sharded.
    share: (u64, NonZeroU64),
    received: u64,
    settled: u64,
    /// The total refunded or returned, by original payment.
    returned: BTreeMap<Hash, u64>,
    /// Refund entries, by id.
    refunds: BTreeMap<Hash, AuditedRefund>,
    /// The entries that have refunds from the account.
    from_account: BTreeMap<Hash, Bound>,
    holds: holds::Holds,
    debts: debts::Debts,
    payouts: payouts::Payouts,
    advances: advances::Advances,
    lost_sales: lost_sales::LostSales,
    period: resume::Period,
    #[borsh(skip)]
    findings: Vec<Finding>,
    /// Whether signatures are queued in `unverified` for the caller to verify.
    #[borsh(skip)]
    leaves: bool,
    #[borsh(skip)]
    unverified: Vec<PendingSignature>,
}

impl Auditor {
    /// Creates an auditor for `bank` that starts at the first event.
    pub fn new(network: NetworkId, bank: BankNumber) -> Self {
        Self {
            network,
            bank,
            head: Hash([0; 32]),
            events: 0,
            transactions: 0,
            erased: 0,
            balances: BTreeMap::new(),
            keys: BTreeSet::new(),
            grants: Grants::default(),
            contradicted: DoubleSpenders::default(),
            told_of: BTreeSet::new(),
            entries: BTreeMap::new(),
            share: (0, NonZeroU64::MIN),
            received: 0,
            settled: 0,
            returned: BTreeMap::new(),
            refunds: BTreeMap::new(),
            from_account: BTreeMap::new(),
            holds: holds::Holds::default(),
            debts: debts::Debts::default(),
            payouts: payouts::Payouts::default(),
            advances: advances::Advances::default(),
            lost_sales: lost_sales::LostSales::default(),
            period: resume::Period::default(),
            findings: Vec::new(),
            leaves: false,
            unverified: Vec::new(),
        }
    }

    /// Restricts the auditor to shard `share` (from 0) of `shares`, to save memory. Every shard
    /// must be fed all events; together they find what an unsharded auditor finds.
    #[must_use]
    pub fn of_share(self, share: u64, shares: NonZeroU64) -> Self {
        Self { share: (share, shares), ..self }
    }

    fn is_in_shard(&self, entry: &Hash) -> bool {
        let ([first, second, ..], (share, shares)) = (entry.0, self.share);
        u64::from(u16::from_le_bytes([first, second])) % shares == share
    }

    /// Defers signature checks so that the caller can run them on other threads. `finish` verifies
    /// any that remain.
    #[must_use]
    pub fn leaving_signatures(self) -> Self {
        Self { leaves: true, ..self }
    }

    /// Takes the deferred signatures as one batch, once at least `many` are queued.
    pub fn take_unverified(&mut self, many: usize) -> Option<Unverified> {
        if self.unverified.len() < many {
            return None;
        }
        let mut claims = mem::take(&mut self.unverified);
        // Batch verification is faster when an author's signatures are adjacent.
        claims.sort_unstable_by_key(|(number, (author, ..))| (*author, *number));
        Some(Unverified { claims, seed: self.head })
    }

    /// Adds the findings from signatures that the caller verified.
    pub fn note(&mut self, findings: Vec<Finding>) {
        self.findings.extend(findings);
    }

    /// Audits the next event.
    pub fn feed(&mut self, event: &Event) {
        let number = event.number;
        if number != self.events + 1 {
            self.findings.push(Finding::Numbering(number));
        }
        self.events = number;
        self.chain(event);
        match &event.change {
            Change::EntryReceived { header, body, .. } => {
                self.receive(number, header, body);
            }
            Change::Paid { entry, header, opened, body, .. } => {
                let id = self.receive(number, header, body);
                if id != *entry {
                    self.findings.push(Finding::BadEvidence(number, *entry));
                }
                self.open(&id, opened);
            }
            Change::EntryOpened { entry, opened } => {
                self.open(entry, opened);
            }
            Change::GrantIssued { grant, .. } => {
                let place = (grant.author, grant.serial);
                let seen = self.grants.entry(place).or_default();
                let fresh = seen.issue(grant);
                self.contradicted.invalidate(&place.0);
                let reserve = Account::Reserve(place.0, place.1);
                let funded = event.transactions.iter().any(|transaction| {
                    transaction.key() == Key::Grant(place.0, place.1)
                        && change_of(transaction, &reserve) == i128::from(grant.limit.minor())
                });
                if !fresh || !(funded || grant.limit.is_zero()) {
                    self.findings.push(Finding::Unfunded(number, place.0, place.1));
                }
            }
            Change::Contradicted { author, .. } => {
                self.contradicted.insert(AuthorId { bank: self.bank, key: *author });
            }
            Change::FaultFound { item, .. } | Change::TakenOver { item } => {
                if let Ok(Item::Checkpoint(record)) = Item::decode(&self.network, item) {
                    self.told_of.insert(record.author);
                }
            }
            other => self.debts.follow(other),
        }
        if let Some(debt) = UnpaidEntry::of(&event.change) {
            self.check_debt(event, &debt);
        }
        for transaction in &event.transactions {
            self.check_transaction(number, transaction);
        }
        self.check_account_refund(event);
        self.findings.extend(self.holds.check(event, &self.balances));
        let broken = [
            self.payouts.check(event),
            self.advances.check(event, &self.debts.owners),
            self.lost_sales.check(event),
            self.debts.check_other(event),
        ];
        self.findings.extend(broken.into_iter().flatten().map(|what| Finding::Hold(number, what)));
        // The entry belongs to another shard, which checks any later events about it.
        if let Change::Paid { entry, .. } = &event.change
            && !self.is_in_shard(entry)
        {
            self.entries.remove(entry);
        }
    }

    /// Checks an entry's signature and body hash, and returns its id.
    fn receive(&mut self, number: u64, header: &SignedHeader, body: &[u8]) -> Hash {
        let id = header.header.id(&self.network);
        let whole = header.header.body_hash == body_hash(&self.network, body);
        let erased = !whole && body.is_empty();
        self.erased += u64::from(erased);
        if !(whole || erased) || header.header.author.bank != self.bank {
            self.findings.push(Finding::BadEvidence(number, id));
        } else if self.is_in_shard(&id) {
            let claim = (header.header.author.key, id, header.signature);
            self.unverified.push((number, claim));
        }
        if !self.leaves {
            self.verify();
        }
        let Header { author, serial, amount, .. } = header.header;
        let seen = AuditedEntry::new(amount, (author, serial), &mut self.grants);
        if let Entry::Vacant(place) = self.entries.entry(id) {
            place.insert(seen);
            self.received += 1;
        }
        self.check_bound(number, id);
        id
    }

    /// Verifies all queued signatures.
    fn verify(&mut self) {
        if let Some(unverified) = self.take_unverified(1) {
            self.note(unverified.verify());
        }
    }

    fn open(&mut self, entry: &Hash, opened: &EntryContent) {
        match *opened {
            // A refund to another bank's device counts as a payment: its original is not here.
            EntryContent::Refund { payee, original, sum }
                if payee.bank == self.bank && self.entries.contains_key(entry) =>
            {
                self.refunds.insert(*entry, AuditedRefund { original, sum: sum.minor() });
            }
            _ => {
                self.refunds.remove(entry);
            }
        }
    }

    /// Returns the hash chain over the events audited so far.
    pub fn head(&self) -> Hash {
        self.head
    }

    /// The violations found so far.
    pub fn findings(&self) -> &[Finding] {
        &self.findings
    }

    /// Runs the final checks and returns the report.
    pub fn finish(mut self) -> Report {
        self.verify();
        let mut sums: BTreeMap<Currency, i128> = BTreeMap::new();
        for ((_, currency), balance) in &self.balances {
            *sums.entry(*currency).or_default() += balance;
        }
        let broken = sums.iter().filter(|(_, sum)| **sum != 0);
        let broken: Vec<_> =
            broken.map(|(currency, _)| Finding::Sum(self.events, *currency)).collect();
        self.findings.extend(broken);
        let exceeded = self.lasting_excess();
        self.findings.extend(exceeded);
        Report {
            events: self.events,
            head: self.head,
            transactions: self.transactions,
            entries: self.received,
            settled: self.settled,
            erased: self.erased,
            sums,
            balances: self.balances,
            findings: self.findings,
        }
    }

    fn chain(&mut self, event: &Event) {
        let mut hashed = event.clone();
        if let Change::EntryReceived { body, .. } | Change::Paid { body, .. } = &mut hashed.change {
            body.clear();
        }
        let mut hasher = blake3::Hasher::new_derive_key("hundi v1 journal event");
        hasher.update(&self.head.0).update(&codec::encode(&hashed));
        self.head = Hash(*hasher.finalize().as_bytes());
    }

    fn check_transaction(&mut self, number: u64, transaction: &Transaction) {
        self.transactions += 1;
        if self.was_posted(transaction.key()) {
            self.findings.push(Finding::Twice(number));
        }
        let mut sum = 0;
        for posting in transaction.postings() {
            let minor = i128::from(posting.amount.minor());
            let change = if posting.side == Side::Credit { minor } else { -minor };
            sum += change;
            *self.balances.entry((posting.account, transaction.currency())).or_default() += change;
        }
        if sum != 0 {
            self.findings.push(Finding::Unbalanced(number));
        }
        for posting in transaction.postings() {
            let place = (posting.account, transaction.currency());
            let balance = self.balances.get(&place).copied().unwrap_or(0);
            let holds = matches!(
                posting.account,
                Account::Reserve(..)
                    | Account::PendingIn(_)
                    | Account::GuaranteePool
                    | Account::Suspense(_)
                    | Account::DueTo(_)
            ) || matches!(posting.account, Account::Customer(id) if general::code(&id).is_none());
            if holds && balance < 0 {
                self.findings.push(Finding::Overdrawn(number, posting.account));
            }
            // Drop zero balances, or every expired grant would leave a row behind.
            if balance == 0 {
                self.balances.remove(&place);
            }
        }
        match transaction.key() {
            Key::Settle(id) => self.pay(number, id, transaction, false),
            Key::Provisional(id) => self.pay(number, id, transaction, true),
            Key::Reverse(id) => self.count_reversal(number, id),
            Key::Return(id) => {
                for (reserve, sum) in reserve_changes(transaction) {
                    self.grants.entry(reserve).or_default().settled -= sum;
                }
                self.count_return(number, id, id, debited_from_payee(transaction));
                self.undo_refund(&id);
            }
            Key::Refund(id) => self.refund(number, id, credited(transaction)),
            _ => {}
        }
    }

    /// Reports a posting for an unknown entry, if the entry belongs to this auditor's shard.
    fn report_missing_entry(&mut self, number: u64, entry: Hash) {
        if self.is_in_shard(&entry) {
            self.findings.push(Finding::NoEvidence(number, entry));
        }
    }

    /// Marks `key` as posted and returns whether it already was.
    fn was_posted(&mut self, key: Key) -> bool {
        if let Key::Settle(id) = key
            && let Some(seen) = self.entries.get_mut(&id)
        {
            return mem::replace(&mut seen.posted, true);
        }
        !self.keys.insert(key)
    }

    fn check_debt(&mut self, event: &Event, debt: &UnpaidEntry) {
        let seen = self.entries.get_mut(&debt.entry);
        let Some((seen, (author, _), _)) = seen.and_then(|it| it.with_grant(&mut self.grants))
        else {
            return self.report_missing_entry(event.number, debt.entry);
        };
        if seen.paid || !self.debts.check(debt, &event.transactions, (&author.key, seen.amount())) {
            self.findings.push(Finding::WrongAmount(event.number, debt.entry));
        }
    }

    fn pay(&mut self, number: u64, id: Hash, transaction: &Transaction, provisional: bool) {
        let seen = self.entries.get_mut(&id);
        let Some((seen, (author, serial), grant)) =
            seen.and_then(|seen| seen.with_grant(&mut self.grants))
        else {
            return self.report_missing_entry(number, id);
        };
        if mem::replace(&mut seen.paid, true) {
            self.findings.push(Finding::SettledTwice(number, id));
        } else {
            self.settled += 1;
        }
        let stated = seen.amount();
        let amount = i128::from(stated);
        let from_reserve = -change_of(transaction, &Account::Reserve(author, serial));
        let to_payee: i128 = transaction
            .postings()
            .iter()
            .filter(|posting| posting.side == Side::Credit && is_payee(&posting.account))
            .map(|posting| i128::from(posting.amount.minor()))
            .sum();
        let paid_out = self.lost_sales.settle(&id, |account| debited(transaction, &account));
        let late = match paid_out {
            0 => self.debts.settle(&id, &author.key, transaction),
            _ => debts::Collected::default(),
        };
        let funded = from_reserve + paid_out + late.charged;
        let covered = if provisional { funded <= amount } else { funded == amount };
        if to_payee + late.paid != amount || !covered {
            self.findings.push(Finding::WrongAmount(number, id));
        }
        // Staff may charge a double spender's own account beyond its limits. After a restore, the
        // proof comes only with the lost entry.
        let may_exceed = self.contradicted.contains(&author) || self.told_of.contains(&author);
        if late.charged == 0 || !may_exceed {
            grant.settled += to_payee + late.paid;
        }
        // After a double spend, the reserves of all the author's grants are pooled.
        if grant.is_exceeded() && !self.contradicted.is_covered(&author, &self.grants) {
            self.findings.push(Finding::Insolvent(number, author, serial));
        }
        if self.refunds.contains_key(&id) {
            self.refund(number, id, stated);
        }
    }

    fn count_reversal(&mut self, number: u64, id: Hash) {
        let seen = self.entries.get_mut(&id).filter(|seen| seen.paid);
        let Some((seen, _, grant)) = seen.and_then(|seen| seen.with_grant(&mut self.grants)) else {
            return self.report_missing_entry(number, id);
        };
        seen.paid = false;
        self.settled -= 1;
        grant.settled -= i128::from(seen.amount());
        self.undo_refund(&id);
    }

    /// Subtracts a reversed or refused refund from its original's refunded total.
    fn undo_refund(&mut self, id: &Hash) {
        if let Some(AuditedRefund { original, sum }) = self.refunds.get(id) {
            let total = self.returned.entry(*original).or_default();
            *total = total.saturating_sub(*sum);
        }
    }

    fn refund(&mut self, number: u64, refund: Hash, sum: u64) {
        let Some(AuditedRefund { original, sum: stated }) = self.refunds.get(&refund).copied()
        else {
            self.findings.push(Finding::NoEvidence(number, refund));
            return;
        };
        if stated != sum {
            self.findings.push(Finding::OverReturned(number, original));
        }
        self.count_return(number, original, refund, sum);
    }

    /// Adds `sum` to the total returned for `original`, and reports any excess. `by` is the entry
    /// that caused the return.
    fn count_return(&mut self, number: u64, original: Hash, by: Hash, sum: u64) {
        let returned = self.returned.entry(original).or_default();
        *returned = returned.saturating_add(sum);
        let returned = *returned;
        let paid = match (self.refunds.get(&original), self.entries.get(&original)) {
            // A refund from the online balance has its amount in the body, not the header.
            (Some(refund), _) => refund.sum,
            (None, Some(seen)) => seen.amount(),
            (None, None) if !self.is_in_shard(&original) => Amount::MAX.minor(),
            // The original is at another bank, or a restore has lost it.
            (None, None) if original != by => {
                self.from_account.get(&original).map_or(Amount::MAX.minor(), |it| it.paid)
            }
            (None, None) => 0,
        };
        if returned > paid && !self.was_settled_before_restore(&original, &by) {
            match self.from_account.get_mut(&original) {
                Some(bound) => bound.exceeded_by = Some(number),
                None => self.findings.push(Finding::OverReturned(number, original)),
            }
        }
    }

    /// Whether a refund may have been paid from its author's grant in a lost part of the journal.
    /// That payment stands even if the author also refused the original payment: the author then
    /// pays twice, and no other party loses money.
    fn was_settled_before_restore(&mut self, original: &Hash, refund: &Hash) -> bool {
        if !self.keys.contains(&Key::Return(*original)) {
            return false;
        }
        let seen = self.entries.get_mut(refund).filter(|it| it.amount() > 0 && refund != original);
        let found = seen.and_then(|seen| seen.with_grant(&mut self.grants));
        found.is_some_and(|(_, (author, _), _)| self.told_of.contains(&author))
    }
}

/// Audits a sequence of events.
pub fn audit<'a>(
    network: NetworkId,
    bank: BankNumber,
    events: impl IntoIterator<Item = &'a Event>,
) -> Report {
    let mut auditor = Auditor::new(network, bank);
    events.into_iter().for_each(|event| auditor.feed(event));
    auditor.finish()
}
