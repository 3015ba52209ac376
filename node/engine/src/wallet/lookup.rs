//! Replica lookups for the wallet: whether an entry is held, and an author's status at its bank.

use hundi_ledger::id::AuthorId;
use hundi_ledger::record::checkpoint::Checkpoint;
use hundi_ledger::record::proof::Claim;
use hundi_ledger::record::{Signed, Verified};
use hundi_ledger::replica::{Key, Replica, Shelf};

/// Returns whether the replica holds the entry with this key, among its replicated records or in
/// its best-effort cache.
pub(super) fn holds(replica: &Replica, shelf: &dyn Shelf, key: &Key) -> bool {
    let Key::Entry(author, id) = key else { return false };
    let is_it = |claim: &Claim| claim.id == *id;
    replica
        .author(author, shelf)
        .is_some_and(|known| known.cached().any(is_it) || known.entries().any(is_it))
}

/// Returns whether an entry is among the replicated records, which sync sessions spread
/// automatically.
pub(super) fn is_core(replica: &Replica, shelf: &dyn Shelf, key: &Key) -> bool {
    let Key::Entry(author, id) = key else { return false };
    let known = replica.author(author, shelf);
    known.is_some_and(|known| known.entries().any(|claim| claim.id == *id))
}

/// Returns the bank's latest valid checkpoint (signed payment outcomes) for an author.
pub(super) fn checkpoint<'a>(
    replica: &'a Replica,
    shelf: &dyn Shelf,
    author: &AuthorId,
) -> Option<&'a Verified<Signed<Checkpoint>>> {
    replica.author(author, shelf)?.checkpoint_in_effect(replica.trust())
}
