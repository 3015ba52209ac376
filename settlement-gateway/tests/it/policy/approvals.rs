//! Owner approval of a delegate's payments that exceed the spending caps.

use super::{FUNDS, Wallet, act, at_bank, caps, delegate, new_key, order, pay, types};
use crate::client::Api;
use crate::counter::code;
use crate::events::text;
use crate::gateway::{advance, balance, set_trusted_skew, until};
use serde_json::{Value, json};
use std::thread;
use std::time::Instant;

/// Makes a payment that needs approval, and returns the approval's ID.
fn request(delegate: &Api, key: &str, body: &Value) -> String {
    let (status, answer) = delegate.move_by(key, "/v1/payments", body);
    assert_eq!(status, 202, "{answer}");
    text(&answer["approval"]["id"]).to_owned()
}

#[test]
fn delegate_payment_is_made_once_and_only_if_approved() {
    at_bank(|bank| {
        let [asha, ravi, shop] = bank.wallets(["Asha", "Ravi", "Shop"]);
        let mandate = delegate(&asha, &ravi, &caps(500, 900));
        let expires = u32::try_from(bank.clock.now()).unwrap() + 3_600;
        let sale =
            code(&shop.device, text(&bank.staff.read("/v1/status")["network"]), Some(501), expires);
        let (sale, large) =
            (order(Some(&mandate), &sale, 501), order(Some(&mandate), &shop.account, 600));
        let approve =
            |who: &Wallet, id: &str| act(&who.api, &format!("/v1/approvals/{id}/approve"));
        let retry = |key: &str, body: &Value| ravi.api.move_by(key, "/v1/payments", body).1;

        let [id, again, twin] = ["a", "a", "twin"].map(|key| request(&ravi.api, key, &sale));
        assert_eq!(id, again);
        assert_eq!(retry("a", &large)["code"], "key-used");
        assert_eq!(asha.api.read(&format!("/v1/approvals/{id}"))["reason"], "policy-payment-cap");
        assert_eq!(
            [&ravi, &shop, &asha, &asha].map(|it| approve(it, &id)),
            ["not-supervisor", "no-approval", "approved", "approved"]
        );
        assert_eq!(retry("a", &sale)["via"]["delegate_name"], "Ravi");
        assert_eq!(act(&ravi.api, &format!("/v1/approvals/{id}/cancel")), "approval-approved");
        assert_eq!(approve(&asha, &twin), "code-paid");

        let endings = ["declined", "cancelled", "failed", "expired"];
        let ids = endings.map(|key| request(&ravi.api, key, &large));
        assert_eq!(act(&asha.api, &format!("/v1/approvals/{}/decline", ids[0])), "declined");
        assert_eq!(act(&ravi.api, &format!("/v1/approvals/{}/cancel", ids[1])), "cancelled");
        act(&asha.api, &format!("/v1/delegations/{mandate}/suspend"));
        assert_eq!(approve(&asha, &ids[2]), "policy-suspended");
        act(&asha.api, &format!("/v1/delegations/{mandate}/resume"));
        advance(&bank.staff, 601);
        // A finished approval request stays finished, even if the clock is set back.
        for skew in [0, -601] {
            bank.clock.offset().unwrap().set_skew(skew);
            for (ending, id) in endings.iter().zip(&ids) {
                assert_eq!(approve(&asha, id), format!("approval-{ending}"));
                assert_eq!(retry(ending, &large)["code"], format!("approval-{ending}"));
            }
        }
        for who in [&asha, &ravi] {
            let all = [&endings[..], &["requested", "approved"]].concat();
            until(&who.api, "/v1/events", |feed| {
                all.iter().all(|it| types(&feed["events"]).contains(&&*format!("approval.{it}")))
            });
        }
        let waiting = [(); 5].map(|()| request(&ravi.api, &new_key(), &large));
        assert_eq!(pay(&ravi.api, &large).1["code"], "many-approvals");
        act(&asha.api, &format!("/v1/delegations/{mandate}/revoke"));
        assert_eq!(approve(&asha, &waiting[0]), "approval-cancelled");
        assert_eq!(balance(&bank.staff, &shop.account), FUNDS + 501);
    });
}

#[test]
fn clock_skew_does_not_reset_daily_spending_total() {
    at_bank(|bank| {
        let [asha, ravi] = bank.wallets(["Asha", "Ravi"]);
        let all = order(Some(&delegate(&asha, &ravi, &caps(500, 500))), &ravi.account, 500);
        for (days, status) in [(0, 200), (3, 200), (0, 202), (-3, 200), (0, 202)] {
            set_trusted_skew(&bank.staff, &bank.clock, days);
            assert_eq!(pay(&ravi.api, &all).0, status, "{days}");
        }
    });
}

/// Follows the event feed from `cursor` until an event of this type arrives, and returns its ID.
fn await_event(api: &Api, cursor: &mut Value, kind: &str) -> String {
    let find = |page: &Value| {
        page["events"].as_array().unwrap().iter().find(|it| it["type"] == kind).cloned()
    };
    let page = until(api, &format!("/v1/events?after={}", text(cursor)), |it| find(it).is_some());
    *cursor = page["next"].clone();
    text(&find(&page).unwrap()["id"]).to_owned()
}

/// Measures the time from a delegate's request to their receipt, if the owner approves at once.
#[test]
#[ignore = "long: a bench"]
fn approval_delay() {
    const ROUNDS: u64 = 25;
    at_bank(|bank| {
        let [shop, people @ ..] = &bank.wallets(["Customer"; 17]);
        let measure = |owner: &Wallet, spender: &Wallet| {
            let body = order(Some(&delegate(owner, spender, &caps(0, 0))), &shop.account, 1);
            let mut cursors = [owner, spender].map(|it| it.api.read("/v1/events")["next"].clone());
            let round = |_| {
                let (key, start) = (new_key(), Instant::now());
                request(&spender.api, &key, &body);
                let id = await_event(&owner.api, &mut cursors[0], "approval.requested");
                owner.api.read(&format!("/v1/approvals/{id}"));
                owner.api.ok(&format!("/v1/approvals/{id}/approve"), &json!({}));
                await_event(&spender.api, &mut cursors[1], "approval.approved");
                assert_eq!(spender.api.move_by(&key, "/v1/payments", &body).0, 200);
                start.elapsed()
            };
            (0..ROUNDS).map(round).collect::<Vec<_>>()
        };
        let mut delays: Vec<_> = thread::scope(|scope| {
            let all: Vec<_> = people
                .chunks(2)
                .map(|pair| scope.spawn(move || measure(&pair[0], &pair[1])))
                .collect();
            all.into_iter().flat_map(|it| it.join().unwrap()).collect()
        });
        delays.sort();
        let [p50, p95, max] = [50, 95, 100].map(|it| delays[delays.len() * it / 100 - 1]);
        eprintln!("{} approvals: p50 {p50:.2?}, p95 {p95:.2?}, max {max:.2?}", delays.len());
        assert_eq!(balance(&bank.staff, &shop.account), FUNDS + 8 * ROUNDS);
    });
}
