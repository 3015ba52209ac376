//! Model of shop cover. Copies of one phone, whose reserve pays one sale, pay an honest shop and a
//! colluding one. Every sale has the same amount.
//!
//! The honest shop counts its sales against the cover that it last heard of. The colluder claims
//! anything, any number of times. Entries, claims, answers, deposits, renewals and the staff's
//! decisions come in any order, and the bank is once restored from an older backup and rebuilt.

use stateright::{Model, Property};

/// Property: nobody is paid twice for one sale.
pub const ONCE: &str = "a sale is paid at most once";
/// Property: whenever the honest shop presents its guaranteed sales, all of them end up paid.
pub const PAID: &str = "a guaranteed sale is paid when it is presented";
/// Property: the bank never loses more than the ceilings that it reported beforehand.
pub const BOUNDED: &str = "payouts stay within the worst case";

/// The payee of each sale. Shop 0 is honest.
const SHOP: [usize; 5] = [0, 0, 0, 1, 1];
/// Each shop's ceiling, in sales.
const CEILING: [u8; 2] = [2, 1];

/// A deliberate bug in the rules of cover.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// The bank pays a repeated claim for a rejected sale again.
    PaysRepeats,
    /// Renewing a cover forgets what claims have used.
    RenewalRefills,
    /// Money collected from a payer who may have been robbed refills the cover.
    HeldMoneyRefills,
    /// The shop stops counting a sale before the bank has answered its claim.
    FreesUnanswered,
    /// A sale that staff have denied cannot be claimed.
    DenialIsFinal,
    /// A rebuild does not replay payouts.
    RebuildForgetsPayouts,
}

/// The model of cover.
#[derive(Clone, Copy, Debug, Default)]
pub struct Cover {
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

/// A sale in the journal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Sale {
    #[default]
    Unknown,
    Owed,
    Denied,
    Settled,
    /// The bank has paid it, and has nothing of it back.
    PaidOut,
    /// The payer's money for the payout is set aside, until staff find who is liable.
    SetAside,
    Recovered,
    WrittenOff,
}

/// A sale on the honest shop's device.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Mark {
    #[default]
    NotMade,
    Unguaranteed,
    Counted,
    Answered,
}

/// The complete model state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct World {
    sales: [Sale; SHOP.len()],
    marks: [Mark; SHOP.len()],
    /// The amount that the bank counts against each cover.
    used: [u8; 2],
    /// `used` as the honest shop last heard it.
    heard: u8,
    /// How often each sale's payee has received money, whatever the journal remembers.
    received: [u8; SHOP.len()],
    /// The bank's money that it has paid and not got back.
    lost: u8,
    is_restored: bool,
}

/// A transition of the model. Numbers are indices of sales, unless stated otherwise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Happening {
    /// A shop accepts a payment.
    Sells(usize),
    /// The entry reaches the bank through the mesh.
    Arrives(usize),
    /// The shop claims. The flag is set if the answer reaches it.
    Claims(usize, bool),
    /// Staff deny a debt.
    Denies(usize),
    /// Money reaches the payer's account, and is set aside for a payout.
    Collects(usize),
    /// Staff decide on a payout. The flag is set if the payer was robbed.
    Finds(usize, bool),
    /// This shop's cover is renewed.
    Renews(usize),
    /// The bank is restored from a backup older than every sale, and rebuilt.
    Restores,
}

impl Cover {
    fn arrive(world: &mut World, at: usize) {
        if world.sales[at] == Sale::Unknown {
            let has_reserve = !world.sales.contains(&Sale::Settled);
            world.sales[at] = if has_reserve { Sale::Settled } else { Sale::Owed };
            world.received[at] += u8::from(has_reserve);
        }
    }

    fn claim(self, world: &mut World, at: usize) {
        Self::arrive(world, at);
        let is_unpaid = match world.sales[at] {
            Sale::Owed => true,
            Sale::Denied => self.bug != Some(Bug::DenialIsFinal),
            Sale::PaidOut => self.bug == Some(Bug::PaysRepeats),
            _ => false,
        };
        if is_unpaid && world.used[SHOP[at]] < CEILING[SHOP[at]] {
            world.sales[at] = Sale::PaidOut;
            world.used[SHOP[at]] += 1;
            world.received[at] += 1;
            world.lost += 1;
        }
    }

