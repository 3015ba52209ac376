//! Payment requests: a payee asks for money, and the payer accepts, declines or lets the request
//! expire.
//!
//! The journal decides between a payment, a decline and a withdrawal: each uses up the request's ID.

use super::aliases::single_use;
use super::detail::{self, PaymentDetail};
use super::execute::transfer;
use super::pay::{decode_entries, is_shop, owns_account};
use super::{payees, split_bills};
use crate::accounts::cash_slips::parse_memo;
use hundi_api::customer::{Accept, MoneyRequestState, NewMoneyRequest, Payment, Request, Requests};
use hundi_gateway_service::access::RateClass;
use hundi_gateway_service::command::{self, act, change, find, read};
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command, Customer, find_open_account};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::{IdempotencyScope, keyed};
use hundi_gateway_service::input::{Body, OptionalBody};
use hundi_gateway_service::paging::cut_or_not_found;
use hundi_gateway_service::posting::transfer::{ScreeningOptions, Target, Transfer, posting_error};
use hundi_gateway_service::posting::{kill_switches, lookup, references};
use hundi_gateway_service::{Service, parse};
use hundi_gateway_storage::db::deadlines::{self, Deadline, Subject};
use hundi_gateway_storage::db::feed::Notice;
use hundi_gateway_storage::db::payments::{self, Request as StoredRequest};
use hundi_gateway_storage::journal::AccountRow;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::OperationId;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::integrations::ApiScope::{PayOut, Read, TakePayments};
use hundi_gateway_types::dto::kill_switches::PaymentFeature;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::EscrowId;
use hundi_ledger::money::Amount;
use hundi_node_runtime::api::openapi::describe_operation;
use hundi_node_runtime::api::pagination::Pagination;
use hundi_service::money::parse_currency;
use std::cmp::Reverse;

pub fn commands() -> Vec<Command> {
    vec![
        find("/v1/requests", "List payment requests", list).scopes(&[Read]),
        read("/v1/requests/{id}", "Get a payment request", show).scopes(&[Read]),
        change(Authenticated, "/v1/requests", "Create a payment request", create_request)
            .scopes(&[TakePayments])
            .idempotent(IdempotencyScope::Request),
        change(
            Authenticated,
            "/v1/requests/{id}/accept",
            "Accept and pay a payment request",
            accept,
        )
        .scopes(&[PayOut])
        .rate(RateClass::Payment)
        .optional_body(describe_operation::<OptionalBody<Accept>, Body<PaymentDetail>>)
        .payment_attempt(),
        act(Authenticated, "/v1/requests/{id}/decline", "Decline a payment request", decline)
            .scopes(&[PayOut]),
        act(Authenticated, "/v1/requests/{id}/withdraw", "Withdraw a payment request", withdraw)
            .scopes(&[TakePayments]),
    ]
}

pub fn admin_commands() -> Vec<command::Command> {
    vec![
        read("/v1/requests/{id}", "Get a payment request as its payer sees it", show_to_staff)
            .scopes(&[Read]),
    ]
}

/// Default and maximum lifetime of a payment request, in seconds.
const EXPIRES_DEFAULT: u64 = 7 * 24 * 3_600;
const EXPIRES_MAX: u64 = 366 * 24 * 3_600;
/// An unpaginated response has this many of the newest requests per account and direction, and the
/// older ones among [`payments::open_requests`].
const REQUESTS_MAX: u64 = 100;
/// The most open requests, and the most open split bills, that one account sends another. It allows
/// one a day that stays unanswered for [`EXPIRES_MAX`].
const OPEN_PER_PAYER_MAX: u64 = 400;

/// Fails if an account with `open` requests or split bills to one payer may not send another.
pub(super) fn check_open_count(open: u64) -> Result<(), Problem> {
    if open < OPEN_PER_PAYER_MAX {
        return Ok(());
    }
    let detail = format!(
        "you have {OPEN_PER_PAYER_MAX} open requests to one payer: withdraw one, or wait for an answer"
    );
    Err(Problem::conflict(detail)
        .with_code(ErrorCode::TooMany)
        .with_params(serde_json::json!({ "reason": "open_requests" })))
}

