//! Where the courier must go: each village's last contact, its money and its first deadlines, for
//! staff and for the metrics. A box counts as a village for those of its accounts that have none.

use super::contacts::{Contacts, last_records, note_peers};
use super::phone::{Deadlines, Phone};
use hundi_gateway_service::Service;
use hundi_gateway_service::command::Call;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::{CLOCK_POLL, Job, LastAttempt, Next};
use hundi_gateway_service::paging::Page;
use hundi_gateway_storage::db::villages::{self, Place};
use hundi_gateway_types::base::bounds::DB_PAGE_ROWS;
use hundi_gateway_types::dto::villages::{
    VillageDetail, VillageOrder, VillagePhone, VillageStatus, VillageSummary, Villages,
};
use hundi_journal::past::EventHistory;
use hundi_ledger::cover::CoverTerms;
use hundi_ledger::id::AuthorId;
use hundi_node_runtime::village::VillageName;
use hundi_service::village_box::BoxName;
use serde::Deserialize;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;
use utoipa::IntoParams;

const DAY_S: u64 = 86_400;
const VILLAGES_PER_PAGE: usize = 25;
/// Maximum number of phones listed on a village's page.
const PHONES_MAX: usize = 500;
/// An offline limit is shown as expiring this many seconds before its expiry. A connected phone
/// renews it two days ahead.
const EXPIRING_S: u64 = DAY_S;
/// Seconds for which an expired offline limit is still reported. After that, the phone counts as
/// unused.
const EXPIRED_S: u64 = 30 * DAY_S;
/// Seconds without contact after which a village is silent. A default offline limit then has one day
/// left.
const SILENT_S: u64 = 2 * DAY_S;
/// Seconds between the job's rounds.
const SURVEY_INTERVAL_S: u64 = 60;
/// A round reads every villager, so the job then rests this many times as long, up to the maximum.
const SURVEY_REST: (u32, Duration) = (100, Duration::from_secs(600));

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub(super) struct Filter {
    /// `name`, the default, or `urgency` for the most urgent first, on one page unless `limit` is set.
    #[param(value_type = Option<String>)]
    order: Option<VillageOrder>,
}

pub(super) async fn list(
    Call { app, .. }: Call,
    filter: Filter,
    page: Page,
) -> Result<Villages, Problem> {
    let mut places = app.with_db(villages::places).await?;
    if filter.order == Some(VillageOrder::Urgency) {
        // Each page would survey all villages, so the default is a single one.
        let mut villages = survey(&app, places).await?;
        villages.sort_by_key(|it| {
            (it.status, it.first_deadline().unwrap_or(u64::MAX), it.phones == 0, it.last_contact)
        });
        let next = page.cut(&mut villages, |it| it.name.clone())?;
        return Ok(Villages { villages, next });
    }
    let page = page.at_most(VILLAGES_PER_PAGE)?;
    if let Some(after) = &page.after {
        let after = canonical(after)?;
        places.retain(|it| it.key > after);
    }
    let size = page.size()?;
    let next = (places.len() > size).then(|| places[size - 1].name.clone());
    places.truncate(size);
    Ok(Villages { villages: survey(&app, places).await?, next })
}

pub(super) async fn show(Call { app, at: name, .. }: Call) -> Result<VillageDetail, Problem> {
    let place = if name.parse::<BoxName>().is_ok() {
        let key = canonical(&name)?;
        app.with_db(villages::places).await?.into_iter().find(|it| it.key == key)
    } else {
        let village = name.parse::<VillageName>().map_err(Problem::input)?;
        app.with_db(move |db| villages::place(db, &village)).await?
    };
    let place = place.ok_or_else(|| Problem::not_found("no account is in this village"))?;
    note_peers(&app).await?;
    let (village, phones, _) = summarise(&app, place).await?;
    let (now, bank) = (app.clock.now(), app.number);
    let mut phones = Vec::from_iter(phones.into_iter().map(|phone| {
        let held = phone.deadlines();
        (phone, Deadlines { limit: held.limit.filter(|it| it + EXPIRED_S > now), ..held })
    }));
    phones.sort_by_key(|(it, held)| {
        let first = [held.limit, held.cover, held.claims].into_iter().flatten().min();
        (Reverse(it.unsettled + it.missing), first.unwrap_or(u64::MAX))
    });
    let more = phones.len().saturating_sub(PHONES_MAX) as u64;
    let phones = app.with_db(move |db| {
        let row = |(phone, held): (Phone, Deadlines)| {
            Ok(VillagePhone {
                author: AuthorId { bank, key: phone.key }.to_string(),
                account: phone.account.to_string(),
                name: db.account(&phone.account)?.map(|row| row.name),
                unsettled: phone.unsettled,
                missing: phone.missing,
                currency: phone.currency.code(),
                reserved_minor: phone.reserved_minor,
                limit_until: held.limit,
                expired: held.limit.is_some_and(|it| it < now),
                cover_until: held.cover,
                claims_until: held.claims,
            })
        };
        phones.into_iter().take(PHONES_MAX).map(row).collect()
    });
    Ok(VillageDetail { village, phones: phones.await?, more })
}

/// Keeps the villages' metrics current, and stores their phones' contacts.
pub fn job() -> Job {
    let job = Job::with_state(
        "villages",
        CLOCK_POLL,
        |_| LastAttempt::default(),
        |app, last| {
            Box::pin(async {
                if !last.is_due(app, SURVEY_INTERVAL_S) {
                    return Ok(Next::Idle);
                }
                refresh(app).await.map(|()| Next::Wait)
            })
        },
    );
    job.resting(SURVEY_REST.0, Duration::ZERO..=SURVEY_REST.1)
}

