//! Single-use payment codes (QR codes for one sale) that are paid online.
//!
//! The payment's reference is derived from the code. A code is therefore paid at most once, and the
//! payee's phone can match the payment to its request. A code that was paid offline is rejected
//! too.

use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::{Database, sales};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_journal::account::CustomerId;
use hundi_journal::payments::Payment;
use hundi_journal::state::{EntryContent, EntryStatus};
use hundi_ledger::id::{PublicKey, RequestId};
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::request::PaymentRequest;
use std::iter::from_fn;

/// The lifetime of an ordinary sale's code, at most.
///
/// A code's request ID says whether it is single-use or reusable, unless a wallet from before 0.1.0
/// created it. Such a code is treated as reusable if it expires further ahead than this, so it looks
/// single-use on its last day. The wallet uses the same threshold.
const SALE_SECONDS: u64 = 86_400;
/// Number of the payee's recent offline payments to search when checking whether a QR code is
/// already paid. It exceeds a small merchant's daily volume.
const PAYMENTS_MAX: usize = 2_000;
/// Bounds that search for a payee who is mostly paid online.
const EVENTS_MAX: usize = 4 * PAYMENTS_MAX;
/// A code that expires within this time is probably a sale at a till, whose payer is waiting.
const TILL_SECONDS: u64 = 3_600;
/// The search for such a code covers the last day, or this many events if they go further back.
const TILL_EVENTS: usize = 200;

/// Marks a payment reference as derived from a single-use QR code. Other references are random or
/// hashes, so one in four billion has this prefix by chance.
const REFERENCE_PREFIX: [u8; 4] = *b"code";

/// Returns the payment reference for a single-use code, or `None` for a reusable code.
pub fn single_use_reference(app: &Service, payment_request: &PaymentRequest) -> Option<[u8; 16]> {
    let id = &payment_request.request;
    let is_single_use =
        id.is_single_use() || !id.is_standing() && !outlasts(app, payment_request, SALE_SECONDS);
    is_single_use.then(|| reference(&payment_request.payee.key, id, payment_request.amount))
}

fn outlasts(app: &Service, payment_request: &PaymentRequest, seconds: u64) -> bool {
    // The payee's device set the code's expiry, so compare it with the time that devices use.
    // Against a lagging clock, every code would look long-lived and therefore reusable.
    u64::from(payment_request.expires) > app.clock.for_devices().now() + seconds
}

/// Derives a payment reference from a code. Codes are unsigned, so the amount is hashed in: paying
/// a code with an altered amount does not mark the original as paid.
fn reference(
    payee: &PublicKey,
    RequestId(request): &RequestId,
    amount: Option<Amount>,
) -> [u8; 16] {
    // Payees choose their own request IDs, so include the payee's key to prevent collisions between
    // payees.
    let mut hasher = blake3::Hasher::new_derive_key("hundi 2026 payment by code");
    hasher.update(&payee.0).update(request);
    if let Some(amount) = amount {
        hasher.update(&amount.minor().to_le_bytes());
    }
    let hash = hasher.finalize();
    std::array::from_fn(|at| match at {
        0..4 => REFERENCE_PREFIX[at],
        4..8 => hash.as_bytes()[at],
        _ => request[at - 8],
    })
}

/// Extracts the request ID from a payment reference that was derived from a single-use code.
pub(crate) fn request(reference: &[u8; 16]) -> Option<RequestId> {
    let (beginning, rest) = reference.split_first_chunk::<4>()?;
    let (_, request) = rest.split_last_chunk::<8>()?;
    (*beginning == REFERENCE_PREFIX).then_some(RequestId(*request))
}

/// Whether a payment's reference was derived from a single-use code of this device.
pub(super) fn is_sale_of(payment: &[u8; 16], device: &PublicKey, paid: Amount) -> bool {
    request(payment).is_some_and(|request| {
        [Some(paid), None].into_iter().any(|amount| reference(device, &request, amount) == *payment)
    })
}

/// Returns the database key that marks a payment code as withdrawn.
fn withdrawal_key(payee: &PublicKey, request: &RequestId) -> [u8; 16] {
    reference(payee, request, None)
}

