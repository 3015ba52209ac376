//! Tests of bill splitting, edit validation and the merging of concurrent edits.

use super::{add, change, entropy, join, sync_with_board, synced_group};
use hundi_engine::board::InMemory;
use hundi_groups::Refusal;
use hundi_groups::edit::{Change, Edit};
use hundi_groups::split::Split;
use hundi_groups::view::Bill;

fn parts(bill: &Bill) -> Vec<u64> {
    bill.parts.iter().map(|it| it.minor).collect()
}

#[test]
fn bill_can_be_split_equally_by_weight_or_itemised() {
    let ([mut asha, ravi, meena], mut board) = synced_group(["Asha", "Ravi", "Meena"]);
    let [first, second, third] = [&asha, &ravi, &meena].map(|it| it.view().me);
    let id = add(&mut asha, " Dinner\nat Ravi's ", 100_000);
    let bill = asha.bill(&id).unwrap();
    assert_eq!((&*bill.heading.title, &*bill.to.name), ("Dinner at Ravi's", "Asha"));
    assert_eq!(parts(&bill), [33_334, 33_333, 33_333]);
    let mut edit = |it| change(&mut asha, &id, it);
    assert_eq!(parts(&edit(Change::Weight(third.clone(), 3))), [33_334, 33_333, 33_333]);
    assert_eq!(parts(&edit(Change::Split(Split::Shares))), [20_000, 20_000, 60_000]);
    assert_eq!(parts(&edit(Change::Weight(first, 0))), [0, 25_000, 75_000]);

    // All participants share the rice, and Ravi pays for the fish. The rest is tax and tip.
    assert_eq!(parts(&edit(Change::Split(Split::Items))), [0, 50_000, 50_000]);
    edit(Change::Item("Rice".to_owned(), 20_000));
    let fish = edit(Change::Item("Fish".to_owned(), 60_000)).items[1].id.clone();
    assert_eq!(parts(&edit(Change::Had(fish.clone(), second, true))), [0, 87_500, 12_500]);
    assert_eq!(parts(&edit(Change::Sum(0))), [0, 70_000, 10_000]);
    assert_eq!(parts(&edit(Change::RemoveItem(fish))), [0, 10_000, 10_000]);

    // A new member does not change the shares of existing bills.
    edit(Change::Ask);
    let open = add(&mut asha, "Taxi", 400);
    sync_with_board(&mut asha, &mut board);
    let late = join(&asha.invitation().unwrap(), "Late", &mut board);
    assert_eq!(parts(&late.bill(&id).unwrap()), [0, 10_000, 10_000, 0]);
    assert_eq!(parts(&late.bill(&open).unwrap()), [134, 133, 133, 0]);
}

#[test]
fn rejoined_member_keeps_bill_share() {
    let ([mut asha, mut ravi], mut board) = synced_group(["Asha", "Ravi"]);
    let (id, before) = (add(&mut ravi, "Rent", 300), ravi.view().me);
    for it in [Change::Split(Split::Shares), Change::Weight(before.clone(), 2)] {
        change(&mut ravi, &id, it);
    }
    ravi.edit(Edit::Remove(before), &entropy()).unwrap();
    [&mut ravi, &mut asha].into_iter().for_each(|it| _ = sync_with_board(it, &mut board));
    asha.edit(Edit::Invite, &entropy()).unwrap();
    sync_with_board(&mut asha, &mut board);
    let mut back = join(&asha.invitation().unwrap(), "Ravi", &mut board);
    let (bill, me) = (back.bill(&id).unwrap(), back.view().me);
    assert_eq!((parts(&bill), &bill.to.id), (vec![100, 200], &me));
    assert_eq!(parts(&change(&mut back, &id, Change::Weight(me, 0))), [300, 0]);
}

#[test]
fn invalid_edit_is_rejected_without_changes() {
    let ([mut asha], _) = synced_group(["Asha"]);
    let id = add(&mut asha, "Tea", 100);
    let before = asha.save();
    for (change, why) in [
        (Change::Title(" \u{202e}".to_owned()), Refusal::Empty),
        (Change::Note("क".repeat(501)), Refusal::Long),
        (Change::Sum(u64::MAX), Refusal::Large),
        (Change::Weight("nobody".to_owned(), 1), Refusal::Missing),
        (Change::Agree("made".to_owned(), String::new()), Refusal::Missing),
    ] {
        assert_eq!(asha.edit(Edit::Bill(id.clone(), change), &entropy()), Err(why));
    }
    assert_eq!(asha.save(), before);
}

