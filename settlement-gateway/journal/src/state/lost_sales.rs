//! Sales that a restore has lost, and what has been paid for them without their entries.
//!
//! Staff can pay out the reserve that is kept for such sales. They name a grant and an account, but
//! no sale, so the amount counts against that account's lost sales under that grant.

use crate::books::account::CustomerId;
use crate::fact;
use crate::input::{Operation, OperationKind};
use crate::record::derive_id;
use crate::state::State;
use crate::state::event::{Change, Event};
use alloc::collections::BTreeMap;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{Hash, PublicKey, Serial};
use hundi_ledger::money::Amount;

/// The paying device, its grant, and the payee's account.
pub(crate) type Parties = (PublicKey, Serial, CustomerId);

/// A sale that is being paid, and how much of it staff have paid out before.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct LostSale {
    pub(crate) entry: Hash,
    pub(crate) parties: Parties,
    pub(crate) amount: Amount,
    pub(crate) paid_out: Amount,
    /// Whether cover pays the rest, which leaves that part in the reserve.
    pub(crate) is_claim: bool,
}

impl LostSale {
    pub(crate) fn id(entry: &Hash) -> [u8; 16] {
        derive_id("lost sale", &entry.0)
    }

    pub(crate) fn of(change: &Change) -> Option<Self> {
        let Change::Noted { fact } = change else { return None };
        fact.read(fact::LOST_SALE)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(crate) struct PaidOut {
    /// The pay-outs less the sales that they have paid, in minor units. A rebuild replays the sales
    /// first, so it can be negative.
    pub(crate) unmatched: i128,
    /// Whether cover has paid one of the sales.
    pub(crate) is_claimed: bool,
}

pub(crate) type LostSales = BTreeMap<Parties, PaidOut>;

impl State {
    pub(super) fn note_lost_sale(&mut self, event: &Event) {
        if let Some(sale) = LostSale::of(&event.change) {
            let total = self.lost_sales.entry(sale.parties).or_default();
            total.unmatched -= i128::from(sale.paid_out.minor());
            total.is_claimed |= sale.is_claim;
        } else if event.change == Change::Operated
            && let Some(Operation { kind, amount, .. }) =
                event.transactions.first().and_then(Operation::of)
            && let OperationKind::PayOut { author, serial, to } = kind
        {
            let total = self.lost_sales.entry((author, serial, to)).or_default();
            total.unmatched += i128::from(amount.minor());
        }
    }
}
