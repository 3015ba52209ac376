//! Construction of payment offers, which bundle a payment with the records needed to validate it.
//! Payers build them, as do hubs and gateways that forward payments.

use alloc::vec::Vec;
use hundi_ledger::codec::List;
use hundi_ledger::id::Serial;
use hundi_ledger::offer::Offer;
use hundi_ledger::record::entry::{Header, SignedHeader};
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::{Replica, Shelf};
use hundi_ledger::sorted::SortedSet;

/// Builds the payment offer for an encoded entry, by bundling it with the payer's newest records.
pub(crate) fn compose(
    replica: &Replica,
    shelf: &dyn Shelf,
    header: &Header,
    previous: Option<SignedHeader>,
    entry: Vec<u8>,
) -> Option<Offer> {
    let (payer, trust) = (header.author, replica.trust());
    let author = replica.author(&payer, shelf)?;
    let mut certificates = SortedSet::new();
    let mut records: Vec<Item> = Vec::new();
    let grants = [Serial::ENROLMENT, header.serial];
    for grant in author.grants().filter(|grant| grants.contains(&grant.serial)) {
        certificates.insert(grant.certificate);
        records.push(Item::Grant((**grant).clone()));
    }
    if let Some(checkpoint) = author.checkpoint_in_effect(trust) {
        certificates.insert(checkpoint.certificate);
        records.push(Item::Checkpoint((**checkpoint).clone()));
    }
    if let Some(bulletin) = replica.bulletin(payer.bank) {
        certificates.insert(bulletin.certificate);
        records.push(Item::Bulletin((**bulletin).clone()));
    }
    let named = trust.of(payer.bank).filter(|held| certificates.contains(&held.number));
    let items = named.map(|held| Item::Certificate((**held).clone())).chain(records);
    let records = items.map(|item| List::new(item.encode()).ok());
    Some(Offer {
        records: List::new(records.collect::<Option<Vec<_>>>()?).ok()?,
        previous,
        entry: List::new(entry).ok()?,
    })
}
