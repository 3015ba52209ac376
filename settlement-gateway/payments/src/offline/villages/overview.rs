//! Back-office overview of villages without internet: when each last reached the bank, and which
//! phones need a courier's visit. A request reads only the accounts of the villages that it shows.

use hundi_gateway_service::Service;
use hundi_gateway_service::command::Call;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging;
use hundi_gateway_storage::db::villages;
use hundi_gateway_types::base::bounds::DB_PAGE_ROWS;
use hundi_gateway_types::base::terminal_key;
use hundi_gateway_types::dto::villages::{VillageDetail, VillagePhone, VillageSummary, Villages};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_journal::past::{EventHistory, Topic};
use hundi_journal::state::EntryStatus;
use hundi_ledger::id::{AuthorId, NetworkId, PublicKey, Serial};
use hundi_ledger::record::entry::Class;
use hundi_node_runtime::api::pagination::Pagination;
use hundi_node_runtime::village::VillageName;
use std::cmp::Reverse;

const VILLAGES_PER_PAGE: usize = 25;
/// Maximum number of phones listed on a village's page.
const PHONES_MAX: usize = 500;
/// An offline limit is shown as expiring this many seconds before its expiry. A connected phone
/// renews it two days ahead.
const EXPIRING_S: u64 = 24 * 3_600;
/// Seconds for which an expired offline limit is still reported. After that, the phone counts as
/// unused.
const EXPIRED_S: u64 = 30 * 24 * 3_600;
/// Seconds without contact after which a village is shown as silent. A default offline limit then
/// has one day left.
const SILENT_S: u64 = 2 * 24 * 3_600;
/// A spending grant issued within this many seconds after a village's contact with the bank is
/// assumed to have reached the phone.
const ANSWER_S: u64 = 3_600;
/// Number of a phone's newest spending grants to examine. It exceeds the number that the bank
/// issues while the phone is out of contact.
const GRANTS_MAX: usize = 16;

/// One phone's offline payment state, as the bank's ledger records it.
struct Phone {
    key: PublicKey,
    account: CustomerId,
    /// Upper bound on the number of the journal event in which the phone's last signed record
    /// arrived.
    changed: u64,
    unsettled: u64,
    missing: u64,
    /// Issue time of the phone's first spending grant, which it received during enrolment.
    first_issued: u64,
    /// Issue and expiry times of the phone's newest spending grants. Empty if the phone is frozen
    /// or its last grant is closed.
    grants: Vec<(u64, u64)>,
    limit_until: Option<u64>,
}

impl Phone {
    fn read(bank: &Bank, key: PublicKey) -> Option<Self> {
        let author = bank.authors().get(&key).filter(|_| !terminal_key::is_terminal(bank, &key))?;
        let first = author.undecided_from();
        let open = author.index.range((Class::Money, 0)..=(Class::Money, u32::MAX));
        let entries =
            open.clone().flat_map(|(_, ids)| ids).filter_map(|id| bank.open_entries().get(id));
        let unsettled =
            entries.filter(|it| !matches!(it.standing, EntryStatus::Decided(_))).count();
        let ahead = open.filter_map(|((_, sequence), _)| sequence.checked_sub(first));
        let numbered = ahead.clone().next_back().map_or(0, |last| u64::from(last) + 1);
        let grants = author.grants.values().filter(|it| it.grant.serial != Serial::ENROLMENT);
        let is_over =
            author.freeze.is_some() || grants.clone().next_back().is_some_and(|it| it.closed);
        let newest = grants.clone().rev().take(if is_over { 0 } else { GRANTS_MAX });
        Some(Self {
            key,
            account: author.customer,
            changed: author.changed,
            unsettled: unsettled as u64,
            missing: numbered - ahead.count() as u64,
            first_issued: grants.clone().next().map_or(0, |it| it.grant.not_before.into()),
            grants: newest.map(|it| (it.grant.not_before.into(), it.grant.expiry.into())).collect(),
            limit_until: None,
        })
    }

    /// Computes when the offline limit that the phone actually holds expires. Ignores spending
    /// grants issued after the village's last contact, which cannot have reached the phone.
    fn find_limit(&mut self, last_contact: Option<u64>, now: u64) {
        let reached = self.first_issued.max(last_contact.unwrap_or(0)) + ANSWER_S;
        let held = self.grants.iter().filter(|(issued, _)| *issued <= reached);
        self.limit_until = held.map(|(_, expiry)| *expiry).max().filter(|it| it + EXPIRED_S > now);
    }

