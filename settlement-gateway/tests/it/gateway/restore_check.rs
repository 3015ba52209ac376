//! A check that runs after every in-process API test in the `restores` suite: the gateway's mirror
//! (its live backup) is restored into an empty directory and must equal the original. Each
//! feature's ordinary tests therefore also cover its recovery, and it needs no recovery code.

use super::Setup;
use crate::client::Api;
use hundi_gateway_runtime::config::settings::{RawSetting, Settings};
use hundi_gateway_runtime::keys::certificates::Role;
use hundi_gateway_runtime::keys::{self, Access};
use hundi_gateway_runtime::recovery::files;
use hundi_gateway_runtime::recovery::rebuild::Run;
use hundi_gateway_runtime::recovery::restore::restore;
use hundi_gateway_storage::paths::{db_file, journal_dir};
use hundi_gateway_types::base::clock::Clock;
use hundi_kit::wait::wait_for;
use hundi_node::home::Home;
use hundi_node::store::{Store, StoreOptions};
use rusqlite::Connection;
use rusqlite::types::Value as Column;
use serde_json::Value;
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{LazyLock, Mutex};
use std::time::{Duration, Instant, UNIX_EPOCH};
use std::{env, fs, thread};
use tempfile::TempDir;

static IS_ENABLED: LazyLock<bool> = LazyLock::new(|| env::var_os("HUNDI_TEST_RESTORES").is_some());
/// The token and path of every GET request made so far, keyed by the listener's URL.
static READS: Mutex<BTreeMap<String, BTreeSet<(String, String)>>> = Mutex::new(BTreeMap::new());

/// Files that an operator backs up separately from the journal. `page` is the tests' web wallet.
const KEPT: [&str; 2] = ["keys", "page"];
/// The files that the mirror carries.
const CARRIED: [&str; 4] = ["genesis", "certificates", "gateway.toml", "hsm.json"];
/// The other files that a data directory may contain. The mesh node's `store` is refilled by peers.
const REPLACEABLE: [&str; 12] = [
    "new-bank",
    "proven-recipients",
    "offsite",
    "journal",
    "register.sqlite",
    "store",
    "api.",
    "lock",
    "import.lock",
    "log",
    "audit-state",
    "last-backup",
];

/// API paths left out of the comparison, because they describe the process, its mesh node or the
/// restore itself.
const EXEMPT_PATHS: [&str; 10] = [
    "/v1/doctor",
    "/v1/status",
    "/v1/peers",
    "/v1/backup",
    "/v1/backup/accounts",
    "/v1/audit",
    "/v1/records",
    "/health",
    "/metrics",
    "/v1/bank",
];
/// JSON fields left out of the comparison. They differ on every request, or depend on grant serial
/// numbers or the journal position, which a restore advances. `events` is also left out where it is
/// a number.
const EXEMPT_FIELDS: [&str; 7] =
    ["request_id", "serial", "wallet_url", "head", "next", "cursor", "more"];

thread_local! {
    static IS_BYPASSED: Cell<bool> = const { Cell::new(false) };
}

/// Skips the restore check for a test that writes directly to a running gateway's database,
/// bypassing the mirror.
pub fn bypass_mirror() {
    IS_BYPASSED.set(true);
}

pub fn record(base: &str, token: &str, path: &str) {
    if *IS_ENABLED && !EXEMPT_PATHS.iter().any(|it| path.starts_with(it)) {
        let mut reads = READS.lock().unwrap();
        reads.entry(base.to_owned()).or_default().insert((token.to_owned(), path.to_owned()));
    }
}

/// A gateway's mirror (its live backup) and the settings needed to start a copy of that gateway.
pub struct Check {
    scratch: TempDir,
    home: Home,
    /// The copies' settings, which name no providers.
    setup: Setup,
    is_finished: bool,
}

impl Drop for Check {
    fn drop(&mut self) {
        assert!(self.is_finished || thread::panicking(), "the test must `stop` its gateway");
    }
}

