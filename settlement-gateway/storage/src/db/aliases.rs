//! Storage of payment aliases, such as `@asha.tea`. Claims and revocations of handles are derived
//! from the journal, and hold only IDs and hashes. A handle's text is personal data, which is
//! stored only here.

use super::Database;
use super::collections::Collection;
use super::rows::SqlStatement;
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_types::base::id::{AliasId, OperationId};
use hundi_gateway_types::dto::aliases::AliasScope;
use serde::{Deserialize, Serialize};

/// Every handle ever claimed, by digest, grouped by alias. Claims outlive their customer, so that a
/// handle is never reassigned.
pub const CLAIMS: Collection<Claim> = Collection::of("alias claim");
const REVOKED: Collection<bool> = Collection::of("alias revoked");
/// The IDs of the aliases that are not revoked, grouped by account.
const LISTED: Collection<AliasId> = Collection::of("alias of account");
/// The text of each handle, keyed by [`Claim::request`] and indexed by account.
pub const SPELLINGS: Collection<String> = Collection::of("alias spelling");
/// One marker for each handle that was chosen rather than generated, grouped by account.
pub const CHOSEN: Collection<bool> = Collection::of("alias chosen");
/// The payment reference of a single-use alias, keyed by the idempotency key of each attempt to pay
/// it before journal format 14.
pub const PAYMENT_KEYS: Collection<[u8; 16]> = Collection::of("alias payment key");

/// The terms of an alias, which never change. Stored in the journal: keep the field order.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub struct Terms {
    pub id: AliasId,
    pub account: [u8; 16],
    pub scope: AliasScope,
    /// An account of the only customer who may use the alias.
    pub payer: Option<[u8; 16]>,
    pub expires_at: Option<u64>,
    pub created_at: u64,
}

/// The permanent binding of a handle to an alias. Stored in the journal: keep the field order.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub struct Claim {
    pub digest: [u8; 16],
    /// The operation ID of the request that created or rotated the alias.
    pub request: OperationId,
    /// The number of times that the alias's handle was replaced before this claim. Only the latest
    /// handle can be paid.
    pub generation: u32,
    pub terms: Terms,
}

#[derive(Clone, Copy, Debug)]
pub struct Alias {
    pub current: Claim,
    pub is_revoked: bool,
}

pub fn claim_stmts(claim: &Claim) -> Result<Vec<SqlStatement>, StoreError> {
    let Terms { id, account, .. } = claim.terms;
    Ok(vec![
        CLAIMS.adding(&claim.digest, Some(id.0), claim)?,
        LISTED.adding(&id.0, Some(account), &id)?,
    ])
}

pub fn revoke_stmts(id: &AliasId) -> Result<Vec<SqlStatement>, StoreError> {
    Ok(vec![REVOKED.adding(&id.0, None, &true)?, LISTED.forgetting(&id.0)])
}

pub fn find(db: &dyn Database, id: &AliasId) -> Result<Option<Alias>, StoreError> {
    let latest = CLAIMS.about(db, &id.0)?.into_iter().max_by_key(|it| (it.generation, it.digest));
    let is_revoked = REVOKED.get(db, &id.0)?.is_some();
    Ok(latest.map(|current| Alias { current, is_revoked }))
}

/// Finds the alias that has or once had this handle.
pub fn find_by_handle(db: &dyn Database, digest: &[u8; 16]) -> Result<Option<Alias>, StoreError> {
    CLAIMS.get(db, digest)?.map_or(Ok(None), |claim| find(db, &claim.terms.id))
}

/// Lists the accounts' aliases that are not revoked, newest first.
pub fn list(db: &dyn Database, accounts: &[[u8; 16]]) -> Result<Vec<Alias>, StoreError> {
    let mut all = Vec::new();
    for id in LISTED.about_any(db, accounts)? {
        all.extend(find(db, &id)?.filter(|it| !it.is_revoked));
    }
    all.sort_by_key(|it| std::cmp::Reverse((it.current.terms.created_at, it.current.terms.id)));
    Ok(all)
}
