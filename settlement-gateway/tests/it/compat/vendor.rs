//! The compatibility API for the legacy Vendor-Payment-System, on a non-sandbox bank.

use super::{ALL_SCOPES, Legacy, Reply, api_key, open_routes, start};
use crate::counter::PASSWORD;
use crate::events::text;
use crate::external::seeded::site::Loss;
use crate::gateway::{advance, audited};
use serde_json::{Value, json};

const NEAR: f64 = 12.98;
/// A latitude 25 km north of the vendor.
const FAR: f64 = 13.2;

pub(super) fn register(vendor: &Legacy, name: &str) -> String {
    let body = json!({ "userName": name, "userEmail": format!("{name}@example.com") });
    let reply = vendor.post("/home/register", &body);
    reply.says(201, "User registered successfully. User ID: ");
    reply.text.rsplit(' ').next().unwrap().to_owned()
}

pub(super) fn register_vendor(vendor: &Legacy) -> Reply {
    let shop =
        json!({ "vendorId": 1, "name": "Chai Stall", "latitude": 12.9716, "longitude": 77.5946 });
    vendor.post("/api/vendors/register", &shop)
}

/// Creates an approved user with 800 online and 200 offline, and approves vendor 1. Returns the
/// user's ID.
pub(super) fn onboard(vendor: &Legacy) -> String {
    let user = register(vendor, "asha");
    vendor.act(&format!("/home/approve/{user}")).says(200, "User approved successfully");
    register_vendor(vendor).says(200, "Waiting for approval");
    vendor.act("/api/vendors/approve/1/1?walletId=1").says(200, "Vendor approved successfully.");
    vendor
        .act(&format!("/api/wallets/add-money/{user}?amount=1000"))
        .says(200, "New balance: 1000.0");
    let moved = vendor.act(&format!("/api/wallets/transfer-to-offline/{user}?amount=200.00"));
    moved.says(200, "Offline balance: 200.0");
    user
}

pub(super) fn pay(vendor: &Legacy, user: &str, code: &Value, amount: u32, latitude: f64) -> Reply {
    let mode = if code.is_null() { "online" } else { "offline" };
    let body = json!({
        "userId": user, "vendorId": 1, "amount": amount, "latitude": latitude, "longitude": 77.59, "code": code,
    });
    vendor.post(&format!("/api/transactions/make-payment-{mode}"), &body)
}

pub(super) fn balances(vendor: &Legacy, user: &str) -> [Value; 2] {
    let both = vendor.get(&format!("/api/wallets/check-balance/{user}")).is(200);
    ["onlineBalance", "offlineBalance"].map(|it| both[it].clone())
}

pub(super) fn codes(vendor: &Legacy, user: &str) -> Vec<Value> {
    vendor.get(&format!("/api/wallets/get-codes/{user}")).is(200).as_array().unwrap().clone()
}

#[test]
fn approval_waiting_period_and_per_user_access_are_enforced() {
    let (site, anonymous) = start("vendor", "first_payment_after_h = 1");
    let staff = site.staff();
    assert_eq!(open_routes(&anonymous), ["/auth/login"]);
    let login = |email: &str, password: &str| {
        anonymous.post("/auth/login", &json!({ "email": email, "password": password }))
    };
    login("admin@example.com", "admin123").says(401, "Access Denied !!");
    let token = login("admin@example.com", &api_key(&staff, ALL_SCOPES)).is(200)["jwtToken"].take();
    let vendor = anonymous.bearer(text(&token));

    let [asha, ravi] = ["asha", "ravi"].map(|it| register(&vendor, it));
    let again = json!({ "userName": "Asha", "userEmail": "ASHA@example.com" });
    vendor.post("/home/register", &again).says(400, "already registered");
    // The back office lists the applications, and declining one frees its email address.
    assert_eq!(staff.read("/v1/holders")["holders"].as_array().unwrap().len(), 2);
    staff.ok(&format!("/v1/holders/{ravi}/decline"), &json!({}));
    let ravi = register(&vendor, "ravi");
    let add = |vendor: &Legacy| vendor.act(&format!("/api/wallets/add-money/{asha}?amount=100"));
    add(&vendor).says(400, "User is not approved yet.");
    vendor.act(&format!("/home/approve/{asha}")).is(200);
    assert_eq!(vendor.act(&format!("/home/approve/{asha}")).text, "User is already approved");
    for _ in 0..2 {
        add(&vendor.with("idempotency-key", "cash")).says(200, "New balance: 100.0");
    }
    pay(&vendor, &asha, &Value::Null, 10, NEAR).says(404, "Vendor not found");
    register_vendor(&vendor).is(200);
    register_vendor(&vendor).says(400, "Invalid input: Vendor with the same ID already exists.");
    pay(&vendor, &asha, &Value::Null, 10, NEAR).says(400, "Vendor is not approved yet.");
    vendor.act("/api/vendors/approve/1/1").is(200);
    let waiting = || vendor.get(&format!("/home/checkWaitingPeriod?userId={asha}"));
    waiting().says(200, "User still in the waiting period.");
    pay(&vendor, &asha, &Value::Null, 10, NEAR).says(403, "Your account is new");
    advance(&staff, 3_600);
    waiting().says(200, "Waiting period is over.");
    pay(&vendor, &asha, &Value::Null, 10, 91.0).says(400, "Invalid input: Invalid coordinates.");
    pay(&vendor, &asha, &Value::Null, 101, NEAR)
        .says(400, "Insufficient balance. Available: 100.0");

    let link = staff.ok(&format!("/v1/holders/{asha}/link"), &json!({}));
    site.public.choose_password(&link);
    let own = anonymous.bearer(text(&login("asha@example.com", PASSWORD).is(200)["jwtToken"]));
    own.act(&format!("/api/wallets/transfer-to-offline/{asha}?amount=30")).is(200);
    pay(&own, &asha, &codes(&own, &asha)[0], 10, NEAR).says(200, "Offline payment successful.");
    assert_eq!(balances(&own, &asha), [70.0, 20.0]);
    for refused in [
        add(&own),
        own.act(&format!("/home/approve/{ravi}")),
        own.get(&format!("/api/wallets/get-codes/{ravi}")),
        own.get(&format!("/api/wallets/check-balance/{ravi}")),
        own.get("/home/users"),
        own.get("/api/transactions/flagged-transactions"),
        own.act("/api/vendors/transfer-to-personal/1?amount=1"),
        pay(&own, &ravi, &Value::Null, 1, NEAR),
        anonymous
            .bearer(&api_key(&staff, &["read"]))
            .get(&format!("/api/wallets/get-codes/{asha}")),
    ] {
        refused.says(403, "Access Denied !!");
    }
    audited(&staff);
}

