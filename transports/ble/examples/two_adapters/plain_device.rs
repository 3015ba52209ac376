//! Baseline device that serves or uses the GATT service of `docs/protocol/ble.md` with plain BlueZ
//! calls, bypassing the driver.

use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use bluer::gatt::local::{
    Application, Characteristic, CharacteristicNotifier, CharacteristicNotify,
    CharacteristicNotifyMethod, CharacteristicRead, CharacteristicWrite, CharacteristicWriteMethod,
    ReqError, Service,
};
use bluer::gatt::{CharacteristicReader, CharacteristicWriter};
use bluer::l2cap::{SeqPacket, Socket, SocketAddr};
use bluer::{Adapter, Address, Device, DiscoveryFilter, DiscoveryTransport, Uuid};
use futures::{FutureExt, StreamExt};
use hundi_transports::ble::advertisement::{INFO, NOTIFY, SERVICE, WRITE};
use hundi_transports::ble::info::Info;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

use crate::node::WAIT_TIMEOUT;

/// Duration of a scan before it is restarted, because BlueZ reports each device only once.
const SCAN: Duration = Duration::from_secs(2);

/// Poll interval while waiting for the previous scan to stop.
const SCAN_STOP_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// An adapter that is controlled with plain BlueZ calls.
pub(crate) struct PlainDevice {
    pub(crate) adapter: Adapter,
}

impl PlainDevice {
    pub(crate) async fn new(adapter: &str) -> anyhow::Result<Self> {
        let adapter = bluer::Session::new().await?.adapter(adapter)?;
        adapter.set_powered(true).await?;
        let transport = DiscoveryTransport::Le;
        adapter.set_discovery_filter(DiscoveryFilter { transport, ..Default::default() }).await?;
        Ok(PlainDevice { adapter })
    }

    /// Scans for the device that advertises `session`. Never cancels a scan while it is starting:
    /// BlueZ may count it as running and refuse all later scans.
    pub(crate) async fn find(&self, session: [u8; 16], within: Duration) -> anyhow::Result<Device> {
        let began = Instant::now();
        while began.elapsed() < within {
            // A scan that is still stopping would be mistaken for the new one.
            if self.adapter.is_discovering().await? {
                sleep(SCAN_STOP_POLL_INTERVAL).await;
                continue;
            }
            let mut seen = Box::pin(self.adapter.discover_devices_with_changes().await?);
            let seeing = async {
                while seen.next().await.is_some() {
                    for address in self.adapter.device_addresses().await? {
                        if let Some(device) = self.device_advertising(address, session).await {
                            return anyhow::Ok(Some(device));
                        }
                    }
                }
                Ok(None)
            };
            if let Ok(Ok(Some(device))) = timeout(SCAN, seeing).await {
                return Ok(device);
            }
        }
        bail!("the session is not found within {} s", within.as_secs());
    }

    /// Returns the device if it is in range and advertises `session` from a public address.
    async fn device_advertising(&self, address: Address, session: [u8; 16]) -> Option<Device> {
        let device = self.adapter.device(address).ok()?;
        let uuids = device.uuids().await.ok()??;
        let passing = device.address_type().await.ok()? == bluer::AddressType::LeRandom;
        let seen = device.rssi().await.ok()?.is_some() && !passing;
        (seen && uuids.contains(&Uuid::from_bytes(session))).then_some(device)
    }

    /// Connects to the device and opens the service's write and notify characteristics.
    pub(crate) async fn connect_gatt(&self, device: Device) -> anyhow::Result<GattConnection> {
        let connecting = async {
            device.connect().await?;
            let mut characteristics = Vec::new();
            for service in device.services().await? {
                if service.uuid().await? == Uuid::from_bytes(SERVICE) {
                    characteristics = service.characteristics().await?;
                }
            }
            let (mut reader, mut writer) = (None, None);
            for characteristic in &characteristics {
                let uuid = characteristic.uuid().await?;
                if uuid == Uuid::from_bytes(NOTIFY) {
                    reader = Some(characteristic.notify_io().await?);
                } else if uuid == Uuid::from_bytes(WRITE) {
                    writer = Some(characteristic.write_io().await?);
                }
            }
            let (Some(reader), Some(writer)) = (reader, writer) else { bail!("no service") };
            Ok(GattConnection { device: device.clone(), reader, writer })
        };
        timeout(WAIT_TIMEOUT, connecting).await.context("not connected")?
    }

