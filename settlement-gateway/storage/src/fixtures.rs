//! Test fixtures for the storage conformance suite: a one-bank payment network and customers who
//! sign and encrypt real offline payments (entries), including double spends. Storage engines are
//! thus tested with realistic data.

#![allow(clippy::unwrap_used, reason = "test support")]

use hundi_journal::account::CustomerId;
use hundi_journal::input::{GrantTerms, Input, Keys, Operation, OperationKind};
use hundi_ledger::body::{Payment, Plaintext, Refund};
use hundi_ledger::codec::{List, Text};
use hundi_ledger::id::{AuthorId, BankNumber, Hash, RequestId, Serial};
use hundi_ledger::log::Log;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::certificate::{Certificate, ROLE_ISSUE, ROLE_SETTLE};
use hundi_ledger::record::entry::{Class, Entry, Kind, body_hash};
use hundi_ledger::record::item::Item;
use hundi_ledger::record::network::{Bank as NetworkBank, Definition, Network};
use hundi_ledger::record::receipt::{PayeeVerdict, Statement};
use hundi_ledger::record::{VERSION, sign};
use hundi_ledger::seal::{ContentKey, SealingSecret, content_key, receipt, seal};
use hundi_ledger::sign::SecretKey;

/// The number of the test network's only bank.
pub const BANK: BankNumber = BankNumber(1);
/// The fixed test time, in Unix seconds.
pub const NOW: u32 = 1_700_000_100;
/// Each test customer's offline limit, in minor units.
pub const LIMIT_MINOR: u64 = 1_000_000;

/// Builds the test network.
pub fn network() -> Network {
    let root = root().public();
    let bank = NetworkBank { number: BANK, root, name: Text::new("bank").unwrap() };
    let definition = Definition {
        version: VERSION,
        name: Text::new("conformance").unwrap(),
        start: NOW - 100,
        epoch_seconds: 60,
        banks: List::new(vec![bank]).unwrap(),
    };
    Network::new(definition).unwrap()
}

fn root() -> SecretKey {
    SecretKey::from_seed(&[4; 32])
}

/// Returns the test bank's secret keys.
pub fn keys() -> Keys {
    Keys {
        issue: SecretKey::from_seed(&[1; 32]).into(),
        issue_certificate: 1,
        settle: SecretKey::from_seed(&[2; 32]).into(),
        settle_certificate: 2,
        sealing: vec![SealingSecret::from_bytes(&[3; 32]).into()],
    }
}

/// Returns the commands that install a new bank's signing certificates.
pub fn founding() -> Vec<Input> {
    let keys = keys();
    let roles = [(1, keys.issue.public(), ROLE_ISSUE), (2, keys.settle.public(), ROLE_SETTLE)];
    let install = |(number, key, roles)| {
        let honours = List::default();
        let record = Certificate { version: VERSION, bank: BANK, number, key, roles, honours };
        let record = sign(&network().id(), record, &root()).unwrap().into_inner().encode();
        Input::InstallCertificate { record }
    };
    roles.into_iter().map(install).collect()
}

/// A test customer with an account, a device and an offline spending allowance (grant).
#[derive(Clone)]
pub struct Person {
    /// The customer's ID.
    pub customer: CustomerId,
    /// The identity of the customer's device.
    pub author: AuthorId,
    seed: [u8; 32],
    log: Log,
}

/// A signed entry from a device's log, such as an offline payment or refund.
#[derive(Clone, Debug)]
pub struct Signed {
    /// The hash that identifies this log entry.
    pub id: Hash,
    /// The entry in its wire encoding.
    pub item: Vec<u8>,
    /// The key that encrypts the entry's body.
    key: ContentKey,
}

impl Person {
    /// Derives a test customer deterministically from `number`.
    pub fn new(number: u32) -> Self {
        let mut seed = [7; 32];
        seed[..4].copy_from_slice(&number.to_be_bytes());
        let mut customer = [0; 16];
        customer[..4].copy_from_slice(&number.to_be_bytes());
        let author = AuthorId { bank: BANK, key: SecretKey::from_seed(&seed).public() };
        let log = Log::new(author, Class::Money);
        Self { customer: CustomerId(customer), author, seed, log }
    }

    fn sealing(&self) -> SealingSecret {
        SealingSecret::from_bytes(&self.seed)
    }

