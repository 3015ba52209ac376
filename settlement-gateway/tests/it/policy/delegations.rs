//! The life cycle of a delegation, its receipts and its privacy.

use super::{FUNDS, act, at_bank, caps, delegate, link, order, pay, types};
use crate::client::Api;
use crate::counter::{code, customer};
use crate::events::text;
use crate::gateway::{DAY, Setup, advance, balance};
use serde_json::{Value, json};
use std::thread;

#[test]
fn delegate_pays_only_while_active_and_receipts_show_both_names() {
    at_bank(|bank| {
        let [asha, ravi, shop] = bank.wallets(["Asha", "Ravi", "Shop"]);
        let invitation = json!({ "to": ravi.account, "policy": caps(500, 900) });
        let invited = asha.api.ok("/v1/delegations", &invitation);
        assert_eq!(asha.api.ok("/v1/delegations", &invitation), invited);
        let id = text(&invited["id"]);
        let tea = order(Some(id), &shop.account, 300);
        assert_eq!(pay(&ravi.api, &tea).1["code"], "policy-inactive");
        let accept = format!("/v1/delegations/{id}/accept");
        assert_eq!(
            [&asha, &shop, &ravi, &ravi].map(|it| act(&it.api, &accept)),
            ["not-spender", "no-mandate", "active", "active"]
        );

        let paid = ravi.api.move_by("tea", "/v1/payments", &tea).1;
        let via = json!({ "delegation": id, "owner_name": "Asha", "delegate_name": "Ravi" });
        assert_eq!(paid["via"], via, "{paid}");
        let path = format!("/v1/payments/{}", text(&paid["id"]));
        assert_eq!(ravi.api.read(&path), paid);
        for who in [&asha, &shop] {
            assert_eq!(who.api.read(&path), paid);
            assert_eq!(
                who.api.read(&format!("/v1/accounts/{}/payments", who.account))["payments"][0]["via"],
                via
            );
            assert_eq!(
                bank.public.ok("/v1/account", &bank.sign(&who.device, ""))["lines"][0]["via"],
                via
            );
        }
        assert_eq!(ravi.api.read("/v1/delegations")["delegations"][0]["left_today_minor"], 600);

        let (suspend, resume) =
            (format!("/v1/delegations/{id}/suspend"), format!("/v1/delegations/{id}/resume"));
        assert_eq!(act(&asha.api, &suspend), "suspended");
        assert_eq!(pay(&ravi.api, &tea).1["code"], "policy-suspended");
        assert_eq!([&ravi, &asha].map(|it| act(&it.api, &resume)), ["not-supervisor", "active"]);
        let raise = |who: &Api| {
            who.post(&format!("/v1/delegations/{id}/policy"), &json!({ "policy": caps(600, 900) }))
                .0
        };
        assert_eq!([raise(&ravi.api), raise(&asha.api)], [403, 200]);
        assert_eq!(act(&ravi.api, &format!("/v1/delegations/{id}/revoke")), "revoked");
        assert_eq!([act(&asha.api, &resume), act(&ravi.api, &accept)], ["mandate-state"; 2]);
        assert_eq!(pay(&ravi.api, &tea).1["code"], "policy-inactive");
        assert_eq!(ravi.api.move_by("tea", "/v1/payments", &tea), (200, paid));
        let log = ravi.api.read(&format!("/v1/delegations/{id}/log"));
        assert_eq!(
            types(&log["entries"]).join(" "),
            "revoked policy_changed resumed refused suspended paid accepted invited"
        );

        let refund = |who: &Api| who.move_by("back", &format!("{path}/refunds"), &json!({})).0;
        assert_eq!([refund(&ravi.api), refund(&shop.api)], [403, 200]);
        assert_eq!([&asha, &ravi].map(|it| balance(&bank.staff, &it.account)), [FUNDS; 2]);

        let invite = || text(&asha.api.ok("/v1/delegations", &invitation)["id"]).to_owned();
        assert_eq!(act(&ravi.api, &format!("/v1/delegations/{}/decline", invite())), "declined");
        let late = invite();
        advance(&bank.staff, 8 * DAY);
        assert_eq!(act(&ravi.api, &format!("/v1/delegations/{late}/accept")), "mandate-state");
    });
}

