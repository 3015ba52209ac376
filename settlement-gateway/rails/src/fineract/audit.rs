//! Fineract's audit log, the only record of a command that awaits approval or has failed.

use super::{Fineract, add_days, unreadable};
use crate::CallError;
use crate::json::Json;
use jiff::civil::Date;
use jiff::tz::Offset;
use jiff::{SignedDuration, Timestamp};
use std::ops::ControlFlow;

/// How long Fineract may still execute a command whose failure it has already stored. By default it
/// retries a lock conflict twice, within seconds.
const RETRY_WINDOW: SignedDuration = SignedDuration::from_mins(10);

/// A command's state. The log's rows do not show it, but can be filtered by its number.
#[derive(Clone, Copy)]
pub(super) enum State {
    AwaitingApproval = 2,
    Rejected = 3,
    Processing = 4,
    Failed = 5,
}

/// Describes the commands to look for.
#[derive(Clone, Copy)]
pub(super) struct Wanted<'a> {
    /// Parameters that narrow the log.
    pub(super) filter: &'a [(&'a str, &'a str)],
    /// A field of the command's body, and its value.
    pub(super) field: (&'a str, &'a str),
    /// The earliest day on which the command can have been sent.
    pub(super) since: Date,
}

/// A command in the audit log.
pub(super) struct Command {
    pub(super) id: String,
    pub(super) body: Json,
    executed_at: Option<Timestamp>,
}

impl Command {
    /// Whether Fineract has stopped retrying this command, if it has failed.
    pub(super) fn is_past_retries(&self) -> bool {
        #[expect(clippy::disallowed_methods, reason = "compared with the provider's own clock")]
        let now = Timestamp::now();
        self.executed_at.is_some_and(|at| now.duration_since(at) > RETRY_WINDOW)
    }
}

impl Fineract {
    /// Finds the latest such command, in `state` or in any state.
    pub(super) fn find_command(
        &self,
        wanted: Wanted,
        state: Option<State>,
    ) -> Result<Option<Command>, CallError> {
        let state = state.map(|it| (it as u8).to_string());
        let mut query = wanted.filter.to_vec();
        query.extend([("paged", "true"), ("includeJson", "true")]);
        query.extend(state.as_deref().map(|it| ("processingResult", it)));
        // The log's own date filter reads a column that is no longer written. Rows come newest
        // first, and two days allow for time zones.
        let oldest = add_days(wanted.since, -2);
        let mut found = None;
        self.scan("/audits", &query, 0, |row| {
            let text = row["commandAsJson"].string().ok_or_else(|| unreadable("the audit log"))?;
            let body = Json::parse(text.as_bytes()).unwrap_or(Json::Null);
            if body[wanted.field.0].text() == wanted.field.1 {
                let executed_at = read_time(row["checkedOnDate"].or(&row["madeOnDate"]));
                found = Some(Command { id: self.api.quote(row["id"].text()), body, executed_at });
                return Ok(ControlFlow::Break(()));
            }
            let made_on =
                read_time(&row["madeOnDate"]).map(|it| Offset::UTC.to_datetime(it).date());
            let is_older = made_on.is_some_and(|it| it < oldest);
            Ok(if is_older { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        })?;
        Ok(found)
    }
}

/// Reads Unix milliseconds, or a time in RFC 3339 form.
fn read_time(value: &Json) -> Option<Timestamp> {
    match value.number() {
        Some(milliseconds) => Timestamp::from_millisecond(milliseconds).ok(),
        None => value.text().parse().ok(),
    }
}
