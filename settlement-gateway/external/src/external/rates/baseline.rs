//! The accepted exchange rates, against which every load is checked. All gateways share them, and
//! they survive a restore.

use hundi_exchange::Rates;
use hundi_gateway_runtime::config::rails::Exchange;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::recovery_records::{self, Fact};
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::db::rails::{ACCEPTED_RATES, AcceptedRate};
use std::collections::BTreeMap;

/// The largest rise of a rate, or of its inverse, that needs no approval: at once, or since the
/// opening of the current or the previous window, which together cover the last [`WINDOW_SECONDS`].
const MOVE_PERCENT_MAX: u32 = 25;
const WINDOW_SECONDS: u64 = 86_400;
/// Smaller moves are not recorded, so that a live feed does not fill the journal.
const UNRECORDED_PERCENT_MAX: u32 = 1;

/// The table of earlier releases. It maps a pair such as `USD to NGN` to a sample and the rate.
const EARLIER: Collection<BTreeMap<String, (u64, String)>> = Collection::of("accepted rates");

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Baseline {
    base: String,
    /// The configured currencies other than `base`.
    others: Vec<String>,
    rows: Vec<AcceptedRate>,
    /// Whether the rows come from an earlier release, which did not check their plausibility.
    is_inherited: bool,
}

impl Baseline {
    pub(super) async fn read(app: &Service, config: &Exchange) -> Result<Self, Problem> {
        let mut others = Vec::from_iter(config.currencies.iter().map(|it| it.code()));
        let dollar = others.iter().position(|it| it == "USD");
        let base = others.remove(dollar.unwrap_or(0));
        app.with_db(move |db| {
            let mut rows = ACCEPTED_RATES.all(db)?;
            rows.retain(|it| it.base == base && others.contains(&it.currency));
            let is_inherited = rows.is_empty();
            if is_inherited && let Some(earlier) = EARLIER.get(db, &[0])? {
                rows.extend(others.iter().filter_map(|currency| {
                    let (_, mid) = earlier.get(&format!("{base} to {currency}"))?;
                    Some(new_row(&base, currency, mid.clone(), 0))
                }));
            }
            Ok(Self { base, others, rows, is_inherited })
        })
        .await
    }

    /// States each rate of a table, such as `1 USD = 1,450 NGN`.
    pub(super) fn statements(&self, rates: &Rates) -> Vec<String> {
        let all = self.others.iter().filter_map(|it| rates.rate(&self.base, it).ok());
        all.map(|it| it.readable().statement()).collect()
    }

    /// Returns the reasons why staff must accept a table before it is used.
    pub(super) fn warnings(&self, rates: &Rates, now: u64) -> Vec<String> {
        let mut warnings = self.moves(rates, MOVE_PERCENT_MAX);
        for (window, period) in ["a day", "two days"].into_iter().enumerate() {
            if warnings.is_empty()
                && let Some(opening) = self.table(|it| openings_at(it, now).0[window])
            {
                let moves = rates.moves_from(&opening, MOVE_PERCENT_MAX);
                warnings.extend(moves.into_iter().map(|it| format!("within {period}, {it}")));
            }
        }
        if !self.is_complete() {
            warnings.extend(rates.implausible(self.table(|it| it.mid.as_str()).as_ref()));
        }
        warnings
    }

    /// Records a table that has no warnings, if that is due. A move counts only if the table
    /// `is_new` on this gateway, so that gateways with different files do not take turns.
    pub(super) async fn follow(
        &mut self,
        app: &Service,
        rates: &Rates,
        is_new: bool,
    ) -> Result<(), Problem> {
        let has_moved = is_new && !self.moves(rates, UNRECORDED_PERCENT_MAX).is_empty();
        let is_journalled = self.rows.iter().all(|it| it.is_journalled);
        if has_moved || !self.is_complete() || (!is_journalled && can_journal(app).await?) {
            self.store(app, rates).await?;
        }
        Ok(())
    }

    /// Records a table that staff have accepted. Later moves count from it alone.
    pub(super) async fn replace(mut self, app: &Service, rates: &Rates) -> Result<(), Problem> {
        self.rows.clear();
        self.store(app, rates).await
    }

    async fn store(&mut self, app: &Service, rates: &Rates) -> Result<(), Problem> {
        let (is_journalled, now) = (can_journal(app).await?, app.clock.now());
        let mut rows = Vec::new();
        for currency in &self.others {
            let mid = rates.rate(&self.base, currency).map_err(Problem::internal)?.to_string();
            let mut row = AcceptedRate { is_journalled, ..new_row(&self.base, currency, mid, now) };
            if let Some(old) = self.rows.iter().find(|it| it.currency == *currency) {
                let ([opening, previous], opened_at) = openings_at(old, now);
                row.previous_opening = previous.to_owned();
                (row.opening, row.opened_at) = (opening.to_owned(), opened_at);
            }
            rows.push(row);
        }
        rows.sort_by_key(AcceptedRate::key);
        if is_journalled {
            let facts = Vec::from_iter(rows.iter().cloned().map(Fact::RateAccepted));
            recovery_records::record_all(app, facts).await?;
        } else {
            let rows = rows.clone();
            let stored = app.with_db(move |db| {
                let statements = rows.iter().map(AcceptedRate::store_stmts);
                db.change(&statements.collect::<Result<Vec<_>, _>>()?.concat()).map(drop)
            });
            stored.await?;
        }
        (self.rows, self.is_inherited) = (rows, false);
        Ok(())
    }

    /// Returns whether every currency has a rate that was found plausible or accepted.
    fn is_complete(&self) -> bool {
        !self.is_inherited && self.rows.len() == self.others.len()
    }

    fn moves(&self, rates: &Rates, percent_max: u32) -> Vec<String> {
        let latest = self.table(|it| it.mid.as_str());
        latest.map(|it| rates.moves_from(&it, percent_max)).unwrap_or_default()
    }

    fn table<'a>(&'a self, mid: impl Fn(&'a AcceptedRate) -> &'a str) -> Option<Rates> {
        let mids = self.rows.iter().map(|it| (it.currency.as_str(), mid(it)));
        Rates::from_mids(&self.base, mids).filter(|_| !self.rows.is_empty())
    }
}

fn new_row(base: &str, currency: &str, mid: String, opened_at: u64) -> AcceptedRate {
    AcceptedRate {
        base: base.to_owned(),
        currency: currency.to_owned(),
        opening: mid.clone(),
        previous_opening: mid.clone(),
        mid,
        opened_at,
        is_journalled: false,
    }
}

/// Returns the rates with which the current and the previous window opened, and when the current did.
fn openings_at(row: &AcceptedRate, now: u64) -> ([&str; 2], u64) {
    let (age, mid) = (now.abs_diff(row.opened_at), row.mid.as_str());
    match age / WINDOW_SECONDS {
        0 => ([row.opening.as_str(), row.previous_opening.as_str()], row.opened_at),
        1 => ([mid, row.opening.as_str()], now.saturating_sub(age - WINDOW_SECONDS)),
        _ => ([mid, mid], now),
    }
}

async fn can_journal(app: &Service) -> Result<bool, Problem> {
    let is_ready = app.bank.ask(|bank| bank.fault().is_none());
    Ok(is_ready.await? && app.monitor.writes.is_journal_writable())
}
