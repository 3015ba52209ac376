//! Context of one engine call: its time, entropy, pending writes and outputs.
//!
//! At the end of the call the writes become one atomic batch. Outputs wait for that batch, or for
//! the previous one if nothing was written, so the engine never reveals state that is not durable.

use crate::error::LoadError;
use crate::input::LinkId;
use crate::limit_counters::Cap;
use crate::message::{Message, Reply};
use crate::output::{Answer, Event, Output, Payload, Write};
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec;
use hundi_ledger::id::{AuthorId, Hash, NetworkId};
use hundi_ledger::record::item::{Item, Subject};
use hundi_ledger::replica::{Change, Key, Shelf};
use hundi_ledger::sorted::{SortedMap, SortedSet};

/// Pending writes for one bank or author: each key's batch number and bytes, or `None` for a
/// deletion.
type Writes = SortedMap<Key, (u64, Option<Vec<u8>>)>;

/// The engine's in-memory overlay on the driver's store: writes that are not durable yet, and
/// stored entries to hide from the replica.
#[derive(Debug, Default)]
pub(crate) struct StoreOverlay {
    /// Writes that were issued but are not durable yet, by bank or author.
    pending: SortedMap<Subject, Writes>,
    /// Keys of entries that the replica has dropped but that stay stored for the wallet. They are
    /// hidden from the replica.
    wallet_only: SortedSet<Key>,
}

impl StoreOverlay {
    /// Drops the pending writes up to batch `number`, which the driver's store now contains.
    pub(crate) fn mark_durable(&mut self, number: u64) {
        self.pending.retain(|_, writes| {
            writes.retain(|_, (at, _)| *at > number);
            !writes.is_empty()
        });
    }

    /// Hides a stored entry from the replica, because only the wallet still needs it.
    pub(crate) fn mark_wallet_only(&mut self, key: Key) {
        if matches!(key, Key::Entry(..)) {
            self.wallet_only.insert(key);
        }
    }

    fn write(&mut self, number: u64, key: Key, bytes: Option<Vec<u8>>) {
        self.wallet_only.remove(&key);
        self.pending.entry(key.subject()).or_default().insert(key, (number, bytes));
    }

    fn get(&self, key: &Key) -> Option<&Option<Vec<u8>>> {
        Some(&self.pending.get(&key.subject())?.get(key)?.1)
    }
}

/// The driver's item store with the engine's pending writes applied. Listing an author's items
/// omits the entries that are stored only for the wallet.
pub(crate) struct View<'a> {
    pub(crate) network: NetworkId,
    pub(crate) shelf: &'a dyn Shelf,
    pub(crate) stored: &'a StoreOverlay,
}

impl Shelf for View<'_> {
    fn has_archive(&self) -> bool {
        self.shelf.has_archive()
    }

    fn archive_page(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.shelf.archive_page(key)
    }

    fn item(&self, key: &Key) -> Option<Vec<u8>> {
        match self.stored.get(key) {
            Some(bytes) => bytes.clone(),
            None => self.shelf.item(key),
        }
    }

    fn items(&self, author: &AuthorId) -> Vec<Vec<u8>> {
        let mut items = self.shelf.items(author);
        let pending = self.stored.pending.get(&Subject::Author(*author));
        let entry = |fill: u8| Key::Entry(*author, Hash([fill; 32]));
        let mut aside = self.stored.wallet_only.range(entry(0)..=entry(0xff)).peekable();
        if pending.is_none() && aside.peek().is_none() {
            return items;
        }
        let older = |key: &Key| pending.is_none_or(|pending| !pending.contains_key(key));
        let held = |key: &Key| !self.stored.wallet_only.contains(key);
        items.retain(|bytes| {
            let item = Item::decode(&self.network, bytes).ok();
            item.map(|item| Key::of(&item)).is_none_or(|key| older(&key) && held(&key))
        });
        let pending = pending.into_iter().flatten().filter(|(key, _)| held(key));
        items.extend(pending.filter_map(|(_, (_, bytes))| bytes.clone()));
        items
    }
}

/// Removes the rows with `prefix` from `state` and decodes them.
pub(crate) fn take_rows<K: Ord, V>(
    state: &mut Vec<(Vec<u8>, Vec<u8>)>,
    prefix: &[u8],
) -> Result<SortedMap<K, V>, LoadError>
where
    (K, V): BorshSerialize + BorshDeserialize,
{
    let stored = state.extract_if(.., |(key, _)| key.starts_with(prefix));
    stored
        .map(|(key, row)| codec::decode(&row, row.len()).map_err(|_| LoadError::State(key)))
        .collect()
}

pub(crate) struct Step<'a> {
    pub(crate) now_ms: u64,
    entropy: [u8; 32],
    draws: u32,
    network: NetworkId,
    shelf: &'a dyn Shelf,
    pub(crate) stored: StoreOverlay,
    last: u64,
    writes: Vec<Write>,
    outputs: Vec<Output>,
    /// The resource limits that this call has reached.
    pub(crate) caps: Vec<Cap>,
}

impl<'a> Step<'a> {
    /// Starts a call. `last` is the number of the last write batch issued.
    pub(crate) fn new(
        now_ms: u64,
        entropy: [u8; 32],
        network: NetworkId,
        shelf: &'a dyn Shelf,
        stored: StoreOverlay,
        last: u64,
    ) -> Self {
        let (writes, outputs, caps) = Default::default();
        Self { now_ms, entropy, draws: 0, network, shelf, stored, last, writes, outputs, caps }
    }

    /// Returns the call's time, in Unix seconds.
    pub(crate) fn now(&self) -> u32 {
        u32::try_from(self.now_ms / 1000).unwrap_or(u32::MAX)
    }

