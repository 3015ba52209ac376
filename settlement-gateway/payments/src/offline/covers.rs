//! Shop cover: staff set it per device, verified merchants get the bank's default, and each device
//! renews it and claims under it by mail, or when it asks for its account. A device that joins by
//! a recovery code takes over what is left of the old one's cover.

use super::double_spends::name_of;
use crate::accounts::trial_balance::saturating_i64;
use crate::dto::covers::{CoverTotals, DeviceCover, DeviceCovers, SetCover};
use data_encoding::BASE64;
use hundi_api::cover::{ClaimAnswer, CoverQuery, CoverResponse};
use hundi_gateway_runtime::config::limits::to_minor_units;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, change, find_page, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, bad_cursor};
use hundi_gateway_service::safety::durability::flush;
use hundi_gateway_service::signing::with_keys;
use hundi_gateway_service::{Service, account_ref, amount, parse_author};
use hundi_gateway_storage::db::notes::shop_verified_at;
use hundi_gateway_storage::db::{recovery_codes, villages};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::{Bank, HandleError};
use hundi_journal::cover::{Action, DueCover};
use hundi_ledger::cover::{CLAIMS_PER_REQUEST_MAX, CoverClaim, CoverTerms};
use hundi_ledger::id::{AuthorId, PublicKey};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::sign;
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
        change(Reviewer, "/v1/covers", "Set a device's cover", set).scopes(MANAGE_FUNDS).audited(),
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
    let found = app.bank.ask(move |bank| {
        let range = (after.map_or(Unbounded, |it| Excluded(it.key)), Unbounded);
        let keys: Box<dyn Iterator<Item = &PublicKey>> = match account {
            Some(it) => Box::new(
                bank.customers().get(&it).into_iter().flat_map(|it| it.authors.range(range)),
            ),
            None => Box::new(bank.covers().range(range).map(|(key, _)| key)),
        };
        let covers = Vec::from_iter(keys.filter_map(|key| render(bank, key)).take(size + 1));
        let totals = bank.books().currencies().map(|it| {
            (it, [bank.worst_case(it), bank.books().balance(Account::GuaranteePool, it)])
        });
        (covers, Vec::from_iter(totals))
    });
    let (mut covers, totals) = found.await?;
    let next = (covers.len() > size).then(|| covers[size - 1].id.clone());
    covers.truncate(size);
    let totals = totals.into_iter().map(|(currency, sums)| {
        let [worst_case_minor, pool_minor] = sums.map(saturating_i64);
        let default_minor = default_ceiling(&app, currency).minor();
        (currency.code(), CoverTotals { worst_case_minor, pool_minor, default_minor })
    });
    let totals = totals.collect();
    Ok(DeviceCovers { covers: with_names(&app, covers).await?, totals, next })
}

async fn show(Call { app, at, .. }: Call) -> Result<DeviceCover, Problem> {
    show_device(&app, parse_author(&app, &at)?).await
}

async fn show_device(app: &Service, device: AuthorId) -> Result<DeviceCover, Problem> {
    let found = app.bank.ask(move |bank| render(bank, &device.key)).await?;
    let missing = || Problem::not_found(format!("{device} has no cover: `cover` sets one"));
    with_names(app, Vec::from_iter(found)).await?.pop().ok_or_else(missing)
}

async fn set(Call { app, .. }: Call, body: SetCover) -> Result<DeviceCover, Problem> {
    let device = parse_author(&app, &body.author)?;
    if body.per_payer_minor > body.ceiling_minor {
        return Err(Problem::input(
            "`per_payer_minor` needs a `ceiling_minor` that is at least as high",
        ));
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
        None => merchant_ceiling(&app, owner).await?,
    };
    let terms = CoverTerms::new(ceiling, body.per_payer_minor.map(amount).transpose()?, now(&app));
    let is_custom = body.ceiling_minor.is_some();
    app.bank
        .act(move |_| vec![Action::SetCover { device: device.key, terms, is_custom }])
        .await??;
    show_device(&app, device).await
}

fn now(app: &Service) -> u32 {
    u32::try_from(app.clock.now()).unwrap_or(u32::MAX)
}

fn default_ceiling(app: &Service, currency: Currency) -> Amount {
    let minor = to_minor_units(app.state.limits.of(currency).merchant_cover, currency);
    Amount::new(minor).unwrap_or(Amount::MAX)
}