#[test]
fn offline_code_pays_once_and_rejected_payment_is_refunded() {
    let (mut site, anonymous) = start("vendor", "");
    site.staff().ok("/v1/risk/rule", &json!({ "rule": "distance", "action": "hold" }));
    let vendor = anonymous.bearer(&api_key(&site.staff(), ALL_SCOPES));
    let user = onboard(&vendor);
    let first = codes(&vendor, &user);
    assert!(
        first.len() == 5
            && first.iter().all(|it| text(it).len() == 8)
            && first == codes(&vendor, &user)
    );
    site.back_up();

    pay(&vendor, &user, &json!("ABCDEFGH"), 10, NEAR)
        .says(400, "Invalid code. Transaction failed.");
    pay(&vendor, &user, &first[0], 201, NEAR).says(400, "Insufficient balance. Available: 200.0");
    let keyed = vendor.with("idempotency-key", "sale-1");
    for _ in 0..2 {
        pay(&keyed, &user, &first[0], 10, NEAR).says(200, "Offline payment successful.");
    }
    pay(&vendor, &user, &first[1], 40, FAR).says(200, "payment flagged. distance > 20km");
    for loss in Loss::ALL {
        site.recover(loss);
        pay(&vendor, &user, &first[0], 10, NEAR)
            .says(400, "Code already used for 10.00 INR to Chai Stall.");
        assert_eq!(
            (codes(&vendor, &user), balances(&vendor, &user)),
            (first[2..].to_vec(), [json!(800.0), json!(150.0)])
        );
    }
    let flagged = vendor.get("/api/transactions/flagged-transactions").is(200)[0].take();
    assert_eq!([&flagged["userId"], &flagged["paymentMode"]], [&*user, "OFFLINE"]);
    let review = || {
        vendor.act(&format!(
            "/api/transactions/review-transaction/1/{}/false",
            flagged["transactionId"]
        ))
    };
    review().says(200, "Transaction reviewed successfully.");
    review().says(404, "no longer flagged");
    assert_eq!(balances(&vendor, &user), [800.0, 190.0]);
    for code in &first[2..] {
        pay(&vendor, &user, &json!(text(code).to_lowercase()), 1, NEAR).is(200);
    }
    assert!(codes(&vendor, &user).iter().filter(|it| !first.contains(it)).count() == 5);
    audited(&site.staff());
}

#[test]
fn idempotency_key_replays_response_and_rejects_different_input() {
    let (site, anonymous) = start("vendor", "");
    let vendor = anonymous.bearer(&api_key(&site.staff(), ALL_SCOPES));
    let (user, keyed) = (onboard(&vendor), vendor.with("idempotency-key", "k"));
    assert_eq!(register(&keyed, "ravi"), register(&keyed, "ravi"));

    pay(&keyed, &user, &Value::Null, 801, NEAR).says(400, "Insufficient balance");
    pay(&keyed, &user, &Value::Null, 10, NEAR).says(200, "Payment successful.");
    pay(&keyed, &user, &Value::Null, 10, NEAR + 0.000_1).says(400, "a request with another body");
    let reader = keyed.bearer(&api_key(&site.staff(), &["read"]));
    pay(&reader, &user, &Value::Null, 10, NEAR).says(403, "Access Denied");

    // A retry must succeed even after a new batch of offline codes has replaced the code it used.
    let batch = codes(&vendor, &user);
    for code in &batch[1..] {
        pay(&vendor, &user, code, 1, NEAR).is(200);
    }
    for _ in 0..2 {
        pay(&keyed, &user, &batch[0], 1, NEAR).says(200, "Offline payment successful.");
        assert!(!codes(&vendor, &user).contains(&batch[0]));
    }
    assert_eq!(balances(&vendor, &user), [790.0, 195.0]);
}

#[test]
fn api_keys_daily_limit_covers_this_api() {
    let (site, anonymous) = start("vendor", "api_key_day_max = 2000");
    let vendor = anonymous.bearer(&api_key(&site.staff(), ALL_SCOPES));
    let user = register(&vendor, "asha");
    vendor.act(&format!("/home/approve/{user}")).says(200, "User approved successfully");
    let add = || vendor.act(&format!("/api/wallets/add-money/{user}?amount=1500")).status;
    assert_eq!([add(), add()], [200, 403]);
}
