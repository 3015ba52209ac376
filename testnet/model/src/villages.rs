//! Model of replication between villages, and of convergence within one.
//!
//! A traveller pays a shop in another village. The shop has no spending grant, and signs a refund
//! under its enrolment. Its neighbour and a stranger from a third village only relay. At any time,
//! two nodes may sync, a node may reach the bank, the traveller may be frozen, or its grant may
//! expire. A node may also forget a guest: an author with no spending grant or undecided entry.
//! Sync sessions are atomic here; the simulator tests interrupted ones.

use stateright::{Model, Property};

/// Property: once syncing changes nothing, a village's nodes hold the same records of every author
/// with a spending grant or a pending entry.
pub const CONVERGES: &str = "a quiet village agrees on its members";
/// Property: once syncing changes nothing, either every node or none holds an unexpired freeze.
pub const ALERTS: &str = "a live alert reaches every village";
/// Property: once syncing changes nothing, the payee's neighbour holds any payment that the bank
/// has yet to process.
pub const CARRIED: &str = "an undecided payment is carried";
/// Property: a village receives a log entry only from its payer or payee, not from a relay in
/// another village.
pub const BOUNDED: &str = "no entry reaches a village through a mere visitor";
/// Property: once a node has forgotten an inactive author, syncing does not restore its records,
/// except in response to a log entry.
pub const EXPIRES: &str = "an expired guest stays away";

/// Node indices. The traveller and the shop are also the only authors, and pay each other.
const TRAVELLER: usize = 0;
const SHOP: usize = 1;
const NEIGHBOUR: usize = 2;
const STRANGER: usize = 3;
const VILLAGE: [u8; 4] = [0, 1, 1, 2];
const AUTHORS: [usize; 2] = [TRAVELLER, SHOP];

/// Bit flags for the kinds of records about an author.
const ENROLMENT: u8 = 1;
const GRANT: u8 = 2;
const ENTRY: u8 = 4;
const CHECKPOINT: u8 = 8;
const FREEZE: u8 = 16;
const ALERT: u8 = GRANT | FREEZE;

/// A deliberate bug in the replication rules.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Bug {
    /// A village also syncs the records of inactive authors, which have no spending grant or
    /// pending entry.
    ReconcilesGuests,
    /// A node that receives an entry that the bank has already processed does not respond with the
    /// bank's checkpoint.
    IgnoresGuestEntries,
    /// A node offers third parties' payments to another village.
    ForwardsOthers,
    /// A village relays only for payers that opt in, and the visiting payer does not.
    PayerOptsOut,
    /// Freezes do not cross village boundaries.
    LocalAlerts,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Node {
    records: [u8; 2],
    /// Whether the node has a signed bank time that is later than the expiry of the visiting
    /// payer's grant.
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

    /// Returns an author's records if it is a member, that is, has a spending grant or an undecided
    /// entry.
    fn member(&self, author: usize) -> Option<u8> {
        Some(self.records[author]).filter(|held| held & (GRANT | ENTRY) != 0)
    }
}

/// The complete model state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct World {
    nodes: [Node; 4],
    bank: Node,
    is_signed: [bool; 2],
    /// Whether the relay from the third village has synced with the payer or the payee.
    has_met_party: bool,
}

/// A transition of the model. Numbers are node indices.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// An author signs its entry, and shows it to the counterparty.
    Sign(usize),
    /// Two nodes run a sync session.
    Meet(usize, usize),
    /// A node syncs with the bank.
    Uplink(usize),
    /// The bank freezes the visiting payer.
    Freeze,
    /// The visiting payer's spending grant expires at the bank.
    Lapse,
    /// A node (first index) forgets the records of an inactive author (second index).
    Expire(usize, usize),
}

/// The village replication model.
#[derive(Clone, Copy, Debug, Default)]
pub struct Villages {
    bug: Option<Bug>,
}

fn pairs() -> impl Iterator<Item = (usize, usize)> {
    (0..VILLAGE.len()).flat_map(|one| (0..one).map(move |other| (one, other)))
}

impl Villages {
    /// Returns the model with an injected bug.
    pub fn with(bug: Bug) -> Self {
        Self { bug: Some(bug) }
    }

    /// Whether node `from` offers an author's records to node `to`.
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

    fn sync_nodes(&self, mut nodes: [Node; 4], one: usize, other: usize) -> [Node; 4] {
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
        pairs().all(|(one, other)| self.sync_nodes(world.nodes, one, other) == world.nodes)
    }

    fn is_village_quiet(&self, world: &World) -> bool {
        self.sync_nodes(world.nodes, SHOP, NEIGHBOUR) == world.nodes
    }

    fn keeps_guests_out(&self, world: &World) -> bool {
        let [shop, neighbour] = [SHOP, NEIGHBOUR].map(|node| world.nodes[node]);
        let is_expired = |it: &usize| neighbour.records[*it] == 0 && shop.member(*it).is_none();
        let after = self.sync_nodes(world.nodes, SHOP, NEIGHBOUR)[NEIGHBOUR];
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
                world.nodes = self.sync_nodes(world.nodes, one, other);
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
