//! The effects of a change on money: what its form and its checker see.

use hundi_ledger::money::Currency;
use serde::{Deserialize, Serialize};
use std::fmt::Display;
use utoipa::ToSchema;

/// What a change does to one amount.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum EffectKind {
    /// `from` pays `to` at once.
    Pay,
    /// `from` pays `to` as far as it has the money, and owes the rest.
    Collect,
    /// `from` no longer has to pay `to`.
    Cancel,
    /// Money that was set aside or held goes back to `to`.
    Release,
    /// `from` may have to pay `to`, which waits for another decision.
    Hold,
    /// `to` gets for good what has already been taken from `from`.
    Confirm,
    /// A device or login gets access to the account `to`.
    Access,
}

/// One amount that a change moves, with its parties.
///
/// A party is an account ID, the ID of another bank's device, or `bank`, `pool`, `cash`, `provider` or
/// `payees`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Effect {
    /// What happens.
    #[serde(rename = "type")]
    pub kind: EffectKind,
    /// The party that pays.
    pub from: String,
    /// The name of its holder, if it is an account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from_name: Option<String>,
    /// The party that is paid.
    pub to: String,
    /// The name of its holder, if it is an account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to_name: Option<String>,
    /// The currency code, such as `INR`.
    pub currency: String,
    /// The amount, in minor units.
    pub amount_minor: u64,
    /// The ID of the whole payment that it is for, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub payment_id: Option<String>,
}

/// The bank's own funds, as a party.
pub const BANK: &str = "bank";
/// The guarantee pool, as a party.
pub const POOL: &str = "pool";
/// Cash at the counter, as a party.
pub const CASH: &str = "cash";
/// A payment provider or member bank, as a party.
pub const PROVIDER: &str = "provider";
/// All members whom a payout pays, as a party.
pub const PAYEES: &str = "payees";

impl EffectKind {
    /// Builds an effect of this kind, without names.
    pub fn of(
        self,
        from: impl Display,
        to: impl Display,
        currency: Currency,
        minor: u64,
    ) -> Effect {
        Effect {
            kind: self,
            from: from.to_string(),
            from_name: None,
            to: to.to_string(),
            to_name: None,
            currency: currency.code(),
            amount_minor: minor,
            payment_id: None,
        }
    }
}

/// Adds up the effects that differ only in their amounts, and drops those that move nothing.
pub fn merged(effects: impl IntoIterator<Item = Effect>) -> Vec<Effect> {
    let mut all = Vec::<Effect>::new();
    for new in effects.into_iter().filter(|it| it.amount_minor > 0) {
        let is_alike =
            |it: &&mut Effect| Effect { amount_minor: it.amount_minor, ..new.clone() } == **it;
        match all.iter_mut().find(is_alike) {
            Some(old) => old.amount_minor = old.amount_minor.saturating_add(new.amount_minor),
            None => all.push(new),
        }
    }
    all
}
