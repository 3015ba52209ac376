//! Storage of payments through external providers (rails). Their state is derived from the journal;
//! their details and quotes hold personal data, and exist only here.

pub mod bookings;
pub mod cases;
pub mod queue;
pub mod readings;
pub mod step_lines;

use super::Database;
use super::collections::Collection;
use super::feed::Notice;
use super::rows::SqlStatement;
use crate::journal::StoreError;
use bookings::{BOOKINGS, Booked};
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_types::base::house::{is_savings, settlement_reference};
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_gateway_types::base::interbank;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::external::{Kind, Reason, Status};
use hundi_journal::account::CustomerId;
use hundi_journal::event::Event;
use hundi_journal::hold::EscrowId;
use hundi_journal::input::{PARTS_MAX, is_part};
use hundi_ledger::codec;
use hundi_ledger::id::BankNumber;
use hundi_rails::{Destination, Money};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// External payment states, keyed by ID. The ID is also the secondary key, so that several can be
/// read in one query.
pub const PAYMENTS: Collection<State> = Collection::of("external payment");
/// Personal details of external payments, keyed by [`State::details_key`].
pub const DETAILS: Collection<Details> = Collection::of("external details");
/// Index of all external payments, keyed by [`State::position`], with their account as the
/// secondary key.
pub const INDEX: Collection<ExternalPaymentId> = Collection::of("external index");
/// Index of the external payments under review, keyed like `INDEX`.
pub const REVIEWS: Collection<ExternalPaymentId> = Collection::of("external review");
/// IDs of currency-converted payments within this bank, keyed by the reference of their second
/// posting (exchange account to payee).
const SECOND_LEGS: Collection<ExternalPaymentId> = Collection::of("exchange leg");
/// The sending bank's ID of each payment from a member, keyed by its ID at this bank. The sender's ID
/// is also the secondary key.
const SENDER_IDS: Collection<[u8; 16]> = Collection::of("member payment id");
/// Price quotes. A quote's ID begins with its expiry time, so that old ones can be deleted by
/// range.
pub const QUOTES: Collection<Quote> = Collection::of("quote");

/// One version of an external payment's state. It is stored in the journal, so it contains no
/// personal data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct State {
    pub id: ExternalPaymentId,
    pub version: u32,
    /// The ID of the quote. A collection has its own ID here, and a refund that of its payment.
    pub quote: [u8; 16],
    pub created_micros: u64,
    pub changed_micros: u64,
    pub status: Status,
    pub reason: Option<Reason>,
    pub terms: Terms,
    /// The providers to try in order: the quoted one, then the fallbacks that the payer has
    /// allowed.
    pub routes: Vec<Route>,
    /// Index into `routes` of the provider in use.
    pub current: u8,
    /// For a deposit, the Unix time at which its checkout page expires.
    pub expires_at: Option<u64>,
}

