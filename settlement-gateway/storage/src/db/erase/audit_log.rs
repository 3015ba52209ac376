//! Redaction of the audit log. An entry about an erased customer keeps its identifiers, amounts and
//! enumerations, and who did what. All other text is removed, so a new field is erased by default.

use crate::db::change_requests::{self, ChangeRequest, ChangeRequestFilter};
use crate::db::{Database, INVITATION_SECONDS, Invitation, complaints, customer_details, notes};
use crate::journal::StoreError;
use hundi_gateway_types::dto::change_requests::State;
use hundi_journal::account::CustomerId;
use hundi_ledger::id::{AuthorId, Hash};
use serde_json::Value;
use std::cmp::Reverse;
use std::collections::BTreeMap;

pub(super) const REDACTED: &str = "(erased)";

/// Fields that identify a person.
const IDENTIFYING: [&str; 11] = [
    "name",
    "phone",
    "email",
    "address",
    "document",
    "born",
    "main_number",
    "member_number",
    "relative",
    "core_number",
    "core_name",
];
/// Free-text fields, which are erased even if their value looks like an identifier.
const FREE_TEXT: [&str; 6] = ["notes", "note", "memo", "text", "label", "labels"];
/// Fields kept during erasure, because they hold an enumeration, a bank-assigned number or date, or
/// a staff login.
#[rustfmt::skip]
const KEPT: [&str; 25] = [
    "answer_by", "by", "category", "code", "currency", "kind", "last_day", "matter", "mcc", "number", "outcome", "rail",
    "reason", "receive_currency", "request_id", "rights", "rule", "slip", "state", "status", "teller", "template", "type",
    "types", "what",
];
/// Number of trailing digits compared to recognise a phone number in any format.
const PHONE_END_DIGITS: usize = 9;

/// The present and former names, phone numbers and other details of a customer.
pub(super) struct Identity(Vec<String>);

impl Identity {
    /// Returns whether `text` equals one of the customer's details, or is their phone number in
    /// another format.
    pub(super) fn includes(&self, text: &str) -> bool {
        let end = phone_end(text);
        self.0
            .iter()
            .any(|it| it.eq_ignore_ascii_case(text) || end.is_some() && phone_end(it) == end)
    }

    /// Redacts the customer's details from `text`, matching whole words only: erasing "Ram" leaves
    /// "Ramesh" intact.
    pub(super) fn redact(&self, text: &mut String) {
        for word in &self.0 {
            let found: Vec<usize> = text.rmatch_indices(word).map(|(at, _)| at).collect();
            for (from, to) in found.into_iter().map(|at| (at, at + word.len())) {
                if !text[..from].ends_with(char::is_alphanumeric)
                    && !text[to..].starts_with(char::is_alphanumeric)
                {
                    text.replace_range(from..to, REDACTED);
                }
            }
        }
    }
}

fn phone_end(text: &str) -> Option<String> {
    let end: String =
        text.chars().rev().filter(char::is_ascii_digit).take(PHONE_END_DIGITS).collect();
    (end.len() == PHONE_END_DIGITS && !text.contains(char::is_alphabetic)).then_some(end)
}

/// Redacts the entries that concern the owner of `accounts`. Call it before erasing anything else.
pub(super) fn redact(db: &dyn Database, accounts: &[CustomerId]) -> Result<Identity, StoreError> {
    let (mut words, mut ids) = (Vec::new(), Vec::new());
    for account in accounts {
        words.extend(db.account(account)?.map(|row| row.name));
        words.extend(notes::opened_as(db, account)?);
        let details = customer_details::for_account(db, account)?;
        words.extend([details.phone, details.email, details.address, details.document]);
        ids.extend(
            [*account, CustomerId(customer_details::person(db, account)?)].map(|it| it.to_string()),
        );
        ids.extend(complaints::for_account(db, account)?.into_iter().map(|it| it.id));
    }
    ids.sort_unstable();
    ids.dedup();
    let (mut own, mut shared) = (invitations(db, accounts)?, Vec::new());
    for account in accounts {
        // An account's id equals the id of the change request that opened it.
        own.extend(change_requests::find(db, &account.0)?);
    }
    for id in &ids {
        own.extend(mentioning(db, id)?);
        for request in change_requests::with_account_in_response(db, id)? {
            let is_own = is_about(&parse(&request.answer), &ids);
            if is_own { own.push(request) } else { shared.push(request) }
        }
    }
    for body in own.iter().map(|it| parse(&it.body)) {
        words.extend(IDENTIFYING.iter().filter_map(|name| Some(body[name].as_str()?.to_owned())));
    }
    words.retain(|word| !word.is_empty() && word != super::ERASED);
    words.sort_by_key(|word| Reverse(word.len()));
    let identity = Identity(words);
    // Also search guardian assignments, which may identify the customer by phone number alone.
    let guarded = mentioning(db, "/guard")?.into_iter();
    shared.extend(guarded.filter(|it| {
        let body = parse(&it.body);
        body["guardian"].as_str().or(body["phone"].as_str()).is_some_and(|it| identity.includes(it))
    }));
    // A rail case without a payment belongs to no customer, but its texts may name one.
    let closings = mentioning(db, "/v1/rail-cases/")?.into_iter();
    shared.extend(closings.filter(|it| parse(&it.answer)["payment"].is_null()));
    let shared = shared.into_iter().map(|it| (it.id, (it, false)));
    let all: BTreeMap<_, _> = shared.chain(own.into_iter().map(|it| (it.id, (it, true)))).collect();
    for (mut request, is_own) in all.into_values() {
        if is_own {
            redact_own(&mut request);
        } else {
            edit(&mut request.body, |it| redact_shared(it, &ids, &identity));
            edit(&mut request.answer, |it| redact_shared(it, &ids, &identity));
        }
        identity.redact(&mut request.reason);
        identity.redact(&mut request.colleague_reason);
        change_requests::rewrite(db, request)?;
    }
    Ok(identity)
}

