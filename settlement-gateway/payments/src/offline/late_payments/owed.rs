//! What is owed for one whole sale. The journal keeps a debt for each of its entries.

use crate::dto::debts::PaymentDebt;
use crate::view::cleared::Cleared;
use hundi_journal::account::Party;
use hundi_journal::bank::Bank;
use hundi_journal::debt::{Cause, Debt, HoldReason};
use hundi_journal::sale::Sale;
use hundi_journal::state::{EntryState, EntryStatus};
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::money::Currency;
use hundi_ledger::record::checkpoint::Outcome;

/// What is owed for one entry.
#[derive(Clone, Copy)]
pub(super) struct Part {
    pub(super) entry: Hash,
    pub(super) cause: Cause,
    /// A device, if another bank is to pay a refused sale back.
    pub(super) debtor: Party,
    /// The device that is to be paid, or that the bank has paid in the debtor's place.
    pub(super) payee: AuthorId,
    pub(super) currency: Currency,
    pub(super) owed_minor: u64,
    pub(super) set_aside_minor: u64,
    pub(super) held: Option<HoldReason>,
    /// Its position in the queue.
    pub(super) number: u64,
    opened_at: u64,
}

impl Part {
    /// Returns `None` for a debt that is not for a sale.
    pub(super) fn of(bank: &Bank, debt: &Debt) -> Option<Self> {
        let entry = debt.cause.entry()?;
        Some(Self {
            entry,
            cause: debt.cause,
            debtor: Party::Customer(debt.debtor),
            payee: debt.creditor.or_else(|| Some(bank.payout(&entry)?.payee))?,
            currency: debt.currency,
            owed_minor: debt.owed.minor(),
            set_aside_minor: debt.set_aside.minor(),
            held: debt.held,
            number: debt.number,
            opened_at: debt.opened_at,
        })
    }

    /// Describes a refused entry that another bank has yet to pay back.
    pub(super) fn awaited(bank: &Bank, entry: &EntryState) -> Option<Self> {
        let (header, debtor) = (&entry.header.header, entry.opened?.payee());
        (entry.return_due && debtor.bank != bank.number()).then_some(Self {
            entry: entry.claim.id,
            cause: Cause::RefusedSale(entry.claim.id),
            debtor: Party::Author(debtor),
            payee: header.author,
            currency: bank.authors().get(&header.author.key)?.currency,
            owed_minor: entry.paid.minor(),
            set_aside_minor: 0,
            held: None,
            number: entry.durable,
            opened_at: header.time.into(),
        })
    }

    pub(super) fn is_refused(&self) -> bool {
        matches!(self.cause, Cause::RefusedSale(_))
    }

    pub(super) fn unpaid_minor(&self) -> u64 {
        self.owed_minor.saturating_add(self.set_aside_minor)
    }
}

/// A sale, and the debts for it that one party owes.
pub(super) struct OwedSale {
    pub(super) id: Hash,
    /// All of its entries that the bank knows of.
    pub(super) entries: Vec<Hash>,
    /// `None` if another bank's customer paid it, or a restore has lost it.
    sale: Option<Sale>,
    total_minor: u64,
    pub(super) parts: Vec<Part>,
}

impl OwedSale {
    /// Finds a sale by any of its entries, with what its payer owes, or else with what its payee owes
    /// back.
    pub(super) fn find(bank: &Bank, id: &Hash) -> Self {
        let unpaid = Self::read(bank, id, false);
        if unpaid.parts.is_empty() { Self::read(bank, id, true) } else { unpaid }
    }

    pub(super) fn read(bank: &Bank, id: &Hash, is_refused: bool) -> Self {
        let (sale, network) = (bank.sale(id), bank.network().id());
        let cleared =
            || Some(Cleared::find(bank.past(), &network, id)?.0.parts(bank.past(), &network));
        let amounts = match &sale {
            Some(sale) => sale.parts().iter().map(|it| (it.claim.id, it.sum().minor())).collect(),
            None => cleared()
                .unwrap_or_else(|| vec![(*id, bank.payout(id).map_or(0, |it| it.amount.minor()))]),
        };
        let (entries, amounts): (Vec<Hash>, Vec<u64>) = amounts.into_iter().unzip();
        let part = |cause| Part::of(bank, bank.debt(cause)?);
        let parts = entries.iter().filter_map(|id| match is_refused {
            true => part(Cause::RefusedSale(*id))
                .or_else(|| Part::awaited(bank, bank.open_entries().get(id)?)),
            false => part(Cause::UnpaidSale(*id)).or_else(|| part(Cause::Payout(*id))),
        });
        Self {
            id: sale.as_ref().map(Sale::id).or(entries.first().copied()).unwrap_or(*id),
            total_minor: sale.as_ref().map_or(amounts.iter().sum(), |it| it.total().minor()),
            parts: parts.collect(),
            entries,
            sale,
        }
    }

