//! Finds the lines of a statement that belong to payments through providers or member banks.

use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::external::{PAYMENTS, step_lines};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::dto::bookings::BookingKind;
use hundi_journal::account::CustomerId;
use hundi_statement::{ExternalLine, Line, Statement};
use std::collections::BTreeMap;

pub(super) fn lines(
    db: &dyn Database,
    statement: &Statement,
) -> Result<BTreeMap<String, ExternalLine>, StoreError> {
    let mut found = BTreeMap::new();
    for line in statement.accounts.iter().flat_map(|it| &it.lines) {
        found.extend(describe(db, line)?.map(|it| (line.id.clone(), it)));
    }
    Ok(found)
}

fn describe(db: &dyn Database, line: &Line) -> Result<Option<ExternalLine>, StoreError> {
    let is_return = !line.refund_of.is_empty();
    let payment = if is_return { &line.refund_of } else { &line.id };
    let (Ok(CustomerId(own)), Ok(CustomerId(id))) = (line.id.parse(), payment.parse()) else {
        return Ok(None);
    };
    // An exchange between two accounts stays within the bank.
    let Some(state) = PAYMENTS.get(db, &id)?.filter(|it| it.terms.payee.is_none()) else {
        return Ok(None);
    };
    let mut external = ExternalLine::default();
    external.payment.clone_from(payment);
    if is_return {
        let kind = step_lines::find(db, &own)?.map(|it| it.kind);
        // Without a step, a failed payout's hold has returned.
        external.is_reversal = kind
            .map_or(line.change_minor >= state.terms.amount_minor.cast_signed(), |it| {
                it == BookingKind::Reversal
            });
    } else {
        external.fee_minor = line.change_minor.unsigned_abs().abs_diff(state.terms.amount_minor);
    }
    Ok(Some(external))
}
