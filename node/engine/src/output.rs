//! Engine outputs, and the rules for executing them.
//!
//! The program that embeds the engine (the driver) must:
//!
//! 1. Execute outputs in order, finishing those of one call before those of the next.
//! 2. Apply each write batch ([`Output::Persist`]) atomically, in ascending order, and acknowledge
//!    it with [`crate::Input::Persisted`] once it is durable. Report a failure with
//!    [`crate::Input::PersistFailed`].
//! 3. Delay an output with an `after` number until that batch is durable, and drop the output if
//!    the batch fails. If a payment were sent and then lost in a crash, the device would reuse its
//!    sequence number, which peers treat as a double spend.
//! 4. Read the bytes of a [`Payload::Item`] or [`Output::Publish`] before applying the batch that
//!    follows its `after` batch, so that a delete cannot overtake a send.

pub use crate::error::{PayError, RefundError, RequestError, SignError, WalletUnavailable};
use crate::input::LinkId;
use crate::payment::PaymentState;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use core::ops::Deref;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::replica::Key;
use hundi_ledger::request::PaymentRequest;

/// One change to the driver's store, which has two key spaces: items and engine state.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Write {
    /// Inserts or replaces an item.
    Item {
        /// The item's key.
        key: Key,
        /// The encoded item.
        bytes: Vec<u8>,
    },
    /// Deletes an item.
    DeleteItem {
        /// The item's key.
        key: Key,
    },
    /// Inserts or replaces a row of engine state. Rows are opaque to the driver and private to this
    /// device.
    State {
        /// The row's key.
        key: Vec<u8>,
        /// The row's value.
        bytes: Vec<u8>,
    },
    /// Deletes a row of engine state.
    DeleteState {
        /// The row's key.
        key: Vec<u8>,
    },
}

/// The content of an [`Output::Send`].
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Payload {
    /// A message to send as it is.
    Message(Vec<u8>),
    /// A stored item, to send as the byte [`hundi_ledger::sync::TAG_ITEM`] followed by the item's
    /// bytes. Send nothing if the item is not in the store.
    Item(Key),
}

/// The engine's verdict on a gossiped item.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Acceptance {
    /// The item is new and valid. Forward it.
    Accept,
    /// The item is already known, cannot be verified yet, or is not relayed by this node. Do not
    /// forward it or penalise the peer.
    Ignore,
    /// The item is invalid. Do not forward it, and penalise the peer.
    Reject,
}

/// The reason that the engine closes a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum CloseReason {
    /// The peer has sent too many malformed messages or invalid items.
    Misbehaviour,
    /// The link was rejected or evicted at the connection limit.
    TooManyLinks,
}

/// The result of importing one item with [`crate::Command::Publish`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Published {
    /// The item is new, and is stored and forwarded.
    Taken,
    /// The item is already held, or superseded by a record that is.
    Known,
    /// The grant or certificate that validates the item is missing. Publish that first.
    Uncertified,
    /// The author is certified, but this node does not relay the item, for example because it
    /// exceeds the author's grant or the per-author limit on pending entries.
    NotCarried,
    /// The item is malformed, belongs to another network or has an invalid signature.
    Invalid,
    /// The store has failed, so the item was not processed.
    Failed,
}

/// The response to a [`crate::Command`]. [`crate::ask::Ask::read`] extracts the typed value.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Answer {
    /// Response to [`crate::Command::Request`]: the request to show to the payer.
    Request(Result<PaymentRequest, RequestError>),
    /// Response to [`crate::Command::Pay`]: the payment's id.
    Pay(Result<Hash, PayError>),
    /// Response to [`crate::Command::Refund`]: the refund's id.
    Refund(Result<Hash, RefundError>),
    /// Response to [`crate::Command::Close`]: the id of the entry that ends the spending grant.
    Close(Result<Hash, SignError>),
    /// Response to [`crate::Command::RequestGrant`]: the id of the request entry.
    RequestGrant(Result<Hash, SignError>),
    /// Response to [`crate::Command::Publish`]: the result for each item, in order.
    Publish(Vec<Published>),
    /// Response to [`crate::Command::Tell`]: the batch's number on the link, counting from 1, or
    /// `None` if it cannot be sent now.
    Tell(Option<u64>),
    /// Response to [`crate::Command::Withdraw`]: the payment's id, if the request was already paid.
    Withdraw(Option<Hash>),
    /// Response to [`crate::Command::Recall`]: the ids of all pending entries that return offline
    /// funds to the account, oldest first.
    Recall(Result<Vec<Hash>, PayError>),
}

