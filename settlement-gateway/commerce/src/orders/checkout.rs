//! The payer's view of orders and payment links. Knowing the ID is enough to read it, so it omits
//! metadata, accounts, and anything about other payers.

use super::links::{self, redeem};
use crate::dto::payment_links::{Checkout, CheckoutLink, CheckoutMerchant, Purchase};
use data_encoding::HEXLOWER;
use hundi_gateway_payments::risk;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::notes;
use hundi_gateway_storage::db::orders::payers::INPUTS;
use hundi_gateway_storage::db::orders::{Details, Order, Source};
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::orders::Failure;
use hundi_journal::account::CustomerId;

const PAYMENT_PREFIX_BYTES: usize = 6;

pub async fn view(app: &Service, order: &Order) -> Result<Checkout, Problem> {
    let (state, details) = (&order.state, &order.details);
    let payment = state.live_payment();
    let input = match payment.and_then(|it| it.reference()) {
        Some(reference) => app.with_db(move |db| INPUTS.get(db, &reference)).await?,
        None => None,
    };
    Ok(Checkout {
        purchase: purchase(app, state.id.0, CustomerId(state.account), &state.currency, details)
            .await?,
        status: order.status(),
        created_at: state.created_micros / 1_000_000,
        amount_minor: state.amount_minor,
        captured_minor: state.captured_minor,
        refunded_minor: order.refunded_minor(),
        capture_method: state.capture_method,
        payment_methods: state.payment_methods.clone(),
        payment_method: payment.map(|it| it.method),
        payment_prefix: payment.map(|it| match it.source {
            Source::Hold { reference, .. } => HEXLOWER.encode(&reference[..PAYMENT_PREFIX_BYTES]),
            Source::Offline { entry } => HEXLOWER.encode(&entry[..PAYMENT_PREFIX_BYTES]),
        }),
        payment_visit: input.filter(|it| it.order == state.id).and_then(|it| it.visit),
        payment_returned: !matches!(state.failure, None | Some(Failure::Funds | Failure::Refused)),
        payment_link: state.payment_link.map(|it| it.to_string()),
        expires_at: state.expires_at,
        paid_at: state.paid_at,
        success_url: details.success_url.clone(),
        cancel_url: details.cancel_url.clone(),
        wallet_url: super::offline::wallet_url(app, order).await,
        asks_place: risk::needs_location(app, Some(CustomerId(state.account))).await?,
    })
}

pub async fn view_link(app: &Service, id: &str) -> Result<CheckoutLink, Problem> {
    let link = links::find(app, id).await?;
    Ok(CheckoutLink {
        purchase: purchase(app, link.id.0, CustomerId(link.account), &link.currency, &link.details)
            .await?,
        status: redeem::status(app, &link).await?,
        created_at: link.created_micros / 1_000_000,
        expires_at: link.expires_at,
        amount_minor: link.amount_minor,
        capture_method: link.capture_method,
        payment_methods: link.payment_methods.clone(),
        amount_min_minor: link.amount_min_minor,
        amount_max_minor: link.amount_max_minor,
    })
}

async fn purchase(
    app: &Service,
    id: [u8; 16],
    account: CustomerId,
    currency: &str,
    details: &Details,
) -> Result<Purchase, Problem> {
    let merchant = app.with_db(move |db| {
        let name = db.account(&account)?.map(|it| it.name).unwrap_or_default();
        Ok(CheckoutMerchant { name, is_verified: notes::shop_verified_at(db, &account)?.is_some() })
    });
    Ok(Purchase {
        id: PaymentId(id).to_string(),
        bank: app.state.bank_name.clone(),
        merchant: merchant.await?,
        currency: currency.to_owned(),
        reference: details.reference.clone(),
        description: details.description.clone(),
        items: details.items.clone(),
        discount: details.discount.clone(),
        questions: details.questions.clone(),
        now_ms: app.clock.millis(),
        is_sandbox: app.state.config.is_sandbox,
    })
}
