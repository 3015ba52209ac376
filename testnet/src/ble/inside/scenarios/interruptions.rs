//! Scenarios that interrupt a payment by killing the payee's device or the system's Bluetooth
//! stack.

use super::super::node::Node;
use super::super::{Guest, Observations, count_in_log, restart_bluetoothd};
use anyhow::{Result, bail, ensure};
use hundi_transports::conformance::PATIENCE;
use std::time::{Duration, Instant};

/// Log text that the payee's Bluetooth driver writes for each received fragment.
const FRAGMENT_LOG: &str = "owner::connections: written address=";
/// Number of Bluetooth fragments in a payment to a payee that has none of the payer's records yet,
/// at BlueZ's MTU of 517.
const FRAGMENTS: usize = 4;
/// Number of times the payee is started in the restart scenario. On each start, BlueZ picks one of
/// six GATT service layouts at random.
const STARTS: usize = 6;
/// Time that the payer waits for a response to the interrupted payment, in seconds.
const WAIT_S: u64 = 5;

/// The fragment of the payer's first message at which the payee is killed.
#[derive(Clone, Copy, Debug)]
pub(super) enum KillPoint {
    First,
    Middle,
    Last,
}

impl KillPoint {
    fn fragments(self) -> usize {
        match self {
            KillPoint::First => 1,
            KillPoint::Middle => FRAGMENTS / 2,
            KillPoint::Last => FRAGMENTS,
        }
    }
}

/// Kills the payee at the given fragment. The payment must stay unconfirmed until the payee
/// restarts, and then be received exactly once.
pub(super) fn kill_payee(guest: &mut Guest, when: KillPoint) -> Result<Observations> {
    let payee = guest.start("sita", "hci0", &["--gatt-only"])?;
    let payer = guest.start("asha", "hci1", &["--gatt-only"])?;
    let uri = payee.request("2.00")?;
    let before = count_in_log(payee.log(), FRAGMENT_LOG);
    let (first, arrived) = std::thread::scope(|scope| -> Result<_> {
        let paying = scope.spawn(|| payer.pay(&uri, WAIT_S));
        let log = payee.log().to_owned();
        await_fragments(&log, before + when.fragments())?;
        payee.kill()?;
        let first = paying.join().map_err(|_| anyhow::anyhow!("the payer broke down"))??;
        Ok((first, count_in_log(&log, FRAGMENT_LOG) - before))
    })?;
    if matches!(when, KillPoint::First | KillPoint::Middle) {
        let open = matches!(first.state.as_str(), "signed" | "delivered");
        ensure!(open, "without all of its fragments it is {}", first.state);
    }
    let payee = guest.start("sita", "hci0", &["--gatt-only"])?;
    resume(guest, &payer, &payee, &uri, &first.id)?;
    payer.stop()?;
    payee.stop()?;
    // BlueZ has five advertisement slots, and leaks one if a process is killed while registering
    // it. Restart it so that later scenarios have free slots.
    restart_bluetoothd(None)?;
    Ok(format!("{arrived} fragments had arrived; {} then, received later, once", first.state)
        .into())
}

/// Calls `interrupt` to take Bluetooth down and up after the first fragment, then checks that the
/// payment completes.
pub(super) fn interrupted(
    guest: &mut Guest,
    interrupt: fn() -> Result<()>,
) -> Result<Observations> {
    let payee = guest.start("sita", "hci0", &["--gatt-only"])?;
    let payer = guest.start("asha", "hci1", &["--gatt-only"])?;
    let uri = payee.request("2.00")?;
    let before = count_in_log(payee.log(), FRAGMENT_LOG);
    let first = std::thread::scope(|scope| -> Result<_> {
        let paying = scope.spawn(|| payer.pay(&uri, WAIT_S));
        await_fragments(payee.log(), before + 1)?;
        interrupt()?;
        paying.join().map_err(|_| anyhow::anyhow!("the payer broke down"))?
    })?;
    for node in [&payer, &payee] {
        node.await_bluetooth()?;
    }
    resume(guest, &payer, &payee, &uri, &first.id)?;
    payer.stop()?;
    payee.stop()?;
    Ok(format!("{} then, received when it was back, once", first.state).into())
}

/// Restarts the payee between payments, while the payer's system still caches the payee's earlier
/// GATT services.
pub(super) fn restarts(guest: &mut Guest) -> Result<Observations> {
    let payer = guest.start("asha", "hci1", &["--gatt-only"])?;
    let mut slowest = Duration::ZERO;
    for _ in 0..STARTS {
        let payee = guest.start("sita", "hci0", &["--gatt-only"])?;
        let paid = payer.pay_received(&payee.request("1.00")?)?;
        slowest = slowest.max(paid.took);
        guest.accepted.push(paid.id);
        payee.stop()?;
    }
    payer.stop()?;
    let ms = slowest.as_millis();
    Ok(format!("received after each of {STARTS} starts, the slowest after {ms} ms").into())
}

/// Pays the same request again. Checks that this resumes the same payment, and that the payee
/// records it exactly once.
fn resume(guest: &mut Guest, payer: &Node, payee: &Node, uri: &str, id: &str) -> Result<()> {
    let again = payer.pay(uri, PATIENCE.as_secs())?;
    ensure!(again.id == id, "paying again made another payment");
    ensure!(again.state == "received", "resumed, it is {}", again.state);
    let rows = payee.rows()?.into_iter().filter(|row| row.id == id).count();
    ensure!(rows == 1, "the payee has it {rows} times");
    guest.accepted.push(id.to_owned());
    Ok(())
}

fn await_fragments(log: &std::path::Path, wanted: usize) -> Result<()> {
    let start = Instant::now();
    while count_in_log(log, FRAGMENT_LOG) < wanted {
        if start.elapsed() > PATIENCE {
            bail!("{} fragments have not arrived", wanted);
        }
        std::thread::sleep(Duration::from_millis(1));
    }
    Ok(())
}
