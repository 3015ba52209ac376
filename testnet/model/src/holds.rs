//! Model of a shared bill in escrow. Two people pay their shares, and two gateways either pay out
//! the total or return the shares. There are at most two attempts to collect the bill.
//!
//! It models journal format 1, whose states are the starting points of [`format2`].
//!
//! A share may arrive at any time after its attempt began, even after a refusal or the deadline. A
//! gateway reads the journal, then the bill's terms, then requests transfers one by one. It may
//! crash at any point, and its clock may be ahead of the journal. If the terms are lost, no money
//! moves. The journal rejects duplicate references and overdrafts.

pub mod format2;

use stateright::{Model, Property};

/// Property: a bill is paid at most once.
pub const ONCE: &str = "a bill is paid once";
/// Property: the payee is paid only if all shares arrived in time, and none is then returned.
pub const WHOLE: &str = "the sum is passed on only with all shares, and none of them returns";
/// Property: once a participant's refusal has been confirmed, that attempt to collect the bill
/// never pays out.
pub const STANDS: &str = "who has heard that all returns is not overtaken";
/// Property: after the deadline, one gateway pass empties any escrow account whose terms are known.
pub const EMPTIED: &str = "after the date one look empties a pot";
/// Property: no escrowed money moves while the bill's terms are missing from the customer database.
pub const FROZEN: &str = "lost terms move nothing";

/// A deliberate bug in the escrow rules.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// All escrowed money shares one account, so an overdraft never blocks a transfer.
    OnePotForAll,
    /// Each attempt to collect a bill pays out under its own idempotency key, so the bill can be
    /// paid twice.
    SumOfAttempt,
    /// A gateway reads the bill's terms before the journal.
    TermsFirst,
    /// Shares stay in escrow until somebody refuses, even after the deadline.
    NeverExpires,
    /// Shares are returned when the bill's terms are lost.
    ReturnsWithoutTerms,
}

