//! Advertising interval check. BlueZ 5.77 and later use the interval that an application requests,
//! while older versions use the system configuration.

use bluer::Adapter;
use tokio::time::timeout;

use crate::bluez::limits::CALL_TIMEOUT;

/// Path of BlueZ's configuration file.
const CONFIGURATION: &str = "/etc/bluetooth/main.conf";

/// Warning that tells the operator how to shorten the advertising interval.
pub(crate) const ADVICE: &str = "BlueZ advertises this device only every 1.28 s, so payers need \
    longer to find it: set MinAdvertisementInterval = 160 and MaxAdvertisementInterval = 160 in the \
    section [LE] of /etc/bluetooth/main.conf, and restart the service bluetooth";

/// Returns whether BlueZ ignores requested advertising intervals and its configuration sets none.
pub(crate) async fn is_slow(adapter: &Adapter) -> bool {
    // BlueZ reports features exactly when it accepts intervals: both were experimental until 5.77.
    let features = timeout(CALL_TIMEOUT, adapter.supported_advertising_features()).await;
    matches!(features, Ok(Ok(None)))
        && !tokio::fs::read_to_string(CONFIGURATION).await.is_ok_and(|text| sets_interval(&text))
}

/// Returns whether BlueZ's configuration sets the advertising interval.
fn sets_interval(configuration: &str) -> bool {
    let names = configuration.lines().filter_map(|line| line.split_once('='));
    names.map(|(name, _)| name.trim()).any(|name| name == "MaxAdvertisementInterval")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commented_out_interval_in_bluez_config_is_ignored() {
        assert!(!sets_interval("[LE]\n#MinAdvertisementInterval=\n#MaxAdvertisementInterval=\n"));
        assert!(sets_interval(
            "[LE]\nMinAdvertisementInterval=160\nMaxAdvertisementInterval = 160"
        ));
    }
}
