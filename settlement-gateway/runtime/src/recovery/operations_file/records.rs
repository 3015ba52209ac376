//! Records file: a sidecar of the recovery log (operations file) with the latest version of each
//! record that the bank has signed, in the format of `hundi-gateway records`. If both the journal
//! and the peer-to-peer node's store are lost, a rebuild uses it to recover outstanding offline
//! limits and the next sequence numbers.

use super::WriteError;
use crate::bank::mark::Mark;
use hundi_gateway_storage::journal::JournalStore;
use hundi_ledger::id::NetworkId;
use hundi_ledger::record::Signed;
use hundi_ledger::record::checkpoint::Checkpoint;
use hundi_ledger::record::item::Item;
use hundi_transports::container;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// Minimum interval between rewrites of the backup copy of the bank's signed records.
const MIN_INTERVAL: Duration = Duration::from_secs(2);
/// The pause between rewrites of the signed records' backup is at least this multiple of the last
/// rewrite's duration, so that at most 2% of the time is spent writing it.
const INTERVAL_FACTOR: u32 = 50;

/// Returns the path of a volume of the bank's signed records, next to the recovery log `file`:
/// `FILE.records`, then `FILE.records.2` and so on.
fn volume_path(file: &Path, number: usize) -> PathBuf {
    let first = file.with_added_extension("records");
    if number == 1 { first } else { first.with_added_extension(number.to_string()) }
}

/// Reads the signed records stored next to `file`. Skips volumes that are corrupt.
pub(crate) fn read(file: &Path) -> io::Result<Vec<Vec<u8>>> {
    let mut records = Vec::new();
    for number in 1.. {
        match fs::read(volume_path(file, number)) {
            Err(error) if error.kind() == ErrorKind::NotFound => break,
            read => {
                records.extend(container::decode(&read?).map(|it| it.items).unwrap_or_default())
            }
        }
    }
    Ok(records)
}

/// Returns the path of the marker file, which identifies a journal event at least as new as every
/// backed-up record.
fn mark_path(file: &Path) -> PathBuf {
    volume_path(file, 1).with_added_extension("mark")
}

/// Like `read`, but returns nothing if the journal contains the event in the marker file, and
/// therefore all the backed-up records.
pub fn read_unless_known(file: &Path, journal: &dyn JournalStore) -> io::Result<Vec<Vec<u8>>> {
    let mark =
        fs::read(mark_path(file)).ok().and_then(|it| serde_json::from_slice::<Mark>(&it).ok());
    if mark.is_some_and(|mark| mark.is_in(journal).unwrap_or(false)) {
        Ok(Vec::new())
    } else {
        read(file)
    }
}

/// Writes the signed records, replacing each volume file atomically. New records shift others into
/// later volumes, so the last volume is written first and a crash in between loses none.
fn write(file: &Path, records: &[Vec<u8>]) -> io::Result<()> {
    let volumes = container::encode_volumes(records).map_err(io::Error::other)?;
    let part = volume_path(file, 1).with_added_extension("part");
    for (index, bytes) in volumes.iter().enumerate().rev() {
        let mut written = File::create(&part)?;
        written.write_all(bytes)?;
        written.sync_all()?;
        fs::rename(&part, volume_path(file, index + 1))?;
    }
    let surplus = (volumes.len() + 1..).map(|number| volume_path(file, number));
    surplus.take_while(|path| path.exists()).try_for_each(fs::remove_file)
}

/// Returns the file's checkpoints that list entries which their successors among `records` lack. A
/// restored bank cannot list what it has lost, and a second rebuild would not recognise those entries.
fn superseded_evidence(
    file: &Path,
    network: &NetworkId,
    records: &[Vec<u8>],
) -> io::Result<Vec<Vec<u8>>> {
    let checkpoint =
        |bytes: &Vec<u8>| Signed::<Checkpoint>::decode(network, Item::as_checkpoint(bytes)?).ok();
    let lacking = records.iter().filter_map(checkpoint).filter(|it| it.lacks_entries());
    let lacking = BTreeMap::from_iter(lacking.map(|it| (it.author, it)));
    let mut earlier = if lacking.is_empty() { Vec::new() } else { read(file)? };
    earlier.retain(|bytes| {
        let Some(old) = checkpoint(bytes) else { return false };
        lacking.get(&old.author).is_some_and(|new| {
            old.names.iter().any(|name| new.names.iter().all(|it| it.sequence != name.sequence))
        })
    });
    Ok(earlier)
}

