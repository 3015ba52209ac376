//! Streams of set-reconciliation symbols (coded sums that reveal which authors differ between two
//! peers): scheduling of outgoing symbols, and buffering of incoming ones until they decode.
//!
//! If few authors differ, one stream covers all of them. Otherwise the authors are split by id hash
//! into ranges that decode and transfer independently. Each turn starts more ranges, so even a
//! brief connection makes progress. Ranges that contain the node's own authors go first, and the
//! rest start at an offset that changes with every connection.

use super::SYMBOLS_PER_TURN_MAX;
use super::message::Stream;
use super::symbols::{Decoder, Difference, STREAM_SYMBOLS_MAX, Symbol};
use crate::replica::range::Range;
use crate::sort::OrderBy;
use crate::sorted::SortedMap;
use alloc::vec::Vec;

/// Number of set-reconciliation symbols in the first batch sent to find which authors differ. If
/// ten authors differ, this batch is enough 97 % of the time.
pub(super) const INITIAL_CORE_SYMBOLS: usize = 28;
/// Number of set-reconciliation symbols first sent for bank records, freezes and double-spend
/// proofs.
pub(super) const INITIAL_HEAD_SYMBOLS: usize = 8;
/// Largest estimated number of differing authors that is reconciled in one go. Above it, the
/// authors are split into ranges that are reconciled separately.
const UNSPLIT_DIFFERENCES_MAX: u64 = 48;
/// Target for splitting the authors into ranges: at most this many in each range are expected to
/// differ between the peers.
const RANGE_DIFFERENCES_MAX: u64 = 24;
/// Number of differing authors that set reconciliation aims to find in the first turn after
/// splitting the authors into ranges. The number doubles in later turns.
const INITIAL_WINDOW_AUTHORS: u64 = 24;
/// Maximum number of differing authors that set reconciliation aims to find in one turn. It limits
/// how many ranges of authors are started at once.
const WINDOW_AUTHORS_MAX: u64 = 512;
/// Maximum length, in bits, of the id-hash prefixes by which authors are split into ranges.
const BITS_MAX: u8 = 40;
/// Maximum number of received set-reconciliation symbols that are buffered until their streams
/// decode.
const BUFFERED_SYMBOLS_MAX: usize = 4096;

/// A span of set-reconciliation symbols that is queued for sending.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct PendingSymbols {
    pub(super) stream: Stream,
    /// Number of the stream's set-reconciliation symbols that the peer already has.
    pub(super) from: usize,
    /// Number of set-reconciliation symbols that the peer will have once this span is sent.
    pub(super) to: usize,
}

/// The schedule for reconciling a large set difference as one stream per subrange of authors.
#[derive(Clone, Debug)]
struct Plan {
    /// The range of author-id hashes to reconcile, which is split into 2^`bits` subranges.
    whole: Range,
    bits: u8,
    /// Initial number of set-reconciliation symbols per subrange.
    symbols: usize,
    /// Indexes of the subranges to reconcile first, because they contain an author that belongs to
    /// this device or to the peer.
    first: Vec<u64>,
    /// Number of subranges in `first` that have been sent.
    first_sent: usize,
    /// Index of the subrange to reconcile after those in `first`. The rest follow in order,
    /// wrapping around, and `walked` counts them.
    start: u64,
    walked: u64,
    /// Expected number of differing authors per subrange.
    differ: u64,
    window: u64,
    /// Number of subranges whose reconciliation started in the last turn or, if none did, the
    /// number that were sent more symbols.
    begun: usize,
}

impl Plan {
    /// Returns the next subrange of authors to reconcile, and how many symbols to send for it.
    /// Subranges with either device's own authors get twice as many, so that they decode without
    /// another round trip.
    fn next(&mut self) -> Option<(Range, usize)> {
        if let Some(number) = self.first.get(self.first_sent).copied() {
            self.first_sent += 1;
            return self.range(number).map(|range| (range, 2 * self.symbols));
        }
        let count = 1u64 << self.bits;
        while self.walked < count {
            let number = self.start.wrapping_add(self.walked) % count;
            self.walked += 1;
            if !self.first.contains(&number) {
                return self.range(number).map(|range| (range, self.symbols));
            }
        }
        None
    }

    fn range(&self, number: u64) -> Option<Range> {
        let bits = self.whole.bits() + self.bits;
        Range::new(bits, self.whole.first() | number.checked_shl(64 - u32::from(bits)).unwrap_or(0))
    }

    fn is_done(&self) -> bool {
        self.first_sent >= self.first.len() && self.walked >= 1 << self.bits
    }
}

/// Scheduler for outgoing streams of set-reconciliation symbols.
#[derive(Clone, Debug, Default)]
pub(super) struct Sender {
    due: Vec<PendingSymbols>,
    plan: Option<Plan>,
    /// The first set-reconciliation symbol of each stream sent in the last turn. It sums the whole
    /// set, so it reveals whether the set has changed since.
    first_symbols: SortedMap<Stream, Symbol>,
    /// The previous value of `first_symbols`, while a turn is being built.
    previous_first_symbols: SortedMap<Stream, Symbol>,
}

