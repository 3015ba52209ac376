//! The bank's in-memory state: plain data that changes only through [`crate::state::apply`].

pub(crate) mod advances;
pub mod apply;
pub(crate) mod archived;
pub mod clearings;
mod content;
pub(crate) mod covers;
mod debts;
mod due;
mod entry;
pub mod event;
pub mod fault;
mod gaps;
pub(crate) mod holds;
pub(crate) mod liability;
pub(crate) mod lost_sales;
pub(crate) mod named;
pub mod refunds;
mod snapshot;
mod suspended;
pub(crate) mod time;
pub(crate) mod told;

use crate::books::Books;
use crate::books::account::{CustomerId, Party};
use crate::limits::{BEYOND_WINDOW_PER_AUTHOR_MAX, NAMED_PER_AUTHOR_MAX};
use crate::sale::Split;
use crate::state::clearings::Correspondent;
use crate::state::fault::Fault;
use crate::state::refunds::Refunds;
use crate::state::time::BankTime;
use crate::state::told::RecoveredCheckpoints;
use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::sync::Arc;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::hash_map::{self, DeterministicMap};
use hundi_ledger::id::{AuthorId, BankNumber, Hash, PublicKey, RequestId, SealingKey, Serial};
use hundi_ledger::limits::{CARRY_WINDOW, NAMES_DECIDED};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::checkpoint::{Frontier, Outcome};
use hundi_ledger::record::entry::{Class, Kind, SignedHeader};
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::proof::Claim;

/// The source of the funds reserved for a grant. Unspent funds return to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Source {
    /// The customer's online balance.
    Prefunded,
    /// Credit extended by the bank.
    Credit,
}

/// The fields that the bank retains from a decrypted entry body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EntryContent {
    /// A payment.
    Payment {
        /// The receiving device.
        payee: AuthorId,
        /// The id of the payee's request that this payment fulfils.
        request: RequestId,
        /// The entry's place in its sale, as its payer states it.
        split: Split,
    },
    /// A refund.
    Refund {
        /// The refund's recipient, who made the original payment.
        payee: AuthorId,
        /// The refunded payment.
        original: Hash,
        /// The refunded amount.
        sum: Amount,
    },
}

impl EntryContent {
    /// The device that receives the money.
    pub fn payee(&self) -> AuthorId {
        match self {
            EntryContent::Payment { payee, .. } | EntryContent::Refund { payee, .. } => *payee,
        }
    }

    /// The refunded payment, if its payer belongs to `bank`. A refund to another bank's device is
    /// treated as a plain payment.
    pub fn original(&self, bank: BankNumber) -> Option<Hash> {
        match self {
            EntryContent::Refund { payee, original, .. } if payee.bank == bank => Some(*original),
            _ => None,
        }
    }
}

/// An entry's processing status.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum EntryStatus {
    /// Only the entry's header is known, from a double-spend proof.
    HeaderOnly,
    /// Recorded, but not yet decrypted.
    Unopened,
    /// A refund that is waiting for its original payment or for sufficient funds.
    Waiting {
        /// The time at which the pending refund expires, Unix seconds.
        until: u64,
    },
    /// Not yet paid: affected by a double spend, or [owed](crate::debt).
    Contested,
    /// Affected by a double spend, and paid provisionally until the review closes.
    Provisional {
        /// The beneficiary.
        party: Party,
        /// The amount paid from the payer's reserved funds.
        from_reserve: Amount,
        /// The amount paid from the bank's double-spend guarantee.
        from_guarantee: Amount,
    },
    /// Settled, rejected or returned.
    Decided(Outcome),
}

impl EntryStatus {
    /// The outcome reported in checkpoints and verdicts; `None` while pending.
    pub fn outcome(&self) -> Option<Outcome> {
        match self {
            EntryStatus::Decided(outcome) => Some(*outcome),
            EntryStatus::Contested | EntryStatus::Provisional { .. } => Some(Outcome::Contested),
            EntryStatus::HeaderOnly | EntryStatus::Unopened | EntryStatus::Waiting { .. } => None,
        }
    }
}

