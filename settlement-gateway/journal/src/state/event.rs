//! Events: the only data that is stored, and the only way in which the bank's state changes. Each
//! carries its transactions, so that an auditor can recompute all balances from the events alone.
//!
//! The hash chain over the events is the journal hash. It covers an entry's header, which commits
//! to the encrypted body, but not the body itself. A body can therefore be erased after its
//! retention period without breaking the chain.

use crate::books::account::{CustomerId, Party};
use crate::books::transaction::Transaction;
use crate::fact::Fact;
use crate::hold::{Actor, Ending, EscrowId, Hold, Movement};
use crate::input::Refund;
use crate::limits::{EVENT_BYTES_MAX, TRANSACTIONS_PER_EVENT_MAX};
use crate::state::fault::SkippedNumbers;
use crate::state::{EntryContent, Source};
use alloc::boxed::Box;
use alloc::vec;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec::{self, DecodeError};
use hundi_ledger::id::{BankNumber, Hash, PublicKey, SealingKey, Serial};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::SignedHeader;
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::grant::Grant;

/// The journal format that this release writes. It reads every earlier one.
pub const FORMAT: u16 = 14;

/// The first journal format in which a late payment is a debt. Earlier ones rejected it.
pub const DEBTS_FORMAT: u16 = 8;

/// The first journal format with cover, and in which a double spend is its payer's debt.
pub(crate) const COVER_FORMAT: u16 = 9;

/// The first journal format in which a pay-out counts against the sales that it has paid.
pub(crate) const SALES_FORMAT: u16 = 14;

const CONTEXT: &str = "hundi v1 journal event";

/// One event in the bank's journal.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Event {
    /// The event number: consecutive, from 1.
    pub number: u64,
    /// The time at which the bank recorded the event, Unix seconds.
    pub at: u64,
    /// The transactions that the event posts.
    pub transactions: Vec<Transaction>,
    /// The state change. Must be the last field, so that an erasable body ends the encoding.
    pub change: Change,
}

