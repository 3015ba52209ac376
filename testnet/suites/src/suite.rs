//! Defines the test suites and the shell-command checks, and parses the suite declared in a test's
//! `#[ignore]` attribute.

use crate::need;
use anyhow::{Context, Result};

/// The default suite, run by the README's command. Includes every test without `#[ignore]`.
pub(crate) const QUICK: &str = "quick";
/// The lint suite, which runs in every shard.
pub(crate) const LINT: &str = "lint";
/// Suite that reruns the gateway's quick API tests with the journal and customer database in
/// PostgreSQL.
pub(crate) const POSTGRES_API: &str = "postgres-api";
/// Suite that reruns the gateway's quick API tests, ending each with a restore from the journal
/// mirror.
pub(crate) const RESTORES: &str = "restores";

/// Each suite's name and description.
pub(crate) const SUITES: &[(&str, &str)] = &[
    (QUICK, "every feature through its API, browser journeys, the demo"),
    (LINT, "formatting, Clippy, licences, no_std, script linters"),
    ("long", "simulations, models, property tests and benchmarks"),
    ("browser", "all other browser tests"),
    ("postgres", "the PostgreSQL store, and gateways that share one"),
    (POSTGRES_API, "the gateway's API tests again, on PostgreSQL"),
    (RESTORES, "the same, each ending with a restore of its mirror"),
    ("failover", "kills and partitions of three gateways on Patroni and etcd"),
    ("power-cuts", "power cuts and full disks"),
    ("hsm", "keys in SoftHSM"),
    ("offsite", "the off-site copy on SeaweedFS, an S3 server"),
    ("brokers", "events through RabbitMQ and NATS"),
    ("packages", "the Debian packages, Kubernetes manifest and Grafana dashboard"),
    ("clients", "generated API clients and their example shops"),
    ("api-fuzzing", "random requests from the OpenAPI files"),
    ("seeds", "new simulator seeds, drawn from the commit"),
    ("bluetooth", "payments over BlueZ in an emulated machine"),
    ("android", "the Android app's radio and page in desktop JVMs, and against BlueZ"),
    ("robolectric", "the whole Android app on API 29 and 36, with its coverage"),
    ("apk", "the signed Android app and its native imports"),
    (
        "compatibility",
        "the previous release's wallets and boxes beside ours, and its bank's upgrade",
    ),
    ("doc", "rustdoc and doc tests"),
    ("traces", "the gateway with its feature otel"),
];

/// A shell command that must succeed. It runs at the repository's root, with `PROGRAMS`, `TOOLS` and `COMMIT` set.
#[derive(Debug)]
pub(crate) struct Check {
    pub(crate) name: &'static str,
    pub(crate) suite: &'static str,
    pub(crate) needs: &'static [&'static str],
    pub(crate) script: &'static str,
}

const fn check(
    suite: &'static str,
    name: &'static str,
    needs: &'static [&'static str],
    script: &'static str,
) -> Check {
    Check { name, suite, needs, script }
}

