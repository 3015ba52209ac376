//! Replays a bank's journal postings to recompute account balances and the amounts paid per log
//! entry and per spending grant.

use crate::decoded::DecodedFacts;
use crate::facts::{Account, BankFacts, Posting, Transaction};
use crate::records::{Author, Entry};
use std::collections::BTreeMap;

/// Amounts that the journal shows as paid for one log entry, in minor units.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Paid {
    /// Net amount paid from the funds reserved for the payer's spending grants.
    pub(crate) reserve: i128,
    /// Net amount that the bank paid from its own double-spend guarantee, and booked as a claim on
    /// the double spender.
    pub(crate) guarantee: i128,
    /// Net amount paid from the payer's account, without what is only set aside for the payee.
    account: i128,
    /// Whether the payer's account was ever charged.
    pub(crate) is_charged: bool,
    /// Highest value that [`Paid::total`] has ever reached.
    pub(crate) peak: i128,
    /// Highest net debit of the first customer account that the entry debited. For a refund this is
    /// the amount refunded, even if it was later reversed.
    pub(crate) balance: i128,
    /// The first customer that the entry debited, and that customer's current net debit.
    out: Option<(u64, i128)>,
    /// Whether the first payment was provisional, that is, credited to a pending account.
    pub(crate) provisional: bool,
    /// Position of the first payment in the run's event order.
    pub(crate) step: u64,
    /// Bank clock at the first payment, in seconds.
    pub(crate) clock_s: u32,
}

impl Paid {
    pub(crate) fn total(&self) -> i128 {
        self.reserve + self.guarantee + self.account
    }
}

/// Unspent money released from the funds reserved for a spending grant, as opposed to paid for a
/// log entry.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Release {
    pub(crate) author: Author,
    pub(crate) serial: u16,
    pub(crate) amount: i128,
    /// Reserve balance after the release.
    pub(crate) left: i128,
    /// Amount that the reserve had paid for log entries before the release.
    pub(crate) settled: i128,
    pub(crate) step: u64,
    pub(crate) clock_s: u32,
}

/// Total movements on one spending grant's reserve.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ReserveTotals {
    /// Amount moved into the reserve to fund it.
    pub(crate) funded: i128,
    /// Net amount paid from the reserve for log entries.
    pub(crate) settled: i128,
    /// Whether a final (not provisional) payment was ever returned to the reserve.
    pub(crate) has_returns: bool,
}

/// Balances and payment totals after a sequence of journal transactions.
#[derive(Clone, Debug, Default)]
pub(crate) struct Books {
    pub(crate) balances: BTreeMap<(Account, [u8; 3]), i128>,
    pub(crate) paid: BTreeMap<[u8; 32], Paid>,
    pub(crate) grants: BTreeMap<(Author, u16), ReserveTotals>,
    pub(crate) releases: Vec<Release>,
    /// The money taken from a payer's account for an entry, which is not its payee's yet.
    pub(crate) set_aside: BTreeMap<[u8; 32], i128>,
    /// The part of the staff's pay-outs that has settled entries, by grant and customer.
    used_pay_outs: BTreeMap<(Author, u16, u64), i128>,
}

impl Books {
    /// Replays a bank's journal transactions before position `step` in the run's event order.
    pub(crate) fn until(known: &DecodedFacts<'_>, bank: &BankFacts, step: u64) -> Self {
        let mut books = Self::default();
        for transaction in bank.transactions.iter().filter(|it| it.step < step) {
            let entry = transaction.entry.and_then(|id| known.entry(&id));
            let entry = entry.filter(|entry| entry.header.amount > 0);
            if entry.is_some_and(|it| books.settles_paid_out(bank, it, transaction)) {
                continue;
            }
            match entry.and_then(|it| Some((it.id, bank.customer(it.header.author)?))) {
                Some((id, payer)) if books.sets_aside(id, payer, transaction) => {
                    books.post(&Transaction { entry: None, ..transaction.clone() });
                }
                Some((id, payer)) => {
                    books.post(transaction);
                    books.payer_charged(id, payer, transaction);
                }
                None => books.post(transaction),
            }
        }
        books
    }

    /// Counts a transaction that settles an entry with money that staff had paid out to its payee.
    /// The payee gives that part back, which counts as paid from the reserve.
    fn settles_paid_out(
        &mut self,
        bank: &BankFacts,
        entry: &Entry,
        transaction: &Transaction,
    ) -> bool {
        let (header, postings) = (&entry.header, || transaction.postings.iter());
        let given_back = postings().find_map(|debit| {
            let Account::Customer(customer) = debit.account else { return None };
            let is_payee = postings().any(|it| it.account == debit.account && it.amount > 0);
            (debit.amount < 0 && is_payee).then(|| (customer, -i128::from(debit.amount)))
        });
        let Some((customer, amount)) = given_back else { return false };
        let parties = (header.author, header.serial, customer);
        let pay_outs = bank.reserve_pay_outs.iter().filter(|it| {
            (it.author, it.serial, it.customer) == parties && it.step < transaction.step
        });
        let paid_out: i128 = pay_outs.map(|it| i128::from(it.amount)).sum();
        let used = self.used_pay_outs.get(&parties).copied().unwrap_or(0) + amount;
        if used > paid_out || self.paid(&entry.id).peak > 0 {
            return false;
        }
        self.used_pay_outs.insert(parties, used);
        self.post(transaction);
        let paid = self.paid.entry(entry.id).or_default();
        paid.reserve += amount;
        paid.peak = paid.total();
        true
    }

