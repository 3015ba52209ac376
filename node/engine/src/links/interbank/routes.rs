//! The next hop to each other bank, by distance-vector routing with split horizon. A direct link
//! always wins, so a third bank cannot divert the traffic of two linked banks.

use super::Pause;
use crate::control::LinkRole;
use crate::input::LinkId;
use crate::limits::{ROUTE_HOPS_MAX, ROUTE_UPDATE_MS};
use crate::links::{Link, Links};
use crate::message::interbank::InterbankMessage;
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::codec::List;
use hundi_ledger::id::BankNumber;
use hundi_ledger::replica::Replica;
use hundi_ledger::sorted::{SortedMap, SortedSet};

#[derive(Default)]
pub(in crate::links) struct Routes {
    /// The distance and first link of the shortest route to each bank.
    best: SortedMap<BankNumber, (u8, LinkId)>,
    pub(super) is_stale: bool,
    pause: Pause,
}

impl Routes {
    pub(in crate::links) fn link_closed(&mut self, id: LinkId) {
        self.is_stale |= self.best.values().any(|(_, via)| *via == id);
    }

    pub(super) fn due_ms(&self, now_ms: u64) -> Option<u64> {
        self.is_stale.then(|| self.pause.end_ms(now_ms))
    }
}

impl Links {
    /// Returns the link on which to send items for `bank`. Returns `None` if there is no route.
    pub(in crate::links) fn next_hop(&self, bank: BankNumber) -> Option<LinkId> {
        self.interbank.routes.best.get(&bank).map(|(_, id)| *id).filter(|id| self.is_router(*id))
    }

    /// Recomputes and announces the routes, if that is due. Returns the banks with a new next hop.
    pub(super) fn update_routes(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
    ) -> SortedSet<BankNumber> {
        if self.interbank.routes.due_ms(step.now_ms) != Some(step.now_ms) {
            return SortedSet::new();
        }
        let mut best = SortedMap::new();
        for (id, link) in &self.links.front {
            for (bank, hops) in distances(link) {
                if hops <= ROUTE_HOPS_MAX && self.is_remote(replica, bank) {
                    let route = best.entry(bank).or_insert((hops, *id));
                    *route = (hops, *id).min(*route);
                }
            }
        }
        let before = |bank| self.interbank.routes.best.get(bank).map(|(_, id)| *id);
        let changed = best.iter().filter(|(bank, (_, id))| before(*bank) != Some(*id));
        let changed = changed.map(|(bank, _)| *bank).collect();
        let pause = Pause::new(step.now_ms, ROUTE_UPDATE_MS);
        self.interbank.routes = Routes { best, is_stale: false, pause };
        self.announce_routes(step);
        changed
    }

    fn announce_routes(&mut self, step: &mut Step<'_>) {
        let mut due = Vec::new();
        for (id, link) in self.links.front.iter_mut().filter(|(_, link)| link.is_router()) {
            let routes = self.interbank.routes.best.iter().filter(|(_, (_, via))| via != id);
            let routes = routes.map(|(bank, (hops, _))| (*bank, *hops)).collect();
            let routes = List::new(routes).unwrap_or_default();
            if link.interbank.routes_sent.as_ref() != Some(&routes) {
                link.interbank.routes_sent = Some(routes.clone());
                due.push((*id, InterbankMessage::Routes(routes)));
            }
        }
        due.into_iter().for_each(|(id, routes)| self.send_interbank(step, id, routes));
    }
}

/// Returns the banks that a link leads to, each with its distance.
fn distances(link: &Link) -> Vec<(BankNumber, u8)> {
    let mut banks: Vec<_> = match &link.interbank.routes_received {
        Some(routes) if link.is_router() => {
            routes.iter().map(|(bank, hops)| (*bank, hops.saturating_add(1).max(2))).collect()
        }
        _ => return Vec::new(),
    };
    if let Some(LinkRole::Gateway(bank)) = link.role {
        banks.push((bank, 1));
    }
    banks
}
