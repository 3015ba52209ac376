//! Interbank clearing: signed batches of payments, and the balances between banks.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// A list of exported or imported clearing batches.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Clearings {
    /// A summary of each batch.
    pub clearings: Vec<Clearing>,
    /// The number of refused sales that travel with them, to be paid back by the payee's bank.
    #[serde(default)]
    pub refusals: usize,
}

/// A clearing batch: interbank payments signed by the debtor bank.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Clearing {
    /// The debtor bank's number.
    pub from: u16,
    /// The creditor bank's number.
    pub to: u16,
    /// The sequence number among batches from this debtor to this creditor.
    pub number: u32,
    /// The number of payments in the batch.
    pub payments: usize,
    /// The currency code, such as `INR`.
    pub currency: String,
    /// The total owed for the batch, in minor units.
    pub amount_minor: i64,
    /// Whether the batch is a duplicate, so importing it has no effect.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub known: bool,
}

/// This bank's positions with all other banks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OtherBanks {
    /// The other banks in the network.
    pub banks: Vec<OtherBank>,
}

/// Another bank in the network, and this bank's position with it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OtherBank {
    /// The bank's number.
    pub bank: u16,
    /// The bank's name.
    pub name: String,
    /// The amounts payable and receivable, by currency.
    pub dues: BTreeMap<String, Due>,
}

/// The amounts that two banks owe each other in one currency.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Due {
    /// The amount payable to the other bank, in minor units.
    pub owed_minor: i64,
    /// The part of the debt (`owed_minor`) not yet reported to the other bank in a clearing batch.
    pub untold_minor: i64,
    /// The amount receivable from the other bank, in minor units.
    pub owes_minor: i64,
}

/// A preview of another bank's clearing file, uploaded but not yet imported.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = ReadClearings)]
pub struct ClearingsPreview {
    /// The upload ID to pass to `POST /v1/clearings/take`.
    pub file: String,
    /// The clearing batches in the file.
    pub clearings: Vec<Clearing>,
}

/// A request to import an uploaded clearing file.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = TakeClearings)]
pub struct ImportClearings {
    /// The upload ID returned by `POST /v1/clearings/read`.
    pub file: String,
}
