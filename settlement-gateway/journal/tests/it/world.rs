//! Test fixture: one bank, its customers and their wallets.

use hundi_journal::account::{Account, CustomerId};
use hundi_journal::audit::{Auditor, Report};
use hundi_journal::bank::{Bank, HandleError, Profile};
use hundi_journal::event::Event;
use hundi_journal::input::{GrantTerms, Input, Keys, Operation, OperationKind};
use hundi_journal::output::{Outputs, Verdict};
use hundi_journal::past::{Archive, EventHistory, Topic};
use hundi_journal::prepare::Submission;
use hundi_ledger::body::{Payment, Plaintext, Refund};
use hundi_ledger::codec::Text;
use hundi_ledger::id::{
    AuthorId, BankNumber, Hash, PublicKey, RequestId, SealingKey, Serial, Signature,
};
use hundi_ledger::record::certificate::Certificate;
use hundi_ledger::record::checkpoint::{Checkpoint, Outcome};
use hundi_ledger::record::entry::{Entry, Header, Kind, Position, body_hash};
use hundi_ledger::record::item::Item;
use hundi_ledger::record::network::Network;
use hundi_ledger::record::proof::Proof;
use hundi_ledger::record::receipt::{PayeeVerdict, Statement};
use hundi_ledger::record::{Signed, VERSION, sign};
use hundi_ledger::seal::shared::SharedSecrets;
use hundi_ledger::seal::{self, ContentKey, SealingSecret, content_key};
use hundi_ledger::sign::{SecretKey, Verifier};
use hundi_ledger::trust::Trust;
pub use hundi_people::{BANK, amount, rupees as inr};
use std::num::NonZeroU64;
use std::rc::Rc;
use std::sync::Arc;

pub const START: u64 = 1_000_000;
pub const DAY: u64 = 24 * 3_600;
pub const CLAIM_UNTIL: u64 = START + 8 * DAY;
pub const OTHER: BankNumber = BankNumber(2);

/// Returns the times at which to sign heartbeats (bulletins), so that the bank's clock advances
/// from `from` to `until`.
pub fn bulletins(from: u64, until: u64) -> impl Iterator<Item = u64> {
    (from..until).step_by(3 * 3_600).chain([until])
}

pub fn customer(n: u8) -> CustomerId {
    CustomerId([n; 16])
}

pub fn network() -> Network {
    hundi_people::network("test", START as u32, 60, &[secrets(BANK), secrets(OTHER)])
}

/// A bank's signing and decryption keys.
fn secrets(bank: BankNumber) -> hundi_people::Bank {
    let seed = u8::try_from(bank.0).unwrap();
    hundi_people::Bank::new(bank, [200, 210, 220, 230].map(|of| of + seed))
}

pub fn root(bank: BankNumber) -> SecretKey {
    secrets(bank).root()
}

pub fn keys(bank: BankNumber) -> Keys {
    secrets(bank).keys()
}

pub fn certificate(bank: BankNumber, number: u16) -> Signed<Certificate> {
    let [issues, settles] = secrets(bank).certificates(&network().id());
    if number == 1 { issues } else { settles }
}

/// A wallet: the keys of one author.
pub struct Wallet {
    pub author: AuthorId,
    pub customer: CustomerId,
    pub secret: SecretKey,
    pub sealing: SealingSecret,
}

impl Wallet {
    pub fn new(bank: BankNumber, customer: CustomerId, seed: u8) -> Self {
        let secret = SecretKey::from_seed(&[seed; 32]);
        let author = AuthorId { bank, key: secret.public() };
        Self { author, customer, secret, sealing: SealingSecret::from_bytes(&[seed; 32]) }
    }

    pub fn key(&self) -> PublicKey {
        self.author.key
    }
}

/// A log's current position. Clone it to fork the log and double-spend.
#[derive(Clone, Debug)]
pub struct Log {
    pub sequence: u32,
    pub previous: Option<Hash>,
    pub serial: Serial,
    pub total: u64,
}

