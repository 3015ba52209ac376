//! Customer debts from correcting a cash deposit or withdrawal. An account cannot be overdrawn, so
//! a correction that exceeds its balance is recorded as a debt and debited in instalments as money
//! arrives.
//!
//! Instalments have consecutive idempotency references, so gateways can race or crash safely.

use super::receipts::{self, CashState};
use super::trial_balance::available_balance;
use hundi_gateway_service::command::Call;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_service::{Service, account_ref, amount};
use hundi_gateway_storage::db::cash_debts::{DEFERRED, DeferredCorrection};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::cash::Cash;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::input::{Operation, OperationKind};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};
use utoipa::{IntoParams, ToSchema};

/// Minimum pause between runs of the debt collection job.
const PAUSE: Duration = Duration::from_secs(1);
/// The debt collection job pauses for this multiple of its last run's duration, within fixed
/// bounds.
const PAUSE_FACTOR: u32 = 20;
/// Maximum number of partial debits per debt. After that only the whole remainder is collected,
/// because a cash transaction can have at most 256 correcting postings.
const INSTALMENTS_MAX: usize = 200;

/// Filter for the list of debts.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub(super) struct DebtFilter {
    /// Only this account's debts.
    account: Option<String>,
}

/// Corrected cash transactions on which customers still owe money.
#[derive(Serialize, ToSchema)]
pub(super) struct CashDebts {
    debts: Vec<Cash>,
}

pub(super) async fn list(
    Call { app, .. }: Call,
    filter: DebtFilter,
    page: Page,
) -> Result<Paged<CashDebts>, Problem> {
    let account = match filter.account {
        Some(it) => Some(account_ref::resolve(&app, &it).await?),
        None => None,
    };
    let mut debts = outstanding(&app, account).await?;
    let next = page.cut(&mut debts, |it| it.id.clone())?;
    Ok(paged(CashDebts { debts }, next))
}

/// Lists the cash transactions on which money is owed, for one account or for all.
pub(super) async fn outstanding(
    app: &Service,
    account: Option<CustomerId>,
) -> Result<Vec<Cash>, Problem> {
    let deferred = app.with_db(move |db| {
        account.map_or_else(|| DEFERRED.all(db), |it| DEFERRED.about(db, &it.0))
    });
    let references: BTreeSet<_> = deferred.await?.iter().map(|it| it.of).collect();
    let states = receipts::load_all(app, Vec::from_iter(references)).await?;
    Ok(states.into_iter().map(|it| it.cash).filter(|it| it.owed_minor > 0).collect())
}

/// Records a cash correction as a debt, and debits as much of it as the account's balance allows.
pub(super) async fn defer(
    app: &Service,
    correction: DeferredCorrection,
    memo: Option<String>,
) -> Result<(), Problem> {
    recovery_records::record(app, Fact::CashCorrected(correction)).await?;
    let state = receipts::load(app, correction.of).await?;
    if state.amount_set_by(correction.request).is_none() {
        let detail = "someone else has just corrected this transaction: check its amount again";
        return Err(Problem::conflict(detail).with_code(ErrorCode::CorrectedMeanwhile));
    }
    collect(app, &state, memo).await;
    Ok(())
}

/// Returns the part of a posting that the balance covers, in minor units.
pub(super) async fn covered(app: &Service, posting: &Operation) -> Result<u64, Problem> {
    let Operation { kind, currency, amount, .. } = *posting;
    let OperationKind::Withdraw(account) = kind else { return Ok(amount.minor()) };
    let balance =
        app.bank.ask(move |bank| available_balance(bank, Account::Customer(account), currency));
    Ok(balance.await?.min(amount.minor()))
}

/// Debits the next instalment of a customer's debt. After a failure, such as a race with a payment,
/// the job's next run retries.
async fn collect(app: &Service, state: &CashState, memo: Option<String>) {
    let Some(request) = state.deferred_by else { return };
    let posted = async {
        let rest = state.posting_to(state.cash.amount_minor)?;
        let part = amount(covered(app, &rest).await?)?;
        if part.is_zero() || part < rest.amount && state.postings >= INSTALMENTS_MAX {
            return Ok(());
        }
        let posting = Operation { amount: part, ..rest };
        let instruction =
            Instruction::correction(posting.clone(), false, memo, state.cash.slip.clone());
        receipts::post_correction(app, instruction.check(app).await?, posting, request).await
    };
    if let Err(problem) = posted.await {
        tracing::debug!(?problem, "cannot collect a cash correction; will retry");
    }
}

/// Collects debts until shutdown.
pub async fn run(app: Arc<Service>) {
    let mut settled = BTreeSet::new();
    loop {
        let begun = Instant::now();
        if let Err(problem) = collect_all(&app, &mut settled).await {
            tracing::debug!(?problem, "cannot read cash debts; will retry");
        }
        tokio::time::sleep((begun.elapsed() * PAUSE_FACTOR).clamp(PAUSE, PAUSE * 30)).await;
    }
}

/// Tries to debit an instalment of every outstanding debt. `settled` caches the debts that are paid
/// off, so that later runs skip them.
async fn collect_all(app: &Service, settled: &mut BTreeSet<([u8; 16], u8)>) -> Result<(), Problem> {
    for DeferredCorrection { of, sequence, .. } in app.with_db(|db| DEFERRED.all(db)).await? {
        if settled.contains(&(of, sequence)) {
            continue;
        }
        match receipts::load_all(app, vec![of]).await?.pop() {
            Some(state) if state.posted_minor != state.cash.amount_minor => {
                collect(app, &state, None).await
            }
            _ => _ = settled.insert((of, sequence)),
        }
    }
    Ok(())
}
