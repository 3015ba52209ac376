//! The general ledger side of external payments: loads and commits bookings.
//!
//! `postings` computes a payment's transfers, `steps` books what happens after it has ended,
//! `receivables` lists customers' debts, and `movements` books top-ups and settlements.

pub(crate) mod movements;
mod postings;
pub(crate) mod receivables;
pub(super) mod steps;

use hundi_gateway_payments::accounts::trial_balance::saturating_i64;
use hundi_gateway_service::Service;
use hundi_gateway_service::command::Command;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::period::parse_day;
use hundi_gateway_service::posting::versioned;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::safety::recovery_records::Fact;
use hundi_gateway_storage::db::external::State;
use hundi_gateway_storage::db::external::bookings::{BOOKINGS, Booked, Booking, PaymentStep};
use hundi_gateway_types::base::general_ledger::GeneralLedger;
use hundi_gateway_types::base::id::{BookingId, ExternalPaymentId};
use hundi_gateway_types::dto::bookings::BookingKind;
use hundi_gateway_types::dto::external::Status;
use hundi_journal::account::Account;
use hundi_journal::bank::Bank;
use hundi_journal::debt::step_reference;
use hundi_journal::input::{Input, Operation};
use hundi_ledger::money::Currency;
use hundi_rails::Record;
use jiff::civil::Date;

pub(super) fn commands() -> Vec<Command> {
    [movements::commands(), receivables::commands(), steps::commands()]
        .into_iter()
        .flatten()
        .collect()
}

/// Returns what a provider owes the bank according to the books, in minor units.
pub(crate) fn provider_balance(bank: &Bank, rail: &str, currency: Currency) -> i128 {
    -bank.books().balance(Account::Customer(GeneralLedger::Provider.account(rail)), currency)
}

/// Loads the bookings of these payments, each payment's in order.
pub(crate) async fn load(
    app: &Service,
    payments: &[ExternalPaymentId],
) -> Result<Vec<Booking>, Problem> {
    let ids = Vec::from_iter(payments.iter().map(|it| it.0));
    let mut all = projection::with_db(app, move |db| BOOKINGS.about_any(db, &ids)).await?;
    all.sort_by_key(|it| it.step.map(|step| (step.payment, step.number)));
    versioned::retain_journalled(app, all, |it| it.id.0).await
}

/// Loads the totals that the books hold for a finished payment.
pub(crate) async fn booked(app: &Service, state: &State) -> Result<Booked, Problem> {
    Ok(Booked::of(state, &load(app, &[state.id]).await?))
}

/// Builds a payment's first booking, when it succeeds or fails. The caller moves the customer's money
/// to or from the transit account.
pub(super) fn outcome(state: &State, record: Option<&Record>) -> Result<Input, Problem> {
    let is_paid = state.status == Status::Succeeded;
    let after = steps::with_costs(Booked { is_paid, ..Booked::default() }, record);
    let booking = step(state, BookingKind::Payment, (0, after), state.changed_micros);
    let transfers = postings::outcome(state, &after, booking.id)?;
    Ok(input(booking, &transfers))
}

/// Builds the booking that refunds `minor` of a converted payment between two accounts of this bank,
/// as the refund with index `part`.
pub(super) fn refund(
    state: &State,
    bookings: &[Booking],
    (part, minor): (u8, u64),
    now_micros: u64,
) -> Result<(Booking, Input), Problem> {
    let before = Booked::of(state, bookings);
    let after = Booked { refunded_minor: before.refunded_minor + minor, ..before };
    let (number, at_micros) = next_step(state, bookings, now_micros);
    let booking = Booking {
        amount_minor: saturating_i64(postings::customer_change(state, &before, &after)),
        ..step(state, BookingKind::Refund, (number, after), at_micros)
    };
    let transfers = postings::refund(state, [&before, &after], booking.id, part)?;
    Ok((booking.clone(), input(booking, &transfers)))
}

/// Returns the number and time of the step that follows a payment's `bookings`.
fn next_step(state: &State, bookings: &[Booking], now_micros: u64) -> (u32, u64) {
    let last = bookings.last();
    let number = last.and_then(|it| it.step).map_or(0, |it| it.number + 1);
    (number, now_micros.max(last.map_or(state.changed_micros, |it| it.at_micros) + 1))
}

/// Builds the booking for step `number` of a payment, without an amount.
fn step(
    state: &State,
    kind: BookingKind,
    (number, after): (u32, Booked),
    now_micros: u64,
) -> Booking {
    Booking {
        id: step_id(state.id, number),
        at_micros: now_micros,
        kind,
        rail: state.route().rail.clone(),
        reference: state.route().reference.clone(),
        currency: state.terms.currency.clone(),
        amount_minor: 0,
        request: None,
        step: Some(PaymentStep { payment: state.id, account: state.terms.account, number, after }),
        value_date: None,
        charge_minor: 0,
        account: None,
    }
}

pub(super) fn step_id(payment: ExternalPaymentId, number: u32) -> BookingId {
    BookingId(step_reference(&payment.0, number))
}

/// Parses the value date of a request, which must be in the last year.
fn parse_value_date(app: &Service, text: Option<&str>) -> Result<Option<Date>, Problem> {
    let today = app.state.config.zone.day(app.clock.now());
    let earliest = today.saturating_sub(jiff::Span::new().years(1));
    match text.map(parse_day).transpose()? {
        Some(date) if date > today || date < earliest => Err(Problem::input(format!(
            "the value date must be from {earliest} to {today}: check the year on the provider's statement, and leave an older date out"
        ))),
        date => Ok(date),
    }
}

/// Returns the value date to store in a booking made now: none, unless it is before today.
fn if_earlier(app: &Service, date: Option<Date>) -> Option<String> {
    let today = app.state.config.zone.day(app.clock.now());
    date.filter(|it| *it < today).map(|it| it.to_string())
}

fn derive_id(context: &str, key: &[u8]) -> BookingId {
    let hash = blake3::derive_key(context, key);
    BookingId(std::array::from_fn(|at| hash[at]))
}

fn input(booking: Booking, transfers: &[Operation]) -> Input {
    let (id, at_micros) = (booking.id.0, booking.at_micros);
    // Only a later step can leave a debt, or end one.
    let currency =
        Currency::new(&booking.currency).ok().filter(|_| booking.kind != BookingKind::Payment);
    let receivable = currency.and_then(|it| booking.receivable(it));
    let fact = Fact::Booked(booking.into()).encode(id, at_micros).with_transfers(transfers);
    match receivable {
        Some(receivable) => Input::Owe { receivable: receivable.into(), cause: Some(fact) },
        None => Input::Note(fact),
    }
}

/// Commits a booking with its transfers. Returns false if the journal has one with its ID already.
async fn commit(app: &Service, booking: Booking, transfers: &[Operation]) -> Result<bool, Problem> {
    let id = Some(booking.id.0);
    let done = app.bank.handle_unless_recorded(id, vec![input(booking, transfers)]).await;
    projection::catch_up(app).await?;
    Ok(versioned::is_committed(done)?)
}
