//! Payment execution. [`transfer`] turns a customer's payment into an [`Instruction`], applies
//! spending policies, KYC limits and risk rules, and posts it.
//!
//! Payments are idempotent: the journal posts each payment ID (reference) once. If a check fails
//! but the ID is already posted, the request is a retry and gets the original payment.

use super::kyc_limits;
use crate::bank::handle::AskBankError;
use crate::base::error_code::ErrorCode;
use crate::base::payment_id::PaymentId;
use crate::service::Service;
use crate::service::current_customer::{Customer, find_open_account};
use crate::service::error::Problem;
use crate::service::plugins;
use crate::service::policy::enforce;
use crate::service::posting::instruction::Instruction;
use crate::service::posting::lookup;
use crate::service::posting::post::CheckedInstruction;
use crate::service::posting::transfer::{
    Target, Transfer, insufficient_funds, key_used, posting_error,
};
use crate::service::risk::fraud_screening::{ScreenedPayment, screen};
use hundi_api::customer::Payment;
use hundi_journal::bank::HandleError;
use hundi_journal::hold::HoldError;
use hundi_journal::operation::OperateError;
use hundi_node::money::show;

/// Checks and posts a customer's payment. A retry returns the original payment, even if the checks
/// would now reject it.
pub(crate) async fn transfer(
    app: &Service,
    me: &Customer,
    paid: &Transfer,
) -> Result<Payment, Problem> {
    let screening = async {
        plugins::screen_internal(app, me, paid).await?;
        screen(app, me, paid).await
    };
    let at = match check_and_post(app, me, paid, screening).await {
        Ok(Some(at)) => at,
        Err(refused) if refused.is_server_error() => return Err(refused),
        Err(refused) if lookup::find_posted(app, paid.id.0).await?.is_none() => {
            return Err(refused);
        }
        Ok(None) | Err(_) => return Box::pin(replay_original(app, paid)).await,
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
pub(crate) async fn check_and_post<'a>(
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
    checked.0.records = permit.records();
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
        AskBankError::Refused(HandleError::Operate(OperateError::Funds(_))) => insufficient_funds(),
        AskBankError::Refused(HandleError::Operate(OperateError::Itself)) => {
            let detail = "an account cannot pay itself: choose another payee";
            Problem::input(detail).with_code(ErrorCode::SameAccount)
        }
        AskBankError::Refused(HandleError::Hold(HoldError::Exists)) => key_used("a shared bill"),
        error => posting_error(error, currency),
    })
}

/// Returns the payment already posted under this reference. Fails if its details differ from
/// `paid`.
async fn replay_original(app: &Service, paid: &Transfer) -> Result<Payment, Problem> {
    let before = lookup::read(app, paid.id).await?;
    // For a payment held in escrow, `before.to` may be the final payee instead of the escrow
    // account, so accept either.
    let is_payee =
        paid.payee().into_iter().chain([paid.to()]).any(|it| it.to_string() == before.to);
    let ends = is_payee && before.from == paid.from.to_string();
    if ends && matches_original(&before, paid.amount.minor(), paid.memo.as_deref()) {
        return Ok(before);
    }
    let sum = show(before.amount_minor, paid.currency);
    let memo = before.memo.map(|memo| format!(" for \"{memo}\"")).unwrap_or_default();
    Err(key_used(&format!("a payment of {sum} to {}{memo}", before.to_name)))
}

/// Whether a retry has the original payment's amount and memo. If no memo is stored, only the
/// amount is compared: a database restore may have lost the memo.
pub(crate) fn matches_original(before: &Payment, minor: u64, memo: Option<&str>) -> bool {
    before.amount_minor == minor && before.memo.as_deref().is_none_or(|stored| Some(stored) == memo)
}
