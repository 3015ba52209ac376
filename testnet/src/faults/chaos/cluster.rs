//! The cluster under chaos testing: devices with accounts, a gateway, and two scripted phones whose
//! payments are submitted over HTTP. If the machine allows it, the data directories share a loop
//! disk that can lose power or fill up. Logs are kept off that disk.

use super::PAYMENT_MINOR;
use super::load::{self, DeviceResponses, GatewayResponses, Signals};
use super::report::Results;
use crate::town::disk::Disk;
use crate::town::expect::wait_until;
use crate::town::paths::Binaries;
use crate::town::process::run_json;
use crate::town::world::{Place, World};
use anyhow::{Context, Result, anyhow, ensure};
use hundi_kit::staff;
use hundi_node::client::Client;
use hundi_node::store::{Store, StoreOptions};
use hundi_people::Person;
use serde::Deserialize;
use serde_json::json;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

/// Number of devices in the cluster.
pub(super) const DEVICES: usize = 4;
/// Opening balance and offline limit of every account, in minor units.
pub(super) const FUND_MINOR: u64 = 100_000_000;
/// Size of the disk image, in bytes. The file is sparse.
const DISK_BYTES: u64 = 512 << 20;
const TOWN: Place = Place::At("town");

/// The process targeted by a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Victim {
    Device(usize),
    Gateway,
}

/// The processes under test, their accounts and their disk.
#[derive(Debug)]
pub(super) struct Cluster {
    // Drop order: the processes must stop before their disk is unmounted.
    pub(super) world: World,
    pub(super) disk: Option<Disk>,
    pub(super) accounts: Vec<String>,
    pub(super) phones: [Person; 2],
    pub(super) phone_accounts: [String; 2],
}

#[derive(Deserialize)]
struct Audit {
    findings: Vec<String>,
}

impl Cluster {
    /// Starts the gateway and devices in `dir`, with accounts and spending grants.
    pub(super) fn start(dir: &Path, facts: &mut Results) -> Result<Self> {
        let binaries = Binaries::find()?;
        let disk = match Disk::make(dir, DISK_BYTES) {
            Ok(disk) => Some(disk),
            Err(error) => {
                facts.left_out.push(format!("power cuts and the full disk: {error:#}"));
                None
            }
        };
        let root = disk.as_ref().map_or(dir, Disk::root).to_owned();
        if disk.is_some() {
            let logs = dir.join("logs");
            std::fs::create_dir(&logs).context("cannot make a directory for logs")?;
            std::os::unix::fs::symlink(&logs, root.join("logs")).context("cannot link the logs")?;
        }
        let names: Vec<String> = (1..=DEVICES).map(|at| format!("Device {at}")).collect();
        let mut world = World::start(&root, binaries, &names)?;
        connect_all(&mut world)?;
        let enrol = |device| world.gateway.enrol(device, FUND_MINOR, FUND_MINOR);
        let accounts: Vec<String> = world.devices.iter().map(enrol).collect::<Result<_>>()?;
        let phones = phones(&world)?;
        let [payer, payee] = &phones;
        let phone_accounts = [open_account(&world, payer)?, open_account(&world, payee)?];
        let granted = || -> Result<bool> {
            let balances: Result<Vec<_>> = world.devices.iter().map(|it| it.balance()).collect();
            Ok(balances?.iter().all(|balance| balance.granted_minor == FUND_MINOR))
        };
        let (took, _) = wait_until(granted, |granted| *granted)?;
        ensure!(took.is_some(), "not every device has its grant");
        Ok(Self { world, disk, accounts, phones, phone_accounts })
    }

    /// Returns the directory of the store that holds a process's acknowledged writes.
    pub(super) fn store(&self, victim: Victim) -> PathBuf {
        match victim {
            Victim::Device(device) => self.world.devices[device].dir.join("store"),
            Victim::Gateway => self.world.gateway.dir.join("journal"),
        }
    }

