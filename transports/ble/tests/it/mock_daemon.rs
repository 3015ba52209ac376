//! Tests of the driver against a mock BlueZ daemon on a private bus. Requires `dbus-daemon`.

mod bluez;
mod central;
mod peripheral;
mod recovery;
