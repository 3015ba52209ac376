//! Wallet operations: payment requests, payments, refunds, limits, balance and history.

use crate::money::in_major_units;
use crate::multi_part::merge_parts;
use crate::pager::Pager;
use crate::pasted;
use crate::payment::{self, first_part, is_payer_proven};
use crate::reason::{
    UNFUNDED, limit_message, needs_funds, pay_error_code, pay_error_message, reason,
    request_error_code,
};
use crate::village_box::BoxName;
use crate::{Refusal, app, cash, cover};
use core::ops::Range;
use data_encoding::HEXLOWER;
use hundi_api::cover::{CoveredHistory, CoveredPayment};
use hundi_api::mesh::Alerts;
use hundi_api::payment::StatusReason;
use hundi_api::wallet::{
    Balance, DecodedRequest, Grant, History, Limit, Link, NewPaymentRequest, Paid, Pay, Payment,
    Recall, Recalled, Refund, Request, Signed, Withdraw, Withdrawn,
};
use hundi_engine::ask::{self, Ask};
use hundi_engine::output::{RefundError, RequestError};
use hundi_engine::wallet::{GrantView, PaymentAssurance, PaymentState, PaymentView, Purpose};
use hundi_engine::{Answer, Command, Engine, display_name};
use hundi_ledger::codec::{List, Text, TextError};
use hundi_ledger::id::{Hash, RequestId};
use hundi_ledger::limits::MEMO_BYTES_MAX;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::certificate::ROLE_ISSUE;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::{Key, Shelf};
use hundi_ledger::request::PARTS_HINT;
use hundi_ledger::request::{HINTS_MAX, PaymentRequest, named};
use hundi_ledger::trust::VerifiedItem;

/// Prefix of a Bluetooth session in a request's hints.
const BLE_HINT: &str = "ble:";
/// Prefix of a Bluetooth session in a link's query string.
const BLE_PARAMETER: &str = "ble=";

/// What a device says while [`Balance::awaits_new_grants`] is set.
pub const AWAITS_NEW_GRANTS: &str = "your bank has replaced a key, and this device waits for its \
    new grants: reach the bank, a box or a courier. No money is lost. If the device is new, give \
    your bank the output of `hundi id`";

pub(crate) const NOT_REFUNDABLE: &str = "only a payment that you received can be refunded";

/// Engine commands to execute, and a function that turns their result into an API response once it
/// is durable.
pub struct Order<T> {
    before: Option<Command>,
    command: Command,
    respond: ResponseMapper<T>,
}

/// Converts an engine result into an API response.
pub type ResponseMapper<T> =
    Box<dyn FnOnce(Answer, &Engine, &dyn Shelf) -> Result<T, Refusal> + Send>;

impl<T> Order<T> {
    fn new<A: Ask>(
        asked: A,
        map_answer: impl FnOnce(A::Answer, &Engine, &dyn Shelf) -> Result<T, Refusal> + Send + 'static,
    ) -> Self {
        let tell = |answer, engine: &Engine, shelf: &dyn Shelf| {
            let answer = A::read(answer);
            let answer =
                answer.ok_or_else(|| Refusal::conflict("unexpected response from the engine"));
            map_answer(answer?, engine, shelf)
        };
        Self { before: None, command: asked.into(), respond: Box::new(tell) }
    }

    /// Returns the engine commands in order, and the function that maps the last one's result to a
    /// response.
    pub fn split(self) -> (impl Iterator<Item = Command> + Send, ResponseMapper<T>) {
        (self.before.into_iter().chain([self.command]), self.respond)
    }
}

