//! Clearing of offline payments, caps, and settlement windows.

use super::{MEMBER, next_day, sync, with_banks};
use crate::events::{all, text};
use crate::gateway::advance;
use crate::villages::hand_in;
use hundi_kit::wait::wait_for;
use hundi_ledger::record::receipt::PayeeVerdict::{Accepted, RefusedDeclined};
use hundi_transports::container;
use serde_json::json;

#[test]
fn payees_are_credited_within_cap_and_window_settles_net() {
    with_banks(MEMBER, |one, two| {
        one.pay_offline(two, 7_000);
        advance(&one.staff, 5);
        wait_for("the credit, without any command", || (two.gain() == 7_000).then_some(()));
        one.pay_offline(two, 6_000);
        two.pay_offline(one, 1_000);
        sync(one, two);
        assert_eq!([one.gain(), two.gain(), two.position("pending_minor")], [1_000, 7_000, 6_000]);

        next_day(one, two);
        let id = "HUNDI-1-2-2-INR";
        for (bank, direction) in [(&*one, "pay"), (&*two, "receive")] {
            let [open] = &bank.open_settlements()[..] else { panic!("one instruction") };
            assert_eq!(
                json!([open["id"], open["direction"], open["amount_minor"]]),
                json!([id, direction, 12_000])
            );
        }
        let by_hand =
            json!({ "kind": "settle_window", "bank": 2, "currency": "INR", "amount_minor": 1 });
        assert_eq!(one.staff.post("/v1/operations", &by_hand).1["code"], "settles-in-windows");
        assert_eq!(one.confirm(id, 12_000, "OUT 1").1["status"], "sent");
        sync(one, two);
        assert_eq!(two.gain(), 7_000, "the payer's word releases nothing");
        for line in ["IN 1", " in1 "] {
            assert_eq!(two.confirm(id, 11_500, line).1["received_minor"], 11_500);
        }
        assert_eq!(two.confirm(id, 500, "IN 1").1["code"], "reference-used");
        assert_eq!(two.confirm(id, 501, "IN 2").1["code"], "amount");
        assert_eq!(two.confirm("HUNDI-1-2-9-INR", 1, "IN 2").1["code"], "no-instruction");
        assert_eq!(two.gain(), 13_000);

        one.pay_offline(two, 200);
        sync(one, two);
        next_day(one, two);
        let open =
            one.open_settlements().into_iter().map(|it| json!([it["amount_minor"], it["status"]]));
        assert_eq!(Vec::from_iter(open), [json!([200, "due"]), json!([12_000, "short"])]);
        let (_, reused) = two.confirm("HUNDI-1-2-3-INR", 200, "in 1");
        assert_eq!(reused["code"], "reference-used");
        assert!(text(&reused["detail"]).contains(id), "{reused}");
        assert_eq!(two.confirm(id, 500, "IN 2").1["status"], "settled");
        sync(one, two);
        assert_eq!(one.position("due_to_minor"), 200);
        let journal = one.staff.read("/v1/journal").to_string();
        assert!(journal.contains(&format!("{id} transfer")), "{journal}");
        let events = wait_for("four events", || {
            let own = all(&one.staff, "0", 1_000).into_iter().filter(|it| it["id"] == id);
            Some(Vec::from_iter(own)).filter(|it| it.len() >= 4)
        });
        let types =
            ["created", "sent", "short", "settled"].map(|it| format!("interbank_settlement.{it}"));
        assert_eq!(Vec::from_iter(events.iter().map(|it| text(&it["type"]))), types);
        assert_eq!(events[0]["url"], format!("/v1/interbank-settlements/{id}"));
        assert_eq!(one.staff.read(text(&events[0]["url"]))["status"], "settled");
    });
}

#[test]
fn payment_without_acceptance_can_be_refused_for_a_day() {
    with_banks(MEMBER, |one, two| {
        let [refused, silent] = [300, 40].map(|it| one.phone.pay(&two.phone, it));
        one.staff.submit(&[refused.item.clone(), silent.item]);
        sync(one, two);
        assert_eq!([one.position("uncleared_minor"), two.gain()], [340, 0]);
        one.staff.submit(&[two.phone.receipt(&refused, RefusedDeclined)]);
        next_day(one, two);
        assert_eq!([one.position("uncleared_minor"), two.gain()], [0, 40]);
    });
}