/// All checks, in execution order. `traces` is last because it leaves behind a gateway built with
/// the `otel` feature.
#[rustfmt::skip]
pub(crate) static CHECKS: &[Check] = &[
    check(QUICK, "demo", &[], r#""$PROGRAMS/hundi-testnet" demo"#),
    check(LINT, "fmt", &["rust-linters"], "cargo fmt --all --check"),
    check(LINT, "deny", &["rust-linters"], r#""$TOOLS/cargo-deny/bin/cargo-deny" --log-level error check bans licenses sources"#),
    check(LINT, "features", &[], "bash testnet/lint/features.sh"),
    check(LINT, "no_std", &["rust-linters"], "cargo check -p hundi-ledger -p hundi-engine -p hundi-journal --target x86_64-unknown-none"),
    check(LINT, "clippy", &["rust-linters"], "cargo clippy --workspace --all-targets -- -D warnings"),
    check(LINT, "scripts", &["script-linters"], r#"bash testnet/lint/scripts.sh "$TOOLS""#),
    check("api-fuzzing", "api-fuzzing", &["schemathesis"],
        r#"PYTHONPATH="$TOOLS/schemathesis" bash testnet/api.sh "$PROGRAMS" "$TOOLS/schemathesis/bin/schemathesis""#),
    check("seeds", "seeds", &[], r#"CARGO=cargo "$PROGRAMS/hundi-testnet" sim --seed-of "$COMMIT" --runs 200 --jobs "$(nproc)" --json &&
        CARGO=cargo "$PROGRAMS/hundi-testnet" sim --seed-of "$COMMIT" --village 16 --runs 40 --jobs "$(nproc)" --json"#),
    check("hsm", "start-guide", &["softhsm", "proxies", "namespaces", "page"], "bash testnet/deploy/start.sh"),
    check("failover", "failover", &["patroni", "namespaces"], r#""$PROGRAMS/hundi-testnet" cluster --drill"#),
    check("failover", "cluster-restore", &["patroni", "pgbackrest", "namespaces", "shell-tools"], "bash testnet/deploy/patroni.sh"),
    check("bluetooth", "bluetooth", &["guest"], r#"bash testnet/ble/guest.sh foreign-test &&
        "$PROGRAMS/hundi-testnet" ble --json --payments 2 pay-gatt pay-l2cap pay-parts refusal strangers-sync traveller foreign-gatt bank-settles"#),
    check("android", "android", &["jvm", "chromium", "page"], "cargo build --workspace --lib && python3 -B testnet/android/run.py test"),
    check("android", "android-checklist", &["jvm", "chromium", "page"],
        "cargo build --workspace --lib && python3 -B testnet/android/run.py checklist"),
    check("android", "android-bluez", &["jvm", "guest", "page"], "cargo build --workspace --lib && python3 -B testnet/android/run.py bluez"),
    check("robolectric", "robolectric", &["android", "jvm", "robolectric", "namespaces", "postgres", "page"],
        "cargo build --workspace --lib && python3 -B testnet/android/run.py app"),
    check("apk", "apk-arm64", &["android"], r#"bash node/android/tools/check.sh &&
        bash node/android/build.sh --abi arm64 --bank-url https://pay.example.org --debug-key --out "$PROGRAMS/apk""#),
    check("apk", "apk-armv7", &["android"],
        r#"bash node/android/build.sh --abi armv7 --bank-url https://pay.example.org --debug-key --out "$PROGRAMS/apk""#),
    check("apk", "apk-x86_64", &["android"],
        r#"bash node/android/build.sh --abi x86_64 --bank-url https://pay.example.org --debug-key --out "$PROGRAMS/apk""#),
    check("doc", "doc", &[], r#"RUSTDOCFLAGS="-D warnings" cargo doc --workspace --no-deps && cargo test --workspace --doc"#),
    check("traces", "traces", &["rust-linters"], r#"set -- --workspace --features hundi-gateway/otel --test traces
        cargo clippy "$@" -- -D warnings && cargo test "$@""#),
];

/// The source file whose tests are built and run by the `traces` check.
pub(crate) const TRACES_SOURCE: &str = "settlement-gateway/tests/it/traces.rs";

pub(crate) fn named(name: &str) -> Result<&'static str> {
    let names = || SUITES.iter().map(|(name, _)| *name);
    let all = || names().collect::<Vec<_>>().join(", ");
    names()
        .find(|it| *it == name)
        .with_context(|| format!("no suite is called {name:?}; there are {}", all()))
}

/// Parses the text of `#[ignore = "…"]`, either `SUITE: needs A, B` or `SUITE: any reason`. Returns
/// the suite and its prerequisites.
pub(crate) fn parse_declaration(text: &str) -> Result<(&'static str, Vec<&'static str>)> {
    let (suite, rest) = text
        .split_once(": ")
        .context(r#"write #[ignore = "SUITE: reason"] or #[ignore = "SUITE: needs A, B"]"#)?;
    let needs =
        rest.strip_prefix("needs ").into_iter().flat_map(|list| list.split(", ")).map(|name| {
            need::named(name)
                .map(|it| it.name)
                .with_context(|| format!("testnet/suites/src/need.rs has no {name:?}"))
        });
    Ok((named(suite)?, needs.collect::<Result<_>>()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ignore_reason_parses_into_suite_and_prerequisites() {
        assert_eq!(parse_declaration("long: thousands of sets").unwrap(), ("long", vec![]));
        assert_eq!(
            parse_declaration("quick: needs chromium, page").unwrap(),
            (QUICK, vec!["chromium", "page"])
        );
    }

    #[test]
    fn malformed_ignore_reasons_are_rejected() {
        for text in
            ["", "flaky", "later: too slow", "browser: needs netscape", "browser: needs page,axe"]
        {
            assert!(parse_declaration(text).is_err(), "{text:?}");
        }
    }

    #[test]
    fn shell_checks_refer_to_known_suites_and_prerequisites() {
        for check in CHECKS {
            assert!(named(check.suite).is_ok(), "{check:?}");
            assert!(check.needs.iter().all(|it| need::named(it).is_some()), "{check:?}");
        }
    }
}
