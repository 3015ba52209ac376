//! Conversion of device addresses and UUIDs between BlueZ and the radio state machine.

use hundi_transports::ble::contacts::Address;

/// Pads BlueZ's 6-byte address with zeros. The address type (public or random) is not kept, but
/// queried from BlueZ when needed.
pub(crate) fn to_radio(address: bluer::Address) -> Address {
    let mut padded = [0; 16];
    padded[..6].copy_from_slice(&address.0);
    Address(padded)
}

/// Converts the radio's padded address back to a BlueZ address.
pub(crate) fn to_bluez(address: Address) -> bluer::Address {
    let [a, b, c, d, e, f, ..] = address.0;
    bluer::Address([a, b, c, d, e, f])
}

/// Converts big-endian bytes to a UUID.
pub(crate) fn uuid(bytes: [u8; 16]) -> bluer::Uuid {
    bluer::Uuid::from_bytes(bytes)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn address_round_trips(bytes in any::<[u8; 6]>(), other in any::<[u8; 6]>()) {
            let address = to_radio(bluer::Address(bytes));
            prop_assert_eq!(to_bluez(address), bluer::Address(bytes));
            prop_assert_eq!(address == to_radio(bluer::Address(other)), bytes == other);
        }
    }

    #[test]
    fn service_uuid_matches_specification() {
        let service = uuid(hundi_transports::ble::advertisement::SERVICE);
        assert_eq!(service.to_string(), "8f1d51a0-5c3a-4b7e-9d62-68756e646900");
    }
}
