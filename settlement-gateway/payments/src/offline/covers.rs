//! Shop cover: staff set it per device, verified merchants get the bank's default, and each device
//! renews it and claims under it by mail, or when it asks for its account. A device that joins by
//! a recovery code takes over what is left of the old one's cover.

mod staff;

pub use staff::commands;

use super::advances;
use data_encoding::BASE64;
use hundi_api::cover::{ClaimAnswer, CoverQuery, CoverResponse};
use hundi_gateway_runtime::config::limits::to_minor_units;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::durability::flush;
use hundi_gateway_service::signing::with_keys;
use hundi_gateway_storage::db::notes::shop_verified_at;
use hundi_gateway_storage::db::{recovery_codes, villages};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::{Bank, HandleError};
use hundi_journal::cover::{Action, DueCover};
use hundi_ledger::cover::{CLAIMS_PER_REQUEST_MAX, CoverClaim, CoverTerms};
use hundi_ledger::id::PublicKey;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::sign;

fn now(app: &Service) -> u32 {
    u32::try_from(app.clock.now()).unwrap_or(u32::MAX)
}

/// Returns the ceiling and the advance for verified merchants.
fn defaults(app: &Service, currency: Currency) -> [Amount; 2] {
    let limits = app.state.limits.of(currency);
    [limits.merchant_cover, limits.merchant_advance]
        .map(|it| Amount::new(to_minor_units(it, currency)).unwrap_or(Amount::MAX))
}

/// Returns the ceiling and the advance that an account's devices get by default.
async fn merchant_defaults(
    app: &Service,
    (account, currency): (CustomerId, Currency),
) -> Result<[Amount; 2], Problem> {
    let (all, none) = (defaults(app, currency), [Amount::ZERO; 2]);
    let is_merchant =
        all != none && app.with_db(move |db| shop_verified_at(db, &account)).await?.is_some();
    Ok(if is_merchant { all } else { none })
}

/// Issues or renews the cover and the advance of a device that is in contact, if that is due. Returns
/// the cover's number, from which the device can tell whether its copy is current.
pub async fn renew(app: &Service, key: PublicKey) -> Result<Option<u64>, Problem> {
    let number = move |bank: &Bank| bank.covers().get(&key).map(|it| it.number);
    let state = app.bank.ask(move |bank| {
        let author = bank.authors().get(&key).filter(|it| it.freeze.is_none());
        let owner = author.filter(|_| bank.fault().is_none()).map(|it| (it.customer, it.currency));
        (owner, number(bank), owner.is_some_and(|it| has_stopped_cover(bank, it.0)))
    });
    let (owner, held, may_inherit) = state.await?;
    let Some(owner) = owner.filter(|_| !app.clock.is_doubted()) else { return Ok(held) };
    let ([ceiling, advance], now) = (merchant_defaults(app, owner).await?, now(app));
    if held.is_none() && ceiling.is_zero() && !may_inherit {
        return Ok(None);
    }
    let stored = app.with_db(move |db| {
        let earlier = may_inherit.then(|| recovery_codes::predecessors(db, &key)).transpose()?;
        Ok((villages::for_account(db, &owner.0)?, earlier.unwrap_or_default()))
    });
    let (village, earlier) = stored.await?;
    let has_courier = village.courier().is_some();
    let decide = move |bank: &Bank| {
        let cover = due_cover(bank, (key, &earlier), ceiling, has_courier, now);
        [cover, advances::due(bank, (key, &earlier), advance, now)]
    };
    let due = app.bank.ask(decide.clone()).await?;
    if due.iter().any(|it| it.is_short) {
        app.monitor.limits.count("guarantee_pool");
    }
    if due.iter().all(|it| it.action.is_none()) {
        return Ok(held);
    }
    // Decide each again: staff or another gateway may have been faster, and the advance follows the
    // new cover.
    for step in 0..due.len() {
        let decide = decide.clone();
        let renewal = move |bank: &Bank| Vec::from_iter(decide(bank)[step].action.clone());
        if let Err(error) = app.bank.act(renewal).await? {
            tracing::warn!(%error, "a shop's cover or advance was not renewed");
        }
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
