//! The customer portal's API: sign-up, payments, refunds, payment requests and attempts at abuse.

mod codes;
mod holds;
mod purse;
mod requests;
mod retries;
mod strangers;
mod tiers;
mod walls;

use crate::client::Api;
use crate::gateway::{Setup, audited, balance, exhaust, open};
use hundi_ledger::codec::{List, Text};
use hundi_ledger::id::RequestId;
use hundi_ledger::money::Amount;
use hundi_ledger::request::{PaymentRequest, REQUEST_VERSION};
use hundi_people::{Person, rupees};
use serde_json::{Value, json};
use std::thread;
use std::time::{SystemTime, UNIX_EPOCH};

pub const PASSWORD: &str = "correct horse battery";

/// Signs up, approves, funds and logs in a customer. Returns their API client and account ID.
pub fn customer(bank: &Api, people: &Api, name: &str, phone: &str, fund: u64) -> (Api, String) {
    people.ok("/v1/customers", &json!({ "name": name, "phone": phone, "currency": "INR" }));
    let applied = bank.read("/v1/holders");
    let applied = applied["holders"].as_array().unwrap().last().unwrap().clone();
    assert_eq!((&applied["name"], &applied["status"]), (&json!(name), &json!("applied")));
    let path = format!("/v1/holders/{}/approve", applied["id"].as_str().unwrap());
    let taken = bank.ok(&path, &json!({ "tier": 1 }));

    let account = taken["account"].as_str().unwrap().to_owned();
    if fund > 0 {
        bank.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": fund }));
    }
    (people.choose_password(&taken), account)
}

