//! Issuing, spending and revoking payapp's offline payment tokens.

use super::{App, Bank, ahead, at_bank, new, online, with};
use crate::events::{all, text};
use crate::gateway::{Setup, new_home};
use data_encoding::HEXLOWER;
use ed25519_dalek::{Signature, VerifyingKey};
use serde_json::{Value, json};

const REQUEST: &str = "/api/tokens/request";
const SYNC: &str = "/api/sync/transactions";
const SETTLED: &str = "settled: Transaction settled";
const COLLECTED: &str = "settled: Transaction updated with merchant info";
const DUPLICATE: &str = "duplicate: Transaction already processed";
const CONSUMED: &str = "failed: Token already consumed";
const FORGED: &str = "failed: Token signature verification failed";

impl App {
    fn tokens(&self, amount: Option<f64>) -> Vec<Value> {
        self.post(REQUEST, &json!({ "requested_amount": amount }))["tokens"]
            .as_array()
            .unwrap()
            .clone()
    }

    /// Redeems an amount in minor units from somebody else's token.
    pub(crate) fn try_token(&self, token: &Value, minor: u64) -> Value {
        self.hand_in(&spent(token, Some(self), super::major(minor))).into()
    }

    /// Submits one spent token. Returns `status: message`, or an empty string if the app must retry
    /// later.
    fn hand_in(&self, item: &Value) -> String {
        let answer = self.post(SYNC, &json!({ "transactions": [item] }));
        let Some(result) = answer["results"].get(0) else { return String::new() };
        assert_eq!([&result["token_id"], &result["nonce"]], [&item["token_id"], &item["nonce"]]);
        format!("{}: {}", text(&result["status"]), text(&result["message"]))
    }
}

/// Builds the app's record of a spent token. The payer's copy has no payee.
fn spent(token: &Value, to: Option<&App>, amount: f64) -> Value {
    json!({
        "token_id": token["token_id"], "sender_id": token["user_id"], "receiver_id": to.map(|it| &it.id), "receiver_name": "Merchant",
        "amount": amount, "nonce": token["nonce"], "signature": token["signature"], "device_timestamp": "2026-12-26T18:30:00.123",
    })
}

fn canonical(token: &Value) -> String {
    let names = ["amount", "expires_at", "issued_at", "nonce", "token_id", "user_id"];
    format!("{{{}}}", names.map(|it| format!("\"{it}\": {}", token[it])).join(", "))
}

fn amounts(tokens: &[Value]) -> Vec<f64> {
    tokens.iter().map(|it| it["amount"].as_f64().unwrap()).collect()
}

#[test]
fn tokens_are_signed_and_funds_are_reserved_once() {
    at_bank(|bank| {
        let (asha, shop) = (bank.user("asha", 2_000), bank.shop("chai"));
        let answer = asha.post(REQUEST, &json!({ "requested_amount": 385.5 }));
        let (first, bytes) = (answer["tokens"].as_array().unwrap(), |it| {
            HEXLOWER.decode(text(it).as_bytes()).unwrap()
        });
        assert_eq!(amounts(first), [200.0, 100.0, 50.0, 35.5]);
        assert_eq!(
            [
                &answer["offline_limit"],
                &answer["offline_limit_remaining"],
                &answer["risk_factors"]["days_since_registration"]
            ],
            [385.5, 385.5, 0.15]
        );
        assert_eq!(answer["public_key"], bank.app.get("/api/public-key")["public_key"]);
        let key = VerifyingKey::try_from(&bytes(&answer["public_key"])[..]).unwrap();
        for token in first {
            let signature = Signature::from_slice(&bytes(&token["signature"])).unwrap();
            key.verify_strict(canonical(token).as_bytes(), &signature).unwrap();
            assert!(
                token["user_id"] == *asha.id
                    && bytes(&token["nonce"]).len() == 16
                    && (80_000..=86_400).contains(&ahead(&token["expires_at"]))
            );
        }
        let active = asha.get("/api/tokens/active");
        assert_eq!((&active["tokens"], &active["count"]), (&answer["tokens"], &json!(4)));

        // Each app start issues new tokens, but reserves no more money.
        let later = [None, Some(0.0), Some(9_000.0)].map(|it| asha.tokens(it));
        assert!(
            later.iter().all(|it| amounts(it) == [500.0])
                && later[0][0]["token_id"] != later[1][0]["token_id"]
        );
        assert_eq!(asha.get("/api/tokens/active")["tokens"], json!(later[2]));
        assert_eq!((bank.booked(&asha), asha.balance()), (150_000, json!(2_000.0)));
        asha.refused(REQUEST, &json!({ "requested_amount": -1 }), 400, "Invalid amount");
        asha.pay(&shop, 1_500.0);
        assert_eq!(shop.hand_in(&spent(&first[0], Some(&shop), 200.0)), SETTLED);
        // A token that exceeds the reserved money stays pending until the account has the funds.
        let beyond = spent(&later[0][0], Some(&shop), 400.0);
        assert_eq!(shop.hand_in(&beyond), "");
        bank.on(&asha, "fund", &json!({ "amount_minor": 10_000 }));
        assert_eq!([shop.hand_in(&beyond), shop.hand_in(&beyond)], [SETTLED, DUPLICATE]);
        assert_eq!([asha.balance(), shop.balance()], [0.0, 2_100.0]);
        assert_eq!(asha.tokens(None), [] as [Value; 0]);

        // A user with a small balance can still pay online, and can spend the whole remainder
        // offline.
        let poor = bank.user("ravi", 300);
        assert_eq!(amounts(&poor.tokens(None)), [100.0, 50.0]);
        poor.pay(&shop, 100.0);
        assert_eq!(poor.sync(&poor.blob(&shop, 200.0)), "accepted: Settled");
        assert_eq!(poor.get("/api/dashboard/user")["total_spent"], 300.0);
    });
}

