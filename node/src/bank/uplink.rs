//! Keeps a WebSocket link to the bank or a village hub (a local relay) open while it is needed,
//! reconnecting with backoff.

use super::data_plan::{Connectivity, Schedule};
use super::time_jumps::{Health, LastFrame};
use super::{BankClient, Membership, SIGNALS};
use crate::daemon::{Daemon, Remote};
use futures::StreamExt;
use futures::future::OptionFuture;
use hundi_service::village_box;
use std::future::ready;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

const RETRY_MIN: Duration = Duration::from_millis(500);
const RETRY_MAX: Duration = Duration::from_secs(10);
/// Maximum backoff on a metered network while no user is waiting, since each attempt costs data.
const METERED_RETRY_MAX: Duration = Duration::from_secs(120);
/// Time awake within which a link must answer the keep-alive that follows sleep.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);

/// Controls the task of one link. Dropping it closes the link.
pub(super) struct Uplink {
    control: watch::Sender<()>,
    status: Arc<LinkStatus>,
}

#[derive(Default)]
struct LinkStatus {
    is_resting: AtomicBool,
    /// Whether this is the first connection since the link was closed as idle. Cleared when it ends
    /// or fails.
    is_waking: AtomicBool,
    /// Whether a connection is being made or is up.
    is_active: AtomicBool,
    last_frame: LastFrame,
}

impl Uplink {
    pub(super) fn start(
        daemon: Daemon,
        membership: Arc<Membership>,
        connectivity: Arc<Connectivity>,
        remote: Remote,
    ) -> Self {
        let ((control, signal), rest) = (watch::channel(()), Arc::default());
        tokio::spawn(run(daemon, membership, connectivity, remote, signal, Arc::clone(&rest)));
        Self { control, status: rest }
    }

    /// Whether the link is closed to save data, and not because of a failure.
    pub(super) fn is_resting(&self) -> bool {
        self.status.is_resting.load(Ordering::Relaxed)
    }

    pub(super) fn is_waking(&self) -> bool {
        self.status.is_waking.load(Ordering::Relaxed)
    }

    pub(super) fn is_active(&self) -> bool {
        self.status.is_active.load(Ordering::Relaxed)
    }

    /// Replaces the connection unless it has survived sleep. Returns whether it did so at once.
    pub(super) fn resume(&self) -> bool {
        let health = self.status.last_frame.health(LastFrame::now_s());
        let is_dead = !self.is_active() || health == Health::Dead;
        if is_dead {
            self.reconnect();
        } else if health == Health::Unknown {
            let (control, status) = (self.control.clone(), Arc::clone(&self.status));
            let heard = status.last_frame.at_s();
            tokio::spawn(async move {
                tokio::time::sleep(PROBE_TIMEOUT).await;
                if status.last_frame.at_s() == heard {
                    control.send_replace(());
                }
            });
        }
        is_dead
    }

    /// Abandons the current connection or backoff, and connects at once if the link is needed.
    pub(super) fn reconnect(&self) {
        self.control.send_replace(());
    }
}

async fn run(
    daemon: Daemon,
    membership: Arc<Membership>,
    connectivity: Arc<Connectivity>,
    remote: Remote,
    mut signal: watch::Receiver<()>,
    status: Arc<LinkStatus>,
) {
    let client = match &remote {
        Remote::Bank => membership.client.clone(),
        Remote::Box(name) => {
            BankClient::new(format!("http://{}:{}", name.host(), village_box::PORT))
        }
    };
    let (mut retry, mut last_failure) = (RETRY_MIN, String::new());
    // Only the bank link follows the data-saving schedule; a hub is on the free local network.
    let mut schedule = (remote == Remote::Bank).then(|| Schedule::new(&daemon, &connectivity));
    loop {
        if let Some(schedule) = &mut schedule {
            tokio::select! {
                () = schedule.needed() => {}
                () = async { while signal.changed().await.is_ok() {} } => return,
            }
        }
        status.is_waking.store(status.is_resting.swap(false, Ordering::Relaxed), Ordering::Relaxed);
        status.is_active.store(true, Ordering::Relaxed);
        // Use a clone of the receiver, so that the same signal also ends the backoff below.
        let mut interrupt = signal.clone();
        let open = async {
            // Sync the clock first: if it were days ahead, the first sync session would treat the
            // offline limit as expired and end it.
            if remote == Remote::Bank {
                membership.sync_clock().await?;
            }
            let is_sleeper = remote == Remote::Bank && connectivity.state().sleeps_connected();
            let query = is_sleeper.then(|| membership.sign(Some(SIGNALS.to_owned())));
            client.open_link(query).await.map(|socket| (socket, is_sleeper))
        };
        tokio::select! {
            _ = interrupt.changed() => {}
            opened = open => match opened {
                Ok((socket, is_sleeper)) => {
                    last_failure.clear();
                    let since = Instant::now();
                    status.last_frame.opened(LastFrame::now_s(), is_sleeper);
                    let socket = socket.filter(|frame| {
                        status.last_frame.received(LastFrame::now_s());
                        let is_signal = is_sleeper && frame.is_empty();
                        if is_signal {
                            connectivity.signal.notify_one();
                        }
                        ready(!is_signal)
                    });
                    let end = async {
                        let idle = OptionFuture::from(schedule.as_mut().map(Schedule::idle));
                        tokio::select! {
                            _ = interrupt.changed() => {}
                            Some(()) = idle => {}
                        }
                    };
                    daemon.run_uplink(Box::pin(socket.take_until(end)), remote.clone()).await;
                    if schedule.as_ref().is_some_and(Schedule::is_resting) {
                        status.is_resting.store(true, Ordering::Relaxed);
                        status.is_active.store(false, Ordering::Relaxed);
                        retry = RETRY_MIN;
                        continue;
                    }
                    if since.elapsed() > RETRY_MAX {
                        retry = RETRY_MIN;
                    }
                }
                Err(problem) if problem.detail == last_failure => {}
                Err(problem) => {
                    tracing::warn!("{}", problem.detail);
                    last_failure = problem.detail;
                }
            },
        }
        status.is_waking.store(false, Ordering::Relaxed);
        status.is_active.store(false, Ordering::Relaxed);
        retry = match timeout(retry, signal.changed()).await {
            Ok(Ok(())) => RETRY_MIN,
            Ok(Err(_dropped)) => return,
            Err(_elapsed) if connectivity.state().keeps_link_open() => (retry * 2).min(RETRY_MAX),
            Err(_elapsed) => (retry * 2).min(METERED_RETRY_MAX),
        };
    }
}