#[test]
fn customers_pay_by_phone_number_refund_and_request_money() {
    Setup::default().run(|bank, people| {
        let (asha, from) = customer(bank, &people, "Asha", "+91 98765 43210", 100_000);
        let (ravi, to) = customer(bank, &people, "Ravi's Tea", "+91 98765 43211", 0);
        assert_eq!(asha.read("/v1/payees/98765%2043211")["name"], "Ravi's Tea");

        // A retry moves money only once, and a different request with the same idempotency key is
        // rejected.
        let pay = json!({ "to": "98765 43211", "amount_minor": 1_250, "memo": "चाय" });
        let (_, paid) = asha.move_by("a", "/v1/payments", &pay);
        assert_eq!((&paid["to"], &paid["memo"]), (&json!(to), &json!("चाय")), "{paid}");
        assert_eq!(asha.move_by("a", "/v1/payments", &pay), (200, paid.clone()));
        let other = json!({ "to": "98765 43211", "amount_minor": 1_251 });
        let (status, problem) = asha.move_by("a", "/v1/payments", &other);
        assert_eq!((status, &problem["code"]), (422, &json!("key-used")));
        assert!(problem["detail"].as_str().unwrap().contains("12.50 INR to Ravi's Tea"));
        assert_eq!(balance(bank, &to), 1_250);

        // Staff can find the payment by its amount.
        let found = bank.read(&format!("/v1/accounts/{to}/payments?amount_minor=1250"));
        let [found] = &found["payments"].as_array().unwrap()[..] else { panic!("{found}") };
        assert_eq!([&found["id"], &found["direction"]], [&paid["id"], &json!("in")]);
        assert_eq!([&found["other_name"], &found["standing"]], ["Asha", "settled"]);
        assert_eq!(found["memo"], "चाय", "{found}");
        let path = format!("/v1/operations/{}", paid["id"].as_str().unwrap());
        assert_eq!(bank.read(&path)["memo"], "चाय");

        // Forty concurrent refund requests return no more than was paid.
        let path = format!("/v1/payments/{}/refunds", paid["id"].as_str().unwrap());
        let returned: u64 = thread::scope(|scope| {
            let give_back = |n: u64| {
                let (ravi, path) = (&ravi, &path);
                scope.spawn(move || {
                    let body = json!({ "amount_minor": 100 });
                    let (status, _) = ravi.move_by(&n.to_string(), path, &body);
                    if status == 200 { 100 } else { 0 }
                })
            };
            let all: Vec<_> = (0..40).map(give_back).collect();
            all.into_iter().map(|one| one.join().unwrap()).sum()
        });
        assert_eq!(returned, 1_200);
        let (_, rest) = ravi.move_by("rest", &path, &json!({}));
        assert_eq!(rest["returned_minor"], 1_250, "{rest}");
        assert_eq!(ravi.move_by("rest", &path, &json!({})).0, 200, "the same again");
        assert_eq!(asha.move_by("x", &path, &json!({})).1["code"], "not-payee");
        let of_refund = format!("/v1/payments/{}/refunds", rest["refund"].as_str().unwrap());
        let (status, refused) = asha.move_by("y", &of_refund, &json!({}));
        assert_eq!((status, &refused["code"]), (409, &json!("returned")), "a refund's refund");
        assert_eq!((balance(bank, &from), balance(bank, &to)), (100_000, 0));
        for account in [&from, &to] {
            let all = bank.read(&format!("/v1/accounts/{account}/payments"));
            let all = all["payments"].as_array().unwrap();
            // Refunds carry the original payment's memo.
            assert!(all.len() > 2 && all.iter().all(|it| it["memo"] == "चाय"), "{all:?}");
        }

        // A payment request is paid at most once, and not after it is withdrawn.
        let ask = json!({ "from": "+919876543210", "amount_minor": 700, "memo": "tea" });
        let (_, request) = ravi.move_by("r", "/v1/requests", &ask);
        let seen = asha.read("/v1/requests")["requests"][0].clone();
        assert_eq!((&seen["name"], &seen["incoming"]), (&json!("Ravi's Tea"), &json!(true)));
        let answer = |api: &Api, request: &Value, word: &str| {
            api.post(
                &format!("/v1/requests/{}/{word}", request["id"].as_str().unwrap()),
                &json!({}),
            )
        };
        assert_eq!(answer(&ravi, &request, "accept").0, 404, "it is for somebody else to pay");
        assert_eq!([0; 2].map(|_| answer(&asha, &request, "accept").0), [200, 200]);
        assert_eq!(balance(bank, &to), 700);
        assert_eq!(answer(&ravi, &request, "withdraw").1["code"], "request-over");
        let (_, second) = ravi.move_by("s", "/v1/requests", &ask);
        assert_eq!(answer(&ravi, &second, "withdraw").1["status"], "withdrawn");
        assert_eq!(answer(&asha, &second, "accept").1["code"], "request-over");

        let own = &asha.read("/v1/accounts")["accounts"][0];
        assert_eq!((&own["balance_minor"], &own["offline_minor"]), (&json!(99_300), &json!(0)));
        let year = bank.read("/v1/days")["today"].as_str().unwrap()[..4].to_owned();
        let statement = asha.read(&format!("/v1/accounts/all/statements/{year}.json"));
        let lines = statement["accounts"][0]["lines"].as_array().unwrap();
        // The statement has the deposit, the payment, 13 partial refunds and the paid request.
        assert_eq!((lines.len(), &lines[1]["memo"]), (16, &json!("चाय")), "{statement}");
        assert_eq!([&lines[1]["kind"], &lines[2]["kind"]], ["transfer", "refund"]);
        audited(bank);
    });
}

#[test]
fn closed_payee_account_is_rejected() {
    Setup::default().run(|bank, people| {
        let (asha, from) = customer(bank, &people, "Asha", "+91 98765 43210", 200);
        let (ravi, to) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        let (_, other) = customer(bank, &people, "Meera", "+91 98765 43212", 0);
        let (_, paid) =
            asha.move_by("a", "/v1/payments", &json!({ "to": to, "amount_minor": 100 }));

        let ask = json!({ "from": to, "amount_minor": 10 });
        let (_, request) = asha.move_by("r", "/v1/requests", &ask);
        asha.move_by("b", "/v1/payments", &json!({ "to": other, "amount_minor": 100 }));
        bank.ok(&format!("/v1/accounts/{from}/close"), &json!({}));
        let accept = format!("/v1/requests/{}/accept", request["id"].as_str().unwrap());
        assert_eq!(ravi.post(&accept, &json!({})).1["code"], "closed");
        let refunds = format!("/v1/payments/{}/refunds", paid["id"].as_str().unwrap());
        for key in ["a", "b"] {
            assert_eq!(ravi.move_by(key, &refunds, &json!({})).1["code"], "closed");
        }
        assert_eq!(balance(bank, &to), 100);
        audited(bank);
    });
}

