//! The compatibility API for SatuPay, a legacy payment switch, on a non-sandbox bank.

use super::{ALL_SCOPES, Legacy, api_key, open_routes, start};
use crate::client::Api;
use crate::events::text;
use crate::external::behave;
use crate::external::seeded::site::Loss;
use crate::gateway::{DAY, advance, audited, balance};
use hundi_rails::simulator::Behaviour::{Normal, Reject, StayPending};
use serde_json::{Value, json};

/// Opens an account for the legacy user `id` and funds it with `major` whole currency units.
pub(super) fn open(staff: &Api, switch: &Legacy, id: &str, currency: &str, major: u64) -> String {
    let opened =
        switch.post("/api/accounts", &json!({ "id": id, "name": id, "currency": currency }));
    let account = text(&opened.is(200)["account"]).to_owned();
    if major > 0 {
        staff.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": major * 100 }));
    }
    account
}

fn payment(more: &Value) -> Value {
    let mut body = json!({
        "amount": 25.5, "currency": "MYR", "payment_method": "qr", "merchant_id": "SHOP", "user_id": "siti",
    });
    body.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    body
}

fn transaction(switch: &Legacy, id: &Value) -> Value {
    switch.get(&format!("/api/status/{}", text(id))).is(200)["transaction"].take()
}

