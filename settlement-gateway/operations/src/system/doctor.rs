//! `doctor`: finds what makes a bank unsafe. A running gateway repeats the checks, so that the
//! command, the back office and the alerts show the same findings.

pub mod checks;
mod tls;

use super::{expiring_keys, offsite, status};
use hundi_gateway_runtime::recovery::files::BankFiles;
use hundi_gateway_runtime::telemetry::stalls::STALL_TIMEOUT;
use hundi_gateway_service::command::{Call, Command, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::Job;
use hundi_gateway_service::safety::erasure;
use hundi_gateway_service::{Service, run_on_thread};
use hundi_gateway_storage::db::damaged;
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::dto::staff::Role::Admin;
use hundi_gateway_types::dto::status::Finding;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::sync::Notify;
use utoipa::ToSchema;

pub fn commands() -> Vec<Command> {
    let run = |call: Call| async move {
        offsite::check_now(&call.app);
        examine(&call.app).await
    };
    vec![read("/v1/doctor", "Check that the bank is set up safely", run).requires_role(Admin)]
}

/// Every check, in the order of a report.
pub const CHECKS: [&str; 14] = [
    "books",
    "backups",
    "mirror",
    "offsite",
    "jobs",
    "disks",
    "keys",
    "tls",
    "clock",
    "mesh",
    "staff",
    "fraud_rules",
    "pool",
    "advances",
];
/// The checks that need the journal or the customer database.
const OF_STORES: [&str; 8] =
    ["mirror", "offsite", "jobs", "clock", "staff", "fraud_rules", "pool", "advances"];

const INTERVAL: Duration = Duration::from_secs(60);

/// The result of all checks.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct DoctorReport {
    /// What is unsafe.
    pub findings: Vec<Finding>,
    /// The checks without a finding. One that could not run is in neither list.
    pub passed: Vec<String>,
}

impl DoctorReport {
    /// Adds the findings from the stores, or the reason why they cannot be read.
    pub fn new(mut findings: Vec<Finding>, of_stores: Result<Vec<Finding>, String>) -> Self {
        let skipped = if of_stores.is_ok() { &[][..] } else { &OF_STORES };
        findings.extend(of_stores.unwrap_or_else(|why| {
            let fix = "check the disks and the database, or run `hundi-gateway restore`. If the bank is new, start its gateway";
            vec![Finding::new("books", format!("the books cannot be read: {why}"), fix)]
        }));
        findings.sort_by_key(|it| CHECKS.iter().position(|check| *check == it.check));
        let has_passed =
            |check: &&str| !skipped.contains(check) && findings.iter().all(|it| it.check != *check);
        Self {
            passed: CHECKS.into_iter().filter(has_passed).map(str::to_owned).collect(),
            findings,
        }
    }
}

#[derive(Debug, Default)]
struct Latest {
    findings: Mutex<Vec<Finding>>,
    is_stale: Notify,
}

