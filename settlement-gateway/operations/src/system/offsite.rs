//! The jobs that keep the off-site copy current, and what `status` and `doctor` say of it.
//!
//! Both run on threads of their own, and a payment only ever adds a row to the mirror's outbox.

use super::backups::check_room;
use hundi_gateway_runtime::recovery::offsite::{Shipment, Shipper};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::jobs::{Job, Next};
use hundi_gateway_service::{Service, blocking, run_on_thread};
use hundi_gateway_storage::stale_marker::{self, StaleJournal};
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::dto::status::{Finding, JobStatus};
use hundi_journal::input::Input;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;
use tokio::sync::Notify;

const INCREMENTS: &str = "offsite";
const BASES: &str = "offsite_bases";
/// How often the objects at the address are compared with what was uploaded.
const CHECK_EVERY: Duration = Duration::from_secs(600);
const NAMES_SHOWN_MAX: usize = 5;

#[derive(Default)]
struct Offsite {
    shipper: OnceLock<Arc<Shipper>>,
    /// See [`Shipment::Until`].
    until: Mutex<Option<u64>>,
    is_base_wanted: Notify,
    is_shipment_wanted: Notify,
}

fn until(app: &Service) -> MutexGuard<'_, Option<u64>> {
    app.domain::<Offsite>().until.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the Unix time up to which the copy has every change.
pub(super) fn copied_until(app: &Service) -> Option<u64> {
    *until(app)
}

fn unsigned(app: &Service) -> Vec<String> {
    app.domain::<Offsite>().shipper.get().map(|it| it.unsigned()).unwrap_or_default()
}

pub fn jobs(app: &Service) -> Vec<Job> {
    if !is_enabled(app) {
        return vec![
            Job::new(INCREMENTS, CHECK_EVERY, |app| Box::pin(empty_outbox(app)))
                .only_if(|app| app.db.outbox().is_some_and(|it| !matches!(it.series(), Ok(None)))),
        ];
    }
    vec![
        Job::new(INCREMENTS, app.deployment.backups.offsite_every, |app| Box::pin(ship(app)))
            .woken_by(|app| &app.domain::<Offsite>().is_shipment_wanted),
        Job::new(BASES, CHECK_EVERY, |app| Box::pin(maintain_base(app)))
            .woken_by(|app| &app.domain::<Offsite>().is_base_wanted)
            .long(),
    ]
}

/// With `mirror = "waived"`, there is nothing to copy.
fn is_enabled(app: &Service) -> bool {
    app.deployment.backups.offsite.is_some() && app.db.outbox().is_some()
}

/// Ends the series of an address that is no longer set.
async fn empty_outbox(app: &Service) -> Result<Next, Problem> {
    app.with_db(|db| db.outbox().map_or(Ok(()), |it| it.end_series())).await.map(|()| Next::Done)
}

/// Builds the shipper at its first use, so that wrong credentials do not keep a bank from starting.
async fn shipper(app: &Service) -> Result<Arc<Shipper>, Problem> {
    let built = &app.domain::<Offsite>().shipper;
    if let Some(shipper) = built.get() {
        return Ok(Arc::clone(shipper));
    }
    let (bank, outbox, keys) =
        (Arc::clone(&app.deployment), app.db.outbox(), Arc::clone(&app.keys));
    let new = blocking(move || match bank.backups.offsite.as_ref().zip(outbox) {
        Some((address, outbox)) => Shipper::new((&bank, address), outbox, keys),
        None => Err(io::Error::other("there is no mirror to copy")),
    });
    let new = new.await?.map_err(Problem::conflict)?;
    Ok(Arc::clone(built.get_or_init(|| Arc::new(new))))
}

async fn ship(app: &Service) -> Result<Next, Problem> {
    let (shipper, now) = (shipper(app).await?, app.clock.now());
    let (is_stopped, were_unsigned) = (app.monitor.snapshot().stopped, unsigned(app));
    let shipped = run_on_thread(move |_| match shipper.series()? {
        // A stopped bank's books may be incomplete, and must not displace a good series.
        None if is_stopped => Ok(None),
        _ => shipper.ship(now).map(Some),
    });
    let Some(shipment) = shipped.await?.map_err(Problem::conflict)? else { return Ok(Next::Idle) };
    let at = if let Shipment::Until(at) = shipment { Some(at) } else { None };
    let before = std::mem::replace(&mut *until(app), at);
    if before.is_some() != at.is_some() || were_unsigned != unsigned(app) {
        super::doctor::refresh(app);
    }
    match shipment {
        Shipment::Until(_) => {}
        Shipment::NeedsBase => check_now(app),
        Shipment::Ahead => stop_as_rolled_back(app).await?,
    }
    Ok(Next::Wait)
}

