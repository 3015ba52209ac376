//! Limits by currency: local defaults, the rupee figures of existing banks, and their settings.

use crate::client::Api;
use crate::command_line::{self, connect, fails, spawn_with};
use crate::events::text;
use crate::gateway::{Setup, keep_in_directory, new_home};
use hundi_gateway_runtime::config::settings::{Settings, from_file};
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::sqlite::Sqlite;
use hundi_gateway_storage::journal::AccountRow;
use hundi_gateway_storage::paths::db_file;
use hundi_journal::account::CustomerId;
use hundi_ledger::money::Currency;
use hundi_node::home::Home;
use serde_json::{Value, json};
use std::fs;

/// Each supported currency, with these amounts in minor units: about ten US dollars, the limit of
/// KYC tier 1, and the smallest and largest voucher.
const CURRENCIES: [(&str, [u64; 4]); 9] = [
    ("EUR", [860, 10_000, 5, 1_000]),
    ("GBP", [750, 10_000, 5, 1_000]),
    ("IDR", [16_500_000, 200_000_000, 100_000, 20_000_000]),
    ("INR", [88_000, 1_000_000, 500, 100_000]),
    ("MYR", [4_200, 50_000, 25, 5_000]),
    ("NGN", [1_450_000, 15_000_000, 7_500, 1_500_000]),
    ("SGD", [1_300, 15_000, 10, 1_500]),
    ("THB", [32_500, 400_000, 200, 40_000]),
    ("USD", [1_000, 10_000, 5, 1_000]),
];

/// Reads the settings file `toml`.
fn setup(home: &Home, toml: &str) -> Setup {
    let file = home.dir().with_extension("toml");
    fs::write(&file, toml).unwrap();
    let settings = Settings::demo().with(from_file(&file).unwrap()).unwrap();
    Setup { settings, ..Setup::default() }
}

fn open(bank: &Api, currency: &str) -> String {
    let opened = bank.ok("/v1/accounts", &json!({ "name": "Siti", "currency": currency }));
    text(&opened["account"]).to_owned()
}

/// Logs in a customer of KYC tier 1 who has a well-funded account in each of `currencies`. Returns
/// their client, and for each currency their account and a payee's.
fn customer(bank: &Api, people: &Api, currencies: &[&str]) -> (Api, Vec<[String; 2]>) {
    let (mut login, mut accounts) = (None, Vec::new());
    for currency in currencies {
        let [from, to] = [open(bank, currency), open(bank, currency)];
        bank.ok(&format!("/v1/accounts/{from}/fund"), &json!({ "amount_minor": 1_000_000_000 }));
        let holder = json!({ "account": from, "phone": "+91 98765 43210", "tier": 1, "same_person": login.is_some() });
        let link = bank.ok("/v1/holders", &holder);
        login.get_or_insert_with(|| people.choose_password(&link));
        accounts.push([from, to]);
    }
    (login.unwrap(), accounts)
}

fn pay(payer: &Api, [from, to]: &[String; 2], minor: u64) -> (u16, Value) {
    let body = json!({ "from": from, "to": to, "amount_minor": minor });
    payer.move_by(&format!("{from} {minor}"), "/v1/payments", &body)
}

fn voucher(payer: &Api, [from, _]: &[String; 2], minor: u64) -> (u16, Value) {
    let body = json!({ "from": from, "amount_minor": minor });
    payer.move_by(&format!("voucher {from} {minor}"), "/v1/vouchers", &body)
}

