//! Journal storage: the interface that every storage engine implements. The journal is the bank's
//! append-only event log. An engine commits batches of events (units of work) atomically and in
//! order. It contains no business logic.
//!
//! Events are indexed by *topic*: the customer, device or payment that they concern. An indexed
//! event is *archived*, and need not stay in memory. Beside the events, an engine stores the
//! *records* that the bank signs and publishes, such as certificates, and each device's offline
//! spending limit (*standing*).
//!
//! Several gateways may share one journal. A writer receives all earlier events before it appends,
//! so every gateway works from the same balances.

pub mod embedded;
pub mod format;
pub mod location;
pub mod lock_timer;
pub mod postgres;
pub mod replay;

pub use location::open_mirrored;
pub use location::{JournalAndDb, JournalLocation, open, open_with_db};
pub use lock_timer::{LockPhase, LockTimes};

pub use hundi_node_runtime::restore_detection;

use borsh::{BorshDeserialize, BorshSerialize};
use hundi_journal::account::CustomerId;
use hundi_journal::event::Event;
use hundi_journal::news::Cursor;
use hundi_journal::past::{Archive, Page};
use hundi_journal::renewal::RenewalSettings;
use hundi_ledger::codec::{self, DecodeError};
use hundi_ledger::id::PublicKey;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::replica::Key;
use hundi_node_runtime::store::{CommitError, OpenError, ReadError};
use std::fmt::Debug;
use thiserror::Error;

/// An error from a storage engine.
#[derive(Debug, Error)]
pub enum StoreError {
    /// The embedded store cannot be opened.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// The embedded store cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// A write to the embedded store failed. It rejects further writes until it is reopened.
    #[error(transparent)]
    Commit(#[from] CommitError),
    /// A stored event cannot be decoded.
    #[error("event {number} in {place} is damaged ({error}): restore it from a backup")]
    Event {
        /// The event number.
        number: u64,
        /// The journal's directory or database URL.
        place: String,
        /// The decoding error.
        error: DecodeError,
    },
    /// The event sequence has a gap.
    #[error("event {number} is missing in {place}: restore it from a backup")]
    Missing {
        /// The number of the missing event.
        number: u64,
        /// The journal's directory or database URL.
        place: String,
    },
    /// A device's stored offline limit is corrupt, or was written by a later release.
    #[error(
        "the limit of device {author} cannot be read ({error}): a later release may have written \
         it. Use that release, or restore it from a backup"
    )]
    Standing {
        /// The device's public key.
        author: PublicKey,
        /// The decoding error.
        error: DecodeError,
    },
    /// A lookup of past events failed. Pending changes may be based on incomplete history and must
    /// not be committed.
    #[error("{place} could not be read (see the log): uncommitted changes are discarded")]
    Unread {
        /// The journal's directory.
        place: String,
    },
    /// The database is unreachable or aborted the transaction. This error is transient, so the
    /// request can be retried.
    #[error("{place} is unavailable ({error})")]
    Away {
        /// The database URL, without credentials.
        place: String,
        /// The underlying error message.
        error: String,
    },
    /// The database does not have the tables that this gateway needs.
    #[error("{place} lacks tables of this version: run `hundi-gateway migrate`")]
    NoTables {
        /// The database URL, without credentials.
        place: String,
    },
    /// A later release migrated the schema to a version that this gateway cannot use.
    #[error("the tables in {place} belong to a later release: run that release")]
    NewerTables {
        /// The database's location.
        place: String,
    },
    /// The journal was created for a different payment network.
    #[error("{place} holds the journal of another network: use a different database")]
    OtherNetwork {
        /// The database URL, without credentials.
        place: String,
    },
    /// The journal no longer matches this gateway's state: it was replaced by an older copy.
    #[error(
        "event {number} in {place} is missing or has changed, probably because an older backup \
         was restored: restart every gateway"
    )]
    Replaced {
        /// The number of the last event that this gateway has applied.
        number: u64,
        /// The database URL, without credentials.
        place: String,
    },
    /// A write violated a unique constraint. This indicates a bug, and processing must stop.
    #[error(
        "{place} conflicts with this gateway's state ({error}). This is a bug: stop every gateway \
         and report it"
    )]
    Contradicted {
        /// The database URL, without credentials.
        place: String,
        /// The database's error message.
        error: String,
    },
    /// The database rejected the operation. A retry will not help.
    #[error("{place} rejected the operation ({error})")]
    Refused {
        /// The database's location.
        place: String,
        /// The database's error message.
        error: String,
    },
}

impl StoreError {
    /// Whether the error is transient. The caller may continue after it has discarded and reloaded
    /// its in-memory state.
    pub fn is_passing(&self) -> bool {
        matches!(self, Self::Away { .. })
    }