/// Ships the last commits of a gateway that is shutting down.
pub async fn flush(app: &Service) {
    if is_enabled(app)
        && let Err(problem) = ship(app).await
    {
        tracing::warn!(
            error = problem.to_dto().detail,
            "the off-site copy lacks the last changes until the next start"
        );
    }
}

/// Stops the bank, and leaves its series as it is for a restore.
async fn stop_as_rolled_back(app: &Service) -> Result<(), Problem> {
    let doubt = "the off-site copy has changes that these books lack. If the bank now runs on another \
                 machine, stop this gateway for good. If an old image was put back, stop it, move \
                 the mirror and `journal` aside, and `restore` the off-site copy";
    tracing::error!("{doubt}");
    let marker = StaleJournal::unconfirmed(doubt.to_owned());
    app.bank.handle(vec![Input::Restored { since: app.clock.now() }]).await?;
    app.with_db(move |db| stale_marker::save(db, Some(&marker))).await?;
    empty_outbox(app).await.map(drop)
}

/// Compares the objects at the address with what was uploaded, and replaces any that are lost.
pub(super) fn check_now(app: &Service) {
    app.domain::<Offsite>().is_base_wanted.notify_one();
}

async fn maintain_base(app: &Service) -> Result<Next, Problem> {
    let (shipper, now) = (shipper(app).await?, app.clock.now());
    let (bank, is_stopped) = (Arc::clone(&app.deployment), app.monitor.snapshot().stopped);
    let done = run_on_thread(move |is_wanted| {
        let Some(series) = shipper.series()?.filter(|_| !is_stopped) else { return Ok(None) };
        let is_due = shipper.is_base_due(&series, now)?;
        if is_due {
            // The test needs the downloaded file, and both stores.
            let bytes =
                bank.mirror.as_ref().map_or(Ok(0), |it| it.metadata().map(|it| it.len()))?;
            check_room(&bank.dir, bytes.saturating_mul(2))?;
            shipper.renew_base(&series, now, is_wanted)?;
        }
        io::Result::Ok(Some(is_due))
    });
    let is_renewed = done.await?.map_err(Problem::conflict)?;
    if is_renewed == Some(true) {
        app.domain::<Offsite>().is_shipment_wanted.notify_one();
    }
    Ok(is_renewed.map_or(Next::Idle, |_| Next::Wait))
}

pub(super) fn is_own(job: &JobStatus) -> bool {
    [INCREMENTS, BASES].contains(&&*job.name)
}

pub(super) fn findings(app: &Service) -> impl Iterator<Item = Finding> {
    let names = unsigned(app);
    let intrusion = (!names.is_empty()).then(|| {
        let shown = names[..names.len().min(NAMES_SHOWN_MAX)].join(", ");
        let problem = format!(
            "the off-site copy has objects that this bank did not sign ({}): {shown}",
            names.len()
        );
        Finding::new(
            "offsite",
            problem,
            "find out who can write there, change the credentials, and delete these objects",
        )
    });
    lag(app).into_iter().chain(intrusion)
}

/// Reports a copy that does not exist yet, or has not been kept current for five minutes.
fn lag(app: &Service) -> Option<Finding> {
    let address = app.deployment.backups.offsite.as_ref()?;
    let jobs = Vec::from_iter(app.monitor.jobs.list().into_iter().filter(is_own));
    let error = |only_overdue: bool| {
        jobs.iter().filter(|it| it.is_overdue || !only_overdue).find_map(|it| it.error.clone())
    };
    let problem = match (copied_until(app), error(true).or(error(false))) {
        _ if !is_enabled(app) => {
            let problem = "the off-site copy is not kept current without a mirror";
            return Some(Finding::new(
                "offsite",
                problem,
                "set `mirror` to a file on another disk",
            ));
        }
        (None, None) => {
            let problem = format!("{address} has no tested copy of these books yet");
            return Some(Finding::new(
                "offsite",
                problem,
                "wait for the running bank to upload it",
            ));
        }
        (None, Some(why)) => format!("cannot copy the books to {address}: {why}"),
        (Some(at), _) => {
            format!(
                "the copy at {address} ends at {}, and fails: {}",
                show_moment(at),
                error(true)?
            )
        }
    };
    Some(Finding::new("offsite", problem, "check the address, its credentials and its free space"))
}