async fn refresh(app: &Service) -> Result<(), Problem> {
    note_peers(app).await?;
    let (mut summaries, mut moved) = (Vec::new(), Vec::new());
    for place in app.with_db(villages::places).await? {
        let (summary, phones, contacts) = summarise(app, place).await?;
        summaries.push(summary);
        moved.extend(phones.iter().filter_map(|it| contacts.to_store(it)));
    }
    app.monitor.metrics.set_villages(&summaries);
    app.with_db(move |db| villages::set_contacts(db, &moved)).await
}

fn canonical(name: &str) -> Result<String, Problem> {
    match name.parse::<BoxName>() {
        Ok(name) => Ok(name.to_string()),
        Err(_) => Ok(name.parse::<VillageName>().map_err(Problem::input)?.canonical()),
    }
}

async fn survey(app: &Service, places: Vec<Place>) -> Result<Vec<VillageSummary>, Problem> {
    note_peers(app).await?;
    let mut summaries = Vec::new();
    for place in places {
        summaries.push(summarise(app, place).await?.0);
    }
    Ok(summaries)
}

async fn summarise(
    app: &Service,
    place: Place,
) -> Result<(VillageSummary, Vec<Phone>, Contacts), Problem> {
    let (mut phones, mut past) = (Vec::new(), EventHistory::default());
    // Query in pages, so that payment settlement can run in between.
    for page in place.accounts.chunks(DB_PAGE_ROWS).map(Vec::from) {
        let query = app.bank.ask(move |bank| {
            let keys =
                page.iter().filter_map(|it| bank.customers().get(it)).flat_map(|it| &it.authors);
            (Vec::from_iter(keys.filter_map(|key| Phone::read(bank, *key))), bank.past().clone())
        });
        let (found, history) = query.await?;
        phones.extend(found);
        past = history;
    }
    let contacts = Contacts::load(app, &phones).await?;
    let signed = last_records(app, past, &phones).await?;
    for (phone, signed) in phones.iter_mut().zip(signed) {
        phone.contact = contacts.of(&phone.key).max(signed);
    }
    Ok((assess(place, &phones, app.clock.now()), phones, contacts))
}

/// Returns the latest time since which more than half of the phones have reached the bank. Neither a
/// traveller nor a phone that is switched off can move it alone.
fn majority_contact(phones: &[&Phone]) -> Option<u64> {
    let mut times = Vec::from_iter(phones.iter().filter_map(|it| it.silent_since()));
    times.sort_unstable();
    // A phone that lags the others by more than the time for claims has nothing left to lose.
    let oldest = times.last()?.saturating_sub(CoverTerms::PRESENT_SECONDS.into());
    times.retain(|it| *it >= oldest);
    Some(times[(times.len() - 1) / 2])
}

fn assess(place: Place, phones: &[Phone], now: u64) -> VillageSummary {
    // A frozen phone may be anywhere, and tells nothing of its village.
    let active = Vec::from_iter(phones.iter().filter(|it| !it.is_frozen));
    let heard = majority_contact(&active);
    let last_contact = heard.filter(|_| active.iter().any(|it| it.contact.is_some()));
    let is_silent_for = |seconds| !active.is_empty() && heard.is_none_or(|at| at + seconds < now);
    let held = Vec::from_iter(active.iter().map(|it| it.deadlines()));
    // Another trip would not renew what had run out before the last one, as on an unused phone.
    let first = |of: fn(&Deadlines) -> Option<u64>| {
        held.iter().filter_map(of).filter(|it| Some(*it) > last_contact).min()
    };
    let limits = held.iter().filter_map(|it| it.limit).filter(|it| it + EXPIRED_S > now);
    let expiring_before = |time| limits.clone().filter(|it| *it < time).count() as u64;
    let mut reserved = BTreeMap::<String, u64>::new();
    for phone in phones {
        *reserved.entry(phone.currency.code()).or_default() += phone.reserved_minor;
    }
    let interval = place.courier_days.map_or(SILENT_S, |days| u64::from(days) * DAY_S);
    let mut summary = VillageSummary {
        name: place.name,
        is_box: place.is_box,
        boxes: place.boxes.into_iter().collect(),
        status: VillageStatus::Ok,
        accounts: place.accounts.len() as u64,
        phones: phones.len() as u64,
        last_contact,
        silent: is_silent_for(SILENT_S),
        courier_days: place.courier_days,
        reserved,
        limits_until: first(|it| it.limit),
        cover_until: first(|it| it.cover),
        claims_until: first(|it| it.claims),
        unsettled: phones.iter().map(|it| it.unsettled).sum(),
        missing: phones.iter().map(|it| it.missing).sum(),
        expiring: expiring_before(now + EXPIRING_S) - expiring_before(now),
        expired: expiring_before(now),
    };
    // A village that is in contact renews its own limits, however soon they end.
    let horizon = if summary.silent { now + interval } else { now };
    // A phone that the others' contact has not reached still needs a courier before its deadlines.
    let has_stranded_phone = active.iter().zip(&held).any(|(phone, held)| {
        let mut ends = [held.limit, held.cover, held.claims].into_iter().flatten();
        phone.silent_since().is_some_and(|at| at + interval < now)
            && ends.any(|it| (now..now + interval).contains(&it))
    });
    if summary.first_deadline().is_some_and(|it| it < horizon) {
        summary.status = VillageStatus::Urgent;
    } else if is_silent_for(interval) || has_stranded_phone {
        summary.status = VillageStatus::Due;
    }
    summary
}
