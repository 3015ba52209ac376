//! Accounts file: a JSON export of accounts, devices and online money movements (operations).
//! Rebuilding a lost journal needs it, because the signed records that peers hold cover only
//! offline payments. The gateway exports it; a core banking system can also produce it. Newer data
//! is merged in from the append-only recovery log (operations file).

mod contradiction;

use crate::recovery::operations_file::replayed::EncodedRecord;
use crate::recovery::operations_file::{Line, LineContent};
use crate::recovery::stale_journal;
use hundi_gateway_storage::db::notes::ClosedDay;
use hundi_gateway_storage::journal::{AccountRow, JournalStore, StoreError};
use hundi_gateway_types::dto::days::Day;
use hundi_journal::account::{CustomerId, ParseCustomerError};
use hundi_journal::input::{Operation, OperationKind};
use hundi_journal::rebuild::accounts::Accounts;
use hundi_journal::record::Record;
use hundi_ledger::id::{AuthorId, BankNumber, PublicKey, Serial};
use hundi_ledger::money::{Amount, AmountError};
use hundi_service::money::{ParseMoneyError, parse_currency};
use hundi_service::pasted;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use thiserror::Error;
use utoipa::ToSchema;

/// Error importing an accounts export or a recovery log (operations file).
#[derive(Debug, Error)]
pub enum AccountsError {
    /// The file is missing or unreadable.
    #[error(transparent)]
    File(#[from] io::Error),
    /// The journal contains none of the file's accounts or devices.
    #[error("the file is another bank's: none of its accounts or devices is in the journal")]
    OtherBank,
    /// The file is not UTF-8 text.
    #[error("the file is not UTF-8 text: save it as UTF-8")]
    Text,
    /// Two entries in the file conflict.
    #[error("{0}")]
    Contradiction(String),
    /// The file is not JSON or does not match the schema.
    #[error("the file is not in the format of `account export`: {0}")]
    Form(#[from] serde_json::Error),
    /// An account id or operation reference is malformed.
    #[error("{0:?}: {1}")]
    Number(String, ParseCustomerError),
    /// A device id is malformed or belongs to another bank.
    #[error("{0:?} is not an author of this bank")]
    Author(String),
    /// A currency code is invalid.
    #[error(transparent)]
    Currency(#[from] ParseMoneyError),
    /// An amount exceeds the supported maximum.
    #[error("an amount exceeds the supported maximum")]
    Amount(#[from] AmountError),
    /// The files assign one device to two different accounts.
    #[error(
        "device {0} belongs to account {1} and to {2}, but can have only one: delete the wrong line of \
         `--operations`"
    )]
    Owners(String, CustomerId, CustomerId),
    /// An operation lacks a field that its kind requires, such as the account or bank.
    #[error("operation {0} lacks a required field, such as its account or bank")]
    Incomplete(String),
}

/// Export of the accounts, devices and operations needed to rebuild the books.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct AccountsFile {
    accounts: Vec<Account>,
    /// Online money movements, such as deposits and transfers, in chronological order.
    operations: Vec<ExportedOperation>,
    /// Base64-encoded events that a rebuild replays in order, such as holds, refunds and key
    /// revocations. Copy them unchanged.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    records: Vec<EncodedRecord>,
    /// Closed business days with their totals.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    days: Vec<Day>,
    /// Accounts mentioned in recovery logs (operations files), which carry no customer names.
    #[serde(skip)]
    unnamed: BTreeSet<String>,
    /// Device enrolments read from recovery logs (operations files).
    #[serde(skip)]
    joined: Vec<DeviceEnrolment>,
    /// Paths of the recovery logs that were read. `renamed` lists logs found only as rotated
    /// copies, such as `FILE.1`.
    #[serde(skip)]
    files: Vec<PathBuf>,
    #[serde(skip)]
    renamed: Vec<PathBuf>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = AccountToRebuild)]
struct Account {
    account: String,
    name: String,
    currency: String,
    devices: Vec<Device>,
    /// Ids of related parties' accounts, which the bank does not compensate if this customer
    /// double-spends.
    #[serde(default)]
    links: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = DeviceToRebuild)]
