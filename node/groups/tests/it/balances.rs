//! Balances, settling up, the change log and former members.

use super::phone::{Phone, list, phones, sync};
use hundi_engine::board::{Answer, InMemory};
use hundi_ledger::codec;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};

fn ids<const N: usize>(phones: &[Phone; N]) -> [String; N] {
    phones.each_ref().map(|it| it.id.clone())
}

fn cash(from: &str, to: &str, minor: u64) -> Value {
    json!({ "cash": { "from": from, "to": to, "minor": minor } })
}

#[test]
fn settling_differently_split_bills_leaves_all_balances_zero() {
    let (mut all, mut board) = phones(["Asha", "Ravi", "Meena", "Kiran", "Dev"]);
    let [a, r, m, k, d] = &ids(&all);
    for (payer, minor) in [(0, 100_001), (1, 33_333), (2, 7), (3, 250_000)] {
        all[payer].add(minor);
    }
    let dev = &mut all[4];
    let bills = [1_000, 90_000, 5_000, 700, 1_100, 500].map(|it| dev.add(it));
    dev.change(&bills[0], json!({ "weight": [a, 0] }));
    dev.act(json!({ "payers": { "bill": bills[1], "amounts": { a: 60_000, r: 30_000 } } }));
    dev.act(json!({ "exact": { "bill": bills[2], "amounts": { m: 1_234, k: 3_766 } } }));
    dev.change(&bills[3], json!({ "split": "shares" }));
    dev.change(&bills[3], json!({ "weight": [d, 3] }));
    dev.change(&bills[4], json!({ "split": "items" }));
    dev.change(&bills[4], json!({ "item": ["Rice", 500] }));
    dev.change(&bills[4], json!({ "item": ["Fish", 500] }));
    let fish = dev.ok(json!({ "view": { "bill": bills[4] } }))["bill"]["items"][1]["id"].clone();
    dev.change(&bills[4], json!({ "had": [fish, r, true] }));
    dev.change(&bills[5], json!({ "to_member": m }));
    sync(&mut all, &mut board);
    assert_eq!(all[0].balances(), [65_021, -32_446, -95_955, 151_007, -87_627]);

    let mut transfers = list(&all[0].summary()["transfers"]);
    assert_eq!(transfers.len(), 4);
    while !transfers.is_empty() {
        all[0].act(json!({ "cash": transfers.remove(transfers.len() / 2) }));
        assert_eq!(list(&all[0].summary()["transfers"]), transfers, "the others do not change");
    }
    sync(&mut all, &mut board);
    assert!(all.iter_mut().all(|it| it.balances() == [0; 5]));
    assert!(list(&all[1].summary()["bills"]).iter().all(|it| it["is_settling"] == true));
    all[1].act(json!("clear"));
    assert_eq!((all[1].balances(), &all[1].summary()["bills"]), (vec![0; 5], &json!([])));
}

#[test]
fn payment_recorded_by_both_parties_counts_once() {
    let (mut all, mut board) = phones(["Asha", "Ravi"]);
    let [a, r] = &ids(&all);
    all[0].add(1_000);
    all.iter_mut().for_each(|it| it.act(cash(r, a, 100)));
    sync(&mut all, &mut board);
    let copy = all[0].summary()["payments"][1].clone();
    assert_eq!((all[1].balances(), &copy["is_suspect"]), (vec![400, -400], &json!(true)));
    all[0].act(json!({ "confirm": copy["id"] }));
    all[0].act(cash(r, a, 100));
    assert_eq!(all[0].balances(), [200, -200]);

    let report = |state: &str| json!({ "wallet": { "id": "1", "from": r, "to": a, "minor": 200, "state": state } });
    for (state, owed) in [("pending", 0), ("paid", 0), ("void", 200), ("void", 200)] {
        all[0].act(report("paid"));
        all[1].act(report(state));
        sync(&mut all, &mut board);
        assert_eq!(all[0].balances(), [owed, -owed], "{state}");
    }
}

#[test]
fn only_cash_and_completed_bank_payments_reduce_debt() {
    let (mut all, _) = phones(["Asha", "Ravi", "Meena"]);
    let [a, r, m] = &ids(&all);
    let asha = &mut all[0];
    let bill = asha.add(900);
    asha.act(json!({ "cash": { "from": r, "to": a, "minor": 300, "bill": bill } }));
    assert_eq!(asha.summary()["bills"][0]["due"], json!({ a: 300, m: 300 }));
    let shares = json!([{ "from": "1-Meena", "amount_minor": 300, "has_declined": false }]);
    for (attempt, state, owed, transfers) in
        [(0, "open", 300, 0), (0, "expired", 300, 1), (1, "paid", 0, 0), (1, "open", 0, 0)]
    {
        let hold = json!({ "attempt": attempt, "state": state, "to_device": "1-Asha", "shares": shares, "expires": 0 });
        asha.act(json!({ "hold": { "bill": bill, "hold": hold } }));
        assert_eq!(asha.balances(), [owed, 0, -owed]);
        assert_eq!(list(&asha.summary()["transfers"]).len(), transfers);
    }
    asha.change(&bill, json!("remove"));
    assert_eq!(asha.balances(), [0; 3]);
}

