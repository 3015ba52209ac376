//! Shared bills: the customers' shares are held in escrow, then paid out or refunded exactly once.

use super::customer;
use crate::cards::with_storage;
use crate::client::Api;
use crate::command_line::{connect, json, spawn};
use crate::gateway::{DAY, Setup, advance, audited, balance, init, new_home, open, until};
use hundi_gateway_storage::db::collections::Collection;
use hundi_journal::hold::EscrowId;
use hundi_ledger::codec;
use hundi_ledger::id::SealingKey;
use hundi_ledger::sign::SecretKey;
use hundi_node::engine::board::{Answer, Label, PARCEL_BYTES_MAX, Parcel, Question, Sender};
use serde_json::{Value, json};
use std::thread;

const DINNER: &str = "d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1d1";

/// Creates the customers Asha, Ravi and Meena, with 10.00 each.
fn three(bank: &Api, people: &Api) -> [(Api, String); 3] {
    [("Asha", 1), ("Ravi", 2), ("Meena", 3)]
        .map(|(name, digit)| customer(bank, people, name, &format!("+91 98765 4321{digit}"), 1_000))
}

/// Returns a bill of 6.00 that is owed to Asha, in shares of 1.00, 2.00 and 3.00.
fn bill(all: &[(Api, String); 3]) -> Value {
    let shares = all
        .iter()
        .zip([100, 200, 300])
        .map(|(it, minor)| json!({ "from": it.1, "amount_minor": minor }));
    json!({ "reference": DINNER, "to": all[0].1, "shares": shares.collect::<Vec<_>>() })
}

fn with(mut body: Value, name: &str, value: u64) -> Value {
    body[name] = json!(value);
    body
}

/// Returns the API path that accepts or declines the payer's open payment request.
fn request(payer: &Api, answer: &str) -> String {
    let all = payer.read("/v1/requests");
    let open = all["requests"].as_array().unwrap().iter().find(|it| it["state"] == "open");
    format!("/v1/requests/{}/{answer}", open.unwrap()["id"].as_str().unwrap())
}

fn balances(bank: &Api, all: &[(Api, String); 3]) -> [u64; 3] {
    all.each_ref().map(|(_, account)| balance(bank, account))
}

fn newest((who, account): &(Api, String)) -> Value {
    who.read(&format!("/v1/accounts/{account}/payments"))["payments"][0].clone()
}

#[test]
fn shared_bill_refunds_on_decline_and_settles_when_fully_paid() {
    Setup::default().run(|bank, people| {
        let all = three(bank, &people);
        let ([(asha, _), (ravi, _), (meena, _)], path) = (&all, format!("/v1/holds/{DINNER}"));
        assert_eq!(asha.get(&path).1["code"], "no-hold");
        let hold = asha.ok("/v1/holds", &bill(&all));
        assert_eq!([&hold["state"], &hold["amount_minor"]], [&json!("open"), &json!(600)]);
        // A second request with the same reference returns the existing hold, even if its shares
        // differ.
        let mut other = with(bill(&all), "attempt", 1);
        other["shares"][1]["amount_minor"] = json!(999);
        assert_eq!(asha.ok("/v1/holds", &other), hold);

        let asks = ravi.read("/v1/requests")["requests"][0].clone();
        assert_eq!([&asks["name"], &asks["amount_minor"]], [&json!("Asha"), &json!(200)]);
        assert_eq!(asks["hold"], json!({ "reference": DINNER, "paid": 1, "shares": 3 }));
        let (first, late) = (request(ravi, "accept"), request(meena, "accept"));
        assert_eq!(meena.post(&first, &json!({})).0, 404);
        let paid = ravi.ok(&first, &json!({}));
        assert_eq!((ravi.ok(&first, &json!({})), &paid["to_name"]), (paid.clone(), &json!("Asha")));
        assert_eq!(balances(bank, &all), [1_000, 800, 1_000]);
        assert_eq!(newest(&all[1])["held_until"], hold["expires"]);
        let held = bank.read("/v1/holds")["holds"][0].clone();
        assert_eq!([&held["held_minor"], &held["hold"]["to_name"]], [&json!(200), &json!("Asha")]);
        // The escrow account is not listed and cannot be paid directly.
        assert_eq!(bank.read("/v1/accounts")["accounts"].as_array().unwrap().len(), 3);
        let to_pot = json!({ "to": held["id"], "amount_minor": 1 });
        assert_eq!(meena.move_by("pot", "/v1/payments", &to_pot).1["code"], "no-payee");
        let as_pot = json!({ "name": "Pot", "currency": "INR", "reference": held["id"] });
        assert_eq!(bank.post("/v1/accounts", &as_pot).0, 400);

        let (stranger, _) = customer(bank, &people, "Dev", "+91 98765 43214", 0);
        assert_eq!(stranger.get(&path).1["code"], "no-party");
        // A group member without a share may submit the same bill, but nobody gets it in place of
        // another one.
        assert_eq!(stranger.ok("/v1/holds", &bill(&all))["state"], "open");
        let mut to_other_payee = bill(&all);
        to_other_payee["to"] = json!(all[2].1);
        for (caller, body) in
            [(&stranger, &other), (&stranger, &to_other_payee), (ravi, &to_other_payee)]
        {
            assert_eq!(caller.post("/v1/holds", body).1["code"], "reference-used");
        }
        assert_eq!(stranger.post(&format!("{path}/cancel"), &json!({})).1["code"], "no-party");
        assert_eq!(meena.ok(&request(meena, "decline"), &json!({}))["state"], "declined");
        assert_eq!(balances(bank, &all), [1_000; 3]);
        assert_eq!(meena.post(&late, &json!({})).1["code"], "request-over");
        assert_eq!(ravi.ok(&first, &json!({}))["returned_minor"], 200);
        assert_eq!(
            [&newest(&all[1])["refund_of"], &newest(&all[1])["other_name"]],
            [&paid["id"], &json!("Asha")]
        );
        assert_eq!(asha.ok("/v1/holds", &bill(&all))["shares"][1]["has_declined"], true);

        assert_eq!(meena.ok("/v1/holds", &with(bill(&all), "attempt", 1))["state"], "open");
        let paths = [ravi, meena].map(|payer| (payer, request(payer, "accept")));
        thread::scope(|scope| {
            for (payer, path) in paths.iter().chain(&paths) {
                scope.spawn(move || payer.ok(path, &json!({})));
            }
        });
        assert_eq!(balances(bank, &all), [1_500, 800, 700]);
        assert_eq!(asha.ok("/v1/holds", &with(bill(&all), "attempt", 2))["state"], "paid");
        assert_eq!(ravi.post(&format!("{path}/cancel"), &json!({})).1["code"], "request-over");
        assert_eq!(newest(&all[2]).get("held_until"), None);
        let came = newest(&all[0]);
        assert_eq!(
            [&came["other_name"], &came["amount_minor"]],
            [&json!("Ravi, Meena"), &json!(500)]
        );
        let back = format!("/v1/payments/{}/refunds", came["id"].as_str().unwrap());
        assert_eq!(asha.move_by("back", &back, &json!({})).1["code"], "together");
        let today = bank.read("/v1/days")["today"].as_str().unwrap().to_owned();
        let day = bank.read(&format!("/v1/days/{today}"))["currencies"]["INR"].clone();
        assert_eq!([&day["transferred_minor"], &day["refunded_minor"]], [500, 0]);
        let statement = ravi.read(&format!("/v1/accounts/all/statements/{}.json", &today[..4]));
        assert_eq!(statement.to_string().matches("\"Asha\"").count(), 3, "{statement}");
        assert_eq!(bank.read("/v1/holds")["holds"], json!([]));
        audited(bank);
    });
}

