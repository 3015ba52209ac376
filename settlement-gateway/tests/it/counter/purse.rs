//! Online payments that draw on offline funds: the request includes entries that return the
//! device's unspent funds to the account, and the account then pays.

use super::customer;
use crate::client::Api;
use crate::devices::with_password;
use crate::gateway::{Setup, audited, balance, device, open};
use data_encoding::HEXLOWER;
use hundi_people::{Made, Payee, Person};
use serde_json::{Value, json};

/// Creates a logged-in customer with 50.00, of which 40.00 is reserved for a device's offline
/// payments.
fn with_50(bank: &Api, people: &Api, seed: u8) -> (Person, Api, String) {
    let (device, account) = open(bank, "Asha", seed, 5_000, 4_000);
    let asha = with_password(bank, people, &account, &format!("98765 400{seed}"));
    (device, asha, account)
}

fn recall(device: &mut Person, minor: u64) -> Made {
    let own = Payee::from(&*device);
    device.pay(own, minor)
}

fn order(to: &str, minor: u64, recalled: &[&Made]) -> Value {
    let entries: Vec<_> = recalled.iter().map(|made| HEXLOWER.encode(&made.item)).collect();
    json!({ "to": to, "amount_minor": minor, "entries": entries })
}

#[test]
fn online_payment_using_offline_funds_counts_as_one_payment() {
    Setup::default().run(|bank, people| {
        let (mut device, asha, from) = with_50(bank, &people, 11);
        let (_, to) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        let pay = |body: &Value| asha.move_by("rice", "/v1/payments", body);
        assert_eq!(pay(&order(&to, 3_000, &[])).1["code"], "funds");
        // If too little is returned, the payment fails and the returned funds stay in the payer's
        // account.
        let first = recall(&mut device, 1_500);
        assert_eq!(pay(&order(&to, 3_000, &[&first])).1["code"], "funds");
        assert_eq!([balance(bank, &from), balance(bank, &to)], [2_500, 0]);
        let second = recall(&mut device, 500);
        let (status, paid) = pay(&order(&to, 3_000, &[&first, &second]));
        assert_eq!(status, 200, "{paid}");
        for again in [&[&first, &second][..], &[&second], &[]] {
            assert_eq!(pay(&order(&to, 3_000, again)), (200, paid.clone()));
        }
        let own = &asha.read("/v1/accounts")["accounts"][0];
        assert_eq!([&own["balance_minor"], &own["offline_minor"]], [0, 2_000]);
        assert_eq!(balance(bank, &to), 3_000);

        // The device's payments to its own account appear in no staff, customer or phone list,
        // statement or daily report.
        let list = format!("/v1/accounts/{from}/payments");
        let question = |about: &str| people.question(&device, about);
        let of_phone = people.ok("/v1/account/payments", &question("limit=5"));
        for told in [bank.read(&list), asha.read(&list), of_phone] {
            let [only] = &told["payments"].as_array().unwrap()[..] else { panic!("{told}") };
            assert_eq!([&only["id"], &only["other_name"]], [&paid["id"], &json!("Ravi")]);
        }
        let lines = people.ok("/v1/account", &question(""))["lines"].clone();
        let mut moved: Vec<_> =
            lines.as_array().unwrap().iter().map(|it| it["change_minor"].as_i64()).collect();
        moved.sort_unstable();
        assert_eq!(moved, [Some(-3_000), Some(5_000)]);
        let today = bank.read("/v1/days")["today"].as_str().unwrap().to_owned();
        let statement = asha.read(&format!("/v1/accounts/all/statements/{}.json", &today[..4]));
        assert_eq!(statement["accounts"][0]["lines"].as_array().unwrap().len(), 2, "{statement}");
        let day = bank.read(&format!("/v1/days/{today}"));
        assert_eq!(day["currencies"]["INR"]["payments"], 0, "{day}");
        assert_eq!(asha.get(&format!("/v1/accounts/{to}/payments")).0, 404);
        audited(bank);
    });
}

