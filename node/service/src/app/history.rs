//! The one history: the device's own payments and the account's, each once, and their events.

use super::{lines, text};
use crate::flow::Host;
use crate::pager::Pager;
use crate::routes::DeviceView;
use crate::{Refusal, cash, wallet};
use hundi_api::app::{
    AccountDetails, ListQuery, Source, WalletError, WalletEvent, WalletEvents, WalletPayment,
    WalletPayments,
};
use hundi_api::cover::{CoveredPayment, PaymentCover};
use hundi_api::payment::{self, Leg, Method, PaymentStatus, StatusReason};
use hundi_api::wallet::Payment;
use hundi_engine::Engine;
use hundi_ledger::replica::Shelf;
use hundi_ledger::request::PaymentRequest;
use hundi_ledger::sort::OrderBy;
use hundi_ledger::sorted::{SortedMap, SortedSet};
use serde_json::Value;
use std::cmp::Reverse;

/// Changes per page of events, unless the request sets a limit.
const EVENTS: usize = 200;
/// The start of the ID of a single-use request that may be paid in parts.
const SALE_IN_PARTS: &str = "707274";

/// Lists the payments (`GET /v1/wallet/payments`).
pub(super) fn list(device: &DeviceView<'_>, query: ListQuery) -> Result<WalletPayments, Refusal> {
    let limit = limit(&query)?.unwrap_or(usize::MAX);
    let mut pager =
        Pager::new(query.after.as_deref(), limit, |it: &WalletPayment| &it.row.payment.id);
    let is_wanted = |it: &CoveredPayment| {
        query.status.is_none() || it.whole.as_ref().map(|it| it.payment_status) == query.status
    };
    // The cursor's payment may have changed its status since the previous page.
    let mut offer =
        |it: WalletPayment| !(pager.is_seeking() || is_wanted(&it.row)) || pager.offer(it);
    let mut account = AccountRows::default();
    if query.source != Some(Source::Device) && query.archive.unwrap_or(0) == 0 {
        account = AccountRows::read(device, "");
    }
    let mut account = account.iter().peekable();
    if query.source != Some(Source::Account) {
        let pages = query.archive.map_or(0..usize::MAX, |it| it..it.saturating_add(1));
        wallet::visit_payments(device.engine, device.shelf, pages, &mut |row| {
            let time = row.payment.time;
            std::iter::from_fn(|| account.next_if(|it| it.row.payment.time > time)).all(&mut offer)
                && offer(WalletPayment::new(row, None))
        });
    }
    account.all(offer);
    let stale = || bad_cursor("this cursor is not in the list: start at the first page");
    let mut page = WalletPayments::default();
    (page.payments, page.next) = pager.finish().ok_or_else(stale)?;
    page.cursor = device.engine.notes().cursor().to_string();
    page.archive_pages = device.engine.history_pages() - 1;
    Ok(page)
}

/// Lists the payments that have changed after a cursor (`GET /v1/wallet/events`).
pub(super) fn events(device: &DeviceView<'_>, query: ListQuery) -> Result<WalletEvents, Refusal> {
    let after = query.after.as_deref().map_or(Ok(0), str::parse);
    let after = after.map_err(|_| bad_cursor("send the cursor of an earlier response"))?;
    let mut changes = device.engine.notes().changes_after(after).ok_or_else(|| {
        let detail = "this cursor has expired: list the payments, and continue from their cursor";
        Refusal { status: 410, ..Refusal::input(detail).because(Some("cursor-expired")) }
    })?;
    let changed = Vec::from_iter(changes.by_ref().take(limit(&query)?.unwrap_or(EVENTS)));
    let (mut page, mut seen, mut account) = (WalletEvents::default(), SortedSet::new(), None);
    for (_, id) in changed.iter().rev() {
        let payment = own_row(device, id)
            .or_else(|| account.get_or_insert_with(|| AccountRows::read(device, "")).find(id));
        let id = payment.as_ref().map_or(*id, |it| &it.row.payment.id).to_owned();
        // Limit requests, closes and recalls are nobody's payments.
        let is_wanted = payment.as_ref().is_none_or(|it| {
            it.row.whole.is_some() && query.source.is_none_or(|source| source == it.source)
        });
        if is_wanted && seen.insert(id.clone()) {
            page.events.push(WalletEvent { id, payment });
        }
    }
    page.events.reverse();
    page.cursor = changed.last().map_or(after, |(cursor, _)| *cursor).to_string();
    page.has_more = changes.next().is_some();
    Ok(page)
}

