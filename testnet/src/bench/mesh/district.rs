//! Compares payees' losses in a simulated district when phones replicate only their own village's
//! records, and when they replicate all that their neighbours hold.

use crate::bench::releases::summarise;
use crate::town::expect::Expectations;
use crate::town::process::check_interrupted;
use crate::town::progress::Progress;
use anyhow::{Context, Result};
use hundi_sim::district::{VILLAGES, run_day, run_travelling_cheat};
use hundi_sim::outcomes::PayeeOutcomes;
use hundi_sim::roles::Replication;
use serde_json::{Value, json};

const CASES: [(&str, Replication); 2] =
    [("full_replication", Replication::Everyone), ("villages", Replication::Village)];
const SEEDS: u64 = 2;
/// Number of villages with which a passing traveller's phone syncs while the double spender moves
/// on to the next village.
const STOPS: u32 = 2;

pub(super) fn run(progress: &Progress, expectations: &mut Expectations) -> Result<Value> {
    let mut facts = json!({ "seeds": SEEDS });
    for (name, replication) in CASES {
        progress.say(&format!("district: {name}"));
        let (mut outcomes, mut accepted, mut lost) = (PayeeOutcomes::default(), 0, 0);
        for seed in 1..=SEEDS {
            check_interrupted()?;
            run_day(seed, replication, &mut outcomes)
                .with_context(|| format!("{name}, seed {seed}"))?;
            let losses = run_travelling_cheat(seed, replication, STOPS)?;
            (accepted, lost) = (accepted + losses.accepted, lost + losses.lost);
        }
        let missing = outcomes.payments - outcomes.seconds_to_bank.len() as u64;
        expectations.at_most(format!("district_{name}_never_at_bank"), missing, 0);
        facts[name] = summarise(outcomes);
        let tried = SEEDS * u64::from(VILLAGES);
        facts[name]["travelling_cheat"] =
            json!({ "tried": tried, "accepted": accepted, "lost": lost });
    }
    Ok(facts)
}
