//! Ways of life besides the village's: phones that reach nothing but a gateway, phones that meet
//! nobody but whom they trade with, phones that are off for days while others pay them, small
//! phones that carry little for others, and links that last. All of it draws from a stream of its
//! own, and where a scenario has none of it nothing is drawn.

use super::event::Event;
use super::random::Dice;
use super::world::{Phase, World};
use hundi_journal::input::Input;
use serde::{Deserialize, Serialize};

/// Milliseconds of a day.
const DAY_MS: u64 = 24 * 3_600_000;
/// Between two bulletins of a bank at which nothing happens, milliseconds: bank time counts no more.
const QUIET_MS: u64 = 3 * 3_600_000;
/// Milliseconds that a day of a long absence takes: what is due once a day happens, no more.
const SLEPT_DAY_MS: u64 = 2_000;
/// Milliseconds for which payer and payee stand together at a stall.
const STALL_MS: u64 = 20_000;
/// Milliseconds after which somebody who has asked for money switches the phone off: before anybody
/// can have paid.
const LEAVES_MS: u64 = 450;
/// Requests that somebody leaves behind.
const REQUESTS_LEFT: u32 = 3;
/// A small phone keeps the payments of one in 2ⁿ authors.
const SMALL_SCOPE_BITS: u8 = 2;

/// How many phones live how. They are counted from the last phone on, since adversaries come first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Ways {
    /// Phones that reach only gateways, whoever is near, as on mobile data.
    pub online: u32,
    /// Phones that meet nobody but whom they trade with, and seldom a gateway.
    pub alone: u32,
    /// Phones that are switched off on the way, with requests that others still pay.
    pub away: u32,
    /// Days until they are on again. The others do nothing meanwhile, and banks little.
    pub away_days: u32,
    /// Phones that keep the payments of one in four authors.
    pub small: u32,
    /// Percent of links that last until somebody leaves or something fails.
    pub steady_percent: u8,
    /// Phones with a standing limit, which they renew by themselves.
    pub standing: u32,
    /// Times in an hour that somebody pays cash in at each bank. Half of the banks then keep a file of operations.
    pub cash: u32,
    /// With it the first phone is a box, and all others are pages with a standing limit. Only an experiment says where they are.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub village: Option<Village>,
}

/// What a bank has set for a village with a box.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Village {
    /// How often a phone pays until the bank has answered.
    pub payments: u8,
    /// For how many days its limit lasts.
    pub days: u8,
}

/// Whom a phone can reach.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Way {
    /// Whoever is near.
    Village,
    /// A gateway at a time, wherever it is.
    Online,
    /// Whom it trades with, and a gateway now and then.
    Alone,
}

impl Ways {
    /// What the default mix has of them among so many phones: nothing in every third run.
    pub(super) fn drawn(dice: &mut Dice, nodes: u32) -> Self {
        let plain = dice.percent(33);
        let most = u64::from(nodes / 4);
        let mut some = |percent| {
            let (drawn, count) = (dice.percent(percent), dice.between(2, most.max(2)) as u32);
            if drawn { count } else { 0 }
        };
        let (online, alone, away, small) = (some(60), some(30), some(40), some(30));
        let away_days = dice.pick(&[1, 3, 6, 20]).unwrap_or(1);
        let steady_percent = dice.pick(&[0, 0, 30, 100]).unwrap_or(0);
        if plain || nodes > 100 {
            return Self::default();
        }
        let away_days = if away > 0 { away_days } else { 0 };
        Self { online, alone, away, away_days, small, steady_percent, ..Self::default() }
    }

    /// How the phone lives that has so many phones behind it.
    pub(super) fn of(&self, behind: u32) -> Way {
        match behind {
            _ if behind < self.online => Way::Online,
            _ if behind < self.online + self.alone => Way::Alone,
            _ => Way::Village,
        }
    }

    /// How many bits of scope it has: every second phone is small, until there are enough.
    pub(super) fn scope_bits(&self, behind: u32) -> u8 {
        let small = behind % 2 == 1 && behind / 2 < self.small;
        if small { SMALL_SCOPE_BITS } else { 0 }
    }

    /// Whether it has a standing limit: two of three, until there are enough.
    pub(super) fn has_standing(&self, behind: u32) -> bool {
        self.village.is_some() || !behind.is_multiple_of(3) && behind * 2 / 3 < self.standing
    }

    /// Whether it is switched off on the way: every second phone, until there are enough.
    fn leaves(&self, behind: u32) -> bool {
        behind.is_multiple_of(2) && behind / 2 < self.away && self.away_days > 0
    }
}

impl World {
    /// Says who leaves, and when everybody sleeps.
    pub(super) fn plan_absences(&mut self) {
        let storm_ms = u64::from(self.scenario.minutes) * 60_000;
        let ways = self.scenario.ways;
        for (behind, node) in self.phones().rev().enumerate() {
            if ways.leaves(behind as u32) && self.node(node).is_honest() {
                let at_ms = self.ways.between(storm_ms / 5, storm_ms / 2);
                self.schedule.after(at_ms, Event::Leaves { node });
            }
        }
        if ways.away > 0 && ways.away_days > 0 {
            let event = Event::Sleeps { days: ways.away_days };
            self.schedule.after(storm_ms * 3 / 5, event);
        }
    }

