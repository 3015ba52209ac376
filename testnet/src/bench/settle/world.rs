//! Test data for the settlement benchmark: a bank with enrolled, funded payers, and their signed
//! and encrypted payments, all generated from a seed before timing starts. Payers are chosen
//! uniformly, and payees by a Zipf distribution with exponent 1, as in real shopping.
//!
//! Every measurement starts from a copy of the initial store, so all settle the same payments from
//! the same state.

use crate::town::process::check_interrupted;
use crate::town::world::copy_dir;
use anyhow::{Context, Result, anyhow, bail};
use hundi_gateway_runtime::bank::archiver::load;
use hundi_gateway_storage::journal::embedded::Embedded;
use hundi_gateway_storage::journal::{JournalStore, Unit};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::input::{GrantTerms, Input, Keys, Operation, OperationKind};
use hundi_journal::limits::SHARED_SECRETS_MAX;
use hundi_journal::prepare::Submission;
use hundi_journal::tally::Tally;
use hundi_ledger::id::{Hash, PublicKey, Signature};
use hundi_ledger::record::network::Network;
use hundi_ledger::seal::shared::SharedSecrets;
use hundi_ledger::sign::Verifier;
use hundi_people::{BANK, Payee, Person, amount, rupees};
use hundi_seeded::SeededRng;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

/// Start time of the network, in Unix seconds.
const START: u32 = 1_700_000_000;
/// Offline spending limit of each payer, in minor units. Never reached.
const LIMIT_MINOR: u64 = 1_000_000_000_000;
/// Maximum payment amount, in minor units.
const PAYMENT_MINOR_MAX: u64 = 10_000;
/// Number of payers enrolled per atomic commit.
const ENROLLED_AT_ONCE: usize = 256;
/// Zipf weight of the most popular payee. The k-th payee's weight is this divided by k.
const ZIPF_SCALE: u64 = 1 << 40;

/// The inputs to one signature verification: public key, entry ID and signature.
pub(super) type Claim = (PublicKey, Hash, Signature);

/// Benchmark fixture: a bank, its customers, and the payments to settle.
#[derive(Debug)]
pub struct World {
    network: Network,
    bank: Bank,
    books: PathBuf,
    /// The encoded payments, in submission order.
    pub items: Arc<Vec<Vec<u8>>>,
    /// The public key, entry ID and signature of each payment.
    pub claims: Vec<Claim>,
    /// Public keys of all payers and payees.
    pub(super) authors: Vec<PublicKey>,
    seed: u64,
}

/// A payment to be signed.
#[derive(Clone, Copy, Debug)]
pub(super) struct PlannedPayment {
    /// Index of the payer.
    pub(super) payer: usize,
    /// Index of the payee.
    pub(super) payee: usize,
    /// Amount, in minor units.
    pub(super) minor: u64,
}

/// A signed payment: its index in the plan, its encoding and its signature data.
type SignedPayment = (usize, Vec<u8>, Claim);

impl World {
    /// Enrols `authors` customers at a bank stored under `dir`. Signs one warm-up payment for each
    /// and `payments` more, using every core.
    ///
    /// # Errors
    /// Fails if the directory cannot be used or a generated record is invalid.
    pub fn new(dir: &Path, seed: u64, authors: usize, payments: usize) -> Result<Self> {
        let network = hundi_people::network("settle", START, 60, &[secrets()]);
        let phones = phones(&network, seed, authors);
        let books = dir.join("enrolled");
        let bank = enrol(&network, &books, &phones)?;
        let plan = plan(seed, authors, payments);
        let authors = phones.iter().map(|phone| phone.author.key).collect();
        let (items, claims) = Signers::new(phones).sign(&plan)?;
        Ok(Self { network, bank, books, items: Arc::new(items), claims, authors, seed })
    }

    /// Returns signers for the same customers with empty logs, for use with a fresh copy of the
    /// store.
    pub(super) fn signers(&self) -> Signers {
        Signers::new(phones(&self.network, self.seed, self.authors.len()))
    }

    /// Plans `payments` payments starting at index `from`. Each payer always pays the next customer
    /// or, if `hot` is set, customer 0.
    pub(super) fn fixed_payee_plan(
        &self,
        from: usize,
        payments: usize,
        hot: bool,
    ) -> Vec<PlannedPayment> {
        let authors = self.authors.len();
        let pay = |at: usize| {
            let payer = if hot { 1 + at % (authors - 1) } else { at % authors };
            let payee = if hot { 0 } else { (payer + 1) % authors };
            PlannedPayment { payer, payee, minor: 1 }
        };
        (from..from + payments).map(pay).collect()
    }