/// Returns the offline limit and payment totals at Unix time `now` (`GET /v1/balance`).
///
/// # Errors
/// Fails if the node is a relay without a wallet.
pub fn balance(engine: &Engine, shelf: &dyn Shelf, now: u32) -> Result<Balance, Refusal> {
    let balance = engine.balance(now, shelf);
    let balance = balance
        .ok_or_else(|| Refusal::conflict("this node only relays payments: it has no wallet"))?;
    let grants = &balance.grants;
    let sum = |of: fn(&GrantView) -> Amount| grants.iter().map(|it| of(it).minor()).sum();
    let shown = |grant: &GrantView| Grant {
        serial: grant.serial.0,
        limit_minor: grant.limit.minor(),
        left_minor: grant.left.minor(),
        expiry: grant.expiry.into(),
    };
    Ok(Balance {
        currency: balance.currency.map(|currency| currency.code()),
        awaits_new_grants: balance.currency.is_none() && is_issuing_key_retired(engine),
        name: engine.own_author().and_then(|own| engine.name_of(&own, shelf)),
        serial: balance.grant.map(|grant| grant.serial.0),
        granted_minor: sum(|grant| grant.limit),
        left_minor: sum(|grant| grant.left),
        withheld_minor: balance.withheld.minor(),
        can_pay_now_minor: grants.iter().map(|grant| grant.cap.minor()).max().unwrap_or(0),
        can_pay_in_parts_minor: balance.in_parts.minor(),
        payments_left: grants.iter().map(|grant| grant.payments_left).max().unwrap_or(0),
        expiry: grants.iter().map(|grant| grant.expiry.into()).max(),
        grants: grants.iter().map(shown).collect(),
        asked_minor: balance.asked.map(Amount::minor),
        ended: balance.ended,
        barred: balance.barred,
        receives_only: balance.receives_only,
        promised_unsettled_minor: balance.promised.minor(),
        refunds_promised_minor: balance.refunds_promised.minor(),
        received_verified_minor: balance.received_verified.minor(),
        received_settled_minor: balance.received_settled.minor(),
        interbank_pending_minor: uncredited_minor(engine, shelf),
    })
}

/// Whether the device's bank has retired a key that signed grants.
fn is_issuing_key_retired(engine: &Engine) -> bool {
    let Some(own) = engine.own_author() else { return false };
    engine.replica().trust().of(own.bank).any(|it| it.is_retired() && it.roles & ROLE_ISSUE != 0)
}

/// Returns what other banks have settled for this device, and its own bank has yet to credit.
fn uncredited_minor(engine: &Engine, shelf: &dyn Shelf) -> u64 {
    let mut minor = 0_u64;
    visit_interbank_payments(engine, shelf, &mut |row| {
        let waiting = row.whole.filter(|it| it.status_reason == Some(StatusReason::Interbank));
        minor = minor.saturating_add(waiting.map_or(0, |it| it.pending_minor));
    });
    minor
}

/// Visits the recent payments, unless the network has only one bank.
pub(crate) fn visit_interbank_payments(
    engine: &Engine,
    shelf: &dyn Shelf,
    visit: &mut dyn FnMut(CoveredPayment),
) {
    if engine.replica().trust().network().definition().banks.len() > 1 {
        visit_payments(engine, shelf, 0..1, &mut |row| {
            visit(row);
            true
        });
    }
}

/// Returns how many freezes and double-spend proofs are held at Unix time `now`, and how up to date
/// they are (`GET /v1/alerts`).
pub fn alerts(engine: &Engine, now: u32) -> Alerts {
    let (status, mut alerts) = (engine.mesh_status(now), Alerts::default());
    alerts.live = status.alerts as u64;
    alerts.as_of = status.alerts_as_of.map(u64::from);
    alerts
}

/// Lists the device's payments, merging multi-part ones (`GET /v1/history`).
pub fn history(engine: &Engine, shelf: &dyn Shelf) -> History {
    let payments = covered_history(engine, shelf).payments.into_iter();
    History { payments: payments.map(|it| it.payment).collect(), next: None }
}

/// Like [`history`], with each payment's cover.
pub fn covered_history(engine: &Engine, shelf: &dyn Shelf) -> CoveredHistory {
    history_page(engine, shelf, None, usize::MAX).unwrap_or_default()
}

