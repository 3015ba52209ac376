//! Model of shared bills, which several customers pay together: the payee gets all shares or none
//! (docs/reference/customer-api.md).

use super::action::{Action, Draw, Feature, operation};
use super::http::{Request, list, text};
use super::model::{CUSTOMERS, Customer, DAY, Model};
use anyhow::{Context, ensure};
use serde_json::{Value, json};

pub(super) const FEATURE: Feature = Feature {
    operations: &[
        operation("open-bill", 2, open, &["open"]),
        operation("pay-share", 11, pay, &["paid", "held"]),
        operation("cancel-bill", 1, cancel, &["done"]),
    ],
    held,
    deadlines: |model| {
        model.bills.iter().filter(|it| it.is_open(model)).map(|it| it.until).collect()
    },
    redeem: |model, draw| {
        let can_pay = |it: &Share| it.is_paid || model.refusal_codes(it.from, it.amount).is_empty();
        let at =
            draw.pick(&model.bills, |it| it.is_open(model) && it.shares.iter().all(can_pay))?;
        Some(next_step(model, at, draw.pick(&model.bills[at].shares, |it| !it.is_paid)?))
    },
};

#[derive(Clone)]
pub(super) struct Bill {
    reference: String,
    to: Customer,
    shares: Vec<Share>,
    until: u64,
    is_cancelled: bool,
}

#[derive(Clone)]
struct Share {
    from: Customer,
    amount: u64,
    /// ID of this share's payment request, known once its payer has read the bill.
    request: Option<String>,
    is_paid: bool,
}

impl Bill {
    fn is_paid(&self) -> bool {
        self.shares.iter().all(|it| it.is_paid)
    }

    fn is_open(&self, model: &Model) -> bool {
        !self.is_paid() && !self.is_cancelled && model.now < self.until
    }
}

pub(super) fn held(model: &Model, customer: Customer) -> u64 {
    let shares = model.bills.iter().filter(|it| it.is_open(model)).flat_map(|it| &it.shares);
    shares.filter(|it| it.is_paid && it.from == customer).map(|it| it.amount).sum()
}

fn open(_: &Model, draw: &mut Draw) -> Option<Action> {
    let (to, reference, life) = (draw.customer(), draw.key(), draw.one_of(&[DAY, 7 * DAY]));
    let shares: Vec<Share> = (1..=draw.one_of(&[2, 2, 3]))
        .map(|next| Share {
            from: (to + next) % CUSTOMERS,
            amount: draw.amount(),
            request: None,
            is_paid: false,
        })
        .collect();
    let asked: Vec<Value> = shares
        .iter()
        .map(|it| json!({ "from": draw.accounts[it.from], "amount_minor": it.amount }))
        .collect();
    let body = json!({ "reference": reference, "to": draw.accounts[to], "shares": asked, "expires_s": life });
    Some(Action::new(Request::by(to, "/v1/holds", body), move |model, response| {
        ensure!(response.body["attempt"] == 0, "expected the first attempt, got {response}");
        Ok(model.succeed_once(&reference, response)?.unwrap_or_else(|| {
            let (reference, shares) = (reference.clone(), shares.clone());
            model.bills.push(Bill {
                reference,
                to,
                shares,
                until: model.now + life,
                is_cancelled: false,
            });
            "open"
        }))
    }))
}

fn pay(model: &Model, draw: &mut Draw) -> Option<Action> {
    let at = draw.pick_mostly_valid(&model.bills, |it| it.is_open(model))?;
    Some(next_step(model, at, draw.pick_mostly_valid(&model.bills[at].shares, |it| !it.is_paid)?))
}

/// Returns the next action for one payer's share of a bill: the payer first reads the bill, then
/// accepts the payment request in it.
fn next_step(model: &Model, at: usize, place: usize) -> Action {
    let Share { from, amount, request, .. } = model.bills[at].shares[place].clone();
    let Some(id) = request else { return read(model, at, place) };
    let request = Request::by(from, format!("/v1/requests/{id}/accept"), json!({}));
    Action::new(request, move |model, response| {
        if !model.has_answered(&id) && !model.bills[at].is_open(model) {
            return response
                .refused(&[model.refusal_codes(from, amount), vec!["request-over"]].concat());
        }
        if let Some(outcome) = model.debit_once(&id, (from, amount), response)? {
            return Ok(outcome);
        }
        model.bills[at].shares[place].is_paid = true;
        let bill = model.bills[at].clone();
        if !bill.is_paid() {
            return Ok("held");
        }
        bill.shares.iter().for_each(|it| model.transfer(it.from, bill.to, it.amount));
        Ok("paid")
    })
}

fn read(model: &Model, at: usize, place: usize) -> Action {
    let Bill { reference, shares, .. } = &model.bills[at];
    let request = Request::by(shares[place].from, format!("/v1/holds/{reference}"), Value::Null);
    Action::new(request, move |model, response| {
        response.expect(200)?;
        let (bill, state) = (&model.bills[at], &response.body["state"]);
        let expected = (bill.is_open(model), bill.is_paid());
        ensure!(
            (state == "open", state == "paid") == expected,
            "expected (open, paid) = {expected:?}, got {response}"
        );
        let own = list(&response.body["shares"]).iter().find_map(|it| it.get("request"));
        model.bills[at].shares[place].request =
            Some(text(own.context("the payer finds no request")?));
        Ok("read")
    })
}

fn cancel(model: &Model, draw: &mut Draw) -> Option<Action> {
    let at = draw.pick_mostly_valid(&model.bills, |it| it.is_open(model))?;
    let bill = &model.bills[at];
    let request = match &bill.shares[draw.index(bill.shares.len())] {
        Share { from, request: Some(id), .. } => {
            Request::by(*from, format!("/v1/requests/{id}/decline"), json!({}))
        }
        _ => Request::by(bill.to, format!("/v1/holds/{}/cancel", bill.reference), json!({})),
    };
    Some(Action::new(request, move |model, response| {
        if model.bills[at].is_paid() {
            return response.refused(&["request-over"]);
        }
        let outcome = if model.bills[at].is_open(model) { "done" } else { "over" };
        model.bills[at].is_cancelled = true;
        response.expect(200).map(|()| outcome)
    }))
}