    /// Decodes, verifies and decrypts payments, grouped into submissions of `batch`.
    ///
    /// # Errors
    /// Fails if a worker thread panics.
    pub(super) fn prepare(&self, items: &[Vec<u8>], batch: usize) -> Result<Vec<Submission>> {
        let decode = |items| Submission::decode(&self.network.id(), items);
        let mut submissions: Vec<Submission> = items.chunks(batch).map(decode).collect();
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let share = submissions.len().div_ceil(cores).max(1);
        let prepare = |submissions: &mut [Submission]| {
            let (keys, mut verifier) = (secrets().keys(), Verifier::default());
            let mut shared = SharedSecrets::new(SHARED_SECRETS_MAX);
            for submission in submissions {
                let one = &mut [submission];
                for part in self.bank.divide(one, 1) {
                    part.prepare([7; 32], &keys, &mut verifier, &mut shared).give_back(one);
                }
            }
        };
        std::thread::scope(|scope| {
            let shares = submissions.chunks_mut(share);
            let workers: Vec<_> = shares.map(|it| scope.spawn(|| prepare(it))).collect();
            let died = |_| anyhow!("a preparing thread died");
            workers.into_iter().try_for_each(|worker| worker.join().map_err(died))
        })?;
        Ok(submissions)
    }

    /// Returns the network definition.
    pub fn network(&self) -> &Network {
        &self.network
    }

    /// Copies the initial store to `dir`, which must not exist, and loads the bank from the copy.
    ///
    /// # Errors
    /// Fails if the directory cannot be used.
    pub fn start(&self, dir: &Path) -> Result<((Bank, Tally), Arc<dyn JournalStore>)> {
        copy_dir(&self.books, dir)?;
        let journal: Arc<dyn JournalStore> = Arc::new(Embedded::open(dir, self.network.id())?);
        let bank = load(&journal, &self.network, BANK)?;
        if bank.0.journal_head() != self.bank.journal_head() {
            bail!("the copied store has {} events", bank.0.events());
        }
        Ok((bank, journal))
    }
}

/// Returns the test bank's signing and decryption keys.
pub(super) fn secrets() -> hundi_people::Bank {
    hundi_people::Bank::new(BANK, [4, 1, 2, 3])
}

/// Derives 32 pseudorandom bytes from a seed and a stream number.
fn random_bytes(seed: u64, number: u64) -> [u8; 32] {
    SeededRng::with_stream(seed, number + 1).bytes()
}

/// Creates a bank in which every phone has a funded account and a spending grant for its whole
/// balance.
fn enrol(network: &Network, dir: &Path, phones: &[Person]) -> Result<Bank> {
    let mut bank = Bank::new(network.clone(), BANK, Profile::default()).context("a bank")?;
    let journal = Embedded::open(dir, network.id())?;
    let keys = secrets().keys();
    append(&mut bank, &journal, &keys, secrets().founding(&network.id()).into())?;
    for (first, phones) in (0..).step_by(ENROLLED_AT_ONCE).zip(phones.chunks(ENROLLED_AT_ONCE)) {
        check_interrupted()?;
        let mut inputs = Vec::with_capacity(4 * phones.len());
        for (number, phone) in (first..).zip(phones) {
            inputs.extend(enrolment_inputs(number, phone));
        }
        append(&mut bank, &journal, &keys, inputs)?;
    }
    Ok(bank)
}

/// Returns the bank inputs that open an account, enrol the phone, fund it and issue its spending
/// grant.
fn enrolment_inputs(number: u128, phone: &Person) -> [Input; 4] {
    let customer = CustomerId(number.to_be_bytes());
    let (currency, amount) = (rupees(), amount(LIMIT_MINOR));
    let (key, sealing) = (phone.author.key, phone.sealing.public());
    let kind = OperationKind::Fund(customer);
    let reference = number.to_le_bytes();
    [
        Input::OpenCustomer { customer },
        Input::Enrol { customer, key, sealing, currency, display_name: None },
        Input::Operate(Operation { kind, currency, amount, reference }),
        Input::IssueGrant { author: key, terms: GrantTerms::prefunded(amount) },
    ]
}

/// Applies the inputs and persists them in one atomic commit, as the bank thread does.
fn append(bank: &mut Bank, journal: &Embedded, keys: &Keys, inputs: Vec<Input>) -> Result<()> {
    let mut unit = Unit::default();
    for input in inputs {
        let outputs = bank.handle(now(), random_bytes(0, bank.events()), input, keys)?;
        unit.events.extend(outputs.events);
        unit.records.extend(outputs.records);
    }
    Ok(journal.append(&unit)?)
}

/// Returns the system time in Unix seconds, the clock that the bank thread also uses.
pub(super) fn now() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}

/// Plans one payment by each payer, followed by `payments` payments by random payers.
fn plan(seed: u64, authors: usize, payments: usize) -> Vec<PlannedPayment> {
    let mut rng = SeededRng::new(seed);
    let payees = Zipf::new(authors);
    let planned = |at| {
        let drawn = rng.index(authors);
        let payer = if at < authors { at } else { drawn };
        let payee = payees.at(rng.below(payees.total()));
        // Avoid self-payments by paying the next customer instead.
        let payee = if payee == payer { (payee + 1) % authors } else { payee };
        PlannedPayment { payer, payee, minor: 1 + rng.below(PAYMENT_MINOR_MAX) }
    };
    (0..authors + payments).map(planned).collect()
}