#[test]
fn payments_need_scoped_api_key_and_are_audit_logged() {
    let (site, anonymous) = start("switch", "");
    let staff = site.staff();
    assert_eq!(open_routes(&anonymous), ["/health"]);
    let switch = anonymous.with("x-api-key", &api_key(&staff, ALL_SCOPES));
    let [siti, shop] =
        [("siti", 100), ("SHOP", 0)].map(|(id, major)| open(&staff, &switch, id, "MYR", major));
    let body = payment(&json!({}));
    anonymous.bearer("sandbox").post("/api/pay", &body).says(401, r#""success":false"#);
    let reader = anonymous.bearer(&api_key(&staff, &["read"]));
    reader.post("/api/pay", &body).says(403, "pay_out");
    reader.post("/api/plugins/risk_checker/toggle", &json!({ "enable": true })).says(403, "manage");
    switch.post("/api/qr/demo/tng-boost", &json!({})).says(403, "Only the sandbox");
    for (more, status, error) in [
        (json!({ "user_id": null }), 400, "Missing required field: user_id"),
        (json!({ "user_id": "nobody" }), 404, "User not found"),
        (json!({ "merchant_id": "nobody" }), 404, "Merchant not found"),
        (json!({ "amount": -5 }), 400, "greater than 0"),
        (json!({ "amount": 0.001 }), 400, "at most 2 decimals"),
        (json!({ "amount": 100.01 }), 400, "not enough money"),
        (json!({ "currency": "USD" }), 400, "neither the payer nor the payee"),
    ] {
        let refused = switch.post("/api/pay", &payment(&more));
        assert!(
            refused.status == status && refused.text.to_lowercase().contains(&error.to_lowercase()),
            "{refused:?}"
        );
    }

    // The phone app sends the amount as a string.
    let body = payment(&json!({ "amount": "25.5", "metadata": { "table": 7 } }));
    let [paid, again] =
        [0; 2].map(|_| switch.with("idempotency-key", "a").post("/api/pay", &body).is(202));
    assert_eq!((&paid["txn_id"], &paid["status"]), (&again["txn_id"], &json!("completed")));
    assert_eq!([&siti, &shop].map(|it| balance(&staff, it)), [7_450, 2_550]);
    let shown = transaction(&reader, &paid["txn_id"]);
    assert_eq!(
        (&shown["transaction_metadata"], &shown["user_id"]),
        (&json!({ "table": 7 }), &json!("siti"))
    );
    let log = staff.read("/v1/change-requests").to_string();
    assert_eq!(log.matches("Key Old system: /api/pay").count(), 1, "{log}");

    let refund = |amount: Value| {
        switch.post("/api/refund", &json!({ "txn_id": paid["txn_id"], "refund_amount": amount }))
    };
    refund(json!(-1)).says(400, "greater than 0");
    assert_eq!(refund(json!(10)).is(200)["refund_amount"], 10.0);
    assert_eq!(transaction(&switch, &paid["txn_id"])["status"], "partially_refunded");
    refund(json!(15.51)).says(400, "15.50 MYR is left");
    let rest = refund(Value::Null).is(200);
    assert_eq!(transaction(&switch, &rest["refund_txn_id"])["amount"], 15.5);
    assert_eq!(refund(Value::Null).is(400)["current_status"], "refunded");
    switch.post("/api/refund", &json!({ "txn_id": rest["refund_txn_id"] })).is(400);
    assert_eq!([&siti, &shop].map(|it| balance(&staff, it)), [10_000, 0]);

    // Legacy clients display any successful response as paid, so a risky payment is refused instead
    // of held for review.
    staff.ok("/v1/risk/large", &json!({ "action": "hold", "above": 10 }));
    switch.post("/api/pay", &body).says(403, "Nothing was paid: resend it with `may_wait`");
    let denied = switch.get("/api/dashboard/logs?plugin=risk_checker&status=warning").is(200);
    assert_eq!(denied["pagination"]["total_count"], 1);
    let toggle = |enable: bool| {
        switch.post("/api/dashboard/plugins/risk_checker/toggle", &json!({ "enable": enable }))
    };
    // Switching a check off needs a second person.
    assert_eq!([toggle(false).status, toggle(true).status], [403, 200]);
    staff.ok("/v1/plugins/risk/off", &json!({}));
    assert_eq!(switch.get("/api/plugins").is(200)["plugins"]["risk_checker"]["enabled"], false);
    switch.post("/api/pay", &body).is(202);
    let summary = reader.get("/api/dashboard/overview").is(200)["summary"].take();
    assert_eq!(
        (&summary["total_transactions"], &summary["total_volume_myr"]),
        (&json!(9), &json!(51.0))
    );
    audited(&staff);
}

#[test]
fn external_payments_and_currency_conversions_report_actual_outcome() {
    let (site, anonymous) = start("switch", "");
    let (staff, wallets) = (site.staff(), &site.providers.wallets);
    let switch = anonymous.bearer(&api_key(&staff, ALL_SCOPES));
    let [siti, dollars, shop] = [("siti", "MYR", 100), ("siti", "USD", 100), ("SHOP", "MYR", 0)]
        .map(|(id, currency, major)| open(&staff, &switch, id, currency, major));
    staff.ok("/v1/rates/refresh", &json!({}));
    site.provide_ringgit(1_000_000);
    let paid =
        switch.post("/api/pay", &payment(&json!({ "amount": 10, "currency": "USD" }))).is(202);
    let shown = transaction(&switch, &paid["txn_id"]);
    // The exchange rate is 4, less a mark-up of 2.5 %.
    assert_eq!([&shown["amount"], &shown["original_amount"]], [39.0, 10.0]);
    assert_eq!([&dollars, &shop].map(|it| balance(&staff, it)), [9_000, 3_900]);
    let refund = switch.post("/api/refund", &json!({ "txn_id": paid["txn_id"] })).is(200);
    assert_eq!(refund["refund_amount"], 39.0);
    assert_eq!(transaction(&switch, &paid["txn_id"])["status"], "refunded");
    assert_eq!([&dollars, &shop].map(|it| balance(&staff, it)), [10_000, 0]);

    let exchange = staff.read("/v1/rates")["accounts"][0]["account"].take();
    switch.post("/api/pay", &payment(&json!({ "user_id": exchange }))).says(404, "User not found");

    let over_rail = payment(&json!({ "payment_rail": "boost", "merchant_id": "M123" }));
    behave(wallets, Reject, Normal);
    assert_eq!(switch.post("/api/pay", &over_rail).is(402)["status"], "failed");
    behave(wallets, StayPending, Normal);
    let pending = switch.post("/api/pay", &over_rail).is(202);
    assert_eq!((&pending["status"], balance(&staff, &siti)), (&json!("pending"), 10_000 - 2_562));
    let refund = switch.post("/api/refund", &json!({ "txn_id": pending["txn_id"] })).is(400);
    assert_eq!(refund["current_status"], "pending");
    let listed = |filter: &str| {
        switch.get(&format!("/api/dashboard/transactions?{filter}")).is(200)["pagination"]["total_count"].take()
    };
    let filters = [
        "status=failed",
        "payment_rail=boost",
        "start_date=2020-01-01",
        "end_date=2020-01-01T10:00:00Z",
    ];
    assert_eq!(filters.map(listed), [2, 2, 5, 0]);
    switch.get("/api/dashboard/transactions?start_date=soon").says(400, "start_date");

    behave(wallets, Reject, Normal);
    open(&staff, &switch, "ali", "MYR", 100);
    let code = json!({ "qr_type": "tng", "merchant_id": "M123", "amount": 5 });
    let code = switch.post("/api/qr/generate", &code).is(201)["qr_code"]["qr_code_id"].take();
    let route = |user| json!({ "qr_code_id": code, "scanner_wallet": "boost", "user_id": user });
    switch.post("/api/qr/route", &route("siti")).says(402, "Nothing was paid");
    switch.post("/api/qr/route", &route("ali")).says(400, "payment has failed");
    audited(&staff);
}

#[test]
fn tokens_and_qr_codes_expire_and_pay_once_across_restores() {
    let (mut site, anonymous) = start("switch", "");
    let switch = anonymous.bearer(&api_key(&site.staff(), ALL_SCOPES));
    let [siti, ali, shop] = [("siti", 200), ("ali", 100), ("SHOP", 0)]
        .map(|(id, major)| open(&site.staff(), &switch, id, "MYR", major));
    let create = |amount: u32| {
        switch.post("/api/payoffline", &json!({ "token_operation": "create", "user_id": "siti", "amount": amount, "currency": "MYR" }))
    };
    create(51).says(400, "from 0.25 MYR to 50.00 MYR");
    let [token, late] = [50, 20].map(|it| create(it).is(201)["token"]["token_id"].take());
    let generate = || {
        let new = json!({ "qr_type": "merchant", "merchant_id": "SHOP", "amount": 30 });
        switch.post("/api/qr/generate", &new).is(201)["qr_code"]["qr_code_id"].take()
    };
    let [code, old] = [generate(), generate()];
    let listed = switch.get("/api/dashboard/tokens").text;
    assert!(listed.contains("active") && !listed.contains(text(&token)), "{listed}");
    site.back_up();

    let redeem = |token: &Value| {
        switch.post("/api/payoffline", &json!({ "token_id": token, "merchant_id": "SHOP" }))
    };
    let route = |code: &Value, user: &str| {
        switch.post(
            "/api/qr/route",
            &json!({ "qr_code_id": code, "scanner_wallet": "tng", "user_id": user }),
        )
    };
    switch
        .post("/api/payoffline", &json!({ "token_id": token }))
        .says(400, "Missing required field: merchant_id");
    let validate = |token: &Value| {
        let body = json!({ "token_id": token, "token_operation": "validate" });
        let mut reply = switch.post("/api/payoffline", &body).is(200);
        assert_eq!(reply["token_valid"], reply["validation_data"]["valid"]);
        reply["validation_data"].take()
    };
    // More often than wrong secrets are tolerated.
    for _ in 0..11 {
        let valid = validate(&token);
        assert_eq!([&valid["valid"], &valid["amount"]], [&json!(true), &json!(50.0)]);
    }
    for unknown in ["x".to_owned(), format!("{}000000000000", &text(&token)[..15])] {
        assert_eq!(validate(&json!(unknown)), json!({ "valid": false, "reason": "not_found" }));
    }
    redeem(&json!(format!("{}000000000000", &text(&token)[..15]))).says(404, "Token not found");
    let keyed = || {
        switch
            .with("idempotency-key", "k")
            .post("/api/payoffline", &json!({ "token_id": token, "merchant_id": "SHOP" }))
    };
    let redeemed = keyed().is(200)["txn_id"].take();
    assert_eq!(keyed().is(200)["txn_id"], redeemed);
    let paid = route(&code, "siti").is(202)["transaction"]["txn_id"].take();
    let scan = |code: &Value, amount: u32| {
        switch.post(
            "/api/pay",
            &payment(&json!({ "amount": amount, "metadata": { "qr_code_id": code } })),
        )
    };
    scan(&old, 29).says(400, "differs from the QR code");
    for loss in Loss::ALL {
        site.recover(loss);
        assert_eq!(scan(&code, 30).is(202)["transaction"]["id"], transaction(&switch, &paid)["id"]);
        assert_eq!(redeem(&token).is(400)["reason"], "already_used");
        assert_eq!(validate(&token)["reason"], "already_used");
        route(&code, "ali").says(400, "Another user has paid this code");
        assert_eq!(route(&code, "siti").is(202)["transaction"]["txn_id"], paid);
        assert_eq!(transaction(&switch, &redeemed)["amount"], 50.0);
        assert_eq!(
            [&siti, &ali, &shop].map(|it| balance(&site.staff(), it)),
            [10_000, 10_000, 8_000]
        );
    }
    advance(&site.staff(), DAY + 1);
    assert_eq!(redeem(&late).is(400)["reason"], "expired");
    assert_eq!(validate(&late)["reason"], "expired");
    route(&old, "siti").says(400, "expired");
    scan(&old, 30).says(400, "expired");
    assert_eq!(
        switch.post("/api/qr/scan", &json!({ "qr_code_id": old })).is(400)["qr_status"],
        "expired"
    );
    audited(&site.staff());
}

#[test]
fn dashboards_reflect_cancelled_tokens_and_erased_merchants() {
    let (site, anonymous) = start("switch", "");
    let staff = site.staff();
    let switch = anonymous.bearer(&api_key(&staff, ALL_SCOPES));
    let [siti, shop] =
        [("siti", 100), ("SHOP", 0)].map(|(id, major)| open(&staff, &switch, id, "MYR", major));
    let create =
        json!({ "token_operation": "create", "user_id": "siti", "amount": 5, "currency": "MYR" });
    let token = switch.post("/api/payoffline", &create).is(201)["token"]["token_id"].take();
    let cancel = |user| json!({ "token_operation": "cancel", "token_id": token, "user_id": user });
    switch.post("/api/payoffline", &cancel("SHOP")).says(404, "Token not found");
    switch.post("/api/payoffline", &cancel("siti")).is(200);
    assert_eq!(balance(&staff, &siti), 10_000);
    assert_eq!(switch.get("/api/dashboard/tokens").is(200)["tokens"][0]["status"], "cancelled");
    let validate = json!({ "token_operation": "validate", "token_id": token });
    switch.post("/api/payoffline", &validate).says(200, r#""reason":"cancelled""#);
    switch.post("/api/pay", &payment(&json!({ "amount": 101 }))).is(400);

    let paid = switch.post("/api/pay", &payment(&json!({}))).is(202)["txn_id"].take();
    switch.post("/api/refund", &json!({ "txn_id": paid })).is(200);
    let code = json!({ "qr_type": "merchant", "merchant_id": "SHOP", "amount": 30 });
    let code = switch.post("/api/qr/generate", &code).is(201)["qr_code"]["qr_code_id"].take();
    let pages = ["/api/transactions".to_owned(), format!("/api/status/{}", text(&paid))];
    let named = || pages.each_ref().map(|it| switch.get(it).is(200).to_string().contains("SHOP"));
    assert_eq!(named(), [true; 2]);
    for step in ["pause", "close", "erase"] {
        staff.ok(&format!("/v1/accounts/{shop}/{step}"), &json!({}));
    }
    assert_eq!(named(), [false; 2]);
    switch.post("/api/qr/scan", &json!({ "qr_code_id": code })).is(404);
    assert_eq!(transaction(&switch, &paid)["user_id"], "siti");
}

#[test]
fn refusals_count_once_and_are_searchable_until_erased() {
    let (site, anonymous) = start("switch", "");
    let staff = site.staff();
    let switch = anonymous.bearer(&api_key(&staff, ALL_SCOPES));
    let [siti, ali, _] = ["siti", "ali", "SHOP"].map(|id| open(&staff, &switch, id, "MYR", 0));
    let pay = |key: &str, more: Value| {
        switch.with("idempotency-key", key).post("/api/pay", &payment(&more)).status
    };
    let get = |path: &str| switch.get(&format!("/api/dashboard/{path}")).is(200);
    let totals = || {
        let overview = get("overview");
        ["total_transactions", "failed_transactions", "success_rate"].map(|it| overview[it].clone())
    };
    let of_ali = json!({ "user_id": "ali", "metadata": { "note": "Nasi Lemak" } });
    for _ in 0..2 {
        assert_eq!([pay("a", json!({})), pay("b", of_ali.clone())], [400; 2]);
        advance(&staff, 5);
    }
    assert_eq!(pay("c", json!({ "user_id": "stranger", "metadata": { "a": "stranger" } })), 404);
    assert_eq!(pay("d", json!({ "amount": 999 })), 400);
    assert_eq!(pay("malformed", json!({ "amount": -1 })), 400);
    assert_eq!(totals(), [json!(4), json!(4), json!(0.0)]);
    staff.ok(&format!("/v1/accounts/{siti}/fund"), &json!({ "amount_minor": 2_550 }));
    assert_eq!(pay("a", json!({})), 202);
    assert_eq!(totals(), [json!(4), json!(3), json!(25.0)]);
    assert_eq!(
        get("transactions/stats")["payment_rails"]["duitnow"],
        json!({ "count": 4, "volume": 25.5 })
    );

    let refused = get("transactions?search=nasi+LEMAK")["transactions"][0].take();
    assert_eq!(
        refused["transaction_metadata"],
        json!({ "note": "Nasi Lemak", "failure_reason": "funds" })
    );
    assert_eq!(transaction(&switch, &refused["txn_id"]), refused);
    switch.post("/api/refund", &json!({ "txn_id": refused["txn_id"] })).says(400, "non-completed");
    let count = |path: &str| get(path)["pagination"]["total_count"].take();
    for (path, expected) in [
        ("transactions?status=failed", 3),
        ("transactions?search=shop", 4),
        ("transactions?search=SITI&status=failed", 1),
        (&*format!("transactions?search={}", text(&refused["txn_id"])), 1),
        ("transactions?search=stranger", 0),
        ("users?search=Ali", 1),
        ("logs?search=nothing-like-this", 0),
    ] {
        assert_eq!(count(path), expected, "{path}");
    }
    for step in ["pause", "close", "erase"] {
        staff.ok(&format!("/v1/accounts/{ali}/{step}"), &json!({}));
    }
    assert_eq!(count("transactions?search=nasi"), 0);
    switch.get(&format!("/api/status/{}", text(&refused["txn_id"]))).is(404);
}

#[test]
fn held_payment_waits_for_bank_review_across_restores() {
    let (mut site, anonymous) = start("switch", "");
    let switch = anonymous.bearer(&api_key(&site.staff(), ALL_SCOPES));
    let accounts = [("siti", 100), ("SHOP", 0)]
        .map(|(id, major)| open(&site.staff(), &switch, id, "MYR", major));
    let balances = |staff: &Api| accounts.each_ref().map(|it| balance(staff, it));
    site.staff().ok("/v1/risk/large", &json!({ "action": "hold", "above": 10 }));
    site.back_up();
    let pay = |key: &str| {
        let body = payment(&json!({ "may_wait": true }));
        let mut held = switch.with("idempotency-key", key).post("/api/pay", &body).is(202);
        assert_eq!(held["status"], "pending_review");
        held["txn_id"].take()
    };
    let [approved, rejected, lapsed] = ["a", "b", "c"].map(pay);
    let over_rail = payment(&json!({ "may_wait": true, "payment_rail": "boost" }));
    switch.post("/api/pay", &over_rail).says(403, "cannot be held");
    let listed = switch.get("/api/transactions?status=pending_review").is(200);
    assert_eq!(listed["pagination"]["total_count"], 3);
    for loss in Loss::ALL {
        site.recover(loss);
        assert_eq!(transaction(&switch, &pay("a"))["id"], transaction(&switch, &approved)["id"]);
        assert_eq!(balances(&site.staff()), [2_350, 0]);
    }

    let staff = site.staff();
    assert_eq!(staff.read("/v1/reviews")["reviews"].as_array().unwrap().len(), 3);
    let review = |by: &Legacy, id: &Value, action: &str| {
        by.post("/api/review", &json!({ "txn_id": id, "action": action }))
    };
    let payer = anonymous.bearer(&api_key(&staff, &["read", "pay_out"]));
    review(&payer, &approved, "approve").says(403, "manage");
    switch.post("/api/refund", &json!({ "txn_id": approved })).says(400, "non-completed");
    assert_eq!(review(&switch, &approved, "approve").is(200)["status"], "completed");
    assert_eq!(review(&switch, &rejected, "reject").is(200)["status"], "failed");
    review(&switch, &rejected, "approve").says(400, "already been returned");
    assert_eq!(balances(&staff), [4_900, 2_550]);
    let log = staff.read("/v1/change-requests").to_string();
    assert!(log.contains("Key Old system: /api/review"), "{log}");
    switch.post("/api/refund", &json!({ "txn_id": approved })).is(200);
    assert_eq!(transaction(&switch, &approved)["status"], "refunded");
    advance(&staff, 3 * DAY + 1);
    assert_eq!(transaction(&switch, &lapsed)["status"], "failed");
    assert_eq!(balances(&staff), [10_000, 0]);
    audited(&staff);
}

#[test]
fn cancelling_a_token_cannot_void_other_vouchers() {
    let (site, anonymous) = start("switch", "");
    let staff = site.staff();
    let switch = anonymous.bearer(&api_key(&staff, ALL_SCOPES));
    let siti = open(&staff, &switch, "siti", "MYR", 100);
    let paper =
        staff.ok("/v1/vouchers", &json!({ "account": siti, "count": 1, "each_minor": 500 }));
    let token = format!("TOKEN_{}_", paper["sheet"]);
    let cancel = json!({ "token_operation": "cancel", "token_id": token, "user_id": "siti" });
    switch.post("/api/payoffline", &cancel).says(404, "Token not found");
    assert_eq!(balance(&staff, &siti), 9_500);
}
