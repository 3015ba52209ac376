//! End-to-end CLI tests: payments between two devices, and the error messages for user mistakes.

use crate::device::{Device, TestBank, now};
use hundi_api::wallet::History;
use hundi_ledger::record::item::Item;
use hundi_ledger::record::sign;
use hundi_ledger::request::PaymentRequest;
use hundi_ledger::sign::SecretKey;
use hundi_node::client::Client;
use hundi_node::home::Home;
use serde_json::{Value, json};
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Stdio};

fn enrolled(parent: &std::path::Path, name: &str, bank: &TestBank) -> Device {
    let mut device = Device::new(parent, name, bank);
    let grants = bank.write_grants(&device);
    device.start(&[]);
    device.json(&["import", grants.to_str().unwrap()]);
    device
}

/// Returns a running device's listen address.
fn address(device: &Device) -> String {
    let status = device.await_json(&["status"], |status| status["listen"][0].is_string());
    status["listen"][0].as_str().unwrap().to_owned()
}

#[test]
fn pay_refund_and_export_work_end_to_end() {
    let dir = tempfile::tempdir().unwrap();
    let bank = TestBank::new("market");
    let asha = enrolled(dir.path(), "asha", &bank);
    let ravi = enrolled(dir.path(), "ravi", &bank);
    assert!(address(&asha) != address(&ravi));

    let request = ravi.json(&["request", "12.50", "--memo", "tea"]);
    assert_eq!(request["amount_minor"], 1250);
    let uri = request["uri"].as_str().unwrap();
    let paid = asha.json(&["pay", uri, "--wait", "60"]);
    assert_eq!((&paid["state"], &paid["amount_minor"]), (&"received".into(), &1250.into()));
    let again = asha.json(&["pay", uri, "--wait", "60"]);
    assert_eq!(again["id"], paid["id"], "the same request is resumed, not paid twice");
    let balance = asha.json(&["balance"]);
    assert_eq!(balance["left_minor"], 98_750);
    let received = ravi.json(&["history"]);
    assert_eq!(received["payments"][0]["memo"], "tea");
    assert_eq!(ravi.json(&["balance"])["received_verified_minor"], 1250);

    let id = paid["id"].as_str().unwrap();
    let refund = ravi.json(&["refund", id, "2.50"]);
    let refund = refund["id"].as_str().unwrap().to_owned();
    asha.await_json(&["history"], |history| {
        let rows = history["payments"].as_array().unwrap();
        rows.iter().any(|row| row["id"] == *refund && row["amount_minor"] == 250)
    });
    assert!(ravi.expect_failure(&["refund", id, "10.01"], 1).contains("at most 10.00 INR"));
    assert!(
        ravi.expect_failure(&["refund", id, "2.50"], 1).contains("--again"),
        "typed twice, meant once"
    );
    let rest = String::from_utf8(ravi.run(&["refund", id]).stdout).unwrap();
    assert!(rest.starts_with("refunded 10.00 INR\n"), "{rest}");
    assert!(ravi.expect_failure(&["refund", id], 1).contains("already refunded"));
    asha.await_json(&["history"], |history| history["payments"].as_array().unwrap().len() == 3);
    let client = Client::find(&Home::open(&asha.dir).unwrap()).unwrap();
    let part = |after: &str| client.get::<History>(&format!("/v1/history?limit=2{after}")).unwrap();
    let first = part("");
    let rest = part(&format!("&after={}", first.next.unwrap()));
    assert_eq!((first.payments.len(), rest.payments.len(), rest.next), (2, 1, None));

    // A third device with no peers imports everything from a file.
    let carried = dir.path().join("carried");
    asha.json(&["export", carried.to_str().unwrap()]);
    let far = enrolled(dir.path(), "far", &bank);
    let imported = far.json(&["import", carried.to_str().unwrap()]);
    assert!(imported["new"].as_u64().unwrap() >= 3, "{imported}");
    assert_eq!(far.json(&["status"])["entries"], 3);
    assert_eq!(far.json(&["import", carried.to_str().unwrap()])["new"], 0, "twice is once");

    let shown = String::from_utf8(ravi.run(&["request", "1"]).stdout).unwrap();
    assert!(shown.contains('█') && shown.contains("HUNDI:"), "a QR code and a link");
}

