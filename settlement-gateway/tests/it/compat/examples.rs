//! Replays each legacy system's documented requests, in order, against one sandbox.

use super::{Legacy, described_routes, vendor, wallet};
use crate::command_line::{connect, sandbox};
use crate::events::text;
use crate::gateway::audited;
use serde_json::{Value, json};
use std::path::Path;

#[test]
fn documented_legacy_requests_succeed_in_sandbox() {
    let systems = ["switch", "wallet", "vendor"];
    let flags = systems.map(|it| format!("--compat={it}=127.0.0.1:0"));
    let sandbox = sandbox(&flags.each_ref().map(String::as_str));
    let ready = &sandbox.ready;
    let clients = systems.map(|it| Legacy::new(text(&ready["compat"][it])));
    assert!(clients.iter().all(|it| described_routes(it).len() > 15));
    // The first compatibility API is also served on the public listener.
    assert_eq!(
        Legacy::new(text(&ready["url"])).get("/health").is(200)["service"],
        "SatuPay Payment Switch"
    );
    switch_examples(&clients[0]);
    wallet_examples(&clients[1]);
    vendor_examples(&clients[2]);
    audited(&connect(Path::new(text(&ready["dir"]))));
}

fn switch_examples(switch: &Legacy) {
    assert_eq!(switch.get("/health").is(200)["status"], "healthy");
    assert_eq!(switch.get("/health/detailed").is(200)["checks"]["database"]["status"], "healthy");
    let payment = json!({
        "amount": 25.50, "currency": "MYR", "payment_method": "qr", "merchant_id": "MERCHANT_001", "user_id": "user_123",
    });
    let txn_id = switch.post("/api/pay", &payment).is(202)["txn_id"].take();
    let status = switch.get(&format!("/api/status/{}", text(&txn_id))).is(200);
    assert_eq!(
        (&status["transaction"]["status"], &status["transaction"]["amount"]),
        (&json!("completed"), &json!(25.5))
    );
    let plugins =
        status["plugin_logs"].as_array().unwrap().iter().map(|it| text(&it["plugin_name"]));
    assert_eq!(Vec::from_iter(plugins), ["fx_converter", "risk_checker", "token_handler"]);
    switch.get("/api/status/TXN_20250127120000_ABC123").says(404, "Transaction not found");
    switch.post("/api/pay", &json!({ "amount": 1 })).says(400, "Missing required field: currency");

    let demo = json!({ "merchant_id": "DEMO_MERCHANT_001", "amount": 25.00, "customer_user_id": "demo_user_boost" });
    let demo = switch.post("/api/qr/demo/tng-boost", &demo).is(200);
    assert_eq!(
        (&demo["routing_info"]["routing_fee"], &demo["steps"]["3_payment_routed"]["amount"]),
        (&json!(0.1), &json!(25.0))
    );
    let new = switch
        .post("/api/qr/generate", &json!({ "qr_type": "boost", "merchant_id": "M1", "amount": 8 }))
        .is(201);
    assert!(text(&new["qr_image_base64"]).starts_with("data:image/png;base64,iVBOR"));
    let scan = json!({ "qr_code_id": new["qr_code"]["qr_code_id"], "scanner_wallet": "tng", "user_id": "user_123" });
    assert_eq!(switch.post("/api/qr/scan", &scan).is(200)["routing"]["routing_fee"], 0.12);
    switch.post("/api/qr/scan", &scan).says(400, "status is scanned");
    assert_eq!(switch.post("/api/qr/route", &scan).is(202)["routing_info"]["routing_fee"], 0.12);

    let token = json!({ "token_operation": "create", "user_id": "user_123", "amount": 50.00, "currency": "MYR" });
    let token = switch.post("/api/payoffline", &token).is(201)["token"].take();
    assert_eq!(
        switch.post("/api/payoffline", &json!({ "token_id": token["token_id"] })).is(200)["token_redeemed"],
        true
    );
    switch
        .post("/api/payoffline", &json!({ "token_id": "TOKEN_20250127120000_XYZ789" }))
        .says(404, "Token not found");
    let refund = json!({ "txn_id": txn_id, "refund_amount": 25.50, "reason": "Customer request - API test" });
    assert_eq!(switch.post("/api/refund", &refund).is(200)["status"], "completed");

    let dashboard = |path: &str| switch.get(&format!("/api/dashboard/{path}")).is(200);
    assert_eq!(dashboard("overview")["summary"]["total_transactions"], 5);
    assert_eq!(dashboard("transactions?limit=2&page=3")["transactions"][0]["txn_id"], txn_id);
    assert_eq!(
        dashboard("transactions/stats")["payment_rails"]["offline"],
        json!({ "count": 1, "volume": 50.0 })
    );
    assert_eq!(dashboard("logs?plugin=risk_checker")["pagination"]["total_count"], 3);
    assert_eq!(dashboard("plugins")["plugins"]["fx_converter"]["enabled"], true);
    assert_eq!(dashboard("tokens?user_id=user_123")["tokens"][0]["status"], "redeemed");
    let user = dashboard("users")["users"][1].take();
    assert_eq!((&user["id"], &user["balance"]), (&json!("user_123"), &json!(9_941.88)));
    switch
        .post("/api/offline-demo/sync-received-payments", &json!({}))
        .says(404, "Endpoint not found");
    let largest = json!({ "token_operation": "create", "user_id": "user_123", "amount": 1_000 });
    switch.post("/api/payoffline", &largest).is(201);
}

