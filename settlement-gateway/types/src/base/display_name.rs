//! Display names: the form of a customer's name that the bank signs for payers and payees.

use hundi_journal::account::CustomerId;
use hundi_ledger::codec::Text;
use hundi_ledger::id::AuthorId;
use hundi_ledger::limits::NAME_BYTES_MAX;
use unicode_segmentation::UnicodeSegmentation;

/// Returns whether `name` is a placeholder for a lost customer name: the account's id or a device
/// id.
pub fn is_placeholder(account: &CustomerId, name: &str) -> bool {
    name == account.to_string() || name.parse::<AuthorId>().is_ok()
}

/// Builds the display name of a delegate who pays from the owner's account, such as "Asha via
/// Ravi". Long names are shortened, so that both always appear.
pub fn via_name(owner: &str, delegate: &str) -> Text<NAME_BYTES_MAX> {
    const VIA: &str = " via ";
    let room = NAME_BYTES_MAX - VIA.len();
    let owner = truncate(owner, room - delegate.len().min(room / 2));
    truncate_name(&format!("{owner}{VIA}{}", truncate(delegate, room - owner.len())))
}

/// Truncates a customer's name to fit the bank's signed records. A longer name is cut between
/// graphemes and ends in an ellipsis, so that payers do not mistake it for the whole name.
pub fn truncate_name(name: &str) -> Text<NAME_BYTES_MAX> {
    Text::new(truncate(name, NAME_BYTES_MAX).as_str()).unwrap_or_default()
}

fn truncate(name: &str, bytes_max: usize) -> String {
    const MARK: &str = "…";
    let name = name.trim();
    if name.len() <= bytes_max {
        return name.to_owned();
    }
    let boundaries = name.grapheme_indices(true).map(|(at, _)| at);
    let end = boundaries.take_while(|at| at + MARK.len() <= bytes_max).last().unwrap_or(0);
    [name[..end].trim_end(), MARK].concat()
}

#[cfg(test)]
mod tests {
    use super::truncate_name;

    #[test]
    fn long_name_is_truncated_between_graphemes_with_ellipsis() {
        assert_eq!(&*truncate_name("Ravi's Tea"), "Ravi's Tea");
        let name = "श्री रामेश्वर प्रसाद जनरल स्टोर";
        assert_eq!(&*truncate_name(name), "श्री रामेश्वर प्रसाद ज…");
        assert_eq!(&*truncate_name(&"x".repeat(99)), "x".repeat(61) + "…");
        assert_eq!(&*truncate_name(&"x".repeat(64)), "x".repeat(64));
        assert_eq!(&*truncate_name(&"स्त्री".repeat(4)), "स्त्री".repeat(3) + "…");
        let long = truncate_name(&"चाय ".repeat(20));
        assert!(
            long.len() <= 64 && long.starts_with("चाय चाय") && !long.ends_with(' '),
            "{long:?}"
        );
    }
}
