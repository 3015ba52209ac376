//! GATT server: handles reads and writes from centrals and sends notifications.
//!
//! Requests are handled individually because each identifies its central, whereas BlueZ's stream
//! interface mixes them. BlueZ sends every notification to all subscribed centrals, so a tag in the
//! payload identifies the recipient.

use std::num::NonZeroU16;

use bluer::gatt::local::{
    Application, Characteristic, CharacteristicNotifier, CharacteristicNotify,
    CharacteristicNotifyMethod, CharacteristicRead, CharacteristicWrite, CharacteristicWriteMethod,
    LinkType, ReqError, Service,
};
use bluer::{Adapter, Address};
use futures::FutureExt;
use hundi_transports::ble::advertisement::{INFO, NOTIFY, SERVICE, WRITE};
use hundi_transports::ble::info::INFO_BYTES;
use hundi_transports::ble::radio::ConnectionId;
use tokio::sync::{mpsc, watch};

use crate::bluez::address::uuid;
use crate::bluez::client;
use crate::bluez::limits::{HANDLE_MIN, HANDLE_RANGES, HANDLE_STRIDE, NOTIFICATION_HEADER_BYTES};
use crate::bluez::task_event::TaskEvent;
use crate::limits::VALUE_BYTES_MAX;

/// A GATT notification and its destination connection.
pub(crate) type Notification = (ConnectionId, Vec<u8>);

/// Picks a random GATT handle for the service, so that it differs between starts.
///
/// BlueZ orders the characteristics as D-Bus happens to list them. A central that cached the
/// service from an earlier start, as BlueZ always does, rediscovers them only if the handles have
/// changed. Otherwise it would read and write the wrong ones.
pub(crate) fn fresh_handle(entropy: u16) -> NonZeroU16 {
    NonZeroU16::MIN.saturating_add(HANDLE_MIN - 1 + entropy % HANDLE_RANGES * HANDLE_STRIDE)
}

/// Builds the GATT service to register with BlueZ, at `handle` or, if that is `None`, at any free
/// handle.
pub(crate) fn application(
    handle: Option<NonZeroU16>,
    notes: mpsc::Sender<TaskEvent>,
    info: watch::Receiver<[u8; INFO_BYTES]>,
    subscribed: mpsc::Sender<CharacteristicNotifier>,
) -> Application {
    let characteristics = vec![
        write_characteristic(notes),
        notify_characteristic(subscribed),
        info_characteristic(info),
    ];
    let service = Service {
        uuid: uuid(SERVICE),
        handle,
        primary: true,
        characteristics,
        ..Default::default()
    };
    Application { services: vec![service], ..Default::default() }
}

fn write_characteristic(notes: mpsc::Sender<TaskEvent>) -> Characteristic {
    let method = CharacteristicWriteMethod::Fun(Box::new(move |bytes, request| {
        let notes = notes.clone();
        async move {
            if request.offset != 0 || request.link == Some(LinkType::BrEdr) {
                return Err(ReqError::NotSupported);
            }
            let (address, mtu) = (request.device_address, request.mtu);
            // Drop the value if the queue is full; the link retransmits it.
            let _ = notes.try_send(TaskEvent::Wrote { address, mtu, bytes });
            Ok(())
        }
        .boxed()
    }));
    let write = CharacteristicWrite { write_without_response: true, method, ..Default::default() };
    Characteristic { uuid: uuid(WRITE), write: Some(write), ..Default::default() }
}

fn notify_characteristic(subscribed: mpsc::Sender<CharacteristicNotifier>) -> Characteristic {
    let method = CharacteristicNotifyMethod::Fun(Box::new(move |notifier| {
        let subscribed = subscribed.clone();
        async move {
            // Sending fails only if the adapter has been closed.
            let _ = subscribed.send(notifier).await;
        }
        .boxed()
    }));
    let notify = CharacteristicNotify { notify: true, method, ..Default::default() };
    Characteristic { uuid: uuid(NOTIFY), notify: Some(notify), ..Default::default() }
}

