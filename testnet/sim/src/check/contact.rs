//! Checks what a payee gains from syncing with its bank (a *contact*).
//!
//! - After a contact, the payee's wallet shows every payment to it that the bank has settled.
//! - An honest payee is paid, whatever the payer did, if it had a contact between accepting the
//!   payment and the bank's first evidence against it. If acceptance came first, the bank received
//!   the payment in time. If the evidence came first, the payee could have refused.

use super::super::Invariant;
use super::super::identity::START;
use super::super::radio::Link;
use super::super::world::World;
use super::ObservedPayment;
use hundi_engine::LinkId;
use hundi_engine::wallet::PaymentState;
use hundi_journal::event::Change;
use hundi_ledger::id::{AuthorId, Hash, NetworkId, PublicKey};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::SignedHeader;
use hundi_ledger::record::proof::Claim;
use std::collections::BTreeMap;

/// Time after which two connected peers that report being in sync are assumed to have exchanged
/// everything.
const CONTACT_MS: u64 = 180_000;
/// Maximum delay until a bank's decision on a payment reaches all of its gateways.
const PUBLISHED_MS: u64 = 60_000;
/// Time limit for a phone connected to its bank to receive the outcomes of all its payments.
const VISIT_MINUTES: u32 = 10;
/// Number of phones that connect to the gateways at once.
pub(in super::super) const VISITORS: usize = 100;

/// Start and end of a link between a phone and a gateway, in milliseconds since the run began.
type Contact = (u64, u64);

/// Completed syncs with a gateway, by phone and bank.
#[derive(Default)]
pub(in super::super) struct Contacts(BTreeMap<(u32, u32), Vec<Contact>>);

impl Contacts {
    /// Whether the phone started and finished a sync with the bank between the two times, which may
    /// be given in either order.
    fn between(&self, node: u32, bank: u32, one_ms: u64, other_ms: u64) -> bool {
        let (from, until) = (one_ms.min(other_ms), one_ms.max(other_ms));
        let all = self.0.get(&(node, bank)).into_iter().flatten();
        all.into_iter().any(|(began, ended)| from <= *began && *ended <= until)
    }
}

/// A bank's potential evidence against payments (entry headers and freezes), with arrival times in
/// milliseconds since the run began.
#[derive(Default)]
pub(in super::super) struct BankEvidence {
    claims: BTreeMap<PublicKey, Vec<(Claim, u64)>>,
    frozen: BTreeMap<PublicKey, u64>,
    /// The payee of each entry.
    payees: BTreeMap<Hash, AuthorId>,
}

impl BankEvidence {
    /// Applies one change from a durable journal event.
    pub(super) fn feed(&mut self, step: &Change, at_ms: u64, network: &NetworkId) {
        match step {
            Change::EntryReceived { header, .. } | Change::HeaderReceived { header } => {
                self.record_claim(header, at_ms, network);
            }
            Change::EntryOpened { entry, opened } => {
                self.payees.insert(*entry, opened.payee());
            }
            Change::Frozen { author, .. } => {
                self.frozen.entry(*author).or_insert(at_ms);
            }
            _ => {}
        }
    }

    fn record_claim(&mut self, signed: &SignedHeader, at_ms: u64, network: &NetworkId) {
        let header = &signed.header;
        let claim = Claim::of(header, header.id(network));
        let known = self.claims.entry(header.author.key).or_default();
        if known.iter().all(|(held, _)| held.id != claim.id) {
            known.push((claim, at_ms));
        }
    }

    /// Returns the times at which the bank obtained evidence against an entry: a contradicting
    /// header or a freeze.
    fn times_against(&self, author: &PublicKey, entry: &Hash) -> impl Iterator<Item = u64> + '_ {
        let known = self.claims.get(author).map(Vec::as_slice).unwrap_or_default();
        let own = known.iter().find(|(claim, _)| claim.id == *entry).map(|(claim, _)| *claim);
        let others =
            known.iter().filter(move |(claim, _)| own.is_some_and(|it| it.contradicts(claim)));
        others.map(|(_, at_ms)| *at_ms).chain(self.frozen.get(author).copied())
    }
}

impl World {
    /// Records a link as a completed sync if it kept a phone in sync with a running bank for at
    /// least `CONTACT_MS`.
    pub(in super::super) fn record_contact(&mut self, id: u64, link: &Link) {
        let now_ms = self.now_ms();
        for (phone, site) in [(link.ends[0], link.ends[1]), (link.ends[1], link.ends[0])] {
            let (at, gateway) = (&self.nodes[phone as usize], &self.nodes[site as usize]);
            let (Some(bank), Some(engine)) = (gateway.gateway_of, &at.device.engine) else {
                continue;
            };
            let host = &self.hosts[bank as usize];
            let peer = engine.peers().into_iter().find(|peer| peer.link == LinkId(id));
            let told = peer.is_some_and(|peer| peer.in_sync == Some(true));
            let works = gateway.device.is_up() && host.bank.is_some() && !host.is_stopped();
            if at.gateway_of.is_none() && told && works && link.since_ms + CONTACT_MS <= now_ms {
                let contacts = self.truth.contacts.0.entry((phone, bank)).or_default();
                contacts.push((link.since_ms, now_ms));
            }
        }
    }

