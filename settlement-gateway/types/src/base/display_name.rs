//! Display names: the form of a customer's name that the bank signs for payers and payees.

use hundi_journal::account::CustomerId;
use hundi_ledger::codec::Text;
use hundi_ledger::id::AuthorId;
use hundi_ledger::limits::NAME_BYTES_MAX;
use hundi_service::display_name::pack;
use unicode_segmentation::UnicodeSegmentation;

/// Returns whether `name` is a placeholder for a lost customer name: the account's id or a device
/// id.
pub fn is_placeholder(account: &CustomerId, name: &str) -> bool {
    name == account.to_string() || name.parse::<AuthorId>().is_ok()
}

/// Builds the display name of a delegate who pays from the owner's account, such as "Asha via
/// Ravi". Long names are shortened, so that both always appear.
pub fn via_name(owner: &str, delegate: &str) -> Text<NAME_BYTES_MAX> {
    fit(|max| format!("{} via {}", shorten(owner, max), shorten(delegate, max)))
}

/// Fits a customer's name into the bank's signed records. A long name in an Indian script is
/// [packed](hundi_service::display_name). One that is still too long loses its middle to an
/// ellipsis, so that the surname survives and payers do not mistake it for the whole name.
pub fn fit_name(name: &str) -> Text<NAME_BYTES_MAX> {
    fit(|max| shorten(name, max))
}

/// Returns the longest text that fits. `shortened` takes the number of characters that a name may
/// have.
fn fit(shortened: impl Fn(usize) -> String) -> Text<NAME_BYTES_MAX> {
    let fitting = (0..=NAME_BYTES_MAX).rev().find_map(|max| pack_to_fit(&shortened(max)));
    fitting.and_then(|text| Text::new(text).ok()).unwrap_or_default()
}

/// Packs as little of the name's end as possible, and whole words if that is enough, because
/// earlier wallets show that part in Latin letters.
fn pack_to_fit(name: &str) -> Option<String> {
    let fitting = |start| {
        let text = pack(name, start);
        (text.len() <= NAME_BYTES_MAX).then_some(text)
    };
    fitting(name.len()).or_else(|| {
        // If packing everything is not enough, skip the search.
        fitting(0)?;
        let words = name.rmatch_indices(' ').map(|(at, _)| at);
        words.chain(name.grapheme_indices(true).rev().map(|(at, _)| at)).find_map(fitting)
    })
}

/// Replaces the middle of a name with an ellipsis, if it has more than `chars_max` characters. The
/// last words get up to half of the room. Cuts fall between graphemes.
fn shorten(name: &str, chars_max: usize) -> String {
    let (name, length) = (name.trim(), |text: &str| text.chars().count());
    if length(name) <= chars_max {
        return name.to_owned();
    }
    let room = chars_max.saturating_sub(1);
    let graphemes = || name.grapheme_indices(true).map(|(at, _)| at);
    let endings = name.match_indices(' ').map(|(at, _)| at).chain(graphemes());
    let ending = endings.map(|at| &name[at..]).find(|it| length(it) <= room / 2).unwrap_or("");
    let beginnings = graphemes().map(|at| &name[..at]);
    let beginning = beginnings.take_while(|it| length(it) + length(ending) <= room).last();
    format!("{}…{ending}", beginning.unwrap_or("").trim_end())
}

#[cfg(test)]
mod tests {
    use super::{fit_name, via_name};
    use hundi_service::display_name::unpack;

    #[test]
    fn name_that_fits_is_signed_unchanged() {
        for name in ["Ravi's Tea", "सरस्वती देवी", &"x".repeat(64)] {
            assert_eq!(&*fit_name(name), name);
        }
    }

    #[test]
    fn long_name_in_indian_script_is_whole() {
        assert_eq!(&*fit_name("सरस्वती कुमारी श्रीवास्तव"), "सरस्वती कुमारी ¦S_rIvAs_tv");
        for name in [
            "श्री रामेश्वर प्रसाद जनरल स्टोर",
            "श्री वेंकटेश्वर किराना एवं जनरल स्टोर, मुख्य बाज़ार",
            "அனந்தலட்சுமி சுப்பிரமணியன் வெங்கடராகவன்",
            &"स्त्री".repeat(8),
        ] {
            assert_eq!(unpack(&fit_name(name)), name);
        }
        let (owner, delegate) = ("सरस्वती कुमारी श्रीवास्तव", "रामेश्वर प्रसाद चतुर्वेदी");
        assert_eq!(unpack(&via_name(owner, delegate)), format!("{owner} via {delegate}"));
    }

    #[test]
    fn overlong_name_keeps_beginning_and_surname() {
        assert_eq!(&*fit_name(&"x".repeat(99)), "x".repeat(31) + "…" + &"x".repeat(30));
        let hindi = format!("सरस्वती {}श्रीवास्तव", "कुमारी ".repeat(30));
        let russian = "Александра Константиновна Преображенская";
        for name in [hindi.as_str(), russian] {
            let shown = unpack(&fit_name(name));
            let (beginning, ending) = shown.split_once('…').unwrap();
            assert!(name.starts_with(beginning) && beginning.contains(' '), "{shown}");
            assert!(name.ends_with(ending) && ending.starts_with(' '), "{shown}");
        }
        let shown = unpack(&via_name(&hindi, "Ravi Rao"));
        assert!(shown.starts_with("सरस्वती") && shown.ends_with("श्रीवास्तव via Ravi Rao"), "{shown}");
    }
}
