//! Experiment: measures the gateway's fraud rules on labelled synthetic payments.
//!
//! It calls the rules as the gateway's backtest does: every payment goes through, and is judged on
//! the history before it. `docs/benchmarks/limits.md` defines the population and the rates.

mod population;
mod tuning;

use crate::town::process::check_interrupted;
use crate::town::report::{Report, Table};
use anyhow::Result;
use hundi_risk::card::Card;
use hundi_risk::flows::{FlowKind, FlowRule, Incoming};
use hundi_risk::rules::Attempt;
use hundi_risk::rules::{Action, Kind, Rule};
use population::{Account, Label, accounts};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::Instant;
use tuning::Search;

/// The only seeds on which rules may be chosen.
const TUNING_SEEDS: [u64; 5] = [1, 2, 3, 4, 5];
/// The seeds on which rates are reported.
const HOLD_OUT_SEEDS: [u64; 5] = [101, 102, 103, 104, 105];
const ACCOUNTS_PER_SEED: u64 = 1_000;
/// The false-positive budgets for which [`tune`] searches, in percent of honest payments.
const BUDGETS_PERCENT: [u64; 4] = [1, 2, 5, 10];

/// The recommended rules: what [`tune`] finds for a budget of 1%. A test compares them with the
/// commands in `docs/operating/risk.md`.
const RECOMMENDED: [AnyRule; 6] = [
    hold(Kind::Velocity, 8.0, None, 0),
    hold(Kind::Amount, 40.0, None, 15_000),
    hold(Kind::NewPayee, 90.0, None, 50_000),
    hold(Kind::Score, 0.9, None, 7_500),
    hold_flow(FlowKind::FanOut, 3, 500),
    hold_flow(FlowKind::NewDevice, 24, 500),
];

const fn hold(rule: Kind, threshold: f64, until: Option<u8>, above: u32) -> AnyRule {
    AnyRule::Payer(Rule { rule, action: Action::Hold, threshold, until, above })
}

const fn hold_flow(rule: FlowKind, threshold: u32, above: u32) -> AnyRule {
    AnyRule::Flow(FlowRule::new(rule, Action::Hold, threshold, above))
}

#[derive(Clone, Copy, Debug, PartialEq, serde::Serialize)]
#[serde(untagged)]
enum AnyRule {
    Payer(Rule),
    Flow(FlowRule),
}

impl AnyRule {
    /// The population has no incoming money, so `fan_in` and `pass_through` never match.
    fn matches(&self, attempt: &Attempt) -> bool {
        match self {
            Self::Payer(rule) => rule.met(attempt).is_some(),
            Self::Flow(rule) => rule.met(attempt, Incoming::default()).is_some(),
        }
    }

    #[cfg(test)]
    fn check(&self) -> Result<(), String> {
        match self {
            Self::Payer(rule) => rule.check(),
            Self::Flow(rule) => rule.check(),
        }
    }
}

/// Measures the recommended rules on the hold-out seeds, and adds the results to `report`, in its
/// JSON field `fraud`.
///
/// # Errors
/// Fails if the user interrupts.
pub fn measure(mut report: Report) -> Result<Report> {
    let start = Instant::now();
    let mut facts = hold_out(&RECOMMENDED)?;
    facts["tuning_seeds"] = json!(TUNING_SEEDS);
    facts["hold_out_seeds"] = json!(HOLD_OUT_SEEDS);
    report.tables.extend([
        Table::of_lines("Recommended fraud rules", &commands(&RECOMMENDED)),
        Table::of_list(
            "Synthetic fraud, on seeds that were not tuned on",
            &facts["fraud"],
            &[
                "kind",
                "episodes",
                "detected_percent as % detected",
                "matched_percent as % of payments",
                "money_percent as % of money from match on",
            ],
        ),
        Table::of_list(
            "Synthetic honest payments, on the same seeds",
            &facts["honest"],
            &["kind", "payments", "matched", "matched_percent as % false positives"],
        ),
        Table::of_list(
            "",
            &facts,
            &["honest_payers", "honest_payers_matched_percent as % with a match in 30 days"],
        ),
    ]);
    report.facts["fraud"] = facts;
    report.elapsed_ms += u64::try_from(start.elapsed().as_millis())?;
    Ok(report)
}

