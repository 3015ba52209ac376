//! Settings for accounts in villages without internet, which may make more offline payments and
//! stay offline longer than other accounts. A computer in the village (box) collects payments from
//! nearby phones, and a courier carries them to the bank.

mod contacts;
mod overview;
mod phone;
pub mod residents;

pub use contacts::note_contact;
pub use overview::job;

use crate::accounts::manage::{find, find_open};
use hundi_gateway_service::command::{self, Call, Command, change, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::recovery_records::{Fact, record};
use hundi_gateway_storage::db::villages;
use hundi_gateway_types::dto::integrations::ApiScope::{Manage, Read};
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_gateway_types::dto::villages::{SetVillage, Village};
use hundi_journal::renewal::{Courier, OfflineAllowance};
use hundi_node_runtime::village::VillageName;
use hundi_service::village_box::BoxName;
use std::ops::RangeInclusive;

pub fn commands() -> Vec<Command> {
    let path = "/v1/accounts/{id}/village";
    vec![
        command::find_page(
            "/v1/villages",
            "List villages and boxes with their deadlines",
            overview::list,
        )
        .scopes(&[Read]),
        read("/v1/villages/{name}", "Get a village and its phones", overview::show).scopes(&[Read]),
        read(path, "Get an account's village, box and offline allowance", show).scopes(&[Read]),
        // Needs a reviewer, because allowing more offline payments or days also lets a thief use a
        // stolen phone for longer.
        change(Reviewer, path, "Set an account's village, box and offline allowance", set)
            .scopes(&[Manage]),
    ]
}

fn render(village: Option<String>, stored: villages::Village) -> Village {
    let courier_days = stored.courier().map(|it| it.every_days);
    let villages::Village { near, payments, days, returns_next_day, .. } = stored;
    Village { village, near, payments, days, courier_days, returns_next_day }
}

async fn show(Call { app, at: account, .. }: Call) -> Result<Village, Problem> {
    let (customer, _) = find(&app, &account).await?;
    app.with_db(move |db| {
        Ok(render(villages::name_of(db, &customer)?, villages::for_account(db, &customer)?))
    })
    .await
}

async fn set(Call { app, at: account, .. }: Call, body: SetVillage) -> Result<Village, Problem> {
    let parse =
        |text: String| (!text.trim().is_empty()).then(|| text.parse::<VillageName>()).transpose();
    let moves_to = body.village.map(parse).transpose().map_err(Problem::input)?;
    let name = |text: String| BoxName::find(&text).map_or_else(|| text.parse(), Ok);
    let near = body.near.map(name).transpose().map_err(Problem::input)?;
    let payments = check_range("payments", body.payments, OfflineAllowance::PAYMENTS)?;
    let days = check_range("days", body.days, OfflineAllowance::DAYS)?;
    let (customer, _) = find_open(&app, &account).await?;
    let is_resident = match &moves_to {
        Some(name) => name.is_some(),
        None => app.with_db(move |db| villages::name_of(db, &customer)).await?.is_some(),
    };
    let is_villager = is_resident || near.is_some();
    let courier = choose_courier(body.courier_days, body.returns_next_day, days, is_villager)?;
    let usual = match is_villager || courier.is_some() {
        true => OfflineAllowance::VILLAGE,
        false => OfflineAllowance::default(),
    };
    let terms = villages::Village {
        near: near.map(|name| name.to_string()),
        payments: payments.unwrap_or(usual.payments),
        days: days.or(courier.map(Courier::days)).unwrap_or(usual.days),
        courier_days: Some(courier.map_or(0, |it| it.every_days)),
        returns_next_day: courier.is_some_and(|it| it.returns_next_day),
    };
    record(&app, Fact::Village { account: customer, terms: terms.clone() }).await?;
    let stored = app.with_db(move |db| {
        moves_to.map_or(Ok(()), |name| villages::set_name(db, &customer, name.as_ref()))?;
        Ok(render(villages::name_of(db, &customer)?, terms))
    });
    let stored = stored.await?;
    app.monitor.mail.on_account_change(customer);
    Ok(stored)
}

/// Returns the courier that staff have chosen, or the default one if limits of `days` outlast it.
fn choose_courier(
    every_days: Option<u8>,
    returns_next_day: bool,
    days: Option<u8>,
    is_villager: bool,
) -> Result<Option<Courier>, Problem> {
    let longest = *OfflineAllowance::DAYS.end();
    let courier =
        Courier { every_days: every_days.unwrap_or(Courier::WEEKLY.every_days), returns_next_day };
    let (lead, days) = (courier.lead_days(), days.unwrap_or(longest));
    match every_days {
        Some(0) => return Ok(None),
        None if !returns_next_day => return Ok((is_villager && lead < days).then_some(courier)),
        _ if lead < days => return Ok(Some(courier)),
        _ => {}
    }
    let advice = if lead < longest {
        format!("give limits at least {} days", lead + 1)
    } else if (Courier { returns_next_day: true, ..courier }).lead_days() < longest {
        "send the courier more often, or back within a day".to_owned()
    } else {
        "send a courier at least every 14 days, and back within a day".to_owned()
    };
    let back = if returns_next_day { 1 } else { u32::from(courier.every_days) };
    Err(Problem::input(format!(
        "with a courier every {} days, a new limit takes up to {} days to arrive if one trip is \
         missed, but a limit lasts only {days}: {advice}",
        courier.every_days,
        2 * u32::from(courier.every_days) + back,
    )))
}

/// Checks that an account's permitted number of offline payments or days offline is within
/// `allowed`.
fn check_range(
    what: &str,
    given: Option<u8>,
    allowed: RangeInclusive<u8>,
) -> Result<Option<u8>, Problem> {
    let (least, most) = (allowed.start(), allowed.end());
    let wrong = || Problem::input(format!("{what}: give a number from {least} to {most}"));
    given.map(|it| allowed.contains(&it).then_some(it).ok_or_else(wrong)).transpose()
}
