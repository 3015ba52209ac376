//! Weekly spending summary (digest) for customers who supervise a delegate or a minor. Weeks start
//! on Monday in the bank's time zone.

use crate::events::subjects::may_read;
use hundi_gateway_service::command::{self, Caller, find};
use hundi_gateway_service::current_customer::{Call, Command, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::Job;
use hundi_gateway_service::{Service, secret};
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::family_notices::{self, SentDigest};
use hundi_gateway_storage::db::feed::Notice;
use hundi_gateway_storage::db::mandate_log::{self, Change, PAGE_ENTRIES};
use hundi_gateway_storage::db::mandates::{self, Kind, Mandate, party};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::clock::is_suspect;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::mandates::Role;
use hundi_journal::account::CustomerId;
use jiff::ToSpan;
use jiff::civil::{Date, Weekday};
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;
use utoipa::{IntoParams, ToSchema};

pub fn commands() -> Vec<Command> {
    vec![
        find("/v1/family/digest", "Summarise a week of your delegates and minors", show)
            .scopes(&[Read]),
    ]
}

pub(super) const EVENT: &str = "digest.ready";
const WEEKS_AGO_MAX: u8 = 12;
const PAYEES_MAX: usize = 5;
/// Delay after the week ends before the digest notification is sent, so that it arrives at 09:00 on
/// Monday.
const NOTICE_DELAY_SECONDS: u64 = 9 * 3_600;
/// Interval between checks whether a new weekly digest is due. Until one is, a check only reads the
/// clock.
const TICK: Duration = Duration::from_secs(2);

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct DigestQuery {
    /// From 0, the current week and the default, to 12.
    #[serde(default)]
    weeks_ago: u8,
}

/// A week's spending by the caller's delegates and minors.
#[derive(Serialize, ToSchema)]
pub(crate) struct FamilyDigest {
    /// The date of the Monday.
    from: String,
    /// The date of the Sunday.
    to: String,
    members: Vec<MemberWeek>,
}

/// One mandate's week. Offline payments count on the day they reach the bank.
#[derive(Serialize, ToSchema)]
struct MemberWeek {
    mandate: String,
    kind: Kind,
    name: String,
    currency: String,
    #[serde(flatten)]
    totals: WeekTotals,
}

/// A week's totals, before refunds.
#[derive(Default, Serialize, ToSchema)]
struct WeekTotals {
    spent_minor: u64,
    /// The total of the week before.
    previous_minor: u64,
    /// Monday first.
    days_minor: [u64; 7],
    payments: usize,
    refusals: usize,
    /// The number of payments that the supervisor approved.
    overrides: usize,
    /// The five largest payees, then the rest without a name.
    payees: Vec<PayeeTotal>,
}

/// The amount paid to one payee.
#[derive(Serialize, ToSchema)]
struct PayeeTotal {
    name: Option<String>,
    spent_minor: u64,
}

/// A week's boundaries in Unix seconds.
struct Week {
    previous_start: u64,
    day_starts: [u64; 7],
    end: u64,
}

fn monday(app: &Service, at: u64, weeks_ago: u8) -> Date {
    let day = app.state.config.zone.day(at);
    day.saturating_sub(
        (i64::from(day.weekday().to_monday_zero_offset()) + 7 * i64::from(weeks_ago)).days(),
    )
}

/// Returns the Monday of the latest week whose digest notification is due.
pub(super) fn due_week(app: &Service, now: u64) -> Date {
    monday(app, now.saturating_sub(NOTICE_DELAY_SECONDS), 1)
}

async fn show(Call { app, by: me, .. }: Call, query: DigestQuery) -> Result<FamilyDigest, Problem> {
    if query.weeks_ago > WEEKS_AGO_MAX {
        let detail = format!(
            "`weeks_ago` must be from 0 to {WEEKS_AGO_MAX}: read the log for earlier weeks"
        );
        return Err(Problem::input(detail).with_code(ErrorCode::Period));
    }
    let from = monday(&app, app.clock.now(), query.weeks_ago);
    render(&app, me.customer(), me.all_accounts(), from).await
}

/// Returns the weekly digest that a feed event refers to. Its ID is `ACCOUNT-MONDAY`: an account ID
/// and the week's first date.
pub(crate) async fn show_announced<By: Caller>(
    call: command::Call<By>,
) -> Result<FamilyDigest, Problem> {
    let named = call.at.split_once('-').and_then(|(id, day)| id.parse().ok().zip(day.parse().ok()));
    let is_valid = |(account, day): &(CustomerId, Date)| {
        may_read(&call.by, account) && day.weekday() == Weekday::Monday
    };
    let missing = || Problem::not_found("there is no such digest").with_code(ErrorCode::NoDigest);
    let (account, from) = named.filter(is_valid).ok_or_else(missing)?;
    render(&call.app, call.by.customer(), vec![account], from).await
}

async fn render(
    app: &Service,
    reader: Option<&Customer>,
    accounts: Vec<CustomerId>,
    from: Date,
) -> Result<FamilyDigest, Problem> {
    let mut members = members(app, accounts, from).await?;
    members.retain(|it| reader.is_none_or(|me| me.reach.includes(it.kind, Role::Supervisor)));
    Ok(FamilyDigest {
        from: from.to_string(),
        to: from.saturating_add(6.days()).to_string(),
        members,
    })
}

async fn members(
    app: &Service,
    supervisors: Vec<CustomerId>,
    monday: Date,
) -> Result<Vec<MemberWeek>, Problem> {
    let start = |day: i64| app.state.config.zone.start_of_day(monday.saturating_add(day.days()));
    let week = Week {
        previous_start: start(-7),
        day_starts: [0, 1, 2, 3, 4, 5, 6].map(start),
        end: start(7),
    };
    app.with_db(move |db| {
        let (mut all, mut members) = (mandates::of_accounts(db, &supervisors)?, Vec::new());
        all.retain(|it| {
            supervisors.contains(&CustomerId(it.supervisor))
                && it.accepted_at_micros.is_some_and(|at| at / 1_000_000 < week.end)
        });
        all.sort_by_key(|it| it.accepted_at_micros);
        for mandate in all {
            let totals = total(db, &mandate, &week)?;
            if mandate.is_in_force() || totals.payments > 0 {
                let name = party(db, mandate.spender)?.name;
                members.push(MemberWeek {
                    mandate: mandate.id.to_string(),
                    kind: mandate.kind,
                    name,
                    currency: mandate.currency,
                    totals,
                });
            }
        }
        Ok(members)
    })
    .await
}

fn total(db: &dyn Database, mandate: &Mandate, week: &Week) -> Result<WeekTotals, StoreError> {
    let add = |sum: &mut u64, minor| *sum = sum.saturating_add(minor);
    let (mut totals, mut payees) =
        (WeekTotals::default(), BTreeMap::<Option<[u8; 16]>, u64>::new());
    let mut before = Some(week.end.saturating_mul(1_000_000));
    while before.is_some() {
        let mut page = mandate_log::page(db, mandate, before)?;
        page.retain(|it| it.at() >= week.previous_start);
        before = page.get(PAGE_ENTRIES - 1).map(|it| it.at_micros);
        for entry in page {
            match (&entry.change, week.day_starts.iter().rposition(|it| *it <= entry.at())) {
                (Change::Paid(spend), None) => add(&mut totals.previous_minor, spend.minor),
                (Change::Paid(spend), Some(day)) => {
                    add(&mut totals.spent_minor, spend.minor);
                    add(&mut totals.days_minor[day], spend.minor);
                    add(payees.entry(spend.payee).or_default(), spend.minor);
                    totals.payments += 1;
                    totals.overrides += usize::from(spend.approval.is_some());
                }
                (Change::Refused(..), Some(_)) => totals.refusals += 1,
                _ => {}
            }
        }
    }
    let mut named: Vec<_> =
        payees.into_iter().filter_map(|(id, minor)| Some((Reverse(minor), id?))).collect();
    named.sort_unstable();
    let mut rest = totals.spent_minor;
    for (Reverse(spent_minor), id) in named.into_iter().take(PAYEES_MAX) {
        totals.payees.push(PayeeTotal { name: Some(party(db, id)?.name), spent_minor });
        rest = rest.saturating_sub(spent_minor);
    }
    totals.payees.extend((rest > 0).then_some(PayeeTotal { name: None, spent_minor: rest }));
    Ok(totals)
}

/// Publishes an event for each weekly digest. After downtime, skips all but the latest week.
pub fn job() -> Job {
    Job::with_state(
        "family_digests",
        TICK,
        |_| None,
        |app, announced| {
            Box::pin(async move {
                let clock = app.clock.clone();
                let week = due_week(app, clock.now());
                if *announced != Some(week)
                    && !app.bank.ask(move |bank| is_suspect(bank, &clock)).await?
                {
                    announce_all(app, week).await?;
                    *announced = Some(week);
                }
                Ok(())
            })
        },
    )
    .delayed()
    .long()
}

async fn announce_all(app: &Service, week: Date) -> Result<(), Problem> {
    for id in app.with_db(mandates::supervisors).await? {
        if app
            .with_db(move |db| family_notices::find_digest(db, &id, &week.to_string()))
            .await?
            .is_some()
        {
            continue;
        }
        let account = CustomerId(id);
        let members = members(app, vec![account], week).await?;
        let Some(currency) = members.first().map(|it| it.currency.clone()) else { continue };
        let spent =
            members.iter().filter(|it| it.currency == currency).map(|it| it.totals.spent_minor);
        let spent_minor = spent.fold(0, u64::saturating_add);
        let digest = SentDigest { at: app.clock.now(), spent_minor, currency, nonce: secret()? };
        let event = Notice {
            kind: EVENT.to_owned(),
            id: format!("{account}-{week}"),
            accounts: vec![account.to_string()],
            made: app.clock.micros(),
            after: app.monitor.events(),
        };
        app.with_db(move |db| {
            family_notices::add_digest(db, &id, &week.to_string(), &digest, &event)
        })
        .await?;
        app.monitor.new_events.notify_one();
    }
    Ok(())
}
