//! Bluetooth support: configuration, adapter state, the session advertised for a payment request,
//! and the task that sends commands to the transport.

use hundi_ledger::id::RequestId;
use hundi_transport_ble as ble;
use hundi_transports::ble::hint::Session;
use hundi_transports::channel::LinkKey;
use thiserror::Error;
use tokio::sync::{mpsc, watch};

/// Duration of a Bluetooth search for the payee, in seconds. After that, the payer must retry the
/// payment to search again.
pub const SEARCH_S: u64 = 30;
/// Capacity of the Bluetooth command queue. Commands come from user actions and are handled
/// immediately, so it can be small.
const COMMANDS_MAX: usize = 64;

/// Bluetooth configuration of a daemon.
#[derive(Clone, Debug, Default)]
pub struct Bluetooth {
    /// The adapter's BlueZ name, such as `hci0`. `None` selects the first adapter.
    pub adapter: Option<String>,
    /// Whether to use only GATT, without L2CAP channels.
    pub gatt_only: bool,
}

/// State of the Bluetooth adapter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Adapter {
    /// The adapter is still being initialised.
    Starting,
    /// The adapter is in use.
    On {
        /// The adapter's name.
        name: String,
        /// Protocol/service multiplexer (PSM) of the adapter's L2CAP channel.
        psm: Option<u16>,
    },
    /// The adapter is unavailable. The transport retries automatically.
    Off(ble::AdapterError),
}

/// Error creating a Bluetooth session for a payment request.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum NoBluetooth {
    /// Bluetooth is disabled on this daemon.
    #[error("this device runs without Bluetooth: start it with `run --ble`")]
    NotStarted,
    /// The adapter is still being initialised.
    #[error("Bluetooth is still starting: try again in a moment")]
    Starting,
    /// No adapter is available.
    #[error(transparent)]
    Off(#[from] ble::AdapterError),
    /// The system's random number generator failed.
    #[error("the system's random source failed")]
    NoRandomness,
}

/// A Bluetooth session for one payment request: its public parameters and the payee's private key.
#[derive(Clone, Debug)]
pub struct Invitation {
    /// The public parameters, passed to the payer in the payment request.
    pub session: Session,
    pub(super) key: LinkKey,
}

impl Invitation {
    /// Creates a session with a random UUID and key on the active adapter.
    pub(super) fn new(adapter: &Adapter) -> Result<Self, NoBluetooth> {
        let psm = match adapter {
            Adapter::Starting => return Err(NoBluetooth::Starting),
            Adapter::On { psm, .. } => *psm,
            Adapter::Off(error) => return Err(error.clone().into()),
        };
        let (mut uuid, mut private) = ([0; 16], [0; 32]);
        getrandom::fill(&mut uuid).map_err(|_| NoBluetooth::NoRandomness)?;
        getrandom::fill(&mut private).map_err(|_| NoBluetooth::NoRandomness)?;
        let key = LinkKey::from_bytes(private);
        Ok(Self { session: Session { uuid, key: key.public(), psm }, key })
    }
}

/// How long advertising continues after a request is paid, in seconds, in case the payer has not
/// received the receipt.
const GRACE_PERIOD_S: u32 = 60;

/// The Bluetooth session being advertised for a payment request.
#[derive(Clone, Debug)]
pub(super) struct AdvertisedSession {
    pub(super) invitation: Invitation,
    pub(super) request: RequestId,
    /// When the request expires, Unix seconds.
    pub(super) expires: u32,
}

impl AdvertisedSession {
    /// Returns whether to keep advertising at `now` (Unix seconds). Once the request no longer
    /// awaits payment (`awaited` is false), the expiry is capped to one grace period.
    pub(super) fn keep_advertising(&mut self, awaited: bool, now: u32) -> bool {
        if !awaited {
            self.expires = self.expires.min(now.saturating_add(GRACE_PERIOD_S));
        }
        now <= self.expires
    }
}

/// A command for the Bluetooth transport.
pub(super) enum BleCommand {
    Invite(Option<Invitation>),
    Approach { session: Session, is_leaving: bool },
    Pay { session: Session, first: Vec<u8> },
}

/// Summary of local state that the transport uses to choose which neighbours to connect to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct SyncSummary {
    /// Digest of the node's stored records.
    pub(super) held: [u8; 32],
    /// Sequence number of this device's newest payment that still awaits the payee's response.
    pub(super) awaits: Option<u32>,
}

