//! Sales: the entries that together are one payment, or one refund of it. [`Sales::of`] is the only
//! rule that joins entries.
//!
//! Parts join if `previous` links them, their indexes are consecutive, their payee, request and total
//! match, and their sum fits. At a fork, the first recorded joins. Anything else stands alone.
//!
//! The payer writes index and total, so they never post, claim or delay money. Settlement stays per
//! entry.

use crate::bank::Bank;
use crate::past::{EventHistory, Topic};
use crate::record::derive_id;
use crate::state::event::Change;
use crate::state::{Author, EntryContent, EntryState};
use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::body;
use hundi_ledger::id::{Hash, NetworkId, PublicKey};
use hundi_ledger::limits::PAYMENT_PARTS_MAX;
use hundi_ledger::money::Amount;
use hundi_ledger::record::entry::Header;

/// How many of an author's events are searched, before and after an entry, for a next part that
/// states no index. Entries arrive in any order, but a device has fewer unsettled ones than this.
const NEIGHBOURS_MAX: usize = 64;

/// An entry's place in its sale.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Split {
    /// The entry was recorded before journal format 14, so its sale is inferred.
    Unrecorded,
    /// The entry is a whole sale.
    Whole,
    /// The entry is one of several.
    Part(Part),
}

/// One part of a sale.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Part {
    /// The part's index, from 0.
    pub index: u8,
    /// The total of all parts.
    pub total: Amount,
    /// The part before it, unless it is the first.
    pub previous: Option<Hash>,
}

impl Split {
    /// Reads the `group` of a payment's body.
    pub(crate) fn read(header: &Header, group: Option<[u8; 8]>) -> Self {
        let part = group.and_then(body::Part::read).filter(|it| header.amount < it.whole);
        match part.filter(|it| u32::from(it.place) <= header.sequence()) {
            Some(body::Part { place: index, whole: total }) => {
                let previous = header.position.previous().filter(|_| index > 0);
                Self::Part(Part { index, total, previous })
            }
            None => Self::Whole,
        }
    }
}

impl EntryContent {
    /// The entry's place, if it is recorded as one of several parts.
    pub fn part(&self) -> Option<Part> {
        if let Self::Payment { split: Split::Part(part), .. } = self { Some(*part) } else { None }
    }
}

impl Change {
    pub(crate) fn part(&self) -> Option<Part> {
        let (Self::Paid { opened, .. } | Self::EntryOpened { opened, .. }) = self else {
            return None;
        };
        opened.part()
    }
}

impl EntryState {
    /// The amount that the entry pays or refunds.
    pub fn sum(&self) -> Amount {
        match self.opened {
            Some(EntryContent::Refund { sum, .. }) => sum,
            _ => self.header.header.amount,
        }
    }

    /// The entry that this one refunds, at any bank.
    pub fn refund_of(&self) -> Option<Hash> {
        if let EntryContent::Refund { original, .. } = self.opened? { Some(original) } else { None }
    }

    fn part(&self) -> Option<Part> {
        self.opened?.part()
    }
}

/// The topic of the events that record a part as following the entry `previous`.
pub(crate) fn successors(previous: &Hash) -> Topic {
    Topic::Record(derive_id("next part", &previous.0))
}

/// A payment or refund with all of its entries that the bank has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sale {
    id: Hash,
    /// In the order of the log, and never empty.
    parts: Vec<EntryState>,
    total: Amount,
}

impl Sale {
    /// The id of the first part. A third or fourth part does not reveal it, so until the second
    /// arrives, this is the id of the earliest part known.
    pub fn id(&self) -> Hash {
        self.id
    }

    /// The parts that have reached the bank, in order.
    pub fn parts(&self) -> &[EntryState] {
        &self.parts
    }

    /// The earliest part that has reached the bank. All parts have the same payer and payee.
    pub fn first(&self) -> &EntryState {
        &self.parts[0]
    }

    /// The total of all parts, including those that have not reached the bank.
    pub fn total(&self) -> Amount {
        self.total
    }

    /// The amount of the parts that have not reached the bank.
    pub fn missing(&self) -> Amount {
        self.total.sub(sum(&self.parts)).unwrap_or_default()
    }
}