fn mentioning(db: &dyn Database, text: &str) -> Result<Vec<ChangeRequest>, StoreError> {
    let (most, mentions) = (i64::MAX as u64, text.to_owned());
    let filter = ChangeRequestFilter { before: most, mentions, limit: most, ..Default::default() };
    change_requests::list(db, &filter)
}

/// Lists the requests that invited these customers. They predate the accounts and lack their ids,
/// so they are matched by the invitation's name and expiry.
fn invitations(
    db: &dyn Database,
    accounts: &[CustomerId],
) -> Result<Vec<ChangeRequest>, StoreError> {
    let (mut invited, mut found) = (db.invitations()?, mentioning(db, "/v1/invitations")?);
    invited.retain(|it| accounts.contains(&it.customer()));
    found.retain(|request| {
        let response = parse(&request.answer);
        // Responses that 0.1.0 stored have only `expires`.
        let expiry = response.get("expires_at").unwrap_or(&response["expires"]);
        invited.iter().any(|it| *expiry == it.expires && response["name"] == *it.name)
    });
    Ok(found)
}

/// Redacts the entries that issued, withdrew or listed these unused invitations.
pub(super) fn redact_invitees(db: &dyn Database, unused: &[Invitation]) -> Result<(), StoreError> {
    /// The longest time between a withdrawal and its entry's outcome, in seconds.
    const LAG_SECONDS: u64 = 60;
    let is_unused = |shown: &Value| {
        let mut namesakes = unused.iter().filter(|it| shown["name"] == *it.name);
        shown["account"].is_null()
            && namesakes.any(|it| match (shown["id"].as_str(), shown["expires"].as_u64()) {
                (Some(id), _) => id == Hash(it.id.0).to_string(),
                // Responses that 0.2.0 stored have no ID, and a withdrawal brings the expiry forward.
                (None, Some(at)) => (it.expires..=it.expires + INVITATION_SECONDS).contains(&at),
                (None, None) => false,
            })
    };
    for stored in mentioning(db, "/v1/invitations")? {
        let mut request = stored.clone();
        // A withdrawal names its invitee as staff typed it, and sets the expiry to its own time.
        let has_withdrawn = request.path == "/v1/invitations/withdraw"
            && unused.iter().any(|it| it.expires.abs_diff(request.decided) <= LAG_SECONDS);
        if has_withdrawn || is_unused(&parse(&request.answer)) {
            redact_own(&mut request);
        }
        edit(&mut request.answer, |answer| {
            let listed = answer.get_mut("invitations").and_then(Value::as_array_mut);
            for shown in listed.into_iter().flatten().filter(|it| is_unused(it)) {
                drop_text("", shown);
            }
        });
        if request != stored {
            change_requests::rewrite(db, request)?;
        }
    }
    Ok(())
}

fn parse(json: &str) -> Value {
    serde_json::from_str(json).unwrap_or_default()
}

fn edit(json: &mut String, change: impl FnOnce(&mut Value)) {
    if let Ok(mut value) = serde_json::from_str(json) {
        change(&mut value);
        *json = value.to_string();
    }
}

