//! Export tests: each format is read back with third-party tools or compared with exact text.
#![allow(clippy::unwrap_used, missing_docs, unreachable_pub)]

mod sums;

use calamine::{Data, Reader, Xlsx};
use hundi_statement::{Account, Day, Format, Kind, Language, Line, Statement, WriteError, write};
use std::io::Cursor;

fn line(kind: Kind, other: &str, memo: &str, change_minor: i64, balance_minor: i64) -> Line {
    Line {
        date: "2026-12-03".to_owned(),
        time: "14:05".to_owned(),
        kind,
        other: other.to_owned(),
        memo: memo.to_owned(),
        slip: String::new(),
        recovered: false,
        refund_of: String::new(),
        payment_id: String::new(),
        by_bank: false,
        change_minor,
        balance_minor,
        id: "6f".repeat(32),
    }
}

fn account(name: &str, currency: &str, opening_minor: i64, lines: Vec<Line>) -> Account {
    Account {
        account: "3f2a91bc77aa00115d0c2be49a01f7e3".to_owned(),
        name: name.to_owned(),
        currency: currency.to_owned(),
        opening_minor,
        closing_minor: lines.last().map_or(opening_minor, |line| line.balance_minor),
        lines,
        days: Vec::new(),
    }
}

fn day(in_minor: i64, out_minor: i64, balance_minor: i64) -> Day {
    Day { date: "2026-12-03".to_owned(), in_minor, out_minor, balance_minor }
}

fn statement(accounts: Vec<Account>) -> Statement {
    Statement {
        bank: "Village Bank".to_owned(),
        time_zone: "Asia/Kolkata".to_owned(),
        from: "2026-12-01".to_owned(),
        to: "2026-12-31".to_owned(),
        made_at: "2027-01-01T09:00:00+05:30".to_owned(),
        language: Language::En,
        accounts,
    }
}

/// Returns a statement with hostile names: formulas, markup, control characters and bidirectional
/// overrides.
fn hostile() -> Statement {
    let names = [
        "=HYPERLINK(\"http://x\",\"y\")",
        "<script>alert(1)</script> & ]]>",
        "a\u{0}b\u{1b}[31m\r\n\tc\u{ffff}",
        "Asha आशा 🌸 \u{202e}dlo",
        "\"quoted\", with commas;",
    ];
    let long = "x".repeat(200);
    let names = names.into_iter().chain([long.as_str(), "", "'"]);
    statement(
        names
            .map(|name| account(name, "INR", 0, vec![line(Kind::Payment, name, name, 0, 0)]))
            .collect(),
    )
}

fn text(statement: &Statement, format: Format) -> String {
    String::from_utf8(write(statement, format).unwrap()).unwrap()
}

fn workbook(statement: &Statement) -> Xlsx<Cursor<Vec<u8>>> {
    Xlsx::new(Cursor::new(write(statement, Format::Xlsx).unwrap())).unwrap()
}

#[test]
fn file_extensions_map_to_export_formats() {
    for (ending, format) in [
        ("csv", Format::Csv),
        ("XLSX", Format::Xlsx),
        ("Pdf", Format::Pdf),
        ("xml", Format::Camt053),
        ("json", Format::Json),
    ] {
        assert_eq!(Format::of(ending), Some(format));
        assert_eq!(format.ending(), ending.to_lowercase());
    }
    assert_eq!([".csv", "xls", ""].map(Format::of), [None; 3]);
}

#[test]
fn csv_export_matches_expected_text() {
    let lines = vec![
        line(Kind::Payment, "Chai, & Co.", "चाय", -1_250, -250),
        line(Kind::Counter, "", "=1+1", 5, -245),
    ];
    let id = "6f".repeat(32);
    let number = "3f2a91bc77aa00115d0c2be49a01f7e3";
    let account =
        Account { days: vec![day(5, 1_250, -245)], ..account("Asha", "INR", 1_000, lines) };
    let written = text(&statement(vec![account]), Format::Csv);
    let expected = [
        "\u{feff}Date,Time,Kind,Who,Memo,Amount,Balance,Currency,Account,Name,Id,Refund of,\
         In on that day,Out on that day,Offline payment"
            .to_owned(),
        format!("2026-12-01,,Opening balance,,,,10.00,INR,{number},Asha,,,,,"),
        format!(
            "2026-12-03,14:05,Payment,\"Chai, & Co.\",चाय,-12.50,-2.50,INR,{number},Asha,{id},,,,"
        ),
        format!("2026-12-03,14:05,Cash in,,'=1+1,0.05,-2.45,INR,{number},Asha,{id},,0.05,12.50,"),
        format!("2026-12-31,,Closing balance,,,,-2.45,INR,{number},Asha,,,,,"),
        String::new(),
    ];
    assert_eq!(written, expected.join("\r\n"));
}

