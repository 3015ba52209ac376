//! Reads the SQLite or PostgreSQL database of payapp, another payment system, and reports the rows
//! that cannot be imported.

use anyhow::{Context, anyhow};
use hundi_gateway_compat::dto::imports::{
    ImportOutcome, ImportStatus, ImportedNonce, ImportedToken, ImportedUser,
};
use hundi_gateway_storage::journal::postgres::Address;
use hundi_gateway_storage::journal::postgres::foreign::{TextRows, read_snapshot};
use hundi_gateway_types::base::decimal::{self, Rounded};
use hundi_journal::account::CustomerId;
use hundi_node::command_line::Failure;
use hundi_node::pasted::{self, quoted};
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use rusqlite::{Connection, OpenFlags};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

#[rustfmt::skip]
const TABLES: [(&str, &[&str]); 3] = [
    ("users", &[
        "id", "email", "phone", "full_name", "password_hash", "role", "kyc_tier", "balance",
        "offline_limit", "is_active", "fraud_flags", "created_at",
    ]),
    ("offline_tokens", &["token_id", "user_id", "amount", "issued_at", "nonce", "signature", "status"]),
    ("transactions", &["id", "nonce", "sender_id", "receiver_id", "amount", "status"]),
];
/// Maximum size of a column value, in bytes. No legitimate value is longer, and a row must fit into
/// one request.
const VALUE_BYTES_MAX: usize = 1_000;

/// An error or warning about one row of the source database.
#[derive(Debug, Serialize)]
pub(super) struct Note {
    pub(super) row: String,
    pub(super) detail: String,
}

impl Note {
    pub(super) fn new(row: &str, detail: impl ToString) -> Self {
        let printable = |text: &str| text.replace(char::is_control, "\u{fffd}");
        Self { row: printable(row), detail: printable(&detail.to_string()) }
    }
}

/// A number of users and the sum of their balances.
type Total = (usize, u64);

pub(super) fn add(sum: Total, more: Total) -> Total {
    (sum.0 + more.0, sum.1.saturating_add(more.1))
}

#[derive(Debug, Default)]
pub(super) struct Source {
    pub(super) users: Vec<ImportedUser>,
    pub(super) tokens: Vec<ImportedToken>,
    pub(super) nonces: Vec<ImportedNonce>,
    pub(super) bad: Vec<Note>,
    pub(super) warnings: Vec<Note>,
    /// Count and total balance of all users in the source database. An unreadable balance counts as
    /// zero.
    pub(super) all_users: Total,
    pub(super) skipped_users: Total,
    /// Users who are skipped in this import but were created by an earlier one.
    pub(super) changed_users: BTreeSet<String>,
}

fn user_row(id: &str, email: &str) -> String {
    format!("user {id} ({email})")
}

impl Source {
    /// Applies the gateway's import results: moves rejected users to the bad rows, and drops the
    /// payment tokens of users without an account. Other users' spent tokens count towards their
    /// balance change, and must be deposited before shops collect them.
    pub(super) fn apply(&mut self, outcome: &ImportOutcome, with_warnings: bool) {
        for (user, result) in std::mem::take(&mut self.users).into_iter().zip(&outcome.users) {
            let row = user_row(&user.user, &user.email);
            let note = result.detail.as_ref().map(|detail| Note::new(&row, detail));
            if result.status == ImportStatus::Rejected {
                self.skipped_users = add(self.skipped_users, (1, user.balance_minor));
                self.bad.extend(note);
                self.changed_users.extend(result.balance_changed.then_some(user.user));
            } else {
                self.warnings.extend(note.filter(|_| with_warnings));
                self.users.push(user);
            }
        }
        let good =
            BTreeSet::from_iter(self.users.iter().map(|it| &it.user).chain(&self.changed_users));
        self.tokens.retain(|it| good.contains(&it.user));
    }
}

fn read_sqlite(path: &str, queries: &[String]) -> anyhow::Result<Vec<TextRows>> {
    let mut db = Connection::open_with_flags(path, OpenFlags::SQLITE_OPEN_READ_ONLY)?;
    let snapshot = db.transaction()?;
    let read = |query: &String| {
        let mut statement = snapshot.prepare(query)?;
        let columns = statement.column_count();
        let text = |row: &rusqlite::Row, at| {
            let bytes = row.get_ref(at)?.as_bytes_or_null().unwrap_or_default();
            Ok(bytes.map(|it| String::from_utf8_lossy(it).into_owned()))
        };
        statement.query_map([], |row| (0..columns).map(|at| text(row, at)).collect())?.collect()
    };
    Ok(queries.iter().map(read).collect::<rusqlite::Result<_>>()?)
}

