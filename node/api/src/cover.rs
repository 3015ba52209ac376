//! Shop cover: the bank's guarantee for a device's offline sales, and claims under it.

use crate::payment::{self, PaymentStatus};
use crate::wallet::Payment;
use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// The device's cover (`GET /v1/cover`). Without one, all amounts are zero.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct CoverStatus {
    /// Whether new sales can be guaranteed.
    pub active: bool,
    /// ISO 4217 currency code; null if the device never had cover.
    pub currency: Option<String>,
    /// The most that the bank guarantees in total.
    pub ceiling_minor: u64,
    /// The most that it guarantees for one paying device.
    pub per_payer_minor: u64,
    /// The part of the ceiling that guaranteed sales hold until they settle.
    pub pending_minor: u64,
    /// The part that the bank has paid on claims, and has not recovered from the payers.
    pub used_minor: u64,
    /// The part that is left for new sales.
    pub left_minor: u64,
    /// The largest sale to a new customer that would be guaranteed now.
    pub next_sale_minor: u64,
    /// Time after which new sales are not guaranteed, in Unix seconds. Contact with the bank renews it.
    pub accept_until: Option<u64>,
    /// Time by which the device must reach the bank to claim a new sale, in Unix seconds.
    pub present_by: Option<u64>,
    /// The number of claims that wait for contact with the bank.
    pub claims_due: u64,
    /// Whether the device refuses sales that are not guaranteed.
    pub guaranteed_only: bool,
    /// The most that the bank offers to lend, so that guaranteed sales can be spent offline.
    #[serde(default)]
    pub advance_offered_minor: u64,
    /// The most that the owner has agreed to borrow. The lower of the two amounts applies.
    #[serde(default)]
    pub advance_minor: u64,
    /// Whether the bank has yet to confirm the owner's last decision.
    #[serde(default)]
    pub advance_pending: bool,
    /// Whether the offer has ended, while the owner has yet to repay what was lent.
    #[serde(default)]
    pub advance_withdrawn: bool,
    /// Whether the bank has marked the account as a village agent.
    #[serde(default)]
    pub agent: bool,
}

/// Changes the device's cover (`POST /v1/cover`). Give one of the fields.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct CoverChange {
    /// Whether to refuse sales that are not guaranteed.
    #[serde(default)]
    pub guaranteed_only: Option<bool>,
    /// The most that the owner agrees to borrow as an advance. Zero withdraws her consent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advance_minor: Option<u64>,
    /// The bank's response to a [`CoverRequest`] that the caller has sent for the device.
    #[serde(default)]
    pub response: Option<CoverResponse>,
}

/// The device's next request to its bank (`GET /v1/cover/request`). A device needs it only if
/// mail cannot reach the bank.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct CoverRequest {
    /// The `about` of a signed query to the bank's `/v1/account/cover`.
    pub about: String,
    /// Whether a claim is waiting, or the bank has announced another cover.
    pub due: bool,
}

/// One payment's guarantee and shortfall.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct PaymentCover {
    /// Whether this device's bank guarantees the incoming payment.
    #[serde(default)]
    pub guaranteed: bool,
    /// For a guaranteed payment, the time by which this device must reach the bank, in Unix seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub present_by: Option<u64>,
    /// If it did not settle by itself: `due`, `paid`, or the code of the bank's refusal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub claim_status: Option<String>,
    /// The total of a multi-part payment's failed parts, which `amount_minor` leaves out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shortfall_minor: Option<u64>,
    /// When the payer signed it, by their clock, if that was over an hour before it arrived.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signed_at: Option<u64>,
    /// Whether this is a refund that waits for money on the refunder's account, or has failed for
    /// lack of it.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub needs_funds: bool,
    /// Present if the payment is an exchange of cash with a village agent, and so neither a sale nor
    /// spending.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "describe", schema(inline))]
    pub cash: Option<Cash>,
}

/// The direction of cash, as the agent's customer sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum Cash {
    /// She pays the agent, who gives her cash.
    Out,
    /// She gives cash to the agent, who pays her.
    In,
}

/// A [`Payment`] with its cover, as the API returns it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CoveredPayment {
    /// The payment.
    #[serde(flatten)]
    pub payment: Payment,
    /// Its cover.
    #[serde(flatten)]
    pub cover: PaymentCover,
    /// The same as `payment_status`, because a device lists whole payments.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<PaymentStatus>,
    /// The whole payment. Absent for limit requests, closes and recalls.
    #[serde(flatten)]
    pub whole: Option<payment::Payment>,
}

impl CoveredPayment {
    /// Joins the two.
    pub fn new(payment: Payment, cover: PaymentCover) -> Self {
        Self { payment, cover, status: None, whole: None }
    }
}

/// A page of payment history (`GET /v1/history`).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "describe", schema(as = History))]
pub struct CoveredHistory {
    /// Newest first.
    pub payments: Vec<CoveredPayment>,
    /// Cursor for the next page; absent on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// The `about` of a signed query to `/v1/account/cover`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CoverQuery {
    /// The signed cover that the device holds, in Base64.
    #[serde(default)]
    pub cover: String,
    /// For each claim, the entry and the device's receipt, as items in Base64.
    #[serde(default)]
    pub claims: Vec<[String; 2]>,
}

/// The response to a [`CoverQuery`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct CoverResponse {
    /// The signed cover after these claims, in Base64; null if the device never had one.
    pub cover: Option<String>,
    /// One answer per claim, in order.
    pub claims: Vec<ClaimAnswer>,
}

/// The bank's answer to one claim.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "describe", derive(utoipa::ToSchema))]
pub struct ClaimAnswer {
    /// The entry's ID; null if it cannot be read.
    pub payment: Option<String>,
    /// `paid`, or the code of the refusal.
    pub code: String,
    /// The cause of a refusal, and the next step.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
}

/// Generated clients depend on the schema's name, and on its being a plain object.
#[cfg(feature = "describe")]
mod schema {
    use super::{CoveredPayment, Payment, PaymentCover, PaymentStatus, payment};
    use utoipa::openapi::{Ref, RefOr, Schema};
    use utoipa::{PartialSchema, ToSchema};

    impl PartialSchema for CoveredPayment {
        fn schema() -> RefOr<Schema> {
            let mut schema = Payment::schema();
            if let RefOr::T(Schema::Object(all)) = &mut schema {
                for more in [PaymentCover::schema(), payment::Payment::schema()] {
                    if let RefOr::T(Schema::Object(more)) = more {
                        all.properties.extend(more.properties);
                    }
                }
                let status = Ref::from_schema_name(PaymentStatus::name());
                all.properties.insert("status".to_owned(), status.into());
            }
            schema
        }
    }

    impl ToSchema for CoveredPayment {
        fn name() -> std::borrow::Cow<'static, str> {
            Payment::name()
        }

        fn schemas(schemas: &mut Vec<(String, RefOr<Schema>)>) {
            payment::Payment::schemas(schemas);
        }
    }
}
