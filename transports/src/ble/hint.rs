//! Bluetooth connection hints in payment requests.
//!
//! A hint is `ble:` followed by the base64url of the session UUID, a one-time link key and an
//! optional L2CAP channel number. It lets a payer who scanned the QR code find and authenticate the
//! payee and skip service discovery. It needs no change to any record format.

use core::fmt;

use data_encoding::BASE64URL_NOPAD;
use thiserror::Error;

const SCHEME: &str = "ble:";

/// The details that a payer needs to find and authenticate a payee, valid for one payment request.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Session {
    /// Random service UUID that the payee advertises.
    pub uuid: [u8; 16],
    /// The payee's one-time X25519 public key.
    pub key: [u8; 32],
    /// The payee's L2CAP channel number (PSM), if it has one.
    pub psm: Option<u16>,
}

impl fmt::Debug for Session {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [a, b, c, d, ..] = self.uuid;
        write!(formatter, "Session({a:02x}{b:02x}{c:02x}{d:02x}…)")
    }
}

/// Reason why a text is not a valid Bluetooth hint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum DecodeError {
    /// The text does not start with `ble:`. It may be a hint for another transport.
    #[error("not a Bluetooth hint")]
    Scheme,
    /// The text starts with `ble:` but is malformed, and should be ignored.
    #[error("a damaged Bluetooth hint")]
    Damaged,
}

impl Session {
    /// Encodes the payee's connection details as a 71-character `ble:` string for a payment
    /// request.
    pub fn encode(&self) -> String {
        let mut bytes = self.uuid.to_vec();
        bytes.extend_from_slice(&self.key);
        bytes.extend_from_slice(&self.psm.unwrap_or(0).to_le_bytes());
        format!("{SCHEME}{}", BASE64URL_NOPAD.encode(&bytes))
    }
}

/// Parses a hint into the payee's session. Also a fuzzing entry point.
///
/// # Errors
/// Returns [`DecodeError`] unless `text` is the canonical encoding of a session.
pub fn decode(text: &str) -> Result<Session, DecodeError> {
    let encoded = text.strip_prefix(SCHEME).ok_or(DecodeError::Scheme)?;
    let bytes = BASE64URL_NOPAD.decode(encoded.as_bytes()).map_err(|_| DecodeError::Damaged)?;
    let (uuid, rest) = bytes.split_first_chunk::<16>().ok_or(DecodeError::Damaged)?;
    let (key, rest) = rest.split_first_chunk::<32>().ok_or(DecodeError::Damaged)?;
    let psm = u16::from_le_bytes(rest.try_into().map_err(|_| DecodeError::Damaged)?);
    Ok(Session { uuid: *uuid, key: *key, psm: (psm != 0).then_some(psm) })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn payee_bluetooth_connection_details_round_trip_as_text(
            uuid in any::<[u8; 16]>(),
            key in any::<[u8; 32]>(),
            psm in proptest::option::of(1_u16..),
        ) {
            let session = Session { uuid, key, psm };
            let text = session.encode();
            prop_assert_eq!(text.len(), 71);
            prop_assert_eq!(decode(&text), Ok(session));
        }

        #[test]
        fn bluetooth_connection_details_have_one_canonical_encoding(text in "ble:[A-Za-z0-9_-]{64,68}") {
            if let Ok(session) = decode(&text) {
                prop_assert_eq!(session.encode(), text);
            }
        }
    }

    #[test]
    fn malformed_bluetooth_connection_details_are_rejected() {
        let text = Session { uuid: [1; 16], key: [2; 32], psm: None }.encode();
        assert_eq!(decode("/ip4/192.168.1.7/tcp/4001"), Err(DecodeError::Scheme));
        assert_eq!(decode(&text.to_uppercase()), Err(DecodeError::Scheme));
        assert_eq!(decode(&text[..70]), Err(DecodeError::Damaged));
        assert_eq!(decode(&format!("{text}A")), Err(DecodeError::Damaged));
        assert_eq!(decode(&format!("{text}=")), Err(DecodeError::Damaged));
        assert_eq!(decode("ble:"), Err(DecodeError::Damaged));
    }
}