fn sum(parts: &[EntryState]) -> Amount {
    parts.iter().fold(Amount::ZERO, |sum, it| sum.add(it.sum()).unwrap_or(Amount::MAX))
}

/// A snapshot for reading sales. Its methods may read the archive, and so may block.
#[derive(Clone, Debug)]
pub struct Sales {
    past: EventHistory,
    network: NetworkId,
    /// The payers, whose grants tell which entries from before journal format 14 are parts.
    authors: BTreeMap<PublicKey, Arc<Author>>,
    read: BTreeMap<Hash, Option<EntryState>>,
}

impl Bank {
    /// Takes a snapshot for reading the sales between these devices.
    pub fn sales(&self, devices: impl IntoIterator<Item = PublicKey>) -> Sales {
        let author = |key| Some((key, Arc::clone(self.authors().get(&key)?)));
        let authors = devices.into_iter().filter_map(author).collect();
        Sales {
            past: self.past.clone(),
            network: self.network.id(),
            authors,
            read: BTreeMap::new(),
        }
    }

    /// Finds a sale by the id of any of its parts.
    pub fn sale(&self, id: &Hash) -> Option<Sale> {
        let entry = self.state.entries.get(id).cloned().or_else(|| self.sales([]).find(id))?;
        let payee = entry.opened.map(|it| it.payee().key);
        Some(self.sales([entry.header.header.author.key].into_iter().chain(payee)).of(&entry))
    }
}

impl Sales {
    /// Adds entries that the caller has read already.
    #[must_use]
    pub fn knowing(mut self, entries: impl IntoIterator<Item = EntryState>) -> Self {
        self.read.extend(entries.into_iter().map(|it| (it.claim.id, Some(it))));
        self
    }

    /// Reads an entry.
    pub fn entry(&mut self, id: &Hash) -> Option<EntryState> {
        self.read.entry(*id).or_insert_with(|| self.past.entry(&self.network, id)).clone()
    }

    /// Reads an entry or, if only its sale's next part has reached the bank, that part.
    pub fn find(&mut self, id: &Hash) -> Option<EntryState> {
        self.entry(id).or_else(|| self.recorded_successors(id).into_iter().next())
    }

    /// Derives the sale that an entry belongs to.
    pub fn of(&mut self, entry: &EntryState) -> Sale {
        let alone = Sale { id: entry.claim.id, parts: vec![entry.clone()], total: entry.sum() };
        if matches!(entry.opened, None | Some(EntryContent::Payment { split: Split::Whole, .. })) {
            return alone;
        }
        // Walk back over all links, and then forward, where a fork or an excess ends the sale.
        let mut parts = vec![entry.clone()];
        let mut missing = None;
        while let Some(previous) =
            may_continue(&parts[0]).filter(|_| parts.len() < PAYMENT_PARTS_MAX)
        {
            match self.entry(&previous).filter(|it| it.opened.is_some()) {
                Some(earlier) if self.continues(&earlier, &parts[0]) => parts.insert(0, earlier),
                // The first part names a predecessor that belongs to another payment.
                Some(_) if parts[0].part().is_some() => return alone,
                Some(_) => break,
                None => {
                    missing = parts[0].part().filter(|it| it.index == 1).map(|_| previous);
                    break;
                }
            }
        }
        parts.truncate(1);
        while let Some(next) = self.next_part(&parts) {
            parts.push(next);
        }
        if parts.iter().all(|it| it.claim.id != entry.claim.id) {
            return alone;
        }
        let stated = parts.iter().find_map(EntryState::part).map(|it| it.total);
        let total = stated.unwrap_or_default().max(sum(&parts));
        Sale { id: missing.unwrap_or(parts[0].claim.id), parts, total }
    }

    fn next_part(&mut self, parts: &[EntryState]) -> Option<EntryState> {
        let last = parts.last().filter(|_| parts.len() < PAYMENT_PARTS_MAX)?;
        let (mut candidates, room) = match last.part() {
            Some(part) => {
                let room = part.total.sub(sum(parts)).ok().filter(|it| !it.is_zero())?;
                (self.recorded_successors(&last.claim.id), room)
            }
            None if last.refund_of().is_some() || self.may_have_more(last) => {
                (Vec::new(), Amount::MAX)
            }
            None => return None,
        };
        if candidates.is_empty() {
            candidates = self.neighbours(last);
        }
        candidates.into_iter().find(|next| next.sum() <= room && self.continues(last, next))
    }

