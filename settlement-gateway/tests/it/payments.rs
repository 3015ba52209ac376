//! The payment model: every surface tells one story, and an account's payments equal its postings.

use crate::client::Api;
use crate::events::{all, text};
use crate::external::{Customer, FUNDS};
use crate::gateway::{DAY, Setup, advance, audited, device, until};
use crate::policy::new_key;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_people::Person;
use hundi_seeded::SeededRng;
use serde_json::{Value, json};
use std::collections::BTreeMap;

const LIMIT: u64 = 20_000;

/// A customer with a login, and a phone that does not show her name.
struct User {
    customer: Customer,
    phone: Person,
}

impl User {
    fn open(staff: &Api, public: &Api, number: u8) -> Self {
        let (customer, phone) =
            (Customer::open(staff, public, number.into(), &["INR"]), device(staff, number));
        staff.grant(&customer.accounts[0], &phone, LIMIT);
        Self { customer, phone }
    }

    fn post(&self, path: &str, body: &Value) -> Value {
        let (status, answer) = self.customer.api.move_by(&new_key(), path, body);
        assert_eq!(status, 200, "{path}: {answer}");
        answer
    }
}

fn at_a_bank(test: impl FnOnce(&Api, [User; 2]) + Send + 'static) {
    Setup::with_settings(&[("late_payment_days", "120")]).run(|staff, public| {
        test(staff, [1, 2].map(|number| User::open(staff, &public, number)));
        audited(staff);
    });
}

pub fn rows(api: &Api, account: &str) -> Vec<Value> {
    api.read(&format!("/v1/accounts/{account}/payments"))["payments"].as_array().unwrap().clone()
}

/// Returns a payment's status, reason, and total, paid, pending and unpaid amounts. Asserts that the
/// lists and the lookup by ID give the same, for the customer and for staff.
pub fn story(staff: &Api, customer: &Customer, id: &str) -> Value {
    let mut seen = Vec::new();
    for api in [staff, &customer.api] {
        let before = seen.len();
        let listed = rows(api, &customer.accounts[0]).into_iter();
        seen.extend(listed.filter(|it| it["payment_id"] == id && it["kind"] == "payment"));
        assert!(seen.len() > before, "{id} is not listed");
        seen.push(api.read(&format!("/v1/payments/{id}")));
    }
    let fields = [
        "payment_status",
        "status_reason",
        "total_minor",
        "paid_minor",
        "pending_minor",
        "unpaid_minor",
    ];
    let stories = Vec::from_iter(seen.iter().map(|it| json!(fields.map(|field| &it[field]))));
    assert!(seen.iter().all(|it| it["payment_id"] == id), "{seen:#?}");
    assert!(stories.iter().all(|it| *it == stories[0]), "{seen:#?}");
    stories[0].clone()
}

/// Returns the income and spending of an account's statement.
pub fn totals(customer: &Customer) -> [i64; 2] {
    let totals = &customer.api.read("/v1/statements/combined")["currencies"][0]["totals"];
    ["income_minor", "spending_minor"].map(|it| totals[it].as_i64().unwrap())
}

/// Returns today's lines of the settlement report that are sales or refunds.
pub fn sales(staff: &Api, customer: &Customer) -> Vec<Value> {
    let today = staff.read("/v1/days")["today"].take();
    let lines = customer.api.read(&format!("/v1/settlements/{}/lines", text(&today)));
    lines["lines"].as_array().unwrap().iter().filter(|it| it["type"] != "other").cloned().collect()
}

/// Returns the types of a customer's events about payments and refunds.
pub fn announced(customer: &Customer) -> Vec<String> {
    let types = all(&customer.api, "0", 100).into_iter().map(|it| text(&it["type"]).to_owned());
    types.filter(|it| it.starts_with("payment.") || it.starts_with("refund.")).collect()
}

#[test]
fn parts_are_one_payment_in_any_order_and_small_purchases_are_two() {
    at_a_bank(|staff, [mut asha, ravi]| {
        let [first, second] = asha.phone.pay_in_parts(&ravi.phone, [8_000, 1_000]);
        let [[tea], [more_tea]] = [50, 60].map(|it| asha.phone.pay_in_parts(&ravi.phone, [it]));
        staff.submit(&[second.item, tea.item, more_tea.item, first.item]);
        let id = first.id.to_string();
        for user in [&asha, &ravi] {
            let of = |id: &str| story(staff, &user.customer, id);
            assert_eq!(of(&id), json!(["succeeded", null, 9_000, 9_000, 0, 0]));
            assert_eq!([&of(&tea.id.to_string())[2], &of(&more_tea.id.to_string())[2]], [50, 60]);
        }
        let part = staff.read(&format!("/v1/payments/{}", second.id));
        assert_eq!(
            json!([part["amount_minor"], part["payment_id"], part["legs"][0]["id"]]),
            json!([1_000, id, id])
        );
        let sold = sales(staff, &ravi.customer).into_iter().filter(|it| it["payment_id"] == id);
        assert_eq!(sold.map(|it| it["amount_minor"].as_i64().unwrap()).sum::<i64>(), 9_000);
    });
}

