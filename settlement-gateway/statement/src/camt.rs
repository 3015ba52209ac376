//! ISO 20022 camt.053.001.08 export, for accounting software and other banks.

use crate::date::Moment;
use crate::money::Money;
use crate::text::{one_line, shorten};
use crate::{Account, Kind, Line, Statement, WriteError};
use std::collections::BTreeMap;

/// Maximum characters in a reference.
const REFERENCE_MAX: usize = 35;

/// Maximum characters in a line of remittance information.
const PURPOSE_MAX: usize = 140;

/// What camt.053 states about a line whose money went to or came from another institution.
#[derive(Clone, Debug, Default)]
pub struct ExternalLine {
    /// The ID of the payment, which its later lines repeat.
    pub payment: String,
    /// The fee that the line's amount includes, in minor units.
    pub fee_minor: u64,
    /// Whether the line reverses the payment.
    pub is_reversal: bool,
}

/// An XML output buffer.
struct Xml(String);

impl Xml {
    /// Writes an element whose children `fill` supplies.
    fn within(&mut self, tag: &str, fill: impl FnOnce(&mut Xml)) {
        self.0 += &format!("<{tag}>");
        fill(self);
        self.0 += &format!("</{tag}>");
    }

    /// Writes a text element. Omits it if empty, as the schema requires.
    fn leaf(&mut self, tag: &str, text: &str) {
        if !text.is_empty() {
            self.within(tag, |xml| xml.text(text));
        }
    }

    fn text(&mut self, text: &str) {
        for character in text.chars() {
            match character {
                '&' => self.0 += "&amp;",
                '<' => self.0 += "&lt;",
                '>' => self.0 += "&gt;",
                other => self.0.push(other),
            }
        }
    }

    /// Writes an unsigned amount and its credit/debit indicator.
    fn sum(&mut self, money: &Money, minor: i64) {
        let sum = money.plain(minor.unsigned_abs());
        self.0 += &format!("<Amt Ccy=\"{}\">{sum}</Amt>", money.code);
        self.leaf("CdtDbtInd", side(minor));
    }

    fn balance(&mut self, code: &str, money: &Money, minor: i64, day: &str) {
        self.within("Bal", |xml| {
            xml.within("Tp", |xml| xml.within("CdOrPrtry", |xml| xml.leaf("Cd", code)));
            xml.sum(money, minor);
            xml.within("Dt", |xml| xml.leaf("Dt", day));
        });
    }
}

/// Returns the credit/debit indicator of an amount.
fn side(minor: i64) -> &'static str {
    if minor < 0 { "DBIT" } else { "CRDT" }
}

/// Returns a transaction's ISO 20022 bank transaction code: domain, family and sub-family.
fn codes(line: &Line, is_external: bool) -> [&'static str; 3] {
    let came_in = line.change_minor >= 0;
    let transfer = if came_in { "RCDT" } else { "ICDT" };
    match line.kind {
        Kind::Payment => ["PMNT", transfer, "DMCT"],
        Kind::Refund => ["PMNT", transfer, "RRTN"],
        Kind::Transfer if is_external => ["PMNT", transfer, "DMCT"],
        Kind::Transfer => ["PMNT", transfer, "BOOK"],
        Kind::Sweep => ["CAMT", "ACCB", "SWEP"],
        Kind::TopUp => ["CAMT", "ACCB", "TOPG"],
        Kind::Counter | Kind::Agent => ["PMNT", "CNTR", if came_in { "CDPT" } else { "CWDL" }],
        Kind::Correction => ["ACMT", if came_in { "MCOP" } else { "MDOP" }, "ADJT"],
    }
}

/// Renders the camt.053 message, with one statement per account.
pub(crate) fn write(
    statement: &Statement,
    external: &BTreeMap<String, ExternalLine>,
) -> Result<Vec<u8>, WriteError> {
    let made_at = Moment::parse(&statement.made_at)?.xml();
    let digits = |text: &str| text.chars().filter(char::is_ascii_digit).collect::<String>();
    let first = statement.accounts.first().ok_or(WriteError::NoAccount)?;
    let message = format!("{}-{}", &digits(&made_at)[..14], one_line(&first.account));
    let mut xml = Xml("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n".to_owned());
    xml.0 += "<Document xmlns=\"urn:iso:std:iso:20022:tech:xsd:camt.053.001.08\"><BkToCstmrStmt>";
    xml.within("GrpHdr", |xml| {
        xml.leaf("MsgId", &reference(&message));
        xml.leaf("CreDtTm", &made_at);
    });
    // A later statement supersedes an intraday one, so an intraday statement's ID also includes its
    // time.
    let is_over = made_at[..10] > *statement.to;
    let until = if made_at.starts_with(&statement.to) { &made_at[11..19] } else { "23:59:59" };
    // Label an unfinished day's balance as interim (`ITBD`), because importers expect the next
    // statement to open with any closing balance (`CLBD`).
    let last = if is_over { "CLBD" } else { "ITBD" };
    for account in &statement.accounts {
        let money = Money::of(&account.currency)?;
        let time = if is_over { String::new() } else { digits(&made_at)[8..14].to_owned() };
        let period = format!("{}-{}{time}", digits(&statement.from), digits(&statement.to));
        let id = format!("{period}-{}-{}", money.code, one_line(&account.account));
        xml.0.push('\n');
        xml.within("Stmt", |xml| {
            xml.leaf("Id", &reference(&id));
            xml.leaf("CreDtTm", &made_at);
            xml.within("FrToDt", |xml| {
                xml.leaf("FrDtTm", &format!("{}T00:00:00", statement.from));
                xml.leaf("ToDtTm", &format!("{}T{until}", statement.to));
            });
            write_account(xml, statement, account, &money, last);
            for line in &account.lines {
                xml.0.push('\n');
                xml.within("Ntry", |xml| write_line(xml, line, external.get(&line.id), &money));
            }
        });
    }
    xml.0 += "\n</BkToCstmrStmt></Document>\n";
    Ok(xml.0.into_bytes())
}

