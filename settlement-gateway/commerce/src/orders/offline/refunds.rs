//! Refunds of orders paid offline. A merchant's virtual terminal cannot sign an offline refund, so
//! each is an online transfer to the payer's account. It is committed with the order's next
//! version, so concurrent refunds cannot exceed what was paid.

use crate::orders::{find_own, reload, render};
use hundi_gateway_payments::accounts::manage;
use hundi_gateway_payments::payments::pay::decode_entries;
use hundi_gateway_payments::payments::refunds::{self, NOTES, Notes};
use hundi_gateway_payments::policy::enforce;
use hundi_gateway_service::Service;
use hundi_gateway_service::access::RateClass;
use hundi_gateway_service::command::act;
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::keyed;
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::posting::order_log::{self, missing};
use hundi_gateway_service::posting::versioned;
use hundi_gateway_storage::db::orders::offline::{REFUNDS, Refund, RefundKind};
use hundi_gateway_storage::db::orders::{Order, Payment, Source, State, attempt, derive_id};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::{OperationId, OrderId};
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::integrations::ApiScope;
use hundi_gateway_types::dto::orders::OrderResponse;
use hundi_gateway_types::dto::refunds::{self as dto, NewRefund};
use hundi_journal::account::CustomerId;
use hundi_journal::input::PARTS_MAX;
use hundi_ledger::money::Amount;

pub(super) fn command() -> Command {
    act(
        Authenticated,
        "/v1/orders/{id}/return-surplus",
        "Return an order's surplus to its payers",
        return_surplus,
    )
    .scopes(&[ApiScope::Refund])
    .rate(RateClass::Merchant)
    .payment_attempt()
}

/// Refunds an order that was paid offline, at most once per idempotency `key`. The refund is made `by` the
/// merchant, or by the bank if that is `None`.
pub(crate) async fn create(
    app: &Service,
    by: Option<&Customer>,
    key: OperationId,
    id: OrderId,
    body: NewRefund,
) -> Result<dto::Refund, Problem> {
    let (notes, recalled) = (Notes::new(&body, Some(id))?, decode_entries(&body.entries)?);
    versioned::update(|| async {
        let order = reload(app, id).await?;
        if let Some(made) = order.offline.refunds.iter().find(|it| it.key == key) {
            let is_same =
                (made.kind == RefundKind::Amount).then_some(made.minor) == body.amount_minor;
            keyed::compare("refund", PaymentId(made.reference()), &[("amount_minor", is_same)])?;
            notes.store(app, (key, made.reference()), order.state.account).await?;
            return read(app, by, made).await.map(Some);
        }
        let refund = plan(&order, key, body.amount_minor)?;
        let reference = refund.reference();
        // Reject an idempotency key already used to refund another order. The stored refund notes
        // normally catch this, but a restore can lose them. The ledger would then treat the
        // transfer as a retry, and this order would record a refund that moved no money.
        if app.with_db(move |db| attempt(db, &reference)).await?.is_some_and(|it| it.order != id) {
            return Err(keyed::used("a refund of another order"));
        }
        notes.store(app, (key, reference), order.state.account).await?;
        if let Err(problem) = post(app, by, &order.state, refund, recalled.clone()).await {
            if !problem.is_server_error()
                && app.with_db(move |db| REFUNDS.get(db, &reference)).await?.is_none()
            {
                app.with_db(move |db| NOTES.forget(db, &key.0)).await?;
            }
            return Err(problem);
        }
        Ok(None)
    })
    .await
}

fn plan(order: &Order, key: OperationId, requested_minor: Option<u64>) -> Result<Refund, Problem> {
    let Some(Payment { source: Source::Offline { entry }, payer: Some(payer), .. }) =
        order.state.payment
    else {
        return Err(missing());
    };
    let left = order.state.captured_minor.saturating_sub(order.refunded_minor());
    let detail = match requested_minor {
        Some(0) => {
            return Err(
                Problem::input("the refund must be greater than zero").with_code(ErrorCode::Amount)
            );
        }
        _ if left == 0 => "this order is already fully refunded".to_owned(),
        _ if of_order(order).count() >= PARTS_MAX.into() => {
            format!("this order already has the maximum of {PARTS_MAX} refunds")
        }
        Some(minor) if minor > left => {
            format!("this exceeds what is left to refund: `amount_minor` can be at most {left}")
        }
        Some(minor) => return Ok(Refund { key, entry, payer, minor, kind: RefundKind::Amount }),
        None => return Ok(Refund { key, entry, payer, minor: left, kind: RefundKind::Remainder }),
    };
    Err(Problem::conflict(detail).with_code(ErrorCode::Returned))
}

