//! Experiment: propagation time of a payment, and of the proof of a double spend made
//! simultaneously at opposite ends of the network. It runs complete engines on static links, or on
//! brief links between moving people. No gateway is reachable, so nothing settles during the
//! measurement.

use super::graph::{Graph, Shape};
use super::random::{Purpose, derive_rng};
use super::scenario::{Fixed, Scenario};
use super::scripted::{Arrivals, ScannedRequest};
use super::world::{Phase, World};
use anyhow::{Context, Result, ensure};
use clap::ValueEnum;
use hundi_ledger::id::Hash;
use hundi_seeded::SeededRng;
use serde::Serialize;
use serde_json::json;
use std::collections::BTreeSet;

/// Time for idle links to reach their minimum traffic.
const QUIET_MINUTES: u64 = 5;
/// Period after a payment in which traffic is attributed to it.
const WINDOW_MS: u64 = 60_000;
/// Polling interval for checking whether all nodes have an item.
const POLL_MS: u64 = 5_000;
/// Timeout for an item to reach all nodes over static links.
const TIMEOUT_MS: u64 = 15 * 60_000;
/// Propagation timeout when links depend on people meeting.
const MEETING_TIMEOUT_MS: u64 = 2 * 3_600_000;
/// Share of nodes that must be reached when links depend on people meeting. Some may stay isolated
/// all day.
const MEETING_PERCENT: u64 = 99;
/// Amount of every payment, in minor units.
const AMOUNT_MINOR: u64 = 100;

/// The kind of links between phones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Links {
    /// Permanent Wi-Fi links, with lossy gossip.
    Wifi,
    /// Permanent Bluetooth links: slow, ordered and without gossip.
    Ble,
    /// Bluetooth links that last seconds, between people walking around a village.
    Meetings,
}

/// Parameters of the propagation experiment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Setting {
    /// Number of phones.
    pub nodes: u32,
    /// The kind of links between phones.
    pub links: Links,
    /// The topology of permanent links.
    pub shape: Shape,
    /// Percentage of gossip messages and connection attempts that are lost.
    pub loss_percent: u8,
    /// Number of consecutive payments to measure before the double spend.
    pub payments: u32,
}

/// Propagation times of one item.
#[derive(Clone, Debug, Default)]
pub struct Wave {
    /// Number of nodes that should receive the item.
    pub nodes: u64,
    /// Milliseconds until each reached node had the item, in ascending order.
    pub after_ms: Vec<u64>,
}

impl Wave {
    fn of(arrivals: &Arrivals, of: &BTreeSet<u32>, from_ms: u64) -> Self {
        let reached = arrivals.iter().filter(|(node, _)| of.contains(node));
        let mut after_ms: Vec<u64> =
            reached.map(|(_, at_ms)| at_ms.saturating_sub(from_ms)).collect();
        after_ms.sort_unstable();
        Self { nodes: of.len() as u64, after_ms }
    }

    /// Returns the milliseconds until `percent` of the nodes had the item, or `None` if that never
    /// happened.
    pub fn until(&self, percent: u64) -> Option<u64> {
        let rank = (self.nodes * percent).div_ceil(100).max(1) as usize;
        self.after_ms.get(rank - 1).copied()
    }
}

/// Total traffic on all links.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct Traffic {
    /// Number of frames and gossip messages, including lost ones.
    pub transmissions: u64,
    /// Total size of the transmissions.
    pub bytes: u64,
}

/// Results of the propagation experiment for one seed.
#[derive(Clone, Debug)]
pub struct Spread {
    /// Hops between the two most distant nodes, or 0 if the links are not permanent.
    pub diameter: u64,
    /// Propagation times of each payment.
    pub payments: Vec<Wave>,
    /// Propagation times of the double-spend proof to all honest phones, measured from the double
    /// spend.
    pub proof: Wave,
    /// Traffic in one idle minute.
    pub quiet: Traffic,
    /// Traffic in the minute after a payment, summed over all payments.
    pub busy: Traffic,
}

