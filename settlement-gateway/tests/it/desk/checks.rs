//! Dry runs of change requests: whether one would need approval, and who may give it.

use super::{agree, deed, member};
use crate::gateway::{Setup, open};
use serde_json::{Value, json};

#[test]
fn dry_run_reports_whether_change_request_needs_approval() {
    Setup::default().run(|api, _| {
        let (_, account) = open(api, "Asha", 11, 2_000_000, 5_000);
        let [clerk, sita, anil] = [("meera", "support"), ("sita", "reviewer"), ("anil", "admin")]
            .map(|(login, role)| member(api, login, role));
        let fund = format!("/v1/accounts/{account}/fund");
        let sum = |minor: u64| json!({ "amount_minor": minor });
        let holder = json!({ "account": account, "phone": "98765 43210", "tier": 1 });
        let cases: [(_, &str, Value, Value); 8] = [
            (&sita, &fund, sum(1_000), Value::Null),
            (&clerk, &fund, sum(1_000), json!("role")),
            (&sita, &fund, sum(1_000_001), json!("sum")),
            // An empty form needs no approval yet.
            (&sita, &fund, json!({}), Value::Null),
            (&anil, "/v1/resume", json!({}), json!("always")),
            (&sita, "/v1/holders", holder, json!("access")),
            (&clerk, "/v1/invitations", json!({ "name": "Ravi" }), Value::Null),
            (&clerk, "/v1/invitations", json!({ "name": "Ravi", "fund_minor": 1 }), json!("role")),
        ];
        for (who, path, body, waits) in cases {
            let checked =
                who.ok("/v1/change-requests/check", &json!({ "path": path, "body": body }));
            assert_eq!(checked["waits"], waits, "{path} {body}");
        }
        // A dry run neither executes nor stores a change request.
        assert_eq!(api.read("/v1/change-requests")["deeds"], json!([]));

        // Amounts split over several requests add up towards the approval threshold.
        assert_eq!(deed(&sita, &fund, sum(600_000), "slip 1")["status"], "done");
        let rest = json!({ "path": fund, "body": sum(600_000) });
        assert_eq!(sita.ok("/v1/change-requests/check", &rest)["waits"], "parts");
        assert_eq!(anil.ok("/v1/change-requests/check", &rest)["waits"], Value::Null);

        let waits = deed(&sita, &fund, sum(600_000), "slip 2");
        let path = format!("/v1/change-requests/{}", waits["id"].as_str().unwrap());
        let yours = [&sita, &clerk, &anil].map(|who| who.read(&path)["yours"].clone());
        assert_eq!(yours, [json!(false), json!(false), json!(true)]);
        assert_eq!(agree(&anil, &waits).1["yours"], false, "it is done");

        assert_eq!(
            api.post("/v1/change-requests/check", &json!({ "path": "/v1/x", "body": {} })).0,
            400
        );
    });
}
