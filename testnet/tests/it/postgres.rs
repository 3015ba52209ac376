//! PostgreSQL tests: the disposable test server, the settlement benchmark on it, and (in
//! submodules) the gateway's storage engine and gateways that share a database. The test command
//! skips this module if PostgreSQL is not installed.

mod compatible_databases;
mod engine;
mod erasure;
mod gateways;
mod pgbackrest;
mod proxy;
mod released;
mod replication;
mod secure;
mod versions;

use hundi_testnet::town::postgres::Server;
use serde_json::Value;
use std::fs::Permissions;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;
use std::process::Command;

pub(crate) fn block_on<T>(work: impl Future<Output = T>) -> T {
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    builder.worker_threads(1).enable_all().build().unwrap().block_on(work)
}

fn is_alive(pid: u32) -> bool {
    Path::new("/proc").join(pid.to_string()).exists()
}

#[test]
#[ignore = "postgres: needs postgres"]
fn test_server_is_durable_private_and_removed_on_drop() {
    let server = Server::start(None).unwrap();
    let (dir, pid) = (server.dir().to_owned(), server.pid());
    let backend = block_on(async {
        let client = server.connect().await.unwrap();
        for (setting, value) in
            [("fsync", "on"), ("synchronous_commit", "on"), ("listen_addresses", "")]
        {
            let row = client.query_one(&format!("SHOW {setting}"), &[]).await.unwrap();
            assert_eq!(row.get::<_, &str>(0), value, "{setting}");
        }
        let row = client.query_one("SELECT pg_backend_pid()", &[]).await.unwrap();
        row.get::<_, i32>(0).cast_unsigned()
    });
    let process = std::fs::metadata(Path::new("/proc").join(pid.to_string())).unwrap();
    assert_ne!(process.uid(), 0);
    assert_eq!(std::fs::metadata(&dir).unwrap().mode() & 0o077, 0);
    drop(server);
    assert!(!is_alive(pid) && !is_alive(backend) && !dir.exists());
}

#[test]
#[ignore = "postgres: needs postgres"]
fn only_committed_rows_survive_server_kill() {
    const ROWS: i64 = 100;
    const INSERT: &str = "INSERT INTO kept SELECT generate_series(1, 100)";
    let mut server = Server::start(None).unwrap();
    for kills in 0..3 {
        block_on(async {
            let client = server.connect().await.unwrap();
            client.batch_execute("CREATE TABLE IF NOT EXISTS kept (n INT)").await.unwrap();
            let row = client.query_one("SELECT count(*) FROM kept", &[]).await.unwrap();
            assert_eq!(row.get::<_, i64>(0), kills * ROWS);
            client.batch_execute(INSERT).await.unwrap();
            // Kill the server in the middle of a database transaction, with the connection open.
            client.batch_execute("BEGIN").await.unwrap();
            client.batch_execute(INSERT).await.unwrap();
            server.kill().unwrap();
        });
        server.start_again().unwrap();
    }
}

#[test]
#[ignore = "postgres: needs postgres"]
fn settle_bench_runs_on_postgres() {
    let dir = tempfile::tempdir().unwrap();
    // The database server runs as another user, who needs access to this directory.
    std::fs::set_permissions(dir.path(), Permissions::from_mode(0o711)).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_hundi-judges"));
    command.args(["bench", "settle", "--json", "--quick", "--only", "postgres", "--dir"]);
    let output = command.arg(dir.path()).output().unwrap();
    let progress = String::from_utf8_lossy(&output.stderr);
    let report: Value = serde_json::from_slice(&output.stdout).expect(&progress);
    // Speed is not asserted; the exit status only has to match the report.
    let held = report["expectations"].as_array().unwrap().iter().all(|one| one["held"] == true);
    let status = if held { 0 } else { 1 };
    assert_eq!((output.status.code(), &report["ok"]), (Some(status), &held.into()), "{report}");
    let postgres = &report["postgres"];
    assert_eq!(postgres["findings"], Value::Array(Vec::new()));
    let number = |of: &Value| of.as_u64().unwrap();
    assert!(number(&postgres["payments"]) > 0);
    let by_gateways = postgres["per_s_by_gateways"].as_object().unwrap();
    assert_eq!(by_gateways.keys().collect::<Vec<_>>(), ["1", "2", "4"]);
    assert!(by_gateways.values().all(|per_s| number(per_s) > 0), "{postgres}");
    let rows = postgres["by_gateways"].as_array().unwrap();
    assert_eq!((rows.len(), &rows[0]["ratio"]), (6, &1.0.into()));
    for row in rows {
        for time in ["catching_up_us", "deciding_us", "committing_us", "gateways_cpu_us"] {
            assert!(row[time].as_f64().unwrap() > 0.0, "{time} of {row}");
        }
    }
    assert!(number(&postgres["with_signatures_per_s"]) > 0);
    // The benchmark removes its files, and runs only the selected part.
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);
    assert!(report.get("ceiling").is_none() && report.get("embedded").is_none());
}
