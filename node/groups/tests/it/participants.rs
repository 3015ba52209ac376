//! Tests of guests, late joiners, bill dates and refunds.

use super::phone::{Phone, list, phones, sync};
use super::{add, join, synced_group};
use serde_json::{Value, json};

fn add_guest(phone: &mut Phone, name: &str) -> Value {
    phone.ok(json!({ "participate": { "add_guest": name } }));
    list(&phone.summary()["accounts"]).pop().unwrap()["id"].clone()
}

#[test]
fn guest_shares_bills_and_settles_in_cash() {
    let (mut all, mut board) = phones(["Asha", "Ravi"]);
    let guest = add_guest(&mut all[0], "Dadi");
    all[0].add(900);
    sync(&mut all, &mut board);
    assert_eq!(all[1].balances(), [600, -300, -300]);
    let asha = all[0].id.clone();
    all[1].act(json!({ "cash": { "from": guest, "to": asha, "minor": 300 } }));
    sync(&mut all, &mut board);
    assert_eq!(all[0].balances(), [300, -300, 0]);
}

#[test]
fn merging_guest_into_member_fails_if_both_share_bill() {
    let (mut all, mut board) = phones(["Asha", "Ravi"]);
    let (guest, ravi) = (add_guest(&mut all[0], "R."), all[1].id.clone());
    let merge = json!({ "participate": { "merge_guest": { "guest": guest, "member": ravi } } });
    let bill = all[0].add(900);
    assert_eq!(all[0].call(merge.clone(), &[]).0["refused"], "missing");
    all[0].change(&bill, json!({ "weight": [ravi, 0] }));
    all[0].ok(merge);
    sync(&mut all, &mut board);
    assert_eq!(all[1].balances(), [450, -450]);
    assert_eq!(all[1].summary()["accounts"][1]["id"], ravi);
    assert_eq!(all[1].history()[0]["changes"]["merged"], json!([guest, ravi]));
}

#[test]
fn new_member_is_asked_once_to_share_earlier_bills() {
    for (takes_part, balances) in [(true, [600, -600]), (false, [0, 0])] {
        let ([mut asha], mut board) = synced_group(["Asha"]);
        for minor in [1_000, 200] {
            add(&mut asha, "Hotel", minor);
        }
        super::sync_with_board(&mut asha, &mut board);
        let mut ravi = Phone::open(&join(&asha.invitation().unwrap(), "Ravi", &mut board).save());
        let member = ravi.id.clone();
        assert_eq!(ravi.summary()["bills"][1]["late_joiners"], json!([member]));
        let answer = json!({ "member": member, "takes_part": takes_part });
        ravi.ok(json!({ "participate": { "earlier_bills": answer } }));
        assert_eq!(ravi.balances(), balances);
        assert!(list(&ravi.summary()["bills"]).iter().all(|it| it["late_joiners"] == json!([])));
    }
}

#[test]
fn refund_is_split_among_beneficiaries() {
    let (mut all, mut board) = phones(["Asha", "Ravi", "Meena"]);
    let ids = all.each_ref().map(|it| it.id.clone());
    all[0].add(900);
    let refund = json!({ "title": "Deposit", "minor": 300, "at": 5, "to": ids[0], "among": ids });
    all[0].ok(json!({ "participate": { "refund": refund } }));
    sync(&mut all, &mut board);
    assert_eq!(all[2].balances(), [400, -200, -200]);
    assert_eq!(all[2].summary()["bills"][0]["is_refund"], true);
    assert_eq!(all[2].summary()["bills"][0]["late_joiners"], json!([]));
}

#[test]
fn newcomer_who_shares_earlier_bills_also_shares_earlier_refunds() {
    let ([mut asha], _) = phones(["Asha"]);
    asha.add(1_200);
    let me = asha.id.clone();
    let refund = json!({ "title": "Deposit", "minor": 600, "at": 5, "to": me, "among": [me] });
    asha.ok(json!({ "participate": { "refund": refund } }));
    let answer = json!({ "member": add_guest(&mut asha, "Dadi"), "takes_part": true });
    asha.ok(json!({ "participate": { "earlier_bills": answer } }));
    assert_eq!(asha.balances(), [300, -300]);
    assert!(list(&asha.summary()["bills"]).iter().all(|it| it["late_joiners"] == json!([])));
}

#[test]
fn changing_bill_date_can_be_undone() {
    let ([mut asha], _) = phones(["Asha"]);
    let bill = asha.add(900);
    asha.act(json!({ "date": { "bill": bill, "at": 86_400 } }));
    assert_eq!(asha.summary()["bills"][0]["at"], 86_400);
    let event = asha.history()[0]["id"].clone();
    asha.act(json!({ "undo": event }));
    assert_eq!(asha.summary()["bills"][0]["at"], 0);
}

#[test]
fn guest_name_is_normalised_but_not_escaped() {
    let ([mut asha], _) = phones(["Asha"]);
    for (typed, kept) in [(" दादी \n जी\u{202e}", "दादी जी"), ("<b>=1+1</b>", "<b>=1+1</b>")]
    {
        add_guest(&mut asha, typed);
        assert_eq!(list(&asha.summary()["accounts"]).pop().unwrap()["name"], kept);
    }
}

#[test]
fn invalid_changes_are_refused_and_change_nothing() {
    let (mut all, _) = phones(["Asha", "Ravi"]);
    let [me, ravi] = all.each_ref().map(|it| it.id.clone());
    let asha = &mut all[0];
    let guest = add_guest(asha, "Dadi");
    let refund = |title: &str, minor: u64, to: &str, among: &[&str]| json!({ "refund": { "title": title, "minor": minor, "at": 5, "to": to, "among": among } });
    let merge = |guest: Value, member: Value| json!({ "merge_guest": { "guest": guest, "member": member } });
    let before = asha.summary();
    for (change, refusal) in [
        (json!({ "add_guest": " \n" }), "empty"),
        (json!({ "add_guest": "क".repeat(81) }), "long"),
        (refund(" ", 300, &me, &[&me]), "empty"),
        (refund("Deposit", 0, &me, &[&me]), "empty"),
        (refund("Deposit", 300, &me, &[]), "empty"),
        (refund("Deposit", u64::MAX, &me, &[&me]), "large"),
        (refund("Deposit", 300, "nobody", &[&me]), "missing"),
        (refund("Deposit", 300, &me, &[&me, "nobody"]), "missing"),
        (merge(json!(me), json!(ravi)), "missing"),
        (merge(guest.clone(), guest.clone()), "missing"),
        (merge(guest, json!("nobody")), "missing"),
    ] {
        let (reply, _) = asha.call(json!({ "participate": change }), &[]);
        assert_eq!(reply["refused"], refusal, "{change}");
    }
    assert_eq!(asha.summary(), before);
}

#[test]
fn duplicate_refund_beneficiary_counts_once() {
    let (mut all, _) = phones(["Asha", "Ravi"]);
    let [me, ravi] = all.each_ref().map(|it| it.id.clone());
    let refund =
        json!({ "title": "Deposit", "minor": 300, "at": 5, "to": me, "among": [me, me, ravi] });
    all[0].ok(json!({ "participate": { "refund": refund } }));
    assert_eq!(all[0].balances(), [-150, 150]);
}
