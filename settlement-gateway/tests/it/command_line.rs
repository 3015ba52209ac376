//! Output and exit statuses of the command line.

use crate::client::Api;
use hundi_gateway_storage::journal::JournalStore;
use hundi_gateway_storage::journal::embedded::Embedded;
use hundi_journal::event::Change;
use hundi_kit::Sandbox;
use hundi_kit::process::{Process, Starting};
use hundi_node::store::{Store, StoreOptions, Write};
use serde_json::Value;
use std::io::ErrorKind;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

/// Builds a gateway command with a limit of 1,024 open files, as a system service has.
pub fn command(dir: &Path, args: &[&str]) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", "ulimit -Sn 1024 && exec \"$0\" \"$@\""]);
    command.arg(env!("CARGO_BIN_EXE_hundi-gateway"));
    command.env_remove("HUNDI_GATEWAY_DIR").env_remove("RUST_LOG");
    command.arg("--dir").arg(dir).args(args);
    command
}

fn gateway(dir: &Path, args: &[&str]) -> Output {
    command(dir, args).output().unwrap()
}

/// Runs a command with `--json`, asserts exit status 0 and returns the single JSON object printed.
pub fn json(dir: &Path, args: &[&str]) -> Value {
    json_with(&mut command(dir, &[&["--json"], args].concat()))
}

pub fn json_with(command: &mut Command) -> Value {
    let output = command.output().unwrap();
    let (out, err) = (text(&output.stdout), text(&output.stderr));
    assert_eq!(output.status.code(), Some(0), "{command:?}: {out}{err}");
    let value: Value = serde_json::from_str(&out).unwrap();
    assert!(value.is_object());
    value
}

/// Asserts that a command exits with `status`, prints `says` to standard error and prints nothing
/// to standard output.
pub fn fails(dir: &Path, args: &[&str], status: i32, says: &str) {
    fails_with(&mut command(dir, args), status, says);
}

pub fn fails_with(command: &mut Command, status: i32, says: &str) {
    let output = command.output().unwrap();
    let err = text(&output.stderr);
    assert_eq!(output.status.code(), Some(status), "{command:?}: {err}");
    assert!(err.contains(says), "{command:?} says {err:?}, not {says:?}");
    assert!(output.stdout.is_empty());
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).unwrap()
}

pub fn init(dir: &Path) -> Value {
    json(dir, &["init", "--network", "test", "--bank", "1", "--name", "Sahakari"])
}

/// Runs [`init`] for `bank` under a new temporary directory.
pub fn new_bank() -> (tempfile::TempDir, PathBuf) {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("bank");
    init(&dir);
    (parent, dir)
}

/// Deletes the journal, the mesh store and the customer database of the bank in `dir`.
pub fn lose_stores(dir: &Path) {
    ["journal", "store"].iter().for_each(|it| std::fs::remove_dir_all(dir.join(it)).unwrap());
    std::fs::remove_file(dir.join("register.sqlite")).unwrap();
    for end in ["wal", "shm"] {
        drop(std::fs::remove_file(dir.join(format!("register.sqlite-{end}"))));
    }
}

/// Returns an API client for the gateway process that runs in `dir`.
pub fn connect(dir: &Path) -> Api {
    let file: Value =
        serde_json::from_slice(&std::fs::read(dir.join("api.json")).unwrap()).unwrap();
    let token = std::fs::read_to_string(dir.join("api.token")).unwrap();
    Api::new(format!("http://{}", file["address"].as_str().unwrap()), token)
}

/// Starts the gateway as a process, which logs to `log` in its directory.
pub fn spawn(dir: &Path) -> Process {
    spawn_with(dir, &[], &[])
}

/// Like [`spawn`], with more flags and environment variables.
pub fn spawn_with(dir: &Path, flags: &[&str], variables: &[(&str, &str)]) -> Process {
    let mut command = command(dir, &["run", "--no-mdns", "--listen", "127.0.0.1:0"]);
    command.args(flags).envs(variables.iter().copied());
    Starting::spawn(command, dir, &dir.join("log")).unwrap().finish().unwrap()
}