#[test]
fn invalid_shared_bill_is_rejected_with_specific_error() {
    Setup::default().run(|bank, people| {
        let all = three(bank, &people);
        let [(asha, own), (ravi, account), _] = &all;
        let share = |from: &str, minor: u64| json!({ "from": from, "amount_minor": minor });
        let ask = |shares: Vec<Value>| {
            asha.post("/v1/holds", &json!({ "reference": DINNER, "to": own, "shares": shares }))
        };
        for (shares, code) in [
            (vec![], json!("no-shares")),
            (vec![share(own, 5)], json!("no-shares")),
            (vec![share(account, 0)], json!("amount")),
            (vec![share("+91 98765 43212", 5)], json!("no-payer")),
            (vec![share(DINNER, 5)], json!("no-payer")),
            (vec![share(account, 5); 65], json!("invalid-request")),
            (vec![share(account, (1 << 48) - 1); 2], json!("amount-too-large")),
        ] {
            let (status, refused) = ask(shares);
            assert_eq!((status / 100, &refused["code"]), (4, &code), "{refused}");
        }
        assert_eq!(ask(vec![share(account, 1_001)]).0, 200);
        assert_eq!(ravi.post(&request(ravi, "accept"), &json!({})).1["code"], "funds");
        assert_eq!(
            asha.ok(&format!("/v1/holds/{DINNER}/cancel"), &json!({}))["state"],
            "withdrawn"
        );
        assert_eq!(ravi.read("/v1/requests")["requests"], json!([]));
    });
}