    pub(super) fn held(&self) -> Option<HoldReason> {
        self.parts.iter().find_map(|it| it.held)
    }

    /// Renders the sale without names or actions, unless nothing is owed for it.
    pub(super) fn render(&self, bank: &Bank) -> Option<PaymentDebt> {
        let is_payout = |it: &&Part| matches!(it.cause, Cause::Payout(_));
        let first = self.parts.iter().find(|it| !is_payout(it)).or(self.parts.first())?;
        let payout = bank.payout(&first.entry).filter(|_| is_payout(&first));
        let entry = self.sale.as_ref().map(Sale::first);
        let payer = entry.map(|it| it.header.header.author.key).or(payout.map(|it| it.payer));
        let cheat =
            payer.filter(|key| bank.authors().get(key).is_some_and(|it| it.proof.is_some()));
        let original = entry.and_then(EntryState::refund_of);
        let created_at = self.parts.iter().map(|it| it.opened_at).min()?;
        Some(PaymentDebt {
            id: self.id.to_string(),
            cause: first.cause.word().to_owned(),
            actions: Vec::new(),
            status: self.held().map_or("collecting", |_| "held").to_owned(),
            hold_reason: self.held().map(|it| it.word().to_owned()),
            refund_of: original.map(|id| bank.sale(&id).map_or(id, |it| it.id()).to_string()),
            account: party_id(first.debtor),
            name: None,
            payee: Some(first.payee.to_string()),
            payee_account: account_of(bank, &first.payee),
            payee_name: None,
            currency: first.currency.code(),
            amount_minor: self.total_minor,
            owed_minor: self.parts.iter().map(|it| it.owed_minor).sum(),
            set_aside_minor: self.parts.iter().map(|it| it.set_aside_minor).sum(),
            paid_by: payout.map(|it| if it.is_claim { "cover" } else { "staff" }.to_owned()),
            case: cheat.map(|key| AuthorId { bank: bank.number(), key }.to_string()),
            signed_at: entry.map_or(created_at, |it| it.header.header.time.into()),
            created_at,
        })
    }
}

/// Renders the sale whose first part that was rejected as late is `id`.
pub(super) fn render_rejected(bank: &Bank, id: &Hash, at: u64) -> Option<PaymentDebt> {
    // Nobody lost anything by a late recall, or by a payment that its payee refused.
    let is_lost = |it: &&EntryState| {
        it.standing == EntryStatus::Decided(Outcome::RejectedLate) && !it.is_recall() && !it.refused
    };
    let sale = bank.sale(id)?;
    let lost = Vec::from_iter(sale.parts().iter().filter(is_lost));
    let entry = lost.first().filter(|it| it.claim.id == *id)?;
    let (header, payee) = (&entry.header.header, entry.opened.map(|it| it.payee()));
    let payer = bank.authors().get(&header.author.key)?;
    Some(PaymentDebt {
        id: sale.id().to_string(),
        cause: Cause::UnpaidSale(*id).word().to_owned(),
        status: "rejected".to_owned(),
        refund_of: entry.refund_of().map(|it| it.to_string()),
        account: payer.customer.to_string(),
        payee: payee.map(|it| it.to_string()),
        payee_account: payee.and_then(|it| account_of(bank, &it)),
        currency: payer.currency.code(),
        amount_minor: sale.total().minor(),
        owed_minor: lost.iter().map(|it| it.sum().minor()).sum(),
        case: payer.proof.as_ref().map(|_| header.author.to_string()),
        signed_at: header.time.into(),
        created_at: at,
        ..PaymentDebt::default()
    })
}

fn account_of(bank: &Bank, device: &AuthorId) -> Option<String> {
    if let Party::Customer(account) = bank.party(device) { Some(account.to_string()) } else { None }
}

/// The ID of an account, or of a device that has none here.
pub(in crate::offline) fn party_id(party: Party) -> String {
    match party {
        Party::Customer(account) => account.to_string(),
        Party::Author(device) => device.to_string(),
    }
}
