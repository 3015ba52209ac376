//! Device ownership cache. Lets reports and risk scoring map devices to customers without blocking
//! the thread that owns the books.

use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_journal::account::{Account, CustomerId, Party};
use hundi_ledger::id::PublicKey;
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::Ordering;
use std::sync::{Arc, PoisonError, RwLock};

/// Map from device key to customer. Covers at least the devices that were enrolled when it was
/// loaded.
#[derive(Clone, Debug, Default)]
pub struct DeviceOwners {
    /// Owner of each device. Filled in enrolment order, so the map's length is the index of the
    /// next device to load.
    devices: Arc<RwLock<BTreeMap<PublicKey, CustomerId>>>,
    /// Number of times the books had been reloaded from the journal when this map was created. A
    /// reload can drop enrolments, so it invalidates the map.
    reloads: u64,
}

impl DeviceOwners {
    /// Updates the cached map and returns it. Devices never change owner, so only new ones are
    /// copied.
    pub async fn load(app: &Service) -> Result<Self, Problem> {
        let cached =
            || app.domain::<Mutex<DeviceOwners>>().lock().unwrap_or_else(PoisonError::into_inner);
        let (previous, monitor) = (cached().clone(), Arc::clone(&app.monitor));
        let count = previous.devices.read().unwrap_or_else(PoisonError::into_inner).len();
        let query = app.bank.ask(move |bank| {
            let (owners, count) = match monitor.reloads.load(Ordering::SeqCst) {
                reloads if reloads == previous.reloads => (previous, count),
                reloads => (Self { reloads, ..Self::default() }, 0),
            };
            let new = bank.authors().get_range(count..).into_iter().flatten();
            (owners, new.map(|(key, author)| (*key, author.customer)).collect::<Vec<_>>())
        });
        let (owners, new) = query.await?;
        owners.devices.write().unwrap_or_else(PoisonError::into_inner).extend(new);
        *cached() = owners.clone();
        Ok(owners)
    }

    /// Returns the customer who owns a device.
    pub fn device_owner(&self, device: &PublicKey) -> Option<CustomerId> {
        self.devices.read().unwrap_or_else(PoisonError::into_inner).get(device).copied()
    }

    /// Returns the customer whose funds or debt a ledger account holds, if any.
    pub fn account_owner(&self, account: &Account) -> Option<CustomerId> {
        match account {
            Account::Customer(customer)
            | Account::CustomerLoan(customer)
            | Account::DoubleSpendReceivable(customer)
            | Account::PendingIn(Party::Customer(customer)) => Some(*customer),
            Account::Reserve(author, _)
            | Account::Suspense(author)
            | Account::PendingIn(Party::Author(author)) => self.device_owner(&author.key),
            _ => None,
        }
    }
}
