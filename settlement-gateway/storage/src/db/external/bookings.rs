//! Bookings: the general ledger entries of external payments and providers' accounts. Each is one
//! journal event with its postings; the rows here are derived from the journal.

use super::State;
use crate::db::Database;
use crate::db::collections::Collection;
use crate::db::feed::Notice;
use crate::db::orders::project::unless_announced;
use crate::db::rows::SqlStatement;
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_types::base::general_ledger::GeneralLedger;
use hundi_gateway_types::base::id::{BookingId, ExternalPaymentId};
use hundi_gateway_types::base::interbank;
use hundi_gateway_types::dto::bookings::BookingKind;
use hundi_gateway_types::dto::external::Status;
use hundi_journal::account::CustomerId;
use hundi_journal::debt::{Cause, Receivable};
use hundi_journal::event::Event;
use hundi_journal::fact::Fact;
use hundi_ledger::codec;
use hundi_ledger::money::{Amount, Currency};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Bookings, keyed by ID, with their payment's ID as the secondary key. A booking's ID is also the
/// reference of its posting to the customer, if it follows the payment's success or failure.
pub const BOOKINGS: Collection<Booking> = Collection::of("booking");
/// The bookings that belong to no payment, keyed by [`Booking::cursor`], with the rail's `provider`
/// account as the secondary key.
pub const ACCOUNT_BOOKINGS: Collection<Booking> = Collection::of("account booking");
/// The newest booking of each payment on which the customer owes money, keyed by payment ID.
pub const RECEIVABLES: Collection<Booking> = Collection::of("receivable");
/// The event number and value date of each booking that has one, keyed by the event's time and number.
const BACK_VALUED: Collection<(u64, String)> = Collection::of("back-valued booking");
/// The name of every rail that has a booking, keyed by its `provider` account.
pub const RAIL_NAMES: Collection<String> = Collection::of("rail name");

/// The cause of a general ledger entry. It is stored in the journal, so it contains no personal data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Booking {
    pub id: BookingId,
    pub at_micros: u64,
    pub kind: BookingKind,
    pub rail: String,
    /// The reference under which the provider's statement lists the payment or movement.
    pub reference: String,
    pub currency: String,
    /// For a payment's step, the change to what the customer owns, debts included. Otherwise the
    /// amount booked, which is negative for a correction.
    pub amount_minor: i64,
    /// The staff change request that made the booking.
    pub request: Option<[u8; 16]>,
    pub step: Option<PaymentStep>,
    /// The date on the provider's statement, such as `2026-12-21`, if it is before the booking's day.
    pub value_date: Option<String>,
    /// The provider's charge for a movement. A payment's charge is in `step`.
    #[serde(default)]
    pub charge_minor: i64,
    /// The customer to whom an unidentified movement belongs.
    pub account: Option<[u8; 16]>,
}

/// A booking's place in the history of a payment.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize,
)]
pub struct PaymentStep {
    pub payment: ExternalPaymentId,
    pub account: [u8; 16],
    /// Consecutive from 0. It determines the booking's ID, so each number is booked once.
    pub number: u32,
    pub after: Booked,
}

/// The totals that the books hold for a finished payment.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    BorshSerialize,
    BorshDeserialize,
)]
pub struct Booked {
    /// False if the payment failed or was reversed.
    pub is_paid: bool,
    /// This and the next three amounts are in the provider's currency.
    pub refunded_minor: u64,
    pub charged_back_minor: u64,
    pub charge_minor: u64,
    pub commission_minor: u64,
    /// What the customer still owes. This and the next amount are in the account's currency.
    pub owed_minor: u64,
    pub written_off_minor: u64,
    /// Whether staff have booked a step, after which the provider's record no longer moves the
    /// customer's money.
    pub is_manual: bool,
    /// Whether the payment ended before journal format 7. Its charge is part of the opening balance,
    /// and staff may have corrected a reversal by hand, so nothing is booked automatically.
    pub is_legacy: bool,
}

impl Booked {
    /// Returns the totals of a payment, given its bookings in order.
    pub fn of(state: &State, bookings: &[Booking]) -> Self {
        let is_paid = state.status == Status::Succeeded;
        let legacy = Self { is_paid, is_legacy: true, ..Self::default() };
        bookings.last().and_then(|it| it.step).map_or(legacy, |it| it.after)
    }

    pub fn returned_minor(&self) -> u64 {
        self.refunded_minor.saturating_add(self.charged_back_minor)
    }

    /// Returns the payment's status after its later steps. One that was reversed, or charged back in
    /// full, has failed. Refunds leave it successful.
    pub fn status(&self, state: &State) -> Status {
        match state.status {
            Status::Succeeded | Status::Failed
                if self.is_paid && self.charged_back_minor < state.rail_amount().minor =>
            {
                Status::Succeeded
            }
            Status::Succeeded => Status::Failed,
            other => other,
        }
    }
}

