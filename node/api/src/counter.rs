//! The bank's counter for its customers, at the gateway's address for people: whoever has logged in pays, asks for money,
//! gives back and reads, with or without a device. Amounts are whole minor units of a currency, times are Unix seconds.
//!
//! Every request that moves money has an `Idempotency-Key` in its header: the same again moves nothing again.

mod contacts;
mod devices;

use alloc::string::String;
use alloc::vec::Vec;
pub use contacts::{Contact, Contacts, ForgetContact, KeepContact};
pub use devices::{Device, Devices, Label};
use serde::{Deserialize, Serialize};

/// Logs in with a phone number and a password.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct PhoneLogin {
    /// The phone number, with or without the country's; or the customer's e-mail address.
    pub phone: String,
    /// The password.
    pub password: String,
}

/// Logs in with the key of a device of the customer.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct DeviceLogin {
    /// The device's author.
    pub author: String,
    /// When, by the bank's clock.
    pub at: u64,
    /// What the device has signed: the question `login`.
    pub signature: String,
}

/// Chooses a password by a link that the bank has given, and logs in.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewPassword {
    /// What stands behind `#set=` in the link.
    pub secret: String,
    /// The password: 10 characters at least.
    pub password: String,
}

/// A login that begins when a wallet has scanned its code.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct LoginCode {
    /// As [`Login::token`], from then on. It stays with whoever has asked.
    pub token: String,
    /// What is shown to the wallet. Nobody logs in by it.
    pub code: String,
}

/// That somebody has logged in.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Login {
    /// Goes with every request, as `Authorization: Bearer TOKEN`.
    pub token: String,
    /// Until when.
    pub ends: u64,
    /// Who it is.
    pub holder: Holder,
}

/// Somebody who holds accounts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Holder {
    /// What the bank calls the customer.
    pub name: String,
    /// The phone number, if the bank knows one.
    pub phone: Option<String>,
    /// How well the bank knows who it is, from 0 to 3: it says how much one payment may be.
    pub tier: u8,
    /// The most that one payment may be, in major units; none where there is no such bound.
    pub payment_max: Option<u64>,
    /// From when on a new customer can pay online; none where that is now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pays_from: Option<u64>,
}

/// Asks the bank for an account.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Apply {
    /// The name.
    pub name: String,
    /// The phone number.
    pub phone: String,
    /// The account's currency.
    pub currency: String,
}

/// That the bank looks at it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Applied {
    /// What happens next.
    pub next: String,
}

/// An account of whoever asks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = OwnAccount))]
pub struct Account {
    /// Its number: others pay to it.
    pub account: String,
    /// Its short number, which people read out: others pay to that, too.
    #[serde(default)]
    pub number: String,
    /// What it is called.
    pub name: String,
    /// Its currency.
    pub currency: String,
    /// What can be paid online.
    pub balance_minor: u64,
    /// What is set aside for devices, to be paid without a network.
    pub offline_minor: u64,
    /// What is on its way to it.
    pub pending_minor: u64,
}

/// All accounts of whoever asks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = OwnAccounts))]
pub struct Accounts {
    /// The first one first.
    pub accounts: Vec<Account>,
}

/// Pays somebody at the same bank.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Pay {
    /// The account that pays; the customer's first one when not given.
    #[serde(default)]
    pub from: Option<String>,
    /// Who is paid: a phone number, an account's number, a device, the code that somebody shows, or the name that the payer
    /// has given.
    pub to: String,
    /// How much.
    pub amount_minor: u64,
    /// What for; both sides read it.
    #[serde(default)]
    pub memo: Option<String>,
    /// What a device of the payer has recalled for it (`POST /v1/recall` there): the bank takes these entries first, and pays
    /// before a new limit can take the money. They are no part of what a key stands for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub entries: Vec<String>,
    /// Where the payer is, for a bank that compares it with the shop's place. It is not kept.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<Place>,
    /// Whether the bank may hold it for a review. Then the answer is 202, and the payee does not have the money yet.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub may_wait: bool,
    /// For how long, seconds: three days when not given, and at most.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait_s: Option<u64>,
}

/// Somewhere on earth, in degrees.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Place {
    /// North of the equator.
    pub latitude: f64,
    /// East of Greenwich.
    pub longitude: f64,
}