/// Lists at most `limit` payments after the one with the ID `after`, or returns `None` if there is no
/// such payment. Older payments are not read.
pub fn history_page(
    engine: &Engine,
    shelf: &dyn Shelf,
    after: Option<&str>,
    limit: usize,
) -> Option<CoveredHistory> {
    let mut pager = Pager::new(after, limit, |row: &CoveredPayment| &row.payment.id);
    visit_payments(engine, shelf, 0..usize::MAX, &mut |row| pager.offer(row));
    pager.finish().map(|(payments, next)| CoveredHistory { payments, next })
}

/// Visits the payments of some pages of the history, newest first, until `visit` returns false.
pub(crate) fn visit_payments(
    engine: &Engine,
    shelf: &dyn Shelf,
    pages: Range<usize>,
    visit: &mut dyn FnMut(CoveredPayment) -> bool,
) {
    engine.visit_history(pages, shelf, &mut |entry| {
        first_part(&entry) != entry.id || {
            let row = covered_row(engine, shelf, &merge_parts(engine, shelf, entry));
            visit(app::with_clearing(engine, row))
        }
    });
}

/// Counts the unsettled log entries that this device relays for others, as neither payer nor payee.
pub fn carried(engine: &Engine, shelf: &dyn Shelf) -> usize {
    let (replica, view) = (engine.replica(), engine.view(shelf));
    let payers = replica.undecided().filter_map(|(author, _)| replica.peek(author, &view));
    let is_others = |id: &Hash| engine.payment(id, shelf).is_none();
    payers
        .map(|it| it.entries().chain(it.late()).filter(|claim| is_others(&claim.id)).count())
        .sum()
}

/// Returns one payment (`GET /v1/payments/ID`).
///
/// # Errors
/// Fails if the ID is invalid or unknown.
pub fn payment(engine: &Engine, shelf: &dyn Shelf, id: &str) -> Result<Payment, Refusal> {
    covered_payment(engine, shelf, id).map(|it| it.payment)
}

pub(crate) fn covered_payment(
    engine: &Engine,
    shelf: &dyn Shelf,
    id: &str,
) -> Result<CoveredPayment, Refusal> {
    find(engine, shelf, parse_id(id)?)
        .map(|view| app::with_clearing(engine, covered_row(engine, shelf, &view)))
}

/// Decodes a payment request for the payer, including whether it is already paid
/// (`POST /v1/requests/read`).
///
/// # Errors
/// Fails if the text is not a payment request link.
pub fn read_request(
    engine: &Engine,
    shelf: &dyn Shelf,
    body: &Link,
) -> Result<DecodedRequest, Refusal> {
    let named::NamedRequest { request: asked, grant } = read_link(engine, &body.uri)?;
    let paid = payments_of(engine, shelf, asked.request).first().map(Hash::to_string);
    let paid = paid.or_else(|| app::paid_from_account(engine, &asked).map(|it| it.id));
    // Use the payee's name from the link only if the bank's signature on it verifies.
    let trust = engine.replica().trust();
    let signed = grant.and_then(|grant| trust.verify(Item::Grant(grant)).ok());
    let name = signed.and_then(|item| match item {
        VerifiedItem::Grant(grant) => grant.display_name.as_deref().map(display_name::unpack),
        _ => None,
    });
    Ok(DecodedRequest {
        request: asked.request.to_string(),
        payee: asked.payee.to_string(),
        name: name.or_else(|| engine.name_of(&asked.payee, shelf)),
        amount_minor: asked.amount.map(Amount::minor),
        currency: asked.currency.code(),
        memo: asked.memo.to_string(),
        expires: asked.expires.into(),
        paid,
        is_own: engine.own_author() == Some(asked.payee),
        standing: asked.request.is_standing(),
        takes_parts: asked.takes_parts(),
        near: box_of(&asked).or_else(|| BoxName::find(&body.uri)).map(|name| name.to_string()),
    })
}

