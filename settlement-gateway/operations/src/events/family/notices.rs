//! Notifications for both parties to a delegation or guardianship (mandate). They are derived from
//! its activity log, so the wallet, Web Push and the Android app all show the same ones.

use super::digest;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, secret};
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::family_notices::{self, PUSHED, Pushed};
use hundi_gateway_storage::db::mandate_log::{self, Change, Entry};
use hundi_gateway_storage::db::mandates::{self, Kind, Mandate, party};
use hundi_gateway_storage::db::payment_approvals::{DECISIONS, Decision};
use hundi_gateway_storage::journal::StoreError;
use hundi_journal::account::CustomerId;
use hundi_service::money::{decimals, parse_currency};
use serde::Serialize;
use std::cmp::Reverse;

const LISTED_MAX: usize = 20;
const LISTED_SECONDS: u64 = 7 * 86_400;
/// The longest expected delay between a log entry and its feed event, in seconds.
const ANNOUNCE_SECONDS: u64 = 60;

/// A notification about a delegation or guardianship. It has every field of a payment's push
/// payload, because older wallets expect them.
#[derive(Serialize)]
pub struct FamilyNotice {
    /// The notification type, from which the wallet builds the localised text.
    what: &'static str,
    id: String,
    at: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    mandate: Option<String>,
    /// Name of the other party to the delegation or guardianship.
    name: Option<String>,
    payee: Option<String>,
    amount_minor: u64,
    currency: String,
    decimals: u32,
}

impl FamilyNotice {
    fn new(what: &'static str, id: String, at: u64, amount_minor: u64, currency: &str) -> Self {
        let decimals = parse_currency(currency).map_or(0, decimals);
        let currency = currency.to_owned();
        Self {
            what,
            id,
            at,
            mandate: None,
            name: None,
            payee: None,
            amount_minor,
            currency,
            decimals,
        }
    }
}

/// Lists the recent notices for `accounts`, newest first.
pub(super) async fn list(
    app: &Service,
    accounts: Vec<CustomerId>,
) -> Result<Vec<FamilyNotice>, Problem> {
    let week = digest::due_week(app, app.clock.now()).to_string();
    app.with_db_at(move |db, now| {
        let (all, mut found) = (mandates::of_accounts(db, &accounts)?, Vec::new());
        for mandate in &all {
            let log = mandate_log::recent(db, mandate)?;
            for entry in log.iter().filter(|it| it.at().abs_diff(now) < LISTED_SECONDS) {
                if let Some((what, to)) = classify(mandate, entry, &log)
                    && accounts.contains(&CustomerId(to))
                    && !is_answered(db, mandate, entry)?
                {
                    found.push((entry.clone(), mandate, (what, to)));
                }
            }
        }
        found.sort_by_key(|(entry, ..)| Reverse(entry.at_micros));
        let mut notices = Vec::new();
        for (entry, mandate, class) in found.into_iter().take(LISTED_MAX) {
            notices.push(render(db, mandate, &entry, class)?);
        }
        for account in &accounts {
            notices.extend(family_notices::find_digest(db, &account.0, &week)?.map(|it| {
                FamilyNotice::new(
                    "family-digest",
                    format!("{account}-{week}"),
                    it.at,
                    it.spent_minor,
                    &it.currency,
                )
            }));
        }
        notices.sort_by_key(|it| Reverse(it.at));
        Ok(notices)
    })
    .await
}

/// Returns the type and recipient of the notification that an activity log entry triggers, if any.
fn classify(mandate: &Mandate, entry: &Entry, log: &[Entry]) -> Option<(&'static str, [u8; 16])> {
    let is_violation =
        |it: &Entry| it.change.name() == "violated" && it.change.spend() == entry.change.spend();
    Some(match &entry.change {
        Change::Invited(_) if mandate.kind == Kind::Minor => ("family-minor", mandate.spender),
        Change::Invited(_) => ("family-delegation", mandate.spender),
        Change::Paid(spend) if spend.approval.is_some() => ("family-approved", mandate.spender),
        Change::Decided(_, Decision::Declined) => ("family-declined", mandate.spender),
        Change::Paid(_) if !log.iter().any(is_violation) => ("family-paid", mandate.supervisor),
        Change::Refused(..) => ("family-refused", mandate.supervisor),
        Change::Requested(..) => ("family-asked", mandate.supervisor),
        _ if is_violation(entry) => ("family-violated", mandate.supervisor),
        _ => return None,
    })
}

/// Whether the entry is an invitation or a request that no longer needs an answer.
fn is_answered(db: &dyn Database, mandate: &Mandate, entry: &Entry) -> Result<bool, StoreError> {
    Ok(match &entry.change {
        Change::Invited(_) => mandate.is_in_force() || mandate.has_ended(),
        Change::Requested(spend, _) => DECISIONS.get(db, &spend.reference)?.is_some(),
        _ => false,
    })
}

fn render(
    db: &dyn Database,
    mandate: &Mandate,
    entry: &Entry,
    (what, to): (&'static str, [u8; 16]),
) -> Result<FamilyNotice, StoreError> {
    let other = if to == mandate.spender { mandate.supervisor } else { mandate.spender };
    let spend = entry.change.spend();
    let id = format!(
        "{}-{}",
        CustomerId(spend.map_or(mandate.id.0, |it| it.reference)),
        entry.at_micros
    );
    Ok(FamilyNotice {
        mandate: Some(mandate.id.to_string()),
        name: Some(party(db, other)?.name),
        payee: spend.and_then(|it| it.payee).map(|it| party(db, it)).transpose()?.map(|it| it.name),
        ..FamilyNotice::new(what, id, entry.at(), spend.map_or(0, |it| it.minor), &mandate.currency)
    })
}

/// Returns the notifications to push for a feed event at time `at`, oldest first, and marks them as
/// pushed for all gateways. One event can cover several notifications and does not say which.
pub async fn take_unpushed(
    app: &Service,
    account: CustomerId,
    at: u64,
) -> Result<Vec<FamilyNotice>, Problem> {
    let id = account.0;
    loop {
        let before =
            app.with_db(move |db| PUSHED.add(db, &id, Some(id), Pushed::default())).await?;
        let mut notices = list(app, vec![account]).await?;
        let after =
            Pushed { ids: notices.iter().map(|it| it.id.clone()).collect(), nonce: secret()? };
        notices.retain(|it| {
            it.at.saturating_add(ANNOUNCE_SECONDS) >= at && !before.ids.contains(&it.id)
        });
        if notices.is_empty()
            || app
                .with_db(move |db| Ok(PUSHED.swap(db, &id, &before, &after)? == Some(after)))
                .await?
        {
            notices.reverse();
            return Ok(notices);
        }
    }
}