struct Device {
    author: String,
    /// Serial numbers of the device's offline spending allowances (grants) that are funded by bank
    /// credit instead of the account's balance.
    #[serde(default)]
    credit: Vec<u16>,
    /// Whether the device signed conflicting records, as in a double spend, and the bank has closed
    /// its review of the case.
    #[serde(default)]
    reviewed: bool,
}

/// A money movement, with the field names of `POST /v1/operations`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = OperationToRepeat)]
pub struct ExportedOperation {
    kind: Kind,
    #[serde(skip_serializing_if = "Option::is_none")]
    account: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    to: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    bank: Option<u16>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    author: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    grant: Option<u16>,
    currency: String,
    amount_minor: u64,
    reference: String,
}

/// The enrolment of a device in an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DeviceEnrolment {
    device: String,
    account: String,
}

impl DeviceEnrolment {
    pub(crate) fn new(key: PublicKey, customer: CustomerId, bank: BankNumber) -> Self {
        Self { device: AuthorId { bank, key }.to_string(), account: customer.to_string() }
    }

    /// Returns the device's public key, if the device belongs to this bank.
    pub(crate) fn key(&self, bank: BankNumber) -> Option<PublicKey> {
        author(&self.device, bank).ok()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = KindToRepeat)]
#[serde(rename_all = "snake_case")]
enum Kind {
    Fund,
    Withdraw,
    Provision,
    WriteOff,
    Recover,
    SettleWindow,
    ReceiveWindow,
    PayOut,
    Transfer,
    TakeBack,
}

impl AccountsFile {
    /// Builds the export from the first `events` journal events. `accounts` must be the bank's
    /// state at that point.
    pub fn export(
        journal: &dyn JournalStore,
        rows: Vec<(CustomerId, AccountRow)>,
        number: BankNumber,
        accounts: Accounts,
        events: u64,
    ) -> Result<Self, StoreError> {
        let (mut operations, mut records) = (Vec::new(), Vec::new());
        journal.read(1, &mut |event| {
            operations.extend(event.transactions.iter().filter_map(Operation::of));
            records.extend(Record::of(&event).map(EncodedRecord::from));
            event.number < events
        })?;
        let mut devices: BTreeMap<CustomerId, Vec<Device>> = BTreeMap::new();
        for (key, customer) in &accounts.authors {
            let lent = accounts.lent.iter().filter(|(author, _)| author == key);
            devices.entry(*customer).or_default().push(Device {
                author: AuthorId { bank: number, key: *key }.to_string(),
                credit: lent.map(|(_, serial)| serial.0).collect(),
                reviewed: accounts.reviewed.contains(key),
            });
        }
        let account = |(customer, row): (CustomerId, AccountRow)| Account {
            account: customer.to_string(),
            name: row.name,
            currency: row.currency.code(),
            devices: devices.remove(&customer).unwrap_or_default(),
            links: accounts
                .links
                .iter()
                .filter(|(one, _)| *one == customer)
                .map(|(_, other)| other.to_string())
                .collect(),
        };
        let open = rows.into_iter().filter(|(customer, _)| accounts.customers.contains(customer));
        let accounts = open.map(account).collect();
        Ok(Self {
            accounts,
            operations: operations
                .iter()
                .map(|it| ExportedOperation::from_operation(it, number))
                .collect(),
            records,
            days: Vec::new(),
            unnamed: BTreeSet::new(),
            joined: Vec::new(),
            files: Vec::new(),
            renamed: Vec::new(),
        })
    }

    /// Adds the closed business days to the export.
    pub fn with_days(self, days: Vec<Day>) -> Self {
        Self { days, ..self }
    }

    /// Converts the closed business days into database rows. Each day's last event number (`last`)
    /// is set to 0, because rebuilding the journal renumbers its events.
    pub(crate) fn closed_days(&self) -> Vec<ClosedDay> {
        let closed = self.days.iter().filter_map(|day| {
            let figures = serde_json::to_string(day).ok()?;
            let (closed, who) = (day.closed?, day.closed_by.clone().unwrap_or_default());
            Some(ClosedDay { day: day.date.clone(), closed, who, last: 0, figures })
        });
        closed.collect()
    }

