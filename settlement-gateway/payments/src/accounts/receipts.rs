//! Cash receipts and corrections. A deposit or withdrawal with a wrong amount is corrected by
//! posting the difference under the same paper slip number. Daily totals and tills count the
//! corrected amount, not a second cash transaction.
//!
//! An account cannot be overdrawn, so a difference that it has to pay is a debt, which the journal
//! collects.

use super::{cash_slips, manage};
use crate::accounts;
use futures::FutureExt;
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_service::command::{Call, Command, change, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::keyed;
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::posting::lookup::find_posted_in;
use hundi_gateway_service::rbac::{self, Principal};
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_service::{Service, amount, parse};
use hundi_gateway_storage::db::cash_debts::{DEFERRED, DeferredCorrection};
use hundi_gateway_storage::db::{Database, slips, tills};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::house::is_settlement;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::cash::{Cash, CashStatus, CorrectCash, Correction};
use hundi_gateway_types::dto::change_requests::ApprovalReason;
use hundi_gateway_types::dto::effects::{CASH, Effect, EffectKind, merged};
use hundi_gateway_types::dto::integrations::ApiScope::{PayOut, Read, Refund, TakePayments};
use hundi_gateway_types::dto::staff::Role::{Reviewer, Teller};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::HandleError;
use hundi_journal::debt::{Cause, Receivable, correction_reference, first_correction};
use hundi_journal::input::{Input, Operation, OperationKind};
use hundi_journal::operation::OperateError;
use hundi_journal::rebuild::is_advance;
use hundi_ledger::money::Amount;
use hundi_service::money::{parse_currency, show};
use serde_json::Value;
use std::collections::BTreeMap;

pub fn commands() -> Vec<Command> {
    vec![
        read("/v1/cash/{id}", "Get a cash transaction and its corrections", show_one)
            .scopes(&[Read]),
        change(
            Teller,
            "/v1/accounts/{id}/correct",
            "Correct the amount of a cash transaction",
            correct,
        )
        .scopes(&[Refund, TakePayments, PayOut])
        .with_preview(preview)
        .with_approval_policy(|app, principal, _, body| {
            approval_policy(app, principal, body).boxed()
        }),
    ]
}

/// A cash transaction, and how much of its corrections has been posted.
struct CashState {
    cash: Cash,
    account: CustomerId,
    original: Operation,
    /// Net amount posted to the ledger so far, in minor units. It differs from the corrected amount
    /// in `cash` while the customer still owes part of a correction.
    posted_minor: u64,
    /// Number of ledger postings made so far to correct this transaction.
    postings: u32,
}

impl CashState {
    /// Returns the amount to which `request` corrected the transaction, if it did.
    fn amount_set_by(&self, request: [u8; 16]) -> Option<u64> {
        let (request, all) = (Some(CustomerId(request).to_string()), &self.cash.corrections);
        let next = all.get(all.iter().rposition(|it| it.deed == request)? + 1);
        Some(next.map_or(self.cash.amount_minor, |it| it.was_minor))
    }

    /// Builds the correcting posting that brings the transaction's net posted amount to `minor`.
    fn posting_to(&self, minor: u64) -> Result<Operation, Problem> {
        Ok(Operation {
            kind: match self.cash.is_in == (minor > self.posted_minor) {
                true => OperationKind::Fund(self.account),
                false => OperationKind::Withdraw(self.account),
            },
            currency: self.original.currency,
            amount: amount(self.posted_minor.abs_diff(minor))?,
            reference: correction_reference(&self.original.reference, self.postings),
        })
    }

    /// Splits a correcting posting into a credit, which is posted at once, or a debt.
    fn settle(
        &self,
        posting: Operation,
        request: [u8; 16],
    ) -> (Option<Operation>, Box<Receivable>) {
        let is_credit = matches!(posting.kind, OperationKind::Fund(_)) && !posting.amount.is_zero();
        let receivable = Receivable {
            cause: Cause::CashCorrection(self.original.reference),
            debtor: self.account,
            currency: posting.currency,
            owed: if is_credit { Amount::ZERO } else { posting.amount },
            collected: Amount::ZERO,
            next: self.postings + u32::from(is_credit),
            credit: None,
            context: request.to_vec(),
        };
        (is_credit.then_some(posting), receivable.into())
    }
}

fn correction_number(earlier: usize) -> Result<u8, Problem> {
    u8::try_from(earlier).map_err(|_| {
        Problem::conflict("too many corrections: post the difference as a deposit or withdrawal")
    })
}

/// Loads cash transactions with their corrections. Skips references that are not posted deposits or
/// withdrawals.
pub(crate) async fn find_all(
    app: &Service,
    references: Vec<[u8; 16]>,
) -> Result<Vec<Cash>, Problem> {
    Ok(load_all(app, references).await?.into_iter().map(|it| it.cash).collect())
}

async fn load_all(app: &Service, references: Vec<[u8; 16]>) -> Result<Vec<CashState>, Problem> {
    if references.is_empty() {
        return Ok(Vec::new());
    }
    let (past, network) = app.bank.ask(|bank| (bank.past().clone(), bank.network().id())).await?;
    let found = app.with_journal(move |journal| {
        let with_corrections = |reference| {
            let corrections = (0..).map_while(|it| {
                find_posted_in(&past, &network, correction_reference(&reference, it))
            });
            Some((find_posted_in(&past, &network, reference)?, corrections.collect::<Vec<_>>()))
        };
        let cash =
            references.into_iter().filter(|it| first_correction(it).is_none() && !is_advance(it));
        let found: Vec<_> = cash.filter_map(with_corrections).collect();
        journal.sound().map(|()| found)
    });
    let found = found.await?;
    app.with_db(move |db| {
        found
            .into_iter()
            .filter_map(|(first, later)| render(db, first, &later).transpose())
            .collect()
    })
    .await
}

pub async fn find(app: &Service, reference: [u8; 16]) -> Result<Option<Cash>, Problem> {
    Ok(find_all(app, vec![reference]).await?.pop())
}

fn render(
    db: &dyn Database,
    (first, at): (Operation, u64),
    later: &[(Operation, u64)],
) -> Result<Option<CashState>, StoreError> {
    let (OperationKind::Fund(account) | OperationKind::Withdraw(account)) = first.kind else {
        return Ok(None);
    };
    if is_settlement(&first.reference) {
        return Ok(None);
    }
    let (mut amount_minor, mut corrections) = (first.amount.minor(), Vec::new());
    for (moved, at) in later {
        let request = tills::corrected_by(db, moved)?.map(|it| CustomerId(it).to_string());
        corrections.push(Correction { at: *at, was_minor: amount_minor, deed: request });
        amount_minor = match moved.kind == first.kind {
            true => amount_minor + moved.amount.minor(),
            false => amount_minor.saturating_sub(moved.amount.minor()),
        };
    }
    let posted_minor = amount_minor;
    let mut deferred = DEFERRED.about(db, &account.0)?;
    deferred.retain(|it| it.of == first.reference);
    deferred.sort_by_key(|it| it.sequence);
    for it in &deferred {
        // Once a correction has been recorded, later postings are its instalments. Before journal
        // format 14, one that the balance covered was only posted.
        let was_minor =
            corrections.get(usize::from(it.sequence)).map_or(amount_minor, |it| it.was_minor);
        corrections.truncate(it.sequence.into());
        corrections.push(Correction {
            at: it.at,
            was_minor,
            deed: Some(CustomerId(it.request).to_string()),
        });
        amount_minor = it.corrected_minor;
    }
    let is_in = matches!(first.kind, OperationKind::Fund(_));
    let cash = Cash {
        id: PaymentId(first.reference).to_string(),
        status: if corrections.is_empty() { CashStatus::Posted } else { CashStatus::Corrected },
        created_at: at,
        account: account.to_string(),
        number: AccountNumber::from_account(&account).to_string(),
        name: db.account(&account)?.map(|row| row.name).unwrap_or_default(),
        is_in,
        currency: first.currency.code(),
        amount_minor,
        slip: slips::number(db, &first.reference)?,
        corrections,
        owed_minor: if is_in {
            posted_minor.saturating_sub(amount_minor)
        } else {
            amount_minor.saturating_sub(posted_minor)
        },
    };
    let postings = u32::try_from(later.len()).unwrap_or(u32::MAX);
    Ok(Some(CashState { cash, account, original: first, posted_minor, postings }))
}

async fn load(app: &Service, reference: [u8; 16]) -> Result<CashState, Problem> {
    let none = || Problem::not_found("no cash transaction has this reference");
    load_all(app, vec![reference]).await?.pop().ok_or_else(none)
}

async fn find_by_id(app: &Service, id: &str) -> Result<CashState, Problem> {
    load(app, parse::<PaymentId>(id, "reference")?.0).await
}

async fn show_one(Call { app, at: id, .. }: Call) -> Result<Cash, Problem> {
    Ok(find_by_id(&app, &id).await?.cash)
}

/// Returns why a cash correction needs a second person's approval, if it does: the caller ranks
/// below reviewer and the transaction is not in their own open till, or the amount changes by more
/// than their role's approval threshold.
async fn approval_policy(
    app: &Service,
    principal: &Principal,
    body: &Value,
) -> Result<Option<ApprovalReason>, Problem> {
    let (reference, cash) = match find_by_id(app, body["of"].as_str().unwrap_or_default()).await {
        Err(problem) if problem.is_server_error() => return Err(problem),
        // An invalid request needs no approval: the handler will reject it.
        Err(_) => return Ok(None),
        Ok(found) => (found.original.reference, found.cash),
    };
    let till = app.with_db(move |db| tills::find_by_cash(db, &reference)).await?;
    let is_own = till.is_some_and(|till| till.teller == principal.login() && till.count.is_none());
    if principal.role() < Reviewer && !is_own {
        return Ok(Some(ApprovalReason::Role));
    }
    let moved =
        body["corrected_minor"].as_u64().map_or(0, |right| right.abs_diff(cash.amount_minor));
    let currency = parse_currency(&cash.currency).map_err(Problem::conflict)?;
    Ok((moved > rbac::approval_threshold_minor(app, principal.role(), currency))
        .then_some(ApprovalReason::Sum))
}

async fn correct(call: Call, body: CorrectCash) -> Result<Cash, Problem> {
    let (request, Call { app, at: account, .. }) = (call.reference_or(body.reference)?.0, call);
    let (customer, row) = manage::find(&app, &account).await?;
    let state = find_by_id(&app, &body.of).await?;
    let (of, cash) = (state.original.reference, &state.cash);
    if cash.account != customer.to_string() {
        return Err(Problem::conflict(format!(
            "this cash transaction belongs to {}, not to {}",
            cash.name, row.name
        )));
    }
    match state.amount_set_by(request) {
        Some(minor) if minor == body.corrected_minor => return Ok(state.cash),
        Some(_) => return Err(keyed::reference_used("a correction to another amount")),
        None => {}
    }
    let (was, right) = (cash.amount_minor, amount(body.corrected_minor)?.minor());
    if was == right {
        return Err(Problem::conflict(format!(
            "the posted amount is already {}",
            show(was, row.currency)
        )));
    }
    let (posting, memo) = (state.posting_to(right)?, cash_slips::parse_memo(body.memo)?);
    let till = app.with_db(move |db| tills::find_by_cash(db, &of)).await?;
    let (is_given, minor) = (cash.is_in == (right > was), was.abs_diff(right));
    let is_raised = right > was.max(state.posted_minor);
    let sequence = correction_number(cash.corrections.len())?;
    let (at, corrected_minor) = (app.clock.now(), right);
    let fact =
        DeferredCorrection { account: customer.0, of, sequence, request, at, corrected_minor };
    let fact = Fact::CashCorrected(fact).encode(fact.id(), app.clock.micros());
    let (credit, receivable) = state.settle(posting.clone(), request);
    let input = Input::Owe { receivable, cause: Some(fact.with_transfers(credit.as_slice())) };
    let correction = Instruction::correction(posting, is_raised, memo, cash.slip.clone());
    let checked = Instruction { input, ..correction }.check(&app).await?;
    if let Some(open) = till.clone().filter(|it| right > was && it.count.is_none() && !cash.is_in) {
        accounts::tills::check_sufficient_cash(&app, open, minor).await?;
    }
    if let Some(credit) = credit {
        app.with_db(move |db| tills::record_correction(db, &credit, &request)).await?;
    }
    match checked.post(&app).await? {
        Ok(_) | Err(AskBankError::Refused(HandleError::Operate(OperateError::Reference))) => {}
        Err(error) => return Err(Problem::from(error).in_currency(row.currency)),
    }
    projection::catch_up(&app).await?;
    if load(&app, of).await?.amount_set_by(request).is_none() {
        let detail = "this transaction has just been corrected or paid off: check its amount again";
        return Err(Problem::conflict(detail).with_code(ErrorCode::CorrectedMeanwhile));
    }
    let change_minor = if is_given { -minor.cast_signed() } else { minor.cast_signed() };
    if let Some(till) = till.filter(|it| tills::is_explained_by(it, change_minor)) {
        let (till, request, at) =
            (parse(&till.till, "till")?, CustomerId(request), app.clock.now());
        recovery_records::record(
            &app,
            Fact::TillExplained { till, deed: request, at, change_minor },
        )
        .await?;
    }
    Ok(load(&app, of).await?.cash)
}

async fn preview(Call { app, .. }: Call, body: CorrectCash) -> Result<Vec<Effect>, Problem> {
    let CashState { cash, account, original, .. } = find_by_id(&app, &body.of).await?;
    let (was, right) = (cash.amount_minor, body.corrected_minor);
    let (currency, minor) = (original.currency, was.abs_diff(right));
    Ok(merged([match cash.is_in == (right > was) {
        true => EffectKind::Pay.of(CASH, account, currency, minor),
        false => EffectKind::Collect.of(account, CASH, currency, minor),
    }]))
}

/// Returns the inputs that hand the journal the corrections which it does not collect yet: those from
/// before journal format 14.
pub async fn unstated_debts(app: &Service) -> Result<Vec<Input>, Problem> {
    let all = projection::with_db(app, |db| DEFERRED.all(db)).await?;
    let mut latest = BTreeMap::from_iter(all.into_iter().map(|it| (it.of, it)));
    let unstated = app.bank.ask(move |bank| {
        let is_stated = |id| bank.past().record(&bank.network().id(), id).is_some();
        latest.retain(|of, it| {
            !is_stated(it.id()) && bank.debt(Cause::CashCorrection(*of)).is_none()
        });
        latest
    });
    let (unstated, mut inputs) = (unstated.await?, Vec::new());
    for state in load_all(app, unstated.keys().copied().collect()).await? {
        if state.posted_minor != state.cash.amount_minor {
            let request = unstated[&state.original.reference].request;
            inputs.push(match state.settle(state.posting_to(state.cash.amount_minor)?, request) {
                (Some(credit), _) => Instruction::deferred(credit).input,
                (None, receivable) => Input::Owe { receivable, cause: None },
            });
        }
    }
    Ok(inputs)
}
