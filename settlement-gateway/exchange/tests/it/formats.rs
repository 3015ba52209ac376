//! Valid rate files in every supported format, including spreadsheet exports.

use hundi_exchange::Rates;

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
fn utf16_and_legacy_notes_are_read() {
    let file = include_str!("../samples/treasury.csv");
    for order in [u16::to_le_bytes, u16::to_be_bytes] {
        let wide = Vec::from_iter(format!("\u{FEFF}{file}").encode_utf16().flat_map(order));
        assert_eq!(parse(wide), parse(file));
    }
    assert_eq!(parse([b"Tr\xE9sorerie\n", file.as_bytes()].concat()), parse(file));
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

#[test]
fn central_bank_files_give_latest_mid_rates() {
    let blocks = ",USD,HKD100\n28 Dec 2026,4,51.25\n,THB100,JPY100\n28 Dec 2026,12.5,2.5\n";
    let flattened = "currency_code,unit,date,buying_rate,selling_rate,middle_rate\n\
        USD,1,2026-12-28,3.9,4.2,4\nJPY,100,2026-12-28,2.4,2.7,2.5\n";
    let specific = r#"<m:StructureSpecificData><m:DataSet>
        <Series FREQ="D" CURRENCY="USD" CURRENCY_DENOM="EUR"><Obs TIME_PERIOD="2026-12-28" OBS_VALUE="1.25"/></Series>
        <Obs CURRENCY="JPY" CURRENCY_DENOM="EUR" TIME_PERIOD="2026-12-28" OBS_VALUE="200"/>
        </m:DataSet></m:StructureSpecificData>"#;
    for (file, home, per_dollar) in [
        (include_str!("../samples/bnm.json"), "MYR", "4.0000000"),
        (include_str!("../samples/bnm.csv"), "MYR", "4.0000000"),
        (blocks, "MYR", "4.0000000"),
        (flattened, "MYR", "4.0000000"),
        (include_str!("../samples/cbn.json"), "NGN", "1440.0000"),
        (include_str!("../samples/cbn.csv"), "NGN", "1440.0000"),
        (include_str!("../samples/sdmx.csv"), "EUR", "0.80000000"),
        (include_str!("../samples/sdmx.json"), "EUR", "0.80000000"),
        (include_str!("../samples/sdmx.xml"), "EUR", "0.80000000"),
        (specific, "EUR", "0.80000000"),
    ] {
        let rates = parse(file);
        assert_eq!(rates.published_at(), MONDAY, "{file}");
        assert_eq!([home, "JPY"].map(|it| shown(&rates, "USD", it)), [per_dollar, "160.00000"]);
    }
}

#[test]
fn sheet_may_state_direction_in_rate_pair_or_heading() {
    for (header, row) in [
        ("Rate", "\"1 USD = 1,250 NGN\""),
        ("Rate", "NGN 100 = USD 0.08"),
        ("Pair,Rate", "USD/NGN,1250"),
        ("Currency pair,Bid,Ask", "usdngn,1240,1260"),
        ("Currency,Rate", "NGN per USD,1250"),
        ("Currency,NGN per unit", "USD,1250"),
        ("Currency,Units per 1 USD", "NGN,1250"),
        ("Currency,1 USD =", "NGN,1250"),
        ("Currency,Rate in USD", "100 NGN,0.08"),
        ("Currency,Buying (NGN),Selling (NGN)", "USD,1240,1260"),
        ("Base,Currency,Rate (NGN per USD)", "NGN,USD,1250"),
        ("USD/NGN,EUR to NGN", "1250,1500"),
        ("NGN per USD", "1250"),
    ] {
        let rates = parse(format!("Date,{header}\n2026-12-28,{row}\n"));
        assert_eq!(shown(&rates, "USD", "NGN"), "1250.0000", "{header}");
    }
}

#[test]
fn ambiguous_date_is_read_in_its_only_fresh_order() {
    let fifth_of_january = MONDAY + 8 * DAY;
    let read = |file: &str, days_later: u64, max_age_days: u64| {
        let now = fifth_of_january + days_later * DAY;
        let rates = Rates::parse_at(file.as_bytes(), now, max_age_days * DAY);
        rates.map(|it| it.published_at()).map_err(|error| error.to_string())
    };
    let sheet = |date: &str| format!("{HEADER}{date},USD,NGN,1450\n");
    let dates = ["05/01/2027", "1/5/2027", "05.01.27", "1/5/27 0:00", "27-01-05"];
    let others = [
        r#"{"base":"USD","date":"05/01/2027","rates":{"NGN":1450}}"#.to_owned(),
        "Date,USD/NGN\n04/01/2027,1440\n05/01/2027,1450\n".to_owned(),
        "Rate Date,Currency,Central Rate\n1/5/2027,US DOLLAR,1450\n".to_owned(),
    ];
    for file in dates.map(sheet).iter().chain(&others) {
        assert_eq!(read(file, 1, 2), Ok(fifth_of_january), "{file}");
    }
    // Neither reading is fresh, or both are.
    for (days_later, max_age_days) in [(30, 2), (120, 365)] {
        let error = read(&sheet(dates[0]), days_later, max_age_days).unwrap_err();
        assert!(error.contains("is ambiguous"), "{error}");
    }
    let error = read(&sheet(dates[0]).replace("1450", "-1"), 0, 2).unwrap_err();
    assert!(error.contains("zero or negative"), "{error}");
}

#[test]
fn footnotes_that_name_a_pair_are_skipped() {
    let notes = "Read as 1 USD = 1450 NGN\nSource,USD/NGN\n";
    let rates = parse(format!("{HEADER}2026-12-28,USD,NGN,1450\n{notes}"));
    assert_eq!(rates.currencies(), ["NGN", "USD"]);
}

#[test]
fn spread_above_ten_percent_is_reported() {
    let rows = "2026-12-28,USD/NGN,1440,1640\n2026-12-28,USD/INR,80,88\n";
    assert_eq!(parse(format!("date,pair,buying,selling\n{rows}")).wide_spreads(), ["NGN"]);
}
