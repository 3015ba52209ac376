//! Refunds of online payments, full or partial.
//!
//! A payment can have several refunds, each with an index (a "slot" or "part"). A refund's journal
//! reference is derived from the payment's ID and that index. Each index is reserved for one
//! idempotency key, so that a retry cannot refund twice.

pub mod offline_sale;
pub mod read;

pub use read::{find, of_payment};

use super::detail::{self, PaymentDetail};
use super::pay::{decode_entries, read_own_payment};
use crate::policy::enforce;
use hundi_api::customer::Payment;
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_service::access::RateClass;
use hundi_gateway_service::command;
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::keyed;
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::posting::post::PostResult;
use hundi_gateway_service::posting::transfer::posting_error;
use hundi_gateway_service::posting::{lookup, versioned};
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::{Service, parse, validate};
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::db::external::PAYMENTS;
use hundi_gateway_storage::db::payments::{self, RefundSlot};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::{OperationId, OrderId};
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::integrations::ApiScope;
use hundi_gateway_types::dto::refunds::{self as dto, Metadata, NewRefund};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::HandleError;
use hundi_journal::input::{PARTS_MAX, Refund, is_part, part_of};
use hundi_journal::operation::OperateError;
use hundi_ledger::id::Hash;
use hundi_ledger::money::Amount;
use hundi_service::money::parse_currency;
use serde::{Deserialize, Serialize};

pub fn commands() -> Vec<Command> {
    vec![
        command::find_page(
            "/v1/payments/{id}/refunds",
            "List a payment's refunds",
            read::list_for_payment,
        )
        .scopes(&[ApiScope::Read]),
        command::find("/v1/refunds", "List refunds", read::list)
            .scopes(&[ApiScope::Read])
            .rate(RateClass::Merchant),
        command::read("/v1/refunds/{id}", "Get a refund", read::show)
            .scopes(&[ApiScope::Read])
            .rate(RateClass::Merchant),
    ]
}

pub fn admin_commands() -> Vec<command::Command> {
    vec![command::read("/v1/refunds/{id}", "Get a refund", read::show).scopes(&[ApiScope::Read])]
}

const REASON_CHARS_MAX: usize = 500;

/// Refund reasons and metadata, keyed by the refund's idempotency reference. Erased with the
/// refunding account.
pub const NOTES: Collection<Notes> = Collection::of("refund notes");

/// A refund's details that are stored in the database instead of the journal, such as its reason.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Notes {
    reason: Option<String>,
    metadata: Metadata,
    order: Option<String>,
}

impl Notes {
    pub fn new(body: &NewRefund, order: Option<OrderId>) -> Result<Self, Problem> {
        validate::metadata(&body.metadata)?;
        let reason = body.reason.as_deref().filter(|it| !it.trim().is_empty());
        Ok(Self {
            reason: reason.map(|it| validate::text(it, "reason", REASON_CHARS_MAX)).transpose()?,
            metadata: body.metadata.clone(),
            order: order.map(|it| it.to_string()),
        })
    }

    /// Stores the refund's notes. Call it before posting the refund, so that its event never
    /// arrives before its notes exist.
    pub async fn store(
        &self,
        app: &Service,
        (key, reference): (OperationId, [u8; 16]),
        account: [u8; 16],
    ) -> Result<(), Problem> {
        let new = self.clone();
        let first = app.with_db(move |db| NOTES.add(db, &key.0, Some(account), new)).await?;
        if first.order != self.order {
            return Err(keyed::used("a refund of another order or payment"));
        }
        let fields = [
            ("reason", first.reason == self.reason),
            ("metadata", first.metadata == self.metadata),
        ];
        keyed::compare("refund", PaymentId(reference), &fields)
    }
}

/// Responds with the refunded payment, whose `refund` is the new refund's ID.
pub async fn refund_payment(call: Call, body: NewRefund) -> Result<PaymentDetail, Problem> {
    let (key, Call { app, by: me, at: id, .. }) = (call.reference_or(None)?, call);
    if me.reach.refund_orders_only && detail::find(&app, Some(&me), &id).await?.order.is_none() {
        let detail = "this API key can refund only orders: log in to refund other payments";
        return Err(Problem::forbidden(detail).with_code(ErrorCode::NoRight));
    }
    let refund = match id.parse::<Hash>() {
        Ok(entry) => Box::pin(offline_sale::create(&app, Some(&me), key, entry, body)).await?,
        Err(_) => create(&app, Some(&me), key, parse(&id, "payment")?, body, None).await?,
    };
    let mut paid = detail::find(&app, Some(&me), &refund.refund_of.unwrap_or(id)).await?;
    paid.line.refund = Some(refund.id);
    paid.refund_id = Some(refund.refund_id);
    Ok(paid)
}

