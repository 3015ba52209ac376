//! Read-only wallet queries for balance and payment history.

use super::held::checkpoint;
use super::record::Record;
use super::{PaymentState, Purpose, Wallet, parts};
use alloc::string::String;
use alloc::vec::Vec;
use hundi_ledger::id::{AuthorId, Hash, RequestId, Serial};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_ledger::replica::{Replica, Shelf};
use hundi_ledger::sort::OrderBy;
use hundi_ledger::verdict::payee::DeferReason;
use hundi_ledger::verdict::payer;

/// How sure it is that a payment's payee has the money.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PaymentAssurance {
    /// Nothing has been verified yet, or it came to nothing.
    None,
    /// Accepted, but under a bearer grant (somebody else may have been faster), or its payer has
    /// been proven to contradict itself or frozen since.
    Unsure,
    /// Everything that can be checked offline holds.
    Verified,
    /// Verified, and this many other certified peers carry it.
    Carried(usize),
    /// The bank has settled it: final.
    Settled,
}

/// One payment, refund, or other entry of the wallet, for people.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PaymentView {
    /// The entry's id.
    pub id: Hash,
    /// Signed here; otherwise it pays this device.
    pub outgoing: bool,
    /// What it is for.
    pub purpose: Purpose,
    /// Where it stands.
    pub state: PaymentState,
    /// How sure it is.
    pub sureness: PaymentAssurance,
    /// The other party; none where it pays nobody.
    pub party: Option<AuthorId>,
    /// The other party's name as its bank has verified it.
    pub name: Option<String>,
    /// What moves, in minor units of `currency`.
    pub sum: Amount,
    /// The currency.
    pub currency: Currency,
    /// The memo.
    pub memo: String,
    /// The sequence number in its author's log.
    pub sequence: u32,
    /// The grant it is under.
    pub serial: Serial,
    /// Whether no grant has promised it: the account of a refund's author pays it, once that holds so much.
    pub is_unpromised: bool,
    /// Whether it pays its own author: money of the limit goes back to the account.
    pub is_recall: bool,
    /// The entries that make one payment or refund with it, itself among them, in their order; none where it stands alone.
    pub parts: Vec<Hash>,
    /// Whether more of those may still come.
    pub lacks_part: bool,
    /// The payee's final verdict, when known.
    pub verdict: Option<PayeeVerdict>,
    /// Why there is no final verdict yet, when known.
    pub not_now: Option<DeferReason>,
    /// What the bank has decided, when known.
    pub outcome: Option<Outcome>,
    /// The refund of this payment, and what it returns.
    pub refund: Option<(Hash, Amount)>,
    /// When its author says to have signed it, Unix seconds.
    pub signed_at: u32,
    /// Until when its author's bank has to have it, Unix seconds.
    pub claim_until: u32,
    /// When this device signed or first saw it, Unix seconds.
    pub first_at: u32,
    /// When the verdict was given or arrived, Unix seconds.
    pub verdict_at: Option<u32>,
    /// When the outcome arrived, Unix seconds.
    pub outcome_at: Option<u32>,
}

/// The grant in use, for people.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GrantView {
    /// Its serial.
    pub serial: Serial,
    /// What it lets promise in all.
    pub limit: Amount,
    /// What is left to promise.
    pub left: Amount,
    /// What one payment may promise now, with the unsettled entries that stand before it; 0 when
    /// nothing can be promised now.
    pub cap: Amount,
    /// How many more entries may be signed under it before the bank has decided any.
    pub payments_left: u32,
    /// Payees refuse after it, Unix seconds.
    pub expiry: u32,
    /// The bank honours until, Unix seconds.
    pub claim_until: u32,
}

