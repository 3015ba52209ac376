//! Simulates restoring a bank from a stale journal backup, and the operator's recovery as described
//! in `docs/operating/rebuild.md`.
//!
//! A bank halts if it receives records of its own that are newer than its journal, or if its
//! operations file (a second copy of deposits and holds) is ahead of the journal. The operator puts
//! the newer journal back if it is found, and otherwise rebuilds from the operations file. The bank
//! then resumes with version numbers above those that it has seen.

mod operations;
mod reserves;

pub(super) use operations::OperationsFile;
pub(super) use reserves::LostSale;

use super::Invariant;
use super::bank::Journal;
use super::check::ObservedJournal;
use super::event::Event;
use super::identity::START;
use super::recorder::BankRecorder;
use super::world::World;
use hundi_engine::Control;
use hundi_journal::input::Input;

/// Maximum delay before an operator starts to recover a halted bank. In scenarios without cash
/// deposits, the delay is exactly this.
const OPERATOR_MS: u64 = 300_000;
/// Maximum number of times that an operator resumes a bank that keeps halting. Exceeds the number
/// of records that a run signs.
const RESUMES_MAX: u32 = 100_000;

/// A copy of a bank's journal, with the auditor's trace of it.
pub(super) type Books = (Journal, BankRecorder);

impl World {
    /// Backs up a bank's journal and the disk of the gateway that hosts it.
    pub(super) fn back_up_bank(&mut self, bank: u32) {
        let host = &mut self.hosts[bank as usize];
        let image = self.nodes[bank as usize].device.disk.image();
        host.backup = Some(((host.durable(), self.recorder.copy_bank(bank)), image));
    }

    /// Crashes a bank, and replaces its journal and its gateway's disk with the backup.
    pub(super) fn restore_backup(&mut self, bank: u32) {
        let copy = self.hosts[bank as usize].backup.take();
        let Some((books, image)) = copy.filter(|_| self.is_stormy()) else { return };
        self.crash(bank);
        self.truth.contradicting.insert(self.hosts[bank as usize].number);
        self.node(bank).device.replace_disk(image);
        let newer = self.replace_journal(bank, books);
        // In half of the cases the backup was started by mistake, and the newer journal is found
        // again.
        let found = self.disk_rngs[bank as usize].percent(50);
        self.hosts[bank as usize].newer = found.then_some(newer);
        self.counters.restored += 1;
    }

    /// Replaces the journal with its last backup, and rebuilds it immediately.
    pub(super) fn restore_and_rebuild(&mut self, bank: u32) {
        let Some((books, _)) = self.hosts[bank as usize].backup.clone() else { return };
        self.bank_synced(bank, self.hosts[bank as usize].life);
        self.crash_bank(bank);
        self.truth.contradicting.insert(self.hosts[bank as usize].number);
        self.replace_journal(bank, books);
        self.start_bank(bank);
        self.rebuild_journal(bank);
    }

    fn replace_journal(&mut self, bank: u32, (journal, trace): Books) -> Books {
        let host = &mut self.hosts[bank as usize];
        let replaced = (host.replace_journal(journal), self.recorder.restore_bank(bank, trace));
        let mut books = ObservedJournal::new(self.network.id(), host.number);
        // Set this before replaying the events, because the restored journal may also have paid
        // entries that an earlier journal settled.
        let former = &self.truth.books[bank as usize];
        books.losses.settled_before = &former.losses.settled_before | &former.settled;
        books.missing_operations =
            host.file.as_ref().map_or_else(Default::default, |it| it.references.clone());
        for event in host.events() {
            books.feed(event, &self.network.id());
        }
        let former = std::mem::replace(&mut self.truth.books[bank as usize], books);
        let books = &mut self.truth.books[bank as usize];
        let lost = former.outcomes.keys().filter(|id| !books.outcomes.contains_key(*id));
        self.truth.rolled_back.extend(lost.copied());
        self.truth.rolled_back.extend(former.settled.difference(&books.settled).copied());
        let sales = LostSale::settled_in(&replaced.0.events, &self.network.id());
        host.lost_sales.extend(sales.into_iter().filter(|(id, _)| !books.settled.contains(id)));
        replaced
    }