#[test]
fn refused_part_and_debt_are_amounts_of_one_payment() {
    at_a_bank(|staff, [mut asha, ravi]| {
        let [first, second] = asha.phone.pay_in_parts(&ravi.phone, [6_000, 500]);
        let refusal = ravi.phone.receipt(&second, PayeeVerdict::RefusedDeclined);
        staff.submit(&[first.item, second.item, refusal]);
        for user in [&asha, &ravi] {
            let paid = story(staff, &user.customer, &first.id.to_string());
            assert_eq!(paid, json!(["succeeded", "refused", 6_500, 6_000, 0, 500]));
        }
        assert_eq!(staff.read(&format!("/v1/payments/{}", second.id))["status"], "failed");

        let late = asha.phone.pay(&ravi.phone, 1_000);
        advance(staff, 110 * DAY);
        let (account, minor) = (&asha.customer.accounts[0], FUNDS - 6_000 - 300);
        until(staff, &format!("/v1/accounts/{account}"), |it| it["reserved_minor"] == 0);
        staff.withdraw(account, minor);
        staff.submit(&[late.item]);
        let owed = staff.read(&format!("/v1/payments/{}", late.id));
        let shown =
            ["payment_status", "status_reason", "paid_minor", "pending_minor"].map(|it| &owed[it]);
        assert_eq!(json!(shown), json!(["pending", "debt", 300, 700]));
    });
}

#[test]
fn held_money_is_pending_until_it_is_captured_or_redeemed() {
    at_a_bank(|staff, [asha, ravi]| {
        staff.ok(&format!("/v1/accounts/{}/check", ravi.customer.accounts[0]), &json!({}));
        let order =
            ravi.post("/v1/orders", &json!({ "amount_minor": 900, "capture_method": "manual" }));
        let order = format!("/v1/orders/{}", text(&order["id"]));
        let id = asha.post(&format!("{order}/pay"), &json!({}))["payment_id"].take();
        assert_eq!(
            story(staff, &asha.customer, text(&id)),
            json!(["pending", "capture", 900, 0, 900, 0])
        );
        ravi.post(&format!("{order}/capture"), &json!({ "amount_minor": 700 }));
        for user in [&asha, &ravi] {
            assert_eq!(
                story(staff, &user.customer, text(&id)),
                json!(["succeeded", "cancelled", 900, 700, 0, 200])
            );
        }

        let sheet = asha.post("/v1/vouchers", &json!({ "amount_minor": 600, "expires_s": DAY }));
        let bought = rows(staff, &asha.customer.accounts[0]).remove(0);
        let id = text(&bought["payment_id"]);
        assert_eq!(bought["status"], "pending");
        assert_eq!(
            story(staff, &asha.customer, id),
            json!(["pending", "redemption", 600, 0, 600, 0])
        );
        ravi.post("/v1/vouchers/take", &json!({ "code": sheet["vouchers"][0]["code"] }));
        assert_eq!(story(staff, &asha.customer, id), json!(["succeeded", null, 600, 600, 0, 0]));
        until(&asha.customer.api, "/v1/events?type=voucher.paid", |it| it["events"][0]["id"] == id);
    });
}

#[test]
fn hidden_name_is_on_no_customer_surface() {
    at_a_bank(|staff, [mut asha, ravi]| {
        staff.ok(
            &format!("/v1/accounts/{}/name", asha.customer.accounts[0]),
            &json!({ "name": "Hiral" }),
        );
        let paid = asha.phone.pay(&ravi.phone, 120);
        staff.submit(&[paid.item]);
        let (account, today) = (&ravi.customer.accounts[0], staff.read("/v1/days")["today"].take());
        for path in [
            format!("/v1/accounts/{account}/payments"),
            format!("/v1/payments/{}", paid.id),
            format!("/v1/accounts/{account}/statements/{}.json", text(&today)),
            format!("/v1/settlements/{}/lines", text(&today)),
            "/v1/statements/combined/lines".to_owned(),
        ] {
            let shown = ravi.customer.api.read(&path).to_string();
            assert!(shown.contains("120") && !shown.contains("Hiral"), "{path}: {shown}");
        }
        assert_eq!(rows(staff, account)[0]["other_name"], "Hiral");
    });
}