/// What a wallet has, in minor units of its one currency.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Balance {
    /// The author's currency; none before it is enrolled.
    pub currency: Option<Currency>,
    /// The newest grant in force, if there is one.
    pub grant: Option<GrantView>,
    /// All that are in force: what they let promise adds up, but for one payment.
    pub grants: Vec<GrantView>,
    /// The most that can be paid now to a payee who takes parts.
    pub in_parts: Amount,
    /// The limit that its owner asked for and the bank has not answered.
    pub asked: Option<Amount>,
    /// Whether its owner has ended the limit, and the bank has granted nothing since.
    pub ended: bool,
    /// Whether the key is frozen or has contradicted itself: payees refuse whatever it promises.
    pub barred: bool,
    /// Whether the bank has enrolled it and never let it promise anything, as far as it knows.
    pub receives_only: bool,
    /// Promised by this wallet and not decided yet: payments, and refunds that spend the grant.
    pub promised: Amount,
    /// Refunds promised out of received payments or the account, not decided yet.
    pub refunds_promised: Amount,
    /// Received and verified, refunds to this wallet included, not settled yet.
    pub received_verified: Amount,
    /// Received and settled: in the account at the bank.
    pub received_settled: Amount,
}

impl Wallet {
    /// Whether a payment request of this device waits for a payment at `now` (Unix seconds): not
    /// expired, and standing or not accepted yet.
    pub(crate) fn awaits_payment(&self, request: &RequestId, now: u32) -> bool {
        let held = self.requests.get(request);
        held.is_some_and(|request| request.answered.is_none() && now <= request.expires)
    }

    /// See [`crate::Engine::unpaid_amount`].
    pub(crate) fn unpaid_amount(&self, request: &RequestId) -> Option<Amount> {
        let open = self.requests.get(request).filter(|request| request.answered.is_none())?;
        Some(open.amount.unwrap_or_default())
    }

    /// The sequence number of the newest payment of this device that has no answer of its payee yet,
    /// and may still get one.
    pub(crate) fn awaits_answer(&self) -> Option<u32> {
        self.unanswered.last_key_value().map(|(sequence, _)| *sequence)
    }

    /// What the wallet has at `now` (Unix seconds).
    pub(crate) fn balance(&self, replica: &Replica, shelf: &dyn Shelf, now: u32) -> Balance {
        let me = self.keys.author;
        let barred = replica.is_proven(&me) || replica.is_frozen(&me);
        let mut grants = payer::grants_in_use(replica, shelf, &self.log, now);
        if barred {
            grants.clear();
        }
        let known = replica.author(&me, shelf);
        let is_spendable = |serial: Serial| serial != Serial::ENROLMENT;
        let granted = known.is_some_and(|it| it.grants().any(|held| is_spendable(held.serial)));
        let newest = self.own_records().next();
        let has_paid = newest.is_some_and(|it| is_spendable(it.signed.header.serial));
        let grants: Vec<GrantView> =
            grants.into_iter().map(|grant| self.grant_view(replica, grant, shelf)).collect();
        let sum = |chosen: &dyn Fn(&Record) -> bool| {
            parts::sum(self.records.values().filter(|record| chosen(record)).map(|it| it.sum))
        };
        let parts = self.parts_for(replica, shelf, Amount::MAX, now);
        let in_parts = parts::sum(parts.iter().filter(|_| !barred).map(|(_, part)| *part));
        let open = |record: &Record| record.is_undecided();
        let spends =
            |record: &Record| !record.signed.header.amount.is_zero() && !record.is_recall();
        let refunds = |record: &Record| matches!(record.purpose, Purpose::Refund { .. });
        let received = |record: &Record, state| !record.outgoing && record.state == state;
        Balance {
            currency: self.currency(replica, shelf),
            grant: grants.last().copied(),
            in_parts: grants.iter().map(|grant| grant.cap).fold(in_parts, Amount::max),
            asked: self.wish(replica, shelf),
            ended: grants.is_empty() && self.ended_by_owner().is_some(),
            barred,
            receives_only: !granted && !has_paid,
            grants,
            promised: sum(&|record| record.outgoing && open(record) && spends(record)),
            refunds_promised: sum(&|record| {
                record.outgoing && open(record) && refunds(record) && !spends(record)
            }),
            received_verified: sum(&|record| received(record, PaymentState::Received)),
            received_settled: sum(&|record| received(record, PaymentState::Settled)),
        }
    }

