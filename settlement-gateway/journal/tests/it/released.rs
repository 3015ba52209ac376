//! Backward compatibility: journals from older releases still replay to the same balances.

use crate::world::{BANK, World, network};
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_journal::account::Account;
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::event::{Change, Event};
use hundi_journal::past::EventHistory;
use hundi_ledger::id::Hash;
use hundi_ledger::money::Currency;
use hundi_ledger::record::checkpoint::Outcome;
use std::collections::BTreeMap;
use std::path::Path;

/// A journal written by a release, with the results that the release computed.
#[derive(Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct Journal {
    pub guarantee_per_payee_percent: u8,
    pub events: Vec<Vec<u8>>,
    pub head: Hash,
    pub balances: Vec<(Account, Currency, i128)>,
    /// Each entry's outcome, by id.
    pub outcomes: BTreeMap<Hash, Option<Outcome>>,
    /// The release's snapshot of the final state.
    pub snapshot: Vec<u8>,
}

impl Journal {
    /// Captures the results of a bank that has applied `events`.
    pub fn of(bank: &Bank, profile: Profile, events: &[Event]) -> Self {
        let entries = hundi_journal::past::entries(&network().id(), events);
        let outcome = |id: &Hash| bank.entry(id).unwrap().standing.outcome();
        let rows = bank.books().trial_balance().filter(|row| row.balance != 0);
        Self {
            guarantee_per_payee_percent: profile.guarantee_per_payee_percent,
            events: events.iter().map(Event::encode).collect(),
            head: bank.journal_head(),
            balances: rows.map(|row| (row.account, row.currency, row.balance)).collect(),
            outcomes: entries.into_keys().map(|id| (id, outcome(&id))).collect(),
            snapshot: bank.snapshot(),
        }
    }
}

/// If `KEEP` names a directory, adds the world's journal to the fixture there.
pub fn keep(world: &World) {
    let Some(dir) = std::env::var_os("KEEP") else { return };
    let path = Path::new(&dir).join("journals");
    let mut all: Vec<Journal> =
        std::fs::read(&path).map_or_else(|_| Vec::new(), |it| borsh::from_slice(&it).unwrap());
    all.push(Journal::of(&world.bank, Profile::default(), &world.events));
    std::fs::write(path, borsh::to_vec(&all).unwrap()).unwrap();
}

const RELEASES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../testnet/released");

/// Books that release 0.2.0 wrote in an earlier format, with the keys of [`World`]. No later
/// release can write them again.
pub struct OldBooks {
    /// The time of the last event.
    pub now: u64,
    pub events: Vec<Event>,
    /// The numbers of the events after which backups were taken.
    pub backups: Vec<usize>,
    /// The bank's signed records and the devices' entries, as peers hold them.
    pub records: Vec<Vec<u8>>,
}

impl OldBooks {
    pub fn read(name: &str) -> Self {
        let bytes = std::fs::read(format!("{RELEASES}/2027-01-04-old-books/{name}")).unwrap();
        let (now, events, backups, records): (_, Vec<Vec<u8>>, _, _) =
            borsh::from_slice(&bytes).unwrap();
        let events = events.iter().map(|it| Event::decode(it).unwrap()).collect();
        Self { now, events, backups, records }
    }

    pub fn open(&self) -> World {
        World::of(&self.events, self.now)
    }
}

/// All journals of all releases.
fn journals() -> Vec<Journal> {
    let journals = std::fs::read_dir(RELEASES).unwrap().flat_map(|release| {
        let bytes = std::fs::read(release.unwrap().path().join("journals")).unwrap_or_default();
        if bytes.is_empty() { Vec::new() } else { borsh::from_slice(&bytes).unwrap() }
    });
    journals.collect()
}

#[test]
fn journals_of_earlier_releases_replay_to_same_balances() {
    let mut journals = journals();
    assert!(journals.len() > 5);
    for journal in &mut journals {
        let profile = Profile { guarantee_per_payee_percent: journal.guarantee_per_payee_percent };
        let mut bank = Bank::new(network(), BANK, profile).unwrap();
        let mut events = Vec::new();
        for bytes in &journal.events {
            let event = Event::decode(bytes).unwrap();
            assert_eq!(&event.encode(), bytes, "it is written as it was");
            bank.apply(&event).unwrap();
            events.push(event);
        }
        // An old snapshot must either restore the same state or be rejected.
        let mut past = EventHistory::default();
        for event in &events {
            past.add(&network().id(), event);
        }
        let restored = Bank::restore(network(), profile, &journal.snapshot, past);
        let is_shared = journal.snapshot.starts_with(b"hundi journal format 14");
        assert!(restored.is_some() || !is_shared, "gateways of one format share snapshots");
        assert!(restored.is_none_or(|restored| restored.snapshot() == bank.snapshot()));
        journal.snapshot = bank.snapshot();
        assert_eq!(&Journal::of(&bank, profile, &events), journal);
    }
}

/// Gateways of different releases share a journal, and an unknown event would stop the older one.
#[test]
fn event_and_outcome_tags_stay_compatible_with_previous_release() {
    let is_known = |tag: &u8| {
        // A known variant tag may fail to decode too, but with a different error.
        let decoded = Change::try_from_slice(&[*tag]);
        decoded.map_or_else(|error| !error.to_string().contains("variant"), |_| true)
    };
    let changes: Vec<u8> = (0..=u8::MAX).filter(is_known).collect();
    // Journal format 1 uses the event tags below 35. Higher tags follow the event that converts
    // the books.
    assert_eq!(changes, (0..41).collect::<Vec<u8>>());
    assert_eq!(borsh::to_vec(&Change::FormatRaised { version: 2 }).unwrap(), [35, 2, 0]);
    let outcomes: Vec<u8> =
        (0..=u8::MAX).filter(|tag| Outcome::try_from_slice(&[*tag]).is_ok()).collect();
    assert_eq!(outcomes, [0, 1, 2, 16, 17, 18, 19, 20, 21, 22]);
}