/// No request refers to the hold after the restart, so the gateway must find the held money in its
/// journal.
#[test]
fn restarted_gateway_expires_holds_by_journal_not_customer_database() {
    let (_dir, home) = new_home();
    let [_, ravi, _] = Setup::default().run_at(&home, |bank, people| {
        let all = three(bank, &people);
        for reference in [DINNER, &"e".repeat(32), &"f".repeat(32)] {
            let mut bill = bill(&all);
            bill["reference"] = json!(reference);
            all[0].0.ok("/v1/holds", &bill);
            all[1].0.ok(&request(&all[1].0, "accept"), &json!({}));
        }
        assert_eq!(balances(bank, &all), [1_000, 400, 1_000]);
        let void = format!("/v1/holds/{}/void", EscrowId::new(&[0xee; 16], 0).account());
        assert_eq!(bank.post(&void, &json!({})).1["code"], "not-frozen");
        all.map(|(_, account)| account)
    });
    with_storage(&home, |(_, register)| {
        let holds = Collection::<Value>::of("hold");
        let [lapsed, lost] = [0xd1, 0xee].map(|byte| EscrowId::new(&[byte; 16], 0).account().0);
        let terms = holds.get(&*register, &lapsed).unwrap().unwrap();
        holds.swap(&*register, &lapsed, &terms, &with(terms.clone(), "until", 1)).unwrap();
        holds.forget(&*register, &lost).unwrap();
    });
    Setup::default().run_at(&home, |bank, _| {
        assert_eq!(
            (balance(bank, &ravi), &bank.read("/v1/status")["frozen_holds"]),
            (400, &json!(0))
        );
        advance(bank, 8 * DAY);
        until(bank, &format!("/v1/accounts/{ravi}"), |it| it["balance_minor"] == 1_000);
        audited(bank);
    });
}

#[test]
fn rebuilt_journal_keeps_paid_bills_and_open_holds() {
    let parent = tempfile::tempdir().unwrap();
    let (dir, file) = (parent.path().join("bank"), parent.path().join("accounts.json"));
    let (exported, all) = Setup::default().run_at(&init(&dir), |bank, people| {
        let all = three(bank, &people);
        for (reference, payers) in [(DINNER, &all[1..]), (&"e".repeat(32), &all[2..])] {
            let mut bill = bill(&all);
            bill["reference"] = json!(reference);
            all[0].0.ok("/v1/holds", &bill);
            payers.iter().for_each(|(it, _)| _ = it.ok(&request(it, "accept"), &json!({})));
        }
        assert_eq!(balances(bank, &all), [1_500, 800, 400]);
        (bank.read("/v1/accounts/export"), all)
    });

    std::fs::write(&file, exported.to_string()).unwrap();
    // These files do not exist when the bank uses PostgreSQL.
    drop(["journal", "store"].map(|gone| std::fs::remove_dir_all(dir.join(gone))));
    drop(std::fs::remove_file(dir.join("register.sqlite")));
    let records = parent.path().join("records");
    std::fs::write(&records, hundi_node::container::encode([]).unwrap()).unwrap();
    let [records, file] = [&records, &file].map(|it| it.to_str().unwrap());
    let report = json(&dir, &["rebuild", records, "--accounts", file]);
    assert_eq!([&report["missing"], &report["frozen_holds"]], [&json!([]); 2]);
    let (_process, bank) = (spawn(&dir), connect(&dir));
    let open = &json(&dir, &["hold", "list"])["holds"][0];
    assert_eq!(
        json!([open["held_minor"], open["hold"]["reference"], open["hold"]["state"]]),
        json!([300, "e".repeat(32), "open"])
    );
    assert_eq!(balances(&bank, &all), [1_500, 800, 400]);
    assert_eq!(bank.read("/v1/accounts")["accounts"].as_array().unwrap().len(), 3);
    audited(&bank);
}

#[test]
fn gateway_stores_latest_sync_data_of_each_group_member() {
    Setup::default().run(|bank, people| {
        let (device, _) = open(bank, "Asha", 11, 5_000, 4_000);
        let visit = |about: &str, body: &[u8]| {
            let mut question = people.question(&device, about);
            question["about"] = json!(about);
            let request = ureq::post(format!("{}/v1/groups", people.base()))
                .header("hundi-question", question.to_string());
            match request.send(body) {
                Ok(mut answer) => Ok(codec::decode::<Answer>(
                    &answer.body_mut().read_to_vec().unwrap(),
                    usize::MAX,
                )
                .unwrap()),
                Err(ureq::Error::StatusCode(status)) => Err(status),
                Err(error) => panic!("{error}"),
            }
        };
        let question = |member: u8, stamp: u32, bytes: usize| {
            let key = SecretKey::from_seed(&[member; 32]);
            let sender = Sender { key: key.public(), sealing: SealingKey([member; 32]) };
            let has =
                Label { group: [7; 16], sender, seen: [(sender.id(), stamp)].into(), roster: 1 };
            let parcel = (bytes > 0).then(|| Parcel::new(has.clone(), vec![1; bytes], &key));
            Question { has, skips: [].into(), parcel }
        };
        let ask = |question: &Question| visit("groups", &codec::encode(question));
        assert_eq!(ask(&question(1, 1, 0)), Ok(Answer { parcel: None, wants: true }));
        let latest = question(1, 3, PARCEL_BYTES_MAX);
        for brought in [&question(1, 2, 9), &latest, &question(1, 2, 9)] {
            assert_eq!(ask(brought).map(|it| it.wants), Ok(false));
        }
        assert_eq!(ask(&question(2, 1, 0)).unwrap().parcel, latest.parcel);
        assert_eq!(ask(&question(1, 4, PARCEL_BYTES_MAX + 1)), Err(400));
        assert_eq!(visit("groups", b"something"), Err(400));
        assert_eq!(visit("login", &codec::encode(&question(2, 1, 0))), Err(401));
    });
}
