//! Three banks whose gateways form a chain: the payer's, one in the middle, and the payee's.

use crate::bank::{ELSEWHERE, author};
use crate::gateways::SETTLE_SEED;
use crate::world::{Over, World};
use hundi_engine::control::LinkRole;
use hundi_engine::{Control, LinkId};
use hundi_ledger::codec::List;
use hundi_ledger::id::{BankNumber, Hash};
use hundi_ledger::record::network::{Bank, Network};
use hundi_ledger::replica::Key;
use hundi_ledger::sign::SecretKey;

/// The gateway of bank 1, whose customer is [`PAYER`].
pub const NORTH: usize = 0;
/// The gateway of bank 2, whose customer is [`PAYEE`].
pub const SOUTH: usize = 1;
/// The gateway of bank 3.
pub const MIDDLE: usize = 2;
pub const PAYER: usize = 3;
pub const PAYEE: usize = 4;

pub fn unlinked() -> World {
    let mut world = World::new();
    let mut definition = world.bank.network.definition().clone();
    let third = Bank { number: BankNumber(3), ..definition.banks[0].clone() };
    definition.banks = List::new([&definition.banks[..], &[third]].concat()).unwrap();
    world.bank.network = Network::new(definition).unwrap();
    for bank in 1..=3 {
        let gateway = world.add_filtering_gateway(bank);
        world.publish(gateway, vec![world.bank.certificate_of(BankNumber(bank))]);
    }
    world.add_customers(NORTH, 0..10, false);
    for (gateway, seed, limit) in [(NORTH, 1, 1_000), (SOUTH, ELSEWHERE, 0)] {
        world.add(seed, limit);
        world.publish(gateway, world.records(seed, limit));
    }
    world
}

pub fn chain() -> World {
    let mut world = unlinked();
    world.link_chain();
    world
}

impl World {
    pub fn link_chain(&mut self) {
        self.link_peers(NORTH, MIDDLE);
        self.link_peers(SOUTH, MIDDLE);
    }

    /// Links a gateway to a node in its `peers` setting, and has gateways prove their keys.
    pub fn link_peers(&mut self, gateway: usize, peer: usize) -> LinkId {
        self.control(gateway, Control::Role { link: self.next_link(), role: LinkRole::Listed });
        let link = self.connect(gateway, peer, Over::Gossip);
        for device in [gateway, peer] {
            self.pass(1);
            for (link, challenge) in self.devices[device].engine.gateway_challenges() {
                let signature = SecretKey::from_seed(&[SETTLE_SEED; 32]).sign(&challenge);
                self.control(device, Control::ProveGateway { link, certificate: 1, signature });
            }
        }
        self.pass(2);
        link
    }

    pub fn restart_gateway(&mut self, gateway: usize) {
        self.crash(gateway);
        let bank = BankNumber(gateway as u16 + 1);
        self.control(gateway, Control::Filter { bank });
    }

    /// Pays through the payer's gateway, which then addresses the payment to the payee.
    pub fn pay_remotely(&mut self) -> Hash {
        let id = self.paid(PAYER, PAYEE, 300);
        self.call_bank(PAYER, NORTH);
        let entry = self.devices[NORTH].store.items[&Key::Entry(author(1), id)].clone();
        self.control(NORTH, Control::Deliver { payee: author(ELSEWHERE), entry });
        self.run();
        id
    }

    pub fn stores(&self, device: usize, key: Key) -> bool {
        self.devices[device].store.items.contains_key(&key)
    }

    #[track_caller]
    pub fn assert_entry_and_receipt_arrived(&self, id: Hash) {
        assert!(self.reported_to_bank(NORTH).contains(&id));
        assert_eq!(self.devices[NORTH].engine.replica().receipts().count(), 1);
    }
}