    /// Links each honest phone only to its bank's gateway, and checks that it learns the outcomes
    /// of its payments.
    pub(in super::super) fn visit_banks(&mut self) {
        if !self.scenario.visits {
            return;
        }
        let honest = |node: &u32| self.nodes[*node as usize].is_honest();
        let phones: Vec<u32> = self.phones().filter(honest).collect();
        for visitors in phones.chunks(VISITORS) {
            (0..self.nodes.len() as u32).for_each(|node| self.cut_links(node));
            for phone in visitors {
                // The node number of a bank's first gateway equals the bank's index.
                let bank = phone % u32::from(self.scenario.banks);
                self.begin_uplink(*phone, bank, 30);
            }
            for minute in 1.. {
                self.run_until(self.now_ms() + 60_000);
                if self.violation.is_some() || self.stopped {
                    return;
                }
                let Some(what) = self.undelivered_outcome(visitors) else { break };
                if minute >= VISIT_MINUTES {
                    let what = format!("after {minute} minutes with its bank {what}");
                    return self.report_violation(Invariant::PayeeLearns, what);
                }
            }
        }
    }

    /// Describes a payment whose outcome has not reached a wallet: settled but not shown as settled
    /// by its payee, or processed by the bank but shown as pending by its payer.
    fn undelivered_outcome(&self, visitors: &[u32]) -> Option<String> {
        let mut keys = BTreeMap::new();
        for node in visitors {
            let key = self.nodes[*node as usize].device.identity.map(|it| it.author());
            keys.extend(key.filter(|key| self.is_honest_key(key)).map(|key| (key, *node)));
        }
        for (host, books) in self.hosts.iter().zip(&self.truth.books) {
            if self.truth.compromised.contains(&host.number) {
                continue;
            }
            for (id, payee) in &books.knowledge.payees {
                let settled = books.outcomes.get(id) == Some(&Outcome::Settled);
                let node = keys.get(payee).filter(|_| payee.bank == host.number && settled);
                let is_excused =
                    self.pays_forgotten_device(id) || self.truth.rolled_back.contains(id);
                let Some(node) = node.filter(|_| !is_excused) else { continue };
                let device = &self.nodes[*node as usize].device;
                let view = device.engine.as_ref().and_then(|it| it.payment(id, &device.disk));
                let (state, outcome) = view.map(|view| (view.state, view.outcome)).unzip();
                // A refused payment stays settled at the bank until its money is returned.
                if state != Some(PaymentState::Settled) && outcome != Some(Some(Outcome::Settled)) {
                    let word = state.map_or("unknown", PaymentState::word);
                    return Some(format!("payment {id} is settled, and {word} at node {node}"));
                }
            }
        }
        self.truth.payments.iter().find_map(|(id, known)| {
            let is_payer = |node| known.payer == Some(node) && visitors.contains(&node);
            let payee = known.accepted_by.filter(|it| it.bank == known.author.bank);
            let mut holders = payee.into_iter().chain(known.signed.then_some(known.author));
            let is_presented = holders.any(|it| keys.contains_key(&it));
            self.unsettled(id, known, is_presented, is_payer).map(|(_, what)| what)
        })
    }

    /// Whether the payee's bank resumed from a backup that lacks the payee's enrolment. It then
    /// holds the device's sales for staff, and cannot notify it.
    pub(in super::super) fn pays_forgotten_device(&self, id: &Hash) -> bool {
        let mut payees = self.truth.books.iter().filter_map(|it| it.knowledge.payees.get(id));
        payees.any(|payee| {
            let host = self.hosts.iter().find(|host| host.number == payee.bank);
            let bank = host.and_then(|host| host.bank.as_ref());
            self.truth.contradicting.contains(&payee.bank)
                && bank.is_some_and(|it| !it.authors().contains_key(&payee.key))
        })
    }

    /// Whether any bank has recorded `node` as the payee of `entry`.
    pub(in super::super) fn is_payee_of(&self, entry: &Hash, node: u32) -> bool {
        let me = self.nodes[node as usize].device.identity.map(|it| it.author());
        let mut books = self.truth.books.iter();
        me.is_some() && books.any(|books| books.knowledge.payees.get(entry).copied() == me)
    }

    /// Returns the reason why an accepted but unpaid payment should have been paid, if there is
    /// one.
    pub(super) fn should_be_paid(
        &self,
        at: usize,
        id: &Hash,
        known: &ObservedPayment,
    ) -> Option<String> {
        let accepted_ms = known.accepted_ms.filter(|_| known.is_payment)?;
        let payee = known.payee?;
        let now = self.nodes[payee as usize].device.identity.map(|it| it.author());
        let (host, books) = (&self.hosts[at], &self.truth.books[at]);
        let bank = at as u32;
        let excused = match books.outcomes.get(id) {
            Some(Outcome::Settled) => true,
            Some(Outcome::Returned | Outcome::RejectedRefused) => self.may_refuse(known),
            _ => false,
        };
        let excused = excused
            || known.accepted_by != now
            || !now.is_some_and(|key| self.is_honest_key(&key))
            || self.truth.compromised.contains(&host.number)
            || self.is_rolled_back(known, id);
        if excused {
            return None;
        }
        let contacts = &self.truth.contacts;
        let grant = host.bank.as_ref()?.grant(&known.author.key, known.serial)?;
        let until_ms = 1_000 * u64::from(grant.grant.claim_until.saturating_sub(START));
        let in_time =
            accepted_ms < until_ms && contacts.between(payee, bank, accepted_ms, until_ms);
        if !books.received.contains_key(id) {
            return in_time.then(|| "never reached the bank, and its payee did".into());
        }
        let mut against = books.knowledge.times_against(&known.author.key, id).peekable();
        let known_to_bank = against.peek().is_some();
        let knew = |at_ms: u64| {
            let told_ms = if at_ms < accepted_ms { at_ms + PUBLISHED_MS } else { at_ms };
            contacts.between(payee, bank, accepted_ms, told_ms)
        };
        if known_to_bank && against.all(knew) || !known_to_bank && in_time {
            return Some("is not paid, and its payee was in contact in time".into());
        }
        None
    }
}
