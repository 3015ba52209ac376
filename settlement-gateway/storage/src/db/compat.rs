//! Storage for the compatibility API, which serves legacy mobile apps that do not use the wallet's
//! sync protocol. Those apps can pay with single-use, bank-signed payment tokens. A stored token
//! cannot be spent, because its signature is never stored.

use super::collections::Collection;
use super::holders::{self, Holder};
use super::rows::SqlStatement;
use super::{Database, customer_details, logins};
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_types::dto::customer_details::Details;
use hundi_journal::account::CustomerId;
use serde::{Deserialize, Serialize};

/// Profiles of legacy app users, keyed by account.
const PROFILES: Collection<Profile> = Collection::of("app profile");
/// Maps a self-declared phone number to the account that declared it.
const PHONES: Collection<[u8; 16]> = Collection::of("app phone");
/// Payment tokens, keyed by id and indexed by the payer's account.
pub const TOKENS: Collection<Token> = Collection::of("token");
/// Revocation cut-off per account, in Unix microseconds. Tokens issued up to that time are revoked.
const REVOKED: Collection<u64> = Collection::of("tokens revoked");
/// Offline payments submitted by payers, keyed by the payment's content and indexed by the payer's
/// account.
pub const OFFLINE_PAYMENTS: Collection<OfflinePaymentRecord> = Collection::of("app promise");
/// Offline payments submitted only by their payees so far, keyed by their content and indexed by
/// the payee's account.
pub const CLAIMS: Collection<Claim> = Collection::of("app claim");

/// An app user's self-declared profile and offline limit state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Profile {
    /// Whether the customer signed up as a merchant. `None` if they did not sign up through an app.
    pub is_shop: Option<bool>,
    pub name: Option<FieldOverride>,
    pub phone: Option<FieldOverride>,
    /// Public signing keys of the customer's phones, newest last.
    pub keys: Vec<[u8; 32]>,
    /// The highest unexpired offline spending limit sent to the app. A phone that has not heard of
    /// a later, lower limit may still spend up to this one.
    pub told: ExpiringAmount,
    /// Lower offline spending limits sent to the app, which expire later than the highest one
    /// (`told`).
    pub(crate) told_later: Vec<ExpiringAmount>,
    /// Amount paid offline since the app last received payment tokens. `offline_minor` is the
    /// lifetime total.
    pub used: ExpiringAmount,
    pub offline_minor: u64,
    /// Tokens issued up to this time are revoked, in Unix microseconds.
    pub revoked: u64,
    pub imported: Option<Imported>,
}

impl Profile {
    /// Returns the highest unexpired offline limit sent to the app, which the phone may still be
    /// using.
    pub fn advertised_limit(&self, now: u64) -> u64 {
        self.told_later.iter().map(|it| it.at(now)).fold(self.told.at(now), u64::max)
    }

    /// Returns whether an offline limit at least as high and as long-lived as `limit` was already
    /// sent to the app.
    pub fn covers(&self, limit: ExpiringAmount) -> bool {
        limit.minor <= self.advertised_limit(limit.until.saturating_sub(1))
    }

    /// Records an offline limit sent to the app, and drops those that are expired or superseded.
    pub fn advertise(&mut self, limit: ExpiringAmount, now: u64) {
        let mut all = std::mem::take(&mut self.told_later);
        all.extend([self.told, limit]);
        all.sort_by_key(|it| std::cmp::Reverse((it.minor, it.until)));
        let mut until = now;
        all.retain(|it| {
            it.until > until && {
                until = it.until;
                true
            }
        });
        let mut all = all.into_iter();
        (self.told, self.told_later) = (all.next().unwrap_or_default(), all.collect());
    }
}

/// Details of a user's import from the legacy app's original server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Imported {
    /// The opening balance, in minor units.
    pub minor: u64,
    pub at: u64,
    /// Whether a login session from the old server has been migrated.
    pub has_session: bool,
}

/// A name or phone number that the customer entered in the app. It replaces the value on file at
/// the bank for as long as that value equals `instead_of`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FieldOverride {
    pub instead_of: String,
    pub text: String,
}

/// An amount in minor units that counts as zero from `until` on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpiringAmount {
    pub minor: u64,
    pub until: u64,
}

impl ExpiringAmount {
    pub fn at(self, now: u64) -> u64 {
        if now < self.until { self.minor } else { 0 }
    }
}

/// A single-use payment token, valid for up to its amount. Its id becomes the payment's reference.
/// Do not change the fields or their order: their binary encoding is stored in the journal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Token {
    pub id: [u8; 16],
    pub account: [u8; 16],
    pub minor: u64,
    /// Issue time in Unix microseconds, shared by all tokens of a batch.
    pub made: u64,
    pub nonce: [u8; 16],
    /// The bank key that signed the token.
    pub key: [u8; 32],
    /// The amount that the owner reports having paid with the token.
    pub reported: Option<u64>,
    /// Whether a payee has redeemed the token. This flag may lag behind the journal.
    pub is_taken: bool,
}

/// An offline payment, as first submitted by its payer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OfflinePaymentRecord {
    pub reference: [u8; 16],
    /// The reason code, if the bank has permanently rejected the payment.
    pub refused: Option<String>,
    /// A random nonce stored on settlement. Concurrent requests for this payment compare it with
    /// their own to learn which of them recorded the settlement.
    pub paid_by: Option<[u8; 16]>,
    /// Time at which the payer first submitted the payment. Older releases did not record it.
    pub submitted: Option<u64>,
}

