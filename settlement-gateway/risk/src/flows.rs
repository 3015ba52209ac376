//! Fraud rules that look at where money comes from and goes to: payees, incoming money and devices.

use crate::DAY;
use crate::life::Payment;
use crate::rules::{Action, Attempt, HORIZON, Kind, Rule, RuleMatch};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use utoipa::ToSchema;

/// How far back the rules count payers and payments, in seconds.
pub const WEEK: u64 = 7 * DAY;
const HOUR: u64 = 3_600;
/// The share of incoming money that `pass_through` takes as forwarded.
const FORWARDED_PERCENT: u64 = 50;
/// `fan_out` counts payments of more than this many times the payer's median.
const UNUSUAL_FACTOR: u64 = 4;

/// The condition that a flow rule tests. Each applies only to payees that are new this week.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum FlowKind {
    /// The threshold number of accounts have each paid the payee more than `above` within a week.
    FanIn,
    /// The payer has made the threshold number of unusually large payments to new payees in a week.
    FanOut,
    /// The payer forwards most of what has arrived within the threshold number of hours.
    PassThrough,
    /// A further phone joined the account within the threshold number of hours.
    NewDevice,
}

/// A configured flow rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FlowRule {
    /// The condition to test.
    pub rule: FlowKind,
    /// The action on a match.
    pub action: Action,
    /// A number of payers, payments or hours, from 1 to 168.
    pub threshold: u32,
    /// Payments up to this amount per payee and day are exempt. It is in rupees, and is scaled to
    /// other currencies like the default limits.
    pub above: u32,
}

/// A payment to an account, with its payer.
pub type Credit = ([u8; 16], Payment);

/// The money that both parties of a payment have received. Later payments are ignored.
#[derive(Clone, Copy, Debug, Default)]
pub struct Incoming<'a> {
    /// The payer's credits, oldest first.
    pub payer: &'a [Credit],
    /// The payee's credits, oldest first. Leave out those of a verified shop.
    pub payee: &'a [Credit],
}

impl FlowKind {
    /// Every kind of flow rule.
    pub const ALL: &[Self] = &[Self::FanIn, Self::FanOut, Self::PassThrough, Self::NewDevice];

    /// Returns the name used in commands and API responses.
    pub fn name(self) -> &'static str {
        match self {
            Self::FanIn => "fan_in",
            Self::FanOut => "fan_out",
            Self::PassThrough => "pass_through",
            Self::NewDevice => "new_device",
        }
    }
}

impl FlowRule {
    /// Returns a rule with these settings.
    pub const fn new(rule: FlowKind, action: Action, threshold: u32, above: u32) -> Self {
        Self { rule, action, threshold, above }
    }

    /// Returns the rule's default configuration, which is disabled.
    pub fn usual(rule: FlowKind) -> Self {
        let threshold = if matches!(rule, FlowKind::FanIn | FlowKind::FanOut) { 3 } else { 6 };
        Self::new(rule, Action::Off, threshold, 1_000)
    }

    /// Validates the threshold.
    ///
    /// # Errors
    /// Returns a message that describes the valid values.
    pub fn check(&self) -> Result<(), String> {
        let is_valid = (1..=WEEK / HOUR).contains(&self.threshold.into());
        is_valid.then_some(()).ok_or_else(|| {
            format!("the threshold of {} is a whole number from 1 to 168", self.rule.name())
        })
    }

    /// Describes the condition in English.
    pub fn words(&self) -> String {
        let Self { threshold, above, .. } = *self;
        let what = match self.rule {
            FlowKind::FanIn => format!("to a person whom {threshold} customers pay in a week"),
            FlowKind::FanOut => format!("{threshold} unusual payments to new payees in a week"),
            FlowKind::PassThrough => format!("forwarded within {threshold} h of arriving"),
            FlowKind::NewDevice => format!("within {threshold} h of adding a phone"),
        };
        if above > 0 { format!("{what}, above {above}") } else { what }
    }

    /// Returns the rule by amount alone that exempts the same payments.
    pub fn exemption(&self) -> Rule {
        Rule { above: self.above, ..Rule::LARGE }
    }

    /// Tests a payment, even if the rule is disabled. A match is reported as `new_payee`, which older
    /// clients know. The payer reads its text, so that says nothing about the payee's account.
    pub fn met(
        &self,
        Attempt { before, payment, .. }: &Attempt,
        incoming: Incoming,
    ) -> Option<RuleMatch> {
        if self.exemption().exempts(before, payment) {
            return None;
        }
        let (all, week) = (before.last(HORIZON), before.last(WEEK));
        let older = &all[..all.len() - week.len()];
        // A token payment does not make its payee known.
        let is_new = |paid: &&Payment| {
            sum(older.iter().filter(|it| it.to == paid.to && it.has_arrived))
                < paid.minor.div_ceil(10)
        };
        if !is_new(payment) {
            return None;
        }
        let (count, seconds) = (self.threshold as usize, u64::from(self.threshold) * HOUR);
        let above = u64::from(self.above).saturating_mul(before.life.unit);
        let (is_met, text) = match self.rule {
            FlowKind::FanIn => {
                let is_other =
                    |it: &Payment| it.by != payment.by && week.iter().all(|own| own.by != it.by);
                let recent = within(incoming.payee, before.at, WEEK);
                // A backtest also lists the payer's later payments of the same second.
                let own = recent.iter().find(|(_, it)| !is_other(it)).map(|(payer, _)| payer);
                let large = recent
                    .iter()
                    .filter(|(payer, it)| it.minor > above && is_other(it) && Some(payer) != own);
                (
                    BTreeSet::from_iter(large.map(|(payer, _)| payer)).len() + 1 >= count,
                    "a new payee that needs checking",
                )
            }
            FlowKind::FanOut => {
                let usual = median(older).saturating_mul(UNUSUAL_FACTOR);
                let unusual = week.iter().filter(|it| it.minor > usual.max(above)).filter(is_new);
                (
                    payment.minor > usual && unusual.count() + 1 >= count,
                    "several large payments to new payees",
                )
            }
            FlowKind::PassThrough => {
                let arrived = sum(within(incoming.payer, before.at, seconds)
                    .iter()
                    .map(|(_, it)| it)
                    .filter(|it| it.minor > above));
                let sent = sum(before.last(seconds).iter().filter(is_new).chain([*payment]));
                (
                    arrived > 0
                        && sent.saturating_mul(100) > arrived.saturating_mul(FORWARDED_PERCENT),
                    "money that has just arrived, to a new payee",
                )
            }
            FlowKind::NewDevice => {
                let mut later = before
                    .life
                    .devices
                    .iter()
                    .map(|it| it.since)
                    .filter(|at| *at > before.life.since.saturating_add(DAY));
                (
                    later.any(|at| (at..at + seconds).contains(&before.at)),
                    "a new payee, soon after a phone was added",
                )
            }
        };
        is_met.then(|| RuleMatch { rule: Kind::NewPayee, text: text.to_owned() })
    }
}

fn within(credits: &[Credit], until: u64, seconds: u64) -> &[Credit] {
    let after = |at: u64| credits.partition_point(|(_, it)| it.at <= at);
    &credits[after(until.saturating_sub(seconds))..after(until)]
}

fn sum<'p>(payments: impl Iterator<Item = &'p Payment>) -> u64 {
    payments.map(|it| it.minor).fold(0, u64::saturating_add)
}

fn median(payments: &[Payment]) -> u64 {
    let mut amounts = Vec::from_iter(payments.iter().map(|it| it.minor));
    if amounts.is_empty() { 0 } else { *amounts.select_nth_unstable(payments.len() / 2).1 }
}
