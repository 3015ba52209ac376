//! Construction of outgoing sync messages: one turn at a time, in priority order.

use super::have::{self, QueuedItem, Rank, SentVector, author_inventory, bank_vector};
use super::message::{
    Banks, Bucket, Estimate, MESSAGE_BYTES_MAX, Message, Stream, Turn, split_into_messages,
};
use super::range;
use super::symbols::SYMBOL_BYTES;
use super::vector::{Vector, Want};
use super::{
    EVIDENCE_SENT_MAX, ITEMS_PER_TURN_MAX, Out, Session, VECTORS_PER_TURN_MAX, WINDOW_BYTES_MAX,
    Work,
};
use crate::codec::List;
use crate::replica::range::Range;
use crate::replica::{Key, Replica, Shelf};
use crate::sort::OrderBy;
use alloc::boxed::Box;
use alloc::vec::Vec;

/// Number of records moved from the per-author work queue to the send queue at once, so that they
/// can be sorted by priority.
const EXPANSION_BATCH_ITEMS: usize = 512;

impl Session {
    /// Sends the pending control messages and as many records as the send window allows, then ends
    /// the turn.
    pub(super) fn send_turn(&mut self, replica: &Replica, shelf: &dyn Shelf, outs: &mut Vec<Out>) {
        let before = outs.len();
        let may_start_streams = !self.peer_busy && !self.is_busy();
        if self.turns <= 1
            && !core::mem::replace(&mut self.scope_sent, true)
            && self.scope(replica) != Range::ALL
        {
            outs.push(Out::Send(Message::Scope(self.scope(replica)).encode()));
        }
        self.send_head_requests(outs, Message::HeadAsk);
        self.send_items(replica, shelf, outs);
        self.send_banks(replica, outs);
        let wants = core::mem::take(&mut self.wants);
        let mut leads_to_items = !wants.is_empty();
        self.send_in_messages(
            wants,
            |want: &Want| encoded_len(|bytes| want.encode_to(bytes)),
            outs,
            Message::Wants,
        );
        self.send_vectors(replica, shelf, outs);
        leads_to_items |= !self.sent_vectors.is_empty();
        self.request_more_symbols(replica, shelf, outs);
        self.send_ranges(replica, outs);
        self.send_alert_ranges(replica, outs);
        // Search more ranges of authors for differences only once some records have been
        // transferred, or none are expected, so that a brief connection still delivers records.
        self.send_symbols(
            may_start_streams && (self.made_progress || !leads_to_items),
            replica,
            outs,
        );
        self.send_cache_requests(outs);
        // The initiator's opening turn never offers the cache or finishes the session.
        let opening = self.initiator && self.turns == 0;
        if outs.len() == before && !opening && self.is_idle_except_cache() {
            self.offer_cache(replica, shelf, outs);
        }
        self.finished = outs.len() == before && !opening && self.is_idle_except_cache();
        let turn = match (self.finished, self.is_busy()) {
            (true, _) => Turn::Finished(self.core_digest(replica, self.initiator)),
            (false, true) => Turn::Busy,
            (false, false) => Turn::More,
        };
        outs.push(Out::Send(Message::Turn(turn).encode()));
    }

    fn message_bytes(&self) -> usize {
        self.config.message_bytes_max.min(MESSAGE_BYTES_MAX)
    }

    pub(super) fn send_in_messages<T>(
        &self,
        values: impl IntoIterator<Item = T>,
        bytes: impl Fn(&T) -> usize,
        outs: &mut Vec<Out>,
        message: impl Fn(Vec<T>) -> Message,
    ) {
        split_into_messages(values, self.message_bytes().saturating_sub(16), bytes, outs, message);
    }

    fn send_head_requests(&mut self, outs: &mut Vec<Out>, message: fn(Vec<u64>) -> Message) {
        let tags = core::mem::take(&mut self.head_ask);
        self.send_in_messages(tags, |_| 5, outs, message);
    }

