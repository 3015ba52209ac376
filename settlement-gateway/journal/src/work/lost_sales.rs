//! Counts what staff have [paid out](crate::state::lost_sales) against the sales that come back.

use crate::books::account::{Account, CustomerId};
use crate::fact::LOST_SALE;
use crate::input::{Operation, OperationKind};
use crate::refusal::OperateError;
use crate::state::event::Change;
use crate::state::lost_sales::LostSale;
use crate::state::{EntryContent, EntryState};
use crate::work::Work;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Header;

impl Work<'_> {
    /// Finds out how much of a lost sale has been paid out.
    pub(crate) fn lost_sale(
        &self,
        entry: Hash,
        header: &Header,
        payee: &AuthorId,
    ) -> Option<LostSale> {
        let Account::Customer(account) = self.account_of(payee) else { return None };
        let (parties, amount) = ((header.author.key, header.serial, account), header.amount);
        let new = LostSale { entry, parties, amount, paid_out: Amount::ZERO, is_claim: false };
        let Some(total) = self.state().lost_sales.get(&parties) else { return Some(new) };
        let earlier = self.bank.past.record(&self.bank.network.id(), LostSale::id(&entry));
        let (sale, minor) = match earlier.and_then(|it| LostSale::of(&it.change)) {
            // A rebuild may have replayed this record, but not the pay-out that it counts.
            Some(sale) => (sale, i128::from(sale.paid_out.minor()) + total.unmatched.min(0)),
            None => (new, total.unmatched),
        };
        let paid_out = Amount::new(u64::try_from(minor).unwrap_or(0).min(amount.minor()));
        Some(LostSale { paid_out: paid_out.unwrap_or_default(), ..sale })
    }

    /// Whether staff have paid out, for this entry's grant and payee, more than its lost sales
    /// have claimed.
    pub(crate) fn may_be_paid_out(&self, entry: &EntryState) -> bool {
        let header = &entry.header.header;
        let payee = entry.opened.map(|it| self.account_of(&it.payee()));
        let Some(Account::Customer(account)) = payee else { return false };
        let total = self.state().lost_sales.get(&(header.author.key, header.serial, account));
        total.is_some_and(|it| it.unmatched > 0)
    }

    /// Whether cover has credited the payee of an entry that the journal lacks. A closed payout is
    /// only in the history, which this reads only if the payer has lost sales or been restored.
    pub(crate) fn was_claimed_unrecorded(&self, id: &Hash, header: &Header) -> bool {
        let (state, key) = (self.state(), header.author.key);
        let parties = |byte| (key, header.serial, CustomerId([byte; 16]));
        let has_lost_sales = state.lost_sales.range(parties(0)..=parties(u8::MAX)).next().is_some();
        // Formats before 14 recorded no lost sale with a payout.
        let is_restored = state.authors.get(&key).is_some_and(|it| it.unseen_above != u32::MAX);
        (has_lost_sales || is_restored) && self.direct_payout(id).is_some()
    }

    pub(crate) fn record_lost_sale(&mut self, sale: &LostSale) {
        let id = LostSale::id(&sale.entry);
        if !self.has_record(id) {
            self.record_exported((LOST_SALE, Some(id)), sale, None);
        }
    }

    /// Settles a lost sale that staff have paid out, in whole or in part. Its reserve pays only the
    /// rest. Returns false, and changes nothing, for any other entry.
    pub(crate) fn settle_paid_out(
        &mut self,
        id: Hash,
        header: &Header,
        opened: &EntryContent,
    ) -> bool {
        let sale = self.lost_sale(id, header, &opened.payee()).filter(|it| !it.paid_out.is_zero());
        let Some(sale) = sale else { return false };
        let transactions = self.settlement(id, header, opened, sale.paid_out);
        if transactions.iter().any(|it| self.state().books.check(it).is_err()) {
            return false;
        }
        self.unpark_payout(&id);
        self.record_lost_sale(&sale);
        let change = Change::Decided { entry: id, outcome: Outcome::Settled, paid: header.amount };
        self.record(change, transactions);
        self.after_decision(id, header.amount);
        self.reimburse(id);
        self.reverse_payout(&id);
        true
    }

    /// Rejects a pay-out for sales that cover may have paid. A rebuild skips this check, because it
    /// replays claims before pay-outs.
    pub(crate) fn check_unclaimed(&self, operation: &Operation) -> Result<(), OperateError> {
        let OperationKind::PayOut { author, serial, to } = operation.kind else { return Ok(()) };
        let total = self.state().lost_sales.get(&(author, serial, to));
        if total.is_some_and(|it| it.is_claimed) && self.operation(operation.reference).is_none() {
            return Err(OperateError::Claimed);
        }
        Ok(())
    }
}
