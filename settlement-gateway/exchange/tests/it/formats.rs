//! Valid rate files in every supported format, including spreadsheet exports.

use crate::{DAY, HEADER, HOUR, MONDAY, parse, shown};

#[test]
fn example_rate_file_has_nine_currencies() {
    let rates = parse(include_str!("../../../../docs/deploy/rates.csv"));
    assert_eq!(rates.currencies(), ["EUR", "GBP", "IDR", "INR", "MYR", "NGN", "SGD", "THB", "USD"]);
    assert_eq!((rates.published_at(), shown(&rates, "SGD", "MYR").as_str()), (MONDAY, "3.1614786"));
}

#[test]
fn every_file_format_parses_to_same_rate() {
    for file in [
        include_str!("../samples/ecb.xml"),
        include_str!("../samples/ecb.csv"),
        include_str!("../samples/provider.json"),
        "Date,USD,JPY,CZK,DKK,HUF,PLN,MYR,\n2026-12-28,1.25,180,24,7,385,4,5.078125,\n2026-12-24,1,1,1,1,1,1,N/A,\n",
        r#"{"amount":10.0,"base":"USD","date":"2026-12-28","rates":{"MYR":40.625}}"#,
        r#"{"base":"USD","start_date":"2026-12-24","rates":{"2026-12-24":{"MYR":4},"2026-12-28":{"MYR":4.0625}}}"#,
        r#"[{"date":"2026-12-28","base":"USD","quote":"MYR","rate":4.0625}]"#,
        r#"{"timestamp":1798416000,"base":"USD","rates":{"MYR":40625e-4,"VEF_BLKMKT":0,"NGN":null}}"#,
        r#"{"result":"success","time_last_update_unix":1798416000,"base_code":"USD","rates":{"MYR":4.0625}}"#,
        r#"{"time_last_update_unix":1798416000,"base_code":"USD","conversion_rates":{"USD":1,"MYR":4.0625}}"#,
        r#"{"success":true,"timestamp":1798416000,"source":"USD","quotes":{"USDUSD":1,"USDMYR":4.0625}}"#,
        "sep=;\r\nTreasury rates;;;\r\n\r\nRATE;To;From;As of\r\n;;;\r\n\"4,0625\";myr;usd;28.12.2026\r\nSource: desk\r\n",
        "\u{FEFF}date\tbase\tquote\trate\r2026-12-28\tUSD\tMYR\t4.0625\r2026-12-28\tUSD\tMYR\t4.06250",
        "[Draft]\ndate,from,to,per,rate\n2026-12-28,USD,MYR,\"1,000\",4062.5\n2026-12-28,XAU,MYR,1,0\n",
    ] {
        let rates = parse(file);
        assert_eq!(
            (rates.published_at(), shown(&rates, "USD", "MYR").as_str()),
            (MONDAY, "4.0625000"),
            "{file}"
        );
    }
}

#[test]
fn rate_history_file_yields_only_latest_day() {
    assert_eq!(
        parse(include_str!("../samples/ecb.xml")).currencies(),
        ["EUR", "IDR", "MYR", "USD"]
    );
}

#[test]
fn rows_may_be_quoted_in_either_direction() {
    let rates = parse(include_str!("../samples/treasury.csv"));
    assert_eq!(shown(&rates, "USD", "IDR"), "16250.000");
    assert_eq!(shown(&rates, "MYR", "NGN"), "1356.2500");
}

#[test]
fn rates_are_parsed_exactly_beyond_floating_point_precision() {
    let rates = parse(r#"{"base":"USD","date":"2026-12-28","rates":{"MYR":1.000000000000000001}}"#);
    assert_eq!(rates.rate("USD", "MYR").unwrap().sell(10_u64.pow(18)), Ok(10_u64.pow(18) + 1));
}

#[test]
fn utf16_is_read_with_and_without_a_byte_order_mark() {
    let file = include_str!("../samples/treasury.csv");
    for order in [u16::to_le_bytes, u16::to_be_bytes] {
        for mark in ["", "\u{FEFF}"] {
            assert_eq!(
                parse(format!("{mark}{file}").encode_utf16().flat_map(order).collect::<Vec<_>>()),
                parse(file)
            );
        }
    }
}

#[test]
fn ambiguous_decimal_mark_is_inferred_from_other_rates() {
    for (other, rate, expected) in [
        ("0,85", "4,062", "4.0620000"),
        ("0.85", "4.062", "4.0620000"),
        ("1", "16.650,5", "16650.500"),
        ("1", "16 650,5", "16650.500"),
        ("1", "1,16,650.5", "116650.50"),
    ] {
        let file = format!(
            "date;base;currency;rate\n2026-12-28;USD;MYR;{rate}\n2026-12-28;USD;EUR;{other}\n"
        );
        assert_eq!(shown(&parse(file), "USD", "MYR"), expected);
    }
}

#[test]
fn dates_are_parsed_in_many_everyday_formats() {
    let read = |date: &str| parse(format!("{HEADER}\"{date}\",USD,MYR,4\n")).published_at();
    for date in [
        "2026/12/28",
        "20261228",
        "28/12/2026",
        "12/28/2026",
        "28-Dec-26",
        "December 28th, 2026",
        "46384",
        "1798416000000",
    ] {
        assert_eq!(read(date), MONDAY, "{date}");
    }
    for date in [
        "2026-12-28T21:00:00.5+08:00",
        "12/28/2026 1:00 PM",
        "Mon, 28 Dec 2026 13:00:00 +0000",
        "2026-12-28 13:00Z",
    ] {
        assert_eq!(read(date), MONDAY + 13 * HOUR, "{date}");
    }
    let settled = parse(format!("{HEADER}01/12/2026,USD,MYR,4\n28/12/2026,USD,SGD,1.3\n"));
    assert_eq!(settled.published_at(), MONDAY - 27 * DAY);
}
