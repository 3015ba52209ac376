//! Hashes member numbers and phone numbers for the journal. They are short enough to guess, so the
//! hash is keyed with the bank's sealing key, which every restore has.

use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::recovery_records::{Fact, record_all};
use hundi_gateway_service::signing::with_keys;
use hundi_gateway_storage::db::customer_details;
use hundi_gateway_storage::db::member_imports::{find_member, member_key};
use hundi_gateway_storage::db::member_numbers::{self, RecordedNumber};
use hundi_journal::account::CustomerId;
use hundi_ledger::id::SealingKey;
use hundi_ledger::seal::Shared;

/// A digest starts with this many bytes of its public key, which show whether that key is lost.
const KEY_ID_BYTES: usize = 4;

/// A secret for each sealing key, the current one first.
pub(super) struct Hasher(Vec<(SealingKey, Shared)>);

impl Hasher {
    pub(super) async fn load(app: &Service) -> Result<Self, Problem> {
        with_keys(app, |keys| {
            let mut secrets = Vec::new();
            for key in &keys.sealing {
                let public = key.public();
                secrets.push((public, key.agree(&public).map_err(Problem::internal)?));
            }
            Ok(Self(secrets))
        })
        .await
    }

    /// Hashes a number with the current key.
    pub(super) fn digest(&self, number: &str) -> Option<[u8; 16]> {
        self.digest_of_key(&member_key(number))
    }

    /// Like [`Self::digest`], for any of an import's deduplication keys.
    pub(super) fn digest_of_key(&self, import_key: &str) -> Option<[u8; 16]> {
        self.0.first().map(|it| digest(it, import_key))
    }

    /// Returns whether one of the bank's keys made `digest`.
    pub(super) fn has_key_of(&self, digest: &[u8; 16]) -> bool {
        self.0.iter().any(|(key, _)| key.0.starts_with(&digest[..KEY_ID_BYTES]))
    }

    /// Finds the account that has a number according to the journal.
    pub(super) async fn find(
        &self,
        app: &Service,
        number: &str,
    ) -> Result<Option<CustomerId>, Problem> {
        let digests = Vec::from_iter(self.0.iter().map(|it| digest(it, &member_key(number))));
        app.with_db(move |db| member_numbers::find(db, &digests)).await
    }

    /// Finds the account that was imported by a phone number's key according to the journal.
    pub(super) async fn find_by_phone(
        &self,
        app: &Service,
        import_key: &str,
    ) -> Result<Option<CustomerId>, Problem> {
        let digests = Vec::from_iter(self.0.iter().map(|it| digest(it, import_key)));
        app.with_db(move |db| member_numbers::find_by_phone(db, &digests)).await
    }

    /// Fails if a rebuild has left `number` with another customer, whom only the journal links to it.
    pub(super) async fn check_free(
        &self,
        app: &Service,
        account: CustomerId,
        number: &str,
    ) -> Result<(), Problem> {
        let Some(owner) = self.find(app, number).await? else { return Ok(()) };
        let number = number.to_owned();
        let is_lost = app.with_db(move |db| {
            Ok(find_member(db, &number)?.is_none()
                && customer_details::person(db, &owner)? != customer_details::person(db, &account)?)
        });
        if is_lost.await? {
            return Err(Problem::conflict(
                "another account had this member number before a rebuild: import that member again",
            ));
        }
        Ok(())
    }

    /// Records that an account's owner now has only `number`, which may be empty.
    pub(super) async fn record_change(
        &self,
        app: &Service,
        account: CustomerId,
        number: String,
    ) -> Result<(), Problem> {
        let digest = self.digest(&number);
        let facts = app.with_db(move |db| {
            let owner = find_member(db, &number)?;
            let fact = |it: CustomerId| {
                let digest = digest.filter(|_| owner == Some(it));
                Fact::MemberNumber(RecordedNumber { account: it.0, digest })
            };
            Ok(Vec::from_iter(customer_details::accounts(db, &account)?.into_iter().map(fact)))
        });
        record_all(app, facts.await?).await
    }
}

fn digest((key, secret): &(SealingKey, Shared), import_key: &str) -> [u8; 16] {
    let hash = secret.derive("hundi 2027 member number", import_key.as_bytes());
    std::array::from_fn(|at| if at < KEY_ID_BYTES { key.0[at] } else { hash[at] })
}