#[test]
fn bill_edits_made_during_network_partition_merge_without_loss() {
    for edits in [0, 100] {
        let ([mut asha, mut ravi, mut meena], mut bank) = synced_group(["Asha", "Ravi", "Meena"]);
        let id = add(&mut asha, "Dinner", 124_000);
        [&mut asha, &mut ravi].into_iter().for_each(|it| _ = sync_with_board(it, &mut bank));
        let [mut east, mut west] = [InMemory::default(), InMemory::default()];
        (0..edits).for_each(|it| _ = change(&mut asha, &id, Change::Sum(it)));
        change(&mut asha, &id, Change::Sum(130_000));
        change(&mut asha, &id, Change::Item("Rice".to_owned(), 200));
        change(&mut ravi, &id, Change::Sum(125_000));
        change(&mut ravi, &id, Change::Note("with tip".to_owned()));
        change(&mut ravi, &id, Change::Item("Fish".to_owned(), 600));
        sync_with_board(&mut asha, &mut east);
        sync_with_board(&mut ravi, &mut west);
        // Meena makes no edits, and carries updates between the two relays.
        sync_with_board(&mut meena, &mut east);
        sync_with_board(&mut meena, &mut west);
        sync_with_board(&mut meena, &mut east);
        sync_with_board(&mut asha, &mut east);
        sync_with_board(&mut ravi, &mut west);
        let bill = asha.bill(&id).unwrap();
        assert_eq!([&ravi, &meena].map(|it| it.bill(&id).unwrap()), [bill.clone(), bill.clone()]);
        assert_eq!((&*bill.note, bill.items.len()), ("with tip", 2));
        let [dispute] = &bill.disputes[..] else { panic!("{bill:?}") };
        let mut sums: Vec<&str> = dispute.texts.iter().map(|it| &*it.text).collect();
        sums.sort_unstable();
        assert_eq!((&*dispute.what, sums), ("sum", vec!["125000", "130000"]));

        change(&mut ravi, &id, Change::Agree("sum".to_owned(), "125000".to_owned()));
        [&mut ravi, &mut asha].into_iter().for_each(|it| _ = sync_with_board(it, &mut bank));
        let bill = asha.bill(&id).unwrap();
        assert_eq!((bill.heading.minor, bill.disputes.len()), (125_000, 0));
        assert_eq!(
            sync_with_board(&mut asha, &mut bank) + sync_with_board(&mut ravi, &mut bank),
            0,
            "it comes to rest"
        );
    }
}

#[test]
fn group_at_size_limit_rejects_edits_until_bills_removed() {
    let ([mut asha, mut ravi], mut board) = synced_group(["Asha", "Ravi"]);
    let id = add(&mut asha, "Notes", 100);
    // Random characters, which do not compress.
    let noise = |letters: usize| -> String {
        let bytes: Vec<u8> = (0..letters.div_ceil(16)).flat_map(|_| entropy()).collect();
        let letter =
            |it: &[u8]| char::from_u32(0x2_0000 + u32::from(it[0] & 127) * 256 + u32::from(it[1]));
        bytes.chunks(2).filter_map(letter).take(letters).collect()
    };
    let refused = loop {
        let added = Edit::Add { title: noise(80), minor: 1, at: 0 };
        let note = |id| Edit::Bill(id, Change::Note(noise(500)));
        let done = asha.edit(added, &entropy());
        if let Err(why) =
            done.and_then(|()| asha.edit(note(asha.view().bills[0].id.clone()), &entropy()))
        {
            break why;
        }
    };
    assert_eq!(refused, Refusal::Full);
    [&mut asha, &mut ravi].into_iter().for_each(|it| _ = sync_with_board(it, &mut board));
    assert_eq!(ravi.view().bills, asha.view().bills);
    for bill in &ravi.view().bills[..3] {
        ravi.edit(Edit::Bill(bill.id.clone(), Change::Remove), &entropy()).unwrap();
    }
    assert_eq!(change(&mut ravi, &id, Change::Sum(7)).heading.minor, 7);
}
