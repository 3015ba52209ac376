//! Checks that every invariant of the settlement model has a counterexample under some injected
//! bug, which shows that none is vacuous.

use hundi_model::bug::Bug;
use hundi_model::properties::{self, laws};
use hundi_model::world::Bank;
use stateright::{Checker, HasDiscoveries, Model};
use std::collections::BTreeSet;

/// Each bug, with an invariant that it violates.
const BREAKS: [(Bug, &str); 15] = [
    (Bug::WritesWhatWasOvertaken, properties::SOLVENCY),
    (Bug::WritesWhatWasOvertaken, properties::EXACTLY_ONCE),
    (Bug::WritesWhatWasOvertaken, properties::COVERED),
    (Bug::KeepsConflictsToItself, properties::OWED_IS_PAID),
    (Bug::ForgetsVerdicts, properties::EXACTLY_ONCE),
    (Bug::ForgetsVerdicts, properties::STANDS),
    (Bug::DrawsBeforeClaimsEnd, properties::DRAWN_LATE),
    (Bug::GuaranteesEachPayment, properties::SOLVENCY),
    (Bug::SetsNothingAside, properties::OWED_IS_PAID),
    (Bug::TearsUnits, properties::CONSERVATION),
    (Bug::AnswersFirst, properties::DURABLE_FIRST),
    (Bug::ReleasesUnderReview, properties::NOTHING_RETURNS),
    (Bug::LeavesWhoWaits, properties::ALL_DECIDED),
    (Bug::TrustsItsOwnClock, properties::OWED_IS_PAID),
    (Bug::CollectsNothing, properties::COLLECTED),
];

#[test]
#[ignore = "long: the model with each bug"]
fn model_checker_finds_counterexample_for_every_injected_bug() {
    for (bug, law) in BREAKS {
        let wanted = HasDiscoveries::AllOf(BTreeSet::from([law]));
        let checker = Bank { bug: Some(bug) }.checker().finish_when(wanted).spawn_bfs().join();
        let run = checker.assert_any_discovery(law).into_actions();
        println!("{bug:?} breaks \"{law}\" ({} states):", checker.unique_state_count());
        for (gateway, happening) in run {
            println!("    gateway {gateway} {happening:?}");
        }
    }
}

#[test]
fn counterexample_table_covers_every_bug_and_invariant() {
    let bugs: BTreeSet<Bug> = BREAKS.iter().map(|(bug, _)| *bug).collect();
    assert_eq!(bugs, BTreeSet::from(Bug::ALL));
    let broken: BTreeSet<&str> = BREAKS.iter().map(|(_, law)| *law).collect();
    let all: BTreeSet<&str> = laws().iter().map(|law| law.name).collect();
    assert_eq!(broken, all);
}
