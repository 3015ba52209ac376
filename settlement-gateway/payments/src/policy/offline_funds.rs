//! The money that a delegate or minor can spend offline: the unspent spending grants of their
//! devices. It counts towards their daily spending cap before it is spent.

use super::offline_review;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::delegate_keys::KEYS;
use hundi_gateway_storage::db::mandates::{self, Kind, Mandate};
use hundi_gateway_types::base::terminal_key;
use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_journal::state::{Author, GrantState};
use hundi_ledger::id::PublicKey;
use std::sync::Arc;

/// A snapshot of the devices that a delegate or minor can pay with offline, in enrolment order.
#[derive(Clone, Default)]
pub(crate) struct OfflineFunds {
    pub(crate) devices: Vec<(PublicKey, Arc<Author>)>,
}

impl OfflineFunds {
    /// Takes a snapshot of a delegate's or minor's devices, and registers them with the job that
    /// enforces spending policies on offline payments.
    pub(crate) async fn load(app: &Service, mandate: &Mandate) -> Result<Self, Problem> {
        let (id, spender, currency) =
            (mandate.id, CustomerId(mandate.spender), mandate.currency.clone());
        let (keys, accounts) = match mandate.kind {
            Kind::Delegation => (app.with_db(move |db| KEYS.about(db, &id.0)).await?, Vec::new()),
            Kind::Minor if mandate.is_in_force() => {
                (Vec::new(), app.with_db(move |db| mandates::person_accounts(db, &spender)).await?)
            }
            Kind::Minor => Default::default(),
        };
        if keys.is_empty() && accounts.is_empty() {
            return Ok(Self::default());
        }
        let monitor = Arc::clone(&app.monitor);
        let snapshot = app.bank.ask(move |bank| {
            let mut all = own_devices(bank, &accounts);
            all.extend(keys.iter().map(|it| PublicKey(it.key)));
            all.sort_by_key(|key| bank.authors().get_index_of(key));
            all.iter().for_each(|key| monitor.renewals.mandates.watch(*key, id));
            let devices = all
                .into_iter()
                .filter_map(|key| Some((key, Arc::clone(bank.authors().get(&key)?))));
            Self { devices: devices.filter(|(_, it)| it.currency.code() == currency).collect() }
        });
        Ok(snapshot.await?)
    }

    /// Like [`Self::load`], but also logs the devices' new offline payments, so that they count
    /// towards the daily spending total.
    pub(crate) async fn load_reviewed(app: &Service, mandate: &Mandate) -> Result<Self, Problem> {
        let funds = Self::load(app, mandate).await?;
        for (key, author) in funds.devices.iter().filter(|(_, it)| it.grants.len() > 1) {
            offline_review::review(app, mandate, *key, author).await?;
        }
        Ok(funds)
    }

    /// Returns the total unspent offline funds. Includes expired grants and frozen devices, because
    /// payees may still submit payments made with them.
    pub(crate) fn unspent(&self) -> u64 {
        self.devices.iter().map(|(_, author)| unspent(author, 0)).fold(0, u64::saturating_add)
    }

    /// Returns the amount that these offline funds count against the daily spending cap. It is
    /// capped at the policy's offline limit, so that larger grants issued before the policy do not
    /// block payments that it allows.
    pub(crate) fn charge(&self, mandate: &Mandate) -> u64 {
        self.unspent().min(mandate.policy.offline_bound())
    }

    /// Returns the number of spending grants ever issued to these devices. A change reveals a
    /// concurrent top-up.
    pub(crate) fn grants(&self) -> usize {
        let newest = self.devices.iter().filter_map(|(_, author)| author.grants.keys().next_back());
        newest.map(|serial| usize::from(serial.0) + 1).sum()
    }

    /// Whether no grant was issued, spent from or closed since the snapshot.
    pub(crate) fn is_current(&self, bank: &Bank) -> bool {
        self.devices
            .iter()
            .all(|(key, seen)| bank.authors().get(key).is_some_and(|it| it.grants == seen.grants))
    }

    /// The devices that are not frozen, oldest first.
    pub(crate) fn active(&self) -> Vec<PublicKey> {
        self.devices.iter().filter(|(_, it)| it.freeze.is_none()).map(|(key, _)| *key).collect()
    }
}

/// Sums the unspent amounts of a device's open spending grants that do not expire before `at`.
pub(crate) fn unspent(author: &Author, at: u64) -> u64 {
    let rest = |it: &GrantState| {
        it.grant.limit.minor().saturating_sub(it.settled.max(it.frontier_total).minor())
    };
    let open = author
        .grants
        .values()
        .filter(|it| !it.closed && !it.claims_ended && u64::from(it.grant.expiry) >= at);
    open.map(|it| rest(it)).fold(0, u64::saturating_add)
}

/// Lists the devices of `accounts`, excluding keys held by delegates and merchants' virtual
/// checkout terminals.
pub(crate) fn own_devices(bank: &Bank, accounts: &[CustomerId]) -> Vec<PublicKey> {
    let keys = accounts.iter().filter_map(|it| bank.customers().get(it)).flat_map(|it| &it.authors);
    keys.filter(|key| !bank.is_delegate(key) && !terminal_key::is_terminal(bank, key))
        .copied()
        .collect()
}