/// Returns the ceiling that an account's devices get by default.
async fn merchant_ceiling(
    app: &Service,
    (account, currency): (CustomerId, Currency),
) -> Result<Amount, Problem> {
    let ceiling = default_ceiling(app, currency);
    let is_merchant = !ceiling.is_zero()
        && app.with_db(move |db| shop_verified_at(db, &account)).await?.is_some();
    Ok(if is_merchant { ceiling } else { Amount::ZERO })
}

/// Issues or renews the cover of a device that is in contact, if that is due. Returns the cover's
/// number, from which the device can tell whether its copy is current.
pub async fn renew(app: &Service, key: PublicKey) -> Result<Option<u64>, Problem> {
    let number = move |bank: &Bank| bank.covers().get(&key).map(|it| it.number);
    let state = app.bank.ask(move |bank| {
        let author = bank.authors().get(&key).filter(|it| it.freeze.is_none());
        let owner = author.filter(|_| bank.fault().is_none()).map(|it| (it.customer, it.currency));
        (owner, number(bank), owner.is_some_and(|it| has_stopped_cover(bank, it.0)))
    });
    let (owner, held, may_inherit) = state.await?;
    let Some(owner) = owner.filter(|_| !app.clock.is_doubted()) else { return Ok(held) };
    let (default, now) = (merchant_ceiling(app, owner).await?, now(app));
    if held.is_none() && default.is_zero() && !may_inherit {
        return Ok(None);
    }
    let stored = app.with_db(move |db| {
        let earlier = may_inherit.then(|| recovery_codes::predecessors(db, &key)).transpose()?;
        Ok((villages::for_account(db, &owner.0)?, earlier.unwrap_or_default()))
    });
    let (village, earlier) = stored.await?;
    let has_courier = village.courier().is_some();
    let due_cover = move |bank: &Bank| due_cover(bank, (key, &earlier), default, has_courier, now);
    let due = app.bank.ask(due_cover.clone()).await?;
    if due.is_short {
        app.monitor.limits.count("guarantee_pool");
    }
    if due.action.is_none() {
        return Ok(held);
    }
    // Decide again, in case staff or another gateway were faster.
    let renewal = move |bank: &Bank| Vec::from_iter(due_cover(bank).action);
    if let Err(error) = app.bank.act(renewal).await? {
        tracing::warn!(%error, "a shop's cover was not renewed");
    }
    Ok(app.bank.ask(number).await?)
}

fn has_stopped_cover(bank: &Bank, account: CustomerId) -> bool {
    let mut devices = bank.customers().get(&account).into_iter().flat_map(|it| &it.authors);
    devices.any(|key| bank.covers().contains_key(key) && is_frozen(bank, key))
}

fn is_frozen(bank: &Bank, key: &PublicKey) -> bool {
    bank.authors().get(key).is_some_and(|it| it.freeze.is_some())
}

/// Like [`Bank::due_cover`], for a device that has replaced the `earlier` ones, newest first. It gets
/// their terms, less what their claims have used: a recovery must not refill a ceiling.
///
/// Their covers stay in the worst case until their claim deadlines, so the pool must back both.
fn due_cover(
    bank: &Bank,
    (device, earlier): (PublicKey, &[PublicKey]),
    default: Amount,
    has_courier: bool,
    now: u32,
) -> DueCover {
    let covers = Vec::from_iter(earlier.iter().filter_map(|key| bank.covers().get(key)));
    let used =
        covers.iter().fold(Amount::ZERO, |sum, it| sum.add(it.used()).unwrap_or(Amount::MAX));
    let rest = |ceiling: Amount, used| ceiling.sub(used).unwrap_or_default();
    let Some(last) =
        covers.first().filter(|it| it.is_custom && !bank.covers().contains_key(&device))
    else {
        return bank.due_cover(device, rest(default, used), has_courier, now);
    };
    // An older device may have claimed after `last` took over its cover.
    let highest = covers.iter().map(|it| it.terms.ceiling).max().unwrap_or_default();
    let ceiling = rest(last.terms.ceiling, last.used()).min(rest(highest, used));
    let terms = CoverTerms::new(ceiling, Some(last.terms.per_payer), now);
    let is_short = i128::from(ceiling.minor()) > bank.free_pool(last.currency).max(0);
    let action = Action::SetCover { device, terms, is_custom: true };
    DueCover { action: (!is_short).then_some(action), is_short }
}

