//! Customer search by name, member number, account number, device ID, village or personal details,
//! with optional fuzzy matching.

use hundi_gateway_payments::accounts::manage::{add_life_cycle, devices, render};
use hundi_gateway_service::Service;
use hundi_gateway_service::account_ref;
use hundi_gateway_service::command::{Call, Command, find};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{self, cut_or_not_found};
use hundi_gateway_storage::db::customer_details::DetailsIndex;
use hundi_gateway_storage::db::holders::{self, Phone};
use hundi_gateway_storage::db::{if_migrated, member_imports, notes, villages};
use hundi_gateway_storage::journal::{AccountRow, StoreError};
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::base::bounds::DB_PAGE_ROWS;
use hundi_gateway_types::base::name_search::NameQuery;
use hundi_gateway_types::dto::accounts::{Account, Accounts};
use hundi_gateway_types::dto::customer_details::Details;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_journal::account::CustomerId;
use hundi_node_runtime::api::pagination::Pagination;
use hundi_service::pasted;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use utoipa::IntoParams;

pub fn commands() -> Vec<Command> {
    vec![find("/v1/accounts", "List or search accounts", list).scopes(&[Read])]
}

/// Search and pagination parameters for the list of accounts.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub(crate) struct AccountFilter {
    /// Search text. Matches part of a name, account ID or device ID, or a complete phone number,
    /// member number, short account number, e-mail address, identity document or core banking number.
    search: Option<String>,
    /// Also return fuzzy matches, ranked last: similar names in any script, the village, the
    /// relative and other words in the customer's details, and partial phone or account numbers.
    #[serde(default)]
    similar: bool,
    /// Pagination cursor: `next` from the previous page.
    after: Option<String>,
    /// Maximum number of accounts to return.
    limit: Option<usize>,
}

/// Kind of search match, best first. A partial ID ranks below a name, because a short query such as
/// "ada" also occurs by chance in many hexadecimal IDs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum MatchKind {
    Member,
    Person,
    Number,
    Similar,
    /// The text fits only together with the village or the details.
    Related,
}

/// Matching accounts with their IDs as text, best first, and their owners' details.
type Matches = (Vec<(MatchKind, String, CustomerId, AccountRow)>, DetailsIndex);

async fn list(Call { app, .. }: Call, filter: AccountFilter) -> Result<Accounts, Problem> {
    let AccountFilter { search, similar, after, limit } = filter;
    let search = search.map(|search| pasted::pasted(&search).to_lowercase()).unwrap_or_default();
    let window = Pagination { after, limit };
    let page = if search.is_empty() { by_order(&app, &window).await? } else { None };
    let ((mut found, details_index), page_end) = match page {
        Some((found, next)) => (found, Some(next)),
        None => match by_index(&app, &search).await? {
            Some(found) => (found, None),
            None => (by_scan(&app, search, similar).await?, None),
        },
    };
    let shown = app.bank.ask(move |bank| {
        found.retain(|(_, _, customer, _)| bank.customers().contains_key(customer));
        let (found, next) = match page_end {
            Some(next) => (found, next),
            None => cut_or_not_found(window, found, |(_, number, ..)| number.clone())?,
        };
        let shown = found.into_iter().map(|(by, _, customer, row)| {
            let similar = by >= MatchKind::Similar;
            (customer, Account { similar, ..render(bank, &customer, &row) })
        });
        Ok::<_, Problem>((shown.collect::<Vec<_>>(), next))
    });
    let (shown, next) = shown.await??;
    let noted = app.with_db(move |db| {
        let customers: Vec<CustomerId> = shown.iter().map(|(customer, _)| *customer).collect();
        let mut phones = if_migrated(holders::phones(db, &customers))?;
        // For a long list, one scan is cheaper than a query for each account.
        let closed = if customers.len() > DB_PAGE_ROWS {
            notes::all_closed(db)?
        } else {
            let closed = customers.iter().map(|it| Ok(notes::closed(db, it)?.map(|at| (*it, at))));
            closed.filter_map(Result::transpose).collect::<Result<_, StoreError>>()?
        };
        let mut villages = if customers.len() > DB_PAGE_ROWS {
            villages::all_names(db)?
        } else {
            let names =
                customers.iter().map(|it| Ok(villages::name_of(db, it)?.map(|name| (*it, name))));
            names.filter_map(Result::transpose).collect::<Result<_, StoreError>>()?
        };
        let noted = |(customer, account): (CustomerId, Account)| Account {
            village: villages.remove(&customer),
            phone: phones.remove(&customer),
            details: details_index.get(&customer).map(|it| Details {
                notes: String::new(),
                document: String::new(),
                ..it.clone()
            }),
            closed: closed.get(&customer).copied(),
            ..account
        };
        let mut accounts = Vec::from_iter(shown.into_iter().map(noted));
        add_life_cycle(db, &mut accounts)?;
        Ok(accounts)
    });
    Ok(Accounts { accounts: noted.await?, next })
}

