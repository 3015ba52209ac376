//! Finds shop terminals whose enrolment grants are unavailable to a rebuild. Grants from earlier
//! releases contain a name, so mesh nodes reject them and erasure deletes them, but payments to
//! these terminals must still reach the merchant's account.

use super::Target;
use hundi_gateway_storage::db::orders::offline::Terminal;
use hundi_gateway_storage::journal::{AccountRow, StoreError};
use hundi_gateway_types::base::terminal_key::signing_key;
use hundi_journal::account::CustomerId;
use hundi_journal::record::Record;
use hundi_ledger::id::{PublicKey, SealingKey};
use hundi_ledger::money::Currency;
use hundi_ledger::record::item::Item;
use std::collections::BTreeMap;

/// A terminal's account and currency, and its keys.
type Enrolment = ((CustomerId, Currency), (PublicKey, SealingKey));

/// Lists the shop terminals that the recovery log mentions but whose enrolment grant is missing
/// from `items`. `rows` are the accounts that the rebuild adds to the customer database.
pub(super) fn without_grant(
    target: &Target,
    items: &[Vec<u8>],
    replayed: &[Record],
    rows: &[(CustomerId, AccountRow)],
) -> Result<Vec<Enrolment>, StoreError> {
    let terminals = replayed.iter().filter_map(Record::fact).filter_map(Terminal::from_fact);
    let mut terminals: BTreeMap<PublicKey, Terminal> =
        terminals.map(|it| (signing_key(&SealingKey(it.sealing)), it)).collect();
    if terminals.is_empty() {
        return Ok(Vec::new());
    }
    let network = target.network.id();
    for item in items {
        if let Ok(Item::Grant(grant)) = Item::decode(&network, item)
            && !grant.is_card()
        {
            terminals.remove(&grant.author.key);
        }
    }
    let currencies: BTreeMap<_, _> = rows.iter().map(|(id, row)| (*id, row.currency)).collect();
    let mut found = Vec::new();
    for (key, terminal) in terminals {
        let account = CustomerId(terminal.account);
        let stored = target.db.account(&account)?.map(|row| row.currency);
        if let Some(currency) = currencies.get(&account).copied().or(stored) {
            found.push(((account, currency), (key, SealingKey(terminal.sealing))));
        }
    }
    Ok(found)
}
