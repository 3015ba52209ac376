//! Price quotes for external payments: chooses the payment providers (rails), and fixes the fee and
//! exchange rate for a short time.

mod destinations;
mod members;

use super::outages::Availability;
use super::{driver, rails, rates, render_terms};
use hundi_gateway_payments::accounts::debts;
use hundi_gateway_runtime::config::rails::{BOOKS, Rail};
use hundi_gateway_service::current_customer::{Call, Customer, find_open_account};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::toggles;
use hundi_gateway_service::{Service, random};
use hundi_gateway_storage::db::external::{Bill, Details, QUOTES, Quote, Route, Terms};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::house::House;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::external::{Fallback, Kind, NewQuote, Quote as QuoteResponse};
use hundi_gateway_types::dto::rails::Tariff;
use hundi_journal::account::CustomerId;
use hundi_ledger::money::{Amount, Currency};
use hundi_rails::Destination;
use hundi_service::money::show;
use serde_json::json;

/// Maximum number of providers for one payment, including fallbacks.
pub(super) const ROUTES_MAX: usize = 3;
/// Lifetime of a price quote that involves no currency exchange.
const QUOTE_SECONDS: u64 = 600;
/// How long an expired quote is kept, so that a client can still be told that it was already used.
const RETENTION_SECONDS: u64 = 86_400;

/// A request for a quote, with the paying account resolved.
struct Query<'a> {
    app: &'a Service,
    me: &'a Customer,
    body: &'a NewQuote,
    account: CustomerId,
    currency: Currency,
}

/// A payment before its conversion to the account's currency.
struct Plan<'a> {
    /// The payee's currency and amount.
    receive: (Currency, u64),
    /// The amount to debit, in minor units, if the request fixes that side of a currency exchange.
    sell_minor: Option<u64>,
    way: Way<'a>,
    to_name: String,
    to_detail: String,
}

/// The terms of a merchant code that still apply when its quote is executed.
#[derive(Default)]
struct CodeTerms {
    bill: Option<Bill>,
    bill_number: Option<String>,
    /// The last second in which the code is valid.
    expires_at: Option<u64>,
}

enum Way<'a> {
    Books(CustomerId),
    Rails(Vec<Candidate<'a>>),
}

/// A payment provider (rail) that can carry the payment, with its fees.
struct Candidate<'a> {
    rail: &'a Rail,
    tariff: &'a Tariff,
    destination: Destination,
}

pub(super) async fn create(call: Call, body: NewQuote) -> Result<QuoteResponse, Problem> {
    let query = Query::new(&call, &body).await?;
    let (plan, code) = destinations::plan(&query).await?;
    store(&query, plan, code).await
}

/// Prices a payment to an account of this bank, for a compatibility API. The amount is in the
/// currency of either account.
pub async fn create_on_books(
    call: Call,
    [from, to]: [CustomerId; 2],
    (currency, minor): (Currency, u64),
) -> Result<QuoteResponse, Problem> {
    let body = json!({ "type": Kind::Qr, "account": from.to_string() });
    let body = serde_json::from_value(body).map_err(Problem::internal)?;
    let query = Query::new(&call, &body).await?;
    let plan = query.on_books(to, minor, String::new()).await?;
    let sell_minor = (plan.receive.0 != currency).then_some(minor);
    if sell_minor.is_some() && query.currency != currency {
        let detail = format!("neither the payer nor the payee has an account in {currency}");
        return Err(Problem::conflict(detail).with_code(ErrorCode::OtherCurrency));
    }
    store(&query, Plan { sell_minor, ..plan }, CodeTerms::default()).await
}

/// Returns the fee for `service` to users of this e-wallet, by the tariff nearest to the amount.
pub fn fee(
    app: &Service,
    service: &str,
    wallet: &str,
    (currency, minor): (&str, u64),
) -> Option<u64> {
    let rails = app.rails.rails.iter();
    let tariffs = rails.filter_map(|it| tariff(it, service, (currency, minor), Some(wallet)));
    Some(tariffs.min_by_key(|it| it.distance(minor))?.fee(minor))
}

