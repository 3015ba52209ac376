//! Migration of the state that earlier wallet pages kept in the browser's storage.

use super::{funds, lines, submissions, update};
use crate::Refusal;
use crate::flow::Host;
use hundi_api::Done;
use hundi_api::app::{WalletError, WalletImport};

/// The most lines in one request, which keeps its batch within the store's limit.
const LINES_MAX: usize = 1_000;

/// Stores what the device does not have yet (`POST /v1/wallet/import`).
pub(super) async fn import(host: Host, state: WalletImport) -> Result<Done, WalletError> {
    if state.payments.len() > LINES_MAX || state.payments.iter().any(|it| !it["id"].is_string()) {
        return Err(
            Refusal::input(format!("send up to {LINES_MAX} payments, each with an id")).into()
        );
    }
    let imported = update(&host, move |device, batch| {
        for submission in &state.submissions {
            if submissions::get(device.engine, &submission.key).is_none() {
                submissions::store(batch, submission)?;
            }
        }
        if let Some(last_known) = state.last_known {
            funds::import(device.engine, batch, last_known);
        }
        for line in &state.payments {
            if line["is_receipt"] == true {
                let paid = [lines::time(line), line["amount_minor"].as_u64().unwrap_or(0)];
                lines::mark_receipt(device.engine, batch, lines::id(line), paid);
            }
            if lines::get(device.engine, lines::id(line)).is_none() {
                lines::store(batch, line);
            }
        }
        Ok(Done {})
    });
    Ok(imported.await?)
}
