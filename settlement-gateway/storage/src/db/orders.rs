//! Storage of merchants' orders. Their [`State`] is derived from the journal. The merchant's free
//! text ([`Details`]) exists only in the database, and is erased with the merchant.

pub mod index;
pub mod offline;
pub mod payers;
pub mod project;

use super::Database;
use super::collections::Collection;
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_types::base::bounds::MEMO_CHARS_MAX;
use hundi_gateway_types::base::id::{OperationId, OrderId, PaymentLinkId};
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::base::text::one_line;
use hundi_gateway_types::dto::orders::{
    CaptureMethod, Failure, OrderDiscount, OrderItem, OrderQuestions, OrderStatus, PaymentMethod,
};
use hundi_journal::account::CustomerId;
use hundi_journal::fact::Fact;
use hundi_journal::hold::EscrowId;
use hundi_ledger::id::Hash;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

const ORDERS: Collection<Order> = Collection::of("order");
pub const DETAILS: Collection<Details> = Collection::of("order details");
/// Order IDs by idempotency key.
pub const KEYS: Collection<OrderId> = Collection::of("order key");
/// Payments of orders, keyed by escrow account, offline payment ID or offline refund, and indexed
/// by the payer's reference.
const ATTEMPTS: Collection<Attempt> = Collection::of("order attempt");

/// One version of an order. It is stored in the journal: do not change its fields or their order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct State {
    pub id: OrderId,
    /// Version number, starting at 0. The journal accepts each version of an order once.
    pub version: u32,
    /// The hash of the idempotency key that created the order.
    pub key: OperationId,
    /// The merchant's account.
    pub account: [u8; 16],
    pub currency: String,
    pub amount_minor: u64,
    pub capture_method: CaptureMethod,
    pub payment_methods: Vec<PaymentMethod>,
    pub till: Option<[u8; 16]>,
    pub payment_link: Option<PaymentLinkId>,
    pub created_micros: u64,
    pub changed_micros: u64,
    pub expires_at: u64,
    /// The order's status. It remains `Paid` after refunds: see [`Order::status`].
    pub status: OrderStatus,
    /// The order's current payment, or the payment that was returned to its payer in this version.
    pub payment: Option<Payment>,
    pub failure: Option<Failure>,
    /// The reference of the last declined payment attempt, so that its retries emit no further feed
    /// events.
    pub refused: Option<OperationId>,
    pub captured_minor: u64,
    pub paid_at: Option<u64>,
    pub refunded_offline_minor: u64,
    /// The offline payment or refund that this version records.
    pub offline: Option<offline::Change>,
}

#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub struct Payment {
    pub source: Source,
    /// The payer's account. `None` for an offline payer at another bank.
    pub payer: Option<[u8; 16]>,
    pub method: PaymentMethod,
    /// Whether the payment was held for risk review, and has not been cleared.
    pub needs_review: bool,
}

#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub enum Source {
    Hold { reference: [u8; 16], deadline: u64 },
    Offline { entry: [u8; 32] },
}

/// The free text that a merchant entered for an order, such as its reference and description.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Details {
    /// The hash of the creating request. `None` if the details were lost.
    pub fingerprint: Option<[u8; 16]>,
    pub reference: Option<String>,
    pub description: Option<String>,
    pub items: Vec<OrderItem>,
    pub discount: Option<OrderDiscount>,
    pub questions: Option<OrderQuestions>,
    pub metadata: BTreeMap<String, String>,
    pub success_url: Option<String>,
    pub cancel_url: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    pub state: State,
    /// The amount of each online refund, by its index.
    pub refunds: BTreeMap<u8, u64>,
    pub offline: offline::History,
    /// Whether any version has been `Expired`. A late offline payment that fails reopens the order.
    #[serde(default)]
    pub has_expired: bool,
    #[serde(skip)]
    pub details: Details,
}

/// A payment towards an order, even if it was later returned to the payer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    pub order: OrderId,
    pub payment: Payment,
    /// The amount that returned to the payer without being captured.
    released_minor: u64,
}

impl State {
    /// The kind of the recovery record that holds a state.
    const FACT_KIND: u16 = 28;

    pub fn from_fact(fact: &Fact) -> Option<Self> {
        (fact.kind == Self::FACT_KIND).then(|| Self::try_from_slice(&fact.data).ok())?
    }

    /// Returns the next version, for the caller to change.
    pub fn next(&self, now_micros: u64) -> Self {
        Self {
            version: self.version.saturating_add(1),
            changed_micros: now_micros.max(self.changed_micros.saturating_add(1)),
            payment: self.live_payment(),
            offline: None,
            ..self.clone()
        }
    }

    /// Returns the ID of this version's journal record.
    pub fn record_id(&self) -> [u8; 16] {
        derive_id(&[b"version", &self.id.0, &self.version.to_be_bytes()])
    }

    /// Returns the order's payment, unless it was returned to the payer without being captured.
    pub fn live_payment(&self) -> Option<Payment> {
        self.payment.filter(|_| self.is_pending() || self.status == OrderStatus::Paid)
    }

