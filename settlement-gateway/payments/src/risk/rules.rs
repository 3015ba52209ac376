//! Fraud rules: configuration, and backtesting against the last 30 days of payments.

use super::history::Histories;
use super::{Policy, currency_limits, history};
use data_encoding::HEXLOWER;
use hundi_gateway_runtime::config::limits::Limits;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, change, find, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::recovery_records::{Fact, record};
use hundi_gateway_service::{Service, blocking};
use hundi_gateway_storage::db::risk::{self, RuleChange, StoredRule};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::risk::{
    ChangeLargeRule, ChangeRule, Policy as PolicyResponse, ReviewCause, SetRule, State, Trial,
    TrialCount,
};
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_journal::account::CustomerId;
use hundi_ledger::money::Currency;
use hundi_risk::flows::FlowKind;
use hundi_risk::life::{MONTH, PaymentSource};
use hundi_risk::rules::{Action, Attempt, HORIZON, Kind, Rule};
use std::collections::BTreeSet;
use std::sync::Arc;

pub(super) fn commands() -> Vec<Command> {
    vec![
        read("/v1/risk", "Get the scorecard, fraud rules and models", |call: Call| async move {
            show(&call.app).await
        })
        .scopes(&[Read]),
        change(Reviewer, "/v1/risk/rule", "Set a fraud rule", set).scopes(MANAGE_FUNDS).audited(),
        change(Reviewer, "/v1/risk/large", "Hold or refuse payments above an amount", set_large)
            .scopes(MANAGE_FUNDS)
            .audited(),
        find("/v1/risk/trial", "Backtest a rule on the last 30 days", backtest)
            .scopes(&[Read])
            .requires_role(Reviewer),
    ]
}

/// Describes a rule. If its amount differs between the bank's currencies, the text lists each.
fn render_rule(app: &Service, in_use: &[Currency], stored: StoredRule) -> SetRule {
    let rule = currency_limits::representative(app, in_use).stored_rule(stored);
    let above = |currency: &Currency| app.state.limits.of(*currency).stored_rule(stored).above;
    if in_use.iter().all(|it| above(it) == rule.above) {
        return SetRule { text: rule.words(), rule };
    }
    let amounts: Vec<String> = in_use.iter().map(|it| format!("{} {it}", above(it))).collect();
    let condition = Rule { above: 0, ..rule }.words();
    SetRule { text: format!("{condition}, above {}", amounts.join(", ")), rule }
}

pub(super) async fn show(app: &Service) -> Result<PolicyResponse, Problem> {
    let policy = Policy::current(app).await?;
    let in_use = currency_limits::in_use(app).await?;
    let limits = currency_limits::representative(app, &in_use);
    let large = render_rule(app, &in_use, policy.rule(Rule::LARGE));
    let flow_rules = FlowKind::ALL.iter().map(|it| policy.flow_rule(*it).into()).collect();
    Ok(PolicyResponse {
        model: policy.model,
        card: policy.card(limits).clone(),
        tiers: limits.tiers.to_string(),
        rules: Kind::ALL
            .map(|kind| render_rule(app, &in_use, policy.rule(Rule::usual(kind))))
            .into(),
        models: app.with_db(risk::models).await?,
        large,
        flow_rules,
    })
}

fn apply_change(policy: &Policy, update: ChangeRule) -> Result<StoredRule, Problem> {
    let is_large = update.rule == Kind::Amount && update.threshold == Some(Rule::LARGE.threshold);
    let stored = policy.rule(if is_large { Rule::LARGE } else { Rule::usual(update.rule) });
    let was = stored.rule;
    let rule = Rule {
        action: update.action.unwrap_or(was.action),
        threshold: update.threshold.unwrap_or(was.threshold),
        until: update.until.or(was.until),
        above: update.above.unwrap_or(was.above),
        ..was
    };
    rule.check().map_err(Problem::input)?;
    let has_default_amount = stored.has_default_amount && update.above.is_none();
    Ok(StoredRule { rule, has_default_amount, ..stored })
}

