//! Links between gateways: authentication by settlement key, and routing of interbank payments.
//!
//! Only the payer's bank can decrypt an entry's payee. Its gateway therefore addresses the payment
//! to the payee's gateway, which passes it to the payee's devices.

use super::access::Follow;
use super::interbank::authors_of;
use super::{Link, Links};
use crate::control::LinkRole;
use crate::input::{LinkId, LinkKind};
use crate::limits::OWN_PUSHES_MAX;
use crate::message::{GatewayProof, Message};
use crate::step::Step;
use crate::{key_proof, offer};
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, Hash, Signature};
use hundi_ledger::offer::Offer;
use hundi_ledger::record::certificate::ROLE_SETTLE;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Replica;
use hundi_ledger::sign;
use hundi_ledger::sorted::SortedSet;

impl Links {
    /// Returns whether the peer is a gateway, or one of this gateway's archive nodes.
    fn expects_gateway_proof(&self, replica: &Replica, link: &Link) -> bool {
        link.peer.is_some_and(|peer| peer.is_gateway) || self.is_archive_peer(replica, link)
    }

    pub(crate) fn gateway_challenges(&self, replica: &Replica) -> Vec<(LinkId, Hash)> {
        // Authenticate to another gateway only after the first sync session, which gives it the
        // certificate that it needs to verify the signature.
        let is_due = |link: &Link| {
            self.expects_gateway_proof(replica, link)
                && link.kind != LinkKind::Bank
                && link.in_sync.is_some()
                && !link.is_gateway_proved
        };
        let links = self
            .links
            .front
            .iter()
            .filter(|(_, link)| self.gateway_bank().is_some() && is_due(link));
        let challenge = |it: &Link| {
            key_proof::gateway_challenge(&self.network, &it.handshake_hash, it.initiator)
        };
        links.map(|(id, link)| (*id, challenge(link))).collect()
    }

    pub(crate) fn prove_gateway(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        certificate: u16,
        signature: Signature,
    ) {
        let is_due = self.links.get(&id).is_some_and(|it| self.expects_gateway_proof(replica, it));
        let (Some(bank), Some(link)) = (self.gateway_bank(), self.links.get_mut(&id)) else {
            return;
        };
        if is_due {
            // The peer may reveal more once it has the proof.
            link.next_sync_ms = step.now_ms;
            link.is_gateway_proved = true;
            self.send_message(
                step,
                id,
                &Message::GatewayProof(GatewayProof { bank, certificate, signature }),
            );
        }
    }

    /// Verifies a peer's proof of a bank's settlement key. Returns false if the signature is
    /// invalid. A proof with a replaced key is ignored, and one with an unknown key is kept for later.
    pub(super) fn accept_gateway_proof(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
        proof: GatewayProof,
    ) -> bool {
        let GatewayProof { bank, certificate, signature } = proof;
        let held = || replica.trust().of(bank);
        let is_replaced =
            held().any(|it| it.honours.iter().any(|bound| bound.certificate == certificate));
        let key = held().find(|it| it.number == certificate && it.roles & ROLE_SETTLE != 0);
        let Some(link) = self.links.get_mut(&id) else { return true };
        link.interbank.unverified_proof = key.is_none().then_some(proof);
        let Some(key) = key.filter(|_| !is_replaced) else {
            return true;
        };
        let challenge =
            key_proof::gateway_challenge(&self.network, &link.handshake_hash, !link.initiator);
        let is_valid = sign::verify(&key.key, &challenge, &signature).is_ok();
        if is_valid && self.gateway_bank().is_none() {
            self.become_archive(step, id, bank);
        } else if is_valid {
            self.set_role(step, replica, id, LinkRole::Gateway(bank));
        }
        is_valid
    }

    /// Verifies a gateway's proof that arrived before its certificate.
    pub(crate) fn retry_gateway_proof(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        id: LinkId,
    ) {
        if let Some(proof) = self.links.get(&id).and_then(|link| link.interbank.unverified_proof)
            && !self.accept_gateway_proof(step, replica, id, proof)
        {
            self.penalise(step, id);
        }
    }

    /// Sends a payment to its payee and to the gateways of the payee's bank, or queues it if none
    /// is connected.
    pub(crate) fn route_payment(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        payee: AuthorId,
        bytes: Vec<u8>,
    ) {
        let Ok(Item::Entry(entry)) = Item::decode(&self.network, &bytes) else { return };
        let Some(offer) = offer::compose(replica, step, entry.header(), None, bytes) else {
            return;
        };
        self.route_offer(step, replica, None, payee, offer);
    }

    /// Sends a payment with its records to its payee and towards the payee's bank, but not back on
    /// the link that it came `from`. Queues it if neither is reachable.
    pub(crate) fn route_offer(
        &mut self,
        step: &mut Step<'_>,
        replica: &Replica,
        from: Option<LinkId>,
        payee: AuthorId,
        offer: Offer,
    ) {
        let Ok(Item::Entry(entry)) = Item::decode(&self.network, &offer.entry) else { return };
        let is_due = |link: &Link| {
            link.role == Some(LinkRole::Gateway(payee.bank))
                && !self.is_own_bank(link)
                && link.accepts_payments()
        };
        let direct = self.links.front.iter().filter(|(_, link)| is_due(link)).map(|(id, _)| *id);
        let gateways = direct.chain(self.next_hop(payee.bank));
        let gateways: SortedSet<LinkId> = gateways.filter(|id| Some(*id) != from).collect();
        if !self.deliver(step, payee, &offer) && gateways.is_empty() {
            self.keep_answer(step, replica, entry.header().author);
            self.undelivered.push(step, payee, offer.entry.to_vec());
        }
        let post = Message::Post { payee, offer };
        gateways.into_iter().for_each(|id| self.send_message(step, id, &post));
    }

    /// Sends the payments queued for a link's peer, which is their payee or a gateway of the
    /// payee's bank.
    pub(super) fn deliver_queued(&mut self, step: &mut Step<'_>, replica: &Replica, id: LinkId) {
        let Some(link) = self.links.get(&id) else { return };
        let payees = match (link.role, link.proven) {
            // The peer is another bank's gateway, which accepts payments only once this gateway has
            // authenticated.
            (Some(LinkRole::Gateway(bank)), _) if link.is_gateway_proved => authors_of(bank),
            (_, Some(payee)) => payee..=payee,
            _ => return,
        };
        for (payee, entry) in self.undelivered.take(payees, OWN_PUSHES_MAX) {
            self.route_payment(step, replica, payee, entry);
        }
    }

    /// Sends a payment to its payee, and subscribes the payee to the bank's decisions on that
    /// payer's payments. Returns whether the payee is connected.
    fn deliver(&mut self, step: &mut Step<'_>, payee: AuthorId, offer: &Offer) -> bool {
        let Ok(Item::Entry(entry)) = Item::decode(&self.network, &offer.entry) else {
            return false;
        };
        let links = self.links.proved_by(payee);
        for &id in &links {
            // Ignore a failure to subscribe: the payee still learns the outcome when it uploads the
            // payment itself.
            let _ = self.follow(step, id, entry.header().author, Follow::Outcomes);
            self.send_message(step, id, &Message::Offer(offer.clone()));
        }
        !links.is_empty()
    }
}
