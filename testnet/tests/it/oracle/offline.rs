//! Offline payments under a spending grant (docs/protocol/protocol.md). A phone signs them when it
//! receives the grant, and their payees submit them later, in any order.

use super::action::{Action, Draw, Feature, Retry, operation};
use super::http::{Request, number};
use super::model::{Customer, DAY, Model};
use super::run::Run;
use super::tokens;
use anyhow::{Context, Result, ensure};
use hundi_ledger::id::{AuthorId, BankNumber};
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_node::container;
use hundi_people::Payee;
use serde_json::json;
use std::cmp::Ordering;

pub(super) const FEATURE: Feature = Feature {
    operations: &[
        operation("grant", 2, grant, &["issued", "issued on credit"]),
        operation("hand-in", 5, hand_in, &["settled", "returned", "settled late"]),
    ],
    held,
    deadlines: |model| model.grants.iter().map(|it| it.until).collect(),
    redeem: |model, draw| {
        let at = draw.pick(&model.grants, |it| it.has_outstanding(model))?;
        Some(submit_action(
            model,
            at,
            draw.pick(&model.grants[at].promises, |it| it.outcome.is_none())?,
        ))
    },
};

const LIMIT: u64 = 30_000;
const LIFE: u64 = DAY;
const CLAIM_PERIOD: u64 = 5 * DAY;
/// Safely within the period in which late payments need no staff.
const LATE_PERIOD: u64 = 80 * DAY;

#[derive(Clone)]
pub(super) struct Grant {
    from: Customer,
    is_credit: bool,
    reserve: u64,
    until: u64,
    promises: Vec<SignedPayment>,
}

#[derive(Clone)]
struct SignedPayment {
    /// The payee, or `None` for a payee at another bank.
    to: Option<Customer>,
    amount: u64,
    is_refused: bool,
    /// The encoded payment entry and, unless the payee is at the other bank, the payee's receipt.
    items: Vec<Vec<u8>>,
    outcome: Option<&'static str>,
}

impl Grant {
    fn has_outstanding(&self, model: &Model) -> bool {
        model.now < self.until && self.promises.iter().any(|it| it.outcome.is_none())
    }
}

fn live(model: &Model, customer: Customer) -> impl Iterator<Item = &Grant> {
    model.grants.iter().filter(move |it| it.from == customer && model.now < it.until)
}

/// Returns how much of the customer's own money is reserved for offline grants.
fn held(model: &Model, customer: Customer) -> u64 {
    live(model, customer).filter(|it| !it.is_credit).map(|it| it.reserve).sum()
}

/// Returns the total that backs the customer's offline spending grants, including grants issued on
/// credit.
pub(super) fn reserved(model: &Model, customer: Customer) -> u64 {
    live(model, customer).map(|it| it.reserve).sum()
}

/// Returns what the customer owes for grants on credit and for a late payment, in minor units.
pub(super) fn owed(model: &Model, customer: Customer) -> u64 {
    let lent = model.grants.iter().filter(|it| it.from == customer && it.is_credit);
    let late = model.debt.filter(|(debtor, _)| *debtor == customer).map(|(_, rest)| rest);
    lent.map(|it| LIMIT - it.reserve).chain(late).sum()
}

/// Updates the model after the bank is rebuilt from a backup. No signed record says that a spending
/// grant was issued on credit, so such grants issued after the backup become funded from the
/// account. The customer's net position does not change.
pub(super) fn rebuild(model: &mut Model, backup: &Model) {
    for grant in model.grants.iter_mut().skip(backup.grants.len()).filter(|it| it.is_credit) {
        grant.is_credit = false;
        model.owned[grant.from] -= LIMIT - grant.reserve;
    }
}

/// Returns the payments and receipts that the bank has already processed, which phones keep and
/// resubmit after the bank is restored.
pub(super) fn decided_items(model: &Model) -> impl Iterator<Item = &Vec<u8>> {
    let promises = model.grants.iter().flat_map(|it| &it.promises);
    promises.filter(|it| it.outcome.is_some()).flat_map(|it| &it.items)
}

fn grant(model: &Model, draw: &mut Draw) -> Option<Action> {
    let from = draw.customer();
    grant_to(model, draw, from)
}

fn grant_to(model: &Model, draw: &mut Draw, from: Customer) -> Option<Action> {
    if reserved(model, from) > 0 || !model.refusal_codes(from, LIMIT).is_empty() {
        return None;
    }
    let is_credit = tokens::PAYERS.contains(&from) && draw.one_in(2);
    let sales = [true, false, false].map(|is_foreign| {
        let to = draw.other_than(from);
        (to, is_foreign, draw.amount(), !is_credit && !is_foreign && draw.one_in(4))
    });
    let phones = draw.phones.clone();
    let body = json!({
        "account": draw.accounts[from], "author": phones[from].lock().unwrap().author.to_string(),
        "limit_minor": LIMIT, "expires_s": LIFE, "claim_s": CLAIM_PERIOD, "credit": is_credit,
    });
    // Signing inside the response check is a side effect, but is safe: an action that is never
    // retried is checked only once.
    let action = Action::new(Request::staff("/v1/grants", body), move |model, response| {
        response.expect(200)?;
        let serial = u16::try_from(number(&response.body["serial"]))?;
        let promises = sales.map(|(to, is_foreign, amount, is_refused)| {
            let payee = phones[to].lock().unwrap();
            let own = Payee::from(&*payee);
            let author = AuthorId { bank: BankNumber(1 + u16::from(is_foreign)), ..own.author };
            let made =
                phones[from].lock().unwrap().pay_under(serial, Payee { author, ..own }, amount);
            let verdict =
                if is_refused { PayeeVerdict::RefusedDeclined } else { PayeeVerdict::Accepted };
            let receipt = (!is_foreign).then(|| payee.receipt(&made, verdict));
            let items = [made.item].into_iter().chain(receipt).collect();
            SignedPayment {
                to: (!is_foreign).then_some(to),
                amount,
                is_refused,
                items,
                outcome: None,
            }
        });
        let until = model.now + LIFE + CLAIM_PERIOD;
        model.grants.push(Grant {
            from,
            is_credit,
            reserve: LIMIT,
            until,
            promises: promises.into(),
        });
        Ok(if is_credit { "issued on credit" } else { "issued" })
    });
    Some(action.retry(Retry::Never))
}

