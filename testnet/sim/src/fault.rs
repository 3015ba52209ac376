//! Fault injection for devices, disks, clocks, radio links and banks. Each kind of fault has its
//! own PRNG stream.

use super::coverage::State;
use super::device::Clock;
use super::disk::Health;
use super::event::Event;
use super::random::{Purpose, derive_rng};
use super::world::World;
use hundi_seeded::SeededRng;
use serde::{Deserialize, Serialize};

/// Polling interval while a fault waits for some device to be in the state that it should hit.
/// After `WAITS_MAX` polls it hits a random device instead.
const WAIT_MS: u64 = 5_000;
const WAITS_MAX: u32 = 120;

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// A device crashes between two of its actions, and restarts later.
    Crash,
    /// A device crashes while a disk write is pending.
    CrashUnsynced,
    /// A disk rejects all writes.
    FullDisk,
    /// Disk writes take seconds.
    SlowDisk,
    /// The next few disk reads fail.
    ReadErrors,
    /// A clock jumps by up to three days in either direction.
    ClockJump,
    /// A clock runs fast or slow.
    ClockDrift,
    /// The mesh splits into two partitions for up to four hours.
    Partition,
    /// All links drop, and no node scans for peers for 4 to 60 hours.
    Night,
    /// All links of a device drop at once, losing frames in flight.
    LinksCut,
    /// Radio jamming makes 90% of connection attempts fail.
    Jam,
    /// A gateway crashes. If it is its bank's first gateway, the bank crashes too.
    GatewayCrash,
    /// A phone is lost, and its owner enrols a new one with new keys.
    NewPhone,
    /// A bank restarts from a stale backup of its journal.
    BankRestored,
}

impl Kind {
    /// All fault kinds.
    pub const ALL: [Self; 14] = [
        Self::Crash,
        Self::CrashUnsynced,
        Self::FullDisk,
        Self::SlowDisk,
        Self::ReadErrors,
        Self::ClockJump,
        Self::ClockDrift,
        Self::Partition,
        Self::Night,
        Self::LinksCut,
        Self::Jam,
        Self::GatewayCrash,
        Self::NewPhone,
        Self::BankRestored,
    ];

    /// Returns the maximum number of occurrences in a random scenario.
    pub(super) fn occurrences_max(self) -> u32 {
        match self {
            Self::Crash | Self::CrashUnsynced | Self::LinksCut => 12,
            Self::FullDisk
            | Self::SlowDisk
            | Self::ReadErrors
            | Self::ClockJump
            | Self::ClockDrift => 4,
            Self::GatewayCrash => 4,
            Self::Partition | Self::Jam | Self::NewPhone | Self::BankRestored => 2,
            Self::Night => 1,
        }
    }

    fn number(self) -> u8 {
        Self::ALL.iter().position(|kind| *kind == self).unwrap_or_default() as u8
    }

    fn from_number(number: u8) -> Option<Self> {
        Self::ALL.get(usize::from(number)).copied()
    }
}

impl World {
    /// Schedules all of the scenario's faults at random times.
    pub(super) fn plan_faults(&mut self) {
        let storm_ms = u64::from(self.scenario.minutes) * 60_000;
        for (kind, times) in self.scenario.faults.clone() {
            let number = kind.number();
            let mut rng = derive_rng(self.seed, Purpose::Fault(u32::from(number)));
            for count in 0..times {
                let at_ms = rng.below(storm_ms);
                self.schedule.after(at_ms, Event::Fault { kind: number, count, waited: 0 });
            }
            self.fault_rngs.insert(number, rng);
        }
    }

    pub(super) fn handle_fault(&mut self, number: u8, count: u32, waited: u32) {
        if !self.is_stormy() {
            return;
        }
        let (Some(kind), Some(mut rng)) =
            (Kind::from_number(number), self.fault_rngs.remove(&number))
        else {
            return;
        };
        let (sites, all) = (self.scenario.gateways, self.nodes.len() as u32);
        let targets = match kind {
            Kind::GatewayCrash => 0..sites,
            // Each bank's journal is hosted on its first gateway.
            Kind::BankRestored => 0..u32::from(self.scenario.banks),
            Kind::ClockJump | Kind::ClockDrift | Kind::NewPhone => sites..all,
            _ => 0..all,
        };
        let from = rng.between(targets.start.into(), u64::from(targets.end) - 1) as u32;
        // Some device states last only milliseconds, so each fault waits a while for a device in
        // its target state.
        let wanted = State::ALL[(self.seed.wrapping_add(count.into()) % 6) as usize];
        let wanted = wanted.may_meet(kind).then_some(wanted);
        let met = wanted.and_then(|wanted| {
            let mut nodes = (from..targets.end).chain(targets.start..from);
            nodes.find(|node| self.is_in_state(*node, wanted))
        });
        if met.is_none() && wanted.is_some() && waited < WAITS_MAX {
            let wait_ms = rng.between(WAIT_MS / 2, WAIT_MS * 3 / 2);
            let waited = waited + 1;
            self.schedule.after(wait_ms, Event::Fault { kind: number, count, waited });
        } else {
            let node = met.unwrap_or(from);
            self.counters.faults += 1;
            self.record_coverage(kind, node);
            self.inject_fault(kind, node, &mut rng);
        }
        self.fault_rngs.insert(number, rng);
    }

