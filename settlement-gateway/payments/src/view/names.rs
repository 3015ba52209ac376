//! The names that a reader may see. A customer sees the other party of an online payment, and that of
//! an offline payment only if its device shows its owner's name. Staff see all.

use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::holds;
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::base::terminal_key;
use hundi_journal::account::CustomerId;
use hundi_journal::state::EntryState;
use hundi_ledger::id::{AuthorId, BankNumber, PublicKey};
use hundi_ledger::record::network::Network;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

/// The other party of a line.
#[derive(Clone, Copy, Debug)]
pub enum Party {
    Device(AuthorId),
    /// Whichever of an entry's devices is not the account's own. The payee is unknown until the entry
    /// is decrypted.
    Entry {
        payer: AuthorId,
        payee: Option<AuthorId>,
    },
    /// The other account of the transfer `reference`, which may stand in for the real party.
    Account {
        other: CustomerId,
        reference: [u8; 16],
    },
    /// A customer of another bank, whom this one knows only by that bank's name.
    Bank(BankNumber),
}

impl Party {
    pub fn of_entry(entry: &EntryState) -> Self {
        Self::Entry { payer: entry.header.header.author, payee: entry.opened.map(|it| it.payee()) }
    }

    fn devices(&self) -> [Option<AuthorId>; 2] {
        match *self {
            Self::Device(device) => [Some(device), None],
            Self::Entry { payer, payee } => [Some(payer), payee],
            Self::Account { .. } | Self::Bank(_) => [None; 2],
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reader {
    Staff,
    /// The account's holder, or whoever gets a document that is made for them.
    Customer,
}

/// The other party, as far as the reader may know it.
#[derive(Clone, Debug, Default)]
pub struct Counterparty {
    pub device: Option<AuthorId>,
    pub account: Option<CustomerId>,
    pub name: Option<String>,
}

/// Describes the other parties of lines of the account `own`, in order.
pub async fn resolve(
    app: &Service,
    (own, reader): (CustomerId, Reader),
    parties: Vec<Party>,
) -> Result<Vec<Counterparty>, Problem> {
    if parties.is_empty() {
        return Ok(Vec::new());
    }
    let devices = parties.iter().flat_map(Party::devices).flatten();
    let owners = owners(app, devices.filter(|it| it.bank == app.number).map(|it| it.key).collect());
    let (owners, number, network) = (owners.await?, app.number, app.genesis.clone());
    if parties.iter().any(|it| matches!(it, Party::Account { other, .. } if is_house(other))) {
        projection::catch_up(app).await?;
    }
    app.with_db(move |db| {
        let owner = |it: &AuthorId| owners.get(&it.key).filter(|_| it.bank == number).copied();
        let mut known = BTreeMap::new();
        let mut name = |account: CustomerId| match known.entry(account) {
            Entry::Occupied(name) => Ok(Option::clone(name.get())),
            Entry::Vacant(new) => {
                holds::counterparty_name(db, &account, &own).map(|name| new.insert(name).clone())
            }
        };
        let mut all = Vec::with_capacity(parties.len());
        for party in parties {
            let mut other = Counterparty::default();
            match party {
                Party::Device(device) => other.device = Some(device),
                Party::Entry { payer, payee } => {
                    let is_payer = owner(&payer).is_some_and(|it| it.account == own);
                    other.device = if is_payer { payee } else { Some(payer) };
                }
                Party::Account { other: account, reference } => {
                    other.account = Some(account);
                    other.name = match is_house(&account) {
                        true => holds::counterparty_of(db, &reference, [&account, &own])?,
                        false => name(account)?,
                    };
                }
                Party::Bank(bank) => other.name = Some(of_bank(&network, bank)),
            }
            if let Some(Owner { account, shows_name }) = other.device.as_ref().and_then(owner) {
                other.account = (reader == Reader::Staff).then_some(account);
                if shows_name || reader == Reader::Staff || account == own {
                    other.name = name(account)?;
                }
            }
            all.push(other);
        }
        Ok(all)
    })
    .await
}

pub fn of_bank(network: &Network, bank: BankNumber) -> String {
    network.bank(bank).map_or_else(|| bank.to_string(), |it| it.name.to_string())
}

#[derive(Clone, Copy, Debug)]
pub struct Owner {
    pub account: CustomerId,
    /// Whether the device shows the account's name to other customers, as a shop terminal always does.
    pub shows_name: bool,
}

/// Looks up the owners of devices of this bank.
pub async fn owners(
    app: &Service,
    keys: BTreeSet<PublicKey>,
) -> Result<BTreeMap<PublicKey, Owner>, Problem> {
    if keys.is_empty() {
        return Ok(BTreeMap::new());
    }
    let keys = Vec::from_iter(keys);
    let read = app.with_journal(move |journal| Ok((journal.standings(Some(&keys))?, keys)));
    let (limits, keys) = read.await?;
    let named = BTreeSet::from_iter(limits.into_iter().filter(|it| it.1.is_named).map(|it| it.0));
    let found = app.bank.ask(move |bank| {
        let owner = |key: PublicKey| {
            let shows_name = named.contains(&key) || terminal_key::is_terminal(bank, &key);
            Some((key, Owner { account: bank.authors().get(&key)?.customer, shows_name }))
        };
        keys.into_iter().filter_map(owner).collect()
    });
    Ok(found.await?)
}
