//! Deferred signing of bank checkpoints: they follow the responses, are coalesced under load, and
//! are all signed before shutdown or, after a crash, by the next run.

use crate::crowd::enrol;
use crate::gateway::new_home;
use hundi_gateway_runtime::bank::archiver::load;
use hundi_gateway_runtime::bank::handle::{AskBankError, BankHandle};
use hundi_gateway_runtime::bank::task::{self, BankTaskError};
use hundi_gateway_runtime::keys;
use hundi_gateway_storage::fixtures::{self, BANK};
use hundi_gateway_storage::journal::embedded::Embedded;
use hundi_gateway_storage::journal::{JournalStore, Unit};
use hundi_gateway_storage::paths::journal_dir;
use hundi_journal::event::{Change, Event};
use hundi_journal::input::Input;
use hundi_journal::output::Verdict;
use hundi_ledger::id::NetworkId;
use hundi_ledger::record::checkpoint::{Checkpoint, Outcome};
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Key;
use hundi_node::home::Home;
use hundi_people::{Made, Person};
use std::fmt::Debug;
use std::pin::Pin;
use std::sync::{Arc, mpsc as blocking};
use std::task::{Context, Waker};
use std::time::{SystemTime, UNIX_EPOCH};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

/// A running bank task and its store, without a node or an API.
struct Run {
    bank: BankHandle,
    task: JoinHandle<Result<(), BankTaskError>>,
    device: Box<dyn Fn(u8) -> Person>,
}

impl Run {
    async fn start(home: &Home) -> Self {
        let (network, loaded) = (home.network().unwrap(), keys::load(home).unwrap());
        let (id, sealing) = (network.id(), loaded.keys.sealing[0].public());
        let journal = open(home, id);
        let bank = load(&journal, &network, loaded.number).unwrap();
        let (publish, mut published) = mpsc::channel(4);
        tokio::spawn(async move { while published.recv().await.is_some() {} });
        let (bank, task) = task::start(bank, loaded.keys, journal, publish);
        for record in loaded.certificates {
            bank.handle(vec![Input::InstallCertificate { record }]).await.unwrap();
        }
        let device = move |seed| Person::new(id, sealing, seed);
        Self { bank, task, device: Box::new(device) }
    }

    /// Makes `times` payments and submits each one separately.
    async fn pay(&self, payer: &mut Person, payee: &Person, times: usize) -> Vec<Made> {
        let made: Vec<Made> = (0..times).map(|_| payer.pay(payee, 1)).collect();
        for made in &made {
            let input = Input::Submit { items: vec![made.item.clone()] };
            let outputs = self.bank.handle(vec![input]).await.unwrap();
            assert!(settles(&outputs[0].verdicts[0]), "{outputs:?}");
        }
        made
    }

    async fn stop(self) {
        self.bank.stop().await;
        self.task.await.unwrap().unwrap();
    }
}

/// A query that blocks the bank task, so that later requests queue behind it.
struct Busy {
    go: blocking::Sender<()>,
    question: JoinHandle<Result<(), AskBankError>>,
}

impl Busy {
    async fn new(bank: &BankHandle) -> Self {
        let (ask, asked) = blocking::channel();
        let (go, held) = blocking::channel::<()>();
        let bank = bank.clone();
        let question = tokio::spawn(async move {
            bank.ask(move |_| {
                ask.send(()).unwrap();
                held.recv().unwrap();
            })
            .await
        });
        tokio::task::spawn_blocking(move || asked.recv().unwrap()).await.unwrap();
        Self { go, question }
    }

    async fn end(self) {
        self.go.send(()).unwrap();
        self.question.await.unwrap().unwrap();
    }
}

/// Polls a request once so that it enters the blocked bank task's queue, and asserts that it is
/// still pending.
fn queue(answer: &mut Pin<Box<impl Future<Output: Debug>>>) {
    let early = answer.as_mut().poll(&mut Context::from_waker(Waker::noop()));
    assert!(early.is_pending(), "answered while the bank was busy: {early:?}");
}

fn open(home: &Home, network: NetworkId) -> Arc<dyn JournalStore> {
    Arc::new(Embedded::open(&journal_dir(home), network).unwrap())
}

fn settles(verdict: &Verdict) -> bool {
    matches!(verdict, Verdict::Decided { outcome: Outcome::Settled, duplicate: false, .. })
}

/// The checkpoint state of a journal: how many were signed, whether one is pending, and one
/// author's newest.
pub struct Stored {
    pub signed: usize,
    pub due: bool,
    pub newest: Option<Checkpoint>,
}

