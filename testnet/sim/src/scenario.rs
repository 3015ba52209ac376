//! Parameters of a simulation run. A run is determined by its seed and scenario. By default the
//! scenario is generated from the seed, and a file or the command line can override parts of it.

use super::adversary::Kind as Adversary;
use super::fault::Kind as Fault;
use super::random::{Purpose, derive_rng};
use super::ways::{AWAY_DAYS_MAX, Ways};
use anyhow::{Context, Result, ensure};
use hundi_seeded::SeededRng;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;

/// Geography and radio parameters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Radio {
    /// Number of villages. The first is the town, with the market and the gateways.
    pub villages: u32,
    /// Distance from a village's centre to its edge, in metres.
    pub village_m: u32,
    /// Radio range, in metres.
    pub range_m: u32,
    /// Percentage of gossip messages and connection attempts that are lost.
    pub loss_percent: u8,
    /// Percentage of links that model Wi-Fi (fast, long-lived, with gossip) instead of Bluetooth.
    pub wifi_percent: u8,
    /// Mean interval between a node's scans for peers, in seconds.
    pub scan_s: u32,
    /// Maximum duration of a Bluetooth link, in seconds.
    pub contact_s: u32,
    /// Maximum number of links per phone.
    pub links_max: u32,
}

/// All parameters of a run, except its seed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Scenario {
    /// Number of phones, including adversaries.
    pub nodes: u32,
    /// Number of gateways, assigned to banks round-robin. The gateways of one bank share its
    /// database.
    pub gateways: u32,
    /// Number of banks, at most the number of gateways.
    pub banks: u16,
    /// Duration of the main phase, with payments, faults and adversaries. Liveness is checked
    /// afterwards.
    pub minutes: u32,
    /// Mean number of payment requests per person and hour.
    pub payments_per_hour: u32,
    /// Lifetime of a spending grant, after which payees refuse it.
    pub expiry_minutes: u32,
    /// Time after a grant expires during which the bank still honours its payments.
    pub claim_minutes: u32,
    /// Sharding: each phone replicates the payments of one in 2ⁿ authors. 0 replicates all authors.
    pub scope_bits: u8,
    /// Geography and radio parameters.
    pub radio: Radio,
    /// Number of occurrences of each kind of fault.
    pub faults: BTreeMap<Fault, u32>,
    /// The adversaries, one phone each. All other phones are honest.
    pub adversaries: Vec<Adversary>,
    /// Whether to stop all faults at the end and check liveness.
    pub heals: bool,
    /// Whether, after the recovery phase, each phone connects to its bank and must learn its
    /// payments' outcomes.
    #[serde(default)]
    pub visits: bool,
    /// Numbers of phones with special usage patterns, such as being online only or switched off for
    /// days.
    #[serde(default)]
    pub ways: Ways,
}

/// Overrides for parts of a generated scenario.
#[derive(Clone, Debug, Default)]
pub struct Fixed {
    /// Number of phones.
    pub nodes: Option<u32>,
    /// Number of gateways.
    pub gateways: Option<u32>,
    /// Duration of the main phase.
    pub hours: Option<u32>,
    /// Any scenario fields, as a JSON object.
    pub parts: Option<Value>,
}

impl Scenario {
    /// Generates the scenario for `seed`, and applies the overrides.
    ///
    /// # Errors
    /// Fails if the overrides have unknown fields or invalid values.
    pub fn of(seed: u64, fixed: &Fixed) -> Result<Self> {
        let mut rng = derive_rng(seed, Purpose::Mix);
        let nodes = rng.between(12, 20) as u32;
        let nodes = fixed.nodes.unwrap_or(nodes);
        let gateways = fixed.gateways.unwrap_or(rng.between(1, 2) as u32);
        let drawn = rng.pick(&[30, 45, 60, 90]).unwrap_or(60);
        let minutes = fixed.hours.map_or(drawn, |hours| 60 * hours);
        let mut scenario = Self::random(&mut rng, nodes, gateways, minutes);
        // A scenario from a recording always has a `radio` field. Add no random extras to such a
        // scenario, so that older recordings stay reproducible.
        let recorded = fixed.parts.as_ref().is_some_and(|parts| parts.get("radio").is_some());
        if !recorded {
            scenario.add_random_extras(&mut derive_rng(seed, Purpose::WaysMix));
            scenario.add_advances(&mut derive_rng(seed, Purpose::AdvancesMix));
        }
        let scenario = match &fixed.parts {
            Some(parts) => scenario.with_overrides(parts)?,
            None => scenario,
        };
        scenario.validate()?;
        Ok(scenario)
    }

