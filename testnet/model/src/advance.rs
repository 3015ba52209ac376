//! Model of advances. Two honest shops pay each other from their takings. A cheat with a modified
//! wallet spends its credit on one of them, spends it twice, and colludes with a covered accomplice.
//! Every payment is one unit.
//!
//! Payments, settlements, claims, renewals and statements come in any order.

use stateright::{Model, Property};

/// Property: the bank's books hold exactly what was paid in.
pub const CONSERVED: &str = "money is conserved";
/// Property: whenever the honest shops present their sales, each guaranteed one is paid and neither
/// shop owes.
pub const NO_LOSS: &str = "no honest shop loses or owes";
/// Property: loans and payouts never exceed the worst case that the bank reported beforehand.
pub const BOUNDED: &str = "loans and payouts stay within the worst case";

/// The devices before it are honest.
const CHEAT: usize = 2;
const ACCOMPLICE: usize = 3;
/// Each device's own money, advance and ceiling.
const OWN: [i8; 4] = [0, 1, 0, 0];
const ADVANCE: [i8; 4] = [1, 1, 1, 0];
const CEILING: [i8; 4] = [1, 1, 0, 1];
/// The payer and payee of each payment.
const PAYMENTS: [(usize, usize); 6] =
    [(1, 0), (0, 1), (0, 1), (CHEAT, 0), (CHEAT, 0), (CHEAT, ACCOMPLICE)];

/// A deliberate bug in the rules of advances.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// Renewal funds a grant without booking the loan.
    LendsUnbooked,
    /// Each renewal lends the whole advance again.
    RenewalRefills,
    /// The worst case counts only the ceilings.
    ReportsOnlyCeilings,
    /// A statement counts the loan as the owner's money.
    StatesLoanAsOwn,
    /// The wallet counts a sale that its statement includes.
    CountsNamedSales,
    /// The wallet counts a sale that is not guaranteed.
    CountsUnguaranteed,
}

/// The model of advances.
#[derive(Clone, Copy, Debug, Default)]
pub struct Advance {
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Payment {
    #[default]
    Unsigned,
    Signed,
    /// The bank has it, but the reserve was empty.
    Owed,
    Paid,
}

/// A device's statement: its owner's money, and the payments which that reflects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Statement {
    own: i8,
    reflects: [bool; PAYMENTS.len()],
}

/// The complete model state. Arrays of amounts are by device.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct World {
    payments: [Payment; PAYMENTS.len()],
    is_guaranteed: [bool; PAYMENTS.len()],
    accounts: [i8; 4],
    reserves: [i8; 4],
    loans: [i8; 4],
    /// What the bank has paid under each cover.
    payouts: [i8; 4],
    statements: [Statement; CHEAT],
}

/// A transition of the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Happening {
    /// This payment is signed and accepted.
    Pays(usize),
    /// This payment reaches the bank.
    Arrives(usize),
    /// This payment's payee claims it.
    Claims(usize),
    /// The bank adds one unit to this device's grants.
    Renews(usize),
    /// This device gets a new statement.
    Hears(usize),
    /// The cheat pays a unit of its grants to the accomplice, which settles at once.
    Drains,
}

impl World {
    /// Credits an account with one unit, which first repays its loan.
    fn credit(&mut self, device: usize) {
        match self.loans[device] {
            0 => self.accounts[device] += 1,
            _ => self.loans[device] -= 1,
        }
    }

    fn own(&self, device: usize) -> i8 {
        self.accounts[device] + self.reserves[device] - self.loans[device]
    }

    fn arrive(&mut self, at: usize) {
        let (payer, payee) = PAYMENTS[at];
        if self.payments[at] == Payment::Signed && self.reserves[payer] > 0 {
            self.reserves[payer] -= 1;
            self.payments[at] = Payment::Paid;
            self.credit(payee);
        } else if self.payments[at] == Payment::Signed {
            self.payments[at] = Payment::Owed;
        }
    }

    fn claim(&mut self, at: usize) {
        let (_, payee) = PAYMENTS[at];
        if self.payments[at] == Payment::Owed && self.payouts[payee] < CEILING[payee] {
            self.payouts[payee] += 1;
            self.payments[at] = Payment::Paid;
            self.credit(payee);
        }
    }

    /// The payments that are signed, with their payers and payees.
    fn signed(&self) -> impl Iterator<Item = (usize, (usize, usize))> {
        PAYMENTS.into_iter().enumerate().filter(|(at, _)| self.payments[*at] != Payment::Unsigned)
    }

    /// Whether a shop's cover has room: its guaranteed sales have settled, or are within the ceiling.
    fn has_room(&self, shop: usize) -> bool {
        let pending = self.signed().filter(|(at, (_, payee))| {
            *payee == shop && self.is_guaranteed[*at] && self.payments[*at] != Payment::Paid
        });
        self.payouts[shop] + (pending.count() as i8) < CEILING[shop]
    }

    fn at_stake(&self) -> i8 {
        self.loans.iter().chain(&self.payouts).sum()
    }

