//! The checks of `rail check` that move money in a test savings account.
//!
//! The first failure stops them, so that a faulty connector moves as little as possible.

use super::trial::{Reply, Trial, direction_name, is_paid, status_name};
use super::{Checks, Miss, Rule, Subject, Verdict, require};
use hundi_gateway_runtime::config::rails::SAVINGS;
use hundi_ledger::money::Currency;
use hundi_node::money::{parse_amount, parse_currency};
use hundi_rails::Direction::{In, Out};
use hundi_rails::{CoreAccount, CoreBanking, Lookup, Record, Status, Submitted};
use serde_json::Value;
use std::time::Duration;

const TRANSFERS: Rule = ("transfers", "Each transfer is paid exactly once.");
const ACCOUNT: Rule = (
    "account",
    "The test account is found, with an ID of up to 64 bytes and a name. It is active, and in a \
     currency of the rail.",
);
const RESTORED: Rule = ("money left", "The check leaves savings and clearing as it found them.");
/// A check that is given the test amount, in minor units.
type Step = fn(&mut Trial, u64) -> Verdict;
const STEPS: [(Rule, Step); 7] = [
    (
        (
            "from savings",
            "A transfer in debits savings. Its record has the status, amount and direction, and no \
             payee.",
        ),
        pull,
    ),
    (("repeat", "A repeated request is accepted, and pays nothing more."), repeat),
    (
        ("changed repeat", "A repeat with another amount pays nothing more, and is not rejected."),
        repeat_changed,
    ),
    (("to savings", "Concurrent requests for one transfer out credit savings once."), pay_back),
    (("listed once", "Each transfer is in the listing once, as it is when queried."), listed_once),
    (
        ("overdraft", "A transfer of 100,000 is rejected, since the test account holds less."),
        overdraw,
    ),
    (("final rejection", "A rejected reference stays failed, and is never paid."), retry_rejected),
];

const ID_BYTES_MAX: usize = 64;
const CONCURRENT_REQUESTS: usize = 4;
/// More than the test account holds, in major units.
const OVERDRAFT_MAJOR: u64 = 100_000;

/// Runs the checks with the account `number`, and returns the transfers that were sent.
pub(super) fn run<'a>(
    rail: (&'a Subject<'a>, &'a dyn CoreBanking),
    number: Option<&str>,
    wait: Duration,
    checks: &mut Checks,
) -> Vec<Value> {
    let Some(number) = number else {
        checks.run(TRANSFERS, || Err(Miss::skipped("add --account, which moves money")));
        return Vec::new();
    };
    // Without working reads, nobody could tell what a transfer has done.
    if checks.all.iter().any(|(_, it)| matches!(it, Err(Miss::Failed(_)))) {
        checks.stop("after a failure");
    }
    let mut begun = None;
    checks.run(ACCOUNT, || {
        let (CoreAccount { id, name, step_minor, .. }, currency) = find(rail, number)?;
        let unit = parse_amount("1", currency).map_err(|it| Miss::Failed(it.to_string()))?;
        // One check sends half of it.
        let unit = match step_minor {
            1 => unit.minor(),
            step => unit.minor().max(step.saturating_mul(2)),
        };
        begun = Some((Trial::begin(rail, (id, currency), wait)?, unit));
        Ok(name)
    });
    let Some((mut trial, unit)) = begun else {
        checks.run(TRANSFERS, || Err(Miss::skipped("after a failure")));
        return Vec::new();
    };
    for (rule, step) in STEPS {
        if !checks.run(rule, || step(&mut trial, unit)) {
            checks.stop("after a failure");
        }
    }
    checks.all.push((RESTORED, trial.restore()));
    trial.summary()
}

/// Returns the test account and its currency.
fn find(
    (subject, core): (&Subject, &dyn CoreBanking),
    number: &str,
) -> Result<(CoreAccount, Currency), Miss> {
    let missing = || Miss::Failed(format!("no account {number}: check its number"));
    let it = core.account(number)?.ok_or_else(missing)?;
    require((1..=ID_BYTES_MAX).contains(&it.id.len()), || format!("the ID {:?}", it.id))?;
    require(!it.name.trim().is_empty(), || "no name".to_owned())?;
    require(it.is_active, || "an account that is not active".to_owned())?;
    let is_offered = subject.currencies(SAVINGS).contains(&it.currency.as_str());
    let currency = parse_currency(&it.currency).ok().filter(|_| is_offered);
    let currency =
        currency.ok_or_else(|| Miss::Failed(format!("the currency {:?}", it.currency)))?;
    Ok((it, currency))
}

fn require_unrejected(replies: &[Reply]) -> Result<(), Miss> {
    replies.iter().try_for_each(|it| match it {
        Ok(Submitted::Rejected(why)) => Err(Miss::Failed(format!("a rejection: {why}"))),
        _ => Ok(()),
    })
}

