//! Replays the items that reached a bank to work out how it should have decided each log entry.
//! Follows the specification's "Checkpoint", "Contradictions", "Receipt" and "The loss rule"
//! sections.
//!
//! Arrivals are processed in the order in which the bank persisted them, and each entry gets an
//! [`Expectation`]. Where the specification allows a choice, that is [`Expectation::Unspecified`]
//! and the bank's decision is accepted. Running totals use the amounts actually paid, so one wrong
//! decision is reported only once. [`crate::rules::guarantee`] checks payments made after the claim
//! deadline.

mod receipts;
mod refunds;

use crate::books::{Books, Paid};
use crate::contradiction::contradict;
use crate::decoded::DecodedFacts;
use crate::decrypt::Decryptor;
use crate::facts::{Answer, Arrival, BankFacts};
use crate::records::{Author, CLOSE, Entry, Grant, Header, PAYMENT, REFUND, Record, SignedHeader};
use crate::sealing::{Closed, Plaintext};
pub(crate) use receipts::{Receipts, ReceivedVerdict};
use std::collections::{BTreeMap, BTreeSet};

/// The outcome that the specification requires for a log entry when the bank decides it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Expectation {
    /// The entry must be paid in full from the payer's reserved funds.
    Paid,
    /// The entry came after its claim deadline or contradicts a lost one, and is its payer's debt.
    Owed,
    /// The entry must never be paid, for the given reason.
    Unpaid(&'static str),
    /// The entry must not be paid before the deadline for claims, for example because too little of
    /// the payer's reserved funds remains.
    Contested,
    /// The specification allows the bank to pay or not.
    Unspecified,
}

/// A log entry that reached the bank, with its expected outcome.
#[derive(Clone, Debug)]
pub(crate) struct Decision<'a> {
    pub(crate) entry: &'a Entry,
    pub(crate) arrival: &'a Arrival,
    pub(crate) grant: Option<&'a Grant>,
    pub(crate) plaintext: Option<Plaintext>,
    pub(crate) due: Expectation,
}

impl Decision<'_> {
    /// Returns the payee, if the entry's body was decrypted and has one.
    pub(crate) fn payee(&self) -> Option<Author> {
        self.plaintext.as_ref()?.payee()
    }

    /// Returns the amount of a refund that is paid from its author's account balance instead of a
    /// grant.
    pub(crate) fn refund_from_balance(&self) -> Option<u64> {
        match (&self.plaintext, self.entry.header.amount) {
            (Some(Plaintext::Refund { sum, .. }), 0) => Some(*sum),
            _ => None,
        }
    }

    /// Returns whether the entry arrived at or after its grant's claim deadline.
    pub(crate) fn is_late(&self) -> bool {
        self.grant.is_some_and(|grant| self.arrival.clock_s >= grant.claim_until)
    }

    /// Returns the most that the bank may pay for this entry.
    pub(crate) fn payable_max(&self) -> u64 {
        self.refund_from_balance().unwrap_or(self.entry.header.amount)
    }

    /// Returns the highest amount that the journal has ever shown as paid for this entry.
    pub(crate) fn moved(&self, books: &Books) -> i128 {
        let paid = books.paid(&self.entry.id);
        // Only a refund is paid from an account balance. For other entries, a debit of a customer
        // account is a reversal.
        paid.peak + self.refund_from_balance().map_or(0, |_| paid.balance)
    }
}

/// A double spend under one grant.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Case {
    /// Lowest running total at which one of the contradicting entries starts. Spending below it is
    /// undisputed.
    pub(crate) lowest: u64,
    /// Position in the run's event order at which the bank first held contradicting entry headers
    /// under this grant.
    pub(crate) since: u64,
}

/// The time at which a bank first held two contradicting headers of an author.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Detection {
    pub(crate) step: u64,
    pub(crate) clock_s: u32,
}

