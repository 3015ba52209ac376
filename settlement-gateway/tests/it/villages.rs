//! Villages with a box: couriers' parcels, and what the bank sets for the accounts there.

use crate::client::Api;
use crate::gateway::{Running, audited, balance, init, open};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::item::Item;
use hundi_node::container;
use hundi_people::Person;
use serde_json::{Value, json};
use std::time::{SystemTime, UNIX_EPOCH};

const BOX: &str = "192.168.4.1-0123456789abcdef0123";

fn question(people: &Api, device: &Person, about: &str) -> Value {
    let at = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    let signature = device.inquire(people.base(), about, at).to_string();
    json!({ "author": device.author.to_string(), "at": at, "about": about, "signature": signature })
}

fn hand_in(people: &Api, question: &Value, parcel: &[u8]) -> (u16, Vec<u8>) {
    let agent: ureq::Agent =
        ureq::Agent::config_builder().http_status_as_error(false).proxy(None).build().into();
    let request = agent.post(format!("{}/v1/parcel", people.base()));
    let mut answer = request.header("hundi-question", question.to_string()).send(parcel).unwrap();
    (answer.status().as_u16(), answer.body_mut().read_to_vec().unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_courier_hands_in_a_parcel_and_hears_only_of_those_in_it() {
    let dir = tempfile::tempdir().unwrap();
    let (gateway, people) = Running::start_for_people(&init(&dir.path().join("bank"))).await;
    let asked = gateway.with(move |bank| {
        let [(mut asha, _), (ravi, shop), (mut meera, _), (courier, _)] =
            [("Asha", 11), ("Ravi", 12), ("Meera", 13), ("Babu", 14)]
                .map(|(name, seed)| open(bank, name, seed, 5_000, 4_000));
        let (paid, mut forged) = (asha.pay(&ravi, 700), meera.pay(&ravi, 900).item);
        let last = forged.len() - 1;
        forged[last] ^= 1;
        let parcel = container::encode([&paid.item[..], &forged, b"chai"]).unwrap();
        let network = bank.read("/v1/status")["network"].as_str().unwrap().parse().unwrap();
        let signed = |about| question(&people, &courier, about);
        for nobody in [json!({}), signed("login")] {
            assert_eq!(hand_in(&people, &nobody, &parcel).0, 401);
        }
        assert_eq!(hand_in(&people, &signed("parcel"), b"").0, 400);
        assert_eq!(balance(bank, &shop), 1_000);

        // Several couriers bring the same, one of them cut. What the bank has not decided in time, the next one hears.
        let is_answered = |parcel: &[u8]| {
            let (status, answers) = hand_in(&people, &signed("parcel"), parcel);
            assert_eq!(status, 200);
            let items = container::decode(&answers).unwrap().items;
            items.iter().fold(false, |is_settled, item| {
                match Item::decode(&network, item).unwrap() {
                    Item::Grant(grant) => assert_eq!(grant.author, asha.author),
                    Item::Checkpoint(it) => {
                        return it.outcome(0, &paid.id) == Some(Outcome::Settled);
                    }
                    _ => {}
                }
                is_settled
            })
        };
        assert!((0..100).any(|_| is_answered(&parcel)));
        assert!(is_answered(&parcel[..parcel.len() - 30]));
        assert_eq!(balance(bank, &shop), 1_700);
        audited(bank);
    });
    asked.await;
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_bank_tells_phones_of_their_box_and_grants_them_more_days() {
    let dir = tempfile::tempdir().unwrap();
    let (gateway, people) = Running::start_for_people(&init(&dir.path().join("bank"))).await;
    let asked = gateway.with(move |bank| {
        let (asha, account) = open(bank, "Asha", 11, 50_000, 100);
        let path = format!("/v1/accounts/{account}/village");
        let usual = json!({ "box": null, "payments": 10, "days": 3 });
        assert_eq!(bank.read(&path), usual);
        for wrong in [json!({ "days": 11 }), json!({ "payments": 9 }), json!({ "box": "8.8.8.8" })]
        {
            assert_eq!(bank.post(&path, &wrong).0, 400, "{wrong}");
        }
        let link = format!("https://pay.example/?box={BOX}");
        let set = bank.ok(&path, &json!({ "box": link, "payments": 30, "days": 7 }));
        assert_eq!(set, json!({ "box": BOX, "payments": 30, "days": 7 }));
        assert_eq!(people.ok("/v1/account", &question(&people, &asha, ""))["box"], BOX);

        let limit = json!({ "author": asha.author.to_string(), "limit_minor": 10_000 });
        let grants = bank.ok("/v1/limits", &limit)["grants"].clone();
        let newest = grants.as_array().unwrap().last().unwrap();
        let left = newest["expiry"].as_u64().unwrap()
            - question(&people, &asha, "")["at"].as_u64().unwrap();
        assert_eq!(left.div_ceil(86_400), 7, "{newest}");
        assert_eq!(bank.ok(&path, &json!({})), usual);
    });
    asked.await;
    gateway.stop().await;
}
