//! The mirror's outbox: the commits that the off-site copy does not have yet.
//!
//! A commit adds its row in the mirror's own transaction, so it needs no further sync. A row holds
//! the customer database's statements, or only the keys that a journal batch touched: an increment
//! reads their values from the same snapshot as the rows. A row's number is the total size of all
//! commits up to it, so a difference of two numbers is a size.

use super::file::{self, JOURNAL, MirrorFile};
use super::{Mirror, Outage, Position, unavailable};
use crate::db::sqlite::{self, create_private};
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec;
use hundi_node_runtime::store::Write;
use rusqlite::{Connection, OpenFlags, OptionalExtension};
use std::collections::BTreeSet;
use std::error::Error;
use std::path::Path;
use std::sync::Arc;

pub(super) const TABLE: &str = "mirror_outbox";
const CREATE: &str = "CREATE TABLE IF NOT EXISTS mirror_outbox \
                      (number INTEGER PRIMARY KEY, store TEXT NOT NULL, content BLOB NOT NULL)";
const APPEND: &str = "INSERT INTO mirror_outbox (number, store, content) VALUES (?1, ?2, ?3)";
const AFTER: &str = "SELECT number, store, content FROM mirror_outbox WHERE number > ?1";
const LAST: &str = "SELECT coalesce(max(number), 0) FROM mirror_outbox";
/// Deletes few rows at a time, because payments wait meanwhile.
const SWEEP: &str = "DELETE FROM mirror_outbox WHERE number IN \
                     (SELECT number FROM mirror_outbox WHERE number <= ?1 LIMIT 2000)";
const HAS_SHIPPED_ROWS: &str = "SELECT EXISTS (SELECT 1 FROM mirror_outbox WHERE number <= ?1)";
/// The row of `mirror_commit` that holds the [`Series`].
const SERIES: &str = "offsite";
const END_SERIES: &str = "DELETE FROM mirror_commit WHERE store = 'offsite'";

/// The size at which the outbox gives up its series. An increment is built in memory.
pub const BYTES_MAX: u64 = 64 << 20;

/// An unbroken sequence of increments at the off-site address, and how far it has come.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Series {
    pub name: String,
    /// A hash of the address and the keys. Other ones need a new series.
    pub context: [u8; 32],
    /// The number of increments shipped.
    pub increments: u64,
    /// Their total size as stored.
    pub bytes: u64,
    /// The hash of the last one.
    pub previous: [u8; 32],
    /// The number of the last outbox row in them.
    pub shipped: u64,
    /// The newest base that has passed its test.
    pub base: Option<Base>,
}

/// A snapshot of the mirror at the off-site address.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Base {
    pub name: String,
    /// Unix seconds.
    pub at: u64,
    /// Its size as stored.
    pub bytes: u64,
    /// [`Series::increments`] and [`Series::bytes`] at the time of the snapshot.
    pub after: (u64, u64),
}

/// The commits between two outbox rows.
#[derive(Debug, BorshSerialize, BorshDeserialize)]
pub struct Increment {
    /// The number of the last row.
    pub end: u64,
    /// The customer database's commits, each with its row's number.
    statements: Vec<(u64, Vec<u8>)>,
    /// The last value of each journal key that was touched. `None` deletes it.
    items: Vec<(file::Key, Option<Vec<u8>>)>,
    positions: [Position; 2],
}

/// The outbox's state in an open mirror file.
#[derive(Debug, Default)]
pub(super) struct Tail {
    series: Option<Series>,
    /// The number of the last row.
    end: u64,
    /// Rows up to this number may name a customer who has been erased.
    erased_until: Option<u64>,
}

impl Tail {
    pub(super) fn load(mirror: &Connection) -> rusqlite::Result<Self> {
        if !mirror.table_exists(None, TABLE)? {
            return Ok(Self::default());
        }
        let stored = mirror.query_row(file::LAST_COMMIT, [SERIES], |row| row.get::<_, Vec<u8>>(0));
        let series = stored.optional()?.and_then(|it| Series::try_from_slice(&it).ok());
        let last = mirror.query_row(LAST, (), |row| row.get(0)).map(i64::cast_unsigned)?;
        let end = last.max(series.as_ref().map_or(0, |it| it.shipped));
        Ok(Self { series, end, erased_until: None })
    }

