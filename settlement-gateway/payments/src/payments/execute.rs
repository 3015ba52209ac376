//! Payment execution. [`transfer`] turns a customer's payment into an [`Instruction`], applies
//! spending policies, KYC limits and risk rules, and posts it.
//!
//! Payments are idempotent: the journal posts each payment ID (reference) once. If a check fails
//! but the ID is already posted, the request is a retry and gets the original payment.

use super::kyc_limits;
use crate::plugins;
use crate::policy::enforce;
use crate::risk::fraud_screening::{ScreenedPayment, screen};
use hundi_api::customer::Payment;
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_service::Service;
use hundi_gateway_service::current_customer::{Customer, find_open_account};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::keyed;
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::posting::post::CheckedInstruction;
use hundi_gateway_service::posting::transfer::{
    Target, Transfer, insufficient_funds, posting_error,
};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_journal::bank::HandleError;
use hundi_journal::hold::HoldError;
use hundi_journal::operation::OperateError;
use hundi_service::money::show;

/// Checks and posts a customer's payment. A retry returns the original payment, even if the checks
/// would now reject it.
pub async fn transfer(app: &Service, me: &Customer, paid: &Transfer) -> Result<Payment, Problem> {
    let screening = async {
        plugins::screen_internal(app, me, paid).await?;
        screen(app, me, paid).await
    };
    let at = match check_and_post(app, me, paid, screening).await {
        Ok(Some(at)) => at,
        other => {
            let failure = other.err().unwrap_or_else(lookup::no_payment);
            return keyed::original_or(failure, || find_original(app, paid)).await;
        }
    };
    Ok(Payment {
        id: paid.id.to_string(),
        at,
        from: paid.from.to_string(),
        to: paid.to().to_string(),
        to_name: find_open_account(app, paid.to()).await?.map(|row| row.name).unwrap_or_default(),
        currency: paid.currency.code(),
        amount_minor: paid.amount.minor(),
        returned_minor: 0,
        memo: paid.memo.clone(),
        refund: None,
        is_shared: false,
        review: None,
    })
}

/// Checks and posts the transfer, and returns the posting time. Returns `None` if it is held for
/// review or its reference was already posted. `screening` runs after all other checks.
pub async fn check_and_post<'a>(
    app: &'a Service,
    me: &Customer,
    paid: &Transfer,
    screening: impl Future<Output = Result<ScreenedPayment<'a>, Problem>>,
) -> Result<Option<u64>, Problem> {
    // A retry must not change the original payment's memo.
    if paid.memo.is_some() && lookup::find_posted(app, paid.id.0).await?.is_some() {
        return Ok(None);
    }
    let mut checked = Instruction::payment(me, paid).check(app).await?;
    let Some(permit) = enforce::admit(app, me, paid).await? else { return Ok(None) };
    checked.0.records.extend(permit.records());
    let posted = screen_and_post(app, me, paid, checked, screening).await;
    if !posted.as_ref().is_err_and(Problem::is_server_error) {
        permit.finish(app, posted.is_ok()).await?;
    }
    posted
}

async fn screen_and_post<'a>(
    app: &'a Service,
    me: &Customer,
    paid: &Transfer,
    mut checked: CheckedInstruction,
    screening: impl Future<Output = Result<ScreenedPayment<'a>, Problem>>,
) -> Result<Option<u64>, Problem> {
    let Transfer { id: PaymentId(reference), currency, .. } = *paid;
    kyc_limits::check(app, me, paid).await?;
    let passed = match screening.await {
        Err(refused) if !refused.is_server_error() => {
            return kyc_limits::release_daily_limit(app, me, paid).await.and(Err(refused));
        }
        passed => passed?,
    };
    if let Some(terms) = passed.held.clone() {
        checked.0.divert(terms);
    }
    if let Target::Order(order) = &paid.target {
        order.attach(&mut checked.0, passed.held.as_deref());
    }
    let error = match checked.post(app).await? {
        Ok(at) => return Ok(at.filter(|_| passed.held.is_none())),
        Err(error) => error,
    };
    if matches!(error, AskBankError::Refused(_)) {
        if lookup::find_posted(app, reference).await?.is_some() {
            return Ok(None);
        }
        kyc_limits::release_daily_limit(app, me, paid).await?;
    }
    Err(match error {
        AskBankError::Refused(HandleError::Operate(OperateError::Funds(account))) => {
            insufficient_funds().short_of(account)
        }
        AskBankError::Refused(HandleError::Operate(OperateError::Itself)) => {
            let detail = "an account cannot pay itself: choose another payee";
            Problem::input(detail).with_code(ErrorCode::SameAccount)
        }
        AskBankError::Refused(HandleError::Operate(OperateError::Reference))
            if matches!(paid.target, Target::Account(_)) =>
        {
            keyed::used("a payment of a single-use code or alias")
        }
        AskBankError::Refused(HandleError::Hold(HoldError::Exists)) => keyed::used("a shared bill"),
        error => posting_error(error, currency),
    })
}

/// Returns the payment already posted under this reference. Fails if its details differ from
/// `paid`.
async fn find_original(app: &Service, paid: &Transfer) -> Result<Option<Payment>, Problem> {
    let before = match lookup::read(app, paid.id).await {
        Err(none) if none.is_not_found() => return Ok(None),
        before => before?,
    };
    // Compare the payer first: the caller may have no right to see another account's payment.
    keyed::compare("payment", paid.id, &[("from", before.from == paid.from.to_string())])?;
    // For a payment held in escrow, `before.to` may be the final payee instead of the escrow
    // account, so accept either.
    let is_payee =
        paid.payee().into_iter().chain([paid.to()]).any(|it| it.to_string() == before.to);
    let sum = show(before.amount_minor, paid.currency);
    let fields = [
        ("to", is_payee),
        ("amount_minor", before.amount_minor == paid.amount.minor()),
        ("memo", is_same_memo(before.memo.as_deref(), paid.memo.as_deref())),
    ];
    keyed::compare("payment", format!("{} of {sum} to {}", paid.id, before.to_name), &fields)?;
    Ok(Some(before))
}

/// Whether a retry has the original's memo. Any memo passes if none is stored, because a database
/// restore may have lost it.
pub(crate) fn is_same_memo(stored: Option<&str>, memo: Option<&str>) -> bool {
    stored.is_none() || stored == memo
}
