//! Finds customers' debits in the journal. A debit lowers the balance that a statement shows, so
//! money that moves into a phone's reserve is none. A sale is one debit, however many parts and
//! instalments pay it.

use super::phone_number;
use hundi_gateway_payments::accounts::device_owners::DeviceOwners;
use hundi_gateway_payments::accounts::recovered::RecoveryHistory;
use hundi_gateway_payments::view::Source;
use hundi_gateway_payments::view::offline::Entries;
use hundi_gateway_runtime::bank::follower::read_between;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::customer_details::person;
use hundi_gateway_storage::db::text_alerts::{Debit, DebitKind, OtherParty};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::house::is_house;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::debt::first_correction;
use hundi_journal::event::{Change, Event};
use hundi_journal::hold::EscrowId;
use hundi_journal::input::is_part;
use hundi_journal::movements::net_change;
use hundi_journal::rebuild::is_advance;
use hundi_journal::sale::{Sale, Split};
use hundi_journal::state::{EntryContent, EntryState};
use hundi_journal::transaction::{Key, Transaction};
use hundi_ledger::codec;
use hundi_ledger::id::Hash;
use std::collections::BTreeSet;

/// What a range of journal events holds.
pub(super) struct Page {
    /// The debits that someone is to be told of.
    pub(super) found: Vec<Found>,
    /// Whether there was any debit, even of a customer who has no phone number yet.
    pub(super) has_debits: bool,
    /// The number and time of the last event that ended a restore.
    pub(super) restore: Option<(u64, u64)>,
}

pub(super) struct Found {
    pub(super) debit: Debit,
    /// The same for the debits that belong in one message.
    pub(super) sale: [u8; 16],
    pub(super) posted_at: u64,
    /// The offline payment or refund that the debit is for.
    entry: Option<Hash>,
}

pub(super) fn derive_id(scope: &[u8; 16], subject: &[u8]) -> [u8; 16] {
    let hash = blake3::derive_key("hundi 2027 text alert", &[&scope[..], subject].concat());
    std::array::from_fn(|at| hash[at])
}

/// Reads the events after number `after`, up to `last`.
pub(super) async fn read(app: &Service, after: u64, last: u64) -> Result<Page, Problem> {
    let (owners, history) = (DeviceOwners::load(app).await?, RecoveryHistory::load(app).await?);
    let (books, recovered) = (owners.clone(), history.clone());
    let read = app.with_journal(move |journal| {
        let (mut found, mut restore) = (Vec::new(), None);
        read_between(journal, (after, last), &mut |event| {
            if event.change == Change::Resumed || recovered.is_rebuilt(event.number) {
                restore = Some((event.number, event.at));
            } else {
                found.extend(event.transactions.iter().flat_map(|it| debits(&books, event, it)));
            }
        })?;
        Ok((found, restore))
    });
    let (found, restore) = read.await?;
    if found.is_empty() {
        return Ok(Page { found, has_debits: false, restore });
    }
    let wanted = app.with_db(move |db| {
        let keep = |it: Found| is_wanted(db, &it.debit).map(|is| is.then_some(it)).transpose();
        found.into_iter().filter_map(keep).collect::<Result<Vec<_>, _>>()
    });
    let found = join_sales(app, wanted.await?, owners, history).await?;
    Ok(Page { found, has_debits: true, restore })
}

/// Lists what a transaction takes from customers, as if it were no part of a sale.
fn debits(owners: &DeviceOwners, event: &Event, transaction: &Transaction) -> Vec<Found> {
    let owner = |account: &Account| match account {
        Account::Customer(_) | Account::CustomerLoan(_) | Account::Reserve(..) => {
            owners.account_owner(account)
        }
        _ => None,
    };
    let postings = transaction.postings();
    let mut accounts = BTreeSet::from_iter(postings.iter().filter_map(|it| owner(&it.account)));
    accounts.retain(|it| !is_house(it) && EscrowId::of(it).is_none());
    let debit = |account: CustomerId| {
        let change = net_change(transaction, |it| owner(it) == Some(account));
        let minor = u64::try_from(-change).ok().filter(|it| *it > 0)?;
        let credited = postings.iter().filter(|it| it.signed() > 0).max_by_key(|it| it.amount);
        let (kind, other) = classify(transaction.key(), credited.map(|it| it.account));
        let id = derive_id(&account.0, &codec::encode(&transaction.key()));
        let debit = Debit {
            id,
            account: account.0,
            event: event.number,
            at: event.at,
            currency: transaction.currency().code(),
            minor,
            kind,
            other,
        };
        Some(Found { debit, sale: id, posted_at: event.at, entry: event.entry_of(transaction) })
    };
    accounts.into_iter().filter_map(debit).collect()
}

