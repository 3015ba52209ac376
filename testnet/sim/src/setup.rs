//! Setup phase of a run, without faults. It creates banks with certificates and funds, their
//! gateways, and phones with an enrolled key and a spending grant each.

use super::advance::ADVANCE;
use super::adversary::Behaviour;
use super::bank::BankHost;
use super::canary::Bug;
use super::check::{GroundTruth, ObservedJournal};
use super::couriers::BOX;
use super::cover::CEILING;
use super::coverage::Coverage;
use super::device::Device;
use super::event::Event;
use super::identity::{Identity, network};
use super::movement::{Habit, Mover};
use super::people::{LIMIT, PendingCommand};
use super::radio::RadioState;
use super::random::{Purpose, derive_rng};
use super::recorder::Recorder;
use super::report::Counters;
use super::roles::{Replication, control_at_start};
use super::scenario::Scenario;
use super::schedule::Schedule;
use super::trace::Trace;
use super::ways::Connectivity;
use super::world::{Node, Phase, World};
use anyhow::{Context, Result};
use hundi_engine::ask;
use hundi_engine::{Command, Config};
use hundi_journal::account::CustomerId;
use hundi_journal::input::{Input, Operation, OperationKind};
use hundi_ledger::id::BankNumber;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::sign::Verifier;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// Period over which the nodes' first radio scans are spread.
const STARTUP_SPREAD_MS: u64 = 60_000;
/// Sharding setting of a browser wallet: replicating one in 2⁶⁴ authors means that it stores only
/// its own records.
const BROWSER_SCOPE_BITS: u8 = 64;

impl World {
    /// Builds the initial state for a seed and scenario.
    pub(super) fn new(seed: u64, scenario: Scenario, canary: Option<Bug>) -> Result<Self> {
        let replication = Replication::random(seed, &scenario);
        Self::with_replication(seed, scenario, canary, replication)
    }

    pub(super) fn with_replication(
        seed: u64,
        scenario: Scenario,
        canary: Option<Bug>,
        replication: Replication,
    ) -> Result<Self> {
        let network = network(seed, scenario.banks);
        let movers = movers(seed, &scenario);
        let count = scenario.gateways + scenario.nodes;
        let mut world = Self {
            seed,
            network: network.clone(),
            phase: Phase::Setup,
            schedule: Schedule::default(),
            trace: Trace::new(),
            nodes: Vec::new(),
            hosts: Vec::new(),
            radio: RadioState::new(derive_rng(seed, Purpose::Radio), movers),
            people_rng: derive_rng(seed, Purpose::People),
            ways_rng: derive_rng(seed, Purpose::Ways),
            advance_rng: derive_rng(seed, Purpose::Advances),
            slept_ms: 0,
            disk_rngs: (0..count).map(|node| derive_rng(seed, Purpose::Disk(node))).collect(),
            fault_rngs: BTreeMap::new(),
            adversary_rngs: BTreeMap::new(),
            truth: GroundTruth::default(),
            coverage: Coverage::new(&scenario),
            counters: Counters::default(),
            violation: None,
            keys: 0,
            scenario,
            canary,
            verifier: Rc::new(RefCell::new(Verifier::remembering())),
            recorder: Recorder::new(network.encode()),
            script: None,
            replay_mode: None,
            differs: None,
            stopped: false,
        };
        for node in 0..count {
            world.add_node(node, replication)?;
        }
        for number in 1..=world.scenario.banks {
            world.add_bank(BankNumber(number))?;
        }
        for node in world.scenario.gateways..count {
            world.add_person(node)?;
        }
        world.begin_storm();
        Ok(world)
    }