    /// Whether a payment has been made that the merchant has not yet received.
    pub fn is_pending(&self) -> bool {
        matches!(self.status, OrderStatus::Processing | OrderStatus::Authorized)
    }

    /// Returns the escrow account of the order's current payment, if that was made online.
    pub fn escrow(&self) -> Option<EscrowId> {
        Some(EscrowId::new(&self.live_payment()?.reference()?, 0))
    }

    /// Returns the time, by the ledger's deadline clock, at which the order changes state
    /// automatically, as by expiring.
    pub fn due_at(&self) -> Option<u64> {
        match (self.status, self.payment.map(|it| it.source)) {
            (OrderStatus::Open, _) => Some(self.expires_at),
            (OrderStatus::Authorized, _) if self.capture_method == CaptureMethod::Automatic => {
                Some(0)
            }
            (_, Some(Source::Hold { deadline, .. })) if self.is_pending() => Some(deadline),
            _ => None,
        }
    }
}

impl Payment {
    pub fn offline(entry: [u8; 32], payer: Option<[u8; 16]>) -> Self {
        let source = Source::Offline { entry };
        Self { source, payer, method: PaymentMethod::Offline, needs_review: false }
    }

    /// Returns the ID by which both parties know the payment.
    pub fn id(&self) -> String {
        match self.source {
            Source::Hold { reference, .. } => PaymentId(reference).to_string(),
            Source::Offline { entry } => Hash(entry).to_string(),
        }
    }

    /// Returns the payer's reference for the payment, or `None` if it was made offline.
    pub fn reference(&self) -> Option<[u8; 16]> {
        if let Source::Hold { reference, .. } = self.source { Some(reference) } else { None }
    }
}

impl Order {
    pub fn refunded_minor(&self) -> u64 {
        self.refunds.values().copied().fold(self.state.refunded_offline_minor, u64::saturating_add)
    }

    pub fn status(&self) -> OrderStatus {
        match self.refunded_minor() {
            0 => self.state.status,
            refunded if refunded < self.state.captured_minor => OrderStatus::PartiallyRefunded,
            _ => OrderStatus::Refunded,
        }
    }

    /// Returns the memo shown on the payer's and the merchant's statements.
    pub fn memo(&self) -> String {
        let Details { reference, description, .. } = &self.details;
        let parts: Vec<&str> = reference.iter().chain(description).map(String::as_str).collect();
        if parts.is_empty() {
            return format!("Order {}", self.state.id);
        }
        one_line(&parts.join(": ")).chars().take(MEMO_CHARS_MAX).collect()
    }
}

pub fn derive_id(parts: &[&[u8]]) -> [u8; 16] {
    let hash = blake3::derive_key("hundi 2026 order", &parts.concat());
    std::array::from_fn(|at| hash[at])
}

/// Reads an order, as of the last journal event applied to the database.
pub fn find(db: &dyn Database, id: &OrderId) -> Result<Option<Order>, StoreError> {
    let Some(order) = ORDERS.get(db, &id.0)? else { return Ok(None) };
    Ok(Some(Order { details: DETAILS.get(db, &id.0)?.unwrap_or_default(), ..order }))
}

/// Finds a payment towards an order by its escrow account or its offline payment ID.
pub fn attempt(db: &dyn Database, key: &[u8]) -> Result<Option<Attempt>, StoreError> {
    ATTEMPTS.get(db, key)
}

/// Finds an order by the escrow account or offline payment ID of one of its payments.
pub fn for_payment(db: &dyn Database, key: &[u8]) -> Result<Option<Order>, StoreError> {
    attempt(db, key)?.map_or(Ok(None), |it| find(db, &it.order))
}

/// Lists the payer and reference of every online payment into a shop's orders, even if it was
/// returned. Reads all payments, unless the shop has no orders.
pub(super) fn online_payments(
    db: &dyn Database,
    shop: &CustomerId,
) -> Result<Vec<(CustomerId, [u8; 16])>, StoreError> {
    let orders = BTreeSet::from_iter(DETAILS.ids(db, &shop.0)?);
    let all = if orders.is_empty() { Vec::new() } else { ATTEMPTS.all(db)? };
    let own = all.into_iter().filter(|it| orders.contains(&it.order.0[..]));
    Ok(own.filter_map(|it| it.payment.payer.map(CustomerId).zip(it.payment.reference())).collect())
}

/// Returns the uncaptured amounts of orders' payments and external payments. They no longer count
/// against daily limits.
pub(crate) fn released(
    db: &dyn Database,
    references: &[[u8; 16]],
) -> Result<BTreeMap<[u8; 16], u64>, StoreError> {
    let attempts = ATTEMPTS.about_any(db, references)?.into_iter();
    let orders = attempts.filter_map(|it| Some((it.payment.reference()?, it.released_minor)));
    Ok(orders.chain(super::external::released(db, references)?).collect())
}
