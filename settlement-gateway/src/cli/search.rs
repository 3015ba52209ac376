//! `account find`: lists the customers that fit a text, with what tells them apart.

use super::sheet_file::table;
use anyhow::anyhow;
use hundi_gateway_storage::db::holders::Phone;
use hundi_gateway_storage::db::member_imports::member_key;
use hundi_gateway_types::dto::accounts::{Account, Accounts};
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report};
use hundi_node::pasted::quoted;

const SHOWN: usize = 50;

pub(super) fn find(client: &Client, text: &str) -> Result<Report, Failure> {
    let search = String::from_iter(form_urlencoded::byte_serialize(text.as_bytes()));
    let found: Response<Accounts> =
        client.get(&format!("/v1/accounts?similar=true&limit={SHOWN}&search={search}"))?;
    if found.accounts.is_empty() {
        return Err(Failure::refused(anyhow!("nobody fits {}: try fewer words", quoted(text))));
    }
    let line = |account: &Account| {
        let Account { number, name, details, village, phone, closed, .. } = account.clone();
        let details = details.unwrap_or_default();
        let name = if closed.is_some() { format!("{name} (closed)") } else { name };
        let (village, phone) = (village.unwrap_or_default(), phone.unwrap_or(details.phone));
        [number, details.member_number, name, details.relative, village, phone]
    };
    let headers = ["Account", "Member", "Name", "Relative", "Village", "Phone"];
    let (exact, others): (Vec<&Account>, Vec<&Account>) =
        found.accounts.iter().partition(|account| has_number(account, text));
    let listed = if exact.is_empty() { &others } else { &exact };
    let mut shown = table(headers, &Vec::from_iter(listed.iter().copied().map(line)));
    if exact.is_empty() && found.next.is_some() {
        shown += "There are more: add the village or a relative's name.\n";
    } else if !exact.is_empty() && !others.is_empty() {
        shown += "Others match only in part: add a name to find one of them.\n";
    }
    Ok(Report::answered(shown, &found))
}

/// Whether `text` is the account's member number, or its phone number with or without a prefix.
fn has_number(account: &Account, text: &str) -> bool {
    let details = account.details.as_ref();
    let member = details.map(|it| it.member_number.as_str()).filter(|it| !it.is_empty());
    let suffix = Phone::suffix_of(text).filter(|_| !text.contains(char::is_alphabetic));
    let mut phones = account.phone.iter().chain(details.map(|it| &it.phone));
    member.is_some_and(|it| member_key(it) == member_key(text))
        || suffix.is_some_and(|suffix| phones.any(|it| it.ends_with(suffix.as_str())))
}