impl Check {
    /// Configures a new mirror for a gateway. Returns `None` outside the `restores` suite or if the
    /// test opted out.
    pub fn begin(home: &Home, original: &mut Setup) -> Option<Self> {
        let scratch = (*IS_ENABLED && !IS_BYPASSED.get()).then(|| tempfile::tempdir().unwrap())?;
        // The copies must not reach the test's providers or webhook receivers.
        let mut setup = Setup { rails: Default::default(), ..original.clone() };
        (setup.settings.webhooks, setup.settings.mirror) = Default::default();
        let check = Self { scratch, home: home.clone(), setup, is_finished: false };
        original.settings.mirror = Some(check.path("mirror"));
        Some(check)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.scratch.path().join(name)
    }

    /// Runs the check once the gateway has stopped. `listeners` are from [`super::Running::listeners`].
    pub async fn finish(mut self, listeners: Vec<Api>, time: u64) {
        self.is_finished = true;
        let clock = Clock::movable();
        clock.offset().unwrap().freeze();
        clock.offset().unwrap().set_skew(time.cast_signed() - clock.now().cast_signed());
        let reads = listeners.iter().map(|it| READS.lock().unwrap().remove(it.base()));
        let reads: Vec<_> = reads.map(Option::unwrap_or_default).collect();
        let certificates = fs::read(self.home.dir().join("certificates")).unwrap();
        Box::pin(self.rotate_keys(&clock)).await;
        let restoring = clock.clone();
        let prepare = move || (self.copy_and_restore(&restoring, &certificates), self);
        let (homes, check) = tokio::task::spawn_blocking(prepare).await.unwrap();
        let mut copies = Vec::new();
        for home in &homes {
            copies
                .push(Setup { clock: clock.clone(), ..check.setup.clone() }.start_copy(home).await);
        }
        let both = [copies[0].listeners(), copies[1].listeners()];
        let compare = move || {
            for (at, reads) in reads.into_iter().enumerate() {
                for (token, path) in reads {
                    let client = |apis: &Vec<Api>| match token == listeners[0].token() {
                        true => apis[at].with_token(apis[0].token()),
                        false => apis[at].with_token(&token),
                    };
                    compare_answers(both.each_ref().map(client), &path);
                }
            }
        };
        tokio::task::spawn_blocking(compare).await.unwrap();
        for copy in copies {
            Box::pin(copy.stop()).await;
        }
    }

    /// Continues with a copy of the bank that has run with a new key of each kind.
    async fn rotate_keys(&mut self, clock: &Clock) {
        let (home, dir) = (self.home.clone(), self.path("rotated"));
        let rotate = move || {
            copy_stopped(&home, &dir);
            let home = Home::open(&dir).unwrap();
            // Tests move the clock by years, and some have no root key.
            for role in [Role::Issue, Role::Settle] {
                keys::rotate(&home, &Access::demo(), role, Duration::from_secs(1 << 30)).unwrap();
            }
            drop(fs::remove_file(dir.join("request")));
            keys::rotate_sealing(&home, &Access::demo()).unwrap();
            compare_rows(&home, &dir.with_file_name("mirror"));
            home
        };
        self.home = tokio::task::spawn_blocking(rotate).await.unwrap();
        let mut setup = Setup { clock: clock.clone(), ..self.setup.clone() };
        setup.settings.mirror = Some(self.path("mirror"));
        setup.start_copy(&self.home).await.stop().await;
    }

    /// Returns a copy of the data directory, and a directory restored from the mirror.
    fn copy_and_restore(&self, clock: &Clock, certificates: &[u8]) -> [Home; 2] {
        let (original, restored) = (self.path("original"), self.path("restored"));
        copy_stopped(&self.home, &original);
        fs::create_dir(&restored).unwrap();
        fs::set_permissions(&restored, original.metadata().unwrap().permissions()).unwrap();
        for entry in fs::read_dir(&original).unwrap() {
            let name = entry.unwrap().file_name().into_string().unwrap();
            if KEPT.contains(&&*name) {
                assert!(try_copy(&original.join(&name), &restored.join(&name)));
            } else {
                assert!(
                    REPLACEABLE.iter().chain(&CARRIED).any(|it| name.starts_with(it)),
                    "{name} is not mirrored"
                );
            }
        }
        fs::write(restored.join("certificates"), certificates).unwrap();
        files::unpack(&self.path("mirror"), &restored).unwrap();
        let homes = [original, restored].map(|dir| Home::open(&dir).unwrap());
        compare_rows(&homes[0], &self.path("mirror"));
        let demo = RawSetting { place: String::new(), key: "profile".into(), text: "demo".into() };
        let settings = Settings::gather(vec![demo]).unwrap();
        let report = restore(&homes[1], &settings, Some(&self.path("mirror")), (Run::Real, clock));
        let report = report.unwrap();
        assert!(
            report.stopped.as_ref().is_none_or(|it| it.contains("stopped before")),
            "{report:?}"
        );
        homes
    }
}

