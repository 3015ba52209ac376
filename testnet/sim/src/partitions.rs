//! Experiment: the worst-case loss from double spending. The attacker clones its phone into each of
//! several network partitions, and spends the whole grant in each. Then all payees sync with the
//! gateway, the claim deadlines pass, and the journal shows who lost how much.

use super::people::LIMIT;
use super::scenario::{Fixed, Scenario};
use super::world::World;
use anyhow::{Context, Result, ensure};
use clap::ValueEnum;
use hundi_journal::account::Account;
use hundi_ledger::id::{BankNumber, Hash};
use hundi_ledger::money::Currency;
use hundi_ledger::record::checkpoint::Outcome;
use serde::Serialize;
use serde_json::json;

/// Time limit for the bank to decide all payments once the partitions heal.
const SETTLES_MINUTES: u64 = 30;

/// How the attacker splits its spending grant within each partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Pattern {
    /// One payment of the whole limit.
    Whole,
    /// Seven payments of decreasing size to seven payees. The smallest are small enough for the
    /// bank's double-spend guarantee to cover.
    Divided,
}

impl Pattern {
    /// Returns each payment's size, in percent of the offline limit. The sizes follow what payees
    /// accept: after n unsettled payments, up to (10 - n) tenths of the limit, but at least three
    /// tenths.
    fn percentages(self) -> &'static [u64] {
        match self {
            Self::Whole => &[100],
            Self::Divided => &[40, 25, 10, 10, 5, 5, 5],
        }
    }
}

/// Losses from one double-spending attack. Amounts are in minor units.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Loss {
    /// Number of network partitions.
    pub places: u32,
    /// How the attacker split its payments.
    pub pattern: Pattern,
    /// The limit of the attacker's spending grant.
    pub limit: u64,
    /// The most that the bank promises to pay beyond the reserved funds after a double spend under
    /// this grant.
    pub guarantee: u64,
    /// Total amount that honest payees accepted.
    pub accepted: u64,
    /// Total amount that honest payees were paid.
    pub paid: u64,
    /// Amount that the bank paid beyond the attacker's reserved funds. The bank loses it unless the
    /// attacker repays.
    pub bank_lost: u64,
    /// Amount that payees accepted but were not paid.
    pub payees_lost: u64,
    /// Number of payments that still had no outcome 30 minutes after all payees connected to the
    /// bank.
    pub undecided: u64,
}

impl Loss {
    /// Returns the bank's maximum loss: its double-spend guarantee, or zero with only one network
    /// partition.
    pub fn bank_bound(&self) -> u64 {
        if self.places > 1 { self.guarantee } else { 0 }
    }

    /// Returns the payees' maximum loss. Each network partition accepts up to the offline limit,
    /// but the attacker's reserved funds pay that limit only once.
    pub fn payees_bound(&self) -> u64 {
        u64::from(self.places - 1) * self.limit
    }

    /// Whether the bank's and the payees' losses are within their bounds, and the totals add up.
    pub fn is_within_bounds(&self) -> bool {
        self.bank_lost <= self.bank_bound()
            && self.payees_lost <= self.payees_bound()
            && self.accepted == self.paid + self.payees_lost
            && self.paid <= self.limit + self.bank_lost
    }
}

/// Runs the experiment with one seed.
///
/// # Errors
/// Fails if an invariant is violated, or a payee refuses a payment that the rules allow.
pub fn run(seed: u64, places: u32, pattern: Pattern) -> Result<Loss> {
    let mut mesh = Mesh::new(seed, places, pattern)?;
    for (turn, hundredths) in pattern.percentages().iter().enumerate() {
        mesh.cheat_pays(turn as u32, LIMIT * hundredths / 100)?;
    }
    mesh.heal_partitions()?;
    mesh.world.end_claims();
    mesh.world.ensure_no_violation()?;
    mesh.loss(places, pattern)
}

struct Mesh {
    world: World,
    places: u32,
    /// Number of payees per partition.
    payees: u32,
    /// Entries that honest payees accepted, with their amounts.
    accepted: Vec<(Hash, u64)>,
    /// Number of accepted payments that had no outcome before time was advanced past the claim
    /// deadlines.
    undecided: u64,
}

