//! The debts that the bank collects as money arrives: from cash corrections, and from external
//! payments that were undone. `cash_debts` and `external::books::receivables` collect them.
//! Totals also include unpaid offline payments, which the journal collects for their payees.

use super::cash_debts;
use super::trial_balance::available_balance;
use crate::dto::debts::LateTotals;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::external::bookings::{PaymentStep, RECEIVABLES, debtor_key};
use hundi_gateway_storage::db::external::step_lines;
use hundi_gateway_types::dto::bookings::Debt;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::bank::Bank;
use hundi_journal::debt::{Debt as PaymentDebt, HoldReason};
use hundi_journal::state::EntryContent;
use hundi_ledger::money::Currency;
use hundi_service::money::show;
use std::collections::BTreeMap;

/// Lists an account's debts with their causes, oldest first.
pub async fn list(app: &Service, account: CustomerId) -> Result<Vec<Debt>, Problem> {
    let external = app.with_db(move |db| {
        let mut all = Vec::new();
        for booking in RECEIVABLES.about(db, &debtor_key(&account.0))? {
            let Some(PaymentStep { payment, after, .. }) = booking.step else { continue };
            let step = step_lines::latest_debit(db, &payment.0)?;
            all.push(Debt {
                id: payment.to_string(),
                kind: "external_payment",
                created_at: step.as_ref().map_or(0, |it| it.payment_created_at),
                owed_minor: after.owed_minor,
                step,
            });
        }
        Ok(all)
    });
    let mut all: Vec<Debt> = external.await?;
    for receipt in cash_debts::outstanding(app, Some(account)).await? {
        all.push(Debt {
            id: receipt.id,
            kind: "cash_correction",
            created_at: receipt.created_at,
            owed_minor: receipt.owed_minor,
            step: None,
        });
    }
    all.sort_by_key(|it| it.created_at);
    Ok(all)
}

/// Returns what an account owes the bank and its payees, in minor units.
pub(crate) async fn owed_minor(app: &Service, account: CustomerId) -> Result<u64, Problem> {
    let late = app.bank.ask(move |bank| {
        bank.debts_of(account).filter_map(|it| owed_by_payer(bank, it)).fold(0, u64::saturating_add)
    });
    let late = late.await?;
    Ok(owed_to_bank(app, account).await?.saturating_add(late))
}

pub async fn late_totals(app: &Service, account: CustomerId) -> Result<LateTotals, Problem> {
    let totals = app.bank.ask(move |bank| LateTotals {
        late_owed_minor: bank
            .debts_of(account)
            .filter_map(|it| owed_by_payer(bank, it))
            .chain(
                bank.payouts_of(account)
                    .filter(|it| is_payers(it.held))
                    .map(|it| it.outstanding().minor()),
            )
            .filter(|minor| *minor > 0)
            .reduce(u64::saturating_add),
        late_due_minor: bank
            .debts_to(account)
            .map(|it| unpaid_minor(bank, it))
            .reduce(u64::saturating_add),
    });
    Ok(totals.await?)
}

/// Returns the part of a debt that its payee has not received.
fn unpaid_minor(bank: &Bank, debt: &PaymentDebt) -> u64 {
    match bank.open_entries().get(&debt.entry).and_then(|it| it.opened) {
        // A refund has no instalments, and its debt has no amount if it spends no offline limit.
        Some(EntryContent::Refund { sum, .. }) => sum.minor(),
        _ => debt.unpaid().minor(),
    }
}

/// Returns the part of a debt that is still to be collected.
pub(crate) fn outstanding_minor(bank: &Bank, debt: &PaymentDebt) -> u64 {
    unpaid_minor(bank, debt).saturating_sub(debt.set_aside.minor())
}

fn owed_by_payer(bank: &Bank, debt: &PaymentDebt) -> Option<u64> {
    is_payers(debt.held).then(|| outstanding_minor(bank, debt))
}

/// A payment that may be a thief's, or was rejected, counts only once staff have charged it.
fn is_payers(held: Option<HoldReason>) -> bool {
    !matches!(held, Some(HoldReason::Blocked | HoldReason::Stolen | HoldReason::Rejected))
}

async fn owed_to_bank(app: &Service, account: CustomerId) -> Result<u64, Problem> {
    Ok(list(app, account).await?.iter().map(|it| it.owed_minor).fold(0, u64::saturating_add))
}

/// Refuses a payment of `minor` if the rest of the online balance would not cover the account's
/// debts. The error is not `funds`, to which a wallet responds by recalling offline money.
pub async fn check_covered(
    app: &Service,
    account: CustomerId,
    (currency, minor): (Currency, u64),
) -> Result<(), Problem> {
    projection::catch_up(app).await?;
    let owed = owed_to_bank(app, account).await?;
    if owed == 0 {
        return Ok(());
    }
    let balance =
        app.bank.ask(move |bank| available_balance(bank, Account::Customer(account), currency));
    if balance.await?.saturating_sub(minor) >= owed {
        return Ok(());
    }
    Err(Problem::conflict(format!(
        "this account owes the bank {}: add money to pay that debt, then try again",
        show(owed, currency)
    )))
}

/// Whether an account owes money for an external payment, including by a step that another gateway
/// has just booked.
pub async fn is_debtor(app: &Service, account: CustomerId) -> Result<bool, Problem> {
    projection::catch_up(app).await?;
    let owed = app.with_db(move |db| RECEIVABLES.about(db, &debtor_key(&account.0))).await?;
    Ok(owed.iter().filter_map(|it| it.step).any(|it| it.after.owed_minor > 0))
}

/// Returns what each debtor owes, in minor units, by account ID.
pub async fn totals(app: &Service) -> Result<BTreeMap<String, u64>, Problem> {
    let external = app.with_db(|db| RECEIVABLES.all(db)).await?;
    let cash = cash_debts::outstanding(app, None).await?;
    let late = app.bank.ask(|bank| {
        Vec::from_iter(
            bank.debts().filter_map(|it| Some((it.debtor.to_string(), owed_by_payer(bank, it)?))),
        )
    });
    let late = late.await?;
    let steps = external.into_iter().filter_map(|it| it.step);
    let all = steps
        .map(|it| (CustomerId(it.account).to_string(), it.after.owed_minor))
        .chain(cash.into_iter().map(|it| (it.account, it.owed_minor)))
        .chain(late);
    let mut totals = BTreeMap::<String, u64>::new();
    for (account, owed_minor) in all {
        let total = totals.entry(account).or_default();
        *total = total.saturating_add(owed_minor);
    }
    Ok(totals)
}
