//! Computes closed days' entries from the journal.
//!
//! An entry takes the balances of all earlier entries to those of the books at the day's end. That
//! needs only the day's events, unless a rebuild has changed the days before it.

use super::GeneralLedgerStatus as Status;
use hundi_gateway_payments::accounts::recovered::RecoveryHistory;
use hundi_gateway_payments::accounts::tills::differences;
use hundi_gateway_runtime::config::rails::LedgerSettings;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::period::{DateRange, parse_day};
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::{Service, blocking};
use hundi_gateway_storage::db::external::bookings::RAIL_NAMES;
use hundi_gateway_storage::db::notes::{self, ClosedDay};
use hundi_gateway_storage::db::tills;
use hundi_gateway_storage::db::tills::Till;
use hundi_gateway_storage::journal::JournalStore;
use hundi_gateway_types::base::chart;
use hundi_gateway_types::base::time_zone::{Zone, day_after};
use hundi_journal::account::Account;
use hundi_journal::transaction::Transaction;
use hundi_ledger::codec;
use jiff::civil::Date;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Debits in minor units, by currency and account name. A credit is negative.
type Debits = BTreeMap<String, BTreeMap<String, i64>>;

/// A closed day's entries. This type and its parts are stored in the journal as JSON.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Day {
    pub(super) date: String,
    pub(super) entries: Vec<Entry>,
    /// Where the entries up to this day leave the general ledger.
    pub(super) position: Position,
    /// Whether a rebuild has lost the day's events, so that a later entry covers it.
    pub(super) is_lost: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) reference: String,
    pub(super) currency: String,
    pub(super) is_opening: bool,
    /// The net debit of each account that has one.
    pub(super) debits: BTreeMap<String, i64>,
    /// The bank's code for each of those accounts.
    codes: BTreeMap<String, String>,
    pub(super) status: Status,
    /// When `status` was set, in Unix seconds.
    pub(super) changed_at: u64,
    pub(super) attempt: u32,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Position {
    /// The entries cover all events before this time, in Unix seconds.
    until: u64,
    /// The number of those events.
    events: u64,
    pub(super) balances: Debits,
}

fn too_large() -> Problem {
    Problem::conflict("an account's total is too large for a general ledger entry")
}

/// Adds `minor` to a total, which must stay negatable.
fn increase(total: &mut i64, minor: i128) -> Result<(), Problem> {
    let sum = i64::try_from(i128::from(*total) + minor).ok().filter(|it| *it > i64::MIN);
    *total = sum.ok_or_else(too_large)?;
    Ok(())
}

fn add(all: &mut Debits, currency: &str, name: &str, minor: i128) -> Result<(), Problem> {
    let accounts = all.entry(currency.to_owned()).or_default();
    increase(accounts.entry(name.to_owned()).or_default(), minor)?;
    accounts.retain(|_, minor| *minor != 0);
    all.retain(|_, accounts| !accounts.is_empty());
    Ok(())
}

fn add_all(all: &mut Debits, more: &Debits, sign: i128) -> Result<(), Problem> {
    for (currency, accounts) in more {
        for (name, minor) in accounts {
            add(all, currency, name, sign * i128::from(*minor))?;
        }
    }
    Ok(())
}

impl Day {
    pub(super) fn assign_codes(&mut self, settings: &LedgerSettings) -> Result<(), Problem> {
        self.entries.iter_mut().try_for_each(|it| it.assign_codes(&self.date, settings))
    }
}

impl Entry {
    pub(super) fn is_open(&self) -> bool {
        matches!(self.status, Status::Pending | Status::Rejected)
    }

    pub(super) fn assign_codes(
        &mut self,
        day: &str,
        settings: &LedgerSettings,
    ) -> Result<(), Problem> {
        let mut missing = Vec::new();
        for name in self.debits.keys() {
            match settings.code(name) {
                Some(code) => drop(self.codes.insert(name.clone(), code.to_owned())),
                None => missing.push(format!("{name:?}")),
            }
        }
        if missing.is_empty() {
            return Ok(());
        }
        Err(Problem::conflict(format!(
            "the entry of {day} needs a code for {}: add each, or `other`, under \
             [general_ledger.accounts] in the rails file, and restart",
            missing.join(", ")
        )))
    }

    /// Returns the accounts and the net debit of each code that has one.
    pub(super) fn by_code(&self) -> Result<BTreeMap<String, (Vec<String>, i64)>, Problem> {
        let mut lines = BTreeMap::<String, (Vec<String>, i64)>::new();
        for (name, minor) in &self.debits {
            let code = self.codes.get(name).unwrap_or(name);
            let (accounts, total) = lines.entry(code.clone()).or_default();
            accounts.push(name.clone());
            increase(total, (*minor).into())?;
        }
        lines.retain(|_, (_, minor)| *minor != 0);
        Ok(lines)
    }
}

