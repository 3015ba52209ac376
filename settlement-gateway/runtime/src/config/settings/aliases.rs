//! Former names of settings, which files and environment variables may still use.

use super::{KEYS, Key, RawSetting};

/// Renamed settings, as pairs of former and current name.
const ALIASES: [(&str, &str); 5] = [
    ("people", "public"),
    ("people_url", "public_url"),
    ("people_page", "public_page"),
    ("earlier", "compat"),
    ("desk_url", "backoffice_url"),
];

/// Finds a setting by its current or former name.
pub(super) fn key(name: &str) -> Option<&'static Key> {
    let name =
        ALIASES.iter().find(|(former, _)| *former == name).map_or(name, |(_, current)| current);
    KEYS.iter().find(|key| key.name == name)
}

/// Returns whether `setting` uses a former name of `key` while the same file gives a different
/// value under the current name.
pub(super) fn conflicts(setting: &RawSetting, key: &Key, all: &[RawSetting]) -> bool {
    setting.key != key.name
        && all
            .iter()
            .any(|it| it.key == key.name && it.place == setting.place && it.text != setting.text)
}

#[cfg(test)]
mod tests {
    use super::super::{PREFIX, Settings, from_environment};
    use super::*;

    #[test]
    fn conflicting_old_and_new_setting_names_are_rejected() {
        let set = |place: &str, key: &str, text: &str| RawSetting {
            place: place.to_owned(),
            key: key.to_owned(),
            text: text.to_owned(),
        };
        let gather = |place| {
            Settings::gather(vec![set("a", "public", "off"), set(place, "people", "[::1]:80")])
        };
        assert!(gather("a").unwrap_err().to_string().contains("its new name `public`"));
        assert!(gather("b").unwrap().public.is_some());
    }

    #[test]
    fn old_setting_names_work_as_environment_variables() {
        for (former, current) in ALIASES {
            let variable = format!("{PREFIX}{}", former.to_uppercase());
            let (given, unknown) = from_environment([(variable, "x".to_owned())]);
            assert_eq!((given[0].key.as_str(), unknown.len()), (current, 0));
        }
    }
}