/// An offline payment that its payee has submitted but its payer has not.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claim {
    pub id: [u8; 32],
    pub sum: ExpiringAmount,
}

pub fn profile(db: &dyn Database, account: &CustomerId) -> Result<Profile, StoreError> {
    let profile = PROFILES.get(db, &account.0)?.unwrap_or_default();
    Ok(Profile {
        revoked: REVOKED.get(db, &account.0)?.unwrap_or(0).max(profile.revoked),
        ..profile
    })
}

/// Builds the statements that revoke an account's tokens issued up to `until`.
pub fn revoke_tokens_stmts(
    db: &dyn Database,
    CustomerId(account): CustomerId,
    until: u64,
) -> Result<Vec<SqlStatement>, StoreError> {
    let until = REVOKED.get(db, &account)?.unwrap_or(0).max(until);
    Ok(vec![REVOKED.forgetting(&account), REVOKED.adding(&account, Some(account), &until)?])
}

/// Builds the statements that mark a token as reported by its payer or redeemed by its payee.
pub fn spend_token_stmts(
    db: &dyn Database,
    id: &[u8; 16],
    reported: Option<u64>,
    is_taken: bool,
) -> Result<Vec<SqlStatement>, StoreError> {
    let Some(old) = TOKENS.get(db, id)? else { return Ok(Vec::new()) };
    let new =
        Token { reported: old.reported.or(reported), is_taken: old.is_taken || is_taken, ..old };
    Ok(vec![TOKENS.forgetting(id), TOKENS.adding(id, Some(new.account), &new)?])
}

pub fn update_profile(
    db: &dyn Database,
    account: &CustomerId,
    change: impl Fn(&mut Profile),
) -> Result<(), StoreError> {
    let changed = |current: &Profile| {
        let mut new = current.clone();
        change(&mut new);
        new
    };
    PROFILES.update(db, (&account.0, Some(account.0)), changed).map(drop)
}

/// Whether another customer logs in with this phone number or has declared it in a profile.
pub fn is_phone_taken(db: &dyn Database, phone: &str, by: &CustomerId) -> Result<bool, StoreError> {
    let own = holders::holder_of(db, by)?.map(|it| it.id);
    Ok(match holders::by_phone(db, phone)? {
        Some(holder) => Some(holder.id) != own,
        None => PHONES.get(db, phone.as_bytes())?.is_some_and(|it| it != by.0),
    })
}

/// Replaces an account's self-declared phone number. An empty string removes it.
pub fn set_phone(db: &dyn Database, account: &CustomerId, phone: &str) -> Result<(), StoreError> {
    let mut all = vec![PHONES.forgetting_about(&account.0)];
    if !phone.is_empty() {
        all.push(PHONES.adding(phone.as_bytes(), Some(account.0), &account.0)?);
    }
    db.change(&all).map(drop)
}

/// Stores a new customer's login, details, password hash and profile in one transaction.
pub fn sign_up(
    db: &dyn Database,
    holder: &Holder,
    details: &Details,
    hash: &str,
    is_shop: bool,
) -> Result<(), StoreError> {
    let profile = Profile { is_shop: Some(is_shop), ..Profile::default() };
    let mut all =
        [holders::create_stmts(holder), customer_details::insert_stmts(holder.id, details)?]
            .concat();
    all.extend([
        logins::initial_password_stmt(&holder.key(), hash),
        PROFILES.adding(&holder.id, Some(holder.id), &profile)?,
    ]);
    db.change(&all).map(drop)
}

/// Builds the statements that store an applicant with their details.
pub fn application_stmts(
    holder: &Holder,
    details: &Details,
) -> Result<Vec<SqlStatement>, StoreError> {
    let details = customer_details::insert_stmts(holder.id, details)?;
    Ok([holders::insert_stmt(holder)].into_iter().chain(details).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{from_value, json};

    #[test]
    fn lower_offline_limit_applies_after_higher_one_expires() {
        let mut profile = Profile::default();
        for (minor, until) in [(500, 10), (100, 18), (100, 20), (50, 15)] {
            profile.advertise(ExpiringAmount { minor, until }, 1);
        }
        assert_eq!([9, 10, 19, 20].map(|now| profile.advertised_limit(now)), [500, 100, 100, 0]);
        assert_eq!((profile.told.minor, profile.told_later.len()), (500, 1));
    }

    #[test]
    fn legacy_app_records_in_oldest_format_still_deserialise() {
        let (short, long, sum) = (vec![1; 16], vec![2; 32], json!({ "minor": 5, "until": 9 }));
        let profile: Profile = from_value(json!({
            "is_shop": true, "name": { "instead_of": "A", "text": "B" }, "phone": null,
            "keys": [long], "told": sum, "used": sum, "offline_minor": 7, "revoked": 3,
        }))
        .unwrap();
        assert_eq!(
            (profile.told.at(8), profile.used.at(9), profile.offline_minor, profile.revoked),
            (5, 0, 7, 3)
        );
        assert_eq!(
            (profile.is_shop, profile.name.unwrap().text, profile.keys.len()),
            (Some(true), "B".to_owned(), 1)
        );
        let token = json!({
            "id": short, "account": short, "minor": 5, "made": 1, "nonce": short, "key": long,
            "reported": 4, "is_taken": false,
        });
        assert_eq!(from_value::<Token>(token).unwrap().reported, Some(4));
        assert!(
            from_value::<OfflinePaymentRecord>(
                json!({ "reference": short, "refused": "no", "paid_by": short })
            )
            .is_ok()
        );
        assert!(from_value::<Claim>(json!({ "id": long, "sum": sum })).is_ok());
    }
}
