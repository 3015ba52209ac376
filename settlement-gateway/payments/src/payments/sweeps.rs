//! Sweep execution: a background task on every gateway evaluates sweep rules
//! ([`hundi_gateway_types::dto::sweep_rules`]) against current balances and posts the resulting transfers.
//!
//! Sweeps are idempotent. A transfer is posted only if the balance it was computed from is
//! unchanged, and its reference is derived from the rule and the last journal event read. Gateways
//! can therefore race or crash safely.

mod candidates;

use candidates::Candidates;
use futures::{StreamExt, stream};
use hundi_gateway_runtime::bank::follower::Follower;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::Job;
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::posting::lookup::SWEEP_PREFIXES;
use hundi_gateway_storage::db::sweep_rules::Rule;
use hundi_gateway_storage::db::{holders, notes};
use hundi_gateway_types::dto::sweep_rules::SweepTrigger;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::input::{Operation, OperationKind};
use hundi_ledger::money::{Amount, Currency};
use hundi_service::money::parse_currency;
use std::time::Duration;

/// Minimum and maximum delay between sweep passes, chosen so that money moves within a minute.
const PAUSE: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(30);
/// The delay between sweep passes is this multiple of the last pass's duration, so that evaluating
/// many rules cannot starve other work.
const PAUSE_FACTOR: u32 = 20;
/// Maximum number of sweep transfers posted concurrently.
const CONCURRENCY: usize = 64;

/// Derives a sweep's idempotency reference from its rule and the journal event at which balances
/// were read.
fn reference(rule: &Rule, event: u64) -> [u8; 16] {
    let mut hasher = blake3::Hasher::new_derive_key("hundi 2026 rule between own accounts");
    hasher.update(rule.account.as_bytes()).update(rule.other.as_bytes());
    let hash = hasher.update(&event.to_le_bytes()).finalize();
    let begin = SWEEP_PREFIXES.iter().find(|(when, _)| *when == rule.when);
    let begin = begin.map_or([0; 8], |(_, begin)| *begin);
    std::array::from_fn(|at| if at < 8 { begin[at] } else { hash.as_bytes()[at] })
}

/// A conflict among a customer's sweep rules that would move the same money for ever.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RuleCycle {
    /// The account's minimum balance exceeds its maximum, so every top-up would be swept out again.
    CrossedLimits,
    /// Following the rules from one account to the next leads back to this one.
    Loop,
}

/// Checks whether the sweep rule `new` would move money in a circle with the customer's other
/// `rules`, which must exclude any rule that `new` replaces.
///
/// Without a cycle, sweeps always end: money above an account's maximum never comes back to it, and
/// an account below its minimum draws only the shortfall.
pub(crate) fn find_cycle(rules: &[Rule], new: &Rule) -> Option<RuleCycle> {
    let of = |account: &str, when| rules.iter().find(|it| it.account == account && it.when == when);
    let crosses = |rule: &Rule| match new.when {
        SweepTrigger::Above => rule.limit_minor > new.limit_minor,
        SweepTrigger::Below => rule.limit_minor < new.limit_minor,
    };
    let opposite =
        if new.when == SweepTrigger::Above { SweepTrigger::Below } else { SweepTrigger::Above };
    if of(&new.account, opposite).is_some_and(crosses) {
        return Some(RuleCycle::CrossedLimits);
    }
    let mut at = Some(new);
    for _ in 0..=rules.len() {
        let next = &at?.other;
        if *next == new.account {
            return Some(RuleCycle::Loop);
        }
        at = of(next, new.when);
    }
    None
}

/// Returns the source, destination and amount of the transfer that a rule requires, if any. `held`
/// gives an account's balance.
fn due(rule: &Rule, held: impl Fn(&str) -> u64) -> Option<(&str, &str, u64)> {
    let (account, other, own) = (&*rule.account, &*rule.other, held(&rule.account));
    let (from, to, minor) = match rule.when {
        SweepTrigger::Above => (account, other, own.saturating_sub(rule.limit_minor)),
        SweepTrigger::Below => {
            (other, account, rule.limit_minor.saturating_sub(own).min(held(other)))
        }
    };
    (minor > 0).then_some((from, to, minor))
}

/// Executes due sweeps.
pub fn job() -> Job {
    let start = |_: &_| Follower::<Candidates>::default();
    Job::with_state("sweeps", PAUSE, start, |app, follower| {
        Box::pin(run_pass(app, follower.resume(&app.monitor).get_or_insert_default()))
    })
    .resting(PAUSE_FACTOR, PAUSE..=PAUSE_MAX)
}

