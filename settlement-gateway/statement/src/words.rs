//! Translations of statement labels. Machine-readable formats always use English.

use crate::Kind;
use serde::{Deserialize, Serialize};
use strum::VariantArray;

/// The language of a document.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Language {
    /// English.
    #[default]
    En,
    /// Hindi.
    Hi,
}

impl Language {
    /// Parses a language tag such as `hi` or `hi-IN`, falling back to English.
    pub fn of(tag: &str) -> Language {
        Self::parse(tag).unwrap_or_default()
    }

    /// Like [`Language::of`], but returns `None` for a language without translations.
    pub fn parse(tag: &str) -> Option<Language> {
        let primary = tag.split('-').next()?;
        [Language::En, Language::Hi].into_iter().find(|it| primary.eq_ignore_ascii_case(it.tag()))
    }

    /// Returns the BCP 47 language tag.
    pub fn tag(self) -> &'static str {
        self.words().tag
    }

    /// Returns the name of a month, numbered from 1.
    pub fn month(self, number: u8) -> Option<&'static str> {
        self.words().months.get(usize::from(number).checked_sub(1)?).copied()
    }

    pub(crate) fn words(self) -> &'static Words {
        match self {
            Language::En => &ENGLISH,
            Language::Hi => &HINDI,
        }
    }
}