#[test]
fn local_defaults_suit_each_supported_currency() {
    let (_dir, home) = new_home();
    setup(&home, "").run_at(&home, |bank, people| {
        let (siti, accounts) = customer(bank, &people, &CURRENCIES.map(|it| it.0));
        let (me, limits) = (siti.read("/v1/me"), bank.read("/v1/risk/limits"));
        assert_eq!([&me["payment_max"], &limits["warning"]], [&json!(100), &Value::Null]);
        for ((code, [everyday, tier, min, max]), pair) in CURRENCIES.into_iter().zip(&accounts) {
            let own = json!({ "payment_max_minor": tier, "voucher_min_minor": min, "voucher_max_minor": max });
            assert_eq!(me["limits"][code], own, "{code}");
            assert_eq!(limits["currencies"][code]["second_person_above_minor"], tier, "{code}");

            assert_eq!(pay(&siti, pair, everyday).0, 200, "{code}");
            let refused = pay(&siti, pair, tier + 1).1;
            let says = format!("your limit is {}.00 {code} per payment", tier / 100);
            assert!(text(&refused["detail"]).starts_with(&says), "{refused}");

            let (status, made) = voucher(&siti, pair, everyday);
            assert_eq!(status, 200, "{made}");
            // A customer can have only five open vouchers.
            siti.ok(&format!("/v1/vouchers/{}/stop", made["sheet"]), &json!({}));
            let range = json!({ "min_minor": min, "max_minor": max, "currency": code });
            assert_eq!(voucher(&siti, pair, max + 1).1["params"], range);
        }

        // The same history earns the same score, and the same tier of offline limit.
        let risk = |at: usize| bank.read(&format!("/v1/accounts/{}/risk", accounts[at][0]));
        let (rupiah, rupees) = (risk(2), risk(3));
        assert_eq!(rupiah["score"], rupees["score"]);
        assert_eq!(rupiah["allowed_minor"], rupees["allowed_minor"].as_u64().unwrap() * 200);

        // A rule without an amount follows the currency: Rp 165,000 is not large, but $101 is.
        bank.ok(&format!("/v1/holders/{}/tier", text(&me["customer"])), &json!({ "tier": 2 }));
        let rules = bank.ok("/v1/risk/large", &json!({ "action": "refuse" }));
        assert!(text(&rules["large"]["text"]).contains("2000000 IDR, 10000 INR"), "{rules}");
        assert_eq!(pay(&siti, &accounts[2], 16_500_001).0, 200);
        assert_eq!(pay(&siti, &accounts[8], 10_100).1["code"], "refused-by-rule");

        let template = &siti.read("/v1/policy-templates")["templates"][0]["policy"];
        assert_eq!(template["payment_max_minor"], 200, "2 euros, not 200");
    });
}

#[test]
fn existing_bank_keeps_its_figures_until_it_chooses() {
    let (_dir, home) = new_home();
    // An earlier release has left an account, and no record of the defaults.
    let row = AccountRow { name: "Budi".to_owned(), currency: Currency::new("IDR").unwrap() };
    keep_in_directory();
    Sqlite::open(&db_file(&home)).unwrap().name(&[(CustomerId([7; 16]), row)]).unwrap();
    let toml = "second_person_above = 10000";
    let (siti, accounts, made) = setup(&home, toml).run_at(&home, |bank, people| {
        let (siti, accounts) = customer(bank, &people, &["IDR"]);
        assert_eq!(siti.read("/v1/me")["payment_max"], 10_000);
        assert_eq!(pay(&siti, &accounts[0], 1_000_001).1["code"], "tier");
        assert_eq!(voucher(&siti, &accounts[0], 100_001).1["code"], "voucher-sum");
        let (status, made) = voucher(&siti, &accounts[0], 500);
        assert_eq!(status, 200, "{made}");
        bank.ok("/v1/risk/large", &json!({ "action": "refuse", "above": 20_000 }));
        let warning = bank.read("/v1/risk/limits")["warning"].take();
        assert!(text(&warning).contains("IDR are rupee figures: set limit_defaults"), "{warning}");
        (siti, accounts, made)
    });

    // Local defaults replace no number that the operator or staff chose.
    let toml = "second_person_above = 10000\nlimit_defaults = 'local'";
    setup(&home, toml).run_at(&home, |bank, people| {
        let siti = people.with_token(siti.token());
        assert_eq!(siti.read("/v1/me")["payment_max"], 2_000_000);
        assert_eq!(pay(&siti, &accounts[0], 1_000_002).0, 200);
        assert_eq!(pay(&siti, &accounts[0], 2_000_001).1["code"], "refused-by-rule");
        let limits = bank.read("/v1/risk/limits");
        assert_eq!(limits["currencies"]["IDR"]["second_person_above_minor"], 1_000_000);
        assert_eq!(limits["warning"], Value::Null);
        assert_eq!(voucher(&siti, &accounts[0], 501).1["code"], "voucher-sum");
        assert_eq!(voucher(&siti, &accounts[0], 500).1["sheet"], made["sheet"], "a retry");
    });
}

