//! The contract of a core banking system, for both front ends of the simulated core.

use crate::fixtures::{NOW, adapter, canned, client, endpoint, naira, query, secret};
use hundi_rails::simulator::{Behaviour, CallKind, CoreSimulator, Provider, Simulator};
use hundi_rails::{
    Adapter, CallError, CoreBanking, Direction, EntryOutcome, Fineract, FineractSettings,
    HttpClient, LedgerEntry, LinkedAccount, Request, Status, Submitted, payment_id,
};
use jiff::civil::{Date, date};
use serde_json::{Value, json};

/// The date of [`NOW`] in UTC.
pub(crate) const TODAY: Date = date(2025, 12, 31);
pub(crate) const NUMBER: &str = "000000017";
pub(crate) const SAVINGS: u64 = 500_000;
pub(crate) const CLEARING: &str = CoreSimulator::CLEARING_ACCOUNT;
pub(crate) const WALLETS: &str = "2100";
const DIRECTIONS: [Direction; 2] = [Direction::In, Direction::Out];

pub(crate) fn fineract(url: &str, password: &str) -> Box<dyn Adapter> {
    let (user, kind) = (CoreSimulator::USERNAME.to_owned(), CoreSimulator::PAYMENT_TYPE);
    let settings = FineractSettings::new(user, secret(password), kind, CLEARING.to_owned());
    Box::new(Fineract::new(endpoint(url), settings))
}

/// Builds transfer number `id` for the first savings account.
pub(crate) fn transfer(rail: &dyn Adapter, id: u8, direction: Direction, minor: u64) -> Request {
    Request {
        reference: rail.core_banking().unwrap().transfer_reference(&[id; 16], TODAY, "1"),
        amount: naira(minor),
        destination: LinkedAccount::new("1".into(), "4821-0937-5526".into(), direction).into(),
        narration: "Test".to_owned(),
    }
}

pub(crate) fn entry(minor: i64) -> LedgerEntry {
    let lines = vec![(CLEARING.to_owned(), minor), (WALLETS.to_owned(), -minor)];
    LedgerEntry::new("hundi-2025-12-31-NGN".to_owned(), TODAY, "NGN".to_owned(), lines)
}

pub(crate) fn status(rail: &dyn Adapter, request: &Request) -> Option<Status> {
    let direction = LinkedAccount::of(&request.destination).unwrap().direction;
    query(rail, &request.reference, direction).unwrap().map(|it| it.status)
}

/// A simulated core with one savings account, and a client for it.
pub(crate) struct Bank {
    pub(crate) core: CoreSimulator,
    pub(crate) rail: Box<dyn Adapter>,
}

impl Bank {
    pub(crate) fn start(is_fineract: bool) -> Self {
        let core = CoreSimulator::start().unwrap();
        core.set_clock(|| NOW);
        core.open_account(NUMBER, "Amina Bello", naira(SAVINGS));
        core.add_ledger_account(WALLETS);
        let rail = if is_fineract {
            fineract(&core.fineract_url(), CoreSimulator::PASSWORD)
        } else {
            adapter(Provider::Connector, &core.connector_url())
        };
        Self { core, rail }
    }

    pub(crate) fn books(&self) -> &dyn CoreBanking {
        self.rail.core_banking().unwrap()
    }

    /// Submits a transfer that the core must accept.
    pub(crate) fn send(&self, id: u8, direction: Direction, minor: u64) -> Request {
        let request = transfer(&*self.rail, id, direction, minor);
        assert_eq!(self.rail.submit(&request), Ok(Submitted::Accepted));
        request
    }

    pub(crate) fn status(&self, request: &Request) -> Option<Status> {
        status(&*self.rail, request)
    }

    fn on_next_submission(&self, behaviour: Behaviour) {
        let mut once = Some(behaviour);
        self.core.set_script(move |call| {
            once.take_if(|_| call.kind == CallKind::Submit).unwrap_or(Behaviour::Normal)
        });
    }
}

/// Starts a current Fineract, an old one and a connector.
fn banks() -> [Bank; 3] {
    let all = [true, true, false].map(Bank::start);
    all[1].core.set_old_fineract(true);
    all
}