    /// Counts a transaction that only sets a payer's money aside for an entry, or gives it back.
    fn sets_aside(&mut self, entry: [u8; 32], payer: u64, transaction: &Transaction) -> bool {
        let amount = sum(transaction, |it| matches!(it, Account::PendingIn(_)));
        let total = self.set_aside.get(&entry).copied().unwrap_or(0) + amount;
        let is_aside = transaction.postings.len() == 2
            && amount != 0
            && total >= 0
            && sum(transaction, |it| *it == Account::Customer(payer)) == -amount;
        self.set_aside.extend(is_aside.then_some((entry, total)));
        is_aside
    }

    /// Counts what a transaction pays for an entry from its payer's account, or returns to it.
    fn payer_charged(&mut self, entry: [u8; 32], payer: u64, transaction: &Transaction) {
        let is_payers =
            |it: &Account| [Account::Customer(payer), Account::CustomerLoan(payer)].contains(it);
        let is_backing = |it: &Account| {
            matches!(it, Account::Reserve { .. } | Account::DoubleSpendReceivable(_))
        };
        let postings = || transaction.postings.iter();
        let debits = postings().filter(|it| it.amount < 0 && is_payers(&it.account));
        let (debited, before): (i128, _) =
            (debits.map(|it| -i128::from(it.amount)).sum(), self.paid(&entry));
        let is_from_aside = self.set_aside.remove(&entry).is_some_and(|it| it > 0);
        if sum(transaction, is_backing) != 0 || debited == 0 && !before.is_charged && !is_from_aside
        {
            return;
        }
        let amount = match postings().all(|it| is_payers(&it.account)) {
            // A payment within one account, and its reversal, look alike and move nothing.
            true if before.peak > 0 => return,
            true => debited,
            false => -sum(transaction, |it| is_payers(it) || matches!(it, Account::PendingIn(_))),
        };
        let first = Paid { step: transaction.step, clock_s: transaction.clock_s, ..before };
        let paid = self.paid.entry(entry).or_insert(first);
        (paid.is_charged, paid.provisional) = (true, false);
        paid.account += amount;
        paid.peak = paid.peak.max(paid.total());
    }

    /// Applies one journal transaction to the balances and totals.
    pub(crate) fn post(&mut self, transaction: &Transaction) {
        for posting in &transaction.postings {
            let key = (posting.account, posting.currency);
            *self.balances.entry(key).or_default() += i128::from(posting.amount);
        }
        for posting in &transaction.postings {
            if let Account::Reserve { author, serial } = posting.account {
                self.reserve_moved(transaction, posting, author, serial);
            }
        }
        if let Some(entry) = transaction.entry {
            self.entry_paid(entry, transaction);
        }
    }

    fn reserve_moved(
        &mut self,
        transaction: &Transaction,
        posting: &Posting,
        author: Author,
        serial: u16,
    ) {
        let grant = self.grants.entry((author, serial)).or_default();
        let amount = i128::from(posting.amount);
        if transaction.entry.is_some() {
            grant.settled -= amount;
            let pending = sum(transaction, |account| matches!(account, Account::PendingIn(_)));
            grant.has_returns |= amount > 0 && pending == 0;
        } else if amount > 0 {
            grant.funded += amount;
        } else {
            let left = self.balances.get(&(posting.account, posting.currency));
            self.releases.push(Release {
                author,
                serial,
                amount: -amount,
                left: left.copied().unwrap_or_default(),
                settled: grant.settled,
                step: transaction.step,
                clock_s: transaction.clock_s,
            });
        }
    }

    fn entry_paid(&mut self, entry: [u8; 32], transaction: &Transaction) {
        let reserve = -sum(transaction, |one| matches!(one, Account::Reserve { .. }));
        let guarantee = -sum(transaction, |one| matches!(one, Account::DoubleSpendReceivable(_)));
        let debited = transaction.postings.iter().find_map(|posting| match posting.account {
            Account::Customer(customer) if posting.amount < 0 => {
                Some((customer, -i128::from(posting.amount)))
            }
            _ => None,
        });
        if reserve == 0 && guarantee == 0 && debited.is_none() {
            return;
        }
        let paid = self.paid.entry(entry).or_insert(Paid {
            step: transaction.step,
            clock_s: transaction.clock_s,
            provisional: sum(transaction, |one| matches!(one, Account::PendingIn(_))) > 0,
            ..Paid::default()
        });
        paid.reserve += reserve;
        paid.guarantee += guarantee;
        paid.peak = paid.peak.max(paid.total());
        paid.out = match paid.out {
            None => debited,
            Some((customer, out)) => {
                let back = sum(transaction, |one| *one == Account::Customer(customer));
                Some((customer, out - back))
            }
        };
        paid.balance = paid.balance.max(paid.out.map_or(0, |(_, out)| out));
    }

    /// Returns the amounts paid for a log entry, all zero if it was never paid.
    pub(crate) fn paid(&self, entry: &[u8; 32]) -> Paid {
        self.paid.get(entry).copied().unwrap_or_default()
    }

    /// Returns the total released from a grant's reserved funds before position `before` in the
    /// run's event order.
    pub(crate) fn released(&self, author: Author, serial: u16, before: u64) -> i128 {
        let of = self.releases.iter();
        let of = of.filter(|one| (one.author, one.serial) == (author, serial) && one.step < before);
        of.map(|one| one.amount).sum()
    }
}

/// Returns a transaction's net credit to the accounts that match the predicate `of`.
pub(crate) fn sum(transaction: &Transaction, of: impl Fn(&Account) -> bool) -> i128 {
    let moved = transaction.postings.iter().filter(|posting| of(&posting.account));
    moved.map(|posting| i128::from(posting.amount)).sum()
}
