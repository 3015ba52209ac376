//! Self-renewing offline limits: setting, requesting, renewing and persistence across restarts.

use crate::client::Api;
use crate::gateway::{Setup, audited, keep_in_directory, new_home, open, until};
use hundi_gateway_storage::journal::JournalStore;
use hundi_gateway_storage::journal::embedded::Embedded;
use hundi_journal::event::Change;
use serde_json::{Value, json};

/// Returns the serial number and limit of each spending grant that is still open.
fn live(shown: &Value) -> Vec<(u64, u64)> {
    let grants = shown["grants"].as_array().unwrap();
    let live = grants.iter().filter(|it| it["serial"] != 0 && it["closed"] == false);
    live.map(|it| (it["serial"].as_u64().unwrap(), it["limit_minor"].as_u64().unwrap())).collect()
}

fn set(api: &Api, author: &str, minor: u64) -> Value {
    api.ok("/v1/limits", &json!({ "author": author, "limit_minor": minor }))
}

#[test]
fn offline_limit_renews_automatically_and_survives_restart() {
    let (_dir, home) = new_home();
    let (mut asha, author) = Setup::default().run_at(&home, |api, _| {
        let (mut asha, _) = open(api, "Asha", 71, 5_000, 100);
        let author = asha.author.to_string();
        // The manually issued grant counts towards the offline limit.
        assert_eq!(live(&set(api, &author, 1_000)), [(1, 100), (2, 500)]);
        api.submit(&[asha.ask(2, 1_500).item]);
        let path = format!("/v1/grants/{author}");
        let shown =
            until(api, &path, |it| live(it).len() == 2 && it["standing"]["asked_minor"] == 1_500);
        assert_eq!(live(&shown), [(2, 500), (3, 500)]);
        let list = api.read("/v1/limits");
        assert_eq!(
            (&list["limits"][0]["author"], &list["limits"][0]["asked_minor"]),
            (&json!(author), &json!(1_500))
        );
        audited(api);
        (asha, author)
    });

    let again = [asha.ask(3, 1_500).item, asha.ask(3, 0).item];
    Setup::default().run_at(&home, |api, _| {
        let answered = set(api, &author, 1_000);
        assert_eq!(answered["standing"]["asked_minor"], Value::Null);
        // The repeated request for a higher limit is refused, but the current limit keeps
        // renewing.
        let lines = api.submit(&again);
        assert_eq!(
            (&lines[0]["outcome"], &lines[1]["outcome"]),
            (&json!("rejected_refused"), &json!("settled"))
        );
        let path = format!("/v1/grants/{author}");
        until(api, &path, |it| live(it) == [(3, 500), (4, 500)]);
        // Lower the limit to zero, which cancels it.
        set(api, &author, 0);
        let (status, refused) = api.post(
            "/v1/limits",
            &json!({ "author": format!("1-{}", "7".repeat(64)), "limit_minor": 5 }),
        );
        assert_eq!(status, 404, "{refused}");
        audited(api);
    });
}

/// A large bank always has some active device. A device that was waiting for funds must still get
/// its grants.
#[test]
fn busy_gateway_does_not_starve_pending_grant_renewals() {
    Setup::default().run(|api, _| {
        let (busy, _) = open(api, "Asha", 71, 5_000, 100);
        let (poor, account) = open(api, "Ravi", 72, 100, 100);
        let (busy, poor) = (busy.author.to_string(), poor.author.to_string());
        assert_eq!(live(&set(api, &poor, 1_000)).len(), 1, "no money is left");
        api.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": 5_000 }));
        let path = format!("/v1/grants/{poor}");
        until(api, &path, |it| {
            set(api, &busy, 1_000);
            live(it).len() == 2
        });
    });
}

#[test]
fn the_configured_penalty_applies_to_manual_and_renewed_grants() {
    keep_in_directory();
    let (dir, home) = new_home();
    let settings = [("offline_penalty_percent", "2 %"), ("offline_penalty_floor_percent", "80")];
    let network = Setup::with_settings(&settings).run_at(&home, |api, _| {
        let (asha, _) = open(api, "Asha", 71, 5_000, 100);
        set(api, &asha.author.to_string(), 1_000);
        api.read("/v1/status")["network"].as_str().unwrap().parse().unwrap()
    });
    let events =
        Embedded::open(&dir.path().join("bank/journal"), network).unwrap().events().unwrap();
    let penalties = events.into_iter().filter_map(|event| match event.change {
        Change::GrantIssued { grant, .. } if !grant.limit.is_zero() => {
            Some((grant.penalty_percent, grant.penalty_floor_percent))
        }
        _ => None,
    });
    assert_eq!(Vec::from_iter(penalties), [(2, 80); 2]);
}
