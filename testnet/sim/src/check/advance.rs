//! Checks on honest shops with an advance: each payment is backed when it is signed, and in the end
//! the shop owes nothing. They read the bank's current books, and no statement.

use super::super::Invariant;
use super::super::world::World;
use hundi_engine::Engine;
use hundi_engine::cover::GuaranteeStatus;
use hundi_engine::wallet::PaymentView;
use hundi_journal::account::Account;
use hundi_journal::bank::Bank;
use hundi_ledger::cover::ClaimError;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_people::rupees;

/// An honest shop that was offered an advance, and its bank.
struct Borrower<'a> {
    device: AuthorId,
    engine: &'a Engine,
    history: Vec<PaymentView>,
    bank: &'a Bank,
}

impl Borrower<'_> {
    /// The account's balance and the device's reserves, less its loan and debts.
    fn position(&self) -> Option<i128> {
        let (books, author) = (self.bank.books(), self.bank.authors().get(&self.device.key)?);
        let reserves = author.grants.keys().map(|serial| Account::Reserve(self.device, *serial));
        let own = [Account::Customer(author.customer), Account::CustomerLoan(author.customer)];
        let held: i128 = reserves.chain(own).map(|it| books.balance(it, rupees())).sum();
        // A rebuild's debt is on the loan account already.
        let lost = self.bank.rebuild_debts().filter(|it| it.debtor == author.customer);
        let lost: u64 = lost.map(|it| it.owed.minor()).sum();
        Some(held - i128::from(self.bank.owed_by(author.customer, rupees()) - lost))
    }

    fn outcome(&self, id: &Hash) -> Option<Outcome> {
        self.bank.entry(id)?.standing.outcome()
    }

    fn total(&self, is_counted: impl Fn(&PaymentView) -> bool) -> i128 {
        self.history.iter().filter(|it| is_counted(it)).map(|it| i128::from(it.sum.minor())).sum()
    }

    /// Whether a sale is guaranteed, and the bank has yet to credit it.
    fn is_coming(&self, sale: &PaymentView) -> bool {
        self.engine.guarantee(&sale.id).is_some()
            && self.outcome(&sale.id) != Some(Outcome::Settled)
            && self.bank.first_payout(&sale.id).is_none()
    }
}

impl World {
    /// Returns a shop whose wallet alone decides whether it owes. That excludes an owner who has
    /// emptied her account or lost a phone, and a bank that was restored without its deposits.
    fn borrower(&self, node: u32) -> Option<Borrower<'_>> {
        let (at, host) = (&self.nodes[node as usize], &self.hosts[self.bank_of(node) as usize]);
        let (device, engine) = (at.device.identity?.author(), at.device.engine.as_ref()?);
        let bank = host.bank.as_ref().filter(|it| it.advances().contains_key(&device.key))?;
        let is_whole = !self.truth.compromised.contains(&host.number)
            && (!self.truth.contradicting.contains(&host.number) || host.file.is_some());
        let is_judged = self.has_only_honest_keys(node)
            && at.identities.len() == 1
            && !self.truth.emptied.contains(&at.customer?)
            && is_whole;
        is_judged.then(|| Borrower {
            device,
            engine,
            history: engine.history(&at.device.disk),
            bank,
        })
    }

    /// Checks that a shop's own money and guaranteed sales back the payment that it has just signed,
    /// and all earlier ones.
    pub(super) fn check_spending(&mut self, node: u32, id: &Hash) {
        // Until it has recovered, a restored bank lacks money that the shop has.
        let number = self.hosts[self.bank_of(node) as usize].number;
        let is_current = !self.truth.contradicting.contains(&number) || self.script.is_some();
        let Some(shop) = self.borrower(node).filter(|_| is_current) else { return };
        // Once the offer and the loan have ended, her grants hold no credit, like anybody's.
        if shop.bank.advances().get(&shop.device.key).is_none_or(|it| it.exposure().is_zero()) {
            return;
        }
        let (Some(position), Some(paid)) =
            (shop.position(), shop.history.iter().find(|it| it.id == *id))
        else {
            return;
        };
        // Repeating a payment spends nothing.
        if self.truth.payments.get(id).is_some_and(|it| it.signed) || paid.outcome.is_some() {
            return;
        }
        let is_spent = |it: &PaymentView| it.outgoing && !it.is_recall;
        let own = position - shop.total(|it| is_spent(it) && shop.outcome(&it.id).is_none());
        let takings = shop.total(|it| shop.is_coming(it));
        self.counters.from_takings += u64::from(own < 0);
        if own + takings < 0 {
            let what =
                format!("payment {id} leaves node {node} with {own}, and takings of {takings}");
            self.report_violation(Invariant::NoLoss, what);
        }
    }

    /// Checks that no honest shop owes, or has a case or freeze, once it has presented its sales.
    pub(in super::super) fn check_borrowers(&mut self) {
        self.check_loans(true);
    }

    /// While `claims_run`, a shop may owe a sale that a restore has lost: the bank keeps its money in
    /// the payer's reserve. Afterwards staff have paid that out.
    pub(super) fn check_loans(&mut self, claims_run: bool) {
        let fault = self.phones().find_map(|node| {
            let shop = self.borrower(node)?;
            let key = &shop.device.key;
            if shop.bank.cases().contains_key(key) || shop.bank.authors().get(key)?.freeze.is_some()
            {
                return Some((Invariant::NoFraming, format!("node {node} has a case or a freeze")));
            }
            // A guarantee ends at its deadline, whether or not the shop has spent the sale.
            let expired = Some(GuaranteeStatus::Refused(ClaimError::Expired));
            let is_expired = |id| shop.engine.guarantee(id).map(|it| it.status) == expired;
            let expired = shop.history.iter().filter(|it| is_expired(&it.id) && shop.is_coming(it));
            let expired: i128 = expired.map(|it| i128::from(it.sum.minor())).sum();
            let lost = &self.hosts[self.bank_of(node) as usize].lost_sales;
            let is_lost = |it: &PaymentView| {
                !it.outgoing && lost.contains_key(&it.id) && shop.outcome(&it.id).is_none()
            };
            let owed = -shop.position()?;
            (owed > expired + shop.total(|it| claims_run && is_lost(it)))
                .then(|| (Invariant::NoLoss, format!("node {node} ends up owing {owed}")))
        });
        fault.into_iter().for_each(|(invariant, what)| self.report_violation(invariant, what));
    }
}
