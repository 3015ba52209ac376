//! Encoding and parsing of BLE advertisements.
//!
//! A mesh node advertises a beacon: a fingerprint of its data, salted with a random short-lived id.
//! A peer with the same data computes the same fingerprint and need not connect. A payee advertises
//! the session from its QR code instead. The id, salt and address rotate together, so no identifier
//! is stable.

/// UUID of the GATT service of every hundi device, big-endian. Advertisements carry UUIDs
/// byte-reversed.
pub const SERVICE: [u8; 16] = *b"\x8f\x1d\x51\xa0\x5c\x3a\x4b\x7e\x9d\x62\x68\x75\x6e\x64\x69\x00";

/// UUID of the characteristic to which a central writes fragments, without response.
pub const WRITE: [u8; 16] = with_last(1);

/// UUID of the characteristic on which a peripheral sends fragments as notifications.
pub const NOTIFY: [u8; 16] = with_last(2);

/// UUID of the read-only INFO characteristic. See [`crate::ble::info`].
pub const INFO: [u8; 16] = with_last(3);

/// Maximum size of a legacy advertisement, which every BLE radio supports, in bytes.
pub const ADVERTISEMENT_BYTES_MAX: usize = 31;

/// Size of an encoded [`Beacon`], in bytes.
pub const BEACON_BYTES: usize = 10;

/// Maximum size of an extended advertising report, in bytes. Further bytes are ignored.
const REPORT_BYTES_MAX: usize = 254;

/// Advertising data (AD) structure types, from the Bluetooth Assigned Numbers.
const FLAGS: u8 = 0x01;
const UUIDS_INCOMPLETE: u8 = 0x06;
const UUIDS_COMPLETE: u8 = 0x07;
const SERVICE_DATA: u8 = 0x21;

/// Advertised flags: general discoverable, BR/EDR not supported.
const FLAGS_VALUE: u8 = 0x06;

const fn with_last(last: u8) -> [u8; 16] {
    let mut uuid = SERVICE;
    uuid[15] = last;
    uuid
}

/// A mesh node's advertised short-lived id and data fingerprint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Beacon {
    /// Salted hash of the node's data digest. See [`fingerprint`].
    pub fingerprint: [u8; 6],
    /// Random, rotating id, which also salts the fingerprint.
    pub id: [u8; 4],
}

impl Beacon {
    /// Encodes the beacon as its fingerprint followed by its id.
    pub fn encode(&self) -> [u8; BEACON_BYTES] {
        let mut bytes = [0; BEACON_BYTES];
        bytes[..6].copy_from_slice(&self.fingerprint);
        bytes[6..].copy_from_slice(&self.id);
        bytes
    }

    /// Decodes a beacon. Any ten bytes are valid.
    pub fn decode(bytes: &[u8; BEACON_BYTES]) -> Self {
        let [a, b, c, d, e, f, id @ ..] = *bytes;
        Beacon { fingerprint: [a, b, c, d, e, f], id }
    }
}

/// Computes a beacon's fingerprint from the node's data digest, `held`, and its current id.
///
/// Without the digest, fingerprints look random, and those of one node under different ids cannot
/// be linked.
pub fn fingerprint(held: &[u8; 32], id: [u8; 4]) -> [u8; 6] {
    let mut hasher = blake3::Hasher::new_derive_key("hundi 2026 ble fingerprint v1");
    hasher.update(&id);
    hasher.update(held);
    let mut fingerprint = [0; 6];
    hasher.finalize_xof().fill(&mut fingerprint);
    fingerprint
}

/// An advertisement that this device can send.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Advertisement {
    /// A mesh node's beacon.
    Mesh(Beacon),
    /// Only the service UUID, for a mesh node that cannot advertise service data (iOS). Peers read
    /// its beacon from INFO.
    Bare,
    /// The one-time UUID, also shown in its QR code, of a payee that is waiting for its payer to
    /// connect.
    Payee([u8; 16]),
}

impl Advertisement {
    /// Encodes the advertising data, in at most [`ADVERTISEMENT_BYTES_MAX`] bytes.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = vec![2, FLAGS, FLAGS_VALUE];
        let mut push = |kind: u8, uuid: [u8; 16], data: &[u8]| {
            // The length is at most 27, so the cast is lossless.
            bytes.push((1 + uuid.len() + data.len()) as u8);
            bytes.push(kind);
            bytes.extend(uuid.iter().rev());
            bytes.extend_from_slice(data);
        };
        match self {
            Advertisement::Mesh(beacon) => push(SERVICE_DATA, SERVICE, &beacon.encode()),
            Advertisement::Bare => push(UUIDS_COMPLETE, SERVICE, &[]),
            Advertisement::Payee(session) => push(UUIDS_COMPLETE, *session, &[]),
        }
        bytes
    }
}

