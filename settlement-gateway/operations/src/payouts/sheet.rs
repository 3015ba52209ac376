//! Reads a payout's file. No message quotes what a row says about a person, because they are stored.

use hundi_gateway_service::error::Problem;
use hundi_ledger::money::Currency;
use hundi_service::money::{parse_amount, parse_currency, show};
use hundi_service::pasted::quoted;
use hundi_sheet::{CellError, Row, Sheet, headers};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Column {
    Amount,
    Member,
    Account,
    Phone,
    Name,
    Currency,
}

/// `Total` is an amount too, so that a sheet with a daily wage and a total is refused as unclear.
const HEADERS: [(Column, &str); 7] = [
    (
        Column::Amount,
        "amount amt amountrs amountinrs amountinr amountinrupees amountpayable payable wage wages \
         salary subsidy net netpay netamount netwage netwages netsalary netpayable total totalamount \
         totalwage totalwages राशि धनराशि रकम मजदूरी मज\u{93c}दूरी वेतन कुल कुलराशि",
    ),
    (Column::Member, headers::MEMBER),
    (Column::Account, "# account acct acc ac खाता"),
    (Column::Account, headers::HUNDI_ACCOUNT),
    (Column::Phone, headers::PHONE),
    (Column::Name, headers::NAME),
    (Column::Currency, headers::CURRENCY),
];
const TOTAL_LABELS: [&str; 8] =
    ["total", "totals", "grand total", "subtotal", "sub total", "कुल", "योग", "कुल योग"];

/// The rows of a file.
pub(super) struct List {
    pub(super) rows: Vec<Entry>,
    pub(super) columns: Vec<String>,
    pub(super) ignored: Vec<String>,
}

pub(super) struct Entry {
    pub(super) row: u64,
    /// Zero if it cannot be read, or is a total.
    pub(super) minor: u64,
    pub(super) content: Content,
}

