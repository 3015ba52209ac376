//! Which signed records go into a file for some customers' devices: those that the gateway would
//! send them over the network.

use super::manage;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::{erase, villages};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_journal::news::{Cursor, NEWS_SECONDS, Payee};
use hundi_ledger::id::{AuthorId, PublicKey, Serial};
use hundi_ledger::replica::Key;
use hundi_node_runtime::village::VillageName;
use std::collections::BTreeSet;

/// The records that some devices may have.
pub(super) struct Recipients {
    /// The devices themselves, and those that have recently paid them.
    authors: BTreeSet<AuthorId>,
    alerts: BTreeSet<Key>,
}

impl Recipients {
    /// Selects the devices of a village or box, and of comma-separated `accounts`. Returns `None` if
    /// neither is given.
    pub(super) async fn find(
        app: &Service,
        village: Option<String>,
        accounts: Option<String>,
    ) -> Result<Option<Self>, Problem> {
        if village.is_none() && accounts.is_none() {
            return Ok(None);
        }
        let mut customers = match village {
            Some(name) => residents(app, name).await?,
            None => Vec::new(),
        };
        if let Some(accounts) = accounts {
            for account in accounts.split(',') {
                customers.push(manage::find(app, account).await?.0);
            }
        }
        let customers = BTreeSet::from_iter(customers);
        let found = app.with_db(move |db| Ok((erase::delegate_keys(db, &customers)?, customers)));
        let (delegated, customers) = found.await?;
        let (network, now) = (app.network, app.clock.now());
        let found = app.bank.ask(move |bank| {
            (devices(bank, &customers, &delegated), live_alerts(bank, now), bank.past().clone())
        });
        let (devices, alerts, past) = found.await?;
        let authors = app.with_journal(move |journal| {
            let first = journal.first_since(now.saturating_sub(NEWS_SECONDS), past.last())?;
            let mut authors = BTreeSet::new();
            for payee in &devices {
                authors.insert(payee.author);
                let mut told = Some(first - 1);
                while let Some(after) = told {
                    let news =
                        past.news(&network, payee, &Cursor { told: after, ..Cursor::default() });
                    authors.extend(news.paid.iter().map(|it| it.header.header.author));
                    told = news.more.then_some(news.cursor.told);
                }
            }
            journal.sound().map(|()| authors)
        });
        Ok(Some(Self { authors: authors.await?, alerts }))
    }

    pub(super) fn may_have(&self, key: &Key) -> bool {
        key.author().is_none_or(|it| self.authors.contains(&it)) || self.alerts.contains(key)
    }
}

async fn residents(app: &Service, name: String) -> Result<Vec<CustomerId>, Problem> {
    let found = app.with_db(move |db| {
        let mut accounts = villages::accounts_of_box(db, &name)?;
        if let Ok(village) = name.parse::<VillageName>() {
            accounts.extend(villages::place(db, &village)?.into_iter().flat_map(|it| it.accounts));
        }
        Ok(accounts)
    });
    let missing = || Problem::not_found("there is no such village: `villages` lists them");
    Some(found.await?).filter(|it| !it.is_empty()).ok_or_else(missing)
}

/// Lists the customers' devices, and the keys with which they pay from others' accounts.
fn devices(bank: &Bank, customers: &BTreeSet<CustomerId>, delegated: &[PublicKey]) -> Vec<Payee> {
    let own = customers.iter().filter_map(|it| bank.customers().get(it)).flat_map(|it| &it.authors);
    let payee = |key: &PublicKey| {
        let customer = bank.authors().get(key)?.customer;
        Some(Payee { author: AuthorId { bank: bank.number(), key: *key }, customer })
    };
    own.chain(delegated).filter_map(payee).collect()
}

/// Lists the freezes and proofs of devices whose claims have not ended, each with the last grant.
fn live_alerts(bank: &Bank, now: u64) -> BTreeSet<Key> {
    let mut all = BTreeSet::new();
    for (key, device) in bank.authors() {
        if device.freeze.is_none() && device.proof.is_none() {
            continue;
        }
        let spending = device.grants.iter().filter(|(serial, _)| **serial != Serial::ENROLMENT);
        if let Some((until, serial)) =
            spending.map(|(serial, it)| (it.grant.claim_until, *serial)).max()
            && bank.bank_time(now) <= u64::from(until)
        {
            let author = AuthorId { bank: bank.number(), key: *key };
            all.extend([Key::Grant(author, serial), Key::Freeze(author), Key::Proof(author)]);
        }
    }
    all
}
