//! Erasure of a customer's personal data. The journal keeps its ids and amounts, and the audit log
//! still shows which member of staff did what.

use super::change_requests::{self, ChangeRequest, ChangeRequestFilter};
use super::collections::{self, Collection};
use super::delegate_keys::KEYS;
use super::rows::SqlStatement;
use super::{
    Database, cards, customer_details, devices, holders, logins, mandates, notes, payments,
};
use crate::storage::journal::{AccountRow, StoreError};
use hundi_journal::account::CustomerId;
use hundi_journal::hold::EscrowId;
use hundi_ledger::id::PublicKey;
use serde_json::Value;
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// The name that replaces an erased customer's.
pub(super) const ERASED: &str = "Erased customer";

/// JSON fields that hold personal data in the audit log's API requests and responses. The values of
/// `name` to `main_number`, which identify a person, are also redacted from the reasons that staff
/// wrote.
const PERSONAL: [&str; 16] = [
    "name",
    "phone",
    "email",
    "address",
    "document",
    "born",
    "main_number",
    "notes",
    "memo",
    "label",
    "labels",
    "guardian",
    "wards",
    "note",
    "place",
    "device_model",
];

const BY_ACCOUNT: [&str; 3] = [
    "DELETE FROM contact WHERE customer = $1",
    "DELETE FROM checked_shop WHERE customer = $1",
    "UPDATE money_request SET memo = '' WHERE payee = $1 OR payer = $1",
];
const INVITATION: &str = "UPDATE invitation SET name = $1 WHERE id = $2";

/// An account to erase, with its devices and payment references from the journal.
#[derive(Debug)]
pub(crate) struct ErasureTarget {
    pub(crate) account: CustomerId,
    pub(crate) devices: Vec<PublicKey>,
    /// See [`delegate_keys`].
    pub(crate) delegate_keys: Vec<PublicKey>,
    /// References of the account's operations, which may have memos.
    pub(crate) references: Vec<[u8; 16]>,
}

/// Accounts whose erasure is recorded in the journal but not yet complete in this database.
pub(crate) const DUE: Collection<[u8; 16]> = Collection::of("erasure due");

pub(crate) fn is_erased(db: &dyn Database, account: &CustomerId) -> Result<bool, StoreError> {
    Ok(db.account(account)?.is_some_and(|row| row.name == ERASED))
}

/// Lists the erased accounts. Reads all accounts.
pub(crate) fn all_erased(db: &dyn Database) -> Result<BTreeSet<CustomerId>, StoreError> {
    Ok(db.accounts()?.into_iter().filter(|(_, row)| row.name == ERASED).map(|it| it.0).collect())
}

/// Lists the keys with which these accounts pay as delegates. Such a key belongs to another
/// account, but shows both names.
pub(crate) fn delegate_keys(
    db: &dyn Database,
    accounts: &BTreeSet<CustomerId>,
) -> Result<Vec<PublicKey>, StoreError> {
    let keys = KEYS.about_any(db, &mandates::of_spenders(db, accounts)?)?;
    Ok(keys.into_iter().map(|it| PublicKey(it.key)).collect())
}

/// Builds the statement that queues an account for erasure, unless it is already erased.
pub(crate) fn schedule_stmt(
    db: &dyn Database,
    account: &CustomerId,
) -> Result<Option<SqlStatement>, StoreError> {
    (!is_erased(db, account)?).then(|| DUE.adding(&account.0, None, &account.0)).transpose()
}

/// Erases the personal data of these accounts' owner. The account name, whose replacement marks an
/// account as erased, is overwritten last, so an interrupted erasure is run again.
pub(crate) fn erase(db: &dyn Database, all: &[ErasureTarget], now: u64) -> Result<(), StoreError> {
    let (mut words, mut found, mut persons) = (Vec::new(), Vec::new(), Vec::new());
    for ErasureTarget { account, .. } in all {
        words.extend(db.account(account)?.map(|row| row.name));
        words.extend(notes::opened_as(db, account)?);
        let details = customer_details::for_account(db, account)?;
        words.extend([details.phone, details.email, details.address, details.document]);
        found.extend(change_requests_for(db, account)?);
        persons.push(customer_details::person(db, account)?);
    }
    // Collect former names, phone numbers and other details from the audit log, so that they are
    // redacted from free text too.
    for request in &found {
        let body: Value = serde_json::from_str(&request.body).unwrap_or_default();
        words.extend(PERSONAL[..7].iter().filter_map(|name| Some(body[name].as_str()?.to_owned())));
    }
    words.retain(|word| !word.is_empty());
    words.sort_by_key(|word| Reverse(word.len()));
    for request in found {
        redact_request(db, request, &words, None)?;
    }
    for target in all {
        let account = target.account.to_string();
        for request in change_requests::with_account_in_response(db, &account)? {
            redact_request(db, request, &[], Some(&account))?;
        }
        erase_metadata(db, target)?;
        super::consents::erase(db, target.account)?;
    }
    persons.iter().try_for_each(|person| collections::erase(db, person))?;
    for ErasureTarget { account, devices, delegate_keys, .. } in all {
        if let Some(holder) = holders::holder_of(db, account)? {
            logins::revoke_all(db, &holder.key(), now)?;
            holders::revoke_login(db, &holder.id)?;
        }
        collections::erase(db, &account.0)?;
        let row = db.account(account)?.map(|row| AccountRow { name: ERASED.to_owned(), ..row });
        db.name(&Vec::from_iter(row.map(|row| (*account, row))))?;
        // Only now can no gateway sign another card with the name.
        devices.iter().chain(delegate_keys).try_for_each(|key| cards::delete(db, key))?;
        DUE.forget(db, &account.0)?;
    }
    Ok(())
}

