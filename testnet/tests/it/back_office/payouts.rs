//! A teller checks a file of wages, a reviewer approves its total, and both find a payee and her payment.

use super::{BackOffice, ENTER, click_link};
use crate::phones::save_screenshot;
use hundi_testnet::harness::browser::Driver;
use serde_json::{Value, json};

#[test]
#[ignore = "browser: needs chromium"]
fn wages_are_checked_approved_and_found() {
    let (desk, driver) = (BackOffice::open(), Driver::start().unwrap());
    let rows = [("आशा पाटिल", "M1", "रमेश"), ("Ravi Kumar", "M2", "Gopal")].map(
        |(name, member, relative)| {
            json!({
                "row": 2, "name": name, "member": member, "relative": relative, "village": "Rampur",
                "show_name": true,
            })
        },
    );
    let _imported: Value =
        desk.client().post("/v1/imports/members", &json!({ "rows": rows })).unwrap();
    let (tara, rita) = (
        desk.log_in(&driver, "tara", "teller", false),
        desk.log_in(&driver, "rita", "reviewer", false),
    );

    click_link(&tara, "Payouts");
    tara.write("#field-account", "Old Friend").unwrap();
    tara.press("Old Friend").unwrap();
    tara.write("#field-name", "Wages, January").unwrap();
    let choose = r"const files = new DataTransfer();
        files.items.add(new File(['Member;Amount;Days\nM1;300;3\nM2;150,50;2\nM3;20;1\n'], 'wages.csv'));
        document.getElementById('field-file').files = files.files";
    tara.run(choose).unwrap();
    save_screenshot(&tara, "payout-form");
    tara.press("Check the file").unwrap();
    tara.sees("no member has this number").unwrap();
    tara.sees("pays the payout's members ₹450.50").unwrap();
    save_screenshot(&tara, "payout-draft");
    tara.press("Signed wage list").unwrap();
    tara.press("Request approval").unwrap();
    tara.sees("Waiting for a colleague").unwrap();

    let waiting: Value = desk.client().get("/v1/change-requests?state=waits").unwrap();
    rita.run(&format!("location.hash = '#/deeds/' + {}", waiting["deeds"][0]["id"])).unwrap();
    rita.sees("Payees: 2. Failed rows: 1.").unwrap();
    save_screenshot(&rita, "payout-approval");
    rita.press("Approve").unwrap();
    tara.sees("Finished").unwrap();
    let shown = "return document.querySelector('main a[href^=\"#/payments/\"]')?.innerText ?? null";
    tara.until(|| Ok(tara.run(shown)?.is_string()), "a payment's ID").unwrap();
    save_screenshot(&tara, "payout-done");

    let short_id = tara.run(shown).unwrap();
    rita.write("#find", &format!("{}{ENTER}", short_id.as_str().unwrap())).unwrap();
    rita.sees("₹300.00").unwrap();
    rita.write("#find", "Asha Ramesh").unwrap();
    rita.sees("Member M1 · c/o रमेश · Rampur").unwrap();
    save_screenshot(&rita, "member-search");
}
