//! Minors' accounts: policy templates, one-off overrides, the activity log, and who can start or
//! end a guardianship.

use super::{HOUR, Wallet, act, at_bank, link, order, pay, types};
use crate::events::text;
use crate::gateway::advance;
use serde_json::{Value, json};

#[test]
fn policy_template_restricts_minor_and_override_allows_one_payment() {
    at_bank(|bank| {
        let [meera, tara, school, bus, bar] =
            bank.wallets(["Meera", "Tara", "School", "Bus", "Bar"]);
        for (shop, mcc) in [(&school, "education"), (&bus, "4131"), (&bar, "5813")] {
            bank.classify(&shop.account, mcc);
        }
        let category = format!("/v1/accounts/{}/category", bar.account);
        assert_eq!(bank.staff.post(&category, &json!({ "mcc": "58130" })).1["code"], "category");
        assert_eq!(bank.staff.read(&category)["category"], "age_restricted");
        let templates = meera.api.read("/v1/policy-templates");
        let id = link(
            "minors",
            &meera.api,
            (&tara.api, &tara.account),
            &templates["templates"][0]["policy"],
        );
        let own = tara.api.read(&format!("/v1/minors/{id}"));
        assert_eq!(
            [&own["template"], &own["lock_required"]],
            [&json!("school_only"), &json!(true)]
        );
        let buy = |shop: &Wallet, minor| pay(&tara.api, &order(None, &shop.account, minor));
        assert_eq!(buy(&school, 100).1["params"]["hours"][0]["from"], "07:00");
        advance(&bank.staff, 8 * HOUR);
        assert_eq!(buy(&school, 20_000).0, 200);
        let params = json!({
            "mandate": id, "kind": "minor", "supervisor_name": "Meera", "currency": "INR",
            "can_ask": true, "limit_minor": 20_000,
        });
        assert_eq!(buy(&school, 20_001).1["params"], params);

        let ask = |shop: &Wallet| {
            pay(
                &tara.api,
                &json!({ "to": shop.account, "amount_minor": 100, "ask_guardian": true }),
            )
            .1
        };
        assert_eq!(ask(&bar)["code"], "policy-age-restricted");
        let approval = ask(&bus)["approval"]["id"].clone();
        assert_eq!(
            act(&meera.api, &format!("/v1/approvals/{}/approve", text(&approval))),
            "approved"
        );
        assert_eq!(buy(&bus, 100).1["code"], "policy-payee-not-allowed");
        let log = &meera.api.read(&format!("/v1/minors/{id}/log"))["entries"];
        assert_eq!(
            types(log)[..5],
            ["refused", "paid", "approval_approved", "approval_requested", "refused"]
        );
        assert_eq!([&log[1]["approval"], &log[1]["category"]], [&approval, &json!("transit")]);

        meera.api.ok(&format!("/v1/minors/{id}/policy"), &json!({ "template": "transit_only" }));
        assert_eq!([buy(&bus, 100).0, buy(&school, 100).0], [200, 403]);
        assert_eq!(buy(&bus, 10_000).1["params"]["left_minor"], 9_800);
        act(&meera.api, &format!("/v1/minors/{id}/suspend"));
        assert_eq!(ask(&bus)["code"], "policy-suspended");
        assert_eq!(act(&tara.api, &format!("/v1/minors/{id}/resume")), "not-supervisor");
        assert_eq!(act(&meera.api, &format!("/v1/minors/{id}/revoke")), "revoked");
        assert_eq!(buy(&school, 30_000).0, 200);
    });
}

#[test]
fn only_staff_can_end_mandatory_guardianship() {
    at_bank(|bank| {
        let [meera, tara, friend] = bank.wallets(["Meera", "Tara", "Friend"]);
        let appoint = |body: Value| {
            bank.staff.ok(&format!("/v1/accounts/{}/guardian", tara.account), &body)["mandate"]
                .clone()
        };
        let [id, again] = [(); 2]
            .map(|()| appoint(json!({ "guardian": meera.account, "template": "school_only" })));
        assert_eq!(id, again);
        let id = text(&id);
        assert_eq!(act(&tara.api, &format!("/v1/minors/{id}/decline")), "mandate-state");
        assert_eq!(act(&tara.api, &format!("/v1/delegations/{id}/revoke")), "no-mandate");
        assert_eq!(
            [&tara, &meera].map(|it| act(&it.api, &format!("/v1/minors/{id}/revoke"))),
            ["not-supervisor", "guardian-required"]
        );
        for (who, code) in [(&tara, "has-guardian"), (&meera, "guardian-chain")] {
            let offer = friend.api.ok("/v1/minors", &json!({ "to": who.account }));
            assert_eq!(act(&who.api, &format!("/v1/minors/{}/accept", text(&offer["id"]))), code);
        }
        assert_eq!(
            tara.api.post("/v1/minors", &json!({ "to": friend.account })).1["code"],
            "guardian-chain"
        );

        appoint(json!({ "guardian": friend.account }));
        let all = &bank.staff.read(&format!("/v1/accounts/{}/mandates", tara.account))["mandates"];
        assert_eq!(
            [&all[0]["supervisor"]["name"], &all[0]["template"], &all[1]["state"]],
            ["Friend", "school_only", "revoked"]
        );
        appoint(json!({ "guardian": null }));
        assert_eq!(tara.api.read("/v1/minors")["minors"][0]["lock_required"], false);
    });
}
