//! Parsing of links in which a bare request code follows a request that carries the payee's name,
//! as in `pay=…#HUNDI:…`.

use hundi_ledger::codec::{List, Text};
use hundi_ledger::id::{AuthorId, BankNumber, PublicKey, RequestId, SealingKey};
use hundi_ledger::record::item::Item;
use hundi_ledger::request::{PaymentRequest, REQUEST_VERSION};
use hundi_people::{Issuer, rupees};
use hundi_service::link;

const NAME: &str = "शर्मा किराना";

/// Returns a request from the payee with this seed, and its link text with the payee's bank-signed
/// name.
fn request(bank: &Issuer, seed: u8) -> (PaymentRequest, String) {
    let request = PaymentRequest {
        version: REQUEST_VERSION,
        network: bank.id(),
        payee: AuthorId { bank: BankNumber(1), key: PublicKey([seed; 32]) },
        payee_sealing: SealingKey([3; 32]),
        request: RequestId([4; 8]),
        currency: rupees(),
        amount: None,
        expires: 77,
        memo: Text::default(),
        hints: List::default(),
    };
    let grant = bank.grant(request.payee, request.payee_sealing, 0, 0);
    let card = bank.granted(grant.card(1, 1, Some(Text::new(NAME).unwrap())));
    let Ok(Item::Grant(card)) = Item::decode(&bank.id(), &card) else { panic!("not a grant") };
    let named = request.to_named(&card).unwrap();
    (request, named)
}

#[test]
fn payment_link_shows_name_only_if_certified_for_payee() {
    let bank = Issuer::new("links");
    let ((request, named), (_, other)) = (request(&bank, 1), request(&bank, 2));
    let code = request.to_uri();
    for (text, is_named) in [
        (format!("{named}#{code}"), true),
        (format!("Pay here: {named}#{code}. Thanks!"), true),
        (format!("{other}#{code}"), false),
        (format!("{}#{code}", &named[..named.len() - 9]), false),
        (format!("pay=#{code}"), false),
    ] {
        let found = link::read(&text, &bank.id()).unwrap();
        assert_eq!(found.request, request, "{text}");
        let name = found.grant.as_ref().and_then(|card| card.display_name.as_deref());
        assert_eq!(name, is_named.then_some(NAME), "{text}");
    }
    let truncated = format!("{named}#{}", &code[..code.len() - 9]);
    assert!(link::read(&truncated, &bank.id()).is_err());
}
