//! Payment links: the merchant's endpoints. [`redeem`] turns a link into orders.

pub mod redeem;

use super::{create, list};
use crate::dto::payment_links::{NewPaymentLink, PaymentLink, PaymentLinks};
use futures::future::try_join_all;
use hundi_gateway_service::Service;
use hundi_gateway_service::access::RateClass;
use hundi_gateway_service::command::{self, act, change, read};
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::{IdempotencyScope, keyed};
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_storage::db::orders::{Details, derive_id};
use hundi_gateway_storage::db::payment_links::{self, DEACTIVATED, LINKS, Link};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::PaymentLinkId;
use hundi_gateway_types::dto::integrations::ApiScope::{Read, TakePayments};
use hundi_gateway_types::dto::orders::{NewOrder, OrderFilter, OrderStatus, PaymentMethod};
use hundi_journal::account::CustomerId;
use hundi_ledger::money::Amount;
use hundi_risk::DAY;
use serde::Deserialize;
use serde_json::json;
use utoipa::IntoParams;

pub fn commands() -> Vec<Command> {
    vec![
        change(Authenticated, "/v1/payment-links", "Create a payment link", create_link)
            .scopes(&[TakePayments])
            .rate(RateClass::Merchant)
            .body_limit(create::BODY_BYTES_MAX)
            .idempotent(IdempotencyScope::Creation)
            .repeatable(),
        command::find("/v1/payment-links", "List payment links", list_links)
            .scopes(&[Read])
            .rate(RateClass::Merchant),
        read("/v1/payment-links/{id}", "Get a payment link", show)
            .scopes(&[Read])
            .rate(RateClass::Merchant),
        act(
            Authenticated,
            "/v1/payment-links/{id}/deactivate",
            "Deactivate a payment link",
            deactivate,
        )
        .scopes(&[TakePayments])
        .rate(RateClass::Merchant),
    ]
}

const PAGE_LINKS: usize = 20;
const PAGE_LINKS_MAX: usize = 100;
/// Maximum lifetime of a payment link. It also rejects an `expires_at` mistakenly given in
/// milliseconds.
const LIFETIME_DAYS_MAX: u64 = 3_660;

/// Loads a payment link by ID, without checking who owns it.
pub async fn find(app: &Service, id: &str) -> Result<Link, Problem> {
    let PaymentLinkId(id) = id.parse().map_err(|_| missing())?;
    app.with_db(move |db| LINKS.get(db, &id)).await?.ok_or_else(missing)
}

async fn find_own(app: &Service, me: &Customer, id: &str) -> Result<Link, Problem> {
    let link = find(app, id).await?;
    me.all_accounts().contains(&CustomerId(link.account)).then_some(link).ok_or_else(missing)
}

fn missing() -> Problem {
    Problem::not_found("there is no such payment link: check its ID")
        .with_code(ErrorCode::NoPaymentLink)
}

async fn create_link(call: Call, body: NewPaymentLink) -> Result<PaymentLink, Problem> {
    let (key, Call { app, by: me, .. }) = (call.reference_or(None)?, call);
    let id = PaymentLinkId(create::secret_id(&app, derive_id(&[b"link", &key.0])).await?);
    let fingerprint = create::fingerprint(json!(body));
    let read = || app.with_db(move |db| LINKS.get(db, &id.0));
    let link = keyed::run(read, || build(&app, &me, (id, fingerprint), body)).await?;
    let link = app.with_db(move |db| payment_links::add(db, &link)).await?;
    keyed::check_reach(&me, CustomerId(link.account))?;
    if link.details.fingerprint != Some(fingerprint) {
        return Err(keyed::used(&format!("payment link {id}, with other details")));
    }
    render(&app, link).await
}

/// Validates a request for a payment link and builds the link. Also runs the validation that the
/// link's orders will have to pass.
async fn build(
    app: &Service,
    me: &Customer,
    (id, fingerprint): (PaymentLinkId, [u8; 16]),
    body: NewPaymentLink,
) -> Result<Link, Problem> {
    let in_currency = body.currency.as_ref().and_then(|it| me.account_in(&it.to_ascii_uppercase()));
    let (account, row) =
        me.account(body.account.clone().or(in_currency.map(|it| it.to_string())).as_deref())?;
    let is_fixed = body.amount_minor.is_some() || !body.items.is_empty();
    check_range(&body, is_fixed)?;
    let expires_at = expiry(&body, app.clock.now())?;
    let order = NewOrder {
        amount_minor: if is_fixed { body.amount_minor } else { Some(1) },
        currency: body.currency,
        reference: body.reference,
        description: body.description,
        items: body.items,
        discount: body.discount,
        questions: body.questions,
        metadata: body.metadata,
        capture_method: body.capture_method,
        payment_methods: body.payment_methods,
        success_url: body.success_url,
        cancel_url: body.cancel_url,
        ..NewOrder::default()
    };
    let (total, details) = create::check(&order)?;
    create::check_currency(&order, row.currency)?;
    let payment_methods = create::payment_methods(&order)?;
    if body.single_use && payment_methods.contains(&PaymentMethod::Offline) {
        let detail = "a second offline payment cannot be prevented: omit `offline` or `single_use`";
        return Err(Problem::input(detail).with_code(ErrorCode::PaymentMethod));
    }
    if let Some(till) = &body.till {
        super::tills::require_active(app, *account, till).await?;
    }
    Ok(Link {
        id,
        account: account.0,
        currency: row.currency.code(),
        amount_minor: is_fixed.then_some(total),
        amount_min_minor: body.amount_min_minor,
        amount_max_minor: body.amount_max_minor,
        single_use: body.single_use,
        capture_method: body.capture_method.unwrap_or_default(),
        payment_methods,
        till: body.till,
        details: Details { fingerprint: Some(fingerprint), ..details },
        created_micros: app.clock.micros(),
        expires_at,
    })
}

