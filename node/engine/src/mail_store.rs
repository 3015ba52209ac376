//! The mail that a node holds: its own dispatch, and what it carries for others.
//!
//! It keeps the highest rank for each device, direction and page, so one device fills at most half
//! a megabyte.

use crate::error::LoadError;
use crate::limit_counters::Cap;
use crate::limits::{COURIER_S, MAIL_BYTES_MAX, NEWS_AGE_S};
use crate::step::{Step, take_rows};
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use core::cmp::Ordering;
use hundi_ledger::codec;
use hundi_ledger::id::AuthorId;
use hundi_ledger::mail::{Header, PAGES_MAX};
use hundi_ledger::sorted::SortedMap;

const PREFIX: &[u8] = b"mail/held/";
const GATEWAY_KEY: &[u8] = b"mail/gateway";

/// The place of one piece of mail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub(crate) struct Slot {
    pub(crate) device: AuthorId,
    pub(crate) is_notice: bool,
    pub(crate) page: u8,
}

impl Slot {
    pub(crate) fn of(header: &Header) -> Self {
        Self { device: header.device, is_notice: header.is_notice(), page: header.page }
    }

    fn state_key(&self) -> Vec<u8> {
        [PREFIX, &codec::encode(self)].concat()
    }
}

#[derive(Debug, BorshSerialize, BorshDeserialize)]
pub(crate) struct Piece {
    pub(crate) rank: (u32, u64),
    pub(crate) bytes: Vec<u8>,
    /// When it was last offered to this node, to within a day.
    offered_at: u32,
    /// When this dispatch was last sent to a gateway.
    #[borsh(skip)]
    pub(crate) sent_at: Option<u32>,
    /// When this dispatch's notice arrived, unless the dispatch has been offered again since.
    #[borsh(skip)]
    answered_at: Option<u32>,
}

impl Piece {
    /// Whether a carrier should fetch this dispatch's notice.
    pub(crate) fn is_due(&self, now: u32) -> bool {
        self.answered_at.is_none_or(|at| at.abs_diff(now) >= NEWS_AGE_S)
    }
}

#[derive(Default)]
pub(crate) struct MailStore {
    pieces: SortedMap<Slot, Piece>,
    bytes: usize,
    /// When this node last had a link to a gateway, to within a day.
    gateway_at: u32,
    swept_at: u32,
}

impl MailStore {
    /// Removes the store's rows from `state` and decodes them.
    pub(crate) fn take(state: &mut Vec<(Vec<u8>, Vec<u8>)>) -> Result<Self, LoadError> {
        let pieces: SortedMap<Slot, Piece> = take_rows(state, PREFIX)?;
        let bytes = pieces.values().map(|it| it.bytes.len()).sum();
        let row = state.extract_if(.., |(key, _)| key == GATEWAY_KEY).next();
        let gateway_at = row.and_then(|(_, it)| it.try_into().ok()).map_or(0, u32::from_le_bytes);
        Ok(Self { pieces, bytes, gateway_at, swept_at: 0 })
    }

    pub(crate) fn get(&self, slot: &Slot) -> Option<&Piece> {
        self.pieces.get(slot)
    }

    /// Lists all mail, or one device's. Page 0 comes last, because its notice has the balance.
    pub(crate) fn iter(&self, device: Option<AuthorId>) -> impl Iterator<Item = (&Slot, &Piece)> {
        use core::ops::Bound::{Included, Unbounded};
        let bound = |is_notice, page| {
            device.map_or(Unbounded, |device| Included(Slot { device, is_notice, page }))
        };
        self.pieces.range((bound(false, 0), bound(true, PAGES_MAX))).rev()
    }

