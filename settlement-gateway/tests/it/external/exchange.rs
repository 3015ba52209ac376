//! Currency exchange: quotes, liquidity and the rate source.

use super::{Bank, FUNDS, at_bank, write_rates};
use crate::desk::{agree, deed, member};
use crate::events::text;
use crate::gateway::{DAY, advance, balance, until};
use crate::policy::new_key;
use serde_json::{Value, json};

/// Funds the account from which the bank sells a currency.
pub fn provide(bank: &Bank, currency: &str, minor: u64) {
    let rates = bank.staff.read("/v1/rates");
    let account =
        rates["accounts"].as_array().unwrap().iter().find(|it| it["currency"] == currency).unwrap();
    bank.staff.ok(
        &format!("/v1/accounts/{}/fund", text(&account["account"])),
        &json!({ "amount_minor": minor }),
    );
}

#[test]
fn exchange_uses_quoted_rate_and_posts_both_legs_atomically() {
    at_bank(|bank| {
        let siti = bank.customer(&["USD", "MYR"]);
        let sell = |minor: u64| json!({ "type": "exchange", "to": siti.accounts[1], "amount_minor": minor });
        let balances = || [0, 1].map(|it| balance(&bank.staff, &siti.accounts[it]));
        assert_eq!(siti.refusal(&sell(10_001)), "no-liquidity");
        provide(bank, "MYR", 50_000);
        let buy = siti
            .quote(&json!({ "type": "exchange", "to": siti.accounts[1], "receive_minor": 391 }));
        assert_eq!(buy["total_minor"], 101);
        let quotes = [0; 4].map(|_| siti.quote(&sell(10_001)));
        assert_eq!(
            (&quotes[0]["receive_minor"], &quotes[0]["rate"]),
            (&json!(39_003), &json!("3.9000000"))
        );

        write_rates(&bank.dir, bank.clock.now(), "4.4");
        bank.act("/v1/rates/refresh");
        std::thread::scope(|scope| {
            for quote in &quotes {
                scope.spawn(|| siti.execute(&new_key(), &json!({ "quote": quote["id"] })));
            }
        });
        assert_eq!(balances(), [FUNDS - 10_001, FUNDS + 39_003]);
        assert_eq!([bank.books("USD", "house"), bank.books("MYR", "house")], [10_001, 10_997]);
        let lines = siti.api.read("/v1/statements/combined/lines");
        let flows = lines["lines"].as_array().unwrap().iter().map(|it| text(&it["flow"]));
        assert_eq!(flows.filter(|it| *it == "internal").count(), 2, "{lines}");
        advance(&bank.staff, 3_600);
        assert_eq!(siti.execute("late", &json!({ "quote": buy["id"] })).1["code"], "quote-expired");
        let house = bank.staff.read("/v1/rates")["accounts"][4]["account"].clone();
        let close = format!("/v1/accounts/{}/close", text(&house));
        assert_eq!(bank.staff.post(&close, &json!({})).1["code"], "house-account");
        let phone = crate::gateway::device(&bank.staff, 11);
        let (author, sealing) = (phone.author.to_string(), phone.sealing.public().to_string());
        for (path, body) in [
            ("/v1/holders", json!({ "account": house, "phone": "+91 98765 00000", "tier": 1 })),
            ("/v1/invitations", json!({ "account": house, "limit_minor": 0 })),
            (
                "/v1/grants",
                json!({ "account": house, "author": author, "sealing_key": sealing, "limit_minor": 0 }),
            ),
        ] {
            assert_eq!(bank.staff.post(path, &body).1["code"], "house-account", "{path}");
        }
        let gift = json!({ "from": siti.accounts[1], "to": house, "amount_minor": 1 });
        assert_eq!(siti.api.move_by("gift", "/v1/payments", &gift).1["code"], "house-account");
    });
}

