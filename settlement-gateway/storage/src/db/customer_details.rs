//! Customer details, e-mail ownership, customer merges and account pauses.
//!
//! Details belong to a person, identified by the id of their first account. Accounts belong to one
//! person if they share a login or were merged.

use super::collections::Collection;
use super::holders::{self, Holder};
use super::rows::SqlStatement;
use super::{Database, if_migrated};
use crate::journal::StoreError;
use hundi_gateway_types::dto::customer_details::{Details, OwnChange, Pause};
use hundi_journal::account::CustomerId;
use std::collections::{BTreeMap, BTreeSet};

/// A person's id, which equals the id of their first account.
pub type Person = [u8; 16];

pub(super) const DETAILS: Collection<Details> = Collection::of("details");
/// Maps each e-mail address to its owner.
const EMAILS: Collection<Person> = Collection::of("email");
/// The owner of each account after duplicate customer records were merged: (account, owner), keyed
/// by account.
const MERGED: Collection<([u8; 16], Person)> = Collection::of("merged");
/// History of the changes that customers made to their own details, keyed by person.
const OWN_CHANGES: Collection<Vec<OwnChange>> = Collection::of("own changes");
/// Maximum number of self-service changes retained per person.
const OWN_CHANGES_MAX: usize = 20;
/// Pauses of outgoing payments, keyed by account.
const PAUSED: Collection<Pause> = Collection::of("pause");

/// Returns the person who owns an account.
pub fn person(db: &dyn Database, account: &CustomerId) -> Result<Person, StoreError> {
    if let Some((_, person)) = MERGED.get(db, &account.0)? {
        return Ok(person);
    }
    Ok(if_migrated(holders::holder_of(db, account))?.map_or(account.0, |holder| holder.id))
}

/// Lists all accounts of the person who owns `account`.
pub fn accounts(db: &dyn Database, account: &CustomerId) -> Result<Vec<CustomerId>, StoreError> {
    accounts_of_person(db, &person(db, account)?)
}

fn accounts_of_person(db: &dyn Database, of: &Person) -> Result<Vec<CustomerId>, StoreError> {
    let merged = MERGED.about(db, of)?.into_iter();
    let mut all: BTreeSet<CustomerId> = merged.map(|(account, _)| CustomerId(account)).collect();
    for account in if_migrated(holders::accounts_of(db, of))?.into_iter().chain([CustomerId(*of)]) {
        if person(db, &account)? == *of && db.account(&account)?.is_some() {
            all.insert(account);
        }
    }
    Ok(all.into_iter().collect())
}

/// Finds the login of an account's owner, which may be linked to any of the owner's accounts.
pub fn login(db: &dyn Database, account: &CustomerId) -> Result<Option<Holder>, StoreError> {
    login_among(db, account, &accounts(db, account)?)
}

/// Like [`login`], given the owner's [`accounts`].
pub fn login_among(
    db: &dyn Database,
    account: &CustomerId,
    own: &[CustomerId],
) -> Result<Option<Holder>, StoreError> {
    let all = [account].into_iter().chain(own.iter().filter(|it| *it != account));
    all.filter_map(|it| if_migrated(holders::holder_of(db, it)).transpose()).next().transpose()
}

/// Returns the details of an account's owner. The login's phone number, if any, overrides the one
/// in the details.
pub fn for_account(db: &dyn Database, account: &CustomerId) -> Result<Details, StoreError> {
    let details = DETAILS.get(db, &person(db, account)?)?.unwrap_or_default();
    let phone = login(db, account)?.map(|it| it.phone.as_str().to_owned());
    Ok(Details { phone: phone.filter(|it| !it.is_empty()).unwrap_or(details.phone), ..details })
}

/// Builds the statements that store a new person's details and e-mail address.
pub(super) fn insert_stmts(
    person: Person,
    details: &Details,
) -> Result<[SqlStatement; 2], StoreError> {
    Ok([
        DETAILS.adding(&person, Some(person), details)?,
        EMAILS.adding(details.email.as_bytes(), Some(person), &person)?,
    ])
}

/// Updates a person's details and releases any e-mail address that they no longer use.
pub fn change(
    db: &dyn Database,
    person: &Person,
    change: impl Fn(&Details) -> Details,
) -> Result<(), StoreError> {
    let Details { email, .. } = DETAILS.update(db, (person, Some(*person)), change)?;
    let mut all = EMAILS.ids(db, person)?.into_iter();
    all.try_for_each(|it| if it == email.as_bytes() { Ok(()) } else { EMAILS.forget(db, &it) })
}

/// Lists the recent changes that an account's owner made to their own details.
pub fn own_changes(db: &dyn Database, account: &CustomerId) -> Result<Vec<OwnChange>, StoreError> {
    Ok(OWN_CHANGES.get(db, &person(db, account)?)?.unwrap_or_default())
}

/// Appends a self-service change to the customer's history, dropping the oldest if it is full.
pub fn record_own_change(
    db: &dyn Database,
    account: &CustomerId,
    new: &OwnChange,
) -> Result<(), StoreError> {
    let person = person(db, account)?;
    let add = |all: &Vec<OwnChange>| {
        let retained = all.iter().skip((all.len() + 1).saturating_sub(OWN_CHANGES_MAX));
        retained.chain([new]).cloned().collect()
    };
    OWN_CHANGES.update(db, (&person, Some(person)), add).map(drop)
}

/// Reserves an e-mail address for a person. Returns false if another person has it.
pub fn claim_email(db: &dyn Database, person: &Person, email: &str) -> Result<bool, StoreError> {
    Ok(EMAILS.add(db, email.as_bytes(), Some(*person), *person)? == *person)
}

