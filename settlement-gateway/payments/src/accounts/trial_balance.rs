//! Trial balance, and the export of the records that the bank signs for customers' devices, such as
//! offline spending allowances and freezes.

use super::balance_history::{AsOfQuery, books_at};
use super::recipients::Recipients;
use super::tills::differences;
use hundi_gateway_service::Service;
use hundi_gateway_service::command::{Call, Command, file, find};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::external::bookings::RAIL_NAMES;
use hundi_gateway_storage::db::tills;
use hundi_gateway_types::base::chart;
use hundi_gateway_types::base::general_ledger::GeneralLedger;
use hundi_gateway_types::dto::books::{Books, TrialBalance, TrialLine};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::Admin;
use hundi_journal::account::Account;
use hundi_journal::bank::Bank;
use hundi_journal::books::Books as LedgerBooks;
use hundi_ledger::id::AuthorId;
use hundi_ledger::money::Currency;
use hundi_ledger::record::item::Item;
use hundi_ledger::replica::Key;
use hundi_service::money::parse_currency;
use hundi_transports::container;
use hundi_transports::limits::FILE_BYTES_MAX;
use serde::Deserialize;
use std::collections::BTreeMap;
use utoipa::IntoParams;

pub fn commands() -> Vec<Command> {
    vec![
        find("/v1/books", "Get the trial balance", books).scopes(&[Read]),
        file("/v1/records", "Export the bank's signed records", records)
            .scopes(&[Read])
            .requires_role(Admin),
    ]
}

async fn books(Call { app, .. }: Call, query: AsOfQuery) -> Result<Books, Problem> {
    load(&app, query.at).await
}

/// Returns the trial balance, now or as of the Unix time `at`.
pub async fn load(app: &Service, at: Option<u64>) -> Result<Books, Problem> {
    if let Some(at) = at {
        return books_at(app, at).await;
    }
    let now = |bank: &Bank| (add_up(bank.books()), bank.events(), bank.journal_head().to_string());
    let (balances, events, head) = app.bank.ask(now).await?;
    let books = Books { events, head: Some(head), ..Books::default() };
    report(app, balances, books).await
}