#[test]
fn invalid_payments_unauthorised_reads_and_password_guessing_are_rejected() {
    Setup::default().run(|bank, people| {
        let (asha, from) = customer(bank, &people, "Asha", "+91 98765 43210", 2_000_000);
        let (ravi, to) = customer(bank, &people, "Ravi", "+91 98765 43211", 1_000);
        let pay = |api: &Api, body: Value| api.move_by("k", "/v1/payments", &body);
        let refused = |body: Value, status: u16| {
            let (got, problem) = pay(&ravi, body.clone());
            assert_eq!(got, status, "{body}: {problem}");
        };
        // Paying from another customer's account, an invalid amount or an unknown payee is
        // rejected.
        refused(json!({ "from": from, "to": to, "amount_minor": 1 }), 404);
        for amount in [json!(-1), json!(1.5), json!("1"), json!(null), json!(1e30)] {
            refused(json!({ "to": from, "amount_minor": amount }), 422);
        }
        refused(json!({ "to": from, "amount_minor": 0 }), 400);
        refused(json!({ "to": from, "amount_minor": u64::MAX }), 400);
        refused(json!({ "to": "99999 99999", "amount_minor": 1 }), 404);
        refused(json!({ "to": to, "amount_minor": 1 }), 400);
        refused(json!({ "to": from, "amount_minor": 1_001 }), 409);
        refused(json!({ "to": from, "amount_minor": 1, "idempotency_key": "x" }), 422);
        assert_eq!(
            ravi.post("/v1/payments", &json!({ "to": from, "amount_minor": 1 })).1["code"],
            "no-key"
        );
        // The customer's verification tier limits each payment: 10,000 for tier 1.
        let much = pay(&asha, json!({ "to": to, "amount_minor": 1_000_001 }));
        assert_eq!(much.1["code"], "tier");

        // Customers can neither read other customers' data nor use the staff API.
        let (_, paid) = pay(&asha, json!({ "to": to, "amount_minor": 5 }));
        let (eve, _) = customer(bank, &people, "=Eve", "+91 98765 43212", 0);
        let path = format!("/v1/payments/{}", paid["id"].as_str().unwrap());
        assert_eq!((ravi.get(&path).0, eve.get(&path).0), (200, 404));
        assert_eq!(eve.get(&format!("/v1/accounts/{from}/statements/2026.json")).0, 404);
        let staff = bank.with_token("");
        assert_eq!(staff.get("/v1/accounts").0, 401);
        assert_eq!(people.get("/v1/accounts").0, 401);
        // Payee look-ups are rate limited, to prevent enumeration of customers.
        let looked = exhaust(30, |n| eve.get(&format!("/v1/payees/98765%20{n:05}")));
        assert_eq!(looked[0], 404);

        // Signing up with a registered phone number reveals nothing, and revoking a login takes
        // effect at once.
        let again = json!({ "name": "Eve", "phone": "+91 98765 43210", "currency": "INR" });
        assert_eq!(people.post("/v1/customers", &again).0, 200);
        assert_eq!(bank.read("/v1/holders")["holders"], json!([]));
        let log_in = |password: &str| {
            let body = json!({ "phone": "098765 43210", "password": password });
            people.post("/v1/logins", &body)
        };
        assert_eq!((log_in(PASSWORD).0, log_in("wrong horse battery").0), (200, 401));
        // Five wrong passwords lock the phone number, however it is formatted.
        let guess = |phone: &str| {
            people.post("/v1/logins", &json!({ "phone": phone, "password": "one of many" }))
        };
        for phone in ["98765 43211", "+91 98765 43211", "0098765 43211", "+919876543211"] {
            assert_eq!(guess(phone).1["code"], "no-login");
        }
        assert_eq!([0; 2].map(|_| guess("098765-43211").1["code"].clone()), ["no-login", "locked"]);
        // A password reset link from the bank unlocks the login.
        let ravis = bank.read("/v1/holders?phone=98765%2043211")["holders"][0]["id"].clone();
        let link = bank.ok(&format!("/v1/holders/{}/link", ravis.as_str().unwrap()), &json!({}));
        people.choose_password(&link);
        let again = json!({ "phone": "98765 43211", "password": PASSWORD });
        assert_eq!(people.post("/v1/logins", &again).0, 200);
        let holder = bank.read("/v1/holders?phone=98765%2043210")["holders"][0].clone();
        let path = format!("/v1/holders/{}/end", holder["id"].as_str().unwrap());
        assert_eq!(bank.ok(&path, &json!({}))["status"], "ended");
        assert_eq!(log_in(PASSWORD).0, 401);
        // After the revocation, staff can assign the phone number and the account to another login.
        let add = |phone: &str| {
            let body = json!({ "account": from, "phone": phone, "tier": 1, "same_person": true });
            bank.post("/v1/holders", &body)
        };
        let mistyped = json!({ "account": from, "phone": "+91 98765 43211", "tier": 1 });
        assert_eq!(bank.post("/v1/holders", &mistyped).0, 409, "nobody said that it is Ravi's");
        assert_eq!(add("+91 98765 43211").0, 200, "Ravi has one more account");
        assert_eq!(add("+91 98765 43210").0, 409, "it is Ravi's");
        assert_eq!(bank.read(&format!("/v1/holders?account={from}"))["holders"][0]["name"], "Ravi");
        assert_eq!(bank.read("/v1/holders?phone=98765%2043210")["holders"], json!([]));
        // Staff undo the assignment by detaching the account from that login.
        let release = format!("/v1/holders/{}/release", ravis.as_str().unwrap());
        let released = bank.ok(&release, &json!({ "account": from }));
        assert_eq!(released["accounts"], json!([to]));
        assert_eq!(bank.post(&release, &json!({ "account": to })).0, 409, "the only one");
        let approve = release.replace("release", "approve");
        let again = bank.post(&approve, &json!({ "tier": 2 }));
        assert_eq!(again.1["code"], "approved");
        audited(bank);
    });
}

