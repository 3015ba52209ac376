//! What is special about Apache Fineract, against its simulator and against canned replies.

use crate::core_banking::{
    Bank, CLEARING, NUMBER, SAVINGS, TODAY, WALLETS, entry, fineract, status, transfer,
};
use crate::fixtures::{NOW, canned, canned_with, endpoint, naira};
use hundi_rails::simulator::{Behaviour, CoreSimulator};
use hundi_rails::{
    CallError, Direction, EntryOutcome, HttpClient, LinkedAccount, Money, Status, Submitted,
};
use jiff::civil::date;
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

const DAY: u64 = 86_400;
const TEMPLATE: &str = r#"{"date":[2025,12,30],"currency":{"code":"NGN","decimalPlaces":2}}"#;
const NO_TRANSACTIONS: &str = r#"{"total":0,"content":[]}"#;

/// Withdraws from the first savings account as another client of the core would, with the
/// gateway's payment type and the fields in `more`.
fn withdraw(core: &CoreSimulator, key: &str, more: Value) -> (u16, Value) {
    let path = "fineract-provider/api/v1/savingsaccounts/1/transactions?command=withdrawal";
    let client = HttpClient::new(endpoint(&format!("{}/{path}", core.fineract_url())));
    let pair = format!("{}:{}", CoreSimulator::USERNAME, CoreSimulator::PASSWORD);
    let basic = format!("Basic {}", data_encoding::BASE64.encode(pair.as_bytes()));
    let headers = [
        ("authorization", basic.as_str()),
        ("fineract-platform-tenantid", "default"),
        ("idempotency-key", key),
    ];
    let mut body = json!({
        "transactionDate": "2025-12-31", "transactionAmount": 7, "locale": "en",
        "paymentTypeId": CoreSimulator::PAYMENT_TYPE, "dateFormat": "yyyy-MM-dd",
    });
    body.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    let (code, reply) = client.post_json(&headers, body.to_string().as_bytes(), 1 << 20).unwrap();
    (code, serde_json::from_slice(&reply).unwrap())
}

fn error(class: &str, code: &str) -> String {
    let errors = [json!({ "defaultUserMessage": "No.", "userMessageGlobalisationCode": code })];
    json!({ "userMessageGlobalisationCode": class, "errors": errors }).to_string()
}

#[test]
fn simulator_replays_errors_and_answers_200_without_moving_money() {
    let Bank { core, .. } = Bank::start(true);
    for (key, more, code) in [
        ("a", json!({ "externalId": "x" }), 400),
        ("b", json!({ "transactionDate": "2026-01-01" }), 400),
        ("c", json!({ "transactionAmount": 5_000.01 }), 403),
    ] {
        let first = withdraw(&core, key, more);
        assert_eq!(first.0, code, "{}", first.1);
        assert_eq!(withdraw(&core, key, json!({})), first);
    }
    core.set_approvals(true);
    let (code, reply) = withdraw(&core, "d", json!({}));
    assert_eq!((code, &reply["rollbackTransaction"]), (200, &json!(true)));
    assert_eq!((withdraw(&core, "d", json!({})).0, core.balance(NUMBER)), (425, SAVINGS));
}

#[test]
fn url_may_include_the_api_path_and_number_may_lack_leading_zeros() {
    let Bank { core, .. } = Bank::start(true);
    for path in ["/", "/fineract-provider", "/fineract-provider/api/v1/"] {
        let rail = fineract(&(core.fineract_url() + path), CoreSimulator::PASSWORD);
        assert_eq!(rail.core_banking().unwrap().account("17").unwrap().unwrap().number, NUMBER);
        assert!(!format!("{rail:?}").contains(CoreSimulator::PASSWORD));
    }
}

#[test]
fn reference_that_cannot_be_a_receipt_number_is_rejected_unsent() {
    let bank = Bank::start(true);
    let mut request = transfer(&*bank.rail, 0xab, Direction::In, 100);
    assert_eq!(request.reference, format!("251231-1-{}", "ab".repeat(16)));
    for id in ["12345678901", "1/../2", ""] {
        request.reference = bank.books().transfer_reference(&[1; 16], TODAY, id);
        request.destination = LinkedAccount::new(id.into(), "1".into(), Direction::In).into();
        assert!(matches!(bank.rail.submit(&request), Ok(Submitted::Rejected(_))));
        assert_eq!(bank.status(&request), None);
    }
    assert_eq!(bank.core.transfers(), []);
}

#[test]
fn lagging_business_date_dates_transfers_and_delays_the_entry() {
    let bank = Bank::start(true);
    bank.core.set_business_date(Some(date(2025, 11, 29)));
    let request = transfer(&*bank.rail, 1, Direction::In, 100);
    assert!(matches!(bank.rail.submit(&request), Err(CallError::NotSent(_))));
    bank.core.set_business_date(Some(date(2025, 11, 30)));
    assert_eq!(bank.status(&bank.send(1, Direction::In, 100)), Some(Status::Succeeded));
    assert_eq!(bank.rail.list(NOW, NOW + 1).unwrap().unwrap().len(), 1);
    assert_eq!(bank.books().post_entry(&entry(100)), Ok(EntryOutcome::Pending));
    bank.core.set_business_date(None);
    assert!(matches!(bank.books().post_entry(&entry(100)), Ok(EntryOutcome::Posted(_))));
}

