//! Held money, whatever it is held for: how far a hold is, and doing what is due. Whoever reads a hold does that, and so does every
//! gateway now and then. [`hundi_journal::hold`] has the rule, and says why nothing happens twice.

use super::books::held;
use super::command::{Call, Command, act, read};
use super::customer::open_account;
use super::{Service, parse, transfers};
use crate::problem::Problem;
use crate::register::holds::{self, Hold};
use crate::wire::holds::{Deposit, Hold as Told, Holding, Holdings, Share, Voided};
use crate::wire::staff::Role::Admin;
use hundi_api::counter::Answered;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::hold::{Held, Pot, Standing};
use hundi_journal::input::{Input, OperationKind};
use std::sync::Arc;
use std::time::{Duration, Instant};

pub(super) fn commands() -> Vec<Command> {
    vec![
        read("/v1/holds", "Money that is held until everybody has paid.", list),
        act(Admin, "/v1/holds/{account}/void", "Return frozen money to its payers.", void).by_two(),
    ]
}

/// The pause between two looks at all pots, at least and at most; and how many times as long it is as a look took.
const PAUSE: (Duration, Duration, u32) = (Duration::from_secs(2), Duration::from_secs(300), 20);

/// A pot as it was at one moment.
pub(super) struct Found {
    pub(super) held: Held,
    pub(super) hold: Option<Hold>,
    pub(super) standing: Standing,
}

/// Reads a pot, and changes nothing.
pub(super) async fn find(app: &Service, pot: Pot) -> Result<Found, Problem> {
    let clock = app.clock.now();
    let (now, unread) = app.bank.ask(move |bank| (bank.hold_time(clock), bank.pot(pot))).await?;
    let held = app.stored(move |journal| {
        let held = unread.read();
        journal.sound().map(|()| held)
    });
    let held = held.await?;
    let hold = app.registered(move |register| holds::of(register, &pot)).await?;
    let standing = held.standing(hold.as_ref().and_then(Hold::terms).as_ref(), now);
    Ok(Found { held, hold, standing })
}

/// Does what is due, and reads the pot as it is then.
pub(super) async fn settle(app: &Service, pot: Pot) -> Result<Found, Problem> {
    let mut found = find(app, pot).await?;
    if let Some(hold) = found.hold.clone().filter(|_| found.standing == Standing::Complete)
        && open_account(app, CustomerId(hold.to)).await?.is_none()
    {
        app.registered(move |register| holds::refuse(register, &hold, hold.to)).await?;
        found = find(app, pot).await?;
    }
    let due = found.held.due(found.hold.as_ref().and_then(Hold::terms).as_ref(), found.standing);
    if due.is_empty() {
        return Ok(found);
    }
    for operation in due {
        if let Err(error) = app.bank.handle(vec![Input::Operate(operation)]).await {
            tracing::debug!(%error, "held money waits, or another gateway was first");
        }
    }
    find(app, pot).await
}

impl Found {
    /// Whether it has money and the register has lost its terms. Nothing moves that money until they are back, or it is voided.
    pub(super) fn is_frozen(&self) -> bool {
        self.hold.is_none() && self.held.balance() > 0
    }

    /// In the words of a request. A sum that a stopped bank could not pass on is still open.
    pub(super) fn state(&self) -> Answered {
        let refused_by = self.hold.as_ref().and_then(|it| Some((it, it.refused_by?)));
        match (self.standing, refused_by) {
            _ if self.held.is_passed() => Answered::Paid,
            (Standing::Over, Some((hold, by))) if hold.moving().any(|it| it.account == by) => {
                Answered::Declined
            }
            (Standing::Over, Some(_)) => Answered::Withdrawn,
            (Standing::Over, None) => Answered::Expired,
            _ => Answered::Open,
        }
    }

    /// As somebody reads it who has the accounts that `is_own` names.
    pub(super) async fn told(
        &self,
        app: &Service,
        is_own: impl Fn(&CustomerId) -> bool,
    ) -> Result<Option<Told>, Problem> {
        let Some(hold) = &self.hold else { return Ok(None) };
        let to = CustomerId(hold.to);
        let payee = app.registered(move |register| holds::name(register, &to, &to)).await?;
        let share = |(number, it): (usize, &holds::Share)| {
            let moves = it.account != hold.to;
            let is_asked = moves && hold.is_shared() && is_own(&CustomerId(it.account));
            Share {
                from: it.named.clone(),
                amount_minor: it.minor,
                is_paid: !moves || self.held.has_share(number),
                has_declined: moves && hold.refused_by == Some(it.account),
                request: is_asked.then(|| CustomerId(hold.pot().share(number)).to_string()),
            }
        };
        Ok(Some(Told {
            reference: CustomerId(hold.reference).to_string(),
            attempt: hold.attempt,
            state: self.state(),
            to_name: payee.unwrap_or_default(),
            to_device: hold.to_device.clone(),
            currency: hold.currency.clone(),
            amount_minor: hold.shares.iter().map(|it| it.minor).sum(),
            expires: hold.until,
            shares: hold.shares.iter().enumerate().map(share).collect(),
        }))
    }
}

