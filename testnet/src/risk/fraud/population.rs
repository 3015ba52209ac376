//! Synthetic accounts with labelled payments: honest habits, and four kinds of fraud.
//!
//! The fraud rules see only the payer's history, so each account is generated alone. Every
//! proportion here is an assumption, not a measurement. Amounts are in major units until recorded.

use hundi_risk::DAY;
use hundi_risk::card::Card;
use hundi_risk::life::{AccountHistory, Device, Payment, PaymentSource, YEAR};
use hundi_risk::rules::Attempt;
use hundi_seeded::SeededRng;
use serde::Serialize;

const MINUTE: u64 = 60;
const HOUR: u64 = 3_600;
/// Midnight of day 0, in Unix seconds. The bank's time zone is UTC.
const START: u64 = 1_767_225_600;
/// Days that only build up history: as long as any rule looks back.
const WARM_UP_DAYS: u64 = hundi_risk::rules::HORIZON / DAY;
/// Days simulated. The last 30 are measured.
const DAYS: u64 = WARM_UP_DAYS + 30;
/// Minor currency units per major unit.
const UNIT: u64 = 100;
/// Each kind of fraud affects one account in this many. Real fraud is far rarer.
const FRAUD_ONE_IN: u64 = 16;

/// The first numbers of a customer's recurring payees. One-off payees count up from `STRANGERS`.
const REGULARS: u64 = 100;
const FAMILY: u64 = 200;
const SUPPLIERS: u64 = 300;
const STAFF: u64 = 400;
const ACCOMPLICES: u64 = 500;
const STRANGERS: u64 = 1_000;

/// Why a payment was made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Label {
    Everyday,
    /// An everyday payment in the week after a change of phone.
    NewPhone,
    Rent,
    ForwardedWages,
    LargePurchase,
    Wedding,
    /// A shop pays its suppliers or staff.
    Shop,
    StolenPhone,
    ScamPayee,
    Splitting,
    Mule,
}

/// The kinds of fraud.
pub(super) const FRAUDS: [Label; 4] =
    [Label::StolenPhone, Label::ScamPayee, Label::Splitting, Label::Mule];

/// An account's history, with at most one episode of fraud.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Account {
    /// The kind of the account's episode, or `None` if all its payments are honest.
    pub(super) fraud: Option<Label>,
    history: AccountHistory,
    /// The label of each payment in `history`.
    labels: Vec<Label>,
}

/// Generates `count` accounts for each seed.
pub(super) fn accounts(seeds: &[u64], count: u64) -> impl Iterator<Item = Account> {
    seeds.iter().flat_map(move |&seed| (0..count).map(move |number| Account::new(seed, number)))
}

impl Account {
    fn new(seed: u64, number: u64) -> Self {
        let fraud = FRAUDS.get((number % FRAUD_ONE_IN) as usize).copied();
        let mut rng = SeededRng::with_stream(seed, number);
        let fraud_day = rng.between(WARM_UP_DAYS, DAYS - 8);
        let is_shop = rng.percent(8);
        let is_new = rng.percent(if is_shop { 40 } else { 15 });
        let mut joined = if is_new { rng.between(1, DAYS - 5) } else { 0 };
        let mut tier = rng.one_of(&[0, 1, 1, 2, 2, 2, 3]);
        // Three mules in five open an account for the purpose. The others are recruited customers.
        if fraud == Some(Label::Mule) && rng.percent(60) {
            joined = fraud_day - rng.between(1, 45);
            tier = rng.one_of(&[0, 1, 1, 2]);
        } else if fraud.is_some() {
            joined = joined.min(fraud_day - 1);
        }
        let since = if joined == 0 { START - rng.below(700) * DAY } else { START + joined * DAY };
        let mut customer = Customer {
            usual: rng.one_of(&[40, 60, 100, 150, 250, 400]),
            night_percent: if rng.percent(8) { 25 } else { 2 },
            rng,
            joined,
            strangers: STRANGERS,
            history: AccountHistory {
                since,
                unit: UNIT,
                tier,
                devices: vec![Device { since, ..Device::default() }],
                ..AccountHistory::default()
            },
            payments: Vec::new(),
        };
        customer.live(is_shop);
        match fraud {
            Some(Label::StolenPhone) => customer.stolen_phone(fraud_day),
            Some(Label::ScamPayee) => customer.scam_payee(fraud_day),
            Some(Label::Splitting) => customer.splitting(fraud_day),
            Some(Label::Mule) => customer.mule(fraud_day),
            _ => {}
        }
        customer.payments.sort_by_key(|(payment, _)| payment.at);
        let (payments, labels) = customer.payments.into_iter().unzip();
        Self { fraud, history: AccountHistory { payments, ..customer.history }, labels }
    }

