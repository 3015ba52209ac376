//! Reports the limits in force in each currency, and warns where its defaults do not fit it.

use super::Policy;
use hundi_gateway_runtime::config::limits::{Limits, default_rules, to_minor_units};
use hundi_gateway_service::Service;
use hundi_gateway_service::command::{Call, Command, find};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::rbac::approval_threshold_minor;
use hundi_gateway_storage::db::currency_bounds;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role;
use hundi_ledger::money::Currency;
use hundi_service::money::parse_currency;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use utoipa::{IntoParams, ToSchema};

pub(super) fn commands() -> Vec<Command> {
    vec![find("/v1/risk/limits", "Get the limits of each currency", show).scopes(&[Read])]
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct CurrencyQuery {
    /// A currency code, such as `IDR`. Defaults to all that the bank uses.
    currency: Option<String>,
}

/// The limits in force.
#[derive(Serialize, ToSchema)]
struct LimitsByCurrency {
    /// The setting `limit_defaults`: `rupee` or `local`.
    defaults: &'static str,
    /// The limits by currency code.
    currencies: BTreeMap<String, CurrencyLimits>,
    /// Names the currencies whose defaults do not follow their worth, and the setting to add.
    warning: Option<String>,
}

/// The limits of one currency.
#[derive(Serialize, ToSchema)]
struct CurrencyLimits {
    /// The amount that counts as 1,000 rupees, in major units. Null if rupee figures apply
    /// unchanged.
    per_1000_inr: Option<u32>,
    /// The per-payment limits of KYC tiers 0, 1 and 2. Tier 3 is unlimited.
    tier_max_minor: Vec<u64>,
    /// The bank's maximum for one offline payment. Null if only the KYC tier sets one.
    offline_payment_max_minor: Option<u64>,
    /// The bank's maximum for one device's offline limit. Null if there is none.
    offline_limit_max_minor: Option<u64>,
    /// The ceiling of cover for each device of a verified merchant.
    merchant_cover_minor: u64,
    /// The advance for each covered device of a verified merchant.
    merchant_advance_minor: u64,
    /// The smallest voucher that a customer can create.
    voucher_min_minor: u64,
    /// The largest voucher that a customer can create.
    voucher_max_minor: u64,
    /// The amount above which staff need a second person's approval.
    second_person_above_minor: u64,
    /// The same threshold for tellers.
    teller_alone_up_to_minor: u64,
    /// Score-based offline limits, as `SCORE:LIMIT` pairs in major units.
    limit_tiers: String,
    /// For each fraud rule, the amount up to which payments are exempt.
    rules_above_minor: BTreeMap<String, u64>,
}

async fn show(Call { app, .. }: Call, query: CurrencyQuery) -> Result<LimitsByCurrency, Problem> {
    let mut currencies = match query.currency {
        Some(code) => vec![parse_currency(&code).map_err(Problem::input)?],
        None => in_use(&app).await?,
    };
    if currencies.is_empty() {
        currencies.extend(parse_currency("INR").ok());
    }
    let policy = Policy::current(&app).await?;
    Ok(LimitsByCurrency {
        defaults: if app.state.limits.is_local { "local" } else { "rupee" },
        currencies: currencies.iter().map(|it| (it.code(), render(&app, &policy, *it))).collect(),
        warning: warning(&app, &currencies),
    })
}

fn render(app: &Service, policy: &Policy, currency: Currency) -> CurrencyLimits {
    let limits = app.state.limits.of(currency);
    let [voucher_min_minor, voucher_max_minor] = limits.voucher_range(currency);
    let rules = default_rules().map(|it| limits.stored_rule(policy.rule(it)));
    CurrencyLimits {
        per_1000_inr: limits.scale,
        tier_max_minor: limits.tier_max.map(|it| to_minor_units(it, currency)).into(),
        offline_payment_max_minor: limits.offline_max[0].map(|it| to_minor_units(it, currency)),
        offline_limit_max_minor: limits.offline_max[1].map(|it| to_minor_units(it, currency)),
        merchant_cover_minor: to_minor_units(limits.merchant_cover, currency),
        merchant_advance_minor: to_minor_units(limits.merchant_advance, currency),
        voucher_min_minor,
        voucher_max_minor,
        second_person_above_minor: approval_threshold_minor(app, Role::Reviewer, currency),
        teller_alone_up_to_minor: approval_threshold_minor(app, Role::Teller, currency),
        limit_tiers: limits.tiers.to_string(),
        rules_above_minor: rules
            .map(|it| (it.name().to_owned(), to_minor_units(it.above, currency)))
            .collect(),
    }
}

/// Returns the currencies in the books, without scanning the accounts. A currency in which no money
/// has moved may be missing if the bank has several others.
pub(super) async fn in_use(app: &Service) -> Result<Vec<Currency>, Problem> {
    let posted = app.bank.ask(|bank| bank.books().currencies().collect::<BTreeSet<_>>());
    let mut all = posted.await?;
    all.extend(app.with_db(currency_bounds).await?);
    Ok(all.into_iter().collect())
}

/// Returns the limits to show where a response has room for one currency: those of the bank's only
/// currency, or else the shared ones.
pub(super) fn representative<'a>(app: &'a Service, in_use: &[Currency]) -> &'a Limits {
    match in_use {
        [only] => app.state.limits.of(*only),
        _ => &app.state.limits.shared,
    }
}

fn warning(app: &Service, currencies: &[Currency]) -> Option<String> {
    let table = &app.state.limits;
    let warn = |applies: fn(&Limits) -> bool, state: &str, choice: &str| {
        let found = currencies.iter().filter(|it| applies(table.of(**it)));
        let codes: Vec<String> = found.map(Currency::code).collect();
        let first = codes.first()?;
        Some(format!(
            "the default limits for {} are {state}: set {choice}currency_limits.{first}.per_1000_inr in gateway.toml (docs/operating/currencies.md)",
            codes.join(", ")
        ))
    };
    let choice = if table.is_local { "" } else { "limit_defaults = \"local\" or " };
    let unscaled = warn(|it| it.scale.is_none(), "rupee figures", choice);
    let cautious = warn(|it| it.is_cautious, "very low", "");
    unscaled.into_iter().chain(cautious).reduce(|first, second| format!("{first}; {second}"))
}

/// Logs a warning if the bank uses a currency whose default limits do not follow its worth.
pub async fn warn_of_unfit_defaults(app: &Service) {
    if let Some(text) = warning(app, &in_use(app).await.unwrap_or_default()) {
        tracing::warn!("{text}");
    }
}
