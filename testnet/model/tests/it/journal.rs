//! Differential test: sends every request to both the model and the real journal, in every
//! reachable journal state, and compares the results.
//!
//! Only the model has gateways. Stale writes are rejected, so their decisions are serialised, and
//! it is enough to compare sequential decisions. The clock moves both forwards and backwards, as it
//! would with two gateways.

use crate::real::Stage;
use hundi_journal::bank::Bank;
use hundi_journal::input::Input;
use hundi_journal::output::Verdict;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_model::book::{Account, Book, Case, Grant, Standing};
use hundi_model::bug::Bug;
use hundi_model::cast::{Author, Entry};
use hundi_model::rule::{Draw, Request, View};
use hundi_model::world::requests;
use std::collections::HashSet;

/// Number of times to repeat, with different entropy, a request whose result depends on the random
/// payout order.
const DRAWS: u8 = 8;

/// The journal state that is compared between the model and the real bank.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Snapshot {
    entries: Vec<(Standing, i8)>,
    balances: Vec<i8>,
    cases: Vec<(Case, Option<i8>)>,
    grants: Vec<([bool; 2], i8)>,
}

fn model_snapshot(book: &Book) -> Snapshot {
    let grants = |author: Author| {
        let paid = book.standing_so(author, |it| !it.is_debt()).into_iter();
        (Grant::ALL.map(|it| book.has_ended(author, it)), paid.map(|it| book.moved(it)).sum())
    };
    let standing = |entry| match book.standing(entry) {
        Standing::Provisional { from_guarantee, .. } => {
            Standing::Provisional { from_spare: 0, from_guarantee }
        }
        other => other,
    };
    Snapshot {
        entries: Entry::ALL.map(|entry| (standing(entry), book.moved(entry))).to_vec(),
        balances: accounts().map(|(currency, account)| book.balance(currency, account)).collect(),
        cases: Author::ALL.map(|author| (book.case(author), book.lowest(author))).to_vec(),
        grants: Author::ALL.map(grants).to_vec(),
    }
}

fn journal_snapshot(stage: &Stage, bank: &Bank) -> Snapshot {
    let entry = |entry| (stage.standing(bank, entry), stage.moved(bank, entry));
    Snapshot {
        entries: Entry::ALL.map(entry).to_vec(),
        balances: accounts().map(|(of, account)| stage.balance(bank, of, account)).collect(),
        cases: Author::ALL.map(|author| stage.case(bank, author)).to_vec(),
        grants: Author::ALL.map(|author| stage.grants(bank, author)).to_vec(),
    }
}

fn accounts() -> impl Iterator<Item = (Author, Account)> {
    Author::ALL.into_iter().flat_map(|author| Account::ALL.map(|account| (author, account)))
}

/// Statistics of a state space traversal.
#[derive(Debug, Default)]
struct WalkStatistics {
    books: usize,
    decisions: u32,
    draws: u32,
}

/// A traversal of the state space that sends the same requests to the model and the real bank.
struct Walk {
    stage: Stage,
    bug: Option<Bug>,
}

impl Walk {
    /// Explores every journal state reachable from the initial one. Fails at the first difference.
    fn explore(&self) -> Result<WalkStatistics, String> {
        let mut walked = WalkStatistics::default();
        let mut known = HashSet::from([Book::funded()]);
        let mut next = vec![(Book::funded(), self.stage.bank())];
        while let Some((book, bank)) = next.pop() {
            for (request, late) in requests().flat_map(|it| [(it, false), (it, true)]) {
                let orders = self.model_after(&book, late, request);
                walked.decisions += 1;
                walked.draws += u32::from(orders.len() > 1);
                for (after, bank) in self.compare(&book, &bank, late, request, &orders)? {
                    if known.insert(after.clone()) {
                        next.push((after, bank));
                    }
                }
            }
        }
        walked.books = known.len();
        Ok(walked)
    }

    /// Returns the model's resulting states for a request, one per distinct payout order.
    fn model_after(&self, book: &Book, late: bool, request: Request) -> Vec<Book> {
        let view = View { book, late, taken: 0, bug: self.bug };
        let orders = match request {
            Request::EndClaims(_) => [Draw::Ascending, Draw::Descending].map(Request::EndClaims),
            other => [other, other],
        };
        let mut after = orders
            .map(|request| {
                let mut after = book.clone();
                view.decide(request).into_iter().for_each(|step| after.apply(step));
                after
            })
            .to_vec();
        after.dedup();
        after
    }

