//! Storage of name cards (bank-signed records of a device's display name): each device's card, the
//! name that it should carry, and a short change log that tells gateways which connected devices to
//! recheck.

use super::collections::Collection;
use super::delegate_keys::KEYS;
use super::erase::ERASED;
use super::{Database, mandates};
use crate::journal::StoreError;
use data_encoding::BASE64;
use hundi_gateway_types::base::display_name::{fit_name, is_placeholder, via_name};
use hundi_journal::account::CustomerId;
use hundi_ledger::codec::Text;
use hundi_ledger::id::{NetworkId, PublicKey};
use hundi_ledger::limits::NAME_BYTES_MAX;
use hundi_ledger::record::Signed;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::Item;
use serde::{Deserialize, Serialize};

/// Signed name cards, keyed by device and indexed by account, so that erasing the account deletes
/// them.
const CARDS: Collection<StoredCard> = Collection::of("name card");
/// Change log of the accounts whose devices may need a new name card. Keyed by time and a random
/// suffix.
const CHANGES: Collection<[u8; 16]> = Collection::of("name card change");
/// Retention of entries in the name card change log, in seconds. Gateways read the log every few
/// seconds.
const CHANGE_SECONDS: u64 = 600;

/// An entry of the name card change log: its id and the affected account.
pub type Change = (Vec<u8>, [u8; 16]);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct StoredCard {
    /// The signed name card in its wire encoding, as base64.
    item: String,
}

/// Returns a device's stored name card. A corrupt one counts as missing, so that it is signed
/// again.
pub fn find(
    db: &dyn Database,
    network: &NetworkId,
    device: &PublicKey,
) -> Result<Option<Signed<Grant>>, StoreError> {
    let bytes = CARDS.get(db, &device.0)?.and_then(|it| BASE64.decode(it.item.as_bytes()).ok());
    Ok(match bytes.map(|bytes| Item::decode(network, &bytes)) {
        Some(Ok(Item::Grant(card))) => Some(card),
        _ => None,
    })
}

/// Stores a device's signed name card, replacing any previous one.
pub fn save(
    db: &dyn Database,
    account: CustomerId,
    card: &Signed<Grant>,
) -> Result<(), StoreError> {
    let id = &card.author.key.0;
    let stored = StoredCard { item: BASE64.encode(&Item::Grant(card.clone()).encode()) };
    db.change(&[CARDS.forgetting(id), CARDS.adding(id, Some(account.0), &stored)?]).map(drop)
}

pub fn delete(db: &dyn Database, device: &PublicKey) -> Result<(), StoreError> {
    CARDS.forget(db, &device.0)
}

/// Returns the display name for a device of `account`: the account's name, or "Asha via Ravi" for a
/// delegate who pays from it. Returns `None` if a name is erased or lost. `is_delegate` is whether
/// the key was enrolled as a delegate's.
pub fn name(
    db: &dyn Database,
    account: CustomerId,
    device: &PublicKey,
    is_delegate: bool,
) -> Result<Option<Text<NAME_BYTES_MAX>>, StoreError> {
    let Some(owner) = real_name(db, account)? else { return Ok(None) };
    let Some(key) = KEYS.get(db, &device.0)? else {
        return Ok((!is_delegate).then(|| fit_name(&owner)));
    };
    let Some(mandate) = mandates::find(db, &key.mandate)? else { return Ok(None) };
    Ok(real_name(db, CustomerId(mandate.spender))?.map(|delegate| via_name(&owner, &delegate)))
}

fn real_name(db: &dyn Database, account: CustomerId) -> Result<Option<String>, StoreError> {
    let name = db.account(&account)?.map(|row| row.name);
    Ok(name.filter(|name| name != ERASED && !is_placeholder(&account, name)))
}

/// Logs that the name cards showing an account's name may have changed. These include the cards of
/// keys with which the customer pays as a delegate from other accounts.
pub fn log_change(db: &dyn Database, account: CustomerId, now: u64) -> Result<(), StoreError> {
    let mut accounts = vec![account.0];
    let delegations = mandates::of_accounts(db, &[account])?.into_iter();
    accounts.extend(delegations.filter(|it| it.spender == account.0).map(|it| it.supervisor));
    let mut statements =
        vec![CHANGES.forgetting_before(&now.saturating_sub(CHANGE_SECONDS).to_be_bytes())];
    // A random number failure is tolerable: at worst, a second change within the same second goes
    // unnoticed.
    let suffix = getrandom::u64().unwrap_or_default().to_be_bytes();
    for account in accounts {
        let id = [&now.to_be_bytes()[..], &suffix, &account].concat();
        statements.push(CHANGES.adding(&id, None, &account)?);
    }
    db.change(&statements).map(drop)
}

/// Lists the name card changes logged at or after `since` (Unix seconds).
pub fn changes_since(db: &dyn Database, since: u64) -> Result<Vec<Change>, StoreError> {
    CHANGES.rest(db, &since.to_be_bytes())
}
