//! Backend-independent SQL interface: values, statements and result rows. It lets each feature
//! write its queries once for both SQLite and PostgreSQL.

use crate::journal::StoreError;

/// A column value or statement parameter. By convention, unset columns hold an empty string or 0.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// An integer: a count, an amount in minor units, or a timestamp.
    Number(i64),
    /// A UTF-8 string.
    Text(String),
    /// Bytes: an id, a hash or a key.
    Bytes(Vec<u8>),
    /// A boolean. It is read back as the number 1 or 0.
    Flag(bool),
    /// SQL `NULL` in a binary column.
    NoBytes,
}

impl From<u64> for Value {
    fn from(number: u64) -> Self {
        Self::Number(number.cast_signed())
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::Text(text.to_owned())
    }
}

impl From<String> for Value {
    fn from(text: String) -> Self {
        Self::Text(text)
    }
}

impl<const N: usize> From<[u8; N]> for Value {
    fn from(bytes: [u8; N]) -> Self {
        Self::Bytes(bytes.to_vec())
    }
}

/// A SQL statement and its parameter values.
pub type SqlStatement = (&'static str, Vec<Value>);

/// Rows in one page of [`Rows::scan`].
pub const PAGE_ROWS: usize = 1_000;

/// Scan callback that receives the index of a query and one page of its rows.
pub type VisitPage<'a> = dyn FnMut(usize, Vec<Columns>) -> Result<(), StoreError> + 'a;

/// Executes SQL on a backend. Statements must be idempotent, because they may be retried after a
/// lost connection.
pub trait Rows {
    /// Executes the statements in one transaction. Returns the number of rows each one changed.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn change(&self, statements: &[SqlStatement]) -> Result<Vec<u64>, StoreError>;

    /// Runs a query and returns its rows.
    ///
    /// # Errors
    /// See [`StoreError`].
    fn select(&self, query: &SqlStatement) -> Result<Vec<Columns>, StoreError>;

    /// Streams the rows of parameterless queries to `visit`. The SQLite and PostgreSQL backends
    /// read from one snapshot, a page at a time. This default implementation runs each query
    /// separately and loads its whole result.
    ///
    /// # Errors
    /// See [`StoreError`]; or the first error of `visit`.
    fn scan(&self, queries: &[&'static str], visit: &mut VisitPage<'_>) -> Result<(), StoreError> {
        let mut queries = queries.iter().enumerate();
        queries.try_for_each(|(at, query)| visit(at, self.select(&(*query, Vec::new()))?))
    }
}

/// Runs a query and decodes its rows. A row for which `read` returns `None` is an error: skipping it
/// could lift a block, or repeat a payment.
pub(super) fn select_all<T>(
    db: &(impl Rows + ?Sized),
    query: &SqlStatement,
    mut read: impl FnMut(Columns) -> Option<T>,
) -> Result<Vec<T>, StoreError> {
    let mut all = Vec::new();
    for row in db.select(query)? {
        all.push(read(row).ok_or_else(|| invalid_row(query.0))?);
    }
    Ok(all)
}

/// Like [`select_all`], for the first row.
pub(super) fn select_one<T>(
    db: &(impl Rows + ?Sized),
    query: &SqlStatement,
    read: impl FnOnce(Columns) -> Option<T>,
) -> Result<Option<T>, StoreError> {
    let Some(row) = db.select(query)?.into_iter().next() else { return Ok(None) };
    read(row).map(Some).ok_or_else(|| invalid_row(query.0))
}

/// Reports an undecodable result of `query`. It names the table but no value, because it is logged.
pub(super) fn invalid_row(query: &str) -> StoreError {
    let mut words = query.rsplit("FROM ").next().unwrap_or(query).split([' ', ')']);
    StoreError::invalid_row(words.next().unwrap_or_default())
}

/// A result row, read column by column. A column that is `NULL` or has an unexpected type reads as
/// `None`.
#[derive(Debug)]
pub struct Columns(std::vec::IntoIter<Option<Value>>);

impl Columns {
    /// Creates a row from its column values.
    pub fn new(values: Vec<Option<Value>>) -> Self {
        Self(values.into_iter())
    }

    /// Reads the next column as a string.
    pub fn text(&mut self) -> Option<String> {
        match self.0.next()? {
            Some(Value::Text(text)) => Some(text),
            _ => None,
        }
    }

    /// Reads the next column as a non-negative integer.
    pub fn number(&mut self) -> Option<u64> {
        match self.0.next()? {
            Some(Value::Number(number)) => u64::try_from(number).ok(),
            _ => None,
        }
    }

    /// Reads the next column as bytes of any length.
    pub fn blob(&mut self) -> Option<Vec<u8>> {
        match self.0.next()? {
            Some(Value::Bytes(bytes)) => Some(bytes),
            _ => None,
        }
    }

    /// Reads the next column as exactly `N` bytes.
    pub fn bytes<const N: usize>(&mut self) -> Option<[u8; N]> {
        match self.0.next()? {
            Some(Value::Bytes(bytes)) => bytes.try_into().ok(),
            _ => None,
        }
    }
}

impl From<Columns> for Vec<Value> {
    /// Collects the remaining columns, skipping null or unreadable ones.
    fn from(row: Columns) -> Self {
        row.0.flatten().collect()
    }
}