#[test]
fn device_logs_in_with_its_signing_key() {
    Setup::default().run(|bank, people| {
        let (device, account) = open(bank, "Asha", 11, 10_000, 4_000);
        let (_, other) = open(bank, "Binu", 12, 1_000, 500);
        let at = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
        let log_in = |origin: &str, what: &str| {
            let signature = device.inquire(origin, what, at).to_string();
            let body =
                json!({ "author": device.author.to_string(), "at": at, "signature": signature });
            people.post("/v1/logins/device", &body)
        };
        assert_eq!(log_in("https://elsewhere.example", "login").0, 401);
        assert_eq!(log_in(people.base(), "").0, 401, "signed for something else");
        let (status, login) = log_in(people.base(), "login");
        assert_eq!(status, 200, "{login}");
        let asha = people.with_token(login["token"].as_str().unwrap());
        // One response shows both the online balance and the funds reserved for offline payments.
        let own = &asha.read("/v1/accounts")["accounts"][0];
        assert_eq!((&own["balance_minor"], &own["offline_minor"]), (&json!(6_000), &json!(4_000)));
        let (status, paid) =
            asha.move_by("a", "/v1/payments", &json!({ "to": other, "amount_minor": 100 }));
        assert_eq!((status, &paid["from"]), (200, &json!(account)));
        asha.ok("/v1/logins/end", &json!({}));
        assert_eq!(asha.get("/v1/me").0, 401);
    });
}