/// Channels to the Bluetooth task, and the adapter state published to the daemon.
pub(super) struct BleChannels {
    pub(super) commands: mpsc::Sender<BleCommand>,
    pub(super) summary: watch::Sender<SyncSummary>,
    pub(super) adapter: watch::Sender<Adapter>,
}

/// Starts the Bluetooth transport and the task that forwards commands to it.
pub(super) fn start(
    network: &[u8],
    wanted: Bluetooth,
    radio: Option<ble::hosted::Host>,
) -> Result<(ble::Handle, ble::Events, BleChannels), ble::StartError> {
    let mut config = ble::Config::new(network);
    (config.adapter, config.channels) = (wanted.adapter, !wanted.gatt_only);
    let (handle, events) = match radio {
        Some(host) => ble::hosted::start(config, &host)?,
        None => ble::start(config)?,
    };
    let (commands, inbox) = mpsc::channel(COMMANDS_MAX);
    let (summary, summaries) = watch::channel(SyncSummary::default());
    tokio::spawn(forward_commands(handle.clone(), inbox, summaries));
    Ok((
        handle,
        events,
        BleChannels { commands, summary, adapter: watch::Sender::new(Adapter::Starting) },
    ))
}

/// Forwards commands and summary changes to the transport until the daemon exits, then stops the
/// transport.
async fn forward_commands(
    handle: ble::Handle,
    mut asks: mpsc::Receiver<BleCommand>,
    mut holds: watch::Receiver<SyncSummary>,
) {
    loop {
        let asked = tokio::select! {
            ask = asks.recv() => match ask {
                Some(BleCommand::Invite(invitation)) => {
                    let shown = invitation.map(|shown| (shown.session, shown.key));
                    handle.invite(shown).await
                }
                Some(BleCommand::Approach { session, is_leaving }) => handle.approach(session, if is_leaving { 0 } else { SEARCH_S * 1_000 }).await,
                Some(BleCommand::Pay { session, first }) => {
                    handle.pay(session, first, SEARCH_S * 1_000).await
                }
                None => break,
            },
            Ok(()) = holds.changed() => {
                let SyncSummary { held, awaits } = *holds.borrow_and_update();
                match handle.hold(held).await {
                    Ok(()) => handle.await_answer(awaits).await,
                    stopped => stopped,
                }
            }
        };
        if let Err(error) = asked {
            tracing::debug!(%error, "Bluetooth command failed");
            return;
        }
    }
    handle.stop().await;
}

#[cfg(test)]
mod tests {
    use super::*;

    fn on() -> Adapter {
        Adapter::On { name: "hci0".to_owned(), psm: Some(129) }
    }

    #[test]
    fn advertising_stops_when_request_expires_or_soon_after_payment() {
        let shown = |expires| AdvertisedSession {
            invitation: Invitation::new(&on()).unwrap(),
            request: RequestId([1; 8]),
            expires,
        };
        let mut open = shown(1_000);
        assert!(
            open.keep_advertising(true, 999)
                && open.keep_advertising(true, 1_000)
                && !open.keep_advertising(true, 1_001)
        );
        let mut answered = shown(1_000);
        assert!(answered.keep_advertising(false, 100) && answered.keep_advertising(false, 160));
        assert!(!answered.keep_advertising(false, 161), "asking again does not make it longer");
        let mut late = shown(1_000);
        assert!(
            late.keep_advertising(false, 990) && !late.keep_advertising(false, 1_001),
            "nor than the request"
        );
        assert!(shown(u32::MAX).keep_advertising(false, u32::MAX), "no time overflows");
    }

    #[test]
    fn bluetooth_sessions_are_unique_and_require_adapter() {
        let [one, other] = [(); 2].map(|()| Invitation::new(&on()).unwrap().session);
        assert!(one.uuid != other.uuid && one.key != other.key);
        assert_eq!(one.psm, Some(129));
        assert_eq!(Invitation::new(&Adapter::Starting).unwrap_err(), NoBluetooth::Starting);
        let error = ble::AdapterError::NoDaemon;
        let off = Invitation::new(&Adapter::Off(error.clone())).unwrap_err();
        assert_eq!(off, NoBluetooth::Off(error));
    }
}