    /// Adds items to the send queue. If it overflows, the lowest-priority items are dropped.
    pub(super) fn queue_items(&mut self, due: Vec<QueuedItem>) {
        for item in due {
            let evidence = matches!(item.0, Rank::EvidenceGrant | Rank::Evidence);
            if !evidence && self.evidence_sent.contains(&item.2) {
                continue;
            }
            if self.due.insert(item) && self.due.len() > 2 * ITEMS_PER_TURN_MAX {
                let dropped = self.due.pop_last();
                dropped.iter().for_each(|(.., key)| self.not_sent(key));
            }
        }
    }

    fn expand_work(&mut self, replica: &Replica, shelf: &dyn Shelf) {
        let enough = self.due.len() + EXPANSION_BATCH_ITEMS;
        while self.due.len() < enough {
            let Some(work) = self.work.pop_front() else { return };
            let mut due = Vec::new();
            let id = match &work {
                Work::All(id) | Work::Lacking(id, _) | Work::Entries(id, _) => *id,
                Work::Wanted(_, told) => told.author,
            };
            let own = self.config.own.contains(&id);
            let Some(author) = replica.peek(&id, shelf) else { continue };
            match work {
                Work::All(_) => have::queue_all_items(&author, id, own, &mut due),
                Work::Lacking(_, theirs) => {
                    due = have::compare(replica.trust(), &author, id, &self.keys, &theirs, own).due;
                }
                Work::Entries(_, theirs) => {
                    have::queue_missing_entries(&author, id, &self.keys, &theirs, own, &mut due);
                }
                Work::Wanted(want, told) => {
                    have::queue_wanted_items(&author, id, &want, &told, own, &mut due)
                }
            }
            self.queue_items(due);
        }
    }

    fn send_items(&mut self, replica: &Replica, shelf: &dyn Shelf, outs: &mut Vec<Out>) {
        let (mut bytes, mut items, mut has_alerts) = (0, 0, true);
        while bytes < self.window && items < ITEMS_PER_TURN_MAX {
            // Freezes and double-spend proofs are sent right after the certificates, and have a
            // separate byte budget.
            let is_certificate = |(rank, ..): &QueuedItem| *rank == Rank::Certificate;
            if !self.due.first().is_some_and(is_certificate) && core::mem::take(&mut has_alerts) {
                items += self.send_alerts(replica, outs);
            }
            // Send records from the best-effort cache last, since the other records may include
            // grants that they depend on.
            if self.due.first().is_none_or(|(rank, ..)| *rank == Rank::Cache) {
                self.expand_work(replica, shelf);
            }
            let Some((rank, _, key)) = self.due.pop_first() else { break };
            if matches!(rank, Rank::Entry | Rank::Cache) {
                if self.others_items_left == 0 {
                    self.not_sent(&key);
                    continue;
                }
                self.others_items_left -= 1;
            }
            if matches!(rank, Rank::EvidenceGrant | Rank::Evidence) {
                if self.evidence_sent.contains(&key) {
                    continue;
                }
                if self.evidence_sent.len() < EVIDENCE_SENT_MAX {
                    self.evidence_sent.insert(key);
                }
            }
            self.mark_offer_sent(&key);
            outs.push(Out::SendItem(key));
            self.made_progress = true;
            bytes += estimated_bytes(&key);
            items += 1;
        }
        self.window = (self.window * 2).min(WINDOW_BYTES_MAX);
    }

    fn send_banks(&mut self, replica: &Replica, outs: &mut Vec<Out>) {
        let banks = core::mem::take(&mut self.banks);
        for answer in [true, false] {
            let of = banks.iter().filter(|(of, _)| *of == answer);
            let vectors = of.map(|(_, bank)| bank_vector(replica, &self.keys, *bank));
            let size = |vector: &_| crate::codec::encode(vector).len();
            self.send_in_messages(vectors, size, outs, |banks| {
                Message::Banks(Banks { answer, banks: List::new(banks).unwrap_or_default() })
            });
        }
    }

