//! Tests that the current gateway opens PostgreSQL journals from earlier releases with the bank's
//! state unchanged.

use super::block_on;
use super::engine::url;
use crate::released::releases;
use crate::released::world::{World, unpack};
use hundi_testnet::town::postgres::Server;

#[test]
#[ignore = "postgres: needs postgres, xz"]
fn postgres_journal_from_earlier_release_opens_and_accepts_payments() {
    for release in releases("postgres.tar.xz") {
        let server = Server::start(None).unwrap();
        let dir = tempfile::tempdir().unwrap();
        unpack(&release.join("postgres.tar.xz"), dir.path());
        let rows = std::fs::read_to_string(dir.path().join("postgres.sql")).unwrap();
        block_on(async { server.connect().await.unwrap().batch_execute(&rows).await.unwrap() });
        World::unpack(&release).holds(&["--store", &url(server.dir())]);
    }
}
