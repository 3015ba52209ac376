//! Fuzz target for the merchant codes of other payment systems: EMVCo QR codes and UPI links.

use hundi_qr::{is_foreign, local_name, parse, write};

/// Checks that parsing never panics, and that a serialised code parses back to the same payment.
pub(crate) fn merchant(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    check(&text);
    // Mutations break the checksum, so also try the input with a valid one appended.
    check(&append_checksum(&text));
}

/// Returns seed inputs: EMVCo payloads without their checksum, and UPI links.
pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let seeds = [
        "00020201021226340014A000000615000101068900530202M1520459995303458540510.5055020357032.55802MY5904Shop6002KL62100101R0801N64140002ZH0104最佳运输",
        "00020101021126490009SG.PAYNOW010120210T00000000A03011040820301231530370254015550202560115802SG5904Shop",
        "00020102044000060460000813BANK00000011226320010A0000005240109shop@bank0201127190010A0000005240101R5303356540125802IN5904Shop",
        "upi://pay?pa=shop@bank&pn=A%20&+B&mc=5411&tr=R&tn=N&am=10.5&mam=1&cu=INR&mode=15&QRexpire=2030-01-01T10:00:00+05:30",
        "intent://upi/pay?pa=shop@bank&amp;am=10.#Intent;scheme=tez;end",
    ];
    seeds.map(|seed| seed.as_bytes().to_vec()).to_vec()
}

fn check(text: &str) {
    let _ = local_name(text);
    let is_foreign = is_foreign(text);
    let code = match parse(text) {
        Ok(code) => code,
        Err(error) => return assert!(!error.to_string().contains(char::is_control)),
    };
    assert!(is_foreign && !code.accounts.is_empty() && code.amount_minor != Some(0));
    assert!(!code.name.is_empty() && !code.name.contains(char::is_control));
    let _ = code.payable_minor(code.amount_minor.unwrap_or(u64::MAX));

    let Ok(written) = write(&code) else { return };
    let again = parse(&written).unwrap_or_else(|error| panic!("{written}: {error}"));
    assert_eq!(again.accounts, code.accounts);
    assert_eq!((again.amount_minor, &again.currency), (code.amount_minor, &code.currency));
    assert_eq!((again.surcharge, again.is_single_use), (code.surcharge, code.is_single_use));
    assert_eq!(again.is_amount_editable, code.is_amount_editable);
}

/// Appends the CRC-16/CCITT-FALSE field.
fn append_checksum(body: &str) -> String {
    let covered = format!("{body}6304");
    let crc = covered.bytes().fold(0xffff_u16, |crc, byte| {
        (0..8).fold(crc ^ (u16::from(byte) << 8), |crc, _| (crc << 1) ^ ((crc >> 15) * 0x1021))
    });
    format!("{covered}{crc:04X}")
}
