//! Look-ups at payment providers: lists of banks and mobile airtime services (cached for an hour),
//! and the name on a bank account.

use super::members::payees;
use super::{outages, quotes, rails};
use crate::external::rails::ExternalState;
use crate::interbank::link::Credit;
use hundi_gateway_runtime::config::rails::Rail;
use hundi_gateway_service::Service;
use hundi_gateway_service::command::find_page;
use hundi_gateway_service::current_customer::{Call, Command};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::rails::{
    AirtimeService, AirtimeServices, CatalogueQuery, DataPlan, PayoutBank, PayoutBanks,
};
use hundi_ledger::money::Currency;
use hundi_rails::{Adapter, Bank, CallError, Service as MobileService};
use hundi_service::money::plain_digit;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

pub(super) fn commands() -> Vec<Command> {
    vec![
        find_page("/v1/payout-banks", "List the banks for withdrawals", list_banks).scopes(&[Read]),
        find_page("/v1/airtime-services", "List airtime and data services", list_services)
            .scopes(&[Read]),
    ]
}

const FRESH_SECONDS: u64 = 3_600;
/// Maximum length of an account number at another bank: that of the longest IBAN.
const ACCOUNT_CHARS_MAX: usize = 34;

/// Cached lists by payment provider and currency, each with its download time.
type Cache<T> = Mutex<BTreeMap<(String, Currency), (u64, Arc<Vec<T>>)>>;

#[derive(Debug, Default)]
pub(super) struct Catalogue {
    banks: Cache<Bank>,
    services: Cache<MobileService>,
}

/// Returns a provider's list from the cache or by downloading it. Falls back to a stale copy if the
/// provider does not respond.
async fn cached<T: Send + 'static>(
    app: &Service,
    cache: &Cache<T>,
    (rail, currency): (&Rail, Currency),
    download: impl FnOnce(&dyn Adapter) -> Result<Vec<T>, CallError> + Send + 'static,
) -> Result<Arc<Vec<T>>, Problem> {
    let (key, now) = ((rail.name.clone(), currency), app.clock.now());
    let lock = || cache.lock().unwrap_or_else(PoisonError::into_inner);
    let stored = lock().get(&key).cloned();
    if let Some((_, list)) = stored.as_ref().filter(|(at, _)| now.abs_diff(*at) < FRESH_SECONDS) {
        return Ok(Arc::clone(list));
    }
    let list = match rails::look_up(app, &rail.name, download).await {
        Ok(list) => Arc::new(list),
        Err(error) => {
            outages::check_look_up(app, &rail.name, &currency.code(), &error).await;
            stored.ok_or_else(rails::unavailable)?.1
        }
    };
    lock().insert(key, (now, Arc::clone(&list)));
    Ok(list)
}

pub(super) async fn banks(
    app: &Service,
    rail: &Rail,
    currency: Currency,
) -> Result<Arc<Vec<Bank>>, Problem> {
    let download = move |it: &dyn Adapter| it.banks(&currency.code());
    cached(app, &app.domain::<ExternalState>().catalogue.banks, (rail, currency), download).await
}

pub(super) async fn services(
    app: &Service,
    rail: &Rail,
    currency: Currency,
) -> Result<Arc<Vec<MobileService>>, Problem> {
    cached(app, &app.domain::<ExternalState>().catalogue.services, (rail, currency), |it| {
        it.services()
    })
    .await
}

async fn list_banks(
    Call { app, by, .. }: Call,
    query: CatalogueQuery,
    page: Page,
) -> Result<Paged<PayoutBanks>, Problem> {
    let mut list = payout_banks(&app, by.account(query.account.as_deref())?.1.currency).await?;
    let next = page.cut(&mut list.banks, |it| format!("{} {}", it.code, it.name))?;
    Ok(paged(list, next))
}

pub async fn payout_banks(app: &Service, currency: Currency) -> Result<PayoutBanks, Problem> {
    let mut banks = payees::banks(app, currency);
    match provider_banks(app, currency).await {
        Ok(more) => banks.extend(more),
        Err(problem) if banks.is_empty() => return Err(problem),
        // Members can be paid without any provider.
        Err(_) => {}
    }
    banks.sort_by_cached_key(|it| it.name.to_lowercase());
    Ok(PayoutBanks { banks })
}

