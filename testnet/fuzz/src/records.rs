//! Fuzz targets for the ledger's decoders. Every record must have exactly one encoding.

use crate::world;
use hundi_ledger::body::Plaintext;
use hundi_ledger::codec;
use hundi_ledger::cover::Cover;
use hundi_ledger::id::Hash;
use hundi_ledger::limits::ITEM_BYTES_MAX;
use hundi_ledger::mail::{self, Dispatch, Notice};
use hundi_ledger::offer::Offer;
use hundi_ledger::record::Signed;
use hundi_ledger::record::clearing::Clearing;
use hundi_ledger::record::entry::{Entry, Kind};
use hundi_ledger::record::item::Item;
use hundi_ledger::record::network::Network;
use hundi_ledger::record::proof::Proof;
use hundi_ledger::record::receipt::{STATEMENT_BYTES, Statement};
use hundi_ledger::request::PaymentRequest;
use hundi_ledger::seal;
use hundi_ledger::sign::Verifier;
use hundi_ledger::voucher::Code;

/// Checks that a decoded item re-encodes to the same bytes, and that verifying it does not panic.
pub(crate) fn item(bytes: &[u8]) {
    let world = world::world();
    let Ok(item) = Item::decode(&world.network.id(), bytes) else { return };
    assert_eq!(item.encode(), bytes);
    assert!(bytes.len() <= ITEM_BYTES_MAX);
    let (id, subject) = (item.id(), item.subject());
    let again = Item::decode(&world.network.id(), bytes);
    assert!(again.is_ok_and(|again| (again.id(), again.subject()) == (id, subject)));
    let _ = world.trust.verify(item);
}

/// Checks that a decoded network definition re-encodes to the same bytes.
pub(crate) fn network(bytes: &[u8]) {
    if let Ok(network) = Network::decode(bytes) {
        assert_eq!(network.encode(), bytes);
        assert!(Network::new(network.definition().clone()).is_ok_and(|same| same == network));
    }
}

/// Checks that a decoded double-spend proof holds two headers that contradict each other in both
/// directions.
pub(crate) fn proof(bytes: &[u8]) {
    let network = world::world().network.id();
    let Ok(proof) = Proof::decode(&network, bytes) else { return };
    assert_eq!(proof.encode(), bytes);
    let [a, b] = proof.claims();
    assert!(a.contradicts(b) && b.contradicts(a) && !a.contradicts(a));
    let _ = proof.verify();
}

/// Checks that a decoded entry re-encodes to the same bytes, and that decrypting any body does not
/// panic. A body that the payee decrypts must give the same result with its content key.
pub(crate) fn entry(bytes: &[u8]) {
    let world = world::world();
    let network = world.network.id();
    let Ok(entry) = Entry::decode(&network, bytes) else { return };
    assert_eq!(entry.encode(), bytes);
    let (header, body) = (entry.header(), entry.body());
    let key = seal::content_key(&network, &world.bank_and_payer, &header.head());
    if let Ok(opened) = seal::open(&network, header, body, &key) {
        let plaintext = Plaintext::decode(header.kind, &opened.plaintext.encode());
        assert!(plaintext.is_ok_and(|plaintext| plaintext == opened.plaintext));
    }
    if let Ok(opened) = seal::open_as_payee(&network, header, body, &world.payee_and_payer) {
        let again = seal::open(&network, header, body, &opened.key);
        assert!(again.is_ok_and(|again| again == opened));
    }
}

/// Checks that a decoded plaintext re-encodes to the same bytes. The first byte selects the entry
/// kind.
pub(crate) fn plaintext(bytes: &[u8]) {
    let Some((kind, bytes)) = bytes.split_first() else { return };
    if let Ok(plaintext) = Plaintext::decode(Kind(*kind), bytes) {
        assert_eq!(plaintext.encode(), bytes);
    }
    if let Ok(statement) = codec::decode::<Statement>(bytes, STATEMENT_BYTES) {
        assert_eq!(codec::encode(&statement), bytes);
    }
}

