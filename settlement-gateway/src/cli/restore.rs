//! The `restore` command, and the disaster recovery section of the `status` output.

mod offsite;

use super::run::SettingsArgs;
use anyhow::anyhow;
use clap::Args;
use hundi_gateway::app::preflight;
use hundi_gateway_operations::dto::restores::RestoreTasks;
use hundi_gateway_runtime::recovery::rebuild::Run;
use hundi_gateway_runtime::recovery::restore::{Origin, restore_copy};
use hundi_gateway_runtime::recovery::{encrypted, files};
use hundi_gateway_runtime::telemetry::stalls;
use hundi_gateway_types::base::clock::Clock;
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::dto::restores::Protection;
use hundi_gateway_types::dto::status::JobStatus;
use hundi_ledger::id::NetworkId;
use hundi_node::command_line::{EXIT_OK, EXIT_REFUSED, Failure, Report, paragraph};
use hundi_node::home::{Home, HomeError};
use serde_json::json;
use std::path::{Path, PathBuf};

/// Maximum number of post-restore follow-up tasks that `status` prints.
const TASKS_SHOWN_MAX: usize = 5;

/// Arguments of `restore`.
#[derive(Debug, Args)]
pub(crate) struct RestoreArgs {
    /// The mirror, a copy of it, or the address of the off-site copy [default: the setting
    /// `mirror`]. Omit it with PostgreSQL.
    #[arg(value_name = "FILE")]
    file: Option<PathBuf>,
    /// The key file that opens the off-site copy: one of `backup_recipients`.
    #[arg(long, value_name = "FILE", requires = "file")]
    identity: Option<PathBuf>,
    /// The ID of the bank's network, if neither the key file nor the directory names it.
    #[arg(long, value_name = "ID", requires = "identity")]
    network: Option<NetworkId>,
    /// The bank's number, if several banks of the network share the address.
    #[arg(long, value_name = "N", requires = "identity")]
    bank: Option<u16>,
    /// Restore this series of the off-site copy, such as the one before a rebuild. A dry run lists
    /// them [default: the newest].
    #[arg(long, value_name = "NAME", requires = "identity")]
    series: Option<String>,
    /// Audit what would be restored, and change nothing. The gateway can keep running.
    #[arg(long)]
    dry_run: bool,
    /// Restore even a mirror that is known to lack changes. The bank stays stopped until `rebuild`.
    #[arg(long)]
    accept_outdated: bool,
    #[command(flatten)]
    sources: SettingsArgs,
}

/// Opens the data directory. If it has no bank, takes the bank's files from a mirror or backup.
pub(super) fn open_or_unpack(
    dir: &Path,
    source: Option<&Path>,
    is_dry: bool,
) -> Result<Home, Failure> {
    if !is_dry && let (Err(HomeError::NotInitialised(_)), Some(source)) = (Home::open(dir), source)
    {
        files::unpack(source, dir).map_err(super::rebuild::failure)?;
    }
    let advice = if is_dry {
        "a dry run needs the bank's files in the directory, so first put its genesis, \
         certificates, gateway.toml and any hsm.json there. A real run takes them from the copy"
    } else {
        "name a whole mirror or backup. If an earlier release wrote it, first put its genesis, \
         certificates, gateway.toml and hsm.json there"
    };
    Home::open(dir).map_err(|error| match error {
        // The usual message suggests `init`, which would create a different bank.
        HomeError::NotInitialised(_) => {
            Failure::usage(anyhow!("{} has no bank: {advice}", dir.display()))
        }
        other => other.into(),
    })
}

