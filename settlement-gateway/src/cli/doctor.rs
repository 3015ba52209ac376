//! The `doctor` command: asks the running gateway, or checks a stopped bank's files itself.

use super::run::SettingsArgs;
use anyhow::anyhow;
use hundi_gateway::app::preflight;
use hundi_gateway_operations::system::doctor::{CHECKS, DoctorReport, checks};
use hundi_gateway_runtime::bank::archiver::load;
use hundi_gateway_runtime::config::deployment::Deployment;
use hundi_gateway_runtime::config::settings::Settings;
use hundi_gateway_runtime::keys::{self, certificates};
use hundi_gateway_runtime::recovery::encrypted::Identities;
use hundi_gateway_storage::db::server_time;
use hundi_gateway_storage::journal;
use hundi_gateway_storage::paths::{db_file, journal_dir};
use hundi_gateway_types::base::clock::Clock;
use hundi_gateway_types::dto::status::Finding;
use hundi_node::client::{Client, ClientError};
use hundi_node::command_line::{EXIT_OK, EXIT_REFUSED, Failure, Report, paragraph};
use hundi_node::home::Home;
use std::path::PathBuf;

#[derive(Debug, clap::Args)]
pub(crate) struct DoctorArgs {
    /// First check that this key file opens the backups and the off-site copy. It is not stored.
    #[arg(long, value_name = "FILE")]
    identity: Option<PathBuf>,
    #[command(flatten)]
    sources: SettingsArgs,
}

pub(super) fn execute(home: &Home, args: DoctorArgs) -> Result<Report, Failure> {
    let DoctorArgs { identity, sources: args } = args;
    if let Some(file) = identity {
        let recipients = args.clone().load_settings(home, Vec::new())?.0.backups.recipients;
        if !Identities::read(&file).map_err(Failure::usage)?.prove(home, &recipients)? {
            let file = file.display();
            return Err(Failure::refused(anyhow!(
                "{file} opens no backup: its key is not among `backup_recipients`"
            )));
        }
    }
    let report = match Client::find(home).and_then(|it| it.patient().get("/v1/doctor")) {
        Err(ClientError::Home(_) | ClientError::Unreachable { .. }) => {
            of_stopped(home, &args.load_settings(home, Vec::new())?.0)
        }
        answer => answer?,
    };
    let mut shown = String::new();
    for check in CHECKS {
        let found = Vec::from_iter(report.findings.iter().filter(|it| it.check == check));
        if found.is_empty() {
            let result =
                if report.passed.iter().any(|it| it == check) { "ok" } else { "not checked" };
            shown += &format!("{check:13}{result}\n");
        }
        for Finding { problem, fix, .. } in found {
            shown += &paragraph(&format!("{check:13}FOUND  "), problem);
            shown += &paragraph(&format!("{:13}fix    ", ""), fix);
        }
    }
    if report.findings.iter().any(|it| it.fix.to_lowercase().contains("set `")) {
        let file = home.dir().join(keys::SETTINGS_FILE);
        shown += &format!(
            "\n{}",
            paragraph(
                "",
                &format!("Settings are in {}, and apply after a restart.", file.display())
            )
        );
    }
    let exit = if report.findings.is_empty() { EXIT_OK } else { EXIT_REFUSED };
    Ok(Report { exit, ..Report::answered(shown, &report) })
}

pub(super) fn deployment(home: &Home, settings: &Settings) -> Deployment {
    Deployment::new(&settings.clone().config(home.clone()))
}

fn of_stopped(home: &Home, settings: &Settings) -> DoctorReport {
    let deployment = deployment(home, settings);
    let (mut findings, is_stalled) = checks::of_machine(&deployment, Clock::system().now());
    let cannot_start = |check, why: String| Finding::new(check, "the gateway cannot start", why);
    findings.extend(preflight(home, settings).into_iter().map(|why| cannot_start("books", why)));
    findings.extend(
        keys::load_with(home, &settings.access)
            .err()
            .map(|it| cannot_start("keys", it.to_string())),
    );
    let of_stores = match is_stalled {
        true => Err(checks::STALLED.to_owned()),
        false => of_stores(home, settings, &deployment).map_err(|it| it.to_string()),
    };
    let is_disk_lost = !is_stalled
        && !journal_dir(home).exists()
        && deployment.mirror.as_ref().is_some_and(|it| it.exists());
    let mut report = DoctorReport::new(findings, of_stores);
    // Only a running gateway knows how these stand.
    report.passed.retain(|check| check != "jobs" && check != "offsite");
    let is_unread = |it: &&mut Finding| it.problem.starts_with("the books cannot be read");
    if is_disk_lost && let Some(finding) = report.findings.iter_mut().find(is_unread) {
        "run `hundi-gateway restore`: the mirror has them".clone_into(&mut finding.fix);
    }
    report
}

fn of_stores(
    home: &Home,
    settings: &Settings,
    deployment: &Deployment,
) -> anyhow::Result<Vec<Finding>> {
    let (network, dir, file) = (home.network()?, journal_dir(home), db_file(home));
    anyhow::ensure!(
        deployment.is_postgres || dir.is_dir() && file.is_file(),
        "there are none here"
    );
    let (journal, db) = journal::open_with_db(&settings.store(), &dir, &file, network.id())?;
    let ((bank, _), clock) =
        (load(&journal, &network, keys::number(home)?)?, Clock::system().guarded());
    clock.check_against(&bank, server_time(&*journal, &*db)?);
    let mut findings =
        [checks::of_database(deployment, &*db)?, checks::of_books(&bank, &clock)].concat();
    let installed =
        Vec::from_iter(certificates::load_installed(home)?.iter().map(|it| it.encode()));
    if !certificates::includes(&network.id(), &installed, bank.certificates()) {
        findings.push(Finding::new(
            "keys",
            "`certificates` is older than the books",
            "use the newest copy, or run `hundi-gateway restore`",
        ));
    }
    Ok(findings)
}
