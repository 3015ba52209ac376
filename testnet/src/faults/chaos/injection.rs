//! Injects one fault at a time: kills or pauses one process, or fills the disk or cuts the power
//! for all. After each fault, checks that all acknowledged writes survived.

use super::acknowledgements::{AcknowledgementLog, is_settled_at_bank};
use super::cluster::{Cluster, DEVICES, Victim};
use super::kill_timing::{KillPhase, segment_bytes};
use super::load::{self, DeviceResponses, GatewayResponses, Signals};
use super::report::Results;
use crate::town::process::{LOOK_EVERY, check_interrupted, tail};
use crate::town::world::World;
use anyhow::{Context, Result, bail, ensure};
use hundi_kit::wait::poll;
use hundi_seeded::SeededRng;
use hundi_transports::conformance::PATIENCE;
use std::path::Path;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant as Clock};

/// Maximum time to wait for a process to write to its store, when a kill is timed to follow a
/// write.
const GROWTH_DEADLINE: Duration = Duration::from_millis(200);
/// Number of kills out of ten that are timed to come just after a write to the store.
const AIMED_OF_TEN: u64 = 7;
/// Maximum delay from a write to the store until a kill that is timed to follow it, in
/// microseconds.
const AIMED_DELAY_US_MAX: u64 = 300;
/// Maximum delay from the first request to a process until it is killed at a random time, in
/// microseconds.
const KILL_DELAY_US_MAX: u64 = 60_000;
/// Maximum time for which a process is paused with SIGSTOP, in milliseconds.
const PAUSE_MS_MAX: u64 = 700;
/// After one in this many kills, the killed process's stores get an integrity check before it
/// restarts.
const OFFLINE_EVERY: u64 = 3;
/// Free space left when the disk is filled, in bytes, so that a few more batches fit.
const FREE_BYTES: u64 = 512 << 10;
/// Exit status of the processes when a resource is missing.
const EXIT_LACKS: i32 = 3;

/// State of a chaos run: the cluster, its acknowledged writes, the counters and the PRNG.
pub(super) struct Chaos {
    pub(super) town: Cluster,
    pub(super) memory: AcknowledgementLog,
    pub(super) facts: Results,
    pub(super) rng: SeededRng,
}

impl Chaos {
    /// Picks a random process. The gateway is twice as likely as each device.
    fn draw_victim(&mut self) -> Victim {
        let drawn = self.rng.below(DEVICES as u64 + 2);
        usize::try_from(drawn)
            .ok()
            .filter(|it| *it < DEVICES)
            .map_or(Victim::Gateway, Victim::Device)
    }

    /// Kills a random process under load, either at a random time or just after a write. Restarts
    /// and checks it, and records the kill's timing.
    pub(super) fn kill(&mut self) -> Result<()> {
        let victim = self.draw_victim();
        let aimed = self.rng.below(10) < AIMED_OF_TEN;
        let wait = Duration::from_micros(self.rng.below(if aimed {
            AIMED_DELAY_US_MAX
        } else {
            KILL_DELAY_US_MAX
        }));
        let store = self.town.store(victim);
        let (struck, paid, handed_in) =
            self.town.under_load(Some(victim), |world, _, signals| {
                wait_for_request(signals)?;
                if aimed {
                    wait_for_growth(&store);
                }
                std::thread::sleep(wait);
                let struck = Clock::now();
                kill_one(world, victim)?;
                Ok(struck)
            })?;
        self.facts.kills += 1;
        self.memory.record_round(&paid, &handed_in);
        if self.facts.kills.is_multiple_of(OFFLINE_EVERY) {
            self.town.check_offline(victim, &mut self.facts)?;
        }
        self.restart(&[victim])?;
        let sent = match victim {
            Victim::Device(device) => paid[device].unanswered,
            Victim::Gateway => handed_in.unanswered.as_ref().map(|(sent, _)| *sent),
        };
        // A request sent after the kill does not count as interrupted.
        let sent = sent.filter(|sent| *sent < struck);
        let stored = self.check_victim(victim, &handed_in)?;
        let instant = match (sent, stored) {
            (None, _) => KillPhase::Idle,
            (Some(_), false) => KillPhase::BeforePersist,
            (Some(_), true) => KillPhase::BeforeAcknowledgement,
        };
        let since = sent.map_or(Duration::ZERO, |sent| struck.duration_since(sent));
        self.facts.histogram.count(instant, since);
        self.resubmit_unanswered()
    }