    fn add_node(&mut self, node: u32, replication: Replication) -> Result<()> {
        let scenario = &self.scenario;
        let phone = node.checked_sub(scenario.gateways);
        let behind = scenario.gateways + scenario.nodes - 1 - node;
        let way = phone.map_or(Connectivity::Village, |_| scenario.ways.connectivity(behind));
        let mut config = Config { intake: phone.is_none(), ..Config::default() };
        let mut identity = None;
        if phone.is_some() {
            config.scope_bits = scenario.scope_bits.max(scenario.ways.scope_bits(behind));
            if scenario.ways.village.is_some() {
                config.is_box = node == BOX;
                config.scope_bits = if config.is_box { 0 } else { BROWSER_SCOPE_BITS };
            }
            // Some phones evict every author's cached state from memory after each engine call,
            // which must not change their behaviour.
            if node.is_multiple_of((scenario.nodes / 8).max(3)) {
                config.resident_authors = 0;
            }
            identity = Some(self.next_identity(node));
        }
        let network = self.network.clone();
        let mut device =
            Device::new(self.seed, node, config, network, identity, Rc::clone(&self.verifier));
        let site = phone.is_none().then_some(node % u32::from(self.scenario.banks));
        let gateway_of = site.map(|bank| BankNumber(bank as u16 + 1));
        device.at_start = control_at_start(gateway_of);
        device.village = phone.and_then(|it| replication.village(&self.scenario, it));
        device.sends_early = self.canary == Some(Bug::SendsBeforePersist);
        device.ignores_read_errors = self.canary == Some(Bug::IgnoresReadErrors);
        device.disk.loses_synced_writes = self.canary == Some(Bug::LyingDisk);
        device.disk.ignores_deletes = self.canary == Some(Bug::NeverDeletes);
        device.start().map_err(|error| anyhow::anyhow!("node {node}: {}", error.0))?;
        let scheme = phone.and_then(|phone| self.scenario.adversaries.get(phone as usize));
        let scheme = scheme.copied();
        if let Some(identity) = identity {
            self.truth.owners.insert(identity.author(), node);
            if scheme.is_some() {
                self.truth.unsafe_keys.insert(identity.author());
            }
        }
        if scheme.is_some() {
            self.adversary_rngs.insert(node, derive_rng(self.seed, Purpose::Adversary(node)));
        }
        self.nodes.push(Node {
            device,
            gateway_of: site,
            customer: phone.map(customer),
            links: BTreeSet::new(),
            pending_commands: BTreeMap::new(),
            commands: 0,
            seen_gossip: BTreeSet::new(),
            waiting: BTreeMap::new(),
            wake_ms: None,
            crash_countdown: None,
            submit_buffer: Vec::new(),
            crash_unsynced: false,
            adversary: scheme,
            behaviour: scheme.map(Behaviour::new),
            connectivity: way,
            away: false,
            identities: identity.into_iter().collect(),
        });
        Ok(())
    }

    /// Returns a fresh identity for the node's user, at that node's bank.
    pub(super) fn next_identity(&mut self, node: u32) -> Identity {
        let number = self.keys;
        self.keys += 1;
        let banks = u32::from(self.scenario.banks);
        let bank = BankNumber((node % banks) as u16 + 1);
        Identity::new(self.seed, number, bank)
    }

    fn add_bank(&mut self, number: BankNumber) -> Result<()> {
        let bank = self.hosts.len() as u32;
        self.hosts.push(BankHost::new(
            self.seed,
            number,
            self.network.clone(),
            Rc::clone(&self.verifier),
        ));
        self.truth.books.push(ObservedJournal::new(self.network.id(), number));
        self.recorder.add_bank(self.seed, number);
        self.start_bank(bank);
        // Fund the bank's double-spend guarantee pool for all grants and covers, or the last ones issued would
        // get no guarantee.
        let grants = u64::from(self.scenario.nodes / 10).max(100);
        let covers = 2 * u64::from(self.scenario.nodes) * CEILING;
        self.operate(bank, OperationKind::Provision, grants * LIMIT + covers)
    }

    /// Posts an operation, such as a deposit or withdrawal, at a bank.
    pub(super) fn operate(&mut self, bank: u32, kind: OperationKind, minor: u64) -> Result<()> {
        let mut reference = [0; 16];
        reference.copy_from_slice(&self.people_rng.bytes()[..16]);
        let amount = Amount::new(minor)?;
        let operation = Operation { kind, currency: Currency::new("INR")?, amount, reference };
        self.send_to_bank(bank, Input::Operate(operation));
        Ok(())
    }

    fn add_person(&mut self, node: u32) -> Result<()> {
        let customer = self.nodes[node as usize].customer.context("a person has an account")?;
        let bank = node % u32::from(self.scenario.banks);
        self.send_to_bank(bank, Input::OpenCustomer { customer });
        let funds = if self.has_advance(node) { self.draw_shop_funds(node) } else { 10 * LIMIT };
        self.operate(bank, OperationKind::Fund(customer), funds)?;
        self.enrol(node)
    }

