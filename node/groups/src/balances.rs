//! Balances and simplified debts, derived from bills, collections and settlements.
//!
//! Every amount is booked as a transfer or an exact division, so balances sum to zero.

use crate::collection::{Collection, State};
use crate::document::Document;
use crate::group::Group;
use crate::legacy;
use crate::participants::REFUND;
use crate::people::hex;
use crate::settlement::{Payment, deduplicate};
use crate::split::divide;
use crate::view::{Bill, Heading, Member, Person, people, position};
use hundi_ledger::money::Amount;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A group's balances, suggested transfers, bills and payments, computed from this replica.
#[derive(Debug, Serialize)]
pub(crate) struct Summary {
    /// One account per person, in joining order.
    pub(crate) accounts: Vec<Account>,
    /// The transfers that would settle all debts that the bank is not already collecting.
    pub(crate) transfers: Vec<Transfer>,
    pub(crate) bills: Vec<Expense>,
    pub(crate) payments: Vec<Payment>,
    /// For a former member, the bills in the latest statement that the group sent them.
    pub(crate) statement: Option<Vec<StatementLine>>,
}

#[derive(Debug, Serialize)]
pub(crate) struct Account {
    #[serde(flatten)]
    member: Member,
    ids: Vec<String>,
    /// Positive if the person is owed money.
    pub(crate) balance: i64,
    /// The person's reusable payment request, for paying them offline.
    code: String,
    /// Whether the person's wallet shows balances and reminders.
    has_balances: bool,
}

#[derive(Debug, Serialize)]
pub(crate) struct Transfer {
    pub(crate) from: String,
    pub(crate) to: String,
    pub(crate) minor: u64,
    reminded_at: Option<u32>,
}

#[derive(Debug, Serialize)]
pub(crate) struct Expense {
    #[serde(flatten)]
    pub(crate) heading: Heading,
    /// Amounts paid up front. Empty if the bill is owed to a shop.
    pub(crate) payers: BTreeMap<String, u64>,
    /// For each participant, the amount paid up front minus their share.
    pub(crate) net: BTreeMap<String, i64>,
    /// Each share, minus cash paid for it.
    due: BTreeMap<String, u64>,
    pub(crate) hold: Option<Collection>,
    is_disputed: bool,
    /// Whether later payments cover part of the bill, so that collecting it would charge someone
    /// twice.
    is_settling: bool,
    /// Whether the bill is a refund, which its one participant received on behalf of its payers.
    pub(crate) is_refund: bool,
    /// Members who joined after the bill, and may still be added to it.
    pub(crate) late_joiners: Vec<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct StatementLine {
    pub(crate) title: String,
    pub(crate) at: u64,
    pub(crate) net: i64,
}

/// Balances in minor units, in the same order as the group's people.
#[derive(Clone, Debug)]
pub(crate) struct Balances(pub(crate) Vec<i64>);

impl Balances {
    pub(crate) fn zero(people: &[Person]) -> Self {
        Self(vec![0; people.len()])
    }

    fn add(&mut self, person: usize, minor: i64) {
        self.0[person] = self.0[person].saturating_add(minor);
    }

    /// Applies a payment, unless a party is not in the group or the amount is out of range.
    pub(crate) fn pay(&mut self, parties: [Option<usize>; 2], minor: u64) {
        if let ([Some(from), Some(to)], Ok(_)) = (parties, Amount::new(minor)) {
            self.add(from, signed(minor));
            self.add(to, -signed(minor));
        }
    }

    /// Computes the transfers that settle all balances, matching debtors with creditors in joining
    /// order. This needs fewer transfers than there are people and, unlike matching by size, making
    /// one transfer never changes the others.
    fn simplify(mut self) -> Vec<(usize, usize, u64)> {
        let mut transfers = Vec::new();
        while let Some(from) = self.0.iter().position(|it| *it < 0)
            && let Some(to) = self.0.iter().position(|it| *it > 0)
        {
            let minor = self.0[from].saturating_neg().min(self.0[to]);
            self.add(from, minor);
            self.add(to, -minor);
            transfers.push((from, to, minor.unsigned_abs()));
        }
        transfers
    }
}

fn signed(minor: u64) -> i64 {
    i64::try_from(minor).unwrap_or(i64::MAX)
}

struct BalanceBuilder<'a> {
    people: &'a [Person],
    balances: Balances,
    /// The change in balances if all the bank's open bill collections succeed.
    collecting: Balances,
}

