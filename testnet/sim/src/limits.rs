//! Experiment: for how many hours a phone cannot pay offline, depending on how often it reaches its
//! bank. It runs complete devices and a bank for three weeks.

use super::people::LIMIT;
use super::random::{Purpose, derive_rng};
use super::scenario::{Fixed, Scenario};
use super::world::World;
use anyhow::{Context, Result};
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::input::{Input, OperationKind};
use hundi_ledger::money::Amount;
use hundi_seeded::SeededRng;
use serde::Serialize;
use serde_json::json;

const HOUR_MS: u64 = 3_600_000;
/// Duration of an uninterrupted link between two nodes.
const MEETING_MS: u64 = 40_000;
/// Weekly income, in minor units.
const WAGE: u64 = LIMIT;
/// Balance, in minor units, below which being unable to pay does not count as an outage.
const BALANCE_MIN: u64 = 100;
/// Simulated days per run.
pub const DAYS: u64 = 21;

/// A usage pattern: how often and by which route a phone reaches its bank.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Life {
    /// Label for the report.
    pub name: &'static str,
    /// Maximum hours between syncs with the bank or a courier. The minimum is half of this, rounded
    /// up.
    pub every_h: u64,
    /// Percentage of syncs that go through a courier: another phone that reaches the bank later,
    /// and returns the response at the next sync.
    pub courier_percent: u64,
    /// Percentage of syncs that are interrupted before any response arrives.
    pub cut_percent: u64,
    /// Whether the user spends daily from a small balance, and receives a weekly wage.
    pub weekly: bool,
}

/// The usage patterns that are measured.
pub const LIVES: [Life; 6] = [
    Life {
        name: "gateway every 3 hours",
        every_h: 3,
        courier_percent: 0,
        cut_percent: 0,
        weekly: false,
    },
    Life {
        name: "gateway once a day",
        every_h: 27,
        courier_percent: 0,
        cut_percent: 0,
        weekly: false,
    },
    Life {
        name: "the same, one contact in ten is cut",
        every_h: 27,
        courier_percent: 0,
        cut_percent: 10,
        weekly: false,
    },
    Life {
        name: "gateway every two or three days",
        every_h: 72,
        courier_percent: 0,
        cut_percent: 0,
        weekly: false,
    },
    Life {
        name: "couriers only, once a day",
        every_h: 27,
        courier_percent: 100,
        cut_percent: 0,
        weekly: false,
    },
    Life {
        name: "weekly wage, gateway once a day",
        every_h: 27,
        courier_percent: 0,
        cut_percent: 0,
        weekly: true,
    },
];

/// Availability of offline payments in one run, sampled hourly.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Hours {
    /// Number of hours sampled.
    pub all: u64,
    /// Hours in which the phone could not pay offline although the account had funds.
    pub without: u64,
    /// Sum over all sampled hours of the percentage of the offline limit that was still spendable.
    pub in_hand: u64,
    /// Number of payments made.
    pub paid: u64,
    /// Number of payments that the phone could not make.
    pub refused: u64,
}

impl Hours {
    /// Returns the sum of two results.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        Self {
            all: self.all + other.all,
            without: self.without + other.without,
            in_hand: self.in_hand + other.in_hand,
            paid: self.paid + other.paid,
            refused: self.refused + other.refused,
        }
    }
}

/// Runs one usage pattern for [`DAYS`] days.
///
/// # Errors
/// Fails if an invariant is violated.
pub fn run(seed: u64, life: &Life) -> Result<Hours> {
    let parts = json!({
        "nodes": 3, "gateways": 1, "banks": 1, "minutes": 60, "payments_per_hour": 1,
        "expiry_minutes": 1_440, "claim_minutes": 10_080, "scope_bits": 0, "heals": false,
        "radio": {
            "villages": 1, "village_m": 150, "range_m": 40, "loss_percent": 0,
            "wifi_percent": 0, "scan_s": 30, "contact_s": 20, "links_max": 5,
        },
        "faults": {}, "adversaries": [], "ways": { "standing": 3 },
    });
    let scenario = Scenario::of(seed, &Fixed { parts: Some(parts), ..Fixed::default() })?;
    let world = World::scripted(seed, &scenario)?;
    Experiment {
        world,
        life: *life,
        rng: derive_rng(seed, Purpose::Graph),
        hours: Hours::default(),
    }
    .run()
}

const GATEWAY: u32 = 0;
/// Node number of the measured phone. Its offline limit renews automatically, as does the
/// courier's.
const PHONE: u32 = 2;
const SHOP: u32 = 1;
const COURIER: u32 = 3;

