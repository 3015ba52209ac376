//! Members after a rebuild from a backup, with a wrong clock, and with two gateways.

use super::{Bank, MEMBER, next_day, start, sync, with_banks};
use crate::client::Api;
use crate::events::text;
use crate::external::{path, reference};
use crate::gateway::{DAY, advance, keep_in_directory, place, set_trusted_skew};
use hundi_gateway_storage::journal::JournalLocation;
use hundi_kit::wait::wait_for;
use hundi_node::home::Home;
use serde_json::{Value, json};
use std::fs;
use std::process::Command;

const ID: &str = "HUNDI-1-2-2-INR";

impl Bank {
    pub(super) fn back_up(&self) {
        fs::write(self.dir.with_extension("backup"), self.staff.download("/v1/backup")).unwrap();
    }

    /// Loses the journal and the customer database, and rebuilds without an operations file.
    pub(super) fn rebuild(&mut self) {
        self.stop();
        self.restore_backup();
        self.command(&["rebuild"]);
        self.start();
    }

    fn restore_backup(&self) {
        fs::remove_dir_all(self.dir.join("journal")).unwrap();
        for suffix in ["", "-wal", "-shm"] {
            drop(fs::remove_file(self.dir.join(format!("register.sqlite{suffix}"))));
        }
        let backup = self.dir.with_extension("backup");
        self.command(&["rebuild", "--from-backup", backup.to_str().unwrap()]);
    }

    pub(super) fn reconcile(&self) -> Value {
        let report = self.staff.ok("/v1/rail-reconciliations", &json!({ "day": "today" }));
        report["reconciliations"][0]["differences"].clone()
    }
}

#[test]
#[ignore = "long: rebuilds both banks"]
fn either_bank_recovers_clearings_and_windows_from_the_other() {
    keep_in_directory();
    with_banks(MEMBER, |one, two| {
        [&*one, &*two].iter().for_each(|it| it.back_up());
        let items = one.pay_offline(two, 30_000);
        sync(one, two);
        next_day(one, two);
        assert_eq!(two.confirm(ID, 29_000, "IN 1").0, 200);
        sync(one, two);
        for is_debtor in [false, true] {
            if is_debtor { &mut *one } else { &mut *two }.rebuild();
            one.staff.submit(&items);
            sync(one, two);
            assert_eq!(two.confirm(ID, 29_000, "IN 1").1["received_minor"], 29_000);
            assert_eq!([two.gain(), one.position("due_to_minor")], [30_000, 1_000]);
            assert_eq!(one.open_settlements().len(), 1);
        }
    });
}

#[test]
#[ignore = "long: rebuilds both banks"]
fn reconciliation_recovers_online_payment_that_either_bank_lost() {
    keep_in_directory();
    with_banks(MEMBER, |one, two| {
        [&*one, &*two].iter().for_each(|it| it.back_up());
        let paid = one.pay_online(&two.payee(700));
        two.rebuild();
        two.staff.ok("/v1/rails/bank-1/off", &json!({}));
        assert_eq!((&one.reconcile()[0]["type"], one.gain()), (&json!("paid_at_bank_only"), -700));
        two.staff.ok("/v1/rails/bank-1/on", &json!({}));
        assert_eq!((two.gain(), one.reconcile(), two.gain()), (0, json!([]), 700));
        one.rebuild();
        assert_eq!((one.gain(), &one.reconcile()[0]["type"]), (0, &json!("unknown_to_bank")));
        let booking = json!({
            "rail": "bank-2", "type": "unidentified", "currency": "INR", "amount_minor": -700,
            "provider_reference": reference(&paid), "account": one.customer.accounts[0],
        });
        one.staff.ok("/v1/rail-bookings", &booking);
        sync(one, two);
        assert_eq!((one.gain(), one.reconcile()), (-700, json!([])));
    });
}