/// The state of one log entry at its author's bank.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct EntryState {
    /// The header with its signature.
    pub header: SignedHeader,
    /// The header's log position and spending range, used to detect conflicts.
    pub claim: Claim,
    /// Hash of the complete bytes first received; none while only the header is known.
    pub bytes: Option<Hash>,
    /// The encrypted body. Cleared once the entry is decrypted or has an outcome.
    pub body: Vec<u8>,
    /// The number of the event that recorded the entry. Earlier entries have priority after a
    /// double spend.
    pub durable: u64,
    /// The body's content, once decrypted.
    pub opened: Option<EntryContent>,
    /// The processing status.
    pub standing: EntryStatus,
    /// The ids of the payee's recorded receipts and refusals.
    pub receipts: Vec<Hash>,
    /// Whether the payee signed a refusal of the payment.
    pub refused: bool,
    /// The latest epoch (bank heartbeat number) for which the payee declared that it had the full
    /// freeze list.
    pub freezes_epoch: Option<u32>,
    /// The amount paid for this entry under its grant.
    pub paid: Amount,
    /// The part of `paid` that came from the bank's double-spend guarantee. Set when the review
    /// closes.
    pub from_guarantee: Amount,
    /// The refunds of this payment.
    pub refunds: Refunds,
    /// Whether the payment must still be returned to the payer, once the payee has the funds.
    pub return_due: bool,
}

impl EntryState {
    /// Whether the device pays itself, which moves offline funds back to its online account.
    pub fn is_recall(&self) -> bool {
        self.opened.is_some_and(|opened| opened.payee() == self.header.header.author)
    }
}

/// The state of a spending grant at the bank that issued it.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct GrantState {
    /// The grant, without display name.
    pub grant: Grant,
    /// The id of the signed record.
    pub id: Hash,
    /// The source of the funds reserved for the grant.
    pub source: Source,
    /// The total paid under the grant, including from the bank's double-spend guarantee (invariant
    /// I3).
    pub settled: Amount,
    /// The amount that checkpoints show as settled, but whose entries were lost in a restore. It
    /// stays in the reserve until they are resubmitted.
    pub missing: Amount,
    /// Whether the device has closed the grant, releasing the unspent reserve.
    pub closed: bool,
    /// The number of times that funds were released from the grant's reserve.
    pub releases: u16,
    /// Whether the deadline for submitting payments under the grant has passed.
    pub claims_ended: bool,
    /// Whether the deadline for submitting payments has passed and no entry is pending.
    pub ended: bool,
    /// The cumulative spending under the grant, within the prefix of the log in which every entry
    /// has an outcome.
    pub frontier_total: Amount,
    /// The number of the grant's entries that have no outcome yet.
    pub undecided: u32,
    /// The total of the grant's entries that have no outcome yet, in minor units. Malicious entries
    /// can push it past any limit.
    pub undecided_amount: u128,
}

/// An active freeze of a device.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct FreezeState {
    /// The number of the first bank heartbeat (bulletin) that covers the freeze.
    pub epoch: u32,
    /// The reason for the freeze.
    pub reason: FreezeReason,
    /// The id of the signed record.
    pub id: Hash,
}

/// An entry's outcome, retained for listing in checkpoints.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct ListedOutcome {
    /// The outcome.
    pub outcome: Outcome,
    /// The serial number of the grant under which the entry was made.
    pub serial: Serial,
    /// Whether the entry spends from the grant.
    pub spends: bool,
}

/// The type of [`Author::index`].
pub(crate) type EntryIndex = BTreeMap<(Class, u32), Vec<Hash>>;

