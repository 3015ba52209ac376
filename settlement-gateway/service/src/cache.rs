//! In-memory caches, rate limiters and locks for the customer API.
//!
//! Some values are stored with the invalidation counter (generation) at load time. They are stale
//! once that counter has changed.

use crate::current_customer::CurrentCustomer;
use crate::error::Problem;
use governor::middleware::NoOpMiddleware;
use governor::state::keyed::DefaultKeyedStateStore;
use governor::{Quota, RateLimiter};
use hundi_gateway_storage::db::kill_switches::Switch;
use hundi_gateway_storage::journal::AccountRow;
use hundi_gateway_types::base::clock::Clock;
use hundi_journal::account::CustomerId;
use std::collections::HashMap;
use std::hash::Hash;
use std::num::NonZeroU32;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// TTL of cached sessions and accounts. Local changes invalidate them immediately. Changes by other
/// gateways do not, so the TTL is shorter when the database is shared.
const SESSION_TTL: Duration = Duration::from_secs(60);
const SESSION_TTL_SHARED: Duration = Duration::from_secs(1);
/// Maximum entries per cache: enough for all customers who are active in a span of a few minutes.
const ENTRIES_MAX: usize = 100_000;
/// Rate limit on a customer's payee lookups: ample for paying, too low for bulk enumeration.
const LOOKUPS_PER_MINUTE: NonZeroU32 = NonZeroU32::new(30).unwrap();
/// Rate limit on a member bank's payee lookups, for all of its customers together.
const MEMBER_LOOKUPS_PER_MINUTE: NonZeroU32 = NonZeroU32::new(3_000).unwrap();
/// Rate limit on a customer's minor updates, such as device labels. Each one is a disk write.
const UPDATES_PER_MINUTE: NonZeroU32 = NonZeroU32::new(30).unwrap();
/// Rate limit on a customer's requests for signed payment receipts. Each may need an HSM signature.
const RECEIPTS_PER_MINUTE: NonZeroU32 = NonZeroU32::new(60).unwrap();
/// Rate limit on recording a customer's declined payments. Each record is stored for months.
const REFUSALS_PER_HOUR: NonZeroU32 = NonZeroU32::new(30).unwrap();
/// Gateway-wide rate limit on sign-ups from legacy apps. Each can open an account, which
/// permanently grows the ledger's event log.
const SIGN_UPS_PER_HOUR: NonZeroU32 = NonZeroU32::new(1_000).unwrap();
/// Rate limit on orders created from one payment link. Anybody can create them, and each
/// permanently grows the ledger's event log.
const LINK_ORDERS_PER_MINUTE: NonZeroU32 = NonZeroU32::new(120).unwrap();

type Limiter = RateLimiter<String, DefaultKeyedStateStore<String>, Clock, NoOpMiddleware<Instant>>;

/// A size-bounded cache whose entries expire after a fixed TTL.
#[derive(Debug)]
pub struct TtlCache<K, V> {
    clock: Clock,
    ttl: Duration,
    entries: Mutex<HashMap<K, (Instant, V)>>,
}

impl<K: Eq + Hash, V: Clone> TtlCache<K, V> {
    pub fn new(fresh: Duration, clock: &Clock) -> Self {
        Self { clock: clock.clone(), ttl: fresh, entries: Mutex::default() }
    }

    pub fn get(&self, key: &K) -> Option<V> {
        let entries = self.entries.lock().unwrap_or_else(PoisonError::into_inner);
        entries
            .get(key)
            .filter(|(since, _)| self.clock.instant() - *since < self.ttl)
            .map(|(_, value)| value.clone())
    }

    pub fn insert(&self, key: K, value: V) {
        let mut entries = self.entries.lock().unwrap_or_else(PoisonError::into_inner);
        if entries.len() >= ENTRIES_MAX {
            // Evict everything: entries that are still in use are soon reloaded.
            entries.clear();
        }
        entries.insert(key, (self.clock.instant(), value));
    }
}

/// The customer API's caches, locks and rate limiters, local to this gateway.
#[derive(Debug)]
pub struct CustomerCache {
    /// Cached sessions by token hash. The `u64` is the invalidation counter at load time, to detect
    /// stale values.
    pub(crate) sessions: TtlCache<TokenHash, (u64, CurrentCustomer)>,
    /// Cached open accounts. The `u64` is the invalidation counter at load time, to detect stale
    /// values.
    pub accounts: TtlCache<CustomerId, (u64, AccountRow)>,
    /// Cached payment kill switches. The `u64` is the invalidation counter at load time, to detect
    /// stale values.
    pub(crate) switches: TtlCache<(), (u64, Vec<Switch>)>,
    /// Timestamps of recently declined payments, by attempt ID.
    pub refused: TtlCache<[u8; 16], u64>,
    /// Serialises voucher issuance.
    pub voucher_lock: tokio::sync::Mutex<()>,
    /// Striped locks that run each account's requests from legacy apps one at a time.
    pub account_locks: [tokio::sync::Mutex<()>; 32],
    /// Held while a legacy app registers an e-mail address or phone number, so that two customers
    /// cannot claim the same one.
    pub contact_lock: tokio::sync::Mutex<()>,
    /// Whether the rate limiters below apply.
    is_throttled: bool,
    sign_ups: Limiter,
    link_orders: Limiter,
    refusals: Limiter,
    receipts: Limiter,
    lookups: Limiter,
    member_lookups: Limiter,
    updates: Limiter,
}

