//! Types for payment providers (rails) and their services, reconciliation, exchange rates, QR codes
//! and plugins.

use super::external::Status;
use super::rail_cases::RailCaseType;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// The rails of a bank.
#[derive(Debug, Serialize, ToSchema)]
pub struct Rails {
    /// The bank's payment providers (rails), in order of preference.
    pub rails: Vec<Rail>,
    /// The currencies that can be exchanged. Empty if the bank offers no exchange.
    pub exchange_currencies: Vec<String>,
    pub can_verify_phone: bool,
    /// Why this gateway's last text message was not sent. For staff only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sms_error: Option<String>,
}

/// A way to move money.
#[derive(Debug, Serialize, ToSchema)]
pub struct Rail {
    pub name: String,
    /// Its name for customers.
    pub title: String,
    /// `books`, `clearing`, `flutterwave`, `vtpass` or `connector`.
    pub provider: String,
    pub status: RailStatus,
    pub tariffs: Vec<Tariff>,
    /// Whether customers can create merchant codes of its QR schemes.
    pub issues_codes: bool,
    /// The cause of the current failures. For staff only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_error: Option<String>,
    /// The tariffs of the rails file that are not offered, each with the cause. For staff only.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ignored_tariffs: Vec<String>,
    /// The settings of the rails file that are probably mistakes. For staff only.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// What to check before resuming a rail that is down. For staff only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_step: Option<String>,
}

/// A rail's health, as the responding gateway sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum RailStatus {
    Up,
    /// The last call failed. Customers also see this while only some tariffs are unavailable.
    Degraded,
    /// The provider keeps failing or refuses the bank's payments, or the bank is stopped.
    Down,
    /// Staff have switched it off.
    Off,
}

/// The fee of one service in one currency, for a range of amounts. A fee in bands has one tariff per
/// band. Amounts are in minor units.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct Tariff {
    /// `deposit`, `withdrawal`, `airtime`, `transfer`, `refund`, or a QR scheme such as `duitnow`.
    pub service: String,
    pub currency: String,
    /// If set, the tariff applies only to codes that this e-wallet scans.
    pub wallet: Option<String>,
    pub min_minor: u64,
    pub max_minor: Option<u64>,
    pub fee_minor: u64,
    /// An additional fee, in hundredths of a percent of the amount.
    pub fee_basis_points: u16,
    pub fee_max_minor: Option<u64>,
    /// Whether the rail takes new payments under this tariff now.
    pub is_available: bool,
}

impl Tariff {
    /// Returns a tariff without fees or limits.
    pub fn free(service: &str, currency: String) -> Self {
        Self {
            service: service.to_owned(),
            currency,
            wallet: None,
            min_minor: 1,
            max_minor: None,
            fee_minor: 0,
            fee_basis_points: 0,
            fee_max_minor: None,
            is_available: true,
        }
    }

    /// Returns how far an amount lies outside this tariff's range, or 0 if it is inside.
    pub fn distance(&self, minor: u64) -> u64 {
        let above = self.max_minor.map_or(0, |max| minor.saturating_sub(max));
        above.max(self.min_minor.saturating_sub(minor))
    }

    /// Returns the fee for an amount in minor units, rounded half up.
    pub fn fee(&self, minor: u64) -> u64 {
        let share = (u128::from(minor) * u128::from(self.fee_basis_points) + 5_000) / 10_000;
        let fee = self.fee_minor.saturating_add(u64::try_from(share).unwrap_or(u64::MAX));
        fee.min(self.fee_max_minor.unwrap_or(u64::MAX))
    }
}

#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub struct CatalogueQuery {
    /// The account whose currency applies. Defaults to the primary account.
    pub account: Option<String>,
}

/// The banks to which a customer can withdraw, by name.
#[derive(Debug, Serialize, ToSchema)]
pub struct PayoutBanks {
    pub banks: Vec<PayoutBank>,
}

#[derive(Debug, Serialize, ToSchema)]
pub struct PayoutBank {
    pub code: String,
    pub name: String,
    /// Whether it is a member of this bank's network, whose customers are also found by phone number.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_member: bool,
}

/// The mobile networks' airtime and data services.
#[derive(Debug, Serialize, ToSchema)]
pub struct AirtimeServices {
    pub currency: String,
    pub services: Vec<AirtimeService>,
}