/// A credit writes its booking, transfer, state and outcome to the operations file, in this order.
#[test]
#[ignore = "long: rebuilds a bank three times"]
fn cancellation_completes_a_partly_recovered_credit() {
    keep_in_directory();
    for lost_lines in 1..=3 {
        with_banks(MEMBER, |one, two| {
            let file = two.dir.with_extension("operations");
            two.back_up();
            two.stop();
            fs::write(&file, "").unwrap();
            two.start();
            two.wire.lock().unwrap().loses_replies = vec!["pay", "status"];
            let payment = one.customer.pay(&two.payee(700), false);
            // The balance shows the credit before the operations file has it, but the reply waits.
            wait_for("the lost reply", || {
                let is_pay =
                    |request: &[u8]| String::from_utf8_lossy(request).contains(r#"\"pay\""#);
                two.wire.lock().unwrap().lost.iter().any(|it| is_pay(it)).then_some(())
            });
            assert_eq!(two.gain(), 700);
            // The payer's bank now cancels instead of resending.
            one.staff.ok("/v1/rails/bank-2/off", &json!({}));
            two.stop();
            let written = fs::read_to_string(&file).unwrap();
            let lines = Vec::from_iter(written.split_inclusive('\n'));
            fs::write(&file, lines[..lines.len() - lost_lines].concat()).unwrap();
            two.restore_backup();
            two.command(&["rebuild", "--operations", file.to_str().unwrap()]);
            two.start();
            two.wire.lock().unwrap().loses_replies.clear();
            wait_for("the outcome", || {
                [&*one, &*two].iter().for_each(|it| advance(&it.staff, 5));
                let seen = one.staff.ok(&format!("{}/refresh", path(&payment)), &json!({}));
                ["succeeded", "failed"].contains(&text(&seen["status"])).then_some(())
            });
            assert_eq!([one.gain(), two.gain()], [-700, 700], "{lost_lines} lines lost");
            sync(one, two);
        });
    }
}

#[test]
#[ignore = "long: rebuilds a bank twice"]
fn reused_clearing_number_stops_only_the_pair() {
    keep_in_directory();
    with_banks(MEMBER, |one, two| {
        one.back_up();
        let first = one.pay_offline(two, 100);
        sync(one, two);
        two.wire.lock().unwrap().loses_requests = vec!["exchange"];
        one.rebuild();
        let second = one.pay_offline(two, 20);
        one.staff.submit(&first);
        one.exchange();
        assert_eq!(
            one.position("uncleared_minor"),
            120,
            "the job signs nothing without the member"
        );
        crate::clearing::close_restore_tasks(&one.staff);
        one.staff.ok("/v1/clearings/2", &json!({}));
        two.wire.lock().unwrap().loses_requests.clear();
        for bank in [&*one, &*two] {
            assert_eq!(bank.exchange()["link"], "conflict");
            assert_eq!(bank.staff.read("/v1/status")["stopped"], false);
        }
        assert_eq!(one.customer.refusal(&two.payee(1)), "rail-unavailable");
        one.rebuild();
        one.staff.submit(&[first, second].concat());
        sync(one, two);
        assert_eq!(two.gain(), 120);
    });
}

#[test]
fn uncollected_clearing_and_cut_arrive_once_after_key_retirement() {
    keep_in_directory();
    with_banks(MEMBER, |one, two| {
        one.pay_offline(two, 100);
        sync(one, two);
        one.wire.lock().unwrap().loses_requests = vec!["exchange"];
        one.pay_offline(two, 20);
        one.staff.ok("/v1/clearings/2", &json!({}));
        [&*one, &*two].iter().for_each(|it| advance(&it.staff, DAY));
        one.exchange();
        assert_eq!((one.position("uncleared_minor"), two.gain()), (0, 100));
        one.stop();
        one.command(&["key", "retire", "2"]);
        one.start();
        one.wire.lock().unwrap().loses_requests.clear();
        sync(one, two);
        assert_eq!(two.gain(), 120);
        assert_eq!(two.open_settlements()[0]["amount_minor"], 120);
        one.pay_offline(two, 3);
        sync(one, two);
        assert_eq!(two.gain(), 123);
    });
}

#[test]
fn wrong_clock_pauses_exchange_and_opens_no_window() {
    with_banks(MEMBER, |one, two| {
        one.pay_offline(two, 100);
        sync(one, two);
        set_trusted_skew(&two.staff, &two.clock, 3);
        assert!(text(&two.exchange()["error"]).contains("check both banks' clocks"));
        set_trusted_skew(&two.staff, &two.clock, 0);
        advance(&one.staff, 1_200);
        one.pay_offline(two, 20);
        sync(one, two);
        assert_eq!((two.gain(), one.open_settlements()), (120, vec![]));
        next_day(one, two);
        assert_eq!(one.open_settlements()[0]["amount_minor"], 120);
    });
}

/// Each bank has a second gateway if the journals are in PostgreSQL.
#[test]
fn racing_gateways_sign_and_post_each_window_once() {
    with_banks(MEMBER, |one, two| {
        let replicas = [&*one, &*two].map(|bank| {
            let dir = bank.dir.with_extension("replica");
            if bank.runtime.block_on(place(&Home::open(&bank.dir).unwrap()))
                == JournalLocation::Directory
            {
                return None;
            }
            Home::create(&dir).unwrap();
            let files = ["genesis", "certificates", "keys"].map(|it| bank.dir.join(it));
            assert!(Command::new("cp").arg("-a").args(files).arg(&dir).status().unwrap().success());
            Some(start(&bank.runtime, &dir, &bank.clock).0)
        });
        let [first, second] = replicas.each_ref().map(|it| it.as_ref().map(|it| &it.api));
        let all =
            [&one.staff, first.unwrap_or(&one.staff), &two.staff, second.unwrap_or(&two.staff)]
                .map(Api::clone);
        let at_once = |call: &(dyn Fn(usize, &Api) + Sync)| {
            std::thread::scope(|scope| {
                for (at, api) in all.iter().enumerate() {
                    scope.spawn(move || call(2 - at / 2, api));
                }
            });
        };
        let exchange = |other: usize, api: &Api| {
            drop(api.ok(&format!("/v1/members/{other}/exchange"), &json!({})))
        };
        one.pay_offline(two, 4_000);
        two.pay_offline(one, 1_000);
        (0..3).for_each(|_| at_once(&exchange));
        [&*one, &*two].iter().for_each(|it| advance(&it.staff, DAY));
        (0..3).for_each(|_| at_once(&exchange));
        let body = json!({ "amount_minor": 1_200, "currency": "INR", "statement_line": "1" });
        at_once(&|_, api| drop(api.ok(&format!("/v1/interbank-settlements/{ID}/confirm"), &body)));
        sync(one, two);
        assert_eq!([one.gain(), two.gain(), one.position("due_to_minor")], [1_000, 4_000, 1_800]);
        assert_eq!(two.open_settlements().len(), 1);
        replicas.into_iter().flatten().for_each(|it| one.runtime.block_on(it.stop()));
    });
}
