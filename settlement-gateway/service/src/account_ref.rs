//! Resolves the accounts named in requests, by internal ID or by 12-digit account number.

use crate::error::Problem;
use crate::{Service, parse};
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_journal::account::CustomerId;
use hundi_service::pasted::{self, quoted};
use serde_json::Value;

/// Resolves an account ID or account number to the account's ID. An ID is not checked for
/// existence.
pub async fn resolve(app: &Service, text: &str) -> Result<CustomerId, Problem> {
    let Some(number) = AccountNumber::parse(text) else { return parse_id(text) };
    sole(number, &find_by_number(app, number).await?)
}

/// Like [`resolve`], but matches an account number only against `accounts`.
pub fn resolve_among(mut accounts: Vec<CustomerId>, text: &str) -> Result<CustomerId, Problem> {
    let Some(number) = AccountNumber::parse(text) else { return parse_id(text) };
    accounts.retain(|it| AccountNumber::from_account(it) == number);
    sole(number, &accounts)
}

/// Whether `text` is the ID or number of `account`.
pub fn names(text: &str, account: CustomerId) -> bool {
    resolve_among(vec![account], text).is_ok_and(|it| it == account)
}

/// Returns the accounts with this account number. Numbers are derived from IDs, so they can
/// collide.
pub async fn find_by_number(
    app: &Service,
    number: AccountNumber,
) -> Result<Vec<CustomerId>, Problem> {
    // This no-op query makes the ledger thread load events written by other gateways, so that the
    // account number index includes the accounts they opened.
    app.bank.ask(|_| ()).await?;
    Ok(app.monitor.account_numbers.find(number))
}

/// Replaces account numbers in a staff request with canonical account IDs. Approval thresholds, the
/// audit log and data erasure match accounts as text, so another spelling would evade them.
pub async fn normalise(app: &Service, path: &mut String, body: &mut Value) -> Result<(), Problem> {
    if let Some((account, rest)) =
        path.strip_prefix("/v1/accounts/").and_then(|it| it.split_once('/'))
    {
        *path = format!("/v1/accounts/{}/{rest}", canonical(app, account).await?);
    }
    for name in ["account", "to", "other"] {
        if let Some(Value::String(text)) = body.get_mut(name) {
            *text = canonical(app, text).await?;
        }
    }
    Ok(())
}

/// Like [`resolve`], for a filter that may be absent.
pub async fn resolve_any(app: &Service, text: Option<&str>) -> Result<Option<CustomerId>, Problem> {
    match text {
        Some(text) => resolve(app, text).await.map(Some),
        None => Ok(None),
    }
}

/// Returns the ID of the account that `text` names. Other text is returned unchanged.
pub async fn canonical(app: &Service, text: &str) -> Result<String, Problem> {
    if AccountNumber::resembles(text) || pasted::parse::<CustomerId>(text).is_ok() {
        return Ok(resolve(app, text).await?.to_string());
    }
    Ok(text.to_owned())
}

fn parse_id(text: &str) -> Result<CustomerId, Problem> {
    if AccountNumber::resembles(text) {
        let detail =
            format!("{} is not a valid account number: check all twelve digits", quoted(text));
        return Err(Problem::input(detail).with_code(ErrorCode::BadAccountNumber));
    }
    parse(text, "account").map_err(|_| {
        Problem::input(format!(
            "{} is not a valid account: give its ID or 12-digit number",
            quoted(text)
        ))
    })
}

fn sole(number: AccountNumber, found: &[CustomerId]) -> Result<CustomerId, Problem> {
    match found {
        [account] => Ok(*account),
        [] => Err(Problem::not_found(format!("no account {number}: check the number"))
            .with_code(ErrorCode::NoAccount)),
        _ => {
            let ids = Vec::from_iter(found.iter().map(CustomerId::to_string)).join(" or ");
            let detail = format!("several accounts have the number {number}: use the ID {ids}");
            Err(Problem::conflict(detail).with_code(ErrorCode::AmbiguousAccount))
        }
    }
}
