//! Tests the `power-cut` command: the node store and the journal keep every acknowledged write, and
//! with durable writes disabled the same test detects the loss. Also tests a store on a full disk.
//! Needs root and loop devices.

use hundi_node::store::{CommitError, OpenError, Store, StoreOptions, Write};
use hundi_testnet::town::disk::Disk;
use serde_json::Value;
use std::process::{Command, Output};

const PROGRAM: &str = env!("CARGO_BIN_EXE_hundi-judges");
const STORES: [&str; 2] = ["node", "journal"];

fn run(args: &[&str]) -> (Output, Value) {
    let output = Command::new(PROGRAM).args(["power-cut", "--json"]).args(args).output().unwrap();
    let progress = String::from_utf8_lossy(&output.stderr);
    let report = serde_json::from_slice(&output.stdout).expect(&progress);
    (output, report)
}

#[test]
#[ignore = "power-cuts: needs mount"]
fn acknowledged_writes_survive_power_cuts() {
    let (output, report) = run(&["--cuts", "15", "--seed", "2"]);
    assert_eq!((output.status.code(), &report["ok"]), (Some(0), &true.into()), "{report}");
    for store in STORES {
        let number = |name: &str| report[store][name].as_u64().unwrap();
        assert_eq!((number("cuts"), number("cuts_between_persist_and_ack")), (15, 10), "{report}");
        for none in ["lost", "unopened", "contradictions"] {
            assert_eq!(number(none), 0, "{report}");
        }
        assert!(number("acknowledged") > 50 && number("batches") >= number("acknowledged"));
        // A batch that reached its segment file is recovered even if it was never acknowledged.
        assert!(number("unacknowledged_found") > 0, "{report}");
        assert_eq!(number("kills"), 13, "before all cuts but the first of a store: {report}");
        assert!(number("indexes_caught_up") + number("indexes_rebuilt") > 0, "{report}");
    }
    assert!(report["node"]["freed"].as_u64().unwrap() > 0, "space was given back: {report}");
}

#[test]
#[ignore = "power-cuts: needs mount"]
fn power_cut_test_detects_data_loss_when_fsync_is_disabled() {
    let (output, report) = run(&["--cuts", "2", "--without-barrier"]);
    assert_eq!((output.status.code(), &report["ok"]), (Some(1), &false.into()), "{report}");
    for store in STORES {
        let failures = ["lost", "unopened", "contradictions"]
            .map(|name| report[store][name].as_u64().unwrap());
        assert!(failures.iter().sum::<u64>() > 0, "the rig did not notice: {report}");
    }
}

#[test]
#[ignore = "power-cuts: needs mount"]
fn full_disk_is_reported_and_keeps_acknowledged_writes() {
    let dir = tempfile::tempdir().unwrap();
    let disk = Disk::make(dir.path(), 16 << 20).unwrap();
    let path = disk.root().join("store");
    let open =
        || Store::open(&path, StoreOptions { segment_bytes: 1 << 20, ..StoreOptions::default() });
    let put = |key: &[u8], value: &[u8]| {
        [Write::Put { subject: b"s".to_vec(), key: key.to_vec(), value: value.to_vec() }]
    };
    let (store, _) = open().unwrap();
    disk.fill(8 << 20).unwrap();
    let mut acknowledged = 0u32;
    let error = loop {
        match store.commit(&put(&acknowledged.to_be_bytes(), &[7; 40_000])) {
            Ok(()) => acknowledged += 1,
            Err(error) => break error,
        }
        assert!(acknowledged < 1000, "the disk never filled");
    };
    assert!(matches!(&error, CommitError::Full { path: at } if at.starts_with(&path)), "{error:?}");
    assert!(error.to_string().contains("no space left"));
    assert!(matches!(store.commit(&put(b"", b"")), Err(CommitError::Poisoned { .. })));
    assert!(store.get(b"s", &0u32.to_be_bytes()).unwrap().is_some());
    drop(store);
    assert!(matches!(open(), Ok(_) | Err(OpenError::Full { .. })));
    disk.make_room().unwrap();
    let (store, _) = open().unwrap();
    let expected: Vec<_> = (0..acknowledged).map(|n| n.to_be_bytes().to_vec()).collect();
    let keys = store.keys(b"s").unwrap();
    assert!(keys.starts_with(&expected) && keys.len() <= expected.len() + 1);
    assert_eq!(store.check().unwrap().findings, []);
    store.commit(&put(b"", b"")).unwrap();
}
