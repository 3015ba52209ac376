//! Identifies which of a merchant's debits and credits are sales or refunds, and finds their order,
//! till (point of sale) and payment method.

use crate::reports::consents::sibling_accounts;
use crate::reports::statements::classify::{Class, Flow};
use hundi_gateway_commerce::orders::tills;
use hundi_gateway_payments::accounts::recovered::RecoveryHistory;
use hundi_gateway_payments::payments::phone_sales::PhoneFinder;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::{Database, change_requests, external, holds, orders};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::base::id::OrderId;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::orders::PaymentMethod;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::EscrowId;
use hundi_journal::movements::Movement;
use hundi_journal::transaction::Key;
use hundi_ledger::id::Hash;
use std::sync::Arc;

pub(super) struct Row {
    pub(super) movement: Movement,
    /// The sale that this credit or debit pays or refunds, if any.
    pub(super) sale: Option<Sale>,
}

pub(super) struct Sale {
    pub(super) payment: String,
    /// The payment's ID for both parties. It differs from `payment` if the money was held, or came
    /// online from a member bank.
    pub(super) payment_id: String,
    pub(super) order: Option<OrderId>,
    pub(super) reference: Option<String>,
    pub(super) till: Option<[u8; 16]>,
    pub(super) method: &'static str,
    /// When the order was paid, in Unix seconds.
    paid_at: Option<u64>,
}

pub(super) async fn attribute(
    app: &Service,
    account: CustomerId,
    movements: Vec<(Movement, Class)>,
) -> Result<Vec<Row>, Problem> {
    let (mut phones, db) = (PhoneFinder::new(app, account).await?, Arc::clone(&app.db));
    let (recovered, zone) = (RecoveryHistory::load(app).await?, app.state.config.zone.clone());
    app.with_journal(move |journal| {
        let (own, mut rows) =
            (sibling_accounts(&*db, account)?, Vec::with_capacity(movements.len()));
        for (movement, class) in movements {
            // A sale posted again by disaster recovery may already be in an earlier day's report,
            // and must not count twice.
            let is_of_this_day = |sale: &Sale| {
                let earliest =
                    recovered.lost_since(&movement).map(|it| it.max(sale.paid_at.unwrap_or(0)));
                earliest.is_none_or(|it| zone.day(it) >= zone.day(movement.at))
            };
            let sale = find_sale(&*db, &mut phones, &own, &movement, class)?.filter(is_of_this_day);
            rows.push(Row { sale, movement });
        }
        journal.sound().map(|()| rows)
    })
    .await
}

fn find_sale(
    db: &dyn Database,
    phones: &mut PhoneFinder,
    own: &[CustomerId],
    movement: &Movement,
    class: Class,
) -> Result<Option<Sale>, StoreError> {
    if class.flow != Flow::Income || class.is_reimbursement {
        return Ok(None);
    }
    let (payment, escrow) = (class.payment, movement.other.as_ref().and_then(EscrowId::of_ledger));
    // A refund through a rail has its own escrow, which says nothing about the sale.
    let escrow = escrow
        .filter(|it| !matches!(movement.key, Key::Operation(id) if *it == EscrowId::new(&id, 0)));
    let order = match (escrow, payment.parse::<Hash>()) {
        (Some(escrow), _) => orders::for_payment(db, &escrow.account().0)?,
        (None, Ok(entry)) => orders::for_payment(db, &entry.0)?,
        _ => None,
    };
    if let Some(orders::Order { state, details, .. }) = order {
        let online = escrow.and(state.payment);
        let method = match online.map(|it| it.method) {
            Some(PaymentMethod::Wallet) => "wallet",
            Some(PaymentMethod::Qr) => "qr",
            Some(PaymentMethod::Account) => "account",
            Some(PaymentMethod::Offline) | None => "offline",
        };
        return Ok(Some(Sale {
            payment_id: online.map_or_else(|| payment.clone(), |it| it.id()),
            payment,
            order: Some(state.id),
            reference: details.reference,
            till: state.till,
            method,
            paid_at: state.paid_at,
        }));
    }
    let till = phones.find(db, &payment, escrow)?.as_ref().map(tills::id_of_phone);
    let method = match payment.parse() {
        Err(_) => "offline",
        Ok(PaymentId(id)) if escrow.is_some_and(|it| it.sum() != id) => "voucher",
        Ok(_) if till.is_some() => "qr",
        // Transfers between the owner's accounts, and those made by the bank's staff, are not sales.
        Ok(PaymentId(id))
            if class.party.is_some_and(|it| own.contains(&it))
                || change_requests::exists(db, &id)? =>
        {
            return Ok(None);
        }
        Ok(_) => "account",
    };
    let hold = escrow.map_or(Ok(None), |it| holds::find(db, &it))?.filter(|it| it.is_payment);
    let payment_id = match (hold, payment.parse()) {
        (Some(hold), _) => PaymentId(hold.reference).to_string(),
        (None, Ok(PaymentId(id))) if class.party.is_some_and(|it| is_house(&it)) => {
            PaymentId(external::shared_id(db, id)?).to_string()
        }
        (None, _) => payment.clone(),
    };
    Ok(Some(Sale {
        payment,
        payment_id,
        order: None,
        reference: None,
        till,
        method,
        paid_at: None,
    }))
}
