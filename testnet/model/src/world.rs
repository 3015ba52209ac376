//! State transitions of the settlement model: two gateways that share one journal.
//!
//! A gateway reads the journal, decides, writes the unit of work, and then responds. The journal
//! accepts a write only if nothing was written since the read; a stale decision is discarded and
//! the request retried. A crash loses the gateway's memory. Any entry may be submitted to either
//! gateway at any time and any number of times, which covers loss, delay, reordering, duplicates
//! and retries.

use crate::book::{Book, Standing, Step};
use crate::bug::Bug;
use crate::cast::Entry;
use crate::properties;
use crate::rule::{Draw, Request, View};
use stateright::{Model, Property};

/// Number of gateways.
pub const GATEWAYS: usize = 2;

/// A gateway's processing state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Phase {
    /// Waiting for a request.
    Idle,
    /// Holding a decision that is not durable yet.
    Holding {
        /// The request that was decided.
        request: Request,
        /// The steps to write.
        unit: Vec<Step>,
    },
    /// Holding a stale decision, which the journal will reject because the other gateway wrote
    /// first.
    Overtaken,
    /// About to respond to a submission.
    Answering {
        /// The submitted entry.
        entry: Entry,
        /// The status to report.
        answer: Standing,
        /// Whether the entry had already been decided.
        repeated: bool,
        /// Steps still to be written. Empty unless a bug is injected.
        unwritten: Vec<Step>,
    },
    /// Crashed, and not restarted yet.
    Down {
        /// The work that the crash lost.
        lost: Lost,
    },
}

/// The work that a gateway lost in a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Lost {
    /// Nothing that a client is waiting for.
    Nothing,
    /// A submitted entry that was not durable yet.
    Intake(Entry),
    /// The response for an entry that was already durable.
    Answer(Entry),
}

/// The state of one gateway.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Gateway {
    /// The gateway's processing state.
    pub phase: Phase,
    /// Whether the claim deadline has passed by this gateway's clock.
    pub late: bool,
    /// Bit set of the entries that this gateway received. Only an injected bug uses it.
    taken: u8,
}

/// The complete model state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct World {
    /// The shared, durable journal.
    pub book: Book,
    /// The state of each gateway.
    pub gateways: [Gateway; GATEWAYS],
}

/// An event at one gateway.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Happening {
    /// The gateway receives a request.
    Asked(Request),
    /// The gateway writes its decision to the journal, unless the journal has changed since it was
    /// read.
    Writes,
    /// The gateway crashes halfway through a write. Possible only with the torn write bug.
    CrashesWriting,
    /// The gateway's response is delivered.
    Answers,
    /// The gateway crashes.
    Crashes,
    /// The gateway restarts and reads the journal.
    Restarts,
    /// The claim deadline passes by the gateway's clock.
    ClockPasses,
}

/// A transition of the model: a gateway's index and the event at it.
pub type Action = (usize, Happening);

/// The settlement model.
#[derive(Clone, Copy, Debug, Default)]
pub struct Bank {
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

impl Bank {
    fn view<'a>(&self, world: &'a World, at: usize) -> View<'a> {
        let gateway = &world.gateways[at];
        View { book: &world.book, late: gateway.late, taken: gateway.taken, bug: self.bug }
    }

    /// Returns a gateway's next phase after it receives `request`.
    fn handle_request(&self, world: &World, at: usize, request: Request) -> Phase {
        let view = self.view(world, at);
        let unit = view.decide(request);
        let answers_first = self.bug == Some(Bug::AnswersFirst);
        match request {
            Request::Submit(entry) if unit.is_empty() || answers_first => {
                let repeated = unit.is_empty();
                let answer = standing_after(&world.book, &unit, entry);
                Phase::Answering { entry, answer, repeated, unwritten: unit }
            }
            _ => Phase::Holding { request, unit },
        }
    }

    /// Writes a decision's steps to the journal atomically, and marks the other gateway's pending
    /// decision as stale.
    fn write(&self, world: &mut World, at: usize, unit: &[Step]) {
        if unit.is_empty() {
            return;
        }
        unit.iter().for_each(|step| world.book.apply(*step));
        if self.bug == Some(Bug::WritesWhatWasOvertaken) {
            return;
        }
        for (other, gateway) in world.gateways.iter_mut().enumerate() {
            if other != at && matches!(gateway.phase, Phase::Holding { .. }) {
                gateway.phase = Phase::Overtaken;
            }
        }
    }

    /// Writes a gateway's pending decision, or discards it if stale, and advances the gateway's
    /// phase.
    fn commit_pending(&self, world: &mut World, at: usize) {
        let Phase::Holding { request, unit } = world.gateways[at].phase.clone() else {
            world.gateways[at].phase = Phase::Idle;
            return;
        };
        self.write(world, at, &unit);
        world.gateways[at].phase = match request {
            Request::Submit(entry) => {
                if self.bug == Some(Bug::KeepsConflictsToItself) {
                    world.gateways[at].taken |= 1 << entry as u8;
                }
                let answer = standing_after(&world.book, &[], entry);
                Phase::Answering { entry, answer, repeated: false, unwritten: Vec::new() }
            }
            Request::EndClaims(_) | Request::CloseCase { .. } => Phase::Idle,
        };
    }
}

