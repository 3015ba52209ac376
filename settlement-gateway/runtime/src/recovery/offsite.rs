//! The off-site copy: the mirror, as encrypted and signed objects in a bucket or a folder.
//!
//! ```text
//! hundi-NETWORK-BANK/
//!   GENERATION-RANDOM/                 a series: one unbroken history of the mirror
//!     bases/INCREMENTS-TIME/NUMBER     a snapshot, in parts
//!     bases/INCREMENTS-TIME/manifest   written last
//!     log/NUMBER                       the commits since the increment before
//! ```
//!
//! Increments go on while a base is uploaded, and any base of a series leads to its newest state.
//! See `docs/decisions/0039-mirror-the-embedded-stores.md`.

mod fetch;
mod object;
mod ship;
mod store;

pub use fetch::{Anchor, Fetched, fetch};
pub use ship::{Shipment, Shipper};
pub use store::{Store, save_credentials};

use hundi_ledger::id::{BankNumber, NetworkId};
use std::io;

/// The folder of the data directory into which `restore` downloads. It is not encrypted, so a
/// gateway deletes it when it starts.
pub const DOWNLOAD: &str = "restore-download";
/// Likewise, for making and testing a base.
pub const SCRATCH: &str = "offsite-scratch";

const MANIFEST: &str = "manifest";

fn bank_folder(network: NetworkId, bank: BankNumber) -> String {
    format!("hundi-{:.8}-{bank}", network.to_string())
}

fn increment_name(series: &str, number: u64) -> String {
    format!("{series}/log/{number:010}")
}

fn part_name(base: &str, index: usize) -> String {
    format!("{base}/{index:06}")
}

/// Returns the number with which the last component of a name begins.
fn leading_number(name: &str) -> Option<u64> {
    name.rsplit('/').next()?.split('-').next()?.parse().ok()
}

/// Lists the numbered entries of a folder, lowest first.
fn list_numbered(store: &Store, folder: &str) -> io::Result<Vec<String>> {
    let names = store.list(folder, "")?.into_keys();
    Ok(names.filter(|it| leading_number(it).is_some()).collect())
}

fn list_bases(store: &Store, series: &str) -> io::Result<Vec<String>> {
    list_numbered(store, &format!("{series}/bases/"))
}

/// Lists the number and size of each increment after number `after`.
fn list_increments(store: &Store, series: &str, after: u64) -> io::Result<Vec<(u64, u64)>> {
    let all = store.list(&format!("{series}/log/"), &increment_name(series, after))?;
    Ok(all.into_iter().filter_map(|(name, bytes)| Some((leading_number(&name)?, bytes))).collect())
}
