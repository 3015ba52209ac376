//! Local cluster of one gateway and several devices. Only nodes at the same [`Place`] can connect;
//! moving a node updates every node's peer allowlist at run time.

use crate::town::paths::Binaries;
use crate::town::process::{Process, Starting, first_listening};
use crate::town::responses::{Account, Balance, History, Identity, Intake, Status};
use anyhow::{Context, Result};
use hundi_kit::{Node, staff};
use hundi_node::client::Client;
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

pub use hundi_kit::files::copy_dir;
pub(crate) use hundi_kit::files::make_dir;
pub use hundi_kit::own_address;
pub use hundi_kit::staff::CURRENCY;

/// A node's simulated location, which determines the peers that it can connect to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    /// A named location. All nodes at the same location can connect to each other.
    At(&'static str),
    /// Isolated from all other nodes.
    Nowhere,
}

/// A customer's device in the cluster.
#[derive(Debug)]
pub struct Device {
    /// Display name of the device's owner.
    pub name: String,
    /// The device's data directory.
    pub dir: PathBuf,
    /// The device's public keys.
    pub identity: Identity,
    /// The device's peer-to-peer listen address.
    pub address: SocketAddr,
    /// The device's simulated location.
    pub place: Place,
    /// The daemon process, or `None` while the device is off.
    process: Option<Process>,
}

impl Device {
    /// Returns the client for the device's local API.
    ///
    /// # Errors
    /// Fails if the device is off.
    pub fn client(&self) -> Result<&Client> {
        let process = self.process.as_ref();
        Ok(process.with_context(|| format!("{}'s device is off", self.name))?.client())
    }

    /// Returns the daemon process for fault injection, or `None` while the device is off.
    pub fn process(&mut self) -> Option<&mut Process> {
        self.process.as_mut()
    }

    /// Fetches the device's node status.
    ///
    /// # Errors
    /// Fails if the device is off or the request fails.
    pub fn status(&self) -> Result<Status> {
        self.get_json("/v1/status")
    }

    /// Fetches the device's payment history.
    ///
    /// # Errors
    /// Fails if the device is off or the request fails.
    pub fn history(&self) -> Result<History> {
        self.get_json("/v1/history")
    }

    /// Fetches the device's offline balance.
    ///
    /// # Errors
    /// Fails if the device is off or the request fails.
    pub fn balance(&self) -> Result<Balance> {
        self.get_json("/v1/balance")
    }

    fn get_json<T: serde::de::DeserializeOwned>(&self, path: &str) -> Result<T> {
        self.client()?.get(path).with_context(|| format!("{}: GET {path} failed", self.name))
    }
}

/// The bank's gateway in the cluster.
#[derive(Debug)]
pub struct Gateway {
    /// The gateway's data directory.
    pub dir: PathBuf,
    /// The gateway's peer-to-peer listen address.
    pub address: SocketAddr,
    /// The gateway's simulated location.
    pub place: Place,
    process: Process,
}

impl Gateway {
    /// Returns the client for the gateway's admin API.
    pub fn client(&self) -> &Client {
        self.process.client()
    }

    /// Returns the gateway process, for fault injection.
    pub fn process(&mut self) -> &mut Process {
        &mut self.process
    }

    /// Fetches the gateway's mesh node status.
    ///
    /// # Errors
    /// Fails if the request fails.
    pub fn status(&self) -> Result<Status> {
        self.client().get("/v1/status").context("cannot get the gateway's status")
    }

    /// Fetches the bank's counts of received, settled and rejected payments.
    ///
    /// # Errors
    /// Fails if the request fails.
    pub fn intake(&self) -> Result<Intake> {
        self.client().get("/v1/status").context("cannot get the gateway's status")
    }

    /// Opens and funds an account, and issues `device` an offline spending grant of `limit_minor`.
    /// Returns the account id.
    ///
    /// # Errors
    /// Fails if the bank rejects a request.
    pub fn enrol(&self, device: &Device, fund_minor: u64, limit_minor: u64) -> Result<String> {
        self.enrol_on(device, fund_minor, &json!({ "limit_minor": limit_minor }))
    }

    /// Like [`Gateway::enrol`], with the grant's `terms` given as fields of `POST /v1/grants`.
    ///
    /// # Errors
    /// Fails if the bank rejects a request.
    pub fn enrol_on(&self, device: &Device, fund_minor: u64, terms: &Value) -> Result<String> {
        let account = staff::open_account(self.client(), &device.name, fund_minor)?;
        staff::grant(self.client(), &account, &device.identity, terms.clone())?;
        Ok(account)
    }

