//! Experiment: a double spend that exploits that gateways send each phone only the records that
//! concern it. The attacker spends its whole limit, lets the payment settle, then pays other shops
//! from earlier clones of its phone. A shop lacks the attacker's checkpoint, so it accepts until
//! it gets the proof.

use super::people::LIMIT;
use super::random::{Purpose, derive_rng};
use super::scenario::{Fixed, Scenario};
use super::world::World;
use anyhow::{Result, ensure};
use hundi_ledger::record::checkpoint::Outcome;
use serde_json::json;

const GATEWAY: u32 = 0;
const CHEAT: u32 = 1;
const FIRST_PAYEE: u32 = 2;
/// Number of shops. Each is isolated from the others, and is paid by its own clone of the
/// attacker's phone.
pub const SHOPS: u32 = 12;
const MINUTES_PER_VISIT: u32 = 10;
const MINUTE_MS: u64 = 60_000;

/// Numbers of double spends that shops accepted and lost. Each is for the whole offline limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Losses {
    /// Payments that shops accepted.
    pub accepted: u64,
    /// Payments that were accepted but still unpaid after all claim deadlines.
    pub lost: u64,
}

/// Runs the attack against shops that are online for one minute in every `sync_minutes`. The
/// attacker waits until every shop has been online since its first payment settled, which gives each
/// a chance to learn of it.
pub fn run(seed: u64, sync_minutes: u32) -> Result<Losses> {
    let parts = json!({
        "nodes": 2 + 2 * SHOPS, "gateways": 1, "banks": 1, "minutes": 60,
        "expiry_minutes": 1_440, "claim_minutes": 10_080, "scope_bits": 0, "heals": false,
        "radio": { "loss_percent": 0 }, "faults": {}, "adversaries": [], "ways": {},
    });
    let scenario = Scenario::of(seed, &Fixed { parts: Some(parts), ..Fixed::default() })?;
    let mut world = World::scripted(seed, &scenario)?;
    let (shop, copy) = (|at| FIRST_PAYEE + 1 + at, |at| FIRST_PAYEE + 1 + SHOPS + at);
    world.run_for(MINUTE_MS);
    world.withdraw_all_but(CHEAT, 0)?;
    (0..SHOPS).try_for_each(|at| world.clone_phone(CHEAT, copy(at)))?;
    pay_limit(&mut world, CHEAT, FIRST_PAYEE);
    go_online(&mut world, [FIRST_PAYEE]);
    ensure!(count(&world) == (1, 1), "the first payment is not settled");

    let mut rng = derive_rng(seed, Purpose::Graph);
    let phases: Vec<u64> = (0..SHOPS).map(|_| rng.below(sync_minutes.into())).collect();
    for minute in 0..sync_minutes + SHOPS * MINUTES_PER_VISIT {
        let is_due = |at: &u32| phases[*at as usize] == u64::from(minute % sync_minutes);
        go_online(&mut world, (0..SHOPS).filter(is_due).map(shop));
        let visit = minute.checked_sub(sync_minutes).filter(|it| it % MINUTES_PER_VISIT == 0);
        if let Some(at) = visit.map(|it| it / MINUTES_PER_VISIT) {
            pay_limit(&mut world, copy(at), shop(at));
            world.shut_down(copy(at));
        }
    }
    go_online(&mut world, (0..SHOPS).map(shop));
    world.end_claims();
    world.ensure_no_violation()?;
    let (accepted, settled) = count(&world);
    Ok(Losses { accepted: accepted - 1, lost: accepted - settled })
}

pub(super) fn pay_limit(world: &mut World, payer: u32, payee: u32) {
    world.request_payment(payee, payer, LIMIT);
    for shown in world.read_requests() {
        world.pay(shown);
    }
    world.begin_link([payer, payee], false, 30, 20_000);
    world.run_for(10_000);
    world.cut_links(payer);
}

/// Connects phones to the gateway for one minute.
pub(super) fn go_online(world: &mut World, phones: impl IntoIterator<Item = u32>) {
    for phone in phones {
        world.begin_uplink(phone, GATEWAY, 100);
    }
    world.run_for(MINUTE_MS);
    world.cut_links(GATEWAY);
}

/// Returns the number of accepted payments, and how many of them are settled.
pub(super) fn count(world: &World) -> (u64, u64) {
    let accepted = world.truth.payments.iter().filter(|(_, it)| it.accepted_by.is_some());
    let outcomes = accepted.map(|(id, _)| world.truth.books[0].outcomes.get(id));
    outcomes.fold((0, 0), |(accepted, settled), outcome| {
        (accepted + 1, settled + u64::from(outcome == Some(&Outcome::Settled)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shops_lacking_payers_history_accept_double_spends_only_briefly() {
        // The first victim reports within 30 minutes, and all other shops get the proof within 30
        // more.
        let accepted = run(1, 30).unwrap().accepted;
        assert!((1..=6).contains(&accepted), "{accepted}");
    }
}
