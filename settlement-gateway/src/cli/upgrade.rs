//! Journal format upgrade: the `upgrade` command activates the newest format.

use super::holds::FROZEN_ADVICE;
use anyhow::anyhow;
use hundi_gateway_operations::dto::upgrade::Upgrade;
use hundi_gateway_types::dto::status::Status;
use hundi_journal::cover::COVER_FORMAT;
use hundi_journal::debt::DEBTS_FORMAT;
use hundi_journal::event::{AGEING_FORMAT, CARDS_FORMAT};
use hundi_node::client::{Client, ClientError, Response};
use hundi_node::command_line::{Failure, Report, paragraph};
use serde_json::json;

pub(super) fn execute(client: &Client) -> Result<Report, Failure> {
    let before: Upgrade = match client.get("/v1/upgrade") {
        Err(ClientError::Refused { status: 404, .. }) => {
            return Err(Failure::refused(anyhow!(
                "this gateway runs an older release: restart it with this one first"
            )));
        }
        answer => answer?,
    };
    let after: Response<Upgrade> = client.clone().patient().post("/v1/upgrade", &json!({}))?;
    let mut shown = match before.is_pending {
        true => format!("Journal format {} is active. Take a backup now.\n", after.format),
        false => format!("Journal format {} is already active.\n", after.format),
    };
    let Status { frozen_holds, .. } = client.get("/v1/status")?;
    if frozen_holds > 0 {
        shown += &paragraph(
            "FROZEN    ",
            &format!("holds without terms: {frozen_holds}. {FROZEN_ADVICE}"),
        );
    }
    Ok(Report::answered(shown, &after))
}

/// Returns the warning that `status` prints while an upgrade is pending.
pub(super) fn advice(upgrade: &Upgrade) -> Option<&'static str> {
    upgrade.is_pending.then_some(if upgrade.format == 1 {
        "pending: changes to vouchers, tokens, shared bills and held payments get 503. Replace all gateways, then run `hundi-gateway upgrade`"
    } else if (AGEING_FORMAT..upgrade.supported).contains(&upgrade.format) {
        "pending: a retry under a new API key pays twice. Replace all gateways, then run `hundi-gateway upgrade`"
    } else if (AGEING_FORMAT - 1..upgrade.supported).contains(&upgrade.format) {
        "pending: ended grants stay in memory, and keys cannot be retired. Replace all gateways, then run `hundi-gateway upgrade`"
    } else if (COVER_FORMAT + 1..upgrade.supported).contains(&upgrade.format) {
        "pending: wallets get no recovery codes. Replace all gateways, then run `hundi-gateway upgrade`"
    } else if (COVER_FORMAT..upgrade.supported).contains(&upgrade.format) {
        "pending: refunds from other banks are refused or count as sales. Replace all gateways, then run `hundi-gateway upgrade`"
    } else if (DEBTS_FORMAT..upgrade.supported).contains(&upgrade.format) {
        "pending: shops get no cover, and double spenders are not charged. Replace all gateways, then run `hundi-gateway upgrade`"
    } else if (DEBTS_FORMAT - 1..upgrade.supported).contains(&upgrade.format) {
        "pending: late offline payments are still rejected. Replace all gateways, then run `hundi-gateway upgrade`"
    } else if (CARDS_FORMAT..upgrade.supported).contains(&upgrade.format) {
        "pending: providers' balances, charges and reversals are not booked. Replace all gateways, then run `hundi-gateway upgrade`"
    } else if upgrade.format == CARDS_FORMAT - 1 {
        "pending: customers' names are still published to every device. Replace all gateways, then run `hundi-gateway upgrade`"
    } else if upgrade.format < upgrade.supported {
        "pending: names are still published to every device, and the features of later formats get 503. Replace all gateways, then run `hundi-gateway upgrade`"
    } else {
        "not finished: run `hundi-gateway upgrade`"
    })
}
