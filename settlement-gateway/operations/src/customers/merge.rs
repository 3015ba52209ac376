//! Merging duplicate customers and erasing personal data. Both are irreversible, so they require
//! maker-checker approval.

use super::details::show;
use super::kyc_onboarding::{revoke_login, unlink_all_records};
use hundi_api::Done;
use hundi_gateway_payments::accounts::debts;
use hundi_gateway_payments::accounts::manage::{self, find};
use hundi_gateway_payments::mandates::staff::{check_no_minors, end_all};
use hundi_gateway_payments::offline::liability;
use hundi_gateway_service::Service;
use hundi_gateway_service::command::{Call, Command, act, change};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::erasure::erase_accounts;
use hundi_gateway_service::safety::recovery_records::{self, Access, Fact};
use hundi_gateway_storage::db::member_numbers::RecordedNumber;
use hundi_gateway_storage::db::{customer_details, guardians, holders, notes};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::dto::customer_details::{Merge, Person};
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_journal::account::CustomerId;
use hundi_journal::input::Input;

pub fn commands() -> Vec<Command> {
    vec![
        change(Reviewer, "/v1/accounts/{id}/merge", "Merge duplicate customers", merge)
            .requires_approval(),
        act(Reviewer, "/v1/accounts/{id}/erase", "Erase a former customer's personal data", erase)
            .requires_approval(),
    ]
}

/// Merges two customers into one who owns the accounts of both. Balances and devices stay with
/// their accounts.
async fn merge(Call { app, at: account, .. }: Call, body: Merge) -> Result<Person, Problem> {
    let ((a, _), (b, _)) = (find(&app, &account).await?, find(&app, &body.other).await?);
    if a == b {
        return Err(Problem::input(
            "this is the same account: specify the other customer's account",
        ));
    }
    let advice = "collect it, write it off, or merge in the opposite direction";
    for account in app.with_db(move |db| customer_details::accounts(db, &b)).await? {
        check_no_debt(&app, account, advice).await?;
    }
    merge_customers(&app, a, b).await?;
    app.state.invalidate_caches();
    // The bank compensates payees of a double spend. Mark the accounts as related parties, so that
    // the customer cannot collect that compensation by paying themselves.
    app.bank.handle(vec![Input::Link { a, b }]).await?;
    liability::join_accounts(&app, a).await;
    show(&app, a).await
}

async fn check_no_debt(app: &Service, account: CustomerId, advice: &str) -> Result<(), Problem> {
    if !debts::is_debtor(app, account).await? {
        return Ok(());
    }
    let number = AccountNumber::from_account(&account);
    Err(Problem::conflict(format!("account {number} owes the bank money: {advice}")))
}

async fn merge_customers(
    app: &Service,
    survivor: CustomerId,
    duplicate: CustomerId,
) -> Result<(), Problem> {
    let _guard = app.state.pause_lock.lock().await;
    let merged = app.with_db(move |db| {
        let (login, other) =
            (customer_details::login(db, &survivor)?, customer_details::login(db, &duplicate)?);
        let ends = other.clone().filter(|other| login.as_ref().is_some_and(|it| it.id != other.id));
        if let Some(ends) = &ends
            && (guardians::find_by_ward(db, &ends.id)?.is_some()
                || !guardians::wards(db, &ends.id)?.is_empty())
        {
            return Ok(None);
        }
        let (accounts, mut pause) = (customer_details::merge(db, &survivor, &duplicate)?, None);
        for account in &accounts {
            pause = pause
                .into_iter()
                .chain(customer_details::paused(db, account)?)
                .max_by_key(|it| it.by);
        }
        Ok(Some((accounts, pause, login.or(other), ends)))
    });
    let guarded = "the other customer has a guardian, or is one: remove that guardianship first, or merge in the opposite direction";
    let (accounts, pause, login, ends) = merged.await?.ok_or_else(|| Problem::conflict(guarded))?;
    if pause.is_some() {
        let paused = accounts.iter().map(|&account| Fact::Pause { account, pause }).collect();
        recovery_records::record_all(app, paused).await?;
    }
    if let Some(ends) = ends {
        revoke_login(app, ends).await?;
    }
    let Some(holder) = login.map(|it| it.id) else { return Ok(()) };
    let access = Access::Assigned { holder };
    let held = accounts.iter().map(|&account| Fact::Access { account, access }).collect();
    recovery_records::record_all(app, held).await?;
    // Attach the accounts to the surviving login one by one, to store the order in which they are
    // listed.
    app.with_db(move |db| accounts.iter().try_for_each(|it| holders::link_account(db, &holder, it)))
        .await
}

async fn erase(Call { app, at: account, .. }: Call) -> Result<Done, Problem> {
    let (account, _) = find(&app, &account).await?;
    let accounts = app.with_db(move |db| {
        let all = customer_details::accounts(db, &account)?.into_iter();
        all.map(|it| Ok((it, notes::closed(db, &it)?))).collect::<Result<Vec<_>, StoreError>>()
    });
    let mut all = Vec::new();
    for (account, closed) in accounts.await? {
        let (_, row) = find(&app, &account.to_string()).await?;
        let held = manage::show_account(&app, account, row).await?;
        if closed.is_none() || held.balance_minor > 0 {
            let detail = format!(
                "account {} is open or has a balance: pay it out and close it first",
                held.number
            );
            return Err(Problem::conflict(detail));
        }
        check_no_debt(&app, account, "collect it or write it off first").await?;
        check_no_minors(&app, account).await?;
        all.push(account);
    }
    end_all(&app, all.clone()).await?;
    let accounts = all.clone();
    let erased = app.with_db_at(move |db, now| {
        // Guardianships, pauses, shop verifications and member numbers are also recorded in the
        // journal. Clear them there too, or replaying it would bring the erased rows back.
        let mut erased = Vec::new();
        for &account in &accounts {
            if let Some(holder) = holders::holder_of(db, &account)? {
                erased.extend(unlink_all_records(db, &holder.id, now)?);
            }
            erased.extend([
                Fact::Pause { account, pause: None },
                Fact::Shop { account, checked: None },
                Fact::MemberNumber(RecordedNumber { account: account.0, digest: None }),
            ]);
        }
        erased.extend(accounts.into_iter().map(|account| Fact::Erased { account }));
        Ok(erased)
    });
    recovery_records::record_all(&app, erased.await?).await?;
    erase_accounts(&app, all).await.map(|()| Done {})
}
