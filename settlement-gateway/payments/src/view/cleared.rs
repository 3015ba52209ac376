//! Offline payments from other banks' customers. The journal credits a whole clearing at once, and
//! the other bank's [`Remittance`] says which of its entries are refunds or parts.

use super::View;
use super::offline::Entries;
use crate::accounts::manage::devices;
use crate::accounts::trial_balance::available_balance;
use hundi_api::payment::{Leg, Method, Payment, PaymentStatus, StatusReason};
use hundi_gateway_service::safety::recovery_records::Fact;
use hundi_gateway_storage::db::remittances::Remittance;
use hundi_journal::account::{Account, CustomerId, Party};
use hundi_journal::bank::Bank;
use hundi_journal::event::{Change, Event};
use hundi_journal::past::{EventHistory, Topic};
use hundi_journal::state::EntryState;
use hundi_ledger::codec;
use hundi_ledger::id::{BankNumber, Hash, NetworkId};
use hundi_ledger::money::Currency;
use hundi_ledger::record::Signed;
use hundi_ledger::record::clearing::{ClearedPayment, Clearing};
use hundi_ledger::record::entry::Kind;

/// One entry of an incoming clearing.
#[derive(Clone, Copy, Debug)]
pub struct Cleared {
    pub debtor: BankNumber,
    pub number: u32,
    pub currency: Currency,
    pub payment: ClearedPayment,
}

impl Cleared {
    /// Lists the entries of an encoded clearing.
    pub fn decode(network: &NetworkId, record: &[u8]) -> Vec<Self> {
        let Ok(clearing) = Signed::<Clearing>::decode(network, record) else { return Vec::new() };
        let (debtor, number, currency) = (clearing.bank, clearing.number, clearing.currency);
        let each = clearing.payments.iter().copied();
        each.map(|payment| Self { debtor, number, currency, payment }).collect()
    }

    /// Lists the entries of a clearing from `debtor` to this bank, `own`. One from before journal
    /// format 7 may not be found.
    pub fn of_clearing(
        past: &EventHistory,
        network: &NetworkId,
        [debtor, own]: [BankNumber; 2],
        number: u32,
    ) -> Vec<Self> {
        let record = past.clearing(network, [debtor, own], number);
        record.map_or_else(Vec::new, |it| Self::decode(network, &it))
    }

    /// Finds an entry among the incoming clearings, with the event that took it.
    pub fn find(past: &EventHistory, network: &NetworkId, id: &Hash) -> Option<(Self, Event)> {
        let events = past.about(network, &Topic::Entry(*id), u64::MAX, usize::MAX);
        events.into_iter().rev().find_map(|event| {
            let Change::ClearingTaken { record } = &event.change else { return None };
            let found =
                Self::decode(network, record).into_iter().find(|it| it.payment.entry == *id);
            found.map(|it| (it, event))
        })
    }

    /// Returns the entry that this one refunds, if any.
    pub fn refund_of(&self, past: &EventHistory, network: &NetworkId) -> Option<Hash> {
        remittance(past, network, self.debtor, &self.payment.entry)?.refund_of.map(Hash)
    }

    /// Lists the IDs and amounts of the parts of its payment or refund.
    pub fn parts(&self, past: &EventHistory, network: &NetworkId) -> Vec<(Hash, u64)> {
        let ClearedPayment { entry, amount, .. } = self.payment;
        let parts = remittance(past, network, self.debtor, &entry).map(|it| it.parts);
        let parts = parts.unwrap_or_else(|| vec![(entry.0, amount.minor())]);
        parts.into_iter().map(|(id, minor)| (Hash(id), minor)).collect()
    }

    /// Lists the refunds that its payee has signed since the event `taken`.
    pub fn refunds(&self, past: &EventHistory, network: &NetworkId, taken: u64) -> Vec<EntryState> {
        let events = past.since(network, &Topic::Author(self.payment.payee), taken, usize::MAX);
        let refunds = events.into_iter().filter_map(|event| match event.change {
            Change::Paid { header, .. } | Change::EntryReceived { header, .. }
                if header.header.kind == Kind::REFUND =>
            {
                past.entry(network, &header.header.id(network))
            }
            _ => None,
        });
        refunds.filter(|it| it.refund_of() == Some(self.payment.entry)).collect()
    }

    /// Returns the ID of the payment that it pays or refunds, and whether it is a refund.
    pub fn payment_id(&self, entries: &mut Entries) -> (Hash, bool) {
        let refund_of = self.refund_of(&entries.past, &entries.network);
        (
            entries.first_part(&refund_of.unwrap_or(self.payment.entry), self.debtor),
            refund_of.is_some(),
        )
    }

