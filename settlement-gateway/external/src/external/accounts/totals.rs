//! Classifies the lines on a provider's account, and sums them by day.
//!
//! The sums are cached in memory, so a gateway reads each booking once. An entry counts only while the
//! journal still has its last event, which a restore may have replaced.

use super::history::{History, Line, PAGE};
use crate::external::rails::ExternalState;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::safety::projection;
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::external::{PAYMENTS, State};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::general_ledger::GeneralLedger;
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_gateway_types::base::time_zone::day_after;
use hundi_gateway_types::dto::bookings::BookingKind;
use hundi_gateway_types::dto::external::Kind;
use hundi_gateway_types::dto::rail_accounts::RailLineType;
use hundi_journal::event::Event;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The count, and the sum in minor units, of each type of line.
pub type Totals = BTreeMap<RailLineType, (u64, i128)>;

/// Identifies an event across restores of the journal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Mark {
    number: u64,
    at: u64,
    record: Option<[u8; 16]>,
}

impl Mark {
    fn of(event: &Event) -> Self {
        Self { number: event.number, at: event.at, record: event.record_id() }
    }
}

/// One day of one rail's accounts.
#[derive(Clone, Debug)]
pub struct Day {
    first: Mark,
    last: Mark,
    /// Keyed by currency.
    pub totals: BTreeMap<String, Totals>,
}

impl Day {
    /// Returns the Unix time of the day's first booking.
    pub fn at(&self) -> u64 {
        self.first.at
    }

    /// Returns the numbers of the day's first and last booking events.
    pub fn events(&self) -> RangeInclusive<u64> {
        self.first.number..=self.last.number
    }

    fn add(
        &mut self,
        db: &dyn Database,
        history: &History,
        events: &[Event],
    ) -> Result<(), StoreError> {
        let lines = events.iter().flat_map(|it| history.lines(it)).collect();
        for (kind, line) in classify(db, lines)? {
            let totals = self.totals.entry(line.currency).or_default();
            let (count, sum) = totals.entry(kind).or_default();
            (*count, *sum) = (*count + 1, *sum + line.minor);
        }
        self.last = events.last().map_or(self.last, Mark::of);
        Ok(())
    }
}

/// The days summed so far, keyed by the number of their first event.
#[derive(Debug, Default)]
pub(crate) struct DayCache(Mutex<BTreeMap<u64, Day>>);

impl DayCache {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<u64, Day>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Sums a rail's days with bookings, oldest first. `since` is the Unix time at which a day starts.
pub async fn days(app: &Service, history: History, since: u64) -> Result<Vec<Day>, Problem> {
    let (journal, cache) =
        (Arc::clone(&app.journal), Arc::clone(&app.domain::<ExternalState>().day_totals));
    let zone = app.state.config.zone.clone();
    projection::with_db(app, move |db| {
        let next = |after: u64| history.events_after(after, 1).pop();
        let mut after = journal.first_since(since, history.last_event())? - 1;
        let mut days = Vec::new();
        while let Some(event) = next(after) {
            let first = Mark::of(&event);
            let known = cache.lock().get(&first.number).cloned();
            let is_valid =
                |it: &Day| next(it.last.number - 1).as_ref().map(Mark::of) == Some(it.last);
            let mut day = Day { first, last: first, totals: BTreeMap::new() };
            match known.filter(is_valid) {
                Some(known) => day = known,
                None => day.add(db, &history, &[event])?,
            }
            let end = zone.start_of_day(day_after(zone.day(first.at)));
            while next(day.last.number).is_some_and(|it| it.at < end) {
                let mut events = history.events_after(day.last.number, PAGE);
                journal.sound()?;
                events.retain(|it| it.at < end);
                day.add(db, &history, &events)?;
            }
            journal.sound()?;
            after = day.last.number;
            cache.lock().insert(first.number, day.clone());
            days.push(day);
        }
        journal.sound().map(|()| days)
    })
    .await
}

/// Pairs each line with its type.
pub fn classify(
    db: &dyn Database,
    lines: Vec<Line>,
) -> Result<Vec<(RailLineType, Line)>, StoreError> {
    let ids = Vec::from_iter(lines.iter().filter_map(Line::payment).map(|it| it.0));
    let states = PAYMENTS.about_any(db, &ids)?;
    let payments = BTreeMap::from_iter(states.iter().map(|it| (it.id, payment_type(it))));
    Ok(lines.into_iter().map(|it| (line_type(&it, &payments), it)).collect())
}

fn payment_type(state: &State) -> RailLineType {
    match state.terms.kind {
        Kind::Deposit => RailLineType::Deposit,
        Kind::Withdrawal => RailLineType::Payout,
        Kind::Airtime => RailLineType::Airtime,
        Kind::Qr => RailLineType::CodePaid,
        Kind::Collection => RailLineType::CodeReceived,
        Kind::Exchange => RailLineType::Other,
    }
}

fn line_type(line: &Line, payments: &BTreeMap<ExternalPaymentId, RailLineType>) -> RailLineType {
    match (line.other, line.booking.as_ref().map(|it| it.kind)) {
        (Some(GeneralLedger::Charges), _) => RailLineType::Charge,
        (Some(GeneralLedger::Commission), _) => RailLineType::Commission,
        (_, Some(BookingKind::Reversal)) => RailLineType::Reversal,
        (_, Some(BookingKind::Refund)) => RailLineType::Refund,
        (_, Some(BookingKind::Chargeback)) => RailLineType::Chargeback,
        (_, Some(BookingKind::Reinstatement)) => RailLineType::Reinstatement,
        (_, Some(BookingKind::TopUp)) => RailLineType::TopUp,
        (_, Some(BookingKind::Settlement)) => RailLineType::Settlement,
        (_, Some(BookingKind::Loss)) => RailLineType::Loss,
        (_, Some(BookingKind::Unidentified)) => RailLineType::Unidentified,
        (_, Some(BookingKind::OpeningBalance)) => RailLineType::OpeningBalance,
        _ => {
            line.payment().and_then(|id| payments.get(&id).copied()).unwrap_or(RailLineType::Other)
        }
    }
}
