//! Validates and creates orders.

use super::{reload, render};
use hundi_gateway_service::access::RateClass;
use hundi_gateway_service::command::change;
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::{IdempotencyScope, keyed};
use hundi_gateway_service::posting::{holds, order_log};
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::signing::with_keys;
use hundi_gateway_service::{Service, parse, validate};
use hundi_gateway_storage::db::orders::{DETAILS, Details, KEYS, Order, State, derive_id, index};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::{OperationId, OrderId, PaymentLinkId};
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::integrations::ApiScope::TakePayments;
use hundi_gateway_types::dto::orders::{
    CaptureMethod, NewOrder, OrderDiscount, OrderItem, OrderResponse, OrderStatus, PaymentMethod,
};
use hundi_journal::account::CustomerId;
use hundi_ledger::money::{Amount, Currency};
use hundi_risk::DAY;
use serde_json::{Value, json};
use std::collections::BTreeSet;

pub(super) fn command() -> Command {
    change(Authenticated, "/v1/orders", "Create an order", create_own)
        .scopes(&[TakePayments])
        .rate(RateClass::Merchant)
        .idempotent(IdempotencyScope::Creation)
        .body_limit(BODY_BYTES_MAX)
        .repeatable()
}

const LIFETIME_SECONDS: u64 = 3_600;
const LIFETIME_DAYS_MAX: u64 = 30;
const ITEMS_MAX: usize = 100;
const REFERENCE_CHARS_MAX: usize = 200;
const DESCRIPTION_CHARS_MAX: usize = 2_048;
const ITEM_NAME_CHARS_MAX: usize = 250;
/// Room for the longest order or link, even if every character is sent as a six-byte JSON escape.
pub(super) const BODY_BYTES_MAX: usize = 256 * 1024;

async fn create_own(call: Call, body: NewOrder) -> Result<OrderResponse, Problem> {
    let (key, Call { app, by: me, .. }) = (call.reference_or(None)?, call);
    let in_currency = body.currency.as_ref().and_then(|it| me.account_in(&it.to_ascii_uppercase()));
    let named = body.account.clone().or(in_currency.map(|it| it.to_string()));
    let read = || async {
        let Some(order) = find_by_key(&app, key).await? else { return Ok(None) };
        keyed::check_reach(&me, CustomerId(order.state.account))?;
        replay(&app, order, &body).await.map(Some)
    };
    let write = || async {
        let (account, row) = me.account(named.as_deref())?;
        create(&app, (*account, row.currency), key, body.clone(), None).await
    };
    let order = keyed::run(read, write).await?;
    keyed::check_reach(&me, CustomerId(order.state.account))?;
    render(&app, &order).await
}

/// Creates an order, at most once per idempotency `key`.
pub(crate) async fn create(
    app: &Service,
    (account, currency): (CustomerId, Currency),
    key: OperationId,
    body: NewOrder,
    payment_link: Option<PaymentLinkId>,
) -> Result<Order, Problem> {
    let (amount_minor, details) = check(&body)?;
    check_currency(&body, currency)?;
    // Skip this check for an order from a payment link, whose till (point of sale) was checked when
    // the link was created.
    if let (Some(till), None) = (&body.till, payment_link) {
        super::tills::require_active(app, account, till).await?;
    }
    let till =
        body.till.as_deref().map(|it| parse::<PaymentId>(it, "till")).transpose()?.map(|it| it.0);
    let (id, now) = (OrderId(secret_id(app, key.0).await?), app.clock.micros());
    let state = State {
        id,
        version: 0,
        key,
        account: account.0,
        currency: currency.code(),
        amount_minor,
        capture_method: body.capture_method.unwrap_or_default(),
        payment_methods: payment_methods(&body)?,
        till,
        payment_link,
        created_micros: now,
        changed_micros: now,
        expires_at: expiry(app, &body, now / 1_000_000).await?,
        status: OrderStatus::Open,
        payment: None,
        failure: None,
        refused: None,
        captured_minor: 0,
        paid_at: None,
        refunded_offline_minor: 0,
        offline: None,
    };
    // Store the order's details (description, items, metadata) first, so that the order never
    // appears without them.
    let fingerprint = details.fingerprint;
    let stored = app.with_db(move |db| DETAILS.add(db, &id.0, Some(account.0), details)).await?;
    // Different stored details mean that the idempotency key was reused. Allow that for a payment
    // link, whose orders share their text, so that an interrupted creation does not block the key.
    if stored.fingerprint != fingerprint && payment_link.is_none() {
        return Err(keyed::used("a different order"));
    }
    order_log::append(app, state).await?;
    reload(app, id).await
}

