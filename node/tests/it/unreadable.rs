//! Daemon shutdown, on request and on store read errors. Treating unreadable data as missing would
//! persist wrong state.

use crate::device::TestBank;
use hundi_engine::ask;
use hundi_ledger::id::{AuthorId, BankNumber};
use hundi_ledger::seal::SealingSecret;
use hundi_ledger::sign::SecretKey;
use hundi_node::daemon::{Config, Daemon, StoreFailed};
use hundi_node::engine::Config as EngineConfig;
use hundi_node::engine::output::Published;
use std::path::Path;

/// Corrupts the segment files while the store has them open.
fn damage(store: &Path) {
    let mut pending = vec![store.to_path_buf()];
    let mut segments = Vec::new();
    while let Some(dir) = pending.pop() {
        for entry in std::fs::read_dir(dir).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                pending.push(path);
            } else if path.extension().is_some_and(|it| it == "segment") {
                segments.push(path);
            }
        }
    }
    for path in segments {
        let mut bytes = std::fs::read(&path).unwrap();
        bytes.iter_mut().skip(64).for_each(|byte| *byte ^= 0x55);
        std::fs::write(&path, bytes).unwrap();
    }
}

fn config(bank: &TestBank, store: &Path) -> Config {
    Config {
        network: bank.0.network.clone(),
        store: store.to_owned(),
        keys: None,
        listen: Vec::new(),
        mdns: false,
        reach: None,
        bluetooth: None,
        // Disable the author cache, so that every lookup reads from the store.
        engine: EngineConfig { resident_authors: 0, ..EngineConfig::default() },
        free_bytes_min: 0,
    }
}

#[tokio::test]
async fn stop_waits_for_daemon_exit() {
    let bank = TestBank::new("stopped");
    let dir = tempfile::tempdir().unwrap();
    let config = config(&bank, &dir.path().join("store"));
    let (daemon, _listener, task) = Daemon::start(config).await.unwrap();
    daemon.stop().await;
    assert!(task.is_finished());
    daemon.stop().await;
}

#[tokio::test]
async fn store_read_error_fails_command_and_stops_daemon() {
    let bank = TestBank::new("unreadable");
    let dir = tempfile::tempdir().unwrap();
    let store = dir.path().join("store");
    let (daemon, _listener, task) = Daemon::start(config(&bank, &store)).await.unwrap();
    let key = SecretKey::from_seed(&[7; 32]).public();
    let author = AuthorId { bank: BankNumber(1), key };
    let sealing = SealingSecret::from_bytes(&[7; 32]).public();
    let items = bank.items(author, sealing, &[(0, 0), (1, 1_000)]);
    let answer = daemon.command(ask::Publish { items }).await.unwrap();
    assert_eq!(answer, vec![Published::Taken; 3]);
    damage(&store);
    let items = bank.items(author, sealing, &[(2, 1_000)]);
    let answer = daemon.command(ask::Publish { items }).await;
    assert!(answer.is_err(), "decided without what it could not read: {answer:?}");
    let ended = task.await.unwrap();
    assert!(matches!(ended, Err(StoreFailed::Read(_))), "{ended:?}");
}