    /// Returns the payments that count, in order: the fraud episode if there is one, otherwise all
    /// of the last 30 days. Each has the context that the gateway's backtest gives to the rules.
    pub(super) fn attempts<'a>(&'a self, card: &'a Card) -> Vec<(Attempt<'a>, Label)> {
        let mut attempts = Vec::new();
        for ((before, payment), &label) in self.history.before_each().zip(&self.labels) {
            if payment.at >= START + WARM_UP_DAYS * DAY && self.fraud.is_none_or(|it| it == label) {
                let hour = (payment.at % DAY / HOUR) as u8;
                attempts.push((Attempt { before, payment, hour, kilometres: None, card }, label));
            }
        }
        attempts
    }
}

/// An account while it is being generated.
struct Customer {
    rng: SeededRng,
    /// The median everyday payment. Most other amounts scale with it.
    usual: u64,
    /// The share of payments made between 22:00 and 07:00.
    night_percent: u64,
    /// The first day with payments.
    joined: u64,
    /// The number of the last one-off payee.
    strangers: u64,
    history: AccountHistory,
    payments: Vec<(Payment, Label)>,
}

impl Customer {
    fn pay(&mut self, label: Label, at: u64, payee: u64, major: u64) {
        if at < START + DAYS * DAY {
            let (minor, to) = (major.max(1) * UNIT, u128::from(payee).to_le_bytes());
            let by = PaymentSource::Account([0; 16]);
            self.payments.push((Payment { at, minor, to, has_arrived: true, by }, label));
        }
    }

    /// Draws a roughly log-normal amount, from a fourteenth of `median` to fifteen times it.
    fn amount(&mut self, median: u64) -> u64 {
        const PERCENT: [u64; 8] = [30, 50, 70, 100, 100, 140, 200, 350];
        let factor = self.rng.one_of(&PERCENT) * self.rng.one_of(&PERCENT);
        median * factor * self.rng.between(80, 120) / 1_000_000
    }

    /// Draws a time from 07:00 on `day` until 07:00 on the next.
    fn time(&mut self, day: u64, night_percent: u64) -> u64 {
        let (from, until) = if self.rng.percent(night_percent) { (22, 31) } else { (7, 22) };
        START + day * DAY + self.rng.between(from * HOUR, until * HOUR - 1)
    }

    fn stranger(&mut self) -> u64 {
        self.strangers += 1;
        self.strangers
    }

    /// Draws one of `count` recurring payees, or sometimes a one-off payee.
    fn payee(&mut self, first: u64, count: u64, stranger_percent: u64) -> u64 {
        if self.rng.percent(stranger_percent) {
            self.stranger()
        } else {
            first + self.rng.below(count)
        }
    }

    /// Generates the honest payments, with the habits that resemble fraud.
    fn live(&mut self, is_shop: bool) {
        if self.rng.percent(6) {
            let at = START + self.rng.between(self.joined, DAYS) * DAY;
            self.history.disputes.push(at..at + YEAR);
        }
        let new_phone = self.rng.percent(15).then(|| self.rng.between(self.joined, DAYS));
        if let Some(day) = new_phone {
            let since = START + day * DAY;
            self.history.devices[0].stopped = self.rng.percent(50).then_some(since);
            self.history.devices.push(Device { since, ..Device::default() });
        }
        let per_hundred_days = self.rng.one_of(&[20, 40, 70, 100, 150, 250]);
        for day in self.joined..DAYS {
            let is_new = new_phone.is_some_and(|from| (from..from + 7).contains(&day));
            let label = if is_new { Label::NewPhone } else { Label::Everyday };
            self.everyday(label, day, per_hundred_days);
            if self.rng.one_in(60) {
                self.large_purchase(day);
            }
        }
        if self.rng.percent(35) {
            self.rent();
        }
        if self.rng.percent(15) {
            self.forward_wages();
        }
        if self.rng.percent(4) {
            self.wedding();
        }
        if is_shop {
            self.run_shop();
        }
    }

