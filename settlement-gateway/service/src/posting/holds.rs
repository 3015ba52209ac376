//! Holds (funds in escrow): look-up, listing, cancellation and expiry. Their state machine is in
//! the journal ([`hundi_journal::hold`]).
//!
//! A hold's terms name its payers, payee and deadline, and `pot` is its escrow account. A hold is
//! frozen if its terms are lost or contradict its postings.

use super::instruction::Instruction;
use super::order_log::is_order;
use super::transfer;
use crate::command::{Call, Command, NoParams, act, find_page};
use crate::error::Problem;
use crate::jobs::Job;
use crate::paging::{Page, Paged, bad_cursor, paged};
use crate::{Service, parse};
use hundi_api::customer::MoneyRequestState;
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::holds::{self, convert};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::effects::{BANK, Effect, EffectKind, merged};
use hundi_gateway_types::dto::holds::{
    Deposit, EscrowBalance, EscrowBalances, EscrowStatus, Hold as HoldResponse, Share, VoidedHold,
};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::Admin;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::{Actor, Ending, EscrowId, History, Hold, Purpose};
use hundi_journal::input::Input;
use serde::de::IgnoredAny;
use std::collections::BTreeMap;
use std::ops::Bound;
use std::time::Duration;

pub fn commands() -> Vec<Command> {
    vec![
        find_page("/v1/holds", "List holds for vouchers, tokens, bills and payments", list)
            .scopes(&[Read]),
        act(Admin, "/v1/holds/{account}/void", "Return a frozen hold's funds to its payers", void)
            .audited()
            .requires_approval()
            .with_preview(preview_void),
    ]
}

/// The interval between checks for expired holds.
const EXPIRE_EVERY: Duration = Duration::from_secs(1);

/// Returns bank time: the journal's clock, against which hold deadlines are checked.
pub async fn bank_time(app: &Service) -> Result<u64, Problem> {
    let clock = app.clock.now();
    Ok(app.bank.ask(move |bank| bank.hold_time(clock)).await?)
}

/// Returns the start time for a new hold: the later of the journal's clock and the system clock. A
/// deadline computed from a lagging clock would expire the hold early.
pub async fn start_time(app: &Service) -> Result<u64, Problem> {
    Ok(bank_time(app).await?.max(app.clock.now()))
}

/// Reads a hold's current state. Returns `None` if it does not exist, or is frozen because its
/// terms are lost or inconsistent.
pub async fn find(app: &Service, pot: EscrowId) -> Result<Option<Hold>, Problem> {
    expire(app).await?;
    if let Some(hold) = app.bank.ask(move |bank| bank.open_holds().get(&pot).cloned()).await? {
        return Ok(Some(hold));
    }
    let history = history(app, pot).await?;
    match history.hold() {
        Some(hold) => Ok(Some(hold)),
        None => find_in_database(app, pot, history).await,
    }
}

/// Reads a hold whose terms are only in the database, as journal format 1 kept them. The migration
/// copies those of open holds into the journal.
async fn find_in_database(
    app: &Service,
    pot: EscrowId,
    history: History,
) -> Result<Option<Hold>, Problem> {
    let mut hold = app.with_db(move |it| convert::load_legacy(it, pot, &history)).await?;
    if let Some(hold) = hold.as_mut().filter(|it| it.progress.balance.is_zero())
        && hold.terms.deadline <= Some(bank_time(app).await?)
    {
        hold.end.get_or_insert((Ending::Expired, Actor::Bank));
    }
    Ok(hold)
}

pub async fn history(app: &Service, pot: EscrowId) -> Result<History, Problem> {
    let (past, network) = (app.bank.ask(|bank| bank.past().clone()).await?, app.network);
    app.with_journal(move |journal| {
        let history = History::read(&past, &network, pot);
        journal.sound().map(|()| history)
    })
    .await
}

/// Voids a hold if it is still open, and returns its final state.
pub async fn cancel(app: &Service, hold: Hold, actor: Actor) -> Result<Hold, Problem> {
    if hold.end.is_some() {
        return Ok(hold);
    }
    if hold.terms.purpose == convert::EXTERNAL {
        let detail =
            "this payment has been sent, and cannot be cancelled: the money returns if it fails";
        return Err(Problem::conflict(detail).with_code(ErrorCode::ExternalPayment));
    }
    let pot = hold.terms.pot();
    Instruction::void(pot, actor)
        .post(app)
        .await?
        .map_err(|error| transfer::posting_error(error, hold.terms.currency))?;
    Ok(find(app, pot).await?.unwrap_or(hold))
}

/// Cancels the split bills payable to a closed account, which can no longer be completed.
pub async fn cancel_bills_for(app: &Service, payee: CustomerId) -> Result<(), Problem> {
    let is_for = move |it: &&Hold| {
        it.terms.payee == Some(payee) && matches!(it.terms.purpose, Purpose::Shares { .. })
    };
    for bill in app
        .bank
        .ask(move |bank| bank.holds_of(payee).filter(is_for).cloned().collect::<Vec<_>>())
        .await?
    {
        cancel(app, bill, Actor::Account(payee)).await?;
    }
    Ok(())
}

