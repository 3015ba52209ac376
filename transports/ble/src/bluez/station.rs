//! Open adapter state: its BlueZ registrations and the tasks that serve them. Dropping it releases
//! both.

use std::fmt;
use std::time::Duration;

use bluer::gatt::local::{ApplicationHandle, CharacteristicNotifier};
use bluer::l2cap::{SeqPacketListener, Socket, SocketAddr};
use bluer::{Adapter, AdapterEvent, AdapterProperty, Session};
use futures::StreamExt;
use hundi_transports::ble::advertisement::Beacon;
use hundi_transports::ble::info::{INFO_BYTES, Info};
use tokio::sync::{mpsc, watch};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{sleep, timeout};

use crate::bluez::bearer::Bearer;
use crate::bluez::bus::Bus;
use crate::bluez::limits::{
    BACKLOG, CALL_TIMEOUT, NOTIFICATIONS_WINDOW, REFUSED_RETRY_DELAY, WATCH_INTERVAL,
};
use crate::bluez::server::{self, Notification};
use crate::bluez::task_event::TaskEvent;
use crate::bluez::{advertiser, scanner};
use crate::config::Config;
use crate::error::AdapterError;
use crate::limits::UNIT_BYTES_MAX;

/// An open adapter with its BlueZ registrations and background tasks.
pub(crate) struct Station {
    pub(crate) adapter: Adapter,
    /// PSM of the local L2CAP listener, if there is one.
    pub(crate) psm: Option<u16>,
    pub(crate) advertising: watch::Sender<advertiser::AdvertiseCommand>,
    pub(crate) scanning: watch::Sender<scanner::ScanCommand>,
    pub(crate) notifications: mpsc::Sender<Notification>,
    info: watch::Sender<[u8; INFO_BYTES]>,
    advertiser: JoinHandle<()>,
    _application: ApplicationHandle,
    _tasks: JoinSet<()>,
}

impl fmt::Debug for Station {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Station").field("adapter", &self.adapter.name()).finish()
    }
}

/// Monitor that detects the loss of an open adapter.
pub(crate) struct AdapterMonitor {
    bus: Bus,
    /// The daemon's unique D-Bus name, which changes when it restarts.
    daemon: String,
    adapter: Adapter,
}

impl Station {
    /// Opens the configured adapter, registers the GATT service and starts the background tasks.
    pub(crate) async fn open(
        config: &Config,
        notes: &mpsc::Sender<TaskEvent>,
    ) -> Result<(Self, AdapterMonitor), AdapterError> {
        let bus = Bus::open().await?;
        let daemon = bus.daemon().await?;
        let adapter = find_adapter(config).await?;
        let name = adapter.name().to_owned();
        if !call(&name, adapter.is_powered()).await? {
            if !config.power_on {
                return Err(AdapterError::PoweredOff { name });
            }
            call(&name, adapter.set_powered(true)).await?;
        }
        let mut tasks = JoinSet::new();
        let listener = match config.channels {
            true => listen(&adapter).await.inspect_err(|error| {
                tracing::warn!(%error, "no L2CAP channel; everything goes over GATT");
            }),
            false => Err(std::io::ErrorKind::Unsupported.into()),
        };
        let psm = listener.as_ref().ok().map(|(_, psm)| *psm);
        if let Ok((listener, _)) = listener {
            tasks.spawn(accept(listener, notes.clone()));
        }
        let (info, info_receiver) = watch::channel(info(psm, None));
        let (subscribed, subscriptions) = mpsc::channel(1);
        let application = serve(&adapter, notes, info_receiver, subscribed).await?;
        let (notifications, to_notify) = mpsc::channel(NOTIFICATIONS_WINDOW);
        tasks.spawn(server::notify(subscriptions, to_notify, notes.clone()));
        let (advertising, orders) = watch::channel(advertiser::AdvertiseCommand::default());
        let advertiser = tokio::spawn(advertiser::run(adapter.clone(), orders));
        let (scanning, orders) = watch::channel(scanner::ScanCommand::default());
        tasks.spawn(scanner::run(adapter.clone(), orders, notes.clone()));
        let watch = AdapterMonitor { bus, daemon, adapter: adapter.clone() };
        let (_application, _tasks) = (application, tasks);
        let station = Station {
            adapter,
            psm,
            advertising,
            scanning,
            notifications,
            info,
            advertiser,
            _application,
            _tasks,
        };
        Ok((station, watch))
    }

    /// Stops advertising and waits until BlueZ has unregistered the advertisement.
    pub(crate) async fn close(self) {
        drop(self.advertising);
        // Do not wait for a hung daemon.
        if timeout(CALL_TIMEOUT, self.advertiser).await.is_err() {
            tracing::warn!("BlueZ is not responding and may still advertise this device");
        }
    }

    /// Sets the mesh beacon (node id and state fingerprint) that the INFO characteristic serves.
    pub(crate) fn set_beacon(&self, beacon: Option<Beacon>) {
        let value = info(self.psm, beacon);
        self.info.send_if_modified(|shown| core::mem::replace(shown, value) != value);
    }
}

/// Registers the GATT service at a random handle, falling back to any free handle.
async fn serve(
    adapter: &Adapter,
    notes: &mpsc::Sender<TaskEvent>,
    info: watch::Receiver<[u8; INFO_BYTES]>,
    subscribed: mpsc::Sender<CharacteristicNotifier>,
) -> Result<ApplicationHandle, AdapterError> {
    let mut handle = Some(server::fresh_handle(entropy()?));
    loop {
        let service = server::application(handle, notes.clone(), info.clone(), subscribed.clone());
        match call(adapter.name(), adapter.serve_gatt_application(service)).await {
            // Another application may occupy that handle range.
            Err(error) if handle.take().is_some() => tracing::debug!(%error, "anywhere, then"),
            done => return done,
        }
    }
}

