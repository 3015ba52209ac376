//! Bluetooth adapter errors, with suggested fixes. None is fatal: the transport keeps retrying.

use thiserror::Error;

/// Reason why the Bluetooth adapter is unusable. The transport retries automatically.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum AdapterError {
    /// The system D-Bus is unreachable.
    #[error("the system D-Bus cannot be reached ({reason}): start dbus-daemon")]
    NoBus {
        /// The D-Bus error message.
        reason: String,
    },
    /// The BlueZ daemon is not running.
    #[error("bluetoothd is not running: install bluez and start the bluetooth service")]
    NoDaemon,
    /// The BlueZ daemon restarted and lost all registrations.
    #[error("bluetoothd was restarted")]
    DaemonRestarted,
    /// No matching adapter exists.
    #[error("{}", no_adapter(wanted.as_deref(), there))]
    NoAdapter {
        /// Name of the requested adapter, if one was configured.
        wanted: Option<String>,
        /// Names of the available adapters.
        there: Vec<String>,
    },
    /// The adapter was removed while in use.
    #[error("adapter {name} was removed: plug it in again")]
    Removed {
        /// The adapter's name.
        name: String,
    },
    /// The adapter is powered off.
    #[error(
        "adapter {name} is off: run `bluetoothctl power on`; if that fails, `rfkill unblock \
         bluetooth`"
    )]
    PoweredOff {
        /// The adapter's name.
        name: String,
    },
    /// The process lacks permission to use Bluetooth.
    #[error("not permitted to use BlueZ ({reason}): add the user to the group bluetooth")]
    NotPermitted {
        /// The error message from BlueZ, D-Bus or the host application.
        reason: String,
    },
    /// The adapter or BlueZ lacks a required feature.
    #[error(
        "adapter {name} cannot be used ({reason}): it needs Bluetooth 4.0 with LE, and BlueZ 5.50"
    )]
    NotSupported {
        /// The adapter's name.
        name: String,
        /// The error message from BlueZ or the host application.
        reason: String,
    },
    /// A BlueZ call timed out.
    #[error("BlueZ is not responding: if this persists, restart the bluetooth service")]
    NoAnswer,
    /// Any other Bluetooth failure.
    #[error("BlueZ failed: {reason}")]
    Failed {
        /// The underlying error message.
        reason: String,
    },
}

fn no_adapter(wanted: Option<&str>, there: &[String]) -> String {
    match (wanted, there) {
        (None, _) => "no Bluetooth adapter: plug one in, or load its driver".to_owned(),
        (Some(wanted), []) => format!("no Bluetooth adapter {wanted}, nor any other: plug it in"),
        (Some(wanted), there) => {
            format!("no Bluetooth adapter {wanted}: choose one of {}", there.join(", "))
        }
    }
}
