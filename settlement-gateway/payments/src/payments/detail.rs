//! Reads any payment or refund by its ID, online or offline, as one type.

use super::pay;
use crate::offline::settlement_status::standing_name;
use crate::policy::{offline_review, via};
use hundi_api::customer::Payment;
use hundi_gateway_service::command::{Call, Caller, Command, read};
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::{lookup, review_holds, status};
use hundi_gateway_service::{Service, parse};
use hundi_gateway_storage::db::{external, holds, orders, payments};
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::bookings::StepLine;
use hundi_gateway_types::dto::extended::Extended;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::mandates::Via;
use hundi_gateway_types::dto::refunds::PaymentStatus;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::EscrowId;
use hundi_journal::input::{OperationKind, is_part};
use hundi_journal::state::EntryContent;
use hundi_ledger::id::{AuthorId, Hash};
use serde::Serialize;
use utoipa::ToSchema;

pub fn commands<By: Caller>() -> Vec<Command<By>> {
    vec![read("/v1/payments/{id}", "Get a payment", show).scopes(&[Read])]
}

pub fn admin_commands() -> Vec<Command> {
    vec![read("/v1/operations/{id}", "Get an online payment", show).scopes(&[Read])]
}

pub type PaymentDetail = Extended<Payment, Details>;

#[derive(Debug, Serialize, ToSchema)]
pub struct Details {
    pub status: PaymentStatus,
    /// The payment's ID, the same for payer and payee. For a refund, that of the refunded payment.
    pub payment_id: String,
    /// For a refund, or in the response that creates one, the refund's ID, the same for both parties.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refund_id: Option<String>,
    /// For a refund, the ID of the refunded payment.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) refund_of: Option<String>,
    /// For money from one of the bank's own accounts: whether it is a converted payment, or a
    /// collection on a rail that takes refunds.
    #[serde(skip_serializing_if = "Option::is_none")]
    is_refundable: Option<bool>,
    /// For an offline payment, its settlement state, such as `settled` or `rejected_late`. The other
    /// party in `from` or `to` is then a device.
    #[serde(skip_serializing_if = "Option::is_none")]
    standing: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) via: Option<Via>,
    /// The ID of the order that it pays or refunds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub order: Option<String>,
    /// While an order's payment is authorized: the time at which it returns unless captured.
    #[serde(skip_serializing_if = "Option::is_none")]
    capture_before: Option<u64>,
    /// The step, if this line reverses or reinstates an external payment, or collects its debt.
    #[serde(skip_serializing_if = "Option::is_none")]
    step: Option<StepLine>,
    /// When the payment reached the bank, in Unix seconds.
    created_at: u64,
}

/// Builds the detailed response for an ordinary payment that was just made, without reading
/// storage.
pub(crate) fn of_new(base: Payment) -> PaymentDetail {
    let created_at = base.at;
    let status = status::of_review(base.review.as_ref().map(|it| it.state));
    let payment_id = base.id.clone();
    Extended {
        base,
        extra: Details {
            status,
            payment_id,
            refund_id: None,
            refund_of: None,
            is_refundable: None,
            standing: None,
            via: None,
            order: None,
            capture_before: None,
            step: None,
            created_at,
        },
    }
}

async fn show<By: Caller>(Call { app, by, at, .. }: Call<By>) -> Result<PaymentDetail, Problem> {
    find(&app, by.customer(), &at).await
}

/// Reads a payment for one of its parties, or for the bank if `reader` is `None`.
pub async fn find(
    app: &Service,
    reader: Option<&Customer>,
    id: &str,
) -> Result<PaymentDetail, Problem> {
    let payment = match (parse(id, "payment"), reader) {
        (Ok(entry), _) => return offline(app, reader, entry).await,
        (_, Some(me)) => pay::read_own_payment(app, me, id).await?.0,
        (_, None) => lookup::read(app, parse(id, "payment")?).await?,
    };
    online(app, reader, payment).await
}

