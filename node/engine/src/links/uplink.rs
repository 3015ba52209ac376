//! A device's side of a link to a gateway. Sync sessions reconcile only the device's own records.
//! The device also uploads other authors' pending entries and subscribes to its neighbours' grants,
//! and then relays the gateway's responses to nearby peers.

use super::boundary::UNASSIGNED;
use super::data_budget::payers;
use super::{Link, Links};
use crate::control::LinkRole;
use crate::input::LinkId;
use crate::limit_counters::Cap;
use crate::limits::{
    OFFER_AGAIN_S, OFFERED_PAYERS_MAX, WATCH_AGAIN_S, WATCHED_MAX, WATCHED_PER_MESSAGE_MAX,
};
use crate::message::{Message, Watched};
use crate::output::Payload;
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::codec::List;
use hundi_ledger::id::{AuthorId, Hash, Serial};
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::{Key, Replica, Shelf};
use hundi_ledger::sorted::{SortedMap, SortedSet};
use hundi_ledger::sync::CACHE_OFFERS_MAX;

/// Size of one author in a grant subscription message, in bytes.
const WATCHED_BYTES: u32 = 37;

/// Upload and grant subscription state of one link to a gateway.
#[derive(Debug, Default)]
pub(super) struct UploadState {
    /// The authors whose entries the running sync session offers, once selected.
    pub(super) chosen: Option<Vec<(AuthorId, Hash)>>,
    /// For each author with pending entries, a hash of its records when they were last offered to
    /// the gateway, and the time of that offer.
    offered: SortedMap<AuthorId, (Hash, u32)>,
    /// Receipt signers whose enrolment grant has been sent to the gateway, which needs it to verify
    /// their receipts.
    introduced: SortedSet<AuthorId>,
    pub(super) watched: SortedSet<AuthorId>,
    /// Whether the last session left entries for the next.
    pub(super) has_more: bool,
}

impl UploadState {
    /// Removes an unsent entry's author from the current upload, so that a later sync session
    /// offers the entry again.
    pub(super) fn postpone(&mut self, key: &Key) {
        if let (Key::Entry(author, _), Some(chosen)) = (key, &mut self.chosen) {
            chosen.retain(|(chosen, _)| chosen != author);
        }
    }
}

impl Link {
    pub(super) fn is_uplink(&self) -> bool {
        self.role == Some(LinkRole::Uplink)
    }

    /// Returns whether sync sessions on this link cover only this device's own records.
    pub(super) fn is_scoped_to_self(&self) -> bool {
        self.is_uplink() || self.peer.is_some_and(|peer| peer.filters)
    }
}

impl Links {
    pub(crate) fn is_scoped_to_self(&self, id: LinkId) -> bool {
        // An archive node offers other authors' records only to its own bank.
        let may_offer = |link: &&Link| !self.filters() || link.is_uplink();
        self.links.get(&id).filter(may_offer).is_some_and(Link::is_scoped_to_self)
    }

    pub(crate) fn uplink_idle_since_ms(&self) -> Option<u64> {
        let link = self.links.front.values().find(|link| link.is_uplink())?;
        (link.session.is_none() && link.in_sync.is_some()).then_some(link.last_received_ms)
    }

    /// Returns whether the running sync session is still waiting for a list of records to offer.
    /// Only sessions with a gateway or a node of another village (local replication group) need
    /// one.
    pub(crate) fn needs_offers(&self, id: LinkId) -> bool {
        let link = self.links.get(&id).filter(|link| !self.filters() || link.is_uplink());
        let Some(link) = link else { return false };
        link.session.as_ref().is_some_and(|session| {
            link.carrying.chosen.is_none()
                && (session.is_filtered() || link.is_scoped_to_self() || self.is_foreign(id))
        })
    }

