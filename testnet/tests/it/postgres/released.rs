//! The journal that a release has kept in PostgreSQL: today's gateway opens it, and the bank is the one that it was.

use super::block_on;
use super::engine::url;
use crate::released::releases;
use crate::released::world::{World, unpack};
use hundi_testnet::town::postgres::Server;

#[test]
#[ignore = "postgres: needs postgres, xz"]
fn a_journal_in_a_database_opens_as_it_was_and_goes_on() {
    for release in releases("postgres.tar.xz") {
        let server = Server::start(None).unwrap();
        let dir = tempfile::tempdir().unwrap();
        unpack(&release.join("postgres.tar.xz"), dir.path());
        let rows = std::fs::read_to_string(dir.path().join("postgres.sql")).unwrap();
        block_on(async { server.connect().await.unwrap().batch_execute(&rows).await.unwrap() });
        World::unpack(&release).holds(&["--store", &url(server.dir())]);
    }
}
