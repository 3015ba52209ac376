//! The refund of a confirmed dispute.
//!
//! It takes the same route as the payee's own refund would, and so counts against the same total. Its
//! idempotency key derives from the payment, so disputes refund a payment once, even across gateways and
//! restores.

use crate::orders::offline::refunds as order_refunds;
use hundi_gateway_payments::payments::refunds::{self, offline_sale};
use hundi_gateway_payments::risk::reviews;
use hundi_gateway_service::current_customer::find_open_account;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::{Service, parse};
use hundi_gateway_storage::db::orders::offline::{Refund, RefundKind};
use hundi_gateway_storage::db::orders::{self, Source};
use hundi_gateway_storage::db::risk::Review;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::base::id::{OperationId, OrderId};
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::base::terminal_key;
use hundi_gateway_types::dto::effects::{Effect, EffectKind};
use hundi_gateway_types::dto::refunds::NewRefund;
use hundi_gateway_types::dto::risk::State;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::Bank;
use hundi_journal::state::EntryStatus;
use hundi_ledger::id::Hash;
use hundi_ledger::money::Currency;
use hundi_service::money::{parse_currency, show};

/// The reason that both parties see.
const REASON: &str = "Refunded by the bank after a dispute";

/// A refund that can be made now.
pub(super) struct Plan {
    key: OperationId,
    payment: String,
    payee: CustomerId,
    currency: Currency,
    minor: u64,
    sale: Sale,
}

/// How a payment is refunded, to whom, and how much of it is left.
struct Sale {
    route: Route,
    payer: CustomerId,
    left_minor: u64,
}

#[derive(Clone, Copy)]
enum Route {
    Online(PaymentId),
    /// An offline payment to a phone.
    Offline(Hash),
    /// An offline payment that has paid an order.
    Order(OrderId),
    /// An offline payment that the order did not need.
    Surplus(OrderId, Hash),
}

/// Plans the refund of `requested` minor units, or of all that is left. Returns `None` if confirming the
/// review refunds nothing, and fails if it should but cannot.
pub(super) async fn plan(
    app: &Service,
    review: &Review,
    requested: Option<u64>,
) -> Result<Option<Plan>, Problem> {
    let nothing = |why: &str| match requested {
        None | Some(0) => Ok(None),
        Some(_) => Err(Problem::conflict(why).with_code(ErrorCode::Returned)),
    };
    let Some((key, paid)) = reviews::refund_key(review).zip(review.payment.as_ref()) else {
        return nothing("only a dispute about a payment has a refund: give no amount");
    };
    let currency = parse_currency(&paid.currency).map_err(Problem::conflict)?;
    if let Some(made) = reviews::find_refund(app, review).await? {
        if requested.is_none_or(|it| it == made.amount_minor) {
            return Ok(None);
        }
        let made = show(made.amount_minor, currency);
        let detail = format!("a dispute refunds a payment once, and this one has refunded {made}");
        return Err(Problem::conflict(detail).with_code(ErrorCode::Returned));
    }
    // Repeating a confirmation that refunded nothing must not move money.
    if requested == Some(0) || requested.is_none() && review.state == State::Confirmed {
        return Ok(None);
    }
    let payee = parse(&review.account, "account")?;
    if reviews::find_payment(app, &paid.id).await?.1[1] != Some(payee) {
        return nothing("this dispute is against the payer, so there is nothing to refund");
    }
    let sale = match paid.id.parse() {
        Ok(entry) => {
            let sale = offline(app, entry).await?;
            if requested.is_none() && app.bank.ask(move |bank| awaits_parts(bank, &entry)).await? {
                let detail = format!(
                    "the payee has not been paid all parts of this sale, and a dispute refunds it only once: wait for the rest, or give an amount of up to {}",
                    show(sale.left_minor, currency)
                );
                return Err(Problem::conflict(detail).with_code(ErrorCode::NotRefundable));
            }
            sale
        }
        Err(_) => online(app, parse(&paid.id, "payment")?).await?,
    };
    if sale.left_minor == 0 {
        return nothing("this payment is already fully refunded");
    }
    let minor = requested.unwrap_or(sale.left_minor);
    if minor > sale.left_minor {
        let left = show(sale.left_minor, currency);
        return nothing(&format!("only {left} of this payment is left to refund"));
    }
    if find_open_account(app, sale.payer).await?.is_none() {
        return Err(impossible("the payer's account is closed", ErrorCode::Closed));
    }
    let held = app.bank.ask(move |bank| bank.books().held(Account::Customer(payee), currency));
    let held = held.await?.minor();
    if held < minor {
        let detail = format!(
            "the payee's account has only {} of the {} to refund: pause it, so that its takings stay, and confirm once it has enough. Or refund less",
            show(held, currency),
            show(minor, currency)
        );
        return Err(Problem::conflict(detail).with_code(ErrorCode::Funds));
    }
    Ok(Some(Plan { key, payment: paid.id.clone(), payee, currency, minor, sale }))
}

