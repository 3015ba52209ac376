//! Journal verification. Runs `hundi_journal::audit` over the stored events and compares the
//! recomputed journal hash with that of the in-memory ledger. It also checks the hash in the bank's
//! latest periodic signed announcement (bulletin). Peers hold copies of that, so it exposes
//! rewritten history.

mod resume;

pub use resume::audit_resumed;

use hundi_gateway_storage::journal::{JournalStore, StoreError};
use hundi_gateway_types::dto::books::Audit as AuditResponse;
use hundi_journal::audit::{Auditor, Finding, Unverified};
use hundi_journal::event::{Change, Event};
use hundi_ledger::id::{BankNumber, Hash, NetworkId};
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Key;
use std::collections::{BTreeSet, VecDeque};
use std::num::NonZeroU64;
use std::panic::resume_unwind;
use std::sync::Arc;
use std::thread::{self, JoinHandle};

/// Batch size for signature verification. Larger batches are no faster per signature.
const SIGNATURE_BATCH: usize = 1_024;

/// Maximum number of payments tracked in one audit pass (about a third of a gigabyte). Longer
/// journals take several passes.
const PAYMENTS_PER_PASS: u64 = 4 << 20;

/// Result of a journal audit.
#[derive(Clone, Debug)]
pub struct AuditOutcome {
    /// Counts, totals and journal hash recomputed from the events.
    pub report: hundi_journal::audit::Report,
    /// Human-readable description of each violation found.
    pub findings: Vec<String>,
}

impl AuditOutcome {
    /// Returns whether the audit found no violations.
    pub fn ok(&self) -> bool {
        self.findings.is_empty()
    }

    /// Converts the result into its API response.
    pub fn told(self) -> AuditResponse {
        let sums = self.report.sums.iter().map(|(of, sum)| (of.code(), sum.to_string())).collect();
        AuditResponse {
            ok: self.ok(),
            findings: self.findings,
            events: self.report.events,
            transactions: self.report.transactions,
            entries: self.report.entries,
            settled: self.report.settled,
            erased: self.report.erased,
            sums,
            head: self.report.head.to_string(),
            resumed_after: 0,
        }
    }
}

/// Audits the stored journal. `bank` is the running bank's last event number and journal hash, to
/// compare against.
///
/// # Errors
/// Fails if the events cannot be read, for example because they are corrupt.
pub fn audit(
    journal: &dyn JournalStore,
    network: NetworkId,
    number: BankNumber,
    bank: Option<(u64, Hash)>,
) -> Result<AuditOutcome, StoreError> {
    audit_while(journal, network, number, bank, &|| true)
}

/// Audits the stored journal, stopping early once `wanted` returns false. The result of a cancelled
/// audit must be discarded.
pub fn audit_while(
    journal: &dyn JournalStore,
    network: NetworkId,
    number: BankNumber,
    bank: Option<(u64, Hash)>,
    wanted: &dyn Fn() -> bool,
) -> Result<AuditOutcome, StoreError> {
    let stated = stated_head(journal, &network, number)?;
    let events = bank.map_or(0, |(events, _)| events);
    let shares = NonZeroU64::MIN.saturating_add(events / PAYMENTS_PER_PASS);
    audit_shards(shares, |share| {
        let mut audit =
            Audit::new(Auditor::new(network, number).of_share(share, shares), bank, stated);
        journal.read(1, &mut |event| wanted() && audit.feed(&event))?;
        Ok(audit.finish())
    })
}

/// Runs one audit pass per shard of the payments and merges the findings.
fn audit_shards(
    shares: NonZeroU64,
    audit: impl Fn(u64) -> Result<AuditOutcome, StoreError>,
) -> Result<AuditOutcome, StoreError> {
    let mut all = audit(0)?;
    let mut found: BTreeSet<String> = all.findings.iter().cloned().collect();
    for share in 1..shares.get() {
        // Each pass audits a different shard of the payments but repeats the journal-wide checks,
        // so drop duplicate findings.
        let more =
            audit(share)?.findings.into_iter().filter(|finding| found.insert(finding.clone()));
        all.findings.extend(more);
    }
    Ok(all)
}