/// Pays what somebody has asked for.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Accept {
    /// As [`Pay::entries`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub entries: Vec<String>,
    /// As [`Pay::place`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<Place>,
}

/// Gives back what was received.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct GiveBack {
    /// How much of it; all that is left when not given.
    #[serde(default)]
    pub amount_minor: Option<u64>,
}

/// A payment that was made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = OnlinePayment))]
pub struct Payment {
    /// Its number.
    pub id: String,
    /// When it was made.
    pub at: u64,
    /// The account that paid.
    pub from: String,
    /// The account that was paid.
    pub to: String,
    /// What the payee is called.
    pub to_name: String,
    /// Its currency.
    pub currency: String,
    /// How much.
    pub amount_minor: u64,
    /// What of it was given back.
    pub returned_minor: u64,
    /// What for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memo: Option<String>,
    /// The number of the part that was just given back: both statements have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refund: Option<String>,
    /// Whether it is a share of a sum that several pay together, or that sum. Nobody gives it back.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub is_shared: bool,
    /// What became of it, if the bank has held it for a review.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub review: Option<Waiting>,
}

/// A payment that waits for a review, or did.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = PaymentReview))]
pub struct Waiting {
    /// How far it is.
    pub state: Waited,
    /// When it returns by itself, unless it was released.
    pub until: u64,
    /// Why it was held, in English.
    pub reasons: Vec<String>,
}

/// What has become of such a payment. With the last three the money returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum Waited {
    /// The bank has the money.
    Held,
    /// The payee has it.
    Released,
    /// The bank has said no.
    Declined,
    /// Its payer has taken it back.
    Withdrawn,
    /// Nobody has decided in time.
    Expired,
}

/// Whom a number, a code or a name belongs to: to be compared before paying.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = FoundPayee))]
pub struct Payee {
    /// The account.
    pub account: String,
    /// The name.
    pub name: String,
    /// The currency.
    pub currency: String,
    /// How much a code asks for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amount_minor: Option<u64>,
    /// What a code asks for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memo: Option<String>,
    /// Whether the bank has checked that this is the shop of that name.
    #[serde(default)]
    pub is_shop: bool,
    /// Whether the bank wants to know where a payer is: [`Pay::place`].
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub asks_place: bool,
}

/// Asks somebody for money.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct AskFor {
    /// The own account that is to be paid; the first one when not given.
    #[serde(default)]
    pub to: Option<String>,
    /// Who is asked: a phone number, an account's number, a device, or the name that the payee has given.
    pub from: String,
    /// How much.
    pub amount_minor: u64,
    /// What for.
    #[serde(default)]
    pub memo: Option<String>,
    /// For how long it can be paid, seconds; a week when not given.
    #[serde(default)]
    pub expires_s: Option<u64>,
}

/// How far a request for money is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum Answered {
    /// It can be paid.
    Open,
    /// It was paid.
    Paid,
    /// Whoever was asked said no.
    Declined,
    /// Whoever asked took it back.
    Withdrawn,
    /// Nobody has paid it in time.
    Expired,
}

/// A request for money.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = MoneyRequest))]
pub struct Request {
    /// Its number.
    pub id: String,
    /// Whether others ask whoever reads this.
    pub incoming: bool,
    /// What the other one is called.
    pub name: String,
    /// Whether the bank has checked that this is the shop of that name.
    #[serde(default)]
    pub is_shop: bool,
    /// The currency.
    pub currency: String,
    /// How much.
    pub amount_minor: u64,
    /// What for.
    pub memo: String,
    /// When it was made.
    pub at: u64,
    /// Until when it can be paid.
    pub expires: u64,
    /// How far it is.
    pub state: Answered,
    /// If it is one share of a sum: the bank holds it until all are paid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hold: Option<Together>,
}

/// The sum of which a request is one share.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct Together {
    /// For `GET /v1/holds/ID`.
    pub reference: String,
    /// How many shares are paid.
    pub paid: usize,
    /// How many there are.
    pub shares: usize,
}

/// Requests for money.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = MoneyRequests))]
pub struct Requests {
    /// Newest first.
    pub requests: Vec<Request>,
    /// Where the next part begins, if more follow.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}
