//! Experiment: a town with the gateway, and twenty villages along a road. It measures how much more
//! payees lose to double spending when each village replicates only its own records, on an ordinary
//! day and in the worst case.

use super::adversary::Kind as Adversary;
use super::late_equivocation::{Losses, count, go_online, pay_limit};
use super::outcomes::{PayeeOutcomes, add_outcomes};
use super::random::{Purpose, derive_rng};
use super::roles::Replication;
use super::scenario::{Fixed, Scenario};
use super::world::World;
use anyhow::Result;
use serde_json::{Value, json};

/// Number of villages, without the town.
pub const VILLAGES: u32 = 20;
/// Each village has five villagers, two commuters and a bus passenger.
const PHONES_PER_VILLAGE: u32 = 8;
const VILLAGES_PER_MARKET: u32 = 3;
const MINUTES: u32 = 180;

/// Runs a day with four double spenders, and adds the payees' outcomes to `total`. Fails unless
/// every honest payment settles and every village converges.
pub fn run_day(seed: u64, replication: Replication, total: &mut PayeeOutcomes) -> Result<()> {
    let radio = json!({
        "villages": 1 + VILLAGES, "village_m": 50, "range_m": 40, "loss_percent": 10,
        "wifi_percent": 20, "scan_s": 60, "contact_s": 60, "links_max": 4,
    });
    let parts = json!({
        "nodes": (1 + VILLAGES) * PHONES_PER_VILLAGE, "minutes": MINUTES, "payments_per_hour": 2,
        "radio": radio, "adversaries": ([Adversary::DoubleSpender; 4]), "visits": true,
    });
    let mut world = World::with_replication(seed, scenario(seed, parts)?, None, replication)?;
    world.radio.movers.iter_mut().for_each(|mover| mover.use_local_market(VILLAGES_PER_MARKET));
    super::run_all_phases(&mut world);
    add_outcomes(&world, total)
}

/// Runs the worst case: a double spender spends its whole limit in each offline village, from
/// clones of its phone. Between its visits, a passenger who buys nothing syncs with the shops of
/// `stops` random villages.
pub fn run_travelling_cheat(seed: u64, replication: Replication, stops: u32) -> Result<Losses> {
    const CHEAT: u32 = 1;
    const PASSENGER: u32 = 2;
    let nodes = 2 + 2 * VILLAGES;
    // Each phone has a village of its own.
    let radio = json!({ "villages": nodes, "loss_percent": 0 });
    let parts =
        json!({ "nodes": nodes, "minutes": 60, "radio": radio, "adversaries": [], "heals": false });
    let mut world = World::scripted_with(seed, &scenario(seed, parts)?, replication)?;
    let (shop, copy) = (|at| PASSENGER + 1 + at, |at| PASSENGER + 1 + VILLAGES + at);
    world.run_for(60_000);
    world.withdraw_all_but(CHEAT, 0)?;
    (0..VILLAGES).try_for_each(|at| world.clone_phone(CHEAT, copy(at)))?;
    let mut rng = derive_rng(seed, Purpose::Graph);
    for at in 0..VILLAGES {
        pay_limit(&mut world, copy(at), shop(at));
        world.shut_down(copy(at));
        for _ in 0..stops {
            world.begin_link(
                [PASSENGER, shop(rng.below(VILLAGES.into()) as u32)],
                false,
                30,
                20_000,
            );
            world.run_for(30_000);
            world.cut_links(PASSENGER);
        }
    }
    go_online(&mut world, (0..VILLAGES).map(shop));
    world.end_claims();
    world.ensure_no_violation()?;
    let (accepted, settled) = count(&world);
    Ok(Losses { accepted, lost: accepted - settled })
}

fn scenario(seed: u64, mut parts: Value) -> Result<Scenario> {
    let common = json!({
        "gateways": 1, "banks": 1, "expiry_minutes": 1_440, "claim_minutes": 10_080,
        "scope_bits": 0, "faults": {}, "ways": {},
    });
    for (name, value) in common.as_object().into_iter().flatten() {
        parts[name] = value.clone();
    }
    Scenario::of(seed, &Fixed { parts: Some(parts), ..Fixed::default() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[ignore = "long: a district's day"]
    fn honest_payments_settle_across_villages() {
        let mut outcomes = PayeeOutcomes::default();
        run_day(1, Replication::Village, &mut outcomes).unwrap();
        assert!(outcomes.payments > 500, "{}", outcomes.payments);
        assert_eq!(outcomes.seconds_to_bank.len() as u64, outcomes.payments);
    }
}
