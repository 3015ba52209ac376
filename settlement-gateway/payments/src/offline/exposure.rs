//! Offline exposure: the total that devices can still spend offline, per currency.

use crate::accounts::trial_balance::saturating_i64;
use hundi_gateway_service::command::{Call, Command, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::base::bounds::RENEWAL_BATCH_SIZE;
use hundi_gateway_types::dto::grants::OfflineExposure;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use std::collections::BTreeMap;

pub fn commands() -> Vec<Command> {
    vec![read("/v1/promises", "Get total offline exposure by currency", show).scopes(&[Read])]
}

/// Sums the exposure in batches of devices, so that other requests are not blocked.
async fn show(Call { app, .. }: Call) -> Result<OfflineExposure, Problem> {
    let (mut sums, mut from) = (BTreeMap::<_, i128>::new(), 0);
    loop {
        let some = from..from + RENEWAL_BATCH_SIZE;
        from = some.end;
        let now = app.clock.now();
        let found = app.bank.ask(move |bank| bank.promisable(some, now)).await?;
        let Some(found) = found else { break };
        for (currency, exposure) in found {
            *sums.entry(currency).or_default() += exposure;
        }
    }
    let currencies =
        sums.into_iter().map(|(currency, exposure)| (currency.code(), saturating_i64(exposure)));
    Ok(OfflineExposure { currencies: currencies.collect() })
}
