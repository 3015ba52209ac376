//! Payment requests that are declined, withdrawn or left to expire.

use super::customer;
use crate::client::Api;
use crate::devices::ask_by;
use crate::gateway::{Setup, advance, audited, balance, device};
use serde_json::{Value, json};
use std::thread;

const ACCEPT: &str = "/v1/requests/{id}/accept";
const DECLINE: &str = "/v1/requests/{id}/decline";
const WITHDRAW: &str = "/v1/requests/{id}/withdraw";

/// Posts to `route` for the given payment request, and returns the response.
fn answer(who: &Api, request: &Value, route: &str) -> (u16, Value) {
    who.post(&route.replace("{id}", request["id"].as_str().unwrap()), &json!({}))
}

#[test]
fn only_payer_can_decline_payment_request() {
    Setup::default().run(|bank, people| {
        let (asha, from) = customer(bank, &people, "Asha", "+91 98765 43210", 1_000);
        let (ravi, to) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        let (eve, _) = customer(bank, &people, "Eve", "+91 98765 43212", 0);
        let ask = json!({ "from": from, "amount_minor": 700 });
        let (_, request) = ravi.move_by("r", "/v1/requests", &ask);
        for who in [&ravi, &eve] {
            assert_eq!(answer(who, &request, DECLINE).1["code"], "no-request");
        }
        assert_eq!(answer(&asha, &json!({ "id": "77" }), DECLINE).0, 400);
        let (status, declined) = answer(&asha, &request, DECLINE);
        assert_eq!((status, &declined["state"]), (200, &json!("declined")), "{declined}");
        assert_eq!(answer(&asha, &request, DECLINE), (200, declined), "the same again");

        assert_eq!(ravi.read("/v1/requests")["requests"][0]["state"], "declined");
        let (status, over) = answer(&asha, &request, ACCEPT);
        assert_eq!((status, &over["code"]), (409, &json!("request-over")));
        assert_eq!(over["detail"], "this request was declined: ask for a new one");
        assert_eq!(answer(&ravi, &request, WITHDRAW).1["code"], "request-over");
        assert_eq!((balance(bank, &from), balance(bank, &to)), (1_000, 0));
        // A paid request can no longer be declined.
        let (_, second) = ravi.move_by("s", "/v1/requests", &ask);
        assert_eq!(answer(&asha, &second, ACCEPT).0, 200);
        assert_eq!(answer(&asha, &second, DECLINE).1["detail"], "this request was already paid");
        audited(bank);
    });
}

#[test]
fn expired_payment_request_cannot_be_paid() {
    Setup::default().run(|bank, people| {
        let (asha, from) = customer(bank, &people, "Asha", "+91 98765 43210", 1_000);
        let (ravi, to) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        let ask = |key: &str, expires: u64| {
            let body = json!({ "from": from, "amount_minor": 700, "expires_s": expires });
            ravi.move_by(key, "/v1/requests", &body).1
        };
        let (long, short) = (ask("a", 3_600), ask("b", 60));
        advance(bank, 60);
        assert_eq!(long["expires"].as_u64().unwrap() - long["at"].as_u64().unwrap(), 3_600);
        let state = |all: &Value, request: &Value| {
            let all = all["requests"].as_array().unwrap();
            all.iter().find(|it| it["id"] == request["id"]).unwrap()["state"].clone()
        };
        // Payer and requester see the same states.
        for who in [&asha, &ravi] {
            let all = who.read("/v1/requests");
            assert_eq!([&short, &long].map(|it| state(&all, it)), ["expired", "open"]);
        }
        for (who, route) in [(&asha, ACCEPT), (&asha, DECLINE), (&ravi, WITHDRAW)] {
            let (status, over) = answer(who, &short, route);
            assert_eq!((status, &over["code"]), (409, &json!("request-over")), "{route}");
            assert_eq!(over["detail"], "this request has expired: ask for a new one");
        }
        assert_eq!((balance(bank, &from), balance(bank, &to)), (1_000, 0));
        assert_eq!(answer(&asha, &long, ACCEPT).0, 200);
        assert_eq!(balance(bank, &to), 700);
        audited(bank);
    });
}