fn limit(query: &ListQuery) -> Result<Option<usize>, Refusal> {
    if query.limit == Some(0) {
        Err(bad_cursor("the limit must be 1 or more"))
    } else {
        Ok(query.limit)
    }
}

fn bad_cursor(detail: &str) -> Refusal {
    Refusal::input(detail).because(Some("bad-page"))
}

/// Returns the payment that has the ID as its own, a part's or its `payment_id`.
pub(crate) fn find(
    engine: &Engine,
    shelf: &dyn Shelf,
    now: u32,
    id: &str,
) -> Result<WalletPayment, Refusal> {
    let device = DeviceView { engine, shelf, now, at: id };
    let from_account = || {
        let is_it =
            |it: &Value| it["id"] == id || it["kind"] == "payment" && it["payment_id"] == id;
        let by_payment_id = || lines::mentioning(engine, id).into_iter().find(is_it);
        let line = lines::get(engine, id).or_else(by_payment_id)?;
        // Unless it has parts, only the lines that mention it are needed, for its refunds.
        let id = lines::id(&line);
        AccountRows::read(&device, if sale_of(&line).is_some() { "" } else { id }).find(id)
    };
    own_row(&device, id).or_else(from_account).ok_or_else(|| {
        Refusal::missing(format!("payment {id} was not found on this device: see its history"))
    })
}

/// Returns the account's payment of a request as one leg, unless it has failed.
pub(crate) fn paid_from_account(engine: &Engine, request: &PaymentRequest) -> Option<Leg> {
    let (id, payee) = (request.request.to_string(), request.payee.to_string());
    let mut paid = lines::mentioning(engine, &id);
    paid.retain(|line| {
        let status = whole(line).payment_status;
        (line["direction"] == "out" && line["kind"] == "payment" && line["request"] == id)
            && (line["other"].is_null() || line["other"] == payee)
            && matches!(status, PaymentStatus::Pending | PaymentStatus::Succeeded)
    });
    let (line, whole) = paid.first().map(|line| (line, whole(line)))?;
    let waits_for = whole.status_reason.filter(|_| whole.payment_status == PaymentStatus::Pending);
    Some(Leg::new(lines::id(line).to_owned(), whole.total_minor, waits_for))
}

/// Returns what the parts of an offline sale have in common, if the line may be such a part.
fn sale_of(line: &Value) -> Option<(String, String)> {
    if lines::is_cleared(line) {
        // Another bank names neither payer nor request. A refund has the ID of the refunded payment.
        let id = text(&line["payment_id"]).filter(|_| line["kind"] == "payment")?;
        return Some((id, String::new()));
    }
    let request = text(&line["request"]).filter(|it| it.starts_with(SALE_IN_PARTS));
    text(&line["other"]).zip(request).filter(|_| lines::id(line).len() == lines::ENTRY_ID_LENGTH)
}

fn own_row(device: &DeviceView<'_>, id: &str) -> Option<WalletPayment> {
    wallet::covered_payment(device.engine, device.shelf, id)
        .ok()
        .map(|it| WalletPayment::new(it, None))
}

/// A payment that another bank has settled is pending until this device's bank has credited it.
pub(crate) fn with_clearing(engine: &Engine, mut row: CoveredPayment) -> CoveredPayment {
    let is_uncredited =
        lines::itemised_after(engine).is_some() && may_be_uncredited(engine, &row.payment);
    if let Some(whole) = row.whole.as_ref().filter(|_| is_uncredited) {
        let id = || row.payment.id.clone();
        let pending = Leg::new(id(), whole.paid_minor, Some(StatusReason::Interbank));
        let unpaid = whole.legs.iter().filter(|it| it.status != PaymentStatus::Succeeded).cloned();
        let legs = [pending].into_iter().chain(unpaid).collect();
        let whole = payment::Payment::new(whole.payment_id.clone(), whole.method, legs);
        (row.status, row.whole) = (Some(whole.payment_status), Some(whole));
    }
    row
}

