//! The exact text of written codes, and the codes that cannot be written.

use crate::{account, seal, shop};
use hundi_qr::{MerchantCode, Scheme, Surcharge, local_name, parse, write};

fn reread(code: &MerchantCode) -> MerchantCode {
    parse(&write(code).unwrap()).unwrap()
}

#[test]
fn malaysian_ewallet_account_is_written_as_duitnow_code() {
    for (wallet, acquirer) in [(Scheme::Tng, "890053"), (Scheme::Boost, "890061")] {
        let text = write(&shop(wallet, "M1")).unwrap();
        let body = format!(
            "00020201021126340014A00000061500010106{acquirer}0202M1520459995303458540510.505802MY5911Corner Shop6012Kuala Lumpur"
        );
        assert_eq!(text, seal(&body));
        let accounts =
            [wallet, Scheme::DuitNow].map(|scheme| account(scheme, "M1", Some(acquirer)));
        assert_eq!(parse(&text).unwrap().accounts, accounts);
    }
}

#[test]
fn upi_link_values_are_percent_encoded() {
    let code = MerchantCode {
        name: "A&B Café".into(),
        reference: Some("INV/7".into()),
        note: Some("x=1+1".into()),
        is_amount_editable: true,
        is_single_use: true,
        expires_at: Some(1_629_461_899),
        ..shop(Scheme::Upi, "shop@bank")
    };
    let link = "upi://pay?pa=shop@bank&pn=A%26B%20Cafe&tr=INV%2F7&tn=x%3D1%2B1&am=10.50&mam=0.01&cu=INR&mode=15&QRexpire=2021-08-20T17:48:19%2B05:30";
    assert_eq!(write(&code).unwrap(), link);
    assert_eq!(write(&parse(link).unwrap()).unwrap(), link);
}

#[test]
fn merchant_name_is_transliterated_and_truncated() {
    let named =
        |name: &str| write(&MerchantCode { name: name.into(), ..shop(Scheme::Tng, "M1") }).unwrap();
    let chinese = named("最佳运输");
    assert_eq!(parse(&chinese).unwrap().name, "ZuiJiaYunShu");
    assert!(chinese.contains("64140002ZH0104最佳运输"));
    let long = named("Café of the Seventeen Little Lanterns");
    assert_eq!(parse(&long).unwrap().name, "Cafe of the Seventeen Lit");
    assert_eq!(local_name(&long), None);
}

#[test]
fn expiry_editability_and_surcharge_survive_round_trip() {
    // The second expiry is the end of the year 9999 in Singapore time.
    for expires_at in [Some(1_800_000_000), Some(253_402_271_999)] {
        let code = MerchantCode {
            expires_at,
            is_amount_editable: true,
            ..shop(Scheme::PayNow, "+6500000000")
        };
        assert_eq!(
            (reread(&code).expires_at, reread(&code).is_amount_editable),
            (expires_at, true)
        );
    }
    for surcharge in [Surcharge::Tip, Surcharge::Fixed(30), Surcharge::Percent(125)].map(Some) {
        let code = MerchantCode { surcharge, ..shop(Scheme::BharatQr, "shop@bank") };
        assert_eq!(reread(&code).surcharge, surcharge);
    }
}

#[test]
fn writing_fails_if_code_cannot_be_represented_faithfully() {
    let tng = || shop(Scheme::Tng, "M1");
    let two = vec![account(Scheme::Tng, "M1", None), account(Scheme::Boost, "M1", None)];
    for (code, cause) in [
        (MerchantCode::default(), "no account"),
        (shop(Scheme::Pix, "key"), "Pix codes can be read but not written"),
        (shop(Scheme::Upi, "shop"), "a UPI address such as"),
        (shop(Scheme::PayNow, "00000000"), "country code"),
        (shop(Scheme::Tng, &"1".repeat(80)), "too long"),
        (MerchantCode { currency: "SGD".into(), ..tng() }, "only MYR, not SGD"),
        (MerchantCode { name: "\u{202e}".into(), ..tng() }, "no merchant name"),
        (MerchantCode { amount_minor: Some(0), ..tng() }, "amount must be between"),
        (MerchantCode { reference: Some("R".repeat(26)), ..tng() }, "at most 25"),
        (MerchantCode { is_amount_editable: true, ..tng() }, "payer may change"),
        (MerchantCode { accounts: two, ..tng() }, "further Boost account"),
        (MerchantCode { surcharge: Some(Surcharge::Tip), ..shop(Scheme::Upi, "a@b") }, "a tip"),
    ] {
        let message = write(&code).unwrap_err().to_string();
        assert!(message.contains(cause), "{message}");
    }
}