impl Sender {
    /// Returns whether nothing is left to send.
    pub(super) fn is_done(&self) -> bool {
        self.due.is_empty() && self.plan.as_ref().is_none_or(Plan::is_done)
    }

    /// Queues the first `symbols` set-reconciliation symbols of a stream.
    pub(super) fn begin(&mut self, stream: Stream, symbols: usize) {
        self.due.push(PendingSymbols { stream, from: 0, to: symbols });
    }

    /// Queues more set-reconciliation symbols for a stream that the peer could not decode from the
    /// `next` symbols it has, bringing the total to at least `least`. Does nothing unless the
    /// stream was sent in the last turn.
    pub(super) fn extend_stream(&mut self, stream: Stream, next: usize, least: usize) {
        let to = (next + (next / 2).max(8)).max(least).min(STREAM_SYMBOLS_MAX);
        let asked = self.due.iter().any(|due| due.stream == stream);
        if next < to && !asked && self.first_symbols.contains_key(&stream) {
            self.due.push(PendingSymbols { stream, from: next, to });
        }
    }

    /// Plans set reconciliation of the authors in `whole`, of which about `differ` differ between
    /// the peers. A large difference is split into subranges. Those that contain an author-id hash
    /// from `own` are sent first, and the rest follow from the hash `start` onwards.
    pub(super) fn plan(&mut self, whole: Range, differ: u64, next: usize, own: &[u64], start: u64) {
        if self.plan.is_some() {
            return;
        }
        let most = BITS_MAX.saturating_sub(whole.bits());
        if differ <= UNSPLIT_DIFFERENCES_MAX || most == 0 {
            return self.extend_stream(Stream::Core(whole), next, symbols_for(differ));
        }
        let bits = (1..most).find(|bits| differ >> bits <= RANGE_DIFFERENCES_MAX).unwrap_or(most);
        let number = |position: u64| (position << whole.bits()) >> (64 - bits);
        let own = own.iter().copied().filter(|position| whole.contains(*position));
        let mut first: Vec<u64> = own.map(number).collect();
        first.order_by(|it| *it);
        first.dedup();
        let differ = (differ >> bits).max(1);
        self.plan = Some(Plan {
            whole,
            bits,
            symbols: symbols_for(differ),
            first,
            first_sent: 0,
            start: number(start),
            walked: 0,
            differ,
            window: INITIAL_WINDOW_AUTHORS,
            begun: 0,
        });
    }

    /// Returns the set-reconciliation symbols to send in this turn, starting new subranges only if
    /// `new` is set. Streams beyond the per-turn limit are dropped, and the peer falls back to
    /// comparing range hashes for them.
    pub(super) fn turn(&mut self, new: bool) -> Vec<PendingSymbols> {
        self.previous_first_symbols = core::mem::take(&mut self.first_symbols);
        let mut left = SYMBOLS_PER_TURN_MAX;
        let mut fits = |due: &PendingSymbols| match left.checked_sub(due.to) {
            Some(rest) => {
                left = rest;
                true
            }
            None => false,
        };
        let mut due = core::mem::take(&mut self.due);
        due.retain(&mut fits);
        // The peer is waiting for a reply, so the first subranges of authors are started even if
        // `new` is false.
        let begun = |plan: &mut Plan| plan.walked + plan.first_sent as u64 > 0;
        let Some(plan) = self.plan.as_mut() else { return due };
        // If the peer needs more symbols for most of the author ranges started last, send those
        // before starting new ranges, so that a brief connection completes some.
        if begun(plan) && (!new || 2 * due.len() > plan.begun) {
            plan.begun = due.len();
            return due;
        }
        let ranges = (plan.window / plan.differ).max(1);
        plan.window = (plan.window * 2).min(WINDOW_AUTHORS_MAX);
        let before = due.len();
        for _ in 0..ranges {
            // Check that this turn has room for the next subrange's symbols before taking it from
            // the plan, so that no subrange is skipped.
            if left < 2 * plan.symbols {
                break;
            }
            let Some((range, to)) = plan.next() else { break };
            left -= to;
            due.push(PendingSymbols { stream: Stream::Core(range), from: 0, to });
        }
        plan.begun = due.len() - before;
        due
    }

    /// Returns the index of the first symbol to send, which is 0 if the set has changed since the
    /// stream's earlier symbols were sent.
    pub(super) fn send_from(&mut self, due: &PendingSymbols, symbols: &[Symbol]) -> usize {
        let first = symbols.first().copied().unwrap_or_default();
        let same = self.previous_first_symbols.get(&due.stream) == Some(&first);
        self.first_symbols.insert(due.stream, first);
        if same { due.from } else { 0 }
    }