#[test]
fn owner_limits_apply_to_delegate_but_are_not_disclosed() {
    at_bank(|bank| {
        let [asha, ravi, shop, cafe] = bank.wallets(["Asha", "Ravi", "Shop", "Cafe"]);
        let id = delegate(&asha, &ravi, &caps(100 * FUNDS, 100 * FUNDS));
        let refused = |to: &str, minor, code: &str| {
            let problem = pay(&ravi.api, &order(Some(&id), to, minor)).1;
            assert_eq!([&problem["code"], &problem["params"]["of"]], [code, "owner"]);
            assert_eq!(problem["detail"], "the owner's account cannot make this payment: ask Asha");
        };
        let expires = u32::try_from(bank.clock.now()).unwrap() + 3_600;
        let sale =
            code(&shop.device, text(&bank.staff.read("/v1/status")["network"]), Some(70), expires);
        let own = pay(&asha.api, &order(None, &sale, 70)).1;
        assert_eq!(pay(&ravi.api, &order(Some(&id), &sale, 70)).1["code"], "code-paid");
        assert_eq!(ravi.api.get(&format!("/v1/payments/{}", text(&own["id"]))).0, 404);
        assert_eq!(ravi.api.get(&format!("/v1/accounts/{}/payments", asha.account)).0, 404);
        refused(&shop.account, FUNDS, "funds");
        refused(&shop.account, 99 * FUNDS, "tier");

        bank.staff
            .ok("/v1/risk/rule", &json!({ "rule": "new_payee", "action": "hold", "above": 0 }));
        refused(&cafe.account, 40, "needs-review");
        let held = pay(
            &ravi.api,
            &json!({ "delegation": id, "to": cafe.account, "amount_minor": 40, "may_wait": true }),
        )
        .1;
        assert_eq!(held["review"]["reasons"], json!([]));
        bank.staff.ok(&format!("/v1/reviews/{}/clear", text(&held["id"])), &json!({}));
        let received = cafe.api.read(&format!("/v1/accounts/{}/payments", cafe.account));
        assert_eq!(received["payments"][0]["via"]["delegate_name"], "Ravi");

        bank.staff.ok(&format!("/v1/accounts/{}/pause", asha.account), &json!({}));
        refused(&shop.account, 1, "paused");
        assert_eq!(ravi.api.read(&format!("/v1/delegations/{id}"))["spent_today_minor"], 40);
    });
}

#[test]
fn reporting_phone_lost_suspends_delegations_created_with_it() {
    at_bank(|bank| {
        let [stolen, accomplice, sleeper] = bank.wallets(["Asha", "Eve", "Mal"]);
        let active = delegate(&stolen, &accomplice, &caps(500, 900));
        let invited = stolen
            .api
            .ok("/v1/delegations", &json!({ "to": sleeper.account, "policy": caps(500, 900) }));
        bank.staff.ok(
            "/v1/freezes",
            &json!({ "author": stolen.device.author.to_string(), "reason": "lost" }),
        );
        for (who, id) in [(accomplice, &*active), (sleeper, text(&invited["id"]))] {
            assert_eq!(
                who.api.ok(&format!("/v1/delegations/{id}/accept"), &json!({}))["suspended_for"],
                "lost_device"
            );
            assert_eq!(
                pay(&who.api, &order(Some(id), &who.account, 1)).1["code"],
                "policy-suspended"
            );
        }
    });
}

#[test]
fn a_password_reset_suspends_delegations_but_a_first_password_does_not() {
    at_bank(|bank| {
        let [asha, ravi] = bank.wallets(["Asha", "Ravi"]);
        let path = format!("/v1/delegations/{}", delegate(&asha, &ravi, &caps(500, 900)));
        let state_after = |issued: &Value| {
            bank.public.choose_password(issued);
            ravi.api.read(&path)["state"].clone()
        };
        let holder = json!({ "account": asha.account, "phone": "98765 40011", "tier": 1 });
        let first = bank.staff.ok("/v1/holders", &holder);
        assert_eq!(state_after(&first), "active");
        let reset =
            bank.staff.ok(&format!("/v1/holders/{}/link", text(&first["holder"])), &json!({}));
        assert_eq!(state_after(&reset), "suspended");
    });
}

#[test]
fn openapi_keeps_the_payment_schema_and_describes_error_params() {
    at_bank(|bank| {
        let document = bank.public.read("/v1/openapi.json");
        for (path, method) in [("/v1/payments", "post"), ("/v1/payments/{id}", "get")] {
            let content = &document["paths"][path][method]["responses"]["200"]["content"];
            assert_eq!(
                content["application/json"]["schema"]["$ref"],
                "#/components/schemas/OnlinePayment"
            );
        }
        let fields = &document["components"]["schemas"]["Problem"]["properties"];
        assert_eq!([&fields["detail"]["type"], &fields["params"]["type"]], ["string", "object"]);
    });
}