/// Creates a payment request (`POST /v1/requests`). `hints` tell the payer how to reach this
/// device; any beyond the request's limit are dropped.
///
/// # Errors
/// Fails on invalid input. Engine errors are reported through the [`Order`].
pub fn request(
    body: NewPaymentRequest,
    hints: Vec<String>,
) -> Result<Order<PaymentRequest>, Refusal> {
    let currency = body.currency.map(|code| Currency::new(&code)).transpose();
    let hints = hints.into_iter().take(HINTS_MAX).map(Text::new);
    let hints: Vec<_> = hints.collect::<Result<_, _>>().map_err(Refusal::input)?;
    let command = ask::Request {
        currency: currency.map_err(Refusal::input)?,
        amount: amount(body.amount_minor)?,
        memo: memo(body.memo)?,
        expires_s: body.expires_s,
        standing: body.standing,
        hints: List::new(hints).map_err(Refusal::input)?,
    };
    Ok(Order::new(command, |made, engine, _| {
        made.map_err(|error| {
            if error == RequestError::NotEnrolled && is_issuing_key_retired(engine) {
                return Refusal::conflict(AWAITS_NEW_GRANTS);
            }
            let many = (error == RequestError::TooMany).then_some("many-requests");
            Refusal::conflict(error).because(many)
        })
    }))
}

/// Cancels an unpaid request (`POST /v1/requests/withdraw`).
///
/// # Errors
/// Fails on invalid input. Engine errors are reported through the [`Order`].
pub fn withdraw(body: &Withdraw) -> Result<Order<Withdrawn>, Refusal> {
    let request = pasted::parse(&body.request).map_err(|error| {
        Refusal::input(format!("{:?} is not a valid request ID: {error}", body.request))
    })?;
    Ok(Order::new(ask::Withdraw { request }, |paid, engine, shelf| {
        let paid = paid.map(|id| find(engine, shelf, id).map_or(id, |payment| payment.id));
        Ok(Withdrawn { paid: paid.map(|id| id.to_string()) })
    }))
}

pub(crate) fn read_link(engine: &Engine, link: &str) -> Result<named::NamedRequest, Refusal> {
    let read = crate::link::read(link, &engine.replica().network());
    read.map_err(|error| Refusal::input(error).because(Some(request_error_code(&error))))
}

/// Formats a payment request as a link to the wallet page at `origin`. Includes the payee's
/// bank-verified name, if it may be shown.
pub fn link(engine: &Engine, shelf: &dyn Shelf, request: &PaymentRequest, origin: &str) -> String {
    let text = engine.name_record(&request.payee, shelf).and_then(|card| request.to_named(&card));
    // A request that includes the payee's name has no room for connection hints, so they go in the
    // URL's query. Older wallet pages read only the fragment.
    let session = request.hints.iter().find_map(|hint| hint.strip_prefix(BLE_HINT));
    let session = session.map(|session| format!("{BLE_PARAMETER}{session}"));
    let parts = (session.is_some() && request.takes_parts()).then(|| PARTS_HINT.to_owned());
    let hints = box_of(request).map(|name| name.hint()).into_iter().chain(session).chain(parts);
    let hints = Vec::from_iter(hints);
    match text {
        None => format!("{origin}/#{}", request.to_uri()),
        Some(text) if hints.is_empty() => format!("{origin}/#{text}"),
        Some(text) => format!("{origin}/?{}#{text}", hints.join("&")),
    }
}

/// Prefixes a bare request code with the payee's card (bank-signed name), keeping the code's hints
/// (`POST /v1/requests/name`). Older releases read only the code.
///
/// # Errors
/// Fails if the text is not a payment request link.
pub fn name_request(engine: &Engine, shelf: &dyn Shelf, body: Link) -> Result<Link, Refusal> {
    let named::NamedRequest { request, grant } = read_link(engine, &body.uri)?;
    let own = engine.own_author().filter(|own| *own == request.payee && grant.is_none());
    let named = own.and_then(|own| request.to_named(&engine.name_record(&own, shelf)?));
    Ok(named.map_or(body, |named| Link { uri: format!("{named}#{}", request.to_uri()) }))
}

