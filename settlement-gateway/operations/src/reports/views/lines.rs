//! Lists the lines of a combined statement, filtered and paginated, newest first.

use super::{Flow, View, classify};
use hundi_gateway_service::account_ref;
use hundi_gateway_service::current_customer::Call;
use hundi_gateway_service::error::Problem;
use hundi_gateway_storage::db::statement_labels::LineLabel;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_journal::account::CustomerId;
use hundi_journal::movements::Period;
use hundi_statement::Line;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use utoipa::{IntoParams, ToSchema};

const PAGE_DEFAULT: usize = 50;
const PAGE_MAX: usize = 500;

/// Pagination cursor for a statement line: its journal event, account, and index within the
/// account's period. New payments do not shift it.
type Position = (u64, CustomerId, usize);

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub(super) struct LinesQuery {
    /// The period, as for the view's totals.
    period: Option<String>,
    currency: Option<String>,
    account: Option<String>,
    category: Option<String>,
    tag: Option<String>,
    /// Pagination cursor: `next` from the previous page.
    // Wallets and generated clients of 0.2.0 send `before`.
    #[serde(alias = "before")]
    after: Option<String>,
    /// Page size, up to 500. Defaults to 50.
    limit: Option<usize>,
}

#[derive(Serialize, ToSchema)]
pub(super) struct ViewLines {
    lines: Vec<ViewLine>,
    next: Option<String>,
}

#[derive(Serialize, ToSchema)]
struct ViewLine {
    account: String,
    currency: String,
    /// The line as in the account's JSON statement.
    #[schema(value_type = Object)]
    line: Line,
    flow: Flow,
    category: Option<String>,
    label: LineLabel,
    /// Whether the label applies to all payments with this counterparty. Null if there is no single
    /// counterparty at this bank.
    remembered: Option<bool>,
}

pub(super) async fn list(
    Call { app, by: me, at, .. }: Call,
    query: LinesQuery,
) -> Result<ViewLines, Problem> {
    let bad_page = || {
        Problem::input(format!(
            "use a `limit` of 1 to {PAGE_MAX}, and the previous page's `next` as `after`"
        ))
        .with_code(ErrorCode::BadPage)
    };
    let limit = Some(query.limit.unwrap_or(PAGE_DEFAULT))
        .filter(|it| (1..=PAGE_MAX).contains(it))
        .ok_or_else(bad_page)?;
    let before =
        query.after.as_deref().map(|it| parse_cursor(it).ok_or_else(bad_page)).transpose()?;
    let view = View::load(&app, &me, &at, query.period.as_deref()).await?;
    let matching = matching(&view, &query);
    let mut rest = matching.into_iter().rev().filter(|it| before.is_none_or(|before| *it < before));
    let page: BTreeSet<Position> = rest.by_ref().take(limit).collect();
    let next = rest
        .next()
        .and(page.first())
        .map(|(event, account, index)| format!("{event}-{account}-{index}"));
    let mut described = BTreeMap::new();
    for lines in &view.accounts {
        let source = &lines.source;
        let positions: Vec<_> = page.iter().filter(|it| it.1 == source.account).collect();
        let movements = positions.iter().map(|it| lines.period.movements[it.2].clone()).collect();
        let statement = classify::describe(
            &app,
            (source.account, &source.row),
            &Period { movements, ..Period::default() },
        )
        .await?;
        for (position, line) in positions.into_iter().zip(statement.lines) {
            let row = &lines.rows[position.2];
            let line = ViewLine {
                account: statement.account.clone(),
                currency: statement.currency.clone(),
                line,
                flow: row.class.flow,
                category: row.category_name().map(str::to_owned),
                label: row.label.clone(),
                remembered: row.class.party.map(|_| row.is_remembered),
            };
            described.insert(*position, line);
        }
    }
    view.release(&app, ViewLines { lines: described.into_values().rev().collect(), next }).await
}

fn matching(view: &View, query: &LinesQuery) -> BTreeSet<Position> {
    let allows =
        |filter: &Option<String>, value: &str| filter.as_ref().is_none_or(|it| it == value);
    let tag = query.tag.as_deref().map(super::labels::normalise_tag);
    let mut positions = BTreeSet::new();
    for lines in view.detailed() {
        let source = &lines.source;
        if !allows(&query.currency, &source.row.currency.code())
            || query.account.as_ref().is_some_and(|it| !account_ref::names(it, source.account))
        {
            continue;
        }
        for (index, (row, movement)) in lines.rows.iter().zip(&lines.period.movements).enumerate() {
            if allows(&query.category, row.category_name().unwrap_or_default())
                && tag.as_ref().is_none_or(|it| row.label.tags.contains(it))
            {
                positions.insert((movement.event, source.account, index));
            }
        }
    }
    positions
}

fn parse_cursor(text: &str) -> Option<Position> {
    let mut parts = text.splitn(3, '-');
    Some((parts.next()?.parse().ok()?, parts.next()?.parse().ok()?, parts.next()?.parse().ok()?))
}