/// The state of one enrolled device (author).
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Author {
    /// The device's owner.
    pub customer: CustomerId,
    /// The device's X25519 encryption key.
    pub sealing: SealingKey,
    /// The only currency in which the device can pay.
    pub currency: Currency,
    /// The device's grants, by serial number, except the [archived](crate::archive) ones.
    pub grants: BTreeMap<Serial, Box<GrantState>>,
    /// The ids of in-memory entries by log and sequence number. Conflicting ones are in arrival
    /// order.
    pub index: BTreeMap<(Class, u32), Vec<Hash>>,
    /// Whether all the device's entries are pinned in memory, as they are after a double spend.
    pub whole: bool,
    /// For each of the device's logs, the last entry up to which all entries have outcomes.
    pub tips: BTreeMap<Class, Claim>,
    /// The outcomes to list in checkpoints, by sequence number and entry.
    pub named: BTreeMap<(u32, Hash), ListedOutcome>,
    /// Grants with outcomes that did not fit in `named`. Checkpoints are marked incomplete until
    /// these grants' claim periods end.
    pub unnamed: BTreeSet<Serial>,
    /// The number of the device's latest checkpoint.
    pub checkpoint: u32,
    /// Checkpoint numbers above this were skipped after a restore, because lost checkpoints may
    /// have used them. `u32::MAX` if none were skipped.
    pub unseen_above: u32,
    /// The ids of the device's recent checkpoints, by number.
    pub checkpoints: BTreeMap<u32, Hash>,
    /// The highest sequence number that relays will forward.
    pub carry_to: u32,
    /// The number of the last event that invalidated checkpoint drafts.
    pub changed: u64,
    /// The number of the oldest event not yet reported in a checkpoint.
    pub due: Option<u64>,
    /// The active freeze, if the device is frozen.
    pub freeze: Option<FreezeState>,
    /// The first double-spend proof against the device, encoded.
    pub proof: Option<Vec<u8>>,
    /// The number of entries not yet decrypted.
    pub unopened: u32,
    /// The device's pending refunds, and its payments held in suspense for unenrolled payees.
    pub waiting: BTreeSet<Hash>,
    /// The number of entries recorded since the device's first double spend.
    pub after_proof: u32,
    /// The highest grant serial number that may have been used in a lost part of the journal.
    pub serial_above: Serial,
    /// The first sequence number beyond all recovered checkpoints. Older releases rely on it.
    pub told_until: u32,
}

/// The review case for one author's double spend.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Case {
    /// The time at which the case was opened, Unix seconds on the bank's jump-resistant clock.
    pub opened: u64,
    /// For each grant, the cumulative spending at which the earliest conflict starts.
    pub lowest: BTreeMap<Serial, Amount>,
    /// The random seeds that shuffle contested payments, by grant. Generated after the claim
    /// deadline.
    pub drawn: BTreeMap<Serial, [u8; 32]>,
    /// The time at which the case was closed, Unix seconds.
    pub closed: Option<u64>,
}

/// The amounts that the bank has paid to victims of a customer's double spends, in one currency.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct GuaranteeUsage {
    /// The total paid out. It counts against a single limit (the guarantee) that all the customer's
    /// grants share.
    pub used: Amount,
    /// The part of `used` that is neither recovered nor written off.
    pub open: Amount,
    /// The part of `open` that is provisional, and so not yet a debt of the customer.
    pub under_review: Amount,
}

/// A customer's devices, related parties and double-spend payouts.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Customer {
    /// The keys of the customer's devices.
    pub authors: BTreeSet<PublicKey>,
    /// Related parties. The bank's double-spend guarantee does not cover payments to them.
    pub links: BTreeSet<CustomerId>,
    /// The bank's payouts for this customer's double spends, by currency.
    pub guaranteed: BTreeMap<Currency, GuaranteeUsage>,
    /// The bank's double-spend payouts per payee across all cases, to enforce the cap per payee.
    pub guaranteed_to: BTreeMap<(Currency, Party), Amount>,
}

/// A receipt that is buffered because it arrived before its entry.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct WaitingReceipt {
    /// The receipt's id.
    pub id: Hash,
    /// The device that signed the receipt.
    pub signer: AuthorId,
    /// The encoded receipt.
    pub record: Vec<u8>,
}

