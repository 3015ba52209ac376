//! Settings for accounts in villages without internet, which may make more offline payments and
//! stay offline longer than other accounts. A computer in the village (box) collects payments from
//! nearby phones, and a courier carries them to the bank.

mod overview;

use crate::accounts::manage::{find, find_open};
use hundi_gateway_service::command::{self, Call, Command, change, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::villages;
use hundi_gateway_types::dto::integrations::ApiScope::{Manage, Read};
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_gateway_types::dto::villages::{SetVillage, Village};
use hundi_journal::renewal::OfflineAllowance;
use hundi_node_runtime::village::VillageName;
use hundi_service::village_box::BoxName;
use std::ops::RangeInclusive;

pub fn commands() -> Vec<Command> {
    let path = "/v1/accounts/{id}/village";
    vec![
        command::find("/v1/villages", "List villages with their last contact", overview::list)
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
    Village { village, near: stored.near, payments: stored.payments, days: stored.days }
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
    app.with_db(move |db| {
        moves_to.map_or(Ok(()), |name| villages::set_name(db, &customer, name.as_ref()))?;
        let village = villages::name_of(db, &customer)?;
        let is_villager = village.is_some() || near.is_some();
        let usual =
            if is_villager { OfflineAllowance::VILLAGE } else { OfflineAllowance::default() };
        let settings = villages::Village {
            near: near.map(|name| name.to_string()),
            payments: payments.unwrap_or(usual.payments),
            days: days.unwrap_or(usual.days),
        };
        Ok(render(village, villages::set(db, &customer, &settings)?))
    })
    .await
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
