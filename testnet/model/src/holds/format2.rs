//! Model of escrow holds in journal format 2: atomic decisions, activation, and a conversion from
//! format 1 that may be interrupted or repeated.
//!
//! Format 2 is activated in every state that one format 1 gateway can reach, even with transfers in
//! flight. Any input may then arrive at any time and any number of times, which covers stale reads,
//! retries and gateway crashes.

use super::{Attempt, FROZEN, Gateway, Happening, ONCE, STANDS, Share, Terms, WHOLE, World};
use stateright::{Model, Property};

/// Property: a hold's state agrees with its postings.
pub const CONSISTENT: &str = "an open hold has paid nothing out, and an ended hold is empty";
/// Property: a conversion from format 1 can always be completed.
pub const COMPLETES: &str =
    "after the deadline, a conversion and a tick empty every hold that has terms";

/// A deliberate bug in the escrow rules.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// Each attempt to collect a bill pays out under its own idempotency key, so the bill can be
    /// paid twice.
    SumOfAttempt,
    /// The gateway, and not the journal, checks that a hold is open.
    ChecksOutsideJournal,
    /// Plain transfers still reach escrow accounts after journal format 2 is activated.
    EscrowTakesTransfers,
    /// The conversion to journal format 2 trusts the customer database over the journal's postings.
    IgnoresPostings,
    /// Repeating the conversion to journal format 2 reopens an escrow hold.
    AdoptsTwice,
    /// The periodic task returns escrowed money even though the bill's terms are lost.
    ExpiresWithoutTerms,
    /// The periodic task never expires an escrow hold.
    NeverExpires,
}

/// The escrow model for journal format 2.
#[derive(Clone, Copy, Debug, Default)]
pub struct JournalHolds {
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Hold {
    #[default]
    Absent,
    Open,
    Ended,
}

/// The complete model state: the format 1 state, and the journal's escrow hold for each attempt to
/// collect the bill.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    world: World,
    is_active: bool,
    holds: [Hold; 2],
}

/// A transition of the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// A step of the format 1 model.
    Format1(Happening),
    /// Format 2 is activated.
    Activate,
    /// The journal handles an input for the given attempt to collect the bill.
    Decide(usize, Input),
}

/// The journal's inputs for a bill.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Input {
    /// Opens a new escrow hold to collect the bill.
    Open,
    /// Pays this payer's share.
    Fund(usize),
    /// Cancels the escrow hold.
    Void,
    /// Expires the escrow hold if its deadline has passed.
    Tick,
    /// Converts escrowed money from journal format 1 into a hold, using the bill's terms in the
    /// customer database.
    Adopt,
    /// Two administrators return escrowed money whose terms are lost.
    VoidFrozen,
}

/// All inputs that need no administrator approval.
const ORDINARY: [Input; 6] =
    [Input::Open, Input::Fund(0), Input::Fund(1), Input::Void, Input::Tick, Input::Adopt];

impl Attempt {
    fn is_empty(&self) -> bool {
        self.is_paid_out || !self.shares.iter().any(|it| it.is_in())
    }

    fn is_collected(&self) -> bool {
        self.shares.iter().all(|it| it.is_in())
    }

    fn has_paid_out(&self) -> bool {
        self.is_paid_out || self.shares.contains(&Share::Returned)
    }

    fn return_shares(&mut self) {
        if !self.is_paid_out {
            self.shares = self.shares.map(|it| if it.is_in() { Share::Returned } else { it });
        }
    }
}

impl State {
    fn postings(&self) -> [([Share; 2], bool); 2] {
        self.world.attempts.map(|it| (it.shares, it.is_paid_out))
    }

    fn is_frozen(&self, at: usize) -> bool {
        self.is_active
            && self.holds[at] == Hold::Absent
            && self.world.attempts[at].terms == Terms::Lost
    }
}