/// Runs the experiment with one seed.
///
/// # Errors
/// Fails if an invariant is violated or no payment could be made.
pub fn run(seed: u64, setting: &Setting) -> Result<Spread> {
    let mut world = World::scripted(seed, &scenario(seed, setting)?)?;
    world.distribute_bank_records();
    for site in 0..world.scenario.gateways {
        world.shut_down(site);
    }
    Experiment::new(seed, *setting, world)?.run()
}

fn scenario(seed: u64, setting: &Setting) -> Result<Scenario> {
    let parts = json!({
        "nodes": setting.nodes, "gateways": 1, "banks": 1, "minutes": 60, "payments_per_hour": 1,
        "expiry_minutes": 1_440, "claim_minutes": 10_080, "scope_bits": 0, "heals": false,
        "radio": {
            "villages": 1, "village_m": 150, "range_m": 40, "loss_percent": setting.loss_percent,
            "wifi_percent": 0, "scan_s": 30, "contact_s": 20, "links_max": 5,
        },
        "faults": {}, "adversaries": [],
    });
    Scenario::of(seed, &Fixed { parts: Some(parts), ..Fixed::default() })
}

struct Experiment {
    setting: Setting,
    world: World,
    graph: Graph,
    rng: SeededRng,
    /// Node number of the first phone. Gateways have the lower numbers.
    first: u32,
    /// The double spender's phone and its clone.
    cheats: [u32; 2],
    diameter: u64,
}

impl Experiment {
    fn new(seed: u64, setting: Setting, mut world: World) -> Result<Self> {
        let graph = Graph::new(seed, setting.shape, setting.nodes);
        let first = world.scenario.gateways;
        let (one, _) = graph.farthest(0);
        let (other, diameter) = graph.farthest(one);
        let cheats = [first + one, first + other];
        world.clone_phone(cheats[0], cheats[1])?;
        let mut rng = derive_rng(seed, Purpose::Graph);
        if setting.links == Links::Meetings {
            world.phase = Phase::Storm; // Enables movement and radio scans.
        } else {
            for [a, b] in graph.links() {
                let (gossip, latency_ms, bytes_per_s) = match setting.links {
                    Links::Wifi => (true, rng.between(2, 15), 1_000_000),
                    _ => (false, rng.between(20, 90), 20_000),
                };
                world.begin_link([first + a, first + b], gossip, latency_ms, bytes_per_s);
            }
        }
        let diameter = if setting.links == Links::Meetings { 0 } else { u64::from(diameter) };
        Ok(Self { setting, world, graph, rng, first, cheats, diameter })
    }

    fn run(mut self) -> Result<Spread> {
        self.world.run_for(QUIET_MINUTES * 60_000);
        let before = self.traffic();
        self.world.run_for(QUIET_MINUTES * 60_000);
        let quiet = self.traffic_since(before);
        let quiet = Traffic {
            transmissions: quiet.transmissions / QUIET_MINUTES,
            bytes: quiet.bytes / QUIET_MINUTES,
        };
        let mut payments = Vec::new();
        let mut busy = Traffic::default();
        for _ in 0..self.setting.payments {
            let (wave, moved) = self.measure_payment()?;
            busy.transmissions += moved.transmissions;
            busy.bytes += moved.bytes;
            payments.push(wave);
        }
        let proof = self.double_spend()?;
        Ok(Spread { diameter: self.diameter, payments, proof, quiet, busy })
    }

    fn traffic(&self) -> Traffic {
        let counters = &self.world.counters;
        let transmissions = counters.frames + counters.gossips;
        Traffic { transmissions, bytes: counters.bytes + counters.gossip_bytes }
    }

    fn traffic_since(&self, before: Traffic) -> Traffic {
        let now = self.traffic();
        Traffic {
            transmissions: now.transmissions - before.transmissions,
            bytes: now.bytes - before.bytes,
        }
    }

    /// Picks a random honest phone next to `node`.
    fn random_neighbour(&mut self, node: u32) -> Option<u32> {
        let near = match self.setting.links {
            Links::Meetings => self.world.nodes_in_range(node),
            _ => {
                let around = self.graph.neighbours_of(node - self.first);
                around.into_iter().map(|it| self.first + it).collect()
            }
        };
        let near: Vec<u32> =
            near.into_iter().filter(|it| *it >= self.first && !self.cheats.contains(it)).collect();
        self.rng.pick(&near)
    }

