//! The auditor's input: observations of a whole test run, as plain data.
//!
//! A simulator or test rig fills in [`Facts`] and passes it to [`crate::run::judge`]. Items are
//! recorded as the raw bytes that were sent or stored, never as decoded by the code under test.
//! Each item is stored once in a table and referred to by its number, so it is decoded and verified
//! at most once.
//!
//! A *step* is a position in the run's total order of events, and only steps determine which event
//! came first. A *clock* is the local time of a device or bank.

use crate::records::Author;
use crate::sync::Range;
use std::collections::{BTreeMap, BTreeSet};

/// An index into a run's [`Items`] table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ItemNumber(usize);

impl ItemNumber {
    pub(crate) fn index(self) -> usize {
        self.0
    }
}

/// A deduplicated table of every encoded item created during a run.
#[derive(Clone, Debug, Default)]
pub struct Items {
    rows: Vec<(Vec<u8>, Option<bool>)>,
    numbers: BTreeMap<[u8; 32], ItemNumber>,
}

impl Items {
    /// Adds an item and returns its number. The auditor verifies its signature on demand.
    pub fn note(&mut self, bytes: &[u8]) -> ItemNumber {
        let next = ItemNumber(self.rows.len());
        let number = *self.numbers.entry(*blake3::hash(bytes).as_bytes()).or_insert(next);
        if number == next {
            self.rows.push((bytes.to_vec(), None));
        }
        number
    }

    /// Adds an item with a known verification result, `holds`, which the auditor then trusts.
    pub fn note_checked(&mut self, bytes: &[u8], holds: bool) -> ItemNumber {
        let number = self.note(bytes);
        self.rows[number.0].1 = Some(holds);
        number
    }

    /// Returns an item's encoded bytes.
    pub fn bytes(&self, number: ItemNumber) -> &[u8] {
        &self.rows[number.0].0
    }

    pub(crate) fn rows(&self) -> impl Iterator<Item = (ItemNumber, &[u8], Option<bool>)> {
        let rows = self.rows.iter().enumerate();
        rows.map(|(at, (bytes, holds))| (ItemNumber(at), &bytes[..], *holds))
    }
}

/// All observations of one test run.
#[derive(Clone, Debug, Default)]
pub struct Facts {
    /// The encoded network definition (genesis file).
    pub network: Vec<u8>,
    /// All items created during the run.
    pub items: Items,
    /// Whether to check liveness: the run has been fault-free long enough for all pending work to
    /// finish.
    pub liveness: bool,
    /// Authors whose devices follow the protocol, both payers and payees.
    pub honest: BTreeSet<Author>,
    /// Items signed by honest authors.
    pub signings: Vec<Signing>,
    /// When each honest author's item, or data that depends on it, first left the device.
    pub departures: Vec<Departure>,
    /// Honest authors whose devices saw an unknown entry under their own key, and must stop
    /// signing.
    pub stops: Vec<Stop>,
    /// Payments accepted by honest payees.
    pub acceptances: Vec<Acceptance>,
    /// Observations of each bank.
    pub banks: Vec<BankFacts>,
    /// Snapshots of all nodes.
    pub moments: Vec<Moment>,
    /// Each phone's last visit to its bank, after all trade has ended.
    pub visits: Vec<Visit>,
    /// The advances that staff offered, in order.
    pub offers: Vec<AdvanceLimit>,
    /// The advances that owners agreed to, in order.
    pub consents: Vec<AdvanceLimit>,
}

/// The amount up to which one side allows a device to borrow.
#[derive(Clone, Debug)]
pub struct AdvanceLimit {
    /// The device's key.
    pub author: Author,
    /// Position of the decision in the run's event order.
    pub step: u64,
    /// The amount, in minor units.
    pub amount: u64,
}

/// A bank's report of the most that its covers, advances and guarantees can still cost it.
#[derive(Clone, Debug)]
pub struct WorstCase {
    /// Position of the report in the run's event order.
    pub step: u64,
    /// The amount, in minor units.
    pub amount: i128,
}

