//! Payments between members, in cash or by wallet.
//!
//! A record is never erased. It changes by revision, so copies also merge outside the document
//! ([`crate::former`]) and a wallet can report the same payment any number of times.

use crate::document::Document;
use crate::view::{Person, position};
use hundi_ledger::money::Amount;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

/// The state of a payment between members. Of two concurrent revisions, the later variant wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum State {
    /// The payment is signed offline or held for review. It counts towards balances, so that nobody
    /// pays twice.
    Pending,
    Paid,
    /// The payment failed, or was refunded or undone.
    Void,
    /// Removed from the balances, along with the bills that it settled, when the group was cleared.
    Cleared,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Settlement {
    pub(crate) id: String,
    pub(crate) from: String,
    /// The payee's member id, or empty for cash given to a bill's shop.
    pub(crate) to: String,
    pub(crate) minor: u64,
    pub(crate) is_cash: bool,
    /// The bill's id, if this pays one share of a bill.
    pub(crate) bill: Option<String>,
    pub(crate) at: u32,
    pub(crate) stamp: u32,
    /// The member who recorded the payment.
    pub(crate) by: String,
    /// Version vector: per member, the number of their records for this payer and payee that `by`
    /// had seen.
    pub(crate) seen: BTreeMap<String, u32>,
    pub(crate) revision: u32,
    pub(crate) state: State,
    /// Whether a member confirmed that this record is not a duplicate.
    pub(crate) is_separate: bool,
}

impl Settlement {
    pub(crate) fn row(&self) -> (String, String) {
        (format!("s/{}", self.id), json!(self).to_string())
    }

    pub(crate) fn is_valid(&self) -> bool {
        Amount::new(self.minor).is_ok() && self.id.len() <= 32
    }

    pub(crate) fn is_live(&self) -> bool {
        self.state <= State::Paid
    }

    pub(crate) fn precedence(&self) -> (bool, u32, State) {
        (self.state == State::Cleared, self.revision, self.state)
    }

    pub(crate) fn revised(self, state: State) -> Self {
        Self { revision: self.revision.saturating_add(1), state, ..self }
    }

    pub(crate) fn involves(&self, person: &Person) -> bool {
        person.has_id(&self.from) || person.has_id(&self.to)
    }

    pub(crate) fn parties(&self, people: &[Person]) -> [Option<usize>; 2] {
        [position(people, &self.from), position(people, &self.to)]
    }

    fn has_seen(&self, other: &Self) -> bool {
        self.by == other.by || self.seen.get(&other.by) > other.seen.get(&other.by)
    }
}

/// A settlement and the result of duplicate detection.
#[derive(Debug, Serialize)]
pub(crate) struct Payment {
    #[serde(flatten)]
    pub(crate) record: Settlement,
    pub(crate) counts: bool,
    /// Whether another member concurrently recorded a payment between the same two people.
    pub(crate) is_suspect: bool,
}

/// Flags concurrent cash records as possible duplicates. One with the same amount as another does
/// not count until a member confirms it. Wallet payments always count.
pub(crate) fn deduplicate(mut records: Vec<Settlement>, people: &[Person]) -> Vec<Payment> {
    records.retain(|it| it.state != State::Cleared);
    records.sort_by_key(|it| (it.is_cash, it.bill.is_none(), it.stamp));
    let mut payments: Vec<Payment> = Vec::new();
    // Each original record matches at most one duplicate per member.
    let mut absorbed = BTreeSet::new();
    for record in records {
        let may_repeat = record.is_cash && record.is_live() && !record.is_separate;
        let rivals = payments.iter().filter(|it| may_repeat && it.counts).map(|it| &it.record);
        let rivals: Vec<_> = rivals
            .filter(|it| !it.has_seen(&record) && !record.has_seen(it))
            .filter(|it| it.parties(people) == record.parties(people))
            .filter(|it| record.bill.is_none() || it.bill.is_none() || it.bill == record.bill)
            .collect();
        let is_copy = rivals.iter().any(|it| {
            it.minor == record.minor && absorbed.insert((it.id.clone(), record.by.clone()))
        });
        let is_suspect = !rivals.is_empty();
        payments.push(Payment { counts: record.is_live() && !is_copy, is_suspect, record });
    }
    payments
}

impl Document {
    pub(crate) fn settlement(&self, id: &str) -> Option<Settlement> {
        self.versions(&format!("s/{id}"))
            .filter_map(|it| serde_json::from_str::<Settlement>(&it.text).ok())
            .filter(|it| it.id == id && it.is_valid())
            .max_by_key(Settlement::precedence)
    }

    pub(crate) fn settlements(&self) -> Vec<Settlement> {
        self.scan_prefix("s/").filter_map(|(id, _)| self.settlement(id)).collect()
    }
}
