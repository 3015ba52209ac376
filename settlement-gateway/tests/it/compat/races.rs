//! Concurrent requests for one code or token. In the suite `postgres-api` they go to two gateways.

use super::{ALL_SCOPES, Legacy, Reply, api_key, switch, vendor};
use crate::client::Api;
use crate::events::text;
use crate::gateway::{Setup, audited, balance, new_home, replica};
use serde_json::json;

async fn at_two_gateways(
    system: &'static str,
    test: impl FnOnce(&Api, [Legacy; 2]) + Send + 'static,
) {
    let (_dir, home) = new_home();
    let replica = replica(&home).await;
    let homes = Vec::from_iter([home].into_iter().chain(replica));
    let mut gateways = Vec::new();
    for home in &homes {
        gateways.push(Setup { compat: Some(system), ..Setup::default() }.start(home).await.0);
    }
    let bases = [0, homes.len() - 1].map(|at| gateways[at].earlier.clone().unwrap());
    let tested = gateways[0].with(move |staff| {
        let key = api_key(staff, ALL_SCOPES);
        test(staff, bases.map(|it| Legacy::new(&it).bearer(&key)));
        audited(staff);
    });
    tested.await;
    for gateway in gateways {
        gateway.stop().await;
    }
}

/// Sends a request to both gateways at once, and returns the sorted statuses.
fn race(both: &[Legacy; 2], request: impl Fn(&Legacy, usize) -> Reply + Sync) -> [u16; 2] {
    let replies = std::thread::scope(|scope| {
        let other = scope.spawn(|| request(&both[1], 1));
        [request(&both[0], 0), other.join().unwrap()]
    });
    // Shown if the test fails.
    println!("{}\n{}", replies[0].text, replies[1].text);
    let mut statuses = replies.map(|it| it.status);
    statuses.sort_unstable();
    statuses
}

#[tokio::test(flavor = "multi_thread")]
async fn offline_code_pays_only_one_of_two_concurrent_sales() {
    at_two_gateways("vendor", |_, both| {
        let user = vendor::onboard(&both[0]);
        for code in vendor::codes(&both[0], &user) {
            assert_eq!(race(&both, |at, _| vendor::pay(at, &user, &code, 10, 12.97)), [200, 400]);
        }
        assert_eq!(vendor::balances(&both[1], &user), [800.0, 150.0]);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_retry_of_offline_payment_succeeds_and_pays_once() {
    at_two_gateways("vendor", |_, both| {
        let user = vendor::onboard(&both[0]);
        for code in vendor::codes(&both[0], &user) {
            let keyed = both.each_ref().map(|it| it.with("idempotency-key", text(&code)));
            assert_eq!(race(&keyed, |at, _| vendor::pay(at, &user, &code, 10, 12.97)), [200, 200]);
        }
        assert_eq!(vendor::balances(&both[1], &user), [800.0, 150.0]);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrently_used_qr_code_or_token_pays_only_once() {
    at_two_gateways("switch", |staff, both| {
        let (ids, first) = (["siti", "ali", "SHOP", "STALL"], &both[0]);
        let accounts = ids.map(|id| switch::open(staff, first, id, "MYR", 100));
        for _ in 0..4 {
            let new = json!({ "qr_type": "merchant", "merchant_id": "SHOP", "amount": 10 });
            let code = first.post("/api/qr/generate", &new).is(201)["qr_code"]["qr_code_id"].take();
            let route = |at: &Legacy, who: usize| {
                let body =
                    json!({ "qr_code_id": code, "scanner_wallet": "tng", "user_id": ids[who] });
                at.post("/api/qr/route", &body)
            };
            assert_eq!(race(&both, route), [202, 400]);
            let new = json!({ "token_operation": "create", "user_id": "siti", "amount": 5 });
            let token = first.post("/api/payoffline", &new).is(201)["token"]["token_id"].take();
            let redeem = |at: &Legacy, who: usize| {
                at.post(
                    "/api/payoffline",
                    &json!({ "token_id": token, "merchant_id": ids[2 + who] }),
                )
            };
            assert_eq!(race(&both, redeem), [200, 400]);
        }
        assert_eq!(accounts[2..].iter().map(|it| balance(staff, it)).sum::<u64>(), 26_000);
    })
    .await;
}