    /// Queues a commit whose journal values take `value_bytes`, if there is a series.
    pub(super) fn append(
        &mut self,
        mirror: &Connection,
        (store, content): (&str, &[u8]),
        value_bytes: usize,
    ) -> rusqlite::Result<()> {
        match &self.series {
            None => Ok(()),
            Some(series) if self.end - series.shipped > BYTES_MAX => {
                tracing::warn!("the off-site copy has fallen too far behind, and needs a new base");
                self.end_series(mirror)
            }
            Some(_) => {
                self.end += (content.len() + value_bytes) as u64;
                let row = (self.end.cast_signed(), store, content);
                mirror.prepare_cached(APPEND)?.execute(row).map(drop)
            }
        }
    }

    pub(super) fn end_series(&mut self, mirror: &Connection) -> rusqlite::Result<()> {
        self.series = None;
        mirror.execute(END_SERIES, ()).map(drop)
    }

    /// Has the log truncated again once the present rows are gone.
    pub(super) fn note_erasure(&mut self) {
        self.erased_until = Some(self.end).filter(|end| *end > 0);
    }

    fn save(&mut self, mirror: &Connection, series: Series) -> rusqlite::Result<()> {
        file::save_commit(mirror, SERIES, &codec::encode(self.series.insert(series)))
    }

    /// The number up to which no row is needed.
    fn obsolete(&self) -> u64 {
        self.series.as_ref().map_or(self.end, |it| it.shipped)
    }
}

/// A handle to the outbox of a bank's mirror. Every method blocks.
#[derive(Clone, Debug)]
pub struct Outbox(pub(crate) Arc<Mirror>);

impl Outbox {
    /// Returns the series. Seeding, restoring and a full outbox end it.
    pub fn series(&self) -> Result<Option<Series>, StoreError> {
        self.0.write(|file| Ok(file.outbox.series.clone()))
    }

    /// Queues all later commits for a new series.
    pub fn begin_series(&self, name: String, context: [u8; 32]) -> Result<Series, StoreError> {
        self.0.write(|file| {
            let series = Series { name, context, shipped: file.outbox.end, ..Series::default() };
            file.commit(file.positions, |all, tail| {
                all.execute(CREATE, ())?;
                Ok(tail.save(all, series.clone())?)
            })?;
            Ok(series)
        })
    }

    /// Stops queueing commits.
    pub fn end_series(&self) -> Result<(), StoreError> {
        self.0.write(|file| match file.outbox.series {
            Some(_) => file.commit(file.positions, |all, tail| Ok(tail.end_series(all)?)),
            None => Ok(()),
        })?;
        self.sweep()
    }

    /// Changes the series `name`, unless it has ended, and deletes the rows that it has shipped.
    pub fn update(&self, name: &str, change: impl FnOnce(&mut Series)) -> Result<(), StoreError> {
        self.0.write(|file| {
            let Some(mut series) = file.outbox.series.clone().filter(|it| it.name == name) else {
                return Ok(());
            };
            change(&mut series);
            file.commit(file.positions, |all, tail| {
                all.execute(SWEEP, [series.shipped.cast_signed()])?;
                Ok(tail.save(all, series)?)
            })
        })?;
        self.sweep()
    }

    /// Deletes the rows that no series needs, and their traces if a customer has been erased.
    pub fn sweep(&self) -> Result<(), StoreError> {
        while self.0.write(MirrorFile::sweep_outbox)? {}
        Ok(())
    }