fn impossible(cause: &str, code: ErrorCode) -> Problem {
    let detail = format!("{cause}: to confirm the dispute without a refund, give the amount 0");
    Problem::conflict(detail).with_code(code)
}

fn foreign() -> Problem {
    impossible("the payer has no account at this bank", ErrorCode::NotRefundable)
}

fn unpaid() -> Problem {
    impossible("the payee has not been paid, or already owes it back", ErrorCode::NotRefundable)
}

async fn online(app: &Service, id: PaymentId) -> Result<Sale, Problem> {
    let paid = lookup::read(app, id).await?;
    if refunds::check_refundable(&paid, &id.0).is_err() {
        let cause = "shared bills, vouchers and refunds cannot be refunded";
        return Err(impossible(cause, ErrorCode::NotRefundable));
    }
    let payer = parse(&paid.from, "account")?;
    if is_house(&payer) {
        return Err(foreign());
    }
    let left_minor = paid.amount_minor.saturating_sub(paid.returned_minor);
    let hold = lookup::find_hold(app, id.0).await?;
    if left_minor > 0 && hold.is_some_and(|it| !it.progress.is_captured) {
        return Err(unpaid());
    }
    Ok(Sale { route: Route::Online(id), payer, left_minor })
}

/// Whether a part of a sale has not arrived, is undecided or is owed.
fn awaits_parts(bank: &Bank, entry: &Hash) -> bool {
    bank.sale(entry).is_some_and(|sale| {
        !sale.missing().is_zero()
            || sale.parts().iter().any(|it| !matches!(it.standing, EntryStatus::Decided(_)))
    })
}

async fn offline(app: &Service, entry: Hash) -> Result<Sale, Problem> {
    let found = app.bank.ask(move |bank| {
        bank.refundable(&entry).map(|it| (terminal_key::is_terminal(bank, &it.device), it))
    });
    let (is_for_order, sale) = found.await?.ok_or_else(|| {
        impossible("this is no sale between two customers of this bank", ErrorCode::NotRefundable)
    })?;
    let (payer, left_minor) = (sale.payer, sale.left().minor());
    let &(part, _) = sale.parts.first().ok_or_else(unpaid)?;
    if !is_for_order {
        return Ok(Sale { route: Route::Offline(sale.sale), payer, left_minor });
    }
    // The merchant refunds through the order, so that is where the total is kept.
    let order = projection::with_db(app, move |db| orders::for_payment(db, &part.0)).await?;
    let order = order.ok_or_else(|| {
        impossible("no order has recorded this payment yet", ErrorCode::NotRefundable)
    })?;
    let (state, surplus) = (&order.state, order.surplus_of(payer.0));
    let has_paid = |(part, _): &(Hash, _)| {
        state.payment.is_some_and(|it| it.source == Source::Offline { entry: part.0 })
    };
    let has_overpaid = order.offline.refunds.iter().any(|it| it.kind == RefundKind::Surplus);
    let is_extra = (surplus > 0 || has_overpaid) && !sale.parts.iter().any(has_paid);
    let (route, left) = if is_extra || state.offline_payer() != Some(payer.0) {
        (Route::Surplus(state.id, part), surplus)
    } else {
        (Route::Order(state.id), state.captured_minor.saturating_sub(order.refunded_minor()))
    };
    Ok(Sale { route, payer, left_minor: left.min(left_minor) })
}

impl Plan {
    pub(super) fn effect(&self) -> Effect {
        let effect = EffectKind::Pay.of(self.payee, self.sale.payer, self.currency, self.minor);
        Effect { payment_id: Some(self.payment.clone()), ..effect }
    }

    /// Pays exactly the planned amount, or fails.
    pub(super) async fn pay(&self, app: &Service) -> Result<(), Problem> {
        let Self { key, minor, .. } = *self;
        let reason = Some(REASON.to_owned());
        let body = NewRefund { amount_minor: Some(minor), reason, ..NewRefund::default() };
        match self.sale.route {
            Route::Online(id) => refunds::create(app, None, key, id, body, None).await.map(drop),
            Route::Offline(id) => offline_sale::create(app, None, key, id, body).await.map(drop),
            Route::Order(id) => order_refunds::create(app, None, key, id, body).await.map(drop),
            Route::Surplus(id, Hash(entry)) => {
                let (payer, kind) = (self.sale.payer.0, RefundKind::Surplus);
                let refund = Refund { key, entry, payer, minor, kind };
                order_refunds::return_disputed_surplus(app, id, refund).await
            }
        }
    }
}