#[test]
fn wildcard_peer_allowlist_accepts_any_peer() {
    let dir = tempfile::tempdir().unwrap();
    let bank = TestBank::new("market");
    let mut first = Device::new(dir.path(), "first", &bank);
    first.start(&["--reach", "all"]);
    let mut second = Device::new(dir.path(), "second", &bank);
    let place = address(&first);
    second.start(&["--reach", "all", "--peers", place.as_str()]);
    first.await_json(&["status"], |status| status["links"] == 1);
}

#[test]
fn payment_survives_daemon_kill() {
    let dir = tempfile::tempdir().unwrap();
    let bank = TestBank::new("market");
    let mut asha = enrolled(dir.path(), "asha", &bank);
    let ravi = Device::new(dir.path(), "ravi", &bank);
    drop(ravi);
    let mut ravi = enrolled(dir.path(), "ravi2", &bank);
    let uri = ravi.json(&["request", "5"])["uri"].as_str().unwrap().to_owned();
    ravi.kill();
    let signed = asha.json(&["pay", &uri, "--wait", "0"]);
    assert_eq!(signed["state"], "signed");
    asha.kill();
    asha.start(&[]);
    ravi.start(&[]);
    let again = asha.json(&["pay", &uri, "--wait", "0"]);
    assert_eq!(again["id"], signed["id"], "resumed after a crash, not paid again");
    // Both daemons have new ports, so transfer the payment and its receipt by file.
    let (there, back) = (dir.path().join("there"), dir.path().join("back"));
    asha.json(&["export", there.to_str().unwrap()]);
    ravi.json(&["import", there.to_str().unwrap()]);
    ravi.await_json(&["history"], |history| history["payments"][0]["state"] == "received");
    ravi.json(&["export", back.to_str().unwrap()]);
    asha.json(&["import", back.to_str().unwrap()]);
    asha.await_json(&["history"], |history| history["payments"][0]["state"] == "received");
}

#[test]
fn pay_says_how_to_retry_if_daemon_dies_after_signing() {
    let dir = tempfile::tempdir().unwrap();
    let bank = TestBank::new("market");
    let [mut asha, mut ravi] = ["asha", "ravi"].map(|name| enrolled(dir.path(), name, &bank));
    let uri = ravi.json(&["request", "5"])["uri"].as_str().unwrap().to_owned();
    ravi.kill();
    let mut pay = Command::new(env!("CARGO_BIN_EXE_hundi"));
    pay.arg("--dir").arg(&asha.dir).args(["pay", &uri, "--wait", "600"]);
    let pay = pay.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    asha.await_json(&["history"], |history| history["payments"][0]["state"] == "signed");
    asha.kill();
    // The daemon may have died before or after its response.
    let output = pay.wait_with_output().unwrap();
    assert_eq!(output.status.success(), output.stdout.starts_with(b"signed\n"));
    let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(said.replace('\n', " ").contains("repeat this command: you never pay twice"), "{said}");
}

