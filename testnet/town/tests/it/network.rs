//! End-to-end tests of `up` and the commands that control its network.

mod advance;
mod clearing;
mod cover;
mod customers;
mod debts;
mod disasters;
mod rules;
mod uplinks;
mod wallet_api;

use crate::assert_no_process_remains;
use hundi_kit::Program;
use hundi_kit::http::agent;
use hundi_node::client::Client;
use hundi_node::home::Home;
use hundi_town::town::expect::wait_until;
use hundi_town::town::paths::Binaries;
use serde_json::{Value, json};
use std::path::Path;
use std::process::{Command, Output};
use tempfile::TempDir;

const PROGRAM: &str = env!("CARGO_BIN_EXE_hundi-town");
const GUIDES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/guides");

/// A user's temporary directory, in which commands find only that user's networks.
struct User(TempDir);

/// A running network, killed on drop.
struct Up {
    program: Program,
    ready: Value,
}

impl User {
    fn new() -> Self {
        Binaries::find().unwrap();
        Self(tempfile::tempdir().unwrap())
    }

    fn command(&self, program: &str, args: &str) -> Command {
        let mut command = Command::new(program);
        command.args(args.split(' ')).current_dir(&self.0).env("TMPDIR", self.0.path());
        command
            .env("HUNDI_PROGRAMS_BUILT", "1")
            .env("no_proxy", "*")
            .env_remove("HUNDI_TESTNET_CLEARING")
            .env_remove("HUNDI_TESTNET_DIR");
        command
    }

    fn up(&self, args: &str) -> Up {
        start(self.command(PROGRAM, &format!("up --json {args}")))
    }

    fn run(&self, args: &str) -> Value {
        succeed(self.command(PROGRAM, &format!("{args} --json")))
    }

    /// Asserts that a command exits with `code`, and that its message contains `cause`.
    fn fails(&self, args: &str, code: i32, cause: &str) {
        let Output { status, stderr, .. } = self.command(PROGRAM, args).output().unwrap();
        let message = String::from_utf8_lossy(&stderr);
        assert!(
            status.code() == Some(code) && message.contains(cause),
            "{args}: {status}: {message}"
        );
    }

    fn wait(&self) -> Value {
        self.run("wait --timeout 600")["payments"].clone()
    }

    fn await_column(&self, field: &str, expected: Value) {
        assert_eq!(
            wait_until(|| Ok(self.column(field)), |it| *it == expected).unwrap().1,
            expected
        );
    }

    fn column(&self, field: &str) -> Value {
        column(&self.run("status")["phones"], field)
    }
}

fn start(mut command: Command) -> Up {
    let mut program = Program::start(&mut command).unwrap();
    Up { ready: serde_json::from_str(&program.next_line().unwrap()).unwrap_or_default(), program }
}

fn succeed(mut command: Command) -> Value {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap_or_default()
}

fn column(rows: &Value, field: &str) -> Value {
    rows.as_array().unwrap().iter().map(|row| row[field].clone()).collect()
}

fn client(node: &Value) -> Client {
    Client::find(&Home::open(Path::new(node["dir"].as_str().unwrap())).unwrap()).unwrap()
}

/// Posts `body` to a route of the node or network `to`, and returns the status.
fn post(to: &Value, path: &str, body: &str) -> u16 {
    let request = agent().post(format!("{}{path}", to["url"].as_str().unwrap()));
    let request =
        request.header("authorization", format!("Bearer {}", to["token"].as_str().unwrap()));
    request.content_type("application/json").send(body).unwrap().status().as_u16()
}

#[test]
#[ignore = "quick: needs shell-tools"]
fn python_example_of_guide_passes() {
    let (user, example) = (User::new(), format!("{GUIDES}/test_double_spend.py"));
    let text = std::fs::read_to_string(&example).unwrap();
    let guide = std::fs::read_to_string(format!("{GUIDES}/own-network.md")).unwrap();
    assert!(text.lines().count() <= 30 && guide.contains(&text));
    std::os::unix::fs::symlink(PROGRAM, user.0.path().join("hundi-testnet")).unwrap();
    let mut python = user.command("python3", "-B");
    let path = format!("{}:{}", user.0.path().display(), std::env::var("PATH").unwrap());
    python.arg(example).env("PATH", path);
    succeed(python);
    assert_no_process_remains(user.0.path());
}

