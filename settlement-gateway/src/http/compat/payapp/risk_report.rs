//! Risk score reports in the format and wording of payapp, a legacy payment app.

use crate::http::compat::payapp::CURRENCY;
use hundi_gateway_payments::risk;
use hundi_gateway_types::dto::risk::Risk;
use hundi_ledger::money::Currency;
use hundi_node::money::{decimals, show};
use hundi_risk::card::Score;
use hundi_risk::facts::Input;
use serde_json::Value;

pub(crate) fn level(score: f64) -> &'static str {
    let below = [(0.2, "very_low"), (0.4, "low"), (0.6, "medium"), (0.8, "high")];
    below.iter().find(|it| score < it.0).map_or("very_high", |it| it.1)
}

const TIERS: [&str; 4] = ["Unverified", "Basic", "Full KYC", "Premium"];

/// A risk factor: its name in payapp, the customer's value, and the points it adds to the risk
/// score.
pub(crate) type Feature = (&'static str, Value, i32);

pub(crate) fn value(risk: &Risk, input: Input) -> u32 {
    risk.inputs.iter().find(|it| it.reason.input == input).map_or(0, |it| it.reason.value)
}

pub(crate) fn points(risk: &Risk, inputs: &[Input]) -> i32 {
    risk.inputs
        .iter()
        .filter(|it| inputs.contains(&it.reason.input))
        .map(|it| i32::from(it.points))
        .sum()
}

pub(crate) fn trust(risk: &Risk) -> f64 {
    Score::of(-points(risk, &[Input::DeviceDays, Input::Stopped])).number()
}

/// Converts risk points to their effect on a mid-range score, capped at 0.35, which the app draws
/// as a full bar.
pub(crate) fn contribution(points: i32) -> f64 {
    let thousandths = (points.unsigned_abs() * 5 / 2).min(350);
    Score(u16::try_from(thousandths).unwrap_or_default()).number().copysign(points.into())
}

/// Maps the nine inputs of the bank's risk score to the seven risk features that payapp displays.
pub(crate) fn features(risk: &Risk) -> [Feature; 7] {
    use Input::{DayPaid, Days, DeviceDays, Disputes, Flags, Mean, Payments, Stopped, Tier};
    let of = |input| u64::from(value(risk, input));
    let all: [(_, Value, &[Input]); 7] = [
        ("transaction_count", of(Payments).into(), &[Payments]),
        ("avg_transaction_amount", of(Mean).into(), &[Mean]),
        ("kyc_tier", of(Tier).into(), &[Tier]),
        ("device_trust_score", trust(risk).into(), &[DeviceDays, Stopped]),
        ("days_since_registration", of(Days).into(), &[Days]),
        ("fraud_flags", (of(Flags) + of(Disputes)).into(), &[Flags, Disputes]),
        ("total_spent", (of(Payments) * of(Mean)).into(), &[DayPaid]),
    ];
    all.map(|(name, value, inputs)| (name, value, points(risk, inputs)))
}

/// Explains the customer's offline spending limit in payapp's wording, then lists the adverse risk
/// factors and the ways to raise the limit.
pub(crate) fn explanation(risk: &Risk, level: &str, currency: Currency) -> String {
    let [count, tier, days] = [Input::Payments, Input::Tier, Input::Days].map(|it| value(risk, it));
    let sum = |minor: u64| {
        let whole = (minor / 10_u64.pow(decimals(currency))).to_string();
        let groups: Vec<_> =
            whole.as_bytes().rchunks(3).rev().map(String::from_utf8_lossy).collect();
        if currency.code() == CURRENCY {
            format!("₹{}", groups.join(","))
        } else {
            show(minor, currency)
        }
    };
    let limit = sum(risk.allowed_minor);
    let (label, trust, level) =
        (TIERS.get(tier as usize).unwrap_or(&""), trust(risk), level.replace('_', " "));
    let own = format!(
        "Your offline limit is {limit} — based on {count} transactions, KYC tier {tier} ({label}), \
         device trust score {trust:.2}, and {days} days on platform. Risk level: {level}."
    );
    let against = risk.why.reasons.iter().filter(|it| it.input.is_risk() && it.value > 0);
    let against = against.map(|it| format!("The bank counts {}.", it.text));
    let next = risk
        .why
        .next
        .iter()
        .filter(|it| it.way != "money")
        .map(|it| risk::describe_next_limit(it, sum));
    [own].into_iter().chain(against).chain(next).collect::<Vec<_>>().join(" ")
}