/// Returns the status that an entry will have once `unit` is written.
fn standing_after(book: &Book, unit: &[Step], entry: Entry) -> Standing {
    let mut book = book.clone();
    unit.iter().for_each(|step| book.apply(*step));
    book.standing(entry)
}

/// Iterates over all possible requests.
pub fn requests() -> impl Iterator<Item = Request> {
    let entries = Entry::ALL.into_iter().map(Request::Submit);
    entries.chain([
        Request::EndClaims(Draw::Ascending),
        Request::EndClaims(Draw::Descending),
        Request::CloseCase { denied: false },
        Request::CloseCase { denied: true },
    ])
}

impl Model for Bank {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        let gateway = Gateway { phase: Phase::Idle, late: false, taken: 0 };
        vec![World { book: Book::funded(), gateways: [gateway.clone(), gateway] }]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        for (at, gateway) in world.gateways.iter().enumerate() {
            match gateway.phase {
                Phase::Idle => {
                    let view = self.view(world, at);
                    // Resubmitted entries get a response. Skip other requests that would change
                    // nothing.
                    let asked = requests().filter(|request| {
                        matches!(request, Request::Submit(_)) || !view.refuses(*request)
                    });
                    actions.extend(asked.map(|request| (at, Happening::Asked(request))));
                }
                Phase::Holding { .. } => {
                    actions.extend([(at, Happening::Writes), (at, Happening::Crashes)]);
                    if self.bug == Some(Bug::TearsUnits) {
                        actions.push((at, Happening::CrashesWriting));
                    }
                }
                Phase::Overtaken => {
                    actions.extend([(at, Happening::Writes), (at, Happening::Crashes)]);
                }
                Phase::Answering { .. } => {
                    actions.extend([(at, Happening::Answers), (at, Happening::Crashes)]);
                }
                Phase::Down { .. } => actions.push((at, Happening::Restarts)),
            }
            if !gateway.late {
                actions.push((at, Happening::ClockPasses));
            }
        }
    }

    fn next_state(&self, last: &World, (at, happening): Action) -> Option<World> {
        let mut world = last.clone();
        match happening {
            Happening::Asked(request) => {
                world.gateways[at].phase = self.handle_request(last, at, request);
            }
            Happening::Writes => self.commit_pending(&mut world, at),
            Happening::CrashesWriting => {
                if let Phase::Holding { unit, .. } = &last.gateways[at].phase {
                    self.write(&mut world, at, &unit[..unit.len() / 2]);
                }
                world.gateways[at].phase = Phase::Down { lost: Lost::Nothing };
            }
            Happening::Answers => {
                if let Phase::Answering { unwritten, .. } = &last.gateways[at].phase {
                    self.write(&mut world, at, unwritten);
                }
                world.gateways[at].phase = Phase::Idle;
            }
            Happening::Crashes => {
                let lost = match &last.gateways[at].phase {
                    Phase::Holding { request: Request::Submit(entry), .. } => Lost::Intake(*entry),
                    Phase::Answering { entry, .. } => Lost::Answer(*entry),
                    _ => Lost::Nothing,
                };
                world.gateways[at].phase = Phase::Down { lost };
            }
            Happening::Restarts => world.gateways[at].phase = Phase::Idle,
            Happening::ClockPasses => world.gateways[at].late = true,
        }
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        properties::all()
    }
}