    /// Returns the commits that `series` has not shipped, or `None` if it has changed meanwhile.
    pub fn increment(&self, series: &Series) -> Result<Option<Increment>, StoreError> {
        self.read(|mirror| {
            let snapshot = mirror.transaction()?;
            let stored = Tail::load(&snapshot)?.series;
            if stored.is_none_or(|it| (&it.name, it.shipped) != (&series.name, series.shipped)) {
                return Ok(None);
            }
            let (mut end, mut statements, mut keys) = (series.shipped, Vec::new(), BTreeSet::new());
            let mut rows = snapshot.prepare(AFTER)?;
            for row in rows.query_map([end.cast_signed()], |row| row.try_into())? {
                let (number, store, content): (i64, String, Vec<u8>) = row?;
                end = number.cast_unsigned();
                match &*store {
                    JOURNAL => keys.extend(file::decode_keys(&content)?),
                    _ => statements.push((end, content)),
                }
            }
            let item = |key: file::Key| file::get(&snapshot, &key.0, &key.1).map(|it| (key, it));
            let items = keys.into_iter().map(item).collect::<Result<_, _>>()?;
            let at = file::read_positions(&snapshot)?.ok_or("it has no positions")?;
            Ok(Some(Increment { end, statements, items, positions: [at.journal, at.db] }))
        })
    }

    /// Copies a snapshot of the mirror to the new file `to`, and returns the series in it.
    pub fn snapshot(&self, to: &Path) -> Result<Option<Series>, StoreError> {
        self.read(|mirror| {
            create_private(to)?;
            mirror.pragma_update(None, "synchronous", "OFF")?;
            mirror.execute("VACUUM INTO CAST(?1 AS TEXT)", [to.as_os_str().as_encoded_bytes()])?;
            Ok(Tail::load(&Connection::open(to)?)?.series)
        })
    }

    /// Runs `work` on a connection of its own, while commits go on.
    fn read<T>(
        &self,
        work: impl FnOnce(&mut Connection) -> Result<T, Box<dyn Error>>,
    ) -> Result<T, StoreError> {
        let _reader = self.0.write(|file| Ok(Arc::clone(&file.readers)))?;
        let opened = Connection::open_with_flags(&self.0.path, OpenFlags::SQLITE_OPEN_READ_WRITE);
        let done = opened.map_err(Into::into).and_then(|mut mirror| work(&mut mirror));
        done.map_err(|error| unavailable(&self.0.path, error))
    }
}

impl MirrorFile {
    /// Takes one step of [`Outbox::sweep`]. Returns whether more may remain.
    fn sweep_outbox(&mut self) -> Result<bool, Outage> {
        let obsolete = self.outbox.obsolete();
        let until = [obsolete.cast_signed()];
        if obsolete > 0 && self.connection.query_row(HAS_SHIPPED_ROWS, until, |row| row.get(0))? {
            self.commit(self.positions, |all, _| Ok(all.execute(SWEEP, until).map(drop)?))?;
            return Ok(true);
        }
        if self.outbox.erased_until.is_some_and(|it| it <= obsolete) && self.truncate_log()? {
            self.outbox.erased_until = None;
        }
        Ok(false)
    }
}

/// A downloaded base, to which increments are applied. The result is a mirror file.
#[derive(Debug)]
pub struct Replay {
    connection: Connection,
    tail: Tail,
}

impl Replay {
    /// Opens a base, and returns its series as it was at the time of the snapshot.
    pub fn open(base: &Path) -> Result<(Self, Series), Box<dyn Error>> {
        let connection = Connection::open(base)?;
        connection.execute_batch(
            "PRAGMA journal_mode = MEMORY; PRAGMA synchronous = OFF; PRAGMA user_version = 0",
        )?;
        let tail = Tail::load(&connection)?;
        let series = tail.series.clone().ok_or("it belongs to no series")?;
        Ok((Self { connection, tail }, series))
    }

    /// Applies the next increment, or nothing if it fails. The base may already have its first
    /// commits, or all of them.
    pub fn apply(&mut self, increment: Increment) -> Result<(), Box<dyn Error>> {
        let Increment { end, statements, items, positions: [journal, db] } = increment;
        if end <= self.tail.end {
            return Ok(());
        }
        let all = self.connection.transaction()?;
        for (_, content) in statements.iter().filter(|(number, _)| *number > self.tail.end) {
            sqlite::execute(&all, &file::decode_statements(content)?)?;
        }
        let writes = items.into_iter().map(|((subject, key), value)| match value {
            Some(value) => Write::Put { subject, key, value },
            None => Write::Delete { subject, key },
        });
        writes.chain([journal.to_write()]).try_for_each(|write| file::apply(&all, &write))?;
        db.save(&all)?;
        all.commit()?;
        self.tail.end = end;
        Ok(())
    }
}
