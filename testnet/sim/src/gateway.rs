//! Simulated gateways. Each submits the items that its node receives to its bank, and publishes the
//! bank's signed records to the mesh. A bank starts with the same steps as in the real gateway.

use super::Invariant;
use super::event::Event;
use super::identity;
use super::people::{LIMIT, PendingCommand};
use super::world::{Phase, World};
use hundi_engine::ask;
use hundi_engine::limits::PUBLISH_ITEMS_MAX;
use hundi_engine::{Command, Event as EngineEvent};
use hundi_journal::bank::Bank;
use hundi_journal::input::{GrantTerms, Input, Keys};
use hundi_journal::output::{Notification, Outputs};
use hundi_ledger::id::{AuthorId, PublicKey, Serial};
use hundi_ledger::money::Amount;
use hundi_ledger::record::item::{Item, Subject};
use hundi_ledger::replica::{Key, Shelf};

/// Maximum number of items per submission to the bank.
const SUBMIT_ITEMS_MAX: usize = 1_024;
/// How long a gateway collects items before it submits them.
const SUBMIT_MS: u64 = 20;
/// Interval between full scans of a gateway node's store.
const RESCAN_MS: u64 = 300_000;
/// Interval between a bank's periodic ticks.
const TICK_MS: u64 = 30_000;

impl World {
    /// Handles an engine event on a gateway, buffering any item that its bank needs.
    pub(super) fn handle_gateway_event(
        &mut self,
        site: u32,
        bank: u32,
        event: &EngineEvent,
        item: Option<Vec<u8>>,
    ) {
        let arrived = match event {
            EngineEvent::ItemNew { .. } => item,
            // An enrolment grant stands for a phone that a courier has asked for.
            EngineEvent::Intake { bytes } => match Item::decode(&self.network.id(), bytes) {
                Ok(Item::Grant(grant)) => return self.note_contact(bank, grant.author),
                _ => Some(bytes.clone()),
            },
            EngineEvent::BankFault { arrived, .. } => Some(arrived.clone()),
            EngineEvent::Dispatch { link, bytes } => {
                let dispatch = Event::Dispatch { site, link: link.0, bytes: bytes.clone() };
                return self.schedule.after(2 * SUBMIT_MS, dispatch);
            }
            EngineEvent::LinkProved { .. } => return self.schedule_notices(site),
            EngineEvent::Synced { link, .. } => {
                let mut peers =
                    self.nodes[site as usize].device.engine.iter().flat_map(|it| it.peers());
                if let Some(author) = peers.find(|it| it.link == *link).and_then(|it| it.author) {
                    self.note_contact(bank, author);
                }
                return self.schedule_notices(site);
            }
            _ => None,
        };
        let Some(item) = arrived.filter(|item| self.should_submit(bank, item)) else { return };
        let at = self.node(site);
        at.submit_buffer.push(item);
        if at.submit_buffer.len() == 1 {
            self.schedule.after(SUBMIT_MS, Event::Submit { site });
        }
    }

    /// Renews the limit of a phone that has made contact, once its payments have been submitted.
    fn note_contact(&mut self, bank: u32, author: AuthorId) {
        if author.bank == self.hosts[bank as usize].number {
            self.schedule.after(2 * SUBMIT_MS, Event::Contact { bank, author: author.key.0 });
        }
    }

    /// Whether a gateway should submit `item` to `bank`.
    pub(super) fn should_submit(&self, bank: u32, item: &[u8]) -> bool {
        let host = &self.hosts[bank as usize];
        let Ok(decoded) = Item::decode(&self.network.id(), item) else { return false };
        if self.is_withheld_by_canary(item) {
            return false;
        }
        let about = match decoded.subject() {
            Subject::Bank(bank) => bank,
            Subject::Author(author) => author.bank,
        };
        match &decoded {
            Item::Receipt(receipt) => receipt.payer_bank == host.number,
            Item::Entry(_) | Item::Proof(_) => about == host.number,
            _ => about == host.number && !host.holds(&Key::of(&decoded), item),
        }
    }

