//! The `history` command: the device's and the account's payments in one list.

use super::account::{TEXT_MAX, sanitise};
use super::wallet::daemon_time;
use hundi_api::Done;
use hundi_api::app::Refresh;
use hundi_api::cover::{CoveredHistory, CoveredPayment};
use hundi_api::mesh::Status;
use hundi_api::payment::{PaymentStatus, StatusReason};
use hundi_api::phone_wallet::Phone;
use hundi_ledger::money::Currency;
use hundi_node::client::{Client, Response};
use hundi_node::command_line::{Failure, Report};
use hundi_node::{duration, money};

/// Has the daemon fetch the account, if it is connected to its bank. Returns whether it did.
pub(super) fn refresh(client: &Client) -> bool {
    let phone = client.get::<Option<Phone>>("/v1/phone").ok().flatten();
    let all = Refresh { only: None, brief: true };
    phone.is_some_and(|it| it.online) && client.post::<Done>("/v1/wallet/refresh", &all).is_ok()
}

/// With `is_own_json`, lists only the device's own payments, which is what scripts expect.
pub(super) fn history(client: &Client, is_own_json: bool) -> Result<Report, Failure> {
    refresh(client);
    if is_own_json {
        return Ok(Report::answered("", &client.get::<Response<Done>>("/v1/history")?));
    }
    let history: Response<CoveredHistory> = client.get("/v1/wallet/payments")?;
    let (now, mut shown) = (daemon_time(client), String::new());
    let is_unjoined = client.get::<Option<Phone>>("/v1/phone").is_ok_and(|it| it.is_none());
    let unjoined = if is_unjoined { client.get::<Status>("/v1/status")?.author } else { None };
    // Hide the entries that the device signs automatically to renew its offline limit.
    for covered in history.payments.iter().filter(|it| it.payment.asked_minor != Some(0)) {
        let row = &covered.payment;
        let currency = money::parse_currency(&row.currency).map_err(Failure::usage)?;
        let direction = if row.direction == "in" { "from" } else { "to" };
        let party = match (&row.name, &row.counterparty) {
            (Some(name), _) => Some(sanitise(name, TEXT_MAX)),
            (None, Some(party)) => Some(format!("{party:.20}…")),
            (None, None) => covered.whole.as_ref().map(|_| "the bank".to_owned()),
        };
        let about = match party {
            Some(party) => {
                let kind = covered.cover.cash.map_or(&*row.kind, |_| "cash");
                format!("{kind:<7} {direction} {party}  {}", sanitise(&row.memo, TEXT_MAX))
            }
            None if row.asked_minor.is_none() => row.kind.clone(),
            None => "limit request".to_owned(),
        };
        let (state, note) = describe_state(covered, unjoined.as_deref());
        let refunded = (row.returned_minor > 0)
            .then(|| format!("{} refunded", money::show(row.returned_minor, currency)));
        let notes = note.map(str::to_owned).into_iter().chain(refunded);
        let notes = notes.chain(describe_cover(covered, currency, now));
        shown.push_str(&format!(
            "{:>14} {currency}  {state:<10}{} {}\n  {}\n  {} ago{}\n",
            money::show_number(row.asked_minor.unwrap_or(row.amount_minor), currency),
            if row.unsure && !covered.cover.guaranteed { " (unsure)" } else { "" },
            about.trim_end(),
            row.id,
            duration::in_words(now.saturating_sub(covered.cover.signed_at.unwrap_or(row.time))),
            String::from_iter(notes.map(|why| format!("\n  {why}"))),
        ));
    }
    if shown.is_empty() {
        shown.push_str("no payments yet\n");
    }
    Ok(Report::answered(shown, &history))
}

/// Says whether the bank guarantees a sale, and what is missing from a payment in parts.
fn describe_cover(covered: &CoveredPayment, currency: Currency, now: u64) -> Vec<String> {
    let CoveredPayment { payment, cover, .. } = covered;
    let is_sale = payment.direction == "in" && payment.kind == "payment";
    let left = cover.present_by.and_then(|until| until.checked_sub(now));
    let guarantee = match (payment.state.as_str(), left) {
        ("settled", _) => (cover.claim_status.as_deref() == Some("paid"))
            .then(|| "paid by your bank's guarantee".to_owned()),
        ("received" | "contested" | "rejected", Some(left)) => Some(format!(
            "guaranteed by your bank, if this device or a courier reaches it\n  within {}",
            duration::in_words(left)
        )),
        ("received", None) if is_sale => Some("not guaranteed until the bank has paid".to_owned()),
        _ => None,
    };
    let shortfall = cover.shortfall_minor.map(|minor| {
        let whole = money::show(payment.amount_minor.saturating_add(minor), currency);
        format!("{} of {whole} was not paid", money::show(minor, currency))
    });
    guarantee.into_iter().chain(shortfall).collect()
}

/// Returns the state to show for a payment, and any explanation. `unjoined` is the author of a
/// device that has not joined, and so never learns when another bank's payment is credited.
fn describe_state<'a>(
    covered: &'a CoveredPayment,
    unjoined: Option<&str>,
) -> (&'a str, Option<&'a str>) {
    let (row, whole) = (&covered.payment, covered.whole.as_ref());
    let reason = row.reason.as_deref();
    let authors = unjoined.zip(row.counterparty.as_deref());
    let is_remitted = row.direction == "in"
        && whole.is_some_and(|it| it.covered_minor.is_none())
        && authors.is_some_and(|(own, payer)| own.split('-').next() != payer.split('-').next());
    match (row.state.as_str(), whole.map(|it| (it.payment_status, it.status_reason))) {
        // The bank has processed the limit request, but may not have granted it.
        ("settled", None) if row.asked_minor.is_some() => ("processed", reason),
        // The bank returns the money once it has the refusal.
        ("settled", Some((PaymentStatus::Failed, Some(StatusReason::Refused)))) => {
            ("refused", reason)
        }
        ("settled", Some((PaymentStatus::Pending, Some(StatusReason::Interbank)))) => {
            ("pending", Some("the two banks have yet to clear it: it is not spendable"))
        }
        ("settled", Some((PaymentStatus::Pending, _))) => ("pending", reason),
        ("settled", Some((status, _))) if status != PaymentStatus::Succeeded => {
            ("returned", reason)
        }
        ("settled", _) if is_remitted => {
            ("remitted", Some("`hundi account` shows whether your bank has credited it"))
        }
        (state, _) => (state, reason),
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;
    use hundi_api::payment::{Leg, Method, Payment};
    use serde_json::json;

    #[test]
    fn settled_entry_is_shown_with_the_status_of_its_payment() {
        let row = json!({
            "id": "", "direction": "in", "kind": "payment", "state": "settled", "unsure": false,
            "amount_minor": 1, "currency": "INR", "memo": "", "time": 0, "sequence": 0,
            "counterparty": "2-ab",
        });
        let mut row: CoveredPayment = serde_json::from_value(row).unwrap();
        for (reason, unjoined, state) in [
            (None, None, "settled"),
            (None, Some("2-cd"), "settled"),
            (None, Some("1-cd"), "remitted"),
            (Some(StatusReason::Interbank), None, "pending"),
            (Some(StatusReason::Refused), Some("1-cd"), "refused"),
            (Some(StatusReason::Expired), None, "returned"),
        ] {
            let legs = vec![Leg::new(String::new(), 1, reason)];
            row.whole = Some(Payment::new(String::new(), Method::Offline, legs));
            assert_eq!(describe_state(&row, unjoined).0, state);
        }
    }
}
