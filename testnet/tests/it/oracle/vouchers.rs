//! Model of the voucher batches (sheets) that staff issue, and of single vouchers that customers
//! create (docs/guides/vouchers.md).

use super::action::{Action, Draw, Feature, Retry, Verdict, operation};
use super::http::{Request, Response, list, number, text};
use super::model::{Customer, DAY, Model};
use anyhow::{Context, ensure};
use hundi_ledger::voucher::{Claim, Code, key_of};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

pub(super) const FEATURE: Feature = Feature {
    operations: &[
        operation("issue-sheet", 2, issue, &["issued"]),
        operation("print-sheet", 4, print, &["printed"]),
        operation("make-voucher", 3, make, &["issued"]),
        operation("take-code", 2, |model, draw| take(model, draw, "code"), &["paid", "late"]),
        operation("take-short-code", 2, |model, draw| take(model, draw, "short_code"), &["paid"]),
        operation("claim-voucher", 3, claim, &["paid", "paid in grace", "taken"]),
        operation("stop-sheet", 1, stop, &["done"]),
    ],
    held: |model, customer| {
        model.sheets.iter().filter(|it| it.from == customer).map(|it| it.held(model)).sum()
    },
    deadlines: |model| {
        let holding = model.sheets.iter().filter(|it| it.held(model) > 0);
        holding.flat_map(|it| [it.until, it.until + GRACE]).collect()
    },
    redeem: |model, draw| {
        let at = draw.pick(&model.sheets, |it| it.can_pay(model))?;
        let place = draw.pick(&model.sheets[at].paid_to, Option::is_none)?;
        Some(claim_action(model, draw, (at, place)))
    },
};

/// Grace period after a voucher's last day during which a shop's signed claim is still paid, in
/// seconds.
const GRACE: u64 = 7 * DAY;
const OWN_OPEN_MAX: usize = 5;

#[derive(Clone)]
pub(super) struct Sheet {
    pub(super) number: u64,
    pub(super) from: Customer,
    each: u64,
    until: u64,
    is_own: bool,
    is_stopped: bool,
    /// Whether the voucher batch is cancelled. Its money then stays on hold, and only shops with a
    /// signed claim are paid.
    is_cancelled: bool,
    /// Whether a restore lost this voucher batch from the customer database. It may already have
    /// been printed, so the bank refuses to print it again.
    is_recovered: bool,
    /// Each voucher's redemption codes. Empty until the batch is printed.
    printed: Vec<Value>,
    paid_to: Vec<Option<Customer>>,
}

impl Sheet {
    fn new(response: &Response, from: Customer, count: usize, each: u64, until: u64) -> Self {
        let (number, paid_to) = (number(&response.body["sheet"]), vec![None; count]);
        Self {
            number,
            from,
            each,
            until,
            is_own: false,
            is_stopped: false,
            is_cancelled: false,
            is_recovered: false,
            printed: Vec::new(),
            paid_to,
        }
    }

    pub(super) fn held(&self, model: &Model) -> u64 {
        let holds = !self.is_stopped && model.now < self.until + GRACE;
        self.each * self.paid_to.iter().filter(|it| holds && it.is_none()).count() as u64
    }

    fn is_open(&self, model: &Model) -> bool {
        self.held(model) > 0 && model.now < self.until && !self.is_cancelled
    }

    fn can_pay(&self, model: &Model) -> bool {
        self.held(model) > 0 && !self.printed.is_empty()
    }
}

/// Updates the model after the customer database is restored from a backup.
pub(super) fn restore(model: &mut Model, backup: &Model) {
    model.sheets[backup.sheets.len()..].iter_mut().for_each(|it| it.is_recovered = true);
}

