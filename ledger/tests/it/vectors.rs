//! Checks the ledger against the test vectors in `docs/vectors`. These tests only read the files;
//! the `vectors` example generates them.

pub(crate) mod build;
mod clearing;
pub(crate) mod crafted;
mod invalid;
pub(crate) mod json;
mod message_json;
pub(crate) mod messages;
mod pages;
mod payments;
mod refused;
mod sessions;
pub(crate) mod symbols;
pub(crate) mod world;

use hundi_ledger::body::Plaintext;
use hundi_ledger::codec::{self, DecodeError};
use hundi_ledger::device_request::DeviceRequest;
use hundi_ledger::id::{Hash, NetworkId, PublicKey, SealingKey, Signature};
use hundi_ledger::join::JoiningDevice;
use hundi_ledger::limits::CLEARED_AT_ONCE_MAX;
use hundi_ledger::money::Amount;
use hundi_ledger::record::Signed;
use hundi_ledger::record::bulletin::freezes_digest;
use hundi_ledger::record::checkpoint::tag;
use hundi_ledger::record::clearing::{ClearedPayment, Clearing};
use hundi_ledger::record::entry::{Header, Kind, body_hash};
use hundi_ledger::record::item::Item;
use hundi_ledger::record::network::Network;
use hundi_ledger::record::receipt::{STATEMENT_BYTES, Statement};
use hundi_ledger::replica::Key;
use hundi_ledger::request::named;
use hundi_ledger::seal::{self, ContentKey, OpenError, SealingSecret};
use hundi_ledger::sign::{self, KeyError, SecretKey, Verifier};
use hundi_ledger::trust::{Trust, VerifyError};
use serde_json::Value;

pub(crate) fn file(name: &str) -> Value {
    let path = format!("{}/../docs/vectors/{name}", env!("CARGO_MANIFEST_DIR"));
    let text = std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{path}: {error}"));
    serde_json::from_str(&text).unwrap()
}

pub(crate) fn rows(value: &Value) -> &[Value] {
    value.as_array().unwrap()
}

pub(crate) fn array<const N: usize>(value: &Value) -> [u8; N] {
    json::unhex(value).try_into().unwrap()
}

pub(crate) fn network() -> Network {
    Network::decode(&json::unhex(&file("network.json")["bytes"])).unwrap()
}

/// Returns a trust store for the test vectors' network that holds all of its certificates.
pub(crate) fn trust() -> Trust {
    let mut trust = Trust::new(network());
    for (_, certificate) in world::certificates(&network().id()) {
        assert!(trust.insert(certificate));
    }
    trust
}

#[test]
fn vector_files_match_generator_output() {
    for (name, built) in build::files() {
        assert!(file(name) == built, "{name} differs: the encoding changed, or the file did");
    }
}

#[test]
fn browser_wallet_messages_match_vectors() {
    let (file, network) = (file("pages.json"), network().id());
    for row in rows(&file["named_requests"]) {
        let link = format!("https://pay.example.org/#{}", row["text"].as_str().unwrap());
        let asked = named::read(&link, &network).unwrap();
        let grant = Item::Grant(asked.grant.unwrap());
        assert_eq!(grant.encode(), json::unhex(&row["grant"]));
        assert_eq!(asked.request.request.0, array(&row["request"]));
        assert_eq!(asked.request.amount.unwrap().minor(), row["amount"]);
        assert_eq!(*asked.request.memo, *row["memo"].as_str().unwrap());
    }
    for row in rows(&file["newcomers"]) {
        let newcomer = JoiningDevice {
            network,
            author: row["author"].as_str().unwrap().parse().unwrap(),
            sealing: SealingKey(array(&row["sealing"])),
            origin: row["origin"].as_str().unwrap(),
            invitation: array(&row["invitation"]),
        };
        newcomer.verify(&Signature(array(&row["signature"]))).unwrap();
        assert_eq!(newcomer.digits(), row["digits"]);
    }
    for row in rows(&file["questions"]) {
        let asking = DeviceRequest {
            network,
            author: row["author"].as_str().unwrap().parse().unwrap(),
            origin: row["origin"].as_str().unwrap(),
            what: row["what"].as_str().unwrap(),
            at: row["at"].as_u64().unwrap(),
        };
        asking.verify(&Signature(array(&row["signature"]))).unwrap();
    }
}

#[test]
fn keys_and_network_match_vectors() {
    let keys = file("keys.json");
    for row in rows(&keys["signing"]) {
        let key = SecretKey::from_seed(&array(&row["seed"]));
        assert_eq!(key.public().0, array(&row["public"]));
        assert_eq!(sign::check_key(&key.public()), Ok(()));
    }
    for row in rows(&keys["sealing"]) {
        let key = SealingSecret::from_bytes(&array(&row["secret"]));
        assert_eq!(key.public().0, array(&row["public"]));
    }
    let row = file("network.json");
    assert_eq!(network().id().0, array(&row["id"]));
    assert_eq!(json::definition(network().definition()), row["fields"]);
    assert_eq!(network().encode(), json::unhex(&row["bytes"]));
}

