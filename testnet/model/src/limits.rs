//! Model of a self-renewing offline limit, with one phone and its bank's two gateways.
//!
//! The limit is issued as two grants of half its size. The phone pays from the older one. Its first
//! entry under the newer grant, once the bank has processed all earlier entries, ends the older
//! grant and makes the next one due. Entries and grants arrive in any order, or never. Another
//! device spends from the same account, a wage arrives, and at one point all parties stay offline
//! past every claim deadline.

use stateright::{Model, Property};

/// The phone's total offline limit.
const LIMIT: u8 = 4;
/// Maximum number of entries that the phone signs.
const SIGNED_MAX: usize = 4;
/// Amount of the only deposit into the account, whose opening balance is `LIMIT`.
const WAGE: u8 = 2;

/// Property: a grant does not end while a payment under it is in transit, unless it has expired.
pub const COVERED: &str = "no grant ends while a payment under it is on its way";
/// Property: at most two grants are active, and together they allow at most the limit.
pub const BOUNDED: &str = "grants in force promise no more than the limit";
/// Property: a funded phone that is up to date with its bank can pay.
pub const GOES_ON: &str = "who has money, and was answered, can pay";

/// A deliberate bug in the renewal rules.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Bug {
    /// Any entry under the newer grant ends the older one, even if earlier entries are missing.
    EndsEarly,
    /// A gateway issues a grant that it found due, even if the other gateway has already issued it.
    WritesWhatWasOvertaken,
    /// The older of the phone's two grants ends only by expiring, not when the newer one is used.
    NeverEnds,
}

/// An entry in the phone's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Signed {
    grant: usize,
    /// The payment amount, or zero for a renewal request.
    amount: u8,
    has_arrived: bool,
}

/// A spending grant, as the journal records it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Grant {
    limit: u8,
    settled: u8,
    has_ended: bool,
    /// Whether the grant's claim deadline has passed.
    has_lapsed: bool,
    /// Whether the phone has received the grant.
    is_held: bool,
}

/// The complete model state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct World {
    log: Vec<Signed>,
    grants: Vec<Grant>,
    /// The customer's balance that is not reserved for offline spending.
    free: u8,
    /// For each gateway, whether it has found a grant due but not issued it yet.
    found_due: [bool; 2],
    was_paid: bool,
    was_away: bool,
}

/// A transition of the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Happening {
    /// The phone signs a payment of this amount.
    Pays(u8),
    /// The phone signs a renewal request under its newest grant.
    Asks,
    /// An entry reaches the bank.
    Arrives(usize),
    /// A grant reaches the phone.
    Learns(usize),
    /// A gateway finds that a grant is due.
    Looks(usize),
    /// A gateway issues the grant that it found due.
    Issues(usize),
    /// A gateway crashes before issuing the grant.
    Crashes(usize),
    /// Another of the customer's devices spends from the account.
    PaidElsewhere,
    /// The wage is deposited.
    Wage,
    /// All parties stay offline until every claim deadline has passed.
    Away,
}

impl World {
    /// Iterates over the prefix of the log that the bank has received without gaps.
    fn decided(&self) -> impl Iterator<Item = &Signed> {
        self.log.iter().take_while(|it| it.has_arrived)
    }

    fn promised(&self, grant: usize) -> u8 {
        self.log.iter().filter(|it| it.grant == grant).map(|it| it.amount).sum()
    }

    fn in_force(&self) -> impl Iterator<Item = (usize, &Grant)> {
        self.grants.iter().enumerate().filter(|(_, grant)| !grant.has_ended)
    }

    /// Returns the amount left in the active grants, according to the journal.
    fn remaining(&self) -> u8 {
        let total = |grant| -> u8 {
            self.decided().filter(|it| it.grant == grant).map(|it| it.amount).sum()
        };
        self.in_force().map(|(at, grant)| grant.limit.saturating_sub(total(at))).sum()
    }

    /// Returns the oldest usable grant that covers `amount`.
    fn payable(&self, amount: u8) -> Option<usize> {
        let from = self.log.last().map_or(0, |last| last.grant);
        (from..self.grants.len()).find(|at| {
            let grant = &self.grants[*at];
            grant.is_held && !grant.has_lapsed && self.promised(*at) + amount <= grant.limit
        })
    }

    /// Returns the grant under which the phone can sign a renewal request, if any.
    fn askable(&self) -> Option<usize> {
        let newest = self.grants.iter().rposition(|grant| grant.is_held && !grant.has_lapsed)?;
        self.log.last().is_none_or(|last| last.grant < newest).then_some(newest)
    }

    /// Returns the limit of the next grant, if one is due.
    fn due(&self) -> Option<u8> {
        let live = self.in_force().count();
        let reached = self.decided().last().map(|it| it.grant + 1 == self.grants.len());
        if live >= 2 || live == 1 && reached != Some(true) {
            return None;
        }
        let reserves: u8 = self.in_force().map(|(_, grant)| grant.limit - grant.settled).sum();
        let half = LIMIT.min(self.free + reserves).div_ceil(2);
        let size = half.min(self.free).min(LIMIT.saturating_sub(self.remaining()));
        (size > 0).then_some(size)
    }

    /// Whether a payment is still in transit although the bank has an entry under a later grant.
    fn arrives_last(&self) -> bool {
        let late = self.log.iter().position(|it| !it.has_arrived && it.amount > 0);
        late.is_some_and(|at| {
            let grant = self.log[at].grant;
            self.log[at..].iter().any(|it| it.has_arrived && it.grant > grant)
        })
    }

    fn issue(&mut self, limit: u8) {
        let grant =
            Grant { limit, settled: 0, has_ended: false, has_lapsed: false, is_held: false };
        self.free = self.free.saturating_sub(limit);
        self.grants.push(grant);
    }

