//! Asking for money, paying, returning, and looking at it.

use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// `GET /v1/balance`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Balance {
    /// The currency of the account; none before the bank has enrolled the device.
    pub currency: Option<String>,
    /// What the bank calls its owner, if payees read that.
    #[serde(default)]
    pub name: Option<String>,
    /// The newest grant in force.
    pub serial: Option<u16>,
    /// How much all grants in force allow together.
    pub granted_minor: u64,
    /// What is left of that.
    pub left_minor: u64,
    /// What one payment may be now.
    pub can_pay_now_minor: u64,
    /// The same where the payee takes parts.
    #[serde(default)]
    pub can_pay_in_parts_minor: u64,
    /// How often it can pay before its bank has answered.
    #[serde(default)]
    pub payments_left: u32,
    /// Until when payees accept.
    pub expiry: Option<u64>,
    /// The grants in force, the older first.
    #[serde(default)]
    pub grants: Vec<Grant>,
    /// The limit that was asked for and is not allowed yet.
    #[serde(default)]
    pub asked_minor: Option<u64>,
    /// Whether the owner has ended the limit, and the bank has set no other since.
    #[serde(default)]
    pub ended: bool,
    /// Whether payees refuse whatever the device promises: it was reported lost, or stopped.
    #[serde(default)]
    pub barred: bool,
    /// Whether the bank has never let it promise anything.
    #[serde(default)]
    pub receives_only: bool,
    /// Promised, and not decided yet.
    pub promised_unsettled_minor: u64,
    /// The same for refunds that the account pays.
    pub refunds_promised_minor: u64,
    /// Received and checked, not settled yet.
    pub received_verified_minor: u64,
    /// Received and settled.
    pub received_settled_minor: u64,
}

/// A grant in force.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Grant {
    /// Its number.
    pub serial: u16,
    /// How much it allows.
    pub limit_minor: u64,
    /// What is left of that.
    pub left_minor: u64,
    /// Until when payees accept.
    pub expiry: u64,
}

/// `GET /v1/history`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct History {
    /// Newest first.
    pub payments: Vec<Payment>,
    /// Where the next part begins, if more follow.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// One payment, refund or other entry: `GET /v1/payments/ID`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Payment {
    /// The entry; the first one, if it has several.
    pub id: String,
    /// All of its entries, if it has several. Its sums are those of all, and it is as far as the last of them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parts: Vec<String>,
    /// `out` or `in`.
    pub direction: String,
    /// `payment` or `refund`; `grant request`, `close` and `recall` pay nobody.
    pub kind: String,
    /// How far it is: `signed`, `delivered`, `received`, `settled`, `refused`, `rejected`, `contested` or `lapsed`. What is
    /// settled stays so, unless its payee gives it back: then it is refused.
    pub state: String,
    /// Whether it may come to nothing although it was received.
    pub unsure: bool,
    /// The request that it pays.
    #[serde(default)]
    pub request: Option<String>,
    /// How many others carry it.
    pub carried_by: Option<usize>,
    /// What moves.
    pub amount_minor: u64,
    /// How much of it was returned.
    #[serde(default)]
    pub returned_minor: u64,
    /// Its currency.
    pub currency: String,
    /// The other party's author.
    pub counterparty: Option<String>,
    /// The other party's name, as its bank has verified it.
    pub name: Option<String>,
    /// What it is for.
    pub memo: String,
    /// When its payer says to have signed it.
    pub time: u64,
    /// Until when its payer's bank has to hear of it, Unix seconds.
    #[serde(default)]
    pub claim_until: u64,
    /// Its place in the author's log.
    pub sequence: u32,
    /// Of a grant request: the limit that was asked for; 0 leaves it to the bank.
    #[serde(default)]
    pub asked_minor: Option<u64>,
    /// Why it stands where it stands, for people.
    pub reason: Option<String>,
    /// The payee's final word, as a name.
    pub verdict: Option<String>,
    /// The bank's, as a name.
    pub outcome: Option<String>,
}

/// `POST /v1/requests`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct AskMoney {
    /// How much; without it, the payer chooses.
    #[serde(default)]
    pub amount_minor: Option<u64>,
    /// In which currency; without it, that of the account.
    #[serde(default)]
    pub currency: Option<String>,
    /// What for.
    #[serde(default)]
    pub memo: String,
    /// Seconds until nobody can pay it any more.
    #[serde(default = "ten_minutes")]
    pub expires_s: u32,
    /// A poster on the wall: many payments may answer it.
    #[serde(default)]
    pub standing: bool,
    /// Await the payer by Bluetooth, too.
    #[serde(default)]
    pub ble: bool,
}

