//! Hand-written restore and restart scenarios for external payments, run on the real gateway
//! binary.

use super::site::{Loss, Site};
use crate::command_line::json;
use crate::counter::PASSWORD;
use crate::events::text;
use crate::external::books::{booking, debits, deposit, refresh, steps, trial_balance};
use crate::external::{FUNDS, behave, path, reference, withdrawal};
use crate::gateway::{audited, balance, until};
use hundi_gateway_storage::journal::JournalStore;
use hundi_gateway_storage::journal::embedded::Embedded;
use hundi_gateway_types::base::clock::Clock;
use hundi_kit::wait::wait_for;
use hundi_node::home::Home;
use hundi_rails::simulator::Behaviour::{Normal, Reject, StayPending};
use hundi_rails::simulator::{Provider, Simulator};
use hundi_rails::{Money, Status};
use serde_json::json;

#[test]
fn reconciliation_finds_payout_lost_by_restore() {
    let mut site = Site::new(Clock::system(), "", false);
    let amina = site.customer(0, &["NGN"]);
    site.back_up();
    let payment = amina.reaches(&amina.pay(&withdrawal(50_000), false), "succeeded");
    site.recover(Loss::Disk);

    assert_eq!((site.payments().len(), balance(&site.staff(), &amina.accounts[0])), (0, FUNDS));
    let [lost] = &site.reconcile()[..] else { panic!("one difference") };
    assert_eq!([&lost["type"], &lost["reference"]], ["unknown_to_bank", reference(&payment)]);
    assert_eq!(lost["provider_minor"], 50_000);

    let (staff, account) = (site.staff(), &amina.accounts[0]);
    let case = staff.read(&format!("/v1/rail-cases/{}", text(&lost["case"])));
    assert!(text(&case["description"]).contains("restore"), "{case}");
    assert_eq!([&case["direction"], &case["booking_type"]], ["out", "unidentified"]);
    assert_eq!(case["booking_minor"], -50_000);
    let debit = |minor: i64| {
        let mut body = booking("flutterwave", "unidentified", -minor, reference(&payment));
        body["account"] = json!(account);
        body["charge_minor"] = case["charge_minor"].clone();
        staff.post("/v1/rail-bookings", &body).0
    };
    assert!((400..500).contains(&debit(FUNDS.cast_signed() + 1)));
    assert_eq!([debit(50_000), debit(50_000)], [200; 2]);
    assert_eq!(balance(&staff, account), FUNDS - 50_000);

    let mut fee = booking("flutterwave", "unidentified", -1_075, "fee-debit");
    fee["account"] = json!(account);
    staff.ok("/v1/rail-bookings", &fee);
    staff.ok("/v1/rail-bookings", &booking("flutterwave", "commission", 1_075, "fee-income"));
    assert_eq!(balance(&staff, account), FUNDS - 51_075);
    assert_eq!(
        debits(&staff, "NGN", ["provider:flutterwave", "provider_commission:flutterwave"]),
        [site.providers.flutterwave.balance("NGN"), -1_075]
    );
    assert!(site.reconcile().is_empty());
}

#[test]
fn chargeback_and_top_up_are_booked_once_across_restores() {
    for has_operations_file in [true, false] {
        let mut site = Site::new(Clock::system(), "", has_operations_file);
        let amina = site.customer(0, &["NGN"]);
        let payment = deposit(&site.staff(), &site.providers.flutterwave, &amina);
        amina.reaches(&amina.pay(&withdrawal(FUNDS + 40_000 - 2_688), false), "succeeded");
        site.back_up();
        let provider = &site.providers.flutterwave;
        assert!(provider.chargeback(reference(&payment), 101_400, Status::Succeeded));
        let expected = [provider.balance("NGN"), 70_000, 40_000];
        // Books whatever a restore has lost, and nothing else.
        let book = |site: &Site| {
            let staff = site.staff();
            assert_eq!(steps(&refresh(&staff, &payment)), ["chargeback -100000"]);
            staff.ok("/v1/rail-bookings", &booking("vtpass", "top_up", 70_000, "T1"));
            let accounts = ["provider:flutterwave", "provider:vtpass", "customer_receivable"];
            assert_eq!(debits(&staff, "NGN", accounts), expected);
            assert_eq!(staff.read("/v1/receivables")["receivables"][0]["owed_minor"], 40_000);
            audited(&staff);
            trial_balance(&staff)
        };
        let before = book(&site);
        site.recover(Loss::CustomerDatabase);
        assert_eq!(trial_balance(&site.staff()), before);
        assert_eq!(book(&site), before);
        site.recover(Loss::Disk);
        assert_eq!(book(&site), before, "{has_operations_file}");
    }
}