/// Builds the payment request that the phone of `payee` would create.
fn asked(payee: &Person, network: &str, amount: Option<u64>, expires: u32) -> PaymentRequest {
    PaymentRequest {
        version: REQUEST_VERSION,
        network: network.parse().unwrap(),
        payee: payee.author,
        payee_sealing: payee.sealing.public(),
        request: RequestId([1; 8]),
        currency: rupees(),
        amount: amount.map(|minor| Amount::new(minor).unwrap()),
        expires,
        memo: Text::new("चाय").unwrap(),
        hints: List::default(),
    }
}

/// Returns a message that contains the payee's payment request as a link.
pub fn code(payee: &Person, network: &str, amount: Option<u64>, expires: u32) -> String {
    format!("Here: https://pay.example/#{}", asked(payee, network, amount, expires).to_uri())
}

#[test]
fn payee_is_resolved_from_payment_code_or_contact_name() {
    Setup::default().run(|bank, people| {
        let (device, _) = open(bank, "Asha", 11, 10_000, 4_000);
        let (shop, to) = open(bank, "Ravi's Tea", 12, 1_000, 500);
        let at = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
        let ask = |path: &str, about: &str| people.ok(path, &people.question(&device, about));
        let asha = people.log_in(&device);
        let pay = |key: &str, to: &str, minor: u64| {
            asha.move_by(key, "/v1/payments", &json!({ "to": to, "amount_minor": minor }))
        };

        let own = "Ravi, milk";
        assert_eq!(pay("a", own, 100).1["code"], "no-payee");
        let contact = json!({ "author": shop.author.to_string(), "name": own, "link": "" });
        ask("/v1/account/contacts", &contact.to_string());
        let (status, paid) = pay("a", " ravi, MILK", 100);
        assert_eq!((status, &paid["to"]), (200, &json!(to)), "{paid}");

        let network = bank.read("/v1/status")["network"].as_str().unwrap().to_owned();
        let until = u32::try_from(at).unwrap() + 600;
        let asks = |amount| code(&shop, &network, amount, until);
        let (status, paid) = pay("b", &asks(Some(700)), 700);
        assert_eq!((status, &paid["to"], &paid["memo"]), (200, &json!(to), &json!("चाय")));
        assert_eq!(pay("c", &asks(Some(700)), 70).1["code"], "other-amount");
        // A code for one sale is paid once, whereas a reusable code accepts many payments.
        assert_eq!(pay("another", &asks(Some(700)), 700), (status, paid.clone()));
        // A retry gets the original response, even after the code has expired.
        assert_eq!(pay("b", &code(&shop, &network, Some(700), 77), 700), (status, paid));
        let wall = code(&shop, &network, None, until + 2 * 86_400);
        assert_eq!([pay("c", &wall, 35).0, pay("d", &wall, 35).0], [200, 200]);
        assert_eq!(pay("e", &code(&shop, &network, None, 77), 70).1["code"], "request-over");
        assert_eq!(pay("f", &asks(None).replace('A', "B"), 70).1["code"], "no-code");
        let elsewhere = code(&shop, &"7".repeat(64), None, until);
        assert_eq!(pay("g", &elsewhere, 70).1["code"], "other-bank");
        assert_eq!(balance(bank, &to), 500 + 100 + 700 + 70);

        // The phone's account history shows the payee's name.
        let told = ask("/v1/account", "");
        let line = &told["lines"][0];
        assert_eq!((&line["what"], &line["name"]), (&json!("counter"), &json!("Ravi's Tea")));
        assert_eq!(line["change_minor"], -35);
    });
}

#[test]
fn payee_lookups_are_rate_limited_per_customer() {
    Setup::default().run(|bank, people| {
        let (asha, _) = customer(bank, &people, "Asha", "+91 98765 43210", 0);
        let (ravi, _) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        let look_up = |api: &Api| api.get("/v1/payees/98765%2043211");
        let passed = exhaust(30, |_| look_up(&asha));
        assert!(passed.starts_with(&[200; 30]), "{passed:?}");
        assert_eq!(look_up(&ravi).0, 200, "others go on");
    });
}

