//! Reads and describes the steps of external payments as the customer sees them: as lines of an
//! account, whose reference is the booking's ID and whose other party is the transit account.

use super::PAYMENTS;
use super::bookings::{BOOKINGS, Booking};
use crate::db::Database;
use crate::journal::StoreError;
use hundi_gateway_types::base::time_zone::Zone;
use hundi_gateway_types::dto::bookings::{BookingKind, StepLine};
use hundi_gateway_types::dto::external::Kind;
use hundi_statement::Language;

/// Returns the step that was posted under `reference`, if any.
pub fn find(db: &dyn Database, reference: &[u8; 16]) -> Result<Option<StepLine>, StoreError> {
    BOOKINGS.get(db, reference)?.map_or(Ok(None), |it| render(db, &it))
}

/// Returns the latest step that took a payment's money from the customer.
pub fn latest_debit(db: &dyn Database, payment: &[u8; 16]) -> Result<Option<StepLine>, StoreError> {
    let all = BOOKINGS.about(db, payment)?;
    let debits = all.iter().filter(|it| it.kind.changes_payment() && it.amount_minor < 0);
    debits.max_by_key(|it| it.at_micros).map_or(Ok(None), |it| render(db, it))
}

/// Returns what a payment's steps have returned to its payer, in minor units of the account's
/// currency. It is negative if a failed payment was reinstated.
pub fn returned_minor(db: &dyn Database, payment: &[u8; 16]) -> Result<i64, StoreError> {
    let Some(state) = PAYMENTS.get(db, payment)? else { return Ok(0) };
    let all = BOOKINGS.about(db, payment)?;
    let steps = all.iter().filter(|it| it.kind.changes_payment());
    let change = steps.map(|it| it.amount_minor).fold(0, i64::saturating_add);
    Ok(if state.terms.kind.is_inbound() { change.saturating_neg() } else { change })
}

fn render(db: &dyn Database, booking: &Booking) -> Result<Option<StepLine>, StoreError> {
    let Some(step) = booking.step else { return Ok(None) };
    Ok(PAYMENTS.get(db, &step.payment.0)?.map(|state| StepLine {
        id: booking.id.to_string(),
        kind: booking.kind,
        external_payment: state.id.to_string(),
        payment_type: state.terms.kind,
        payment_created_at: state.created_micros / 1_000_000,
    }))
}

/// Returns a line's memo, such as "Chargeback of deposit of 3 December 2026".
pub fn describe(step: &StepLine, zone: &Zone, language: Language) -> String {
    let [what, what_hi] = match step.kind {
        BookingKind::Reversal => ["Reversal of", "पलटा गया"],
        BookingKind::Refund => ["Refund of", "रिफ़ंड"],
        BookingKind::Chargeback => ["Chargeback of", "चार्जबैक"],
        BookingKind::Reinstatement => ["Reinstatement of", "बहाल"],
        _ => ["Debt collected for", "बकाया वसूली"],
    };
    let [payment, payment_hi] = match step.payment_type {
        Kind::Deposit => ["deposit", "जमा"],
        Kind::Withdrawal => ["withdrawal", "निकासी"],
        Kind::Airtime => ["airtime", "रिचार्ज"],
        Kind::Qr | Kind::Collection => ["QR payment", "QR भुगतान"],
        Kind::Exchange => ["exchange", "मुद्रा विनिमय"],
    };
    let day = zone.day(step.payment_created_at);
    let month = language.month(day.month().unsigned_abs()).unwrap_or_default();
    let date = format!("{} {month} {}", day.day(), day.year());
    match language {
        Language::En => format!("{what} {payment} of {date}"),
        Language::Hi => format!("{what_hi}: {payment_hi}, {date}"),
    }
}