/// Starts a sandbox bank with more flags.
pub fn sandbox(flags: &[&str]) -> Sandbox {
    Sandbox::start(Path::new(env!("CARGO_BIN_EXE_hundi-gateway")), flags).unwrap()
}

/// Replaces the directory `to` with a copy of `from`.
pub fn copy(from: &Path, to: &Path) {
    drop(std::fs::remove_dir_all(to));
    hundi_kit::files::copy_dir(from, to).unwrap();
}

#[test]
fn command_line_initialises_runs_and_audits_bank() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("bank");
    let made = init(&dir);
    assert_eq!(made["network"].as_str().unwrap().len(), 64);
    assert!(Path::new(made["genesis"].as_str().unwrap()).is_file());
    let mode = |path: &str| dir.join(path).metadata().unwrap().permissions().mode() & 0o777;
    assert_eq!(mode(""), 0o700);
    assert_eq!((mode("keys/root"), mode("keys/bank")), (0o600, 0o600));
    fails(&dir, &["init", "--network", "n", "--bank", "1", "--name", "x"], 2, "already set up");
    fails(&dir, &["audit"], 2, "never run");
    fails(&dir, &["status"], 3, "nothing is running");

    let process = spawn(&dir);
    let opened = json(&dir, &["account", "open", "Asha", "--currency", "inr"]);
    let account = opened["account"].as_str().unwrap();
    assert_eq!(json(&dir, &["account", "fund", account, "12.5"])["balance_minor"], 1_250);
    let shown = gateway(&dir, &["account", "show", account]);
    assert!(text(&shown.stdout).contains("12.50 INR"), "{}", text(&shown.stdout));
    let key = hundi_ledger::sign::SecretKey::from_seed(&[5; 32]).public();
    let sealing = hundi_ledger::seal::SealingSecret::from_bytes(&[5; 32]).public().to_string();
    let author = format!("1-{key}");
    let ten = ["grant", "issue", account, "--author", &author, "--limit", "10"];
    fails(&dir, &ten, 2, "sealing key");
    let enrolling = [&ten[..], &["--sealing", &sealing]].concat();
    assert_eq!(json(&dir, &enrolling)["serial"], 1);
    assert_eq!(json(&dir, &["grant", "show", &author])["grants"][1]["limit_minor"], 1_000);
    fails(&dir, &ten, 1, "fund the account");
    let merchant = hundi_ledger::sign::SecretKey::from_seed(&[6; 32]).public();
    let merchant = format!("1-{merchant}");
    let only_enrolling = ["grant", "issue", account, "--author", &merchant, "--limit", "0"];
    let taken = [&only_enrolling[..], &["--sealing", &sealing]].concat();
    fails(&dir, &taken, 2, "another device's");
    let sealing = hundi_ledger::seal::SealingSecret::from_bytes(&[6; 32]).public().to_string();
    json(&dir, &[&only_enrolling[..], &["--sealing", &sealing]].concat());
    let held = json(&dir, &["grant", "show", &merchant]);
    assert_eq!(held["grants"].as_array().unwrap().len(), 1, "the enrolment grant alone: {held}");

    let provision = ["operate", "provision", "7", "--currency", "INR"];
    assert_eq!(json(&dir, &provision)["amount_minor"], 700);
    assert_eq!(
        json(&dir, &["operate", "withdraw", "2", "--account", account])["amount_minor"],
        200
    );
    fails(&dir, &["operate", "withdraw", "2", "--account", account], 1, "fund the account");
    fails(&dir, &["operate", "withdraw", "2"], 2, "--account");

    // A daily export overwrites the same file.
    let accounts = parent.path().join("accounts.json");
    let exported = || {
        json(&dir, &["account", "export", "--plain", accounts.to_str().unwrap()]);
        assert_eq!(accounts.metadata().unwrap().permissions().mode() & 0o777, 0o600);
        std::fs::read_to_string(&accounts).unwrap()
    };
    assert!(exported().contains("Asha"));

    let other = json(&dir, &["account", "open", "Ravi", "--currency", "INR"]);
    let other = other["account"].as_str().unwrap();
    assert!(exported().contains("Ravi"));
    let linked = json(&dir, &["account", "link", account, other]);
    assert_eq!(linked["linked"], serde_json::json!([account, other]));
    fails(&dir, &["account", "link", account, account], 2, "specify a different one");
    fails(&dir, &["account", "link", account, &"0".repeat(32)], 2, "account open");

    fails(&dir, &["account", "fund", account, "1.005"], 2, "INR has 2 decimals");
    fails(&dir, &["account", "fund", account, "lots"], 2, "is not an amount");
    fails(&dir, &["account", "fund", &"0".repeat(32), "1"], 2, "account open");
    fails(&dir, &["account", "show", "../books"], 2, "is not an account");
    fails(&dir, &["account", "open", "Binu", "--currency", "XQQ"], 2, "ISO 4217");
    fails(&dir, &["grant", "show", "1-abc"], 2, "is not an author");
    fails(&dir, &["freeze", &format!("1-{}", "0".repeat(64))], 2, "grant issue");
    fails(&dir, &["case", "close", &author], 2, "case list");
    fails(&dir, &["submit", "/nonexistent"], 2, "cannot read");
    fails(&dir, &["payment", "12.50"], 2, "is not a valid payment ID");
    fails(&dir, &["payment", &"0".repeat(64)], 2, "has not received payment");
    let letter = parent.path().join("letter");
    hundi_node::container::write_file(&letter, [&b"a letter"[..]]).unwrap();
    let submitted = gateway(&dir, &["submit", letter.to_str().unwrap()]);
    assert_eq!(submitted.status.code(), Some(1), "nothing was taken");
    assert_eq!(text(&submitted.stdout), "rejected  -  malformed\n1 rejected\n");

    let file = parent.path().join("records");
    let written = json(&dir, &["records", "--all", file.to_str().unwrap()]);
    // The six items are two certificates, three grants and one bulletin (the bank's signed time).
    assert_eq!(written["items"], 6);
    assert_eq!(json(&dir, &["freeze", &author, "--reason", "lost"])["reason"], "lost");
    assert_eq!(json(&dir, &["case", "list"])["cases"], serde_json::json!([]));
    assert_eq!(json(&dir, &["books"])["currencies"]["INR"]["balanced"], true);
    assert_eq!(json(&dir, &["status"])["bank"], 1);
    let running = json(&dir, &["audit"]);
    assert_eq!(running["ok"], true);
    let second = command(&dir, &["run", "--no-mdns", "--listen", "127.0.0.1:0"]).output().unwrap();
    assert_eq!(second.status.code(), Some(3));
    assert!(text(&second.stderr).contains("stop that process"), "{}", text(&second.stderr));

    assert_eq!(process.terminate().unwrap(), Some(0), "it stops when told to");
    fails(&dir, &["books"], 3, "nothing is running");
    // With the gateway stopped, the audit reads the data directory directly and finds the same
    // events.
    assert!(json(&dir, &["audit"])["events"].as_u64() >= running["events"].as_u64());
    let (taken, _held) = free_port();
    fails(&dir, &["run", "--no-mdns", "--api", &taken], 3, "choose another --api");
    fails(&dir, &["run", "--no-mdns", "--api", "0.0.0.0:0"], 2, "loopback");

    std::fs::set_permissions(dir.join("keys/bank"), PermissionsExt::from_mode(0o644)).unwrap();
    fails(&dir, &["run", "--no-mdns"], 2, "chmod 600");
    let output = gateway(&dir, &["--json", "run", "--no-mdns"]);
    let value: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(value["exit"], 2);
    std::fs::remove_file(dir.join("keys/bank")).unwrap();
    fails(&dir, &["run", "--no-mdns"], 2, "restore it from the bank's own copy");
    std::fs::remove_dir_all(dir.join("keys")).unwrap();
    let again = ["init", "--network", "n", "--bank", "1", "--name", "x"];
    fails(&dir, &again, 2, "restore it from the bank's own copy");
}