/// The terms of an external payment that are the same for every provider (rail).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Terms {
    pub kind: Kind,
    pub account: [u8; 16],
    /// The account's currency.
    pub currency: String,
    /// The amount without fees, in the account's currency.
    pub amount_minor: u64,
    /// The amount at the mid rate, without the exchange mark-up.
    pub cost_minor: u64,
    pub receive_currency: String,
    pub receive_minor: u64,
    pub rate: Option<String>,
    /// The payee's account, if the payee is a customer of this bank.
    pub payee: Option<[u8; 16]>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Route {
    pub rail: String,
    pub reference: String,
    /// The amount with this rail's fee, in the account's currency.
    pub total_minor: u64,
    /// The number of submissions that may have reached the provider. It is incremented and
    /// persisted before each one.
    pub sends: u8,
    pub failure: Option<Reason>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Details {
    /// The payment's destination at each provider, in the order of its routes.
    pub destinations: Vec<Destination>,
    pub to_name: String,
    pub to_detail: String,
    pub memo: Option<String>,
    /// The request's `allow_fallback`, to recognise retries. Earlier releases did not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub allow_fallback: Option<bool>,
    pub checkout_url: Option<String>,
    /// The provider's latest answer.
    pub provider_message: Option<String>,
    /// The providers' distinct refusals and errors, oldest first. Later answers do not replace them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub provider_errors: Vec<String>,
    /// Whether the core has reported this savings transfer as pending. If it later has no record,
    /// somebody has deleted it there.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_reached_core: bool,
}

impl Details {
    const ERRORS_MAX: usize = 8;

    /// Adds a provider's refusal or error. Returns false if it is known, or there are too many.
    pub fn add_error(&mut self, error: String) -> bool {
        let errors = &mut self.provider_errors;
        let is_new = errors.len() < Self::ERRORS_MAX && !errors.contains(&error);
        errors.extend(is_new.then_some(error));
        is_new
    }

    /// Returns the providers' refusals and errors, followed by the latest answer.
    pub fn provider_words(&self) -> Option<String> {
        let mut all = Vec::from_iter(self.provider_errors.iter().map(String::as_str));
        if let Some(latest) = self.provider_message.as_deref()
            && !all.iter().any(|it| it.ends_with(latest))
        {
            all.push(latest);
        }
        (!all.is_empty()).then(|| all.join("; "))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Quote {
    pub created_at: u64,
    pub expires_at: u64,
    pub terms: Terms,
    pub routes: Vec<Route>,
    pub details: Details,
    /// The ID of the payment that has used this quote, if any.
    pub used_by: Option<ExternalPaymentId>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bill: Option<Bill>,
    /// The bill number in a code of this bank, which its merchant reads as the default memo.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bill_number: Option<String>,
}

/// A quoted merchant code that is for one payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bill {
    /// The hash of the bill's identity.
    pub key: [u8; 32],
    /// The number of the bill's earlier payments that the customer has chosen to ignore.
    pub since: u64,
    /// Whether other customers' payments count too.
    pub is_shared: bool,
}

impl Route {
    /// Builds a payment's only route, whose first submission is counted.
    pub fn first(rail: String, reference: String, total_minor: u64) -> Self {
        Self { rail, reference, total_minor, sends: 1, failure: None }
    }
}

impl Terms {
    /// Builds the terms of a payment through a rail, in the account's own currency.
    pub fn unconverted(kind: Kind, account: CustomerId, (currency, minor): (String, u64)) -> Self {
        Self {
            kind,
            account: account.0,
            receive_currency: currency.clone(),
            currency,
            amount_minor: minor,
            cost_minor: minor,
            receive_minor: minor,
            rate: None,
            payee: None,
        }
    }

    pub fn is_converted(&self) -> bool {
        self.currency != self.receive_currency
    }
}

impl State {
    /// Builds the first version of a payment that has arrived through a rail.
    pub fn collection(
        id: ExternalPaymentId,
        account: CustomerId,
        amount: &Money,
        (rail, reference): (String, String),
        now_micros: u64,
    ) -> Self {
        Self {
            id,
            version: 0,
            quote: id.0,
            created_micros: now_micros,
            changed_micros: now_micros,
            status: Status::Pending,
            reason: None,
            terms: Terms::unconverted(
                Kind::Collection,
                account,
                (amount.currency.clone(), amount.minor),
            ),
            routes: vec![Route::first(rail, reference, amount.minor)],
            current: 0,
            expires_at: None,
        }
    }

    /// Returns the member bank that the payment is to or from, if any.
    pub fn member(&self) -> Option<BankNumber> {
        interbank::member(&self.route().rail, &self.route().reference)
    }

    /// Whether the payment came from a member bank. This bank's outcome is then final.
    pub fn is_from_member(&self) -> bool {
        self.terms.kind.is_inbound() && self.member().is_some()
    }

    /// Whether this is a transfer from or to the account's linked savings account.
    pub fn is_savings(&self) -> bool {
        is_savings(&self.id.0)
    }

    pub fn record_id(&self) -> [u8; 16] {
        let key = codec::encode(&(self.id, self.version));
        let hash = blake3::derive_key("hundi 2026 external payment version", &key);
        std::array::from_fn(|at| hash[at])
    }

    /// Returns a copy with the next version number, for the caller to modify.
    pub fn next(&self, now_micros: u64) -> Self {
        let changed_micros = now_micros.max(self.changed_micros.saturating_add(1));
        Self { version: self.version.saturating_add(1), changed_micros, ..self.clone() }
    }

    pub fn route(&self) -> &Route {
        &self.routes[usize::from(self.current)]
    }

    pub fn route_mut(&mut self) -> &mut Route {
        &mut self.routes[usize::from(self.current)]
    }

    pub fn fallbacks(&self) -> &[Route] {
        &self.routes[usize::from(self.current) + 1..]
    }

    /// Returns the amount held until the payment's outcome is known: the largest total of any
    /// provider, in minor units.
    pub fn held_minor(&self) -> u64 {
        self.routes.iter().map(|it| it.total_minor).max().unwrap_or_default()
    }

    /// Returns the amount that the provider pays out or collects.
    pub fn rail_amount(&self) -> Money {
        let Terms { kind, receive_currency, receive_minor, .. } = &self.terms;
        let minor = if kind.is_inbound() { self.route().total_minor } else { *receive_minor };
        Money { currency: receive_currency.clone(), minor }
    }

    pub fn settlement_reference(&self) -> [u8; 16] {
        settlement_reference(&self.id.0, self.created_micros)
    }

    /// Returns the reference of the payee's credit, if this type of payment has a payee at this bank
    /// who cannot refund it by an ordinary transfer.
    pub fn refundable_credit(&self) -> Option<[u8; 16]> {
        match self.terms.kind {
            Kind::Collection if self.refund_of().is_none() => Some(self.id.0),
            Kind::Qr if self.terms.payee.is_some() && self.terms.is_converted() => {
                Some(self.settlement_reference())
            }
            _ => None,
        }
    }

    /// Returns the ID of the payment that this one refunds, if any: a collection, or a payment to a
    /// member bank.
    pub fn refund_of(&self) -> Option<ExternalPaymentId> {
        is_part(&self.id.0).then_some(ExternalPaymentId(self.quote))
    }

    pub fn escrow(&self) -> EscrowId {
        EscrowId::new(&self.id.0, 0)
    }

    /// Returns the key of the payment's details. It includes the quote ID, so that a racing request
    /// with the same idempotency key and another quote cannot redirect the payment.
    pub fn details_key(&self) -> Vec<u8> {
        [self.id.0, self.quote].concat()
    }

    pub fn position(&self) -> Vec<u8> {
        [&self.created_micros.to_be_bytes()[..], &self.id.0].concat()
    }
}

/// Builds the statements that store a new version of an external payment, and emit a feed event if
/// its status changed.
pub fn version_stmts(
    db: &dyn Database,
    event: &Event,
    state: &State,
) -> Result<Vec<SqlStatement>, StoreError> {
    let (id, account, position) = (state.id, Some(state.terms.account), state.position());
    let stored = PAYMENTS.get(db, &id.0)?;
    let mut all = vec![PAYMENTS.forgetting(&id.0), PAYMENTS.adding(&id.0, Some(id.0), state)?];
    if let Some(old) = stored.as_ref().map(State::position) {
        all.extend([INDEX.forgetting(&old), REVIEWS.forgetting(&old)]);
    }
    all.push(INDEX.adding(&position, account, &id)?);
    if state.status == Status::NeedsReview {
        all.push(REVIEWS.adding(&position, None, &id)?);
    }
    if state.status == Status::Succeeded && state.held_minor() > state.route().total_minor {
        // Reserve the payment's last partial refund number, which the journal uses to return an
        // unused fallback fee.
        all.push(super::payments::mark_slot_stmt(&id.0, PARTS_MAX - 1));
    }
    if state.terms.payee.is_some() && state.terms.is_converted() {
        all.push(SECOND_LEGS.adding(&state.settlement_reference(), None, &id)?);
    }
    if let Some(sent) = hundi_rails::payment_id(&state.route().reference)
        && state.is_from_member()
    {
        all.push(SENDER_IDS.adding(&id.0, Some(sent), &sent)?);
    }
    let first_check = queue::Task::first(state);
    if !state.status.is_open() {
        all.push(first_check.delete_stmt());
    } else if state.version == 0 {
        all.push(first_check.insert_stmt()?);
    }
    // Ignore a stored row that is not older: a journal replay restarts from version 0, and the row
    // may be ahead of it.
    let before = stored.filter(|it| it.version < state.version);
    if before.is_none_or(|it| it.status != state.status) {
        let kind = match state.status {
            Status::Pending => "external_payment.created",
            Status::NeedsReview => "external_payment.needs_review",
            Status::Succeeded => "external_payment.succeeded",
            Status::Failed => "external_payment.failed",
            Status::Expired => "external_payment.expired",
        };
        let notice = Notice {
            kind: kind.to_owned(),
            id: id.to_string(),
            accounts: vec![CustomerId(state.terms.account).to_string()],
            made: state.changed_micros,
            after: event.number,
        };
        let mut statements = vec![notice.insert_stmt()?];
        let outcome = match state.status {
            Status::Succeeded => Some("refund.settled"),
            Status::Failed if state.reason != Some(Reason::NotFunded) => Some("refund.rejected"),
            _ => None,
        };
        // An incoming refund is announced by its posting.
        let is_sent_refund = state.refund_of().is_some() && !state.terms.kind.is_inbound();
        if let Some(kind) = outcome.filter(|_| is_sent_refund) {
            statements.push(Notice { kind: kind.to_owned(), ..notice.clone() }.insert_stmt()?);
        }
        if let Some(payee) = state.terms.payee.filter(|_| state.terms.is_converted())
            && state.status == Status::Succeeded
        {
            // Emit a separate feed event for the payee. The journal has one event for both
            // postings, but the payee may read only the second.
            let leg = Notice {
                kind: "payment.settled".to_owned(),
                id: PaymentId(state.settlement_reference()).to_string(),
                accounts: vec![CustomerId(payee).to_string()],
                ..notice
            };
            statements.push(leg.insert_stmt()?);
        }
        all.extend(super::orders::project::unless_announced(db, event, &id.0, statements)?);
    }
    Ok(all)
}

/// Returns the external payment to which a posting belongs.
pub fn of_posting(db: &dyn Database, reference: &[u8; 16]) -> Result<Option<State>, StoreError> {
    let id = SECOND_LEGS.get(db, reference)?.unwrap_or(ExternalPaymentId(*reference));
    PAYMENTS.get(db, &id.0)
}

/// Returns the ID under which both banks know a payment or refund from a member bank. Any other ID is
/// returned unchanged.
pub fn shared_id(db: &dyn Database, id: [u8; 16]) -> Result<[u8; 16], StoreError> {
    Ok(SENDER_IDS.get(db, &id)?.unwrap_or(id))
}

/// Finds this bank's ID of the payment or refund that a member bank knows as `shared`.
pub fn local_id(db: &dyn Database, shared: &[u8; 16]) -> Result<Option<[u8; 16]>, StoreError> {
    Ok(SENDER_IDS.ids(db, shared)?.into_iter().find_map(|it| it.try_into().ok()))
}

/// Returns a payment's status after its later steps, such as a reversal.
pub fn booked_status(db: &dyn Database, state: &State) -> Result<Status, StoreError> {
    let mut bookings = BOOKINGS.about(db, &state.id.0)?;
    bookings.sort_by_key(|it| it.step.map(|step| step.number));
    Ok(Booked::of(state, &bookings).status(state))
}

/// Returns the type of the external payment to which a posting belongs.
pub fn kind_of(db: &dyn Database, reference: &[u8; 16]) -> Result<Option<Kind>, StoreError> {
    Ok(of_posting(db, reference)?.map(|it| it.terms.kind))
}

/// Returns the name of the real payer or payee for a posting of an external payment, of its refund or
/// of one of its steps. These otherwise show the bank's own account.
pub fn name_behind_leg(db: &dyn Database, leg: &[u8; 16]) -> Result<Option<String>, StoreError> {
    if let Some(step) = BOOKINGS.get(db, leg)?.and_then(|it| it.step) {
        return Ok(party_name(db, &step.payment.0)?.filter(|it| !it.is_empty()));
    }
    let refunded = if is_part(leg) { super::payments::refunded_transfer(db, leg)? } else { None };
    let leg = refunded.as_ref().unwrap_or(leg);
    let first = SECOND_LEGS.get(db, leg)?;
    let terms = PAYMENTS.get(db, &first.map_or(*leg, |it| it.0))?.map(|it| it.terms);
    let Some(terms) = terms.filter(|it| it.kind != Kind::Exchange) else { return Ok(None) };
    match if first.is_some() { Some(terms.account) } else { terms.payee } {
        Some(party) => Ok(db.account(&CustomerId(party))?.map(|row| row.name)),
        None => Ok(party_name(db, leg)?.filter(|it| !it.is_empty())),
    }
}

/// Returns the name of a payment's other party.
pub(crate) fn party_name(db: &dyn Database, id: &[u8; 16]) -> Result<Option<String>, StoreError> {
    let Some(state) = PAYMENTS.get(db, id)? else { return Ok(None) };
    Ok(DETAILS.get(db, &state.details_key())?.map(|it| it.to_name))
}

/// Returns the amount of each external payment that was returned to its payer, and so no longer
/// counts against daily limits.
pub(crate) fn released(
    db: &dyn Database,
    references: &[[u8; 16]],
) -> Result<BTreeMap<[u8; 16], u64>, StoreError> {
    let mut released = BTreeMap::new();
    for state in PAYMENTS.about_any(db, references)? {
        if matches!(state.status, Status::Succeeded | Status::Failed) {
            let is_paid = booked_status(db, &state)? == Status::Succeeded;
            let paid_minor = if is_paid { state.route().total_minor } else { 0 };
            released.insert(state.id.0, state.held_minor() - paid_minor);
        }
    }
    Ok(released)
}