    fn is_honoured(self, world: &World) -> bool {
        let mut world = world.clone();
        (0..SHOP.len()).all(|at| match world.marks[at] {
            Mark::Counted | Mark::Answered => {
                self.claim(&mut world, at);
                world.received[at] > 0
            }
            _ => true,
        })
    }
}

impl Model for Cover {
    type State = World;
    type Action = Happening;

    fn init_states(&self) -> Vec<World> {
        vec![World::default()]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Happening>) {
        for (at, (sale, mark)) in world.sales.iter().zip(world.marks).enumerate() {
            match (mark, SHOP[at]) {
                (Mark::NotMade, _) => actions.push(Happening::Sells(at)),
                (Mark::Counted, _) => {
                    actions.extend([Happening::Claims(at, false), Happening::Claims(at, true)])
                }
                (_, 1) => actions.push(Happening::Claims(at, false)),
                _ => {}
            }
            match sale {
                Sale::Unknown if mark != Mark::NotMade => actions.push(Happening::Arrives(at)),
                Sale::Owed => actions.push(Happening::Denies(at)),
                Sale::PaidOut => {
                    actions.extend([Happening::Collects(at), Happening::Finds(at, true)])
                }
                Sale::SetAside => {
                    actions.extend([Happening::Finds(at, false), Happening::Finds(at, true)])
                }
                _ => {}
            }
        }
        actions.extend([Happening::Renews(0), Happening::Renews(1)]);
        actions.extend((!world.is_restored).then_some(Happening::Restores));
    }

    fn next_state(&self, last: &World, happening: Happening) -> Option<World> {
        let (mut world, has) = (last.clone(), |bug| self.bug == Some(bug));
        match happening {
            Happening::Sells(at) => {
                let counted = world.marks.iter().filter(|it| **it == Mark::Counted).count();
                let fits = SHOP[at] == 0 && usize::from(world.heard) + counted < CEILING[0].into();
                world.marks[at] = if fits { Mark::Counted } else { Mark::Unguaranteed };
            }
            Happening::Arrives(at) => Self::arrive(&mut world, at),
            Happening::Claims(at, is_answered) => {
                self.claim(&mut world, at);
                if is_answered {
                    world.heard = world.used[0];
                }
                if is_answered || SHOP[at] == 0 && has(Bug::FreesUnanswered) {
                    world.marks[at] = Mark::Answered;
                }
            }
            Happening::Denies(at) => world.sales[at] = Sale::Denied,
            Happening::Collects(at) => {
                world.sales[at] = Sale::SetAside;
                let used = &mut world.used[SHOP[at]];
                *used = used.saturating_sub(has(Bug::HeldMoneyRefills).into());
            }
            Happening::Finds(at, true) => world.sales[at] = Sale::WrittenOff,
            Happening::Finds(at, false) => {
                world.sales[at] = Sale::Recovered;
                world.lost -= 1;
                let used = &mut world.used[SHOP[at]];
                *used = used.saturating_sub((!has(Bug::HeldMoneyRefills)).into());
            }
            Happening::Renews(shop) => {
                if has(Bug::RenewalRefills) {
                    world.used[shop] = 0;
                }
                if shop == 0 {
                    world.heard = world.used[0];
                }
            }
            Happening::Restores => {
                world.is_restored = true;
                // Checkpoints bring back the settlements, and the operations file the payouts.
                let is_lost = |sale: &Sale| match sale {
                    Sale::Owed | Sale::Denied => true,
                    Sale::Settled => false,
                    _ => has(Bug::RebuildForgetsPayouts),
                };
                world.sales.iter_mut().filter(|it| is_lost(it)).for_each(|it| *it = Sale::Unknown);
                if has(Bug::RebuildForgetsPayouts) {
                    world.used = [0; 2];
                }
            }
        }
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(ONCE, |_, world: &World| world.received.iter().all(|it| *it <= 1)),
            Property::always(PAID, |model: &Self, world| model.is_honoured(world)),
            Property::always(BOUNDED, |_, world: &World| world.lost <= CEILING[0] + CEILING[1]),
            Property::sometimes("the bank loses its whole worst case", |_, world: &World| {
                world.lost == CEILING[0] + CEILING[1]
            }),
            Property::sometimes(
                "a recovery lets the shop guarantee another sale",
                |_, world: &World| {
                    world.marks[..3] == [Mark::Answered; 3] && world.sales[3] == Sale::Settled
                },
            ),
        ]
    }
}
