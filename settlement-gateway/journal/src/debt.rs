//! Debts: what an account owes, whatever the cause.
//!
//! Every open debt is one [`Debt`], which the state derives from the events. One rule collects them
//! all, in the call that credits the debtor. The [`Cause`] determines a debt's rank and its postings.

mod entry;
mod receivable;
mod refusal;

pub use entry::UnpaidEntry;
pub use receivable::{Receivable, correction_reference, first_correction, step_reference};
pub use refusal::{Refusal, return_id};
pub(crate) use refusal::{ReturnProgress, refusal_id};

use crate::account_refund::EXCESS;
use crate::bank::Bank;
use crate::books::account::{Account, CustomerId, Party};
use crate::books::transaction::{Key, Transaction};
use crate::fact::{self, Fact};
use crate::past::EventHistory;
use crate::payout::Payout;
use crate::record::derive_id;
use crate::state::event::{Change, Event};
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::codec;
use hundi_ledger::id::{AuthorId, Hash, NetworkId, PublicKey};
use hundi_ledger::money::{Amount, Currency};

/// The default time after a claim deadline during which payments settle without staff: 90 days.
pub const LATE_SECONDS: u64 = 90 * 24 * 3_600;

/// Prefix of the references of postings that a rebuild derives again. Other references are random or
/// hashes.
pub(crate) const INSTALMENT: [u8; 8] = *b"instalm.";

/// Money that an account owes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Debt {
    /// Why it is owed. No two open debts have the same cause.
    pub cause: Cause,
    /// The account that owes.
    pub debtor: CustomerId,
    /// The device that is to be paid, or `None` for the bank.
    pub creditor: Option<AuthorId>,
    /// The currency of both amounts.
    pub currency: Currency,
    /// The part that is still to be collected.
    pub owed: Amount,
    /// The part that is collected, but is not the creditor's yet.
    pub set_aside: Amount,
    /// The number of the event that opened the debt. Within a rank, lower numbers are collected first.
    pub number: u64,
    /// When the debt was opened, Unix seconds.
    pub opened_at: u64,
    /// Why the debt waits for staff; `None` while it is being collected.
    pub held: Option<HoldReason>,
}

/// The cause of a debt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub enum Cause {
    /// A rebuild has found the account's spending, but not its credits.
    Rebuild(CustomerId, Currency),
    /// The account has not paid this [entry](UnpaidEntry).
    UnpaidSale(Hash),
    /// The account was credited for this entry, which its device has refused.
    RefusedSale(Hash),
    /// The bank has [paid](Payout) this entry in the account's place.
    Payout(Hash),
    /// A grant's guarantee has paid for the account's double spends.
    Guarantee(CustomerId, Currency),
    /// The cash transaction with this reference was corrected.
    CashCorrection([u8; 16]),
    /// The external payment with this id was reversed or charged back.
    Chargeback([u8; 16]),
    /// The bank has lent money for this device's grants, under its [advance](crate::advance).
    Advance(PublicKey),
}

/// Why a debt's creditor gets nothing until staff have decided it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum HoldReason {
    /// The payment arrived after the period for late payments.
    Overdue,
    /// The key was reported lost or blocked, so a thief may have signed the payment or its refusal.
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
    /// Staff have paid out its grant's reserve to its payee, perhaps for this very payment.
    PaidOut,
}

/// The staff's decision on a held debt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Decision {
    /// Collect the debt.
    Charge,
    /// Reject the payment, or disregard its refusal.
    Deny,
}

impl Debt {
    /// The part that the creditor has not received.
    pub fn unpaid(&self) -> Amount {
        // Cannot overflow: both are parts of one amount.
        self.owed.add(self.set_aside).unwrap_or(Amount::MAX)
    }

    /// Whether the debt takes money now. A held one does only from a double spender.
    pub fn is_collectable(&self) -> bool {
        match self.held {
            // An unpaid entry whose whole amount is set aside has yet to settle.
            None => !self.owed.is_zero() || matches!(self.cause, Cause::UnpaidSale(_)),
            Some(reason) => reason.is_double_spend() && !self.owed.is_zero(),
        }
    }

    /// Whether the debtor is taken to owe it. What a thief may have signed, or the bank has rejected
    /// or may have paid, counts only once staff have charged it. An advance is matched by reserves and
    /// guaranteed sales.
    pub fn is_liability(&self) -> bool {
        use HoldReason::{Blocked, PaidOut, Rejected, Stolen};
        !matches!(self.held, Some(Blocked | Stolen | Rejected | PaidOut))
            && !matches!(self.cause, Cause::Advance(_))
    }
}

impl Cause {
    /// The order of collection: a loan that stands for money first, then customers, then the bank.
    pub(crate) fn rank(self) -> u8 {
        match self {
            Self::Rebuild(..) | Self::Advance(_) => 0,
            Self::UnpaidSale(_) | Self::RefusedSale(_) => 1,
            Self::Payout(_)
            | Self::Guarantee(..)
            | Self::CashCorrection(_)
            | Self::Chargeback(_) => 2,
        }
    }

