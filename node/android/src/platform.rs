//! The platform state that Java reports (permissions, networks, battery), and the decisions derived
//! from it.

use crate::incidents::Exit;
use serde::Deserialize;
use serde_json::json;

/// The first API level (Android 12) at which Bluetooth scans need no location access.
const SDK_WITHOUT_LOCATION: u32 = 31;

/// Manufacturers whose phones kill background apps, each with its brand names.
const MAKERS: [(&str, &[&str]); 7] = [
    ("huawei", &["huawei", "honor"]),
    ("oneplus", &["oneplus"]),
    ("oppo", &["oppo", "realme"]),
    ("samsung", &["samsung"]),
    ("transsion", &["tecno", "infinix", "itel"]),
    ("vivo", &["vivo", "iqoo"]),
    ("xiaomi", &["xiaomi", "redmi", "poco"]),
];

/// The phone's platform state, which Java reports in the body of `POST /app/platform`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Facts {
    /// The Android API level, or 0 before Java's first report.
    pub(crate) sdk: u32,
    /// The manufacturer's name, followed by the model's.
    pub(crate) model: String,
    pub(crate) app_version: String,
    pub(crate) version_code: u64,
    /// Whether the wallet UI is visible.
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
    /// NFC state: `on`, `off` or `none`.
    pub(crate) nfc: String,
    /// Keystore security level: `strongbox`, `tee` or `software`.
    pub(crate) keystore: String,
    /// Android's handle of the Wi-Fi network. For all network handles, 0 means none.
    wifi_network: u64,
    /// Whether the phone runs a Wi-Fi hotspot, which has no handle.
    hotspot: bool,
    default_network: u64,
    /// Handle of a mobile data network with internet access, while the app requests one.
    cellular_network: u64,
    /// Whether Android found no internet on the default network.
    unvalidated: bool,
    /// An unvalidated network over which the bank has nevertheless responded, such as one that
    /// zero-rates only the bank. The node preserves it across Java's reports.
    #[serde(skip)]
    pub(crate) proven_network: Option<u64>,
    /// Whether the default network is metered, such as mobile data or another phone's hotspot.
    metered: bool,
    signals: Vec<String>,
    pub(crate) charging: bool,
    pub(crate) battery_saver: bool,
    /// Whether a background sync round, started by a wake-up alarm, is running.
    pub(crate) in_round: bool,
    /// Whether Android refused the last start of the foreground service, which Bluetooth needs.
    pub(crate) service_refused: bool,
    /// The phone's boot count.
    pub(crate) boot: u32,
    pub(crate) started_by_boot: bool,
    /// Time since boot, including sleep, in seconds.
    pub(crate) uptime_s: u64,
    /// Total time for which this process has held wake locks, in milliseconds.
    pub(crate) awake_ms: u64,
    pub(crate) exits: Vec<Exit>,
}

