//! Requests for money (docs/reference/customer-api.md). They hold no funds, and exist only in the
//! customer database until they are paid or ended.

use super::action::{Action, Draw, Feature, Retry, operation};
use super::http::{Request, text};
use super::model::{Customer, DAY, Model};
use super::payments::Payment;
use serde_json::json;

pub(super) const FEATURE: Feature = Feature {
    operations: &[
        operation("request", 3, ask, &["open"]),
        operation("accept-request", 2, accept, &["paid", "request-over"]),
        operation("end-request", 1, end, &["done"]),
    ],
    deadlines: |model| model.requests.iter().map(|it| it.until).collect(),
    ..Feature::IMMEDIATE
};

const LIFE: u64 = 3 * DAY;

#[derive(Clone)]
pub(super) struct MoneyRequest {
    id: String,
    from: Customer,
    to: Customer,
    amount: u64,
    until: u64,
    is_paid: bool,
    ended_by: Option<Customer>,
    is_lost: bool,
}

impl MoneyRequest {
    fn is_open(&self, model: &Model) -> bool {
        !self.is_paid && !self.is_lost && self.ended_by.is_none() && model.now < self.until
    }
}

/// Updates the model after the customer database is restored from a backup. Newer requests are
/// lost, but paid or ended ones stay so.
pub(super) fn restore(model: &mut Model, backup: &Model) {
    for request in model.requests.iter_mut().skip(backup.requests.len()) {
        request.is_lost = true;
    }
}

fn ask(_: &Model, draw: &mut Draw) -> Option<Action> {
    let ((from, to), amount, key) = (draw.pair(), draw.amount(), draw.key());
    let body = json!({ "from": draw.accounts[from], "amount_minor": amount, "expires_s": LIFE });
    let action = Action::new(
        Request::by(to, "/v1/requests", body).with_key(&key),
        move |model, response| {
            Ok(model.succeed_once(&key, response)?.unwrap_or_else(|| {
                let (id, until) = (text(&response.body["id"]), model.now + LIFE);
                model.requests.push(MoneyRequest {
                    id,
                    from,
                    to,
                    amount,
                    until,
                    is_paid: false,
                    ended_by: None,
                    is_lost: false,
                });
                "open"
            }))
        },
    );
    Some(action.retry(Retry::Promptly))
}

fn accept(model: &Model, draw: &mut Draw) -> Option<Action> {
    let at = draw.pick_mostly_valid(&model.requests, |it| it.is_open(model))?;
    let MoneyRequest { id, from, to, amount, .. } = model.requests[at].clone();
    let request = Request::by(from, format!("/v1/requests/{id}/accept"), json!({}));
    Some(Action::new(request, move |model, response| {
        let asked = &model.requests[at];
        if !asked.is_paid && !asked.is_open(model) {
            let code = if asked.is_lost { "no-request" } else { "request-over" };
            return response.refused(&[model.refusal_codes(from, amount), vec![code]].concat());
        }
        Ok(model.debit_once(&id, (from, amount), response)?.unwrap_or_else(|| {
            model.transfer(from, to, amount);
            model.requests[at].is_paid = true;
            model.payments.push(Payment::paid(text(&response.body["id"]), from, to, amount));
            "paid"
        }))
    }))
}

fn end(model: &Model, draw: &mut Draw) -> Option<Action> {
    let at = draw.pick_mostly_valid(&model.requests, |it| it.is_open(model))?;
    let MoneyRequest { ref id, from, to, .. } = model.requests[at];
    let (by, verb) = draw.one_of(&[(from, "decline"), (to, "withdraw")]);
    let request = Request::by(by, format!("/v1/requests/{id}/{verb}"), json!({}));
    Some(Action::new(request, move |model, response| {
        let asked = &model.requests[at];
        if asked.is_lost {
            return response.refused(&["no-request"]);
        }
        if !asked.is_open(model) && asked.ended_by != Some(by) {
            return response.refused(&["request-over"]);
        }
        model.requests[at].ended_by = Some(by);
        response.expect(200).map(|()| "done")
    }))
}
