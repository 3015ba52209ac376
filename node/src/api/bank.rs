//! Wallet page routes that require a device to have joined a bank. [`crate::bank`] implements them.

use super::openapi::Routes;
use super::{ApiError, ApiState, App, Body};
use crate::bank::BankLink;
use axum::Json;
use axum::extract::State;
use axum::http::Uri;
use hundi_api::mesh::{DataPlanChange, DataUse, DeviceTime};
use serde_json::Value;
use std::sync::Arc;

pub(super) fn routes(routes: Routes<Arc<ApiState>>) -> Routes<Arc<ApiState>> {
    routes
        .get("/v1/phone", "Get the enrolment and link status; null before joining", get)
        .get("/v1/bank", "Get the bank's name, network and time", get)
        .get("/v1/time", "Get the device's time, corrected to the bank's", time)
        .post("/v1/join", "Redeem an invitation", post)
        .post("/v1/account", "Get the bank account", post)
        .post("/v1/account/{query}", "Send a signed query to the bank", post)
        .post("/v1/question", "Sign a query without sending it", post)
        .post("/v1/logins/device", "Log in to the customer API", post)
        .post("/v1/counter", "Relay a customer API request", post)
        .post("/v1/groups", "Exchange group messages with the bank", post)
        .post("/v1/vouchers/{action}", "Take, sign or read a voucher", post)
        .post("/v1/delegate-key", "Forward a wallet request to a delegate key", post)
        .post("/v1/box", "Find a village box's name in a text", post)
        .post("/v1/boxes", "Set the village boxes to connect to", post)
        .get("/v1/data-plan", "Get the mobile data settings and today's use", data_use)
        .post("/v1/data-plan", "Change the mobile data settings", set_data_plan)
}

fn require_bank_link(app: &ApiState) -> Result<&BankLink, ApiError> {
    let bank = app.bank.as_deref();
    bank.ok_or_else(|| ApiError::conflict("this device has not joined a bank: run `hundi join`"))
}

async fn time(State(app): App) -> Json<DeviceTime> {
    let mut now = DeviceTime::default();
    now.time = app.daemon.clock().now_s().into();
    Json(now)
}

async fn data_use(State(app): App) -> Result<Json<DataUse>, ApiError> {
    Ok(Json(require_bank_link(&app)?.data_use().await?))
}

async fn set_data_plan(
    State(app): App,
    Body(change): Body<DataPlanChange>,
) -> Result<Json<DataUse>, ApiError> {
    require_bank_link(&app)?.set_data_plan(&change)?;
    data_use(State(app)).await
}

async fn get(app: App, uri: Uri) -> Result<Json<Value>, ApiError> {
    post(app, uri, Body(Value::Null)).await
}

async fn post(State(app): App, uri: Uri, Body(body): Body<Value>) -> Result<Json<Value>, ApiError> {
    if app.bank.is_none() && uri.path() == "/v1/phone" {
        return Ok(Json(Value::Null));
    }
    Ok(Json(require_bank_link(&app)?.handle(uri.path(), body).await?))
}
