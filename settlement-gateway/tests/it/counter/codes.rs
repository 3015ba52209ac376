//! Single-use payment codes that last longer than a day.

use super::{asked, customer};
use crate::client::Api;
use crate::gateway::{Setup, advance, audited, balance, open};
use hundi_ledger::id::RequestId;
use hundi_ledger::request::PaymentRequest;
use hundi_people::Person;
use serde_json::{Value, json};
use std::time::{SystemTime, UNIX_EPOCH};

const DAY_S: u64 = 86_400;

/// Builds a single-use request for 700 that expires in ten days.
fn invoice(bank: &Api, shop: &Person, number: u8) -> PaymentRequest {
    let network = bank.read("/v1/status")["network"].as_str().unwrap().to_owned();
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    let asked = asked(shop, &network, Some(700), u32::try_from(now + 10 * DAY_S).unwrap());
    PaymentRequest { request: RequestId([number; 8]).in_parts(), ..asked }
}

fn pay(who: &Api, key: &str, code: &PaymentRequest) -> (u16, Value) {
    who.move_by(key, "/v1/payments", &json!({ "to": code.to_uri(), "amount_minor": 700 }))
}

/// In the suite `postgres-api`, the two payers use different gateways.
#[test]
fn long_lived_single_use_code_is_paid_online_once() {
    Setup::default().run_two(|[bank, _], [people, other]| {
        let (asha, _) = customer(bank, &people, "Asha", "+91 98765 43210", 10_000);
        let (kiran, _) = customer(bank, &people, "Kiran", "+91 98765 43211", 10_000);
        let (shop, to) = open(bank, "Ravi's Tea", 12, 100, 50);
        let code = invoice(bank, &shop, 1);
        let (status, paid) = pay(&asha, "a", &code);
        assert_eq!(status, 200, "{paid}");
        assert_eq!(pay(&asha, "b", &code).1["id"], paid["id"]);
        assert_eq!(pay(&kiran.at(&other), "a", &code).1["code"], "code-paid");
        assert_eq!(balance(bank, &to), 50 + 700);
        audited(bank);
    });
}

#[test]
fn long_lived_single_use_code_stays_paid_or_withdrawn() {
    Setup::default().run(|bank, people| {
        let (asha, from) = customer(bank, &people, "Asha", "+91 98765 43210", 10_000);
        let (ravi, _) = customer(bank, &people, "Ravi", "+91 98765 43211", 10_000);
        let (mut kiran, _) = open(bank, "Kiran", 11, 10_000, 4_000);
        let (shop, _) = open(bank, "Ravi's Tea", 12, 100, 50);
        let [online, offline, withdrawn] = [1, 2, 3].map(|number| invoice(bank, &shop, number));
        assert_eq!(pay(&ravi, "a", &online).0, 200);
        let made = kiran.pay_request(1, (&shop).into(), offline.request, 700);
        assert_eq!(bank.submit(&[made.item])[0]["outcome"], "settled");
        let withdraw = |id: RequestId| {
            people.ok("/v1/account/withdrawn", &people.question(&shop, &id.to_string()));
        };
        withdraw(withdrawn.request);

        advance(bank, 3 * DAY_S);
        // A later withdrawal does not displace the earlier one.
        withdraw(RequestId([4; 8]).in_parts());
        assert_eq!(pay(&asha, "a", &online).1["code"], "code-paid");
        assert_eq!(pay(&asha, "b", &offline).1["code"], "code-paid");
        assert_eq!(pay(&asha, "c", &withdrawn).1["code"], "request-over");
        advance(bank, 6 * DAY_S + DAY_S / 2);
        assert_eq!(pay(&asha, "d", &online).1["code"], "code-paid", "on its last day");
        assert_eq!(pay(&asha, "e", &offline).1["code"], "code-paid", "on its last day");
        advance(bank, DAY_S / 2 - 3_000);
        assert_eq!(pay(&asha, "f", &offline).1["code"], "code-paid", "in its last hour");
        assert_eq!(balance(bank, &from), 10_000);
    });
}