#[test]
fn cancelled_or_offline_paid_request_cannot_be_paid_online() {
    Setup::default().run(|bank, people| {
        let (asha, _) = customer(bank, &people, "Asha", "+91 98765 43210", 10_000);
        let (mut kiran, _) = open(bank, "Kiran", 11, 10_000, 4_000);
        let [(tea, paid), (rice, back)] =
            [("Ravi's Tea", 12), ("Rice", 13)].map(|(name, seed)| open(bank, name, seed, 100, 50));
        let at = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
        let network = bank.read("/v1/status")["network"].as_str().unwrap().to_owned();
        let pay = |shop: &Person| {
            let code = code(shop, &network, Some(700), u32::try_from(at).unwrap() + 600);
            let body = json!({ "to": code, "amount_minor": 700 });
            asha.move_by(&shop.author.to_string(), "/v1/payments", &body).1["code"].clone()
        };
        assert_eq!(bank.submit(&[kiran.pay(&tea, 700).item])[0]["outcome"], "settled");
        assert_eq!(pay(&tea), "code-paid");

        people.ok("/v1/account/withdrawn", &people.question(&rice, &"01".repeat(8)));
        assert_eq!(pay(&rice), "request-over");
        assert_eq!([balance(bank, &paid), balance(bank, &back)], [50 + 700, 50]);
        audited(bank);
    });
}

#[test]
fn memo_of_refused_payment_is_discarded() {
    Setup::default().run(|bank, people| {
        let (poor, _) = customer(bank, &people, "Asha", "+91 98765 43210", 100);
        let (kiran, own) = customer(bank, &people, "Kiran", "+91 98765 43211", 10_000);
        let (shop, _) = open(bank, "Ravi's Tea", 12, 100, 50);
        let network = bank.read("/v1/status")["network"].as_str().unwrap().to_owned();
        let at = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
        let code = code(&shop, &network, Some(700), u32::try_from(at).unwrap() + 600);
        let pay = |api: &Api, to: &str, minor: u64, memo: &str| {
            let body = json!({ "to": to, "amount_minor": minor, "memo": memo });
            api.move_by("key", "/v1/payments", &body).1
        };
        // Paying a forged code with a different amount does not mark the real code as paid.
        let forged = self::code(&shop, &network, Some(1), u32::try_from(at).unwrap() + 600);
        assert_eq!(poor.move_by("first", "/v1/payments", &json!({ "to": forged, "amount_minor": 1 })).1["amount_minor"], 1);
        // Two customers try to pay one code, but only one has the funds.
        assert_eq!(pay(&poor, &code, 700, "hers")["code"], "funds");
        let (_, paid) = kiran.move_by("a", "/v1/payments", &json!({ "to": code, "amount_minor": 700 }));
        assert_eq!(paid["memo"], "चाय", "{paid}");
        // After a refusal, the payer retries with a smaller amount and a different memo.
        let phone = "+91 98765 43210";
        assert_eq!(pay(&kiran, phone, 90_000, "rent")["code"], "funds");
        assert_eq!(pay(&kiran, phone, 900, "a part of the rent")["amount_minor"], 900);
        // Staff likewise retry a refused withdrawal with a different amount and memo.
        let mut cash = json!({
            "kind": "withdraw", "account": own, "amount_minor": 90_000, "reference": "77".repeat(16),
            "memo": "all", "slip": "1",
        });
        assert_eq!(bank.post("/v1/operations", &cash).0, 409);
        for (field, value) in [("amount_minor", json!(400)), ("memo", json!("some")), ("slip", json!("2"))] {
            cash[field] = value;
        }
        bank.ok("/v1/operations", &cash);

        let year = bank.read("/v1/days")["today"].as_str().unwrap()[..4].to_owned();
        let statement = kiran.read(&format!("/v1/accounts/all/statements/{year}.json"));
        let lines = statement["accounts"][0]["lines"].as_array().unwrap();
        let words: Vec<_> = lines[1..].iter().map(|line| json!([line["memo"], line["slip"]])).collect();
        let none = Value::Null;
        let noted =
            [json!(["चाय", none]), json!(["a part of the rent", none]), json!(["some", "2"])];
        assert_eq!(words, noted);
    });
}