#[test]
fn added_currency_never_gets_rupee_figures_by_default() {
    // The limits of KYC tier 1 in shillings, dinars and dollars, in minor units.
    for (toml, expected) in [
        ("", [1_000_000, 30_000, 10_000]),
        ("limit_defaults = 'local'", [1_000_000, 30_000, 10_000]),
        ("limit_defaults = 'rupee'", [1_000_000, 10_000_000, 1_000_000]),
        ("currency_limits.KWD.per_1000_inr = 4", [1_000_000, 40_000, 10_000]),
    ] {
        // An earlier release has left an account in shillings, which have no defaults either.
        let (_dir, home) = new_home();
        let row = AccountRow { name: "Juma".to_owned(), currency: Currency::new("KES").unwrap() };
        keep_in_directory();
        Sqlite::open(&db_file(&home)).unwrap().name(&[(CustomerId([7; 16]), row)]).unwrap();
        let codes = ["KES", "KWD", "USD"];
        let (siti, accounts) =
            setup(&home, toml).run_at(&home, |bank, people| customer(bank, &people, &codes));
        // A restart does not make the added currencies count as earlier ones.
        setup(&home, toml).run_at(&home, |_, people| {
            let siti = people.with_token(siti.token());
            let me = siti.read("/v1/me");
            for ((code, max), pair) in codes.into_iter().zip(expected).zip(&accounts) {
                assert_eq!(me["limits"][code]["payment_max_minor"], max, "{toml}: {code}");
                assert_eq!(pay(&siti, pair, max + 1).1["code"], "tier", "{toml}: {code}");
            }
        });
    }
}

#[test]
fn currency_settings_override_defaults_and_are_validated() {
    let parent = tempfile::tempdir().unwrap();
    let (dir, file) = (parent.path().join("bank"), parent.path().join("bank/gateway.toml"));
    command_line::init(&dir);
    let initial = fs::read_to_string(&file).unwrap();
    for (entry, says) in [
        ("IDR.voucher_mx = 5", "\"IDR.voucher_mx=5\""),
        ("RUPIAH.voucher_max = 5", "as in IDR.voucher_max = 500000"),
        ("USD.tier0_max = 2.5", "whole except for vouchers"),
        ("USD.voucher_max = -1", "\"USD.voucher_max=-1\""),
        ("KES.per_1000_inr = 0", "\"KES.per_1000_inr=0\""),
        ("USD.tier0_max = 200", "USD tiers of 200, 100 and 1000"),
        ("KES.tier0_max = 750", "KES tiers of 750, 30 and 300 (its per_1000_inr is not set)"),
        ("USD.voucher_min = 11", "vouchers of 11.00 USD to 10.00 USD"),
    ] {
        fs::write(&file, format!("{initial}currency_limits.{entry}\n")).unwrap();
        fails(&dir, &["run"], 2, says);
    }

    let own = "teller_alone_up_to = 40\n\
               [currency_limits.usd]\n\
               tier2_max = '5,000'\nvoucher_min = 0.5\nvoucher_max = 20\nvelocity_above = 30\n\
               second_person_above = 700\nlimit_tiers = ['0.4:200', '0.8:50']\n";
    fs::write(&file, format!("{initial}{own}")).unwrap();
    let variable = ("HUNDI_GATEWAY_CURRENCY_LIMITS", "USD.voucher_max=25; KES.per_1000_inr=1500");
    let process = spawn_with(&dir, &[], &[variable]);
    let bank = connect(&dir);
    for (code, field, expected) in [
        ("USD", "/tier_max_minor", json!([500, 10_000, 500_000])),
        ("USD", "/voucher_min_minor", json!(50)),
        ("USD", "/voucher_max_minor", json!(2_500)),
        ("USD", "/second_person_above_minor", json!(70_000)),
        ("USD", "/teller_alone_up_to_minor", json!(4_000)),
        ("USD", "/limit_tiers", json!("0.4:200, 0.8:50")),
        ("USD", "/rules_above_minor/velocity", json!(3_000)),
        ("KES", "/tier_max_minor", json!([75_000, 1_500_000, 15_000_000])),
        ("JPY", "/tier_max_minor", json!([2, 30, 300])),
    ] {
        let limits = bank.read(&format!("/v1/risk/limits?currency={code}"));
        assert_eq!(limits["currencies"][code].pointer(field), Some(&expected), "{code}{field}");
    }
    let printed = command_line::command(&dir, &["risk", "limits", "jpy"]).output().unwrap();
    let printed = String::from_utf8(printed.stdout).unwrap();
    for part in ["tier0_max             2 JPY", "currency_limits.JPY.per_1000_inr"] {
        assert!(printed.contains(part), "{printed}");
    }
    assert_eq!(process.terminate().unwrap(), Some(0));
}