    /// Pauses a random process under load with SIGSTOP, then resumes it. Checks that nothing is
    /// lost and that pending requests complete.
    pub(super) fn pause(&mut self) -> Result<()> {
        let victim = self.draw_victim();
        let stopped = Duration::from_millis(1 + self.rng.below(PAUSE_MS_MAX));
        let (_, paid, handed_in) = self.town.under_load(Some(victim), |world, _, signals| {
            wait_for_request(signals)?;
            let process = match victim {
                Victim::Device(device) => {
                    world.devices[device].process().context("a device that is off")?
                }
                Victim::Gateway => world.gateway.process(),
            };
            process.suspend()?;
            std::thread::sleep(stopped);
            process.resume()
        })?;
        self.facts.stops += 1;
        self.memory.record_round(&paid, &handed_in);
        for (device, one) in paid.iter().enumerate() {
            let answered = one.unanswered.is_none();
            self.facts.expect_kept(answered, &format!("an answer of device {device}, which runs"));
        }
        let answered = handed_in.unanswered.is_none();
        self.facts.expect_kept(answered, "an answer of the gateway, which runs");
        self.check_victim(victim, &handed_in)?;
        Ok(())
    }

    /// Cuts the power to every process under load.
    pub(super) fn power_cut(&mut self) -> Result<()> {
        let Some(disk) = &self.town.disk else { return Ok(()) };
        let cutter = disk.cutter()?;
        let wait = Duration::from_micros(self.rng.below(KILL_DELAY_US_MAX));
        let (_, paid, handed_in) = self.town.under_load(None, |world, _, signals| {
            wait_for_request(signals)?;
            std::thread::sleep(wait);
            cutter.cut()?;
            Cluster::all_processes().try_for_each(|victim| kill_one(world, victim))
        })?;
        if let Some(disk) = &mut self.town.disk {
            disk.reboot()?;
        }
        self.facts.power_cuts += 1;
        self.restart_all(&paid, &handed_in)
    }

    /// Fills the shared disk under load. A process that cannot write must exit and report the
    /// cause. Once space is freed, all must restart with their acknowledged data.
    pub(super) fn fill_disk(&mut self) -> Result<()> {
        if self.town.disk.is_none() {
            return Ok(());
        }
        let (ended, paid, handed_in) = self.town.under_load(None, |world, disk, signals| {
            wait_for_request(signals)?;
            disk.context("a disk")?.fill(FREE_BYTES)?;
            let ended = wait_for_exits(world)?;
            Cluster::all_processes().try_for_each(|victim| kill_one(world, victim))?;
            Ok(ended)
        })?;
        for (who, code, said) in &ended {
            let named = *code == Some(EXIT_LACKS) && said.contains("no space left");
            self.facts.disk_full += 1;
            if !named {
                self.facts.disk_full_unnamed += 1;
                self.facts.fail(format!("{who}, on a full disk, ended with {code:?}: {said}"));
            }
        }
        if let Some(disk) = &self.town.disk {
            disk.make_room()?;
        }
        self.restart_all(&paid, &handed_in)
    }

    /// Restarts and checks every process after a cluster-wide fault.
    fn restart_all(
        &mut self,
        paid: &[DeviceResponses],
        handed_in: &GatewayResponses,
    ) -> Result<()> {
        self.memory.record_round(paid, handed_in);
        let everybody: Vec<Victim> = Cluster::all_processes().collect();
        self.restart(&everybody)?;
        everybody.iter().try_for_each(|victim| self.check_victim(*victim, handed_in).map(drop))?;
        self.resubmit_unanswered()
    }

