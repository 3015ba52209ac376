//! Labels that a customer adds to statement lines: tags and tax treatment.

use super::collections::Collection;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Statement labels, keyed by their `key`. The secondary key is the labelling customer's account
/// or, for another customer's lines read under a consent, that consent. Deleting either deletes the
/// labels.
pub const LABELS: Collection<StoredLabel> = Collection::of("statement-label");

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredLabel {
    pub key: [u8; 16],
    pub label: LineLabel,
}

/// A reader's annotations of a payment and its refunds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LineLabel {
    pub tags: Vec<String>,
    /// Overrides how the business view counts the payment.
    pub treatment: Option<TaxTreatment>,
    /// Overrides the business's GST rate, in hundredths of a percent.
    pub gst_rate_bp: Option<u16>,
    /// The buyer's two-digit GST state code. Defaults to the state of the business.
    pub place_of_supply: Option<String>,
}

/// How a payment is treated in the business view and in the GSTR-1 (Indian sales tax) return.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum TaxTreatment {
    /// A sale to a consumer, or an expense.
    Business,
    /// A sale that is reported by invoice (B2B or B2CL), and so left out of the GSTR-1 file.
    Invoiced,
    /// Neither a sale nor an expense.
    Personal,
}