    /// Schedules the operator's recovery of a halted bank, unless one is pending.
    pub(super) fn call_operator(&mut self, bank: u32) {
        let host = &mut self.hosts[bank as usize];
        if !std::mem::replace(&mut host.operator_called, true) {
            let soonest_ms =
                if self.scenario.ways.cash > 0 { OPERATOR_MS / 5 } else { OPERATOR_MS };
            let wait_ms = host.operator_rng.between(soonest_ms, OPERATOR_MS);
            self.schedule.after(wait_ms, Event::Operator { bank });
        }
    }

    /// Lets time pass until the operator has come, if the bank is halted.
    pub(super) fn wait_for_operator(&mut self, bank: u32) {
        if self.hosts[bank as usize].is_stopped() {
            self.run_for(OPERATOR_MS);
        }
    }

    /// Recovers a halted bank. Puts the newer journal back if there is one, rebuilds the journal if
    /// it lacks deposits or holds from the operations file, and otherwise resumes the bank until it
    /// stays running.
    pub(super) fn recover_halted_bank(&mut self, bank: u32) {
        self.hosts[bank as usize].operator_called = false;
        if !self.hosts[bank as usize].is_stopped() {
            return;
        }
        if let Some(newer) = self.hosts[bank as usize].newer.take() {
            let durable = self.hosts[bank as usize].crash(usize::MAX);
            self.check_committed(bank, &durable);
            self.replace_journal(bank, newer);
            return self.start_gateways(bank);
        }
        if self.hosts[bank as usize].is_behind() {
            return self.rebuild_journal(bank);
        }
        self.record_resumption(bank);
        for _ in 0..RESUMES_MAX {
            self.send_to_bank(bank, Input::Resume);
            for site in 0..self.scenario.gateways {
                if self.node(site).gateway_of == Some(bank) {
                    self.submit_stored_items(site);
                }
            }
            if !self.hosts[bank as usize].is_stopped() {
                return;
            }
        }
    }

    fn record_resumption(&mut self, bank: u32) {
        let seconds = u32::try_from(self.now_ms() / 1_000).ok();
        self.hosts[bank as usize].resumed_at = seconds.map(|it| START + it);
    }

    /// Makes the gateways of a resumed bank ask wallets to resubmit their payments.
    pub(super) fn announce_restore(&mut self, bank: u32) {
        let host = &self.hosts[bank as usize];
        let is_running = host.bank.is_some() && !host.is_stopped();
        let Some(at) = host.resumed_at.filter(|_| is_running) else { return };
        for site in 0..self.scenario.gateways {
            if self.node(site).gateway_of == Some(bank) {
                self.control(site, Control::Restored { at });
            }
        }
    }

    /// Rebuilds the journal from the gateways' stored items and the second copy of deposits and
    /// holds (operations file). While faults are being injected the file may be unavailable, and
    /// the bank must then halt again.
    fn rebuild_journal(&mut self, bank: u32) {
        let durable = self.hosts[bank as usize].crash(usize::MAX);
        self.check_committed(bank, &durable);
        let sites = self.nodes.iter().filter(|node| node.gateway_of == Some(bank));
        let images: Vec<_> = sites.map(|node| node.device.disk.image()).collect();
        let items = images.iter().flat_map(|image| image.every_item());
        let items: Vec<_> = items.map(|(_, item)| item.to_vec()).collect();
        let (now_ms, is_stormy) = (self.now_ms(), self.is_stormy());
        let host = &mut self.hosts[bank as usize];
        if let Err(error) = host.start() {
            return self.report_violation(Invariant::Durable, format!("bank {bank}: {error:#}"));
        }
        let is_away = is_stormy && host.operator_rng.percent(50);
        let file = host.file.clone().filter(|_| !is_away).unwrap_or_default();
        let missing = host.rebuild(now_ms, &items, &file, &mut self.trace);
        let life = host.life;
        self.defer_pay_outs(bank, &missing);
        self.counters.rebuilt += 1;
        self.record_resumption(bank);
        self.compare_with_file(bank);
        self.bank_synced(bank, life);
        self.start_gateways(bank);
    }

    /// Starts a bank after its recovery. Like real ones, its gateways publish the journal's records,
    /// which a store from a backup lacks.
    fn start_gateways(&mut self, bank: u32) {
        self.start_bank(bank);
        let records = self.hosts[bank as usize].records();
        self.publish_everywhere(bank, &records);
    }
}
