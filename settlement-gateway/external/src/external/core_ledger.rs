//! Calls to the general ledger of the bank's core: posts an entry, and checks the clearing account.
//! The general ledger report builds the entries.

use super::reconciliation::cases;
use super::{books, driver, rails};
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::toggles;
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::external::{PAYMENTS, queue};
use hundi_gateway_types::base::general_ledger::GeneralLedger;
use hundi_journal::account::Account;
use hundi_journal::past::Topic;
use hundi_rails::{CallError, CoreBanking, EntryOutcome, LedgerEntry};

async fn call<T: Send + 'static>(
    app: &Service,
    rail: &str,
    work: impl FnOnce(&dyn CoreBanking) -> Result<T, CallError> + Send + 'static,
) -> Result<T, CallError> {
    let missing = || CallError::NotSent("this rail has no general ledger".to_owned());
    rails::look_up(app, rail, move |it| work(it.core_banking().ok_or_else(missing)?)).await
}

/// Posts an entry, or follows one that was sent before. Sends none while the core may hold a lost
/// day's entries, because later ones repeat their money.
pub async fn post(
    app: &Service,
    rail: &str,
    entry: LedgerEntry,
) -> Result<Result<EntryOutcome, CallError>, Problem> {
    if !toggles::is_rail_on(app, rail).await? {
        return Ok(Err(CallError::NotSent(format!("the rail is off: run `rail on {rail}`"))));
    }
    if let Some(case) = cases::open_lost_day(app, rail).await? {
        let why = format!("a restore has lost a day: resolve the rail case `{case}` first");
        return Ok(Err(CallError::NotSent(why)));
    }
    Ok(call(app, rail, move |it| it.post_entry(&entry)).await)
}

/// The clearing account's credit balance, compared with the books.
#[derive(Clone, Copy, Debug)]
pub struct Comparison {
    /// The unreconciled difference, after allowing for later and open transfers.
    pub remainder_minor: i64,
    /// Whether the balance is right even without the open transfers.
    is_exact: bool,
}

/// Reads the clearing account, to which the daily entries have debited `posted_minor` so far. `None`
/// if the core does not report it.
pub async fn compare_clearing(
    app: &Service,
    rail: &str,
    currency: &str,
    posted_minor: i64,
) -> Result<Result<Option<Comparison>, CallError>, Problem> {
    let (name, unit, code) = (rail.to_owned(), driver::currency(currency)?, currency.to_owned());
    let before = move |bank: &hundi_journal::bank::Bank| {
        (books::provider_balance(bank, &name, unit), bank.past().last())
    };
    let (book, event) = app.bank.ask(before).await?;
    let balance = match call(app, rail, move |it| it.clearing_balance(&code)).await {
        Ok(Some(balance)) => i128::from(balance),
        other => return Ok(other.map(|_| None)),
    };
    // A transfer that the core may have counted is now either open, or booked since `event`.
    let queued = projection::with_db(app, |db| PAYMENTS.about_any(db, &queue::payments(db)?));
    let mut uncertain = Vec::new();
    for state in queued.await? {
        let terms = &state.terms;
        if state.status.is_open() && state.route().rail == rail && terms.currency == currency {
            let minor = i128::from(state.rail_amount().minor);
            uncertain.push(if terms.kind.is_inbound() { minor } else { -minor });
        }
    }
    let (account, network) = (GeneralLedger::Provider.account(rail), app.network);
    let past = app.bank.ask(|bank| bank.past().clone()).await?;
    let booked = app.with_journal(move |journal| {
        let events = past.since(&network, &Topic::Customer(account), event, usize::MAX);
        let transactions = events.iter().flat_map(|it| &it.transactions);
        let postings = transactions.filter(|it| it.currency() == unit).flat_map(|it| it.postings());
        let own = postings.filter(|it| it.account == Account::Customer(account));
        let debits = Vec::from_iter(own.map(|it| -it.signed()));
        journal.sound().map(|()| debits)
    });
    uncertain.extend(booked.await?);
    let difference = balance - (book - i128::from(posted_minor));
    let remainder_minor = i64::try_from(unexplained(difference, &uncertain))
        .map_err(|_| Problem::conflict("the clearing account's balance is out of range"))?;
    Ok(Ok(Some(Comparison { remainder_minor, is_exact: difference == 0 })))
}

/// Returns the part of `difference` beyond what any choice of the `uncertain` amounts can add up to.
fn unexplained(difference: i128, uncertain: &[i128]) -> i128 {
    let least: i128 = uncertain.iter().filter(|it| **it < 0).sum();
    let most: i128 = uncertain.iter().filter(|it| **it > 0).sum();
    difference - difference.clamp(least, most)
}

/// Opens or updates the case for a remainder. Only an exact balance closes it, because an open
/// transfer may merely hide the remainder.
pub async fn report_clearing(
    app: &Service,
    rail: &str,
    currency: &str,
    found: Comparison,
) -> Result<(), Problem> {
    if found.remainder_minor == 0 && !found.is_exact {
        return Ok(());
    }
    cases::report_clearing(app, rail, currency, found.remainder_minor).await
}

/// Opens a case for a day whose entries the core may hold, although the books have lost them.
pub async fn report_lost_day(app: &Service, rail: &str, day: &str) -> Result<(), Problem> {
    cases::report_lost_day(app, rail, day).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn open_transfers_explain_only_their_own_range() {
        let found = [-31, -30, 0, 70, 150, 152].map(|it| unexplained(it, &[100, -30, 50]));
        assert_eq!(found, [-1, 0, 0, 0, 0, 2]);
    }
}
