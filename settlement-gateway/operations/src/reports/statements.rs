//! Account statements as PDF, spreadsheet or machine-readable files. Dates are in the bank's time
//! zone.

pub(super) mod classify;
mod external;
mod payments;

use axum::http::{HeaderValue, header};
use axum::response::{IntoResponse, Response};
use hundi_gateway_payments::accounts::agents::cash_among;
use hundi_gateway_payments::accounts::recovered::RecoveryHistory;
use hundi_gateway_payments::accounts::trial_balance::saturating_i64;
use hundi_gateway_payments::policy::offline_review;
use hundi_gateway_payments::view;
use hundi_gateway_payments::view::names::{self, Counterparty, Reader};
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::period::DateRange;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::external::step_lines;
use hundi_gateway_storage::db::orders::offline;
use hundi_gateway_storage::db::{
    change_requests, holds, mandates, notes, payments as transfers, slips,
};
use hundi_gateway_storage::journal::AccountRow;
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::base::time_zone;
use hundi_gateway_types::dto::sweep_rules::SweepTrigger;
use hundi_journal::account::{Account, CustomerId, Party};
use hundi_journal::debt::first_correction;
use hundi_journal::input::is_part;
use hundi_journal::movements::{Movement, Period};
use hundi_journal::rebuild::is_advance;
use hundi_journal::transaction::Key;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_node_runtime::api::openapi::{DescribeResponse, File, Schemas};
use hundi_statement::{Account as StatementAccount, Day, Format, Kind, Language, Line, Statement};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use utoipa::IntoParams;
use utoipa::openapi::{RefOr, Schema};

/// A generated file for download.
#[derive(Debug)]
pub struct StatementFile {
    pub name: String,
    pub(crate) format: Format,
    pub bytes: Vec<u8>,
}

impl IntoResponse for StatementFile {
    fn into_response(self) -> Response {
        let mut response = self.bytes.into_response();
        let kind = HeaderValue::from_static(self.format.content_type());
        response.headers_mut().insert(header::CONTENT_TYPE, kind);
        // The file name needs no escaping: it was validated as digits, hyphens and an extension.
        if let Ok(name) = HeaderValue::from_str(&format!("attachment; filename=\"{}\"", self.name))
        {
            response.headers_mut().insert(header::CONTENT_DISPOSITION, name);
        }
        response
    }
}

impl DescribeResponse for StatementFile {
    fn content(schemas: &mut Schemas) -> (&'static str, RefOr<Schema>) {
        File::content(schemas)
    }
}

/// Presentation options for a statement.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub struct StatementOptions {
    /// Language tag for a PDF, and for the bank's own memos in JSON, such as `hi` or `hi-IN`.
    /// Unsupported languages fall back to English.
    language: Option<String>,
}

/// Generates a statement file. The name `file` gives the period and format, as in `2026-12.pdf`.
pub async fn write(
    app: &Service,
    accounts: Vec<(CustomerId, AccountRow)>,
    file: &str,
    reader: StatementOptions,
) -> Result<StatementFile, Problem> {
    let (days, format) = file
        .rsplit_once('.')
        .and_then(|(days, ending)| Some((days, Format::of(ending)?)))
        .ok_or_else(|| {
            Problem::input(
                "a statement's file name must end with .pdf, .xlsx, .csv, .xml (camt.053) or .json",
            )
        })?;
    let days = DateRange::parse(days)?;
    let language = reader.language.as_deref().map(Language::of).unwrap_or_default();
    let memos = if matches!(format, Format::Pdf | Format::Json) { language } else { Language::En };
    let statement = Statement { language, ..build_statement(app, accounts, days, memos).await? };
    // Prefix the account ID, so that downloads for different accounts get different names.
    let name = match &*statement.accounts {
        [only] => format!("{}-{file}", &only.account[..8]),
        _ => file.to_owned(),
    };
    let written = app.with_db(move |db| {
        Ok(match format {
            Format::Camt053 => {
                hundi_statement::write_camt053(&statement, &external::lines(db, &statement)?)
            }
            _ => hundi_statement::write(&statement, format),
        })
    });
    let bytes = written.await?.map_err(Problem::conflict)?;
    Ok(StatementFile { name, format, bytes })
}

