//! Keeps a WebSocket link to the bank or a village hub (a local relay) open while it is needed,
//! reconnecting with backoff.

use super::data_plan::{Connectivity, Schedule};
use super::time_jumps::LastFrame;
use super::{BankClient, Membership};
use crate::daemon::{Daemon, Remote};
use futures::StreamExt;
use futures::future::OptionFuture;
use hundi_service::village_box;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

const RETRY_MIN: Duration = Duration::from_millis(500);
const RETRY_MAX: Duration = Duration::from_secs(10);
/// Maximum backoff on a metered network while no user is waiting, since each attempt costs data.
const METERED_RETRY_MAX: Duration = Duration::from_secs(120);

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

    pub(super) fn is_healthy(&self) -> bool {
        self.is_active() && self.status.last_frame.is_recent(LastFrame::now_s())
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
            client.open_link().await
        };
        tokio::select! {
            _ = interrupt.changed() => {}
            opened = open => match opened {
                Ok(socket) => {
                    last_failure.clear();
                    let (since, heard) = (Instant::now(), Arc::clone(&status));
                    status.last_frame.opened(LastFrame::now_s());
                    let socket = socket.inspect(move |_| heard.last_frame.received(LastFrame::now_s()));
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
