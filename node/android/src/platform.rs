//! Facts that Java reports about the phone, and the decisions that follow from them.

use crate::incidents::Exit;
use serde::Deserialize;
use serde_json::json;

/// From Android 12 on, scanning needs no location access.
const SDK_WITHOUT_LOCATION: u32 = 31;

/// Makers whose phones stop background apps, each with its brands.
const MAKERS: [(&str, &[&str]); 7] = [
    ("huawei", &["huawei", "honor"]),
    ("oneplus", &["oneplus"]),
    ("oppo", &["oppo", "realme"]),
    ("samsung", &["samsung"]),
    ("transsion", &["tecno", "infinix", "itel"]),
    ("vivo", &["vivo", "iqoo"]),
    ("xiaomi", &["xiaomi", "redmi", "poco"]),
];

/// The body of `POST /app/platform`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Facts {
    /// The API level; 0 until Java has reported.
    pub(crate) sdk: u32,
    /// The manufacturer, then the model.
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
    default_network: u64,
    /// Mobile data with internet, while it is requested.
    cellular_network: u64,
    /// Whether Android found no internet on the default network.
    unvalidated: bool,
    /// A network on which the bank has answered all the same, such as one where only the bank is
    /// free of charge. The node keeps it from one report to the next.
    #[serde(skip)]
    pub(crate) proven_network: Option<u64>,
    /// Whether the default network costs money: mobile data, or another phone's hotspot.
    metered: bool,
    signals: Vec<String>,
    pub(crate) charging: bool,
    pub(crate) battery_saver: bool,
    /// Whether an alarm's round is running.
    pub(crate) in_round: bool,
    /// Whether Android refused the last start of the service, without which the radio is off.
    pub(crate) service_refused: bool,
    /// Counts the phone's restarts.
    pub(crate) boot: u32,
    pub(crate) started_by_boot: bool,
    /// The time since the boot, including sleep.
    pub(crate) uptime_s: u64,
    /// For how long this process has held wake locks.
    pub(crate) awake_ms: u64,
    pub(crate) exits: Vec<Exit>,
}

impl Facts {
    /// The problems that the owner can see, most serious first. `failures` come from the radio and
    /// from earlier incidents.
    pub(crate) fn problems(
        &self,
        is_radio_off: bool,
        failures: &[&'static str],
    ) -> Vec<&'static str> {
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
            ("battery-saver", self.battery_saver),
            ("wifi-off", !self.has_wifi()),
            ("nfc-off", self.nfc == "off"),
        ];
        let all = present(bluetooth).take(1).chain(failures.iter().copied()).chain(present(others));
        all.filter(|_| self.sdk > 0).collect()
    }

    /// Before Android 12, a scan finds nothing while location is off. Advertising still works.
    pub(crate) fn can_scan(&self) -> bool {
        self.sdk >= SDK_WITHOUT_LOCATION || self.location_on
    }

    /// The key of the steps that let the app run in the background.
    pub(crate) fn maker(&self) -> &'static str {
        let model = self.model.to_lowercase();
        let found = MAKERS.iter().find(|(_, brands)| brands.iter().any(|it| model.starts_with(it)));
        found.map_or("other", |(maker, _)| maker)
    }

    pub(crate) fn has_wifi(&self) -> bool {
        self.wifi_network != 0
    }

    /// Android keeps a Wi-Fi network without internet as the default if the owner chose to stay on
    /// it. Mobile data is then available only on request.
    pub(crate) fn needs_cellular(&self) -> bool {
        self.unvalidated && self.has_wifi() && self.default_network == self.wifi_network
    }

    pub(crate) fn uses_cellular(&self) -> bool {
        self.needs_cellular() && self.cellular_network != 0
    }

    /// Whether the bank's network is worth staying awake for. Others are tried while awake anyway.
    pub(crate) fn has_internet(&self) -> bool {
        let is_proven = self.proven_network == Some(self.default_network);
        self.uses_cellular() || self.default_network != 0 && (!self.unvalidated || is_proven)
    }

    /// Notes that the link to the bank is up.
    pub(crate) fn prove_network(&mut self) {
        if !self.has_internet() {
            self.proven_network = Some(self.default_network);
        }
    }

    /// Whether connections to the bank cost money.
    pub(crate) fn is_metered(&self) -> bool {
        self.metered || self.uses_cellular()
    }

    /// Android routes around a Wi-Fi network without internet unless sockets are bound to it. libp2p
    /// cannot bind single sockets, so the whole process is bound.
    pub(crate) fn binds_wifi(&self) -> bool {
        self.wifi_network != 0 && self.wifi_network != self.default_network
    }

    /// The network that bank connections must be bound to, to leave that Wi-Fi.
    pub(crate) fn bank_network(&self) -> Option<u64> {
        if self.uses_cellular() {
            return Some(self.cellular_network);
        }
        Some(self.default_network).filter(|network| *network != 0 && self.binds_wifi())
    }

    pub(crate) fn has_same_networks(&self, other: &Self) -> bool {
        let networks =
            |it: &Self| (it.wifi_network, it.default_network, it.bank_network(), it.has_internet());
        networks(self) == networks(other)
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
    fn nothing_is_concluded_before_the_first_report() {
        assert!(Facts::default().problems(true, &[]).is_empty());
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

    #[test]
    fn the_bank_is_reached_over_mobile_data_when_that_wifi_is_the_default() {
        let stayed =
            Facts { wifi_network: 1, default_network: 1, unvalidated: true, ..Facts::default() };
        assert!(stayed.needs_cellular() && !stayed.has_internet() && !stayed.is_metered());
        let granted = Facts { cellular_network: 2, ..stayed.clone() };
        assert_eq!((granted.binds_wifi(), granted.bank_network()), (false, Some(2)));
        assert!(
            granted.has_internet() && granted.is_metered() && !granted.has_same_networks(&stayed)
        );
        let mut free = Facts { wifi_network: 0, ..stayed };
        free.prove_network();
        assert!(free.has_internet() && !Facts { default_network: 3, ..free }.has_internet());
        let repaired = Facts { unvalidated: false, ..granted };
        assert_eq!((repaired.needs_cellular(), repaired.bank_network()), (false, None));
    }
}
