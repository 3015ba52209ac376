//! Selects the payments and requests that need a notification, and formats it with the wallet UI's
//! translations.

use crate::schedule::Carry;
use hundi_api::cover::{CoveredHistory, CoveredPayment};
use hundi_api::customer::Requests;
use hundi_api::payment::PaymentStatus;
use hundi_api::phone_wallet::Account;
use hundi_node::home::replace_private;
use hundi_node::pages::{WALLET, Words};
use hundi_service::{Refusal, money};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::HashMap;
use std::path::Path;

const PREFERENCES_FILE: &str = "preferences.json";

/// The user's settings from the wallet UI, persisted for use while the UI is closed.
#[derive(Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Preferences {
    language: String,
    notify: bool,
    speak: bool,
    pub(crate) carry: Carry,
}

impl Preferences {
    pub(crate) fn load(dir: &Path) -> Self {
        let bytes = std::fs::read(dir.join(PREFERENCES_FILE)).unwrap_or_default();
        serde_json::from_slice(&bytes).unwrap_or(Self { notify: true, ..Self::default() })
    }

    pub(crate) fn store(dir: &Path, json: Value) -> Result<(), Refusal> {
        let preferences: Self = serde_json::from_value(json).map_err(Refusal::input)?;
        if preferences == Self::load(dir) {
            return Ok(());
        }
        std::fs::create_dir_all(dir).map_err(Refusal::conflict)?;
        let text = json!(preferences).to_string();
        replace_private(&dir.join(PREFERENCES_FILE), text.as_bytes()).map_err(Refusal::conflict)
    }

    pub(crate) fn wants_any(&self) -> bool {
        self.notify || self.speak
    }
}

#[derive(Debug, PartialEq, Eq, Clone)]
enum Kind {
    Received,
    /// An offline sale that the bank has not paid yet.
    Accepted {
        is_guaranteed: bool,
    },
    Requested,
    FailedIn,
    FailedOut,
    /// A notice about spending by a minor, or by a delegate who may use the account. `title` is a
    /// translation key.
    Family {
        title: String,
        payee: Option<String>,
    },
}

pub(crate) struct Notice {
    /// Deduplication key, stable across polls.
    pub(crate) id: String,
    kind: Kind,
    sum: String,
    name: Option<String>,
}

/// Returns notices for received and failed offline payments, newest first.
pub(crate) fn of_history(history: &CoveredHistory) -> Vec<Notice> {
    let notice = |CoveredPayment { payment, cover, status, .. }: &CoveredPayment| {
        let is_failed = *status == Some(PaymentStatus::Failed);
        // Distrust a payment without a deadline for reaching the bank. It is signed under the grant
        // issued at enrolment, which never expires, so a lost key could sign such refunds
        // indefinitely.
        let is_sure =
            (!payment.unsure || cover.guaranteed) && payment.claim_until != u64::from(u32::MAX);
        let is_accepted = payment.state == "settled" || payment.state == "received" && is_sure;
        let kind = match (payment.direction == "in", is_failed) {
            (true, true) => Kind::FailedIn,
            (false, true) => Kind::FailedOut,
            (true, false) if is_accepted => Kind::Received,
            _ => return None,
        };
        let sum = format_amount(payment.amount_minor, &payment.currency)?;
        let id = format!("{}-{kind:?}", payment.id);
        let is_unpaid_sale =
            kind == Kind::Received && payment.kind == "payment" && payment.state == "received";
        let kind =
            if is_unpaid_sale { Kind::Accepted { is_guaranteed: cover.guaranteed } } else { kind };
        Some(Notice { id, kind, sum, name: payment.name.clone() })
    };
    let payments =
        history.payments.iter().filter(|it| matches!(&*it.payment.kind, "payment" | "refund"));
    payments.filter_map(notice).collect()
}

/// Returns notices for the online payments and deposits credited since the Unix time `since`.
pub(crate) fn of_account(account: &Account, since: u64) -> Vec<Notice> {
    // Statement lines have no ID, so number those with the same time and amount.
    let mut counts = HashMap::new();
    let lines = account.lines.iter().filter(|line| line.what == "counter" && line.at >= since);
    let notices = lines.filter_map(|line| {
        let minor = u64::try_from(line.change_minor).ok()?;
        let count = counts.entry((line.at, minor)).and_modify(|it| *it += 1).or_insert(1);
        let (id, sum) =
            (format!("{}-{minor}-{count}", line.at), format_amount(minor, &account.currency)?);
        Some(Notice { id, kind: Kind::Received, sum, name: line.name.clone() })
    });
    notices.collect()
}

/// Returns notices for the payment requests made since the Unix time `since`.
pub(crate) fn of_requests(requests: &Requests, since: u64) -> Vec<Notice> {
    let notices = requests.requests.iter().filter(|it| it.created_at >= since).filter_map(|it| {
        let sum = format_amount(it.amount_minor, &it.currency)?;
        Some(Notice { id: it.id.clone(), kind: Kind::Requested, sum, name: Some(it.name.clone()) })
    });
    notices.collect()
}

