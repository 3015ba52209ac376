//! Sync sessions: a sans-IO protocol in which two nodes exchange the ledger records that each
//! lacks.
//!
//! The initiator sends two salted digests of its records. If the responder's digests differ, the
//! peers take turns:
//!
//! 1. Set reconciliation finds the authors whose records differ (`symbols`, `streams`). If it
//!    fails, the peers compare hashes of ranges of authors instead (`range`).
//! 2. The peers list the records that they store for those authors (`vector`, `have`).
//! 3. They send the missing records, freezes and double-spend proofs first.
//! 4. They offer the records in their best-effort caches, such as receipts.
//!
//! If the peers sync only some authors (`terms`), unexpired freezes and proofs are compared
//! separately (`alerts`).
//!
//! No session state outlives a connection. After an interruption both peers keep the records
//! received, so the next session has less to do. A session reports success only if the final
//! digests match.
//!
//! This file holds session state and turn-taking. `inbound` handles incoming messages and
//! `outbound` builds outgoing ones.

mod alerts;
mod entry_limiter;
mod field;
mod have;
mod head;
mod inbound;
mod keys;
mod memory;
mod message;
mod offer;
mod outbound;
mod range;
mod sketch;
mod streams;
mod symbols;
mod terms;
mod vector;
mod wire;

use crate::codec::DecodeError;
use crate::id::{AuthorId, BankNumber, Hash};
use crate::replica::range::Range;
use crate::replica::{Key, Replica, Shelf};
use crate::sorted::{SortedMap, SortedSet};
use alerts::PendingAlerts;
use alloc::collections::{BTreeSet, VecDeque};
use alloc::vec::Vec;
use entry_limiter::EntryLimiter;
use have::{QueuedItem, SentVector};
use keys::Keys;
use message::{FLAG_ALERTS, Message, OPEN_FORCE, PER_MESSAGE_MAX, SaltedDigests, Stream, Turn};
pub use message::{MESSAGE_BYTES_MAX, TAG_ITEM};
use offer::Offers;
use streams::{INITIAL_CORE_SYMBOLS, INITIAL_HEAD_SYMBOLS, Receiver, Sender};
use terms::HeadMode;
pub use terms::{Filter, PeerTraits, Terms, VillageHint};
use thiserror::Error;
use vector::{AuthorInventory, Want};

/// Maximum number of peer turns in one session. With full send windows, they carry over 256 MB.
pub const TURNS_MAX: u32 = 1024;
/// Maximum number of records that one side sends before the peer's turn. The rest wait for the next
/// turn.
pub const ITEMS_PER_TURN_MAX: usize = 1024;
/// Approximate number of record bytes sent in a session's first turn. The window doubles each turn,
/// so that a brief connection serves both sides and a long one needs few turns.
const INITIAL_WINDOW_BYTES: usize = 16 * 1024;
/// Approximate maximum number of record bytes sent in one turn.
const WINDOW_BYTES_MAX: usize = 256 * 1024;
/// Maximum number of authors for which one turn tells the peer which records are stored locally.
const VECTORS_PER_TURN_MAX: usize = 1024;
/// Maximum number of authors with differing state that are queued for transfer in each direction.
const QUEUED_AUTHORS_MAX: usize = 2048;
/// Number of authors with records waiting to be sent at which a session reports itself busy, so
/// that the peer postpones searching for more differences.
const BUSY_AUTHORS: usize = 512;
/// Maximum number of control messages (those that carry no record) in one turn.
const MESSAGES_PER_TURN_MAX: u32 = 512;
/// Maximum number of set-reconciliation symbols (coded sums that reveal which authors differ) in
/// one turn.
const SYMBOLS_PER_TURN_MAX: usize = 4096;
/// Maximum number of sent freezes, double-spend proofs and accompanying grants that a session
/// tracks to avoid resending them.
const EVIDENCE_SENT_MAX: usize = 1024;
/// Maximum number of suspected double spenders tracked.
const SUSPECTS_MAX: usize = 256;
/// Maximum number of cached entries and receipts offered to the peer in one session.
pub const CACHE_OFFERS_MAX: usize = 1024;
/// Maximum number of cached entries and receipts remembered as already offered on one link. With a
/// larger cache, offers resume after the last remembered one and then wrap around.
pub const CACHE_OFFERED_MAX: usize = 4096;

