//! The bank's time zone: converts between Unix timestamps and local dates.

use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan};

/// An IANA time zone, such as `Asia/Kolkata`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Zone {
    name: String,
    zone: TimeZone,
    /// A date and its start time in Unix seconds, overriding local midnight. This keeps accounting
    /// days contiguous when earlier days were closed in another time zone.
    cutover: Option<(Date, u64)>,
}

impl Default for Zone {
    fn default() -> Self {
        Self { name: "UTC".to_owned(), zone: TimeZone::UTC, cutover: None }
    }
}

impl Zone {
    /// Looks up a time zone by its IANA name.
    pub fn named(name: &str) -> Option<Self> {
        let zone = TimeZone::get(name).ok()?;
        Some(Self { name: zone.iana_name().unwrap_or(name).to_owned(), zone, cutover: None })
    }

    /// Returns the IANA name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns a copy in which `day` starts at the Unix time `begins` instead of midnight. Only
    /// timestamps before `begins` map to earlier dates.
    pub fn with_cutover(&self, day: Date, begins: u64) -> Self {
        Self { cutover: Some((day, begins)), ..self.clone() }
    }

    /// Returns the date whose start time is overridden, if any.
    pub fn cutover_day(&self) -> Option<Date> {
        self.cutover.map(|(day, _)| day)
    }

    fn zoned(&self, at: u64) -> jiff::ZonedDateTime {
        let at = i64::try_from(at).ok().and_then(|at| Timestamp::from_second(at).ok());
        at.unwrap_or(Timestamp::MAX).to_zoned_datetime(self.zone.clone())
    }

    /// Returns the local date of a Unix timestamp in seconds.
    pub fn day(&self, at: u64) -> Date {
        let day = self.zoned(at).date();
        match self.cutover {
            Some((first, begins)) if at >= begins => day.max(first),
            Some((first, _)) => day.min(first.saturating_sub(1.day())),
            None => day,
        }
    }

    /// Returns the Unix time of a local date and time. A time that daylight saving skips moves later.
    pub fn instant(&self, day: Date, time: jiff::civil::Time) -> Option<u64> {
        u64::try_from(self.zone.to_timestamp(day.to_datetime(time)).ok()?.as_second()).ok()
    }

    /// Returns the local hour of a timestamp, from 0 to 23.
    pub fn hour(&self, at: u64) -> u8 {
        self.zoned(at).hour().unsigned_abs()
    }

    /// Returns the local weekday (0 is Monday) and the minutes after local midnight.
    pub fn weekday_and_minute(&self, at: u64) -> (u8, u16) {
        let local = self.zoned(at);
        let [hour, minute] = [local.hour(), local.minute()].map(|it| u16::from(it.unsigned_abs()));
        (local.weekday().to_monday_zero_offset().unsigned_abs(), hour * 60 + minute)
    }

    /// Formats a timestamp as local time, such as `14:05`.
    pub fn time(&self, at: u64) -> String {
        self.zoned(at).strftime("%H:%M").to_string()
    }

    /// Formats a timestamp as local date and time, such as `2026-12-21, 14:05`.
    pub fn moment(&self, at: u64) -> String {
        format!("{}, {:.5}", self.day(at), self.time(at))
    }

    /// Formats a timestamp as RFC 3339 with the local UTC offset.
    pub fn rfc3339(&self, at: u64) -> String {
        self.zoned(at).strftime("%Y-%m-%dT%H:%M:%S%:z").to_string()
    }

    /// Returns the start of a local date in Unix seconds.
    pub fn start_of_day(&self, day: Date) -> u64 {
        let begins =
            day.to_zoned_datetime(self.zone.clone()).map(|day| day.timestamp().as_second());
        let begins = begins.ok().and_then(|begins| u64::try_from(begins).ok()).unwrap_or(0);
        match self.cutover {
            Some((first, cutover_at)) if day == first => cutover_at,
            Some((first, cutover_at)) if day > first => begins.max(cutover_at),
            Some((_, cutover_at)) => begins.min(cutover_at),
            None => begins,
        }
    }
}

/// Iterates over the dates from `from` to `to` inclusive, without overflowing at `Date::MAX`.
pub fn days(from: Date, to: Date) -> impl Iterator<Item = Date> {
    std::iter::successors(Some(from), |day| day.tomorrow().ok()).take_while(move |day| *day <= to)
}

/// Returns the next date, saturating at `Date::MAX`.
pub fn day_after(day: Date) -> Date {
    day.saturating_add(1.day())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn date_changes_at_midnight_in_bank_time_zone() {
        let india = Zone::named("Asia/Kolkata").unwrap();
        // 2026-12-21T18:30:00Z is midnight in India.
        let midnight = 1_797_877_800;
        assert_eq!(india.day(midnight - 1).to_string(), "2026-12-21");
        assert_eq!(india.day(midnight).to_string(), "2026-12-22");
        assert_eq!(india.start_of_day(india.day(midnight)), midnight);
        assert_eq!((india.hour(midnight - 1), india.time(midnight)), (23, "00:00".to_owned()));
        assert_eq!(india.rfc3339(midnight), "2026-12-22T00:00:00+05:30");
        assert_eq!(Zone::default().day(midnight).to_string(), "2026-12-21");
        assert_eq!(Zone::named("Asia/Nowhere"), None);
    }

    #[test]
    fn date_range_stops_at_maximum_date_without_overflow() {
        let first = Date::MAX.yesterday().unwrap();
        assert_eq!(days(first, Date::MAX).collect::<Vec<_>>(), [first, Date::MAX]);
        assert_eq!(days(Date::MAX, first).count(), 0);
    }

    #[test]
    fn day_lasts_23_hours_when_daylight_saving_starts() {
        let berlin = Zone::named("Europe/Berlin").unwrap();
        let day: Date = "2026-03-29".parse().unwrap();
        assert_eq!(berlin.start_of_day(day_after(day)) - berlin.start_of_day(day), 23 * 3_600);
    }
}
