//! The checks that a stopped and a running bank share. All of them block.

use super::tls;
use crate::system::backups::LastBackup;
use crate::system::protection;
use hundi_gateway_runtime::config::deployment::{Deployment, folder_of};
use hundi_gateway_runtime::config::offsite::Address;
use hundi_gateway_runtime::keys::{BANK_FILE, ROOT_FILE};
use hundi_gateway_runtime::recovery::encrypted::is_proven;
use hundi_gateway_runtime::telemetry::stalls;
use hundi_gateway_storage::db::{Database, if_migrated, risk, staff};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::clock::{self, Clock};
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::dto::staff::Role;
use hundi_gateway_types::dto::status::Finding;
use hundi_journal::bank::Bank;
use hundi_ledger::id::AuthorId;
use hundi_node_runtime::disk;
use hundi_service::money::show;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// Why the stores are not read while a disk is stalled.
pub const STALLED: &str = "a disk or the database does not answer";
pub(super) const DISK_FIX: &str =
    "mount, repair or enlarge the disk, and let the gateway's user write to the folder";

/// The most overdue advances that are named. `hundi-gateway cover` lists all.
const OVERDUE_MAX: usize = 20;
/// Well above the level at which writes are refused.
const FREE_BYTES_MIN: u64 = 256 << 20;

/// Checks the settings, files, disks and TLS. Also returns whether a disk is stalled.
pub fn of_machine(bank: &Deployment, now: u64) -> (Vec<Finding>, bool) {
    let (mut found, mut is_stalled) = (Vec::new(), false);
    for folder in bank.folders().into_iter().chain(bank.backups.dir.as_deref()) {
        let probed = stalls::probe(folder);
        is_stalled |= probed.as_ref().is_err_and(|it| it.kind() == ErrorKind::TimedOut);
        let problem = match probed.map(|()| disk::free_bytes(folder)) {
            Err(error) if error.kind() == ErrorKind::NotFound => "is missing".to_owned(),
            Err(error) => format!("is not writable: {error}"),
            Ok(Some(free @ ..FREE_BYTES_MIN)) => format!("has only {} MiB free", free >> 20),
            Ok(_) => continue,
        };
        found.push(Finding::new("disks", format!("{} {problem}", folder.display()), DISK_FIX));
    }
    if is_stalled {
        found.push(Finding::new(
            "backups",
            "backups cannot be checked while a disk is stalled",
            DISK_FIX,
        ));
    } else {
        found.extend(backups(bank, now));
    }
    let problem = match &bank.backups.offsite {
        _ if bank.is_postgres || is_stalled => None,
        None => Some("there is no off-site copy: one fire or theft takes the books and the mirror"),
        Some(Address::Folder(far)) if disk(far) == disk(&bank.dir) => {
            Some("the off-site copy is on the same disk as the books")
        }
        Some(_) => None,
    };
    let fix = "set `offsite` to a bucket, or to a folder in another building";
    found.extend(problem.map(|problem| Finding::new("offsite", problem, fix)));
    found.extend(keys(&bank.dir));
    found.extend(bank.urls.iter().filter_map(|(name, url)| tls::check(bank, name, url.as_deref())));
    for name in &bank.unset_limits {
        let who = if name.starts_with("staff") { "employee" } else { "API key" };
        let problem = format!("one {who} can credit any total, by spreading it over accounts");
        found.push(Finding::new("staff", problem, format!("set `{name} = \"recommended\"`")));
    }
    (found, is_stalled)
}

fn disk(path: &Path) -> Option<u64> {
    path.metadata().map(|it| it.dev()).ok()
}

fn backups(bank: &Deployment, now: u64) -> Vec<Finding> {
    let mut found = Vec::new();
    let mut add = |problem: &str, fix: &str| found.push(Finding::new("backups", problem, fix));
    let fix = match bank.backups.dir {
        Some(_) => "check `backup_dir`, and start or restart the gateway: it then makes a backup",
        None => "set `backup_dir`, and `backup_recipients` to a key from `age-keygen`",
    };
    let last = LastBackup::read(&bank.dir).or_else(|| LastBackup::find(bank));
    if last.is_some() && bank.backups.recipients.is_empty() {
        add(
            "only the bank's keys open a backup made by hand, so it is lost with them",
            "set `backup_recipients` to a key from `age-keygen`, and back up again",
        );
    }
    if !bank.backups.recipients.is_empty() && !is_proven(&bank.dir, &bank.backups.recipients) {
        add(
            "nobody has shown a key that opens the backups",
            "run `hundi-gateway doctor --identity FILE` once, with a key of `backup_recipients`",
        );
    }
    match last {
        // The check `mirror` covers the database's own backups.
        _ if bank.is_postgres && bank.backups.dir.is_none() => {}
        None if bank.backups.dir.as_deref().is_some_and(Path::is_dir) => add(
            "no backup is known yet",
            "wait until the running gateway has written the first one, or start a stopped gateway",
        ),
        None => add("no backup is known", fix),
        Some(LastBackup { error: Some(error), .. }) => {
            add(&format!("the last backup failed: {error}"), fix)
        }
        Some(LastBackup { at, .. })
            if now.saturating_sub(at) > bank.backups.every_seconds * 3 / 2 =>
        {
            add(&format!("the last backup is from {}", show_moment(at)), fix)
        }
        Some(ref last @ LastBackup { file: Some(ref file), .. }) if !last.is_intact() => {
            let state = if file.exists() { "has been cut or changed" } else { "is missing" };
            add(&format!("{} {state}", file.display()), fix)
        }
        Some(LastBackup { finding: Some(finding), .. }) => {
            add(&format!("the last backup's audit failed: {finding}"), "run `hundi-gateway audit`")
        }
        Some(_) if bank.backups.dir.is_none() => {
            add("backups are not scheduled or test-restored", fix)
        }
        Some(_) => {}
    }
    let is_beside_books = |folder: &Path| !bank.is_postgres && disk(folder) == disk(&bank.dir);
    if bank.backups.dir.as_deref().is_some_and(is_beside_books) {
        add(
            "the backups are on the same disk as the books",
            "set `backup_dir` to a folder on another disk",
        );
    }
    if bank.operations_file.as_deref().map(folder_of).is_none_or(is_beside_books) {
        add(
            "no operations file on another disk covers the time between backups",
            "set `operations_file` to a file there",
        );
    }
    found
}