#[test]
fn account_lookup_gives_name_currency_and_state() {
    for bank in banks() {
        let found = bank.books().account(NUMBER).unwrap().unwrap();
        let texts = [&found.id, &found.number, &found.name, &found.currency];
        assert_eq!(texts, ["1", NUMBER, "Amina Bello", "NGN"]);
        assert!(found.is_active && bank.core.set_blocked(NUMBER, true));
        assert!(!bank.books().account(NUMBER).unwrap().unwrap().is_active);
        for unknown in ["18", "", "%", "a/b&c=d é"] {
            assert_eq!(bank.books().account(unknown), Ok(None));
        }
    }
}

#[test]
fn repeated_transfer_moves_money_once() {
    for bank in banks() {
        for (id, direction, minor) in [(1, Direction::In, 10_050), (2, Direction::Out, 49)] {
            assert_eq!(bank.status(&transfer(&*bank.rail, id, direction, minor)), None);
            bank.send(id, direction, minor);
            let reference = bank.send(id, direction, minor).reference;
            assert_eq!(payment_id(&reference), Some([id; 16]));
            let report = query(&*bank.rail, &reference, direction).unwrap().unwrap();
            let found = (report.status, report.amount, report.payee);
            assert_eq!(found, (Status::Succeeded, Some(naira(minor)), None));
        }
        assert_eq!(bank.core.balance(NUMBER), SAVINGS - 10_001);
        assert_eq!(bank.books().clearing_balance("NGN"), Ok(Some(10_001)));
        assert_eq!(bank.books().clearing_balance("INR"), Ok(Some(0)));
        assert_eq!(Vec::from_iter(bank.core.transfers().iter().map(|it| it.submissions)), [2, 2]);
        assert_eq!(query(&*bank.rail, "IN-17", Direction::In), Ok(None));
        assert_eq!(bank.rail.balances(), Ok(Vec::new()));
    }
}

#[test]
fn short_balance_is_final_and_no_account_problem() {
    for bank in banks() {
        let request = transfer(&*bank.rail, 1, Direction::In, SAVINGS + 1);
        let Ok(Submitted::Rejected(why)) = bank.rail.submit(&request) else { panic!("accepted") };
        assert!(why.contains("Insufficient") && !bank.rail.is_account_problem(&why), "{why}");
        bank.send(2, Direction::Out, 1);
        bank.rail.submit(&request).unwrap();
        let report = query(&*bank.rail, &request.reference, Direction::In).unwrap().unwrap();
        assert_eq!((report.status, report.amount), (Status::Failed, Some(request.amount)));
        assert!(report.message.contains("Insufficient"), "{}", report.message);
        assert_eq!(bank.core.balance(NUMBER), SAVINGS + 1);
    }
}

#[test]
fn wrong_credentials_are_an_account_problem() {
    let Bank { core, .. } = Bank::start(true);
    let connector = client(Provider::Connector, &core.connector_url(), "wrong", "whsec_AAAA");
    for rail in [fineract(&core.fineract_url(), "wrong"), connector] {
        let (Ok(Submitted::Rejected(why)) | Err(CallError::Unknown(why))) =
            rail.submit(&transfer(&*rail, 1, Direction::In, 100))
        else {
            panic!("accepted");
        };
        assert!(rail.is_account_problem(&why), "{why}");
    }
    assert_eq!(core.transfers(), []);
}

#[test]
fn transfer_and_entry_survive_each_network_fault() {
    use Behaviour::{Delay, Garbage, LoseReply, LoseRequest};
    for bank in banks() {
        for (id, behaviour) in (1..).zip([LoseRequest, Delay, LoseReply, Garbage]) {
            let request = transfer(&*bank.rail, id, Direction::In, 100);
            bank.on_next_submission(behaviour);
            assert!(matches!(bank.rail.submit(&request), Err(CallError::Unknown(_))));
            assert_eq!(bank.status(&request), (id > 2).then_some(Status::Succeeded));
            bank.send(id, Direction::In, 100);
            let mut entry = entry(100);
            entry.reference = format!("hundi-{id}");
            bank.on_next_submission(behaviour);
            assert!(bank.books().post_entry(&entry).is_err());
            assert!(matches!(bank.books().post_entry(&entry), Ok(EntryOutcome::Posted(_))));
            bank.core.release_delayed();
        }
        assert_eq!(bank.core.balance(NUMBER), SAVINGS - 400);
        assert_eq!([CLEARING, WALLETS].map(|it| bank.core.ledger_balance(it, "NGN")), [0, 400]);
    }
}

