//! Offline payments that the payapp app queues as JSON records ("blobs") and syncs later.

use super::{App, at_bank, new, with};
use crate::events::text;
use data_encoding::HEXLOWER;
use ed25519_dalek::{Signer, SigningKey};
use serde_json::{Value, json};

const SYNC: &str = "/api/offline/sync";

#[test]
fn offline_sync_needs_payer_confirmation_and_never_pays_twice() {
    at_bank(|bank| {
        let (asha, bob, shop) = (bank.user("asha", 1_000), bank.user("bob", 10), bank.shop("chai"));
        assert!(bob.sync(&asha.blob(&bob, 77.0)).starts_with("pending"));
        let blob = asha.blob(&shop, 100.0);
        assert_eq!(bob.sync(&blob), "pending: Waiting for the payer or payee to log in");
        // A payee's forged claim with the payer's nonce does not block the real payment.
        assert!(shop.sync(&with(&blob, "amount", 400)).starts_with("pending"));
        let all = std::thread::scope(|all| {
            [0; 6].map(|_| all.spawn(|| asha.sync(&blob))).map(|it| it.join().unwrap())
        });
        assert_eq!(all.iter().filter(|it| *it == "accepted: Settled").count(), 1, "{all:?}");
        for app in [&asha, &shop] {
            assert_eq!(app.sync(&with(&blob, "nonce", new())), "duplicate: Already processed");
            assert_eq!(
                app.sync(&with(&blob, "amount", 400)),
                "rejected: Nonce already used for another payment"
            );
        }
        assert_eq!(
            bob.sync(&with(&blob, "receiver_id", &*bob.id)),
            "rejected: Nonce already used for another payment"
        );
        let next = with(&blob, "id", new());
        assert_eq!(
            [shop.sync(&next), asha.sync(&next)],
            ["rejected: Nonce already used for another payment", "duplicate: Already processed"]
        );
        // Nonces are scoped per payer, so another payer may use the same one.
        assert_eq!(
            bob.sync(&with(&bob.blob(&shop, 1.0), "nonce", blob["nonce"].clone())),
            "accepted: Settled"
        );
        assert_eq!([&asha, &bob, &shop].map(|it| bank.booked(it)), [90_000, 900, 10_100]);

        // A rejection is reported to the payee too, so it must be final.
        let ravi = bank.user("ravi", 9);
        let large = ravi.blob(&shop, 50.0);
        assert_eq!(ravi.sync(&large), "rejected: Insufficient balance");
        assert_eq!(
            shop.sync(&large),
            "rejected: This payment was rejected when the payer submitted it"
        );
        bank.on(&ravi, "fund", &json!({ "amount_minor": 5_000 }));
        assert_eq!(ravi.sync(&large), "rejected: Insufficient balance");
        // One sync request settles at most the offline limit, and the rest stays pending.
        let blobs = [300.0, 300.0, 20.0].map(|it| asha.blob(&shop, it));
        let results = asha.post(SYNC, &json!({ "blobs": blobs }))["results"].clone();
        assert_eq!([0, 1, 2].map(|at| &results[at]["status"]), ["accepted", "pending", "accepted"]);
        assert_eq!(asha.sync(&blobs[1]), "accepted: Settled");
        bank.on(&asha, "fund", &json!({ "amount_minor": 100_000 }));
        assert_eq!(
            asha.sync(&asha.blob(&shop, 500.01)),
            "rejected: The amount is more than the offline limit of 500.00 INR"
        );
    });
}

#[test]
fn invalid_sync_item_does_not_affect_other_items() {
    at_bank(|bank| {
        let (asha, shop) = (bank.user("asha", 1_000), bank.shop("chai"));
        assert_eq!(asha.post(SYNC, &json!({}))["results"], json!([]));
        let of = |name, value: Value| with(&asha.blob(&shop, 1.0), name, value).to_string();
        let sum = |written| of("amount", "SUM".into()).replace("\"SUM\"", written);
        let bad =
            ["NaN", "-Infinity", "-1000", "0", "0.004", "1e400", "\"5\"", "null", "true", "[1]"]
                .map(sum);
        let others = [
            "\"text\"".to_owned(),
            "null".to_owned(),
            of("sender_id", new().into()),
            of("receiver_id", new().into()),
            of("nonce", Value::Null),
        ];
        let half = of("status", "HALF".into()).replace("HALF", "\\ud83d");
        let items = [&[sum("0.29")][..], &bad, &others, &[half, sum("1.5e1")]].concat();
        let (status, answer, _) =
            asha.send("POST", SYNC, &format!("{{\"blobs\": [{}]}}", items.join(",")));
        let said: Vec<_> =
            answer["results"].as_array().unwrap().iter().map(|it| text(&it["message"])).collect();
        let rest = [
            "Sender not found",
            "Receiver not found",
            "A payment needs a nonce",
            "Settled",
            "Settled",
        ];
        assert_eq!(
            (status, said),
            (200, [&["Settled"][..], &["Invalid amount"; 12], &rest].concat())
        );
        assert_eq!((bank.booked(&asha), bank.booked(&shop)), (98_371, 1_629));
    });
}

