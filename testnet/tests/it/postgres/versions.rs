//! Tests different releases sharing one database: journal format versions, and migrations and
//! copies of the customer database.

use super::block_on;
use super::compatible_databases::{commit_initial_events, run};
use super::engine::{options, server};
use hundi_gateway_storage::db::conformance::copies_one_snapshot_in_pages;
use hundi_gateway_storage::db::rows::Rows;
use hundi_gateway_storage::fixtures::network;
use hundi_gateway_storage::journal::postgres::{Address, Postgres};
use hundi_gateway_storage::journal::{JournalStore, StoreError, Unit};
use hundi_journal::event::{Change, Event, FORMAT};

/// Query for the minimum schema version that a gateway must support. Every release compares it with
/// its latest migration.
const SERVES: &str = "SELECT max(serves) FROM migration";

fn open(address: &Address) -> Result<Postgres, StoreError> {
    Postgres::open(address, options(), network().id())
}

fn number(store: &Postgres, query: &'static str) -> u64 {
    store.select(&(query, Vec::new())).unwrap()[0].number().unwrap()
}

#[test]
#[ignore = "postgres: needs postgres"]
fn upgrading_journal_format_locks_out_only_older_gateways() {
    let (server, address) = server();
    let store = open(&address).unwrap();
    assert_eq!((store.outdated_gateways().unwrap(), number(&store, SERVES)), (0, 1));
    block_on(async {
        let old = server.connect().await.unwrap();
        let named = (2..FORMAT).map(|format| format!("hundi-gateway format={format}"));
        for name in named.chain(["hundi-gateway".to_owned()]) {
            old.batch_execute(&format!("SET application_name = '{name}'")).await.unwrap();
            let seen = std::thread::scope(|scope| scope.spawn(|| store.outdated_gateways()).join());
            assert_eq!(seen.unwrap().unwrap(), 1, "{name}");
        }
    });
    assert!(store.require_format(FORMAT + 1).is_err());
    for (format, serves) in
        [(1, 1), (2, 2), (2, 2), (1, 2)].into_iter().chain((3..=FORMAT).map(|it| (it, it.into())))
    {
        store.require_format(format).unwrap();
        assert_eq!(number(&store, SERVES), serves);
    }
    commit_initial_events(&address);
}

#[test]
#[ignore = "postgres: needs postgres"]
fn old_schema_migrates_and_incompatible_schema_is_refused() {
    let (server, address) = server();
    run(&server, "DELETE FROM migration WHERE number > 1; DROP TABLE register_migration, login");
    commit_initial_events(&address);
    let migrate = || Postgres::migrate(&address, options(), network().id());
    assert_eq!(
        [migrate().unwrap(), migrate().unwrap()],
        [Vec::from_iter(2..=u32::from(FORMAT)), vec![]]
    );
    run(&server, "INSERT INTO register_migration VALUES (98, 1)");
    let indexes = "SELECT count(*) FROM pg_indexes WHERE indexname = 'login_who'";
    assert_eq!(number(&open(&address).unwrap(), indexes), 1);
    run(&server, "INSERT INTO register_migration VALUES (99, 98)");
    assert!(open(&address).unwrap_err().needs_later_release());
    assert!(migrate().unwrap_err().needs_later_release());
}

#[test]
#[ignore = "postgres: needs postgres"]
fn paginated_customer_database_copy_reads_one_snapshot() {
    let servers = [server(), server()];
    let [from, to] = servers.each_ref().map(|(_, address)| open(address).unwrap());
    copies_one_snapshot_in_pages(&from, &to);
}

#[test]
#[ignore = "postgres: needs postgres"]
fn journal_format_upgrade_raises_minimum_schema_version() {
    let (_server, address) = server();
    let (store, change) = (open(&address).unwrap(), Change::FormatRaised { version: 2 });
    let events = vec![Event { number: 1, at: 0, transactions: Vec::new(), change }];
    store.begin(0).unwrap();
    store.write_ahead(&events);
    store.append(&Unit { events, ..Unit::default() }).unwrap();
    assert_eq!(number(&store, SERVES), 2);
}
