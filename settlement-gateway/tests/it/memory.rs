//! Evicting history from memory does not change behaviour: a bank that is repeatedly reloaded from
//! snapshots and the archive gives the same responses and final state as one that keeps everything
//! in memory.

use crate::gateway::new_home;
use hundi_gateway_runtime::bank::archiver::{load, snapshot};
use hundi_gateway_runtime::keys;
use hundi_gateway_storage::journal::embedded::Embedded;
use hundi_gateway_storage::journal::{JournalStore, Snapshot, Unit};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::input::{GrantTerms, Input, Keys, Operation, OperationKind};
use hundi_journal::output::{Outputs, Verdict};
use hundi_journal::tally::Tally;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::network::Network;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_people::{Made, Person};
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::Arc;

const NOW: u64 = 2_000_000_000;

/// A bank backed by a persistent journal.
struct Kept {
    journal: Arc<dyn JournalStore>,
    bank: Bank,
    tally: Tally,
}

/// A persisted bank, paired with a reference bank that keeps all history in memory.
struct Pair {
    network: Network,
    keys: Keys,
    dir: PathBuf,
    /// The persisted bank. `None` only during a restart.
    kept: Option<Kept>,
    whole: Bank,
    calls: u8,
}

impl Pair {
    fn kept(&mut self) -> &mut Kept {
        self.kept.as_mut().unwrap()
    }

    fn handle(&mut self, input: Input) -> Rc<Outputs> {
        self.calls = self.calls.wrapping_add(1);
        let entropy = [self.calls; 32];
        let expected = self.whole.handle(NOW, entropy, input.clone(), &self.keys).unwrap();
        let Kept { journal, bank, tally } = self.kept.as_mut().unwrap();
        assert_eq!(bank.handle(NOW, entropy, input, &self.keys).unwrap(), expected);
        let (events, records) = (expected.events.clone(), expected.records.clone());
        assert_eq!(journal.begin(bank.events()).unwrap(), []);
        journal.append(&Unit { events, records, accounts: Vec::new() }).unwrap();
        tally.follow(&expected.events, bank);
        assert_eq!(bank.snapshot(), self.whole.snapshot());
        // The outputs are already persisted, so callers may ignore the return value.
        Rc::new(expected)
    }

    fn submit(&mut self, item: &[u8]) -> Verdict {
        self.handle(Input::Submit { items: vec![item.to_vec()] }).verdicts[0].clone()
    }

    /// Archives all events and evicts them from memory.
    fn forget(&mut self) {
        let Kept { journal, bank, .. } = self.kept();
        if let Some(page) = bank.turn_page() {
            journal.archive(&page).unwrap();
            bank.let_go(page.last());
        }
        assert_eq!((bank.past().fresh(), journal.archived().unwrap()), (0, bank.events()));
    }

    fn save(&mut self) {
        let Kept { journal, bank, tally } = self.kept();
        journal.save(&snapshot(&bank.image(), tally, 0)).unwrap();
    }

    /// Reloads the persisted bank from its journal, and asserts that it matches the reference bank.
    fn restart(&mut self) {
        let Kept { tally: before, .. } = self.kept.take().unwrap();
        let journal = Embedded::open(&self.dir, self.network.id()).unwrap();
        let journal: Arc<dyn JournalStore> = Arc::new(journal);
        let (bank, tally) = load(&journal, &self.network, self.whole.number()).unwrap();
        assert_eq!((tally.clone(), bank.snapshot()), (before, self.whole.snapshot()));
        self.kept = Some(Kept { journal, bank, tally });
    }
}