/// Fetches the account's payments if only they can tell whether a recent payment from another bank
/// is credited. For the routes whose callers do not refresh.
///
/// # Errors
/// Fails if the bank does not answer.
pub async fn check_clearings(host: Host) -> Result<(), WalletError> {
    let is_in_doubt = host.read(|DeviceView { engine, shelf, .. }| {
        let mut is_in_doubt = false;
        wallet::visit_interbank_payments(engine, *shelf, &mut |row| {
            is_in_doubt |= may_be_uncredited(engine, &row.payment);
        });
        Ok(is_in_doubt)
    });
    if host.is_online && is_in_doubt.await? { lines::fetch_new(&host).await } else { Ok(()) }
}

fn may_be_uncredited(engine: &Engine, payment: &Payment) -> bool {
    let Some(own) = engine.own_author().map(|it| it.bank) else { return false };
    let is_other_bank = |party: &str| party.split('-').next() != Some(&own.to_string());
    let is_credited = |id: &String| lines::get(engine, id).is_some();
    // The copy of the bank's list is surely complete only as far as it is read again.
    (payment.direction == "in" && payment.state == "settled")
        && payment.time + lines::REREAD_S > engine.replica().bank_time(own).into()
        && payment.counterparty.as_deref().is_some_and(is_other_bank)
        && lines::itemised_after(engine).is_none_or(|it| payment.time > it)
        && !(is_credited(&payment.id) && payment.parts.iter().all(is_credited))
}

/// The account's payments, newest first, without those that the device has itself. A row is built
/// only when it is asked for.
#[derive(Default)]
struct AccountRows {
    /// The lines of each payment. Another device's offline payment has one for each part.
    payments: Vec<Vec<Value>>,
    /// Each line's ID, with the place of its payment.
    places: Vec<(String, usize)>,
    /// The refunded amount of each line.
    returned: SortedMap<String, u64>,
    currency: String,
    is_agent: bool,
}

impl AccountRows {
    /// Reads the lines that mention `word`.
    fn read(device: &DeviceView<'_>, word: &str) -> Self {
        let mut all = lines::mentioning(device.engine, word);
        all.order_by(|it| Reverse((lines::time(it), it["position"].as_u64().unwrap_or(u64::MAX))));
        let currency = device.engine.currency(device.shelf).map(|it| it.code()).unwrap_or_default();
        let (mut rows, mut sales) = (Self { currency, ..Self::default() }, SortedMap::new());
        rows.is_agent = device.engine.advance().is_agent;
        for line in all {
            let state = lines::state(&line);
            if let Some(original) = text(&line["refund_of"]).filter(|_| state == "settled") {
                let sum = rows.returned.entry(original).or_default();
                *sum = sum.saturating_add(line["amount_minor"].as_u64().unwrap_or(0));
            }
            if lines::is_own(device, &line) {
                continue;
            }
            let next = rows.payments.len();
            let at = sale_of(&line).map_or(next, |it| *sales.entry((it, state)).or_insert(next));
            rows.places.push((lines::id(&line).to_owned(), at));
            match rows.payments.get_mut(at) {
                Some(parts) => parts.push(line),
                None => rows.payments.push(vec![line]),
            }
        }
        rows
    }

    fn iter(&self) -> impl Iterator<Item = WalletPayment> {
        self.payments.iter().filter_map(|parts| self.row(parts))
    }

    fn find(&self, id: &str) -> Option<WalletPayment> {
        self.row(&self.payments[self.places.iter().find(|(it, _)| it == id)?.1])
    }

