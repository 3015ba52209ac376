//! Tests synchronous replication. PostgreSQL makes a commit visible even if its wait for the
//! standby was interrupted, but no gateway may acknowledge such a commit. The configured standby
//! never connects.

use super::block_on;
use super::compatible_databases::{commit_initial_events, run};
use super::engine::{options, server};
use hundi_gateway_storage::fixtures::network;
use hundi_gateway_storage::journal::postgres::Postgres;
use hundi_gateway_storage::journal::{JournalStore, Unit};
use hundi_kit::wait::until;
use hundi_testnet::town::postgres::Server;

const WAITING: &str = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
/// SQL that counts the gateways waiting for the standby server to confirm that it has the events
/// they have read.
pub(super) const BARRIERS: &str = "SELECT count(*) FROM pg_stat_activity \
    WHERE wait_event = 'SyncRep' AND query LIKE '%pg_logical_emit_message%'";
pub(super) const CANCEL: &str =
    "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
const TERMINATE: &str =
    "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'";

pub(super) fn count(server: &Server, sql: &str) -> i64 {
    block_on(async { server.connect().await.unwrap().query_one(sql, &[]).await.unwrap().get(0) })
}

/// Sets the synchronous standby's name. Takes effect at the next restart or configuration reload.
pub(super) fn require_standby(server: &Server, name: &str) {
    run(server, &format!("ALTER SYSTEM SET synchronous_standby_names = '{name}'"));
}

#[test]
#[ignore = "postgres: needs postgres"]
fn commit_is_acknowledged_only_after_replication() {
    for interrupt in [CANCEL, TERMINATE] {
        let (mut server, address) = server();
        require_standby(&server, "absent");
        server.kill().unwrap();
        server.start_again().unwrap();
        let other = Postgres::open(&address, options(), network().id()).unwrap();
        let author = std::thread::spawn(move || commit_initial_events(&address));
        until("the commit waits", || count(&server, WAITING) == 1);

        run(&server, interrupt);
        until("its author waits again", || author.is_finished() || count(&server, BARRIERS) == 1);
        assert!(!author.is_finished(), "{interrupt}");

        // The other gateway sees the commit, as it would when a client retries there.
        let reader = std::thread::spawn(move || {
            let events = other.begin(0).unwrap().remove(0).events;
            other.append(&Unit::default()).unwrap();
            assert_eq!(other.events().unwrap(), events);
        });
        until("the reader waits", || reader.is_finished() || count(&server, BARRIERS) == 2);
        assert!(!reader.is_finished(), "{interrupt}");

        require_standby(&server, "");
        run(&server, "SELECT pg_reload_conf()");
        author.join().unwrap();
        reader.join().unwrap();
    }
}
