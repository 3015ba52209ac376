//! Configurable columns of the postings export.

/// A column of the postings export.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::EnumString, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case", ascii_case_insensitive)]
pub enum Column {
    /// Posting date in the bank's time zone.
    Date,
    /// Time of day in the bank's time zone.
    Time,
    /// Ledger account with its owner, such as `customer:482109375526`.
    Account,
    /// Ledger account type, such as `customer`.
    Book,
    /// The customer's name.
    Name,
    /// The customer's number in the core banking system.
    MainNumber,
    /// Amount debited.
    Debit,
    /// Amount credited.
    Credit,
    /// Signed amount: positive for a debit, negative for a credit.
    Amount,
    /// Currency code.
    Currency,
    /// Description of the transaction.
    Text,
    /// Reference shared by all postings of a transaction.
    Reference,
}

impl Column {
    /// Columns exported by default.
    pub const USUAL: [Self; 6] =
        [Self::Date, Self::Account, Self::Debit, Self::Credit, Self::Text, Self::Reference];

    /// Returns the name used in the setting and in the export's header row.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Parses a comma-separated list of column names.
    pub fn list(text: &str) -> Option<Vec<Self>> {
        text.split(',').map(|name| name.trim().parse().ok()).collect()
    }
}