struct Experiment {
    world: World,
    life: Life,
    rng: SeededRng,
    hours: Hours,
}

impl Experiment {
    fn run(mut self) -> Result<Hours> {
        if self.life.weekly {
            self.move_funds(OperationKind::Withdraw, 10 * LIMIT - LIMIT)?;
        }
        self.link_for(PHONE, GATEWAY, MEETING_MS);
        let every = self.life.every_h;
        let mut next = self.rng.between(every.div_ceil(2), every);
        let mut reports = None;
        for hour in 1..=24 * DAYS {
            self.world.skip_idle_time(HOUR_MS);
            self.tick_bank();
            if reports == Some(hour) {
                self.link_for(COURIER, GATEWAY, MEETING_MS);
                reports = None;
            }
            if hour == next {
                next += self.rng.between(every.div_ceil(2), every);
                if self.rng.percent(self.life.courier_percent) {
                    self.link_for(PHONE, COURIER, MEETING_MS);
                    reports = Some(self.rng.between(hour + 1, next - 1).max(hour + 1));
                } else {
                    let cut = self.rng.percent(self.life.cut_percent);
                    self.link_for(PHONE, GATEWAY, if cut { 600 } else { MEETING_MS });
                }
            }
            if self.life.weekly && hour.is_multiple_of(24) {
                self.make_purchase(hour.is_multiple_of(7 * 24))?;
            }
            self.sample_availability()?;
            self.world.ensure_no_violation()?;
        }
        Ok(self.hours)
    }

    /// Runs the bank's periodic tasks and limit renewals.
    fn tick_bank(&mut self) {
        self.world.send_to_bank(0, Input::Tick);
        self.world.renew_all(0);
    }

    fn link_for(&mut self, a: u32, b: u32, lasts_ms: u64) {
        let link = self.world.begin_link([a, b], false, 60, 100_000);
        self.world.run_for(lasts_ms);
        self.world.drop_link(link);
    }

    /// Makes one purchase, then deposits the weekly wage if `wage` is set.
    fn make_purchase(&mut self, wage: bool) -> Result<()> {
        let minor = self.rng.pick(&[500, 1_000, 2_000, 4_000]).context("a price")?;
        self.world.request_payment(SHOP, PHONE, minor);
        let shown = self.world.read_requests();
        let before = self.world.counters.payments;
        let link = self.world.begin_link([PHONE, SHOP], false, 60, 100_000);
        shown.into_iter().for_each(|shown| self.world.pay(shown));
        self.world.run_for(MEETING_MS);
        self.world.drop_link(link);
        let paid = self.world.counters.payments - before;
        self.hours.paid += paid;
        self.hours.refused += 1 - paid.min(1);
        if wage { self.move_funds(OperationKind::Fund, WAGE) } else { Ok(()) }
    }

    fn move_funds(&mut self, kind: fn(CustomerId) -> OperationKind, minor: u64) -> Result<()> {
        let customer = self.world.node(PHONE).customer.context("a person has an account")?;
        self.world.operate(0, kind(customer), minor)
    }

    /// Whether the phone's owner has at least `BALANCE_MIN` at the bank, including funds reserved
    /// for offline use.
    fn has_money(&mut self) -> Option<bool> {
        let at = self.world.node(PHONE);
        let (customer, author) = (at.customer?, at.device.identity?.author());
        let bank = self.world.hosts.first()?.bank.as_ref()?;
        let books = bank.books();
        let held = bank.authors().get(&author.key)?;
        let free = books.held(Account::Customer(customer), held.currency).minor();
        let reserved = held
            .grants
            .keys()
            .map(|serial| books.held(Account::Reserve(author, *serial), held.currency).minor());
        Some(free + reserved.sum::<u64>() >= BALANCE_MIN)
    }

    /// Samples whether, and how much, the phone can pay offline this hour.
    fn sample_availability(&mut self) -> Result<()> {
        let now_ms = self.world.now_ms();
        let device = &self.world.node(PHONE).device;
        let now = u32::try_from(device.clock.local_time_ms(now_ms) / 1000)?;
        let engine = device.engine.as_ref().context("the phone is on")?;
        let balance = engine.balance(now, &device.disk).context("a wallet")?;
        let can_pay = balance.grants.iter().any(|grant| grant.cap > Amount::ZERO);
        let left: u64 = balance.grants.iter().map(|grant| grant.left.minor()).sum();
        self.hours.in_hand += 100 * left.min(LIMIT) / LIMIT;
        self.hours.all += 1;
        self.hours.without += u64::from(!can_pay && self.has_money() == Some(true));
        Ok(())
    }
}
