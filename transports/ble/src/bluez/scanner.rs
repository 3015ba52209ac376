//! Scanning task, which starts and stops BlueZ discovery and reports discovered devices.

use std::collections::{HashMap, HashSet};

use bluer::{
    Adapter, AdapterEvent, AddressType, DiscoveryFilter, DiscoveryTransport, ErrorKind, Session,
    Uuid,
};
use futures::{Stream, StreamExt};
use hundi_transports::ble::advertisement::{BEACON_BYTES, Beacon, SERVICE, Sighting};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{sleep, timeout};

use crate::bluez::address::uuid;
use crate::bluez::limits::{CALL_TIMEOUT, DISCOVERY_STOP_POLL_INTERVAL, REFUSED_RETRY_DELAY};
use crate::bluez::task_event::TaskEvent;

/// UUID of the Generic Access service, which every device has but none advertises.
const GENERIC_ACCESS: Uuid = Uuid::from_u128(0x00001800_0000_1000_8000_00805f9b34fb);

/// Kind of device that a scan is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ScanTarget {
    /// Other mesh nodes.
    Mesh,
    /// The payee of a payment in progress.
    Payee,
}

/// The requested scan, or `None` to stop. `number` makes a repeated command distinct, which
/// restarts the scan.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ScanCommand {
    pub(crate) number: u64,
    pub(crate) listen: Option<ScanTarget>,
}

pub(crate) async fn run(
    adapter: Adapter,
    mut orders: watch::Receiver<ScanCommand>,
    notes: mpsc::Sender<TaskEvent>,
) {
    let mut own = reopen_adapter(&adapter).await;
    loop {
        let order = *orders.borrow_and_update();
        if let Some(target) = order.listen {
            tokio::select! {
                changed = orders.changed() => match changed {
                    Ok(()) => continue,
                    Err(_) => return,
                },
                () = scan(&own, target, &notes) => {}
            }
            own = reopen_adapter(&adapter).await;
            // The scan stopped unexpectedly. The radio state machine will request the next one.
            sleep(REFUSED_RETRY_DELAY).await;
            if notes.send(TaskEvent::ScanLost).await.is_err() {
                return;
            }
        }
        if orders.changed().await.is_err() {
            return;
        }
    }
}

/// Reopens the adapter on a new D-Bus connection. BlueZ may count a refused discovery as started
/// and reject all later ones as already in progress; a new connection clears that state.
async fn reopen_adapter(adapter: &Adapter) -> Adapter {
    let opening = async { Session::new().await?.adapter(adapter.name()) };
    match timeout(CALL_TIMEOUT, opening).await {
        Ok(Ok(renewed)) => renewed,
        _ => adapter.clone(),
    }
}

/// Scans until BlueZ ends the discovery. Dropping the future stops the scan.
async fn scan(adapter: &Adapter, target: ScanTarget, notes: &mpsc::Sender<TaskEvent>) {
    let (stop, stopped) = oneshot::channel();
    // Spawn a task so that the start is never cancelled halfway: BlueZ would scan for ever and
    // reject our later starts as already in progress.
    let listening =
        tokio::spawn(scan_until_stopped(adapter.clone(), target, notes.clone(), stopped));
    if let Err(error) = listening.await {
        tracing::debug!(%error, "the scan has failed");
    }
    drop(stop);
}

async fn scan_until_stopped(
    adapter: Adapter,
    target: ScanTarget,
    notes: mpsc::Sender<TaskEvent>,
    stopped: oneshot::Receiver<()>,
) {
    // A UUID filter would miss mesh nodes, whose service UUID appears only in their service data.
    let transport = DiscoveryTransport::Le;
    let filter = DiscoveryFilter { transport, duplicate_data: true, ..Default::default() };
    let starting = async {
        // The previous discovery stops shortly after being dropped. Wait for that, so that the scan
        // really restarts.
        while let Err(error) = adapter.set_discovery_filter(filter.clone()).await {
            if error.kind != ErrorKind::DiscoveryActive {
                return Err(error);
            }
            sleep(DISCOVERY_STOP_POLL_INTERVAL).await;
        }
        adapter.discover_devices_with_changes().await
    };
    // No timeout is needed, because D-Bus itself times out on a hung daemon.
    let mut seen = match starting.await {
        Ok(seen) => Box::pin(seen),
        Err(error) => return tracing::debug!(%error, "failed to start scan"),
    };
    tracing::debug!(adapter = adapter.name(), "scanning");
    let seeing = report_sightings(&adapter, target, &mut seen, &notes);
    tokio::select! {
        () = seeing => {}
        // The stop signal is the sender being dropped.
        _ = stopped => {}
    }
}

async fn report_sightings(
    adapter: &Adapter,
    target: ScanTarget,
    seen: &mut (impl Stream<Item = AdapterEvent> + Unpin),
    notes: &mpsc::Sender<TaskEvent>,
) {
    while let Some(event) = seen.next().await {
        let AdapterEvent::DeviceAdded(address) = event else { continue };
        let sighting = match timeout(CALL_TIMEOUT, read_sighting(adapter, target, address)).await {
            Ok(Ok(Some(sighting))) => sighting,
            // The device has gone again, or is only a cache entry.
            Ok(_) => continue,
            Err(_) => return,
        };
        let (beacon, services) = (&sighting.beacon, sighting.services.len());
        tracing::trace!(adapter = adapter.name(), %address, ?beacon, services, "seen");
        if notes.send(TaskEvent::Sighted { address, sighting }).await.is_err() {
            return;
        }
    }
}

