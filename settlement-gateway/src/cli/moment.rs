//! Date and time arguments: a date or an RFC 3339 timestamp, in UTC.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;

/// An inclusive range of Unix seconds: a whole day for a date, or one second for a timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TimeSpan {
    pub(crate) first: u64,
    pub(crate) last: u64,
}

/// Parses `2026-12-18` or `2026-12-18T12:30:00Z`.
pub(crate) fn parse_moment(text: &str) -> Result<TimeSpan, String> {
    let seconds = |text: &str| {
        let in_utc = || Offset::UTC.to_timestamp(text.parse::<DateTime>().ok()?).ok();
        u64::try_from(text.parse::<Timestamp>().ok().or_else(in_utc)?.as_second()).ok()
    };
    if let Some(first) = seconds(&format!("{text}T00:00:00Z")) {
        return Ok(TimeSpan { first, last: first + 86_399 });
    }
    let wrong =
        || format!("{text:?} is not a time: write 2026-12-18 or 2026-12-18T12:30:00Z (UTC)");
    seconds(text).map(|at| TimeSpan { first: at, last: at }).ok_or_else(wrong)
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_gateway_types::base::format::show_moment;

    #[test]
    fn date_spans_whole_day_and_invalid_input_is_rejected() {
        let first = 1_797_552_000;
        let day = TimeSpan { first, last: first + 86_399 };
        assert_eq!(parse_moment("2026-12-18"), Ok(day));
        let noon = first + 43_200;
        let at_noon = TimeSpan { first: noon, last: noon };
        assert_eq!(parse_moment("2026-12-18T12:00:00Z"), Ok(at_noon));
        assert_eq!(show_moment(noon), "2026-12-18T12:00:00Z");
        for bad in ["", "today", "2026-13-01", "2026-12-18T25:00:00Z", "1797552000", "T00:00:00Z"] {
            assert!(parse_moment(bad).is_err(), "{bad}");
        }
    }
}
