//! Two customers who are one person, and a customer who is to be forgotten. Neither is undone, so two people decide.

use super::accounts::find;
use super::command::{Call, Command, act, change};
use super::details::show;
use crate::problem::Problem;
use crate::register::erase::{self, Known};
use crate::register::{Register, details, guardians, holders, logins, notes};
use crate::store::StoreError;
use crate::wire::details::{Merge, Person};
use crate::wire::staff::Role::Reviewer;
use hundi_api::Done;
use hundi_journal::account::CustomerId;
use hundi_journal::input::Input;
use hundi_journal::transaction::Key;

pub(super) fn commands() -> Vec<Command> {
    vec![
        change(
            Reviewer,
            "/v1/accounts/{id}/merge",
            "Make one customer of two who are one person.",
            merge,
        )
        .by_two(),
        act(Reviewer, "/v1/accounts/{id}/erase", "Erase who a former customer was.", erase)
            .by_two(),
    ]
}

/// No money moves: phones stay with their accounts, and the person has both.
async fn merge(Call { app, at: account, .. }: Call, body: Merge) -> Result<Person, Problem> {
    let ((a, _), (b, _)) = (find(&app, &account).await?, find(&app, &body.other).await?);
    if a == b {
        return Err(Problem::input("this is the same account: name the other customer's"));
    }
    app.registered_at(move |register, now| make_one(register, &a, &b, now)).await??;
    app.desk.logins_changed();
    // Nobody is paid by a guarantee for cheating on themselves.
    app.bank.handle(vec![Input::Link { a, b }]).await?;
    show(&app, a).await
}

fn make_one(
    register: &dyn Register,
    stays: &CustomerId,
    goes: &CustomerId,
    now: u64,
) -> Result<Result<(), Problem>, StoreError> {
    let (login, other) = (details::login(register, stays)?, details::login(register, goes)?);
    let ends = other.as_ref().filter(|other| login.as_ref().is_some_and(|it| it.id != other.id));
    if let Some(ends) = ends
        && (guardians::of(register, &ends.id)?.is_some()
            || !guardians::wards(register, &ends.id)?.is_empty())
    {
        let detail = "the other customer has a guardian, or is one: end that link first, or merge them the other way round";
        return Ok(Err(Problem::conflict(detail)));
    }
    let (accounts, mut pause) = (details::merge(register, stays, goes)?, None);
    for account in &accounts {
        pause = pause.into_iter().chain(details::paused(register, account)?).max_by_key(|it| it.by);
    }
    details::pause(register, &accounts, pause)?;
    if let Some(ends) = ends {
        logins::shut_out(register, &ends.key(), now)?;
        holders::end(register, &ends.id)?;
    }
    if let Some(login) = login.or(other) {
        accounts.iter().try_for_each(|account| holders::hold(register, &login.id, account))?;
    }
    Ok(Ok(()))
}

async fn erase(Call { app, at: account, .. }: Call) -> Result<Done, Problem> {
    let (account, _) = find(&app, &account).await?;
    let accounts = app.registered(move |register| {
        let all = details::accounts(register, &account)?.into_iter();
        all.map(|it| Ok((it, notes::closed(register, &it)?)))
            .collect::<Result<Vec<_>, StoreError>>()
    });
    let mut all = Vec::new();
    for (account, closed) in accounts.await? {
        let (_, row) = find(&app, &account.to_string()).await?;
        let held = super::accounts::show_account(&app, account, row).await?;
        if closed.is_none() || held.balance_minor > 0 {
            let detail = format!(
                "the account {} is open, or holds money: pay it out and close it first",
                held.number
            );
            return Err(Problem::conflict(detail));
        }
        let known = app.bank.ask(move |bank| {
            let devices = bank
                .customers()
                .get(&account)
                .into_iter()
                .flat_map(|it| it.authors.iter().copied());
            (devices.collect(), bank.statement(account))
        });
        let (devices, statement) = known.await?;
        let references = app.stored(move |journal| {
            let operation =
                |key| if let Key::Operation(reference) = key { Some(reference) } else { None };
            let references = statement.filter_map(|line| operation(line.key)).collect();
            journal.sound().map(|()| references)
        });
        all.push(Known { account, devices, references: references.await? });
    }
    app.registered_at(move |register, now| erase::erase(register, &all, now)).await?;
    app.desk.logins_changed();
    Ok(Done {})
}