    fn is_whole_when_presented(&self) -> bool {
        let mut world = self.clone();
        let is_paid = self.signed().all(|(at, (payer, _))| {
            world.arrive(at);
            if self.is_guaranteed[at] && payer == CHEAT {
                world.claim(at);
            }
            world.payments[at] == Payment::Paid || payer == CHEAT && !self.is_guaranteed[at]
        });
        is_paid && (0..CHEAT).all(|shop| world.own(shop) >= 0)
    }
}

impl Advance {
    fn has(self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    /// Whether an honest wallet offers one more unit, and its grants hold one.
    fn can_pay(self, world: &World, shop: usize) -> bool {
        let Statement { own: mut offer, reflects } = world.statements[shop];
        let mut left = world.reserves[shop];
        for (at, (payer, payee)) in world.signed() {
            let is_sure = world.is_guaranteed[at] || self.has(Bug::CountsUnguaranteed);
            let is_new = !reflects[at] || self.has(Bug::CountsNamedSales);
            offer += i8::from(payee == shop && is_sure && is_new);
            offer -= i8::from(payer == shop && !reflects[at]);
            left -= i8::from(payer == shop && world.payments[at] != Payment::Paid);
        }
        offer > 0 && left > 0
    }

    fn renew(self, world: &mut World, device: usize) -> Option<()> {
        let lent = if self.has(Bug::RenewalRefills) { 0 } else { world.loans[device] };
        (world.reserves[device] < OWN[device] + ADVANCE[device]).then_some(())?;
        if world.accounts[device] > 0 {
            world.accounts[device] -= 1;
        } else {
            (lent < ADVANCE[device]).then_some(())?;
            world.loans[device] += i8::from(!self.has(Bug::LendsUnbooked));
        }
        world.reserves[device] += 1;
        Some(())
    }

    fn worst_case(self) -> i8 {
        let advances = ADVANCE.iter().filter(|_| !self.has(Bug::ReportsOnlyCeilings));
        CEILING.iter().chain(advances).sum()
    }
}

impl Model for Advance {
    type State = World;
    type Action = Happening;

    fn init_states(&self) -> Vec<World> {
        vec![World { accounts: OWN, ..World::default() }]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Happening>) {
        for (at, (payer, payee)) in PAYMENTS.into_iter().enumerate() {
            actions.extend(match world.payments[at] {
                Payment::Unsigned if payer == CHEAT || self.can_pay(world, payer) => {
                    Some(Happening::Pays(at))
                }
                Payment::Signed => Some(Happening::Arrives(at)),
                Payment::Owed if world.is_guaranteed[at] || payee == ACCOMPLICE => {
                    Some(Happening::Claims(at))
                }
                _ => None,
            });
        }
        actions.extend((0..=CHEAT).map(Happening::Renews));
        actions.extend((0..CHEAT).map(Happening::Hears));
        actions.extend((world.reserves[CHEAT] > 0).then_some(Happening::Drains));
    }

    fn next_state(&self, last: &World, happening: Happening) -> Option<World> {
        let mut world = last.clone();
        match happening {
            Happening::Pays(at) => {
                let (_, payee) = PAYMENTS[at];
                world.is_guaranteed[at] = payee < CHEAT && world.has_room(payee);
                world.payments[at] = Payment::Signed;
            }
            Happening::Arrives(at) => world.arrive(at),
            Happening::Claims(at) => world.claim(at),
            Happening::Renews(device) => self.renew(&mut world, device)?,
            Happening::Hears(shop) => {
                let loan = if self.has(Bug::StatesLoanAsOwn) { world.loans[shop] } else { 0 };
                let reflects = std::array::from_fn(|at| {
                    let (payer, payee) = PAYMENTS[at];
                    world.payments[at] == Payment::Paid && (payer == shop || payee == shop)
                });
                world.statements[shop] = Statement { own: world.own(shop) + loan, reflects };
            }
            Happening::Drains => {
                world.reserves[CHEAT] -= 1;
                world.credit(ACCOMPLICE);
            }
        }
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(CONSERVED, |_, world: &World| {
                let held: i8 = world.accounts.iter().chain(&world.reserves).sum();
                held - world.at_stake() == OWN.iter().sum::<i8>()
            }),
            Property::always(NO_LOSS, |_, world: &World| world.is_whole_when_presented()),
            Property::always(BOUNDED, |model: &Self, world: &Self::State| {
                world.at_stake() <= model.worst_case()
            }),
            Property::sometimes("a supplier is paid before the shop", |_, world: &World| {
                world.own(0) < 0
            }),
            Property::sometimes("takings go round before any settles", |_, world: &World| {
                world.payments[..2] == [Payment::Signed; 2]
            }),
            Property::sometimes("colluders take an advance and a cover", |_, world: &World| {
                world.accounts[ACCOMPLICE] == ADVANCE[CHEAT] + CEILING[ACCOMPLICE]
            }),
        ]
    }
}
