//! Manual review of switch payments. A payment that a fraud rule holds becomes one of the bank's
//! ordinary held payments, with its review, deadline and audit log.
//!
//! External payments cannot be held, so this needs a merchant of this bank and no conversion.

use super::{NewPayment, Transaction, find};
use crate::client::Client;
use crate::native;
use crate::switch::{Party, find_account};
use hundi_gateway_payments::plugins::{self, Pipeline};
use hundi_gateway_runtime::config::rails::{BOOKS, Step};
use hundi_gateway_service::Service;
use hundi_gateway_service::current_customer::find_open_account;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::external::Kind;
use serde_json::{Value, json};

/// Whether the payment `id` is, or was, held for review.
pub(super) async fn was_held(
    app: &Service,
    id: [u8; 16],
    new: &NewPayment,
) -> Result<bool, Problem> {
    Ok(new.may_wait && new.scheme.is_none() && lookup::find_hold(app, id).await?.is_some())
}

/// Holds a payment that the plugins have `refused` because it needs a review.
pub(super) async fn hold(
    client: &Client,
    id: [u8; 16],
    payer: &Party,
    new: &NewPayment,
    refused: Problem,
) -> Result<(), Problem> {
    // A declined review would use up a single-use QR code.
    if new.scheme.is_some() || new.labels.code.is_some() || payer.currency != new.currency {
        return Err(refused);
    }
    let payee = find_account(client, &new.merchant, new.currency).await?;
    let Some((payee, _)) = payee.filter(|(_, currency)| *currency == new.currency) else {
        return Err(refused);
    };
    // Legacy clients show any 2xx response as paid, so they must opt in.
    if !new.may_wait {
        let rules = refused.to_dto().rules.join(", ");
        return Err(refused.redacted(format!(
            "the bank must review this payment first ({rules}). Nothing was paid: resend it with `may_wait`, or contact your bank"
        )));
    }
    let (from, to) = (payer.account.to_string(), payee.to_string());
    let name = find_open_account(&client.app, payee).await?.map(|it| it.name);
    let request = json!({
        "id": PaymentId(id).to_string(), "type": Kind::Qr, "account": from, "payee": to,
        "currency": new.currency.code(), "total_minor": new.minor, "rail": BOOKS,
        "destination": null, "to_name": name,
    });
    ask_remaining_plugins(&client.app, id, &request).await?;
    let body = json!({ "from": from, "to": to, "amount_minor": new.minor, "may_wait": true });
    native::post::<Value>(client.call(&payer.owner, id), "/v1/payments", body).await.map(drop)
}

/// Runs the bank's own plugins that follow the fraud rules, so that a review does not bypass them.
/// Those for internal payments run with the held payment itself.
async fn ask_remaining_plugins(
    app: &Service,
    id: [u8; 16],
    request: &Value,
) -> Result<(), Problem> {
    let mut pipeline = Pipeline::new(app, PaymentId(id)).await?;
    let (mut is_after_rules, mut has_run) = (false, false);
    for plugin in &app.rails.plugins {
        match &plugin.step {
            Step::Risk => is_after_rules = true,
            Step::Http(http)
                if is_after_rules && !http.screens_internal && pipeline.is_on(plugin) =>
            {
                pipeline.run(plugin, plugins::ask(http, request)).await?;
                has_run = true;
            }
            _ => {}
        }
    }
    if has_run { pipeline.save().await } else { Ok(()) }
}

/// Releases a held payment to its merchant, or returns it to the payer.
pub async fn decide(
    client: &Client,
    held: &Transaction,
    is_approved: bool,
) -> Result<Transaction, Problem> {
    let path = if is_approved { "/v1/reviews/{id}/clear" } else { "/v1/reviews/{id}/confirm" };
    let not_held =
        || Problem::conflict("only a payment that a fraud rule has held can be reviewed");
    if lookup::find_hold(&client.app, held.id).await?.is_none() {
        return Err(not_held());
    }
    let decided = client.post(path, &PaymentId(held.id).to_string(), json!({})).await;
    decided.map_err(|it| if it.is_not_found() { not_held() } else { it })?;
    find(&client.app, held.id).await?.ok_or_else(not_held)
}
