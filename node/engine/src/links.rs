//! Peer link management: admission, authentication, resource budgets and outgoing messages.
//!
//! This module has no payment logic. It returns messages for other components to the engine as
//! [`PeerMessage`], and the engine tells it which items to forward.

mod access;
mod boundary;
mod budget;
mod carrier;
mod crowd;
mod gateways;
mod link;
mod news;
mod peer;
mod places;
mod push;
mod restore;
mod session;
mod undelivered;
mod uplink;
mod village;

pub(crate) use access::{entitles, newer_grants};
pub(crate) use carrier::Usage;
pub(crate) use link::Link;
pub use peer::Peer;
pub(crate) use push::alert_grant;

use crate::caps::Cap;
use crate::config::Config;
use crate::control::{FullSync, LinkRole};
use crate::input::{LinkId, LinkKind};
use crate::limits::{CROWD_MAX, LINKS_MAX};
use crate::message::{KeyProof, Message, PaymentAck, Reply, TAG_SYNC_LAST};
use crate::output::{CloseReason, Event, Output, Payload, Published};
use crate::prove;
use crate::step::Step;
use alloc::vec::Vec;
use carrier::Carrier;
use crowd::LinkTable;
use hundi_ledger::id::{AuthorId, BankNumber, Hash, NetworkId};
use hundi_ledger::offer::Offer;
use hundi_ledger::replica::Replica;
use hundi_ledger::seal::card::SEALED_BYTES;
use hundi_ledger::sync::{Out, TAG_ITEM};
use hundi_ledger::verdict::payee::DeferReason;
use undelivered::Undelivered;
use uplink::Neighbours;

/// What a peer has said that is not for the links alone.
#[allow(clippy::large_enum_variant)] // Short-lived.
pub(crate) enum PeerMessage {
    /// An item that came by itself, or as the answer to an offer.
    Item(Vec<u8>),
    /// What follows in a session, to be done in this order.
    Session(Vec<Out>),
    /// An item that a session has not looked at, as one of too many entries that no relay carries. An early one may
    /// have been pushed before the session began: its sender does so once.
    PassedOver { item: Vec<u8>, is_early: bool },
    /// A payment, with all that its payee needs to judge it.
    Offer(Offer),
    /// That a payee has no verdict yet.
    NotNow { entry: Hash, reason: DeferReason },
    /// What only a page says to a box.
    Posted(MailboxRequest),
    /// That the peer holds this key.
    Proved(AuthorId),
    /// That the bank resumed from a backup at this Unix time.
    Restored(u32),
    /// Its village.
    Village,
    /// A payer's sealed card, from a box.
    Card { payer: AuthorId, sealed: [u8; SEALED_BYTES] },
}

/// What a page has said to this box.
#[allow(clippy::large_enum_variant)] // Short-lived.
pub(crate) enum MailboxRequest {
    /// Its own payment, and whom it is for.
    Payment { payee: AuthorId, offer: Offer },
    /// That it has taken one.
    Answered(PaymentAck),
    /// Its card, sealed for a payee.
    Card { payee: AuthorId, sealed: [u8; SEALED_BYTES] },
    /// That it carries the parcel.
    Courier,
}

pub(crate) struct Links {
    network: NetworkId,
    /// Whose device this is.
    own: Option<AuthorId>,
    links_max: usize,
    crowd_max: usize,
    sync_interval_ms: u64,
    links: LinkTable,
    /// How often a link came up or brought news.
    uses: u64,
    /// The bank whose filtering gateway this node is.
    gateway: Option<(BankNumber, FullSync)>,
    /// The id of this node's village.
    village: [u8; 8],
    /// The role of the link that comes up next.
    expected: Option<(LinkId, LinkRole)>,
    neighbours: Neighbours,
    undelivered: Undelivered,
    /// When this gateway's bank last resumed from a backup, in Unix seconds.
    pub(crate) restored_at: Option<u32>,
    pub(crate) carrier: Carrier,
    pub(crate) is_earlier_release: bool,
}