/// Returns the expiry time of a request created at `now`, applying the default and maximum
/// lifetime.
pub(crate) fn expiry_time(now: u64, wanted_s: Option<u64>) -> u64 {
    now + wanted_s.unwrap_or(EXPIRES_DEFAULT).min(EXPIRES_MAX)
}

async fn create_request(call: Call, body: NewMoneyRequest) -> Result<Request, Problem> {
    let (id, Call { app, by: me, .. }) = (call.reference_or(None)?.0, call);
    let memo = parse_memo(body.memo.clone())?.unwrap_or_default();
    let payer = find_payer(&app, &me, &body).await;
    // A retry must succeed even if the payer no longer resolves, and then skips comparing them.
    let known_payer = payer.as_ref().ok().map(|(account, _)| *account);
    let stored = keyed::run(
        || app.with_db(move |db| payments::request(db, &id)),
        || store(&app, &me, (id, &body), memo.clone(), payer),
    )
    .await?;
    let fields = [
        ("to", keyed::is_account(&me, body.to.as_deref(), stored.payee)),
        ("from", known_payer.is_none_or(|it| it == stored.payer)),
        ("amount_minor", stored.amount == body.amount_minor),
        ("memo", stored.memo == memo),
        ("expires_s", stored.expires == expiry_time(stored.made, body.expires_s)),
    ];
    keyed::compare("payment request", PaymentId(id), &fields)?;
    render(&app, &me, stored).await
}

async fn find_payer(
    app: &Service,
    me: &Customer,
    body: &NewMoneyRequest,
) -> Result<(CustomerId, AccountRow), Problem> {
    let currency = me.account(body.to.as_deref())?.1.currency;
    app.cache.check_lookup_rate(&me.key)?;
    let named = payees::resolve_payee(app, me, &body.from, &[currency]).await?;
    named.alias.iter().try_for_each(|it| single_use::require_reusable(it.terms()))?;
    Ok(named.account)
}

async fn store(
    app: &Service,
    me: &Customer,
    (id, body): ([u8; 16], &NewMoneyRequest),
    memo: String,
    payer: Result<(CustomerId, AccountRow), Problem>,
) -> Result<StoredRequest, Problem> {
    let (payee, row) = me.account(body.to.as_deref())?;
    kill_switches::check(app, *payee, PaymentFeature::Requests).await?;
    let (payer, asked) = payer?;
    let amount = Amount::new(body.amount_minor)?;
    if amount.is_zero() {
        return Err(
            Problem::input("the amount must be greater than zero").with_code(ErrorCode::Amount)
        );
    }
    if asked.currency != row.currency {
        let detail = format!("{} has an account in {}", asked.name, asked.currency);
        return Err(Problem::conflict(detail).with_code(ErrorCode::OtherCurrency));
    }
    if payer == *payee {
        let detail = "an account cannot request money from itself: choose another payer";
        return Err(Problem::input(detail).with_code(ErrorCode::SameAccount));
    }
    let (payee, made) = (*payee, app.clock.now());
    let open = app.with_db(move |db| payments::count_open_requests(db, &payee, &payer, made));
    check_open_count(open.await?)?;
    let request = StoredRequest {
        id,
        payee,
        payer,
        amount: amount.minor(),
        currency: row.currency.code(),
        memo,
        made,
        expires: expiry_time(made, body.expires_s),
        state: "open".to_owned(),
    };
    let notification = notice(app, id, &[payer, payee], "created");
    let stored = app.with_db(move |db| {
        if payments::request(db, &id)?.is_none() {
            deadlines::add(db, &[Deadline { at: request.expires, subject: Subject::Request, id }])?;
        }
        payments::add_request(db, &request, &notification)?;
        Ok(payments::request(db, &id)?.unwrap_or(request))
    });
    let stored = stored.await?;
    app.monitor.new_events.notify_one();
    Ok(stored)
}

enum ListedRequest {
    Stored(StoredRequest),
    Share(Request),
}

