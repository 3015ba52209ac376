//! Experiment: what a longer offline allowance is worth to a double spender. Each day it restores a
//! copy of its phone, and offers its whole limit to a shop that it has not paid before.

use super::late_equivocation::{go_online, pay_limit};
use super::scenario::{Fixed, Scenario};
use super::ways::Village;
use super::world::World;
use anyhow::Result;
use serde_json::json;
use std::collections::BTreeSet;

/// One shop for each day, and one more than the longest allowance lasts. They are nodes 1 and up.
const SHOPS: u32 = 31;
/// The second phone from the end, which is the first to get a self-renewing limit.
const CHEAT: u32 = SHOPS + 1;
const COPY: u32 = SHOPS + 2;

/// How the shops learn of each other's sales.
#[derive(Clone, Copy, Debug)]
pub enum Contact {
    /// The shops meet nobody.
    Never,
    /// All shops reach the bank every seventh day.
    Weekly,
    /// Each shop meets the previous day's shop before the cheat arrives.
    Neighbours,
}

/// Returns how many shops accept the whole limit, besides the one that the reserve pays.
pub fn run(terms: Village, contact: Contact) -> Result<usize> {
    let parts = json!({
        "nodes": COPY, "gateways": 1, "banks": 1, "minutes": 60, "scope_bits": 0, "heals": false,
        "radio": { "loss_percent": 0 }, "faults": {}, "adversaries": [],
        "ways": { "standing": 1, "terms": terms },
    });
    let scenario = Scenario::of(1, &Fixed { parts: Some(parts), ..Fixed::default() })?;
    let mut world = World::scripted(1, &scenario)?;
    world.run_for(60_000);
    let last = u32::from(terms.days) + 1;
    for shop in 1..=last {
        world.clone_phone(CHEAT, COPY)?;
        pay_limit(&mut world, COPY, shop);
        world.skip_idle_time(24 * 3_600_000);
        match contact {
            Contact::Weekly if shop.is_multiple_of(7) => go_online(&mut world, 1..=last),
            Contact::Neighbours if shop < last => {
                world.begin_link([shop, shop + 1], false, 30, 20_000);
                world.run_for(20_000);
                world.cut_links(shop);
            }
            _ => {}
        }
    }
    world.ensure_no_violation()?;
    let paid: BTreeSet<_> = world.truth.payments.values().filter_map(|it| it.accepted_by).collect();
    Ok(paid.len().saturating_sub(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn double_spending_ends_at_expiry_or_when_shops_meet() {
        let terms = Village { payments: 60, days: 4 };
        assert_eq!(run(terms, Contact::Never).unwrap(), 3);
        assert_eq!(run(terms, Contact::Neighbours).unwrap(), 0);
    }
}
