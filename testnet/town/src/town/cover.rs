//! Gives a phone cover and an advance, as its bank and its owner would.

use super::expect::wait_until;
use anyhow::{Result, ensure};
use hundi_api::cover::CoverStatus;
use hundi_node::client::Client;
use serde_json::{Value, json};

/// Funds the pool for a device's cover and advance, and sets them. `is_agent` marks its account.
pub(crate) fn give(
    bank: &Client,
    (author, currency): (&str, &str),
    [cover_minor, advance_minor]: [u64; 2],
    is_agent: bool,
) -> Result<()> {
    let minor = cover_minor + advance_minor;
    let provision = json!({ "kind": "provision", "currency": currency, "amount_minor": minor });
    bank.post::<Value>("/v1/operations", &provision)?;
    let mut terms = json!({ "author": author, "ceiling_minor": cover_minor });
    if advance_minor > 0 {
        terms["advance_minor"] = json!(advance_minor);
    }
    if is_agent {
        terms["agent"] = json!(true);
    }
    bank.post::<Value>("/v1/covers", &terms)?;
    Ok(())
}

/// Agrees to the advance once its offer has arrived, and waits until the bank has confirmed that.
pub(crate) fn accept_advance(phone: &Client, minor: u64) -> Result<()> {
    let await_status = |holds: &dyn Fn(&CoverStatus) -> bool| {
        wait_until(|| Ok(phone.get("/v1/cover")?), holds).map(|(_, status)| holds(&status))
    };
    ensure!(await_status(&|it| it.advance_offered_minor == minor)?, "no advance was offered");
    phone.post::<Value>("/v1/cover", &json!({ "advance_minor": minor }))?;
    ensure!(await_status(&|it| !it.advance_pending)?, "its bank did not confirm its advance");
    Ok(())
}
