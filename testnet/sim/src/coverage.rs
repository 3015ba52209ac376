//! Coverage of simulation runs: which combinations of fault, adversary and device state occurred.

use super::adversary::Kind as Adversary;
use super::fault::Kind as Fault;
use super::scenario::Scenario;
use super::world::World;
use hundi_engine::wallet::PaymentState;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The state of a device when a fault hits it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    /// The device is not running.
    Down,
    /// A disk write is pending.
    Writing,
    /// An outgoing payment awaits a response.
    Paying,
    /// A sync session is running.
    Syncing,
    /// The device has links but is idle.
    Linked,
    /// The device has no links.
    Alone,
}

impl State {
    /// All device states.
    pub const ALL: [Self; 6] =
        [Self::Down, Self::Writing, Self::Paying, Self::Syncing, Self::Linked, Self::Alone];
}

impl State {
    /// Whether `fault` can hit a device in this state. Gateways have no wallet, so they never pay.
    pub fn may_meet(self, fault: Fault) -> bool {
        let strikes_gateways = matches!(fault, Fault::GatewayCrash | Fault::BankRestored);
        !(strikes_gateways && self == Self::Paying)
    }
}

/// A coverage case: a fault, an adversary in the run (`None` if all nodes are honest), and the
/// device state.
pub type Case = (Fault, Option<Adversary>, State);

/// Number of occurrences of each coverage case.
#[derive(Clone, Debug, Default)]
pub struct Coverage {
    adversaries: BTreeSet<Option<Adversary>>,
    reached: BTreeMap<Case, u64>,
    acted: BTreeSet<Adversary>,
}

impl Coverage {
    pub(super) fn new(scenario: &Scenario) -> Self {
        let mut adversaries: BTreeSet<_> = scenario.adversaries.iter().copied().map(Some).collect();
        if adversaries.is_empty() {
            adversaries.insert(None);
        }
        Self { adversaries, reached: BTreeMap::new(), acted: BTreeSet::new() }
    }

    fn record_case(&mut self, fault: Fault, state: State) {
        for adversary in &self.adversaries {
            *self.reached.entry((fault, *adversary, state)).or_default() += 1;
        }
    }

    /// Merges the coverage of another run.
    pub fn add(&mut self, other: &Self) {
        for (case, times) in &other.reached {
            *self.reached.entry(*case).or_default() += times;
        }
        self.acted.extend(&other.acted);
    }

    pub(super) fn record_attack(&mut self, adversary: Adversary) {
        self.acted.insert(adversary);
    }

    /// Returns the adversary kinds that actually deviated from the protocol.
    pub fn acted(&self) -> &BTreeSet<Adversary> {
        &self.acted
    }

    /// Returns the number of distinct cases that occurred.
    pub fn reached(&self) -> usize {
        self.reached.len()
    }

    /// Returns the possible cases that never occurred.
    pub fn missing(&self) -> Vec<Case> {
        let adversaries: Vec<Option<Adversary>> =
            std::iter::once(None).chain(Adversary::ALL.into_iter().map(Some)).collect();
        let mut missing = Vec::new();
        for fault in Fault::ALL {
            for adversary in &adversaries {
                let states = State::ALL.into_iter().filter(|state| state.may_meet(fault));
                let cases = states.map(|state| (fault, *adversary, state));
                missing.extend(cases.filter(|case| !self.reached.contains_key(case)));
            }
        }
        missing
    }
}

impl World {
    /// Records that `fault` hit `node` in its current state.
    pub(super) fn record_coverage(&mut self, fault: Fault, node: u32) {
        let state = self.state_of(node);
        self.coverage.record_case(fault, state);
    }

    pub(super) fn is_in_state(&self, node: u32, state: State) -> bool {
        let device = &self.nodes[node as usize].device;
        match state {
            State::Down => !device.is_up(),
            State::Writing => device.is_up() && device.disk.unsynced() > 0,
            _ => self.state_of(node) == state,
        }
    }

    fn state_of(&self, node: u32) -> State {
        let at = &self.nodes[node as usize];
        let Some(engine) = &at.device.engine else { return State::Down };
        let paying = || {
            let history = engine.history(&at.device.disk);
            let open = [PaymentState::Signed, PaymentState::Delivered];
            history.iter().any(|view| view.outgoing && open.contains(&view.state))
        };
        if at.device.disk.unsynced() > 0 {
            State::Writing
        } else if self.awaited_responses(node) > 0 || paying() {
            State::Paying
        } else if engine.peers().iter().any(|peer| peer.syncing) {
            State::Syncing
        } else if !at.links.is_empty() {
            State::Linked
        } else {
            State::Alone
        }
    }
}