/// Options and resource limits for a sync session.
#[derive(Clone, Debug)]
pub struct Config {
    /// The authors (signing identities) that belong to this device. Their entries are sent first,
    /// and do not count towards `others_items_max`.
    pub own: BTreeSet<AuthorId>,
    /// Maximum number of other authors' entries and receipts to relay to the peer. The default is
    /// 0.
    pub others_items_max: usize,
    /// Whether to reconcile even if the peers' digests are equal at the start of the session.
    pub force: bool,
    /// Whether the initiator expects the replicas to differ, from an advertised digest or a change
    /// since the last session. If so, it starts set reconciliation in its first turn.
    pub differs: bool,
    /// Limit on the CPU work that a peer can cause in one session. Each author, cached record or
    /// set-reconciliation symbol examined counts as one unit, every time. The limit is needed
    /// because a small message can trigger a scan of many authors, or a large response.
    pub looks_max: u64,
    /// Maximum size of an outgoing control message (one that carries no record), in bytes, capped
    /// at [`MESSAGE_BYTES_MAX`].
    pub message_bytes_max: usize,
    /// Keys of the cached entries and receipts that the peer already has or was sent on this link,
    /// as returned by the previous session's [`Session::into_offered`].
    pub offered: BTreeSet<Key>,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            own: BTreeSet::new(),
            others_items_max: 0,
            force: false,
            differs: false,
            looks_max: u64::MAX,
            message_bytes_max: 32 * 1024,
            offered: BTreeSet::new(),
        }
    }
}

/// An action that the caller of a [`Session`] must perform. Perform actions in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Out {
    /// Send this encoded message to the peer.
    Send(Vec<u8>),
    /// Send the item stored under this key, prefixed with [`TAG_ITEM`].
    SendItem(Key),
    /// Verify and apply this received item before handling the next message. An item that the
    /// replica already holds need not be verified.
    Received(Vec<u8>),
    /// The session has ended.
    Done {
        /// Whether both sides' final digests matched.
        in_sync: bool,
    },
}

/// A protocol violation or exceeded limit, which ends the session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum SyncError {
    /// The message is malformed.
    #[error("not a sync message: {0}")]
    Decode(#[from] DecodeError),
    /// The peer exceeded [`TURNS_MAX`].
    #[error("the session takes more than {TURNS_MAX} turns")]
    TooManyTurns,
    /// The peer sent too many control messages in one turn.
    #[error("a turn has more than {MESSAGES_PER_TURN_MAX} messages")]
    TooManyMessages,
    /// The peer sent too many set-reconciliation symbols in one turn.
    #[error("a turn has more than {SYMBOLS_PER_TURN_MAX} symbols")]
    TooManySymbols,
    /// The session exceeded its work budget, [`Config::looks_max`].
    #[error("the session exceeded its comparison budget")]
    TooManyLooks,
    /// The message is not allowed in the session's current state, for example after its end.
    #[error("unexpected sync message")]
    NotDue,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// The responder is waiting for the opening message.
    Waiting,
    /// The responder has received the opening message, and is waiting for the initiator's first
    /// turn to end.
    Opened {
        force: bool,
        values: SaltedDigests,
    },
    /// The peers are alternating turns.
    Running,
    Done,
}

/// A pending transfer of one author's records to the peer. The individual records are looked up
/// only when the send queue has room.
#[derive(Clone, Debug)]
enum Work {
    /// Send all of the author's items.
    All(AuthorId),
    /// Send the author's records that are not in the peer's list of what it stores.
    Lacking(AuthorId, AuthorInventory),
    /// Send only the author's log entries that are not in the peer's list of what it stores.
    Entries(AuthorId, AuthorInventory),
    /// Send the items that the peer requested.
    Wanted(Want, SentVector),
}

type OfferSelection = (Vec<AuthorId>, Vec<(Key, Hash)>);

