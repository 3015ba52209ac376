//! Overload: every admitted request gets a response and is recorded in the journal once, other
//! requests are told to retry, and idle connections block nobody.

use crate::command_line::{connect, json, new_bank, spawn};
use crate::gateway::{Running, audited, balance, new_home, open, until};
use hundi_gateway_runtime::bank::archiver::load;
use hundi_gateway_runtime::bank::handle::BankHandle;
use hundi_gateway_runtime::bank::task;
use hundi_gateway_runtime::keys;
use hundi_gateway_storage::journal::JournalStore;
use hundi_gateway_storage::journal::embedded::Embedded;
use hundi_gateway_storage::paths::journal_dir;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::Bank;
use hundi_journal::input::{GrantTerms, Input, Operation, OperationKind};
use hundi_journal::output::{RejectReason, Verdict};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_node::container;
use hundi_node::serve::open_files;
use hundi_people::Person;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio::task::JoinSet;

/// Number of concurrent requests, which exceeds the capacity of the bank task's queue.
const REQUESTS: usize = 600;
const PAYERS: u8 = 5;
/// Maximum size of an HTTP submission, in bytes. `PLACES` is how many of that size may be in
/// progress at once.
const LARGEST: usize = 4 << 20;
const PLACES: usize = 16;
/// Number of idle connections, which exceeds a service's initial limit of open files.
const SILENT: usize = 1_100;

