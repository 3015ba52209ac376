//! Money stuck in a reserve: a payment settled before the journal was lost and was never
//! resubmitted. After the claim deadline, staff pay it out to the payee.

use crate::gateway::{Running, audited, balance, place};
use hundi_gateway_runtime::keys::{self, Membership};
use hundi_gateway_storage::journal::{AccountRow, Unit, open_with_db};
use hundi_gateway_storage::paths::{db_file, journal_dir};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::input::{GrantTerms, Input, Keys, Operation, OperationKind};
use hundi_journal::output::Outputs;
use hundi_journal::rebuild::accounts::Accounts;
use hundi_ledger::codec::{List, Text};
use hundi_ledger::id::BankNumber;
use hundi_ledger::record::VERSION;
use hundi_ledger::record::network::{self, Definition, Network};
use hundi_node::home::Home;
use hundi_people::{Person, amount, rupees};
use serde_json::json;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

const DAY: u64 = 24 * 3_600;
const ASHA: CustomerId = CustomerId([1; 16]);
const RAVI: CustomerId = CustomerId([2; 16]);

/// Initialises a bank whose network started at the Unix time `start`.
fn init(dir: &Path, start: u64) -> Home {
    let home = Home::create(dir).unwrap();
    let root = keys::make_root(&home).unwrap();
    let bank = network::Bank { number: BankNumber(1), root, name: Text::new("Sahakari").unwrap() };
    let network = Network::new(Definition {
        version: VERSION,
        name: Text::new("test").unwrap(),
        start: u32::try_from(start).unwrap(),
        epoch_seconds: 60,
        banks: List::new(vec![bank]).unwrap(),
    });
    let genesis = dir.join("of-all-banks");
    std::fs::write(&genesis, network.unwrap().encode()).unwrap();
    keys::init(&home, BankNumber(1), Membership::Existing { genesis: genesis.clone() }).unwrap();
    std::fs::remove_file(genesis).unwrap();
    home
}

/// A bank state machine without a gateway, and all the events and records that it has produced.
struct Books {
    bank: Bank,
    keys: Keys,
    unit: Unit,
    calls: u8,
}

impl Books {
    fn begin(home: &Home, at: u64) -> Self {
        let (network, loaded) = (home.network().unwrap(), keys::load(home).unwrap());
        let bank = Bank::new(network, loaded.number, Profile::default()).unwrap();
        let mut books = Self { bank, keys: loaded.keys, unit: Unit::default(), calls: 0 };
        for record in loaded.certificates {
            books.handle(at, Input::InstallCertificate { record });
        }
        books
    }

    fn entropy(&mut self) -> [u8; 32] {
        self.calls = self.calls.wrapping_add(1);
        [self.calls; 32]
    }

    fn handle(&mut self, at: u64, input: Input) {
        let entropy = self.entropy();
        let outputs = self.bank.handle(at, entropy, input, &self.keys).unwrap();
        self.keep(outputs);
    }

    fn keep(&mut self, outputs: Outputs) {
        self.unit.events.extend(outputs.events);
        self.unit.records.extend(outputs.records);
    }
}

