//! External payments and their quotes: deposits, withdrawals, airtime, QR codes and exchange.

use super::bookings::ExternalPaymentStep;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_api::customer::Place;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// The type of an external payment. It is stored, so variants may only be appended.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    ToSchema,
    BorshSerialize,
    BorshDeserialize,
)]
#[serde(rename_all = "snake_case")]
#[schema(as = ExternalPaymentType)]
pub enum Kind {
    /// The customer adds money on a provider's page.
    Deposit,
    /// A payout to an account at another bank.
    Withdrawal,
    /// Airtime or a data plan.
    Airtime,
    /// A payment of a merchant's EMVCo code or UPI link.
    Qr,
    /// An exchange between two of the customer's accounts.
    Exchange,
    /// Another system's user has paid the customer's merchant code.
    Collection,
}

impl Kind {
    pub fn is_inbound(self) -> bool {
        matches!(self, Self::Deposit | Self::Collection)
    }
}

/// The status of an external payment. It is stored, so variants may only be appended.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    ToSchema,
    BorshSerialize,
    BorshDeserialize,
)]
#[serde(rename_all = "snake_case")]
#[schema(as = ExternalPaymentStatus)]
pub enum Status {
    /// The rail has not confirmed it yet. An outgoing amount is held.
    Pending,
    /// The outcome is still unknown, or the provider's report contradicts the payment. Staff have
    /// been alerted.
    NeedsReview,
    Succeeded,
    /// Nothing was paid, and any held amount and fee were returned. Or the payment was later reversed
    /// or charged back in full, as `steps` shows.
    Failed,
    /// A deposit was not paid in time. It still succeeds if the money arrives.
    Expired,
}

impl Status {
    pub fn is_open(self) -> bool {
        matches!(self, Self::Pending | Self::NeedsReview)
    }
}

/// The cause of a failure or review. It is stored, so variants may only be appended.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    ToSchema,
    BorshSerialize,
    BorshDeserialize,
)]
#[serde(rename_all = "snake_case")]
#[schema(as = ExternalPaymentReason)]
pub enum Reason {
    /// The rail refused the payment, or reported its failure.
    Declined,
    /// The rail could not be reached, or was switched off.
    Unavailable,
    /// The account, or the bank's exchange account, lacked the money.
    NotFunded,
    /// The rail has given no final status in time.
    Unconfirmed,
    /// The rail reports another amount or currency.
    Mismatch,
    /// Money arrived for a closed account.
    AccountClosed,
    /// Staff have decided the outcome.
    ResolvedByStaff,
}

/// A request for the price of an external payment.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewQuote {
    #[serde(rename = "type")]
    pub kind: Kind,
    /// The account that pays, or that a deposit credits. Defaults to the primary account.
    pub account: Option<String>,
    /// The amount without fees: in the code's currency for `qr`, otherwise in the account's. Omit it
    /// for a data plan, or a code with a fixed amount.
    pub amount_minor: Option<u64>,
    /// Use only this rail.
    pub rail: Option<String>,
    /// For `deposit`: the address for the provider's receipt.
    pub email: Option<String>,
    /// For `deposit`: the page that follows the provider's. Defaults to the web wallet.
    pub return_url: Option<String>,
    /// For `withdrawal`: a `code` from `/v1/payout-banks`. Defaults to this bank's other shards.
    pub bank: Option<String>,
    /// For `withdrawal`: the account at that bank or, at a member bank, a phone number.
    pub account_number: Option<String>,
    /// For `airtime`: an `id` from `/v1/airtime-services`.
    pub service: Option<String>,
    /// For `airtime`: the `id` of a data plan.
    pub product: Option<String>,
    /// For `airtime`: the number to top up.
    pub phone: Option<String>,
    /// For `qr`: the scanned text. For `withdrawal`, instead of `bank` and `account_number`: the
    /// payment code of a member bank's customer.
    pub code: Option<String>,
    /// For `qr`: the e-wallet that scanned the code, such as `tng`. It selects the cross-wallet
    /// fee.
    pub wallet: Option<String>,
    /// For `qr`: a tip in the code's currency, if the code takes one.
    pub tip_minor: Option<u64>,
    /// For `qr`: pay a single-use code although it has been paid. Set it only after the payer has
    /// seen the error `paid-before` or `code-paid`.
    #[serde(default)]
    pub pay_again: bool,
    /// For `exchange`: the customer's account in the other currency.
    pub to: Option<String>,
    /// For `exchange`, instead of `amount_minor`: the amount to receive.
    pub receive_minor: Option<u64>,
}

