//! Resumed audits, which start from the auditor's state at the end of the last month that passed.

use super::{Audit, AuditOutcome, PAYMENTS_PER_PASS, audit_while, stated_head};
use hundi_gateway_storage::journal::{JournalStore, StoreError};
use hundi_journal::audit::Auditor;
use hundi_journal::past::EventHistory;
use hundi_ledger::codec;
use hundi_ledger::id::{BankNumber, Hash, NetworkId};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use std::fs;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// The stored state, in the data directory. It is a cache: without it, an audit starts at event 1.
const FILE: &str = "audit-state";
/// Keys the file's checksum. Change it whenever the auditor's state or checks change.
const CONTEXT: &str = "hundi audit state 3";

/// Audits the events of `past` that follow the state stored in `dir`, and compares the journal hash
/// with `head`. Returns the outcome and the number of events that were not read again. Any finding
/// leads to a full audit, whose outcome counts: the state may be from before a restore.
///
/// # Errors
/// Fails if the events cannot be read.
pub fn audit_resumed(
    journal: &dyn JournalStore,
    (network, number): (NetworkId, BankNumber),
    (past, head): (&EventHistory, Hash),
    dir: &Path,
    wanted: &dyn Fn() -> bool,
) -> Result<(AuditOutcome, u64), StoreError> {
    let (path, bank) = (dir.join(FILE), Some((past.last(), head)));
    let auditor = load(&path).unwrap_or_else(|| Auditor::new(network, number));
    let skipped = auditor.events();
    let mut audit = Audit::new(auditor, bank, stated_head(journal, &network, number)?);
    let (mut month, mut closed) = (None, None);
    journal.read(skipped + 1, &mut |event| {
        let is_new_month = month.replace(month_of(event.at)).is_some_and(|it| Some(it) < month);
        if is_new_month || event.number.is_multiple_of(PAYMENTS_PER_PASS) {
            audit.auditor.close_period();
        }
        if is_new_month {
            closed = Some(codec::encode(&audit.auditor));
        }
        audit.auditor.recall(&event, past);
        wanted() && audit.feed(&event)
    })?;
    journal.sound()?;
    let outcome = audit.finish();
    if !outcome.ok() && wanted() {
        drop(fs::remove_file(path));
        return Ok((audit_while(journal, network, number, bank, wanted)?, 0));
    }
    if let Some(Err(error)) = closed.filter(|_| outcome.ok()).map(|state| save(&path, &state)) {
        tracing::warn!(%error, "cannot store the audit's state: the next audit takes longer");
    }
    Ok((outcome, skipped))
}

fn month_of(at: u64) -> (i16, i8) {
    let time = Timestamp::from_second(at.cast_signed()).unwrap_or_default();
    let time = TimeZone::UTC.to_datetime(time);
    (time.year(), time.month())
}

fn load(path: &Path) -> Option<Auditor> {
    let bytes = fs::read(path).ok()?;
    let (state, checksum) = bytes.split_last_chunk()?;
    (blake3::derive_key(CONTEXT, state) == *checksum).then(|| borsh::from_slice(state).ok())?
}

fn save(path: &Path, state: &[u8]) -> std::io::Result<()> {
    let mut file =
        fs::File::options().write(true).create(true).truncate(true).mode(0o600).open(path)?;
    file.write_all(state)?;
    file.write_all(&blake3::derive_key(CONTEXT, state))
}
