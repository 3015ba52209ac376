//! A courier's trip: a phone collects its village's payments and mail, visits its bank, and returns.

use super::action::{PATIENCE, Shared};
use super::in_parallel;
use super::nodes::Network;
use super::topology::Kind;
use crate::town::expect::wait_until;
use crate::town::responses::{Balance, Intake, Status};
use anyhow::{Result, ensure};
use hundi_api::mail::MailStatus;
use hundi_api::mesh::{Peers, Status as NodeStatus};
use std::time::{Duration, Instant};

/// How long, and for how many polls, nothing must have changed for an exchange to be over: if all
/// signs say so, and otherwise. Counting polls gives slow nodes more time.
const SETTLED: (Duration, u32) = (Duration::from_millis(400), 4);
const QUIET: (Duration, u32) = (PATIENCE, 50);

impl Shared {
    pub(super) fn send_courier(&self, phone: &str) -> Result<()> {
        let travel = |is_away| {
            self.change(|network| {
                let at = network.topology.find_phone(phone)?;
                network.topology.nodes[at].travelling = is_away;
                Ok(())
            })
        };
        let is_overdue = {
            let network = self.lock();
            let at = network.topology.find_phone(phone)?;
            network.client(network.topology.nodes[at].bank)?;
            has_expired_limit_nearby(&network, at)?
        };
        let exchange = || self.exchange(phone, is_overdue);
        exchange()?;
        let visited = travel(true).and_then(|()| exchange());
        travel(false).and(visited)?;
        exchange()
    }

    /// Waits until a courier has synchronised with all its neighbours. Digests show neither late
    /// payments nor pending renewals, so if the trip `is_overdue`, waits until no more records arrive.
    fn exchange(&self, phone: &str, is_overdue: bool) -> Result<()> {
        let (mut held, mut quiet_since, mut quiet_polls) = (None, Instant::now(), 0);
        let look = || {
            let network = self.lock();
            let at = network.topology.find_phone(phone)?;
            let (courier, neighbours) = (network.client(at)?, network.topology.neighbours(at));
            let peers = courier.get::<Peers>("/v1/peers")?.peers;
            let own: Status = courier.get("/v1/status")?;
            let is_linked =
                peers.iter().filter(|it| it.in_sync.is_some()).count() >= neighbours.len();
            // Links to the village may still be closing when the courier has left for the bank.
            let is_linked = is_linked
                && (!network.topology.nodes[at].travelling
                    || peers.iter().any(|it| it.address == "bank" && it.in_sync.is_some()));
            let mesh = courier.get::<NodeStatus>("/v1/status")?.mesh;
            let mail: MailStatus = courier.get("/v1/mail")?;
            let carried = [mesh.mail_for_bank, mesh.mail_for_devices, mail.requests_waiting];
            let records = Some((blake3::hash(&courier.read("/v1/export/volumes")?), carried));
            if records != held || !is_linked {
                (held, quiet_since, quiet_polls) = (records, Instant::now(), 0);
            }
            quiet_polls += 1;
            let has_lasted = |(time, polls)| quiet_since.elapsed() > time && quiet_polls > polls;
            let done = in_parallel(neighbours, |at| {
                let peer = network.client(at)?;
                Ok(match network.topology.nodes[at].kind {
                    // A node drops an entry once it holds the bank's answer.
                    Kind::Bank => {
                        own.entries + mesh.mail_for_bank + mail.requests_waiting == 0
                            && peer.get::<Intake>("/v1/status")?.checkpoint_due.is_none()
                    }
                    _ => peer.get::<Status>("/v1/status")?.digest == own.digest,
                })
            })?;
            Ok(is_linked
                && has_lasted(if is_overdue || done.contains(&false) { QUIET } else { SETTLED }))
        };
        ensure!(
            wait_until(look, |is_done| *is_done)?.1,
            "{phone} cannot synchronise: read its log"
        );
        Ok(())
    }
}

/// Returns whether the phone `at`, or one that it is linked to, awaits a new offline limit.
fn has_expired_limit_nearby(network: &Network, at: usize) -> Result<bool> {
    let nearby = network.topology.neighbours(at).into_iter().chain([at]);
    let payers = nearby.filter(|it| network.topology.nodes[*it].limit_minor > 0);
    let balance = |it| Ok(network.client(it)?.get::<Balance>("/v1/balance")?);
    Ok(in_parallel(payers, balance)?.iter().any(|it| it.granted_minor == 0 && !it.barred))
}