    /// Parses and validates an accounts file.
    ///
    /// # Errors
    /// Fails if the file is malformed or has conflicting entries.
    pub fn read(bytes: &[u8]) -> Result<Self, AccountsError> {
        let text = pasted::text_of(bytes).ok_or(AccountsError::Text)?;
        let file: Self = serde_json::from_str(&text)?;
        match contradiction::find(&file) {
            None => Ok(file),
            Some(found) => Err(AccountsError::Contradiction(found.describe(&text))),
        }
    }

    /// Merges in the lines of a recovery log (operations file). Skips duplicate operations and a
    /// truncated last line.
    ///
    /// # Errors
    /// Fails if the input is not text or a complete line is malformed.
    pub fn add_operations(&mut self, bytes: &[u8]) -> Result<(), AccountsError> {
        let text = pasted::text_of(bytes).ok_or(AccountsError::Text)?;
        let mut known: BTreeSet<String> =
            self.operations.iter().map(|it| it.reference.clone()).collect();
        let (whole, last) = text.rsplit_once('\n').unwrap_or(("", &text));
        let whole = if serde_json::from_str::<Line>(last).is_ok() { &text } else { whole };
        for (number, line) in (1..).zip(whole.lines()).filter(|(_, line)| !line.trim().is_empty()) {
            let damaged = |_| {
                io::Error::other(format!(
                    "line {number} is damaged, or is not a line of an operations file of this release"
                ))
            };
            match serde_json::from_str::<Line>(line).map_err(damaged)?.said {
                LineContent::Moved(moved) if known.insert(moved.reference.clone()) => {
                    self.unnamed.extend([&moved.account, &moved.to].into_iter().flatten().cloned());
                    self.operations.push(moved);
                }
                LineContent::Moved(_) => {}
                LineContent::Recorded { record } => self.records.push(record),
                LineContent::Joined(joined) => self.joined.push(joined),
            }
        }
        Ok(())
    }

    /// Merges in a recovery log (operations file) from disk. If only rotated copies such as
    /// `FILE.1` exist, remembers the path so that the rebuild can find them.
    ///
    /// # Errors
    /// Fails if the file is unreadable or is not an operations file.
    pub fn add_operations_file(&mut self, file: &Path) -> Result<(), AccountsError> {
        match std::fs::read(file) {
            Err(_)
                if stale_journal::with_rotated_copies(file)
                    .is_ok_and(|copies| !copies.is_empty()) =>
            {
                self.renamed.push(file.to_path_buf());
            }
            // Reject UTF-16: the gateway compares and appends to this file as UTF-8.
            Ok(bytes) if bytes.starts_with(&[0xff, 0xfe]) || bytes.starts_with(&[0xfe, 0xff]) => {
                return Err(AccountsError::Text);
            }
            read => {
                self.add_operations(&read?)?;
                self.files.push(file.canonicalize()?);
            }
        }
        Ok(())
    }

    /// Returns the events that a rebuild replays unchanged (holds, refunds, revocations and the
    /// like), without duplicates.
    pub fn records(&self) -> Vec<Record> {
        let mut seen = BTreeSet::new();
        self.records
            .iter()
            .filter(|it| seen.insert(it.0.encode()))
            .map(|it| Record::clone(&it.0))
            .collect()
    }

    /// Returns the paths of the recovery logs (operations files) merged in so far.
    pub(crate) fn files(&self) -> &[PathBuf] {
        &self.files
    }

    /// Returns the paths of requested recovery logs that exist only as rotated copies, such as
    /// `FILE.1`.
    pub(crate) fn renamed(&self) -> &[PathBuf] {
        &self.renamed
    }