#[test]
fn outage_and_day_close_reject_nothing() {
    for bank in banks() {
        let request = transfer(&*bank.rail, 1, Direction::In, 100);
        for is_down in [true, false] {
            bank.core.set_down(is_down);
            bank.core.set_closing(!is_down);
            let why = bank.rail.submit(&request).unwrap_err().to_string();
            assert!(why.contains("503") && !bank.rail.is_account_problem(&why), "{why}");
            assert!(bank.books().post_entry(&entry(100)).is_err());
            assert_eq!(query(&*bank.rail, &request.reference, Direction::In).is_err(), is_down);
        }
        bank.core.set_closing(false);
        assert_eq!(bank.status(&bank.send(1, Direction::In, 100)), Some(Status::Succeeded));
    }
}

#[test]
fn transfer_is_pending_until_the_checker_decides() {
    for bank in banks() {
        bank.core.set_approvals(true);
        for (id, approve, outcome) in [(1, false, Status::Failed), (3, true, Status::Succeeded)] {
            let send = || [0, 1].map(|it| bank.send(id + it, DIRECTIONS[usize::from(it)], 700));
            send();
            assert_eq!(send().map(|it| bank.status(&it)), [Some(Status::Pending); 2]);
            assert_eq!(bank.core.ledger_balance(CLEARING, "NGN"), 0);
            assert_eq!(bank.core.decide_all(approve), 2);
            assert_eq!(send().map(|it| bank.status(&it)), [Some(outcome); 2]);
        }
        let both = [5, 6].map(|id| bank.send(id, Direction::In, SAVINGS));
        bank.core.decide_all(true);
        assert_eq!(both.map(|it| bank.status(&it).unwrap()), [Status::Succeeded, Status::Failed]);
    }
}

#[test]
fn listing_has_each_transfer_once_and_undone_ones_have_failed() {
    for bank in banks() {
        let send = |id: u8| bank.send(id, DIRECTIONS[usize::from(id % 2)], 100 + u64::from(id));
        let sent = Vec::from_iter((0..120).map(send));
        assert!(sent[..2].iter().all(|it| bank.core.undo(&it.reference)));
        assert!(!bank.core.undo(&sent[0].reference));
        bank.core.book(WALLETS, CLEARING, naira(5));
        bank.books().post_entry(&entry(9)).unwrap();
        let records = bank.rail.list_records(NOW - 60, NOW + 60).unwrap().unwrap();
        assert_eq!(records.len(), sent.len());
        for (index, (record, request)) in records.iter().zip(&sent).enumerate() {
            let outcome = if index < 2 { Status::Failed } else { Status::Succeeded };
            assert_eq!(record.report.reference, request.reference);
            assert_eq!(record.report.amount.as_ref(), Some(&request.amount));
            let found = (record.report.status, record.direction, record.charge_minor);
            assert_eq!(found, (outcome, Some(DIRECTIONS[index % 2]), None));
            assert_eq!(bank.status(request), Some(outcome));
        }
        assert_eq!(bank.rail.list(NOW - 4 * 86_400, NOW - 3 * 86_400), Ok(Some(Vec::new())));
    }
}