    /// Small payments, and an occasional burst of them at a market.
    fn everyday(&mut self, label: Label, day: u64, per_hundred_days: u64) {
        for _ in 0..(self.rng.below(2 * per_hundred_days) + self.rng.below(100)) / 100 {
            let at = self.time(day, self.night_percent);
            let (payee, major) = (self.payee(REGULARS, 12, 25), self.amount(self.usual));
            self.pay(label, at, payee, major);
        }
        if self.rng.one_in(40) {
            let from = self.time(day, 0);
            for _ in 0..self.rng.between(3, 8) {
                let at = from + self.rng.below(90 * MINUTE);
                let (payee, major) = (self.payee(REGULARS, 12, 60), self.amount(self.usual));
                self.pay(label, at, payee, major);
            }
        }
    }

    /// A one-off bill, such as a hospital's at night, sometimes paid in instalments.
    fn large_purchase(&mut self, day: u64) {
        let (mut at, payee) = (self.time(day, 10), self.stranger());
        let major = self.amount(self.usual * 15);
        let parts = self.rng.one_of(&[1, 1, 1, 1, 1, 1, 2, 3]);
        for _ in 0..parts {
            self.pay(Label::LargePurchase, at, payee, major / parts);
            at += self.rng.between(MINUTE, DAY);
        }
    }

    /// Monthly rent. A move brings a new landlord and a deposit.
    fn rent(&mut self) {
        let (rent, mut landlord) = (self.usual * self.rng.between(20, 50), self.stranger());
        for day in (self.joined + self.rng.below(30)..DAYS).step_by(30) {
            let (at, moves) = (self.time(day, self.night_percent), self.rng.one_in(18));
            if moves {
                landlord = self.stranger();
            }
            self.pay(Label::Rent, at, landlord, if moves { 3 * rent } else { rent });
        }
    }

    /// Sends most of a monthly wage to relatives within minutes, as a mule would.
    fn forward_wages(&mut self) {
        let (wage, relatives) = (self.usual * self.rng.between(40, 90), self.rng.between(1, 4));
        for day in (self.joined + self.rng.below(30)..DAYS).step_by(30) {
            let mut at = self.time(day, self.night_percent);
            for _ in 0..relatives {
                let payee = self.payee(FAMILY, relatives, 10);
                let major = wage * self.rng.between(60, 140) / 100 / relatives;
                self.pay(Label::ForwardedWages, at, payee, major);
                at += self.rng.between(MINUTE, 10 * MINUTE);
            }
        }
    }

    /// Large payments to new payees over five days.
    fn wedding(&mut self) {
        let first = self.rng.between(self.joined, DAYS);
        for _ in 0..self.rng.between(6, 15) {
            let day = first + self.rng.below(5);
            let (at, payee) = (self.time(day, 15), self.stranger());
            let major = self.amount(self.usual * 40);
            self.pay(Label::Wedding, at, payee, major);
        }
    }

    /// Pays suppliers on most days, and all staff at once every week.
    fn run_shop(&mut self) {
        let staff = self.rng.below(6);
        for day in self.joined..DAYS {
            for _ in 0..self.rng.below(3) {
                let at = self.time(day, 5);
                let (payee, major) = (self.payee(SUPPLIERS, 6, 10), self.amount(self.usual * 15));
                self.pay(Label::Shop, at, payee, major);
            }
            if day % 7 == 6 {
                let at = self.time(day, 0);
                for worker in 0..staff {
                    self.pay(
                        Label::Shop,
                        at + worker * 2 * MINUTE,
                        STAFF + worker,
                        self.usual * 12,
                    );
                }
            }
        }
    }