/// The state change that an event records. Authors are bare keys, since all belong to this bank.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Change {
    /// A certificate of this bank was installed.
    CertificateInstalled {
        /// The encoded certificate, without the leading type tag.
        record: Vec<u8>,
    },
    /// A customer account was opened.
    CustomerOpened {
        /// The customer.
        customer: CustomerId,
    },
    /// Two customers were marked as related parties, so the bank's double-spend guarantee does not
    /// cover payments between them.
    Linked {
        /// The first customer.
        a: CustomerId,
        /// The second customer.
        b: CustomerId,
    },
    /// A device key was enrolled.
    Enrolled {
        /// The device's signing key.
        author: PublicKey,
        /// The device's owner.
        customer: CustomerId,
        /// The device's X25519 encryption key.
        sealing: SealingKey,
        /// The only currency in which the device can pay.
        currency: Currency,
    },
    /// A grant was signed and its reserve funded. The verified display name is not kept here.
    GrantIssued {
        /// The grant, without display name.
        grant: Box<Grant>,
        /// The id of the signed record.
        id: Hash,
        /// The source of the funds reserved for the grant.
        source: Source,
    },
    /// An online operation, such as a deposit or transfer. Its only effect is the event's
    /// transactions.
    Operated,
    /// The bank wrote off a double spender's debt.
    WrittenOff {
        /// The double spender.
        customer: CustomerId,
        /// The currency.
        currency: Currency,
        /// The amount written off.
        amount: Amount,
    },
    /// A double spender's debt was repaid, either directly or by a return posted in the preceding
    /// event.
    Recovered {
        /// The double spender.
        customer: CustomerId,
        /// The currency.
        currency: Currency,
        /// The amount recovered.
        amount: Amount,
    },
    /// An entry's header was learnt from a double-spend proof, without its body.
    HeaderReceived {
        /// The header.
        header: SignedHeader,
    },
    /// An entry and its body were stored. From this event on, the entry counts as submitted.
    EntryReceived {
        /// The header.
        header: SignedHeader,
        /// Hash of the complete bytes as received.
        bytes: Hash,
        /// The encrypted body; empty once it has been erased.
        body: Vec<u8>,
    },
    /// A payment was settled in a single event (the fast path). Combines [`Change::EntryReceived`],
    /// [`Change::EntryOpened`] and [`Change::Decided`].
    Paid {
        /// The entry.
        entry: Hash,
        /// The entry's signed header.
        header: SignedHeader,
        /// Hash of the complete bytes as received.
        bytes: Hash,
        /// The decrypted content.
        opened: EntryContent,
        /// The encrypted body; empty once it has been erased.
        body: Vec<u8>,
    },
    /// A receipt arrived before its entry and was buffered.
    ReceiptWaiting {
        /// The entry that the receipt refers to.
        entry: Hash,
        /// The encoded receipt.
        record: Vec<u8>,
        /// The receipt's id.
        id: Hash,
        /// The device that signed the receipt.
        signer: hundi_ledger::id::AuthorId,
    },
    /// A payee's receipt or signed refusal was recorded.
    ReceiptTaken {
        /// The entry.
        entry: Hash,
        /// The receipt's id.
        id: Hash,
        /// Whether the payee refused the payment.
        refused: bool,
        /// The latest epoch (heartbeat number) for which the payee had this bank's full freeze
        /// list.
        freezes_epoch: u32,
        /// The encoded receipt without its type tag; empty if `ReceiptWaiting` already stored it.
        record: Vec<u8>,
    },
    /// An entry's body was decrypted.
    EntryOpened {
        /// The entry.
        entry: Hash,
        /// The decrypted content.
        opened: EntryContent,
    },
    /// Conflicting entries of an author (a double spend) were detected.
    Contradicted {
        /// The author.
        author: PublicKey,
        /// The encoded double-spend proof without its type tag. Set only for the author's first
        /// conflict.
        proof: Option<Vec<u8>>,
        /// For each affected grant, the new cumulative spending at which the earliest conflict
        /// starts.
        lowest: Vec<(Serial, Amount)>,
    },
    /// An author was frozen. If the id is that of the existing freeze, only the reason changed.
    Frozen {
        /// The author.
        author: PublicKey,
        /// The number of the first bank heartbeat (bulletin) that covers the freeze.
        epoch: u32,
        /// The reason for the freeze.
        reason: FreezeReason,
        /// The id of the signed record.
        id: Hash,
    },
    /// An entry's outcome was set or changed.
    Decided {
        /// The entry.
        entry: Hash,
        /// The outcome.
        outcome: Outcome,
        /// The amount paid for the entry under its grant.
        paid: Amount,
    },
    /// A payment's refunded total changed, because a refund was settled or undone.
    Refunded {
        /// The refunded payment.
        original: Hash,
        /// The refund.
        refund: Hash,
        /// The new total of all the payment's refunds.
        sum: Amount,
    },
    /// A settled payment that its payee refused or forfeited must be returned, but cannot be
    /// yet.
    ReturnDue {
        /// The entry.
        entry: Hash,
    },
    /// A refund is waiting for its original payment or for sufficient funds.
    RefundWaiting {
        /// The refund.
        entry: Hash,
        /// The time at which the pending refund expires, Unix seconds.
        until: u64,
    },
    /// A device closed a grant, and the unspent reserve was released.
    Closed {
        /// The author.
        author: PublicKey,
        /// The grant's serial number.
        serial: Serial,
        /// The amount released from the reserve.
        released: Amount,
    },
    /// A grant's deadline for submitting payments passed, or its last pending entry got an outcome
    /// after that.
    ClaimsEnded {
        /// The author.
        author: PublicKey,
        /// The grant's serial number.
        serial: Serial,
        /// The amount released from the reserve.
        released: Amount,
        /// Whether the grant has no pending entries left.
        ended: bool,
    },
    /// The bank generated the random seed that orders provisional payments to a double spender's
    /// victims.
    Drawn {
        /// The author.
        author: PublicKey,
        /// The grant's serial number.
        serial: Serial,
        /// The random seed for the shuffle.
        seed: [u8; 32],
    },
    /// An entry contested after a double spend was paid provisionally.
    PaidProvisionally {
        /// The entry.
        entry: Hash,
        /// The beneficiary.
        party: Party,
        /// The amount paid from the payer's remaining reserved funds.
        from_reserve: Amount,
        /// The amount paid from the bank's double-spend guarantee.
        from_guarantee: Amount,
    },
    /// A provisional payment was reversed. A `Decided` event follows.
    TakenBack {
        /// The entry.
        entry: Hash,
        /// The refunded payment, if the entry is a refund.
        original: Option<Hash>,
    },
    /// The review of a double spend was closed.
    CaseClosed {
        /// The double-spending device.
        author: PublicKey,
    },
    /// A checkpoint was signed.
    CheckpointSigned {
        /// The author.
        author: PublicKey,
        /// The checkpoint's number.
        number: u32,
        /// The highest sequence number that relays will forward.
        carry_to: u32,
        /// The id of the signed record.
        id: Hash,
    },
    /// A bulletin (the bank's periodic heartbeat) was signed.
    BulletinSigned {
        /// The bulletin's number.
        epoch: u32,
        /// The id of the signed record.
        id: Hash,
    },
    /// A record signed by this bank is missing from the journal. Signing halts until an operator
    /// resumes it; more such records may be found meanwhile.
    FaultFound {
        /// The missing record, encoded with its type tag.
        item: Vec<u8>,
        /// The record's id. After resuming, this record causes no further halt.
        id: Hash,
    },
    /// An operator resumed signing after a fault.
    Resumed,
    /// While rebuilding the journal, the bank adopted a record that it had signed but lost
    /// ([`crate::rebuild`]). The record's content is binding, and its version number is never
    /// reused.
    TakenOver {
        /// The record, encoded with its type tag.
        item: Vec<u8>,
    },
    /// An outgoing clearing (batch of interbank payments) was signed, or re-imported after
    /// rebuilding the journal.
    ClearingGiven {
        /// The encoded clearing, without the leading type tag.
        record: Vec<u8>,
    },
    /// Another bank's clearing (batch of interbank payments) was imported, and its payees were
    /// credited as pending.
    ClearingTaken {
        /// The encoded clearing, without the leading type tag.
        record: Vec<u8>,
    },
    /// The debtor bank paid for a clearing (batch of interbank payments), which releases the money
    /// to its payees.
    ClearingPaid {
        /// The bank that owed.
        bank: BankNumber,
        /// The bank that was owed.
        to: BankNumber,
        /// The clearing's number.
        number: u32,
    },
    /// The journal was restored from a backup. Signing halts until an operator resumes it.
    Restored {
        /// The record numbers to skip, because they may have been used since the backup.
        unseen: SkippedNumbers,
    },
    /// A journal format was activated. This variant and those below belong to format 2.
    FormatRaised {
        /// The format version.
        version: u16,
    },
    /// An escrow hold was opened and funded, or a legacy one (journal format 1) was converted.
    HoldOpened {
        /// The hold's state after this event.
        hold: Box<Hold>,
        /// The initiator.
        actor: Actor,
    },
    /// Money entered or left an escrow account.
    HoldMoved {
        /// The hold.
        pot: EscrowId,
        /// The kind of posting.
        movement: Movement,
        /// The account that originally paid the money in; `None` if there are several.
        payer: Option<CustomerId>,
        /// The account that the money is meant for, if known.
        payee: Option<CustomerId>,
        /// The initiator.
        actor: Actor,
    },
    /// A hold ended. The events that follow return its remaining money.
    HoldEnded {
        /// The hold.
        pot: EscrowId,
        /// The reason why the hold ended.
        ending: Ending,
        /// The initiator.
        actor: Actor,
    },
    /// An online payment was refunded.
    RefundPosted {
        /// The refund, with its idempotency reference.
        refund: Refund,
    },
    /// A piece of security state, such as a key revocation, was recorded. From format 7, the event
    /// can also post [transfers](Fact::with_transfers). From format 8, it also records
    /// [debts](crate::debt), and from format 9 [cover](crate::cover) and [payouts](crate::payout).
    Noted {
        /// The recorded state.
        fact: Fact,
    },
}

