//! `setup` gives each bank its own folders.

use crate::command_line::{fails, json};
use std::fs;

pub(super) fn arguments<'a>(name: &'a str, second: &'a str, offline: &'a str) -> Vec<&'a str> {
    let fixed = "setup --trial --time-zone Asia/Kolkata --public-url pay.example.org \
                 --backoffice-url desk.example.org";
    let own = ["--name", name, "--second-disk", second, "--offline-keys", offline];
    fixed.split_whitespace().chain(own).collect()
}

#[test]
fn folders_serve_a_retry_but_no_second_bank() {
    let parent = tempfile::tempdir().unwrap();
    let [second, offline, empty] = ["second", "offline", "empty"].map(|name| {
        fs::create_dir(parent.path().join(name)).unwrap();
        parent.path().join(name).display().to_string()
    });
    let [first, other] = ["first", "other"].map(|it| parent.path().join(it));
    fails(&first, &arguments("सरस्वती सहकारी बैंक मर्यादित", &second, &offline), 2, "मर्यादित");
    json(&first, &arguments("Saraswati", &second, &offline));
    for (second, offline) in [(&second, &offline), (&second, &empty), (&empty, &offline)] {
        fails(&other, &arguments("Laxmi", second, offline), 2, "belongs");
    }
}