fn info_characteristic(info: watch::Receiver<[u8; INFO_BYTES]>) -> Characteristic {
    let fun = Box::new(move |request: bluer::gatt::local::CharacteristicReadRequest| {
        let value = *info.borrow();
        let rest = value.get(usize::from(request.offset)..).map(<[u8]>::to_vec);
        async move { rest.ok_or(ReqError::InvalidOffset) }.boxed()
    });
    let read = CharacteristicRead { read: true, fun, ..Default::default() };
    Characteristic { uuid: uuid(INFO), read: Some(read), ..Default::default() }
}

/// Sends notifications in order. BlueZ supplies a notifier when the first central subscribes;
/// earlier notifications are dropped, and the link retransmits them.
pub(crate) async fn notify(
    mut subscriptions: mpsc::Receiver<CharacteristicNotifier>,
    mut notifications: mpsc::Receiver<Notification>,
    notes: mpsc::Sender<TaskEvent>,
) {
    let mut notifier: Option<CharacteristicNotifier> = None;
    loop {
        tokio::select! {
            Some(newer) = subscriptions.recv() => notifier = Some(newer),
            notification = notifications.recv() => {
                let Some((connection, value)) = notification else { return };
                if let Some(notifier) = &mut notifier
                    && let Err(error) = notifier.notify(value).await
                {
                    tracing::debug!(%error, "failed to send notification");
                }
                if notes.send(TaskEvent::Sent { connection }).await.is_err() {
                    return;
                }
            }
        }
    }
}

/// Waits until a central disconnects, then reports it to the driver's event loop.
pub(crate) async fn watch_central(
    adapter: Adapter,
    address: Address,
    connection: ConnectionId,
    notes: mpsc::Sender<TaskEvent>,
) {
    let watching = async { client::until_connected(&adapter.device(address)?, false).await };
    if let Err(error) = watching.await {
        tracing::debug!(%error, "failed to monitor central");
    }
    let _ = notes.send(TaskEvent::Gone { connection }).await;
}

/// Returns the maximum notification size for an ATT MTU, in bytes.
pub(crate) fn bytes_max(mtu: u16) -> usize {
    usize::from(mtu).saturating_sub(NOTIFICATION_HEADER_BYTES).min(VALUE_BYTES_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gatt_notification_fits_mtu_and_attribute_size_limit() {
        assert_eq!([23, 185, 247, 517, 0].map(bytes_max), [18, 180, 242, 512, 0]);
    }

    #[test]
    fn gatt_handle_ranges_do_not_overlap() {
        let handles: Vec<u16> =
            (0..HANDLE_RANGES).map(|entropy| fresh_handle(entropy).get()).collect();
        assert_eq!((handles[0], fresh_handle(HANDLE_RANGES).get()), (HANDLE_MIN, HANDLE_MIN));
        // One handle for the service, two for each of three characteristics, and one for a
        // descriptor.
        assert!(handles.windows(2).all(|pair| pair[1] - pair[0] >= 8));
        assert!(handles.iter().all(|handle| handle + HANDLE_STRIDE <= 1_024));
    }

    #[test]
    fn gatt_service_matches_specification() {
        let (notes, _) = mpsc::channel(1);
        let (_, info) = watch::channel([0; INFO_BYTES]);
        let (subscribed, _) = mpsc::channel(1);
        let application = application(Some(fresh_handle(7)), notes, info, subscribed);
        let [service] = &application.services[..] else { panic!() };
        assert!(service.primary);
        let [write, notify, info] = &service.characteristics[..] else { panic!() };
        assert_eq!([write.uuid, notify.uuid, info.uuid], [WRITE, NOTIFY, INFO].map(uuid));
        let writes = write.write.as_ref().unwrap();
        assert!(writes.write_without_response && !writes.write && !writes.encrypt_write);
        assert!(notify.notify.as_ref().unwrap().notify && write.read.is_none());
        let reads = info.read.as_ref().unwrap();
        assert!(reads.read && !reads.encrypt_read && info.write.is_none());
    }
}
