//! Experiment: who loses what when copies of one phone pay many isolated shops. The seed orders the
//! shops' visits to the bank, and picks the point of a restore.

use super::late_equivocation::{go_online, pay_limit};
use super::people::LIMIT;
use super::random::{Purpose, derive_rng};
use super::restore::OperationsFile;
use super::scenario::{Fixed, Scenario};
use super::world::World;
use anyhow::{Context, Result, ensure};
use hundi_journal::account::Account;
use hundi_journal::input::OperationKind;
use hundi_people::rupees;
use serde::Serialize;
use serde_json::json;

const BANK: u32 = 0;
/// Each sale, in minor units: the cheat's whole limit.
const SALE: u64 = LIMIT;
/// A cover that guarantees one such sale per payer.
const CEILING: u64 = 4 * SALE;

/// The setting of one run.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct Market {
    /// Number of shops, each paid by its own copy of the phone.
    pub shops: u32,
    /// Whether the shops have cover.
    pub is_covered: bool,
    /// The cheat's balance besides the limit, in sales. At most 9.
    pub balance: u64,
    /// Whether the bank is restored from a backup, and rebuilt, between two visits.
    pub is_restored: bool,
}

/// Losses in sales, once the review is closed. The cheat has goods for every sale.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Losses {
    /// What the shops lose together.
    pub shops: u64,
    /// What the bank loses.
    pub bank: u64,
    /// What the cheat has paid.
    pub cheat_paid: u64,
    /// The worst case reported before the first sale, without the payers' guarantees.
    pub worst_case: u64,
}

/// Runs the attack until the review is closed. Fails if an invariant is violated.
pub fn run(seed: u64, market: Market) -> Result<Losses> {
    let (shops, cheat, copy) = (1..=market.shops, market.shops + 1, market.shops + 2);
    let parts = json!({
        "nodes": copy, "gateways": 1, "banks": 1, "minutes": 60, "expiry_minutes": 1_440, "claim_minutes": 10_080,
        "scope_bits": 0, "heals": false, "visits": false, "radio": { "loss_percent": 0 }, "faults": {},
        "adversaries": [], "ways": {},
    });
    let scenario = Scenario::of(seed, &Fixed { parts: Some(parts), ..Fixed::default() })?;
    let mut world = World::scripted(seed, &scenario)?;
    world.hosts[0].file = Some(OperationsFile::default());
    world.compare_with_file(BANK);
    world.run_for(60_000);
    let account = world.node(cheat).customer.context("the cheat has an account")?;
    world.withdraw_all_but(cheat, market.balance * SALE)?;
    world.operate(BANK, OperationKind::Provision, u64::from(market.shops) * CEILING)?;
    let before = world.worst_case()?;
    shops.clone().filter(|_| market.is_covered).for_each(|shop| world.give_cover(shop, CEILING));
    let worst_case = u64::try_from(world.worst_case()? - before)?;
    world.run_for(10_000);
    world.back_up_bank(BANK);
    for shop in shops.clone() {
        world.clone_phone(cheat, copy)?;
        pay_limit(&mut world, copy, shop);
        ensure!(
            world.guaranteed_sales(shop).len() == usize::from(market.is_covered),
            "shop {shop} has no guarantee"
        );
    }
    let mut rng = derive_rng(seed, Purpose::Graph);
    let mut order = Vec::from_iter(shops.clone().map(|shop| (rng.below(u64::MAX), shop)));
    order.sort_unstable();
    let (backup, restore) = (rng.below(market.shops.into()), rng.below(market.shops.into()));
    for (visit, (_, shop)) in (0..).zip(order) {
        if visit == backup {
            world.back_up_bank(BANK);
        }
        // A shop may collude, and present its claims again and again.
        let engine = world.node(shop).device.engine.as_ref().context("a shop is down")?;
        let cover = engine.cover_exchange().cover;
        world.begin_uplink(shop, BANK, 100);
        world.run_for(5_000);
        let claims = world
            .node(shop)
            .device
            .engine
            .iter()
            .flat_map(|it| it.cover_exchange().claims)
            .collect::<Vec<_>>();
        go_online(&mut world, []);
        world.claim_under_cover(shop);
        if market.is_restored && visit == restore {
            world.restore_and_rebuild(BANK);
        }
        world.present_claims(shop, claims, &cover);
    }
    go_online(&mut world, shops.clone());
    world.check_guarantees();
    world.end_claims();
    world.ensure_no_violation()?;
    let books = world.hosts[0].bank.as_ref().context("the bank is down")?.books();
    let held = |account| books.held(account, rupees()).minor();
    let accounts = shops.filter_map(|shop| world.nodes[shop as usize].customer);
    let received: u64 = accounts.map(|it| held(Account::Customer(it)) - 10 * LIMIT).sum();
    let bank = u64::try_from(-books.balance(Account::DoubleSpendReceivable(account), rupees()))?;
    let cheat_paid = (market.balance + 1) * SALE - held(Account::Customer(account));
    ensure!(
        received == cheat_paid + bank && bank <= worst_case,
        "{received} received, {cheat_paid} paid, {bank} lost"
    );
    let shops = u64::from(market.shops) * SALE - received;
    Ok(Losses {
        shops: shops / SALE,
        bank: bank / SALE,
        cheat_paid: cheat_paid / SALE,
        worst_case: worst_case / SALE,
    })
}

impl World {
    fn worst_case(&self) -> Result<i128> {
        Ok(self.hosts[0].bank.as_ref().context("the bank is down")?.worst_case(rupees()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uncovered_shops_get_what_the_cheat_has() {
        let lost = run(1, Market { shops: 5, balance: 2, ..Market::default() }).unwrap();
        assert_eq!(lost, Losses { shops: 2, bank: 0, cheat_paid: 3, worst_case: 0 });
    }

    #[test]
    fn covered_shops_lose_nothing_in_any_order_or_after_a_restore() {
        for seed in 1..=12 {
            let market =
                Market { shops: 5, is_covered: true, balance: seed % 4, is_restored: seed > 2 };
            let cheat_paid = market.balance + 1;
            assert_eq!(
                run(seed, market).unwrap(),
                Losses { shops: 0, bank: 5 - cheat_paid, cheat_paid, worst_case: 20 },
                "seed {seed}"
            );
        }
    }
}
