//! The money behind an app's tokens: sheets without a code. So the desk sees and stops it, and it returns by itself.

use super::{paid_for, prepare};
use crate::problem::Problem;
use crate::register::apps;
use crate::register::vouchers::{self, Covering, Sheet};
use crate::service::books::held;
use crate::service::customer::Customer;
use crate::service::money::{Transfer, transfer};
use crate::service::risk::screen::Terms;
use crate::service::{Service, amount, random};
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::input::{Input, Operation, OperationKind};
use hundi_ledger::money::Currency;
use hundi_node::money::parse_currency;
use hundi_risk::DAY;

/// An account's money at one moment.
#[derive(Debug)]
pub(in crate::service) struct Cover {
    account: CustomerId,
    currency: Currency,
    /// What is on the account itself.
    pub(in crate::service) free: u64,
    /// The sheets with money in them and how much, the first to end first.
    open: Vec<(Covering, u64)>,
}

impl Cover {
    pub(in crate::service) async fn of(
        app: &Service,
        account: CustomerId,
        currency: Currency,
    ) -> Result<Self, Problem> {
        // Money returns a little after its deadline, by bank time.
        let clock = app.clock.now();
        let since = app.bank.ask(move |bank| bank.hold_time(clock)).await?.min(clock) - DAY;
        let all =
            app.registered(move |register| vouchers::covers(register, &account.0, since)).await?;
        let read = app.bank.ask(move |bank| {
            let money = |account| held(bank, Account::Customer(account), currency);
            let open = all
                .into_iter()
                .map(|it| (it, money(CustomerId(it.pot))))
                .filter(|(_, left)| *left > 0)
                .collect();
            Self { account, currency, free: money(account), open }
        });
        Ok(read.await?)
    }

    /// What is set aside until that time or longer.
    pub(in crate::service) fn lasting(&self, until: u64) -> u64 {
        self.open.iter().filter(|(it, _)| it.until >= until).map(|(_, left)| left).sum()
    }

    /// All that is set aside.
    pub(in crate::service) fn left(&self) -> u64 {
        self.lasting(0)
    }

    /// The transfers that put so much of it back on the account.
    pub(in crate::service) fn releasing(&self, mut minor: u64) -> Result<Vec<Input>, Problem> {
        let mut all = Vec::new();
        for (sheet, left) in &self.open {
            let part = minor.min(*left);
            if part > 0 {
                let kind =
                    OperationKind::Transfer { from: CustomerId(sheet.pot), to: self.account };
                all.push(Input::Operate(Operation {
                    kind,
                    currency: self.currency,
                    amount: amount(part)?,
                    reference: random()?,
                }));
            }
            minor -= part;
        }
        Ok(all)
    }

    /// Puts so much of it back on the account.
    pub(in crate::service) async fn release(
        &self,
        app: &Service,
        minor: u64,
    ) -> Result<(), Problem> {
        let all = self.releasing(minor)?;
        if !all.is_empty() {
            app.bank.handle(all).await.map_err(changed)?;
        }
        Ok(())
    }

    /// Sets more aside. That is a payment, with all its checks.
    pub(in crate::service) async fn fill(
        &self,
        app: &Service,
        me: &Customer,
        minor: u64,
        until: u64,
    ) -> Result<(), Problem> {
        let new = Sheet {
            sheet: 0,
            reference: random()?,
            account: self.account.0,
            currency: self.currency.code(),
            count: 1,
            each_minor: minor,
            made: app.clock.now(),
            until,
            by: None,
            bound_to: None,
            key: app.sealing.0,
            printed: None,
            is_cover: true,
        };
        let paid = Transfer {
            reference: new.pot().filling(),
            from: self.account,
            to: new.pot().account(),
            currency: self.currency,
            amount: amount(minor)?,
            memo: None,
            recalled: Vec::new(),
            terms: Terms::default(),
        };
        let sheet = prepare(app, new).await?;
        paid_for(app, &sheet, transfer(app, me, &paid).await).await
    }
}

/// The books have refused what was possible a moment before: another gateway was first, or the bank has stopped.
pub(in crate::service) fn changed(_: impl Sized) -> Problem {
    Problem::unavailable("the bank cannot do this just now: try again")
}

/// What is still in a sheet.
pub(in crate::service) async fn left(app: &Service, sheet: &Sheet) -> Result<u64, Problem> {
    let (pot, currency) =
        (sheet.pot().account(), parse_currency(&sheet.currency).map_err(Problem::defect)?);
    Ok(app.bank.ask(move |bank| held(bank, Account::Customer(pot), currency)).await?)
}

/// Makes all tokens of an account void, but those that their owner has reported as spent.
pub(in crate::service) async fn void(app: &Service, account: CustomerId) -> Result<(), Problem> {
    app.registered(move |register| {
        // By the last one's own time: a clock may have been set back since.
        let last = apps::TOKENS.about(register, &account.0)?.iter().map(|it| it.made).max();
        last.map_or(Ok(()), |at| {
            apps::change(register, &account, |it| it.revoked = it.revoked.max(at))
        })
    })
    .await
}