    /// Enrols the phone's current key, issues a spending grant, and delivers the bank's records to
    /// the phone.
    pub(super) fn enrol(&mut self, node: u32) -> Result<()> {
        let at = &self.nodes[node as usize];
        let customer = at.customer.context("a person has an account")?;
        let identity = at.device.identity.context("a phone has keys")?;
        let bank = node % u32::from(self.scenario.banks);
        let (key, sealing) = (identity.author().key, identity.keys().sealing.public());
        let currency = Currency::new("INR")?;
        let display_name = None;
        self.send_to_bank(bank, Input::Enrol { customer, key, sealing, currency, display_name });
        if !self.renew_standing(bank, key, true) {
            self.issue_grant(bank, key);
        }
        // Enrolment happens in person, so complete the bank's writes immediately.
        self.bank_synced(bank, self.hosts[bank as usize].life);
        self.deliver_enrolment_records(node);
        if self.has_cover(node) {
            self.give_cover(node, CEILING);
        }
        if self.has_advance(node) {
            self.offer_advance(node, ADVANCE);
        }
        Ok(())
    }

    /// Gives a phone the certificates of all banks, and the records about its own key.
    pub(super) fn deliver_enrolment_records(&mut self, node: u32) {
        let me = self.nodes[node as usize].device.identity.map(|it| it.author());
        let mut items = Vec::new();
        for host in &self.hosts {
            items.extend(host.certificates());
            items.extend(me.into_iter().flat_map(|me| host.records_about(&me)));
        }
        self.command(node, Command::Publish(ask::Publish { items }), PendingCommand::Other);
    }

    /// Ends the setup phase, and schedules the first events of the main phase.
    fn begin_storm(&mut self) {
        for site in 0..self.scenario.gateways {
            if let Some(bank) = self.node(site).gateway_of {
                self.publish_records(site, bank);
            }
        }
        self.run_until(1_000);
        let shops = self
            .phones()
            .filter(|it| self.has_advance(*it) && self.nodes[*it as usize].is_honest());
        self.agree_at_branch(&Vec::from_iter(shops));
        self.phase = Phase::Storm;
        for node in 0..self.nodes.len() as u32 {
            let wait_ms = self.people_rng.between(0, STARTUP_SPREAD_MS);
            self.schedule.after(wait_ms, Event::Scan { node });
            if self.node(node).gateway_of.is_none() {
                let wait_ms = STARTUP_SPREAD_MS + self.people_rng.between(0, 5 * STARTUP_SPREAD_MS);
                self.schedule.after(wait_ms, Event::Person { node });
            } else {
                self.schedule.after(1_000, Event::Rescan { site: node });
            }
            if !self.node(node).is_honest() {
                self.schedule.after(STARTUP_SPREAD_MS, Event::Scheme { node });
            }
        }
        for bank in 0..self.hosts.len() as u32 {
            self.schedule.after(1_000, Event::BankTick { bank });
            self.schedule.after(2_000, Event::Bulletin { bank });
            self.start_cash_deposits(bank);
        }
        self.schedule.after(super::check::INSPECT_MS, Event::Inspect);
        self.plan_faults();
        self.plan_absences();
    }
}

fn customer(phone: u32) -> CustomerId {
    let mut id = [0; 16];
    id[..4].copy_from_slice(&(phone + 1).to_le_bytes());
    CustomerId(id)
}

fn movers(seed: u64, scenario: &Scenario) -> Vec<Mover> {
    let villages = scenario.radio.villages;
    let mover = |node: u32| match node.checked_sub(scenario.gateways) {
        None => Mover::new(seed, node, 0, Habit::Stays, &scenario.radio),
        Some(phone) => {
            let habit = match phone % 8 {
                7 if villages > 1 => Habit::Bus,
                3 | 5 if villages > 1 => Habit::Commuter,
                _ => Habit::Villager,
            };
            Mover::new(seed, node, phone % villages, habit, &scenario.radio)
        }
    };
    (0..scenario.gateways + scenario.nodes).map(mover).collect()
}