/// A notification for the application, such as its user interface or a gateway's bank.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Event {
    /// A new item was stored.
    ItemNew {
        /// The item's key.
        key: Key,
    },
    /// A correctly signed log entry arrived that this node does not store, because it appears to be
    /// already processed or exceeds its author's limits. A gateway should still pass it to its
    /// bank.
    ///
    /// Emitted only with [`crate::Config::intake`]. The same entry may be reported more than once.
    ///
    /// A gateway ([`crate::Control::Filter`]) also reports the enrolment grant of a device without a
    /// limit, when a courier asks for its grants. The bank should renew it as if it had connected.
    Intake {
        /// The entry or enrolment grant, as an encoded item.
        bytes: Vec<u8>,
    },
    /// An entry in the wallet's history was added or updated. Read it with
    /// [`crate::Engine::payment`].
    PaymentChanged {
        /// The entry's id.
        id: Hash,
        /// The entry's current state.
        state: PaymentState,
    },
    /// This device's key has signed an entry that its log lacks, so the device was cloned or
    /// restored from a backup. It has permanently stopped signing and must enrol a new key.
    Stopped,
    /// An author was proven to have signed contradictory entries, as in a double spend.
    Proven {
        /// The offending author.
        author: AuthorId,
    },
    /// A bank has signed two conflicting records where only one may exist. The conflict is stored
    /// as evidence.
    BankFault {
        /// The id of the record that was already held.
        held: Hash,
        /// The conflicting record, as an encoded item.
        arrived: Vec<u8>,
    },
    /// A peer has authenticated by proving that it holds an author's key. The key is not
    /// necessarily certified by a bank.
    LinkProved {
        /// The peer's link.
        link: LinkId,
        /// The peer's identity.
        author: AuthorId,
    },
    /// A sync session ended.
    Synced {
        /// The session's link.
        link: LinkId,
        /// Whether both peers ended with the same records, according to their hashes.
        in_sync: bool,
    },
    /// A correctly signed dispatch has reached this gateway. Its bank should answer with
    /// [`crate::Control::Notice`]. If it does not, the peer sends the dispatch again.
    Dispatch {
        /// The peer that has brought it.
        link: LinkId,
        /// The dispatch's page, encoded.
        bytes: Vec<u8>,
    },
    /// The wallet has read a notice from its bank. See [`crate::Engine::mail`].
    Notice,
}

/// An action for the driver to execute.
///
/// An `after` field is the number of the [`Output::Persist`] that must be durable before the action
/// is executed, or 0 if there is none. The [module documentation](crate::output) has the full
/// contract.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Output {
    /// Writes a batch to the store atomically and durably. A call emits at most one, as its first
    /// output.
    Persist {
        /// The batch's number. Each engine instance counts up from 1.
        number: u64,
        /// The changes, to apply in order.
        writes: Vec<Write>,
    },
    /// Sends a message on a link.
    Send {
        /// The link to send on.
        link: LinkId,
        /// The write batch that must be durable first.
        after: u64,
        /// The message or stored item to send.
        payload: Payload,
    },
    /// Broadcasts a stored item by gossip.
    Publish {
        /// The write batch that must be durable first.
        after: u64,
        /// The item's key.
        key: Key,
    },
    /// Tells the transport whether to forward the item of a [`crate::Input::Gossip`].
    GossipVerdict {
        /// The write batch that must be durable first.
        after: u64,
        /// The id that the driver gave the item in [`crate::Input::Gossip`].
        handle: u64,
        /// Whether to forward the item, or to penalise its sender.
        verdict: Acceptance,
    },
    /// Closes a link. The engine has already dropped it, so [`crate::Input::LinkDown`] is optional.
    CloseLink {
        /// The link to close.
        link: LinkId,
        /// The reason for closing it.
        reason: CloseReason,
    },
    /// Returns the response to a [`crate::Input::Command`].
    Answer {
        /// The write batch that must be durable first.
        after: u64,
        /// The id that the driver gave the command in [`crate::Input::Command`].
        id: u64,
        /// The command's result.
        answer: Answer,
    },
    /// Delivers an event to the application.
    Event {
        /// The write batch that must be durable first.
        after: u64,
        /// The event to deliver.
        event: Event,
    },
    /// Sets the timer for the next [`crate::Input::Tick`], replacing any previous one.
    WakeAt {
        /// The time of the tick, in Unix milliseconds.
        ms: u64,
    },
}

/// The outputs of one engine call, in execution order. Dereferences to a slice of [`Output`].
///
/// The length is bounded by [`crate::limits::OUTPUTS_MAX`]. The size of the write batch is bounded
/// only by the contents of the store.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
#[must_use]
pub struct Outputs(pub(crate) Vec<Output>);

impl Outputs {
    /// Converts the outputs into a vector.
    pub fn into_inner(self) -> Vec<Output> {
        self.0
    }
}

impl Deref for Outputs {
    type Target = [Output];
    fn deref(&self) -> &[Output] {
        &self.0
    }
}

impl IntoIterator for Outputs {
    type Item = Output;
    type IntoIter = alloc::vec::IntoIter<Output>;
    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}