    fn random(rng: &mut SeededRng, nodes: u32, gateways: u32, minutes: u32) -> Self {
        let villages = 1 + nodes / 12;
        let short = rng.percent(20);
        let radio = Radio {
            villages: if nodes > 100 { 1 + nodes / 200 } else { villages },
            village_m: if nodes > 100 { 150 } else { 50 },
            range_m: rng.between(25, 50) as u32,
            loss_percent: rng.between(0, 25) as u8,
            wifi_percent: rng.pick(&[0, 20, 50, 100]).unwrap_or(20),
            scan_s: rng.between(20, 90) as u32,
            contact_s: rng.between(15, 90) as u32,
            links_max: rng.between(3, 6) as u32,
        };
        let mut faults = BTreeMap::new();
        for fault in Fault::ALL {
            if rng.percent(50) {
                faults.insert(fault, 1 + rng.below(u64::from(fault.occurrences_max())) as u32);
            }
        }
        let banks = if gateways > 1 && rng.percent(50) { 2 } else { 1 };
        let third = u64::from(nodes / 3);
        let count = if rng.percent(25) { 0 } else { rng.between(1, third) };
        // Few invariants hold for a compromised bank, so use one only if a second bank can be
        // checked.
        let alone = |kind: &Adversary| banks > 1 || *kind != Adversary::TwoFacedBank;
        let kinds: Vec<Adversary> = Adversary::of_the_mix().filter(alone).collect();
        let draw = |_| rng.pick(&kinds);
        let mut adversaries: Vec<Adversary> = (0..count).filter_map(draw).collect();
        if banks > 1
            && rng.percent(30)
            && let Some(first) = adversaries.first_mut()
        {
            *first = Adversary::TwoFacedBank;
        }
        Self {
            nodes,
            gateways,
            banks,
            minutes,
            payments_per_hour: 6,
            expiry_minutes: if short { minutes / 2 } else { 24 * 60 },
            claim_minutes: if short { 10 * minutes } else { 7 * 24 * 60 },
            scope_bits: if nodes > 2_000 { 7 } else { 0 },
            radio,
            faults,
            adversaries,
            heals: true,
            visits: false,
            ways: Ways::default(),
        }
    }

    /// Adds special usage patterns, the final sync with the banks, and further adversaries. They
    /// use a separate PRNG stream, so that scenarios recorded without them stay reproducible.
    fn add_random_extras(&mut self, rng: &mut SeededRng) {
        self.ways = Ways::random(rng, self.nodes);
        self.visits = true;
        let joins = rng.percent(25) && self.adversaries.len() < self.nodes as usize / 3;
        self.adversaries.extend(rng.pick(&Adversary::DRAWN_SEPARATELY).filter(|_| joins));
        if rng.percent(50) {
            self.ways.standing = rng.between(1, u64::from(self.nodes.min(100)) / 2) as u32;
        }
        self.ways.cash = rng.between(2, 20) as u32;
        if self.nodes <= 100 {
            self.ways.draw_absence(rng);
        }
    }

    /// Gives shops advances in two small runs of five, and adds a modified wallet to half of those.
    fn add_advances(&mut self, rng: &mut SeededRng) {
        if self.nodes <= 100 && rng.percent(40) {
            self.ways.advances = rng.between(2, self.nodes.max(2).into()) as u32;
            let joins = rng.percent(50) && self.adversaries.len() < self.nodes as usize / 3;
            self.adversaries.extend(joins.then_some(Adversary::Overdrawer));
        }
    }

    /// Returns this scenario with the given JSON fields overridden.
    fn with_overrides(&self, parts: &Value) -> Result<Self> {
        let mut whole = serde_json::to_value(self).context("a scenario has no JSON")?;
        let (Some(held), Some(given)) = (whole.as_object_mut(), parts.as_object()) else {
            anyhow::bail!("a scenario is a JSON object");
        };
        for (name, part) in given {
            match (held.get_mut(name), part) {
                (Some(Value::Object(inner)), Value::Object(new)) if name == "radio" => {
                    inner.extend(new.clone());
                }
                _ => drop(held.insert(name.clone(), part.clone())),
            }
        }
        serde_json::from_value(whole).context("not a scenario")
    }

    fn validate(&self) -> Result<()> {
        ensure!((2..=100_000).contains(&self.nodes), "nodes: 2 to 100000");
        ensure!((1..=256).contains(&self.gateways), "gateways: 1 to 256");
        ensure!(self.banks >= 1 && u32::from(self.banks) <= self.gateways, "banks: 1 to gateways");
        ensure!((1..=60 * 24 * 60).contains(&self.minutes), "minutes: 1 to 86400");
        ensure!(self.radio.villages >= 1 && self.radio.range_m >= 1, "a village and a radio");
        ensure!(self.radio.links_max >= 1 && self.radio.scan_s >= 1, "links and scans");
        ensure!(self.expiry_minutes >= 1 && self.claim_minutes >= 1, "grants last for a while");
        ensure!(self.ways.away_days <= AWAY_DAYS_MAX, "away_days: {AWAY_DAYS_MAX} at most");
        let honest = (self.nodes as usize).checked_sub(self.adversaries.len());
        ensure!(honest >= Some(2), "two honest phones at least");
        Ok(())
    }
}
