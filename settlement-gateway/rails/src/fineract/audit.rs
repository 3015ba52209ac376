//! Fineract's audit log, the only record of a command that awaits approval or has failed.
//!
//! The log's filters by state are never used: versions since February 2025 accept one and ignore it.

use super::{Fineract, add_days, is_refusal, unreadable};
use crate::CallError;
use crate::json::Json;
use jiff::civil::Date;
use jiff::tz::Offset;
use jiff::{SignedDuration, Timestamp};
use serde_json::json;
use std::ops::ControlFlow;

/// How long Fineract may still execute a command whose failure it has already stored. By default it
/// retries a lock conflict twice, within seconds.
const RETRY_WINDOW: SignedDuration = SignedDuration::from_mins(10);

/// Marks a reply that Fineract has stored for a key, as opposed to a proxy's or a passing error.
const REPLAY_HEADER: &str = "x-served-from-cache";

/// What has become of a command.
pub(super) enum State {
    /// It may still be executed, for this reason.
    Open(String),
    Executed,
    /// It will never be executed, for this reason.
    Failed(String),
}

/// A command in the audit log.
pub(super) struct Command {
    pub(super) id: String,
    pub(super) body: Json,
    /// The name of its state. Versions before May 2026 show none.
    label: String,
    has_checker: bool,
    executed_at: Option<Timestamp>,
}

impl Command {
    /// Whether Fineract has stopped retrying this command, if it has failed.
    fn is_past_retries(&self) -> bool {
        #[expect(clippy::disallowed_methods, reason = "compared with the provider's own clock")]
        let now = Timestamp::now();
        self.executed_at.is_some_and(|at| now.duration_since(at) > RETRY_WINDOW)
    }
}

impl Fineract {
    /// Finds the commands whose body has `field` with this value, and that were sent on the day
    /// `since` or later, newest first. `filter` narrows the log.
    pub(super) fn find_commands(
        &self,
        filter: &[(&str, &str)],
        (field, value): (&str, &str),
        since: Date,
    ) -> Result<Vec<Command>, CallError> {
        let query = [filter, &[("paged", "true"), ("includeJson", "true")]].concat();
        // The log's own date filter reads a column that is no longer written. Rows come newest
        // first, and two days allow for time zones.
        let oldest = add_days(since, -2);
        let mut found = Vec::new();
        self.scan("/audits", &query, 0, |row| {
            let text = row["commandAsJson"].string().ok_or_else(|| unreadable("the audit log"))?;
            let body = Json::parse(text.as_bytes()).unwrap_or(Json::Null);
            if body[field].text() == value {
                found.push(Command {
                    id: self.api.quote(row["id"].text()),
                    body,
                    label: row["processingResult"].text().to_owned(),
                    has_checker: !row["checker"].is_null(),
                    executed_at: read_time(row["checkedOnDate"].or(&row["madeOnDate"])),
                });
            }
            let made_on =
                read_time(&row["madeOnDate"]).map(|it| Offset::UTC.to_datetime(it).date());
            let is_older = made_on.is_some_and(|it| it < oldest);
            Ok(if is_older { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        })?;
        Ok(found)
    }

    /// Finds out the state of a command that was sent to `path` under `key`. One that somebody else
    /// has sent has no known key. Whatever is unclear is open.
    pub(super) fn state_of(
        &self,
        command: &Command,
        path: &str,
        key: Option<&str>,
    ) -> Result<State, CallError> {
        let open = State::Open("awaits approval in the core, or is being processed".to_owned());
        let rejected = State::Failed("rejected by the core's checker".to_owned());
        let key = match (command.label.as_str(), key) {
            ("Processed", _) => return Ok(State::Executed),
            ("Rejected", _) => return Ok(rejected),
            ("Error", None) if command.is_past_retries() => {
                return Ok(State::Failed("failed in the core".to_owned()));
            }
            // A checker has either executed or rejected it.
            (_, None) if command.has_checker => return Ok(rejected),
            ("Awaiting Approval" | "Under Processing", _) | (_, None) => return Ok(open),
            (_, Some(key)) => key,
        };
        // A repeat gets the stored reply. Without a body, it can move nothing.
        let reply = self.post(path, key, &json!({}))?;
        let is_stored = reply.headers.contains_key(REPLAY_HEADER);
        Ok(match reply.status {
            // An approved command would have a reply.
            425 if command.has_checker => rejected,
            425 => open,
            200 if is_stored => State::Executed,
            _ if is_stored && (is_refusal(&reply) || command.is_past_retries()) => {
                State::Failed(self.explain(&reply))
            }
            _ => State::Open(self.explain(&reply)),
        })
    }
}

/// Reads Unix milliseconds, or a time in RFC 3339 form.
fn read_time(value: &Json) -> Option<Timestamp> {
    match value.number() {
        Some(milliseconds) => Timestamp::from_millisecond(milliseconds).ok(),
        None => value.text().parse().ok(),
    }
}