pub async fn enrol(bank: &BankHandle, seed: u8, device: &Person) {
    let customer = CustomerId([seed; 16]);
    let (key, currency) = (device.author.key, Currency::new("INR").unwrap());
    let amount = Amount::new(10_000).unwrap();
    let kind = OperationKind::Fund(customer);
    let sealing = device.sealing.public();
    let inputs = vec![
        Input::OpenCustomer { customer },
        Input::Enrol { customer, key, sealing, currency, display_name: None },
        Input::Operate(Operation { kind, currency, amount, reference: [seed; 16] }),
        Input::IssueGrant { author: key, terms: GrantTerms::prefunded(amount) },
    ];
    bank.handle(inputs).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_submissions_are_all_answered_and_persisted() {
    crate::gateway::keep_in_directory();
    let (_dir, home) = new_home();
    let (network, loaded) = (home.network().unwrap(), keys::load(&home).unwrap());
    let (number, sealing) = (loaded.number, loaded.keys.sealing[0].public());
    let open = || -> Arc<dyn JournalStore> {
        Arc::new(Embedded::open(&journal_dir(&home), network.id()).unwrap())
    };
    let journal = open();
    let loaded_bank = load(&journal, &network, number).unwrap();
    let (publish, mut published) = mpsc::channel(4);
    let publisher = tokio::spawn(async move { while published.recv().await.is_some() {} });
    let (bank, task) = task::start(loaded_bank, loaded.keys, journal, publish);
    for record in loaded.certificates {
        bank.handle(vec![Input::InstallCertificate { record }]).await.unwrap();
    }
    let device = |seed| Person::new(network.id(), sealing, seed);
    let payee = device(100);
    let mut payers: Vec<Person> = (1..=PAYERS).map(device).collect();
    for (seed, payer) in (1..).zip(&payers) {
        enrol(&bank, seed, payer).await;
    }
    let mut clients = JoinSet::new();
    for at in 0..REQUESTS {
        let payer = &mut payers[at % usize::from(PAYERS)];
        let items: Vec<_> = (0..4).map(|_| payer.pay(&payee, 1).item).collect();
        let mut forged = items[0].clone();
        forged[100] ^= 1;
        let bank = bank.clone();
        let inputs = vec![
            Input::Submit { items: vec![items[0].clone(), forged, items[1].clone()] },
            Input::Tick,
            Input::Submit { items: items.clone() },
        ];
        let client = async move { bank.handle(inputs).await.unwrap() };
        if at % 10 == 9 {
            // Simulate a client that does not wait for the response.
            drop(tokio::spawn(client));
        } else {
            clients.spawn(client);
        }
    }
    let settled = |duplicate| {
        move |verdict: &Verdict| match verdict {
            Verdict::Decided { outcome, duplicate: known, .. } => {
                *outcome == Outcome::Settled && *known == duplicate
            }
            _ => false,
        }
    };
    let mut answered = 0;
    while let Some(outputs) = clients.join_next().await {
        let outputs = outputs.unwrap();
        assert_eq!(outputs.len(), 3);
        let (first, again) = (&outputs[0].verdicts, &outputs[2].verdicts);
        assert!(settled(false)(&first[0]) && settled(false)(&first[2]), "{first:?}");
        assert_eq!(first[1], Verdict::Rejected(RejectReason::Signature));
        assert_eq!(again.iter().map(settled(true)).collect::<Vec<_>>(), [true, true, false, false]);
        assert!(again[2..].iter().all(settled(false)), "{again:?}");
        answered += 1;
    }
    assert_eq!(answered, REQUESTS - REQUESTS / 10);
    // The payee is not enrolled, so the money goes to a suspense account.
    let (paid_to, inr) = (Account::Suspense(payee.author), Currency::new("INR").unwrap());
    let held = loop {
        let paid = move |bank: &Bank| (bank.books().balance(paid_to, inr), bank.journal_head());
        let held = bank.ask(paid).await.unwrap();
        // Requests whose clients did not wait may be processed last.
        if held.0 == 4 * REQUESTS as i128 {
            break held;
        }
    };
    bank.stop().await;
    task.await.unwrap().unwrap();
    publisher.await.unwrap();
    let journal = open();
    let (replayed, _) = load(&journal, &network, number).unwrap();
    assert_eq!((replayed.books().balance(paid_to, inr), replayed.journal_head()), held);
    let audited =
        hundi_gateway_runtime::recovery::verify::audit(&*journal, network.id(), number, None)
            .unwrap();
    assert_eq!((audited.report.settled, audited.findings), (4 * REQUESTS as u64, vec![]));
}

/// Builds a submission of the maximum size from `item` and garbage padding.
fn largest(item: &[u8]) -> Vec<u8> {
    let nonsense = vec![0; 15_000];
    let encode = |last: usize| {
        let many = std::iter::repeat_n(&nonsense[..], 279);
        let items = std::iter::once(item).chain(many).chain([&nonsense[..last]]);
        container::encode(items).unwrap()
    };
    let last = LARGEST + 1 - encode(1).len();
    encode(last)
}

/// Sends the HTTP headers of a submission, but not yet its body.
fn begin(address: &str, body: &[u8]) -> TcpStream {
    let mut stream = TcpStream::connect(address).unwrap();
    let length = body.len();
    let head = format!(
        "POST /v1/entries HTTP/1.1\r\nhost: here\r\ncontent-length: {length}\r\nconnection: close\r\n\r\n"
    );
    stream.write_all(head.as_bytes()).unwrap();
    stream
}

#[tokio::test(flavor = "multi_thread")]
async fn overloaded_gateway_returns_503_and_loses_no_payments() {
    crate::gateway::keep_in_directory();
    let (_dir, home) = new_home();
    let gateway = Running::start(&home).await;
    let address = gateway.address.clone();
    gateway
        .with(move |api| {
            let (mut asha, _) = open(api, "Asha", 51, 10_000, 5_000);
            let (binu, account) = open(api, "Binu", 52, 1_000, 500);
            let late = container::encode([&asha.pay(&binu, 10).item[..]]).unwrap();
            let mut waiting: Vec<(TcpStream, Vec<u8>)> = Vec::new();
            let problem = loop {
                let (status, answer) = api.write(&late).unwrap();
                if status == 503 {
                    break answer;
                }
                assert_eq!(status, 200, "{answer}");
                let body = largest(&asha.pay(&binu, 10).item);
                assert_eq!(body.len(), LARGEST);
                waiting.push((begin(&address, &body), body));
            };
            assert!(problem["detail"].as_str().unwrap().contains("retry"), "{problem}");
            assert_eq!(api.upload("/v1/entries", &late).0, 200, "a valid token still has room");
            let (begun, mut answered) = (waiting.len() as u64, 0);
            for (mut stream, body) in waiting {
                let mut answer = String::new();
                // A submission that arrived while the probe request held the last slot has already
                // been rejected.
                let given =
                    stream.write_all(&body).and_then(|()| stream.read_to_string(&mut answer));
                if given.is_ok() && answer.starts_with("HTTP/1.1 200") {
                    assert!(answer.contains("\"accepted\""), "{answer}");
                    answered += 1;
                } else {
                    assert_eq!(api.write(&body).unwrap().0, 200);
                }
            }
            assert_eq!(answered, PLACES, "all for whom there was room");
            let (status, answer) = api.write(&late).unwrap();
            assert_eq!(status, 200, "{answer}");
            assert_eq!(balance(api, &account), 500 + 10 * (begun + 1));
            audited(api);
        })
        .await;
    gateway.stop().await;
}

#[test]
fn many_idle_connections_do_not_block_other_clients() {
    // This process holds the client end of every connection, so it needs a high file limit too.
    assert!(open_files() > 3 * SILENT as u64, "too few files for this test");
    let (_parent, dir) = new_bank();
    let process = spawn(&dir);
    let api = connect(&dir);
    let node = until(&api, "/v1/status", |status| status["listen"][0].is_string());
    let places = [api.base().strip_prefix("http://").unwrap(), node["listen"][0].as_str().unwrap()];
    let silent = places.map(|place| {
        (0..SILENT).map(|_| TcpStream::connect(place).unwrap()).collect::<Vec<TcpStream>>()
    });
    // A command must still succeed behind the idle connections, although it needs more file
    // descriptors.
    json(&dir, &["account", "open", "Asha", "--currency", "INR"]);
    drop(silent);
    audited(&api);
    assert_eq!(process.terminate().unwrap(), Some(0));
}