/// One side of a sync session, as a sans-IO state machine.
///
/// Create it with [`Session::open`], pass each message from the peer to [`Session::handle`], and
/// perform the returned [`Out`] actions until [`Out::Done`].
pub struct Session {
    keys: Keys,
    config: Config,
    terms: Terms,
    /// Whether this side syncs only some authors, because it stores only some or the session
    /// options restrict it.
    is_scoped: bool,
    peer_flags: u8,
    initiator: bool,
    stage: Stage,
    turns: u32,
    messages: u32,
    symbols_received: usize,
    looks: u64,
    finished: bool,
    /// The range of author-id hashes that the peer syncs.
    peer_scope: Range,
    scope_sent: bool,
    /// Whether the peer has started set reconciliation to find the authors whose records differ.
    core_symbols_received: bool,
    peer_busy: bool,
    /// Whether any item has been sent or received.
    made_progress: bool,
    window: usize,
    others_items_left: usize,
    guard: EntryLimiter,
    sender: Sender,
    receiver: Receiver,
    sketched: bool,
    /// Lowest author-id hash at which the next range received in this turn may start. The peer must
    /// send ranges in ascending order, without overlap.
    ranges_from: Option<u64>,
    /// Ranges of authors whose combined hashes are yet to be sent to the peer for comparison.
    ranges: SortedSet<Range>,
    /// Authors whose locally stored records are yet to be listed for the peer. Each tuple holds a
    /// hash range that contains the author, its short id, and its full id if known.
    pending_vectors: VecDeque<(Range, u64, Option<AuthorId>)>,
    /// The per-author lists of stored records that this side sent in its last turn, in order. The
    /// peer's requests refer to them by index.
    sent_vectors: Vec<Option<SentVector>>,
    /// Number of authors for which the peer has listed its stored records in this turn.
    vectors_received: u16,
    wants: Vec<Want>,
    work: VecDeque<Work>,
    /// The peer's list of stored records for each author for which it has a newer bank checkpoint
    /// (signed settlement outcomes). Entries are compared once that checkpoint arrives.
    awaiting_checkpoint: SortedMap<AuthorId, AuthorInventory>,
    /// Authors for which the peer delivered an awaited bank checkpoint (signed settlement outcomes)
    /// in this turn.
    checkpoints_received: SortedSet<AuthorId>,
    /// The send queue, in priority order.
    due: SortedSet<QueuedItem>,
    evidence_sent: SortedSet<Key>,
    suspects: SortedSet<AuthorId>,
    /// Banks whose locally stored records are yet to be listed for the peer. The flag is `true` if
    /// the list answers one from the peer.
    banks: SortedSet<(bool, BankNumber)>,
    head_ask: Vec<u64>,
    cache_ask: Vec<u64>,
    offers: Option<Offers>,
    /// The authors and cached records to offer to the peer, if the caller has selected them with
    /// `offer_only`.
    chosen: Option<OfferSelection>,
    listings: offer::Listings,
    alerts: PendingAlerts,
    has_deferred_authors: bool,
}

impl Session {
    /// Starts a session, and returns it with its first actions, which are empty for a responder.
    ///
    /// The side that opened the link is the `initiator`. Both sides must pass the link's
    /// `handshake_hash`, from which the session's hash keys are derived.
    pub fn open(
        initiator: bool,
        handshake_hash: &[u8; 32],
        replica: &Replica,
        shelf: &dyn Shelf,
        config: Config,
    ) -> (Self, Vec<Out>) {
        Self::open_with(initiator, handshake_hash, replica, shelf, config, Terms::default())
    }

