//! Deterministic bill splitting: the shares add up exactly and are identical on every phone.

use serde::{Deserialize, Serialize};

/// The method by which a bill is divided among its participants.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Split {
    /// All participants pay the same amount.
    #[default]
    Equal,
    /// Participants pay in proportion to their numbers of shares.
    Shares,
    /// Participants pay for their line items. Tax, tip and discounts are divided in proportion.
    Items,
}

impl Split {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Split::Equal => "equal",
            Split::Shares => "shares",
            Split::Items => "items",
        }
    }

    pub(crate) fn parse(word: &str) -> Option<Self> {
        [Split::Equal, Split::Shares, Split::Items].into_iter().find(|it| it.as_str() == word)
    }
}

/// Divides `sum` in proportion to `weights` by the largest remainder method, with ties going to the
/// earlier weight. If all weights are zero, so are all parts.
pub fn divide(sum: u64, weights: &[u64]) -> Vec<u64> {
    let all = weights.iter().copied().map(u128::from).sum::<u128>();
    if all == 0 {
        return vec![0; weights.len()];
    }
    let exact = |at: usize| u128::from(sum) * u128::from(weights[at]);
    let mut order: Vec<usize> = (0..weights.len()).collect();
    let mut parts: Vec<u64> =
        order.iter().map(|at| u64::try_from(exact(*at) / all).unwrap_or(sum)).collect();
    order.sort_by_key(|at| std::cmp::Reverse(exact(*at) % all));
    for (at, _) in order.into_iter().zip(parts.iter().sum()..sum) {
        parts[at] += 1;
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn rounding_remainder_goes_to_largest_fraction_then_earliest_share() {
        assert_eq!(divide(124_000, &[1; 5]), [24_800; 5]);
        assert_eq!(divide(100, &[0, 1, 1, 1]), [0, 34, 33, 33]);
        assert_eq!(divide(100, &[1, 2]), [33, 67]);
        assert_eq!(divide(100, &[0, 0]), [0, 0]);
    }

    proptest! {
        #[test]
        fn shares_sum_to_total_with_rounding_errors_below_one(
            sum in 0..1_u64 << 48,
            weights in prop::collection::vec(prop_oneof![0..3_u64, 0..1_u64 << 56], 1..50),
        ) {
            let all: u128 = weights.iter().copied().map(u128::from).sum();
            let parts = divide(sum, &weights);
            prop_assert_eq!(parts.iter().sum::<u64>(), if all == 0 { 0 } else { sum });
            for (part, weight) in parts.into_iter().zip(weights) {
                let (given, fair) = (u128::from(part) * all, u128::from(sum) * u128::from(weight));
                prop_assert!(given.abs_diff(fair) < all.max(1));
            }
        }
    }
}
