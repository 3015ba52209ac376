//! Payment requests with a bank-verified payee name.
//!
//! The request embeds the payee's bank-signed grant, which carries the name. An offline payer can
//! therefore identify a new payee, and notice when a fraudster has covered a shop's QR code with
//! another.
//!
//! The text form is a URL fragment: `pay=` followed by the base64url of the encoded request and a
//! four-byte checksum.

use super::{CHECK_BYTES, ParseRequestError, PaymentRequest, REQUEST_VERSION, request_checksum};
use crate::codec::{self, List, Text};
use crate::id::{NetworkId, RequestId};
use crate::limits::{ITEM_BYTES_MAX, MEMO_BYTES_MAX};
use crate::money::Amount;
use crate::record::check_version;
use crate::record::grant::Grant;
use crate::record::item::Item;
use crate::record::{Signed, VERSION};
use alloc::string::String;
use borsh::{BorshDeserialize, BorshSerialize};
use data_encoding::BASE64URL_NOPAD;
use thiserror::Error;

/// Prefix of a named request's text form.
const NAMED_PREFIX: &str = "pay=";
const BYTES_MAX: usize = ITEM_BYTES_MAX + 1024;

/// Wire form of a payment request that embeds the payee's grant. It omits the fields that can be
/// read from that grant.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct WireRequest {
    version: u8,
    network: [u8; 4],
    request: RequestId,
    amount: Option<Amount>,
    expires: u32,
    memo: Text<MEMO_BYTES_MAX>,
    grant: List<u8, ITEM_BYTES_MAX>,
}

/// A parsed payment request, with the grant that carries the payee's name if one was embedded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedRequest {
    /// The payment request.
    pub request: PaymentRequest,
    /// The payee's grant, if present. The caller must verify it before trusting the name.
    pub grant: Option<Signed<Grant>>,
}

/// The reason why scanned or pasted text cannot be paid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum ReadRequestError {
    /// The text is not a valid payment request.
    #[error(transparent)]
    Parse(#[from] ParseRequestError),
    /// The request belongs to another network.
    #[error("this request is from another network: both banks must be on the same network")]
    OtherNetwork,
}

fn network_prefix(network: &NetworkId) -> [u8; 4] {
    let [a, b, c, d, ..] = network.0;
    [a, b, c, d]
}

impl PaymentRequest {
    /// Encodes the request and its payee's grant as a `pay=` URL fragment. Connection hints are
    /// omitted, since the payer is remote. Returns `None` if the grant is too large.
    pub fn to_named(&self, grant: &Signed<Grant>) -> Option<String> {
        let sent = WireRequest {
            version: VERSION,
            network: network_prefix(&self.network),
            request: self.request,
            amount: self.amount,
            expires: self.expires,
            memo: self.memo.clone(),
            grant: List::new(Item::Grant(grant.clone()).encode()).ok()?,
        };
        let mut bytes = codec::encode(&sent);
        let check = request_checksum(&bytes);
        bytes.extend_from_slice(&check);
        let mut text = String::from(NAMED_PREFIX);
        BASE64URL_NOPAD.encode_append(&bytes, &mut text);
        Some(text)
    }
}

/// Parses a payment request in any form: a bare code or a link, with or without a verified name.
///
/// Only named requests are checked against `network`. For others, the caller must compare
/// [`PaymentRequest::network`].
///
/// # Errors
/// Returns a [`ReadRequestError`] if the text is malformed, or is a named request of another
/// network.
pub fn read(text: &str, network: &NetworkId) -> Result<NamedRequest, ReadRequestError> {
    let text = text.trim();
    let text = text.rsplit_once('#').map_or(text, |(_, behind)| behind);
    let Some(code) = text.strip_prefix(NAMED_PREFIX) else {
        return Ok(NamedRequest { request: PaymentRequest::parse(text)?, grant: None });
    };
    let bytes = BASE64URL_NOPAD.decode(code.as_bytes()).map_err(|_| ParseRequestError::Damaged)?;
    let split = bytes.len().checked_sub(CHECK_BYTES).ok_or(ParseRequestError::Damaged)?;
    let (record, given) = bytes.split_at(split);
    if request_checksum(record) != given {
        return Err(ParseRequestError::Damaged.into());
    }
    check_version(record).map_err(ParseRequestError::Decode)?;
    let sent: WireRequest = codec::decode(record, BYTES_MAX).map_err(ParseRequestError::Decode)?;
    if sent.network != network_prefix(network) {
        return Err(ReadRequestError::OtherNetwork);
    }
    let grant = match Item::decode(network, &sent.grant) {
        Ok(Item::Grant(grant)) => grant,
        Ok(_) => return Err(ParseRequestError::Damaged.into()),
        Err(error) => return Err(ParseRequestError::Decode(error).into()),
    };
    let request = PaymentRequest {
        version: REQUEST_VERSION,
        network: *network,
        payee: grant.author,
        payee_sealing: grant.author_sealing,
        request: sent.request,
        currency: grant.currency,
        amount: sent.amount,
        expires: sent.expires,
        memo: sent.memo,
        hints: List::default(),
    };
    Ok(NamedRequest { request, grant: Some(grant) })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::grant::tests::sample;
    use crate::record::sign;
    use crate::sign::SecretKey;

    #[test]
    fn named_request_round_trips_and_detects_truncation() {
        let network = NetworkId([1; 32]);
        let mut grant = sample();
        grant.display_name = Some(Text::new("Ravi's Tea").unwrap());
        let grant = sign(&network, grant, &SecretKey::from_seed(&[7; 32])).unwrap().into_inner();
        let request = PaymentRequest {
            version: REQUEST_VERSION,
            network,
            payee: grant.author,
            payee_sealing: grant.author_sealing,
            request: RequestId([4; 8]),
            currency: grant.currency,
            amount: Some(Amount::new(12_50).unwrap()),
            expires: 77,
            memo: Text::new("चाय").unwrap(),
            hints: List::default(),
        };
        let text = request.to_named(&grant).unwrap();
        // With the bank's URL prepended, the text must fit a version 14 QR code (458 bytes).
        assert!(text.len() < 420, "{} characters", text.len());
        let asked = NamedRequest { request: request.clone(), grant: Some(grant) };
        let link = alloc::format!(" https://pay.example/#{text}\n");
        assert_eq!(read(&link, &network), Ok(asked.clone()));
        assert_eq!(read(&text, &network), Ok(asked));
        assert_eq!(read(&text, &NetworkId([2; 32])), Err(ReadRequestError::OtherNetwork));
        for at in NAMED_PREFIX.len()..text.len() {
            assert!(read(&text[..at], &network).is_err(), "cut at {at}");
        }
        let plain = alloc::format!("https://pay.example/#{}", request.to_uri());
        assert_eq!(read(&plain, &network), Ok(NamedRequest { request, grant: None }));
    }
}