pub(super) fn latest(app: &Service) -> Vec<Finding> {
    app.domain::<Latest>().findings.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

/// Repeats the checks now.
pub(super) fn refresh(app: &Service) {
    app.domain::<Latest>().is_stale.notify_one();
}

/// Repeats the checks. A sandbox has nothing to protect.
pub fn job() -> Job {
    Job::new("doctor", INTERVAL, |app| Box::pin(async { examine(app).await.map(drop) }))
        .woken_by(|app| &app.domain::<Latest>().is_stale)
        .only_if(|app| !app.state.config.is_sandbox)
}

async fn examine(app: &Service) -> Result<DoctorReport, Problem> {
    let (deployment, now) = (Arc::clone(&app.deployment), app.clock.now());
    let (mut findings, is_stalled) =
        run_on_thread(move |_| checks::of_machine(&deployment, now)).await?;
    findings.extend(offsite::findings(app).chain(overdue_jobs(app)));
    if !is_stalled {
        findings.extend(unnamed_archives(app).await);
    }
    let of_stores = match is_stalled || app.monitor.is_commit_stalled() {
        true => None,
        false => tokio::time::timeout(2 * STALL_TIMEOUT, of_stores(app)).await.ok(),
    };
    let of_stores =
        of_stores.map_or(Err(checks::STALLED.to_owned()), |it| it.map_err(|it| it.to_dto().detail));
    let report = DoctorReport::new(findings, of_stores);
    for check in CHECKS {
        app.monitor
            .metrics
            .set_findings(check, report.findings.iter().filter(|it| it.check == check).count());
    }
    app.domain::<Latest>()
        .findings
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .clone_from(&report.findings);
    Ok(report)
}

/// Reports the jobs that have failed or hung for five minutes, once for each cause.
fn overdue_jobs(app: &Service) -> Vec<Finding> {
    let mut by_error = BTreeMap::<_, Vec<_>>::new();
    // The checks `offsite` and `backups` report those jobs.
    let jobs = app.monitor.jobs.list().into_iter().filter(|it| !offsite::is_own(it));
    for job in jobs.filter(|it| it.is_overdue && it.name != "backups") {
        by_error.entry(job.error.unwrap_or_default()).or_default().push(job.name);
    }
    let finding = |(error, names): (String, Vec<String>)| {
        let problem = format!("background work keeps failing ({}): {error}", names.join(", "));
        Finding::new("jobs", problem, "find the cause in the gateway's log")
    };
    by_error.into_iter().map(finding).collect()
}

/// Finds the listed nodes that look like archive nodes, but get no customer's records. A mesh node
/// that does not answer is reported by the other checks.
async fn unnamed_archives(app: &Service) -> Vec<Finding> {
    let mesh = tokio::time::timeout(STALL_TIMEOUT, status::mesh(app)).await;
    let finding = |key: String| {
        let problem = format!("the node {key} is in `peers`, but gets no customer's records");
        Finding::new("mesh", problem, "if it is your archive node, add it to `archive_nodes`")
    };
    mesh.into_iter().flatten().flat_map(|it| it.unnamed_archives).map(finding).collect()
}

async fn of_stores(app: &Service) -> Result<Vec<Finding>, Problem> {
    let (deployment, clock) = (Arc::clone(&app.deployment), app.clock.clone());
    let mut findings = app.with_db(move |db| checks::of_database(&deployment, db)).await?;
    findings.extend(app.bank.ask(move |bank| checks::of_books(bank, &clock)).await?);
    findings.extend(crate::reports::general_ledger::posting::finding(app).await?);
    for (kind, id) in app.with_db(damaged::list).await? {
        let problem = format!("the row {id} of the collection `{kind}` is damaged, and not used");
        let fix = "stop the gateway and run `hundi-gateway restore`, which takes it from the mirror. On PostgreSQL, correct it in the table `drawer`";
        findings.push(Finding::new("books", problem, fix));
    }
    for (store, why) in app.monitor.unwritable_stores() {
        findings.push(Finding::new(
            "disks",
            format!("{store} is not writable: {why}"),
            checks::DISK_FIX,
        ));
    }
    findings.extend(erasure::purge_failure(app).map(|why| {
        let fix = "make the gateway's user the owner of the database and its tables, leave room for a copy of the largest, and end any long transaction";
        Finding::new("disks", format!("erased customers may still be in PostgreSQL's files: {why}"), fix)
    }));
    if let Err(error) = BankFiles::read_keys(&app.deployment.dir) {
        let problem = format!("the list of the bank's keys cannot be read: {error}");
        findings.push(Finding::new("keys", problem, "repair that before you stop the gateway"));
    } else if status::have_keys_changed(app) {
        let dir = app.deployment.dir.clone();
        if let Err(error) = app.with_db(move |db| Ok(BankFiles::save_pending(&dir, db))).await? {
            tracing::warn!(%error, "cannot store the new certificates; will retry");
        }
        findings.push(Finding::new(
            "keys",
            "a key was rotated or retired, but is still in use",
            "restart the gateway",
        ));
    }
    for key in expiring_keys::of_bank(app).await? {
        let problem =
            format!("the API key \"{}\" expires on {}", key.name, show_moment(key.expires_at));
        findings.push(Finding::new(
            "keys",
            problem,
            format!("run `hundi-gateway api-key rotate {}`", key.id),
        ));
    }
    Ok(findings)
}
