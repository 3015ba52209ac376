//! Scoring inputs (features) and the direction in which each affects risk.

use serde::{Deserialize, Serialize};
use std::ops::{Index, IndexMut};
use utoipa::ToSchema;

/// An input to the risk score. Amounts are in major units.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = ScoreInput)]
pub enum Input {
    /// Age of the account, in days.
    Days,
    /// Payments in the last 30 days.
    Payments,
    /// Mean payment amount in the last 30 days.
    Mean,
    /// KYC tier, from 0 to 3.
    Tier,
    /// Disputes in the last year.
    Disputes,
    /// Fraud flags in the last year.
    Flags,
    /// Days since the newest active device was enrolled.
    DeviceDays,
    /// Number of the account's devices that have been frozen.
    Stopped,
    /// Amount paid in the last 24 hours.
    DayPaid,
}

impl Input {
    /// Every input, in declaration order. The journal stores scorecards in this order, so only append.
    pub const ALL: [Self; 9] = [
        Self::Days,
        Self::Payments,
        Self::Mean,
        Self::Tier,
        Self::Disputes,
        Self::Flags,
        Self::DeviceDays,
        Self::Stopped,
        Self::DayPaid,
    ];

    /// Returns the name used in CSV files and API responses.
    pub fn name(self) -> &'static str {
        match self {
            Self::Days => "days",
            Self::Payments => "payments",
            Self::Mean => "mean",
            Self::Tier => "tier",
            Self::Disputes => "disputes",
            Self::Flags => "flags",
            Self::DeviceDays => "device_days",
            Self::Stopped => "stopped",
            Self::DayPaid => "day_paid",
        }
    }

    /// Whether a higher value means more risk. For the other inputs it means less.
    pub fn is_risk(self) -> bool {
        !matches!(self, Self::Days | Self::Payments | Self::Tier | Self::DeviceDays)
    }

    /// Describes a value of this input in English.
    pub fn words(self, value: u32) -> String {
        let count = |count: u32, one: &str| match count {
            0 => format!("no {one}s"),
            1 => format!("1 {one}"),
            _ => format!("{count} {one}s"),
        };
        let time = || match value {
            0 => "less than a day".to_owned(),
            1..60 => count(value, "day"),
            60..730 => count(value / 30, "month"),
            _ => count(value / 365, "year"),
        };
        match self {
            Self::Days => format!("{} with us", time()),
            Self::Payments => format!("{} in 30 days", count(value, "payment")),
            Self::Mean => format!("{value} a payment on average"),
            Self::Tier => format!("identity at tier {value}"),
            Self::Disputes => count(value, "dispute"),
            Self::Flags => count(value, "fraud flag"),
            Self::DeviceDays => format!("a phone known for {}", time()),
            Self::Stopped => count(value, "stopped phone"),
            Self::DayPaid => format!("{value} paid in 24 hours"),
        }
    }
}

/// One customer's scoring inputs, with a value for each [`Input`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Facts(pub [u32; Input::ALL.len()]);

impl Facts {
    /// The inputs of the baseline customer, against whom scorecard points are measured.
    pub const ORDINARY: Self = Self([60, 10, 0, 1, 0, 0, 30, 0, 0]);

    /// Returns a copy with one input replaced.
    #[must_use]
    pub fn with(mut self, input: Input, value: u32) -> Self {
        self[input] = value;
        self
    }
}

impl Index<Input> for Facts {
    type Output = u32;

    fn index(&self, input: Input) -> &u32 {
        &self.0[input as usize]
    }
}

impl IndexMut<Input> for Facts {
    fn index_mut(&mut self, input: Input) -> &mut u32 {
        &mut self.0[input as usize]
    }
}
