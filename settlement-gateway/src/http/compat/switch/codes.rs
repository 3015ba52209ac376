//! QR code and cross-wallet routing endpoints of the emulated SatuPay API.

use super::{
    DEMO_MERCHANT, DEMO_USER, MONEY, OPTIONAL, Reply, amount, check_not_failed, merge, money,
    parse_public_id, public_id, render_transaction, respond,
};
use crate::http::compat::fields::Type::{Choice, Decimal, Integer, Null, Text};
use crate::http::compat::fields::{Fields, Input, Spec};
use crate::http::compat::json::{time, uuid};
use axum::http::StatusCode;
use data_encoding::BASE64;
use hundi_gateway_compat::client::Client;
use hundi_gateway_compat::switch::codes::{self, Code, LIFETIME_MAX};
use hundi_gateway_compat::switch::transactions::Transaction;
use hundi_gateway_compat::switch::{CURRENCY, currency};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, blocking};
use hundi_gateway_types::dto::integrations::ApiScope;
use hundi_node::money::show_number;
use serde_json::{Value, json};

const WALLETS: [&str; 3] = ["tng", "boost", "grabpay"];
const DEFAULT_MINUTES: u64 = 15;
/// Default amount of the demo payment, in sen (hundredths of a ringgit).
const DEMO_MINOR: u64 = 2_550;

#[rustfmt::skip]
pub(super) const NEW: Spec = &[
    ("qr_type", Choice(&["merchant", "tng", "boost"])), ("merchant_id", Text), ("amount", Decimal),
    ("currency", Null(&MONEY)), ("expires_in_minutes", Null(&Integer)),
];
pub(super) const SCAN: Spec = &[("qr_code_id", Text), ("scanner_wallet", OPTIONAL)];
pub(super) const ROUTE: Spec = &[("qr_code_id", Text), ("scanner_wallet", Text), ("user_id", Text)];
#[rustfmt::skip]
pub(super) const DEMO: Spec = &[
    ("merchant_id", OPTIONAL), ("amount", Null(&Decimal)), ("user_id", OPTIONAL),
    ("customer_user_id", OPTIONAL),
];

/// Builds the JSON payload of a QR code, in the format that SatuPay's apps read.
fn payload(code: &Code) -> Result<Value, Problem> {
    let id = public_id("QR", code.created, code.id);
    let sum = show_number(code.minor, currency(&code.currency)?);
    let mut payload = json!({
        "qr_type": code.kind, "qr_code_id": id, "merchant_id": code.merchant, "amount": sum,
        "currency": code.currency,
    });
    let routing = json!({ "accepts": WALLETS, "preferred_route": code.kind });
    let own = match &*code.kind {
        "tng" => {
            json!({ "version": "1.0", "ref_id": id, "wallet_type": "tng", "routing_info": routing })
        }
        "boost" => json!({
            "version": "2.1", "transaction_ref": id, "wallet_type": "boost", "routing_info": routing,
        }),
        _ => json!({
            "version": "01", "merchant_account_info": { "merchant_id": code.merchant },
            "transaction_amount": sum, "country_code": "MY",
            "transaction_currency": (code.currency == CURRENCY).then_some("458"),
            "additional_data": { "bill_number": id, "store_label": code.merchant },
        }),
    };
    merge(&mut payload, own);
    Ok(payload)
}

fn render(app: &Service, code: &Code) -> Result<Value, Problem> {
    let now = app.clock.now();
    Ok(json!({
        "id": uuid(&code.id), "qr_code_id": public_id("QR", code.created, code.id),
        "qr_type": code.kind, "merchant_id": code.merchant, "payload": payload(code)?,
        "amount": amount(&code.currency, code.minor), "currency": code.currency,
        "qr_image_url": null, "status": code.status(now), "scanned_at": code.scanned.map(time),
        "created_at": time(code.created), "expires_at": time(code.expires),
        "is_expired": now >= code.expires, "time_remaining": code.expires.saturating_sub(now),
    }))
}

async fn image(code: &Code) -> Result<String, Problem> {
    let text = payload(code)?.to_string();
    let png = blocking(move || hundi_qr::png(&text)).await?.map_err(Problem::input)?;
    Ok(format!("data:image/png;base64,{}", BASE64.encode(&png)))
}

pub(super) async fn generate(client: Client, Input(body): Input) -> Reply {
    let (app, kind) = (&client.app, body.text("qr_type").to_lowercase());
    let lifetime = 60 * body.parse("expires_in_minutes").unwrap_or(DEFAULT_MINUTES);
    if !(1..=LIFETIME_MAX).contains(&lifetime) {
        let most = LIFETIME_MAX / 60;
        return Err(Problem::input(format!("Invalid field expires_in_minutes: use 1 to {most}")));
    }
    let code = codes::create(&client, &kind, body.text("merchant_id"), money(&body)?, lifetime);
    let code = code.await?;
    let mut response = json!({
        "qr_code": render(app, &code)?, "qr_image_base64": image(&code).await?,
        "message": format!("{} QR code generated successfully", kind.to_uppercase()),
    });
    if kind != "merchant" {
        let supported = Vec::from_iter(WALLETS.iter().filter(|it| code.fee(app, it).is_some()));
        response["routing_info"] = json!({
            "cross_wallet_compatible": supported.len() > 1, "routing_enabled": !supported.is_empty(),
            "supported_wallets": supported,
        });
    }
    respond(app, StatusCode::CREATED, response)
}