/// Maps a hold's state to the equivalent payment request state.
pub fn state(hold: &Hold) -> MoneyRequestState {
    match hold.end {
        None => MoneyRequestState::Open,
        Some((Ending::Captured, _)) => MoneyRequestState::Paid,
        Some((Ending::Voided, Actor::Account(by)))
            if hold.terms.payers.iter().any(|it| it.account == by) =>
        {
            MoneyRequestState::Declined
        }
        Some((Ending::Voided, _)) => MoneyRequestState::Withdrawn,
        Some((Ending::Expired, _)) => MoneyRequestState::Expired,
    }
}

/// Builds the API response for a hold. Only shares of the caller's accounts (`own`) include a
/// payment request ID.
pub async fn render(
    app: &Service,
    hold: Hold,
    own: Vec<CustomerId>,
) -> Result<HoldResponse, Problem> {
    let row = convert::row(&hold, app.number);
    app.with_db(move |db| response(db, &hold, &row, &own)).await
}

fn response(
    db: &dyn Database,
    hold: &Hold,
    row: &holds::Hold,
    own: &[CustomerId],
) -> Result<HoldResponse, StoreError> {
    let share = |(number, it): (usize, &holds::Share)| {
        let moves = it.account != row.to;
        let is_requested = moves && row.is_shared() && own.contains(&CustomerId(it.account));
        Share {
            from: it.named.clone(),
            amount_minor: it.minor,
            is_paid: !moves || row.is_shared() && hold.is_funded_by(number),
            has_declined: moves && row.refused_by == Some(it.account),
            request: is_requested.then(|| PaymentId(row.escrow().share(number)).to_string()),
        }
    };
    let (reference, status) = (PaymentId(row.reference).to_string(), state(hold));
    Ok(HoldResponse {
        id: reference.clone(),
        created_at: hold.terms.opened_at,
        reference,
        attempt: row.attempt,
        status,
        state: status,
        to_name: holds::counterparty_name(db, &CustomerId(row.to), &CustomerId(row.to))?
            .unwrap_or_default(),
        to_device: row.to_device.clone(),
        currency: row.currency.clone(),
        amount_minor: row.shares.iter().map(|it| it.minor).sum(),
        expires_at: row.until,
        expires: row.until,
        shares: row.shares.iter().enumerate().map(share).collect(),
    })
}

/// Lists the funded escrow holds that have not yet been migrated from the old journal format (1).
pub async fn unconverted(app: &Service) -> Result<Vec<EscrowId>, Problem> {
    Ok(app.bank.ask(|bank| bank.unconverted_holds().collect()).await?)
}

/// Lists the frozen holds: those whose terms are lost or contradict their postings.
pub async fn frozen(app: &Service) -> Result<Vec<EscrowId>, Problem> {
    let pots = unconverted(app).await?;
    if pots.is_empty() {
        return Ok(pots);
    }
    let (past, network) = (app.bank.ask(|bank| bank.past().clone()).await?, app.network);
    app.with_db(move |db| holds::frozen(db, (&past, &network), pots)).await
}

async fn list(
    Call { app, .. }: Call,
    _: NoParams,
    page: Page,
) -> Result<Paged<EscrowBalances>, Problem> {
    let size = page.size()?;
    let pot = |text: &str| text.parse().ok().as_ref().and_then(EscrowId::of).ok_or_else(bad_cursor);
    let after = page.after.as_deref().map(pot).transpose()?;
    let read = app.bank.ask(move |bank| {
        let start = after.map_or(Bound::Unbounded, Bound::Excluded);
        let open = bank.open_holds().range((start, Bound::Unbounded));
        let open = open.filter(|(_, it)| !it.progress.balance.is_zero()).take(size + 1);
        let unconverted = bank.unconverted_holds().filter(|pot| Some(*pot) > after);
        let open = open.map(|(pot, hold)| (*pot, Some(hold.clone())));
        unconverted.map(|pot| (pot, None)).chain(open).collect::<BTreeMap<_, _>>()
    });
    let (pots, bank) = (read.await?, app.number);
    let last = pots.keys().nth(size - 1).filter(|_| pots.len() > size);
    let next = last.map(|pot| pot.account().to_string());
    let (mut open, mut holds) = (Vec::<Hold>::new(), Vec::new());
    for (pot, mut hold) in pots.into_iter().take(size) {
        if hold.is_none() {
            hold = find(&app, pot).await?;
        }
        match hold {
            Some(hold) => open.push(hold),
            None => holds.extend(frozen_holding(pot, &history(&app, pot).await?)),
        }
    }
    app.with_db(move |db| {
        for hold in open.iter().filter(|it| !it.progress.balance.is_zero()) {
            holds.push(EscrowBalance {
                id: hold.terms.pot().account().to_string(),
                status: EscrowStatus::Held,
                created_at: Some(hold.terms.opened_at),
                currency: hold.terms.currency.code(),
                held_minor: hold.progress.balance.minor(),
                hold: Some(response(db, hold, &convert::row(hold, bank), &[])?),
                deposits: Vec::new(),
            });
        }
        holds.sort_by(|one: &EscrowBalance, other| one.id.cmp(&other.id));
        Ok(paged(EscrowBalances { holds }, next))
    })
    .await
}

