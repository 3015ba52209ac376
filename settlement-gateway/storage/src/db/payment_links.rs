//! Payment links. A stored link never changes: its deactivation and its orders are in the journal.

use super::Database;
use super::collections::Collection;
use super::orders::Details;
use crate::journal::StoreError;
use hundi_gateway_types::base::id::PaymentLinkId;
use hundi_gateway_types::dto::orders::{CaptureMethod, PaymentMethod};
use serde::{Deserialize, Serialize};

pub const LINKS: Collection<Link> = Collection::of("payment link");
/// The payment links that have been deactivated, derived from the journal.
pub const DEACTIVATED: Collection<bool> = Collection::of("payment link deactivated");
/// Index of each account's payment links, newest first.
const INDEX: Collection<(u64, PaymentLinkId)> = Collection::of("payment link index");

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    pub id: PaymentLinkId,
    pub account: [u8; 16],
    pub currency: String,
    /// The fixed amount, in minor units. `None` if the payer chooses it.
    pub amount_minor: Option<u64>,
    pub amount_min_minor: Option<u64>,
    pub amount_max_minor: Option<u64>,
    pub single_use: bool,
    pub capture_method: CaptureMethod,
    pub payment_methods: Vec<PaymentMethod>,
    pub till: Option<String>,
    pub details: Details,
    pub created_micros: u64,
    pub expires_at: Option<u64>,
}

impl Link {
    fn index_key(&self) -> Vec<u8> {
        [&(!self.created_micros).to_be_bytes()[..], &self.id.0].concat()
    }
}

/// Stores a link unless its ID exists, and returns the stored one.
pub fn add(db: &dyn Database, link: &Link) -> Result<Link, StoreError> {
    let link = LINKS.add(db, &link.id.0, Some(link.account), link.clone())?;
    INDEX.add(db, &link.index_key(), Some(link.account), (!link.created_micros, link.id))?;
    Ok(link)
}

/// Returns up to `limit` links of `accounts`, newest first.
pub fn list(
    db: &dyn Database,
    accounts: &[[u8; 16]],
    after: Option<&Link>,
    limit: usize,
) -> Result<Vec<Link>, StoreError> {
    let after = after.map(Link::index_key).unwrap_or_default();
    let mut positions = Vec::new();
    for account in accounts {
        positions.extend(INDEX.about_after(db, account, &after)?);
    }
    positions.sort_unstable();
    positions.iter().filter_map(|(_, id)| LINKS.get(db, &id.0).transpose()).take(limit).collect()
}