#[test]
fn record_vectors_verify_and_round_trip() {
    let (network, trust) = (network().id(), trust());
    let records = file("records.json");
    for row in rows(&records) {
        let name = &row["name"];
        let bytes = json::unhex(&row["item"]);
        let item = Item::decode(&network, &bytes).unwrap_or_else(|e| panic!("{name}: {e}"));
        let (kind, fields) = json::item(&item);
        assert_eq!((kind, &fields), (row["kind"].as_str().unwrap(), &row["fields"]), "{name}");
        assert_eq!(item.id().0, array(&row["id"]), "{name}");
        assert_eq!(item.encode(), bytes, "{name}");
        assert_eq!(Key::of_encoded(&network, &bytes), Some(Key::of(&item)), "{name}");
        trust.verify(item).unwrap_or_else(|e| panic!("{name}: {e}"));
    }
    let kinds: std::collections::BTreeSet<&str> =
        rows(&records).iter().map(|row| row["kind"].as_str().unwrap()).collect();
    assert_eq!(kinds.len(), 8, "one record of every kind at least");
}

#[test]
fn hashes_match_vectors() {
    let (network, file) = (network().id(), file("hashes.json"));
    for row in rows(&file["checkpoint_tags"]) {
        assert_eq!(tag(&array(&row["salt"]), &Hash(array(&row["hash"]))), array(&row["tag"]));
    }
    for row in rows(&file["bodies"]) {
        assert_eq!(body_hash(&network, &json::unhex(&row["body"])).0, array(&row["body_hash"]));
    }
    for row in rows(&file["freezes_digests"]) {
        let mut ids: Vec<Hash> = rows(&row["ids"]).iter().map(|id| Hash(array(id))).collect();
        assert_eq!(freezes_digest(&network, ids.clone()).0, array(&row["digest"]));
        ids.reverse();
        assert_eq!(freezes_digest(&network, ids).0, array(&row["digest"]), "order is no matter");
    }
}

fn header_of(network: &NetworkId, head: &[u8], body: &[u8]) -> Header {
    let bytes = [head, &body_hash(network, body).0].concat();
    codec::decode(&bytes, bytes.len()).unwrap()
}

#[test]
fn body_and_receipt_vectors_decrypt() {
    let (network, file) = (network().id(), file("sealing.json"));
    let payee = world::sealing("payee").agree(&world::sealing("payer").public()).unwrap();
    for row in rows(&file["bodies"]) {
        let body = json::unhex(&row["body"]);
        let header = header_of(&network, &json::unhex(&row["head"]), &body);
        let key = ContentKey::from_bytes(array(&row["content_key"]));
        assert_eq!(world::bank_content_key(&network, &header), key, "what the bank derives");
        let opened = seal::open(&network, &header, &body, &key).unwrap();
        assert_eq!(json::plaintext(&opened.plaintext), row["plaintext_fields"]);
        assert_eq!(opened.plaintext.encode(), json::unhex(&row["plaintext"]));
        let as_payee = seal::open_as_payee(&network, &header, &body, &payee);
        if header.kind == Kind::GRANT_REQUEST {
            assert_eq!(as_payee, Err(OpenError::NotForReader));
        } else {
            assert_eq!(as_payee, Ok(opened));
        }
    }
    let bank = world::sealing("bank_1").agree(&world::sealing("payee").public()).unwrap();
    for row in rows(&file["receipts"]) {
        let item = Item::decode(&network, &json::unhex(&row["item"])).unwrap();
        let Item::Receipt(receipt) = item else { panic!("a receipt") };
        let (statement, key) = seal::receipt::open_as_bank(&network, &receipt, &bank).unwrap();
        assert_eq!(json::statement(&statement), row["statement_fields"]);
        assert_eq!(codec::encode(&statement), json::unhex(&row["statement"]));
        assert_eq!(key.to_bytes(), array(&row["content_key"]), "disclosed");
        assert_eq!(seal::receipt::open(&network, &receipt, &key), Some(statement));
    }
    for row in rows(&file["refused_public_keys"]) {
        let key = hundi_ledger::id::SealingKey(array(&row["public"]));
        assert!(world::sealing("payer").agree(&key).is_err(), "{}", row["name"]);
    }
}

#[test]
fn invalid_body_vectors_fail_to_decrypt() {
    let (network, file) = (network().id(), file("sealing.json"));
    for row in rows(&file["refused_bodies"]) {
        let body = json::unhex(&row["body"]);
        let header = header_of(&network, &json::unhex(&row["head"]), &body);
        let reader = row["reader"].as_str().unwrap();
        let result = if reader == "bank" {
            seal::open(&network, &header, &body, &world::bank_content_key(&network, &header))
        } else {
            let shared = world::sealing(reader).agree(&world::sealing("payer").public()).unwrap();
            seal::open_as_payee(&network, &header, &body, &shared)
        };
        let error = match row["error"].as_str().unwrap() {
            "commitment" => OpenError::Commitment,
            "malformed" => OpenError::Malformed,
            "not for reader" => OpenError::NotForReader,
            other => panic!("{other}"),
        };
        assert_eq!(result, Err(error), "{}", row["name"]);
    }
}

