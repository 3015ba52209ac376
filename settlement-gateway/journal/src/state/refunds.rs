//! Partial refund tracking for one offline payment.

use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::Hash;
use hundi_ledger::money::Amount;

/// A payment's refunds and their amounts. `None` and `One` encode like an `Option`, for
/// compatibility with releases that allowed only one refund.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Refunds {
    /// There is no refund, or it was reversed.
    #[default]
    None,
    /// One refund. Its amount is zero if it was refused.
    One((Hash, Amount)),
    /// Several partial refunds, oldest first.
    Parts(Vec<(Hash, Amount)>),
}

impl Refunds {
    fn all(&self) -> &[(Hash, Amount)] {
        match self {
            Self::None => &[],
            Self::One(refund) => core::slice::from_ref(refund),
            Self::Parts(refunds) => refunds,
        }
    }

    /// The refunds with a non-zero amount.
    pub fn standing(&self) -> impl Iterator<Item = (Hash, Amount)> {
        self.all().iter().copied().filter(|(_, part)| !part.is_zero())
    }

    /// The total refunded.
    pub fn total(&self) -> Amount {
        sum(self.standing())
    }

    /// The total refunded, excluding `refund`.
    pub(crate) fn total_excluding(&self, refund: &Hash) -> Amount {
        sum(self.standing().filter(|(id, _)| id != refund))
    }

    /// Sets the amount of `refund` so that all refunds add up to `total`.
    pub(crate) fn set_total(&mut self, refund: Hash, total: Amount) {
        let mut refunds: Vec<_> = self.standing().filter(|(id, _)| *id != refund).collect();
        let part = total.sub(sum(refunds.iter().copied())).unwrap_or_default();
        if !part.is_zero() || refunds.is_empty() {
            refunds.push((refund, part));
        }
        *self = refunds.into();
    }

    /// Removes a reversed refund.
    pub(crate) fn remove(&mut self, refund: &Hash) {
        *self =
            self.all().iter().copied().filter(|(id, _)| id != refund).collect::<Vec<_>>().into();
    }
}

impl From<Vec<(Hash, Amount)>> for Refunds {
    fn from(refunds: Vec<(Hash, Amount)>) -> Self {
        match refunds[..] {
            [] => Self::None,
            [one] => Self::One(one),
            _ => Self::Parts(refunds),
        }
    }
}

fn sum(refunds: impl Iterator<Item = (Hash, Amount)>) -> Amount {
    refunds.fold(Amount::ZERO, |sum, (_, part)| sum.add(part).unwrap_or(Amount::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec;

    const fn refund(n: u8) -> Hash {
        Hash([n; 32])
    }

    fn amount(minor: u64) -> Amount {
        Amount::new(minor).unwrap()
    }

    #[test]
    fn partial_refund_amounts_are_derived_from_running_total() {
        let mut refunds = Refunds::default();
        refunds.set_total(refund(1), amount(5));
        refunds.set_total(refund(2), amount(12));
        refunds.set_total(refund(2), amount(12));
        let parts = vec![(refund(1), amount(5)), (refund(2), amount(7))];
        assert_eq!(refunds, Refunds::Parts(parts));
        assert_eq!((refunds.total(), refunds.total_excluding(&refund(2))), (amount(12), amount(5)));
        refunds.set_total(refund(1), amount(7));
        assert_eq!(refunds, Refunds::One((refund(2), amount(7))), "the first was refused");
        refunds.set_total(refund(2), Amount::ZERO);
        assert_eq!(refunds, Refunds::One((refund(2), Amount::ZERO)));
        assert_eq!(refunds.standing().count(), 0);
        refunds.set_total(refund(3), amount(4));
        assert_eq!(refunds, Refunds::One((refund(3), amount(4))));
        refunds.remove(&refund(3));
        assert_eq!(refunds, Refunds::None);
    }

    /// Snapshots stay compatible with older releases as long as no payment has two refunds.
    #[test]
    fn zero_or_one_refund_is_encoded_as_option() {
        for known in [None, Some((refund(1), amount(5))), Some((refund(1), Amount::ZERO))] {
            let refunds = known.map_or(Refunds::None, Refunds::One);
            assert_eq!(borsh::to_vec(&refunds).unwrap(), borsh::to_vec(&known).unwrap());
        }
    }
}