    /// Whether `header` belongs to mail that would replace nothing, and so needs no verification.
    /// A dispatch that is offered again is kept for longer, and is due again.
    pub(crate) fn is_known(&mut self, step: &mut Step<'_>, header: &Header, bytes: &[u8]) -> bool {
        let (slot, now) = (Slot::of(header), step.now());
        let is_replaced = |(it, held): (&Slot, &Piece)| {
            (*it == slot || !it.is_notice && !slot.is_notice) && held.rank > header.rank()
        };
        if self.iter(Some(slot.device)).any(is_replaced) {
            return true;
        }
        let Some(held) = self.pieces.get_mut(&slot) else { return false };
        // Two copies of a phone can reach one rank. Every carrier prefers the same.
        match (header.rank(), bytes).cmp(&(held.rank, &held.bytes)) {
            Ordering::Greater => return false,
            Ordering::Less => return true,
            Ordering::Equal => held.answered_at = None,
        }
        if held.offered_at.abs_diff(now) >= NEWS_AGE_S {
            held.offered_at = now;
            step.write_row(slot.state_key(), Some(codec::encode(&(slot, &*held))));
        }
        true
    }

    /// Stores verified mail. A dispatch replaces all pages of its device's earlier ones. If the store
    /// is full, it evicts the largest mail of others than `own`.
    pub(crate) fn put(
        &mut self,
        step: &mut Step<'_>,
        header: &Header,
        bytes: Vec<u8>,
        own: Option<AuthorId>,
    ) {
        let (slot, rank, now) = (Slot::of(header), header.rank(), step.now());
        let dispatch = Slot { is_notice: false, ..slot };
        for page in (0..PAGES_MAX).map(|page| Slot { page, ..dispatch }) {
            if !slot.is_notice && self.get(&page).is_some_and(|it| it.rank != rank) {
                self.remove(step, &page);
            }
        }
        if let Some(answered) = self.pieces.get_mut(&dispatch).filter(|_| slot.is_notice) {
            answered.answered_at = Some(now);
        }
        let piece = Piece { rank, bytes, offered_at: now, sent_at: None, answered_at: None };
        step.write_row(slot.state_key(), Some(codec::encode(&(slot, &piece))));
        self.bytes += piece.bytes.len();
        self.bytes -= self.pieces.insert(slot, piece).map_or(0, |it| it.bytes.len());
        while self.bytes > MAIL_BYTES_MAX {
            step.limit_reached(Cap::MailBytes);
            let others = self.pieces.iter().filter(|(it, _)| Some(it.device) != own);
            // The salt changes daily, so that nobody's mail is evicted on every trip.
            let salt = (now / NEWS_AGE_S) as usize % 32;
            let largest = others.max_by_key(|(it, held)| (held.bytes.len(), it.device.key.0[salt]));
            let Some((&largest, _)) = largest else { break };
            self.remove(step, &largest);
        }
    }

    pub(crate) fn remove(&mut self, step: &mut Step<'_>, slot: &Slot) {
        if let Some(piece) = self.pieces.remove(slot) {
            self.bytes -= piece.bytes.len();
            step.delete_state(slot.state_key());
        }
    }

    pub(crate) fn mark_sent(&mut self, slot: &Slot, now: u32) {
        self.pieces.get_mut(slot).into_iter().for_each(|it| it.sent_at = Some(now));
    }

    /// Once a day, deletes others' mail that nobody has offered for `kept_s`.
    pub(crate) fn sweep(&mut self, step: &mut Step<'_>, kept_s: u32, own: Option<AuthorId>) {
        let now = step.now();
        if self.swept_at.abs_diff(now) < NEWS_AGE_S {
            return;
        }
        self.swept_at = now;
        let is_old = |(slot, piece): &(&Slot, &Piece)| {
            Some(slot.device) != own && now.saturating_sub(piece.offered_at) > kept_s
        };
        for slot in Vec::from_iter(self.pieces.iter().filter(is_old).map(|(slot, _)| *slot)) {
            self.remove(step, &slot);
        }
    }

    pub(crate) fn note_gateway(&mut self, step: &mut Step<'_>) {
        if self.gateway_at.abs_diff(step.now()) >= NEWS_AGE_S {
            self.gateway_at = step.now();
            step.put_state(GATEWAY_KEY.to_vec(), &self.gateway_at);
        }
    }

    /// Whether this node reaches a gateway now and then.
    pub(crate) fn is_courier(&self, now: u32) -> bool {
        self.gateway_at != 0 && now.saturating_sub(self.gateway_at) <= COURIER_S
    }
}