/// The escrow model for journal format 1.
#[derive(Clone, Copy, Debug, Default)]
pub struct Holds {
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Share {
    #[default]
    Unpaid,
    InTime,
    Late,
    Returned,
}

impl Share {
    fn is_in(self) -> bool {
        matches!(self, Share::InTime | Share::Late)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Terms {
    #[default]
    NotYet,
    Agreed,
    Refused,
    Lost,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Attempt {
    terms: Terms,
    shares: [Share; 2],
    is_paid_out: bool,
    /// Whether the journal's time is past the deadline for paying shares.
    is_late: bool,
    /// Whether a gateway has found this attempt to collect the bill finished, so that the next one
    /// may begin.
    seemed_over: bool,
    /// Whether a participant refused the bill, and was told that all shares will be returned.
    refusal_confirmed: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Gateway {
    #[default]
    Idle,
    /// The gateway has read the journal but not yet the bill's terms. Holds the index of the
    /// attempt to collect the bill, its state at that read, and whether the bill was paid.
    Reads(usize, Attempt, bool),
    PaysOut(usize),
    Returns(usize, [bool; 2]),
}

/// The complete model state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct World {
    attempts: [Attempt; 2],
    gateways: [Gateway; 2],
}

/// A transition of the model. The first number is the index of an attempt to collect the bill,
/// except in `GoesOn`; the second is a payer or gateway.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Happening {
    /// An attempt to collect the bill begins.
    Begins(usize),
    /// A payer's share arrives in escrow.
    Pays(usize, usize),
    /// A participant refuses the bill.
    Refuses(usize),
    /// The customer database loses the terms of one attempt to collect the bill.
    Loses(usize),
    /// The deadline for paying shares passes.
    Lapses(usize),
    /// A gateway starts processing an attempt to collect the bill. Any unfinished work is
    /// abandoned, as in a crash.
    Looks(usize, usize),
    /// A gateway takes its next step. The flag is set if its clock is ahead.
    GoesOn(usize, bool),
}

impl World {
    fn is_paid(&self) -> bool {
        self.attempts.iter().any(|it| it.is_paid_out)
    }
}

impl Holds {
    fn step_gateway(&self, world: &mut World, gateway: usize, is_ahead: bool) {
        let is_paid = world.is_paid();
        let has_funds = |it: &Attempt, shares: usize| {
            let inside = it.shares.iter().filter(|it| it.is_in()).count();
            self.bug == Some(Bug::OnePotForAll) || !it.is_paid_out && inside >= shares
        };
        world.gateways[gateway] = match world.gateways[gateway] {
            Gateway::Idle => Gateway::Idle,
            Gateway::Reads(at, then, was_paid) => {
                let now = &mut world.attempts[at];
                let (books, terms, is_paid) = match self.bug {
                    Some(Bug::TermsFirst) => (*now, then.terms, is_paid),
                    _ => (then, now.terms, was_paid),
                };
                let is_paid =
                    if self.bug == Some(Bug::SumOfAttempt) { books.is_paid_out } else { is_paid };
                let stands =
                    terms == Terms::Agreed && !is_paid && !books.shares.contains(&Share::Returned);
                let waits = match terms {
                    Terms::Lost => self.bug != Some(Bug::ReturnsWithoutTerms),
                    Terms::Agreed => self.bug == Some(Bug::NeverExpires),
                    _ => false,
                };
                if stands && books.shares == [Share::InTime; 2] {
                    Gateway::PaysOut(at)
                } else if books.is_paid_out || waits || stands && !books.is_late && !is_ahead {
                    Gateway::Idle
                } else {
                    let inside = books.shares.map(Share::is_in);
                    now.seemed_over = true;
                    now.refusal_confirmed |= then.terms == Terms::Refused && inside == [false; 2];
                    Gateway::Returns(at, inside)
                }
            }
            Gateway::PaysOut(at) => {
                let attempt = &mut world.attempts[at];
                let is_used =
                    if self.bug == Some(Bug::SumOfAttempt) { attempt.is_paid_out } else { is_paid };
                attempt.is_paid_out |= !is_used && has_funds(attempt, 2);
                Gateway::Idle
            }
            Gateway::Returns(at, mut left) => {
                let Some(payer) = left.iter().position(|it| *it) else { return };
                let attempt = &mut world.attempts[at];
                if attempt.shares[payer].is_in() && has_funds(attempt, 1) {
                    attempt.shares[payer] = Share::Returned;
                }
                left[payer] = false;
                Gateway::Returns(at, left)
            }
        };
        if let Gateway::Returns(_, [false, false]) = world.gateways[gateway] {
            world.gateways[gateway] = Gateway::Idle;
        }
    }

    fn is_emptied(&self, world: &World, at: usize) -> bool {
        let mut world = world.clone();
        world.attempts[at].is_late = true;
        world.gateways[0] = Gateway::Reads(at, world.attempts[at], world.is_paid());
        while world.gateways[0] != Gateway::Idle {
            self.step_gateway(&mut world, 0, false);
        }
        let attempt = world.attempts[at];
        attempt.is_paid_out
            || attempt.terms == Terms::Lost
            || !attempt.shares.iter().any(|it| it.is_in())
    }

    /// Whether a gateway would leave the money of the first attempt to collect the bill untouched
    /// if its terms are lost.
    fn is_frozen(&self, world: &World) -> bool {
        let mut world = world.clone();
        world.gateways[0] = Gateway::Reads(0, world.attempts[0], world.is_paid());
        self.step_gateway(&mut world, 0, true);
        world.attempts[0].terms != Terms::Lost || world.gateways[0] == Gateway::Idle
    }
}

impl Model for Holds {
    type State = World;
    type Action = Happening;

    fn init_states(&self) -> Vec<World> {
        vec![World::default()]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Happening>) {
        for (at, attempt) in world.attempts.iter().enumerate() {
            if attempt.terms == Terms::NotYet {
                actions.extend(
                    (at == 0
                        || world.attempts[0].seemed_over
                        || world.attempts[0].terms == Terms::Lost)
                        .then_some(Happening::Begins(at)),
                );
                continue;
            }
            let unpaid = (0..2).filter(|payer| attempt.shares[*payer] == Share::Unpaid);
            actions.extend(unpaid.map(|payer| Happening::Pays(at, payer)));
            actions.extend((attempt.terms == Terms::Agreed).then_some(Happening::Refuses(at)));
            actions.extend([Happening::Looks(at, 0), Happening::Looks(at, 1)]);
            // The second attempt to collect the bill is modelled only for its effect on the first.
            actions.extend(
                [Happening::Loses(at), Happening::Lapses(at)].into_iter().filter(|_| at == 0),
            );
        }
        actions.extend(
            [(0, false), (1, false), (1, true)]
                .map(|(it, is_ahead)| Happening::GoesOn(it, is_ahead)),
        );
    }

    fn next_state(&self, last: &World, happening: Happening) -> Option<World> {
        let mut world = last.clone();
        match happening {
            Happening::Begins(at) => world.attempts[at].terms = Terms::Agreed,
            Happening::Pays(at, payer) => {
                let attempt = &mut world.attempts[at];
                attempt.shares[payer] = if attempt.is_late { Share::Late } else { Share::InTime };
            }
            Happening::Refuses(at) => world.attempts[at].terms = Terms::Refused,
            Happening::Loses(at) => world.attempts[at].terms = Terms::Lost,
            Happening::Lapses(at) => world.attempts[at].is_late = true,
            Happening::Looks(at, gateway) => {
                // Keep only the fields that the gateway uses, so that equivalent states compare
                // equal.
                let then =
                    Attempt { seemed_over: false, refusal_confirmed: false, ..last.attempts[at] };
                world.gateways[gateway] = Gateway::Reads(at, then, last.is_paid());
            }
            Happening::GoesOn(gateway, is_ahead) => {
                self.step_gateway(&mut world, gateway, is_ahead)
            }
        }
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(ONCE, |_, world: &World| {
                !world.attempts.iter().all(|it| it.is_paid_out)
            }),
            Property::always(WHOLE, |_, world: &World| {
                world.attempts.iter().all(|it| !it.is_paid_out || it.shares == [Share::InTime; 2])
            }),
            Property::always(STANDS, |_, world: &World| {
                !world.attempts.iter().any(|it| it.refusal_confirmed && it.is_paid_out)
            }),
            Property::always(EMPTIED, |model: &Self, world| {
                (0..2).all(|at| model.is_emptied(world, at))
            }),
            Property::always(FROZEN, |model: &Self, world| model.is_frozen(world)),
            Property::sometimes(
                "all shares return, and the second attempt pays",
                |_, world: &World| {
                    world.attempts[0].shares == [Share::Returned; 2]
                        && world.attempts[1].is_paid_out
                },
            ),
            Property::sometimes(
                "one gateway passes on while the other returns",
                |_, world: &World| {
                    matches!(world.gateways, [Gateway::PaysOut(0), Gateway::Returns(0, _)])
                },
            ),
            Property::sometimes("both attempts have all shares", |_, world: &World| {
                world.attempts.iter().all(|it| it.shares == [Share::InTime; 2])
            }),
        ]
    }
}
