//! Name cards: bank-signed records of a device owner's verified name. [`hundi_gateway_runtime::bank::cards`] signs
//! them.

use hundi_gateway_runtime::bank::cards::{CardError, CardIssuer};
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::cards;
use hundi_journal::account::CustomerId;
use hundi_ledger::id::PublicKey;
use hundi_ledger::record::Signed;
use hundi_ledger::record::grant::Grant;

/// Returns the bank-signed record of the device owner's name (name card), if the device has one.
pub async fn find(app: &Service, key: PublicKey) -> Result<Option<Signed<Grant>>, Problem> {
    let issuer = CardIssuer::new(&app.bank, &app.journal, &app.db, &app.keys);
    match issuer.current(vec![key]).await {
        Ok(mut cards) => Ok(cards.remove(&key)),
        Err(CardError::Bank(error)) => Err(error.into()),
        Err(CardError::Store(error)) => Err(error.into()),
        Err(error @ CardError::Keys) => Err(Problem::unavailable(error.to_string())),
    }
}

/// Tells all gateways to send a freshly signed name record (card) to the account's connected
/// devices that display its name. Call it after changing the name, or whether a device displays it.
pub async fn announce_change(app: &Service, account: CustomerId) {
    if let Err(problem) = app.with_db_at(move |db, now| cards::log_change(db, account, now)).await {
        tracing::warn!(?problem, "devices get their new name card only when they reconnect");
    }
}