#[test]
fn offline_maximums_limit_new_tokens_but_not_accepted_payments() {
    let (_dir, home) = new_home();
    let run = |limits: &str, test: &mut dyn FnMut(&Bank)| {
        let setup = Setup::with_settings(&[("currency_limits", limits)]);
        Setup { compat: Some("payapp"), ..setup }.run_in(
            &home,
            Box::new(|gateway, counter| {
                let app = App::at(gateway.earlier.as_ref().unwrap());
                test(&Bank { staff: gateway.api.clone(), counter, app });
            }),
        );
    };
    let mut earlier = Vec::new();
    run("none", &mut |bank| {
        let (asha, shop) = (bank.user("asha", 2_000), bank.shop("chai"));
        earlier = vec![spent(&asha.tokens(None)[0], Some(&shop), 500.0), asha.blob(&shop, 500.0)];
    });
    run("INR.offline_payment_max = 150; INR.offline_limit_max = 400", &mut |bank| {
        let ravi = bank.user("ravi", 2_000);
        let sets = [0; 4].map(|_| amounts(&ravi.tokens(Some(2_000.0))));
        assert_eq!(sets, [vec![100.0, 50.0], vec![100.0, 50.0], vec![100.0], vec![]]);
        assert_eq!(ravi.get("/api/user/offline-limit")["limit"], 150.0);
        assert_eq!(ravi.get("/api/tokens/risk-profile")["offline_limit"], 150.0);
        // The tokens of the `switch` API are customers' vouchers.
        let limits = bank.staff.read("/v1/risk/limits");
        assert_eq!(limits["currencies"]["INR"]["voucher_max_minor"], 15_000);

        let [asha, shop] =
            ["asha@example.org", "chai@example.org"].map(|it| bank.app.login(it, "secret"));
        assert_eq!(shop.hand_in(&earlier[0]), SETTLED);
        assert_eq!(asha.sync(&earlier[1]), "accepted: Settled");
        assert_eq!(bank.booked(&shop), 100_000);

        crate::gateway::advance(&bank.staff, 2 * crate::gateway::DAY);
        assert!(!ravi.tokens(None).is_empty(), "expired tokens do not count");
    });
}

