//! A member fails, and is removed.

use super::{MEMBER, next_day, sync, with_banks};
use crate::desk::{agree, deed, member};
use crate::external::books::debits;
use crate::gateway::midday_zone;
use serde_json::json;

#[test]
fn removed_member_stays_suspended_and_its_debt_is_written_off() {
    with_banks(MEMBER, |failed, ours| {
        for minor in [7_000, 6_000] {
            failed.pay_offline(ours, minor);
            sync(failed, ours);
        }
        next_day(failed, ours);
        let (path, body) = (
            "/v1/members/1/write-off",
            |minor| json!({ "amount_minor": minor, "currency": "INR" }),
        );
        ours.command(&["rail", "off", "bank-1"]);
        assert_eq!(ours.staff.post(path, &body(1)).0, 409);
        ours.stop();
        std::fs::write(ours.dir.with_file_name("rails.toml"), "").unwrap();
        ours.start();
        for (status, switch) in [("suspended", "on"), ("active", "off")] {
            let listed = &ours.command(&["clearing", "members"])["members"][0];
            assert_eq!([&listed["status"], &listed["link"]], [status, "removed"]);
            ours.command(&["rail", switch, "bank-1"]);
        }
        assert_eq!((ours.position("due_from_minor"), ours.open_settlements().len()), (13_000, 1));

        assert_eq!(ours.staff.post(path, &body(13_001)).1["code"], "amount");
        assert_eq!([0; 2].map(|_| ours.staff.move_by("once", path, &body(7_000)).0), [200; 2]);
        assert_eq!([ours.gain(), ours.position("written_off_minor")], [7_000; 2]);
        let asked = deed(&member(&ours.staff, "meera", "admin"), path, body(6_000), "Board");
        assert_eq!(agree(&member(&ours.staff, "arjun", "admin"), &asked).1["status"], "done");
        assert_eq!([ours.gain(), ours.position("due_from_minor")], [13_000, 0]);

        let terms = ["20", "--bank", "1", "--currency", "INR"];
        ours.command(&[&["clearing", "write-off", "--reverse"], &terms[..]].concat());
        ours.command(&[&["operate", "receive-window"], &terms[..]].concat());
        assert_eq!(debits(&ours.staff, "INR", ["interbank_losses:1", "due_from:1"]), [11_000, 0]);
        let report = crate::monthly_report::this_month(&ours.staff);
        assert_eq!(report["currencies"]["INR"]["losses"]["interbank_minor"], 11_000);
        assert!(ours.open_settlements().is_empty());
        let listed = ours.staff.read("/v1/interbank-settlements?open=false");
        assert_eq!(listed["settlements"][0]["status"], "closed");
        assert_eq!(ours.command(&["clearing", "members"])["members"][0]["error"], json!(null));
        let day = &midday_zone().moment(ours.clock.now())[..10];
        ours.staff.read(&format!("/v1/days/{day}"));
    });
}
