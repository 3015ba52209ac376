//! Model of merchants' orders, with their captures, risk reviews and refunds
//! (docs/reference/orders.md). Restoring the bank must never lose an order.

mod state;

pub(super) use state::Order;

use super::action::{Action, Draw, Feature, Retry, Verdict, operation};
use super::http::{Request, Response, list, number, text};
use super::model::{CUSTOMERS, Customer, DAY, HOUR, Model};
use super::payments::{self, REVIEW_ABOVE};
use super::tokens;
use anyhow::ensure;
use serde_json::{Value, json};
use state::Status::{Authorized, Cancelled, Expired, Open, Paid, Processing};
use state::{Payment, Stage, Status};

pub(super) const FEATURE: Feature = Feature {
    operations: &[
        operation("order", 5, create, &["open", "repeated"]),
        operation(
            "pay-order",
            6,
            pay,
            &["paid", "authorized", "held", "repeated", "order-paid", "order-expired"],
        ),
        operation("review-order", 3, review, &["released", "declined", "withdrawn"]),
        operation("capture-order", 2, capture, &["part", "whole", "repeated"]),
        operation("cancel-order", 1, cancel, &["done", "order-paid"]),
        operation("refund-order", 2, refund, &["paid", "repeated"]),
        operation("list-orders", 1, list_by_status, &["done"]),
    ],
    held: |model, payer| {
        amounts(model, payer, Processing).chain(amounts(model, payer, Authorized)).sum()
    },
    deadlines: |model| model.orders.iter().flat_map(|it| it.deadlines(model.now)).collect(),
    redeem: |model, draw| {
        let at = draw.pick(&model.orders, |it| it.status(model.now) == Authorized)?;
        Some(capture_action(model, at, None))
    },
};

fn amounts(model: &Model, payer: Customer, status: Status) -> impl Iterator<Item = u64> {
    let is_payer = move |it: &&Order| it.payments.last().is_some_and(|it| it.payer == payer);
    model
        .orders
        .iter()
        .filter(is_payer)
        .filter(move |it| it.status(model.now) == status)
        .map(|it| it.amount)
}

/// Returns the amounts of a customer's order payments that are under review.
pub(super) fn in_review(model: &Model, payer: Customer) -> impl Iterator<Item = u64> {
    amounts(model, payer, Processing)
}

/// Chooses an order, usually in one of these statuses. Concurrent actions all get the same order.
fn choose(model: &Model, draw: &mut Draw, statuses: &[Status]) -> Option<usize> {
    let statuses: &[Status] =
        if draw.is_racing { &[Open, Processing, Authorized] } else { statuses };
    draw.pick_mostly_valid(&model.orders, |it| statuses.contains(&it.status(model.now)))
}

fn by_merchant(order: &Order, verb: &str, body: Value) -> Request {
    Request::by(order.merchant, format!("/v1/orders/{}/{verb}", order.id), body)
}

/// Asserts a successful response that matches the modelled order. The comparison is skipped for
/// concurrent requests, where the response may show a later change.
fn expect_order(model: &Model, at: usize, response: &Response, outcome: &'static str) -> Verdict {
    ensure!(response.status / 100 == 2, "expected {outcome}, got {response}");
    if !model.is_racing {
        model.orders[at].check(model.now, &response.body)?;
    }
    Ok(outcome)
}

/// Captures `amount` for the merchant. The rest of the hold is released to the payer.
fn settle(model: &mut Model, at: usize, amount: u64) {
    let order = &mut model.orders[at];
    order.captured = amount;
    let (payer, merchant) = (order.payments.last().unwrap().payer, order.merchant);
    model.transfer(payer, merchant, amount);
}

fn create(model: &Model, draw: &mut Draw) -> Option<Action> {
    // Cycle through the four kinds of order, so that even a short run covers each.
    let (is_manual, needs_review) =
        [(true, true), (false, false), (true, false), (false, true)][model.orders.len() % 4];
    let amount = draw.amount() + if needs_review { REVIEW_ABOVE } else { 0 };
    let (merchant, life, key) = (draw.customer(), draw.one_of(&[12 * HOUR, 5 * DAY]), draw.key());
    let method = if is_manual { "manual" } else { "automatic" };
    let body = json!({ "amount_minor": amount, "capture_method": method, "expires_s": life, "reference": key });
    Some(Action::new(
        Request::by(merchant, "/v1/orders", body).with_key(&key),
        move |model, response| {
            // A retry with the same idempotency key may return the original response, even if the
            // order's status has changed since.
            if let Some(outcome) = model.succeed_once(&key, response)? {
                return Ok(outcome);
            }
            let (id, expires_at) = (text(&response.body["id"]), model.now + life);
            let order = Order { id, merchant, amount, is_manual, expires_at, ..Order::default() };
            model.orders.push(order);
            expect_order(model, model.orders.len() - 1, response, "open")
        },
    ))
}