#[test]
fn public_and_admin_apis_return_same_error_format() {
    Setup::default().run(|bank, people| {
        for api in [bank, &people] {
            // The test client asserts that each error response is a problem document.
            let [unused, unknown] = ["/v1/logins", "/v2"].map(|path| api.get(path).0);
            assert_eq!((unused, unknown), (405, 404));
            let refused = ureq::get(format!("{}/v1/accounts", api.base()))
                .config()
                .http_status_as_error(false)
                .build()
                .call()
                .unwrap();
            assert_eq!(refused.status(), 401);
            assert_eq!(refused.headers()["www-authenticate"], "Bearer");
        }
    });
}

#[test]
fn renaming_main_account_updates_customer_profile_name() {
    Setup::default().run(|bank, people| {
        let (asha, account) = customer(bank, &people, "Asha", "+91 98765 43210", 0);
        bank.ok(&format!("/v1/accounts/{account}/name"), &json!({ "name": "Asha Devi" }));
        assert_eq!(asha.read("/v1/me")["name"], "Asha Devi");
        let holder = bank.read("/v1/holders?phone=98765%2043210")["holders"][0].clone();
        assert_eq!(holder["name"], "Asha Devi", "the staff reads the same one");

        // Renaming a second account does not change the customer's own name.
        let shop = bank.ok("/v1/accounts", &json!({ "name": "Asha's stall", "currency": "INR" }));
        let shop = shop["account"].as_str().unwrap();
        let add =
            json!({ "account": shop, "phone": "98765 43210", "tier": 1, "same_person": true });
        bank.ok("/v1/holders", &add);
        bank.ok(&format!("/v1/accounts/{shop}/name"), &json!({ "name": "Tea" }));
        assert_eq!(asha.read("/v1/me")["name"], "Asha Devi");
    });
}

#[test]
fn partial_phone_number_matches_no_payee() {
    Setup::default().run(|bank, people| {
        let (asha, _) = customer(bank, &people, "Asha", "+91 98765 43210", 100_000);
        let (_, to) = customer(bank, &people, "Ravi", "+91 98765 43211", 0);
        let look_up = |phone: &str| {
            asha.get(&format!("/v1/payees/{}", phone.replace('+', "%2B").replace(' ', "%20")))
        };
        let deeds = [("/v1/payments", "to"), ("/v1/requests", "from")];
        for part in ["765 43211", "0765 43211", "8765 43211", "+91 765 43211", "91 8765 43211"] {
            assert_eq!(look_up(part).1["code"], "no-payee", "{part}");
            for (path, who) in deeds {
                let body = json!({ who: part, "amount_minor": 100 });
                assert_eq!(asha.move_by(part, path, &body).1["code"], "no-payee", "{path} {part}");
            }
            let contact = json!({ "who": part, "name": "Ravi" });
            assert_eq!(asha.post("/v1/contacts", &contact).1["code"], "no-payee", "{part}");
        }
        assert_eq!(balance(bank, &to), 0);
        // Look-ups are rate limited per customer, so continue as another customer.
        let (meera, _) = customer(bank, &people, "Meera", "+91 98765 43212", 100_000);
        let whole =
            ["98765 43211", "098765 43211", "+91 98765-43211", "91 98765 43211", "00919876543211"];
        for phone in whole {
            for (path, who) in deeds {
                let body = json!({ who: phone, "amount_minor": 100 });
                assert_eq!(meera.move_by(phone, path, &body).0, 200, "{path} {phone}");
            }
        }
        assert_eq!(balance(bank, &to), 500);
        // The portal gets the bank's time zone for displaying times.
        assert_eq!(meera.read("/v1/me")["time_zone"], bank.read("/v1/days")["time_zone"]);
        assert_ne!(meera.read("/v1/me")["customer"], asha.read("/v1/me")["customer"]);
        // Staff can search by a partial phone number.
        assert_eq!(bank.read("/v1/holders?phone=765%2043211")["holders"][0]["name"], "Ravi");
    });
}
