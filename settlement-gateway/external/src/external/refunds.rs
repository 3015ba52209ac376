//! Refunds by the payee of a converted payment or a collection.
//!
//! `payments::refunds` checks and numbers them like any other, and their transfers have the usual
//! refund references, so lists, statements and reports need not know the difference. A converted
//! payment is refunded by one booking. A collection is refunded by an outgoing payment on its rail,
//! whose ID is the refund's.

use super::outages::Availability;
use super::{books, create, driver, quotes, rails};
use hundi_gateway_commerce::orders;
use hundi_gateway_payments::accounts::trial_balance::available_balance;
use hundi_gateway_payments::payments::detail::{self, PaymentDetail};
use hundi_gateway_payments::payments::refunds::{self, Attempt};
use hundi_gateway_payments::policy::enforce;
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_service::access::RateClass;
use hundi_gateway_service::command::change;
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::{IdempotencyScope, keyed};
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::posting::order_log::writable_time;
use hundi_gateway_service::safety::recovery_records::Fact;
use hundi_gateway_service::safety::{durability, projection};
use hundi_gateway_service::{Service, parse};
use hundi_gateway_storage::db::external::bookings::Booked;
use hundi_gateway_storage::db::external::{self, Details, Route, State, Terms};
use hundi_gateway_storage::db::holds::convert;
use hundi_gateway_storage::db::payments::RefundKey;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::house::House;
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::external::{Kind, Status};
use hundi_gateway_types::dto::integrations::ApiScope;
use hundi_gateway_types::dto::refunds::{NewRefund, PaymentStatus};
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::HandleError;
use hundi_journal::hold::HoldTerms;
use hundi_journal::input::{Input, Refund, part_of};
use hundi_journal::operation::OperateError;
use hundi_ledger::money::Amount;
use hundi_rails::{Destination, REFUND_SCHEME};
use hundi_service::money::show;
use serde_json::json;
use std::sync::Arc;

/// The route that refunds any payment. It is here because the payment may be an external one.
pub fn payment_command() -> Command {
    change(Authenticated, "/v1/payments/{id}/refunds", "Refund a payment", refund_payment)
        .scopes(&[ApiScope::Refund])
        .rate(RateClass::Payment)
        .idempotent(IdempotencyScope::Refund)
        .payment_attempt()
}

/// Finds the converted payment or collection that has a posting with this reference.
async fn find(app: &Service, reference: [u8; 16]) -> Result<Option<State>, Problem> {
    let found = projection::with_db(app, move |db| external::of_posting(db, &reference)).await?;
    Ok(found.filter(|it| it.refundable_credit().is_some()))
}

/// Returns the ID under which the payee has received a converted payment or a collection.
pub async fn credit_of(app: &Service, id: [u8; 16]) -> Result<Option<PaymentId>, Problem> {
    Ok(find(app, id).await?.and_then(|it| it.refundable_credit()).map(PaymentId))
}

async fn refund_payment(mut call: Call, body: NewRefund) -> Result<PaymentDetail, Problem> {
    let found = match parse::<PaymentId>(&call.at, "payment").ok() {
        Some(id) if !call.by.reach.refund_orders_only => {
            let id = lookup::local_id(&call.app, id).await?;
            call.at = id.to_string();
            find(&call.app, id.0).await?
        }
        _ => None,
    };
    let own = call.by.all_accounts();
    let is_payee =
        |it: &State| own.contains(&CustomerId(it.terms.payee.unwrap_or(it.terms.account)));
    match found.filter(is_payee).and_then(|it| Some((it.refundable_credit()?, it))) {
        Some((credit, paid)) => {
            Box::pin(refund_external(call, PaymentId(credit), paid, body)).await
        }
        None => Box::pin(orders::refunds::refund_payment(call, body)).await,
    }
}

