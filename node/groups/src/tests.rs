//! Tests of documents with forged or legacy rows, which a current wallet never writes.

use crate::action::Action;
use crate::edit::Edit;
use crate::history::Kind;
use crate::legacy::version_row;
use crate::{Group, Person, Refusal};
use serde_json::json;

/// Returns Asha's group, a replica with Ravi's keys, and the id of a bill of 900 that she paid for
/// both.
fn group_with_bill() -> (Group, Group, String) {
    let person = |name: &str| Person { name: name.to_owned(), device: format!("1-{name}") };
    let mut asha = Group::begin("Friends", person("Asha"), &[1; 32]).unwrap();
    let ravi = Group::join(asha.invitation().unwrap(), person("Ravi"), &[2; 32]).unwrap();
    let rows = asha.document.join_rows(&ravi.keys.sender, person("Ravi"));
    asha.document.write(ravi.me(), rows, &[]).unwrap();
    asha.edit(Edit::Add { title: "Dinner".to_owned(), minor: 900, at: 0 }, &[3; 32]).unwrap();
    let bill = asha.view().bills[0].id.clone();
    (asha, ravi, bill)
}

#[test]
fn group_history_ignores_forged_edit_events() {
    let (mut asha, mut ravi, bill) = group_with_bill();
    let (hers, his) = (asha.event(Kind::Add, &bill), ravi.event(Kind::Add, &bill));
    let genuine = ravi.sign("1", &his);
    let wrong_key = ravi.sign("1", &hers).1;
    let altered = genuine.1.replace(r#""at":0"#, r#""at":1"#);
    let wrong_id = ravi.sign("2", &his).1;
    ravi.local.id[0] ^= 1;
    let wrong_group = ravi.sign("1", &his).1;
    for forged in [wrong_key, altered, wrong_id, wrong_group, format!(" {}", json!(his))] {
        asha.document.write(ravi.me(), vec![(genuine.0.clone(), forged)], &[]).unwrap();
        assert_eq!(asha.history().len(), 1);
        assert_eq!(asha.undo("1"), Err(Refusal::Missing));
    }
    asha.document.write(ravi.me(), vec![genuine], &[]).unwrap();
    assert_eq!(asha.history().len(), 2);
    assert_eq!(asha.undo("1"), Ok(()));
}

#[test]
fn legacy_bill_counts_as_debt_only_if_collection_fails() {
    let owed = |group: &Group| group.summary().accounts.iter().map(|it| it.balance).max();
    for (state, expected) in [("paid", 0), ("expired", 450)] {
        let (mut asha, ravi, bill) = group_with_bill();
        // Ravi collects the bill, and later upgrades.
        for row in [(format!("b/{bill}/asked"), "yes".to_owned()), version_row(&ravi.me())] {
            asha.document.write(ravi.me(), vec![row], &[]).unwrap();
            assert_eq!(owed(&asha), Some(0));
        }
        assert_eq!(asha.act(Action::Clear), Err(Refusal::Missing));
        let shares = json!([{ "from": "1-Ravi", "amount_minor": 450, "has_declined": false }]);
        let hold = json!({ "attempt": 0, "state": state, "to_device": "1-Asha", "shares": shares, "expires": 0 });
        asha.act(Action::Hold { bill, hold: serde_json::from_value(hold).unwrap() }).unwrap();
        assert_eq!(owed(&asha), Some(expected));
    }
}