fn is_about(value: &Value, ids: &[String]) -> bool {
    // An account holder's own record has a KYC tier, and names its subject as `id`.
    let holder =
        &value[if value["tier"].is_u64() && value["id"].is_string() { "id" } else { "holder" }];
    // A dispute quotes its complaint.
    let subjects = [&value["account"], holder, &value["complainant"]];
    ids.iter().any(|id| subjects.iter().any(|it| it.as_str() == Some(id.as_str())))
}

fn redact_own(request: &mut ChangeRequest) {
    edit(&mut request.body, |it| drop_text("", it));
    // A rail case's `reason` is free text, even if it is a single word.
    if request.path.starts_with("/v1/rail-cases/") {
        for json in [&mut request.body, &mut request.answer] {
            edit(json, |it| {
                if let Some(fields) = it.as_object_mut() {
                    fields.remove("reason");
                }
            });
        }
    }
    // Leave the response of a pending change request unchanged: it only says why approval is
    // needed.
    if request.state != State::Waits {
        edit(&mut request.answer, |answer| {
            let title = answer.get("title").filter(|_| request.state != State::Done).cloned();
            drop_text("", answer);
            if let Some(title) = title {
                (answer["title"], answer["detail"]) = (title, REDACTED.into());
            }
        });
    }
    // Keep the start of the reason in an API key's audit entry: it is the key's name, which
    // identifies who acted.
    let is_by_key = request.who.is_empty() && request.reason.starts_with("Key ");
    let start = if is_by_key { request.reason.find(": ").map(|at| at + 2) } else { Some(0) };
    for (reason, start) in [(&mut request.reason, start), (&mut request.colleague_reason, Some(0))]
    {
        if let Some(start) = start.filter(|it| *it < reason.len()) {
            reason.replace_range(start.., REDACTED);
        }
    }
}

/// Removes all text from the value of the field `name`, except identifiers and enumerations.
fn drop_text(name: &str, value: &mut Value) {
    let keep = |name: &str, value: &mut Value| {
        drop_text(name, value);
        let is_kept = |text: &str| {
            KEPT.contains(&name) && !text.contains(' ')
                || text.parse::<CustomerId>().is_ok()
                || text.parse::<AuthorId>().is_ok()
                || text.parse::<Hash>().is_ok()
        };
        !IDENTIFYING.contains(&name)
            && !FREE_TEXT.contains(&name)
            && value.as_str().is_none_or(is_kept)
    };
    match value {
        Value::Object(fields) => fields.retain(|name, field| keep(name, field)),
        Value::Array(items) => items.retain_mut(|item| keep(name, item)),
        _ => {}
    }
}

/// Redacts the erased customer from an entry about somebody else.
fn redact_shared(value: &mut Value, ids: &[String], identity: &Identity) {
    if is_about(value, ids) {
        return drop_text("", value);
    }
    let is_payee = ids.iter().any(|id| value["to"] == *id);
    match value {
        Value::Object(fields) => fields.retain(|name, field| {
            redact_shared(field, ids, identity);
            match (name.as_str(), field) {
                ("to_name", _) => !is_payee,
                ("guardian" | "phone", Value::String(text)) => !identity.includes(text),
                (
                    "detail" | "description" | "payee" | "provider_message" | "reason",
                    Value::String(text),
                ) => {
                    identity.redact(text);
                    true
                }
                _ => true,
            }
        }),
        Value::Array(items) => items.iter_mut().for_each(|it| redact_shared(it, ids, identity)),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn redaction_leaves_other_customers_names_intact() {
        let (ram, mut text) =
            (Identity(vec!["Ram".to_owned()]), "Ram, and Ramesh for Ram".to_owned());
        ram.redact(&mut text);
        assert_eq!(text, "(erased), and Ramesh for (erased)");
        let [own, other] = [1, 2].map(|it| CustomerId([it; 16]).to_string());
        let ramesh = json!({ "holder": other, "name": "Ramesh" });
        let mut list = json!([{ "holder": own, "name": "Ram" }, ramesh]);
        redact_shared(&mut list, std::slice::from_ref(&own), &ram);
        assert_eq!(list, json!([{ "holder": own }, ramesh]));
        let mut holder = json!({ "holders": [{ "id": own, "tier": 1, "name": "Ram" }] });
        redact_shared(&mut holder, std::slice::from_ref(&own), &ram);
        assert_eq!(holder, json!({ "holders": [{ "id": own, "tier": 1 }] }));
    }

    #[test]
    fn redaction_drops_unknown_text_fields() {
        let id = CustomerId([1; 16]).to_string();
        let mut body =
            json!({ "to": id, "kind": "transfer", "minor": 5, "new": ["x"], "memo": id });
        drop_text("", &mut body);
        assert_eq!(body, json!({ "to": id, "kind": "transfer", "minor": 5, "new": [] }));
    }
}
