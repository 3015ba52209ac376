//! Human-readable formatting of durations.

/// Formats a duration as days and hours, or as minutes (at least one) if under an hour.
pub fn in_words(seconds: u64) -> String {
    let count = |number: u64, unit: &str| match number {
        1 => format!("1 {unit}"),
        number => format!("{number} {unit}s"),
    };
    let (days, hours) = (seconds / 86_400, seconds / 3_600 % 24);
    match (days, hours) {
        (0, 0) => count((seconds / 60).max(1), "minute"),
        (0, hours) => count(hours, "hour"),
        (days, 0) => count(days, "day"),
        (days, hours) => format!("{} {}", count(days, "day"), count(hours, "hour")),
    }
}

#[cfg(test)]
mod tests {
    use super::in_words;

    #[test]
    fn duration_formats_as_days_hours_or_minutes() {
        let said = [5, 3_600, 7_300, 86_400, 255_600].map(in_words);
        assert_eq!(said, ["1 minute", "1 hour", "2 hours", "1 day", "2 days 23 hours"]);
    }
}
