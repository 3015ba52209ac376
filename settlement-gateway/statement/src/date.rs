//! Date, time and timestamp parsing and formatting.

use crate::WriteError;
use crate::words::Words;
use jiff::civil::{Date, Time};
use jiff::fmt::strtime;

/// A calendar date from 1900 onwards, the earliest year that spreadsheets support.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Day {
    pub(crate) year: u16,
    pub(crate) month: u8,
    pub(crate) day: u8,
}

/// A local date and time with its UTC offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Moment {
    pub(crate) day: Day,
    pub(crate) hour: u8,
    pub(crate) minute: u8,
    pub(crate) second: u8,
    /// The UTC offset, in minutes.
    pub(crate) ahead: i16,
}

/// Parses a time of day, `14:05`, into hour and minute.
pub(crate) fn parse_time(text: &str) -> Result<(u8, u8), WriteError> {
    let time = Time::strptime("%H:%M", text).ok();
    time.filter(|time| time.strftime("%H:%M").to_string() == text)
        .map(|time| (time.hour().unsigned_abs(), time.minute().unsigned_abs()))
        .ok_or_else(|| WriteError::Time(text.to_owned()))
}

impl Day {
    /// Parses an ISO 8601 date: `2026-12-01`.
    pub(crate) fn parse(text: &str) -> Result<Day, WriteError> {
        Day::read(text).ok_or_else(|| WriteError::Date(text.to_owned()))
    }

    fn read(text: &str) -> Option<Day> {
        // Only the canonical form is valid, because callers compare and copy the text.
        let date =
            text.parse::<Date>().ok().filter(|it| it.year() >= 1900 && it.to_string() == text)?;
        let (month, day) = (date.month().unsigned_abs(), date.day().unsigned_abs());
        Some(Day { year: date.year().unsigned_abs(), month, day })
    }

    fn month_name(self, names: &[&'static str; 12]) -> &'static str {
        names.get(usize::from(self.month) - 1).copied().unwrap_or_default()
    }

    /// Formats the date for a table: `01 Dec 2026`.
    pub(crate) fn short(self, words: &Words) -> String {
        format!("{:02} {} {}", self.day, self.month_name(&words.short_months), self.year)
    }

    /// Formats the date for prose: `1 December 2026`.
    pub(crate) fn long(self, words: &Words) -> String {
        format!("{} {} {}", self.day, self.month_name(&words.months), self.year)
    }

    /// Formats an inclusive date range: `1 – 31 December 2026`.
    pub(crate) fn until(self, last: Day, words: &Words) -> String {
        let begin = match self {
            Day { year, .. } if year != last.year => self.long(words),
            Day { month, .. } if month != last.month => {
                format!("{} {}", self.day, self.month_name(&words.months))
            }
            Day { day, .. } if day != last.day => day.to_string(),
            _ => return last.long(words),
        };
        format!("{begin} – {}", last.long(words))
    }
}

impl Moment {
    /// Parses an RFC 3339 timestamp: `2027-01-01T09:00:00+05:30`.
    pub(crate) fn parse(text: &str) -> Result<Moment, WriteError> {
        Moment::read(text).ok_or_else(|| WriteError::Moment(text.to_owned()))
    }

    fn read(text: &str) -> Option<Moment> {
        let text = text.to_ascii_uppercase().replacen(' ', "T", 1).replacen('Z', "+00:00", 1);
        let parsed = strtime::parse("%Y-%m-%dT%H:%M:%S%.f%:z", &text).ok()?;
        let (local, offset_s) = (parsed.to_datetime().ok()?, parsed.offset()?.seconds());
        // Require the canonical form, because `jiff` also accepts unpadded numbers and leap
        // seconds.
        let is_canonical = text.starts_with(&format!("{local:.0}")) && offset_s % 60 == 0;
        Some(Moment {
            day: Day::read(text.get(..10).filter(|_| is_canonical)?)?,
            hour: local.hour().unsigned_abs(),
            minute: local.minute().unsigned_abs(),
            second: local.second().unsigned_abs(),
            ahead: i16::try_from(offset_s / 60).ok().filter(|it| it.abs() <= 14 * 60)?,
        })
    }

    /// Formats an XML `dateTime`: `2027-01-01T09:00:00+05:30`.
    pub(crate) fn xml(self) -> String {
        let Moment { day: Day { year, month, day }, hour, minute, second, .. } = self;
        let offset = self.offset();
        format!("{year}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}{offset}")
    }

    /// Formats the UTC offset: `+05:30`.
    pub(crate) fn offset(self) -> String {
        let (sign, minutes) = (if self.ahead < 0 { '-' } else { '+' }, self.ahead.abs());
        format!("{sign}{:02}:{:02}", minutes / 60, minutes % 60)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::words::ENGLISH;

    #[test]
    fn invalid_or_non_canonical_dates_and_times_are_rejected() {
        assert_eq!(Day::parse("2028-02-29"), Ok(Day { year: 2028, month: 2, day: 29 }));
        for bad in [
            "",
            "2026-12",
            "2026-12-01-01",
            "2026-12-1",
            "2026-13-01",
            "2026-02-29",
            "2100-02-29",
            "1899-12-31",
            "+026-12-01",
            "01-12-2026",
            "2026-12-0१",
            " 2026-12-01",
        ] {
            assert_eq!(Day::parse(bad), Err(WriteError::Date(bad.to_owned())));
        }
        assert_eq!(parse_time("23:59"), Ok((23, 59)));
        for bad in ["", "24:00", "9:05", "09:60", "09:05:00", "09.05"] {
            assert_eq!(parse_time(bad), Err(WriteError::Time(bad.to_owned())));
        }
    }

    #[test]
    fn valid_timestamps_are_normalised_and_others_rejected() {
        for (text, xml) in [
            ("2027-01-01T09:00:00+05:30", "2027-01-01T09:00:00+05:30"),
            ("2027-01-01t09:00:00.123456Z", "2027-01-01T09:00:00+00:00"),
            ("2027-01-01 09:00:00-03:30", "2027-01-01T09:00:00-03:30"),
        ] {
            assert_eq!(Moment::parse(text).map(Moment::xml), Ok(xml.to_owned()));
        }
        for bad in [
            "2027-01-01",
            "2027-01-01T09:00:00",
            "2027-01-01T09:00Z",
            "2027-01-01T09:00:00+0530",
            "2027-01-01T09:00:00.Z",
            "2027-01-01T09:00:00+14:01",
            "2027-01-01T09:00:60Z",
            "2027-01-01T09:00:00Zulu",
        ] {
            assert_eq!(Moment::parse(bad), Err(WriteError::Moment(bad.to_owned())));
        }
    }

    #[test]
    fn date_range_omits_repeated_month_and_year() {
        for (from, to, said) in [
            ("2026-12-01", "2026-12-31", "1 – 31 December 2026"),
            ("2026-11-01", "2026-12-31", "1 November – 31 December 2026"),
            ("2026-12-01", "2027-01-31", "1 December 2026 – 31 January 2027"),
            ("2026-12-01", "2026-12-01", "1 December 2026"),
        ] {
            assert_eq!(Day::parse(from).unwrap().until(Day::parse(to).unwrap(), &ENGLISH), said);
        }
        assert_eq!(Day::parse("2026-09-01").unwrap().short(&ENGLISH), "01 Sep 2026");
    }
}