    pub(super) fn submit(&mut self, site: u32) {
        let at = self.node(site);
        let Some(bank) = at.gateway_of.filter(|_| at.device.is_up()) else { return };
        let items = std::mem::take(&mut at.submit_buffer);
        for items in items.chunks(SUBMIT_ITEMS_MAX) {
            // If the bank is down, the next rescan resubmits the items.
            self.send_to_bank(bank, Input::Submit { items: items.to_vec() });
            self.route_payments(site, bank, items);
        }
    }

    /// Submits the relevant items in a gateway node's store, and schedules the next rescan.
    pub(super) fn rescan(&mut self, site: u32) {
        self.submit_stored_items(site);
        // The village experiments run for weeks without bank failures, so they need no further
        // rescans.
        if self.scenario.ways.village.is_none() && self.scenario.ways.courier.is_none() {
            self.schedule.after(RESCAN_MS, Event::Rescan { site });
        }
    }

    pub(super) fn submit_stored_items(&mut self, site: u32) {
        let at = &self.nodes[site as usize];
        let (Some(bank), Some(engine)) = (at.gateway_of, &at.device.engine) else { return };
        let keys = engine.keys(&at.device.disk);
        let items = keys.iter().filter_map(|key| at.device.disk.item(key));
        let wanted: Vec<Vec<u8>> = items.filter(|item| self.should_submit(bank, item)).collect();
        for items in wanted.chunks(SUBMIT_ITEMS_MAX) {
            self.send_to_bank(bank, Input::Submit { items: items.to_vec() });
        }
    }

    /// Passes an input to a bank, and schedules the disk sync that releases its outputs. Returns
    /// whether the bank accepted the input.
    pub(super) fn send_to_bank(&mut self, bank: u32, input: Input) -> bool {
        if let Input::Submit { items } = &input {
            self.recorder.record_submitted(bank, &self.network.id(), items);
        }
        self.call_bank(bank, |bank, now, entropy, keys| bank.handle(now, entropy, input, keys))
    }

    /// Like [`World::send_to_bank`], for any of the bank's entry points.
    pub(super) fn call_bank<E>(
        &mut self,
        bank: u32,
        call: impl FnOnce(&mut Bank, u64, [u8; 32], &Keys) -> Result<Outputs, E>,
    ) -> bool {
        let now_ms = self.now_ms();
        let host = &mut self.hosts[bank as usize];
        let waited = host.unsynced() > 0;
        let done = host.call(now_ms, call, &mut self.trace);
        if host.is_stopped() {
            self.counters.stopped += u64::from(matches!(done, Some(Err(_))));
            self.call_operator(bank);
        }
        let host = &mut self.hosts[bank as usize];
        match done {
            Some(Ok(())) => {
                let life = host.life;
                if self.phase == Phase::Setup {
                    self.bank_synced(bank, life);
                } else if !waited {
                    let wait_ms = self.disk_rngs[bank as usize].between(2, 60);
                    self.schedule.after(wait_ms, Event::BankSynced { bank, life });
                }
                true
            }
            Some(Err(_)) | None => false,
        }
    }

    /// Completes a bank's pending writes, checks the new events, and publishes the signed records.
    pub(super) fn bank_synced(&mut self, bank: u32, life: u32) {
        let host = &mut self.hosts[bank as usize];
        if host.life != life || host.bank.is_none() {
            return;
        }
        let told = host.sync();
        self.check_committed(bank, &told);
        self.write_operations(bank, &told.events);
        self.check_journal_is_current(bank);
        for notification in told.notifications {
            if let Notification::GrantRequested { author, .. } = notification {
                let wait_ms = self.people_rng.between(1_000, 60_000);
                self.schedule.after(wait_ms, Event::Renew { bank, author: author.0 });
            }
        }
        self.publish_everywhere(bank, &told.records);
    }

