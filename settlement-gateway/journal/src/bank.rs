//! The bank state machine: state, event application, queries and snapshots.
//!
//! [`Bank::handle`] derives events from an input and the current state, applies each at once, and
//! returns them with the other outputs. [`Bank::apply`] is the only way the state changes, so
//! applying the stored events to an empty bank gives the identical state and journal hash.

pub use crate::refusal::HandleError;

use crate::books::Books;
use crate::books::account::CustomerId;
use crate::books::transaction::Transaction;
use crate::debt::LATE_SECONDS;
use crate::fact::REPUBLISHED;
use crate::intake::prepare::ReceiptCache;
use crate::limits::SHARED_SECRETS_MAX;
use crate::past::EventHistory;
use crate::renewal::Penalty;
use crate::state::apply::ApplyError;
use crate::state::clearings::Correspondent;
use crate::state::event::{Change, Event};
use crate::state::fault::Fault;
use crate::state::{Author, Case, Customer, EntryState, GrantState, State};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::sync::Arc;
use alloc::vec::Vec;
use hundi_ledger::codec::{self, Text};
use hundi_ledger::hash_map::DeterministicMap;
use hundi_ledger::id::{BankNumber, Hash, PublicKey, SealingKey, Serial};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::certificate::Certificate;
use hundi_ledger::record::grant::{DELEGATE_MARK, Grant};
use hundi_ledger::record::network::Network;
use hundi_ledger::record::{SIGNATURE_BYTES, Signed};
use hundi_ledger::seal::shared::SharedSecrets;
use hundi_ledger::sign::Verifier;
use hundi_ledger::trust::Trust;

/// Bank-wide policy settings that are not part of a grant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Profile {
    /// The percentage of the bank's double-spend guarantee that one payee may receive (the loss
    /// rule in docs/protocol/protocol.md).
    pub guarantee_per_payee_percent: u8,
}

impl Default for Profile {
    fn default() -> Self {
        Self { guarantee_per_payee_percent: crate::limits::GUARANTEE_PER_PAYEE_PERCENT }
    }
}

/// A bank's deterministic, event-sourced core. It performs no IO.
#[derive(Clone, Debug)]
pub struct Bank {
    pub(crate) network: Network,
    pub(crate) profile: Profile,
    pub(crate) penalty: Penalty,
    pub(crate) late_seconds: u64,
    pub(crate) state: State,
    /// The sealing (encryption) keys of all enrolled devices, indexed to check uniqueness.
    sealing: BTreeSet<SealingKey>,
    /// The customers that ever had a grant with a guarantee, or a payout from one.
    pub(crate) guaranteed: BTreeSet<CustomerId>,
    /// The bank times at which devices may have grants to archive.
    pub(crate) to_archive: BTreeSet<(u64, PublicKey)>,
    /// The ids of all freezes, or `None` until the next bulletin lists them anew.
    pub(crate) freezes: Option<BTreeSet<Hash>>,
    /// The event history, from which evicted entries are reloaded.
    pub(crate) past: EventHistory,
    /// The signature verifier. Like the caches below, it saves work and never affects a result.
    pub(crate) verifier: Verifier,
    /// Cache of Diffie-Hellman secrets between the bank's sealing keys and devices' keys.
    pub(crate) shared: SharedSecrets,
    /// The trust store: the network's root keys and this bank's certificates.
    pub(crate) trust: Arc<Trust>,
    /// Cache of receipts that were already processed.
    pub(crate) taken: ReceiptCache,
    /// Overrides the clock for event timestamps, Unix seconds.
    pub(crate) date: Option<u64>,
    restored_events: u64,
}

impl Bank {
    /// Creates an empty bank that holds its whole history in memory. Returns `None` if `network`
    /// has no bank `number`.
    pub fn new(network: Network, number: BankNumber, profile: Profile) -> Option<Self> {
        Self::with_past(network, number, profile, EventHistory::default())
    }

    /// Like [`Bank::new`], with a given event history. The history's archive may already contain
    /// the events that are about to be applied.
    pub fn with_past(
        network: Network,
        number: BankNumber,
        profile: Profile,
        past: EventHistory,
    ) -> Option<Self> {
        network.bank(number)?;
        Some(Self::with_state(network, profile, State::new(number), past))
    }

    fn with_state(network: Network, profile: Profile, state: State, past: EventHistory) -> Self {
        let (verifier, shared) = (Verifier::default(), SharedSecrets::new(SHARED_SECRETS_MAX));
        let (trust, taken) = (Arc::new(Trust::new(network.clone())), ReceiptCache::default());
        let certificates = state.certificates.clone();
        let sealing = state.authors.values().map(|author| author.sealing).collect();
        let authors = state.authors.values();
        let granted =
            authors.filter(|it| it.grants.values().any(|it| !it.grant.guarantee.is_zero()));
        let paid = state.customers.iter().filter(|(_, it)| !it.guaranteed.is_empty());
        let guaranteed = granted.map(|it| it.customer).chain(paid.map(|(id, _)| *id)).collect();
        let to_archive =
            state.authors.keys().filter_map(|it| Some((state.archive_due(it)?, *it))).collect();
        let (date, penalty) = (None, Penalty::default());
        let mut bank = Self {
            network,
            profile,
            penalty,
            late_seconds: LATE_SECONDS,
            restored_events: state.number,
            state,
            sealing,
            guaranteed,
            to_archive,
            freezes: None,
            past,
            verifier,
            shared,
            trust,
            taken,
            date,
        };
        certificates.iter().for_each(|record| bank.trust_certificate(record));
        bank
    }