/// Builds the statement of the given accounts for a period.
pub(crate) async fn build_statement(
    app: &Service,
    accounts: Vec<(CustomerId, AccountRow)>,
    days: DateRange,
    language: Language,
) -> Result<Statement, Problem> {
    let zone = &app.state.config.zone;
    let today = zone.day(app.clock.now());
    if days.from > today {
        return Err(Problem::input(format!(
            "{} is in the future: choose a period that starts by {today}",
            days.from
        )));
    }
    let days = DateRange { to: days.to.min(today), ..days };
    let (from, to) = (
        zone.start_of_day(days.from),
        zone.start_of_day(time_zone::day_after(days.to)).saturating_sub(1),
    );
    let recovered = RecoveryHistory::load(app).await?;
    recovered.check_no_gap(to, zone)?;
    let number = app.number;
    let bank = app.bank.ask(move |bank| bank.network().bank(number).map(|it| it.name.to_string()));
    let bank = bank.await?.unwrap_or_else(|| format!("Bank {number}"));
    let accounts = drop_closed_before(app, accounts, from).await?;
    let mut rendered = Vec::with_capacity(accounts.len());
    for (customer, row) in accounts {
        let currency = row.currency;
        let movements = app.bank.ask(move |it| it.movements(customer, currency)).await?;
        // Read the journal on a worker thread, so that a long statement does not block settlement.
        let period = app.with_journal(move |journal| {
            let period = movements.between(from, to);
            journal.sound().map(|()| period)
        });
        let mut period = period.await?;
        payments::regroup(app, customer, &mut period).await?;
        let names = StatementContext::load(app, customer, &period, language).await?;
        rendered.push(render(app, (customer, &row), &period, &names, &recovered));
    }
    Ok(Statement {
        bank,
        time_zone: zone.name().to_owned(),
        from: days.from.to_string(),
        to: days.to.to_string(),
        made_at: zone.rfc3339(app.clock.now()),
        language,
        accounts: rendered,
    })
}

/// Drops accounts that were closed before `from`, unless that would leave none.
async fn drop_closed_before(
    app: &Service,
    accounts: Vec<(CustomerId, AccountRow)>,
    from: u64,
) -> Result<Vec<(CustomerId, AccountRow)>, Problem> {
    if accounts.len() < 2 {
        return Ok(accounts);
    }
    let chosen = app.with_db(move |db| {
        let mut chosen = Vec::with_capacity(accounts.len());
        for (customer, row) in &accounts {
            if notes::closed(db, customer)?.is_none_or(|at| at >= from) {
                chosen.push((*customer, row.clone()));
            }
        }
        Ok(if chosen.is_empty() { accounts } else { chosen })
    });
    chosen.await
}

fn render(
    app: &Service,
    (customer, row): (CustomerId, &AccountRow),
    period: &Period,
    names: &StatementContext,
    recovered: &RecoveryHistory,
) -> StatementAccount {
    let zone = &app.state.config.zone;
    let line = |(movement, other): (&Movement, &String)| Line {
        date: zone.day(movement.at).to_string(),
        time: zone.time(movement.at),
        kind: names.kind(movement),
        other: other.clone(),
        memo: names.memo(movement),
        slip: names.slip(movement),
        by_bank: matches!(movement.key, Key::Operation(reference) if names.by_bank.contains(&reference)),
        recovered: recovered.lost_since(movement).is_some() && !is_rebuilds_own(movement),
        refund_of: names.returned(movement).unwrap_or_default(),
        payment_id: movement.about.map(|it| it.to_string()).unwrap_or_default(),
        change_minor: saturating_i64(movement.change),
        balance_minor: saturating_i64(movement.balance),
        id: line_id(movement),
    };
    let lines: Vec<Line> = period.movements.iter().zip(&names.others).map(line).collect();
    let mut days: Vec<Day> = Vec::new();
    for line in &lines {
        if days.last().is_none_or(|day| day.date != line.date) {
            days.push(Day { date: line.date.clone(), in_minor: 0, out_minor: 0, balance_minor: 0 });
        }
        if let Some(day) = days.last_mut() {
            day.in_minor += line.change_minor.max(0);
            day.out_minor += (-line.change_minor).max(0);
            day.balance_minor = line.balance_minor;
        }
    }
    StatementAccount {
        account: customer.to_string(),
        name: row.name.clone(),
        currency: row.currency.code(),
        opening_minor: saturating_i64(period.opening),
        closing_minor: saturating_i64(period.closing),
        lines,
        days,
    }
}

