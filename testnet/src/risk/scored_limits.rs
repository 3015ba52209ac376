//! Experiment: compares fixed offline limits with limits based on risk scores, for a population
//! over six months.
//!
//! It uses the real bank, including limit renewals and the rules for paying double spends, and
//! signs every payment. The people and their phones are synthetic; see
//! `docs/benchmarks/limits.md` for what the results can show.

use crate::town::process::check_interrupted;
use crate::town::report::{Report, Table};
use anyhow::{Context, Result};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::{Bank, Profile};
use hundi_journal::input::{Input, Keys, Operation, OperationKind};
use hundi_journal::renewal::RenewalSettings;
use hundi_ledger::id::{Hash, Serial};
use hundi_ledger::record::grant::Grant;
use hundi_people::{BANK, Payee, Person, amount, network, rupees};
use hundi_risk::DAY;
use hundi_risk::card::Card;
use hundi_risk::cases::{self, Case};
use hundi_risk::life::{AccountHistory, Device, Payment, PaymentSource, YEAR};
use hundi_risk::limit::Tiers;
use hundi_risk::train::train;
use hundi_seeded::SeededRng;
use hundi_sim::random::{Purpose, derive_rng};
use serde::Serialize;
use serde_json::json;
use std::path::Path;
use std::time::Instant;

const START: u64 = 1_767_225_600;
const HOUR: u64 = 3_600;
/// Days of activity, and the further days until all deadlines for claiming payments have passed.
const DAYS: (u64, u64) = (180, 12);
/// Number of shops at which a double spender spends its whole offline balance.
const SHOPS: usize = 4;
/// Minor currency units per major unit.
const UNIT: u64 = 100;

/// The policy for setting offline limits.
#[derive(Clone, Copy, Debug)]
pub enum Limits<'c> {
    /// The same fixed limit for everybody, in major units.
    ByHand(u32),
    /// A limit taken from the default tiers, according to the customer's risk score on this
    /// scorecard.
    ByScore(&'c Card),
}

/// Results of one run. All fields but the first two count honest people only.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Outcome {
    /// Number of double spenders.
    pub cheats: u64,
    /// Amount that shops accepted from double spenders and were not paid, in major units.
    pub lost: u64,
    /// Total hours for which people were customers.
    pub hours: u64,
    /// Hours in which a phone could not pay offline.
    pub without: u64,
    /// Number of attempted payments.
    pub wanted: u64,
    /// Number of attempted payments that exceeded the phone's offline balance.
    pub refused: u64,
}

/// Trains a scorecard on one population, then runs a second population under five limit policies.
/// Writes the training cases to `file`, if given.
///
/// # Errors
/// Fails if the bank rejects an input, the data is insufficient for training, or the user
/// interrupts.
pub fn compare(people: u32, seed: u64, file: Option<&Path>) -> Result<Report> {
    let (start, usual) = (Instant::now(), Card::usual());
    let (_, mut history) = live(people, seed, Limits::ByHand(1_500))?;
    file.map_or(Ok(()), |file| std::fs::write(file, cases::write(&history)))?;
    let (learned, _) = train(&mut history, &usual).context("give more --people")?;
    let ways = [
        ("5,000 by hand", Limits::ByHand(5_000)),
        ("1,500 by hand", Limits::ByHand(1_500)),
        ("500 by hand", Limits::ByHand(500)),
        ("usual scorecard", Limits::ByScore(&usual)),
        ("learned card", Limits::ByScore(&learned.card)),
    ];
    let mut table = Table::new(
        "",
        &["limits", "cheats", "shops lost", "% of hours without", "% of payments refused"],
    );
    let percent = |part: u64, all: u64| hundi_decimal::format(part * 1_000 / all.max(1), 1);
    let mut runs = Vec::new();
    for (name, limits) in ways {
        let (it, _) = live(people, seed.wrapping_add(1), limits)?;
        table = table.row(&[
            &name,
            &it.cheats,
            &it.lost,
            &percent(it.without, it.hours),
            &percent(it.refused, it.wanted),
        ]);
        runs.push(json!({ "limits": name, "outcome": it }));
    }
    let mut judged = Table::new("", &["on the hold-out", "cases", "losses", "AUROC", "AUPRC"]);
    for (name, it) in [("usual scorecard", &learned.before), ("learned card", &learned.figures)] {
        judged =
            judged.row(&[&name, &learned.held_out, &learned.held_out_losses, &it.auroc, &it.auprc]);
    }
    let (facts, elapsed_ms) =
        (json!({ "runs": runs, "learned": learned }), u64::try_from(start.elapsed().as_millis())?);
    Ok(Report { facts, tables: vec![table, judged], elapsed_ms, ..Report::default() })
}