/// The relevant fields of a received advertisement. Get one from [`decode`], or construct it
/// directly if the platform supplies parsed fields.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sighting {
    /// The beacon in the service data of [`SERVICE`], if there is one.
    pub beacon: Option<Beacon>,
    /// The advertised 128-bit service UUIDs, big-endian.
    pub services: Vec<[u8; 16]>,
}

impl Sighting {
    /// Returns whether the advertisement is from a mesh node.
    pub fn is_mesh(&self) -> bool {
        self.beacon.is_some() || self.services.contains(&SERVICE)
    }
}

/// Parses any device's advertising data. Skips unknown structures and stops at a truncated one.
/// Also a fuzzing entry point.
pub fn decode(bytes: &[u8]) -> Sighting {
    let mut sighting = Sighting::default();
    let mut rest = &bytes[..bytes.len().min(REPORT_BYTES_MAX)];
    while let [length, behind @ ..] = rest {
        let Some((structure, behind)) = behind.split_at_checked(usize::from(*length)) else {
            break;
        };
        rest = behind;
        match structure {
            [UUIDS_INCOMPLETE | UUIDS_COMPLETE, uuids @ ..] => {
                sighting.services.extend(uuids.as_chunks::<16>().0.iter().map(reverse_uuid));
            }
            [SERVICE_DATA, data @ ..] => {
                if let Some((uuid, data)) = data.split_first_chunk::<16>()
                    && reverse_uuid(uuid) == SERVICE
                    && let Ok(beacon) = data.try_into()
                {
                    sighting.beacon = Some(Beacon::decode(beacon));
                }
            }
            _ => {}
        }
    }
    sighting
}

fn reverse_uuid(on_air: &[u8; 16]) -> [u8; 16] {
    let mut uuid = *on_air;
    uuid.reverse();
    uuid
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn advertisement_fits_size_limit_and_round_trips(
            beacon in any::<[u8; 10]>(),
            session in any::<[u8; 16]>(),
        ) {
            let beacon = Beacon::decode(&beacon);
            prop_assert_eq!(Beacon::decode(&beacon.encode()), beacon);
            let mesh = Advertisement::Mesh(beacon).encode();
            prop_assert_eq!(mesh.len(), ADVERTISEMENT_BYTES_MAX);
            prop_assert_eq!(decode(&mesh), Sighting { beacon: Some(beacon), services: vec![] });
            let payee = Advertisement::Payee(session).encode();
            prop_assert_eq!(payee.len(), 21);
            prop_assert_eq!(decode(&payee), Sighting { beacon: None, services: vec![session] });
        }

        #[test]
        fn decoding_arbitrary_advertisement_yields_bounded_service_list(bytes in proptest::collection::vec(any::<u8>(), 0..600)) {
            prop_assert!(decode(&bytes).services.len() <= REPORT_BYTES_MAX / 16);
        }
    }

    #[test]
    fn unknown_advertisement_fields_are_skipped() {
        let mut bytes = vec![2, 0x0a, 8, 0, 5, 0xff, 0x4c, 0, 1, 2];
        bytes.extend_from_slice(&Advertisement::Bare.encode());
        bytes.extend_from_slice(&[30, UUIDS_COMPLETE, 1]);
        let sighting = decode(&bytes);
        assert_eq!(sighting, Sighting { beacon: None, services: vec![SERVICE] });
        assert!(sighting.is_mesh());
        // Service data with the wrong length, or of another service, is ignored.
        let mut long = Advertisement::Mesh(Beacon { fingerprint: [1; 6], id: [2; 4] }).encode();
        long[3] += 1;
        long.push(0);
        assert_eq!(decode(&long), Sighting::default());
        long[3] -= 1;
        long[5] ^= 1;
        assert_eq!(decode(&long), Sighting::default());
    }

    #[test]
    fn advertised_fingerprint_changes_with_data_digest_or_node_id() {
        let (held, other) = ([7; 32], [8; 32]);
        assert_eq!(fingerprint(&held, [1; 4]), fingerprint(&held, [1; 4]));
        assert_ne!(fingerprint(&held, [1; 4]), fingerprint(&held, [2; 4]));
        assert_ne!(fingerprint(&held, [1; 4]), fingerprint(&other, [1; 4]));
    }
}
