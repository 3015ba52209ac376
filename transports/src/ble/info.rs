//! INFO characteristic, which a central can read before the handshake.
//!
//! It gives the protocol version and any L2CAP channel, and repeats the beacon for platforms that
//! cannot advertise it. It contains no key and nothing that outlives the beacon id.

use thiserror::Error;

use crate::ble::advertisement::{BEACON_BYTES, Beacon};

/// Version of the INFO format that this module implements.
pub const VERSION: u8 = 1;

/// Size of an encoded [`Info`], in bytes. Readers ignore extra bytes, which are reserved for later
/// versions.
pub const INFO_BYTES: usize = 15;

/// Value of a peripheral's INFO characteristic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Info {
    /// The peripheral's L2CAP channel number (PSM), if it has one.
    pub psm: Option<u16>,
    /// Largest L2CAP SDU that the channel accepts, in bytes.
    pub unit_bytes_max: u16,
    /// The peripheral's mesh beacon (node id and data fingerprint). `None` while it advertises a
    /// payment session, which must not be linkable to its id.
    pub beacon: Option<Beacon>,
}

/// Reason why an INFO value is invalid. The central should disconnect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum DecodeError {
    /// The value is shorter than [`INFO_BYTES`].
    #[error("INFO of {bytes} bytes; {INFO_BYTES} are needed")]
    Short {
        /// Size of the value, in bytes.
        bytes: usize,
    },
    /// The version is unsupported.
    #[error("unsupported version {version}; expected {VERSION}")]
    Version {
        /// The peer's version.
        version: u8,
    },
}

impl Info {
    /// Encodes the characteristic value.
    pub fn encode(&self) -> [u8; INFO_BYTES] {
        let mut bytes = [0; INFO_BYTES];
        bytes[0] = VERSION;
        bytes[1..3].copy_from_slice(&self.psm.unwrap_or(0).to_le_bytes());
        bytes[3..5].copy_from_slice(&self.unit_bytes_max.to_le_bytes());
        if let Some(beacon) = self.beacon {
            bytes[5..].copy_from_slice(&beacon.encode());
        }
        bytes
    }
}

/// Decodes an INFO value, ignoring extra bytes. Also a fuzzing entry point.
///
/// # Errors
/// Returns [`DecodeError`] if the value is too short or has another version.
pub fn decode(bytes: &[u8]) -> Result<Info, DecodeError> {
    let short = DecodeError::Short { bytes: bytes.len() };
    match bytes {
        [VERSION, a, b, c, d, rest @ ..] => {
            let beacon = rest.first_chunk::<BEACON_BYTES>().ok_or(short)?;
            let psm = u16::from_le_bytes([*a, *b]);
            let unit_bytes_max = u16::from_le_bytes([*c, *d]);
            let beacon = (*beacon != [0; BEACON_BYTES]).then(|| Beacon::decode(beacon));
            Ok(Info { psm: (psm != 0).then_some(psm), unit_bytes_max, beacon })
        }
        [] | [VERSION, ..] => Err(short),
        [version, ..] => Err(DecodeError::Version { version: *version }),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn gatt_info_characteristic_round_trips_ignoring_trailing_bytes(
            psm in proptest::option::of(1_u16..),
            unit_bytes_max in any::<u16>(),
            beacon in proptest::option::of([1_u8.., 0.., 0.., 0.., 0.., 0.., 0.., 0.., 0.., 0..]),
            more in proptest::collection::vec(any::<u8>(), 0..5),
        ) {
            let beacon = beacon.map(|beacon| Beacon::decode(&beacon));
            let info = Info { psm, unit_bytes_max, beacon };
            let mut bytes = info.encode().to_vec();
            bytes.extend(more);
            prop_assert_eq!(decode(&bytes), Ok(info));
            for cut in 0..INFO_BYTES {
                prop_assert_eq!(decode(&bytes[..cut]), Err(DecodeError::Short { bytes: cut }));
            }
        }
    }

    #[test]
    fn unsupported_version_is_reported() {
        assert_eq!(decode(&[2; 15]), Err(DecodeError::Version { version: 2 }));
        assert_eq!(decode(&[2]), Err(DecodeError::Version { version: 2 }));
    }
}
