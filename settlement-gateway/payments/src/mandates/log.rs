//! The activity log of a delegation or guardianship (mandate), which both parties can read.

use super::find_own;
use hundi_gateway_service::command::find;
use hundi_gateway_service::current_customer::{Call, Command};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{self, numeric_cursor};
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::mandate_log::{self, Change, Entry, PAGE_ENTRIES};
use hundi_gateway_storage::db::mandates::{self, Kind};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::merchant_category::Group;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::mandates::{Party, SpendingPolicy};
use hundi_journal::account::CustomerId;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

pub(super) fn commands() -> Vec<Command> {
    let log = |kind: Kind, path, summary| {
        find(path, summary, move |call, filter| page(call, kind, filter)).scopes(&[Read])
    };
    vec![
        log(Kind::Delegation, "/v1/delegations/{id}/log", "Read a delegation's log"),
        log(Kind::Minor, "/v1/minors/{id}/log", "Read a guardianship's log"),
    ]
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct LogFilter {
    /// Pagination cursor: the `next` value of the previous page.
    // Wallets and generated clients of 0.2.0 send `before`.
    #[serde(alias = "before", default, deserialize_with = "numeric_cursor")]
    after: Option<u64>,
    /// Only entries at or after this time, in Unix seconds.
    since: Option<u64>,
    /// The page size, up to 200, which is the default.
    limit: Option<usize>,
}

/// A page of a mandate's log, newest first.
#[derive(Serialize, ToSchema)]
struct MandateLog {
    entries: Vec<MandateLogEntry>,
    next: Option<u64>,
}

/// A change, payment, refusal or approval. Fields that do not apply are null.
#[derive(Default, Serialize, ToSchema)]
struct MandateLogEntry {
    #[serde(rename = "type")]
    kind: String,
    at: u64,
    amount_minor: Option<u64>,
    payee: Option<Party>,
    /// The payee's category group.
    category: Option<&'static str>,
    payment: Option<String>,
    approval: Option<String>,
    /// The error code of the rule that the payment broke.
    code: Option<String>,
    policy: Option<SpendingPolicy>,
}

async fn page(
    Call { app, by: me, at: id, .. }: Call,
    kind: Kind,
    filter: LogFilter,
) -> Result<MandateLog, Problem> {
    let size = paging::size(filter.limit, PAGE_ENTRIES)?;
    let (mandate, _) = find_own(&app, &me, kind, &id).await?;
    app.with_db(move |db| {
        let mut found = mandate_log::page(db, &mandate, filter.after)?;
        found.retain(|it| Some(it.at()) >= filter.since);
        let next = found.get(size - 1).map(|it| it.at_micros);
        // The cursor is a time, so entries of the same microsecond stay on one page.
        found.retain(|it| Some(it.at_micros) >= next);
        Ok(MandateLog {
            entries: found.iter().map(|it| render(db, it)).collect::<Result<_, _>>()?,
            next,
        })
    })
    .await
}

fn render(db: &dyn Database, entry: &Entry) -> Result<MandateLogEntry, StoreError> {
    let change = &entry.change;
    let prefix = if matches!(change, Change::Requested(..) | Change::Decided(..)) {
        "approval_"
    } else {
        ""
    };
    let mut shown = MandateLogEntry {
        kind: format!("{prefix}{}", change.name()),
        at: entry.at(),
        ..MandateLogEntry::default()
    };
    match change {
        Change::Invited(mandate) => shown.policy = Some((&mandate.policy).into()),
        Change::Policy(policy) => shown.policy = Some((&**policy).into()),
        Change::Paid(spend) => shown.payment = Some(CustomerId(spend.reference).to_string()),
        Change::Refused(_, code) | Change::Violated(_, code) | Change::Requested(_, code) => {
            shown.code = Some(code.clone())
        }
        _ => {}
    }
    let Some(spend) = change.spend() else { return Ok(shown) };
    shown.amount_minor = Some(spend.minor);
    shown.approval = spend.approval.map(|it| it.to_string());
    if let Some(payee) = spend.payee {
        shown.payee = Some(mandates::party(db, payee)?);
        shown.category =
            mandates::category(db, &CustomerId(payee))?.and_then(Group::of).map(Group::name);
    }
    Ok(shown)
}
