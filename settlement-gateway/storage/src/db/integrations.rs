//! API keys and webhooks of the bank and its customers.

use super::collections::Collection;
use super::secret::Secret;
use super::{Database, if_migrated};
use crate::journal::StoreError;
use hundi_gateway_types::dto::integrations::{
    self as dto, ApiScope, WebhookFailure, WebhookStatus,
};
use hundi_journal::account::CustomerId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// API keys and webhooks are keyed by id and indexed by the customer who created them.
pub const KEYS: Collection<StoredApiKey> = Collection::of("program key");
pub const WEBHOOKS: Collection<StoredWebhook> = Collection::of_work("webhook");

/// IDs of new webhooks, keyed by a hash of their settings, so that concurrent identical requests
/// create only one. The ID itself is random, because removing a webhook revokes its ID permanently.
const NEW_WEBHOOKS: Collection<[u8; 16]> = Collection::of("new webhook");

/// An API key's settings, as stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Key {
    /// The key ID.
    pub id: String,
    /// The name of the API client that uses the key.
    pub name: String,
    /// The customer who owns the key, identified by the ID of their first account. Absent for the
    /// bank's own keys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account: Option<String>,
    /// The key's scopes.
    pub rights: Vec<ApiScope>,
    /// When the current secret was created, in Unix seconds.
    pub made: u64,
    /// When the key expires, in Unix seconds.
    pub ends: u64,
    /// When the previous secret expires after a rotation, in Unix seconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_ends: Option<u64>,
    /// When the key was last used, in Unix seconds, accurate to the minute.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub used: Option<u64>,
}

/// The limits of a customer's API key within its scopes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyLimits {
    /// The IDs of the only accounts that the key can use. Absent if it can use all of its owner's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accounts: Option<Vec<String>>,
    /// Whether the key can refund orders, but no other payments.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub refund_orders_only: bool,
}

/// A stored API key. Only hashes of its secrets are stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredApiKey {
    #[serde(flatten)]
    pub key: Key,
    /// The owner, as `holder:<id>`; empty for the bank's own keys.
    pub who: String,
    /// Hash of the current secret. `old_hash` is that of the secret before the last rotation.
    pub hash: String,
    pub old_hash: String,
    /// Present if the key has limits. `key.rights` is then empty and the hashes start with
    /// `LIMITED`, so a release that ignores or drops this field grants the key nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limited: Option<LimitedRights>,
}

/// The prefix of a limited key's hashes. An earlier release finds that they match no secret.
const LIMITED: &str = "limited:";

/// The scopes and limits of a limited API key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LimitedRights {
    rights: Vec<ApiScope>,
    limits: KeyLimits,
}

impl StoredApiKey {
    /// Builds the record of a new key whose secret is `token`.
    pub fn new(mut key: Key, who: String, limits: KeyLimits, token: &str) -> Self {
        let limited = (limits != KeyLimits::default())
            .then(|| LimitedRights { rights: std::mem::take(&mut key.rights), limits });
        let (hash, old_hash) = (String::new(), String::new());
        let new = Self { key, who, hash, old_hash, limited };
        Self { hash: new.hash_of(token), ..new }
    }

    /// Hashes a secret for storing in this record.
    pub fn hash_of(&self, token: &str) -> String {
        let prefix = if self.limited.is_some() { LIMITED } else { "" };
        format!("{prefix}{}", blake3::hash(token.as_bytes()).to_hex())
    }

    /// Returns the expiry of the current or previous secret, whichever is `token`.
    pub fn secret_expiry(&self, token: &str) -> Option<u64> {
        // A limited key's hash lacks the prefix if an earlier release has rotated it.
        let hash = blake3::hash(token.as_bytes()).to_hex();
        let is_token = |stored: &str| stored.trim_start_matches(LIMITED) == hash.as_str();
        let old = self.key.old_ends.filter(|_| is_token(&self.old_hash));
        is_token(&self.hash).then_some(self.key.ends).or(old)
    }

    /// Returns the key with its scopes, and its limits.
    pub fn into_parts(self) -> (Key, KeyLimits) {
        match self.limited {
            Some(LimitedRights { rights, limits }) => (Key { rights, ..self.key }, limits),
            None => (self.key, KeyLimits::default()),
        }
    }
}

/// A webhook's settings and progress, as stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Webhook {
    /// The webhook ID.
    pub id: String,
    /// The URL to which events are posted.
    pub url: String,
    /// The account whose events are delivered. Absent for all accounts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account: Option<String>,
    /// The event types delivered. Empty for all types.
    pub types: Vec<String>,
    /// When the webhook was created, in Unix seconds.
    pub made: u64,
    /// The cursor up to which all events have been delivered.
    pub after: String,
    /// The failure details, while deliveries are failing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failing: Option<WebhookFailure>,
    /// The secret that signs deliveries.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<Secret>,
}

/// Leaves out the secret.
impl From<Webhook> for dto::Webhook {
    fn from(it: Webhook) -> Self {
        let status = match &it.failing {
            None => WebhookStatus::Active,
            Some(WebhookFailure { next_try: Some(_), .. }) => WebhookStatus::Failing,
            Some(_) => WebhookStatus::Parked,
        };
        Self {
            id: it.id,
            status,
            url: it.url,
            account: it.account,
            types: it.types,
            created_at: it.made,
            made: it.made,
            after: it.after,
            failing: it.failing,
            secret: None,
        }
    }
}

