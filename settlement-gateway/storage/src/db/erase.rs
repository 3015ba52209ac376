//! Erasure of a customer's personal data. The journal keeps its ids and amounts, and the audit log
//! still shows which member of staff did what.

mod audit_log;

use super::collections::{self, Collection};
use super::delegate_keys::KEYS;
use super::rails::PLUGIN_LOG;
use super::rows::{SqlStatement, Value, select_all};
use super::{
    Database, cards, complaints, customer_details, devices, holders, invitations, logins, mandates,
    notes, orders, payments,
};
use crate::journal::{AccountRow, StoreError};
use hundi_gateway_types::base::house::House;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::EscrowId;
use hundi_ledger::codec;
use hundi_ledger::id::PublicKey;
use std::collections::BTreeSet;

/// The name that replaces an erased customer's.
pub(super) const ERASED: &str = "Erased customer";

const BY_ACCOUNT: [&str; 3] = [
    "DELETE FROM contact WHERE customer = $1",
    "DELETE FROM checked_shop WHERE customer = $1",
    "UPDATE money_request SET memo = '' WHERE payee = $1 OR payer = $1",
];
const INVITATION: &str = "UPDATE invitation SET name = $1 WHERE id = $2";
/// How long staff see whom an unused invitation was for, in seconds from its expiry or withdrawal.
const INVITEE_SECONDS: u64 = 90 * 86_400;

/// An account to erase, with its devices and payment references from the journal.
#[derive(Debug)]
pub struct ErasureTarget {
    pub account: CustomerId,
    pub devices: Vec<PublicKey>,
    /// Keys with which the customer pays from other accounts. See [`delegate_keys`].
    pub delegate_keys: Vec<PublicKey>,
    /// References of the account's operations, which may have memos.
    pub references: Vec<[u8; 16]>,
}

/// Accounts whose erasure is recorded in the journal but not yet complete in this database.
pub const DUE: Collection<[u8; 16]> = Collection::of("erasure due");

/// Erased accounts whose deleted rows have left a database server's files. An erasure that is repeated,
/// as after a restore, deletes the mark with the account's other records.
const PURGED: Collection<bool> = Collection::of("erasure purged");
/// Selects the accounts with the encoded name `$1` that are in neither of the two collections above.
/// The name is followed by a currency of three bytes.
const UNPURGED: &str = "SELECT customer FROM account WHERE substr(shown, 1, length(shown) - 3) = $1 \
     AND NOT EXISTS (SELECT 1 FROM drawer WHERE kind IN ('erasure due', 'erasure purged') AND id = customer)";

/// Lists the completed erasures that no purge has covered, whichever release made them.
pub(crate) fn unpurged(db: &dyn Database) -> Result<Vec<CustomerId>, StoreError> {
    let name = Value::Bytes(codec::encode(&ERASED.to_owned()));
    super::if_migrated(select_all(db, &(UNPURGED, vec![name]), |mut row| {
        row.bytes().map(CustomerId)
    }))
}

pub(crate) fn mark_purged(db: &dyn Database, accounts: &[CustomerId]) -> Result<(), StoreError> {
    accounts.chunks(super::BATCH_SIZE).try_for_each(|part| {
        let marks = part.iter().map(|it| PURGED.adding(&it.0, Some(it.0), &true));
        db.change(&marks.collect::<Result<Vec<_>, _>>()?).map(drop)
    })
}

pub fn is_erased(db: &dyn Database, account: &CustomerId) -> Result<bool, StoreError> {
    Ok(db.account(account)?.is_some_and(|row| row.name == ERASED))
}

/// Lists the erased accounts. Reads all accounts.
pub fn all_erased(db: &dyn Database) -> Result<BTreeSet<CustomerId>, StoreError> {
    Ok(db.accounts()?.into_iter().filter(|(_, row)| row.name == ERASED).map(|it| it.0).collect())
}

/// Lists the device keys with which these customers pay as delegates. Such a key belongs to another
/// account, but its display name includes the delegate's name.
pub fn delegate_keys(
    db: &dyn Database,
    accounts: &BTreeSet<CustomerId>,
) -> Result<Vec<PublicKey>, StoreError> {
    let mandates = Vec::from_iter(mandates::of_spenders(db, accounts)?.iter().map(|it| it.0));
    let keys = KEYS.about_any(db, &mandates)?;
    Ok(keys.into_iter().map(|it| PublicKey(it.key)).collect())
}

/// Builds the statement that queues an account for erasure, unless it is already erased.
pub fn schedule_stmt(
    db: &dyn Database,
    account: &CustomerId,
) -> Result<Option<SqlStatement>, StoreError> {
    (!is_erased(db, account)?).then(|| DUE.adding(&account.0, None, &account.0)).transpose()
}

