//! The plain words of a rail case: what differs, what to do next, and how it was resolved.

use hundi_gateway_storage::db::external::cases::{Facts, Notes};
use hundi_gateway_types::base::house::{is_rail_check, is_savings};
use hundi_gateway_types::dto::bookings::BookingKind;
use hundi_gateway_types::dto::rail_cases::RailCaseDirection::{In, Out};
use hundi_gateway_types::dto::rail_cases::RailCaseResolution;
use hundi_gateway_types::dto::rail_cases::RailCaseType::{self, *};
use hundi_service::money::{parse_currency, show};

/// Begins the reference of a `Balance` case about the core's clearing account. A currency follows.
pub(super) const CLEARING: &str = "clearing ";
/// Begins the reference of a `Balance` case about a day's general ledger entries. The day follows.
pub(super) const LOST_DAY: &str = "entries ";

fn sum(minor: Option<u64>, currency: Option<&str>) -> String {
    let currency = currency.and_then(|it| parse_currency(it).ok());
    let shown =
        minor.filter(|it| *it < u64::MAX).zip(currency).map(|(it, unit)| grouped(&show(it, unit)));
    shown.unwrap_or_else(|| "an unknown amount".to_owned())
}

/// Inserts thousands separators into the number with which `text` begins.
fn grouped(text: &str) -> String {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    let mut grouped = text.to_owned();
    for at in (1..digits).rev().filter(|at| (digits - at).is_multiple_of(3)) {
        grouped.insert(at, ',');
    }
    grouped
}

/// Whether an unknown reference has the form that this gateway gives its own payments.
fn is_lost(Notes { reference, payee, .. }: &Notes) -> bool {
    let is_ours = |id| reference.starts_with("hundi-") || is_savings(&id);
    payee.is_none() && hundi_rails::payment_id(reference).is_some_and(is_ours)
}

/// Whether an unknown reference has the form of a test transfer of `rail check`.
fn is_test(Notes { reference, payee, .. }: &Notes) -> bool {
    payee.is_none() && hundi_rails::payment_id(reference).is_some_and(|it| is_rail_check(&it))
}

/// Returns the type and amount of the booking that usually resolves a case.
pub(super) fn booking(facts: &Facts, notes: &Notes) -> Option<(BookingKind, i64)> {
    let minor = i64::try_from(facts.provider_minor?.checked_sub(facts.returned_minor)?).ok()?;
    match (facts.kind, notes.direction?) {
        (UnknownToBank, _) if is_test(notes) => None,
        (UnknownToBank, In) => Some((BookingKind::Unidentified, minor)),
        (UnknownToBank, Out) if is_lost(notes) => Some((BookingKind::Unidentified, -minor)),
        (UnknownToBank, Out) => Some((BookingKind::Settlement, minor)),
        (PaidOnOtherRail, Out) => Some((BookingKind::Loss, minor)),
        _ => None,
    }
}

pub(super) fn description(facts: &Facts, notes: &Notes) -> String {
    let at_provider = |minor| sum(minor, facts.provider_currency.as_deref());
    let ours = sum(facts.bank_minor, facts.bank_currency.as_deref());
    let theirs = at_provider(facts.provider_minor);
    let pending = at_provider(facts.pending_minor.filter(|it| *it > 0));
    let left =
        format!("Of this payment, {theirs} is left at the provider and {ours} in the books.");
    let payment = match notes.direction {
        Some(In) => "an incoming payment",
        Some(Out) => "an outgoing payment",
        None => "a payment",
    };
    let mut text = match facts.kind {
        UnknownToBank if is_test(notes) => format!(
            "The provider lists {payment} of {theirs} with the reference of a test transfer of `rail check`."
        ),
        UnknownToBank if is_lost(notes) => format!(
            "The provider lists {payment} of {theirs} that this bank made for a customer and no longer knows, as after a restore. The customer's balance does not reflect it."
        ),
        UnknownToBank => {
            format!("The provider lists {payment} of {theirs} that the bank does not know.")
        }
        PaidAtProviderOnly => {
            format!("The provider has moved {theirs}, but the books have the payment as unpaid.")
        }
        PaidAtBankOnly => {
            format!("The books have {ours} as paid, but the provider does not, or has reversed it.")
        }
        Amount => format!("The payment is for {ours}, but the provider has moved {theirs}."),
        Duplicate => {
            let total = at_provider(facts.total_minor);
            format!("The payment of {ours} was made more than once: {total} in all.")
        }
        Unresolved => format!("The payment of {ours} is under review."),
        PaidOnOtherRail => {
            format!(
                "This provider has paid {theirs}, but the books have the payment on another rail."
            )
        }
        RefundNotBooked => format!("The provider lists a refund that the books lack. {left}"),
        ChargebackNotBooked => {
            format!("The provider lists a lost chargeback that the books lack. {left}")
        }
        ReturnUndone => {
            format!(
                "A booked refund or chargeback has failed at the provider, or is not listed there. {left}"
            )
        }
        Dispute => format!("The payer disputes {pending} of a payment of {ours}."),
        RefundPending => format!("The provider is refunding {pending} of a payment of {ours}."),
        Balance if notes.reference.starts_with(CLEARING) => {
            let minor = facts.difference_minor.unwrap_or_default();
            let side = if minor < 0 { "debit" } else { "credit" };
            let amount = at_provider(Some(minor.unsigned_abs()));
            format!(
                "The core's clearing account has a {side} of {amount} that the daily entries, later transfers and open transfers do not explain."
            )
        }
        Balance if notes.reference.starts_with(LOST_DAY) => {
            let day = &notes.reference[LOST_DAY.len()..];
            format!(
                "A restore has lost {day}, and a later general ledger entry covers it. The core may already have that day's entries, so nothing is posted until this case is closed."
            )
        }
        Balance => {
            let minor = facts.difference_minor.unwrap_or_default();
            let side = if minor < 0 { "below" } else { "above" };
            let amount = at_provider(Some(minor.unsigned_abs()));
            format!(
                "The provider's balance is {side} its account in the books. Open payments cannot explain {amount} of the difference, so the whole difference may be larger."
            )
        }
    };
    if notes.charge_minor.is_some() {
        text += &format!(" Its charge is {}.", at_provider(notes.charge_minor));
    }
    if facts.returned_minor > 0 {
        text += &format!(" It has given {} back.", at_provider(Some(facts.returned_minor)));
    }
    if facts.pending_minor.is_some() && !matches!(facts.kind, Dispute | RefundPending) {
        text += &format!(" A chargeback or refund of {pending} is undecided.");
    }
    text
}