#[test]
fn systemd_credential_files_may_be_group_readable() {
    let parent = tempfile::tempdir().unwrap();
    let (lent, pin) = (parent.path().join("lent"), parent.path().join("lent/pin"));
    std::fs::create_dir(&lent).unwrap();
    std::fs::write(&pin, "1234").unwrap();
    let names = ["init", "--network", "n", "--bank", "1", "--name", "x"];
    let hsm = ["--pkcs11", "/nonexistent", "--token", "t", "--pin-file", pin.to_str().unwrap()];
    let init = |lent: &Path, mode: u32, says: &str| {
        std::fs::set_permissions(&pin, PermissionsExt::from_mode(mode)).unwrap();
        let mut init = command(&parent.path().join("bank"), &[&names[..], &hsm].concat());
        fails_with(init.env("CREDENTIALS_DIRECTORY", lent), 2, says);
    };
    init(&lent, 0o440, "does not work as a PKCS#11 module");
    init(&lent, 0o444, "chmod 600");
    init(&lent, 0o460, "chmod 600");
    init(parent.path(), 0o440, "chmod 600");
}

#[test]
fn audit_detects_tampered_journal() {
    let (_parent, dir) = new_bank();
    let process = spawn(&dir);
    let opened = json(&dir, &["account", "open", "Asha", "--currency", "INR"]);
    json(&dir, &["account", "fund", opened["account"].as_str().unwrap(), "12.5"]);
    assert_eq!(process.terminate().unwrap(), Some(0));
    // On restart, the bank signs a bulletin that covers the whole journal so far.
    assert_eq!(spawn(&dir).terminate().unwrap(), Some(0));
    assert_eq!(json(&dir, &["audit"])["ok"], true);

    // Tamper with the deposit event's timestamp: the sums still balance, but the hash chain breaks.
    let change = |number: u64, value: Option<Vec<u8>>| {
        let (store, _) = Store::open(&dir.join("journal"), StoreOptions::default()).unwrap();
        let (subject, key) = (b"events".to_vec(), number.to_be_bytes().to_vec());
        let write = match value {
            // The stored value is a batch of one length-prefixed event.
            Some(event) => {
                let length = u32::try_from(event.len()).unwrap().to_be_bytes();
                Write::Put { subject, key, value: [&length[..], &event].concat() }
            }
            None => Write::Delete { subject, key },
        };
        store.commit(&[write]).unwrap();
    };
    let network = made_network(&dir);
    let events = Embedded::open(&dir.join("journal"), network).unwrap().events().unwrap();
    let mut funding = events.iter().find(|it| it.change == Change::Operated).unwrap().clone();
    let (number, genuine) = (funding.number, funding.encode());
    funding.at += 1;
    change(number, Some(funding.encode()));
    finds(&dir, "journal hash mismatch");
    change(number, Some(genuine.clone()));
    assert_eq!(json(&dir, &["audit"])["ok"], true);

    // Tamper with the amount on one side of the posting, which creates money.
    let sum = 1_250_u64.to_le_bytes();
    let at = genuine.windows(6).position(|window| *window == sum[..6]).unwrap();
    let mut doubled = genuine.clone();
    doubled[at] ^= 1;
    change(number, Some(doubled));
    finds(&dir, "damaged");
    change(number, None);
    finds(&dir, "is missing");
    change(number, Some(b"a letter".to_vec()));
    finds(&dir, "is damaged");
}

