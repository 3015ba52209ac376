//! Account holders: customers with a login, their phone numbers, KYC tiers and accounts.

use super::collections::Collection;
use super::rows::{Columns, SqlStatement, select_all, select_one};
use super::sql::RowTable;
use super::{Database, guardians, if_migrated, integrations, login_attempts, sweep_rules};
use crate::journal::{AccountRow, StoreError};
use hundi_journal::account::CustomerId;
use hundi_service::money::plain_digit;
use hundi_service::pasted::{is_invisible, pasted};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

pub(crate) const TABLES: [RowTable; 4] = [
    RowTable {
        name: "holder",
        // `phone_end` holds the last digits, for look-ups without a country code.
        create: "CREATE TABLE IF NOT EXISTS holder (id BYTEA PRIMARY KEY, phone_end TEXT NOT NULL, \
               phone TEXT NOT NULL, name TEXT NOT NULL, currency TEXT NOT NULL, tier BIGINT NOT NULL, \
               since BIGINT NOT NULL, state TEXT NOT NULL, UNIQUE (phone_end, phone))",
        select_all: "SELECT id, phone_end, phone, name, currency, tier, since, state FROM holder",
        insert: ADD,
    },
    RowTable {
        name: "held_account",
        create: "CREATE TABLE IF NOT EXISTS held_account (customer BYTEA PRIMARY KEY, holder BYTEA NOT NULL, \
               UNIQUE (holder, customer))",
        select_all: "SELECT customer, holder FROM held_account",
        insert: LINK_ACCOUNT,
    },
    RowTable {
        name: "newcomer",
        create: "CREATE TABLE IF NOT EXISTS newcomer (holder BYTEA PRIMARY KEY, pays_from BIGINT NOT NULL)",
        select_all: "SELECT holder, pays_from FROM newcomer",
        insert: START_WAITING_PERIOD,
    },
    RowTable {
        name: "shut_account",
        create: "CREATE TABLE IF NOT EXISTS shut_account (customer BYTEA PRIMARY KEY)",
        select_all: "SELECT customer FROM shut_account",
        insert: "INSERT INTO shut_account (customer) VALUES ($1) ON CONFLICT (customer) DO NOTHING",
    },
];

const START_WAITING_PERIOD: &str =
    "INSERT INTO newcomer (holder, pays_from) VALUES ($1, $2) ON CONFLICT (holder) DO NOTHING";
const PAYS_FROM: &str = "SELECT pays_from FROM newcomer WHERE holder = $1 AND pays_from > $2";
const END_WAITING_PERIOD: &str = "DELETE FROM newcomer WHERE holder = $1";

const ADD: &str = "INSERT INTO holder (id, phone_end, phone, name, currency, tier, since, state) \
     VALUES ($1, $2, $3, $4, $5, $6, $7, $8) ON CONFLICT DO NOTHING";

/// Builds a query for holders that also selects the name of each one's primary account. That name
/// can change and overrides the one given at sign-up.
macro_rules! holders {
    ($which:literal) => {
        concat!(
            "SELECT id, phone, name, currency, tier, since, state, \
             (SELECT shown FROM account JOIN held_account ON held_account.customer = account.customer \
             WHERE held_account.holder = who.id \
             ORDER BY CASE WHEN held_account.customer = who.id THEN 0 ELSE 1 END, held_account.customer LIMIT 1) \
             FROM holder AS who ",
            $which
        )
    };
}

const ONE: &str = holders!("WHERE id = $1");
const BY_PHONE: &str = holders!("WHERE phone_end = $1");
const BY_STATE: &str = holders!("WHERE state = $1 ORDER BY since LIMIT $2");
const CHANGE: &str = "UPDATE holder SET state = $1, tier = $2 WHERE id = $3";
const CHANGE_PHONE: &str = "UPDATE holder SET phone_end = $1, phone = $2 WHERE id = $3 AND NOT EXISTS \
     (SELECT id FROM holder AS other WHERE other.phone_end = $1 AND other.phone = $2 AND other.id <> $3)";
const DELETE: &str = "DELETE FROM holder WHERE id = $1";
const UNLINK_ACCOUNTS: &str = "DELETE FROM held_account WHERE holder = $1";
const LINK_ACCOUNT: &str =
    "INSERT INTO held_account (customer, holder) VALUES ($1, $2) ON CONFLICT DO NOTHING";
