//! Totals of a combined statement by currency, month, account, category and tag. Different
//! currencies are never added together.

use super::{Flow, PeriodQuery, Row, View};
use hundi_gateway_payments::accounts::trial_balance::saturating_i64;
use hundi_gateway_service::current_customer::Call;
use hundi_gateway_service::error::Problem;
use jiff::ToSpan;
use serde::Serialize;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use utoipa::ToSchema;

/// Maximum number of tags with a total. The largest are kept.
const GROUPS_MAX: usize = 100;
/// The category of spending whose payee has no merchant category.
const UNCATEGORISED: &str = "other";

#[derive(Serialize, ToSchema)]
pub(super) struct ViewSummary {
    from: String,
    to: String,
    time_zone: String,
    pub(super) currencies: Vec<CurrencySummary>,
}

#[derive(Serialize, ToSchema)]
pub(super) struct CurrencySummary {
    pub(super) currency: String,
    pub(super) totals: FlowTotals,
    /// Every month of the period, oldest first.
    pub(super) months: Vec<GroupTotals>,
    pub(super) accounts: Vec<AccountTotals>,
    /// Spending by the payee's merchant category, largest first.
    pub(super) categories: Vec<GroupTotals>,
    /// The 100 largest tags. A line with several tags counts in each.
    pub(super) tags: Vec<GroupTotals>,
}

/// The balance changes by income, minus spending, plus the other four, which are signed.
#[derive(Clone, Copy, Default, Serialize, ToSchema)]
pub(super) struct FlowTotals {
    /// Net of refunds given.
    pub(super) income_minor: i64,
    /// Net of refunds received.
    pub(super) spending_minor: i64,
    pub(super) internal_minor: i64,
    pub(super) cash_minor: i64,
    pub(super) held_minor: i64,
    pub(super) other_minor: i64,
}

#[derive(Serialize, ToSchema)]
pub(super) struct GroupTotals {
    pub(super) name: String,
    pub(super) totals: FlowTotals,
}

#[derive(Serialize, ToSchema)]
pub(super) struct AccountTotals {
    account: String,
    pub(super) name: String,
    /// Both balances are null if the owner shares only totals.
    opening_minor: Option<i64>,
    closing_minor: Option<i64>,
    pub(super) totals: FlowTotals,
}

pub(super) async fn show(
    Call { app, by: me, at, .. }: Call,
    query: PeriodQuery,
) -> Result<ViewSummary, Problem> {
    let view = View::load(&app, &me, &at, query.period.as_deref()).await?;
    view.release(&app, summarise(&view)).await
}

pub(super) fn summarise(view: &View) -> ViewSummary {
    let codes: BTreeSet<String> =
        view.accounts.iter().map(|it| it.source.row.currency.code()).collect();
    ViewSummary {
        from: view.header.from.clone(),
        to: view.header.to.clone(),
        time_zone: view.header.time_zone.clone(),
        currencies: codes.into_iter().map(|code| in_currency(view, code)).collect(),
    }
}

fn in_currency(view: &View, currency: String) -> CurrencySummary {
    let months =
        view.days.from.first_of_month().series(1.month()).take_while(|it| *it <= view.days.to);
    let mut months: BTreeMap<_, _> = months.map(|it| (it, FlowTotals::default())).collect();
    let [mut categories, mut tags] = <[BTreeMap<&str, FlowTotals>; 2]>::default();
    let (mut totals, mut accounts) = (FlowTotals::default(), Vec::new());
    for lines in view.accounts.iter().filter(|it| it.source.row.currency.code() == currency) {
        let (source, mut own) = (&lines.source, FlowTotals::default());
        let is_shared = |row: &&Row| {
            source.shows_lines || matches!(row.class.flow, Flow::Income | Flow::Spending)
        };
        for row in lines.rows.iter().filter(is_shared) {
            totals.add(row);
            own.add(row);
            months.entry(row.day.first_of_month()).or_default().add(row);
            if let Some(category) = row.category_name().filter(|_| source.shows_lines) {
                categories.entry(category).or_default().add(row);
            }
            row.label.tags.iter().for_each(|tag| tags.entry(tag).or_default().add(row));
        }
        let balance = |minor| source.shows_lines.then(|| saturating_i64(minor));
        accounts.push(AccountTotals {
            account: source.account.to_string(),
            name: source.row.name.clone(),
            opening_minor: balance(lines.period.opening),
            closing_minor: balance(lines.period.closing),
            totals: own,
        });
    }
    let months = months
        .into_iter()
        .map(|(month, totals)| GroupTotals { name: month.strftime("%Y-%m").to_string(), totals });
    CurrencySummary {
        currency,
        totals,
        months: months.collect(),
        accounts,
        categories: largest(categories),
        tags: largest(tags),
    }
}

fn largest(groups: BTreeMap<&str, FlowTotals>) -> Vec<GroupTotals> {
    let mut groups: Vec<_> = groups
        .into_iter()
        .map(|(name, totals)| GroupTotals { name: name.to_owned(), totals })
        .collect();
    groups.sort_by_key(|it| Reverse(it.totals.spending_minor.max(it.totals.income_minor)));
    groups.truncate(GROUPS_MAX);
    groups
}

impl Row {
    /// Returns the category of a spending line.
    pub(super) fn category_name(&self) -> Option<&str> {
        (self.class.flow == Flow::Spending).then_some(self.category.unwrap_or(UNCATEGORISED))
    }
}

impl FlowTotals {
    fn add(&mut self, row: &Row) {
        let (total, sign) = match row.class.flow {
            Flow::Income => (&mut self.income_minor, 1),
            Flow::Spending => (&mut self.spending_minor, -1),
            Flow::Internal => (&mut self.internal_minor, 1),
            Flow::Cash => (&mut self.cash_minor, 1),
            Flow::Held => (&mut self.held_minor, 1),
            Flow::Other => (&mut self.other_minor, 1),
        };
        *total = total.saturating_add(row.change_minor.saturating_mul(sign));
    }
}
