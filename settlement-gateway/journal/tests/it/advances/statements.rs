//! What a statement tells a device of its money.

use super::*;
use hundi_journal::rebuild::accounts::Accounts;
use hundi_ledger::mail::AdvanceStatement;
use hundi_ledger::mail::contents::short_id;
use hundi_ledger::record::item::Item;

fn statement(it: &Trade) -> AdvanceStatement {
    it.world.bank.draft_advance(&it.shop.key(), amount(LIMIT), it.world.now as u32).unwrap()
}

#[test]
fn statement_follows_payments_and_names_the_sales_that_it_includes() {
    let mut it = Trade::new();
    let (offered, cap) = (amount(LIMIT), amount(LIMIT));
    let consent = Consent { number: 1, up_to: offered };
    let first =
        AdvanceStatement { offered, consent, own: 100, cap, newest_grant: 2, ..Default::default() };
    assert_eq!(statement(&it), first);
    it.submit_supplies();
    let short = AdvanceStatement { own: -80, undecided_from: 2, ..first };
    assert_eq!(statement(&it), short);
    it.submit_sale();
    let named = vec![short_id(&it.sale.id)];
    assert_eq!(statement(&it), AdvanceStatement { own: 0, cap: amount(180), named, ..short });
    assert_eq!(it.world.bank.draft_news(&it.shop.key()).unwrap().funds, amount(0));
    it.world.now += 31 * DAY;
    assert_eq!(statement(&it).cap, cap);
}

#[test]
fn returned_sale_and_recall_are_not_named() {
    let mut it = Trade::new();
    it.submit_sale();
    it.world.submit_one(&receipt(&it.shop, &it.sale, RefusedDeclined, 0));
    it.world.submit_one(&Log::new(1).pay(&it.shop, &it.shop, 60).item);
    assert_eq!(it.position(), [0, 140, 40]);
    let AdvanceStatement { own, named, .. } = statement(&it);
    assert_eq!((own, named), (100, Vec::new()));
}

#[test]
#[ignore = "long: more events than a statement reads"]
fn statement_dates_the_sales_that_are_too_old_to_name() {
    let mut it = Trade::new();
    it.submit_sale();
    it.world.now += 5;
    (0..512).for_each(|_| it.world.fund(customer(2), 1));
    let AdvanceStatement { own, named, named_after, .. } = statement(&it);
    // Ten minutes allow for clocks that are ahead.
    assert_eq!((own, named, u64::from(named_after)), (692, Vec::new(), START + 605));
}

#[test]
fn money_kept_for_a_lost_payment_is_not_the_shops() {
    let mut it = Trade::new();
    let mut restored = World::of(&it.world.events, it.world.now);
    it.world.submit_one(&it.supplies[0].item);
    let items = Vec::from_iter(it.world.records.iter().map(Item::encode));
    let rebuilt = restored.call(|bank, now, entropy, keys| {
        Ok::<_, ()>(bank.rebuild(now, entropy, &items, &Accounts::default(), keys).outputs)
    });
    rebuilt.unwrap();
    it.world = restored;
    assert_eq!(it.position(), [0, 200, 100]);
    let AdvanceStatement { own, undecided_from, .. } = statement(&it);
    assert_eq!((own, undecided_from), (0, 1));
}