/// The result of replaying a bank's arrivals: expected outcomes, receipts and double spends.
pub(crate) struct Intake<'a> {
    /// Spending grants that the bank signed, by author and serial number.
    pub(crate) grants: BTreeMap<(Author, u16), &'a Grant>,
    /// Expected decisions, by entry id.
    pub(crate) decisions: BTreeMap<[u8; 32], Decision<'a>>,
    /// Entry ids in the order of their decisions.
    pub(crate) order: Vec<[u8; 32]>,
    pub(crate) receipts: Receipts,
    /// Double spends of money (not conflicting documents), by author and grant serial number, as
    /// known at the end of the run.
    pub(crate) cases: BTreeMap<(Author, u16), Case>,
    /// Authors with contradicting headers in their money or document log, and when the bank first
    /// held them.
    pub(crate) contradicted: BTreeMap<Author, Detection>,
    /// For each grant, the first log entry that closes it: its arrival position in the run's event
    /// order, and the final total spent.
    pub(crate) closes: BTreeMap<(Author, u16), (u64, u64)>,
}

impl<'a> Intake<'a> {
    /// Replays all of a bank's arrivals in order.
    pub(crate) fn of(known: &'a DecodedFacts<'_>, bank: &'a BankFacts, books: &Books) -> Self {
        let mut replay = Replay {
            known,
            bank,
            books,
            opening: Decryptor::new(&known.network.id, bank),
            logs: BTreeMap::new(),
            placed: BTreeMap::new(),
            waiting: BTreeMap::new(),
            waited: BTreeSet::new(),
            intake: Self {
                grants: grants(known, bank),
                decisions: BTreeMap::new(),
                order: Vec::new(),
                receipts: Receipts::new(known, bank),
                cases: BTreeMap::new(),
                contradicted: BTreeMap::new(),
                closes: BTreeMap::new(),
            },
        };
        bank.arrivals.iter().for_each(|arrival| replay.handle_arrival(arrival));
        replay.reject_undecrypted();
        replay.intake
    }

    /// Returns whether an entry's running total exceeds the total at which double spending under
    /// its grant starts.
    pub(crate) fn is_above(&self, entry: &Entry) -> bool {
        let case = self.cases.get(&(entry.header.author, entry.header.serial));
        case.is_some_and(|case| entry.header.spent_total > case.lowest)
    }

    /// Returns a double spender's grants whose reserved funds stay locked for its payees: those
    /// whose claim deadline had not passed when the double spend was detected. Bearer grants, which
    /// pay only the first claim, are excluded.
    pub(crate) fn locked_grants(&self, author: Author) -> impl Iterator<Item = &'a Grant> + '_ {
        let found = self.contradicted.get(&author);
        let grants = self.grants.range((author, 1)..=(author, u16::MAX)).map(|(_, grant)| *grant);
        grants.filter(move |grant| {
            grant.flags == 0 && found.is_some_and(|found| grant.claim_until > found.clock_s)
        })
    }

    /// Returns whether the bank held contradicting headers under this grant before position
    /// `before` in the run's event order.
    pub(crate) fn contested(&self, author: Author, serial: u16, before: u64) -> bool {
        self.cases.get(&(author, serial)).is_some_and(|case| case.since < before)
    }
}

/// Returns a bank's spending grants by author and serial number. [`crate::rules::bank_records`]
/// reports duplicates.
fn grants<'a>(known: &'a DecodedFacts<'_>, bank: &BankFacts) -> BTreeMap<(Author, u16), &'a Grant> {
    let signed =
        bank.signed.iter().filter_map(|number| match &known.verified_item(*number)?.record {
            Record::Grant(grant) => Some(((grant.author, grant.serial), grant)),
            _ => None,
        });
    signed.collect()
}

/// One author's entry headers at a bank, with the indexes of those that contradict another.
#[derive(Default)]
struct Log {
    headers: Vec<SignedHeader>,
    contradicting: BTreeSet<usize>,
}

impl Log {
    /// Adds a header, and returns whether the set of contradicting headers grew.
    fn add(&mut self, header: SignedHeader) -> bool {
        if self.headers.iter().any(|held| held.id == header.id) {
            return false;
        }
        let before = self.contradicting.len();
        for (at, held) in self.headers.iter().enumerate() {
            if contradict(held, &header) {
                self.contradicting.extend([at, self.headers.len()]);
            }
        }
        self.headers.push(header);
        self.contradicting.len() > before
    }

    fn contradicts(&self, id: &[u8; 32]) -> bool {
        self.contradicting.iter().any(|at| self.headers[*at].id == *id)
    }
}

