//! Rate limits of a compatibility API, per API key and per customer.
//!
//! Requests without valid credentials are not counted. Behind a proxy the gateway cannot tell their
//! senders apart, and a shared quota would let one of them lock everybody out.

use crate::http::rate_limit::RateLimits;
use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use hundi_gateway_compat::auth;
use hundi_gateway_compat::client::Identity;
use hundi_gateway_runtime::config::ApiClientPolicy;
use hundi_gateway_service::Service;
use hundi_gateway_service::access::RateClass;
use std::num::NonZeroU32;
use std::sync::Arc;

/// How many times a customer's quota a bank's API key gets, because it serves all of the users.
const BANK_FACTOR: NonZeroU32 = NonZeroU32::new(500).unwrap();

pub(super) struct Quotas {
    app: Arc<Service>,
    /// The endings of the paths at which customers pay.
    payments: &'static [&'static str],
    customers: RateLimits,
    keys: RateLimits,
}

impl Quotas {
    pub(super) fn new(app: &Arc<Service>, payments: &'static [&'static str]) -> Self {
        let policy = &app.state.config.programs;
        let of_keys = ApiClientPolicy {
            requests_per_minute: policy.requests_per_minute.saturating_mul(BANK_FACTOR),
            requests_per_hour: policy.requests_per_hour.saturating_mul(BANK_FACTOR),
            ..policy.clone()
        };
        let [customers, keys] = [policy, &of_keys].map(|it| RateLimits::new(it, &app.clock));
        Self { app: Arc::clone(app), payments, customers, keys }
    }

    fn session_class(&self, path: &str) -> RateClass {
        if !self.app.state.config.programs.limit_logins {
            // Legacy apps poll and do not back off, so by default they get the larger quota.
            RateClass::Merchant
        } else if self.payments.iter().any(|it| path.ends_with(it)) {
            RateClass::Payment
        } else {
            RateClass::General
        }
    }
}

pub(super) async fn serve(
    State(quotas): State<Arc<Quotas>>,
    request: Request,
    next: Next,
) -> Response {
    let (mut head, body) = request.into_parts();
    let Ok(identity) = auth::identify_request(&quotas.app, &head).await else {
        return next.run(Request::from_parts(head, body)).await;
    };
    let (left, rate_check) = match &identity {
        _ if !quotas.app.state.is_throttled => (None, Ok(())),
        Identity::Bank(key) => {
            let caller = key.as_ref().map(|it| it.id.clone()).unwrap_or_default();
            quotas.keys.check(&caller, RateClass::General)
        }
        Identity::Customer(me) => {
            quotas.customers.check(&me.key, quotas.session_class(head.uri.path()))
        }
    };
    head.extensions.insert(identity);
    let response = match rate_check {
        Ok(()) => next.run(Request::from_parts(head, body)).await,
        Err(too_many) => too_many.into_response(),
    };
    left.into_iter().fold(response, |response, left| left.add_headers(response))
}
