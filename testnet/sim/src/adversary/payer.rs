//! Payers that sign malformed or inconsistent payments. They share one implementation,
//! parameterised by a `Deviation`.

use super::super::identity::START;
use super::super::world::World;
use super::forge::{self, EntryFields};
use hundi_ledger::id::{Hash, Serial};
use hundi_ledger::record::entry::Entry;
use hundi_ledger::request::PaymentRequest;

/// The way in which a payer breaks the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in super::super) enum Deviation {
    /// Dates payments 30 days in the past.
    Backdates,
    /// Understates the running total, so that a payment overlaps the previous one.
    FalseTotal,
    /// Leaves gaps between the totals of consecutive entries, and withholds every fourth entry.
    BreaksNeighbours,
    /// Encrypts the body with a key that the bank cannot derive.
    WrongKey,
    /// Signs a long, conflicting second branch of the log before revealing it.
    LongBranch,
}

const BRANCH_ENTRIES: u32 = 20;
/// Maximum number of payments queued for delivery.
const WAITING_MAX: usize = 64;

/// A payer that applies one `Deviation` to its payments. It offers them to their payees or sends
/// them to other peers.
pub(in super::super) struct FaultyPayer {
    twist: Deviation,
    sequence: u32,
    previous: Hash,
    spent: u64,
    waiting: Vec<(u32, Entry)>,
}

impl FaultyPayer {
    pub(super) fn new(twist: Deviation) -> Self {
        Self { twist, sequence: 0, previous: Hash([0; 32]), spent: 0, waiting: Vec::new() }
    }

    pub(super) fn handle_request(
        &mut self,
        world: &mut World,
        me: u32,
        payee: u32,
        request: &PaymentRequest,
    ) -> bool {
        let odd = !self.sequence.is_multiple_of(2);
        let now = START + (world.now_ms() / 1000) as u32;
        let mut place = EntryFields {
            sequence: self.sequence,
            previous: self.previous,
            serial: Serial(1),
            start: self.spent,
            time: now,
            wrong_key: false,
        };
        match self.twist {
            Deviation::Backdates => place.time = now - 30 * 24 * 3_600,
            Deviation::FalseTotal if odd => place.start = self.spent.saturating_sub(7),
            Deviation::BreaksNeighbours if odd => place.start = self.spent + 3,
            Deviation::WrongKey => place.wrong_key = true,
            Deviation::LongBranch if self.sequence == 3 => {
                self.grow_branch(world, me, payee, request, now);
            }
            _ => {}
        }
        let minor = request.amount.map_or(10, |amount| amount.minor());
        if self.sign(world, me, payee, &place, minor, request).is_some() {
            self.deliver_everywhere(world, me);
        }
        true
    }

    fn sign(
        &mut self,
        world: &mut World,
        me: u32,
        payee: u32,
        place: &EntryFields,
        minor: u64,
        request: &PaymentRequest,
    ) -> Option<()> {
        let identity = world.node(me).device.identity?;
        let entry = forge::payment(world, identity, place, minor, request)?;
        self.sequence = place.sequence + 1;
        self.previous = entry.id();
        self.spent = place.start + minor;
        // Withhold every fourth entry, so that peers see only the entries on either side.
        let withheld = self.twist == Deviation::BreaksNeighbours && place.sequence % 4 == 2;
        if !withheld && self.waiting.len() < WAITING_MAX {
            self.waiting.push((payee, entry));
        }
        Some(())
    }

    /// Signs an alternative log from sequence number 0, then returns to the original branch.
    fn grow_branch(
        &mut self,
        world: &mut World,
        me: u32,
        payee: u32,
        request: &PaymentRequest,
        time: u32,
    ) {
        let stem = (self.sequence, self.previous, self.spent);
        (self.sequence, self.previous, self.spent) = (0, Hash([0; 32]), 0);
        for _ in 0..BRANCH_ENTRIES {
            let (sequence, previous, start) = (self.sequence, self.previous, self.spent);
            let (serial, wrong_key) = (Serial(1), false);
            let place = EntryFields { sequence, previous, serial, start, time, wrong_key };
            if self.sign(world, me, payee, &place, 1, request).is_none() {
                break;
            }
        }
        (self.sequence, self.previous, self.spent) = stem;
    }

    pub(super) fn tick(&mut self, world: &mut World, me: u32) -> Option<u64> {
        self.deliver_everywhere(world, me);
        Some(60_000)
    }

    fn deliver_everywhere(&mut self, world: &mut World, me: u32) {
        for link in world.node(me).links.clone() {
            self.link_up(world, me, link);
        }
    }

    /// Offers queued payments to the peer if it is their payee. Each other payment has a 30% chance
    /// of being sent as a plain item instead of staying queued.
    pub(super) fn link_up(&mut self, world: &mut World, me: u32, link: u64) {
        let Some(peer) = world.peer(me, link) else { return };
        for (payee, entry) in std::mem::take(&mut self.waiting) {
            let stranger = world.adversary_rngs.get_mut(&me).is_some_and(|rng| rng.percent(30));
            if payee == peer {
                if let Some(frame) = forge::offer_frame(world, me, &entry, None) {
                    world.transmit(me, link, frame);
                }
            } else if stranger {
                world.transmit(me, link, forge::item_frame(&entry));
            } else {
                self.waiting.push((payee, entry));
            }
        }
    }
}
