//! Refunds of offline sales from the account. They are a projection of the journal, and are stored with
//! those of [orders](super::orders::offline), where statements look.

use super::orders::offline::{REFUNDS, Refund, RefundKind};
use super::rows::SqlStatement;
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_types::base::id::OperationId;
use hundi_journal::account_refund::AccountRefund;

#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct SaleRefund {
    /// The ID of the sale's first part.
    pub sale: [u8; 32],
    pub refund: Refund,
}

impl SaleRefund {
    pub fn store_stmt(&self) -> Result<SqlStatement, StoreError> {
        REFUNDS.adding(&self.refund.reference(), None, &self.refund)
    }
}

impl From<AccountRefund> for SaleRefund {
    fn from(it: AccountRefund) -> Self {
        let refund = Refund {
            key: OperationId(it.request.key),
            entry: it.request.entry.0,
            payer: it.payer.0,
            minor: it.amount().minor(),
            kind: it.request.amount.map_or(RefundKind::Remainder, |_| RefundKind::Amount),
        };
        Self { sale: it.sale.0, refund }
    }
}
