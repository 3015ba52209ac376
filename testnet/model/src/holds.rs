//! Model of a shared bill in escrow. Two people pay their shares, and the bank either pays out
//! the total or returns the shares. There are at most two attempts to collect the bill.
//!
//! [`format2`] has the rules and their properties. This module generates the states that a gateway
//! of journal format 1 may have left behind, from which they start.
//!
//! A share may arrive at any time after its attempt began, even after a refusal or the deadline. A
//! gateway reads the journal, then the bill's terms, then requests transfers one by one. It may
//! crash at any point, and its clock may be ahead of the journal. If the terms are lost, no money
//! moves. The journal rejects duplicate references and overdrafts.

pub mod format2;

/// Property: a bill is paid at most once.
pub const ONCE: &str = "a bill is paid once";
/// Property: the payee is paid only if all shares arrived in time, and none is then returned.
pub const WHOLE: &str = "the sum is passed on only with all shares, and none of them returns";
/// Property: once a participant's refusal has been confirmed, that attempt to collect the bill
/// never pays out.
pub const STANDS: &str = "who has heard that all returns is not overtaken";
/// Property: no escrowed money moves while the bill's terms are missing from the customer database.
pub const FROZEN: &str = "lost terms move nothing";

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

/// The state in journal format 1.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct World {
    attempts: [Attempt; 2],
    gateway: Gateway,
}

/// A transition in journal format 1. The first number is the index of an attempt to collect the
/// bill, and the second a payer.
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
    Looks(usize),
    /// A gateway takes its next step. The flag is set if its clock is ahead.
    GoesOn(bool),
}

impl World {
    fn is_paid(&self) -> bool {
        self.attempts.iter().any(|it| it.is_paid_out)
    }

    fn step_gateway(&mut self, is_ahead: bool) {
        let is_paid = self.is_paid();
        let has_funds = |it: &Attempt, shares: usize| {
            !it.is_paid_out && it.shares.iter().filter(|it| it.is_in()).count() >= shares
        };
        self.gateway = match self.gateway {
            Gateway::Idle => Gateway::Idle,
            Gateway::Reads(at, books, was_paid) => {
                let now = &mut self.attempts[at];
                let stands = now.terms == Terms::Agreed
                    && !was_paid
                    && !books.shares.contains(&Share::Returned);
                let waits = now.terms == Terms::Lost;
                if stands && books.shares == [Share::InTime; 2] {
                    Gateway::PaysOut(at)
                } else if books.is_paid_out || waits || stands && !books.is_late && !is_ahead {
                    Gateway::Idle
                } else {
                    let inside = books.shares.map(Share::is_in);
                    now.seemed_over = true;
                    now.refusal_confirmed |= books.terms == Terms::Refused && inside == [false; 2];
                    Gateway::Returns(at, inside)
                }
            }
            Gateway::PaysOut(at) => {
                let attempt = &mut self.attempts[at];
                attempt.is_paid_out |= !is_paid && has_funds(attempt, 2);
                Gateway::Idle
            }
            Gateway::Returns(at, mut left) => {
                let Some(payer) = left.iter().position(|it| *it) else { return };
                let attempt = &mut self.attempts[at];
                if attempt.shares[payer].is_in() && has_funds(attempt, 1) {
                    attempt.shares[payer] = Share::Returned;
                }
                left[payer] = false;
                Gateway::Returns(at, left)
            }
        };
        if let Gateway::Returns(_, [false, false]) = self.gateway {
            self.gateway = Gateway::Idle;
        }
    }

    fn happenings(&self) -> Vec<Happening> {
        let mut possible = Vec::new();
        for (at, attempt) in self.attempts.iter().enumerate() {
            if attempt.terms == Terms::NotYet {
                let first = self.attempts[0];
                let may_begin = at == 0 || first.seemed_over || first.terms == Terms::Lost;
                possible.extend(may_begin.then_some(Happening::Begins(at)));
                continue;
            }
            let unpaid = (0..2).filter(|payer| attempt.shares[*payer] == Share::Unpaid);
            possible.extend(unpaid.map(|payer| Happening::Pays(at, payer)));
            possible.extend((attempt.terms == Terms::Agreed).then_some(Happening::Refuses(at)));
            possible.push(Happening::Looks(at));
            // The second attempt to collect the bill is modelled only for its effect on the first.
            if at == 0 {
                possible.extend([Happening::Loses(at), Happening::Lapses(at)]);
            }
        }
        possible.extend([false, true].map(Happening::GoesOn));
        possible
    }

    fn after(&self, happening: Happening) -> Self {
        let mut world = self.clone();
        match happening {
            Happening::Begins(at) => world.attempts[at].terms = Terms::Agreed,
            Happening::Pays(at, payer) => {
                let attempt = &mut world.attempts[at];
                attempt.shares[payer] = if attempt.is_late { Share::Late } else { Share::InTime };
            }
            Happening::Refuses(at) => world.attempts[at].terms = Terms::Refused,
            Happening::Loses(at) => world.attempts[at].terms = Terms::Lost,
            Happening::Lapses(at) => world.attempts[at].is_late = true,
            Happening::Looks(at) => {
                // Keep only the fields that the gateway uses, so that equivalent states compare
                // equal.
                let then =
                    Attempt { seemed_over: false, refusal_confirmed: false, ..self.attempts[at] };
                world.gateway = Gateway::Reads(at, then, self.is_paid());
            }
            Happening::GoesOn(is_ahead) => world.step_gateway(is_ahead),
        }
        world
    }
}
