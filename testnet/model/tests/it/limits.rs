//! Exhaustive checks of the renewal, market, escrow and village models, with a counterexample for
//! every injected bug.

use hundi_model::advance::{self, Advance};
use hundi_model::cover::{self, Cover};
use hundi_model::holds;
use hundi_model::holds::format2::{self, JournalHolds};
use hundi_model::limits::{self, Limits};
use hundi_model::market::{self, Market};
use hundi_model::villages::{self, Villages};
use stateright::{Checker, HasDiscoveries, Model};
use std::collections::BTreeSet;
use std::fmt::Debug;
use std::hash::Hash;

fn assert_all_properties<M>(model: M)
where
    M: Model + Send + Sync + 'static,
    M::State: Hash + Debug + Clone + PartialEq + Send + Sync,
    M::Action: Debug + Clone + PartialEq,
{
    let checker = model.checker().spawn_bfs().join();
    println!("{} states", checker.unique_state_count());
    checker.assert_properties();
}

fn assert_violates<M>(model: M, law: &'static str)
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
fn offline_limit_renewal_invariants_hold_in_every_state() {
    assert_all_properties(Limits::default());
}

#[test]
fn model_checker_catches_every_injected_limit_renewal_bug() {
    assert_violates(Limits { bug: Some(limits::Bug::EndsEarly) }, limits::COVERED);
    assert_violates(Limits { bug: Some(limits::Bug::WritesWhatWasOvertaken) }, limits::BOUNDED);
    assert_violates(Limits { bug: Some(limits::Bug::NeverEnds) }, limits::GOES_ON);
}

#[test]
#[ignore = "long: weeks of renewals"]
fn renewing_grants_never_lets_offline_payee_accept_above_payers_limit() {
    assert_all_properties(Market::default());
    for bug in
        [market::Bug::HidesTheEnd, market::Bug::ForgetsWhatItHolds, market::Bug::TakesOldNews]
    {
        assert_violates(Market { bug: Some(bug) }, market::ONE_LIMIT);
    }
}

#[test]
#[ignore = "long: every reachable state"]
fn money_in_escrow_is_paid_out_or_returned_exactly_once() {
    assert_all_properties(JournalHolds::default());
    for (bug, law) in [
        (format2::Bug::SumOfAttempt, holds::ONCE),
        (format2::Bug::AdoptsTwice, holds::STANDS),
        (format2::Bug::ChecksOutsideJournal, format2::CONSISTENT),
        (format2::Bug::EscrowTakesTransfers, format2::CONSISTENT),
        (format2::Bug::IgnoresPostings, format2::CONSISTENT),
        (format2::Bug::NeverExpires, format2::COMPLETES),
        (format2::Bug::ExpiresWithoutTerms, holds::FROZEN),
    ] {
        assert_violates(JournalHolds { bug: Some(bug) }, law);
    }
}

#[test]
#[ignore = "long: every reachable state"]
fn local_replicas_converge_and_freezes_reach_all_nodes() {
    assert_all_properties(Villages::default());
    for (bug, law) in [
        (villages::Bug::ReconcilesGuests, villages::EXPIRES),
        (villages::Bug::IgnoresGuestEntries, villages::CONVERGES),
        (villages::Bug::ForwardsOthers, villages::BOUNDED),
        (villages::Bug::PayerOptsOut, villages::CARRIED),
        (villages::Bug::LocalAlerts, villages::ALERTS),
    ] {
        assert_violates(Villages::with(bug), law);
    }
}

#[test]
#[ignore = "long: every reachable state"]
fn guaranteed_sales_are_paid_once_within_the_worst_case() {
    assert_all_properties(Cover::default());
    for (bug, law) in [
        (cover::Bug::PaysRepeats, cover::ONCE),
        (cover::Bug::RenewalRefills, cover::BOUNDED),
        (cover::Bug::HeldMoneyRefills, cover::BOUNDED),
        (cover::Bug::FreesUnanswered, cover::PAID),
        (cover::Bug::DenialIsFinal, cover::PAID),
        (cover::Bug::RebuildForgetsPayouts, cover::ONCE),
    ] {
        assert_violates(Cover { bug: Some(bug) }, law);
    }
}

#[test]
#[ignore = "long: every reachable state"]
fn takings_circulate_without_honest_loss_within_the_worst_case() {
    assert_all_properties(Advance::default());
}

#[test]
fn model_checker_catches_every_injected_advance_bug() {
    for (bug, law) in [
        (advance::Bug::LendsUnbooked, advance::CONSERVED),
        (advance::Bug::RenewalRefills, advance::BOUNDED),
        (advance::Bug::ReportsOnlyCeilings, advance::BOUNDED),
        (advance::Bug::StatesLoanAsOwn, advance::NO_LOSS),
        (advance::Bug::CountsNamedSales, advance::NO_LOSS),
        (advance::Bug::CountsUnguaranteed, advance::NO_LOSS),
    ] {
        assert_violates(Advance { bug: Some(bug) }, law);
    }
}
