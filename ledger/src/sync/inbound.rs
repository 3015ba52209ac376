//! Handlers for incoming sync messages.

use super::have::{self, queue_missing_bank_records};
use super::message::{Banks, Bucket, Estimate, Message, OPEN_FORCE, Stream};
use super::offer::OUTSIDE_BITS;
use super::range::{self, Differences};
use super::streams::StreamOutcome;
use super::symbols::{Difference, Element, Symbol, sum};
use super::terms::HeadMode;
use super::vector::{Run, Vector, Want};
use super::{
    EVIDENCE_SENT_MAX, MESSAGES_PER_TURN_MAX, Out, QUEUED_AUTHORS_MAX, SUSPECTS_MAX,
    SYMBOLS_PER_TURN_MAX, Session, Stage, SyncError, VECTORS_PER_TURN_MAX, Work,
};
use crate::id::AuthorId;
use crate::record::item::{Item, Subject};
use crate::replica::range::Range;
use crate::replica::{Key, Replica, Shelf};
use crate::sorted::SortedMap;
use alloc::vec::Vec;

impl Session {
    pub(super) fn handle_message(
        &mut self,
        message: Message,
        replica: &Replica,
        shelf: &dyn Shelf,
    ) -> Result<Vec<Out>, SyncError> {
        if !matches!(message, Message::Item(_)) {
            self.messages = self.messages.saturating_add(1);
            if self.messages > MESSAGES_PER_TURN_MAX {
                return Err(SyncError::TooManyMessages);
            }
        }
        match (self.stage, message) {
            (_, Message::Item(item)) => return Ok(self.handle_item(item, replica, shelf)),
            (Stage::Waiting, Message::Open(values)) => {
                return Ok(self.answer_opening(false, values, replica, shelf));
            }
            (Stage::Waiting, Message::OpenMore(flags, values)) => {
                self.handle_flags(flags, replica);
                self.stage = Stage::Opened { force: flags & OPEN_FORCE != 0, values };
            }
            (Stage::Running, Message::Equal(value)) if self.initiator && self.turns == 0 => {
                self.stage = Stage::Done;
                return Ok(alloc::vec![Out::Done { in_sync: self.digest_matches(replica, value) }]);
            }
            (Stage::Waiting | Stage::Done, _) => return Err(SyncError::NotDue),
            (Stage::Opened { .. }, Message::Scope(range)) => self.peer_scope = range,
            (_, Message::Scope(range)) if self.initiator && self.turns == 0 => {
                self.peer_scope = range;
            }
            (_, Message::Flags(flags)) if self.initiator && self.turns == 0 => {
                self.handle_flags(flags, replica);
            }
            (_, Message::Turn(turn)) => return self.handle_turn(turn, replica, shelf),
            (_, Message::Symbols(stream, start, symbols)) => {
                self.handle_symbols(stream, usize::from(start), symbols, replica, shelf)?;
            }
            (Stage::Running, message) => self.handle_reconciliation(message, replica, shelf)?,
            _ => return Err(SyncError::NotDue),
        }
        Ok(Vec::new())
    }

    fn handle_reconciliation(
        &mut self,
        message: Message,
        replica: &Replica,
        shelf: &dyn Shelf,
    ) -> Result<(), SyncError> {
        match message {
            Message::Have(range, vectors) => self.handle_vectors(range, vectors, replica, shelf)?,
            Message::Wants(wants) => self.handle_wants(&wants),
            Message::More(stream, next, estimate) => {
                let estimate = estimate.map(|estimate| *estimate);
                self.handle_more(stream, usize::from(next), estimate, replica, shelf)?;
            }
            Message::Ranges(buckets) => self.handle_ranges(&buckets, replica)?,
            Message::AlertRanges(buckets) if self.head_mode() == HeadMode::Alerts => {
                self.handle_alert_ranges(&buckets, replica)?;
            }
            Message::Banks(banks) => self.handle_banks(&banks, replica),
            Message::HeadAsk(tags) => {
                let looks = self.handle_head_ask(&tags.into_iter().collect(), replica, shelf);
                self.charge_work(looks)?;
            }
            // This peer may see only its own records, so hide the local cache: request everything
            // that the peer offers, and ignore its requests.
            Message::Cache(tags) if self.terms.filter.is_some() => self.ask_for_cached(tags.iter()),
            Message::CacheAsk(_) if self.terms.filter.is_some() => {}
            Message::Cache(tags) => {
                self.charge_work(replica.cached_len() as u64)?;
                self.handle_cache_offer(&tags, replica);
            }
            Message::CacheAsk(tags) => {
                self.charge_work(replica.cached_len() as u64)?;
                self.handle_cache_ask(&tags, replica, shelf)?;
            }
            _ => return Err(SyncError::NotDue),
        }
        Ok(())
    }

