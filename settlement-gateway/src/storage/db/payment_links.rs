//! Payment links. A stored link never changes: its deactivation and its orders are in the journal.

use super::Database;
use super::collections::Collection;
use super::orders::Details;
use crate::base::id::PaymentLinkId;
use crate::dto::orders::{CaptureMethod, PaymentMethod};
use crate::storage::journal::StoreError;
use serde::{Deserialize, Serialize};

pub(crate) const LINKS: Collection<Link> = Collection::of("payment link");
/// The payment links that have been deactivated, derived from the journal.
pub(crate) const DEACTIVATED: Collection<bool> = Collection::of("payment link deactivated");
/// Index of each account's payment links, newest first.
const INDEX: Collection<(u64, PaymentLinkId)> = Collection::of("payment link index");

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Link {
    pub(crate) id: PaymentLinkId,
    pub(crate) account: [u8; 16],
    pub(crate) currency: String,
    /// The fixed amount, in minor units. `None` if the payer chooses it.
    pub(crate) amount_minor: Option<u64>,
    pub(crate) amount_min_minor: Option<u64>,
    pub(crate) amount_max_minor: Option<u64>,
    pub(crate) single_use: bool,
    pub(crate) capture_method: CaptureMethod,
    pub(crate) payment_methods: Vec<PaymentMethod>,
    pub(crate) till: Option<String>,
    pub(crate) details: Details,
    pub(crate) created_micros: u64,
    pub(crate) expires_at: Option<u64>,
}

impl Link {
    fn index_key(&self) -> Vec<u8> {
        [&(!self.created_micros).to_be_bytes()[..], &self.id.0].concat()
    }
}

/// Stores a link unless its ID exists, and returns the stored one.
pub(crate) fn add(db: &dyn Database, link: &Link) -> Result<Link, StoreError> {
    let link = LINKS.add(db, &link.id.0, Some(link.account), link.clone())?;
    INDEX.add(db, &link.index_key(), Some(link.account), (!link.created_micros, link.id))?;
    Ok(link)
}

/// Returns up to `limit` links of `accounts`, newest first.
pub(crate) fn list(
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
