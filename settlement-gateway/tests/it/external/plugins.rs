//! Payment plugins: their order, enabling and disabling, run log and behaviour on failure.

use super::{Bank, FUNDS, at_bank, at_bank_with, withdrawal};
use crate::events::text;
use crate::gateway::until;
use hundi_kit::Program;
use serde_json::{Value, json};
use std::net::TcpListener;
use std::process::Command;

/// Returns the plugin runs of the latest payment, each formatted as `plugin result`.
fn last_runs(bank: &Bank) -> Vec<String> {
    let payment = bank.staff.read("/v1/plugin-runs")["runs"][0]["payment"].clone();
    let runs = bank.staff.read(&format!("/v1/plugin-runs?payment={}", text(&payment)));
    let line = |it: &Value| format!("{} {}", text(&it["plugin"]), text(&it["result"]));
    runs["runs"].as_array().unwrap().iter().map(line).collect()
}

#[test]
fn built_in_plugins_run_in_order_and_can_be_disabled() {
    at_bank(|bank| {
        let (amina, friend) = (bank.customer(&["NGN", "USD"]), bank.customer(&["NGN"]));
        let voucher =
            friend.api.move_by("gift", "/v1/vouchers", &json!({ "amount_minor": 50_000 })).1;
        let body = json!({ "quote": amina.quote(&withdrawal(FUNDS))["id"], "token": voucher["vouchers"][0]["code"] });
        bank.staff
            .ok("/v1/risk/rule", &json!({ "rule": "new_payee", "action": "refuse", "above": 100 }));
        assert_eq!(amina.execute("a", &body).1["code"], "refused-by-rule");
        assert_eq!(last_runs(bank), ["exchange skipped", "risk denied"]);
        bank.act("/v1/plugins/risk/off");
        bank.act("/v1/plugins/token/off");
        assert_eq!(amina.execute("b", &body).1["code"], "token-off");
        bank.act("/v1/plugins/token/on");
        amina.reaches(&amina.execute("c", &body).1, "succeeded");
        assert_eq!(last_runs(bank), ["exchange skipped", "risk skipped", "token allowed"]);
        assert_eq!(bank.balance(&amina), 50_000 - 2_688);

        super::exchange::provide(bank, "USD", 100);
        let exchange = json!({ "type": "exchange", "to": amina.accounts[1], "receive_minor": 1 });
        let body = json!({ "quote": amina.quote(&exchange)["id"] });
        assert_eq!(
            bank.act("/v1/plugins/exchange/off")["plugins"],
            bank.staff.read("/v1/plugins")["plugins"]
        );
        assert_eq!(
            [amina.refusal(&exchange), text(&amina.execute("d", &body).1["code"]).to_owned()],
            ["exchange-off"; 2]
        );
    });
}

#[test]
fn unresponsive_plugin_times_out_and_applies_its_failure_policy() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let plugin = |on_failure| {
        let address = silent.local_addr().unwrap();
        format!(
            "[[plugins]]\nname = '{on_failure}'\nurl = 'http://{address}'\non_failure = '{on_failure}'\n"
        )
    };
    at_bank_with(&(plugin("allow") + &plugin("deny")), |bank| {
        let (amina, ravi) = (bank.customer(&["NGN"]), bank.customer(&["NGN"]));
        assert_eq!(bank.staff.read("/v1/plugins")["plugins"][2]["timeout_ms"], 200);
        let refused = amina.pay(&withdrawal(100), false);
        assert_eq!((&refused["code"], refused.get("params")), (&json!("plugin-unavailable"), None));
        assert_eq!(last_runs(bank)[2..], ["allow error", "deny error"]);
        let internal = json!({ "to": ravi.accounts[0], "amount_minor": 1 });
        assert_eq!(amina.api.move_by("internal", "/v1/payments", &internal).0, 200);
        bank.act("/v1/plugins/deny/off");
        amina.reaches(&amina.pay(&withdrawal(100), false), "succeeded");
    });
}

#[test]
#[ignore = "quick: needs shell-tools"]
fn the_example_plugin_screens_external_and_internal_payments() {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/deploy/plugin.py");
    let mut example = Program::start(Command::new("python3").args([script, "0"])).unwrap();
    let url = example.next_line().unwrap();
    let plugin = format!(
        "[[plugins]]\nname = 'cap'\nurl = '{url}'\non_failure = 'deny'\ninternal = true\ntimeout_ms = 600000\n"
    );
    at_bank_with(&plugin, |bank| {
        let (amina, ravi) = (bank.customer(&["NGN"]), bank.customer(&["NGN"]));
        let refused = amina.pay(&withdrawal(500_000), false);
        assert!(text(&refused["detail"]).contains("above 5,000"), "{refused}");
        let pay = |key, minor: u64| {
            amina
                .api
                .move_by(
                    key,
                    "/v1/payments",
                    &json!({ "to": ravi.accounts[0], "amount_minor": minor }),
                )
                .0
        };
        assert_eq!([pay("large", 500_001), pay("small", 500_000)], [403, 200]);
        assert_eq!(last_runs(bank), ["cap allowed"]);
        until(&bank.staff, "/v1/plugin-runs?result=denied&plugin=cap", |it| {
            it["runs"].as_array().unwrap().len() == 2
        });
    });
}
