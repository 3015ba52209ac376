//! Kill switches: disable and re-enable payment types. They are stored in the database, and other
//! gateways see a change within a second.

use crate::command::{Call, Command, change, read_page};
use crate::error::Problem;
use crate::safety::recovery_records::{self, Fact};
use crate::{Service, validate};
use hundi_gateway_storage::db::kill_switches;
use hundi_gateway_storage::db::kill_switches::Switch;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::integrations::ApiScope::{Manage, Read};
use hundi_gateway_types::dto::kill_switches::{
    Group, PaymentFeature, SwitchOff, SwitchOn, Switches,
};
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_journal::account::CustomerId;

pub fn commands() -> Vec<Command> {
    vec![
        read_page(
            "/v1/switches",
            "List disabled payment types",
            |call: Call| async move { list(&call.app).await },
            |list: &mut Switches| &mut list.off,
            |it| format!("{:?} {:?}", it.way, it.group),
        )
        .scopes(&[Read]),
        change(Reviewer, "/v1/switches/off", "Disable a payment type", switch_off)
            .scopes(&[Manage])
            .audited(),
        change(Reviewer, "/v1/switches/on", "Re-enable a payment type", switch_on)
            .scopes(&[Manage])
            .audited(),
    ]
}

/// Maximum size of the notice shown to customers: enough for two sentences in two languages.
const NOTICE_CHARS_MAX: usize = 600;

async fn list(app: &Service) -> Result<Switches, Problem> {
    let off = app.with_db(kill_switches::all).await?;
    Ok(Switches { off: off.into_iter().map(Into::into).collect() })
}

async fn switch_off(Call { app, .. }: Call, body: SwitchOff) -> Result<Switches, Problem> {
    let notice = validate::line(&body.notice, "notice", NOTICE_CHARS_MAX)?;
    let (way, group, since) = (body.way, body.group, app.clock.now());
    recovery_records::record(&app, Fact::Switch { way, group, off_since: Some(since) }).await?;
    let switch = Switch { way, group, notice, since };
    app.with_db(move |db| kill_switches::set_notice(db, &switch)).await?;
    app.state.invalidate_caches();
    list(&app).await
}

async fn switch_on(
    Call { app, .. }: Call,
    SwitchOn { way, group, .. }: SwitchOn,
) -> Result<Switches, Problem> {
    let off = list(&app).await?.off;
    let is_off = |group| off.iter().any(|it| (it.way, it.group) == (way, group));
    if is_off(Group::Everybody) && !is_off(group) {
        return Err(Problem::conflict(
            "this payment type is disabled for all customers: disable it for the other groups, then enable it for `everybody`",
        ));
    }
    recovery_records::record(&app, Fact::Switch { way, group, off_since: None }).await?;
    list(&app).await
}

/// Returns the kill switches that block an account, optionally for one payment type. Skips the
/// database if the cache has no matching switch.
pub async fn blocking_account(
    app: &Service,
    account: CustomerId,
    way: Option<PaymentFeature>,
) -> Result<Vec<Switch>, Problem> {
    let changes = app.state.cache_generation();
    let mut off = match app.cache.switches.get(&()) {
        Some((cached_generation, off)) if cached_generation == changes => off,
        _ => {
            let off = app.with_db(kill_switches::all).await?;
            app.cache.switches.insert((), (changes, off.clone()));
            off
        }
    };
    off.retain(|switch| way.is_none_or(|way| way == switch.way));
    if off.is_empty() {
        return Ok(off);
    }
    app.with_db(move |db| kill_switches::for_account(db, off, &account)).await
}

/// Fails with the bank's notice to customers if this payment type is disabled for the account.
pub async fn check(app: &Service, account: CustomerId, way: PaymentFeature) -> Result<(), Problem> {
    let Some(Switch { notice, .. }) = blocking_account(app, account, Some(way)).await?.pop() else {
        return Ok(());
    };
    let what = match way {
        PaymentFeature::Online => "online payments",
        PaymentFeature::Requests => "payment requests",
        PaymentFeature::Refunds => "refunds",
        PaymentFeature::Shares => "shared bills",
        PaymentFeature::Rules => "automatic transfers",
        PaymentFeature::Offline => "new offline limits",
        PaymentFeature::CashIn => "cash deposits",
        PaymentFeature::CashOut => "cash withdrawals",
        PaymentFeature::Transfers => "transfers by staff",
    };
    Err(Problem::forbidden(format!("the bank has switched off {what} for now: {notice}"))
        .with_code(ErrorCode::SwitchedOff))
}
