//! Tests every payment method at a shop, with each side online, offline or at a village hub. Either
//! the shop's own device verifies the payment, or no money moves.

use super::{BOXES, Namespaces, Phone, admin, invite};
use hundi_kit::wait::until;
use hundi_testnet::harness::tcp_proxy::Road;
use hundi_testnet::harness::test_bank::Counter;
use hundi_testnet::harness::village::VillageBox;
use hundi_testnet::town::paths::Binaries;
use hundi_testnet::town::process::{Process, run_json};
use serde_json::{Value, json};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Link {
    Online,
    Offline,
    AtBox,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Payee {
    SaleCode,
    WallCode,
    Saved,
    /// An account ID, as typed into the customer portal.
    AccountId,
    Alias,
    Request,
    Share,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Funds {
    Limit,
    LimitInParts,
    Account,
    Delegated,
}

const PAYMENT_METHODS: [(Payee, Funds); 12] = [
    (Payee::SaleCode, Funds::LimitInParts),
    (Payee::SaleCode, Funds::Limit),
    (Payee::WallCode, Funds::Limit),
    (Payee::Saved, Funds::Limit),
    (Payee::SaleCode, Funds::Account),
    (Payee::WallCode, Funds::Account),
    (Payee::Saved, Funds::Account),
    (Payee::AccountId, Funds::Account),
    (Payee::Alias, Funds::Account),
    (Payee::SaleCode, Funds::Delegated),
    (Payee::Request, Funds::Account),
    (Payee::Share, Funds::Account),
];
const PRICE: u64 = 300;
/// A price above half the offline limit. The limit consists of two spending grants, and this
/// payment needs both.
const PRICE_IN_PARTS: u64 = 55_000;

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("not a string: {value}"))
}

/// A phone with a customer login, whose connection to the bank can be cut.
struct Party {
    phone: Phone,
    road: Road,
    account: Value,
    token: Value,
}

impl Party {
    fn join(bank: &Counter, name: &str) -> Self {
        let road = Road::new(bank.people().unwrap()).unwrap();
        let mut settings = Phone::joined(bank, name).kill();
        settings["bank_address"] = json!(road.from.to_string());
        let phone = Phone::start(settings);
        let token = phone.post("/v1/logins/device", json!({}))["token"].take();
        Self { account: phone.account()["account"].take(), token, phone, road }
    }

    fn connect(&self, link: Link, village: &str) {
        let boxes = if link == Link::AtBox { json!([village]) } else { json!([]) };
        self.phone.post("/v1/boxes", json!({ "boxes": boxes }));
        if link != Link::Online {
            self.road.close();
        }
        until("the links match", || {
            let status = self.phone.get("/v1/phone");
            status["online"] == (link == Link::Online) && status["boxes"] == boxes
        });
    }

    /// Calls the customer API. Returns the response body or the error.
    fn bank(&self, path: &str, key: &str, order: Value) -> Value {
        let call = json!({ "path": path, "token": self.token, "key": key, "order": order });
        outcome(self.phone.call("/v1/counter", call))
    }

    fn pay(&self, to: &Value, key: &str) -> Value {
        self.bank("/v1/payments", key, json!({ "to": to, "amount_minor": PRICE }))
    }

    fn accept(&self, request: &Value) -> Value {
        self.bank(&format!("/v1/requests/{}/accept", text(request)), "accept", json!({}))
    }

    fn receipt(&self, payment: &Value) -> Value {
        self.bank(&format!("/v1/payments/{}/receipt", text(&payment["id"])), "read", Value::Null)
    }

    fn verify(&self, code: &str) -> Value {
        outcome(self.phone.call("/v1/receipts/verify", json!({ "text": code })))
    }

    /// Opens a shared bill with one share per payer.
    fn split(&self, payers: &[&Self]) {
        let shares: Vec<_> =
            payers.iter().map(|it| json!({ "from": it.account, "amount_minor": PRICE })).collect();
        let bill = json!({ "reference": self.account, "to": self.account, "shares": shares });
        self.phone.online("/v1/holds", "bill", &bill);
    }

    fn first_request(&self) -> Value {
        self.phone.post("/v1/account/requests", json!({}))["requests"][0]["id"].take()
    }
}

fn outcome(mut response: Value) -> Value {
    let field = if response["refused"].is_null() { "answer" } else { "refused" };
    response[field].take()
}

