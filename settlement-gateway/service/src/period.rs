//! Reporting periods: parses dates and date ranges.

use crate::error::Problem;
use hundi_gateway_types::base::time_zone::{self, Zone};
use jiff::ToSpan;
use jiff::civil::Date;
use std::ops::Range;

/// An inclusive range of calendar days.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DateRange {
    pub from: Date,
    pub to: Date,
}

impl DateRange {
    /// Returns the period in `zone` as a half-open range of Unix seconds.
    pub fn to_timestamps(self, zone: &Zone) -> Range<u64> {
        // The day after the last representable date has no timestamp, so leave the range
        // open-ended.
        let end = Some(zone.start_of_day(time_zone::day_after(self.to)))
            .filter(|end| *end > 0 || self.to.year() < 1970);
        zone.start_of_day(self.from)..end.unwrap_or(i64::MAX as u64)
    }

    /// Parses a year (`2026`), month (`2026-12`), day (`2026-12-21`) or two days joined by `_`.
    pub fn parse(text: &str) -> Result<Self, Problem> {
        if let Some((from, to)) = text.split_once('_') {
            let (from, to) = (parse_day(from)?, parse_day(to)?);
            let swapped = || Problem::input(format!("{from} is later than {to}: swap them"));
            return (from <= to).then_some(Self { from, to }).ok_or_else(swapped);
        }
        let last = |from: Date, span: jiff::Span| from.saturating_add(span).yesterday();
        let days = match text.split('-').count() {
            1 => parse_day(&format!("{text}-01-01")).map(|from| (from, last(from, 1.year()))),
            2 => parse_day(&format!("{text}-01")).map(|from| (from, last(from, 1.month()))),
            _ => parse_day(text).map(|day| (day, Ok(day))),
        };
        let wrong = || {
            Problem::input(format!(
                "{text:?} is not a valid period: use 2026, 2026-12, 2026-12-21 or 2026-12-01_2026-12-15"
            ))
        };
        let (from, to) = days.map_err(|_| wrong())?;
        Ok(Self { from, to: to.map_err(|_| wrong())? })
    }
}

pub fn parse_day(text: &str) -> Result<Date, Problem> {
    let wrong =
        |_| Problem::input(format!("{text:?} is not a valid date: use the format 2026-12-21"));
    text.trim().parse().map_err(wrong)
}