#[derive(Debug, Serialize, ToSchema)]
pub struct AirtimeService {
    pub id: String,
    pub name: String,
    pub min_minor: Option<u64>,
    pub max_minor: Option<u64>,
    /// The data plans. Empty for airtime.
    pub products: Vec<DataPlan>,
}

#[derive(Debug, Serialize, ToSchema)]
pub struct DataPlan {
    pub id: String,
    pub name: String,
    pub price_minor: u64,
}

/// The scanned text of another system's QR code.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ReadMerchantCode {
    pub code: String,
}

/// The contents of an EMVCo merchant code, UPI link or Thai bill barcode.
#[derive(Debug, Serialize, ToSchema)]
pub struct ScannedMerchantCode {
    /// Such as `duitnow`.
    pub scheme: String,
    /// Such as `DuitNow`.
    pub scheme_name: String,
    pub merchant_id: String,
    /// The name in the code, which nobody has verified.
    pub name: String,
    pub city: String,
    pub currency: String,
    pub amount_minor: Option<u64>,
    pub is_amount_editable: bool,
    pub note: Option<String>,
    /// The least amount that the payer may enter.
    pub min_minor: Option<u64>,
    /// Whether a quote may have `tip_minor`.
    pub takes_tip: bool,
    /// The merchant's fixed convenience fee, which a quote adds to the amount.
    pub convenience_fee_minor: Option<u64>,
    /// The merchant's convenience fee, in hundredths of a percent of the amount.
    pub convenience_fee_basis_points: Option<u32>,
    /// The bill number or transaction reference.
    pub reference: Option<String>,
    /// Whether the code is for one payment.
    pub is_single_use: bool,
    /// The last second in which the code is valid.
    pub expires_at: Option<u64>,
    /// The payer's details that the code asks for, such as `mobile_number`. No rail can send them.
    pub required_data: Vec<String>,
    /// Whether the bank has a rail for it, and it has no `required_data`.
    pub is_payable: bool,
}

/// A request for a code by which other systems' users pay an account.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewMerchantCode {
    /// `duitnow`, `paynow`, `bharatqr`, `upi`, `tng` or `boost`.
    pub scheme: String,
    /// Defaults to the primary account.
    pub account: Option<String>,
    pub amount_minor: Option<u64>,
    /// A bill number.
    pub reference: Option<String>,
    /// Makes the code for one payment. It needs `amount_minor`, and gets a random `reference` if it
    /// has none.
    #[serde(default)]
    pub is_single_use: bool,
}

/// A merchant code. Unless it is single-use, it can be paid any number of times.
#[derive(Debug, Serialize, ToSchema)]
pub struct MerchantCodeImages {
    pub code: String,
    pub svg: String,
    pub png_base64: String,
}

/// The exchange rates that the responding gateway has loaded.
#[derive(Debug, Default, Serialize, ToSchema)]
pub struct ExchangeRates {
    /// Whether exchange can be quoted now.
    pub is_available: bool,
    pub published: Option<u64>,
    /// The time from which the rates are too old.
    pub stale_at: Option<u64>,
    pub markup_basis_points: u16,
    pub rates: Vec<ExchangeRate>,
    /// The reason why the source was not loaded, or is unusable. For staff only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// Rates that stop conversions until they are corrected or accepted. For staff only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub held: Option<HeldRates>,
    /// Probable mistakes in the source that do not stop conversions. For staff only.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// The accounts from which the bank sells each currency. For staff only.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub accounts: Vec<ExchangeAccount>,
}

/// Units of `to` per unit of `from`.
#[derive(Debug, Serialize, ToSchema)]
pub struct ExchangeRate {
    pub from: String,
    pub to: String,
    pub mid: String,
    /// The rate after the mark-up.
    pub rate: String,
    /// `mid` with its direction, such as `1 USD = 1,450 NGN`.
    pub mid_text: String,
    /// `rate` with its direction.
    pub rate_text: String,
}

/// The source's rates, which are implausible or have moved far.
#[derive(Debug, Serialize, ToSchema)]
pub struct HeldRates {
    /// Every rate, such as `1 USD = 1,450 NGN`. Send them to `POST /v1/rates/accept`.
    pub rates: Vec<String>,
    /// Identifies `rates` on the command line.
    pub checksum: String,
    /// The reasons why they are held.
    pub warnings: Vec<String>,
}