    fn inject_fault(&mut self, kind: Kind, node: u32, rng: &mut SeededRng) {
        let minute = 60_000;
        let lasts = |rng: &mut SeededRng, from, to| rng.between(from * minute, to * minute);
        let duration_ms = match kind {
            Kind::Crash | Kind::GatewayCrash => {
                self.node(node).crash_countdown = Some(rng.below(40) as u32);
                None
            }
            Kind::CrashUnsynced => {
                self.node(node).crash_unsynced = true;
                None
            }
            Kind::FullDisk => {
                self.node(node).device.disk.health = Health::Full;
                Some(lasts(rng, 1, 20))
            }
            Kind::SlowDisk => {
                self.node(node).device.disk.health = Health::Slow;
                Some(lasts(rng, 1, 30))
            }
            Kind::ReadErrors => {
                self.node(node).device.disk.failing_reads.set(rng.between(1, 20) as u32);
                None
            }
            Kind::ClockJump => {
                let days = 3 * 24 * 60 * minute as i64;
                let most = if rng.percent(50) { 5 * minute as i64 } else { days };
                let jump = rng.below(2 * most as u64) as i64 - most;
                self.node(node).device.clock.offset_ms += jump;
                Some(lasts(rng, 5, 120))
            }
            Kind::ClockDrift => {
                self.node(node).device.clock.drift_ppm = rng.below(40_000) as i64 - 20_000;
                None
            }
            Kind::Partition => {
                let sides = self.nodes.iter().map(|_| rng.percent(50)).collect();
                self.radio.sides = Some(sides);
                self.cut_partition_links();
                Some(lasts(rng, 10, 240))
            }
            Kind::Night => {
                let night_ms = rng.between(4 * 60 * minute, 60 * 60 * minute);
                self.radio.silent_until_ms = self.now_ms() + night_ms;
                (0..self.nodes.len() as u32).for_each(|node| self.cut_links(node));
                None
            }
            Kind::LinksCut => {
                self.cut_links(node);
                None
            }
            Kind::Jam => {
                self.radio.jammed = true;
                Some(lasts(rng, 5, 40))
            }
            Kind::NewPhone => {
                self.lose_phone(node);
                None
            }
            Kind::BankRestored => {
                self.back_up_bank(node);
                Some(lasts(rng, 2, 30))
            }
        };
        if let Some(wait_ms) = duration_ms {
            self.schedule.after(wait_ms, Event::Recovers { kind: kind.number(), node });
        }
    }

    /// Drops every link that crosses the network partition.
    fn cut_partition_links(&mut self) {
        let Some(sides) = self.radio.sides.clone() else { return };
        let across = |ends: [u32; 2]| sides[ends[0] as usize] != sides[ends[1] as usize];
        let links = self.radio.links.iter().filter(|(_, link)| across(link.ends));
        let links: Vec<u64> = links.map(|(id, _)| *id).collect();
        links.into_iter().for_each(|link| self.drop_link(link));
    }

    pub(super) fn end_fault(&mut self, number: u8, node: u32) {
        match Kind::from_number(number) {
            Some(Kind::FullDisk | Kind::SlowDisk) => self.node(node).device.clear_disk_faults(),
            Some(Kind::ClockJump) => self.node(node).device.clock = Clock::default(),
            Some(Kind::Partition) => self.radio.sides = None,
            Some(Kind::Jam) => self.radio.jammed = false,
            Some(Kind::BankRestored) => self.restore_backup(node),
            _ => {}
        }
    }

    /// Ends the faults that affect the whole radio network.
    pub(super) fn end_radio_faults(&mut self) {
        self.radio.jammed = false;
        self.radio.silent_until_ms = 0;
    }

    /// Simulates a lost phone: the bank freezes its key, and the owner enrols a new phone.
    fn lose_phone(&mut self, node: u32) {
        if !self.node(node).is_honest() || !self.node(node).device.is_up() {
            return;
        }
        self.crash(node);
        let Some(old) = self.node(node).device.identity.map(|it| it.author()) else { return };
        let bank = node % u32::from(self.scenario.banks);
        if self.hosts[bank as usize].bank.is_none() {
            return; // The bank is down, so the loss cannot be reported: treat it as a plain crash.
        }
        let reason = hundi_ledger::record::freeze::FreezeReason::Lost;
        let author = old.key;
        self.send_to_bank(bank, hundi_journal::input::Input::Freeze { author, reason });
        let identity = self.next_identity(node);
        self.truth.owners.insert(identity.author(), node);
        let at = self.node(node);
        at.identities.push(identity);
        at.device.identity = Some(identity);
        // The old wallet belongs to the lost key, so the new phone starts with an empty disk.
        at.device.replace_disk(Default::default());
        self.restart(node);
        if let Err(error) = self.enrol(node) {
            self.report_violation(super::Invariant::Contract, format!("node {node}: {error:#}"));
        }
    }
}
