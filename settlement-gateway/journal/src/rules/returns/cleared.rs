//! Sales from other banks' customers: their refunds, and their return after a [`Refusal`].

use crate::books::account::Account;
use crate::books::transaction::{Key, Transaction};
use crate::debt::{
    Cause, Debt, Decision, INSTALMENT, Refusal, ReturnProgress, refusal_id, return_id,
};
use crate::fact::{CLEARED_REFUSAL, RETURN_PROGRESS};
use crate::past::Topic;
use crate::state::EntryStatus;
use crate::state::event::Change;
use crate::work::Work;
use hundi_ledger::id::{AuthorId, BankNumber, Hash};
use hundi_ledger::money::Amount;
use hundi_ledger::record::Signed;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::clearing::{ClearedPayment, Clearing};
use hundi_ledger::record::item::Item;
use hundi_ledger::record::receipt::{PayeeVerdict, Receipt};
use hundi_ledger::seal::{ContentKey, receipt};

impl Work<'_> {
    /// Opens the debt of a payee who has refused a cleared sale. Ignores evidence that proves nothing,
    /// and a sale that is not credited yet: the payer's bank repeats it until the money is back.
    pub(crate) fn take_refusal(&mut self, refusal: &Refusal) -> Option<()> {
        let (network, payer) = (self.bank.network.id(), refusal.header.author);
        let id = refusal.header.id(&network);
        let record = Some(refusal_id(&return_id(&id))).filter(|it| !self.has_record(*it))?;
        let (clearing, sale) = self.cleared_sale(payer.bank, &id)?;
        let signed = Signed::<Receipt>::decode(&network, &refusal.receipt).ok()?;
        let statement = receipt::open(&network, &signed, &ContentKey::from_bytes(refusal.key))?;
        let payee = self.author_id(sale.payee);
        let taken = &self.state().correspondents.get(&payer.bank)?.taken;
        let counts = statement.entry == id
            && statement.verdict != PayeeVerdict::Accepted
            && signed.signer == payee
            && !taken.unpaid.contains_key(&clearing.number);
        self.verify(Item::Receipt(signed)).ok().filter(|_| counts)?;
        let debt = Debt {
            cause: Cause::RefusedSale(id),
            debtor: self.state().authors.get(&payee.key)?.customer,
            creditor: Some(payer),
            currency: clearing.currency,
            owed: self.unrefunded(&sale, &payer, None),
            set_aside: Amount::ZERO,
            number: 0,
            opened_at: self.bank.date.unwrap_or(self.now),
            held: self.refusal_hold(&id, &payee),
        };
        self.record_exported((CLEARED_REFUSAL, Some(record)), &debt, None);
        self.debtors.insert(debt.debtor);
        Some(())
    }

    /// Pays a refused sale back to its payer's bank, if its payee has the money.
    pub(super) fn return_cleared(&mut self, id: Hash) {
        let Some(debt @ Debt { creditor: Some(payer), .. }) = self.bank.refused_sale(&id) else {
            return;
        };
        if self.bank.refusal_decision(&id) == Some(Decision::Deny) {
            return self.end_return(id);
        }
        // A rebuilt journal may lack the clearing.
        let payee = self.cleared_sale(payer.bank, &id).map(|(_, sale)| self.author_id(sale.payee));
        let held = payee.map_or(debt.held, |payee| self.refusal_hold(&id, &payee));
        if held.is_some() || !self.can_return(&id, debt.unpaid()) {
            return self.update_return(id, debt.unpaid(), held);
        }
        self.release_return(id);
        let (from, to) = (Account::Customer(debt.debtor), Account::DueTo(payer.bank));
        let key = Key::Operation(self.draw_reference(INSTALMENT));
        let posted = Transaction::transfer(key, debt.currency, from, to, debt.unpaid());
        self.record_derived(
            RETURN_PROGRESS,
            &ReturnProgress::ended(id),
            posted.into_iter().collect(),
        );
    }

    /// Whether a refund by `author` fits the sale of another bank's customer. It does if that sale has
    /// not been cleared yet, because its amount is then unknown.
    pub(crate) fn fits_cleared(
        &self,
        refund: &Hash,
        [author, payer]: [AuthorId; 2],
        original: &Hash,
        sum: Amount,
    ) -> bool {
        self.cleared_sale(payer.bank, original).is_none_or(|(_, sale)| {
            sale.payee == author.key
                && !self.has_record(refusal_id(&return_id(original)))
                && sum <= self.unrefunded(&sale, &payer, Some(refund))
        })
    }

    fn cleared_sale(
        &self,
        bank: BankNumber,
        id: &Hash,
    ) -> Option<(Signed<Clearing>, ClearedPayment)> {
        let record = self.cleared_in(bank, id)?;
        let clearing = Signed::<Clearing>::decode(&self.bank.network.id(), &record).ok()?;
        let sale = *clearing.payments.iter().find(|it| it.entry == *id)?;
        Some((clearing, sale))
    }

    /// A cleared sale's amount, less its refunds that are paid or owed, apart from `except`.
    fn unrefunded(&self, sale: &ClearedPayment, payer: &AuthorId, except: Option<&Hash>) -> Amount {
        let (network, topic) = (self.bank.network.id(), Topic::Payee(payer.key));
        let events = self.bank.past.about(&network, &topic, u64::MAX, usize::MAX);
        let entries = events.iter().filter_map(|event| match &event.change {
            Change::EntryOpened { entry, .. } if Some(entry) != except => self.entry(entry),
            _ => None,
        });
        let refunds = entries.filter(|it| {
            it.refund_of() == Some(sale.entry)
                && it.header.header.author.key == sale.payee
                && (it.standing == EntryStatus::Decided(Outcome::Settled)
                    || it.standing.outcome() == Some(Outcome::Contested))
        });
        refunds.fold(sale.amount, |left, it| left.sub(it.sum()).unwrap_or_default())
    }
}