    /// The parts that state `previous` as their predecessor, in the order of arrival.
    fn recorded_successors(&mut self, previous: &Hash) -> Vec<EntryState> {
        let events = self.past.about(&self.network, &successors(previous), u64::MAX, usize::MAX);
        let ids = events.into_iter().rev().filter_map(|event| match event.change {
            Change::Paid { entry, .. } | Change::EntryOpened { entry, .. } => Some(entry),
            _ => None,
        });
        ids.filter_map(|id| self.entry(&id)).collect()
    }

    /// The entries that directly follow one in its log, and reached the bank at about the same time.
    fn neighbours(&mut self, entry: &EntryState) -> Vec<EntryState> {
        let (topic, event) = (Topic::Author(entry.header.header.author.key), entry.durable);
        let later = self.past.since(&self.network, &topic, event, NEIGHBOURS_MAX);
        let earlier = self.past.about(&self.network, &topic, event, NEIGHBOURS_MAX);
        let network = self.network;
        let ids = later.into_iter().chain(earlier).filter_map(|event| match event.change {
            Change::Paid { header, .. } | Change::EntryReceived { header, .. } => {
                let follows = header.header.position.previous() == Some(entry.claim.id);
                follows.then(|| header.header.id(&network))
            }
            _ => None,
        });
        ids.filter_map(|id| self.entry(&id)).collect()
    }

    /// Whether `next`, which directly follows `part` in its log, is of the same payment or refund.
    fn continues(&mut self, part: &EntryState, next: &EntryState) -> bool {
        use EntryContent::{Payment, Refund};
        let (one, other) = (&part.header.header, &next.header.header);
        let is_simultaneous = one.time == other.time;
        match (part.opened, next.opened) {
            _ if one.author != other.author => false,
            // A refund has one entry for each refunded part.
            (
                Some(Refund { original: a, payee, .. }),
                Some(Refund { original: b, payee: to, .. }),
            ) => a != b && payee == to && is_simultaneous && self.are_one_sale(&a, &b),
            (
                Some(Payment { payee, request, split }),
                Some(Payment { payee: to, request: of, split: then }),
            ) => {
                (payee, request) == (to, of)
                    && match (split, then) {
                        (Split::Part(a), Split::Part(b)) => {
                            a.index + 1 == b.index && a.total == b.total
                        }
                        (Split::Whole, _)
                        | (_, Split::Whole | Split::Part(Part { index: 0, .. })) => false,
                        _ => is_simultaneous && self.may_have_more(part),
                    }
            }
            _ => false,
        }
    }

    /// Whether two entries are parts of one payment. Those of another bank are taken to be.
    fn are_one_sale(&mut self, one: &Hash, other: &Hash) -> bool {
        self.entry(one).is_none_or(|entry| {
            entry.refund_of().is_none()
                && self.of(&entry).parts.iter().any(|it| it.claim.id == *other)
        })
    }

    /// Whether a payment that states no index may have a next part. A device starts one only if the
    /// request accepts parts, and its grant allows no larger amount.
    fn may_have_more(&self, entry: &EntryState) -> bool {
        let Header { author, serial, amount, spent_total, .. } = entry.header.header;
        let grant = self.authors.get(&author.key).and_then(|it| it.grants.get(&serial));
        let archived = || self.past.archived_grant(&self.network, &author.key, serial);
        accepts_parts(entry)
            && grant.map(|it| (**it).clone()).or_else(archived).is_none_or(|it| {
                spent_total >= it.grant.limit || amount >= it.grant.offline_cap(u32::MAX)
            })
    }
}

fn accepts_parts(entry: &EntryState) -> bool {
    matches!(entry.opened, Some(EntryContent::Payment { request, .. }) if request == request.in_parts())
}

/// The entry before this one, if this one may continue it.
fn may_continue(entry: &EntryState) -> Option<Hash> {
    match entry.part() {
        Some(part) => part.previous,
        None if accepts_parts(entry) || entry.refund_of().is_some() => {
            entry.header.header.position.previous()
        }
        None => None,
    }
}
