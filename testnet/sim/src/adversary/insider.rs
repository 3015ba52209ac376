//! An insider attack: a second instance of a bank (its twin) runs from a copy of the journal and
//! keys. It signs different records with the same versions as the real bank, and sends them to part
//! of the mesh.

use super::super::bank::BankHost;
use super::super::random::{Purpose, derive_rng};
use super::super::world::World;
use hundi_journal::input::Input;
use hundi_ledger::replica::{Key, Shelf};
use hundi_ledger::sync::TAG_ITEM;

/// Maximum number of records signed by the rogue bank instance that are kept for sending.
const RECORDS_MAX: usize = 128;
/// First PRNG stream number for rogue bank instances: above those of devices and below those of
/// real banks.
const TWIN_STREAMS: u32 = 1 << 23;

#[derive(Default)]
pub(in super::super) struct TwoFacedBank {
    twin: Option<BankHost>,
    records: Vec<Vec<u8>>,
}

impl TwoFacedBank {
    pub(super) fn tick(&mut self, world: &mut World, me: u32) -> Option<u64> {
        if self.twin.is_none() && world.adversary_rngs.get_mut(&me)?.percent(40) {
            self.start_twin(world, me);
        }
        if let Some(twin) = &mut self.twin {
            let now_ms = world.now_ms();
            let entries = Self::entries(world, me, twin);
            // `Resume` stops the rogue bank instance from halting over records that the real bank
            // has signed.
            for input in [Input::Resume, Input::Submit { items: entries }, Input::Bulletin] {
                twin.handle(now_ms, input, &mut world.trace);
            }
            self.records.extend(twin.sync().records);
            self.records.drain(..self.records.len().saturating_sub(RECORDS_MAX));
            for link in world.node(me).links.clone() {
                self.link_up(world, me, link);
            }
        }
        Some(world.adversary_rngs.get_mut(&me)?.between(60_000, 600_000))
    }

    fn start_twin(&mut self, world: &mut World, me: u32) {
        let bank = me % u32::from(world.scenario.banks);
        let host = &world.hosts[bank as usize];
        if host.bank.is_none() {
            return;
        }
        let entropy = derive_rng(world.seed, Purpose::Entropy(TWIN_STREAMS + me));
        self.twin = host.twin(world.seed, entropy);
        let number = host.number;
        world.truth.contradicting.insert(number);
        world.truth.compromised.insert(number);
    }

    /// Returns the entries and double-spend proofs of the bank's authors that node `me` stores.
    fn entries(world: &World, me: u32, twin: &BankHost) -> Vec<Vec<u8>> {
        let device = &world.nodes[me as usize].device;
        let Some(engine) = &device.engine else { return Vec::new() };
        let keys = engine.keys(&device.disk).into_iter();
        let own = |key: &Key| matches!(key, Key::Entry(author, _) | Key::Proof(author) if author.bank == twin.number);
        keys.filter(own).filter_map(|key| device.disk.item(&key)).collect()
    }

    /// Sends the rogue bank instance's records to the peer if the peer's node number is even.
    pub(super) fn link_up(&mut self, world: &mut World, me: u32, link: u64) {
        let Some(peer) = world.peer(me, link) else { return };
        if peer.is_multiple_of(2) {
            for record in &self.records {
                world.transmit(me, link, [&[TAG_ITEM], record.as_slice()].concat());
            }
        }
    }
}