impl Mesh {
    fn new(seed: u64, places: u32, pattern: Pattern) -> Result<Self> {
        let payees = pattern.percentages().len() as u32;
        let parts = json!({
            "nodes": (places * (1 + payees)).max(2), "gateways": 1, "banks": 1, "minutes": 60,
            "expiry_minutes": 1_440, "claim_minutes": 10_080, "scope_bits": 0, "heals": false,
            "radio": { "loss_percent": 0 }, "faults": {}, "adversaries": [],
        });
        let scenario = Scenario::of(seed, &Fixed { parts: Some(parts), ..Fixed::default() })?;
        let mut world = World::scripted(seed, &scenario)?;
        world.distribute_bank_records();
        let mut mesh = Self { world, places, payees, accepted: Vec::new(), undecided: 0 };
        let original = mesh.cheat(0);
        mesh.world.withdraw_all_but(original, 0)?;
        for place in 0..places {
            if place > 0 {
                mesh.world.clone_phone(original, mesh.cheat(place))?;
            }
            for payee in 0..payees {
                for other in payee + 1..payees {
                    mesh.link(mesh.payee(place, payee), mesh.payee(place, other));
                }
                mesh.link(mesh.cheat(place), mesh.payee(place, payee));
            }
        }
        Ok(mesh)
    }

    /// Returns the node number of the attacker's phone in partition `place`.
    fn cheat(&self, place: u32) -> u32 {
        self.world.scenario.gateways + place * (1 + self.payees)
    }

    fn payee(&self, place: u32, payee: u32) -> u32 {
        self.cheat(place) + 1 + payee
    }

    fn link(&mut self, a: u32, b: u32) {
        self.world.begin_link([a, b], false, 30, 20_000);
    }

    /// Has the attacker pay the next payee in every partition at the same time.
    fn cheat_pays(&mut self, turn: u32, minor: u64) -> Result<()> {
        for place in 0..self.places {
            self.world.request_payment(self.payee(place, turn), self.cheat(place), minor);
        }
        for shown in self.world.read_requests() {
            self.world.pay(shown);
        }
        self.world.run_for(10_000);
        self.world.ensure_no_violation()?;
        let known: Vec<Hash> = self.accepted.iter().map(|(id, _)| *id).collect();
        let payments = self.world.truth.payments.iter();
        let fresh = payments.filter(|(id, it)| it.accepted_by.is_some() && !known.contains(id));
        let fresh: Vec<(Hash, u64)> = fresh.map(|(id, _)| (*id, minor)).collect();
        ensure!(
            fresh.len() == self.places as usize,
            "{} of {} payees accepted payment {turn}",
            fresh.len(),
            self.places
        );
        self.accepted.extend(fresh);
        Ok(())
    }

    /// Shuts down the attacker's phones, connects every payee to the gateway, and waits for the
    /// bank's decisions.
    fn heal_partitions(&mut self) -> Result<()> {
        for place in 0..self.places {
            self.world.shut_down(self.cheat(place));
            // Relays carry few entries of a proven double spender, so each payee links directly to
            // the gateway.
            for payee in 0..self.payees {
                self.link(0, self.payee(place, payee));
            }
        }
        for _ in 0..SETTLES_MINUTES {
            self.world.run_for(60_000);
            self.world.ensure_no_violation()?;
            let open = self.accepted.iter().filter(|(id, _)| self.outcome(id).is_none());
            self.undecided = open.count() as u64;
            if self.undecided == 0 {
                return Ok(());
            }
        }
        Ok(())
    }

    fn outcome(&self, id: &Hash) -> Option<Outcome> {
        self.world.truth.books.first()?.outcomes.get(id).copied()
    }

    fn loss(&self, places: u32, pattern: Pattern) -> Result<Loss> {
        let bank = self.world.hosts[0].bank.as_ref().context("a bank")?;
        let cheat = self.world.nodes[self.cheat(0) as usize].device.identity.context("keys")?;
        let key = cheat.author().key;
        ensure!(cheat.author().bank == BankNumber(1), "one bank");
        let customer = self.world.nodes[self.cheat(0) as usize].customer.context("an account")?;
        let grant = bank.authors().get(&key).and_then(|it| it.grants.values().next_back());
        let grant = &grant.context("a grant")?.grant;
        let receivable = Account::DoubleSpendReceivable(customer);
        let bank_lost = bank.books().balance(receivable, Currency::new("INR")?).unsigned_abs();
        let sum = |paid: bool| -> u64 {
            let all = self.accepted.iter();
            let some = all.filter(|(id, _)| (self.outcome(id) == Some(Outcome::Settled)) == paid);
            some.map(|(_, minor)| minor).sum()
        };
        Ok(Loss {
            places,
            pattern,
            limit: grant.limit.minor(),
            guarantee: grant.guarantee.minor(),
            accepted: sum(true) + sum(false),
            paid: sum(true),
            bank_lost: u64::try_from(bank_lost)?,
            payees_lost: sum(false),
            undecided: self.undecided,
        })
    }
}