/// The records that a phone with a well-funded account holds at the end of a visit to its bank.
#[derive(Clone, Debug)]
pub struct Visit {
    /// The phone's key.
    pub author: Author,
    /// Position of the visit's end in the run's event order.
    pub step: u64,
    /// The time at the end of the visit, in seconds.
    pub clock_s: u32,
    /// The phone's own grants and checkpoint.
    pub held: Vec<ItemNumber>,
    /// The offline limit that the bank has approved, in minor units.
    pub limit: u64,
    /// The most that the wallet offers to pay, in minor units.
    pub offered: u64,
}

/// The signing of an item by an honest author.
#[derive(Clone, Debug)]
pub struct Signing {
    /// The signed item.
    pub item: ItemNumber,
    /// Position of the signing in the run's event order.
    pub step: u64,
    /// Position in the run's event order at which the item was persisted, or `None` if it never
    /// was.
    pub durable: Option<u64>,
}

/// The transmission of an item, or of data derived from it, from its author's device.
#[derive(Clone, Debug)]
pub struct Departure {
    /// The transmitted item.
    pub item: ItemNumber,
    /// Position of the transmission in the run's event order.
    pub step: u64,
}

/// The point in a run from which a key must not sign, or from which the bank ignores its refusals
/// of payments.
#[derive(Clone, Debug)]
pub struct Stop {
    /// The author whose key is no longer trusted.
    pub author: Author,
    /// Position in the run's event order at which the device received an unknown entry under its
    /// own key, or the bank blocked the key.
    pub step: u64,
}

/// An honest payee's acceptance of a payment.
#[derive(Clone, Debug)]
pub struct Acceptance {
    /// The payee that accepted the payment.
    pub payee: Author,
    /// Id of the payment's log entry.
    pub entry: [u8; 32],
    /// Simulated time of the acceptance, in milliseconds.
    pub at_ms: u64,
    /// Amount shown to the payee, in minor units.
    pub amount: u64,
}

/// Observations of one bank, combined across its gateways.
#[derive(Clone, Debug, Default)]
pub struct BankFacts {
    /// The bank's number in the network.
    pub number: u16,
    /// Whether the bank follows the protocol. Dishonest banks are not checked.
    pub honest: bool,
    /// Every X25519 decryption secret that the bank has used.
    pub sealing_secrets: Vec<[u8; 32]>,
    /// The bank's clock at the end of the run, in seconds.
    pub clock_s: u32,
    /// Every item that the bank signed.
    pub signed: Vec<ItemNumber>,
    /// The items in `signed` that this journal took over from a replaced one, and published again.
    pub republished: BTreeSet<ItemNumber>,
    /// Every item persisted by one of the bank's gateways, in order. An arrival that a backup
    /// restore undid is omitted; a later resubmission is included.
    pub arrivals: Vec<Arrival>,
    /// Every outcome that the bank reported for a log entry, in order.
    pub answers: Vec<Answer>,
    /// The bank's journal transactions, in order.
    pub transactions: Vec<Transaction>,
    /// Account balances that the bank reports at the end of the run. Zero balances may be omitted.
    pub balances: Vec<Posting>,
    /// The customer that owns each author key.
    pub holders: Vec<Holder>,
    /// Pairs of customers that the bank knows to be related. If one double-spends, the other is
    /// paid last.
    pub links: Vec<[u64; 2]>,
    /// The bank's lotteries for the order in which payees of a double spend are paid from its
    /// guarantee.
    pub draws: Vec<Draw>,
    /// Keys that were reported lost or that the bank decided to freeze.
    pub silenced: Vec<Stop>,
    /// How long after a claim deadline payments settle without staff.
    pub late_seconds: u32,
    /// The debts that the bank took over.
    pub payouts: Vec<Payout>,
    /// The reserves that staff paid out for sales that a restore had lost.
    pub reserve_pay_outs: Vec<ReservePayOut>,
    /// The staff's decisions on held debts.
    pub rulings: Vec<Ruling>,
    /// The debts that the bank reports, in order. The last list is from the end of the run.
    pub debts: Vec<DebtList>,
    /// The worst case that the bank reported after each promise, in order. Empty if not recorded.
    pub worst_cases: Vec<WorstCase>,
    /// Each replacement of the journal by another copy. All other fields describe the last copy.
    pub restores: Vec<Restore>,
}

