//! Payee notifications: the outcomes of incoming payments since a payee was last notified. They are
//! read from the event history, off the bank's thread, and a small cursor tracks each payee's
//! progress.
//!
//! Items are sent in this order: the payer's enrolment grant, needed for decryption; a checkpoint
//! that lists the entry, so that the device does not relay it; and the entry, unless the payee has
//! signed a receipt for it. An older entry needs a fresh checkpoint, which also lists neighbouring
//! entries so that it serves other payees and does not reveal the requester.

use crate::bank::Bank;
use crate::books::account::CustomerId;
use crate::past::{EventHistory, Topic};
use crate::rules::checkpoint::salt;
use crate::state::event::{Change, Event};
use crate::state::{EntryState, EntryStatus};
use crate::work::{Work, sign_draft};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use hundi_ledger::codec::List;
use hundi_ledger::id::{AuthorId, Hash, NetworkId, PublicKey, Serial};
use hundi_ledger::limits::NAMES_MAX;
use hundi_ledger::record::checkpoint::{Checkpoint, Name, Outcome, tags};
use hundi_ledger::record::entry::{Entry, SignedHeader};
use hundi_ledger::record::freeze::FreezeReason;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica;

/// Look-back period for a payee's first notification, in seconds.
pub const NEWS_SECONDS: u64 = 30 * 24 * 3600;
/// Page size for reading a customer's events.
const EVENTS_PER_PAGE: usize = 256;
/// Maximum new payments per notification batch.
const PAYMENTS_PER_BATCH: usize = 128;
/// Maximum entries without a final outcome that one payee's cursor tracks.
const OPEN_MAX: usize = 256;
/// Size of the blocks of sequence numbers that a reissued checkpoint lists together.
const BLOCK: u32 = 64;

/// The recipient of payment notifications.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Payee {
    /// The payee's device.
    pub author: AuthorId,
    /// The device's owner.
    pub customer: CustomerId,
}

/// A payee's position in its notification stream.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cursor {
    /// The number of the last event scanned for this payee.
    pub told: u64,
    /// Entries to revisit, each with the last event number reported for it. They had no final
    /// outcome, or no checkpoint listed it yet.
    pub open: BTreeMap<Hash, u64>,
}

impl Cursor {
    /// Encodes the cursor: 8 bytes, plus 40 per open entry. Later cursors sort higher.
    pub fn encode(&self) -> Vec<u8> {
        let open =
            self.open.iter().flat_map(|(id, told)| id.0.into_iter().chain(told.to_be_bytes()));
        self.told.to_be_bytes().into_iter().chain(open).collect()
    }

    /// Decodes a stored cursor. Returns `None` if it is malformed.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let (told, open) = bytes.split_first_chunk()?;
        let (open, rest) = open.as_chunks::<40>();
        let one = |bytes: &[u8; 40]| {
            let (id, told) = bytes.split_first_chunk()?;
            Some((Hash(*id), u64::from_be_bytes(told.try_into().ok()?)))
        };
        let open = open.iter().map(one).collect::<Option<_>>()?;
        rest.is_empty().then_some(Self { told: u64::from_be_bytes(*told), open })
    }
}

/// An incoming payment to report to its payee.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IncomingPayment {
    /// The entry's id.
    pub id: Hash,
    /// The entry's signed header.
    pub header: SignedHeader,
    /// The settlement outcome.
    pub outcome: Outcome,
    /// The encrypted body; `None` if the payee already has it or the bank has erased it.
    pub body: Option<Vec<u8>>,
    /// The number of the event that first stored the entry.
    durable: u64,
}

/// A batch of incoming payments to report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NoticeBatch {
    /// The payments.
    pub paid: Vec<IncomingPayment>,
    /// The cursor to store once the batch is delivered.
    pub cursor: Cursor,
    /// Whether more events remain after this batch.
    pub more: bool,
}

/// The items to send to a payee, and the payments that need a new checkpoint first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NoticeDelivery {
    /// Encoded items.
    pub items: Vec<Vec<u8>>,
    /// Payments missing from the latest checkpoint. Pass them to [`EventHistory::around`] to build the
    /// next.
    pub unnamed: Vec<IncomingPayment>,
    /// The cursor to store once `items` are delivered. It still tracks the payments in `unnamed`,
    /// so they are retried without blocking later ones.
    pub cursor: Cursor,
}

impl Bank {
    /// Resolves a device to a notification recipient. Returns `None` if it is not enrolled here or
    /// was reported lost, and while the bank is halted: a phone would acknowledge a stale checkpoint
    /// and ignore the payment that came with it.
    pub fn payee(&self, author: &AuthorId) -> Option<Payee> {
        let known =
            self.state.authors.get(&author.key).filter(|_| author.bank == self.state.bank)?;
        let lost = known.freeze.is_some_and(|freeze| freeze.reason == FreezeReason::Lost);
        (!lost && self.fault().is_none())
            .then_some(Payee { author: *author, customer: known.customer })
    }
}

