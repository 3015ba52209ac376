//! Execution of [`Control`] instructions, and the queries that a driver needs to give them.

use super::Engine;
use crate::control::{Control, MeshStatus, UplinkDemand};
use crate::input::LinkId;
use crate::notes::Notes;
use crate::output::{Answer, Outputs};
use crate::step::Step;
use alloc::vec::Vec;
use hundi_ledger::id::Hash;
use hundi_ledger::replica::{Key, Shelf};
use hundi_ledger::sorted::SortedSet;

impl Engine {
    /// Applies a mesh policy instruction. The other arguments and the outputs are as for
    /// [`Engine::handle`]. Does nothing once the store has failed.
    pub fn control(
        &mut self,
        now_ms: u64,
        entropy: [u8; 32],
        control: Control,
        shelf: &dyn Shelf,
    ) -> Outputs {
        if self.failed {
            return Outputs::default();
        }
        self.run_step(now_ms, entropy, shelf, |engine, step| engine.apply_control(step, control))
    }

    fn apply_control(&mut self, step: &mut Step<'_>, control: Control) {
        let replica = self.relay.replica();
        match control {
            Control::Filter { bank } => {
                self.links.serve_bank(bank);
                self.update_retention();
            }
            Control::Archives { authors } => self.links.archives = Some(authors),
            Control::Role { link, role } => self.links.set_role(step, replica, link, role),
            Control::Budget { bytes_per_day } => self.links.carrier.set_budget(bytes_per_day),
            Control::Charge { bytes } => self.links.carrier.charge(step.now(), bytes),
            Control::ProveGateway { link, certificate, signature } => {
                self.links.prove_gateway(step, replica, link, certificate, signature);
            }
            Control::Deliver { payee, entry } => {
                self.links.route_payment(step, replica, payee, entry)
            }
            Control::Restored { at } => self.links.restored_at = Some(at),
            Control::Copied => self.wallet.iter_mut().for_each(|wallet| wallet.is_copy = true),
            Control::ForgetNames { authors } => {
                authors.into_iter().for_each(|author| self.relay.forget_names(step, author));
            }
            Control::Village { id } => {
                self.links.set_village(step, id);
                self.update_retention();
            }
            Control::ParcelReceived { authors } => {
                authors.into_iter().for_each(|it| self.links.report_for_renewal(step, replica, it));
            }
            Control::KeepOutbox => self.outbox.is_enabled = true,
            Control::Submitted { done, deferred } => {
                done.iter().for_each(|key| self.outbox.remove(step, key));
                deferred.into_iter().for_each(|key| self.outbox.add(step, key));
            }
            Control::BankCursor { cursor } => self.outbox.set_cursor(step, cursor),
            Control::Cover { record, answers } => {
                self.with_wallet(step, |it, step, replica| {
                    it.set_cover(step, replica, record, &answers)
                });
            }
            Control::CoverAnnounced { number } => {
                self.with_wallet(step, |wallet, _, _| wallet.announce_cover(number));
            }
            Control::GuaranteedOnly { is_on } => {
                self.with_wallet(step, |wallet, step, _| wallet.set_guaranteed_only(step, is_on));
            }
            Control::Advance { up_to } => {
                self.with_wallet(step, |wallet, step, _| wallet.consent_to_advance(step, up_to));
            }
            Control::Notes { writes, changed } => {
                writes.into_iter().for_each(|(name, text)| self.notes.write(step, name, text));
                changed.into_iter().for_each(|id| self.notes.log_change(step, id));
            }
            Control::Noted { id, command, note: (name, text) } => {
                let answer = self.command(step, *command);
                if let Answer::Pay(Ok(entry)) | Answer::Refund(Ok(entry)) = &answer {
                    self.notes.write(step, name, Some(alloc::format!("{text}{entry}")));
                }
                step.answer(id, answer);
            }
            Control::Report { request } => {
                self.with_wallet(step, |wallet, step, _| wallet.report(step, request));
            }
            Control::Notice { link, bytes } => self.send_notice(step, link, &bytes),
            Control::SuspendedBanks { banks } => {
                if let Some(wallet) = &mut self.wallet {
                    wallet.set_suspended(step, banks.into_iter().collect());
                }
            }
        }
    }

