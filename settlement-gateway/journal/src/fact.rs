//! Facts: journalled state that must survive a restore from backup, such as an account suspension,
//! a revoked key or the cause of a general ledger entry.

use crate::input::Operation;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec;

/// Maximum size of the payload of a [`Fact`], in bytes.
pub const DATA_BYTES_MAX: usize = 1_024;

/// A journalled piece of security state, such as a key revocation. This crate stores it without
/// interpreting it, so a new kind needs no new journal format. It can never be erased, and so must
/// contain no personal data and no secret. Kinds from `0xff00` are reserved for this crate.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Fact {
    /// The idempotency reference.
    pub id: [u8; 16],
    /// The time of first recording, Unix microseconds. Rebuilding the journal preserves it.
    pub at_micros: u64,
    /// The type of `data`.
    pub kind: u16,
    /// The encoded content.
    pub data: Vec<u8>,
}

/// The `kind` of an input whose data is another fact's kind and data, and transfers. Never stored.
const WITH_TRANSFERS: u16 = u16::MAX;

/// The `kind` of an [`UnpaidEntry`](crate::debt::UnpaidEntry).
pub(crate) const UNPAID_ENTRY: u16 = 0xff00;
/// The `kind` of an entry's id and the staff's [`Decision`](crate::debt::Decision) on it.
pub(crate) const DEBT_DECISION: u16 = 0xff01;
/// The `kind` of the id of an entry up to which a log advances, despite a gap.
pub(crate) const GAP_SKIPPED: u16 = 0xff02;
/// The `kind` of a device's new [cover](crate::state::covers::CoverSigned).
pub(crate) const COVER: u16 = 0xff03;
/// The `kind` of a claim deadline that has passed, and the covered device.
pub(crate) const COVER_EXPIRED: u16 = 0xff04;
/// The `kind` of a [`Payout`](crate::payout::Payout).
pub(crate) const PAYOUT: u16 = 0xff05;
/// The `kind` of a [`Finding`](crate::state::liability::Finding).
pub(crate) const FINDING: u16 = 0xff06;
/// The `kind` of the id of a thief's entry, whose reimbursement the event posts or takes back.
pub(crate) const REIMBURSEMENT: u16 = 0xff07;
/// The `kind` of an entry's id, and of the amount of its payout that waits for it after a rebuild.
pub(crate) const PAYOUT_PARKED: u16 = 0xff08;
/// The `kind` of a device's [archived grants](crate::state::archived::ArchivedGrants).
pub(crate) const GRANTS_ARCHIVED: u16 = 0xff09;
/// The `kind` of the key and id of a record that was published again after a key rotation.
pub(crate) const REPUBLISHED: u16 = 0xff0a;
/// The `kind` of a [`Receivable`](crate::debt::Receivable).
pub(crate) const RECEIVABLE: u16 = 0xff0b;
/// The `kind` of a [`ReturnProgress`](crate::debt::ReturnProgress).
pub(crate) const RETURN_PROGRESS: u16 = 0xff0c;
/// The `kind` of the [`Debt`](crate::debt::Debt) for a refused sale from another bank.
pub(crate) const CLEARED_REFUSAL: u16 = 0xff0d;
/// The `kind` of an entry's id and the staff's [`Decision`](crate::debt::Decision) on its refusal.
pub(crate) const REFUSAL_DECISION: u16 = 0xff0e;
/// The `kind` of a [`LostSale`](crate::state::lost_sales::LostSale).
pub(crate) const LOST_SALE: u16 = 0xff0f;
/// The `kind` of an advance's [terms](crate::state::advances::Terms).
pub(crate) const ADVANCE_TERMS: u16 = 0xff10;
/// The `kind` of the key of a device whose spent advance the event pays from the pool.
pub(crate) const ADVANCE_WRITE_OFF: u16 = 0xff11;
/// The `kind` of an advance's [loan](crate::state::advances::Loan), which the event lends or repays.
pub(crate) const ADVANCE_LOAN: u16 = 0xff12;
/// The `kind` of an [`AccountRefund`](crate::account_refund::AccountRefund), which the event pays.
pub(crate) const ACCOUNT_REFUND: u16 = 0xff13;

impl Fact {
    /// Whether the rules recorded this fact themselves. It is then neither exported nor projected.
    pub(crate) fn is_derived(&self) -> bool {
        matches!(
            self.kind,
            UNPAID_ENTRY
                | GAP_SKIPPED
                | COVER_EXPIRED
                | PAYOUT_PARKED
                | GRANTS_ARCHIVED
                | REPUBLISHED
                | RETURN_PROGRESS
                | ADVANCE_LOAN
        )
    }

    /// Whether only the rules may record this fact.
    pub(crate) fn is_reserved(&self) -> bool {
        self.is_derived()
            || matches!(
                self.kind,
                COVER | PAYOUT | FINDING | REIMBURSEMENT | RECEIVABLE..=ACCOUNT_REFUND
            )
    }

    /// Decodes the data, if the fact is of this kind.
    pub(crate) fn read<T: BorshDeserialize>(&self, kind: u16) -> Option<T> {
        (self.kind == kind).then(|| borsh::from_slice(&self.data).ok())?
    }

    /// Wraps the fact so that [`Input::Note`](crate::input::Input::Note) posts `transfers` in the same
    /// event, in order, and all or none. They may use [general ledger accounts](crate::books::general).
    /// Needs a bank that is not halted.
    #[must_use]
    pub fn with_transfers(self, transfers: &[Operation]) -> Self {
        let data = codec::encode(&(self.kind, &self.data, transfers));
        Self { kind: WITH_TRANSFERS, data, ..self }
    }

    /// Undoes [`Fact::with_transfers`], if it was applied. Returns `None` for malformed data.
    pub(crate) fn split(self) -> Option<(Self, Option<Vec<Operation>>)> {
        if self.kind != WITH_TRANSFERS {
            return Some((self, None));
        }
        let (kind, data, transfers) = borsh::from_slice(&self.data).ok()?;
        Some((Self { kind, data, ..self }, Some(transfers)))
    }
}
