//! The gateway notifies phones of payments that they received while offline.

use crate::gateway::{Running, new_home, open, until};
use hundi_gateway_storage::journal::JournalStore;
use hundi_gateway_storage::journal::embedded::Embedded;
use hundi_gateway_storage::paths::journal_dir;
use hundi_journal::news::Cursor;
use hundi_ledger::seal::SealingSecret;
use hundi_ledger::sign::SecretKey;
use hundi_node::daemon::{Config, Daemon, StoreFailed};
use hundi_node::engine::wallet::{PaymentState, PaymentView};
use hundi_node::engine::{self, Keys};
use hundi_node::home::Home;
use hundi_people::Person;
use hundi_transports::conformance::PATIENCE;
use serde_json::json;
use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;

const PAYER: u8 = 61;
const PAYEE: u8 = 62;

/// The payee's phone.
struct Phone {
    daemon: Daemon,
    task: JoinHandle<Result<(), StoreFailed>>,
}

impl Phone {
    /// Starts the phone's node with the gateway as its only peer.
    async fn on(home: &Home, dir: &Path, device: &Person, gateway: &Running) -> Self {
        let listens = |api: &crate::client::Api| {
            until(api, "/v1/status", |it| it["listen"].as_array().unwrap().len() == 1)
        };
        let status = gateway.with(listens).await;
        let address: SocketAddr = status["listen"][0].as_str().unwrap().parse().unwrap();
        let keys = Keys {
            author: device.author,
            signing: SecretKey::from_seed(&[PAYEE; 32]),
            sealing: SealingSecret::from_bytes(&[PAYEE; 32]),
        };
        let (daemon, _listener, task) = Daemon::start(Config {
            network: home.network().unwrap(),
            store: dir.join("payee"),
            keys: Some(keys),
            listen: vec!["127.0.0.1:0".parse().unwrap()],
            mdns: false,
            bluetooth: None,
            reach: Some([address].into()),
            engine: engine::Config { sync_interval_ms: 200, ..engine::Config::default() },
            free_bytes_min: 0,
        })
        .await
        .unwrap();
        Self { daemon, task }
    }

    /// Waits until the history has exactly `count` payments, each with an outcome, and returns it.
    async fn shows(&self, count: usize) -> Vec<PaymentView> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let history = self.daemon.ask(|engine, shelf| engine.history(shelf)).await.unwrap();
            let ended = history.iter().filter(|it| it.outcome.is_some()).count();
            if ended == count && history.len() == count {
                return history;
            }
            assert!(Instant::now() < deadline, "{ended} of {count}: {history:?}");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    async fn off(self) {
        self.daemon.stop().await;
        self.task.await.unwrap().unwrap();
    }
}

/// Reads the phone's notification cursor from the journal, retrying while a stopped gateway is
/// still closing its store.
fn cursor(home: &Home, device: &Person) -> Option<Cursor> {
    let journal = loop {
        match Embedded::open(&journal_dir(home), home.network().unwrap().id()) {
            Ok(journal) => break journal,
            Err(error) if format!("{error}").contains("in use by process") => {
                std::thread::sleep(Duration::from_millis(20));
            }
            Err(error) => panic!("{error}"),
        }
    };
    journal.cursor(&device.author.key).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn offline_payee_learns_of_all_payments_even_after_gateway_restart() {
    crate::gateway::keep_in_directory();
    let (dir, home) = new_home();
    let gateway = Running::start(&home).await;
    let (mut payer, payee) = gateway
        .with(|api| (open(api, "Asha", PAYER, 1_000, 900).0, open(api, "Binu", PAYEE, 500, 500).0))
        .await;
    // Make more payments than one bank checkpoint can list individually.
    let made: Vec<_> = (0..150).map(|_| payer.pay(&payee, 1).item).collect();
    gateway.with(move |api| api.submit(&made)).await;
    let phone = Phone::on(&home, dir.path(), &payee, &gateway).await;
    let history = phone.shows(150).await;
    assert!(history.iter().all(|it| it.state == PaymentState::Settled && it.verdict.is_none()));
    // A further payment arrives while the phone is connected.
    let more = payer.pay(&payee, 7).item;
    gateway.with(move |api| api.submit(&[more])).await;
    phone.shows(151).await;
    phone.off().await;
    gateway.stop().await;
    let told = cursor(&home, &payee).unwrap();

    let gateway = Running::start(&home).await;
    let more = payer.pay(&payee, 8).item;
    gateway.with(move |api| api.submit(&[more])).await;
    let phone = Phone::on(&home, dir.path(), &payee, &gateway).await;
    phone.shows(152).await;
    phone.off().await;
    gateway.stop().await;
    assert!(cursor(&home, &payee).unwrap().told >= told.told);
}

#[tokio::test(flavor = "multi_thread")]
async fn phone_reported_lost_gets_no_payment_notifications() {
    crate::gateway::keep_in_directory();
    let (dir, home) = new_home();
    let gateway = Running::start(&home).await;
    let (mut payer, payee) = gateway
        .with(|api| (open(api, "Asha", PAYER, 1_000, 900).0, open(api, "Binu", PAYEE, 500, 500).0))
        .await;
    let report = json!({ "author": payee.author.to_string(), "reason": "lost" });
    gateway.with(move |api| api.ok("/v1/freezes", &report)).await;
    let made = payer.pay(&payee, 7).item;
    gateway.with(move |api| api.submit(&[made])).await;
    let phone = Phone::on(&home, dir.path(), &payee, &gateway).await;
    let deadline = Instant::now() + PATIENCE;
    loop {
        let knows = phone.daemon.ask(move |engine, _| {
            engine.replica().frozen().count() == 1
                && engine.peers().iter().any(|peer| peer.in_sync == Some(true))
        });
        if knows.await.unwrap() {
            break;
        }
        assert!(Instant::now() < deadline);
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    phone.shows(0).await;
    let knows_payer =
        phone.daemon.ask(move |engine, _| engine.replica().is_certified(&payer.author));
    assert!(!knows_payer.await.unwrap());
    phone.off().await;
    gateway.stop().await;
    assert_eq!(cursor(&home, &payee), None, "it was never begun");
}
