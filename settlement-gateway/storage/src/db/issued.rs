//! The one-time links and invitations that each member of staff or API key has been shown, so that
//! they can be withdrawn with that credential.

use super::collections::Collection;
use super::{Database, if_migrated};
use crate::journal::StoreError;
use serde::{Deserialize, Serialize};

/// Keyed by expiry, issuer and hash, and indexed by issuer.
const ISSUED: Collection<Issued> = Collection::of("issued secret");

/// A one-time secret, by its hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Issued {
    Link([u8; 32]),
    Invitation([u8; 32]),
}

fn index_key(issuer: &str) -> [u8; 16] {
    let hash = blake3::derive_key("hundi 2026 issuer of a secret", issuer.as_bytes());
    std::array::from_fn(|at| hash[at])
}

/// Records that `issuer` knows a secret that expires at `ends`, and forgets expired ones.
pub fn add(
    db: &dyn Database,
    issuer: &str,
    secret: Issued,
    (now, ends): (u64, u64),
) -> Result<(), StoreError> {
    let (Issued::Link(hash) | Issued::Invitation(hash)) = secret;
    let about = index_key(issuer);
    let id = [&ends.to_be_bytes()[..], &about, &hash].concat();
    let statements =
        [ISSUED.forgetting_before(&now.to_be_bytes()), ISSUED.adding(&id, Some(about), &secret)?];
    if_migrated(db.change(&statements)).map(drop)
}

/// Lists the secrets that `issuer` knows. Some may have been used since.
pub fn by(db: &dyn Database, issuer: &str) -> Result<Vec<Issued>, StoreError> {
    ISSUED.about(db, &index_key(issuer))
}