/// Reads a payment link, with its Bluetooth hint.
///
/// # Errors
/// Fails if the text is not a payment request link.
pub fn read_with_session(engine: &Engine, link: &str) -> Result<PaymentRequest, Refusal> {
    Ok(with_session(read_link(engine, link)?.request, link))
}

/// Restores the Bluetooth hints that [`link`] moved into the query.
fn with_session(mut request: PaymentRequest, link: &str) -> PaymentRequest {
    let mut parameters = link.rsplit(['?', '&', '#']);
    let session = parameters.find_map(|parameter| parameter.strip_prefix(BLE_PARAMETER));
    let hint = session.and_then(|session| Text::new(format!("{BLE_HINT}{session}")).ok());
    if let Some(hint) = hint.filter(|_| request.hints.is_empty()) {
        let parts =
            link.split(['&', '#']).find(|it| *it == PARTS_HINT).and_then(|it| Text::new(it).ok());
        request.hints = List::new([hint].into_iter().chain(parts).collect()).unwrap_or_default();
    }
    request
}

fn box_of(request: &PaymentRequest) -> Option<BoxName> {
    request.hints.iter().find_map(|hint| BoxName::find(hint))
}

/// Converts a payment request to the API response for its payee.
pub fn shown(request: &PaymentRequest, ble: bool) -> Request {
    Request {
        uri: request.to_uri(),
        request: request.request.to_string(),
        amount_minor: request.amount.map(Amount::minor),
        currency: request.currency.code(),
        expires: request.expires.into(),
        ble,
    }
}

/// Decodes the request in `body` and builds the order that pays it, at Unix time `now`
/// (`POST /v1/payments`).
///
/// # Errors
/// Fails on invalid input. Engine errors are reported through the [`Order`].
pub fn pay(
    engine: &Engine,
    shelf: &dyn Shelf,
    body: Pay,
    now: u32,
) -> Result<(PaymentRequest, Order<Paid>), Refusal> {
    let named::NamedRequest { request, grant } = read_link(engine, &body.uri)?;
    let command = ask::Pay {
        request: request.clone(),
        amount: amount(body.amount_minor)?,
        memo: body.memo.map(memo).transpose()?,
        category: body.category,
        again: body.again,
    };
    let (before, asked) = (payments_of(engine, shelf, request.request), request.clone());
    let mut order =
        Order::new(command, move |answer, engine: &Engine, shelf: &dyn Shelf| match answer {
            Ok(id) => Ok(Paid {
                id: id.to_string(),
                state: find(engine, shelf, id)?.state.word().to_owned(),
                resumed: before.contains(&id),
                search_s: None,
            }),
            Err(error) => {
                let said = limit_message(&error, engine, shelf, &asked, now);
                let said = said.unwrap_or_else(|| pay_error_message(&error, &asked, now));
                Err(Refusal::conflict(said).because(pay_error_code(&error)))
            }
        });
    // Store the payee's bank-signed record first, so that the history shows their name.
    order.before =
        grant.map(|grant| ask::Publish { items: vec![Item::Grant(grant).encode()] }.into());
    Ok((with_session(request, &body.uri), order))
}

