//! Detection of BlueZ restarts through its D-Bus name owner, which bluer does not expose.
//!
//! A killed daemon sends no notification, and a restarted one looks the same but has lost all
//! registrations. Its unique bus name changes, however.

use std::sync::Arc;
use std::time::Duration;

use dbus::nonblock::{Proxy, SyncConnection};
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::bluez::error::of_dbus;
use crate::bluez::limits::CALL_TIMEOUT;
use crate::error::AdapterError;

const BUS: &str = "org.freedesktop.DBus";

/// A connection to the system bus.
pub(crate) struct Bus {
    connection: Arc<SyncConnection>,
    reader: JoinHandle<()>,
}

impl Bus {
    pub(crate) async fn open() -> Result<Self, AdapterError> {
        // Connecting blocks until the bus replies, or for half a minute if it hangs.
        let opening = tokio::task::spawn_blocking(dbus_tokio::connection::new_system_sync);
        let no_bus = |reason: String| AdapterError::NoBus { reason };
        let opened = opening.await.map_err(|error| no_bus(error.to_string()))?;
        let (resource, connection) = opened.map_err(|error| no_bus(error.to_string()))?;
        let reader = tokio::spawn(async move {
            let lost = resource.await;
            tracing::debug!(%lost, "D-Bus connection lost");
        });
        Ok(Bus { connection, reader })
    }

    /// Returns the unique bus name of the running BlueZ daemon.
    pub(crate) async fn daemon(&self) -> Result<String, AdapterError> {
        let proxy = Proxy::new(BUS, "/org/freedesktop/DBus", CALL_TIMEOUT, self.connection.clone());
        let call = proxy.method_call(BUS, "GetNameOwner", ("org.bluez",));
        // The D-Bus timeout never fires once the reader task has exited.
        let answer = timeout(CALL_TIMEOUT + Duration::from_secs(1), call).await;
        let answer: Result<(String,), dbus::Error> = answer.map_err(|_| AdapterError::NoAnswer)?;
        answer.map(|(owner,)| owner).map_err(|error| {
            of_dbus(error.name().unwrap_or_default(), error.message().unwrap_or_default().into())
        })
    }
}

impl Drop for Bus {
    fn drop(&mut self) {
        self.reader.abort();
    }
}
