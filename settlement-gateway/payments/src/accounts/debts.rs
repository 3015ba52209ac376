//! An account's debts as its holder and staff see them. The journal keeps and collects them all.

use super::receipts;
use super::trial_balance::available_balance;
use crate::dto::debts::DebtTotals;
use hundi_gateway_service::command::{Call, Command, find_page};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, Paged, bad_cursor, paged};
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::{Service, account_ref};
use hundi_gateway_storage::db::external::step_lines;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::bookings::Debt as AccountDebt;
use hundi_gateway_types::dto::cash::Cash;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::Bank;
use hundi_journal::debt::{Cause, Debt};
use hundi_journal::past::EventHistory;
use hundi_journal::rebuild;
use hundi_ledger::id::NetworkId;
use hundi_ledger::money::Currency;
use hundi_service::money::show;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use utoipa::{IntoParams, ToSchema};

pub fn commands() -> Vec<Command> {
    vec![
        find_page("/v1/cash-debts", "List debts left by cash corrections", list_cash)
            .scopes(&[Read]),
    ]
}

/// Filter for the list of debts.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct DebtFilter {
    /// Only this account's debts.
    account: Option<String>,
}

/// Corrected cash transactions on which customers still owe money.
#[derive(Serialize, ToSchema)]
struct CashDebts {
    debts: Vec<Cash>,
}

async fn list_cash(
    Call { app, .. }: Call,
    filter: DebtFilter,
    wanted: Page,
) -> Result<Paged<CashDebts>, Problem> {
    let debtor = account_ref::resolve_any(&app, filter.account.as_deref()).await?;
    let of_cash = |cause| if let Cause::CashCorrection(id) = cause { Some(id) } else { None };
    let (debts, next) = page(&app, (debtor, of_cash), wanted).await?;
    projection::catch_up(&app).await?;
    let debts = receipts::find_all(&app, debts.into_iter().map(|(id, _)| id).collect()).await?;
    Ok(paged(CashDebts { debts }, next))
}

/// Selects the debts of one cause, by the ID of their cash transaction or external payment.
pub type Subject = fn(Cause) -> Option<[u8; 16]>;

/// Returns a page of the debts of one cause, newest first, for one account or for all.
pub async fn page(
    app: &Service,
    (debtor, subject): (Option<CustomerId>, Subject),
    page: Page,
) -> Result<(Vec<([u8; 16], Debt)>, Option<String>), Problem> {
    let before =
        page.after.as_deref().map_or(Ok(u64::MAX), str::parse).map_err(|_| bad_cursor())?;
    let found = app.bank.ask(move |bank| {
        let all =
            bank.debts().filter(|it| it.number < before && debtor.is_none_or(|of| of == it.debtor));
        Vec::from_iter(all.filter_map(|it| Some((subject(it.cause)?, *it))))
    });
    let (mut found, size) = (found.await?, page.size()?);
    found.sort_by_key(|(_, it)| Reverse(it.number));
    let next = (found.len() > size).then(|| found[size - 1].1.number.to_string());
    found.truncate(size);
    Ok((found, next))
}

/// Lists what an account owes for cash corrections and external payments, oldest first.
pub async fn list(app: &Service, account: CustomerId) -> Result<Vec<AccountDebt>, Problem> {
    let debts = app.bank.ask(move |bank| Vec::from_iter(bank.debts_of(account).copied())).await?;
    let mut all = Vec::new();
    for Debt { cause, owed, .. } in debts {
        let (id, created_at, step) = match cause {
            Cause::CashCorrection(id) => {
                (id, receipts::find(app, id).await?.map(|it| it.created_at), None)
            }
            Cause::Chargeback(id) => {
                let step =
                    projection::with_db(app, move |db| step_lines::latest_debit(db, &id)).await?;
                (id, step.as_ref().map(|it| it.payment_created_at), step)
            }
            _ => continue,
        };
        let (id, created_at) = (PaymentId(id).to_string(), created_at.unwrap_or(0));
        all.push(AccountDebt {
            id,
            kind: cause.word(),
            created_at,
            owed_minor: owed.minor(),
            step,
        });
    }
    Ok(all)
}

pub async fn totals(app: &Service, account: CustomerId) -> Result<DebtTotals, Problem> {
    let totals = app.bank.ask(move |bank| DebtTotals {
        owed_minor: owed_for(bank, account, |_| true),
        late_owed_minor: owed_for(bank, account, |cause| cause.entry().is_some()),
        late_due_minor: due_to(bank, account),
    });
    Ok(totals.await?)
}

/// Returns what an account is owed, with the refused sales that another bank has yet to pay back.
fn due_to(bank: &Bank, account: CustomerId) -> Option<u64> {
    let own = bank.awaited_returns().filter(|it| {
        bank.authors().get(&it.header.header.author.key).is_some_and(|it| it.customer == account)
    });
    let amounts = bank.debts_to(account).map(|it| it.unpaid()).chain(own.map(|it| it.paid));
    amounts.map(|it| it.minor()).reduce(u64::saturating_add)
}

/// Returns what an account is liable for, for the selected causes. `None` stands for nothing.
pub(super) fn owed_for(
    bank: &Bank,
    account: CustomerId,
    is_selected: fn(Cause) -> bool,
) -> Option<u64> {
    let debts = bank.debts_of(account).filter(|it| it.is_liability() && is_selected(it.cause));
    debts.map(|it| it.owed.minor()).reduce(u64::saturating_add).filter(|minor| *minor > 0)
}

/// Refuses a payment of `minor` if the rest of the online balance would not cover the account's
/// debts. The error is not `funds`, to which a wallet responds by recalling offline money.
pub async fn check_covered(
    app: &Service,
    account: CustomerId,
    (currency, minor): (Currency, u64),
) -> Result<(), Problem> {
    let read = app.bank.ask(move |bank| {
        let debts = bank
            .debts_of(account)
            .filter(|it| it.is_collectable() && !matches!(it.cause, Cause::Advance(_)));
        let owed = debts.map(|it| it.owed.minor()).fold(0, u64::saturating_add);
        (owed, available_balance(bank, Account::Customer(account), currency))
    });
    let (owed, balance) = read.await?;
    if balance.saturating_sub(minor) >= owed {
        return Ok(());
    }
    Err(Problem::conflict(format!(
        "this account owes {}: add money to pay that debt, then try again",
        show(owed, currency)
    )))
}

/// Whether an operation lends an advance or repays it, which changes nothing that the customer owns.
pub(crate) fn is_advance_loan(past: &EventHistory, network: &NetworkId, id: [u8; 16]) -> bool {
    let posted = past.operation(network, id).filter(|_| !rebuild::is_advance(&id));
    posted.is_some_and(|it| {
        matches!(it.postings(), [one, other]
            if [one, other].iter().any(|it| matches!(it.account, Account::CustomerLoan(_))))
    })
}

/// Whether an account owes money for an external payment.
pub async fn is_debtor(app: &Service, account: CustomerId) -> Result<bool, Problem> {
    let is_external = |it: &Debt| matches!(it.cause, Cause::Chargeback(_));
    Ok(app.bank.ask(move |bank| bank.debts_of(account).any(is_external)).await?)
}
