//! The family statement view, and consent to share statements with another customer.

use super::{export, flows, items, label, line, pay, run, summary, text, wallet};
use crate::client::Api;
use crate::counter::customer;
use crate::devices::ask_by;
use crate::gateway::{DAY, Running, Setup, advance, new_home, replica, set_trusted_skew};
use serde_json::{Value, json};

fn terms(role: &str, with: &str, scope: &str) -> Value {
    json!({ "role": role, "with": with, "scope": scope, "purpose": "Budget", "days": 1, "history_months": 1 })
}

fn withdraw(api: &Api, consent: &Value) -> u16 {
    api.post(&format!("/v1/consents/{}/withdraw", text(&consent["id"])), &json!({})).0
}

fn members(api: &Api) -> usize {
    items(&summary(api, "family")["accounts"]).len()
}

#[test]
fn consent_is_requested_granted_used_and_withdrawn() {
    run(|bank, public| {
        let [(asha, hers, _), (ravi, his, _), (shop, till, _)] =
            [("Asha", 11), ("Ravi", 12), ("Shop", 13)]
                .map(|(name, seed)| wallet(bank, public, name, seed));
        pay(&asha, &his, 900);
        pay(&ravi, &till, 400);
        let request = asha.ok("/v1/consents", &terms("viewer", &his, "lines"));
        assert_eq!(asha.ok("/v1/consents", &terms("viewer", &his, "lines")), request);
        assert_eq!(
            asha.post("/v1/consents", &terms("viewer", &his, "totals")).1["code"],
            "consent-exists"
        );
        assert_eq!(
            asha.post("/v1/consents", &terms("viewer", &hers, "lines")).1["code"],
            "own-account"
        );
        let grant = format!("/v1/consents/{}/grant", text(&request["id"]));
        assert_eq!([&asha, &shop].map(|it| it.post(&grant, &json!({})).0), [403, 404]);
        assert_eq!(ravi.post(&grant, &json!({ "accounts": [till] })).0, 404);
        assert_eq!(members(&asha), 1);
        assert!(ravi.ok(&grant, &json!({}))["last_used_at"].is_null());
        assert_eq!(flows(&summary(&asha, "family")), [0, 400, 0, 200_000, 0, 0]);
        assert_eq!(members(&ravi), 1, "consent is one-way");
        let earlier = asha.read("/v1/statements/family?period=2020");
        assert_eq!(items(&earlier["currencies"][0]["accounts"]).len(), 1);
        for side in [&asha, &ravi] {
            assert!(side.read("/v1/consents")["consents"][0]["last_used_at"].is_u64());
        }
        let shared = line(&asha, "family", -400);
        label(&asha, "family", &shared, json!({ "tags": ["tea"], "remember": true }));
        assert_eq!(summary(&asha, "family")["tags"][0]["name"], "tea");
        assert_eq!(summary(&ravi, "combined")["tags"], json!([]));

        assert_eq!([&shop, &ravi].map(|it| withdraw(it, &request)), [404, 200]);
        assert_eq!(flows(&summary(&asha, "family")), [0, 900, 0, 100_000, 0, 0]);
        assert_eq!(ravi.post(&grant, &json!({})).1["code"], "no-consent");

        ravi.ok("/v1/consents", &terms("owner", &hers, "totals"));
        let family = summary(&asha, "family");
        assert_eq!(flows(&family["accounts"][1]), [0, 400, 0, 0, 0, 0]);
        assert!(
            family["accounts"][1]["closing_minor"].is_null()
                && line(&asha, "family", -400).is_null()
        );
        assert_eq!([&family["tags"], &family["categories"]], [&json!([]); 2]);
        assert_eq!(label(&asha, "family", &shared, json!({}))["code"], "no-line");
        let csv = export(&asha, "family", "csv");
        assert!(csv.contains("Ravi,INR,Totals only,0.00,4.00") && !csv.contains("Shop"), "{csv}");
    });
}