#[test]
fn receivable_is_collected_without_rails() {
    let mut site = Site::new(Clock::system(), "", true);
    let amina = site.customer(0, &["NGN"]);
    let payment = deposit(&site.staff(), &site.providers.flutterwave, &amina);
    amina.reaches(&amina.pay(&withdrawal(FUNDS + 40_000 - 2_688), false), "succeeded");
    assert!(site.providers.flutterwave.chargeback(reference(&payment), 101_400, Status::Succeeded));
    assert_eq!(steps(&refresh(&site.staff(), &payment)), ["chargeback -100000"]);
    site.edit("rails.toml", |_| String::new());
    site.recover(Loss::Nothing);

    let (staff, account) = (site.staff(), &amina.accounts[0]);
    staff.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": 50_000 }));
    until(&staff, "/v1/receivables", |it| it["receivables"] == json!([]));
    assert_eq!(balance(&staff, account), 10_000);
}

#[test]
fn accepted_rates_survive_restore_and_inverted_first_rate_is_held() {
    let mut site = Site::new(Clock::system(), "", true);
    let refresh = |site: &Site| site.staff().post("/v1/rates/refresh", &json!({})).1;
    assert_eq!(refresh(&site)["is_available"], true);
    site.back_up();
    site.edit("rates.csv", |file| file.replace(r#""NGN": 1500"#, r#""NGN": 24000"#));
    assert_eq!(refresh(&site)["code"], "bad-rates");
    let listed = json(&site.dir(), &["rates", "list"]);
    let checksum = text(&listed["held"]["checksum"]);
    let accepted = json(&site.dir(), &["rates", "accept", checksum, "--reason", "Devalued"]);
    assert_eq!(accepted["is_available"], true);

    site.recover(Loss::CustomerDatabase);
    assert_eq!(refresh(&site)["is_available"], true);

    // No accepted rate can judge a new currency.
    site.edit("rates.csv", |file| file.replace(r#""NGN": 24000"#, r#""KES": 0.008"#));
    site.edit("rails.toml", |file| {
        file.replace("[exchange]", "[exchange]\ncurrencies = ['KES', 'USD']")
    });
    site.recover(Loss::Nothing);
    let refused = refresh(&site);
    assert!(text(&refused["detail"]).contains("1 KES = 125 USD looks inverted"), "{refused}");
}

#[test]
fn restore_keeps_payments_and_switches_without_journalling_personal_data() {
    let mut site = Site::new(Clock::system(), "", true);
    let (amina, ravi) = (site.customer(0, &["NGN"]), site.customer(1, &["INR"]));
    let bill = json!({ "type": "qr", "code": "upi://pay?pa=chaiwala@bank&tr=BILL4411&am=25" });
    let switch = |what: &str| site.staff().ok(&format!("/v1/{what}"), &json!({}));
    switch("rails/wallets/off");
    site.back_up();
    ravi.reaches(&ravi.pay(&bill, false), "succeeded");
    switch("rails/wallets/on");
    switch("rails/instant/off");
    switch("plugins/token/off");
    let airtime = json!({ "type": "airtime", "service": "mtn", "phone": "08031234567", "amount_minor": 5_000 });
    for quote in [withdrawal(50_000), airtime] {
        let body = json!({ "quote": amina.quote(&quote)["id"], "memo": "School fees" });
        amina.reaches(&amina.execute(text(&quote["type"]), &body).1, "succeeded");
    }

    for loss in [Loss::CustomerDatabase, Loss::Disk] {
        site.recover(loss);
        let staff = site.staff();
        let off = |list: &str, field: &str, value| {
            let all = staff.read(&format!("/v1/{list}"));
            let off = all[list].as_array().unwrap().iter().filter(|it| it[field] == value);
            Vec::from_iter(off.map(|it| text(&it["name"]).to_owned()))
        };
        assert_eq!(off("rails", "status", json!("off")), ["instant"]);
        assert_eq!(off("plugins", "is_enabled", json!(false)), ["token"]);
        assert!(site.reconcile().is_empty());
        assert!(site.payments().iter().all(|it| it["status"] == "succeeded"));
        assert_eq!(balance(&staff, &amina.accounts[0]), FUNDS - 51_075 - 5_000);
        let login = json!({ "phone": "+2348035550002", "password": PASSWORD });
        let ravi = site.public.with_token(text(&site.public.ok("/v1/logins", &login)["token"]));
        assert_eq!(ravi.post("/v1/quotes", &bill).1["code"], "paid-before");
        audited(&staff);
    }

    site.kill();
    let network = Home::open(&site.dir()).unwrap().network().unwrap().id();
    let journal = Embedded::open(&site.dir().join("journal"), network).unwrap().events().unwrap();
    let journal = Vec::from_iter(journal.iter().flat_map(|it| it.encode()));
    let journal = String::from_utf8_lossy(&journal);
    assert!(journal.contains("flutterwave"));
    for word in
        ["0690000031", "8031234567", "803555000", "OKAFOR", "Amina", "School fees", "chaiwala"]
    {
        assert!(!journal.contains(word), "{word}");
    }
}

#[test]
fn restore_does_not_retry_second_provider_after_third_paid() {
    let third = Simulator::start(Provider::Connector).unwrap();
    let rail = format!(
        "[[rails]]\nname = 'third'\ntitle = 'Third'\nprovider = 'connector'\nurl = {:?}\n\
         api_key = {:?}\nwebhook_secret = {:?}\ntimeout_s = 500\n\
         tariffs = [{{ service = 'withdrawal', currency = 'NGN' }}]\n",
        third.url(),
        Simulator::API_KEY,
        Simulator::WEBHOOK_SECRET,
    );
    let mut site = Site::new(Clock::system(), &rail, false);
    let amina = site.customer(0, &["NGN"]);
    behave(&site.providers.flutterwave, StayPending, Normal);
    behave(&site.providers.instant, Reject, Normal);
    let payment = amina.pay(&withdrawal(50_000), true);
    wait_for("the submission", || site.providers.flutterwave.payments().pop());
    site.back_up();
    site.providers.flutterwave.settle(reference(&payment), Status::Failed);
    let finish = |site: &Site| {
        site.staff().ok(&format!("{}/refresh", path(&payment)), &json!({}));
        until(&site.staff(), &path(&payment), |it| it["status"] == "succeeded")
    };
    assert_eq!(finish(&site)["actual_rail"], "third");

    behave(&site.providers.instant, Normal, Normal);
    site.recover(Loss::Disk);
    assert_eq!(finish(&site)["actual_rail"], "third");
    assert_eq!([site.providers.instant.payments().len(), third.payments().len()], [0, 1]);
    assert_eq!(balance(&site.staff(), &amina.accounts[0]), FUNDS - 50_000);
}

#[test]
fn renaming_payment_rail_does_not_credit_incoming_payments_twice() {
    let mut site = Site::new(Clock::system(), "", true);
    let shop = site.customer(0, &["MYR"]).accounts.remove(0);
    let (id, amount) = (site.merchant_id(&shop), Money { currency: "MYR".to_owned(), minor: 700 });
    site.providers.instant.receive(&id, amount.clone());
    assert!(site.reconcile().is_empty());

    site.edit("rails.toml", |file| file.replace("name = \"instant\"", "name = \"renamed\""));
    site.recover(Loss::Nothing);
    site.providers.instant.receive(&id, amount);
    let differences = site.reconcile();
    assert_eq!(balance(&site.staff(), &shop), FUNDS + 2 * 700);
    assert_eq!(Vec::from_iter(differences.iter().map(|it| &it["type"])), ["unknown_to_bank"]);
}
