//! `account find`: lists the customers that fit a text, with what tells them apart.

use super::sheet_file::table;
use anyhow::anyhow;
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
    let mut shown = table(headers, &Vec::from_iter(found.accounts.iter().map(line)));
    if found.next.is_some() {
        shown += "There are more: add the village or a relative's name.\n";
    }
    Ok(Report::answered(shown, &found))
}
