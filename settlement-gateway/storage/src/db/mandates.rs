//! Mandates: a supervisor's policy for a spender. In a delegation the spender pays from the
//! supervisor's account; a minor pays from their own.
//!
//! All rows here are projected from the journal, except for a policy's area, which is personal data.

pub use hundi_gateway_types::dto::mandates::Kind;

use super::collections::Collection;
use super::mandate_log::{Change, Entry, Spend};
use super::rows::SqlStatement;
use super::{Database, customer_details, erase, mandate_spending, payment_approvals};
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_types::base::id::MandateId;
use hundi_gateway_types::base::policy::{Area, Policy, Refusal};
use hundi_gateway_types::dto::mandates::{Party, Suspension, Via};
use hundi_journal::account::CustomerId;
use hundi_journal::hold::EscrowId;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

const MANDATES: Collection<Mandate> = Collection::of("mandate");
/// Mandate IDs, indexed by the account of either party.
const BY_ACCOUNT: Collection<MandateId> = Collection::of("mandate party");
/// The reference and delegation of each delegated payment, indexed by reference.
const DELEGATED: Collection<([u8; 16], MandateId)> = Collection::of("delegated payment");
/// Per mandate, the error code of the policy violation that blocks renewal of its offline limit.
pub const OFFLINE_STOPS: Collection<String> = Collection::of("mandate offline stop");
/// The area that each log entry has set, keyed by [`area_key`] and erased with the spender.
const AREAS: Collection<Area> = Collection::of("mandate area");
const CATEGORIES: Collection<u16> = Collection::of("merchant category");

/// The time allowed for accepting an invitation, in seconds.
pub const INVITATION_SECONDS: u64 = 7 * 86_400;

/// An arrangement in which one customer supervises another's spending. Stored in the journal: do
/// not change or reorder the fields.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Mandate {
    pub id: MandateId,
    pub kind: Kind,
    pub supervisor: [u8; 16],
    pub spender: [u8; 16],
    pub currency: String,
    pub policy: Policy,
    pub is_mandatory: bool,
    pub created_at: u64,
    pub accepted_at_micros: Option<u64>,
    pub suspension: Option<Suspension>,
    pub is_declined: bool,
    pub is_revoked: bool,
}

impl Mandate {
    /// Returns whether the mandate was accepted and has not ended.
    pub fn is_in_force(&self) -> bool {
        self.accepted_at_micros.is_some() && !self.has_ended()
    }

    pub fn is_active(&self) -> bool {
        self.is_in_force() && self.suspension.is_none()
    }

    pub fn has_ended(&self) -> bool {
        self.is_declined || self.is_revoked
    }

    /// Returns whether the mandate is in force, or its invitation can still be accepted.
    pub fn is_open(&self, now: u64) -> bool {
        self.is_in_force()
            || !self.has_ended() && now < self.created_at.saturating_add(INVITATION_SECONDS)
    }

    pub fn state(&self, now: u64) -> &'static str {
        match self {
            it if it.is_declined => "declined",
            it if it.is_revoked => "revoked",
            it if it.is_active() => "active",
            it if it.is_in_force() => "suspended",
            it if it.is_open(now) => "invited",
            _ => "expired",
        }
    }
}

/// Derives an ID from `parts`, of which the first names its purpose.
pub fn derive_id(parts: &[&[u8]]) -> [u8; 16] {
    let hash = blake3::derive_key("hundi 2026 mandate", &parts.concat());
    std::array::from_fn(|at| hash[at])
}

pub fn find(db: &dyn Database, id: &MandateId) -> Result<Option<Mandate>, StoreError> {
    MANDATES.get(db, &id.0)
}

/// Lists the mandates under which these accounts spend, even after their erasure. Reads all
/// mandates.
pub(crate) fn of_spenders(
    db: &dyn Database,
    accounts: &BTreeSet<CustomerId>,
) -> Result<Vec<MandateId>, StoreError> {
    let all = MANDATES.all(db)?.into_iter();
    Ok(all.filter(|it| accounts.contains(&CustomerId(it.spender))).map(|it| it.id).collect())
}

/// Removes the geographic area, which is personal data, from the spending policies that apply to
/// these accounts.
pub(super) fn erase_areas(db: &dyn Database, accounts: &[CustomerId]) -> Result<(), StoreError> {
    for old in of_accounts(db, accounts)? {
        if old.policy.area.is_some() && accounts.contains(&CustomerId(old.spender)) {
            let new =
                Mandate { policy: Policy { area: None, ..old.policy.clone() }, ..old.clone() };
            MANDATES.replace(db, &old.id.0, &old, &new)?;
        }
    }
    Ok(())
}

/// Stores the area that `entry` sets, if any, and returns the entry as the journal may have it.
pub fn withhold_area(
    db: &dyn Database,
    spender: [u8; 16],
    mut entry: Entry,
) -> Result<Entry, StoreError> {
    let key = area_key(&entry);
    let area = match &mut entry.change {
        Change::Invited(new) => new.policy.area.as_mut(),
        Change::Policy(new) => new.area.as_mut(),
        _ => None,
    };
    if let Some(area) = area {
        let given = std::mem::replace(area, Area::WITHHELD);
        db.change(&[AREAS.forgetting(&key), AREAS.adding(&key, Some(spender), &given)?])?;
    }
    Ok(entry)
}