/// Whether a frozen device may still claim, because a recovery code has replaced it. Only the last
/// one may: a shop could otherwise collect a ceiling on each of a row of devices.
pub async fn may_claim_when_frozen(app: &Service, key: PublicKey) -> Result<bool, Problem> {
    let owner = app.bank.ask(move |bank| {
        let author = bank.authors().get(&key).filter(|it| it.proof.is_none())?;
        (author.freeze?.reason == FreezeReason::Lost).then_some(author.customer)
    });
    let Some(account) = owner.await? else { return Ok(false) };
    app.with_db(move |db| recovery_codes::is_last_replaced(db, &account, &key)).await
}

/// Pays an authenticated device's claims, and returns the answers with the cover that includes them.
pub async fn exchange(
    app: &Service,
    key: PublicKey,
    query: CoverQuery,
) -> Result<CoverResponse, Problem> {
    if query.claims.len() > CLAIMS_PER_REQUEST_MAX {
        return Err(Problem::input(format!(
            "send at most {CLAIMS_PER_REQUEST_MAX} claims in one request"
        )));
    }
    // Unreadable text becomes an empty item, which is refused like any forgery.
    let bytes = |text: &String| BASE64.decode(text.as_bytes()).unwrap_or_default();
    let claims =
        query.claims.iter().map(|[entry, receipt]| CoverClaim::new(bytes(entry), bytes(receipt)));
    let (claims, cover) = (Vec::from_iter(claims), bytes(&query.cover));
    let ids = claims.iter().map(|it| match Item::decode(&app.network, &it.entry) {
        Ok(Item::Entry(entry)) => Some(entry.id().to_string()),
        _ => None,
    });
    let (ids, mut response) = (Vec::from_iter(ids), CoverResponse::default());
    if !(claims.is_empty() && cover.is_empty()) {
        let answers = app.bank.call(move |bank, now, entropy, keys| {
            bank.claim(now, entropy, (key, &cover), &claims, keys)
        });
        for (payment, answer) in ids.into_iter().zip(answers.await?) {
            let shown = ClaimAnswer {
                payment,
                code: answer.map_or_else(|it| it.code(), |()| "paid").to_owned(),
                detail: answer.err().map(|it| it.to_string()),
            };
            response.claims.push(shown);
        }
    }
    renew(app, key).await?;
    response.cover = sign_cover(app, key).await?.map(|it| BASE64.encode(&it));
    Ok(response)
}

/// Signs a device's cover, once a restore could no longer lose its terms or claims.
pub async fn sign_cover(app: &Service, key: PublicKey) -> Result<Option<Vec<u8>>, Problem> {
    let (certificate, network) = (app.keys.settle_certificate, app.network);
    let draft = app
        .bank
        .ask(move |bank| bank.fault().is_none().then(|| bank.draft_cover(&key, certificate)));
    let Some(draft) = draft.await?.ok_or(HandleError::Stopped)? else { return Ok(None) };
    flush(app, draft.number).await?;
    with_keys(app, move |keys| {
        let signed = sign(&network, draft, &*keys.settle).map_err(Problem::internal)?;
        Ok(Some(signed.encode()))
    })
    .await
}

fn render(bank: &Bank, key: &PublicKey) -> Option<DeviceCover> {
    let cover = bank.covers().get(key)?;
    let status = match (cover.terms.ceiling.is_zero(), is_frozen(bank, key)) {
        (true, _) => "withdrawn",
        (false, true) => "stopped",
        (false, false) => "active",
    };
    Some(DeviceCover {
        id: AuthorId { bank: bank.number(), key: *key }.to_string(),
        status: status.to_owned(),
        created_at: cover.terms.accept_until.saturating_sub(CoverTerms::ACCEPT_SECONDS).into(),
        account: bank.authors().get(key).map(|it| it.customer.to_string()),
        name: None,
        currency: cover.currency.code(),
        ceiling_minor: cover.terms.ceiling.minor(),
        per_payer_minor: cover.terms.per_payer.minor(),
        used_minor: cover.used().minor(),
        exposure_minor: cover.unused(),
        accept_until: cover.terms.accept_until.into(),
        present_by: cover.terms.present_by.into(),
        is_custom: cover.is_custom,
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