/// The labels of one language. `{}` marks a placeholder.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Words {
    /// The BCP 47 language tag.
    pub(crate) tag: &'static str,
    pub(crate) months: [&'static str; 12],
    /// Abbreviations for the date column.
    pub(crate) short_months: [&'static str; 12],
    pub(crate) title: &'static str,
    pub(crate) account: &'static str,
    pub(crate) opening: &'static str,
    pub(crate) closing: &'static str,
    pub(crate) came_in: &'static str,
    pub(crate) went_out: &'static str,
    pub(crate) date: &'static str,
    pub(crate) kind: &'static str,
    pub(crate) who: &'static str,
    pub(crate) amount: &'static str,
    pub(crate) balance: &'static str,
    pub(crate) nothing: &'static str,
    /// Label of the daily totals row.
    pub(crate) whole_day: &'static str,
    /// Footer template: date, time, time zone.
    pub(crate) made: &'static str,
    /// Footer template: page number, page count.
    pub(crate) page: &'static str,
    pub(crate) slip: &'static str,
    pub(crate) recovered: &'static str,
    /// Label of a transfer made by bank staff.
    pub(crate) by_bank: &'static str,
    /// This and the following fields are `[credit, debit]` labels. They match the customer portal.
    pub(crate) payment: [&'static str; 2],
    pub(crate) refund: [&'static str; 2],
    pub(crate) counter: [&'static str; 2],
    pub(crate) transfer: [&'static str; 2],
    pub(crate) sweep: [&'static str; 2],
    pub(crate) top_up: [&'static str; 2],
    pub(crate) correction: [&'static str; 2],
    pub(crate) agent: [&'static str; 2],
}

impl Words {
    /// Returns the `[credit, debit]` labels of a transaction type.
    pub(crate) fn kind_labels(&self, kind: Kind) -> [&'static str; 2] {
        match kind {
            Kind::Payment => self.payment,
            Kind::Refund => self.refund,
            Kind::Counter => self.counter,
            Kind::Transfer => self.transfer,
            Kind::Sweep => self.sweep,
            Kind::TopUp => self.top_up,
            Kind::Correction => self.correction,
            Kind::Agent => self.agent,
        }
    }

    /// Yields every label, for font selection.
    pub(crate) fn all(&self) -> impl Iterator<Item = &'static str> {
        let names = [self.title, self.account, self.opening, self.closing, self.came_in];
        let heads = [self.went_out, self.date, self.kind, self.who, self.amount, self.balance];
        let rest = [self.nothing, self.whole_day, self.made, self.page, self.slip, self.recovered];
        let kinds = Kind::VARIANTS.iter().flat_map(move |kind| self.kind_labels(*kind));
        let months = self.months.into_iter().chain(self.short_months);
        names.into_iter().chain(heads).chain(rest).chain([self.by_bank]).chain(kinds).chain(months)
    }
}

/// Fills the `{}` placeholders in order.
pub(crate) fn fill_template(text: &str, parts: &[&str]) -> String {
    parts.iter().fold(text.to_owned(), |text, part| text.replacen("{}", part, 1))
}

pub(crate) const ENGLISH: Words = Words {
    tag: "en",
    months: [
        "January",
        "February",
        "March",
        "April",
        "May",
        "June",
        "July",
        "August",
        "September",
        "October",
        "November",
        "December",
    ],
    short_months: [
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
    ],
    title: "Account statement",
    account: "Account",
    opening: "Opening balance",
    closing: "Closing balance",
    came_in: "Money in",
    went_out: "Money out",
    date: "Date",
    kind: "Kind",
    who: "Who, and what for",
    amount: "Amount",
    balance: "Balance",
    nothing: "Nothing moved in these days.",
    whole_day: "Whole day",
    made: "Made on {} at {}. Times are those of {}.",
    page: "Page {} of {}",
    slip: "Slip {}",
    recovered: "Entered again",
    by_bank: "Moved by the bank",
    payment: ["Paid to you by phone", "Paid by phone"],
    refund: ["Given back to you", "Given back"],
    counter: ["Paid in at the bank", "Paid out at the bank"],
    transfer: ["Received", "Paid"],
    sweep: ["Moved by your rule", "Moved by your rule"],
    top_up: ["Filled up by your rule", "Filled up by your rule"],
    correction: ["Corrected by the bank", "Corrected by the bank"],
    agent: ["Received for cash", "Paid for cash"],
};

const HINDI: Words = Words {
    tag: "hi",
    months: [
        "जनवरी",
        "फ़रवरी",
        "मार्च",
        "अप्रैल",
        "मई",
        "जून",
        "जुलाई",
        "अगस्त",
        "सितंबर",
        "अक्टूबर",
        "नवंबर",
        "दिसंबर",
    ],
    short_months: [
        "जन॰",
        "फ़र॰",
        "मार्च",
        "अप्रैल",
        "मई",
        "जून",
        "जुल॰",
        "अग॰",
        "सित॰",
        "अक्टू॰",
        "नव॰",
        "दिस॰",
    ],
    title: "खाते का विवरण",
    account: "खाता",
    opening: "शुरू में",
    closing: "अंत में",
    came_in: "आए पैसे",
    went_out: "गए पैसे",
    date: "तारीख़",
    kind: "क्या",
    who: "कौन, और किसलिए",
    amount: "रकम",
    balance: "शेष",
    nothing: "इन दिनों में कोई लेन-देन नहीं हुआ।",
    whole_day: "पूरा दिन",
    made: "{} को {} बजे बनाया गया। समय {} का है।",
    page: "पन्ना {} / {}",
    slip: "पर्ची {}",
    recovered: "दोबारा दर्ज",
    by_bank: "बैंक ने भेजे",
    payment: ["फ़ोन से मिले", "फ़ोन से दिए"],
    refund: ["आपको लौटाए गए", "आपने लौटाए"],
    counter: ["बैंक में जमा किया", "बैंक से निकाला"],
    transfer: ["पैसे मिले", "पैसे दिए"],
    sweep: ["आपके नियम से आए", "आपके नियम से गए"],
    top_up: ["आपके नियम से भरे", "आपके नियम से भरे"],
    correction: ["बैंक ने सुधारा", "बैंक ने सुधारा"],
    agent: ["नकद के बदले मिले", "नकद के बदले दिए"],
};

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transaction_labels_match_customer_portal() {
        for (words, page) in [
            (&ENGLISH, include_str!("../../counter/words/en.json")),
            (&HINDI, include_str!("../../counter/words/hi.json")),
        ] {
            let page: serde_json::Value = serde_json::from_str(page).unwrap();
            for &kind in Kind::VARIANTS {
                let name = serde_json::to_value(kind).unwrap();
                let name = name.as_str().unwrap();
                let shown = ["in", "out"].map(|way| page[format!("{name}-{way}")].clone());
                assert_eq!(shown, words.kind_labels(kind), "{name}");
            }
        }
    }

    #[test]
    fn language_tag_selects_hindi_or_falls_back_to_english() {
        for (tag, language) in [
            ("hi", Language::Hi),
            ("HI-in", Language::Hi),
            ("en-IN", Language::En),
            ("his", Language::En),
            ("", Language::En),
        ] {
            assert_eq!(Language::of(tag), language, "{tag}");
        }
        assert_eq!(fill_template(ENGLISH.page, &["1", "2"]), "Page 1 of 2");
    }
}
