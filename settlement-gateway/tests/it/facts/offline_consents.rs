//! A consent to offline payments survives a restore, unless its customer was erased.

use super::{Site, act, text};
use crate::client::Api;
use crate::text_alerts::join;
use serde_json::{Value, json};

fn consents(bank: &Api, account: &str) -> Value {
    bank.read(&format!("/v1/accounts/{account}/details"))["offline_consents"].take()
}

#[test]
fn offline_consent_survives_restore_without_its_language() {
    let mut site = Site::new();
    let bank = site.bank();
    let open = || bank.ok("/v1/accounts", &json!({ "name": "Lakshmi", "currency": "INR" }));
    let [earlier, later, erased] = [(); 3].map(|()| text(&open()["account"]).to_owned());
    let consent = |account: &str, seed: u8| {
        let link = bank.ok("/v1/invitations", &json!({ "account": account, "limit_minor": 0 }));
        assert_eq!(join(&bank, &site.people, (&link, seed), "?consent=hi-Deva-IN"), 200);
        consents(&bank, account)
    };
    let backed_up = consent(&earlier, 1);
    site.back_up();
    let given = consent(&later, 2);
    consent(&erased, 3);
    for step in ["close", "erase"] {
        act(&bank, &format!("/v1/accounts/{erased}/{step}"));
    }

    site.survives(|bank, is_lost| {
        let mut expected = given.clone();
        expected[0]["language"] = json!(if is_lost { "" } else { "hi-Deva-IN" });
        assert_eq!(consents(bank, &later), expected);
        assert_eq!(consents(bank, &earlier), backed_up);
        assert_eq!(consents(bank, &erased), Value::Null);
    });
    site.assert_journal_lacks(&["hi-Deva-IN"]);
}
