//! Gateway clock access: the `advance-clock` command, the current time and the bank's time zone.

use super::Client;
use hundi_gateway_operations::dto::clock::{AdvanceClock, ClockTime};
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::base::time_zone::Zone;
use hundi_gateway_types::dto::staff::CurrentStaff;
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

/// Returns a formatter of Unix seconds in the bank's time zone. It falls back to UTC, marked `Z`,
/// rather than fail a command that has already taken effect.
pub(super) fn local_time(client: &Client) -> impl Fn(u64) -> String {
    let zone = client.get::<CurrentStaff>("/v1/me").ok().and_then(|me| Zone::named(&me.time_zone));
    move |at| zone.as_ref().map_or_else(|| show_moment(at), |it| it.moment(at))
}
