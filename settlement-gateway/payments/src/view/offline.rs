//! Offline payments that this bank's devices have signed: their parts, debts and cover.
//!
//! The journal does not mark parts. A device signs them one after another, in the same second, and
//! starts the next only if its grant allows no larger one.

use super::{Source, View, cleared};
use hundi_api::payment::{Leg, Method, Payment, StatusReason};
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_journal::bank::Bank;
use hundi_journal::debt::Debt;
use hundi_journal::event::Change;
use hundi_journal::past::{EventHistory, Topic};
use hundi_journal::state::{Author, EntryContent, EntryState, EntryStatus};
use hundi_ledger::id::{AuthorId, BankNumber, Hash, NetworkId, PublicKey, RequestId};
use hundi_ledger::limits::PAYMENT_PARTS_MAX;
use hundi_ledger::record::entry::{Header, Kind};
use hundi_service::payment::unpaid_reason;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// How many of an author's events are searched for a next part, before and after an entry. Entries
/// arrive in any order, but a device has fewer unsettled ones than this.
const NEIGHBOURS_MAX: usize = 64;

/// Identifies the purchase that a partial offline payment belongs to: payer, payee, request ID and
/// signing time.
pub type Purchase = (AuthorId, AuthorId, RequestId, u32);

/// Returns an entry's purchase, if its request may be paid in parts.
pub fn purchase(entry: &EntryState) -> Option<Purchase> {
    let EntryContent::Payment { payee, request } = entry.opened? else { return None };
    let Header { author, time, .. } = entry.header.header;
    (request == request.in_parts()).then_some((author, payee, request, time))
}

/// Returns the entry that a refund refunds.
pub fn original(entry: &EntryState) -> Option<Hash> {
    let EntryContent::Refund { original, .. } = entry.opened? else { return None };
    Some(original)
}

/// Returns the amount that an entry pays or refunds, in minor units.
pub fn amount_minor(entry: &EntryState) -> u64 {
    match entry.opened {
        Some(EntryContent::Refund { sum, .. }) => sum.minor(),
        _ => entry.header.header.amount.minor(),
    }
}

/// Whether an entry is a payment or refund, unlike a limit request or a close.
pub fn is_payment(header: &Header) -> bool {
    header.kind == Kind::REFUND || !header.amount.is_zero()
}

/// A snapshot for reading offline payments. Its methods block, and their caller must check that the
/// journal is sound.
#[derive(Debug)]
pub struct Entries {
    pub(super) past: EventHistory,
    pub(super) network: NetworkId,
    /// The payers and payees of the lines that it was loaded for.
    authors: BTreeMap<PublicKey, Arc<Author>>,
    /// Those of `authors` that have ever had cover.
    covered: BTreeSet<PublicKey>,
    /// The incoming clearings whose payees have not been credited.
    pub(super) uncredited: BTreeSet<(BankNumber, u32)>,
    read: BTreeMap<Hash, Option<EntryState>>,
}

impl Entries {
    /// Takes a snapshot for reading these lines.
    pub async fn load(app: &Service, sources: &[Source]) -> Result<Self, Problem> {
        let (mut keys, mut debtors, mut read) = (BTreeSet::new(), BTreeSet::new(), BTreeMap::new());
        for source in sources {
            match source {
                Source::Entry(entry) => {
                    keys.insert(entry.header.header.author.key);
                    keys.extend(entry.opened.map(|it| it.payee().key));
                    read.insert(entry.claim.id, Some(EntryState::clone(entry)));
                }
                Source::Cleared(cleared) => {
                    keys.insert(cleared.payment.payee);
                    debtors.insert(cleared.debtor);
                }
                Source::Transfer(_) | Source::Clearing { .. } => {}
            }
        }
        let take = move |bank: &Bank| {
            let author = |key: &PublicKey| Some((*key, Arc::clone(bank.authors().get(key)?)));
            let uncredited = debtors.into_iter().flat_map(|debtor| {
                let taken = bank.correspondents().get(&debtor).map(|it| it.taken.unpaid.keys());
                taken.into_iter().flatten().map(move |number| (debtor, *number))
            });
            Self {
                past: bank.past().clone(),
                network: bank.network().id(),
                authors: keys.iter().filter_map(author).collect(),
                covered: keys.iter().filter(|it| bank.covers().contains_key(it)).copied().collect(),
                uncredited: uncredited.collect(),
                read,
            }
        };
        Ok(app.bank.ask(take).await?)
    }

