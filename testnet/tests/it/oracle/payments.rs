//! Online payments, their reviews and their refunds (docs/reference/customer-api.md, docs/operating/risk.md).

use super::action::{Action, Draw, Feature, operation};
use super::http::{Request, text};
use super::model::{Customer, DAY, HOUR, Model};
use super::{orders, tokens};
use anyhow::ensure;
use serde_json::json;

pub(super) const FEATURE: Feature = Feature {
    operations: &[
        operation("pay", 3, pay, &["paid", "repeated"]),
        operation("pay-reviewed", 5, pay_reviewed, &["held"]),
        operation("release", 2, release, &["done", "expired"]),
        operation(
            "decline-reviewed",
            1,
            |model, draw| decide(model, draw, State::Declined),
            &["done"],
        ),
        operation(
            "withdraw-reviewed",
            1,
            |model, draw| decide(model, draw, State::Withdrawn),
            &["done"],
        ),
        operation(
            "refund",
            3,
            |model, draw| refund(model, draw, State::Paid),
            &["paid", "repeated"],
        ),
        operation(
            "refund-reviewed",
            2,
            |model, draw| refund(model, draw, State::Released),
            &["paid"],
        ),
    ],
    held,
    deadlines: |model| {
        model.payments.iter().filter(|it| it.state == State::Held).map(|it| it.until).collect()
    },
    redeem: |model, draw| {
        let at = draw.pick(&model.payments, |it| it.state(model) == State::Held)?;
        Some(decision(model, at, State::Released))
    },
};

/// Amount above which the bank holds a payment for manual review, in minor units. Ordinary test
/// payments never add up to it.
pub(super) const REVIEW_ABOVE: u64 = 10_000_000;
const HELD_MAX: usize = 10;

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Paid,
    Held,
    Released,
    Declined,
    Withdrawn,
    Expired,
}

#[derive(Clone)]
pub(super) struct Payment {
    key: String,
    id: String,
    from: Customer,
    to: Customer,
    amount: u64,
    refunded: u64,
    state: State,
    until: u64,
}

impl Payment {
    pub(super) fn paid(id: String, from: Customer, to: Customer, amount: u64) -> Self {
        Self { key: String::new(), id, from, to, amount, refunded: 0, state: State::Paid, until: 0 }
    }

    fn state(&self, model: &Model) -> State {
        if self.state == State::Held && model.now >= self.until {
            State::Expired
        } else {
            self.state
        }
    }
}

fn waiting(model: &Model, from: Customer) -> impl Iterator<Item = &Payment> {
    model.payments.iter().filter(move |it| it.from == from && it.state(model) == State::Held)
}

pub(super) fn held(model: &Model, customer: Customer) -> u64 {
    waiting(model, customer).map(|it| it.amount).sum()
}

pub(super) fn has_too_many_reviews(model: &Model, from: Customer) -> bool {
    waiting(model, from).count() + orders::in_review(model, from).count() >= HELD_MAX
}

pub(super) fn pay(_: &Model, draw: &mut Draw) -> Option<Action> {
    let (from, to) = draw.pair();
    Some(payment(draw, from, to))
}

pub(super) fn payment(draw: &mut Draw, from: Customer, to: Customer) -> Action {
    let (amount, key) = (draw.amount(), draw.key());
    let body = json!({ "to": draw.accounts[to], "amount_minor": amount, "memo": "tea" });
    Action::new(Request::by(from, "/v1/payments", body).with_key(&key), move |model, response| {
        Ok(model.debit_once(&key, (from, amount), response)?.unwrap_or_else(|| {
            model.transfer(from, to, amount);
            model.payments.push(Payment::paid(text(&response.body["id"]), from, to, amount));
            "paid"
        }))
    })
}