/// Requires that no request was rejected, and one was accepted. Concurrent others may fail.
fn require_accepted(replies: Vec<Reply>) -> Result<(), Miss> {
    require_unrejected(&replies)?;
    let best = replies.into_iter().reduce(|one, other| one.or(other));
    best.transpose()?;
    Ok(())
}

fn require_paid(
    trial: &Trial,
    (lookup, minor): (&Lookup, u64),
    record: Option<&Record>,
) -> Result<(), Miss> {
    let Some(Record { report, direction, .. }) = record.filter(|it| is_paid(it)) else {
        let remark = match record.map(|it| &it.report) {
            Some(it) if it.status == Status::Pending => "To approve it meanwhile, raise --wait.",
            Some(it) => &it.message,
            None => "",
        };
        let got = format!("the status {}. {remark}", status_name(record));
        return Err(Miss::Failed(got.trim_end().to_owned()));
    };
    require(report.amount == Some(trial.money(minor)), || match &report.amount {
        Some(it) => format!("{} minor units of {:?}, not {minor}", it.minor, it.currency),
        None => "no amount".to_owned(),
    })?;
    require(*direction == Some(lookup.direction), || match direction {
        Some(it) => format!("the direction {}", direction_name(*it)),
        None => "no direction".to_owned(),
    })?;
    require(report.payee.is_none(), || "a payee".to_owned())
}

/// Requires that a transfer ends as paid, and that `total` has then left savings.
fn require_ended(trial: &Trial, transfer: (&Lookup, u64), total: u64) -> Verdict {
    require_paid(trial, transfer, trial.outcome(transfer.0)?.as_ref())?;
    trial.require_moved(total.into())
}

fn pull(trial: &mut Trial, unit: u64) -> Verdict {
    let lookup = trial.lookup("pull", In);
    require_accepted(trial.submit(&lookup, unit, 1))?;
    require_ended(trial, (&lookup, unit), unit)
}

/// The same request must have the same effect as it had the first time.
fn repeat(trial: &mut Trial, unit: u64) -> Verdict {
    pull(trial, unit)
}

fn repeat_changed(trial: &mut Trial, unit: u64) -> Verdict {
    let lookup = trial.lookup("pull", In);
    // A smaller amount, so that a short balance cannot hide a second payment.
    let other = if unit > 1 { unit / 2 } else { 2 };
    require_unrejected(&trial.submit(&lookup, other, 1))?;
    require_ended(trial, (&lookup, unit), unit)
}

fn pay_back(trial: &mut Trial, unit: u64) -> Verdict {
    let lookup = trial.lookup("pay back", Out);
    require_accepted(trial.submit(&lookup, unit, CONCURRENT_REQUESTS))?;
    require_ended(trial, (&lookup, unit), 0)
}

fn listed_once(trial: &mut Trial, unit: u64) -> Verdict {
    let listed = trial.list()?;
    for lookup in [trial.lookup("pull", In), trial.lookup("pay back", Out)] {
        let own =
            Vec::from_iter(listed.iter().filter(|it| it.report.reference == lookup.reference));
        require(own.len() == 1, || format!("{} rows for {}", own.len(), lookup.reference))?;
        require_paid(trial, (&lookup, unit), own.first().copied())?;
    }
    Ok(String::new())
}

fn overdraw(trial: &mut Trial, unit: u64) -> Verdict {
    let lookup = trial.lookup("overdraft", In);
    let reply = trial.submit(&lookup, unit.saturating_mul(OVERDRAFT_MAJOR), 1).pop().transpose()?;
    if let Some(Submitted::Rejected(why)) = reply {
        let blames_bank = trial.adapter().is_account_problem(&why);
        require(!blames_bank, || format!("an error that takes the whole rail down: {why}"))?;
    } else {
        let record = trial.outcome(&lookup)?;
        let status = status_name(record.as_ref());
        require(status == "failed", || format!("the status {status}"))?;
    }
    trial.require_moved(0)
}

/// Sends the rejected reference with an amount that the account can pay, as if it had been topped up.
fn retry_rejected(trial: &mut Trial, unit: u64) -> Verdict {
    let lookup = trial.lookup("overdraft", In);
    trial.submit(&lookup, unit, 1);
    // A core that only replays its rejection has no record of it.
    let record = trial.adapter().query_record(&lookup)?;
    let status = status_name(record.as_ref());
    require(matches!(status, "failed" | "unknown"), || format!("the status {status}"))?;
    require(record.is_some() || !trial.core.records_refusals(), || {
        "no record: the user must be in the head office, to see commands that failed or wait".into()
    })?;
    trial.require_moved(0)
}