/// Reads one page of all accounts, and the next cursor. Returns `None` if that takes a scan.
async fn by_order(
    app: &Service,
    window: &Pagination,
) -> Result<Option<(Matches, Option<String>)>, Problem> {
    let after = window.after.as_ref().map(|it| it.parse::<CustomerId>().ok());
    let limit = window.limit.filter(|it| *it <= DB_PAGE_ROWS);
    let page = app.bank.ask(move |bank| {
        let is_known =
            after.is_none_or(|it| it.is_some_and(|it| bank.customers().contains_key(&it)));
        let size = paging::seek_size(limit, is_known)?;
        let start = after.flatten().map_or(Bound::Unbounded, Bound::Excluded);
        let accounts = bank.customers().range((start, Bound::Unbounded)).map(|(id, _)| *id);
        Some(paging::first(accounts.take(size + 1).collect(), size, CustomerId::to_string))
    });
    let Some((accounts, next)) = page.await? else { return Ok(None) };
    Ok(Some((load(app, accounts).await?, next)))
}

/// Fast path: looks up a complete account ID or short number without a scan. Returns `None` if
/// nothing matches.
async fn by_index(app: &Service, search: &str) -> Result<Option<Matches>, Problem> {
    let accounts = match AccountNumber::parse(search) {
        Some(number) => account_ref::find_by_number(app, number).await?,
        None => search.parse().into_iter().collect(),
    };
    Ok(Some(load(app, accounts).await?).filter(|(found, _)| !found.is_empty()))
}

async fn load(app: &Service, accounts: Vec<CustomerId>) -> Result<Matches, Problem> {
    app.with_db(move |db| {
        let mut found = Vec::new();
        for account in &accounts {
            let row = db.account(account)?;
            found.extend(row.map(|row| (MatchKind::Person, account.to_string(), *account, row)));
        }
        Ok((found, DetailsIndex::for_accounts(db, &accounts)?))
    })
    .await
}

