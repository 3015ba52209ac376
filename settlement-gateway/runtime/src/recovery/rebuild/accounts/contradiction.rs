//! Conflict detection for accounts files that were merged or edited by hand. Letting the last entry
//! win could debit a device's payments from the wrong account.

use super::AccountsFile;
use hundi_service::pasted::pasted_whole;
use std::collections::BTreeMap;

/// Two conflicting entries in an accounts file.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Contradiction {
    message: String,
    /// Locates the two conflicting entries for the error message. Each is a search string and the
    /// index of the right line among those that contain it.
    marks: [(String, usize); 2],
}

impl Contradiction {
    /// Describes the conflict, with the line numbers of both entries in `text`.
    pub(super) fn describe(&self, text: &str) -> String {
        let line = |(mark, at): &(String, usize)| {
            let lines = text.lines().enumerate().filter(|(_, line)| line.contains(mark.as_str()));
            lines.map(|(number, _)| number + 1).nth(*at).unwrap_or(1)
        };
        let [first, second] = self.marks.each_ref().map(line);
        match first == second {
            // Line numbers do not help if the whole file is one line.
            true => self.message.clone(),
            false => format!("{}: lines {first} and {second}", self.message),
        }
    }
}

/// Returns the first conflict in the file, if any.
pub(super) fn find(file: &AccountsFile) -> Option<Contradiction> {
    let twice = |what: String, mark: &str| {
        let marks = [(mark.to_owned(), 0), (mark.to_owned(), 1)];
        Some(Contradiction { message: what, marks })
    };
    let (mut accounts, mut owners) = (BTreeMap::new(), BTreeMap::new());
    for listed_account in &file.accounts {
        let number = pasted_whole(&listed_account.account);
        if accounts
            .insert(number.clone(), listed_account)
            .is_some_and(|other| other != listed_account)
        {
            return twice(
                format!("account {number} is listed twice with different details"),
                &listed_account.account,
            );
        }
        for device in &listed_account.devices {
            let author = pasted_whole(&device.author);
            let owner = owners.insert(author.clone(), &listed_account.account);
            if owner.is_some_and(|owner| *owner != listed_account.account) {
                let what =
                    format!("device {author} belongs to two accounts, but can have only one");
                return twice(what, &device.author);
            }
        }
    }
    let code = |currency: &str| pasted_whole(currency).to_ascii_uppercase();
    let mut operations = BTreeMap::new();
    for operation in &file.operations {
        if operations
            .insert(&operation.reference, operation)
            .is_some_and(|other| other != operation)
        {
            let what = format!("two operations have the reference {}", operation.reference);
            return twice(what, &operation.reference);
        }
        let account = operation.account.as_ref().and_then(|it| accounts.get(&pasted_whole(it)));
        if let Some(account) = account.filter(|it| code(&it.currency) != code(&operation.currency))
        {
            let what = format!(
                "account {} is in {}, but an operation moves {}",
                account.account, account.currency, operation.currency
            );
            let marks = [(account.account.clone(), 0), (operation.reference.clone(), 0)];
            return Some(Contradiction { message: what, marks });
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    #[test]
    fn conflicting_entries_are_reported_with_line_numbers() {
        let account = |number: &str, device: &str| json!({ "account": number, "name": "Asha", "currency": "INR", "devices": [{ "author": device }] });
        let moved = |reference: &str, currency: &str, minor: u64| json!({ "kind": "fund", "account": "a1", "currency": currency, "amount_minor": minor, "reference": reference });
        let said = |accounts: &[Value], operations: &[Value]| {
            let file = json!({ "accounts": accounts, "operations": operations });
            let text = serde_json::to_string_pretty(&file).unwrap();
            let file: AccountsFile = serde_json::from_str(&text).unwrap();
            find(&file).map(|found| found.describe(&text)).unwrap_or_default()
        };
        let (one, other) = (account("a1", "d1"), account("a2", "d2"));
        assert_eq!(said(&[one.clone(), other.clone(), one.clone()], &[moved("r1", "INR", 5)]), "");
        assert_eq!(
            said(&[one.clone(), account("a2", "d1")], &[]),
            "device d1 belongs to two accounts, but can have only one: lines 8 and 18"
        );
        assert!(
            said(&[one.clone(), account("a1", "d2")], &[])
                .starts_with("account a1 is listed twice")
        );
        let twice = [moved("r1", "INR", 5), moved("r1", "INR", 6)];
        assert!(
            said(std::slice::from_ref(&one), &twice)
                .starts_with("two operations have the reference r1: lines")
        );
        assert_eq!(said(std::slice::from_ref(&one), &[moved("r1", " inr ", 5)]), "");
        assert!(
            said(&[one], &[moved("r1", "USD", 5)])
                .starts_with("account a1 is in INR, but an operation moves USD: lines")
        );
    }
}
