//! When each device was last in touch with the bank. The journal has only what a device has signed
//! as a payer, and so nothing of a shop that is online all day.
//!
//! Contacts are noted in memory. The villages job stores those of villagers, for restarts and for
//! other gateways.

use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::villages;
use hundi_journal::account::CustomerId;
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

/// The last contacts that are known at one moment.
pub(super) struct Contacts {
    noted: Times,
    stored: Times,
}

impl Contacts {
    pub(super) async fn load(app: &Service) -> Result<Self, Problem> {
        let peers = app.daemon.ask(|engine, _| engine.peers()).await?;
        for author in peers.iter().filter_map(|it| it.author).filter(|it| it.bank == app.number) {
            note_contact(app, author.key);
        }
        let mut all = Self { stored: app.with_db(villages::contacts).await?, noted: Times::new() };
        all.noted.clone_from(&noted(app));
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

    /// Stores the contacts of these devices that have moved on.
    pub(super) async fn store(
        &self,
        app: &Service,
        devices: Vec<(PublicKey, CustomerId)>,
    ) -> Result<(), Problem> {
        let moved = Vec::from_iter(devices.into_iter().filter_map(|(device, account)| {
            let at = *self.noted.get(&device)?;
            let is_due = self.stored.get(&device).is_none_or(|it| it + STORE_INTERVAL_S <= at);
            is_due.then_some((device, account, at))
        }));
        if moved.is_empty() {
            return Ok(());
        }
        app.with_db(move |db| villages::set_contacts(db, &moved)).await
    }
}
