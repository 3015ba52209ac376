//! Push notifications and weekly digests for account owners and guardians.

use super::{AUTH, secret, service, subscription, wish};
use crate::client::Api;
use crate::events::{all, text};
use crate::gateway::{DAY, Setup, advance, init, new_home, open, replica, until};
use hundi_people::Person;
use hundi_transports::conformance::PATIENCE;
use serde_json::{Value, json};
use std::time::Duration;

fn view(public: &Api, phone: &Person, about: &str) -> Value {
    public.ok("/v1/account/family", &public.question(phone, about))
}

/// A fixture in which Asha is the guardian of Ravi, who may spend up to 500 per payment.
struct Family {
    asha: Person,
    ravi: Person,
    shop: Person,
}

impl Family {
    fn new(bank: &Api, public: &Api) -> Self {
        let [asha, ravi, shop] = [("Asha", 11), ("Ravi", 12), ("Tea", 13)]
            .map(|(name, seed)| open(bank, name, seed, 10_000, 400).0);
        let policy = json!({ "payment_max_minor": 500, "offline_max_minor": 400 });
        let invited = public
            .log_in(&asha)
            .ok("/v1/minors", &json!({ "to": ravi.author.to_string(), "policy": policy }));
        assert_eq!(view(public, &ravi, "")["notices"][0]["what"], "family-minor");
        public.log_in(&ravi).ok(&format!("/v1/minors/{}/accept", text(&invited["id"])), &json!({}));
        Self { asha, ravi, shop }
    }

    fn pay(&self, public: &Api, minor: u64, asks: bool) -> Value {
        let body = json!({ "to": self.shop.author.to_string(), "amount_minor": minor, "ask_guardian": asks });
        public.log_in(&self.ravi).move_by(&minor.to_string(), "/v1/payments", &body).1
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_guardian_is_notified_once_of_each_payment_refusal_and_request() {
    let (dir, (origin, pushed)) = (tempfile::tempdir().unwrap(), service().await);
    let (gateway, public) = Setup::with_receivers().start(&init(&dir.path().join("bank"))).await;
    let test = move |bank: &Api| {
        let mut family = Family::new(bank, &public);
        wish(&public, &family.asha, &subscription(&format!("{origin}/asha")));
        let expect = |what: &str, minor: u64| {
            let sealed = pushed.recv_timeout(PATIENCE).unwrap().2.to_vec();
            let opened = web_push_native::decrypt(sealed, &secret(), &AUTH).unwrap();
            let note = &serde_json::from_slice::<Value>(&opened).unwrap()["note"];
            let found = ["what", "name", "payee", "amount_minor"].map(|it| &note[it]);
            assert_eq!(json!(found), json!([what, "Ravi", "Tea", minor]));
        };
        for minor in [100, 100, 200, 600] {
            family.pay(&public, minor, false);
        }
        expect("family-paid", 100);
        expect("family-paid", 200);
        expect("family-refused", 600);

        let after = format!("after={}", text(&view(&public, &family.asha, "")["cursor"]));
        family.pay(&public, 600, true);
        assert_eq!(view(&public, &family.asha, &after)["approvals"][0]["state"], "pending");
        expect("family-asked", 600);
        bank.submit(&[family.ravi.pay(&family.shop, 30).item]);
        expect("family-paid", 30);

        let [asha, ravi, shop] =
            [&family.asha, &family.ravi, &family.shop].map(|it| view(&public, it, ""));
        assert_eq!([&asha["lock_required"], &ravi["lock_required"]], [false, true]);
        assert_eq!(ravi["notices"], json!([]));
        assert_eq!(
            shop,
            json!({ "lock_required": false, "mandates": [], "approvals": [], "notices": [] })
        );
        let malformed = public.question(&family.asha, "after=soon");
        assert_eq!(public.post("/v1/account/family", &malformed).0, 400);
    };
    gateway.with(test).await;
    gateway.stop().await;
}

/// With PostgreSQL, two gateways race to announce the weekly digest.
#[tokio::test(flavor = "multi_thread")]
async fn weekly_digest_totals_spending_and_is_announced_once() {
    let (_dir, home) = new_home();
    let replica = replica(&home).await;
    let homes = Vec::from_iter([home].into_iter().chain(replica));
    let (gateway, public) = Setup::default().start(&homes[0]).await;
    let clock = gateway.clock.clone();
    let spend = move |bank: &Api| {
        let family = Family::new(bank, &public);
        family.pay(&public, 100, false);
        family.pay(&public, 600, false);
        let request = family.pay(&public, 600, true);
        let approve = format!("/v1/approvals/{}/approve", text(&request["approval"]["id"]));
        public.log_in(&family.asha).ok(&approve, &json!({}));
        advance(bank, 7 * DAY);

        let asha = public.log_in(&family.asha);
        let week = &asha.read("/v1/family/digest?weeks_ago=1")["members"][0];
        let totals =
            ["name", "spent_minor", "payments", "refusals", "overrides"].map(|it| &week[it]);
        assert_eq!(json!(totals), json!(["Ravi", 700, 2, 1, 1]));
        assert_eq!(week["payees"], json!([{ "name": "Tea", "spent_minor": 700 }]));
        let week = &asha.read("/v1/family/digest")["members"][0];
        assert_eq!([&week["spent_minor"], &week["previous_minor"]], [0, 700]);
        assert_eq!(asha.get("/v1/family/digest?weeks_ago=13").1["code"], "period");
        assert_eq!(public.log_in(&family.ravi).read("/v1/family/digest")["members"], json!([]));
        family.asha
    };
    let mut asha = gateway.with(spend).await;
    gateway.stop().await;

    for _restart in 0..2 {
        let mut running = Vec::new();
        for home in &homes {
            running.push(Setup { clock: clock.clone(), ..Setup::default() }.start(home).await);
        }
        // Wait long enough for a duplicate announcement to appear.
        tokio::time::sleep(Duration::from_millis(2_300)).await;
        let public = running[0].1.clone();
        let check = move |bank: &Api| {
            until(bank, "/v1/events?limit=1000", |it| it.to_string().contains("digest.ready"));
            assert_eq!(
                all(bank, "0", 1_000).iter().filter(|it| it["type"] == "digest.ready").count(),
                1
            );
            let notice = &view(&public, &asha, "")["notices"][0];
            assert_eq!(
                json!([notice["what"], notice["amount_minor"]]),
                json!(["family-digest", 700])
            );
            asha
        };
        asha = running[0].0.with(check).await;
        for (gateway, _) in running {
            gateway.stop().await;
        }
    }
}