/// The range of a grant's running total that a processed log entry spends, with the amount finally
/// (not provisionally) paid for it.
struct DecidedInterval {
    end: u64,
    amount: u64,
    paid: i128,
}

struct Replay<'a, 'b, 'c> {
    known: &'a DecodedFacts<'b>,
    bank: &'a BankFacts,
    books: &'c Books,
    opening: Decryptor<'a>,
    logs: BTreeMap<Author, Log>,
    placed: BTreeMap<(Author, u16), Vec<DecidedInterval>>,
    /// Entries whose bodies the bank cannot decrypt yet, with their arrivals, by entry id.
    waiting: BTreeMap<[u8; 32], (&'a Entry, &'a Arrival)>,
    /// Grants with an entry that waited for decryption. The specification does not define their
    /// payment order.
    waited: BTreeSet<(Author, u16)>,
    intake: Intake<'a>,
}

impl<'a> Replay<'a, '_, '_> {
    fn handle_arrival(&mut self, arrival: &'a Arrival) {
        let Some(item) = self.known.verified_item(arrival.item) else { return };
        match &item.record {
            Record::Proof(proof) if proof.author.bank == self.bank.number => {
                self.detect_contradictions(arrival);
            }
            Record::Receipt(receipt) => {
                if let Some((key, statement)) = self.opening.receipt(receipt) {
                    let id = statement.entry;
                    self.intake.receipts.note(receipt.signer, &statement, key, arrival.step);
                    if !self.is_given_up(&id, arrival.clock_s)
                        && let Some((entry, arrival)) = self.waiting.remove(&id)
                    {
                        self.decide(entry, arrival);
                    }
                }
            }
            Record::Entry(entry) if entry.header.author.bank == self.bank.number => {
                let known = self.intake.decisions.contains_key(&entry.id);
                if !known && !self.waiting.contains_key(&entry.id) {
                    self.detect_contradictions(arrival);
                    self.decide(entry, arrival);
                }
            }
            _ => {}
        }
    }

    /// Returns whether the bank had rejected a waiting entry as unopened (outcome 19) by `clock_s`.
    /// [`crate::rules::loss`] checks that it waited long enough.
    fn is_given_up(&self, id: &[u8; 32], clock_s: u32) -> bool {
        let mut answers = self.bank.answers.iter().filter(|it| it.entry == *id);
        self.waiting.contains_key(id)
            && answers.any(|it| it.outcome == Some(19) && it.clock_s <= clock_s)
    }

    /// Compares an item's headers with the author's earlier ones and records any contradiction.
    fn detect_contradictions(&mut self, arrival: &Arrival) {
        for header in self.known.headers(arrival.item) {
            let author = header.header.author;
            let log = self.logs.entry(author).or_default();
            if !log.add(header) {
                continue;
            }
            let found = Detection { step: arrival.step, clock_s: arrival.clock_s };
            self.intake.contradicted.entry(author).or_insert(found);
            for at in &log.contradicting {
                let header = &log.headers[*at].header;
                if header.is_document() {
                    continue;
                }
                let fresh = Case { lowest: header.start(), since: arrival.step };
                let case = self.intake.cases.entry((author, header.serial)).or_insert(fresh);
                case.lowest = case.lowest.min(header.start());
            }
        }
    }

    fn decide(&mut self, entry: &'a Entry, arrival: &'a Arrival) {
        let header = &entry.header;
        let grant = self.intake.grants.get(&(header.author, header.serial)).copied();
        let mut plaintext = None;
        if !header.is_document() && matches!(header.kind, PAYMENT | REFUND) {
            let disclosed = self.intake.receipts.keys(&entry.id);
            match grant.map(|grant| self.opening.body(grant, entry, disclosed)) {
                Some(Err(Closed::Commitment)) => {
                    self.waited.insert((header.author, header.serial));
                    self.waiting.insert(entry.id, (entry, arrival));
                    return;
                }
                Some(Ok(said)) => plaintext = Some(said),
                Some(Err(_)) | None => {}
            }
        }
        if header.kind == CLOSE {
            let close = (arrival.step, header.spent_total);
            self.intake.closes.entry((header.author, header.serial)).or_insert(close);
        }
        let mut decision =
            Decision { entry, arrival, grant, plaintext, due: Expectation::Unspecified };
        decision.due = self.expectation(&decision);
        // A restored bank may repeat what it had decided, whatever has changed since.
        let mut lost = self.bank.lost_answers().filter(|it| it.entry == entry.id);
        let is_due = |it: &Answer| it.outcome == Some(0) && decision.due == Expectation::Paid;
        if lost.any(|it| it.outcome.is_some() && !is_due(it)) {
            decision.due = Expectation::Unspecified;
        }
        self.record_interval(entry);
        self.intake.order.push(entry.id);
        self.intake.decisions.insert(entry.id, decision);
    }

