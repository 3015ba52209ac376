//! Online operations: opening and linking customers, installing certificates, deposits, withdrawals
//! and transfers.

mod linked;

pub use crate::refusal::{InstallError, OperateError};

use crate::bank::Bank;
use crate::books::account::{Account, CustomerId};
use crate::books::general;
use crate::books::transaction::{Key, Side, Transaction};
use crate::hold::{EscrowId, HoldError};
use crate::input::{Operation, OperationKind, PARTS_MAX, part_of};
use crate::refusal::HandleError;
use crate::state::event::Change;
use crate::state::{GuaranteeUsage, Source, State};
use crate::work::Work;
use alloc::vec;
use alloc::vec::Vec;
use hundi_ledger::id::NetworkId;
use hundi_ledger::money::Amount;
use hundi_ledger::record::Signed;
use hundi_ledger::record::certificate::{Certificate, EpochBound};
use hundi_ledger::record::item::Item;

impl Work<'_> {
    pub(crate) fn install_certificate(&mut self, record: Vec<u8>) -> Result<(), HandleError> {
        if self.state().certificates.contains(&record) {
            return Ok(());
        }
        let Bank { network, state, verifier, trust, .. } = &mut *self.bank;
        let signed: Signed<Certificate> =
            Signed::decode(&network.id(), &record).map_err(InstallError::Decode)?;
        if signed.bank != state.bank {
            return Err(InstallError::OtherBank.into());
        }
        state.check_bounds(&network.id(), &signed)?;
        let certificate =
            trust.verify_certificate(signed, verifier).map_err(InstallError::Verify)?;
        self.record(Change::CertificateInstalled { record }, Vec::new());
        self.publish(&Item::Certificate(certificate.into_inner()));
        Ok(())
    }

    pub(crate) fn open_customer(&mut self, customer: CustomerId) {
        if !self.state().customers.contains_key(&customer) && general::code(&customer).is_none() {
            self.record(Change::CustomerOpened { customer }, Vec::new());
        }
    }

    pub(crate) fn link(&mut self, a: CustomerId, b: CustomerId) -> Result<(), HandleError> {
        self.require_customer(&a)?;
        self.require_customer(&b)?;
        let linked = self.state().customers.get(&a).is_some_and(|a| a.links.contains(&b));
        if !linked {
            self.record(Change::Linked { a, b }, Vec::new());
        }
        Ok(())
    }

    pub(crate) fn operate(&mut self, operation: &Operation) -> Result<(), HandleError> {
        let Operation { kind, currency, amount, reference } = *operation;
        let (debit, credit) = match kind {
            OperationKind::Fund(customer) => (Account::Nostro, Account::Customer(customer)),
            OperationKind::Withdraw(customer) => (Account::Customer(customer), Account::Nostro),
            OperationKind::Provision => (Account::LossExpense, Account::GuaranteePool),
            OperationKind::TakeBack => (Account::GuaranteePool, Account::LossExpense),
            OperationKind::WriteOff(customer) => {
                (Account::GuaranteePool, Account::DoubleSpendReceivable(customer))
            }
            OperationKind::Recover(customer) => {
                (Account::Customer(customer), Account::DoubleSpendReceivable(customer))
            }
            OperationKind::SettleWindow(bank) => (Account::DueTo(bank), Account::Nostro),
            OperationKind::ReceiveWindow(bank) => (Account::Nostro, Account::DueFrom(bank)),
            OperationKind::PayOut { author, serial, to } => {
                (Account::Reserve(self.author_id(author), serial), Account::Customer(to))
            }
            OperationKind::Transfer { from, to } => {
                self.require_customer(&from)?;
                (Account::Customer(from), Account::Customer(to))
            }
            OperationKind::GiveBack { transfer, part } => {
                let (payer, payee) = self.check_refundable(&transfer, part, operation)?;
                (Account::Customer(payee), Account::Customer(payer))
            }
        };
        if [debit, credit].iter().any(|it| EscrowId::of_ledger(it).is_some()) {
            return Err(HoldError::Escrow.into());
        }
        if debit == credit {
            return Err(OperateError::Itself.into());
        }
        if let OperationKind::Fund(customer)
        | OperationKind::Withdraw(customer)
        | OperationKind::WriteOff(customer)
        | OperationKind::Recover(customer)
        | OperationKind::PayOut { to: customer, .. }
        | OperationKind::Transfer { to: customer, .. } = kind
        {
            self.require_customer(&customer)?;
        }
        let key = Key::Operation(reference);
        let moved = [(Side::Debit, debit, amount), (Side::Credit, credit, amount)];
        let postings =
            moved.into_iter().chain(self.loan_postings(&kind, amount).into_iter().flatten());
        let transaction =
            Transaction::new(key, currency, postings).map_err(|_| OperateError::Zero)?;
        if self.is_duplicate(&transaction)? {
            return Ok(());
        }
        if kind == OperationKind::TakeBack {
            let free = self.bank.free_pool(currency);
            if i128::from(amount.minor()) > free {
                return Err(OperateError::Needed(free.max(0)).into());
            }
        }
        if let OperationKind::ReceiveWindow(bank) = kind {
            let owed = -self.state().books.balance(Account::DueFrom(bank), currency);
            if i128::from(amount.minor()) > owed {
                return Err(OperateError::Owed(bank, owed).into());
            }
        }
        if let OperationKind::PayOut { author, serial, .. } = kind {
            // Once the grant has ended, its reserve holds only the funds for lost entries.
            let grant = self.state().grant(&author, serial);
            if !grant.is_some_and(|it| it.ended && !it.missing.is_zero())
                || self.is_kept_for_review(&author, serial)
            {
                return Err(OperateError::NotMissing.into());
            }
        }
        self.check_funds(&transaction)?;
        let change = match kind {
            OperationKind::WriteOff(customer) | OperationKind::Recover(customer) => {
                let customers = &self.state().customers;
                let held = customers.get(&customer).and_then(|it| it.guaranteed.get(&currency));
                let claim = held.copied().unwrap_or_default().claim();
                if amount > claim {
                    return Err(OperateError::Claim(claim).into());
                }
                match kind {
                    OperationKind::WriteOff(_) => Change::WrittenOff { customer, currency, amount },
                    _ => Change::Recovered { customer, currency, amount },
                }
            }
            _ => Change::Operated,
        };
        self.record(change, vec![transaction]);
        match kind {
            OperationKind::SettleWindow(bank) => self.match_outgoing(bank, currency),
            OperationKind::ReceiveWindow(bank) => self.match_incoming(bank, currency, 0),
            _ => {}
        }
        Ok(())
    }
}