pub(crate) async fn find_by_key(app: &Service, key: OperationId) -> Result<Option<Order>, Problem> {
    match projection::with_db(app, move |db| KEYS.get(db, &key.0)).await? {
        Some(id) => order_log::load(app, id).await,
        None => Ok(None),
    }
}

/// Responds to a retried request to create an order. If the database has lost the order's details,
/// stores them again.
async fn replay(app: &Service, order: Order, body: &NewOrder) -> Result<Order, Problem> {
    let ((amount_minor, details), State { id, account, .. }) = (check(body)?, order.state.clone());
    let fields = [
        ("amount_minor", amount_minor == order.state.amount_minor),
        ("capture_method", body.capture_method.unwrap_or_default() == order.state.capture_method),
    ];
    keyed::compare("order", id, &fields)?;
    if order.details.fingerprint.is_some_and(|it| Some(it) != details.fingerprint) {
        return Err(keyed::used(&format!("order {id}, with other details")));
    }
    if order.details.fingerprint.is_some() {
        return Ok(order);
    }
    let order = Order { details, ..order };
    let mut statements = index::update_stmts(None, &order)?;
    statements.push(DETAILS.adding(&id.0, Some(account), &order.details)?);
    app.with_db(move |db| db.change(&statements)).await?;
    Ok(order)
}

/// Derives the ID of an order or payment link from the idempotency key and a bank secret. The ID is
/// unguessable even if the key is predictable, and stays the same if a restore from backup loses
/// the order.
pub(super) async fn secret_id(app: &Service, key: [u8; 16]) -> Result<[u8; 16], Problem> {
    with_keys(app, move |keys| {
        let sealing =
            keys.sealing.first().ok_or_else(|| Problem::internal("the bank has no sealing key"))?;
        let secret = sealing.agree(&sealing.public()).map_err(Problem::internal)?;
        Ok(derive_id(&[b"id", &secret.derive("hundi 2026 order id", &key)[..]]))
    })
    .await
}

/// Validates the parts of a new order that do not depend on the account or the time. Returns its
/// total in minor units and its descriptive details.
pub(crate) fn check(body: &NewOrder) -> Result<(u64, Details), Problem> {
    validate::metadata(&body.metadata)?;
    payment_methods(body)?;
    let url = |text: &Option<String>, field| {
        text.as_deref().map(|it| validate::return_url(it, field)).transpose()
    };
    let details = Details {
        fingerprint: Some(fingerprint(json!(body))),
        reference: optional(body.reference.as_deref(), ErrorCode::Reference, |it| {
            validate::line(it, "reference", REFERENCE_CHARS_MAX)
        })?,
        description: optional(body.description.as_deref(), ErrorCode::Description, |it| {
            validate::text(it, "description", DESCRIPTION_CHARS_MAX)
        })?,
        items: items(&body.items).map_err(|it| it.with_code(ErrorCode::Items))?,
        discount: body.discount.as_ref().map(|it| discount(it, &body.items)).transpose()?,
        questions: super::questions::check(body)?,
        metadata: body.metadata.clone(),
        success_url: url(&body.success_url, "success_url")?,
        cancel_url: url(&body.cancel_url, "cancel_url")?,
    };
    Ok((total(body).map_err(|it| it.with_code(ErrorCode::Amount))?, details))
}

/// Validates a text unless it is missing or blank, and gives a failure the error `code`.
pub(super) fn optional(
    text: Option<&str>,
    code: ErrorCode,
    check: impl FnOnce(&str) -> Result<String, Problem>,
) -> Result<Option<String>, Problem> {
    text.filter(|it| !it.trim().is_empty()).map(check).transpose().map_err(|it| it.with_code(code))
}

pub(super) fn check_currency(body: &NewOrder, currency: Currency) -> Result<(), Problem> {
    if body.currency.as_ref().is_some_and(|it| !it.eq_ignore_ascii_case(&currency.code())) {
        let detail =
            format!("this account is in {currency}: omit `currency`, or name another `account`");
        return Err(Problem::conflict(detail).with_code(ErrorCode::OtherCurrency));
    }
    Ok(())
}