#[test]
fn statement_consent_expires_and_guardians_need_none() {
    run(|bank, public| {
        let [(asha, hers), (ravi, his), (child, ward)] =
            [0, 1, 2].map(|it| customer(bank, public, "Rao", &format!("98765 4321{it}"), 100));
        bank.ok(&format!("/v1/holders/{ward}/guard"), &json!({ "phone": "98765 43210" }));
        assert_eq!(
            child.post("/v1/consents", &terms("owner", &his, "lines")).1["code"],
            "has-guardian"
        );
        ravi.ok("/v1/consents", &terms("owner", &hers, "lines"));
        assert_eq!(members(&asha), 3);
        advance(bank, DAY);
        let login = public.ok(
            "/v1/logins",
            &json!({ "phone": "98765 43210", "password": crate::counter::PASSWORD }),
        );
        let asha = public.with_token(text(&login["token"]));
        assert_eq!(members(&asha), 2);
        assert_eq!(asha.read("/v1/consents")["consents"], json!([]));
        bank.ok(&format!("/v1/holders/{ward}/unguard"), &json!({}));
        assert_eq!(members(&asha), 1);
    });
}

#[test]
fn consent_request_by_alias_shows_in_wallet_until_answered() {
    run(|bank, public| {
        let (asha, _, her_phone) = wallet(bank, public, "Asha", 11);
        let (ravi, _, his_phone) = wallet(bank, public, "Ravi", 12);
        let requesters = || {
            json!([&her_phone, &his_phone].map(|it| {
                ask_by(public, it, "/v1/account/family", None).1["consent_requester"].clone()
            }))
        };
        let alias = crate::aliases::create(&ravi, &json!({}));
        let found = crate::aliases::preview(&asha, text(&alias["handle"]));
        for answer in ["withdraw", "grant"] {
            let request =
                asha.ok("/v1/consents", &terms("viewer", text(&found["account"]), "lines"));
            assert_eq!(requesters(), json!([null, "Asha"]));
            ravi.ok(&format!("/v1/consents/{}/{answer}", text(&request["id"])), &json!({}));
            assert_eq!(requesters(), json!([null, null]));
        }
    });
}

#[test]
fn clock_jump_hides_consents_without_deleting_them() {
    Setup::default().run_with(|Running { api: bank, clock, .. }, public| {
        let [(_, hers), (ravi, _), (mira, _)] =
            [0, 1, 2].map(|it| customer(bank, &public, "Rao", &format!("98765 4321{it}"), 0));
        let [kept, withdrawn] =
            [ravi, mira].map(|it| it.ok("/v1/consents", &terms("owner", &hers, "lines")));
        let log_in_ahead = |days| {
            set_trusted_skew(bank, clock, days);
            let login = json!({ "phone": "98765 43210", "password": crate::counter::PASSWORD });
            public.with_token(text(&public.ok("/v1/logins", &login)["token"]))
        };
        let asha = log_in_ahead(365);
        assert_eq!(asha.read("/v1/consents")["consents"], json!([]));
        assert_eq!(withdraw(&asha, &withdrawn), 200);
        let open = log_in_ahead(0).read("/v1/consents");
        assert_eq!((items(&open["consents"]).len(), &open["consents"][0]["id"]), (1, &kept["id"]));
    });
}

#[test]
fn customer_erasure_deletes_given_and_received_consents() {
    run(|bank, public| {
        let [(asha, hers), (ravi, his)] =
            [0, 1].map(|it| customer(bank, public, "Rao", &format!("98765 4321{it}"), 0));
        asha.ok("/v1/consents", &terms("owner", &his, "lines"));
        ravi.ok("/v1/consents", &terms("owner", &hers, "lines"));
        assert_eq!(items(&asha.read("/v1/consents")["consents"]).len(), 2);
        for step in ["close", "erase"] {
            bank.ok(&format!("/v1/accounts/{his}/{step}"), &json!({}));
        }
        assert_eq!(asha.read("/v1/consents")["consents"], json!([]));
    });
}

/// Needs PostgreSQL, so it only has an effect in the suite `postgres-api`.
#[tokio::test(flavor = "multi_thread")]
async fn consent_withdrawal_applies_immediately_on_other_gateway() {
    let (_dir, home) = new_home();
    let Some(replica) = replica(&home).await else { return };
    let (first, one) = Setup::default().start(&home).await;
    let (second, other) = Setup::default().start(&replica).await;
    let test = first.with(move |bank| {
        let (asha, hers) = customer(bank, &other, "Asha", "98765 43210", 0);
        let (ravi, _) = customer(bank, &one, "Ravi", "98765 43211", 0);
        let consent = ravi.ok("/v1/consents", &terms("owner", &hers, "lines"));
        assert_eq!(members(&asha), 2);
        assert_eq!(withdraw(&ravi, &consent), 200);
        assert_eq!(members(&asha), 1);
    });
    test.await;
    second.stop().await;
    first.stop().await;
}
