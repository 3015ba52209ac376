//! Command results: events and records to store, a verdict per item, and notifications.

use crate::books::account::CustomerId;
use crate::state::event::Event;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{AuthorId, Hash, PublicKey, RequestId, Serial};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::checkpoint::Outcome;

/// The result of one call to the bank.
///
/// **Caller's contract.** Persist `events` and `records` atomically *before* sending any verdict,
/// record or notification. If that fails, the bank in memory is ahead of its store: discard it and
/// these outputs, and reload it from the stored events.
#[must_use = "events must be stored before anything else happens"]
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Outputs {
    /// The new events, in order.
    pub events: Vec<Event>,
    /// One verdict per item of [`crate::input::Input::Submit`], in the same order; empty for other
    /// inputs.
    pub verdicts: Vec<Verdict>,
    /// Encoded items to publish: grants, checkpoints, freezes, bulletins, certificates, proofs.
    pub records: Vec<Vec<u8>>,
    /// Notifications for subscribers.
    pub notifications: Vec<Notification>,
}

impl Outputs {
    /// Appends the outputs of a later call, to be committed atomically with these.
    pub fn append(&mut self, next: Self) {
        self.events.extend(next.events);
        self.verdicts.extend(next.verdicts);
        self.records.extend(next.records);
        self.notifications.extend(next.notifications);
    }
}

/// The bank's answer to one submitted item.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Verdict {
    /// The entry has a recorded outcome, which every retry returns. An entry contested after a
    /// double spend gets a new outcome when the review closes.
    Decided {
        /// The entry.
        entry: Hash,
        /// The outcome.
        outcome: Outcome,
        /// Whether the bank already had the entry.
        duplicate: bool,
        /// The encoded double-spend proof against the entry's author, if there is one.
        proof: Option<Vec<u8>>,
    },
    /// The bank has stored the entry, but it has no outcome yet. Ask again, or send the missing
    /// prerequisite.
    Held {
        /// The entry.
        entry: Hash,
        /// The missing prerequisite.
        wants: Prerequisite,
        /// Whether the bank already had the entry.
        duplicate: bool,
    },
    /// A receipt, double-spend proof or record of this bank was accepted, or was already known.
    Taken {
        /// The item's id.
        id: Hash,
        /// Whether the bank already had the item.
        duplicate: bool,
    },
    /// The item was not recorded. Submit it again later.
    Later(RetryReason),
    /// Permanently rejected: do not resubmit these bytes. Other entries with the same author and
    /// sequence number are unaffected.
    Rejected(RejectReason),
}

/// The prerequisite that a pending entry is waiting for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Prerequisite {
    /// The payee's receipt, which discloses the decryption key.
    Disclosure,
    /// A refund's original payment, or enough balance to pay the refund.
    Original,
}

/// The reason why an item was deferred without being recorded.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum RetryReason {
    /// The item belongs to another bank, and only that bank can settle it.
    OtherBank,
    /// The author is not enrolled here.
    AuthorUnknown,
    /// The author has no grant with the entry's grant serial number.
    GrantUnknown,
    /// A required entry is missing; submit it too. It is the receipt's entry or, after a restore
    /// from backup, a later entry that links this one to a checkpoint.
    EntryUnknown,
    /// A limit in [`crate::limits`] is reached. Includes the proof if the author has double-spent.
    Capacity {
        /// The encoded double-spend proof, if any.
        proof: Option<Vec<u8>>,
    },
    /// The item is a bank-signed record whose certificate is not installed.
    CertificateUnknown,
    /// The bank has stopped because of a fault.
    Stopped,
}

/// The reason why an item is permanently rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum RejectReason {
    /// The bytes do not decode as an item.
    Malformed,
    /// The signature is invalid, or the signer is not authorised.
    Signature,
    /// The item is a receipt that this bank cannot decrypt.
    Unreadable,
    /// The receipt is not from the entry's payee, or its key does not decrypt the entry.
    NotPayee,
}

/// A notification for WebSocket subscribers, webhooks and staff. Contains only ids and amounts.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Notification {
    /// The bank recorded an outcome for an entry.
    Outcome {
        /// The entry.
        entry: Hash,
        /// The entry's author.
        author: AuthorId,
        /// The entry's sequence number.
        sequence: u32,
        /// The outcome.
        outcome: Outcome,
        /// The payee, if the body was decrypted.
        payee: Option<AuthorId>,
        /// For a payment, the id of the payee's request that it fulfils.
        request: Option<RequestId>,
        /// The amount paid or refunded.
        amount: Amount,
        /// The currency.
        currency: Currency,
    },
    /// A device requested its next grant. The bank's limit policy may respond with
    /// [`crate::input::Input::IssueGrant`].
    GrantRequested {
        /// The author.
        author: PublicKey,
        /// The request's sequence number in the author's log.
        sequence: u32,
        /// The serial number that the next grant would have.
        serial: Serial,
        /// The requested offline limit.
        limit: Amount,
    },
    /// A double spend was detected and a review case opened.
    CaseOpened {
        /// The author.
        author: PublicKey,
        /// The customer who owns the device.
        customer: CustomerId,
    },
    /// The review of a double spend was closed.
    CaseClosed {
        /// The author.
        author: PublicKey,
    },
    /// A payment to an unenrolled key of this bank was posted to a suspense account.
    InSuspense {
        /// The unenrolled payee.
        author: AuthorId,
        /// The amount posted to suspense.
        amount: Amount,
    },
    /// The bank has stopped signing: see [`crate::rules::fault`].
    Stopped,
}
