//! The customer database: names, enrolment invitations, devices, contacts and other data kept
//! outside the journal (the append-only ledger). Personal data lives here so that it can be erased;
//! the journal contains none and stays valid without it.
//!
//! The backend is either a SQLite file in the gateway's directory or tables in the journal's
//! PostgreSQL database. Both pass one test suite ([`conformance`]).

pub mod agents;
pub mod aliases;
pub mod cards;
pub mod cash_debts;
pub mod change_requests;
pub mod collections;
pub mod compat;
pub mod complaints;
#[cfg(any(test, feature = "conformance"))]
pub mod conformance;
pub mod consents;
pub mod copying;
pub mod core_links;
pub mod created;
pub mod customer_details;
pub mod damaged;
pub mod deadlines;
pub mod delegate_keys;
pub mod devices;
pub mod erase;
pub mod external;
pub mod family_notices;
pub mod feed;
pub mod group_board;
pub mod guardians;
pub mod holders;
pub mod holds;
pub mod integrations;
pub mod integrity;
pub mod invitations;
pub mod issued;
pub mod kill_switches;
pub mod limit_decisions;
pub mod limit_defaults;
pub mod login_attempts;
pub mod logins;
pub mod mandate_log;
pub mod mandate_spending;
pub mod mandates;
pub mod member_imports;
pub mod member_numbers;
pub(crate) mod migrations;
pub mod notes;
pub mod offline_consents;
pub mod orders;
pub mod passkeys;
pub mod payment_approvals;
pub mod payment_links;
pub mod payments;
pub mod projection;
pub mod push;
pub mod rails;
pub mod recoveries;
pub mod recovery_codes;
pub mod remittances;
pub mod revocations;
pub mod risk;
pub mod rows;
pub mod sale_refunds;
pub mod sales;
pub mod secret;
pub mod slips;
pub(crate) mod sql;
pub mod sqlite;
pub mod staff;
pub mod statement_labels;
pub mod sweep_rules;
pub mod text_alerts;
pub mod tills;
pub mod villages;
pub mod vouchers;

use crate::journal::{AccountRow, JournalStore, StoreError};
pub use copying::copy;
pub use copying::copy_all;
use hundi_api::phone_wallet::Contact;
use hundi_journal::account::CustomerId;
use hundi_ledger::codec;
use hundi_ledger::id::PublicKey;
use hundi_ledger::money::Currency;
pub use invitations::{Guest, INVITATION_SECONDS, Invitation, InvitationId};
use rows::{Columns, Rows, Value, select_all, select_one};
use std::fmt::Debug;

/// Maximum number of statements per transaction in bulk writes.
const BATCH_SIZE: usize = 1_000;

