//! Translation of BlueZ and D-Bus errors to [`AdapterError`].

use bluer::{ErrorKind, InternalErrorKind};

use crate::error::AdapterError;

impl AdapterError {
    /// Maps a BlueZ error of the named adapter.
    pub(crate) fn of(name: &str, error: &bluer::Error) -> Self {
        let (name, reason) = (name.to_owned(), error.to_string());
        match &error.kind {
            ErrorKind::NotFound | ErrorKind::DoesNotExist => AdapterError::Removed { name },
            ErrorKind::NotReady => AdapterError::PoweredOff { name },
            ErrorKind::NotAuthorized => AdapterError::NotPermitted { reason },
            ErrorKind::NotSupported => AdapterError::NotSupported { name, reason },
            ErrorKind::Internal(InternalErrorKind::DBusConnectionLost) => {
                AdapterError::NoBus { reason }
            }
            ErrorKind::Internal(InternalErrorKind::DBus(dbus)) if is_unknown(dbus) => {
                AdapterError::NotSupported { name, reason }
            }
            ErrorKind::Internal(InternalErrorKind::DBus(dbus)) => of_dbus(dbus, reason),
            _ => AdapterError::Failed { reason },
        }
    }
}

/// Returns whether the D-Bus error names an unknown interface, method, object or property.
fn is_unknown(name: &str) -> bool {
    let unknown = ["UnknownInterface", "UnknownMethod", "UnknownObject", "UnknownProperty"];
    let name = name.strip_prefix("org.freedesktop.DBus.Error.");
    name.is_some_and(|name| unknown.contains(&name))
}

/// Converts a D-Bus error name to an adapter error.
pub(crate) fn of_dbus(name: &str, reason: String) -> AdapterError {
    match name.strip_prefix("org.freedesktop.DBus.Error.") {
        Some("ServiceUnknown" | "NameHasNoOwner") => AdapterError::NoDaemon,
        Some(spawn) if spawn.starts_with("Spawn.") => AdapterError::NoDaemon,
        Some("AccessDenied" | "AuthFailed") => AdapterError::NotPermitted { reason },
        Some("NoReply" | "Timeout" | "TimedOut") => AdapterError::NoAnswer,
        Some("Disconnected" | "NoServer" | "FileNotFound") => AdapterError::NoBus { reason },
        _ => AdapterError::Failed { reason },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error(kind: ErrorKind) -> bluer::Error {
        bluer::Error { kind, message: "because".to_owned() }
    }

    fn of_bus(name: &str) -> AdapterError {
        let dbus = InternalErrorKind::DBus(format!("org.freedesktop.DBus.Error.{name}"));
        AdapterError::of("hci0", &error(ErrorKind::Internal(dbus)))
    }

    #[test]
    fn bluez_errors_map_to_adapter_errors() {
        let name = "hci0".to_owned();
        let of = |kind| AdapterError::of("hci0", &error(kind));
        assert_eq!(of(ErrorKind::NotReady), AdapterError::PoweredOff { name: name.clone() });
        assert_eq!(of(ErrorKind::NotFound), AdapterError::Removed { name });
        assert!(matches!(of(ErrorKind::NotSupported), AdapterError::NotSupported { .. }));
        assert!(
            matches!(of(ErrorKind::Failed), AdapterError::Failed { reason } if reason.contains("because"))
        );
        assert_eq!(of_bus("ServiceUnknown"), AdapterError::NoDaemon);
        assert_eq!(of_bus("Spawn.ChildExited"), AdapterError::NoDaemon);
        assert!(matches!(of_bus("UnknownMethod"), AdapterError::NotSupported { .. }));
        assert_eq!(of_bus("NoReply"), AdapterError::NoAnswer);
        assert!(matches!(of_bus("AccessDenied"), AdapterError::NotPermitted { .. }));
        assert!(matches!(of_bus("Disconnected"), AdapterError::NoBus { .. }));
        assert!(matches!(of_bus("Elsewhere"), AdapterError::Failed { .. }));
    }

    #[test]
    fn missing_adapter_error_lists_available_adapters() {
        let there = vec!["hci1".to_owned(), "hci2".to_owned()];
        let wanted = Some("hci0".to_owned());
        let error = AdapterError::NoAdapter { wanted: wanted.clone(), there };
        let text = "no Bluetooth adapter hci0: choose one of hci1, hci2";
        assert_eq!(error.to_string(), text);
        let none = AdapterError::NoAdapter { wanted, there: vec![] };
        assert_eq!(none.to_string(), "no Bluetooth adapter hci0, nor any other: plug it in");
    }
}