    fn end(&mut self, before: usize) {
        for grant in self.grants[..before].iter_mut().filter(|grant| !grant.has_ended) {
            grant.has_ended = true;
            self.free += grant.limit - grant.settled;
        }
    }
}

/// The renewal model.
#[derive(Clone, Copy, Debug, Default)]
pub struct Limits {
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

impl Limits {
    fn receive_entry(&self, world: &mut World, at: usize) {
        world.log[at].has_arrived = true;
        let Signed { grant, amount, .. } = world.log[at];
        if !world.grants[grant].has_ended {
            world.grants[grant].settled += amount;
        }
        let reached = match self.bug {
            Some(Bug::NeverEnds) => None,
            Some(Bug::EndsEarly) => world.log.iter().rfind(|it| it.has_arrived),
            _ => world.decided().last(),
        };
        if let Some(reached) = reached.map(|it| it.grant) {
            world.end(reached);
        }
    }
}

impl Model for Limits {
    type State = World;
    type Action = Happening;

    fn init_states(&self) -> Vec<World> {
        let mut world = World {
            log: Vec::new(),
            grants: Vec::new(),
            free: LIMIT,
            found_due: [false; 2],
            was_paid: false,
            was_away: false,
        };
        (0..2).for_each(|_| world.issue(LIMIT / 2));
        vec![world]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Happening>) {
        if world.log.len() < SIGNED_MAX {
            let sums = [1, 2].into_iter().filter(|sum| world.payable(*sum).is_some());
            actions.extend(sums.map(Happening::Pays));
            actions.extend(world.askable().map(|_| Happening::Asks));
        }
        let open = (0..world.log.len()).filter(|at| !world.log[*at].has_arrived);
        actions.extend(open.map(Happening::Arrives));
        let unknown = world.in_force().filter(|(_, grant)| !grant.is_held);
        actions.extend(unknown.map(|(at, _)| Happening::Learns(at)));
        for (gateway, looked) in world.found_due.iter().enumerate() {
            if *looked {
                actions.extend([Happening::Issues(gateway), Happening::Crashes(gateway)]);
            } else if world.due().is_some() {
                actions.push(Happening::Looks(gateway));
            }
        }
        if world.free > 0 {
            actions.push(Happening::PaidElsewhere);
        }
        if !world.was_paid {
            actions.push(Happening::Wage);
        }
        if !world.was_away {
            actions.push(Happening::Away);
        }
    }

    fn next_state(&self, last: &World, happening: Happening) -> Option<World> {
        let mut world = last.clone();
        let sign = |grant, amount| Signed { grant, amount, has_arrived: false };
        match happening {
            Happening::Pays(amount) => world.log.push(sign(last.payable(amount)?, amount)),
            Happening::Asks => world.log.push(sign(last.askable()?, 0)),
            Happening::Learns(at) => world.grants[at].is_held = true,
            Happening::Looks(gateway) => world.found_due[gateway] = true,
            Happening::Crashes(gateway) => world.found_due[gateway] = false,
            Happening::Issues(gateway) => {
                world.found_due[gateway] = false;
                // Recomputing the grant is equivalent, because the journal is unchanged since the
                // gateway read it.
                let overtaken = self.bug == Some(Bug::WritesWhatWasOvertaken);
                let due = last.due().or(overtaken.then_some(LIMIT / 2));
                world.issue(due?);
            }
            Happening::Arrives(at) => self.receive_entry(&mut world, at),
            Happening::PaidElsewhere => world.free -= 1,
            Happening::Wage => (world.free, world.was_paid) = (world.free + WAGE, true),
            Happening::Away => {
                world.end(last.grants.len());
                world.grants.iter_mut().for_each(|grant| grant.has_lapsed = true);
                world.was_away = true;
            }
        }
        // The journal rejects decisions based on a stale read.
        if (&world.grants, world.free) != (&last.grants, last.free)
            && !matches!(happening, Happening::Learns(_))
            && self.bug != Some(Bug::WritesWhatWasOvertaken)
        {
            world.found_due = [false; 2];
        }
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(COVERED, |_, world: &World| {
                world.log.iter().filter(|it| !it.has_arrived).all(|it| {
                    let grant = &world.grants[it.grant];
                    grant.has_lapsed || !grant.has_ended
                })
            }),
            Property::always(BOUNDED, |_, world: &World| {
                world.in_force().count() <= 2 && world.remaining() <= LIMIT
            }),
            Property::always(GOES_ON, |_, world: &World| {
                let answered = world.log.iter().all(|it| it.has_arrived)
                    && world.in_force().all(|(_, grant)| grant.is_held)
                    && world.due().is_none();
                !answered || world.free == 0 || world.payable(1).is_some()
            }),
            Property::sometimes(
                "a payment comes after its successor was spent from",
                |_, world: &World| world.arrives_last(),
            ),
            Property::sometimes("both gateways find the same grant due", |_, world: &World| {
                world.found_due == [true; 2]
            }),
            Property::sometimes("a fourth grant is issued", |_, world: &World| {
                world.grants.len() == 4
            }),
            Property::sometimes(
                "the next grant is due, and no money is there",
                |_, world: &World| {
                    world.free == 0 && world.in_force().count() == 1 && world.due().is_none()
                },
            ),
            Property::sometimes("a payment is too late after two weeks", |_, world: &World| {
                world.log.iter().any(|it| {
                    it.has_arrived && it.amount > 0 && world.grants[it.grant].settled == 0
                })
            }),
            Property::sometimes("it pays again after two weeks", |_, world: &World| {
                let last = world.log.last();
                world.was_away && last.is_some_and(|it| !world.grants[it.grant].has_lapsed)
            }),
        ]
    }
}