fn area_key(entry: &Entry) -> Vec<u8> {
    [&entry.mandate.0[..], &entry.at_micros.to_be_bytes()].concat()
}

pub fn accepted_ids(db: &dyn Database) -> Result<Vec<MandateId>, StoreError> {
    Ok(MANDATES
        .all(db)?
        .iter()
        .filter(|it| it.accepted_at_micros.is_some())
        .map(|it| it.id)
        .collect())
}

/// Lists the mandates to which any of `accounts` is a party, in no particular order.
pub fn of_accounts(db: &dyn Database, accounts: &[CustomerId]) -> Result<Vec<Mandate>, StoreError> {
    let mut ids = Vec::new();
    for account in accounts {
        ids.extend(BY_ACCOUNT.about(db, &account.0)?.iter().map(|it| it.0));
    }
    ids.sort_unstable();
    ids.dedup();
    MANDATES.about_any(db, &ids)
}

/// Lists the accounts that have ever supervised an accepted mandate.
pub fn supervisors(db: &dyn Database) -> Result<BTreeSet<[u8; 16]>, StoreError> {
    let (mut found, mut page) = (BTreeSet::new(), MANDATES.after(db, &[])?);
    while let Some((last, _)) = page.last() {
        found.extend(
            page.iter().filter_map(|(_, it)| it.accepted_at_micros.and(Some(it.supervisor))),
        );
        page = MANDATES.after(db, last)?;
    }
    Ok(found)
}

/// Returns the active guardianship of the person who owns `account`. If a merge of customers left
/// several, prefers one set up by staff, and then the oldest.
pub fn guardianship(
    db: &dyn Database,
    account: &CustomerId,
) -> Result<Option<Mandate>, StoreError> {
    let own = person_accounts(db, account)?;
    let binds = |it: &Mandate| {
        it.kind == Kind::Minor && it.is_in_force() && own.contains(&CustomerId(it.spender))
    };
    let all = of_accounts(db, &own)?.into_iter().filter(binds);
    Ok(all.min_by_key(|it| (!it.is_mandatory, it.accepted_at_micros, it.id)))
}

/// Lists the accounts of the person who owns `account`. The result always includes `account`, even
/// if its name was lost.
pub fn person_accounts(
    db: &dyn Database,
    account: &CustomerId,
) -> Result<Vec<CustomerId>, StoreError> {
    let mut all = customer_details::accounts(db, account)?;
    if !all.contains(account) {
        all.push(*account);
    }
    Ok(all)
}

pub fn party(db: &dyn Database, account: [u8; 16]) -> Result<Party, StoreError> {
    let name = db.account(&CustomerId(account))?.map(|row| row.name).unwrap_or_default();
    Ok(Party { account: CustomerId(account).to_string(), name })
}

/// Returns the delegation under which a payment was made, if any.
pub fn delegation_of(
    db: &dyn Database,
    reference: &[u8; 16],
) -> Result<Option<Mandate>, StoreError> {
    DELEGATED.get(db, reference)?.map_or(Ok(None), |(_, id)| find(db, &id))
}

/// Returns the account owner and the delegate for each of these payments that a delegate made, by
/// payment reference.
pub fn via(
    db: &dyn Database,
    references: &[[u8; 16]],
) -> Result<BTreeMap<[u8; 16], Via>, StoreError> {
    let mut by_mandate = BTreeMap::<MandateId, Vec<[u8; 16]>>::new();
    for (reference, id) in DELEGATED.about_any(db, references)? {
        by_mandate.entry(id).or_default().push(reference);
    }
    let mut found = BTreeMap::new();
    for (id, references) in by_mandate {
        let Some(mandate) = find(db, &id)? else { continue };
        let via = Via {
            delegation: id.to_string(),
            owner_name: party(db, mandate.supervisor)?.name,
            delegate_name: party(db, mandate.spender)?.name,
        };
        found.extend(references.into_iter().map(|it| (it, via.clone())));
    }
    Ok(found)
}

/// Returns an account's merchant category code.
pub fn category(db: &dyn Database, account: &CustomerId) -> Result<Option<u16>, StoreError> {
    CATEGORIES.get(db, &account.0)
}

pub fn category_stmts(
    account: &CustomerId,
    mcc: Option<u16>,
) -> Result<Vec<SqlStatement>, StoreError> {
    let added = mcc.map(|mcc| CATEGORIES.adding(&account.0, Some(account.0), &mcc)).transpose()?;
    Ok([CATEGORIES.forgetting(&account.0)].into_iter().chain(added).collect())
}