#[test]
fn bad_rates_are_not_used_and_large_moves_need_approval() {
    at_bank(|bank| {
        let siti = bank.customer(&["USD", "MYR"]);
        let body = json!({ "type": "exchange", "to": siti.accounts[1], "amount_minor": 100 });
        provide(bank, "MYR", FUNDS);
        let has_error = |cause: &'static str| {
            move |it: &Value| it["error"].as_str().is_some_and(|it| it.contains(cause))
        };
        assert_eq!(siti.api.read("/v1/rates")["rates"].as_array().unwrap().len(), 72);

        std::fs::write(
            bank.dir.join("rates.csv"),
            "date,base,currency,rate\n2026-12-28,USD,MYR,-4\n",
        )
        .unwrap();
        let refused = bank.staff.post("/v1/rates/refresh", &json!({})).1;
        assert!(text(&refused["detail"]).contains("rates.csv: line 2"), "{refused}");
        let earlier = siti.quote(&body);
        assert_eq!(earlier["receive_minor"], 390);

        let publish = |ringgit: &str| {
            write_rates(&bank.dir, bank.clock.now(), ringgit);
            bank.staff.post("/v1/rates/refresh", &json!({})).1
        };
        // Steps within the limit add up.
        assert_eq!(publish("4.8")["is_available"], true);
        assert_eq!(publish("5.5")["code"], "bad-rates");
        assert_eq!(publish("4")["is_available"], true);

        write_rates(&bank.dir, bank.clock.now(), "64");
        advance(&bank.staff, 60);
        until(&bank.staff, "/v1/rates", has_error("from 1 USD = 4 MYR to 1 USD = 64 MYR"));
        assert_eq!(publish("64")["code"], "bad-rates");
        let shown = siti.api.read("/v1/rates");
        assert_eq!((shown.get("error"), shown.get("held")), (None, None));
        assert_eq!(siti.refusal(&body), "stale-rates");
        let executed = siti.execute("earlier", &json!({ "quote": earlier["id"] })).1;
        assert_eq!(executed["code"], "stale-rates");

        let [meera, ravi] = ["meera", "ravi"].map(|login| member(&bank.staff, login, "admin"));
        let request = || {
            let rates = meera.read("/v1/rates")["held"]["rates"].clone();
            let request = deed(&meera, "/v1/rates/accept", json!({ "rates": rates }), "Devalued");
            assert_eq!(request["status"], "waits");
            request
        };
        let outdated = request();
        publish("40");
        assert_eq!(agree(&ravi, &outdated).1["status"], "refused");
        let current = request();
        assert_eq!(siti.refusal(&body), "stale-rates");
        assert_eq!(agree(&ravi, &current).1["status"], "done");
        assert_eq!(siti.quote(&body)["receive_minor"], 3_900);
        let rates = bank.staff.read("/v1/rates")["rates"].clone();
        let is_stated =
            |it: &Value| it["mid_text"] == "1 USD = 40 MYR" && it["rate_text"] == "1 USD = 39 MYR";
        assert!(rates.as_array().unwrap().iter().any(is_stated), "{rates}");

        advance(&bank.staff, 4 * DAY);
        assert_eq!(bank.staff.read("/v1/rates")["is_available"], false);
        let later = bank.customer(&["USD", "MYR"]);
        assert_eq!(
            later.refusal(
                &json!({ "type": "exchange", "to": later.accounts[1], "amount_minor": 1 })
            ),
            "stale-rates"
        );
    });
}

#[test]
fn rate_moves_add_up_across_windows() {
    at_bank(|bank| {
        let is_used_after = |seconds: u64, ringgit: &str| {
            advance(&bank.staff, seconds);
            write_rates(&bank.dir, bank.clock.now(), ringgit);
            bank.staff.post("/v1/rates/refresh", &json!({})).1["is_available"] == true
        };
        assert!(is_used_after(1, "4"));
        assert!(is_used_after(DAY - 3_600, "4.96"));
        assert!(!is_used_after(7_200, "6.1"));
        // A small move opens the next window, which remembers the previous one.
        assert!(is_used_after(1, "4.9"));
        assert!(!is_used_after(1, "6.1"));
        assert!(is_used_after(DAY, "6.1"));
    });
}
