//! Advances: the offer, the consent, the loan in any order of settlement, its bounds and its write-off.

use crate::client::{Api, enrolment};
use crate::command_line::command;
use crate::covers::{claim, provision};
use crate::desk::{agree, deed, member};
use crate::devices::ask_by;
use crate::gateway::{DAY, Setup, advance, audited, device, init, open, until};
use crate::late_payments::column;
use crate::mail::{self, news};
use hundi_ledger::mail::{Answer, Consent, Request};
use hundi_people::{Person, amount};
use serde_json::{Value, json};

/// The serial number of the first grant after a shop's own two.
const LENT_GRANT: u16 = 3;

fn at_a_bank(limits: &str, test: impl FnOnce(&Api, &Api)) {
    Setup::with_settings(&[("currency_limits", limits)]).run(|bank, people| {
        test(bank, &people);
        audited(bank);
    });
}

/// Opens a shop whose 1,000 are all in its offline limit.
fn shop(bank: &Api, seed: u8) -> (Person, String) {
    let (phone, account) = (device(bank, seed), bank.open_account("Sita"));
    bank.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": 1_000 }));
    bank.ok("/v1/limits", &enrolment(&account, &phone, 1_000));
    (phone, account)
}

/// Posts `change` for a shop's cover.
pub fn set(bank: &Api, shop: &Person, mut change: Value) -> (u16, Value) {
    change["author"] = json!(shop.author.to_string());
    bank.post("/v1/covers", &change)
}

pub fn consent(people: &Api, shop: &Person, minor: u64) -> Answer {
    let request = Request::Advance(Consent { number: 1, up_to: amount(minor) });
    mail::ask(people, shop, shop, vec![request])[0]
}

/// Opens a shop with an agreed advance.
pub fn borrower(bank: &Api, people: &Api, minor: u64) -> (Person, String) {
    let (phone, account) = shop(bank, 1);
    provision(bank, 2 * minor);
    assert_eq!(set(bank, &phone, json!({ "ceiling_minor": minor, "advance_minor": minor })).0, 200);
    assert_eq!(consent(people, &phone, minor), Answer::Done);
    (phone, account)
}

fn shown(bank: &Api, shop: &Person) -> Value {
    bank.read(&format!("/v1/covers/{}", shop.author))["advance"].take()
}

/// Returns what a device's grants hold.
fn reserves(bank: &Api, shop: &Person) -> u64 {
    let grants = bank.read(&format!("/v1/grants/{}", shop.author))["grants"].take();
    grants.as_array().unwrap().iter().map(|it| it["reserved_minor"].as_u64().unwrap()).sum()
}

/// Returns an account's own money and its debt, as staff see them.
pub fn money(bank: &Api, account: &str) -> [u64; 2] {
    let shown = bank.read(&format!("/v1/accounts/{account}"));
    let minor = |field: &str| shown[field].as_u64().unwrap();
    [minor("balance_minor") + minor("reserved_minor"), minor("owes_minor")]
}

#[test]
fn advance_is_lent_on_consent_and_is_neither_money_nor_debt() {
    at_a_bank("none", |bank, people| {
        let (sita, hers) = shop(bank, 1);
        assert_eq!(consent(people, &sita, 2_000), Answer::Refused);
        provision(bank, 6_000);
        set(bank, &sita, json!({ "ceiling_minor": 4_000, "advance_minor": 2_000 }));
        let offer = news(people, &sita).advance.unwrap();
        assert_eq!(
            (offer.offered.minor(), offer.own, reserves(bank, &sita)),
            (2_000, 1_000, 1_000)
        );

        assert_eq!(consent(people, &sita, 2_000), Answer::Done);
        let lent = shown(bank, &sita)["lent_minor"].as_u64().unwrap();
        assert!(lent >= 1_500 && reserves(bank, &sita) == 1_000 + lent, "{lent}");
        let notice = news(people, &sita);
        assert_eq!(
            (notice.news.unwrap().funds.minor(), notice.advance.unwrap().own),
            (1_000, 1_000)
        );
        assert_eq!(money(bank, &hers), [1_000, 0]);
        let totals = &bank.read("/v1/covers")["totals"]["INR"];
        let fields = ["worst_case_minor", "advance_lent_minor", "advance_spent_minor"];
        assert_eq!(json!(fields.map(|it| &totals[it])), json!([6_000, lent, 0]));
        let metrics = String::from_utf8(bank.download("/metrics")).unwrap();
        let exposure = metrics.lines().find(|it| it.contains("guarantee_exposure_minor{"));
        assert!(exposure.unwrap().ends_with(" 6000"), "{exposure:?}");

        let account = ask_by(people, &sita, "/v1/account", None).1;
        assert_eq!(account["devices"][0]["advance_minor"], lent);
        assert_eq!(column(&account["lines"], "change_minor"), json!([1_000]));
        let login = ask_by(people, &sita, "/v1/logins/device", Some("login")).1;
        let portal = people.with_token(login["token"].as_str().unwrap());
        assert_eq!(portal.read("/v1/accounts")["accounts"][0]["offline_minor"], 1_000);
        assert_eq!(portal.read("/v1/devices")["devices"][0]["offline_minor"], 1_000);
        let payment = json!({ "to": shop(bank, 2).1, "amount_minor": 100 });
        let refusal = portal.move_by("rice", "/v1/payments", &payment).1;
        assert_eq!(
            json!([refusal["code"], refusal["params"]["offline_minor"]]),
            json!(["funds", 1_000])
        );
        let lines = bank.read(&format!("/v1/accounts/{hers}/statement"))["lines"].take();
        assert_eq!([&lines[0]["what"], &lines[1]["what"]], ["grant", "advance"]);
    });
}

