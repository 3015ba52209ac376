//! Feasibility test for collaboratively edited documents, a feature that the protocol reserves but
//! does not implement. Automerge changes fit into log entries, and applying them in any order
//! yields the same document.

use crate::world::{A, Writer, id};
use automerge::transaction::Transactable;
use automerge::{ActorId, Automerge, Change, ObjType, ROOT, ReadDoc};
use hundi_ledger::record::entry::{Class, Kind};
use hundi_ledger::record::item::Item;
use hundi_seeded::SeededRng;

/// Number of changes that each of the two editors makes.
const CHANGES: i64 = 20;

/// Builds an Automerge document from the changes stored in the given log entries, ignoring entries
/// that are not document edits.
fn document(entries: &[Vec<u8>]) -> Automerge {
    let bodies = entries.iter().filter_map(|item| match Item::decode(&id(), item) {
        Ok(Item::Entry(entry)) if entry.header().kind.class() == Class::Document => {
            Some(entry.body().to_vec())
        }
        _ => None,
    });
    let changes = bodies.map(|body| Change::from_bytes(body).unwrap());
    let mut document = Automerge::new();
    document.apply_changes(changes.collect::<Vec<_>>()).unwrap();
    document
}

#[test]
fn concurrent_document_edits_merge_in_any_order() {
    let mut written = Vec::new();
    for number in [1, 2] {
        let mut writer = Writer::new(A, number);
        let mut own = Automerge::new().with_actor(ActorId::from(&writer.id.key.0[..]));
        for line in 0..CHANGES {
            let mut transaction = own.transaction();
            let item = transaction.put_object(ROOT, format!("{number}/{line}"), ObjType::Map);
            transaction.put(item.unwrap(), "minor", line * 125).unwrap();
            transaction.commit();
            let change = own.get_last_local_change().unwrap();
            written.push(writer.append(Kind::DOCUMENT, 0, 0, change.raw_bytes()).bytes);
        }
    }
    let one = document(&written);
    assert_eq!(one.length(ROOT), 2 * CHANGES.unsigned_abs() as usize);
    SeededRng::split_mix(1).shuffle(&mut written);
    assert_eq!(document(&written).get_heads(), one.get_heads());
}