fn ten_minutes() -> u32 {
    600
}

impl Default for AskMoney {
    fn default() -> Self {
        Self {
            amount_minor: None,
            currency: None,
            memo: String::new(),
            expires_s: ten_minutes(),
            standing: false,
            ble: false,
        }
    }
}

/// What a payer scans.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Request {
    /// The link, which a code shows.
    pub uri: String,
    /// The request's id.
    pub request: String,
    /// How much.
    pub amount_minor: Option<u64>,
    /// In which currency.
    pub currency: String,
    /// Until when it can be paid.
    pub expires: u64,
    /// Whether the payer is awaited by Bluetooth.
    pub ble: bool,
}

/// `POST /v1/requests/read`: what a link says, before anybody pays it.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Link {
    /// The link.
    pub uri: String,
}

/// What a link says.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Asked {
    /// The request's id.
    pub request: String,
    /// Who is to be paid.
    pub payee: String,
    /// The payee's name, as its bank has verified it and this device has heard.
    pub name: Option<String>,
    /// How much; without it, the payer chooses.
    pub amount_minor: Option<u64>,
    /// In which currency.
    pub currency: String,
    /// What for.
    pub memo: String,
    /// Until when it can be paid.
    pub expires: u64,
    /// The payment that this device has made for it already.
    pub paid: Option<String>,
    /// Whether it is this device's own.
    #[serde(default)]
    pub is_own: bool,
    /// Whether many may pay it: a code on the wall. Those of earlier versions do not say so.
    #[serde(default)]
    pub standing: bool,
    /// Whether its payee takes parts.
    #[serde(default)]
    pub takes_parts: bool,
    /// The name of the box at which its payee is.
    #[serde(default, rename = "box", skip_serializing_if = "Option::is_none")]
    pub near: Option<String>,
}

/// `POST /v1/requests/withdraw`: takes back a request that nobody has paid.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Withdraw {
    /// The request's id.
    pub request: String,
}

/// What has become of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Withdrawn {
    /// The payment that has come before: then it stands.
    pub paid: Option<String>,
}

/// `POST /v1/payments`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Pay {
    /// The link of a request.
    pub uri: String,
    /// How much, where the request leaves it open.
    #[serde(default)]
    pub amount_minor: Option<u64>,
    /// A word to the payee; none repeats the request's.
    #[serde(default)]
    pub memo: Option<String>,
    /// What for, by the network's numbering.
    #[serde(default)]
    pub category: u8,
    /// Pay although this device has paid the request before: for a poster that people pay more than once. A payee
    /// refuses a second payment for any other request, and the money returns.
    #[serde(default)]
    pub again: bool,
}

/// A payment that was signed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Paid {
    /// The entry.
    pub id: String,
    /// How far it is.
    pub state: String,
    /// Whether it was there already: the request was paid before.
    pub resumed: bool,
    /// Seconds for which the payee is looked for by Bluetooth.
    pub search_s: Option<u64>,
}

/// `POST /v1/refunds`.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Refund {
    /// The payment that was received.
    pub payment: String,
    /// How much; without it, all that is left.
    #[serde(default)]
    pub amount_minor: Option<u64>,
    /// What was returned of it before, as the payment says. A second part needs it: so asking twice returns nothing twice.
    #[serde(default)]
    pub returned_minor: u64,
    /// A word to the payer.
    #[serde(default)]
    pub memo: String,
}

/// `POST /v1/limit`.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Limit {
    /// What the device may promise at any time.
    pub limit_minor: u64,
}

/// An entry that was signed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Signed {
    /// The entry.
    pub id: String,
    /// How far it is, where it pays somebody.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state: Option<String>,
}

/// `POST /v1/recall`: has money of the limit go back to the account.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Recall {
    /// How much. What was recalled before counts until the bank has decided it: asking twice recalls nothing twice.
    pub amount_minor: u64,
}

/// What brings it back. The mesh carries it to the bank; an order at the bank's counter may bring it along.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Recalled {
    /// The entries, each in hexadecimal digits.
    pub entries: Vec<String>,
}