#[test]
#[ignore = "browser: needs page, netns"]
fn shop_verifies_every_payment_method_online_offline_and_via_hub() {
    Namespaces::run("till", |street| {
        let bank = Counter::open().unwrap();
        let village = street.at_box(|| VillageBox::start(&bank, BOXES[0], &[]));
        let owner = Party::join(&bank, "Owner");
        let links = [Link::Online, Link::Offline, Link::AtBox];
        for payer in links {
            for shop in links {
                pay_in_every_way(&bank, &owner, &village.name, [payer, shop]);
            }
        }
    });
}

fn pay_in_every_way(
    bank: &Counter,
    owner: &Party,
    village: &str,
    [payer_link, shop_link]: [Link; 2],
) {
    let [payer, shop] = ["Asha", "Ravi"]
        .map(|name| Party::join(bank, &format!("{name} {payer_link:?} {shop_link:?}")));
    let wall = shop.phone.post("/v1/requests", json!({ "standing": true }))["uri"].take();
    let contact =
        json!({ "author": shop.phone.get("/v1/status")["author"], "name": "Tea", "link": wall });
    let saved = payer.phone.post("/v1/account/contacts", json!({ "about": contact.to_string() }));
    shop.split(&[&payer]);
    let share = payer.first_request();
    let request = shop.bank(
        "/v1/requests",
        "request",
        json!({ "from": payer.account, "amount_minor": PRICE }),
    );
    let alias = shop.phone.online("/v1/aliases", "alias", &json!({}));
    let policy = json!({ "payment_max_minor": PRICE, "day_max_minor": PRICE });
    let invitation = json!({ "to": payer.account, "policy": policy });
    let delegation =
        owner.phone.online("/v1/delegations", text(&payer.account), &invitation)["id"].take();
    payer.phone.online(
        &format!("/v1/delegations/{}/accept", text(&delegation)),
        "join",
        &json!({}),
    );
    payer.connect(payer_link, village);
    shop.connect(shop_link, village);

    let mut verified = Vec::new();
    for (payee, funds) in PAYMENT_METHODS {
        let row = format!("{payer_link:?}-{shop_link:?}-{payee:?}-{funds:?}");
        let price = if funds == Funds::LimitInParts { PRICE_IN_PARTS } else { PRICE };
        let to = match payee {
            Payee::SaleCode => shop.phone.request(price),
            Payee::WallCode => wall.clone(),
            Payee::Saved => saved["contacts"][0]["link"].clone(),
            Payee::AccountId => shop.account.clone(),
            Payee::Alias => alias["handle"].clone(),
            Payee::Request => request["id"].clone(),
            Payee::Share => share.clone(),
        };
        if matches!(funds, Funds::Limit | Funds::LimitInParts) {
            let order =
                json!({ "uri": to, "amount_minor": price, "again": payee != Payee::SaleCode });
            let received = pay_from_limit(&payer.phone, &shop.phone, order, &row);
            assert_eq!(received["amount_minor"], price, "{row}");
            assert_eq!(received["parts"][1].is_string(), funds == Funds::LimitInParts, "{row}");
            continue;
        }
        let paid = match payee {
            Payee::Request | Payee::Share => payer.accept(&to),
            _ if funds == Funds::Delegated => {
                let order = json!({ "to": to, "amount_minor": price, "delegation": delegation });
                payer.bank("/v1/payments", &row, order)
            }
            _ => payer.pay(&to, &row),
        };
        assert_eq!(paid["id"].is_string(), payer_link == Link::Online, "{row}: {paid}");
        if payer_link == Link::Online {
            let receipt = shop.verify(text(&payer.receipt(&paid)["code"]));
            assert_eq!(receipt["amount_minor"], price, "{row}: {receipt}");
            assert_eq!(receipt["pays_request"], payee == Payee::SaleCode, "{row}");
            assert_eq!(receipt["is_shared"], false, "{row}");
            verified.push([receipt["payment"].clone(), receipt["time"].clone()]);
        }
    }

    // The bank later lists exactly these payments under the same IDs, so none is counted twice.
    let list: Value =
        bank.client().get(&format!("/v1/accounts/{}/payments", text(&shop.account))).unwrap();
    let online =
        list["payments"].as_array().unwrap().iter().rev().filter(|it| it["other"].is_null());
    assert_eq!(online.map(|it| [it["id"].clone(), it["at"].clone()]).collect::<Vec<_>>(), verified);
}