/// A signed entry created by a test.
#[derive(Clone, Debug)]
pub struct Made {
    pub id: Hash,
    pub item: Vec<u8>,
    pub entry: Entry,
    pub key: ContentKey,
}

impl Log {
    pub fn new(serial: u16) -> Self {
        Self { sequence: 0, previous: None, serial: Serial(serial), total: 0 }
    }

    pub fn header(&self, wallet: &Wallet, kind: Kind, spend: u64) -> Header {
        let position = match self.previous {
            Some(previous) if self.sequence > 0 => {
                Position::After { sequence: self.sequence, previous }
            }
            _ => Position::First,
        };
        Header {
            version: VERSION,
            kind,
            author: wallet.author,
            position,
            time: 7,
            serial: self.serial,
            amount: amount(spend),
            spent_total: amount(self.total + spend),
            body_hash: Hash([0; 32]),
        }
    }

    /// Signs an entry whose body is encrypted with the key that the bank can derive or, if `wrong`
    /// is set, with another key.
    pub fn write(
        &mut self,
        wallet: &Wallet,
        kind: Kind,
        spend: u64,
        plaintext: Option<&Plaintext>,
        payee: Option<&Wallet>,
        wrong: Option<u8>,
    ) -> Made {
        let header = self.header(wallet, kind, spend);
        let made = seal_and_sign(wallet, header, plaintext, payee, wrong);
        self.sequence += 1;
        self.previous = Some(made.id);
        self.total += spend;
        made
    }

    pub fn pay(&mut self, wallet: &Wallet, payee: &Wallet, spend: u64) -> Made {
        self.write(wallet, Kind::PAYMENT, spend, Some(&payment(payee)), Some(payee), None)
    }

    /// Signs a payment that the bank cannot decrypt until the payee's receipt supplies the key.
    pub fn pay_unopenable(&mut self, wallet: &Wallet, payee: &Wallet, spend: u64) -> Made {
        let plaintext = payment(payee);
        self.write(wallet, Kind::PAYMENT, spend, Some(&plaintext), Some(payee), Some(9))
    }

    pub fn refund(
        &mut self,
        wallet: &Wallet,
        payer: &Wallet,
        original: Hash,
        sum: u64,
        spend: bool,
    ) -> Made {
        let plaintext = Plaintext::Refund(Refund {
            payee: payer.author,
            original,
            sum: amount(sum),
            memo: Text::default(),
        });
        let spend = if spend { sum } else { 0 };
        self.write(wallet, Kind::REFUND, spend, Some(&plaintext), Some(payer), None)
    }

    pub fn close(&mut self, wallet: &Wallet) -> Made {
        self.write(wallet, Kind::CLOSE, 0, None, None, None)
    }
}

pub fn payment(payee: &Wallet) -> Plaintext {
    Plaintext::Payment(Payment {
        payee: payee.author,
        request: RequestId([1; 8]),
        memo: Text::new("a memo of 16 by.").unwrap(),
        category: 0,
        place: None,
        group: None,
    })
}

pub fn seal_and_sign(
    wallet: &Wallet,
    mut header: Header,
    plaintext: Option<&Plaintext>,
    payee: Option<&Wallet>,
    wrong: Option<u8>,
) -> Made {
    let network = network().id();
    let bank = keys(wallet.author.bank).sealing[0].public();
    let derived = content_key(&network, &wallet.sealing.agree(&bank).unwrap(), &header.head());
    let key = wrong.map_or(derived, |byte| ContentKey::from_bytes([byte; 32]));
    let shared = payee.map(|payee| wallet.sealing.agree(&payee.sealing.public()).unwrap());
    let body = plaintext
        .map(|plaintext| seal::seal(&network, &header.head(), &key, shared.as_ref(), plaintext))
        .unwrap_or_default();
    header.body_hash = body_hash(&network, &body);
    let entry = Entry::sign(&network, header, body, &wallet.secret).unwrap().into_inner();
    Made { id: entry.id(), item: Item::Entry(entry.clone()).encode(), entry, key }
}