/// Returns a provider's tariff for a service: the band that holds the amount, or else the nearest.
/// Tariffs specific to the payer's e-wallet replace the general ones.
fn tariff<'a>(
    rail: &'a Rail,
    service: &str,
    (currency, minor): (&str, u64),
    wallet: Option<&str>,
) -> Option<&'a Tariff> {
    let all = rail.tariffs.iter().filter(|it| it.service == service && it.currency == currency);
    all.filter(|it| it.wallet.is_none() || it.wallet.as_deref() == wallet)
        .min_by_key(|it| (it.wallet.is_none(), it.distance(minor)))
}

async fn store(
    query: &Query<'_>,
    plan: Plan<'_>,
    code: CodeTerms,
) -> Result<QuoteResponse, Problem> {
    let (app, account, mut quote) = (query.app, query.account, price(query, plan).await?);
    check_debts(app, &quote.terms, quote.routes[0].total_minor).await?;
    (quote.bill, quote.bill_number) = (code.bill, code.bill_number);
    quote.expires_at = quote.expires_at.min(code.expires_at.unwrap_or(u64::MAX).saturating_add(1));
    let mut id = random()?;
    id[..5].copy_from_slice(&expiry_prefix(quote.expires_at));
    let insert = QUOTES.adding(&id, Some(account.0), &quote)?;
    app.with_db(move |db| db.change(&[insert])).await?;

    let Quote { terms, routes, details, expires_at, .. } = &quote;
    let fallback = routes[1..].iter().map(|it| Fallback {
        rail: it.rail.clone(),
        fee_minor: it.total_minor - terms.amount_minor,
        total_minor: it.total_minor,
    });
    let exchange = app.rails.exchange.as_ref().filter(|_| terms.is_converted());
    Ok(QuoteResponse {
        id: PaymentId(id).to_string(),
        status: "open",
        created_at: quote.created_at,
        expires_at: *expires_at,
        expires: *expires_at,
        terms: render_terms(terms, routes[0].total_minor, details),
        rail: routes[0].rail.clone(),
        markup_basis_points: exchange.map(|it| it.markup_basis_points),
        fallback: fallback.collect(),
    })
}

/// Refuses to send through a rail, or to exchange, money that the account owes the bank. Such a
/// payment can spend recalled offline money before the debt is collected from it.
pub(super) async fn check_debts(
    app: &Service,
    terms: &Terms,
    total_minor: u64,
) -> Result<(), Problem> {
    if terms.kind.is_inbound() || (terms.payee.is_some() && terms.kind != Kind::Exchange) {
        return Ok(());
    }
    let currency = driver::currency(&terms.currency)?;
    debts::check_covered(app, CustomerId(terms.account), (currency, total_minor)).await
}

fn expiry_prefix(at: u64) -> [u8; 5] {
    std::array::from_fn(|index| at.to_be_bytes()[3 + index])
}

pub(super) async fn prune(app: &Service, now: u64) -> Result<(), Problem> {
    let delete = QUOTES.forgetting_before(&expiry_prefix(now.saturating_sub(RETENTION_SECONDS)));
    app.with_db(move |db| db.change(&[delete]).map(drop)).await
}