const BLOCK_LOGIN: &str = "INSERT INTO shut_account (customer) SELECT customer FROM held_account WHERE holder = $1 \
     ON CONFLICT (customer) DO NOTHING";
const IS_LOGIN_BLOCKED: &str = "SELECT customer FROM shut_account WHERE customer = $1";
const UNBLOCK_LOGIN: &str = "DELETE FROM shut_account WHERE customer = $1";
const UNLINK_ACCOUNT: &str = "DELETE FROM held_account WHERE customer = $1";
const SET_TIER: &str = "UPDATE holder SET tier = $1 WHERE id = $2";
/// The order in which a holder's accounts were added. Accounts added by older releases have no
/// position.
const ACCOUNT_ORDER: Collection<([u8; 16], usize)> = Collection::of("held");
/// Lists a holder's accounts, starting with the primary account, whose id equals the holder's.
const ACCOUNTS: &str = "SELECT customer FROM held_account WHERE holder = $1 \
     ORDER BY CASE WHEN customer = holder THEN 0 ELSE 1 END, customer";
const PHONE: &str = "SELECT customer, phone FROM held_account JOIN holder ON holder.id = held_account.holder \
     WHERE customer = $1";
const PHONES: &str =
    "SELECT customer, phone FROM held_account JOIN holder ON holder.id = held_account.holder";
const PHONE_LIKE: &str = "SELECT customer, phone FROM held_account JOIN holder ON holder.id = held_account.holder \
     WHERE phone LIKE $1";
const HOLDER_OF: &str = "SELECT holder FROM held_account WHERE customer = $1";

/// Number of trailing digits by which phone numbers are indexed.
const SUFFIX_DIGITS: usize = 8;

/// Minimum number of digits in a search by partial phone number.
const PART_DIGITS: usize = 4;

/// Above this many accounts, phone numbers are read in one scan instead of one query each.
const SINGLE_LOOKUPS_MAX: usize = 100;

/// Length of a national phone number in most countries, excluding the leading zero.
const NATIONAL_DIGITS: RangeInclusive<usize> = 7..=10;

/// Longest accepted national number. Indonesia, Germany, China and Brazil, for example, exceed ten
/// digits.
const NATIONAL_DIGITS_MAX: usize = 12;

/// Calling codes for which a number longer than [`NATIONAL_DIGITS`] is a typo: North America, Russia,
/// India.
const NEVER_LONGER: [u16; 3] = [1, 7, 91];

/// Calling codes for which the leading zero is part of the number: Italy, Côte d'Ivoire, Benin,
/// Gabon, Congo, San Marino.
const KEEP_ZERO: [&str; 6] = ["39", "225", "229", "241", "242", "378"];

/// Splits an international number into its calling code and national number. No calling code is a
/// prefix of another.
fn split_code(whole: &str) -> (&str, &str) {
    let length = match whole.get(..2).and_then(|two| two.parse::<u8>().ok()) {
        Some(10..=19 | 70..=79) => 1,
        Some(
            20
            | 27
            | 30..=34
            | 36
            | 39..=41
            | 43..=49
            | 51..=58
            | 60..=66
            | 81
            | 82
            | 84
            | 86
            | 90..=95
            | 98,
        ) => 2,
        _ => 3,
    };
    whole.split_at_checked(length).unwrap_or((whole, ""))
}

/// A phone number in international format, such as `+919876543210`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Phone(String);

impl Phone {
    /// Parses an international number, ignoring separators. It must start with `+` or `00`; to look
    /// up other numbers, see [`Phone::suffix_of`].
    pub fn parse(text: &str) -> Option<Self> {
        let digits = digits(text);
        let whole = match digits.strip_prefix("00") {
            Some(rest) => rest,
            None if number(text).starts_with('+') => &*digits,
            None => return None,
        };
        let (code, rest) = split_code(whole);
        // Users often type the national leading zero after the country code.
        let rest = if KEEP_ZERO.contains(&code) { rest } else { rest.trim_start_matches('0') };
        (SUFFIX_DIGITS..=15)
            .contains(&(code.len() + rest.len()))
            .then(|| Self(format!("+{code}{rest}")))
    }