#[test]
fn token_pays_once_whether_payer_or_payee_syncs_first() {
    at_bank(|bank| {
        let (asha, shop, other) = (bank.user("asha", 2_000), bank.shop("chai"), bank.shop("store"));
        let tokens = asha.tokens(Some(450.0));
        let (own, shops) = (spent(&tokens[0], None, 120.0), spent(&tokens[0], Some(&shop), 120.0));
        assert_eq!([asha.hand_in(&own), asha.hand_in(&own)], [SETTLED, DUPLICATE]);
        let board = asha.get("/api/dashboard/user");
        assert_eq!(
            (&board["recent_transactions"][0]["status"], &board["total_spent"]),
            (&json!("synced"), &json!(120.0))
        );
        let status = asha.get("/api/sync/status");
        assert_eq!(
            ["balance", "offline_limit_used", "pending_transactions", "active_tokens"]
                .map(|it| status[it].as_f64().unwrap()),
            [1_880.0, 120.0, 1.0, 2.0]
        );
        assert_eq!(
            [shop.hand_in(&shops), shop.hand_in(&shops), asha.hand_in(&own)],
            [COLLECTED, DUPLICATE, DUPLICATE]
        );
        assert_eq!(
            [
                shop.hand_in(&with(&shops, "nonce", new())),
                other.hand_in(&with(&shops, "receiver_id", &*other.id))
            ],
            [CONSUMED; 2]
        );
        crate::conventions::feed::fetch_all(&bank.staff);
        assert_eq!(
            all(&bank.staff, "0", 500).iter().filter(|it| it["type"] == "voucher.again").count(),
            1
        );

        let both = std::thread::scope(|all| {
            [&shop, &other]
                .map(|app| all.spawn(|| app.hand_in(&spent(&tokens[1], Some(app), 80.0))))
                .map(|it| it.join().unwrap())
        });
        assert!(both == [SETTLED, CONSUMED] || both == [CONSUMED, SETTLED], "{both:?}");
        assert_eq!(asha.hand_in(&spent(&tokens[1], None, 80.0)), DUPLICATE);
        // The unspent part of a token stays with the payer.
        assert_eq!(
            (asha.balance(), bank.booked(&shop) + bank.booked(&other)),
            (json!(1_800.0), 20_000)
        );
        let board = asha.get("/api/dashboard/user");
        assert_eq!([&board["total_spent"], &board["total_offline_spent"]], [200.0; 2]);
        assert_eq!(
            (
                board["recent_transactions"].as_array().unwrap().len(),
                &board["recent_transactions"][1]["token_id"]
            ),
            (2, &tokens[0]["token_id"])
        );
        assert_eq!(asha.get("/api/payments/credits")["credits"], json!([]));
        assert_eq!(
            (asha.tokens(None).len(), &asha.get("/api/auth/me")["offline_limit_used"]),
            (1, &json!(0.0))
        );
    });
}

#[test]
fn forged_or_inflated_token_claims_are_not_paid() {
    at_bank(|bank| {
        let (asha, bob, shop) = (bank.user("asha", 2_000), bank.user("bob", 10), bank.shop("chai"));
        let tokens = asha.tokens(Some(450.0));
        let good = spent(&tokens[0], Some(&shop), 10.0);
        let wrong = [
            (with(&good, "token_id", new()), "failed: Original token not found"),
            (with(&good, "signature", tokens[1]["signature"].clone()), FORGED),
            (with(&good, "signature", "x"), FORGED),
            (with(&good, "nonce", new()), FORGED),
            (with(&good, "sender_id", &*bob.id), FORGED),
            (with(&good, "amount", -1_000), "failed: Invalid amount"),
            (with(&good, "amount", 0.001), "failed: Invalid amount"),
            (with(&good, "amount", 99_999), "failed: Amount 99999.0 exceeds token limit 200.0"),
            (with(&good, "receiver_id", &*bob.id), ""),
            (with(&good, "receiver_id", Value::Null), ""),
        ];
        for (item, said) in &wrong {
            assert_eq!(shop.hand_in(item), *said);
        }
        assert_eq!(asha.hand_in(&with(&good, "receiver_id", new())), "failed: Receiver not found");
        let answer = shop.post(
            SYNC,
            &json!({ "transactions": [wrong[0].0, "text", { "amount": null }, good, good] }),
        );
        assert_eq!(
            (&answer["settled_count"], &answer["failed_count"], &answer["results"][4]["status"]),
            (&json!(1), &json!(3), &json!("duplicate"))
        );
        assert_eq!(
            [json!({}), json!({ "transactions": [{}] }), json!({ "transactions": [] })]
                .map(|it| shop.ask("POST", SYNC, &it).0),
            [422, 422, 200]
        );

        assert_eq!(asha.hand_in(&spent(&tokens[1], None, 1.0)), SETTLED);
        for _ in 0..2 {
            assert_eq!(
                shop.hand_in(&spent(&tokens[1], Some(&shop), 200.0)),
                "fraud_flagged: Transaction flagged: the payer says 1.00 INR and the payee 200.00 INR; 1.00 INR was paid"
            );
        }
        assert_eq!(shop.hand_in(&spent(&tokens[2], Some(&shop), 50.0)), SETTLED);
        assert!(asha.hand_in(&spent(&tokens[2], None, 5.0)).starts_with("fraud_flagged"));
        // Conflicting reports from the payer alone do not flag anyone for fraud review.
        let last = &bob.tokens(Some(10.0))[0];
        assert_eq!(
            [bob.hand_in(&spent(last, Some(&asha), 2.0)), bob.hand_in(&spent(last, None, 1.0))],
            [SETTLED, DUPLICATE]
        );
        assert_eq!(bob.hand_in(&spent(last, Some(&asha), 3.0)), CONSUMED);
        assert_eq!(bank.staff.read("/v1/reviews")["reviews"].as_array().unwrap().len(), 2);
        assert_eq!([asha.balance(), bob.balance(), shop.balance()], [1_941.0, 8.0, 61.0]);
    });
}