async fn refund_external(
    call: Call,
    credit: PaymentId,
    paid: State,
    body: NewRefund,
) -> Result<PaymentDetail, Problem> {
    let key = call.reference_or(None)?;
    let (app, me, paid) = (&call.app, &*call.by, &paid);
    if paid.status != Status::Succeeded {
        let detail = "this payment is not completed: refund it once it has succeeded";
        return Err(Problem::conflict(detail).with_code(ErrorCode::NotRefundable));
    }
    let attempt = move |instruction: Instruction, refund: Refund| async move {
        match paid.terms.payee {
            Some(_) => Box::pin(convert_back(app, me, paid, instruction, refund)).await,
            None => Box::pin(send_back(app, paid, instruction, refund)).await,
        }
    };
    let refund = refunds::create_with(app, Some(me), (key, credit), body, None, attempt).await?;
    if refund.status == PaymentStatus::Failed {
        let detail = "the rail did not pay this refund, and its money is back in your account: \
            make a new refund later, or repay the payer another way";
        let problem = Problem::conflict(detail).with_code(ErrorCode::NotRefundable);
        return Err(problem.with_params(json!({ "refund": refund.id })));
    }
    let mut shown = detail::find(app, Some(me), &credit.to_string()).await?;
    shown.line.refund = Some(refund.id);
    shown.refund_id = Some(refund.refund_id);
    Ok(shown)
}

/// Returns an attempt that ends with the journal's own error, which the caller explains.
fn refused(why: OperateError) -> Attempt {
    Ok(Some(Err(AskBankError::Refused(HandleError::Operate(why)))))
}

/// Refunds a converted payment at its own rate. The booking's number admits one refund at a time.
async fn convert_back(
    app: &Service,
    me: &Customer,
    paid: &State,
    instruction: Instruction,
    refund: Refund,
) -> Attempt {
    // Read the total first, so that a concurrent retry is never counted against itself.
    let bookings = books::load(app, &[paid.id]).await?;
    if lookup::find_posted(app, instruction.reference).await?.is_some() {
        return Ok(Some(Ok(None)));
    }
    let (payer, theirs) = (CustomerId(paid.terms.account), driver::currency(&paid.terms.currency)?);
    if me.owns(&payer) {
        // Otherwise a customer could undo an exchange whenever the rate has moved against them.
        let detail = "both accounts are yours: exchange the money back at today's rate";
        return Err(Problem::conflict(detail).with_code(ErrorCode::HouseAccount));
    }
    let (minor, returned) = (refund.amount.minor(), Booked::of(paid, &bookings).returned_minor());
    let left = paid.terms.receive_minor.saturating_sub(returned);
    if minor > left {
        return refused(OperateError::Returned(Amount::new(left)?));
    }
    enforce::check_refund(app, me, refund.key, (payer, minor)).await?;
    let now_micros = app.clock.micros();
    let (booking, input) = books::refund(paid, &bookings, (refund.part, minor), now_micros)?;
    if booking.amount_minor == 0 && minor < left {
        let detail = format!("this refund is worth less than {}: refund more", show(1, theirs));
        return Err(Problem::input(detail).with_code(ErrorCode::Amount));
    }
    // These records name the payment that each of the two transfers refunds.
    let payers = part_of(&paid.id.0, refund.part);
    let record =
        |it: Refund| Input::Note(Fact::RefundKey(RefundKey::of(&it)).encode(it.key, now_micros));
    let records =
        vec![record(refund), record(Refund { key: payers, transfer: paid.id.0, ..refund })];
    let (payee, unused_record) = (Some(payer), Some(booking.id.0));
    match (Instruction { input, payee, records, unused_record, ..instruction }).post(app).await? {
        Err(AskBankError::Refused(HandleError::Operate(OperateError::Reference))) => Ok(None),
        Err(AskBankError::Refused(HandleError::Operate(OperateError::Funds(account))))
            if account == Account::Customer(House::Exchange.account(theirs)) =>
        {
            let detail = format!(
                "the bank cannot pay out so much {theirs} just now, so nothing was refunded: \
                 refund less, or ask the bank and try again later"
            );
            Err(Problem::conflict(detail).with_code(ErrorCode::NoLiquidity))
        }
        done => Ok(Some(done)),
    }
}