/// Pays from the offline limit, scans the payer's QR codes at the shop, and returns the shop's view
/// of the payment.
fn pay_from_limit(payer: &Phone, shop: &Phone, order: Value, row: &str) -> Value {
    let path = format!("/v1/payments/{}", text(&payer.post("/v1/payments", order)["id"]));
    until(row, || {
        for code in payer.get(&format!("{path}/codes"))["codes"].as_array().unwrap() {
            shop.post("/v1/codes", json!({ "text": code }));
        }
        matches!(
            shop.call(&path, Value::Null)["answer"]["state"].as_str(),
            Some("received" | "settled")
        )
    });
    shop.get(&path)
}

#[test]
#[ignore = "quick: needs page"]
fn only_shop_that_was_paid_can_verify_receipt() {
    let mut bank = Counter::open().unwrap();
    let [asha, ravi, lata] = ["Asha", "Ravi", "Lata"].map(|name| Party::join(&bank, name));
    let paid = asha.pay(&ravi.phone.request(PRICE), "sale");
    let receipt = asha.receipt(&paid);
    let code = text(&receipt["code"]);
    assert!(code.len() <= 224, "it must fit a version 7 QR code: {}", code.len());
    let pasted =
        format!("My receipt: \"{}\r\n> {}\". Thanks", &code[..60], code[60..].to_lowercase());
    assert_eq!(ravi.verify(&pasted)["name"], "Asha");
    assert_eq!(lata.receipt(&paid)["code"], "no-payment");
    assert_eq!(lata.verify(code)["code"], "receipt-other-payee");
    for at in 0..code.len() {
        let letter = if &code[at..=at] == "A" { "Q" } else { "A" };
        assert!(
            ravi.verify(&[&code[..at], letter, &code[at + 1..]].concat())["payment"].is_null(),
            "{at}"
        );
        assert_eq!(ravi.verify(&code[..at])["code"], "receipt-unreadable");
    }

    let refunds = format!("/v1/payments/{}/refunds", text(&paid["id"]));
    let refund = ravi.bank(&refunds, "refund", json!({ "amount_minor": 1 }));
    assert_eq!(asha.receipt(&paid)["code"], "returned");
    assert_eq!(ravi.receipt(&json!({ "id": refund["refund"] }))["code"], "no-receipt");

    ravi.split(&[&asha, &lata]);
    let first = asha.accept(&asha.first_request());
    assert_eq!(asha.receipt(&first)["code"], "held");
    let last = lata.accept(&lata.first_request());
    let bill = ravi.verify(text(&lata.receipt(&last)["code"]));
    assert_eq!(bill["amount_minor"], 2 * PRICE);

    // The shop is offline while the bank rotates its signing key. A receipt for a share of the
    // split bill must still verify as the same payment.
    ravi.road.close();
    bank.close().unwrap();
    let gateway = Binaries::find().unwrap().gateway;
    run_json::<Value>(&gateway, &bank.dir().join("bank"), &["key", "rotate", "settle"]).unwrap();
    bank.reopen().unwrap();
    until("the bank answers", || asha.receipt(&first)["amount_minor"].is_u64());
    assert_eq!(ravi.verify(text(&asha.receipt(&first)["code"]))["payment"], bill["payment"]);
}

#[test]
#[ignore = "quick: needs page"]
fn cli_accepts_receipt_once_for_matching_sale() {
    let mut bank = Counter::open().unwrap();
    let asha = Party::join(&bank, "Asha");
    let (hundi, dir) = (Binaries::find().unwrap().hundi, bank.dir().join("laptop"));
    let run = |args: &[&str]| run_json::<Value>(&hundi, &dir, args).map_err(|it| it.to_string());
    let joined = run(&["join", &invite(&bank, "Ravi")]).unwrap();
    admin(&bank, "/v1/invitations/confirm", &json!({ "digits": joined["digits"] }));
    let args = ["--no-mdns", "--listen", "127.0.0.1:0"].map(str::to_owned);
    let _laptop = Process::start(&hundi, &dir, &bank.dir().join("laptop.log"), &args).unwrap();
    until("it has a limit", || run(&["balance"]).unwrap()["left_minor"] == 100_000);
    let [sale, other] = [(); 2].map(|()| run(&["request", "3"]).unwrap()["uri"].take());
    let receipt = run(&["receipt", text(&asha.pay(&sale, "sale")["id"])]).unwrap();
    bank.close().unwrap();
    let accept = |sale: &Value| run(&["receipt", text(&receipt["code"]), "--request", text(sale)]);
    assert!(accept(&other).is_err());
    assert_eq!(accept(&sale).unwrap()["amount_minor"], PRICE);
    assert!(accept(&sale).is_err());
}

