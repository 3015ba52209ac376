//! Debts: signed offline payments that no reserve backs. They are late, or their payer has spent
//! twice.
//!
//! A debt's entry has the outcome `Contested`, which every wallet release follows to a final one.
//! That final outcome also ends the debt. Until then, each change stores the whole [`Debt`] in a
//! fact. Like outcomes, these facts follow from the entries, so a rebuild derives them again. Only
//! the staff's [`Decision`]s are exported.

use crate::bank::Bank;
use crate::books::account::{Account, CustomerId, Party};
use crate::books::transaction::{Key, Transaction};
use crate::fact::{self, Fact};
use crate::record::derive_id;
use crate::state::event::{Change, Event};
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::money::{Amount, Currency};

/// The default time after a claim deadline during which payments settle without staff: 90 days.
pub const LATE_SECONDS: u64 = 90 * 24 * 3_600;

/// Prefix of the references of instalments. Other references are random or hashes.
pub(crate) const INSTALMENT: [u8; 8] = *b"instalm.";

/// An offline payment that its payer still owes, in whole or in part.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Debt {
    /// The payment.
    pub entry: Hash,
    /// The payer's account.
    pub debtor: CustomerId,
    /// The device that was paid.
    pub payee: AuthorId,
    /// The currency of all amounts.
    pub currency: Currency,
    /// The payment's whole amount. It is zero for a refund that spends no offline limit, which is
    /// paid in one piece once the account has its sum.
    pub amount: Amount,
    /// The part that the payee has received.
    pub paid: Amount,
    /// The part that was collected, but waits in the payee's `pending_in` account.
    pub set_aside: Amount,
    /// The number of instalments that make up `paid`.
    pub instalments: u8,
    /// The number of the event that opened the debt. Lower numbers are collected first.
    pub number: u64,
    /// When the debt was opened, Unix seconds.
    pub opened_at: u64,
    /// Why the debt waits for a [`Decision`]; `None` while it is being collected.
    pub held: Option<HoldReason>,
}

/// Why a debt's payee gets nothing from its payer until staff have decided it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum HoldReason {
    /// The payment arrived after the period for late payments.
    Overdue,
    /// The key was reported lost or blocked, so a thief may have signed the payment.
    Blocked,
    /// The key has spent twice, so its limits no longer bound what it signed.
    DoubleSpend,
    /// The key is a delegate's, whose authority may have ended.
    Delegate,
    /// The payee claims to be of this bank, but is not enrolled.
    UnknownPayee,
    /// The entry refunds a payment that is itself held.
    OriginalHeld,
    /// The payment came in time, and takes part in the review of a double spend.
    Review,
    /// The payment is dated after a loss report, or staff found its payer robbed.
    Stolen,
    /// The payment was rejected, or lost in a restore, but its payee's cover has paid it.
    Rejected,
}

/// The staff's decision on a held debt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Decision {
    /// Collect the debt from the payer.
    Charge,
    /// Reject the payment.
    Deny,
}

impl Debt {
    /// The part that is still to be collected from the payer.
    pub fn outstanding(&self) -> Amount {
        self.unpaid().sub(self.set_aside).unwrap_or_default()
    }

    /// The part that the payee has not received.
    pub fn unpaid(&self) -> Amount {
        self.amount.sub(self.paid).unwrap_or_default()
    }

    pub(crate) fn pending_account(&self) -> Account {
        Account::PendingIn(Party::Author(self.payee))
    }

    /// The debt as a change leaves it, if the change opens or updates one.
    pub fn of(change: &Change) -> Option<Self> {
        let Change::Noted { fact } = change else { return None };
        fact.read(fact::DEBT)
    }
}

impl HoldReason {
    /// The reason's name in snake case.
    pub fn word(self) -> &'static str {
        match self {
            Self::Overdue => "overdue",
            Self::Blocked => "blocked",
            Self::DoubleSpend | Self::Review => "double_spend",
            Self::Delegate => "delegate",
            Self::UnknownPayee => "unknown_payee",
            Self::OriginalHeld => "original_held",
            Self::Stolen => "stolen",
            Self::Rejected => "rejected",
        }
    }

    /// Whether the payer's money is set aside while the debt is held.
    pub fn is_double_spend(self) -> bool {
        matches!(self, Self::DoubleSpend | Self::Review)
    }
}

impl Decision {
    /// Builds the [`Input::Note`](crate::input::Input::Note) that decides a held debt. It does
    /// nothing if the debt is not held, so the first decision stands: see [`Bank::debt_decision`].
    pub fn fact(self, entry: Hash, at_micros: u64) -> Fact {
        let data = codec::encode(&(entry, self));
        Fact { id: decision_id(&entry), at_micros, kind: fact::DEBT_DECISION, data }
    }

    pub(crate) fn of(fact: &Fact) -> Option<(Hash, Self)> {
        fact.read(fact::DEBT_DECISION)
    }
}

fn decision_id(entry: &Hash) -> [u8; 16] {
    derive_id("debt decision", &entry.0)
}

impl Event {
    /// The key under which reports show one of this event's transactions. For an instalment it is
    /// that of the payment's settlement, and otherwise the transaction's own.
    pub fn cause(&self, transaction: &Transaction) -> Key {
        Debt::of(&self.change).map_or(transaction.key(), |debt| Key::Settle(debt.entry))
    }
}

impl Bank {
    /// Sets how long after a claim deadline payments settle without staff. It is configuration, so
    /// snapshots do not include it.
    pub fn set_late_seconds(&mut self, seconds: u64) {
        self.late_seconds = seconds;
    }

    /// See [`Bank::set_late_seconds`].
    pub fn late_seconds(&self) -> u64 {
        self.late_seconds
    }

    /// All open debts, by entry.
    pub fn debts(&self) -> impl Iterator<Item = &Debt> {
        self.state.debts.all()
    }

    /// The open debt for a payment.
    pub fn debt(&self, entry: &Hash) -> Option<&Debt> {
        self.state.debts.get(entry)
    }

    /// The open debts of an account, oldest first.
    pub fn debts_of(&self, debtor: CustomerId) -> impl Iterator<Item = &Debt> {
        self.state.debts.of(debtor)
    }

    /// The open debts to an account's devices.
    pub fn debts_to(&self, creditor: CustomerId) -> impl Iterator<Item = &Debt> {
        let devices = self.customers().get(&creditor).into_iter().flat_map(|it| &it.authors);
        devices.flat_map(|key| self.state.debts.to(self.state.author_id(*key)))
    }

    /// The staff's decision on a payment, if any.
    pub fn debt_decision(&self, entry: &Hash) -> Option<Decision> {
        let event = self.past.record(&self.network.id(), decision_id(entry))?;
        let Change::Noted { fact } = event.change else { return None };
        Some(Decision::of(&fact)?.1)
    }
}
