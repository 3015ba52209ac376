//! Receivables: what customers owe after a reversal or chargeback that their balance did not cover.
//! The journal collects it, until it is paid or staff write it off.

use crate::external::driver;
use hundi_gateway_payments::accounts::debts;
use hundi_gateway_service::command::{Call, Command, find_page};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::posting::versioned;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::{Service, account_ref};
use hundi_gateway_storage::db::external::bookings::RECEIVABLES;
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_gateway_types::dto::bookings::{Receivable, ReceivableFilter, Receivables};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_journal::debt::Cause;
use hundi_journal::input::Input;

pub(super) fn commands() -> Vec<Command> {
    vec![
        find_page("/v1/receivables", "List what customers owe after reversals", list)
            .scopes(&[Read]),
    ]
}

async fn list(
    Call { app, .. }: Call,
    filter: ReceivableFilter,
    page: Page,
) -> Result<Paged<Receivables>, Problem> {
    let debtor = account_ref::resolve_any(&app, filter.account.as_deref()).await?;
    let of_payment = |cause| if let Cause::Chargeback(id) = cause { Some(id) } else { None };
    let (debts, next) = debts::page(&app, (debtor, of_payment), page).await?;
    let receivables = projection::with_db(&app, move |db| {
        let mut all = Vec::new();
        for (payment, debt) in debts {
            let booking = RECEIVABLES.get(db, &payment)?;
            all.push(Receivable {
                id: ExternalPaymentId(payment).to_string(),
                status: "open",
                created_at: debt.opened_at,
                account: debt.debtor.to_string(),
                account_number: AccountNumber::from_account(&debt.debtor).digits(),
                name: db.account(&debt.debtor)?.map(|it| it.name),
                rail: booking.map(|it| it.rail).unwrap_or_default(),
                currency: debt.currency.code(),
                owed_minor: debt.owed.minor(),
            });
        }
        Ok(all)
    });
    Ok(paged(Receivables { receivables: receivables.await? }, next))
}

/// Returns the inputs that hand the journal the receivables which it does not collect yet: those from
/// before journal format 14.
pub async fn unstated_debts(app: &Service) -> Result<Vec<Input>, Problem> {
    let all = projection::with_db(app, |db| RECEIVABLES.all(db)).await?;
    let mut receivables = Vec::new();
    for booking in versioned::retain_journalled(app, all, |it| it.id.0).await? {
        receivables.extend(booking.receivable(driver::currency(&booking.currency)?));
    }
    let inputs = app.bank.ask(|bank| {
        let unstated = receivables.into_iter().filter(|it| bank.debt(it.cause).is_none());
        unstated.map(|it| Input::Owe { receivable: it.into(), cause: None }).collect()
    });
    Ok(inputs.await?)
}
