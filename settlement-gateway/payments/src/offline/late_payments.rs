//! The staff's queue of unpaid sales: offline payments that were late, spent twice or refused. The
//! journal collects them by itself, except those that it holds for a decision.

mod decisions;
pub(super) mod owed;
mod rejected;

use super::double_spends::name_of;
use crate::dto::debts::{DECIDED_MAX, DecideDebts, PaymentDebt, PaymentDebts};
use decisions::FreePool;
use hundi_gateway_service::command::{Call, Command, change, find_page, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, bad_cursor};
use hundi_gateway_service::{Service, account_ref, effects, parse};
use hundi_gateway_types::dto::effects::Effect;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_journal::account::{CustomerId, Party};
use hundi_journal::bank::Bank;
use hundi_journal::payout::Resolution;
use hundi_ledger::id::Hash;
use owed::{OwedSale, Part};
use serde::Deserialize;
use utoipa::{IntoParams, ToSchema};

/// The largest and default page.
const PAGE_MAX: usize = 200;

pub fn commands() -> Vec<Command> {
    let decides = |path, summary, resolution| {
        change(Reviewer, path, summary, move |call, body| decide(call, body, resolution))
            .audited()
            .requires_approval()
            .with_preview(move |call, body| preview(call, body, resolution))
    };
    vec![
        find_page("/v1/debts", "List unpaid offline sales", list).scopes(&[Read]),
        read("/v1/debts/{id}", "Get the debt for an offline sale", show).scopes(&[Read]),
        decides("/v1/debts/charge", "Collect held payments from their payers", Resolution::Charge),
        decides("/v1/debts/deny", "Reject held payments", Resolution::Deny),
        decides(
            "/v1/debts/pay",
            "Pay payees from the pool, and take over the debts",
            Resolution::Pay,
        ),
        decides(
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
    let account = account_ref::resolve_any(&app, filter.account.as_deref()).await?;
    let (debts, next) = match filter.status {
        Some(DebtStatus::Rejected) => rejected::find(&app, account, window).await?,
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
    let debts: Box<dyn Iterator<Item = _>> = match account {
        Some(account) => Box::new(bank.debts_of(account).chain(bank.debts_to(account))),
        None => Box::new(bank.debts()),
    };
    let is_own =
        |it: &Part| account.is_none_or(|own| bank.party(&it.payee) == Party::Customer(own));
    let awaited = bank.awaited_returns().filter_map(|it| Part::awaited(bank, it)).filter(is_own);
    let is_held = status.map(|it| it == DebtStatus::Held);
    let is_wanted = |it: &&Part| is_held.is_none_or(|held| held == it.held.is_some());
    let mut all = Vec::from_iter(debts.filter_map(|it| Part::of(bank, it)).chain(awaited));
    all.retain(|it| it.number > after && is_wanted(&it));
    all.sort_unstable_by_key(|it| it.number);
    all.dedup_by_key(|it| it.number);
    // A sale is listed at its oldest debt, and is held if any of its debts is.
    let sales = all.iter().filter_map(|part| {
        let sale = OwedSale::read(bank, &part.entry, part.is_refused());
        let is_oldest = sale.parts.iter().filter(is_wanted).all(|it| it.number >= part.number);
        (is_oldest && is_held.is_none_or(|it| it == sale.held().is_some()))
            .then_some((part.number, sale))
    });
    let (numbers, sales): (Vec<_>, Vec<_>) = sales.take(size + 1).unzip();
    (
        render_all(bank, sales.into_iter().take(size)),
        (numbers.len() > size).then(|| numbers[size - 1]),
    )
}

fn render_all(bank: &Bank, sales: impl Iterator<Item = OwedSale>) -> Vec<PaymentDebt> {
    let mut pool = FreePool::new();
    let render = |it: OwedSale| {
        Some(PaymentDebt { actions: decisions::offered(bank, &it, &mut pool), ..it.render(bank)? })
    };
    sales.filter_map(render).collect()
}

async fn show(Call { app, at, .. }: Call) -> Result<PaymentDebt, Problem> {
    let id = parse_entry(&at)?;
    let missing = || format!("nothing is owed for payment {id}: `payment` shows its outcome");
    load_open(&app, vec![id]).await?.pop().ok_or_else(|| Problem::not_found(missing()))
}

async fn preview(
    call: Call,
    body: DecideDebts,
    resolution: Resolution,
) -> Result<Vec<Effect>, Problem> {
    let ids = parse_entries(&body)?;
    Ok(call.app.bank.ask(move |bank| decisions::plan(bank, &ids, resolution)).await??.effects)
}

/// Decides whole sales, and returns those that are still open. Repeating a decision changes nothing.
async fn decide(
    call: Call,
    body: DecideDebts,
    resolution: Resolution,
) -> Result<PaymentDebts, Problem> {
    let ids = parse_entries(&body)?;
    let planned = ids.clone();
    effects::act(&call, move |bank| decisions::plan(bank, &planned, resolution)).await?;
    Ok(PaymentDebts { debts: load_open(&call.app, ids).await?, next: None })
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
    let open = app.bank.ask(move |bank| {
        let mut seen = std::collections::BTreeSet::new();
        render_all(
            bank,
            ids.iter().map(|id| OwedSale::find(bank, id)).filter(|it| seen.insert(it.id)),
        )
    });
    with_names(app, open.await?).await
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
