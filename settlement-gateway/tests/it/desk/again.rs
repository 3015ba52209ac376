//! Change requests that were interrupted, for example by a crash, and which staff may resume them.

use super::{deed, member};
use crate::client::Api;
use crate::gateway::{Running, audited, balance, new_home, open, place};
use data_encoding::HEXLOWER;
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::rows::Value as Stored;
use hundi_gateway_storage::db::sqlite::Sqlite;
use hundi_gateway_storage::journal::JournalLocation;
use hundi_gateway_storage::journal::postgres::Postgres;
use hundi_gateway_storage::paths::db_file;
use hundi_node::home::Home;
use serde_json::{Value, json};

const ROLES: [&str; 3] = ["support", "reviewer", "admin"];

/// Opens the gateway's customer database, which stores the change requests.
pub async fn register(home: &Home) -> Box<dyn Database> {
    let (place, home) = (place(home).await, home.clone());
    let open = move || -> Box<dyn Database> {
        match place {
            JournalLocation::Directory => Box::new(Sqlite::open(&db_file(&home)).unwrap()),
            JournalLocation::Database { address, options } => {
                Box::new(Postgres::open(&address, options, home.network().unwrap().id()).unwrap())
            }
        }
    };
    tokio::task::spawn_blocking(open).await.unwrap()
}

/// Marks a change request as interrupted, as if the gateway had crashed before recording its
/// outcome.
fn cut_off(register: &dyn Database, deed: &Value) {
    let id = HEXLOWER.decode(deed["id"].as_str().unwrap().as_bytes()).unwrap();
    let cut = "UPDATE deed SET state = 'unclear', answer = '', decided = 0 WHERE id = $1";
    assert_eq!(register.change(&[(cut, vec![Stored::Bytes(id)])]).unwrap(), [1]);
}

fn again(who: &Api, deed: &Value) -> (u16, Value) {
    who.post(&format!("/v1/change-requests/{}/again", deed["id"].as_str().unwrap()), &json!({}))
}

#[tokio::test(flavor = "multi_thread")]
async fn resuming_interrupted_change_request_needs_sufficient_role() {
    crate::gateway::restore_check::bypass_mirror();
    let (_dir, home) = new_home();
    let gateway = Running::start(&home).await;
    let register = register(&home).await;
    let asked = gateway.with(move |api| {
        let (device, account) = open(api, "Asha", 11, 10_000, 5_000);
        let staff = ROLES.map(|role| member(api, role, role));
        let label = format!("/v1/devices/{}/label", device.author);
        let fund = format!("/v1/accounts/{account}/fund");
        let deeds = [
            ("support", deed(api, &label, json!({ "label": "blue" }), "two phones")),
            ("reviewer", deed(api, &fund, json!({ "amount_minor": 500 }), "slip 118")),
            ("admin", deed(api, "/v1/accounts/export", json!({}), "end of the day")),
        ];
        assert_eq!(balance(api, &account), 5_500);
        for (least, deed) in &deeds {
            assert_eq!(again(&staff[0], deed).1["status"], "done", "it is, and nothing happens");
            for (role, who) in ROLES.iter().zip(&staff) {
                cut_off(&*register, deed);
                let (status, answer) = again(who, deed);
                let place = |role: &str| ROLES.iter().position(|it| *it == role);
                if place(role) >= place(least) {
                    assert_eq!(
                        (status, &answer["status"]),
                        (200, &json!("done")),
                        "{role}: {answer}"
                    );
                    continue;
                }
                assert_eq!((status, &answer["code"]), (403, &json!("role")), "{role}: {least}");
                let path = format!("/v1/change-requests/{}", deed["id"].as_str().unwrap());
                assert_eq!(who.read(&path)["status"], "unclear");
            }
            cut_off(&*register, deed);
            assert_eq!(again(api, deed).1["status"], "done", "whoever has the machine");
        }
        assert_eq!(balance(api, &account), 5_500, "money moves once");

        // A non-idempotent request cannot be resumed: staff must check its effect and file a new
        // one.
        let grant = json!({
            "account": account, "author": device.author.to_string(), "limit_minor": 10,
        });
        let grant = deed(api, "/v1/grants", grant, "a second one");
        assert_eq!(grant["status"], "done", "{grant}");
        cut_off(&*register, &grant);
        assert_eq!(again(&staff[0], &grant).1["code"], "role");
        let (status, refused) = again(&staff[2], &grant);
        assert_eq!(status, 409);
        assert!(refused["detail"].as_str().unwrap().starts_with("this may have been done"));
        assert_eq!(again(&staff[2], &json!({ "id": "77".repeat(16) })).0, 404);
        audited(api);
    });
    asked.await;
    gateway.stop().await;
}
