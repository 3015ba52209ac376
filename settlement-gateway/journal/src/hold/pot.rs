//! Escrow accounts, and the references of their postings.

use crate::books::account::{Account, CustomerId};
use borsh::{BorshDeserialize, BorshSerialize};

/// Prefixes of escrow account ids, share references and capture references. Other ids are random or
/// hashes, so they do not collide with these.
const ESCROW_PREFIX: &[u8; 6] = b"hold: ";
const SHARE: &[u8; 5] = b"share";
const CAPTURE_PREFIX: &[u8; 7] = b"passed:";
/// Prefixes of the references that fund a batch of vouchers and redeem one voucher.
const SHEET: &[u8; 6] = b"sheet:";
const VOUCHER: &[u8; 5] = b"vouch";

/// The id of a hold, which is also the name of its escrow account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub struct EscrowId {
    /// A hash of the payment's reference. All retries of the payment share it, so the payee is paid
    /// only once.
    pub matter: [u8; 9],
    /// The retry count of the payment; 0 for the first try.
    pub attempt: u8,
}

impl EscrowId {
    /// The lowest and the highest id, for range queries.
    pub(crate) const MIN: Self = Self { matter: [0; 9], attempt: 0 };
    pub(crate) const MAX: Self = Self { matter: [u8::MAX; 9], attempt: u8::MAX };

    /// The hold that owns a ledger account, if that is an escrow account.
    pub fn of_ledger(account: &Account) -> Option<Self> {
        if let Account::Customer(id) = account { Self::of(id) } else { None }
    }

    /// Returns the hold's escrow account.
    pub fn escrow(&self) -> Account {
        Account::Customer(self.account())
    }

    /// Derives the hold id from a payment's reference and retry count.
    pub fn new(reference: &[u8; 16], attempt: u8) -> Self {
        let hash = blake3::derive_key("hundi 2026 hold", reference);
        Self { matter: core::array::from_fn(|at| hash[at]), attempt }
    }

    /// Parses an escrow account id. Returns `None` for an ordinary account.
    pub fn of(account: &CustomerId) -> Option<Self> {
        Self::read(account.0.strip_prefix(ESCROW_PREFIX)?)
    }

    /// Parses a share's reference into its hold and payer index.
    pub fn of_share(reference: &[u8; 16]) -> Option<(Self, usize)> {
        let (number, rest) = reference.strip_prefix(SHARE)?.split_first()?;
        Some((Self::read(rest)?, usize::from(*number)))
    }

    /// The id of the escrow account.
    pub fn account(&self) -> CustomerId {
        CustomerId(joined(&[ESCROW_PREFIX, &[self.attempt], &self.matter]))
    }

    /// Returns the idempotency reference for paying share `number` of a bill. A bill has at most
    /// [`super::SHARES_MAX`] shares.
    pub fn share(&self, number: usize) -> [u8; 16] {
        joined(&[SHARE, &[u8::try_from(number).unwrap_or(u8::MAX), self.attempt], &self.matter])
    }

    /// Returns the idempotency reference for paying the payee. All retries of the payment share it.
    pub fn sum(&self) -> [u8; 16] {
        joined(&[CAPTURE_PREFIX, &self.matter])
    }

    /// Returns the idempotency reference for funding a batch of vouchers.
    pub fn filling(&self) -> [u8; 16] {
        joined(&[SHEET, &[self.attempt], &self.matter])
    }

    /// The reference under which the voucher at position `place` is redeemed.
    pub fn voucher(&self, place: u16) -> [u8; 16] {
        joined(&[VOUCHER, &place.to_be_bytes(), &self.matter])
    }

    /// Whether a posting under this reference pays a payee, rather than a payer.
    pub fn is_capture(&self, reference: &[u8; 16]) -> bool {
        *reference == self.sum()
            || reference.starts_with(VOUCHER) && reference.ends_with(&self.matter)
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        let (attempt, matter) = bytes.split_first()?;
        Some(Self { matter: matter.try_into().ok()?, attempt: *attempt })
    }
}

fn joined(parts: &[&[u8]]) -> [u8; 16] {
    let mut bytes = parts.iter().copied().flatten();
    core::array::from_fn(|_| bytes.next().copied().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escrow_ids_round_trip_and_retries_share_capture_reference() {
        let (first, second) = (EscrowId::new(&[7; 16], 0), EscrowId::new(&[7; 16], 1));
        assert_eq!(EscrowId::of(&second.account()), Some(second));
        assert_eq!(EscrowId::of_share(&second.share(63)), Some((second, 63)));
        assert_eq!(
            (EscrowId::of(&CustomerId([7; 16])), EscrowId::of_share(&first.sum())),
            (None, None)
        );
        assert!(first.account() != second.account() && first.share(0) != second.share(0));
        assert_eq!(first.sum(), second.sum());
        assert_ne!(first.sum(), EscrowId::new(&[8; 16], 0).sum());
    }
}
