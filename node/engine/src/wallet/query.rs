//! Read-only wallet queries for balance and payment history.

use super::record::Record;
use super::{PaymentState, Purpose, Wallet, parts};
use alloc::borrow::Cow;
use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Range;
use hundi_ledger::id::{AuthorId, Hash, RequestId, Serial};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::receipt::PayeeVerdict;
use hundi_ledger::replica::{Replica, Shelf};
use hundi_ledger::sort::OrderBy;
use hundi_ledger::verdict::payee::DeferReason;
use hundi_ledger::verdict::payer;

/// How certain it is that the payee of a payment will get the money.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PaymentAssurance {
    /// The payment has not been accepted, or has failed.
    None,
    /// The payment was accepted but is at risk. Either it spends a voucher, which another payee may
    /// redeem first, or its payer has since been frozen or caught double-spending.
    Unsure,
    /// The payment passed every check that is possible offline.
    Verified,
    /// The payment is verified, and this many bank-certified peers also hold a copy that they can
    /// deliver to the bank.
    Carried(usize),
    /// The bank has settled the payment.
    Settled,
}

/// One payment, refund or other entry in the wallet's history, from [`crate::Engine::history`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PaymentView {
    /// The entry's id.
    pub id: Hash,
    /// Whether this device signed the entry. If false, the entry pays this device.
    pub outgoing: bool,
    /// The kind of entry, with its details.
    pub purpose: Purpose,
    /// The entry's current state.
    pub state: PaymentState,
    /// How certain it is that the payee will get the money.
    pub sureness: PaymentAssurance,
    /// The counterparty, or `None` if the entry moves no money.
    pub party: Option<AuthorId>,
    /// The counterparty's bank-verified name, if known.
    pub name: Option<String>,
    /// The amount transferred, in minor units of `currency`.
    pub sum: Amount,
    /// The currency of `sum`.
    pub currency: Currency,
    /// The note attached to the entry, which may be empty.
    pub memo: String,
    /// The entry's sequence number in its author's log.
    pub sequence: u32,
    /// The serial number of the grant under which the entry was signed.
    pub serial: Serial,
    /// Whether this is a refund that is paid from the refunder's bank account instead of its
    /// offline limit. The bank pays it once the account has enough funds.
    pub is_unpromised: bool,
    /// Whether this is a recall: a payment to this device itself, which moves money from the
    /// offline limit back to the account.
    pub is_recall: bool,
    /// The ids of all parts of a multi-part payment or refund, including this entry, in order.
    /// Empty for a standalone entry.
    pub parts: Vec<Hash>,
    /// Whether a part of the payment is missing and may still arrive.
    pub lacks_part: bool,
    /// The payee's final acceptance or refusal, if known.
    pub verdict: Option<PayeeVerdict>,
    /// The reason that the payee has not yet accepted or refused, if known.
    pub not_now: Option<DeferReason>,
    /// The bank's decision, if known.
    pub outcome: Option<Outcome>,
    /// The id of this payment's newest refund and the total refunded, excluding failed refunds.
    pub refund: Option<(Hash, Amount)>,
    /// The signing time claimed by the entry's author, in Unix seconds.
    pub signed_at: u32,
    /// The deadline for the entry to reach its author's bank, in Unix seconds.
    pub claim_until: u32,
    /// When this device signed or first saw the entry, in Unix seconds.
    pub first_at: u32,
    /// When this device gave or received the payee's acceptance or refusal, in Unix seconds.
    pub verdict_at: Option<u32>,
    /// When this device received the bank's decision, in Unix seconds.
    pub outcome_at: Option<u32>,
}

/// A spending grant in force, and what can still be paid under it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GrantView {
    /// The grant's serial number.
    pub serial: Serial,
    /// The total that may be spent under the grant.
    pub limit: Amount,
    /// The unspent part of `limit`.
    pub left: Amount,
    /// The largest amount that a single payment under this grant can have now, which is lower while
    /// earlier payments are unsettled. Zero if nothing can be paid.
    pub cap: Amount,
    /// The number of further entries that can be signed before the bank must process earlier ones.
    pub payments_left: u32,
    /// The time after which payees refuse payments under the grant, in Unix seconds.
    pub expiry: u32,
    /// The deadline for payments under the grant to reach the bank, in Unix seconds.
    pub claim_until: u32,
}