    /// Returns the inputs that open and fund the account, enrol the device, and grant the whole
    /// balance for offline use.
    pub fn joining(&self) -> [Input; 4] {
        let (customer, key) = (self.customer, self.author.key);
        let currency = currency();
        let amount = Amount::new(LIMIT_MINOR).unwrap();
        let (kind, reference) = (OperationKind::Fund(customer), customer.0);
        let sealing = self.sealing().public();
        [
            Input::OpenCustomer { customer },
            Input::Enrol { customer, key, sealing, currency, display_name: None },
            Input::Operate(Operation { kind, currency, amount, reference }),
            Input::IssueGrant { author: key, terms: GrantTerms::prefunded(amount) },
        ]
    }

    /// Signs a payment. Paying from a clone of this customer as well produces a double spend.
    pub fn pay(&mut self, payee: &Person, minor: u64) -> Signed {
        let plaintext = Plaintext::Payment(Payment {
            payee: payee.author,
            request: RequestId([1; 8]),
            memo: Text::new("tea").unwrap(),
            category: 0,
            place: None,
            group: None,
        });
        self.write(Kind::PAYMENT, minor, Some((payee, plaintext)))
    }

    /// Signs a refund to `payer` of `minor` units of the payment `original`.
    pub fn refund(&mut self, payer: &Person, original: Hash, minor: u64) -> Signed {
        let (payee, sum) = (payer.author, Amount::new(minor).unwrap());
        let plaintext = Plaintext::Refund(Refund { payee, original, sum, memo: Text::default() });
        self.write(Kind::REFUND, 0, Some((payer, plaintext)))
    }

    /// Signs a receipt for the payer's bank. It states that this payee accepted the payment, and
    /// that its list of blocked (frozen) devices was current as of time period `freezes_epoch`.
    pub fn accept(&self, payment: &Signed, freezes_epoch: u32) -> Vec<u8> {
        let network = network().id();
        let verdict = PayeeVerdict::Accepted;
        let statement = Statement { entry: payment.id, verdict, freezes_epoch, checkpoint: 0 };
        let signer = receipt::Signer { author: self.author, sealing: self.sealing().public() };
        let bank = self.sealing().agree(&keys().sealing[0].public()).unwrap();
        let draft = receipt::seal(&network, &signer, BANK, &bank, &payment.key, &statement);
        let secret = SecretKey::from_seed(&self.seed);
        Item::Receipt(sign(&network, draft, &secret).unwrap().into_inner()).encode()
    }

    /// Signs the log entry that gives up the rest of the device's offline spending allowance
    /// (grant).
    pub fn close(&mut self) -> Signed {
        self.write(Kind::CLOSE, 0, None)
    }

    fn write(&mut self, kind: Kind, minor: u64, to: Option<(&Person, Plaintext)>) -> Signed {
        let network = network().id();
        let amount = Amount::new(minor).unwrap();
        let mut header = self.log.draft(kind, Serial(1), amount, NOW).unwrap();
        let agree = |key| self.sealing().agree(&key).unwrap();
        let head = header.head();
        let key = content_key(&network, &agree(keys().sealing[0].public()), &head);
        let body = to.map(|(payee, plaintext)| {
            seal(&network, &head, &key, Some(&agree(payee.sealing().public())), &plaintext)
        });
        let body = body.unwrap_or_default();
        header.body_hash = body_hash(&network, &body);
        let secret = SecretKey::from_seed(&self.seed);
        let entry = Entry::sign(&network, header, body, &secret).unwrap();
        assert!(self.log.append(entry.claim()), "the entry must extend the log");
        let entry = entry.into_inner();
        Signed { id: entry.id(), item: Item::Entry(entry).encode(), key }
    }
}

/// Returns the currency of all test accounts.
pub fn currency() -> Currency {
    Currency::new("INR").unwrap()
}

/// A deterministic random number generator.
// Not `hundi-seeded`: this suite is public API, and the gateway must not depend on `testnet`.
#[derive(Clone, Debug)]
pub struct SeededRng(blake3::OutputReader);

impl SeededRng {
    /// Creates a generator from a seed.
    pub fn new(seed: u64) -> Self {
        Self(
            blake3::Hasher::new_derive_key("hundi conformance")
                .update(&seed.to_be_bytes())
                .finalize_xof(),
        )
    }

    /// Returns a random number in `0..below`.
    pub fn below(&mut self, below: usize) -> usize {
        let mut bytes = [0; 8];
        self.0.fill(&mut bytes);
        (u64::from_be_bytes(bytes) % below.max(1) as u64) as usize
    }

    /// Returns 32 random bytes.
    pub fn bytes(&mut self) -> [u8; 32] {
        let mut bytes = [0; 32];
        self.0.fill(&mut bytes);
        bytes
    }
}
