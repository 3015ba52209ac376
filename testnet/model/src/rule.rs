//! The settlement rule: the bank's decision on a request, given the journal state that it read.
//!
//! Deciding writes nothing; it returns the steps of one atomic unit of work. A [`Bug`] makes it
//! decide wrongly in one specific way.

use crate::book::{Account, Book, Case, Grant, Standing, Step};
use crate::bug::Bug;
use crate::cast::{Author, Entry};

/// The random order in which unpaid double-spent entries are paid. There are at most two such
/// entries, and so only two orders.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Draw {
    /// Log order.
    Ascending,
    /// Reverse log order.
    Descending,
}

/// A request to a gateway.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Request {
    /// Submits or resubmits an entry.
    Submit(Entry),
    /// Processes the claim deadline, paying the unpaid double-spent entries in the given order.
    EndClaims(Draw),
    /// Closes the double spender's review, confirming or reversing the provisional payments, and
    /// charging the debts.
    CloseCase {
        /// Whether the review found that the payees colluded, which reverses their payments.
        denied: bool,
    },
}

/// The inputs to a gateway's decision.
#[derive(Clone, Copy, Debug)]
pub struct View<'a> {
    /// The journal state that the gateway read.
    pub book: &'a Book,
    /// Whether the claim deadline has passed by the gateway's own clock.
    pub late: bool,
    /// Bit set of the entries that this gateway received. Only an injected bug uses it.
    pub taken: u8,
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

impl View<'_> {
    /// Whether a request is rejected or would change nothing.
    pub fn refuses(&self, request: Request) -> bool {
        match request {
            Request::Submit(entry) => {
                let known = self.book.standing(entry) != Standing::Absent;
                known && self.bug != Some(Bug::ForgetsVerdicts)
            }
            Request::EndClaims(_) => {
                !self.late || Author::ALL.iter().all(|author| self.book.claims_ended(*author))
            }
            Request::CloseCase { .. } => {
                let author = Author::Equivocator;
                let held = self.book.standing_so(author, waits_for_staff);
                let is_set_aside = |debt: &Entry| self.book.outstanding(*debt) == 0;
                let is_covered = !held.is_empty() && held.iter().all(is_set_aside);
                let is_open = self.book.case(author) == Case::Open || !held.is_empty();
                !(is_open && (self.book.claims_ended(author) || is_covered))
            }
        }
    }

    /// Returns the journal changes to write atomically for a request. Empty if the request is
    /// rejected.
    pub fn decide(self, request: Request) -> Vec<Step> {
        if self.refuses(request) {
            return Vec::new();
        }
        let mut work = Work { view: self, book: self.book.clone(), steps: Vec::new() };
        match request {
            Request::Submit(entry) => work.submit(entry),
            Request::EndClaims(draw) => {
                for author in Author::ALL {
                    Grant::ALL.into_iter().for_each(|grant| work.end_claims(author, grant, draw));
                }
            }
            Request::CloseCase { denied } => work.close_case(Author::Equivocator, denied),
        }
        if !self.has(Bug::CollectsNothing) {
            Author::ALL.into_iter().for_each(|author| work.collect(author));
        }
        work.steps
    }

    fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }
}

fn waits_for_staff(standing: Standing) -> bool {
    matches!(standing, Standing::Contested | Standing::Held)
}

/// A decision in progress: its steps so far, and the journal state after them.
struct Work<'a> {
    view: View<'a>,
    book: Book,
    steps: Vec<Step>,
}