    /// Marks entries that could never be decrypted as not payable.
    fn reject_undecrypted(&mut self) {
        for (id, (entry, arrival)) in std::mem::take(&mut self.waiting) {
            let header = &entry.header;
            let grant = self.intake.grants.get(&(header.author, header.serial)).copied();
            let due = Expectation::Unpaid("nobody could open its body");
            let decision = Decision { entry, arrival, grant, plaintext: None, due };
            self.intake.order.push(id);
            self.intake.decisions.insert(id, decision);
        }
    }

    fn record_interval(&mut self, entry: &Entry) {
        let (header, paid) = (&entry.header, paid_outright(&self.books.paid(&entry.id)));
        let placed = self.placed.entry((header.author, header.serial)).or_default();
        placed.push(DecidedInterval { end: header.spent_total, amount: header.amount, paid });
    }

    fn expectation(&self, decision: &Decision<'_>) -> Expectation {
        let header = &decision.entry.header;
        if header.amount == 0 {
            return self.zero_amount_expectation(decision);
        }
        if !matches!(header.kind, PAYMENT | REFUND) {
            return Expectation::Unpaid("spends, but of a kind that no bank knows");
        }
        let Some(grant) = decision.grant else {
            return Expectation::Unpaid("the bank signed no grant of that serial");
        };
        let is_debt = decision.is_late() && grant.flags == 0 && header.spent_total <= grant.limit;
        if decision.arrival.clock_s > grant.claim_until && !is_debt {
            return Expectation::Unpaid("reached the bank after claim-until");
        }
        let Some(payee) = decision.payee() else {
            return Expectation::Unpaid("its body says nothing");
        };
        if let Some(reason) = self.intake.receipts.waiver_reason(&decision.entry.id, payee) {
            // A restored bank may have used an epoch twice, and then goes by refusals alone.
            let mut verdicts = self.intake.receipts.of(&decision.entry.id, payee);
            let is_sure = self.bank.restores.is_empty() || verdicts.any(|it| it.verdict != 0);
            return if is_sure { Expectation::Unpaid(reason) } else { Expectation::Unspecified };
        }
        if header.kind == REFUND {
            return self
                .refund_rejection(decision)
                .map_or(Expectation::Unspecified, Expectation::Unpaid);
        }
        if is_debt {
            return Expectation::Owed;
        }
        let is_found = self.intake.contradicted.contains_key(&grant.author);
        if is_found && grant.flags == 0 && are_related(self.bank, grant.author, payee) {
            // Payees that are the double spender itself, or related customers, wait until all other
            // payees are paid.
            return Expectation::Contested;
        }
        if decision.arrival.clock_s == grant.claim_until || !self.within_terms(grant, header) {
            return Expectation::Unspecified;
        }
        self.out_of_reserve(decision, grant)
    }

    /// Returns the expected outcome of a zero-amount entry. Only a refund can then move money.
    fn zero_amount_expectation(&self, decision: &Decision<'_>) -> Expectation {
        match decision.plaintext {
            Some(Plaintext::Refund { .. }) => self
                .refund_rejection(decision)
                .map_or(Expectation::Unspecified, Expectation::Unpaid),
            _ => Expectation::Unpaid("promises nothing"),
        }
    }

    /// Returns whether the grant is fully funded and has no payee or category restrictions, and the
    /// entry is within its terms. Otherwise the specification does not say whether the bank must
    /// pay.
    fn within_terms(&self, grant: &Grant, header: &Header) -> bool {
        let funded = self.books.grants.get(&(grant.author, grant.serial));
        header.spent_total <= grant.limit
            && header.amount <= grant.cap
            && header.sequence >= grant.first_sequence
            && grant.policy.is_none()
            && funded.is_some_and(|books| books.funded >= i128::from(grant.limit))
    }