pub(super) fn next_step(kind: RailCaseType, notes: &Notes, is_under_review: bool) -> &'static str {
    match kind {
        Amount | PaidAtProviderOnly if is_under_review => {
            "Resolve the payment. To refuse an incoming one, refund it at the provider first."
        }
        UnknownToBank if is_test(notes) => {
            "Confirm that an operator ran the check, and that its transfers in and out cancel each other. Then close their cases, and book nothing."
        }
        UnknownToBank if is_lost(notes) => {
            "Find the customer from the payee or payer in the provider's dashboard. If it was paid, book it under this reference as an unidentified receipt, with its charge and the customer's account: a negative amount debits a payout, a positive one credits a deposit. To collect the bank's fee, book it under two new references: as a negative unidentified receipt with that account, and as a commission."
        }
        UnknownToBank if notes.direction == Some(Out) => {
            "Look the reference up at the provider. Book it under this reference, with its charge: as a settlement if it went to the bank's own account, or else as a loss."
        }
        UnknownToBank => {
            "Look the reference up at the provider. Book it under this reference, with its charge: a stranger's money as an unidentified receipt, the bank's own as a top-up or settlement."
        }
        PaidAtProviderOnly => {
            "If the payment stands, book a reinstatement. Otherwise refund it at the provider."
        }
        PaidAtBankOnly => {
            "Confirm it with the provider, and book a reversal. If the customer's balance was already corrected by hand, close this case instead."
        }
        Amount => {
            "Refund any surplus at the provider, or book the difference as a loss under this reference."
        }
        Duplicate => {
            "Refund the extra payment at the provider. If the bank paid twice and cannot recover it, book a loss under this reference."
        }
        Unresolved => "Ask the provider for the outcome, and resolve the payment.",
        PaidOnOtherRail => {
            "The payee may have been paid twice. Ask the provider to recall the payment, or book it as a loss under this reference, with its charge."
        }
        RefundNotBooked | ChargebackNotBooked => {
            "Book it as a step of the payment. If the customer's balance was already corrected by hand, close this case instead."
        }
        ReturnUndone => {
            "Book a reinstatement, and then again any refund or chargeback that still stands."
        }
        Dispute => {
            "Accept or contest the chargeback at the provider before its deadline. The gateway follows the outcome."
        }
        RefundPending => "Wait: the gateway follows the outcome.",
        Balance if notes.reference.starts_with(CLEARING) => {
            "Resolve this rail's other cases, and reconcile the last days to find undone transfers. Then look for manual entries on the clearing account in the core, and reverse them there. This case closes by itself."
        }
        Balance if notes.reference.starts_with(LOST_DAY) => {
            "Look in the core for entries of that day whose reference begins with hundi-gl. Reverse any that you find, then close this case."
        }
        Balance => {
            "Resolve this rail's other cases first. Then compare the provider's statement with the bookings, and book what is missing. Take each amount from that statement, not from this case. A line may also be booked twice, by import and by staff: undo one with a negative booking under a new reference."
        }
    }
}

pub(super) fn resolution(how: RailCaseResolution) -> &'static str {
    match how {
        RailCaseResolution::Staff => "Staff closed it.",
        RailCaseResolution::RailBooking => "A movement was booked under its reference.",
        RailCaseResolution::Step => "A step of the payment was booked.",
        RailCaseResolution::PaymentEnded => "The payment's outcome was booked.",
        RailCaseResolution::Returned => "The provider gave the money back to its payer.",
        RailCaseResolution::NotReturned => "The dispute was won, or the refund failed.",
        RailCaseResolution::RecordsAgree => "The provider's records now agree with the books.",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_have_thousands_separators() {
        let shown = [99_999, 100_000, 123_456_700].map(|it| sum(Some(it), Some("NGN")));
        assert_eq!(shown, ["999.99 NGN", "1,000.00 NGN", "1,234,567.00 NGN"]);
    }
}
