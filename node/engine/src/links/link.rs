//! State of one open link.

use super::access::Follow;
use super::boundary::PeerVillage;
use super::budget::{ComparisonBudget, Misbehaviour, UncertifiedPeerBudget};
use super::news::NotificationProgress;
use super::uplink::Carrying;
use crate::control::LinkRole;
use crate::input::LinkKind;
use crate::limits::SYNC_STALL_MS;
use crate::message::Watched;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use hundi_ledger::id::AuthorId;
use hundi_ledger::replica::Key;
use hundi_ledger::sync::{PeerTraits, Session};

pub(crate) struct Link {
    pub(super) handshake_hash: [u8; 32],
    pub(super) initiator: bool,
    pub(super) kind: LinkKind,
    /// Its place in the order in which links came up or last brought news.
    pub(super) useful: u64,
    pub(super) session: Option<Session>,
    /// Something went over the session that runs.
    pub(super) busy: bool,
    pub(super) heard_ms: u64,
    pub(super) next_sync_ms: u64,
    pub(super) quiet: u32,
    pub(super) in_sync: Option<bool>,
    /// The value of the core when the last session ended in sync.
    pub(super) synced_value: Option<[u8; 8]>,
    pub(super) looks: ComparisonBudget,
    /// What the cache has offered here, between sessions.
    pub(super) offered: BTreeSet<Key>,
    /// Own items pushed here.
    pub(super) pushed: BTreeSet<Key>,
    pub(super) proven: Option<AuthorId>,
    pub(super) misbehaviour: Misbehaviour,
    pub(super) stranger_items: UncertifiedPeerBudget,
    pub(super) telling: NotificationProgress,
    /// When a parcel went on it last.
    pub(super) parcel_ms: Option<u64>,
    pub(super) role: Option<LinkRole>,
    /// The capabilities that the peer announced in its last session.
    pub(super) peer: Option<PeerTraits>,
    /// The version of the alerts when the last session ended.
    pub(super) alerts_sent: Option<u64>,
    /// Whether an earlier gateway can convey its freezes only with its whole core.
    pub(super) needs_whole_core: bool,
    pub(super) carrying: Carrying,
    pub(super) follows: BTreeMap<AuthorId, Follow>,
    /// Of those, the authors that are followed only because an entry was handed in, with its time.
    pub(super) handed_in: BTreeMap<AuthorId, u32>,
    pub(super) village: PeerVillage,
    /// Grant requests that wait until the peer is authorised.
    pub(super) watches: Vec<Watched>,
    /// Whether this gateway has proved its settle key here.
    pub(super) is_gateway_proved: bool,
    /// The bank's restore that was announced on this link.
    pub(super) restored_at: Option<u32>,
    pub(super) session_began_ms: u64,
    /// Items received in sessions since then.
    pub(super) backlog_items: u64,
    /// The earliest time for the next session with a filtered earlier release.
    pub(super) paused_until_ms: u64,
}

impl Link {
    pub(crate) fn new(
        now_ms: u64,
        handshake_hash: [u8; 32],
        initiator: bool,
        kind: LinkKind,
    ) -> Self {
        Self {
            handshake_hash,
            initiator,
            kind,
            useful: 0,
            session: None,
            busy: false,
            heard_ms: now_ms,
            next_sync_ms: now_ms,
            quiet: 0,
            in_sync: None,
            synced_value: None,
            looks: ComparisonBudget::new(now_ms),
            offered: BTreeSet::new(),
            pushed: BTreeSet::new(),
            proven: None,
            misbehaviour: Misbehaviour::new(now_ms),
            stranger_items: UncertifiedPeerBudget::new(now_ms),
            telling: NotificationProgress::default(),
            parcel_ms: None,
            role: None,
            peer: None,
            alerts_sent: None,
            needs_whole_core: false,
            carrying: Carrying::default(),
            follows: BTreeMap::new(),
            handed_in: BTreeMap::new(),
            village: PeerVillage::default(),
            watches: Vec::new(),
            is_gateway_proved: false,
            restored_at: None,
            session_began_ms: now_ms,
            backlog_items: 0,
            paused_until_ms: 0,
        }
    }

    /// Drops the session that runs, keeping what its cache has offered.
    pub(super) fn end_session(&mut self) {
        if let Some(session) = self.session.take() {
            self.looks.spend(session.looks());
            self.offered.append(&mut session.into_offered());
        }
    }

    /// Whether it is on this side to open sessions.
    pub(super) fn opens_sessions(&self) -> bool {
        self.initiator && self.kind != LinkKind::Payment
    }

    /// When something is to be done here: the next session, or a new one in place of one on which
    /// nothing is heard.
    pub(super) fn due_ms(&self) -> u64 {
        match self.session {
            Some(_) => self.heard_ms.saturating_add(SYNC_STALL_MS),
            None => self.next_sync_ms.max(self.paused_until_ms),
        }
    }
}
