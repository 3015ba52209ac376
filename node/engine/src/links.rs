//! Peer link management: admission, authentication, resource budgets and outgoing messages.
//!
//! This module has no payment logic. It returns messages for other components to the engine as
//! [`PeerMessage`], and the engine tells it which items to forward.

mod access;
mod archive;
mod boundary;
mod box_links;
mod data_budget;
mod eviction;
mod fan_out;
mod gateways;
mod interbank;
mod link;
mod mail;
mod neighbours;
mod notifications;
mod peer;
mod push;
mod rate_limits;
mod restore;
mod session;
mod undelivered;
mod uplink;

pub(crate) use access::{entitles, is_late, newer_grants};
pub(crate) use archive::take_archive_row;
pub(crate) use data_budget::Usage;
pub(crate) use interbank::{Interbank, has_open_entries};
pub(crate) use link::Link;
pub(crate) use mail::MailPolicy;
pub(crate) use neighbours::{NEIGHBOUR_PREFIX, Neighbours, lacks_limit};
pub use peer::Peer;
pub(crate) use push::alert_grant;

use crate::config::{CAN_SERVE, Config};
use crate::control::LinkRole;
use crate::input::{LinkId, LinkKind};
use crate::key_proof;
use crate::limit_counters::Cap;
use crate::limits::{CROWD_MAX, LINKS_MAX};
use crate::message::{KeyProof, MailMessage, Message, PaymentAck, Reply, TAG_SYNC_LAST};
use crate::output::{CloseReason, Event, Output, Payload, Published};
use crate::step::Step;
use alloc::vec::Vec;
use data_budget::Carrier;
use fan_out::LinkTable;
use hundi_ledger::id::{AuthorId, BankNumber, Hash, NetworkId};
use hundi_ledger::mail::is_mail;
use hundi_ledger::offer::Offer;
use hundi_ledger::replica::Replica;
use hundi_ledger::seal::card::SEALED_BYTES;
use hundi_ledger::sorted::SortedSet;
use hundi_ledger::sync::{Out, TAG_ITEM};
use hundi_ledger::verdict::payee::DeferReason;
use undelivered::Undelivered;

/// A received message that the engine must pass to another component.
#[allow(clippy::large_enum_variant)] // Short-lived.
pub(crate) enum PeerMessage {
    /// The parts of one payment, which get one answer.
    Offers(Vec<Offer>),
    /// The payee's answer to the parts of one payment.
    Replies(Vec<Reply>),
    /// An item that was pushed outside a sync session, or sent in reply to a payment offer.
    Item(Vec<u8>),
    /// Sync session outputs, to be executed in order.
    Session(Vec<Out>),
    /// An item that the sync session did not accept, because the peer sent too many entries that
    /// this node does not replicate. `is_early` means that the peer may have pushed it outside the
    /// session, and so will not resend it.
    Skipped { item: Vec<u8>, is_early: bool },
    /// A payment with the records that its payee needs to validate it.
    Offer(Offer),
    /// A payee's reply that it cannot yet accept or refuse a payment.
    NotNow { entry: Hash, reason: DeferReason },
    /// A message that moves mail.
    Mail(MailMessage),
    /// A web wallet's request to this hub's mailbox.
    Mailbox(MailboxRequest),
    /// A payment that another gateway has addressed to `payee`.
    Routed { payee: AuthorId, offer: Offer },
    /// A receipt on its way to the payer's bank, with a grant that certifies its signer.
    RoutedReceipt { grant: Vec<u8>, receipt: Vec<u8> },
    /// Other banks' authors that a gateway of this node's bank has deleted.
    Evicted(Vec<AuthorId>),
    /// The peer has proved that it holds this author's key.
    Proved(AuthorId),
    /// The bank was restored from a backup at this Unix time.
    Restored(u32),
    /// The peer has announced its village (local replication group).
    Village,
    /// A payer's bank-signed name, encrypted for the payee and forwarded by a village hub.
    Card { payer: AuthorId, sealed: [u8; SEALED_BYTES] },
}

