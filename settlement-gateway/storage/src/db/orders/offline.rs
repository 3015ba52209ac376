//! The offline payments and refunds of an order. Each version of the order carries at most one
//! [`Change`], and journal replay collects them into its [`History`].

use super::{ATTEMPTS, Attempt, Order, Payment, State, derive_id};
use crate::db::Database;
use crate::db::collections::Collection;
use crate::db::rows::SqlStatement;
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_types::base::id::{OperationId, OrderId};
use hundi_gateway_types::dto::offline_orders::OfflinePaymentStatus as Status;
use hundi_gateway_types::dto::orders::PaymentMethod;
use hundi_journal::fact::Fact;
use hundi_journal::input::part_of;
use hundi_ledger::id::RequestId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Order IDs, keyed by account and the 40-bit request ID that offline payments carry. On a
/// collision, the newer order wins.
const REQUESTS: Collection<OrderId> = Collection::of("order request");
/// Shop terminals, keyed by their public encryption (sealing) key.
pub const TERMINALS: Collection<Terminal> = Collection::of("terminal");
/// IDs of offline payments of orders that await a double-spend review.
pub const PENDING: Collection<[u8; 32]> = Collection::of_work("order pending entry");
/// Refunds of offline payments from the account, keyed by reference.
pub const REFUNDS: Collection<Refund> = Collection::of("order offline refund");

/// A change to an order's offline payments or refunds. It is stored in the journal, with the types
/// in it: only append variants, and do not change fields.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub enum Change {
    Entry(Entry),
    Refund(Refund),
    /// An intent to refund, recorded before the refund's transfer, which the journal may still
    /// reject.
    RefundIntent(Refund),
}

#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub struct Entry {
    pub id: [u8; 32],
    /// The payer's account.
    pub payer: [u8; 16],
    pub minor: u64,
    pub status: Status,
}

#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub struct Refund {
    /// The idempotency reference of the request.
    pub key: OperationId,
    pub entry: [u8; 32],
    pub payer: [u8; 16],
    pub minor: u64,
    pub kind: RefundKind,
}

#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub enum RefundKind {
    /// A refund of a specified amount.
    Amount,
    /// A refund of everything not yet refunded.
    Remainder,
    /// A refund of surplus money, which the merchant received but which did not pay the order.
    Surplus,
}

/// A shop terminal that receives offline payments of orders. It is stored in the journal, so that
/// it can be enrolled again if its enrolment grant is lost.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub struct Terminal {
    pub account: [u8; 16],
    pub sealing: [u8; 32],
}

impl Terminal {
    /// Type code of the journal's recovery record that describes a terminal.
    const FACT_KIND: u16 = 30;

    /// Decodes a terminal from a journal recovery record. Returns `None` for other record types.
    pub fn from_fact(fact: &Fact) -> Option<Self> {
        Self::try_from_slice(&fact.data).ok().filter(|_| fact.kind == Self::FACT_KIND)
    }
}

/// An order's offline payments and refunds, each oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct History {
    pub entries: Vec<Entry>,
    pub refunds: Vec<Refund>,
}

impl Refund {
    /// Returns the transfer's reference, which statements recognise as that of a refund.
    pub fn reference(&self) -> [u8; 16] {
        Self::reference_of(self.key)
    }

    /// Returns the reference of the refund with this idempotency key.
    pub fn reference_of(key: OperationId) -> [u8; 16] {
        part_of(&derive_id(&[b"offline refund", &key.0]), 0)
    }
}

impl History {
    #[must_use]
    pub fn with(mut self, change: Option<Change>) -> Self {
        match change {
            Some(Change::Entry(entry)) => {
                match self.entries.iter_mut().find(|it| it.id == entry.id) {
                    Some(known) => *known = entry,
                    None => self.entries.push(entry),
                }
            }
            Some(Change::Refund(refund)) => self.refunds.push(refund),
            Some(Change::RefundIntent(_)) | None => {}
        }
        self
    }

    /// Sums a payer's offline payments that have one of `statuses`, minus any surplus already
    /// refunded.
    pub fn total(&self, payer: [u8; 16], statuses: &[Status]) -> u64 {
        let paid =
            self.entries.iter().filter(|it| it.payer == payer && statuses.contains(&it.status));
        let paid = paid.map(|it| it.minor).fold(0, u64::saturating_add);
        let returned =
            self.refunds.iter().filter(|it| it.payer == payer && it.kind == RefundKind::Surplus);
        returned.map(|it| it.minor).fold(paid, u64::saturating_sub)
    }
}

