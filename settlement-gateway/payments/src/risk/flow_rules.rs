//! Fraud rules about payees, incoming money and devices: configuration, screening and backtests.

use super::{Policy, history, rules};
use hundi_gateway_service::Service;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, change, find};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::recovery_records::{Fact, record};
use hundi_gateway_storage::db::risk::RuleChange;
use hundi_gateway_storage::db::{Database, notes};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::risk::{
    ChangeFlowRule, Policy as PolicyResponse, SetFlowRule, TrialCount,
};
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_journal::account::CustomerId;
use hundi_risk::flows::{Credit, FlowKind, FlowRule, Incoming};
use hundi_risk::rules::{Action, Attempt, RuleMatch};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use utoipa::ToSchema;

pub(super) fn commands() -> Vec<Command> {
    vec![
        change(
            Reviewer,
            "/v1/risk/flow",
            "Set a rule about payees, incoming money or devices",
            set,
        )
        .scopes(MANAGE_FUNDS)
        .audited(),
        find("/v1/risk/flow-trial", "Backtest such a rule on the last 30 days", backtest)
            .scopes(&[Read])
            .requires_role(Reviewer),
    ]
}

/// The result of backtesting a flow rule on the last 30 days.
#[derive(Serialize, ToSchema)]
struct FlowTrial {
    /// The rule as tested.
    rule: SetFlowRule,
    /// The counts of online payments.
    online: TrialCount,
}

async fn changed(app: &Service, update: ChangeFlowRule) -> Result<FlowRule, Problem> {
    let was = Policy::current(app).await?.flow_rule(update.rule);
    let rule = FlowRule::new(
        was.rule,
        update.action.unwrap_or(was.action),
        update.threshold.unwrap_or(was.threshold),
        update.above.unwrap_or(was.above),
    );
    rule.check().map(|()| rule).map_err(Problem::input)
}

async fn set(Call { app, .. }: Call, body: ChangeFlowRule) -> Result<PolicyResponse, Problem> {
    // Another gateway may have changed the rule.
    app.state.invalidate_caches();
    let rule = changed(&app, body).await?;
    record(&app, Fact::Rule(RuleChange::of_flow_rule(&rule))).await?;
    rules::show(&app).await
}

/// Whether many payers are unusual for a payee. For a verified shop they are not.
fn is_person(db: &dyn Database, payee: CustomerId) -> Result<bool, StoreError> {
    Ok(payee != history::BEARER
        && !is_house(&payee)
        && notes::shop_verified_at(db, &payee)?.is_none())
}

/// Returns the action and the match of each rule that a payment by `payer` meets.
pub(super) async fn judge(
    app: &Service,
    rules: &[FlowRule],
    payer: CustomerId,
    attempt: &Attempt<'_>,
) -> Result<Vec<(Action, RuleMatch)>, Problem> {
    let (payee, needs) =
        (CustomerId(attempt.payment.to), |kind| rules.iter().any(|it| it.rule == kind));
    let (mut of_payer, mut of_payee) = Default::default();
    if needs(FlowKind::PassThrough) {
        of_payer = history::load_credits(app, payer).await?;
    }
    if needs(FlowKind::FanIn) && app.with_db(move |db| is_person(db, payee)).await? {
        of_payee = history::load_credits(app, payee).await?;
    }
    let mut incoming = Incoming::default();
    (incoming.payer, incoming.payee) = (&of_payer, &of_payee);
    Ok(rules.iter().filter_map(|it| Some((it.action, it.met(attempt, incoming)?))).collect())
}

async fn backtest(Call { app, .. }: Call, update: ChangeFlowRule) -> Result<FlowTrial, Problem> {
    let (rule, histories) = (changed(&app, update).await?, rules::load_histories(&app).await?);
    let indexed = app.with_db(move |db| {
        let (mut credits, mut people) = (BTreeMap::<_, Vec<Credit>>::new(), BTreeSet::new());
        for (payer, (_, history)) in &histories {
            for paid in history.payments.iter().filter(|it| it.has_arrived) {
                credits.entry(paid.to).or_default().push((payer.0, *paid));
            }
        }
        for (payee, all) in &mut credits {
            all.sort_by_key(|(_, it)| it.at);
            people.extend(is_person(db, CustomerId(*payee))?.then_some(*payee));
        }
        Ok((histories, credits, people))
    });
    let (histories, credits, people) = indexed.await?;
    let counted = rules::count_matches(app, histories, move |payer, limits, attempt| {
        let incoming = Incoming {
            payer: credits.get(&payer.0).map_or(&[], |it| it),
            payee: people.get(&attempt.payment.to).map_or(&[], |it| &credits[it]),
        };
        limits.flow_rule(rule).met(attempt, incoming).is_some()
    });
    Ok(FlowTrial { rule: rule.into(), online: counted.await?[0] })
}
