//! Device integrity: stores and logs the signs of tampering (signals) that devices report about
//! themselves, and applies the bank's policy to them.
//!
//! A restriction is never stored. It is computed from the latest report and the current policy, so
//! a change to either can lift it.

use hundi_gateway_runtime::config::android::IntegrityPolicy;
use hundi_gateway_service::audit_log::DEVICE_ACTOR;
use hundi_gateway_service::command::{Call, Command, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, parse_author, random};
use hundi_gateway_storage::db::change_requests::{self, ChangeRequest};
use hundi_gateway_storage::db::integrity::{LastChange, REPORTS, StoredReport};
use hundi_gateway_storage::db::{Database, erase};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::text::is_bidi_control;
use hundi_gateway_types::dto::change_requests::State;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::integrity::{DeviceIntegrity, IntegrityDecision, IntegrityReport};
use hundi_journal::account::CustomerId;
use hundi_ledger::device_request::ASKING_SECONDS_MAX;
use hundi_ledger::id::{AuthorId, PublicKey};
use serde_json::json;
use std::time::Duration;

const SIGNALS_MAX: usize = 32;
const SIGNAL_BYTES_MAX: usize = 64;
/// Length to which descriptive fields, such as the model, are truncated.
const TEXT_CHARS_MAX: usize = 64;
/// Maximum number of times a device's integrity report may change in [`WINDOW_SECONDS`]. Each
/// change adds a permanent audit log entry.
const CHANGES_MAX: u32 = 12;
const WINDOW_SECONDS: u64 = 86_400;
/// If the stored report's timestamp is more than this ahead of a new report's, the bank's clock
/// must have been set back, so the new report replaces it.
const AHEAD_SECONDS_MAX: u64 = 3 * ASKING_SECONDS_MAX;
const MICROS_PER_SECOND: u64 = 1_000_000;

pub fn commands() -> Vec<Command> {
    vec![
        read("/v1/devices/{author}/integrity", "Get a device's integrity report", show)
            .scopes(&[Read]),
    ]
}

async fn show(Call { app, at: author, .. }: Call) -> Result<DeviceIntegrity, Problem> {
    let author = parse_author(&app, &author)?;
    if app.bank.ask(move |bank| bank.authors().get(&author.key).is_none()).await? {
        return Err(Problem::not_found(format!("{author} is not enrolled: check the device ID")));
    }
    let stored = app.with_db(move |db| REPORTS.get(db, &author.key.0)).await?;
    let decision = stored.as_ref().map(|it| app.android.integrity.decide(&it.report.signals));
    let (reported_at, report) = stored.map(|it| (it.signed_at, it.report)).unzip();
    Ok(DeviceIntegrity::new(decision, reported_at, report))
}

/// Returns the reported signs of tampering for which a device is restricted, or `None` if it is
/// unrestricted.
pub async fn restriction(
    app: &Service,
    device: PublicKey,
) -> Result<Option<Vec<&'static str>>, Problem> {
    let policy = &app.android.integrity;
    if policy.restrict.is_empty() {
        return Ok(None);
    }
    let stored = app.with_db(move |db| REPORTS.get(db, &device.0)).await?;
    let signals = stored.map(|it| it.report.signals).unwrap_or_default();
    let causes = policy.restrict.iter().copied().filter(|it| signals.contains(*it));
    Ok((policy.decide(&signals) == IntegrityDecision::Restrict).then(|| causes.collect()))
}

/// Fails if the device is restricted for failing integrity checks, so that staff cannot give it an
/// offline spending limit.
pub(super) async fn check_unrestricted(app: &Service, device: PublicKey) -> Result<(), Problem> {
    let Some(signals) = restriction(app, device).await? else { return Ok(()) };
    let detail = format!(
        "the bank's integrity policy allows no offline limit for this device, which reports {}: \
         ask the customer to fix that and open the app, or invite another phone",
        signals.join(", ")
    );
    Err(Problem::conflict(detail).with_code(ErrorCode::DeviceRestricted))
}

/// Stores a device's integrity report, unless a newer one is stored. Returns the policy's resulting
/// decision for the device.
pub async fn submit(
    app: &Service,
    (author, customer): (AuthorId, CustomerId),
    report: IntegrityReport,
    signed_at: u64,
) -> Result<IntegrityDecision, Problem> {
    let (id, policy) = (random()?, app.android.integrity.clone());
    let report = sanitise(report)?;
    let submission = Submission { id, report, signed_at, at_micros: app.clock.micros() };
    let stored = app.with_db(move |db| store(db, (author, customer), &submission, &policy));
    let stored = stored.await??;
    if stored.change.id == id {
        // The new report may have lifted a restriction, so let the device's offline limit be topped
        // up.
        app.monitor.renewals.on_contact(author.key);
    }
    Ok(app.android.integrity.decide(&stored.report.signals))
}

