//! A teller's cash operations over one day, as seen in the journal and by an auditor.

use super::{agree, deed, member};
use crate::client::Api;
use crate::gateway::{Setup, audited, balance, open};
use calamine::{Data, Reader, Xlsx};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::Cursor;

fn id(deed: &Value) -> &str {
    deed["id"].as_str().unwrap()
}

/// Selects the named fields from each row of a JSON array.
pub(super) fn column(rows: &Value, names: &[&str]) -> Value {
    let of = |row: &Value| names.iter().map(|name| row[name].clone()).collect::<Value>();
    rows.as_array().unwrap().iter().map(of).collect()
}

/// Runs a teller's day: Tara opens a till with 1,000, enters a deposit of 500 as 5,000, pays out
/// 200, corrects the deposit and closes 10 short.
fn have_a_day(tara: &Api, ravi: &Api, other: &Api, account: &str) {
    let (fund, correct) =
        (format!("/v1/accounts/{account}/fund"), format!("/v1/accounts/{account}/correct"));
    let cash = json!({ "amount_minor": 500_000, "slip": "118" });
    assert_eq!(deed(tara, &fund, cash.clone(), "early")["problem"]["code"], "no-till");
    let float = json!({ "currency": "INR", "float_minor": 100_000 });
    let till = deed(tara, "/v1/tills", float.clone(), "morning");
    assert_eq!(deed(tara, "/v1/tills", float, "once more")["status"], "refused");
    let out = |minor: u64| json!({ "kind": "withdraw", "account": account, "amount_minor": minor });
    assert_eq!(deed(tara, "/v1/operations", out(100_001), "cash")["problem"]["code"], "till-empty");
    let wrong = deed(tara, &fund, cash, "cash");
    assert_eq!(wrong["status"], "done", "{wrong}");

    // A teller may move at most 5,000 alone, and another teller cannot approve more.
    let more = deed(tara, "/v1/operations", out(20_000), "too early");
    assert_eq!(
        (&more["status"], &agree(other, &more).1["code"]),
        (&json!("waits"), &json!("role"))
    );
    let (sheet, close) =
        (format!("/v1/tills/{}", id(&till)), format!("/v1/tills/{}/close", id(&till)));
    let counted = json!({ "counted_minor": 129_000 });
    assert_eq!(deed(tara, &close, counted.clone(), "noon")["problem"]["code"], "cash-waits");
    tara.ok(
        &format!("/v1/change-requests/{}/second", id(&more)),
        &json!({ "agree": false, "reason": "taken back" }),
    );

    // The corrected amount replaces the wrong one in the teller's approval limit too.
    let right = |minor: u64| json!({ "of": id(&wrong), "corrected_minor": minor });
    let waits = |who: &Api, minor| {
        who.ok("/v1/change-requests/check", &json!({ "path": correct, "body": right(minor) }))["waits"]
            .clone()
    };
    assert_eq!([waits(other, 50_000), waits(tara, 500_001)], ["role", "sum"]);
    let corrected = deed(tara, &correct, right(50_000), "a zero too many");
    assert_eq!(corrected["answer"]["amount_minor"], 50_000, "{corrected}");
    assert_eq!(deed(tara, &correct, right(50_000), "twice")["status"], "refused");
    let receipt = tara.read(&format!("/v1/cash/{}", id(&wrong)));
    assert_eq!(
        column(&receipt["corrections"], &["was_minor", "deed"]),
        json!([[500_000, id(&corrected)]])
    );
    assert_eq!(deed(tara, "/v1/operations", out(20_000), "cash")["status"], "done");

    let sums = ["in_minor", "out_minor", "expected_minor"];
    assert_eq!(column(&ravi.read("/v1/tills")["tills"], &sums), json!([[50_000, 20_000, 130_000]]));
    let blind = |who: &Api, minor: u64| {
        who.post(&format!("/v1/tills/{}/count", id(&till)), &json!({ "counted_minor": minor })).1
    };
    assert_eq!(blind(other, 1)["code"], "role");
    let first = blind(tara, 131_000);
    assert_eq!((&first["difference_minor"], &blind(tara, 130_000)), (&json!(1_000), &first));
    assert_eq!(ravi.read(&sheet)["blind_counts"], json!([first]));
    let check = json!({ "path": close, "body": { "counted_minor": 630_001 } });
    assert_eq!(tara.ok("/v1/change-requests/check", &check)["waits"], "sum");
    let count = deed(tara, &close, counted.clone(), "wrong change");
    assert_eq!(count["answer"]["count"]["difference_minor"], -1_000, "{count}");
    assert_eq!(deed(ravi, &close, counted, "again")["status"], "refused");
    assert_eq!(column(&ravi.read(&sheet)["cash"], &["amount_minor"]).as_array().unwrap().len(), 2);
    assert_eq!(waits(tara, 49_000), "role", "the till is counted");
}