async fn set(Call { app, .. }: Call, body: ChangeRule) -> Result<PolicyResponse, Problem> {
    // Invalidate the cached policy first: another gateway may have changed it.
    app.state.invalidate_caches();
    let policy = Policy::current(&app).await?;
    let (changed, last) = (apply_change(&policy, body)?, app.bank.ask(|bank| bank.events()).await?);
    let rule = changed.rule;
    let was_on = policy
        .enabled_rules()
        .find(|it| it.rule.name() == rule.name() && rule.action != Action::Off);
    let set = StoredRule { after: was_on.map_or(last, |it| it.after), ..changed };
    record(&app, Fact::Rule(RuleChange::of_rule(&set))).await?;
    show(&app).await
}

async fn set_large(
    call: Call,
    ChangeLargeRule { action, above }: ChangeLargeRule,
) -> Result<PolicyResponse, Problem> {
    let Rule { rule, threshold, until, .. } = Rule::LARGE;
    set(call, ChangeRule { rule, action, threshold: Some(threshold), until, above }).await
}

async fn backtest(Call { app, .. }: Call, update: ChangeRule) -> Result<Trial, Problem> {
    let policy = Policy::current(&app).await?;
    let tested = apply_change(&policy, update)?;
    if tested.rule.rule == Kind::Distance {
        let detail = "the distance rule cannot be backtested because payer locations are not stored: enable it with `hold` and watch the reviews";
        return Err(Problem::conflict(detail));
    }
    let rule = render_rule(&app, &currency_limits::in_use(&app).await?, tested);
    let histories = load_histories(&app).await?;
    let counted = count_matches(app, histories, move |_, limits, attempt| {
        limits.stored_rule(tested).met(attempt).is_some()
    });
    let [online, phones] = counted.await?;
    Ok(Trial { rule, online, phones: tested.rule.rule.is_for_phones().then_some(phones) })
}

pub(super) async fn load_histories(app: &Service) -> Result<Histories, Problem> {
    history::load_by_account(app, app.clock.now().saturating_sub(MONTH + HORIZON)).await
}

/// Counts the online and the offline payments of the last 30 days, and those that match.
pub(super) async fn count_matches(
    app: Arc<Service>,
    histories: Histories,
    is_match: impl Fn(&CustomerId, &Limits, &Attempt) -> bool + Send + 'static,
) -> Result<[TrialCount; 2], Problem> {
    let (policy, from) = (Policy::current(&app).await?, app.clock.now().saturating_sub(MONTH));
    let marks = app.with_db(|db| risk::score_reviews(db, None)).await?.into_iter();
    let disputes =
        marks.filter(|it| it.matter == ReviewCause::Dispute && it.state != State::Cleared);
    let disputed: BTreeSet<Vec<u8>> =
        disputes.filter_map(|it| HEXLOWER.decode(it.payment?.id.as_bytes()).ok()).collect();
    blocking(move || {
        let mut all = [TrialCount::default(); 2];
        for (account, (currency, account_history)) in &histories {
            let limits = app.state.limits.of(*currency);
            let before = all;
            for (before, payment) in account_history.before_each().filter(|(_, it)| it.at >= from) {
                let (counted, id) = match &payment.by {
                    PaymentSource::Account(reference) => (&mut all[0], &reference[..]),
                    PaymentSource::Phone(entry) => (&mut all[1], &entry[..]),
                };
                let attempt = Attempt {
                    before,
                    payment,
                    hour: app.state.config.zone.hour(payment.at),
                    kilometres: None,
                    card: policy.card(limits),
                };
                let (met, disputed) = (
                    u64::from(is_match(account, limits, &attempt)),
                    u64::from(disputed.contains(id)),
                );
                counted.payments += 1;
                counted.disputed += disputed;
                counted.met += met;
                counted.met_disputed += met * disputed;
            }
            all.iter_mut()
                .zip(before)
                .for_each(|(now, before)| now.accounts += u64::from(now.met > before.met));
        }
        all
    })
    .await
}