/// What a bank lost when its journal was replaced by another copy.
#[derive(Clone, Debug)]
pub struct Restore {
    /// Position of the replacement in the run's event order.
    pub step: u64,
    /// The outcomes that only the replaced journal had reported.
    pub answers: Vec<Answer>,
    /// The items that only the replaced journal had signed.
    pub signed: Vec<ItemNumber>,
}

impl BankFacts {
    /// Returns the outcomes that replaced journals had reported.
    pub(crate) fn lost_answers(&self) -> impl Iterator<Item = &Answer> {
        self.restores.iter().flat_map(|it| &it.answers)
    }

    /// Returns the items that only replaced journals had signed.
    pub(crate) fn lost_items(&self) -> impl Iterator<Item = &ItemNumber> {
        self.restores.iter().flat_map(|it| &it.signed)
    }

    /// Returns the customer that owns a key, if it is enrolled here.
    pub(crate) fn customer(&self, author: Author) -> Option<u64> {
        self.holders.iter().find(|holder| holder.author == author).map(|holder| holder.customer)
    }
}

/// The staff's decision on a debt.
#[derive(Clone, Debug)]
pub struct Ruling {
    /// Id of the payment's log entry.
    pub entry: [u8; 32],
    /// Position of the decision in the run's event order.
    pub step: u64,
    /// Whether the payer is charged. Otherwise the payment is denied.
    pub charged: bool,
}

/// A bank's payment of an entry in place of its payer, whose account the money passes through.
#[derive(Clone, Debug)]
pub struct Payout {
    /// Id of the payment's log entry.
    pub entry: [u8; 32],
    /// Position of the payout in the run's event order.
    pub step: u64,
}

/// The staff's payment from a grant's reserve for lost sales. It names an account, but no entry.
#[derive(Clone, Debug)]
pub struct ReservePayOut {
    /// The grant's author.
    pub author: Author,
    /// The grant's serial number.
    pub serial: u16,
    /// The customer that was paid.
    pub customer: u64,
    /// The amount, in minor units.
    pub amount: u64,
    /// Position of the payment in the run's event order.
    pub step: u64,
}

/// A bank's report of all its open debts.
#[derive(Clone, Debug)]
pub struct DebtList {
    /// Position of the report in the run's event order.
    pub step: u64,
    /// The debts.
    pub open: Vec<Debt>,
}

/// A late or double-spent payment that its payer still owes.
#[derive(Clone, Debug)]
pub struct Debt {
    /// Id of the payment's log entry.
    pub entry: [u8; 32],
    /// The part that the payee has not received, in minor units.
    pub unpaid: u64,
    /// Whether the debt waits for staff.
    pub held: bool,
}

/// The arrival of an item at a bank, once persisted.
#[derive(Clone, Debug)]
pub struct Arrival {
    /// The item that arrived.
    pub item: ItemNumber,
    /// Position of the arrival in the run's event order. Items committed in one database
    /// transaction may share a position.
    pub step: u64,
    /// Simulated time of the arrival, in milliseconds.
    pub at_ms: u64,
    /// Number of the receiving gateway.
    pub gateway: u16,
    /// The bank's clock at the arrival, in seconds.
    pub clock_s: u32,
}

/// An outcome that a bank reported for a log entry.
#[derive(Clone, Debug)]
pub struct Answer {
    /// Id of the log entry.
    pub entry: [u8; 32],
    /// The bank's clock when it answered, in seconds.
    pub clock_s: u32,
    /// Outcome code from the specification's "Checkpoint" section, or `None` if the entry is still
    /// pending.
    pub outcome: Option<u8>,
    /// Settled amount, in minor units. For a refund paid from the account balance instead of a
    /// spending grant, either 0 or the amount refunded.
    pub amount: u64,
    /// Whether the outcome is final.
    pub last: bool,
}

