//! Model of a double spender that repeatedly renews its offline limit and pays a payee who never
//! reaches the bank (the *market*).
//!
//! The bank processes one branch of the attacker's log, with any number of renewals. The attacker
//! may show the payee any grant, any bank checkpoint, and any entry from another branch. The payee
//! decides using only what it has been shown and the payments that it holds.

use stateright::{Model, Property};

/// The limit of each of the two active grants.
const HALF: u8 = 2;
/// Maximum number of the attacker's log entries that the bank processes. `NUMBERS` bounds the
/// sequence numbers shown to the offline payee.
const DECIDED_MAX: usize = 3;
const NUMBERS: usize = 6;

/// Property: a payee who stays offline accepts at most one offline limit in total, however often
/// the limit was renewed.
pub const ONE_LIMIT: &str = "one market takes one limit at most";

/// A deliberate bug in the rules by which an offline payee accepts payments.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Bug {
    /// Checkpoints do not show that a grant has ended.
    HidesTheEnd,
    /// The offline payee accepts more payments even if a bank checkpoint conflicts with those that
    /// it holds.
    ForgetsWhatItHolds,
    /// The offline payee accepts a bank checkpoint older than one that it has seen.
    TakesOldNews,
}

/// A grant's state in a bank checkpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Grant {
    /// Total spent in the entries that the bank has processed, or the whole limit once the grant
    /// has ended.
    total: u8,
    settled: u8,
}

/// The bank's signed state of all grants. [`World::checkpoints`] has one for each number of
/// processed log entries.
type Checkpoint = Vec<Grant>;

/// A payment that the offline payee accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Taken {
    number: usize,
    grant: usize,
    start: u8,
    amount: u8,
}

impl Taken {
    /// Whether an honest payer could not have signed both payments.
    fn contradicts(&self, other: &Self) -> bool {
        let (one, next) = if self.number < other.number { (self, other) } else { (other, self) };
        let end = one.start + one.amount;
        let same = one.grant == next.grant;
        one.number == next.number
            || one.grant > next.grant
            || same && end > next.start
            || next.number - one.number == 1 && next.start != if same { end } else { 0 }
    }

    /// Whether the payment is still pending according to a bank checkpoint that covers the first
    /// `decided` log entries.
    fn is_open(&self, decided: usize, checkpoint: &Checkpoint) -> bool {
        let total = checkpoint.get(self.grant).map_or(0, |grant| grant.total);
        self.number >= decided && self.start >= total
    }
}

/// The complete model state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct World {
    checkpoints: Vec<Checkpoint>,
    /// Index of the grant used by the last log entry that the bank processed.
    reached: usize,
    /// Index of the newest bank checkpoint shown to the offline payee.
    shown: usize,
    taken: Vec<Taken>,
}

impl World {
    /// Returns the total amount that the offline payee accepted.
    fn sum(&self) -> u8 {
        self.taken.iter().map(|it| it.amount).sum()
    }
}

/// An action of the attacker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Happening {
    /// The bank processes a log entry of the attacker: a payment to an accomplice, or a zero
    /// amount.
    Decided {
        /// Index of the grant used.
        grant: usize,
        /// The payment amount.
        amount: u8,
    },
    /// The attacker pays the offline payee, and shows it a bank checkpoint.
    Pays {
        /// The signed payment.
        payment: Taken,
        /// Index of the checkpoint shown, which is the number of entries that it covers.
        shown: usize,
    },
}

/// The model of a double spender paying a payee who never reaches the bank.
#[derive(Clone, Copy, Debug, Default)]
pub struct Market {
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

impl Market {
    /// Whether the offline payee accepts `payment` when shown bank checkpoint number `shown`.
    fn accepts(&self, world: &World, payment: &Taken, shown: usize) -> bool {
        let checkpoint = &world.checkpoints[shown];
        // A grant is usable only with a bank checkpoint that is recent enough to list it.
        let Some(grant) = checkpoint.get(payment.grant) else { return false };
        let held = || world.taken.iter().filter(|it| it.grant == payment.grant);
        let sum: u8 = held().map(|it| it.amount).sum();
        (shown >= world.shown || self.bug == Some(Bug::TakesOldNews))
            && payment.is_open(shown, checkpoint)
            && sum + payment.amount <= HALF - grant.settled
            && !world.taken.iter().any(|it| it.contradicts(payment))
            && (self.bug == Some(Bug::ForgetsWhatItHolds)
                || world.taken.iter().all(|it| it.is_open(shown, checkpoint)))
    }

    fn decide(&self, world: &mut World, grant: usize, amount: u8) {
        let Some(mut next) = world.checkpoints.last().cloned() else { return };
        next[grant].total += amount;
        next[grant].settled += amount;
        if self.bug != Some(Bug::HidesTheEnd) {
            next[..grant].iter_mut().for_each(|ended| ended.total = HALF);
        }
        if grant + 1 == next.len() {
            next.push(Grant { total: 0, settled: 0 });
        }
        world.reached = grant;
        world.checkpoints.push(next);
    }
}

impl Model for Market {
    type State = World;
    type Action = Happening;

    fn init_states(&self) -> Vec<World> {
        let fresh = Grant { total: 0, settled: 0 };
        let checkpoints = vec![vec![fresh; 2]];
        vec![World { checkpoints, reached: 0, shown: 0, taken: Vec::new() }]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Happening>) {
        let newest = &world.checkpoints[world.checkpoints.len() - 1];
        if world.checkpoints.len() <= DECIDED_MAX {
            for (grant, known) in newest.iter().enumerate().skip(world.reached) {
                let sums = 0..=HALF - known.total;
                actions.extend(sums.map(|amount| Happening::Decided { grant, amount }));
            }
        }
        for shown in 0..world.checkpoints.len() {
            for (grant, number) in
                (0..newest.len()).flat_map(|it| (shown..NUMBERS).map(move |number| (it, number)))
            {
                for (start, amount) in [(0, 1), (0, 2), (1, 1)] {
                    let payment = Taken { number, grant, start, amount };
                    if self.accepts(world, &payment, shown) {
                        actions.push(Happening::Pays { payment, shown });
                    }
                }
            }
        }
    }

    fn next_state(&self, last: &World, happening: Happening) -> Option<World> {
        let mut world = last.clone();
        match happening {
            Happening::Decided { grant, amount } => self.decide(&mut world, grant, amount),
            Happening::Pays { payment, shown } => {
                world.shown = world.shown.max(shown);
                world.taken.push(payment);
                world.taken.sort_unstable_by_key(|it| it.number);
            }
        }
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(ONE_LIMIT, |_, world: &World| world.sum() <= 2 * HALF),
            Property::sometimes(
                "all of a limit is taken, renewed in between",
                |_, world: &World| {
                    world.sum() == 2 * HALF && world.taken.iter().any(|it| it.grant > 1)
                },
            ),
        ]
    }
}