/// A simulated customer. Each has its own PRNG, so that its demand does not depend on the limit
/// policy.
struct Citizen {
    rng: SeededRng,
    phone: Person,
    life: AccountHistory,
    /// Mean hours between syncs with the bank, and mean hours between payments.
    every_h: (u64, u64),
    /// Typical payment amount, in major units.
    usual: u64,
    /// When the customer double-spends, if ever.
    cheats_at: Option<u64>,
    next_contact: u64,
    /// The spending grants known to the phone. `unsent` holds the log entries signed since its last
    /// sync with the bank.
    grants: Vec<Grant>,
    unsent: Vec<Vec<u8>>,
}

impl Citizen {
    /// Creates a random customer. One in twelve double-spends. Of those, 60% join for that purpose
    /// and act early, with low verification tiers; the rest look ordinary, but half have an earlier
    /// dispute. One in ten of all other customers has a dispute.
    fn new(mut rng: SeededRng, phone: Person) -> Self {
        let since = START + rng.below(24 * DAYS.0) * HOUR;
        let (is_cheat, is_quick) = (rng.below(12) == 0, rng.percent(60));
        let is_quick = is_cheat && is_quick;
        let tiers: &[u8] = if is_quick { &[0, 0, 0, 1, 1, 2] } else { &[0, 1, 1, 2, 2, 2, 3] };
        let (tier, waits) = (
            rng.pick(tiers).unwrap_or(0),
            if is_quick { rng.between(3, 40) } else { rng.between(30, 150) },
        );
        let disputed = since + rng.below(if is_cheat { waits } else { DAYS.0 }) * DAY;
        let disputes = rng
            .percent(if is_cheat && !is_quick { 50 } else { 10 })
            .then_some(disputed..disputed + YEAR);
        let devices = vec![Device { since, ..Device::default() }];
        let life = AccountHistory {
            since,
            unit: UNIT,
            tier,
            devices,
            disputes: disputes.into_iter().collect(),
            ..AccountHistory::default()
        };
        let every_h = (
            rng.pick(&[12, 24, 24, 48]).unwrap_or(24),
            rng.between(18, if is_quick { 240 } else { 96 }),
        );
        let (usual, strikes) =
            (rng.pick(&[20, 40, 80, 160]).unwrap_or(40), is_cheat.then_some(since + waits * DAY));
        Self {
            rng,
            phone,
            life,
            every_h,
            usual,
            cheats_at: strikes,
            next_contact: since,
            grants: Vec::new(),
            unsent: Vec::new(),
        }
    }

    /// Returns each usable spending grant with its remaining amount. The offline limit consists of
    /// two grants, and spending from the newer one invalidates the older.
    fn usable_grants(&self, now: u64) -> Vec<(Serial, u64)> {
        let reached = self.phone.log.last().map_or(Serial::ENROLMENT, |it| it.serial);
        let live =
            self.grants.iter().filter(|it| it.serial >= reached && u64::from(it.expiry) >= now);
        let live = live.filter(|it| self.unsent.len() < usize::from(it.unsettled_max));
        live.map(|it| (it.serial, it.limit.minor() - self.phone.log.spent_total(it.serial).minor()))
            .collect()
    }