    pub(super) fn view(&self, entries: &mut Entries) -> View {
        let (past, network, id) = (&entries.past, &entries.network, self.payment.entry);
        let (parts, refund_of) = (self.parts(past, network), self.refund_of(past, network));
        let first = parts.first().map_or(id, |(first, _)| *first);
        let leg = |(part, minor): (Hash, u64)| {
            let found = || Some(Self::find(past, network, &part)?.0);
            let reason = match if part == id { Some(*self) } else { found() } {
                Some(it) if entries.uncredited.contains(&(it.debtor, it.number)) => {
                    Some(StatusReason::Interbank)
                }
                Some(_) => None,
                None => Some(StatusReason::Bank),
            };
            Leg::new(part.to_string(), minor, reason)
        };
        let is_owed_back = parts.iter().any(|(part, _)| entries.owed_back.contains(part));
        let legs = Vec::from_iter(parts.into_iter().map(leg));
        let earliest = legs.iter().find(|it| it.status_reason != Some(StatusReason::Bank));
        let is_first = earliest.is_none_or(|it| it.id == id.to_string());
        let (payment_id, _) = self.payment_id(entries);
        View {
            is_first,
            standing: is_owed_back.then_some("owed_back"),
            refund_id: refund_of.map(|_| first.to_string()),
            refund_of: refund_of.map(|it| it.to_string()),
            ..View::new(
                &id.to_string(),
                Payment::new(payment_id.to_string(), Method::Offline, legs),
            )
        }
    }
}

/// Returns the amount that other banks have cleared for an account, but that is not credited yet.
pub fn pending_minor(bank: &Bank, account: CustomerId, currency: Currency) -> u64 {
    let pending =
        |device| available_balance(bank, Account::PendingIn(Party::Author(device)), currency);
    // The same accounts hold what is set aside for debts, which is not the payee's yet.
    let set_aside: u64 = bank.debts_to(account).map(|it| it.set_aside.minor()).sum();
    devices(bank, &account).into_iter().map(pending).sum::<u64>().saturating_sub(set_aside)
}

/// Returns the `standing` of a cleared payment, in the words of an entry of this bank.
pub(crate) fn standing(view: &View) -> &'static str {
    if view.status == PaymentStatus::Pending { "submitted" } else { "settled" }
}

/// Returns the ID of a clearing on statements and in lists. No other ID has its length.
pub fn clearing_id(debtor: BankNumber, number: u32) -> String {
    format!("{:04x}{number:08x}", debtor.0)
}

/// Whether statements list the payments of this clearing one by one.
pub fn is_itemised(
    past: &EventHistory,
    network: &NetworkId,
    debtor: BankNumber,
    number: u32,
) -> bool {
    let first = fact(past, network, itemised_id(debtor));
    matches!(first, Some(Fact::ItemisedFrom { clearing }) if clearing <= number)
}

/// Returns the first part of the payment that an entry from `debtor` belongs to.
pub(crate) fn first_part(
    past: &EventHistory,
    network: &NetworkId,
    debtor: BankNumber,
    id: &Hash,
) -> Hash {
    let parts = remittance(past, network, debtor, id).map(|it| it.parts);
    parts.and_then(|it| Some(Hash(it.first()?.0))).unwrap_or(*id)
}

fn remittance(
    past: &EventHistory,
    network: &NetworkId,
    debtor: BankNumber,
    entry: &Hash,
) -> Option<Remittance> {
    let Fact::Remittance(found) = fact(past, network, remittance_id(debtor, entry))? else {
        return None;
    };
    Some(found)
}

fn fact(past: &EventHistory, network: &NetworkId, id: [u8; 16]) -> Option<Fact> {
    let Change::Noted { fact } = past.record(network, id)?.change else { return None };
    Fact::decode(&fact)
}

/// The ID of a [`Fact::Remittance`]. It names the debtor, so that no bank describes another's entry.
pub(crate) fn remittance_id(debtor: BankNumber, entry: &Hash) -> [u8; 16] {
    derive_id("hundi 2027 remittance", &codec::encode(&(debtor, entry)))
}

/// The ID of a [`Fact::ItemisedFrom`].
pub(crate) fn itemised_id(debtor: BankNumber) -> [u8; 16] {
    derive_id("hundi 2027 itemised clearings", &codec::encode(&debtor))
}

fn derive_id(context: &str, key: &[u8]) -> [u8; 16] {
    let hash = blake3::derive_key(context, key);
    std::array::from_fn(|at| hash[at])
}
