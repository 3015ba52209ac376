//! A rebuild on a machine whose clock is wrong.

use crate::world::*;
use hundi_journal::input::{Input, Operation};
use hundi_journal::rebuild::accounts::Accounts;
use hundi_ledger::record::item::Item;

#[test]
fn clock_ahead_in_a_rebuild_releases_no_reserve() {
    for (has_backup, has_bulletin) in [(true, true), (true, false), (false, true)] {
        let mut lost = World::new();
        let (payer, mut log) = lost.payer(1, 100);
        let payee = lost.enrol(customer(2), 2);
        lost.handle(Input::Bulletin).unwrap();
        let kept =
            lost.records.iter().filter(|it| has_bulletin || !matches!(it, Item::Bulletin(_)));
        let items = Vec::from_iter(kept.map(Item::encode));
        let posted = lost.events.iter().flat_map(|event| &event.transactions);
        let operations = posted.filter_map(Operation::of).collect();
        let accounts = Accounts { operations, ..Accounts::of(&lost.bank) };

        let backup = if has_backup { lost.events.len() } else { 0 };
        let mut world = World::of(&lost.events[..backup], START + 365 * DAY);
        let rebuilt = world.call(|bank, now, entropy, keys| {
            Ok::<_, ()>(bank.rebuild(now, entropy, &items, &accounts, keys).outputs)
        });
        rebuilt.unwrap();
        world.handle(Input::Bulletin).unwrap();
        world.handle(Input::Tick).unwrap();
        assert_eq!(world.bank.bank_time(world.now), START + 3 * 3_600);
        assert!(settled(&world.submit_one(&log.pay(&payer, &payee, 30).item)));
        let shown = [world.held(1), world.balance_reserve(&payer, 1), world.held(2)];
        assert_eq!(shown, [0, 70, 30], "backup: {has_backup}, bulletin: {has_bulletin}");
        world.check();
    }
}
