//! Offline villages: payment bundles delivered by couriers, per-account village settings, and the
//! staff overview.

use crate::client::Api;
use crate::command_line::{command, connect, init as init_bank, json as run, spawn};
use crate::covers::provision;
use crate::gateway::{DAY, Running, Setup, advance, audited, balance, init, new_home, open};
use crate::mail::news;
use hundi_gateway_types::base::time_zone::Zone;
use hundi_kit::files::configure;
use hundi_kit::wait::wait_for;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::item::Item;
use hundi_node::container;
use hundi_people::Person;
use serde_json::{Value, json};
use std::io::Write;
use std::net::TcpStream;

const BOX: &str = "192.168.4.1-0123456789abcdef0123";

pub fn hand_in(people: &Api, question: &Value, parcel: &[u8]) -> (u16, Vec<u8>) {
    let request = hundi_kit::http::agent().post(format!("{}/v1/parcel", people.base()));
    let mut answer = request.header("hundi-question", question.to_string()).send(parcel).unwrap();
    (answer.status().as_u16(), answer.body_mut().read_to_vec().unwrap())
}

#[test]
fn courier_receives_records_only_for_payers_in_submitted_bundle() {
    Setup::default().run(|bank, people| {
        let [(mut asha, _), (ravi, shop), (mut meera, _), (courier, _)] =
            [("Asha", 11), ("Ravi", 12), ("Meera", 13), ("Babu", 14)]
                .map(|(name, seed)| open(bank, name, seed, 5_000, 4_000));
        let (paid, mut forged) = (asha.pay(&ravi, 700), meera.pay(&ravi, 900).item);
        let last = forged.len() - 1;
        forged[last] ^= 1;
        let parcel = container::encode([&paid.item[..], &forged, b"chai"]).unwrap();
        let network = bank.read("/v1/status")["network"].as_str().unwrap().parse().unwrap();
        let signed = |about| people.question(&courier, about);
        let mut login = signed("login");
        login["about"] = json!("login");
        for nobody in [json!({}), login] {
            assert_eq!(hand_in(&people, &nobody, &parcel).0, 401);
        }
        assert_eq!(hand_in(&people, &signed("parcel"), b"").0, 400);
        assert_eq!(balance(bank, &shop), 1_000);

        // Several couriers submit the same bundle, one copy truncated. An outcome that is not ready
        // in time goes to the next courier.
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
}

#[test]
fn stalled_uploads_of_one_customer_block_no_other_courier() {
    Setup::default().run(|bank, people| {
        let [(slow, _), (courier, _)] =
            [("Asha", 11), ("Babu", 12)].map(|(name, seed)| open(bank, name, seed, 1, 1));
        let signed = |device: &Person| people.question(device, "parcel");
        let (address, mut stalled) = (people.base().strip_prefix("http://").unwrap(), Vec::new());
        wait_for("a refusal", || {
            let head = format!(
                "POST /v1/parcel HTTP/1.1\r\nhost: {address}\r\nhundi-question: {}\r\ncontent-length: 1000000\r\n\r\n",
                signed(&slow)
            );
            let mut stream = TcpStream::connect(address).unwrap();
            stream.write_all(head.as_bytes()).unwrap();
            stalled.push(stream);
            (hand_in(&people, &signed(&slow), b"").0 == 503).then_some(())
        });
        let parcel = container::encode([&b"chai"[..]]).unwrap();
        assert_eq!(hand_in(&people, &signed(&courier), &parcel).0, 200);
        drop(stalled);
        wait_for("room", || (hand_in(&people, &signed(&slow), &parcel).0 == 200).then_some(()));
    });
}

#[test]
fn village_settings_set_hub_address_and_longer_grant_validity() {
    Setup::default().run(|bank, people| {
        let (asha, account) = open(bank, "Asha", 11, 50_000, 100);
        let path = format!("/v1/accounts/{account}/village");
        let usual = json!({ "box": null, "payments": 10, "days": 3 });
        assert_eq!(bank.read(&path), usual);
        for wrong in [json!({ "days": 31 }), json!({ "payments": 9 }), json!({ "box": "8.8.8.8" })]
        {
            assert_eq!(bank.post(&path, &wrong).0, 400, "{wrong}");
        }
        let link = format!("https://pay.example/?box={BOX}");
        let set = bank.ok(&path, &json!({ "box": link, "payments": 30, "days": 7 }));
        assert_eq!(set, json!({ "box": BOX, "payments": 30, "days": 7 }));
        assert_eq!(people.ok("/v1/account", &people.question(&asha, ""))["box"], BOX);

        let limit = json!({ "author": asha.author.to_string(), "limit_minor": 10_000 });
        let grants = bank.ok("/v1/limits", &limit)["grants"].clone();
        let newest = grants.as_array().unwrap().last().unwrap();
        let left =
            newest["expiry"].as_u64().unwrap() - people.question(&asha, "")["at"].as_u64().unwrap();
        assert_eq!(left.div_ceil(86_400), 7, "{newest}");
        assert_eq!(bank.ok(&path, &json!({})), usual);
        for (body, terms) in [
            (json!({ "box": BOX }), [60, 30]),
            (json!({ "village": "Rampur" }), [60, 30]),
            (json!({ "courier_days": 2, "returns_next_day": true }), [60, 10]),
            (json!({ "days": 30 }), [60, 30]),
            (json!({ "payments": 10, "days": 3 }), [10, 3]),
            (json!({ "village": "" }), [10, 3]),
        ] {
            let set = bank.ok(&path, &body);
            assert_eq!(json!([set["payments"], set["days"]]), json!(terms), "{body}");
        }
    });
}

#[test]
fn courier_that_limits_cannot_outlast_is_refused_with_the_reason() {
    Setup::default().run(|bank, _| {
        let path = format!("/v1/accounts/{}/village", open(bank, "Asha", 11, 500, 100).1);
        assert_eq!(bank.ok(&path, &json!({ "village": "Rampur" }))["courier_days"], 7);
        for (body, lead, advice) in [
            (json!({ "courier_days": 7, "days": 21 }), 21, "give limits at least 22 days"),
            (json!({ "courier_days": 14 }), 42, "more often, or back within a day"),
            (json!({ "courier_days": 255, "returns_next_day": true }), 511, "every 14 days"),
        ] {
            let (status, problem) = bank.post(&path, &body);
            let detail = problem["detail"].as_str().unwrap();
            assert_eq!(status, 400);
            assert!(
                detail.contains(&format!("to {lead} days")) && detail.contains(advice),
                "{detail}"
            );
        }
        assert_eq!(bank.read(&path)["courier_days"], 7);
        let set = bank.ok(&path, &json!({ "courier_days": 14, "returns_next_day": true }));
        assert_eq!(json!([set["courier_days"], set["days"]]), json!([14, 30]));
        assert_eq!(bank.ok(&path, &json!({ "courier_days": 0 }))["courier_days"], Value::Null);
    });
}

#[test]
fn village_name_is_normalised_and_reported_to_phone() {
    Setup::default().run(|bank, people| {
        let [(asha, first), (_, second)] =
            [("Asha", 11), ("Ravi", 12)].map(|(name, seed)| open(bank, name, seed, 500, 100));
        let [first, second] = [first, second].map(|it| format!("/v1/accounts/{it}/village"));
        let told = || people.ok("/v1/account", &people.question(&asha, ""))["village"].clone();
        assert_eq!((told(), &bank.read("/v1/villages")["villages"]), (Value::Null, &json!([])));
        for wrong in ["..", "a\u{0}b", &"x".repeat(65)] {
            let (status, problem) = bank.post(&first, &json!({ "village": wrong, "days": 9 }));
            assert_eq!((status, &bank.read(&first)["days"]), (400, &json!(3)), "{problem}");
        }

        bank.ok(&second, &json!({ "village": "Rampur / पूर्व" }));
        assert_eq!(
            bank.ok(&first, &json!({ "village": " RAMPUR  / पूर्व\n" }))["village"],
            "Rampur / पूर्व"
        );
        // An older client that omits `village` leaves the account's village unchanged.
        bank.ok(&first, &json!({ "days": 5 }));
        assert_eq!(told(), "Rampur / पूर्व");
        let path = "/v1/villages/rampur%20%2F%20%E0%A4%AA%E0%A5%82%E0%A4%B0%E0%A5%8D%E0%A4%B5";
        assert_eq!(bank.read(path)["village"]["accounts"], 2);

        bank.ok(&first, &json!({ "village": "" }));
        assert_eq!((told(), &bank.read(path)["village"]["accounts"]), (Value::Null, &json!(1)));
        assert_eq!(bank.get("/v1/villages/Sitapur").0, 404);
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn staff_see_each_villages_last_contact_open_payments_and_expiring_limits() {
    let dir = tempfile::tempdir().unwrap();
    let gateway = Running::start(&init(&dir.path().join("bank"))).await;
    let asked = gateway.with(move |bank| {
        let [mut asha, ravi, meera] =
            [("Asha", 11, "Rampur"), ("Ravi", 12, "Rampur"), ("Meera", 13, "Amla")].map(
                |(name, seed, village)| {
                    let (person, account) = open(bank, name, seed, 5_000, 4_000);
                    bank.ok(
                        &format!("/v1/accounts/{account}/village"),
                        &json!({ "village": village }),
                    );
                    person
                },
            );
        let [first, _withheld, third] = [100, 200, 300].map(|minor| asha.pay(&ravi, minor));
        bank.submit(&[first.item, third.item]);
        let villages = bank.read("/v1/villages")["villages"].clone();
        let [amla, rampur] = [&villages[0], &villages[1]];
        assert_eq!((&amla["name"], &amla["last_contact"]), (&json!("Amla"), &Value::Null));
        assert!(rampur["last_contact"].is_u64(), "{rampur}");
        assert_eq!((&rampur["phones"], &rampur["missing"]), (&json!(2), &json!(1)), "{rampur}");
        assert_eq!(bank.read("/v1/villages/Rampur")["phones"][0]["name"], "Asha");

        let counts = || {
            let village = bank.read("/v1/villages/Amla")["village"].clone();
            ["expiring", "expired"].map(|count| village[count].as_u64().unwrap())
        };
        advance(bank, DAY / 2);
        assert_eq!(counts(), [1, 0]);
        // Renewed grants cannot reach a village that has no contact with the bank.
        let limit = json!({ "author": meera.author.to_string(), "limit_minor": 1_000 });
        bank.ok("/v1/limits", &limit);
        for (days, expected) in [(1, [0, 1]), (2, [0, 1]), (12, [0, 1]), (20, [0, 0])] {
            advance(bank, days * DAY);
            assert_eq!(counts(), expected, "{days}");
        }
        assert_eq!(bank.read("/v1/villages/Rampur")["village"]["silent"], true);
        assert_eq!(
            bank.read("/v1/villages/Rampur")["village"]["last_contact"],
            rampur["last_contact"]
        );
    });
    asked.await;
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn villages_are_listed_in_pages() {
    let dir = tempfile::tempdir().unwrap();
    let gateway = Running::start(&init(&dir.path().join("bank"))).await;
    let asked = gateway.with(move |bank| {
        for number in 10..37 {
            let opened = bank.ok("/v1/accounts", &json!({ "name": "Asha", "currency": "INR" }));
            let path = format!("/v1/accounts/{}/village", opened["account"].as_str().unwrap());
            bank.ok(&path, &json!({ "village": format!("V{number}") }));
        }
        assert_eq!(bank.read("/v1/villages")["next"], "V34");
        let rest = bank.read("/v1/villages?after=V34");
        assert_eq!((&rest["villages"][1]["name"], &rest["next"]), (&json!("V36"), &Value::Null));
    });
    asked.await;
    gateway.stop().await;
}

/// Opens an account with a phone whose limit of 400 lasts for `days`, and gives it a village or a box.
fn settle(bank: &Api, seed: u8, days: u64, place: &Value) -> Person {
    let (phone, account) = open(bank, "Asha", seed, 5_000, 100);
    bank.ok(&format!("/v1/accounts/{account}/village"), place);
    let author = phone.author.to_string();
    bank.ok(
        "/v1/grants",
        &json!({ "account": account, "author": author, "limit_minor": 300, "expires_s": days * DAY }),
    );
    phone
}

fn by_urgency(bank: &Api) -> Value {
    let villages = bank.read("/v1/villages?order=urgency")["villages"].take();
    villages.as_array().unwrap().iter().map(|it| json!([it["name"], it["status"]])).collect()
}

fn wait_for_metric(bank: &Api, sample: &str) {
    let scrape = || String::from_utf8(bank.download("/metrics")).unwrap();
    wait_for(sample, || scrape().contains(&format!("hundi_gateway_{sample}\n")).then_some(()));
}

#[test]
fn villages_and_boxes_are_ranked_by_their_first_deadline() {
    Setup::default().run(|bank, people| {
        let shop = settle(bank, 11, 29, &json!({ "village": "Amla", "box": BOX }));
        settle(bank, 12, 20, &json!({ "box": BOX }));
        let phone = settle(bank, 13, 12, &json!({ "village": "Rampur" }));
        provision(bank, 2_000);
        let cover = json!({ "author": shop.author.to_string(), "ceiling_minor": 1_000 });
        let terms = bank.ok("/v1/covers", &cover);
        let amla = || bank.read("/v1/villages/Amla")["village"].take();
        let first = amla();
        assert_eq!((&first["reserved"], &first["boxes"]), (&json!({ "INR": 400 }), &json!([BOX])));
        assert_eq!(first["cover_until"], terms["accept_until"]);
        assert_eq!(first["claims_until"], terms["present_by"]);
        assert_eq!(bank.read(&format!("/v1/villages/{BOX}"))["village"]["accounts"], 1);
        assert_eq!(by_urgency(bank), json!([["Rampur", "ok"], [BOX, "ok"], ["Amla", "ok"]]));

        // None was ever heard from.
        advance(bank, 8 * DAY);
        assert_eq!(by_urgency(bank), json!([["Rampur", "urgent"], [BOX, "due"], ["Amla", "due"]]));
        assert_eq!((&amla()["silent"], &amla()["last_contact"]), (&json!(true), &Value::Null));
        wait_for_metric(bank, r#"villages{status="urgent"} 1"#);
        let sample =
            format!(r#"village_deadline_seconds{{kind="claims"}} {}"#, terms["present_by"]);
        wait_for_metric(bank, &sample);

        // Cover that staff set now reaches the shop only with its mail.
        let renewed = bank.ok("/v1/covers", &cover)["accept_until"].take();
        let until = |village: &Value| village["cover_until"].as_u64().unwrap();
        assert!(until(&amla()) <= until(&first) + 3_600);
        news(&people, &shop);
        assert_eq!((&amla()["cover_until"], &amla()["status"]), (&renewed, &json!("ok")));

        // A limit that a trip has not renewed calls for no second trip.
        advance(bank, 5 * DAY);
        assert_eq!(by_urgency(bank)[0], json!(["Rampur", "urgent"]));
        news(&people, &phone);
        assert_eq!(by_urgency(bank)[2], json!(["Rampur", "ok"]));
        assert_eq!(bank.get("/v1/villages?order=size").0, 400);
    });
}

#[test]
fn courier_stays_due_while_phones_without_contact_need_one() {
    Setup::default().run(|bank, people| {
        let [traveller, neighbour, last] =
            [11, 12, 13].map(|seed| settle(bank, seed, 20, &json!({ "village": "Amla" })));
        let status_after = |phones: &[&Person]| {
            for phone in phones {
                news(&people, phone);
            }
            by_urgency(bank)[0][1].clone()
        };
        advance(bank, 8 * DAY);
        assert_eq!(status_after(&[&traveller]), "due");
        assert_eq!(status_after(&[&neighbour]), "ok");

        // The last phone's limit now ends within the courier's interval.
        advance(bank, 6 * DAY);
        assert_eq!(status_after(&[&traveller]), "urgent");
        assert_eq!(status_after(&[&neighbour]), "due");
        assert_eq!(status_after(&[&last]), "ok");
    });
}

#[test]
fn contact_of_a_shop_that_only_receives_counts_and_survives_a_restart() {
    let (_dir, home) = new_home();
    let contact = |bank: &Api| bank.read("/v1/villages/Amla")["village"]["last_contact"].take();
    let mut noted = Value::Null;
    let test = |gateway: &Running, people: Api| {
        let (bank, shop) =
            (&gateway.api, settle(&gateway.api, 11, 9, &json!({ "village": "Amla" })));
        assert_eq!(contact(bank), Value::Null);
        people.ok("/v1/account", &people.question(&shop, ""));
        noted = contact(bank);
        // The job has stored the contact once its next round has begun.
        for count in 2..4 {
            settle(bank, count, 9, &json!({ "village": format!("V{count}") }));
            advance(bank, 60);
            wait_for_metric(bank, &format!(r#"villages{{status="ok"}} {count}"#));
        }
    };
    Setup::default().run_in(&home, Box::new(test));
    assert!(noted.is_u64());
    Setup::default().run_in(&home, Box::new(|it, _| assert_eq!(contact(&it.api), noted)));
}

#[test]
fn villages_command_lists_all_in_local_time() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("bank");
    init_bank(&dir);
    configure(&dir, "time_zone = \"Asia/Kolkata\"").unwrap();
    let (_process, bank) = (spawn(&dir), connect(&dir));
    let shown =
        || String::from_utf8(command(&dir, &["villages"]).output().unwrap().stdout).unwrap();
    assert!(shown().starts_with("there is no village"));
    for number in 0..26 {
        let opened = bank.ok("/v1/accounts", &json!({ "name": "Asha", "currency": "INR" }));
        let path = format!("/v1/accounts/{}/village", opened["account"].as_str().unwrap());
        bank.ok(&path, &json!({ "village": format!("आमला & {number}") }));
    }
    settle(&bank, 11, 9, &json!({ "box": BOX }));
    assert_eq!(run(&dir, &["villages"])["villages"].as_array().unwrap().len(), 27);
    for (query, count) in [("", 25), ("?order=urgency", 27), ("?order=urgency&limit=25", 25)] {
        let page = bank.read(&format!("/v1/villages{query}"));
        assert_eq!(page["villages"].as_array().unwrap().len(), count, "{query}");
    }
    let until = run(&dir, &["villages"])["villages"][0]["limits_until"].as_u64().unwrap();
    let until = Zone::named("Asia/Kolkata").unwrap().moment(until);
    let start = format!(
        "box {BOX}: no courier is due\n  last contact  never\n  phones        1\n  \
         reserved      4.00 INR\n  limits until  {until}\n"
    );
    assert!(shown().starts_with(&start), "{}", shown());
}