/// Returns the notices since the Unix time `since` in a `/v1/account/family` response.
pub(crate) fn of_family(view: &Value, since: u64) -> Vec<Notice> {
    let all = view["notices"].as_array().into_iter().flatten();
    let notices = all.filter(|it| it["at"].as_u64() >= Some(since)).filter_map(|it| {
        let text = |field: &str| it[field].as_str().map(str::to_owned);
        let kind = Kind::Family { title: format!("note-{}", text("what")?), payee: text("payee") };
        let sum = format_amount(it["amount_minor"].as_u64()?, &text("currency")?)?;
        Some(Notice { id: text("id")?, kind, sum, name: text("name") })
    });
    notices.collect()
}

/// Formats an amount for display and text-to-speech, without a trailing `.00`.
fn format_amount(minor: u64, code: &str) -> Option<String> {
    let currency = money::parse_currency(code).ok()?;
    let number = money::show_number(minor, currency);
    let number = number.strip_suffix(".00").unwrap_or(&number);
    Some(if code == "INR" { format!("₹{number}") } else { format!("{number} {code}") })
}

impl Notice {
    /// Builds the notification event for Java, or `None` if it is to be neither shown nor spoken.
    pub(crate) fn event(&self, preferences: &Preferences) -> Option<Value> {
        let languages = WALLET.languages();
        let chosen = languages.iter().find(|(tag, _)| *tag == preferences.language);
        let (language, words) = chosen.or(languages.first())?;
        let (title, text) = match &self.kind {
            Kind::Received => ("note-came", "from"),
            Kind::Accepted { is_guaranteed: true } => ("note-guaranteed", "from"),
            Kind::Accepted { is_guaranteed: false } => ("note-unguaranteed", "from"),
            Kind::Requested => ("asks", "note-open"),
            Kind::FailedIn => ("note-refused", "from"),
            Kind::FailedOut => ("note-refused", "to"),
            Kind::Family { title, .. } => (title.as_str(), "to"),
        };
        let other = if let Kind::Family { payee, .. } = &self.kind { payee } else { &self.name };
        // Speak only received payments: a shopkeeper would mistake any spoken amount for one.
        let speak =
            preferences.speak && matches!(self.kind, Kind::Received | Kind::Accepted { .. });
        let event = json!({
            "id": self.id,
            "title": self.render_template(words, title, self.name.as_deref())?,
            "text": self.render_template(words, if other.is_some() { text } else { "note-open" }, other.as_deref())?,
            "language": language,
            "show": preferences.notify,
            "speak": speak,
        });
        (preferences.notify || speak).then(|| json!({ "notify": event }))
    }

    fn render_template(&self, words: &Words, key: &str, name: Option<&str>) -> Option<String> {
        let name = name.unwrap_or_default();
        Some(words.get(key)?.replace("{sum}", &self.sum).replace("{name}", name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(kind: Kind, language: &str, notify: bool) -> Option<Value> {
        let (sum, name) = (format_amount(1_250, "INR").unwrap(), Some("{sum}".to_owned()));
        let preferences = Preferences {
            language: language.to_owned(),
            notify,
            speak: true,
            ..Preferences::default()
        };
        Notice { id: String::new(), kind, sum, name }.event(&preferences)
    }

    #[test]
    fn notification_shows_name_verbatim_and_falls_back_to_english() {
        let event = &event(Kind::Received, "xx", true).unwrap()["notify"];
        assert_eq!([&event["title"], &event["text"]], ["₹12.50 has arrived", "from {sum}"]);
    }

    #[test]
    fn unsettled_sale_says_whether_it_is_guaranteed() {
        let title = |is_guaranteed| {
            event(Kind::Accepted { is_guaranteed }, "en", true).unwrap()["notify"]["title"].clone()
        };
        assert_eq!(
            [true, false].map(title),
            ["₹12.50 has arrived. Guaranteed", "₹12.50 has arrived. Not guaranteed yet"]
        );
    }

    #[test]
    fn family_payment_approval_notification_names_spender_and_payee() {
        let view = json!({ "notices": [{
            "what": "family-asked", "id": "a", "at": 7, "name": "Ravi", "payee": "Tea",
            "amount_minor": 500, "currency": "INR",
        }] });
        let preferences = Preferences { notify: true, ..Preferences::default() };
        let event = &of_family(&view, 7)[0].event(&preferences).unwrap()["notify"];
        assert_eq!([&event["title"], &event["text"]], ["Ravi asks to pay ₹5", "to Tea"]);
        assert!(of_family(&view, 8).is_empty());
    }

    #[test]
    fn only_received_payments_are_announced_aloud() {
        assert_eq!(event(Kind::Received, "hi", false).unwrap()["notify"]["language"], "hi");
        for kind in [Kind::Requested, Kind::FailedIn, Kind::FailedOut] {
            assert_eq!(event(kind.clone(), "hi", false), None);
            assert_eq!(event(kind, "hi", true).unwrap()["notify"]["speak"], false);
        }
    }
}
