//! Tests of group membership: joining, removal, and who can read or write the document.

use super::{add, entropy, join, person, sync_with_board, synced_group};
use hundi_engine::board::{Answer, Board, InMemory, PARCELS_MAX, Question};
use hundi_groups::edit::Edit;
use hundi_groups::{Group, Invitation, Refusal, Trouble};
use hundi_ledger::codec;

fn titles(group: &Group) -> Vec<String> {
    group.view().bills.into_iter().map(|it| it.title).collect()
}

fn names(group: &Group) -> Vec<String> {
    group.view().members.into_iter().map(|it| it.name).collect()
}

#[test]
fn removed_member_cannot_read_write_or_invite() {
    let ([mut asha, mut ravi, mut meena], mut board) = synced_group(["Asha", "Ravi", "Meena"]);
    let old = meena.invitation().unwrap();
    asha.edit(Edit::Remove(meena.view().me), &entropy()).unwrap();
    assert_eq!(asha.invitation(), None);
    add(&mut asha, "Surprise", 100);
    [&mut asha, &mut ravi, &mut meena]
        .into_iter()
        .for_each(|it| _ = sync_with_board(it, &mut board));
    assert_eq!((titles(&meena), meena.view().trouble), (vec![], Some(Trouble::ShutOut)));
    assert_eq!(names(&ravi), ["Asha", "Ravi", ""]);

    add(&mut meena, "Mine", 1);
    sync_with_board(&mut meena, &mut board);
    let again = join(&old, "Meena again", &mut board);
    assert_eq!(
        (titles(&again), again.view().trouble),
        (vec!["Mine".to_owned()], Some(Trouble::ShutOut))
    );
    // The removed member's update is ignored even if a relay delivers it unrequested.
    let parcel = meena.ask(Some(&entropy())).parcel;
    ravi.hear(&Answer { parcel, wants: false });
    sync_with_board(&mut ravi, &mut board);
    assert_eq!((titles(&ravi), names(&ravi).len()), (vec!["Surprise".to_owned()], 3));

    ravi.edit(Edit::Invite, &entropy()).unwrap();
    sync_with_board(&mut ravi, &mut board);
    let new = join(&ravi.invitation().unwrap(), "Kiran", &mut board);
    sync_with_board(&mut asha, &mut board);
    assert_eq!((titles(&new), new.view().trouble), (titles(&asha), None));
    assert_eq!(names(&asha), ["Asha", "Ravi", "", "Kiran"]);
}

#[test]
fn member_who_leaves_notifies_group_and_cannot_edit() {
    let ([mut asha, mut ravi], mut board) = synced_group(["Asha", "Ravi"]);
    add(&mut ravi, "Last round", 100);
    ravi.edit(Edit::Remove(ravi.view().me), &entropy()).unwrap();
    assert_eq!(ravi.edit(Edit::Invite, &entropy()), Err(Refusal::Outside));
    [&mut ravi, &mut asha].into_iter().for_each(|it| _ = sync_with_board(it, &mut board));
    assert_eq!(
        (titles(&asha), names(&asha)),
        (titles(&ravi), vec!["Asha".to_owned(), String::new()])
    );
    let device = &asha.bill(&asha.view().bills[0].id).unwrap().to.device;
    assert_eq!(device, "1-Ravi", "he is still paid what he has laid out");
}

#[test]
fn offline_member_syncs_with_members_invited_in_its_absence() {
    let ([mut asha, mut away, gone], mut board) = synced_group(["Asha", "Away", "Gone"]);
    add(&mut away, "Written on the way", 100);
    asha.edit(Edit::Remove(gone.view().me), &entropy()).unwrap();
    asha.edit(Edit::Invite, &entropy()).unwrap();
    sync_with_board(&mut asha, &mut board);
    let mut new = join(&asha.invitation().unwrap(), "New", &mut board);
    add(&mut new, "Welcome", 100);
    // Switch to an empty relay, which has none of the earlier updates.
    let mut board = InMemory::default();
    for _ in 0..3 {
        [&mut new, &mut away, &mut asha]
            .into_iter()
            .for_each(|it| _ = sync_with_board(it, &mut board));
    }
    assert_eq!(titles(&asha).len(), 2);
    for other in [&away, &new] {
        assert_eq!(
            (titles(other), names(other), other.view().trouble),
            (titles(&asha), names(&asha), None)
        );
    }
}