/// Credits less debits in minor units, by currency, kind of account and, if the trial balance lists
/// it by itself, account.
pub(crate) type Balances = BTreeMap<(Currency, &'static str, Option<Account>), i128>;

pub(crate) fn add_up(books: &LedgerBooks) -> Balances {
    let mut all = Balances::new();
    for row in books.trial_balance() {
        let listed = Some(row.account).filter(chart::is_listed);
        *all.entry((row.currency, chart::kind(&row.account), listed)).or_default() += row.balance;
        if row.account == Account::GuaranteePool {
            for (kind, credit) in [(chart::PROVISION, -row.balance), (chart::LOSSES, row.balance)] {
                *all.entry((row.currency, kind, None)).or_default() += credit;
            }
        }
    }
    all
}

/// Fills `books` with the journal's `balances`. Only `lines` has the tills' differences, so that the
/// totals by kind depend on the journal alone.
pub(super) async fn report(
    app: &Service,
    mut balances: Balances,
    mut books: Books,
) -> Result<Books, Problem> {
    if balances.keys().any(|(_, kind, _)| *kind == GeneralLedger::Provider.name()) {
        // A rail's name is stored with its first booking.
        projection::catch_up(app).await?;
    }
    books.currencies = by_kind(&balances);
    let stored = app.with_db(|db| Ok((tills::all_closed(db)?, RAIL_NAMES.all(db)?)));
    let (closed, rails) = stored.await?;
    for till in &closed {
        let currency = parse_currency(&till.currency).map_err(Problem::internal)?;
        for (at, _, minor) in differences(till) {
            if books.at.is_none_or(|until| at <= until) {
                for (kind, credit) in [(chart::TILL, -minor), (chart::TILL_DIFFERENCE, minor)] {
                    *balances.entry((currency, kind, None)).or_default() += i128::from(credit);
                }
            }
        }
    }
    let mut named = BTreeMap::<String, BTreeMap<String, i64>>::new();
    for (&(currency, kind, account), &minor) in &balances {
        let name = account.map_or_else(|| kind.to_owned(), |it| chart::name(&it, currency, &rails));
        named.entry(currency.code()).or_default().insert(name, saturating_i64(minor));
    }
    books.lines = named.into_iter().map(|(code, it)| (code, TrialLine::list(it))).collect();
    books.columns = books.currencies.iter().map(|(code, it)| (code.clone(), it.into())).collect();
    Ok(books)
}

/// Builds each currency's trial balance, with one total for each kind of account.
fn by_kind(balances: &Balances) -> BTreeMap<String, TrialBalance> {
    let mut currencies: BTreeMap<String, BTreeMap<&'static str, i128>> = BTreeMap::new();
    let mut dues: BTreeMap<(String, bool), BTreeMap<String, i64>> = BTreeMap::new();
    for (&(currency, kind, account), &minor) in balances {
        *currencies.entry(currency.code()).or_default().entry(kind).or_default() += minor;
        if let Some(Account::DueTo(bank) | Account::DueFrom(bank)) = account {
            let (is_owed, due) =
                (account == Some(Account::DueTo(bank)), saturating_i64(minor.abs()));
            dues.entry((currency.code(), is_owed)).or_default().insert(bank.to_string(), due);
        }
    }
    let balance = |(currency, accounts): (String, BTreeMap<&str, i128>)| {
        let sum: i128 = accounts.values().sum();
        let accounts =
            accounts.into_iter().map(|(kind, held)| (kind.to_owned(), saturating_i64(held)));
        let balance = TrialBalance {
            sum: saturating_i64(sum),
            balanced: sum == 0,
            accounts: accounts.collect(),
            due_to: dues.remove(&(currency.clone(), true)).unwrap_or_default(),
            due_from: dues.remove(&(currency.clone(), false)).unwrap_or_default(),
        };
        (currency, balance)
    };
    currencies.into_iter().map(balance).collect()
}

/// Returns an account's balance in minor units, or 0 if it is negative.
pub fn available_balance(bank: &Bank, account: Account, currency: Currency) -> u64 {
    u64::try_from(bank.books().balance(account, currency)).unwrap_or(0)
}

/// Converts a balance to `i64` for JSON, saturating. Real totals are far below 2^63.
pub fn saturating_i64(balance: i128) -> i64 {
    i64::try_from(balance).unwrap_or(if balance < 0 { i64::MIN } else { i64::MAX })
}

/// Whose records to export, and which of several files that hold them. Each can be imported alone.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct RecordsQuery {
    /// Export only what the devices of this village or box may have. Without this and `accounts`, the
    /// file holds every customer's records, and must not go onto a customer's device.
    village: Option<String>,
    /// Likewise for the devices of these accounts, separated by commas.
    accounts: Option<String>,
    /// The file's number, from 1.
    volume: Option<u16>,
    /// The number of files. Raise it if the response is 409.
    volumes: Option<u16>,
}

async fn records(Call { app, .. }: Call, query: RecordsQuery) -> Result<Vec<u8>, Problem> {
    let (network, volume, volumes) =
        (app.network, query.volume.unwrap_or(1), query.volumes.unwrap_or(1));
    if !(1..=volumes).contains(&volume) {
        return Err(Problem::input("`volume` must be between 1 and `volumes`"));
    }
    let recipients = Recipients::find(&app, query.village, query.accounts).await?;
    let is_inside =
        move |it: AuthorId| u16::from_le_bytes([it.key.0[0], it.key.0[1]]) % volumes == volume - 1;
    let records = app.with_journal(move |journal| {
        let (mut records, mut bytes) = (BTreeMap::new(), 0);
        journal.scan_records(&mut |record| {
            if bytes <= FILE_BYTES_MAX
                && let Ok(key) = Item::decode(&network, &record).map(|it| Key::of(&it))
                && key.author().is_none_or(is_inside)
                && recipients.as_ref().is_none_or(|it| it.may_have(&key))
            {
                bytes += record.len();
                // By type tag first, which is an order in which a device can apply them.
                records.insert((record.first().copied(), key), record);
            }
            Ok(())
        })?;
        Ok(records)
    });
    container::encode(records.await?.values().map(Vec::as_slice))
        .map_err(|error| Problem::conflict(format!("{error}: ask for more `volumes`")))
}