/// Zipf distribution: the k-th rank is 1/k times as likely as the first.
struct Zipf {
    /// Cumulative weights.
    sums: Vec<u64>,
}

impl Zipf {
    fn new(count: usize) -> Self {
        let mut sum = 0;
        let sums = (1..=count as u64).map(|rank| {
            sum += ZIPF_SCALE / rank;
            sum
        });
        Self { sums: sums.collect() }
    }

    fn total(&self) -> u64 {
        self.sums.last().copied().unwrap_or(0)
    }

    /// Maps a random value below the total weight to a zero-based rank.
    fn at(&self, drawn: u64) -> usize {
        self.sums.partition_point(|sum| *sum <= drawn)
    }
}

fn phones(network: &Network, seed: u64, authors: usize) -> Vec<Person> {
    let sealing = secrets().sealing().public();
    let phone = |at: usize| Person::of_seed(network.id(), sealing, random_bytes(seed, at as u64));
    (0..authors).map(phone).collect()
}

/// Payers' phones, partitioned across cores for parallel signing. Each phone stays on one thread,
/// which keeps its log in order.
#[derive(Debug)]
pub(super) struct Signers {
    payees: Vec<Payee>,
    shares: Vec<Vec<(usize, Person)>>,
}

impl Signers {
    fn new(phones: Vec<Person>) -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let payees: Vec<Payee> = phones.iter().map(Payee::from).collect();
        let mut shares: Vec<Vec<(usize, Person)>> = (0..cores).map(|_| Vec::new()).collect();
        for (at, phone) in phones.into_iter().enumerate() {
            shares[at % cores].push((at, phone));
        }
        Self { payees, shares }
    }

    /// Signs the planned payments. Returns their encodings and their signature data.
    ///
    /// # Errors
    /// Fails if a signing thread panics, or on interruption.
    pub(super) fn sign(&mut self, plan: &[PlannedPayment]) -> Result<(Vec<Vec<u8>>, Vec<Claim>)> {
        let Self { payees, shares } = self;
        let payees = &*payees;
        let signed: Result<Vec<Vec<SignedPayment>>> = std::thread::scope(|scope| {
            let workers: Vec<_> = shares
                .iter_mut()
                .map(|share| scope.spawn(move || sign_share(share, payees, plan)))
                .collect();
            let died = |_| anyhow!("a signing thread died");
            workers.into_iter().map(|worker| worker.join().map_err(died)?).collect()
        });
        let mut signed: Vec<SignedPayment> = signed?.into_iter().flatten().collect();
        signed.sort_unstable_by_key(|(at, ..)| *at);
        Ok(signed.into_iter().map(|(_, item, claim)| (item, claim)).unzip())
    }
}

fn sign_share(
    share: &mut [(usize, Person)],
    payees: &[Payee],
    plan: &[PlannedPayment],
) -> Result<Vec<SignedPayment>> {
    let mut signed = Vec::new();
    for (at, planned) in plan.iter().enumerate() {
        // This thread's list of phones is sorted by payer index.
        let Ok(place) = share.binary_search_by_key(&planned.payer, |(number, _)| *number) else {
            continue;
        };
        check_interrupted()?;
        let phone = &mut share[place].1;
        let paid = phone.pay(payees[planned.payee], planned.minor);
        signed.push((at, paid.item, (phone.author.key, paid.id, paid.signature)));
    }
    Ok(signed)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn zipf_weights_are_inverse_to_rank() {
        let zipf = Zipf::new(4);
        let quarter = ZIPF_SCALE / 12;
        // The weights are in the ratio 12 : 6 : 4 : 3.
        assert_eq!(
            [0, 11, 12, 17, 18, 21, 22, 24].map(|at| zipf.at(at * quarter + 9)),
            [0, 0, 1, 1, 2, 2, 3, 3]
        );
        assert_eq!(zipf.at(zipf.total() - 1), 3);
    }

    #[test]
    fn generated_payments_are_deterministic_and_never_to_self() {
        let dir = tempfile::tempdir().unwrap();
        let world = |name: &str, seed| World::new(&dir.path().join(name), seed, 5, 40).unwrap();
        let (one, same, other) = (world("a", 7), world("b", 7), world("c", 8));
        assert_eq!(one.items, same.items);
        assert_ne!(one.items, other.items);
        assert!(plan(7, 5, 1_000).iter().all(|it| it.payer != it.payee));
        let ids: BTreeSet<Hash> = one.claims.iter().map(|(_, id, _)| *id).collect();
        assert_eq!(ids.len(), 45);
    }
}