/// Searches the tuning seeds for the best rules within several false-positive budgets, and measures
/// each set on the hold-out seeds.
///
/// # Errors
/// Fails if the user interrupts.
pub fn tune() -> Result<Report> {
    let start = Instant::now();
    let search = Search::new(accounts(&TUNING_SEEDS, ACCOUNTS_PER_SEED))?;
    let (mut sets, mut tables) = (Vec::new(), Vec::new());
    for percent in BUDGETS_PERCENT {
        let rules = search.best(percent);
        let mut set = hold_out(&rules)?;
        set["budget_percent"] = json!(percent);
        sets.push(set);
        tables.push(Table::of_lines(&format!("Budget of {percent}%"), &commands(&rules)));
    }
    let facts = json!({ "tuned": sets });
    tables.push(Table::of_list(
        "Synthetic payments, on seeds that were not tuned on",
        &facts["tuned"],
        &[
            "budget_percent as % budget",
            "detected_percent as % detected",
            "false_positive_percent as % false positives",
        ],
    ));
    let elapsed_ms = u64::try_from(start.elapsed().as_millis())?;
    Ok(Report { facts, tables, elapsed_ms, ..Report::default() })
}

/// Returns the commands that enable the rules at a bank.
fn commands(rules: &[AnyRule]) -> Vec<String> {
    let command = |rule: &AnyRule| {
        let (name, threshold, until, above) = match *rule {
            AnyRule::Payer(it) => {
                (it.name(), (!it.is_large()).then_some(it.threshold), it.until, it.above)
            }
            AnyRule::Flow(it) => (it.rule.name(), Some(it.threshold.into()), None, it.above),
        };
        let options = [
            threshold.map(|it| format!(" --threshold {it}")),
            until.map(|hour| format!(" --until {hour}")),
        ];
        let options = String::from_iter(options.into_iter().flatten());
        format!("hundi-gateway risk rule {name} hold{options} --above {above}")
    };
    rules.iter().map(command).collect()
}

/// Measures the rules on the hold-out seeds.
fn hold_out(rules: &[AnyRule]) -> Result<Value> {
    let Rates { fraud, honest, honest_payers, honest_payers_matched } =
        Rates::of(rules, accounts(&HOLD_OUT_SEEDS, ACCOUNTS_PER_SEED))?;
    let rows = |tallies: &BTreeMap<Label, Tally>| -> Vec<Value> {
        let kinds = tallies.iter().map(|(label, tally)| tally.row(json!(label)));
        kinds.chain([Tally::sum(tallies).row(json!("all"))]).collect()
    };
    let (all_fraud, all_honest) = (Tally::sum(&fraud), Tally::sum(&honest));
    Ok(json!({
        "rules": rules,
        "detected_percent": percent(all_fraud.detected, all_fraud.episodes),
        "false_positive_percent": percent(all_honest.matched, all_honest.payments),
        "fraud": rows(&fraud),
        "honest": rows(&honest),
        "honest_payers": honest_payers,
        "honest_payers_matched_percent": percent(honest_payers_matched, honest_payers),
    }))
}

/// What a set of rules matches in a population.
#[derive(Debug, Default)]
struct Rates {
    fraud: BTreeMap<Label, Tally>,
    /// The payments of accounts without fraud.
    honest: BTreeMap<Label, Tally>,
    /// Accounts without fraud that made a payment, and those of them that had one matched.
    honest_payers: u64,
    honest_payers_matched: u64,
}

impl Rates {
    fn of(rules: &[AnyRule], accounts: impl Iterator<Item = Account>) -> Result<Self> {
        let (card, mut rates) = (Card::usual(), Self::default());
        for account in accounts {
            check_interrupted()?;
            let attempts = account.attempts(&card);
            let tallies =
                if account.fraud.is_some() { &mut rates.fraud } else { &mut rates.honest };
            let mut has_match = false;
            for (attempt, label) in &attempts {
                let is_match = rules.iter().any(|it| it.matches(attempt));
                has_match |= is_match;
                let tally = tallies.entry(*label).or_default();
                tally.payments += 1;
                tally.matched += u64::from(is_match);
                tally.minor += attempt.payment.minor;
                tally.minor_from_match += u64::from(has_match) * attempt.payment.minor;
            }
            if let Some(kind) = account.fraud {
                let tally = tallies.entry(kind).or_default();
                tally.episodes += 1;
                tally.detected += u64::from(has_match);
            } else {
                rates.honest_payers += u64::from(!attempts.is_empty());
                rates.honest_payers_matched += u64::from(has_match);
            }
        }
        Ok(rates)
    }
}