    /// Removes all devices from BlueZ's cache. BlueZ does not report the advertisements of a device
    /// whose services it has cached.
    pub(crate) async fn forget_all(&self) {
        for address in self.adapter.device_addresses().await.unwrap_or_default() {
            // The device may have been removed already.
            let _ = self.adapter.remove_device(address).await;
        }
    }

    /// Opens an L2CAP channel to the given address.
    pub(crate) async fn channel(&self, there: Address, psm: u16) -> anyhow::Result<SeqPacket> {
        let here = self.adapter.address().await?;
        let kind = self.adapter.address_type().await?;
        let socket = Socket::new_seq_packet()?;
        socket.bind(SocketAddr::new(here, kind, 0))?;
        let connecting = socket.connect(SocketAddr::new(there, kind, psm));
        Ok(timeout(WAIT_TIMEOUT, connecting).await.context("no channel")??)
    }
}

/// Builds the GATT service that `docs/protocol/ble.md` specifies.
pub(crate) fn application(
    written: mpsc::Sender<Vec<u8>>,
    subscribed: mpsc::Sender<CharacteristicNotifier>,
) -> Application {
    let method = CharacteristicWriteMethod::Fun(Box::new(move |bytes, _| {
        let written = written.clone();
        async move { written.try_send(bytes).map_err(|_| ReqError::Failed) }.boxed()
    }));
    let write = CharacteristicWrite { write_without_response: true, method, ..Default::default() };
    let method = CharacteristicNotifyMethod::Fun(Box::new(move |notifier| {
        let subscribed = subscribed.clone();
        async move {
            // Sending fails only if the receiver was dropped.
            let _ = subscribed.send(notifier).await;
        }
        .boxed()
    }));
    let notify = CharacteristicNotify { notify: true, method, ..Default::default() };
    let info = Info { psm: None, unit_bytes_max: 0, beacon: None }.encode().to_vec();
    let fun = Box::new(move |_| {
        let info = info.clone();
        async move { Ok(info) }.boxed()
    });
    let read = CharacteristicRead { read: true, fun, ..Default::default() };
    let of = |uuid| Characteristic { uuid: Uuid::from_bytes(uuid), ..Default::default() };
    let characteristics = vec![
        Characteristic { write: Some(write), ..of(WRITE) },
        Characteristic { notify: Some(notify), ..of(NOTIFY) },
        Characteristic { read: Some(read), ..of(INFO) },
    ];
    let uuid = Uuid::from_bytes(SERVICE);
    let service = Service { uuid, primary: true, characteristics, ..Default::default() };
    Application { services: vec![service], ..Default::default() }
}

/// A GATT client connection.
pub(crate) struct GattConnection {
    device: Device,
    reader: CharacteristicReader,
    writer: CharacteristicWriter,
}

impl GattConnection {
    /// Writes a value. Write errors are ignored, so the value may be lost.
    pub(crate) async fn write(&self, bytes: Vec<u8>) {
        let _ = self.writer.send(&bytes).await;
    }

    /// Waits for the next notification.
    pub(crate) async fn read(&self) -> anyhow::Result<Vec<u8>> {
        let value =
            timeout(WAIT_TIMEOUT, self.reader.recv()).await.context("no notification")??;
        ensure!(!value.is_empty(), "the connection has ended");
        Ok(value)
    }

    /// Disconnects from the device.
    pub(crate) async fn disconnect(self) -> anyhow::Result<()> {
        let GattConnection { device, reader, writer } = self;
        drop((reader, writer));
        device.disconnect().await?;
        ensure!(!device.is_connected().await.unwrap_or(false), "it is still connected");
        Ok(())
    }
}