    /// Sets the [`Penalty`] (offline limit reduction per unsettled payment) for future grant
    /// renewals. It is configuration, so snapshots do not include it.
    pub fn set_penalty(&mut self, penalty: Penalty) {
        self.penalty = penalty;
    }

    /// Returns the offline limit reduction per unsettled payment that future grant renewals will
    /// carry.
    pub fn penalty(&self) -> Penalty {
        self.penalty
    }

    /// Applies the next stored event.
    ///
    /// # Errors
    /// If the event does not fit the state. The store is then corrupt or belongs to another bank,
    /// and this value must be discarded.
    pub fn apply(&mut self, event: &Event) -> Result<(), ApplyError> {
        self.apply_event(event)?;
        self.state.evict_finished();
        Ok(())
    }

    fn apply_event(&mut self, event: &Event) -> Result<(), ApplyError> {
        self.load_for(&event.change);
        self.load_grants_for(event);
        let network = self.network.id();
        let bytes = self.past.add(&network, event);
        self.state.apply(&network, event, bytes)?;
        match &event.change {
            Change::CertificateInstalled { record } => self.trust_certificate(record),
            Change::Enrolled { sealing, .. } => drop(self.sealing.insert(*sealing)),
            Change::GrantIssued { grant, .. } if !grant.guarantee.is_zero() => {
                self.guaranteed
                    .extend(self.state.authors.get(&grant.author.key).map(|it| it.customer));
            }
            Change::ClaimsEnded { author, .. } => self.schedule_archiving(*author),
            Change::Frozen { author, .. } => {
                let freeze = self.state.authors.get(author).and_then(|it| it.freeze);
                self.freezes.iter_mut().for_each(|ids| ids.extend(freeze.map(|it| it.id)));
            }
            Change::Resumed | Change::TakenOver { .. } => self.freezes = None,
            Change::Noted { fact } if fact.kind == REPUBLISHED => self.freezes = None,
            Change::PaidProvisionally { entry, .. } => {
                self.guaranteed.insert(self.state.payer(entry)?.1);
            }
            _ => {}
        }
        Ok(())
    }

    /// Adds an installed certificate to the trust store.
    fn trust_certificate(&mut self, record: &[u8]) {
        let Ok(signed) = Signed::<Certificate>::decode(&self.network.id(), record) else { return };
        if let Ok(certificate) = self.trust.verify_certificate(signed, &mut self.verifier) {
            Arc::make_mut(&mut self.trust).insert(certificate);
        }
    }

    /// Timestamps later events with `date` (Unix seconds) instead of the clock. `None` removes the
    /// override.
    pub fn date_by(&mut self, date: Option<u64>) {
        self.date = date;
    }

    /// Whether event timestamps are overridden because the clock may be wrong.
    pub fn doubts_clock(&self) -> bool {
        self.date.is_some()
    }

    /// Creates the next event and applies it to the state.
    pub(crate) fn record(
        &mut self,
        now: u64,
        change: Change,
        transactions: Vec<Transaction>,
    ) -> Event {
        let at = self.date.unwrap_or(now);
        let event = Event { number: self.state.number + 1, at, transactions, change };
        let applied = self.apply_event(&event);
        // Callers validate all external input first, so a failure here is a bug.
        assert!(applied.is_ok(), "decided an event that does not apply: {applied:?}");
        event
    }

    /// Whether an enrolled device already uses this sealing (encryption) key.
    pub fn knows_sealing_key(&self, key: &SealingKey) -> bool {
        self.sealing.contains(key)
    }

    /// The verifier of incoming signatures. Banks and devices in one process can share a caching
    /// verifier by swapping it in for a call.
    pub fn verifier(&mut self) -> &mut Verifier {
        &mut self.verifier
    }

    /// The number of key agreements computed so far, which counts misses of the shared-secret
    /// cache.
    pub fn agreements(&self) -> u64 {
        self.shared.agreements()
    }

    /// The network that this bank belongs to.
    pub fn network(&self) -> &Network {
        &self.network
    }

    /// This bank's number.
    pub fn number(&self) -> BankNumber {
        self.state.bank
    }

    /// Returns the number of the last event, or 0 if there is none.
    pub fn events(&self) -> u64 {
        self.state.number
    }

    /// Converts the clock reading `now` to bank time (Unix seconds), which advances at a bounded
    /// rate so that a clock jump cannot expire claims.
    pub fn bank_time(&self, now: u64) -> u64 {
        self.state.time.at(now)
    }