    /// A thief drains the balance, spends it at shops, or makes ordinary payments to stay unseen.
    /// One in four has taken over the account on another phone.
    fn stolen_phone(&mut self, day: u64) {
        let (mut at, balance) = (self.time(day, 35), self.amount(self.usual * 50));
        if self.rng.percent(25) {
            self.history.devices.push(Device { since: at - HOUR, ..Device::default() });
        }
        let style = self.rng.below(100);
        let (count, stranger_percent, gap) = match style {
            0..45 => (self.rng.between(1, 3), 0, 10 * MINUTE),
            45..80 => (self.rng.between(4, 12), 90, 20 * MINUTE),
            _ => (self.rng.between(3, 8), 90, 8 * HOUR),
        };
        for _ in 0..count {
            let payee = self.payee(ACCOMPLICES, 2, stranger_percent);
            let major = if style < 80 {
                balance * self.rng.between(60, 140) / 100 / count
            } else {
                self.amount(self.usual * 2)
            };
            self.pay(Label::StolenPhone, at, payee, major);
            at += self.rng.between(MINUTE, gap);
        }
    }

    /// The customer is talked into one to four growing payments, sometimes after a token one.
    fn scam_payee(&mut self, day: u64) {
        let (mut at, mut major) =
            (self.time(day, self.night_percent), self.amount(self.usual * 15));
        let gap = self.rng.one_of(&[30 * MINUTE, 6 * HOUR, 3 * DAY]);
        if self.rng.percent(30) {
            self.pay(Label::ScamPayee, at, ACCOMPLICES, 10);
            at += self.rng.between(5 * MINUTE, gap);
        }
        for _ in 0..self.rng.one_of(&[1, 1, 2, 3, 4]) {
            let payee = self.payee(ACCOMPLICES, 1, 20);
            self.pay(Label::ScamPayee, at, payee, major);
            at += self.rng.between(5 * MINUTE, gap);
            major = major * self.rng.between(100, 250) / 100;
        }
    }

    /// Moves a sum in parts just below a guessed threshold, over minutes or days.
    fn splitting(&mut self, day: u64) {
        let mut at = self.time(day, 15);
        let guess = self.rng.one_of(&[500, 1_000, 2_000, 5_000, 10_000]);
        let payees = self.rng.one_of(&[1, 1, 2, 3, 20]);
        let gap = self.rng.one_of(&[5 * MINUTE, HOUR, 8 * HOUR, 2 * DAY]);
        for part in 0..self.rng.between(4, 20) {
            let major = guess * self.rng.between(80, 99) / 100;
            self.pay(Label::Splitting, at, ACCOMPLICES + part % payees, major);
            at += self.rng.between(MINUTE, gap);
        }
    }

    /// Forwards one to five stolen sums to collectors. The sums do not depend on the mule's means.
    fn mule(&mut self, mut day: u64) {
        let median = self.rng.one_of(&[2_000, 5_000, 10_000, 20_000]);
        for _ in 0..self.rng.between(1, 5) {
            let (mut at, sum) = (self.time(day, 20), self.amount(median));
            let parts = self.rng.between(1, 3);
            for _ in 0..parts {
                let payee = self.payee(ACCOMPLICES, 3, 30);
                self.pay(Label::Mule, at, payee, sum / parts);
                at += self.rng.between(MINUTE, 30 * MINUTE);
            }
            day += self.rng.below(4);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accounts_are_seeded_and_every_episode_is_measured_whole() {
        assert_eq!(Account::new(1, 0), Account::new(1, 0));
        assert_ne!(Account::new(1, 0), Account::new(2, 0));
        let card = Card::usual();
        for account in accounts(&[1], 36) {
            let AccountHistory { since, payments, .. } = &account.history;
            assert!(payments.iter().all(|it| it.at >= *since && it.minor > 0));
            let fraudulent = account.labels.iter().filter(|it| FRAUDS.contains(it)).count();
            assert_eq!(account.fraud.is_some(), fraudulent > 0);
            assert!(account.fraud.is_none() || account.attempts(&card).len() == fraudulent);
        }
    }
}