pub(super) enum Content {
    Payee(Payee),
    Skipped(&'static str),
    Failed(String),
}

/// What a row says about its payee.
pub(super) struct Payee {
    pub(super) member: Option<String>,
    pub(super) account: Option<String>,
    /// Only in a row that has neither of those.
    pub(super) phone: Option<String>,
    pub(super) name: Option<String>,
}

pub(super) fn read(text: &str, currency: Currency) -> Result<List, Problem> {
    let sheet = Sheet::read(text, &HEADERS, &[Column::Amount]).map_err(Problem::input)?;
    let has_number = sheet.header(Column::Member).or(sheet.header(Column::Account)).is_some();
    if !has_number && sheet.header(Column::Phone).is_none() {
        return Err(Problem::input(
            "no column says whom to pay: head one \"member number\", \"account\" or \"phone\"",
        ));
    }
    check_unit(sheet.header(Column::Amount).unwrap_or_default(), currency)?;
    let (mut rows, mut total, mut subtotal) = (Vec::new(), 0_u64, 0_u64);
    for row in sheet.rows() {
        let (minor, content) = match amount(&sheet, row, currency) {
            Err(detail) => (0, Content::Failed(detail)),
            Ok(stated) if is_total(&sheet, row) => {
                let is_right = [total, std::mem::take(&mut subtotal)].contains(&stated);
                let [stated, total] = [stated, total].map(|it| show(it, currency));
                let wrong = format!("the total is {stated}, but the rows above add up to {total}");
                (0, if is_right { Content::Skipped("a total") } else { Content::Failed(wrong) })
            }
            Ok(0) => (0, Content::Skipped("the amount is zero")),
            Ok(minor) => match payee(&sheet, row) {
                Ok(payee) => (minor, Content::Payee(payee)),
                Err(error) => (minor, Content::Failed(error.to_string())),
            },
        };
        (total, subtotal) = (total.saturating_add(minor), subtotal.saturating_add(minor));
        rows.push(Entry { row: row.number, minor, content });
    }
    let columns = sheet.columns().map(|(column, title)| {
        let meaning = match column {
            Column::Amount => "the amount",
            Column::Member => "the member number",
            Column::Account => "the hundi account",
            Column::Phone if has_number => "the phone of a row without a number",
            Column::Phone => "the phone",
            Column::Name => "a check of the name",
            Column::Currency => "a check of the currency",
        };
        format!("{} as {meaning}", quoted(title))
    });
    Ok(List { rows, columns: columns.collect(), ignored: sheet.ignored() })
}

/// Refuses a header such as `Amount (paise)` or `Subsidy %`, whose numbers mean something else.
fn check_unit(title: &str, currency: Currency) -> Result<(), Problem> {
    let sign = title.find(['%', '$']).map(|at| &title[at..=at]);
    let remark = title.split_once(['(', '[']).map(|it| it.1);
    let Some(remark) = remark.or(sign) else { return Ok(()) };
    let remark = remark.trim_end_matches([')', ']', ' ', '*']).to_lowercase();
    let unit = remark.trim().trim_start_matches("in ").trim_end_matches(" में");
    let unit =
        if ["rupees", "रुपये", "रुपए"].contains(&unit) { "rs" } else { unit };
    if parse_amount(&format!("1 {unit}"), currency)
        .is_ok_and(|it| Ok(it) == parse_amount("1", currency))
    {
        return Ok(());
    }
    Err(Problem::input(format!(
        "the unit of {} is unclear: give the amounts in {currency}, and head the column \"amount\"",
        quoted(title)
    )))
}

fn amount(sheet: &Sheet<Column>, row: &Row, currency: Currency) -> Result<u64, String> {
    let explain = |error: CellError| error.to_string();
    sheet.check_width(row).map_err(explain)?;
    let code = sheet.text(row, Column::Currency).map_err(explain)?;
    if code.is_some_and(|it| parse_currency(&it) != Ok(currency)) {
        return Err(format!("the row's currency is not {currency}, which the payer's account has"));
    }
    let text = sheet.amount(row, Column::Amount).map_err(explain)?;
    let text = text.ok_or("the amount is missing: enter it, or 0")?;
    if !text.contains(char::is_numeric) {
        return Err("the amount is not a number: give digits, as in 12.50".to_owned());
    }
    parse_amount(&text, currency).map(|it| it.minor()).map_err(|it| it.to_string())
}

fn is_total(sheet: &Sheet<Column>, row: &Row) -> bool {
    let is_label =
        |cell: &str| TOTAL_LABELS.contains(&cell.to_lowercase().trim_end_matches([':', ' ']));
    let names_nobody =
        |column| sheet.text(row, column).is_ok_and(|it| it.is_none_or(|it| is_label(&it)));
    row.cells().any(is_label)
        && [Column::Member, Column::Account, Column::Phone].into_iter().all(names_nobody)
}

fn payee(sheet: &Sheet<Column>, row: &Row) -> Result<Payee, CellError> {
    let (member, account) =
        (sheet.identifier(row, Column::Member)?, sheet.number(row, Column::Account)?);
    let has_number = member.is_some() || account.is_some();
    let phone = if has_number { None } else { sheet.number(row, Column::Phone)? };
    Ok(Payee { member, account, phone, name: sheet.name(row, Column::Name)? })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows(text: &str) -> Result<Vec<String>, String> {
        let list = read(text, parse_currency("INR").unwrap()).map_err(|it| it.to_dto().detail)?;
        let line = |it: Entry| match it.content {
            Content::Payee(_) => it.minor.to_string(),
            Content::Skipped(why) => why.to_owned(),
            Content::Failed(why) => why,
        };
        Ok(list.rows.into_iter().map(line).collect())
    }

    #[test]
    fn amounts_are_read_as_typed_and_totals_are_checked() {
        let text = "Wages\nMember;Amount (Rs.)\n1;₹1,250\n2;1.250,50\nSubtotal;2500.5\n3;0\n4;70/-\n\
                    Total:;2570.50\nTotal;9\n";
        let wrong = "the total is 9.00 INR, but the rows above add up to 2570.50 INR";
        assert_eq!(
            rows(text).unwrap(),
            ["125000", "125050", "a total", "the amount is zero", "7000", "a total", wrong]
        );
    }

    #[test]
    fn doubtful_amounts_fail_their_row() {
        for (cells, says) in [
            ("1.250", "may mean"),
            ("1,250", "more cells"),
            ("-5", "not an amount"),
            ("12.345", "decimals"),
            ("1.25E+05", "rounded"),
            ("#VALUE!", "error value"),
            ("$5", "another currency"),
            ("", "missing"),
        ] {
            let found = rows(&format!("member,amount\n1,{cells}")).unwrap();
            assert!(found[0].contains(says), "{cells}: {found:?}");
        }
    }

    #[test]
    fn unclear_columns_refuse_the_file() {
        for (header, says) in [
            ("member,Amount (paise)", "unit"),
            ("member,Amount (USD)", "unit"),
            ("member,Amount (000)", "unit"),
            ("member,Subsidy %", "unit"),
            ("member,Amount $", "unit"),
            ("member,Subsidy ID", "headed \"amount\""),
            ("member,Wage,Days,Total", "mean the same"),
            ("name,amount", "whom to pay"),
            ("member,rate", "headed \"amount\""),
        ] {
            assert!(rows(&format!("{header}\n1,5")).unwrap_err().contains(says), "{header}");
        }
    }
}
