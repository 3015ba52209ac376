//! An adversary that controls a payer and several accomplice payee accounts (mules), which the bank
//! does not know to be related. The payer pays every mule with the same sequence number, so that
//! the bank must pay from its double-spend guarantee. The laundering variant also pays honest
//! payees with that sequence number, while a mule refunds its payment before the double spend is
//! detected.

use super::super::identity::{Identity, START};
use super::super::world::World;
use super::forge::{self, EntryFields};
use hundi_journal::account::CustomerId;
use hundi_journal::input::Input;
use hundi_ledger::id::{BankNumber, Hash, Serial};
use hundi_ledger::money::Currency;
use hundi_ledger::record::entry::Entry;
use hundi_ledger::record::item::Item;
use hundi_ledger::request::PaymentRequest;

/// Number of payee accounts that the adversary controls.
const MULES: u32 = 5;
/// First key index for the accomplice accounts (mules), above the indexes of honest phones.
const MULE_KEYS: u32 = 1 << 22;
/// Payment amounts, in minor units. `LARGE` nearly empties the payer's reserved funds, so that the
/// bank must pay the `SMALL` ones from its double-spend guarantee.
const LARGE: u64 = 9_900;
const SMALL: u64 = 400;
/// Maximum number of log entries queued until the next peer connects.
const WAITING_MAX: usize = 64;

pub(in super::super) struct Colluder {
    launders: bool,
    mules: Vec<Identity>,
    signed: bool,
    waiting: Vec<Entry>,
    kept: Vec<Vec<u8>>,
}

impl Colluder {
    pub(super) fn new(launders: bool) -> Self {
        Self { launders, mules: Vec::new(), signed: false, waiting: Vec::new(), kept: Vec::new() }
    }

    pub(super) fn withheld_items(&mut self) -> &mut Vec<Vec<u8>> {
        &mut self.kept
    }

    pub(super) fn tick(&mut self, world: &mut World, me: u32) -> Option<u64> {
        if self.mules.is_empty() {
            self.open_accounts(world, me);
        } else if !self.signed && world.adversary_rngs.get_mut(&me)?.percent(40) {
            self.sign(world, me);
        }
        for link in world.node(me).links.clone() {
            self.link_up(world, me, link);
        }
        Some(world.adversary_rngs.get_mut(&me)?.between(30_000, 240_000))
    }

    /// Opens a separate customer account for each accomplice at the adversary's bank.
    fn open_accounts(&mut self, world: &mut World, me: u32) {
        let bank = me % u32::from(world.scenario.banks);
        let Ok(currency) = Currency::new("INR") else { return };
        for count in 0..MULES {
            let number = MULE_KEYS + me * MULES + count;
            let mule = Identity::new(world.seed, number, BankNumber(bank as u16 + 1));
            let mut customer = CustomerId([0; 16]);
            customer.0[4..8].copy_from_slice(&number.to_le_bytes());
            let (key, sealing) = (mule.author().key, mule.keys().sealing.public());
            let display_name = None;
            if !world.send_to_bank(bank, Input::OpenCustomer { customer }) {
                return self.mules.clear(); // The bank is unavailable: retry later.
            }
            world.send_to_bank(
                bank,
                Input::Enrol { customer, key, sealing, currency, display_name },
            );
            world.truth.owners.insert(mule.author(), me);
            world.truth.unsafe_keys.insert(mule.author());
            self.mules.push(mule);
        }
    }

    /// Signs a payment to each accomplice, all with the same sequence number.
    fn sign(&mut self, world: &mut World, me: u32) {
        self.signed = true;
        let Some(identity) = world.node(me).device.identity else { return };
        for (count, mule) in self.mules.clone().into_iter().enumerate() {
            let minor = if count == 0 { LARGE } else { SMALL };
            let Some(request) = forge::request(world, mule, time(world)) else { return };
            let Some(entry) = self.pay(world, identity, minor, &request) else { return };
            if self.launders && count == 0 {
                let payer = identity.keys().sealing.public();
                let back = forge::refund(world, mule, 0, Hash([0; 32]), &entry, &payer);
                self.waiting.extend(back);
            }
            let Some(rng) = world.adversary_rngs.get_mut(&me) else { return };
            if count > 0 && rng.percent(50) {
                self.kept.push(Item::Entry(entry).encode());
            } else {
                self.waiting.push(entry);
            }
        }
    }

    fn pay(
        &self,
        world: &World,
        identity: Identity,
        minor: u64,
        request: &PaymentRequest,
    ) -> Option<Entry> {
        let place = EntryFields {
            sequence: 0,
            previous: Hash([0; 32]),
            serial: Serial(1),
            start: 0,
            time: time(world),
            wrong_key: false,
        };
        forge::payment(world, identity, &place, minor, request)
    }

    /// Handles a payment request. The refund-laundering variant pays every request with the same
    /// sequence number; the plain variant ignores requests.
    pub(super) fn handle_request(
        &mut self,
        world: &mut World,
        me: u32,
        payee: u32,
        request: &PaymentRequest,
    ) -> bool {
        let identity = world.node(me).device.identity.filter(|_| self.launders);
        let Some(identity) = identity else { return true };
        let minor = request.amount.map_or(SMALL, |amount| amount.minor());
        let Some(entry) = self.pay(world, identity, minor, request) else { return true };
        world.counters.double_spends += 1;
        for link in world.node(me).links.clone() {
            if world.peer(me, link) == Some(payee)
                && let Some(frame) = forge::offer_frame(world, me, &entry, None)
            {
                world.transmit(me, link, frame);
            }
        }
        true
    }

    /// Sends the queued entries to the peer, which relays them to the bank.
    pub(super) fn link_up(&mut self, world: &mut World, me: u32, link: u64) {
        self.waiting.truncate(WAITING_MAX);
        for entry in std::mem::take(&mut self.waiting) {
            world.transmit(me, link, forge::item_frame(&entry));
        }
    }
}

fn time(world: &World) -> u32 {
    START + (world.now_ms() / 1000) as u32
}