#[test]
fn owner_and_staff_can_revoke_only_unspent_tokens() {
    at_bank(|bank| {
        let (asha, shop) = (bank.user("asha", 2_000), bank.shop("chai"));
        let tokens = asha.tokens(Some(450.0));
        assert_eq!(asha.hand_in(&spent(&tokens[0], None, 70.0)), SETTLED);
        assert_eq!(
            asha.post("/api/tokens/revoke", &json!({})),
            json!({ "message": "Revoked 2 tokens", "revoked_count": 2 })
        );
        assert_eq!(
            (bank.booked(&asha), &asha.get("/api/tokens/active")["count"]),
            (193_000, &json!(0))
        );
        let take = |token| shop.hand_in(&spent(token, Some(&shop), 70.0));
        assert_eq!(
            [take(&tokens[1]), take(&tokens[0])],
            ["failed: Token has been revoked", COLLECTED]
        );

        // The tokens' reserve is stored as a voucher batch without codes, which does not count
        // towards the customer's limit of five batches.
        let tokens = asha.tokens(None);
        let own = bank.counter.with_token(&asha.token).read("/v1/vouchers");
        assert_eq!(
            [&own["sheets"][0]["state"], &own["sheets"][1]["state"], &own["sheets"][0]["vouchers"]],
            [&json!("open"), &json!("redeemed"), &Value::Null]
        );
        bank.staff.ok(&format!("/v1/vouchers/{}/stop", own["sheets"][0]["sheet"]), &json!({}));
        assert_eq!(
            (take(&tokens[0]), bank.booked(&asha)),
            ("failed: Token has been revoked".to_owned(), 193_000)
        );
    });
}

#[test]
fn funds_of_spent_tokens_stay_reserved_for_payee() {
    at_bank(|bank| {
        let (shop, other) = (bank.shop("chai"), bank.shop("store"));
        let spend_two = |user: &App, between: &dyn Fn()| {
            let tokens = [0; 2].map(|_| user.tokens(None).remove(0));
            between();
            assert_eq!(
                tokens.each_ref().map(|it| user.hand_in(&spent(it, None, 450.0))),
                [SETTLED; 2]
            );
            user.refused(
                "/api/payments/online",
                &online(&other, 100.01),
                400,
                "Insufficient balance",
            );
            tokens
        };
        let collect = |tokens: [Value; 2]| {
            assert_eq!(
                tokens.map(|it| shop.hand_in(&spent(&it, Some(&shop), 450.0))),
                [COLLECTED; 2]
            );
        };
        // The bank reserves extra money for tokens reported as spent, so that no other API can pay
        // it out.
        let asha = bank.user("asha", 1_000);
        let tokens = spend_two(&asha, &|| ());
        assert_eq!((bank.booked(&asha), asha.balance()), (10_000, json!(100.0)));
        collect(tokens);

        // If a risk rule prevents the extra reservation, the payapp API itself still withholds the
        // money, and retries still get their original response.
        let (ravi, path) = (bank.user("ravi", 1_000), "/api/payments/online");
        let rule = |action| {
            drop(bank.staff.ok(
                "/v1/risk/rule",
                &json!({ "rule": "new_payee", "action": action, "above": 200 }),
            ))
        };
        let tokens = spend_two(&ravi, &|| rule("refuse"));
        let last = online(&other, 100.0);
        assert_eq!((ravi.post(path, &last), bank.booked(&ravi)), (ravi.post(path, &last), 40_000));
        rule("off");
        collect(tokens);

        // Cancelling the voucher batch behind the tokens does not release money that was reported
        // as spent.
        let meena = bank.user("meena", 1_000);
        let tokens = meena.tokens(Some(450.0));
        assert_eq!(meena.hand_in(&spent(&tokens[0], None, 70.0)), SETTLED);
        let own = bank.counter.with_token(&meena.token).read("/v1/vouchers");
        let (status, why) = bank
            .staff
            .post(&format!("/v1/vouchers/{}/stop", own["sheets"][0]["sheet"]), &json!({}));
        assert!(
            status == 409
                && text(&why["detail"]).starts_with("70.00 INR stays reserved in this sheet"),
            "{why}"
        );
        assert_eq!(bank.booked(&meena), 93_000);
        let (_, why) = bank.staff.post(&format!("/v1/accounts/{}/close", meena.id), &json!({}));
        assert!(
            text(&why["detail"]).starts_with("70.00 INR was paid with this account's tokens"),
            "{why}"
        );
        assert_eq!(
            [1, 0].map(|at| shop.hand_in(&spent(&tokens[at], Some(&shop), 70.0))),
            ["failed: Token has been revoked", COLLECTED]
        );
    });
}