/// A wallet's offline limit and payment totals, from [`crate::Engine::balance`]. Amounts are in
/// minor units of `currency`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Balance {
    /// The wallet's only currency, or `None` until the device is enrolled.
    pub currency: Option<Currency>,
    /// The newest spending grant in force, if any.
    pub grant: Option<GrantView>,
    /// All spending grants in force, oldest first. A payment may use their combined balance, but
    /// not the sum of their per-payment caps.
    pub grants: Vec<GrantView>,
    /// The most that can be paid now to a payee that accepts multi-part payments.
    pub in_parts: Amount,
    /// What the grants hold beyond their `left`: the part of an advance that no sale backs yet. It
    /// cannot be spent, but it can be recalled.
    pub withheld: Amount,
    /// The offline limit that the owner has requested, while the bank has neither granted nor
    /// refused it.
    pub asked: Option<Amount>,
    /// Whether the owner has closed the offline limit, and the bank has granted nothing since.
    pub ended: bool,
    /// Whether the key is frozen or proven to have double-spent, so that payees refuse its
    /// payments.
    pub barred: bool,
    /// Whether, as far as this device knows, the bank has never given it a spending grant.
    pub receives_only: bool,
    /// Total of the outgoing payments and refunds that spend the offline limit and await the bank's
    /// decision. Excludes funds being returned to the account.
    pub promised: Amount,
    /// Total of the outgoing refunds that await the bank's decision and are funded from received
    /// payments or the account, not from the offline limit.
    pub refunds_promised: Amount,
    /// Total of the incoming payments and refunds that are accepted but not settled yet.
    pub received_verified: Amount,
    /// Total of the incoming payments and refunds that the bank has settled into the account.
    pub received_settled: Amount,
}

impl Wallet {
    /// Returns whether a payment request can still be paid at `now` (Unix seconds): it is not
    /// expired or withdrawn, and is either reusable or unpaid.
    pub(crate) fn awaits_payment(&self, request: &RequestId, now: u32) -> bool {
        let held = self.requests.get(request);
        held.is_some_and(|request| request.answered.is_none() && now <= request.expires)
    }

    /// Returns the sequence number of the newest outgoing payment that is still waiting for its
    /// payee's receipt, if any.
    pub(crate) fn awaits_answer(&self) -> Option<u32> {
        self.unanswered.last_key_value().map(|(sequence, _)| *sequence)
    }

