//! State of one open link.

use super::access::Follow;
use super::boundary::PeerVillage;
use super::interbank::InterbankLink;
use super::mail::MailLink;
use super::neighbours::Listed;
use super::notifications::NotificationProgress;
use super::rate_limits::{ComparisonBudget, Misbehaviour, UncertifiedPeerBudget};
use super::uplink::UploadState;
use crate::control::LinkRole;
use crate::input::LinkKind;
use crate::limits::SYNC_STALL_MS;
use crate::message::Watched;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, BankNumber};
use hundi_ledger::replica::Key;
use hundi_ledger::sorted::{SortedMap, SortedSet};
use hundi_ledger::sync::{PeerTraits, Session};

pub(crate) struct Link {
    pub(super) handshake_hash: [u8; 32],
    pub(super) initiator: bool,
    pub(super) kind: LinkKind,
    /// When this link opened or last delivered a new item, as a logical timestamp. Links with older
    /// values are evicted first.
    pub(super) last_useful: u64,
    pub(super) session: Option<Session>,
    /// Whether the current sync session has transferred any item.
    pub(super) busy: bool,
    pub(super) last_received_ms: u64,
    pub(super) next_sync_ms: u64,
    /// Consecutive sync sessions that transferred nothing, for backoff.
    pub(super) idle_sessions: u32,
    pub(super) in_sync: Option<bool>,
    /// A short hash of this node's replicated records, taken when the last sync session left both
    /// peers with the same records.
    pub(super) synced_value: Option<[u8; 8]>,
    pub(super) scan_budget: ComparisonBudget,
    /// Keys of the cached items already offered to this peer. During a sync session, the set is
    /// moved into the session.
    pub(super) offered: BTreeSet<Key>,
    /// This device's own items already pushed on this link.
    pub(super) pushed: SortedSet<Key>,
    pub(super) proven: Option<AuthorId>,
    pub(super) misbehaviour: Misbehaviour,
    pub(super) stranger_items: UncertifiedPeerBudget,
    pub(super) notifications: NotificationProgress,
    /// The author of the last enrolment grant from this gateway. In a notification, that author's
    /// payments follow, and need the grant.
    pub(super) announced_payer: Option<AuthorId>,
    /// When this link was last sent a part of a parcel, in Unix milliseconds, and the cursor of
    /// the next part.
    pub(super) parcel: Option<(u64, u32)>,
    pub(super) mail: MailLink,
    pub(super) role: Option<LinkRole>,
    /// The capabilities that the peer announced in its last session.
    pub(super) peer: Option<PeerTraits>,
    pub(super) carrying: UploadState,
    pub(super) follows: SortedMap<AuthorId, Follow>,
    /// When the peer last uploaded an entry of each author, in Unix seconds. Lists only the authors
    /// that it is subscribed to because of such an upload.
    pub(super) submitted_at: SortedMap<AuthorId, u32>,
    pub(super) village: PeerVillage,
    pub(super) listed: Listed,
    /// Entries that the running session's limiter has skipped.
    pub(super) skipped_entries: usize,
    /// Grant subscriptions that are queued until the peer is authorised.
    pub(super) watches: Vec<Watched>,
    /// Whether this gateway has sent the proof of its settlement key on this link.
    pub(super) is_gateway_proved: bool,
    /// On an archive node, its bank, once the peer has proved to be a gateway of that bank.
    pub(super) mirrored_bank: Option<BankNumber>,
    pub(super) interbank: InterbankLink,
    /// When the bank was restored from a backup, as announced on this link, in Unix seconds.
    pub(super) restored_at: Option<u32>,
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
            last_useful: 0,
            session: None,
            busy: false,
            last_received_ms: now_ms,
            next_sync_ms: now_ms,
            idle_sessions: 0,
            in_sync: None,
            synced_value: None,
            scan_budget: ComparisonBudget::new(now_ms),
            offered: BTreeSet::new(),
            pushed: SortedSet::new(),
            proven: None,
            misbehaviour: Misbehaviour::new(now_ms),
            stranger_items: UncertifiedPeerBudget::new(now_ms),
            announced_payer: None,
            notifications: NotificationProgress::default(),
            parcel: None,
            mail: MailLink::default(),
            role: None,
            peer: None,
            carrying: UploadState::default(),
            follows: SortedMap::new(),
            submitted_at: SortedMap::new(),
            village: PeerVillage::default(),
            listed: Listed::default(),
            skipped_entries: 0,
            watches: Vec::new(),
            is_gateway_proved: false,
            mirrored_bank: None,
            interbank: InterbankLink::default(),
            restored_at: None,
        }
    }

    /// Ends the running sync session, if any, and remembers which cached items it offered to the
    /// peer.
    pub(super) fn end_session(&mut self) {
        if let Some(session) = self.session.take() {
            self.scan_budget.spend(session.looks());
            self.offered.extend(session.into_offered());
        }
    }

    /// Returns whether this end starts the link's sync sessions.
    pub(super) fn opens_sessions(&self) -> bool {
        self.initiator && self.kind != LinkKind::Payment
    }

    /// Returns when the next sync session is due or, during a session, when it times out.
    pub(super) fn due_ms(&self) -> u64 {
        match self.session {
            Some(_) => self.last_received_ms.saturating_add(SYNC_STALL_MS),
            None => self.next_sync_ms,
        }
    }
}