impl StatementContext {
    fn kind(&self, movement: &Movement) -> Kind {
        match movement.key {
            _ if movement.is_set_aside => Kind::Correction,
            _ if movement.is_refund => Kind::Refund,
            Key::Operation(reference)
                if is_part(&reference) || self.returned.contains_key(&reference) =>
            {
                Kind::Refund
            }
            Key::Operation(reference)
                if is_advance(&reference) || first_correction(&reference).is_some() =>
            {
                Kind::Correction
            }
            Key::Operation(reference) => match lookup::sweep_kind(&reference) {
                Some(SweepTrigger::Above) => Kind::Sweep,
                Some(SweepTrigger::Below) => Kind::TopUp,
                None => kind(movement),
            },
            _ if kind(movement) == Kind::Payment
                && movement.about.is_some_and(|it| self.cash.contains(&it)) =>
            {
                Kind::Agent
            }
            _ => kind(movement),
        }
    }
}

fn kind(movement: &Movement) -> Kind {
    match (movement.key, movement.other) {
        (Key::Operation(_), Some(Account::Nostro)) => Kind::Counter,
        (Key::Operation(_), Some(Account::Customer(_))) => Kind::Transfer,
        (Key::Refund(_) | Key::Return(_) | Key::Reverse(_), _) => Kind::Refund,
        (Key::Operation(_) | Key::Grant(..) | Key::Release(..), _) => Kind::Correction,
        _ => Kind::Payment,
    }
}

/// Returns a line's ID, which must be unique: accounting software drops lines with duplicate IDs.
pub(crate) fn line_id(movement: &Movement) -> String {
    match (movement.key, movement.entry) {
        _ if movement.is_instalment() => format!("{:.16}-{}", id(&movement.key), movement.event),
        (Key::ClearingPaid(..), Some((_, place @ 1..))) => {
            format!("{}-{}", id(&movement.key), place + 1)
        }
        _ => id(&movement.key),
    }
}

/// Formats the transaction reference shown on statements, by which the bank can look the
/// transaction up.
pub(crate) fn id(key: &Key) -> String {
    match key {
        Key::Operation(reference) => CustomerId(*reference).to_string(),
        Key::Settle(id)
        | Key::Refund(id)
        | Key::Return(id)
        | Key::Provisional(id)
        | Key::Review(id)
        | Key::Reverse(id) => id.to_string(),
        Key::Grant(author, _) | Key::Release(author, ..) | Key::Suspense(author, _) => {
            author.key.to_string()
        }
        Key::Clearing(bank, number) | Key::ClearingPaid(bank, number) => {
            view::cleared::clearing_id(*bank, *number)
        }
    }
}

/// Counterparty names, memos and slip numbers for the lines of a statement.
#[derive(Debug, Default)]
struct StatementContext {
    /// The other party of each line, in order.
    others: Vec<String>,
    memos: BTreeMap<[u8; 16], String>,
    slips: BTreeMap<[u8; 16], String>,
    /// References of transfers made by staff.
    by_bank: BTreeSet<[u8; 16]>,
    /// Maps each refund's reference to that of the original payment.
    returned: BTreeMap<[u8; 16], String>,
    /// The offline payments that are cash at a village agent.
    cash: BTreeSet<Hash>,
    language: Language,
}