#[test]
fn entry_is_posted_once_after_rejections_and_approval() {
    for bank in banks() {
        let mut entry = entry(12_345);
        let post = |entry: &LedgerEntry| bank.books().post_entry(entry).unwrap();
        let expect_rejection = |entry: &mut LedgerEntry, words: &str| {
            let outcome = post(entry);
            let is_expected = matches!(&outcome, EntryOutcome::Rejected(it) if it.contains(words));
            assert!(is_expected, "{outcome:?}");
            entry.attempt += 1;
        };
        entry.lines[1].0 = "9999".to_owned();
        expect_rejection(&mut entry, "9999");
        entry.lines[1].0 = WALLETS.to_owned();
        bank.core.set_closed_until(Some(TODAY));
        expect_rejection(&mut entry, "period is closed");
        bank.core.set_closed_until(None);
        bank.core.set_approvals(true);
        assert_eq!([post(&entry), post(&entry)], [EntryOutcome::Pending, EntryOutcome::Pending]);
        assert_eq!(bank.core.decide_all(false), 1);
        expect_rejection(&mut entry, "checker");
        // A restore may lose the count of attempts, while one awaits approval or afterwards.
        for attempt in [3, 0, 4] {
            entry.attempt = attempt;
            assert_eq!(post(&entry), EntryOutcome::Pending);
        }
        assert_eq!(bank.core.decide_all(true), 1);
        let posted = post(&entry);
        assert!(matches!(&posted, EntryOutcome::Posted(id) if !id.is_empty()));
        entry.attempt = 0;
        assert_eq!(post(&entry), posted);
        assert_eq!(bank.core.entries(), [entry]);
        assert_eq!(bank.books().clearing_balance("NGN"), Ok(Some(-12_345)));
    }
}

#[test]
fn connector_request_names_direction_customer_and_account() {
    let (url, requests) = canned(&[(503, "{}"), (404, "<h1>Not Found</h1>"), (501, "{}")]);
    let rail = adapter(Provider::Connector, &url);
    assert!(rail.submit(&transfer(&*rail, 1, Direction::In, 100)).is_err());
    let body: Value = serde_json::from_slice(&requests.recv().unwrap().body).unwrap();
    assert_eq!([&body["direction"], &body["customer"]], ["in", "4821-0937-5526"]);
    assert_eq!(body["destination"], json!({ "type": "linked_account", "id": "1" }));
    let books = rail.core_banking().unwrap();
    let outcome = books.post_entry(&entry(1));
    assert!(matches!(outcome, Ok(EntryOutcome::Rejected(why)) if why.contains("CSV")));
    assert_eq!(books.clearing_balance("NGN"), Ok(None));
}

#[test]
fn control_routes_act_as_the_staff_of_the_core() {
    let bank = Bank::start(true);
    let url = |path: &str| format!("{}/control/{path}", bank.core.fineract_url());
    let key = format!("Bearer {}", Simulator::API_KEY);
    let post = |path: &str, body: Value| {
        let (client, body) = (HttpClient::new(endpoint(&url(path))), body.to_string());
        client.post_json(&[("authorization", &key)], body.as_bytes(), 1 << 20).unwrap().0
    };
    let get = |path: &str| -> Value {
        let agent = ureq::Agent::new_with_config(ureq::Agent::config_builder().proxy(None).build());
        let reply = agent.get(url(path)).header("authorization", &key).call();
        serde_json::from_slice(&reply.unwrap().body_mut().read_to_vec().unwrap()).unwrap()
    };
    assert_eq!(HttpClient::new(endpoint(&url("ledger"))).get(1 << 20).unwrap().0, 401);
    let account =
        json!({ "number": "SB 7/1", "name": "Ravi", "amount_minor": 0, "currency": "inr" });
    assert_eq!(
        [account.clone(), account, json!({})].map(|it| post("accounts", it)),
        [200, 409, 400]
    );
    assert_eq!(get("accounts/SB%207%2F1")["currency"], "INR");

    assert_eq!(post("state", json!({ "down": true, "aprovals": true })), 400);
    assert_eq!(post("state", json!({ "approvals": true })), 200);
    let request = bank.send(1, Direction::In, 100);
    let undo = || post("undo", json!({ "reference": request.reference }));
    assert_eq!([undo(), post("decide", json!({ "approve": true }))], [409, 200]);
    assert_eq!(get("ledger")["credit_balances_minor"][CLEARING], json!({ "NGN": 100 }));
    assert_eq!(undo(), 200);
    let shown = get(&format!("accounts/{NUMBER}"));
    assert_eq!(shown["balance_minor"], SAVINGS);
    assert_eq!(shown["transactions"][0]["status"], "failed");
}
