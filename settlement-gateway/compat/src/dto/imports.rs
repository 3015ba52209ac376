//! Request and response types with which `hundi-gateway import` uploads the database of payapp, a
//! legacy payment system.

use serde::{Deserialize, Serialize};
use std::fmt;
use utoipa::ToSchema;

/// A batch of rows. Sending it again changes nothing.
#[derive(Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ImportBatch {
    /// Check the rows without storing them.
    pub dry_run: bool,
    /// Users with their balances.
    pub users: Vec<ImportedUser>,
    /// Offline tokens that no shop has redeemed.
    pub tokens: Vec<ImportedToken>,
    /// The nonces of past payments, so that those payments cannot be replayed.
    pub nonces: Vec<ImportedNonce>,
    /// The old server's `SECRET_KEY`, so that phones stay logged in.
    pub secret_key: Option<String>,
}

impl fmt::Debug for ImportBatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ImportBatch").field("dry_run", &self.dry_run).finish_non_exhaustive()
    }
}

/// A user.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ImportedUser {
    /// The user's UUID, which becomes the account ID.
    pub user: String,
    /// The address with which the user logs in.
    pub email: String,
    /// The phone number, which is not verified.
    pub phone: Option<String>,
    /// The full name.
    pub name: String,
    /// A bcrypt hash.
    pub password_hash: String,
    /// Whether the app shows the merchant's screens.
    pub is_merchant: bool,
    /// An inactive user's account is paused.
    pub is_active: bool,
    /// The KYC tier, from 0 to 3.
    pub tier: u8,
    /// The user's number of fraud flags in the old system. If it is not zero, one risk review is
    /// opened.
    pub fraud_flags: u32,
    /// The opening balance in paise.
    pub balance_minor: u64,
    /// The offline limit that the phone was last told, in paise.
    pub offline_limit_minor: u64,
    /// The time of registration.
    pub created: Option<u64>,
}

/// An offline token that a shop may still redeem.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ImportedToken {
    /// The token's UUID.
    pub token: String,
    /// Its owner's UUID.
    pub user: String,
    /// Its face value in paise.
    pub amount_minor: u64,
    /// The time of issue.
    pub issued: u64,
    /// The token's nonce: 32 hexadecimal digits.
    pub nonce: String,
    /// The old server's signature. Only its hash is stored.
    pub signature: String,
    /// The amount debited from the payer but not yet credited to a shop, in paise. It is deposited
    /// to its owner, who must have been imported, and owed to the shop.
    pub reported_minor: Option<u64>,
}

/// A payment that the old server has debited.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ImportedNonce {
    /// The payment's nonce.
    pub nonce: String,
    /// The payer's UUID.
    pub payer: String,
    /// The payee's UUID, if one was credited.
    pub payee: Option<String>,
    /// The amount in paise.
    pub amount_minor: u64,
}

/// The result of a batch, or in a dry run its expected result.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct ImportOutcome {
    /// One result per user, in order.
    pub users: Vec<UserOutcome>,
    /// The number of new tokens that have not expired.
    pub tokens: usize,
    /// The number of new nonces.
    pub nonces: usize,
}

/// The result for one user.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = ImportedUserOutcome)]
pub struct UserOutcome {
    /// The user's UUID.
    pub user: String,
    /// Whether the user was imported.
    pub status: ImportStatus,
    /// The opening balance in the journal, with its corrections, in paise.
    pub booked_minor: u64,
    /// Whether the user is rejected because their balance has changed since an earlier import.
    #[serde(default)]
    pub balance_changed: bool,
    /// The cause of a rejection, or a warning.
    pub detail: Option<String>,
}

/// Whether a user was imported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ImportStatus {
    /// This batch has imported the user.
    New,
    /// An earlier import has already created the user.
    Existing,
    /// The user cannot be imported.
    Rejected,
}