    /// Fetches an account's balances.
    ///
    /// # Errors
    /// Fails if the account does not exist or the request fails.
    pub fn account(&self, account: &str) -> Result<Account> {
        Ok(self.client().get(&format!("/v1/accounts/{account}"))?)
    }
}

/// A running local cluster: one gateway and its customers' devices.
#[derive(Debug)]
pub struct World {
    dir: PathBuf,
    binaries: Binaries,
    /// Extra command-line arguments for every device.
    device_args: Vec<String>,
    gateway_args: Vec<String>,
    /// The bank's gateway.
    pub gateway: Gateway,
    /// The devices in creation order. Methods identify a device by its index here.
    pub devices: Vec<Device>,
}

impl World {
    /// Initialises and starts a gateway and one device per name, under `dir`. All nodes start
    /// isolated.
    ///
    /// # Errors
    /// Fails if a node cannot be initialised or started.
    pub fn start(dir: &Path, binaries: Binaries, names: &[String]) -> Result<Self> {
        Self::start_with(dir, binaries, names, &[])
    }

    /// Like [`World::start`], with extra command-line arguments for every device.
    ///
    /// # Errors
    /// See [`World::start`].
    pub fn start_with(
        dir: &Path,
        binaries: Binaries,
        names: &[String],
        device_args: &[String],
    ) -> Result<Self> {
        Self::start_configured(dir, binaries, names, [device_args, &[]])
    }

    /// Like [`World::start_with`], with extra arguments for the gateway too.
    pub(crate) fn start_configured(
        dir: &Path,
        binaries: Binaries,
        names: &[String],
        [device_args, gateway_args]: [&[String]; 2],
    ) -> Result<Self> {
        for part in ["logs", "devices"] {
            make_dir(&dir.join(part))?;
        }
        let bank =
            Node::new(&binaries.gateway, dir.join("bank")).init_bank("Sahakari Bank", &[])?;
        let run = [&run_args(None)[..], gateway_args].concat();
        let gateway = Starting::begin(&bank.program, &bank.dir, &log_path(dir, "gateway"), &run)?;
        let mut starting = Vec::new();
        for (at, name) in names.iter().enumerate() {
            let label = label(at, name);
            let home = dir.join("devices").join(&label);
            let identity = Node::new(&binaries.hundi, &home).init_device(&bank, 1)?;
            let run = [&run_args(None)[..], device_args].concat();
            let process = Starting::begin(&binaries.hundi, &home, &log_path(dir, &label), &run)?;
            starting.push((name.clone(), home, identity, process));
        }
        let process = gateway.finish()?;
        let address = first_listening(process.client())?;
        let gateway = Gateway { dir: bank.dir, address, place: Place::Nowhere, process };
        let mut devices = Vec::new();
        for (name, dir, identity, process) in starting {
            let process = process.finish()?;
            let address = first_listening(process.client())?;
            let (place, process) = (Place::Nowhere, Some(process));
            devices.push(Device { name, dir, identity, address, place, process });
        }
        let (dir, device_args) = (dir.to_owned(), device_args.to_vec());
        Ok(Self {
            dir,
            binaries,
            device_args,
            gateway_args: gateway_args.to_vec(),
            gateway,
            devices,
        })
    }

    /// Moves devices, and optionally the gateway, then sends every running node its new peer
    /// allowlist.
    ///
    /// # Errors
    /// Fails if a node does not accept its allowlist.
    pub fn place(&mut self, moves: &[(usize, Place)], gateway: Option<Place>) -> Result<()> {
        for (device, place) in moves {
            self.devices[*device].place = *place;
        }
        self.gateway.place = gateway.unwrap_or(self.gateway.place);
        self.update_device_allowlists()?;
        let list =
            json!({ "reach": self.reachable_peers(self.gateway.place, self.gateway.address) });
        let _taken: serde_json::Value = self.gateway.client().post("/v1/reach", &list)?;
        Ok(())
    }

    fn update_device_allowlists(&self) -> Result<()> {
        for device in self.devices.iter().filter(|device| device.process.is_some()) {
            let list = json!({ "reach": self.reachable_peers(device.place, device.address) });
            let _taken: serde_json::Value = device.client()?.post("/v1/reach", &list)?;
        }
        Ok(())
    }

    /// Returns the addresses of the nodes at `place`, excluding `own` and devices that are off.
    fn reachable_peers(&self, place: Place, own: SocketAddr) -> Vec<SocketAddr> {
        let on = self.devices.iter().filter(|device| device.process.is_some());
        let everybody = on.map(|device| (device.place, device.address));
        let everybody = everybody.chain([(self.gateway.place, self.gateway.address)]);
        let here =
            everybody.filter(|one| place != Place::Nowhere && one.0 == place && one.1 != own);
        here.map(|(_, address)| address).collect()
    }