    pub(super) fn bytes(&self) -> usize {
        let first = self.plan.as_ref().map_or(0, |plan| plan.first.capacity() * 8);
        self.due.capacity() * size_of::<PendingSymbols>()
            + (self.first_symbols.len() + self.previous_first_symbols.len())
                * 2
                * (size_of::<Stream>() + size_of::<Symbol>())
            + first
    }
}

/// Returns the number of set-reconciliation symbols that usually suffices to decode `differ`
/// differences.
fn symbols_for(differ: u64) -> usize {
    usize::try_from(differ * 8 / 5).unwrap_or(STREAM_SYMBOLS_MAX).min(STREAM_SYMBOLS_MAX - 6) + 6
}

/// The buffered set-reconciliation symbols of a stream that does not decode yet.
#[derive(Clone, Debug, Default)]
struct UndecodedStream {
    symbols: Vec<Symbol>,
    /// Whether so many differences have been recovered that the stream should need few more
    /// symbols.
    is_nearly_decoded: bool,
    /// Whether more set-reconciliation symbols have been requested from the peer and have not
    /// arrived.
    asked: bool,
}

/// Buffer for incoming streams of set-reconciliation symbols.
#[derive(Clone, Debug, Default)]
pub(super) struct Receiver {
    open: SortedMap<Stream, UndecodedStream>,
}

/// The result of adding received set-reconciliation symbols to a stream.
#[derive(Debug)]
pub(super) enum StreamOutcome {
    /// The received symbols were ignored, because they do not start where the buffered ones end.
    Nothing,
    /// The buffer is full, and the stream was abandoned.
    TooMuch,
    /// The stream needs more symbols to decode.
    More,
    /// The stream decoded to these differences.
    All(Vec<Difference>),
}

impl Receiver {
    /// Buffers set-reconciliation symbols received from the peer, and tries to decode which banks
    /// or authors differ. `whole` is the full range of authors being synced.
    ///
    /// `ours(n)` must return the first `n` local symbols. They are recomputed on each call, because
    /// the local set may have changed.
    pub(super) fn receive_symbols(
        &mut self,
        whole: Range,
        stream: Stream,
        start: usize,
        symbols: Vec<Symbol>,
        ours: impl FnOnce(usize) -> Vec<Symbol>,
    ) -> StreamOutcome {
        if stream != Stream::Head && stream != Stream::Core(whole) {
            // The peer has switched to reconciling subranges of authors, so discard the symbols
            // buffered for the whole range.
            self.open.remove(&Stream::Core(whole));
        }
        let kept: usize = self.open.values().map(|open| open.symbols.len()).sum();
        let held = self.open.get(&stream).map_or(0, |open| open.symbols.len());
        let follows = start == 0 || start == held;
        if !follows {
            return StreamOutcome::Nothing;
        }
        if kept + symbols.len() > BUFFERED_SYMBOLS_MAX + held {
            self.open.remove(&stream);
            return StreamOutcome::TooMuch;
        }
        let mut all = match self.open.remove(&stream) {
            Some(open) if start > 0 => open.symbols,
            _ => Vec::new(),
        };
        all.extend(symbols);
        let mut decoder = Decoder::default();
        decoder.extend(&all, &ours(all.len()));
        match decoder.differences() {
            Some(found) => StreamOutcome::All(found.to_vec()),
            None => {
                let close = 4 * decoder.found() >= all.len();
                self.open.insert(
                    stream,
                    UndecodedStream { symbols: all, is_nearly_decoded: close, asked: false },
                );
                StreamOutcome::More
            }
        }
    }

    /// Returns the streams for which to request more symbols, each with its buffered symbol count
    /// and whether it is nearly decoded.
    pub(super) fn next_requests(&mut self) -> Vec<(Stream, usize, bool)> {
        let ask = self.open.iter_mut().filter(|(_, open)| !open.asked).map(|(stream, open)| {
            open.asked = true;
            (*stream, open.symbols.len(), open.is_nearly_decoded)
        });
        ask.collect()
    }

    /// Removes and returns the streams whose request the peer did not answer, or that have reached
    /// their maximum length. Called at the end of the peer's turn.
    pub(super) fn abandon_stalled(&mut self) -> Vec<Stream> {
        let hopeless =
            |open: &UndecodedStream| open.asked || open.symbols.len() >= STREAM_SYMBOLS_MAX;
        let stalled: Vec<Stream> = self
            .open
            .iter()
            .filter(|(_, open)| hopeless(open))
            .map(|(stream, _)| *stream)
            .collect();
        stalled.iter().for_each(|stream| drop(self.open.remove(stream)));
        stalled
    }

    pub(super) fn is_done(&self) -> bool {
        self.open.is_empty()
    }

    pub(super) fn bytes(&self) -> usize {
        let one = |open: &UndecodedStream| {
            open.symbols.capacity() * size_of::<Symbol>() + 2 * size_of::<UndecodedStream>()
        };
        self.open.values().map(one).sum()
    }
}