fn classify(key: Key, credited: Option<Account>) -> (DebitKind, Option<OtherParty>) {
    let Key::Operation(reference) = key else { return (DebitKind::Other, None) };
    match credited {
        _ if is_advance(&reference) || first_correction(&reference).is_some() => {
            (DebitKind::Other, None)
        }
        Some(Account::Nostro) => (DebitKind::Cash, None),
        Some(Account::Customer(other)) if !is_house(&other) => {
            let kind = if is_part(&reference) { DebitKind::Refund } else { DebitKind::Online };
            (kind, Some(OtherParty::Account(other.0)))
        }
        _ => (DebitKind::Other, None),
    }
}

/// Whether the customer has a phone number, and the money has gone to somebody else.
fn is_wanted(db: &dyn Database, debit: &Debit) -> Result<bool, StoreError> {
    let account = CustomerId(debit.account);
    if phone_number(db, &account)?.is_none() {
        return Ok(false);
    }
    let Some(OtherParty::Account(other)) = debit.other else { return Ok(true) };
    Ok(person(db, &CustomerId(other))? != person(db, &account)?)
}

/// Describes each debit for an offline payment by its sale, and leaves out those that lost books may
/// have texted.
async fn join_sales(
    app: &Service,
    found: Vec<Found>,
    owners: DeviceOwners,
    history: RecoveryHistory,
) -> Result<Vec<Found>, Problem> {
    if found.iter().all(|it| it.entry.is_none()) {
        return Ok(found);
    }
    let (past, network) = (app.bank.ask(|bank| bank.past().clone()).await?, app.network);
    let read = app.with_journal(move |journal| {
        let entry = |it: Found| (it.entry.and_then(|id| past.entry(&network, &id)), it);
        let all = Vec::from_iter(found.into_iter().map(entry));
        journal.sound().map(|()| all)
    });
    let all = read.await?;
    let sources = all.iter().filter_map(|(entry, _)| Some(Source::Entry(entry.clone()?.into())));
    let sources = Vec::from_iter(sources);
    let mut sales = Entries::load(app, &sources).await?.sales;
    app.with_journal(move |journal| {
        let join = |(entry, found): (Option<EntryState>, Found)| {
            let Some(entry) = entry else { return Some(found) };
            let (header, event) = (&entry.header.header, found.debit.event);
            let may_be_texted = history
                .is_resubmitted(event, (&header.author.key, header.sequence()))
                || history.last_loss(event).is_some_and(|until| u64::from(header.time) <= until);
            let is_payer =
                owners.device_owner(&header.author.key).map(|it| it.0) == Some(found.debit.account);
            (!may_be_texted).then(|| of_sale(found, &entry, &sales.of(&entry), is_payer))
        };
        let joined = Vec::from_iter(all.into_iter().filter_map(join));
        journal.sound().map(|()| joined)
    })
    .await
}

fn of_sale(mut found: Found, entry: &EntryState, sale: &Sale, is_payer: bool) -> Found {
    let (header, debit) = (&entry.header.header, &mut found.debit);
    if let Some(EntryContent::Payment { payee, request, split: Split::Part(part) }) = entry.opened
        && sale.total() == part.total
        && entry.sum() < part.total
    {
        // A sale's ID changes when earlier parts arrive, but its place in its payer's log does not.
        let first = header.sequence().saturating_sub(part.index.into());
        let place = codec::encode(&(header.author, first, payee, request, part.total));
        (debit.id, debit.minor) = (derive_id(&debit.account, &place), part.total.minor());
        found.sale = debit.id;
    } else {
        // Refunds and older wallets state no total, so only the parts that arrive together are joined.
        (debit.id, debit.minor) =
            (derive_id(&debit.account, &entry.claim.id.0), entry.sum().minor());
        found.sale = derive_id(&debit.account, &sale.id().0);
    }
    let other = if is_payer { entry.opened.map(|it| it.payee()) } else { Some(header.author) };
    debit.other = other.map(|it| OtherParty::Device(it.to_string()));
    debit.kind = match entry.refund_of() {
        _ if !is_payer => DebitKind::Return,
        Some(_) => DebitKind::Refund,
        None => DebitKind::Offline,
    };
    if is_payer {
        debit.at = debit.at.min(header.time.into());
    }
    found
}
