//! Events that the Bluetooth transport reports to its caller.

use hundi_transports::link::{LinkEvent, LinkId};

use crate::error::AdapterError;

/// An event from the Bluetooth transport.
///
/// Each link produces one `Up`, at most one `First` directly after it, any number of `Message`s,
/// and one `Down`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// The adapter is ready.
    On {
        /// The adapter's name.
        adapter: String,
        /// PSM of the local L2CAP channel, to include in a payment request's Bluetooth hint.
        psm: Option<u16>,
    },
    /// The adapter is unavailable and all links have ended. The transport retries automatically,
    /// and repeats this event only if the reason changes.
    Off(AdapterError),
    /// Announces that the next `Up` event is for a payment link: to the payee being searched for,
    /// or from a payer that found this device's advertised payment session.
    Session {
        /// The payment link.
        link: LinkId,
    },
    /// A link came up, received a message or went down.
    Link(LinkEvent),
    /// A payer's first message arrived in the handshake. It may be a replay, so handle it
    /// idempotently.
    First {
        /// The link on which the message arrived.
        link: LinkId,
        /// The encoded payment offer.
        bytes: Vec<u8>,
    },
    /// The payee was not found or did not respond before the timeout. The payment may still have
    /// arrived.
    NoAnswer,
}
