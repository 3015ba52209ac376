//! The complete state of a simulation run, its event loop, and the execution of device actions.

use super::adversary::{Behaviour, Kind};
use super::bank::BankHost;
use super::canary::Bug;
use super::check::GroundTruth;
use super::coverage::Coverage;
use super::device::{Action, Device, SharedVerifier};
use super::event::Event;
use super::identity::Identity;
use super::people::PendingCommand;
use super::radio::RadioState;
use super::recorder::Recorder;
use super::replay::ReplayMode;
use super::report::Counters;
use super::scenario::Scenario;
use super::schedule::Schedule;
use super::scripted::ScriptState;
use super::trace::Trace;
use super::ways::Connectivity;
use super::{Invariant, Violation};
use hundi_engine::{Event as EngineEvent, Input};
use hundi_journal::account::CustomerId;
use hundi_ledger::id::PublicKey;
use hundi_ledger::record::network::Network;
use hundi_seeded::SeededRng;
use std::collections::{BTreeMap, BTreeSet};

/// The current phase of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    /// Initial setup, without faults.
    Setup,
    /// The fault phase: random payments, with faults and adversaries.
    Storm,
    /// A scripted experiment controls links and payments. No random faults occur.
    Scripted,
    /// The recovery phase: faults and adversaries have stopped, and all honest nodes are connected.
    Calm,
}

/// A node of the mesh: a user's phone or a gateway.
pub(super) struct Node {
    pub(super) device: Device,
    /// The index of the node's bank if it is a gateway, or `None` for a phone.
    pub(super) gateway_of: Option<u32>,
    /// The user's bank account, or `None` for a gateway.
    pub(super) customer: Option<CustomerId>,
    /// IDs of the links that are established or in their handshake.
    pub(super) links: BTreeSet<u64>,
    /// Commands that await a response, by ID.
    pub(super) pending_commands: BTreeMap<u64, PendingCommand>,
    pub(super) commands: u64,
    /// Hashes of received gossip, for deduplication. `waiting` holds gossip that the engine has yet
    /// to validate.
    pub(super) seen_gossip: BTreeSet<[u8; 32]>,
    pub(super) waiting: BTreeMap<u64, (u64, Vec<u8>)>,
    /// When the engine's timer fires next.
    pub(super) wake_ms: Option<u64>,
    /// If set, the node crashes after this many more actions.
    pub(super) crash_countdown: Option<u32>,
    /// Items that a gateway has buffered for submission to its bank.
    pub(super) submit_buffer: Vec<Vec<u8>>,
    /// Whether to crash during the next disk write.
    pub(super) crash_unsynced: bool,
    /// The adversary kind, or `None` for an honest node.
    pub(super) adversary: Option<Kind>,
    /// The adversary's state. It is taken out while one of its hooks runs.
    pub(super) behaviour: Option<Behaviour>,
    /// The peers to which the node connects.
    pub(super) connectivity: Connectivity,
    /// Whether the node is switched off and must not restart automatically.
    pub(super) away: bool,
    /// All identities that the node has had, oldest first. A lost phone is replaced with new keys.
    pub(super) identities: Vec<Identity>,
}

impl Node {
    pub(super) fn is_honest(&self) -> bool {
        self.adversary.is_none()
    }
}

/// The complete state of one simulation run.
pub(super) struct World {
    pub(super) seed: u64,
    pub(super) scenario: Scenario,
    pub(super) network: Network,
    pub(super) phase: Phase,
    pub(super) schedule: Schedule,
    pub(super) trace: Trace,
    pub(super) nodes: Vec<Node>,
    pub(super) hosts: Vec<BankHost>,
    pub(super) radio: RadioState,
    pub(super) people_rng: SeededRng,
    pub(super) ways_rng: SeededRng,
    pub(super) advance_rng: SeededRng,
    /// Total idle time skipped, which does not count towards the scenario's duration.
    pub(super) slept_ms: u64,
    pub(super) disk_rngs: Vec<SeededRng>,
    pub(super) fault_rngs: BTreeMap<u8, SeededRng>,
    pub(super) adversary_rngs: BTreeMap<u32, SeededRng>,
    pub(super) truth: GroundTruth,
    pub(super) coverage: Coverage,
    pub(super) counters: Counters,
    pub(super) violation: Option<Violation>,
    /// The next unused key number.
    pub(super) keys: u32,
    pub(super) canary: Option<Bug>,
    pub(super) verifier: SharedVerifier,
    /// Collects the trace for the independent auditor.
    pub(super) recorder: Recorder,
    /// State of the scripted experiment, if this run is one.
    pub(super) script: Option<ScriptState>,
    /// The recording or replay in progress. `differs` is the first event that deviated from the
    /// recording, and `stopped` ends a replay early.
    pub(super) replay_mode: Option<ReplayMode>,
    pub(super) differs: Option<u64>,
    pub(super) stopped: bool,
}

impl World {
    pub(super) fn now_ms(&self) -> u64 {
        self.schedule.now_ms()
    }

