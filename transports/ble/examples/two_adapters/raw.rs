//! Baseline measurements with plain BlueZ: the same adapters and calls as the driver, but none of
//! its protocol. The driver's results are compared with these.

use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use bluer::adv::{self, AdvertisementHandle};
use bluer::gatt::local::{ApplicationHandle, CharacteristicNotifier};
use bluer::l2cap::{SeqPacket, SeqPacketListener, Socket, SocketAddr};
use bluer::{Address, Device, Uuid};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use crate::node::WAIT_TIMEOUT;
use crate::plain_device::{PlainDevice, application};

/// Service UUID that the peripheral advertises.
const ADVERTISED_UUID: [u8; 16] = [0xc4; 16];
/// Size of one GATT write, in bytes. Equals the driver's maximum.
const WRITE_BYTES: usize = 510;
/// Size of one L2CAP SDU, in bytes. Equals the driver's maximum.
const UNIT_BYTES: usize = 2_050;
/// Capacity of the queue of received values.
const WINDOW: usize = 4_096;
/// Number and duration of the advertising attempts before discovery fails.
const ADVERTISING_ATTEMPTS: usize = 6;
const ADVERTISING_DURATION: Duration = Duration::from_secs(10);
/// Pause between connections. BlueZ takes two seconds to disconnect.
const DISCONNECT_PAUSE: Duration = Duration::from_secs(3);
/// Number of failed connections at which a measurement is aborted.
const FAILED_MAX: usize = 10;
/// Poll interval while waiting for a disconnection.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Receive timeout, after which the missing bytes count as dropped.
const RECEIVE_TIMEOUT: Duration = Duration::from_secs(3);

/// Result of a transfer: the bytes received and the time until the last one arrived.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Transfer {
    pub(crate) bytes: usize,
    pub(crate) took: Duration,
}

/// A peripheral that serves the GATT service of `docs/protocol/ble.md`.
struct Peripheral {
    values: mpsc::Receiver<Vec<u8>>,
    notifiers: mpsc::Receiver<CharacteristicNotifier>,
    _service: ApplicationHandle,
}

impl Peripheral {
    async fn start(puppet: &PlainDevice) -> anyhow::Result<Self> {
        let (written, values) = mpsc::channel(WINDOW);
        let (subscribed, notifiers) = mpsc::channel(4);
        let service = puppet.adapter.serve_gatt_application(application(written, subscribed));
        Ok(Peripheral { values, notifiers, _service: service.await? })
    }
}

/// Returns the peripheral's advertisement.
fn advertisement() -> adv::Advertisement {
    adv::Advertisement {
        service_uuids: [Uuid::from_bytes(ADVERTISED_UUID)].into(),
        discoverable: Some(true),
        ..Default::default()
    }
}

/// Advertises the peripheral until the central discovers it.
///
/// Each attempt first waits for the previous advertisement and connection to end, and clears the
/// central's device cache. Like the driver, it re-advertises, because the kernel can stop
/// advertising when connections open and close quickly.
async fn advertise_and_discover(
    peripheral: &PlainDevice,
    central: &PlainDevice,
) -> anyhow::Result<(AdvertisementHandle, Device)> {
    for _ in 0..ADVERTISING_ATTEMPTS {
        sleep(DISCONNECT_PAUSE).await;
        central.forget_all().await;
        let shown = peripheral.adapter.advertise(advertisement()).await?;
        if let Ok(device) = central.find(ADVERTISED_UUID, ADVERTISING_DURATION).await {
            return Ok((shown, device));
        }
    }
    bail!("the central has not found what was put on the air {ADVERTISING_ATTEMPTS} times");
}

