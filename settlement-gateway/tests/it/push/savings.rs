//! Money from a customer's own savings causes no notification.

use super::{AUTH, secret, service, subscription, wish};
use crate::client::Api;
use crate::core_banking::{Front, link, rail, start_core, transfer};
use crate::events::text;
use crate::gateway::{Setup, init, open, until};
use hundi_gateway_runtime::config::rails::Rails;
use hundi_transports::conformance::PATIENCE;
use serde_json::{Value, json};

#[tokio::test(flavor = "multi_thread")]
async fn transfer_from_savings_and_returned_transfer_are_not_pushed() {
    let (dir, (origin, pushed)) = (tempfile::tempdir().unwrap(), service().await);
    let mut setup = Setup::with_receivers();
    let (core, file) = (start_core(&setup.clock), dir.path().join("rails.toml"));
    std::fs::write(&file, rail(&core, Front::Fineract)).unwrap();
    setup.rails = Rails::read(&file).unwrap();
    let (gateway, public) = setup.start(&init(&dir.path().join("bank"))).await;
    let test = move |bank: &Api| {
        let (phone, account) = open(bank, "Ravi", 11, 10_000, 400);
        link(bank, &core, &account, "100001");
        wish(&public, &phone, &subscription(&format!("{origin}/ravi")));
        let ravi = public.log_in(&phone);
        for (direction, status) in [("from_savings", "succeeded"), ("to_savings", "failed")] {
            core.set_blocked("100001", status == "failed");
            let sent = transfer(&ravi, direction, 500).1;
            let path = format!("/v1/external-payments/{}", text(&sent["id"]));
            until(&ravi, &path, |it| it["status"] == status);
        }
        // Notifications keep their order, so the deposit's is the first only if there was no other.
        bank.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": 700 }));
        let sealed = pushed.recv_timeout(PATIENCE).unwrap().2.to_vec();
        let opened = web_push_native::decrypt(sealed, &secret(), &AUTH).unwrap();
        let note = &serde_json::from_slice::<Value>(&opened).unwrap()["note"];
        assert_eq!(json!([note["what"], note["amount_minor"]]), json!(["cash", 700]));
    };
    gateway.with(test).await;
    gateway.stop().await;
}
