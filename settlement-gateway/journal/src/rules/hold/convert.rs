//! Converts legacy holds (journal format 1) to the current format. The escrow account and its
//! postings are unchanged.

use crate::books::account::Account;
use crate::hold::{Actor, Deposit, EscrowId, HoldError, HoldTerms, Movement};
use crate::input::part_of;
use crate::refusal::HandleError;
use crate::state::event::Change;
use crate::work::Work;
use crate::work::transfer::leg;
use alloc::boxed::Box;
use alloc::vec;
use alloc::vec::Vec;

impl Work<'_> {
    pub(super) fn adopt(
        &mut self,
        terms: HoldTerms,
        voided_by: Option<Actor>,
    ) -> Result<(), HandleError> {
        let pot = terms.pot();
        let history = self.hold_history(pot);
        if history.hold().is_none() {
            let hold = Box::new(history.with_terms(terms, voided_by).ok_or(HoldError::Terms)?);
            hold.terms.parties().try_for_each(|party| self.require_customer(&party))?;
            self.record(Change::HoldOpened { hold, actor: Actor::Bank }, Vec::new());
            self.conclude(pot, Actor::Bank);
        }
        Ok(())
    }

    pub(super) fn void_frozen(&mut self, pot: EscrowId, actor: Actor) -> Result<(), HandleError> {
        let history = self.hold_history(pot);
        if history.hold().is_some() {
            return Err(HoldError::Terms.into());
        }
        let back = |Deposit { reference, payer, currency, amount, .. }| {
            leg(
                self.unused(part_of(&reference, 0)),
                [pot.escrow(), Account::Customer(payer)],
                amount,
                currency,
            )
            .map(|it| (Some(payer), it))
        };
        for (payer, back) in
            history.deposits().into_iter().map(back).collect::<Result<Vec<_>, _>>()?
        {
            self.record(
                Change::HoldMoved { pot, movement: Movement::Release, payer, payee: None, actor },
                vec![back],
            );
        }
        Ok(())
    }
}
