//! Entry state transitions, used both for new events and for reloading an entry from history
//! ([`crate::past`]).

use crate::debt::ReturnProgress;
use crate::state::event::{Change, Event};
use crate::state::refunds::Refunds;
use crate::state::{EntryState, EntryStatus};
use alloc::vec::Vec;
use hundi_ledger::id::{Hash, NetworkId};
use hundi_ledger::money::{Amount, AmountError};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::SignedHeader;
use hundi_ledger::record::proof::Claim;

impl EntryState {
    /// The state of entry `id` after `event`. `None` until an event has recorded the entry itself.
    pub(crate) fn after(
        held: Option<Self>,
        network: &NetworkId,
        id: &Hash,
        event: &Event,
    ) -> Option<Self> {
        let is_it = |header: &SignedHeader| header.header.id(network) == *id;
        match &event.change {
            Change::HeaderReceived { header } if is_it(header) => {
                Some(Self::new(header, *id, event.number))
            }
            Change::EntryReceived { header, bytes, body } if is_it(header) => Some(Self {
                bytes: Some(*bytes),
                body: body.clone(),
                standing: EntryStatus::Unopened,
                ..Self::new(header, *id, event.number)
            }),
            Change::Paid { entry, header, bytes, opened, .. } if entry == id => Some(Self {
                bytes: Some(*bytes),
                opened: Some(*opened),
                standing: EntryStatus::Decided(Outcome::Settled),
                paid: header.header.amount,
                ..Self::new(header, *id, event.number)
            }),
            change => {
                let mut entry = held?;
                // Cannot overflow: this event was applied successfully before.
                entry.apply_change(id, change).ok()?;
                Some(entry)
            }
        }
    }

    /// Whether the payee has the money, if only provisionally.
    pub(crate) fn is_paid(&self) -> bool {
        matches!(
            self.standing,
            EntryStatus::Decided(Outcome::Settled) | EntryStatus::Provisional { .. }
        )
    }

    /// Creates the state of an entry of which only the header is known.
    fn new(header: &SignedHeader, id: Hash, durable: u64) -> Self {
        Self {
            header: header.clone(),
            claim: Claim::of(&header.header, id),
            bytes: None,
            body: Vec::new(),
            durable,
            opened: None,
            standing: EntryStatus::HeaderOnly,
            receipts: Vec::new(),
            refused: false,
            freezes_epoch: None,
            paid: Amount::ZERO,
            from_guarantee: Amount::ZERO,
            refunds: Refunds::None,
            return_due: false,
        }
    }

    /// Applies a change that concerns this entry, whose id is `id`.
    pub(crate) fn apply_change(&mut self, id: &Hash, change: &Change) -> Result<(), AmountError> {
        match change {
            Change::ReceiptTaken { id, refused, freezes_epoch, .. } => {
                self.receipts.push(*id);
                self.refused |= refused;
                self.freezes_epoch = self.freezes_epoch.max(Some(*freezes_epoch));
            }
            Change::EntryOpened { opened, .. } => {
                self.opened = Some(*opened);
                self.body = Vec::new();
            }
            Change::Decided { outcome: Outcome::Contested, paid, .. } => {
                self.paid = *paid;
                self.standing = EntryStatus::Contested;
            }
            Change::Decided { outcome, paid, .. } => {
                if let EntryStatus::Provisional { from_guarantee, .. } = self.standing {
                    self.from_guarantee = from_guarantee;
                }
                self.paid = *paid;
                self.standing = EntryStatus::Decided(*outcome);
                self.return_due &= *outcome != Outcome::Returned;
                self.body = Vec::new();
            }
            Change::Refunded { refund, sum, .. } => self.refunds.set_total(*refund, *sum),
            Change::ReturnDue { .. } => self.return_due = true,
            Change::RefundWaiting { until, .. } => {
                self.standing = EntryStatus::Waiting { until: *until };
            }
            Change::PaidProvisionally { party, from_reserve, from_guarantee, .. } => {
                let (party, from_reserve, from_guarantee) =
                    (*party, *from_reserve, *from_guarantee);
                self.paid = from_reserve.add(from_guarantee)?;
                self.standing = EntryStatus::Provisional { party, from_reserve, from_guarantee };
            }
            Change::TakenBack { entry, .. } if entry == id => {
                self.paid = Amount::ZERO;
                self.standing = EntryStatus::Contested;
            }
            // A refund of this entry was reversed.
            Change::TakenBack { entry, .. } => self.refunds.remove(entry),
            other => self.return_due &= !ReturnProgress::of(other).is_some_and(|it| it.has_ended()),
        }
        Ok(())
    }
}