    /// Formats an example for error messages, with the bank's calling code.
    pub fn example(country: u16) -> String {
        format!("+{country} 98765 43210")
    }

    /// Parses a national or international number, with `country` as the default calling code.
    pub fn parse_in_country(text: &str, country: u16) -> Option<Self> {
        let digits = digits(text);
        let (dialled, code) = (digits.trim_start_matches('0'), country.to_string());
        if let Some(phone) = Self::parse(text) {
            return Some(phone);
        }
        // Treat the leading digits as a country code typed without `+` if the number is longer than
        // most national ones. After a leading zero they are more likely an area code (04921 in
        // Germany, code 49), so then require ten more digits after the code.
        let has_zero = dialled.len() < digits.len();
        let whole_min = *NATIONAL_DIGITS.end() + if has_zero { code.len() } else { 1 };
        if dialled.starts_with(&code) && dialled.len() >= whole_min {
            return Self::parse(&format!("+{dialled}"));
        }
        let most = if NEVER_LONGER.contains(&country) {
            *NATIONAL_DIGITS.end()
        } else {
            NATIONAL_DIGITS_MAX
        };
        let is_valid_length = (*NATIONAL_DIGITS.start()..=most).contains(&dialled.len());
        is_valid_length.then(|| Self::parse(&format!("+{code}{digits}"))).flatten()
    }

    /// Compares two numbers, ignoring a zero after the country code, which older releases stored as
    /// typed.
    fn is_like(&self, other: &Self) -> bool {
        let [one, other] = [self, other].map(|it| split_code(it.0.trim_start_matches('+')));
        one.0 == other.0 && one.1.trim_start_matches('0') == other.1.trim_start_matches('0')
    }

    /// Creates a unique placeholder for a holder without a phone number. It has no digits, so
    /// searches never match it.
    pub fn placeholder(holder: &[u8; 16]) -> Self {
        let letters = holder.iter().flat_map(|byte| [byte >> 4, byte & 15]);
        Self(NONE.chars().chain(letters.map(|half| char::from(b'a' + half))).collect())
    }

    /// Returns the number, or an empty string if the holder has none.
    pub fn as_str(&self) -> &str {
        if self.0.starts_with(NONE) { "" } else { &self.0 }
    }

    /// Extracts the digits of a partial number, if there are enough to search by. Leading zeros may
    /// be a trunk prefix, so they are dropped if enough digits remain.
    pub fn search_digits(text: &str) -> Option<String> {
        let digits = digits(text);
        let parts = [digits.trim_start_matches('0'), &digits];
        parts.into_iter().find(|part| part.len() >= PART_DIGITS).map(str::to_owned)
    }

    /// Returns the trailing digits by which a number is indexed, or `None` if it is too short.
    pub fn suffix_of(text: &str) -> Option<String> {
        let digits = digits(text);
        digits.len().checked_sub(SUFFIX_DIGITS).map(|from| digits[from..].to_owned())
    }
}

/// Prefix of the placeholder stored for holders without a phone number ([`Phone::placeholder`]).
const NONE: &str = "none:";

/// URI scheme that precedes numbers copied from address books and web pages.
const TEL_SCHEME: &str = "tel:";

/// The optional trunk prefix, as written in `+91 (0) 98765 43210`.
const TRUNK_PREFIX: &str = "(0)";

/// Strips invisible characters, `tel:` and `(0)` from a pasted phone number.
fn number(text: &str) -> String {
    let number: String = pasted(text).chars().filter(|letter| !is_invisible(*letter)).collect();
    number.strip_prefix(TEL_SCHEME).unwrap_or(&number).replace(TRUNK_PREFIX, "")
}

/// Extracts a phone number's digits, converted from any script to ASCII. Returns an empty string if
/// the text contains anything but digits and separators.
fn digits(text: &str) -> String {
    let number: String = number(text).chars().map(plain_digit).collect();
    let is_between = |letter: char| {
        letter.is_whitespace()
            || "+-()./".contains(letter)
            || ('\u{2010}'..='\u{2015}').contains(&letter)
    };
    if !number.chars().all(|letter| letter.is_ascii_digit() || is_between(letter)) {
        return String::new();
    }
    number.chars().filter(char::is_ascii_digit).collect()
}