fn entropy() -> Result<u16, AdapterError> {
    let mut bytes = [0; 2];
    let failed = |error: getrandom::Error| AdapterError::Failed { reason: error.to_string() };
    getrandom::fill(&mut bytes).map_err(failed)?;
    Ok(u16::from_le_bytes(bytes))
}

fn info(psm: Option<u16>, beacon: Option<Beacon>) -> [u8; INFO_BYTES] {
    Info { psm, unit_bytes_max: UNIT_BYTES_MAX, beacon }.encode()
}

async fn find_adapter(config: &Config) -> Result<Adapter, AdapterError> {
    let wanted = config.adapter.clone();
    let name = wanted.as_deref().unwrap_or("hci0");
    let session = call(name, Session::new()).await?;
    let mut there = call(name, session.adapter_names()).await?;
    there.sort();
    let chosen = choose(wanted.as_deref(), &there).map(str::to_owned);
    let Some(name) = chosen else {
        return Err(AdapterError::NoAdapter { wanted, there });
    };
    session.adapter(&name).map_err(|error| AdapterError::of(&name, &error))
}

/// Returns the requested adapter, or the first one if none was requested.
fn choose<'a>(wanted: Option<&str>, there: &'a [String]) -> Option<&'a str> {
    let mut names = there.iter().map(String::as_str);
    match wanted {
        Some(wanted) => names.find(|name| *name == wanted),
        None => names.next(),
    }
}

/// Awaits a BlueZ call with a timeout and converts its error.
async fn call<T>(
    name: &str,
    calling: impl Future<Output = bluer::Result<T>>,
) -> Result<T, AdapterError> {
    match timeout(CALL_TIMEOUT, calling).await {
        Ok(answer) => answer.map_err(|error| AdapterError::of(name, &error)),
        Err(_) => Err(AdapterError::NoAnswer),
    }
}

async fn listen(adapter: &Adapter) -> std::io::Result<(SeqPacketListener, u16)> {
    let late = |_| std::io::Error::from(std::io::ErrorKind::TimedOut);
    let address = timeout(CALL_TIMEOUT, adapter.address()).await.map_err(late)??;
    let address_type = timeout(CALL_TIMEOUT, adapter.address_type()).await.map_err(late)??;
    let socket = Socket::new_seq_packet()?;
    socket.bind(SocketAddr::new(address, address_type, 0))?;
    socket.set_recv_mtu(UNIT_BYTES_MAX)?;
    let listener = socket.listen(BACKLOG)?;
    let psm = listener.as_ref().local_addr()?.psm;
    Ok((listener, psm))
}

async fn accept(listener: SeqPacketListener, notes: mpsc::Sender<TaskEvent>) {
    loop {
        match listener.accept().await {
            Ok((channel, from)) => {
                let bearer = Bearer::Channel(channel);
                if notes.send(TaskEvent::Accepted { address: from.addr, bearer }).await.is_err() {
                    return;
                }
            }
            Err(error) => {
                // The error may affect one connection or all. The adapter monitor detects adapter
                // loss.
                tracing::debug!(%error, "failed to accept L2CAP channel");
                sleep(REFUSED_RETRY_DELAY).await;
            }
        }
    }
}

impl AdapterMonitor {
    /// Waits until the adapter becomes unusable and returns the reason.
    pub(crate) async fn lost(self) -> AdapterError {
        loop {
            let signalled = async {
                match timeout(CALL_TIMEOUT, self.adapter.events()).await {
                    Ok(Ok(events)) => {
                        let mut events = Box::pin(events);
                        while events.next().await.is_some_and(|event| !is_power_change(&event)) {}
                    }
                    // Without signals, rely on polling.
                    _ => std::future::pending().await,
                }
            };
            // A signal only triggers an early health check. The short sleep limits the rate of
            // checks when signals are frequent.
            tokio::select! {
                () = signalled => sleep(Duration::from_millis(100)).await,
                () = sleep(WATCH_INTERVAL) => {}
            }
            if let Err(error) = self.check_health().await {
                return error;
            }
        }
    }

    async fn check_health(&self) -> Result<(), AdapterError> {
        if self.bus.daemon().await? != self.daemon {
            return Err(AdapterError::DaemonRestarted);
        }
        let name = self.adapter.name();
        match call(name, self.adapter.is_powered()).await {
            Ok(true) => Ok(()),
            Ok(false) => Err(AdapterError::PoweredOff { name: name.to_owned() }),
            // The adapter's D-Bus object existed earlier, so it has been removed.
            Err(AdapterError::NotSupported { name, .. }) => Err(AdapterError::Removed { name }),
            Err(error) => Err(error),
        }
    }
}

/// Returns whether the event reports a change of the adapter's power state.
fn is_power_change(event: &AdapterEvent) -> bool {
    matches!(event, AdapterEvent::PropertyChanged(AdapterProperty::Powered(_)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn named_adapter_is_chosen_or_first_by_default() {
        let there = ["hci0".to_owned(), "hci1".to_owned()];
        assert_eq!(choose(None, &there), Some("hci0"));
        assert_eq!(choose(Some("hci1"), &there), Some("hci1"));
        assert_eq!(choose(Some("hci2"), &there), None);
        assert_eq!(choose(None, &[]), None);
    }
}