/// Erases the personal data of these accounts' owner. The account name, whose replacement marks an
/// account as erased, is overwritten last, so an interrupted erasure is run again.
pub fn erase(db: &dyn Database, all: &[ErasureTarget], now: u64) -> Result<(), StoreError> {
    let accounts: Vec<_> = all.iter().map(|it| it.account).collect();
    let persons = accounts.iter().map(|it| customer_details::person(db, it));
    let persons = persons.collect::<Result<Vec<_>, _>>()?;
    let identity = audit_log::redact(db, &accounts)?;
    // Redact other customers' declined payments too: their error messages may quote this customer's
    // name, as payee or guardian.
    complaints::edit_refusals(db, |refusal| {
        identity.redact(&mut refusal.detail);
        if identity.includes(&refusal.to) {
            refusal.to.clear();
        }
    })?;
    super::external::cases::redact_unowned(db, |text| identity.redact(text))?;
    for target in all {
        erase_metadata(db, target)?;
        complaints::keep_dates(db, &target.account, now)?;
        super::consents::erase(db, target.account)?;
    }
    mandates::erase_areas(db, &accounts)?;
    persons.iter().try_for_each(|person| collections::erase(db, person))?;
    for ErasureTarget { account, devices, delegate_keys, .. } in all {
        if let Some(holder) = holders::holder_of(db, account)? {
            logins::revoke_all(db, &holder.key(), now)?;
            holders::revoke_login(db, &holder.id)?;
        }
        logins::revoke_all(db, &format!("account:{account}"), now)?;
        collections::erase(db, &account.0)?;
        let row = db.account(account)?.map(|row| AccountRow { name: ERASED.to_owned(), ..row });
        db.name(&Vec::from_iter(row.map(|row| (*account, row))))?;
        // Delete the signed name cards last: until the name is overwritten, another gateway could
        // sign a new one.
        devices.iter().chain(delegate_keys).try_for_each(|key| cards::delete(db, key))?;
        DUE.forget(db, &account.0)?;
    }
    Ok(())
}

/// Erases the names of invitees who never joined, whom [`erase`] cannot reach because they have no
/// account. Returns whether there were any.
pub fn erase_invitees(db: &dyn Database, now: u64) -> Result<bool, StoreError> {
    let unused = invitations::unused(db, now.saturating_sub(INVITEE_SECONDS), audit_log::REDACTED)?;
    if unused.is_empty() {
        return Ok(false);
    }
    // The invitations come last, so that an interrupted run is repeated.
    audit_log::redact_invitees(db, &unused)?;
    for it in unused {
        db.change(&[(INVITATION, vec![audit_log::REDACTED.into(), it.id.0.into()])])?;
    }
    Ok(true)
}

/// Erases an account's invitation names, device labels, memos, contacts, shop verification and
/// the answers of its orders' payers.
fn erase_metadata(db: &dyn Database, target: &ErasureTarget) -> Result<(), StoreError> {
    let ErasureTarget { account, devices, references, .. } = target;
    for invitation in db.invitations()?.iter().filter(|it| it.customer() == *account) {
        db.change(&[(INVITATION, vec![ERASED.into(), invitation.id.0.into()])])?;
    }
    for device in devices {
        notes::set_label(db, device, "")?;
        devices::set_label(db, device, "")?;
    }
    // Memos are keyed by payer and reference. A payment held in escrow is finally paid by the
    // escrow account, so also delete the memo under that account's key.
    let released = |escrow: EscrowId| payments::memo_key(&escrow.account(), &escrow.sum());
    let mut memos = vec![notes::original_name_key(account)];
    // The memo of a deposit from another bank is stored under the key of the bank's transit
    // account.
    let transit = db.account(account)?.map(|row| House::Transit.account(row.currency));
    for it in references {
        memos.extend([*it, payments::memo_key(account, it), released(EscrowId::new(it, 0))]);
        memos.extend(transit.map(|transit| payments::memo_key(&transit, it)));
    }
    // Also delete the payers' memos of payments to this customer, which copy the text of the
    // customer's order or payment request.
    let requests = payments::requests(db, account, i64::MAX as u64)?.into_iter();
    let requested = requests.filter(|it| it.payee == *account).map(|it| (it.payer, it.id));
    let sales = orders::online_payments(db, account)?;
    for (payer, it) in requested.chain(sales.iter().copied()) {
        memos.extend([payments::memo_key(&payer, &it), released(EscrowId::new(&it, 0))]);
    }
    let statements: Vec<_> = (memos.into_iter().map(|it| (payments::DELETE_MEMO, vec![it.into()])))
        .chain(references.iter().map(|it| PLUGIN_LOG.forgetting_about(it)))
        .chain(sales.iter().map(|(_, it)| orders::payers::INPUTS.forgetting(it)))
        .chain(BY_ACCOUNT.map(|it| (it, vec![account.0.into()])))
        .collect();
    statements.chunks(super::BATCH_SIZE).try_for_each(|part| db.change(part).map(drop))
}