/// Builds `payee`'s encoded receipt for an entry. It discloses the decryption key `made.key` to the
/// bank.
pub fn receipt(payee: &Wallet, made: &Made, verdict: PayeeVerdict, freezes_epoch: u32) -> Vec<u8> {
    let network = network().id();
    let bank = keys(made.entry.header().author.bank).sealing[0].public();
    let statement = Statement { entry: made.id, verdict, freezes_epoch, checkpoint: 0 };
    let signer = seal::receipt::Signer { author: payee.author, sealing: payee.sealing.public() };
    let shared = payee.sealing.agree(&bank).unwrap();
    let to = made.entry.header().author.bank;
    let draft = seal::receipt::seal(&network, &signer, to, &shared, &made.key, &statement);
    Item::Receipt(sign(&network, draft, &payee.secret).unwrap().into_inner()).encode()
}

/// Builds the encoded double-spend proof for two conflicting entries.
pub fn proof(a: &Made, b: &Made) -> Vec<u8> {
    let verify = |made: &Made| made.entry.signed_header().verify(&network().id()).unwrap();
    let proof = Proof::new(&network().id(), &verify(a), &verify(b)).unwrap();
    Item::Proof(proof.into_inner()).encode()
}

/// Returns the encoded entry with its signature replaced.
pub fn with_signature(made: &Made, signature: Signature) -> Vec<u8> {
    let mut item = made.item.clone();
    item[91..155].copy_from_slice(&signature.0);
    item
}

pub struct World {
    pub bank: Bank,
    pub keys: Keys,
    pub now: u64,
    pub events: Vec<Event>,
    pub records: Vec<Item>,
    profile: Profile,
    /// The bank's snapshot and event history from before the last call.
    earlier: (Vec<u8>, EventHistory),
    calls: u64,
    replayed: Bank,
    auditor: Auditor,
    /// An auditor that is stored and loaded after every call.
    resumed: Auditor,
    /// Sharded auditors.
    shares: [Auditor; 3],
}

impl World {
    pub fn new() -> Self {
        Self::with_profile(Profile::default())
    }

    pub fn with_profile(profile: Profile) -> Self {
        let mut world = Self::empty(profile);
        for number in [1, 2] {
            let record = certificate(BANK, number).encode();
            world.handle(Input::InstallCertificate { record }).unwrap();
        }
        world
    }

    /// Opens a journal of stored events at time `now`.
    pub fn of(events: &[Event], now: u64) -> Self {
        let mut world = Self { now, ..Self::empty(Profile::default()) };
        events.iter().for_each(|event| world.bank.apply(event).unwrap());
        world.store(&Outputs { events: events.to_vec(), ..Outputs::default() });
        // Operations' references and the entropy follow from this, and must be new.
        world.calls = 1 << 32;
        world
    }

    fn empty(profile: Profile) -> Self {
        let bank = || Bank::new(network(), BANK, profile).unwrap();
        Self {
            bank: bank(),
            keys: keys(BANK),
            now: START,
            events: Vec::new(),
            records: Vec::new(),
            profile,
            earlier: (bank().snapshot(), EventHistory::default()),
            calls: 0,
            replayed: bank(),
            auditor: Auditor::new(network().id(), BANK),
            resumed: Auditor::new(network().id(), BANK),
            shares: shares(),
        }
    }