/// A holder's onboarding status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// The application awaits the bank's decision.
    Applied,
    /// The holder can log in, pay and receive payments.
    Active,
}

impl State {
    pub fn name(self) -> &'static str {
        match self {
            State::Applied => "applied",
            State::Active => "active",
        }
    }

    fn read(text: &str) -> Option<Self> {
        let all = [State::Applied, State::Active];
        all.into_iter().find(|state| state.name() == text)
    }
}

/// A customer who has, or has applied for, a login to one or more accounts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holder {
    pub id: [u8; 16],
    pub phone: Phone,
    /// Name of the primary account, or the applicant's name until that account exists.
    pub name: String,
    /// Currency of the primary account.
    pub currency: String,
    /// KYC tier, from 0 to 3.
    pub tier: u8,
    pub since: u64,
    pub state: State,
}

impl Holder {
    /// Returns the key under which the holder's password and sessions are stored.
    pub fn key(&self) -> String {
        format!("holder:{}", CustomerId(self.id))
    }
}

fn read(mut row: Columns) -> Option<Holder> {
    let holder = Holder {
        id: row.bytes()?,
        phone: Phone(row.text()?),
        name: row.text()?,
        currency: row.text()?,
        tier: u8::try_from(row.number()?).ok()?,
        since: row.number()?,
        state: State::read(&row.text()?)?,
    };
    Some(match row.blob() {
        Some(shown) => Holder { name: AccountRow::read(&shown)?.name, ..holder },
        // An applicant has no account yet.
        None => holder,
    })
}

pub(super) fn insert_stmt(new: &Holder) -> SqlStatement {
    let end = Phone::suffix_of(new.phone.as_str()).unwrap_or_default();
    let row = vec![
        new.id.into(),
        end.into(),
        new.phone.0.as_str().into(),
        new.name.as_str().into(),
        new.currency.as_str().into(),
        u64::from(new.tier).into(),
        new.since.into(),
        new.state.name().into(),
    ];
    (ADD, row)
}

/// Builds the statements that insert an account holder and link their primary account, whose id
/// equals the holder's.
pub(super) fn create_stmts(new: &Holder) -> [SqlStatement; 2] {
    [insert_stmt(new), (LINK_ACCOUNT, vec![new.id.into(), new.id.into()])]
}

/// Inserts a holder and returns it. If the phone number is taken, returns its existing holder
/// instead.
pub fn add(db: &dyn Database, new: &Holder) -> Result<Option<Holder>, StoreError> {
    db.change(&[insert_stmt(new)])?;
    match new.phone.as_str() {
        "" => find(db, &new.id),
        phone => by_phone(db, phone),
    }
}

/// Changes the phone number used to log in and receive payments. Returns false if another holder
/// has it.
pub fn change_phone(db: &dyn Database, id: &[u8; 16], phone: &Phone) -> Result<bool, StoreError> {
    let end = Phone::suffix_of(phone.as_str()).unwrap_or_default();
    let row = vec![end.into(), phone.0.as_str().into(), (*id).into()];
    Ok(db.change(&[(CHANGE_PHONE, row)])? == [1])
}

/// Maps every account that belongs to a login to its holder's id.
pub(super) fn holders_by_account(
    db: &dyn Database,
) -> Result<BTreeMap<CustomerId, [u8; 16]>, StoreError> {
    Ok(select_all(db, &(TABLES[1].select_all, Vec::new()), |mut row| {
        Some((CustomerId(row.bytes()?), row.bytes()?))
    })?
    .into_iter()
    .collect())
}

/// Stores an applicant, unless the phone number is already registered. Both cases write to disk, so
/// the response time does not reveal who is a customer.
pub fn add_applicant(db: &dyn Database, new: &Holder) -> Result<(), StoreError> {
    let name = blake3::hash(format!("applied:{}", new.phone.as_str()).as_bytes());
    db.change(&[login_attempts::record_stmt(name, new.since), insert_stmt(new)]).map(drop)
}