impl JournalHolds {
    fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    fn decide(&self, last: &State, at: usize, input: Input) -> State {
        let (mut next, is_paid) = (last.clone(), last.world.is_paid());
        let (attempt, hold) = (&mut next.world.attempts[at], &mut next.holds[at]);
        let has_terms = matches!(attempt.terms, Terms::Agreed | Terms::Refused);
        let is_unused = !has_terms && attempt.shares == [Share::Unpaid; 2];
        let is_over = match (input, *hold) {
            (Input::Open, Hold::Absent)
                if is_unused && !is_paid && !last.holds.contains(&Hold::Open) =>
            {
                // An attempt to collect the bill leaves no trace if nobody paid and its terms were
                // lost, so its number is reused.
                attempt.refusal_confirmed = false;
                false
            }
            (Input::Fund(payer), Hold::Open) if !attempt.is_late => {
                attempt.shares[payer] = Share::InTime;
                false
            }
            (Input::Fund(payer), Hold::Ended) if self.has(Bug::ChecksOutsideJournal) => {
                attempt.shares[payer] = Share::InTime;
                return next;
            }
            (Input::Void, Hold::Open) => {
                attempt.refusal_confirmed = true;
                true
            }
            (Input::Tick, Hold::Open) if !self.has(Bug::NeverExpires) => false,
            (Input::Tick, Hold::Absent)
                if self.has(Bug::ExpiresWithoutTerms) && attempt.is_late =>
            {
                true
            }
            (Input::Adopt, hold)
                if has_terms && (hold == Hold::Absent || self.has(Bug::AdoptsTwice)) =>
            {
                attempt.terms == Terms::Refused
                    || attempt.has_paid_out() && !self.has(Bug::IgnoresPostings)
            }
            (Input::VoidFrozen, Hold::Absent) if !has_terms => {
                attempt.return_shares();
                return next;
            }
            _ => return next,
        };
        // Paying out, ending the hold and returning shares are one atomic decision.
        attempt.is_paid_out |=
            !is_over && attempt.is_collected() && (!is_paid || self.has(Bug::SumOfAttempt));
        *hold = if is_over || attempt.is_collected() || attempt.is_late {
            attempt.return_shares();
            Hold::Ended
        } else {
            Hold::Open
        };
        next
    }

    fn completes(&self, state: &State, at: usize) -> bool {
        let mut late = state.clone();
        late.world.attempts[at].is_late = true;
        let done = self.decide(&self.decide(&late, at, Input::Adopt), at, Input::Tick);
        state.is_frozen(at) || done.world.attempts[at].is_empty()
    }
}

impl Model for JournalHolds {
    type State = State;
    type Action = Step;

    fn init_states(&self) -> Vec<State> {
        vec![State::default()]
    }

    fn actions(&self, state: &State, steps: &mut Vec<Step>) {
        let mut earlier = Vec::new();
        if state.is_active {
            for at in 0..2 {
                steps.extend(
                    ORDINARY.into_iter().chain([Input::VoidFrozen]).map(|it| Step::Decide(at, it)),
                );
                earlier.extend([Happening::Loses(at), Happening::Lapses(at)]);
            }
            earlier.push(Happening::GoesOn(false));
        } else {
            earlier.extend(state.world.happenings());
            steps.push(Step::Activate);
        }
        steps.extend(earlier.into_iter().map(Step::Format1));
    }

    fn next_state(&self, last: &State, step: Step) -> Option<State> {
        Some(match step {
            Step::Format1(it) => State { world: last.world.after(it), ..*last },
            Step::Decide(at, input) => self.decide(last, at, input),
            Step::Activate => {
                let mut next = State { is_active: true, ..last.clone() };
                if !self.has(Bug::EscrowTakesTransfers) {
                    // The journal rejects every format 1 transfer that is still in flight.
                    next.world.gateway = Gateway::Idle;
                }
                next
            }
        })
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(ONCE, |_, state: &State| {
                !state.world.attempts.iter().all(|it| it.is_paid_out)
            }),
            Property::always(WHOLE, |_, state: &State| {
                state.world.attempts.iter().all(|it| !it.is_paid_out || it.is_collected())
            }),
            Property::always(STANDS, |_, state: &State| {
                !state.world.attempts.iter().any(|it| it.refusal_confirmed && it.is_paid_out)
            }),
            Property::always(CONSISTENT, |_, state: &State| {
                state.holds.iter().zip(&state.world.attempts).all(|(hold, attempt)| match hold {
                    Hold::Absent => true,
                    Hold::Open => !attempt.has_paid_out() && !attempt.is_collected(),
                    Hold::Ended => attempt.is_empty(),
                })
            }),
            Property::always(COMPLETES, |model: &Self, state: &State| {
                !state.is_active || (0..2).all(|at| model.completes(state, at))
            }),
            Property::always(FROZEN, |model: &Self, state: &State| {
                let stays = |at| {
                    ORDINARY
                        .iter()
                        .all(|it| model.decide(state, at, *it).postings() == state.postings())
                };
                (0..2).filter(|at| state.is_frozen(*at)).all(stays)
            }),
            Property::sometimes(
                "a conversion is interrupted between two funded holds",
                |_, state: &State| {
                    state.holds == [Hold::Open, Hold::Absent]
                        && state.world.attempts.iter().all(|it| !it.is_empty())
                },
            ),
            Property::sometimes(
                "a hold pays after the register has lost its terms",
                |model: &Self, state: &State| {
                    let Attempt { terms, is_paid_out, .. } = state.world.attempts[0];
                    terms == Terms::Lost
                        && !is_paid_out
                        && model.decide(state, 0, Input::Fund(0)).world.attempts[0].is_paid_out
                },
            ),
            Property::sometimes("money is frozen after its deadline", |_, state: &State| {
                state.is_frozen(0)
                    && state.world.attempts[0].is_late
                    && !state.world.attempts[0].is_empty()
            }),
        ]
    }
}
