//! The access policy of a route: the scopes that an API key needs, and the rate limit that applies.

use crate::error::Problem;
use hundi_gateway_storage::db::integrations::Key;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::integrations::ApiScope::{self, Manage, PayOut, TakePayments};

/// The scopes for admin writes that give access to customers' funds, such as control over logins,
/// phone numbers, limits or invitations.
pub const MANAGE_FUNDS: &[ApiScope] = &[Manage, TakePayments, PayOut];

/// The quota against which a customer API request is counted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RateClass {
    #[default]
    General,
    /// Routes that a shop calls for its sales. They have their own, larger quotas.
    Merchant,
    Payment,
}

/// A route's access policy. The default refuses API keys.
#[derive(Clone, Copy, Debug, Default)]
pub struct Access {
    /// The scopes that an API key needs, or `None` if API keys are refused.
    pub scopes: Option<&'static [ApiScope]>,
    pub rate: RateClass,
}

impl Access {
    /// Returns the policy that admits API keys with all of `scopes`.
    pub const fn scoped(scopes: &'static [ApiScope]) -> Self {
        Self { scopes: Some(scopes), rate: RateClass::General }
    }

    /// Fails with 403 unless the API key has all the required scopes.
    pub fn check(self, key: &Key) -> Result<(), Problem> {
        let detail = match self.scopes {
            Some(all) if all.iter().all(|it| key.rights.contains(it)) => return Ok(()),
            Some(all) => {
                format!("this requires an API key with the scopes {}", serde_json::json!(all))
            }
            None => "API keys cannot access this endpoint: log in instead".to_owned(),
        };
        Err(Problem::forbidden(detail).with_code(ErrorCode::NoRight))
    }
}