impl BalanceBuilder<'_> {
    fn apply_bill(&mut self, bill: Bill, document: &Document, payments: &[Payment]) -> Expense {
        let hold = document.collection(&bill.heading.id);
        let is_legacy = document.has_legacy_collection(&bill.heading.id);
        let people = self.people;
        let by_device = |device: &str| people.iter().position(|it| it.member.device == device);
        let running = hold.as_ref().filter(|it| it.is_running());
        let collector = running.and_then(|it| by_device(it.to_device.as_deref()?));
        let payee = position(people, &bill.to.id);
        let mut weights = legacy::payers(&bill, people);
        if running.is_some() && collector.is_none() || Amount::new(bill.heading.minor).is_err() {
            weights.fill(0);
        }
        let paid = divide(bill.parts.iter().map(|it| it.minor).sum(), &weights);
        let is_prepaid = paid.iter().any(|it| *it > 0);
        let cash: Vec<_> = payments
            .iter()
            .filter(|it| it.counts && it.record.bill.as_ref() == Some(&bill.heading.id))
            .map(|it| &it.record)
            .collect();
        let (mut payers, mut net, mut due) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        for (index, (part, paid)) in bill.parts.iter().zip(paid).enumerate() {
            if paid > 0 {
                payers.insert(part.member.clone(), paid);
            }
            if is_prepaid && (paid > 0 || part.minor > 0) {
                let minor = signed(paid) - signed(part.minor);
                net.insert(part.member.clone(), minor);
                self.balances.add(index, minor);
            }
            let given = cash.iter().filter(|it| it.parties(people) == [Some(index), payee]);
            let rest = given.fold(part.minor, |rest, it| rest.saturating_sub(it.minor));
            if rest > 0 {
                due.insert(part.member.clone(), rest);
            }
            // Until the bank reports the result of collecting the bill, the share may have been
            // paid. Presume that a collection started by an older wallet succeeded, so that an
            // upgrade does not revive old debts.
            if bill.heading.is_asked && hold.is_none() {
                let target = if is_legacy { &mut self.balances } else { &mut self.collecting };
                target.pay([Some(index), payee], rest);
            }
        }
        if let Some(hold) = running {
            let is_paid = hold.state == State::Paid;
            let target = if is_paid { &mut self.balances } else { &mut self.collecting };
            for share in &hold.shares {
                target.pay([by_device(&share.from), collector], share.amount_minor);
            }
        }
        Expense {
            is_disputed: !bill.disputes.is_empty(),
            is_settling: false,
            is_refund: document.text(&format!("b/{}/kind", bill.heading.id)) == REFUND,
            late_joiners: document.late_joiners(&bill, people),
            heading: bill.heading,
            payers,
            net,
            due,
            hold,
        }
    }
}

impl Expense {
    fn overlaps(&self, payments: &[Payment], people: &[Person], open: &Balances) -> bool {
        // A bill's id starts with its logical timestamp in hex, so the strings are comparable.
        let is_later = |it: &Payment| {
            it.counts
                && it.record.bill.is_none()
                && format!("{:08x}", it.record.stamp) > self.heading.id
        };
        let owes_less = |(id, due): (&String, &u64)| {
            !self.payers.contains_key(id)
                && position(people, id).is_some_and(|it| open.0[it] > -signed(*due))
        };
        !self.payers.is_empty() && payments.iter().any(is_later) && self.due.iter().any(owes_less)
    }
}

impl Group {
    pub(crate) fn summary(&self) -> Summary {
        let (document, people) = (&self.document, people(&self.document));
        let zero = Balances::zero(&people);
        let mut books =
            BalanceBuilder { people: &people, balances: zero.clone(), collecting: zero };
        let (mut records, statement) = (document.settlements(), self.statement());
        let mut bills = Vec::new();
        if let Some(statement) = &statement {
            let me = position(&people, &hex(&self.me()));
            records.retain(|it| it.parties(&people).contains(&me));
            for (id, minor) in &statement.opening {
                if let Some(person) = position(&people, id) {
                    books.balances.add(person, *minor);
                }
            }
        } else {
            records.retain(|it| it.bill.as_ref().is_none_or(|id| document.has_bill(id)));
            bills.extend(document.bill_ids().filter_map(|id| self.bill_among(id, &people)));
        }
        let payments = deduplicate(records, &people);
        for Payment { record, .. } in payments.iter().filter(|it| it.counts) {
            books.balances.pay(record.parties(&people), record.minor);
        }
        let book = |bill: Bill| books.apply_bill(bill, document, &payments);
        let mut bills: Vec<_> = bills.into_iter().rev().map(book).collect();
        let BalanceBuilder { balances, collecting: mut open, .. } = books;
        balances.0.iter().enumerate().for_each(|(person, minor)| open.add(person, *minor));
        for bill in &mut bills {
            bill.is_settling = bill.overlaps(&payments, &people, &open);
        }
        let transfers = open.simplify().into_iter().map(|(from, to, minor)| {
            let [from, to] = [from, to].map(|it| people[it].member.id.clone());
            let reminded_at = document.text(&format!("r/{from}/{to}")).parse().ok();
            Transfer { from, to, minor, reminded_at }
        });
        let transfers = transfers.collect();
        let accounts = people.into_iter().zip(balances.0).map(|(person, balance)| {
            let Person { member, ids } = person;
            Account {
                code: document.text(&format!("m/{}/code", member.id)).to_owned(),
                has_balances: document.signs_edits(&member.id),
                member: Member { name: document.name_of(&member.id).to_owned(), ..member },
                ids,
                balance,
            }
        });
        let statement = statement.map(|it| it.lines);
        Summary { accounts: accounts.collect(), transfers, bills, payments, statement }
    }
}

impl Summary {
    /// Returns whether a person appears in any bill or payment.
    pub(crate) fn involves(&self, person: &Person) -> bool {
        let id = &person.member.id;
        self.bills.iter().any(|it| it.net.contains_key(id) || it.due.contains_key(id))
            || self.payments.iter().any(|it| it.record.involves(person))
    }
}