    /// Starts a session with extra options (`terms`), which can, for example, restrict the sync to
    /// some authors or hide authors from the peer. Returns the session and its first actions. See
    /// [`Session::open`] for the other arguments.
    pub fn open_with(
        initiator: bool,
        handshake_hash: &[u8; 32],
        replica: &Replica,
        shelf: &dyn Shelf,
        config: Config,
        terms: Terms,
    ) -> (Self, Vec<Out>) {
        let mut session = Self {
            is_scoped: replica.scope() != Range::ALL || terms.scope != Range::ALL,
            terms,
            peer_flags: 0,
            chosen: None,
            listings: offer::Listings::default(),
            alerts: PendingAlerts::default(),
            has_deferred_authors: false,
            keys: Keys::new(handshake_hash),
            others_items_left: config.others_items_max,
            initiator,
            stage: if initiator { Stage::Running } else { Stage::Waiting },
            turns: 0,
            messages: 0,
            symbols_received: 0,
            looks: 0,
            finished: false,
            peer_scope: Range::ALL,
            scope_sent: false,
            core_symbols_received: false,
            peer_busy: false,
            made_progress: false,
            window: INITIAL_WINDOW_BYTES,
            guard: EntryLimiter::default(),
            sender: Sender::default(),
            receiver: Receiver::default(),
            sketched: false,
            ranges_from: Some(0),
            ranges: SortedSet::new(),
            pending_vectors: VecDeque::new(),
            sent_vectors: Vec::new(),
            vectors_received: 0,
            wants: Vec::new(),
            work: VecDeque::new(),
            awaiting_checkpoint: SortedMap::new(),
            checkpoints_received: SortedSet::new(),
            due: SortedSet::new(),
            evidence_sent: SortedSet::new(),
            suspects: SortedSet::new(),
            banks: SortedSet::new(),
            head_ask: Vec::new(),
            cache_ask: Vec::new(),
            offers: None,
            config,
        };
        let outs = if initiator { session.opening(replica, shelf) } else { Vec::new() };
        (session, outs)
    }

    /// Returns whether the session has ended.
    pub fn is_done(&self) -> bool {
        self.stage == Stage::Done
    }

    /// Returns whether the initiator is still waiting for a reply to its opening message. Records
    /// that arrive until then may have been in flight before the session started.
    pub fn is_unanswered(&self) -> bool {
        self.initiator && self.turns == 0 && self.messages == 0
    }

    /// Returns the work done so far, in the units of [`Config::looks_max`].
    pub fn looks(&self) -> u64 {
        self.looks
    }

    fn opening(&mut self, replica: &Replica, shelf: &dyn Shelf) -> Vec<Out> {
        let Terms { announces, members_only, filter, .. } = self.terms;
        let announces = self.is_scoped || announces || members_only || filter.is_some();
        let flags = if announces { self.flags() } else { 0 };
        let values = SaltedDigests {
            core: self.core_digest(replica, self.initiator),
            head: self.head_digest(replica, flags),
        };
        let flags = if self.config.force { flags | OPEN_FORCE } else { flags };
        if flags == 0 && !self.config.differs && !self.is_scoped {
            return alloc::vec![Out::Send(Message::Open(values).encode())];
        }
        let mut outs = alloc::vec![Out::Send(Message::OpenMore(flags, values).encode())];
        if self.config.differs {
            self.begin_core(self.scope(replica));
        }
        self.send_turn(replica, shelf, &mut outs);
        outs
    }

    /// Returns the range of author-id hashes that both sides sync, or `None` if their ranges do not
    /// overlap.
    pub fn whole(&self, replica: &Replica) -> Option<Range> {
        self.scope(replica).and(&self.peer_scope)
    }

    fn begin_core(&mut self, range: Range) {
        // A 64-bit hash prefix matches only one author, so a single set-reconciliation symbol
        // reveals any difference.
        self.sender
            .begin(Stream::Core(range), if range.bits() == 64 { 1 } else { INITIAL_CORE_SYMBOLS });
    }

    /// Returns the digest of the bank records, freezes and double-spend proofs, for an opening
    /// message with these flags.
    fn head_digest(&self, replica: &Replica, flags: u8) -> [u8; 2] {
        truncate_digest(&match flags & FLAG_ALERTS {
            0 => replica.head_fingerprint(&self.keys.initiator),
            _ => replica.alerts_fingerprint(&self.keys.initiator),
        })
    }

    /// Returns whether both sides store and sync exactly the same authors, so that hashes of their
    /// entire replicas can be compared.
    fn is_comparable(&self, replica: &Replica) -> bool {
        replica.scope() == self.peer_scope
            && self.scope(replica) == self.peer_scope
            && self.head_mode() != HeadMode::Alerts
    }

