//! Deferred wallet effects. The wallet never calls other components: the engine executes its queued
//! effects in order after each wallet operation.

use crate::input::{LinkId, Source};
use crate::message::Reply;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::mail::Header;
use hundi_ledger::replica::Key;
use hundi_ledger::trust::VerifiedItem;

#[allow(clippy::large_enum_variant)] // Short-lived.
pub(crate) enum WalletEffect {
    /// Adds an item that this device has signed to the replica, and forwards it. Its encoding
    /// (`bytes`) is stored even if the replica rejects it.
    Carry { key: Key, item: VerifiedItem, bytes: Vec<u8>, source: Source },
    /// Pushes an incoming payment to peers once this device has accepted or refused it, because
    /// syncing would not spread this one.
    Forward(Key),
    /// Removes a receipt that is no longer needed from the replica.
    Forget { signer: AuthorId, receipt: Hash },
    /// Offers an outgoing payment on all links, since any of them may lead to the payee.
    Offer(Hash),
    /// Replies to a payment offer, if the link is still open.
    Reply { link: LinkId, reply: Reply },
    /// Acknowledges an accepted or refused payment to connected hubs and, if it was accepted, sends
    /// the payer this device's bank-signed name.
    Answered(Hash),
    /// Stores the pages of this device's new dispatch.
    Dispatch(Vec<(Header, Vec<u8>)>),
    /// Schedules an early sync session on a link, to acknowledge a payment that the peer has
    /// pushed.
    SyncSoon(LinkId),
}
