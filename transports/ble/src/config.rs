//! Start-up configuration of the Bluetooth transport.

use hundi_transports::ble::radio;
use hundi_transports::ble::scan::ScanConfig;

/// Configuration for [`crate::start`].
#[derive(Clone, Debug)]
pub struct Config {
    /// BlueZ adapter name, such as `hci0`. `None` selects the first adapter by name.
    pub adapter: Option<String>,
    /// Whether to power the adapter on if it is off. If `false`, the transport reports the error
    /// and waits.
    pub power_on: bool,
    /// Whether to offer and use L2CAP channels. If `false`, all traffic uses GATT.
    pub channels: bool,
    /// Settings of the radio state machine.
    pub radio: radio::Config,
}

impl Config {
    /// Returns the default configuration for the network with this tag, on any adapter.
    pub fn new(network: &[u8]) -> Self {
        let mut radio = radio::Config::new(network);
        radio.scan = ScanConfig::bluez();
        Config { adapter: None, power_on: false, channels: true, radio }
    }
}