    /// Returns the digest of the local records that the peer compares with its own, salted with the
    /// initiator's or the responder's key. If the peers store different authors, it covers only
    /// those that both store. If freezes and double-spend proofs are synced separately, it also
    /// covers the unexpired ones and the banks' own records.
    fn core_digest<const N: usize>(&self, replica: &Replica, initiator: bool) -> [u8; N] {
        let key = if initiator { &self.keys.initiator } else { &self.keys.responder };
        if self.is_comparable(replica) {
            return truncate_digest(&replica.fingerprint(key));
        }
        let common = self.whole(replica).into_iter().flat_map(|it| self.visible_in(replica, it));
        let tags = common.map(|(.., element)| self.keys.wide_tag(element));
        let mut hasher = blake3::Hasher::new_keyed(key);
        hasher.update(&tags.fold(0, u64::wrapping_add).to_le_bytes());
        if self.head_mode() == HeadMode::Alerts {
            hasher.update(&replica.alerts_fingerprint(key));
        }
        let hash = hasher.finalize();
        core::array::from_fn(|at| hash.as_bytes()[at])
    }

    /// Returns whether the peer's salted digest matches the local replicated state.
    fn digest_matches<const N: usize>(&self, replica: &Replica, theirs: [u8; N]) -> bool {
        theirs == self.core_digest(replica, !self.initiator)
    }

    /// Processes one message from the peer, and returns the actions to perform.
    ///
    /// # Errors
    /// Returns a [`SyncError`] if the peer violates the protocol or exceeds a limit. The session
    /// has then ended.
    pub fn handle(
        &mut self,
        bytes: &[u8],
        replica: &Replica,
        shelf: &dyn Shelf,
    ) -> Result<Vec<Out>, SyncError> {
        let handled = Message::decode(bytes)
            .map_err(SyncError::from)
            .and_then(|message| self.handle_message(message, replica, shelf));
        if handled.is_err() {
            self.stage = Stage::Done;
        }
        handled
    }

    /// Builds the responder's reply to the opening message, once the initiator's first turn has
    /// ended.
    fn answer_opening(
        &mut self,
        force: bool,
        values: SaltedDigests,
        replica: &Replica,
        shelf: &dyn Shelf,
    ) -> Vec<Out> {
        let mode = self.head_mode();
        let mut outs = Vec::new();
        let is_awaited = self.is_peer_router() || self.exchanges_mail();
        if mode == HeadMode::Alerts || self.terms.is_gateway || is_awaited {
            outs.push(Out::Send(Message::Flags(self.flags()).encode()));
        }
        let is_whole = self.is_comparable(replica)
            || self.terms.members_only && self.whole(replica) == Some(Range::ALL);
        if is_whole && !force && !self.config.force && self.digest_matches(replica, values.core) {
            self.stage = Stage::Done;
            let equal = Message::Equal(self.core_digest(replica, self.initiator));
            outs.extend([Out::Send(equal.encode()), Out::Done { in_sync: true }]);
            return outs;
        }
        self.stage = Stage::Running;
        let differs = values.head != self.head_digest(replica, self.peer_flags);
        match mode {
            HeadMode::Alerts if differs || force => {
                self.sender.begin(Stream::Head, INITIAL_HEAD_SYMBOLS);
                self.alerts.compare(Range::ALL);
            }
            _ if differs => self.sender.begin(Stream::Head, INITIAL_HEAD_SYMBOLS),
            _ => {}
        }
        if let Some(whole) = self.whole(replica).filter(|_| !self.core_symbols_received) {
            self.begin_core(whole);
        }
        self.end_of_turn(replica, shelf);
        self.send_turn(replica, shelf, &mut outs);
        outs
    }

