//! A shop's old sales leave memory, and stay in its history.

use crate::bank::author;
use crate::world::World;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::replica::{Key, Shelf};

#[test]
fn archived_sales_are_listed_refunded_and_never_counted_twice() {
    let mut world = World::new();
    let (payer, shop) = (world.add(1, 10_000), world.add(2, 0));
    let sale = world.pay_at_stall(payer, shop, 100);
    let entry = world.devices[payer].store.item(&Key::Entry(author(1), sale)).unwrap();
    world.cut_all();
    world.decide(shop, 1, sale, Outcome::Settled);
    // Store it as ended, among copies with higher ids, as an earlier release would have.
    let state = &mut world.devices[shop].store.state;
    let row = state[&[b"entry/", &sale.0[..]].concat()].clone();
    let copies = (1..400_u16).map(|it| [&[255; 30][..], &it.to_be_bytes()].concat());
    for id in copies.chain([sale.0.to_vec()]) {
        state.insert([b"entry/", &id[..]].concat(), [&id, &row[32..row.len() - 1], &[1]].concat());
    }
    let device = &world.devices[shop];
    let before =
        device.store.load(&world.bank, Some(2), &Default::default()).history(&device.store);
    for _ in 0..2 {
        world.crash(shop);
        world.input(shop, hundi_engine::Input::Tick);
        world.publish(shop, vec![entry.clone()]);
        let device = &world.devices[shop];
        let list = |pages, most| {
            let mut listed = Vec::new();
            device.engine.visit_history(pages, &device.store, &mut |entry| {
                listed.push(entry);
                listed.len() < most
            });
            listed
        };
        assert_eq!((list(0..5, 170), list(0..5, 999)), (before[..170].to_vec(), before.clone()));
        let pages = (0..5).map(|it| list(it..it + 1, usize::MAX));
        assert_eq!(Vec::from_iter(pages.clone().map(|it| it.len())), [160, 80, 80, 80, 0]);
        assert_eq!(Vec::from_iter(pages.flatten()), before);
        assert_eq!(world.word(shop, &sale), "settled");
    }
    let refund = world.try_refund(shop, sale, None).unwrap();
    world.crash(shop);
    assert_eq!(world.view(shop, &sale).refund.map(|it| it.0), Some(refund));
    assert!(world.try_refund(shop, sale, None).is_err());
    assert_eq!(
        (world.history(shop).len(), world.balance(shop).received_settled.minor()),
        (401, 40_000)
    );
}
