//! When each device was last in touch with the bank. The journal has only what a device has signed
//! as a payer, and so nothing of a shop that is online all day.
//!
//! Contacts are noted in memory. The villages job stores those of villagers, for restarts and for
//! other gateways.

use super::phone::Phone;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::villages;
use hundi_journal::account::CustomerId;
use hundi_journal::past::{EventHistory, Topic};
use hundi_ledger::id::PublicKey;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Seconds by which a stored contact may lag, so that a connected phone costs six writes an hour.
const STORE_INTERVAL_S: u64 = 600;

type Times = BTreeMap<PublicKey, u64>;

/// This gateway's last contacts, with at most one entry for each enrolled device.
#[derive(Debug, Default)]
struct Noted(Mutex<Times>);

fn noted(app: &Service) -> MutexGuard<'_, Times> {
    app.domain::<Noted>().0.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Notes that an enrolled device has reached the bank, directly or by mail.
pub fn note_contact(app: &Service, device: PublicKey) {
    noted(app).insert(device, app.clock.now());
}

/// Notes the devices that are connected now.
pub(super) async fn note_peers(app: &Service) -> Result<(), Problem> {
    let peers = app.daemon.ask(|engine, _| engine.peers()).await?;
    for author in peers.iter().filter_map(|it| it.author).filter(|it| it.bank == app.number) {
        note_contact(app, author.key);
    }
    Ok(())
}

/// The time of each villager's last signed record, with the [`Phone::changed`] at which it was read.
#[derive(Debug, Default)]
struct Signed(Mutex<BTreeMap<PublicKey, (u64, Option<u64>)>>);

/// Returns when the bank last received a signed record from each phone. Reads the journal only for
/// phones that have changed since the last call.
pub(super) async fn last_records(
    app: &Service,
    past: EventHistory,
    phones: &[Phone],
) -> Result<Vec<Option<u64>>, Problem> {
    let cache = || app.domain::<Signed>().0.lock().unwrap_or_else(PoisonError::into_inner);
    let stale = phones.iter().map(|it| (it.key, it.changed));
    let stale = Vec::from_iter(
        stale.filter(|(key, changed)| cache().get(key).is_none_or(|it| it.0 != *changed)),
    );
    let network = app.network;
    let read = app.with_journal(move |journal| {
        let found = Vec::from_iter(stale.into_iter().map(|(key, changed)| {
            let last = past.about(&network, &Topic::Author(key), u64::MAX, 1).pop();
            (key, (changed, last.map(|event| event.at)))
        }));
        journal.sound().map(|()| found)
    });
    let read = read.await?;
    let mut known = cache();
    known.extend(read);
    Ok(phones.iter().map(|it| known.get(&it.key)?.1).collect())
}

/// The last contacts of one village's phones.
pub(super) struct Contacts {
    noted: Times,
    stored: Times,
}

impl Contacts {
    pub(super) async fn load(app: &Service, phones: &[Phone]) -> Result<Self, Problem> {
        let mut accounts = Vec::from_iter(phones.iter().map(|it| it.account.0));
        accounts.dedup();
        let stored = app.with_db(move |db| villages::contacts(db, &accounts)).await?;
        let recent = phones.iter().filter_map(|it| Some((it.key, *noted(app).get(&it.key)?)));
        let mut all = Self { noted: recent.collect(), stored };
        // A clock that ran ahead must not hide a silence.
        let latest = app.clock.now() + STORE_INTERVAL_S;
        for times in [&mut all.noted, &mut all.stored] {
            times.retain(|_, at| *at <= latest);
        }
        Ok(all)
    }

    pub(super) fn of(&self, device: &PublicKey) -> Option<u64> {
        self.noted.get(device).max(self.stored.get(device)).copied()
    }

    /// Returns a phone's contact if it has moved on far enough to be stored.
    pub(super) fn to_store(&self, phone: &Phone) -> Option<(PublicKey, CustomerId, u64)> {
        let at = *self.noted.get(&phone.key)?;
        let is_due = self.stored.get(&phone.key).is_none_or(|it| it + STORE_INTERVAL_S <= at);
        is_due.then_some((phone.key, phone.account, at))
    }
}
