//! Commands that the bank accepts. They are serialisable and contain no secret keys, so a run can
//! be recorded and replayed.

use crate::books::account::CustomerId;
use crate::fact::Fact;
use crate::hold::HoldInput;
use crate::renewal::Penalty;
use crate::rules::renewal::RenewalSettings;
use crate::state::Source;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec::Text;
use hundi_ledger::id::{BankNumber, Hash, PublicKey, SealingKey, Serial};
use hundi_ledger::limits::NAME_BYTES_MAX;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::grant::Policy;
use hundi_ledger::seal::Sealer;
use hundi_ledger::sign::Signer;

/// The bank's signing and decryption keys. They are passed to each call and are never part of the
/// state; their secrets may be held externally.
#[derive(Debug)]
pub struct Keys {
    /// Signs grants and freezes.
    pub issue: Box<dyn Signer>,
    /// The certificate that names the issuing key.
    pub issue_certificate: u16,
    /// Signs checkpoints and bulletins.
    pub settle: Box<dyn Signer>,
    /// The certificate that names the settling key.
    pub settle_certificate: u16,
    /// Decrypt entry bodies and receipts. The current key comes first, then retired ones.
    pub sealing: Vec<Box<dyn Sealer>>,
}

impl Keys {
    /// The error of a failed key operation, if any. All outputs since the last clean check must
    /// then be discarded, neither stored nor sent.
    pub fn failure(&self) -> Option<String> {
        let failure = self.issue.failure().or_else(|| self.settle.failure());
        failure.or_else(|| self.sealing.iter().find_map(|sealer| sealer.failure()))
    }

    /// One of the bank's sealing keys.
    pub(crate) fn sealer(&self, public: &SealingKey) -> Option<&dyn Sealer> {
        self.sealing.iter().find(|sealer| sealer.public() == *public).map(|sealer| &**sealer)
    }
}

/// The terms of a grant to issue; the rest follows from the author and the books.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct GrantTerms {
    /// Where the reserve comes from.
    pub source: Source,
    /// The maximum total of offline payments.
    pub limit: Amount,
    /// The maximum amount of one payment.
    pub cap: Amount,
    /// The most that the bank pays beyond the reserve after a double spend.
    pub guarantee: Amount,
    /// Seconds from now until payees stop accepting payments under the grant.
    pub expiry_seconds: u32,
    /// Seconds after expiry during which the bank still settles submitted payments.
    pub claim_seconds: u32,
    /// The maximum number of unsettled entries that may precede a payment.
    pub unsettled_max: u8,
    /// Percent that each unsettled entry takes off what may be accepted offline.
    pub penalty_percent: u8,
    /// The percentage below which the penalty never reduces the acceptable amount.
    pub penalty_floor_percent: u8,
    /// Whether this is a bearer grant.
    pub bearer: bool,
    /// Terms on payees and categories, if any.
    pub policy: Option<Policy>,
    /// The owner's verified name if the owner wants it shown. It goes into the signed record and
    /// not into the journal.
    pub display_name: Option<Text<NAME_BYTES_MAX>>,
}

impl GrantTerms {
    /// The defaults for a prefunded grant of `limit`: 24 hours, seven days to claim,
    /// ten unsettled, penalty 10 % down to 30 %, no guarantee, cap at the limit.
    pub fn prefunded(limit: Amount) -> Self {
        Self {
            source: Source::Prefunded,
            limit,
            cap: limit,
            guarantee: Amount::ZERO,
            expiry_seconds: 24 * 3_600,
            claim_seconds: 7 * 24 * 3_600,
            unsettled_max: 10,
            penalty_percent: Penalty::default().percent,
            penalty_floor_percent: Penalty::default().floor_percent,
            bearer: false,
            policy: None,
            display_name: None,
        }
    }
}

/// An operation on accounts. `reference` makes it happen once: the same operation again changes
/// nothing, another one under the same reference is refused.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Operation {
    /// The type of operation and its accounts.
    pub kind: OperationKind,
    /// The currency.
    pub currency: Currency,
    /// The amount to move.
    pub amount: Amount,
    /// The idempotency reference, chosen at random by the caller.
    pub reference: [u8; 16],
}

/// The operations on accounts (docs/internals/books.md).
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum OperationKind {
    /// Money comes in for a customer.
    Fund(CustomerId),
    /// A customer takes money out.
    Withdraw(CustomerId),
    /// The bank sets money aside for guarantees.
    Provision,
    /// Writes off all or part of a double spender's debt.
    WriteOff(CustomerId),
    /// Collects all or part of a double spender's debt from their balance.
    Recover(CustomerId),
    /// Pays another bank the amount owed to it.
    SettleWindow(BankNumber),
    /// Another bank pays what it owes.
    ReceiveWindow(BankNumber),
    /// Pays out reserved funds for a payment that was settled in a lost part of the journal and
    /// never resubmitted.
    PayOut {
        /// The paying device.
        author: PublicKey,
        /// The grant whose reserve holds the funds.
        serial: Serial,
        /// The account to credit.
        to: CustomerId,
    },
    /// A customer pays another one, or moves money to another account of its own.
    Transfer {
        /// The account to debit.
        from: CustomerId,
        /// The account to credit.
        to: CustomerId,
    },
    /// Withdraws funds from the guarantee pool that no guarantee needs.
    TakeBack,
    /// Refunds part of a transfer. All parts together cannot exceed the original. The reference
    /// must be derived with [`part_of`].
    GiveBack {
        /// The reference of the transfer.
        transfer: [u8; 16],
        /// The index of this partial refund, from 0.
        part: u8,
    },
}

