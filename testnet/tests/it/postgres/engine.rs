//! Tests the gateway's PostgreSQL journal store: the conformance suite for all storage engines,
//! plus database-specific faults such as a killed server and connections that break between any two
//! messages.

use super::block_on;
use super::proxy::Proxy;
use hundi_gateway::app::{self, BuildError};
use hundi_gateway_runtime::bank::{archiver, task};
use hundi_gateway_runtime::config::settings::{RawSetting, Settings};
use hundi_gateway_runtime::conformance::gateway::TestGateway;
use hundi_gateway_runtime::conformance::{keeps_what_it_acknowledged, shared};
use hundi_gateway_runtime::keys::{self, Membership};
use hundi_gateway_runtime::recovery::rebuild::accounts::AccountsFile;
use hundi_gateway_runtime::recovery::rebuild::{
    RebuildError, Run, from_journal, from_records, unmigrated_journal,
};
use hundi_gateway_storage::db::conformance::{check_back_office, keeps_invitations, keeps_people};
use hundi_gateway_storage::db::sqlite::Sqlite;
use hundi_gateway_storage::fixtures::{self, Person, SeededRng, founding, network};
use hundi_gateway_storage::journal::embedded::Embedded;
use hundi_gateway_storage::journal::postgres::{Address, Options, Postgres};
use hundi_gateway_storage::journal::{JournalStore, StoreError, Unit};
use hundi_journal::event::{Change, Event};
use hundi_journal::output::Verdict;
use hundi_kit::wait::until;
use hundi_ledger::id::{BankNumber, NetworkId, PublicKey};
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_node::home::Home;
use hundi_testnet::town::disk::Disk;
use hundi_testnet::town::postgres::Server;
use hundi_transports::conformance::PATIENCE;
use std::collections::BTreeSet;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tempfile::TempDir;

/// Number of times the database server is killed. Set `HUNDI_POSTGRES_KILLS` for a longer run.
const KILLS: usize = 4;
/// Number of payments that get two concurrent refunds. Set `HUNDI_REFUND_PAIRS` for a longer run.
const REFUND_PAIRS: usize = 100;
/// Maximum size of a message to the database, in bytes. CockroachDB refuses messages of 16 MiB.
const MESSAGE_BYTES_MAX: usize = 2 << 20;
/// Maximum number of payments refunded twice concurrently in one database. Longer runs start a new
/// database.
const DATABASE_REFUND_PAIRS_MAX: usize = 5_000;

/// Returns the connection URL of the server whose Unix socket is in `dir`.
pub(super) fn url(dir: &Path) -> String {
    format!("postgres://hundi@{}/postgres", dir.to_str().unwrap().replace('/', "%2F"))
}

pub(super) fn address(dir: &Path) -> Address {
    Address::parse(&url(dir)).unwrap()
}

/// Returns store options with the tests' long timeout.
pub(super) fn options() -> Options {
    Options { timeout: PATIENCE, ..Options::default() }
}

/// Runs `work` with a store timeout of `seconds`, retrying transient errors in case the machine was
/// too slow.
pub(super) fn retry_with_short_timeout<T>(
    seconds: u64,
    mut work: impl FnMut(Options) -> Result<T, StoreError>,
) -> Result<T, StoreError> {
    let since = Instant::now();
    loop {
        match work(Options { timeout: Duration::from_secs(seconds), ..Options::default() }) {
            Err(error) if error.is_passing() && since.elapsed() < PATIENCE => {}
            done => return done,
        }
    }
}

/// Starts a database server and applies all migrations.
pub(super) fn server() -> (Server, Address) {
    let server = Server::start(None).unwrap();
    let address = address(server.dir());
    assert_eq!(
        Postgres::migrate(&address, options(), network().id()).unwrap(),
        Vec::from_iter(1..=u32::from(hundi_journal::event::FORMAT))
    );
    (server, address)
}

fn open(address: &Address) -> Arc<dyn JournalStore> {
    Arc::new(Postgres::open(address, options(), network().id()).unwrap())
}

