//! Online payments: looking up a payee, paying, and reading a payment. The routes for paying and
//! reading are in `service::pay` and `detail`.

use super::aliases::single_use;
use super::execute::{self, transfer};
use super::new_payment::NewPayment;
use super::payees::Identified;
use super::{contacts, payees, payment_codes, phone_sales};
use crate::accounts::cash_slips;
use crate::risk;
use crate::risk::held_payments::HOLD_SECONDS_MAX;
use data_encoding::HEXLOWER_PERMISSIVE;
use hundi_api::customer::{Payee, Payment, PaymentReviewState};
use hundi_gateway_service::command::{change, read};
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::keyed;
use hundi_gateway_service::posting::transfer::{ScreeningOptions, Target, Transfer};
use hundi_gateway_service::posting::{lookup, references};
use hundi_gateway_service::{Service, parse};
use hundi_gateway_storage::db::{mandates, notes, orders};
use hundi_gateway_types::base::alias_handle::Form;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::OperationId;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::aliases::{FindPayee, PayeePreview};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::mandates::Role;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::EscrowId;
use hundi_ledger::money::{Amount, Currency};
use hundi_service::money::parse_currency;

pub fn commands() -> Vec<Command> {
    vec![
        read("/v1/payees/{who}", "Look up a payee", look_up_payee).scopes(&[Read]),
        change(Authenticated, "/v1/payees", "Look up a payee, keeping it out of the URL", preview)
            .scopes(&[Read]),
    ]
}

async fn look_up_payee(call: Call) -> Result<Payee, Problem> {
    let who = call.at.clone();
    Ok(preview(call, FindPayee { who }).await?.payee)
}

async fn preview(Call { app, by: me, .. }: Call, body: FindPayee) -> Result<PayeePreview, Problem> {
    app.cache.check_lookup_rate(&me.key)?;
    let own: Vec<Currency> = me.accounts.iter().map(|(_, row)| row.currency).collect();
    let found = payees::resolve_for_preview(&app, &me, &body.who, &own).await?;
    match found
        .request
        .as_ref()
        .map(|asked| (asked, payment_codes::single_use_reference(&app, asked)))
    {
        Some((asked, Some(sale))) => match lookup::read(&app, PaymentId(sale)).await {
            Ok(paid) if owns_account(&me, &paid.from) => {
                let (zone, at) = (&app.state.config.zone, paid.at);
                let detail = format!("you already paid this at {}", zone.time(at));
                return Err(Problem::conflict(detail).with_code(ErrorCode::PaidBefore));
            }
            Ok(_) => return Err(payment_codes::already_paid_error(asked, app.clock.now())),
            Err(none) if none.is_not_found() => payment_codes::check(&app, asked).await?,
            Err(error) => return Err(error),
        },
        Some((asked, None)) => payment_codes::check_not_expired(asked, app.clock.now())?,
        None => {}
    }
    let is_contact = contacts::is_saved(&app, &me, &found).await?;
    let alias_scope = found.alias.as_ref().map(|it| it.terms().scope);
    let (memo, asked) = (found.memo(), found.request);
    let (customer, row) = found.account;
    let payee = Payee {
        account: found.alias.map_or_else(|| customer.to_string(), |it| it.address),
        name: row.name,
        currency: row.currency.code(),
        amount_minor: asked.and_then(|asked| asked.amount).map(Amount::minor),
        memo,
        is_shop: is_shop(&app, customer).await?,
        asks_place: risk::needs_location(&app, Some(customer)).await?,
    };
    Ok(PayeePreview { payee, alias_scope, is_contact })
}

/// Whether the account belongs to a verified merchant.
pub(crate) async fn is_shop(app: &Service, customer: CustomerId) -> Result<bool, Problem> {
    Ok(app.with_db(move |db| notes::shop_verified_at(db, &customer)).await?.is_some())
}

/// Makes a payment, at most once per idempotency `key`.
pub(crate) async fn pay(
    app: &Service,
    me: &Customer,
    key: OperationId,
    payee: &str,
    body: &NewPayment,
) -> Result<Payment, Problem> {
    let paid = match submit_payment(app, me, key, payee, body).await {
        Err(why) => keyed::original_or(why, || find_original(app, me, key, payee, body)).await,
        paid => paid,
    };
    let reveals_payee = |why: &Problem| {
        why.has_any_code(&[ErrorCode::Funds, ErrorCode::NoPayee, ErrorCode::OtherCurrency])
            || !why.is_server_error() && payees::find_handle(payee).is_some()
    };
    if paid.as_ref().is_err_and(reveals_payee) {
        // These failures let a caller test whether an account exists without paying anything, so
        // they count towards the rate limit on payee look-ups.
        app.cache.check_lookup_rate(&me.key)?;
    }
    check_review_state(paid?, body)
}

