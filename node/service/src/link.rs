//! Payment link parsing for pasted text. The link or code may be quoted, embedded in a message or
//! split across lines.

use hundi_ledger::id::NetworkId;
use hundi_ledger::request::named::{self, NamedRequest, ReadRequestError};

/// Lower-case prefixes that start a payment request. Neither occurs inside one.
const PREFIXES: [&str; 2] = ["pay=", "hundi:"];

fn is_request_char(character: char) -> bool {
    character.is_ascii_alphanumeric() || "-_=:".contains(character)
}

/// Parses the last payment request in `text`. A request without a name takes the payee's
/// bank-signed name from a named request directly before it, as in `pay=…#HUNDI:…`.
///
/// # Errors
/// Fails if `text` contains no valid request for this network.
pub fn read(text: &str, network: &NetworkId) -> Result<NamedRequest, ReadRequestError> {
    let mut found = read_last(text, network)?;
    if found.grant.is_none()
        && let Some((before, _)) = text.rsplit_once('#')
    {
        let card = read_last(before, network).ok().and_then(|named| named.grant);
        found.grant = card.filter(|card| card.author == found.request.payee);
    }
    Ok(found)
}

fn read_last(text: &str, network: &NetworkId) -> Result<NamedRequest, ReadRequestError> {
    let lower = text.to_ascii_lowercase();
    let Some(begin) = PREFIXES.iter().filter_map(|it| lower.rfind(it)).max() else {
        return named::read(text, network);
    };
    let rest = &text[begin..];
    let word = rest.split(|character| !is_request_char(character)).next().unwrap_or_default();
    named::read(word, network).or_else(|error| {
        // Retry without whitespace, in case an email client wrapped the link.
        let lines = rest.chars().filter(|character| !character.is_whitespace());
        let whole: String = lines.take_while(|character| is_request_char(*character)).collect();
        named::read(&whole, network).map_err(|_| error)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_ledger::codec::{List, Text};
    use hundi_ledger::id::{AuthorId, BankNumber, PublicKey, RequestId, SealingKey};
    use hundi_ledger::money::Currency;
    use hundi_ledger::request::{PaymentRequest, REQUEST_VERSION};

    #[test]
    fn payment_request_is_extracted_from_pasted_text() {
        let network = NetworkId([1; 32]);
        let request = PaymentRequest {
            version: REQUEST_VERSION,
            network,
            payee: AuthorId { bank: BankNumber(1), key: PublicKey([2; 32]) },
            payee_sealing: SealingKey([3; 32]),
            request: RequestId([4; 8]),
            currency: Currency::new("INR").unwrap(),
            amount: None,
            expires: 77,
            memo: Text::new("चाय").unwrap(),
            hints: List::default(),
        };
        let uri = request.to_uri();
        let broken = format!("{}\r\n{}", &uri[..76], &uri[76..]);
        for text in [
            uri.clone(),
            format!("  \"{uri}\""),
            format!("चाय के पैसे: https://pay.example/#{uri}. Thanks!"),
            format!("<https://pay.example/#{}>", uri.to_lowercase()),
            format!("> https://pay.example/#{broken}\n"),
        ] {
            let asked = read(&text, &network).unwrap();
            assert_eq!(asked.request, request, "{text}");
        }
        for text in ["", "chai", "pay=", "hundi:", &uri[..80]] {
            assert!(read(text, &network).is_err(), "{text}");
        }
    }
}