#[test]
#[ignore = "postgres: needs postgres"]
fn journal_keeps_acknowledged_writes() {
    let (server, _) = server();
    let proxy = Proxy::start(server.dir());
    keeps_what_it_acknowledged(1, 80, &|| open(&address(proxy.dir())));
    assert!(proxy.largest() <= MESSAGE_BYTES_MAX, "{} bytes at once", proxy.largest());
}

#[test]
#[ignore = "postgres: needs postgres"]
fn query_sees_another_gateways_commit_while_that_gateway_holds_the_write_lock() {
    let (_server, address) = server();
    let mut first = TestGateway::load(open(&address)).unwrap();
    first.decide([1; 32], &founding()).unwrap();
    let journal = open(&address);
    let loaded = archiver::load(&journal, &network(), fixtures::BANK).unwrap();
    first.decide([1; 32], &Person::new(1).joining()).unwrap();
    first.journal.begin(first.bank.events()).unwrap();
    let seen = block_on(async {
        let (publish, _published) = tokio::sync::mpsc::channel(8);
        let (second, thread) = task::start(loaded, fixtures::keys(), journal, publish);
        let seen = second.ask(|bank| bank.events()).await;
        second.stop().await;
        thread.await.unwrap().unwrap();
        seen
    });
    assert_eq!(seen.unwrap(), first.bank.events());
}

#[test]
#[ignore = "postgres: needs postgres, mount"]
fn write_probe_detects_full_disk() {
    let own = tempfile::tempdir().unwrap();
    // The database server runs as another user, who needs access to this directory.
    std::fs::set_permissions(own.path(), Permissions::from_mode(0o755)).unwrap();
    let disk = Disk::make(own.path(), 256 << 20).unwrap();
    let server = Server::start(Some(disk.root())).unwrap();
    let address = address(server.dir());
    Postgres::migrate(&address, options(), network().id()).unwrap();
    open(&address).try_out().unwrap();
    disk.fill(512 << 10).unwrap();
    until("the database says that there is no room", || {
        let hasty = Options { timeout: Duration::from_secs(1), ..Options::default() };
        let tried = Postgres::open(&address, hasty, network().id()).and_then(|it| it.try_out());
        tried.is_err_and(|error| error.to_string().contains("No space left"))
    });
    disk.make_room().unwrap();
    open(&address).try_out().unwrap();
}

#[test]
#[ignore = "postgres: needs postgres"]
fn customer_database_passes_conformance_suite() {
    let (_server, address) = server();
    let open = || Postgres::open(&address, options(), network().id()).unwrap();
    keeps_invitations(&|| Box::new(open()));
    let dir = tempfile::tempdir().unwrap();
    let file = Sqlite::open(&dir.path().join("register.sqlite")).unwrap();
    keeps_people(&|| Box::new(open()), &file);
    check_back_office(&|| Box::new(open()), &file);
}

#[test]
#[ignore = "postgres: needs postgres"]
fn four_concurrent_gateways_stay_consistent() {
    let (_server, address) = server();
    shared::many_decide_as_one(2, &|round| round < 4, &|| open(&address));
}

#[test]
#[ignore = "postgres: needs postgres"]
fn concurrent_refunds_return_payment_once() {
    let variable = std::env::var("HUNDI_REFUND_PAIRS");
    let pairs = variable.map_or(REFUND_PAIRS, |pairs| pairs.parse().unwrap());
    let (mut raced, mut later) = (0, 0);
    while raced < pairs {
        let (_server, address) = server();
        let now = DATABASE_REFUND_PAIRS_MAX.min(pairs - raced);
        later += shared::many_refund_once(raced as u64, now, &|| open(&address));
        raced += now;
        eprintln!(
            "{raced} pairs of refunds raced; the one that was signed later won {later} times"
        );
    }
}