impl Links {
    pub(crate) fn new(network: NetworkId, own: Option<AuthorId>, config: &Config) -> Self {
        Self {
            network,
            own,
            links_max: config.links.min(LINKS_MAX),
            crowd_max: config.crowd.min(CROWD_MAX),
            sync_interval_ms: config.sync_interval_ms,
            links: LinkTable::default(),
            uses: 0,
            gateway: None,
            village: boundary::UNASSIGNED,
            expected: None,
            neighbours: Neighbours::default(),
            undelivered: Undelivered::default(),
            restored_at: None,
            carrier: Carrier::default(),
            is_earlier_release: false,
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.links.len()
    }

    /// Takes a new link, in the place of another where there are too many; false if there is none for it.
    pub(crate) fn up(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        mut link: Link,
    ) -> bool {
        self.uses += 1;
        link.useful = self.uses;
        link.role = self.expected.take().filter(|(it, _)| *it == id).map(|(_, role)| role);
        self.links.close(&id);
        if self.links.front.len() >= self.links_max && !self.step_back(step, replica) {
            let gone = self.gives_way(replica).unwrap_or(id);
            step.say(Output::CloseLink { link: gone, reason: CloseReason::TooManyLinks });
            step.reached(Cap::Links);
            if gone == id {
                return false;
            }
            self.links.close(&gone);
        }
        self.links.front.insert(id, link);
        true
    }

    pub(crate) fn down(&mut self, id: LinkId) {
        self.links.close(&id);
    }

    /// Takes a message, and says what of it is for others.
    pub(crate) fn hear(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        bytes: &[u8],
    ) -> Option<PeerMessage> {
        self.confirm_notification(step.now_ms, id, bytes);
        let link = self.links.get_mut(&id)?;
        link.heard_ms = step.now_ms;
        let (mesh, is_page) = (link.kind != LinkKind::Payment, link.is_page());
        let (is_box, is_trusted) = (link.is_box(), link.is_trusted());
        let (is_gateway, was_proven) = (mesh && self.gateway.is_some(), link.proven.is_some());
        match bytes.first() {
            Some(1..=TAG_SYNC_LAST) if !mesh => {}
            Some(&TAG_ITEM) if link.session.is_none() => {
                return Some(PeerMessage::Item(bytes[1..].to_vec()));
            }
            Some(1..=TAG_SYNC_LAST) => return self.hear_session(step, replica, id, bytes),
            _ => match Message::decode(bytes) {
                Ok(Message::Offer(offer)) => return Some(PeerMessage::Offer(offer)),
                Ok(Message::Reply(Reply::Receipt(item))) => {
                    return Some(PeerMessage::Item(item.to_vec()));
                }
                Ok(Message::Reply(Reply::NotNow { entry, reason })) => {
                    return Some(PeerMessage::NotNow { entry, reason });
                }
                Ok(Message::Prove(prove)) if mesh && self.proves(step, replica, id, prove) => {
                    return (!was_proven).then_some(PeerMessage::Proved(prove.author));
                }
                Ok(Message::Watch(watched)) if is_gateway => {
                    self.watch(step, replica, id, &watched);
                    return None;
                }
                Ok(Message::GatewayProof(proof))
                    if is_gateway && self.take_gateway_proof(step, replica, id, proof) =>
                {
                    return None;
                }
                // The sender may have accepted this gateway's proof before giving its own.
                Ok(Message::Post { payee, offer }) if is_gateway => {
                    if is_trusted && !self.deliver(step, payee, &offer) {
                        self.undelivered.push(step, payee, offer.entry.to_vec());
                    }
                    return None;
                }
                Ok(Message::Restored { at }) if mesh && !is_gateway => {
                    return self.hear_restore(id, at).then_some(PeerMessage::Restored(at));
                }
                Ok(Message::Village(village)) if self.hear_village(step, replica, id, village) => {
                    return Some(PeerMessage::Village);
                }
                Ok(Message::Card { party: payee, sealed }) if is_page => {
                    return Some(PeerMessage::Posted(MailboxRequest::Card { payee, sealed }));
                }
                Ok(Message::Card { party: payer, sealed }) if is_box => {
                    return Some(PeerMessage::Card { payer, sealed });
                }
                Ok(Message::Post { payee, offer }) if is_page => {
                    return Some(PeerMessage::Posted(MailboxRequest::Payment { payee, offer }));
                }
                Ok(Message::Answered(said)) if is_page => {
                    return Some(PeerMessage::Posted(MailboxRequest::Answered(said)));
                }
                Ok(Message::ParcelItem(item)) if is_page => {
                    return Some(PeerMessage::Item(item.to_vec()));
                }
                Ok(Message::ParcelEnd { .. }) if is_page => {
                    return Some(PeerMessage::Posted(MailboxRequest::Courier));
                }
                Ok(_) | Err(_) => {}
            },
        }
        self.misbehaved(step, id);
        None
    }

    /// Takes the proof of a peer's key; false if it does not hold.
    fn proves(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        prove: KeyProof,
    ) -> bool {
        let Some(link) = self.links.get(&id) else { return true };
        let KeyProof { author, signature } = prove;
        let theirs = !link.initiator;
        if !prove::holds(&self.network, &link.handshake_hash, theirs, &author, &signature) {
            return false;
        }
        // The crowd finds a link by the key that it had when it stepped back.
        let Some(mut link) = self.links.remove(&id) else { return true };
        // One link counts as one neighbour, however many keys it proves.
        // A node in a village waits until it knows the peer's.
        let is_neighbour = !link.is_box() && !self.filters() && !self.has_village();
        if link.proven.replace(author).is_none() && is_neighbour {
            self.neighbours.met(step.now(), author);
        }
        self.put_in_front(step, replica, id, link);
        step.event(Event::LinkProved { link: id, author });
        true
    }

    /// Whose key the peer has proved, if it is certified by now.
    pub(crate) fn proven_peer(&self, replica: &Replica, id: LinkId) -> Option<AuthorId> {
        let author = self.links.get(&id)?.proven?;
        replica.is_certified(&author).then_some(author)
    }

    /// Phones prove their keys, and gateways have none.
    pub(crate) fn is_gateway(&self, id: LinkId) -> bool {
        self.links.get(&id).is_some_and(|link| link.proven.is_none())
    }

    /// What came of an item that was heard on a link: news make the link useful, and what no honest node forwards
    /// counts against it.
    pub(crate) fn judge(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        published: Published,
    ) {
        match published {
            Published::Invalid => self.misbehaved(step, id),
            Published::Taken => {
                self.uses += 1;
                if self.is_passive(replica, id) {
                    self.links.get_mut(&id).into_iter().for_each(|link| link.useful = self.uses);
                    return;
                }
                if let Some(mut link) = self.links.remove(&id) {
                    link.useful = self.uses;
                    self.put_in_front(step, replica, id, link);
                }
            }
            _ => {}
        }
    }

    fn misbehaved(&mut self, step: &mut Step<'_>, id: LinkId) {
        let closes =
            self.links.get_mut(&id).is_some_and(|link| link.misbehaviour.count(step.now_ms));
        if closes {
            self.links.close(&id);
            step.say(Output::CloseLink { link: id, reason: CloseReason::Misbehaviour });
        }
    }

    /// Says something on a link, if it is still up.
    pub(crate) fn say(&self, step: &mut Step<'_>, id: LinkId, message: &Message) {
        if self.links.get(&id).is_some() {
            step.send(id, Payload::Message(message.encode()));
        }
    }

    /// Says something on the links whose peer has proved this key.
    pub(crate) fn say_to(&self, step: &mut Step<'_>, peer: AuthorId, message: &[u8]) {
        for id in self.links.proved_by(peer) {
            step.send(id, Payload::Message(message.to_vec()));
        }
    }

    /// Says something to every node of the mesh. A page has its own words for a box.
    pub(crate) fn say_to_all(&self, step: &mut Step<'_>, message: &[u8]) {
        let hears = |link: &Link| link.kind != LinkKind::Payment && !link.is_box();
        for (id, _) in self.links.front.iter().filter(|(_, link)| hears(link)) {
            step.send(*id, Payload::Message(message.to_vec()));
        }
    }
}
