//! A customer's offline payment history, newest first, read from the events. Incoming payments from
//! other banks are not entries here: their clearings are among [`Payments::next_event`].

use crate::bank::Bank;
use crate::books::account::CustomerId;
use crate::past::{EventHistory, Topic};
use crate::state::event::{Change, Event};
use crate::state::{EntryContent, EntryState};
use alloc::collections::{BTreeSet, VecDeque};
use alloc::vec::Vec;
use hundi_ledger::id::{Hash, NetworkId, PublicKey};
use hundi_ledger::record::entry::Class;

/// The sizes of the first and the largest read of a topic. Most callers want one short page.
const READ_EVENTS: (usize, usize) = (16, 256);

/// A payment or refund that a customer sent or received.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Payment {
    /// The entry's id.
    pub id: Hash,
    /// The event number. Pass it as `before` to fetch the next page.
    pub event: u64,
    /// The time at which the bank recorded the payment, Unix seconds.
    pub at: u64,
    /// Whether the customer sent the payment, rather than received it.
    pub outgoing: bool,
    /// The entry's current state.
    pub entry: EntryState,
}

/// A lazy iterator over a customer's payments, as of its creation.
#[derive(Debug)]
pub struct Payments {
    past: EventHistory,
    network: NetworkId,
    devices: BTreeSet<PublicKey>,
    streams: Vec<Stream>,
}

/// The events about one topic, newest first.
#[derive(Debug)]
struct Stream {
    topic: Topic,
    read: VecDeque<Event>,
    /// The pagination cursor; `None` once all events are read.
    before: Option<u64>,
    read_size: usize,
}

impl Bank {
    /// The payments of a customer that came before event `before`.
    pub fn payments(&self, customer: CustomerId, before: u64) -> Payments {
        let held = self.customers().get(&customer);
        let devices: BTreeSet<PublicKey> = held.map(|it| it.authors.clone()).unwrap_or_default();
        let of_devices = devices.iter().flat_map(|key| [Topic::Author(*key), Topic::Payee(*key)]);
        let topics = of_devices.chain([Topic::Customer(customer)]);
        let streams = topics.map(|topic| Stream::new(topic, before)).collect();
        Payments { past: self.past().clone(), network: self.network().id(), devices, streams }
    }
}

impl EventHistory {
    /// The events before number `before` that may have a customer's online payments since the time
    /// `from`, newest first. The cost does not depend on the customer's offline payments.
    pub fn transfers(
        &self,
        network: NetworkId,
        customer: CustomerId,
        (from, before): (u64, u64),
    ) -> Payments {
        let mut streams = alloc::vec![Stream::new(Topic::Transfers(customer), before)];
        let (at, number) =
            self.transfers_indexed(&network).map_or((u64::MAX, before), |it| (it.at, it.number));
        if at >= from && number > 1 {
            streams.push(Stream::new(Topic::Customer(customer), before.min(number)));
        }
        Payments { past: self.clone(), network, devices: BTreeSet::new(), streams }
    }
}

impl Stream {
    fn new(topic: Topic, before: u64) -> Self {
        Self { topic, read: VecDeque::new(), before: Some(before), read_size: READ_EVENTS.0 }
    }

    fn next(&mut self, past: &EventHistory, network: &NetworkId) -> Option<u64> {
        if self.read.is_empty() {
            let events = past.about(network, &self.topic, self.before?, self.read_size);
            let is_full = events.len() == self.read_size;
            self.before = events.last().filter(|_| is_full).map(|event| event.number);
            self.read_size = (2 * self.read_size).min(READ_EVENTS.1);
            self.read.extend(events);
        }
        self.read.front().map(|event| event.number)
    }
}

impl Iterator for Payments {
    type Item = Payment;

    fn next(&mut self) -> Option<Payment> {
        loop {
            if let (_, Some(found)) = self.next_event()? {
                return Some(found);
            }
        }
    }
}

impl Payments {
    /// Returns the next event about the customer's online balance or devices, and the offline payment
    /// that it lists, if any.
    pub fn next_event(&mut self) -> Option<(Event, Option<Payment>)> {
        let Self { past, network, streams, .. } = self;
        let newest = streams.iter_mut().filter_map(|it| it.next(past, network)).max()?;
        let is_it = |event: &mut Event| event.number == newest;
        let event = streams.iter_mut().filter_map(|it| it.read.pop_front_if(is_it)).last()?;
        let found = if self.devices.is_empty() { None } else { self.found_by(&event) };
        Some((event, found))
    }

    /// The payment to list for this event, if any. Exactly one event lists each payment for its
    /// payer, and one for its payee.
    fn found_by(&self, event: &Event) -> Option<Payment> {
        let is_own = |key: &PublicKey| self.devices.contains(key);
        let (id, outgoing) = match &event.change {
            Change::Paid { entry, header, .. } => (*entry, is_own(&header.header.author.key)),
            Change::EntryReceived { header, .. } => (header.header.id(&self.network), true),
            Change::EntryOpened { entry, .. } => (*entry, false),
            _ => return None,
        };
        let entry = self.past.entry(&self.network, &id)?;
        let header = &entry.header.header;
        let moves =
            matches!(entry.opened, Some(EntryContent::Refund { .. })) || !header.amount.is_zero();
        let pays = |opened: EntryContent| is_own(&opened.payee().key);
        let is_so = match outgoing {
            true => is_own(&header.author.key),
            false => !is_own(&header.author.key) && entry.opened.is_some_and(pays),
        };
        let is_payment =
            header.kind.class() == Class::Money && moves && is_so && !entry.is_recall();
        let (event, at) = (event.number, event.at);
        is_payment.then_some(Payment { id, event, at, outgoing, entry })
    }
}