/// Looks up the request's QR code, and the fee for paying it from the request's e-wallet, if that
/// wallet can pay it.
async fn find(client: &Client, body: &Fields) -> Result<(Code, String, Option<u64>), Problem> {
    client.require(&[ApiScope::PayOut])?;
    let found = match parse_public_id(body.text("qr_code_id")) {
        Some(id) => codes::find(&client.app, id).await?,
        None => None,
    };
    let code = found.ok_or_else(|| Problem::not_found("QR code not found"))?;
    let wallet = body.optional("scanner_wallet").unwrap_or_default().to_lowercase();
    let fee = code.fee(&client.app, &wallet).filter(|_| WALLETS.contains(&&*wallet));
    Ok((code, wallet, fee))
}

fn unsupported(code: &Code, wallet: &str) -> String {
    format!("Cross-wallet routing not supported: {} -> {wallet}", code.kind)
}

pub(super) async fn scan(client: Client, Input(body): Input) -> Reply {
    let (app, (code, wallet, fee)) = (&client.app, find(&client, &body).await?);
    let Some(code) = codes::scan(&client, code.clone()).await? else {
        let is_expired = app.clock.now() >= code.expires;
        let status = if code.status(app.clock.now()) == "expired" { "expired" } else { "scanned" };
        let reason = if is_expired { "expired" } else { "status is scanned" };
        return Err(Problem::input(format!("QR code is not valid for scanning: {reason}"))
            .with_params(json!({ "qr_status": status, "is_expired": is_expired })));
    };
    let mut routing = json!({
        "qr_wallet": code.kind, "scanner_wallet": wallet, "routing_required": code.kind != wallet,
        "routing_method": if code.kind == wallet { "direct" } else { "cross_wallet" },
        "compatible": fee.is_some(), "routing_fee": fee.map(|it| amount(&code.currency, it)),
    });
    if fee.is_none() {
        routing["error"] = unsupported(&code, &wallet).into();
    }
    let response = json!({
        "qr_code": render(app, &code)?, "routing": routing, "message": "QR code scanned successfully",
    });
    respond(app, StatusCode::OK, response)
}

fn routing_info(code: &Code, wallet: &str, paid: &Transaction) -> Value {
    let rate = paid.rate.as_deref().unwrap_or("1").parse::<f64>().ok();
    json!({
        "source_wallet": code.kind, "target_wallet": wallet, "target_rail": wallet,
        "compatible": true, "routing_method": "SatuPay_switch", "settlement_method": "real_time",
        "routing_fee": render_transaction(paid)["fee"], "conversion_rate": rate,
    })
}

pub(super) async fn route(client: Client, Input(body): Input) -> Reply {
    let (app, (code, wallet, fee)) = (&client.app, find(&client, &body).await?);
    if fee.is_none() {
        return Err(Problem::input(unsupported(&code, &wallet))
            .with_params(json!({ "routing_info": { "compatible": false } })));
    }
    let (code, paid) = codes::route(&client, code, body.text("user_id"), &wallet).await?;
    check_not_failed(&paid)?;
    let response = json!({
        "transaction": render_transaction(&paid), "qr_code": render(app, &code)?,
        "routing_info": routing_info(&code, &wallet, &paid),
        "message": format!("Cross-wallet payment initiated: {} QR -> {wallet} payment", code.kind),
    });
    respond(app, StatusCode::ACCEPTED, response)
}

/// Handles the demo endpoint. It makes a real payment, so it is available only in the sandbox.
pub(super) async fn demo(client: Client, Input(body): Input) -> Reply {
    if !client.is_sandbox() {
        let detail = "Only the sandbox has demos: use /api/qr/generate and /api/qr/route";
        return Err(Problem::forbidden(detail));
    }
    let (app, ringgit) = (&client.app, currency(CURRENCY)?);
    let minor =
        body.optional("amount").map_or(Ok(DEMO_MINOR), |_| body.amount("amount", ringgit))?;
    let merchant = body.optional("merchant_id").unwrap_or(DEMO_MERCHANT);
    let user = body.optional("user_id").or(body.optional("customer_user_id")).unwrap_or(DEMO_USER);
    let code =
        codes::create(&client, "tng", merchant, (ringgit, minor), 60 * DEFAULT_MINUTES).await?;
    let (code, paid) = codes::route(&client, code, user, "boost").await?;
    check_not_failed(&paid)?;
    let (qr_code, transaction) = (render(app, &code)?, render_transaction(&paid));
    let scan = json!({
        "scanner_wallet": "boost", "original_wallet": "tng", "qr_detected": true,
        "cross_wallet_routing_available": true,
    });
    let steps = [
        ("TNG QR code generated", json!("completed")),
        ("Boost wallet scanned TNG QR", json!("completed")),
        ("Cross-wallet routing enabled", json!("completed")),
        ("Payment routed through SatuPay switch", json!("completed")),
        ("Payment settlement", json!(paid.status)),
    ];
    let step = |(step, (description, status)): (u8, _)| json!({ "step": step, "description": description, "status": status });
    let response = json!({
        "demo_workflow": "TNG QR -> Boost Payment", "message": "Demo workflow completed",
        "tng_qr_code": qr_code, "qr_image_base64": image(&code).await?, "boost_scan_result": scan,
        "routing_info": routing_info(&code, "boost", &paid), "transaction": transaction,
        "processing_steps": (1..).zip(steps).map(step).collect::<Value>(),
        "steps": {
            "1_tng_qr_generated": qr_code, "2_boost_scanned": scan, "3_payment_routed": transaction,
        },
    });
    respond(app, StatusCode::OK, response)
}