#[test]
fn invalid_policies_are_refused_and_maximum_size_policy_is_stored() {
    at_bank(|bank| {
        let [asha, ravi] = bank.wallets(["Asha", "Ravi"]);
        let open = |_| {
            bank.staff.ok("/v1/accounts", &json!({ "name": "Shop", "currency": "INR" }))["account"]
                .clone()
        };
        let (payees, night): (Vec<Value>, _) =
            ((0..20).map(open).collect(), json!({ "days": [7], "from": "22:15", "to": "06:00" }));
        let largest = json!({
            "payment_max_minor": 1, "day_max_minor": 2, "offline_max_minor": 1,
            "allow_payees": payees, "deny_payees": payees, "hours": vec![night; 7],
            "allow_categories": vec!["0742"; 16], "deny_categories": vec!["5411"; 16],
            "area": { "latitude": -12.97, "longitude": 179.5, "radius_km": 5 },
        });
        let invite = |to: &str, policy: &Value| {
            asha.api.post("/v1/delegations", &json!({ "to": to, "policy": policy })).1
        };
        for (field, value) in [
            ("day_max_minor", Value::Null),
            ("payment_max_minor", json!(u64::MAX)),
            ("allow_categories", json!(["toys"])),
            ("deny_categories", json!(vec!["food"; 17])),
            ("hours", json!([{ "from": "24:00", "to": "06:00" }])),
            ("hours", json!([{ "days": [0], "from": "05:00", "to": "06:00" }])),
            ("area", json!({ "latitude": 91, "longitude": 0, "radius_km": 5 })),
        ] {
            let mut policy = largest.clone();
            policy[field] = value;
            assert_eq!(invite(&ravi.account, &policy)["code"], "bad-policy", "{field}");
        }
        assert_eq!(invite(&asha.account, &largest)["code"], "own-account");
        assert_eq!(invite(&ravi.account, &largest)["policy"], largest);
        assert_eq!(invite(&ravi.account, &caps(1, 1))["code"], "mandate-exists");
    });
}

/// In the suite `postgres-api`, half of the requests go to a second gateway.
#[test]
fn concurrent_requests_neither_exceed_daily_cap_nor_approve_twice() {
    Setup::default().run_two(|[bank, _], gateways| {
        let (asha, _) = customer(bank, &gateways[0], "Asha", "98765 43210", FUNDS);
        let (ravi, his) = customer(bank, &gateways[0], "Ravi", "98765 43211", 0);
        let id = link("delegations", &asha, (&ravi, &his), &caps(100, 750));
        let race = |count: usize, run: &(dyn Fn(usize, &Api) -> u16 + Sync)| -> Vec<u16> {
            let gateways = &gateways;
            thread::scope(|scope| {
                let all: Vec<_> =
                    (0..count).map(|n| scope.spawn(move || run(n, &gateways[n % 2]))).collect();
                all.into_iter().map(|it| it.join().unwrap()).collect()
            })
        };
        race(20, &|_, gateway| pay(&ravi.at(gateway), &order(Some(&id), &his, 100)).0);
        assert_eq!(balance(bank, &his), 700);
        let pending = asha.read("/v1/approvals");
        for approval in &pending["approvals"].as_array().unwrap()[..5] {
            let before = balance(bank, &his);
            let statuses = race(4, &|n, gateway| {
                let (who, verb) = if n < 3 { (&asha, "approve") } else { (&ravi, "cancel") };
                who.at(gateway)
                    .post(&format!("/v1/approvals/{}/{verb}", text(&approval["id"])), &json!({}))
                    .0
            });
            let outcome = (balance(bank, &his) - before, &statuses[..]);
            assert!(
                matches!(outcome, (100, [200, 200, 200, 409]) | (0, [409, 409, 409, 200])),
                "{outcome:?}"
            );
        }
    });
}

#[test]
fn delegated_payments_count_towards_the_delegates_own_allowance() {
    at_bank(|bank| {
        let [owner, shop] = bank.wallets(["Asha", "Shop"]);
        let (ward, account) = customer(&bank.staff, &bank.public, "Ravi", "+91 98765 43210", 1_000);
        let (guardian, _) = customer(&bank.staff, &bank.public, "Meera", "+91 98765 43211", 0);
        let holders = bank.staff.read("/v1/holders?phone=98765%2043210");
        let holder = text(&holders["holders"][0]["id"]);
        bank.staff.ok(&format!("/v1/holders/{holder}/guard"), &json!({ "phone": "98765 43211" }));
        guardian.ok(&format!("/v1/wards/{holder}/allowance"), &json!({ "day_max": 5 }));
        let id = link("delegations", &owner.api, (&ward, &account), &caps(1_000, 5_000));
        assert_eq!(pay(&ward, &order(Some(&id), &shop.account, 300)).0, 200);
        for delegation in [Some(id.as_str()), None] {
            assert_eq!(
                pay(&ward, &order(delegation, &shop.account, 201)).1["code"],
                "guardian-day"
            );
        }
        assert_eq!(pay(&ward, &order(Some(&id), &shop.account, 200)).0, 200);
    });
}
