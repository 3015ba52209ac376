//! Operational data of payment providers (rails) and plugins: which are disabled, reconciliation
//! results and the plugin log.

use super::collections::Collection;
use super::rows::SqlStatement;
use crate::dto::rails::{PluginRun, Reconciliation};
use crate::storage::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

/// The payment providers and plugins that staff have disabled.
pub(crate) const DISABLED: Collection<Component> = Collection::of("disabled component");
/// Results of reconciling payments with each provider's records, keyed by day and provider.
pub(crate) const RECONCILIATIONS: Collection<Reconciliation> = Collection::of("reconciliation");
/// The plugin executions for each payment, keyed by time and payment, with the payment as the
/// secondary key.
pub(crate) const PLUGIN_LOG: Collection<Vec<PluginRun>> = Collection::of("plugin log");

/// A rail or plugin, by name. It is stored in the journal, so variants may only be appended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub(crate) enum Component {
    Rail(String),
    Plugin(String),
}

impl Component {
    pub(crate) fn toggle_stmt(&self, is_on: bool) -> Result<SqlStatement, StoreError> {
        let key = hundi_ledger::codec::encode(self);
        if is_on { Ok(DISABLED.forgetting(&key)) } else { DISABLED.adding(&key, None, self) }
    }
}
