//! Idle behaviour: an unused daemon rarely wakes, and silent connections do not lock out other
//! clients.

use crate::device::{Device, TestBank};
use hundi_node::home::Home;
use hundi_node::serve::open_files;
use hundi_transports::conformance::PATIENCE;
use std::net::TcpStream;
use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

/// Number of silent connections per listener: more than a service's default open-file limit.
const SILENT_CONNECTIONS: usize = 1_100;
/// Length of the period in which wake-ups are counted.
const SAMPLE_PERIOD: Duration = Duration::from_secs(5);
/// Maximum wake-ups of all threads together in one sample period.
const WAKES_MAX: u64 = 10;

/// Returns the total voluntary context switches of a process's threads.
fn context_switches(pid: u32) -> u64 {
    let tasks = std::fs::read_dir(format!("/proc/{pid}/task")).unwrap();
    let waits = |task: &Path| -> Option<u64> {
        let status = std::fs::read_to_string(task.join("status")).ok()?;
        let line = status.lines().find_map(|it| it.strip_prefix("voluntary_ctxt_switches:"))?;
        line.trim().parse().ok()
    };
    tasks.filter_map(|task| waits(&task.unwrap().path())).sum()
}

#[test]
fn idle_daemon_rarely_wakes() {
    let dir = tempfile::tempdir().unwrap();
    let mut device = Device::new(dir.path(), "device", &TestBank::new("market"));
    device.start(&[]);
    let pid = Home::open(&device.dir).unwrap().find_api().unwrap().0.pid;
    let until = Instant::now() + PATIENCE;
    loop {
        let before = context_switches(pid);
        sleep(SAMPLE_PERIOD);
        let wakes = context_switches(pid) - before;
        if wakes <= WAKES_MAX {
            break;
        }
        assert!(Instant::now() < until, "it wakes {wakes} times in {SAMPLE_PERIOD:?}");
    }
}

#[test]
fn many_idle_connections_do_not_block_api() {
    // This process holds the client end of every connection.
    assert!(open_files() > 3 * SILENT_CONNECTIONS as u64, "too few files for this test");
    let dir = tempfile::tempdir().unwrap();
    let mut device = Device::new(dir.path(), "device", &TestBank::new("market"));
    device.start(&[]);
    let api = Home::open(&device.dir).unwrap().find_api().unwrap().0.address.to_string();
    let status = device.await_json(&["status"], |status| status["listen"][0].is_string());
    let silent = [api.as_str(), status["listen"][0].as_str().unwrap()].map(|place| {
        (0..SILENT_CONNECTIONS)
            .map(|_| TcpStream::connect(place).unwrap())
            .collect::<Vec<TcpStream>>()
    });
    // The API still serves a command while all the connections are open.
    device.json(&["status"]);
    drop(silent);
    device.json(&["status"]);
}
