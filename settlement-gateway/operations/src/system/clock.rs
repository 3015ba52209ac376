//! Sandbox clock control, so that demos and tests need not wait in real time for an expiry.

use crate::dto::clock::{AdvanceClock, ClockTime};
use crate::system::sandbox::SandboxState;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, change};
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::staff::Role::Admin;
use hundi_journal::input::Input;

pub fn commands() -> Vec<Command> {
    vec![
        change(Admin, "/v1/clock/advance", "Advance the sandbox clock", advance)
            .scopes(MANAGE_FUNDS)
            .without_change_request(),
    ]
}

/// The furthest that one request may advance the sandbox clock. It exceeds every default expiry
/// period, so one request can test any of them.
const ADVANCE_DAYS_MAX: u32 = 400;
/// The step by which the sandbox clock advances. Settlement deadlines use a separate ledger clock,
/// which advances at most three hours each time the bank signs a time broadcast (bulletin). One is
/// published after each step, so that the ledger clock keeps up. The step is half an hour short of
/// that limit, because the real time that passes between two bulletins counts against it too.
const STEP_SECONDS: u32 = 3 * 3_600 - 1_800;

/// Advances the sandbox clock, then makes connected wallets read the new time.
async fn advance(Call { app, .. }: Call, body: AdvanceClock) -> Result<ClockTime, Problem> {
    let Some(offset) = app.clock.offset() else {
        let detail = "this gateway uses the system clock: only the clock of `hundi-gateway sandbox` can be advanced";
        return Err(Problem::conflict(detail).with_code(ErrorCode::NotASandbox));
    };
    let seconds = u32::try_from(body.seconds).ok().filter(|it| *it <= ADVANCE_DAYS_MAX * 86_400);
    let mut left = seconds.ok_or_else(|| {
        Problem::input(format!("the clock advances by at most {ADVANCE_DAYS_MAX} days at a time"))
    })?;
    while left > 0 {
        let step = left.min(STEP_SECONDS);
        offset.advance(step);
        left -= step;
        app.bank.handle(vec![Input::Bulletin, Input::Tick]).await?;
    }
    super::archive::archive_grants(&app).await?;
    super::expiring_keys::check(&app).await?;
    app.domain::<SandboxState>().clock_advances.send_replace(());
    Ok(ClockTime { time: app.clock.now() })
}