fn issue(model: &Model, draw: &mut Draw) -> Option<Action> {
    let (from, count, each, key) = (draw.customer(), 2 + draw.index(3), draw.amount(), draw.key());
    let until = (model.now / DAY + draw.one_of(&[2, 5, 12])) * DAY;
    let last = humantime::format_rfc3339(UNIX_EPOCH + Duration::from_secs(until - 1)).to_string();
    let body = json!({ "account": draw.accounts[from], "count": count, "each_minor": each, "last_day": last[..10], "reference": key });
    Some(Action::new(Request::staff("/v1/vouchers", body), move |model, response| {
        if model.now + DAY > until && response.status == 400 {
            return Ok("last day is over");
        }
        Ok(model.debit_once(&key, (from, each * count as u64), response)?.unwrap_or_else(|| {
            model.sheets.push(Sheet::new(response, from, count, each, until));
            "issued"
        }))
    }))
}

fn print(model: &Model, draw: &mut Draw) -> Option<Action> {
    let at = draw
        .pick(&model.sheets, |it| it.is_open(model) && it.printed.is_empty() && !it.is_recovered)?;
    let path = format!("/v1/vouchers/{}/print", model.sheets[at].number);
    let action = Action::new(Request::staff(path, json!({})), move |model, response| {
        if model.sheets[at].is_stopped && response.status == 409 {
            return Ok("stopped");
        }
        response.expect(200)?;
        model.sheets[at].printed = list(&response.body["vouchers"]).to_vec();
        Ok("printed")
    });
    Some(action.retry(Retry::Promptly))
}

fn own_open(model: &Model, from: Customer) -> usize {
    model.sheets.iter().filter(|it| it.is_own && it.from == from && it.held(model) > 0).count()
}

pub(super) fn make(_: &Model, draw: &mut Draw) -> Option<Action> {
    let (from, amount, key) = (draw.customer(), draw.amount(), draw.key());
    let life = draw.one_of(&[DAY, 7 * DAY]);
    let body = json!({ "amount_minor": amount, "expires_s": life });
    Some(Action::new(
        Request::by(from, "/v1/vouchers", body).with_key(&key),
        move |model, response| {
            let has_many = !model.has_answered(&key) && own_open(model, from) >= OWN_OPEN_MAX;
            if has_many && response.body["code"] == "many-vouchers" {
                return Ok("many-vouchers");
            }
            Ok(model.debit_once(&key, (from, amount), response)?.unwrap_or_else(|| {
                let sheet = Sheet::new(response, from, 1, amount, model.now + life);
                let printed = list(&response.body["vouchers"]).to_vec();
                model.sheets.push(Sheet { is_own: true, printed, ..sheet });
                "issued"
            }))
        },
    ))
}

/// A voucher's position: its batch's index in the model, and its index within that batch.
type Voucher = (usize, usize);

fn pick(model: &Model, draw: &mut Draw) -> Option<Voucher> {
    let at = draw.pick_mostly_valid(&model.sheets, |it| it.can_pay(model))?;
    let place = draw.pick_mostly_valid(&model.sheets[at].paid_to, Option::is_none)?;
    (!model.sheets[at].printed.is_empty()).then_some((at, place))
}

fn take(model: &Model, draw: &mut Draw, field: &str) -> Option<Action> {
    let (voucher, at_desk) = (pick(model, draw)?, draw.one_in(2));
    Some(take_action(model, draw, voucher, field, at_desk))
}

/// Generates a staff redemption of a valid voucher, which needs no customer login.
pub(super) fn redeem_as_staff(model: &Model, draw: &mut Draw) -> Option<Action> {
    let at = draw.pick(&model.sheets, |it| it.can_pay(model) && it.is_open(model))?;
    let place = draw.pick(&model.sheets[at].paid_to, Option::is_none)?;
    Some(take_action(model, draw, (at, place), "code", true))
}

fn take_action(
    model: &Model,
    draw: &mut Draw,
    (at, place): Voucher,
    field: &str,
    at_desk: bool,
) -> Action {
    let (sheet, path) = (&model.sheets[at], "/v1/vouchers/take");
    let to = draw.other_than(sheet.from);
    let body = json!({ "code": sheet.printed[place][field], "account": draw.accounts[to] });
    let request = if at_desk { Request::staff(path, body) } else { Request::by(to, path, body) };
    Action::new(request, move |model, response| {
        let code = response.body["code"].as_str().unwrap_or_default();
        let word = match code.trim_start_matches("voucher-") {
            _ if response.status == 200 => "paid",
            "had" if response.is_resent && model.sheets[at].paid_to[place].is_none() => "paid",
            word => word,
        };
        redeem(model, (at, place), to, false, word).with_context(|| response.to_string())
    })
}

