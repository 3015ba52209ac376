//! Seeded fault-injection test with cut links, crashes, lost writes, mixed transports and advancing
//! clocks. No honest device may be accused of double spending, payer and payee must agree on
//! whether each payment was accepted, and all replicas must converge.

use crate::bank::{amount, author};
use crate::world::{Over, World, pay};
use hundi_engine::ask;
use hundi_engine::wallet::{PaymentState, Purpose};
use hundi_engine::{Answer, Command, LinkId};
use hundi_ledger::id::Hash;
use hundi_ledger::money::Amount;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_seeded::SeededRng;
use std::collections::BTreeMap;

#[derive(Default, Debug)]
struct Coverage {
    received: usize,
    refused: usize,
    refunds: usize,
    crashes: usize,
    lost_persists: usize,
    cuts: usize,
}

const DEVICES: usize = 5;

fn run(seed: u64, reached: &mut Coverage) {
    let mut rng = SeededRng::split_mix(seed);
    let mut world = World::new();
    for device in 0..DEVICES {
        world.add(device as u8 + 1, [20_000, 0][device % 2]);
    }
    let mut links: Vec<LinkId> = Vec::new();
    let mut signed: BTreeMap<(usize, Hash), PaymentState> = BTreeMap::new();
    for _ in 0..200 {
        let (a, b) = (rng.index(DEVICES), rng.index(DEVICES));
        match rng.index(12) {
            0 | 1 if a != b => {
                let over = [Over::Link, Over::Gossip][rng.index(2)];
                links.push(world.connect(a, b, over));
            }
            2 if !links.is_empty() => {
                let at = rng.index(links.len());
                world.cut(links.swap_remove(at));
                reached.cuts += 1;
            }
            3 | 4 if a != b => {
                let asked = 1 + rng.below(300);
                // The engine returns a payment request only once it is on disk, so let the payee's
                // writes complete.
                let acknowledges = std::mem::replace(&mut world.devices[b].acknowledges, true);
                world.acknowledge(b);
                let request = world.try_request(b, Some(asked), false);
                world.devices[b].acknowledges = acknowledges;
                if let Ok(request) = request {
                    world.begin(a, pay(&request));
                }
            }
            5 => {
                let history = world.history(a);
                let paid = history.iter().filter(|view| !view.outgoing);
                let paid: Vec<Hash> = paid.map(|view| view.id).collect();
                if !paid.is_empty() && rng.index(3) == 0 {
                    let payment = paid[rng.index(paid.len())];
                    // Refund each payment only once. Repeated partial refunds would exceed the
                    // number of unsettled entries that a payee accepts from one device.
                    let returned = Amount::ZERO;
                    let memo = hundi_ledger::codec::Text::default();
                    let command = Command::Refund(ask::Refund {
                        payment,
                        sum: Some(amount(1)),
                        returned,
                        memo,
                    });
                    world.begin(a, command);
                }
            }
            6 if rng.index(4) == 0 => {
                world.crash(a);
                reached.crashes += 1;
            }
            7 if rng.index(2) == 0 => world.devices[a].acknowledges = false,
            8 => {
                world.devices[a].acknowledges = true;
                if rng.index(3) == 0 {
                    reached.lost_persists += world.devices[a].unacknowledged();
                    world.crash(a);
                } else {
                    world.acknowledge(a);
                }
            }
            9 => world.pass(1 + rng.below(20)),
            _ => {
                for _ in 0..rng.index(40) {
                    world.deliver_one();
                }
            }
        }
        for (at, device) in world.devices.iter_mut().enumerate() {
            for (_, answer) in std::mem::take(&mut device.answers) {
                if let Answer::Pay(Ok(id)) | Answer::Refund(Ok(id)) = answer {
                    signed.insert((at, id), PaymentState::Signed);
                }
            }
        }
    }
    // Stop injecting faults and connect all devices in a ring.
    for device in 0..DEVICES {
        world.devices[device].acknowledges = true;
        world.acknowledge(device);
    }
    for device in 0..DEVICES {
        world.connect(device, (device + 1) % DEVICES, Over::Link);
    }
    world.pass(400);
    world.assert_converged();
    for device in 0..DEVICES {
        assert!(!world.is_stopped(device), "seed {seed}: nobody signed elsewhere");
        assert!(!world.holds_proof(device, &author(device as u8 + 1)));
    }
    for (payer, id) in signed.keys() {
        assert!(
            world.devices[*payer].engine.payment(id, &world.devices[*payer].store).is_some(),
            "seed {seed}: told, then lost"
        );
    }
    let mut answered = BTreeMap::new();
    for payer in 0..DEVICES {
        for view in world.history(payer) {
            let Some(party) = view.party.filter(|_| view.outgoing) else { continue };
            let payee = (0..DEVICES).find(|at| author(*at as u8 + 1) == party).unwrap();
            let theirs = world.view(payee, &view.id);
            assert_eq!(theirs.state, view.state, "seed {seed}: both know the same");
            assert_eq!(theirs.verdict, view.verdict);
            match view.verdict {
                Some(PayeeVerdict::Accepted) => {
                    reached.received += 1;
                    if let Purpose::Payment { request, .. } = view.purpose {
                        let other = answered.insert((payee, request.0), view.id);
                        assert_eq!(other, None, "seed {seed}: one request, one payment");
                    }
                }
                Some(_) => reached.refused += 1,
                None => panic!("seed {seed}: never answered: {view:?} {theirs:?}"),
            }
            reached.refunds += usize::from(matches!(view.purpose, Purpose::Refund { .. }));
        }
    }
}

#[test]
#[ignore = "long: many random days"]
fn honest_devices_converge_under_random_faults() {
    let mut reached = Coverage::default();
    for seed in 0..60 {
        run(seed, &mut reached);
    }
    println!("{reached:?}");
    assert!(reached.received > 300 && reached.refunds > 20, "{reached:?}");
    assert!(
        reached.crashes > 50 && reached.lost_persists > 20 && reached.cuts > 300,
        "{reached:?}"
    );
}