async fn run_pass(app: &Service, candidates: &mut Candidates) -> Result<(), Problem> {
    let rules = candidates.read(app).await?;
    if rules.is_empty() {
        return Ok(());
    }
    let moves = app.bank.ask(move |bank| {
        let input = |rule: &Rule| {
            let currency = parse_currency(&rule.currency).ok()?;
            let balance = |account| bank.books().balance(Account::Customer(account), currency);
            let held = |account: &str| {
                account.parse().ok().and_then(|it| u64::try_from(balance(it)).ok()).unwrap_or(0)
            };
            transfer(rule, currency, bank.events(), held)
        };
        let moves = rules.into_iter().filter_map(|(holder, rule)| Some((holder, input(&rule)?)));
        moves.collect::<Vec<_>>()
    });
    let moves = moves.await?;
    // Queue these customers' rules for the next pass too. A rejected sweep changes no balance, so
    // it would not otherwise be retried promptly.
    moves.iter().for_each(|(holder, _)| app.state.dirty_rules.mark(*holder));
    if moves.is_empty() {
        return Ok(());
    }
    // Sweep only between open accounts that still belong to the same customer.
    let allowed = app.with_db(move |db| {
        let mut allowed = Vec::with_capacity(moves.len());
        for (holder, (ends, input)) in moves {
            let held = holders::accounts_of(db, &holder)?;
            let is_allowed =
                ends.iter().all(|end| held.contains(end)) && notes::closed(db, &ends[0])?.is_none();
            allowed.extend(is_allowed.then_some(input));
        }
        Ok(allowed)
    });
    let carry_out = |sweep: Instruction| async move {
        if let Err(problem) = sweep.post(app).await.and_then(|posted| Ok(posted?)) {
            // The next pass retries the sweep.
            tracing::debug!(?problem, "sweep failed; will retry");
        }
    };
    stream::iter(allowed.await?).for_each_concurrent(CONCURRENCY, carry_out).await;
    Ok(())
}

/// Builds the instruction for a rule that is due, with its source and destination accounts.
fn transfer(
    rule: &Rule,
    currency: Currency,
    event: u64,
    held: impl Fn(&str) -> u64,
) -> Option<([CustomerId; 2], Instruction)> {
    let (from, to, minor) = due(rule, &held)?;
    let (from, to) = (from.parse().ok()?, to.parse().ok()?);
    let operation = Operation {
        kind: OperationKind::Transfer { from, to },
        currency,
        amount: Amount::new(minor).ok()?,
        reference: reference(rule, event),
    };
    let account = rule.account.parse().ok()?;
    let holds = Amount::new(held(&rule.account)).ok()?;
    Some(([from, to], Instruction::sweep(operation, [from, to], (account, holds))))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    fn rule(account: &str, when: SweepTrigger, limit_minor: u64, other: &str) -> Rule {
        let (account, other) = (account.to_owned(), other.to_owned());
        Rule { account, when, currency: "INR".to_owned(), limit_minor, other }
    }

    #[test]
    fn circular_sweep_rules_are_detected() {
        let above = |account, limit, other| rule(account, SweepTrigger::Above, limit, other);
        let below = |account, limit, other| rule(account, SweepTrigger::Below, limit, other);
        for (held, new, found) in [
            (above("a", 100, "b"), below("a", 101, "b"), Some(RuleCycle::CrossedLimits)),
            (below("a", 101, "c"), above("a", 100, "b"), Some(RuleCycle::CrossedLimits)),
            (above("a", 100, "b"), below("a", 100, "b"), None),
            (above("a", 100, "b"), above("b", 900, "a"), Some(RuleCycle::Loop)),
            (below("a", 100, "b"), below("b", 9, "a"), Some(RuleCycle::Loop)),
            // No cycle: both rules move money from `a` to `b`.
            (above("a", 100, "b"), below("b", 900, "a"), None),
        ] {
            assert_eq!(find_cycle(std::slice::from_ref(&held), &new), found, "{held:?} {new:?}");
        }
        let chain = [above("a", 1, "b"), above("b", 1, "c")];
        assert_eq!(find_cycle(&chain, &above("c", 1, "a")), Some(RuleCycle::Loop));
        assert_eq!(find_cycle(&chain, &above("c", 1, "d")), None);
    }

    #[test]
    fn random_acyclic_sweep_rules_eventually_stop_moving_money() {
        let names = ["a", "b", "c", "d"];
        let mut rng = hundi_seeded::SeededRng::new(7);
        let mut next = |bound| rng.below(bound);
        let mut accepted = 0;
        for _ in 0..2_000 {
            let mut rules: Vec<Rule> = Vec::new();
            for _ in 0..8 {
                let when = if next(2) == 0 { SweepTrigger::Above } else { SweepTrigger::Below };
                let (account, other) = (next(4) as usize, next(4) as usize);
                let new = rule(names[account], when, next(100), names[other]);
                let is_new = !rules.iter().any(|it| it.account == new.account && it.when == when);
                if is_new && account != other && find_cycle(&rules, &new).is_none() {
                    rules.push(new);
                }
            }
            accepted += rules.len();
            let mut held: BTreeMap<&str, u64> = names.map(|name| (name, next(200))).into();
            let mut moves = 0;
            while let Some((from, to, minor)) =
                rules.iter().find_map(|rule| due(rule, |account| held[account]))
            {
                *held.get_mut(from).unwrap() -= minor;
                *held.get_mut(to).unwrap() += minor;
                moves += 1;
                assert!(moves < 1_000, "{rules:?} {held:?}");
            }
        }
        assert!(accepted > 6_000, "{accepted}");
    }
}