    pub(super) fn send_vectors(
        &mut self,
        replica: &Replica,
        shelf: &dyn Shelf,
        outs: &mut Vec<Out>,
    ) {
        while let Some((range, ..)) = self.pending_vectors.front().copied() {
            if self.sent_vectors.len() >= VECTORS_PER_TURN_MAX {
                return;
            }
            let mut vectors = Vec::new();
            while let Some((_, author, id)) =
                self.pending_vectors.pop_front_if(|(of, ..)| *of == range)
            {
                let known = id.and_then(|id| Some((id, replica.peek(&id, shelf)?)));
                let known = known.map(|(id, author)| (id, author_inventory(&author, &self.keys)));
                self.sent_vectors.push(known.as_ref().map(|(id, held)| SentVector::of(*id, held)));
                vectors.push(Vector { author, held: known.map(|(_, held)| held) });
                if self.sent_vectors.len() >= VECTORS_PER_TURN_MAX {
                    break;
                }
            }
            let size = |vector: &Vector| encoded_len(|bytes| vector.encode_to(bytes));
            self.send_in_messages(vectors, size, outs, |vectors| Message::Have(range, vectors));
        }
    }

    fn request_more_symbols(&mut self, replica: &Replica, shelf: &dyn Shelf, outs: &mut Vec<Out>) {
        let whole = self.whole(replica);
        for (stream, next, close) in self.receiver.next_requests() {
            let sketches = !close && !self.sketched;
            let whole = whole.filter(|whole| sketches && stream == Stream::Core(*whole));
            self.sketched |= whole.is_some();
            let estimate = whole.map(|whole| {
                let own = self.own_positions(replica, shelf);
                let own = own.into_iter().map(|position| (position >> 48) as u16).collect();
                Estimate { sketch: self.sketch(replica, whole), own }
            });
            outs.push(Out::Send(
                Message::More(stream, next as u16, estimate.map(Box::new)).encode(),
            ));
        }
    }

    fn send_ranges(&mut self, replica: &Replica, outs: &mut Vec<Out>) {
        let ranges = core::mem::take(&mut self.ranges);
        let mut ranges: Vec<Range> = ranges.into_iter().collect();
        ranges.order_by(Range::first);
        let authors = |range: &Range| self.visible_in(replica, *range).count() as u64;
        self.looks = self.looks.saturating_add(ranges.iter().map(authors).sum());
        let bucket = |range| range::bucket(|it| self.visible_in(replica, it), &self.keys, range);
        self.send_in_messages(ranges.into_iter().map(bucket), Bucket::bytes, outs, Message::Ranges);
    }

    fn send_symbols(&mut self, may_start_streams: bool, replica: &Replica, outs: &mut Vec<Out>) {
        let per_message = (self.message_bytes().saturating_sub(16) / SYMBOL_BYTES).max(1);
        for due in self.sender.turn(may_start_streams) {
            let (symbols, looks) = self.stream_symbols(replica, due.stream, due.to);
            // Finish this turn even if it exceeds the work budget. The next check ends the session.
            self.looks = self.looks.saturating_add(looks + due.to as u64);
            let from = self.sender.send_from(&due, &symbols);
            let chunks = symbols.get(from..).unwrap_or_default().chunks(per_message);
            for (at, chunk) in chunks.enumerate() {
                let start = (from + at * per_message) as u16;
                let message = Message::Symbols(due.stream, start, chunk.to_vec());
                outs.push(Out::Send(message.encode()));
            }
        }
    }

    fn send_cache_requests(&mut self, outs: &mut Vec<Out>) {
        let asked = core::mem::take(&mut self.cache_ask);
        let message = |tags| Message::CacheAsk(List::new(tags).unwrap_or_default());
        self.send_in_messages(asked, |_| 8, outs, message);
    }
}

/// Returns the approximate size of an item, in bytes, as charged to the send window.
fn estimated_bytes(key: &Key) -> usize {
    match key {
        Key::Checkpoint(_) | Key::Proof(_) | Key::Grant(..) => 400,
        _ => 300,
    }
}

fn encoded_len(put: impl FnOnce(&mut Vec<u8>)) -> usize {
    let mut bytes = Vec::new();
    put(&mut bytes);
    bytes.len()
}