async fn list(Call { app, by: me, .. }: Call, window: Pagination) -> Result<Requests, Problem> {
    let is_bounded = window.is_all();
    let limit = if is_bounded { REQUESTS_MAX } else { i64::MAX as u64 };
    let own: Vec<CustomerId> = me.accounts.iter().map(|(customer, _)| *customer).collect();
    let found = app.with_db_at(move |db, now| {
        let mut found = Vec::new();
        for account in &own {
            found.extend(payments::requests(db, account, limit)?);
            if is_bounded {
                for is_incoming in [true, false] {
                    found.extend(payments::open_requests(db, account, is_incoming, now)?);
                }
            }
        }
        Ok(found)
    });
    let mut found: Vec<_> = found
        .await?
        .into_iter()
        .map(|it| (it.made, CustomerId(it.id).to_string(), ListedRequest::Stored(it)))
        .collect();
    for (account, _) in &me.accounts {
        let shares = split_bills::open_shares(&app, *account, is_bounded).await?.into_iter();
        found.extend(shares.map(|it| (it.at, it.id.clone(), ListedRequest::Share(it))));
    }
    found.sort_by_cached_key(|(made, id, _)| (Reverse(*made), id.clone()));
    // A request may be both new and open, or be between two of the customer's own accounts.
    found.dedup_by(|one, other| one.1 == other.1);
    let (found, next) = cut_or_not_found(window, found, |(_, id, _)| id.clone())?;
    let mut requests = Vec::with_capacity(found.len());
    for (.., listed) in found {
        requests.push(match listed {
            ListedRequest::Stored(request) => render(&app, &me, request).await?,
            ListedRequest::Share(request) => request,
        });
    }
    Ok(Requests { requests, next })
}

async fn show(Call { app, by: me, at: id, .. }: Call) -> Result<Request, Problem> {
    if let Some(share) = parse_share_id(&id)? {
        return split_bills::as_request(&app, Some(&me), share).await;
    }
    let side = |it: &StoredRequest| {
        if owns_account(&me, &it.payer.to_string()) { it.payer } else { it.payee }
    };
    let (request, _) = load_own_request(&app, &me, &id, side).await?;
    render(&app, &me, request).await
}

async fn show_to_staff(
    command::Call { app, at: id, .. }: command::Call,
) -> Result<Request, Problem> {
    if let Some(share) = parse_share_id(&id)? {
        return split_bills::as_request(&app, None, share).await;
    }
    let PaymentId(id) = parse(&id, "request")?;
    let found = app.with_db(move |db| payments::request(db, &id)).await?;
    render_for_side(&app, found.ok_or_else(no_request)?, true).await
}

pub(super) fn no_request() -> Problem {
    Problem::not_found("there is no such request").with_code(ErrorCode::NoRequest)
}

/// Lists the incoming requests that an account can still pay, newest first, within the bounds of
/// [`payments::open_requests`].
pub async fn list_payable(app: &Service, account: CustomerId) -> Result<Requests, Problem> {
    let open = app.with_db_at(move |db, now| payments::open_requests(db, &account, true, now));
    let open = open.await?;
    let mut requests = split_bills::open_shares(app, account, true).await?;
    for request in open {
        requests.push(render_for_side(app, request, true).await?);
    }
    requests.retain(|it| it.state == MoneyRequestState::Open);
    requests.sort_by_key(|it| Reverse(it.at));
    Ok(Requests { requests, next: None })
}

/// Finds an incoming request that an account can still pay.
pub async fn find_payable(
    app: &Service,
    account: CustomerId,
    id: &str,
) -> Result<Option<Request>, Problem> {
    let PaymentId(number) = parse(id, "request")?;
    let found = match app.with_db(move |db| payments::request(db, &number)).await? {
        Some(it) if it.payer == account => Some(render_for_side(app, it, true).await?),
        Some(_) => None,
        None => match EscrowId::of_share(&number) {
            Some(share) => split_bills::open_share(app, account, share).await?,
            None => None,
        },
    };
    Ok(found.filter(|it| it.state == MoneyRequestState::Open))
}

async fn render(app: &Service, me: &Customer, request: StoredRequest) -> Result<Request, Problem> {
    let incoming = owns_account(me, &request.payer.to_string());
    render_for_side(app, request, incoming).await
}