/// An entry's state and encrypted body, reconstructed from its events.
struct LoadedEntry {
    state: EntryState,
    body: Vec<u8>,
    /// The number of the last event that set the entry's outcome.
    decided: u64,
}

impl EventHistory {
    fn read(&self, network: &NetworkId, id: &Hash) -> Option<LoadedEntry> {
        let (mut state, mut sealed, mut decided) = (None, Vec::new(), 0);
        for event in self.events_of_entry(network, id).iter().rev() {
            if let Change::EntryReceived { body, .. } | Change::Paid { body, .. } = &event.change
                && sealed.is_empty()
            {
                sealed = body.clone();
            }
            let before = state.as_ref().and_then(|state: &EntryState| state.standing.outcome());
            state = EntryState::after(state, network, id, event);
            if state.as_ref().and_then(|state| state.standing.outcome()) != before {
                decided = event.number;
            }
        }
        Some(LoadedEntry { state: state?, body: sealed, decided })
    }

    /// Returns the payee's next notification batch. Reads a bounded number of events.
    pub fn news(&self, network: &NetworkId, payee: &Payee, cursor: &Cursor) -> NoticeBatch {
        let since = |topic| self.since(network, &topic, cursor.told, EVENTS_PER_PAGE);
        let moved = since(Topic::Customer(payee.customer));
        let opened = since(Topic::Payee(payee.author.key));
        // If either query filled its page, advance only to the end of that page.
        let end = |events: &[Event]| {
            let last = events.last().filter(|_| events.len() >= EVENTS_PER_PAGE);
            last.map_or(self.last(), |last| last.number)
        };
        let mut until = end(&moved).min(end(&opened));
        let mut about: Vec<(u64, Hash)> = cursor.open.keys().map(|id| (cursor.told, *id)).collect();
        for event in moved.iter().chain(&opened).filter(|event| event.number <= until) {
            let entries = match &event.change {
                Change::Paid { entry, .. } => [Some(*entry), None],
                change => change.entries(),
            };
            about.extend(entries.into_iter().flatten().map(|id| (event.number, id)));
        }
        about.sort_unstable();
        let (mut seen, mut open, mut paid) = (BTreeSet::new(), BTreeMap::new(), Vec::new());
        for (number, id) in about {
            if paid.len() >= PAYMENTS_PER_BATCH && number > cursor.told {
                until = until.min(number - 1);
                break;
            }
            let Some(read) = self.read(network, &id).filter(|_| seen.insert(id)) else { continue };
            let LoadedEntry { state, body, decided } = read;
            let header = &state.header.header;
            let pays = state.opened.is_some_and(|opened| opened.payee() == payee.author);
            if !pays || header.author == payee.author {
                continue;
            }
            if !matches!(state.standing, EntryStatus::Decided(_)) && open.len() < OPEN_MAX {
                open.insert(id, decided);
            }
            let told = *cursor.open.get(&id).unwrap_or(&cursor.told);
            let Some(outcome) = state.standing.outcome().filter(|_| decided > told) else {
                continue;
            };
            let body = Some(body).filter(|body| !body.is_empty() && state.receipts.is_empty());
            paid.push(IncomingPayment {
                id,
                header: state.header,
                outcome,
                body,
                durable: state.durable,
            });
        }
        let more = until < self.last();
        NoticeBatch { paid, cursor: Cursor { told: until.max(cursor.told), open }, more }
    }

    /// Collects the outcomes to list in a reissued checkpoint ([`crate::input::Input::NameAgain`]):
    /// one author's payments `paid`, then the other entries in the same blocks of sequence numbers.
    /// `paid` comes first because the checkpoint may not fit them all.
    pub fn around(
        &self,
        network: &NetworkId,
        paid: &[IncomingPayment],
    ) -> Vec<(u32, Hash, Outcome)> {
        let paid_first = paid.iter().map(|it| (it.header.header.sequence(), it.id, it.outcome));
        let paid_first: Vec<_> = paid_first.collect();
        let (mut names, mut blocks) = (BTreeMap::new(), BTreeSet::new());
        for IncomingPayment { header, durable, .. } in paid {
            let (sequence, author) = (header.header.sequence(), header.header.author.key);
            if !blocks.insert(sequence / BLOCK) {
                continue;
            }
            let (topic, near) = (Topic::Author(author), 2 * BLOCK as usize);
            let before = self.about(network, &topic, *durable, near);
            for event in before.iter().chain(&self.since(network, &topic, *durable, near)) {
                let (Change::Paid { header, .. } | Change::EntryReceived { header, .. }) =
                    &event.change
                else {
                    continue;
                };
                let (at, id) = (header.header.sequence(), header.header.id(network));
                if at / BLOCK == sequence / BLOCK && !names.contains_key(&(at, id)) {
                    let outcome = self.entry(network, &id).and_then(|it| it.standing.outcome());
                    names.extend(outcome.map(|outcome| ((at, id), outcome)));
                }
            }
        }
        let names = names.into_iter().map(|((sequence, id), outcome)| (sequence, id, outcome));
        paid_first.into_iter().chain(names).collect()
    }
}