/// Reads the id of the bank's latest signed announcement (bulletin) and the journal hash in it.
///
/// # Errors
/// Fails if the journal cannot be read.
pub fn stated_head(
    journal: &dyn JournalStore,
    network: &NetworkId,
    number: BankNumber,
) -> Result<Option<BulletinHead>, StoreError> {
    let item = journal.record(&Key::Bulletin(number))?;
    Ok(match item.and_then(|item| Item::decode(network, &item).ok()) {
        Some(Item::Bulletin(bulletin)) => {
            Some(BulletinHead { bulletin: bulletin.id(), head: bulletin.journal_head })
        }
        _ => None,
    })
}

/// The journal hash that the bank published in its latest periodic signed announcement (bulletin).
#[derive(Clone, Copy, Debug)]
pub struct BulletinHead {
    /// Id of the signed announcement (bulletin) that contains the journal hash.
    pub bulletin: Hash,
    /// The journal hash just before the announcement was signed.
    pub head: Hash,
}

/// Builds a failed audit result that reports a journal read error as its finding.
pub fn unreadable(error: &StoreError, network: NetworkId, number: BankNumber) -> AuditOutcome {
    let mut audited = audit_events(&[], network, number, None, None);
    audited.findings.push(error.to_string());
    audited
}

/// Audits events that are already in memory.
pub fn audit_events(
    events: &[Event],
    network: NetworkId,
    number: BankNumber,
    bank: Option<(u64, Hash)>,
    stated: Option<BulletinHead>,
) -> AuditOutcome {
    let mut audit = Audit::new(Auditor::new(network, number), bank, stated);
    events.iter().all(|event| audit.feed(event));
    audit.finish()
}

/// Threads that verify signatures, which takes most of an audit's time.
#[derive(Default)]
struct Verifiers(VecDeque<JoinHandle<Vec<Finding>>>);

impl Verifiers {
    /// Starts verifying a batch of signatures, running at most one batch per core. Returns the
    /// findings of any batch that it had to wait for.
    fn submit(&mut self, unverified: Unverified) -> Vec<Finding> {
        let cores = thread::available_parallelism().map_or(1, usize::from);
        let mut found = Vec::new();
        if self.0.len() >= cores {
            found.extend(self.0.pop_front().into_iter().flat_map(finish));
        }
        let unverified = Arc::new(unverified);
        let given = Arc::clone(&unverified);
        match thread::Builder::new().name("audit".to_owned()).spawn(move || given.verify()) {
            Ok(thread) => self.0.push_back(thread),
            // If no thread can be spawned, verify on the current one.
            Err(_) => found.extend(unverified.verify()),
        }
        found
    }

    /// Waits for the remaining batches and returns their findings.
    fn finish(self) -> Vec<Finding> {
        self.0.into_iter().flat_map(finish).collect()
    }
}

fn finish(thread: JoinHandle<Vec<Finding>>) -> Vec<Finding> {
    thread.join().unwrap_or_else(|panic| resume_unwind(panic))
}

struct Audit {
    auditor: Auditor,
    verifiers: Verifiers,
    bank: Option<(u64, Hash)>,
    stated: Option<BulletinHead>,
    head: Hash,
    /// Audit finding, set if the journal hash that the bank last published differs from the one
    /// recomputed from the events.
    bulletin_mismatch: Option<String>,
}

impl Audit {
    fn new(auditor: Auditor, bank: Option<(u64, Hash)>, stated: Option<BulletinHead>) -> Self {
        let auditor = auditor.leaving_signatures();
        let verifiers = Verifiers::default();
        Self { head: auditor.head(), auditor, verifiers, bank, stated, bulletin_mismatch: None }
    }

