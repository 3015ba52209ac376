//! Payment history records and their state transitions. The wallet stores a permanent record of
//! every entry that it signs or receives, even after the mesh prunes the entry.

use crate::payment::{PaymentState, Purpose};
use crate::step::Step;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec::Text;
use hundi_ledger::id::{AuthorId, Hash, RequestId, SealingKey};
use hundi_ledger::limits::MEMO_BYTES_MAX;
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::checkpoint::{Checkpoint, Outcome};
use hundi_ledger::record::entry::{Entry, SignedHeader};
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_ledger::verdict::payee::DeferReason;

/// The counterparty of a payment, with its encryption key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(super) struct Party {
    pub(super) author: AuthorId,
    pub(super) sealing: SealingKey,
}

#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(super) struct Record {
    pub(super) id: Hash,
    /// Whether this device signed the entry. If false, the entry pays this device.
    pub(super) outgoing: bool,
    pub(super) signed: SignedHeader,
    /// The header of the preceding log entry, if the payer sent it.
    pub(super) previous: Option<SignedHeader>,
    /// The counterparty, or `None` if the entry moves no money.
    pub(super) party: Option<Party>,
    /// The bank's encryption key for this entry.
    pub(super) bank_sealing: SealingKey,
    pub(super) currency: Currency,
    /// The amount transferred. It is set even for a refund that uses none of the offline limit.
    pub(super) sum: Amount,
    pub(super) purpose: Purpose,
    pub(super) memo: Text<MEMO_BYTES_MAX>,
    pub(super) claim_until: u32,
    pub(super) state: PaymentState,
    pub(super) verdict: Option<PayeeVerdict>,
    pub(super) not_now: Option<DeferReason>,
    pub(super) unsure: bool,
    pub(super) outcome: Option<Outcome>,
    /// The receipt's id and encoded item.
    pub(super) receipt: Option<(Hash, Vec<u8>)>,
    /// The newest refund of this payment that has not failed.
    pub(super) refund: Option<Hash>,
    /// The total refunded, excluding failed refunds.
    pub(super) returned: Amount,
    pub(super) carriers: Vec<AuthorId>,
    /// When this device signed or first saw the entry, in Unix seconds.
    pub(super) first_at: u32,
    pub(super) verdict_at: Option<u32>,
    pub(super) outcome_at: Option<u32>,
    /// Whether the deadline for reaching the bank, and any outcome, are a week old by the bank's
    /// clock. The entry is then kept only while it is undecided.
    pub(super) ended: bool,
    /// Whether another bank, which has settled this payment, may still need its accepting receipt.
    #[borsh(skip)]
    pub(super) awaits_clearing: bool,
}

impl Record {
    /// Creates the record of an entry that this device has just signed (`outgoing`) or received.
    pub(super) fn new(
        outgoing: bool,
        entry: &Entry,
        grant: &Grant,
        purpose: Purpose,
        now: u32,
    ) -> Self {
        Self {
            id: entry.id(),
            outgoing,
            signed: entry.signed_header(),
            previous: None,
            party: None,
            bank_sealing: grant.bank_sealing,
            currency: grant.currency,
            sum: entry.header().amount,
            purpose,
            memo: Text::default(),
            claim_until: grant.claim_until,
            state: if outgoing { PaymentState::Signed } else { PaymentState::Delivered },
            verdict: None,
            not_now: None,
            unsure: false,
            outcome: None,
            receipt: None,
            refund: None,
            returned: Amount::ZERO,
            carriers: Vec::new(),
            first_at: now,
            verdict_at: None,
            outcome_at: None,
            ended: false,
            awaits_clearing: false,
        }
    }

    pub(super) fn sequence(&self) -> u32 {
        self.signed.header.sequence()
    }

    pub(super) fn author(&self) -> AuthorId {
        self.signed.header.author
    }

    /// Returns whether this is a recall: a payment to this device itself, which returns offline
    /// funds to the account.
    pub(super) fn is_recall(&self) -> bool {
        self.outgoing && self.party.is_some_and(|party| party.author == self.author())
    }

    /// Returns whether this entry returns offline funds to the account and still awaits the bank's
    /// decision.
    pub(super) fn is_pending_recall(&self) -> bool {
        self.is_recall() && self.is_undecided() && !self.ended
    }

    /// Returns whether the bank may still settle or reject the entry.
    pub(super) fn is_undecided(&self) -> bool {
        matches!(self.outcome, None | Some(Outcome::Contested))
            && (self.outgoing || self.state != PaymentState::Lapsed)
    }

    /// Returns whether this device still has to deliver the entry or its receipt to someone. Until
    /// then, both stay stored.
    ///
    /// That is the case if the bank has not processed the entry. It is also the case for a settled
    /// payment if the bank has yet to see the payee's refusal or, between banks, its acceptance, or
    /// if the payee has yet to see the payment.
    pub(super) fn is_open(&self) -> bool {
        let unheard = self.outgoing && self.party.is_some() && self.verdict.is_none();
        let settled = self.outcome == Some(Outcome::Settled);
        self.is_undecided()
            || settled && !self.ended && (self.is_refused() || unheard || self.awaits_clearing)
    }

    /// Returns whether the entry must stay in the store. Payments stay until their settlement
    /// deadline, so that a bank can rebuild a lost journal from its customers' copies.
    pub(super) fn is_kept(&self) -> bool {
        self.is_open() || !self.ended && self.party.is_some()
    }

    /// Returns whether this is an incoming payment that this device has yet to accept or refuse.
    pub(super) fn is_waiting(&self) -> bool {
        !self.outgoing && self.verdict.is_none() && self.is_undecided() && !self.ended
    }