/// Rate-limited writer of the file that backs up the bank's signed records.
#[derive(Debug, Default)]
pub struct SidecarWriter {
    /// The journal's counts of events and of record deletions at the last write.
    version: (u64, u64),
    next: Option<Instant>,
}

impl SidecarWriter {
    /// Rewrites the backup of the bank's signed records if the journal has changed, and
    /// either the pause between rewrites is over or the gateway is stopping (`is_last`).
    pub fn write_if_due(
        &mut self,
        file: &Path,
        (network, journal): (&NetworkId, &dyn JournalStore),
        version: (u64, u64),
        is_last: bool,
    ) -> Result<(), WriteError> {
        let began = Instant::now();
        if version == self.version || !is_last && self.next.is_some_and(|next| began < next) {
            return Ok(());
        }
        let (mut records, mut last) = (journal.records()?, None);
        records.extend(superseded_evidence(file, network, &records)?);
        journal.read(version.0, &mut |event| {
            last = Some(event);
            true
        })?;
        // Write the marker file first: the journal event that it identifies must never be older
        // than the backed-up records.
        let mut mark = File::create(mark_path(file))?;
        mark.write_all(
            &serde_json::to_vec(&last.as_ref().map(Mark::from_event)).map_err(io::Error::from)?,
        )?;
        mark.sync_all()?;
        write(file, &records)?;
        *self = Self {
            version,
            next: Some(began + MIN_INTERVAL.max(began.elapsed() * INTERVAL_FACTOR)),
        };
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::conformance::gateway::TestGateway;
    use hundi_gateway_storage::fixtures::{Person, founding, network};
    use hundi_gateway_storage::journal::embedded::Embedded;
    use hundi_ledger::limits::ITEM_BYTES_MAX;
    use std::sync::Arc;

    #[test]
    fn records_are_read_if_marker_is_corrupt_or_ahead_of_journal() {
        let dir = tempfile::tempdir().unwrap();
        let [mut current, restored] = ["current", "restored"].map(|name| {
            let journal = Embedded::open(&dir.path().join(name), network().id()).unwrap();
            let mut gateway = TestGateway::load(Arc::new(journal)).unwrap();
            gateway.decide([1; 32], &founding()).unwrap();
            gateway
        });
        current.decide([1; 32], &Person::new(1).joining()).unwrap();
        let (file, version) = (dir.path().join("operations.log"), (current.bank.events(), 0));
        let source = (&network().id(), &*current.journal);
        SidecarWriter::default().write_if_due(&file, source, version, true).unwrap();
        let count =
            |gateway: &TestGateway| read_unless_known(&file, &*gateway.journal).unwrap().len();
        let all = current.published.len();
        assert_eq!((count(&current), count(&restored)), (0, all));

        let mark = fs::read(mark_path(&file)).unwrap();
        for damaged in [&mark[..mark.len() / 2], b"", b"null", &[0xff; 64]] {
            fs::write(mark_path(&file), damaged).unwrap();
            assert_eq!(count(&current), all);
        }
        fs::remove_file(mark_path(&file)).unwrap();
        assert_eq!(count(&current), all);
    }

    #[test]
    fn records_span_multiple_files_and_surplus_files_are_removed() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("operations.log");
        let count = (64 << 20) / ITEM_BYTES_MAX + 1;
        let records: Vec<_> = (0..count).map(|at| vec![at as u8; ITEM_BYTES_MAX]).collect();
        write(&file, &records).unwrap();
        assert!(dir.path().join("operations.log.records.2").exists());
        assert!(read(&file).unwrap() == records);
        write(&file, &records[..1]).unwrap();
        assert_eq!(read(&file).unwrap(), records[..1]);
    }
}
