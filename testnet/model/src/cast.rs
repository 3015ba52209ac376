//! The model's payers, payees, grants and payments: the smallest set that exercises every clause of
//! the settlement rule.
//!
//! The honest payer signs one payment. The double spender (equivocator) signs one payment and then
//! two conflicting branches, one per payee: a single payment of its whole remaining limit, or two
//! smaller ones. Whichever branch arrives first leaves too little for the other.

/// A payer. Each uses its own currency, so this type also identifies a currency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Author {
    /// Never signs conflicting entries.
    Honest,
    /// Double-spends, by signing two entries with one sequence number.
    Equivocator,
}

impl Author {
    /// Both payers.
    pub const ALL: [Self; 2] = [Self::Honest, Self::Equivocator];

    /// Returns the limit of the payer's spending grant, which its reserve backs in full.
    pub fn limit(self) -> i8 {
        match self {
            Self::Honest => 2,
            Self::Equivocator => 4,
        }
    }

    /// Returns the limit of the payer's second grant, which it never uses.
    pub fn spare(self) -> i8 {
        match self {
            Self::Honest => 0,
            Self::Equivocator => 1,
        }
    }

    /// Returns the amount that the bank pays beyond the reserves after a double spend. The numbers
    /// are chosen so that the solvency bound is reached exactly, and the random payout order
    /// decides who is paid.
    pub fn guarantee(self) -> i8 {
        match self {
            Self::Honest => 0,
            Self::Equivocator => 1,
        }
    }

    /// Returns the maximum that the payer's grants may pay in total.
    pub fn most(self) -> i8 {
        self.limit() + self.spare() + self.guarantee()
    }

    /// Iterates over the entries that the payer signed.
    pub fn entries(self) -> impl Iterator<Item = Entry> + Clone {
        Entry::ALL.into_iter().filter(move |entry| entry.author() == self)
    }
}

/// The recipient of a payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Payee {
    /// The first payee.
    First,
    /// The second payee.
    Second,
}

/// A signed payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Entry {
    /// The honest payer's only payment.
    Honest,
    /// The double spender's first payment, which precedes the two conflicting branches of its log.
    Below,
    /// The first of two conflicting log branches: a payment of the whole remaining limit, to the
    /// first payee.
    Whole,
    /// The second of two conflicting log branches: a payment of part of the remaining limit, to the
    /// second payee.
    Part,
    /// The payment that follows `Part` in its log branch, to the same payee.
    Rest,
}

/// The contents of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Terms {
    /// The payer.
    pub author: Author,
    /// The entry's sequence number in the payer's log.
    pub sequence: u8,
    /// The preceding entry in the log.
    pub previous: Option<Entry>,
    /// The payer's running total before this payment.
    pub start: i8,
    /// The payment amount.
    pub amount: i8,
    /// The recipient.
    pub payee: Payee,
}

impl Entry {
    /// All entries, ordered by payer and sequence number.
    pub const ALL: [Self; 5] = [Self::Honest, Self::Below, Self::Whole, Self::Part, Self::Rest];

    /// Returns the entry's contents.
    pub fn terms(self) -> Terms {
        use Author::{Equivocator, Honest};
        use Payee::{First, Second};
        let (author, sequence, previous, start, amount, payee) = match self {
            Self::Honest => (Honest, 0, None, 0, 1, Second),
            Self::Below => (Equivocator, 0, None, 0, 1, First),
            Self::Whole => (Equivocator, 1, Some(Self::Below), 1, 3, First),
            Self::Part => (Equivocator, 1, Some(Self::Below), 1, 2, Second),
            Self::Rest => (Equivocator, 2, Some(Self::Part), 3, 1, Second),
        };
        Terms { author, sequence, previous, start, amount, payee }
    }

    /// Returns the payer.
    pub fn author(self) -> Author {
        self.terms().author
    }

    /// Returns the payment amount.
    pub fn amount(self) -> i8 {
        self.terms().amount
    }

    /// Returns the payer's running total after this payment (`spent_total`).
    pub fn total(self) -> i8 {
        self.terms().start + self.terms().amount
    }

    /// Whether the bank must pay this entry regardless of others, because its payer is honest or it
    /// precedes the double spend.
    pub fn is_owed(self) -> bool {
        matches!(self, Self::Honest | Self::Below)
    }

    /// Whether an honest payer could not have signed both entries. Implements the contradiction
    /// rules of `docs/protocol/protocol.md` for payments under one grant.
    pub fn contradicts(self, other: Self) -> bool {
        if self == other || self.author() != other.author() {
            return false;
        }
        let ordered = self.terms().sequence <= other.terms().sequence;
        let (a, b) = if ordered { (self, other) } else { (other, self) };
        let (at, next) = (a.terms().sequence, b.terms());
        at == next.sequence
            || a.total() > next.start
            || next.sequence == at + 1 && (next.previous != Some(a) || next.start != a.total())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_entries_from_diverging_copies_of_log_conflict() {
        for a in Entry::ALL {
            for b in Entry::ALL {
                let branches = (a == Entry::Whole && matches!(b, Entry::Part | Entry::Rest))
                    || (b == Entry::Whole && matches!(a, Entry::Part | Entry::Rest));
                assert_eq!(a.contradicts(b), branches, "{a:?} {b:?}");
            }
        }
    }

    #[test]
    fn double_spender_exceeds_limit_only_across_both_log_copies() {
        for entry in Entry::ALL {
            assert!(entry.total() <= entry.author().limit(), "{entry:?}");
        }
        let all: i8 = Author::Equivocator.entries().map(Entry::amount).sum();
        assert!(all > Author::Equivocator.most(), "both branches are more than the bank ever pays");
    }
}