/// Counts for the payments with one label.
#[derive(Clone, Copy, Debug, Default)]
struct Tally {
    /// Episodes of fraud, and those in which a rule matched at least one payment.
    episodes: u64,
    detected: u64,
    /// Payments, and those that a rule matched.
    payments: u64,
    matched: u64,
    /// The sum paid, and the part from each account's first match onwards.
    minor: u64,
    minor_from_match: u64,
}

impl Tally {
    fn sum(tallies: &BTreeMap<Label, Self>) -> Self {
        tallies.values().fold(Self::default(), |sum, it| Self {
            episodes: sum.episodes + it.episodes,
            detected: sum.detected + it.detected,
            payments: sum.payments + it.payments,
            matched: sum.matched + it.matched,
            minor: sum.minor + it.minor,
            minor_from_match: sum.minor_from_match + it.minor_from_match,
        })
    }

    fn row(self, kind: Value) -> Value {
        let mut row = json!({
            "payments": self.payments,
            "matched": self.matched,
            "matched_percent": percent(self.matched, self.payments),
        });
        row["kind"] = kind;
        if self.episodes > 0 {
            row["episodes"] = json!(self.episodes);
            row["detected"] = json!(self.detected);
            row["detected_percent"] = json!(percent(self.detected, self.episodes));
            row["money_percent"] = json!(percent(self.minor_from_match, self.minor));
        }
        row
    }
}

/// Returns a percentage, rounded to two decimal places.
#[expect(clippy::float_arithmetic, reason = "a rate in a report")]
fn percent(part: u64, all: u64) -> f64 {
    (part as f64 * 10_000.0 / all.max(1) as f64).round() / 100.0
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the totals of fraud and of honest payments.
    fn totals(rules: &[AnyRule], seed: u64, count: u64) -> (Tally, Tally) {
        let rates = Rates::of(rules, accounts(&[seed], count)).unwrap();
        (Tally::sum(&rates.fraud), Tally::sum(&rates.honest))
    }

    #[test]
    fn documented_commands_set_the_recommended_rules() {
        let page = include_str!("../../../docs/operating/risk.md");
        let block = format!("```sh\n{}\n```", commands(&RECOMMENDED).join("\n"));
        assert!(page.contains(&block), "{block}");
        assert!(RECOMMENDED.iter().all(|it| it.check().is_ok()));
    }

    #[test]
    fn recommended_rules_separate_fraud_on_a_hold_out_seed() {
        assert!(HOLD_OUT_SEEDS.iter().all(|it| !TUNING_SEEDS.contains(it)));
        let (fraud, honest) = totals(&RECOMMENDED, HOLD_OUT_SEEDS[0], 96);
        assert_eq!(fraud.episodes, 24);
        assert!(fraud.detected >= 7, "{fraud:?}");
        assert!(honest.matched > 0 && honest.matched * 40 < honest.payments, "{honest:?}");
    }

    #[test]
    fn rates_span_from_no_rules_to_holding_everything() {
        let (fraud, honest) = totals(&[], 1, 16);
        assert_eq!((fraud.detected, fraud.minor_from_match, honest.matched), (0, 0, 0));
        let (fraud, honest) = totals(&[hold(Kind::Amount, 0.0, None, 0)], 1, 16);
        assert_eq!((fraud.detected, fraud.minor_from_match), (4, fraud.minor));
        assert!(honest.payments > 0 && honest.matched == honest.payments, "{honest:?}");
    }

    #[test]
    fn search_finds_valid_rules_within_its_budget() {
        let rules = Search::new(accounts(&[1], 20)).unwrap().best(5);
        assert!(rules.iter().all(|it| it.check().is_ok()), "{rules:?}");
        let (fraud, honest) = totals(&rules, 1, 20);
        assert!(fraud.detected >= 4, "{fraud:?}");
        assert!(honest.matched * 20 <= honest.payments, "{honest:?}");
    }

    #[test]
    #[ignore = "long: hundreds of rules on 5,000 accounts"]
    fn recommended_rules_are_the_result_of_the_search() {
        let search = Search::new(accounts(&TUNING_SEEDS, ACCOUNTS_PER_SEED)).unwrap();
        assert_eq!(search.best(1), RECOMMENDED);
    }
}