#[test]
fn merged_customer_revokes_tokens_of_both_accounts() {
    at_bank(|bank| {
        let (both, shop) = (["asha", "again"].map(|it| bank.user(it, 1_000)), bank.shop("chai"));
        let tokens = both.each_ref().map(|it| it.tokens(Some(100.0)).remove(0));
        bank.on(&both[0], "merge", &json!({ "other": both[1].account() }));
        assert_eq!(both[0].post("/api/tokens/revoke", &json!({}))["revoked_count"], 2);
        for (user, token) in both.iter().zip(&tokens) {
            assert_eq!(
                shop.hand_in(&spent(token, Some(&shop), 1.0)),
                "failed: Token has been revoked"
            );
            assert_eq!(bank.booked(user), 100_000);
        }
    });
}

#[test]
#[ignore = "long: a thousand tokens"]
fn outstanding_tokens_are_capped_at_one_thousand() {
    at_bank(|bank| {
        let (asha, shop) = (bank.user("asha", 1_000), bank.shop("chai"));
        let ask = || asha.tokens(Some(385.0));
        let all: Vec<Value> = (0..250).flat_map(|_| ask()).collect();
        assert_eq!((all.len(), ask().len(), bank.booked(&asha)), (1_000, 0, 61_500));
        // The oldest token is still valid, and spending it allows new tokens to be issued.
        assert_eq!(shop.hand_in(&spent(&all[0], Some(&shop), 200.0)), SETTLED);
        assert_eq!(ask().len(), 4);
    });
}

#[test]
fn blocked_account_has_pending_payments_and_zero_offline_limit() {
    at_bank(|bank| {
        let (asha, shop) = (bank.user("asha", 450), bank.shop("chai"));
        let (tokens, blob) = (asha.tokens(Some(450.0)), asha.blob(&shop, 10.0));
        let (item, limit) = (spent(&tokens[0], Some(&shop), 70.0), || {
            asha.get("/api/user/offline-limit")["limit"].clone()
        });
        let (status, closed) =
            bank.staff.post(&format!("/v1/accounts/{}/close", asha.id), &json!({}));
        assert!(
            status == 409 && text(&closed["detail"]).starts_with("450.00 INR is reserved"),
            "{closed}"
        );
        assert_eq!(
            bank.staff.read(&format!("/v1/accounts?search={}", asha.id))["accounts"][0]["name"],
            "asha"
        );
        bank.on(&asha, "pause", &json!({}));
        assert_eq!(
            [shop.hand_in(&item), asha.hand_in(&item), asha.sync(&blob)],
            ["", "", "pending: The account is paused: ask your bank"]
        );
        assert_eq!(limit(), 0.0);
        bank.on(&asha, "resume", &json!({}));
        assert_eq!([shop.hand_in(&item), asha.sync(&blob)], [SETTLED, "accepted: Settled"]);

        // Risk rules apply when the payer's report names the payee.
        bank.staff.ok(
            "/v1/risk/rule",
            &json!({ "rule": "velocity", "action": "refuse", "threshold": 1 }),
        );
        assert_eq!(asha.hand_in(&spent(&tokens[1], Some(&shop), 20.0)), "");
        assert_eq!(
            (&*asha.hand_in(&spent(&tokens[1], None, 20.0)), limit()),
            (SETTLED, json!(350.0))
        );
        bank.staff.ok("/v1/risk/rule", &json!({ "rule": "velocity", "action": "off" }));
        bank.staff.ok("/v1/switches/off", &json!({ "way": "offline", "notice": "Until noon" }));
        assert_eq!(limit(), 0.0);
        asha.refused(
            REQUEST,
            &json!({}),
            403,
            "The bank has switched off new offline limits for now: Until noon",
        );
        bank.staff.ok(&format!("/v1/holders/{}/end", asha.account()), &json!({}));
        assert_eq!(
            shop.hand_in(&spent(&tokens[2], Some(&shop), 20.0)),
            "failed: Token has been revoked"
        );
        // Payments that the payer has already confirmed still settle, but a new claim waits for her
        // next login.
        assert_eq!(shop.hand_in(&spent(&tokens[1], Some(&shop), 20.0)), COLLECTED);
        assert_eq!(shop.sync(&blob), "duplicate: Already processed");
        assert!(shop.sync(&asha.blob(&shop, 5.0)).starts_with("pending"));
        assert_eq!(bank.booked(&shop), 10_000);
    });
}