impl Facts {
    /// Returns the problems to show to the user, most serious first. `failures` adds those that the
    /// node detected itself, such as Bluetooth failures and crashes.
    pub(crate) fn problems(
        &self,
        is_radio_off: bool,
        failures: &[&'static str],
    ) -> Vec<&'static str> {
        let needs_location = self.bluetooth_supported && self.sdk < SDK_WITHOUT_LOCATION;
        // The Bluetooth problems must be fixed in this order, so only the first one that applies is
        // shown.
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
            ("battery-saver", self.battery_saver),
            ("wifi-off", !self.has_wifi()),
            ("nfc-off", self.nfc == "off"),
        ];
        let all = active_names(bluetooth)
            .take(1)
            .chain(failures.iter().copied())
            .chain(active_names(others));
        all.filter(|_| self.sdk > 0).collect()
    }

    /// Returns whether Bluetooth scans work. Before Android 12, they find nothing while location is
    /// off, although advertising still works.
    pub(crate) fn can_scan(&self) -> bool {
        self.sdk >= SDK_WITHOUT_LOCATION || self.location_on
    }

    /// Returns the manufacturer's key, which selects the instructions for allowing background
    /// activity.
    pub(crate) fn maker(&self) -> &'static str {
        let model = self.model.to_lowercase();
        let found = MAKERS.iter().find(|(_, brands)| brands.iter().any(|it| model.starts_with(it)));
        found.map_or("other", |(maker, _)| maker)
    }

    pub(crate) fn has_wifi(&self) -> bool {
        self.wifi_network != 0 || self.hotspot
    }

    /// Returns whether mobile data must be requested explicitly. That is the case when the user has
    /// kept a Wi-Fi network without internet access as the default.
    pub(crate) fn needs_cellular(&self) -> bool {
        self.unvalidated && self.wifi_network != 0 && self.default_network == self.wifi_network
    }

    pub(crate) fn uses_cellular(&self) -> bool {
        self.needs_cellular() && self.cellular_network != 0
    }

    /// Returns whether the bank is likely to be reachable, so that a sync round should stay awake
    /// for it. Other networks are tried only while the phone is awake anyway.
    pub(crate) fn has_internet(&self) -> bool {
        let is_proven = self.proven_network == Some(self.default_network);
        self.uses_cellular() || self.default_network != 0 && (!self.unvalidated || is_proven)
    }

    /// Records that the bank is reachable over the default network, even if Android has not
    /// validated it.
    pub(crate) fn mark_bank_reachable(&mut self) {
        if !self.has_internet() {
            self.proven_network = Some(self.default_network);
        }
    }

    /// Returns whether connections to the bank use a metered network.
    pub(crate) fn is_metered(&self) -> bool {
        self.metered || self.uses_cellular()
    }

    /// Returns whether to bind the process to Wi-Fi. Android bypasses a Wi-Fi network without
    /// internet access unless sockets are bound to it, and libp2p cannot bind individual sockets.
    pub(crate) fn binds_wifi(&self) -> bool {
        self.wifi_network != 0 && self.wifi_network != self.default_network
    }

    /// Returns the network to bind bank connections to, if they must bypass a Wi-Fi network without
    /// internet access.
    pub(crate) fn bank_network(&self) -> Option<u64> {
        if self.uses_cellular() {
            return Some(self.cellular_network);
        }
        Some(self.default_network).filter(|network| *network != 0 && self.binds_wifi())
    }

    pub(crate) fn has_same_networks(&self, other: &Self) -> bool {
        let networks =
            |it: &Self| (it.wifi_network, it.default_network, it.bank_network(), it.has_internet());
        networks(self) == networks(other) && self.hotspot == other.hotspot
    }

    /// Returns the device integrity report, for the `about` field of `POST /v1/account/integrity`.
    /// `None` before Java's first report.
    pub(crate) fn integrity_report(&self) -> Option<String> {
        let Self { sdk, model, app_version, keystore, .. } = self;
        let derived =
            [("software-keystore", keystore == "software"), ("no-screen-lock", !self.screen_lock)];
        let mut signals = self.signals.clone();
        signals.extend(active_names(derived).map(str::to_owned));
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

fn active_names<const N: usize>(
    all: [(&'static str, bool); N],
) -> impl Iterator<Item = &'static str> {
    all.into_iter().filter_map(|(name, is_present)| is_present.then_some(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bluetooth_problems_appear_in_order_user_must_fix_them() {
        let mut facts = Facts { sdk: 30, bluetooth_supported: true, ..Facts::default() };
        assert_eq!(facts.problems(true, &[])[..2], ["nearby-permission", "battery"]);
        facts.nearby_permission = true;
        assert_eq!(facts.problems(true, &[])[0], "bluetooth-off");
        facts.bluetooth_on = true;
        assert_eq!(facts.problems(true, &[])[0], "location-off");
        facts.sdk = 31;
        assert_eq!(facts.problems(true, &[])[0], "bluetooth-failed");
        assert_eq!(facts.problems(false, &[])[0], "battery");
    }

    #[test]
    fn unknown_platform_state_yields_no_problems_or_integrity_report() {
        assert!(Facts::default().problems(true, &[]).is_empty());
        assert_eq!(Facts::default().integrity_report(), None);
    }

    #[test]
    fn bank_traffic_uses_default_network_instead_of_secondary_wifi() {
        let routes = |wifi_network, default_network| {
            let facts = Facts { wifi_network, default_network, ..Facts::default() };
            (facts.binds_wifi(), facts.bank_network())
        };
        assert_eq!(routes(1, 2), (true, Some(2)));
        assert_eq!(routes(1, 0), (true, None));
        assert_eq!(routes(1, 1), (false, None));
        assert_eq!(routes(0, 2), (false, None));
    }

    #[test]
    fn own_hotspot_counts_as_wifi_but_changes_no_route() {
        let facts = Facts { hotspot: true, unvalidated: true, ..Facts::default() };
        assert!(facts.has_wifi() && !facts.problems(false, &[]).contains(&"wifi-off"));
        assert!(!facts.binds_wifi() && !facts.needs_cellular());
        assert!(!facts.has_same_networks(&Facts { hotspot: false, ..facts.clone() }));
    }

    #[test]
    fn bank_traffic_uses_cellular_when_wifi_has_no_internet() {
        let stayed =
            Facts { wifi_network: 1, default_network: 1, unvalidated: true, ..Facts::default() };
        assert!(stayed.needs_cellular() && !stayed.has_internet() && !stayed.is_metered());
        let granted = Facts { cellular_network: 2, ..stayed.clone() };
        assert_eq!((granted.binds_wifi(), granted.bank_network()), (false, Some(2)));
        assert!(
            granted.has_internet() && granted.is_metered() && !granted.has_same_networks(&stayed)
        );
        let mut free = Facts { wifi_network: 0, ..stayed };
        free.mark_bank_reachable();
        assert!(free.has_internet() && !Facts { default_network: 3, ..free }.has_internet());
        let repaired = Facts { unvalidated: false, ..granted };
        assert_eq!((repaired.needs_cellular(), repaired.bank_network()), (false, None));
    }
}