    pub(super) fn publish_everywhere(&mut self, bank: u32, records: &[Vec<u8>]) {
        for site in 0..self.scenario.gateways {
            if self.node(site).gateway_of == Some(bank) {
                self.publish_at(site, records);
            }
        }
    }

    fn publish_at(&mut self, site: u32, records: &[Vec<u8>]) {
        for items in records.chunks(PUBLISH_ITEMS_MAX) {
            if self.node(site).device.is_up() {
                self.command(
                    site,
                    Command::Publish(ask::Publish { items: items.to_vec() }),
                    PendingCommand::Other,
                );
            }
        }
    }

    /// Republishes all of the bank's records, in case the mesh missed some while the gateway was
    /// down.
    pub(super) fn publish_records(&mut self, site: u32, bank: u32) {
        let records = self.hosts[bank as usize].records();
        self.publish_at(site, &records);
    }

    /// Crashes a bank's process. A random prefix of its pending writes survives.
    pub(super) fn crash_bank(&mut self, bank: u32) {
        let unsynced = self.hosts[bank as usize].unsynced() as u64;
        let kept = self.disk_rngs[bank as usize].below(unsynced + 1) as usize;
        let durable = self.hosts[bank as usize].crash(kept);
        self.check_committed(bank, &durable);
    }

    /// Starts a bank: replays its journal, installs its certificates, checks that the journal is
    /// not stale, submits its gateways' stored items, runs due tasks and signs a time bulletin.
    pub(super) fn start_bank(&mut self, bank: u32) {
        if let Err(error) = self.hosts[bank as usize].start() {
            return self.report_violation(Invariant::Durable, format!("bank {bank}: {error:#}"));
        }
        let number = self.hosts[bank as usize].number;
        for input in identity::bank(self.seed, number).founding(&self.network.id()) {
            self.send_to_bank(bank, input);
        }
        self.compare_with_file(bank);
        for site in 0..self.scenario.gateways {
            if self.node(site).gateway_of == Some(bank) {
                self.submit_stored_items(site);
            }
        }
        self.send_to_bank(bank, Input::Tick);
        self.send_to_bank(bank, Input::Bulletin);
    }

    pub(super) fn bank_tick(&mut self, bank: u32) {
        self.send_to_bank(bank, Input::Tick);
        self.decide_held_debts(bank, false);
        self.pay_out_reserves(bank, false);
        self.renew_all(bank);
        self.announce_restore(bank);
        self.schedule.after(TICK_MS, Event::BankTick { bank });
    }

    pub(super) fn sign_bulletin(&mut self, bank: u32) {
        self.send_to_bank(bank, Input::Bulletin);
        let wait_ms = 1_000 * u64::from(self.network.definition().epoch_seconds);
        self.schedule.after(wait_ms, Event::Bulletin { bank });
    }

    /// Handles a grant request. The simulated bank issues the next spending grant whenever the
    /// account can fund it.
    pub(super) fn renew(&mut self, bank: u32, author: [u8; 32]) {
        if !self.renew_standing(bank, PublicKey(author), false) {
            self.issue_grant(bank, PublicKey(author));
        }
    }

    /// Issues the next spending grant to `author`, on the scenario's terms.
    pub(super) fn issue_grant(&mut self, bank: u32, author: PublicKey) -> Option<Serial> {
        let limit = Amount::new(LIMIT).ok()?;
        let terms = GrantTerms {
            expiry_seconds: 60 * self.scenario.expiry_minutes,
            claim_seconds: 60 * self.scenario.claim_minutes,
            guarantee: Amount::new(LIMIT / 10).ok()?,
            ..GrantTerms::prefunded(limit)
        };
        self.send_to_bank(bank, Input::IssueGrant { author, terms });
        self.record_worst_case(bank);
        let known = self.hosts[bank as usize].bank.as_ref()?.authors().get(&author)?;
        known.grants.keys().next_back().copied()
    }
}
