//! Ends holds, and returns their remaining money.

use crate::books::account::Account;
use crate::hold::{Actor, Ending, EscrowId, Hold, Movement};
use crate::input::{PARTS_MAX, part_of};
use crate::limits::EXPIRIES_PER_TICK_MAX;
use crate::refusal::HandleError;
use crate::state::event::Change;
use crate::work::Work;
use crate::work::transfer::leg;
use alloc::vec;
use alloc::vec::Vec;

impl Work<'_> {
    /// Expires overdue holds. Never called while rebuilding the journal, because a later import
    /// file may still contain their captures.
    pub(crate) fn expire_holds(&mut self) {
        let due = self.state().holds.due.range(..=(self.bank.hold_time(self.now), EscrowId::MAX));
        let due: Vec<EscrowId> = due.take(EXPIRIES_PER_TICK_MAX).map(|(_, pot)| *pot).collect();
        due.into_iter().for_each(|pot| self.conclude(pot, Actor::Bank));
    }

    pub(super) fn void_hold(&mut self, pot: EscrowId, actor: Actor) -> Result<(), HandleError> {
        let hold = self.find_hold(pot)?;
        if !self.has_passed(hold.due_at()) {
            self.record(Change::HoldEnded { pot, ending: Ending::Voided, actor }, Vec::new());
        }
        self.conclude(pot, actor);
        Ok(())
    }

    /// Finishes a hold that is due: pays a fully funded shared bill, records the end, and returns
    /// any remaining money.
    pub(super) fn conclude(&mut self, pot: EscrowId, actor: Actor) {
        let Some(hold) =
            self.bank.open_holds().get(&pot).filter(|it| self.has_passed(it.due_at())).cloned()
        else {
            return;
        };
        if hold.end.is_none() {
            let (ending, actor) = if hold.is_spent() {
                (Ending::Captured, actor)
            } else if hold.is_collected() {
                (self.capture_bill(&hold), Actor::Bank)
            } else {
                (Ending::Expired, Actor::Bank)
            };
            self.record(Change::HoldEnded { pot, ending, actor }, Vec::new());
        }
        while self.return_stake(pot).is_some() {}
    }

    /// Pays a fully funded shared bill, unless a legacy (format 1) retry of the same bill has paid
    /// it.
    fn capture_bill(&mut self, Hold { terms, progress, .. }: &Hold) -> Ending {
        let (pot, payer, payee) = (terms.pot(), terms.sole_payer(), terms.payee);
        let payment = payee.and_then(|to| {
            leg(pot.sum(), [pot.escrow(), Account::Customer(to)], progress.balance, terms.currency)
                .ok()
        });
        let Some(payment) = payment.filter(|_| self.operation(pot.sum()).is_none()) else {
            return Ending::Voided;
        };
        self.record(
            Change::HoldMoved {
                pot,
                movement: Movement::Capture,
                payer,
                payee,
                actor: Actor::Bank,
            },
            vec![payment],
        );
        Ending::Captured
    }

    /// Returns one payer's money, if any is left. Each payer gets its own event, since one event
    /// cannot carry 64 transactions.
    fn return_stake(&mut self, pot: EscrowId) -> Option<()> {
        let hold = self.bank.open_holds().get(&pot)?;
        let ((index, payer, amount), (_, actor)) = (hold.stakes().next()?, hold.end?);
        // Use the last partial-refund index, because refunds of a captured payment number theirs
        // from 0.
        let part = if hold.progress.is_captured { PARTS_MAX - 1 } else { 0 };
        let (currency, payee) = (hold.terms.currency, hold.terms.payee);
        let reference = self.unused(part_of(&hold.terms.funding(index), part));
        let back =
            leg(reference, [pot.escrow(), Account::Customer(payer)], amount, currency).ok()?;
        self.record(
            Change::HoldMoved {
                pot,
                movement: Movement::Return(index),
                payer: Some(payer),
                payee,
                actor,
            },
            vec![back],
        );
        Some(())
    }

    /// Derives an unused reference. An operator may have posted under the expected one, which must
    /// not trap money in escrow.
    pub(super) fn unused(&self, mut reference: [u8; 16]) -> [u8; 16] {
        while self.operation(reference).is_some() {
            reference = part_of(&reference, 0);
        }
        reference
    }
}