/// Truncates an ID to the length of a camt.053 reference. The prefix is enough to look up the
/// transaction.
fn reference(id: &str) -> String {
    id.chars().take(REFERENCE_MAX).collect()
}

/// Writes an account, its balances and its totals. `last` is the type code of the final
/// balance.
fn write_account(
    xml: &mut Xml,
    statement: &Statement,
    account: &Account,
    money: &Money,
    last: &str,
) {
    let name = one_line(&account.name);
    xml.within("Acct", |xml| {
        let number = one_line(&account.account);
        xml.within("Id", |xml| xml.within("Othr", |xml| xml.leaf("Id", &shorten(&number, 34))));
        xml.leaf("Ccy", money.code);
        xml.leaf("Nm", &shorten(&name, 70));
        named(xml, "Ownr", &name);
        xml.within("Svcr", |xml| named(xml, "FinInstnId", &one_line(&statement.bank)));
    });
    xml.balance("OPBD", money, account.opening_minor, &statement.from);
    for day in account.days.iter().filter(|day| day.date != statement.to) {
        xml.balance("ITBD", money, day.balance_minor, &day.date);
    }
    xml.balance(last, money, account.closing_minor, &statement.to);
    xml.within("TxsSummry", |xml| {
        xml.within("TtlNtries", |xml| xml.leaf("NbOfNtries", &account.lines.len().to_string()));
        for (tag, side_of) in [("TtlCdtNtries", "CRDT"), ("TtlDbtNtries", "DBIT")] {
            let changes = account.lines.iter().map(|line| line.change_minor);
            let changes = changes.filter(|minor| side(*minor) == side_of);
            let sum: i128 = changes.clone().map(i128::from).sum();
            xml.within(tag, |xml| {
                xml.leaf("NbOfNtries", &changes.count().to_string());
                xml.leaf("Sum", &money.plain(sum.abs()));
            });
        }
    });
}

/// Writes a party element, including its name unless that is empty.
fn named(xml: &mut Xml, tag: &str, name: &str) {
    xml.within(tag, |xml| xml.leaf("Nm", &shorten(name, 140)));
}

fn write_line(xml: &mut Xml, line: &Line, external: Option<&ExternalLine>, money: &Money) {
    let (id, other, memo) = (one_line(&line.id), one_line(&line.other), one_line(&line.memo));
    xml.sum(money, line.change_minor);
    if external.is_some_and(|it| it.is_reversal) {
        xml.leaf("RvslInd", "true");
    }
    xml.within("Sts", |xml| xml.leaf("Cd", "BOOK"));
    xml.within("BookgDt", |xml| xml.leaf("Dt", &line.date));
    xml.within("ValDt", |xml| xml.leaf("Dt", &line.date));
    xml.leaf("AcctSvcrRef", &reference(&id));
    xml.within("BkTxCd", |xml| {
        let [domain, family, sub_family] = codes(line, external.is_some());
        xml.within("Domn", |xml| {
            xml.leaf("Cd", domain);
            xml.within("Fmly", |xml| {
                xml.leaf("Cd", family);
                xml.leaf("SubFmlyCd", sub_family);
            });
        });
    });
    if let Some(fee @ 1..) = external.and_then(|it| i64::try_from(it.fee_minor).ok()) {
        xml.within("Chrgs", |xml| {
            xml.within("Rcrd", |xml| {
                xml.sum(money, -fee);
                xml.leaf("ChrgInclInd", "true");
            })
        });
    }
    xml.within("NtryDtls", |xml| {
        xml.within("TxDtls", |xml| {
            if !id.is_empty() {
                xml.within("Refs", |xml| {
                    xml.leaf("AcctSvcrRef", &reference(&id));
                    xml.leaf("EndToEndId", &reference(external.map_or("", |it| &it.payment)));
                });
            }
            xml.sum(money, line.change_minor);
            if !other.is_empty() {
                let tag = if line.change_minor < 0 { "Cdtr" } else { "Dbtr" };
                xml.within("RltdPties", |xml| xml.within(tag, |xml| named(xml, "Pty", &other)));
            }
            if !memo.is_empty() {
                let letters: Vec<char> = memo.chars().collect();
                xml.within("RmtInf", |xml| {
                    for part in letters.chunks(PURPOSE_MAX) {
                        xml.leaf("Ustrd", &part.iter().collect::<String>());
                    }
                });
            }
            let moment = format!("{}T{}:00", line.date, line.time);
            xml.within("RltdDts", |xml| xml.leaf("TxDtTm", &moment));
            if id.chars().count() > REFERENCE_MAX {
                xml.leaf("AddtlTxInf", &shorten(&id, 500));
            }
        });
    });
}