impl State {
    pub fn accepts_offline(&self) -> bool {
        self.payment_methods.contains(&PaymentMethod::Offline)
    }

    /// Returns the request ID by which offline payments refer to this order. It is flagged to let
    /// wallets pay in several parts.
    pub fn request_id(&self) -> RequestId {
        let hash = derive_id(&[b"offline request", &self.id.0]);
        RequestId(std::array::from_fn(|at| hash[at])).in_parts()
    }

    /// Returns the payer's account, if the order's current payment was made offline.
    pub fn offline_payer(&self) -> Option<[u8; 16]> {
        self.live_payment().filter(|it| it.reference().is_none())?.payer
    }
}

impl Order {
    /// Lists the settled offline money that did not go towards paying the order: for each payer,
    /// their last payment and the surplus amount.
    pub fn surplus(&self) -> Vec<(Entry, u64)> {
        let settled = self.offline.entries.iter().filter(|it| it.status == Status::Succeeded);
        let last: BTreeMap<[u8; 16], Entry> = settled.map(|it| (it.payer, *it)).collect();
        let surplus = |entry: Entry| {
            let used = if self.state.offline_payer() == Some(entry.payer) {
                self.state.amount_minor
            } else {
                0
            };
            let minor = self.offline.total(entry.payer, &[Status::Succeeded]).saturating_sub(used);
            (minor > 0).then_some((entry, minor))
        };
        last.into_values().filter_map(surplus).collect()
    }

    pub fn surplus_of(&self, payer: [u8; 16]) -> u64 {
        self.surplus().iter().find(|(it, _)| it.payer == payer).map_or(0, |(_, minor)| *minor)
    }

    pub fn surplus_minor(&self) -> u64 {
        self.surplus().iter().map(|(_, minor)| *minor).fold(0, u64::saturating_add)
    }
}

fn request_key(account: &[u8; 16], request: RequestId) -> Vec<u8> {
    [&account[..], &request.0].concat()
}

/// Finds the order that an offline payment refers to.
pub fn order_of(
    db: &dyn Database,
    account: &[u8; 16],
    request: RequestId,
    entry: &[u8; 32],
) -> Result<Option<OrderId>, StoreError> {
    match ATTEMPTS.get(db, entry)? {
        Some(recorded) => Ok(Some(recorded.order)),
        None => REQUESTS.get(db, &request_key(account, request)),
    }
}

/// Lists the refunds of an offline payment, oldest first.
pub fn refunds_of(db: &dyn Database, entry: &[u8; 32]) -> Result<Vec<Refund>, StoreError> {
    let all = super::for_payment(db, entry)?.into_iter().flat_map(|it| it.offline.refunds);
    Ok(all.filter(|it| it.entry == *entry).collect())
}

/// Builds the index statements for a new version of an order.
pub(super) fn index_stmts(state: &State) -> Result<Vec<SqlStatement>, StoreError> {
    let link = |key: &[u8], entry, payer| {
        let payment = Payment::offline(entry, Some(payer));
        ATTEMPTS.adding(key, None, &Attempt { order: state.id, payment, released_minor: 0 })
    };
    Ok(match state.offline {
        Some(Change::Entry(Entry { id, payer, status: Status::Pending, .. })) => {
            vec![link(&id, id, payer)?, PENDING.adding(&id, None, &id)?]
        }
        Some(Change::Entry(Entry { id, payer, .. })) => {
            vec![link(&id, id, payer)?, PENDING.forgetting(&id)]
        }
        Some(Change::Refund(refund)) => {
            let key = refund.reference();
            vec![link(&key, refund.entry, refund.payer)?, REFUNDS.adding(&key, None, &refund)?]
        }
        None if state.version == 0 && state.accepts_offline() => {
            let key = request_key(&state.account, state.request_id());
            vec![REQUESTS.forgetting(&key), REQUESTS.adding(&key, None, &state.id)?]
        }
        Some(Change::RefundIntent(_)) | None => Vec::new(),
    })
}