    /// Runs `during` while all load clients are paying. Returns its result and the clients'
    /// recorded responses.
    pub(super) fn under_load<T>(
        &mut self,
        victim: Option<Victim>,
        during: impl FnOnce(&mut World, Option<&Disk>, &Signals) -> Result<T>,
    ) -> Result<(T, Vec<DeviceResponses>, GatewayResponses)> {
        let clients: Vec<Client> = self
            .world
            .devices
            .iter()
            .map(|device| device.client().cloned())
            .collect::<Result<_>>()?;
        let gateway = self.world.gateway.client().clone();
        let signals = Signals::default();
        let Self { world, phones, disk, .. } = self;
        std::thread::scope(|scope| {
            let (clients, signals) = (&clients, &signals);
            let payers: Vec<_> = (0..clients.len())
                .map(|payer| {
                    let victim = victim == Some(Victim::Device(payer)) || victim.is_none();
                    scope.spawn(move || load::pay(clients, payer, victim, signals))
                })
                .collect();
            let victim = victim == Some(Victim::Gateway) || victim.is_none();
            let client =
                scope.spawn(move || load::submit_batches(&gateway, phones, victim, signals));
            let done = during(world, disk.as_ref(), signals);
            signals.stop.store(true, Ordering::Release);
            let broken = |_| anyhow!("the load broke down");
            let handed_in = client.join().map_err(broken)??;
            let paid = payers.into_iter().map(|payer| payer.join().map_err(broken));
            let paid = paid.collect::<Result<_>>()?;
            Ok((done?, paid, handed_in))
        })
    }

    /// Restarts a process that was killed or has exited. It has no peers until
    /// [`Cluster::reconnect`] is called.
    pub(super) fn restart(&mut self, victim: Victim) -> Result<()> {
        match victim {
            Victim::Device(device) => self.world.turn_on(device),
            Victim::Gateway => self.world.turn_on_gateway(),
        }
    }

    /// Connects all devices to each other and to the gateway.
    pub(super) fn reconnect(&mut self) -> Result<()> {
        connect_all(&mut self.world)
    }

    /// Returns every process, devices first.
    pub(super) fn all_processes() -> impl Iterator<Item = Victim> {
        (0..DEVICES).map(Victim::Device).chain([Victim::Gateway])
    }

    /// Runs the store integrity checks, and for the gateway also the audit, on a stopped process's
    /// directory.
    pub(super) fn check_offline(&self, victim: Victim, facts: &mut Results) -> Result<()> {
        match victim {
            Victim::Device(device) => {
                check_store(&self.world.devices[device].dir.join("store"), facts)
            }
            Victim::Gateway => {
                let dir = &self.world.gateway.dir;
                audit(&self.world.programs().1, dir, facts)?;
                ["store", "journal"].iter().try_for_each(|name| check_store(&dir.join(name), facts))
            }
        }
    }

    /// Shuts every process down cleanly.
    pub(super) fn stop(&mut self) -> Result<()> {
        self.world.turn_everybody_off()
    }
}

/// Runs `hundi-gateway audit` on a stopped gateway's directory.
fn audit(program: &Path, dir: &Path, facts: &mut Results) -> Result<()> {
    // An audit with findings exits with status 1, and the error text contains them.
    let findings = match run_json::<Audit>(program, dir, &["audit"]) {
        Ok(audit) => audit.findings,
        Err(error) => vec![format!("{error:#}")],
    };
    facts.audit(&findings, "audit of the bank");
    Ok(())
}

/// Runs a store's integrity check: every checksum, and the index against the segments in both
/// directions.
fn check_store(dir: &Path, facts: &mut Results) -> Result<()> {
    let (store, _) = Store::open(dir, StoreOptions::default())?;
    let check = store.check()?;
    let findings: Vec<String> =
        check.findings.iter().map(|finding| format!("{finding:?}")).collect();
    facts.audit(&findings, &format!("check of {}", dir.display()));
    Ok(())
}

fn connect_all(world: &mut World) -> Result<()> {
    let everybody: Vec<(usize, Place)> = (0..DEVICES).map(|device| (device, TOWN)).collect();
    world.place(&everybody, Some(TOWN))
}

fn phones(world: &World) -> Result<[Person; 2]> {
    let status = world.gateway.client().get("/v1/status")?;
    Ok([staff::person(&status, 41)?, staff::person(&status, 42)?])
}

/// Opens a funded account for a phone, with a spending grant.
fn open_account(world: &World, phone: &Person) -> Result<String> {
    let client = world.gateway.client();
    let account = staff::open_account(client, "Somebody", FUND_MINOR)?;
    staff::grant(client, &account, &phone.into(), json!({ "limit_minor": FUND_MINOR }))?;
    Ok(account)
}

/// Each account's limit must cover far more payments than any run makes.
const _: () = assert!(FUND_MINOR / PAYMENT_MINOR > 500_000);
