//! Published sample QR codes, each with its source.

use crate::account;
use hundi_qr::{MerchantCode, Scheme, Surcharge, local_name, parse, write};

/// The annex example of EMVCo's merchant-presented specification, from the README of npm's `emvqr`.
pub(crate) const EMVCO: &str = "00020101021229300012D156000000000510A93FO3230Q31280012D15600000001030812345678520441115802CN5914BEST TRANSPORT6007BEIJING64200002ZH0104最佳运输0202北京540523.7253031565502016233030412340603***0708A60086670902ME91320016A0112233449988770708123456786304A13A";

/// The DuitNow retail example of Malaysia's PayNet, as quoted in a third party's tests that cite
/// docs.developer.paynet.my.
pub(crate) const PAYNET: &str = "00020201021126410014A000000615000101065016640209123456789520499995303458540510.005802MY5909QRCSDNBHD6005BANGI6304343F";

#[test]
fn emvco_example_parses_with_lengths_in_characters() {
    let expected = MerchantCode {
        accounts: vec![
            account(Scheme::Other, "A93FO3230Q", Some("D15600000000")),
            account(Scheme::Other, "12345678", Some("D15600000001")),
        ],
        name: "BEST TRANSPORT".into(),
        city: "BEIJING".into(),
        country: "CN".into(),
        currency: "CNY".into(),
        amount_minor: Some(2372),
        surcharge: Some(Surcharge::Tip),
        is_single_use: true,
        mcc: Some(4111),
        ..MerchantCode::default()
    };
    assert_eq!(parse(EMVCO), Ok(expected));
    assert_eq!(local_name(EMVCO).as_deref(), Some("最佳运输"));
}

#[test]
fn paynet_example_is_read_and_written_exactly() {
    let expected = MerchantCode {
        accounts: vec![account(Scheme::DuitNow, "123456789", Some("501664"))],
        name: "QRCSDNBHD".into(),
        city: "BANGI".into(),
        country: "MY".into(),
        currency: "MYR".into(),
        amount_minor: Some(1000),
        mcc: Some(9999),
        ..MerchantCode::default()
    };
    assert_eq!(write(&expected).unwrap(), PAYNET);
    assert_eq!(parse(PAYNET), Ok(expected));
}

/// Source: the test of the Swift package PayNowQRSwift.
#[test]
fn paynow_example_is_read_and_written_exactly() {
    let text = "00020101021226490009SG.PAYNOW010120210201101550Z03010040820201127520400005303702540550.005802SG5907Qryptal6009Singapore62060102AJ630488E9";
    let code = parse(text).unwrap();
    assert_eq!(code.accounts, [account(Scheme::PayNow, "201101550Z", None)]);
    assert_eq!((code.amount_minor, code.is_amount_editable), (Some(5000), false));
    assert_eq!(code.reference.as_deref(), Some("AJ"));
    assert_eq!(code.expires_at, Some(1_606_492_799)); // 2020-11-27T15:59:59Z
    assert_eq!(write(&code).unwrap(), text);
}

