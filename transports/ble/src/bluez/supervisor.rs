//! Adapter supervision: opens the adapter, reports its loss and retries, backing off while the
//! error stays the same.

use tokio::sync::mpsc;
use tokio::time::sleep;

use crate::bluez::advertising_interval;
use crate::bluez::backoff::Backoff;
use crate::bluez::limits::{RETRY_MS, RETRY_MS_MAX};
use crate::bluez::station::Station;
use crate::bluez::task_event::TaskEvent;
use crate::config::Config;

pub(crate) async fn run(config: Config, notes: mpsc::Sender<TaskEvent>) {
    let mut backoff = Backoff::new(RETRY_MS, RETRY_MS_MAX);
    let mut last = None;
    let mut warned = false;
    loop {
        let error = match Station::open(&config, &notes).await {
            Ok((station, watch)) => {
                let adapter = station.adapter.clone();
                if notes.send(TaskEvent::On(Box::new(station))).await.is_err() {
                    return;
                }
                if !warned && advertising_interval::is_slow(&adapter).await {
                    tracing::warn!("{}", advertising_interval::ADVICE);
                    warned = true;
                }
                watch.lost().await
            }
            Err(error) => error,
        };
        // A different error suggests that the user is fixing the problem, so retry soon.
        if last.as_ref() != Some(&error) {
            backoff.reset();
        }
        last = Some(error.clone());
        if notes.send(TaskEvent::Off(error)).await.is_err() {
            return;
        }
        sleep(backoff.next()).await;
    }
}
