//! Deferred wallet effects. The wallet never calls other components: the engine executes its queued
//! effects in order after each wallet operation.

use crate::input::{LinkId, Source};
use crate::message::Reply;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::replica::Key;
use hundi_ledger::trust::VerifiedItem;

#[allow(clippy::large_enum_variant)] // Short-lived.
pub(crate) enum WalletEffect {
    /// Applies and forwards an item that this device signed. `bytes` is stored even if the replica
    /// does not hold the item.
    Carry { key: Key, item: VerifiedItem, bytes: Vec<u8>, source: Source },
    /// Forwards an incoming payment that this device has accepted or refused, and that sync
    /// sessions do not replicate.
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
    /// Schedules an early sync session, which confirms a notification from the peer.
    SyncSoon(LinkId),
}