/// Finds the holder of a phone number; `None` if several match. Without a country code, only
/// trailing digits are compared, so pass a full [`Phone`] when looking up a payee, to avoid paying
/// the wrong person.
pub fn by_phone(db: &dyn Database, text: &str) -> Result<Option<Holder>, StoreError> {
    let Some(end) = Phone::suffix_of(text) else { return Ok(None) };
    let whole = Phone::parse(text);
    // National numbers often start with a zero instead of the country code.
    let digits = digits(text);
    let given = digits.trim_start_matches('0');
    let is_match = |holder: &Holder| match &whole {
        Some(phone) => holder.phone.is_like(phone),
        None => holder.phone.as_str().ends_with(given),
    };
    let mut found: Vec<Holder> =
        select_all(db, &(BY_PHONE, vec![end.into()]), read)?.into_iter().filter(is_match).collect();
    if found.len() > 1 && whole.is_some() {
        // Older releases could register a number twice: with and without a zero after the country
        // code. Prefer the exact match.
        found.retain(|holder| holder.phone.as_str().trim_start_matches('+') == given);
    }
    Ok(found.pop().filter(|_| found.is_empty()))
}

/// Finds the accounts whose holder's phone number contains the digits in `text`.
pub fn with_phone_like(db: &dyn Database, text: &str) -> Result<BTreeSet<CustomerId>, StoreError> {
    let Some(part) = Phone::search_digits(text) else { return Ok(BTreeSet::new()) };
    Ok(select_phones(db, &(PHONE_LIKE, vec![format!("%{part}%").into()]))?.into_keys().collect())
}

/// Returns the login phone numbers of the given accounts. For a long list, the result covers all
/// accounts.
pub fn phones(
    db: &dyn Database,
    customers: &[CustomerId],
) -> Result<BTreeMap<CustomerId, String>, StoreError> {
    if customers.len() > SINGLE_LOOKUPS_MAX {
        return select_phones(db, &(PHONES, Vec::new()));
    }
    let mut phones = BTreeMap::new();
    for customer in customers {
        phones.extend(select_phones(db, &(PHONE, vec![customer.0.into()]))?);
    }
    Ok(phones)
}

fn select_phones(
    db: &dyn Database,
    query: &SqlStatement,
) -> Result<BTreeMap<CustomerId, String>, StoreError> {
    let all = select_all(db, query, |mut row| Some((CustomerId(row.bytes()?), row.text()?)))?;
    Ok(all.into_iter().filter(|(_, phone)| !phone.starts_with(NONE)).collect())
}

/// Finds a holder by id.
pub fn find(db: &dyn Database, id: &[u8; 16]) -> Result<Option<Holder>, StoreError> {
    select_one(db, &(ONE, vec![(*id).into()]), read)
}

/// Lists the holders in a given state, oldest first.
pub fn in_state(db: &dyn Database, state: State, limit: u64) -> Result<Vec<Holder>, StoreError> {
    select_all(db, &(BY_STATE, vec![state.name().into(), limit.into()]), read)
}

/// Sets a holder's onboarding status and KYC tier.
pub fn set_state_and_tier(
    db: &dyn Database,
    id: &[u8; 16],
    state: State,
    tier: u8,
) -> Result<(), StoreError> {
    let row = vec![state.name().into(), u64::from(tier).into(), (*id).into()];
    db.change(&[(CHANGE, row)]).map(drop)
}

/// Deletes a rejected applicant or a revoked login, freeing its phone number and accounts. Its
/// sweep rules, guardianships and API keys go too, because a later login may reuse the id and would
/// inherit them.
pub fn delete(db: &dyn Database, id: &[u8; 16]) -> Result<(), StoreError> {
    let all = [
        DELETE,
        UNLINK_ACCOUNTS,
        END_WAITING_PERIOD,
        sweep_rules::DELETE,
        guardians::DELETE_LINKS,
        guardians::DELETE_PAYMENTS,
    ];
    integrations::revoke_all(db, &format!("holder:{}", CustomerId(*id)))?;
    // Of the JSON records indexed by this id, delete only the display order of the holder's
    // accounts. The rest belong to the primary account, which has the same id and still exists.
    if_migrated(db.change(&[ACCOUNT_ORDER.forgetting_about(id)]))?;
    db.change(&all.map(|statement| (statement, vec![(*id).into()]))).map(drop)
}

