//! Offline limit tiers by risk score, and the reasons shown to the customer.

use crate::card::{Card, Score};
use crate::facts::{Facts, Input};
use std::fmt;
use std::str::FromStr;

/// Accounts younger than this many days cannot get the highest limit.
const NEWCOMER_DAYS: u32 = 30;
/// The KYC tier of a customer with verified identity.
const IDENTIFIED: u32 = 2;

/// Limit tiers: pairs of an exclusive upper score bound and a limit in major units. Scores beyond
/// the last tier get a limit of zero.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tiers(Vec<(Score, u32)>);

impl Default for Tiers {
    fn default() -> Self {
        let tiers = [(200, 5_000), (400, 3_000), (600, 1_500), (800, 500), (900, 100)];
        Self(tiers.map(|(below, limit)| (Score(below), limit)).into())
    }
}

impl FromStr for Tiers {
    type Err = ();

    /// Parses at least two tiers, such as `0.2:5000, 0.4:3000`. Scores must rise and limits fall.
    fn from_str(text: &str) -> Result<Self, ()> {
        let tier = |text: &str| {
            let (below, limit) = text.split_once(':')?;
            let below = below.trim().parse().ok().filter(|it| (0.001..=1.0).contains(it))?;
            Some((Score::nearest(below), limit.trim().parse().ok()?))
        };
        let tiers: Vec<(Score, u32)> = text.split(',').map(tier).collect::<Option<_>>().ok_or(())?;
        let falls = tiers.array_windows().all(|[one, next]| one.0 < next.0 && one.1 > next.1);
        (falls && tiers.len() > 1).then_some(Self(tiers)).ok_or(())
    }
}

impl fmt::Display for Tiers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let tiers: Vec<_> =
            self.0.iter().map(|(below, limit)| format!("{below}:{limit}")).collect();
        f.write_str(&tiers.join(", "))
    }
}

/// A change that would raise a customer's limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LimitImprovement {
    /// The bank clears the disputes and fraud flags.
    Cleared,
    /// The customer verifies their identity.
    Identity,
    /// The customer waits this many days.
    Days(u32),
}

impl Tiers {
    /// Returns the tiers, each as an exclusive upper score bound and a limit in major units.
    pub fn all(&self) -> &[(Score, u32)] {
        &self.0
    }

    /// Returns the same score bands, with `scale` applied to each limit.
    #[must_use]
    pub fn scaled(&self, scale: impl Fn(u32) -> u32) -> Self {
        Self(self.0.iter().map(|&(below, limit)| (below, scale(limit))).collect())
    }

    /// Returns a customer's offline limit, in major units. With any scorecard, a new customer never
    /// gets the top tier, and a fraud flag lowers the limit by at least one tier.
    pub fn limit(&self, card: &Card, facts: &Facts) -> u32 {
        let place = |facts: &Facts| {
            let score = card.score(facts);
            let place = self.0.partition_point(|(below, _)| *below <= score);
            place.max(usize::from(facts[Input::Days] < NEWCOMER_DAYS))
        };
        let flagged = place(&facts.with(Input::Flags, 0)) + usize::from(facts[Input::Flags] > 0);
        self.0.get(place(facts).max(flagged)).map_or(0, |(_, limit)| *limit)
    }

    /// Returns the first change that would raise the limit, and the resulting limit.
    pub fn next(&self, card: &Card, facts: &Facts) -> Option<(LimitImprovement, u32)> {
        let later = |days| {
            let later = |input| facts[input].saturating_add(days);
            let facts = facts.with(Input::Days, later(Input::Days)).with(Input::DayPaid, 0);
            (LimitImprovement::Days(days), facts.with(Input::DeviceDays, later(Input::DeviceDays)))
        };
        let ways = [
            (LimitImprovement::Cleared, facts.with(Input::Disputes, 0).with(Input::Flags, 0)),
            (LimitImprovement::Identity, facts.with(Input::Tier, IDENTIFIED)),
        ];
        let now = self.limit(card, facts);
        let ways = ways.into_iter().chain((1..=365).map(later));
        ways.map(|(way, facts)| (way, self.limit(card, &facts))).find(|(_, limit)| *limit > now)
    }
}