/// Succeeds only if the payee has the money, or if the payment is held for review and the request
/// allowed that with `may_wait`.
pub(crate) fn check_review_state(paid: Payment, asked: &NewPayment) -> Result<Payment, Problem> {
    let (code, detail) = match paid.review.as_ref().map(|it| it.state) {
        None | Some(PaymentReviewState::Released) => return Ok(paid),
        Some(PaymentReviewState::Held) if asked.may_wait => return Ok(paid),
        Some(PaymentReviewState::Held) => {
            (ErrorCode::Held, "this payment is under review: the payee has not received it yet")
        }
        Some(PaymentReviewState::Declined) => (
            ErrorCode::Declined,
            "this payment was declined, and the money is being returned: ask your bank",
        ),
        Some(PaymentReviewState::Withdrawn | PaymentReviewState::Expired) => (
            ErrorCode::NotReleased,
            "this payment expired or was withdrawn, and the money is being returned: pay again with a new Idempotency-Key",
        ),
    };
    Err(Problem::conflict(detail).with_code(code))
}

/// Finds the payment that an earlier attempt of this request posted, so that a retry succeeds even
/// if accounts or limits have changed since. The payee is compared only if it can still be
/// resolved.
pub(crate) async fn find_original(
    app: &Service,
    me: &Customer,
    key: OperationId,
    payee: &str,
    body: &NewPayment,
) -> Result<Option<Payment>, Problem> {
    let asked = payees::decode_payment_code(app, payee).ok();
    let sale = asked.as_ref().and_then(|it| payment_codes::single_use_reference(app, it));
    for reference in [key.0].into_iter().chain(references::claimed_by(app, key).await?).chain(sale)
    {
        let before = match lookup::read(app, PaymentId(reference)).await {
            Err(none) if none.is_not_found() => continue,
            before => before?,
        };
        let memo = cash_slips::parse_memo(body.memo.clone())?
            .or_else(|| asked.as_ref().and_then(payees::memo));
        let is_payer = keyed::is_account(me, body.from.as_deref(), parse(&before.from, "account")?);
        let currency = parse_currency(&before.currency).map_err(Problem::conflict)?;
        let is_payee = match payees::identify(app, me.actor(), payee, &[currency]).await {
            Ok(Identified::Account(found)) => found.account.0.to_string() == before.to,
            Ok(Identified::Alias(alias)) => {
                CustomerId(alias.terms().account).to_string() == before.to
            }
            // The payee no longer resolves. Alias handles are never deleted, so an unknown handle
            // cannot have been the original payee.
            Err(gone) if gone.is_not_found() => {
                payees::find_handle(payee).is_none_or(|(_, form)| form == Form::Bare)
            }
            Err(error) => return Err(error),
        };
        if is_payer
            && is_payee
            && before.amount_minor == body.amount_minor
            && execute::is_same_memo(before.memo.as_deref(), memo.as_deref())
        {
            return Ok(Some(before));
        }
    }
    Ok(None)
}