#[test]
#[ignore = "postgres: needs postgres"]
fn database_kills_cause_no_loss_or_duplicates() {
    let kills = std::env::var("HUNDI_POSTGRES_KILLS").map_or(KILLS, |kills| kills.parse().unwrap());
    let (mut server, address) = server();
    let alive = AtomicBool::new(true);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let mut rng = SeededRng::new(3);
            for _ in 0..kills {
                std::thread::sleep(Duration::from_millis(rng.below(700) as u64));
                server.kill().unwrap();
                server.start_again().unwrap();
            }
            alive.store(false, Ordering::Release);
        });
        let goes_on = |round| round < 2 || alive.load(Ordering::Acquire);
        shared::many_decide_as_one(4, &goes_on, &|| open(&address));
    });
}

#[test]
#[ignore = "postgres: needs postgres"]
fn payment_settles_once_wherever_connection_breaks() {
    let (server, direct) = server();
    let proxy = Proxy::start(server.dir());
    let mut gateway = TestGateway::load(open(&address(proxy.dir()))).unwrap();
    let mut rng = SeededRng::new(5);
    let (mut payer, payee) = (Person::new(1), Person::new(2));
    let joining = [payer.joining(), payee.joining()].concat();
    gateway.decide(rng.bytes(), &[founding(), joining].concat()).unwrap();
    let mut paid = 0;
    for messages in 0.. {
        let payment = payer.pay(&payee, 1);
        proxy.cut_after(messages);
        let verdicts = gateway.submit(rng.bytes(), &[&payment.item]).unwrap();
        let settled = matches!(
            verdicts[..],
            [Verdict::Decided { entry, outcome: Outcome::Settled, .. }] if entry == payment.id
        );
        assert!(settled, "cut after {messages}: {verdicts:?}");
        paid += 1;
        if !proxy.has_cut() {
            break;
        }
    }
    // One database transaction takes many messages (begin, reads, writes, commit), so the
    // connection must have been broken at many different points.
    assert!(paid > 40, "{paid}");
    let events = open(&direct).events().unwrap();
    let payments = events.iter().filter(|event| matches!(event.change, Change::Paid { .. }));
    assert_eq!(payments.count(), paid);
    let late = TestGateway::load(open(&direct)).unwrap();
    assert_eq!(late.bank.journal_head(), gateway.bank.journal_head());
}

#[test]
#[ignore = "postgres: needs postgres"]
fn gateways_stay_consistent_under_connection_failures() {
    let (server, _) = server();
    let proxy = Proxy::start(server.dir());
    let through = address(proxy.dir());
    let done = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let mut rng = SeededRng::new(6);
            while !done.load(Ordering::Acquire) {
                proxy.cut_after(rng.below(2_000) as i64);
                std::thread::sleep(Duration::from_millis(20));
            }
            proxy.cut_after(i64::MAX);
        });
        let goes_on = |round| {
            done.store(round == 4, Ordering::Release);
            round < 4
        };
        shared::many_decide_as_one(7, &goes_on, &|| open(&through));
    });
}

#[test]
#[ignore = "postgres: needs postgres"]
fn journal_refuses_to_record_same_payment_twice() {
    let (_server, address) = server();
    let mut gateway = TestGateway::load(open(&address)).unwrap();
    let (mut payer, payee) = (Person::new(1), Person::new(2));
    let joining = [payer.joining(), payee.joining()].concat();
    gateway.decide([1; 32], &[founding(), joining].concat()).unwrap();
    gateway.submit([2; 32], &[&payer.pay(&payee, 1).item]).unwrap();
    let known = gateway.bank.events();
    let paid = gateway.journal.events().unwrap().into_iter().rev();
    let paid = paid.take(9).find(|event| matches!(event.change, Change::Paid { .. })).unwrap();

    // Record the same payment a second time, which only a bug could do.
    let again = Event { number: known + 1, ..paid };
    assert_eq!(gateway.journal.begin(known).unwrap(), []);
    gateway.journal.write_ahead(std::slice::from_ref(&again));
    let mut other = TestGateway::load(open(&address)).unwrap();
    other.submit([3; 32], &[&payer.pay(&payee, 1).item]).unwrap();
    let result = gateway.journal.append(&Unit { events: vec![again], ..Unit::default() });
    assert!(matches!(result, Err(StoreError::Contradicted { .. })), "{result:?}");
}

