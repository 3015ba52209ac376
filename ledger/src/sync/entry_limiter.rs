//! Per-session limits on incoming entries, applied before signature verification. Verification is
//! the main cost of an entry, and the peer controls how many it sends (invariant I8).

use crate::id::AuthorId;
use crate::limits::{CARRY_WINDOW, PROVEN_VERIFICATIONS_PER_SESSION_MAX};
use crate::record::entry::Entry;
use crate::record::proof::Claim;
use crate::replica::author::Refusal;
use crate::replica::{Replica, Shelf};
use crate::sorted::SortedMap;

/// Maximum number of valid-looking entries verified per author in one session. An honest peer
/// cannot send more: it stores at most `CARRY_WINDOW` for each of the author's two logs (payments
/// and documents).
const ADMISSIBLE_MAX: u32 = 2 * CARRY_WINDOW;

/// Maximum number of entries accepted from authors without a known grant. An honest peer sends the
/// grant first.
const UNCERTIFIED_MAX: u32 = 64;

/// Maximum number of authors tracked in each counter map.
const AUTHORS_MAX: usize = 1024;

/// Rate limiter that counts the received entries that one session has passed on for signature
/// verification.
#[derive(Debug, Default)]
pub(super) struct EntryLimiter {
    admissible: SortedMap<AuthorId, u32>,
    /// Per author, the number of received entries that look invalid: the bank's records rule them
    /// out, or they conflict with a stored entry.
    suspicious: SortedMap<AuthorId, u32>,
    uncertified: u32,
}

impl EntryLimiter {
    /// Returns whether to forward an entry for verification, and whether it may reveal a double
    /// spend. Entries that are already stored always pass, since they need no verification.
    pub(super) fn check_entry(
        &mut self,
        entry: &Entry,
        replica: &Replica,
        shelf: &dyn Shelf,
    ) -> (bool, bool) {
        let claim = Claim::of(entry.header(), entry.id());
        let id = entry.header().author;
        let bank_time = replica.bank_time(id.bank);
        let Some(author) =
            replica.peek(&id, shelf).filter(|known| known.is_certified(replica.trust(), bank_time))
        else {
            self.uncertified = self.uncertified.saturating_add(1);
            return (self.uncertified <= UNCERTIFIED_MAX, false);
        };
        if author.holds(&claim) {
            return (true, false);
        }
        let carried = match author.admits(replica.trust(), bank_time, &claim) {
            Ok(()) => true,
            // The entry can only be cached. If the cache would keep it and it conflicts with no
            // stored entry, it counts as valid-looking, not as suspicious.
            Err(Refusal::Proven | Refusal::OutOfScope) => {
                author.displaced_by(replica.trust(), &claim) != Some(claim.id)
            }
            Err(Refusal::MissingGrant) => replica.accepts_late(entry, shelf),
            Err(_) => false,
        };
        let fits = carried && author.contradicted_by(&claim).is_none();
        let (counts, max) = match fits {
            true => (&mut self.admissible, ADMISSIBLE_MAX),
            // A low limit keeps a double spender from forcing many signature checks.
            false => (&mut self.suspicious, PROVEN_VERIFICATIONS_PER_SESSION_MAX),
        };
        if counts.len() >= AUTHORS_MAX && !counts.contains_key(&id) {
            if !fits {
                return (false, true);
            }
            counts.clear(); // Reset the counters to bound memory.
        }
        let count = counts.entry(id).or_default();
        *count = count.saturating_add(1);
        (*count <= max, !fits)
    }

    pub(super) fn bytes(&self) -> usize {
        2 * (self.admissible.len() + self.suspicious.len()) * size_of::<(AuthorId, u32)>()
    }
}
