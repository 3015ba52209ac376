//! Name cards: the signed card of each device, the name that it should carry, and a short log of
//! changes that tells gateways which connected devices to recheck.

use super::collections::Collection;
use super::delegate_keys::KEYS;
use super::erase::ERASED;
use super::{Database, mandates};
use crate::base::display_name::{is_placeholder, truncate_name, via_name};
use crate::storage::journal::StoreError;
use data_encoding::BASE64;
use hundi_journal::account::CustomerId;
use hundi_ledger::codec::Text;
use hundi_ledger::id::{NetworkId, PublicKey};
use hundi_ledger::limits::NAME_BYTES_MAX;
use hundi_ledger::record::Signed;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::item::Item;
use serde::{Deserialize, Serialize};

/// Keyed by device and indexed by its account, so that erasure deletes them.
const CARDS: Collection<StoredCard> = Collection::of("name card");
/// Accounts whose devices may need a new card. Keyed by the time and a random suffix.
const CHANGES: Collection<[u8; 16]> = Collection::of("name card change");
/// How long a change stays in the log. Gateways read it every few seconds.
const CHANGE_SECONDS: u64 = 600;

/// An entry of the change log: its id, and the account.
pub(crate) type Change = (Vec<u8>, [u8; 16]);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct StoredCard {
    /// The encoded item, in base64.
    item: String,
}

/// Returns a device's stored card. A damaged one counts as missing, and is signed again.
pub(crate) fn find(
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

/// Stores a card in place of its predecessor.
pub(crate) fn save(
    db: &dyn Database,
    account: CustomerId,
    card: &Signed<Grant>,
) -> Result<(), StoreError> {
    let id = &card.author.key.0;
    let stored = StoredCard { item: BASE64.encode(&Item::Grant(card.clone()).encode()) };
    db.change(&[CARDS.forgetting(id), CARDS.adding(id, Some(account.0), &stored)?]).map(drop)
}

pub(crate) fn delete(db: &dyn Database, device: &PublicKey) -> Result<(), StoreError> {
    CARDS.forget(db, &device.0)
}

/// Returns the name for a device of `account`: the account's, or "Asha via Ravi" for a delegate
/// key. Returns `None` if a name is erased or lost. `is_delegate` is whether the key has the
/// delegate mark.
pub(crate) fn name(
    db: &dyn Database,
    account: CustomerId,
    device: &PublicKey,
    is_delegate: bool,
) -> Result<Option<Text<NAME_BYTES_MAX>>, StoreError> {
    let Some(owner) = real_name(db, account)? else { return Ok(None) };
    let Some(key) = KEYS.get(db, &device.0)? else {
        return Ok((!is_delegate).then(|| truncate_name(&owner)));
    };
    let Some(mandate) = mandates::find(db, &key.mandate)? else { return Ok(None) };
    Ok(real_name(db, CustomerId(mandate.spender))?.map(|delegate| via_name(&owner, &delegate)))
}

fn real_name(db: &dyn Database, account: CustomerId) -> Result<Option<String>, StoreError> {
    let name = db.account(&account)?.map(|row| row.name);
    Ok(name.filter(|name| name != ERASED && !is_placeholder(&account, name)))
}

/// Logs that the cards that show an account's name may have changed. These include the cards of its
/// delegate keys, which belong to other accounts.
pub(crate) fn log_change(
    db: &dyn Database,
    account: CustomerId,
    now: u64,
) -> Result<(), StoreError> {
    let mut accounts = vec![account.0];
    let delegations = mandates::of_accounts(db, &[account])?.into_iter();
    accounts.extend(delegations.filter(|it| it.spender == account.0).map(|it| it.supervisor));
    let mut statements =
        vec![CHANGES.forgetting_before(&now.saturating_sub(CHANGE_SECONDS).to_be_bytes())];
    // Without randomness, only a second change within the same second would go unnoticed.
    let suffix = getrandom::u64().unwrap_or_default().to_be_bytes();
    for account in accounts {
        let id = [&now.to_be_bytes()[..], &suffix, &account].concat();
        statements.push(CHANGES.adding(&id, None, &account)?);
    }
    db.change(&statements).map(drop)
}

/// Lists the changes logged at or after `since` (Unix seconds).
pub(crate) fn changes_since(db: &dyn Database, since: u64) -> Result<Vec<Change>, StoreError> {
    CHANGES.rest(db, &since.to_be_bytes())
}