    /// Selects the log entries and cached items that a sync session offers to a gateway or a node
    /// of another village (local replication group).
    pub(crate) fn select_offers(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        own: &SortedSet<Key>,
    ) {
        if self.is_foreign(id) {
            return self.choose_for_foreign(step, replica, id, own);
        }
        let Some(link) = self.links.front.get_mut(&id) else { return };
        let (is_uplink, carrier) = (link.is_uplink(), &mut self.carrier);
        let undecided: Vec<_> =
            replica.undecided().map(|(author, state)| (*author, state)).collect();
        let held: SortedMap<AuthorId, Hash> = undecided.iter().copied().collect();
        let offered = &mut link.carrying.offered;
        offered.retain(|author, (state, at)| {
            held.get(author) == Some(state) && step.now().abs_diff(*at) < OFFER_AGAIN_S
        });
        let is_on_link = |author: &AuthorId, _: &Hash| offered.contains_key(author);
        let authors = match is_uplink {
            true => carrier.choose(step, undecided, &payers(own), is_on_link, OFFERED_PAYERS_MAX),
            false => {
                let fresh = undecided.into_iter().filter(|(it, state)| !is_on_link(it, state));
                fresh.take(OFFERED_PAYERS_MAX).collect()
            }
        };
        carrier.reported.retain(|key| replica.is_cached(key));
        // Offer debts again. The gateway asks for one once it has ended, and answers with the outcome.
        for (author, _) in &authors {
            let known = replica.peek(author, step);
            for debt in known.iter().flat_map(|it| it.owed(replica.trust())) {
                carrier.reported.remove(&Key::Entry(*author, debt.id));
                link.offered.remove(&Key::Entry(*author, debt.id));
            }
        }
        let fresh = replica.cached().filter(|(key, _)| !link.offered.contains(key));
        let (mut cached, mut others): (Vec<_>, Vec<_>) =
            fresh.partition(|(key, _)| own.contains(key));
        if is_uplink {
            others.retain(|(key, _)| !carrier.reported.contains(key));
            others.truncate(carrier.cached_items_max(step.now()));
        }
        cached.append(&mut others);
        cached.truncate(CACHE_OFFERS_MAX);
        // Leave out this device's own entries, which the sync session covers unless they are late.
        let is_late =
            |it: &AuthorId| replica.author(it, step).is_some_and(|it| it.late().next().is_some());
        let others = authors.iter().map(|(author, _)| *author);
        let others = others.filter(|it| Some(*it) != self.own || is_late(it));
        if let Some(session) = &mut link.session {
            session.offer_only(others.collect(), cached);
        }
        link.carrying.chosen = Some(authors);
    }

    /// Records which authors' entries a finished sync session offered to the gateway. If it offered
    /// the maximum number, schedules the next session early.
    pub(super) fn finish_upload(&mut self, step: &Step<'_>, id: LinkId) {
        let (now, Some(link)) = (step.now(), self.links.front.get_mut(&id)) else { return };
        let chosen = link.carrying.chosen.take();
        link.carrying.has_more = chosen.as_ref().is_some_and(|it| it.len() == OFFERED_PAYERS_MAX);
        let Some(chosen) = chosen else { return };
        link.carrying.offered.extend(chosen.iter().map(|(author, state)| (*author, (*state, now))));
        if link.is_uplink() {
            chosen
                .iter()
                .for_each(|(author, state)| self.carrier.mark_offered(now, author, *state));
            self.carrier.reported.extend(&link.offered);
        }
        if link.carrying.has_more {
            self.sync_soon(step.now_ms, id);
        }
    }

    /// Charges the data budget for an upload. Returns false if the budget has no room for it.
    pub(super) fn prepare_upload(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        (key, is_own): (Key, bool),
    ) -> bool {
        let Some(link) = self.links.front.get_mut(&id) else { return true };
        let is_charged = link.is_uplink() && self.carrier.is_metered() && !is_own;
        if let Some(author) = key.author().filter(|_| is_charged) {
            let bytes = step.item(&key).map_or(0, |item| item.len() as u32);
            if !matches!(key, Key::Entry(..) | Key::Receipt(..)) {
                self.carrier.charge_for(step.now(), &author, bytes);
            } else if !self.carrier.spend(step.now(), &key, bytes) {
                link.carrying.postpone(&key);
                return false;
            }
        }
        // Send the enrolment grant of the receipt's signer first. A gateway accepts receipts only
        // from known signers, and may not know other banks' customers.
        if let Key::Receipt(signer, _) = key
            && replica.trust().network().definition().banks.len() > 1
            && Some(signer) != self.own
            && link.carrying.introduced.insert(signer)
        {
            step.send(id, Payload::Item(Key::Grant(signer, Serial::ENROLMENT)));
        }
        true
    }

