//! The text of alerts in each language. English keeps to the GSM alphabet, in which a message has
//! 160 characters instead of 70.
//!
//! Banks in India register these texts as templates (docs/operating/text-alerts.md), so a change
//! of wording stops their alerts.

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
/// The characters that one variable of a DLT template may hold.
const VARIABLE_CHARS_MAX: usize = 30;

pub(super) struct Context<'a> {
    pub(super) bank: &'a str,
    pub(super) zone: &'a Zone,
    pub(super) language: Language,
    /// Whether each message must match a DLT template.
    pub(super) has_templates: bool,
}

impl Context<'_> {
    /// Describes one debit, or the parts of one. Returns `None` if there is none.
    pub(super) fn single(&self, parts: &[Debit], name: Option<&str>) -> Option<String> {
        let (first, (account, sum)) = (parts.first()?, self.account_and_total(parts)?);
        let (bank, when) = (self.bank, self.zone.moment(first.at));
        let what = self.details(self.kind(first.kind), name.map(shorten));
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
        let count = match (debits.len(), self.language) {
            (1, _) => None,
            (count, Language::En) => Some(format!("{count} debits")),
            (count, Language::Hi) => Some(format!("{count} बार")),
        };
        let list = self.details(count.as_deref(), Some(&format!("{amounts}{more}")));
        Some(match self.language {
            Language::En => format!(
                "{bank}: {sum} debited from account {account} on {day}{list}. Not you? Tell the bank."
            ),
            Language::Hi => format!(
                "{bank}: {day} को आपके खाते {account} से {sum} कटे{list}। आपने नहीं किया तो बैंक को बताएँ।"
            ),
        })
    }

    /// Adds the total of the `earlier` debits, whose alerts may have been lost. Also returns the name
    /// of the message's DLT template.
    pub(super) fn with_unconfirmed(&self, text: String, earlier: &[Debit]) -> (String, String) {
        let tag = self.language.tag();
        let Some((_, sum)) = self.account_and_total(earlier) else {
            return (text, format!("debit_{tag}"));
        };
        let text = match self.language {
            Language::En => {
                format!("{text} You may have missed alerts for earlier debits of {sum}.")
            }
            Language::Hi => format!("{text} पहले कटे {sum} की सूचना शायद आपको न मिली हो।"),
        };
        (text, format!("debit_unconfirmed_{tag}"))
    }

    /// Returns the part in parentheses. In a template it is one variable, which cannot be left out.
    fn details(&self, what: Option<&str>, more: Option<&str>) -> String {
        let fits = |it: &String| !self.has_templates || it.chars().count() <= VARIABLE_CHARS_MAX;
        let both = what.zip(more).map(|(what, more)| format!("{what}: {more}")).filter(fits);
        let fallback = self.has_templates.then_some(match self.language {
            Language::En => "debit",
            Language::Hi => "कटौती",
        });
        both.as_deref().or(what).or(fallback).map(|it| format!(" ({it})")).unwrap_or_default()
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
        let context = Context {
            bank: "Vasai Janata Sahakari",
            zone: &zone,
            language: Language::En,
            has_templates: false,
        };
        let text = context.single(&[debit(1_000_000)], Some("Lakshmi Narayanan Kirana Stores"));
        let text = text.unwrap();
        assert!(text.contains("(offline payment: Lakshmi Narayanan Kirana)"), "{text}");
        assert!(text.is_ascii() && text.len() <= 160, "{text}");
        assert_eq!(shorten("श्री लक्ष्मी नारायण किराना भंडार"), "श्री लक्ष्मी नारायण");
    }

    #[test]
    fn templated_alert_always_has_details_that_fit_one_variable() {
        let zone = Zone::default();
        let context =
            Context { bank: "Sahakari", zone: &zone, language: Language::En, has_templates: true };
        for (text, details) in [
            (context.single(&[debit(1)], Some("Ravi")), "(offline payment: Ravi)."),
            (context.single(&[debit(1)], Some("Lakshmi Narayanan")), "(offline payment)."),
            (context.single(&[Debit { kind: DebitKind::Other, ..debit(1) }], None), "(debit)."),
            (context.digest("2027-01-09", &[debit(1)]), "(debit)."),
            (context.digest("2027-01-09", &vec![debit(150); 12]), "(12 debits)."),
        ] {
            let text = text.unwrap();
            assert!(text.contains(details), "{text}");
        }
    }

    #[test]
    fn hindi_alert_says_rupees() {
        let zone = Zone::default();
        let context =
            Context { bank: "Sahakari", zone: &zone, language: Language::Hi, has_templates: false };
        let text = context.single(&[debit(30_000)], None).unwrap();
        assert!(text.contains("से 300.00 रुपये कटे (ऑफ़लाइन भुगतान)।"), "{text}");
    }

    #[test]
    fn digest_lists_ten_amounts_and_totals_all() {
        let zone = Zone::default();
        let context =
            Context { bank: "Sahakari", zone: &zone, language: Language::En, has_templates: false };
        let text = context.digest("2027-01-09", &vec![debit(150); 12]).unwrap();
        assert!(text.starts_with("Sahakari: 18.00 INR debited"), "{text}");
        assert!(text.contains(&format!("(12 debits: {}...)", "1.50 + ".repeat(10))), "{text}");
        assert_eq!(context.digest("2027-01-09", &[]), None);
    }
}
