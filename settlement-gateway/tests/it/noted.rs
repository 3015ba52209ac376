//! Command-line operations are recorded in the audit log as change requests.

use crate::command_line::{command, connect, json as run, spawn};
use serde_json::{Value, json};

#[test]
fn audit_log_lists_operator_commands_with_their_reasons() {
    let dir = tempfile::tempdir().unwrap();
    let dir = &dir.path().join("bank");
    run(dir, &["init", "--network", "test", "--bank", "1", "--name", "Sahakari"]);
    let _gateway = spawn(dir);
    let api = connect(dir);
    let opened = run(dir, &["account", "open", "Asha", "--currency", "INR"]);
    let account = opened["account"].as_str().unwrap();
    let reference = "00112233445566778899aabbccddeeff";
    let fund = ["account", "fund", account, "500", "--reference", reference];
    run(dir, &[&fund[..], &["--reason", "दुकान की बिक्री"]].concat());
    // Repeating the reference moves no money, and keeps the original actor and reason.
    run(dir, &[&fund[..], &["--reason", "once more"]].concat());
    let take = ["operate", "withdraw", "501", "--account", account, "--reason", "too much"];
    let refused = command(dir, &take).output().unwrap();
    assert_eq!(refused.status.code(), Some(1));
    run(dir, &["staff", "add", "meera", "--name", "Meera", "--role", "admin"]);
    // A direct API call without a reason is not recorded.
    api.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": 1 }));
    let listed = api.read("/v1/change-requests?by=-");
    let listed = listed["deeds"].as_array().unwrap().iter().rev();
    let told =
        listed.map(|it| json!([it["path"], it["name"], it["reason"], it["status"], it["by_name"]]));
    let machine = "the gateway's machine";
    let expected = [
        json!(["/v1/accounts", null, "", "done", machine]),
        json!([format!("/v1/accounts/{account}/fund"), "Asha", "दुकान की बिक्री", "done", machine]),
        json!(["/v1/operations", "Asha", "too much", "refused", machine]),
        json!(["/v1/staff", null, "", "done", machine]),
    ];
    assert_eq!(told.collect::<Vec<_>>(), expected);
    // The deposit's reference identifies its change request, and no password link is stored in the
    // log.
    let paid = api.read(&format!("/v1/change-requests/{reference}"));
    assert_eq!(
        (&paid["body"]["amount_minor"], &paid["answer"]["balance_minor"]),
        (&json!(50_000), &json!(50_000))
    );
    let staff = api.read("/v1/change-requests?by=-&limit=1");
    assert_eq!(
        (&staff["deeds"][0]["answer"]["login"], &staff["deeds"][0]["answer"]["url"]),
        (&json!("meera"), &Value::Null)
    );
    let author = format!("1-{}", "ab".repeat(32));
    let freeze = ["freeze", &author, "--reason", "lost", "--note", "lost at the market"];
    assert_eq!(command(dir, &freeze).output().unwrap().status.code(), Some(2), "nobody's device");
    let last = &api.read("/v1/change-requests?by=-&limit=1")["deeds"][0];
    assert_eq!(
        (&last["reason"], &last["body"]["reason"]),
        (&json!("lost at the market"), &json!("lost"))
    );
}