    pub fn entry(&mut self, id: &Hash) -> Option<EntryState> {
        self.read.entry(*id).or_insert_with(|| self.past.entry(&self.network, id)).clone()
    }

    /// Returns the ID of the payment that an entry pays, or that it refunds.
    pub fn payment_id(&mut self, entry: &EntryState) -> Hash {
        match entry.opened {
            Some(EntryContent::Refund { original, payee, .. }) => {
                self.first_part(&original, payee.bank)
            }
            _ => self.earlier_parts(entry).first().unwrap_or(entry).claim.id,
        }
    }

    /// Returns the first part of the payment that an entry of a customer of `bank` belongs to.
    pub(super) fn first_part(&mut self, id: &Hash, bank: BankNumber) -> Hash {
        match self.entry(id).filter(|it| original(it).is_none()) {
            Some(entry) => self.payment_id(&entry),
            None => cleared::first_part(&self.past, &self.network, bank, id),
        }
    }

    /// Returns the parts of an entry's payment or refund that have reached the bank, in order.
    pub fn parts(&mut self, entry: &EntryState) -> Vec<EntryState> {
        let mut parts = self.earlier_parts(entry);
        parts.push(entry.clone());
        while parts.len() < PAYMENT_PARTS_MAX
            && let Some(next) = parts.last().and_then(|last| self.next_part(last))
        {
            parts.push(next);
        }
        parts
    }

    fn earlier_parts(&mut self, entry: &EntryState) -> Vec<EntryState> {
        let mut parts = Vec::new();
        while parts.len() + 1 < PAYMENT_PARTS_MAX {
            let later = parts.first().unwrap_or(entry);
            let is_splittable = purchase(later).is_some() || original(later).is_some();
            let previous = later.header.header.position.previous().filter(|_| is_splittable);
            match previous.and_then(|id| self.entry(&id)) {
                Some(earlier) if self.continues(&earlier, later) => parts.insert(0, earlier),
                _ => break,
            }
        }
        parts
    }

    fn next_part(&mut self, part: &EntryState) -> Option<EntryState> {
        if original(part).is_none() && !(purchase(part).is_some() && self.is_largest(part)) {
            return None;
        }
        let (topic, event) = (Topic::Author(part.header.header.author.key), part.durable);
        let later = self.past.since(&self.network, &topic, event, NEIGHBOURS_MAX);
        let earlier = self.past.about(&self.network, &topic, event, NEIGHBOURS_MAX);
        later.into_iter().chain(earlier).find_map(|event| {
            let (Change::Paid { header, .. } | Change::EntryReceived { header, .. }) = event.change
            else {
                return None;
            };
            let header =
                Some(&header.header).filter(|it| it.position.previous() == Some(part.claim.id))?;
            self.entry(&header.id(&self.network)).filter(|next| self.continues(part, next))
        })
    }

    /// Whether `next`, which directly follows `part` in its log, is of the same payment or refund.
    fn continues(&mut self, part: &EntryState, next: &EntryState) -> bool {
        match (original(part), original(next)) {
            // A refund has one entry for each refunded part.
            (Some(one), Some(other)) => {
                one != other
                    && part.header.header.time == next.header.header.time
                    && self.payment_id(part) == self.payment_id(next)
            }
            _ => {
                purchase(part).is_some_and(|it| Some(it) == purchase(next)) && self.is_largest(part)
            }
        }
    }