#[test]
fn business_date_is_ignored_once_the_feature_is_off() {
    let (url, requests) = canned(&[
        (200, r#"[{"type":"BUSINESS_DATE","date":[2024,1,2]}]"#),
        (200, r#"{"globalConfiguration":[{"name":"enable_business_date","enabled":false}]}"#),
        (200, r#"[{"id":3,"glCode":"2900"}]"#),
        (200, r#"{"totalFilteredRecords":0,"pageItems":[]}"#),
    ]);
    assert_eq!(fineract(&url, "password").list(NOW, NOW + 1), Ok(Some(Vec::new())));
    assert!(requests.iter().nth(3).unwrap().query.contains("fromDate=2025-12-3"));
}

#[test]
fn transfer_has_the_date_of_a_core_in_an_earlier_time_zone() {
    let (url, requests) = canned(&[(200, TEMPLATE), (200, r#"{"savingsId":1,"resourceId":9}"#)]);
    let rail = fineract(&url, "password");
    let request = transfer(&*rail, 1, Direction::Out, 1_005);
    assert_eq!(rail.submit(&request), Ok(Submitted::Accepted));
    let sent = requests.iter().nth(1).unwrap();
    assert_eq!(sent.query, "command=deposit");
    assert!(sent.headers.contains(&("idempotency-key".to_owned(), request.reference)));
    let body = String::from_utf8(sent.body).unwrap();
    assert!(body.contains(r#""transactionDate":"2025-12-30","transactionAmount":10.05"#), "{body}");
}

#[test]
fn amount_that_the_core_would_round_is_rejected_unsent() {
    for (major, odd, round) in [(1, 10_049, 10_000), (50, 7_000, 15_000)] {
        let bank = Bank::start(true);
        bank.core.set_multiple(NUMBER, major);
        let step = bank.books().account(NUMBER).unwrap().unwrap().step_minor;
        assert_eq!(step, 100 * u64::from(major));
        let reply = bank.rail.submit(&transfer(&*bank.rail, 1, Direction::In, odd));
        assert!(matches!(reply, Ok(Submitted::Rejected(_))) && bank.core.transfers().is_empty());
        bank.send(2, Direction::In, round);
        assert_eq!(bank.core.balance(NUMBER), SAVINGS - round);
    }
}

#[test]
fn waiting_transfer_is_found_behind_a_full_page_of_the_audit_log() {
    let bank = Bank::start(true);
    bank.core.set_approvals(true);
    let request = bank.send(1, Direction::In, 100);
    (0..200).for_each(|it| drop(withdraw(&bank.core, &it.to_string(), json!({}))));
    assert_eq!(bank.status(&request), Some(Status::Pending));
}

#[test]
fn transfers_of_one_account_take_turns() {
    let bank = Bank::start(true);
    bank.core.set_transfer_time(Duration::from_millis(100));
    let rail = &*bank.rail;
    let requests =
        [(1, Direction::In), (2, Direction::Out), (3, Direction::In), (4, Direction::In)]
            .map(|(id, direction)| transfer(rail, id, direction, 100));
    let replies = std::thread::scope(|scope| {
        let threads = requests.each_ref().map(|it| scope.spawn(move || rail.submit(it)));
        threads.map(|it| it.join().unwrap())
    });
    assert!(replies.iter().all(|it| *it == Ok(Submitted::Accepted)), "{replies:?}");
    assert_eq!(bank.core.balance(NUMBER), SAVINGS - 200);
}

#[test]
fn only_a_denial_of_access_is_an_account_problem_and_none_is_final() {
    let (denied, integrity) = ("error.msg.not.authorized", "error.msg.data.integrity.issue");
    for (code, body, is_problem) in [
        (403, error(denied, denied), true),
        (403, "<h1>Forbidden</h1>".to_owned(), true),
        (403, error(integrity, integrity), false),
        (409, error("error.msg.platform.service.lock.conflict", ""), false),
        (404, "<h1>Not Found</h1>".to_owned(), false),
        (200, "{}".to_owned(), false),
    ] {
        let rail = fineract(&canned(&[(200, TEMPLATE), (code, &body)]).0, "password");
        let why = rail.submit(&transfer(&*rail, 1, Direction::In, 100)).unwrap_err().to_string();
        assert_eq!(rail.is_account_problem(&why), is_problem, "{why}");
    }
}

#[test]
fn error_fails_a_transfer_only_if_it_is_stored_and_past_the_retries() {
    let (in_2100, stored) = (4_102_444_800_000_u64, "x-served-from-cache: true");
    for (made_at, header, outcome) in [
        (in_2100, stored, Status::Pending),
        (NOW * 1_000, "server: proxy", Status::Pending),
        (NOW * 1_000, stored, Status::Failed),
    ] {
        let reference = format!("251231-1-{}", "01".repeat(16));
        let body = json!({ "receiptNumber": reference, "transactionAmount": 1 }).to_string();
        let row = json!({ "id": 5, "madeOnDate": made_at, "commandAsJson": body });
        let log = json!({ "totalFilteredRecords": 1, "pageItems": [row] }).to_string();
        let (url, requests) = canned_with(
            header,
            &[
                (200, NO_TRANSACTIONS),
                (200, &log),
                (409, &error("error.msg.platform.service.lock.conflict", "")),
                (200, r#"{"currency":{"code":"NGN"}}"#),
            ],
        );
        let rail = fineract(&url, "password");
        assert_eq!(status(&*rail, &transfer(&*rail, 1, Direction::In, 100)), Some(outcome));
        assert_eq!(requests.iter().nth(2).unwrap().body, b"{}");
    }
}

#[test]
fn overdraft_that_splits_and_rebooks_a_transfer_leaves_it_paid_once() {
    let reference = format!("251231-1-{}", "01".repeat(16));
    let details = json!({ "paymentType": { "id": 4 }, "receiptNumber": reference });
    let line = |(id, transaction, side, amount): (u8, &str, u8, &str)| {
        json!({
            "id": id, "transactionId": transaction, "entityId": 1, "entryType": { "id": side },
            "amount": amount, "currency": { "code": "NGN" }, "manualEntry": false,
            "transactionDetails": { "paymentDetails": details },
        })
    };
    let lines = [
        (1, "S7", 1, "10.500000"),
        (2, "S7", 2, "10.500000"),
        (3, "S8", 1, "4.250000"),
        (3, "S8", 1, "4.250000"),
        (4, "S8", 1, "6.250000"),
    ];
    let journal = json!({ "totalFilteredRecords": 5, "pageItems": lines.map(line) });
    let rows = [true, false].map(|is_reversed| {
        json!({ "transactionType": { "id": 2 }, "paymentDetailData": details, "reversed": is_reversed })
    });
    let (url, _) = canned(&[
        (200, "[]"),
        (200, r#"[{"id":3,"glCode":"2900"}]"#),
        (200, &journal.to_string()),
        (200, &json!({ "total": 2, "content": rows }).to_string()),
    ]);
    let rail = fineract(&url, "password");
    let listed = rail.list(NOW, NOW + 1).unwrap().unwrap();
    let listed = Vec::from_iter(listed.into_iter().map(|it| (it.reference, it.status, it.amount)));
    assert_eq!(listed, [(reference, Status::Succeeded, Some(naira(1_050)))]);
    assert_eq!(status(&*rail, &transfer(&*rail, 1, Direction::In, 1_050)), Some(Status::Succeeded));
}

#[test]
fn foreign_transaction_of_the_payment_type_gets_its_own_reference() {
    let bank = Bank::start(true);
    assert_eq!(withdraw(&bank.core, "a", json!({ "receiptNumber": "slip 12" })).0, 200);
    assert_eq!(withdraw(&bank.core, "b", json!({ "paymentTypeId": 1 })).0, 200);
    let listed = bank.rail.list(NOW, NOW + 1).unwrap().unwrap();
    let listed = Vec::from_iter(listed.into_iter().map(|it| (it.reference, it.amount)));
    assert_eq!(listed, [("fineract-S1".to_owned(), Some(naira(700)))]);
}

#[test]
fn clearing_balance_reads_only_recent_lines_and_counts_backdated_ones() {
    let bank = Bank::start(true);
    let early = bank.send(1, Direction::In, 900);
    let calls = Arc::new(AtomicU32::new(0));
    let counter = Arc::clone(&calls);
    bank.core.set_script(move |_| {
        counter.fetch_add(1, Ordering::Relaxed);
        Behaviour::Normal
    });
    for day in 1..=5 * 365 {
        bank.core.set_clock(move || NOW + day * DAY);
        bank.core.book(WALLETS, CLEARING, naira(day));
    }
    assert!(bank.core.undo(&early.reference));
    let expected = Ok(Some(bank.core.ledger_balance(CLEARING, "NGN")));
    assert_eq!(bank.books().clearing_balance("NGN"), expected);
    assert!(calls.load(Ordering::Relaxed) <= 8, "{calls:?}");

    bank.core.book(WALLETS, CLEARING, Money { currency: "JPY".to_owned(), minor: 77 });
    bank.core.set_clock(|| NOW + 6 * 365 * DAY);
    assert_eq!(bank.books().clearing_balance("NGN"), expected);
    assert_eq!(bank.books().clearing_balance("JPY"), Ok(Some(77)));
}
