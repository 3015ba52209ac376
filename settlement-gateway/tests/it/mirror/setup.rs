//! `setup` gives each bank its own folders, and the rules that it asks for.

use crate::command_line::{command, connect, fails, json, spawn_with};
use crate::gateway::{balance, open};
use std::fs;
use std::path::{Path, PathBuf};

const NO_PUBLIC_LISTENER: [(&str, &str); 2] =
    [("HUNDI_GATEWAY_PUBLIC", "off"), ("HUNDI_GATEWAY_PUBLIC_URL", "none")];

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

/// Runs `setup` with more flags, and returns what it prints and the bank's directory.
fn set_up(parent: &Path, flags: &[&str]) -> (String, PathBuf) {
    let [second, offline] = ["second", "offline"].map(|name| {
        fs::create_dir_all(parent.join(name)).unwrap();
        parent.join(name).display().to_string()
    });
    let (dir, args) = (parent.join("bank"), arguments("Saraswati", &second, &offline));
    let output = command(&dir, &[&args, flags].concat()).output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    (Vec::from_iter(text.split_whitespace()).join(" "), dir)
}

#[test]
fn rules_apply_only_if_they_are_asked_for_and_known() {
    let parent = tempfile::tempdir().unwrap();
    let (said, dir) = set_up(parent.path(), &["--rules", "kenya"]);
    assert!(said.contains("possible values: india") && !dir.exists(), "{said}");
    let (said, dir) = set_up(parent.path(), &[]);
    assert!(!said.contains("Reserve Bank"), "{said}");
    assert!(!fs::read_to_string(dir.join("gateway.toml")).unwrap().contains("currency_limits"));
}

/// The tests of `hundi-town` check that a real wallet obeys both limits.
#[test]
fn bank_with_indias_rules_settles_nothing_beyond_the_total() {
    let parent = tempfile::tempdir().unwrap();
    let (said, dir) = set_up(parent.path(), &["--rules", "India"]);
    assert!(said.contains("at most 500 INR at once and 2,000 INR in all"), "{said}");
    assert!(said.contains("no SMS provider is set up"), "{said}");
    let written = fs::read_to_string(dir.join("gateway.toml")).unwrap();
    assert!(written.contains("\ntext_alerts = \"each\"\n"), "{written}");
    let _process = spawn_with(&dir, &["--api", "127.0.0.1:0"], &NO_PUBLIC_LISTENER);
    let bank = connect(&dir);
    let limits = &bank.read("/v1/risk/limits?currency=INR")["currencies"]["INR"];
    let names = ["offline_payment_max_minor", "offline_limit_max_minor", "voucher_max_minor"];
    assert_eq!(names.map(|it| &limits[it]), [50_000, 200_000, 50_000], "{limits}");

    // These phones sign whatever they are asked to.
    let (shop, account) = open(&bank, "Ravi", 1, 1, 1);
    let outcomes = |seed, amounts: &[u64]| {
        let (mut phone, _) = open(&bank, "Asha", seed, 900_000, 200_000);
        let items = Vec::from_iter(amounts.iter().map(|it| phone.pay(&shop, *it).item));
        Vec::from_iter(bank.submit(&items).iter().map(|it| it["outcome"] == "settled"))
    };
    assert_eq!(outcomes(3, &[50_000, 50_000, 50_000, 50_000, 1]), [true, true, true, true, false]);
    assert_eq!(balance(&bank, &account), 200_000);
    // As the manual warns, only the two wallets enforce the maximum for one payment.
    assert_eq!(outcomes(2, &[50_001]), [true]);
}