/// Applies a log entry's change of state or policy, if it has one.
pub fn replay(mandate: &mut Mandate, entry: &Entry) {
    match &entry.change {
        Change::Invited(new) => mandate.clone_from(new),
        Change::Accepted => mandate.accepted_at_micros = Some(entry.at_micros),
        Change::Declined => mandate.is_declined = true,
        Change::Revoked => mandate.is_revoked = true,
        Change::Suspended(cause) => mandate.suspension = Some(*cause),
        Change::Resumed => mandate.suspension = None,
        Change::Policy(policy) => mandate.policy.clone_from(policy),
        _ => {}
    }
}

/// Builds the statements that log and apply a change. Applying it again has no effect.
pub fn apply_stmts(db: &dyn Database, entry: &Entry) -> Result<Vec<SqlStatement>, StoreError> {
    let (id, key, mut entry) = (entry.mandate, area_key(entry), entry.clone());
    let policy = match &mut entry.change {
        Change::Invited(new) => Some((new.spender, &mut new.policy)),
        Change::Policy(new) => find(db, &id)?.map(|it| (it.spender, &mut **new)),
        _ => None,
    };
    if let Some((spender, policy)) = policy {
        // The journals of 0.2.0 hold areas, which a replay must not bring back after an erasure.
        if erase::is_erased(db, &CustomerId(spender))? {
            policy.area = None;
        } else if policy.area == Some(Area::WITHHELD) {
            policy.area = AREAS.get(db, &key)?.or(policy.area);
        }
    }
    if let Change::Invited(new) = &entry.change {
        let index =
            |account: [u8; 16]| BY_ACCOUNT.adding(&[account, id.0].concat(), Some(account), &id);
        return Ok(vec![
            MANDATES.adding(&id.0, Some(id.0), new)?,
            index(new.supervisor)?,
            index(new.spender)?,
            entry.insert_stmt(new)?,
        ]);
    }
    let Some(before) = find(db, &id)? else { return Ok(Vec::new()) };
    let (mut mandate, mut statements) = (before.clone(), vec![entry.insert_stmt(&before)?]);
    match &entry.change {
        // If an acceptance races with a decline, the first in the journal wins.
        Change::Accepted | Change::Declined
            if before.is_declined || before.accepted_at_micros.is_some() =>
        {
            return Ok(Vec::new());
        }
        Change::Policy(_) => statements.push(OFFLINE_STOPS.forgetting(&id.0)),
        // Block offline renewals after a policy violation, except for paying while suspended, which
        // an offline phone cannot know about.
        Change::Violated(_, code) if code != Refusal::Suspended.code().as_str() => {
            statements.push(OFFLINE_STOPS.adding(&id.0, None, code)?)
        }
        Change::Paid(spend) => {
            statements.push(mandate_spending::insert_stmt(&id, entry.at(), spend)?);
            if let Some(approval) = spend.approval {
                statements.push(payment_approvals::PAYMENTS.adding(
                    &approval.0,
                    None,
                    &spend.reference,
                )?);
            }
            if mandate.kind == Kind::Delegation {
                // Also index the escrow release's reference, under which a payment held for review
                // reaches its payee.
                for it in [spend.reference, EscrowId::new(&spend.reference, 0).sum()] {
                    statements.push(DELEGATED.adding(&it, Some(it), &(it, id))?);
                }
            }
        }
        Change::Decided(Spend { reference: approval, .. }, decision) => {
            statements.push(payment_approvals::DECISIONS.adding(approval, None, decision)?);
        }
        _ => {}
    }
    replay(&mut mandate, &entry);
    if mandate != before {
        statements
            .extend([MANDATES.forgetting(&id.0), MANDATES.adding(&id.0, Some(id.0), &mandate)?]);
    }
    Ok(statements)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::db::sqlite::Sqlite;

    #[test]
    fn area_stays_out_of_the_journal_and_is_withheld_if_the_database_is_lost() {
        let dir = tempfile::tempdir().unwrap();
        let [kept, lost] = ["kept", "lost"].map(|it| Sqlite::open(&dir.path().join(it)).unwrap());
        let (id, area) =
            (MandateId([1; 16]), Area { latitude: 1297, longitude: 7759, radius_km: 5 });
        let invited = |area| {
            let mandate = Mandate {
                id,
                kind: Kind::Minor,
                supervisor: [2; 16],
                spender: [3; 16],
                currency: "INR".to_owned(),
                policy: Policy { area: Some(area), ..Policy::default() },
                is_mandatory: false,
                created_at: 0,
                accepted_at_micros: None,
                suspension: None,
                is_declined: false,
                is_revoked: false,
            };
            Entry { mandate: id, at_micros: 1, change: Change::Invited(Box::new(mandate)) }
        };
        let entry = withhold_area(&kept, [3; 16], invited(area)).unwrap();
        assert_eq!(entry, invited(Area::WITHHELD));
        for (db, expected) in [(&kept, area), (&lost, Area::WITHHELD)] {
            let db: &dyn Database = db;
            db.change(&apply_stmts(db, &entry).unwrap()).unwrap();
            assert_eq!(find(db, &id).unwrap().unwrap().policy.area, Some(expected));
        }
    }
}