    /// Signs a payment, split across both spending grants if necessary. Returns the ID and amount
    /// of each log entry, or none if the balance is too low.
    fn pay(&mut self, shop: Payee, mut minor: u64, now: u64) -> Vec<(Hash, u64)> {
        let halves = self.usable_grants(now);
        if halves.iter().map(|(_, left)| left).sum::<u64>() < minor {
            return Vec::new();
        }
        let mut parts = Vec::new();
        for (serial, left) in halves {
            let part = left.min(minor);
            if part > 0 {
                let made = self.phone.pay_under(serial.0, shop, part);
                self.unsent.push(made.item);
                parts.push((made.id, part));
            }
            minor -= part;
        }
        parts
    }
}

/// The real bank, with its keys, entropy source and clock.
struct BankDriver {
    bank: Bank,
    keys: Keys,
    rng: SeededRng,
    now: u64,
}

impl BankDriver {
    fn handle(&mut self, input: Input) -> Result<()> {
        Ok(self.bank.handle(self.now, self.rng.bytes(), input, &self.keys).map(drop)?)
    }

    /// Opens an account with ample funds, and enrols the phone.
    fn enrol(&mut self, phone: &Person) -> Result<()> {
        let (key, sealing, currency) = (phone.author.key, phone.sealing.public(), rupees());
        let customer = CustomerId(std::array::from_fn(|at| key.0[at]));
        let fund = Operation {
            kind: OperationKind::Fund(customer),
            currency,
            amount: amount(1_000_000 * UNIT),
            reference: customer.0,
        };
        self.handle(Input::OpenCustomer { customer })?;
        self.handle(Input::Enrol { customer, key, sealing, currency, display_name: None })?;
        self.handle(Input::Operate(fund))
    }

    /// Syncs a phone with the bank: switches to the newer grant if the older is in use or expires
    /// soon, submits the signed entries, and renews the limit.
    fn sync_phone(&mut self, who: &mut Citizen, limits: Limits) -> Result<()> {
        if let [.., older, newer] = &who.grants[..] {
            let is_begun = !who.phone.log.spent_total(older.serial).is_zero();
            let has_gone_on = who.phone.log.last().is_some_and(|it| it.serial == newer.serial);
            if !has_gone_on
                && u64::from(newer.expiry) >= self.now
                && (is_begun || u64::from(older.expiry) < self.now + 2 * DAY)
            {
                who.unsent.push(who.phone.ask(newer.serial.0, 0).item);
            }
        }
        self.handle(Input::Submit { items: std::mem::take(&mut who.unsent) })?;
        let limit = match limits {
            Limits::ByHand(limit) => limit,
            Limits::ByScore(card) => Tiers::default().limit(card, &who.life.at(self.now).facts()),
        };
        let (author, standing) = (
            who.phone.author.key,
            RenewalSettings {
                limit: amount(u64::from(limit) * UNIT),
                asks: true,
                ..RenewalSettings::default()
            },
        );
        self.handle(Input::Renew { author, standing, is_here: true })?;
        let grants = self.bank.authors().get(&author).context("it was enrolled")?.grants.values();
        who.grants = grants
            .map(|it| &it.grant)
            .filter(|it| it.is_half() && u64::from(it.expiry) >= self.now)
            .cloned()
            .collect();
        Ok(())
    }
}

