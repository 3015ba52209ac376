//! Months in a village that is never online. Its courier is late or stays at home, a cheat spends
//! his limit twice with a copy of his phone, and the bank is restored from a backup.
//!
//! With a box, the phones are web wallets, and the courier carries parcels. Without one they are
//! apps, and the courier's meets each of them.

use super::Invariant;
use super::couriers::BOX;
use super::people::LIMIT;
use super::random::{Purpose, derive_rng};
use super::restore::OperationsFile;
use super::scenario::Fixed;
use super::scripted::ScriptState;
use super::ways::{Courier, Village};
use super::world::{Phase, World};
use anyhow::{Context, Result};
use hundi_engine::cover::GuaranteeStatus;
use hundi_engine::wallet::PaymentState;
use hundi_journal::input::{Input, OperationKind};
use hundi_journal::renewal::OfflineAllowance;
use hundi_seeded::SeededRng;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;
const BANK: u32 = 0;
const GATEWAY: u32 = 0;
const COURIER: u32 = 2;
/// A connected shop in town, and the phone on which the cheat runs his copy.
const TOWN: u32 = 3;
const COPY: u32 = 4;
const CHEAT: u32 = 5;
const SHOPS: [u32; 2] = [6, 7];
/// The shops' cover. A payer's quarter of it is a whole limit.
const CEILING: u64 = 4 * LIMIT;
/// Share of days on which a villager buys something, and the most that it costs.
const BUYS_PERCENT: u64 = 35;
const PRICE_MAX: u64 = LIMIT / 20;
/// Share of trips that are missed, and the trips after a missed one that are not.
const MISSED_PERCENT: u64 = 25;
const TRIPS_AFTER_MISS: u32 = 4;
/// Trips after the last purchase: for the payments, their claims, the answers, and a restore's.
const FINAL_TRIPS: u64 = 6;

/// Returns the scenario of a seed.
pub(super) fn overrides(seed: u64, nodes: Option<u32>, weeks: u32) -> Fixed {
    let mut rng = derive_rng(seed, Purpose::WaysMix);
    let rhythms = [(7, false), (7, false), (7, true), (3, false), (10, true)];
    let (every_days, returns_next_day) = rng.one_of(&rhythms);
    let courier = Courier { every_days, returns_next_day, weeks };
    let terms =
        Village { payments: OfflineAllowance::VILLAGE.payments, days: courier.rhythm().days() };
    let kind = if rng.percent(50) { "village" } else { "terms" };
    let advances = if derive_rng(seed, Purpose::AdvancesMix).percent(50) { SHOPS.len() } else { 0 };
    let parts = json!({
        "nodes": nodes.unwrap_or(9).max(SHOPS[1]), "gateways": 1, "banks": 1, "minutes": 60,
        "scope_bits": 0, "heals": false, "visits": false, "faults": {}, "adversaries": [],
        "radio": { "villages": 1, "scan_s": 86_400, "loss_percent": 0 },
        "ways": { kind: terms, "courier": courier, "advances": advances },
    });
    Fixed { parts: Some(parts), ..Fixed::default() }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Activity {
    Buys {
        payer: u32,
        shop: u32,
    },
    /// A villager's phone syncs with the box, or with a shop's phone.
    Meets(u32),
    CourierInVillage,
    CourierInTown,
    Cheats,
    BacksUp,
    Restores,
    /// A shop with an advance pays its supplier, who is the last villager.
    Restocks(u32),
    Ends,
}

struct Play<'a> {
    world: &'a mut World,
    rng: SeededRng,
    /// The phones that live in the village.
    villagers: Vec<u32>,
    /// What a web wallet carries to the bank, and back.
    parcel: Vec<Vec<u8>>,
    answers: Vec<Vec<u8>>,
    /// The hours so far, and those in which each phone could not pay.
    hours: u64,
    unable: BTreeMap<u32, u64>,
}