#[test]
fn bill_edits_record_their_editor_and_can_be_undone() {
    let (mut all, mut board) = phones(["Asha", "Ravi"]);
    let bill = all[0].add(1_000);
    sync(&mut all, &mut board);
    all[1].change(&bill, json!({ "sum": 10 }));
    all[1].change(&bill, json!("remove"));
    sync(&mut all, &mut board);
    let events = all[0].history();
    assert_eq!(events[1]["can_undo"], false);
    for (event, owed) in events.iter().zip([5, 500]) {
        assert_eq!(event["by"], all[1].id);
        all[0].act(json!({ "undo": event["id"] }));
        assert_eq!(all[0].balances(), [owed, -owed]);
    }
}

#[test]
fn former_member_sees_and_settles_only_own_debt() {
    for remover in [0, 2] {
        let (mut all, mut board) = phones(["Asha", "Ravi", "Meena"]);
        let [a, _, m] = &ids(&all);
        // Meena leaves before she has received this bill.
        all[0].add(900);
        all[remover].ok(json!({ "edit": { "remove": m } }));
        sync(&mut all, &mut board);
        all[0].add(50);
        all[0].act(json!({ "remind": m }));
        sync(&mut all, &mut board);
        let hers = all[2].summary();
        assert_eq!(
            hers["transfers"],
            json!([{ "from": m, "to": a, "minor": 300, "reminded_at": 7 }])
        );
        assert_eq!(list(&hers["statement"]).len(), 1);
        assert_eq!(all[1].summary()["accounts"][2]["name"], "Meena");
        for (recorder, minor, rest) in [(2, 100, -200), (0, 200, 0)] {
            all[recorder].act(cash(m, a, minor));
            sync(&mut all, &mut board);
            assert_eq!(all.each_mut().map(|it| it.balances()[2]), [rest; 3]);
        }
    }
}

/// The fixture holds Asha's stored group, in which she paid 900 for three, and three updates from
/// Ravi's older wallet: he removes Meena, changes the amount to 600 and deletes the bill.
#[test]
fn bill_edits_from_older_wallet_version_appear_in_history() {
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/older-wallet.bin");
    let (stored, questions): (Vec<u8>, [hundi_engine::board::Question; 3]) =
        borsh::from_slice(&std::fs::read(file).unwrap()).unwrap();
    let mut asha = Phone::open(&stored);
    for (question, share) in questions.into_iter().zip([300, 200, 0]) {
        asha.call(json!("hear"), &codec::encode(&Answer { parcel: question.parcel, wants: false }));
        assert_eq!(asha.balances(), [2 * share, -share, -share]);
    }
    for event in asha.history() {
        assert_eq!(event["unsigned_by"], asha.summary()["accounts"][1]["id"]);
        asha.act(json!({ "undo": event["id"] }));
    }
    assert_eq!(asha.balances(), [600, -300, -300]);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 12, rng_seed: RngSeed::Fixed(59), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "long: many random histories"]
    fn concurrent_edits_converge_to_zero_sum_balances(
        steps in prop::collection::vec((0..4_usize, 0..4_usize, 0..16_u8, 1..9_999_u64), 30..60),
    ) {
        let (mut all, bank) = phones(["Asha", "Ravi", "Meena", "Kiran"]);
        let (ids, mut boards) = (ids(&all), [bank, InMemory::default()]);
        for (who, whom, step, minor) in steps {
            let (phone, me, other) = (&mut all[who], &ids[who], &ids[whom]);
            let bill = phone.summary()["bills"][whom % 2]["id"].clone();
            let change = |change: Value| json!({ "edit": { "bill": [bill, change] } });
            let amounts = json!({ "bill": bill, "amounts": { me: minor, other: 101 } });
            let call = match step {
                0..3 => json!({ "edit": { "add": { "title": "Tea", "minor": minor, "at": 0 } } }),
                3 => change(json!({ "sum": minor })),
                4 => change(json!({ "weight": [other, minor % 2] })),
                5 => change(json!("remove")),
                6 => json!({ "act": { "payers": amounts } }),
                7 => json!({ "act": { "exact": amounts } }),
                8 => json!({ "act": cash(me, other, 100) }),
                9 => json!({ "act": cash(other, me, 100) }),
                10 => json!({ "act": { "undo": phone.ok(json!("history"))[whom]["id"] } }),
                11 if whom > 1 => json!({ "edit": { "remove": ids[3] } }),
                _ => {
                    phone.sync_with_board(&mut boards[whom % 2]);
                    json!("summary")
                }
            };
            // Some calls are refused, such as edits of a deleted bill.
            phone.call(call, &[]);
            prop_assert_eq!(phone.balances().iter().sum::<i64>(), 0);
        }
        (0..2).for_each(|_| sync(&mut all, &mut boards[0]));
        let [asha, ravi, meena, kiran] = &mut all;
        prop_assert_eq!([ravi.summary(), meena.summary()], [asha.summary(), asha.summary()]);
        prop_assert_eq!(kiran.balances()[3], asha.balances()[3]);
        for transfer in list(&asha.summary()["transfers"]) {
            asha.act(json!({ "cash": transfer }));
        }
        prop_assert_eq!(asha.balances(), [0; 4]);
    }
}
