//! Builds `pages.json`: test vectors for browser wallets' payment requests and their signed
//! requests to the bank.

use super::json::hex;
use super::world::{self, amount, payee, sealing, signing, text};
use hundi_ledger::codec::List;
use hundi_ledger::device_request::DeviceRequest;
use hundi_ledger::id::{NetworkId, RequestId, Serial};
use hundi_ledger::join::JoiningDevice;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::{VERSION, sign};
use hundi_ledger::request::{PaymentRequest, REQUEST_VERSION};
use serde_json::{Value, json};

const ORIGIN: &str = "https://pay.example.org";

pub(crate) fn build(network: &NetworkId) -> Value {
    json!({
        "named_requests": [named(network)],
        "newcomers": [newcomer(network)],
        "questions": [question(network, ""), question(network, "the other device")],
    })
}

fn named(network: &NetworkId) -> Value {
    let (author, sealing) = (payee(), sealing("payee").public());
    let grant = Grant {
        version: VERSION,
        author,
        certificate: 1,
        epoch: 3,
        author_sealing: sealing,
        bank_sealing: world::sealing("bank_7").public(),
        serial: Serial(1),
        currency: Currency::new("INR").unwrap(),
        flags: 0,
        limit: amount(50_000),
        cap: amount(50_000),
        guarantee: Amount::ZERO,
        not_before: 1_700_000_000,
        expiry: 1_700_259_200,
        claim_until: 1_700_864_000,
        first_sequence: 0,
        carry_to: 40,
        unsettled_max: 10,
        penalty_percent: 10,
        penalty_floor_percent: 30,
        policy: None,
        display_name: Some(text("Ravi's Tea")),
    };
    let grant = sign(network, grant, &signing("online_7")).unwrap().into_inner();
    let request = PaymentRequest {
        version: REQUEST_VERSION,
        network: *network,
        payee: author,
        payee_sealing: sealing,
        request: RequestId([0xb1; 8]),
        currency: grant.currency,
        amount: Some(amount(12_50)),
        expires: 1_700_000_600,
        memo: text("चाय"),
        hints: List::default(),
    };
    json!({
        "grant": hex(Item::Grant(grant.clone()).encode()),
        "request": hex(request.request.0),
        "amount": 12_50,
        "expires": request.expires,
        "memo": "चाय",
        "text": request.to_named(&grant).unwrap(),
    })
}

fn newcomer(network: &NetworkId) -> Value {
    let (author, sealing, invitation) = (payee(), sealing("payee").public(), [0xc1; 16]);
    let newcomer = JoiningDevice { network: *network, author, sealing, origin: ORIGIN, invitation };
    json!({
        "author": author.to_string(),
        "sealing": hex(sealing.0),
        "origin": ORIGIN,
        "invitation": hex(invitation),
        "signature": hex(newcomer.sign(&signing("payee")).0),
        "digits": newcomer.digits(),
    })
}

fn question(network: &NetworkId, what: &str) -> Value {
    let (author, at) = (payee(), 1_700_000_123);
    let asking = DeviceRequest { network: *network, author, origin: ORIGIN, what, at };
    json!({
        "author": author.to_string(),
        "origin": ORIGIN,
        "what": what,
        "at": at,
        "signature": hex(asking.sign(&signing("payee")).0),
    })
}