    pub fn handle(&mut self, input: Input) -> Result<Rc<Outputs>, HandleError> {
        self.calls += 1;
        let mut entropy = [0; 32];
        entropy[..8].copy_from_slice(&self.calls.to_le_bytes());
        let before = self.bank.snapshot();
        let past = self.bank.past().clone();
        // Periodically use a bank restored from only a snapshot and an archive.
        let archived = || EventHistory::new(Arc::new(Archived(self.events.clone())));
        let known = if self.calls.is_multiple_of(5) { archived() } else { past.clone() };
        let mut forgetful = Bank::restore(network(), self.profile, &before, known).unwrap();
        let afresh = self.decide_prepared(&mut forgetful, entropy, &input);
        let outputs = self.bank.handle(self.now, entropy, input, &self.keys);
        assert_eq!(outputs, afresh, "nothing that is remembered or prepared decides");
        assert_eq!(self.bank.snapshot(), forgetful.snapshot());
        match &outputs {
            Ok(outputs) => self.store(outputs),
            Err(_) => assert_eq!(self.bank.snapshot(), before, "a refusal changes nothing"),
        }
        self.earlier = (before, past);
        // The events and records were stored above, so wrap the outputs to let tests ignore them.
        outputs.map(Rc::new)
    }

    /// Goes on with another gateway, which knows only what the journal's events say.
    pub fn switch_gateway(&mut self) {
        let past = EventHistory::new(Arc::new(Archived(self.events.clone())));
        self.bank =
            Bank::restore(network(), self.profile, &self.replayed.snapshot(), past).unwrap();
    }

    /// Runs an entry point that takes no [`Input`].
    pub fn call<E>(
        &mut self,
        call: impl FnOnce(&mut Bank, u64, [u8; 32], &Keys) -> Result<Outputs, E>,
    ) -> Result<(), E> {
        self.calls += 1;
        let (before, entropy) =
            (self.bank.snapshot(), blake3::hash(&self.calls.to_le_bytes()).into());
        let outputs = call(&mut self.bank, self.now, entropy, &self.keys);
        let mut outputs = outputs.inspect_err(|_| {
            assert_eq!(self.bank.snapshot(), before, "a refusal changes nothing")
        })?;
        outputs.append(self.bank.sign_checkpoints(self.now, entropy, &self.keys));
        self.store(&outputs);
        Ok(())
    }

    fn store(&mut self, outputs: &Outputs) {
        for record in &outputs.records {
            self.records.push(Item::decode(&network().id(), record).unwrap());
        }
        for event in &outputs.events {
            let stored = Event::decode(&event.encode()).unwrap();
            assert_eq!(&stored, event, "events survive storage");
            self.replayed.apply(&stored).unwrap();
            self.auditor.feed(&stored);
            self.resumed.recall(&stored, self.replayed.past());
            self.resumed.feed(&stored);
            self.shares.iter_mut().for_each(|auditor| auditor.feed(&stored));
        }
        self.resumed.close_period();
        if self.resumed.findings().is_empty() {
            self.resumed = borsh::from_slice(&borsh::to_vec(&self.resumed).unwrap()).unwrap();
        }
        self.events.extend(outputs.events.iter().cloned());
        assert_eq!(self.bank.checkpoint_due(), None, "what is due was signed at once");
    }

    /// Runs an input. Submissions are prepared against the state before the previous call, as in a
    /// pipelined gateway.
    fn decide_prepared(
        &self,
        bank: &mut Bank,
        entropy: [u8; 32],
        input: &Input,
    ) -> Result<Outputs, HandleError> {
        let Input::Submit { items } = input else {
            return bank.handle(self.now, entropy, input.clone(), &self.keys);
        };
        let (snapshot, past) = &self.earlier;
        let earlier = Bank::restore(network(), self.profile, snapshot, past.clone()).unwrap();
        let submission = prepared(&earlier, &self.keys, items, 2);
        let mut outputs = bank.submit(self.now, entropy, submission, &self.keys);
        outputs.append(bank.sign_checkpoints(self.now, entropy, &self.keys));
        Ok(outputs)
    }

    pub fn submit(&mut self, items: &[&[u8]]) -> Vec<Verdict> {
        let items: Vec<Vec<u8>> = items.iter().map(|item| item.to_vec()).collect();
        let count = items.len();
        let outputs = self.handle(Input::Submit { items }).unwrap();
        assert_eq!(outputs.verdicts.len(), count);
        outputs.verdicts.clone()
    }

