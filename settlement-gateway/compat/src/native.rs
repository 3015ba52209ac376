//! Runs the customer API's commands in process, so that the compatibility APIs get every check of
//! the native API.

use hundi_gateway_external::external;
use hundi_gateway_payments::payments::complaints;
use hundi_gateway_service::Service;
use hundi_gateway_service::command::{Caller, Command};
use hundi_gateway_service::current_customer::{Call, CurrentCustomer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::keyed;
use hundi_gateway_types::base::id::{ExternalPaymentId, OperationId};
use hundi_gateway_types::dto::external::ExternalPayment;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::sync::Arc;

pub(crate) fn find<By: Caller>(
    all: &'static [Command<By>],
    is_change: bool,
    path: &str,
) -> Result<&'static Command<By>, Problem> {
    let found = all.iter().find(|it| it.path == path && it.is_change == is_change);
    found.ok_or_else(|| Problem::internal(format!("{path} is not registered")))
}

pub(crate) fn decode<T: DeserializeOwned>(response: &[u8]) -> Result<T, Problem> {
    serde_json::from_slice(response).map_err(Problem::internal)
}

/// Builds the request context for calling a handler as this customer. `reference` is the ID of the
/// payment that the call makes, if any.
pub fn call(app: &Arc<Service>, me: &CurrentCustomer, reference: Option<[u8; 16]>) -> Call {
    let number = reference.map(OperationId);
    Call { app: Arc::clone(app), by: Arc::clone(me), at: String::new(), number }
}

/// Calls the customer API in process: `POST path`, or `GET path` if `body` is `None`.
pub(crate) async fn run(call: Call, path: &str, body: Option<Value>) -> Result<Vec<u8>, Problem> {
    let command = find(call.app.wiring.customer, body.is_some(), path)?;
    call.by.authorise(command)?;
    call.by.check_access(command.access)?;
    let input = body.map(|it| it.to_string().into_bytes()).unwrap_or_default();
    if command.is_payment {
        Ok(complaints::run_recording_rejection(command, call, input).await?.body)
    } else {
        command.execute(call, input).await
    }
}

pub async fn get<T: DeserializeOwned>(call: Call, path: &str) -> Result<T, Problem> {
    decode(&run(call, path, None).await?)
}

pub async fn post<T: DeserializeOwned>(call: Call, path: &str, body: Value) -> Result<T, Problem> {
    decode(&run(call, path, Some(body)).await?)
}

/// Gets a quote and executes it as the external payment `id`, at most once. Legacy clients
/// have no step in which to confirm a price.
pub async fn pay_quote(
    app: &Arc<Service>,
    me: &CurrentCustomer,
    id: [u8; 16],
    quote: impl Future<Output = Result<Value, Problem>>,
) -> Result<ExternalPayment, Problem> {
    // On a retry, resubmit the original quote. That moves no money, but creates a deposit's
    // checkout URL if it is still missing.
    let quote = match external::executed_quote(app, ExternalPaymentId(id)).await? {
        Some(executed) => {
            if let (Ok(fresh), Some(first)) =
                (quote.await, external::find(app, ExternalPaymentId(id)).await?)
            {
                check_same(&serde_json::json!(first), &fresh)?;
            }
            executed.into()
        }
        None => quote.await?["id"].take(),
    };
    let body = serde_json::json!({ "quote": quote });
    let refusal = run(call(app, me, Some(id)), "/v1/external-payments", Some(body)).await.err();
    // Look the payment up even after an error: a concurrent retry may have made it with another
    // quote.
    let missing = || refusal.unwrap_or_else(|| Problem::internal("a recorded payment is missing"));
    external::find(app, ExternalPaymentId(id)).await?.ok_or_else(missing)
}

/// Fails if a retry's quote is for other parties or another amount than the original payment. One of
/// the two amounts may have changed with a fee or rate.
fn check_same(original: &Value, quote: &Value) -> Result<(), Problem> {
    let is_same = |field: &str| original[field] == quote[field];
    let amount = ("amount", is_same("amount_minor") || is_same("receive_minor"));
    // A restore may have lost the payee's details.
    let to = ["to_detail", "to_name"].iter().all(|it| is_same(it) || original[it] == "");
    let fields = [("to", to), ("from", is_same("account")), amount];
    keyed::compare("payment", original["id"].as_str().unwrap_or_default(), &fields)
}