    /// Returns whether this is an outgoing payment that its payee has yet to accept or refuse.
    pub(super) fn is_unanswered(&self) -> bool {
        self.outgoing
            && self.party.is_some()
            && self.verdict.is_none()
            && self.is_open()
            && !self.ended
    }

    /// Returns whether this outgoing payment is settled but its payee has sent no receipt.
    pub(super) fn awaits_only_payee(&self) -> bool {
        self.is_unanswered() && self.outcome == Some(Outcome::Settled)
    }

    /// Returns whether the payee has signed a refusal.
    pub(super) fn is_refused(&self) -> bool {
        self.verdict.is_some_and(|verdict| verdict != PayeeVerdict::Accepted)
    }

    /// Returns whether a refund counts towards the amount refunded. An outgoing refund counts from
    /// signing, and an incoming one from acceptance. A refused one never counts, even if settled.
    pub(super) fn is_effective_refund(&self) -> bool {
        let accepted = self.verdict == Some(PayeeVerdict::Accepted);
        let counts = match self.state {
            PaymentState::Received | PaymentState::Settled => true,
            PaymentState::Refused | PaymentState::Rejected | PaymentState::Lapsed => false,
            PaymentState::Signed | PaymentState::Delivered => self.outgoing,
            PaymentState::Contested => self.outgoing || accepted,
        };
        counts && !self.is_refused()
    }

    pub(super) fn state_key(&self) -> Vec<u8> {
        state_key(&self.id)
    }

    pub(super) fn store(&self, step: &mut Step<'_>) {
        step.put_state(self.state_key(), self);
    }

    /// Derives the payment's state from the bank's decision, the payee's acceptance or refusal, and
    /// whether it has expired. The bank's decision takes precedence, except that a refusal undoes a
    /// settlement: the bank returns the money once it has the receipt.
    fn derive_state(&self, lapsed: bool) -> PaymentState {
        match self.outcome {
            Some(Outcome::Settled) if self.is_refused() => return PaymentState::Refused,
            Some(Outcome::Settled) => return PaymentState::Settled,
            Some(Outcome::Contested) => return PaymentState::Contested,
            Some(Outcome::Returned) => return PaymentState::Refused,
            Some(_) => return PaymentState::Rejected,
            None => {}
        }
        match self.verdict {
            _ if lapsed && (self.party.is_none() || self.unsure) => PaymentState::Lapsed,
            Some(PayeeVerdict::Accepted) => PaymentState::Received,
            Some(_) => PaymentState::Refused,
            None if !self.outgoing || self.not_now.is_some() => PaymentState::Delivered,
            None if self.state == PaymentState::Lapsed => PaymentState::Signed,
            None => self.state.min(PaymentState::Delivered),
        }
    }

    /// Recomputes the state. Returns whether it changed.
    pub(super) fn update_state(&mut self, lapsed: bool) -> bool {
        let state = self.derive_state(lapsed);
        core::mem::replace(&mut self.state, state) != state
    }

    /// Returns this entry's outcome according to the bank's signed statement (`checkpoint`), if it
    /// gives one.
    ///
    /// A checkpoint lists some outcomes, and a *frontier*: the position up to which the bank has
    /// processed the payer's whole log. An unlisted entry up to that position may still be
    /// unsettled, because the bank may have seen a conflicting entry instead. It therefore counts
    /// as settled only if it is the frontier entry, or if this device signed both it and the
    /// frontier entry (`chained`). Nothing is inferred for a payment whose deadline is before
    /// `now`, because the bank may have skipped it.
    pub(super) fn outcome_in(
        &self,
        checkpoint: &Checkpoint,
        chained: bool,
        now: u32,
    ) -> Option<Outcome> {
        let sequence = self.sequence();
        let named = checkpoint.outcome(sequence, &self.id);
        let frontier = checkpoint.frontier.filter(|frontier| sequence <= frontier.sequence);
        let may_be_skipped = self.party.is_some() && self.claim_until < now;
        let linked =
            !may_be_skipped && frontier.is_some_and(|frontier| chained || frontier.hash == self.id);
        let at_place = checkpoint.names.iter().any(|name| name.sequence == sequence);
        named
            .or((linked && !at_place).then_some(Outcome::Settled))
            // The bank processed a different entry with the same sequence number in this payer's
            // log, so this one is contested.
            .or((frontier.is_some() && at_place).then_some(Outcome::Contested))
    }
}

const PREFIX: &[u8] = b"entry/";

pub(super) fn state_key(id: &Hash) -> Vec<u8> {
    [PREFIX, &id.0].concat()
}

pub(super) fn is_state_key(key: &[u8]) -> bool {
    key.starts_with(PREFIX)
}

/// A payment request that this device issued.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(super) struct OpenRequest {
    pub(super) id: RequestId,
    pub(super) currency: Currency,
    pub(super) amount: Option<Amount>,
    pub(super) expires: u32,
    pub(super) standing: bool,
    pub(super) memo: Text<MEMO_BYTES_MAX>,
    /// The payment that was accepted for the request. Not recorded for a standing (reusable)
    /// request.
    pub(super) answered: Option<Hash>,
}

const REQUEST_PREFIX: &[u8] = b"request/";

impl OpenRequest {
    pub(super) fn state_key(&self) -> Vec<u8> {
        [REQUEST_PREFIX, &self.id.0].concat()
    }
}

pub(super) fn is_request_key(key: &[u8]) -> bool {
    key.starts_with(REQUEST_PREFIX)
}

/// Key of the state row that holds the wallet's log. It is written whenever an entry is signed.
pub const LOG_KEY: &[u8] = b"log";
