//! Combined statements (views): several accounts read as one, such as a family's or a business's,
//! with each line classified and labelled.
//!
//! Views are computed from the journal on each request. Nothing derived from them is stored, except
//! the reader's labels.

mod business;
mod export;
mod gstr1;
mod labels;
mod lines;
mod sources;
mod summary;

use super::consents;
use super::statements::build_statement;
use super::statements::classify::{self, Class, Flow};
use hundi_gateway_payments::accounts::trial_balance::saturating_i64;
use hundi_gateway_service::Service;
use hundi_gateway_service::command::{change, find, read};
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::period::DateRange;
use hundi_gateway_storage::db::statement_labels::{LineLabel, TaxTreatment};
use hundi_gateway_storage::db::{Database, change_requests, mandates, payments};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::merchant_category::Group;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_journal::account::CustomerId;
use hundi_journal::movements::Period;
use hundi_statement::Statement;
use jiff::ToSpan;
use jiff::civil::Date;
use labels::Labels;
use serde::Deserialize;
use sources::Source;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use utoipa::IntoParams;

const MONTHS_MAX: i32 = 12;
const MONTHS_DEFAULT: i32 = 6;

pub fn commands() -> Vec<Command> {
    vec![
        find(
            "/v1/statements/{view}",
            "Get the totals of a view: combined, family, business or an account",
            summary::show,
        )
        .scopes(&[Read]),
        find("/v1/statements/{view}/lines", "List a view's lines", lines::list).scopes(&[Read]),
        find("/v1/statements/{view}/export", "Export a view as CSV, XLSX or PDF", export::download)
            .scopes(&[Read]),
        change(
            Authenticated,
            "/v1/statements/{view}/labels",
            "Tag a line, or all payments with its counterparty",
            labels::set,
        ),
        read("/v1/business", "Get your business accounts and GST details", business::show)
            .scopes(&[Read]),
        change(
            Authenticated,
            "/v1/business",
            "Set your business accounts and GST details",
            business::set,
        ),
        find("/v1/business/gstr1", "Export consumer sales as GSTR-1 JSON", gstr1::download)
            .scopes(&[Read]),
    ]
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct PeriodQuery {
    /// Up to a year in the bank's time zone: `2026`, `2026-12` or `2026-10-01_2026-12-31`. Defaults
    /// to the last six months.
    period: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ViewKind {
    Combined,
    Family,
    Business,
    Account,
}

impl ViewKind {
    fn of(name: &str) -> Self {
        match name {
            "combined" => Self::Combined,
            "family" => Self::Family,
            "business" => Self::Business,
            _ => Self::Account,
        }
    }
}

struct View {
    kind: ViewKind,
    /// The period, ending today at the latest.
    days: DateRange,
    /// The bank's name, time zone and period, without accounts.
    header: Statement,
    accounts: Vec<AccountLines>,
}

/// One account's part of a combined statement. `rows` has one item for each of `period.movements`.
struct AccountLines {
    source: Source,
    period: Period,
    rows: Vec<Row>,
}

struct Row {
    day: Date,
    change_minor: i64,
    class: Class,
    /// The payee's merchant category, for spending.
    category: Option<&'static str>,
    label: LineLabel,
    /// Whether the label is the default saved for this counterparty, rather than set on this
    /// payment.
    is_remembered: bool,
}

impl View {
    async fn load(
        app: &Service,
        me: &Customer,
        name: &str,
        period: Option<&str>,
    ) -> Result<Self, Problem> {
        let (kind, today) = (ViewKind::of(name), app.state.config.zone.day(app.clock.now()));
        let days = parse_period(period, today)?;
        // Allow only whole months: shorter periods would reveal individual payments of a family
        // member who shares only totals.
        if kind == ViewKind::Family && !is_whole_months(days) {
            return Err(bad_period(
                "the family view covers whole months: use a period such as 2026-12",
            ));
        }
        let days = DateRange { to: days.to.min(today), ..days };
        let header = build_statement(app, Vec::new(), days, hundi_statement::Language::En).await?;
        let mut sources = sources::resolve(app, me, name).await?;
        sources.retain(|it| it.since <= days.to);
        let members: BTreeMap<_, _> = sources.iter().map(|it| (it.account, it.since)).collect();
        let mut accounts = Vec::new();
        for source in sources {
            let shared = DateRange { from: days.from.max(source.since), ..days };
            let (period, classes) =
                classify::read(app, (source.account, &source.row), shared).await?;
            let rows = period.movements.iter().zip(classes).map(|(movement, mut class)| {
                let day = app.state.config.zone.day(movement.at);
                let is_member = |it| {
                    source.siblings.contains(&it)
                        || members.get(&it).is_some_and(|since| *since <= day)
                };
                if class.party.is_some_and(is_member) {
                    class.flow = Flow::Internal;
                }
                Row {
                    day,
                    change_minor: saturating_i64(movement.change),
                    class,
                    category: None,
                    label: LineLabel::default(),
                    is_remembered: false,
                }
            });
            let mut lines = AccountLines { rows: rows.collect(), source, period };
            accounts.push(app.with_db(move |db| lines.annotate(db, kind).map(|()| lines)).await?);
        }
        Ok(Self { kind, days, header, accounts })
    }

    /// Returns the accounts whose lines the reader may see.
    fn detailed(&self) -> impl Iterator<Item = &AccountLines> {
        self.accounts.iter().filter(|it| it.source.shows_lines)
    }

    /// Returns the response, or fails if a statement-sharing consent was withdrawn while it was
    /// being built.
    async fn release<T>(&self, app: &Service, response: T) -> Result<T, Problem> {
        let used = self.accounts.iter().filter_map(|it| it.source.consent).collect();
        consents::confirm_use(app, used).await.map(|()| response)
    }
}

impl AccountLines {
    /// Adds labels and categories. In the business view, takes personal payments out of the totals.
    fn annotate(&mut self, db: &dyn Database, kind: ViewKind) -> Result<(), StoreError> {
        let labels = Labels::load(db, &self.source)?;
        let mut categories = BTreeMap::new();
        for row in &mut self.rows {
            (row.label, row.is_remembered) = labels.find(&row.class);
            if let (Flow::Spending, Some(payee)) = (row.class.flow, row.class.party) {
                row.category = match categories.entry(payee) {
                    Entry::Occupied(known) => *known.get(),
                    Entry::Vacant(new) => *new.insert(
                        mandates::category(db, &payee)?.and_then(Group::of).map(Group::name),
                    ),
                };
            }
            if kind == ViewKind::Business && row.is_personal(db, self.source.account)? {
                row.class.flow = Flow::Other;
            }
        }
        Ok(())
    }
}

impl Row {
    /// Whether a line is personal rather than business. Unless labelled otherwise, reimbursements,
    /// settlements of a group's shared expenses and credits by bank staff are personal.
    fn is_personal(&self, db: &dyn Database, own: CustomerId) -> Result<bool, StoreError> {
        let payer = match (self.class.flow, self.label.treatment) {
            (Flow::Income | Flow::Spending, Some(treatment)) => {
                return Ok(treatment == TaxTreatment::Personal);
            }
            (Flow::Income, None) if self.class.is_reimbursement => return Ok(true),
            (Flow::Income, None) => self.class.party,
            (Flow::Spending, None) => Some(own),
            _ => return Ok(false),
        };
        let Ok(CustomerId(reference)) = self.class.payment.parse() else { return Ok(false) };
        let memo = payer.map_or(Ok(None), |it| payments::memo_of(db, &reference, &it))?;
        Ok(memo.as_deref().is_some_and(is_settle_up)
            || self.class.flow == Flow::Income && change_requests::exists(db, &reference)?)
    }
}

/// Whether this is the memo that wallets put on a payment settling a group's shared expenses. An
/// offline payment's memo is encrypted, so wallets label its statement line instead.
fn is_settle_up(memo: &str) -> bool {
    memo.strip_prefix("Settle-up ").is_some_and(|id| id.split('-').map(str::len).eq([6, 6, 8]))
}

fn parse_period(text: Option<&str>, today: Date) -> Result<DateRange, Problem> {
    let Some(text) = text else {
        let from = today.first_of_month().saturating_sub((MONTHS_DEFAULT - 1).months());
        return Ok(DateRange { from, to: today.last_of_month() });
    };
    let days = DateRange::parse(text).map_err(|it| it.with_code(ErrorCode::BadPeriod))?;
    if days.from > today
        || days.from.year() < 1970
        || days.to >= days.from.saturating_add(MONTHS_MAX.months())
    {
        return Err(bad_period(format!(
            "choose a period of at most {MONTHS_MAX} months that starts between 1970 and {today}"
        )));
    }
    Ok(days)
}

fn is_whole_months(days: DateRange) -> bool {
    days.from.day() == 1 && days.to == days.to.last_of_month()
}

fn bad_period(detail: impl ToString) -> Problem {
    Problem::input(detail).with_code(ErrorCode::BadPeriod)
}
