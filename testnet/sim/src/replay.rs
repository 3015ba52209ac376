//! Recording and replay of runs. A run is determined by its seed and scenario, so a recording holds
//! those two and the trace digest after every event. Replay repeats the run, compares each event,
//! and can show any node's state after any event.

use super::canary::Bug;
use super::event::Event;
use super::payments::Row;
use super::scenario::Scenario;
use super::world::World;
use super::{Run, Violation, finish, run_all_phases};
use anyhow::{Context, Result, ensure};
use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::fmt::Write as _;

/// The first line of a recording.
#[derive(Serialize, Deserialize)]
struct Heading {
    seed: u64,
    scenario: Scenario,
}

/// One event of a recording.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Step {
    /// The event's number, starting at 1.
    event: u64,
    at_ms: u64,
    what: String,
    /// The first 8 bytes of the trace digest after the event, in hex.
    digest: String,
}

/// Whether events are being recorded or compared with a recording.
pub(super) enum ReplayMode {
    Record(Vec<Step>),
    /// Compares each event with the recording, and stops after event `until`.
    Compare {
        steps: Vec<Step>,
        until: u64,
    },
}

/// The result of replaying a recording.
pub struct Followed {
    /// Number of events processed.
    pub events: u64,
    /// The number of the first event that differed from the recording.
    pub differs: Option<u64>,
    /// The invariant violation found before the replay stopped, if any.
    pub violation: Option<Violation>,
    /// The final state of the requested nodes, as JSON.
    pub nodes: Value,
}

/// Runs a seed, and returns its result with a recording in JSON Lines format.
///
/// # Errors
/// As for [`super::run`].
pub fn record(seed: u64, scenario: &Scenario, canary: Option<Bug>) -> Result<(Run, String)> {
    record_with_payments(seed, scenario, canary).map(|(run, text, _)| (run, text))
}

/// Like [`record`], but also returns a row for each payment.
pub(super) fn record_with_payments(
    seed: u64,
    scenario: &Scenario,
    canary: Option<Bug>,
) -> Result<(Run, String, Vec<Row>)> {
    let mut world = World::new(seed, scenario.clone(), canary)?;
    world.replay_mode = Some(ReplayMode::Record(Vec::new()));
    let _facts = run_all_phases(&mut world);
    let mut text = serde_json::to_string(&Heading { seed, scenario: scenario.clone() })?;
    if let Some(ReplayMode::Record(steps)) = world.replay_mode.take() {
        for step in steps {
            write!(text, "\n{}", serde_json::to_string(&step)?)?;
        }
    }
    text.push('\n');
    let rows = world.payment_rows();
    Ok((finish(world), text, rows))
}

/// Replays a recording up to event `until`, and returns the state of `node`, or of all nodes if it
/// is `None`.
///
/// # Errors
/// Fails if `text` is not a valid recording or `node` does not exist.
pub fn replay(
    text: &str,
    until: Option<u64>,
    node: Option<u32>,
    canary: Option<Bug>,
) -> Result<Followed> {
    let mut lines = text.lines();
    let heading = lines.next().context("the recording is empty")?;
    let heading: Heading = serde_json::from_str(heading).context("not a recording")?;
    let steps = lines.map(serde_json::from_str).collect::<Result<Vec<Step>, _>>()?;
    let until = until.unwrap_or(u64::MAX);
    let mut world = World::new(heading.seed, heading.scenario, canary)?;
    let count = world.nodes.len() as u32;
    ensure!(node.is_none_or(|node| node < count), "nodes are numbered from 0 to {}", count - 1);
    world.replay_mode = Some(ReplayMode::Compare { steps, until });
    let _facts = run_all_phases(&mut world);
    let shown = node.map_or(0..count, |node| node..node + 1);
    Ok(Followed {
        events: world.trace.events(),
        differs: world.differs,
        nodes: shown.map(|node| world.describe_node(node)).collect(),
        violation: world.violation,
    })
}

impl World {
    /// Records the event that was just processed, or compares it with the recording.
    pub(super) fn record_or_compare(&mut self, what: Option<String>) {
        let Some(what) = what else { return };
        let digest = HEXLOWER.encode(&self.trace.digest()[..8]);
        let (event, at_ms) = (self.trace.events(), self.now_ms());
        let step = Step { event, at_ms, what, digest };
        match &mut self.replay_mode {
            Some(ReplayMode::Record(steps)) => steps.push(step),
            Some(ReplayMode::Compare { steps, until }) => {
                // The recording omits setup events, so it does not start at event 1.
                let first = steps.first().map_or(event, |first| first.event);
                let held = steps.get((event - first.min(event)) as usize);
                if held != Some(&step) && event >= first {
                    self.differs.get_or_insert(event);
                }
                self.stopped = event >= *until || self.differs.is_some();
            }
            None => {}
        }
    }

    /// Returns an event's description for the recording, or `None` if the run is neither recorded
    /// nor replayed.
    pub(super) fn caption(&self, event: &Event) -> Option<String> {
        self.replay_mode.as_ref()?;
        let text = format!("{event:?}");
        Some(text.chars().take(120).collect())
    }

    /// Returns a node's state as JSON, for debugging.
    fn describe_node(&self, node: u32) -> Value {
        let at = &self.nodes[node as usize];
        let device = &at.device;
        let engine = device.engine.as_ref();
        let links: Vec<_> = at.links.iter().filter_map(|link| self.peer(node, *link)).collect();
        let payments: Vec<Value> = engine
            .map(|engine| engine.history(&device.disk))
            .into_iter()
            .flatten()
            .map(|view| {
                json!({
                    "id": view.id.to_string(), "outgoing": view.outgoing,
                    "sequence": view.sequence, "sum": view.sum.minor(), "state": view.state.word(),
                })
            })
            .collect();
        json!({
            "node": node, "gateway": at.gateway_of.is_some(), "adversary": at.adversary,
            "author": device.identity.map(|it| it.author().to_string()),
            "up": device.is_up(), "life": device.life, "unsynced": device.disk.unsynced(),
            "clock_ms": device.clock.local_time_ms(self.now_ms()), "links_to": links,
            "status": engine.map(|engine| format!("{:?}", engine.status())),
            "payments": payments,
        })
    }
}