    /// Converts the file into the rebuild's input and the account rows for the customer database.
    ///
    /// # Errors
    /// Fails if a field is invalid or missing, or a device belongs to two accounts.
    pub fn accounts(
        &self,
        number: BankNumber,
    ) -> Result<(Accounts, Vec<(CustomerId, AccountRow)>), AccountsError> {
        let (mut accounts, mut rows) = (Accounts::default(), Vec::new());
        for listed_account in &self.accounts {
            let customer = customer(&listed_account.account)?;
            accounts.customers.insert(customer);
            let row = AccountRow {
                name: listed_account.name.clone(),
                currency: parse_currency(&listed_account.currency)?,
            };
            rows.push((customer, row));
            for device in &listed_account.devices {
                let key = author(&device.author, number)?;
                accounts.authors.insert(key, customer);
                accounts.lent.extend(device.credit.iter().map(|serial| (key, Serial(*serial))));
                accounts.reviewed.extend(device.reviewed.then_some(key));
            }
            let links: Result<BTreeSet<_>, AccountsError> = listed_account
                .links
                .iter()
                .map(|other| Ok((customer, self::customer(other)?)))
                .collect();
            accounts.links.extend(links?);
        }
        let unnamed: Result<Vec<_>, _> = self.unnamed.iter().map(|it| customer(it)).collect();
        accounts.customers.extend(unnamed?);
        for DeviceEnrolment { device, account } in &self.joined {
            let customer = customer(account)?;
            accounts.customers.insert(customer);
            let owner = *accounts.authors.entry(author(device, number)?).or_insert(customer);
            if owner != customer {
                return Err(AccountsError::Owners(device.clone(), owner, customer));
            }
        }
        accounts.operations =
            self.operations.iter().map(|it| it.operation(number)).collect::<Result<_, _>>()?;

        Ok((accounts, rows))
    }
}

impl ExportedOperation {
    pub(crate) fn from_operation(operation: &Operation, number: BankNumber) -> Self {
        let paid_by = match operation.kind {
            OperationKind::PayOut { author: key, serial, .. } => {
                Some((AuthorId { bank: number, key }, serial.0))
            }
            _ => None,
        };
        let (kind, account, bank) = match operation.kind {
            OperationKind::Fund(customer) => (Kind::Fund, Some(customer), None),
            OperationKind::Withdraw(customer) => (Kind::Withdraw, Some(customer), None),
            OperationKind::Provision => (Kind::Provision, None, None),
            OperationKind::WriteOff(customer) => (Kind::WriteOff, Some(customer), None),
            OperationKind::Recover(customer) => (Kind::Recover, Some(customer), None),
            OperationKind::SettleWindow(bank) => (Kind::SettleWindow, None, Some(bank.0)),
            OperationKind::ReceiveWindow(bank) => (Kind::ReceiveWindow, None, Some(bank.0)),
            OperationKind::PayOut { to, .. } => (Kind::PayOut, Some(to), None),
            OperationKind::Transfer { from, .. } => (Kind::Transfer, Some(from), None),
            OperationKind::TakeBack => (Kind::TakeBack, None, None),
            // The journal records a refund as an ordinary transfer.
            OperationKind::GiveBack { .. } => (Kind::Transfer, None, None),
        };
        let to = match operation.kind {
            OperationKind::Transfer { to, .. } => Some(to.to_string()),
            _ => None,
        };
        Self {
            kind,
            account: account.map(|customer| customer.to_string()),
            to,
            bank,
            author: paid_by.map(|(author, _)| author.to_string()),
            grant: paid_by.map(|(_, serial)| serial),
            currency: operation.currency.code(),
            amount_minor: operation.amount.minor(),
            reference: CustomerId(operation.reference).to_string(),
        }
    }

    /// Parses the operation's unique reference.
    pub fn reference(&self) -> Option<[u8; 16]> {
        Some(customer(&self.reference).ok()?.0)
    }

    /// Returns the currency and the amount in minor units.
    pub fn amount(&self) -> (String, u64) {
        (self.currency.clone(), self.amount_minor)
    }

