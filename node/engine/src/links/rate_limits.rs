//! Per-peer rate limits on sync comparisons, on third-party items sent to peers without a certified
//! key, and on protocol violations.

use crate::limits::{
    MISBEHAVIOUR_FORGIVEN_MS, MISBEHAVIOUR_MAX, SCAN_AUTHORS_MIN, STRANGER_ITEM_MS,
    STRANGER_ITEMS_MAX,
};

/// Rate limit on the sync work that a peer can cause, measured in authors scanned. Each comparison
/// that the peer requests iterates over part of this node's records.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ComparisonBudget {
    spent: u64,
    since_ms: u64,
}

impl ComparisonBudget {
    pub(crate) fn new(now_ms: u64) -> Self {
        Self { spent: 0, since_ms: now_ms }
    }

    pub(crate) fn spend(&mut self, scanned: u64) {
        self.spent = self.spent.saturating_add(scanned);
    }

    /// Returns how many more authors' records this node will scan for the peer now. The peer is
    /// allowed `scans` passes per minute over all `core` authors that this node replicates.
    pub(crate) fn left(&mut self, now_ms: u64, scans: u64, core: u64) -> u64 {
        let per_minute = scans.saturating_mul(core.max(SCAN_AUTHORS_MIN));
        let earned = now_ms.saturating_sub(self.since_ms).saturating_mul(per_minute) / 60_000;
        if earned > 0 {
            self.spent = self.spent.saturating_sub(earned);
            self.since_ms = now_ms;
        }
        per_minute.saturating_sub(self.spent)
    }
}

/// Token bucket for the third-party items sent to a peer without a certified key.
#[derive(Clone, Copy, Debug)]
pub(crate) struct UncertifiedPeerBudget {
    left: u32,
    since_ms: u64,
}

impl UncertifiedPeerBudget {
    pub(crate) fn new(now_ms: u64) -> Self {
        Self { left: STRANGER_ITEMS_MAX, since_ms: now_ms }
    }

    /// Takes one token. Returns false if the bucket is empty.
    pub(crate) fn spend(&mut self, now_ms: u64) -> bool {
        let earned = now_ms.saturating_sub(self.since_ms) / STRANGER_ITEM_MS;
        if earned > 0 {
            let earned = u32::try_from(earned).unwrap_or(u32::MAX);
            self.left = self.left.saturating_add(earned).min(STRANGER_ITEMS_MAX);
            self.since_ms = now_ms;
        }
        let left = self.left.checked_sub(1);
        self.left = left.unwrap_or(0);
        left.is_some()
    }
}

/// A count of protocol violations that decays over time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Misbehaviour {
    points: u32,
    forgiven_ms: u64,
}

impl Misbehaviour {
    pub(crate) fn new(now_ms: u64) -> Self {
        Self { points: 0, forgiven_ms: now_ms }
    }

    /// Records a violation. Returns whether the link must be closed.
    pub(crate) fn count(&mut self, now_ms: u64) -> bool {
        let forgiven = now_ms.saturating_sub(self.forgiven_ms) / MISBEHAVIOUR_FORGIVEN_MS;
        if forgiven > 0 {
            let forgiven = u32::try_from(forgiven).unwrap_or(u32::MAX);
            self.points = self.points.saturating_sub(forgiven);
            self.forgiven_ms = now_ms;
        }
        self.points += 1;
        self.points >= MISBEHAVIOUR_MAX
    }
}