    fn grant_view(&self, replica: &Replica, grant: &Grant, shelf: &dyn Shelf) -> GrantView {
        let left = payer::left(&self.log, grant);
        let most = grant.cap.min(left);
        let cap = match payer::may_promise(replica, shelf, &self.log, grant, most) {
            Ok(()) => most,
            Err(payer::SpendError::Unsettled { cap, .. }) => cap.min(left),
            Err(_) => Amount::ZERO,
        };
        let Grant { serial, limit, expiry, claim_until, .. } = *grant;
        let next = self.log.next_sequence().unwrap_or(u32::MAX);
        let decided = checkpoint(replica, shelf, &self.keys.author);
        let unsettled = decided.map_or(next, |held| held.unsettled_before(next));
        let payments_left = u32::from(grant.unsettled_max).saturating_sub(unsettled);
        GrantView { serial, limit, left, cap, payments_left, expiry, claim_until }
    }

    /// Every entry of the wallet, newest first.
    pub(crate) fn history(&self, replica: &Replica, shelf: &dyn Shelf) -> Vec<PaymentView> {
        let mut records: Vec<&Record> = self.records.values().collect();
        records
            .order_by(|record| core::cmp::Reverse((record.first_at, record.sequence(), record.id)));
        records.into_iter().map(|record| view(self, replica, shelf, record)).collect()
    }

    /// One entry of the wallet.
    pub(crate) fn payment(
        &self,
        replica: &Replica,
        shelf: &dyn Shelf,
        id: &Hash,
    ) -> Option<PaymentView> {
        self.records.get(id).map(|record| view(self, replica, shelf, record))
    }
}

pub(super) fn sureness(replica: &Replica, record: &Record) -> PaymentAssurance {
    let author = record.author();
    let barred = replica.is_proven(&author) || replica.is_frozen(&author);
    match record.state {
        PaymentState::Settled => PaymentAssurance::Settled,
        PaymentState::Received if record.unsure || barred => PaymentAssurance::Unsure,
        PaymentState::Received if record.carriers.is_empty() => PaymentAssurance::Verified,
        PaymentState::Received => PaymentAssurance::Carried(record.carriers.len()),
        _ => PaymentAssurance::None,
    }
}

fn view(wallet: &Wallet, replica: &Replica, shelf: &dyn Shelf, record: &Record) -> PaymentView {
    let header = &record.signed.header;
    let party = record.party.map(|party| party.author);
    let name = party.and_then(|party| wallet.name(replica, shelf, &party));
    let (together, sale) = (wallet.together(record), wallet.parts.get(&record.id));
    let is_part = sale.is_some() || together.len() > 1;
    PaymentView {
        parts: together.iter().filter(|_| is_part).map(|part| part.id).collect(),
        lacks_part: !record.ended && sale.is_some_and(|sale| wallet.lacks_part(sale)),
        id: record.id,
        outgoing: record.outgoing,
        purpose: record.purpose.clone(),
        state: record.state,
        sureness: sureness(replica, record),
        party,
        name,
        sum: record.sum,
        currency: record.currency,
        memo: String::from(&*record.memo),
        sequence: header.sequence(),
        serial: header.serial,
        is_unpromised: record.party.is_some() && header.amount.is_zero(),
        is_recall: record.is_recall(),
        verdict: record.verdict,
        not_now: record.not_now,
        outcome: record.outcome,
        refund: record.refund.map(|refund| (refund, record.returned)),
        signed_at: header.time,
        claim_until: record.claim_until,
        first_at: record.first_at,
        verdict_at: record.verdict_at,
        outcome_at: record.outcome_at,
    }
}