#[test]
fn supplier_settles_weeks_before_the_sales_without_a_warning() {
    at_a_bank("none", |bank, people| {
        let (mut sita, hers) = borrower(bank, people, 2_000);
        let [(mut asha, _), (supplier, his)] = [2, 3].map(|n| open(bank, "A", n, 2_000, 2_000));
        let sale = asha.pay(&sita, 1_750);
        let paid = bank.submit(&[sita.pay_under(LENT_GRANT, &supplier, 1_400).item]);
        assert_eq!((&paid[0]["outcome"], money(bank, &his)[0]), (&json!("settled"), 3_400));
        advance(bank, 21 * DAY);
        assert_eq!((money(bank, &hers), &shown(bank, &sita)["spent_minor"]), ([0, 0], &json!(400)));
        assert_eq!(news(people, &sita).advance.unwrap().own, -400);
        assert_eq!(
            [&bank.read("/v1/debts")["debts"], &bank.read("/v1/cases")["cases"]],
            [&json!([]); 2]
        );
        assert!(bank.read("/v1/doctor")["passed"].as_array().unwrap().contains(&json!("advances")));
        assert_eq!(bank.post(&format!("/v1/covers/{}/write-off", sita.author), &json!({})).0, 409);
        let refusal = bank.post(&format!("/v1/accounts/{hers}/close"), &json!({})).1;
        assert!(refusal["detail"].as_str().unwrap().contains("as an advance"), "{refusal}");

        bank.submit(&[sale.item]);
        assert_eq!(
            (money(bank, &hers), &shown(bank, &sita)["spent_minor"]),
            ([1_350, 0], &json!(0))
        );
        let payments = bank.read(&format!("/v1/accounts/{hers}/payments"))["payments"].take();
        assert_eq!(column(&payments, "amount_minor"), json!([1_750, 1_400]));
        let today = bank.read("/v1/days")["today"].take();
        let today = today.as_str().unwrap();
        let statement =
            bank.read(&format!("/v1/accounts/{hers}/statements/2020-01-01_{today}.json"));
        let lines = &statement["accounts"][0]["lines"];
        assert_eq!(column(lines, "balance_minor"), json!([1_000, -400, 1_350]));
        let day = &bank.read(&format!("/v1/days/{today}"))["currencies"]["INR"];
        let fields = ["paid_minor", "transferred_minor", "in_minor", "out_minor"];
        assert_eq!(json!(fields.map(|it| &day[it])), json!([1_750, 0, 0, 0]));
    });
}

#[test]
fn account_list_and_statement_show_a_spent_advance() {
    let parent = tempfile::tempdir().unwrap();
    let dir = &parent.path().join("bank");
    Setup::with_settings(&[("currency_limits", "none")]).run_at(&init(dir), |bank, people| {
        let ((mut sita, hers), (supplier, _)) = (borrower(bank, &people, 2_000), shop(bank, 2));
        let printed =
            |args: &[&str]| String::from_utf8(command(dir, args).output().unwrap().stdout).unwrap();
        assert!(!printed(&["account", "statement", &hers]).contains("owes"));
        bank.submit(&[sita.pay_under(LENT_GRANT, &supplier, 1_400).item]);
        let list = printed(&["account", "list"]);
        let row = list.lines().find(|it| it.starts_with(&hers)).unwrap();
        assert!(row.ends_with(" 0.00 INR  4.00  Sita"), "{list}");
        let statement = printed(&["account", "statement", &hers]);
        assert!(statement.starts_with("owes 4.00 INR now"), "{statement}");
    });
}

