//! Name cards: bank-signed records of a device's verified name, shown to the other party of a
//! payment. They are encoded as grants that carry only the name ([`Grant::is_card`]).
//!
//! A card is signed when it is first needed, and again only if its name or the issuing key changes.
//! It is stored in the customer database alone, and is never journalled or published.

use super::handle::{AskBankError, BankHandle};
use hundi_gateway_storage::db::{Database, cards};
use hundi_gateway_storage::journal::{JournalStore, StoreError};
use hundi_gateway_types::base::terminal_key;
use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_journal::input::Keys;
use hundi_ledger::id::{NetworkId, PublicKey};
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::{Signed, sign};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use thiserror::Error;

/// Bank-signed name records (cards), by device key.
pub type Cards = BTreeMap<PublicKey, Signed<Grant>>;

/// Error looking up or signing devices' name cards. The caller may retry.
#[derive(Debug, Error)]
pub enum CardError {
    #[error(transparent)]
    Bank(#[from] AskBankError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("the bank's keys are unavailable: try again")]
    Keys,
}

/// Looks up devices' bank-signed name records (cards), and signs any that are missing or outdated.
#[derive(Clone, Debug)]
pub struct CardIssuer {
    bank: BankHandle,
    journal: Arc<dyn JournalStore>,
    db: Arc<dyn Database>,
    keys: Arc<Keys>,
}

/// The ledger's data about a device, as needed to sign its name card.
struct Device {
    account: CustomerId,
    /// Any grant of the device, from which the name card copies the keys and currency.
    grant: Grant,
    is_terminal: bool,
    is_delegate: bool,
}

impl Device {
    fn find(bank: &Bank, key: &PublicKey) -> Option<Self> {
        let author = bank.authors().get(key)?;
        Some(Self {
            account: author.customer,
            grant: author.grants.values().next()?.grant.clone(),
            is_terminal: terminal_key::is_terminal(bank, key),
            is_delegate: bank.is_delegate(key),
        })
    }
}

/// Returns the bank's current time period (epoch) for signing name cards, or `None` if the bank is
/// halted.
fn signing_epoch(bank: &Bank) -> Option<u32> {
    bank.fault().is_none().then(|| bank.epoch())
}

impl CardIssuer {
    pub fn new(
        bank: &BankHandle,
        journal: &Arc<dyn JournalStore>,
        db: &Arc<dyn Database>,
        keys: &Arc<Keys>,
    ) -> Self {
        let (journal, db, keys) = (Arc::clone(journal), Arc::clone(db), Arc::clone(keys));
        Self { bank: bank.clone(), journal, db, keys }
    }

    /// Returns whether name cards can be signed, which needs a bank that is not halted.
    pub(super) async fn can_sign(&self) -> Result<bool, CardError> {
        Ok(self.bank.ask(signing_epoch).await?.is_some())
    }

    /// Returns the bank-signed name records (cards) of the given devices, where they exist. A
    /// device that has stopped showing its name has a nameless card. While the bank is halted,
    /// outdated cards are omitted.
    pub async fn current(&self, keys: Vec<PublicKey>) -> Result<Cards, CardError> {
        let query = self.bank.ask(move |bank| {
            let devices: Vec<Device> =
                keys.iter().filter_map(|key| Device::find(bank, key)).collect();
            (devices, bank.network().id(), signing_epoch(bank))
        });
        let (devices, network, epoch) = query.await?;
        if devices.is_empty() {
            return Ok(Cards::new());
        }
        self.blocking(move |issuer| {
            let keys: Vec<PublicKey> = devices.iter().map(|it| it.grant.author.key).collect();
            let standings = issuer.journal.standings(Some(&keys))?.into_iter();
            let named: BTreeSet<_> = standings.filter(|it| it.1.is_named).map(|it| it.0).collect();
            let mut cards = Cards::new();
            for (key, device) in keys.into_iter().zip(&devices) {
                let shows_name = device.is_terminal || named.contains(&key);
                let card = issuer.refresh(&network, epoch, device, shows_name)?;
                cards.extend(card.map(|card| (key, card)));
            }
            Ok(cards)
        })
        .await
    }

    /// Lists the accounts whose name cards may have changed since the Unix time `since`, each with
    /// the change's id.
    pub(super) async fn changes_since(&self, since: u64) -> Result<Vec<cards::Change>, CardError> {
        self.blocking(move |issuer| Ok(cards::changes_since(&*issuer.db, since)?)).await
    }

    /// Returns a device's stored name card if it is up to date, and otherwise signs a new one.
    fn refresh(
        &self,
        network: &NetworkId,
        epoch: Option<u32>,
        device: &Device,
        shows_name: bool,
    ) -> Result<Option<Signed<Grant>>, CardError> {
        let (db, key) = (&*self.db, device.grant.author.key);
        let read_name = || cards::name(db, device.account, &key, device.is_delegate);
        let stored = cards::find(db, network, &key)?;
        let name = if shows_name { read_name()? } else { None };
        if name.is_none() && (shows_name || stored.is_none()) {
            // Sign nothing: the customer's name was erased or lost, or it is hidden and no earlier
            // name card needs replacing.
            return Ok(None);
        }
        let stored = stored.filter(|card| card.display_name == name);
        let certificate = self.keys.issue_certificate;
        // During a key rotation, another gateway may already sign under a later certificate.
        let is_current = stored.as_ref().is_some_and(|card| card.certificate >= certificate);
        let Some(epoch) = epoch.filter(|_| !is_current) else { return Ok(stored) };
        let signed = sign(network, device.grant.card(certificate, epoch, name), &*self.keys.issue);
        let card = signed.ok().filter(|_| self.keys.failure().is_none());
        let card = card.ok_or(CardError::Keys)?.into_inner();
        cards::save(db, device.account, &card)?;
        // Re-read the name: a concurrent erasure of the customer's data would have missed the name
        // card that was just stored.
        if shows_name && read_name()?.is_none() {
            cards::delete(db, &key)?;
            return Ok(None);
        }
        Ok(Some(card))
    }

    /// Runs `work` on the blocking thread pool, because it waits for storage or an HSM.
    async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Self) -> Result<T, CardError> + Send + 'static,
    ) -> Result<T, CardError> {
        let issuer = self.clone();
        let done = tokio::task::spawn_blocking(move || work(&issuer)).await;
        done.map_err(|_| AskBankError::Stopping)?
    }
}
