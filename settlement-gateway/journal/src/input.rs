//! Commands that the bank accepts. They are serialisable and contain no secret keys, so a run can
//! be recorded and replayed.

use crate::books::account::CustomerId;
use crate::debt::{Receivable, Refusal};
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
    /// The number of the certificate that authorises the `issue` key.
    pub issue_certificate: u16,
    /// Signs checkpoints (settlement statements) and bulletins (heartbeats).
    pub settle: Box<dyn Signer>,
    /// The number of the certificate that authorises the `settle` key.
    pub settle_certificate: u16,
    /// The keys that decrypt entry bodies and receipts. The current key comes first, then retired
    /// ones.
    pub sealing: Vec<Box<dyn Sealer>>,
}

impl Keys {
    /// Returns the error of a failed key operation, if any. The caller must then discard all
    /// outputs since the last successful check, without storing or sending them.
    pub fn failure(&self) -> Option<String> {
        let failure = self.issue.failure().or_else(|| self.settle.failure());
        failure.or_else(|| self.sealing.iter().find_map(|sealer| sealer.failure()))
    }

    /// Looks up one of the bank's decryption keys by its public key.
    pub(crate) fn sealer(&self, public: &SealingKey) -> Option<&dyn Sealer> {
        self.sealing.iter().find(|sealer| sealer.public() == *public).map(|sealer| &**sealer)
    }
}

/// The terms of a spending grant to issue. The bank fills in the other fields from its own state.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct GrantTerms {
    /// The source of the funds reserved for the grant.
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
    /// The percentage by which each unsettled entry reduces the amount that payees accept offline.
    pub penalty_percent: u8,
    /// The percentage below which the penalty never reduces the acceptable amount.
    pub penalty_floor_percent: u8,
    /// Whether this is a bearer grant, whose key several people may hold.
    pub bearer: bool,
    /// Restrictions on payees and spending categories, if any.
    pub policy: Option<Policy>,
}

impl GrantTerms {
    /// Returns default terms for a prefunded grant of `limit`: valid for 24 hours, claimable for
    /// seven more days, up to ten unsettled entries, a penalty of 10% each down to 30%, no
    /// double-spend guarantee, and no lower per-payment cap.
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
        }
    }
}

/// An operation on accounts, made idempotent by `reference`: a repeat changes nothing, and a
/// different operation with the same reference is rejected.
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
    /// Deposits money into a customer's account.
    Fund(CustomerId),
    /// Withdraws money from a customer's account.
    Withdraw(CustomerId),
    /// Adds funds to the pool that backs the bank's double-spend guarantees.
    Provision,
    /// Writes off all or part of a double spender's debt.
    WriteOff(CustomerId),
    /// Collects all or part of a double spender's debt from their balance.
    Recover(CustomerId),
    /// Pays another bank the amount owed to it.
    SettleWindow(BankNumber),
    /// Receives another bank's payment of what it owes.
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
    /// Withdraws surplus funds from the pool that backs the bank's double-spend guarantees.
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
    /// The transfer that funded the hold, if the payment went through escrow. The refund then
    /// passes back through the escrow account.
    pub funding: Option<[u8; 16]>,
    /// The index of this partial refund. [`part_of`] derives the posting's reference from it and
    /// `transfer`.
    pub part: u8,
    /// The currency.
    pub currency: Currency,
    /// The amount.
    pub amount: Amount,
    /// Whether the request gave no amount, meaning the whole unrefunded remainder.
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
    /// Install and publish a certificate signed by this bank's root key.
    InstallCertificate {
        /// The encoded certificate, without the leading type tag.
        record: Vec<u8>,
    },
    /// Open a customer account. Idempotent.
    OpenCustomer {
        /// The customer.
        customer: CustomerId,
    },
    /// Mark two customers as related parties. The bank's double-spend guarantee does not cover
    /// payments between them.
    Link {
        /// The first customer.
        a: CustomerId,
        /// The second customer.
        b: CustomerId,
    },
    /// Enrol a customer's device key, and issue the enrolment grant that certifies it.
    Enrol {
        /// The device's owner.
        customer: CustomerId,
        /// The signing key.
        key: PublicKey,
        /// The device's encryption key.
        sealing: SealingKey,
        /// The only currency in which the device can pay.
        currency: Currency,
        /// The mark of a delegate's key. Any other name is left out: names are signed as cards.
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
    /// Issue any grants that are due under a device's self-renewing offline limit
    /// ([`crate::rules::renewal`]). Idempotent.
    Renew {
        /// The author's key.
        author: PublicKey,
        /// The device's self-renewing offline limit.
        standing: RenewalSettings,
        /// Whether the device has just authenticated.
        is_here: bool,
    },
    /// Freeze a device key, so that payees refuse its payments.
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
    /// Process expired deadlines: for submitting payments and their decryption keys, for pending
    /// refunds and for holds. Send it about once a minute.
    Tick,
    /// Sign a bulletin: the bank's heartbeat, with its time, freeze-list digest and journal hash.
    Bulletin,
    /// Close the review of a double spend.
    CloseCase {
        /// The author's key.
        author: PublicKey,
        /// Disputed payments to reject because their payees were complicit.
        denied: Vec<Hash>,
    },
    /// Resume signing after an operator has investigated a fault.
    Resume,
    /// Sign clearings (batches of interbank payments) for payments not yet reported to another bank
    /// ([`crate::rules::clearing`]). Repeat until it produces no events.
    GiveClearings {
        /// The other bank.
        to: BankNumber,
    },
    /// Import a clearing (batch of interbank payments) from another bank. Idempotent.
    TakeClearing {
        /// The encoded clearing, without the leading type tag.
        record: Vec<u8>,
        /// The signing bank's certificates, encoded without the leading type tag.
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
        /// The entries to list: sequence number, id and outcome.
        names: Vec<(u32, Hash, Outcome)>,
        /// The number of the journal's last event at the time `names` was read.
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
    /// Convert the books to the current [format](crate::event::FORMAT), as any other decision does
    /// first, and do nothing else.
    Upgrade,
    /// Open, capture or void a hold.
    Hold(HoldInput),
    /// Record a piece of security state, such as a key revocation, once per id. Accepted even while
    /// the bank is halted, unless its books are still of format 1.
    Note(Fact),
    /// Refund part of a transfer, once per idempotency key.
    Refund(Refund),
    /// Post two transfers in different currencies atomically.
    Exchange(Box<[Operation; 2]>),
    /// State what an account now owes for a cash transaction or an external payment, and collect it.
    /// Rejected if the receivable's next posting has been made.
    Owe {
        /// The debt.
        receivable: Box<Receivable>,
        /// The fact that changes it, which is noted first. Nothing happens if its id is taken.
        cause: Option<Fact>,
    },
    /// Return a sale of another bank's customer that a device of this bank has refused. Idempotent.
    TakeRefusal(Box<Refusal>),
    /// Refund an offline sale from its payee's account. Rejected if its reference is taken.
    RefundSale(crate::account_refund::Request),
}
