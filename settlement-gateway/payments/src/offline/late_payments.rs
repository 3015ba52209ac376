//! The staff's queue of unpaid sales: offline payments that were late or spent twice. The journal
//! collects them by itself, except those that it holds for a decision.

use super::double_spends::name_of;
use crate::accounts::debts::outstanding_minor;
use crate::dto::debts::{DECIDED_MAX, DecideDebts, PaymentDebt, PaymentDebts};
use crate::view::offline::purchase;
use hundi_gateway_service::command::{Call, Command, change, find_page, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, bad_cursor};
use hundi_gateway_service::{Service, account_ref, parse};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_journal::cover::{Action, ActionError};
use hundi_journal::debt::{Debt, Decision, HoldReason};
use hundi_journal::event::{Change, DEBTS_FORMAT};
use hundi_journal::input::Input;
use hundi_journal::payout::{Payout, Resolution};
use hundi_journal::state::EntryContent;
use hundi_ledger::id::{AuthorId, Hash, PublicKey};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::checkpoint::Outcome;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use utoipa::{IntoParams, ToSchema};

/// The largest and default page.
const PAGE_MAX: usize = 200;
/// The most events that one request searches for rejected payments, which have no index.
const SCANNED_MAX: u64 = 500_000;

pub fn commands() -> Vec<Command> {
    let decides = |path, summary, decision| {
        change(Reviewer, path, summary, move |call, body| decide(call, body, decision))
            .audited()
            .requires_approval()
    };
    let resolves = |path, summary, resolution| {
        change(Reviewer, path, summary, move |call, body| resolve(call, body, resolution))
            .audited()
            .requires_approval()
    };
    vec![
        find_page("/v1/debts", "List unpaid offline sales", list).scopes(&[Read]),
        read("/v1/debts/{id}", "Get the debt for an offline sale", show).scopes(&[Read]),
        decides("/v1/debts/charge", "Collect held payments from their payers", Decision::Charge),
        decides("/v1/debts/deny", "Reject held payments", Decision::Deny),
        resolves(
            "/v1/debts/pay",
            "Pay payees from the pool, and take over the debts",
            Resolution::Pay,
        ),
        resolves(
            "/v1/debts/write-off",
            "Pay payees from the pool, and give up the debts",
            Resolution::WriteOff,
        ),
    ]
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum DebtStatus {
    Collecting,
    Held,
    Rejected,
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct Filter {
    /// By default, `collecting` and `held`. A page of `rejected` payments can be empty and still
    /// have a `next`.
    #[param(inline)]
    status: Option<DebtStatus>,
    /// Only payments from or to this account.
    account: Option<String>,
}

/// A page of debts, and the event number after which the next page starts.
type Found = (Vec<PaymentDebt>, Option<u64>);

async fn list(Call { app, .. }: Call, filter: Filter, page: Page) -> Result<PaymentDebts, Problem> {
    let after = page.after.as_deref().map_or(Ok(0), str::parse).map_err(|_| bad_cursor())?;
    let window = (after, page.at_most(PAGE_MAX)?.size()?);
    let account = match &filter.account {
        Some(account) => Some(account_ref::resolve(&app, account).await?),
        None => None,
    };
    let (debts, next) = match filter.status {
        Some(DebtStatus::Rejected) => find_rejected(&app, account, window).await?,
        status => app.bank.ask(move |bank| find_open(bank, status, account, window)).await?,
    };
    Ok(PaymentDebts { debts: with_names(&app, debts).await?, next: next.map(|it| it.to_string()) })
}

fn find_open(
    bank: &Bank,
    status: Option<DebtStatus>,
    account: Option<CustomerId>,
    (after, size): (u64, usize),
) -> Found {
    let key = |it: &Debt| (it.number, it.entry, it.held);
    let mut all = match account {
        Some(account) => {
            Vec::from_iter(bank.debts_of(account).chain(bank.debts_to(account)).map(key))
        }
        None => Vec::from_iter(bank.debts().map(key)),
    };
    let payouts: Box<dyn Iterator<Item = _>> = match account {
        Some(account) => Box::new(bank.payouts_of(account)),
        None => Box::new(bank.payouts()),
    };
    all.extend(payouts.map(|it| (it.number, it.entry, it.held)));
    let is_held = status.map(|it| it == DebtStatus::Held);
    all.retain(|(number, _, held)| {
        *number > after && is_held.is_none_or(|it| it == held.is_some())
    });
    all.sort_unstable_by_key(|(number, ..)| *number);
    all.dedup();
    let next = (all.len() > size).then(|| all[size - 1].0);
    (all.iter().take(size).filter_map(|(_, id, _)| render_open(bank, id)).collect(), next)
}

/// Searches the events before format 8 for payments that were rejected as late.
async fn find_rejected(
    app: &Service,
    account: Option<CustomerId>,
    (after, size): (u64, usize),
) -> Result<Found, Problem> {
    if after >= app.bank.ask(Bank::events).await? {
        return Ok(Found::default());
    }
    let scan = app.with_journal(move |journal| {
        let (mut found, mut next) = (Vec::new(), None);
        journal.read(after + 1, &mut |event| {
            match event.change {
                Change::FormatRaised { version: DEBTS_FORMAT.. } => return false,
                Change::Decided { entry, outcome: Outcome::RejectedLate, .. } => {
                    found.push((entry, event.at));
                }
                _ => {}
            }
            let is_full = found.len() == size || event.number >= after + SCANNED_MAX;
            next = is_full.then_some(event.number);
            !is_full
        })?;
        Ok((found, next))
    });
    let (found, next) = scan.await?;
    let rows = app.bank.ask(move |bank| {
        // Nobody lost anything by a late recall, or by a payment that its payee refused.
        let is_sale = |id| bank.entry(id).is_some_and(|it| !it.is_recall() && !it.refused);
        let sales = found.iter().filter(|(id, _)| is_sale(id));
        sales.filter_map(|(id, at)| render(bank, id, *at)).collect::<Vec<_>>()
    });
    let mut rows = rows.await?;
    if let Some(account) = account.map(|it| it.to_string()) {
        rows.retain(|it| it.account == account || it.payee_account.as_ref() == Some(&account));
    }
    Ok((rows, next))
}

async fn show(Call { app, at, .. }: Call) -> Result<PaymentDebt, Problem> {
    let id = parse_entry(&at)?;
    let missing = || format!("nothing is owed for payment {id}: `payment` shows its outcome");
    load_open(&app, vec![id]).await?.pop().ok_or_else(|| Problem::not_found(missing()))
}

/// Decides held debts, and returns those that are still open. Repeating a decision changes nothing.
async fn decide(
    Call { app, .. }: Call,
    body: DecideDebts,
    decision: Decision,
) -> Result<PaymentDebts, Problem> {
    let ids = parse_entries(&body)?;
    check_decidable(&app, ids.clone(), decision).await?;
    let ids = app.bank.ask(move |bank| with_related(bank, &ids, decision)).await?;
    let now = app.clock.micros();
    app.bank.handle(ids.iter().map(|id| Input::Note(decision.fact(*id, now))).collect()).await?;
    let all = ids.clone();
    let charges = move |bank: &Bank| {
        let paid =
            all.into_iter().filter(|id| decision == Decision::Charge && bank.payout(id).is_some());
        paid.map(|id| Action::Resolve(id, Resolution::Charge)).collect()
    };
    app.bank.act(charges).await??;
    // Another gateway may have decided otherwise in the meantime.
    check_decidable(&app, ids.clone(), decision).await?;
    Ok(PaymentDebts { debts: load_open(&app, ids).await?, next: None })
}

/// Pays or writes off whole purchases, and returns what is still open. Repeating it changes nothing.
async fn resolve(
    Call { app, .. }: Call,
    body: DecideDebts,
    resolution: Resolution,
) -> Result<PaymentDebts, Problem> {
    let ids = parse_entries(&body)?;
    let ids = app.bank.ask(move |bank| check_payable(bank, &ids)).await??;
    let actions = Vec::from_iter(ids.iter().map(|id| Action::Resolve(*id, resolution)));
    app.bank.act(|_| actions).await??;
    Ok(PaymentDebts { debts: load_open(&app, ids).await?, next: None })
}

/// Returns all parts of these purchases, if each is owed and the pool can pay them together.
fn check_payable(bank: &Bank, ids: &[Hash]) -> Result<Vec<Hash>, ActionError> {
    let (all, mut totals) = (with_parts(bank, ids), BTreeMap::<Currency, i128>::new());
    for id in &all {
        match bank.debt(id).filter(|it| !it.amount.is_zero()) {
            Some(debt) => {
                let amount = if debt.held.is_some() { debt.unpaid() } else { debt.outstanding() };
                *totals.entry(debt.currency).or_default() += i128::from(amount.minor());
            }
            None if bank.first_payout(id).is_some() => {}
            None => return Err(ActionError::NotOwed(*id)),
        }
    }
    let mut lacking = totals.into_iter().map(|(of, total)| (total - bank.free_pool(of), of));
    lacking
        .find(|(lacks, _)| *lacks > 0)
        .map_or(Ok(Vec::from_iter(all)), |(lacks, of)| Err(ActionError::Pool(lacks, of)))
}

/// Adds the other open parts of each purchase, which phones show as one payment.
fn with_parts(bank: &Bank, ids: &[Hash]) -> BTreeSet<Hash> {
    let purchase_of = |id: &Hash| purchase(&bank.entry(id)?);
    let debtor =
        |id: &Hash| bank.debt(id).map(|it| it.debtor).or(bank.payout(id).map(|it| it.debtor));
    let mut all = BTreeSet::from_iter(ids.iter().copied());
    for (debtor, whole) in ids.iter().filter_map(|id| debtor(id).zip(purchase_of(id))) {
        let open = bank
            .debts_of(debtor)
            .map(|it| it.entry)
            .chain(bank.payouts_of(debtor).map(|it| it.entry));
        all.extend(open.filter(|id| purchase_of(id) == Some(whole)));
    }
    all
}

/// Adds the other parts of each purchase that the decision applies to, and the refunds that wait
/// with them.
fn with_related(bank: &Bank, ids: &[Hash], decision: Decision) -> Vec<Hash> {
    let mut all = with_parts(bank, ids);
    all.retain(|id| {
        let is_paid = decision == Decision::Charge && bank.payout(id).is_some();
        ids.contains(id) || is_paid || bank.debt(id).is_some_and(|it| it.held.is_some())
    });
    let payees = all.iter().filter_map(|id| bank.authors().get(&bank.debt(id)?.payee.key));
    let payees = BTreeSet::from_iter(payees.map(|it| it.customer));
    let refunds = payees.into_iter().flat_map(|it| bank.debts_of(it)).filter(|debt| {
        matches!(debt.held, Some(HoldReason::OriginalHeld | HoldReason::Overdue))
            && refund_of(bank, &debt.entry).is_some_and(|it| all.contains(&it))
    });
    all.extend(Vec::from_iter(refunds.map(|it| it.entry)));
    let mut all = Vec::from_iter(all);
    all.sort_by_key(|id| (refund_of(bank, id).is_some(), bank.debt(id).map(|debt| debt.number)));
    all
}

fn refund_of(bank: &Bank, id: &Hash) -> Option<Hash> {
    let EntryContent::Refund { original, .. } = bank.entry(id)?.opened? else { return None };
    Some(original)
}

async fn check_decidable(app: &Service, ids: Vec<Hash>, decision: Decision) -> Result<(), Problem> {
    let other = app.bank.ask(move |bank| {
        let is_held = |id: &Hash| {
            bank.debt(id).is_some_and(|debt| debt.held.is_some())
                || decision == Decision::Charge && bank.first_payout(id).is_some()
        };
        let mut decided = ids
            .iter()
            .filter(|id| !is_held(id))
            .map(|id| (*id, bank.debt_decision(id), bank.first_payout(id).is_some()));
        decided.find(|(_, earlier, _)| *earlier != Some(decision))
    });
    let Some((id, earlier, is_paid)) = other.await? else { return Ok(()) };
    let state = match earlier {
        _ if is_paid => "was paid by the bank, and can only be charged or written off",
        Some(Decision::Charge) => "was already charged",
        Some(_) => "was already denied",
        None => "is not held for a decision",
    };
    Err(Problem::conflict(format!("payment {id} {state}: list the debts again")))
}

fn parse_entries(body: &DecideDebts) -> Result<Vec<Hash>, Problem> {
    if !(1..=DECIDED_MAX).contains(&body.entries.len()) {
        return Err(Problem::input(format!("name 1 to {DECIDED_MAX} payments in `entries`")));
    }
    body.entries.iter().map(|it| parse_entry(it)).collect()
}

fn parse_entry(text: &str) -> Result<Hash, Problem> {
    parse(text, "payment ID (64 hexadecimal digits)")
}

async fn load_open(app: &Service, ids: Vec<Hash>) -> Result<Vec<PaymentDebt>, Problem> {
    let open =
        app.bank.ask(move |bank| ids.iter().filter_map(|id| render_open(bank, id)).collect());
    with_names(app, open.await?).await
}

fn render_open(bank: &Bank, id: &Hash) -> Option<PaymentDebt> {
    let (held, shown) = if let Some(debt) = bank.debt(id) {
        let (owed_minor, set_aside_minor) = (outstanding_minor(bank, debt), debt.set_aside.minor());
        (
            debt.held,
            PaymentDebt { owed_minor, set_aside_minor, ..render(bank, id, debt.opened_at)? },
        )
    } else {
        let payout = bank.payout(id)?;
        let shown = PaymentDebt {
            owed_minor: payout.outstanding().minor(),
            set_aside_minor: payout.held.map_or(0, |_| payout.recovered.minor()),
            paid_by: Some(if payout.is_claim { "cover" } else { "staff" }.to_owned()),
            ..render(bank, id, payout.opened_at).or_else(|| render_lost(bank, payout))?
        };
        (payout.held, shown)
    };
    let status = held.map_or("collecting", |_| "held").to_owned();
    Some(PaymentDebt { status, hold_reason: held.map(|it| it.word().to_owned()), ..shown })
}

/// Renders a payment as rejected, without names.
fn render(bank: &Bank, id: &Hash, created_at: u64) -> Option<PaymentDebt> {
    let entry = bank.entry(id)?;
    let (header, payee) = (&entry.header.header, entry.opened.map(|it| it.payee()));
    let amount = match entry.opened {
        Some(EntryContent::Refund { sum, .. }) => sum,
        _ => header.amount,
    };
    let shown = render_parties(bank, id, (header.author.key, payee), amount, created_at)?;
    Some(PaymentDebt { signed_at: header.time.into(), ..shown })
}

/// Renders the payment of a payout whose entry a restore has lost.
fn render_lost(bank: &Bank, payout: &Payout) -> Option<PaymentDebt> {
    let parties = (payout.payer, Some(payout.payee));
    render_parties(bank, &payout.entry, parties, payout.amount, payout.opened_at)
}

fn render_parties(
    bank: &Bank,
    id: &Hash,
    (key, payee): (PublicKey, Option<AuthorId>),
    amount: Amount,
    created_at: u64,
) -> Option<PaymentDebt> {
    let payer = bank.authors().get(&key)?;
    let own =
        payee.filter(|it| it.bank == bank.number()).and_then(|it| bank.authors().get(&it.key));
    Some(PaymentDebt {
        id: id.to_string(),
        status: "rejected".to_owned(),
        hold_reason: None,
        refund_of: refund_of(bank, id).map(|it| it.to_string()),
        account: payer.customer.to_string(),
        name: None,
        payee: payee.map(|it| it.to_string()),
        payee_account: own.map(|it| it.customer.to_string()),
        payee_name: None,
        currency: payer.currency.code(),
        amount_minor: amount.minor(),
        owed_minor: amount.minor(),
        set_aside_minor: 0,
        paid_by: None,
        case: payer.proof.as_ref().map(|_| AuthorId { bank: bank.number(), key }.to_string()),
        signed_at: created_at,
        created_at,
    })
}

async fn with_names(app: &Service, mut all: Vec<PaymentDebt>) -> Result<Vec<PaymentDebt>, Problem> {
    let named = app.with_db(move |db| {
        for debt in &mut all {
            debt.name = name_of(db, Some(&debt.account))?;
            debt.payee_name = name_of(db, debt.payee_account.as_deref())?;
        }
        Ok(all)
    });
    named.await
}