/// Adds the details to an online payment that `reader` may see.
pub(crate) async fn online(
    app: &Service,
    reader: Option<&Customer>,
    payment: Payment,
) -> Result<PaymentDetail, Problem> {
    let PaymentId(reference) = parse(&payment.id, "payment")?;
    let Extended { mut base, mut extra } = of_new(payment);
    let posted = lookup::find_posted(app, reference).await?;
    if let Some(OperationKind::Transfer { from, to }) = posted.map(|(it, _)| it.kind) {
        if is_part(&reference) {
            let original = app.with_db(move |db| payments::refunded_transfer(db, &reference));
            let original = original.await?.or_else(|| holds::refunded_share(&from, &reference));
            extra.refund_of = original.map(|it| PaymentId(it).to_string());
            if let Some(attempt) = app.with_db(move |db| orders::attempt(db, &reference)).await?
                && let orders::Source::Offline { entry } = attempt.payment.source
            {
                extra.refund_of = Some(Hash(entry).to_string());
                extra.order = Some(attempt.order.to_string());
            }
        } else if base.review.is_none() {
            extra.status = status::of_transfer(app, &to).await?;
        }
        if is_house(&from) {
            let paid = app.with_db(move |db| external::of_posting(db, &reference)).await?;
            extra.is_refundable = Some(paid.is_some_and(|it| {
                let tariff = app.rails.refund_tariff(&it.route().rail, &it.terms.currency, 1);
                it.refundable_credit().is_some() && (it.terms.payee.is_some() || tariff.is_some())
            }));
        }
        extra.step = lookup::find_step(app, reference, [from, to]).await?;
        if let Some(step) = &extra.step {
            extra.refund_of = step.refund_of();
        }
        let [payment_id, movement] =
            review_holds::payer_ids(app, reference, [from, to]).await?.unwrap_or_else(|| {
                [extra.refund_of.as_ref().unwrap_or(&base.id).clone(), base.id.clone()]
            });
        extra.payment_id = payment_id;
        extra.refund_id = (is_part(&reference) || extra.refund_of.is_some()).then_some(movement);
        if let Some(escrow) = [from, to].into_iter().find(|it| EscrowId::of(it).is_some())
            && let Some(attempt) = app.with_db(move |db| orders::attempt(db, &escrow.0)).await?
        {
            let is_authorized =
                matches!(extra.status, PaymentStatus::Pending) && !attempt.payment.needs_review;
            extra.order = Some(attempt.order.to_string());
            extra.capture_before =
                base.review.as_ref().filter(|_| is_authorized).map(|it| it.until);
        }
    }
    extra.via = via::find(app, vec![Some(reference)]).await?.pop().flatten();
    if let Some(review) = &mut base.review
        && reader.is_some_and(|me| !pay::owns_account(me, &base.from))
    {
        // Hide the fraud review's reasons from the payee and from a delegate: they describe the
        // account owner's other payments.
        review.reasons.clear();
    }
    Ok(Extended { base, extra })
}

/// Builds the details of an offline payment. A customer never sees the other party's account, and
/// sees the payee's name only if the payee has chosen to show it.
async fn offline(
    app: &Service,
    reader: Option<&Customer>,
    id: Hash,
) -> Result<PaymentDetail, Problem> {
    let found = app.bank.ask(move |bank| {
        let entry = bank.entry(&id)?;
        let owner = |it: AuthorId| bank.authors().get(&it.key).filter(|_| it.bank == bank.number());
        let payer = owner(entry.header.header.author)?;
        let payee = entry.opened.and_then(|it| owner(it.payee())).map(|it| it.customer);
        Some((entry, payer.currency, Some(payer.customer), payee))
    });
    let (entry, currency, payer, payee) = found.await?.ok_or_else(lookup::no_payment)?;
    let is_visible = |it: &CustomerId| reader.is_none_or(|me| me.all_accounts().contains(it));
    let [from, to] = [payer, payee].map(|it| it.filter(is_visible).map(|it| it.to_string()));
    if from.is_none() && to.is_none() {
        return Err(lookup::no_payment());
    }
    let (header, device) = (&entry.header.header, entry.opened.map(|it| it.payee()));
    let (keys, event) = (Vec::from_iter(device.map(|it| it.key)), entry.durable);
    let stored = app.with_journal(move |journal| {
        let is_named = journal.standings(Some(&keys))?.into_iter().any(|(_, it)| it.is_named);
        Ok((is_named, journal.event(event)?.map(|it| it.at)))
    });
    let (is_named, received_at) = stored.await?;
    let named = payee.filter(|_| is_named || to.is_some());
    let row = app.with_db(move |db| named.map_or(Ok(None), |it| db.account(&it))).await?;
    let (amount, refund_of) = match entry.opened {
        Some(EntryContent::Refund { original, sum, .. }) => (sum, Some(original.to_string())),
        _ => (header.amount, None),
    };
    let refunds = app.with_db(move |db| orders::offline::refunds_of(db, &id.0)).await?;
    let base = Payment {
        id: id.to_string(),
        at: received_at.unwrap_or(header.time.into()),
        from: from.unwrap_or_else(|| header.author.to_string()),
        to: to.or(device.map(|it| it.to_string())).unwrap_or_default(),
        to_name: row.map(|it| it.name).unwrap_or_default(),
        currency: currency.code(),
        amount_minor: amount.minor(),
        returned_minor: refunds
            .iter()
            .map(|it| it.minor)
            .fold(entry.refunds.total().minor(), u64::saturating_add),
        memo: None,
        refund: None,
        is_shared: false,
        review: None,
    };
    let via = via::find(app, vec![Some(offline_review::reference(&id))]).await?.pop().flatten();
    let order =
        app.with_db(move |db| orders::attempt(db, &id.0)).await?.map(|it| it.order.to_string());
    let (standing, created_at) = (standing_name(&entry.standing), base.at);
    let status = status::of_standing(standing);
    Ok(Extended {
        base,
        extra: Details {
            status,
            payment_id: refund_of.clone().unwrap_or_else(|| id.to_string()),
            refund_id: refund_of.is_some().then(|| id.to_string()),
            refund_of,
            is_refundable: None,
            standing: Some(standing),
            via,
            order,
            capture_before: None,
            step: None,
            created_at,
        },
    })
}
