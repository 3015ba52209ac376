//! Reads a list of members from a CSV file. The gateway checks what the cells mean.

use anyhow::{Result, anyhow, ensure};
use hundi_gateway_operations::dto::members::{MemberOutcome, MemberRow};
use hundi_node::money::plain_digit;
use hundi_node::pasted::{pasted_whole, quoted};
use hundi_sheet::{Row, Sheet};
use std::collections::HashMap;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Column {
    Name,
    FirstName,
    MiddleName,
    LastName,
    Savings,
    Member,
    Account,
    Phone,
    Village,
    Relative,
    Father,
    Mother,
    Spouse,
    Currency,
    Limit,
    ShowName,
    HideName,
}

/// A serial number is no member number, because it changes when rows are sorted.
const HEADERS: [(Column, &str); 17] = [
    (Column::Name, hundi_sheet::headers::NAME),
    (Column::FirstName, "firstname givenname forename"),
    (Column::MiddleName, "middlename"),
    (Column::LastName, "lastname surname familyname"),
    (
        Column::Savings,
        "# savings saving savingsaccount savingaccount savingsac savingsacc sb sbac sbaccount \
         account acct acc ac coreaccount core bankaccount passbook खाता बचतखाता",
    ),
    (Column::Member, hundi_sheet::headers::MEMBER),
    (Column::Account, hundi_sheet::headers::HUNDI_ACCOUNT),
    (Column::Phone, hundi_sheet::headers::PHONE),
    (Column::Village, "village villagename nameofvillage villagetown gram gaon गाँव गांव गाव ग्राम"),
    (
        Column::Relative,
        "relative relativename relativesname guardian guardianname guardiansname careof co sowo \
         sodowo sowodo wodoso fatherhusband fatherhusbandname fatherhusbandsname fathershusbandsname \
         fatherorhusband fatherorhusbandname fathersorhusbandsname fatherspouse fatherspousename \
         husbandfather husbandfathername पितापति पितापतिकानाम पतिपिता पतिपिताकानाम",
    ),
    (Column::Father, "father fathername fathersname so पिता पिताकानाम"),
    (Column::Mother, "mother mothername mothersname माता माताकानाम"),
    (
        Column::Spouse,
        "spouse spousename spousesname husband husbandname husbandsname wo पति पतिकानाम",
    ),
    (Column::Currency, hundi_sheet::headers::CURRENCY),
    (Column::Limit, "offlinelimit limit offlinespendinglimit"),
    (Column::ShowName, "showname"),
    (Column::HideName, "hidename"),
];

impl Column {
    fn meaning(self) -> &'static str {
        match self {
            Self::Name | Self::FirstName | Self::MiddleName | Self::LastName => "name",
            Self::Savings => "savings account",
            Self::Member => "member number",
            Self::Account => "hundi account",
            Self::Phone => "phone",
            Self::Village => "village",
            Self::Relative | Self::Father | Self::Mother | Self::Spouse => "relative",
            Self::Currency => "currency",
            Self::Limit => "offline limit",
            Self::ShowName => "show name",
            Self::HideName => "hide name",
        }
    }
}

