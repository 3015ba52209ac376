//! Fuzz target for the store-and-forward server (message board) through which group members sync.
//! It accepts requests from anybody on a village hub's Wi-Fi.

use hundi_engine::board::{Board, InMemory, Label, Parcel, Question, Sender, covers};
use hundi_ledger::codec::encode;
use hundi_ledger::id::SealingKey;
use hundi_ledger::sign::SecretKey;

fn question(member: u8) -> Question {
    let key = SecretKey::from_seed(&[member; 32]);
    let sender = Sender { key: key.public(), sealing: SealingKey([member; 32]) };
    let has = Label { group: [7; 16], sender, seen: [(sender.id(), 2)].into(), roster: 1 };
    let parcel = Some(Parcel::new(has.clone(), vec![1; 8], &key));
    Question { has, skips: [([3; 6], 4)].into(), parcel }
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    vec![encode(&Question { parcel: None, ..question(2) })]
}

/// Checks that a request has a canonical encoding and is idempotent, returns only data that the
/// sender lacks, and never removes another member's data.
pub(crate) fn board(bytes: &[u8]) {
    let Ok(asked) = Question::decode(bytes) else { return };
    assert_eq!(encode(&asked), bytes);
    let (mut board, first) = (InMemory::default(), question(1));
    let [Ok(_), Ok(answer), Ok(again)] = [&first, &asked, &asked].map(|it| board.answer(it, 0));
    assert_eq!(answer, again);
    assert!(answer.parcel.is_none_or(|it| !covers(&asked.has.seen, &it.label.seen)));
    assert!(board.0.values().any(|(_, it)| Some(it) == first.parcel.as_ref()));
}
