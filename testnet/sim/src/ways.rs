//! Special usage patterns: phones that reach only gateways, link only to trading partners, are off
//! for days while being paid, or replicate few authors; and long-lived links. They use a separate
//! PRNG stream, which scenarios without them never advance.

use super::event::Event;
use super::world::{Phase, World};
use hundi_journal::input::Input;
use hundi_journal::renewal;
use hundi_seeded::SeededRng;
use serde::{Deserialize, Serialize};

const DAY_MS: u64 = 24 * 3_600_000;
/// Interval between a bank's signed time bulletins while idle time is skipped. Nodes would not
/// accept a larger jump in the bank's time.
const QUIET_MS: u64 = 3 * 3_600_000;
/// Time simulated per skipped day: just enough for daily tasks to run.
const SLEPT_DAY_MS: u64 = 2_000;
/// Time simulated in all skipped days together, so that a long absence ends within the run.
const SLEPT_MS_MAX: u64 = 40_000;
/// Duration of a link between payer and payee at a market stall.
const STALL_MS: u64 = 20_000;
/// Delay between requesting payments and switching the phone off, too short for any payer to have
/// paid.
const SWITCH_OFF_MS: u64 = 450;
/// Number of payment requests that a phone sends before it is switched off.
const REQUESTS_LEFT: u32 = 3;
/// Sharding setting of a phone with little storage, which replicates the payments of one in 2ⁿ
/// authors.
const SMALL_SCOPE_BITS: u8 = 2;

/// The longest absence, in days.
pub(super) const AWAY_DAYS_MAX: u32 = 400;

/// Numbers of phones with special usage patterns. They are assigned from the last phone backwards,
/// because the first phones are adversaries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Ways {
    /// Phones that connect only to gateways, as on mobile data.
    pub online: u32,
    /// Phones that connect only to trading partners, and rarely to a gateway.
    pub alone: u32,
    /// Phones that are switched off during the run, while others still pay their requests.
    pub away: u32,
    /// Days for which the `away` and `cut_off` phones are absent. Meanwhile other phones are idle,
    /// and banks run only periodic tasks.
    pub away_days: u32,
    /// Phones that trade only with each other before and after those days.
    pub cut_off: CutOff,
    /// How many of the `cut_off` phones' owners empty their accounts meanwhile.
    pub short: u32,
    /// Phones that replicate the payments of only one in four authors.
    pub small: u32,
    /// Percentage of links that last until a node moves out of range or a fault occurs.
    pub steady_percent: u8,
    /// Phones with a self-renewing offline limit.
    pub standing: u32,
    /// Cash deposits per hour at each bank. If non-zero, half of the banks keep a second copy of
    /// them in an operations file.
    pub cash: u32,
    /// Further phones with a self-renewing limit, of which the covered ones are offered an advance.
    #[serde(skip_serializing_if = "is_zero")]
    pub advances: u32,
    /// If set, the first phone is a village hub (box), and all others are browser wallets with
    /// self-renewing limits. Only scripted experiments can link them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub village: Option<Village>,
    /// The terms of the `standing` limits, if they are not the ordinary ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub terms: Option<Village>,
    /// If set, the run is not random: the phones are never online, and a courier serves them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub courier: Option<Courier>,
}

fn is_zero(count: &u32) -> bool {
    *count == 0
}

/// The courier of a village that is never online.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Courier {
    /// Days between trips, as the bank has set them. Trips are up to a day late, and some are missed.
    pub every_days: u8,
    /// Whether the courier brings the bank's answers on the next day, and not at the next visit.
    pub returns_next_day: bool,
    /// The length of the run.
    pub weeks: u32,
}

impl Courier {
    pub(super) fn rhythm(self) -> renewal::Courier {
        renewal::Courier { every_days: self.every_days, returns_next_day: self.returns_next_day }
    }
}

/// The phones that are cut off from their bank, so that their payments stay undecided.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CutOff {
    /// No phone.
    #[default]
    Nobody,
    /// The `away` phones.
    Phones,
    /// Every phone of the last village.
    Village,
}

/// The terms of the offline limits that a bank sets for phones in a village without internet
/// access.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Village {
    /// Maximum number of payments that a phone may make before it needs a response from the bank.
    pub payments: u8,
    /// Lifetime of a phone's offline limit, in days.
    pub days: u8,
}

/// The peers to which a phone connects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Connectivity {
    /// Any peer in radio range.
    Village,
    /// One gateway at a time, over the internet.
    Online,
    /// Its trading partners, and occasionally a gateway.
    Alone,
}

