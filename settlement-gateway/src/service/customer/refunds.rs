//! Giving back online what was received: all of it, or a part.

use super::Who::Anybody;
use super::key::Kind;
use super::payments::{check_open, own};
use super::{Call, Command, allowed};
use crate::bank::handle::AskBankError;
use crate::problem::Problem;
use crate::register::counter::{self, Part};
use crate::service::command::change;
use crate::service::money::{key_used, refused};
use crate::service::{Service, parse, transfers};
use crate::wire::switches::Way;
use hundi_api::counter::{GiveBack, Payment};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::HandleError;
use hundi_journal::input::{Input, Operation, OperationKind, PARTS_MAX, is_part, part_of};
use hundi_journal::operation::OperateError;
use hundi_ledger::money::Amount;

pub(super) fn commands() -> Vec<Command> {
    vec![
        change(Anybody, "/v1/payments/{id}/refunds", "Give back what was received.", give_back)
            .keyed(Kind::Refund)
            .pays(),
    ]
}

async fn give_back(call: Call, body: GiveBack) -> Result<Payment, Problem> {
    let (key, Call { app, by: me, at: id, .. }) = (call.number(None)?, call);
    let (paid, transfer) = own(&app, &me, &id).await?;
    if is_part(&transfer) {
        // Else whoever may not pay would pay so.
        let detail = "this was given back already: pay anew";
        return Err(Problem::conflict(detail).because("returned"));
    }
    if paid.is_shared {
        let detail = "several people have paid this together, or a voucher has: pay them anew";
        return Err(Problem::conflict(detail).because("together"));
    }
    let not_payee = || Problem::forbidden("only whoever was paid gives back").because("not-payee");
    let mut own = me.accounts.iter().chain(&me.closed);
    let (_, row) = own.find(|(own, _)| own.to_string() == paid.to).ok_or_else(not_payee)?;
    let currency = row.currency;
    let left = paid.amount_minor.saturating_sub(paid.returned_minor);
    let amount = Amount::new(body.amount_minor.unwrap_or(left))?;
    let asked = body.amount_minor.unwrap_or(0);
    if body.amount_minor == Some(0) {
        return Err(Problem::input("give back more than nothing").because("amount"));
    }
    // What was held came by way of its pot, and goes back that way.
    let held = transfers::held(&app, transfer).await?;
    let (transfer, first) =
        held.map_or((transfer, None), |it| (it.pot().sum(), Some(it.reference)));
    let part = app.registered(move |register| counter::part(register, &transfer, key, asked));
    let part = match part.await? {
        Part::Its(part) => part,
        Part::KeyUsed => return Err(key_used("has given something else back")),
        Part::None => {
            let detail = format!("this was given back in {PARTS_MAX} parts already");
            return Err(Problem::conflict(detail).because("returned"));
        }
    };
    let reference = part_of(&transfer, part);
    let done = match transfers::made(&app, reference).await? {
        // The same request again, by whoever got no answer.
        Some(_) => Ok(()),
        None => {
            let kind = OperationKind::GiveBack { transfer, part };
            let operation = Operation { kind, currency, amount, reference };
            match me.account(Some(&paid.to)) {
                Ok((own, _)) => match allowed::is_on(&app, &me, *own, Way::Refunds).await {
                    Ok(()) => {
                        return_to(&app, &paid, left, operation, first.map(|it| (it, part))).await
                    }
                    Err(off) => Err((off, true)),
                },
                Err(_) => Err((not_payee(), true)),
            }
        }
    };
    if let Err((problem, is_free)) = done {
        if is_free {
            app.registered(move |register| counter::leave_part(register, key)).await?;
        }
        return Err(problem);
    }
    let paid = transfers::read(&app, transfer).await?;
    Ok(Payment { refund: Some(CustomerId(reference).to_string()), ..paid })
}

/// Gives something back, and from a pot `onward` as that part of that transfer. Whoever is refused hears also whether it is certain that nothing was moved.
async fn return_to(
    app: &Service,
    paid: &Payment,
    left: u64,
    operation: Operation,
    onward: Option<([u8; 16], u8)>,
) -> Result<(), (Problem, bool)> {
    let nothing = |problem| (problem, true);
    if left == 0 {
        let detail = "all of it was given back already";
        return Err(nothing(Problem::conflict(detail).because("returned")));
    }
    check_open(app, parse(&paid.from, "account").map_err(nothing)?).await.map_err(nothing)?;
    let currency = operation.currency;
    let mut inputs = vec![Input::Operate(operation.clone())];
    if let Some((transfer, part)) = onward {
        app.registered(move |register| counter::note_part(register, &transfer, part))
            .await
            .map_err(nothing)?;
        let (kind, reference) =
            (OperationKind::GiveBack { transfer, part }, part_of(&transfer, part));
        inputs.push(Input::Operate(Operation { kind, reference, ..operation }));
    }
    let Err(error) = app.bank.handle(inputs).await else { return Ok(()) };
    let AskBankError::Refused(HandleError::Operate(why)) = &error else {
        let is_free = matches!(error, AskBankError::Refused(HandleError::Stopped));
        return Err((refused(error, currency), is_free));
    };
    let is_free = !matches!(why, OperateError::Reference);
    let problem = match why {
        OperateError::Funds(_) => {
            let detail =
                "there is not enough on the account: give back less, or put money in first";
            Problem::conflict(detail).because("funds")
        }
        OperateError::Returned(_) => Problem::from(error).in_currency(currency).because("returned"),
        _ => Problem::from(error).in_currency(currency),
    };
    Err((problem, is_free))
}