/// Revokes a holder's login. Devices of its accounts cannot log in either until the bank issues a
/// new login.
pub fn revoke_login(db: &dyn Database, id: &[u8; 16]) -> Result<(), StoreError> {
    db.change(&[(BLOCK_LOGIN, vec![(*id).into()])])?;
    delete(db, id)
}

/// Whether the bank has revoked the account's login.
pub fn is_login_revoked(db: &dyn Database, customer: &CustomerId) -> Result<bool, StoreError> {
    Ok(!db.select(&(IS_LOGIN_BLOCKED, vec![customer.0.into()]))?.is_empty())
}

/// Starts a new holder's waiting period, which blocks online payments before `until`.
pub fn start_waiting_period(
    db: &dyn Database,
    id: &[u8; 16],
    until: u64,
) -> Result<(), StoreError> {
    db.change(&[(START_WAITING_PERIOD, vec![(*id).into(), until.into()])]).map(drop)
}

/// Returns the time from which a new holder may pay online, if it is still in the future.
pub fn pays_from(db: &dyn Database, id: &[u8; 16], now: u64) -> Result<Option<u64>, StoreError> {
    select_one(db, &(PAYS_FROM, vec![(*id).into(), now.into()]), |mut row| row.number())
}

/// Ends a new holder's waiting period, allowing online payments immediately.
pub fn end_waiting_period(db: &dyn Database, id: &[u8; 16]) -> Result<(), StoreError> {
    db.change(&[(END_WAITING_PERIOD, vec![(*id).into()])]).map(drop)
}

/// Links an account to a holder, unless it already belongs to another holder.
pub fn link_account(
    db: &dyn Database,
    holder: &[u8; 16],
    customer: &CustomerId,
) -> Result<(), StoreError> {
    let (id, place) = ([*holder, customer.0].concat(), ACCOUNT_ORDER.about(db, holder)?.len() + 1);
    if_migrated(ACCOUNT_ORDER.add(db, &id, Some(*holder), (customer.0, place)).map(drop))?;
    let row: SqlStatement = (LINK_ACCOUNT, vec![customer.0.into(), (*holder).into()]);
    db.change(&[row, (UNBLOCK_LOGIN, vec![customer.0.into()])]).map(drop)
}

/// Builds the statements that assign an account to a holder (or to none) and set whether its
/// devices are blocked from logging in.
pub fn assign_stmts(
    customer: &CustomerId,
    holder: Option<[u8; 16]>,
    is_blocked: bool,
) -> Vec<SqlStatement> {
    let shut = if is_blocked { TABLES[3].insert } else { UNBLOCK_LOGIN };
    let mut all = Vec::from([UNLINK_ACCOUNT, shut].map(|it| (it, vec![customer.0.into()])));
    all.extend(holder.map(|holder| (LINK_ACCOUNT, vec![customer.0.into(), holder.into()])));
    all
}

/// Builds the statements that revoke a login. The caller must remove its credentials and guardian
/// links.
pub fn revoke_login_stmts(id: &[u8; 16]) -> Vec<SqlStatement> {
    [BLOCK_LOGIN, DELETE, UNLINK_ACCOUNTS, END_WAITING_PERIOD, sweep_rules::DELETE]
        .map(|it| (it, vec![(*id).into()]))
        .into()
}

/// Builds the statement that sets a holder's KYC tier.
pub fn set_tier_stmt(id: &[u8; 16], tier: u8) -> SqlStatement {
    (SET_TIER, vec![u64::from(tier).into(), (*id).into()])
}

/// Lists the accounts whose login the bank has revoked.
pub fn revoked_accounts(db: &dyn Database) -> Result<Vec<CustomerId>, StoreError> {
    select_all(db, &(TABLES[3].select_all, Vec::new()), |mut row| row.bytes().map(CustomerId))
}

/// Lists a holder's accounts: the primary account, then the others in the order they were added.
pub fn accounts_of(db: &dyn Database, id: &[u8; 16]) -> Result<Vec<CustomerId>, StoreError> {
    let mut accounts: Vec<_> =
        select_all(db, &(ACCOUNTS, vec![(*id).into()]), |mut row| row.bytes().map(CustomerId))?;
    if accounts.len() > 1 {
        let places: BTreeMap<_, _> = ACCOUNT_ORDER.about(db, id)?.into_iter().collect();
        accounts.sort_by_key(|customer| (customer.0 != *id, places.get(&customer.0)));
    }
    Ok(accounts)
}

