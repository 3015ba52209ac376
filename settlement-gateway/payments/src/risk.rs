//! Risk scoring: account scores, score-based offline limits and fraud rules
//! (docs/operating/risk.md).
//!
//! [`hundi_risk`] computes the scores. This module supplies its inputs from the journal and the
//! database.

pub mod auto_limits;
pub mod currency_limits;
mod flow_rules;
pub mod fraud_screening;
pub(crate) mod held_payments;
mod history;
mod models;
pub mod monitoring;
pub mod reviews;
mod rules;

use crate::accounts::manage;
use hundi_gateway_runtime::config::limits::Limits;
use hundi_gateway_service::Service;
use hundi_gateway_service::cache::TtlCache;
use hundi_gateway_service::command::{Call, Command, change, read};
use hundi_gateway_service::domain_state::DomainState;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::risk::{self, StoredRule};
use hundi_gateway_storage::journal::AccountRow;
use hundi_gateway_types::dto::integrations::ApiScope::{Manage, Read};
use hundi_gateway_types::dto::risk::{
    DeviceLimit, LimitExplanation, NextLimit, Points, Reason, Risk, SetPlace,
};
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_journal::account::CustomerId;
use hundi_ledger::id::AuthorId;
use hundi_ledger::money::{Amount, Currency};
use hundi_risk::card::Card;
use hundi_risk::facts::{Facts, Input};
use hundi_risk::flows::{FlowKind, FlowRule};
use hundi_risk::life::MONTH;
use hundi_risk::limit::{LimitImprovement, disclosed_inputs};
use hundi_risk::place::Place;
use hundi_risk::rules::{Action, Kind, Rule};
use hundi_service::money::{decimals, show as format_amount};
use std::sync::Arc;
use tokio::sync::{Mutex, Notify};

pub fn commands() -> Vec<Command> {
    let own = [
        read("/v1/accounts/{id}/risk", "Get an account's risk score and limit", show)
            .scopes(&[Read]),
        change(Reviewer, "/v1/accounts/{id}/place", "Set a shop's location", set_location)
            .scopes(&[Manage]),
    ];
    own.into_iter()
        .chain(rules::commands())
        .chain(flow_rules::commands())
        .chain(currency_limits::commands())
        .chain(models::commands())
        .chain(reviews::commands())
        .collect()
}

/// Locks and signals shared by the risk handlers and background jobs of one gateway.
#[derive(Debug, Default)]
pub(crate) struct RiskState {
    /// Striped locks that serialise screening per payer, so that concurrent payments cannot bypass
    /// velocity rules.
    payer_locks: [Mutex<()>; 32],
    /// Allows only one full journal scan at a time.
    scan_lock: Mutex<()>,
    /// Wakes the limit refresh job when another scoring model is activated.
    model_changed: Notify,
}

/// The bank's risk policy: its fraud rules and the active scorecard.
#[derive(Debug)]
pub(crate) struct Policy {
    rules: Vec<StoredRule>,
    flow_rules: Vec<FlowRule>,
    model: u32,
    scorecard: Card,
}

/// The cached policy, with the cache generation at which it was loaded.
struct PolicyCache(TtlCache<(), (u64, Arc<Policy>)>);

impl DomainState for PolicyCache {
    fn new(app: &Service) -> Self {
        Self(app.cache.short_lived())
    }
}

impl Policy {
    /// Returns the current policy, cached. A change made through another gateway is visible within
    /// a second.
    async fn current(app: &Service) -> Result<Arc<Self>, Problem> {
        let (changes, PolicyCache(cache)) = (app.state.cache_generation(), app.domain());
        if let Some((_, cached)) = cache.get(&()).filter(|it| it.0 == changes) {
            return Ok(cached);
        }
        let read = app.with_db(|db| {
            let model = risk::active_model(db)?;
            let card = risk::load_scorecard(db, model)?.unwrap_or_else(Card::usual);
            Ok(Arc::new(Self {
                rules: risk::rules(db)?,
                flow_rules: risk::flow_rules(db)?,
                model,
                scorecard: card,
            }))
        });
        let policy = read.await?;
        cache.insert((), (changes, Arc::clone(&policy)));
        Ok(policy)
    }

    fn enabled_rules(&self) -> impl Iterator<Item = &StoredRule> {
        self.rules.iter().filter(|it| it.rule.action != Action::Off)
    }

    /// Returns the configured rule of the same name as `default`, or else `default`.
    fn rule(&self, default: Rule) -> StoredRule {
        let stored = self.rules.iter().find(|it| it.rule.name() == default.name());
        stored.copied().unwrap_or(StoredRule { rule: default, after: 0, has_default_amount: true })
    }

    fn flow_rule(&self, kind: FlowKind) -> FlowRule {
        self.flow_rules.iter().find(|it| it.rule == kind).copied().unwrap_or(FlowRule::usual(kind))
    }

    /// Returns the active scorecard. Only the default one is scaled to the currency: a trained one
    /// has learned its amounts from the bank's payments.
    fn card<'a>(&'a self, limits: &'a Limits) -> &'a Card {
        if self.model == 0 { &limits.scorecard } else { &self.scorecard }
    }
}

/// Returns whether the UI should request the payer's location: only if the fraud rule on
/// payer-to-shop distance is enabled and `shop`, if given, has a location.
pub async fn needs_location(app: &Service, shop: Option<CustomerId>) -> Result<bool, Problem> {
    let is_on =
        Policy::current(app).await?.rule(Rule::usual(Kind::Distance)).rule.action != Action::Off;
    let Some(shop) = shop.filter(|_| is_on) else { return Ok(is_on) };
    Ok(app.with_db(move |db| risk::place(db, &shop)).await?.is_some())
}