/// Refunds a received payment (`POST /v1/refunds`).
///
/// # Errors
/// Fails on invalid input. Engine errors are reported through the [`Order`].
pub fn refund(body: Refund) -> Result<Order<Signed>, Refusal> {
    let payment = parse_id(&body.payment)?;
    let returned = amount(Some(body.returned_minor))?.unwrap_or_default();
    let sum = amount(body.amount_minor)?;
    let command = ask::Refund { payment, sum, returned, memo: memo(body.memo)? };
    Ok(Order::new(command, move |answer, engine, shelf| match answer {
        Ok(id) => {
            let state = find(engine, shelf, id)?.state.word().to_owned();
            Ok(Signed { id: id.to_string(), state: Some(state) })
        }
        Err(error) => {
            let original = engine.payment(&payment, shelf);
            let (said, code) = match error {
                RefundError::Already { .. } => (error.to_string(), Some("refunded")),
                RefundError::Funds { left } => (
                    format!(
                        "with an advance, you can refund at most {left} minor units now: refund \
                         less, or try again when more of your sales are paid"
                    ),
                    Some("funds"),
                ),
                RefundError::Sum { .. } => (error.to_string(), Some("amount")),
                RefundError::Unknown if original.is_some() => {
                    (NOT_REFUNDABLE.to_owned(), Some("not-refundable"))
                }
                _ => (error.to_string(), None),
            };
            let said = original.map_or(said.clone(), |it| in_major_units(&said, it.currency));
            Err(Refusal::conflict(said).because(code))
        }
    }))
}

/// Moves funds from the offline limit back to the account (`POST /v1/recall`).
///
/// # Errors
/// Fails on invalid input. Engine errors are reported through the [`Order`].
pub fn recall(body: &Recall) -> Result<Order<Recalled>, Refusal> {
    let amount = Amount::new(body.amount_minor).map_err(Refusal::input)?;
    Ok(Order::new(ask::Recall { amount }, |answer, engine, shelf| {
        let ids =
            answer.map_err(|error| Refusal::conflict(error).because(pay_error_code(&error)))?;
        let entry = |id| shelf.item(&Key::entry(engine.own_author()?, id));
        let entries = ids.into_iter().filter_map(entry).map(|entry| HEXLOWER.encode(&entry));
        Ok(Recalled { entries: entries.collect() })
    }))
}

/// Closes the offline limit (`POST /v1/close`).
pub fn close() -> Order<Signed> {
    Order::new(ask::Close, |answer, _, _| match answer {
        Ok(id) => Ok(Signed { id: id.to_string(), state: None }),
        Err(error) => Err(Refusal::conflict(error)),
    })
}

/// Requests a new offline limit (`POST /v1/limit`). The bank's response arrives over the mesh.
///
/// # Errors
/// Fails on invalid input. Engine errors are reported through the [`Order`].
pub fn limit(body: Limit) -> Result<Order<Signed>, Refusal> {
    let limit = Amount::new(body.limit_minor).map_err(Refusal::input)?;
    if limit.is_zero() {
        return Err(Refusal::input("ask for a limit above zero: to end the limit, use `close`"));
    }
    Ok(Order::new(ask::RequestGrant { limit }, |answer, _, _| match answer {
        Ok(id) => Ok(Signed { id: id.to_string(), state: None }),
        Err(error) => Err(Refusal::conflict(error)),
    }))
}

/// Returns the IDs of this device's payments of a request, newest first.
fn payments_of(engine: &Engine, shelf: &dyn Shelf, request: RequestId) -> Vec<Hash> {
    let is_it = |view: &&PaymentView| matches!(view.purpose, Purpose::Payment { request: of, .. } if of == request);
    engine.outgoing(shelf).iter().filter(is_it).map(first_part).collect()
}

fn find(engine: &Engine, shelf: &dyn Shelf, id: Hash) -> Result<PaymentView, Refusal> {
    let missing =
        || Refusal::missing(format!("payment {id} was not found on this device: see its history"));
    engine.payment(&id, shelf).map(|it| merge_parts(engine, shelf, it)).ok_or_else(missing)
}

/// How far behind a payer's clock may be before its payment counts as an old one.
const CLOCK_ERROR_SECONDS: u64 = 3_600;

