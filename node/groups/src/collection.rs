//! The state of a bill's escrow hold. Wallets copy it from the bank into the document, so that all
//! members compute the same balances, even offline.

use crate::document::Document;
use serde::{Deserialize, Serialize};
use serde_json::json;

/// The state of one attempt by the bank to collect a bill's shares. When members' reports conflict,
/// the later variant wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum State {
    /// The request to collect never reached the bank.
    Absent,
    Open,
    Expired,
    Withdrawn,
    Declined,
    Paid,
}

/// The fields of the customer API's escrow hold that are the same for every party.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Collection {
    attempt: u8,
    pub(crate) state: State,
    pub(crate) to_device: Option<String>,
    pub(crate) shares: Vec<Share>,
    expires: u32,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Share {
    /// The payer's device.
    pub(crate) from: String,
    pub(crate) amount_minor: u64,
    has_declined: bool,
}

impl Collection {
    pub(crate) fn precedence(&self) -> (bool, u8, State) {
        (self.state == State::Paid, self.attempt, self.state)
    }

    pub(crate) fn is_running(&self) -> bool {
        matches!(self.state, State::Open | State::Paid)
    }

    /// Returns the document key and value for this report of a bill's collection. Each collection
    /// attempt and state has its own key, so concurrent reports never conflict.
    pub(crate) fn row(&self, bill: &str) -> (String, String) {
        (format!("b/{bill}/hold/{}-{:?}", self.attempt, self.state), json!(self).to_string())
    }
}

impl Document {
    pub(crate) fn collection(&self, bill: &str) -> Option<Collection> {
        self.scan_prefix(&format!("b/{bill}/hold/"))
            .filter_map(|(_, versions)| serde_json::from_str(&versions.last()?.text).ok())
            .max_by_key(Collection::precedence)
    }
}
