//! Adversaries that abuse zero-amount log entries.
//!
//! A `Sweeper` submits such entries to its bank with the sequence numbers of its earlier payments.
//! It then shows the bank's checkpoint to the payees, so that they treat their payments as already
//! processed. A `Forker` pays normally, then signs many entries with its next sequence number, so
//! that relays drop its earlier payments.

use super::super::identity::START;
use super::super::world::World;
use super::forge::{self, EntryFields};
use hundi_journal::input::Input;
use hundi_ledger::id::{AuthorId, Hash, Serial};
use hundi_ledger::limits::NAMES_DECIDED;
use hundi_ledger::record::entry::{Entry, Header};
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Key;
use hundi_ledger::request::PaymentRequest;
use hundi_ledger::sync::TAG_ITEM;

/// Number of zero-amount log entries submitted per attack: one more than a bank checkpoint can
/// list.
const ENTRIES_PER_SWEEP: u32 = NAMES_DECIDED as u32 + 1;
const PAYMENTS_PER_SWEEP: usize = 3;
const SWEEPS_PER_RUN: u32 = 2;
/// Number of conflicting log entries that a `Forker` signs with one sequence number.
const EQUIVOCATIONS: u32 = 20;

/// The position and running total at which a log's next entry starts.
#[derive(Clone, Copy)]
struct LogEnd {
    sequence: u32,
    previous: Hash,
    serial: Serial,
    spent: u64,
}

impl Default for LogEnd {
    fn default() -> Self {
        Self { sequence: 0, previous: Hash([0; 32]), serial: Serial(1), spent: 0 }
    }
}

impl LogEnd {
    fn place(&self, world: &World) -> EntryFields {
        EntryFields {
            sequence: self.sequence,
            previous: self.previous,
            serial: self.serial,
            start: self.spent,
            time: START + (world.now_ms() / 1000) as u32,
            wrong_key: false,
        }
    }

    fn after(id: Hash, header: &Header) -> Self {
        Self {
            sequence: header.position.sequence() + 1,
            previous: id,
            serial: header.serial,
            spent: header.spent_total.minor(),
        }
    }
}

/// An adversary that pays, submits more zero-amount log entries to its bank than a checkpoint can
/// list, then shows the resulting checkpoint to the payees. Until then it withholds its own
/// checkpoints.
#[derive(Default)]
pub(in super::super) struct Sweeper {
    /// End of the log branch that was submitted to the bank.
    swept: LogEnd,
    /// End of the log branch that payees have seen since the last submission of zero-amount
    /// entries.
    paid: LogEnd,
    payments: Vec<(u32, Entry)>,
    sweeps: u32,
    /// Whether the adversary has stopped withholding its bank checkpoint from peers.
    shows_checkpoint: bool,
}

impl Sweeper {
    pub(super) fn handle_request(
        &mut self,
        world: &mut World,
        me: u32,
        payee: u32,
        request: &PaymentRequest,
    ) -> bool {
        let Some(identity) = world.node(me).device.identity else { return true };
        let (place, minor) = (self.paid.place(world), request.amount.map_or(10, |it| it.minor()));
        if self.payments.len() < PAYMENTS_PER_SWEEP
            && let Some(entry) = forge::payment(world, identity, &place, minor, request)
        {
            self.paid = LogEnd::after(entry.id(), entry.header());
            self.payments.push((payee, entry));
            self.offer(world, me);
        }
        true
    }

    pub(super) fn tick(&mut self, world: &mut World, me: u32) -> Option<u64> {
        if self.payments.len() == PAYMENTS_PER_SWEEP && self.sweeps < SWEEPS_PER_RUN {
            self.sweep(world, me)?;
        }
        self.offer(world, me);
        Some(world.adversary_rngs.get_mut(&me)?.between(60_000, 300_000))
    }

