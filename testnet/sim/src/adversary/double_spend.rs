//! The double spender, which pays several payees with one sequence number. Each payment is
//! delivered directly, through a relay, or both, chosen at random.

use super::super::identity::START;
use super::super::world::World;
use super::forge::{self, EntryFields};
use hundi_ledger::id::{Hash, Serial};
use hundi_ledger::record::entry::{Entry, SignedHeader};
use hundi_ledger::request::PaymentRequest;

/// Amount paid when a payment request specifies no amount, in minor units.
const DEFAULT_AMOUNT_MINOR: u64 = 40;
/// Maximum number of payments queued for delivery.
const WAITING_MAX: usize = 64;

/// The route by which a payment reaches its payee.
#[derive(Clone, Copy)]
enum Route {
    Offer,
    Relayed,
}

#[derive(Default)]
pub(in super::super) struct DoubleSpender {
    /// Requests that will all be paid with the same sequence number.
    requests: Vec<(u32, PaymentRequest)>,
    sequence: u32,
    previous: Option<(Hash, SignedHeader)>,
    spent: u64,
    waiting: Vec<(u32, Route, Entry, Option<SignedHeader>)>,
}

impl DoubleSpender {
    pub(super) fn handle_request(
        &mut self,
        world: &mut World,
        me: u32,
        payee: u32,
        request: &PaymentRequest,
    ) -> bool {
        self.requests.push((payee, request.clone()));
        let Some(rng) = world.adversary_rngs.get_mut(&me) else { return true };
        if self.requests.len() as u64 > rng.below(4) {
            self.sign(world, me);
        }
        true
    }

    /// Signs a payment for each pending request, all with the same sequence number and starting
    /// total.
    fn sign(&mut self, world: &mut World, me: u32) {
        let Some(identity) = world.node(me).device.identity else { return };
        let time = START + (world.now_ms() / 1000) as u32;
        let previous = self.previous.clone();
        let place = EntryFields {
            sequence: self.sequence,
            previous: previous.as_ref().map_or(Hash([0; 32]), |(id, _)| *id),
            serial: Serial(1),
            start: self.spent,
            time,
            wrong_key: false,
        };
        let mut last = None;
        for (payee, request) in std::mem::take(&mut self.requests) {
            let minor = request.amount.map_or(DEFAULT_AMOUNT_MINOR, |amount| amount.minor());
            let Some(entry) = forge::payment(world, identity, &place, minor, &request) else {
                continue;
            };
            let Some(rng) = world.adversary_rngs.get_mut(&me) else { return };
            let ways: &[Route] = match rng.below(3) {
                0 => &[Route::Offer],
                1 => &[Route::Relayed],
                _ => &[Route::Offer, Route::Relayed],
            };
            let header = previous.as_ref().map(|(_, header)| header.clone());
            for way in ways {
                if self.waiting.len() < WAITING_MAX {
                    self.waiting.push((payee, *way, entry.clone(), header.clone()));
                }
            }
            last = Some((entry, minor));
        }
        if let Some((entry, minor)) = last {
            world.counters.double_spends += 1;
            let signed =
                SignedHeader { header: entry.header().clone(), signature: entry.signature() };
            self.previous = Some((entry.id(), signed));
            self.sequence += 1;
            self.spent += minor;
        }
        let links: Vec<u64> = world.node(me).links.iter().copied().collect();
        links.into_iter().for_each(|link| self.deliver(world, me, link));
    }

    pub(super) fn tick(&mut self, world: &mut World, me: u32) -> Option<u64> {
        let links: Vec<u64> = world.node(me).links.iter().copied().collect();
        links.into_iter().for_each(|link| self.deliver(world, me, link));
        Some(30_000)
    }

    pub(super) fn link_up(&mut self, world: &mut World, me: u32, link: u64) {
        self.deliver(world, me, link);
    }

    /// Sends the queued payments whose route matches the link's peer.
    fn deliver(&mut self, world: &mut World, me: u32, link: u64) {
        let Some(peer) = world.peer(me, link) else { return };
        let mut kept = Vec::new();
        for (payee, way, entry, previous) in std::mem::take(&mut self.waiting) {
            let frame = match way {
                Route::Offer if payee == peer => {
                    forge::offer_frame(world, me, &entry, previous.clone())
                }
                Route::Relayed if payee != peer => Some(forge::item_frame(&entry)),
                _ => None,
            };
            match frame {
                Some(frame) => world.transmit(me, link, frame),
                None => kept.push((payee, way, entry, previous)),
            }
        }
        self.waiting = kept;
    }
}