/// A refund of an online payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Refund {
    /// The idempotency reference of the request.
    pub key: [u8; 16],
    /// The transfer that paid the payee.
    pub transfer: [u8; 16],
    /// For a payment that was held: the transfer that funded the hold. The refund passes back through the escrow account.
    pub funding: Option<[u8; 16]>,
    /// The refund posts under [`part_of`] the transfer and this number.
    pub part: u8,
    /// The currency.
    pub currency: Currency,
    /// The amount.
    pub amount: Amount,
    /// Whether the request named no amount, and so asked for all that was left.
    pub is_remainder: bool,
}

/// Maximum number of partial refunds of one transfer.
pub const PARTS_MAX: u8 = 32;

/// Prefix of refund references. Other references are random or hashes, so they do not collide.
const PART: [u8; 8] = *b"part of ";

/// Derives the reference of a transfer's partial refund number `part`.
pub fn part_of(transfer: &[u8; 16], part: u8) -> [u8; 16] {
    let mut hasher = blake3::Hasher::new_derive_key("hundi 2026 part of a transfer");
    let hash = hasher.update(transfer).update(&[part]).finalize();
    core::array::from_fn(|at| if at < PART.len() { PART[at] } else { hash.as_bytes()[at] })
}

/// Whether the reference belongs to a partial refund.
pub fn is_part(reference: &[u8; 16]) -> bool {
    reference.starts_with(&PART)
}

/// A command to the bank.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Input {
    /// Install a certificate of this bank that its root signed, and publish it.
    InstallCertificate {
        /// The encoded record without item tag.
        record: Vec<u8>,
    },
    /// Open a customer account. Idempotent.
    OpenCustomer {
        /// The customer.
        customer: CustomerId,
    },
    /// Mark two customers as related parties. The guarantee does not cover payments between them.
    Link {
        /// The first customer.
        a: CustomerId,
        /// The second customer.
        b: CustomerId,
    },
    /// Enrol a key as an author of a customer and issue its enrolment grant.
    Enrol {
        /// The device's owner.
        customer: CustomerId,
        /// The signing key.
        key: PublicKey,
        /// The sealing key.
        sealing: SealingKey,
        /// The author's one currency.
        currency: Currency,
        /// The verified name if the owner wants it shown.
        display_name: Option<Text<NAME_BYTES_MAX>>,
    },
    /// Move money between accounts.
    Operate(Operation),
    /// Issue the next grant to an author and fund its reserve.
    IssueGrant {
        /// The author's key.
        author: PublicKey,
        /// The terms.
        terms: GrantTerms,
    },
    /// Issue any grants due under a device's standing limit ([`crate::rules::renewal`]).
    /// Idempotent.
    Renew {
        /// The author's key.
        author: PublicKey,
        /// The device's standing offline limit.
        standing: RenewalSettings,
        /// Whether the device has just authenticated.
        is_here: bool,
        /// The display name to put in the grants, if any.
        name: Option<Text<NAME_BYTES_MAX>>,
    },
    /// Freeze an author.
    Freeze {
        /// The author's key.
        author: PublicKey,
        /// The reason for the freeze.
        reason: FreezeReason,
    },
    /// Process entries, receipts, proofs and bank records from the mesh or a client. Equivalent to
    /// [`crate::bank::Bank::submit`] without verification in advance.
    Submit {
        /// Encoded items, with their tags.
        items: Vec<Vec<u8>>,
    },
    /// Process due deadlines of claims, key disclosures, pending refunds and holds. Send it about
    /// once a minute.
    Tick,
    /// Sign a bulletin.
    Bulletin,
    /// Close the review of a double spend.
    CloseCase {
        /// The author's key.
        author: PublicKey,
        /// Contested entries that the review decides against, for complicity.
        denied: Vec<Hash>,
    },
    /// Resume signing after an operator has investigated a fault.
    Resume,
    /// Sign clearings for payments not yet reported to another bank ([`crate::rules::clearing`]).
    /// Repeat until it produces no events.
    GiveClearings {
        /// The other bank.
        to: BankNumber,
    },
    /// Import another bank's clearing. Idempotent.
    TakeClearing {
        /// The encoded record without tag.
        record: Vec<u8>,
        /// Certificates of the bank that signed it, without item tags.
        certificates: Vec<Vec<u8>>,
    },
    /// Declare that the journal was restored from a backup. The bank halts, and on resuming skips
    /// the record numbers that it may have used since the backup.
    Restored {
        /// The time of the backup's last event, Unix seconds ([`crate::bank::Bank::decided_at`]).
        since: u64,
    },
    /// Sign a checkpoint that also lists the outcomes of older entries ([`crate::news`]). Does
    /// nothing if the author's entries changed after event `after`.
    NameAgain {
        /// The author's key.
        author: PublicKey,
        /// The entries: by sequence number, with their outcomes.
        names: Vec<(u32, Hash, Outcome)>,
        /// Number of the last event when they were read.
        after: u64,
    },
    /// Compare-and-set: run the operation only if the account still has the balance that the caller
    /// read. Otherwise do nothing.
    OperateIf {
        /// The operation to run.
        operation: Operation,
        /// The account whose balance is compared.
        account: CustomerId,
        /// The expected balance, in the operation's currency.
        holds: Amount,
    },
    /// Activate a journal format, for good. Repeating it does nothing.
    RaiseFormat {
        /// The format.
        version: u16,
    },
    /// Open, capture or void a hold.
    Hold(HoldInput),
    /// Record a fact, once per id. A stopped bank accepts it too.
    Note(Fact),
    /// Refund part of a transfer, once per key.
    Refund(Refund),
    /// Post two transfers in different currencies atomically.
    Exchange(Box<[Operation; 2]>),
}