    /// Has a random honest phone pay a neighbour, and measures propagation and traffic.
    fn measure_payment(&mut self) -> Result<(Wave, Traffic)> {
        for _ in 0..100 {
            let payer = self.first + self.rng.below(u64::from(self.setting.nodes)) as u32;
            let payee = self.random_neighbour(payer).filter(|_| !self.cheats.contains(&payer));
            let Some(payee) = payee else { continue };
            self.world.request_payment(payee, payer, AMOUNT_MINOR);
            let shown = self.world.read_requests();
            let before = self.traffic();
            let (from_ms, entry) = self.pay_requests(shown, 1)?;
            let everybody: BTreeSet<u32> = self.world.phones().collect();
            self.world.run_for(WINDOW_MS.saturating_sub(self.world.now_ms() - from_ms));
            let moved = self.traffic_since(before);
            let held = |world: &World| world.script.as_ref().map(|it| it.entry_arrivals(&entry));
            return Ok((self.await_propagation(&held, &everybody, from_ms)?, moved));
        }
        anyhow::bail!("nobody stands beside anybody")
    }

    /// Has the double spender's two phones pay at the same time, and measures the proof's
    /// propagation.
    fn double_spend(&mut self) -> Result<Wave> {
        // With moving people, wait until both phones have a payee in range at the same time.
        let mut payees = self.cheats.map(|phone| self.random_neighbour(phone));
        for _ in 0..360 {
            if payees.iter().any(Option::is_none) {
                self.world.run_for(10_000);
                payees = self.cheats.map(|phone| self.random_neighbour(phone));
            }
        }
        for (phone, payee) in self.cheats.into_iter().zip(payees) {
            self.world.request_payment(payee.context("nobody comes by")?, phone, AMOUNT_MINOR);
        }
        let shown = self.world.read_requests();
        let (from_ms, _) = self.pay_requests(shown, 2)?;
        let cheat = self.world.node(self.cheats[0]).device.identity.context("keys")?.author();
        let mut others: BTreeSet<u32> = self.world.phones().collect();
        others.retain(|node| !self.cheats.contains(node));
        let barred = |world: &World| world.script.as_ref().map(|it| it.proof_arrivals(&cheat));
        self.await_propagation(&barred, &others, from_ms)
    }

    /// Pays the scanned requests, and checks that `count` entries were signed. Returns the time of
    /// payment and one of the entries.
    fn pay_requests(&mut self, shown: Vec<ScannedRequest>, count: usize) -> Result<(u64, Hash)> {
        let known =
            |world: &World| world.script.as_ref().map(|it| it.entry_ids()).unwrap_or_default();
        let (from_ms, before) = (self.world.now_ms(), known(&self.world));
        shown.into_iter().for_each(|shown| self.world.pay(shown));
        self.world.run_for(1_000);
        let fresh: Vec<Hash> = known(&self.world).difference(&before).copied().collect();
        ensure!(fresh.len() == count, "{} payments were signed, not {count}", fresh.len());
        Ok((from_ms, *fresh.first().context("a payment")?))
    }

    /// Runs until enough of the nodes in `by` have an item, or until the timeout.
    fn await_propagation(
        &mut self,
        held: &dyn Fn(&World) -> Option<Arrivals>,
        by: &BTreeSet<u32>,
        from_ms: u64,
    ) -> Result<Wave> {
        let (given_up_ms, percent) = match self.setting.links {
            Links::Meetings => (MEETING_TIMEOUT_MS, MEETING_PERCENT),
            _ => (TIMEOUT_MS, 100),
        };
        loop {
            let wave = Wave::of(&held(&self.world).unwrap_or_default(), by, from_ms);
            if wave.until(percent).is_some() || self.world.now_ms() > from_ms + given_up_ms {
                return Ok(wave);
            }
            self.world.run_for(POLL_MS);
            self.world.ensure_no_violation()?;
        }
    }
}
