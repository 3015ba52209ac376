//! Journal report: all money movements in a period, for browsing and export. It is computed from
//! the books on every request, so it always agrees with them, and its cost grows with the number of
//! events in the period.

mod external;
pub(crate) mod files;
mod row;

use crate::dto::journal::{Journal, Kind, Line, Party, Total};
use hundi_gateway_payments::accounts::device_owners::DeviceOwners;
use hundi_gateway_payments::accounts::recovered::RecoveryHistory;
use hundi_gateway_service::command::{Call, Command, file, find};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::numeric_cursor;
use hundi_gateway_service::period::DateRange;
use hundi_gateway_service::safety::recovery_records::Fact;
use hundi_gateway_service::{Service, account_ref};
use hundi_gateway_storage::db::{Database, change_requests, holds, payments, slips, tills};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::EscrowId;
use hundi_journal::input::is_part;
use hundi_service::money::parse_currency;
use row::{Row, RowContext, Side};
use serde::Deserialize;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use utoipa::IntoParams;

pub fn commands() -> Vec<Command> {
    vec![
        find("/v1/journal", "List journal transactions", list).scopes(&[Read]),
        file(
            "/v1/journal/{file}",
            "Export the journal as `2026-12.csv` or `.xlsx`",
            files::journal,
        )
        .scopes(&[Read])
        .requires_role(Reviewer),
        file(
            "/v1/postings/{file}",
            "Export postings for accounting software as `2026-12.csv`",
            files::postings,
        )
        .scopes(&[Read])
        .requires_role(Reviewer),
    ]
}

/// Default and maximum page size, in lines.
const LINES_DEFAULT: usize = 100;
const LINES_MAX: usize = 1_000;
/// Maximum assumed delay between a staff action's audit log record and its journal event, in
/// seconds. The audit log is read this far beyond both ends of the report period.
const CLOCK_SKEW_SECONDS: u64 = 86_400;

/// Filter and pagination parameters for the journal report.
#[derive(Default, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub(crate) struct JournalFilter {
    /// Period: `2026`, `2026-12`, `2026-12-21` or `2026-12-01_2026-12-15`. Defaults to today.
    /// Exports take the period from the file name.
    days: Option<String>,
    /// Filter by hour of the day, from 0 to 23.
    hour: Option<u8>,
    /// Filter by transaction kind. If omitted, transactions of kind `limit` (funds reserved or
    /// released for offline spending) appear only in the postings export.
    kind: Option<Kind>,
    /// Filter by staff login. Use `-` for the operator's commands on the gateway host.
    by: Option<String>,
    /// Filter by customer account.
    account: Option<String>,
    /// Filter by currency.
    currency: Option<String>,
    /// Minimum amount, in minor units.
    min_minor: Option<u64>,
    /// Maximum amount, in minor units.
    max_minor: Option<u64>,
    /// Pagination cursor: `next` from the previous page. Ignored by exports.
    #[serde(default, deserialize_with = "numeric_cursor")]
    after: Option<u64>,
    /// Maximum number of lines to return. Defaults to 100.
    limit: Option<usize>,
}

/// Folds the matching rows into the accumulator `made`, oldest first, until `visit` returns false.
async fn fold_rows<T: Send + 'static>(
    app: &Service,
    (days, filter): (DateRange, JournalFilter),
    mut made: T,
    visit: impl Fn(&mut T, Row) -> bool + Send + 'static,
) -> Result<T, Problem> {
    let zone = app.state.config.zone.clone();
    let time = days.to_timestamps(&zone);
    let account = match &filter.account {
        Some(it) => Some(account_ref::resolve(app, it).await?),
        None => None,
    };
    let currency =
        filter.currency.map(|it| parse_currency(&it)).transpose().map_err(Problem::input)?;
    let sums = filter.min_minor.unwrap_or(0)..=filter.max_minor.unwrap_or(u64::MAX);
    let is_wanted = move |row: &Row| {
        filter.kind.is_none_or(|kind| kind == row.kind)
            && filter.hour.is_none_or(|hour| hour == zone.hour(row.at))
            && filter
                .by
                .as_ref()
                .is_none_or(|by| row.change_request.as_ref().is_some_and(|(_, who)| who == by))
            && account.is_none_or(|it| row.concerns(it))
            && currency.is_none_or(|it| it == row.currency)
            && sums.contains(&row.minor())
    };
    let (since, until) = (
        time.start.saturating_sub(CLOCK_SKEW_SECONDS),
        time.end.saturating_add(CLOCK_SKEW_SECONDS),
    );
    let lookup = app.with_db(move |db| {
        let requests =
            change_requests::in_period(db, since, until)?.into_iter().map(|it| (it.id, it.who));
        Ok((requests.collect(), tills::corrections(db)?))
    });
    let (requests, corrections) = lookup.await?;
    let (events, recovered) =
        (app.bank.ask(|bank| bank.events()).await?, RecoveryHistory::load(app).await?);
    let context = RowContext {
        owners: DeviceOwners::load(app).await?,
        requesters: requests,
        corrections,
        recovered,
    };
    let tills = app.with_db(tills::all_closed).await?;
    let mut differences: Vec<Row> = tills
        .iter()
        .flat_map(|it| Row::from_till(it, &context.requesters))
        .filter(|it| time.contains(&it.at))
        .collect();
    differences.sort_by_key(|it| it.at);
    differences.reverse();
    app.with_journal(move |journal| {
        let mut offer = |row: Row| !is_wanted(&row) || visit(&mut made, row);
        journal.read(journal.first_since(time.start, events)?, &mut |event| {
            if event.at >= time.end || event.number > events {
                return false;
            }
            let earlier = std::iter::from_fn(|| differences.pop_if(|it| it.at < event.at));
            let booking = Fact::booking(&event).map(Arc::new);
            let posted =
                event.transactions.iter().map(|it| context.row(&event, it, booking.clone()));
            earlier.chain(posted).all(&mut offer)
        })?;
        _ = differences.into_iter().rev().all(offer);
        Ok(made)
    })
    .await
}

