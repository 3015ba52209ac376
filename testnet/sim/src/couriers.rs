//! Experiment: a village without internet access, over several days. Phones run browser wallets,
//! which accept no connections and run only while open. The village hub (box) has power cuts, and
//! the bank receives data only through couriers: people whose phones carry it to town.

use super::identity::START;
use super::people::PendingCommand;
use super::random::{Purpose, derive_rng};
use super::scenario::{Fixed, Scenario};
use super::ways::Village;
use super::world::World;
use anyhow::{Context, Result};
use hundi_engine::limits::PUBLISH_ITEMS_MAX;
use hundi_engine::parcel::{self, ParcelSubjects};
use hundi_engine::{Control, ask};
use hundi_ledger::mail::is_mail;
use hundi_seeded::SeededRng;
use serde::Serialize;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

const MINUTE_MS: u64 = 60_000;
const HOUR_MS: u64 = 60 * MINUTE_MS;
const DAY_MS: u64 = 24 * HOUR_MS;
/// Node numbers of the bank's gateway and of the village hub (box).
const GATEWAY: u32 = 0;
pub(super) const BOX: u32 = 1;
/// One person in this many runs a shop.
const SHOP_ONE_IN: usize = 6;
/// Maximum purchases per person per day. `WALLET_OPENS_MAX` limits how often they open the wallet
/// without buying.
const PURCHASES_MAX: u64 = 8;
const WALLET_OPENS_MAX: u64 = 3;
/// Share of days on which a courier stays at home, and of trips on which the courier forgets to
/// open the wallet in town.
const AT_HOME_PERCENT: u64 = 20;
const FORGETS_PERCENT: u64 = 10;
/// Extra days to simulate after the measured ones, so that payment outcomes can reach the wallets.
const DAYS_AFTER: u64 = 3;

/// Parameters of the courier experiment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Setting {
    /// Number of people, each with a phone.
    pub people: u32,
    /// Number of people who carry data between the village and the bank, making one or two trips to
    /// town a day.
    pub couriers: u32,
    /// The bank's terms for the villagers' offline limits.
    pub village: Village,
    /// Number of days whose purchases are measured.
    pub days: u64,
}