/// An account in a bank's journal. The caller chooses the customer numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[allow(missing_docs)] // Variants are named after the journal's accounts.
pub enum Account {
    Nostro,
    Customer(u64),
    Reserve { author: Author, serial: u16 },
    PendingIn(u64),
    CreditCommitted,
    CustomerLoan(u64),
    GuaranteePool,
    DoubleSpendReceivable(u64),
    LossExpense,
    Suspense,
    DueTo(u16),
    DueFrom(u16),
}

/// A credit or debit on one account.
#[derive(Clone, Debug)]
pub struct Posting {
    /// The account that is credited or debited.
    pub account: Account,
    /// ISO 4217 currency code.
    pub currency: [u8; 3],
    /// Amount in minor units: positive for a credit, negative for a debit.
    pub amount: i64,
}

/// A double-entry transaction in a bank's journal.
#[derive(Clone, Debug)]
pub struct Transaction {
    /// Position of the transaction in the run's event order.
    pub step: u64,
    /// The bank's clock at the transaction, in seconds.
    pub clock_s: u32,
    /// Id of the log entry that is paid or reversed. `None` when funds are reserved for a grant or
    /// released, even if an entry that closes the grant caused the release.
    pub entry: Option<[u8; 32]>,
    /// The transaction's credits and debits.
    pub postings: Vec<Posting>,
}

/// Maps an author key to the customer that owns it.
#[derive(Clone, Debug)]
pub struct Holder {
    /// The author key.
    pub author: Author,
    /// The owning customer's number.
    pub customer: u64,
}

/// A bank's lottery for the order in which a double spender's payees are paid from the bank's
/// guarantee.
#[derive(Clone, Debug)]
pub struct Draw {
    /// The author that double-spent.
    pub author: Author,
    /// The bank's clock at the time of the payout lottery, in seconds.
    pub clock_s: u32,
    /// Position of the payout lottery in the run's event order.
    pub step: u64,
}

/// A snapshot of all nodes at one point in the run.
#[derive(Clone, Debug, Default)]
pub struct Moment {
    /// Whether the network has been idle long enough that every connected component must have
    /// converged.
    pub quiet: bool,
    /// The state of each node.
    pub nodes: Vec<NodeFacts>,
}

/// A snapshot of one node.
#[derive(Clone, Debug, Default)]
pub struct NodeFacts {
    /// The node's number.
    pub node: u32,
    /// Whether the node follows the protocol. Dishonest nodes are not checked.
    pub honest: bool,
    /// Id of the node's connected component. Nodes with the same id can reach each other.
    pub component: u32,
    /// The records that the node replicates, including double-spend proofs, or `None` if they were
    /// not recorded.
    pub core: Option<Vec<ItemNumber>>,
    /// Other items that the node holds, or has verified and could still check for contradictions.
    pub cache: Vec<ItemNumber>,
    /// The digest that the node reports for its replicated records.
    pub digest: Option<[u8; 32]>,
    /// The range of authors that the node replicates, or `None` for all authors.
    pub scope: Option<Range>,
    /// The node's resource counters, if recorded.
    pub counters: Option<Counters>,
}

/// A node's resource counters, to be checked against the specification's limits.
#[derive(Clone, Debug, Default)]
pub struct Counters {
    /// Number of log entries among the node's replicated records.
    pub core_entries: u64,
    /// Current and maximum number of items in the node's best-effort cache of records outside the
    /// replicated set.
    pub cache_items: [u64; 2],
    /// Highest number of receipts stored for one signer.
    pub receipts_of_one: u64,
    /// Highest number of signatures verified in one sync session for log entries of one author that
    /// qualify for replication.
    pub verified_admitted: u64,
    /// Highest number of signatures verified in one sync session for log entries of one author that
    /// contradict others or do not qualify for replication.
    pub verified_refused: u64,
    /// Most signatures verified in one sync session for all authors without a valid grant.
    pub verified_uncertified: u64,
}