/// Fails if a single-use code has expired, was withdrawn or was paid offline. The caller checks for
/// an online payment.
pub async fn check(app: &Service, payment_request: &PaymentRequest) -> Result<(), Problem> {
    check_not_expired(payment_request, app.clock.now())?;
    let sale = withdrawal_key(&payment_request.payee.key, &payment_request.request);
    if app.with_db(move |db| sales::is_withdrawn(db, &sale)).await? {
        let detail = "this code was cancelled: ask for a new one";
        return Err(Problem::conflict(detail).with_code(ErrorCode::RequestOver));
    }
    check_not_paid_offline(app, payment_request, None).await
}

/// Fails if a single-use code was paid offline. Searches the payments of its payee, or those of
/// `payer` if the payee is at another bank.
pub async fn check_not_paid_offline(
    app: &Service,
    payment_request: &PaymentRequest,
    payer: Option<CustomerId>,
) -> Result<(), Problem> {
    let (payee, request, sum) = (
        payment_request.payee,
        payment_request.request,
        payment_request.amount.unwrap_or_default(),
    );
    let payments = app.bank.ask(move |bank| {
        let customer = bank.authors().get(&payee.key).map(|it| it.customer);
        Some(bank.payments(payer.or(customer)?, u64::MAX))
    });
    let payments = payments.await?;
    // A code does not say when it was created. An unmarked one may be a poster on its last day.
    let any_age = match request.is_single_use() {
        true if outlasts(app, payment_request, TILL_SECONDS) => EVENTS_MAX,
        true => TILL_EVENTS,
        false => 0,
    };
    let since = app.clock.now().saturating_sub(SALE_SECONDS);
    let pays_request = move |paid: &Payment| {
        let is_unpaid = matches!(paid.entry.standing, EntryStatus::Decided(outcome)
            if !matches!(outcome, Outcome::Settled | Outcome::Contested));
        !is_unpaid
            && matches!(paid.entry.opened, Some(EntryContent::Payment { payee: to, request: of, .. })
                if (to, of) == (payee, request))
    };
    let is_paid = app.with_journal(move |journal| {
        let events = payments.into_iter().flat_map(|mut it| from_fn(move || it.next_event()));
        let events = events.take(EVENTS_MAX).enumerate();
        let recent = events.take_while(|(count, (event, _))| *count < any_age || event.at >= since);
        let latest = recent.filter_map(|(_, (_, payment))| payment).take(PAYMENTS_MAX);
        // The amount may have been split across several offline payments.
        let parts = latest.filter(pays_request);
        let paid = parts.map(|it| it.entry.sum().minor()).reduce(u64::saturating_add);
        journal.sound().map(|()| paid >= Some(sum.minor()))
    });
    if is_paid.await? { Err(already_paid_error(payment_request, app.clock.now())) } else { Ok(()) }
}

/// Fails if the payment code has expired.
pub fn check_not_expired(payment_request: &PaymentRequest, now: u64) -> Result<(), Problem> {
    if u64::from(payment_request.expires) >= now {
        return Ok(());
    }
    Err(Problem::conflict("this code has expired: ask for a new one")
        .with_code(ErrorCode::RequestOver))
}

/// Returns the error for a single-use code that is already paid. An expiry error takes precedence.
pub(crate) fn already_paid_error(payment_request: &PaymentRequest, now: u64) -> Problem {
    let paid = || Problem::conflict("this code was already paid: ask for a new one");
    check_not_expired(payment_request, now)
        .err()
        .unwrap_or_else(|| paid().with_code(ErrorCode::CodePaid))
}

/// Records that the payee has withdrawn a payment code, so that it can no longer be paid online.
pub async fn withdraw(
    app: &Service,
    payee: &PublicKey,
    request: &RequestId,
) -> Result<(), Problem> {
    let (sale, at) = (withdrawal_key(payee, request), app.clock.now());
    app.with_db(move |db: &dyn Database| sales::withdraw(db, &sale, at)).await
}