impl StatementContext {
    async fn load(
        app: &Service,
        own: CustomerId,
        period: &Period,
        language: Language,
    ) -> Result<Self, Problem> {
        let others = counterparties(app, own, &period.movements).await?;
        let cash =
            cash_among(app, period.movements.iter().filter_map(|it| it.about).collect()).await?;
        let operation = |movement: &Movement| match movement.key {
            Key::Operation(reference) => Some((reference, payer(own, movement))),
            _ => None,
        };
        let operations: Vec<_> = period.movements.iter().filter_map(operation).collect();
        let references: Vec<_> = period.movements.iter().filter_map(reference).collect();
        let is_via_house =
            |it: &&Movement| it.other.as_ref().and_then(customer).is_some_and(|it| is_house(&it));
        let legs: Vec<_> =
            period.movements.iter().filter(is_via_house).filter_map(reference).collect();
        if !legs.is_empty() {
            projection::catch_up(app).await?;
        }
        let zone = app.state.config.zone.clone();
        let named = app.with_db(move |db| {
            let mut context = Self { others, cash, language, ..Self::default() };
            for leg in legs {
                if let Some(step) = step_lines::find(db, &leg)? {
                    context.memos.insert(leg, step_lines::describe(&step, &zone, language));
                    context.returned.extend(step.refund_of().map(|it| (leg, it)));
                }
            }
            for (reference, payer) in operations {
                if is_part(&reference) {
                    let returned = match transfers::refunded_transfer(db, &reference)? {
                        Some(transfer) => Some(PaymentId(transfer).to_string()),
                        None => offline::REFUNDS
                            .get(db, &reference)?
                            .map(|it| Hash(it.entry).to_string()),
                    };
                    context.returned.extend(returned.map(|returned| (reference, returned)));
                }
                let memo = match &payer {
                    Some(payer) => transfers::memo_of(db, &reference, payer)?,
                    None => transfers::memo(db, &reference)?,
                };
                if payer.is_some() && change_requests::exists(db, &reference)? {
                    context.by_bank.insert(reference);
                }
                let slip = slips::number(db, &reference)?;
                context.memos.extend(memo.map(|memo| (reference, memo)));
                context.slips.extend(slip.map(|slip| (reference, slip)));
            }
            for (reference, via) in mandates::via(db, &references)? {
                let memo = context.memos.entry(reference).or_default();
                let separator = if memo.is_empty() { "" } else { " · " };
                *memo = format!("via {}{separator}{memo}", via.delegate_name);
            }
            Ok(context)
        });
        named.await
    }

    /// Returns the original payment's reference if the movement is a refund.
    fn returned(&self, movement: &Movement) -> Option<String> {
        let Key::Operation(reference) = movement.key else {
            return movement
                .about
                .filter(|_| self.kind(movement) == Kind::Refund)
                .map(|it| it.to_string());
        };
        let from_escrow = || holds::refunded_share(&customer(&movement.other?)?, &reference);
        self.returned
            .get(&reference)
            .cloned()
            .or_else(|| Some(PaymentId(from_escrow()?).to_string()))
    }

    /// Returns a cash movement's paper slip number, or an empty string.
    fn slip(&self, movement: &Movement) -> String {
        let Key::Operation(reference) = movement.key else { return String::new() };
        self.slips.get(&reference).cloned().unwrap_or_default()
    }

    /// Returns the memo of an online payment or staff operation. Memos of offline payments are
    /// encrypted and unavailable here. If a delegate made the payment, online or offline, the memo
    /// starts with their name.
    fn memo(&self, movement: &Movement) -> String {
        let is_payout = movement.about.is_some() && matches!(movement.key, Key::Operation(_));
        if movement.is_set_aside || is_payout {
            return debt_memo(movement, self.language).to_owned();
        }
        if is_rebuilds_own(movement) {
            return rebuild_memo(movement, self.language).to_owned();
        }
        reference(movement).and_then(|it| self.memos.get(&it)).cloned().unwrap_or_default()
    }
}

/// Whether a rebuild made up this line, which therefore repeats no lost one.
fn is_rebuilds_own(movement: &Movement) -> bool {
    matches!(movement.key, Key::Operation(reference) if is_advance(&reference))
}

/// Explains a line that a rebuild made up, mostly because it replays debits before their credits.
fn rebuild_memo(movement: &Movement, language: Language) -> &'static str {
    let [english, hindi] = match (movement.other, movement.change < 0) {
        (Some(Account::Nostro), false) => [
            "Temporary credit while the bank restored its records",
            "बैंक के रिकॉर्ड बहाल करते समय अस्थायी जमा",
        ],
        (Some(Account::Nostro), true) => {
            ["Temporary credit taken back", "अस्थायी जमा वापस लिया गया"]
        }
        _ => ["Moved when the bank restored its records", "बैंक के रिकॉर्ड बहाल करते समय भेजा गया"],
    };
    match language {
        Language::En => english,
        Language::Hi => hindi,
    }
}

/// Explains a line that sets money aside for a sale, or moves it to or from the bank for one.
fn debt_memo(movement: &Movement, language: Language) -> &'static str {
    let is_refused = matches!(movement.key, Key::Return(_));
    let [english, hindi] = match (movement.is_set_aside, movement.change < 0) {
        (true, true) if is_refused => {
            ["Set aside to return a refused sale", "अस्वीकार की गई बिक्री लौटाने के लिए अलग रखा गया"]
        }
        (true, true) => ["Set aside for an unpaid sale", "बकाया बिक्री के लिए अलग रखा गया"],
        (true, false) => ["No longer set aside", "अलग रखी राशि वापस"],
        (false, true) => ["To the bank, for an unpaid sale", "बकाया बिक्री के लिए बैंक को"],
        (false, false) => ["From the bank, for an unpaid sale", "बकाया बिक्री के लिए बैंक से"],
    };
    match language {
        Language::En => english,
        Language::Hi => hindi,
    }
}