/// The customer database. A backend implements [`Rows`] and inherits these methods. Every call
/// blocks.
pub trait Database: Rows + Debug + Send + Sync {
    /// Stores a new single-use invitation to enrol a device.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn invite(&self, invitation: &Invitation) -> Result<(), StoreError> {
        self.change(&[(sql::INVITE, invitation.row())]).map(drop)
    }

    /// Redeems an enrolment invitation for a device, unless it is already redeemed or has expired.
    /// Returns the stored invitation, which names another device if that one was first.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn claim(&self, id: &InvitationId, guest: &Guest) -> Result<Option<Invitation>, StoreError> {
        let Guest { author, sealing, digits, joined } = guest.clone();
        let row =
            vec![author.0.into(), sealing.0.into(), digits.into(), joined.into(), id.0.into()];
        self.change(&[(sql::CLAIM, row)])?;
        select_one(self, &(sql::READ_INVITATION, vec![id.0.into()]), Invitation::read)
    }

    /// Withdraws an unclaimed invitation by setting its expiry time to `at`.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn withdraw(&self, id: &InvitationId, at: u64) -> Result<(), StoreError> {
        self.change(&[(sql::WITHDRAW, vec![at.into(), id.0.into()])]).map(drop)
    }

    /// Records that staff have checked the verification code of the device that claimed the
    /// invitation. Repeated calls keep the first time.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn confirm(&self, id: &InvitationId, at: u64) -> Result<(), StoreError> {
        self.change(&[(sql::CONFIRM, vec![at.into(), id.0.into()])]).map(drop)
    }

    /// Lists all invitations, latest expiry first.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn invitations(&self) -> Result<Vec<Invitation>, StoreError> {
        select_all(self, &(sql::INVITATIONS, Vec::new()), Invitation::read)
    }

    /// Inserts or replaces the names and currencies of accounts.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn name(&self, accounts: &[(CustomerId, AccountRow)]) -> Result<(), StoreError> {
        let name = |(customer, row): &(CustomerId, AccountRow)| {
            (sql::UPSERT_ACCOUNT, vec![customer.0.into(), Value::Bytes(codec::encode(row))])
        };
        let named: Vec<_> = accounts.iter().map(name).collect();
        named.chunks(BATCH_SIZE).try_for_each(|named| self.change(named).map(drop))
    }

    /// Returns the name and currency of an account.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn account(&self, customer: &CustomerId) -> Result<Option<AccountRow>, StoreError> {
        select_one(self, &(sql::READ_ACCOUNT, vec![customer.0.into()]), |mut row| {
            AccountRow::read(&row.blob()?)
        })
    }

    /// Lists the names and currencies of all accounts.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn accounts(&self) -> Result<Vec<(CustomerId, AccountRow)>, StoreError> {
        let read =
            |mut row: Columns| Some((CustomerId(row.bytes()?), AccountRow::read(&row.blob()?)?));
        select_all(self, &(sql::ACCOUNTS, Vec::new()), read)
    }

    /// Stores a device's metadata, unless the device already has a row.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn note_device(&self, author: &PublicKey, device: &Device) -> Result<(), StoreError> {
        let row = vec![author.0.into(), device.kind.as_str().into(), device.joined.into()];
        self.change(&[(sql::INSERT_DEVICE, row)]).map(drop)
    }

    /// Returns a device's metadata, if any is stored.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn device(&self, author: &PublicKey) -> Result<Option<Device>, StoreError> {
        select_one(self, &(sql::READ_DEVICE, vec![author.0.into()]), |mut row| {
            Some(Device { kind: row.text()?, joined: row.number()? })
        })
    }

    /// Saves a payee in a customer's contacts, replacing any with the same device id (`author`). An
    /// empty name deletes the contact.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn change_contact(&self, customer: &CustomerId, contact: &Contact) -> Result<(), StoreError> {
        let Contact { author, name, link } = contact.clone();
        let change = match name.is_empty() {
            true => (sql::DELETE_CONTACT, vec![customer.0.into(), author.into()]),
            false => (
                sql::UPSERT_CONTACT,
                vec![customer.0.into(), author.into(), name.into(), link.into()],
            ),
        };
        self.change(&[change]).map(drop)
    }

    /// Lists a customer's contacts, sorted by name.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn contacts(&self, customer: &CustomerId) -> Result<Vec<Contact>, StoreError> {
        let read = |mut row: Columns| {
            Some(Contact { author: row.text()?, name: row.text()?, link: row.text()? })
        };
        select_all(self, &(sql::CONTACTS, vec![customer.0.into()]), read)
    }

    /// Removes deleted rows from the backend's files, after a customer's erasure. Returns false if
    /// the call must be retried. A backend that cannot do this quickly implements
    /// [`Database::purge_erased`] instead.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn purge_deleted(&self) -> Result<bool, StoreError> {
        Ok(true)
    }

    /// Rewrites the backend's files if a customer has been erased since the last rewrite. This can
    /// take long, but holds up no other call. It gives up once `is_wanted` returns false.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn purge_erased(&self, _is_wanted: &dyn Fn() -> bool) -> Result<(), StoreError> {
        Ok(())
    }

    /// Returns a read-only view, if the backend answers many queries faster through one.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn read_view(&self) -> Result<Option<Box<dyn Database>>, StoreError> {
        Ok(None)
    }

    /// Returns the outbox of the mirror, if there is one.
    fn outbox(&self) -> Option<crate::mirror::outbox::Outbox> {
        None
    }

    /// Returns the list in which reads note the rows that they cannot decode.
    fn damaged_rows(&self) -> Option<&damaged::DamagedRows> {
        None
    }
}

/// Returns the alphabetically first and last currency of all accounts, or an empty list if there
/// are no accounts.
pub fn currency_bounds(db: &dyn Database) -> Result<Vec<Currency>, StoreError> {
    // Both bounds are `NULL` in a bank without accounts.
    let read = |mut row: Columns| match row.blob() {
        Some(shown) => Some(Some(AccountRow::read(&shown)?.currency)),
        None => Some(None),
    };
    Ok(select_all(db, &(sql::CURRENCY_BOUNDS, Vec::new()), read)?.into_iter().flatten().collect())
}

/// Reads the PostgreSQL server's clock, in Unix seconds. Returns `None` for the embedded stores.
pub fn server_time(
    journal: &dyn JournalStore,
    db: &dyn Database,
) -> Result<Option<u64>, StoreError> {
    if !journal.is_shared() {
        return Ok(None);
    }
    let now = "SELECT CAST(extract(epoch FROM clock_timestamp()) AS BIGINT)";
    select_one(db, &(now, Vec::new()), |mut row| row.number())
}

/// Turns a missing-table error into the default value. Until the operator has run `migrate`, such
/// reads return nothing and such writes are skipped, without failing the calling operation.
pub fn if_migrated<T: Default>(result: Result<T, StoreError>) -> Result<T, StoreError> {
    match result {
        Err(StoreError::NoTables { .. }) => Ok(T::default()),
        result => result,
    }
}

/// Metadata that helps a customer recognise a device.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Device {
    /// `android`, `iphone`, `computer`, or empty if unknown.
    pub kind: String,
    /// Enrolment time, in Unix seconds.
    pub joined: u64,
}
