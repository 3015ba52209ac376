//! Replication across a village's boundary, and convergence within it.
//!
//! A traveller pays a shop in another village. The shop has no spending grant, and signs a refund
//! under its enrolment. Its neighbour and a stranger from a third village only carry. Any two meet at
//! any time, anybody reaches the bank, the traveller may be frozen, its grant lapses, and guests
//! expire. A session is atomic here; the simulator interrupts real ones.

use stateright::{Model, Property};

/// Once their sessions change nothing, the nodes of a village hold the same members.
pub const CONVERGES: &str = "a quiet village agrees on its members";
/// Once sessions change nothing, every node holds a live alert, or none does.
pub const ALERTS: &str = "a live alert reaches every village";
/// Once their sessions change nothing, a payee's neighbour carries the undecided payment.
pub const CARRIED: &str = "an undecided payment is carried";
/// An entry enters a village only through one of its parties.
pub const BOUNDED: &str = "no entry reaches a village through a mere visitor";
/// A session brings a node no guest, except as the answer to an entry.
pub const EXPIRES: &str = "an expired guest stays away";

/// Nodes. The first two are also the authors, and the parties of each other's entries.
const TRAVELLER: usize = 0;
const SHOP: usize = 1;
const NEIGHBOUR: usize = 2;
const STRANGER: usize = 3;
const VILLAGE: [u8; 4] = [0, 1, 1, 2];
const AUTHORS: [usize; 2] = [TRAVELLER, SHOP];

/// An author's records, as bits.
const ENROLMENT: u8 = 1;
const GRANT: u8 = 2;
const ENTRY: u8 = 4;
const CHECKPOINT: u8 = 8;
const FREEZE: u8 = 16;
const ALERT: u8 = GRANT | FREEZE;

/// Ways to break it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Bug {
    /// A village reconciles its guests too.
    ReconcilesGuests,
    /// A guest's decided entry gets no answer.
    IgnoresGuestEntries,
    /// A node offers other people's payments to another village.
    ForwardsOthers,
    /// A village carries only the payers that ask for it, and this one does not.
    PayerOptsOut,
    /// Alerts stop at the boundary.
    LocalAlerts,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Node {
    records: [u8; 2],
    /// Whether it holds a bulletin from after the end of the traveller's grant.
    is_late: bool,
}

impl Node {
    fn add(&mut self, author: usize, records: u8) {
        let held = &mut self.records[author];
        *held |= records;
        if *held & CHECKPOINT != 0 {
            *held &= !ENTRY;
        }
        if self.is_late && author == TRAVELLER {
            *held &= !(GRANT | ENTRY);
        }
    }

    fn learn_time(&mut self, is_late: bool) {
        self.is_late |= is_late;
        self.add(TRAVELLER, 0);
    }

    fn has(&self, author: usize, records: u8) -> bool {
        self.records[author] & records == records
    }

    /// The records of an author that is a member.
    fn member(&self, author: usize) -> Option<u8> {
        Some(self.records[author]).filter(|held| held & (GRANT | ENTRY) != 0)
    }
}

/// Everything.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct World {
    nodes: [Node; 4],
    bank: Node,
    is_signed: [bool; 2],
    /// Whether the stranger has met the traveller or the shop.
    has_met_party: bool,
}

/// One step of the model. Numbers are nodes, unless named otherwise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Action {
    /// An author signs its entry, and shows it to the other party.
    Sign(usize),
    /// Two nodes run a session.
    Meet(usize, usize),
    /// A node reaches the bank.
    Uplink(usize),
    /// The bank freezes the traveller.
    Freeze,
    /// Bank time passes the end of the traveller's grant.
    Lapse,
    /// A node forgets an author that is a guest.
    Expire(usize, usize),
}

/// The rules, sound or with a bug.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Villages {
    bug: Option<Bug>,
}

fn pairs() -> impl Iterator<Item = (usize, usize)> {
    (0..VILLAGE.len()).flat_map(|one| (0..one).map(move |other| (one, other)))
}

impl Villages {
    /// The rules with a bug.
    pub fn with(bug: Bug) -> Self {
        Self { bug: Some(bug) }
    }

    /// Whether a node offers an author to a peer.
    fn offers(&self, nodes: &[Node; 4], from: usize, to: usize, author: usize) -> bool {
        let (node, bug) = (&nodes[from], self.bug);
        if VILLAGE[from] == VILLAGE[to] {
            let is_opted_out = bug == Some(Bug::PayerOptsOut) && author == TRAVELLER;
            return node.member(author).is_some() && !is_opted_out
                || bug == Some(Bug::ReconcilesGuests);
        }
        let is_party = AUTHORS.contains(&from) || bug == Some(Bug::ForwardsOthers);
        is_party && node.has(author, ENTRY) || author == to && node.member(author).is_some()
    }