/// Refunds an online payment, at most once per idempotency `key`. The refund is made `by` the payee, or by
/// the bank if that is `None`.
pub async fn create(
    app: &Service,
    by: Option<&Customer>,
    key: OperationId,
    payment: PaymentId,
    body: NewRefund,
    order: Option<OrderId>,
) -> Result<dto::Refund, Problem> {
    let attempt = move |instruction: Instruction, _: Refund| async move {
        instruction.post(app).await.map(Some)
    };
    create_with(app, by, (key, payment), body, order, attempt).await
}

/// The result of an attempt to post a refund: `None` if it lost a race and must be repeated.
pub type Attempt = Result<Option<PostResult>, Problem>;

/// Like [`create`], but `attempt` posts the refund, and may change its instruction.
pub async fn create_with<F: Future<Output = Attempt> + Send>(
    app: &Service,
    by: Option<&Customer>,
    (key, payment): (OperationId, PaymentId),
    body: NewRefund,
    order: Option<OrderId>,
    attempt: impl Fn(Instruction, Refund) -> F + Send + Sync,
) -> Result<dto::Refund, Problem> {
    let (notes, recalled) = (Notes::new(&body, order)?, decode_entries(&body.entries)?);
    let (paid, PaymentId(transfer)) = match by {
        Some(me) => read_own_payment(app, me, &payment.to_string()).await?,
        None => (lookup::read(app, payment).await?, payment),
    };
    check_refundable(&paid, &transfer)?;
    let ends: [CustomerId; 2] = [parse(&paid.to, "account")?, parse(&paid.from, "account")?];
    if by.is_some_and(|me| me.accounts.iter().chain(&me.closed).all(|it| it.0 != ends[0])) {
        return Err(not_payee());
    }
    let currency = parse_currency(&paid.currency).map_err(Problem::conflict)?;
    let left = paid.amount_minor.saturating_sub(paid.returned_minor);
    let amount = Amount::new(body.amount_minor.unwrap_or(left))?;
    let requested_minor = body.amount_minor.unwrap_or(0);
    if body.amount_minor == Some(0) {
        return Err(
            Problem::input("the refund must be greater than zero").with_code(ErrorCode::Amount)
        );
    }
    // A payment that was held has two legs: payer to escrow (`funding`) and escrow to payee
    // (`transfer`). The refund must reverse both.
    let (transfer, funding) = match lookup::find_hold(app, transfer).await? {
        Some(hold) if hold.progress.is_captured => {
            (hold.terms.pot().sum(), Some(hold.terms.reference))
        }
        Some(_) => {
            let detail = "this payment was not captured: cancel its order instead";
            return Err(Problem::conflict(detail).with_code(ErrorCode::NotCaptured));
        }
        None => (transfer, None),
    };
    let part = reserve_part(app, (transfer, funding), key.0, requested_minor).await?;
    let reference = part_of(&transfer, part);
    notes.store(app, (key, reference), ends[0].0).await?;
    let refund = Refund {
        key: key.0,
        transfer,
        funding,
        part,
        currency,
        amount,
        is_remainder: requested_minor == 0,
    };
    if lookup::find_posted(app, reference).await?.is_none()
        && let Err(problem) = post(app, by, (&paid, ends), refund, recalled, attempt).await
    {
        // This request reserved an index among the payment's refunds. Free it only if nothing was
        // posted. A server error leaves that uncertain, so a retry must get the same index.
        let early = [ErrorCode::RailUnavailable, ErrorCode::NotSaved];
        if (!problem.is_server_error() || problem.has_any_code(&early))
            && lookup::find_posted(app, reference).await?.is_none()
        {
            projection::with_db(app, move |db| {
                // A refund through a rail that is on record keeps its index, even without a posting.
                if PAYMENTS.get(db, &reference)?.is_some() {
                    return Ok(());
                }
                NOTES.forget(db, &key.0)?;
                payments::release_refund_slot(db, key.0)
            })
            .await?;
        }
        return Err(problem);
    }
    read::find(app, by, &PaymentId(reference).to_string()).await
}

