//! What a customer's API key may reach within its scopes.
//!
//! Authentication removes the accounts that the key may not use from the [`Customer`], so a handler
//! that checks ownership also enforces the key's limits.

use crate::current_customer::Customer;
use hundi_gateway_storage::db::integrations::StoredApiKey;
use hundi_gateway_types::dto::mandates::{Kind, Role};
use hundi_journal::account::CustomerId;

/// The limits of a customer's credential. The default, which sessions have, limits nothing.
#[derive(Clone, Debug, Default)]
pub struct Reach {
    /// For a key that is limited to accounts, the namespace that its idempotency keys had before
    /// journal format 14.
    pub(crate) earlier_scope: Option<String>,
    /// All of the owner's accounts, if the key is limited to some.
    owner_accounts: Option<Vec<CustomerId>>,
    /// Whether the owner's phone number and minors are hidden.
    pub(crate) hides_personal: bool,
    pub refund_orders_only: bool,
}

impl Reach {
    /// Whether the credential is limited to accounts.
    pub fn is_limited(&self) -> bool {
        self.owner_accounts.is_some()
    }

    /// Whether the credential may use a mandate in which its owner has `role`.
    pub fn includes(&self, kind: Kind, role: Role) -> bool {
        match (kind, role) {
            (Kind::Delegation, Role::Supervisor) => true,
            (Kind::Minor, Role::Supervisor) => !self.hides_personal,
            // A delegate pays from another account, and a minor's log covers all of theirs.
            (_, Role::Spender) => !self.is_limited(),
        }
    }
}

impl Customer {
    /// Narrows the customer to what the API key may reach. Its secret expires at `ends`.
    pub(crate) fn narrow_to(&mut self, stored: StoredApiKey, ends: u64) {
        self.reach.hides_personal = true;
        let (key, limits) = stored.into_parts();
        self.api_key = Some((key, ends));
        self.reach.refund_orders_only = limits.refund_orders_only;
        let Some(mut allowed) = limits.accounts else { return };
        self.reach.owner_accounts = Some(self.all_accounts());
        let position = |account: CustomerId| {
            let id = account.to_string();
            allowed.iter().position(|it| *it == id)
        };
        for accounts in [&mut self.accounts, &mut self.closed] {
            accounts.retain(|(it, _)| position(*it).is_some());
            accounts.sort_by_key(|(it, _)| position(*it));
        }
        allowed.sort();
        let scope = format!("{} {}", self.key, allowed.join(" "));
        self.reach.earlier_scope = Some(blake3::hash(scope.as_bytes()).to_hex().to_string());
    }

    /// Returns all of the person's accounts, even those that their API key cannot use. This is for
    /// limits and settings that apply to the person, never for authorisation.
    pub fn person_accounts(&self) -> Vec<CustomerId> {
        self.reach.owner_accounts.clone().unwrap_or_else(|| self.all_accounts())
    }
}
