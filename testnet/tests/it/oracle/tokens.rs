//! The payapp compatibility API: offline tokens, the money set aside to cover them, and online
//! payments (docs/reference/compat.md). Its amounts are in major units.

use super::action::{Action, Draw, Feature, Retry, operation};
use super::http::{Request, Response, list};
use super::model::{Customer, DAY, Model};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use std::ops::RangeInclusive;

pub(super) const FEATURE: Feature = Feature {
    operations: &[
        operation("issue-tokens", 3, issue, &["issued"]),
        operation("report-token", 2, report, &["reported"]),
        operation("collect-token", 5, collect, &["paid", "collected", "consumed", "void"]),
        operation("revoke-tokens", 1, revoke, &["done"]),
        operation("pay-by-app", 1, pay, &["paid"]),
    ],
    held: |model, customer| model.covers[customer].amount,
    deadlines: |model| {
        let tokens = model.tokens.iter().filter(|it| it.is_good(model)).map(Token::until);
        tokens.chain(model.covers.iter().flat_map(|it| [it.needed_until, it.gone_by])).collect()
    },
    redeem: |model, draw| {
        let at = draw.pick(&model.tokens, |it| it.is_good(model))?;
        Some(collect_action(model, draw, at))
    },
};

/// Customers with so much money that their offline payment tokens never lack funds.
pub(super) const PAYERS: [Customer; 2] = [0, 1];
const UNREPORTED_LIFE: u64 = 8 * DAY;
const REPORTED_LIFE: u64 = 30 * DAY;
const COVER_LIFE_MAX: u64 = 14 * DAY;

#[derive(Clone)]
pub(super) struct Token {
    signed: Value,
    from: Customer,
    /// How much of the token's value the payer spends, in minor units.
    spent: u64,
    issued: u64,
    is_reported: bool,
    is_revoked: bool,
    paid_to: Option<Customer>,
}

impl Token {
    fn until(&self) -> u64 {
        self.issued + if self.is_reported { REPORTED_LIFE } else { UNREPORTED_LIFE }
    }

    fn is_good(&self, model: &Model) -> bool {
        self.paid_to.is_none() && !self.is_revoked && model.now < self.until()
    }

    fn sync(&self, by: Customer, payee: Option<&str>) -> Request {
        let signed = &self.signed;
        let item = json!({
            "token_id": signed["token_id"], "sender_id": signed["user_id"], "receiver_id": payee, "amount": self.spent / 100,
            "nonce": signed["nonce"], "signature": signed["signature"], "device_timestamp": "2026-01-01T00:00:00",
        });
        Request::by(by, "/api/sync/transactions", json!({ "transactions": [item] }))
    }
}

/// The money reserved to back a payer's offline tokens. The documentation gives only bounds on when
/// a surplus is returned, so the check accepts any amount within [`Cover::allowed`].
#[derive(Clone, Default)]
pub(super) struct Cover {
    amount: u64,
    /// The part of the reserved `amount` that the bank may have returned to the account when it
    /// last issued tokens.
    surplus: u64,
    /// Maximum extra amount that concurrent requests may have reserved, if each gateway made up the
    /// same shortfall.
    excess: u64,
    needed_until: u64,
    gone_by: u64,
}

impl Cover {
    pub(super) fn allowed(&self, now: u64) -> RangeInclusive<u64> {
        let least =
            if now < self.needed_until { self.amount.saturating_sub(self.surplus) } else { 0 };
        least..=if now < self.gone_by { self.amount + self.excess } else { 0 }
    }

    pub(super) fn amount(&self) -> u64 {
        self.amount
    }

    pub(super) fn adopt(&mut self, amount: u64) {
        (self.amount, self.surplus, self.excess) = (amount, 0, 0);
    }
}

/// Returns the total of the offline tokens that a payer has reported as spent, but shops have not
/// collected yet.
fn owed(model: &Model, from: Customer) -> u64 {
    let waiting =
        model.tokens.iter().filter(|it| it.from == from && it.is_reported && it.is_good(model));
    waiting.map(|it| it.spent).sum()
}

/// Returns the status of the response's only item, or "later" if the app must retry it.
fn status(response: &Response) -> &str {
    response.body["results"][0]["status"].as_str().unwrap_or("later")
}

fn expect(response: &Response, allowed: &[&str]) -> Result<()> {
    response.expect(200)?;
    let is_repeat =
        response.is_resent && status(response) == "duplicate" && allowed.contains(&"settled");
    ensure!(
        is_repeat || allowed.contains(&status(response)),
        "expected {allowed:?}, got {response}"
    );
    Ok(())
}

pub(super) fn issue(_: &Model, draw: &mut Draw) -> Option<Action> {
    let (from, major) = (draw.one_of(&PAYERS), draw.one_of(&[90_u32, 190]));
    let spent = [(); 3].map(|()| 100 * draw.within(10..=40));
    let request = Request::by(from, "/api/tokens/request", json!({ "requested_amount": major }));
    let action = Action::new(request, move |model, response| {
        if model.paused[from] {
            return response.expect(403).map(|()| "paused");
        }
        // The model does not compute risk scores. The run's large payments can put a payer in the
        // lowest limit tier, so use the score in the response.
        let is_risky = response.body["risk_score"].as_f64().is_some_and(|it| it >= 0.8);
        let major = if is_risky { major.min(100) } else { major };
        ensure!(
            response.body["offline_limit"] == f64::from(major),
            "expected tokens for {major}, got {response}"
        );
        let (needed, issued) = (100 * u64::from(major) + owed(model, from), model.now);
        let amount = model.covers[from].amount.max(needed);
        model.covers[from] = Cover {
            amount,
            surplus: amount - needed,
            excess: if model.is_racing { model.covers[from].excess + needed } else { 0 },
            needed_until: issued + UNREPORTED_LIFE,
            gone_by: issued + COVER_LIFE_MAX,
        };
        for (signed, spent) in list(&response.body["tokens"]).iter().cloned().zip(spent) {
            model.tokens.push(Token {
                signed,
                from,
                spent,
                issued,
                is_reported: false,
                is_revoked: false,
                paid_to: None,
            });
        }
        Ok("issued")
    });
    Some(action.retry(Retry::Promptly))
}