/// Builds a journal up to `now` that was rebuilt without a settled payment of 40, whose claim
/// deadline has since passed. Returns the journal and the payer.
fn write_books(home: &Home, at: u64, now: u64) -> (Unit, Person) {
    let mut lost = Books::begin(home, at);
    let (network, sealing) = (home.network().unwrap().id(), lost.keys.sealing[0].public());
    let [mut asha, ravi] = [1, 2].map(|seed| Person::new(network, sealing, seed));
    let (kind, reference) = (OperationKind::Fund(ASHA), [1; 16]);
    let fund = Operation { kind, currency: rupees(), amount: amount(1_000), reference };
    for (customer, device) in [(ASHA, &asha), (RAVI, &ravi)] {
        let (key, sealing, currency) = (device.author.key, device.sealing.public(), rupees());
        lost.handle(at, Input::OpenCustomer { customer });
        lost.handle(at, Input::Enrol { customer, key, sealing, currency, display_name: None });
    }
    lost.handle(at, Input::Operate(fund.clone()));
    let terms = GrantTerms::prefunded(amount(100));
    lost.handle(at, Input::IssueGrant { author: asha.author.key, terms });
    lost.handle(at, Input::Submit { items: vec![asha.pay(&ravi, 40).item] });
    let entropy = lost.entropy();
    let signed = lost.bank.sign_checkpoints(at, entropy, &lost.keys);
    lost.keep(signed);
    lost.handle(at, Input::Bulletin);

    let accounts = Accounts { operations: vec![fund], ..Accounts::of(&lost.bank) };
    let mut books = Books::begin(home, at);
    let entropy = books.entropy();
    let rebuilt = books.bank.rebuild(at, entropy, &lost.unit.records, &accounts, &books.keys);
    assert!(!rebuilt.missing.is_empty());
    books.keep(rebuilt.outputs);
    for at in (at..now).step_by(3 * 3_600) {
        books.handle(at, Input::Bulletin);
        books.handle(at, Input::Tick);
    }
    (books.unit, asha)
}

#[tokio::test(flavor = "multi_thread")]
async fn lost_payment_is_paid_out_once_after_claim_deadline() {
    let dir = tempfile::tempdir().unwrap();
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    let home = init(&dir.path().join("bank"), now - 30 * DAY);
    let (place, at) = (place(&home).await, home.clone());
    let written = tokio::task::spawn_blocking(move || {
        let (unit, asha) = write_books(&at, now - 30 * DAY, now - DAY);
        let (dir, people, network) = (journal_dir(&at), db_file(&at), at.network().unwrap());
        let (journal, register) = open_with_db(&place, &dir, &people, network.id()).unwrap();
        assert!(journal.begin(0).unwrap().is_empty());
        journal.append(&unit).unwrap();
        let row = |name: &str| AccountRow { name: name.to_owned(), currency: rupees() };
        register.name(&[(ASHA, row("Asha")), (RAVI, row("Ravi"))]).unwrap();
        asha
    });
    let asha = written.await.unwrap();
    let gateway = Running::start(&home).await;
    let asked = gateway.with(move |api| {
        if api.read("/v1/status")["stopped"] == true {
            // The gateway halts on a journal that it did not create, treating it as a restored
            // copy.
            api.ok("/v1/resume", &json!({}));
        }
        let [from, to] = [ASHA, RAVI].map(|customer| customer.to_string());
        let held = || [&from, &to].map(|account| balance(api, account));
        assert_eq!(held(), [960, 0], "what was not promised is back");
        let pay_out = |minor: u64, reference: &str| {
            let body = json!({
                "kind": "pay_out", "account": to, "author": asha.author.to_string(), "grant": 1,
                "amount_minor": minor, "reference": reference.repeat(16),
            });
            api.post("/v1/operations", &body)
        };
        assert_eq!(pay_out(41, "01").0, 409, "more than was stuck");
        for _ in 0..2 {
            assert_eq!(pay_out(30, "02").0, 200);
            assert_eq!(held(), [960, 30], "the same again moves nothing");
        }
        assert_eq!(pay_out(11, "03").0, 409);
        assert_eq!(pay_out(10, "04").0, 200);
        assert_eq!(pay_out(1, "05").0, 409, "nothing is left");
        assert_eq!(held(), [960, 40]);
        let unsaid = json!({ "kind": "pay_out", "account": to, "amount_minor": 1 });
        let (status, refused) = api.post("/v1/operations", &unsaid);
        assert_eq!(
            (status, &refused["detail"]),
            (400, &json!("paying out needs the author and the grant"))
        );
        audited(api);
    });
    asked.await;
    gateway.stop().await;
}