impl Ways {
    /// Picks random usage patterns for `nodes` phones. A third of the runs have none.
    pub(super) fn random(rng: &mut SeededRng, nodes: u32) -> Self {
        let plain = rng.percent(33);
        let most = u64::from(nodes / 4);
        let mut some = |percent| {
            let (drawn, count) = (rng.percent(percent), rng.between(2, most.max(2)) as u32);
            if drawn { count } else { 0 }
        };
        let (online, alone, away, small) = (some(60), some(30), some(40), some(30));
        let away_days = rng.pick(&[1, 3, 6, 20]).unwrap_or(1);
        let steady_percent = rng.pick(&[0, 0, 30, 100]).unwrap_or(0);
        if plain || nodes > 100 {
            return Self::default();
        }
        let away_days = if away > 0 { away_days } else { 0 };
        Self { online, alone, away, away_days, small, steady_percent, ..Self::default() }
    }

    /// Adds an absence with undecided payments to half of the runs.
    pub(super) fn draw_absence(&mut self, rng: &mut SeededRng) {
        if rng.percent(50) {
            return;
        }
        // Around the claim deadline, within the period for late payments, and beyond it.
        let spans = [(1, 20), (21, 100), (21, 100), (101, AWAY_DAYS_MAX.into())];
        let (least, most) = rng.pick(&spans).unwrap_or((1, 1));
        self.away_days = rng.between(least, most) as u32;
        self.cut_off = if rng.percent(60) { CutOff::Village } else { CutOff::Phones };
        if self.cut_off == CutOff::Phones {
            self.away = self.away.max(2);
        }
        self.short = rng.pick(&[0, 0, 2, 5]).unwrap_or(0);
        let days = rng.pick(&[None, Some(10), Some(10), Some(30)]).flatten();
        self.terms = days.map(|days| Village { payments: 60, days });
    }

    /// Returns a phone's connectivity. `behind` is its index counted from the last phone.
    pub(super) fn connectivity(&self, behind: u32) -> Connectivity {
        match behind {
            _ if behind < self.online => Connectivity::Online,
            _ if behind < self.online + self.alone => Connectivity::Alone,
            _ => Connectivity::Village,
        }
    }

    /// Returns a phone's sharding setting: it replicates one in 2ⁿ authors. Every second phone is
    /// sharded, up to `self.small` phones.
    pub(super) fn scope_bits(&self, behind: u32) -> u8 {
        let small = behind % 2 == 1 && behind / 2 < self.small;
        if small { SMALL_SCOPE_BITS } else { 0 }
    }

    /// Whether a phone's offline limit renews automatically. True for two phones in three, up to
    /// `self.standing` phones.
    pub(super) fn has_standing(&self, behind: u32) -> bool {
        self.village.is_some()
            || self.courier.is_some()
            || behind < self.advances
            || !behind.is_multiple_of(3) && behind * 2 / 3 < self.standing
    }

    /// Whether a phone is switched off during the run. Every second phone is, up to the configured
    /// number.
    pub(super) fn goes_away(&self, behind: u32) -> bool {
        behind.is_multiple_of(2) && behind / 2 < self.away && self.away_days > 0
    }
}

impl World {
    /// Schedules the phones that switch off, and the idle days that follow.
    pub(super) fn plan_absences(&mut self) {
        let storm_ms = u64::from(self.scenario.minutes) * 60_000;
        let ways = self.scenario.ways;
        for (behind, node) in self.phones().rev().enumerate() {
            if ways.goes_away(behind as u32) && self.node(node).is_honest() {
                let at_ms = self.ways_rng.between(storm_ms / 5, storm_ms / 2);
                self.schedule.after(at_ms, Event::Leaves { node });
            }
        }
        let has_outage = ways.cut_off != CutOff::Nobody;
        if has_outage {
            self.schedule.after(storm_ms / 10, Event::Outage { begins: true });
            self.schedule.after(storm_ms * 3 / 4, Event::Outage { begins: false });
        }
        if (ways.away > 0 || has_outage) && ways.away_days > 0 {
            let event = Event::Sleeps { days: ways.away_days };
            self.schedule.after(storm_ms * 3 / 5, event);
        }
    }

    /// Has a node request payments from random phones, then switches it off before they pay.
    pub(super) fn request_and_switch_off(&mut self, node: u32) {
        let up = self.node(node).device.is_up() && !self.node(node).device.has_failed();
        if !self.is_stormy() || !up {
            return;
        }
        for _ in 0..REQUESTS_LEFT {
            let others: Vec<u32> = self.phones().filter(|other| *other != node).collect();
            if let Some(payer) = self.ways_rng.pick(&others) {
                self.request_random_amount(node, payer);
            }
        }
        self.schedule.after(SWITCH_OFF_MS, Event::SwitchedOff { node });
    }