#[test]
fn teller_operations_appear_in_journal_postings_and_audit_export() {
    Setup::with_settings(&[("teller_alone_up_to", "5000")]).run(|api, _| {
        let ((mut asha, account), (shop, other)) = (open(api, "Asha", 11, 300_000, 5_000), open(api, "=Tea", 12, 1_000, 500));
        api.submit(&[asha.pay(&shop, 1_250).item]);
        let [tara, tom, ravi, audra] = [("tara", "teller"), ("tom", "teller"), ("ravi", "reviewer"), ("audra", "auditor")]
            .map(|(login, role)| member(api, login, role));
        have_a_day(&tara, &ravi, &tom, &account);
        let moved = json!({ "kind": "transfer", "account": account, "to": other, "amount_minor": 700, "memo": "rent" });
        let moved = deed(&tara, "/v1/operations", moved, "asked for");
        assert_eq!(agree(&ravi, &moved).1["status"], "done");
        assert_eq!(balance(api, &account), 324_300);

        let today = api.read("/v1/days")["today"].as_str().unwrap().to_owned();
        let day = api.read(&format!("/v1/days/{today}"));
        assert_eq!([&day["currencies"]["INR"]["in_minor"], &day["currencies"]["INR"]["out_minor"]], [351_000, 20_000]);
        assert_eq!((&day["active"], &day["sizes"]["INR"]), (&json!(2), &json!([1, 1, 0, 0, 0])));
        let lines = &api.read(&format!("/v1/accounts/{account}/statements/{today}.json"))["accounts"][0]["lines"];
        let lines = column(lines, &["kind", "slip", "by_bank"]);
        let expected = json!([["counter", "118", null], ["correction", "118", null], ["counter", null, null], ["transfer", null, true]]);
        assert_eq!(lines.as_array().unwrap()[2..], expected.as_array().unwrap()[..]);
        let csv = api.download(&format!("/v1/accounts/{other}/statements/{today}.csv"));
        assert!(String::from_utf8(csv).unwrap().contains("Transfer,Asha,Moved by the bank · rent,7.00"));

        let find = |query: &str| column(&audra.read(&format!("/v1/journal?{query}"))["lines"], &["kind", "amount_minor"]);
        assert_eq!(find("by=tara&min_minor=20000"), json!([["cash_out", 20_000], ["correction", 450_000], ["cash_in", 500_000]]));
        assert_eq!(find(&format!("account={other}")), json!([["transfer", 700], ["payment", 1_250], ["cash_in", 1_000]]));
        assert_eq!((find("kind=limit&max_minor=500"), find("days=2020")), (json!([["limit", 500]]), json!([])));
        let difference = &audra.read("/v1/journal?kind=difference");
        assert_eq!((&difference["lines"][0]["note"], &difference["totals"][0]["sum_minor"]), (&json!("wrong change"), &json!(-1_000)));
        let (mut parts, mut before) = (Vec::new(), json!(u64::MAX));
        while before.is_u64() {
            let part = audra.read(&format!("/v1/journal?limit=3&after={before}"));
            parts.extend(part["lines"].as_array().unwrap().clone());
            before = part["next"].clone();
        }
        assert_eq!((parts.len(), json!(parts)), (8, audra.read("/v1/journal")["lines"].clone()));

        // The exported postings sum to the trial balance, which includes the till's shortage.
        let postings = String::from_utf8(ravi.download(&format!("/v1/postings/{today}.csv"))).unwrap();
        assert!(postings.starts_with("date,account,debit,credit,text,reference\r\n"), "{postings}");
        let mut sums: BTreeMap<String, i64> = BTreeMap::new();
        for line in postings.lines().skip(1) {
            let cells: Vec<&str> = line.split(',').collect();
            let minor = |at: usize| cells[at].replace('.', "").parse::<i64>().unwrap_or(0);
            *sums.entry(cells[1].split(':').next().unwrap().to_owned()).or_default() += minor(3) - minor(2);
        }
        let books = api.read("/v1/books");
        let listed = books["lines"]["INR"].as_array().unwrap().iter().map(|it| {
            let minor = it["credit_minor"].as_i64().unwrap() - it["debit_minor"].as_i64().unwrap();
            (it["account"].as_str().unwrap().to_owned(), minor)
        });
        assert_eq!(sums, listed.collect::<BTreeMap<String, i64>>());
        assert_eq!((sums.remove("till"), sums.remove("till_difference")), (Some(1_000), Some(-1_000)));
        assert_eq!(json!(sums), books["currencies"]["INR"]["accounts"]);
        let losses = &crate::monthly_report::this_month(&audra)["currencies"]["INR"]["losses"];
        assert_eq!([&losses["tills_minor"], &losses["total_minor"]], [1_000; 2]);
        let table = String::from_utf8(audra.download(&format!("/v1/journal/{today}.csv?kind=payment"))).unwrap();
        assert!(table.lines().count() == 2 && table.contains(",12.50,INR,Asha,") && table.contains(",'=Tea,"), "{table}");
        assert_eq!(tara.get(&format!("/v1/journal/{today}.csv")).0, 403);

        // The auditor role can read all of this but change nothing.
        let asked = json!({ "path": format!("/v1/accounts/{account}/fund"), "body": { "amount_minor": 1 }, "reason": "x" });
        assert_eq!([audra.post("/v1/change-requests", &asked).0, agree(&audra, &moved).0, audra.get("/v1/accounts/export").0], [403; 3]);
        let count = |query: String| audra.read(&format!("/v1/change-requests?by=tara&{query}"))["deeds"].as_array().unwrap().len();
        assert_eq!([count(format!("from={today}&to={today}")), count("to=2020-01-01".to_owned())], [12, 0]);
        let agreed = |how: &str| column(&audra.read(&format!("/v1/change-requests?{how}=ravi"))["deeds"], &["by"]).to_string().contains("tara");
        assert_eq!([agreed("by"), agreed("with")], [false, true]);
        let mut file = Xlsx::new(Cursor::new(audra.download(&format!("/v1/audit/{today}.xlsx")))).unwrap();
        assert_eq!(file.sheet_names(), ["Audit", "Trial balance", "Journal", "Deeds", "Tills", "Staff changes", "Staff"]);
        let mut sheet = |name| file.worksheet_range(name).unwrap();
        assert!(sheet("Audit")[(5, 1)].to_string().starts_with("The books hold"));
        let columns = &api.read("/v1/books")["columns"]["INR"];
        assert_eq!(columns["accounts"]["nostro"], json!({ "debit_minor": 331_000, "credit_minor": 0 }));
        assert_eq!(columns["total"], json!({ "debit_minor": 331_000, "credit_minor": 331_000 }));
        assert_eq!(sheet("Trial balance").rows().next_back().unwrap()[7..9], [3_320.0, 3_320.0].map(Data::Float));
        audited(api);
        assert_eq!((sheet("Journal").height(), sheet("Deeds").height(), &sheet("Tills")[(1, 10)]), (11, 14, &Data::Float(-10.0)));

        // The missing 10 was never deposited, so a correction after the cash count reverses the
        // discrepancy.
        let of = &api.read("/v1/change-requests?slip=118&state=done")["deeds"][0]["id"];
        let late = json!({ "of": of, "corrected_minor": 49_000 });
        assert_eq!(deed(&ravi, &format!("/v1/accounts/{account}/correct"), late, "found")["status"], "done");
        assert_eq!(column(&ravi.read("/v1/journal?kind=difference")["totals"], &["count", "sum_minor"]), json!([[2, 0]]));
    });
}
