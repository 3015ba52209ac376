//! Role-based access control (RBAC) for the admin API: principals and approval thresholds.

use crate::Service;
use crate::command::{Caller, Command};
use crate::error::Problem;
use crate::idempotency::IdempotencyScope;
use hundi_gateway_runtime::config::limits::{Limits, to_minor_units};
use hundi_gateway_storage::db::staff::Member;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::staff::Role;
use hundi_ledger::money::Currency;

/// An authenticated caller of the admin API.
#[derive(Clone, Debug)]
pub enum Principal {
    /// The operator, identified by the token in the data directory.
    Operator,
    /// One of the bank's API keys, by its ID.
    ApiKey(String),
    /// A staff member and their session's expiry time.
    Staff(Member, u64),
    /// A staff change request being executed after passing the approval checks. Holds the login
    /// names of its submitter and, if it has one, its approver.
    ChangeRequest { maker: String, checker: Option<String> },
}

impl Principal {
    /// Returns the staff login name, or an empty string for the operator and API keys.
    pub fn login(&self) -> &str {
        match self {
            Principal::Operator | Principal::ApiKey(_) => "",
            Principal::Staff(member, _) => &member.login,
            Principal::ChangeRequest { maker, .. } => maker,
        }
    }

    pub fn role(&self) -> Role {
        match self {
            Principal::Operator | Principal::ApiKey(_) | Principal::ChangeRequest { .. } => {
                Role::Admin
            }
            Principal::Staff(member, _) => member.role,
        }
    }

    /// Returns whether this is a staff session, which is subject to maker-checker approval.
    pub fn is_staff(&self) -> bool {
        matches!(self, Principal::Staff(..))
    }

    /// Returns whether this is an API key, or a member of staff without a checker.
    pub fn acts_alone(&self) -> bool {
        match self {
            Principal::Operator => false,
            Principal::ApiKey(_) | Principal::Staff(..) => true,
            Principal::ChangeRequest { maker, checker } => !maker.is_empty() && checker.is_none(),
        }
    }

    /// Returns the identity for registering a passkey. Only staff sessions have one.
    pub fn passkey_user(&self) -> Option<PasskeyUser> {
        let Principal::Staff(Member { login, name, .. }, _) = self else { return None };
        Some(PasskeyUser {
            user_key: staff_user_key(login),
            login: login.clone(),
            name: name.clone(),
        })
    }
}

impl Caller for Principal {
    type Role = Role;
    const READER: Role = Role::Auditor;
    const IDEMPOTENCY: Option<IdempotencyScope> = Some(IdempotencyScope::Creation);

    fn acts_for_staff(&self) -> bool {
        !self.login().is_empty()
    }

    fn api_key_id(&self) -> Option<&str> {
        let Principal::ApiKey(id) = self else { return None };
        Some(id)
    }

    fn authorise(&self, command: &Command) -> Result<(), Problem> {
        let refused =
            |detail: &str| Err(Problem::forbidden(detail).with_code(ErrorCode::NotAllowed));
        if self.role() == Role::Auditor && command.is_change {
            return refused("auditors have read-only access");
        }
        if !self.is_staff() || command.is_direct && self.role() >= command.role {
            return Ok(());
        }
        if command.is_direct {
            return refused(&format!("this requires the {} role", command.role.name()));
        }
        if command.is_change {
            return refused("submit this change through /v1/change-requests, with a reason");
        }
        let reads_as = if self.role() == Role::Auditor { Role::Reviewer } else { self.role() };
        match command.role {
            role if reads_as >= role => Ok(()),
            Role::Admin => refused("this contains personal data and requires the admin role"),
            _ => refused("this contains personal data and requires the reviewer or auditor role"),
        }
    }
}

/// The user for whom a passkey is registered, with the names that the authenticator displays.
#[derive(Clone, Debug)]
pub struct PasskeyUser {
    /// The user ID under which credentials are stored, such as `staff:LOGIN`.
    pub user_key: String,
    pub login: String,
    pub name: String,
}

/// Returns the user ID under which a staff member's credentials are stored.
pub fn staff_user_key(login: &str) -> String {
    format!("staff:{login}")
}

/// Returns the largest amount that `role` may move without approval, in major units.
pub fn approval_threshold(limits: &Limits, role: Role) -> u64 {
    let of_teller = limits.teller_alone_up_to.filter(|_| role == Role::Teller);
    limits.second_person_above.min(of_teller.unwrap_or(u64::MAX))
}

/// Returns the largest amount that `role` may move without approval, in minor units.
pub fn approval_threshold_minor(app: &Service, role: Role, currency: Currency) -> u64 {
    to_minor_units(approval_threshold(app.state.limits.of(currency), role), currency)
}