/// A web wallet's request to the mailbox of this village hub.
#[allow(clippy::large_enum_variant)] // Short-lived.
pub(crate) enum MailboxRequest {
    /// An outgoing payment of the wallet, with its payee.
    Payment { payee: AuthorId, offer: Offer },
    /// An acknowledgement of an incoming payment.
    Answered(PaymentAck),
    /// The wallet's bank-signed name (name card), encrypted for a payee.
    Card { payee: AuthorId, sealed: [u8; SEALED_BYTES] },
    /// A request for the part of the hub's parcel that starts at `cursor`.
    Courier { cursor: u32 },
}

pub(crate) struct Links {
    network: NetworkId,
    /// This device's identity, if it has a wallet.
    own: Option<AuthorId>,
    links_max: usize,
    crowd_max: usize,
    sync_interval_ms: u64,
    links: LinkTable,
    /// Logical clock for link eviction. It advances when a link opens or delivers a new item.
    activity_clock: u64,
    /// This node's bank, if the node is a gateway.
    gateway: Option<BankNumber>,
    /// The keys of this gateway's archive nodes, if they are named.
    pub(crate) archives: Option<Vec<AuthorId>>,
    /// Whether a gateway has given this node all of its records.
    pub(crate) is_archive: bool,
    /// The id of this node's village (local replication group).
    village: [u8; 8],
    /// A role assigned in advance to the next link that opens.
    expected: Option<(LinkId, LinkRole)>,
    pub(crate) neighbours: Neighbours,
    /// A minute since 1970 with the bank's time, and the authors that this gateway has checked for
    /// renewal since either changed.
    reported: ((u32, u32), SortedSet<AuthorId>),
    undelivered: Undelivered,
    interbank: Interbank,
    /// When this gateway's bank was last restored from a backup, in Unix seconds.
    pub(crate) restored_at: Option<u32>,
    pub(crate) carrier: Carrier,
}

