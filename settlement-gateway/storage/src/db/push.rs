//! Web Push storage: wallet subscriptions, and the sender's signing key and feed cursor.

use super::collections::Collection;
use super::secret::Secret;
use serde::{Deserialize, Serialize};

/// Push subscriptions, keyed by device key and indexed by account.
pub const WALLETS: Collection<Wallet> = Collection::of_work("push");
/// The bank's Web Push signing key and delivery progress: a single record under [`SINGLETON_ID`],
/// created on first use by a wallet.
pub const SENDER: Collection<Sender> = Collection::of_work("push sender");
pub const SINGLETON_ID: &[u8] = &[0];

/// A wallet's Web Push subscription.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wallet {
    pub author: String,
    pub account: String,
    pub endpoint: String,
    /// The public key to which notifications are encrypted, in base64url.
    pub p256dh: String,
    /// The authentication secret, in base64url.
    pub auth: Secret,
    pub language: String,
}

/// The bank's Web Push identity and progress, shared by all its gateways.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sender {
    /// The private signing key, hex-encoded.
    pub secret: Secret,
    /// Event feed position up to which push notifications are sent or being sent. A gateway claims
    /// further events by advancing it and writing its own nonce to `by`.
    pub after: String,
    pub by: String,
}