    /// Processes all events due by `until_ms`. Stops early if an invariant is violated.
    pub(super) fn run_until(&mut self, until_ms: u64) {
        while self.violation.is_none() && !self.stopped {
            let Some(event) = self.schedule.next(until_ms) else { return };
            self.trace.event(self.now_ms(), &event);
            let caption = self.caption(&event);
            self.dispatch(event);
            self.record_or_compare(caption);
        }
    }

    fn dispatch(&mut self, event: Event) {
        match event {
            Event::Scan { node } => self.scan(node),
            Event::LinkUp { link, end } => self.link_up(link, end),
            Event::LinkEnds { link } => self.drop_link(link),
            Event::Frame { link, end, bytes } => self.frame_arrives(link, end, bytes),
            Event::Gossip { link, end, bytes } => self.gossip_arrives(link, end, bytes),
            Event::Wake { node, life } => self.wake(node, life),
            Event::Synced { node, life } => self.synced(node, life),
            Event::Person { node } => self.person_acts(node),
            Event::Shown { payer, payee, request } => self.request_shown(payer, payee, *request),
            Event::Restart { node } => self.restart(node),
            Event::Fault { kind, count, waited } => self.handle_fault(kind, count, waited),
            Event::Recovers { kind, node } => self.end_fault(kind, node),
            Event::Submit { site } => self.submit(site),
            Event::Rescan { site } => self.rescan(site),
            Event::Tells { site } => self.notify_payees(site),
            Event::BankSynced { bank, life } => self.bank_synced(bank, life),
            Event::BankTick { bank } => self.bank_tick(bank),
            Event::Bulletin { bank } => self.sign_bulletin(bank),
            Event::Renew { bank, author } => self.renew(bank, author),
            Event::Contact { bank, author } => {
                _ = self.renew_standing(bank, PublicKey(author), true)
            }
            Event::Dispatch { site, link, bytes } => self.answer_on_link(site, link, &bytes),
            Event::Operator { bank } => self.recover_halted_bank(bank),
            Event::Scheme { node } => self.tick_adversary(node),
            Event::Inspect => self.inspect(),
            Event::Leaves { node } => self.request_and_switch_off(node),
            Event::SwitchedOff { node } => self.switch_off(node),
            Event::Sleeps { days } => self.skip_idle_day(days),
            Event::Outage { begins } => self.set_outage(begins),
            Event::PaysIn { bank } => self.deposit_cash(bank),
        }
    }

    /// Reports an invariant violation. The first one ends the run.
    pub(super) fn report_violation(&mut self, invariant: Invariant, what: String) {
        let at_ms = self.now_ms();
        self.violation.get_or_insert(Violation { invariant, what, at_ms });
    }

    pub(super) fn node(&mut self, node: u32) -> &mut Node {
        &mut self.nodes[node as usize]
    }

    /// Passes an input to a device, and executes the resulting actions.
    pub(super) fn input(&mut self, node: u32, input: Input) {
        let now_ms = self.now_ms();
        let actions = self.nodes[node as usize].device.handle(now_ms, input, &mut self.trace);
        self.execute_actions(node, actions);
    }

    fn wake(&mut self, node: u32, life: u32) {
        let now_ms = self.now_ms();
        let at = self.node(node);
        if at.device.life != life || !at.device.is_up() {
            return;
        }
        match at.wake_ms {
            Some(due) if due <= now_ms => {
                at.wake_ms = None;
                self.input(node, Input::Tick);
            }
            Some(due) => self.schedule.at(due, Event::Wake { node, life }),
            None => {}
        }
    }

    fn synced(&mut self, node: u32, life: u32) {
        let now_ms = self.now_ms();
        let device = &mut self.nodes[node as usize].device;
        if device.life != life || !device.is_up() || device.has_failed() {
            return;
        }
        // The disk writer completes one to four queued batches at a time.
        let count = self.disk_rngs[node as usize].between(1, 4) as usize;
        let actions = device.synced(now_ms, count, &mut self.trace);
        if device.disk.unsynced() > 0 {
            self.sync_later(node);
        }
        self.execute_actions(node, actions);
    }

    /// Schedules the completion of the oldest pending write, after a random disk latency.
    fn sync_later(&mut self, node: u32) {
        let device = &self.nodes[node as usize].device;
        let life = device.life;
        let rng = &mut self.disk_rngs[node as usize];
        let wait_ms = match device.disk.health {
            super::disk::Health::Slow => rng.between(1_000, 8_000),
            _ if rng.percent(5) => rng.between(20, 400),
            _ => rng.between(1, 8),
        };
        self.schedule.after(wait_ms, Event::Synced { node, life });
    }

