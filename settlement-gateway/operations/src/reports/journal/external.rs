//! Describes the journal report's rows that belong to an external payment or a provider's account.

use super::LineRenderer;
use super::row::{Row, Side};
use crate::dto::journal::{JournalExternal, Kind};
use hundi_gateway_storage::db::external::{self, PAYMENTS};
use hundi_gateway_storage::db::{Database, holds};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::general_ledger::GeneralLedger;
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_gateway_types::dto::bookings::BookingKind;
use hundi_gateway_types::dto::external::Kind as PaymentKind;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::EscrowId;

impl LineRenderer<'_> {
    /// Returns `None` for a row that has nothing to do with rails or currency exchange.
    pub(super) fn external(&mut self, row: &Row) -> Result<Option<JournalExternal>, StoreError> {
        let (db, booking) = (self.db, row.booking.as_deref());
        let id = payment_id(db, row)?;
        let state = id.map(|it| PAYMENTS.get(db, &it.0)).transpose()?.flatten();
        let (rail, reference) = match (booking, &state) {
            (Some(it), _) => (&it.rail, &it.reference),
            (None, Some(it)) => (&it.route().rail, &it.route().reference),
            (None, None) => return Ok(None),
        };
        let terms = state.as_ref().map(|it| &it.terms);
        let has_provider = terms.is_none_or(|it| it.payee.is_none());
        let dated =
            booking.and_then(|it| it.value_date.as_ref()).map(|it| format!("Value date {it}"));
        let labels = [
            booking.and_then(|it| booking_label(it.kind)),
            state.as_ref().map(payment_label),
            part_label(row),
            dated.as_deref(),
        ];
        Ok(Some(JournalExternal {
            title: labels.into_iter().flatten().collect::<Vec<_>>().join(" - "),
            payment: id.map(|it| it.to_string()),
            name: terms.map(|it| self.name(CustomerId(it.account))).transpose()?.flatten(),
            rail: has_provider.then(|| rail.clone()),
            provider_reference: has_provider.then(|| reference.clone()),
        }))
    }
}

/// Returns the ID of the only external payment to which the row can belong.
fn payment_id(db: &dyn Database, row: &Row) -> Result<Option<ExternalPaymentId>, StoreError> {
    if let Some(booking) = &row.booking {
        return Ok(booking.step.map(|it| it.payment));
    }
    let owners = || row.sides.iter().filter_map(|it| it.owner);
    if let Some(escrow) = owners().find_map(|it| EscrowId::of(&it)) {
        let hold = holds::find(db, &escrow)?.filter(|it| is_house(&CustomerId(it.to)));
        return Ok(hold.map(|it| ExternalPaymentId(it.reference)));
    }
    let reference = row.reference.filter(|_| owners().any(|it| is_house(&it)));
    let state = reference.map(|it| external::of_posting(db, &it)).transpose()?.flatten();
    Ok(state.map(|it| it.id))
}

fn booking_label(kind: BookingKind) -> Option<&'static str> {
    Some(match kind {
        // The payment's type, or the account, says what these are.
        BookingKind::Payment | BookingKind::Charge | BookingKind::Commission => return None,
        BookingKind::Reversal => "Reversal",
        BookingKind::Refund => "Refund",
        BookingKind::Chargeback => "Chargeback",
        BookingKind::Reinstatement => "Reinstatement",
        BookingKind::Recovery => "Recovery",
        BookingKind::WriteOff => "Write-off",
        BookingKind::TopUp => "Top-up",
        BookingKind::Settlement => "Settlement",
        BookingKind::Loss => "Loss",
        BookingKind::Unidentified => "Unidentified receipt",
        BookingKind::OpeningBalance | BookingKind::EarlierFees => "Opening balance",
    })
}

fn payment_label(state: &external::State) -> &'static str {
    match state.terms.kind {
        PaymentKind::Deposit if state.is_savings() => "From savings",
        PaymentKind::Withdrawal if state.is_savings() => "To savings",
        PaymentKind::Deposit => "Deposit",
        PaymentKind::Withdrawal => "Payout",
        PaymentKind::Airtime => "Airtime",
        PaymentKind::Qr => "QR payment",
        PaymentKind::Exchange => "Exchange",
        PaymentKind::Collection => "Collection",
    }
}

/// Names the part of a payment that the row posts, unless it is the payment's own amount.
fn part_label(row: &Row) -> Option<&'static str> {
    let of_account = |side: &Side| match side.general_ledger()? {
        GeneralLedger::Charges => Some("Provider's charge"),
        GeneralLedger::Commission => Some("Provider's commission"),
        GeneralLedger::FeeIncome => Some("Fee"),
        GeneralLedger::ExchangeMargin => Some("Exchange margin"),
        GeneralLedger::Receivable => Some("Receivable"),
        _ => None,
    };
    match row.ends().map(|it| it.book) {
        [_, "held"] => Some("Held"),
        ["held", _] if row.kind != Kind::Online => Some("Hold returned"),
        _ => row.sides.iter().find_map(of_account),
    }
}