fn keys(dir: &Path) -> Vec<Finding> {
    let spares =
        dir.join("spare-banks").read_dir().into_iter().flatten().flatten().map(|it| it.path());
    let roots = spares.chain([dir.to_owned()]).map(|it| it.join("keys").join(ROOT_FILE));
    let mut found = Vec::from_iter(roots.filter(|it| it.exists()).map(|root| {
        Finding::new(
            "keys",
            "a root key is on this machine",
            format!("move {} to a machine without a network", root.display()),
        )
    }));
    if dir.join("keys").join(BANK_FILE).exists() {
        found.push(Finding::new(
            "keys",
            "the signing keys are in a file, which is for trials only",
            "set up the real bank with --pkcs11",
        ));
    }
    found
}

/// Checks the mirror or PostgreSQL's archive, the staff and the fraud rules.
pub fn of_database(bank: &Deployment, db: &dyn Database) -> Result<Vec<Finding>, StoreError> {
    let mut found =
        Vec::from_iter(protection::describe(bank, db)?.warnings.iter().map(|warning| {
            let (problem, fix) =
                warning.rsplit_once(". ").or(warning.rsplit_once(": ")).unwrap_or((warning, ""));
            Finding::new("mirror", problem, fix)
        }));
    if if_migrated(staff::all(db))?
        .iter()
        .filter(|it| it.role == Role::Admin && it.ended == 0)
        .count()
        < 2
    {
        let fix = "run `hundi-gateway staff add LOGIN --name NAME --role admin`";
        found.push(Finding::new(
            "staff",
            "there are fewer than two admins to approve each other's changes",
            fix,
        ));
    }
    if !risk::has_enabled_rule(db)? {
        let fix = "enable some under Rules in the back office, or with `hundi-gateway risk rule`. See \"Recommended rules\" in docs/operating/risk.md";
        let finding = Finding::new("fraud_rules", "all fraud rules are off", fix);
        found.push(
            finding.for_staff(Role::Reviewer, "choose some to hold or refuse payments under Rules"),
        );
    }
    Ok(found)
}

/// Checks that the bank runs, trusts its clock, has funded its guarantees, and has no overdue advance.
pub fn of_books(bank: &Bank, clock: &Clock) -> Vec<Finding> {
    let mut found = Vec::new();
    if bank.fault().is_some() {
        found.push(Finding::new(
            "books",
            "the bank has stopped signing",
            "start the gateway, and follow `hundi-gateway status`",
        ));
    }
    if clock::is_suspect(bank, clock) {
        let problem = format!(
            "the clock shows {}: it has jumped, or is far from the last event",
            show_moment(clock.raw().now())
        );
        found.push(Finding::new(
            "clock",
            problem,
            "if that is wrong, correct it and run `timedatectl set-ntp true`",
        ));
    }
    for currency in bank.books().currencies() {
        if let Ok(short @ 1..) = u64::try_from(-bank.free_pool(currency)) {
            let problem = format!(
                "the guarantee pool lacks {} for the bank's worst case",
                show(short, currency)
            );
            found.push(
                Finding::new(
                    "pool",
                    problem,
                    format!("run `hundi-gateway operate provision AMOUNT --currency {currency}`"),
                )
                .for_staff(Role::Reviewer, "choose Fund guarantee pool under Books"),
            );
        }
    }
    found.extend(overdue_advances(bank, clock.now()).take(OVERDUE_MAX));
    found
}

fn overdue_advances(bank: &Bank, now: u64) -> impl Iterator<Item = Finding> {
    let overdue = bank.advances().iter().filter(move |(key, _)| bank.is_advance_overdue(key, now));
    overdue.map(move |(&key, advance)| {
        let device = AuthorId { bank: bank.number(), key };
        let spent = show(bank.advance_spent(&key).minor(), advance.currency);
        let problem = format!("the device {device} has not repaid {spent} of its advance");
        let fix =
            format!("have the shop pay it in, or run `hundi-gateway cover {device} --write-off`");
        Finding::new("advances", problem, fix)
            .for_staff(Role::Reviewer, "have the shop pay it in, or write it off")
    })
}