    fn handle_turn(
        &mut self,
        turn: Turn,
        replica: &Replica,
        shelf: &dyn Shelf,
    ) -> Result<Vec<Out>, SyncError> {
        self.turns = self.turns.saturating_add(1);
        if self.turns > TURNS_MAX {
            return Err(SyncError::TooManyTurns);
        }
        self.charge_work(0)?;
        if let Stage::Opened { force, values } = self.stage {
            return Ok(self.answer_opening(force, values, replica, shelf));
        }
        let theirs = match turn {
            Turn::More | Turn::Busy => None,
            Turn::Finished(value) => Some(value),
        };
        self.peer_busy = turn == Turn::Busy;
        self.end_of_turn(replica, shelf);
        let mut outs = Vec::new();
        let over = theirs.is_some() && self.finished && self.is_idle();
        if !over {
            self.send_turn(replica, shelf, &mut outs);
        }
        if let Some(theirs) = theirs.filter(|_| self.finished) {
            self.stage = Stage::Done;
            self.complete_offers();
            outs.push(Out::Done { in_sync: self.digest_matches(replica, theirs) });
        }
        Ok(outs)
    }

    /// Resets the per-turn counters, and queues follow-up work from the peer's completed turn.
    fn end_of_turn(&mut self, replica: &Replica, shelf: &dyn Shelf) {
        (self.messages, self.symbols_received, self.vectors_received) = (0, 0, 0);
        self.ranges_from = Some(0);
        self.sent_vectors.clear();
        for stream in self.receiver.abandon_stalled() {
            self.fall_back(stream, replica);
        }
        // Compare log entries for the authors whose newer settlement outcomes (bank checkpoints)
        // have just arrived from the peer.
        for id in core::mem::take(&mut self.checkpoints_received) {
            let Some(theirs) = self.awaiting_checkpoint.remove(&id) else { continue };
            let Some(author) = replica.peek(&id, shelf) else { continue };
            let ours = author.checkpoint().map(|held| (held.certificate, held.number));
            if have::checkpoint_version(&theirs) > ours {
                self.awaiting_checkpoint.insert(id, theirs);
            } else {
                self.add_work(Work::Entries(id, theirs), id);
            }
        }
        let Self { suspects, due, .. } = self;
        suspects.retain(|id| {
            let proven = replica.is_proven(id);
            if proven {
                due.insert((have::Rank::Evidence, 1, Key::Proof(*id)));
            }
            !proven
        });
    }

    /// Falls back to a simpler comparison when set reconciliation fails: hashes of ranges of
    /// authors, or a list of each bank's stored records.
    fn fall_back(&mut self, stream: Stream, replica: &Replica) {
        if let Stream::Core(range) = stream {
            return self.queue_range(range);
        }
        self.banks.extend(all_banks(replica));
    }

    fn queue_range(&mut self, range: Range) {
        if self.ranges.len() < PER_MESSAGE_MAX {
            self.ranges.insert(range);
        }
    }

    /// Queues the transfer of an author's records, at the front if the author belongs to this
    /// device. Drops the transfer if the queue is full.
    fn add_work(&mut self, work: Work, author: AuthorId) {
        if self.work.len() >= QUEUED_AUTHORS_MAX {
            self.has_deferred_authors = true;
            return;
        }
        if self.config.own.contains(&author) {
            self.work.push_front(work);
        } else {
            self.work.push_back(work);
        }
    }

    fn is_busy(&self) -> bool {
        self.work.len() >= BUSY_AUTHORS
    }

    /// Returns whether the cached records have been offered to the peer and nothing is left to
    /// send.
    fn is_idle(&self) -> bool {
        self.offers.is_some() && self.is_idle_except_cache()
    }

    fn is_idle_except_cache(&self) -> bool {
        self.due.is_empty()
            && self.work.is_empty()
            && self.sender.is_done()
            && self.receiver.is_done()
            && self.ranges.is_empty()
            && self.alerts.is_empty()
            && self.pending_vectors.is_empty()
            && self.wants.is_empty()
            && self.banks.is_empty()
            && self.head_ask.is_empty()
            && self.cache_ask.is_empty()
    }
}

fn truncate_digest<const N: usize>(wide: &[u8; 8]) -> [u8; N] {
    core::array::from_fn(|at| wide[at])
}

fn all_banks(replica: &Replica) -> impl Iterator<Item = (bool, BankNumber)> {
    let banks = &replica.trust().network().definition().banks;
    banks.iter().map(|bank| (false, bank.number))
}