/// The bank's complete state, as stored in a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct State {
    pub(crate) bank: BankNumber,
    pub(crate) number: u64,
    /// The timestamp of the last event, Unix seconds.
    pub(crate) at: u64,
    pub(crate) head: Hash,
    /// The number of the bank's next heartbeat (bulletin). A new freeze carries it, so that
    /// heartbeat covers the freeze.
    pub(crate) epoch: u32,
    pub(crate) bulletins: BTreeMap<u32, Hash>,
    pub(crate) certificates: Vec<Vec<u8>>,
    pub(crate) books: Books,
    pub(crate) customers: BTreeMap<CustomerId, Customer>,
    #[borsh(serialize_with = "hash_map::serialize", deserialize_with = "hash_map::deserialize")]
    pub(crate) authors: DeterministicMap<PublicKey, Arc<Author>>,
    /// Unfinished entries, all entries of double spenders, and those reloaded for the current call.
    pub(crate) entries: BTreeMap<Hash, EntryState>,
    /// Candidates for eviction from memory when the call ends.
    #[borsh(skip)]
    pub(crate) evictable: Vec<Hash>,
    pub(crate) cases: BTreeMap<PublicKey, Case>,
    /// Queue of due checkpoints: maps the triggering event's number and the author to the event's
    /// time.
    pub(crate) due: BTreeMap<(u64, PublicKey), u64>,
    /// Each grant's deadline for submitting payments, earliest first.
    pub(crate) deadlines: BTreeSet<(u64, PublicKey, Serial)>,
    /// Expiry times of pending refunds, earliest first.
    pub(crate) refund_deadlines: BTreeSet<(u64, Hash)>,
    /// Pending refunds, by original payment.
    pub(crate) refunds_waiting: BTreeMap<Hash, BTreeSet<Hash>>,
    /// Settled payments that must still be returned to their payers, by payee.
    pub(crate) returns_due: BTreeMap<AuthorId, BTreeSet<Hash>>,
    pub(crate) waiting_receipts: BTreeMap<Hash, Vec<WaitingReceipt>>,
    pub(crate) waiting_per_signer: BTreeMap<AuthorId, u32>,
    pub(crate) fault: Option<Fault>,
    /// The ids of bank-signed records missing from the journal that an operator has acknowledged.
    pub(crate) acknowledged: BTreeSet<Hash>,
    pub(crate) correspondents: BTreeMap<BankNumber, Correspondent>,
    /// Device keys that appear in bank-signed records but whose enrolment is missing from the
    /// journal.
    pub(crate) lost: BTreeSet<PublicKey>,
    /// The jump-resistant clock used for deadlines.
    pub(crate) time: BankTime,
    /// Like the next five fields, encoded before the others: see `snapshot`.
    #[borsh(skip)]
    pub(crate) holds: holds::Holds,
    #[borsh(skip)]
    pub(crate) debts: debts::OpenDebts,
    #[borsh(skip)]
    pub(crate) gaps: BTreeMap<PublicKey, gaps::Gap>,
    #[borsh(skip)]
    pub(crate) covers: covers::Covers,
    #[borsh(skip)]
    pub(crate) liability: liability::Liability,
    #[borsh(skip)]
    pub(crate) lost_sales: lost_sales::LostSales,
    #[borsh(skip)]
    pub(crate) advances: advances::Advances,
    /// Checkpoints recovered after a restore. Must be the last field: it is omitted when empty.
    pub(crate) recovered: RecoveredCheckpoints,
}

impl State {
    pub(crate) fn new(bank: BankNumber) -> Self {
        Self {
            bank,
            number: 0,
            at: 0,
            head: Hash([0; 32]),
            epoch: 1,
            bulletins: BTreeMap::new(),
            certificates: Vec::new(),
            books: Books::default(),
            customers: BTreeMap::new(),
            authors: DeterministicMap::default(),
            entries: BTreeMap::new(),
            evictable: Vec::new(),
            cases: BTreeMap::new(),
            due: BTreeMap::new(),
            deadlines: BTreeSet::new(),
            refund_deadlines: BTreeSet::new(),
            refunds_waiting: BTreeMap::new(),
            returns_due: BTreeMap::new(),
            waiting_receipts: BTreeMap::new(),
            waiting_per_signer: BTreeMap::new(),
            fault: None,
            acknowledged: BTreeSet::new(),
            correspondents: BTreeMap::new(),
            lost: BTreeSet::new(),
            time: BankTime::default(),
            holds: holds::Holds::default(),
            debts: debts::OpenDebts::default(),
            gaps: BTreeMap::new(),
            covers: covers::Covers::default(),
            liability: liability::Liability::default(),
            lost_sales: BTreeMap::new(),
            advances: advances::Advances::default(),
            recovered: RecoveredCheckpoints::default(),
        }
    }

    /// Qualifies a device key with this bank's number.
    pub(crate) fn author_id(&self, key: PublicKey) -> AuthorId {
        AuthorId { bank: self.bank, key }
    }

    /// Looks up a grant by device key and serial number.
    pub(crate) fn grant(&self, key: &PublicKey, serial: Serial) -> Option<&GrantState> {
        self.authors.get(key)?.grants.get(&serial).map(Box::as_ref)
    }

    /// The beneficiary of a payment to `author`: its owner if enrolled here, otherwise the key
    /// itself.
    pub(crate) fn party(&self, author: &AuthorId) -> Party {
        let own = (author.bank == self.bank).then(|| self.authors.get(&author.key)).flatten();
        own.map_or(Party::Author(*author), |own| Party::Customer(own.customer))
    }

    /// Whether any refund or return is pending that a credit could unblock.
    pub(crate) fn waits_for_money(&self) -> bool {
        !self.refund_deadlines.is_empty() || !self.returns_due.is_empty()
    }