    /// Whether the store belongs to a later release, so that a restart cannot help.
    pub fn needs_later_release(&self) -> bool {
        matches!(self, Self::NewerTables { .. } | Self::Open(OpenError::Format { .. }))
    }
}

/// A customer's name and account currency. Stored outside the events so that it can be erased.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct AccountRow {
    /// The customer's name.
    pub name: String,
    /// The account's currency.
    pub currency: Currency,
}

impl AccountRow {
    /// Decodes a stored row. Returns `None` if it is corrupt.
    pub(crate) fn read(row: &[u8]) -> Option<Self> {
        codec::decode(row, row.len()).ok()
    }
}

/// A unit of work: changes that are committed atomically.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unit {
    /// The new events, in order.
    pub events: Vec<Event>,
    /// Encoded records that the bank signed for publication, such as offline spending allowances.
    pub records: Vec<Vec<u8>>,
    /// Customer names and currencies, which the first release kept in the journal store. They move
    /// to the customer database when it is opened.
    pub accounts: Vec<(CustomerId, AccountRow)>,
}

impl Unit {
    /// Whether there is nothing to commit.
    pub fn is_empty(&self) -> bool {
        self.events.is_empty() && self.records.is_empty() && self.accounts.is_empty()
    }
}

/// A snapshot of the bank's state, which avoids replaying earlier events at startup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Snapshot {
    /// The number of the last event included in the snapshot.
    pub last: u64,
    /// The serialised state, opaque to the storage engine.
    pub bytes: Vec<u8>,
}

impl dyn JournalStore + '_ {
    /// Updates a device's offline spending limit in a compare-and-swap loop. `change` may run more
    /// than once and must be idempotent.
    ///
    /// # Errors
    /// See [`StoreError`].
    pub fn change_standing(
        &self,
        author: &PublicKey,
        change: impl Fn(&mut RenewalSettings),
    ) -> Result<RenewalSettings, StoreError> {
        loop {
            let from = self.standings(Some(&[*author]))?.pop().map(|(_, settings)| settings);
            let mut to = from.unwrap_or_default();
            change(&mut to);
            if from == Some(to) || self.set_standing(author, from, to)? {
                return Ok(to);
            }
        }
    }
}

impl StoreError {
    /// Reports an undecodable row of `table`.
    pub fn invalid_row(table: &str) -> Self {
        let error = "a row cannot be decoded: repair it, or restore a backup".to_owned();
        Self::Refused { place: format!("table `{table}`"), error }
    }
}

fn decode_account(id: &[u8], row: &[u8]) -> Result<(CustomerId, AccountRow), StoreError> {
    let id = id.try_into().ok().map(CustomerId);
    id.zip(AccountRow::read(row)).ok_or_else(|| StoreError::invalid_row("account"))
}

fn decode_standing(author: &PublicKey, row: &[u8]) -> Result<RenewalSettings, StoreError> {
    codec::decode(row, row.len()).map_err(|error| StoreError::Standing { author: *author, error })
}

/// Decodes one device's public key and offline spending limit. Logs a corrupt limit and returns
/// `None`, so that the other devices can still be listed.
fn decode_standing_or_skip(author: &[u8], row: &[u8]) -> Option<(PublicKey, RenewalSettings)> {
    let author = PublicKey(author.try_into().ok()?);
    let held = decode_standing(&author, row);
    held.inspect_err(|error| tracing::warn!(%error)).ok().map(|held| (author, held))
}

/// Returns the lowest offline spending limit that was requested for a device and declined by the
/// bank. Returns zero if there is none or the lookup fails.
fn lowest_declined_limit(store: &dyn JournalStore, author: &PublicKey) -> Amount {
    let settings = store.standings(Some(&[*author])).unwrap_or_else(|error| {
        tracing::warn!(%error, "cannot read the previous decision on a device's limit request");
        Vec::new()
    });
    settings.first().map_or(Amount::ZERO, |(_, settings)| settings.refused)
}

/// A callback for each item of a scan. An error ends the scan.
pub type Visit<'a, T> = dyn FnMut(T) -> Result<(), StoreError> + 'a;

/// A storage engine for the journal, the bank's event log. All methods block. Index lookups through
/// [`Archive::about`] cover events up to number [`JournalStore::archived`].
pub trait JournalStore: Archive + Debug + Send + Sync {
    /// Loads the latest snapshot, if there is one.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn snapshot(&self) -> Result<Option<Snapshot>, StoreError>;

    /// Saves a snapshot, replacing older ones. All events that it covers must already be committed.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn save(&self, snapshot: &Snapshot) -> Result<(), StoreError>;