/// The rows of a file.
#[derive(Debug)]
pub(super) struct MemberList {
    pub(super) rows: Vec<MemberRow>,
    pub(super) failed: Vec<MemberOutcome>,
    /// The header of the column by which a rerun recognises members.
    pub(super) identified_by: String,
    /// The headers that were understood, and their meanings.
    pub(super) columns: Vec<(String, &'static str)>,
    pub(super) ignored: Vec<String>,
}

pub(super) fn read(text: &str) -> Result<MemberList> {
    let sheet = Sheet::read(text, &HEADERS, &[Column::Name, Column::FirstName])?;
    let mut identities = [Column::Savings, Column::Member, Column::Phone].into_iter();
    let (identity, title) =
        identities.find_map(|it| Some((it, quoted(sheet.header(it)?)))).ok_or_else(|| {
            anyhow!(
                "no column tells members apart: head one \"savings account\" or, in a bank without \
                 a core, \"member number\" or \"phone\""
            )
        })?;
    let (mut rows, mut failed) = (Vec::new(), Vec::new());
    for row in sheet.rows() {
        match member(&sheet, row, (identity, &title)) {
            Ok(member) => rows.push(member),
            Err(error) => failed.push(MemberOutcome::failed(row.number, error.to_string())),
        }
    }
    failed.extend(remove_duplicates(&mut rows, identity));
    let columns = sheet.columns().map(|(it, title)| (title.to_owned(), it.meaning())).collect();
    Ok(MemberList { rows, failed, identified_by: title, columns, ignored: sheet.ignored() })
}

fn member(
    sheet: &Sheet<Column>,
    row: &Row,
    (identity, title): (Column, &str),
) -> Result<MemberRow> {
    use Column::{Father, FirstName, LastName, MiddleName, Mother, Relative, Spouse};
    sheet.check_width(row)?;
    let name = match sheet.name(row, Column::Name)? {
        Some(name) => name,
        None => {
            let (first, last) = (sheet.name(row, FirstName)?, sheet.name(row, LastName)?);
            let parts = [first, sheet.text(row, MiddleName)?, last];
            Vec::from_iter(parts.into_iter().flatten()).join(" ")
        }
    };
    ensure!(!name.is_empty(), "the name is missing: add it, or remove the row");
    let mut relatives = Vec::new();
    for column in [Relative, Spouse, Father, Mother] {
        relatives.extend(sheet.text(row, column)?);
    }
    let member = MemberRow {
        row: row.number,
        name,
        savings: sheet.number(row, Column::Savings)?,
        member: sheet.identifier(row, Column::Member)?,
        account: sheet.number(row, Column::Account)?,
        // A formula that copies an empty cell gives 0.
        phone: sheet.number(row, Column::Phone)?.filter(|it| it != "0"),
        village: sheet.text(row, Column::Village)?,
        relative: (!relatives.is_empty()).then(|| relatives.join(", ")),
        currency: sheet.text(row, Column::Currency)?,
        offline_limit: sheet.amount(row, Column::Limit)?,
        show_name: sheet.flag(row, Column::ShowName)? != Some(false)
            && sheet.flag(row, Column::HideName)? != Some(true),
    };
    ensure!(
        sheet.text(row, identity)?.is_some() || member.member.is_some(),
        "{title} is empty: fill it in, or move the row to a file without that column"
    );
    Ok(member)
}

/// Fails all rows that share a number, since the file does not say which one is right.
fn remove_duplicates(rows: &mut Vec<MemberRow>, identity: Column) -> Vec<MemberOutcome> {
    let (mut first_rows, mut clashes) = (HashMap::new(), HashMap::new());
    for it in &*rows {
        let numbers = [
            ("savings account", it.savings.as_deref()),
            ("member number", it.member.as_deref()),
            ("hundi account", it.existing_account()),
            ("phone number", it.phone.as_deref().filter(|_| identity == Column::Phone)),
        ];
        for (what, number) in numbers {
            let Some(number) = number else { continue };
            let plain = String::from_iter(pasted_whole(number).chars().map(plain_digit));
            let first = *first_rows.entry((what, plain)).or_insert(it.row);
            if first != it.row {
                clashes.entry(first).or_insert((what, it.row));
                clashes.entry(it.row).or_insert((what, first));
            }
        }
    }
    rows.retain(|it| !clashes.contains_key(&it.row));
    let failed = |(row, (what, other)): (u64, (&str, u64))| {
        MemberOutcome::failed(
            row,
            format!("row {other} has the same {what}: correct or remove one"),
        )
    };
    clashes.into_iter().map(failed).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn saved_forms_give_the_same_member() {
        for (row, text) in [
            (2, "name,savings account,limit\nRené’s Tea,007,1250.50"),
            (2, "sep=;\nLIMIT;A/c No.;Full Name\n1.250,50;'007;René’s Tea\n;;\n"),
            (
                5,
                "Members, 2027\n\nName\tSB A/C\tLimit (INR)\n\n\"René’s\nTea\"\t=\"007\"\t1250.50\n",
            ),
            (2, "First name,Surname,account_number,limit\nRené’s,Tea,007.0,1250.50\n"),
        ] {
            let [it] = &read(text).unwrap().rows[..] else { panic!("{text}") };
            let values = [Some(&*it.name), it.savings.as_deref(), it.offline_limit.as_deref()];
            assert_eq!((it.row, values), (row, ["René’s Tea", "007", "1250.50"].map(Some)));
        }
    }

    #[test]
    fn village_and_relative_are_read_under_hindi_and_english_headers() {
        for header in [
            "सदस्य संख्या,नाम,पिता/पति का नाम,गाँव,मोबाइल नं.",
            "Member No,Name,Father’s Name,Village,Mobile",
            "member id,name,S/o W/o,village name,phone,village code",
        ] {
            let list = read(&format!("{header}\n12/3,आशा,रमेश,रामपुर,NA")).unwrap();
            let it = &list.rows[0];
            let values = [&it.member, &it.relative, &it.village, &it.phone].map(Option::as_deref);
            assert_eq!(values, [Some("12/3"), Some("रमेश"), Some("रामपुर"), None], "{header}");
        }
    }

    #[test]
    fn unreadable_file_is_refused_with_the_cure() {
        for (text, says) in [
            ("", "add a first row"),
            ("name,savings\n", "no rows"),
            ("name,limit\nAsha,5", "member number"),
            ("name,phone,mobile\nAsha,1,2", "mean the same"),
            ("name,savings,note\nAsha,1,\"old\nRavi,2,\n", "row 2 opens a quotation mark"),
            ("name,member,village\nA,1,Rampur\nB,2,\"\nC,3,\"\n", "row 3 opens a quotation mark"),
        ] {
            let error = read(text).unwrap_err().to_string();
            assert!(error.contains(says), "{error}");
        }
    }

    #[test]
    fn damaged_rows_fail_by_their_number() {
        let text = "name,member\n\"A\nB\",1.23E+11\n\n????,2\nC,3\nD, 3\nE,\nF,G,4\nH,5\n\
                    #REF!,6\nI,12-Mar\n";
        let mut list = read(text).unwrap();
        list.failed.sort_by_key(|it| it.row);
        let rows = [2, 4, 5, 6, 7, 8, 10, 11];
        let says = ["as Text", "UTF-8", "row 6", "row 5", "empty", "comma", "error value", "date"];
        assert_eq!(Vec::from_iter(list.failed.iter().map(|it| it.row)), rows);
        for (failed, says) in list.failed.iter().zip(says) {
            assert!(failed.detail.as_ref().unwrap().contains(says), "{failed:?}");
        }
        assert_eq!(Vec::from_iter(list.rows.iter().map(|it| it.row)), [9]);
    }
}