#[test]
#[ignore = "quick: needs page"]
fn two_offline_tills_never_both_accept_one_receipt() {
    let mut bank = Counter::open().unwrap();
    let [asha, front] = ["Asha", "Ravi"].map(|name| Party::join(&bank, name));
    let (hundi, dir) = (Binaries::find().unwrap().hundi, bank.dir().join("back"));
    let back = |args: &[&str]| run_json::<Value>(&hundi, &dir, args).map_err(|it| it.to_string());
    let invitation = json!({ "account": front.account, "limit_minor": 100_000 });
    let invited = admin(&bank, "/v1/invitations", &invitation);
    let joined = back(&["join", text(&invited["url"])]).unwrap();
    admin(&bank, "/v1/invitations/confirm", &json!({ "digits": joined["digits"] }));
    let args = ["--no-mdns", "--listen", "127.0.0.1:0"].map(str::to_owned);
    let _back = Process::start(&hundi, &dir, &bank.dir().join("back.log"), &args).unwrap();
    until("it has a limit", || back(&["balance"]).unwrap()["left_minor"] == 100_000);
    let wall = front.phone.post("/v1/requests", json!({ "standing": true }))["uri"].take();
    let sale = back(&["request", "3"]).unwrap()["uri"].take();
    let [of_wall, of_sale, of_number] =
        [(&wall, "wall"), (&sale, "sale"), (&front.account, "number")]
            .map(|(to, key)| asha.receipt(&asha.pay(to, key))["code"].take());
    bank.close().unwrap();
    let accept_at_back = |code: &Value| back(&["receipt", text(code)]);

    assert_eq!(front.verify(text(&of_wall))["is_shared"], false);
    assert!(accept_at_back(&of_wall).unwrap_err().contains("another shop or till"));

    assert_eq!(front.verify(text(&of_sale))["code"], "receipt-other-payee");
    assert_eq!(accept_at_back(&of_sale).unwrap()["amount_minor"], PRICE);

    assert_eq!(front.verify(text(&of_number))["is_shared"], true);
    assert!(accept_at_back(&of_number).unwrap_err().contains("your other devices:"));
    assert!(accept_at_back(&of_number).unwrap_err().contains("shown here before"));
}

#[test]
#[ignore = "quick: needs page"]
fn withdrawn_request_takes_no_online_payment() {
    let bank = Counter::open().unwrap();
    let [asha, ravi] = ["Asha", "Ravi"].map(|name| Party::join(&bank, name));
    let [told, offline] =
        [(); 2].map(|()| ravi.phone.post("/v1/requests", json!({ "amount_minor": PRICE })));
    let withdraw = |sale: &Value| {
        ravi.phone.post("/v1/requests/withdraw", json!({ "request": sale["request"] }))
    };
    withdraw(&told);
    assert_eq!(asha.pay(&told["uri"], "late")["code"], "request-over");
    ravi.road.close();
    assert!(withdraw(&offline)["paid"].is_null());
}

#[test]
#[ignore = "quick: needs page"]
fn shop_timestamps_sale_with_own_clock() {
    let mut bank = Counter::open().unwrap();
    let [asha, ravi] = ["Asha", "Ravi"].map(|name| Phone::joined(&bank, name));
    bank.close().unwrap();
    let settings = asha.kill();
    super::store_clock_offset(&bank, "Asha", -3_600_000);
    let asha = Phone::start(settings);
    let sale = ravi.post("/v1/requests", json!({ "amount_minor": PRICE, "expires_s": 86_400 }));
    let received = pay_from_limit(&asha, &ravi, json!({ "uri": sale["uri"] }), "it is paid");
    let sent = asha.get(&format!("/v1/payments/{}", text(&received["id"])));
    assert!(received["time"].as_u64() < sent["time"].as_u64(), "{received} {sent}");
}
