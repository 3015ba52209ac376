//! Rate limiting for the customer API and the compatibility APIs.

use axum::http::{HeaderName, HeaderValue};
use axum::response::Response;
use governor::middleware::StateInformationMiddleware;
use governor::state::keyed::DefaultKeyedStateStore;
use governor::{Quota, RateLimiter};
use hundi_gateway_runtime::config::ApiClientPolicy;
use hundi_gateway_service::access::RateClass;
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::base::clock::Clock;
use std::num::NonZeroU32;

/// Number of tracked callers at which idle ones are evicted from a rate limiter.
const CALLERS_MAX: usize = 100_000;
const MERCHANT_FACTOR: NonZeroU32 = NonZeroU32::new(50).unwrap();

type Limiter =
    RateLimiter<String, DefaultKeyedStateStore<String>, Clock, StateInformationMiddleware>;

/// Per-caller rate limiters. Their state is local to this gateway instance.
#[derive(Debug)]
pub(super) struct RateLimits {
    payments: [(Limiter, Quota); 1],
    others: [(Limiter, Quota); 2],
    merchant: [(Limiter, Quota); 2],
}

/// The caller's remaining quota under the rate limit that is closest to exhaustion.
#[derive(Clone, Copy, Debug)]
pub(super) struct RemainingQuota {
    limit: u32,
    remaining: u32,
    /// Seconds until the quota is fully replenished.
    reset: u64,
}

impl RemainingQuota {
    fn new(quota: Quota, left: u32) -> Self {
        let limit = quota.burst_size().get();
        Self {
            limit,
            remaining: left,
            reset: (quota.replenish_interval() * (limit - left)).as_secs(),
        }
    }

    /// Adds the `RateLimit-*` headers to a response.
    pub(super) fn add_headers(self, mut response: Response) -> Response {
        let extra_headers = [
            ("ratelimit-limit", self.limit.into()),
            ("ratelimit-remaining", self.remaining.into()),
            ("ratelimit-reset", self.reset.into()),
        ];
        response.headers_mut().extend(
            extra_headers
                .map(|(name, value): (_, HeaderValue)| (HeaderName::from_static(name), value)),
        );
        response
    }
}

impl RateLimits {
    pub(super) fn new(rules: &ApiClientPolicy, clock: &Clock) -> Self {
        let limit = |quota| (Limiter::new(quota, Default::default(), clock.clone()), quota);
        let quotas = |factor| {
            [
                Quota::per_minute(rules.requests_per_minute.saturating_mul(factor)),
                Quota::per_hour(rules.requests_per_hour.saturating_mul(factor)),
            ]
        };
        Self {
            payments: [limit(Quota::per_minute(rules.payments_per_minute))],
            others: quotas(NonZeroU32::MIN).map(limit),
            merchant: quotas(MERCHANT_FACTOR).map(limit),
        }
    }

    /// Counts a request against the caller's limits. Returns the remaining quota, and a 429 error
    /// if a limit is exceeded.
    pub(super) fn check(
        &self,
        caller: &String,
        class: RateClass,
    ) -> (Option<RemainingQuota>, Result<(), Problem>) {
        let mut nearest: Option<RemainingQuota> = None;
        let (limits, what) = match class {
            RateClass::General => (&self.others[..], "requests"),
            RateClass::Merchant => (&self.merchant[..], "requests"),
            RateClass::Payment => (&self.payments[..], "payments"),
        };
        for (limiter, quota) in limits {
            if limiter.len() >= CALLERS_MAX {
                limiter.retain_recent();
            }
            match limiter.check_key(caller) {
                Ok(state) => {
                    let left = RemainingQuota::new(*quota, state.remaining_burst_capacity());
                    nearest = nearest.into_iter().chain([left]).min_by_key(|it| it.remaining);
                }
                Err(early) => {
                    let detail =
                        format!("too many {what}: wait a moment, then retry the same request");
                    let wait = early.wait_time_from(limiter.clock().instant());
                    return (
                        Some(RemainingQuota::new(*quota, 0)),
                        Err(Problem::too_many(detail, wait)),
                    );
                }
            }
        }
        (nearest, Ok(()))
    }
}