/// A stored webhook, including its signing secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredWebhook {
    #[serde(flatten)]
    pub hook: Webhook,
    /// The owner, as `holder:<id>`; empty for the bank's own webhooks.
    pub who: String,
    /// The API key that created it, if any. Revoking that key removes the webhook.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub api_key: Option<String>,
    /// Number of times a replay of deliveries has been requested.
    pub replays: u64,
    /// Delivery lease: its expiry time, and an id chosen by the gateway that holds it.
    pub lease: Option<(u64, String)>,
}

impl StoredWebhook {
    /// Hashes the webhook's owner, URL, account and event types, to detect duplicates.
    fn terms(&self) -> [u8; 32] {
        let Webhook { url, account, types, .. } = &self.hook;
        let terms = serde_json::json!([self.who, url, account, BTreeSet::from_iter(types)]);
        blake3::hash(terms.to_string().as_bytes()).into()
    }
}

/// Stores a webhook, or returns the identical one that its owner has. Returns `None` if a customer
/// already has `count_max` others.
pub fn add_webhook(
    db: &dyn Database,
    id: [u8; 16],
    mut new: StoredWebhook,
    count_max: usize,
) -> Result<Option<StoredWebhook>, StoreError> {
    let (terms, owner) = (new.terms(), parse_holder_id(&new.who));
    let id = NEW_WEBHOOKS.add(db, &terms, owner, id)?;
    let existing = visible_to(db, &WEBHOOKS, &new.who)?;
    let same = existing.iter().find(|it| it.terms() == terms);
    if same.is_some() || owner.is_some() && existing.len() >= count_max {
        return NEW_WEBHOOKS.forget(db, &terms).map(|()| same.cloned());
    }
    new.hook.id = CustomerId(id).to_string();
    db.change(&[WEBHOOKS.adding(&id, owner, &new)?, NEW_WEBHOOKS.forgetting(&terms)])?;
    Ok(WEBHOOKS.get(db, &id)?.or(Some(new)))
}

/// Extracts the holder id from a `holder:<id>` user key.
pub fn parse_holder_id(who: &str) -> Option<[u8; 16]> {
    Some(who.strip_prefix("holder:")?.parse::<CustomerId>().ok()?.0)
}

/// Returns the first `limit` of everybody's API keys or webhooks after the ID `after`.
pub fn all_after<T: Serialize + DeserializeOwned + PartialEq>(
    db: &dyn Database,
    collection: &Collection<T>,
    after: &str,
    limit: usize,
) -> Result<Vec<T>, StoreError> {
    let after = after.parse().map(|CustomerId(id)| id.to_vec()).unwrap_or_default();
    collection.matching_after(db, &after, limit, &|_| true)
}

/// The expiries of API keys that have been announced, by key ID and time.
pub const KEY_WARNINGS: Collection<u64> = Collection::of("key-warning");

/// Lists a customer's API keys or webhooks. An empty `who` means the bank, which sees all of them.
pub fn visible_to<T: Serialize + DeserializeOwned + PartialEq>(
    db: &dyn Database,
    collection: &Collection<T>,
    who: &str,
) -> Result<Vec<T>, StoreError> {
    match parse_holder_id(who) {
        Some(about) => collection.about(db, &about),
        None if who.is_empty() => collection.all(db),
        None => Ok(Vec::new()),
    }
}

/// Revokes all of a customer's API keys and webhooks. Used when a password is reset or a login
/// revoked, since an attacker who knew the old password could have created them.
pub fn revoke_all(db: &dyn Database, who: &str) -> Result<(), StoreError> {
    let Some(about) = parse_holder_id(who) else { return Ok(()) };
    if_migrated(db.change(&[KEYS.forgetting_about(&about), WEBHOOKS.forgetting_about(&about)]))
        .map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::db::push::{Sender, Wallet};
    use serde_json::{Value, json};

    fn again<T: Serialize + DeserializeOwned>(stored: &Value) {
        assert_eq!(&json!(serde_json::from_value::<T>(stored.clone()).unwrap()), stored);
    }

    #[test]
    fn limited_key_grants_nothing_without_its_limits() {
        let key = json!({ "id": "1", "name": "till", "rights": ["read"], "made": 1, "ends": 2 });
        let key: Key = serde_json::from_value(key).unwrap();
        let limits = KeyLimits { accounts: Some(vec!["a".to_owned()]), ..KeyLimits::default() };
        let stored = StoredApiKey::new(key.clone(), "w".to_owned(), limits.clone(), "secret");
        // These are the fields that an earlier release reads.
        let row = json!(stored);
        assert_eq!(row["rights"], json!([]));
        assert_ne!(row["hash"], blake3::hash(b"secret").to_hex().as_str());
        let stored: StoredApiKey = serde_json::from_value(row).unwrap();
        assert_eq!(["secret", ""].map(|it| stored.secret_expiry(it)), [Some(2), None]);
        assert_eq!(stored.into_parts(), (key, limits));
    }

    #[test]
    fn api_key_webhook_and_push_records_in_oldest_format_deserialise() {
        again::<StoredApiKey>(
            &json!({ "id": "1", "name": "till", "account": "a", "rights": ["read", "pay_out"], "made": 1, "ends": 2, "old_ends": 3, "used": 4, "who": "w", "hash": "h", "old_hash": "o" }),
        );
        let failing = json!({ "since": 1, "tries": 2, "problem": "p", "next_try": 3 });
        again::<StoredWebhook>(
            &json!({ "id": "1", "url": "u", "types": ["payment"], "made": 1, "after": "0-0", "failing": failing, "secret": "s", "who": "", "replays": 1, "lease": [5, "l"] }),
        );
        again::<Wallet>(
            &json!({ "author": "d", "account": "a", "endpoint": "e", "p256dh": "k", "auth": "s", "language": "hi" }),
        );
        again::<Sender>(&json!({ "secret": "s", "after": "0-0", "by": "b" }));
    }
}
