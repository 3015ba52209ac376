//! Recovery records: format 2 events without number and timestamp, as stored in the operations file
//! and the accounts file.

use crate::books::account::{Account, CustomerId};
use crate::books::general;
use crate::books::transaction::{Key, Transaction};
use crate::fact::Fact;
use crate::hold::EscrowId;
use crate::limits::{EVENT_BYTES_MAX, TRANSACTIONS_PER_EVENT_MAX};
use crate::past::{EventHistory, Topic};
use crate::state::event::{Change, Event};
use alloc::vec::Vec;
use hundi_ledger::codec;
use hundi_ledger::id::{BankNumber, NetworkId};

/// An exported event, which rebuilding the journal replays unchanged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    id: [u8; 16],
    pub(crate) transactions: Vec<Transaction>,
    pub(crate) change: Change,
}

impl Record {
    /// Returns the recovery record of an event, or `None` if the event needs none.
    pub fn of(event: &Event) -> Option<Self> {
        Some(Self {
            id: event.record_id()?,
            transactions: event.transactions.clone(),
            change: event.change.clone(),
        })
    }

    /// See [`Event::record_id`].
    pub fn id(&self) -> [u8; 16] {
        self.id
    }

    /// The postings.
    pub fn transactions(&self) -> &[Transaction] {
        &self.transactions
    }

    /// Returns the security state (such as a key revocation) that the record carries, if any.
    pub fn fact(&self) -> Option<&Fact> {
        if let Change::Noted { fact } = &self.change { Some(fact) } else { None }
    }

    /// Lists the customer accounts that must exist before the record is replayed.
    pub fn accounts(&self) -> impl Iterator<Item = CustomerId> + '_ {
        let opened =
            if let Change::HoldOpened { hold, .. } = &self.change { Some(hold) } else { None };
        let postings = self.transactions.iter().flat_map(Transaction::postings);
        let posted = postings
            .filter_map(|it| if let Account::Customer(id) = it.account { Some(id) } else { None });
        posted
            .chain(opened.into_iter().flat_map(|it| it.terms.parties()))
            .filter(|it| EscrowId::of(it).is_none() && general::code(it).is_none())
    }

    /// Serialises the record and appends a checksum.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = codec::encode(&(&self.transactions, &self.change));
        bytes.extend(derive_id("checksum", &bytes));
        bytes
    }

    /// Parses a stored record. Returns `None` if it is damaged or of a later format.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let (bytes, _) = bytes
            .split_last_chunk()
            .filter(|(bytes, sum)| derive_id("checksum", bytes) == **sum)?;
        let (transactions, change) = codec::decode(bytes, EVENT_BYTES_MAX).ok()?;
        Self::of(&Event { number: 0, at: 0, transactions, change })
            .filter(|it| it.transactions.len() <= TRANSACTIONS_PER_EVENT_MAX)
    }
}

impl Event {
    /// Returns the stable id of a hold event, refund or [`Fact`]. Unlike the event's number, it
    /// survives rebuilding the journal.
    pub fn record_id(&self) -> Option<[u8; 16]> {
        Some(match &self.change {
            Change::HoldOpened { hold, .. } => opening_id(hold.terms.pot()),
            Change::HoldMoved { .. } => match self.transactions.first()?.key() {
                Key::Operation(reference) => derive_id("hold moved", &reference),
                _ => return None,
            },
            Change::HoldEnded { pot, .. } => derive_id("hold ended", &pot.account().0),
            Change::RefundPosted { refund } => refund.key,
            Change::Noted { fact } if !fact.is_derived() => fact.id,
            _ => return None,
        })
    }
}

impl EventHistory {
    /// The event with this [`Event::record_id`].
    pub fn record(&self, network: &NetworkId, id: [u8; 16]) -> Option<Event> {
        self.about(network, &Topic::Record(id), u64::MAX, 1).pop()
    }

    /// The encoded clearing with this debtor, creditor and number. One that was archived before
    /// journal format 7 may not be found.
    pub fn clearing(
        &self,
        network: &NetworkId,
        banks: [BankNumber; 2],
        number: u32,
    ) -> Option<Vec<u8>> {
        match self.record(network, clearing_id(banks, number))?.change {
            Change::ClearingGiven { record } | Change::ClearingTaken { record } => Some(record),
            _ => None,
        }
    }
}

pub(crate) fn clearing_id(banks: [BankNumber; 2], number: u32) -> [u8; 16] {
    derive_id("clearing", &codec::encode(&(banks, number)))
}

pub(crate) fn opening_id(pot: EscrowId) -> [u8; 16] {
    derive_id("hold opened", &pot.account().0)
}

/// Returns the id by which a voucher batch's opening event can be found from the batch number.
pub(crate) fn sheet_id(number: u32) -> [u8; 16] {
    derive_id("sheet", &number.to_be_bytes())
}

pub(crate) fn derive_id(label: &str, key: &[u8]) -> [u8; 16] {
    let hash = blake3::Hasher::new_derive_key("hundi v2 journal record")
        .update(label.as_bytes())
        .update(&[0])
        .update(key)
        .finalize();
    core::array::from_fn(|at| hash.as_bytes()[at])
}