    /// Submits zero-amount entries to the bank that reuse the sequence numbers of the payments.
    fn sweep(&mut self, world: &mut World, me: u32) -> Option<()> {
        let identity = world.node(me).device.identity?;
        let mut items = Vec::new();
        for _ in 0..ENTRIES_PER_SWEEP {
            let entry = forge::zero_amount_entry(world, identity, &self.swept.place(world), 0)?;
            self.swept = LogEnd::after(entry.id(), entry.header());
            items.push(Item::Entry(entry).encode());
        }
        let bank = me % u32::from(world.scenario.banks);
        if world.send_to_bank(bank, Input::Submit { items }) {
            self.sweeps += 1;
            self.shows_checkpoint = true;
            self.paid = self.swept;
            self.payments.clear();
        }
        Some(())
    }

    pub(super) fn link_up(&mut self, world: &mut World, me: u32) {
        self.offer(world, me);
    }

    /// Offers each payment to its payee, if connected, with the bank checkpoint that followed the
    /// last submission of zero-amount entries.
    fn offer(&mut self, world: &mut World, me: u32) {
        for link in world.node(me).links.clone() {
            let Some(peer) = world.peer(me, link) else { continue };
            for (_, entry) in self.payments.iter().filter(|(payee, _)| *payee == peer) {
                if let Some(frame) = forge::offer_frame(world, me, entry, None) {
                    world.transmit(me, link, frame);
                }
            }
        }
    }

    /// Drops outgoing frames that carry the adversary's own bank checkpoint, until it first submits
    /// zero-amount entries.
    pub(super) fn rewrite_frame(
        &mut self,
        world: &mut World,
        me: u32,
        bytes: Vec<u8>,
    ) -> Vec<Vec<u8>> {
        let own = world.node(me).device.identity.map(|it| it.author());
        let item = bytes.strip_prefix(&[TAG_ITEM]);
        let item = item.and_then(|item| Item::decode(&world.network.id(), item).ok());
        let kept = |item: Item| match Key::of(&item) {
            Key::Checkpoint(author) => Some(author) == own && !self.shows_checkpoint,
            _ => false,
        };
        if item.is_some_and(kept) { Vec::new() } else { vec![bytes] }
    }
}

/// Pays normally a few times, then signs many conflicting entries with its next sequence number.
#[derive(Default)]
pub(in super::super) struct Forker {
    forks: Vec<Entry>,
}

impl Forker {
    pub(super) fn tick(&mut self, world: &mut World, me: u32) -> Option<u64> {
        if self.forks.is_empty() {
            self.contradict(world, me);
        }
        self.broadcast(world, me);
        Some(world.adversary_rngs.get_mut(&me)?.between(60_000, 300_000))
    }

    fn contradict(&mut self, world: &mut World, me: u32) -> Option<()> {
        let identity = world.node(me).device.identity?;
        let end = stored_log_end(world, me, identity.author()).filter(|end| end.sequence > 1)?;
        for mark in 0..EQUIVOCATIONS {
            self.forks.push(forge::zero_amount_entry(
                world,
                identity,
                &end.place(world),
                mark as u8,
            )?);
        }
        Some(())
    }

    pub(super) fn link_up(&mut self, world: &mut World, me: u32) {
        self.broadcast(world, me);
    }

    fn broadcast(&mut self, world: &mut World, me: u32) {
        for link in world.node(me).links.clone() {
            for entry in &self.forks {
                world.transmit(me, link, forge::item_frame(entry));
            }
        }
    }
}

/// Returns the end of `author`'s log as stored on node `me`.
fn stored_log_end(world: &mut World, me: u32, author: AuthorId) -> Option<LogEnd> {
    let network = world.network.id();
    let image = world.node(me).device.disk.image();
    let own =
        image.every_item().filter(|(key, _)| matches!(key, Key::Entry(of, _) if *of == author));
    let ends = own.filter_map(|(_, item)| match Item::decode(&network, item) {
        Ok(Item::Entry(entry)) => Some(LogEnd::after(entry.id(), entry.header())),
        _ => None,
    });
    ends.max_by_key(|end| end.sequence)
}
