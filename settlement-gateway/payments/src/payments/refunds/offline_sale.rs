//! Refunds of offline sales from the account: by a shop whose device is lost, or by the bank.
//!
//! Only a sale's own device can sign its refund, so these are transfers to the payer's account. The
//! journal [counts them](hundi_journal::account_refund) against the sale.

use super::{NOTES, Notes, read};
use crate::payments::pay::decode_entries;
use crate::payments::{detail, phone_sales};
use crate::policy::enforce;
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_service::Service;
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::keyed;
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::posting::transfer::{insufficient_funds, posting_error};
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::orders::offline::{REFUNDS, Refund, RefundKind};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::OperationId;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::refunds::{self as dto, NewRefund};
use hundi_journal::account_refund::{Refundable, Request};
use hundi_journal::bank::{Bank, HandleError};
use hundi_journal::input::PARTS_MAX;
use hundi_journal::operation::OperateError;
use hundi_ledger::id::Hash;
use hundi_ledger::money::Amount;
use hundi_ledger::record::freeze::FreezeReason;

/// Refunds the sale that `entry` is a part of, at most once per idempotency `key`. The refund is made
/// `by` the payee, or by the bank if that is `None`.
pub async fn create(
    app: &Service,
    by: Option<&Customer>,
    key: OperationId,
    entry: Hash,
    body: NewRefund,
) -> Result<dto::Refund, Problem> {
    detail::find(app, by, &entry.to_string()).await?;
    let (notes, recalled) = (Notes::new(&body, None)?, decode_entries(&body.entries)?);
    let found =
        app.bank.ask(move |bank| bank.refundable(&entry).map(|it| (is_lost(bank, &it), it)));
    let may_refund = |(is_lost, sale): &(bool, Refundable)| {
        by.is_none_or(|me| *is_lost && me.all_accounts().contains(&sale.payee))
    };
    let (_, sale) = found.await?.filter(may_refund).ok_or_else(|| {
        let detail = "this payment was made offline: refund it on the device that received it, or through its order. If that device is lost and the payer is at another bank, make a new payment";
        Problem::conflict(detail).with_code(ErrorCode::OfflinePayment)
    })?;
    let (reference, amount) = (Refund::reference_of(key), body.amount_minor.map(Amount::new));
    let request = Request { key: key.0, reference, entry, amount: amount.transpose()? };
    notes.store(app, (key, reference), sale.payee.0).await?;
    if lookup::find_posted(app, reference).await?.is_none()
        && let Err(problem) = post(app, by, &sale, request, recalled).await
        // A retry may have overtaken this request.
        && lookup::find_posted(app, reference).await?.is_none()
    {
        if !problem.is_server_error() {
            app.with_db(move |db| NOTES.forget(db, &key.0)).await?;
        }
        return Err(problem);
    }
    let made = projection::with_db(app, move |db| REFUNDS.get(db, &reference)).await?;
    let made = made.filter(|it| it.entry == entry.0);
    let made = made.ok_or_else(|| keyed::used("a refund of another payment"))?;
    let asked = (made.kind == RefundKind::Amount).then_some(made.minor);
    keyed::compare(
        "refund",
        PaymentId(reference),
        &[("amount_minor", asked == body.amount_minor)],
    )?;
    read::find(app, by, &PaymentId(reference).to_string()).await
}

/// Whether a phone has received the sale, and is reported lost.
fn is_lost(bank: &Bank, sale: &Refundable) -> bool {
    let freeze = bank.authors().get(&sale.device).and_then(|it| it.freeze);
    freeze.is_some_and(|it| it.reason == FreezeReason::Lost)
        && phone_sales::phones(bank, sale.payee).contains_key(&sale.device)
}

async fn post(
    app: &Service,
    by: Option<&Customer>,
    sale: &Refundable,
    request: Request,
    recalled: Vec<Vec<u8>>,
) -> Result<(), Problem> {
    let refuse = |detail: &str| Err(Problem::conflict(detail).with_code(ErrorCode::Returned));
    if sale.parts.is_empty() {
        return refuse("the bank has not paid you this sale, so there is nothing to refund");
    }
    if request.amount == Some(Amount::ZERO) {
        let zero = Problem::input("the refund must be greater than zero");
        return Err(zero.with_code(ErrorCode::Amount));
    }
    if let Some(me) = by {
        me.account(Some(&sale.payee.to_string()))?;
        for &(part, _) in &sale.parts {
            if detail::refunds_of(app, part).await?.len() >= PARTS_MAX.into() {
                return refuse(&format!(
                    "this payment already has the maximum of {PARTS_MAX} refunds"
                ));
            }
        }
        let minor = request.amount.unwrap_or(sale.left()).minor();
        enforce::check_refund(app, me, request.key, (sale.payer, minor)).await?;
    }
    let instruction = Instruction::sale_refund(by, request, [sale.payee, sale.payer]);
    let Err(error) = Instruction { recalled, ..instruction }.post(app).await? else {
        return Ok(());
    };
    match error {
        AskBankError::Refused(HandleError::Operate(OperateError::Funds(account))) => {
            Err(insufficient_funds().short_of(account))
        }
        AskBankError::Refused(HandleError::Operate(OperateError::Returned(left))) => {
            let shown = hundi_service::money::show(left.minor(), sale.currency);
            match left.is_zero() {
                true => refuse("this payment is already fully refunded"),
                false => refuse(&format!("only {shown} of this payment is left to refund")),
            }
        }
        error => Err(posting_error(error, sale.currency)),
    }
}