/// Returns the inputs shown to a customer as reasons: always account age, payments and disputes,
/// plus any that count against them.
pub fn disclosed_inputs(card: &Card, facts: &Facts) -> impl Iterator<Item = Input> {
    Input::ALL.into_iter().filter(|&input| {
        let counts = card.points(input, facts[input]) > card.points(input, Facts::ORDINARY[input]);
        match input {
            Input::Days | Input::Payments | Input::Disputes => true,
            Input::Flags => facts[input] > 0,
            // Mention a new phone only if it is newer than the account, since every new customer's
            // phone is new.
            Input::DeviceDays => counts && facts[input] + 1 < facts[Input::Days],
            _ => counts,
        }
    })
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use proptest::prelude::*;
    use proptest::test_runner::{Config, RngSeed, TestRunner};

    fn flat(base: i16) -> Card {
        Card { base, steps: [].into() }
    }

    /// Asserts monotonicity: increasing one input never moves the score or limit against that
    /// input's risk direction.
    pub(crate) fn keeps_directions(card: &Card) {
        let value = || prop_oneof![0..5_u32, 0..400_u32, 0..60_000_u32, any::<u32>()];
        let cases = (proptest::array::uniform9(value()), 0..Input::ALL.len(), value());
        let config = Config {
            cases: 3_000,
            rng_seed: RngSeed::Fixed(46),
            failure_persistence: None,
            ..Config::default()
        };
        let holds = TestRunner::new(config).run(&cases, |(facts, input, more)| {
            let (less, input) = (Facts(facts), Input::ALL[input]);
            let more = less.with(input, less[input].saturating_add(more));
            let (safer, riskier) = if input.is_risk() { (less, more) } else { (more, less) };
            prop_assert!(card.score(&safer) <= card.score(&riskier));
            let tiers = Tiers::default();
            prop_assert!(tiers.limit(card, &safer) >= tiers.limit(card, &riskier));
            Ok(())
        });
        holds.unwrap();
    }

    #[test]
    fn default_scorecard_is_monotonic_in_every_input() {
        keeps_directions(&Card::usual());
    }

    #[test]
    fn limit_changes_exactly_at_tier_score_boundaries() {
        let edges =
            [(-140, 5_000), (-138, 3_000), (-41, 3_000), (-40, 1_500), (40, 1_500), (41, 500)];
        for (points, limit) in
            edges.into_iter().chain([(138, 500), (139, 100), (219, 100), (220, 0)])
        {
            assert_eq!(Tiers::default().limit(&flat(points), &Facts::ORDINARY), limit, "{points}");
        }
    }

    #[test]
    fn new_account_or_fraud_flag_lowers_limit_by_one_tier() {
        let limit = |days, flags| {
            let facts = Facts::ORDINARY.with(Input::Days, days).with(Input::Flags, flags);
            Tiers::default().limit(&flat(-900), &facts)
        };
        assert_eq!(
            [limit(30, 0), limit(29, 0), limit(30, 1), limit(29, 1)],
            [5_000, 3_000, 3_000, 1_500]
        );
    }

    #[test]
    fn customer_is_shown_first_change_that_raises_limit() {
        let (tiers, card) = (Tiers::default(), Card::usual());
        let facts = Facts::ORDINARY.with(Input::Payments, 14).with(Input::DeviceDays, 60);
        let words: Vec<_> = disclosed_inputs(&card, &facts).map(|it| it.words(facts[it])).collect();
        assert_eq!(words, ["2 months with us", "14 payments in 30 days", "no disputes"]);
        assert_eq!(tiers.limit(&card, &facts), 1_500);
        assert_eq!(tiers.next(&card, &facts), Some((LimitImprovement::Identity, 3_000)));
        assert_eq!(
            tiers.next(&card, &facts.with(Input::Disputes, 1)),
            Some((LimitImprovement::Cleared, 1_500))
        );
        assert_eq!(
            tiers.next(&card, &facts.with(Input::Tier, 3)),
            Some((LimitImprovement::Days(120), 5_000))
        );
        assert_eq!(tiers.next(&flat(-900), &facts), None);
    }

    #[test]
    fn limit_tiers_round_trip_and_invalid_text_is_rejected() {
        assert_eq!(Tiers::default().to_string().parse(), Ok(Tiers::default()));
        for wrong in
            ["", "0.5:100", "0.5:100, 0.4:50", "0.4:50, 0.5:100", "20:100, 40:50", "NaN:9, 1:1"]
        {
            assert_eq!(wrong.parse::<Tiers>(), Err(()), "{wrong}");
        }
    }
}