/// Source: the SGQR specimen "FOOD XYZ PTE LTD", from a third party's tests of NETS payment codes.
#[test]
fn singapore_sample_code_yields_accounts_of_every_scheme() {
    let code = parse("00020101021102164761360000000*1704155123456789123451110123456789012153123456789012341531250003440001034450003445311000126330015SG.COM.DASH.WWW0110000005550127670014A00000076200010120COM.LQDPALLIANCE.WWW021512345678901234503020028660011SG.COM.OCBC0147OCBCP2P629A358D-ECE7-4554-AD56-EBD12D84CA7E4F7329500006SG.EZI013603600006-76bb-4a5a-aa1a-fbcb64d6ecf530850013SG.COM.EZLINK01201234567890123456-1230204SGQR0324A123456,B123456,C12345670404A23X31260008COM.GRAB0110A93FO3230Q32390007COM.DBS011012345678900210123456789033900011SG.COM.NETS01230201401832831128823590002150001118703240000308885872010901199084E5DC3D834430017COM.QQ.WEIXIN.PAY011012345678900204123435660010SG.COM.UOB014845D233507F5E8C306E3871A4E9FACA601A80C114B5645E5D36840009SG.PAYNOW010120216+621234567890123030100408209912310525123456789012345678901234537270009SG.AIRPAY0110A11BC0000X51860007SG.SGQR0112180307510317020701.0003030608100604020205031380609Counter010708201804075204581453037025802SG5916FOOD XYZ PTE LTD6009SINGAPORE6106081006626001081234567R0607876543050330015SG.COM.DASH.WWW0110000005550263045E8D").unwrap();
    let first = [
        account(Scheme::GrabPay, "A93FO3230Q", None),
        account(Scheme::PayNow, "+621234567890123", None),
        account(Scheme::Card, "4761360000000*17", Some("visa")),
    ];
    assert_eq!(code.accounts[..3], first);
    assert_eq!(code.accounts.len(), 17);
    assert_eq!((&*code.name, &*code.currency), ("FOOD XYZ PTE LTD", "SGD"));
    assert_eq!((code.amount_minor, code.is_amount_editable), (None, true));
}

/// Source: Razorpay's API reference, "Fetch QR Codes for a Payment ID".
#[test]
fn bharat_qr_example_yields_upi_and_cards() {
    let code = parse("000201010212021643926300000000850415540461000000008061661005900000000890827YESB0CMSNOC222333004882700126430010A0000005240117razorpaybqr@icici02041.1027350010A0000005240117RZPGT8ildsFTgS5Sp52047531530335654041.105802IN5906zxcbmn6005Delhi610611008562300514GT8ildsFTgS5Sp070838R004506304B6A9").unwrap();
    let accounts = [
        account(Scheme::BharatQr, "razorpaybqr@icici", None),
        account(Scheme::Upi, "razorpaybqr@icici", None),
        account(Scheme::BharatQr, "YESB0CMSNOC2223330048827001", None),
        account(Scheme::Card, "4392630000000085", Some("visa")),
        account(Scheme::Card, "540461000000008", Some("mastercard")),
        account(Scheme::Card, "6100590000000089", Some("rupay")),
    ];
    assert_eq!(code.accounts, accounts);
    assert_eq!((code.amount_minor, code.min_minor), (Some(110), Some(110)));
    assert_eq!(code.reference.as_deref(), Some("RZPGT8ildsFTgS5Sp"));
    assert_eq!(parse(&write(&code).unwrap()), Ok(code));
}

/// Source: Razorpay's API reference, "Fetch QR Codes for a Payment ID".
#[test]
fn razorpay_example_upi_link_is_parsed() {
    let code = parse("upi://pay?pa=dmart.razorpay@hdfcbank&pn=TestAccount&tr=RZPGT5viB4WHeoUuuqrv2&tn=TestAccountRaftarSoft&am=100&cu=INR&mc=5411").unwrap();
    assert_eq!(code.accounts, [account(Scheme::Upi, "dmart.razorpay@hdfcbank", None)]);
    assert_eq!((code.amount_minor, code.mcc), (Some(10_000), Some(5411)));
}

/// Source: NPCI's UPI Linking Specifications 1.5.1, section 2.1, as quoted in a third party's tests.
#[test]
fn upi_specification_example_link_is_parsed() {
    let text = "upi://pay?pa=nadeem@npci&pn=nadeem%20chinna&mc=0000&tid=cxnkjcnkjdfdvjndkjfvn&tr=4894398cndhcd23&tn=Pay%20to%20mystar%20store&am=10&mam=null&cu=INR&url=https://mystar.com/orderid=9298yw89e8973e87389e78923ue892";
    let expected = MerchantCode {
        accounts: vec![account(Scheme::Upi, "nadeem@npci", None)],
        name: "nadeem chinna".into(),
        country: "IN".into(),
        currency: "INR".into(),
        amount_minor: Some(1000),
        mcc: Some(0),
        reference: Some("4894398cndhcd23".into()),
        note: Some("Pay to mystar store".into()),
        ..MerchantCode::default()
    };
    assert_eq!(parse(text), Ok(expected));
}
