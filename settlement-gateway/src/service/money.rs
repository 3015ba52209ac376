//! Money moves here, once: under a reference that follows from who asks and the request's key, so that a request which is repeated,
//! through whichever gateway, moves nothing again.
//!
//! Nobody is refused before the bank has looked whether it was done already. A new payment is not held up by that look: the journal
//! knows every reference, and takes none twice.

use super::customer::{Customer, allowed, open_account};
use super::risk::screen::{Terms, screen};
use super::{Service, transfers};
use crate::bank::handle::AskBankError;
use crate::problem::Problem;
use crate::register::{Register, counter, slips};
use hundi_api::counter::Payment;
use hundi_journal::account::CustomerId;
use hundi_journal::bank::HandleError;
use hundi_journal::input::{Input, Operation, OperationKind};
use hundi_journal::operation::OperateError;
use hundi_journal::output::Outputs;
use hundi_ledger::money::{Amount, Currency};
use hundi_node::money::show;

/// Money that a customer moves from one account to another.
#[derive(Clone, Debug)]
pub(super) struct Transfer {
    pub(super) reference: [u8; 16],
    pub(super) from: CustomerId,
    pub(super) to: CustomerId,
    pub(super) currency: Currency,
    pub(super) amount: Amount,
    pub(super) memo: Option<String>,
    /// Entries by which a device brings money of its limit back to the account for it.
    pub(super) recalled: Vec<Vec<u8>>,
    pub(super) terms: Terms,
}

/// Pays, if the customer may; or says what was paid under the same reference before, whatever would be refused by now.
pub(super) async fn transfer(
    app: &Service,
    me: &Customer,
    paid: &Transfer,
) -> Result<Payment, Problem> {
    let at = match move_now(app, me, paid).await {
        Ok(Some(at)) => at,
        Err(refused) if refused.is_ours() => return Err(refused),
        Err(refused) if transfers::made(app, paid.reference).await?.is_none() => {
            return Err(refused);
        }
        Ok(None) | Err(_) => return repeated(app, paid).await,
    };
    Ok(Payment {
        id: CustomerId(paid.reference).to_string(),
        at,
        from: paid.from.to_string(),
        to: paid.to.to_string(),
        to_name: open_account(app, paid.to).await?.map(|row| row.name).unwrap_or_default(),
        currency: paid.currency.code(),
        amount_minor: paid.amount.minor(),
        returned_minor: 0,
        memo: paid.memo.clone(),
        refund: None,
        is_shared: false,
        review: None,
    })
}

/// When it was paid; none if it waits for a review, or something was moved under its reference before.
async fn move_now(app: &Service, me: &Customer, paid: &Transfer) -> Result<Option<u64>, Problem> {
    let Transfer { reference, from, to, currency, amount, ref memo, ref recalled, .. } = *paid;
    // What was written to the first one stays.
    if memo.is_some() && transfers::made(app, reference).await?.is_some() {
        return Ok(None);
    }
    allowed::check(app, me, paid).await?;
    let passed = match screen(app, me, paid).await {
        Err(refused) if !refused.is_ours() => {
            return allowed::take_back(app, me, paid).await.and(Err(refused));
        }
        passed => passed?,
    };
    let kind = OperationKind::Transfer { from, to: passed.held.map_or(to, |pot| pot.account()) };
    let operation = Operation { kind, currency, amount, reference };
    let error = match operate(app, recalled.clone(), operation, memo.clone(), None).await? {
        Ok(_) if passed.held.is_some() => return Ok(None),
        Ok(done) => return Ok(done.last().and_then(|it| it.events.first()).map(|event| event.at)),
        Err(error) => error,
    };
    if matches!(error, AskBankError::Refused(_)) {
        if transfers::made(app, reference).await?.is_some() {
            return Ok(None);
        }
        allowed::take_back(app, me, paid).await?;
    }
    Err(match error {
        AskBankError::Refused(HandleError::Operate(OperateError::Funds(_))) => no_funds(),
        AskBankError::Refused(HandleError::Operate(OperateError::Itself)) => {
            let detail = "this is the account that pays: name another one";
            Problem::input(detail).because("same-account")
        }
        error => refused(error, currency),
    })
}

/// The payment that was made under the same reference before, if it is the same one.
async fn repeated(app: &Service, paid: &Transfer) -> Result<Payment, Problem> {
    let before = transfers::read(app, paid.reference).await?;
    let ends = [&before.from, &before.to] == [&paid.from.to_string(), &paid.to.to_string()];
    if ends && is_same(&before, paid.amount.minor(), paid.memo.as_deref()) {
        return Ok(before);
    }
    let sum = show(before.amount_minor, paid.currency);
    let memo = before.memo.map(|memo| format!(" for \"{memo}\"")).unwrap_or_default();
    Err(key_used(&format!("has paid {sum} to {}{memo}", before.to_name)))
}

/// Whether a retry names the sum and memo of a payment. A memo that is not stored is not compared: a restore may have lost it.
pub(super) fn is_same(before: &Payment, minor: u64, memo: Option<&str>) -> bool {
    before.amount_minor == minor && before.memo.as_deref().is_none_or(|stored| Some(stored) == memo)
}

/// Has the bank take `items` and move money, with nothing in between. What it is for and the slip's number are noted first, so that nothing is on a statement without
/// them; if the bank refuses they are forgotten, and whoever tries again writes anew.
pub(super) async fn operate(
    app: &Service,
    items: Vec<Vec<u8>>,
    operation: Operation,
    memo: Option<String>,
    slip: Option<String>,
) -> Result<Result<Vec<Outputs>, AskBankError>, Problem> {
    let (reference, has_words) = (operation.reference, memo.is_some() || slip.is_some());
    let written = match operation.kind {
        OperationKind::Transfer { from, .. } => counter::written_by(&from, &reference),
        _ => reference,
    };
    if has_words {
        let noted = move |register: &dyn Register| {
            memo.map_or(Ok(()), |memo| counter::note(register, &written, &memo))?;
            slip.map_or(Ok(()), |slip| slips::note(register, &reference, &slip))
        };
        app.registered(noted).await?;
    }
    let first = (!items.is_empty()).then_some(Input::Submit { items });
    let done =
        app.bank.handle(first.into_iter().chain([Input::Operate(operation)]).collect()).await;
    // Whoever asks again for what was done before may be refused by now, and its words stay.
    let is_refused = has_words && matches!(&done, Err(AskBankError::Refused(_)));
    if is_refused && transfers::made(app, reference).await?.is_none() {
        let forgotten = move |register: &dyn Register| {
            counter::forget_note(register, &written)?;
            slips::forget(register, &reference)
        };
        app.registered(forgotten).await?;
    }
    Ok(done)
}

pub(super) fn no_funds() -> Problem {
    let detail = "there is not enough on the account: pay less, or put money in first";
    Problem::conflict(detail).because("funds")
}

/// Why the bank has moved nothing, for a customer, who can mend nothing at the bank.
pub(super) fn refused(error: AskBankError, currency: Currency) -> Problem {
    if matches!(error, AskBankError::Refused(HandleError::Stopped)) {
        let detail = "the bank cannot pay just now: nothing was paid. Try again later";
        return Problem::conflict(detail).because("stopped");
    }
    Problem::from(error).in_currency(currency)
}

/// Refuses a key that somebody has used for something else, which was `before`.
pub(super) fn key_used(before: &str) -> Problem {
    let detail =
        format!("this Idempotency-Key {before} already: take a new one for another request");
    Problem::unprocessable(detail).because("key-used")
}
