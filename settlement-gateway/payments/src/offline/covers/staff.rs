//! The staff's view of cover and advances, and their changes to both.

use super::{defaults, is_frozen, merchant_defaults, now};
use crate::accounts::agents::{self, Agents};
use crate::accounts::trial_balance::saturating_i64;
use crate::dto::covers::{CoverTotals, DeviceAdvance, DeviceCover, DeviceCovers, SetCover};
use crate::offline::advances;
use crate::offline::double_spends::name_of;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, act, change, find_page, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, bad_cursor};
use hundi_gateway_service::{Service, account_ref, amount, parse_author};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_journal::account::Account;
use hundi_journal::bank::{Bank, HandleError};
use hundi_journal::cover::{Action, ActionError};
use hundi_ledger::cover::CoverTerms;
use hundi_ledger::id::{AuthorId, PublicKey};
use hundi_ledger::money::{Amount, Currency};
use serde::Deserialize;
use std::ops::Bound::{Excluded, Unbounded};
use utoipa::IntoParams;

/// The largest and default page.
const PAGE_MAX: usize = 200;

pub fn commands() -> Vec<Command> {
    vec![
        find_page("/v1/covers", "List shops' cover, and the bank's worst case", list)
            .scopes(&[Read]),
        read("/v1/covers/{author}", "Get a device's cover", show).scopes(&[Read]),
        change(Reviewer, "/v1/covers", "Set a device's cover, advance or agent mark", set)
            .scopes(MANAGE_FUNDS)
            .audited(),
        act(Reviewer, "/v1/covers/{author}/write-off", "Write off an overdue advance", write_off)
            .audited()
            .requires_approval()
            .with_preview(advances::preview_write_off),
    ]
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct Filter {
    /// Only this account's devices.
    account: Option<String>,
}

async fn list(Call { app, .. }: Call, filter: Filter, page: Page) -> Result<DeviceCovers, Problem> {
    let after = page.after.as_deref().map(str::parse::<AuthorId>).transpose();
    let (after, size) = (after.map_err(|_| bad_cursor())?, page.at_most(PAGE_MAX)?.size()?);
    let account = match &filter.account {
        Some(account) => Some(account_ref::resolve(&app, account).await?),
        None => None,
    };
    let (agents, now) = (Agents::load(&app).await?, app.clock.now());
    let found = app.bank.ask(move |bank| {
        let range = (after.map_or(Unbounded, |it| Excluded(it.key)), Unbounded);
        let keys: Box<dyn Iterator<Item = &PublicKey>> = match account {
            Some(it) => Box::new(
                bank.customers().get(&it).into_iter().flat_map(|it| it.authors.range(range)),
            ),
            None => Box::new(bank.covers().range(range).map(|(key, _)| key)),
        };
        let covers = keys.filter_map(|key| render(bank, key, &agents, now)).take(size + 1);
        let totals = bank.books().currencies().map(|it| (it, totals(bank, it)));
        (Vec::from_iter(covers), Vec::from_iter(totals))
    });
    let (mut covers, totals) = found.await?;
    let next = (covers.len() > size).then(|| covers[size - 1].id.clone());
    covers.truncate(size);
    let totals = totals.into_iter().map(|(currency, totals)| {
        let [default_minor, default_advance_minor] = defaults(&app, currency).map(Amount::minor);
        (currency.code(), CoverTotals { default_minor, default_advance_minor, ..totals })
    });
    let totals = totals.collect();
    Ok(DeviceCovers { covers: with_names(&app, covers).await?, totals, next })
}

fn totals(bank: &Bank, currency: Currency) -> CoverTotals {
    let mut totals = CoverTotals {
        worst_case_minor: saturating_i64(bank.worst_case(currency)),
        pool_minor: saturating_i64(bank.books().balance(Account::GuaranteePool, currency)),
        ..CoverTotals::default()
    };
    for (key, advance) in bank.advances().iter().filter(|(_, it)| it.currency == currency) {
        totals.advance_exposure_minor += advance.exposure().minor();
        totals.advance_lent_minor += advance.lent.minor();
        totals.advance_spent_minor += bank.advance_spent(key).minor();
    }
    totals
}

async fn show(Call { app, at, .. }: Call) -> Result<DeviceCover, Problem> {
    show_device(&app, parse_author(&app, &at)?).await
}

async fn show_device(app: &Service, device: AuthorId) -> Result<DeviceCover, Problem> {
    let (agents, now) = (Agents::load(app).await?, app.clock.now());
    let found = app.bank.ask(move |bank| render(bank, &device.key, &agents, now)).await?;
    let missing = || Problem::not_found(format!("{device} has no cover: `cover` sets one"));
    with_names(app, Vec::from_iter(found)).await?.pop().ok_or_else(missing)
}

async fn write_off(call: Call) -> Result<DeviceCover, Problem> {
    advances::write_off(&call).await?;
    show(call).await
}

async fn set(Call { app, .. }: Call, body: SetCover) -> Result<DeviceCover, Problem> {
    let device = parse_author(&app, &body.author)?;
    if body.per_payer_minor > body.ceiling_minor {
        return Err(Problem::input("`per_payer_minor` must not exceed `ceiling_minor`"));
    }
    if body.per_payer_minor == Some(0) && body.ceiling_minor > Some(0) {
        return Err(Problem::input(
            "with 0 per payer, no sale is guaranteed: leave it out for a quarter",
        ));
    }
    app.clock.accept_outage();
    if app.clock.is_doubted() {
        let detail = "the gateway's clock has jumped: correct it, or try again in ten minutes";
        return Err(Problem::unavailable(detail).with_code(ErrorCode::ClockDoubted));
    }
    let owner = app
        .bank
        .ask(move |bank| bank.authors().get(&device.key).map(|it| (it.customer, it.currency)));
    let owner = owner.await?.ok_or(HandleError::UnknownAuthor(device.key))?;
    let ceiling = match body.ceiling_minor {
        Some(minor) => amount(minor)?,
        None => merchant_defaults(&app, owner).await?[0],
    };
    let change = CoverChange {
        device: device.key,
        currency: owner.1,
        terms: CoverTerms::new(ceiling, body.per_payer_minor.map(amount).transpose()?, now(&app)),
        is_custom: body.ceiling_minor.is_some(),
        advance: body.advance_minor.map(amount).transpose()?,
        agent: body.agent,
    };
    app.bank.try_act(move |bank| change.plan(bank)).await??;
    if let Some(is_agent) = body.agent {
        agents::mark(&app, owner.0, is_agent).await?;
    }
    show_device(&app, device).await
}

/// A validated [`SetCover`].
struct CoverChange {
    device: PublicKey,
    currency: Currency,
    terms: CoverTerms,
    is_custom: bool,
    advance: Option<Amount>,
    agent: Option<bool>,
}

impl CoverChange {
    /// Returns the actions. It checks the advance first, so that the cover is not set without it.
    fn plan(self, bank: &Bank) -> Result<Vec<Action>, Problem> {
        let Self { device, currency, terms, is_custom, advance, agent } = self;
        let held = bank.covers().get(&device);
        let kept = held.filter(|_| !is_custom && (advance.is_some() || agent.is_some()));
        let ceiling = kept.map_or(terms.ceiling, |it| it.terms.ceiling);
        // Only an explicit zero withdraws cover.
        let is_unchanged = held.is_some_and(|it| it.terms.ceiling.is_zero());
        if !is_custom && ceiling.is_zero() && !is_unchanged && (advance, agent) == (None, None) {
            return Err(Problem::conflict(
                "this device gets no cover by default: give a ceiling, or 0 for no cover",
            ));
        }
        if agent == Some(true) && ceiling.is_zero() {
            return Err(Problem::conflict("an agent needs cover: give this device a ceiling"));
        }
        if advance > Some(ceiling) {
            return Err(ActionError::AboveCeiling.into());
        }
        let counted = held.map_or(0, |it| it.used().minor().saturating_add(it.unused()));
        let more = kept.map_or(ceiling.minor().saturating_sub(counted), |_| 0)
            + advances::added(bank, &device, advance.unwrap_or_default());
        let lacks = i128::from(more) - bank.free_pool(currency);
        if more > 0 && lacks > 0 {
            return Err(ActionError::Pool(lacks, currency).into());
        }
        let cover = kept.is_none().then_some(Action::SetCover { device, terms, is_custom });
        let too_high = bank.advances().get(&device).filter(|it| it.offered > ceiling);
        let offer = advance.map(|it| (it, true)).or(too_high.map(|it| (ceiling, it.is_custom)));
        let offer =
            offer.map(|(amount, is_custom)| Action::OfferAdvance { device, amount, is_custom });
        Ok(cover.into_iter().chain(offer).collect())
    }
}

fn render(bank: &Bank, key: &PublicKey, agents: &Agents, now: u64) -> Option<DeviceCover> {
    let cover = bank.covers().get(key)?;
    let status = match (cover.terms.ceiling.is_zero(), is_frozen(bank, key)) {
        (true, _) => "withdrawn",
        (false, true) => "stopped",
        (false, false) => "active",
    };
    let account = bank.authors().get(key).map(|it| it.customer);
    Some(DeviceCover {
        id: AuthorId { bank: bank.number(), key: *key }.to_string(),
        status: status.to_owned(),
        created_at: cover.terms.accept_until.saturating_sub(CoverTerms::ACCEPT_SECONDS).into(),
        account: account.map(|it| it.to_string()),
        name: None,
        currency: cover.currency.code(),
        ceiling_minor: cover.terms.ceiling.minor(),
        per_payer_minor: cover.terms.per_payer.minor(),
        used_minor: cover.used().minor(),
        exposure_minor: cover.unused(),
        accept_until: cover.terms.accept_until.into(),
        present_by: cover.terms.present_by.into(),
        is_custom: cover.is_custom,
        advance: bank.advances().get(key).map(|it| DeviceAdvance {
            offered_minor: it.offered.minor(),
            agreed_minor: it.agreed().minor(),
            lent_minor: it.lent.minor(),
            spent_minor: bank.advance_spent(key).minor(),
            is_custom: it.is_custom,
            is_overdue: bank.is_advance_overdue(key, now),
        }),
        is_agent: account.is_some_and(|it| agents.current(&it).is_some()),
    })
}

async fn with_names(app: &Service, mut all: Vec<DeviceCover>) -> Result<Vec<DeviceCover>, Problem> {
    let named = app.with_db(move |db| {
        for cover in &mut all {
            cover.name = name_of(db, cover.account.as_deref())?;
        }
        Ok(all)
    });
    named.await
}