/// Simulates a population under one limit policy. Returns the results and the cases for training a
/// scorecard.
///
/// # Errors
/// Fails if the bank rejects an input or the user interrupts.
pub fn live(people: u32, seed: u64, limits: Limits) -> Result<(Outcome, Vec<Case>)> {
    let secrets = hundi_people::Bank::new(BANK, [1, 2, 3, 4]);
    let network = network("town", u32::try_from(START)?, 3_600, &[secrets]);
    let phone = |number| {
        Person::of_seed(
            network.id(),
            secrets.sealing().public(),
            derive_rng(seed, Purpose::Key(number)).bytes(),
        )
    };
    let bank =
        Bank::new(network.clone(), BANK, Profile::default()).context("the network has its bank")?;
    let mut bank = BankDriver {
        bank,
        keys: secrets.keys(),
        rng: derive_rng(seed, Purpose::Entropy(0)),
        now: START,
    };
    secrets.founding(&network.id()).into_iter().try_for_each(|input| bank.handle(input))?;
    let shops: Vec<Person> = (people..).take(SHOPS).map(phone).collect();
    shops.iter().try_for_each(|shop| bank.enrol(shop))?;
    let shops: Vec<Payee> = shops.iter().map(Payee::from).collect();
    let mut town: Vec<Citizen> = (0..people)
        .map(|it| Citizen::new(derive_rng(seed, Purpose::Movement(it)), phone(it)))
        .collect();
    let (mut outcome, mut promised, end) = (Outcome::default(), Vec::new(), START + DAYS.0 * DAY);
    for now in (START..end + DAYS.1 * DAY).step_by(HOUR as usize) {
        check_interrupted()?;
        bank.now = now;
        bank.handle(Input::Tick)?;
        for who in town.iter_mut().filter(|it| {
            (it.life.since..end).contains(&now) && it.cheats_at.is_none_or(|at| now <= at)
        }) {
            if now == who.life.since {
                bank.enrol(&who.phone)?;
            }
            // A double spender renews its limit just before the attack.
            if now == who.next_contact || who.cheats_at == Some(now) {
                bank.sync_phone(who, limits)?;
                who.next_contact +=
                    who.rng.between(who.every_h.0 / 2, who.every_h.0 * 3 / 2) * HOUR;
            }
            let in_hand: u64 = who.usable_grants(now).iter().map(|(_, left)| left).sum();
            if who.cheats_at == Some(now) {
                let copy = who.phone.log.clone();
                for shop in &shops {
                    who.phone.log = copy.clone();
                    promised.extend(who.pay(*shop, in_hand, now));
                    bank.handle(Input::Submit { items: std::mem::take(&mut who.unsent) })?;
                }
                let fate = (in_hand > 0).then_some(now);
                who.life.devices[0] =
                    Device { stopped: fate, contradicted: fate, since: who.life.since };
                outcome.cheats += u64::from(in_hand > 0);
                continue;
            }
            let wants = (who.rng.below(who.every_h.1) == 0).then(|| {
                who.usual * UNIT * who.rng.pick(&[1, 1, 1, 1, 1, 2, 2, 4, 10]).unwrap_or(1)
            });
            let paid =
                wants.and_then(|minor| Some((who.pay(shops[0], minor, now).first()?.0, minor)));
            who.life.payments.extend(paid.map(|(id, minor)| Payment {
                at: now,
                minor,
                to: [0; 16],
                has_arrived: true,
                by: PaymentSource::Phone(id.0),
            }));
            if who.cheats_at.is_none() {
                outcome.hours += 1;
                outcome.without += u64::from(in_hand < UNIT);
                outcome.wanted += u64::from(wants.is_some());
                outcome.refused += u64::from(wants.is_some() && paid.is_none());
            }
        }
    }
    let lost =
        |(id, minor): &(Hash, u64)| minor - bank.bank.entry(id).map_or(0, |it| it.paid.minor());
    outcome.lost = promised.iter().map(lost).sum::<u64>() / UNIT;
    Ok((outcome, town.iter().flat_map(|it| it.life.cases(end)).collect()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[ignore = "long: a simulated town"]
    fn risk_based_limits_cut_losses_but_refuse_more_payments() {
        let card = Card::usual();
        let [high, scored] =
            [Limits::ByHand(5_000), Limits::ByScore(&card)].map(|it| live(24, 2, it).unwrap().0);
        // Each double spender pays four shops, and the reserve covers only one of them.
        assert!(high.cheats > 0 && high.lost == high.cheats * 3 * 5_000, "{high:?}");
        assert!(
            scored.lost < high.lost
                && scored.refused > high.refused
                && scored.wanted == high.wanted,
            "{scored:?}"
        );
    }
}