/// Validates an integrity report and limits its size. Descriptive fields are cleaned instead of
/// rejected, so that an unusual model name cannot hide signs of tampering.
fn sanitise(mut report: IntegrityReport) -> Result<IntegrityReport, Problem> {
    let is_name = |name: &String| {
        (1..=SIGNAL_BYTES_MAX).contains(&name.len()) && name.bytes().all(|it| it.is_ascii_graphic())
    };
    if report.signals.len() > SIGNALS_MAX || !report.signals.iter().all(is_name) {
        return Err(Problem::input(format!(
            "report at most {SIGNALS_MAX} signals, each of 1 to {SIGNAL_BYTES_MAX} visible ASCII characters"
        )));
    }
    let texts = [&mut report.model, &mut report.app_version, &mut report.keystore];
    for text in texts.into_iter().flatten() {
        let visible = text.chars().filter(|it| !it.is_control() && !is_bidi_control(*it));
        *text = visible.take(TEXT_CHARS_MAX).collect();
    }
    Ok(report)
}

/// An incoming integrity report, with the ID and time to use in the audit log if it differs from
/// the stored one.
struct Submission {
    id: [u8; 16],
    report: IntegrityReport,
    signed_at: u64,
    at_micros: u64,
}

impl Submission {
    /// Whether this report replaces the stored one. Reports from the same second have no order, so
    /// the stricter one wins.
    fn supersedes(&self, stored: &StoredReport, policy: &IntegrityPolicy) -> bool {
        (self.signed_at, policy.decide(&self.report.signals))
            > (stored.signed_at, policy.decide(&stored.report.signals))
            || stored.signed_at.saturating_sub(self.signed_at) > AHEAD_SECONDS_MAX
    }

    /// Builds the record that replaces `stored`. Fails if the device changes its integrity report
    /// too often.
    fn record(
        &self,
        stored: Option<&StoredReport>,
        policy: &IntegrityPolicy,
    ) -> Result<StoredReport, Problem> {
        let Self { id, signed_at, at_micros, .. } = *self;
        let (decision, now) = (policy.decide(&self.report.signals), at_micros / MICROS_PER_SECOND);
        let first = LastChange { id, at_micros, decision, window_start: now, window_count: 1 };
        let change = match stored {
            Some(it) if it.report == self.report && it.change.decision == decision => it.change,
            Some(it) if now.abs_diff(it.change.window_start) < WINDOW_SECONDS => {
                let LastChange { window_start, window_count, .. } = it.change;
                // A report that restricts the device further bypasses the rate limit. That adds at
                // most two audit log entries.
                if window_count >= CHANGES_MAX && decision <= it.change.decision {
                    let detail = "this phone's integrity report changes too often: try again later";
                    let wait = Duration::from_secs(window_start + WINDOW_SECONDS - now);
                    return Err(Problem::too_many(detail, wait));
                }
                LastChange { window_start, window_count: window_count + 1, ..first }
            }
            _ => first,
        };
        Ok(StoredReport { report: self.report.clone(), signed_at, change })
    }
}

/// Stores a submission by compare-and-swap and returns the latest record.
///
/// Every record is logged before it is returned or replaced, so each change is logged exactly once
/// even if gateways race. After a crash between the two writes, the next report adds the entry.
fn store(
    db: &dyn Database,
    (author, customer): (AuthorId, CustomerId),
    submission: &Submission,
    policy: &IntegrityPolicy,
) -> Result<Result<StoredReport, Problem>, StoreError> {
    if erase::is_erased(db, &customer)? {
        return Ok(Err(Problem::not_found("this account no longer exists")));
    }
    let key = &author.key.0;
    let mut current = REPORTS.get(db, key)?;
    loop {
        if let Some(stored) = &current {
            log_once(db, (author, customer), stored)?;
            if !submission.supersedes(stored, policy) {
                return Ok(Ok(stored.clone()));
            }
        }
        current = match (submission.record(current.as_ref(), policy), &current) {
            (Ok(new), Some(stored)) => REPORTS.swap(db, key, stored, &new)?,
            (Ok(new), None) => Some(REPORTS.add(db, key, Some(customer.0), new)?),
            (Err(problem), _) => return Ok(Err(problem)),
        };
    }
}

/// Adds the audit log entry for a record's last change, unless it exists.
fn log_once(
    db: &dyn Database,
    (author, customer): (AuthorId, CustomerId),
    StoredReport { report, change, .. }: &StoredReport,
) -> Result<(), StoreError> {
    if change_requests::exists(db, &change.id)? {
        return Ok(());
    }
    let body = json!({
        "author": author.to_string(),
        "decision": change.decision,
        "signals": report.signals,
        "device_model": report.model,
        "sdk": report.sdk,
        "app_version": report.app_version,
        "keystore": report.keystore,
    });
    let entry = ChangeRequest {
        id: change.id,
        asked: change.at_micros,
        who: DEVICE_ACTOR.to_owned(),
        path: "/v1/account/integrity".to_owned(),
        body: body.to_string(),
        reason: String::new(),
        state: State::Done,
        answer: json!({ "decision": change.decision }).to_string(),
        colleague: String::new(),
        colleague_reason: String::new(),
        decided: change.at_micros / MICROS_PER_SECOND,
        account: customer.to_string(),
    };
    change_requests::add(db, &entry)
}