    /// Charges the data budget for a gateway's response about another author.
    pub(crate) fn charge_download(&mut self, now: u32, id: LinkId, bytes: &[u8]) {
        if self.carrier.is_metered()
            && self.links.get(&id).is_some_and(Link::is_uplink)
            && let Some(author) =
                Item::decode(&self.network, bytes).ok().and_then(|item| Key::of(&item).author())
        {
            self.carrier.charge_for(now, &author, bytes.len() as u32);
        }
    }

    /// Asks the connected gateways for new grants of this hub's users (`villagers`) and of the
    /// neighbours. On an unmetered network, a device outside any village also asks for those
    /// of the other authors that it knows.
    pub(crate) fn watch_neighbours(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        villagers: impl Iterator<Item = AuthorId> + Clone,
    ) {
        let is_gateway =
            |it: &Link| it.peer.is_some_and(|peer| peer.filters) && it.in_sync.is_some();
        let gateways = self.links.front.iter().filter(|(_, link)| is_gateway(link));
        let gateways: Vec<LinkId> = gateways.map(|(id, _)| *id).collect();
        let filters = self.filters();
        for id in gateways.into_iter().filter(|_| !filters) {
            let Some(link) = self.links.front.get_mut(&id) else { continue };
            let (now, is_metered) = (step.now(), link.is_uplink() && self.carrier.is_metered());
            let neighbours = &mut self.neighbours;
            neighbours.asked.retain(|_, at| now.abs_diff(*at) < WATCH_AGAIN_S);
            let asks_for_all = !is_metered && !replica.is_scoped() && self.village == UNASSIGNED;
            // Leave half of the link's subscription limit free for hub users and nearby devices
            // that connect later.
            let room = (WATCHED_MAX / 2).saturating_sub(link.carrying.watched.len());
            let known = replica.authors().filter(|_| asks_for_all && room > 0);
            let known = known.filter(|it| !replica.is_frozen(it) && !replica.is_proven(it));
            let is_new =
                |it: &AuthorId| !link.carrying.watched.contains(it) && Some(*it) != self.own;
            // Any peer can claim to be a gateway, so reveal this device's contacts only on a link
            // with a driver-assigned role.
            let met = neighbours.authors().chain(villagers.clone());
            let met = met.filter(|it| link.role.is_some() && is_new(it));
            let wanted: Vec<_> = met.chain(known.copied().filter(is_new).take(room)).collect();
            let mut watched = Vec::new();
            for author in wanted {
                if link.carrying.watched.len() >= WATCHED_MAX {
                    step.limit_reached(Cap::FollowedAuthors);
                    break;
                }
                if is_metered && !link.carrying.watched.contains(&author) {
                    let is_recent = neighbours.asked.contains_key(&author);
                    if is_recent || !self.carrier.charge_watch(now, author, WATCHED_BYTES) {
                        continue;
                    }
                    neighbours.asked.insert(author, now);
                }
                if link.carrying.watched.insert(author) {
                    let known = replica.peek(&author, step);
                    let known = known.filter(|it| it.grant(Serial::ENROLMENT).is_some());
                    let held = known.and_then(|it| it.grants().next_back().map(|it| it.serial));
                    watched.push(Watched { author, held });
                }
            }
            for part in watched.chunks(WATCHED_PER_MESSAGE_MAX) {
                let part = List::new(part.to_vec()).unwrap_or_default();
                step.send(id, Payload::Message(Message::Watch(part).encode()));
            }
        }
    }
}