pub(super) fn execute(dir: &Path, args: RestoreArgs) -> Result<Report, Failure> {
    if args.file.as_deref().is_some_and(encrypted::is_encrypted) {
        return Err(Failure::usage(anyhow!("this is a backup: use `rebuild --from-backup FILE`")));
    }
    let download = offsite::download(dir, &args)?;
    let (file, origin) = match &download {
        Some(it) => (Some(it.file()), it.origin()),
        None => (args.file.clone(), Origin::Disk { accepts_outdated: args.accept_outdated }),
    };
    let home = &open_or_unpack(dir, file.as_deref(), args.dry_run)?;
    let (settings, _) = args.sources.load_settings(home, Vec::new())?;
    let run = if args.dry_run { Run::Dry } else { Run::Real };
    let restored = super::books::with_progress_notice("restore", || {
        restore_copy(home, &settings, (file.as_deref(), origin), (run, &Clock::system()))
    });
    let mut restored = restored.map_err(super::rebuild::failure)?;
    let deployment = super::doctor::deployment(home, &settings);
    if let Some(download) = &download {
        restored.mirror.clone_from(&args.file);
        if run == Run::Real {
            restored.warnings.extend(download.finish(home, &deployment)?);
        }
    }
    let fetched = download.as_ref().map(|it| &it.fetched);
    let source = restored.mirror.as_ref().map_or("PostgreSQL".into(), |it| it.to_string_lossy());
    let mut shown = format!(
        "source       {source}\nevents       {}\nlast event   {}\njournal hash {}\n",
        restored.events,
        show_moment(restored.last_event_at),
        restored.head
    );
    let mut add = |label, text: &str| shown += &paragraph(label, text);
    let until = show_moment(fetched.map_or(0, |it| it.until).max(restored.last_event_at));
    let other_series = fetched.map_or(&[][..], |it| &it.other_series);
    if let Some(fetched) = fetched {
        add("series       ", &fetched.series);
        add("copied until ", &until);
    }
    for (name, until) in other_series {
        add("other series ", &format!("up to {}: --series {name}", show_moment(*until)));
    }
    fetched.iter().flat_map(|it| &it.damage).for_each(|it| add("DAMAGED      ", it));
    add("audit        ", if restored.findings.is_empty() { "passed" } else { "FAILED" });
    restored.findings.iter().for_each(|finding| add("FOUND        ", finding));
    if restored.is_clock_doubted {
        let now = show_moment(Clock::system().now());
        let advice = "If that is wrong, correct it before you start the gateway";
        add("CLOCK        ", &format!("this machine's clock shows {now}. {advice}"));
    }
    if let Some(folder) = &restored.set_aside {
        let advice = "Delete it once you have checked the bank: erasures do not reach it";
        add("set aside    ", &format!("the previous books are in {}. {advice}", folder.display()));
    }
    let mut blockers = preflight(home, &settings);
    for folder in deployment.folders() {
        blockers.extend(stalls::probe(folder).err().map(|_| {
            format!("{} is missing or not writable: mount its disk and create it", folder.display())
        }));
    }
    let is_cut_short = fetched.is_some_and(|it| it.is_cut_short);
    let works = restored.stopped.is_none() && blockers.is_empty() && !is_cut_short;
    restored.warnings.iter().for_each(|it| add("WARNING      ", it));
    restored.unchecked.iter().for_each(|it| add("not checked  ", it));
    blockers.iter().for_each(|it| add("CANNOT START ", it));
    match (&restored.stopped, run) {
        (Some(why), _) if args.series.is_some() && restored.loss_code.is_none() => {
            let instead = "Or go on without the later series' changes: start the gateway, and run \
                           the `resume --lost` command that `status` prints";
            add("STOPPED      ", &format!("{why}. {instead}"));
        }
        (Some(why), _) => add("STOPPED      ", why),
        (None, _) if !blockers.is_empty() => {
            add("", "The books are whole. Correct the above, then start the gateway.")
        }
        (None, _) if !restored.is_confirmed => {
            let next = if run == Run::Real { " Start the gateway." } else { "" };
            add(
                "",
                &format!(
                    "This copy has every change up to {until}, and may lack later ones: `status` lists what to check.{next}"
                ),
            );
        }
        (None, Run::Real) => add("", "The restore is complete. Start the gateway."),
        (None, Run::Dry) => add("", "A restore would be complete."),
    }
    if run == Run::Dry {
        add("DRY RUN      ", "nothing was changed");
    }
    let other_series = other_series.iter().map(|it| json!({ "name": it.0, "copied_until": it.1 }));
    let json = json!({
        "complete": works && restored.is_confirmed,
        "lost": restored.loss_code,
        "series": fetched.map(|it| &it.series),
        "other_series": Vec::from_iter(other_series),
        "copied_until": fetched.map(|it| it.until),
        "increments": fetched.map(|it| it.increments),
        "damaged": fetched.map_or(&[][..], |it| &it.damage),
        "cannot_start": blockers,
        "warnings": restored.warnings,
        "unchecked": restored.unchecked,
        "stopped": restored.stopped.is_some(),
        "detail": restored.stopped,
        "mirror": restored.mirror,
        "events": restored.events,
        "head": restored.head.to_string(),
        "last_event_at": restored.last_event_at,
        "clock_doubted": restored.is_clock_doubted,
        "findings": restored.findings,
        "set_aside": restored.set_aside,
        "dry_run": args.dry_run,
    });
    let exit = if works { EXIT_OK } else { EXIT_REFUSED };
    Ok(Report { exit, ..Report::new(shown, json) })
}

/// Formats the `status` lines about the journal's protection against data loss, and the follow-up
/// tasks left by a rebuild.
pub(super) fn describe(protection: &Protection, tasks: Option<&RestoreTasks>) -> String {
    let mut shown = match (&protection.mirror, protection.loss_window_s) {
        (Some(mirror), _) => paragraph("mirror    ", mirror),
        (None, Some(0)) => {
            paragraph("recovery  ", "synchronous replication: a lost host loses nothing")
        }
        (None, Some(seconds)) => paragraph(
            "recovery  ",
            &format!("log archive: a lost host loses up to {seconds} s, plus upload time"),
        ),
        (None, None) => String::new(),
    };
    if let Some(address) = &protection.offsite {
        let until = protection.offsite_until.map(|at| format!("up to {}", show_moment(at)));
        let until = until.as_deref().unwrap_or("no tested copy yet");
        shown += &paragraph("off-site  ", &format!("{address}, {until}"));
    }
    shown.extend(protection.warnings.iter().map(|warning| paragraph("WARNING   ", warning)));
    let Some(RestoreTasks { tasks, total, .. }) = tasks else { return shown };
    for task in tasks.iter().take(TASKS_SHOWN_MAX) {
        let account = task.account.as_ref().map_or_else(String::new, |it| format!(" ({it})"));
        shown += &paragraph("TO DO     ", &format!("{}{account}", task.detail));
    }
    if *total > 0 {
        let summary = format!("Open tasks: {total}. Close them in the back office, under Today");
        shown += &paragraph("          ", &summary);
    }
    shown
}

/// Formats the `status` lines about background jobs. `--json` has each job's last success.
pub(super) fn describe_jobs(jobs: &[JobStatus]) -> String {
    let failing = Vec::from_iter(jobs.iter().filter_map(|job| {
        let last = job.last_success.map_or("none since the start".to_owned(), show_moment);
        let text = format!("{}: {} (last success: {last})", job.name, job.error.as_ref()?);
        Some(paragraph("FAILING   ", &text))
    }));
    format!("jobs      {} of {} work\n{}", jobs.len() - failing.len(), jobs.len(), failing.concat())
}