async fn price(query: &Query<'_>, plan: Plan<'_>) -> Result<Quote, Problem> {
    let Query { app, currency, .. } = *query;
    let Plan { receive: (theirs, mut receive_minor), sell_minor, way, to_name, to_detail } = plan;
    let rates =
        if theirs == currency { None } else { Some(rates::quote(app, currency, theirs).await?) };
    let too_large = |_| Problem::from(hundi_ledger::money::AmountError);
    if let (Some(minor), Some([_, rate])) = (sell_minor, &rates) {
        receive_minor = rate.sell(minor).map_err(too_large)?;
    }
    if Amount::new(receive_minor)?.is_zero() {
        let detail = format!("this amount is worth less than {}: enter more", show(1, theirs));
        return Err(Problem::input(detail).with_code(ErrorCode::Amount));
    }
    let convert = |minor: u64, is_marked_up: bool| {
        let rate = rates.as_ref().map(|it| &it[usize::from(is_marked_up)]);
        let minor = rate.map_or(Ok(minor), |it| it.buy(minor)).map_err(too_large)?;
        Ok::<_, Problem>(Amount::new(minor)?.minor())
    };
    let amount_minor = sell_minor.map_or_else(|| convert(receive_minor, true), Ok)?;
    let route = |rail: &str, total_minor| Route {
        rail: rail.to_owned(),
        reference: String::new(),
        total_minor,
        sends: 0,
        failure: None,
    };
    let (mut routes, mut destinations, mut payee) = (Vec::new(), Vec::new(), None);
    match way {
        Way::Books(to) => {
            check_books(query, to, (theirs, receive_minor)).await?;
            routes.push(route(BOOKS, amount_minor));
            payee = Some(to.0);
        }
        Way::Rails(candidates) => {
            driver::open_house(app, House::Transit, currency).await?;
            for Candidate { rail, tariff, destination } in candidates {
                let total = receive_minor.saturating_add(tariff.fee(receive_minor));
                routes.push(route(&rail.name, convert(total, true)?));
                destinations.push(destination);
            }
        }
    }
    let exchange = app.rails.exchange.as_ref().filter(|_| rates.is_some());
    let now = app.clock.now();
    Ok(Quote {
        created_at: now,
        expires_at: now + exchange.map_or(QUOTE_SECONDS, |it| it.quote_seconds),
        terms: Terms {
            kind: query.body.kind,
            account: query.account.0,
            currency: currency.code(),
            amount_minor,
            cost_minor: convert(receive_minor, false)?,
            receive_currency: theirs.code(),
            receive_minor,
            rate: rates.as_ref().map(|[_, rate]| rate.to_string()),
            payee,
        },
        routes,
        details: Details { destinations, to_name, to_detail, ..Details::default() },
        used_by: None,
        bill: None,
        bill_number: None,
    })
}

fn same_account() -> Problem {
    Problem::input("an account cannot pay itself: choose another payee")
        .with_code(ErrorCode::SameAccount)
}

async fn check_books(
    query: &Query<'_>,
    to: CustomerId,
    (theirs, minor): (Currency, u64),
) -> Result<(), Problem> {
    let Query { app, body, account, currency, .. } = *query;
    if to == account {
        return Err(same_account());
    }
    if body.rail.as_deref().is_some_and(|it| it != BOOKS) {
        let detail = "this payment stays inside the bank: omit `rail`";
        return Err(Problem::conflict(detail).with_code(ErrorCode::NoRail));
    }
    if !toggles::is_rail_on(app, BOOKS).await? {
        return Err(rails::unavailable());
    }
    if theirs != currency {
        driver::open_house(app, House::Exchange, currency).await?;
        check_liquidity(app, theirs, minor).await?;
    }
    Ok(())
}

pub(super) async fn check_liquidity(
    app: &Service,
    currency: Currency,
    minor: u64,
) -> Result<(), Problem> {
    if rates::liquidity(app, currency).await? >= minor {
        return Ok(());
    }
    let detail =
        format!("the bank cannot sell so much {currency} just now: enter less, or try again later");
    Err(Problem::conflict(detail).with_code(ErrorCode::NoLiquidity))
}

/// Lists the providers that offer a service and currently accept payments, in order of preference.
pub(super) async fn usable_rails<'a>(
    app: &'a Service,
    service: &str,
    currency: Currency,
) -> Result<Vec<&'a Rail>, Problem> {
    let offers = |it: &Tariff| it.service == service && it.currency == currency.code();
    let mut all = app.rails.providers();
    all.retain(|it| it.tariffs.iter().any(offers));
    if all.is_empty() {
        return Err(not_offered(service, currency));
    }
    let availability = Availability::load(app).await?;
    all.retain(|it| availability.allows(app, &it.name, service == "deposit", &currency.code()));
    Ok(all)
}

