//! A deterministic search for the fraud rules that detect most within a false-positive budget.

use super::population::Account;
use super::{AnyRule, hold_flow};
use crate::town::process::check_interrupted;
use anyhow::Result;
use hundi_risk::card::Card;
use hundi_risk::flows::FlowKind;
use hundi_risk::rules::{Action, Kind, Rule};

/// The values of `above` to try with every threshold.
const ABOVE: [u32; 12] =
    [0, 500, 1_000, 2_000, 3_000, 5_000, 7_500, 10_000, 15_000, 20_000, 30_000, 50_000];

/// What every candidate setting of every rule matches. A case is either an honest payment or a
/// whole episode of fraud.
pub(super) struct Search {
    /// The candidates, grouped by rule. A bank can have one setting of each rule.
    rules: Vec<Vec<Candidate>>,
    /// Whether each case is fraud.
    is_fraud: Vec<bool>,
}

/// The setting of each rule, if it is on, and what they match together.
type Choice<'a> = (Vec<Option<&'a Candidate>>, Matched);

struct Candidate {
    rule: AnyRule,
    /// The cases that it matches, ascending.
    cases: Vec<usize>,
}

/// Numbers of matched cases.
#[derive(Clone, Copy, Default)]
struct Matched {
    fraud: u64,
    honest: u64,
}

impl Search {
    /// Tests every candidate on every case.
    pub(super) fn new(accounts: impl Iterator<Item = Account>) -> Result<Self> {
        let mut rules = vec![
            candidates(Rule::LARGE, &[0.0]),
            candidates(Rule::usual(Kind::Velocity), &[1.0, 2.0, 3.0, 5.0, 8.0]),
            candidates(Rule::usual(Kind::Amount), &[3.0, 5.0, 10.0, 20.0, 40.0]),
            candidates(Rule { until: Some(6), ..Rule::usual(Kind::Hour) }, &[22.0, 0.0]),
            candidates(Rule::usual(Kind::NewPayee), &[90.0]),
            candidates(Rule::usual(Kind::Score), &[0.5, 0.6, 0.7, 0.8, 0.9]),
            flow_candidates(FlowKind::FanOut, &[2, 3, 4, 5]),
            // Honest customers of this population add phones at midnight, which would flatter less than a day.
            flow_candidates(FlowKind::NewDevice, &[24, 72]),
        ];
        let (card, mut is_fraud) = (Card::usual(), Vec::new());
        for account in accounts {
            check_interrupted()?;
            let attempts = account.attempts(&card);
            let per_case = if account.fraud.is_some() { usize::MAX } else { 1 };
            for case in attempts.chunks(per_case) {
                for candidate in rules.iter_mut().flatten() {
                    if case.iter().any(|(attempt, _)| candidate.rule.matches(attempt)) {
                        candidate.cases.push(is_fraud.len());
                    }
                }
                is_fraud.push(account.fraud.is_some());
            }
        }
        Ok(Self { rules, is_fraud })
    }

    /// Returns rules that match at most `percent` of the honest payments.
    ///
    /// It bisects the price of a false positive, and spends what each price leaves of the budget. Each
    /// step finds a local optimum, so a better set may exist.
    pub(super) fn best(&self, percent: u64) -> Vec<AnyRule> {
        let budget = self.is_fraud.iter().filter(|it| !**it).count() as u64 * percent / 100;
        let gain = |it: &Matched, permille| {
            i128::from(it.fraud * 1_000) - i128::from(it.honest * permille)
        };
        let (mut prices, mut best) = (0..1_024, (Vec::new(), 0));
        while !prices.is_empty() {
            let price = prices.start + (prices.end - prices.start) / 2;
            let none = (vec![None; self.rules.len()], Matched::default());
            let priced = self.climb(none, |it| gain(it, price));
            if priced.1.honest > budget {
                prices.start = price + 1;
            } else {
                prices.end = price;
            }
            let within = |it: &Matched| {
                if it.honest > budget { -i128::from(it.honest) } else { gain(it, 1) }
            };
            let (chosen, matched) = self.climb(priced, within);
            if matched.honest <= budget && matched.fraud > best.1 {
                best = (chosen, matched.fraud);
            }
        }
        best.0.into_iter().flatten().map(|it| it.rule).collect()
    }

    /// Keeps changing the one rule that raises `value` most.
    fn climb<'a>(
        &'a self,
        (mut chosen, mut now): Choice<'a>,
        value: impl Fn(&Matched) -> i128,
    ) -> Choice<'a> {
        loop {
            let mut changes = Vec::new();
            for (place, settings) in self.rules.iter().enumerate() {
                let mut covered = vec![false; self.is_fraud.len()];
                let others = chosen.iter().enumerate().filter(|(other, _)| *other != place);
                for other in others.filter_map(|(_, other)| *other) {
                    other.cases.iter().for_each(|case| covered[*case] = true);
                }
                let base =
                    self.add(Matched::default(), (0..covered.len()).filter(|it| covered[*it]));
                changes.push((place, None, base));
                for candidate in settings {
                    let more = candidate.cases.iter().copied().filter(|it| !covered[*it]);
                    changes.push((place, Some(candidate), self.add(base, more)));
                }
            }
            changes.retain(|(_, _, next)| value(next) > value(&now));
            let best = changes.into_iter().max_by_key(|(_, _, next)| value(next));
            let Some((place, candidate, next)) = best else { break };
            chosen[place] = candidate;
            now = next;
        }
        (chosen, now)
    }

    fn add(&self, mut matched: Matched, cases: impl Iterator<Item = usize>) -> Matched {
        for case in cases {
            matched.fraud += u64::from(self.is_fraud[case]);
            matched.honest += u64::from(!self.is_fraud[case]);
        }
        matched
    }
}

fn candidates(rule: Rule, thresholds: &[f64]) -> Vec<Candidate> {
    let rules = thresholds.iter().flat_map(|&threshold| {
        ABOVE.map(|above| Rule { action: Action::Hold, threshold, above, ..rule })
    });
    rules.map(|rule| Candidate { rule: AnyRule::Payer(rule), cases: Vec::new() }).collect()
}

fn flow_candidates(kind: FlowKind, thresholds: &[u32]) -> Vec<Candidate> {
    let rules = thresholds
        .iter()
        .flat_map(|&threshold| ABOVE.map(|above| hold_flow(kind, threshold, above)));
    rules.map(|rule| Candidate { rule, cases: Vec::new() }).collect()
}