impl Work<'_> {
    fn record(&mut self, step: Step) {
        self.book.apply(step);
        self.steps.push(step);
    }

    fn post(&mut self, currency: Author, account: Account, amount: i8, entry: Option<Entry>) {
        if amount != 0 {
            self.record(Step::Post { currency, account, amount, entry });
        }
    }

    fn submit(&mut self, entry: Entry) {
        let author = entry.author();
        let ended = self.book.has_ended(author, Grant::Spending);
        let late = self.view.late || ended && !self.view.has(Bug::TrustsItsOwnClock);
        if late {
            // The unused grant is still open then, so nothing is drawn.
            self.end_claims(author, Grant::Spending, Draw::Ascending);
        }
        self.look_for_contradiction(entry, late);
        if late {
            let is_proven = self.book.case(author) != Case::None;
            let debt = if is_proven { Standing::Held } else { Standing::Owed };
            return self.record(Step::Stand(entry, debt));
        }
        let below = self.lowest(author).is_none_or(|lowest| entry.total() <= lowest);
        let left = if below { self.reserve(author) } else { self.unallocated_reserve(author) };
        if entry.amount() <= left {
            self.settle(entry);
        } else if self.book.case(author) == Case::None {
            self.record(Step::Stand(entry, Standing::Uncovered));
        } else if !(self.view.has(Bug::DrawsBeforeClaimsEnd) && self.pay_provisionally(entry)) {
            self.record(Step::Stand(entry, Standing::Contested));
        }
    }

    /// Checks a new entry for conflicts with its payer's known entries. A late entry does not move
    /// the start of the conflict, so it cannot harm timely payees.
    fn look_for_contradiction(&mut self, entry: Entry, late: bool) {
        let author = entry.author();
        let found = self.known(author).into_iter().filter(|other| other.contradicts(entry));
        let start = found.map(|other| other.terms().start.min(entry.terms().start)).min();
        let Some(start) = start else { return };
        let held = self.book.lowest(author);
        let lower = Some(start).filter(|start| !late && held.is_none_or(|held| *start < held));
        if lower.is_some() || self.book.case(author) == Case::None {
            self.record(Step::Contradicted { author, start: lower, late: self.view.late });
        }
    }

    /// Returns the payer's entries that a new one is checked against.
    fn known(&self, author: Author) -> Vec<Entry> {
        let mut known = self.book.standing_so(author, |it| it != Standing::Absent);
        if self.view.has(Bug::KeepsConflictsToItself) {
            known.retain(|entry| self.view.taken & (1 << *entry as u8) != 0);
        }
        known
    }

    /// Returns the running total at which the payer's double spend starts, if there is one.
    fn lowest(&self, author: Author) -> Option<i8> {
        if !self.view.has(Bug::KeepsConflictsToItself) {
            return self.book.lowest(author);
        }
        let known = self.known(author);
        let contradicts = |entry: &&Entry| known.iter().any(|other| other.contradicts(**entry));
        known.iter().filter(contradicts).map(|entry| entry.terms().start).min()
    }

    fn reserve(&self, author: Author) -> i8 {
        self.book.balance(author, Account::Reserve)
    }

    /// Returns the part of the reserve that is not set aside for payments preceding the double
    /// spend.
    fn unallocated_reserve(&self, author: Author) -> i8 {
        let lowest = self.lowest(author).unwrap_or_default();
        let below = author.entries().filter(|entry| entry.total() <= lowest);
        let paid: i8 = below.map(|entry| self.book.moved(entry)).sum();
        let set_aside = if self.view.has(Bug::SetsNothingAside) { 0 } else { lowest - paid };
        self.reserve(author) - set_aside
    }

    fn settle(&mut self, entry: Entry) {
        let terms = entry.terms();
        self.post(terms.author, Account::Reserve, -terms.amount, Some(entry));
        self.post(terms.author, Account::Credited(terms.payee), terms.amount, Some(entry));
        self.record(Step::Stand(entry, Standing::Settled));
    }

    /// Processes a grant's claim deadline, and releases its reserve unless a double spend was found
    /// in time. After the last one, the unpaid entries are paid in the order given by `draw`, from
    /// the reserved funds and then the bank's guarantee.
    fn end_claims(&mut self, author: Author, grant: Grant, draw: Draw) {
        if self.book.has_ended(author, grant) {
            return;
        }
        self.record(Step::ClaimsEnded(author, grant));
        let case = self.book.case(author);
        if case == Case::None || self.book.found_late(author) {
            self.release_from(author, grant.reserve());
        }
        if !self.book.claims_ended(author) {
            return;
        }
        let mut waiting = self.waiting(author);
        if draw == Draw::Descending {
            waiting.reverse();
        }
        for entry in waiting {
            let _paid = self.pay_provisionally(entry);
        }
        if case == Case::Closed || self.view.has(Bug::ReleasesUnderReview) {
            self.release(author);
        }
    }

    fn waiting(&self, author: Author) -> Vec<Entry> {
        self.book.standing_so(author, |it| it == Standing::Contested)
    }

    /// Pays an entry provisionally in full, or returns `false` if the funds do not cover it.
    fn pay_provisionally(&mut self, entry: Entry) -> bool {
        let terms = entry.terms();
        let from_reserve = terms.amount.min(self.reserve(terms.author));
        let spare = self.book.balance(terms.author, Account::Spare);
        let from_spare = (terms.amount - from_reserve).min(spare);
        let from_guarantee = terms.amount - from_reserve - from_spare;
        let used = if self.view.has(Bug::GuaranteesEachPayment) {
            0
        } else {
            -self.book.balance(terms.author, Account::Receivable)
        };
        if from_guarantee > terms.author.guarantee() - used {
            return false;
        }
        self.move_provisionally(entry, [from_reserve, from_spare, from_guarantee]);
        self.record(Step::Stand(entry, Standing::Provisional { from_spare, from_guarantee }));
        true
    }

    /// Credits the payee's pending account with `parts`: the amounts from the grant's reserve, the
    /// unused grant's reserve and the bank's guarantee. Negative amounts reverse a payment.
    fn move_provisionally(&mut self, entry: Entry, parts: [i8; 3]) {
        let terms = entry.terms();
        let from = [Account::Reserve, Account::Spare, Account::Receivable];
        for (account, part) in from.into_iter().zip(parts) {
            self.post(terms.author, account, -part, Some(entry));
        }
        let pending = Account::Pending(terms.payee);
        self.post(terms.author, pending, parts.into_iter().sum(), Some(entry));
    }

    /// Closes a double-spend review. Reverses provisional payments if `denied`, pays unpaid entries
    /// from the remaining funds, and charges the rest to the payer. The reserves stay until claims
    /// have ended.
    fn close_case(&mut self, author: Author, denied: bool) {
        let provisional = |it| matches!(it, Standing::Provisional { .. });
        for entry in self.book.standing_so(author, provisional) {
            if let Standing::Provisional { from_spare, from_guarantee } = self.book.standing(entry)
                && denied
            {
                let from_reserve = entry.amount() - from_spare - from_guarantee;
                let parts = [from_reserve, from_spare, from_guarantee];
                self.move_provisionally(entry, parts.map(|part| -part));
                self.record(Step::Stand(entry, Standing::Uncovered));
            }
        }
        if !self.view.has(Bug::LeavesWhoWaits) {
            // At most one entry is still unpaid, because the other was paid at the claim deadline.
            for entry in self.waiting(author) {
                let _paid = self.pay_provisionally(entry);
            }
            for entry in self.book.standing_so(author, waits_for_staff) {
                self.record(Step::Stand(entry, Standing::Owed));
            }
        }
        for entry in self.book.standing_so(author, provisional) {
            let terms = entry.terms();
            self.post(author, Account::Pending(terms.payee), -terms.amount, Some(entry));
            self.post(author, Account::Credited(terms.payee), terms.amount, Some(entry));
            self.record(Step::Stand(entry, Standing::Settled));
        }
        if self.book.claims_ended(author) {
            self.release(author);
        }
        self.record(Step::CaseClosed(author));
    }

    /// Takes what a payer owes from its account: debts first, oldest first, and then the bank's
    /// claim. The money for a debt that staff have not charged is only set aside.
    fn collect(&mut self, author: Author) {
        for entry in self.book.debts(author) {
            let payee = entry.terms().payee;
            let taken = self.book.balance(author, Account::Payer).min(self.book.outstanding(entry));
            self.post(author, Account::Payer, -taken, Some(entry));
            self.post(author, Account::SetAside(payee), taken, Some(entry));
            if self.book.standing(entry) == Standing::Owed {
                let set_aside = self.book.charged(entry) - self.book.moved(entry);
                self.post(author, Account::SetAside(payee), -set_aside, Some(entry));
                self.post(author, Account::Credited(payee), set_aside, Some(entry));
                if self.book.outstanding(entry) == 0 {
                    self.record(Step::Stand(entry, Standing::Settled));
                }
            }
        }
        let taken =
            self.book.balance(author, Account::Payer).min(self.book.guarantee_claim(author));
        self.post(author, Account::Payer, -taken, None);
        self.post(author, Account::Receivable, taken, None);
    }

    fn release(&mut self, author: Author) {
        self.release_from(author, Account::Reserve);
        self.release_from(author, Account::Spare);
    }

    fn release_from(&mut self, author: Author, account: Account) {
        let rest = self.book.balance(author, account);
        self.post(author, account, -rest, None);
        self.post(author, Account::Payer, rest, None);
    }
}
