//! Routing between the gateways of different banks, which do not replicate each other.
//!
//! Their sync sessions cover only certificates, bulletins and alerts. A gateway finds the next hop
//! to each bank (`routes`), forwards `entries` and `receipts` to the payer's bank, and gets the
//! answers through `subscriptions`. A periodic `sweep` resends what is unanswered, and deletes the
//! other banks' authors that nobody here needs.

mod entries;
mod receipts;
mod routes;
mod subscriptions;
mod sweep;

pub(crate) use entries::has_open_entries;

use super::{Link, Links, PeerMessage};
use crate::config::CAN_SERVE;
use crate::control::LinkRole;
use crate::error::LoadError;
use crate::input::{LinkId, Source};
use crate::limit_counters::Cap;
use crate::message::interbank::{Distances, InterbankMessage};
use crate::message::{GatewayProof, Message};
use crate::step::Step;
use alloc::vec::Vec;
use core::ops::RangeInclusive;
use hundi_ledger::id::{AuthorId, BankNumber, PublicKey};
use hundi_ledger::replica::Replica;
use hundi_ledger::sorted::SortedMap;

/// A gateway's routing state. Only the list of receipts is persisted: the first sweep finds the
/// undecided entries in the replica.
#[derive(Default)]
pub(crate) struct Interbank {
    pub(super) routes: routes::Routes,
    authors: SortedMap<AuthorId, subscriptions::RemoteAuthor>,
    awaiting_grant: Vec<entries::AwaitingGrant>,
    /// The payer's bank of each receipt that no next hop has acknowledged.
    receipts: SortedMap<receipts::ReceiptId, BankNumber>,
    sweep: sweep::Sweep,
}

/// The routing state of one link.
#[derive(Default)]
pub(super) struct InterbankLink {
    routes_received: Option<Distances>,
    routes_sent: Option<Distances>,
    /// The peer's proof of a settlement key whose certificate has not arrived yet.
    pub(super) unverified_proof: Option<GatewayProof>,
}

impl Interbank {
    /// Removes the routing rows from `state` and decodes them.
    pub(crate) fn take(state: &mut Vec<(Vec<u8>, Vec<u8>)>) -> Result<Self, LoadError> {
        Ok(Self { receipts: receipts::take(state)?, ..Self::default() })
    }
}

impl Link {
    /// Returns whether the peer is an authenticated gateway that supports routing.
    pub(super) fn is_router(&self) -> bool {
        CAN_SERVE
            && matches!(self.role, Some(LinkRole::Gateway(_)))
            && self.peer.is_some_and(|peer| peer.supports_interbank)
    }

    /// Returns false while a peer that supports routing has yet to authenticate this gateway.
    pub(super) fn accepts_payments(&self) -> bool {
        !self.is_router() || self.interbank.routes_received.is_some()
    }
}

impl Links {
    pub(super) fn supports_interbank(&self, replica: &Replica) -> bool {
        replica.trust().network().definition().banks.len() > 1
    }

    pub(crate) fn is_router(&self, id: LinkId) -> bool {
        self.links.get(&id).is_some_and(Link::is_router)
    }

    /// Returns whether the peer has proved to be another gateway of this gateway's bank.
    pub(super) fn is_own_bank(&self, link: &Link) -> bool {
        self.gateway_bank().is_some_and(|bank| link.role == Some(LinkRole::Gateway(bank)))
    }

    /// Returns whether this node is a gateway, and `bank` is another bank of its network.
    fn is_remote(&self, replica: &Replica, bank: BankNumber) -> bool {
        self.gateway_bank().is_some_and(|own| own != bank)
            && replica.trust().network().bank(bank).is_some()
    }

    /// Takes note of a link's role and capabilities, after either may have changed.
    pub(super) fn note_trusted_peer(&mut self, id: LinkId) {
        let Some(link) = self.links.get(&id).filter(|link| link.is_trusted()) else { return };
        self.interbank.routes.is_stale |= link.interbank.routes_sent.is_none();
    }

    /// Handles a routing message. One from a peer that has not authenticated has no effect.
    pub(super) fn handle_interbank(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        message: InterbankMessage,
    ) -> Option<PeerMessage> {
        let link = self.links.get(&id)?;
        let is_router = self.gateway_bank().is_some() && link.is_router();
        match message {
            // Keep the routes even so, because the peer's proof may follow them.
            InterbankMessage::Routes(routes) => {
                self.links.front.get_mut(&id)?.interbank.routes_received = Some(routes);
                self.interbank.routes.is_stale |= is_router;
            }
            InterbankMessage::Evicted(authors) => {
                let own = self.gateway_bank().filter(|_| self.is_own_bank(link));
                let own = own.or(link.mirrored_bank)?;
                let authors = authors.iter().copied().filter(|author| author.bank != own);
                return Some(PeerMessage::Evicted(authors.collect()));
            }
            _ if !is_router => {}
            InterbankMessage::Subscribe(subscription) => {
                self.handle_subscription(step, replica, id, &subscription);
            }
            InterbankMessage::Receipt { grant, receipt } => {
                let (grant, receipt) = (grant.to_vec(), receipt.to_vec());
                return Some(PeerMessage::RoutedReceipt { grant, receipt });
            }
            InterbankMessage::ReceiptStored { signer, id: receipt } => {
                self.handle_receipt_stored(step, id, (signer, receipt));
            }
        }
        None
    }

    fn send_interbank(&self, step: &mut Step<'_>, id: LinkId, message: InterbankMessage) {
        self.send_message(step, id, &Message::Interbank(message));
    }

    /// Rate-limits the requests to other banks that a peer can repeat at no cost, such as a
    /// duplicate receipt. Returns whether this one may proceed.
    fn admit_request(&mut self, step: &mut Step<'_>, source: Source) -> bool {
        let link = source.link().and_then(|id| self.links.get_mut(&id));
        let is_admitted =
            link.is_none_or(|link| link.is_trusted() || link.stranger_items.spend(step.now_ms));
        if !is_admitted {
            step.limit_reached(Cap::InterbankRequests);
        }
        is_admitted
    }
}

/// Returns the range of all author ids of one bank.
pub(super) fn authors_of(bank: BankNumber) -> RangeInclusive<AuthorId> {
    let bound = |byte| AuthorId { bank, key: PublicKey([byte; 32]) };
    bound(0)..=bound(u8::MAX)
}

/// A pause that also ends if the clock is set back to before its start.
#[derive(Default)]
struct Pause(core::ops::Range<u64>);

impl Pause {
    fn new(now_ms: u64, duration_ms: u64) -> Self {
        Self(now_ms..now_ms.saturating_add(duration_ms))
    }

    fn is_over(&self, now_ms: u64) -> bool {
        !self.0.contains(&now_ms)
    }

    fn end_ms(&self, now_ms: u64) -> u64 {
        if self.is_over(now_ms) { now_ms } else { self.0.end }
    }
}