#[test]
fn each_key_pays_a_printed_code_once() {
    let dir = tempfile::tempdir().unwrap();
    let bank = TestBank::new("market");
    let [asha, ravi] = ["asha", "ravi"].map(|name| enrolled(dir.path(), name, &bank));
    let shop = Client::find(&Home::open(&ravi.dir).unwrap()).unwrap();
    let poster: Value = shop.post("/v1/requests", &json!({ "standing": true })).unwrap();
    let pay = ["pay", poster["uri"].as_str().unwrap(), "--wait", "60", "--amount"];
    let with = |more: &[&'static str]| [&pay[..], more].concat();
    asha.json(&with(&["2"]));
    assert!(String::from_utf8(asha.run(&with(&["2"])).stdout).unwrap().contains("add --key"));
    assert!(asha.expect_failure(&with(&["3"]), 1).contains("add --key"));
    for key in ["tea", "tea", "milk"] {
        asha.json(&with(&["3", "--key", key]));
    }
    assert_eq!(asha.json(&["balance"])["left_minor"], 99_200);
}

#[test]
fn init_says_that_a_box_needs_no_enrolment() {
    let dir = tempfile::tempdir().unwrap();
    let genesis = TestBank::new("market").write_genesis(dir.path());
    let init = ["init", "--genesis", genesis.to_str().unwrap(), "--bank", "1"];
    let shown = String::from_utf8(Device::bare(dir.path(), "box").run(&init).stdout).unwrap();
    assert!(shown.contains("box needs no enrolment"), "{shown}");
}

#[test]
fn invalid_input_gives_exit_code_and_advice() {
    let dir = tempfile::tempdir().unwrap();
    let bank = TestBank::new("market");
    let bare = Device::bare(dir.path(), "nobody");
    assert!(bare.expect_failure(&["balance"], 2).contains("run `init` first"));
    assert!(
        bare.expect_failure(&["init", "--genesis", "/nowhere", "--bank", "1"], 2)
            .contains("/nowhere")
    );
    let genesis = bank.write_genesis(dir.path());
    let genesis = genesis.to_str().unwrap();
    let wrong_bank = bare.expect_failure(&["init", "--genesis", genesis, "--bank", "9"], 2);
    assert!(
        wrong_bank.contains("no bank 9") && wrong_bank.contains("choose one of 1"),
        "{wrong_bank}"
    );
    let junk = dir.path().join("junk");
    std::fs::write(&junk, b"junk").unwrap();
    let junk = junk.to_str().unwrap();
    assert!(
        bare.expect_failure(&["init", "--genesis", junk, "--bank", "1"], 2)
            .contains("not the genesis file")
    );

    let mut device = Device::new(dir.path(), "device", &bank);
    assert!(
        device
            .expect_failure(&["init", "--genesis", genesis, "--bank", "1"], 2)
            .contains("already")
    );
    assert!(device.expect_failure(&["balance"], 3).contains("start it with `run`"));
    assert!(device.expect_failure(&["run", "--api", "192.0.2.1:1"], 2).contains("loopback"));
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = taken.local_addr().unwrap().to_string();
    assert!(device.expect_failure(&["run", "--api", &taken, "--no-mdns"], 3).contains(&taken));
    let told = device.expect_failure(&["run", "--listen", &taken, "--no-mdns"], 3);
    assert!(told.contains("cannot listen") && told.contains(&taken), "{told}");
    device.expect_failure(&["frobnicate"], 2);

    device.start(&[]);
    let second = device.expect_failure(&["run", "--no-mdns"], 3);
    assert!(second.contains("in use by process"), "{second}");
    assert!(
        device.expect_failure(&["pay", "https://example.org"], 2).contains("not a payment request")
    );
    for pasted in ["HUNDI:ABC", "\"HUNDI:ABC\"", "pay me: HUNDI:ABC"] {
        assert!(device.expect_failure(&["pay", pasted], 2).contains("damaged"), "{pasted}");
    }
    assert!(
        device.expect_failure(&["request", "1"], 2).contains("name the currency"),
        "no currency yet"
    );
    let enrol = device.expect_failure(&["request", "1", "INR"], 1);
    assert!(enrol.contains("not enrolled"), "{enrol}");
    assert!(device.expect_failure(&["import", junk], 2).contains("hundi"), "not a file of ours");

    let grants = bank.write_grants(&device);
    device.json(&["import", grants.to_str().unwrap()]);
    assert!(device.expect_failure(&["request", "1.005"], 2).contains("2 decimals"));
    assert!(device.expect_failure(&["request", "1", "XQQ"], 2).contains("ISO 4217"));
    assert!(device.expect_failure(&["request", "-1"], 2).contains("-1"));
    assert!(device.expect_failure(&["refund", "00"], 2).contains("valid payment ID"));
    let unknown = "00".repeat(32);
    assert!(device.expect_failure(&["refund", &unknown], 2).contains("history"));
}

#[test]
fn pay_command_rejects_expired_foreign_or_over_limit_requests() {
    let dir = tempfile::tempdir().unwrap();
    let bank = TestBank::new("market");
    let mut payer = Device::new(dir.path(), "payer", &bank);
    payer.start(&[]);
    let payee = enrolled(dir.path(), "payee", &bank);
    let uri = payee.json(&["request", "5"])["uri"].as_str().unwrap().to_owned();
    assert!(payer.expect_failure(&["pay", &uri], 1).contains("no offline limit"));
    let grants = bank.write_grants(&payer);
    payer.json(&["import", grants.to_str().unwrap()]);

    let request = PaymentRequest::parse(&uri).unwrap();
    let expired = PaymentRequest { expires: now() - 10, ..request.clone() };
    assert!(payer.expect_failure(&["pay", &expired.to_uri()], 1).contains("request expired"));
    let other = TestBank::new("another network").0.network.id();
    let elsewhere = PaymentRequest { network: other, ..request.clone() };
    assert!(payer.expect_failure(&["pay", &elsewhere.to_uri()], 1).contains("another network"));
    let large = payee.json(&["request", "600"])["uri"].as_str().unwrap().to_owned();
    assert!(payer.expect_failure(&["pay", &large], 1).contains("at most 500.00 INR"));
    assert!(payee.expect_failure(&["pay", &uri], 1).contains("your own request"));
    assert_eq!(payer.json(&["balance"])["left_minor"], 100_000, "nothing was promised");
}

#[test]
fn world_readable_key_file_is_rejected() {
    let dir = tempfile::tempdir().unwrap();
    let device = Device::new(dir.path(), "device", &TestBank::new("market"));
    let keys = device.dir.join("keys/author");
    std::fs::set_permissions(&keys, std::fs::Permissions::from_mode(0o644)).unwrap();
    let told = device.expect_failure(&["id"], 2);
    assert!(told.contains("chmod 600"), "{told}");
}

/// The shell does not expand `~` after `--dir=`, and an empty environment variable counts as unset.
#[test]
fn dir_option_expands_tilde_and_ignores_empty_environment_variable() {
    let dir = tempfile::tempdir().unwrap();
    let bank = TestBank::new("market");
    let asha = Device::new(dir.path(), "asha", &bank);
    let id = asha.json(&["id"]);
    let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_hundi"));
    command.args(["--json", "--dir=~/asha", "id"]).env("HOME", dir.path()).env("HUNDI_DIR", "");
    let said = command.output().unwrap();
    assert_eq!(serde_json::from_slice::<serde_json::Value>(&said.stdout).unwrap(), id);
}

#[test]
fn device_says_that_it_awaits_new_grants_after_key_retirement() {
    let dir = tempfile::tempdir().unwrap();
    let bank = TestBank::new("market");
    let asha = enrolled(dir.path(), "asha", &bank);
    assert_eq!(asha.json(&["balance"])["awaits_new_grants"], Value::Null);
    let (network, root) = (bank.0.id(), SecretKey::from_seed(&[200; 32]));
    let Ok(Item::Certificate(issuing)) = Item::decode(&network, &bank.0.certificate()) else {
        panic!("not a certificate");
    };
    let retired = sign(&network, issuing.retired(&network), &root).unwrap().into_inner();
    let (file, item) = (dir.path().join("retirement"), Item::Certificate(retired).encode());
    hundi_transports::container::write_file(&file, [item.as_slice()]).unwrap();
    asha.json(&["import", file.to_str().unwrap()]);
    assert_eq!(asha.json(&["balance"])["awaits_new_grants"], true);
    let shown = ["balance", "limit"].map(|it| String::from_utf8(asha.run(&[it]).stdout).unwrap());
    let refused = [
        asha.expect_failure(&["request", "1"], 3),
        asha.expect_failure(&["request", "1", "INR"], 1),
    ];
    for said in shown.iter().chain(&refused) {
        assert!(said.contains("replaced a key") && !said.contains("not enrolled"), "{said}");
    }
}