    /// Resubmits the unanswered payments before any new ones, as a phone would, because the bank
    /// buffers only a few payments that arrive ahead of a missing one.
    fn resubmit_unanswered(&mut self) -> Result<()> {
        let unanswered = std::mem::take(&mut self.memory.unanswered);
        if !unanswered.is_empty() {
            let gateway = self.town.world.gateway.client();
            ensure!(load::submit_batch(gateway, &unanswered)?, "the gateway does not answer");
            self.memory.settled.extend(unanswered);
        }
        Ok(())
    }

    fn restart(&mut self, victims: &[Victim]) -> Result<()> {
        check_interrupted()?;
        for victim in victims {
            if let Err(error) = self.town.restart(*victim) {
                self.facts.unopened += 1;
                self.facts.fail(format!("{victim:?} does not start again: {error:#}"));
                return Err(error);
            }
        }
        self.town.reconnect()
    }

    /// Checks that a process still has everything it acknowledged. Returns whether its last,
    /// unanswered request was persisted.
    fn check_victim(&mut self, victim: Victim, handed_in: &GatewayResponses) -> Result<bool> {
        let Self { town, memory, facts, .. } = self;
        match victim {
            Victim::Device(device) => Ok(memory.check_device(&town.world, device, facts)? > 0),
            Victim::Gateway => {
                memory.check_gateway(&town.world, handed_in.acknowledged.len(), facts)?;
                let Some((_, batch)) = &handed_in.unanswered else { return Ok(false) };
                let at_bank: Vec<bool> = batch
                    .iter()
                    .map(|it| is_settled_at_bank(&town.world, it))
                    .collect::<Result<_>>()?;
                let whole = at_bank.iter().all(|it| *it == at_bank[0]);
                facts.expect_no_contradiction(whole, "a batch is there in part");
                Ok(at_bank[0])
            }
        }
    }
}

fn wait_for_request(signals: &Signals) -> Result<()> {
    let deadline = Clock::now() + PATIENCE;
    while !signals.request_sent.load(Ordering::Acquire) {
        check_interrupted()?;
        if Clock::now() > deadline {
            bail!("a program was not asked for anything in {} s", PATIENCE.as_secs());
        }
        std::thread::sleep(Duration::from_micros(50));
    }
    Ok(())
}

/// Waits briefly for a batch to be written to the store's segment file. A timeout is harmless,
/// because the kill's actual timing is determined afterwards.
fn wait_for_growth(store: &Path) {
    let (before, deadline) = (segment_bytes(store), Clock::now() + GROWTH_DEADLINE);
    while segment_bytes(store) == before && Clock::now() < deadline {
        std::thread::yield_now();
    }
}

fn kill_one(world: &mut World, victim: Victim) -> Result<()> {
    match victim {
        Victim::Device(device) => world.kill(device),
        Victim::Gateway => world.gateway.process().end(),
    }
}

/// A process that exited by itself: its name, exit code and log tail.
type ExitedProcess = (String, Option<i32>, String);

/// Waits until one process has exited, then briefly for any others.
fn wait_for_exits(world: &mut World) -> Result<Vec<ExitedProcess>> {
    poll("an exit on the full disk", || Ok(exited_processes(world)?.pop()))?;
    std::thread::sleep(LOOK_EVERY * 20);
    exited_processes(world)
}

fn exited_processes(world: &mut World) -> Result<Vec<ExitedProcess>> {
    let devices = world.devices.iter_mut().filter_map(|device| {
        let name = device.name.clone();
        device.process().map(|process| (name, process))
    });
    let everybody = devices.collect::<Vec<_>>();
    let mut found = Vec::new();
    for (name, process) in everybody {
        if let Some(status) = process.ended()? {
            found.push((name, status.code(), tail(process.log())));
        }
    }
    let gateway = world.gateway.process();
    if let Some(status) = gateway.ended()? {
        found.push(("the gateway".to_owned(), status.code(), tail(gateway.log())));
    }
    Ok(found)
}
