//! Gateway clock access: the `advance-clock` command, and the current time for expiry checks.

use super::Client;
use hundi_gateway_operations::dto::clock::{AdvanceClock, ClockTime};
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::dto::status::Status;
use hundi_node::client::Response;
use hundi_node::command_line::{Failure, Report};
use std::time::Duration;

pub(super) fn parse_duration(text: &str) -> Result<Duration, &'static str> {
    humantime::parse_duration(text)
        .map_err(|_| "expected a duration such as 90s, 12h or 30d: the clock only goes forward")
}

pub(super) fn advance(client: &Client, by: Duration) -> Result<Report, Failure> {
    let now: Response<ClockTime> =
        client.patient().post("/v1/clock/advance", &AdvanceClock { seconds: by.as_secs() })?;
    Ok(Report::answered(format!("It is now {} in the sandbox.\n", show_moment(now.time)), &now))
}

/// Returns the gateway's time in Unix seconds. In a sandbox it may be ahead of the system clock.
pub(super) fn now(client: &Client) -> Result<u64, Failure> {
    Ok(client.get::<Status>("/v1/status")?.time)
}