    pub fn submit_all(&mut self, made: &[Made]) -> Vec<Verdict> {
        self.submit(&Vec::from_iter(made.iter().map(|it| &it.item[..])))
    }

    pub fn submit_one(&mut self, item: &[u8]) -> Verdict {
        self.submit(&[item]).remove(0)
    }

    pub fn enrol(&mut self, customer: CustomerId, seed: u8) -> Wallet {
        let wallet = Wallet::new(BANK, customer, seed);
        self.handle(Input::OpenCustomer { customer }).unwrap();
        self.handle(enrolment(&wallet)).unwrap();
        wallet
    }

    pub fn operate(&mut self, kind: OperationKind, minor: u64) -> Result<Rc<Outputs>, HandleError> {
        let mut reference = [0; 16];
        reference[..8].copy_from_slice(&self.calls.to_le_bytes());
        let operation = Operation { kind, currency: inr(), amount: amount(minor), reference };
        self.handle(Input::Operate(operation))
    }

    pub fn fund(&mut self, customer: CustomerId, minor: u64) {
        self.operate(OperationKind::Fund(customer), minor).unwrap();
    }

    pub fn grant(&mut self, wallet: &Wallet, limit: u64, guarantee: u64) -> Serial {
        let terms =
            GrantTerms { guarantee: amount(guarantee), ..GrantTerms::prefunded(amount(limit)) };
        self.issue(wallet, terms)
    }

    pub fn issue(&mut self, wallet: &Wallet, terms: GrantTerms) -> Serial {
        let author = wallet.key();
        self.handle(Input::IssueGrant { author, terms }).unwrap();
        *self.bank.authors()[&author].grants.keys().next_back().unwrap()
    }

    /// Sets up customer `n` with one device, and a grant of `limit` that reserves its whole
    /// balance.
    pub fn payer(&mut self, n: u8, limit: u64) -> (Wallet, Log) {
        let wallet = self.enrol(customer(n), n);
        self.fund(customer(n), limit);
        let serial = self.grant(&wallet, limit, 0);
        (wallet, Log::new(serial.0))
    }

    pub fn held(&self, n: u8) -> u64 {
        self.bank.books().held(Account::Customer(customer(n)), inr()).minor()
    }

    pub fn balance(&self, account: Account) -> i128 {
        self.bank.books().balance(account, inr())
    }

    pub fn balance_reserve(&self, wallet: &Wallet, serial: u16) -> u64 {
        let reserve = Account::Reserve(wallet.author, Serial(serial));
        self.bank.books().held(reserve, inr()).minor()
    }

    pub fn outcome(&self, made: &Made) -> Option<Outcome> {
        self.bank.entry(&made.id)?.standing.outcome()
    }

    /// Advances to `now` and ticks. Signs heartbeats (bulletins) on the way, because the bank's
    /// clock depends on them.
    pub fn tick_at(&mut self, now: u64) {
        if self.bank.bank_time(now) < now {
            for at in bulletins(self.now, now) {
                self.now = at;
                self.handle(Input::Bulletin).unwrap();
            }
        }
        self.now = now;
        self.handle(Input::Tick).unwrap();
    }

    /// Returns the newest checkpoint published about an author, verified as a third party would.
    pub fn checkpoint(&self, wallet: &Wallet) -> Option<Checkpoint> {
        let mut trust = Trust::new(network());
        for number in [1, 2] {
            trust.insert(
                trust
                    .verify_certificate(certificate(BANK, number), &mut Verifier::default())
                    .unwrap(),
            );
        }
        let of_author = self.records.iter().filter_map(|item| match item {
            Item::Checkpoint(record) if record.author == wallet.author => Some(record.clone()),
            _ => None,
        });
        let newest = of_author.max_by_key(|record| record.number)?;
        Some(Checkpoint::clone(&trust.verify_record(newest, &mut Verifier::default()).unwrap()))
    }

