//! Flooding adversaries: one that sends garbage and entries of unenrolled keys, one that sends
//! entries of its enrolled key, and one that makes its bank sign many freezes.

use super::super::identity::{Identity, START};
use super::super::world::World;
use super::forge::{self, EntryFields};
use hundi_journal::input::Input;
use hundi_ledger::id::{BankNumber, Hash, Serial};
use hundi_ledger::money::Currency;
use hundi_ledger::record::freeze::FreezeReason;

/// Frames sent per link on each tick.
const FRAMES_PER_TICK: u64 = 12;
/// Number of keys that a `Crowder` enrols and has frozen. Chosen to overflow the space that a phone
/// replicating one author in four has for freezes of the other authors.
const CROWD_MAX: u32 = 360;
const CROWD_PER_TICK: u32 = 40;
/// First key index for a `Crowder`'s keys, above the indexes of other adversaries.
const CROWD_KEYS: u32 = 1 << 23;
/// First key number for keys that are not enrolled at any bank.
const UNKNOWN_KEYS: u32 = 1 << 20;

/// Sends random bytes, and entries signed by unenrolled keys.
pub(in super::super) struct Flooder;

impl Flooder {
    pub(super) fn tick(&mut self, world: &mut World, me: u32) -> Option<u64> {
        for link in world.node(me).links.clone() {
            for _ in 0..FRAMES_PER_TICK {
                let rng = world.adversary_rngs.get_mut(&me)?;
                let frame = if rng.percent(50) {
                    let mut frame = rng.bytes().to_vec();
                    frame[0] %= 20;
                    frame
                } else {
                    let number = UNKNOWN_KEYS + rng.below(1 << 16) as u32;
                    let stranger = Identity::new(world.seed, number, BankNumber(1));
                    forge::item_frame(&junk_entry(world, me, stranger, 0)?)
                };
                world.transmit(me, link, frame);
            }
        }
        let rng = world.adversary_rngs.get_mut(&me)?;
        Some(rng.between(5_000, 60_000))
    }
}

/// Floods peers with entries that can never settle: their sequence numbers are reused, or beyond
/// the window that relays store.
#[derive(Default)]
pub(in super::super) struct CertifiedFlooder {
    sequence: u32,
}

impl CertifiedFlooder {
    pub(super) fn tick(&mut self, world: &mut World, me: u32) -> Option<u64> {
        for link in world.node(me).links.clone() {
            self.link_up(world, me, link);
        }
        let rng = world.adversary_rngs.get_mut(&me)?;
        Some(rng.between(10_000, 120_000))
    }

    pub(super) fn link_up(&mut self, world: &mut World, me: u32, link: u64) {
        let Some(identity) = world.node(me).device.identity else { return };
        for _ in 0..FRAMES_PER_TICK {
            let Some(rng) = world.adversary_rngs.get_mut(&me) else { return };
            // Half of the entries use increasing sequence numbers, beyond the range that relays
            // store; the rest use random low ones.
            let sequence = if rng.percent(50) {
                self.sequence += 1;
                self.sequence
            } else {
                rng.below(80) as u32
            };
            let Some(entry) = junk_entry(world, me, identity, sequence) else { return };
            world.transmit(me, link, forge::item_frame(&entry));
        }
    }
}

/// Enrols many keys and reports each as lost, so that the bank freezes them. Even phones with
/// little storage keep every freeze, so the attack tries to leave them no room for real payers.
#[derive(Default)]
pub(in super::super) struct Crowder {
    enrolled: u32,
}

impl Crowder {
    pub(super) fn tick(&mut self, world: &mut World, me: u32) -> Option<u64> {
        let bank = me % u32::from(world.scenario.banks);
        let (customer, currency) = (world.node(me).customer?, Currency::new("INR").ok()?);
        for _ in 0..CROWD_PER_TICK {
            let number = CROWD_KEYS + me * CROWD_MAX + self.enrolled;
            let lost = Identity::new(world.seed, number, BankNumber(bank as u16 + 1));
            let (author, sealing) = (lost.author().key, lost.keys().sealing.public());
            let display_name = None;
            let enrol = Input::Enrol { customer, key: author, sealing, currency, display_name };
            if !world.send_to_bank(bank, enrol) {
                break; // The bank is unavailable: retry later.
            }
            world.truth.owners.insert(lost.author(), me);
            world.truth.unsafe_keys.insert(lost.author());
            world.send_to_bank(bank, Input::Freeze { author, reason: FreezeReason::Lost });
            self.enrolled += 1;
        }
        world.record_attack(me);
        (self.enrolled < CROWD_MAX).then_some(30_000)
    }
}

/// Forges a payment from `identity` to itself, with a random amount and previous hash.
fn junk_entry(
    world: &mut World,
    me: u32,
    identity: Identity,
    sequence: u32,
) -> Option<hundi_ledger::record::entry::Entry> {
    let time = START + (world.now_ms() / 1000) as u32;
    let rng = world.adversary_rngs.get_mut(&me)?;
    let (previous, minor) = (Hash(rng.bytes()), rng.between(1, 30));
    let request = forge::request(world, identity, time)?;
    let start = 30 * u64::from(sequence.min(100));
    let (serial, wrong_key) = (Serial(1), false);
    let place = EntryFields { sequence, previous, serial, start, time, wrong_key };
    forge::payment(world, identity, &place, minor, &request)
}
