//! Parsing of account arguments: an account ID, or the 12-digit number that the gateway resolves.

use hundi_gateway_types::base::format::is_account_number;
use hundi_node::money::plain_digit;
use hundi_node::pasted::{pasted_whole, quoted};
use std::ffi::OsString;

/// Removes separators, and rejects anything that is unsafe in a URL.
pub(super) fn parse(text: &str) -> Result<String, String> {
    let plain: String = pasted_whole(text)
        .chars()
        .filter(|it| !matches!(it, '-' | '\u{2010}'..='\u{2015}'))
        .map(plain_digit)
        .collect();
    let is_safe = !plain.is_empty() && plain.bytes().all(|it| it.is_ascii_alphanumeric());
    let wrong = || format!("{} is not an account: give its ID or 12-digit number", quoted(text));
    is_safe.then_some(plain).ok_or_else(wrong)
}

/// Rejoins account numbers that were typed as printed, in three groups without quotes.
pub(crate) fn join_groups(args: impl Iterator<Item = OsString>) -> Vec<OsString> {
    let mut joined = Vec::new();
    for arg in args {
        joined.push(arg);
        let first = joined.len().saturating_sub(3);
        let groups = joined[first..].iter().filter_map(|it| it.to_str());
        let number = Vec::from_iter(groups.filter(|it| it.chars().count() == 4)).join(" ");
        if is_account_number(&number) {
            joined.truncate(first);
            joined.push(number.into());
        }
    }
    joined
}
