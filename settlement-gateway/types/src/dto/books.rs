//! Trial balances and journal audit results.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// The bank's trial balances, now or at a past time.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct Books {
    /// The trial balance of each currency.
    pub currencies: BTreeMap<String, TrialBalance>,
    /// The number of the last journal event included.
    pub events: u64,
    /// The latest hash in the journal's hash chain. Only present for current balances.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub head: Option<String>,
    /// The requested past time, in Unix seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at: Option<u64>,
    /// The same balances in debit and credit columns, by currency.
    pub columns: BTreeMap<String, TrialColumns>,
    /// The balances by currency, ordered by class. Each provider, house account and other bank has
    /// its own lines. Only these include the tills' differences.
    pub lines: BTreeMap<String, Vec<TrialLine>>,
}

/// The trial balance of one currency.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TrialBalance {
    /// The total of all account balances, in minor units.
    pub sum: i64,
    /// Whether the total is zero, as double-entry bookkeeping requires.
    pub balanced: bool,
    /// The total balance of each kind of ledger account, in minor units.
    pub accounts: BTreeMap<String, i64>,
    /// The amounts owed to other banks, by bank number, in minor units.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub due_to: BTreeMap<String, i64>,
    /// The amounts owed by other banks, by bank number, in minor units.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub due_from: BTreeMap<String, i64>,
}

/// An account in a trial balance. Neither amount is negative.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct TrialLine {
    /// The account's name in the posting file, such as `provider:flutterwave`. Customers' accounts
    /// are added up by kind, such as `customer`.
    pub account: String,
    /// `asset`, `liability`, `income`, `expense` or `internal`.
    pub class: String,
    /// The debit balance, in minor units.
    pub debit_minor: i64,
    /// The credit balance, in minor units.
    pub credit_minor: i64,
}

/// The classes of accounts in report order, with their kinds. All other kinds are `internal`.
#[rustfmt::skip]
const CLASSES: [(&str, &[&str]); 4] = [
    ("asset", &[
        "nostro", "till", "provider", "due_from",
        "customer_loan", "customer_receivable", "double_spend_receivable",
    ]),
    ("liability", &[
        "customer", "held", "reserve", "pending_in", "suspense", "due_to", "guarantee_pool",
        "unidentified_receipts",
    ]),
    ("income", &["fee_income", "provider_commission", "exchange_margin"]),
    ("expense", &[
        "provider_charges", "external_losses", "interbank_losses", "guarantee_provision",
        "loss_expense", "till_difference",
    ]),
];

impl TrialLine {
    /// Builds the lines for accounts' signed balances (credits are positive), ordered by class.
    pub fn list(balances: BTreeMap<String, i64>) -> Vec<Self> {
        let line = |(account, minor): (String, i64)| {
            let kind = account.split(':').next().unwrap_or_default();
            let rank = CLASSES.iter().position(|(_, kinds)| kinds.contains(&kind));
            let class = rank.map_or("internal", |it| CLASSES[it].0).to_owned();
            let (debit_minor, credit_minor) = (minor.saturating_neg().max(0), minor.max(0));
            (rank.unwrap_or(CLASSES.len()), Self { account, class, debit_minor, credit_minor })
        };
        let mut lines: Vec<(usize, Self)> = balances.into_iter().map(line).collect();
        lines.sort_by_key(|(rank, _)| *rank);
        lines.into_iter().map(|(_, line)| line).collect()
    }

    /// Adds up the debit and credit columns of `lines`.
    pub fn total<'a>(lines: impl IntoIterator<Item = &'a Self>) -> DebitCredit {
        lines.into_iter().fold(DebitCredit::default(), |sum, it| DebitCredit {
            debit_minor: sum.debit_minor.saturating_add(it.debit_minor),
            credit_minor: sum.credit_minor.saturating_add(it.credit_minor),
        })
    }
}

/// One currency's trial balance in debit and credit columns.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct TrialColumns {
    /// The balance of each kind of ledger account.
    pub accounts: BTreeMap<String, DebitCredit>,
    /// The column totals, which are equal if the books balance.
    pub total: DebitCredit,
}

impl From<&TrialBalance> for TrialColumns {
    fn from(balance: &TrialBalance) -> Self {
        let Self { mut accounts, mut total } = Self::default();
        for (kind, &minor) in &balance.accounts {
            let row = DebitCredit {
                debit_minor: minor.saturating_neg().max(0),
                credit_minor: minor.max(0),
            };
            total.debit_minor = total.debit_minor.saturating_add(row.debit_minor);
            total.credit_minor = total.credit_minor.saturating_add(row.credit_minor);
            accounts.insert(kind.clone(), row);
        }
        Self { accounts, total }
    }
}

/// A row of a trial balance. Neither amount is negative.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct DebitCredit {
    /// The debit balance, in minor units.
    pub debit_minor: i64,
    /// The credit balance, in minor units.
    pub credit_minor: i64,
}

/// The result of a journal audit.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Audit {
    /// Whether the audit found no violations.
    pub ok: bool,
    /// A description of each violation.
    pub findings: Vec<String>,
    /// The number of journal events checked.
    pub events: u64,
    /// The number of ledger transactions checked.
    pub transactions: u64,
    /// The number of entries checked from devices' signed offline payment logs.
    pub entries: u64,
    /// The number of settled offline payments and refunds.
    pub settled: u64,
    /// The number of offline payment records whose encrypted body was erased, so that the audit
    /// could verify only their signed header.
    pub erased: u64,
    /// The total of all balances, by currency. Totals are strings because they may exceed the range
    /// of a JSON number.
    pub sums: BTreeMap<String, String>,
    /// The latest hash in the journal's hash chain.
    pub head: String,
    /// The number of events that an earlier audit had checked, and that were not read again. The
    /// other counts cover the whole journal.
    pub resumed_after: u64,
}