#[test]
fn signature_and_key_checks_match_vectors() {
    let file = file("signatures.json");
    for row in rows(&file["signatures"]) {
        let (key, message) = (PublicKey(array(&row["key"])), Hash(array(&row["message"])));
        let signature = Signature(array(&row["signature"]));
        let valid = row["valid"].as_bool().unwrap();
        let single = sign::verify(&key, &message, &signature);
        assert_eq!(single.is_ok(), valid, "{}, single", row["name"]);
        let batch = sign::verify_batch(&[(key, message, signature)], [7; 32]);
        assert_eq!(batch.is_ok(), valid, "{}, batch", row["name"]);
    }
    for row in rows(&file["keys"]) {
        let verdict = match sign::check_key(&PublicKey(array(&row["key"]))) {
            Ok(()) => "ok",
            Err(KeyError::NotCanonical) => "not canonical",
            Err(KeyError::SmallOrder) => "small order",
            Err(KeyError::Torsion) => "torsion",
        };
        assert_eq!(row["enrolment"], verdict, "{}", row["name"]);
    }
}

fn decode_error(error: DecodeError) -> &'static str {
    match error {
        DecodeError::TooLong => "length",
        DecodeError::NotCanonical => "canonical",
        DecodeError::Version(_) => "version",
        DecodeError::Tag(_) => "tag",
        DecodeError::Rule(_) => "rule",
    }
}

/// Returns the step (`decode` or `verify`) and error label with which `bytes` are rejected, or
/// `None` if they are accepted. `input` names the type to decode.
fn refusal(trust: &Trust, input: &str, bytes: &[u8]) -> Option<(&'static str, &'static str)> {
    let plaintext = |kind| Plaintext::decode(kind, bytes).err();
    let decoded = match input {
        "item" => match Item::decode(&trust.network().id(), bytes) {
            Err(error) => Some(error),
            Ok(item) => {
                let error = match trust.verify(item).err()? {
                    VerifyError::UnknownBank(_) => "bank",
                    VerifyError::UnknownCertificate { .. } => "certificate",
                    VerifyError::Role { .. } => "role",
                    VerifyError::Rule(_) => "time",
                    VerifyError::Signature(_) => "signature",
                };
                return Some(("verify", error));
            }
        },
        "network" => Network::decode(bytes).err(),
        "payment plaintext" => plaintext(Kind::PAYMENT),
        "refund plaintext" => plaintext(Kind::REFUND),
        "grant request plaintext" => plaintext(Kind::GRANT_REQUEST),
        "statement" => codec::decode::<Statement>(bytes, STATEMENT_BYTES).err(),
        other => panic!("{other}"),
    };
    decoded.map(|error| ("decode", decode_error(error)))
}

#[test]
fn invalid_vectors_fail_with_expected_error() {
    let trust = trust();
    let file = file("invalid.json");
    assert!(rows(&file).len() > 120);
    for row in rows(&file) {
        let input = row["input"].as_str().unwrap();
        let refused = refusal(&trust, input, &json::unhex(&row["bytes"]));
        let expected = (row["step"].as_str().unwrap(), row["error"].as_str().unwrap());
        assert_eq!(refused, Some(expected), "{}", row["name"]);
    }
}

#[test]
fn interbank_clearing_test_vectors_are_accepted_only_if_valid() {
    let (trust, file) = (trust(), file("clearing.json"));
    let network = trust.network().id();
    let bytes = json::unhex(&file["bytes"]);
    let signed = Signed::<Clearing>::decode(&network, &bytes).unwrap();
    assert_eq!(signed.id().0, array(&file["id"]));
    assert_eq!(signed.encode(), bytes);
    assert_eq!(signed.total(), 1_250 + i128::from(Amount::MAX.minor()));
    trust.verify_record(signed, &mut Verifier::default()).unwrap();
    assert_eq!(rows(&file["refused"]).len(), 6);
    for row in rows(&file["refused"]) {
        let refused = Signed::<Clearing>::decode(&network, &json::unhex(&row["bytes"]));
        assert!(matches!(refused, Err(codec::DecodeError::Rule(_))), "{}", row["name"]);
    }
}

#[test]
fn largest_interbank_clearing_record_round_trips() {
    let payments = (0..CLEARED_AT_ONCE_MAX).map(|at| {
        let mut entry = [0; 32];
        entry[..8].copy_from_slice(&(at as u64).to_be_bytes());
        ClearedPayment { entry: Hash(entry), ..clearing::cleared(1, 1) }
    });
    let longest = clearing::clearing(payments.collect());
    let network = world::network().id();
    let signed = world::by_bank(&network, longest).into_inner();
    assert_eq!(Signed::decode(&network, &signed.encode()), Ok(signed));
}
