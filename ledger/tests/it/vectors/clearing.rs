//! Builds `clearing.json`: test vectors for clearings, the signed lists of payments that one bank
//! owes another.

use super::json::hex;
use super::world;
use hundi_ledger::codec::{self, List};
use hundi_ledger::id::{BankNumber, Hash, NetworkId, PublicKey};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::VERSION;
use hundi_ledger::record::clearing::{ClearedPayment, Clearing};
use serde_json::{Value, json};

pub(crate) fn cleared(entry: u8, minor: u64) -> ClearedPayment {
    let payee = PublicKey([0x70 + entry; 32]);
    ClearedPayment { entry: Hash([entry; 32]), payee, amount: Amount::new(minor).unwrap() }
}

pub(crate) fn clearing(payments: Vec<ClearedPayment>) -> Clearing {
    Clearing {
        version: VERSION,
        bank: BankNumber(1),
        certificate: 2,
        epoch: 4,
        to: BankNumber(2),
        number: 7,
        currency: Currency::new("INR").unwrap(),
        payments: List::new(payments).unwrap(),
    }
}

pub(crate) fn build(network: &NetworkId) -> Value {
    let good = clearing(vec![cleared(1, 1_250), cleared(2, Amount::MAX.minor())]);
    let signed = world::by_bank(network, good.clone()).into_inner();
    let payments = good.payments.iter().map(|it| {
        json!({
            "entry": hex(it.entry.0), "payee": hex(it.payee.0), "amount_minor": it.amount.minor(),
        })
    });
    let fields = json!({
        "version": good.version,
        "bank": good.bank.0,
        "certificate": good.certificate,
        "epoch": good.epoch,
        "to": good.to.0,
        "number": good.number,
        "currency": good.currency.code(),
        "payments": payments.collect::<Vec<_>>(),
    });
    let broken = [
        ("to itself", Clearing { to: good.bank, ..good.clone() }),
        ("numbered 0", Clearing { number: 0, ..good.clone() }),
        ("without payments", clearing(vec![])),
        ("payments out of order", clearing(vec![cleared(2, 1), cleared(1, 1)])),
        ("one payment twice", clearing(vec![cleared(1, 1), cleared(1, 1)])),
        ("a payment of nothing", clearing(vec![cleared(1, 0)])),
    ];
    let refused = broken.map(|(name, record)| {
        // A zero signature is enough, because decoding fails before the signature is checked.
        json!({ "name": name, "bytes": hex([codec::encode(&record), vec![0; 64]].concat()) })
    });
    json!({ "fields": fields, "id": hex(signed.id().0), "bytes": hex(signed.encode()), "refused": refused })
}