/// Results of the courier experiment for one seed.
#[derive(Clone, Debug, Default)]
pub struct Days {
    /// Number of attempted payments.
    pub wanted: u64,
    /// For each accepted payment, the minutes until it reached the bank, or `u64::MAX` if it never
    /// settled.
    pub settled_min: Vec<u64>,
    /// For each accepted payment, the minutes until the payee's wallet showed it as settled, or
    /// `u64::MAX`.
    pub known_min: Vec<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Activity {
    Power(bool),
    OpensWallet(u32),
    ClosesWallet(u32),
    Buys {
        payer: u32,
        shop: u32,
    },
    /// A courier syncs with the village hub, before leaving for town or after returning.
    AtBox {
        courier: u32,
        leaves: bool,
    },
    InTown(u32),
}

struct Experiment {
    world: World,
    rng: SeededRng,
    plan: BTreeSet<(u64, Activity)>,
    /// When each browser wallet will be closed.
    open_until_ms: BTreeMap<u32, u64>,
    travelling: BTreeSet<u32>,
    /// Items that each courier carries to the bank. `answers` holds the responses that they carry
    /// back.
    parcels: BTreeMap<u32, Vec<Vec<u8>>>,
    answers: BTreeMap<u32, Vec<Vec<u8>>>,
}

/// Runs the experiment with one seed.
///
/// # Errors
/// Fails if an invariant is violated.
pub fn run(seed: u64, setting: &Setting) -> Result<Days> {
    let parts = json!({
        "nodes": setting.people + 1, "gateways": 1, "banks": 1, "minutes": 60, "heals": false, "visits": true,
        "radio": { "villages": 1, "scan_s": 86_400 }, "faults": {}, "adversaries": [],
        "ways": { "village": setting.village },
    });
    let scenario = Scenario::of(seed, &Fixed { parts: Some(parts), ..Fixed::default() })?;
    let mut experiment = Experiment {
        world: World::scripted(seed, &scenario)?,
        rng: derive_rng(seed, Purpose::Graph),
        plan: BTreeSet::new(),
        open_until_ms: BTreeMap::new(),
        travelling: BTreeSet::new(),
        parcels: BTreeMap::new(),
        answers: BTreeMap::new(),
    };
    let people: Vec<u32> = experiment.world.phones().filter(|node| *node != BOX).collect();
    people.iter().for_each(|page| experiment.set_power(*page, false));
    for day in 0..setting.days + DAYS_AFTER {
        experiment.plan_day(day * DAY_MS, &people, setting.couriers as usize);
    }
    let (counted_ms, mut wanted) = (setting.days * DAY_MS, 0);
    while let Some((at_ms, deed)) = experiment.plan.pop_first() {
        experiment.world.run_until(at_ms.max(experiment.world.now_ms()));
        let is_purchase = experiment.act(deed)?;
        wanted += u64::from(is_purchase && at_ms < counted_ms);
        experiment.world.ensure_no_violation()?;
    }
    let facts = experiment.world.take_audit_trace();
    experiment.world.audit(&facts);
    experiment.world.ensure_no_violation()?;
    Ok(Days { wanted, ..experiment.settlement_delays(counted_ms) })
}

impl Experiment {
    /// Schedules one day's activities. The first people are shops and the last are couriers, so
    /// that adding couriers changes nothing else in a seed's schedule.
    fn plan_day(&mut self, from_ms: u64, people: &[u32], couriers: usize) {
        let Self { rng, plan, .. } = self;
        let hour =
            |rng: &mut SeededRng, from, to| from_ms + rng.between(from * HOUR_MS, to * HOUR_MS);
        let cut_ms = hour(rng, 1, 20);
        let back_ms = cut_ms + rng.between(HOUR_MS / 2, 4 * HOUR_MS);
        plan.extend([(cut_ms, Activity::Power(false)), (back_ms, Activity::Power(true))]);
        let shops = &people[..people.len().div_ceil(SHOP_ONE_IN)];
        for (behind, person) in people.iter().rev().copied().enumerate() {
            for _ in 0..rng.between(0, PURCHASES_MAX) {
                let shop = rng.pick(shops).filter(|shop| *shop != person);
                let at_ms = hour(rng, 7, 20);
                plan.extend(shop.map(|shop| (at_ms, Activity::Buys { payer: person, shop })));
            }
            for _ in 0..rng.between(1, WALLET_OPENS_MAX) {
                plan.insert((hour(rng, 6, 22), Activity::OpensWallet(person)));
            }
            let trips = if rng.percent(AT_HOME_PERCENT) { 0 } else { rng.between(1, 2) as usize };
            for leaves in [7, 14].into_iter().take(trips) {
                let left_ms = hour(rng, leaves, leaves + 3);
                let (forgets, courier) = (rng.percent(FORGETS_PERCENT), person);
                if behind < couriers {
                    plan.insert((left_ms, Activity::AtBox { courier, leaves: true }));
                    plan.extend(
                        (!forgets).then_some((left_ms + HOUR_MS, Activity::InTown(courier))),
                    );
                    plan.insert((
                        left_ms + 3 * HOUR_MS,
                        Activity::AtBox { courier, leaves: false },
                    ));
                }
            }
        }
    }

    /// Performs an activity. Returns whether it was a payment attempt.
    fn act(&mut self, deed: Activity) -> Result<bool> {
        match deed {
            Activity::Power(on) => self.set_power(BOX, on),
            Activity::OpensWallet(page) | Activity::Buys { payer: page, .. }
                if self.travelling.contains(&page) => {}
            Activity::OpensWallet(page) => _ = self.open_wallet(page, BOX),
            Activity::ClosesWallet(page)
                if self.open_until_ms.get(&page) > Some(&self.world.now_ms()) => {}
            Activity::ClosesWallet(page) => self.set_power(page, false),
            Activity::Buys { payer, shop } => {
                self.buy(payer, shop);
                return Ok(true);
            }
            Activity::AtBox { courier, leaves } => {
                self.visit_box(courier);
                _ = if leaves {
                    self.travelling.insert(courier)
                } else {
                    self.travelling.remove(&courier)
                };
            }
            Activity::InTown(courier) => self.visit_bank(courier)?,
        }
        Ok(false)
    }

    /// Starts a device, or crashes it and keeps it off.
    fn set_power(&mut self, node: u32, on: bool) {
        self.world.node(node).away = !on;
        if on { self.world.restart(node) } else { self.world.crash(node) }
    }