/// Sends `bytes` bytes over GATT from the second adapter to the first, `times` times.
pub(crate) async fn gatt(
    [here, there]: [&str; 2],
    bytes: usize,
    times: usize,
) -> anyhow::Result<Vec<Transfer>> {
    let (payee, puppet) = (PlainDevice::new(here).await?, PlainDevice::new(there).await?);
    let mut peripheral = Peripheral::start(&payee).await?;
    let (_shown, device) = advertise_and_discover(&payee, &puppet).await?;
    let over = puppet.connect_gatt(device).await?;
    let mut transfers = Vec::new();
    for _ in 0..times {
        let began = Instant::now();
        let sending = async {
            for at in (0..bytes).step_by(WRITE_BYTES) {
                over.write(vec![0x5a; WRITE_BYTES.min(bytes - at)]).await;
            }
        };
        let arriving = async {
            let mut transfer = Transfer { bytes: 0, took: Duration::ZERO };
            while transfer.bytes < bytes {
                match timeout(RECEIVE_TIMEOUT, peripheral.values.recv()).await {
                    Ok(Some(value)) => {
                        transfer.bytes += value.len();
                        transfer.took = began.elapsed();
                    }
                    _ => break,
                }
            }
            transfer
        };
        let ((), transfer) = tokio::join!(sending, arriving);
        transfers.push(transfer);
    }
    over.disconnect().await?;
    Ok(transfers)
}

/// Sends `bytes` bytes over an L2CAP channel from the second adapter to the first, `times` times.
pub(crate) async fn l2cap(
    [here, there]: [&str; 2],
    bytes: usize,
    times: usize,
) -> anyhow::Result<Vec<Transfer>> {
    let (payee, puppet) = (PlainDevice::new(here).await?, PlainDevice::new(there).await?);
    let (_shown, device) = advertise_and_discover(&payee, &puppet).await?;
    let (sender, receiver) = channel(&payee, &puppet, device.address()).await?;
    let mut transfers = Vec::new();
    for _ in 0..times {
        let began = Instant::now();
        let sending = async {
            for at in (0..bytes).step_by(UNIT_BYTES) {
                sender.send(&vec![0x5a; UNIT_BYTES.min(bytes - at)]).await?;
            }
            anyhow::Ok(())
        };
        let arriving = async {
            let mut transfer = Transfer { bytes: 0, took: Duration::ZERO };
            let mut unit = vec![0; UNIT_BYTES];
            while transfer.bytes < bytes {
                let length = timeout(WAIT_TIMEOUT, receiver.recv(&mut unit)).await??;
                ensure!(length > 0, "the channel has ended");
                transfer.bytes += length;
                transfer.took = began.elapsed();
            }
            anyhow::Ok(transfer)
        };
        let (sent, transfer) = tokio::join!(sending, arriving);
        sent?;
        transfers.push(transfer?);
    }
    drop((sender, receiver));
    Ok(transfers)
}

/// Opens an L2CAP channel and returns the central's end, then the peripheral's.
async fn channel(
    payee: &PlainDevice,
    puppet: &PlainDevice,
    there: Address,
) -> anyhow::Result<(SeqPacket, SeqPacket)> {
    let (listener, psm) = listen(payee).await?;
    let connecting = puppet.channel(there, psm);
    let accepting = async { Ok(timeout(WAIT_TIMEOUT, listener.accept()).await??.0) };
    tokio::try_join!(connecting, accepting)
}

async fn listen(puppet: &PlainDevice) -> anyhow::Result<(SeqPacketListener, u16)> {
    let kind = puppet.adapter.address_type().await?;
    let socket = Socket::new_seq_packet()?;
    socket.bind(SocketAddr::new(puppet.adapter.address().await?, kind, 0))?;
    socket.set_recv_mtu(u16::try_from(UNIT_BYTES)?)?;
    let listener = socket.listen(1)?;
    let psm = listener.as_ref().local_addr()?.psm;
    Ok((listener, psm))
}

/// Measures the time to connect to a known address, discover the GATT service and echo one value.
/// Takes `times` samples, each on a new connection.
pub(crate) async fn echoes(
    [here, there]: [&str; 2],
    times: usize,
) -> anyhow::Result<Vec<Duration>> {
    let (payee, puppet) = (PlainDevice::new(here).await?, PlainDevice::new(there).await?);
    let mut took = Vec::new();
    let mut failed = 0;
    while took.len() < times {
        let mut round = Round::begin(&payee, &puppet).await?;
        match timeout(WAIT_TIMEOUT, round.echo()).await.context("nothing within its time").flatten()
        {
            Ok(time) => took.push(time),
            Err(error) => record_failure(&mut failed, &error)?,
        }
        round.end().await?;
    }
    Ok(took)
}