fn read_tables(database: &str) -> anyhow::Result<Vec<TextRows>> {
    let queries = TABLES.map(|(table, columns)| {
        let casts = Vec::from_iter(columns.iter().map(|it| format!("CAST({it} AS TEXT)")));
        format!("SELECT {} FROM {table} ORDER BY 1", casts.join(", "))
    });
    // Treat the argument as a SQLite path only if it is not a URL or connection string: those may
    // contain a password, which must not be printed.
    let path = database.strip_prefix("sqlite:///").unwrap_or(database);
    if !path.contains("://") && !path.contains("password=") {
        std::fs::File::open(path).with_context(|| {
            format!("cannot open {path} as payapp's SQLite database, usually offline_pay.db")
        })?;
        return read_sqlite(path, &queries)
            .map_err(|error| anyhow!("cannot read {path} as payapp's SQLite database: {error}"));
    }
    // SQLAlchemy's URLs may name a driver, as in `postgresql+psycopg2://`.
    let url = database.split_once("://").filter(|(scheme, _)| scheme.starts_with("postgres"));
    let url = url.map(|(_, rest)| format!("postgres://{rest}"));
    let address = url.as_deref().and_then(Address::parse);
    let address = address.context(
        "give a SQLite file, or a URL of the form postgres://USER@HOST/DATABASE?sslmode=MODE",
    )?;
    let runtime = hundi_node::runtime::start()?;
    runtime.block_on(read_snapshot(&address, &queries)).map_err(|error| anyhow!(error))
}