/// Returns the events from the Unix time `since` on whose booking has a value date up to `last_day`.
/// A restore may have replaced some, so the caller must check them against the journal.
pub fn back_valued(
    db: &dyn Database,
    since: u64,
    last_day: &str,
) -> Result<BTreeSet<u64>, StoreError> {
    let rows = BACK_VALUED.rest(db, &since.to_be_bytes())?.into_iter().map(|(_, row)| row);
    Ok(rows.filter(|(_, date)| date.as_str() <= last_day).map(|(event, _)| event).collect())
}

impl Booking {
    /// The kind of the recovery record that holds a booking.
    const FACT_KIND: u16 = 34;

    pub fn from_fact(fact: &Fact) -> Option<Self> {
        (fact.kind == Self::FACT_KIND).then(|| Self::try_from_slice(&fact.data).ok())?
    }

    /// Returns what the customer owes after this step, for the journal to collect.
    pub fn receivable(&self, currency: Currency) -> Option<Receivable> {
        let PaymentStep { payment, account, number, after } = self.step?;
        Some(Receivable {
            cause: Cause::Chargeback(payment.0),
            debtor: CustomerId(account),
            currency,
            owed: Amount::new(after.owed_minor).ok()?,
            collected: Amount::ZERO,
            next: number + 1,
            credit: Some(GeneralLedger::Receivable.account(&self.rail)),
            context: codec::encode(self),
        })
    }

    /// Reads an instalment that the journal has collected as the payment's next step.
    pub fn of_instalment(fact: &Fact) -> Option<Self> {
        let paid =
            Receivable::instalment(fact).filter(|it| matches!(it.cause, Cause::Chargeback(_)))?;
        let cause = Self::try_from_slice(&paid.context).ok()?;
        let (step, number) = (cause.step?, paid.next.checked_sub(1)?);
        let after = Booked { owed_minor: paid.owed.minor(), ..step.after };
        Some(Self {
            id: BookingId(fact.id),
            // The journal counts whole seconds, and no two steps may have the same time.
            at_micros: fact.at_micros.max(cause.at_micros) + u64::from(number),
            kind: BookingKind::Recovery,
            amount_minor: -paid.collected.minor().cast_signed(),
            request: None,
            step: Some(PaymentStep { number, after, ..step }),
            value_date: None,
            ..cause
        })
    }

    pub fn cursor(&self) -> Vec<u8> {
        [&self.at_micros.to_be_bytes()[..], &self.id.0].concat()
    }

    /// Builds the statements that store the booking, and emit its feed event if it has one.
    pub fn project_stmts(
        &self,
        db: &dyn Database,
        event: &Event,
    ) -> Result<Vec<SqlStatement>, StoreError> {
        let provider = GeneralLedger::Provider.account(&self.rail).0;
        let mut all = vec![
            BOOKINGS.forgetting(&self.id.0),
            BOOKINGS.adding(&self.id.0, self.step.map(|it| it.payment.0), self)?,
        ];
        if interbank::member(&self.rail, &self.reference).is_none() {
            all.push(RAIL_NAMES.adding(&provider, None, &self.rail)?);
        }
        if let Some(date) = &self.value_date {
            let key = [event.at.to_be_bytes(), event.number.to_be_bytes()].concat();
            all.push(BACK_VALUED.forgetting(&key));
            all.push(BACK_VALUED.adding(&key, None, &(event.number, date.clone()))?);
        }
        let Some(PaymentStep { payment, account, after, .. }) = self.step else {
            all.push(ACCOUNT_BOOKINGS.adding(&self.cursor(), Some(provider), self)?);
            return Ok(all);
        };
        all.push(RECEIVABLES.forgetting(&payment.0));
        if after.owed_minor > 0 {
            all.push(RECEIVABLES.adding(&payment.0, None, self)?);
        }
        let kind = match self.kind {
            BookingKind::Reversal => "external_payment.reversed",
            BookingKind::Refund => "external_payment.refunded",
            BookingKind::Chargeback => "external_payment.charged_back",
            BookingKind::Reinstatement => "external_payment.reinstated",
            BookingKind::Recovery => "external_payment.debt_collected",
            BookingKind::WriteOff => "external_payment.debt_written_off",
            _ => return Ok(all),
        };
        let notice = Notice {
            kind: kind.to_owned(),
            id: format!("{payment}#{}", self.id),
            accounts: vec![CustomerId(account).to_string()],
            made: self.at_micros,
            after: event.number,
        };
        all.extend(unless_announced(db, event, &payment.0, vec![notice.insert_stmt()?])?);
        Ok(all)
    }
}
