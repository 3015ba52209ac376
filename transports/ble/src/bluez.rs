//! Driver for Linux, using BlueZ.
//!
//! An owner task executes the radio's outputs with bluer and feeds the results back. A supervisor
//! task opens the adapter and reopens it if the adapter or daemon disappears. Both tasks run on a
//! dedicated thread.

use std::thread;

use tokio::runtime;
use tokio::sync::mpsc;
use tokio::time::sleep;

use crate::bluez::limits::{TASK_EVENTS_WINDOW, UNREGISTER_DELAY};
use crate::bluez::owner::Owner;
use crate::config::Config;
use crate::handle::{Events, Handle};
use crate::pump::Pump;
use crate::start::StartError;

mod address;
mod advertiser;
mod advertising_interval;
mod backoff;
mod bearer;
mod bus;
mod client;
mod error;
mod limits;
mod owner;
mod scanner;
mod server;
mod station;
mod supervisor;
mod task_event;

pub(crate) fn start(config: Config) -> Result<(Handle, Events), StartError> {
    let (pump, handle, events) = Pump::new(0, config.radio.clone(), crate::pump::entropy()?);
    let (notes, notes_receiver) = mpsc::channel(TASK_EVENTS_WINDOW);
    // Use a single thread: a libdbus call may read incoming messages while it writes, and a
    // dispatch task on another thread would miss a reply that was read that way.
    let runtime = runtime::Builder::new_current_thread().enable_all().build()?;
    // Keeps the event stream open until the driver has unregistered from BlueZ.
    let last = pump.events.clone();
    let owner = Owner::new(config.clone(), pump, notes.clone());
    let work = async move {
        let keeper = tokio::spawn(supervisor::run(config, notes));
        owner.run(notes_receiver).await;
        keeper.abort();
        sleep(UNREGISTER_DELAY).await;
        drop(last);
    };
    thread::Builder::new().name("ble".to_owned()).spawn(move || runtime.block_on(work))?;
    Ok((handle, events))
}
