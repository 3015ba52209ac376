//! Test support: a private D-Bus daemon, and functions that wait for events.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use hundi_transport_ble::{Event, Events};
use hundi_transports::conformance::PATIENCE;
use tokio::time::{sleep, timeout};

/// Environment variable from which bluer and libdbus read the system bus address.
const BUS: &str = "DBUS_SYSTEM_BUS_ADDRESS";

const CONFIGURATION: &str = r#"<!DOCTYPE busconfig PUBLIC "-//freedesktop//DTD D-BUS Bus Configuration 1.0//EN"
 "http://www.freedesktop.org/standards/dbus/1.0/busconfig.dtd">
<busconfig><type>session</type><listen>unix:tmpdir=/tmp</listen>
<policy context="default"><allow send_destination="*" eavesdrop="true"/><allow eavesdrop="true"/>
<allow own="*"/></policy></busconfig>"#;

/// A private `dbus-daemon` process, killed on drop.
struct Bus {
    daemon: Child,
    address: String,
}

impl Bus {
    fn start() -> Self {
        let mut configuration = tempfile::NamedTempFile::new().unwrap();
        configuration.write_all(CONFIGURATION.as_bytes()).unwrap();
        let mut daemon = Command::new("dbus-daemon")
            .args(["--nofork", "--nopidfile", "--print-address=1", "--config-file"])
            .arg(configuration.path())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap_or_else(|error| panic!("dbus-daemon (package dbus-daemon) is needed: {error}"));
        let mut address = String::new();
        BufReader::new(daemon.stdout.take().unwrap()).read_line(&mut address).unwrap();
        assert!(!address.trim().is_empty(), "dbus-daemon gave no address");
        Bus { daemon, address: address.trim().to_owned() }
    }
}

impl Drop for Bus {
    fn drop(&mut self) {
        let _ = self.daemon.kill();
        let _ = self.daemon.wait();
    }
}

/// Runs the test in a child process whose system bus is at `address`, because the address comes
/// from the environment. `name` must be the calling test's full path.
pub(crate) fn run_at(address: &str, name: &str, work: impl Future<Output = ()>) {
    if std::env::var(BUS).is_ok_and(|bus| bus == address) {
        return tokio::runtime::Runtime::new().unwrap().block_on(work);
    }
    run_inside(address, name);
}

/// Runs the test in a child process with a private system bus. `name` must be the calling test's
/// full path.
pub(crate) fn run_on_private_bus(name: &str, work: impl Future<Output = ()>) {
    const INSIDE: &str = "HUNDI_TEST_INSIDE";
    if std::env::var(INSIDE).is_ok() {
        return tokio::runtime::Runtime::new().unwrap().block_on(work);
    }
    let bus = Bus::start();
    let test = std::env::current_exe().unwrap();
    let output = Command::new(test)
        .args(["--exact", name, "--nocapture", "--include-ignored"])
        .env(BUS, &bus.address)
        .env(INSIDE, "1")
        .output()
        .unwrap();
    check(&output);
}

fn run_inside(address: &str, name: &str) {
    let test = std::env::current_exe().unwrap();
    let output = Command::new(test)
        .args(["--exact", name, "--nocapture", "--include-ignored"])
        .env(BUS, address)
        .output()
        .unwrap();
    check(&output);
}

fn check(output: &std::process::Output) {
    let [out, error] =
        [&output.stdout, &output.stderr].map(|text| String::from_utf8_lossy(text).into_owned());
    assert!(output.status.success() && out.contains("1 passed"), "{out}{error}");
}

/// Waits for the next event, and panics on timeout.
pub(crate) async fn next(events: &mut Events) -> Option<Event> {
    timeout(PATIENCE, events.next()).await.expect("an event")
}

/// Skips events until `pick` returns a value.
pub(crate) async fn wait_for<T>(
    events: &mut Events,
    mut pick: impl FnMut(Event) -> Option<T>,
) -> T {
    loop {
        let event = next(events).await.expect("it goes on");
        if let Some(picked) = pick(event) {
            return picked;
        }
    }
}

/// Polls until the condition holds, and panics on timeout.
pub(crate) async fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let looking = async {
        while !holds() {
            sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(PATIENCE, looking).await.unwrap_or_else(|_| panic!("never: {what}"));
}
