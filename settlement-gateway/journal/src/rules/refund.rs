//! Offline refunds: entries that reference an original payment. A refund either spends its author's
//! grant like a payment, or has header amount 0 and debits the online balance once the original has
//! settled. Refunds may be partial, never exceed the original, and go only to its payer. Those
//! [from the account](crate::account_refund) count towards the same total.

mod excess;

use crate::account_refund::{AccountRefund, Request, Share};
use crate::books::account::Account;
use crate::debt::HoldReason;
use crate::fact::{ACCOUNT_REFUND, Fact};
use crate::limits::{EARLY_RELEASES_MAX, REFUND_WAIT_SECONDS};
use crate::refusal::OperateError;
use crate::state::event::Change;
use crate::state::{EntryContent, EntryState, EntryStatus};
use crate::work::Work;
use crate::work::transfer::leg;
use alloc::vec::Vec;
use hundi_ledger::codec;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::limits::REFUNDS_PER_PAYMENT_MAX;
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Header;

/// The result of validating a refund.
#[derive(PartialEq, Eq)]
pub(super) enum Check {
    Good,
    Wait,
    /// The original is a debt that waits for staff, perhaps for months.
    Held,
    Reject,
}

impl Work<'_> {
    pub(crate) fn pay_refund(&mut self, id: Hash, header: &Header, refund: EntryContent) {
        match self.recount_and_check_refund(&id) {
            // Unlike a pending refund, a debt does not stop its author's log. One that spends a
            // live reserve cannot be a debt, and its author can sign it again.
            Check::Held
                if header.amount.is_zero() || self.is_late(header) && self.may_be_owed(header) =>
            {
                self.pay_from_account(id);
                self.mark_refunded(id);
            }
            Check::Held | Check::Reject => {
                self.decide_as(id, Outcome::RejectedRefund);
                self.release_rejected_refund(id);
            }
            Check::Wait => self.wait(id),
            Check::Good if !header.amount.is_zero() => {
                self.pay_from_reserve(id, header, refund);
                self.mark_refunded(id);
            }
            Check::Good if self.refund_from_balance(id) => self.mark_refunded(id),
            Check::Good => self.wait(id),
        }
    }

    /// Releases a rejected refund's amount from its reserve, if the sale was refunded from the account:
    /// an offline device cannot know of that. Call it once per entry. A double spender's reserve stays.
    pub(crate) fn release_rejected_refund(&mut self, id: Hash) {
        let rejected = EntryStatus::Decided(Outcome::RejectedRefund);
        let Some(entry) = self.entry(&id).filter(|it| it.standing == rejected) else { return };
        let (state, header) = (self.state(), &entry.header.header);
        let (key, serial) = (header.author.key, header.serial);
        let Some((author, grant)) = state.authors.get(&key).zip(state.grant(&key, serial)) else {
            return;
        };
        let amount = header.amount.min(self.free(&key, grant));
        let stays = amount.is_zero()
            || author.proof.is_some()
            || grant.claims_ended
            || grant.releases >= EARLY_RELEASES_MAX
            || self
                .original_of(&id)
                .is_none_or(|it| self.bank.refunded_from_account(&it).is_zero());
        if !stays {
            let transactions = self.release(&key, serial, amount);
            self.record(Change::Operated, transactions);
        }
    }

    /// See [`Input::RefundSale`](crate::input::Input::RefundSale).
    pub(crate) fn refund_from_account(&mut self, request: Request) -> Result<(), OperateError> {
        let id = request.reference;
        if self.has_record(id) || self.operation(id).is_some() {
            return Err(OperateError::Reference);
        }
        let sale = self.bank.refundable(&request.entry).ok_or(OperateError::NoTransfer)?;
        let amount = request.amount.unwrap_or(sale.left());
        let shares = sale.shares(amount).filter(|_| !sale.left().is_zero());
        let shares = shares.ok_or(OperateError::Returned(sale.left()))?;
        let ends = [sale.payee, sale.payer].map(Account::Customer);
        let transaction = leg(id, ends, amount, sale.currency)?;
        self.check_funds(&transaction)?;
        let header =
            |id: &Hash| self.entry(id).map(|it| &it.header.header).ok_or(OperateError::NoTransfer);
        let mut refund = AccountRefund {
            request,
            sale: sale.sale,
            payer: sale.payer,
            paying_device: header(&request.entry)?.author.key,
            shares: Vec::new(),
        };
        for (entry, amount) in shares {
            refund.shares.push(Share { entry, paid: header(&entry)?.amount, amount });
        }
        let data = codec::encode(&refund);
        let fact = Fact { id, at_micros: self.micros(), kind: ACCOUNT_REFUND, data };
        self.record(Change::Noted { fact }, [transaction].into());
        self.mark_account_refund(&refund);
        Ok(())
    }

    /// Like [`Self::check_refund`], but first counts the refunds that a restored bank has settled
    /// while it lacked the original.
    pub(super) fn recount_and_check_refund(&mut self, id: &Hash) -> Check {
        if let Some(original) = self.original_of(id) {
            self.mark_earlier_refunds(original);
        }
        self.check_refund(id)
    }

    /// Validates a decrypted refund. Any other entry passes.
    pub(super) fn check_refund(&self, id: &Hash) -> Check {
        let entry = self.entry(id).map(|entry| (&entry.header.header, entry.opened));
        let Some((header, Some(EntryContent::Refund { payee, original, sum }))) = entry else {
            return Check::Good;
        };
        let spends = !header.amount.is_zero();
        let elsewhere = payee.bank != self.state().bank;
        // A refund from the online balance needs its original payment at this bank, and a key that
        // is not blocked.
        let out_of_reach = elsewhere || self.is_blocked(&header.author);
        if sum.is_zero() || spends && header.amount != sum || !spends && out_of_reach {
            Check::Reject
        } else if elsewhere {
            let fits = self.fits_cleared(id, [header.author, payee], &original, sum);
            if fits { Check::Good } else { Check::Reject }
        } else {
            self.check_original(*id, header.author, payee, original, sum)
        }
    }

    fn check_original(
        &self,
        refund: Hash,
        author: AuthorId,
        payee: AuthorId,
        original: Hash,
        sum: Amount,
    ) -> Check {
        let held = self.entry(&original);
        let Some(held) = held.filter(|held| held.standing != EntryStatus::HeaderOnly) else {
            return Check::Wait;
        };
        let header = &held.header.header;
        let mine = match held.opened {
            Some(EntryContent::Payment { payee: paid, .. }) => {
                paid == author && header.author == payee
            }
            Some(EntryContent::Refund { .. }) => false,
            None if held.standing == EntryStatus::Unopened => return Check::Wait,
            None => false,
        };
        let currency = |author: &AuthorId| Some(self.state().authors.get(&author.key)?.currency);
        let fits =
            sum <= refundable_excluding(held, &refund) && currency(&author) == currency(&payee);
        if !mine || !fits || self.waiver(&original).is_some() {
            return Check::Reject;
        }
        let debt = self.state().debts.entry(&original);
        if let Some(debt) = debt.filter(|it| it.held != Some(HoldReason::Review)) {
            // The refund is credited to the debtor, and so goes towards the debt.
            return if debt.held.is_none() { Check::Good } else { Check::Held };
        }
        match held.standing {
            EntryStatus::Decided(Outcome::Settled) => Check::Good,
            // The claim that settles a guaranteed sale may arrive just after its refund.
            EntryStatus::Contested
                if debt.is_some() && self.bank.covers().contains_key(&author.key) =>
            {
                Check::Wait
            }
            // Reject the refund rather than block the author's log for a whole double-spend review.
            // The author can sign a new refund afterwards.
            EntryStatus::Decided(_) | EntryStatus::Contested | EntryStatus::Provisional { .. } => {
                Check::Reject
            }
            _ => Check::Wait,
        }
    }

    /// Whether a contested refund is still payable: enough of the original is unrefunded, and the
    /// original is not being returned in full. True for other entries.
    pub(crate) fn is_refund_payable(&self, id: &Hash) -> bool {
        let Some(original) = self.original_of(id) else { return true };
        let refund = self.entry(id).and_then(|entry| entry.opened);
        let Some(EntryContent::Refund { sum, .. }) = refund else { return true };
        let held = self.entry(&original);
        held.is_none_or(|held| {
            held.standing == EntryStatus::Decided(Outcome::Settled)
                && sum <= refundable_excluding(held, id)
                && self.waiver(&original).is_none()
        })
    }

    pub(super) fn wait(&mut self, id: Hash) {
        let standing = self.entry(&id).map(|entry| entry.standing);
        if !matches!(standing, Some(EntryStatus::Waiting { .. })) {
            let until = self.bank_time.saturating_add(REFUND_WAIT_SECONDS);
            self.record(Change::RefundWaiting { entry: id, until }, Vec::new());
        }
    }

    /// Rejects pending refunds whose waiting period has expired.
    pub(crate) fn lapse_refunds(&mut self) {
        while let Some((until, id)) = self.state().refund_deadlines.first().copied() {
            if until > self.bank_time {
                return;
            }
            self.decide_as(id, Outcome::RejectedRefund);
        }
    }
}

/// The refundable amount of `original`, ignoring `refund`. Zero at the maximum number of refunds.
fn refundable_excluding(original: &EntryState, refund: &Hash) -> Amount {
    if original.refunds.standing().filter(|(id, _)| id != refund).count() >= REFUNDS_PER_PAYMENT_MAX
    {
        return Amount::ZERO;
    }
    let returned = original.refunds.total_excluding(refund);
    original.header.header.amount.sub(returned).unwrap_or_default()
}
