//! The checks of `rail check` that change nothing at the rail.

use super::trial::signed;
use super::{Checks, Miss, Rule, Subject, Verdict, require};
use hundi_gateway_runtime::config::rails::SAVINGS;
use hundi_node::money::parse_currency;
use hundi_rails::{CallError, Direction, Lookup, Record};

const ACCESS: Rule = ("access", "The rail is reachable, and accepts the credentials.");
const UNKNOWN_REFERENCE: Rule =
    ("unknown reference", "A reference that was never sent is reported as an unknown payment.");
const UNKNOWN_ACCOUNT: Rule =
    ("unknown account", "A number that no savings account has is reported as an unknown account.");
const LISTING: Rule = (
    "listing",
    "A period's payments are listed with their amounts. A transfer has a direction and no payee.",
);
const BANKS: Rule = ("banks", "A rail for withdrawals lists the banks that it can pay.");
const RETURNS: Rule = ("returns", "Returns are listed, or the route is absent.");
const MOVEMENTS: Rule = ("movements", "Movements are listed, or the route is absent.");
const BALANCES: Rule = ("balances", "Balances are listed, or the route is absent.");
const DATE: Rule = ("date", "The core's date is within a day of the gateway's.");
const CLEARING: Rule =
    ("clearing balance", "The clearing account's balance is given, or the route is absent.");

/// How an adapter's error names the reply of a provider that is down.
const UNAVAILABLE: &str = "(HTTP 503)";
const DAY_SECONDS: u64 = 86_400;
/// A well-formed number that no savings account has.
const NO_ACCOUNT: &str = "999999999";

pub(super) fn run(subject: &Subject, number: Option<&str>, checks: &mut Checks) {
    let (adapter, until) = (&*subject.rail.adapter, subject.now + 1);
    let from = until.saturating_sub(DAY_SECONDS);
    let account = subject.core().zip(number).and_then(|(core, it)| core.account(it).ok()?);
    let reference = subject.reference("unknown", account.as_ref().map_or("", |it| &it.id));
    // Some cores find a transfer only through the account that its reference names.
    let can_query = account.is_some() || reference == subject.reference("unknown", NO_ACCOUNT);
    let lookup = Lookup { reference, direction: Direction::Out };
    let queried = if can_query { adapter.query_record(&lookup) } else { Ok(None) };
    let listed = adapter.list_records(from, until);
    let denial = [queried.as_ref().err(), listed.as_ref().err()].into_iter().flatten().find(|it| {
        let text = it.to_string();
        let is_down = matches!(it, CallError::NotSent(_)) || text.contains(UNAVAILABLE);
        is_down || adapter.is_account_problem(&text)
    });
    if !checks.run(ACCESS, || denial.map_or(Ok(String::new()), |it| Err(it.clone().into()))) {
        checks.stop("no access");
    }
    checks.run(UNKNOWN_REFERENCE, || match queried? {
        None if !can_query => Err(Miss::skipped("this core needs --account for it")),
        None => Ok(String::new()),
        Some(_) => Err(Miss::Failed(format!("a payment for {}", lookup.reference))),
    });
    checks.run(LISTING, || listing(subject, listed?));
    if !subject.currencies("withdrawal").is_empty() {
        checks.run(BANKS, || banks(subject));
    }
    checks.run(RETURNS, || optional(adapter.list_returns(from, until)?.len()));
    checks.run(MOVEMENTS, || optional(adapter.movements(from, until)?.len()));
    checks.run(BALANCES, || optional(adapter.balances()?.len()));
    let Some(core) = subject.core() else { return };
    checks.run(UNKNOWN_ACCOUNT, || match core.account(NO_ACCOUNT)? {
        None => Ok(String::new()),
        Some(_) => Err(Miss::Failed(format!("an account for {NO_ACCOUNT}"))),
    });
    checks.run(DATE, || {
        let account = account.ok_or_else(|| Miss::skipped("needs --account"))?;
        let theirs = core.today(&account.id)?.ok_or_else(|| Miss::skipped("not offered"))?;
        let ours = subject.zone.day(subject.now);
        require((theirs - ours).get_days().abs() <= 1, || format!("{theirs}, on {ours}"))?;
        Ok(match theirs == ours {
            true => theirs.to_string(),
            false => {
                format!("{theirs}, on {ours}: its day is still open, or its time zone differs")
            }
        })
    });
    checks.run(CLEARING, || {
        let mut all = Vec::new();
        for code in subject.currencies(SAVINGS) {
            let both = core.clearing_balance(code)?.zip(parse_currency(code).ok());
            all.extend(both.map(|(minor, currency)| signed(minor.into(), currency)));
        }
        if all.is_empty() { Err(Miss::skipped("not offered")) } else { Ok(all.join(", ")) }
    });
}

fn listing(subject: &Subject, listed: Option<Vec<Record>>) -> Verdict {
    let listed = listed.ok_or_else(|| Miss::skipped("not offered"))?;
    // Only a rail that offers nothing else is known to list nothing but transfers.
    let has_only_transfers = subject.rail.tariffs.iter().all(|it| it.service == SAVINGS);
    for Record { report, direction, .. } in &listed {
        let reference = report.reference.escape_debug();
        require(report.amount.is_some(), || format!("{reference} without an amount"))?;
        if has_only_transfers {
            require(direction.is_some(), || format!("{reference} without a direction"))?;
            require(report.payee.is_none(), || format!("{reference} with a payee"))?;
        }
    }
    Ok(format!("{} in the last day", listed.len()))
}

fn banks(subject: &Subject) -> Verdict {
    for currency in subject.currencies("withdrawal") {
        let banks = subject.rail.adapter.banks(currency)?;
        require(!banks.is_empty(), || format!("no bank for {currency}"))?;
    }
    Ok(String::new())
}

/// Judges an optional listing. An adapter reports an absent route as an empty one.
fn optional(count: usize) -> Verdict {
    if count == 0 {
        Err(Miss::skipped("none, or not offered"))
    } else {
        Ok(format!("{count} listed"))
    }
}
