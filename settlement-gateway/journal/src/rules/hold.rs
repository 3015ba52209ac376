//! Opens, captures, cancels and expires holds (money in escrow). All checks precede the first
//! event, so a rejected command changes nothing.

mod convert;
mod cover;
mod end;

use crate::books::account::{Account, CustomerId};
use crate::books::transaction::Transaction;
use crate::hold::{
    Actor, Ending, EscrowId, History, Hold, HoldError, HoldInput, HoldTerms, Movement, Progress,
    Purpose,
};
use crate::record::sheet_id;
use crate::refusal::{HandleError, OperateError};
use crate::state::event::Change;
use crate::work::Work;
use crate::work::transfer::leg;
use alloc::boxed::Box;
use alloc::vec;
use hundi_ledger::money::Amount;

impl Work<'_> {
    pub(crate) fn decide_hold(&mut self, input: HoldInput) -> Result<(), HandleError> {
        match input {
            HoldInput::Open { terms, actor } => self.open_hold(*terms, actor),
            HoldInput::Fund { pot, payer } => self.fund_share(pot, payer),
            HoldInput::Capture { pot, amount, actor } => self.capture(pot, amount, actor),
            HoldInput::Redeem { pot, place, payee, is_claim, actor } => {
                self.redeem((pot, place), payee, is_claim, actor)
            }
            HoldInput::Void { pot, actor } => self.void_hold(pot, actor),
            HoldInput::ReleaseCover(release) => self.release_cover(release),
            HoldInput::Adopt { terms, voided_by } => self.adopt(*terms, voided_by),
            HoldInput::VoidFrozen { pot, actor } => self.void_frozen(pot, actor),
        }
    }

    fn open_hold(&mut self, terms: HoldTerms, actor: Actor) -> Result<(), HandleError> {
        let (pot, total) =
            (terms.pot(), terms.total().filter(|_| terms.is_valid()).ok_or(HoldError::Terms)?);
        let history = self.hold_history(pot);
        if history.hold().is_some_and(|it| it.terms == terms) {
            return Ok(());
        }
        let mut attempts = self
            .bank
            .open_holds()
            .range(EscrowId { attempt: 0, ..pot }..=EscrowId { attempt: u8::MAX, ..pot });
        if !history.is_empty() || attempts.next().is_some() {
            return Err(HoldError::Exists.into());
        }
        if self.operation(pot.sum()).is_some() {
            return Err(HoldError::Ended(Ending::Captured).into());
        }
        if terms.number().is_some_and(|number| self.has_record(sheet_id(number))) {
            return Err(HoldError::NumberTaken.into());
        }
        if self.has_passed(terms.deadline) {
            return Err(HoldError::Ended(Ending::Expired).into());
        }
        terms.parties().try_for_each(|party| self.require_customer(&party))?;
        let (mut progress, mut transactions) = (Progress::default(), vec![]);
        if !matches!(terms.purpose, Purpose::Shares { .. }) {
            let funding = leg(
                terms.funding(0),
                [Account::Customer(terms.owner), pot.escrow()],
                total,
                terms.currency,
            )?;
            if self.operation(terms.funding(0)).is_some() {
                return Err(OperateError::Reference.into());
            }
            self.check_funds(&funding)?;
            transactions.push(funding);
            progress = Progress { funded: [0].into(), balance: total, ..progress };
        }
        self.record(
            Change::HoldOpened { hold: Box::new(Hold { terms, progress, end: None }), actor },
            transactions,
        );
        Ok(())
    }

    fn fund_share(&mut self, pot: EscrowId, index: u8) -> Result<(), HandleError> {
        let hold = self.find_hold(pot)?;
        let payer = *hold.terms.payers.get(usize::from(index)).ok_or(HoldError::Terms)?;
        let funding = leg(
            hold.terms.funding(index),
            [Account::Customer(payer.account), pot.escrow()],
            payer.amount,
            hold.terms.currency,
        )?;
        let parties = [Some(payer.account), hold.terms.payee];
        self.move_once(
            &hold,
            Movement::Fund(index),
            parties,
            Actor::Account(payer.account),
            funding,
        )
    }

    fn capture(
        &mut self,
        pot: EscrowId,
        amount: Option<Amount>,
        actor: Actor,
    ) -> Result<(), HandleError> {
        let hold = self.find_hold(pot)?;
        let HoldTerms { purpose: Purpose::Payment { .. }, owner, payee, currency, .. } = hold.terms
        else {
            return Err(HoldError::Terms.into());
        };
        let amount = amount.or(hold.terms.total()).ok_or(HoldError::Terms)?;
        let payment = leg(
            pot.sum(),
            [pot.escrow(), payee.map_or(Account::Nostro, Account::Customer)],
            amount,
            currency,
        )?;
        self.move_once(&hold, Movement::Capture, [Some(owner), payee], actor, payment)
    }

    fn redeem(
        &mut self,
        (pot, place): (EscrowId, u16),
        payee: CustomerId,
        is_claim: bool,
        actor: Actor,
    ) -> Result<(), HandleError> {
        let hold = self.find_hold(pot)?;
        let sheet = match hold.terms.purpose {
            Purpose::Sheet(sheet)
                if (1..=sheet.count).contains(&place)
                    && hold.terms.payee.is_none_or(|it| it == payee) =>
            {
                sheet
            }
            _ => return Err(HoldError::Terms.into()),
        };
        self.require_non_escrow(&payee)?;
        let is_unpaid = hold.end.is_none() && !hold.progress.redeemed.contains(&place);
        if is_unpaid && !is_claim && self.has_passed(Some(sheet.valid_until)) {
            return Err(HoldError::Ended(Ending::Expired).into());
        }
        let payment = leg(
            pot.voucher(place),
            [pot.escrow(), Account::Customer(payee)],
            sheet.value,
            hold.terms.currency,
        )?;
        self.move_once(
            &hold,
            Movement::Redeem(place),
            [Some(hold.terms.owner), Some(payee)],
            actor,
            payment,
        )
    }

    /// Posts a transaction to an open hold's escrow account. Idempotent.
    fn move_once(
        &mut self,
        hold: &Hold,
        movement: Movement,
        [payer, payee]: [Option<CustomerId>; 2],
        actor: Actor,
        transaction: Transaction,
    ) -> Result<(), HandleError> {
        if self.is_duplicate(&transaction)? {
            return Ok(());
        }
        if let Some(ending) =
            hold.ending().or(self.has_passed(hold.terms.deadline).then_some(Ending::Expired))
        {
            return Err(HoldError::Ended(ending).into());
        }
        self.check_funds(&transaction)?;
        let pot = hold.terms.pot();
        self.record(Change::HoldMoved { pot, movement, payer, payee, actor }, vec![transaction]);
        self.conclude(pot, actor);
        Ok(())
    }

    fn find_hold(&self, pot: EscrowId) -> Result<Hold, HoldError> {
        self.bank
            .open_holds()
            .get(&pot)
            .cloned()
            .or_else(|| self.hold_history(pot).hold())
            .ok_or(HoldError::Unknown)
    }

    fn hold_history(&self, pot: EscrowId) -> History {
        History::read(&self.bank.past, &self.bank.network.id(), pot)
    }

    fn has_passed(&self, deadline: Option<u64>) -> bool {
        deadline.is_some_and(|deadline| deadline <= self.bank.hold_time(self.now))
    }
}