fn check_range(body: &NewPaymentLink, is_fixed: bool) -> Result<(), Problem> {
    let (min, max, limit) = (body.amount_min_minor, body.amount_max_minor, Amount::MAX.minor());
    let rule = if is_fixed && min.or(max).is_some() {
        "limit the payer's choice: omit them, or `amount_minor` and `items`".to_owned()
    } else if ![1, min.unwrap_or(1), max.unwrap_or(limit), limit].is_sorted() {
        format!("must be in that order, from 1 to {limit}")
    } else {
        return Ok(());
    };
    Err(Problem::input(format!("`amount_min_minor` and `amount_max_minor` {rule}"))
        .with_code(ErrorCode::Amount))
}

fn expiry(body: &NewPaymentLink, now: u64) -> Result<Option<u64>, Problem> {
    let seconds = match (body.expires_at, body.expires_s) {
        (None, None) => return Ok(None),
        (Some(_), Some(_)) => 0,
        (Some(at), None) => at.saturating_sub(now),
        (None, Some(seconds)) => seconds,
    };
    if (1..=LIFETIME_DAYS_MAX * DAY).contains(&seconds) {
        return Ok(Some(now.saturating_add(seconds)));
    }
    let detail = format!(
        "the expiry must be within the next {LIFETIME_DAYS_MAX} days: give either `expires_s`, or `expires_at` in Unix seconds (now {now})"
    );
    Err(Problem::input(detail).with_code(ErrorCode::Expiry))
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct LinkFilter {
    /// Only the links of this account.
    account: Option<String>,
    /// Cursor: `next` from the previous page.
    after: Option<String>,
    /// Page size, at most 100. Defaults to 20.
    limit: Option<usize>,
}

async fn list_links(
    Call { app, by: me, .. }: Call,
    page: LinkFilter,
) -> Result<PaymentLinks, Problem> {
    let limit = page.limit.unwrap_or(PAGE_LINKS);
    if !(1..=PAGE_LINKS_MAX).contains(&limit) {
        let detail = format!(
            "`limit` must be from 1 to {PAGE_LINKS_MAX}: use `after` to fetch further pages"
        );
        return Err(Problem::input(detail).with_code(ErrorCode::Limit));
    }
    let after = match &page.after {
        Some(id) => Some(find_own(&app, &me, id).await.map_err(|problem| {
            if !problem.is_not_found() {
                return problem;
            }
            Problem::not_found("unknown cursor in `after`: use the `next` of the previous page")
                .with_code(ErrorCode::NoPaymentLink)
        })?),
        None => None,
    };
    let accounts: Vec<[u8; 16]> = match page.account.as_deref() {
        None => me.all_accounts().iter().map(|it| it.0).collect(),
        account => vec![me.account(account)?.0.0],
    };
    let links = app
        .with_db(move |db| payment_links::list(db, &accounts, after.as_ref(), limit + 1))
        .await?;
    let has_more = links.len() > limit;
    let mut payment_links = Vec::new();
    for link in links.into_iter().take(limit) {
        payment_links.push(render(&app, link).await?);
    }
    let next = payment_links.last().filter(|_| has_more).map(|it| it.id.clone());
    Ok(PaymentLinks { payment_links, next })
}

async fn show(Call { app, by: me, at: id, .. }: Call) -> Result<PaymentLink, Problem> {
    render(&app, find_own(&app, &me, &id).await?).await
}

/// Permanently deactivates a payment link and cancels its open orders. A retry finishes an
/// interrupted request.
async fn deactivate(Call { app, by: me, at: id, .. }: Call) -> Result<PaymentLink, Problem> {
    let link = find_own(&app, &me, &id).await?;
    let key = link.id;
    if app.with_db(move |db| DEACTIVATED.get(db, &key.0)).await?.is_none() {
        recovery_records::record(&app, Fact::LinkDeactivated { link: key }).await?;
    }
    let mut filter = OrderFilter {
        status: Some(OrderStatus::Open),
        payment_link: Some(id),
        ..OrderFilter::default()
    };
    loop {
        let (open, next) = list::page(&app, vec![CustomerId(link.account)], filter.clone()).await?;
        try_join_all(open.into_iter().map(|order| redeem::cancel_if_open(&app, order))).await?;
        if next.is_none() {
            return render(&app, link).await;
        }
        filter.after = next;
    }
}

async fn render(app: &Service, link: Link) -> Result<PaymentLink, Problem> {
    let origin = app.public_url.as_deref().unwrap_or_default().trim_end_matches('/');
    let status = redeem::status(app, &link).await?;
    Ok(PaymentLink {
        id: link.id.to_string(),
        status,
        url: format!("{origin}/pay/{}", link.id),
        account: CustomerId(link.account).to_string(),
        currency: link.currency,
        amount_minor: link.amount_minor,
        amount_min_minor: link.amount_min_minor,
        amount_max_minor: link.amount_max_minor,
        reference: link.details.reference,
        description: link.details.description,
        items: link.details.items,
        discount: link.details.discount,
        questions: link.details.questions,
        metadata: link.details.metadata,
        single_use: link.single_use,
        capture_method: link.capture_method,
        payment_methods: link.payment_methods,
        success_url: link.details.success_url,
        cancel_url: link.details.cancel_url,
        till: link.till,
        created_at: link.created_micros / 1_000_000,
        expires_at: link.expires_at,
    })
}