#[test]
fn offer_is_within_the_ceiling_and_the_pool_or_changes_nothing() {
    at_a_bank("none", |bank, _| {
        let (sita, _) = shop(bank, 1);
        provision(bank, 5_000);
        for advance_minor in [4_001, 1_001] {
            let change = json!({ "ceiling_minor": 4_000, "advance_minor": advance_minor });
            assert_eq!(set(bank, &sita, change).0, 409);
            assert_eq!(bank.get(&format!("/v1/covers/{}", sita.author)).0, 404);
        }
        for (change, ceiling, offered) in [
            (json!({ "ceiling_minor": 3_000 }), 3_000, Value::Null),
            (json!({ "advance_minor": 2_000 }), 3_000, json!(2_000)),
            (json!({ "ceiling_minor": 2_500 }), 2_500, json!(2_000)),
            (json!({ "ceiling_minor": 1_500 }), 1_500, json!(1_500)),
            (json!({ "advance_minor": 0 }), 1_500, json!(0)),
        ] {
            let cover = set(bank, &sita, change).1;
            let found = json!([cover["ceiling_minor"], cover["advance"]["offered_minor"]]);
            assert_eq!(found, json!([ceiling, offered]), "{cover}");
        }
    });
}

#[test]
fn limit_with_its_advance_obeys_the_banks_maximum_and_the_kyc_tier() {
    let by_tier = "INR.tier0_max = 25; INR.tier1_max = 25; INR.tier2_max = 25";
    for limits in ["INR.offline_limit_max = 25", by_tier] {
        at_a_bank(limits, |bank, people| {
            let held = reserves(bank, &borrower(bank, people, 9_000).0);
            assert!((2_000..=2_500).contains(&held), "{limits}: {held}");
        });
    }
}

#[test]
fn verified_merchant_gets_the_default_unless_staff_chose() {
    at_a_bank("INR.merchant_cover = 20; INR.merchant_advance = 30", |bank, people| {
        let (sita, hers) = shop(bank, 1);
        let offered = || {
            claim(people, &sita, &[]);
            shown(bank, &sita)["offered_minor"].as_u64()
        };
        provision(bank, 3_000);
        bank.ok(&format!("/v1/accounts/{hers}/check"), &json!({}));
        assert_eq!(offered(), None, "the pool backs only the cover");
        provision(bank, 7_000);
        assert_eq!(offered(), Some(2_000));
        assert_eq!(shown(bank, &sita)["agreed_minor"], 0);
        set(bank, &sita, json!({ "ceiling_minor": 5_000 }));
        assert_eq!(offered(), Some(3_000));
        set(bank, &sita, json!({ "advance_minor": 0 }));
        assert_eq!(offered(), Some(0));

        let (unverified, _) = shop(bank, 2);
        set(bank, &unverified, json!({ "ceiling_minor": 1_000 }));
        assert_eq!(news(people, &unverified).advance, None);
    });
}

#[test]
fn large_advance_needs_a_second_person() {
    at_a_bank("INR.second_person_above = 30", |bank, _| {
        let (sita, _) = shop(bank, 1);
        provision(bank, 20_000);
        set(bank, &sita, json!({ "ceiling_minor": 5_000 }));
        let [maker, checker] = ["mira", "chandu"].map(|login| member(bank, login, "reviewer"));
        let change = json!({ "author": sita.author.to_string(), "advance_minor": 3_001 });
        let request = deed(&maker, "/v1/covers", change, "Pays suppliers");
        assert_eq!((&request["status"], shown(bank, &sita)), (&json!("waits"), Value::Null));
        assert_eq!(agree(&checker, &request).0, 200);
        assert_eq!(shown(bank, &sita)["offered_minor"], 3_001);
    });
}

#[test]
fn overdue_advance_is_a_finding_that_two_people_write_off() {
    at_a_bank("none", |bank, people| {
        let ((mut sita, hers), (supplier, _)) = (borrower(bank, people, 2_000), shop(bank, 2));
        bank.submit(&[sita.pay_under(LENT_GRANT, &supplier, 1_400).item]);
        advance(bank, 125 * DAY);
        let path = format!("/v1/covers/{}", sita.author);
        until(bank, &path, |it| {
            it["advance"]["is_overdue"] == true && it["advance"]["lent_minor"] == 400
        });
        let is_found = || {
            column(&bank.read("/v1/doctor")["findings"], "check").to_string().contains("advances")
        };
        assert!(is_found());

        let [maker, checker] = ["mira", "chandu"].map(|login| member(bank, login, "reviewer"));
        let request = deed(&maker, &format!("{path}/write-off"), json!({}), "The shop has closed");
        assert_eq!(
            json!([request["status"], request["effects"][0]["amount_minor"]]),
            json!(["waits", 400])
        );
        assert_eq!(agree(&checker, &request).0, 200);
        let after = bank.ok(&format!("{path}/write-off"), &json!({}))["advance"].take();
        assert_eq!([&after["offered_minor"], &after["lent_minor"]], [0, 0]);
        assert_eq!(bank.read("/v1/covers")["totals"]["INR"]["pool_minor"], 3_600);
        assert_eq!((money(bank, &hers), is_found()), ([0, 0], false));
    });
}