    /// Audits the next event and returns whether to continue. Events committed after the audit
    /// began are excluded.
    fn feed(&mut self, event: &Event) -> bool {
        let until = self.bank.map_or(u64::MAX, |(until, _)| until);
        if event.number > until {
            return false;
        }
        if let (Change::BulletinSigned { id, epoch }, Some(stated)) = (&event.change, self.stated)
            && *id == stated.bulletin
            && self.head != stated.head
        {
            self.bulletin_mismatch = Some(format!(
                "journal hash mismatch at the bulletin of epoch {epoch}: the bulletin states {}, \
                 but the preceding events hash to {}",
                stated.head, self.head
            ));
        }
        self.auditor.feed(event);
        if let Some(unverified) = self.auditor.take_unverified(SIGNATURE_BATCH) {
            self.auditor.note(self.verifiers.submit(unverified));
        }
        self.head = self.auditor.head();
        event.number < until
    }

    fn finish(mut self) -> AuditOutcome {
        self.auditor.note(self.verifiers.finish());
        let report = self.auditor.finish();
        let mut findings: Vec<String> = report.findings.iter().map(ToString::to_string).collect();
        findings.extend(self.bulletin_mismatch);
        if let Some((events, head)) = self.bank
            && (report.events, report.head) != (events, head)
        {
            findings.push(format!(
                "the bank is at event {events} with journal hash {head}, its journal at {} with {}",
                report.events, report.head
            ));
        }
        AuditOutcome { report, findings }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_gateway_storage::fixtures::{BANK, NOW, Person, founding, keys, network};
    use hundi_journal::bank::{Bank, Profile};
    use hundi_journal::input::Input;
    use hundi_ledger::id::Signature;

    #[test]
    fn parallel_audit_detects_single_forged_signature() {
        let mut people = [1, 2].map(Person::new);
        let mut inputs = founding();
        inputs.extend(people.iter().flat_map(Person::joining));
        let [payer, payee] = &mut people;
        let items = (0..20).map(|_| payer.pay(payee, 1).item).collect();
        inputs.push(Input::Submit { items });
        let mut bank = Bank::new(network(), BANK, Profile::default()).unwrap();
        let decide = |input| bank.handle(u64::from(NOW), [5; 32], input, &keys()).unwrap().events;
        let mut events: Vec<Event> = inputs.into_iter().flat_map(decide).collect();
        let mut paid = events.iter_mut().filter_map(|event| match &mut event.change {
            Change::Paid { entry, header, .. } => Some((event.number, *entry, header)),
            _ => None,
        });
        let (number, entry, header) = paid.nth(10).unwrap();
        header.signature = Signature([9; 64]);

        let mut auditor = Auditor::new(network().id(), BANK).leaving_signatures();
        let mut verifiers = Verifiers::default();
        for event in &events {
            auditor.feed(event);
            if let Some(unverified) = auditor.take_unverified(3) {
                auditor.note(verifiers.submit(unverified));
            }
        }
        // The last two signatures do not fill a batch, so the auditor verifies them itself.
        auditor.note(verifiers.finish());
        assert_eq!(auditor.finish().findings, [Finding::BadEvidence(number, entry)]);

        // In a sharded audit every pass sees the gap in event numbers, but each finding is reported
        // once.
        let last = events.len() as u64 + 2;
        let change = Change::Operated;
        events.push(Event { number: last, at: u64::from(NOW), transactions: Vec::new(), change });
        let shares = NonZeroU64::new(3).unwrap();
        let audited = audit_shards(shares, |share| {
            let auditor = Auditor::new(network().id(), BANK).of_share(share, shares);
            let mut audit = Audit::new(auditor, None, None);
            events.iter().all(|event| audit.feed(event));
            Ok(audit.finish())
        });
        let mut found = audited.unwrap().findings;
        found.sort();
        let mut expected = [Finding::Numbering(last), Finding::BadEvidence(number, entry)]
            .map(|it| it.to_string());
        expected.sort();
        assert_eq!(found, expected);
    }
}