/// Builds the response for a payment request: the payer's view if `incoming`, otherwise the
/// payee's.
async fn render_for_side(
    app: &Service,
    request: StoredRequest,
    incoming: bool,
) -> Result<Request, Problem> {
    let other = if incoming { request.payee } else { request.payer };
    let name = find_open_account(app, other).await?.map(|row| row.name).unwrap_or_default();
    let state = current_state(app, &request).await?;
    // Only the payer of an open request needs to know whether the payee is a verified merchant.
    let is_shop = incoming && state == MoneyRequestState::Open && is_shop(app, other).await?;
    Ok(Request {
        id: CustomerId(request.id).to_string(),
        incoming,
        name,
        is_shop,
        currency: request.currency,
        amount_minor: request.amount,
        memo: request.memo,
        created_at: request.made,
        at: request.made,
        expires_at: request.expires,
        expires: request.expires,
        status: state,
        state,
        hold: None,
    })
}

/// Asks the journal about an open request, because the database learns of its end only afterwards.
async fn current_state(
    app: &Service,
    request: &StoredRequest,
) -> Result<MoneyRequestState, Problem> {
    let is_open = request.state == "open";
    if request.state == "paid" || is_open && lookup::find_posted(app, request.id).await?.is_some() {
        return Ok(MoneyRequestState::Paid);
    }
    let mark =
        if is_open { references::claimed_by(app, OperationId(request.id)).await? } else { None };
    let has_happened = |it: &Ending| it.word == request.state || Some(it.mark) == mark;
    Ok(match [DECLINED, WITHDRAWN].into_iter().find(has_happened) {
        Some(ending) => ending.state,
        None if request.expires <= app.clock.now() => MoneyRequestState::Expired,
        None => MoneyRequestState::Open,
    })
}

/// Loads a payment request and its state. `side` picks the payer's or the payee's account, which
/// the customer must own.
async fn load_own_request(
    app: &Service,
    me: &Customer,
    id: &str,
    side: impl Fn(&StoredRequest) -> CustomerId,
) -> Result<(StoredRequest, MoneyRequestState), Problem> {
    let number = parse::<PaymentId>(id, "request")?.0;
    let found = app.with_db(move |db| payments::request(db, &number)).await?;
    // Accept the customer's closed accounts too, so that a retried API call still succeeds if the
    // account was closed in between.
    let found = found.filter(|existing| owns_account(me, &side(existing).to_string()));
    let found = found.ok_or_else(no_request)?;
    let state = current_state(app, &found).await?;
    Ok((found, state))
}

pub(crate) fn request_state_error(state: MoneyRequestState) -> Problem {
    let detail = match state {
        MoneyRequestState::Paid => "this request was already paid",
        MoneyRequestState::Declined => "this request was declined: ask for a new one",
        MoneyRequestState::Withdrawn => "this request was withdrawn: there is nothing to pay",
        MoneyRequestState::Expired => "this request has expired: ask for a new one",
        MoneyRequestState::Open => "this request is still open",
    };
    Problem::conflict(detail).with_code(ErrorCode::RequestOver)
}

/// Returns the escrow account and share index if the request ID refers to a share of a split bill.
fn parse_share_id(id: &str) -> Result<Option<(EscrowId, usize)>, Problem> {
    Ok(EscrowId::of_share(&parse::<PaymentId>(id, "request")?.0))
}

/// A way for a request to end unpaid.
struct Ending {
    state: MoneyRequestState,
    /// The state in the database, and the notification's name.
    word: &'static str,
    /// The value of the journal record that ends the request.
    mark: [u8; 16],
}

const DECLINED: Ending =
    Ending { state: MoneyRequestState::Declined, word: "declined", mark: *b"request declined" };
const WITHDRAWN: Ending =
    Ending { state: MoneyRequestState::Withdrawn, word: "withdrawn", mark: *b"request withdraw" };

/// Pays a payment request. Accepting it again returns the same payment.
async fn accept(call: Call, body: Accept) -> Result<PaymentDetail, Problem> {
    let (app, me) = (call.app.clone(), call.by.clone());
    detail::online(&app, Some(&me), pay_once(call, body).await?).await
}