    fn handle_item(&mut self, item: Vec<u8>, replica: &Replica, shelf: &dyn Shelf) -> Vec<Out> {
        self.made_progress = true;
        let passes = match Item::decode(&replica.network(), &item) {
            Ok(Item::Entry(entry)) => {
                let (passes, is_suspicious) = self.guard.check_entry(&entry, replica, shelf);
                if is_suspicious && passes && self.suspects.len() < SUSPECTS_MAX {
                    self.suspects.insert(entry.header().author);
                }
                passes
            }
            // Do not echo a proof back to the peer that sent it.
            Ok(Item::Proof(proof)) if self.evidence_sent.len() < EVIDENCE_SENT_MAX => {
                self.evidence_sent.insert(Key::Proof(proof.author()));
                true
            }
            Ok(Item::Checkpoint(record)) => {
                if self.awaiting_checkpoint.contains_key(&record.author) {
                    self.checkpoints_received.insert(record.author);
                }
                true
            }
            _ => true,
        };
        if passes { alloc::vec![Out::Received(item)] } else { Vec::new() }
    }

    /// Charges `looks` units of work to the session, and fails if that exceeds its budget.
    pub(super) fn charge_work(&mut self, looks: u64) -> Result<(), SyncError> {
        self.looks = self.looks.saturating_add(looks);
        if self.looks > self.config.looks_max { Err(SyncError::TooManyLooks) } else { Ok(()) }
    }

    fn handle_symbols(
        &mut self,
        stream: Stream,
        start: usize,
        symbols: Vec<Symbol>,
        replica: &Replica,
        shelf: &dyn Shelf,
    ) -> Result<(), SyncError> {
        self.symbols_received += symbols.len();
        if self.symbols_received > SYMBOLS_PER_TURN_MAX {
            return Err(SyncError::TooManySymbols);
        }
        let whole = self.whole(replica);
        if let Stream::Core(range) = stream {
            if whole.and_then(|whole| whole.and(&range)) != Some(range) {
                return Ok(()); // Ignore set-reconciliation data that the peer sent before it learnt which authors this side syncs.
            }
            self.core_symbols_received = true;
        }
        let whole = whole.unwrap_or_default();
        let mut looks = 0;
        let mut receiver = core::mem::take(&mut self.receiver);
        let outcome = receiver.receive_symbols(whole, stream, start, symbols, |count| {
            let (ours, looked) = self.stream_symbols(replica, stream, count);
            // Each message makes the decoder reprocess all set-reconciliation symbols received so
            // far, so count them all against the session's work limit.
            looks += looked + count as u64;
            ours
        });
        self.receiver = receiver;
        self.charge_work(looks)?;
        match outcome {
            StreamOutcome::Nothing | StreamOutcome::More => Ok(()),
            StreamOutcome::TooMuch => {
                self.fall_back(stream, replica);
                Ok(())
            }
            StreamOutcome::All(found) => {
                self.charge_work(looks)?;
                self.handle_differences(stream, &found, replica, shelf);
                Ok(())
            }
        }
    }