/// A row's values by column.
struct Row(BTreeMap<&'static str, String>);

impl Row {
    fn text(&self, column: &str) -> &str {
        self.0.get(column).map_or("", |it| it.trim())
    }

    fn parse<T>(&self, column: &str, read: impl Fn(&str) -> Option<T>) -> Result<T, String> {
        let text = self.text(column);
        read(text).filter(|_| text.len() <= VALUE_BYTES_MAX).ok_or_else(|| match text {
            "" => format!("{column} is empty"),
            _ if column == "password_hash" => format!("{column} is invalid"),
            _ => format!("{column} {} is invalid", quoted(text)),
        })
    }

    fn required(&self, column: &str) -> Result<String, String> {
        self.parse(column, |it| Some(it.to_owned()).filter(|it| !it.is_empty()))
    }

    /// Parses a UUID column and returns it in canonical hyphenated form.
    fn id(&self, column: &str) -> Result<String, String> {
        let hex = self.parse(column, |it| pasted::parse::<CustomerId>(it).ok())?.to_string();
        Ok([0..8, 8..12, 12..16, 16..20, 20..32].map(|part| &hex[part]).join("-"))
    }

    fn paise(&self, column: &str) -> Result<u64, String> {
        self.parse(column, to_paise).map(|it| it.minor)
    }

    fn time(&self, column: &str) -> Result<u64, String> {
        self.parse(column, |it| {
            TimeZone::UTC
                .to_timestamp(it.parse::<DateTime>().ok()?)
                .ok()?
                .as_second()
                .try_into()
                .ok()
        })
    }

    fn is(&self, column: &str, value: &str) -> bool {
        self.text(column).eq_ignore_ascii_case(value)
    }
}

fn to_paise(text: &str) -> Option<Rounded> {
    decimal::rounded(text, 2)
}

fn user(row: &Row) -> Result<ImportedUser, String> {
    Ok(ImportedUser {
        user: row.id("id")?,
        email: row.required("email")?,
        phone: row.required("phone").ok(),
        name: row.required("full_name").or_else(|_| row.required("email"))?,
        password_hash: row.required("password_hash")?,
        is_merchant: row.is("role", "merchant"),
        is_active: row.is("is_active", "1") || row.is("is_active", "true"),
        tier: row.parse("kyc_tier", |it| if it.is_empty() { Some(0) } else { it.parse().ok() })?,
        fraud_flags: row.text("fraud_flags").parse().unwrap_or(0),
        balance_minor: row.paise("balance")?,
        offline_limit_minor: row.paise("offline_limit").unwrap_or(0),
        created: row.time("created_at").ok(),
    })
}

fn token(row: &Row) -> Result<ImportedToken, String> {
    Ok(ImportedToken {
        token: row.id("token_id")?,
        user: row.id("user_id")?,
        amount_minor: row.paise("amount")?,
        issued: row.time("issued_at")?,
        nonce: row.id("nonce")?,
        signature: row.required("signature")?,
        reported_minor: None,
    })
}

impl Source {
    fn add_users(&mut self, rows: Vec<Row>) {
        let (mut emails, mut ids) = (BTreeMap::new(), BTreeMap::new());
        for row in &rows {
            *emails.entry(row.text("email").to_lowercase()).or_insert(0) += 1;
            *ids.entry(row.id("id")).or_insert(0) += 1;
        }
        let mut phones = BTreeSet::new();
        for row in rows {
            let name = user_row(row.text("id"), row.text("email"));
            let total = (1, row.paise("balance").unwrap_or(0));
            self.all_users = add(self.all_users, total);
            let read = user(&row).and_then(|it| {
                match (emails[&it.email.to_lowercase()], ids[&row.id("id")]) {
                    (1, 1) => Ok(it),
                    (1, _) => Err("another row has this id".to_owned()),
                    _ => Err("another row has this e-mail address, apart from its case: change one, and tell its user".to_owned()),
                }
            });
            match read {
                Ok(mut user) => {
                    let balance = row.text("balance");
                    if to_paise(balance).is_some_and(|it| it.had_fraction) {
                        let detail = format!("the balance {balance} is rounded to paise");
                        self.warnings.push(Note::new(&name, detail));
                    }
                    let digits = |it: &String| it.replace(|it: char| !it.is_ascii_digit(), "");
                    if user.phone.take_if(|it| !phones.insert(digits(it))).is_some() {
                        let detail = "another row has this phone number, so it is left out";
                        self.warnings.push(Note::new(&name, detail));
                    }
                    self.users.push(user);
                }
                Err(detail) => {
                    self.skipped_users = add(self.skipped_users, total);
                    self.bad.push(Note::new(&name, detail));
                }
            }
        }
    }

    /// Collects the offline payment tokens to import. Revoked tokens are included, because payapp
    /// revokes them at each app start while the app keeps spending them. Consumed tokens are
    /// omitted, unless the payer was debited and no shop was credited.
    fn add_tokens(&mut self, rows: Vec<Row>, transactions: &mut Vec<Row>) {
        let key = |row: &Row, payer| row.id(payer).ok().zip(row.id("nonce").ok());
        let mut uncollected = BTreeMap::from_iter(
            transactions
                .iter()
                .filter(|it| it.is("status", "settled") && it.text("receiver_id").is_empty())
                .filter_map(|it| key(it, "sender_id").zip(it.paise("amount").ok())),
        );
        let mut reported = BTreeSet::new();
        for row in rows {
            let reported_minor = key(&row, "user_id").and_then(|it| uncollected.remove(&it));
            match token(&row) {
                _ if row.is("status", "consumed") && reported_minor.is_none() => {}
                Ok(token) => {
                    reported.extend(reported_minor.map(|_| key(&row, "user_id")));
                    self.tokens.push(ImportedToken { reported_minor, ..token });
                }
                Err(detail) => {
                    self.bad.push(Note::new(&format!("token {}", row.text("token_id")), detail));
                }
            }
        }
        transactions.retain(|it| !reported.contains(&key(it, "sender_id")));
    }

    fn add_transactions(&mut self, rows: Vec<Row>) {
        for row in
            rows.iter().filter(|it| !it.is("status", "failed") && !it.is("status", "fraud_flagged"))
        {
            let name = format!("transaction {}", row.text("id"));
            let payee = row.id("receiver_id").ok().filter(|_| row.is("status", "settled"));
            let read = row.required("nonce").and_then(|nonce| Ok((nonce, row.id("sender_id")?)));
            let (nonce, payer) = match read {
                Ok(read) => read,
                Err(detail) => {
                    self.bad.push(Note::new(&name, detail));
                    continue;
                }
            };
            let (amount, minor) = (row.text("amount"), row.paise("amount"));
            if minor.is_err() {
                let detail =
                    format!("its amount {amount} is invalid: check the balance of {payer}");
                self.warnings.push(Note::new(&name, detail));
            } else if payee.is_none() {
                let detail = format!(
                    "{amount} was debited from {payer} but credited to nobody: settle it by hand"
                );
                self.warnings.push(Note::new(&name, detail));
            }
            self.nonces.push(ImportedNonce {
                nonce,
                payer,
                payee,
                amount_minor: minor.unwrap_or(0),
            });
        }
    }
}

pub(super) fn read(database: &str) -> Result<Source, Failure> {
    let tables = read_tables(database).map_err(Failure::usage)?.into_iter().zip(TABLES);
    let mut tables = tables.map(|(rows, (_, columns))| {
        let row = |values: Vec<Option<String>>| {
            Row(columns.iter().zip(values).filter_map(|(name, it)| Some((*name, it?))).collect())
        };
        rows.into_iter().map(row).collect()
    });
    let mut source = Source::default();
    let [users, tokens, mut transactions] = [0; 3].map(|_| tables.next().unwrap_or_default());
    source.add_users(users);
    source.add_tokens(tokens, &mut transactions);
    source.add_transactions(transactions);
    Ok(source)
}