impl Links {
    pub(crate) fn new(
        network: NetworkId,
        own: Option<AuthorId>,
        config: &Config,
        interbank: Interbank,
    ) -> Self {
        Self {
            network,
            own,
            links_max: config.links.min(LINKS_MAX),
            crowd_max: config.crowd.min(CROWD_MAX),
            sync_interval_ms: config.sync_interval_ms,
            links: LinkTable::default(),
            activity_clock: 0,
            gateway: None,
            archives: None,
            is_archive: false,
            village: boundary::UNASSIGNED,
            expected: None,
            neighbours: Neighbours::default(),
            reported: Default::default(),
            undelivered: Undelivered::default(),
            interbank,
            restored_at: None,
            carrier: Carrier::default(),
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.links.len()
    }

    /// Adds a link, evicting another if the table is full. Returns false if the new link is
    /// rejected instead.
    pub(crate) fn add_link(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        mut link: Link,
    ) -> bool {
        self.activity_clock += 1;
        link.last_useful = self.activity_clock;
        link.role = self.expected.take().filter(|(it, _)| *it == id).map(|(_, role)| role);
        self.links.close(&id);
        if self.links.front.len() >= self.links_max && !self.demote_least_useful(step, replica) {
            let gone = self.link_to_evict(replica).unwrap_or(id);
            step.emit(Output::CloseLink { link: gone, reason: CloseReason::TooManyLinks });
            step.limit_reached(Cap::Links);
            if gone == id {
                return false;
            }
            self.links.close(&gone);
        }
        self.links.front.insert(id, link);
        true
    }

    pub(crate) fn remove_link(&mut self, id: LinkId) {
        self.interbank.routes.link_closed(id);
        self.links.close(&id);
    }

    /// Handles a link message, and returns it if another component must process it. An invalid or
    /// unexpected message counts as a protocol violation.
    pub(crate) fn handle_message(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        bytes: &[u8],
    ) -> Option<PeerMessage> {
        self.confirm_notification(step.now_ms, id, bytes);
        let (is_interbank, filters) = (self.supports_interbank(replica), self.filters());
        let (bank, link) = (self.gateway_bank(), self.links.get_mut(&id)?);
        link.last_received_ms = step.now_ms;
        let (mesh, is_page) = (link.kind != LinkKind::Payment, link.is_web_wallet());
        let (is_box, is_trusted) = (link.is_box(), link.is_trusted());
        let (is_gateway, was_proven) = (mesh && bank.is_some(), link.proven.is_some());
        match bytes.first() {
            Some(1..=TAG_SYNC_LAST) if !mesh => {}
            Some(&TAG_ITEM) if link.session.is_none() => {
                return Some(PeerMessage::Item(bytes[1..].to_vec()));
            }
            Some(1..=TAG_SYNC_LAST) => {
                return self.handle_session_message(step, replica, id, bytes);
            }
            _ => match Message::decode(bytes) {
                Ok(Message::Offer(offer)) => return Some(PeerMessage::Offer(offer)),
                Ok(Message::Offers(all)) if !mesh => {
                    return Some(PeerMessage::Offers(all.to_vec()));
                }
                Ok(Message::Replies(all)) if !mesh => {
                    return Some(PeerMessage::Replies(all.to_vec()));
                }
                Ok(Message::Reply(Reply::Receipt(item))) => {
                    return Some(PeerMessage::Item(item.to_vec()));
                }
                Ok(Message::Reply(Reply::NotNow { entry, reason })) => {
                    return Some(PeerMessage::NotNow { entry, reason });
                }
                Ok(Message::Prove(prove))
                    if mesh && self.accept_key_proof(step, replica, id, prove) =>
                {
                    return (!was_proven).then_some(PeerMessage::Proved(prove.author));
                }
                Ok(Message::Watch(watched)) if mesh && filters => {
                    self.watch(step, replica, id, &watched);
                    return None;
                }
                Ok(Message::GatewayProof(proof))
                    if CAN_SERVE && mesh && self.accept_gateway_proof(step, replica, id, proof) =>
                {
                    return None;
                }
                Ok(Message::Interbank(message)) if CAN_SERVE && mesh && is_interbank => {
                    return self.handle_interbank(step, replica, id, message);
                }
                // Do not penalise a sender that has not authenticated as a gateway yet. It may have
                // verified this gateway first, and started forwarding payments before sending its
                // own proof.
                Ok(Message::Post { payee, offer }) if is_gateway => {
                    return is_trusted.then_some(PeerMessage::Routed { payee, offer });
                }
                Ok(Message::Restored { at }) if mesh && !is_gateway => {
                    return Some(PeerMessage::Restored(at));
                }
                Ok(Message::Mail(message)) if mesh => return Some(PeerMessage::Mail(message)),
                Ok(Message::Village(village))
                    if self.handle_village(step, replica, id, village) =>
                {
                    return Some(PeerMessage::Village);
                }
                Ok(Message::Card { party: payee, sealed }) if is_page => {
                    return Some(PeerMessage::Mailbox(MailboxRequest::Card { payee, sealed }));
                }
                Ok(Message::Card { party: payer, sealed }) if is_box => {
                    return Some(PeerMessage::Card { payer, sealed });
                }
                Ok(Message::Post { payee, offer }) if is_page => {
                    return Some(PeerMessage::Mailbox(MailboxRequest::Payment { payee, offer }));
                }
                Ok(Message::Answered(said)) if is_page => {
                    return Some(PeerMessage::Mailbox(MailboxRequest::Answered(said)));
                }
                Ok(Message::ParcelItem(item)) if is_page && is_mail(&item) => {
                    return Some(PeerMessage::Mail(MailMessage::Post(item)));
                }
                Ok(Message::ParcelItem(item)) if is_page => {
                    return Some(PeerMessage::Item(item.to_vec()));
                }
                Ok(Message::ParcelEnd(cursor)) if is_page => {
                    return Some(PeerMessage::Mailbox(MailboxRequest::Courier { cursor }));
                }
                Ok(_) | Err(_) => {}
            },
        }
        self.penalise(step, id);
        None
    }

    /// Verifies a peer's key proof and records its identity. Returns false if the signature is
    /// invalid.
    fn accept_key_proof(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        prove: KeyProof,
    ) -> bool {
        let Some(link) = self.links.get(&id) else { return true };
        let KeyProof { author, signature } = prove;
        let theirs = !link.initiator;
        if !key_proof::is_valid(&self.network, &link.handshake_hash, theirs, &author, &signature) {
            return false;
        }
        // Remove the link before changing its key, because the link table may index it by the old
        // key.
        let Some(mut link) = self.links.remove(&id) else { return true };
        // Record only the link's first key as a nearby device, so that one peer cannot fill the
        // list. If this node belongs to a village, wait until the peer's village is known.
        let is_neighbour = !link.is_box() && !self.filters() && !self.has_village();
        if link.proven.replace(author).is_none() && is_neighbour {
            self.neighbours.record_contact(step.now(), author);
            self.neighbours.save_if_many(step);
        }
        self.promote(step, replica, id, link);
        self.fetch_for_peer(step, replica, id, author);
        step.event(Event::LinkProved { link: id, author });
        true
    }

    /// Returns the peer's authenticated identity, if a bank has certified its key.
    pub(crate) fn proven_peer(&self, replica: &Replica, id: LinkId) -> Option<AuthorId> {
        let author = self.links.get(&id)?.proven?;
        replica.is_certified(&author).then_some(author)
    }

    /// Guesses that the peer is a gateway if it has not authenticated with a wallet key, as phones
    /// do.
    pub(crate) fn is_gateway(&self, id: LinkId) -> bool {
        self.links.get(&id).is_some_and(|link| link.proven.is_none())
    }

    /// Updates a link's reputation after it has delivered an item. A new item makes the link less
    /// likely to be evicted, and an invalid one counts as a protocol violation.
    pub(crate) fn score_item(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        published: Published,
    ) {
        match published {
            Published::Invalid => self.penalise(step, id),
            Published::Taken => {
                self.activity_clock += 1;
                if self.is_passive(replica, id) {
                    self.links
                        .get_mut(&id)
                        .into_iter()
                        .for_each(|link| link.last_useful = self.activity_clock);
                    return;
                }
                if let Some(mut link) = self.links.remove(&id) {
                    link.last_useful = self.activity_clock;
                    self.promote(step, replica, id, link);
                }
            }
            _ => {}
        }
    }

    pub(crate) fn penalise(&mut self, step: &mut Step<'_>, id: LinkId) {
        let closes =
            self.links.get_mut(&id).is_some_and(|link| link.misbehaviour.count(step.now_ms));
        if closes {
            self.links.close(&id);
            step.emit(Output::CloseLink { link: id, reason: CloseReason::Misbehaviour });
        }
    }

    /// Sends a message on a link, if it is still open.
    pub(crate) fn send_message(&self, step: &mut Step<'_>, id: LinkId, message: &Message) {
        if self.links.get(&id).is_some() {
            step.send(id, Payload::Message(message.encode()));
        }
    }

    /// Sends a message on every link that is authenticated as `peer`.
    pub(crate) fn send_to_peer(&self, step: &mut Step<'_>, peer: AuthorId, message: &[u8]) {
        for id in self.links.proved_by(peer) {
            step.send(id, Payload::Message(message.to_vec()));
        }
    }

    /// Sends a message to all peers, except on direct payment links, links to a village hub and a
    /// gateway's low-priority phone links.
    pub(crate) fn broadcast(&self, step: &mut Step<'_>, message: &[u8]) {
        let hears = |link: &Link| link.kind != LinkKind::Payment && !link.is_box();
        for (id, _) in self.links.front.iter().filter(|(_, link)| hears(link)) {
            step.send(*id, Payload::Message(message.to_vec()));
        }
    }
}