/// Fails for the kinds of payment that cannot be refunded.
pub fn check_refundable(paid: &Payment, transfer: &[u8; 16]) -> Result<(), Problem> {
    if is_part(transfer) {
        // Refunds skip KYC limits and risk rules, so refunding a refund would move money unchecked.
        let detail = "a refund cannot be refunded: make a new payment";
        return Err(Problem::conflict(detail).with_code(ErrorCode::Returned));
    }
    if paid.is_shared {
        let detail = "a shared bill or voucher cannot be refunded: make a new payment";
        return Err(Problem::conflict(detail).with_code(ErrorCode::Together));
    }
    Ok(())
}

/// Reserves an index among a transfer's refunds for an idempotency key, so that retries post the
/// same refund. First marks the indexes already used in the journal as taken, because a restored
/// database may have lost them.
async fn reserve_part(
    app: &Service,
    (transfer, funding): ([u8; 16], Option<[u8; 16]>),
    key: [u8; 16],
    requested_minor: u64,
) -> Result<u8, Problem> {
    let mut used = lookup::refunds(app, transfer).await?;
    if let Some(funding) = funding {
        // Also skip the indexes used by the payer-to-escrow transfer: after a partial capture,
        // returning the remainder uses one.
        used.extend(lookup::refunds(app, funding).await?);
    }
    let part = projection::with_db(app, move |db| {
        used.iter().try_for_each(|(part, _)| {
            db.change(&[payments::mark_slot_stmt(&transfer, *part)]).map(drop)
        })?;
        payments::reserve_refund_slot(db, &transfer, key, requested_minor)
    });
    match part.await? {
        RefundSlot::Reserved(part) => Ok(part),
        RefundSlot::KeyUsed(first, part) if first == transfer => {
            Err(keyed::differs("refund", PaymentId(part_of(&first, part)), "amount_minor"))
        }
        RefundSlot::KeyUsed(first, part) => Err(keyed::used(&format!(
            "refund {} of another payment",
            PaymentId(part_of(&first, part))
        ))),
        RefundSlot::Exhausted => Err(Problem::conflict(format!(
            "this payment already has the maximum of {PARTS_MAX} refunds"
        ))
        .with_code(ErrorCode::Returned)),
    }
}

fn not_payee() -> Problem {
    Problem::forbidden("only the payee can refund a payment").with_code(ErrorCode::NotPayee)
}

async fn post<F: Future<Output = Attempt> + Send>(
    app: &Service,
    by: Option<&Customer>,
    (paid, ends): (&Payment, [CustomerId; 2]),
    mut refund: Refund,
    recalled: Vec<Vec<u8>>,
    attempt: impl Fn(Instruction, Refund) -> F + Send + Sync,
) -> Result<(), Problem> {
    if by.is_some_and(|me| me.account(Some(&paid.to)).is_err()) {
        return Err(not_payee());
    }
    if paid.returned_minor >= paid.amount_minor {
        return Err(Problem::conflict("this payment is already fully refunded")
            .with_code(ErrorCode::Returned));
    }
    if let Some(me) = by {
        enforce::check_refund(app, me, refund.key, (ends[1], refund.amount.minor())).await?;
    }
    let error = loop {
        let done = versioned::update(|| {
            let recalled = recalled.clone();
            attempt(Instruction { recalled, ..Instruction::refund(by, refund, ends) }, refund)
        })
        .await?;
        match done {
            Ok(_) => return Ok(()),
            // A concurrent refund has reduced the refundable amount, so refund only what is left.
            Err(AskBankError::Refused(HandleError::Operate(OperateError::Returned(left))))
                if refund.is_remainder && !left.is_zero() && left < refund.amount =>
            {
                refund.amount = left;
            }
            Err(error) => break error,
        }
    };
    Err(match error {
        AskBankError::Refused(HandleError::Operate(OperateError::Funds(account))) => {
            let detail =
                "there is not enough money in the account: refund less, or add money first";
            Problem::conflict(detail).with_code(ErrorCode::Funds).short_of(account)
        }
        AskBankError::Refused(HandleError::Operate(OperateError::Returned(_))) => {
            posting_error(error, refund.currency).with_code(ErrorCode::Returned)
        }
        _ => posting_error(error, refund.currency),
    })
}