async fn submit_payment(
    app: &Service,
    me: &Customer,
    key: OperationId,
    payee: &str,
    body: &NewPayment,
) -> Result<Payment, Problem> {
    let (from, row) = me.account(body.from.as_deref())?;
    let resolved_payee = payees::resolve_payee(app, me.actor(), payee, &[row.currency]).await?;
    let amount = Amount::new(body.amount_minor)?;
    if amount.is_zero() {
        return Err(
            Problem::input("the amount must be greater than zero").with_code(ErrorCode::Amount)
        );
    }
    resolved_payee.check_amount(amount)?;
    let memo = cash_slips::parse_memo(body.memo.clone())?.or_else(|| resolved_payee.memo());
    // For a single-use QR code, derive the payment's reference from the code instead of the
    // idempotency key, so that the code is paid only once. A retry already posted under the key
    // keeps the key, or it could pay twice: older wallets' reusable codes are recognised only by a
    // distant expiry, so they look single-use on their last day.
    let sale = match &resolved_payee.request {
        Some(asked) if lookup::find_posted(app, key.0).await?.is_none() => {
            let sale = payment_codes::single_use_reference(app, asked);
            match sale {
                Some(sale) if lookup::find_posted(app, sale).await?.is_some() => {}
                Some(_) => payment_codes::check(app, asked).await?,
                None => payment_codes::check_not_expired(asked, app.clock.now())?,
            }
            sale
        }
        _ => None,
    };
    let once = match resolved_payee.alias.as_ref().and_then(|it| single_use::reference(it.terms()))
    {
        Some(_) if lookup::find_posted(app, key.0).await?.is_some() => None,
        once => once,
    };
    let (reference, recalled) = (sale.or(once).unwrap_or(key.0), decode_entries(&body.entries)?);
    if reference != key.0
        && references::claimed_by(app, key).await?.is_some_and(|it| it != reference)
    {
        return Err(keyed::used("a payment of another code or alias"));
    }
    let (to, to_row) = resolved_payee.account;
    let mut terms = ScreeningOptions::from_location(body.place)?;
    // A payment of a single-use code cannot be held for review: the waiting merchant would never be
    // notified. Nor can one to a single-use alias, which a declined review would use up.
    if sale.or(once).is_none() {
        terms = terms.allow_review_hold(
            body.may_wait
                .then(|| body.wait_s.unwrap_or(HOLD_SECONDS_MAX).clamp(1, HOLD_SECONDS_MAX)),
        );
    }
    let paid = Transfer {
        id: PaymentId(reference),
        key: sale.or(once).map(|_| key),
        from: *from,
        target: Target::Account(to),
        currency: row.currency,
        amount,
        memo,
        recalled,
        terms,
    };
    if to_row.currency != row.currency {
        let (ours, theirs) = (row.currency, to_row.currency);
        return Err(Problem::conflict(format!(
            "{} has an account in {theirs}, and yours is in {ours}",
            to_row.name
        ))
        .with_code(ErrorCode::OtherCurrency));
    }
    let done = transfer(app, me, &paid).await;
    if let (Ok(done), Some(code), None) = (&done, &resolved_payee.request, sale) {
        phone_sales::record_code(app, (to, code.payee.key), reference, done.review.is_some()).await;
    }
    done.map_err(|refused| match &resolved_payee.request {
        Some(asked) if sale.is_some() && refused.has_code(ErrorCode::KeyUsed) => {
            payment_codes::already_paid_error(asked, app.clock.now())
        }
        _ if once.is_some() && refused.has_code(ErrorCode::KeyUsed) => single_use::used(),
        _ => refused,
    })
}

/// Decodes the hex-encoded records (entries) by which a phone returns offline funds to its account.
/// The phone signed them, so any caller may submit them. The request size limit bounds their
/// number.
pub fn decode_entries(texts: &[String]) -> Result<Vec<Vec<u8>>, Problem> {
    let read = texts.iter().map(|text| HEXLOWER_PERMISSIVE.decode(text.as_bytes()));
    read.collect::<Result<_, _>>().map_err(|_| {
        let detail = "invalid entries: send them hex-encoded, as the device returned them";
        Problem::input(detail).with_code(ErrorCode::Entries)
    })
}

/// Whether the customer owns this account, open or closed.
pub fn owns_account(me: &Customer, account: &str) -> bool {
    me.accounts.iter().chain(&me.closed).any(|(own, _)| own.to_string() == account)
}

/// Reads a payment, provided that the customer is its payer, its payee or the delegate who made it.
pub(crate) async fn read_own_payment(
    app: &Service,
    me: &Customer,
    id: &str,
) -> Result<(Payment, PaymentId), Problem> {
    let reference = parse(id, "payment")?;
    let paid = lookup::read(app, reference).await?;
    // Hide a payment that is held for risk review from its payee until it is released.
    let has_arrived =
        paid.review.as_ref().is_none_or(|it| it.state == PaymentReviewState::Released);
    if owns_account(me, &paid.from) || owns_account(me, &paid.to) && has_arrived {
        return Ok((paid, reference));
    }
    // A merchant can read an order's authorised payment before capturing it.
    if owns_account(me, &paid.to) {
        let escrow = EscrowId::new(&reference.0, 0).account();
        let attempt = app.with_db(move |db| orders::attempt(db, &escrow.0)).await?;
        if attempt.is_some_and(|it| !it.payment.needs_review) {
            return Ok((paid, reference));
        }
    }
    let delegation = app.with_db(move |db| mandates::delegation_of(db, &reference.0)).await?;
    let delegation = delegation.filter(|it| me.reach.includes(it.kind, Role::Spender));
    if delegation.is_some_and(|it| me.all_accounts().contains(&CustomerId(it.spender))) {
        return Ok((paid, reference));
    }
    Err(lookup::no_payment())
}