fn frozen_holding(pot: EscrowId, history: &History) -> Option<EscrowBalance> {
    let deposits = history.deposits();
    Some(EscrowBalance {
        id: pot.account().to_string(),
        status: EscrowStatus::Frozen,
        created_at: None,
        currency: deposits.first()?.currency.code(),
        held_minor: deposits.iter().map(|it| it.amount.minor()).sum(),
        hold: None,
        deposits: deposits
            .iter()
            .map(|it| Deposit {
                account: it.payer.to_string(),
                at: it.at,
                held_minor: it.amount.minor(),
            })
            .collect(),
    })
}

/// Returns two totals of an account's funds in escrow, in minor units: those backing vouchers and
/// offline payment tokens, then the rest, such as split bills and payments under review.
pub async fn escrowed_amounts(app: &Service, account: CustomerId) -> Result<[u64; 2], Problem> {
    let mut old = 0;
    for pot in unconverted(app).await? {
        let deposits = history(app, pot).await?.deposits().into_iter();
        old += deposits.filter(|it| it.payer == account).map(|it| it.amount.minor()).sum::<u64>();
    }
    let read = app.bank.ask(move |bank| {
        [true, false].map(|is_sheet| {
            let stakes = bank
                .holds_of(account)
                .filter(|it| it.terms.number().is_some() == is_sheet)
                .flat_map(Hold::stakes);
            stakes
                .filter(|(_, payer, _)| *payer == account)
                .map(|(.., amount)| amount.minor())
                .sum::<u64>()
        })
    });
    let [sheets, others] = read.await?;
    Ok([sheets, others + old])
}

/// Returns the total in escrow for a merchant's orders, in minor units.
pub async fn incoming_for_orders(app: &Service, merchant: CustomerId) -> Result<u64, Problem> {
    let total = app.bank.ask(move |bank| {
        let held =
            bank.holds_of(merchant).filter(|it| is_order(it) && it.terms.payee == Some(merchant));
        held.map(|it| it.progress.balance.minor()).fold(0, u64::saturating_add)
    });
    Ok(total.await?)
}

async fn find_frozen(app: &Service, account: &str) -> Result<(EscrowId, History), Problem> {
    let missing = || Problem::not_found("there is no such hold: see `hold list`");
    let pot = EscrowId::of(&parse(account, "account")?).ok_or_else(missing)?;
    if find(app, pot).await?.is_some() {
        let detail =
            "this hold is not frozen: stop its sheet, reject its payment, or let it expire";
        return Err(Problem::conflict(detail).with_code(ErrorCode::NotFrozen));
    }
    Ok((pot, Some(history(app, pot).await?).filter(|it| !it.is_empty()).ok_or_else(missing)?))
}

async fn preview_void(Call { app, at, .. }: Call, _: IgnoredAny) -> Result<Vec<Effect>, Problem> {
    let deposits = find_frozen(&app, &at).await?.1.deposits().into_iter();
    Ok(merged(
        deposits.map(|it| EffectKind::Release.of(BANK, it.payer, it.currency, it.amount.minor())),
    ))
}

async fn void(Call { app, at: account, number, .. }: Call) -> Result<VoidedHold, Problem> {
    let (pot, history) = find_frozen(&app, &account).await?;
    let posted =
        Instruction::void_frozen(pot, Actor::Staff(number.map(|it| it.0))).post(&app).await??;
    Ok(VoidedHold {
        returned: posted
            .and(frozen_holding(pot, &history))
            .map(|it| it.deposits)
            .unwrap_or_default(),
    })
}

/// Expires overdue holds by sending a clock tick to the ledger's state machine. They stay open if
/// the journal cannot be written.
pub(crate) async fn expire(app: &Service) -> Result<(), Problem> {
    let clock = app.clock.now();
    if app.bank.ask(move |bank| bank.has_due_holds(clock)).await?
        && let Err(error) = app.bank.handle(vec![Input::Tick]).await
    {
        tracing::debug!(%error, "failed to expire holds; will retry");
    }
    Ok(())
}

/// Checks for overdue holds every second, so that their funds are returned without waiting for the
/// ledger's slower periodic timer.
pub fn job() -> Job {
    Job::new("hold_expiry", EXPIRE_EVERY, |app| Box::pin(expire(app))).delayed()
}
