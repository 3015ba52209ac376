//! Which signed records go into a file for some customers' devices: those that the gateway would
//! send them over the network.

use super::manage;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::villages::{self, Place};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_journal::news::{Cursor, NEWS_SECONDS, Payee};
use hundi_ledger::id::{AuthorId, Serial};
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
            Some(name) => residents(app, &name).await?,
            None => Vec::new(),
        };
        if let Some(accounts) = accounts {
            for account in accounts.split(',') {
                customers.push(manage::find(app, account).await?.0);
            }
        }
        let (network, now) = (app.network, app.clock.now());
        let found = app.bank.ask(move |bank| {
            (devices(bank, &customers), live_alerts(bank, now), bank.past().clone())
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

async fn residents(app: &Service, name: &str) -> Result<Vec<CustomerId>, Problem> {
    let village = name.parse::<VillageName>().ok().map(|it| it.canonical());
    let places = app.with_db(villages::places).await?;
    let is_named =
        |it: &Place| if it.is_box { it.key == name } else { village.as_ref() == Some(&it.key) };
    let missing = || Problem::not_found("there is no such village: `villages` lists them");
    places.into_iter().find(is_named).map(|it| it.accounts).ok_or_else(missing)
}

fn devices(bank: &Bank, customers: &[CustomerId]) -> Vec<Payee> {
    let mut all = Vec::new();
    for &customer in customers {
        let keys = bank.customers().get(&customer).into_iter().flat_map(|it| &it.authors);
        let authors = keys.map(|key| AuthorId { bank: bank.number(), key: *key });
        all.extend(authors.map(|author| Payee { author, customer }));
    }
    all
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
