//! Scoring models: export training data, and store, compare and activate scorecards.
//!
//! Training runs in the CLI, never in the gateway process that settles payments.

use super::{Policy, currency_limits, history, rules};
use crate::risk::RiskState;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, NoParams, change, file, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::recovery_records::{Fact, record};
use hundi_gateway_service::{Service, blocking, parse};
use hundi_gateway_storage::db::risk::{self, ActiveModel};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::risk::{
    Comparison, Model, Policy as PolicyResponse, TierComparison, UseModel,
};
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_risk::card::Card;
use hundi_risk::cases::{self, Case};
use hundi_risk::life::MONTH;
use hundi_risk::train::TrainedScorecard;

pub(super) fn commands() -> Vec<Command> {
    vec![
        file("/v1/risk/cases", "Export training data as CSV", export_training_data)
            .scopes(&[Read])
            .requires_role(Reviewer),
        change(
            Reviewer,
            "/v1/risk/models",
            "Store a trained model without activating it",
            store_model,
        )
        .scopes(MANAGE_FUNDS)
        .without_change_request(),
        read("/v1/risk/models/{id}", "Preview a model's effect on current limits", compare)
            .scopes(&[Read])
            .requires_role(Reviewer),
        change(Reviewer, "/v1/risk/use", "Activate a scoring model", activate)
            .audited()
            .requires_approval(),
    ]
}

async fn export_training_data(Call { app, .. }: Call, _: NoParams) -> Result<Vec<u8>, Problem> {
    let (histories, now) = (history::load_all(&app, 0).await?, app.clock.now());
    blocking(move || {
        let mut all: Vec<Case> =
            histories.iter().flat_map(|(_, account_history)| account_history.cases(now)).collect();
        all.sort_by_key(|it| it.at);
        cases::write(&all).into_bytes()
    })
    .await
}

async fn store_model(Call { app, .. }: Call, learned: TrainedScorecard) -> Result<Model, Problem> {
    learned.card.check().map_err(Problem::input)?;
    activation(0, &learned.card)?;
    app.with_db_at(move |db, now| risk::save_model(db, Model { model: 0, at: now, learned })).await
}

fn activation(model: u32, card: &Card) -> Result<Fact, Problem> {
    let too_large = || Problem::input("the scorecard has too many steps: use at most 160 in all");
    ActiveModel::new(model, card).map(Fact::Model).ok_or_else(too_large)
}

async fn load_scorecard(app: &Service, model: u32) -> Result<Card, Problem> {
    let card = app.with_db(move |db| risk::load_scorecard(db, model)).await?;
    card.ok_or_else(|| {
        Problem::not_found(format!("there is no model {model}: `risk models` lists them"))
    })
}

async fn compare(Call { app, at: model, .. }: Call) -> Result<Comparison, Problem> {
    let model = parse(&model, "model number")?;
    let scorecard = load_scorecard(&app, model).await?;
    let candidate = Policy { rules: Vec::new(), flow_rules: Vec::new(), model, scorecard };
    let (policy, now) = (Policy::current(&app).await?, app.clock.now());
    let in_use = currency_limits::in_use(&app).await?;
    let histories = history::load_all(&app, now.saturating_sub(MONTH)).await?;
    blocking(move || {
        let shown = currency_limits::representative(&app, &in_use);
        let (mut more, mut less, mut limits) = (0, 0, Vec::new());
        for (currency, account_history) in &histories {
            if account_history.devices.iter().all(|it| it.stopped.is_some()) {
                continue;
            }
            let (own, facts) = (app.state.limits.of(*currency), account_history.at(now).facts());
            let cards = [policy.card(own), candidate.card(own)];
            let [before, after] = cards.map(|it| own.tiers.limit(it, &facts));
            more += u64::from(after > before);
            less += u64::from(after < before);
            // The table of tiers counts the accounts of all currencies in one currency's figures.
            limits.push(cards.map(|it| shown.tiers.limit(it, &facts)));
        }
        let count =
            |side: usize, limit: u32| limits.iter().filter(|it| it[side] == limit).count() as u64;
        let all = shown.tiers.all().iter().map(|(_, limit)| *limit).filter(|it| *it > 0).chain([0]);
        let at = |limit| TierComparison { limit, now: count(0, limit), then: count(1, limit) };
        Comparison { more, less, tiers: all.map(at).collect(), card: candidate.card(shown).clone() }
    })
    .await
}

async fn activate(
    Call { app, .. }: Call,
    UseModel { model }: UseModel,
) -> Result<PolicyResponse, Problem> {
    record(&app, activation(model, &load_scorecard(&app, model).await?)?).await?;
    app.domain::<RiskState>().model_changed.notify_one();
    rules::show(&app).await
}