#[test]
fn limit_request_is_not_a_payment() {
    at_a_bank(|staff, [mut asha, _]| {
        let request = asha.phone.ask(1, 0);
        assert_eq!(staff.submit(&[request.item])[0]["outcome"], "settled");
        assert_eq!(announced(&asha.customer), [""; 0]);
        assert_eq!(asha.customer.api.get(&format!("/v1/payments/{}", request.id)).0, 404);
    });
}

/// Makes one random payment of any kind from `payer` to `payee`, and leaves it in a random state.
fn play(staff: &Api, random: &mut SeededRng, payer: &mut User, payee: &mut User) {
    let minor = random.between(2, 200);
    let less = json!({ "amount_minor": random.between(1, minor) });
    match random.below(4) {
        0 => {
            let paid = payer.post(
                "/v1/payments",
                &json!({ "to": payee.customer.accounts[0], "amount_minor": minor }),
            );
            if random.one_in(2) {
                payee.post(&format!("/v1/payments/{}/refunds", text(&paid["id"])), &less);
            }
        }
        1 => {
            let order = payee
                .post("/v1/orders", &json!({ "amount_minor": minor, "capture_method": "manual" }));
            let path = |action| format!("/v1/orders/{}/{action}", text(&order["id"]));
            payer.post(&path("pay"), &json!({}));
            match random.below(3) {
                0 => drop(payee.post(&path("cancel"), &json!({}))),
                1 => drop(
                    [("capture", &less), ("refunds", &json!({ "amount_minor": 1 }))]
                        .map(|(action, body)| payee.post(&path(action), body)),
                ),
                _ => {}
            }
        }
        2 => {
            let sheet = payer.post("/v1/vouchers", &json!({ "amount_minor": 500 + minor }));
            if !random.one_in(3) {
                payee.post("/v1/vouchers/take", &json!({ "code": sheet["vouchers"][0]["code"] }));
            }
        }
        _ => {
            let paid = payer.phone.pay(&payee.phone, minor);
            let sequel = match random.below(3) {
                0 => payee.phone.receipt(&paid, PayeeVerdict::RefusedDeclined),
                1 => payee.phone.refund(&payer.phone, paid.id, 1, random.one_in(2)).item,
                _ => payee.phone.receipt(&paid, PayeeVerdict::Accepted),
            };
            staff.submit(&[paid.item, sequel]);
        }
    }
}

/// Adds up an account's whole payments, each once. Held money that returned was never paid.
fn net_of_payments(staff: &Api, account: &str) -> i64 {
    let mut payments = BTreeMap::new();
    for row in rows(staff, account) {
        let minor = |name: &str| row[name].as_i64().unwrap();
        assert_eq!(
            minor("total_minor"),
            minor("paid_minor") + minor("pending_minor") + minor("unpaid_minor")
        );
        let is_release = row["kind"] == "refund"
            && (row["method"] == "voucher"
                || staff.read(&format!("/v1/refunds/{}", text(&row["id"])))["is_release"] == true);
        let change = match text(&row["direction"]) {
            _ if is_release => 0,
            "in" => minor("paid_minor"),
            _ => -minor("paid_minor") - minor("pending_minor"),
        };
        payments.insert(format!("{} {}", row["payment_id"], row["refund_id"]), change);
    }
    payments.values().sum()
}

#[test]
fn payments_of_an_account_equal_its_postings() {
    for seed in 0..2 {
        at_a_bank(move |staff, mut users| {
            let random = &mut SeededRng::new(seed);
            for user in &users {
                staff.ok(&format!("/v1/accounts/{}/check", user.customer.accounts[0]), &json!({}));
            }
            for _ in 0..16 {
                random.shuffle(&mut users);
                let [payer, payee] = &mut users;
                play(staff, random, payer, payee);
            }
            for days in [0, 30] {
                advance(staff, days * DAY + 1);
                for user in &users {
                    let account = &user.customer.accounts[0];
                    // Reading a hold ends it if it has expired.
                    rows(staff, account);
                    let net = net_of_payments(staff, account);
                    let held = staff.read(&format!("/v1/accounts/{account}"));
                    let held: i64 = ["balance_minor", "reserved_minor"]
                        .iter()
                        .map(|it| held[it].as_i64().unwrap())
                        .sum();
                    assert_eq!(net, held - FUNDS.cast_signed(), "seed {seed}, day {days}");
                }
            }
        });
    }
}
