//! The journal's record of a device's offline limit, as staff have set it. A limit's working state
//! is a row beside the journal, which `rebuild` corrects from the newest of these.

use borsh::{BorshDeserialize, BorshSerialize};
use hundi_journal::fact::Fact;
use hundi_ledger::id::PublicKey;
use hundi_ledger::money::Amount;

#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct LimitDecision {
    pub device: PublicKey,
    /// Zero cancels the limit.
    pub limit: Amount,
    /// Whether the limit follows the account's risk score from then on.
    pub is_scored: bool,
    /// The device's sequence number at the time. Its earlier requests are stale.
    pub since: u32,
    /// Whether counterparties see the account's name, if that was decided too.
    pub is_named: Option<bool>,
}

impl LimitDecision {
    /// The kind of the recovery record that holds a decision.
    pub const KIND: u16 = 49;

    pub fn of(fact: &Fact) -> Option<Self> {
        (fact.kind == Self::KIND).then(|| Self::try_from_slice(&fact.data).ok())?
    }
}