#[test]
fn one_requester_neither_fills_lists_nor_hides_open_requests() {
    Setup::default().run(|bank, people| {
        let (asha, from) = customer(bank, &people, "Asha", "+91 98765 43210", 1_000);
        let (ravi, to) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        let (meena, _) = customer(bank, &people, "Meena", "+91 98765 43212", 0);
        let phone = device(bank, 1);
        bank.grant(&from, &phone, 100);
        let ask = |who: &Api, key: u32, expires: u64| {
            let body = json!({ "from": from, "amount_minor": 7, "expires_s": expires });
            let (status, mut request) = who.move_by(&key.to_string(), "/v1/requests", &body);
            assert_eq!(status, 200, "{request}");
            // This also refills the rate limits.
            advance(bank, 6);
            request["id"].take()
        };
        let split = |who: &Api, key: u32| {
            let reference = format!("{key:02x}").repeat(16);
            let shares = json!([{ "from": from, "amount_minor": 7 }]);
            who.ok("/v1/holds", &json!({ "reference": reference, "to": to, "shares": shares }));
            advance(bank, 6);
            asha.read(&format!("/v1/holds/{reference}"))["shares"][0]["request"].take()
        };
        let others = [ask(&meena, 0, 86_400), split(&meena, 1)];
        let open = Vec::from_iter((2..23).map(|key| ask(&ravi, key, 86_400)));
        let shares = Vec::from_iter((23..44).map(|key| split(&ravi, key)));
        let expired = Vec::from_iter((44..145).map(|key| ask(&ravi, key, 1)));
        let ids = |all: &Value| {
            Vec::from_iter(all["requests"].as_array().unwrap().iter().map(|it| it["id"].clone()))
        };
        let newest_first = |parts: &[&[Value]]| Vec::from_iter(parts.concat().into_iter().rev());

        let payable = [&others[..], &open[1..], &shares[1..]].concat();
        let wallet = ask_by(&people, &phone, "/v1/account/requests", None).1;
        assert_eq!(ids(&wallet), newest_first(&[&payable]));
        for (who, older) in [(&asha, &payable[..]), (&ravi, &open[1..])] {
            let all = who.read("/v1/requests");
            assert_eq!(ids(&all), newest_first(&[older, &expired[1..]]));
            assert_eq!(all["next"], Value::Null);
        }
        let first = asha.read("/v1/requests?limit=100");
        let next = first["next"].as_str().unwrap();
        let second = asha.read(&format!("/v1/requests?limit=100&after={next}"));
        assert_eq!(
            [ids(&first), ids(&second)].concat(),
            newest_first(&[&others, &open, &shares, &expired])
        );
    });
}

#[test]
#[ignore = "long: 900 requests"]
fn open_requests_and_bills_to_one_payer_are_capped() {
    Setup::default().run(|bank, people| {
        let (asha, from) = customer(bank, &people, "Asha", "+91 98765 43210", 0);
        let (ravi, to) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        let (meena, other) = customer(bank, &people, "Meena", "+91 98765 43212", 0);
        let ask = |who: &Api, payer: &str, key: u32| {
            let body = json!({ "from": payer, "amount_minor": 7, "expires_s": 7_200 });
            who.move_by(&key.to_string(), "/v1/requests", &body)
        };
        let split = |who: &Api, payer: &str, key: u32| {
            let reference = format!("{:04x}", key + 1).repeat(8);
            let shares = json!([{ "from": payer, "amount_minor": 7 }]);
            who.post("/v1/holds", &json!({ "reference": reference, "to": to, "shares": shares }))
        };
        for key in 0..400 {
            for (status, made) in [ask(&ravi, &from, key), split(&ravi, &from, key)] {
                assert_eq!(status, 200, "{key}: {made}");
            }
            if key % 5 == 4 {
                // This refills the rate limits.
                advance(bank, 60);
            }
        }
        for (status, refused) in [ask(&ravi, &from, 400), split(&ravi, &from, 400)] {
            assert_eq!((status, &refused["code"]), (409, &json!("too-many")), "{refused}");
            assert_eq!(refused["params"]["reason"], "open_requests");
        }
        // A retry, another payer and another requester are not refused.
        for (who, payer, key) in [(&ravi, &from, 399), (&ravi, &other, 401), (&meena, &from, 402)] {
            assert_eq!([ask(who, payer, key).0, split(who, payer, key).0], [200, 200], "{key}");
        }
        // An answered request makes room for one more, and so does an expired one.
        assert_eq!(answer(&asha, &ask(&ravi, &from, 399).1, DECLINE).0, 200);
        assert_eq!([403, 404].map(|key| ask(&ravi, &from, key).0), [200, 409]);
        advance(bank, 3_600);
        assert_eq!(ask(&ravi, &from, 405).0, 200);
    });
}

/// In the suite `postgres-api`, the two calls go to different gateways.
#[test]
fn request_is_either_paid_or_ended_when_both_race() {
    Setup::default().run_two(|[bank, _], [people, other]| {
        let (asha, from) = customer(bank, &people, "Asha", "+91 98765 43210", 1_000);
        let (ravi, to) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        let pay = (&asha, ACCEPT, "paid");
        let (decline, withdraw) = ((&asha, DECLINE, "declined"), (&ravi, WITHDRAW, "withdrawn"));
        let mut paid = 0;
        for (round, calls) in
            [[pay, withdraw], [pay, decline], [decline, withdraw]].repeat(5).iter().enumerate()
        {
            let ask = json!({ "from": from, "amount_minor": 1 });
            let (_, request) = ravi.move_by(&round.to_string(), "/v1/requests", &ask);
            let answers = thread::scope(|scope| {
                let rival = scope.spawn(|| answer(&calls[1].0.at(&other), &request, calls[1].1));
                [answer(calls[0].0, &request, calls[0].1), rival.join().unwrap()]
            });
            let winner = usize::from(answers[0].0 != 200);
            let ((status, refusal), state) = (&answers[1 - winner], calls[winner].2);
            assert_eq!((answers[winner].0, *status), (200, 409), "{answers:?}");
            assert_eq!(refusal["code"], "request-over", "{refusal}");
            assert!(refusal["detail"].to_string().contains(state), "{refusal}");
            let path = format!("/v1/requests/{}", request["id"].as_str().unwrap());
            assert_eq!(ravi.read(&path)["status"], state);
            paid += u64::from(state == "paid");
            assert_eq!(balance(bank, &to), paid);
        }
        audited(bank);
    });
}