impl Change {
    /// Returns the escrow hold that this change affects, if any.
    pub fn pot(&self) -> Option<EscrowId> {
        match self {
            Change::HoldOpened { hold, .. } => Some(hold.terms.pot()),
            Change::HoldMoved { pot, .. } | Change::HoldEnded { pot, .. } => Some(*pot),
            _ => None,
        }
    }

    /// Whether this change locks out the releases that do not index [`crate::past::Topic::Transfers`].
    pub(crate) fn starts_transfer_index(&self) -> bool {
        matches!(self, Change::FormatRaised { version: SALES_FORMAT.. })
    }

    /// Whether gateways copy this change into their customer database
    /// ([`crate::past::Topic::Projected`]).
    pub fn is_projected(&self) -> bool {
        matches!(self, Change::HoldOpened { .. } | Change::RefundPosted { .. })
            || matches!(self, Change::Noted { fact } if !fact.is_derived())
    }
}

impl Event {
    /// Serialises the event for storage.
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }

    /// Appends the serialised event to `bytes`.
    pub fn encode_to(&self, bytes: &mut Vec<u8>) {
        // Writing to memory does not fail.
        drop(borsh::to_writer(bytes, self));
    }

    /// Reads a stored event.
    ///
    /// # Errors
    /// If the bytes are not the canonical encoding of an event, which indicates a corrupt store.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let event: Self = codec::decode(bytes, EVENT_BYTES_MAX)?;
        if event.transactions.len() > TRANSACTIONS_PER_EVENT_MAX {
            return Err(DecodeError::Rule("few transactions per event"));
        }
        Ok(event)
    }

    /// Returns the event with the entry's body erased, for storage after the retention period. The
    /// journal hash is unaffected, and so is the state once the entry has an outcome.
    pub fn erased(mut self) -> Self {
        if let Change::EntryReceived { body, .. } | Change::Paid { body, .. } = &mut self.change {
            body.clear();
        }
        self
    }

    /// Expands a fast-path `Paid` into its three basic changes, and returns others as they are.
    /// Intended for checkers, where speed does not matter.
    pub fn steps(&self) -> Vec<Change> {
        let Change::Paid { entry, header, bytes, opened, body } = &self.change else {
            return vec![self.change.clone()];
        };
        let (entry, header, paid) = (*entry, header.clone(), header.header.amount);
        vec![
            Change::EntryReceived { header, bytes: *bytes, body: body.clone() },
            Change::EntryOpened { entry, opened: *opened },
            Change::Decided { entry, outcome: Outcome::Settled, paid },
        ]
    }

    /// The journal hash after this event, given the one before it.
    pub fn chain(&self, head: &Hash) -> Hash {
        self.chain_encoded(&self.encode(), head)
    }

    /// Like [`Event::chain`], but takes the event's existing encoding `bytes`.
    pub(crate) fn chain_encoded(&self, bytes: &[u8], head: &Hash) -> Hash {
        let mut hasher = blake3::Hasher::new_derive_key(CONTEXT);
        hasher.update(&head.0);
        match &self.change {
            Change::EntryReceived { body, .. } | Change::Paid { body, .. } => {
                // The length-prefixed body ends the encoding. Hash it as if it were empty.
                let kept = bytes.len() - body.len() - size_of::<u32>();
                hasher.update(&bytes[..kept]).update(&[0; size_of::<u32>()])
            }
            _ => hasher.update(bytes),
        };
        Hash(*hasher.finalize().as_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_ledger::id::{AuthorId, BankNumber, RequestId, Signature};
    use hundi_ledger::record::VERSION;
    use hundi_ledger::record::entry::{Header, Kind, Position};

    #[test]
    fn erasing_entry_body_keeps_journal_hash_unchanged() {
        let author = AuthorId { bank: BankNumber(1), key: PublicKey([2; 32]) };
        let header = Header {
            version: VERSION,
            kind: Kind::PAYMENT,
            author,
            position: Position::First,
            time: 3,
            serial: Serial(1),
            amount: Amount::new(5).unwrap(),
            spent_total: Amount::new(5).unwrap(),
            body_hash: Hash([4; 32]),
        };
        let header = SignedHeader { header, signature: Signature([5; 64]) };
        let (entry, bytes, body) = (Hash([6; 32]), Hash([7; 32]), vec![8; 100]);
        let (request, split) = (RequestId([9; 8]), crate::sale::Split::Whole);
        let opened = EntryContent::Payment { payee: author, request, split };
        let changes = [
            Change::EntryReceived { header: header.clone(), bytes, body: body.clone() },
            Change::Paid { entry, header, bytes, opened, body },
        ];
        let head = Hash([10; 32]);
        for change in changes {
            let event = Event { number: 1, at: 2, transactions: Vec::new(), change };
            let erased = event.clone().erased();
            assert_ne!(erased, event);
            assert_eq!(erased.chain(&head), event.chain(&head));
            let mut other = event.clone();
            other.at += 1;
            assert_ne!(other.chain(&head), event.chain(&head));
        }
    }
}
