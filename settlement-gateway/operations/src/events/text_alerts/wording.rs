//! The text of alerts in each language. English keeps to the GSM alphabet, in which a message has
//! 160 characters instead of 70.

use hundi_gateway_storage::db::text_alerts::{Debit, DebitKind};
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::base::time_zone::Zone;
use hundi_journal::account::CustomerId;
use hundi_service::money::{parse_currency, show, show_number};
use hundi_statement::Language;

/// The characters of the other party's name that fit in one English message.
const NAME_CHARS_MAX: usize = 24;
/// The amounts that a digest lists. Its count and total cover the rest.
const LISTED_MAX: usize = 10;

pub(super) struct Context<'a> {
    pub(super) bank: &'a str,
    pub(super) zone: &'a Zone,
    pub(super) language: Language,
}

impl Context<'_> {
    /// Describes one debit, or the parts of one. Returns `None` if there is none.
    pub(super) fn single(&self, parts: &[Debit], name: Option<&str>) -> Option<String> {
        let (first, (account, sum)) = (parts.first()?, self.account_and_total(parts)?);
        let (bank, when) = (self.bank, self.zone.moment(first.at));
        let what = match (self.kind(first.kind), name) {
            (Some(kind), Some(name)) => format!(" ({kind}: {})", shorten(name)),
            (Some(kind), None) => format!(" ({kind})"),
            (None, _) => String::new(),
        };
        Some(match self.language {
            Language::En => format!(
                "{bank}: {sum} debited from account {account} on {when}{what}. Not you? Tell the bank."
            ),
            Language::Hi => {
                format!(
                    "{bank}: {when} को आपके खाते {account} से {sum} कटे{what}। आपने नहीं किया तो बैंक को बताएँ।"
                )
            }
        })
    }

    /// Describes an account's debits on `day`. Returns `None` if there is none.
    pub(super) fn digest(&self, day: &str, debits: &[Debit]) -> Option<String> {
        let (bank, (account, sum)) = (self.bank, self.account_and_total(debits)?);
        let currency = parse_currency(&debits.first()?.currency).ok()?;
        let amounts = debits.iter().take(LISTED_MAX).map(|it| show_number(it.minor, currency));
        let amounts = Vec::from_iter(amounts).join(" + ");
        let more = if debits.len() > LISTED_MAX { " + ..." } else { "" };
        let list = match (debits.len(), self.language) {
            (1, _) => String::new(),
            (count, Language::En) => format!(" ({count} debits: {amounts}{more})"),
            (count, Language::Hi) => format!(" ({count} बार: {amounts}{more})"),
        };
        Some(match self.language {
            Language::En => format!(
                "{bank}: {sum} debited from account {account} on {day}{list}. Not you? Tell the bank."
            ),
            Language::Hi => format!(
                "{bank}: {day} को आपके खाते {account} से {sum} कटे{list}। आपने नहीं किया तो बैंक को बताएँ।"
            ),
        })
    }

    fn kind(&self, kind: DebitKind) -> Option<&'static str> {
        let [english, hindi] = match kind {
            DebitKind::Offline => ["offline payment", "ऑफ़लाइन भुगतान"],
            DebitKind::Online => ["payment", "भुगतान"],
            DebitKind::Cash => ["cash", "नकद निकाले"],
            DebitKind::Refund => ["refund", "पैसे लौटाए"],
            DebitKind::Return => ["payment returned", "भुगतान लौटाया"],
            DebitKind::Other => return None,
        };
        Some(match self.language {
            Language::En => english,
            Language::Hi => hindi,
        })
    }

    /// Returns the end of the debited account's number, and the total with its currency.
    fn account_and_total(&self, debits: &[Debit]) -> Option<(String, String)> {
        let first = debits.first()?;
        let digits = AccountNumber::from_account(&CustomerId(first.account)).digits();
        let total = debits.iter().map(|it| it.minor).fold(0, u64::saturating_add);
        let currency = parse_currency(&first.currency).ok()?;
        let total = match (self.language, first.currency.as_str()) {
            (Language::Hi, "INR") => format!("{} रुपये", show_number(total, currency)),
            _ => show(total, currency),
        };
        Some((format!("*{}", &digits[digits.len() - 4..]), total))
    }
}

/// Cuts a long name after a word, because a cut within one can change a syllable in Indian scripts.
fn shorten(name: &str) -> &str {
    let Some((end, _)) = name.char_indices().nth(NAME_CHARS_MAX) else { return name };
    let space = name.match_indices(' ').map(|(at, _)| at).take_while(|at| *at <= end).last();
    &name[..space.unwrap_or(end)]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn debit(minor: u64) -> Debit {
        let (currency, kind) = ("INR".to_owned(), DebitKind::Offline);
        Debit { id: [0; 16], account: [7; 16], event: 1, at: 0, currency, minor, kind, other: None }
    }

    #[test]
    fn english_alert_with_long_names_fits_one_message() {
        let zone = Zone::default();
        let context =
            Context { bank: "Vasai Janata Sahakari", zone: &zone, language: Language::En };
        let text = context.single(&[debit(1_000_000)], Some("Lakshmi Narayanan Kirana Stores"));
        let text = text.unwrap();
        assert!(text.contains("(offline payment: Lakshmi Narayanan Kirana)"), "{text}");
        assert!(text.is_ascii() && text.len() <= 160, "{text}");
        assert_eq!(shorten("श्री लक्ष्मी नारायण किराना भंडार"), "श्री लक्ष्मी नारायण");
    }

    #[test]
    fn hindi_alert_says_rupees() {
        let zone = Zone::default();
        let context = Context { bank: "Sahakari", zone: &zone, language: Language::Hi };
        let text = context.single(&[debit(30_000)], None).unwrap();
        assert!(text.contains("से 300.00 रुपये कटे (ऑफ़लाइन भुगतान)।"), "{text}");
    }

    #[test]
    fn digest_lists_ten_amounts_and_totals_all() {
        let zone = Zone::default();
        let context = Context { bank: "Sahakari", zone: &zone, language: Language::En };
        let text = context.digest("2027-01-09", &vec![debit(150); 12]).unwrap();
        assert!(text.starts_with("Sahakari: 18.00 INR debited"), "{text}");
        assert!(text.contains(&format!("(12 debits: {}...)", "1.50 + ".repeat(10))), "{text}");
        assert_eq!(context.digest("2027-01-09", &[]), None);
    }
}