/// Holds the refund of a collection, and submits it to the rail. Each refund journals a claim,
/// numbered by the refunds that it has counted, so racing refunds cannot both pass.
async fn send_back(
    app: &Arc<Service>,
    paid: &State,
    instruction: Instruction,
    refund: Refund,
) -> Attempt {
    let (id, merchant) = (ExternalPaymentId(instruction.reference), CustomerId(paid.terms.account));
    let Refund { amount, currency, .. } = refund;
    // Read the total first, so that a concurrent retry is never counted against itself.
    let (count, returned) =
        lookup::collection_returns(app, paid.id.0).await?.ok_or_else(lookup::no_payment)?;
    if driver::load(app, id).await?.is_some() {
        let posted = lookup::find_posted(app, id.0).await?;
        return posted.map(|_| Some(Ok(None))).ok_or_else(|| keyed::used("a refund that failed"));
    }
    let left = paid.terms.amount_minor.saturating_sub(returned);
    if amount.minor() > left {
        return refused(OperateError::Returned(Amount::new(left)?));
    }
    let (state, details) = plan(app, paid, id, refund).await?;
    let terms = HoldTerms {
        payee: Some(House::Transit.account(currency)),
        ..HoldTerms::new(id.0, convert::EXTERNAL, merchant, (amount, currency), app.clock.now())
    };
    let claim = blake3::derive_key("hundi 2026 refund claim", &[&paid.id.0[..], &[count]].concat());
    let claim = Fact::RefundKey(RefundKey::of(&refund))
        .encode(std::array::from_fn(|at| claim[at]), state.created_micros);
    let mut instruction = Instruction {
        payee: None,
        intent: Some(driver::note(&state).into()),
        claim: Some(claim.into()),
        unused_record: Some(state.record_id()),
        ..instruction
    };
    instruction.divert(terms.into());
    let mut checked = instruction.check(app).await?;
    // The journal checks the balance only after it has recorded the payment, which uses up the key.
    let items = std::mem::take(&mut checked.0.recalled);
    if !items.is_empty() {
        app.bank.handle(vec![Input::Submit { items }]).await?;
    }
    let account = Account::Customer(merchant);
    if app.bank.ask(move |bank| available_balance(bank, account, currency)).await? < amount.minor()
    {
        return refused(OperateError::Funds(account));
    }
    create::save_details(app, &state, details).await?;
    match checked.post(app).await? {
        Err(AskBankError::Refused(HandleError::Operate(OperateError::Reference))) => Ok(None),
        Ok(at) => {
            // Spawn a task, so that a client disconnect cannot cancel the call to the provider.
            let task = Arc::clone(app);
            let sending = tokio::spawn(async move {
                if let Err(problem) = driver::send(&task, state).await {
                    tracing::warn!(?problem, "a refund was not sent; will retry");
                }
            });
            drop(tokio::time::timeout(create::RESPONSE_WAIT, sending).await);
            Ok(Some(Ok(at)))
        }
        failed => Ok(Some(failed)),
    }
}

/// Builds the outgoing payment that refunds a collection. Fails unless its rail takes it now.
async fn plan(
    app: &Service,
    paid: &State,
    id: ExternalPaymentId,
    Refund { amount, currency, .. }: Refund,
) -> Result<(State, Details), Problem> {
    let (Route { rail: name, reference: original, .. }, minor) = (paid.route(), amount.minor());
    let code = &paid.terms.currency;
    let offer = rails::find(app, name).zip(app.rails.refund_tariff(name, code, minor));
    let (rail, tariff) = offer.ok_or_else(|| {
        let detail = format!(
            "this payment came from another system, to which the bank cannot send refunds in \
             {currency}: repay the payer another way"
        );
        Problem::conflict(detail).with_code(ErrorCode::HouseAccount)
    })?;
    quotes::check_range(minor, currency, tariff.min_minor, tariff.max_minor)?;
    durability::check_writable(app)?;
    let is_up = Availability::load(app).await?.allows(app, name, false, code);
    if !is_up || writable_time(app).await?.is_none() {
        return Err(rails::unavailable());
    }
    let now_micros = app.clock.micros();
    let state = State {
        id,
        version: 0,
        quote: paid.id.0,
        created_micros: now_micros,
        changed_micros: now_micros,
        status: Status::Pending,
        reason: None,
        terms: Terms {
            kind: Kind::Qr,
            amount_minor: minor,
            cost_minor: minor,
            receive_minor: minor,
            ..paid.terms.clone()
        },
        routes: vec![Route {
            rail: name.clone(),
            reference: rail.adapter.reference(&id.0, now_micros / 1_000_000),
            total_minor: minor,
            sends: 1,
            failure: None,
        }],
        current: 0,
        expires_at: None,
    };
    let destination = Destination::Merchant {
        scheme: REFUND_SCHEME.to_owned(),
        id: original.clone(),
        name: rail.title.clone(),
        code: String::new(),
    };
    let to_name = rail.title.clone();
    Ok((state, Details { destinations: vec![destination], to_name, ..Details::default() }))
}