/// Returns the holder of an account, if the account belongs to a login.
pub fn holder_of(db: &dyn Database, customer: &CustomerId) -> Result<Option<Holder>, StoreError> {
    match select_one(db, &(HOLDER_OF, vec![customer.0.into()]), |mut row| row.bytes())? {
        Some(id) => find(db, &id),
        None => Ok(None),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::db::sqlite::Sqlite;

    #[test]
    fn phone_number_parses_in_national_and_international_formats() {
        let read = |text, country| Phone::parse_in_country(text, country).map(|it| it.0);
        for text in ["98765 43210", "098765-43210", "91 98765 43210", "+91 (0) 98765 43210"] {
            assert_eq!(read(text, 91).as_deref(), Some("+919876543210"), "{text}");
        }
        assert_eq!(read("91987 65432", 91).as_deref(), Some("+919198765432"));
        assert_eq!(read("0044 20 7946 0000", 91).as_deref(), Some("+442079460000"));
        for (text, country, whole) in [
            ("+91 098765 11111", 91, "+919876511111"),
            ("091 98765 11111", 91, "+919876511111"),
            ("0812 3456 7890", 62, "+6281234567890"),
            ("+62 0813 3456 789", 62, "+628133456789"),
            ("0151 23456789", 49, "+4915123456789"),
            ("04921 1234567", 49, "+4949211234567"),
            ("138 0013 8000", 86, "+8613800138000"),
            ("+254 0712 345678", 91, "+254712345678"),
            ("+220 301 2345", 91, "+2203012345"),
            ("06 1234 5678", 39, "+390612345678"),
            ("+225 07 1234 5678", 91, "+2250712345678"),
        ] {
            assert_eq!(read(text, country).as_deref(), Some(whole), "{text}");
        }
        for text in ["", "12345", "98765 432101", "98765 43210 98765", "ravi"] {
            assert_eq!(read(text, 91), None, "{text}");
        }
    }

    #[test]
    fn holder_is_found_by_phone_number_in_any_format() {
        let dir = tempfile::tempdir().unwrap();
        let db = Sqlite::open(&dir.path().join("register.sqlite")).unwrap();
        let holder = |id: u8, phone: &str| Holder {
            id: [id; 16],
            phone: Phone::parse(phone).unwrap(),
            name: "आशा".to_owned(),
            currency: "INR".to_owned(),
            tier: 1,
            since: 5,
            state: State::Active,
        };
        let asha = holder(1, "+91 98765-43210");
        assert_eq!(add(&db, &asha).unwrap(), Some(asha.clone()));
        assert_eq!(add(&db, &holder(2, "00919876543210")).unwrap(), Some(asha.clone()));
        for text in [
            "+919876543210",
            "98765 43210",
            "098765 43210",
            "0091 (98765) 43210",
            // Copied from an address book, from a web page, and typed with a Hindi keyboard.
            "\u{202a}+91 98765\u{2011}43210\u{202c}",
            "tel:+91-98765-43210",
            "+91 (0)98765 43210",
            "९८७६५ ४३२१०",
        ] {
            assert_eq!(by_phone(&db, text).unwrap(), Some(asha.clone()), "{text}");
        }
        for text in ["", "43210", "+929876543210", "98765 43211", "98765 4321O"] {
            assert_eq!(by_phone(&db, text).unwrap(), None, "{text}");
        }
        // Older releases stored the zero after the country code.
        let ravi =
            Holder { phone: Phone("+9109876511111".to_owned()), ..holder(4, "+91 98765 11111") };
        add(&db, &ravi).unwrap();
        for text in ["+91 098765 11111", "+91 98765 11111"] {
            assert_eq!(by_phone(&db, text).unwrap(), Some(ravi.clone()), "{text}");
        }
        // An ambiguous number matches no holder.
        add(&db, &holder(3, "+44 98765 43210")).unwrap();
        assert_eq!(by_phone(&db, "98765 43210").unwrap(), None);
        assert_eq!(by_phone(&db, "+91 98765 43210").unwrap(), Some(asha));
    }
}