/// Checks that a receipt that the bank can decrypt gives the same statement with the entry's
/// content key, which the payer holds.
pub(crate) fn receipt(bytes: &[u8]) {
    let world = world::world();
    let network = world.network.id();
    let tagged = [&[8], bytes].concat();
    let Ok(Item::Receipt(receipt)) = Item::decode(&network, &tagged) else { return };
    assert_eq!(receipt.encode(), bytes);
    if let Some((statement, key)) =
        seal::receipt::open_as_bank(&network, &receipt, &world.bank_and_payee)
    {
        assert_eq!(seal::receipt::open(&network, &receipt, &key), Some(statement));
    }
}

/// Checks that a decoded interbank clearing record re-encodes to the same bytes, and that verifying
/// it does not panic.
pub(crate) fn clearing(bytes: &[u8]) {
    let trust = &world::world().trust;
    let Ok(clearing) = Signed::<Clearing>::decode(&trust.network().id(), bytes) else { return };
    assert_eq!(clearing.encode(), bytes);
    assert!(clearing.total() > 0);
    let _ = trust.verify_record(clearing, &mut Verifier::default());
}

/// Checks that a decoded cover re-encodes to the same bytes, never has more room than its terms
/// allow, and fails verification.
pub(crate) fn cover(bytes: &[u8]) {
    let trust = &world::world().trust;
    let Ok(cover) = Signed::<Cover>::decode(&trust.network().id(), bytes) else { return };
    assert_eq!(cover.encode(), bytes);
    let room = cover.room(Some(&cover.device.key), cover.used_by.iter().copied());
    assert!(room <= cover.terms.ceiling.min(cover.terms.per_payer));
    // The fixture's bank has signed no cover.
    assert!(Cover::verify(bytes, trust, &cover.device).is_none());
}

/// Checks that decoded mail and its contents re-encode to the same bytes, and that mail which
/// nobody has signed fails verification.
pub(crate) fn mail(bytes: &[u8]) {
    let (world, limit) = (world::world(), mail::CONTENTS_BYTES_MAX);
    if let Ok(dispatch) = codec::decode::<Dispatch>(bytes, limit) {
        assert_eq!(codec::encode(&dispatch), bytes);
    }
    if let Ok(notice) = codec::decode::<Notice>(bytes, limit) {
        assert_eq!(codec::encode(&notice), bytes);
    }
    let Ok(page) = mail::decode(&world.network.id(), bytes) else { return };
    assert_eq!(page.encode(), bytes[1..]);
    assert!(page.open::<Notice>(&world.network.id(), &world.bank_and_payee).is_none());
    assert!(mail::verify(page, &world.trust, &mut Verifier::default()).is_err());
}

/// Checks that a decoded payment offer re-encodes to the same bytes, and fuzzes the items in it.
pub(crate) fn offer(bytes: &[u8]) {
    let world = world::world();
    let network = world.network.id();
    let Ok(offer) = Offer::decode(bytes) else { return };
    assert_eq!(offer.encode(), bytes);
    for record in offer.records.iter() {
        item(record);
    }
    item(&offer.entry);
    if let Some(previous) = offer.previous {
        let id: Hash = previous.header.id(&network);
        if let Ok(verified) = previous.verify(&network) {
            assert_eq!(verified.header.id(&network), id);
        }
    }
}

/// Checks that a parsed payment request survives a round trip through its URI.
pub(crate) fn request(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else { return };
    let Ok(request) = PaymentRequest::parse(text) else { return };
    let again = PaymentRequest::parse(&request.to_uri());
    assert!(again.is_ok_and(|again| again == request));
}

/// Checks that a parsed voucher code survives a round trip through its text, and fails
/// verification.
pub(crate) fn voucher(bytes: &[u8]) {
    let world = world::world();
    let network = world.network.id();
    let Ok(code) = Code::read(&network, &String::from_utf8_lossy(bytes)) else { return };
    assert_eq!(Code::read(&network, &code.text()).as_ref(), Ok(&code));
    // The fixture's bank has signed no vouchers.
    assert!(code.verify(&world.trust, world.payer.bank).is_err());
}
