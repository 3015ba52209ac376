//! Facts that Java reports about the phone, and the decisions that follow from them.

use serde::Deserialize;
use serde_json::json;

/// From Android 12 on, scanning needs no location access.
const SDK_WITHOUT_LOCATION: u32 = 31;

/// The body of `POST /app/platform`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Facts {
    /// The API level; 0 until Java has reported.
    pub(crate) sdk: u32,
    pub(crate) model: String,
    pub(crate) app_version: String,
    /// Whether the wallet is on the screen.
    pub(crate) foreground: bool,
    bluetooth_supported: bool,
    bluetooth_on: bool,
    nearby_permission: bool,
    location_on: bool,
    background_location: bool,
    pub(crate) battery_exempt: bool,
    pub(crate) notifications: bool,
    camera_permission: bool,
    screen_lock: bool,
    /// `on`, `off` or `none`.
    pub(crate) nfc: String,
    /// `strongbox`, `tee` or `software`.
    pub(crate) keystore: String,
    /// Network handles; 0 for none.
    wifi_network: u64,
    pub(crate) default_network: u64,
    /// Whether the default network costs money: mobile data, or another phone's hotspot.
    pub(crate) metered: bool,
    signals: Vec<String>,
}

impl Facts {
    /// The problems that the owner can see, most serious first.
    pub(crate) fn problems(&self, is_radio_off: bool) -> Vec<&'static str> {
        let needs_location = self.bluetooth_supported && self.sdk < SDK_WITHOUT_LOCATION;
        // Each is fixed before the next can be, so only the first is shown.
        let bluetooth = [
            ("bluetooth-unsupported", !self.bluetooth_supported),
            ("nearby-permission", !self.nearby_permission),
            ("bluetooth-off", !self.bluetooth_on),
            ("location-off", needs_location && !self.location_on),
            ("bluetooth-failed", is_radio_off),
            ("background-location", needs_location && !self.background_location),
        ];
        let others = [
            ("battery", !self.battery_exempt),
            ("notifications", !self.notifications),
            ("camera", !self.camera_permission),
            ("screen-lock", !self.screen_lock),
            ("wifi-off", self.wifi_network == 0),
            ("nfc-off", self.nfc == "off"),
        ];
        present(bluetooth).take(1).chain(present(others)).filter(|_| self.sdk > 0).collect()
    }

    /// Android routes around a Wi-Fi network without internet unless sockets are bound to it. libp2p
    /// cannot bind single sockets, so the whole process is bound.
    pub(crate) fn binds_wifi(&self) -> bool {
        self.wifi_network != 0 && self.wifi_network != self.default_network
    }

    /// The network that bank connections must be bound to, to leave that Wi-Fi.
    pub(crate) fn bank_network(&self) -> Option<u64> {
        Some(self.default_network).filter(|network| *network != 0 && self.binds_wifi())
    }

    pub(crate) fn has_same_networks(&self, other: &Self) -> bool {
        (self.wifi_network, self.default_network) == (other.wifi_network, other.default_network)
    }

    /// The `about` text of `POST /v1/account/integrity`.
    pub(crate) fn integrity_report(&self) -> Option<String> {
        let Self { sdk, model, app_version, keystore, .. } = self;
        let derived =
            [("software-keystore", keystore == "software"), ("no-screen-lock", !self.screen_lock)];
        let mut signals = self.signals.clone();
        signals.extend(present(derived).map(str::to_owned));
        let report = json!({
            "signals": signals,
            "sdk": sdk,
            "model": model,
            "app_version": app_version,
            "keystore": keystore,
        });
        (*sdk > 0).then(|| json!({ "integrity": report }).to_string())
    }
}

fn present<const N: usize>(all: [(&'static str, bool); N]) -> impl Iterator<Item = &'static str> {
    all.into_iter().filter_map(|(name, is_present)| is_present.then_some(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bluetooth_problems_are_shown_in_the_order_of_their_fixes() {
        let mut facts = Facts { sdk: 30, bluetooth_supported: true, ..Facts::default() };
        assert_eq!(facts.problems(true)[..2], ["nearby-permission", "battery"]);
        facts.nearby_permission = true;
        assert_eq!(facts.problems(true)[0], "bluetooth-off");
        facts.bluetooth_on = true;
        assert_eq!(facts.problems(true)[0], "location-off");
        facts.sdk = 31;
        assert_eq!(facts.problems(true)[0], "bluetooth-failed");
        assert_eq!(facts.problems(false)[0], "battery");
    }

    #[test]
    fn nothing_is_concluded_before_the_first_report() {
        assert!(Facts::default().problems(true).is_empty());
        assert_eq!(Facts::default().integrity_report(), None);
    }

    #[test]
    fn the_bank_is_reached_over_mobile_data_beside_a_wifi_without_internet() {
        let routes = |wifi_network, default_network| {
            let facts = Facts { wifi_network, default_network, ..Facts::default() };
            (facts.binds_wifi(), facts.bank_network())
        };
        assert_eq!(routes(1, 2), (true, Some(2)));
        assert_eq!(routes(1, 0), (true, None));
        assert_eq!(routes(1, 1), (false, None));
        assert_eq!(routes(0, 2), (false, None));
    }
}
