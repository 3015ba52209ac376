//! Events: the only thing that is stored, and the only thing that changes the bank's state. Each
//! carries its transactions, so that an auditor can add up the books from the events alone.
//!
//! The hash chain over the events is the journal hash. It covers an entry's header, which commits
//! to the sealed body, and not the body itself: a body may be erased after its retention term and
//! the chain still holds.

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

/// The newest journal format that this release reads and writes.
pub const FORMAT: u16 = 6;

/// The first format in which names travel in cards ([`Grant::is_card`]) instead of grants. It adds
/// no event, and only locks out earlier gateways, which a card would halt.
pub const CARDS_FORMAT: u16 = 6;

const CONTEXT: &str = "hundi v1 journal event";

/// One event in the bank's journal.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Event {
    /// Its number, from 1, without gaps.
    pub number: u64,
    /// When it was decided by the bank's clock, Unix seconds.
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
        /// The encoded record without item tag.
        record: Vec<u8>,
    },
    /// A customer was opened.
    CustomerOpened {
        /// The customer.
        customer: CustomerId,
    },
    /// Two customers were marked as related parties, so the guarantee does not apply between them.
    Linked {
        /// The first customer.
        a: CustomerId,
        /// The second customer.
        b: CustomerId,
    },
    /// A key was enrolled as an author.
    Enrolled {
        /// The key.
        author: PublicKey,
        /// The device's owner.
        customer: CustomerId,
        /// Its X25519 key.
        sealing: SealingKey,
        /// Its one currency.
        currency: Currency,
    },
    /// A grant was signed and its reserve funded. The verified display name is not kept here.
    GrantIssued {
        /// The grant, without display name.
        grant: Box<Grant>,
        /// The id of the signed record.
        id: Hash,
        /// Where the reserve came from.
        source: Source,
    },
    /// An online operation, such as a deposit or transfer. Its only effect is the event's
    /// transactions.
    Operated,
    /// The bank wrote off a double spender's debt.
    WrittenOff {
        /// The offender.
        customer: CustomerId,
        /// The currency.
        currency: Currency,
        /// The amount written off.
        amount: Amount,
    },
    /// A double spender's debt was repaid, either directly or by a return posted in the preceding
    /// event.
    Recovered {
        /// The offender.
        customer: CustomerId,
        /// The currency.
        currency: Currency,
        /// The amount recovered.
        amount: Amount,
    },
    /// A header became known from a proof, without its body.
    HeaderReceived {
        /// The header.
        header: SignedHeader,
    },
    /// An entry with its body was made durable: from now on it is *submitted*.
    EntryReceived {
        /// The header.
        header: SignedHeader,
        /// Hash of the complete bytes as received.
        bytes: Hash,
        /// The sealed body; empty once it has been erased.
        body: Vec<u8>,
    },
    /// A payment settled on the fast path. Combines [`Change::EntryReceived`],
    /// [`Change::EntryOpened`] and [`Change::Decided`].
    Paid {
        /// The entry.
        entry: Hash,
        /// Its header.
        header: SignedHeader,
        /// Hash of the complete bytes as received.
        bytes: Hash,
        /// The decrypted content.
        opened: EntryContent,
        /// The sealed body; empty once it has been erased.
        body: Vec<u8>,
    },
    /// A receipt came before its entry and waits.
    ReceiptWaiting {
        /// The entry that it is about.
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
        /// The latest epoch for which the payee had this bank's full freeze list.
        freezes_epoch: u32,
        /// The encoded receipt without item tag; empty if `ReceiptWaiting` already stored it.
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
        /// The encoded proof without item tag, when it is the first.
        proof: Option<Vec<u8>>,
        /// For each affected grant, the new cumulative spending at which the earliest conflict
        /// starts.
        lowest: Vec<(Serial, Amount)>,
    },
    /// An author was frozen. If the id is that of the existing freeze, only the reason changed.
    Frozen {
        /// The author.
        author: PublicKey,
        /// The first epoch whose bulletin covers the freeze.
        epoch: u32,
        /// The reason for the freeze.
        reason: FreezeReason,
        /// The id of the signed record.
        id: Hash,
    },
    /// An entry got an outcome, or a new one.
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
        /// The original.
        original: Hash,
        /// The refund.
        refund: Hash,
        /// The new total of all its refunds.
        sum: Amount,
    },
    /// A payee waived a settled payment, but does not yet have the funds to return it.
    ReturnDue {
        /// The entry.
        entry: Hash,
    },
    /// A refund waits for its original or for a balance.
    RefundWaiting {
        /// The refund.
        entry: Hash,
        /// When it lapses, Unix seconds.
        until: u64,
    },
    /// A device closed a grant, and the unspent reserve was released.
    Closed {
        /// The author.
        author: PublicKey,
        /// The grant.
        serial: Serial,
        /// The amount released from the reserve.
        released: Amount,
    },
    /// A grant's claim deadline passed, or its last pending entry was decided after that.
    ClaimsEnded {
        /// The author.
        author: PublicKey,
        /// The grant.
        serial: Serial,
        /// The amount released from the reserve.
        released: Amount,
        /// Whether the grant has no pending entries left.
        ended: bool,
    },
    /// The bank drew the randomness that orders provisional payments of one grant.
    Drawn {
        /// The author.
        author: PublicKey,
        /// The grant.
        serial: Serial,
        /// The randomness.
        seed: [u8; 32],
    },
    /// A contested entry was paid provisionally.
    PaidProvisionally {
        /// The entry.
        entry: Hash,
        /// The beneficiary.
        party: Party,
        /// From what was left of the reserve.
        from_reserve: Amount,
        /// From the guarantee.
        from_guarantee: Amount,
    },
    /// A provisional payment was reversed. A `Decided` event follows.
    TakenBack {
        /// The entry.
        entry: Hash,
        /// The refunded payment, if the entry is a refund.
        original: Option<Hash>,
    },
    /// A review closed.
    CaseClosed {
        /// The offender.
        author: PublicKey,
    },
    /// A checkpoint was signed.
    CheckpointSigned {
        /// The author.
        author: PublicKey,
        /// Its number.
        number: u32,
        /// The highest sequence number that relays will forward.
        carry_to: u32,
        /// The id of the signed record.
        id: Hash,
    },
    /// A bulletin was signed.
    BulletinSigned {
        /// Its epoch.
        epoch: u32,
        /// The id of the signed record.
        id: Hash,
    },
    /// A record signed by this bank is missing from the journal. Signing halts until an operator
    /// resumes it; more such records may be found meanwhile.
    FaultFound {
        /// The offending item, encoded.
        item: Vec<u8>,
        /// The record's id. After resuming, this record causes no further halt.
        id: Hash,
    },
    /// An operator resumed signing after a fault.
    Resumed,
    /// A rebuild adopted a bank-signed record that the journal lacked ([`crate::rebuild`]). Its
    /// content is binding, and its version number is never reused.
    TakenOver {
        /// The record, as an item.
        item: Vec<u8>,
    },
    /// An outgoing clearing was signed, or re-imported after a rebuild.
    ClearingGiven {
        /// The encoded record without tag.
        record: Vec<u8>,
    },
    /// Another bank's clearing was imported, and its payees were credited as pending.
    ClearingTaken {
        /// The encoded record without tag.
        record: Vec<u8>,
    },
    /// A clearing was paid for: its payees have their money.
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
        /// The format.
        version: u16,
    },
    /// A hold was opened and funded, or one of format 1 was converted.
    HoldOpened {
        /// The state after this event.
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
        /// The account that the money first came from; none if there are several.
        payer: Option<CustomerId>,
        /// The account that it is meant for, if that is known.
        payee: Option<CustomerId>,
        /// The initiator.
        actor: Actor,
    },
    /// A hold ended. The events that follow return its remaining money.
    HoldEnded {
        /// The hold.
        pot: EscrowId,
        /// The reason.
        ending: Ending,
        /// The initiator.
        actor: Actor,
    },
    /// An online payment was refunded.
    RefundPosted {
        /// The refund, with its idempotency reference.
        refund: Refund,
    },
    /// A fact was recorded.
    Noted {
        /// The fact.
        fact: Fact,
    },
}

impl Change {
    /// The hold that it changes.
    pub fn pot(&self) -> Option<EscrowId> {
        match self {
            Change::HoldOpened { hold, .. } => Some(hold.terms.pot()),
            Change::HoldMoved { pot, .. } | Change::HoldEnded { pot, .. } => Some(*pot),
            _ => None,
        }
    }

    /// See [`crate::past::Topic::Projected`].
    pub fn is_projected(&self) -> bool {
        matches!(
            self,
            Change::HoldOpened { .. } | Change::RefundPosted { .. } | Change::Noted { .. }
        )
    }
}

impl Event {
    /// The bytes to store.
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }

    /// Appends the bytes to store.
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

    /// The event with the entry's body erased, as it may be kept after the retention term. The
    /// journal hash stays the same, and so does the state once the entry is decided.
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

    /// [`Event::chain`], of an event that is encoded already.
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
    fn a_body_may_go_and_the_chain_holds() {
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
        let opened = EntryContent::Payment { payee: author, request: RequestId([9; 8]) };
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