fn to_minor_units(major: u32, currency: Currency) -> Amount {
    Amount::new(u64::from(major) * 10_u64.pow(decimals(currency))).unwrap_or(Amount::MAX)
}

/// An account's current scoring inputs and the offline limit that they qualify for.
struct Assessment {
    policy: Arc<Policy>,
    facts: Facts,
    allowed: Amount,
}

async fn assess(
    app: &Service,
    account: CustomerId,
    currency: Currency,
) -> Result<Assessment, Problem> {
    let (policy, account_history) =
        (Policy::current(app).await?, history::load(app, account, currency, MONTH).await?);
    let facts = account_history.at(app.clock.now()).facts();
    let limits = app.state.limits.of(currency);
    let allowed = to_minor_units(limits.tiers.limit(policy.card(limits), &facts), currency);
    Ok(Assessment { policy, facts, allowed })
}

async fn show(Call { app, at: account, .. }: Call) -> Result<Risk, Problem> {
    let (account, row) = manage::find(&app, &account).await?;
    render(&app, account, row).await
}

/// Builds an account's risk report. Also refreshes its score-based limits, so that the wallet, the
/// back office and the report agree.
pub async fn render(app: &Service, account: CustomerId, row: AccountRow) -> Result<Risk, Problem> {
    let currency = row.currency;
    let Assessment { policy, facts, allowed } = assess(app, account, currency).await?;
    if let Err(problem) = auto_limits::apply_limit(app, account, allowed).await {
        tracing::debug!(?problem, "failed to refresh a score-based limit; will retry");
    }
    let held = app.bank.ask(move |bank| {
        let held = manage::render(bank, &account, &row);
        let works =
            |it: &AuthorId| bank.authors().get(&it.key).is_some_and(|it| it.freeze.is_none());
        let devices = manage::devices(bank, &account).into_iter().filter(works).map(|it| it.key);
        (held.balance_minor.saturating_add(held.reserved_minor), devices.collect())
    });
    let (money, devices) = held.await?;
    let standings = auto_limits::load_limits(app, Some(devices)).await?;
    let by_score = auto_limits::score_based(app, &standings).await?;
    let devices = standings.iter().map(|(key, standing)| DeviceLimit {
        author: AuthorId { bank: app.number, key: *key }.to_string(),
        limit_minor: standing.limit.minor(),
        by_score: by_score.contains(key),
    });
    let reason =
        |input: Input| Reason { input, value: facts[input], text: input.words(facts[input]) };
    let next = |(way, days, limit): (&str, _, Amount)| NextLimit {
        way: way.to_owned(),
        days,
        limit_minor: limit.minor(),
    };
    let limits = app.state.limits.of(currency);
    let card = policy.card(limits);
    let way = limits.tiers.next(card, &facts).map(|(way, limit)| match way {
        LimitImprovement::Cleared => ("cleared", None, to_minor_units(limit, currency)),
        LimitImprovement::Identity => ("identity", None, to_minor_units(limit, currency)),
        LimitImprovement::Days(days) => ("days", Some(days), to_minor_units(limit, currency)),
    });
    let why = LimitExplanation {
        currency: currency.code(),
        limit_minor: allowed.minor().min(money),
        reasons: disclosed_inputs(card, &facts).map(reason).collect(),
        next: (money < allowed.minor()).then_some(("money", None, allowed)).or(way).map(next),
    };
    let points = |input| Points { reason: reason(input), points: card.points(input, facts[input]) };
    let place = app.with_db(move |db| risk::place(db, &account)).await?;
    Ok(Risk {
        account: account.to_string(),
        score: card.score(&facts).number(),
        model: policy.model,
        allowed_minor: allowed.minor(),
        says: describe_limit(&why, currency),
        why,
        base: card.base,
        inputs: Input::ALL.map(points).into(),
        devices: devices.collect(),
        place: place.map(|it| it.to_string()),
    })
}

fn describe_limit(
    LimitExplanation { limit_minor, reasons, next, .. }: &LimitExplanation,
    currency: Currency,
) -> String {
    let reasons: Vec<&str> = reasons.iter().map(|it| &*it.text).collect();
    let now =
        format!("Your limit is {}: {}.", format_amount(*limit_minor, currency), reasons.join(", "));
    next.as_ref().map_or(now.clone(), |next| {
        format!("{now} {}", describe_next_limit(next, |it| format_amount(it, currency)))
    })
}

/// Formats a sentence that tells the customer how to qualify for a higher limit.
pub fn describe_next_limit(
    NextLimit { way, days, limit_minor }: &NextLimit,
    show: impl Fn(u64) -> String,
) -> String {
    let how = match (way.as_str(), days) {
        (_, Some(1)) => "Tomorrow".to_owned(),
        (_, Some(days)) => format!("In {days} days"),
        ("money", _) => "With enough money in your account".to_owned(),
        ("identity", _) => "Once your identity is verified,".to_owned(),
        _ => "If the bank finds nothing wrong,".to_owned(),
    };
    format!("{how} it becomes {}.", show(*limit_minor))
}

async fn set_location(
    Call { app, at: account, .. }: Call,
    body: SetPlace,
) -> Result<Risk, Problem> {
    let text = body.place.filter(|it| !it.trim().is_empty());
    let place = text.map(|it| it.parse::<Place>()).transpose().map_err(Problem::input)?;
    let (account, row) = manage::find_open(&app, &account).await?;
    app.with_db(move |db| risk::set_place(db, &account, place)).await?;
    render(&app, account, row).await
}