    /// Frees some of the disk space of replaced data, if the engine does not do so itself. Returns
    /// whether there is more to free.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn compact(&self) -> Result<bool, StoreError> {
        Ok(false)
    }

    /// Calls `visit` for each event in order, starting at number `from`, until it returns false.
    ///
    /// # Errors
    /// See [`StoreError`]. Corrupt or missing events are errors.
    fn read(&self, from: u64, visit: &mut dyn FnMut(Event) -> bool) -> Result<(), StoreError>;

    /// Whether other gateways may append to this journal too. If so, this gateway must finish each
    /// transaction (unit of work) before it begins the next.
    fn is_shared(&self) -> bool {
        false
    }

    /// Counts the database connections of gateways that cannot read the current journal format.
    /// Returns 0 if the engine cannot tell, so the result is only a hint.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn outdated_gateways(&self) -> Result<u64, StoreError> {
        Ok(0)
    }

    /// Stamps the store with a journal format version, so that older releases ask for an upgrade
    /// instead of reporting the new events as corrupt. Idempotent and irreversible. Appending the
    /// event that activates a format also stamps the store.
    ///
    /// # Errors
    /// See [`StoreError`]. A format that this release does not support is refused.
    fn require_format(&self, format: u16) -> Result<(), StoreError> {
        format::check(format)
    }

    /// Probes a remote store for free disk space. A local store, whose disk can be checked
    /// directly, instead checks its mirror on the second disk, and reattaches it after an outage.
    ///
    /// # Errors
    /// Fails if the store is full or unreachable.
    fn try_out(&self) -> Result<(), StoreError> {
        Ok(())
    }

    /// Returns some of the units of work that other gateways appended after event number `known`,
    /// without the write lock, and whether they are all. No failover can lose those returned with
    /// `true`, nor any before them.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn follow(&self, known: u64) -> Result<(Vec<Unit>, bool), StoreError> {
        let _ = known;
        Ok((Vec::new(), true))
    }

    /// Returns the units of work that other gateways appended after event number `known`. Call this
    /// until it returns nothing before beginning a unit of work, so that little catching up is left
    /// to do while holding the write lock.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn news(&self, known: u64) -> Result<Vec<Unit>, StoreError> {
        let _ = known;
        Ok(Vec::new())
    }

    /// Loads all events into memory, in order.
    ///
    /// # Errors
    /// See [`JournalStore::read`].
    fn events(&self) -> Result<Vec<Event>, StoreError> {
        let mut events = Vec::new();
        self.read(1, &mut |event| {
            events.push(event);
            true
        })?;
        Ok(events)
    }

    /// Begins a unit of work and holds the write lock until [`JournalStore::append`]. Returns the
    /// units that other gateways appended after event `known`; an unshared store returns none.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn begin(&self, known: u64) -> Result<Vec<Unit>, StoreError>;

    /// Reports which phase the open transaction has reached, for an engine that measures the time
    /// spent holding its write lock.
    fn enter(&self, phase: LockPhase) {
        let _ = phase;
    }

    /// Lets the engine start writing the next events of the open unit of work while later ones are
    /// still being computed. They are committed only when [`JournalStore::append`] receives the
    /// whole unit.
    fn write_ahead(&self, events: &[Event]) {
        let _ = events;
    }

    /// Commits the open unit of work. After success it survives any crash. After an error it may or
    /// may not have been committed.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn append(&self, unit: &Unit) -> Result<(), StoreError>;

    /// Returns the number of the last event that has been indexed for lookup by customer, device or
    /// payment.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn archived(&self) -> Result<u64, StoreError>;

    /// Indexes a range of committed events (a page) for lookup by customer, device or payment.
    /// Pages must be consecutive. Indexing a page twice has no effect.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn archive(&self, page: &Page) -> Result<(), StoreError>;

    /// Checks that no lookup of past events ([`Archive::about`]) has failed. Lookups cannot return
    /// errors themselves: a failed one looks like an empty result.
    ///
    /// # Errors
    /// Fails if a lookup has failed. Later changes may depend on incomplete history, so
    /// [`JournalStore::append`] rejects them with the same error.
    fn sound(&self) -> Result<(), StoreError>;

    /// Returns the latest version of every record that the bank signed, encoded, with certificates
    /// first.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn records(&self) -> Result<Vec<Vec<u8>>, StoreError>;

    /// Streams the bank's signed records ([`JournalStore::records`]), in any order.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn scan_records(&self, visit: &mut Visit<'_, Vec<u8>>) -> Result<(), StoreError> {
        self.records()?.into_iter().try_for_each(visit)
    }

    /// Returns the latest record that the bank signed under `key`, encoded.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn record(&self, key: &Key) -> Result<Option<Vec<u8>>, StoreError>;

    /// Deletes the bank-signed records under these keys, to erase the names in them. The events are
    /// unaffected. Idempotent. Returns false if the engine cannot delete records.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn delete_records(&self, keys: &[Key]) -> Result<bool, StoreError> {
        let _ = keys;
        Ok(false)
    }

    /// Whether `item` is known to equal the latest bank-signed record stored under `key`. This runs
    /// for every record that the gateway receives, so a remote engine returns false to avoid a
    /// round trip each time.
    fn holds(&self, key: &Key, item: &[u8]) -> bool;

    /// Returns the journal position ([`Cursor`]) up to which a payee has been notified of payments,
    /// if one is stored. Cursors are stored outside the event log, and gateways of the first
    /// release ignore them.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn cursor(&self, payee: &PublicKey) -> Result<Option<Cursor>, StoreError>;

    /// Advances the journal positions up to which payees have been notified of payments. A cursor
    /// that another gateway has moved further is left unchanged. A crash may undo the last moves.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn move_cursors(&self, moved: &[(PublicKey, Cursor)]) -> Result<(), StoreError>;

    /// Returns the approved and requested offline limits ([`RenewalSettings`]) of the given devices, or of
    /// all devices for `None`. They are stored outside the event log.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn standings(
        &self,
        of: Option<&[PublicKey]>,
    ) -> Result<Vec<(PublicKey, RenewalSettings)>, StoreError>;

    /// Returns the first `limit` of [`JournalStore::standings`] by key, after the device `after`.
    /// With `only_requests`, it skips the devices without an unanswered request.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn standings_after(
        &self,
        after: Option<&PublicKey>,
        only_requests: bool,
        limit: usize,
    ) -> Result<Vec<(PublicKey, RenewalSettings)>, StoreError> {
        let mut rows = self.standings(None)?;
        rows.retain(|(key, it)| Some(key) > after && (!only_requests || it.unanswered().is_some()));
        rows.sort_unstable_by_key(|(key, _)| *key);
        rows.truncate(limit);
        Ok(rows)
    }

    /// Sets a device's offline spending limit if it still equals `from` (compare-and-swap). Returns
    /// whether it was set.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn set_standing(
        &self,
        author: &PublicKey,
        from: Option<RenewalSettings>,
        to: RenewalSettings,
    ) -> Result<bool, StoreError>;

    /// Streams the offline spending limits ([`JournalStore::standings`]) of all devices, in any
    /// order.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn scan_standings(
        &self,
        visit: &mut Visit<'_, (PublicKey, RenewalSettings)>,
    ) -> Result<(), StoreError> {
        self.standings(None)?.into_iter().try_for_each(visit)
    }

    /// Overwrites devices' offline spending limits in bulk. Each device may appear only once. This
    /// bypasses compare-and-swap, so no gateway may be running.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn restore_standings(&self, rows: &[(PublicKey, RenewalSettings)]) -> Result<(), StoreError> {
        rows.iter().try_for_each(|(author, to)| {
            let from = self.standings(Some(&[*author]))?.pop().map(|(_, settings)| settings);
            self.set_standing(author, from, *to).map(drop)
        })
    }

    /// Returns an event's timestamp in Unix seconds, or `None` if there is no such event.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn decided_at(&self, number: u64) -> Result<Option<u64>, StoreError> {
        Ok(self.event(number)?.map(|event| event.at))
    }

    /// Returns the event with this number, if there is one.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn event(&self, number: u64) -> Result<Option<Event>, StoreError> {
        let mut found = None;
        self.read(number, &mut |event| {
            found = Some(event);
            false
        })?;
        Ok(found)
    }

    /// Finds the number of the first event at or after time `at`, by binary search over
    /// `1..=events`. Returns `events + 1` if there is none.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn first_since(&self, at: u64, events: u64) -> Result<u64, StoreError> {
        let (mut low, mut high) = (1, events + 1);
        while low < high {
            let middle = low + (high - low) / 2;
            match self.decided_at(middle)? {
                Some(decided) if decided < at => low = middle + 1,
                _ => high = middle,
            }
        }
        Ok(low)
    }

    /// Returns a customer's name and currency, unless they have been migrated from the journal
    /// store to the customer database.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn account(&self, customer: &CustomerId) -> Result<Option<AccountRow>, StoreError>;

    /// Returns all customer rows that have not been migrated to the customer database.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn accounts(&self) -> Result<Vec<(CustomerId, AccountRow)>, StoreError>;
}