/// The terms of a quote or payment.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ExternalPaymentTerms)]
pub struct Terms {
    #[serde(rename = "type")]
    pub kind: Kind,
    pub account: String,
    /// The account's currency.
    pub currency: String,
    /// The amount without the fee, in the account's currency.
    pub amount_minor: u64,
    pub fee_minor: u64,
    /// The amount and the fee: what the payer is charged.
    pub total_minor: u64,
    /// The currency in which the payee is paid.
    pub receive_currency: String,
    pub receive_minor: u64,
    /// Units of `receive_currency` per unit of `currency`, after the mark-up.
    pub rate: Option<String>,
    /// The other party. For a withdrawal, the name that its bank has on record.
    pub to_name: String,
    /// The other party's bank and account, phone number, or scheme.
    pub to_detail: String,
}

/// A binding price. It can be used once.
#[derive(Debug, Serialize, ToSchema)]
pub struct Quote {
    pub id: String,
    /// Always `open`: a quote is returned only when it is made.
    pub status: &'static str,
    pub created_at: u64,
    pub expires_at: u64,
    /// The same as `expires_at`.
    pub expires: u64,
    #[serde(flatten)]
    pub terms: Terms,
    pub rail: String,
    /// The exchange mark-up, in hundredths of a percent.
    pub markup_basis_points: Option<u16>,
    /// The providers (rails) to try in order if the first fails and `allow_fallback` is set. The
    /// largest of their totals is held until the payment completes.
    pub fallback: Vec<Fallback>,
}

/// A fallback provider (rail), tried only if those before it have definitely failed.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = QuoteFallback)]
pub struct Fallback {
    pub rail: String,
    pub fee_minor: u64,
    pub total_minor: u64,
}

/// A request to execute a quote.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewExternalPayment {
    pub quote: String,
    /// Consent to the quote's `fallback` rails and their fees.
    #[serde(default)]
    pub allow_fallback: bool,
    pub memo: Option<String>,
    /// A voucher's code. It is redeemed into the account first, and stays there if the payment fails.
    pub token: Option<String>,
    /// A phone's signed records that return offline funds, as for `/v1/payments`.
    #[serde(default)]
    pub entries: Vec<String>,
    pub place: Option<Place>,
}

/// An external payment, which is also its receipt.
#[derive(Debug, Serialize, ToSchema)]
pub struct ExternalPayment {
    pub id: String,
    /// The ID of the executed quote. Null for an incoming payment from another system
    /// (`collection`), for its refunds, and for savings.
    pub quote: Option<String>,
    /// The ID of the `collection` that this outgoing payment refunds, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refund_of: Option<String>,
    /// Whether this `deposit` or `withdrawal` is a transfer from or to the linked savings account.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub savings: bool,
    pub status: Status,
    pub reason: Option<Reason>,
    pub created_at: u64,
    /// The same as `created_at`.
    pub created: u64,
    pub updated: u64,
    #[serde(flatten)]
    pub terms: Terms,
    pub memo: Option<String>,
    /// The rail of the quote.
    pub planned_rail: String,
    /// The provider (rail) that processes the payment, or that was tried last.
    pub actual_rail: String,
    /// The rails that were tried, in order.
    pub attempts: Vec<Attempt>,
    /// The page on which to pay a pending deposit.
    pub checkout_url: Option<String>,
    /// The time until which a deposit can be paid.
    pub expires_at: Option<u64>,
    /// The same as `expires_at`.
    pub expires: Option<u64>,
    /// The provider's latest explanation. For staff only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub provider_message: Option<String>,
    /// Reversals, refunds and chargebacks since the payment ended, and debts collected, oldest first.
    #[schema(required = false)]
    pub steps: Vec<ExternalPaymentStep>,
    /// What the customer still owes after a step that the balance did not cover, in minor units.
    #[schema(required = false)]
    pub owed_minor: u64,
    /// Staff only: the provider's charge, in minor units of `receive_currency`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub charge_minor: Option<u64>,
    /// Staff only: the provider's commission to the bank, in minor units of `receive_currency`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commission_minor: Option<u64>,
}

/// One attempt to make the payment through a provider (rail).
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = ExternalPaymentAttempt)]
pub struct Attempt {
    pub rail: String,
    /// The reference by which the rail knows the payment.
    pub reference: String,
    pub failure: Option<Reason>,
}

/// A page of external payments, newest first.
#[derive(Debug, Serialize, ToSchema)]
pub struct ExternalPayments {
    pub payments: Vec<ExternalPayment>,
    /// The cursor to pass as `after` for the next page.
    pub next: Option<String>,
}

#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub struct ExternalPaymentFilter {
    pub account: Option<String>,
    #[param(inline)]
    pub status: Option<Status>,
    /// The pagination cursor: the `next` value of the previous page.
    pub after: Option<String>,
    /// The page size, from 1 to 100. Defaults to 20.
    pub limit: Option<usize>,
}

/// The outcome of a payment under review, as staff have established it with the provider.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ExternalPaymentResolution)]
pub struct Resolution {
    /// `succeeded` or `failed`.
    pub outcome: Status,
}