/// A token's hash as a byte array.
pub type TokenHash = [u8; 32];

impl CustomerCache {
    /// Creates empty caches. `is_shared` is true if other gateways use the same database.
    pub fn new(is_shared: bool, is_throttled: bool, clock: &Clock) -> Self {
        let limiter = |quota| Limiter::new(quota, Default::default(), clock.clone());
        let ttl = if is_shared { SESSION_TTL_SHARED } else { SESSION_TTL };
        let lookups = limiter(Quota::per_minute(LOOKUPS_PER_MINUTE));
        let labels = limiter(Quota::per_minute(UPDATES_PER_MINUTE));
        let (logins, accounts) = (TtlCache::new(ttl, clock), TtlCache::new(ttl, clock));
        let (switches, refused) = (TtlCache::new(ttl, clock), TtlCache::new(SESSION_TTL, clock));
        let refusals = limiter(Quota::per_hour(REFUSALS_PER_HOUR));
        Self {
            sessions: logins,
            accounts,
            switches,
            refused,
            voucher_lock: tokio::sync::Mutex::default(),
            account_locks: Default::default(),
            contact_lock: tokio::sync::Mutex::default(),
            is_throttled,
            link_orders: limiter(Quota::per_minute(LINK_ORDERS_PER_MINUTE)),
            sign_ups: limiter(Quota::per_hour(SIGN_UPS_PER_HOUR)),
            refusals,
            receipts: limiter(Quota::per_minute(RECEIPTS_PER_MINUTE)),
            lookups,
            member_lookups: limiter(Quota::per_minute(MEMBER_LOOKUPS_PER_MINUTE)),
            updates: labels,
        }
    }

    /// Creates a cache whose entries live as long as cached sessions do.
    pub fn short_lived<K: Eq + Hash, V: Clone>(&self) -> TtlCache<K, V> {
        TtlCache::new(self.sessions.ttl, &self.sessions.clock)
    }

    /// Counts a declined payment and returns whether the rate limit allows recording it.
    pub fn may_record_refusal(&self, who: &str) -> bool {
        self.check_rate(&self.refusals, who, "").is_ok()
    }

    /// Fails if the customer has exceeded the rate limit on signed payment receipts.
    pub fn check_receipt_rate(&self, who: &str) -> Result<(), Problem> {
        self.check_rate(
            &self.receipts,
            who,
            "you have requested too many receipts: try again in a minute",
        )
    }

    /// Fails if the payment link has exceeded the rate limit on new orders.
    pub fn check_link_order_rate(&self, link: &str) -> Result<(), Problem> {
        self.check_rate(&self.link_orders, link, "this payment link is busy: try again in a moment")
    }

    /// Fails if the sign-up rate limit is exceeded.
    pub fn check_signup_rate(&self) -> Result<(), Problem> {
        self.check_rate(&self.sign_ups, "", "too many sign-ups right now: try again in a minute")
    }

    /// Fails if the customer has exceeded the rate limit on payee lookups.
    pub fn check_lookup_rate(&self, who: &str) -> Result<(), Problem> {
        self.check_rate(
            &self.lookups,
            who,
            "you have looked up too many people: try again in a minute",
        )
    }

    /// Fails if a member bank has exceeded the rate limit on payee lookups.
    pub fn check_member_lookup_rate(&self, rail: &str) -> Result<(), Problem> {
        self.check_rate(&self.member_lookups, rail, "too many lookups: try again in a minute")
    }

    /// Fails if the customer has exceeded the rate limit on minor updates, such as device labels.
    pub fn check_update_rate(&self, who: &str) -> Result<(), Problem> {
        self.check_rate(&self.updates, who, "you have made too many changes: try again in a minute")
    }

    /// Counts one request against the quota of `who`, and fails with 429 if it is exhausted.
    fn check_rate(&self, limiter: &Limiter, who: &str, detail: &str) -> Result<(), Problem> {
        if !self.is_throttled {
            return Ok(());
        }
        if limiter.len() >= ENTRIES_MAX {
            limiter.retain_recent();
        }
        limiter.check_key(&who.to_owned()).map_err(|early| {
            Problem::too_many(detail, early.wait_time_from(limiter.clock().instant()))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_member_gets_its_own_lookups_every_minute() {
        let clock = Clock::movable();
        clock.offset().unwrap().freeze();
        let cache = CustomerCache::new(false, true, &clock);
        let allowed =
            |rail| (0..3_100).filter(|_| cache.check_member_lookup_rate(rail).is_ok()).count();
        assert_eq!(["bank-2", "bank-2", "bank-3"].map(allowed), [3_000, 0, 3_000]);
        clock.offset().unwrap().advance(60);
        assert_eq!(allowed("bank-2"), 3_000);
    }
}