#[test]
fn customer_with_guardian_gets_capped_limit_and_no_tokens() {
    at_bank(|bank| {
        let (mother, child, shop) =
            (bank.user("asha", 10), bank.user("ravi", 1_000), bank.shop("chai"));
        let phone = json!({ "phone": "9876543210" });
        bank.on(&mother, "details", &phone);
        bank.staff.ok(&format!("/v1/holders/{}/guard", child.account()), &phone);
        let allowance = json!({ "payment_max": 100, "day_max": 150 });
        let login = bank
            .counter
            .ok("/v1/logins", &json!({ "phone": "asha@example.org", "password": "secret" }));
        bank.counter
            .with_token(text(&login["token"]))
            .ok(&format!("/v1/wards/{}/allowance", child.account()), &allowance);
        assert_eq!(
            (child.tokens(None).len(), &child.get("/api/user/offline-limit")["limit"]),
            (0, &json!(100.0))
        );
        assert_eq!(child.sync(&child.blob(&shop, 100.0)), "accepted: Settled");
        assert!(
            child
                .sync(&child.blob(&shop, 101.0))
                .starts_with("rejected: Your limit is 100.00 INR per payment")
        );
    });
}

#[test]
fn unclaimed_token_funds_return_after_one_week_grace_period() {
    at_bank(|bank| {
        let (mut asha, mut shop) = (bank.user("asha", 2_000), bank.shop("chai"));
        let mut tokens = asha.tokens(Some(450.0));
        let take = |shop: &App, token: &Value| shop.hand_in(&spent(token, Some(shop), 50.0));
        assert_eq!(asha.hand_in(&spent(&tokens[2], None, 50.0)), SETTLED);
        bank.pass_days(7, [(&mut asha, "asha"), (&mut shop, "chai")]);
        assert_eq!(
            (&asha.get("/api/tokens/active")["count"], &*take(&shop, &tokens[0])),
            (&json!(0), SETTLED)
        );
        // New tokens get a new reserve that expires with them, and replaces the old reserve.
        tokens.extend(asha.tokens(None));
        assert_eq!(
            (
                bank.booked(&asha),
                bank.staff.read("/v1/vouchers")["sheets"].as_array().unwrap().len()
            ),
            (140_000, 1)
        );
        bank.pass_days(2, [(&mut asha, "asha"), (&mut shop, "chai")]);
        assert_eq!(take(&shop, &tokens[1]), "failed: Token has expired");
        bank.pass_days(13, [(&mut asha, "asha"), (&mut shop, "chai")]);
        crate::gateway::until(&bank.staff, &format!("/v1/accounts/{}", asha.account()), |it| {
            it["balance_minor"] == 195_000
        });
        assert_eq!(
            [take(&shop, &tokens[3]), take(&shop, &tokens[2])],
            ["failed: Token has expired", COLLECTED]
        );
        asha.tokens(None);
        assert_eq!(
            (&*take(&shop, &tokens[1]), asha.balance()),
            ("failed: Original token not found", json!(1_900.0))
        );
    });
}