fn wallet_examples(api: &Legacy) {
    assert_eq!(api.get("/api/v1/health").is(200)["status"], "ok");
    let (id, token) = wallet::register(api);
    let user = api.bearer(&token);
    assert_eq!(user.get("/api/v1/auth/me").is(200)["_id"], id);
    let deposit = user.form("/api/v1/wallet/fund", "amount=6000.0&currency=NGN").is(200);
    let mut socket = wallet::subscribe(api, &json!({ "tx_ref": deposit["tx_ref"] }));
    let callback = pay_checkout(text(&deposit["link"]));
    assert_eq!(wallet::receive(&mut socket)["status"], "success");
    Legacy::new(&callback).get("").says(200, "Wallet funded successfully.");

    let bank = api.get("/api/v1/wallet/flutterwave/get-banks").is(200)["banks"][0]["code"].take();
    let account = format!("bank_code={}&account_number=1234567890", text(&bank));
    assert_eq!(
        api.get(&format!("/api/v1/wallet/flutterwave/verify-bank?{account}")).is(200)["account_name"],
        "ADA OKAFOR"
    );
    let payout =
        user.form("/api/v1/wallet/withdraw", &format!("{account}&amount=5000.0&currency=NGN"));
    assert_eq!(payout.status, 303, "{payout:?}");
    let reference = payout.location.rsplit('/').next();
    assert_eq!(
        wallet::receive(&mut wallet::subscribe(api, &json!({ "tx_ref": reference })))["status"],
        "success"
    );
    api.get(&payout.location).says(200, "Withdrawal successful");

    api.get("/api/v1/airtime/services").says(200, r#""serviceID":"airtel""#);
    let airtime = user
        .form(
            "/airtime/airtime/purchase",
            "amount=100.0&phone_number=%2B2348012345678&service_id=airtel",
        )
        .is(200);
    assert_eq!((&airtime["type"], &airtime["amount"]), (&json!("airtime_purchase"), &json!(100.0)));
    assert_eq!(wallet::balance(&user), 889.25);
}

/// Pays on the simulator's checkout page, and returns the URL to which it redirects.
fn pay_checkout(link: &str) -> String {
    let paid = Legacy::new(link).form("", "action=pay");
    assert_eq!(paid.status, 303, "{paid:?}");
    paid.location
}

fn vendor_examples(anonymous: &Legacy) {
    let login = json!({ "email": "admin@example.com", "password": "admin123" });
    let api = anonymous.bearer(text(&anonymous.post("/auth/login", &login).is(200)["jwtToken"]));
    let user = vendor::onboard(&api);
    api.get(&format!("/home/checkWaitingPeriod?userId={user}"))
        .says(200, "Waiting period is over.");
    assert_eq!(api.get("/home/users").is(200)[0]["approved"], true);
    let code = vendor::codes(&api, &user).remove(0);
    assert_eq!(vendor::pay(&api, &user, &Value::Null, 100, 12.98).text, "Payment successful.");
    assert_eq!(vendor::pay(&api, &user, &code, 50, 12.98).text, "Offline payment successful.");
    assert_eq!(
        vendor::pay(&api, &user, &Value::Null, 25, 28.6).text,
        "Payment flagged. Payment made from > 20 km"
    );
    let flagged = api.get("/api/transactions/flagged-transactions").is(200)[0].take();
    assert_eq!(
        [&flagged["vendorId"], &flagged["amount"], &flagged["paymentMode"]],
        [&json!(1), &json!(25.0), &json!("ONLINE")]
    );
    api.act(&format!("/api/transactions/review-transaction/1/{}/true", flagged["transactionId"]))
        .is(200);
    assert_eq!(vendor::balances(&api, &user), [675.0, 150.0]);
    api.act("/api/vendors/transfer-to-personal/1?amount=176").says(400, "Available: 175.0");
    api.act("/api/vendors/transfer-to-personal/1?amount=100")
        .says(200, "Store balance: 75.0, Personal balance: 100.0");
}
