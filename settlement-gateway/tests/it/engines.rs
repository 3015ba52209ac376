//! Runs the journal storage conformance suite on the embedded engine. The testnet runs it on a
//! temporary PostgreSQL server.

use hundi_gateway_runtime::conformance::keeps_what_it_acknowledged;
use hundi_gateway_storage::fixtures::network;
use hundi_gateway_storage::journal::embedded::{Embedded, Options};
use std::sync::Arc;

#[test]
#[ignore = "long: random work on a store"]
fn embedded_store_retains_acknowledged_writes() {
    // Run with the default batch size, then with one so small that an atomic commit spans several
    // batches.
    for (seed, batch_bytes_max) in [(1, Options::default().batch_bytes_max), (2, 20_000)] {
        let dir = tempfile::tempdir().unwrap();
        let open = || Embedded::open_with(dir.path(), network().id(), options(batch_bytes_max));
        keeps_what_it_acknowledged(seed, 60, &|| Arc::new(open().unwrap()));
    }
}

fn options(batch_bytes_max: usize) -> Options {
    Options { batch_bytes_max, ..Options::default() }
}
