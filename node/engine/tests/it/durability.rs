//! Tests that outputs wait for durable writes, that state survives crashes, and that recorded runs
//! replay exactly.

use crate::bank::{author, keys};
use crate::device::{Device, Store};
use crate::world::{Over, World, pair, pay};
use hundi_engine::output::{PayError, SignError, WalletUnavailable};
use hundi_engine::{Answer, Config, Engine, Input, Output, Outputs, Write};
use hundi_ledger::sign::Verifier;
use std::collections::BTreeMap;

#[test]
fn outputs_wait_for_durable_write() {
    let (mut world, payer, payee) = pair(Over::Link);
    let request = world.request(payee, 1_000);
    world.devices[payer].acknowledges = false;
    let sends = world.devices[payer].sends;
    let command = world.begin(payer, pay(&request));
    assert!(world.devices[payer].sends > sends, "the offer is asked for");
    let delivered = world.delivered;
    world.run();
    assert_eq!(world.delivered, delivered, "but nothing has left");
    assert!(!world.devices[payer].answers.contains_key(&command), "nobody was told");
    assert!(world.history(payee).is_empty());
    world.acknowledge(payer);
    let Some(Answer::Pay(Ok(id))) = world.devices[payer].answers.remove(&command) else { panic!() };
    // The payee does not send its receipt until the receipt is on disk.
    world.devices[payee].acknowledges = false;
    world.run();
    assert_eq!(world.word(payee, &id), "received");
    assert_eq!(world.word(payer, &id), "signed");
    world.acknowledge(payee);
    world.devices[payer].acknowledges = true;
    world.run();
    assert_eq!(world.word(payer, &id), "received");
}

#[test]
fn failed_write_stops_signing_and_sending() {
    let (mut world, payer, payee) = pair(Over::Link);
    let link = world.devices[payer].engine.peers()[0].link;
    let request = world.request(payee, 1_000);
    world.devices[payer].acknowledges = false;
    world.begin(payer, pay(&request));
    let now_ms = world.now_ms;
    world.devices[payer].fail(now_ms);
    let sends = world.devices[payer].sends;
    let failed = PayError::Sign(SignError::Unable(WalletUnavailable::StoreFailed));
    assert_eq!(world.try_pay(payer, &request), Err(failed));
    world.input(payer, Input::Tick);
    world.input(payer, Input::Message { link, bytes: vec![1; 14] });
    world.input(payer, Input::LinkDown { link });
    world.input(payer, Input::Gossip { handle: 1, bytes: world.bank.certificate() });
    world.run();
    assert_eq!(world.devices[payer].sends, sends);
    assert!(world.history(payee).is_empty());
    // The payment whose write failed was never sent, so signing it again after the restart is not a
    // double spend.
    world.crash(payer);
    assert!(world.history(payer).is_empty());
    let id = world.pay(payer, &request);
    world.connect(payer, payee, Over::Link);
    world.run();
    assert_eq!(world.word(payer, &id), "received");
    assert!(!world.holds_proof(payee, &author(1)));
}

#[test]
fn crash_between_write_and_send_pays_once() {
    let mut world = World::new();
    let payer = world.add(1, 10_000);
    let payee = world.add(2, 0);
    let request = world.request(payee, 1_000);
    // The payment becomes durable, but there is no link to send it on.
    let id = world.pay(payer, &request);
    world.crash(payer);
    assert_eq!(world.word(payer, &id), "signed");
    assert_eq!(world.try_pay(payer, &request), Ok(id), "the payment that was made");
    world.connect(payer, payee, Over::Link);
    world.run();
    assert_eq!(world.word(payer, &id), "received");
    assert_eq!(world.history(payee).len(), 1);
    let next = world.paid(payer, payee, 10);
    assert_eq!(world.word(payer, &next), "received");
    assert_eq!(world.view(payer, &next).sequence, 1);
    assert!(!world.is_stopped(payer));
}

#[test]
fn crash_at_any_step_pays_once() {
    for steps in 0.. {
        let (mut world, payer, payee) = pair(Over::Link);
        let request = world.request(payee, 1_000);
        let id = world.pay(payer, &request);
        let done = (0..steps).any(|_| !world.deliver_one());
        for device in [payer, payee] {
            world.crash(device);
        }
        assert_eq!(world.try_pay(payer, &request), Ok(id));
        world.connect(payer, payee, Over::Link);
        world.run();
        for device in [payer, payee] {
            assert_eq!(world.word(device, &id), "received", "after {steps} steps");
            assert!(!world.is_stopped(device));
        }
        world.assert_converged();
        if done {
            assert!(steps > 1, "offer and answer were cut");
            break;
        }
    }
}

