//! The `restore` command, and the disaster recovery section of the `status` output.

use super::run::SettingsArgs;
use anyhow::anyhow;
use clap::Args;
use hundi_gateway::base::clock::Clock;
use hundi_gateway::base::format::show_moment;
use hundi_gateway::dto::restores::{Protection, RestoreTasks};
use hundi_gateway::recovery::rebuild::Run;
use hundi_gateway::recovery::restore::restore;
use hundi_node::command_line::{EXIT_OK, EXIT_REFUSED, Failure, Report, paragraph};
use hundi_node::home::{Home, HomeError};
use serde_json::json;
use std::path::{Path, PathBuf};

/// Maximum number of post-restore follow-up tasks that `status` prints.
const TASKS_SHOWN_MAX: usize = 5;

/// Arguments of `restore`.
#[derive(Debug, Args)]
pub(crate) struct RestoreArgs {
    /// The mirror, or a copy of it [default: the setting `mirror`]. Omit it with PostgreSQL.
    file: Option<PathBuf>,
    /// Audit what would be restored, and change nothing. The gateway can keep running.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    sources: SettingsArgs,
}

pub(super) fn execute(dir: &Path, args: RestoreArgs) -> Result<Report, Failure> {
    let home = &Home::open(dir).map_err(|error| match error {
        // Replace the default error message: it suggests `init`, which would create a different
        // bank.
        HomeError::NotInitialised(_) => Failure::usage(anyhow!(
            "{} has no bank: first put its genesis, certificates, gateway.toml and hsm.json (in a \
             demo, keys) there",
            dir.display()
        )),
        other => other.into(),
    })?;
    let (settings, _) = args.sources.load_settings(home, Vec::new())?;
    let run = if args.dry_run { Run::Dry } else { Run::Real };
    let restored = super::books::with_progress_notice("restore", || {
        restore(home, &settings, args.file.as_deref(), (run, &Clock::system()))
    });
    let restored = restored.map_err(super::rebuild::failure)?;
    let source = restored.mirror.as_ref().map_or("PostgreSQL".into(), |it| it.to_string_lossy());
    let mut shown = format!(
        "source       {source}\nevents       {}\nlast event   {}\njournal hash {}\n",
        restored.events,
        show_moment(restored.last_event_at),
        restored.head
    );
    let mut add = |label, text: &str| shown += &paragraph(label, text);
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
    match (&restored.stopped, run) {
        (Some(why), _) => add("STOPPED      ", why),
        (None, _) if args.file.is_some() => {
            add("", "This copy is complete up to its last event. It lacks any later changes.");
        }
        (None, Run::Real) => add("", "The restore is complete. Start the gateway."),
        (None, Run::Dry) => add("", "A restore would be complete."),
    }
    if run == Run::Dry {
        add("DRY RUN      ", "nothing was changed");
    }
    let json = json!({
        "complete": restored.stopped.is_none(),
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
    let exit = if restored.stopped.is_some() { EXIT_REFUSED } else { EXIT_OK };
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
