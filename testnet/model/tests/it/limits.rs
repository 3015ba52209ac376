//! Exhaustive checks of the renewal, market, escrow and village models, with a counterexample for
//! every injected bug.

use hundi_model::holds::format2::{self, JournalHolds};
use hundi_model::holds::{self, Holds};
use hundi_model::limits::{self, Limits};
use hundi_model::market::{self, Market};
use hundi_model::villages::{self, Villages};
use stateright::{Checker, HasDiscoveries, Model};
use std::collections::BTreeSet;
use std::fmt::Debug;
use std::hash::Hash;

fn holds<M>(model: M)
where
    M: Model + Send + Sync + 'static,
    M::State: Hash + Debug + Clone + PartialEq + Send + Sync,
    M::Action: Debug + Clone + PartialEq,
{
    let checker = model.checker().spawn_bfs().join();
    println!("{} states", checker.unique_state_count());
    checker.assert_properties();
}

fn breaks<M>(model: M, law: &'static str)
where
    M: Model + Send + Sync + 'static,
    M::State: Hash + Debug + Clone + PartialEq + Send + Sync,
    M::Action: Debug + Clone + PartialEq,
{
    let wanted = HasDiscoveries::AllOf(BTreeSet::from([law]));
    let checker = model.checker().finish_when(wanted).spawn_bfs().join();
    let run = checker.assert_any_discovery(law).into_actions();
    println!("breaks \"{law}\": {run:?}");
}

#[test]
#[ignore = "long: every reachable state"]
fn a_limit_goes_on_in_every_state() {
    holds(Limits::default());
}

#[test]
fn every_bug_in_renewals_breaks_its_law() {
    breaks(Limits { bug: Some(limits::Bug::EndsEarly) }, limits::COVERED);
    breaks(Limits { bug: Some(limits::Bug::WritesWhatWasOvertaken) }, limits::BOUNDED);
    breaks(Limits { bug: Some(limits::Bug::NeverEnds) }, limits::GOES_ON);
}

#[test]
#[ignore = "long: weeks of renewals"]
fn renewed_daily_then_a_market_that_heard_nothing() {
    holds(Market::default());
    for bug in
        [market::Bug::HidesTheEnd, market::Bug::ForgetsWhatItHolds, market::Bug::TakesOldNews]
    {
        breaks(Market { bug: Some(bug) }, market::ONE_LIMIT);
    }
}

#[test]
#[ignore = "long: every reachable state"]
fn held_shares_are_passed_on_or_returned_once_in_every_state() {
    holds(Holds::default());
    for (bug, law) in [
        (holds::Bug::OnePotForAll, holds::WHOLE),
        (holds::Bug::SumOfAttempt, holds::ONCE),
        (holds::Bug::TermsFirst, holds::STANDS),
        (holds::Bug::NeverExpires, holds::EMPTIED),
        (holds::Bug::ReturnsWithoutTerms, holds::FROZEN),
    ] {
        breaks(Holds { bug: Some(bug) }, law);
    }
}

#[test]
#[ignore = "long: every reachable state"]
fn holds_in_the_journal_keep_their_laws_through_any_upgrade() {
    holds(JournalHolds::default());
    for (bug, law) in [
        (format2::Bug::SumOfAttempt, holds::ONCE),
        (format2::Bug::AdoptsTwice, holds::STANDS),
        (format2::Bug::ChecksOutsideJournal, format2::CONSISTENT),
        (format2::Bug::EscrowTakesTransfers, format2::CONSISTENT),
        (format2::Bug::IgnoresPostings, format2::CONSISTENT),
        (format2::Bug::NeverExpires, format2::COMPLETES),
        (format2::Bug::ExpiresWithoutTerms, holds::FROZEN),
    ] {
        breaks(JournalHolds { bug: Some(bug) }, law);
    }
}

#[test]
#[ignore = "long: every reachable state"]
fn villages_converge_and_alerts_cross_in_every_state() {
    holds(Villages::default());
    for (bug, law) in [
        (villages::Bug::ReconcilesGuests, villages::EXPIRES),
        (villages::Bug::IgnoresGuestEntries, villages::CONVERGES),
        (villages::Bug::ForwardsOthers, villages::BOUNDED),
        (villages::Bug::PayerOptsOut, villages::CARRIED),
        (villages::Bug::LocalAlerts, villages::ALERTS),
    ] {
        breaks(Villages::with(bug), law);
    }
}