    /// Computes the balance at `now` (Unix seconds).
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
        let mut grants: Vec<GrantView> =
            grants.into_iter().map(|grant| self.grant_view(replica, grant, shelf)).collect();
        let unspent = parts::sum(grants.iter().map(|grant| grant.left));
        let most = self.own_and_takings(replica, now).map_or(unspent, |it| it.min(unspent));
        let mut rest = most;
        for grant in &mut grants {
            (grant.left, grant.cap) = (grant.left.min(rest), grant.cap.min(most));
            rest = rest.sub(grant.left).unwrap_or_default();
        }
        let sum = |chosen: &dyn Fn(&Record) -> bool| {
            parts::sum(self.records.values().filter(|record| chosen(record)).map(|it| it.sum))
        };
        let parts = self.parts_for(replica, shelf, Amount::MAX, now);
        let can_pay = grants.iter().any(|grant| grant.payments_left > 0);
        let in_parts = parts::sum(parts.iter().filter(|_| can_pay).map(|(_, part)| *part));
        let open = |record: &Record| record.is_undecided();
        let spends =
            |record: &Record| !record.signed.header.amount.is_zero() && !record.is_recall();
        let refunds = |record: &Record| matches!(record.purpose, Purpose::Refund { .. });
        let received = |record: &Record, state| {
            let known =
                if self.is_paid_by_cover(record) { PaymentState::Settled } else { record.state };
            !record.outgoing && known == state
        };
        Balance {
            currency: self.currency(replica, shelf),
            grant: grants.last().copied(),
            in_parts: grants.iter().map(|grant| grant.cap).fold(in_parts.min(most), Amount::max),
            withheld: unspent.sub(most).unwrap_or_default(),
            asked: self.requested_limit(replica, shelf),
            ended: grants.is_empty() && self.ended_by_owner().is_some(),
            barred,
            receives_only: !granted && !has_paid,
            grants,
            promised: sum(&|record| record.outgoing && open(record) && spends(record)),
            refunds_promised: sum(&|record| {
                record.outgoing && open(record) && refunds(record) && !spends(record)
            }),
            received_verified: sum(&|record| received(record, PaymentState::Received)),
            received_settled: sum(&|record| received(record, PaymentState::Settled))
                .add(self.archive.total())
                .unwrap_or(Amount::MAX),
        }
    }

    fn grant_view(&self, replica: &Replica, grant: &Grant, shelf: &dyn Shelf) -> GrantView {
        let left = payer::left(&self.log, grant);
        let most = grant.cap.min(left);
        let payments_left = self.payments_left(replica, shelf, grant);
        let cap = match payer::may_promise(replica, shelf, &self.log, grant, most) {
            _ if payments_left == 0 => Amount::ZERO,
            Ok(()) => most,
            Err(payer::SpendError::Unsettled { cap, .. }) => cap.min(left),
            Err(_) => Amount::ZERO,
        };
        let Grant { serial, limit, expiry, claim_until, .. } = *grant;
        GrantView { serial, limit, left, cap, payments_left, expiry, claim_until }
    }

    pub(crate) fn history_pages(&self) -> usize {
        1 + self.archive.page_count()
    }

    /// Visits the entries of these [pages](crate::Engine::history_pages), newest first, until `visit`
    /// returns false. An archived page is read only when its turn comes.
    pub(crate) fn visit_history(
        &self,
        (replica, shelf): (&Replica, &dyn Shelf),
        pages: Range<usize>,
        visit: &mut dyn FnMut(PaymentView) -> bool,
    ) {
        let archived = (pages.start.max(1)..pages.end.min(self.history_pages()))
            .map(|page| self.archive.page_count() - page);
        let mut unread = Vec::from_iter(archived.map(|it| (self.archive.newest(shelf, it), it)));
        unread.order_by(|it| *it);
        let resident = self.records.values().filter(|_| pages.contains(&0));
        let mut records = Vec::from_iter(resident.map(Cow::Borrowed));
        let order = |it: &Cow<'_, Record>| (it.first_at, it.sequence(), it.id);
        records.order_by(order);
        loop {
            let next_at = records.last().map_or(0, |it| it.first_at);
            if let Some((_, page)) = unread.pop_if(|(newest, _)| *newest >= next_at) {
                records.extend(self.archive.page(shelf, page).into_iter().map(Cow::Owned));
                records.order_by(order);
            } else if !records.pop().is_some_and(|it| visit(view(self, replica, shelf, &it))) {
                return;
            }
        }
    }

    pub(crate) fn outgoing(&self, replica: &Replica, shelf: &dyn Shelf) -> Vec<PaymentView> {
        self.own_records().map(|record| view(self, replica, shelf, record)).collect()
    }

    /// Returns the history record of one entry.
    pub(crate) fn payment(
        &self,
        replica: &Replica,
        shelf: &dyn Shelf,
        id: &Hash,
    ) -> Option<PaymentView> {
        let view = |record: &Record| view(self, replica, shelf, record);
        self.records.get(id).map(view).or_else(|| self.archive.find(shelf, id).as_ref().map(view))
    }
}

pub(super) fn assurance(replica: &Replica, record: &Record) -> PaymentAssurance {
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
    let (together, sale) = (wallet.related_parts(record), wallet.parts.get(&record.id));
    let is_part = sale.is_some() || together.len() > 1;
    let (state, sureness) = match wallet.is_paid_by_cover(record) {
        true => (PaymentState::Settled, PaymentAssurance::Settled),
        false => (record.state, assurance(replica, record)),
    };
    PaymentView {
        parts: together.iter().filter(|_| is_part).map(|part| part.id).collect(),
        lacks_part: !record.ended && sale.is_some_and(|sale| wallet.lacks_part(sale)),
        id: record.id,
        outgoing: record.outgoing,
        purpose: record.purpose.clone(),
        state,
        sureness,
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