fn copy_stopped(home: &Home, to: &Path) {
    // The gateway may still be closing its stores.
    let open = || Store::open(&journal_dir(home), StoreOptions::default()).ok();
    drop(wait_for("the journal's lock", open));
    wait_for("a copy", || try_copy(home.dir(), to).then_some(()));
    mark_as_original(&to.join("journal"));
}

fn try_copy(from: &Path, to: &Path) -> bool {
    drop(fs::remove_dir_all(to));
    Command::new("cp").arg("-a").args([from, to]).output().unwrap().status.success()
}

/// Writes the marker file that stops a gateway from treating the journal as a restored copy.
pub fn mark_as_original(journal: &Path) {
    let marker = journal.join("original");
    let created = marker.metadata().unwrap().created().unwrap();
    fs::write(marker, format!("{}\n", created.duration_since(UNIX_EPOCH).unwrap().as_nanos()))
        .unwrap();
}

fn rows(db: &Connection, query: &str) -> Vec<Vec<Column>> {
    let mut query = db.prepare(query).unwrap();
    let width = query.column_count();
    let rows = query.query_map((), |row| (0..width).map(|at| row.get(at)).collect());
    rows.unwrap().map(Result::unwrap).collect()
}

/// Asserts that the mirror has exactly the same tables, rows and keys as the gateway's stores.
pub fn compare_rows(home: &Home, mirror: &Path) {
    let [db, mirror] = [&db_file(home), mirror].map(|it| Connection::open(it).unwrap());
    let catalogue = "SELECT name, type, sql FROM sqlite_master \
                     WHERE tbl_name NOT IN ('mirror', 'mirror_item', 'mirror_commit', 'mirror_outbox') ORDER BY name";
    assert_eq!(rows(&db, catalogue), rows(&mirror, catalogue));
    for table in rows(&db, "SELECT name FROM sqlite_master WHERE type = 'table'") {
        let Column::Text(table) = &table[0] else { panic!("{table:?}") };
        let all = format!("SELECT * FROM {table} ORDER BY rowid");
        assert_eq!(rows(&db, &all), rows(&mirror, &all), "{table}");
    }
    let (store, _) = Store::open(&journal_dir(home), StoreOptions::default()).unwrap();
    let mut items = BTreeSet::new();
    store
        .for_each(|subject, key, value| _ = items.insert([subject, key, value].map(Vec::from)))
        .unwrap();
    let items: Vec<_> = items.into_iter().map(|it| Vec::from(it.map(Column::Blob))).collect();
    assert!(
        items == rows(&mirror, "SELECT * FROM mirror_item ORDER BY subject, key"),
        "keys differ"
    );
}

/// Asserts that both gateways give the same response for `path`, retrying while their start-up jobs
/// finish.
fn compare_answers(apis: [Api; 2], path: &str) {
    let deadline = Instant::now() + Duration::from_secs(20);
    loop {
        let [original, restored] = apis.each_ref().map(|api| {
            let (status, mut answer) = api.get_unrecorded(path);
            remove_exempt(&mut answer);
            (status, answer)
        });
        if original == restored {
            return;
        }
        let [(status, original), (other, restored)] = [original, restored];
        let answers = format!("\n{status} {original}\n{other} {restored}");
        assert!(Instant::now() < deadline, "{path} differs after a restore:{answers}");
        thread::sleep(Duration::from_millis(500));
    }
}

fn remove_exempt(answer: &mut Value) {
    match answer {
        Value::Object(fields) => {
            fields.retain(|name, value| {
                !(EXEMPT_FIELDS.contains(&&**name) || name == "events" && value.is_number())
            });
            fields.values_mut().for_each(remove_exempt);
        }
        Value::Array(items) => {
            items.retain(|it| it["path"] != "/v1/restore" && it["type"] != "books.restored");
            items.iter_mut().for_each(remove_exempt);
        }
        _ => {}
    }
}
