//! Integrity check: verifies every record's checksum and cross-checks the index and the segments.
//! It repairs nothing; opening rebuilds the index, and salvage skips damaged data.

use std::path::PathBuf;
use std::sync::PoisonError;

use super::Store;
use super::codec::{Kind, Record};
use super::error::ReadError;
use super::index::{self, IndexError, Location};
use super::limits::FINDINGS_MAX;
use super::segment::{Segment, Step};

/// Result of [`Store::check`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CheckReport {
    /// Number of segment files read.
    pub segments: u64,
    /// Number of intact batches in the segments.
    pub batches: u64,
    /// Number of bytes read.
    pub bytes: u64,
    /// Number of keys with a readable value.
    pub items: u64,
    /// The first 1,000 problems found.
    pub findings: Vec<Finding>,
    /// Total number of problems; 0 if the store is intact.
    pub findings_total: u64,
}

/// A problem found by the integrity check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The segment file or the index directory.
    pub path: PathBuf,
    /// Byte offset in the segment.
    pub offset: u64,
    /// Description of the problem.
    pub what: &'static str,
}

impl CheckReport {
    fn add_finding(&mut self, path: &std::path::Path, offset: u64, what: &'static str) {
        self.findings_total += 1;
        if self.findings.len() < FINDINGS_MAX {
            self.findings.push(Finding { path: path.to_path_buf(), offset, what });
        }
    }
}

impl Store {
    /// Verifies all segments and cross-checks them against the index. Blocks commits while it runs,
    /// but not reads.
    pub fn check(&self) -> Result<CheckReport, ReadError> {
        let writer = self.flushed_writer()?;
        let mut report = CheckReport::default();
        let segments = self.segments.read().unwrap_or_else(PoisonError::into_inner).clone();
        for segment in segments.values() {
            report.segments += 1;
            report.bytes += segment.length();
            self.check_segment(segment, &mut report)?;
        }
        // In an intact store, the scan above found each item exactly once, at its indexed location.
        let (mut items, mut fingerprint) = (0u64, 0u64);
        for row in self.index.pages().scan_prefix([index::PAGE_PREFIX]) {
            let (at, bytes) = row.map_err(|error| self.index_error(error.into()))?;
            let count = |_: &[u8], _: &[u8], item: Location| items += u64::from(item.is_live());
            match index::each_item_of_page(&at, &bytes, count) {
                Ok(tag) => fingerprint = fingerprint.wrapping_add(tag),
                Err(_) => report.add_finding(self.index.dir(), 0, "a page of the index is damaged"),
            }
        }
        if items != report.items {
            report.add_finding(
                self.index.dir(),
                0,
                "the index points to locations that do not hold the item",
            );
        }
        if items != writer.meta.items || fingerprint != writer.meta.fingerprint {
            report.add_finding(self.index.dir(), 0, "the index does not match its summary");
        }
        Ok(report)
    }

    fn check_segment(&self, segment: &Segment, report: &mut CheckReport) -> Result<(), ReadError> {
        let mut walk = segment.walk(segment.start(), segment.header.first_sequence);
        loop {
            let at = walk.offset;
            match walk.step()? {
                Step::End => return Ok(()),
                Step::Frame(frame) => {
                    report.batches += 1;
                    let whole = frame.records(|offset, record| {
                        self.check_record(segment, offset, record, report)
                    })?;
                    if !whole {
                        report.add_finding(
                            &segment.path,
                            at,
                            "a record does not match its checksum",
                        );
                    }
                }
                Step::Broken => {
                    report.add_finding(&segment.path, at, "a batch does not match its checksum");
                    for (offset, bytes) in walk.intact_records()? {
                        if let Some(record) = Record::decode(&segment.header.key, offset, &bytes) {
                            self.check_record(segment, offset, record, report)?;
                        }
                    }
                    if !walk.resynchronise()? {
                        return Ok(());
                    }
                }
            }
        }
    }

    /// Checks that a stored value is either the one that the index points to, or an older value of
    /// an indexed key.
    fn check_record(
        &self,
        segment: &Segment,
        offset: u64,
        record: Record<'_>,
        report: &mut CheckReport,
    ) -> Result<(), ReadError> {
        if record.kind != Kind::Put {
            return Ok(());
        }
        let found = match index::find(self.index.pages(), record.subject, record.key) {
            // The damaged page is reported once, by the index scan in `check`.
            Err(IndexError::Damaged) => return Ok(()),
            other => other.map_err(|error| self.index_error(error))?,
        };
        match found {
            None => report.add_finding(&segment.path, offset, "this key is missing from the index"),
            Some(item) if (item.segment, item.offset) < (segment.id(), offset) => {
                report.add_finding(
                    &segment.path,
                    offset,
                    "the index points to a stale location for this key",
                );
            }
            Some(item) if (item.segment, item.offset) == (segment.id(), offset) => {
                if item.deleted.is_none() && item.value_bytes == record.value.len() {
                    report.items += 1;
                }
            }
            Some(item) if item.first > segment.id() => {
                report.add_finding(
                    &segment.path,
                    offset,
                    "the index does not record that this segment holds the key",
                );
            }
            Some(_) => {}
        }
        Ok(())
    }
}
