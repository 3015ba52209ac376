//! Advertising task, which keeps the most recently requested advertisement active.

use bluer::Adapter;
use bluer::adv::{self, AdvertisementHandle};
use hundi_transports::ble::advertisement::{SERVICE, decode};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::bluez::address::uuid;
use crate::bluez::limits::{
    CALL_TIMEOUT, FAST_INTERVAL, FAST_RENEWAL_INTERVAL, REFUSED_RETRY_DELAY, RENEWAL_INTERVAL,
    SLOW_INTERVAL, WITHDRAWAL_POLL_INTERVAL, WITHDRAWAL_TIMEOUT,
};

const NOT_FOUND: &str = "BlueZ is not advertising this device, so peers cannot find it: if this \
    persists, restart the bluetooth service";

/// The requested advertisement, or `None` to stop. `number` makes a repeated command distinct, so
/// that advertising restarts after a connection has stopped it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct AdvertiseCommand {
    pub(crate) number: u64,
    pub(crate) shown: Option<AdvertisedData>,
}

/// An encoded advertisement, and whether to use the fast interval because a payer is expected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct AdvertisedData {
    pub(crate) bytes: Vec<u8>,
    pub(crate) fast: bool,
}

/// Executes advertising commands until their sender is dropped, then unregisters the advertisement.
///
/// Do not abort this task: if the owner of an advertisement exits during registration, BlueZ leaks
/// one of its five advertising slots.
pub(crate) async fn run(adapter: Adapter, mut orders: watch::Receiver<AdvertiseCommand>) {
    let mut on_air = None;
    let mut warned = false;
    loop {
        let order = orders.borrow_and_update().clone();
        if let Some(old) = on_air.take() {
            withdraw(&adapter, old).await;
        }
        let mut again = None;
        if let Some(shown) = order.shown {
            let fast = shown.fast;
            again = Some(if fast { FAST_RENEWAL_INTERVAL } else { RENEWAL_INTERVAL });
            match register_advertisement(&adapter, &shown).await {
                Ok(handle) => {
                    tracing::debug!(adapter = adapter.name(), fast, "advertising");
                    (on_air, warned) = (Some(handle), false);
                }
                Err(error) => {
                    again = Some(REFUSED_RETRY_DELAY);
                    if !std::mem::replace(&mut warned, true) {
                        tracing::warn!(%error, "{NOT_FOUND}");
                    }
                }
            }
        }
        tokio::select! {
            changed = orders.changed() => if changed.is_err() { break },
            () = sleep(again.unwrap_or_default()), if again.is_some() => {}
        }
    }
    if let Some(old) = on_air {
        withdraw(&adapter, old).await;
    }
}

/// Unregisters the advertisement and waits until BlueZ has freed its slot.
///
/// BlueZ has few slots and numbers them. After a disconnection, the kernel resumes the slot that
/// was active when the connection began. If the slot has changed by then, the advertisement is not
/// connectable.
async fn withdraw(adapter: &Adapter, old: AdvertisementHandle) {
    let places = || timeout(CALL_TIMEOUT, adapter.active_advertising_instances());
    let before = places().await;
    drop(old);
    let Ok(Ok(before)) = before else { return };
    let withdrawn = async {
        while matches!(places().await, Ok(Ok(now)) if now >= before && now > 0) {
            sleep(WITHDRAWAL_POLL_INTERVAL).await;
        }
    };
    // The wait can time out if another program takes a slot in the meantime.
    let _ = timeout(WITHDRAWAL_TIMEOUT, withdrawn).await;
}

/// Registers the advertisement, retrying without intervals if BlueZ rejects it. Needs no timeout,
/// because D-Bus itself times out on a hung daemon.
async fn register_advertisement(
    adapter: &Adapter,
    shown: &AdvertisedData,
) -> bluer::Result<AdvertisementHandle> {
    match adapter.advertise(advertisement(shown, true)).await {
        Ok(handle) => Ok(handle),
        Err(error) => {
            tracing::debug!(%error, "failed to advertise with a custom interval");
            adapter.advertise(advertisement(shown, false)).await
        }
    }
}

/// Converts an encoded advertisement to BlueZ's representation.
fn advertisement(shown: &AdvertisedData, with_interval: bool) -> adv::Advertisement {
    let of = decode(&shown.bytes);
    let beacon = of.beacon.map(|beacon| (uuid(SERVICE), beacon.encode().to_vec()));
    let (shortest, longest) = if shown.fast { FAST_INTERVAL } else { SLOW_INTERVAL };
    adv::Advertisement {
        advertisement_type: adv::Type::Peripheral,
        service_uuids: of.services.into_iter().map(uuid).collect(),
        service_data: beacon.into_iter().collect(),
        // Makes BlueZ add the flags that `docs/protocol/ble.md` specifies.
        discoverable: Some(true),
        min_interval: with_interval.then_some(shortest),
        max_interval: with_interval.then_some(longest),
        ..Default::default()
    }
}

#[cfg(test)]
mod tests {
    use hundi_transports::ble::advertisement::{Advertisement, Beacon};

    use super::*;

    #[test]
    fn advertisement_bytes_map_to_bluez_fields() {
        let beacon = Beacon { fingerprint: [1; 6], id: [2; 4] };
        let bytes = Advertisement::Mesh(beacon).encode();
        let mesh = advertisement(&AdvertisedData { bytes, fast: false }, true);
        assert_eq!(mesh.service_data[&uuid(SERVICE)], [1, 1, 1, 1, 1, 1, 2, 2, 2, 2]);
        assert!(mesh.service_uuids.is_empty() && mesh.local_name.is_none());
        assert_eq!(
            (mesh.min_interval, mesh.max_interval),
            (Some(SLOW_INTERVAL.0), Some(SLOW_INTERVAL.1))
        );
        let bytes = Advertisement::Payee([7; 16]).encode();
        let payee = advertisement(&AdvertisedData { bytes, fast: true }, false);
        assert!(payee.service_uuids.contains(&uuid([7; 16])) && payee.service_data.is_empty());
        assert_eq!((payee.discoverable, payee.min_interval), (Some(true), None));
    }
}
