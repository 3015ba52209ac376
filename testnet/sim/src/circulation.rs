//! Experiment: the share of wanted purchases that a village can make in 30 days without any contact
//! with its bank, with and without advances.

use super::late_equivocation::go_online;
use super::people::LIMIT;
use super::random::{Purpose, derive_rng};
use super::scenario::{Fixed, Scenario};
use super::ways::{Courier, Village};
use super::world::World;
use anyhow::{Context, Result};
use hundi_journal::input::{Input, OperationKind};
use hundi_journal::renewal::OfflineAllowance;
use serde::Serialize;
use serde_json::json;
use std::ops::RangeInclusive;

const BANK: u32 = 0;
const DAY_MS: u64 = 24 * 3_600_000;
const DAYS: u64 = 30;
const SHOPS: RangeInclusive<u32> = 1..=4;
const HOUSEHOLDS: RangeInclusive<u32> = 5..=12;
const CEILING: u64 = 4 * LIMIT;
/// Share of days on which each household buys from a shop, and each shop from a household.
const BUYS_PERCENT: u64 = 80;
/// A household's prices. A shop's are twice as high, so that everybody spends what they earn.
const PRICES: [u64; 2] = [3 * LIMIT / 100, 9 * LIMIT / 100];

/// The setting of one run. Shops always have cover, and households only with an advance.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct Setting {
    /// Each shop's advance, in limits. At most 4.
    pub shops: u64,
    /// Each household's advance, in limits. At most 4.
    pub households: u64,
    /// Whether the phones expect a weekly courier, and so give up a half to ask for renewal in time.
    pub expects_courier: bool,
}

/// The result of one run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Trade {
    /// The purchases that people wanted to make.
    pub wanted: u64,
    /// Those that were paid and accepted.
    pub made: u64,
    /// The worst case that the bank reported beforehand, in limits.
    pub worst_case: u64,
}

/// Runs the 30 days, and then lets everybody reach the bank.
///
/// # Errors
/// Fails if an invariant is violated, or anybody ends up owing.
pub fn run(seed: u64, setting: Setting) -> Result<Trade> {
    let mut world = prepare(seed, setting)?;
    let worst_case = world.worst_case_with_advances(BANK).context("the bank is down")?;
    let mut trade = Trade { worst_case: u64::try_from(worst_case)? / LIMIT, ..Trade::default() };
    let (mut rng, start_ms) = (derive_rng(seed, Purpose::Graph), world.now_ms());
    for day in 0..DAYS {
        world.skip_idle_time((start_ms + day * DAY_MS).saturating_sub(world.now_ms()));
        world.send_to_bank(BANK, Input::Tick);
        for payer in HOUSEHOLDS.chain(SHOPS) {
            let (payees, times) = if SHOPS.contains(&payer) { (HOUSEHOLDS, 2) } else { (SHOPS, 1) };
            let payee = rng.between((*payees.start()).into(), (*payees.end()).into()) as u32;
            let price = times * rng.between(PRICES[0], PRICES[1]);
            if rng.percent(BUYS_PERCENT) {
                trade.wanted += 1;
                trade.made += u64::from(buy(&mut world, payer, payee, price));
            }
        }
    }
    world.phones().for_each(|phone| go_online(&mut world, [phone]));
    world.check_guarantees();
    world.check_borrowers();
    let facts = world.take_audit_trace();
    world.audit(&facts);
    world.ensure_no_violation()?;
    Ok(trade)
}

/// Creates a village in which everybody has one limit of money, and two new halves.
fn prepare(seed: u64, setting: Setting) -> Result<World> {
    let OfflineAllowance { payments, days } = OfflineAllowance::VILLAGE;
    let courier = Courier { every_days: 7, returns_next_day: false, weeks: 0 };
    let (nodes, courier) = (*HOUSEHOLDS.end(), setting.expects_courier.then_some(courier));
    let parts = json!({
        "nodes": nodes, "gateways": 1, "banks": 1, "minutes": 60, "scope_bits": 0, "heals": false,
        "visits": false, "faults": {}, "adversaries": [],
        "radio": { "villages": 1, "scan_s": 86_400, "loss_percent": 0 },
        "ways": { "terms": Village { payments, days }, "courier": courier, "advances": nodes },
    });
    let scenario = Scenario::of(seed, &Fixed { parts: Some(parts), ..Fixed::default() })?;
    let mut world = World::scripted(seed, &scenario)?;
    world.operate(BANK, OperationKind::Provision, 2 * u64::from(nodes) * CEILING)?;
    let advance =
        |node| LIMIT * if SHOPS.contains(&node) { setting.shops } else { setting.households };
    let covered =
        Vec::from_iter(world.phones().filter(|it| SHOPS.contains(it) || advance(*it) > 0));
    for node in world.phones() {
        world.withdraw_all_but(node, 0)?;
    }
    for &node in &covered {
        world.give_cover(node, CEILING);
        world.offer_advance(node, advance(node));
    }
    world.agree_at_branch(&covered);
    // The first halves were issued before the advances, so let their claims end.
    world.skip_idle_time((DAYS + 8) * DAY_MS);
    world.send_to_bank(BANK, Input::Tick);
    covered.iter().for_each(|node| world.give_cover(*node, CEILING));
    for _ in 0..2 {
        let phones = world.phones();
        go_online(&mut world, phones);
    }
    Ok(world)
}

/// Returns whether the payer could pay, and the payee has accepted.
fn buy(world: &mut World, payer: u32, payee: u32, price: u64) -> bool {
    let before = (world.counters.payments, world.counters.accepted);
    world.begin_link([payer, payee], false, 5, 1_000_000);
    world.request_payment(payee, payer, price);
    for shown in world.read_requests() {
        world.pay(shown);
    }
    world.run_for(2_000);
    world.cut_links(payer);
    world.counters.payments > before.0 && world.counters.accepted > before.1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[ignore = "long: two months of trade"]
    fn advances_let_a_cut_off_village_trade_on() {
        let without = run(1, Setting::default()).unwrap();
        let with = run(1, Setting { shops: 3, households: 1, expects_courier: false }).unwrap();
        assert_eq!((without.wanted, without.worst_case, with.worst_case), (with.wanted, 16, 68));
        assert!(100 * without.made < 70 * without.wanted, "{without:?}");
        assert!(100 * with.made > 85 * with.wanted, "{with:?}");
    }
}