fn pay(model: &Model, draw: &mut Draw) -> Option<Action> {
    let at = choose(model, draw, &[Open])?;
    let Order { ref id, merchant, amount, .. } = model.orders[at];
    let may_pay =
        |it: &Customer| *it != merchant && (amount <= REVIEW_ABOVE || tokens::PAYERS.contains(it));
    let (payer, key) = (draw.one_of(&Vec::from_iter((0..CUSTOMERS).filter(may_pay))), draw.key());
    let request = Request::by(payer, format!("/v1/orders/{id}/pay"), json!({})).with_key(&key);
    Some(Action::new(request, move |model, response| {
        check_payment(model, (at, payer, &key), response)
    }))
}

fn check_payment(
    model: &mut Model,
    (at, payer, key): (usize, Customer, &str),
    response: &Response,
) -> Verdict {
    let order = &model.orders[at];
    let (&Order { amount, is_manual, .. }, live) = (order, order.live_payment(model.now));
    // Concurrent requests from one payer all report the same payment, so the idempotency key that
    // created it is unknown.
    let is_gone = |it: &&Payment| it.payer == payer && live.is_none_or(|live| live.id != it.id);
    for returned in order.payments.iter().filter(is_gone) {
        let code = if returned.stage == Stage::Declined { "declined" } else { "not-released" };
        // The bank treated this request as a duplicate of the payer's earlier payment, and a
        // concurrent request cancelled that payment before the response was sent.
        if model.is_racing && response.refused(&[code, Open.code()]).is_ok() {
            return Ok("overtaken");
        }
        let refusal = response.refused(&[code, order.status(model.now).code()]);
        if returned.key == key || returned.key.is_empty() && refusal.is_ok() {
            return refusal;
        }
    }
    if let Some(live) = live.filter(|it| it.payer == payer) {
        ensure!(
            response.body["payment"] == live.id,
            "expected payment {}, got {response}",
            live.id
        );
        return expect_order(model, at, response, "repeated");
    }
    let (needs_review, mut obstacles) = (amount > REVIEW_ABOVE, model.refusal_codes(payer, amount));
    match order.status(model.now) {
        Open if needs_review && payments::has_too_many_reviews(model, payer) => {
            obstacles.push("many-wait")
        }
        Open => {}
        Authorized => obstacles = vec![Paid.code()],
        // A concurrent cancellation can release a payment's hold before the payment's response is
        // sent.
        Cancelled => obstacles = vec![Cancelled.code(), "not-released"],
        status => obstacles = vec![status.code()],
    }
    if !obstacles.is_empty() {
        return response.refused(&obstacles);
    }
    response.expect(if needs_review { 202 } else { 200 })?;
    model.orders[at].payments.push(Payment {
        key: if model.is_racing { String::new() } else { key.to_owned() },
        id: text(&response.body["payment"]),
        payer,
        until: model.now + if is_manual { 7 * DAY } else { 3 * DAY },
        stage: if needs_review { Stage::InReview } else { Stage::Approved },
    });
    if needs_review || is_manual {
        return expect_order(model, at, response, if needs_review { "held" } else { "authorized" });
    }
    settle(model, at, amount);
    expect_order(model, at, response, "paid")
}

fn review(model: &Model, draw: &mut Draw) -> Option<Action> {
    let at = choose(model, draw, &[Processing])?;
    let Order { amount, is_manual, ref payments, .. } = model.orders[at];
    let attempt = payments.len().checked_sub(1).filter(|_| amount > REVIEW_ABOVE)?;
    let Payment { ref id, payer, .. } = payments[attempt];
    let (wanted, outcome, request) = match draw.index(4) {
        0 => (
            Stage::Declined,
            "declined",
            Request::staff(format!("/v1/reviews/{id}/confirm"), json!({})),
        ),
        1 => (
            Stage::Withdrawn,
            "withdrawn",
            Request::by(payer, format!("/v1/holds/{id}/cancel"), json!({})),
        ),
        _ => (
            Stage::Approved,
            "released",
            Request::staff(format!("/v1/reviews/{id}/clear"), json!({})),
        ),
    };
    Some(Action::new(request, move |model, response| {
        let order = &model.orders[at];
        let is_live =
            order.live_payment(model.now).is_some() && attempt + 1 == order.payments.len();
        let pays = wanted == Stage::Approved && !is_manual;
        match order.payments[attempt].stage {
            stage if stage == wanted => response.expect(200).map(|()| "repeated"),
            Stage::InReview if is_live && pays && model.paused[payer] => {
                response.refused(&["paused"])
            }
            Stage::InReview if is_live => {
                model.orders[at].payments[attempt].stage = wanted;
                if pays {
                    settle(model, at, amount);
                }
                response.expect(200).map(|()| outcome)
            }
            // Declining or withdrawing a payment whose held funds were already returned to the
            // payer may succeed as a no-op.
            _ if !is_live && wanted != Stage::Approved && response.status == 200 => Ok("over"),
            _ => response.expect(409).map(|()| "over"),
        }
    }))
}