/// Measures the time to open an L2CAP channel with a known PSM and echo one value.
pub(crate) async fn channel_echoes(
    [here, there]: [&str; 2],
    times: usize,
) -> anyhow::Result<Vec<Duration>> {
    let (payee, puppet) = (PlainDevice::new(here).await?, PlainDevice::new(there).await?);
    let (listener, psm) = listen(&payee).await?;
    let mut took = Vec::new();
    let mut failed = 0;
    while took.len() < times {
        let round = Round::begin(&payee, &puppet).await?;
        match channel_echo(&payee, &puppet, &listener, psm).await {
            Ok(time) => took.push(time),
            Err(error) => record_failure(&mut failed, &error)?,
        }
        round.end().await?;
    }
    Ok(took)
}

async fn channel_echo(
    payee: &PlainDevice,
    puppet: &PlainDevice,
    listener: &SeqPacketListener,
    psm: u16,
) -> anyhow::Result<Duration> {
    let there = payee.adapter.address().await?;
    let began = Instant::now();
    let connecting = puppet.channel(there, psm);
    let accepting = async { Ok(timeout(WAIT_TIMEOUT, listener.accept()).await??.0) };
    let (central, peripheral) = tokio::try_join!(connecting, accepting)?;
    let mut value = [0; 20];
    central.send(&[1; 20]).await?;
    let length = timeout(WAIT_TIMEOUT, peripheral.recv(&mut value)).await??;
    peripheral.send(&value[..length]).await?;
    timeout(WAIT_TIMEOUT, central.recv(&mut value)).await??;
    ensure!(value == [1; 20], "another value comes back");
    Ok(began.elapsed())
}

/// Counts a failed connection, which yields no sample. Fails once there are too many.
fn record_failure(failed: &mut usize, error: &anyhow::Error) -> anyhow::Result<()> {
    *failed += 1;
    eprintln!("floor: a connection did not come about: {error:#}");
    ensure!(*failed < FAILED_MAX, "{failed} connections did not come about, the last: {error:#}");
    Ok(())
}

/// Setup for one latency sample: a newly advertised peripheral and a central that has not cached
/// it.
struct Round<'a> {
    payee: &'a PlainDevice,
    puppet: &'a PlainDevice,
    // The peripheral is registered again for each sample, because BlueZ requests a notifier only
    // for the first subscriber.
    peripheral: Peripheral,
    _shown: AdvertisementHandle,
}

impl<'a> Round<'a> {
    async fn begin(payee: &'a PlainDevice, puppet: &'a PlainDevice) -> anyhow::Result<Self> {
        let peripheral = Peripheral::start(payee).await?;
        let _shown = payee.adapter.advertise(advertisement()).await?;
        Ok(Round { payee, puppet, peripheral, _shown })
    }

    async fn echo(&mut self) -> anyhow::Result<Duration> {
        let there = self.payee.adapter.address().await?;
        let kind = self.payee.adapter.address_type().await?;
        let began = Instant::now();
        let device = self.puppet.adapter.connect_device(there, kind).await?;
        let over = self.puppet.connect_gatt(device).await?;
        over.write(vec![1; 20]).await;
        let mut notifier = self.peripheral.notifiers.recv().await.context("nobody subscribes")?;
        let value = self.peripheral.values.recv().await.context("nothing is written")?;
        notifier.notify(value).await?;
        ensure!(over.read().await? == [1; 20], "another value comes back");
        Ok(began.elapsed())
    }

    /// Waits until both adapters' device caches are empty, then stops advertising.
    async fn end(self) -> anyhow::Result<()> {
        let forgetting = async {
            for puppet in [self.puppet, self.payee] {
                while !puppet.adapter.device_addresses().await?.is_empty() {
                    puppet.forget_all().await;
                    sleep(POLL_INTERVAL).await;
                }
            }
            anyhow::Ok(())
        };
        timeout(WAIT_TIMEOUT, forgetting).await.context("a connection does not end")?
    }
}