#[test]
fn courier_carries_payment_and_revert_undoes_it() {
    let user = User::new();
    let up = user.up("--phones 4 --villages 2 --boxes 1");
    user.run("offline village-1");
    assert_eq!(user.run("snapshot")["snapshot"], "1");
    assert_eq!(user.run("pay asha meena 12.50")["route"], json!([]));
    user.fails("wait --timeout 0", 1, "asha's payment to meena is undecided");
    user.run("kill asha meena");
    user.run("snapshot");
    user.run("revert");
    user.fails("wait --timeout 0", 1, "is undecided");
    user.run("start meena");
    user.fails("pay asha meena 1", 1, "asha is stopped");
    user.run("courier meena");
    let payment = &user.wait()[0];
    assert_eq!(payment["state"], "settled");
    let route = payment["route"].as_array().unwrap();
    assert!(route[0] == "asha" && route.ends_with(&[json!("meena"), json!("bank-1")]), "{payment}");
    assert_eq!(user.column("balance_minor"), json!([498_750, 500_000, 501_250, 500_000]));

    user.run("clone ravi");
    user.run("advance 1h");
    user.run("revert 1");
    assert_eq!(user.column("balance_minor"), json!(vec![500_000; 4]));
    assert_eq!(user.column("online"), json!([false, true, false, true]));
    assert_eq!((user.wait(), &user.run("status")["clock_offset_s"]), (json!([]), &json!(0)));
    user.run("pay ravi kiran 1");
    assert_eq!(user.wait()[0]["state"], "settled");
    // The URLs and tokens of the first line still work.
    assert_eq!(post(&up.ready["phones"][0], "/v1/requests", "{}"), 200);
    assert_eq!(
        post(&up.ready["banks"][0], "/v1/accounts", r#"{"name":"A","currency":"INR"}"#),
        200
    );
}

#[test]
fn payment_between_banks_settles_after_payers_bank_restarts() {
    let user = User::new();
    let up = user.up("--banks 2 --phones 2 --villages 2");
    user.run("kill bank-1");
    user.run("offline asha");
    user.run("pay asha ravi 10");
    let address = up.ready["banks"][0]["url"].as_str().unwrap().strip_prefix("http://").unwrap();
    let _another_program = std::net::TcpListener::bind(address);
    user.run("start bank-1");
    let payment = &user.wait()[0];
    assert_eq!(payment["state"], "settled");
    assert_eq!(payment["route"], json!(["asha", "ravi", "bank-2", "bank-1"]));
    user.await_column("balance_minor", json!([499_000, 501_000]));
}

#[test]
fn advance_expires_offline_limit_and_online_phone_renews() {
    let user = User::new();
    let up = user.up("--phones 2 --villages 2");
    user.run("offline asha");
    let status = user.run("advance 31d");
    for node in [&up.ready["banks"][0], &up.ready["phones"][0]] {
        let path = if node["number"] == 1 { "/v1/status" } else { "/v1/time" };
        assert!(
            client(node).get::<Value>(path).unwrap()["time"].as_u64() >= status["time"].as_u64()
        );
    }
    user.fails("pay asha ravi 10", 1, "asha cannot pay");
    let renewed = wait_until(|| Ok(user.column("can_pay_minor")), |it| it[1] != 0);
    assert_eq!(renewed.unwrap().1[0], 0);
    user.run("pay ravi asha 10");
    assert_eq!(user.wait()[0]["state"], "settled");
}

#[test]
fn directory_keeps_network_across_sigkill_and_seed_fixes_ids() {
    let user = User::new();
    std::fs::copy(format!("{GUIDES}/scenario.toml"), user.0.path().join("s.toml")).unwrap();
    let ids = |up: &Up| {
        let network = client(&up.ready["banks"][0]).get::<Value>("/v1/status").unwrap();
        let phones = &up.ready["phones"];
        [network["network"].clone(), column(phones, "account"), column(phones, "author")]
    };
    let first = user.up("s.toml --dir kept");
    // Meena's larger grants can arrive before the notice that says how much of them is her limit.
    user.await_column("can_pay_minor", json!([25_050, 100_000]));
    let (first_ids, token) = (ids(&first), first.ready["phones"][0]["token"].clone());
    user.run("pay asha meena 100");
    user.wait();
    drop(first);
    assert_no_process_remains(user.0.path());
    user.fails("status", 3, "no network is running");
    user.fails("up --dir kept --phones 5", 2, "holds a different network");
    user.fails("up --dir kept --bind 127.0.0.1", 2, "guessable keys");
    user.fails("up --dir .", 2, "holds other files");

    let mut reopened = user.up("--dir kept");
    // The killed run's temporary directory is gone: these are `s.toml`, `kept` and the new one.
    assert_eq!(user.0.path().read_dir().unwrap().count(), 3);
    assert_eq!(user.column("balance_minor"), json!([190_000, 510_000]));
    assert_eq!(reopened.ready["phones"][0]["token"], token);
    assert_eq!(ids(&user.up("s.toml")), first_ids);
    let other = user.up("s.toml --seed 2");
    assert!(ids(&other).iter().zip(&first_ids).all(|(one, other)| one != other));
    user.fails("status", 2, "several networks");
    user.run("down --dir kept");
    assert!(reopened.program.child.wait().unwrap().success());
}

#[test]
fn invalid_requests_are_refused_and_change_nothing() {
    let user = User::new();
    let up = user.up("--phones 2");
    for (args, code, cause) in [
        ("pay asha nobody 1", 2, "choose from bank-1, asha, ravi"),
        ("pay asha bank-1 1", 2, "not a phone"),
        ("pay asha ravi 1.005", 2, "1.005"),
        ("pay asha ravi 0", 2, "above 0"),
        ("pay asha ravi 1001", 1, "asha cannot pay"),
        ("clone asha --name Ravi", 2, "in use"),
        ("invite Priya --beside bank-1", 2, "not a phone"),
        ("partition asha asha", 2, "two groups"),
        ("advance yesterday", 2, "such as 90s"),
        ("advance 401d", 2, "up to 400d"),
        ("revert", 2, "no snapshot yet"),
        ("snapshot ../x", 2, "letters"),
        ("up --bind 0.0.0.0", 2, "--host"),
        ("settle HUNDI-1", 2, "no open transfer"),
        ("up --week", 2, "two or more --banks"),
        ("up --clearing file --cap 5", 2, "only members have a cap"),
        ("up missing.toml", 2, "cannot read the scenario"),
    ] {
        user.fails(args, code, cause);
    }
    for (path, body) in [
        ("/v1/fly", ""),
        ("/v1/heal", "{"),
        ("/v1/heal", r#"{"x":1}"#),
        ("/v1/invite", r#"{"name":"Priya","bank":"bank-1","beside":"asha"}"#),
        ("/v1/stop", r#"{"names":[]}"#),
    ] {
        assert_eq!(post(&up.ready, path, body), 400, "{path} {body}");
    }
    assert_eq!(post(&json!({ "url": up.ready["url"], "token": "guess" }), "/v1/down", ""), 401);
    assert_eq!(user.run("status")["phones"], up.ready["phones"]);
}

#[test]
fn playground_leaves_no_process_after_sigkill() {
    let user = User::new();
    drop(start(user.command(PROGRAM, "try --no-browser")));
    assert_no_process_remains(user.0.path());
}

#[test]
fn network_stops_with_its_parent_if_asked() {
    let user = User::new();
    let mut shell = user.command("sh", "-c");
    shell.args([r#""$0" up --json --phones 1 --exit-with-parent & wait"#, PROGRAM]);
    let mut parent = start(shell);
    parent.program.child.kill().unwrap();
    let files = wait_until(|| Ok(user.0.path().read_dir()?.count()), |count| *count == 0);
    assert_eq!(files.unwrap().1, 0);
    assert_no_process_remains(user.0.path());
}

/// Two network namespaces joined by a cable, deleted on drop.
struct Machines([String; 2]);

impl Drop for Machines {
    fn drop(&mut self) {
        for name in &self.0 {
            drop(Command::new("ip").args(["netns", "delete", name]).status());
        }
    }
}

#[test]
#[ignore = "quick: needs netns, shell-tools"]
fn device_on_another_machine_joins_over_https_and_pays() {
    let user = User::new();
    let machines =
        Machines(["host", "phone"].map(|it| format!("hundi-up-{it}-{}", std::process::id())));
    let [host, phone] = &machines.0;
    for args in [
        format!("netns add {host}"),
        format!("netns add {phone}"),
        format!("-n {host} link add eth0 type veth peer name eth0 netns {phone}"),
    ] {
        succeed(user.command("ip", &args));
    }
    for (name, number) in [(host, 1), (phone, 2)] {
        let address = format!("address add 10.78.0.{number}/24 dev eth0");
        for args in [&address, "link set eth0 up", "link set lo up"] {
            succeed(user.command("ip", &format!("-n {name} {args}")));
        }
    }
    let on = |machine: &str, program: &Path, args: &str| {
        let mut command = user.command("ip", &format!("netns exec {machine}"));
        command.arg(program).args(args.split(' ')).env("SSL_CERT_FILE", "ca.crt");
        command
    };
    let up =
        start(on(host, Path::new(PROGRAM), "up --json --phones 1 --bind 0.0.0.0 --host 10.78.0.1"));
    std::fs::copy(up.ready["ca_certificate"].as_str().unwrap(), user.0.path().join("ca.crt"))
        .unwrap();
    let control = |action: &str, body: Value| {
        let mut curl = on(phone, Path::new("curl"), "-sS --fail-with-body --cacert ca.crt");
        curl.arg(format!("{}/v1/{action}", up.ready["public_url"].as_str().unwrap()));
        curl.args([
            "--oauth2-bearer",
            up.ready["token"].as_str().unwrap(),
            "-d",
            &body.to_string(),
        ]);
        succeed(curl)
    };
    let hundi = Binaries::find().unwrap().hundi;
    let device = |args: &str| on(phone, &hundi, &format!("--dir device --json {args}"));

    let invitation = control("invite", json!({ "name": "Guest" }));
    let link = invitation["url"].as_str().unwrap();
    assert!(link.starts_with("https://10.78.0.1:8441/"), "{link}");
    control("confirm", json!({ "digits": succeed(device(&format!("join {link}")))["digits"] }));
    let _daemon = Program::start(&mut device("run --no-mdns")).unwrap();
    let balance =
        || Ok(serde_json::from_slice(&device("balance").output()?.stdout).unwrap_or_default());
    wait_until(balance, |it: &Value| it["can_pay_now_minor"].as_u64() > Some(0)).unwrap();
    assert_eq!(succeed(device("account"))["currency"], "INR");
    assert!(!device("account").env_remove("SSL_CERT_FILE").output().unwrap().status.success());
    let mut request = on(host, &hundi, "--json request 10 --dir");
    request.arg(up.ready["phones"][0]["dir"].as_str().unwrap());
    device(&format!("pay {}", succeed(request)["uri"].as_str().unwrap())).output().unwrap();
    let paid = || Ok(control("status", json!({}))["phones"][0]["balance_minor"].clone());
    assert_eq!(wait_until(paid, |it| *it != 500_000).unwrap().1, 501_000);
}

#[test]
#[ignore = "power-cuts: needs mount"]
fn full_disk_is_named_and_network_recovers() {
    let user = User::new();
    let disk = hundi_town::town::disk::Disk::make(user.0.path(), 256 << 20).unwrap();
    disk.fill(50 << 20).unwrap();
    user.fails("up --dir mounted/network", 1, "needs 100 MiB");
    disk.make_room().unwrap();
    let _up = user.up("--phones 2 --dir mounted/network");
    user.run("snapshot");
    disk.fill(0).unwrap();
    for args in ["pay asha ravi 1", "snapshot", "revert", "clone asha"] {
        user.fails(args, 1, "needs 100 MiB");
    }
    disk.make_room().unwrap();
    user.run("revert");
    user.run("pay asha ravi 1");
    assert_eq!(user.wait()[0]["state"], "settled");
    user.run("down");
}

#[test]
fn test_clock_is_refused_outside_demo_profile() {
    let (user, gateway) = (User::new(), Binaries::find().unwrap().gateway);
    let command =
        |args: &str| user.command(gateway.to_str().unwrap(), &format!("--dir bank {args}"));
    succeed(command("init --network n --bank 1 --name Bank"));
    let output =
        command("run --test-clock 1").env("HUNDI_GATEWAY_PROFILE", "bank").output().unwrap();
    let message = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(2) && message.contains("--test-clock"), "{message}");
}