#[test]
fn recorded_run_replays_identically() {
    let mut world = World::new();
    let payer = world.add_with(Some(1), Config::default(), Store::default());
    world.devices[payer].recording = Some(Vec::new());
    world.publish(payer, world.records(1, 10_000));
    let payee = world.add(2, 500);
    let relay = world.add_relay();
    world.connect(payer, relay, Over::Gossip);
    world.connect(payer, payee, Over::Link);
    world.run();
    let request = world.request(payee, 1_000);
    let id = world.pay(payer, &request);
    world.pass(40);
    world.try_refund(payee, id, None).unwrap();
    world.pass(40);
    let calls = world.devices[payer].recording.take().unwrap();
    assert!(calls.len() > 20);
    let network = world.bank.network.clone();
    let mut engine = Engine::load(
        Config::default(),
        network,
        Some(keys(1)),
        vec![],
        vec![],
        &mut Verifier::default(),
    )
    .unwrap();
    let secrets = [keys(1).signing.to_seed().to_vec(), keys(1).sealing.to_bytes().to_vec()];
    for (at, call) in calls.iter().enumerate() {
        let input: Input = borsh::from_slice(&call.input).unwrap();
        let outputs = engine.handle(call.now_ms, call.entropy, input, &call.shelf);
        let bytes = borsh::to_vec(&outputs).unwrap();
        assert_eq!(bytes, call.outputs, "call {at}");
        let again: Outputs = borsh::from_slice(&bytes).unwrap();
        assert_eq!(again, outputs);
        for secret in &secrets {
            let holds = |bytes: &[u8]| bytes.windows(32).any(|window| window == &secret[..]);
            assert!(!holds(&call.input) && !holds(&bytes), "a key in a recorded run");
        }
    }
}

#[test]
fn reload_preserves_history_balance_and_items() {
    let mut world = World::new();
    let payer = world.add(1, 10_000);
    let payee = world.add(2, 500);
    world.connect(payer, payee, Over::Link);
    world.run();
    let id = world.paid(payer, payee, 1_000);
    world.try_refund(payee, id, Some(10)).unwrap();
    world.pass(60);
    for device in [payer, payee] {
        let device = &world.devices[device];
        let loaded = Device::new(&world.bank, device.seed, Config::default(), device.store.clone());
        let (old, new) = (&device.engine, &loaded.engine);
        assert_eq!(old.digest(), new.digest());
        let shelf = &device.store;
        assert_eq!(old.history(shelf), new.history(shelf));
        assert_eq!(old.balance(world.now(), shelf), new.balance(world.now(), shelf));
        assert_eq!(old.keys(shelf), new.keys(shelf));
        for key in old.keys(shelf) {
            assert!(device.store.items.contains_key(&key), "{key:?}");
        }
        assert_eq!(old.keys(shelf).len(), device.store.items.len(), "nothing else is stored");
    }
}

/// Creates a relay that holds the enrolment grants of 40 authors.
fn relay_with_authors() -> (World, usize) {
    let mut world = World::new();
    let relay = world.add_relay();
    world.publish(relay, (1..=40).map(|seed| world.grant(seed, 0, 0)).collect());
    (world, relay)
}

#[test]
fn full_load_rebuilds_missing_author_summaries() {
    let (mut world, relay) = relay_with_authors();
    let store = &mut world.devices[relay].store;
    let with = store.state.clone();
    assert_eq!(with.len(), 40 + 1, "one for each author, and the mark");
    // Each of these stored states must force the engine to load every record: no per-author
    // summaries, a summary of an unknown author, no marker that the summaries are complete, and
    // corrupt rows.
    let left = world.devices[relay].store.clone();
    let unknown = [&b"author/"[..], &author(77).to_bytes()].concat();
    let states = [
        BTreeMap::new(),
        BTreeMap::from([(unknown, vec![1, 2, 3])]),
        with.clone().into_iter().filter(|(key, _)| key != b"authors").collect(),
        with.clone().into_iter().map(|(key, bytes)| (key, [&bytes[..], &[9]].concat())).collect(),
    ];
    for state in states {
        let store = Store { state, ..left.clone() };
        assert!(store.opening(&world.bank, None, &Config::default()).is_none());
        let loaded = world.add_with(None, Config::default(), store);
        world.input(loaded, Input::Tick);
        assert_eq!(world.devices[loaded].store.state, with);
        assert!(
            world.devices[loaded].store.opening(&world.bank, None, &Config::default()).is_some()
        );
        world.crash(loaded);
        assert_eq!(world.devices[loaded].engine.digest(), world.devices[relay].engine.digest());
    }
}

/// A stored marker says that the per-author summaries are complete. A rebuild deletes the marker
/// before it writes the first summary, and restores it after the last.
#[test]
fn author_summary_rebuild_writes_completion_marker_last() {
    let (world, relay) = relay_with_authors();
    let device = &world.devices[relay];
    let mut engine = device.store.load(&world.bank, None, &Config::default());
    let outputs = engine.handle(world.now_ms, [1; 32], Input::Tick, &device.store);
    let Some(Output::Persist { writes, .. }) = outputs.first() else { panic!("{outputs:?}") };
    let mark = |write: &Write| match write {
        Write::DeleteState { key } => key == b"authors",
        _ => false,
    };
    assert!(mark(&writes[0]));
    let last = writes.last().unwrap();
    assert!(matches!(last, Write::State { key, .. } if key == b"authors"), "{last:?}");
    assert_eq!(writes.len(), 1 + 40 + 1);
}