/// One page of rows before the cursor, with totals over all matching rows.
#[derive(Default)]
struct JournalPage {
    rows: VecDeque<(u64, Row)>,
    count: u64,
    totals: BTreeMap<(String, Kind), (u64, i64)>,
}

async fn list(Call { app, .. }: Call, filter: JournalFilter) -> Result<Journal, Problem> {
    let today = app.state.config.zone.day(app.clock.now());
    let days = filter
        .days
        .as_deref()
        .map(DateRange::parse)
        .transpose()?
        .unwrap_or(DateRange { from: today, to: today });
    let (before, limit, kind) =
        (filter.after.unwrap_or(u64::MAX), filter.limit.unwrap_or(LINES_DEFAULT), filter.kind);
    if !(1..=LINES_MAX).contains(&limit) {
        return Err(Problem::input(format!(
            "`limit` must be 1 to {LINES_MAX} lines: use `after` to get more, or export a file"
        )));
    }
    let part = fold_rows(&app, (days, filter), JournalPage::default(), move |part, row| {
        if row.is_visible(kind) {
            let (count, sum) = part.totals.entry((row.currency.code(), row.kind)).or_default();
            (*count, *sum) = (*count + 1, sum.saturating_add(row.signed()));
            if part.count < before {
                part.rows.push_back((part.count, row));
                part.rows.drain(..part.rows.len().saturating_sub(limit));
            }
            part.count += 1;
        }
        true
    });
    let JournalPage { rows, totals, .. } = part.await?;
    let next = rows.front().map(|(place, _)| *place).filter(|place| *place > 0);
    let total = |((currency, kind), (count, sum_minor))| Total { kind, currency, count, sum_minor };
    let lines = app.with_db(move |register| {
        let mut renderer = LineRenderer { db: register, names: BTreeMap::new() };
        rows.iter().rev().map(|(_, row)| renderer.line(row)).collect()
    });
    Ok(Journal { lines: lines.await?, totals: totals.into_iter().map(total).collect(), next })
}

/// Turns rows into report lines, adding names, memos and slip numbers from the customer database.
struct LineRenderer<'r> {
    db: &'r dyn Database,
    names: BTreeMap<CustomerId, Option<String>>,
}

impl LineRenderer<'_> {
    fn name(&mut self, customer: CustomerId) -> Result<Option<String>, StoreError> {
        if let Some(name) = self.names.get(&customer) {
            return Ok(name.clone());
        }
        let name = holds::counterparty_name(self.db, &customer, &customer)?;
        Ok(self.names.entry(customer).or_insert(name).clone())
    }

    /// Describes one party to a transaction. An escrow account shows its payee's name when it is
    /// being funded, and its payers' names otherwise.
    fn party(&mut self, side: &Side, is_funding: bool) -> Result<Party, StoreError> {
        let customer = side.customer();
        let name = match (customer, side.owner.as_ref().and_then(EscrowId::of)) {
            (None, Some(escrow)) if !is_funding => {
                let payee =
                    holds::find(self.db, &escrow)?.map_or(escrow.account(), |it| CustomerId(it.to));
                holds::counterparty_name(self.db, &escrow.account(), &payee)?
            }
            _ => customer.or(side.owner).map(|it| self.name(it)).transpose()?.flatten(),
        };
        Ok(Party {
            book: side.book.to_owned(),
            account: customer.map(|it| it.to_string()),
            number: customer.map(|it| AccountNumber::from_account(&it).to_string()),
            name,
        })
    }

    fn line(&mut self, row: &Row) -> Result<Line, StoreError> {
        let (db, [from, to]) = (self.db, row.ends());
        let (mut slip, mut note) = (None, None);
        // A booking has no memo, unless it is a payee's refund.
        if let Some(reference) =
            row.reference.as_ref().filter(|it| row.booking.is_none() || is_part(it))
        {
            note = match (from.owner, to.owner) {
                (Some(from), Some(to)) => {
                    payments::memo_of(db, reference, if is_part(reference) { &to } else { &from })?
                }
                _ => payments::memo(db, reference)?,
            };
            if let Some(escrow) = from.payer.and(from.owner).as_ref().and_then(EscrowId::of) {
                note = note.or(holds::find(db, &escrow)?
                    .and_then(|it| it.sheet)
                    .map(|sheet| format!("Voucher {sheet}")));
            }
            if row.kind != Kind::Online {
                slip = slips::number(db, reference)?;
            }
        } else if let Some((request, _)) = &row.change_request {
            note = change_requests::find(db, request)?.map(|request| request.reason);
        }
        Ok(Line {
            at: row.at,
            kind: row.kind,
            id: row.id.clone(),
            currency: row.currency.code(),
            amount_minor: row.minor(),
            from: self.party(from, false)?,
            to: self.party(to, row.kind != Kind::Refund)?,
            by: row.change_request.as_ref().map(|(_, who)| who.clone()),
            deed: row.change_request.as_ref().map(|(request, _)| CustomerId(*request).to_string()),
            slip,
            note,
            recovered: row.recovered,
            external: self.external(row)?,
        })
    }
}