#[test]
fn relay_storage_is_encrypted_bounded_and_authenticated() {
    let ([mut asha, mut ravi], mut board) = synced_group(["Asha", "Ravi"]);
    let earlier = asha.ask(Some(&entropy()));
    add(&mut asha, "Dinner", 100);
    sync_with_board(&mut asha, &mut board);
    let Ok(_) = board.answer(&earlier, 0);
    let kept = codec::encode(&board.0);
    assert!(
        ["Dinner", "Asha", "Friends"]
            .iter()
            .all(|it| !kept.windows(it.len()).any(|at| at == it.as_bytes()))
    );
    sync_with_board(&mut ravi, &mut board);
    assert_eq!(titles(&ravi), ["Dinner"], "an earlier parcel replaces no later one");

    let mut forged = ravi.ask(Some(&entropy()));
    forged.has.sender = earlier.has.sender;
    forged.parcel.as_mut().unwrap().label.sender = earlier.has.sender;
    assert!(Question::decode(&codec::encode(&forged)).is_err());

    // Anyone with the group's id can evict members' updates, but only until they sync again.
    for time in 1..=PARCELS_MAX as u64 {
        let stranger =
            Group::join(asha.invitation().unwrap(), person("Stranger"), &entropy()).unwrap();
        let Ok(_) = board.answer(&stranger.ask(Some(&entropy())), time);
    }
    add(&mut asha, "Taxi", 100);
    [&mut asha, &mut ravi].into_iter().for_each(|it| _ = sync_with_board(it, &mut board));
    assert_eq!((titles(&ravi).len(), board.0.len()), (2, PARCELS_MAX));
}

#[test]
fn truncated_invitation_is_rejected() {
    let ([asha], _) = synced_group(["Asha"]);
    let whole = asha.invitation().unwrap().fragment();
    for cut in 0..whole.len() {
        assert_eq!(Invitation::find(&whole[..cut]), Err(Refusal::Invitation));
    }
}

#[test]
fn member_can_rejoin_without_duplicate_unless_removed_from_group() {
    for is_removed in [false, true] {
        let ([mut asha, mut ravi, meena], mut board) = synced_group(["Asha", "Ravi", "Meena"]);
        if is_removed {
            asha.edit(Edit::Remove(meena.view().me), &entropy()).unwrap();
        }
        let mut again = join(&meena.invitation().unwrap(), "Meena", &mut board);
        for _ in 0..2 {
            [&mut ravi, &mut asha].into_iter().for_each(|it| _ = sync_with_board(it, &mut board));
        }
        add(&mut ravi, "Surprise", 300);
        [&mut ravi, &mut again].into_iter().for_each(|it| _ = sync_with_board(it, &mut board));
        let present = asha.view().members.iter().filter(|it| !it.is_gone).count();
        assert_eq!((present, titles(&again).len()), if is_removed { (2, 0) } else { (3, 1) });
    }
}

/// If `KEEP` names a directory, the test also writes a new fixture there: one member's stored
/// group, the relay's updates and an invitation.
#[test]
fn group_saved_by_earlier_release_loads_and_syncs() {
    if let Some(folder) = std::env::var_os("KEEP") {
        let ([mut asha, mut ravi], mut board) = synced_group(["Asha", "Ravi"]);
        add(&mut asha, "Dinner", 124_000);
        add(&mut ravi, "Taxi", 300);
        sync_with_board(&mut asha, &mut board);
        let kept = codec::encode(&(ravi.save(), board.0, asha.invitation().unwrap().fragment()));
        std::fs::write(std::path::Path::new(&folder).join("group"), kept).unwrap();
    }
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../testnet/released/2026-12-26/group");
    let (stored, parcels, invitation): (Vec<u8>, _, String) =
        borsh::from_slice(&std::fs::read(file).unwrap()).unwrap();
    let (mut ravi, mut board) = (Group::open(&stored).unwrap(), InMemory(parcels));
    sync_with_board(&mut ravi, &mut board);
    let meena = join(&Invitation::find(&invitation).unwrap(), "Meena", &mut board);
    let mut sums: Vec<u64> = meena.view().bills.iter().map(|it| it.minor).collect();
    sums.sort_unstable();
    assert_eq!((sums, names(&meena).join(" ")), (vec![300, 124_000], "Asha Ravi Meena".to_owned()));
}