    /// Returns what the bank's double-spend guarantee may cost for a customer, in minor units:
    /// unrecovered payouts plus the unused part of the largest active guarantee, taken to be no
    /// less than `at_least`.
    pub(crate) fn exposure(
        &self,
        customer: &CustomerId,
        currency: Currency,
        at_least: Amount,
    ) -> i128 {
        let Some(held) = self.customers.get(customer) else { return 0 };
        let grants = held.authors.iter().filter_map(|key| self.authors.get(key));
        let grants = grants.filter(|author| author.currency == currency);
        let live = grants.flat_map(|author| author.grants.values()).filter(|it| !it.ended);
        let largest = live.map(|it| it.grant.guarantee).max().unwrap_or_default().max(at_least);
        let paid = held.guaranteed.get(&currency).copied().unwrap_or_default();
        let left = largest.minor().saturating_sub(paid.used.minor());
        i128::from(paid.open.minor()) + i128::from(left)
    }
}

impl Author {
    pub(crate) fn new(customer: CustomerId, sealing: SealingKey, currency: Currency) -> Self {
        Author {
            customer,
            sealing,
            currency,
            grants: BTreeMap::new(),
            index: BTreeMap::new(),
            whole: false,
            tips: BTreeMap::new(),
            named: BTreeMap::new(),
            unnamed: BTreeSet::new(),
            checkpoint: 0,
            unseen_above: u32::MAX,
            checkpoints: BTreeMap::new(),
            carry_to: 0,
            changed: 0,
            due: None,
            freeze: None,
            proof: None,
            unopened: 0,
            waiting: BTreeSet::new(),
            after_proof: 0,
            serial_above: Serial::ENROLMENT,
            told_until: 0,
        }
    }

    /// Returns the last entry of the payment log up to which all entries have outcomes.
    pub fn frontier(&self) -> Option<Frontier> {
        let tip = self.tips.get(&Class::Money)?;
        Some(Frontier { sequence: tip.sequence(), hash: tip.id })
    }

    /// Returns the first sequence number after the prefix of the payment log in which every entry
    /// has an outcome.
    pub fn undecided_from(&self) -> u32 {
        self.tips.get(&Class::Money).map_or(0, |tip| tip.sequence().saturating_add(1))
    }

    /// Returns the first sequence number of the recently settled or rejected entries, which every
    /// checkpoint lists.
    pub(crate) fn recent_from(&self) -> u32 {
        self.undecided_from().saturating_sub(NAMES_DECIDED as u32)
    }

    /// Whether `sequence` lies within the prefix of the log in which every entry has an outcome.
    pub(crate) fn is_behind(&self, class: Class, sequence: u32) -> bool {
        self.tips.get(&class).is_some_and(|tip| sequence <= tip.sequence())
    }

    /// Whether capacity limits admit an entry. Entries up to `carry_to` always fit, since a payee
    /// may have accepted them. Those next in the log get a higher limit than those far ahead, so
    /// the log can always progress.
    pub(crate) fn has_room_at(&self, class: Class, sequence: u32) -> bool {
        if class == Class::Money && sequence <= self.carry_to {
            return true;
        }
        let next = self.tips.get(&class).map_or(0, |tip| tip.sequence().saturating_add(1));
        let is_near = sequence <= next.saturating_add(CARRY_WINDOW - 1);
        let most = BEYOND_WINDOW_PER_AUTHOR_MAX * if is_near { 2 } else { 1 };
        let is_crowded = || {
            let mut open = self.index.range((class, next)..=(class, u32::MAX));
            self.index.len() >= most && open.nth(most - 1).is_some()
        };
        // A double spender's `carry_to` limit never grows, unless a checkpoint lost in a restore
        // raised it.
        (self.proof.is_none() || self.unseen_above != u32::MAX) && !is_crowded()
    }

    /// Whether the entry directly extends a log in which every entry has an outcome.
    pub(crate) fn is_next(&self, claim: &Claim) -> bool {
        let (class, sequence) = (claim.kind.class(), claim.sequence());
        let follows = match self.tips.get(&class) {
            None => sequence == 0,
            Some(tip) => tip.sequence().checked_add(1) == Some(sequence) && !tip.contradicts(claim),
        };
        follows && self.index.range((class, sequence)..=(class, u32::MAX)).next().is_none()
    }