/// Returns the kind of a posting's account, with `nostro` split: it is `settlement` against a provider,
/// another bank or a house account, and otherwise `cash`.
fn kind(account: &Account, transaction: &Transaction) -> &'static str {
    match account {
        Account::Nostro
            if transaction.postings().iter().any(|it| chart::is_listed(&it.account)) =>
        {
            "settlement"
        }
        Account::Nostro => "cash",
        other => chart::kind(other),
    }
}

/// The books, as far as entries need them.
struct Source {
    journal: Arc<dyn JournalStore>,
    events: u64,
    rails: Vec<String>,
    tills: Vec<Till>,
}

impl Source {
    fn events_before(&self, at: u64) -> Result<u64, Problem> {
        Ok(self.journal.first_since(at, self.events)? - 1)
    }

    /// Moves `position` on to the time `until`, and returns the change in its balances.
    fn advance(&self, position: &mut Position, until: u64) -> Result<Debits, Problem> {
        let mut change = Debits::new();
        if self.events_before(position.until)? != position.events {
            // A rebuild has moved events that earlier entries cover, so count from the beginning.
            add_all(&mut change, &position.balances, -1)?;
            (position.until, position.events) = (0, 0);
        }
        let mut sums = BTreeMap::<_, i128>::new();
        self.journal.read(position.events + 1, &mut |event| {
            if event.at >= until || event.number > self.events {
                return false;
            }
            position.events = event.number;
            for transaction in &event.transactions {
                for posting in transaction.postings() {
                    let listed = Some(posting.account).filter(chart::is_listed);
                    let key = (transaction.currency(), kind(&posting.account, transaction), listed);
                    *sums.entry(key).or_default() -= posting.signed();
                }
            }
            true
        })?;
        for ((currency, kind, listed), minor) in sums {
            let name = listed.map(|it| chart::name(&it, currency, &self.rails));
            add(&mut change, &currency.code(), name.as_deref().unwrap_or(kind), minor)?;
        }
        for till in &self.tills {
            for (at, _, minor) in differences(till) {
                if (position.until..until).contains(&at) {
                    add(&mut change, &till.currency, chart::TILL, minor.into())?;
                    add(&mut change, &till.currency, chart::TILL_DIFFERENCE, -i128::from(minor))?;
                }
            }
        }
        position.until = until;
        add_all(&mut position.balances, &change, 1)?;
        let provision = provision_due(&position.balances)?;
        add_all(&mut position.balances, &provision, 1)?;
        add_all(&mut change, &provision, 1)?;
        Ok(change)
    }
}

/// Returns the transfer from the losses that makes the provision the pool's opposite. It also moves the
/// funding that an earlier release has posted as a loss.
fn provision_due(balances: &Debits) -> Result<Debits, Problem> {
    let mut due = Debits::new();
    for (currency, accounts) in balances {
        let both = [chart::POOL, chart::PROVISION].map(|it| accounts.get(it).copied().unwrap_or(0));
        let excess = both.into_iter().map(i128::from).sum::<i128>();
        add(&mut due, currency, chart::PROVISION, -excess)?;
        add(&mut due, currency, chart::LOSSES, excess)?;
    }
    Ok(due)
}

/// Returns the time at which a closed day ended, even if the time zone has changed since.
pub(super) fn end_of(day: &ClosedDay, zone: &Zone) -> Result<u64, Problem> {
    let figures: serde_json::Value = serde_json::from_str(&day.figures).unwrap_or_default();
    let midnight = zone.start_of_day(day_after(parse_day(&day.day)?));
    Ok(figures["ends"].as_u64().unwrap_or(midnight))
}

async fn closed(app: &Service, from: String, to: String) -> Result<Vec<ClosedDay>, Problem> {
    app.with_db(move |db| notes::closed_days(db, &from, &to)).await
}

/// Returns the first day that has entries and follows `head`, if it is closed.
pub(super) async fn next_closed(
    app: &Service,
    head: Option<&Day>,
) -> Result<Option<ClosedDay>, Problem> {
    let first = match head {
        Some(head) => Some(day_after(parse_day(&head.date)?)),
        None => app.rails.general_ledger.from,
    };
    let first = first.map(|it| it.to_string()).unwrap_or_default();
    match closed(app, first.clone(), first.clone()).await?.pop() {
        None => Ok(closed(app, first, Date::MAX.to_string()).await?.into_iter().next()),
        found => Ok(found),
    }
}

