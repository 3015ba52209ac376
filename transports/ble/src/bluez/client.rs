//! Outgoing connections in the central role.
//!
//! If the L2CAP channel number is known, the client connects to it directly. Otherwise it runs GATT
//! discovery, reads INFO, and uses either the channel or the characteristics.

use std::io::ErrorKind;
use std::time::Duration;

use bluer::gatt::remote::{Characteristic, Service};
use bluer::l2cap::{SeqPacket, Socket, SocketAddr};
use bluer::{Adapter, Address, AddressType, Device, DeviceEvent, DeviceProperty};
use futures::StreamExt;
use hundi_transports::ble::advertisement::{Beacon, INFO, NOTIFY, SERVICE, WRITE};
use hundi_transports::ble::info::{self, Info};
use thiserror::Error;
use tokio::time::{Instant, timeout, timeout_at};

use crate::bluez::address::uuid;
use crate::bluez::bearer::Bearer;
use crate::bluez::limits::CHANNEL_TIMEOUT;
use crate::limits::{CONNECT_TIMEOUT, LINGER, UNIT_BYTES_MAX};

/// An L2CAP SDU with an empty acknowledgement, sent as soon as a channel opens.
///
/// This works around a Linux 6.1 bug. The peer's kernel returns a credit for the SDU, which uses up
/// its first signalling identifier. Otherwise BlueZ's own first channel shares that identifier with
/// ours, the kernel confuses the two responses, and all data for our channel is delivered to the
/// local BlueZ.
const PRIMING_SDU: [u8; 7] = [5, 0, 0x00, 0x20, 0, 0, 32];

/// An L2CAP PSM on which no device listens. The Bluetooth SIG assigns those below 128, and has not
/// assigned this one.
const UNASSIGNED_PSM: u16 = 127;

