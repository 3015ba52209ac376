//! Back-office operations: cash deposits and withdrawals, staff transfers and account pauses.

use super::action::{Action, Draw, Feature, Retry, operation};
use super::http::Request;
use super::model::{Customer, Model};
use super::tokens;
use serde_json::json;

pub(super) const FEATURE: Feature = Feature {
    operations: &[
        operation("deposit", 1, deposit, &["paid"]),
        operation("withdraw", 2, withdraw, &["paid", "funds"]),
        operation("transfer", 2, transfer, &["paid"]),
        operation("pause", 1, pause, &["done"]),
        operation("resume", 2, resume, &["done"]),
    ],
    redeem: resume,
    ..Feature::IMMEDIATE
};

pub(super) fn deposit(_: &Model, draw: &mut Draw) -> Option<Action> {
    let (to, amount, key) = (draw.customer(), 10 * draw.amount(), draw.key());
    let path = format!("/v1/accounts/{}/fund", draw.accounts[to]);
    let body = json!({ "amount_minor": amount, "reference": key });
    Some(Action::new(Request::staff(path, body), move |model, response| {
        Ok(model.succeed_once(&key, response)?.unwrap_or_else(|| {
            model.owned[to] += amount;
            "paid"
        }))
    }))
}

/// Generates a withdrawal. Customers outside `tokens::PAYERS` withdraw their whole balance, or one
/// minor unit too much.
pub(super) fn withdraw(model: &Model, draw: &mut Draw) -> Option<Action> {
    let (from, key) = (draw.customer(), draw.key());
    let amount = match tokens::PAYERS.contains(&from) {
        true => draw.amount(),
        false => (model.available(from) + draw.within(0..=1)).max(1),
    };
    let body = json!({ "kind": "withdraw", "account": draw.accounts[from], "amount_minor": amount, "reference": key });
    Some(Action::new(Request::staff("/v1/operations", body), move |model, response| {
        Ok(model.debit_once(&key, (from, amount), response)?.unwrap_or_else(|| {
            model.owned[from] -= amount;
            "paid"
        }))
    }))
}

fn transfer(_: &Model, draw: &mut Draw) -> Option<Action> {
    let ((from, to), amount, key) = (draw.pair(), draw.amount(), draw.key());
    let body = json!({
        "kind": "transfer", "account": draw.accounts[from], "to": draw.accounts[to], "amount_minor": amount, "reference": key,
    });
    Some(Action::new(Request::staff("/v1/operations", body), move |model, response| {
        Ok(model.debit_once(&key, (from, amount), response)?.unwrap_or_else(|| {
            model.transfer(from, to, amount);
            "paid"
        }))
    }))
}

fn pause(model: &Model, draw: &mut Draw) -> Option<Action> {
    let customer = draw.customer();
    (!model.paused.contains(&true)).then(|| set_paused(draw, customer, true))
}

fn resume(model: &Model, draw: &mut Draw) -> Option<Action> {
    let customer = draw.pick(&model.paused, |is_paused| *is_paused)?;
    Some(set_paused(draw, customer, false))
}

fn set_paused(draw: &Draw, customer: Customer, is_paused: bool) -> Action {
    let verb = if is_paused { "pause" } else { "resume" };
    let path = format!("/v1/accounts/{}/{verb}", draw.accounts[customer]);
    let action = Action::new(Request::staff(path, json!({})), move |model, response| {
        model.paused[customer] = is_paused;
        response.expect(200).map(|()| "done")
    });
    action.retry(Retry::Promptly)
}