fn claim(model: &Model, draw: &mut Draw) -> Option<Action> {
    let voucher = pick(model, draw)?;
    Some(claim_action(model, draw, voucher))
}

/// Builds the action in which a shop's phone submits a signed claim for a voucher that it accepted
/// offline.
fn claim_action(model: &Model, draw: &mut Draw, (at, place): Voucher) -> Action {
    let (sheet, network, time) = (&model.sheets[at], draw.network, draw.time);
    let to = draw.other_than(sheet.from);
    let phone = Arc::clone(&draw.phones[to]);
    let Ok(Code::Paper(voucher, secret)) =
        Code::read(&network, &text(&sheet.printed[place]["code"]))
    else {
        panic!("a shop cannot read {}", sheet.printed[place])
    };
    let author = phone.lock().unwrap().author;
    let about = Code::Claim(Claim::sign(&network, voucher, author, &key_of(&secret))).text();
    let request = Request::signed(to, "/v1/account/vouchers", move |origin| {
        let signature = phone.lock().unwrap().inquire(origin, &about, time).to_string();
        json!({ "author": author.to_string(), "at": time, "about": about, "signature": signature })
    });
    let action = Action::new(request, move |model, response| {
        let answer =
            response.body["codes"][0].as_str().and_then(|it| Code::read(&network, it).ok());
        let outcome = answer.and_then(|it| it.about()?.3);
        let word = outcome.with_context(|| format!("the claim gets no answer: {response}"))?.word();
        redeem(model, (at, place), to, true, word)
            .with_context(|| format!("sheet {}", model.sheets[at].number))
    });
    action.retry(Retry::Promptly)
}

/// Checks that only a voucher's first redemption is paid, and updates the model. `word` is the
/// outcome that the bank reported.
fn redeem(
    model: &mut Model,
    (at, place): Voucher,
    to: Customer,
    is_claim: bool,
    word: &str,
) -> Verdict {
    let Sheet { from, each, until, is_stopped, is_cancelled, .. } = model.sheets[at];
    let is_late = model.now >= until;
    let allowed: &[&str] = match model.sheets[at].paid_to[place] {
        Some(first) if first == to && is_claim => &["had", "paid", "again"],
        Some(first) if first == to => &["had"],
        Some(_) => &["taken"],
        None if is_stopped && is_late => &["stopped", "late"],
        None if is_stopped => &["stopped"],
        None if model.now >= until + GRACE => &["late"],
        None if is_cancelled && !is_claim => &["stopped"],
        None if is_late && !is_claim && !(model.is_bank_time_behind && word == "paid") => &["late"],
        None => {
            ensure!(["paid", "again"].contains(&word), "a good voucher does not pay: {word}");
            model.sheets[at].paid_to[place] = Some(to);
            model.transfer(from, to, each);
            return Ok(if is_late { "paid in grace" } else { "paid" });
        }
    };
    ensure!(allowed.contains(&word), "expected the outcome {allowed:?}, got {word}");
    Ok(allowed[0])
}

fn stop(model: &Model, draw: &mut Draw) -> Option<Action> {
    let at = draw.pick(&model.sheets, |it| it.is_open(model))?;
    let sheet = &model.sheets[at];
    let is_void = !sheet.is_own;
    let path = format!("/v1/vouchers/{}/stop", sheet.number);
    let request = if sheet.is_own {
        Request::by(sheet.from, path, json!({}))
    } else {
        Request::staff(path, json!({}))
    };
    Some(Action::new(request, move |model, response| {
        if !model.sheets[at].paid_to.contains(&None) && response.status == 409 {
            return Ok("redeemed");
        }
        model.sheets[at].is_stopped = is_void;
        model.sheets[at].is_cancelled |= response.body["state"] == "stopped";
        response.expect(200).map(|()| "done")
    }))
}