    /// Whether the settled part of the device's log has closed this grant or moved on to a later
    /// one.
    pub(crate) fn has_ended(&self, serial: Serial) -> bool {
        self.tips.get(&Class::Money).is_some_and(|tip| {
            tip.serial > serial || tip.serial == serial && tip.kind == Kind::CLOSE
        })
    }

    /// Grants that the device has moved on from, and whose unspent reserve is not yet released.
    pub(crate) fn superseded_grants(&self) -> impl Iterator<Item = &GrantState> {
        let last = self.tips.get(&Class::Money).map_or(Serial::ENROLMENT, |tip| tip.serial);
        let earlier = self.grants.values().take_while(move |it| it.grant.serial < last);
        let held = earlier.filter(|it| !it.closed && !it.claims_ended && !it.grant.is_bearer());
        held.map(|it| &**it).filter(|it| it.grant.serial != Serial::ENROLMENT)
    }

    /// Whether checkpoints must keep listing an outcome that is no longer recent. Payments stay
    /// listed until their grant ends, so that a payee can detect that it holds a conflicting one.
    pub(crate) fn stays_listed(&self, named: &ListedOutcome) -> bool {
        let grant = self.grants.get(&named.serial);
        (named.spends || named.outcome != Outcome::Settled)
            && grant.is_none_or(|grant| !(grant.claims_ended && grant.ended))
    }

    /// Updates the outcome that checkpoints list for an entry.
    pub(crate) fn name(&mut self, sequence: u32, id: Hash, named: Option<ListedOutcome>) {
        let recent = self.recent_from();
        match named.filter(|named| sequence >= recent || self.stays_listed(named)) {
            Some(named) => drop(self.named.insert((sequence, id), named)),
            None => drop(self.named.remove(&(sequence, id))),
        }
        if self.named.len() > NAMED_PER_AUTHOR_MAX
            && let Some(first) = self.named.first_entry()
            && first.key().0 < recent
        {
            self.unnamed.insert(first.remove().serial);
        }
    }

    /// Extends the log's settled prefix to this entry, and prunes outcomes that checkpoints need no
    /// longer list.
    pub(crate) fn advance_tip(&mut self, claim: Claim) {
        let before = self.recent_from();
        self.tips.insert(claim.kind.class(), claim);
        let (first, last) = ((before, Hash([0; 32])), (before, Hash([0xff; 32])));
        if before < self.recent_from() {
            let over = |known: &Self| {
                let mut passed = known.named.range(first..=last);
                passed.find(|(_, named)| !known.stays_listed(named)).map(|(at, _)| *at)
            };
            while let Some(at) = over(self) {
                self.named.remove(&at);
            }
        }
    }

    /// Extends the log's settled prefix to a recorded entry, with its grant's total.
    pub(crate) fn pass(&mut self, claim: Claim) {
        self.advance_tip(claim);
        if claim.kind.class() == Class::Money
            && let Some(grant) = self.grants.get_mut(&claim.serial)
        {
            grant.frontier_total = claim.spent_total;
        }
    }

    /// The highest grant serial number that was or may have been used.
    pub(crate) fn last_serial(&self) -> u16 {
        self.grants.keys().next_back().map_or(0, |serial| serial.0).max(self.serial_above.0)
    }

    /// Drops an ended grant's older outcomes from future checkpoints.
    pub(crate) fn lapse(&mut self, serial: Serial) {
        let recent = self.recent_from();
        self.named.retain(|(sequence, _), named| *sequence >= recent || named.serial != serial);
        self.unnamed.remove(&serial);
    }
}

impl GrantState {
    /// Whether the grant's reserve is pooled for the victims of a double spend. Bearer grants'
    /// reserves are not, because they have no accountable holder.
    pub(crate) fn is_shared(&self) -> bool {
        self.grant.serial != Serial::ENROLMENT && !self.grant.is_bearer()
    }

    pub(crate) fn new(grant: Grant, id: Hash, source: Source) -> Self {
        GrantState {
            grant,
            id,
            source,
            settled: Amount::ZERO,
            missing: Amount::ZERO,
            closed: false,
            releases: 0,
            claims_ended: false,
            ended: false,
            frontier_total: Amount::ZERO,
            undecided: 0,
            undecided_amount: 0,
        }
    }
}

impl Case {
    pub(crate) fn new(opened: u64) -> Self {
        Case { opened, lowest: BTreeMap::new(), drawn: BTreeMap::new(), closed: None }
    }
}