    /// Acts on each bank or author that set reconciliation found to differ: queues its records, a
    /// request for them, or a list of those stored locally.
    fn handle_differences(
        &mut self,
        stream: Stream,
        found: &[Difference],
        replica: &Replica,
        shelf: &dyn Shelf,
    ) {
        let mut found: SortedMap<u64, i64> =
            found.iter().map(|one| (one.author, one.delta)).collect();
        if found.is_empty() {
            return;
        }
        // Whether the peer has this bank or author, or `None` if the decoded state hash is invalid.
        let peer_holds = |delta: i64, ours: u32| match u32::try_from(delta + i64::from(ours)) {
            Ok(0) => Some(false),
            Ok(_) => Some(true),
            Err(_) => None,
        };
        match stream {
            Stream::Core(range) => {
                let mut ours = Vec::new();
                for (_, id, element) in self.visible_in(replica, range) {
                    if let Some(delta) = found.remove(&self.keys.author(id)) {
                        ours.push((*id, peer_holds(delta, self.keys.state(element))));
                    }
                }
                for (id, held) in ours {
                    match held {
                        Some(true) => self.queue_vector(range, self.keys.author(&id), Some(id)),
                        Some(false) => self.add_work(Work::All(id), id),
                        None => {}
                    }
                }
                let foreign =
                    found.into_iter().filter(|(_, delta)| peer_holds(*delta, 0) == Some(true));
                foreign.for_each(|(author, _)| self.queue_vector(range, author, None));
            }
            Stream::Head => {
                for (subject, element) in self.head(replica) {
                    let Element { author, state } = self.keys.element(&subject, &element);
                    let Some(held) =
                        found.remove(&author).and_then(|delta| peer_holds(delta, state))
                    else {
                        continue;
                    };
                    match subject {
                        Subject::Bank(bank) if held => drop(self.banks.insert((false, bank))),
                        _ => {
                            self.queue_head_subject(replica, shelf, &subject);
                            self.head_ask.extend(held.then_some(author));
                        }
                    }
                }
                self.head_ask.extend(found.into_keys());
            }
        }
    }

    pub(super) fn queue_vector(&mut self, range: Range, author: u64, id: Option<AuthorId>) {
        if self.pending_vectors.len() < QUEUED_AUTHORS_MAX {
            self.pending_vectors.push_back((range, author, id));
        }
    }

    fn handle_more(
        &mut self,
        stream: Stream,
        next: usize,
        estimate: Option<Estimate>,
        replica: &Replica,
        shelf: &dyn Shelf,
    ) -> Result<(), SyncError> {
        let whole = self.whole(replica).filter(|whole| stream == Stream::Core(*whole));
        let Some((whole, Estimate { sketch, own })) = whole.zip(estimate) else {
            self.sender.extend_stream(stream, next, 0);
            return Ok(());
        };
        self.charge_work(self.visible_in(replica, whole).count() as u64)?;
        let ours = self.sketch(replica, whole);
        let differ = super::sketch::estimate(&ours, &sketch);
        let theirs = own.into_iter().map(|place| u64::from(place) << 48);
        let own: Vec<u64> = self.own_positions(replica, shelf).into_iter().chain(theirs).collect();
        self.sender.plan(whole, differ, next, &own, self.keys.start);
        Ok(())
    }

    pub(super) fn sketch(&self, replica: &Replica, whole: Range) -> super::sketch::Sketch {
        super::sketch::sketch(self.visible_in(replica, whole).map(|(_, id, element)| Element {
            author: self.keys.author(id),
            state: self.keys.state(element),
        }))
    }

    /// Returns the id hashes of the authors that belong to this device and have log entries to
    /// send.
    pub(super) fn own_positions(&self, replica: &Replica, shelf: &dyn Shelf) -> Vec<u64> {
        let sends = |id: &&AuthorId| {
            replica.peek(id, shelf).is_some_and(|known| known.entries().next().is_some())
        };
        let own = self.config.own.iter().filter(sends).take(super::message::OWN_NAMED_MAX);
        own.map(|id| replica.positions().of(id)).collect()
    }

