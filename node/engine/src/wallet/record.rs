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

/// The other party.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(super) struct Party {
    pub(super) author: AuthorId,
    pub(super) sealing: SealingKey,
}

#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(super) struct Record {
    pub(super) id: Hash,
    /// Signed by this device, not paying it.
    pub(super) outgoing: bool,
    pub(super) signed: SignedHeader,
    /// The header before it, where the payer sent it.
    pub(super) previous: Option<SignedHeader>,
    /// None where it pays nobody.
    pub(super) party: Option<Party>,
    /// The sealing key of its author's bank, for this entry.
    pub(super) bank_sealing: SealingKey,
    pub(super) currency: Currency,
    /// What moves, also where the entry does not spend its own grant.
    pub(super) sum: Amount,
    pub(super) purpose: Purpose,
    pub(super) memo: Text<MEMO_BYTES_MAX>,
    pub(super) claim_until: u32,
    pub(super) state: PaymentState,
    pub(super) verdict: Option<PayeeVerdict>,
    pub(super) not_now: Option<DeferReason>,
    pub(super) unsure: bool,
    pub(super) outcome: Option<Outcome>,
    /// The receipt: its id and, as an item, its bytes.
    pub(super) receipt: Option<(Hash, Vec<u8>)>,
    /// The newest refund of this payment that stands.
    pub(super) refund: Option<Hash>,
    /// What of this payment has been returned, by refunds that stand.
    pub(super) returned: Amount,
    pub(super) carriers: Vec<AuthorId>,
    /// When this device signed or first saw it, Unix seconds.
    pub(super) first_at: u32,
    pub(super) verdict_at: Option<u32>,
    pub(super) outcome_at: Option<u32>,
    /// Bank time has run out for it: nothing about it is brought to anybody any more.
    pub(super) ended: bool,
}

impl Record {
    /// Of an entry that this device has just signed (`outgoing`) or received, under `grant`.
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
        }
    }

    pub(super) fn sequence(&self) -> u32 {
        self.signed.header.sequence()
    }

    pub(super) fn author(&self) -> AuthorId {
        self.signed.header.author
    }

    /// Whether it pays its own author: money of the limit goes back to the account.
    pub(super) fn is_recall(&self) -> bool {
        self.outgoing && self.party.is_some_and(|party| party.author == self.author())
    }

    /// The same, and the bank has not decided it yet.
    pub(super) fn is_on_way_back(&self) -> bool {
        self.is_recall() && self.is_undecided()
    }

    /// Whether the bank may still decide it.
    pub(super) fn is_undecided(&self) -> bool {
        matches!(self.outcome, None | Some(Outcome::Contested))
            && self.state != PaymentState::Lapsed
    }

    /// Whether this device still has something to bring to somebody: until then the receipt stays in the store as
    /// well, whatever the replica forgets. To the bank, what it may still decide, and
    /// a signed refusal of what it has settled, because a refusal wins whenever it arrives; to a
    /// payee that was not there, the payment that it has been credited with.
    pub(super) fn is_open(&self) -> bool {
        let unheard = self.outgoing && self.party.is_some() && self.verdict.is_none();
        let settled = self.outcome == Some(Outcome::Settled);
        self.is_undecided() || settled && !self.ended && (self.is_refused() || unheard)
    }

    /// Whether the entry stays in the store: until claims under its grant end, whatever the bank has decided. Books
    /// that were lost are made again of what payers and payees have.
    pub(super) fn is_kept(&self) -> bool {
        self.is_open() || !self.ended && self.party.is_some()
    }

    /// Whether it waits for this device's own verdict.
    pub(super) fn is_waiting(&self) -> bool {
        !self.outgoing && self.verdict.is_none() && self.is_undecided()
    }

    /// Whether this device has promised it and its payee has given no final verdict.
    pub(super) fn is_unanswered(&self) -> bool {
        self.outgoing && self.party.is_some() && self.verdict.is_none() && self.is_open()
    }

    /// Whether the bank has settled it, so that only its payee still has to hear of it.
    pub(super) fn awaits_only_payee(&self) -> bool {
        self.is_unanswered() && self.outcome == Some(Outcome::Settled)
    }

    /// Whether its payee has refused it with a signature.
    pub(super) fn is_refused(&self) -> bool {
        self.verdict.is_some_and(|verdict| verdict != PayeeVerdict::Accepted)
    }

    /// Whether a refund returns something: its payee does not refuse it, whatever the bank has settled by then, and
    /// it has come to something. What this device has signed counts from then on.
    pub(super) fn returns(&self) -> bool {
        let accepted = self.verdict == Some(PayeeVerdict::Accepted);
        let comes = match self.state {
            PaymentState::Received | PaymentState::Settled => true,
            PaymentState::Refused | PaymentState::Rejected | PaymentState::Lapsed => false,
            PaymentState::Signed | PaymentState::Delivered => self.outgoing,
            PaymentState::Contested => self.outgoing || accepted,
        };
        comes && !self.is_refused()
    }

    pub(super) fn state_key(&self) -> Vec<u8> {
        state_key(&self.id)
    }

    pub(super) fn store(&self, step: &mut Step<'_>) {
        step.put_state(self.state_key(), self);
    }

    /// The state that follows from verdict, outcome and time; a checkpoint's word stands above the
    /// payee's.
    fn derive(&self, lapsed: bool) -> PaymentState {
        match self.outcome {
            Some(Outcome::Settled) => return PaymentState::Settled,
            Some(Outcome::Contested) => return PaymentState::Contested,
            Some(Outcome::Returned) => return PaymentState::Refused,
            Some(_) => return PaymentState::Rejected,
            None => {}
        }
        match self.verdict {
            _ if lapsed => PaymentState::Lapsed,
            Some(PayeeVerdict::Accepted) => PaymentState::Received,
            Some(_) => PaymentState::Refused,
            None if !self.outgoing || self.not_now.is_some() => PaymentState::Delivered,
            None => self.state.min(PaymentState::Delivered),
        }
    }

    /// Brings the state in line; returns whether it changed.
    pub(super) fn settle_state(&mut self, lapsed: bool) -> bool {
        let state = self.derive(lapsed);
        core::mem::replace(&mut self.state, state) != state
    }

    /// What `checkpoint` says about this entry. Nothing where it is silent: an entry below the
    /// frontier that is not named may be one that the bank has never seen, beside another at its
    /// place, so only the frontier's own hash, or for an own entry (`chained`) the chain that
    /// leads to it, makes silence mean settled.
    pub(super) fn outcome_in(&self, checkpoint: &Checkpoint, chained: bool) -> Option<Outcome> {
        let sequence = self.sequence();
        let named = checkpoint.outcome(sequence, &self.id);
        let frontier = checkpoint.frontier.filter(|frontier| sequence <= frontier.sequence);
        let linked = frontier.is_some_and(|frontier| chained || frontier.hash == self.id);
        let at_place = checkpoint.names.iter().any(|name| name.sequence == sequence);
        named
            .or((linked && !at_place).then_some(Outcome::Settled))
            // Decided otherwise at its place, and this one not named: the bank has yet to see it.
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

/// What this device asked for.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(super) struct OpenRequest {
    pub(super) id: RequestId,
    pub(super) currency: Currency,
    pub(super) amount: Option<Amount>,
    pub(super) expires: u32,
    pub(super) standing: bool,
    pub(super) memo: Text<MEMO_BYTES_MAX>,
    /// The entry that was accepted for it; not kept for a standing request.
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

pub(super) const LOG_KEY: &[u8] = b"log";
