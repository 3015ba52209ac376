//! Compares the bank's view of each customer's money with the model's.

use super::http::{Client, Request, list, number};
use super::model::Model;
use super::{bills, offline, orders, payments};
use anyhow::{Context, Result, ensure};
use serde_json::Value;

/// The accounts, escrow holds and risk reviews that one gateway's staff API lists.
pub(super) struct Observed {
    accounts: Value,
    holds: Value,
    reviews: Value,
}

impl Observed {
    pub(super) fn read(client: &Client, gateway: usize) -> Result<Self> {
        let read = |path| client.ok(gateway, &Request::staff(path, Value::Null));
        Ok(Self {
            accounts: read("/v1/accounts")?,
            holds: read("/v1/holds")?,
            reviews: read("/v1/reviews")?,
        })
    }

    pub(super) fn check(&self, model: &mut Model, ids: &[String]) -> Result<()> {
        let (accounts, holds) = (list(&self.accounts["accounts"]), list(&self.holds["holds"]));
        ensure!(accounts.len() == ids.len(), "the customers have changed: {}", self.accounts);
        let frozen = holds.iter().find(|it| it["hold"].is_null());
        ensure!(frozen.is_none(), "a hold has lost its terms: {}", frozen.unwrap());
        let reviews = list(&self.reviews["reviews"]);
        let bills = Vec::from_iter(holds.iter().filter(|hold| {
            let id = &hold["hold"]["reference"];
            reviews.iter().all(|it| it["id"] != *id)
                && !model.orders.iter().any(|it| it.has_payment(id))
        }));
        for (customer, id) in ids.iter().enumerate() {
            let account =
                accounts.iter().find(|it| it["account"] == *id).context("an account is gone")?;
            let shares = bills.iter().flat_map(|it| list(&it["hold"]["shares"]));
            let shares = shares.filter(|it| it["from"] == *id && it["is_paid"] == true);
            // Skip the reviews that have no payment, which are fraud flags.
            let reviewed =
                reviews.iter().filter(|it| it["account"] == *id && !it["payment"].is_null());
            let in_review = reviewed.map(|it| number(&it["payment"]["amount_minor"])).sum();
            let in_bills = shares.map(|it| number(&it["amount_minor"])).sum();
            for (what, seen, expected) in [
                (
                    "in review",
                    in_review,
                    payments::held(model, customer)
                        + orders::in_review(model, customer).sum::<u64>(),
                ),
                ("in bills", in_bills, bills::held(model, customer)),
                (
                    "reserved",
                    number(&account["reserved_minor"]),
                    offline::reserved(model, customer),
                ),
                ("of debt", number(&account["owes_minor"]), offline::owed(model, customer)),
            ] {
                ensure!(
                    seen == expected,
                    "customer {customer} has {seen} {what}, expected {expected}"
                );
            }
            let (balance, cover) = (number(&account["balance_minor"]), &model.covers[customer]);
            let (with_cover, allowed) =
                (model.available(customer) + cover.amount(), cover.allowed(model.now));
            let expected = with_cover - allowed.end()..=with_cover - allowed.start();
            ensure!(
                expected.contains(&balance),
                "customer {customer} has a balance of {balance}, expected {expected:?} (owns {}, token cover {allowed:?})",
                model.owned[customer]
            );
            model.covers[customer].adopt(with_cover - balance);
        }
        Ok(())
    }
}

/// Checks that each voucher batch with money left still belongs to its payer and holds the expected
/// amount.
pub(super) fn sheets(client: &Client, model: &Model, ids: &[String]) -> Result<()> {
    for sheet in model.sheets.iter().filter(|it| it.held(model) > 0) {
        let shown =
            client.ok(0, &Request::staff(format!("/v1/vouchers/{}", sheet.number), Value::Null))?;
        let [count, redeemed, each, returned] =
            ["count", "redeemed", "each_minor", "returned_minor"].map(|it| number(&shown[it]));
        let is_right = shown["account"] == ids[sheet.from]
            && (count - redeemed) * each == returned + sheet.held(model);
        ensure!(is_right, "expected {} of customer {} in {shown}", sheet.held(model), sheet.from);
    }
    Ok(())
}

/// Checks the status and amounts of every order.
pub(super) fn orders(client: &Client, model: &Model) -> Result<()> {
    model.orders.iter().try_for_each(|order| {
        let request = Request::staff(format!("/v1/orders/{}", order.id), Value::Null);
        order.check(model.now, &client.ok(0, &request)?)
    })
}

pub(super) fn other_bank(client: &Client, model: &Model) -> Result<()> {
    let banks = client.ok(0, &Request::staff("/v1/clearings", Value::Null))?;
    let (owed, expected) =
        (&banks["banks"][0]["dues"]["INR"]["owed_minor"], model.due_to_other_bank);
    ensure!(
        owed.as_u64().unwrap_or(0) == expected,
        "the other bank is owed {owed}, expected {expected}"
    );
    Ok(())
}
