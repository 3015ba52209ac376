//! Mobility model: each person travels between random points, and stays at each for a while. It
//! uses only integer centimetres, so that results are identical on every machine.

use super::random::{Purpose, derive_rng};
use super::scenario::Radio;
use hundi_seeded::SeededRng;

/// A position, in centimetres east and north of the town centre.
pub(super) type Point = (i64, i64);

/// Distance between the centres of neighbouring villages, in metres.
const VILLAGE_SPACING_M: u64 = 1_500;
const VILLAGES_PER_ROW: u32 = 100;

/// A node's movement pattern.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Habit {
    /// Never moves.
    Stays,
    /// Walks around the village, and occasionally to the market.
    Villager,
    /// Alternates between the home village and the town.
    Commuter,
    /// Travels between random villages via the town.
    Bus,
}

/// A node's current journey and movement pattern.
pub(super) struct Mover {
    rng: SeededRng,
    habit: Habit,
    village: u32,
    /// The village whose market this person visits.
    market: u32,
    away: bool,
    from: Point,
    to: Point,
    left_ms: u64,
    arrives_ms: u64,
    leaves_ms: u64,
}

fn village_centre(village: u32) -> Point {
    let step = (VILLAGE_SPACING_M * 100) as i64;
    (i64::from(village % VILLAGES_PER_ROW) * step, i64::from(village / VILLAGES_PER_ROW) * step)
}

impl Mover {
    /// Places node `number` in `village`.
    pub(super) fn new(seed: u64, number: u32, village: u32, habit: Habit, radio: &Radio) -> Self {
        let mut rng = derive_rng(seed, Purpose::Movement(number));
        let at = match habit {
            Habit::Stays => village_centre(village),
            _ => random_point(&mut rng, village, radio),
        };
        let leaves_ms = rng.between(0, 600_000);
        let (from, to, left_ms, arrives_ms) = (at, at, 0, 0);
        Self {
            rng,
            habit,
            village,
            market: 0,
            away: false,
            from,
            to,
            left_ms,
            arrives_ms,
            leaves_ms,
        }
    }

    /// Makes a villager shop at a local market instead of in town. Each group of `count` villages
    /// shares the market of its middle village.
    pub(super) fn use_local_market(&mut self, count: u32) {
        if self.habit == Habit::Villager {
            self.market = self.village / count * count + count / 2;
        }
    }

    /// Returns the position at `now_ms`, which must not decrease between calls.
    pub(super) fn position_at(&mut self, now_ms: u64, villages: u32, radio: &Radio) -> Point {
        if self.habit != Habit::Stays && now_ms >= self.leaves_ms {
            self.start_journey(now_ms, villages, radio);
        }
        if now_ms >= self.arrives_ms {
            return self.to;
        }
        let (gone, whole) = (now_ms - self.left_ms, self.arrives_ms - self.left_ms);
        let part = |from: i64, to: i64| from + (to - from) * gone as i64 / whole.max(1) as i64;
        (part(self.from.0, self.to.0), part(self.from.1, self.to.1))
    }

    /// Picks the next destination and the length of the stay.
    fn start_journey(&mut self, now_ms: u64, villages: u32, radio: &Radio) {
        let minute = 60_000;
        let (village, cm_per_s, stays_ms) = match self.habit {
            Habit::Stays => return,
            Habit::Villager if !self.away && self.rng.percent(6) => {
                (self.market, 130, self.rng.between(10, 40) * minute)
            }
            Habit::Villager => (self.village, 130, self.rng.between(1, 8) * minute),
            Habit::Commuter => {
                let there = if self.away { self.village } else { 0 };
                (there, 900, self.rng.between(15, 60) * minute)
            }
            Habit::Bus => {
                let there = if self.away { self.rng.below(u64::from(villages)) as u32 } else { 0 };
                (there, 1_200, self.rng.between(1, 4) * minute)
            }
        };
        self.away = !self.away && village == self.market;
        self.from = self.to;
        self.to = random_point(&mut self.rng, village, radio);
        let way = distance_squared(self.from, self.to).isqrt();
        self.left_ms = now_ms;
        self.arrives_ms = now_ms + way * 1000 / cm_per_s;
        self.leaves_ms = self.arrives_ms + stays_ms;
    }
}

fn random_point(rng: &mut SeededRng, village: u32, radio: &Radio) -> Point {
    let (x, y) = village_centre(village);
    let reach = u64::from(radio.village_m) * 100;
    let mut off = || rng.below(2 * reach + 1) as i64 - reach as i64;
    (x + off(), y + off())
}

pub(super) fn distance_squared(a: Point, b: Point) -> u64 {
    let (x, y) = (a.0.abs_diff(b.0), a.1.abs_diff(b.1));
    x * x + y * y
}
