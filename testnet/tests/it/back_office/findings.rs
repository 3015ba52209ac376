//! Browser test of the findings of `doctor`, as each role sees them.

use super::{BackOffice, click_link, log_in_staff};
use crate::accessibility::AxeChecker;
use crate::phones::save_screenshot;
use hundi_testnet::harness::browser::Driver;

#[test]
#[ignore = "browser: needs chromium, axe"]
fn findings_lead_staff_to_the_fix_and_leave_the_rest_to_the_operator() {
    let (desk, driver) = (BackOffice::open(), Driver::start().unwrap());
    let log_in = |role, dark| log_in_staff(desk.client(), &driver, (role, role), (360, 740), dark);
    for (role, dark) in [("reviewer", false), ("admin", true), ("auditor", false)] {
        let window = log_in(role, dark);
        window.sees("All fraud rules are off").unwrap();
        window.sees("For the server's operator").unwrap();
        let shown = window.text().unwrap();
        assert!(!shown.contains("backup_dir") && !shown.contains("No open tasks"), "{shown}");
        let can_act = role != "auditor";
        assert_eq!(
            ["Choose rules", "For a reviewer"].map(|it| shown.contains(it)),
            [can_act, !can_act]
        );
        window.run("document.querySelector('details.findings').open = true").unwrap();
        window.sees("backup_dir").unwrap();
        assert_eq!(window.run("return document.documentElement.scrollWidth").unwrap(), 360);
        AxeChecker::new().assert_accessible(&window, role);
        save_screenshot(&window, &format!("desk-findings-{role}"));
        if can_act {
            click_link(&window, "Choose rules");
            window.until(|| Ok(window.run("return location.hash")? == "#/rules"), "rules").unwrap();
        }
    }
    let teller = log_in("teller", false);
    teller.sees("Payments are working").unwrap();
    assert!(!teller.text().unwrap().contains("safety check"));
}
