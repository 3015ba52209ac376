//! Common variations of valid QR codes and UPI links.

use crate::samples::PAYNET;
use crate::{duitnow, seal};
use hundi_qr::{MerchantCode, Scheme, Surcharge, is_foreign, parse};

fn link(parameters: &str) -> MerchantCode {
    parse(&format!("upi://pay?pa=shop@bank&{parameters}")).unwrap()
}

#[test]
fn padding_and_a_lower_case_checksum_are_accepted() {
    for text in [format!("\u{feff} {PAYNET}\r\n"), PAYNET.replace("343F", "343f")] {
        assert!(is_foreign(&text));
        assert_eq!(parse(&text).unwrap(), parse(PAYNET).unwrap());
    }
}

#[test]
fn equivalent_upi_link_spellings_parse_identically() {
    for text in [
        "UPI://PAY?PA=shop@bank&PN=Tea+Stall&AM=10.5&CU=inr",
        "upi://pay/?pa=shop%40bank&amp;pn=Tea Stall&amp;am=10.50&",
        "upi:pay?pa=shop@bank&pa=shop@bank&pn=Tea%20Stall&am=010.5&mam=&tn=",
        "phonepe://pay?pa=shop@bank&pn=Tea%0AStall%E2%80%AE%00&am=10.5",
        "tez://upi/pay?pa=shop@bank&pn=Tea%20Stall&am=10.5",
        "paytmmp://pay?pa=shop@bank&pn=Tea%20Stall&am=10.5",
        "intent://pay?pa=shop@bank&pn=Tea%20Stall&am=10.5#Intent;scheme=upi;package=a.b;end",
    ] {
        assert!(is_foreign(text), "{text}");
        assert_eq!(parse(text), Ok(link("pn=Tea%20Stall&am=10.50")), "{text}");
    }
    assert_eq!(link("pn=A & B&am=1").name, "A & B");
    assert_eq!(link("tn=Order #7&am=1").amount_minor, Some(100));
    assert_eq!(link("").name, "shop@bank");
}

#[test]
fn unrelated_text_is_not_detected_as_merchant_code() {
    for text in [
        "",
        "hundi:pay",
        "https://a.example/?pa=a@b",
        "intent://pay?pa=a@b#Intent;scheme=https;end",
        "0002",
        "最",
    ] {
        assert!(!is_foreign(text), "{text}");
    }
    assert!(is_foreign("upi://mandate") && is_foreign("000201") && is_foreign("hQVDUFYwMWE="));
}

#[test]
fn amounts_are_in_the_minor_unit_of_the_currency() {
    for (text, minor) in
        [("10", 1000), ("10.", 1000), ("10.5", 1050), (".05", 5), ("10.5000", 1050)]
    {
        assert_eq!(link(&format!("am={text}")).amount_minor, Some(minor));
    }
    for (fields, minor) in [("53033925406500.00", 500), ("530304854051.234", 1234)] {
        let code = parse(&seal(&format!("000201020412345802JP{fields}"))).unwrap();
        assert_eq!(code.amount_minor, Some(minor));
    }
}

#[test]
fn upi_minimum_makes_amount_editable() {
    let terms = |code: MerchantCode| (code.is_amount_editable, code.min_minor);
    assert_eq!(terms(link("am=10")), (false, None));
    assert_eq!(terms(link("am=10&mam=2")), (true, Some(200)));
    assert_eq!(terms(link("am=10&mam=0")), (true, None));
}

#[test]
fn zero_or_blank_amount_lets_the_payer_enter_one() {
    let links = ["am=0&mam=0", "am=0.00", "am=0.000", "am=&mam=", "am=null&mam=NULL"].map(link);
    let codes = ["54010", "540500.00", "5400", "5404null"].map(|it| parse(&duitnow(it)).unwrap());
    for code in links.into_iter().chain(codes) {
        assert_eq!(
            (code.amount_minor, code.min_minor, code.is_amount_editable),
            (None, None, true)
        );
    }
    assert_eq!(link("am=0&mam=5").min_minor, Some(500));
}

#[test]
fn editable_paynow_code_may_have_zero_amount() {
    let text = seal("00020126350009SG.PAYNOW01010020800000000030115303702540105802SG");
    let code = parse(&text).unwrap();
    assert_eq!((&*code.accounts[0].id, code.amount_minor), ("+6500000000", None));
}

#[test]
fn upi_expiry_is_indian_time_unless_it_has_an_offset() {
    for time in ["17:48:19+05:30", "17:48:19.120%2B05:30", "17:48:19", "12:18:19Z"] {
        assert_eq!(link(&format!("QRexpire=2021-08-20T{time}")).expires_at, Some(1_629_461_899));
    }
}

#[test]
fn field_lengths_counted_in_bytes_are_accepted() {
    assert_eq!(parse(&duitnow("5905Café6002KL")).unwrap().name, "Café");
}

#[test]
fn payable_amount_includes_mandatory_fee_but_not_tip() {
    let payable = |fields, minor| parse(&duitnow(fields)).unwrap().payable_minor(minor);
    assert_eq!(payable("550201", 1000), Some(1000));
    assert_eq!(payable("55020256030.5", 1000), Some(1050));
    assert_eq!(payable("55020357032.5", 1019), Some(1044));
    assert_eq!(payable("55020357032.5", 1020), Some(1046));
    assert_eq!(payable("55020357032.5", u64::MAX), None);
    assert_eq!(parse(&duitnow("55020357013")).unwrap().surcharge, Some(Surcharge::Percent(300)));
}

#[test]
fn schemes_are_found_by_their_id() {
    for id in "duitnow paynow bharatqr upi tng boost grabpay promptpay qris pix card emv".split(' ')
    {
        assert_eq!(Scheme::from_id(&id.to_uppercase()).map(Scheme::id), Some(id));
    }
    assert_eq!((Scheme::Other.id(), Scheme::from_id("cash")), ("emv", None));
}

#[test]
fn indian_bank_account_needs_branch_code_and_account_number() {
    for (field, scheme) in [("0813BANK000000112", Scheme::BharatQr), ("0803a@b", Scheme::Other)] {
        let code = parse(&seal(&format!("000201{field}53033565802IN"))).unwrap();
        assert_eq!(code.accounts[0].scheme, scheme);
    }
}
