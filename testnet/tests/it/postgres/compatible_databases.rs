//! Tests behaviour of PostgreSQL-compatible databases, such as CockroachDB and YugabyteDB, as far
//! as PostgreSQL can simulate it.

use super::block_on;
use super::engine::{address, options, retry_with_short_timeout, server};
use hundi_gateway_runtime::conformance::gateway::TestGateway;
use hundi_gateway_storage::fixtures::{founding, network};
use hundi_gateway_storage::journal::postgres::{Address, Options, Postgres};
use hundi_gateway_storage::journal::{JournalStore, StoreError};
use hundi_testnet::town::postgres::Server;
use std::sync::Arc;
use std::time::Duration;

/// SQL for a trigger function that rejects a given number of inserts with a given SQLSTATE.
const REFUSE: &str = "
    CREATE SEQUENCE tried;
    CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        IF nextval('tried') <= TG_ARGV[0]::BIGINT THEN
            RAISE EXCEPTION 'refused' USING ERRCODE = TG_ARGV[1];
        END IF;
        RETURN NULL;
    END $$";

/// SQL that delays the creation of one index by four seconds.
const SLOW_INDEX: &str = "
    CREATE FUNCTION wait() RETURNS event_trigger LANGUAGE plpgsql AS
        $$ BEGIN PERFORM pg_sleep(4) WHERE current_query() LIKE '%record_number%'; END $$;
    CREATE EVENT TRIGGER slow ON ddl_command_start WHEN TAG IN ('CREATE INDEX')
        EXECUTE FUNCTION wait()";

pub(super) fn run(server: &Server, sql: &str) {
    block_on(async { server.connect().await.unwrap().batch_execute(sql).await.unwrap() });
}

/// Commits the bank's initial events through a test gateway.
pub(super) fn commit_initial_events(address: &Address) {
    let journal = Postgres::open(address, options(), network().id()).unwrap();
    TestGateway::load(Arc::new(journal)).unwrap().try_decide([1; 32], &founding()).unwrap();
}

/// YugabyteDB reports every unclassified error as SQLSTATE `XX000`, and most of them are transient.
#[test]
#[ignore = "postgres: needs postgres"]
fn database_internal_error_is_retried_but_corruption_is_not() {
    let (server, address) = server();
    run(&server, REFUSE);
    let decide = |options, times: i64, state: &str| {
        let refuse = format!(
            "ALTER SEQUENCE tried RESTART; CREATE OR REPLACE TRIGGER refused \
             BEFORE INSERT ON journal EXECUTE FUNCTION refuse({times}, '{state}')"
        );
        run(&server, &refuse);
        let journal = Postgres::open(&address, options, network().id())?;
        let mut desk = TestGateway::load(Arc::new(journal))?;
        desk.try_decide([1; 32], &founding()).map(drop)
    };
    let damaged = decide(options(), 1, "XX001");
    assert!(matches!(damaged, Err(StoreError::Refused { .. })), "{damaged:?}");
    let second = Options { timeout: Duration::from_secs(1), ..options() };
    let for_good = decide(second, i64::MAX, "XX000");
    assert!(matches!(for_good, Err(StoreError::Away { .. })), "{for_good:?}");
    decide(options(), 3, "XX000").unwrap();
}

/// CockroachDB commits after every schema change, so an interrupted migration is left partly
/// applied.
#[test]
#[ignore = "postgres: needs postgres"]
fn interrupted_migration_is_completed() {
    let (server, address) = server();
    let open = || Postgres::open(&address, options(), network().id());
    let nothing_said = "DELETE FROM head; DELETE FROM migration";
    let no_tables = "DROP TABLE mention, record, snapshot; DELETE FROM head; DELETE FROM migration";
    for left in [nothing_said, no_tables, "DELETE FROM head"] {
        run(&server, left);
        let lacks = open();
        assert!(matches!(lacks, Err(StoreError::NoTables { .. })), "{left}: {lacks:?}");
        Postgres::migrate(&address, options(), network().id()).unwrap();
        open().unwrap();
    }
    commit_initial_events(&address);
}

#[test]
#[ignore = "postgres: needs postgres"]
fn migration_may_exceed_transaction_timeout() {
    let server = Server::start(None).unwrap();
    run(&server, SLOW_INDEX);
    let address = address(server.dir());
    let done =
        retry_with_short_timeout(2, |options| Postgres::migrate(&address, options, network().id()));
    assert_eq!(done.unwrap(), Vec::from_iter(1..=u32::from(hundi_journal::event::FORMAT)));
}

/// A read replica may lag behind, so the gateway must choose the writable server by default.
#[test]
#[ignore = "postgres: needs postgres"]
fn multi_host_url_selects_writable_server() {
    let [(follower, _), (leader, address)] = [server(), server()];
    run(&follower, "ALTER DATABASE postgres SET default_transaction_read_only = on");
    commit_initial_events(&address);
    let hosts = [follower, leader];
    let both = hosts.each_ref().map(|server| server.dir().to_str().unwrap().replace('/', "%2F"));
    let events = |asked| {
        let address = format!("postgres://hundi@{}/postgres{asked}", both.join(","));
        let address = Address::parse(&address).unwrap();
        let journal = Postgres::open(&address, options(), network().id()).unwrap();
        journal.events().unwrap().len()
    };
    assert_eq!(events("?target_session_attrs=any"), 0);
    assert!(events("") > 0);
}

/// The first database host in the URL accepts the connection but never responds.
#[test]
#[ignore = "postgres: needs postgres"]
fn hanging_server_fails_over_to_next_host() {
    let (good, address) = server();
    commit_initial_events(&address);
    let hangs = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let socket = good.dir().to_str().unwrap().replace('/', "%2F");
    let both = format!(
        "postgres://hundi@{},{socket}/postgres?sslmode=disable",
        hangs.local_addr().unwrap()
    );
    let both = Address::parse(&both).unwrap();
    let events = retry_with_short_timeout(2, |options| {
        Postgres::open(&both, options, network().id())?.events()
    });
    assert!(!events.unwrap().is_empty());
}