    /// Returns the time used to expire escrow holds, Unix seconds. It follows the timestamp
    /// override, so an untrusted clock does not advance it.
    pub fn hold_time(&self, now: u64) -> u64 {
        self.bank_time(self.date.unwrap_or(now))
    }

    /// Returns the timestamp of the last event (Unix seconds), or 0 if there is none.
    pub fn decided_at(&self) -> u64 {
        self.state.at
    }

    /// Returns the journal hash: the latest value of the hash chain over all events.
    pub fn journal_head(&self) -> Hash {
        self.state.head
    }

    /// Returns the current epoch: the number of the bank's next bulletin (signed heartbeat).
    pub fn epoch(&self) -> u32 {
        self.state.epoch
    }

    /// Returns the bank's installed certificates, encoded without the leading type tag.
    pub fn certificates(&self) -> &[Vec<u8>] {
        &self.state.certificates
    }

    /// The double-entry account balances.
    pub fn books(&self) -> &Books {
        &self.state.books
    }

    /// The customers, by id.
    pub fn customers(&self) -> &BTreeMap<CustomerId, Customer> {
        &self.state.customers
    }

    /// The enrolled devices (authors), by signing key.
    pub fn authors(&self) -> &DeterministicMap<PublicKey, Arc<Author>> {
        &self.state.authors
    }

    /// Returns what the bank's double-spend guarantee may cost for a customer, in minor units:
    /// unrecovered payouts plus the unused part of the customer's largest active guarantee.
    pub fn exposure(&self, customer: &CustomerId, currency: Currency) -> i128 {
        self.state.exposure(customer, currency, Amount::ZERO)
    }

    /// Looks up a grant in memory, by device key and serial number. See [`Bank::find_grant`].
    pub fn grant(&self, author: &PublicKey, serial: Serial) -> Option<&GrantState> {
        self.state.grant(author, serial)
    }

    /// Whether a key was enrolled as a delegate's. The journal omits display names, so this
    /// compares the hash of the enrolment grant, which covers the name.
    pub fn is_delegate(&self, key: &PublicKey) -> bool {
        self.grant(key, Serial::ENROLMENT).is_some_and(|enrolment| {
            let display_name = Text::new(DELEGATE_MARK).ok();
            let marked = Grant { display_name, ..enrolment.grant.clone() };
            let unsigned = codec::encode(&(marked, [0_u8; SIGNATURE_BYTES]));
            Signed::<Grant>::decode(&self.network.id(), &unsigned)
                .is_ok_and(|it| it.id() == enrolment.id)
        })
    }

    /// Looks up a log entry by the hash of its header.
    pub fn entry(&self, id: &Hash) -> Option<EntryState> {
        let held = self.state.entries.get(id).cloned();
        held.or_else(|| self.past.entry(&self.network.id(), id))
    }

    /// The entries in memory, by header hash: unfinished ones, and all entries of double spenders.
    pub fn open_entries(&self) -> &BTreeMap<Hash, EntryState> {
        &self.state.entries
    }

    /// The clearing position with each other bank, by bank number.
    pub fn correspondents(&self) -> &BTreeMap<BankNumber, Correspondent> {
        &self.state.correspondents
    }

    /// Returns the double-spend review cases, open and closed, by device key.
    pub fn cases(&self) -> &BTreeMap<PublicKey, Case> {
        &self.state.cases
    }

    /// The fault that has halted signing, if any.
    pub fn fault(&self) -> Option<&Fault> {
        self.state.fault.as_ref()
    }

    /// Serialises the whole state. Snapshots are equal exactly when the states are. Pass one to
    /// [`Bank::restore`] to avoid replaying all events.
    pub fn snapshot(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.state.encode_to(&mut bytes);
        bytes
    }

    /// Takes a copy-on-write image of the state. Encoding a large snapshot would block payments, so
    /// another thread encodes the image.
    pub fn image(&self) -> Image {
        Image(self.state.clone())
    }

    /// The number of events in the snapshot from which this bank was restored, or 0.
    pub fn restored_events(&self) -> u64 {
        self.restored_events
    }

    /// Restores a bank from `snapshot`. `past` must contain all events up to that point. Returns
    /// `None` if the bytes are not a usable snapshot for this network.
    pub fn restore(
        network: Network,
        profile: Profile,
        snapshot: &[u8],
        past: EventHistory,
    ) -> Option<Self> {
        let state = State::decode(snapshot)?;
        network.bank(state.bank)?;
        if !state.has_recovered_checkpoints() {
            return None;
        }
        let past = past.until(state.number);
        Some(Self::with_state(network, profile, state, past))
    }
}

/// A copy-on-write image of a bank's state. Per-device data is shared with the bank until the bank
/// changes it.
#[derive(Debug)]
pub struct Image(State);

impl Image {
    /// Returns the number of the last event that the image includes.
    pub fn last(&self) -> u64 {
        self.0.number
    }

    /// Appends the image to `bytes`, in the format of [`Bank::snapshot`].
    pub fn encode_to(&self, bytes: &mut Vec<u8>) {
        self.0.encode_to(bytes);
    }
}
