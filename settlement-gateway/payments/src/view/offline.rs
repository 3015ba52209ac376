//! Offline payments that this bank's devices have signed: their parts, debts and cover.

use super::{Source, View, cleared};
use hundi_api::payment::{Leg, Method, Payment, StatusReason};
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::base::format;
use hundi_journal::bank::Bank;
use hundi_journal::debt::{Cause, Decision, UnpaidEntry};
use hundi_journal::past::{EventHistory, Topic};
use hundi_journal::sale::{Sale, Sales};
use hundi_journal::state::{EntryContent, EntryState, EntryStatus};
use hundi_ledger::id::{BankNumber, Hash, NetworkId, PublicKey};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::{Header, Kind};
use hundi_service::payment::unpaid_reason;
use std::collections::BTreeSet;

/// Whether an entry is a payment or refund, unlike a limit request or a close.
pub fn is_payment(header: &Header) -> bool {
    header.kind == Kind::REFUND || !header.amount.is_zero()
}

pub(crate) fn standing_name(standing: &EntryStatus) -> &'static str {
    match standing {
        EntryStatus::HeaderOnly => "header_only",
        EntryStatus::Unopened | EntryStatus::Waiting { .. } => "submitted",
        EntryStatus::Contested => "contested",
        EntryStatus::Provisional { .. } => "provisional",
        EntryStatus::Decided(outcome) => format::outcome(*outcome),
    }
}

/// Returns a whole sale's `standing`: that of its first part which is not settled, or `owed_back` while
/// its payee has yet to return a refused part.
fn standing(sale: &Sale) -> &'static str {
    let unsettled = sale.parts().iter().find(|it| it.standing.outcome() != Some(Outcome::Settled));
    match unsettled {
        _ if sale.parts().iter().any(|it| it.return_due) => "owed_back",
        None if !sale.missing().is_zero() => "submitted",
        _ => standing_name(&unsettled.unwrap_or(sale.first()).standing),
    }
}

/// A snapshot for reading offline payments. Its methods block, and their caller must check that the
/// journal is sound.
#[derive(Debug)]
pub struct Entries {
    pub(super) past: EventHistory,
    pub(super) network: NetworkId,
    pub sales: Sales,
    /// The payees that have ever had cover.
    covered: BTreeSet<PublicKey>,
    /// The incoming clearings whose payees have not been credited.
    pub(super) uncredited: BTreeSet<(BankNumber, u32)>,
    /// The sales from other banks that their payees have refused, and have yet to pay back.
    pub(super) owed_back: BTreeSet<Hash>,
}

impl Entries {
    /// Takes a snapshot for reading these lines.
    pub async fn load(app: &Service, sources: &[Source]) -> Result<Self, Problem> {
        let (mut keys, mut debtors, mut read) = (BTreeSet::new(), BTreeSet::new(), Vec::new());
        for source in sources {
            match source {
                Source::Entry(entry) => {
                    keys.insert(entry.header.header.author.key);
                    keys.extend(entry.opened.map(|it| it.payee().key));
                    read.push(EntryState::clone(entry));
                }
                Source::Cleared(cleared) => {
                    keys.insert(cleared.payment.payee);
                    debtors.insert(cleared.debtor);
                }
                Source::Transfer(_) | Source::Clearing { .. } => {}
            }
        }
        let take = move |bank: &Bank| {
            let uncredited = debtors.into_iter().flat_map(|debtor| {
                let taken = bank.correspondents().get(&debtor).map(|it| it.taken.unpaid.keys());
                taken.into_iter().flatten().map(move |number| (debtor, *number))
            });
            let payees = keys.iter().filter_map(|it| bank.authors().get(it));
            let owed_back = payees.flat_map(|it| bank.debts_of(it.customer)).filter_map(|it| {
                if let Cause::RefusedSale(id) = it.cause { Some(id) } else { None }
            });
            Self {
                owed_back: owed_back.collect(),
                past: bank.past().clone(),
                network: bank.network().id(),
                sales: bank.sales(keys.iter().copied()).knowing(read),
                covered: keys.iter().filter(|it| bank.covers().contains_key(it)).copied().collect(),
                uncredited: uncredited.collect(),
            }
        };
        Ok(app.bank.ask(take).await?)
    }