/// Compares free text with every account.
async fn by_scan(app: &Service, search: String, similar: bool) -> Result<Matches, Problem> {
    // Printed numbers are grouped with spaces or dashes; strip those.
    let typed = pasted::without_dashes(&search).replace(' ', "");
    let by_device = with_device_like(app, &typed).await?;
    let phone = Phone::parse_in_country(&search, app.state.config.phone_country);
    let found = app.with_db(move |db| {
        let member = member_imports::find_member(db, &search)?;
        let villages = if similar { villages::all_names(db)? } else { BTreeMap::new() };
        let holder = holders::by_phone(db, &search)?;
        let by_phone = holder.map_or(Ok(Vec::new()), |it| holders::accounts_of(db, &it.id))?;
        // A query may combine a name and digits, as in "Lakshmi 43210".
        let (words, digits): (Vec<_>, Vec<_>) =
            search.split_whitespace().partition(|word| word.contains(char::is_alphabetic));
        let by_part = match similar {
            true => if_migrated(holders::with_phone_like(db, &digits.concat()))?,
            false => BTreeSet::new(),
        };
        let (sought, called) = (NameQuery::new(&search), NameQuery::new(&words.join(" ")));
        let is_called = |name: &str| called.matches_literally(name) || called.matches_fuzzily(name);
        let (details_index, short, part) = (
            DetailsIndex::read(db)?,
            AccountNumber::parse(&search),
            Phone::search_digits(&digits.concat()),
        );
        let found = |(customer, row): (CustomerId, AccountRow)| {
            let (number, details) = (customer.to_string(), details_index.get(&customer));
            let is_exact = |it: &Details| {
                let mut own = [&it.email, &it.document, &it.main_number].into_iter();
                own.any(|own| !own.is_empty() && own.replace(' ', "").eq_ignore_ascii_case(&typed))
                    || phone.as_ref().is_some_and(|phone| phone.as_str() == it.phone)
            };
            // As in "Asha Ramesh Rampur", in either script.
            let is_related = || {
                let village = villages.get(&customer).map_or("", String::as_str);
                let known = format!("{} {village}", row.name);
                let relative = details.map_or("", |it| &it.relative);
                details.is_some_and(|it| sought.matches_literally(&searchable_text(&known, it)))
                    || village.len() + relative.len() > 0 && {
                        let known = format!("{known} {relative}");
                        sought.matches_literally(&known) || sought.matches_fuzzily(&known)
                    }
            };
            let has_digits = |part: &String| {
                AccountNumber::from_account(&customer).digits().ends_with(&digits.concat())
                    || details.is_some_and(|it| it.phone.contains(part))
            };
            let by = if member == Some(customer) {
                MatchKind::Member
            } else if sought.matches_literally(&row.name)
                || by_phone.contains(&customer)
                || short == Some(AccountNumber::from_account(&customer))
                || details.is_some_and(is_exact)
            {
                MatchKind::Person
            } else if number.contains(&typed) || by_device.contains(&customer) {
                MatchKind::Number
            } else if similar
                && ((by_part.contains(&customer) || part.as_ref().is_some_and(has_digits))
                    && is_called(&row.name)
                    || sought.matches_fuzzily(&row.name))
            {
                MatchKind::Similar
            } else if similar && is_related() {
                MatchKind::Related
            } else {
                return None;
            };
            Some((by, number, customer, row))
        };
        let mut found: Vec<_> = db.accounts()?.into_iter().filter_map(found).collect();
        found.sort_by_key(|(by, ..)| *by);
        Ok((found, details_index))
    });
    found.await
}

/// Returns the owners of devices whose ID contains `typed`. Skips the scan if the text cannot be
/// part of an ID.
async fn with_device_like(app: &Service, typed: &str) -> Result<BTreeSet<CustomerId>, Problem> {
    let is_number = typed.chars().all(|it| it.is_ascii_hexdigit() || it == '-');
    if typed.is_empty() || !is_number {
        return Ok(BTreeSet::new());
    }
    let all = app.bank.ask(|bank| {
        let of = |customer| devices(bank, customer).into_iter().map(move |it| (it, *customer));
        bank.customers().keys().flat_map(of).collect::<Vec<_>>()
    });
    // Format and match the device IDs outside `bank.ask`, because settlement is blocked while its
    // closure runs.
    let found = all.await?.into_iter().filter(|(device, _)| device.to_string().contains(typed));
    Ok(found.map(|(_, customer)| customer).collect())
}

/// Joins a customer's name and details into searchable text. The date of birth is also included in
/// day-first formats.
fn searchable_text(name: &str, details: &Details) -> String {
    let Details {
        phone, email, address, born, document, main_number, member_number, relative, ..
    } = details;
    let day_first: Vec<&str> = born.rsplit('-').collect();
    let [dots, strokes] = [".", "/"].map(|between| day_first.join(between));
    format!(
        "{name} {phone} {email} {address} {born} {dots} {strokes} {document} {main_number} \
         {member_number} {relative}"
    )
}