    /// Whether the owner's other accounts are liable too. They are for what the owner has signed.
    pub(crate) fn reaches_other_accounts(self) -> bool {
        matches!(self, Self::UnpaidSale(_) | Self::Payout(_) | Self::Guarantee(..))
    }

    /// The entry that the debt is about, if any.
    pub fn entry(self) -> Option<Hash> {
        match self {
            Self::UnpaidSale(id) | Self::RefusedSale(id) | Self::Payout(id) => Some(id),
            _ => None,
        }
    }

    /// The cause's name in snake case.
    pub fn word(self) -> &'static str {
        match self {
            Self::Rebuild(..) => "rebuild",
            Self::UnpaidSale(_) => "unpaid_sale",
            Self::RefusedSale(_) => "refused_sale",
            Self::Payout(_) => "payout",
            Self::Guarantee(..) => "guarantee",
            Self::CashCorrection(_) => "cash_correction",
            Self::Chargeback(_) => "external_payment",
            Self::Advance(_) => "advance",
        }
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
            Self::PaidOut => "paid_out",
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
    /// The key under which reports show one of this event's transactions. For an instalment or
    /// a refund's excess it is that of the entry's settlement or return, and otherwise its own.
    pub fn cause(&self, transaction: &Transaction) -> Key {
        match (UnpaidEntry::of(&self.change), ReturnProgress::of(&self.change)) {
            (Some(unpaid), _) => Key::Settle(unpaid.entry),
            (_, Some(progress)) => Key::Return(progress.entry),
            _ => self.excess_of().map_or(transaction.key(), Key::Return),
        }
    }

    /// The signed refund whose excess this event returns to the shop, if any.
    pub(crate) fn excess_of(&self) -> Option<Hash> {
        let Change::Refunded { original, refund, .. } = self.change else { return None };
        (refund == EXCESS).then_some(original)
    }

    /// Whether a transaction only sets a debtor's money aside, or gives that back. It pays nobody.
    pub fn sets_aside(&self, transaction: &Transaction) -> bool {
        let mut accounts = transaction.postings().iter().map(|it| it.account);
        match UnpaidEntry::of(&self.change) {
            Some(it) => {
                accounts.all(|of| of == Account::Customer(it.debtor) || of == it.pending_account())
            }
            None => {
                ReturnProgress::of(&self.change).is_some()
                    && accounts.any(|it| matches!(it, Account::PendingIn(_)))
            }
        }
    }

    /// The entry that a transaction pays, returns or collects for, if any.
    pub fn entry_of(&self, transaction: &Transaction) -> Option<Hash> {
        self.cause(transaction).entry().or_else(|| {
            let Change::Noted { fact } = &self.change else { return None };
            let parked = || fact.read::<(Hash, Amount)>(fact::PAYOUT_PARKED).map(|it| it.0);
            let payout = Payout::of(&self.change).map(|it| it.entry);
            payout.or_else(parked).or_else(|| fact.read(fact::REIMBURSEMENT))
        })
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

    /// The customer who owns a device, or else the device.
    pub fn party(&self, device: &AuthorId) -> Party {
        self.state.party(device)
    }

    /// All open debts, by cause.
    pub fn debts(&self) -> impl Iterator<Item = &Debt> {
        self.state.debts.all()
    }

    /// The open debt with this cause.
    pub fn debt(&self, cause: Cause) -> Option<&Debt> {
        self.state.debts.get(cause)
    }

    /// The open debts of an account, in the order of collection.
    pub fn debts_of(&self, debtor: CustomerId) -> impl Iterator<Item = &Debt> {
        self.state.debts.of(debtor)
    }

    /// What accounts still owe because a rebuild found their spending but not their credits.
    pub fn rebuild_debts(&self) -> impl Iterator<Item = &Debt> {
        self.debts().take_while(|it| matches!(it.cause, Cause::Rebuild(..)))
    }

    /// The open debts to an account's devices.
    pub fn debts_to(&self, creditor: CustomerId) -> impl Iterator<Item = &Debt> {
        let devices = self.customers().get(&creditor).into_iter().flat_map(|it| &it.authors);
        devices.flat_map(|key| self.state.debts.to(self.state.author_id(*key)))
    }

    /// The total that an account is [liable](Debt::is_liability) for, in minor units.
    pub fn owed_by(&self, debtor: CustomerId, currency: Currency) -> u64 {
        let debts = self.debts_of(debtor).filter(|it| it.currency == currency && it.is_liability());
        debts.map(|it| it.owed.minor()).fold(0, u64::saturating_add)
    }

    /// The staff's decision on a payment, if any.
    pub fn debt_decision(&self, entry: &Hash) -> Option<Decision> {
        self.past.debt_decision(&self.network.id(), entry)
    }
}

impl EventHistory {
    /// See [`Bank::debt_decision`].
    pub fn debt_decision(&self, network: &NetworkId, entry: &Hash) -> Option<Decision> {
        let event = self.record(network, decision_id(entry))?;
        let Change::Noted { fact } = event.change else { return None };
        Some(Decision::of(&fact)?.1)
    }
}