/// Lists the refunds that count towards `refunded_minor`, newest first.
fn of_order(order: &Order) -> impl Iterator<Item = &Refund> {
    order.offline.refunds.iter().rev().filter(|it| it.kind != RefundKind::Surplus)
}

pub(crate) async fn list(
    app: &Service,
    me: &Customer,
    order: &Order,
) -> Result<Vec<dto::Refund>, Problem> {
    let mut all = Vec::new();
    for refund in of_order(order).collect::<Vec<_>>() {
        all.push(read(app, Some(me), refund).await?);
    }
    Ok(all)
}

async fn read(
    app: &Service,
    by: Option<&Customer>,
    refund: &Refund,
) -> Result<dto::Refund, Problem> {
    refunds::find(app, by, &PaymentId(refund.reference()).to_string()).await
}

/// Refunds offline overpayments on an order. Needs no idempotency key, because a repeated request
/// finds nothing left to refund.
async fn return_surplus(Call { app, by: me, at: id, .. }: Call) -> Result<OrderResponse, Problem> {
    let order = find_own(&app, &me, &id).await?;
    // Continue after a failure, such as a closed account, so that the other payers are still
    // refunded.
    let mut result = Ok(());
    for (entry, _) in order.surplus() {
        result = result.and(return_to(&app, &me, order.state.id, entry.payer).await);
    }
    result?;
    render(&app, &reload(&app, order.state.id).await?).await
}

async fn return_to(
    app: &Service,
    me: &Customer,
    id: OrderId,
    payer: [u8; 16],
) -> Result<(), Problem> {
    versioned::update(|| async {
        let order = reload(app, id).await?;
        let Some((entry, minor)) = order.surplus().into_iter().find(|(it, _)| it.payer == payer)
        else {
            return Ok(Some(()));
        };
        let earlier = order.offline.refunds.iter().filter(|it| it.payer == payer).count() as u64;
        let key = OperationId(derive_id(&[b"surplus", &entry.id, &earlier.to_be_bytes()]));
        let refund = Refund { key, entry: entry.id, payer, minor, kind: RefundKind::Surplus };
        post(app, Some(me), &order.state, refund, Vec::new()).await.map(|()| None)
    })
    .await
}

/// Returns part of a payer's surplus on the bank's behalf, at most once per idempotency key.
pub(crate) async fn return_disputed_surplus(
    app: &Service,
    id: OrderId,
    refund: Refund,
) -> Result<(), Problem> {
    versioned::update(|| async {
        let order = reload(app, id).await?;
        if order.offline.refunds.iter().any(|it| it.key == refund.key) {
            return Ok(Some(()));
        }
        if order.surplus_of(refund.payer) < refund.minor {
            let detail = "the merchant has just returned this payment";
            return Err(Problem::conflict(detail).with_code(ErrorCode::Returned));
        }
        post(app, None, &order.state, refund, Vec::new()).await.map(|()| None)
    })
    .await
}

/// Posts a refund, unless the order has changed since `state`.
async fn post(
    app: &Service,
    by: Option<&Customer>,
    state: &State,
    refund: Refund,
    recalled: Vec<Vec<u8>>,
) -> Result<(), Problem> {
    let ends = [state.account, refund.payer].map(CustomerId);
    if let Some(me) = by {
        me.account(Some(&ends[0].to_string()))?;
        enforce::check_refund(app, me, refund.key.0, (ends[1], refund.minor)).await?;
    }
    let currency = manage::find(app, &ends[0].to_string()).await?.1.currency;
    let instruction = Instruction::offline_refund(
        by,
        refund.reference(),
        (currency, Amount::new(refund.minor)?),
        ends,
    );
    order_log::refund_offline(app, state, refund, Instruction { recalled, ..instruction })
        .await
        .map(drop)
}