fn made_network(dir: &Path) -> hundi_ledger::id::NetworkId {
    hundi_node::home::read_genesis(&dir.join("genesis")).unwrap().id()
}

/// Asserts that auditing `dir` exits with status 1 and reports a finding that contains `what`.
fn finds(dir: &Path, what: &str) {
    let output = gateway(dir, &["--json", "audit"]);
    assert_eq!(output.status.code(), Some(1), "{}", text(&output.stderr));
    let value: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(value["ok"], false);
    assert!(value["findings"].to_string().contains(what), "{value}");
}

/// Returns a free loopback address for a process that starts later. The port lies outside the
/// system's ephemeral range.
pub fn unused() -> String {
    hundi_kit::own_address().to_string()
}

pub fn free_port() -> (String, std::net::TcpListener) {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    (listener.local_addr().unwrap().to_string(), listener)
}

#[test]
fn second_bank_joins_network_with_genesis_file() {
    let parent = tempfile::tempdir().unwrap();
    let (first, second) = (parent.path().join("first"), parent.path().join("second"));
    let root = json(&second, &["root"])["root"].as_str().unwrap().to_owned();
    let peer = format!("2:{root}:Laxmi");
    let names = ["init", "--network", "two", "--bank", "1", "--name", "Sahakari"];
    let made = json(&first, &[&names[..], &["--peer-bank", &peer]].concat());
    let genesis = made["genesis"].as_str().unwrap();
    fails(&second, &["init", "--genesis", genesis, "--bank", "1"], 2, "does not have the root");
    let joined = json(&second, &["init", "--genesis", genesis, "--bank", "2"]);
    assert_eq!(joined["network"], made["network"]);
    assert_eq!(joined["root"], root);
}