fn hand_in(model: &Model, draw: &mut Draw) -> Option<Action> {
    let at = draw.pick_mostly_valid(&model.grants, |it| it.has_outstanding(model))?;
    let Grant { from, until, .. } = model.grants[at];
    // Only `open_debt` leaves a late payment unpaid.
    if model.now >= until && (model.available(from) < LIMIT || model.now > until + LATE_PERIOD) {
        return None;
    }
    Some(submit_action(
        model,
        at,
        draw.pick_mostly_valid(&model.grants[at].promises, |it| it.outcome.is_none())?,
    ))
}

fn submit_action(model: &Model, at: usize, place: usize) -> Action {
    let Grant { from, until, ref promises, .. } = model.grants[at];
    let SignedPayment { to, amount, is_refused, ref items, .. } = promises[place];
    let file = container::encode(items.iter().map(Vec::as_slice)).unwrap();
    Action::new(Request::upload("/v1/entries", file), move |model, response| {
        let first = model.grants[at].promises[place].outcome;
        let outcome = match first {
            Some(outcome) => outcome,
            None if model.now >= until && model.available(from) < amount => {
                let (payee, paid) = (to.context("a debt to another bank")?, model.available(from));
                model.transfer(from, payee, paid);
                model.debt = Some((from, amount - paid));
                "contested"
            }
            None => {
                model.grants[at].reserve -= amount;
                if !model.grants[at].is_credit {
                    model.owned[from] -= amount;
                }
                match if is_refused { Some(from) } else { to } {
                    Some(payee) => model.owned[payee] += amount,
                    None => model.due_to_other_bank += amount,
                }
                if is_refused { "returned" } else { "settled" }
            }
        };
        model.grants[at].promises[place].outcome = Some(outcome);
        ensure!(
            response.body["items"][0]["outcome"] == outcome,
            "expected {outcome}, got {response}"
        );
        Ok(match first {
            Some(_) => "repeated",
            None if model.now >= until && outcome == "settled" => "settled late",
            None => outcome,
        })
    })
}

/// Lets a new grant's claims end, and hands in a payment of which the account covers only half.
/// Returns the deposit that pays the rest.
pub(super) fn open_debt(run: &mut Run) -> Result<Option<Action>> {
    let from = run.draw.customer();
    // The bank adjusts the cover of tokens by itself, so such a payer's balance is not exact.
    if tokens::PAYERS.contains(&from) || run.model.paused[from] || reserved(&run.model, from) > 0 {
        return Ok(None);
    }
    set_balance(run, from, LIMIT)?;
    let granted = grant_to(&run.model, &mut run.draw, from).context("no grant")?;
    run.perform(Action { name: "grant", ..granted })?;
    let at = run.model.grants.len() - 1;
    let mut sales =
        run.model.grants[at].promises.iter().enumerate().filter(|(_, it)| !it.is_refused);
    let Some((place, to, amount)) = sales.find_map(|(at, it)| Some((at, it.to?, it.amount))) else {
        return Ok(None);
    };
    run.pass_time(LIFE + CLAIM_PERIOD)?;
    run.perform(Action { name: "hand-in", ..submit_action(&run.model, at, 0) })?;
    set_balance(run, from, amount / 2)?;
    run.perform(Action { name: "hand-in", ..submit_action(&run.model, at, place) })?;
    let path = format!("/v1/accounts/{}/fund", run.draw.accounts[from]);
    let body = json!({ "amount_minor": LIMIT, "reference": run.draw.key() });
    Ok(Some(Action::new(Request::staff(path, body), move |model, response| {
        response.expect(200)?;
        let (_, rest) = model.debt.take().context("no debt")?;
        model.owned[from] += LIMIT;
        model.transfer(from, to, rest);
        model.grants[at].promises[place].outcome = Some("settled");
        Ok("collected")
    })))
}

/// Deposits or withdraws so that a customer has `minor` available.
fn set_balance(run: &mut Run, customer: Customer, minor: u64) -> Result<()> {
    let (account, before) = (&run.draw.accounts[customer], run.model.available(customer));
    let change = minor.abs_diff(before);
    let request = match minor.cmp(&before) {
        Ordering::Equal => return Ok(()),
        Ordering::Greater => Request::staff(
            format!("/v1/accounts/{account}/fund"),
            json!({ "amount_minor": change }),
        ),
        Ordering::Less => Request::staff(
            "/v1/operations",
            json!({ "kind": "withdraw", "account": account, "amount_minor": change }),
        ),
    };
    run.cluster.client.ok(0, &request)?;
    run.model.owned[customer] = run.model.owned[customer] + minor - before;
    run.check()
}