/// Returns a device's advertised data, or `None` if it is out of range or not usable.
async fn read_sighting(
    adapter: &Adapter,
    target: ScanTarget,
    address: bluer::Address,
) -> Result<Option<Sighting>, bluer::Error> {
    let device = adapter.device(address)?;
    if device.rssi().await?.is_none() || is_non_resolvable(address, device.address_type().await?) {
        return Ok(None);
    }
    let data = device.service_data().await?.unwrap_or_default();
    let mut uuids = device.uuids().await?.unwrap_or_default();
    if has_cached_services(target, &uuids) {
        let used = device.is_connected().await? || device.is_paired().await?;
        if !used && !device.is_trusted().await? {
            // Remove the device so that BlueZ reports its next advertisement.
            adapter.remove_device(address).await?;
            return Ok(None);
        }
        // These UUIDs are cached, not advertised, and would make the device look like a mesh node
        // that advertises no beacon data.
        uuids.clear();
    }
    Ok(Some(sighting(&data, &uuids)).filter(|seen| *seen != Sighting::default()))
}

/// Returns whether the address is a non-resolvable random one (top two bits zero). The kernel uses
/// these for non-connectable advertisements, which a peripheral sends after a disconnection until
/// it re-advertises.
fn is_non_resolvable(address: bluer::Address, kind: AddressType) -> bool {
    kind == AddressType::LeRandom && address.0[0] >> 6 == 0
}

/// Returns whether `uuids` are a possible node's services that BlueZ cached from an earlier
/// connection, rather than advertised ones.
///
/// BlueZ reports only one of the two, so the cache hides the session UUID of a payee that was once
/// a peer. The payee's service may have been unregistered at that time, so a payee scan treats
/// every previously connected device as a candidate.
fn has_cached_services(target: ScanTarget, uuids: &HashSet<Uuid>) -> bool {
    uuids.contains(&GENERIC_ACCESS)
        && (target == ScanTarget::Payee || uuids.contains(&uuid(SERVICE)))
}

/// Converts BlueZ's advertisement fields to a `Sighting`, the decoded form of an advertisement.
fn sighting(data: &HashMap<Uuid, Vec<u8>>, uuids: &HashSet<Uuid>) -> Sighting {
    let bytes = data.get(&uuid(SERVICE)).map(Vec::as_slice).unwrap_or_default();
    let bytes: Option<&[u8; BEACON_BYTES]> = bytes.try_into().ok();
    let services = uuids.iter().map(|uuid| uuid.into_bytes()).collect();
    Sighting { beacon: bytes.map(Beacon::decode), services }
}

#[cfg(test)]
mod tests {
    use hundi_transports::ble::advertisement::{Advertisement, decode};

    use super::*;

    #[test]
    fn bluez_scan_result_decodes_same_as_raw_advertisement() {
        let beacon = Beacon { fingerprint: [1; 6], id: [2; 4] };
        let data = HashMap::from([(uuid(SERVICE), beacon.encode().to_vec())]);
        let mesh = decode(&Advertisement::Mesh(beacon).encode());
        assert_eq!(sighting(&data, &HashSet::new()), mesh);
        let uuids = HashSet::from([uuid([7; 16])]);
        let payee = decode(&Advertisement::Payee([7; 16]).encode());
        assert_eq!(sighting(&HashMap::new(), &uuids), payee);
    }

    #[test]
    fn cached_service_uuids_are_distinguished_from_advertised_ones() {
        let advertised = HashSet::from([uuid(SERVICE)]);
        let whom = [ScanTarget::Mesh, ScanTarget::Payee];
        let of = |uuids: &HashSet<Uuid>| whom.map(|whom| has_cached_services(whom, uuids));
        assert_eq!(of(&advertised), [false, false], "a node whose system has no service data");
        assert_eq!(of(&HashSet::from([uuid(SERVICE), GENERIC_ACCESS])), [true, true]);
        assert_eq!(of(&HashSet::from([GENERIC_ACCESS])), [false, true], "perhaps one of ours");
    }

    #[test]
    fn top_bits_identify_non_resolvable_address() {
        let of = |first, kind| is_non_resolvable(bluer::Address([first, 1, 2, 3, 4, 5]), kind);
        assert!(of(0x3b, AddressType::LeRandom));
        assert!(!of(0x7b, AddressType::LeRandom) && !of(0xfb, AddressType::LeRandom));
        assert!(!of(0x00, AddressType::LePublic));
    }

    #[test]
    fn foreign_or_wrong_length_service_data_is_ignored() {
        for data in [(uuid([9; 16]), vec![0; 10]), (uuid(SERVICE), vec![0; 9])] {
            let seen = sighting(&HashMap::from([data]), &HashSet::new());
            assert_eq!(seen, Sighting::default());
        }
    }
}