fn covered_row(engine: &Engine, shelf: &dyn Shelf, view: &PaymentView) -> CoveredPayment {
    let ((mut cover, refusal), mut row) =
        (cover::of_payment(engine, view), history_row(engine, view));
    let whole = payment::of_entry(engine, shelf, view);
    let left_out = whole.as_ref().and_then(|it| it.total_minor.checked_sub(row.amount_minor));
    cover.shortfall_minor = left_out.filter(|it| *it > 0);
    cover.signed_at = Some(view.signed_at.into()).filter(|at| at + CLOCK_ERROR_SECONDS < row.time);
    cover.needs_funds = needs_funds(engine, shelf, view);
    cover.cash = cash::of(engine.advance().is_agent, &row);
    if cover.needs_funds && view.state == PaymentState::Rejected {
        row.reason = Some(UNFUNDED.to_owned());
    }
    if let Some(refusal) = refusal.filter(|_| row.state != "settled") {
        row.reason = Some(format!("the bank refused the claim: {refusal}"));
    }
    let mut covered = CoveredPayment::new(row, cover);
    (covered.status, covered.whole) = (whole.as_ref().map(|it| it.payment_status), whole);
    covered
}

/// Converts a payment to its API representation.
fn history_row(engine: &Engine, view: &PaymentView) -> Payment {
    let (unsure, carried_by) = match view.sureness {
        PaymentAssurance::Unsure => (true, None),
        PaymentAssurance::Carried(by) => (false, Some(by)),
        _ => (false, None),
    };
    Payment {
        id: view.id.to_string(),
        parts: view.parts.iter().map(Hash::to_string).collect(),
        direction: if view.outgoing { "out" } else { "in" }.to_owned(),
        kind: kind(view).to_owned(),
        state: view.state.word().to_owned(),
        unsure,
        request: match &view.purpose {
            Purpose::Payment { request, .. } if !view.is_recall => Some(request.to_string()),
            _ => None,
        },
        carried_by,
        amount_minor: view.sum.minor(),
        returned_minor: view.refund.map_or(0, |(_, sum)| sum.minor()),
        currency: view.currency.code(),
        counterparty: view.party.filter(|_| !view.is_recall).map(|party| party.to_string()),
        name: view.name.clone(),
        memo: view.memo.clone(),
        // Use the arrival time for incoming payments, so that the payer's clock cannot set the date
        // of a sale.
        time: if view.outgoing { view.signed_at } else { view.first_at }.into(),
        claim_until: view.claim_until.into(),
        sequence: view.sequence,
        asked_minor: match view.purpose {
            Purpose::GrantRequest { limit } => Some(limit.minor()),
            _ => None,
        },
        reason: reason(view, is_payer_proven(engine, view)),
        verdict: view.verdict.map(|verdict| format!("{verdict:?}")),
        outcome: view.outcome.map(|outcome| format!("{outcome:?}")),
    }
}

fn kind(view: &PaymentView) -> &'static str {
    match view.purpose {
        Purpose::Payment { .. } if view.is_recall => "recall",
        Purpose::Payment { .. } => "payment",
        Purpose::Refund { .. } => "refund",
        Purpose::GrantRequest { .. } => "grant request",
        Purpose::Close => "close",
    }
}

fn amount(minor: Option<u64>) -> Result<Option<Amount>, Refusal> {
    minor.map(Amount::new).transpose().map_err(Refusal::input)
}

/// Validates a payment's memo.
fn memo(text: String) -> Result<Text<MEMO_BYTES_MAX>, Refusal> {
    let fits =
        text.char_indices().take_while(|(at, it)| at + it.len_utf8() <= MEMO_BYTES_MAX).count();
    Text::new(text).map_err(|error| match error {
        TextError::TooLong(_) => {
            Refusal::input(format!("the memo is too long: shorten it to {fits} characters"))
        }
        error => Refusal::input(format!("the memo cannot be sent: {error}")),
    })
}

pub(crate) fn parse_id(text: &str) -> Result<Hash, Refusal> {
    pasted::parse(text)
        .map_err(|error| Refusal::input(format!("{text:?} is not a valid payment ID: {error}")))
}