    fn expires_before(&self, time: u64) -> bool {
        self.limit_until.is_some_and(|until| until < time)
    }
}

pub(super) async fn list(Call { app, .. }: Call, query: Pagination) -> Result<Villages, Problem> {
    let size = paging::size(query.limit, VILLAGES_PER_PAGE)?;
    let mut last =
        query.after.map(|name| name.parse::<VillageName>()).transpose().map_err(Problem::input)?;
    let mut page = Villages { villages: Vec::new(), next: None };
    while let Some(village) = app.with_db(move |db| villages::next(db, last.as_ref())).await? {
        if page.villages.len() == size {
            page.next = page.villages.last().map(|it| it.name.clone());
            break;
        }
        page.villages.extend(summarise(&app, village.clone()).await?.map(|(summary, _)| summary));
        last = Some(village);
    }
    Ok(page)
}

pub(super) async fn show(Call { app, at: name, .. }: Call) -> Result<VillageDetail, Problem> {
    let found = summarise(&app, name.parse().map_err(Problem::input)?).await?;
    let (village, mut phones) =
        found.ok_or_else(|| Problem::not_found("no account is in this village"))?;
    let (now, bank) = (app.clock.now(), app.number);
    phones
        .sort_by_key(|it| (Reverse(it.unsettled + it.missing), it.limit_until.unwrap_or(u64::MAX)));
    let more = phones.len().saturating_sub(PHONES_MAX) as u64;
    let phones = app.with_db(move |db| {
        let row = |phone: Phone| {
            Ok(VillagePhone {
                author: AuthorId { bank, key: phone.key }.to_string(),
                account: phone.account.to_string(),
                name: db.account(&phone.account)?.map(|row| row.name),
                unsettled: phone.unsettled,
                missing: phone.missing,
                limit_until: phone.limit_until,
                expired: phone.expires_before(now),
            })
        };
        phones.into_iter().take(PHONES_MAX).map(row).collect()
    });
    Ok(VillageDetail { village, phones: phones.await?, more })
}

async fn summarise(
    app: &Service,
    village: VillageName,
) -> Result<Option<(VillageSummary, Vec<Phone>)>, Problem> {
    let residents = app.with_db(move |db| villages::residents(db, &village)).await?;
    let Some((name, accounts)) = residents else { return Ok(None) };
    let (mut phones, mut past) = (Vec::new(), EventHistory::default());
    // Query in pages, so that payment settlement can run in between.
    for page in accounts.chunks(DB_PAGE_ROWS).map(Vec::from) {
        let query = app.bank.ask(move |bank| {
            let keys =
                page.iter().filter_map(|it| bank.customers().get(it)).flat_map(|it| &it.authors);
            (Vec::from_iter(keys.filter_map(|key| Phone::read(bank, *key))), bank.past().clone())
        });
        let (found, history) = query.await?;
        phones.extend(found);
        past = history;
    }
    let (network, now) = (app.network, app.clock.now());
    let devices = phones.iter().map(|phone| (phone.changed, phone.key)).collect();
    let last_contact =
        app.with_journal(move |_| Ok(last_contact(&past, &network, devices))).await?;
    phones.iter_mut().for_each(|phone| phone.find_limit(last_contact, now));
    let expiring_before = |time| phones.iter().filter(|it| it.expires_before(time)).count() as u64;
    let summary = VillageSummary {
        name,
        accounts: accounts.len() as u64,
        phones: phones.len() as u64,
        last_contact,
        silent: last_contact.is_some_and(|at| at + SILENT_S < now),
        unsettled: phones.iter().map(|it| it.unsettled).sum(),
        missing: phones.iter().map(|it| it.missing).sum(),
        expiring: expiring_before(now + EXPIRING_S) - expiring_before(now),
        expired: expiring_before(now),
    };
    Ok(Some((summary, phones)))
}

/// Returns when the bank last received a signed record from any of these devices. Skips devices
/// that have not changed since the newest record found so far.
fn last_contact(
    past: &EventHistory,
    network: &NetworkId,
    mut devices: Vec<(u64, PublicKey)>,
) -> Option<u64> {
    devices.sort_unstable();
    let mut latest: Option<(u64, u64)> = None;
    while let Some((_, key)) =
        devices.pop().filter(|(changed, _)| Some(*changed) > latest.map(|it| it.0))
    {
        let last = past.about(network, &Topic::Author(key), u64::MAX, 1).pop();
        latest = latest.max(last.map(|event| (event.number, event.at)));
    }
    latest.map(|(_, at)| at)
}