    /// Like [`World::place`], but updates only the devices. For use while the gateway is stopped.
    ///
    /// # Errors
    /// Fails if a device does not accept its allowlist.
    pub fn place_devices(&mut self, moves: &[(usize, Place)]) -> Result<()> {
        for (device, place) in moves {
            self.devices[*device].place = *place;
        }
        self.update_device_allowlists()
    }

    /// Shuts a device down gracefully.
    ///
    /// # Errors
    /// Fails if the process cannot be stopped.
    pub fn turn_off(&mut self, device: usize) -> Result<()> {
        self.devices[device].process.take().map_or(Ok(()), |mut process| process.stop())
    }

    /// Kills a device's daemon with SIGKILL, to simulate a flat battery.
    ///
    /// # Errors
    /// Fails if the process cannot be killed.
    pub fn kill(&mut self, device: usize) -> Result<()> {
        self.devices[device].process.take().map_or(Ok(()), Process::kill)
    }

    /// Restarts a device on its previous address. It stays isolated until moved with
    /// [`World::place`].
    ///
    /// # Errors
    /// Fails if the device does not start.
    pub fn turn_on(&mut self, device: usize) -> Result<()> {
        let Device { name, dir, address, .. } = &self.devices[device];
        let log = log_path(&self.dir, &label(device, name));
        let run = [&run_args(Some(*address))[..], &self.device_args].concat();
        let process = Process::start(&self.binaries.hundi, dir, &log, &run)?;
        self.devices[device].process = Some(process);
        self.devices[device].place = Place::Nowhere;
        Ok(())
    }

    /// Restarts the gateway on its previous address, after it has exited or been killed.
    ///
    /// # Errors
    /// Fails if the gateway does not start.
    pub fn turn_on_gateway(&mut self) -> Result<()> {
        let Gateway { dir, address, process, .. } = &mut self.gateway;
        process.end()?;
        let log = log_path(&self.dir, "gateway");
        let run = [&run_args(Some(*address))[..], &self.gateway_args].concat();
        *process = Process::start(&self.binaries.gateway, dir, &log, &run)?;
        Ok(())
    }

    /// Shuts down all devices gracefully, then the gateway.
    ///
    /// # Errors
    /// Fails if a process cannot be stopped.
    pub fn turn_everybody_off(&mut self) -> Result<()> {
        (0..self.devices.len()).try_for_each(|device| self.turn_off(device))?;
        self.gateway.process.stop()
    }

    /// Copies a stopped device's directory, including its keys, and starts the copy as a new
    /// device. Returns the clone's index.
    ///
    /// # Errors
    /// Fails if the directory cannot be copied or the clone does not start.
    pub fn clone_device(&mut self, device: usize, name: &str) -> Result<usize> {
        let number = self.devices.len();
        let label = label(number, name);
        let home = self.dir.join("devices").join(&label);
        let original = &self.devices[device];
        copy_dir(&original.dir, &home)?;
        let identity = original.identity.clone();
        let log = log_path(&self.dir, &label);
        let run = [&run_args(None)[..], &self.device_args].concat();
        let process = Process::start(&self.binaries.hundi, &home, &log, &run)?;
        let address = first_listening(process.client())?;
        self.devices.push(Device {
            name: name.to_owned(),
            dir: home,
            identity,
            address,
            place: Place::Nowhere,
            process: Some(process),
        });
        Ok(number)
    }

    /// Returns the paths of the device and gateway binaries, in that order.
    pub fn programs(&self) -> (PathBuf, PathBuf) {
        (self.binaries.hundi.clone(), self.binaries.gateway.clone())
    }

    /// Detaches all processes so that they keep running, and returns their ids.
    pub fn release(self) -> Vec<u32> {
        let processes = self.devices.into_iter().filter_map(|device| device.process);
        processes.chain([self.gateway.process]).map(Process::release).collect()
    }
}

/// Returns the `run` arguments for an isolated node: no mDNS and an empty peer allowlist. `listen`
/// defaults to a free loopback address.
pub fn run_args(listen: Option<SocketAddr>) -> Vec<String> {
    let listen = listen.unwrap_or_else(own_address);
    let args = ["--listen", &listen.to_string(), "--no-mdns", "--reach", "none"];
    args.map(str::to_owned).to_vec()
}

fn log_path(dir: &Path, label: &str) -> PathBuf {
    dir.join("logs").join(format!("{label}.log"))
}

/// Returns a device's directory and log name, such as `01-asha`.
fn label(at: usize, name: &str) -> String {
    let word = name.split_whitespace().next().unwrap_or("device").to_lowercase();
    format!("{:02}-{word}", at + 1)
}