    /// Runs a request on the real bank, repeating it to cover every payout order. Pairs each
    /// expected model state with a matching bank.
    fn compare(
        &self,
        book: &Book,
        bank: &Bank,
        late: bool,
        request: Request,
        expected: &[Book],
    ) -> Result<Vec<(Book, Bank)>, String> {
        let mut agreed: Vec<(Book, Bank)> = Vec::new();
        for entropy in 0..if expected.len() > 1 { DRAWS } else { 1 } {
            let mut bank = bank.clone();
            self.ask(book, &mut bank, late, entropy, request, &expected[0])?;
            let seen = journal_snapshot(&self.stage, &bank);
            let after = expected.iter().find(|after| model_snapshot(after) == seen);
            let after = after.ok_or_else(|| {
                format!("{request:?}, late: {late}, in {book:?}: {seen:?}, expected {expected:?}")
            })?;
            if agreed.iter().all(|(known, _)| known != after) {
                agreed.push((after.clone(), bank));
            }
        }
        if agreed.len() < expected.len() {
            return Err(format!("{request:?} in {book:?}: an order is never drawn"));
        }
        Ok(agreed)
    }

    /// Sends a request to the real bank, and checks its response against the model.
    fn ask(
        &self,
        book: &Book,
        bank: &mut Bank,
        late: bool,
        entropy: u8,
        request: Request,
        expected: &Book,
    ) -> Result<(), String> {
        let input = self.input(book, request);
        let answer = self.stage.handle(bank, late, entropy, input);
        let view = View { book, late, taken: 0, bug: self.bug };
        let agrees = match (request, &answer) {
            (Request::Submit(entry), Ok(outputs)) => {
                let repeated = book.standing(entry) != Standing::Absent;
                // A retry writes nothing.
                repeated == outputs.events.is_empty()
                    && matches!(&outputs.verdicts[..], [Verdict::Decided { outcome, duplicate, .. }]
                        if outcome_of(expected.standing(entry)) == Some(*outcome)
                            && *duplicate == repeated)
            }
            (Request::Submit(_), Err(_)) => false,
            (Request::EndClaims(_), answer) => answer.is_ok(),
            (Request::CloseCase { .. }, answer) => view.refuses(request) == answer.is_err(),
        };
        let different = || format!("{request:?}, late: {late}, in {book:?}: {answer:?}");
        if agrees { Ok(()) } else { Err(different()) }
    }

    fn input(&self, book: &Book, request: Request) -> Input {
        match request {
            Request::Submit(entry) => Input::Submit { items: vec![self.stage.item(entry)] },
            Request::EndClaims(_) => Input::Tick,
            Request::CloseCase { denied } => {
                let author = Author::Equivocator;
                let provisional = |it| denied && matches!(it, Standing::Provisional { .. });
                let entries = author.entries().filter(|entry| provisional(book.standing(*entry)));
                let denied = entries.map(|entry| self.stage.id(entry)).collect();
                Input::CloseCase { author: self.stage.key(author), denied }
            }
        }
    }
}

fn outcome_of(standing: Standing) -> Option<Outcome> {
    match standing {
        Standing::Absent => None,
        Standing::Settled => Some(Outcome::Settled),
        Standing::Contested | Standing::Held | Standing::Owed | Standing::Provisional { .. } => {
            Some(Outcome::Contested)
        }
        Standing::Uncovered => Some(Outcome::RejectedUncovered),
    }
}

#[test]
#[ignore = "long: explores every state"]
fn real_journal_matches_model_in_every_state() {
    let walked = Walk { stage: Stage::new(), bug: None }.explore().unwrap();
    println!("{walked:?}");
    assert!(walked.draws > 0, "the order drawn has decided who is paid");
}

/// Covers the bugs in a single gateway's decisions. The other bugs affect only how decisions are
/// written.
#[test]
#[ignore = "long: many books"]
fn comparison_with_real_journal_detects_bugs_injected_into_model() {
    for bug in [
        Bug::ForgetsVerdicts,
        Bug::DrawsBeforeClaimsEnd,
        Bug::GuaranteesEachPayment,
        Bug::SetsNothingAside,
        Bug::ReleasesUnderReview,
        Bug::LeavesWhoWaits,
        Bug::TrustsItsOwnClock,
        Bug::CollectsNothing,
    ] {
        let walked = Walk { stage: Stage::new(), bug: Some(bug) }.explore();
        assert!(walked.is_err(), "{bug:?} makes no difference");
    }
}