    /// Returns the keys of the stored items that a gateway should submit to its bank after a
    /// restart.
    ///
    /// These are the log entries awaiting the bank's decision, the outbox ([`Control::KeepOutbox`])
    /// and the bank's signed heartbeats (bulletins), from which it can detect that its journal is
    /// stale. `shelf` is as for [`Engine::handle`].
    pub fn unsubmitted_keys(&self, shelf: &dyn Shelf) -> Vec<Key> {
        let cached = self.replica().cached().map(|(key, _)| key);
        let banks = self.replica().trust().network().definition().banks.iter();
        let mut keys = Vec::from_iter(banks.map(|bank| Key::Bulletin(bank.number)));
        keys.extend(self.undecided_keys(shelf));
        keys.extend(
            cached.take_while(|key| matches!(key, Key::Entry(..))).chain(self.outbox.keys()),
        );
        keys
    }

    /// Returns how far the gateway has got in publishing its bank's records, as last saved with
    /// [`Control::BankCursor`]. The value survives a restart.
    pub fn bank_cursor(&self) -> Option<&[u8]> {
        self.outbox.cursor()
    }

    /// Returns the notes that [`Control::Notes`] has stored, and the log of changed payments.
    pub fn notes(&self) -> &Notes {
        &self.notes
    }

    /// Returns whether this node forwards gossip.
    ///
    /// If it does not, the driver should pass each gossiped item in as a message on the link that
    /// it came from, unless [`Engine::is_foreign`] is true for that link.
    pub fn gossips(&self) -> bool {
        self.links.gossips()
    }

    /// Returns whether a link's peer has announced a different village (local replication group)
    /// from this node's.
    pub fn is_foreign(&self, link: LinkId) -> bool {
        self.links.is_foreign(link)
    }

    /// Returns a hash of this node's replicated records, to advertise to nearby nodes. A node with
    /// the same hash has nothing new to sync.
    pub fn advertised_digest(&self) -> Hash {
        if self.links.has_village() { self.replica().village_digest() } else { self.digest() }
    }

    /// Returns the links to gateways and archive nodes that await [`Control::ProveGateway`], each with the
    /// challenge to sign.
    pub fn gateway_challenges(&self) -> Vec<(LinkId, Hash)> {
        self.links.gateway_challenges(self.replica())
    }

    /// Returns the most urgent reason to connect to the bank at `now` (Unix seconds), or `None` if
    /// there is none.
    pub fn uplink_demand(&self, now: u32) -> Option<UplinkDemand> {
        if self.wallet.as_ref().is_some_and(|wallet| wallet.awaits_sale(now)) {
            return Some(UplinkDemand::Request);
        }
        let entries = self.links.carrier.demand(now, self.replica(), &self.own_keys());
        entries.into_iter().chain(self.mail_demand(now)).min()
    }

    /// Returns when the link to the bank last received a message, in Unix milliseconds, so that the
    /// driver can close it when idle.
    ///
    /// Returns `None` while that link is down, until its first sync session has ended, and during a
    /// session.
    pub fn uplink_idle_since_ms(&self) -> Option<u64> {
        self.links.uplink_idle_since_ms()
    }

    /// Returns diagnostics at `now` (Unix seconds): the freezes and double-spend proofs held,
    /// mobile data usage and, on a gateway, which peers need attention.
    pub fn mesh_status(&self, now: u32) -> MeshStatus {
        let replica = self.replica();
        let mut status = MeshStatus {
            alerts: replica.alerts_len(),
            alerts_as_of: self.mesh_state.alerts_as_of,
            carried_bytes: self.links.carrier.used(now),
            payers_waiting: self.links.carrier.waiting(now, replica, &self.own_keys()),
            limits_reached: self.caps.snapshot(replica),
            ..MeshStatus::default()
        };
        for (slot, piece) in self.mail.iter(None) {
            let is_due = Some(slot.device) != self.own_author() && piece.is_due(now);
            status.notices_waiting += usize::from(slot.is_notice);
            status.dispatches_waiting += usize::from(!slot.is_notice && is_due);
        }
        self.links.count_peers(replica, &mut status);
        status
    }

    /// Returns the keys of the entries and receipts that this device must deliver to the bank.
    pub(super) fn own_keys(&self) -> SortedSet<Key> {
        self.wallet.iter().flat_map(|wallet| wallet.own_keys()).collect()
    }
}