#[test]
fn excess_items_are_deferred_and_oversized_body_gets_json_error() {
    at_bank(|bank| {
        let (asha, shop) = (bank.user("asha", 1_000), bank.shop("chai"));
        let mut blobs = vec![asha.blob(&shop, 0.0); 1_999];
        blobs.extend([1.0, 2.0].map(|it| asha.blob(&shop, it)));
        let answer = asha.post(SYNC, &json!({ "blobs": blobs }));
        assert_eq!((answer["results"].as_array().unwrap().len(), bank.booked(&shop)), (2_000, 100));
        assert_eq!(asha.sync(&blobs[2_000]), "accepted: Settled");

        for (path, bytes) in [(SYNC, 4 << 20), ("/api/tokens/request", 16 << 10)] {
            let of =
                |length: usize| asha.send("POST", path, &format!("{{}}{}", " ".repeat(length - 2)));
            let (status, answer, _) = of(bytes + 1);
            assert_eq!(
                (of(bytes).0, status, answer["detail"].is_string()),
                (200, 413, true),
                "{path}"
            );
        }
    });
}

fn signed(blob: &Value, key: &SigningKey) -> Value {
    let fields = ["amount", "id", "nonce", "receiver_id", "sender_id", "timestamp"]
        .map(|it| format!("\"{it}\": {}", blob[it]));
    with(
        blob,
        "device_signature",
        HEXLOWER.encode(&key.sign(format!("{{{}}}", fields.join(", ")).as_bytes()).to_bytes()),
    )
}

#[test]
fn payer_device_signature_is_accepted_until_logins_are_revoked() {
    at_bank(|bank| {
        let (asha, shop, keys) = (
            bank.user("asha", 1_000),
            bank.shop("chai"),
            [1, 2].map(|it| SigningKey::from_bytes(&[it; 32])),
        );
        let add = |app: &App, key: &[u8; 32]| {
            app.ask("POST", "/api/auth/device-key", &json!({ "public_key": HEXLOWER.encode(key) }))
                .0
        };
        assert_eq!(
            [
                add(&asha, keys[0].verifying_key().as_bytes()),
                add(&shop, keys[1].verifying_key().as_bytes()),
                add(&asha, &[0; 32])
            ],
            [200, 200, 400]
        );
        let blob = signed(&asha.blob(&shop, 25.0), &keys[0]);
        for forged in
            [with(&blob, "amount", 250.0), with(&blob, "nonce", new()), signed(&blob, &keys[1])]
        {
            assert!(shop.sync(&forged).starts_with("pending"));
            assert_eq!(
                asha.sync(&forged),
                "rejected: This payment was not signed by any of your phones"
            );
        }
        assert_eq!(
            [shop.sync(&blob), asha.sync(&blob)],
            ["accepted: Settled", "duplicate: Already processed"]
        );
        bank.counter.with_token(&asha.token).ok("/v1/logins/end", &json!({}));
        assert!(shop.sync(&signed(&asha.blob(&shop, 25.0), &keys[0])).starts_with("pending"));
        let asha = bank.app.login("asha@example.org", "secret");
        assert_eq!(asha.sync(&signed(&asha.blob(&shop, 5.0), &keys[0])), "accepted: Settled");
        assert_eq!((bank.booked(&asha), bank.booked(&shop)), (97_000, 3_000));
    });
}

#[test]
fn unconfirmed_payee_claim_and_idle_session_expire() {
    at_bank(|bank| {
        let (mut asha, mut shop) = (bank.user("asha", 100), bank.shop("chai"));
        let blob = asha.blob(&shop, 10.0);
        assert!(shop.sync(&blob).starts_with("pending"));
        bank.pass_days(29, [(&mut asha, "asha"), (&mut shop, "chai")]);
        assert!(shop.sync(&blob).starts_with("pending"));
        bank.pass_days(1, [(&mut asha, "asha"), (&mut shop, "chai")]);
        assert!(shop.sync(&blob).starts_with("rejected: The payer did not confirm"));
        assert_eq!(asha.sync(&blob), "accepted: Settled");

        crate::gateway::advance(&bank.staff, 90 * crate::gateway::DAY);
        asha.refused("/api/auth/me", &Value::Null, 401, "Could not validate credentials");
    });
}