impl NoticeBatch {
    /// Builds the items to send at `now` (Unix seconds). `record` looks up the latest bank-signed
    /// record for a key.
    pub fn tell<E>(
        &self,
        network: &NetworkId,
        now: u64,
        mut record: impl FnMut(&replica::Key) -> Result<Option<Vec<u8>>, E>,
    ) -> Result<NoticeDelivery, E> {
        let mut told = NoticeDelivery { cursor: self.cursor.clone(), ..NoticeDelivery::default() };
        let mut payers: BTreeMap<AuthorId, Vec<&IncomingPayment>> = BTreeMap::new();
        for paid in &self.paid {
            payers.entry(paid.header.header.author).or_default().push(paid);
        }
        for (payer, paid) in payers {
            let checkpoint = record(&replica::Key::Checkpoint(payer))?;
            let held = match checkpoint.as_ref().map(|bytes| Item::decode(network, bytes)) {
                Some(Ok(Item::Checkpoint(held))) => Some(held),
                _ => None,
            };
            let is_named = |paid: &&IncomingPayment| {
                let sequence = paid.header.header.sequence();
                held.as_ref().and_then(|it| it.outcome(sequence, &paid.id)) == Some(paid.outcome)
            };
            let (paid, unnamed): (Vec<&IncomingPayment>, Vec<&IncomingPayment>) =
                paid.into_iter().partition(is_named);
            told.cursor.open.extend(unnamed.iter().map(|paid| (paid.id, 0)));
            told.unnamed.extend(unnamed.into_iter().cloned());
            let Some(checkpoint) = checkpoint.filter(|_| !paid.is_empty()) else { continue };
            // Older wallet releases need the entry's own grant to decrypt it.
            let serials = paid.iter().filter(|paid| paid.body.is_some());
            let serials = serials.map(|paid| paid.header.header.serial);
            let serials: BTreeSet<Serial> = serials.chain([Serial::ENROLMENT]).collect();
            for serial in serials {
                let grant = record(&replica::Key::Grant(payer, serial))?;
                told.items.extend(grant.filter(|bytes| is_in_time(network, bytes, now)));
            }
            told.items.push(checkpoint);
            told.items.extend(paid.iter().filter_map(|paid| paid.item(network)));
        }
        Ok(told)
    }
}

fn is_in_time(network: &NetworkId, bytes: &[u8], now: u64) -> bool {
    matches!(Item::decode(network, bytes), Ok(Item::Grant(grant)) if now <= u64::from(grant.claim_until))
}

impl IncomingPayment {
    /// Re-encodes the complete signed entry. Returns `None` if its body is absent.
    fn item(&self, network: &NetworkId) -> Option<Vec<u8>> {
        let SignedHeader { header, signature } = &self.header;
        let bytes = [&header.head()[..], &signature.0, self.body.as_ref()?].concat();
        Entry::decode(network, &bytes).ok().map(|entry| Item::Entry(entry).encode())
    }
}

impl Work<'_> {
    /// Signs a checkpoint that also lists the outcomes in `names`, unless the author's state
    /// changed after event `after`.
    pub(crate) fn reissue_checkpoint(
        &mut self,
        key: PublicKey,
        names: &[(u32, Hash, Outcome)],
        after: u64,
    ) {
        let author = self.state().authors.get(&key);
        if author.is_none_or(|author| author.changed > after) {
            return;
        }
        let salt = salt(&self.draw(), &key);
        let drafted = self.state().draft(&key, self.keys.settle_certificate, salt);
        let Some(checkpoint) = drafted.and_then(|draft| with_names(draft, names)) else { return };
        let signed = sign_draft(&self.bank.network.id(), checkpoint, &*self.keys.settle);
        let change = Change::CheckpointSigned {
            author: key,
            number: signed.number,
            carry_to: signed.carry_to,
            id: signed.id(),
        };
        self.record(change, Vec::new());
        self.publish(&Item::Checkpoint(signed));
    }
}

/// Adds as many outcomes to a draft checkpoint as fit. Returns `None` unless the first outcome ends
/// up listed; the draft may already contain it.
fn with_names(mut draft: Checkpoint, names: &[(u32, Hash, Outcome)]) -> Option<Checkpoint> {
    let tag = tags(draft.salt);
    let mut all: BTreeMap<(u32, [u8; 16]), Outcome> =
        draft.names.iter().map(|name| ((name.sequence, name.tag), name.outcome)).collect();
    for (sequence, id, outcome) in names {
        if all.len() < NAMES_MAX {
            all.entry((*sequence, tag(id))).or_insert(*outcome);
        }
    }
    let (sequence, id, outcome) = names.first()?;
    if all.get(&(*sequence, tag(id))) != Some(outcome) {
        return None;
    }
    let name = |((sequence, tag), outcome)| Name { sequence, tag, outcome };
    draft.names = List::new(all.into_iter().map(name).collect()).ok()?;
    Some(draft)
}
