//! Deadlines of legacy apps' offline tokens, and what an account owes for those that are spent.

use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::holds;
use hundi_gateway_storage::db::compat::{TOKENS, Token};
use hundi_journal::account::CustomerId;
use hundi_risk::DAY;

/// Time for which a legacy app may use an offline spending limit or token, in seconds.
pub const OFFLINE_LIFETIME: u64 = DAY;
/// Time for which an offline payment may still be uploaded after the spending limit or token it
/// used has expired, in seconds.
pub const GRACE: u64 = 7 * DAY;
/// Time allowed for the other party to confirm an offline payment that only the payer or only the
/// payee has reported, in seconds.
pub const CONFIRMATION_TIMEOUT: u64 = 30 * DAY;

/// Returns a token's issue time in Unix seconds.
pub fn issued(token: &Token) -> u64 {
    token.made / 1_000_000
}

/// Returns the deadline for redeeming a token, in Unix seconds.
pub fn redemption_deadline(token: &Token) -> u64 {
    issued(token)
        + if token.reported.is_some() || token.is_taken {
            CONFIRMATION_TIMEOUT
        } else {
            OFFLINE_LIFETIME + GRACE
        }
}

/// Returns the unexpired tokens reported as spent but not yet redeemed, each with its reported
/// amount.
pub fn unredeemed_tokens(tokens: &[Token], now: u64) -> impl Iterator<Item = (&Token, u64)> {
    let open = tokens.iter().filter(move |it| !it.is_taken && now < redemption_deadline(it));
    open.filter_map(|it| Some((it, it.reported?)))
}

/// Returns the total that an account owes for tokens reported as spent but not yet redeemed.
pub async fn owed(app: &Service, account: CustomerId) -> Result<u64, Problem> {
    let all = app.with_db(move |db| TOKENS.about(db, &account.0)).await?;
    Ok(unredeemed_tokens(&all, holds::bank_time(app).await?).map(|(_, minor)| minor).sum())
}