async fn list(Call { app, .. }: Call) -> Result<Holdings, Problem> {
    let pots = app.bank.ask(|bank| {
        let of = |pot: Pot| {
            let account = Account::Customer(pot.account());
            let (currency, _) = bank.books().balances(account).next()?;
            Some((pot, currency.code(), held(bank, account, currency)))
        };
        bank.pots().filter_map(of).collect::<Vec<_>>()
    });
    let mut holds = Vec::new();
    for (pot, currency, held_minor) in pots.await? {
        let found = find(&app, pot).await?;
        let hold = found.told(&app, |_| false).await?;
        let deposits = if found.is_frozen() { deposits(&app, &found).await? } else { Vec::new() };
        holds.push(Holding {
            account: pot.account().to_string(),
            currency,
            held_minor,
            hold,
            deposits,
        });
    }
    Ok(Holdings { holds })
}

/// The pots with money whose terms are lost.
pub(super) async fn frozen(app: &Service) -> Result<Vec<Pot>, Problem> {
    let pots = app.bank.ask(|bank| bank.pots().collect()).await?;
    app.registered(move |register| holds::without_terms(register, pots)).await
}

/// Whose money is in a pot, by the books alone.
async fn deposits(app: &Service, found: &Found) -> Result<Vec<Deposit>, Problem> {
    let mut all = Vec::new();
    for returned in found.held.voiding() {
        if let OperationKind::GiveBack { transfer, .. } = returned.kind
            && let Some((paid, at)) = transfers::made(app, transfer).await?
            && let OperationKind::Transfer { from, .. } = paid.kind
        {
            all.push(Deposit {
                account: from.to_string(),
                at,
                held_minor: returned.amount.minor(),
            });
        }
    }
    Ok(all)
}

/// The total of an account's refundable deposits in holds, in minor units.
pub(super) async fn paid_in(app: &Service, account: CustomerId) -> Result<u64, Problem> {
    let mut minor = 0;
    for pot in app.bank.ask(|bank| bank.pots().collect::<Vec<_>>()).await? {
        let hold = app.registered(move |register| holds::of(register, &pot)).await?;
        if hold.is_some_and(|it| it.shares.iter().all(|share| share.account != account.0)) {
            continue;
        }
        let deposits = deposits(app, &find(app, pot).await?).await?.into_iter();
        minor += deposits
            .filter(|it| it.account == account.to_string())
            .map(|it| it.held_minor)
            .sum::<u64>();
    }
    Ok(minor)
}

async fn void(Call { app, at: account, .. }: Call) -> Result<Voided, Problem> {
    let account: CustomerId = parse(&account, "account")?;
    let is_known = app.bank.ask(move |bank| bank.customers().contains_key(&account)).await?;
    let missing = || Problem::not_found("there is no such hold: `hold list` names them");
    let pot = Pot::of(&account).filter(|_| is_known).ok_or_else(missing)?;
    let found = find(&app, pot).await?;
    if found.hold.is_some() {
        let detail =
            "this hold is not frozen: stop its sheet, refuse its payment, or let it expire";
        return Err(Problem::conflict(detail).because("not-frozen"));
    }
    let returned = deposits(&app, &found).await?;
    for operation in found.held.voiding() {
        app.bank.handle(vec![Input::Operate(operation)]).await?;
    }
    Ok(Voided { returned })
}

/// Looks after every pot with money in it, until the gateway stops.
pub(crate) async fn run(app: Arc<Service>) {
    let mut frozen_before = 0;
    loop {
        let (begun, mut frozen) = (Instant::now(), 0);
        let pots = app.bank.ask(|bank| bank.pots().collect::<Vec<_>>()).await;
        for pot in pots.unwrap_or_default() {
            match settle(&app, pot).await {
                Ok(found) => frozen += usize::from(found.is_frozen()),
                Err(problem) => tracing::debug!(?problem, "held money waits"),
            }
        }
        if frozen > std::mem::replace(&mut frozen_before, frozen) {
            tracing::error!(
                frozen,
                "holds are frozen, because the register lacks their terms: see docs/recovery.md"
            );
        }
        tokio::time::sleep((begun.elapsed() * PAUSE.2).clamp(PAUSE.0, PAUSE.1)).await;
    }
}