fn capture(model: &Model, draw: &mut Draw) -> Option<Action> {
    let at = choose(model, draw, &[Authorized])?;
    let part = (!draw.one_in(3)).then(|| draw.within(100..=model.orders[at].amount - 1));
    Some(capture_action(model, at, part))
}

fn capture_action(model: &Model, at: usize, part: Option<u64>) -> Action {
    let request = by_merchant(&model.orders[at], "capture", amount_body(part));
    Action::new(request, move |model, response| {
        let order = &model.orders[at];
        let amount = part.unwrap_or(order.amount);
        match order.status(model.now) {
            Paid if order.is_manual && order.captured == amount => {
                expect_order(model, at, response, "repeated")
            }
            Authorized if model.paused[order.payments.last().unwrap().payer] => {
                response.refused(&["paused"])
            }
            Authorized => {
                settle(model, at, amount);
                expect_order(model, at, response, part.map_or("whole", |_| "part"))
            }
            status => response.refused(&[status.code()]),
        }
    })
}

fn cancel(model: &Model, draw: &mut Draw) -> Option<Action> {
    let at = choose(model, draw, &[Open, Processing, Authorized])?;
    let request = by_merchant(&model.orders[at], "cancel", json!({}));
    Some(Action::new(request, move |model, response| match model.orders[at].status(model.now) {
        status @ (Paid | Expired) => response.refused(&[status.code()]),
        Cancelled => expect_order(model, at, response, "repeated"),
        Open | Processing | Authorized => {
            model.orders[at].is_cancelled = true;
            expect_order(model, at, response, "done")
        }
    }))
}

fn refund(model: &Model, draw: &mut Draw) -> Option<Action> {
    let at = draw.pick_mostly_valid(&model.orders, |it| it.refunded < it.captured)?;
    let Order { merchant, amount, .. } = model.orders[at];
    // The generated refund may exceed what the merchant received, if only part of the order was
    // captured.
    let (part, key) = ((!draw.one_in(4)).then(|| draw.within(amount / 8..=amount / 2)), draw.key());
    let request = by_merchant(&model.orders[at], "refunds", amount_body(part));
    Some(Action::new(request.with_key(&key), move |model, response| {
        let order = &model.orders[at];
        if order.captured == 0 {
            return response.refused(&[order.status(model.now).code()]);
        }
        let (payer, left) = (order.payments.last().unwrap().payer, order.captured - order.refunded);
        let amount = part.unwrap_or(left);
        if !model.has_answered(&key) && !(1..=left).contains(&amount) {
            return response
                .refused(&[model.refusal_codes(merchant, amount), vec!["returned"]].concat());
        }
        ensure!(
            response.status != 200 || response.body["order"] == order.id,
            "wrong order in {response}"
        );
        if let Some(outcome) = model.debit_once(&key, (merchant, amount), response)? {
            return Ok(outcome);
        }
        ensure!(
            number(&response.body["amount_minor"]) == amount,
            "expected {amount} in {response}"
        );
        model.transfer(merchant, payer, amount);
        model.orders[at].refunded += amount;
        Ok("paid")
    }))
}

/// Lists a merchant's orders by status, which exercises indexes that a restore has to rebuild.
fn list_by_status(model: &Model, draw: &mut Draw) -> Option<Action> {
    let sample = &model.orders[draw.pick(&model.orders, |_| true)?];
    let (merchant, status) = (sample.merchant, sample.status_name(model.now));
    let request =
        Request::by(merchant, format!("/v1/orders?status={status}&limit=100"), Value::Null);
    let action = Action::new(request, move |model, response| {
        response.expect(200)?;
        let expected = model
            .orders
            .iter()
            .filter(|it| it.merchant == merchant && it.status_name(model.now) == status);
        let (expected, shown) =
            (Vec::from_iter(expected.map(|it| json!(it.id))), list(&response.body["orders"]));
        let is_right = shown.len() == expected.len().min(100)
            && shown.iter().all(|it| expected.contains(&it["id"]));
        ensure!(is_right, "expected {expected:?}, got {response}");
        Ok("done")
    });
    Some(action.retry(Retry::Never))
}

/// Builds the body of a capture or refund request. Omitting the amount means the full amount.
fn amount_body(part: Option<u64>) -> Value {
    part.map_or(json!({}), |part| json!({ "amount_minor": part }))
}