#[test]
fn usage_errors_explain_how_to_fix_them() {
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("nothing");
    for args in [&["status"][..], &["run"], &["audit"], &["account", "list"]] {
        fails(&dir, args, 2, "run `init` first");
    }
    fails(&dir, &["init", "--bank", "1"], 2, "--network");
    fails(&dir, &["frobnicate"], 2, "unrecognized");
    let output = gateway(&dir, &["frobnicate", "--json"]);
    let value: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!((output.status.code(), &value["exit"]), (Some(2), &Value::from(2)));
    assert!(value["error"].as_str().unwrap().starts_with("unrecognized"), "{value}");
    let peer = ["init", "--network", "n", "--bank", "1", "--name", "x", "--peer-bank", "2:zz:y"];
    fails(&dir, &peer, 2, "N:ROOT:NAME");
    assert!(!dir.exists(), "nothing was made");
    let help = gateway(&dir, &["--help"]);
    assert_eq!(help.status.code(), Some(0));
    for word in ["init", "run", "account", "grant", "freeze", "case", "audit", "records"] {
        assert!(text(&help.stdout).contains(word), "{word}");
    }
}

#[test]
fn all_invalid_settings_are_reported_together() {
    let (parent, dir) = new_bank();
    let file = parent.path().join("gateway.toml");
    std::fs::write(&file, "tikc_s = 5\nmdns = \"maybe\"\n").unwrap();
    let wrong = ["run", "--config", file.to_str().unwrap(), "--api", "0.0.0.0:0"];
    let mut run = command(&dir, &wrong);
    run.env("HUNDI_GATEWAY_RESCAN_S", "0").env("HUNDI_GATEWAY_LOG_FORMAT", "yaml");
    let output = run.output().unwrap();
    let said = text(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{said}");
    for line in [
        "5 settings are invalid",
        "tikc_s = \"5\" (",
        "mdns = \"maybe\" (",
        "rescan_s = \"0\" (HUNDI_GATEWAY_RESCAN_S): expected a whole number of seconds from 1 to",
        "log_format = \"yaml\" (HUNDI_GATEWAY_LOG_FORMAT): expected text or json",
        "api = \"0.0.0.0:0\" (--api): expected IP:PORT on a loopback address",
    ] {
        assert!(said.contains(line), "{line:?} is not in {said}");
    }
    std::fs::write(&file, "mdns = \nlisten").unwrap();
    fails(&dir, &["run", "--config", file.to_str().unwrap()], 2, "line 2");
    fails(&dir, &["run", "--config", "/nonexistent.toml"], 2, "/nonexistent.toml");
    let taken = free_port();
    let run = ["run", "--no-mdns", "--monitoring", &taken.0];
    fails(&dir, &run, 3, "choose another --monitoring");
}

#[test]
fn commands_ignore_http_proxy_and_are_idempotent() {
    let (_parent, dir) = new_bank();
    let process = spawn(&dir);
    // The command must ignore the proxy environment variables.
    let proxy = TcpListener::bind("127.0.0.1:0").unwrap();
    let place = format!("http://{}", proxy.local_addr().unwrap());
    let variables = ["HTTP_PROXY", "http_proxy", "ALL_PROXY"].map(|name| (name, place.as_str()));
    json_with(command(&dir, &["--json", "status"]).envs(variables));
    proxy.set_nonblocking(true).unwrap();
    assert_eq!(proxy.accept().unwrap_err().kind(), ErrorKind::WouldBlock);

    let reference = "0f".repeat(16);
    let open = ["account", "open", "Asha", "--currency", "INR", "--reference", reference.as_str()];
    assert_eq!(json(&dir, &open)["account"], json(&dir, &open)["account"]);
    assert_eq!(json(&dir, &["account", "list"])["accounts"].as_array().unwrap().len(), 1);

    // A reader that closes the pipe early, as `head` does, causes no error.
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let mut list = command(&dir, &["account", "list"]);
    let listing = list.stdout(writer).stderr(Stdio::piped()).spawn().unwrap();
    let output = listing.wait_with_output().unwrap();
    assert_eq!((output.status.code(), text(&output.stderr)), (Some(0), String::new()));
    assert_eq!(process.terminate().unwrap(), Some(0));
}

#[test]
fn error_names_unreachable_database() {
    let (_parent, dir) = new_bank();
    let (place, _held) = free_port();
    let store = format!("postgres://hundi@{place}/bank?sslmode=disable");
    for asked in [&["audit"][..], &["rebuild", "--dry-run"]] {
        let mut asked = command(&dir, &[asked, &["--store", store.as_str()]].concat());
        asked.env("HUNDI_GATEWAY_STORE_TIMEOUT_S", "1");
        fails_with(&mut asked, 3, &format!("{place}/bank is unavailable"));
    }
}

#[test]
fn journal_opens_under_low_file_descriptor_limit() {
    let (_parent, dir) = new_bank();
    assert_eq!(spawn(&dir).terminate().unwrap(), Some(0));
    let audit =
        format!("ulimit -Sn 6 && exec {} --dir \"$0\" audit", env!("CARGO_BIN_EXE_hundi-gateway"));
    let audited = Command::new("sh").arg("-c").arg(audit).arg(&dir).output().unwrap();
    assert_eq!(audited.status.code(), Some(0), "{}", text(&audited.stderr));
}

#[test]
fn errors_are_wrapped_only_on_a_terminal() {
    let dir = tempfile::tempdir().unwrap();
    let args = ["restore", dir.path().to_str().unwrap()];
    let piped = text(&gateway(dir.path(), &args).stderr);
    assert!(piped.len() > 80 && piped.lines().count() == 1, "{piped}");
    let line = format!("'{}' --dir . restore .", env!("CARGO_BIN_EXE_hundi-gateway"));
    let mut terminal = Command::new("script");
    let shown = terminal.args(["-qc", &line, "/dev/null"]).current_dir(&dir).output().unwrap();
    let shown = text(&shown.stdout);
    assert!(shown.lines().all(|it| it.len() <= 80), "{shown}");
    assert!(shown.split_whitespace().eq(piped.split_whitespace()), "{shown}");
}
