//! Alias resolution for payers. Nothing is cached, so a rotation or revocation applies at once on
//! every gateway.

use super::single_use;
use crate::payments::contacts::ContactPayee;
use hundi_gateway_service::Service;
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::holds;
use hundi_gateway_storage::db::aliases::{self, Alias, Terms};
use hundi_gateway_types::base::alias_handle::{Form, Handle, host};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::AliasId;
use hundi_gateway_types::dto::aliases::AliasState;
use hundi_journal::account::CustomerId;

/// A payment alias that the payer is allowed to see. It may be expired, revoked or used up.
pub struct FoundAlias {
    alias: Alias,
    /// Whether it was found by a handle that has since been replaced.
    is_rotated: bool,
    /// A payee string for the payment API that resolves only to this alias, without revealing its
    /// account.
    pub address: String,
}

impl FoundAlias {
    pub fn terms(&self) -> &Terms {
        &self.alias.current.terms
    }

    /// Fails unless the alias can be paid now.
    pub async fn check(&self, app: &Service) -> Result<(), Problem> {
        match state(app, &self.alias).await? {
            _ if self.is_rotated => Err(ended()),
            AliasState::Active => Ok(()),
            AliasState::Revoked => Err(ended()),
            AliasState::Used => Err(single_use::used()),
            AliasState::Expired => {
                let detail = "this alias has expired: ask its owner for a new one";
                Err(Problem::conflict(detail).with_code(ErrorCode::AliasExpired))
            }
        }
    }
}

pub(crate) fn ended() -> Problem {
    Problem::conflict("this alias is no longer in use: ask its owner for a new one")
        .with_code(ErrorCode::AliasEnded)
}

pub(super) async fn state(app: &Service, alias: &Alias) -> Result<AliasState, Problem> {
    let terms = &alias.current.terms;
    Ok(match terms.expires_at {
        _ if alias.is_revoked => AliasState::Revoked,
        _ if single_use::is_used(app, terms).await? => AliasState::Used,
        // Check expiry against the ledger's monotonic clock too, so that setting the system clock
        // back cannot revive an alias.
        Some(at) if at <= holds::start_time(app).await? => AliasState::Expired,
        _ => AliasState::Active,
    })
}

/// Whether the customer may see the alias. One restricted to a single payer is visible only to that
/// payer and to its owner.
fn is_visible(alias: &Alias, me: &Customer) -> bool {
    let Terms { account, payer, .. } = alias.current.terms;
    me.owns(&CustomerId(account))
        || payer.is_none_or(|it| me.all_accounts().contains(&CustomerId(it)))
}

pub(crate) async fn by_handle(
    app: &Service,
    me: &Customer,
    (handle, form): &(Handle, Form),
) -> Result<Option<FoundAlias>, Problem> {
    // Reject a link to another bank's host: the same handle may belong to somebody else here.
    if matches!(form, Form::Link(at @ Some(_)) if *at != app.public_url.as_deref().and_then(host)) {
        let detail = "this alias is from another bank: ask its owner for a payment code";
        return Err(Problem::conflict(detail).with_code(ErrorCode::AliasOtherBank));
    }
    let digest = handle.digest(&app.network);
    let found = app.with_db(move |db| aliases::find_by_handle(db, &digest)).await?;
    Ok(found.filter(|it| is_visible(it, me)).map(|alias| FoundAlias {
        alias,
        is_rotated: alias.current.digest != digest,
        address: handle.fragment(),
    }))
}

/// Finds the alias of a saved contact, without revealing its current handle.
pub(crate) async fn by_contact(
    app: &Service,
    me: &Customer,
    id: AliasId,
) -> Result<FoundAlias, Problem> {
    let found = app.with_db(move |db| aliases::find(db, &id)).await?;
    let alias = found.filter(|it| is_visible(it, me)).ok_or_else(ended)?;
    Ok(FoundAlias { alias, is_rotated: false, address: ContactPayee::Alias(id).to_string() })
}