    /// Somebody asks others for money and switches the phone off before they have paid.
    pub(super) fn leaves_home(&mut self, node: u32) {
        let up = self.node(node).device.is_up() && !self.node(node).device.has_failed();
        if !self.is_stormy() || !up {
            return;
        }
        for _ in 0..REQUESTS_LEFT {
            let others: Vec<u32> = self.phones().filter(|other| *other != node).collect();
            if let Some(payer) = self.ways.pick(&others) {
                self.ask_for_money(node, payer);
            }
        }
        self.schedule.after(LEAVES_MS, Event::SwitchedOff { node });
    }

    pub(super) fn switched_off(&mut self, node: u32) {
        if self.is_stormy() {
            self.crash(node);
            self.node(node).away = true;
        }
    }

    /// A day passes on which nobody does anything; after the last one everybody is back.
    pub(super) fn sleeps(&mut self, days: u32) {
        if !self.is_stormy() {
            return;
        }
        if days == 0 {
            return self.everybody_is_back();
        }
        let until_ms = self.now_ms() + u64::from(days) * (DAY_MS + SLEPT_DAY_MS);
        self.air.silent_until_ms = self.air.silent_until_ms.max(until_ms);
        (0..self.nodes.len() as u32).for_each(|node| self.cut_links(node));
        self.pass_quietly(DAY_MS);
        self.slept_ms += DAY_MS;
        for bank in 0..self.hosts.len() as u32 {
            self.ask_bank(bank, Input::Tick);
        }
        self.schedule.after(SLEPT_DAY_MS, Event::Sleeps { days: days - 1 });
    }

    /// Lets time pass in which nobody does anything and banks say what time it is: by their own time nothing ends
    /// otherwise.
    pub(super) fn pass_quietly(&mut self, ms: u64) {
        let until_ms = self.now_ms() + ms;
        while self.now_ms() < until_ms {
            self.schedule.skip(QUIET_MS.min(until_ms - self.now_ms()));
            for bank in 0..self.hosts.len() as u32 {
                self.ask_bank(bank, Input::Bulletin);
            }
        }
    }

    /// Who was away is there again.
    fn everybody_is_back(&mut self) {
        for node in self.phones() {
            if std::mem::take(&mut self.node(node).away) {
                self.restart(node);
            }
        }
    }

    /// Somebody who does not live in the village looks for a gateway.
    pub(super) fn goes_online(&mut self, node: u32, way: Way) {
        if self.phase != Phase::Storm {
            return;
        }
        let wait_ms = match way {
            Way::Alone => self.ways.between(300_000, 1_800_000),
            _ => self.ways.between(5_000, 90_000),
        };
        let from_ms = self.air.silent_until_ms.max(self.now_ms());
        self.schedule.at(from_ms + wait_ms, Event::Scan { node });
        let site = self.ways.below(self.scenario.gateways.into()) as u32;
        let up = self.node(node).device.is_up() && self.node(site).device.is_up();
        if !up || from_ms > self.now_ms() || !self.node(node).links.is_empty() {
            return;
        }
        if self.may_meet(node, site) {
            let latency_ms = self.ways.between(30, 200);
            let lasts_ms = match way {
                Way::Alone => self.ways.between(10_000, 90_000),
                _ => self.ways.between(30_000, 1_200_000),
            };
            let link = self.begin_uplink(node, site, latency_ms);
            if !self.is_steady() {
                self.schedule.after(lasts_ms, Event::LinkEnds { link });
            }
        }
    }

    /// Whether a link that begins lasts.
    pub(super) fn is_steady(&mut self) -> bool {
        let percent = u64::from(self.scenario.ways.steady_percent);
        percent > 0 && self.ways.percent(percent)
    }

    /// Whom somebody can ask for money who does not live in the village.
    pub(super) fn asked_from_afar(&mut self, node: u32, way: Way) -> Option<u32> {
        let others = self.phones().filter(|other| *other != node);
        let (alike, all): (Vec<u32>, Vec<u32>) =
            others.partition(|other| way == Way::Online && self.nodes[*other as usize].way == way);
        let alike = if self.ways.percent(70) && !alike.is_empty() { alike } else { all };
        let payer = self.ways.pick(&alike)?;
        if way == Way::Alone {
            self.meet_at_stall(node, payer);
        }
        Some(payer)
    }

    /// Two who trade stand together for a while.
    fn meet_at_stall(&mut self, payee: u32, payer: u32) {
        if self.may_meet(payee, payer) {
            let link = self.begin_link([payer, payee], false, 30, 20_000);
            self.schedule.after(STALL_MS, Event::LinkEnds { link });
        }
    }
}
