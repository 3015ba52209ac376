//! House accounts: customer-type accounts that the bank itself owns, one of each kind per currency.

use hundi_journal::account::CustomerId;
use hundi_ledger::money::Currency;

const ACCOUNT_PREFIX: &[u8] = b"bank: ";
const SETTLEMENT_PREFIX: &[u8] = b"settle:";
const SAVINGS_PREFIX: &[u8] = b"saving:";
const RAIL_CHECK_PREFIX: &[u8] = b"check:";

/// The purpose of a house account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum House {
    /// Transit account, through which payments to external providers pass. Before journal format 7
    /// it also kept their fees.
    Transit,
    /// Currency exchange account. Its balance limits how much of its currency customers can buy.
    Exchange,
}

impl House {
    pub fn account(self, currency: Currency) -> CustomerId {
        CustomerId(prefixed(ACCOUNT_PREFIX, &[&[self as u8], currency.code().as_bytes()].concat()))
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Transit => "External payments",
            Self::Exchange => "Currency exchange",
        }
    }
}

/// Returns whether the bank owns the account. That includes the general ledger's accounts.
pub fn is_house(account: &CustomerId) -> bool {
    account.0.starts_with(ACCOUNT_PREFIX)
}

/// Returns the reference of an external payment's second posting: between the transit account and
/// `nostro`, or from the exchange account to the payee.
pub fn settlement_reference(payment: &[u8; 16], created_micros: u64) -> [u8; 16] {
    // Include the server's timestamp: a client chooses the payment ID but not the time, and so
    // cannot search for a hash collision.
    prefixed(SETTLEMENT_PREFIX, &[&payment[..], &created_micros.to_be_bytes()].concat())
}

/// Returns the reference of a booking's transfer between the bank's own accounts.
pub fn leg_reference(booking: &[u8; 16], index: u8) -> [u8; 16] {
    prefixed(SETTLEMENT_PREFIX, &[&booking[..], &[index]].concat())
}

/// Returns whether `reference` is a [`settlement_reference`] or a [`leg_reference`], which mark the
/// further postings of an external payment rather than a cash transaction or a payment.
pub fn is_settlement(reference: &[u8; 16]) -> bool {
    reference.starts_with(SETTLEMENT_PREFIX)
}

/// Returns the ID of the transfer from or to savings that `key` identifies.
pub fn savings_reference(key: &[u8]) -> [u8; 16] {
    prefixed(SAVINGS_PREFIX, key)
}

/// Returns whether `reference` is a [`savings_reference`]. Such money stays the customer's, so it is
/// neither income nor spending.
pub fn is_savings(reference: &[u8; 16]) -> bool {
    reference.starts_with(SAVINGS_PREFIX)
}

/// Returns the ID of the test transfer of `rail check` that `key` identifies.
pub fn rail_check_reference(key: &[u8]) -> [u8; 16] {
    prefixed(RAIL_CHECK_PREFIX, key)
}

/// Returns whether `reference` is a [`rail_check_reference`].
pub fn is_rail_check(reference: &[u8; 16]) -> bool {
    reference.starts_with(RAIL_CHECK_PREFIX)
}

fn prefixed(prefix: &[u8], key: &[u8]) -> [u8; 16] {
    let hash = blake3::derive_key("hundi 2026 house account", key);
    std::array::from_fn(|at| prefix.get(at).copied().unwrap_or(hash[at]))
}