fn pay_reviewed(model: &Model, draw: &mut Draw) -> Option<Action> {
    let from = draw.one_of(&tokens::PAYERS);
    let (to, amount, key) = (draw.other_than(from), REVIEW_ABOVE + draw.amount(), draw.key());
    let wait = draw.one_of(&[12 * HOUR, 3 * DAY]);
    let body = json!({ "to": draw.accounts[to], "amount_minor": amount, "may_wait": true, "wait_s": wait });
    let request = Request::by(from, "/v1/payments", body).with_key(&key);
    let action = Action::new(request, move |model, response| {
        let state = model.payments.iter().find(|it| it.key == key).map(|it| it.state(model));
        match state {
            Some(State::Declined) => return response.refused(&["declined"]),
            Some(State::Withdrawn | State::Expired) => return response.refused(&["not-released"]),
            Some(State::Held) => response.expect(202)?,
            Some(State::Paid | State::Released) => response.expect(200)?,
            None if has_too_many_reviews(model, from) => {
                return response.refused(&["many-wait", "paused"]);
            }
            None => {}
        }
        if let Some(outcome) = model.debit_once(&key, (from, amount), response)? {
            return Ok(outcome);
        }
        let paid = Payment::paid(text(&response.body["id"]), from, to, amount);
        model.payments.push(Payment {
            key: key.clone(),
            state: State::Held,
            until: model.now + wait,
            ..paid
        });
        response.expect(202).map(|()| "held")
    });
    (waiting(model, from).count() < HELD_MAX / 2).then_some(action)
}

fn release(model: &Model, draw: &mut Draw) -> Option<Action> {
    decide(model, draw, State::Released)
}

fn decide(model: &Model, draw: &mut Draw, to: State) -> Option<Action> {
    let at = draw.pick_mostly_valid(&model.payments, |it| it.state(model) == State::Held)?;
    (model.payments[at].state != State::Paid).then(|| decision(model, at, to))
}

fn decision(model: &Model, at: usize, wanted: State) -> Action {
    let Payment { ref id, from, to, amount, .. } = model.payments[at];
    let request = match wanted {
        State::Released => Request::staff(format!("/v1/reviews/{id}/clear"), json!({})),
        State::Declined => Request::staff(format!("/v1/reviews/{id}/confirm"), json!({})),
        _ => Request::by(from, format!("/v1/holds/{id}/cancel"), json!({})),
    };
    Action::new(request, move |model, response| match model.payments[at].state(model) {
        state if state == wanted => response.expect(200).map(|()| "repeated"),
        State::Held if wanted == State::Released && model.paused[from] => {
            response.refused(&["paused"])
        }
        State::Held => {
            if wanted == State::Released {
                model.transfer(from, to, amount);
            }
            model.payments[at].state = wanted;
            response.expect(200).map(|()| "done")
        }
        state => {
            // Declining or withdrawing a payment whose held funds were already returned to the
            // payer may succeed as a no-op.
            let is_moot = state != State::Released && wanted != State::Released;
            ensure!(
                response.status == 409 || is_moot && response.status == 200,
                "the review is over, got {response}"
            );
            Ok(if state == State::Expired { "expired" } else { "over" })
        }
    })
}

/// Generates a refund. Prefers partly refunded payments, to test that a restore keeps several
/// refunds of one payment distinct.
fn refund(model: &Model, draw: &mut Draw, state: State) -> Option<Action> {
    let fits = |it: &Payment| it.state == state && it.refunded < it.amount;
    let begun = draw.pick(&model.payments, |it| fits(it) && it.refunded > 0);
    let at = begun.or_else(|| draw.pick(&model.payments, fits))?;
    let Payment { ref id, from, to, amount: paid, .. } = model.payments[at];
    let (part, key) = ((!draw.one_in(4)).then(|| draw.within(paid / 8..=paid / 2)), draw.key());
    let request =
        Request::by(to, format!("/v1/payments/{id}/refunds"), json!({ "amount_minor": part }));
    Some(Action::new(request.with_key(&key), move |model, response| {
        let left = paid - model.payments[at].refunded;
        let amount = part.unwrap_or(left);
        if !model.has_answered(&key) && !(1..=left).contains(&amount) {
            return response.refused(&[model.refusal_codes(to, amount), vec!["returned"]].concat());
        }
        Ok(model.debit_once(&key, (to, amount), response)?.unwrap_or_else(|| {
            model.transfer(to, from, amount);
            model.payments[at].refunded += amount;
            "paid"
        }))
    }))
}