#[test]
#[ignore = "postgres: needs postgres"]
fn abandoned_transaction_does_not_block_other_gateway() {
    let (_server, address) = server();
    let begun = retry_with_short_timeout(1, |options| {
        let gone = Postgres::open(&address, options, network().id())?;
        gone.begin(0).map(|_| gone)
    });
    // The first gateway stays connected but never finishes its transaction.
    let _gone = begun.unwrap();
    let other = Postgres::open(&address, options(), network().id()).unwrap();
    assert_eq!(other.begin(0).unwrap(), []);
    other.append(&Unit::default()).unwrap();
}

#[test]
#[ignore = "postgres: needs postgres"]
fn migrations_run_once_and_database_rejects_other_network_id() {
    let server = Server::start(None).unwrap();
    let address = address(server.dir());
    let open = |network| Postgres::open(&address, options(), network).map(drop);
    let missing = open(network().id()).unwrap_err();
    assert!(missing.to_string().contains("hundi-gateway migrate"), "{missing}");
    let migrated: Vec<usize> = std::thread::scope(|scope| {
        let migrate = || Postgres::migrate(&address, options(), network().id()).unwrap().len();
        let all: Vec<_> = (0..4).map(|_| scope.spawn(migrate)).collect();
        all.into_iter().map(|one| one.join().unwrap()).collect()
    });
    assert_eq!(migrated.iter().sum::<usize>(), usize::from(hundi_journal::event::FORMAT));
    open(network().id()).unwrap();
    assert!(matches!(open(NetworkId([9; 32])), Err(StoreError::OtherNetwork { .. })));
}

#[test]
#[ignore = "postgres: needs postgres"]
fn corrupt_offline_limit_row_is_skipped_and_not_overwritten() {
    let (server, address) = server();
    let journal = open(&address);
    let device = PublicKey([1; 32]);
    let row =
        "INSERT INTO standing (author, terms) VALUES (decode(repeat('01', 32), 'hex'), '\\x07')";
    block_on(async { server.connect().await.unwrap().batch_execute(row).await.unwrap() });
    assert_eq!(journal.standings(None).unwrap(), []);
    let refused = journal.change_standing(&device, |it| it.allow(Amount::MAX, 0)).unwrap_err();
    assert!(matches!(refused, StoreError::Standing { author, .. } if author == device));
}

/// Fixture for rebuilding a bank's journal: a bank directory without a journal, and an empty,
/// migrated database.
struct RebuildFixture {
    server: Server,
    home: Home,
    accounts: AccountsFile,
    _dir: TempDir,
}

impl RebuildFixture {
    fn new() -> Self {
        let server = Server::start(None).unwrap();
        let dir = tempfile::tempdir().unwrap();
        let home = Home::create(&dir.path().join("bank")).unwrap();
        let (network, bank) = ("village".to_owned(), "Village Bank".to_owned());
        let membership = Membership::New { network, bank, peers: Vec::new() };
        keys::init(&home, BankNumber(1), membership).unwrap();
        let network = home.network().unwrap().id();
        Postgres::migrate(&address(server.dir()), options(), network).unwrap();
        let accounts = AccountsFile::read(
            br#"{
                "accounts": [{ "account": "00000000000000000000000000000001", "name": "Asha",
                               "currency": "INR", "devices": [] }],
                "operations": [{ "kind": "fund", "account": "00000000000000000000000000000001",
                                 "currency": "INR", "amount_minor": 500,
                                 "reference": "00000000000000000000000000000002" }]
            }"#,
        )
        .unwrap();
        Self { server, home, accounts, _dir: dir }
    }

    /// Returns two sets of settings: with the journal in the directory, and with it in the
    /// database.
    fn store_settings(&self) -> [Settings; 2] {
        ["directory", &url(self.server.dir())].map(|store| {
            let given = [("profile", "demo"), ("store", store)].map(|(key, text)| RawSetting {
                place: "the test".to_owned(),
                key: key.to_owned(),
                text: text.to_owned(),
            });
            Settings::gather(given.to_vec()).unwrap()
        })
    }
}