fn report(model: &Model, draw: &mut Draw) -> Option<Action> {
    let at = draw.pick_mostly_valid(&model.tokens, |it| it.is_good(model) && !it.is_reported)?;
    let from = model.tokens[at].from;
    Some(Action::new(model.tokens[at].sync(from, None), move |model, response| {
        let token = &model.tokens[at];
        if let Some(outcome) = check_unusable(model, token, None, response)? {
            return Ok(outcome);
        }
        if token.is_reported {
            // Two gateways may both acknowledge the same spent token as new.
            let also = if model.is_racing { "settled" } else { "duplicate" };
            return expect(response, &["duplicate", also]).map(|()| "repeated");
        }
        model.tokens[at].is_reported = true;
        let owed = owed(model, from);
        let cover = &mut model.covers[from];
        if owed > cover.amount && !model.paused[from] {
            (cover.amount, cover.gone_by) = (owed, model.now + COVER_LIFE_MAX);
            cover.excess += if model.is_racing { owed } else { 0 };
        }
        expect(response, &["settled"]).map(|()| "reported")
    }))
}

fn collect(model: &Model, draw: &mut Draw) -> Option<Action> {
    let at = draw.pick_mostly_valid(&model.tokens, |it| it.is_good(model))?;
    Some(collect_action(model, draw, at))
}

fn collect_action(model: &Model, draw: &mut Draw, at: usize) -> Action {
    let Token { from, spent, .. } = model.tokens[at];
    let to = draw.other_than(from);
    Action::new(model.tokens[at].sync(to, Some(&draw.app_ids[to])), move |model, response| {
        if let Some(outcome) = check_unusable(model, &model.tokens[at], Some(to), response)? {
            return Ok(outcome);
        }
        if model.paused[from] {
            return expect(response, &["later"]).map(|()| "paused");
        }
        // Pay from the payer's reserved funds, except those that back other tokens reported as
        // spent. The account pays any shortfall.
        let own = if model.tokens[at].is_reported { spent } else { 0 };
        let cover = model.covers[from].amount;
        model.covers[from].amount -=
            spent.min(cover).min(cover.saturating_sub(owed(model, from)) + own);
        model.tokens[at].paid_to = Some(to);
        model.transfer(from, to, spent);
        expect(response, &["settled"]).map(|()| if own > 0 { "collected" } else { "paid" })
    })
}

/// Checks the response for a token that cannot be used now, such as a spent or expired one, and
/// returns the outcome. Returns `None` if the token is usable.
fn check_unusable(
    model: &Model,
    token: &Token,
    payee: Option<Customer>,
    response: &Response,
) -> Result<Option<&'static str>> {
    let (outcome, allowed): (_, &[&str]) = match token.paid_to {
        _ if model.is_racing && status(response) == "later" => ("later", &["later"]),
        Some(first) if payee.is_some_and(|it| it != first) => ("consumed", &["failed"]),
        Some(_) if model.is_racing => ("repeated", &["duplicate", "settled"]),
        Some(_) if model.now + DAY >= token.issued + REPORTED_LIFE => {
            ("forgotten", &["duplicate", "failed"])
        }
        Some(_) => ("repeated", &["duplicate"]),
        None if token.is_good(model) => return Ok(None),
        None if !token.is_revoked && model.is_bank_time_behind && status(response) != "failed" => {
            return Ok(None);
        }
        None => ("void", &["failed"]),
    };
    expect(response, allowed).map(|()| Some(outcome))
}

fn revoke(model: &Model, draw: &mut Draw) -> Option<Action> {
    let from = model.tokens[draw.pick(&model.tokens, |it| it.is_good(model))?].from;
    let action =
        Action::new(Request::by(from, "/api/tokens/revoke", json!({})), move |model, response| {
            let unreported =
                model.tokens.iter_mut().filter(|it| it.from == from && !it.is_reported);
            unreported.for_each(|it| it.is_revoked = true);
            model.covers[from].amount = model.covers[from].amount.min(owed(model, from));
            response.expect(200).map(|()| "done")
        });
    Some(action.retry(Retry::Promptly))
}

fn pay(_: &Model, draw: &mut Draw) -> Option<Action> {
    let (from, major, key) = (draw.one_of(&PAYERS), draw.within(1..=90), draw.key());
    let to = draw.other_than(from);
    let body = json!({ "receiver_id": draw.app_ids[to], "receiver_name": "Shop", "amount": major, "nonce": key });
    Some(Action::new(Request::by(from, "/api/payments/online", body), move |model, response| {
        if model.paused[from] && !model.has_answered(&key) {
            return response.expect(403).map(|()| "paused");
        }
        Ok(model.succeed_once(&key, response)?.unwrap_or_else(|| {
            model.transfer(from, to, 100 * major);
            "paid"
        }))
    }))
}