    fn handle_vectors(
        &mut self,
        range: Range,
        vectors: Vec<Vector>,
        replica: &Replica,
        shelf: &dyn Shelf,
    ) -> Result<(), SyncError> {
        let mut by_tag: SortedMap<u64, (u16, Vector)> = SortedMap::new();
        for vector in vectors {
            let index = self.vectors_received;
            self.vectors_received = self.vectors_received.saturating_add(1);
            if usize::from(self.vectors_received) <= VECTORS_PER_TURN_MAX {
                self.listings.note(range, &vector);
                by_tag.insert(vector.author, (index, vector));
            }
        }
        // A peer that may see only its own records must identify any other author by a long prefix
        // of its id hash. With a short prefix, it could force a scan of all of a large bank's
        // authors.
        let searched = match self.terms.filter.filter(|_| range.bits() < OUTSIDE_BITS) {
            Some(filter) => range.and(&filter.shown),
            None => Some(range),
        };
        let mut looks = 0;
        for (position, id, _) in searched.into_iter().flat_map(|it| replica.positioned_in(it)) {
            looks += 1;
            let Some((index, vector)) = by_tag.remove(&self.keys.author(id)) else { continue };
            let Some(author) = replica.peek(id, shelf) else { continue };
            let Some(theirs) = vector.held else {
                if !self.is_hidden(position) {
                    self.add_work(Work::All(*id), *id);
                }
                continue;
            };
            let own = self.config.own.contains(id);
            let compared = have::compare(replica.trust(), &author, *id, &self.keys, &theirs, own);
            if self.is_hidden(position) {
                // This author is hidden from the peer. Besides the missing entries, request the
                // peer's first and last entry of each of the author's logs, even if already stored
                // here. Delivering the first entitles the peer to the author's settlement outcomes,
                // and the last reveals a double spend. Requesting all entries would let a payer
                // exhaust a relay's data budget.
                let ends = |run: &Option<Run>| run.as_ref().map_or(0, Run::first_and_last);
                let money = compared.want.money | ends(&theirs.money);
                let documents = compared.want.documents | ends(&theirs.documents);
                let want = Want { index, money, documents, ..compared.want };
                self.wants.extend(Some(want).filter(|want| !want.is_empty()));
                continue;
            }
            let want = Want { index, ..compared.want };
            if !want.is_empty() {
                self.wants.push(want);
            }
            if compared.awaits_checkpoint && self.awaiting_checkpoint.len() < VECTORS_PER_TURN_MAX {
                self.awaiting_checkpoint.insert(*id, theirs.clone());
            }
            if !compared.due.is_empty() {
                self.add_work(Work::Lacking(*id, theirs), *id);
            }
        }
        // The peer's remaining lists are for authors unknown here. Request all their records,
        // unless this node does not store that range of authors.
        if replica.scope().and(&range).is_some() {
            for (index, vector) in by_tag.into_values() {
                self.wants.extend(vector.held.map(|theirs| have::want_all(&theirs, index)));
            }
        }
        self.charge_work(looks)
    }

    fn handle_wants(&mut self, wants: &[Want]) {
        for want in wants {
            // Serve at most one request for each author whose records this side listed, so that
            // repeated requests cause no extra work.
            let sent = self.sent_vectors.get_mut(usize::from(want.index)).and_then(Option::take);
            if let Some(told) = sent {
                self.add_work(Work::Wanted(*want, told), told.author);
            }
        }
    }

    fn handle_ranges(&mut self, buckets: &[Bucket], replica: &Replica) -> Result<(), SyncError> {
        for bucket in buckets {
            let range = bucket.range;
            // Require ascending, disjoint ranges, so that no author is scanned twice in a turn.
            if self.ranges_from.is_none_or(|from| range.first() < from) {
                continue;
            }
            self.ranges_from = range.last().checked_add(1);
            self.charge_work(self.visible_in(replica, range).count() as u64)?;
            let mut differences = Differences::default();
            range::compare(|it| self.visible_in(replica, it), &self.keys, bucket, &mut differences);
            differences.ranges.into_iter().for_each(|range| self.queue_range(range));
            for (author, id) in differences.differing {
                self.queue_vector(range, author, id);
            }
            differences.lacking.into_iter().for_each(|id| self.add_work(Work::All(id), id));
        }
        Ok(())
    }

    fn handle_banks(&mut self, banks: &Banks, replica: &Replica) {
        let mut due = Vec::new();
        for theirs in banks.banks.iter() {
            queue_missing_bank_records(replica, &self.keys, theirs, &mut due);
            if !banks.answer && replica.trust().network().bank(theirs.bank).is_some() {
                self.banks.insert((true, theirs.bank));
            }
        }
        self.queue_items(due);
    }

    /// Computes the first `count` set-reconciliation symbols from the local records that `stream`
    /// covers. Also returns the number of banks and authors examined.
    pub(super) fn stream_symbols(
        &self,
        replica: &Replica,
        stream: Stream,
        count: usize,
    ) -> (Vec<Symbol>, u64) {
        let (mut symbols, mut looks) = (alloc::vec![Symbol::default(); count], 0);
        match stream {
            Stream::Core(range) => {
                let elements = self.visible_in(replica, range).map(|(_, id, element)| {
                    looks += 1;
                    Element { author: self.keys.author(id), state: self.keys.state(element) }
                });
                sum(elements, 0, &mut symbols);
            }
            Stream::Head => {
                let elements = self.head(replica).map(|(subject, element)| {
                    looks += 1;
                    self.keys.element(&subject, &element)
                });
                sum(elements, 0, &mut symbols);
            }
        }
        (symbols, looks)
    }
}