/// Reason why a connection attempt failed. The radio state machine schedules the retry.
#[derive(Debug, Error)]
pub(crate) enum ConnectError {
    #[error("BlueZ: {0}")]
    Bluez(#[from] bluer::Error),
    #[error("L2CAP channel error: {0}")]
    Channel(#[from] std::io::Error),
    #[error("timed out after {} s", .0.as_secs())]
    Late(Duration),
    #[error("the device does not offer the hundi service")]
    NoService,
    #[error("its INFO: {0}")]
    Info(#[from] info::DecodeError),
}

/// Connects to a discovered device. Also returns its mesh beacon (node id and state fingerprint),
/// if that was read from its INFO characteristic.
pub(crate) async fn connect(
    adapter: &Adapter,
    address: Address,
    psm: Option<u16>,
    channels: bool,
) -> Result<(Bearer, Option<Beacon>), ConnectError> {
    let until = Instant::now() + CONNECT_TIMEOUT;
    if let Some(psm) = psm.filter(|_| channels) {
        match open_channel(adapter, address, psm, CHANNEL_TIMEOUT).await {
            Ok(channel) => return Ok((Bearer::Channel(channel), None)),
            // The PSM may be stale if the payee has restarted.
            Err(error) => tracing::debug!(%error, "direct L2CAP failed; trying GATT"),
        }
    }
    let discovering = timeout_at(until, discover(adapter, address, channels)).await;
    discovering.map_err(|_| ConnectError::Late(CONNECT_TIMEOUT))?
}

async fn open_channel(
    adapter: &Adapter,
    address: Address,
    psm: u16,
    within: Duration,
) -> Result<SeqPacket, ConnectError> {
    // Bind to this adapter's address, or the kernel may choose another adapter.
    let here = SocketAddr::new(adapter.address().await?, adapter.address_type().await?, 0);
    let address_type = adapter.device(address)?.address_type().await?;
    let there = SocketAddr::new(address, address_type, psm);
    let connecting = async {
        // Do not await between these calls: a socket that is polled for readiness too early appears
        // to be connected.
        let socket = Socket::new_seq_packet()?;
        socket.bind(here)?;
        socket.set_recv_mtu(UNIT_BYTES_MAX)?;
        socket.connect(there).await
    };
    let channel = timeout(within, connecting).await.map_err(|_| ConnectError::Late(within))??;
    channel.send(&PRIMING_SDU).await?;
    Ok(channel)
}

async fn discover(
    adapter: &Adapter,
    address: Address,
    channels: bool,
) -> Result<(Bearer, Option<Beacon>), ConnectError> {
    let device = adapter.device(address)?;
    if !device.is_connected().await? {
        connect_low_energy(adapter, &device).await?;
    }
    let characteristics = our_service(&device).await?.characteristics().await?;
    let info = read_info(&characteristics).await?;
    if let Some(psm) = info.psm.filter(|_| channels) {
        match open_channel(adapter, address, psm, CHANNEL_TIMEOUT).await {
            Ok(channel) => return Ok((Bearer::Channel(channel), info.beacon)),
            Err(error) => tracing::debug!(%error, "L2CAP failed; using GATT"),
        }
    }
    // Notifications for other centrals may arrive before the first write. The link layer ignores
    // them, because their connection tags differ.
    let reader = find(&characteristics, NOTIFY).await?.notify_io().await?;
    let writer = find(&characteristics, WRITE).await?.write_io().await?;
    Ok((Bearer::Gatt { writer, reader }, info.beacon))
}

/// Connects over Low Energy.
///
/// For a discoverable dual-mode device, BlueZ would use classic Bluetooth, which lacks our service
/// and may prompt for pairing. Opening an L2CAP channel makes the kernel connect over LE even if
/// the peer refuses the channel, and BlueZ then discovers the services.
async fn connect_low_energy(adapter: &Adapter, device: &Device) -> Result<(), ConnectError> {
    // A random address implies LE, so BlueZ can connect. Containers have no Bluetooth sockets.
    let is_random = device.address_type().await? == AddressType::LeRandom;
    if is_random || Socket::new_seq_packet().is_err() {
        return Ok(device.connect().await?);
    }
    match open_channel(adapter, device.address(), UNASSIGNED_PSM, CONNECT_TIMEOUT).await {
        Err(ConnectError::Channel(error)) if error.kind() == ErrorKind::ConnectionRefused => {}
        answer => drop(answer?),
    }
    // BlueZ registers the connection a moment later.
    Ok(until_connected(device, true).await?)
}

async fn our_service(device: &Device) -> Result<Service, ConnectError> {
    for service in device.services().await? {
        if service.uuid().await? == uuid(SERVICE) {
            return Ok(service);
        }
    }
    Err(ConnectError::NoService)
}

async fn read_info(characteristics: &[Characteristic]) -> Result<Info, ConnectError> {
    Ok(info::decode(&find(characteristics, INFO).await?.read().await?)?)
}

async fn find(of: &[Characteristic], wanted: [u8; 16]) -> Result<Characteristic, ConnectError> {
    for characteristic in of {
        if characteristic.uuid().await? == uuid(wanted) {
            return Ok(characteristic.clone());
        }
    }
    Err(ConnectError::NoService)
}

/// Disconnects a device and removes it from BlueZ's cache, so that its next advertisement is
/// reported again. A paired device is only disconnected.
///
/// A remote central first gets time to disconnect by itself, because it may reconnect immediately
/// and that new connection must not be closed.
pub(crate) async fn release(
    adapter: &Adapter,
    address: Address,
    is_central: bool,
) -> Result<(), bluer::Error> {
    let device = adapter.device(address)?;
    let leaving = until_connected(&device, false);
    if !is_central || timeout(LINGER, leaving).await.is_err() {
        device.disconnect().await?;
    }
    if !device.is_connected().await? && !device.is_paired().await? {
        adapter.remove_device(address).await?;
    }
    Ok(())
}

/// Waits until the device's connection state equals `wanted`.
pub(crate) async fn until_connected(device: &Device, wanted: bool) -> Result<(), bluer::Error> {
    let mut events = Box::pin(device.events().await?);
    if device.is_connected().await? != wanted {
        let is_it = |event: &DeviceEvent| match event {
            DeviceEvent::PropertyChanged(DeviceProperty::Connected(now)) => *now == wanted,
            _ => false,
        };
        // The stream also ends when BlueZ removes the device.
        while events.next().await.is_some_and(|event| !is_it(&event)) {}
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_transports::ble::fragment::{Ack, Fragment, decode};
    use hundi_transports::ble::limits::WINDOW_FRAGMENTS;
    use hundi_transports::ble::link::{Link, Setting};
    use hundi_transports::frame::Decoder;

    #[test]
    fn dummy_message_sent_to_avoid_kernel_bug_is_ignored() {
        let mut input = &PRIMING_SDU[..];
        let fragment = Decoder::new(64).next(&mut input).unwrap().unwrap();
        assert!(input.is_empty());
        let room = u8::try_from(WINDOW_FRAGMENTS).unwrap();
        let ack = Some(Ack { next: 0, room, beyond: 0 });
        assert_eq!(decode(&fragment), Ok(Fragment::Parts { ack, data: None }));
        let setting = Setting { network: b"village", greeting: [0; 4], entropy: [7; 32] };
        let mut link = Link::respond(0, &setting, None);
        assert!(!link.receive(0, &fragment));
        assert_eq!(link.next_event(0), None);
        assert_eq!((link.transmit(0, 510), link.is_over(0)), (None, false));
    }
}
