//! Reports how the ledger is protected against disk failure, and how much recent data a failure
//! could lose.

use hundi_gateway_runtime::config::deployment::{Deployment, folder_of};
use hundi_gateway_storage::db::Database;
use hundi_gateway_storage::db::rows::Columns;
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::dto::restores::Protection;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// Query for PostgreSQL's durability settings: whether commits wait for a standby, whether the WAL
/// is archived, the archive timeout, and whether the last archive attempt failed.
const POSTGRES: &str = "SELECT \
    current_setting('synchronous_standby_names') <> '' AND current_setting('synchronous_commit') NOT IN ('off', 'local'), \
    current_setting('archive_mode') <> 'off', \
    (SELECT CAST(setting AS BIGINT) FROM pg_settings WHERE name = 'archive_timeout'), \
    coalesce(last_failed_time > coalesce(last_archived_time, '-infinity'), false) FROM pg_stat_archiver";

/// The log's current and last archived files, if none was archived for five minutes.
const ARCHIVE_LAG: &str = "SELECT pg_walfile_name(pg_current_wal_lsn()), coalesce(last_archived_wal, '') \
    FROM pg_stat_archiver WHERE current_setting('archive_mode') <> 'off' AND NOT pg_is_in_recovery() \
    AND greatest(last_archived_time, pg_postmaster_start_time()) < now() - interval '5 minutes'";

pub(super) fn describe(
    deployment: &Deployment,
    db: &dyn Database,
) -> Result<Protection, StoreError> {
    if !deployment.is_postgres {
        return Ok(of_embedded(&deployment.dir, deployment.mirror.as_deref()));
    }
    let row = db.select(&(POSTGRES, Vec::new()))?.pop();
    let mut protection = of_postgres(row.unwrap_or_else(|| Columns::new(Vec::new())));
    let lag = db.select(&(ARCHIVE_LAG, Vec::new()))?.pop();
    if lag
        .and_then(|mut it| it.text().zip(it.text()))
        .is_some_and(|(current, last)| has_backlog(&current, &last))
    {
        protection.loss_window_s.take_if(|it| *it > 0);
        protection
            .warnings
            .push("archiving the write-ahead log has stalled: run `pgbackrest check`".to_owned());
    }
    Ok(protection)
}

/// Whether a finished log file lies between the one archived `last` and the `current` one.
fn has_backlog(current: &str, last: &str) -> bool {
    let [current, last] = [current, last]
        .map(|it| it.get(8..24).and_then(|it| u64::from_str_radix(it, 16).ok()).unwrap_or(0));
    // The lower half wraps at a number that depends on the size of the files.
    current > last + 1 && current != ((last >> 32) + 1) << 32
}

fn of_embedded(dir: &Path, mirror: Option<&Path>) -> Protection {
    let is_nfs = |path: &Path| {
        rustix::fs::statfs(path).is_ok_and(|it| it.f_type == rustix::fs::NFS_SUPER_MAGIC)
    };
    let disk = |path: &Path| path.metadata().map(|it| it.dev()).ok();
    let lacks_room = |path: &Path| {
        let sizes = hundi_node_runtime::disk::free_bytes(path).zip(path.metadata().ok());
        sizes.is_some_and(|(free, file)| free < file.len())
    };
    let warning = match mirror {
        None => Some(
            "no mirror: a lost disk loses changes since the last backup. Set `mirror` to a file on another disk",
        ),
        Some(mirror) if !folder_of(mirror).is_dir() => {
            Some("the mirror's folder is missing: mount its disk")
        }
        Some(mirror) if disk(mirror) == disk(dir) => Some(
            "the mirror is on the same disk as the books, and would be lost with them: move it to another",
        ),
        Some(mirror) if lacks_room(mirror) => Some(
            "the mirror's disk has no room for the second copy that an upgrade or repair makes: free some space",
        ),
        Some(mirror) if is_nfs(mirror) => Some(
            "the mirror is on NFS, where it cannot shut out a second gateway: use a local or block device",
        ),
        Some(_) => None,
    };
    let kind = mirror.map_or("none", |_| "mirror").to_owned();
    let (file, loss_window_s) = mirror.map(|it| (it.display().to_string(), 0)).unzip();
    Protection::new(kind, file, loss_window_s, Vec::from_iter(warning.map(str::to_owned)))
}

fn of_postgres(mut row: Columns) -> Protection {
    let [synchronous, archived, timeout_s, failed] = [(); 4].map(|()| row.number().unwrap_or(0));
    let (kind, loss_window_s) = match (synchronous, archived) {
        (0, 0) => ("none", None),
        (0, _) => ("wal_archive", Some(timeout_s).filter(|it| *it > 0 && failed == 0)),
        _ => ("synchronous_replication", Some(0)),
    };
    let warnings = [
        (
            archived == 0,
            "the write-ahead log is not archived: set up pgBackRest for point-in-time recovery",
        ),
        (archived > 0 && failed > 0, "archiving the write-ahead log fails: run `pgbackrest check`"),
        (
            kind == "wal_archive" && timeout_s == 0,
            "the newest changes can wait for hours to be archived: set `archive_timeout`",
        ),
    ];
    let warnings = warnings.into_iter().filter(|(applies, _)| *applies).map(|it| it.1.to_owned());
    Protection::new(kind.to_owned(), None, loss_window_s, warnings.collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use hundi_gateway_storage::db::rows::Value;

    #[test]
    fn archive_backlog_is_a_finished_file() {
        let name = |number: u64| format!("00000001{number:016X}");
        for (current, last, is_behind) in
            [(7, 7, false), (8, 7, false), (9, 7, true), (1 << 32, 255, false)]
        {
            assert_eq!(has_backlog(&name(current), &name(last)), is_behind, "{current}");
        }
        assert!(has_backlog(&name(2), ""));
    }

    #[test]
    fn data_loss_is_bounded_only_with_standby_or_wal_archive() {
        for (row, window, warnings) in [
            ([0, 0, 0, 0], None, 1),
            ([0, 1, 0, 0], None, 1),
            ([0, 1, 60, 0], Some(60), 0),
            ([0, 1, 60, 1], None, 1),
            ([1, 0, 0, 0], Some(0), 1),
            ([1, 1, 0, 0], Some(0), 0),
        ] {
            let found = of_postgres(Columns::new(row.map(|it| Some(Value::Number(it))).into()));
            assert_eq!((found.loss_window_s, found.warnings.len()), (window, warnings), "{row:?}");
        }
    }
}