    pub(super) fn switch_off(&mut self, node: u32) {
        if self.is_stormy() {
            self.crash(node);
            self.node(node).away = true;
        }
    }

    /// Skips one idle day. After the last one, restarts the phones that were switched off.
    pub(super) fn skip_idle_day(&mut self, days: u32) {
        if !self.is_stormy() {
            return;
        }
        if days == 0 {
            return self.restart_absent_phones();
        }
        let pause_ms = SLEPT_DAY_MS.min(SLEPT_MS_MAX / u64::from(self.scenario.ways.away_days));
        let until_ms = self.now_ms() + u64::from(days) * (DAY_MS + pause_ms);
        self.radio.silent_until_ms = self.radio.silent_until_ms.max(until_ms);
        (0..self.nodes.len() as u32).for_each(|node| self.cut_links(node));
        self.skip_idle_time(DAY_MS);
        self.slept_ms += DAY_MS;
        for bank in 0..self.hosts.len() as u32 {
            self.send_to_bank(bank, Input::Tick);
        }
        self.empty_short_accounts();
        self.schedule.after(pause_ms, Event::Sleeps { days: days - 1 });
    }

    /// Skips `ms` milliseconds in which nothing happens except that banks sign time bulletins.
    /// Without those, nodes would see no time pass and nothing would expire.
    pub(super) fn skip_idle_time(&mut self, ms: u64) {
        let until_ms = self.now_ms() + ms;
        while self.now_ms() < until_ms {
            self.schedule.skip(QUIET_MS.min(until_ms - self.now_ms()));
            for bank in 0..self.hosts.len() as u32 {
                self.send_to_bank(bank, Input::Bulletin);
            }
        }
    }

    fn restart_absent_phones(&mut self) {
        for node in self.phones() {
            if std::mem::take(&mut self.node(node).away) {
                self.restart(node);
            }
        }
    }

    /// Tries to link a phone that does not use the radio mesh to a random gateway, and schedules
    /// the next attempt.
    pub(super) fn try_uplink(&mut self, node: u32, way: Connectivity) {
        if self.phase != Phase::Storm {
            return;
        }
        let wait_ms = match way {
            Connectivity::Alone => self.ways_rng.between(300_000, 1_800_000),
            _ => self.ways_rng.between(5_000, 90_000),
        };
        let from_ms = self.radio.silent_until_ms.max(self.now_ms());
        self.schedule.at(from_ms + wait_ms, Event::Scan { node });
        let site = self.ways_rng.below(self.scenario.gateways.into()) as u32;
        let up = self.node(node).device.is_up() && self.node(site).device.is_up();
        if !up || from_ms > self.now_ms() || !self.node(node).links.is_empty() {
            return;
        }
        if self.can_connect(node, site) {
            let latency_ms = self.ways_rng.between(30, 200);
            let lasts_ms = match way {
                Connectivity::Alone => self.ways_rng.between(10_000, 90_000),
                _ => self.ways_rng.between(30_000, 1_200_000),
            };
            let link = self.begin_uplink(node, site, latency_ms);
            if !self.is_steady() {
                self.schedule.after(lasts_ms, Event::LinkEnds { link });
            }
        }
    }

    /// Decides at random whether a new link is long-lived.
    pub(super) fn is_steady(&mut self) -> bool {
        let percent = u64::from(self.scenario.ways.steady_percent);
        percent > 0 && self.ways_rng.percent(percent)
    }

    /// Picks a payer for a phone that does not use the radio mesh, and links the two if the phone
    /// trades in person.
    pub(super) fn pick_remote_payer(&mut self, node: u32, way: Connectivity) -> Option<u32> {
        let others = self.phones().filter(|other| *other != node);
        let (alike, all): (Vec<u32>, Vec<u32>) = others.partition(|other| {
            way == Connectivity::Online && self.nodes[*other as usize].connectivity == way
        });
        let alike = if self.ways_rng.percent(70) && !alike.is_empty() { alike } else { all };
        let payer = self.ways_rng.pick(&alike)?;
        if way == Connectivity::Alone {
            self.meet_at_stall(node, payer);
        }
        Some(payer)
    }

    /// Links a payer and a payee for the duration of one sale.
    pub(super) fn meet_at_stall(&mut self, payee: u32, payer: u32) {
        if self.can_connect(payee, payer) {
            let link = self.begin_link([payer, payee], false, 30, 20_000);
            self.schedule.after(STALL_MS, Event::LinkEnds { link });
        }
    }
}
