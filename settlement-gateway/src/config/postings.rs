//! The columns that a bank can choose for its posting file.

/// One of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Column {
    /// The day, at the bank.
    Date,
    /// The time of that day.
    Time,
    /// The account in the books, with whose it is: `customer:482109375526`.
    Account,
    /// Its kind alone: `customer`.
    Book,
    /// What its customer is called.
    Name,
    /// The customer's number in the bank's main system.
    MainNumber,
    /// The sum of a debit.
    Debit,
    /// The sum of a credit.
    Credit,
    /// Either, a credit below zero.
    Amount,
    /// The currency.
    Currency,
    /// What it was, in words.
    Text,
    /// What all postings of one transaction share.
    Reference,
}

impl Column {
    /// Those of a bank that has chosen none.
    pub const USUAL: [Self; 6] =
        [Self::Date, Self::Account, Self::Debit, Self::Credit, Self::Text, Self::Reference];
    const OTHERS: [Self; 6] =
        [Self::Time, Self::Book, Self::Name, Self::MainNumber, Self::Amount, Self::Currency];

    /// What the setting and the file's first line call it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Date => "date",
            Self::Time => "time",
            Self::Account => "account",
            Self::Book => "book",
            Self::Name => "name",
            Self::MainNumber => "main_number",
            Self::Debit => "debit",
            Self::Credit => "credit",
            Self::Amount => "amount",
            Self::Currency => "currency",
            Self::Text => "text",
            Self::Reference => "reference",
        }
    }

    /// Reads names with commas between them.
    pub fn list(text: &str) -> Option<Vec<Self>> {
        let named = |name: &str| {
            let mut all = Self::USUAL.into_iter().chain(Self::OTHERS);
            all.find(|it| it.name().eq_ignore_ascii_case(name.trim()))
        };
        text.split(',').map(named).collect()
    }
}