/// Finds the holder who logs in with an e-mail address.
pub fn by_email(db: &dyn Database, email: &str) -> Result<Option<Holder>, StoreError> {
    let Some(person) = email_owner(db, email)? else { return Ok(None) };
    accounts_of_person(db, &person)?.first().map_or(Ok(None), |account| login(db, account))
}

/// Returns the owner of an e-mail address.
pub fn email_owner(db: &dyn Database, email: &str) -> Result<Option<Person>, StoreError> {
    EMAILS.get(db, email.as_bytes())
}

/// Merges the owner of `goes` into the owner of `stays`, combining their accounts and details.
/// Returns all their accounts.
pub fn merge(
    db: &dyn Database,
    stays: &CustomerId,
    goes: &CustomerId,
) -> Result<Vec<CustomerId>, StoreError> {
    let (person, other) = (person(db, stays)?, person(db, goes)?);
    let mut accounts = accounts_of_person(db, &person)?;
    if person == other {
        return Ok(accounts);
    }
    accounts.extend(accounts_of_person(db, &other)?);
    let (details, mut all) =
        (merge_details(for_account(db, stays)?, for_account(db, goes)?), Vec::new());
    for gone in [person, other] {
        all.extend([DETAILS.forgetting(&gone), EMAILS.forgetting_about(&gone)]);
    }
    all.push(OWN_CHANGES.forgetting(&other));
    all.push(DETAILS.adding(&person, Some(person), &details)?);
    if !details.email.is_empty() {
        all.push(EMAILS.adding(details.email.as_bytes(), Some(person), &person)?);
    }
    for account in &accounts {
        all.extend(assign_stmts(account, person)?);
    }
    db.change(&all).map(|_| accounts)
}

/// Builds the statements that assign an account to a person.
pub fn assign_stmts(
    CustomerId(account): &CustomerId,
    person: Person,
) -> Result<[SqlStatement; 2], StoreError> {
    Ok([MERGED.forgetting(account), MERGED.adding(account, Some(person), &(*account, person))?])
}

/// Fills the empty fields of `stays` from `goes`. Conflicting values from `goes` are appended to
/// the notes.
fn merge_details(mut stays: Details, goes: Details) -> Details {
    // Keep both identity document numbers in `document`. Other conflicting values go to the notes,
    // but notes are displayed unmasked and would expose the number.
    if !stays.document.contains(&goes.document) {
        let between = if stays.document.is_empty() { "" } else { "; " };
        stays.document = format!("{}{between}{}", stays.document, goes.document);
    }
    if stays.language.is_empty() {
        stays.language = goes.language;
    }
    let mut also = Vec::new();
    for (own, other) in [
        (&mut stays.phone, goes.phone),
        (&mut stays.email, goes.email),
        (&mut stays.address, goes.address),
        (&mut stays.born, goes.born),
        (&mut stays.main_number, goes.main_number),
        (&mut stays.member_number, goes.member_number),
        (&mut stays.relative, goes.relative),
    ] {
        if own.is_empty() {
            *own = other;
        } else if !other.is_empty() && *own != other {
            also.push(other);
        }
    }
    let also = (!also.is_empty()).then(|| format!("Before the merge also: {}", also.join("; ")));
    let notes =
        [stays.notes.clone(), goes.notes].into_iter().chain(also).filter(|it| !it.is_empty());
    Details { notes: notes.collect::<Vec<_>>().join("\n"), ..stays }
}

/// Returns the pause on an account's outgoing payments, if any.
pub fn paused(db: &dyn Database, account: &CustomerId) -> Result<Option<Pause>, StoreError> {
    PAUSED.get(db, &account.0)
}

pub fn all_paused(db: &dyn Database) -> Result<Vec<(CustomerId, Pause)>, StoreError> {
    let all = PAUSED.rest(db, &[])?.into_iter();
    all.map(|(id, pause)| Ok((CustomerId(PAUSED.sized_id(id)?), pause))).collect()
}

/// Builds the statements that pause an account, or resume it if `pause` is `None`.
pub fn pause_stmts(
    CustomerId(account): &CustomerId,
    pause: Option<Pause>,
) -> Result<Vec<SqlStatement>, StoreError> {
    let paused = pause.map(|it| PAUSED.adding(account, Some(*account), &it)).transpose()?;
    Ok([PAUSED.forgetting(account)].into_iter().chain(paused).collect())
}

/// Customer details loaded in bulk, for searching.
#[derive(Debug, Default)]
pub struct DetailsIndex {
    held: BTreeMap<CustomerId, Person>,
    merged: BTreeMap<[u8; 16], Person>,
    details: BTreeMap<Vec<u8>, Details>,
}

impl DetailsIndex {
    pub fn read(db: &dyn Database) -> Result<Self, StoreError> {
        Ok(Self {
            held: if_migrated(holders::holders_by_account(db))?,
            merged: MERGED.all(db)?.into_iter().collect(),
            details: DETAILS.rest(db, &[])?.into_iter().collect(),
        })
    }

    /// Loads the details of only these accounts' owners.
    pub fn for_accounts(db: &dyn Database, accounts: &[CustomerId]) -> Result<Self, StoreError> {
        let mut some = Self::default();
        for account in accounts {
            let person = person(db, account)?;
            some.held.insert(*account, person);
            some.details.extend(DETAILS.get(db, &person)?.map(|it| (person.to_vec(), it)));
        }
        Ok(some)
    }

    /// Returns an account's owner, as [`person`] does.
    pub fn person(&self, account: &CustomerId) -> Person {
        *self.merged.get(&account.0).or_else(|| self.held.get(account)).unwrap_or(&account.0)
    }

    /// Returns the details of an account's owner.
    pub fn get(&self, account: &CustomerId) -> Option<&Details> {
        self.details.get(&self.person(account)[..])
    }
}
