//! Integration tests of bill-splitting groups, through the public API and in-memory relays
//! (boards).
#![allow(clippy::unwrap_used)]

mod balances;
mod bills;
mod members;
mod participants;
mod phone;

use hundi_engine::board::{Board, InMemory, Question};
use hundi_groups::edit::{Change, Edit};
use hundi_groups::view::Bill;
use hundi_groups::{Group, Invitation, Person};
use hundi_ledger::codec;
use std::sync::atomic::{AtomicU64, Ordering};

fn entropy() -> [u8; 32] {
    static DRAWN: AtomicU64 = AtomicU64::new(0);
    *blake3::hash(&DRAWN.fetch_add(1, Ordering::Relaxed).to_le_bytes()).as_bytes()
}

fn person(name: &str) -> Person {
    Person { name: name.to_owned(), device: format!("1-{name}") }
}

/// Syncs with a relay as the wallet page does, then saves and reloads the group. Returns the number
/// of updates uploaded and downloaded.
fn sync_with_board(group: &mut Group, board: &mut InMemory) -> usize {
    let (mut brings, mut parcels) = (false, 0);
    loop {
        let question = codec::encode(&group.ask(brings.then(entropy).as_ref()));
        let Ok(answer) = board.answer(&Question::decode(&question).unwrap(), 0);
        let outcome = group.hear(&answer);
        parcels += usize::from(brings) + usize::from(outcome.is_more);
        assert!(parcels < 200 && !(brings && outcome.brings), "it does not end");
        if !outcome.is_more && !outcome.brings {
            *group = Group::open(&group.save()).unwrap();
            return parcels;
        }
        brings = outcome.brings;
    }
}

fn join(invitation: &Invitation, name: &str, board: &mut InMemory) -> Group {
    let link = format!("Come! https://pay.example/#{}. See you", invitation.fragment());
    let mut group =
        Group::join(Invitation::find(&link).unwrap(), person(name), &entropy()).unwrap();
    sync_with_board(&mut group, board);
    group
}

/// Creates a fully synced group of the named members, and their relay.
fn synced_group<const N: usize>(names: [&str; N]) -> ([Group; N], InMemory) {
    let mut board = InMemory::default();
    let mut all = vec![Group::begin("Friends", person(names[0]), &entropy()).unwrap()];
    sync_with_board(&mut all[0], &mut board);
    let invitation = all[0].invitation().unwrap();
    all.extend(names[1..].iter().map(|name| join(&invitation, name, &mut board)));
    all.iter_mut().for_each(|group| _ = sync_with_board(group, &mut board));
    (all.try_into().unwrap(), board)
}

/// Adds a bill and returns its id.
fn add(group: &mut Group, title: &str, minor: u64) -> String {
    group
        .edit(Edit::Add { title: title.to_owned(), minor, at: 1_800_000_000 }, &entropy())
        .unwrap();
    group.view().bills[0].id.clone()
}

fn change(group: &mut Group, bill: &str, change: Change) -> Bill {
    group.edit(Edit::Bill(bill.to_owned(), change), &entropy()).unwrap();
    group.bill(bill).unwrap()
}