fn not_offered(service: &str, currency: Currency) -> Problem {
    let what = match service {
        "deposit" => "online deposits",
        "withdrawal" => "withdrawals to other banks",
        "airtime" => "airtime",
        scheme => &format!("payments of {scheme} codes"),
    };
    Problem::conflict(format!("the bank does not offer {what} in {currency}: pay another way"))
        .with_code(ErrorCode::NoRail)
}

impl<'a> Query<'a> {
    async fn new(Call { app, by: me, .. }: &'a Call, body: &'a NewQuote) -> Result<Self, Problem> {
        app.cache.check_lookup_rate(&me.key)?;
        let (account, row) = me.account(body.account.as_deref())?;
        Ok(Self { app, me, body, account: *account, currency: row.currency })
    }

    /// Chooses the providers that can pay the amount `minor`, best first, given the services that
    /// reach the payee.
    async fn candidates(
        &self,
        name: &str,
        (currency, minor): (Currency, u64),
        services: Vec<(&str, Destination)>,
    ) -> Result<Vec<Candidate<'a>>, Problem> {
        let Query { app, body, .. } = *self;
        let wallet = body.wallet.as_ref().map(|it| it.to_lowercase()).or(app.rails.wallet.clone());
        let (code, is_deposit) = (currency.code(), body.kind == Kind::Deposit);
        let mut all: Vec<Candidate> = Vec::new();
        for (service, destination) in services {
            for rail in app
                .rails
                .providers()
                .into_iter()
                .filter(|it| body.rail.as_ref().is_none_or(|name| *name == it.name))
            {
                // List each provider only once: it identifies the payment by one reference, so it
                // cannot be its own fallback.
                if let Some(tariff) = tariff(rail, service, (&code, minor), wallet.as_deref())
                    && !all.iter().any(|it| it.rail.name == rail.name)
                {
                    all.push(Candidate { rail, tariff, destination: destination.clone() });
                }
            }
        }
        let nearest = all.iter().map(|it| it.tariff).min_by_key(|it| it.distance(minor));
        let nearest = nearest.ok_or_else(|| not_offered(name, currency))?;
        check_range(minor, currency, nearest.min_minor, nearest.max_minor)?;
        let availability = Availability::load(app).await?;
        all.retain(|it| {
            it.tariff.distance(minor) == 0
                && availability.allows(app, &it.rail.name, is_deposit, &code)
        });
        all.truncate(if is_deposit { 1 } else { ROUTES_MAX });
        Some(all).filter(|it| !it.is_empty()).ok_or_else(rails::unavailable)
    }

    /// Plans a payment to an open account of this bank.
    async fn on_books(
        &self,
        to: CustomerId,
        minor: u64,
        to_detail: String,
    ) -> Result<Plan<'a>, Problem> {
        let row = find_open_account(self.app, to).await?.ok_or_else(|| {
            Problem::conflict("the payee's account was closed: ask its owner how to pay them now")
                .with_code(ErrorCode::Closed)
        })?;
        let (receive, way) = ((row.currency, minor), Way::Books(to));
        Ok(Plan { receive, sell_minor: None, way, to_name: row.name, to_detail })
    }
}

pub(super) fn check_range(
    minor: u64,
    currency: Currency,
    min: u64,
    max: Option<u64>,
) -> Result<(), Problem> {
    let (code, word, limit) = match max {
        _ if minor < min => (ErrorCode::BelowMinimum, "least", min),
        Some(max) if minor > max => (ErrorCode::AboveMaximum, "most", max),
        _ => return Ok(()),
    };
    Err(Problem::input(format!("the amount must be at {word} {}", show(limit, currency)))
        .with_code(code)
        .with_params(json!({ "limit_minor": limit, "currency": currency.code() })))
}