async fn provider_banks(app: &Service, currency: Currency) -> Result<Vec<PayoutBank>, Problem> {
    let mut list = Err(rails::unavailable());
    for rail in quotes::usable_rails(app, "withdrawal", currency).await? {
        list = banks(app, rail, currency).await;
        if list.is_ok() {
            break;
        }
    }
    let bank =
        |it: &Bank| PayoutBank { code: it.code.clone(), name: it.name.clone(), is_member: false };
    Ok(list?.iter().map(bank).collect())
}

async fn list_services(
    Call { app, by, .. }: Call,
    query: CatalogueQuery,
    page: Page,
) -> Result<Paged<AirtimeServices>, Problem> {
    let mut list = airtime_services(&app, by.account(query.account.as_deref())?.1.currency).await?;
    let next = page.cut(&mut list.services, |it| it.id.clone())?;
    Ok(paged(list, next))
}

pub async fn airtime_services(
    app: &Service,
    currency: Currency,
) -> Result<AirtimeServices, Problem> {
    let usable = quotes::usable_rails(app, "airtime", currency).await?;
    let list = services(app, usable.first().ok_or_else(rails::unavailable)?, currency).await?;
    let service = |it: MobileService| AirtimeService {
        id: it.id,
        name: it.name,
        min_minor: it.min_minor,
        max_minor: it.max_minor,
        products: (it.products.into_iter())
            .map(|it| DataPlan { id: it.id, name: it.name, price_minor: it.price_minor })
            .collect(),
    };
    Ok(AirtimeServices {
        currency: currency.code(),
        services: list.iter().cloned().map(service).collect(),
    })
}

pub(super) fn parse_account_number(text: &str) -> Result<String, Problem> {
    let typed = hundi_service::pasted::pasted(text);
    let account: String =
        typed.chars().filter(|it| !it.is_whitespace() && *it != '-').map(plain_digit).collect();
    if !(1..=ACCOUNT_CHARS_MAX).contains(&account.len())
        || !account.bytes().all(|it| it.is_ascii_alphanumeric())
    {
        let detail = "the account number must have only digits and letters: check it";
        return Err(Problem::input(detail).with_code(ErrorCode::NoBankAccount));
    }
    Ok(account)
}

/// Returns the names of an account's owner and of its bank.
pub(super) async fn find_owner(
    app: &Service,
    (rail, currency): (&Rail, Currency),
    code: &str,
    account: &str,
) -> Result<(String, String), Problem> {
    let banks = banks(app, rail, currency).await?;
    let bank = banks.iter().find(|it| it.code == code).ok_or_else(|| {
        Problem::input("there is no bank with this code: choose one from the list")
            .with_code(ErrorCode::NoBank)
    })?;
    let (code, account) = (code.to_owned(), account.to_owned());
    let owner = rails::look_up(app, &rail.name, move |it| it.account_name(&code, &account)).await;
    if let Err(error) = &owner {
        outages::check_look_up(app, &rail.name, &currency.code(), error).await;
    }
    let owner = owner.map_err(|_| rails::unavailable())?.ok_or_else(|| {
        Problem::not_found(format!("{} has no account with this number: check it", bank.name))
            .with_code(ErrorCode::NoBankAccount)
    })?;
    Ok((owner, bank.name.clone()))
}

/// Asks a member bank, or the preferred provider, for the name on an account.
pub async fn account_name(
    app: &Service,
    currency: Currency,
    bank: &str,
    account: &str,
) -> Result<String, Problem> {
    let members = payees::chosen(app, Some(bank));
    if !members.is_empty() {
        let credit = Credit {
            payee: account.to_owned(),
            code: None,
            currency: currency.code(),
            minor: 1,
            refund_of: None,
        };
        return Ok(payees::find(app, members, &credit).await?.1.name);
    }
    let usable = quotes::usable_rails(app, "withdrawal", currency).await?;
    let rail = *usable.first().ok_or_else(rails::unavailable)?;
    Ok(find_owner(app, (rail, currency), bank, &parse_account_number(account)?).await?.0)
}