    /// Asserts that replaying the events reproduces the state, and that the independent audit
    /// passes.
    pub fn check(&self) -> Report {
        assert_eq!(self.replayed.snapshot(), self.bank.snapshot(), "replay gives the same state");
        assert_eq!(self.replayed.journal_head(), self.bank.journal_head());
        let report = self.auditor.clone().finish();
        assert_eq!(report.findings, vec![], "the auditor finds nothing");
        self.shares.iter().for_each(|auditor| assert_eq!(auditor.findings(), []));
        assert_eq!(self.resumed.clone().finish(), report, "a resumed audit agrees");
        assert_eq!(report.head, self.bank.journal_head());
        assert!(report.sums.values().all(|sum| *sum == 0));
        for (id, customer) in self.bank.customers() {
            let guaranteed = customer.guaranteed.values().map(|it| it.open);
            let owed = guaranteed.chain(self.bank.payouts_of(*id).map(|it| it.outstanding()));
            let owed: u64 = owed.map(|it| it.minor()).sum();
            assert_eq!(self.balance(Account::DoubleSpendReceivable(*id)), -i128::from(owed));
        }
        for row in self.bank.books().trial_balance() {
            let audited = report.balances.get(&(row.account, row.currency)).copied();
            assert_eq!(audited.unwrap_or(0), row.balance, "{}", row.account.label());
        }
        report
    }
}

/// Sets up a payer with a grant of `limit`, and one payee.
pub fn market(limit: u64) -> (World, Wallet, Log, Wallet) {
    let mut world = World::new();
    let ((payer, log), payee) = (world.payer(1, limit), world.enrol(customer(2), 2));
    (world, payer, log, payee)
}

/// Returns a bank that has applied `events`.
pub fn replay(events: &[Event]) -> Bank {
    let mut bank = Bank::new(network(), BANK, Profile::default()).unwrap();
    events.iter().for_each(|event| bank.apply(event).unwrap());
    bank
}

/// One auditor per shard.
pub fn shares() -> [Auditor; 3] {
    let shares = NonZeroU64::new(3).unwrap();
    [0, 1, 2].map(|share| Auditor::new(network().id(), BANK).of_share(share, shares))
}

/// An archive of all events, for a bank that has none in memory.
struct Archived(Vec<Event>);

impl Archive for Archived {
    fn about(&self, topic: &Topic, before: u64, max: usize) -> Vec<Event> {
        let about = self.0.iter().rev().filter(|event| event.number < before);
        about.filter(|event| event.is_about(&network().id(), topic)).take(max).cloned().collect()
    }
}

/// Copies a bank through its snapshot and history, without its caches.
pub fn copy(bank: &Bank, profile: Profile) -> Bank {
    Bank::restore(network(), profile, &bank.snapshot(), bank.past().clone()).unwrap()
}

/// Prepares `items` as worker threads would.
pub fn prepared(bank: &Bank, keys: &Keys, items: &[Vec<u8>], threads: usize) -> Submission {
    let mut submission = Submission::decode(&network().id(), items);
    let submissions = &mut [&mut submission];
    for part in bank.divide(submissions, threads) {
        let mut shared = SharedSecrets::new(2);
        part.prepare([3; 32], keys, &mut Verifier::default(), &mut shared).give_back(submissions);
    }
    submission
}

pub fn enrolment(wallet: &Wallet) -> Input {
    Input::Enrol {
        customer: wallet.customer,
        key: wallet.key(),
        sealing: wallet.sealing.public(),
        currency: inr(),
        display_name: None,
    }
}

pub fn settled(verdict: &Verdict) -> bool {
    matches!(verdict, Verdict::Decided { outcome: Outcome::Settled, .. })
}

pub fn outcome_of(verdict: &Verdict) -> Option<(Outcome, bool, bool)> {
    match verdict {
        Verdict::Decided { outcome, duplicate, proof, .. } => {
            Some((*outcome, *duplicate, proof.is_some()))
        }
        _ => None,
    }
}

pub fn sealing_key(byte: u8) -> SealingKey {
    SealingSecret::from_bytes(&[byte; 32]).public()
}
