//! Shop cover as a device sees it: what its bank guarantees, and what it has to claim.
//!
//! Cover and claims travel as [mail](crate::mail). A driver that reaches the bank only by HTTP can
//! send each due [`CoverExchange`] instead, and pass the response back as [`crate::Control::Cover`].

use crate::engine::Engine;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::cover::{ClaimError, Cover, CoverClaim};
use hundi_ledger::id::Hash;
use hundi_ledger::money::Amount;

/// The bank's guarantee for one incoming entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Guarantee {
    /// The time by which this device must reach its bank, in Unix seconds.
    pub present_by: u32,
    /// Whether it is open, claimed or finished.
    pub status: GuaranteeStatus,
}

/// The state of a [`Guarantee`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum GuaranteeStatus {
    /// The sale is waiting to settle as usual.
    Open,
    /// The sale has not settled, and is claimed at the next contact with the bank.
    Claiming,
    /// The sale did not need the guarantee.
    Settled,
    /// The bank has paid the claim.
    Paid,
    /// The bank has refused the claim.
    Refused(ClaimError),
}

/// A device's cover and its use, from [`Engine::cover`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CoverView {
    /// The newest cover that the bank has sent, even if it has ended.
    pub cover: Option<Cover>,
    /// Whether it guarantees new sales.
    pub is_active: bool,
    /// The largest sale to a new customer that it would guarantee.
    pub room: Amount,
    /// The total of the guaranteed sales that are not settled or answered.
    pub pending: Amount,
    /// The number of entries that wait to be claimed.
    pub claims_due: usize,
    /// Whether the device refuses sales that are not guaranteed.
    pub is_guaranteed_only: bool,
}

/// A device's advance, from [`Engine::advance`]. With one, the device can spend its guaranteed sales
/// before they settle.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AdvanceView {
    /// The most that the bank offers to lend.
    pub offered: Amount,
    /// The most that the owner has agreed to with [`crate::Control::Advance`].
    pub agreed: Amount,
    /// Whether the bank has yet to confirm that decision.
    pub is_pending: bool,
    /// Whether the device's grants may hold credit, so that it limits its own spending.
    pub is_binding: bool,
    /// What the owner had spent beyond her own money at the bank's last news.
    pub short: Amount,
    /// Whether the bank has marked the account as a village agent.
    pub is_agent: bool,
}

/// A request to the bank that renews the cover and claims, from [`Engine::cover_exchange`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CoverExchange {
    /// Whether a claim is waiting, or the bank has announced another cover.
    pub is_due: bool,
    /// The signed cover that the device holds; empty if none.
    pub cover: Vec<u8>,
    /// As many claims as fit in one request.
    pub claims: Vec<CoverClaim>,
}

impl Engine {
    /// Returns the device's cover at `now` (Unix seconds).
    pub fn cover(&self, now: u32) -> CoverView {
        self.wallet().map(|wallet| wallet.cover_view(self.replica(), now)).unwrap_or_default()
    }

    /// Returns the device's advance.
    pub fn advance(&self) -> AdvanceView {
        self.wallet().map(|wallet| wallet.advance_view()).unwrap_or_default()
    }

    /// Returns the guarantee that an incoming entry got when this device accepted it, if any.
    pub fn guarantee(&self, id: &Hash) -> Option<Guarantee> {
        self.wallet()?.guarantee(id).or_else(|| self.wallet()?.archived_guarantee(id))
    }

    /// Returns the next request about the cover.
    pub fn cover_exchange(&self) -> CoverExchange {
        self.wallet().map(|wallet| wallet.cover_exchange()).unwrap_or_default()
    }
}