async fn previous_closed(app: &Service, day: Date) -> Result<Option<ClosedDay>, Problem> {
    let Ok(last) = day.yesterday().map(|it| it.to_string()) else { return Ok(None) };
    match closed(app, last.clone(), last.clone()).await?.pop() {
        None => Ok(closed(app, String::new(), last).await?.pop()),
        found => Ok(found),
    }
}

fn entries(prefix: &str, day: &str, change: Debits, is_opening: bool) -> Vec<Entry> {
    let (day, suffix) = (day.replace('-', ""), if is_opening { "-open" } else { "" });
    let entry = |(currency, debits): (String, BTreeMap<String, i64>)| Entry {
        reference: format!("{prefix}-{day}-{currency}{suffix}"),
        currency,
        is_opening,
        debits,
        codes: BTreeMap::new(),
        status: Status::Unposted,
        changed_at: 0,
        attempt: 0,
    };
    change.into_iter().map(entry).collect()
}

/// Computes the closed days of `period` that follow `head`, the last day that was sent. Their entries
/// have no codes yet.
///
/// The books of a day that a rebuild has lost lack what earlier entries have posted. If `is_posting`,
/// such a day gets no entry, rather than one that takes those amounts back.
pub(super) async fn compute(
    app: &Service,
    head: Option<Day>,
    period: DateRange,
    is_posting: bool,
) -> Result<Vec<Day>, Problem> {
    let (zone, from) = (&app.state.config.zone, app.rails.general_ledger.from);
    let first = match &head {
        Some(head) => day_after(parse_day(&head.date)?),
        None => from.map_or(period.from, |it| it.max(period.from)),
    };
    let (recovered, mut days) = (RecoveryHistory::load(app).await?, Vec::new());
    for day in closed(app, first.to_string(), period.to.to_string()).await? {
        let end = end_of(&day, zone)?;
        let is_lost = is_posting && recovered.gap_end(end.saturating_sub(1)).is_some();
        days.push((day.day, end, is_lost));
    }
    if days.is_empty() {
        return Ok(Vec::new());
    }
    let previous = if head.is_none() { previous_closed(app, first).await? } else { None };
    let start = previous.as_ref().map(|it| end_of(it, zone)).transpose()?.unwrap_or(0);
    let has_opening = previous.zip(from).is_some_and(|(it, from)| it.day < from.to_string());
    let events = app.bank.ask(|bank| bank.events()).await?;
    let stored = projection::with_db(app, |db| Ok((RAIL_NAMES.all(db)?, tills::all_closed(db)?)));
    let (rails, tills) = stored.await?;
    let source = Source { journal: Arc::clone(&app.journal), events, rails, tills };
    let bank = blake3::hash(&[&app.network.0[..], &codec::encode(&app.number)].concat());
    let prefix = format!("hundi-gl-{}", &bank.to_hex()[..8]);
    let read = blocking(move || -> Result<Vec<Day>, Problem> {
        let (mut position, mut opening) = (Position::default(), Debits::new());
        match head {
            Some(head) => position = head.position,
            None if has_opening => opening = source.advance(&mut position, start)?,
            None => (position.until, position.events) = (start, source.events_before(start)?),
        }
        let mut all = Vec::new();
        for (date, end, is_lost) in days {
            let mut of_day = entries(&prefix, &date, std::mem::take(&mut opening), true);
            if !is_lost {
                of_day.extend(entries(&prefix, &date, source.advance(&mut position, end)?, false));
            }
            all.push(Day { date, entries: of_day, position: position.clone(), is_lost });
        }
        all.retain(|it| it.date >= period.from.to_string());
        Ok(all)
    });
    read.await?
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{from_value, json};

    #[test]
    fn funding_that_an_earlier_release_posted_as_a_loss_moves_once() {
        // Of 30,000 the pool has paid 500, and a theft has cost 70 more.
        let posted = json!({
            "INR": { "customer": -570, "guarantee_pool": -29_500, "loss_expense": 30_070 },
            "NGN": { "customer": -9, "loss_expense": 9 },
        });
        let mut balances: Debits = from_value(posted).unwrap();
        let due = provision_due(&balances).unwrap();
        let moved = json!({ "INR": { "guarantee_provision": 29_500, "loss_expense": -29_500 } });
        assert_eq!(json!(due), moved);
        add_all(&mut balances, &due, 1).unwrap();
        assert_eq!(balances["INR"][chart::LOSSES], 570);
        assert_eq!(provision_due(&balances).unwrap(), Debits::new());
    }
}