pub fn stored(home: &Home, author: &Person) -> Stored {
    let (network, number) = (home.network().unwrap(), keys::load(home).unwrap().number);
    let journal = open(home, network.id());
    let events = journal.events().unwrap();
    let is_signed = |event: &&Event| matches!(event.change, Change::CheckpointSigned { .. });
    let signed = events.iter().filter(is_signed).count();
    let due = load(&journal, &network, number).unwrap().0.checkpoint_due().is_some();
    let record = journal.record(&Key::Checkpoint(author.author)).unwrap();
    Stored { signed, due, newest: record.map(|record| checkpoint(&network.id(), &record)) }
}

fn checkpoint(network: &NetworkId, record: &[u8]) -> Checkpoint {
    match Item::decode(network, record).unwrap() {
        Item::Checkpoint(record) => Checkpoint::clone(&record),
        other => panic!("{other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn pending_checkpoint_is_signed_after_restart() {
    let (_dir, home) = new_home();
    // Simulate a crash before the checkpoint is signed, by never calling `begin_signing`.
    let run = Run::start(&home).await;
    let (mut payer, payee) = ((run.device)(1), (run.device)(2));
    enrol(&run.bank, 1, &payer).await;
    let made = run.pay(&mut payer, &payee, 3).await;
    run.stop().await;
    let left = stored(&home, &payer);
    assert!(left.due && left.newest.is_none());

    let run = Run::start(&home).await;
    run.bank.begin_signing().await;
    run.stop().await;
    let ended = stored(&home, &payer);
    assert!(!ended.due, "who ends has told everything");
    assert_eq!(ended.newest.unwrap().frontier.unwrap().hash, made[2].id);
}

#[tokio::test(flavor = "multi_thread")]
async fn payment_burst_from_one_author_produces_few_checkpoints() {
    const BURST: usize = 32;
    let (_dir, home) = new_home();
    let run = Run::start(&home).await;
    run.bank.begin_signing().await;
    let (mut payer, payee) = ((run.device)(1), (run.device)(2));
    enrol(&run.bank, 1, &payer).await;
    let busy = Busy::new(&run.bank).await;
    let mut answers = Vec::new();
    for _ in 0..BURST {
        let input = Input::Submit { items: vec![payer.pay(&payee, 1).item] };
        let mut answer = Box::pin(run.bank.handle(vec![input]));
        queue(&mut answer);
        answers.push(answer);
    }
    busy.end().await;
    for answer in answers {
        assert!(settles(&answer.await.unwrap()[0].verdicts[0]));
    }
    run.stop().await;
    let ended = stored(&home, &payer);
    assert!(!ended.due);
    assert_eq!(ended.newest.unwrap().frontier.unwrap().sequence, BURST as u32 - 1);
    assert!(ended.signed <= 2, "{} checkpoints for {BURST} submissions", ended.signed);
}

/// The number of checkpoints signed must grow with the number of payments processed, or a busy
/// gateway's backlog would grow without limit.
#[tokio::test(flavor = "multi_thread")]
async fn checkpoints_keep_up_with_large_submissions() {
    const PEOPLE: u32 = 400;
    let (dir, network) = (tempfile::tempdir().unwrap(), fixtures::network());
    let journal: Arc<dyn JournalStore> =
        Arc::new(Embedded::open(dir.path(), network.id()).unwrap());
    let payee = fixtures::Person::new(0);
    let mut payers: Vec<fixtures::Person> = (1..=PEOPLE).map(fixtures::Person::new).collect();
    let mut pay = || payers.iter_mut().map(|payer| payer.pay(&payee, 1).item).collect();
    // Set up a backlog: every payer has paid and has been waiting a minute for a checkpoint.
    let (mut bank, _) = load(&journal, &network, BANK).unwrap();
    let joining = (0..=PEOPLE).flat_map(|number| fixtures::Person::new(number).joining());
    let first = Input::Submit { items: pay() };
    let earlier = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs() - 60;
    let mut unit = Unit::default();
    for input in fixtures::founding().into_iter().chain(joining).chain([first]) {
        let outputs = bank.decide(earlier, [1; 32], input, &fixtures::keys()).unwrap();
        unit.events.extend(outputs.events);
        unit.records.extend(outputs.records);
    }
    journal.append(&unit).unwrap();

    let (publish, mut published) = mpsc::channel(64);
    let bank = load(&journal, &network, BANK).unwrap();
    let (bank, task) = task::start(bank, fixtures::keys(), journal, publish);
    let busy = Busy::new(&bank).await;
    bank.begin_signing().await;
    let mut decided = Box::pin(bank.handle(vec![Input::Submit { items: pay() }]));
    queue(&mut decided);
    busy.end().await;
    assert!(decided.await.unwrap()[0].verdicts.iter().all(settles));
    bank.stop().await;
    task.await.unwrap().unwrap();
    let mut signed = Vec::new();
    while let Some(records) = published.recv().await {
        signed.push(records.len());
    }
    assert_eq!(signed, [PEOPLE as usize], "one unit of work has told of all");
}