fn decided(verdict: &Verdict) -> (Outcome, bool, bool) {
    match verdict {
        Verdict::Decided { outcome, duplicate, proof, .. } => {
            (*outcome, *duplicate, proof.is_some())
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn bank_behaves_identically_after_evicting_history_from_memory() {
    let (dir, home) = new_home();
    let (network, loaded) = (home.network().unwrap(), keys::load(&home).unwrap());
    let sealing = loaded.keys.sealing[0].public();
    let journal = Embedded::open(&dir.path().join("journal"), network.id()).unwrap();
    let journal: Arc<dyn JournalStore> = Arc::new(journal);
    let (bank, tally) = load(&journal, &network, loaded.number).unwrap();
    let whole = Bank::new(network.clone(), loaded.number, Profile::default()).unwrap();
    let (kept, id) = (Some(Kept { journal, bank, tally }), network.id());
    let dir = dir.path().join("journal");
    let mut pair = Pair { network, keys: loaded.keys, dir, kept, whole, calls: 0 };
    for record in loaded.certificates {
        pair.handle(Input::InstallCertificate { record });
    }
    let device = |seed| Person::new(id, sealing, seed);
    let (mut payer, mut cheat, payee) = (device(1), device(2), device(3));
    let (currency, amount) = (Currency::new("INR").unwrap(), Amount::new(10_000).unwrap());
    for (seed, device) in [(1, &payer), (2, &cheat), (3, &payee)] {
        let (customer, key) = (CustomerId([seed; 16]), device.author.key);
        let sealing = device.sealing.public();
        pair.handle(Input::OpenCustomer { customer });
        pair.handle(Input::Enrol { customer, key, sealing, currency, display_name: None });
        let kind = OperationKind::Fund(customer);
        let fund = Operation { kind, currency, amount, reference: [seed; 16] };
        pair.handle(Input::Operate(fund));
        pair.handle(Input::IssueGrant { author: key, terms: GrantTerms::prefunded(amount) });
    }
    let clone = cheat.log.clone();
    let mut made: Vec<Made> = Vec::new();
    for round in 0..6 {
        for _ in 0..15 {
            made.push(payer.pay(&payee, 3));
            made.push(cheat.pay(&payee, 2));
            let new = made.len() - 2;
            for made in &made[new..] {
                assert_eq!(decided(&pair.submit(&made.item)), (Outcome::Settled, false, false));
            }
        }
        match round {
            0 => pair.forget(),
            // Cover both cases: a snapshot that is ahead of the archive, and one that is behind it.
            1 => pair.save(),
            3 => {
                pair.forget();
                pair.restart();
            }
            _ => pair.restart(),
        }
    }
    pair.forget();
    assert!(pair.kept().bank.open_entries().is_empty(), "nothing is open");

    // Submit a duplicate payment, a receipt and a refusal, all for entries that have been evicted
    // from memory.
    let again = pair.submit(&made[4].item);
    assert_eq!(decided(&again), (Outcome::Settled, true, false));
    let accepted = payee.receipt(&made[6], PayeeVerdict::Accepted);
    for duplicate in [false, true] {
        let taken = pair.submit(&accepted);
        assert!(matches!(taken, Verdict::Taken { duplicate: it, .. } if it == duplicate));
        pair.forget();
    }
    let refused = payee.receipt(&made[8], PayeeVerdict::RefusedDeclined);
    assert!(matches!(pair.submit(&refused), Verdict::Taken { duplicate: false, .. }));
    assert_eq!(decided(&pair.submit(&made[8].item)), (Outcome::Returned, true, false));
    let kind = OperationKind::Fund(CustomerId([1; 16]));
    let fund = Operation { kind, currency, amount, reference: [1; 16] };
    assert_eq!(pair.handle(Input::Operate(fund)).events, [], "the reference is known");

    // Double-spend from a clone of the phone, taken before its first payment.
    cheat.log = clone;
    let other = cheat.pay(&payee, 5);
    let (outcome, duplicate, proven) = decided(&pair.submit(&other.item));
    assert_eq!((outcome, duplicate, proven), (Outcome::Settled, false, true), "it is covered");
    assert_eq!(decided(&pair.submit(&made[1].item)), (Outcome::Settled, true, true));
    pair.restart();
    let lines = pair.kept().bank.statement(CustomerId([3; 16])).count();
    assert_eq!(lines, 2 + made.len() + 1 + 1, "fund, grant, payments, the return, the clone's");
    let held = &mut pair.kept().bank;
    assert!(!held.open_entries().is_empty() && held.cases().len() == 1);

    // A snapshot in another release's format is ignored, and the whole journal is replayed.
    let last = held.events();
    let unknown = Snapshot { last, bytes: b"the snapshot of another release".to_vec() };
    pair.kept().journal.save(&unknown).unwrap();
    pair.restart();
}
