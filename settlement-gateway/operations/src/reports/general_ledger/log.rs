//! The days whose entries were sent to the core, as numbered and versioned records in the journal.
//!
//! There the first of two gateways wins, and a rebuild recovers them from the operations file. They
//! have no rows in the customer database, so they use a kind that the projection does not decode.

use super::days::Day;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::period::DateRange;
use hundi_gateway_service::posting::versioned;
use hundi_gateway_storage::journal::StoreError;
use hundi_journal::event::Change;
use hundi_journal::fact::{DATA_BYTES_MAX, Fact};
use hundi_journal::input::Input;
use hundi_journal::past::EventHistory;
use hundi_ledger::id::NetworkId;

/// The first kind above those of `recovery_records`. A day may exceed one record, so each version
/// lists the IDs of the records that hold its JSON.
const KIND: u16 = 0x100;

/// The newest version of a day. A day is added only once the one before it is posted.
#[derive(Clone, Debug)]
pub(super) struct Stored {
    /// Consecutive from 0, like `version`.
    pub(super) number: u64,
    pub(super) version: u64,
    pub(super) day: Day,
}

fn id(key: &[u8]) -> [u8; 16] {
    let hash = blake3::derive_key("hundi 2027 general ledger", key);
    std::array::from_fn(|at| hash[at])
}

fn version_id(number: u64, version: u64) -> [u8; 16] {
    id(&[number.to_be_bytes(), version.to_be_bytes()].concat())
}

/// Returns the first number in `low..high` for which `is_before` is false, or else `high`.
fn partition(mut low: u64, mut high: u64, is_before: impl Fn(u64) -> bool) -> u64 {
    while low < high {
        let middle = low + (high - low) / 2;
        if is_before(middle) { low = middle + 1 } else { high = middle }
    }
    low
}

/// Counts consecutive numbers from 0 in logarithmic time.
fn count(exists: impl Fn(u64) -> bool) -> u64 {
    let mut high = 1;
    while exists(high - 1) {
        high *= 2;
    }
    partition(high / 2, high - 1, exists)
}

struct Log {
    past: EventHistory,
    network: NetworkId,
}

impl Log {
    fn data(&self, id: [u8; 16]) -> Option<Vec<u8>> {
        let Change::Noted { fact } = self.past.record(&self.network, id)?.change else {
            return None;
        };
        (fact.kind == KIND).then_some(fact.data)
    }

    fn days(&self) -> u64 {
        count(|number| self.data(version_id(number, 0)).is_some())
    }

    fn newest(&self, number: u64) -> Result<Stored, StoreError> {
        let read = || {
            let versions = count(|it| self.data(version_id(number, it)).is_some());
            let version = versions.checked_sub(1)?;
            let ids = self.data(version_id(number, version))?;
            let parts = ids.chunks(16).map(|id| self.data(id.try_into().ok()?));
            let json = parts.collect::<Option<Vec<_>>>()?.concat();
            Some(Stored { number, version, day: serde_json::from_slice(&json).ok()? })
        };
        read().ok_or_else(|| StoreError::invalid_row("general ledger entry"))
    }
}

async fn with_log<T: Send + 'static>(
    app: &Service,
    read: impl FnOnce(&Log) -> Result<T, StoreError> + Send + 'static,
) -> Result<T, Problem> {
    let log = Log { past: app.bank.ask(|bank| bank.past().clone()).await?, network: app.network };
    app.with_journal(move |journal| {
        let found = read(&log);
        journal.sound().and(found)
    })
    .await
}

/// Returns the last day.
pub(super) async fn head(app: &Service) -> Result<Option<Stored>, Problem> {
    with_log(app, |log| log.days().checked_sub(1).map(|it| log.newest(it)).transpose()).await
}

/// Lists the days of a period, up to `last`.
pub(super) async fn in_period(
    app: &Service,
    period: DateRange,
    last: Option<&Day>,
) -> Result<Vec<Day>, Problem> {
    let Some(last) = last else { return Ok(Vec::new()) };
    let (from, to) = (period.from.to_string(), period.to.to_string().min(last.date.clone()));
    with_log(app, move |log| {
        let (days, mut found) = (log.days(), Vec::new());
        let first = partition(0, days, |it| log.newest(it).is_ok_and(|it| it.day.date < from));
        for number in first..days {
            let Stored { day, .. } = log.newest(number)?;
            if day.date > to {
                break;
            }
            found.push(day);
        }
        Ok(found)
    })
    .await
}

/// Appends a version, unless another gateway has written it first.
pub(super) async fn append(app: &Service, next: &Stored) -> Result<(), Problem> {
    let json = serde_json::to_vec(&next.day).map_err(Problem::internal)?;
    let (own, at_micros) = (version_id(next.number, next.version), app.clock.micros());
    let note = |id, data| Input::Note(Fact { id, at_micros, kind: KIND, data });
    let (mut inputs, mut ids) = (Vec::new(), Vec::new());
    for part in json.chunks(DATA_BYTES_MAX) {
        // With the time in its ID, a part that a rebuild has left behind blocks no later write.
        let part_id = id(&[&own[..], &at_micros.to_be_bytes(), &ids].concat());
        inputs.push(note(part_id, part.to_vec()));
        ids.extend(part_id);
    }
    inputs.push(note(own, ids));
    versioned::is_committed(app.bank.handle_unless_recorded(Some(own), inputs).await)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn count_finds_the_end_of_any_sequence() {
        for length in 0..70 {
            assert_eq!(count(|it| it < length), length);
        }
    }
}
