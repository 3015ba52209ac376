//! Wallet page routes that require a device to have joined a bank. [`crate::bank`] implements them.

use super::openapi::{DescribeResponse, Routes, Schemas};
use super::{ApiError, ApiState, App, Body};
use crate::bank::BankLink;
use axum::Json;
use axum::extract::State;
use axum::http::Uri;
use axum::response::{IntoResponse, Response};
use hundi_api::customer::Login;
use hundi_api::mesh::{DataPlanChange, DataUse, DeviceTime};
use hundi_api::phone_wallet::{Account, Bank, Joined, Phone, SignedQuery};
use hundi_service::Refusal;
use serde_json::Value;
use std::marker::PhantomData;
use std::sync::Arc;
use utoipa::ToSchema;
use utoipa::openapi::{RefOr, Schema};

pub(super) fn routes(routes: Routes<Arc<ApiState>>) -> Routes<Arc<ApiState>> {
    routes
        .get(
            "/v1/phone",
            "Get the enrolment and link status; null before joining",
            get_as::<Option<Phone>>,
        )
        .get("/v1/bank", "Get the bank's name, network and time", get_as::<Bank>)
        .get("/v1/time", "Get the device's time, corrected to the bank's", time)
        .post("/v1/join", "Redeem an invitation", post_as::<Joined>)
        .post("/v1/account", "Get the bank account", post_as::<Account>)
        .post("/v1/account/{query}", "Send a signed query to the bank", post)
        .post("/v1/question", "Sign a query without sending it", post_as::<SignedQuery>)
        .post("/v1/logins/device", "Log in to the customer API", post_as::<Login>)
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
    Ok(app.bank.as_deref().ok_or_else(not_joined)?)
}

pub(super) fn not_joined() -> Refusal {
    let detail = "this device has not joined a bank: run `hundi join`".to_owned();
    Refusal { detail, ..Refusal::not_joined() }
}

async fn time(State(app): App) -> Json<DeviceTime> {
    Json(DeviceTime { time: app.daemon.clock().now_s().into() })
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

/// A response that has at least the fields of `T`. It is passed on whole, because a newer bank may
/// send more.
struct Typed<T>(Json<Value>, PhantomData<T>);

impl<T> IntoResponse for Typed<T> {
    fn into_response(self) -> Response {
        self.0.into_response()
    }
}

impl<T: ToSchema> DescribeResponse for Typed<T> {
    fn content(schemas: &mut Schemas) -> (&'static str, RefOr<Schema>) {
        Json::<T>::content(schemas)
    }
}

async fn get_as<T>(app: App, uri: Uri) -> Result<Typed<T>, ApiError> {
    post_as(app, uri, Body(Value::Null)).await
}

async fn post_as<T>(app: App, uri: Uri, body: Body<Value>) -> Result<Typed<T>, ApiError> {
    Ok(Typed(post(app, uri, body).await?, PhantomData))
}

async fn post(State(app): App, uri: Uri, Body(body): Body<Value>) -> Result<Json<Value>, ApiError> {
    if app.bank.is_none() && uri.path() == "/v1/phone" {
        return Ok(Json(Value::Null));
    }
    Ok(Json(require_bank_link(&app)?.handle(uri.path(), body).await?))
}
