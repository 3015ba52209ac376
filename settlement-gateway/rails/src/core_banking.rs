//! The bank's core banking system as a rail: linked savings accounts, and the daily general ledger
//! entry. Transfers go through [`Adapter`](crate::Adapter), like any other payment.

use crate::{CallError, Destination, Direction};
use jiff::civil::Date;

/// The schemes under which a [`LinkedAccount`] is stored as a [`Destination::Merchant`].
const SCHEMES: [(&str, Direction); 2] =
    [("from_savings", Direction::In), ("to_savings", Direction::Out)];

/// What a core banking system offers beyond payments. Every call blocks.
pub trait CoreBanking: Sync {
    /// Looks up a savings account by the number on its passbook. `None` if there is none.
    fn account(&self, number: &str) -> Result<Option<CoreAccount>, CallError>;

    /// Returns the reference of a transfer that is created on `date` for the account with this
    /// [ID](CoreAccount::id). [`payment_id`](crate::payment_id) recovers `id` from it.
    fn transfer_reference(&self, id: &[u8; 16], _date: Date, _account: &str) -> String {
        format!("hundi-{:032x}", u128::from_be_bytes(*id))
    }

    /// Returns the core's own date for a transfer with this account. `None` if it does not say.
    fn today(&self, _account: &str) -> Result<Option<Date>, CallError> {
        Ok(None)
    }

    /// Whether a query finds a transfer that the core has refused. Otherwise only a repeat does.
    fn records_refusals(&self) -> bool {
        false
    }

    /// Posts an entry to the general ledger, unless one with its reference is there. Repeating the
    /// call never posts twice, and follows an entry that awaits approval.
    fn post_entry(&self, entry: &LedgerEntry) -> Result<EntryOutcome, CallError>;

    /// Returns the credit balance of the core's clearing account for hundi, in minor units. `None`
    /// if the core does not report it.
    fn clearing_balance(&self, currency: &str) -> Result<Option<i64>, CallError>;
}

/// A savings account, as the core describes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CoreAccount {
    /// The core's permanent ID, which transfers name.
    pub id: String,
    /// The account number, as the core writes it.
    pub number: String,
    /// The holder's name.
    pub name: String,
    /// The ISO 4217 code.
    pub currency: String,
    /// Whether the account takes deposits and withdrawals.
    pub is_active: bool,
    /// The account takes only multiples of this amount, in minor units. At least 1.
    pub step_minor: u64,
}

/// The savings account of a transfer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LinkedAccount {
    /// The [ID](CoreAccount::id) of the savings account.
    pub id: String,
    /// The customer's account number at hundi.
    pub customer: String,
    /// `In` debits the savings account, and `Out` credits it.
    pub direction: Direction,
}

impl LinkedAccount {
    /// Describes a transfer between the savings account `id` and the hundi account `customer`.
    pub fn new(id: String, customer: String, direction: Direction) -> Self {
        Self { id, customer, direction }
    }

    /// Returns the linked account that a destination stands for, if any.
    pub fn of(destination: &Destination) -> Option<Self> {
        let Destination::Merchant { scheme, id, code, .. } = destination else { return None };
        let (_, direction) = SCHEMES.into_iter().find(|(name, _)| name == scheme)?;
        Some(Self::new(id.clone(), code.clone(), direction))
    }
}

impl From<LinkedAccount> for Destination {
    fn from(LinkedAccount { id, customer, direction }: LinkedAccount) -> Self {
        let (scheme, _) = SCHEMES[usize::from(direction == Direction::Out)];
        Self::Merchant { scheme: scheme.to_owned(), id, name: String::new(), code: customer }
    }
}

/// A balanced general ledger entry in one currency.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LedgerEntry {
    /// Identifies the entry for good, in up to 40 ASCII characters.
    pub reference: String,
    /// The business day that the entry sums up.
    pub date: Date,
    /// The ISO 4217 code.
    pub currency: String,
    /// Each account code of the core with its debit in minor units. A credit is negative.
    pub lines: Vec<(String, i64)>,
    /// The number of earlier submissions that were rejected. A core may replay a rejection for as
    /// long as this stays the same.
    pub attempt: u32,
}

impl LedgerEntry {
    /// Builds the first attempt at an entry.
    pub fn new(reference: String, date: Date, currency: String, lines: Vec<(String, i64)>) -> Self {
        Self { reference, date, currency, lines, attempt: 0 }
    }
}

/// The result of [`CoreBanking::post_entry`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EntryOutcome {
    /// The entry is in the general ledger, under this ID of the core.
    Posted(String),
    /// The entry awaits approval, or is being processed.
    Pending,
    /// This attempt has posted nothing, and never will, for this reason.
    Rejected(String),
}