    /// Whether an entry's grant may have allowed no larger amount. This tells a part from the first of
    /// two purchases at one printed code.
    fn is_largest(&self, entry: &EntryState) -> bool {
        let Header { author, serial, amount, spent_total, .. } = entry.header.header;
        let grant = self.authors.get(&author.key).and_then(|it| it.grants.get(&serial));
        let archived = || self.past.archived_grant(&self.network, &author.key, serial);
        grant.map(|it| (**it).clone()).or_else(archived).is_none_or(|it| {
            spent_total >= it.grant.limit || amount >= it.grant.offline_cap(u32::MAX)
        })
    }

    pub(super) fn view(&mut self, entry: &EntryState) -> View {
        let (parts, mut legs, mut covered_minor) = (self.parts(entry), Vec::new(), 0);
        for part in &parts {
            let (paid_minor, reason) = self.progress(part, &mut covered_minor);
            let (id, rest) =
                (part.claim.id.to_string(), amount_minor(part).saturating_sub(paid_minor));
            legs.extend([Leg::new(id.clone(), paid_minor, None), Leg::new(id, rest, reason)]);
        }
        let payment = Payment::new(self.payment_id(entry).to_string(), Method::Offline, legs);
        let refund_of = original(entry);
        View {
            refund_id: refund_of.and(parts.first()).map(|it| it.claim.id.to_string()),
            refund_of: refund_of.map(|it| it.to_string()),
            ..View::new(&entry.claim.id.to_string(), payment.with_cover(covered_minor))
        }
    }

    /// Returns how much of an entry is paid, and why the rest is not. Adds what cover has paid to
    /// `covered_minor`.
    fn progress(&self, entry: &EntryState, covered_minor: &mut u64) -> (u64, Option<StatusReason>) {
        let (id, minor) = (&entry.claim.id, amount_minor(entry));
        match entry.standing {
            EntryStatus::HeaderOnly | EntryStatus::Unopened | EntryStatus::Waiting { .. } => {
                (0, Some(StatusReason::Bank))
            }
            EntryStatus::Provisional { .. } => (0, Some(StatusReason::DoubleSpend)),
            EntryStatus::Contested => {
                let events =
                    self.past.about(&self.network, &Topic::Entry(*id), u64::MAX, usize::MAX);
                let debt = events.iter().find_map(|it| Debt::of(&it.change));
                let reason = match debt.map(|it| it.held) {
                    Some(None) => StatusReason::Debt,
                    Some(Some(held)) if !held.is_double_spend() => StatusReason::Review,
                    _ => StatusReason::DoubleSpend,
                };
                (debt.map_or(0, |it| it.paid.minor()), Some(reason))
            }
            EntryStatus::Decided(outcome) => {
                let reason = unpaid_reason(outcome);
                let has_cover =
                    entry.opened.is_some_and(|it| self.covered.contains(&it.payee().key));
                let payout = (has_cover || reason.is_some())
                    .then(|| self.past.first_payout(&self.network, id));
                // The bank may have paid a rejected entry itself. Any other payout settles the entry,
                // and is undone with it.
                let payout = payout.flatten().filter(|it| it.is_direct || reason.is_none());
                *covered_minor += payout.filter(|it| it.is_claim).map_or(0, |it| it.amount.minor());
                (reason.map_or(minor, |_| payout.map_or(0, |it| it.amount.minor())), reason)
            }
        }
    }

    /// Returns the ID of the whole payment for an entry of this bank.
    pub(super) async fn payment_id_of(app: &Service, id: Hash) -> Result<Hash, Problem> {
        let Some(entry) = app.bank.ask(move |bank| bank.entry(&id)).await? else { return Ok(id) };
        let mut entries = Self::load(app, &[Source::Entry(entry.clone().into())]).await?;
        app.with_journal(move |journal| {
            let id = entries.payment_id(&entry);
            journal.sound().map(|()| id)
        })
        .await
    }
}