async fn pay_once(
    Call { app, by: me, at: id, .. }: Call,
    body: Accept,
) -> Result<Payment, Problem> {
    if let Some(share) = parse_share_id(&id)? {
        return split_bills::accept(&app, &me, share, &body).await;
    }
    let (request, state) = match load_own_request(&app, &me, &id, |request| request.payer).await {
        // Restoring a database backup loses recent payment requests. If this one was already paid,
        // the journal has a payment with the same ID: return that.
        Err(lost) if lost.is_not_found() => {
            return match lookup::read(&app, parse(&id, "request")?).await {
                Ok(paid) if owns_account(&me, &paid.from) && paid.review.is_none() => Ok(paid),
                Err(error) if !error.is_not_found() => Err(error),
                _ => Err(lost),
            };
        }
        found => found?,
    };
    let paid = match lookup::read(&app, PaymentId(request.id)).await {
        Err(none) if none.is_not_found() => pay(&app, &me, &request, state, &body).await?,
        // A retry returns the original payment without repeating the checks.
        paid => paid?,
    };
    store_state(&app, &request, "paid").await?;
    Ok(paid)
}

async fn pay(
    app: &Service,
    me: &Customer,
    request: &StoredRequest,
    state: MoneyRequestState,
    body: &Accept,
) -> Result<Payment, Problem> {
    match state {
        MoneyRequestState::Open | MoneyRequestState::Paid => {}
        _ => return Err(request_state_error(state)),
    }
    me.account(Some(&request.payer.to_string()))?;
    let paid = Transfer {
        key: None,
        id: PaymentId(request.id),
        from: request.payer,
        target: Target::Account(request.payee),
        currency: parse_currency(&request.currency).map_err(Problem::conflict)?,
        amount: Amount::new(request.amount)?,
        memo: Some(request.memo.clone()).filter(|memo| !memo.is_empty()),
        recalled: decode_entries(&body.entries)?,
        terms: ScreeningOptions::from_location(body.place)?,
    };
    match transfer(app, me, &paid).await {
        Err(refused) if !refused.is_server_error() => match current_state(app, request).await? {
            MoneyRequestState::Open | MoneyRequestState::Paid => Err(refused),
            ended => Err(request_state_error(ended)),
        },
        paid => paid,
    }
}

async fn decline(Call { app, by: me, at: id, .. }: Call) -> Result<Request, Problem> {
    if let Some(share) = parse_share_id(&id)? {
        return split_bills::decline(&app, &me, share).await;
    }
    let (request, state) = load_own_request(&app, &me, &id, |request| request.payer).await?;
    close_request(&app, &me, request, state, DECLINED).await
}

async fn withdraw(Call { app, by: me, at: id, .. }: Call) -> Result<Request, Problem> {
    let (request, state) = load_own_request(&app, &me, &id, |request| request.payee).await?;
    close_request(&app, &me, request, state, WITHDRAWN).await
}

async fn close_request(
    app: &Service,
    me: &Customer,
    request: StoredRequest,
    mut state: MoneyRequestState,
    ending: Ending,
) -> Result<Request, Problem> {
    if state == MoneyRequestState::Open {
        let currency = parse_currency(&request.currency).map_err(Problem::conflict)?;
        let claimed = references::claim(app, OperationId(request.id), ending.mark).await;
        claimed.map_err(|error| posting_error(error, currency))?;
        state = current_state(app, &request).await?;
    }
    if state != ending.state {
        return Err(request_state_error(state));
    }
    store_state(app, &request, ending.word).await?;
    render(app, me, StoredRequest { state: ending.word.to_owned(), ..request }).await
}

async fn store_state(
    app: &Service,
    request: &StoredRequest,
    word: &'static str,
) -> Result<(), Problem> {
    let (id, notification) =
        (request.id, notice(app, request.id, &[request.payer, request.payee], word));
    app.with_db(move |db| payments::set_request_state(db, &id, word, &notification)).await?;
    app.monitor.new_events.notify_one();
    Ok(())
}

/// Builds a notification to the accounts in `sides` that a payment request has changed. `word`
/// names the change, such as `created`.
pub fn notice(app: &Service, id: [u8; 16], sides: &[CustomerId], word: &str) -> Notice {
    Notice {
        kind: format!("request.{word}"),
        id: PaymentId(id).to_string(),
        accounts: sides.iter().map(CustomerId::to_string).collect(),
        made: app.clock.micros(),
        after: app.monitor.events(),
    }
}