/// The held rates that staff have checked.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AcceptRates {
    /// `held.rates` of `GET /v1/rates`, unchanged.
    pub rates: Vec<String>,
}

#[derive(Debug, Serialize, ToSchema)]
pub struct ExchangeAccount {
    pub currency: String,
    pub account: String,
    pub balance_minor: u64,
}

/// The comparison of one day's payments with a rail's records.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = RailReconciliation)]
pub struct Reconciliation {
    pub day: String,
    pub rail: String,
    /// The time of the comparison.
    pub at: u64,
    /// The number of references compared.
    pub checked: u64,
    /// The number of refunds and chargebacks that the provider lists. Null if it was not asked.
    pub returns: Option<u64>,
    /// The differences whose cases are open.
    pub differences: Vec<Difference>,
    /// The reason why the comparison is incomplete.
    pub error: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = RailDifference)]
pub struct Difference {
    #[serde(rename = "type")]
    pub kind: DifferenceKind,
    pub reference: String,
    /// The external payment's ID.
    pub payment: Option<String>,
    pub status: Option<Status>,
    pub bank_currency: Option<String>,
    pub bank_minor: Option<u64>,
    pub provider_currency: Option<String>,
    pub provider_minor: Option<u64>,
    /// The merchant ID of an incoming payment.
    pub payee: Option<String>,
    /// The ID of its rail case.
    pub case: Option<String>,
    /// The type of its rail case, which is more precise than `type`.
    pub case_type: Option<RailCaseType>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = RailDifferenceType)]
pub enum DifferenceKind {
    /// The rail has a payment that the bank does not know.
    UnknownToBank,
    /// The rail has paid, and the bank has not booked it.
    PaidAtProviderOnly,
    /// The bank has booked it, and the rail has not paid, or has reversed it.
    PaidAtBankOnly,
    /// The amounts or currencies differ.
    Amount,
    /// The rail has paid or collected more than once.
    Duplicate,
    /// The payment is under review, or a chargeback or refund is undecided.
    Unresolved,
}

/// Reconciliations, newest first.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = RailReconciliations)]
pub struct Reconciliations {
    pub reconciliations: Vec<Reconciliation>,
}

#[derive(Debug, Deserialize, IntoParams, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ReconciliationDay {
    /// A business day, such as `2026-12-27`. Defaults to yesterday, or to all recent days in a list.
    /// A new reconciliation also takes `today`.
    pub day: Option<String>,
}

/// The plugins, in the order in which they run.
#[derive(Debug, Serialize, ToSchema)]
pub struct Plugins {
    pub plugins: Vec<Plugin>,
}

#[derive(Debug, Serialize, ToSchema)]
pub struct Plugin {
    pub name: String,
    pub is_enabled: bool,
    pub is_builtin: bool,
    /// Whether the plugin also checks payments between the bank's own customers.
    pub screens_internal: bool,
    pub timeout_ms: Option<u64>,
    pub on_failure: Option<Decision>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = PluginDecision)]
pub enum Decision {
    Allow,
    Deny,
}

/// One execution of a plugin.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PluginRun {
    pub plugin: String,
    /// The ID of the payment, which does not exist if it was refused.
    pub payment: String,
    pub at: u64,
    pub duration_micros: u64,
    pub result: PluginResult,
    pub detail: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum PluginResult {
    Allowed,
    Denied,
    /// The plugin is switched off, or had nothing to do.
    Skipped,
    /// The plugin failed or timed out, and its `on_failure` setting decided the payment.
    Error,
}

/// A page of the plugin log: newest payment first, and its plugins in order.
#[derive(Debug, Serialize, ToSchema)]
pub struct PluginRuns {
    pub runs: Vec<PluginRun>,
    /// The cursor to pass as `after` for the next page.
    pub next: Option<String>,
}

#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub struct PluginRunFilter {
    pub payment: Option<String>,
    pub plugin: Option<String>,
    #[param(inline)]
    pub result: Option<PluginResult>,
}

/// The verification of a customer's phone number.
#[derive(Debug, Serialize, ToSchema)]
pub struct PhoneVerification {
    pub phone: Option<String>,
    /// The time at which this number was verified.
    pub verified: Option<u64>,
    /// The time until which the last code is valid.
    pub code_expires: Option<u64>,
}

#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PhoneCode {
    /// The six digits from the text message.
    pub code: String,
}
