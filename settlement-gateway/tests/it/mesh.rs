//! The gateway as a mesh node: a payment relayed by a device settles, and its outcome is synced
//! back.

use crate::client::Api;
use crate::command_line::{self, connect, new_bank, spawn_with};
use crate::desk::{deed, member};
use crate::gateway::{Running, audited, balance, keep_in_directory, new_home, open, until};
use hundi_ledger::id::AuthorId;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Class;
use hundi_ledger::record::item::{Item, Subject};
use hundi_ledger::replica::Shelf;
use hundi_ledger::seal::SealingSecret;
use hundi_ledger::sign::SecretKey;
use hundi_node::daemon::{Config, Daemon, Listener, StoreFailed};
use hundi_node::engine;
use hundi_node::engine::ask;
use hundi_node::engine::output::Published;
use hundi_node::home::Home;
use hundi_node::phone_listener::BoxName;
use hundi_transports::conformance::PATIENCE;
use hundi_transports::container;
use serde_json::json;
use std::net::SocketAddr;
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;

#[tokio::test(flavor = "multi_thread")]
async fn relayed_payment_settles_and_outcome_reaches_relay() {
    let (_dir, home) = new_home();
    let gateway = Running::start(&home).await;
    let (mut payer, payee, account) = gateway
        .with(|api| {
            let (payer, _) = open(api, "Asha", 51, 1_000, 900);
            let (payee, account) = open(api, "Binu", 52, 1_000, 500);
            (payer, payee, account)
        })
        .await;
    let (carrier, _listener, task) = start_relay(&gateway, &home).await;

    // The gateway sends no customer's records to an unknown peer, so the relay gets the grants from
    // the payer.
    let author = payer.author;
    wait(&carrier, |engine, _| engine.peers().iter().any(|it| it.in_sync == Some(true))).await;
    assert_eq!(carrier.ask(|engine, _| engine.status().authors).await.unwrap(), 0);
    let items = records_about(&gateway, &home, author).await;
    carrier.command(ask::Publish { items }).await.unwrap();
    let made: Vec<_> = (0..5).map(|_| payer.pay(&payee, 30)).collect();
    let items: Vec<Vec<u8>> = made.iter().map(|made| made.item.clone()).collect();
    let count = items.len();
    let answer = carrier.command(ask::Publish { items }).await.unwrap();
    assert_eq!(answer, vec![Published::Taken; count]);
    gateway
        .with(move |api| {
            until(api, "/v1/status", |status| status["settled"] == 5);
            assert_eq!(balance(api, &account), 500 + 150);
            audited(api);
        })
        .await;
    // The relay receives the bank checkpoint that settles the last payment.
    let last = made.last().unwrap().id;
    wait(&carrier, move |engine, shelf| {
        let checkpoint = engine.author(&author, shelf).and_then(|held| held.checkpoint());
        checkpoint.is_some_and(|it| it.outcome(4, &last) == Some(Outcome::Settled))
    })
    .await;
    assert_eq!(payer.log.next_sequence(), Some(5));
    assert_eq!(payer.log.last().unwrap().kind.class(), Class::Money);
    carrier.stop().await;
    task.await.unwrap().unwrap();
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn payment_that_reaches_a_stopped_bank_settles_when_it_resumes() {
    keep_in_directory();
    let (_dir, home) = new_home();
    let gateway = Running::start(&home).await;
    let [(mut payer, _), (payee, account)] =
        gateway.with(|api| [51, 52].map(|seed| open(api, "Asha", seed, 1_000, 900))).await;
    let mut items = records_about(&gateway, &home, payer.author).await;
    items.push(payer.pay(&payee, 30).item);
    gateway.stop().await;
    command_line::json(home.dir(), &["restored"]);

    let gateway = Running::start(&home).await;
    let (relay, _listener, _task) = start_relay(&gateway, &home).await;
    wait(&relay, |engine, _| engine.peers().iter().any(|it| it.in_sync == Some(true))).await;
    let submissions = |api: &Api| {
        let metrics = String::from_utf8(api.download("/metrics")).unwrap();
        metrics.lines().find(|it| it.contains("mesh_submission_seconds_count")).unwrap().to_owned()
    };
    let before = gateway.with(submissions).await;
    relay.command(ask::Publish { items }).await.unwrap();
    let resumed = gateway.with(move |api| {
        hundi_kit::wait::until("the payment is deferred", || submissions(api) != before);
        api.ok("/v1/resume", &json!({}));
        until(api, "/v1/status", |status| status["settled"] == 1);
        assert_eq!(balance(api, &account), 100 + 30);
    });
    resumed.await;
    gateway.stop().await;
}

/// Starts a device without keys that connects to the gateway.
async fn start_relay(
    gateway: &Running,
    home: &Home,
) -> (Daemon, Listener, JoinHandle<Result<(), StoreFailed>>) {
    let status = gateway.with(|api| until(api, "/v1/status", |it| it["listen"] != json!([]))).await;
    let address: SocketAddr = status["listen"][0].as_str().unwrap().parse().unwrap();
    let started = Daemon::start(Config {
        network: home.network().unwrap(),
        store: home.dir().with_file_name("relay"),
        keys: None,
        listen: vec!["127.0.0.1:0".parse().unwrap()],
        mdns: false,
        bluetooth: None,
        reach: Some([address].into()),
        engine: engine::Config { sync_interval_ms: 200, ..engine::Config::default() },
        free_bytes_min: 0,
    });
    started.await.unwrap()
}

/// Returns the bank's signed records about one device.
async fn records_about(gateway: &Running, home: &Home, author: AuthorId) -> Vec<Vec<u8>> {
    let (file, network) = (gateway.with(|api| api.download("/v1/records")).await, home.network());
    let (mut items, network) = (container::decode(&file).unwrap().items, network.unwrap().id());
    items.retain(|it| Item::decode(&network, it).unwrap().subject() == Subject::Author(author));
    items
}

#[tokio::test(flavor = "multi_thread")]
async fn village_hub_receives_grants_of_accounts_assigned_to_it() {
    let (dir, home) = new_home();
    let gateway = Running::start(&home).await;
    let ((villager, account), status) = gateway
        .with(|api| {
            open(api, "Stranger", 52, 1_000, 900);
            let opened = open(api, "Asha", 51, 1_000, 900);
            (opened, until(api, "/v1/status", |it| it["listen"] != json!([])))
        })
        .await;
    let address: SocketAddr = status["listen"][0].as_str().unwrap().parse().unwrap();
    let signing = SecretKey::from_seed(&[53; 32]);
    let author = AuthorId { bank: villager.author.bank, key: signing.public() };
    let (village_box, _listener, task) = Daemon::start(Config {
        network: home.network().unwrap(),
        store: dir.path().join("box"),
        keys: Some(engine::Keys { author, signing, sealing: SealingSecret::from_bytes(&[53; 32]) }),
        listen: vec!["127.0.0.1:0".parse().unwrap()],
        mdns: false,
        bluetooth: None,
        reach: Some([address].into()),
        engine: engine::Config { is_box: true, sync_interval_ms: 200, ..engine::Config::default() },
        free_bytes_min: 0,
    })
    .await
    .unwrap();
    wait(&village_box, |engine, _| engine.peers().iter().any(|it| it.in_sync.is_some())).await;
    let mut items = records_about(&gateway, &home, villager.author).await;
    items.truncate(1);
    village_box.command(ask::Publish { items }).await.unwrap();
    let grants = move |engine: &engine::Engine, shelf: &dyn Shelf| {
        engine.author(&villager.author, shelf).map_or(0, |it| it.grants().count())
    };

    gateway.with(|api| until(api, "/v1/status", |it| it["mesh"]["unknown_boxes"] == 1)).await;
    assert_eq!(village_box.ask(grants).await.unwrap(), 1);
    let village = json!({ "box": BoxName::new("hundi.local", &author).unwrap().to_string() });
    gateway.with(move |api| api.ok(&format!("/v1/accounts/{account}/village"), &village)).await;
    wait(&village_box, move |engine, shelf| grants(engine, shelf) == 2).await;
    assert_eq!(village_box.ask(|engine, _| engine.status().authors).await.unwrap(), 1);
    gateway.with(|api| until(api, "/v1/status", |it| it["mesh"]["unknown_boxes"] == 0)).await;
    village_box.stop().await;
    task.await.unwrap().unwrap();
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn dialled_peer_stays_connected_until_its_address_is_disallowed() {
    let (dir, home) = new_home();
    let gateway = Running::start(&home).await;
    let (other, _listener, task) = Daemon::start(Config {
        network: home.network().unwrap(),
        store: dir.path().join("other"),
        keys: None,
        listen: vec!["127.0.0.1:0".parse().unwrap()],
        mdns: false,
        bluetooth: None,
        reach: None,
        engine: engine::Config::default(),
        free_bytes_min: 0,
    })
    .await
    .unwrap();
    let address = loop {
        if let [address] = other.listening().await.unwrap()[..] {
            break address;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    };
    gateway
        .with(move |api| {
            assert_eq!(api.post("/v1/dial", &json!({ "address": "somewhere" })).0, 422);
            assert_eq!(api.read("/v1/peers")["peers"], json!([]));
            // Dialling a peer from the back office needs a reason and the admin role.
            let [sita, anil] = [("sita", "reviewer"), ("anil", "admin")]
                .map(|(login, role)| member(api, login, role));
            let dial = |who: &Api| deed(who, "/v1/dial", json!({ "address": address }), "a branch");
            assert_eq!(dial(&sita)["status"], "waits");
            assert_eq!(dial(&anil)["status"], "done");
            until(api, "/v1/peers", |it| it["peers"] != json!([]));
            // An empty list of permitted addresses disconnects every peer.
            let none = deed(&anil, "/v1/reach", json!({ "reach": [] }), "moving house");
            assert_eq!(none["status"], "done", "{none}");
            until(api, "/v1/peers", |it| it["peers"] == json!([]));
        })
        .await;
    other.stop().await;
    task.await.unwrap().unwrap();
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn listed_node_gets_all_records_only_as_an_archive_node() {
    let (parent, dir) = new_bank();
    let signing = SecretKey::from_seed(&[53; 32]);
    let author = AuthorId { bank: hundi_ledger::id::BankNumber(1), key: signing.public() };
    let (archive, _listener, task) = Daemon::start(Config {
        network: Home::open(&dir).unwrap().network().unwrap(),
        store: parent.path().join("archive"),
        keys: Some(engine::Keys { author, signing, sealing: SealingSecret::from_bytes(&[53; 32]) }),
        listen: vec!["127.0.0.1:0".parse().unwrap()],
        mdns: false,
        bluetooth: None,
        reach: None,
        engine: engine::Config::default(),
        free_bytes_min: 0,
    })
    .await
    .unwrap();
    let address = loop {
        if let [address] = archive.listening().await.unwrap()[..] {
            break address.to_string();
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    };
    let start = |named: &str| {
        let settings = [("HUNDI_GATEWAY_ARCHIVE_NODES", named)];
        spawn_with(&dir, &["--peers", &address, "--reach", &address], &settings)
    };
    let state =
        |engine: &engine::Engine| (engine.mesh_status(0).is_archive, engine.status().authors);

    tokio::task::block_in_place(|| {
        let (process, api) = (start("none"), connect(&dir));
        open(&api, "Asha", 51, 1_000, 900);
        let unnamed = json!([author.to_string()]);
        until(&api, "/v1/status", |it| it["mesh"]["unnamed_archives"] == unnamed);
        assert_eq!(process.terminate().unwrap(), Some(0));
    });
    assert_eq!(archive.ask(move |engine, _| state(engine)).await.unwrap(), (false, 0));

    let _process = tokio::task::block_in_place(|| start(&author.to_string()));
    wait(&archive, move |engine, _| state(engine) == (true, 1)).await;
    archive.stop().await;
    task.await.unwrap().unwrap();
}

#[test]
fn startup_compares_all_records_only_without_sync_cursor() {
    let (parent, dir) = new_bank();
    // Runs the gateway once, and returns the number of full record comparisons logged so far.
    let run = |seed: u8| {
        let process = spawn_with(&dir, &[], &[("RUST_LOG", "hundi_gateway_runtime::bank=info")]);
        let (api, frozen) = (connect(&dir), json!(seed));
        let (phone, _) = open(&api, "Asha", seed, 1_000, 900);
        api.ok("/v1/freezes", &json!({ "author": phone.author.to_string() }));
        until(&api, "/v1/status", |it| it["mesh"]["alerts"] == frozen);
        assert_eq!(process.terminate().unwrap(), Some(0));
        std::fs::read_to_string(dir.join("log")).unwrap().matches("comparing all records").count()
    };
    assert_eq!([run(1), run(2)], [1, 1]);

    // An older copy of the mesh store resumes from its own cursor, without a full comparison.
    let (store, copy) = (Home::open(&dir).unwrap().store(), parent.path().join("copy"));
    command_line::copy(&store, &copy);
    assert_eq!(run(3), 1);
    std::fs::remove_dir_all(&store).unwrap();
    std::fs::rename(&copy, &store).unwrap();
    assert_eq!(run(4), 1);

    std::fs::remove_dir_all(&store).unwrap();
    assert_eq!([run(5), run(6)], [2, 2]);
}

/// Polls the daemon until `holds` is true, and panics on timeout.
async fn wait(
    daemon: &Daemon,
    holds: impl Fn(&engine::Engine, &dyn Shelf) -> bool + Clone + Send + 'static,
) {
    let deadline = Instant::now() + PATIENCE;
    while !daemon.ask(holds.clone()).await.unwrap() {
        assert!(Instant::now() < deadline);
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}