    fn row(&self, parts: &[Value]) -> Option<WalletPayment> {
        let returned = |line| self.returned.get(lines::id(line)).copied().unwrap_or(0);
        let mut rows = parts.iter().map(|line| account_row(line, &self.currency, returned(line)));
        let mut newest = rows.next()?;
        let whole = &mut newest.row.payment;
        for part in rows.map(|it| it.row.payment) {
            if whole.parts.is_empty() {
                whole.parts.push(whole.id.clone());
            }
            whole.parts.insert(0, part.id.clone());
            whole.id = part.id;
            whole.amount_minor = whole.amount_minor.saturating_add(part.amount_minor);
            whole.returned_minor = whole.returned_minor.saturating_add(part.returned_minor);
        }
        let AccountDetails { hold, voucher, step, .. } = &newest.details;
        let is_rail = newest.row.whole.as_ref().is_some_and(|it| it.method == Method::Rail);
        // Lines from notices and receipts lack the bank's mark.
        if parts.iter().any(|it| it["is_cash"] == true) {
            newest.row.cover.cash = cash::direction(self.is_agent, &newest.row.payment);
        } else if hold.is_none() && voucher.is_none() && step.is_none() && !is_rail {
            newest.row.cover.cash = cash::of(self.is_agent, &newest.row.payment);
        }
        Some(newest)
    }
}

fn account_row(line: &Value, currency: &str, returned_minor: u64) -> WalletPayment {
    let word = |field: &str| text(&line[field]);
    let value = |field: &str| Some(line[field].clone()).filter(|it| !it.is_null());
    let payment = Payment {
        id: lines::id(line).to_owned(),
        parts: Vec::new(),
        direction: word("direction").unwrap_or_default(),
        // A clearing is no new sale: its payments were counted when a device took them.
        kind: if lines::is_clearing(line) {
            "clearing".to_owned()
        } else if lines::is_savings(line) {
            "savings".to_owned()
        } else {
            word("kind").unwrap_or_default()
        },
        state: lines::state(line).to_owned(),
        unsure: false,
        request: word("request"),
        carried_by: None,
        amount_minor: line["amount_minor"].as_u64().unwrap_or(0),
        returned_minor,
        currency: currency.to_owned(),
        counterparty: word("other"),
        name: word("other_name"),
        memo: word("memo").unwrap_or_default(),
        time: lines::time(line),
        claim_until: 0,
        sequence: 0,
        asked_minor: None,
        reason: None,
        verdict: None,
        outcome: None,
    };
    let (mut row, whole) = (CoveredPayment::new(payment, PaymentCover::default()), whole(line));
    (row.status, row.whole) = (Some(whole.payment_status), Some(whole));
    let mut details = AccountDetails::default();
    (details.refund_of, details.hold) = (word("refund_of"), word("hold"));
    (details.held_until, details.voucher) = (line["held_until"].as_u64(), line["voucher"].as_u64());
    // An order's authorization is held too, but not for a review.
    details.review = word("review").filter(|_| line["capture_before"].is_null());
    (details.via, details.step, details.elsewhere) =
        (value("via"), value("step"), word("elsewhere"));
    (details.key, details.context) = (word("key"), value("context"));
    WalletPayment::new(row, Some(details))
}

/// Returns the bank's model of a line's payment. One that the bank has yet to list, or that was
/// stored by an earlier release, has only its state to go by.
fn whole(line: &Value) -> payment::Payment {
    serde_json::from_value(line.clone()).unwrap_or_else(|_| {
        let reason = match lines::state(line) {
            "settled" => None,
            "held" if line["review"] == "held" => Some(StatusReason::Review),
            "held" | "delivered" => Some(StatusReason::Bank),
            "contested" => Some(StatusReason::DoubleSpend),
            _ => Some(StatusReason::Declined),
        };
        let (id, minor) = (lines::id(line), line["amount_minor"].as_u64().unwrap_or(0));
        let is_entry = id.parse::<hundi_ledger::id::Hash>().is_ok();
        let method = if is_entry { Method::Offline } else { Method::Account };
        let original = text(&line["refund_of"]).unwrap_or_else(|| id.to_owned());
        payment::Payment::new(original, method, vec![Leg::new(id.to_owned(), minor, reason)])
    })
}
