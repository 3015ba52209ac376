//! Builds the directory that the Bluetooth test guest sees as `/payload`: the binaries, and the
//! data of a cleanly stopped bank and of enrolled devices that hold each other's spending grants.

use super::{Machine, Play};
use crate::town::expect::wait_until;
use crate::town::paths::Binaries;
use crate::town::world::{Place, World, copy_dir};
use anyhow::{Context, Result, ensure};
use hundi_kit::staff;
use serde_json::json;
use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Test users: a payer, two payees, a traveller, a double spender whose device is cloned, and a payer
/// whose limit has two halves.
pub(super) const PEOPLE: [&str; 6] = ["asha", "ravi", "sita", "mira", "kiran", IN_HALVES];
const IN_HALVES: &str = "tara";
/// Scenarios that need the independently written Python Bluetooth client.
const FOREIGN_SCENARIOS: &[&str] =
    &["foreign-gatt", "foreign-l2cap", "foreign-l2cap-info", "hostile", "three-at-once"];
/// Scenarios that need the driver's `two_adapters` example.
const DRIVER_SCENARIOS: &[&str] = &["floor", "goodput"];
/// Name of the double spender's cloned device.
pub(super) const CLONE: &str = "clone";
/// Guest memory, in megabytes. The in-memory file system gets half of what the initial RAM disk
/// leaves, and must hold the binaries (440 MB) and the 64 MiB that a gateway keeps free.
pub(super) const GUEST_MB: u64 = 2_048;

const FUND_MINOR: u64 = 5_000_000;
const LIMIT_MINOR: u64 = 2_000_000;
/// Limit on unsettled payments, set to the maximum because devices reach the bank only in the last
/// scenario.
const UNSETTLED_MAX: u8 = u8::MAX;
const TOWN: Place = Place::At("the bank's town");

/// Builds, under `dir`, the directory of binaries and device data for the virtual machine. Returns
/// its path.
pub(super) fn pack(dir: &Path, binaries: &Binaries, play: &Play) -> Result<PathBuf> {
    let town = dir.join("town");
    fs::create_dir_all(&town).with_context(|| format!("cannot make {}", town.display()))?;
    let names = PEOPLE.map(str::to_owned);
    let mut world = World::start(&town, binaries.clone(), &names)?;
    enrol(&mut world)?;
    world.turn_everybody_off()?;

    let payload = dir.join("payload");
    fs::create_dir_all(&payload).with_context(|| format!("cannot make {}", payload.display()))?;
    for (name, device) in PEOPLE.iter().zip(&world.devices) {
        copy_dir(&device.dir, &payload.join("people").join(name))?;
    }
    copy_dir(&payload.join("people/kiran"), &payload.join("people").join(CLONE))?;
    copy_dir(&world.gateway.dir, &payload.join("bank"))?;
    let own = std::env::current_exe().context("this program")?;
    let programs = [("hundi", &binaries.hundi), ("hundi-gateway", &binaries.gateway)];
    for (name, program) in programs.into_iter().chain([("hundi-judges", &own)]) {
        strip(program, &payload.join(name))?;
    }
    // Package the Python client and the driver example only if a selected scenario needs them: both
    // are slow to build, and the client needs the network.
    for (what, needed_by) in
        [("pack-foreign", FOREIGN_SCENARIOS), ("pack-driver", DRIVER_SCENARIOS)]
    {
        let needs = |name: &String| needed_by.contains(&name.as_str());
        if play.only.is_empty() || play.only.iter().any(needs) {
            let packed =
                Command::new("bash").arg(super::guest_script()).arg(what).arg(&payload).status();
            ensure!(packed.context("bash is missing")?.success(), "{what}: see above");
        }
    }
    Ok(payload)
}

/// Writes the payload's radio configuration and startup script for the given machine and scenarios.
pub(super) fn prepare(payload: &Path, machine: Machine, names: &[&str], play: &Play) -> Result<()> {
    let radio = payload.join("radio");
    match machine {
        Machine::Pair => ensure!(!radio.exists(), "{} is from another run", radio.display()),
        Machine::Crowd => fs::write(&radio, "bumble 4\n").context("the guest's radio")?,
    }
    let only = names.join(" ");
    let logs = if play.logs { " --logs" } else { "" };
    let run = format!(
        "#!/bin/sh\n\
         # The kernel's messages would come in the middle of our lines.\n\
         dmesg -n 1\n\
         export NO_COLOR=1 RUST_LOG=warn,hundi_transport_ble=debug,hundi_transport_ble::bluez::owner=trace\n\
         /payload/hundi-judges ble-inside --payments {}{logs} {only} 2>/tmp/inside.log\n\
         status=$?\n\
         [ $status = 0 ] || {{ tail -n 600 /tmp/inside.log /tmp/bluetoothd.log; dmesg | tail -n 30; }}\n\
         exit $status\n",
        play.payments,
    );
    let script = payload.join("run");
    fs::write(&script, run).context("the guest's script")?;
    fs::set_permissions(&script, fs::Permissions::from_mode(0o755)).context("the script's mode")
}

/// Gives every device an account and a spending grant, and waits until all have synced.
fn enrol(world: &mut World) -> Result<()> {
    let moves: Vec<_> = (0..world.devices.len()).map(|device| (device, TOWN)).collect();
    world.place(&moves, Some(TOWN))?;
    for device in &world.devices {
        if device.name == IN_HALVES {
            let (bank, terms) = (world.gateway.client(), json!({ "limit_minor": LIMIT_MINOR }));
            let account = staff::open_account(bank, &device.name, FUND_MINOR)?;
            staff::set_limit(bank, &account, &device.identity, terms)?;
            continue;
        }
        let terms = json!({ "limit_minor": LIMIT_MINOR, "unsettled_max": UNSETTLED_MAX });
        world.gateway.enrol_on(device, FUND_MINOR, &terms)?;
    }
    let (granted, _) = wait_until(
        || world.devices.iter().map(|device| Ok(device.balance()?.granted_minor)).collect(),
        |granted: &Vec<u64>| granted.iter().all(|minor| *minor == LIMIT_MINOR),
    )?;
    ensure!(granted.is_some(), "not every device got its grant");
    let (equal, _) = wait_until(
        || -> Result<BTreeSet<String>> {
            let digests = world.devices.iter().map(|device| Ok(device.status()?.digest));
            digests.chain([Ok(world.gateway.status()?.digest)]).collect()
        },
        |digests| digests.len() == 1,
    )?;
    ensure!(equal.is_some(), "not everybody knows all grants");
    Ok(())
}

/// Copies a binary without its debug symbols, because the guest's file system is in memory.
fn strip(program: &Path, to: &Path) -> Result<()> {
    let status = Command::new("strip").arg("-o").arg(to).arg(program).status();
    let status = status.context("strip is missing: install the package binutils")?;
    ensure!(status.success(), "cannot strip {}", program.display());
    Ok(())
}