/// Plays the run, and reports the first violation to `world`.
pub(super) fn play(world: &mut World, courier: Courier) {
    (world.phase, world.script) = (Phase::Scripted, Some(ScriptState::default()));
    let (rng, villagers) =
        (derive_rng(world.seed, Purpose::Graph), world.phones().skip(4).collect());
    let (parcel, answers, unable) = Default::default();
    let mut play = Play { world, rng, villagers, parcel, answers, hours: 0, unable };
    if let Err(error) = play.run(courier) {
        world.report_violation(Invariant::Contract, format!("{error:#}"));
    }
}

impl Play<'_> {
    fn has_box(&self) -> bool {
        self.world.scenario.ways.village.is_some()
    }

    fn run(&mut self, courier: Courier) -> Result<()> {
        self.enrol()?;
        let end_ms = u64::from(courier.weeks) * 7 * DAY_MS;
        for (at_ms, activity) in self.plan(courier, end_ms) {
            self.pass_time(at_ms, end_ms);
            self.act(activity)?;
            self.world.ensure_no_violation()?;
        }
        self.judge()
    }

    /// Gives the shops cover, and lets everybody sync with the bank once, as at enrolment.
    fn enrol(&mut self) -> Result<()> {
        let world = &mut *self.world;
        (world.hosts[0].file, world.hosts[0].keeps_time) = (Some(OperationsFile::default()), true);
        world.compare_with_file(BANK);
        world.run_for(60_000);
        world.operate(BANK, OperationKind::Provision, 5 * CEILING)?;
        SHOPS.into_iter().for_each(|shop| world.give_cover(shop, CEILING));
        world.shut_down(COPY);
        if world.has_advances() {
            for shop in SHOPS {
                world.withdraw_all_but(shop, 0)?;
                world.offer_advance(shop, LIMIT);
            }
            world.agree_at_branch(&SHOPS);
        }
        for phone in world.phones().filter(|it| *it != COPY) {
            world.begin_uplink(phone, GATEWAY, 30);
        }
        self.sync(5_000);
        self.world.back_up_bank(BANK);
        Ok(())
    }

    fn plan(&mut self, courier: Courier, end_ms: u64) -> BTreeSet<(u64, Activity)> {
        let Self { rng, villagers, .. } = self;
        let every_ms = u64::from(courier.every_days) * DAY_MS;
        let last_ms = end_ms + FINAL_TRIPS * every_ms;
        let mut plan = BTreeSet::from([(last_ms + 3 * DAY_MS, Activity::Ends)]);
        let mut stayed_home = BTreeSet::new();
        for day_ms in (0..last_ms + 3 * DAY_MS).step_by(DAY_MS as usize) {
            for &payer in villagers.iter() {
                let (at_ms, shop) =
                    (day_ms + rng.between(7 * HOUR_MS, 20 * HOUR_MS), rng.one_of(&SHOPS));
                let must_go = stayed_home.remove(&payer);
                if day_ms < end_ms && shop != payer && rng.percent(BUYS_PERCENT) {
                    plan.insert((at_ms, Activity::Buys { payer, shop }));
                } else if must_go || rng.percent(50) {
                    plan.insert((at_ms, Activity::Meets(payer)));
                } else {
                    stayed_home.insert(payer);
                }
            }
        }
        let mut since_miss = TRIPS_AFTER_MISS;
        for due_ms in (every_ms..=last_ms).step_by(every_ms as usize) {
            since_miss += 1;
            if since_miss > TRIPS_AFTER_MISS && due_ms < end_ms && rng.percent(MISSED_PERCENT) {
                since_miss = 0;
                continue;
            }
            let at_ms = due_ms + rng.between(0, DAY_MS);
            plan.insert((at_ms, Activity::CourierInVillage));
            let away_ms = if courier.returns_next_day { DAY_MS } else { every_ms - DAY_MS };
            plan.insert((at_ms + rng.between(HOUR_MS, away_ms - HOUR_MS), Activity::CourierInTown));
            plan.extend(
                courier.returns_next_day.then_some((at_ms + DAY_MS, Activity::CourierInVillage)),
            );
        }
        if rng.percent(60) {
            plan.insert((rng.between(DAY_MS, end_ms), Activity::Cheats));
        }
        if rng.percent(60) {
            let at_ms = rng.between(10 * DAY_MS, end_ms.max(11 * DAY_MS));
            let backup_ms = at_ms - rng.between(HOUR_MS, 9 * DAY_MS);
            plan.extend([(backup_ms, Activity::BacksUp), (at_ms, Activity::Restores)]);
        }
        if self.world.has_advances() {
            for day_ms in (DAY_MS..end_ms).step_by(5 * DAY_MS as usize) {
                plan.extend(SHOPS.map(|shop| (day_ms + 21 * HOUR_MS, Activity::Restocks(shop))));
            }
        }
        plan
    }

    /// Skips to `until_ms`, and counts the hours before `end_ms` in which a phone cannot pay, or a
    /// shop has no cover.
    fn pass_time(&mut self, until_ms: u64, end_ms: u64) {
        while (self.hours + 1) * HOUR_MS <= until_ms.min(end_ms) {
            self.hours += 1;
            for &node in &self.villagers {
                let at_ms = self.hours * HOUR_MS;
                let is_unable = self.world.offered_at(node, at_ms) == 0
                    && !self.has_spent_all(node, at_ms)
                    || SHOPS.contains(&node) && !self.has_cover(node, at_ms);
                *self.unable.entry(node).or_default() += u64::from(is_unable);
            }
        }
        let day = self.world.now_ms() / DAY_MS;
        self.world.skip_idle_time(until_ms.saturating_sub(self.world.now_ms()));
        if self.world.now_ms() / DAY_MS != day {
            self.world.send_to_bank(BANK, Input::Tick);
        }
    }

    /// Whether a shop has no money: its grants are in force, but hold only credit that no sale backs.
    fn has_spent_all(&self, node: u32, at_ms: u64) -> bool {
        let device = &self.world.nodes[node as usize].device;
        let now = u32::try_from(device.clock.local_time_ms(at_ms) / 1000).unwrap_or(u32::MAX);
        let balance = device.engine.as_ref().and_then(|it| it.balance(now, &device.disk));
        balance.is_some_and(|it| {
            !it.withheld.is_zero() && it.grants.iter().all(|it| it.left.is_zero())
        })
    }

    fn has_cover(&self, shop: u32, at_ms: u64) -> bool {
        let device = &self.world.nodes[shop as usize].device;
        let now = u32::try_from(device.clock.local_time_ms(at_ms) / 1000).unwrap_or(u32::MAX);
        device.engine.as_ref().is_some_and(|it| it.cover(now).is_active)
    }

    /// Lets the open links work, and closes them.
    fn sync(&mut self, ms: u64) {
        self.world.run_for(ms);
        (0..self.world.nodes.len() as u32).for_each(|node| self.world.cut_links(node));
    }

    fn link(&mut self, from: u32, to: u32) -> u64 {
        self.world.begin_link([from, to], false, 5, 1_000_000)
    }

    fn act(&mut self, activity: Activity) -> Result<()> {
        match activity {
            Activity::Buys { payer, shop } => {
                let price = self.rng.between(PRICE_MAX / 10, PRICE_MAX);
                self.buy(payer, shop, price);
            }
            Activity::Meets(node) => {
                let shop = SHOPS[usize::from(node == SHOPS[0])];
                self.link(node, if self.has_box() { BOX } else { shop });
                self.sync(1_000);
            }
            Activity::CourierInVillage if self.has_box() => {
                let link = self.link(COURIER, BOX);
                self.world.run_for(1_000);
                let answers = std::mem::take(&mut self.answers);
                self.parcel = self.world.exchange_parcel(COURIER, link, answers);
                self.sync(0);
            }
            Activity::CourierInVillage => {
                self.villagers.clone().into_iter().for_each(|node| _ = self.link(COURIER, node));
                self.sync(20_000);
            }
            Activity::CourierInTown => {
                self.world.begin_uplink(COURIER, GATEWAY, 30);
                if self.has_box() {
                    self.answers = self.world.upload_parcel(std::mem::take(&mut self.parcel))?;
                }
                self.sync(if self.has_box() { 0 } else { 70_000 });
            }
            Activity::Cheats => self.cheat()?,
            Activity::BacksUp => self.world.back_up_bank(BANK),
            Activity::Restores => {
                self.world.restore_and_rebuild(BANK);
                self.world.run_for(1_000);
                self.world.wait_for_operator(BANK);
            }
            Activity::Restocks(shop) => {
                let supplier = self.villagers.last().copied().filter(|it| *it != shop);
                let price = self.world.offered(shop) * 3 / 4;
                supplier.filter(|_| price > 0).into_iter().for_each(|it| self.buy(shop, it, price));
            }
            Activity::Ends => {}
        }
        Ok(())
    }

    fn buy(&mut self, payer: u32, shop: u32, price: u64) {
        if self.has_box() && shop != TOWN {
            self.link(shop, BOX);
            self.link(payer, BOX);
        } else {
            self.link(payer, shop);
        }
        self.world.request_payment(shop, payer, price);
        for shown in self.world.read_requests() {
            self.world.pay(shown);
        }
        self.sync(2_000);
    }

    /// The cheat empties his account, and spends his limit in town with a copy, and in the village.
    fn cheat(&mut self) -> Result<()> {
        let price = self.world.offered(CHEAT);
        if price == 0 {
            return Ok(());
        }
        self.world.withdraw_all_but(CHEAT, 0)?;
        self.world.clone_phone(CHEAT, COPY)?;
        self.buy(COPY, TOWN, price);
        self.world.shut_down(COPY);
        self.world.begin_uplink(TOWN, GATEWAY, 30);
        self.sync(5_000);
        let shop = self.rng.one_of(&SHOPS);
        self.buy(CHEAT, shop, price);
        Ok(())
    }

    fn judge(&mut self) -> Result<()> {
        let hours = self.hours;
        self.world.check_borrowers();
        for (node, unable) in std::mem::take(&mut self.unable) {
            let key = self.world.node(node).device.identity.context("a phone has keys")?.author();
            if !self.world.is_honest_key(&key) {
                continue;
            }
            self.world.counters.phone_hours += hours;
            self.world.counters.hours_unable += unable;
            if 100 * unable > hours {
                let what =
                    format!("node {node} has no limit or cover in {unable} of {hours} hours");
                self.world.report_violation(Invariant::CanPay, what);
            }
            if let Some(what) = self.find_unpaid_sale(node)? {
                self.world.report_violation(Invariant::NoLoss, what);
            }
        }
        Ok(())
    }

    /// Checks that each sale that was guaranteed, or had an honest payer, is paid once in today's
    /// books, and that its wallet says so.
    fn find_unpaid_sale(&mut self, node: u32) -> Result<Option<String>> {
        let world = &*self.world;
        let (device, bank) = (&world.nodes[node as usize].device, world.hosts[0].bank.as_ref());
        let (engine, bank) = device.engine.as_ref().zip(bank).context("a node is down")?;
        let (books, mut guaranteed, mut fault) = (&world.truth.books[0], 0, None);
        for (id, sale) in &world.truth.payments {
            if sale.payee != Some(node) || sale.accepted_by.is_none() {
                continue;
            }
            let status = engine.guarantee(id).map(|it| it.status);
            guaranteed += u64::from(status.is_some());
            let is_direct = bank.first_payout(id).is_some_and(|it| it.is_direct);
            let times = u8::from(books.settled.contains(id))
                + u8::from(is_direct && !books.reversed.contains(id));
            let state = engine.payment(id, &device.disk).map(|it| it.state);
            let knows =
                state == Some(PaymentState::Settled) || status == Some(GuaranteeStatus::Paid);
            let is_owed = status.is_some() || world.is_honest_key(&sale.author);
            if times > 1 || is_owed && (times == 0 || !knows) {
                let outcome = books.outcomes.get(id);
                fault.get_or_insert(format!(
                    "sale {id} of node {node} is paid {times} times: {status:?}, {state:?}, {outcome:?}"
                ));
            }
        }
        self.world.counters.guaranteed_sales += guaranteed;
        Ok(fault)
    }
}
