//! Operational data of payment providers (rails) and plugins: which are disabled, outages,
//! reconciliation results and the plugin log.

use super::collections::Collection;
use super::rows::SqlStatement;
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_gateway_types::dto::rails::{PluginRun, Reconciliation};
use serde::{Deserialize, Serialize};

/// The payment providers and plugins that staff have disabled.
pub const DISABLED: Collection<Component> = Collection::of("disabled component");
/// Every bank that is or was a member, and whether it still is.
pub const MEMBERSHIPS: Collection<(u16, bool)> = Collection::of("membership");
/// The flows whose latest submissions have failed, keyed by [`Flow::key`].
pub const OUTAGES: Collection<Outage> = Collection::of("rail outage");
/// Results of reconciling payments with each provider's records, keyed by day and provider.
pub const RECONCILIATIONS: Collection<Reconciliation> = Collection::of("reconciliation");
/// The plugin executions for each payment, keyed by time and payment, with the payment as the
/// secondary key.
pub const PLUGIN_LOG: Collection<Vec<PluginRun>> = Collection::of("plugin log");

/// A rail's payments in one direction and currency. A provider can refuse one flow and serve the
/// others.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Flow {
    pub rail: String,
    pub is_inbound: bool,
    pub currency: String,
}

impl Flow {
    pub fn new(rail: &str, is_inbound: bool, currency: &str) -> Self {
        Self { rail: rail.to_owned(), is_inbound, currency: currency.to_owned() }
    }

    pub fn key(&self) -> Vec<u8> {
        format!("{} {} {}", self.rail, self.currency, u8::from(self.is_inbound)).into_bytes()
    }
}

/// The consecutive failures of a flow.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outage {
    pub flow: Flow,
    pub failures: u32,
    /// The provider's words about the latest failure, without personal data.
    pub cause: String,
    /// Unix time of the latest failure or trial.
    pub tried_at: u64,
    /// The outgoing payment that failed, or was tried, last.
    pub payment: Option<ExternalPaymentId>,
}

/// The accepted exchange rates, keyed by [`AcceptedRate::key`].
pub const ACCEPTED_RATES: Collection<AcceptedRate> = Collection::of("accepted rate");

/// The rate of one currency against which later rates are checked. It is stored in the journal, so
/// its fields must not change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct AcceptedRate {
    pub base: String,
    pub currency: String,
    /// Units of `currency` per one `base`.
    pub mid: String,
    /// The rate in force at `opened_at`, from which a day's moves add up.
    pub opening: String,
    pub opened_at: u64,
    /// The `opening` of the day before `opened_at`.
    pub previous_opening: String,
    /// False if the journal could not take the record, so that only the database has it.
    pub is_journalled: bool,
}

impl AcceptedRate {
    pub fn key(&self) -> Vec<u8> {
        format!("{} {}", self.base, self.currency).into_bytes()
    }

    pub fn store_stmts(&self) -> Result<Vec<SqlStatement>, StoreError> {
        let key = self.key();
        Ok(vec![ACCEPTED_RATES.forgetting(&key), ACCEPTED_RATES.adding(&key, None, self)?])
    }
}

/// A rail or plugin, by name. It is stored in the journal, so variants may only be appended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub enum Component {
    Rail(String),
    Plugin(String),
}

impl Component {
    pub fn toggle_stmt(&self, is_on: bool) -> Result<SqlStatement, StoreError> {
        let key = hundi_ledger::codec::encode(self);
        if is_on { Ok(DISABLED.forgetting(&key)) } else { DISABLED.adding(&key, None, self) }
    }
}