    /// Returns the ID of the payment that an entry pays, or that it refunds.
    pub fn payment_id(&mut self, entry: &EntryState) -> Hash {
        match entry.opened {
            Some(EntryContent::Refund { original, payee, .. }) => {
                self.first_part(&original, payee.bank)
            }
            _ => self.sales.of(entry).id(),
        }
    }

    /// Returns the ID of the payment that an entry of a customer of `bank` belongs to.
    pub fn first_part(&mut self, id: &Hash, bank: BankNumber) -> Hash {
        match self.sales.entry(id).filter(|it| it.refund_of().is_none()) {
            Some(entry) => self.sales.of(&entry).id(),
            None => cleared::first_part(&self.past, &self.network, bank, id),
        }
    }

    pub(super) fn view(&mut self, entry: &EntryState) -> View {
        let (sale, mut legs, mut covered_minor) = (self.sales.of(entry), Vec::new(), 0);
        for part in sale.parts() {
            let (paid_minor, reason) = self.progress(part, &mut covered_minor);
            let (id, rest) =
                (part.claim.id.to_string(), part.sum().minor().saturating_sub(paid_minor));
            legs.extend([Leg::new(id.clone(), paid_minor, None), Leg::new(id, rest, reason)]);
        }
        // A payee accepts all parts or none, so the missing ones share a refusal.
        let refused = sale.first().refused.then_some(StatusReason::Refused);
        legs.push(Leg::new(
            String::new(),
            sale.missing().minor(),
            refused.or(Some(StatusReason::Bank)),
        ));
        let refund_of = entry.refund_of();
        let id = if refund_of.is_some() { self.payment_id(entry) } else { sale.id() };
        let payment = Payment::new(id.to_string(), Method::Offline, legs);
        View {
            refund_id: refund_of.map(|_| sale.id().to_string()),
            refund_of: refund_of.map(|it| it.to_string()),
            is_first: sale.first().claim.id == entry.claim.id,
            standing: Some(standing(&sale)),
            ..View::new(&entry.claim.id.to_string(), payment.with_cover(covered_minor))
        }
    }

    /// Returns how much of an entry is paid, and why the rest is not. Adds what cover has paid to
    /// `covered_minor`.
    fn progress(&self, entry: &EntryState, covered_minor: &mut u64) -> (u64, Option<StatusReason>) {
        let (id, minor) = (&entry.claim.id, entry.sum().minor());
        match entry.standing {
            EntryStatus::HeaderOnly | EntryStatus::Unopened | EntryStatus::Waiting { .. } => {
                (0, Some(StatusReason::Bank))
            }
            EntryStatus::Provisional { .. } => (0, Some(StatusReason::DoubleSpend)),
            EntryStatus::Contested => {
                let events =
                    self.past.about(&self.network, &Topic::Entry(*id), u64::MAX, usize::MAX);
                let debt = events.iter().find_map(|it| UnpaidEntry::of(&it.change));
                let reason = match debt.map(|it| it.held) {
                    Some(None) => StatusReason::Debt,
                    Some(Some(held)) if !held.is_double_spend() => StatusReason::Review,
                    _ => StatusReason::DoubleSpend,
                };
                (debt.map_or(0, |it| it.paid.minor()), Some(reason))
            }
            EntryStatus::Decided(outcome) => {
                let is_denied =
                    || self.past.debt_decision(&self.network, id) == Some(Decision::Deny);
                let reason = unpaid_reason(outcome);
                let reason = reason.map(|it| if is_denied() { StatusReason::Declined } else { it });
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