#[test]
fn csv_and_xlsx_use_stable_transaction_type_labels() {
    let kinds = [
        (Kind::Payment, -1, "Payment"),
        (Kind::Refund, 1, "Refund"),
        (Kind::Counter, -1, "Cash out"),
        (Kind::Counter, 1, "Cash in"),
        (Kind::Agent, -1, "Paid for cash"),
        (Kind::Agent, 1, "Received for cash"),
        (Kind::Transfer, -1, "Transfer"),
        (Kind::Sweep, -1, "Sweep"),
        (Kind::TopUp, 1, "Top-up"),
        (Kind::Correction, 1, "Correction"),
    ];
    let lines = kinds.map(|(kind, minor, _)| line(kind, "", "", minor, 0)).into();
    let statement = statement(vec![account("Asha", "INR", 0, lines)]);
    let table = text(&statement, Format::Csv);
    let sheet = workbook(&statement).worksheet_range("Asha").unwrap();
    let rows = table.lines().skip(2).zip(sheet.rows().skip(4));
    for ((.., word), (row, cells)) in kinds.into_iter().zip(rows) {
        assert_eq!((row.split(',').nth(2), &cells[2]), (Some(word), &Data::String(word.into())));
    }
}

#[test]
fn camt053_reports_interim_balance_for_unfinished_day() {
    let whole = statement(vec![account("Asha", "INR", 1_000, Vec::new())]);
    let early = Statement { made_at: "2026-12-31T09:00:00+05:30".to_owned(), ..whole };
    let written = text(&early, Format::Camt053);
    assert!(written.contains("<Cd>ITBD</Cd>") && !written.contains("CLBD"), "{written}");
    assert!(written.contains("<ToDtTm>2026-12-31T09:00:00</ToDtTm>"), "{written}");
}

#[test]
fn camt053_export_matches_expected_iso_20022_xml() {
    let lines = vec![line(Kind::Refund, "Chai & Co.", "tea", -1_005, -5)];
    let account = Account { days: vec![day(0, 1_005, -5)], ..account("Asha", "KWD", 1_000, lines) };
    let written = text(&statement(vec![account]), Format::Camt053);
    let expected = [
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n\
         <Document xmlns=\"urn:iso:std:iso:20022:tech:xsd:camt.053.001.08\"><BkToCstmrStmt>",
        "<GrpHdr><MsgId>20270101090000-3f2a91bc77aa00115d0c</MsgId>",
        "<CreDtTm>2027-01-01T09:00:00+05:30</CreDtTm></GrpHdr>\n",
        "<Stmt><Id>20261201-20261231-KWD-3f2a91bc77aa0</Id>",
        "<CreDtTm>2027-01-01T09:00:00+05:30</CreDtTm><FrToDt><FrDtTm>2026-12-01T00:00:00</FrDtTm>",
        "<ToDtTm>2026-12-31T23:59:59</ToDtTm></FrToDt>",
        "<Acct><Id><Othr><Id>3f2a91bc77aa00115d0c2be49a01f7e3</Id></Othr></Id><Ccy>KWD</Ccy>",
        "<Nm>Asha</Nm><Ownr><Nm>Asha</Nm></Ownr>",
        "<Svcr><FinInstnId><Nm>Village Bank</Nm></FinInstnId></Svcr></Acct>",
        "<Bal><Tp><CdOrPrtry><Cd>OPBD</Cd></CdOrPrtry></Tp><Amt Ccy=\"KWD\">1.000</Amt>",
        "<CdtDbtInd>CRDT</CdtDbtInd><Dt><Dt>2026-12-01</Dt></Dt></Bal>",
        "<Bal><Tp><CdOrPrtry><Cd>ITBD</Cd></CdOrPrtry></Tp><Amt Ccy=\"KWD\">0.005</Amt>",
        "<CdtDbtInd>DBIT</CdtDbtInd><Dt><Dt>2026-12-03</Dt></Dt></Bal>",
        "<Bal><Tp><CdOrPrtry><Cd>CLBD</Cd></CdOrPrtry></Tp><Amt Ccy=\"KWD\">0.005</Amt>",
        "<CdtDbtInd>DBIT</CdtDbtInd><Dt><Dt>2026-12-31</Dt></Dt></Bal>",
        "<TxsSummry><TtlNtries><NbOfNtries>1</NbOfNtries></TtlNtries>",
        "<TtlCdtNtries><NbOfNtries>0</NbOfNtries><Sum>0.000</Sum></TtlCdtNtries>",
        "<TtlDbtNtries><NbOfNtries>1</NbOfNtries><Sum>1.005</Sum></TtlDbtNtries></TxsSummry>\n",
        "<Ntry><Amt Ccy=\"KWD\">1.005</Amt><CdtDbtInd>DBIT</CdtDbtInd><Sts><Cd>BOOK</Cd></Sts>",
        "<BookgDt><Dt>2026-12-03</Dt></BookgDt><ValDt><Dt>2026-12-03</Dt></ValDt>",
        "<AcctSvcrRef>6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6</AcctSvcrRef>",
        "<BkTxCd><Domn><Cd>PMNT</Cd><Fmly><Cd>ICDT</Cd><SubFmlyCd>RRTN</SubFmlyCd></Fmly></Domn></BkTxCd>",
        "<NtryDtls><TxDtls><Refs><AcctSvcrRef>6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6</AcctSvcrRef></Refs>",
        "<Amt Ccy=\"KWD\">1.005</Amt><CdtDbtInd>DBIT</CdtDbtInd>",
        "<RltdPties><Cdtr><Pty><Nm>Chai &amp; Co.</Nm></Pty></Cdtr></RltdPties>",
        "<RmtInf><Ustrd>tea</Ustrd></RmtInf><RltdDts><TxDtTm>2026-12-03T14:05:00</TxDtTm></RltdDts>",
        "<AddtlTxInf>6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f6f</AddtlTxInf>",
        "</TxDtls></NtryDtls></Ntry></Stmt>\n</BkToCstmrStmt></Document>\n",
    ];
    assert_eq!(written, expected.concat());
}

