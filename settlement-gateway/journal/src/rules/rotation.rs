//! Signs records again under the current keys. Devices keep a bank's newest
//! certificates only, and drop every record under one that is evicted or retired. Enrolments,
//! freezes and idle devices' checkpoints would otherwise tie the bank to its first keys.

use crate::bank::Bank;
use crate::fact::REPUBLISHED;
use crate::input::Keys;
use crate::output::Outputs;
use crate::refusal::HandleError;
use crate::state::event::Change;
use crate::work::Work;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use hundi_ledger::id::{Hash, NetworkId, PublicKey, Serial};
use hundi_ledger::limits::CERTIFICATES_PER_BANK_MAX;
use hundi_ledger::record::freeze::Freeze;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::{Signed, id_of};
use hundi_ledger::replica::Key;

/// A certificate with this many successors is halfway to its eviction.
pub const AGED_AFTER: u16 = CERTIFICATES_PER_BANK_MAX as u16 / 2;

/// The lowest of this many higher ids is taken, which leaves room above it for later rotations.
const CANDIDATES: usize = 16;
/// Bounds the search for them to under a second. Without one, nodes take the new enrolment once the
/// old one's certificate is evicted.
const ATTEMPTS_MAX: u32 = 1 << 20;

/// Tells which signed records must be replaced, from [`Bank::stale_records`].
#[derive(Clone, Debug)]
pub struct StaleRecords {
    valid: BTreeSet<u16>,
    newest: u16,
    issue: u16,
    settle: u16,
}

impl StaleRecords {
    /// Whether devices refuse the record, or it would outlast its certificate.
    pub fn contains(&self, item: &Item) -> bool {
        let is_aged = |number: u16, current| {
            number < current && self.newest.saturating_sub(number) >= AGED_AFTER
        };
        match item {
            _ if self.is_void(item) => true,
            Item::Grant(it) => {
                it.serial == Serial::ENROLMENT && is_aged(it.certificate, self.issue)
            }
            Item::Checkpoint(it) => is_aged(it.certificate, self.settle),
            _ => false,
        }
    }

    fn is_void(&self, item: &Item) -> bool {
        let number = match item {
            Item::Grant(it) => it.certificate,
            Item::Freeze(it) => it.certificate,
            Item::Checkpoint(it) => it.certificate,
            _ => return false,
        };
        self.is_void_under(number)
    }

    /// Whether a certificate is retired or evicted, so that nothing under it verifies.
    pub fn is_void_under(&self, certificate: u16) -> bool {
        !self.valid.contains(&certificate)
    }
}

impl Change {
    /// The key and id of the record that this change published again after a key rotation.
    pub fn republished(&self) -> Option<(Key, Hash)> {
        let Change::Noted { fact } = self else { return None };
        fact.read(REPUBLISHED)
    }
}

impl Bank {
    /// Returns the test for stale records, or `None` if there can be none that `keys` could replace.
    pub fn stale_records(&self, keys: &Keys) -> Option<StaleRecords> {
        let valid = self.trust.of(self.number()).filter(|it| !it.is_retired());
        let valid = BTreeSet::from_iter(valid.map(|it| it.number));
        let (newest, issue, settle) =
            (*valid.last()?, keys.issue_certificate, keys.settle_certificate);
        let has_any = newest > AGED_AFTER || valid.len() < newest.into();
        let can_sign = valid.contains(&issue) && valid.contains(&settle);
        (has_any && can_sign).then_some(StaleRecords { valid, newest, issue, settle })
    }

    /// The keys of a device's signed records, in the order for [`Bank::sign_again`]: nodes need the
    /// enrolment first, and must hear of a freeze before they get spending grants.
    pub fn record_keys(&self, key: &PublicKey) -> Vec<Key> {
        let author = self.state.author_id(*key);
        let grants = self.authors().get(key).into_iter().flat_map(|it| it.grants.keys());
        let mut grants = grants.map(|serial| Key::Grant(author, *serial));
        let first = grants.next().into_iter().chain([Key::Freeze(author), Key::Proof(author)]);
        first.chain(grants).chain([Key::Checkpoint(author)]).collect()
    }

    /// Replaces the stale ones among one device's stored `records`, on unchanged terms. Signs only
    /// what the journal confirms. A new checkpoint becomes due.
    ///
    /// # Errors
    /// If the bank is halted.
    pub fn sign_again(
        &mut self,
        now: u64,
        records: Vec<Item>,
        keys: &Keys,
    ) -> Result<Outputs, HandleError> {
        self.require_running()?;
        let Some(stale) = self.stale_records(keys) else { return Ok(Outputs::default()) };
        // Nothing here needs to be unpredictable.
        self.transact(now, self.journal_head().0, keys, |work| {
            work.sign_again(&stale, records);
            Ok(())
        })
    }
}

impl Work<'_> {
    fn sign_again(&mut self, stale: &StaleRecords, records: Vec<Item>) {
        // Together with a device's last grant, nodes drop all its other records.
        let was_dropped =
            records.iter().any(|it| matches!(it, Item::Grant(_)) && stale.is_void(it));
        for item in records {
            let (is_stale, is_void) = (stale.contains(&item), stale.is_void(&item));
            let item = match item {
                Item::Grant(old) if is_stale && self.bank.has_issued(&old) => {
                    Item::Grant(self.grant_again(&old, is_void))
                }
                Item::Freeze(old) if is_stale && self.bank.has_frozen(&old) => {
                    let freeze = Freeze { certificate: self.keys.issue_certificate, ..*old };
                    Item::Freeze(self.sign(freeze, &*self.keys.issue))
                }
                Item::Freeze(ref it) if was_dropped && self.bank.has_frozen(it) => item,
                Item::Proof(_) | Item::Checkpoint(_) if is_stale || was_dropped => item,
                _ => continue,
            };
            self.record_derived(REPUBLISHED, &(Key::of(&item), item.id()), Vec::new());
            if !matches!(item, Item::Checkpoint(_)) {
                self.publish(&item);
            }
        }
    }

    fn grant_again(&self, old: &Signed<Grant>, is_void: bool) -> Signed<Grant> {
        let mut grant = Grant { certificate: self.keys.issue_certificate, ..Grant::clone(old) };
        grant.display_name.take_if(|_| old.is_named());
        if !is_void {
            grant.not_before = outrank(&self.bank.network.id(), grant.clone(), old.id());
        }
        self.sign(grant, &*self.keys.issue)
    }
}

/// Returns a start, in January 1970, that gives an enrolment a higher id than `old`. Of two grants
/// with one serial number, nodes of every release keep the one with the higher id.
fn outrank(network: &NetworkId, mut enrolment: Grant, old: Hash) -> u32 {
    let ids = (0..ATTEMPTS_MAX).map(|start| {
        enrolment.not_before = start;
        (id_of(network, &enrolment), start)
    });
    ids.filter(|(id, _)| *id > old).take(CANDIDATES).min().map_or(0, |(_, start)| start)
}