    /// Opens a wallet for one minute. Returns its link to node `near`, or `None` if that node is
    /// off.
    fn open_wallet(&mut self, page: u32, near: u32) -> Option<u64> {
        let until_ms = self.world.now_ms() + MINUTE_MS;
        self.open_until_ms.insert(page, until_ms);
        self.plan.insert((until_ms, Activity::ClosesWallet(page)));
        self.set_power(page, true);
        let world = &mut self.world;
        let links = world.node(page).links.clone();
        let link = links.into_iter().find(|link| world.peer(page, *link) == Some(near));
        let is_on = world.node(near).device.is_up();
        link.or_else(|| is_on.then(|| world.begin_link([page, near], false, 5, 1_000_000)))
    }

    fn buy(&mut self, payer: u32, shop: u32) {
        // If the village hub is off, link the two phones directly, which models paying by QR code.
        if self.open_wallet(shop, BOX).is_none() | self.open_wallet(payer, BOX).is_none() {
            self.open_wallet(payer, shop);
        }
        self.world.request_payment(shop, payer, self.rng.between(10, 300));
        for shown in self.world.read_requests() {
            self.world.pay(shown);
        }
        self.world.run_for(2_000);
    }

    fn visit_box(&mut self, courier: u32) {
        let Some(link) = self.open_wallet(courier, BOX) else { return };
        self.world.run_for(2_000);
        let answers = self.answers.remove(&courier).unwrap_or_default();
        let parcel = self.world.exchange_parcel(courier, link, answers);
        self.parcels.extend(Some((courier, parcel)).filter(|(_, it)| !it.is_empty()));
    }

    fn visit_bank(&mut self, courier: u32) -> Result<()> {
        self.open_wallet(courier, GATEWAY);
        if let Some(parcel) = self.parcels.remove(&courier) {
            self.answers.insert(courier, self.world.upload_parcel(parcel)?);
        }
        Ok(())
    }

    /// Returns the settlement delays of the payments accepted before `before_ms`.
    fn settlement_delays(&self, before_ms: u64) -> Days {
        let (truth, mut days) = (&self.world.truth, Days::default());
        for (id, known) in &truth.payments {
            let Some(from_ms) = known.accepted_ms.filter(|at| *at < before_ms) else { continue };
            let minutes =
                |at: Option<u64>| at.map_or(u64::MAX, |at| at.saturating_sub(from_ms) / MINUTE_MS);
            let books = truth.books.first().filter(|books| books.settled.contains(id));
            let received = books.and_then(|books| books.received.get(id));
            days.settled_min.push(minutes(received.map(|at| (at - u64::from(START)) * 1_000)));
            let told = self.world.script.as_ref().zip(known.payee);
            days.known_min.push(minutes(told.and_then(|(it, payee)| it.settled_at(id, payee))));
        }
        days
    }
}

impl World {
    /// Has a web wallet leave the bank's `answers` at the box on `link`. Returns the box's parcel.
    pub(super) fn exchange_parcel(
        &mut self,
        courier: u32,
        link: u64,
        mut answers: Vec<Vec<u8>>,
    ) -> Vec<Vec<u8>> {
        let (mut items, mut next) = (Vec::new(), Some(parcel::FIRST_PART));
        while let Some(cursor) = next {
            for message in parcel::leave(std::mem::take(&mut answers), cursor) {
                self.transmit(courier, link, message);
            }
            self.run_for(5_000);
            let part = self.script.as_mut().and_then(|it| it.parcel.take()).unwrap_or_default();
            items.extend(part.items);
            next = part.next;
        }
        items
    }

    /// Does what the gateway does with a parcel. Returns its answers.
    pub(super) fn upload_parcel(&mut self, parcel: Vec<Vec<u8>>) -> Result<Vec<Vec<u8>>> {
        let (dispatches, parcel): (Vec<_>, Vec<_>) = parcel.into_iter().partition(|it| is_mail(it));
        for items in parcel.chunks(PUBLISH_ITEMS_MAX) {
            let publish = ask::Publish { items: items.to_vec() };
            self.command(GATEWAY, publish.into(), PendingCommand::Other);
        }
        let engine = self.node(GATEWAY).device.engine.as_ref().context("the gateway runs")?;
        let about = ParcelSubjects::read(engine.replica().trust(), &parcel);
        self.control(GATEWAY, Control::ParcelReceived { authors: about.authors() });
        self.run_for(5_000);
        let notices =
            Vec::from_iter(dispatches.iter().filter_map(|it| self.answer_dispatch(0, it)));
        // The simulated bank takes up to a minute to renew an offline limit.
        self.run_for(MINUTE_MS);
        let gateway = &self.node(GATEWAY).device;
        let engine = gateway.engine.as_ref().context("the gateway runs")?;
        Ok([engine.answers(&about, &gateway.disk), notices].concat())
    }
}