    /// Executes a device's actions in order. Stops if the device crashes, as it does when its crash
    /// countdown reaches zero.
    pub(super) fn execute_actions(&mut self, node: u32, actions: Vec<Action>) {
        self.record_disk_writes(node);
        if let Some(breach) = self.node(node).device.breach.take() {
            self.report_violation(Invariant::Contract, format!("node {node}: {breach}"));
        }
        for action in actions {
            if let Some(left) = self.nodes[node as usize].crash_countdown {
                if left == 0 {
                    return self.crash(node);
                }
                self.node(node).crash_countdown = Some(left - 1);
            }
            self.execute_action(node, action);
            if !self.node(node).device.is_up() {
                return;
            }
        }
    }

    fn execute_action(&mut self, node: u32, action: Action) {
        match action {
            Action::Send(link, bytes) => self.send(node, link.0, bytes),
            Action::Publish(bytes) => self.publish(node, &bytes, None),
            Action::Validate(handle, verdict) => self.handle_gossip_verdict(node, handle, verdict),
            Action::Close(link, reason) => self.close(node, link.0, reason),
            Action::Answer(id, answer) => self.handle_answer(node, id, answer),
            Action::Event(event, item) => self.handle_engine_event(node, event, item),
            Action::Syncing => {
                if std::mem::take(&mut self.node(node).crash_unsynced) {
                    self.node(node).crash_countdown =
                        Some(self.disk_rngs[node as usize].below(4) as u32);
                }
                if self.node(node).device.disk.unsynced() == 1 {
                    self.sync_later(node);
                }
            }
            Action::Failed => self.store_failed(node),
            Action::Wake(at_ms) => {
                let at = self.node(node);
                let life = at.device.life;
                let sooner = at.wake_ms.is_none_or(|due| at_ms < due);
                at.wake_ms = Some(at_ms);
                if sooner {
                    self.schedule.at(at_ms, Event::Wake { node, life });
                }
            }
        }
    }

    fn handle_engine_event(&mut self, node: u32, event: EngineEvent, item: Option<Vec<u8>>) {
        if let Some(bank) = self.node(node).gateway_of {
            self.handle_gateway_event(node, bank, &event, item);
        }
        self.record_arrival(node, &event);
        self.check_engine_event(node, &event);
    }

    /// Crashes a node, keeping a random prefix of its pending writes, and schedules its restart.
    pub(super) fn crash(&mut self, node: u32) {
        if !self.node(node).device.is_up() {
            return;
        }
        if self.phase == Phase::Calm {
            self.report_violation(
                Invariant::Contract,
                format!("node {node} goes down in the calm"),
            );
        }
        self.counters.crashes += 1;
        let rng = &mut self.disk_rngs[node as usize];
        let at = &mut self.nodes[node as usize];
        let kept = rng.below(at.device.disk.unsynced() as u64 + 1) as usize;
        self.record_device_crash(node, kept);
        let at = &mut self.nodes[node as usize];
        at.device.crash(kept);
        at.crash_countdown = None;
        at.wake_ms = None;
        at.waiting.clear();
        at.seen_gossip.clear();
        at.submit_buffer.clear();
        let links = std::mem::take(&mut at.links);
        let wishes = std::mem::take(&mut at.pending_commands);
        for link in links {
            self.drop_link(link);
        }
        self.retry_interrupted_payments(node, wishes);
        if let Some(bank) = self.hosted_by(node) {
            self.crash_bank(bank);
        }
        let wait_ms = self.disk_rngs[node as usize].between(500, 240_000);
        self.schedule.after(wait_ms, Event::Restart { node });
    }

    /// Handles a storage failure: reports it to the engine, then crashes the device, which restarts
    /// later.
    fn store_failed(&mut self, node: u32) {
        let now_ms = self.now_ms();
        let actions = self.nodes[node as usize].device.persist_failed(now_ms, &mut self.trace);
        self.execute_actions(node, actions);
        self.crash(node);
    }

    /// Restarts a crashed device, and its bank if the node hosts one.
    pub(super) fn restart(&mut self, node: u32) {
        if self.node(node).device.is_up() || self.node(node).away {
            return;
        }
        if self.phase == Phase::Calm {
            self.node(node).device.clear_disk_faults();
        }
        let started = self.node(node).device.start();
        let failed_reads = self.node(node).device.disk.failed_reads.take();
        if let Err(error) = started {
            if failed_reads > 0 {
                return self.schedule.after(10_000, Event::Restart { node });
            }
            return self.report_violation(Invariant::Durable, format!("node {node}: {}", error.0));
        }
        self.compare_load_paths(node);
        self.check_payments_survived(node);
        self.record_surviving_refusals(node);
        self.input(node, Input::Tick);
        if let Some(bank) = self.hosted_by(node) {
            self.start_bank(bank);
        }
        if let Some(bank) = self.node(node).gateway_of {
            self.publish_records(node, bank);
            self.schedule.after(1_000, Event::Rescan { site: node });
        }
    }

    /// Returns the bank whose database runs on `node`. Each bank's first gateway hosts it.
    pub(super) fn hosted_by(&self, node: u32) -> Option<u32> {
        (node < u32::from(self.scenario.banks)).then_some(node)
    }
}
