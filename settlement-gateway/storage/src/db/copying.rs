//! Database copying: reads one snapshot page by page, with one query per table.

use super::rows::{Columns, SqlStatement, Value, invalid_row};
use super::sql::{self, ROW_TABLES};
use super::{Database, Guest, Invitation, limit_defaults};
use crate::journal::StoreError;
use hundi_ledger::id::PublicKey;
use std::collections::BTreeSet;

const CONTACTS: &str = "SELECT customer, author, name, link FROM contact";
const DEVICES: &str = "SELECT author, kind, joined FROM device";
const INVITATIONS: &str = "SELECT id, name, currency, limit_minor, fund_minor, shows_name, \
     expires, account, author, sealing, digits, joined, confirmed FROM invitation";
const ADD_UNUSED: &str = "INSERT INTO invitation (id, name, currency, limit_minor, fund_minor, shows_name, expires, account) \
     VALUES ($1, $2, $3, $4, $5, $6, $7, $8) ON CONFLICT (id) DO NOTHING";
const ADD_USED: &str = "INSERT INTO invitation (id, name, currency, limit_minor, fund_minor, shows_name, expires, account, \
     author, sealing, digits, joined, confirmed) \
     VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, nullif(CAST($13 AS BIGINT), -1)) ON CONFLICT (id) DO NOTHING";

/// Copies a database, limiting the `device` table to `devices`. Account names and contacts in the
/// target are overwritten; its other rows are preserved.
///
/// # Errors
/// See [`StoreError`].
pub fn copy(
    from: &dyn Database,
    to: &dyn Database,
    devices: impl IntoIterator<Item = PublicKey>,
) -> Result<(), StoreError> {
    let devices: BTreeSet<[u8; 32]> = devices.into_iter().map(|it| it.0).collect();
    copy_with(from, to, |device| devices.contains(device))?;
    limit_defaults::carry(from, to)
}

/// Like [`copy`], with all devices.
pub fn copy_all(from: &dyn Database, to: &dyn Database) -> Result<(), StoreError> {
    copy_with(from, to, |_| true)
}

fn copy_with(
    from: &dyn Database,
    to: &dyn Database,
    keeps_device: impl Fn(&[u8; 32]) -> bool,
) -> Result<(), StoreError> {
    let mut plain = vec![(sql::ACCOUNTS, sql::UPSERT_ACCOUNT), (CONTACTS, sql::UPSERT_CONTACT)];
    plain.extend(ROW_TABLES.iter().map(|table| (table.select_all, table.insert)));
    let queries: Vec<_> = plain.iter().map(|(all, _)| *all).chain([DEVICES, INVITATIONS]).collect();
    let device = |mut row: Columns| {
        let author = row.bytes()?;
        let values = vec![author.into(), row.text()?.into(), row.number()?.into()];
        Some(keeps_device(&author).then_some((sql::INSERT_DEVICE, values)))
    };
    from.scan(&queries, &mut |at, page| {
        let mut inserts = Vec::new();
        let invalid = || invalid_row(queries[at]);
        for row in page {
            match queries[at] {
                DEVICES => inserts.extend(device(row).ok_or_else(invalid)?),
                INVITATIONS => inserts.push(invitation(Invitation::read(row).ok_or_else(invalid)?)),
                _ => inserts.push((plain[at].1, row.into())),
            }
        }
        to.change(&inserts).map(drop)
    })
}

fn invitation(invitation: Invitation) -> SqlStatement {
    let mut row = invitation.row();
    let Some(Guest { author, sealing, digits, joined }) = invitation.guest else {
        return (ADD_UNUSED, row);
    };
    let confirmed = invitation.confirmed.map_or(Value::Number(-1), Value::from);
    row.extend([author.0.into(), sealing.0.into(), digits.into(), joined.into(), confirmed]);
    (ADD_USED, row)
}