/// Names the other party of each line, as the account's holder may see it.
async fn counterparties(
    app: &Service,
    own: CustomerId,
    movements: &[Movement],
) -> Result<Vec<String>, Problem> {
    let (past, movements) = (app.bank.ask(|bank| bank.past().clone()).await?, movements.to_vec());
    let (network, bank) = (app.network, app.number);
    let found = app.with_journal(move |journal| {
        let party = |movement: &Movement| {
            let entry = || past.entry(&network, &movement.key.entry()?);
            let other = movement.other?;
            Some(match (movement.key, other) {
                // Cash has no counterparty; the line's kind already identifies it.
                (Key::Operation(_), Account::Nostro) => return None,
                (_, Account::DueTo(bank) | Account::DueFrom(bank)) => names::Party::Bank(bank),
                (Key::Operation(reference), _) if customer(&other).is_some() => {
                    names::Party::Account { other: customer(&other)?, reference }
                }
                _ => match (entry(), device(&other)) {
                    (Some(entry), _) => names::Party::of_entry(&entry),
                    (None, Some(device)) => names::Party::Device(device),
                    (None, None) => names::Party::Bank(bank),
                },
            })
        };
        let parties = Vec::from_iter(movements.iter().map(party));
        journal.sound().map(|()| parties)
    });
    let parties = found.await?;
    let known = parties.iter().flatten().copied().collect();
    let mut others = names::resolve(app, (own, Reader::Customer), known).await?.into_iter();
    let name = |party: Option<_>| match party.and_then(|_| others.next()) {
        Some(Counterparty { name: Some(name), .. }) => name,
        // A wallet shows the same for a device without a name.
        Some(Counterparty { device: Some(device), .. }) => format!("{:.10}…", device.to_string()),
        Some(_) => app.state.bank_name.clone(),
        None => String::new(),
    };
    Ok(parties.into_iter().map(name).collect())
}

/// Returns the reference by which to look up a payment's memo, and the delegate who made it for the
/// account owner.
fn reference(movement: &Movement) -> Option<[u8; 16]> {
    match movement.key {
        Key::Operation(reference) => Some(reference),
        Key::Settle(entry) => Some(offline_review::reference(&entry)),
        _ => None,
    }
}

/// Returns the payer of a transfer between customers. For a refund, returns the payer of the
/// original payment.
fn payer(own: CustomerId, movement: &Movement) -> Option<CustomerId> {
    let Some(Account::Customer(other)) = movement.other else { return None };
    let Key::Operation(reference) = movement.key else { return None };
    Some(if (movement.change < 0) == is_part(&reference) { other } else { own })
}

fn customer(account: &Account) -> Option<CustomerId> {
    match account {
        Account::Customer(customer) | Account::PendingIn(Party::Customer(customer)) => {
            Some(*customer)
        }
        _ => None,
    }
}

fn device(account: &Account) -> Option<AuthorId> {
    match account {
        Account::Reserve(author, _)
        | Account::Suspense(author)
        | Account::PendingIn(Party::Author(author)) => Some(*author),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn period_parses_year_month_day_or_date_range() {
        let parsed = |text| {
            DateRange::parse(text).ok().map(|days| (days.from.to_string(), days.to.to_string()))
        };
        for (text, from, to) in [
            ("2026", "2026-01-01", "2026-12-31"),
            ("2028-02", "2028-02-01", "2028-02-29"),
            ("2026-12-21", "2026-12-21", "2026-12-21"),
            ("2026-12-01_2026-12-15", "2026-12-01", "2026-12-15"),
        ] {
            assert_eq!(parsed(text), Some((from.to_owned(), to.to_owned())), "{text}");
        }
        for text in
            ["", "12", "2026-13", "2026-12-32", "2026-12-15_2026-12-01", "all", "2026-1-1-1"]
        {
            assert_eq!(parsed(text), None, "{text}");
        }
    }
}