#[test]
fn json_export_round_trips_to_same_statement() {
    let mut statement = hostile();
    let day = "2026-12-03".to_owned();
    statement.accounts[0].days =
        vec![Day { date: day, in_minor: 1, out_minor: 2, balance_minor: 3 }];
    let written = text(&statement, Format::Json);
    assert_eq!(serde_json::from_str::<Statement>(&written).unwrap(), statement);
    assert!(written.contains("\"kind\": \"payment\""), "{written}");
}

#[test]
fn xlsx_cells_are_typed_as_numbers_dates_and_text() {
    let lines = vec![line(Kind::Transfer, "=1+1", "rent", -1_250, -250)];
    let mut account = account("Asha", "JPY", 1_000, lines);
    let day = "2026-12-03".to_owned();
    account.days = vec![Day { date: day, in_minor: 0, out_minor: 1_250, balance_minor: -250 }];
    let mut workbook = workbook(&statement(vec![account]));
    assert_eq!(workbook.sheet_names(), ["Asha", "Days"]);
    let sheet = workbook.worksheet_range("Asha").unwrap();
    let rows: Vec<&[Data]> = sheet.rows().skip(2).collect();
    let [header, opening, line, closing] = rows[..] else { panic!("{rows:?}") };
    assert_eq!(header[0], Data::String("Date".to_owned()));
    assert_eq!([&opening[6], &closing[6]], [&Data::Float(1_000.0), &Data::Float(-250.0)]);
    assert!(matches!(&line[0], Data::DateTime(day) if day.as_f64() == 46_359.0), "{:?}", line[0]);
    assert_eq!(line[3], Data::String("=1+1".to_owned()));
    assert_eq!([&line[5], &line[6]], [&Data::Float(-1_250.0), &Data::Float(-250.0)]);
    assert!(workbook.worksheet_formula("Asha").unwrap().cells().all(|cell| cell.2.is_empty()));
    let days = workbook.worksheet_range("Days").unwrap();
    let sums: Vec<&Data> = days.rows().next_back().unwrap().iter().skip(2).collect();
    let sums_expected = [
        Data::String("JPY".to_owned()),
        Data::Float(0.0),
        Data::Float(1_250.0),
        Data::Float(-250.0),
        Data::String("3f2a 91bc 77aa 0011 5d0c 2be4 9a01 f7e3".to_owned()),
    ];
    assert_eq!(sums, sums_expected.iter().collect::<Vec<_>>());
}