    /// Applies the first two steps of the specification's rule for double-spend losses: pay
    /// undisputed spending, then whatever the payer's remaining reserved funds cover.
    fn out_of_reserve(&self, decision: &Decision<'_>, grant: &Grant) -> Expectation {
        let (header, key) = (&decision.entry.header, (grant.author, grant.serial));
        let Some(case) = self.intake.cases.get(&key) else {
            // The bank has no proof of a double spend until the lost entry is back.
            let overlaps =
                |it: &Header| it.start() < header.spent_total && header.start() < it.spent_total;
            let is_taken = self.lost_headers(grant).any(|it| it != header && overlaps(it));
            return if is_taken { Expectation::Owed } else { Expectation::Paid };
        };
        if header.spent_total <= case.lowest {
            return Expectation::Paid;
        }
        let contradicts =
            self.logs.get(&grant.author).is_some_and(|log| log.contradicts(&decision.entry.id));
        // Money from a reversed payment later goes to waiting payees, so arrival order no longer
        // predicts who is paid.
        let came_back = self.books.grants.get(&key).is_some_and(|books| books.has_returns);
        if grant.flags == 1 || !contradicts || came_back || self.waited.contains(&key) {
            return Expectation::Unspecified;
        }
        let [least, most] = self.reserve_bounds(grant, case.lowest, decision.arrival.step);
        match i128::from(header.amount) {
            amount if amount <= least => Expectation::Paid,
            amount if amount > most => Expectation::Contested,
            _ => Expectation::Unspecified,
        }
    }

    /// Returns lower and upper bounds on a grant's reserved funds after setting aside the
    /// undisputed spending below `lowest`. The lower bound also sets aside money for entries that
    /// were processed but not paid; the upper bound does not.
    fn reserve_bounds(&self, grant: &Grant, lowest: u64, step: u64) -> [i128; 2] {
        let key = (grant.author, grant.serial);
        let released = self.books.released(grant.author, grant.serial, step);
        let placed = self.placed.get(&key).map_or(&[][..], Vec::as_slice);
        let paid: i128 = placed.iter().map(|one| one.paid).sum();
        let below = || placed.iter().filter(|one| one.end <= lowest);
        let paid_below: i128 = below().map(|one| one.paid).sum();
        let unpaid_below: i128 =
            below().filter(|one| one.paid == 0).map(|one| i128::from(one.amount)).sum();
        let aside = i128::from(lowest) - paid_below;
        let least = i128::from(grant.limit) - released - paid - aside;
        [least - self.kept_for_lost_entries(grant), least + unpaid_below]
    }

    /// Returns what a replaced journal had settled under a grant for entries that are not back yet.
    /// A restored bank keeps that amount for them, if it knows of it.
    fn kept_for_lost_entries(&self, grant: &Grant) -> i128 {
        self.lost_headers(grant).map(|it| i128::from(it.amount)).sum()
    }

    fn lost_headers(&self, grant: &Grant) -> impl Iterator<Item = &Header> {
        let settled = self.bank.lost_answers().filter(|it| it.outcome == Some(0));
        let lost = BTreeSet::from_iter(settled.map(|it| it.entry));
        let absent = lost.into_iter().filter(|id| !self.intake.decisions.contains_key(id));
        let headers = absent.filter_map(|id| Some(&self.known.entry(&id)?.header));
        headers.filter(|it| (it.author, it.serial) == (grant.author, grant.serial))
    }
}

/// Returns whether two authors belong to the same customer or to linked customers.
pub(crate) fn are_related(bank: &BankFacts, one: Author, other: Author) -> bool {
    let (Some(a), Some(b)) = (bank.customer(one), bank.customer(other)) else {
        return one == other;
    };
    a == b || bank.links.iter().any(|link| *link == [a, b] || *link == [b, a])
}

/// Returns the amount paid for an entry, or 0 if it was paid provisionally or from an account.
pub(crate) fn paid_outright(paid: &Paid) -> i128 {
    if paid.provisional || paid.is_charged { 0 } else { paid.peak }
}