#[test]
fn receipts_that_overtake_their_payments_apply_without_a_rescan() {
    with_banks(MEMBER, |one, two| {
        let [accepted, refused] = [300, 40].map(|it| one.phone.pay(&two.phone, it));
        let public = &one.customer.api;
        let upload = |parcel: &[u8]| {
            assert_eq!(hand_in(public, &public.question(&one.phone, "parcel"), parcel).0, 200);
        };
        upload(&two.staff.download("/v1/records"));
        let receipts =
            [two.phone.receipt(&accepted, Accepted), two.phone.receipt(&refused, RefusedDeclined)];
        upload(&container::encode(receipts.iter().map(Vec::as_slice)).unwrap());
        wait_for("the receipts to be deferred", || {
            let metrics = String::from_utf8(one.staff.download("/metrics")).unwrap();
            (!metrics.contains("mesh_submission_seconds_count 0")).then_some(())
        });
        one.staff.submit(&[accepted.item, refused.item]);
        wait_for("the clearing and the return", || {
            sync(one, two);
            ([two.gain(), one.position("uncleared_minor")] == [300, 0]).then_some(())
        });
    });
}

#[test]
fn suspension_stops_advances_and_online_payments_but_not_clearing() {
    with_banks(MEMBER, |one, two| {
        one.staff.ok("/v1/rails/clearing/off", &json!({}));
        two.staff.ok("/v1/rails/bank-1/off", &json!({}));
        // A round that began before the switch has ended after this one.
        one.exchange();
        one.pay_offline(two, 500);
        sync(one, two);
        assert_eq!(one.position("uncleared_minor"), 500);
        one.staff.ok("/v1/rails/clearing/on", &json!({}));
        sync(one, two);
        assert_eq!(
            [two.position("pending_minor"), two.position("cap_minor"), two.gain()],
            [500, 0, 0]
        );
        assert_eq!(one.customer.refusal(&two.payee(1)), "rail-unavailable");
        assert_eq!(two.customer.refusal(&one.payee(1)), "rail-unavailable");
        two.staff.ok("/v1/rails/bank-1/on", &json!({}));
        sync(one, two);
        assert_eq!(two.gain(), 500);
    });
}

#[test]
fn member_without_windows_settles_by_hand_beside_files() {
    with_banks("currencies = ['INR']", |one, two| {
        one.pay_offline(two, 500);
        next_day(one, two);
        let (_, taken) = two.staff.upload("/v1/clearings", &one.staff.download("/v1/clearings/2"));
        assert_eq!((&taken["clearings"][0]["known"], two.gain()), (&json!(true), 0));
        one.command(&["operate", "settle-window", "5", "--currency", "INR", "--bank", "2"]);
        two.command(&["operate", "receive-window", "5", "--currency", "INR", "--bank", "1"]);
        sync(one, two);
        assert_eq!((two.gain(), one.open_settlements()), (500, vec![]));
    });
}

#[test]
fn shards_need_no_transfer_and_share_one_trial_balance() {
    with_banks("shard = true\ncurrencies = ['INR']", |one, two| {
        one.pay_offline(two, 90_000);
        let mut quote = one.payee(20_000);
        quote["bank"].take();
        two.pay_online(&quote);
        sync(one, two);
        assert_eq!([one.gain(), two.gain()], [20_000, 70_000]);
        for _ in 0..2 {
            let books = two.staff.read("/v1/books/consolidated");
            let lines = books["lines"]["INR"].as_array().unwrap().iter();
            let lines = lines.filter(|it| it["debit_minor"] != it["credit_minor"]);
            let lines =
                lines.map(|it| json!([it["account"], it["debit_minor"], it["credit_minor"]]));
            let expected = json!([
                ["nostro", 2_000_000, 0],
                ["customer", 0, 1_890_000],
                ["reserve", 0, 110_000]
            ]);
            assert_eq!(json!(Vec::from_iter(lines)), expected);
            next_day(one, two);
        }
        assert_eq!(["due_to_minor", "due_from_minor"].map(|it| one.position(it)), [0, 0]);
        assert!(one.open_settlements().is_empty());
        one.wire.lock().unwrap().loses_requests = vec!["books"];
        assert_eq!(two.staff.get("/v1/books/consolidated").0, 503);
    });
}