#[test]
fn hostile_names_are_escaped_in_csv_xml_and_xlsx() {
    let statement = hostile();
    let table = text(&statement, Format::Csv);
    assert!(table.contains("\"'=HYPERLINK(\"\"http://x\"\",\"\"y\"\")\""), "{table}");
    for format in [Format::Csv, Format::Camt053] {
        let written = text(&statement, format);
        let is_foul = |it: char| it.is_control() && !"\r\n".contains(it) || it == '\u{ffff}';
        assert!(!written.contains(is_foul), "{written}");
        assert!(written.contains("a b [31m c\u{fffd}"), "{written}");
    }
    let message = text(&statement, Format::Camt053);
    assert!(message.contains("&lt;script&gt;alert(1)&lt;/script&gt; &amp; ]]&gt;"), "{message}");
    assert!(message.contains(&format!("<Nm>{}…</Nm>", "x".repeat(69))), "{message}");
    let mut workbook = workbook(&statement);
    assert_eq!(workbook.sheet_names().len(), statement.accounts.len());
    let sheet = workbook.worksheet_range_at(0).unwrap().unwrap();
    let name = Data::String("=HYPERLINK(\"http://x\",\"y\")".to_owned());
    assert_eq!([sheet.get((0, 0)), sheet.get((4, 3))], [Some(&name), Some(&name)]);
}

#[test]
fn pdf_export_succeeds_with_hostile_names() {
    match write(&hostile(), Format::Pdf) {
        Err(WriteError::Font) => eprintln!("not tested: this machine has no font for Hindi"),
        written => assert!(written.unwrap().starts_with(b"%PDF-")),
    }
}

#[test]
fn invalid_statement_is_rejected_with_specific_error() {
    let good =
        || statement(vec![account("Asha", "INR", 0, vec![line(Kind::Payment, "", "", 1, 1)])]);
    type Spoil = fn(&mut Statement);
    let cases: [(Spoil, WriteError); 7] = [
        (|it| it.accounts.clear(), WriteError::NoAccount),
        (|it| it.from = "1 May".to_owned(), WriteError::Date("1 May".to_owned())),
        (|it| it.made_at = "now".to_owned(), WriteError::Moment("now".to_owned())),
        (|it| it.accounts[0].currency = "RS".to_owned(), WriteError::Currency("RS".to_owned())),
        (|it| it.accounts[0].closing_minor = i64::MAX, WriteError::Amount(i64::MAX)),
        (
            |it| it.accounts[0].lines[0].date = "2026-02-30".to_owned(),
            WriteError::Date("2026-02-30".to_owned()),
        ),
        (
            |it| it.accounts[0].lines[0].time = "25:00".to_owned(),
            WriteError::Time("25:00".to_owned()),
        ),
    ];
    for (spoil, error) in cases {
        let mut bad = good();
        spoil(&mut bad);
        for format in [Format::Csv, Format::Xlsx, Format::Pdf, Format::Camt053, Format::Json] {
            assert_eq!(write(&bad, format), Err(error.clone()), "{format:?}");
        }
    }
}

#[test]
#[ignore = "long: 50,000 lines"]
fn large_statement_exports_all_fifty_thousand_lines() {
    let lines: Vec<Line> =
        (1..=50_000).map(|sum| line(Kind::Payment, "Asha आशा", "tea", 1, sum)).collect();
    let statement = statement(vec![account("Asha", "INR", 0, lines)]);
    assert_eq!(text(&statement, Format::Csv).lines().count(), 50_003);
    assert_eq!(text(&statement, Format::Camt053).matches("<Ntry>").count(), 50_000);
}

#[test]
fn exports_append_cash_slip_number_to_memo() {
    let mut paid = line(Kind::Counter, "Counter", "rice", 500, 500);
    paid.slip = "118".to_owned();
    let mut bare = line(Kind::Counter, "Counter", "", 500, 1_000);
    bare.slip = "119".to_owned();
    let statement = statement(vec![account("Asha", "INR", 0, vec![paid, bare])]);
    let table = text(&statement, Format::Csv);
    assert!(table.contains(",rice · Slip 118,") && table.contains(",Slip 119,"), "{table}");
    let message = text(&statement, Format::Camt053);
    assert!(message.contains("<Ustrd>rice · Slip 118</Ustrd>"), "{message}");
    let sheet = workbook(&statement).worksheet_range("Asha").unwrap();
    assert!(sheet.used_cells().any(|(.., cell)| *cell == Data::String("Slip 119".to_owned())));
    assert!(text(&statement, Format::Json).contains("\"slip\": \"118\""));
}