    pub fn operation(&self, number: BankNumber) -> Result<Operation, AccountsError> {
        let incomplete = || AccountsError::Incomplete(self.reference.clone());
        let account = || customer(self.account.as_deref().ok_or_else(incomplete)?);
        let bank = || self.bank.map(BankNumber).ok_or_else(incomplete);
        let kind = match self.kind {
            Kind::Fund => OperationKind::Fund(account()?),
            Kind::Withdraw => OperationKind::Withdraw(account()?),
            Kind::Provision => OperationKind::Provision,
            Kind::WriteOff => OperationKind::WriteOff(account()?),
            Kind::Recover => OperationKind::Recover(account()?),
            Kind::SettleWindow => OperationKind::SettleWindow(bank()?),
            Kind::ReceiveWindow => OperationKind::ReceiveWindow(bank()?),
            Kind::PayOut => {
                let author = author(self.author.as_deref().ok_or_else(incomplete)?, number)?;
                let serial = Serial(self.grant.ok_or_else(incomplete)?);
                OperationKind::PayOut { author, serial, to: account()? }
            }
            Kind::TakeBack => OperationKind::TakeBack,
            Kind::Transfer => {
                let to = customer(self.to.as_deref().ok_or_else(incomplete)?)?;
                OperationKind::Transfer { from: account()?, to }
            }
        };
        Ok(Operation {
            kind,
            currency: parse_currency(&self.currency)?,
            amount: Amount::new(self.amount_minor)?,
            reference: customer(&self.reference)?.0,
        })
    }
}

/// Parses a customer id, or an operation reference, which has the same format.
fn customer(text: &str) -> Result<CustomerId, AccountsError> {
    pasted::parse(text).map_err(|error| AccountsError::Number(text.to_owned(), error))
}

fn author(text: &str, bank: BankNumber) -> Result<PublicKey, AccountsError> {
    let author = pasted::parse::<AuthorId>(text).ok().filter(|author| author.bank == bank);
    author.map(|author| author.key).ok_or_else(|| AccountsError::Author(text.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pay_out_operation_round_trips_and_requires_all_fields() {
        let (key, to) = (PublicKey([7; 32]), CustomerId([1; 16]));
        let operation = Operation {
            kind: OperationKind::PayOut { author: key, serial: Serial(3), to },
            currency: parse_currency("INR").unwrap(),
            amount: Amount::new(1_250).unwrap(),
            reference: [2; 16],
        };
        let written = ExportedOperation::from_operation(&operation, BankNumber(1));
        let text = serde_json::to_string(&written).unwrap();
        let read: ExportedOperation = serde_json::from_str(&text).unwrap();
        assert_eq!(read.operation(BankNumber(1)).unwrap(), operation);
        assert!(matches!(read.operation(BankNumber(2)), Err(AccountsError::Author(_))));
        let cut = ExportedOperation { grant: None, ..read };
        assert!(matches!(cut.operation(BankNumber(1)), Err(AccountsError::Incomplete(_))));
    }

    #[test]
    fn device_assigned_to_two_accounts_is_rejected() {
        let line = |account: u8| {
            let device = AuthorId { bank: BankNumber(1), key: PublicKey([7; 32]) };
            let account = CustomerId([account; 16]);
            format!("{{\"event\":5,\"device\":\"{device}\",\"account\":\"{account}\"}}\n")
        };
        let accounts = |files: [String; 2]| {
            let mut file = AccountsFile::default();
            files.iter().for_each(|it| file.add_operations(it.as_bytes()).unwrap());
            file.accounts(BankNumber(1))
        };
        let (known, _) = accounts([line(1), line(1)]).unwrap();
        assert_eq!(known.authors[&PublicKey([7; 32])], CustomerId([1; 16]));
        let refused = accounts([line(1), line(2)]);
        assert!(matches!(refused, Err(AccountsError::Owners(..))), "{refused:?}");
    }

    #[test]
    fn operations_files_of_earlier_releases_are_read_completely() {
        let released = concat!(env!("CARGO_MANIFEST_DIR"), "/../../testnet/released");
        let files = std::fs::read_dir(released).unwrap();
        let files =
            files.filter_map(|it| std::fs::read(it.unwrap().path().join("operations")).ok());
        let read = |bytes: Vec<u8>| {
            let mut file = AccountsFile::default();
            file.add_operations(&bytes).unwrap();
            let (accounts, _) = file.accounts(BankNumber(1)).unwrap();
            let lines = String::from_utf8(bytes).unwrap().lines().count();
            assert_eq!(accounts.operations.len() + accounts.authors.len(), lines);
        };
        assert!(files.map(read).count() > 0);
    }
}
