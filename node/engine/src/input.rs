//! Engine inputs: link events, received bytes, storage acknowledgements, timer ticks and commands.
//!
//! Inputs are serialisable and contain no secret keys, so a run can be recorded and replayed.

use crate::ask;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};

/// The id of a link (a connection to a peer). The driver assigns ids and must never reuse one.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, BorshSerialize, BorshDeserialize,
)]
pub struct LinkId(pub u64);

/// The purpose of a link, which determines the messages that it carries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum LinkKind {
    /// A link between two mesh nodes, which run sync sessions and push new items to each other.
    Mesh,
    /// A link between two mesh nodes on a transport that also delivers gossip
    /// ([`crate::Output::Publish`]). The nodes run sync sessions, but need not push new items.
    Gossip,
    /// A direct link from a payer to the payee whose request it scanned. It carries only payment
    /// offers and their replies, and neither end authenticates.
    Payment,
    /// A link that a web wallet opens to its village hub (a local relay). The wallet tells the hub
    /// who its payments are for, receives only the items that concern it, and may carry the hub's
    /// payments to the bank.
    Post,
    /// A gateway's link to a customer's phone. The two run sync sessions, but the gateway may push
    /// only the items that concern that phone ([`crate::Config::crowd`]).
    Bank,
}

/// The origin of an item. An item is never forwarded back to its origin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    Link(LinkId),
    /// Gossip, which the transport forwards by itself once the item is accepted.
    Gossip,
    Local,
    /// A payment that this device has just signed. It is sent together with the records needed to
    /// verify it, instead of on its own.
    Offered,
}

impl Source {
    pub(crate) fn link(self) -> Option<LinkId> {
        match self {
            Source::Link(link) => Some(link),
            Source::Gossip | Source::Local | Source::Offered => None,
        }
    }
}

/// An event for [`crate::Engine::handle`] to process.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Input {
    /// An encrypted link was established. The transport must protect its integrity, but need not
    /// identify the peer: the engine does that where it matters.
    LinkUp {
        /// The new link's id.
        link: LinkId,
        /// A channel binding from the link's handshake. Both ends must derive the same value, which
        /// no third party may know or choose.
        handshake_hash: [u8; 32],
        /// Whether this end opened the link. Exactly one of the two ends must be the initiator.
        initiator: bool,
        /// The link's purpose.
        kind: LinkKind,
    },
    /// A link was closed.
    LinkDown {
        /// The closed link.
        link: LinkId,
    },
    /// A message arrived on a link.
    Message {
        /// The link that received the message.
        link: LinkId,
        /// The complete message, after any reassembly.
        bytes: Vec<u8>,
    },
    /// An item arrived by gossip. The transport must not forward it until
    /// [`crate::Output::GossipVerdict`] accepts it.
    Gossip {
        /// A driver-chosen id, echoed in [`crate::Output::GossipVerdict`].
        handle: u64,
        /// The item, encoded.
        bytes: Vec<u8>,
    },
    /// Acknowledges that every [`crate::Output::Persist`] up to `number` is durable.
    Persisted {
        /// The number of the last durable write batch.
        number: u64,
    },
    /// A write to the store failed. The engine stops signing, sending and storing. To recover,
    /// reopen the store and load a new engine from it.
    PersistFailed,
    /// A timer tick. Send it at the time of the last [`crate::Output::WakeAt`]. Extra ticks are
    /// harmless.
    Tick,
    /// A command from the device's user. The driver is responsible for authorising it.
    Command {
        /// A driver-chosen id, echoed in [`crate::Output::Answer`].
        id: u64,
        /// The command to execute.
        command: Command,
    },
}

/// A request from a user or application. Each variant wraps a type from [`crate::ask`], and gets
/// the [`crate::Answer`] variant of the same name.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Command {
    /// Creates a payment request.
    Request(ask::Request),
    /// Pays a payment request.
    Pay(ask::Pay),
    /// Refunds all or part of a received payment.
    Refund(ask::Refund),
    /// Closes the newest spending grant.
    Close(ask::Close),
    /// Asks the bank for the next spending grant.
    RequestGrant(ask::RequestGrant),
    /// Imports items and forwards the new ones.
    Publish(ask::Publish),
    /// Sends a batch of items to one peer.
    Tell(ask::Tell),
    /// Cancels an unpaid payment request.
    Withdraw(ask::Withdraw),
    /// Moves money from the offline limit back to the bank account.
    Recall(ask::Recall),
}