    fn meet(&self, mut nodes: [Node; 4], one: usize, other: usize) -> [Node; 4] {
        for (from, to) in [(one, other), (other, one)] {
            let sender = nodes[from];
            nodes[to].learn_time(sender.is_late);
            let crosses = VILLAGE[from] == VILLAGE[to] || self.bug != Some(Bug::LocalAlerts);
            if crosses && sender.has(TRAVELLER, ALERT) {
                nodes[to].add(TRAVELLER, ALERT);
            }
            for author in AUTHORS {
                if self.offers(&nodes, from, to, author) {
                    nodes[to].add(author, sender.records[author]);
                    if sender.has(author, ENTRY) && self.bug != Some(Bug::IgnoresGuestEntries) {
                        let answer = nodes[to].records[author] & CHECKPOINT;
                        nodes[from].add(author, answer);
                    }
                }
            }
        }
        nodes
    }

    fn is_quiet(&self, world: &World) -> bool {
        pairs().all(|(one, other)| self.meet(world.nodes, one, other) == world.nodes)
    }

    fn is_village_quiet(&self, world: &World) -> bool {
        self.meet(world.nodes, SHOP, NEIGHBOUR) == world.nodes
    }

    fn keeps_guests_out(&self, world: &World) -> bool {
        let [shop, neighbour] = [SHOP, NEIGHBOUR].map(|node| world.nodes[node]);
        let is_expired = |it: &usize| neighbour.records[*it] == 0 && shop.member(*it).is_none();
        let after = self.meet(world.nodes, SHOP, NEIGHBOUR)[NEIGHBOUR];
        AUTHORS.into_iter().filter(is_expired).all(|author| after.records[author] == 0)
    }
}

impl Model for Villages {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        let mut world = World::default();
        world.bank.records = [ENROLMENT | GRANT, ENROLMENT];
        for author in AUTHORS {
            world.nodes[author].add(author, world.bank.records[author]);
        }
        vec![world]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        actions.extend([Action::Freeze, Action::Lapse]);
        actions.extend(AUTHORS.into_iter().filter(|it| !world.is_signed[*it]).map(Action::Sign));
        actions.extend(pairs().map(|(one, other)| Action::Meet(one, other)));
        for (at, node) in world.nodes.iter().enumerate() {
            let guests = AUTHORS.into_iter().filter(|it| *it != at && node.member(*it).is_none());
            actions
                .extend(guests.map(|guest| Action::Expire(at, guest)).chain([Action::Uplink(at)]));
        }
    }

    fn next_state(&self, last: &World, action: Action) -> Option<World> {
        let mut world = last.clone();
        match action {
            Action::Sign(author) => {
                world.is_signed[author] = true;
                let offer = world.nodes[author].records[author] | ENTRY;
                AUTHORS.into_iter().for_each(|party| world.nodes[party].add(author, offer));
            }
            Action::Meet(one, other) => {
                world.nodes = self.meet(world.nodes, one, other);
                world.has_met_party |= one == STRANGER && AUTHORS.contains(&other);
            }
            Action::Uplink(at) => {
                let World { nodes, bank, .. } = &mut world;
                let node = &mut nodes[at];
                node.learn_time(bank.is_late);
                node.add(TRAVELLER, if bank.has(TRAVELLER, ALERT) { ALERT } else { 0 });
                for author in AUTHORS {
                    if node.has(author, ENTRY) {
                        bank.add(author, CHECKPOINT);
                    }
                    if node.has(author, ENTRY) || author == at {
                        node.add(author, bank.records[author]);
                    }
                }
            }
            Action::Freeze => world.bank.add(TRAVELLER, FREEZE),
            Action::Lapse => world.bank.learn_time(true),
            Action::Expire(node, guest) => world.nodes[node].records[guest] = 0,
        }
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(CONVERGES, |model: &Self, world: &World| {
                let agree = |it| world.nodes[SHOP].member(it) == world.nodes[NEIGHBOUR].member(it);
                !model.is_village_quiet(world) || AUTHORS.into_iter().all(agree)
            }),
            Property::always(ALERTS, |model: &Self, world: &World| {
                let alerts = world.nodes.map(|node| node.has(TRAVELLER, ALERT));
                !model.is_quiet(world) || alerts.iter().all(|it| *it == alerts[0])
            }),
            Property::always(CARRIED, |model: &Self, world: &World| {
                let [shop, neighbour] =
                    [SHOP, NEIGHBOUR].map(|it| world.nodes[it].has(TRAVELLER, ENTRY));
                !model.is_village_quiet(world) || !shop || neighbour
            }),
            Property::always(BOUNDED, |_, world: &World| {
                world.has_met_party
                    || !AUTHORS.into_iter().any(|it| world.nodes[STRANGER].has(it, ENTRY))
            }),
            Property::always(EXPIRES, Self::keeps_guests_out),
            Property::sometimes("the shop learns the outcome", |_, world: &World| {
                world.nodes[SHOP].has(TRAVELLER, CHECKPOINT)
            }),
            Property::sometimes(
                "a quiet village differs in its guests",
                |model: &Self, world: &World| {
                    model.is_quiet(world) && world.nodes[SHOP] != world.nodes[NEIGHBOUR]
                },
            ),
        ]
    }
}