/// Erases an account's invitation names, device labels, memos, contacts and shop verification.
fn erase_metadata(db: &dyn Database, target: &ErasureTarget) -> Result<(), StoreError> {
    let ErasureTarget { account, devices, references, .. } = target;
    for invitation in db.invitations()?.iter().filter(|it| it.customer() == *account) {
        db.change(&[(INVITATION, vec![ERASED.into(), invitation.id.0.into()])])?;
    }
    for device in devices {
        notes::set_label(db, device, "")?;
        devices::set_label(db, device, "")?;
    }
    // Memos are keyed by payer and reference. A payment held in escrow is finally paid by the
    // escrow account, so also delete the memo under that account's key.
    let released = |escrow: EscrowId| payments::memo_key(&escrow.account(), &escrow.sum());
    let written = references
        .iter()
        .flat_map(|it| [*it, payments::memo_key(account, it), released(EscrowId::new(it, 0))]);
    let notes = written
        .chain([notes::original_name_key(account)])
        .map(|it| (payments::DELETE_MEMO, vec![it.into()]));
    let statements: Vec<_> =
        notes.chain(BY_ACCOUNT.map(|it| (it, vec![account.0.into()]))).collect();
    statements.chunks(super::BATCH_SIZE).try_for_each(|part| db.change(part).map(drop))
}

/// Lists the change requests that concern an account.
fn change_requests_for(
    db: &dyn Database,
    account: &CustomerId,
) -> Result<Vec<ChangeRequest>, StoreError> {
    let naming = |about: String| {
        let most = i64::MAX as u64;
        change_requests::list(
            db,
            &ChangeRequestFilter {
                before: most,
                mentions: about,
                limit: most,
                ..ChangeRequestFilter::default()
            },
        )
    };
    let mut found = naming(account.to_string())?;
    // An account's id equals the id of the change request that opened it.
    found.extend(change_requests::find(db, &account.0)?);
    // The staff request that created an invitation predates the account and lacks its id, so match
    // it by the invitation's name and expiry.
    let mut invited = db.invitations()?;
    invited.retain(|it| it.customer() == *account);
    let is_own = |response: &Value| {
        invited.iter().any(|it| response["expires"] == it.expires && response["name"] == *it.name)
    };
    let is_it = |request: &ChangeRequest| {
        is_own(&serde_json::from_str(&request.answer).unwrap_or_default())
    };
    found.extend(naming("/v1/invitations".to_owned())?.into_iter().filter(is_it));
    Ok(found)
}

/// Redacts personal data from a change request. With `only`, redacts just that account's entries,
/// for requests that concern other customers too.
fn redact_request(
    db: &dyn Database,
    mut request: ChangeRequest,
    words: &[String],
    only: Option<&str>,
) -> Result<(), StoreError> {
    for text in [&mut request.body, &mut request.answer] {
        if let Ok(mut value) = serde_json::from_str(text) {
            redact_json(&mut value, words, only);
            *text = value.to_string();
        }
    }
    redact_text(&mut request.reason, words);
    redact_text(&mut request.colleague_reason, words);
    change_requests::rewrite(db, request)
}

fn redact_json(value: &mut Value, words: &[String], only: Option<&str>) {
    let is_theirs =
        only.is_none_or(|account| value["account"] == account || value["holder"] == account);
    let is_paid = only.is_some_and(|account| value["to"] == account);
    match value {
        Value::Object(fields) => {
            fields.retain(|name, _| !is_paid || name != "to_name");
            fields.retain(|name, _| !is_theirs || !PERSONAL.contains(&name.as_str()));
            for (name, field) in fields {
                match field {
                    // An error's `detail` is free text and may quote personal data.
                    Value::String(text) if name == "detail" => redact_text(text, words),
                    field => redact_json(field, words, only),
                }
            }
        }
        Value::Array(values) => values.iter_mut().for_each(|it| redact_json(it, words, only)),
        _ => {}
    }
}

/// Redacts whole words only: erasing "Ram" leaves "Ramesh" intact.
fn redact_text(text: &mut String, words: &[String]) {
    for word in words {
        let found: Vec<usize> = text.rmatch_indices(word).map(|(at, _)| at).collect();
        for (from, to) in found.into_iter().map(|at| (at, at + word.len())) {
            if !text[..from].ends_with(char::is_alphanumeric)
                && !text[to..].starts_with(char::is_alphanumeric)
            {
                text.replace_range(from..to, "(erased)");
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn others_keep_their_names() {
        let mut text = "Ram, and Ramesh for Ram".to_owned();
        redact_text(&mut text, &["Ram".to_owned()]);
        assert_eq!(text, "(erased), and Ramesh for (erased)");
        let mut list = json!({ "holders": [{ "holder": "1", "name": "Ram" }, { "holder": "2", "name": "Ramesh" }] });
        redact_json(&mut list, &[], Some("1"));
        assert_eq!(
            list,
            json!({ "holders": [{ "holder": "1" }, { "holder": "2", "name": "Ramesh" }] })
        );
    }
}