#[test]
fn returned_offline_funds_may_arrive_separately_and_guardian_limits_apply() {
    Setup::default().run(|bank, people| {
        let (mut device, asha, from) = with_50(bank, &people, 11);
        let (ravi, to) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        // An offline payment that its payee has not yet submitted to the bank.
        let late = device.pay(&open(bank, "Meera", 12, 100, 100).0, 500);
        let ward = bank.read("/v1/holders?phone=98765%2040011")["holders"][0]["id"].clone();
        let ward = ward.as_str().unwrap();
        bank.ok(&format!("/v1/holders/{ward}/guard"), &json!({ "phone": "98765 43211" }));
        let allow = |bounds: Value| ravi.ok(&format!("/v1/wards/{ward}/allowance"), &bounds);
        let recalled = recall(&mut device, 2_000);
        let pay = |key, minor, recalled: &[&Made]| {
            asha.move_by(key, "/v1/payments", &order(&to, minor, recalled))
        };
        for (bounds, code) in [
            (json!({ "payment_max": 29 }), "guardian-payment"),
            (json!({ "day_max": 29 }), "guardian-day"),
            (json!({ "is_stopped": true }), "guardian-stopped"),
        ] {
            allow(bounds);
            assert_eq!(pay("rice", 3_000, &[&recalled]).1["code"], code);
        }
        allow(json!({ "day_max": 40 }));
        assert_eq!(
            pay("rice", 3_500, &[&recalled]).1["code"],
            "funds",
            "it does not count for the day"
        );
        assert_eq!(pay("rice", 3_000, &[&recalled]).0, 200);

        bank.submit(&[recall(&mut device, 1_000).item]);
        assert_eq!(pay("tea", 1_000, &[]).0, 200);
        assert_eq!([balance(bank, &from), balance(bank, &to)], [0, 4_000]);
        bank.submit(&[late.item]);
        let today = bank.read("/v1/days")["today"].as_str().unwrap().to_owned();
        let day = &bank.read(&format!("/v1/days/{today}"))["currencies"]["INR"];
        assert_eq!([&day["payments"], &day["paid_minor"]], [1, 500], "{day}");
        let spoiled = json!({ "to": to, "amount_minor": 1, "entries": ["no"] });
        assert_eq!(asha.move_by("x", "/v1/payments", &spoiled).1["code"], "entries");
        audited(bank);
    });
}

#[test]
fn anonymous_payer_name_is_visible_to_staff_only() {
    Setup::default().run(|bank, people| {
        let (shop, owner, account) = with_50(bank, &people, 11);
        let (mut payer, _) = open(bank, "Meera", 12, 1_000, 1_000);
        bank.submit(&[payer.pay(&shop, 700).item]);
        let list = format!("/v1/accounts/{account}/payments");
        assert_eq!(bank.read(&list)["payments"][0]["other_name"], "Meera");
        let told = &owner.read(&list)["payments"][0];
        assert_eq!(told["amount_minor"], 700);
        assert!(told["other_name"].is_null() && told["other_account"].is_null(), "{told}");
    });
}

#[test]
fn late_payment_to_closed_account_is_listed_for_staff() {
    Setup::default().run(|bank, _people| {
        let (mut mala, _) = open(bank, "Mala", 11, 5_000, 4_000);
        let (zoya, account) = (device(bank, 12), &bank.open_account("Zoya"));
        bank.grant(account, &zoya, 0);
        let late = mala.pay(&zoya, 1_250);
        bank.ok(&format!("/v1/accounts/{account}/close"), &json!({}));
        let holding = || bank.read("/v1/closed-accounts")["accounts"].clone();
        assert_eq!(holding(), json!([]));
        bank.submit(&[late.item]);
        assert_eq!(
            [&holding()[0]["account"], &holding()[0]["balance_minor"]],
            [&json!(account), &json!(1_250)]
        );
        bank.withdraw(account, 1_250);
        assert_eq!(holding(), json!([]));
    });
}

#[test]
fn qr_login_starts_on_scan_and_ends_on_device_freeze() {
    Setup::default().run(|bank, people| {
        let (device, asha, _) = with_50(bank, &people, 11);
        let made = people.ok("/v1/logins/code", &json!({}));
        let laptop = people.with_token(made["token"].as_str().unwrap());
        assert_eq!(laptop.get("/v1/me").0, 401);
        let scan =
            |about: &str| people.post("/v1/account/login", &people.question(&device, about)).0;
        let code = made["code"].as_str().unwrap();
        assert_eq!([&code[..40], code, code].map(scan), [400, 200, 200]);
        assert_eq!(laptop.read("/v1/me")["name"], "Asha");
        assert_eq!(
            people.with_token(code).get("/v1/me").0,
            401,
            "whoever sees the code has nothing"
        );
        asha.ok(&format!("/v1/devices/{}/freeze", device.author), &json!({}));
        assert_eq!(laptop.get("/v1/me").0, 401);
    });
}