pub(super) fn fingerprint(mut request: Value) -> [u8; 16] {
    // Drop null fields before hashing, so that adding an optional API field does not change the
    // fingerprints used to recognise retries.
    if let Value::Object(fields) = &mut request {
        fields.retain(|_, it| !it.is_null());
    }
    derive_id(&[b"request", request.to_string().as_bytes()])
}

fn items(items: &[OrderItem]) -> Result<Vec<OrderItem>, Problem> {
    if items.len() > ITEMS_MAX || items.iter().any(|it| it.quantity == 0) {
        return Err(Problem::input(format!(
            "an order takes up to {ITEMS_MAX} items, each with a `quantity` of at least 1"
        )));
    }
    let checked = |it: &OrderItem| {
        Ok(OrderItem { name: validate::text(&it.name, "item name", ITEM_NAME_CHARS_MAX)?, ..*it })
    };
    items.iter().map(checked).collect()
}

/// Adds up the items. Returns `None` if there are none.
fn subtotal(items: &[OrderItem]) -> Result<Option<u64>, Problem> {
    let lines = items.iter().map(|it| it.amount_minor.saturating_mul(it.quantity.into()));
    let Some(sum) = lines.reduce(u64::saturating_add) else { return Ok(None) };
    let sum = Amount::new(sum).map_err(|it| Problem::from(it).with_code(ErrorCode::Amount))?;
    Ok(Some(sum.minor()))
}

fn discount(given: &OrderDiscount, items: &[OrderItem]) -> Result<OrderDiscount, Problem> {
    let detail = match subtotal(items)? {
        None => "a discount is taken off `items`: list them at their full price".to_owned(),
        Some(sum) if given.amount_minor >= sum => {
            format!(
                "the discount must be less than {sum}, the sum of the items: a free order needs no payment"
            )
        }
        Some(_) => {
            let name = optional(given.name.as_deref(), ErrorCode::Discount, |it| {
                validate::line(it, "discount's name", ITEM_NAME_CHARS_MAX)
            })?;
            return Ok(OrderDiscount { name, amount_minor: given.amount_minor });
        }
    };
    Err(Problem::input(detail).with_code(ErrorCode::Discount))
}

fn total(body: &NewOrder) -> Result<u64, Problem> {
    let off = body.discount.as_ref().map_or(0, |it| it.amount_minor);
    let what = if off > 0 { "the items minus the discount" } else { "the items" };
    match (body.amount_minor, subtotal(&body.items)?.map(|it| it.saturating_sub(off))) {
        (Some(given), Some(sum)) if given != sum => Err(Problem::input(format!(
            "{what} add up to {sum}, but `amount_minor` is {given}: correct it, or omit it"
        ))),
        (Some(total @ 1..), _) | (_, Some(total @ 1..)) => Ok(Amount::new(total)?.minor()),
        _ => Err(Problem::input("give `amount_minor` or `items`, with a total greater than zero")),
    }
}

pub(super) fn payment_methods(body: &NewOrder) -> Result<Vec<PaymentMethod>, Problem> {
    let Some(methods) = &body.payment_methods else {
        return Ok(vec![PaymentMethod::Wallet, PaymentMethod::Qr, PaymentMethod::Account]);
    };
    let detail = if methods.is_empty() {
        "`payment_methods` is empty: name at least one, or omit it"
    } else if methods.contains(&PaymentMethod::Offline)
        && body.capture_method == Some(CaptureMethod::Manual)
    {
        "an offline payment cannot be captured later: omit `offline`, or use automatic capture"
    } else {
        return Ok(BTreeSet::from_iter(methods).into_iter().copied().collect());
    };
    Err(Problem::input(detail).with_code(ErrorCode::PaymentMethod))
}

async fn expiry(app: &Service, body: &NewOrder, created_at: u64) -> Result<u64, Problem> {
    let now = holds::bank_time(app).await?.max(created_at);
    let seconds = match (body.expires_at, body.expires_s) {
        (Some(_), Some(_)) => None,
        (Some(at), None) => at.checked_sub(now),
        (None, seconds) => seconds.or(Some(LIFETIME_SECONDS)),
    };
    let seconds = seconds.filter(|it| (1..=LIFETIME_DAYS_MAX * DAY).contains(it));
    seconds.map(|it| now.saturating_add(it)).ok_or_else(|| {
        let detail = format!(
            "an order must expire within the next {LIFETIME_DAYS_MAX} days: give either `expires_s`, or `expires_at` in Unix seconds (now {now})"
        );
        Problem::input(detail).with_code(ErrorCode::Expiry)
    })
}
