//! Web Push storage: wallet subscriptions, and the sender's signing key and feed cursor.

use super::collections::Collection;
use serde::{Deserialize, Serialize};

/// Push subscriptions, keyed by device key and indexed by account.
pub(crate) const WALLETS: Collection<Wallet> = Collection::of("push");
/// The bank's Web Push signing key and delivery progress: a single record under [`SINGLETON_ID`],
/// created on first use by a wallet.
pub(crate) const SENDER: Collection<Sender> = Collection::of("push sender");
/// A single value that changes whenever a subscription is added or removed. Only older releases
/// read it.
pub(crate) const CHANGED: Collection<String> = Collection::of("push change");
pub(crate) const SINGLETON_ID: &[u8] = &[0];

/// A wallet's Web Push subscription.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Wallet {
    pub(crate) author: String,
    pub(crate) account: String,
    #[serde(flatten)]
    pub(crate) at: hundi_api::phone_wallet::Subscription,
}

/// The bank's Web Push identity and progress, shared by all its gateways.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Sender {
    /// The private signing key, hex-encoded.
    pub(crate) secret: String,
    /// Event feed position up to which push notifications are sent or being sent. A gateway claims
    /// further events by advancing it and writing its own nonce to `by`.
    pub(crate) after: String,
    pub(crate) by: String,
}
