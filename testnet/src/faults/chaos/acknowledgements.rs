//! Records every acknowledgement outside the processes under test, as the reference for checking
//! their data after a fault.

use super::load::{Acknowledged, DeviceResponses, GatewayResponses};
use super::report::Results;
use crate::town::responses::Row;
use crate::town::world::World;
use anyhow::Result;
use hundi_node::client::ClientError;
use hundi_people::Made;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};

/// Number of payments from before the previous fault that are rechecked at the bank after each
/// restart. The final check covers all payments.
const EARLIER_ENTRIES_CHECKED: usize = 32;

/// All writes acknowledged so far, and the requests that went unanswered.
#[derive(Debug, Default)]
pub(super) struct AcknowledgementLog {
    /// Acknowledged payments between devices.
    pub(super) paid: Vec<Acknowledged>,
    /// IDs of payments that a device persisted but never acknowledged.
    pub(super) unacknowledged: BTreeSet<String>,
    /// Payments that the gateway acknowledged as settled.
    pub(super) settled: Vec<Made>,
    /// Payments submitted to the gateway that got no response.
    pub(super) unanswered: Vec<Made>,
}

#[derive(Deserialize)]
struct EntryAtBank {
    outcome: Option<String>,
}

/// A device's payment history, keyed by payment ID.
pub(super) type History = BTreeMap<String, Row>;

impl AcknowledgementLog {
    /// Records the responses that the load clients received around one injected fault.
    pub(super) fn record_round(&mut self, paid: &[DeviceResponses], handed_in: &GatewayResponses) {
        self.paid.extend(paid.iter().flat_map(|one| one.acknowledged.iter().cloned()));
        self.settled.extend(handed_in.acknowledged.iter().cloned());
        let unanswered = handed_in.unanswered.iter().flat_map(|(_, batch)| batch.iter().cloned());
        self.unanswered.extend(unanswered);
    }

    /// Checks that a device's history has every payment it acknowledged. Returns the number of
    /// newly found payments that it persisted without acknowledging.
    pub(super) fn check_device(
        &mut self,
        world: &World,
        device: usize,
        facts: &mut Results,
    ) -> Result<usize> {
        let rows = history(world, device)?;
        for one in &self.paid {
            let row = rows.get(&one.id);
            if one.payer == device {
                let kept = row.is_some_and(|row| {
                    row.direction == "out" && (!one.received || is_confirmed(&row.state))
                });
                facts.expect_kept(kept, &format!("payment {} at its payer", one.id));
            }
            if one.payee == device && one.received {
                let kept = row.is_some_and(|row| row.direction == "in" && is_confirmed(&row.state));
                facts.expect_kept(kept, &format!("payment {} at its payee", one.id));
            }
        }
        let status = world.devices[device].status()?;
        let sound = !status.stopped && status.proofs.is_empty();
        facts.expect_no_contradiction(sound, &format!("device {device}: {status:?}"));
        let known: BTreeSet<&str> = self.paid.iter().map(|one| one.id.as_str()).collect();
        let new = |row: &&Row| {
            let known = known.contains(row.id.as_str()) || self.unacknowledged.contains(&row.id);
            row.direction == "out" && !known
        };
        let new: Vec<String> = rows.values().filter(new).map(|row| row.id.clone()).collect();
        let count = new.len();
        self.unacknowledged.extend(new);
        Ok(count)
    }

    /// Checks that the most recently acknowledged payments are still settled at the gateway.
    pub(super) fn check_gateway(
        &self,
        world: &World,
        round: usize,
        facts: &mut Results,
    ) -> Result<()> {
        for entry in self.settled.iter().rev().take(round + EARLIER_ENTRIES_CHECKED) {
            let kept = is_settled_at_bank(world, entry)?;
            facts.expect_kept(kept, &format!("entry {} at the bank", entry.id));
        }
        Ok(())
    }
}

/// Returns whether the bank has settled a payment.
pub(super) fn is_settled_at_bank(world: &World, entry: &Made) -> Result<bool> {
    match world.gateway.client().get::<EntryAtBank>(&format!("/v1/entries/{}", entry.id)) {
        Ok(found) => Ok(found.outcome.as_deref() == Some("settled")),
        Err(ClientError::Refused { status: 404, .. }) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

/// Fetches a device's payment history.
pub(super) fn history(world: &World, device: usize) -> Result<History> {
    let rows = world.devices[device].history()?.payments;
    Ok(rows.into_iter().map(|row| (row.id.clone(), row)).collect())
}

fn is_confirmed(state: &str) -> bool {
    matches!(state, "received" | "settled")
}