impl Work<'_> {
    /// Checks that a partial refund stays within the refundable amount, and returns the original
    /// transfer's payer and payee.
    pub(crate) fn check_refundable(
        &self,
        transfer: &[u8; 16],
        part: u8,
        back: &Operation,
    ) -> Result<(CustomerId, CustomerId), HandleError> {
        let network = self.bank.network.id();
        let operation = |reference| {
            self.bank.past.operation(&network, reference).and_then(|it| Operation::of(&it))
        };
        let paid = operation(*transfer).filter(|paid| paid.currency == back.currency);
        let Some((OperationKind::Transfer { from, to }, paid)) =
            paid.map(|it| (it.kind, it.amount))
        else {
            return Err(OperateError::NoTransfer.into());
        };
        if part >= PARTS_MAX || back.reference != part_of(transfer, part) {
            return Err(OperateError::Reference.into());
        }
        let others = (0..PARTS_MAX).filter(|other| *other != part);
        let others = others.filter_map(|other| operation(part_of(transfer, other)));
        let returned: u64 = others.map(|it| it.amount.minor()).sum();
        let left = paid.minor().saturating_sub(returned);
        if back.amount.minor() > left {
            return Err(OperateError::Returned(Amount::new(left).unwrap_or_default()).into());
        }
        Ok((from, to))
    }

    /// The extra postings that record a loan when a payout comes from a credit-funded reserve.
    fn loan_postings(
        &self,
        kind: &OperationKind,
        amount: Amount,
    ) -> Option<[(Side, Account, Amount); 2]> {
        let OperationKind::PayOut { author, serial, .. } = kind else { return None };
        let lent = self.state().grant(author, *serial)?.source == Source::Credit;
        let customer = self.state().authors.get(author)?.customer;
        lent.then_some([
            (Side::Debit, Account::CustomerLoan(customer), amount),
            (Side::Credit, Account::CreditCommitted, amount),
        ])
    }
}

impl GuaranteeUsage {
    /// The customer's debt to the bank. Excludes payouts under review, which may yet be reversed.
    pub(crate) fn claim(&self) -> Amount {
        self.open.sub(self.under_review).unwrap_or_default()
    }
}

impl State {
    /// Rejects a certificate that would invalidate records already signed. It may repeat a cut-off
    /// for an earlier certificate that an installed certificate already sets.
    fn check_bounds(&self, network: &NetworkId, new: &Certificate) -> Result<(), InstallError> {
        let installed = self.certificates.iter();
        let installed = installed.filter_map(|it| Signed::<Certificate>::decode(network, it).ok());
        let set: Vec<EpochBound> = installed.flat_map(|it| it.honours.to_vec()).collect();
        let takes = |bound: &&EpochBound| {
            let is_set = |it: &EpochBound| {
                it.certificate == bound.certificate && it.epoch_last <= bound.epoch_last
            };
            bound.epoch_last < self.epoch && !set.iter().any(is_set)
        };
        new.honours.iter().find(takes).map_or(Ok(()), |bound| {
            Err(InstallError::Bound {
                number: new.number,
                earlier: bound.certificate,
                epoch_last: bound.epoch_last,
                epoch: self.epoch,
            })
        })
    }
}
