//! Fraud screening of online payments: allow, hold for review, or reject.

use super::{Policy, flow_rules, held_payments, history, to_minor_units};
use crate::risk::RiskState;
use hundi_gateway_service::Service;
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::posting::transfer::Transfer;
use hundi_gateway_storage::db::risk;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_journal::hold::HoldTerms;
use hundi_risk::DAY;
use hundi_risk::life::{Payment, PaymentSource};
use hundi_risk::rules::{Action, Attempt, HORIZON, Rule, judge};
use tokio::sync::MutexGuard;

/// The result of screening a payment that was not rejected.
#[derive(Default)]
pub struct ScreenedPayment<'a> {
    /// Terms for holding the amount in escrow, if the payment needs manual fraud review.
    pub held: Option<Box<HoldTerms>>,
    /// Delays screening of the payer's next payment until this one has been posted.
    _payer_lock: Option<MutexGuard<'a, ()>>,
}

/// Checks a payment against the fraud rules. A retry of a posted payment always passes, because the
/// journal deduplicates it.
pub async fn screen<'a>(
    app: &'a Service,
    me: &Customer,
    paid: &Transfer,
) -> Result<ScreenedPayment<'a>, Problem> {
    let (policy, Transfer { id: PaymentId(reference), from, currency, amount, terms, .. }) =
        (Policy::current(app).await?, paid.clone());
    let limits = app.state.limits.of(currency);
    let mut rules: Vec<Rule> = policy.enabled_rules().map(|it| limits.stored_rule(*it)).collect();
    let mut flows = Vec::from_iter(
        policy
            .flow_rules
            .iter()
            .filter(|it| it.action != Action::Off)
            .map(|it| limits.flow_rule(*it)),
    );
    if rules.is_empty() && flows.is_empty() || me.owns(&paid.to()) {
        return Ok(ScreenedPayment { held: None, _payer_lock: None });
    }
    let guard = Some(
        app.domain::<RiskState>().payer_locks
            [usize::from(from.0[15]) % app.domain::<RiskState>().payer_locks.len()]
        .lock()
        .await,
    );
    let to = paid.payee().unwrap_or(history::BEARER);
    let payment = &Payment {
        at: app.clock.now(),
        minor: amount.minor(),
        to: to.0,
        has_arrived: true,
        by: PaymentSource::Account(reference),
    };
    // Fast path: most payments are small and exempt from the rules, which needs only one day of
    // history to check.
    let lowest = rules.iter().map(|it| it.above).chain(flows.iter().map(|it| it.above)).min();
    if lowest.is_some_and(|above| amount <= to_minor_units(above, currency)) {
        let recent = history::load_from_journal(app, from, currency, DAY).await?;
        flows.retain(|it| !it.exemption().exempts(&recent.at(app.clock.now()), payment));
        rules.retain(|it| !it.exempts(&recent.at(app.clock.now()), payment));
    }
    let Some(horizon) = rules.iter().map(Rule::horizon).chain(flows.first().map(|_| HORIZON)).max()
    else {
        return Ok(ScreenedPayment { held: None, _payer_lock: guard });
    };
    let account_history = history::load(app, from, currency, horizon.max(DAY)).await?;
    let shop = app.with_db(move |db| terms.place.map_or(Ok(None), |_| risk::place(db, &to)));
    let (shop, at) = (shop.await?, app.clock.now());
    let kilometres = terms.place.zip(shop).map(|(payer, shop)| payer.kilometres(&shop));
    let attempt = Attempt {
        before: account_history.at(at),
        payment,
        hour: app.state.config.zone.hour(at),
        kilometres,
        card: policy.card(limits),
    };
    let (mut action, mut met) = judge(&rules, &attempt);
    for (other, found) in Box::pin(flow_rules::judge(app, &flows, from, &attempt)).await? {
        action = action.max(other);
        met.push(found);
    }
    if action == Action::Off || lookup::find_posted(app, reference).await?.is_some() {
        return Ok(ScreenedPayment { held: None, _payer_lock: guard });
    }
    let (code, what, next) = match (action, terms.wait) {
        (Action::Hold, Some(wait)) => {
            return Ok(ScreenedPayment {
                held: Some(Box::pin(held_payments::open(app, paid, wait, met)).await?),
                _payer_lock: guard,
            });
        }
        (Action::Hold, None) if terms.can_wait => (
            ErrorCode::NeedsReview,
            "must review this payment first",
            "resend it with `may_wait`, or contact your bank",
        ),
        (Action::Hold, None) => (
            ErrorCode::CannotWait,
            "must review this payment, but this payment type cannot be held for review",
            "pay the account directly and wait for the review, or contact your bank",
        ),
        _ => (ErrorCode::RefusedByRule, "declined this payment", "contact your bank"),
    };
    let reasons: Vec<&str> = met.iter().map(|it| &*it.text).collect();
    let detail = format!("the bank {what} ({}). Nothing was paid: {next}", reasons.join("; "));
    Err(Problem::forbidden(detail)
        .with_code(code)
        .with_rules(met.iter().map(|it| it.rule.name()).collect()))
}