    pub(crate) fn limit_reached(&mut self, cap: Cap) {
        self.caps.push(cap);
    }

    /// Derives 32 fresh random bytes from the call's entropy.
    pub(crate) fn random_bytes(&mut self) -> [u8; 32] {
        self.draws += 1;
        let mut hasher = blake3::Hasher::new_derive_key("hundi v1 engine entropy");
        hasher.update(&self.entropy).update(&self.draws.to_le_bytes());
        *hasher.finalize().as_bytes()
    }

    pub(crate) fn put_item(&mut self, key: Key, bytes: Vec<u8>) {
        self.stored.write(self.last + 1, key, Some(bytes.clone()));
        self.writes.push(Write::Item { key, bytes });
    }

    /// Stores an item that the wallet needs but the replica does not hold.
    pub(crate) fn put_wallet_item(&mut self, key: Key, bytes: Vec<u8>) {
        self.put_item(key, bytes);
        self.stored.mark_wallet_only(key);
    }

    /// Returns whether the latest pending write for `key` stores an item instead of deleting it.
    pub(crate) fn has_put(&self, key: &Key) -> bool {
        matches!(self.stored.get(key), Some(Some(_)))
    }

    pub(crate) fn delete_item(&mut self, key: Key) {
        self.stored.write(self.last + 1, key, None);
        self.writes.push(Write::DeleteItem { key });
    }

    pub(crate) fn change(&mut self, change: Change) {
        match change {
            Change::Put { key, bytes } => self.put_item(key, bytes),
            Change::Delete { key } => self.delete_item(key),
        }
    }

    pub(crate) fn put_state<T: BorshSerialize>(&mut self, key: Vec<u8>, value: &T) {
        let bytes = codec::encode(value);
        // Only the last write to a key matters within one batch.
        self.writes.retain(|held| !matches!(held, Write::State { key: held, .. } if *held == key));
        self.writes.push(Write::State { key, bytes });
    }

    /// Stores an already encoded row, or deletes it if `bytes` is `None`. Unlike `put_state`, it
    /// does not deduplicate writes to one key.
    pub(crate) fn write_row(&mut self, key: Vec<u8>, bytes: Option<Vec<u8>>) {
        self.writes.push(match bytes {
            Some(bytes) => Write::State { key, bytes },
            None => Write::DeleteState { key },
        });
    }

    /// Returns whether this call has written anything so far.
    pub(crate) fn has_writes(&self) -> bool {
        !self.writes.is_empty()
    }

    pub(crate) fn delete_state(&mut self, key: Vec<u8>) {
        self.writes.push(Write::DeleteState { key });
    }

    pub(crate) fn send(&mut self, link: LinkId, payload: Payload) {
        self.outputs.push(Output::Send { link, after: 0, payload });
    }

    /// Takes back the replies to offers that this call has queued for a link.
    pub(crate) fn take_replies(&mut self, on: LinkId) -> Vec<Reply> {
        let mut replies = Vec::new();
        self.outputs.retain(|output| {
            let Output::Send { link, payload: Payload::Message(bytes), .. } = output else {
                return true;
            };
            let Ok(Message::Reply(reply)) = Message::decode(bytes) else { return true };
            if *link == on && !replies.contains(&reply) {
                replies.push(reply);
            }
            *link != on
        });
        replies
    }

    pub(crate) fn answer(&mut self, id: u64, answer: Answer) {
        self.outputs.push(Output::Answer { after: 0, id, answer });
    }

    pub(crate) fn event(&mut self, event: Event) {
        self.outputs.push(Output::Event { after: 0, event });
    }

    /// Returns the IDs of the wallet's entries that this call has changed, each once.
    pub(crate) fn changed_payments(&self) -> Vec<Hash> {
        let mut seen = SortedSet::new();
        let changed = self.outputs.iter().filter_map(|output| match output {
            Output::Event { event: Event::PaymentChanged { id, .. }, .. } => Some(*id),
            _ => None,
        });
        changed.filter(|id| seen.insert(*id)).collect()
    }

    /// Returns the number of outputs queued so far.
    pub(crate) fn outputs_len(&self) -> usize {
        self.outputs.len()
    }

    /// Queues an output. `finish` fills in its `after` field.
    pub(crate) fn emit(&mut self, output: Output) {
        self.outputs.push(output);
    }

    /// Ends the engine call. Returns its outputs, the number of the last write batch, and the
    /// writes that are not durable yet.
    pub(crate) fn finish(self) -> (Vec<Output>, u64, StoreOverlay) {
        let Self { writes, mut outputs, last, stored, .. } = self;
        let number = if writes.is_empty() { last } else { last + 1 };
        for output in &mut outputs {
            match output {
                Output::Send { after, .. }
                | Output::Publish { after, .. }
                | Output::GossipVerdict { after, .. }
                | Output::Answer { after, .. }
                | Output::Event { after, .. } => *after = number,
                Output::Persist { .. } | Output::CloseLink { .. } | Output::WakeAt { .. } => {}
            }
        }
        if number > last {
            outputs.insert(0, Output::Persist { number, writes });
        }
        (outputs, number, stored)
    }
}

impl Step<'_> {
    fn view(&self) -> View<'_> {
        View { network: self.network, shelf: self.shelf, stored: &self.stored }
    }
}

impl Shelf for Step<'_> {
    fn has_archive(&self) -> bool {
        self.shelf.has_archive()
    }

    fn archive_page(&self, key: &[u8]) -> Option<Vec<u8>> {
        self.shelf.archive_page(key)
    }

    fn item(&self, key: &Key) -> Option<Vec<u8>> {
        self.view().item(key)
    }

    fn items(&self, author: &AuthorId) -> Vec<Vec<u8>> {
        self.view().items(author)
    }
}
