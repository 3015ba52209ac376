//! Audits holds: each escrow account pays out only to the parties in its terms, and only while those allow it.

use super::Finding;
use crate::books::account::Account;
use crate::hold::{Ending, EscrowId, HoldTerms, Movement, Purpose};
use crate::state::event::{Change, Event};
use alloc::collections::BTreeMap;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::money::Currency;

#[derive(Clone, Debug, Default, BorshSerialize, BorshDeserialize)]
pub(super) struct Holds {
    is_active: bool,
    /// The terms of each hold that is open or still has money in escrow, and whether it has ended.
    seen: BTreeMap<EscrowId, (HoldTerms, bool)>,
}

type Balances = BTreeMap<(Account, Currency), i128>;

impl Holds {
    /// Checks an event against the escrow rules. `balances` must already include the event's
    /// postings.
    pub(super) fn check(&mut self, event: &Event, balances: &Balances) -> Option<Finding> {
        self.follow(event, balances).err().map(|rule| Finding::Hold(event.number, rule))
    }

    fn follow(&mut self, event: &Event, balances: &Balances) -> Result<(), &'static str> {
        let balance = |terms: &HoldTerms| {
            balances.get(&(terms.pot().escrow(), terms.currency)).copied().unwrap_or(0)
        };
        let mut postings = event.transactions.iter().flat_map(|it| it.postings());
        require(
            self.is_active || event.record_id().is_none(),
            "format 2 was used before its activation",
        )?;
        match &event.change {
            Change::FormatRaised { .. } => self.is_active = true,
            Change::HoldOpened { hold, .. } => {
                let before =
                    self.seen.insert(hold.terms.pot(), (hold.terms.clone(), hold.end.is_some()));
                require(before.is_none(), "a hold was opened twice")?;
                require(
                    balance(&hold.terms) == i128::from(hold.progress.balance.minor()),
                    "a hold does not match its escrow account",
                )?;
            }
            Change::HoldEnded { pot, ending, .. } => {
                let (terms, has_ended) =
                    self.seen.get_mut(pot).ok_or("a hold ended that was not open")?;
                require(!core::mem::replace(has_ended, true), "a hold ended twice")?;
                require(
                    *ending != Ending::Expired || terms.deadline.is_some(),
                    "a hold without a deadline expired",
                )?;
            }
            // A legacy hold (journal format 1) may have no recorded terms to check against.
            Change::HoldMoved { pot, movement: Movement::Release, .. }
                if !self.seen.contains_key(pot) => {}
            Change::HoldMoved { pot, movement, .. } => {
                let (terms, has_ended) =
                    self.seen.get(pot).ok_or("money moved in a hold that was not open")?;
                require(
                    *has_ended == matches!(movement, Movement::Return(_)),
                    "a hold paid after its end, or returned money before it",
                )?;
                let mut others = postings.filter(|it| it.account != pot.escrow());
                require(
                    others.all(|it| is_allowed(terms, *movement, it.account, it.signed())),
                    "a hold moved money against its terms",
                )?;
            }
            _ => {
                let touches_hold = postings.any(|it| {
                    EscrowId::of_ledger(&it.account).is_some_and(|pot| self.seen.contains_key(&pot))
                });
                require(!touches_hold, "a plain transfer changed an escrow account")?;
            }
        }
        if let Some(pot) = event.change.pot()
            && self
                .seen
                .get(&pot)
                .is_some_and(|(terms, has_ended)| *has_ended && balance(terms) == 0)
        {
            self.seen.remove(&pot);
        }
        Ok(())
    }
}

/// Whether a hold's terms allow `movement` to credit this amount to `account`. A debit is negative.
fn is_allowed(terms: &HoldTerms, movement: Movement, account: Account, credit: i128) -> bool {
    let share = |index: u8| {
        let payer = terms
            .payers
            .get(usize::from(index))
            .filter(|it| account == Account::Customer(it.account));
        payer.map_or(0, |it| i128::from(it.amount.minor()))
    };
    let is_payee = account == terms.payee.map_or(Account::Nostro, Account::Customer);
    match (movement, &terms.purpose) {
        (Movement::Fund(index), Purpose::Shares { .. }) => -credit == share(index),
        (Movement::Capture, Purpose::Shares { .. }) => {
            is_payee
                && credit
                    == terms.payers.iter().map(|it| i128::from(it.amount.minor())).sum::<i128>()
        }
        (Movement::Capture, Purpose::Payment { .. }) => is_payee && credit > 0,
        (Movement::Redeem(place), Purpose::Sheet(sheet)) => {
            place <= sheet.count && credit == i128::from(sheet.value.minor())
        }
        (Movement::Release, Purpose::Cover { .. }) => (1..=share(0)).contains(&credit),
        (Movement::Return(index), _) => (1..=share(index)).contains(&credit),
        _ => false,
    }
}

fn require(holds: bool, rule: &'static str) -> Result<(), &'static str> {
    if holds { Ok(()) } else { Err(rule) }
}