#[test]
#[ignore = "postgres: needs postgres"]
fn journal_rebuilt_in_postgres_matches_one_rebuilt_on_disk() {
    let lost = RebuildFixture::new();
    let (home, accounts, [here, there]) = (&lost.home, &lost.accounts, lost.store_settings());
    let rebuilt = from_records(home, &here, Vec::new(), accounts, Run::Real).unwrap();
    // A gateway refuses to start on an empty database while the directory holds a journal.
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let begun = runtime.block_on(app::build(there.clone().config(home.clone())));
    assert!(matches!(begun, Err(BuildError::Beside(_))), "{begun:?}");
    assert_eq!(unmigrated_journal(home, &there).unwrap(), Some(home.dir().join("journal")));
    let copied = from_journal(home, &there, home.dir(), Run::Dry).unwrap();
    assert_eq!((copied.events, copied.head), (rebuilt.events, rebuilt.head));
    // Offline limits are stored outside the journal's events, and must be copied too.
    let (id, device) = (home.network().unwrap().id(), PublicKey([7; 32]));
    let limits = |journal: &dyn JournalStore| journal.standings(None).unwrap();
    let kept: Box<dyn JournalStore> =
        Box::new(Embedded::open(&home.dir().join("journal"), id).unwrap());
    kept.change_standing(&device, |held| held.limit = Amount::new(900).unwrap()).unwrap();
    let (set, records) = (limits(&*kept), BTreeSet::from_iter(kept.records().unwrap()));
    drop(kept);
    let copied = from_journal(home, &there, home.dir(), Run::Real).unwrap();
    let database = Postgres::open(&address(lost.server.dir()), options(), id).unwrap();
    assert_eq!((limits(&database), set.len()), (set, 1));
    assert!(!records.is_empty() && BTreeSet::from_iter(database.records().unwrap()) == records);
    assert_eq!(unmigrated_journal(home, &there).unwrap(), None);
    assert_eq!((copied.events, copied.head), (rebuilt.events, rebuilt.head));
    let again = from_records(home, &there, Vec::new(), accounts, Run::Real).unwrap();
    assert_eq!((again.events, again.head), (rebuilt.events, rebuilt.head));
    let occupied = from_journal(home, &there, home.dir(), Run::Real);
    assert!(matches!(occupied, Err(RebuildError::Occupied(events)) if events == rebuilt.events));
}

#[test]
#[ignore = "postgres: needs postgres"]
fn rebuild_is_refused_while_journal_is_in_use() {
    let lost = RebuildFixture::new();
    let (home, [here, there]) = (&lost.home, lost.store_settings());
    from_records(home, &here, Vec::new(), &lost.accounts, Run::Real).unwrap();
    let network = home.network().unwrap().id();
    let events = Embedded::open(&home.dir().join("journal"), network).unwrap().events().unwrap();
    let gateway = Postgres::open(&address(lost.server.dir()), options(), network).unwrap();
    gateway.begin(0).unwrap();
    std::thread::scope(|scope| {
        let rebuilt =
            scope.spawn(|| from_records(home, &there, Vec::new(), &lost.accounts, Run::Real));
        // The rebuild has read the journal, and is blocked on the gateway's open transaction.
        until("it waits", || rebuilt.is_finished() || has_lock_waiter(&lost.server));
        gateway.append(&Unit { events: events.clone(), ..Unit::default() }).unwrap();
        let rebuilt = rebuilt.join().unwrap();
        assert!(matches!(rebuilt, Err(RebuildError::InUse)), "{rebuilt:?}");
    });
    assert_eq!(gateway.events().unwrap(), events);
}

/// Returns whether any database connection is waiting for a lock.
fn has_lock_waiter(server: &Server) -> bool {
    block_on(async {
        let waiting = "SELECT FROM pg_locks WHERE NOT granted";
        !server.connect().await.unwrap().query(waiting, &[]).await.unwrap().is_empty()
    })
}
