//! A customer's business profile: the accounts in their business statement, and their Indian goods
//! and services tax (GST) details.

use super::gstr1;
use crate::reports::consents::choose_accounts;
use hundi_gateway_service::Service;
use hundi_gateway_service::current_customer::{Call, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::collections::Collection;
use hundi_journal::account::CustomerId;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Business profiles, keyed by the customer's primary account at the time of saving.
const PROFILES: Collection<BusinessProfile> = Collection::of("business-profile");

#[derive(Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub(super) struct BusinessProfile {
    /// The accounts in the business view. Null means all.
    pub(super) accounts: Option<Vec<String>>,
    pub(super) gstin: Option<String>,
    /// The GST rate included in prices, in hundredths of a percent: 1800 is 18 %.
    pub(super) gst_rate_bp: Option<u16>,
}

/// Replaces the business profile.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct BusinessRequest {
    accounts: Option<Vec<String>>,
    gstin: Option<String>,
    gst_rate_bp: Option<u16>,
}

pub(super) async fn load(app: &Service, me: &Customer) -> Result<BusinessProfile, Problem> {
    let own = me.person_accounts();
    let found = app.with_db(move |db| {
        own.iter().find_map(|it| PROFILES.get(db, &it.0).transpose()).transpose()
    });
    Ok(found.await?.unwrap_or_default())
}

pub(super) async fn show(Call { app, by: me, .. }: Call) -> Result<BusinessProfile, Problem> {
    let (mut profile, own) = (load(&app, &me).await?, me.all_accounts());
    if let Some(accounts) = &mut profile.accounts {
        accounts.retain(|it| it.parse::<CustomerId>().is_ok_and(|it| own.contains(&it)));
    }
    Ok(profile)
}

pub(super) async fn set(
    Call { app, by: me, .. }: Call,
    body: BusinessRequest,
) -> Result<BusinessProfile, Problem> {
    let accounts = body.accounts.map(|it| choose_accounts(&me, Some(it))).transpose()?;
    let profile = BusinessProfile {
        accounts: accounts
            .map(|all| all.into_iter().map(|it| CustomerId(it).to_string()).collect()),
        gstin: body.gstin.as_deref().map(gstr1::validate_gstin).transpose()?,
        gst_rate_bp: body.gst_rate_bp.map(gstr1::validate_rate).transpose()?,
    };
    app.cache.check_update_rate(&me.key)?;
    let primary = me.account(None)?.0.0;
    let mut changes: Vec<_> =
        me.all_accounts().iter().map(|it| PROFILES.forgetting(&it.0)).collect();
    changes.push(PROFILES.adding(&primary, Some(primary), &profile)?);
    app.with_db(move |db| db.change(&changes)).await.map(|_| profile)
}
