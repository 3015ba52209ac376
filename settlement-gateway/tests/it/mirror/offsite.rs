//! The off-site copy, and `restore ADDRESS` on an empty machine. The oracle in
//! `testnet/tests/it/oracle` loses the machine under load.

use super::{Bank, report};
use crate::client::Api;
use crate::command_line::{command, connect, fails, fails_with, json, json_with, spawn_with};
use crate::events::text;
use crate::gateway::{DAY, advance, audited, balance, open, until};
use hundi_gateway_runtime::recovery::encrypted::make_identity;
use hundi_kit::wait::{self, wait_for};
use hundi_kit::{Program, own_address};
use serde_json::{Value, json};
use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const CREDENTIALS: [(&str, &str); 2] =
    [("AWS_ACCESS_KEY_ID", "sahakari"), ("AWS_SECRET_ACCESS_KEY", "a secret/with+signs")];

impl Bank {
    /// A bank that ships to `address` every second, encrypted to the file `key`.
    fn shipping_to(address: &str) -> Self {
        let bank = Self::new().with_operations_file();
        let recipient = make_identity(bank.path("key").as_ref()).unwrap();
        bank.shell("mkdir far");
        bank.set(&format!(
            "offsite = '{address}'\noffsite_every_s = 1\nbackup_recipients = '{recipient}'"
        ));
        bank
    }

    /// Leaves only the bank's keys, and the folder `far`.
    fn lose_machine(&self) {
        self.shell("rm -rf bank disk; mkdir -m 700 bank; cp -a kept/keys bank");
    }

    fn restore_from(&self, address: &str) -> (Option<i32>, Value) {
        report(&self.dir, &["restore", address, "--identity", &self.path("key")])
    }

    /// Returns the folder of the newest series in `far`.
    fn series(&self) -> PathBuf {
        let bank = entries(self.path("far").as_ref()).pop().unwrap();
        entries(&bank).pop().unwrap()
    }
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    let mut all = Vec::from_iter(fs::read_dir(folder).unwrap().map(|it| it.unwrap().path()));
    all.retain(|it| it.extension().is_none());
    all.sort();
    all
}

/// Waits until the copy has every change so far.
pub(crate) fn shipped(api: &Api) {
    let now = api.read("/v1/status")["time"].as_u64();
    until(api, "/v1/status", |it| it["protection"]["offsite_until"].as_u64() > now);
}

fn deposit(api: &Api, account: &str, amount: u64) {
    api.ok(&format!("/v1/accounts/{account}/fund"), &json!({ "amount_minor": amount }));
}

#[test]
fn empty_machine_restores_both_stores_from_a_folder() {
    let bank = Bank::shipping_to("$PWD/far");
    let (process, api) = bank.start();
    shipped(&api);
    let ((mut asha, account), (till, shop)) =
        (open(&api, "Asha Patil", 11, 5_000, 2_000), open(&api, "Shop", 12, 10, 1));
    let payment = [asha.pay(&till, 800).item];
    api.submit(&payment);
    api.ok("/v1/freezes", &json!({ "author": asha.author.to_string() }));
    json(&bank.dir, &["risk", "rule", "large", "refuse", "--above", "1000"]);
    let state = |api: &Api| ["/v1/accounts", "/v1/risk", "/v1/limits"].map(|it| api.read(it));
    let before = state(&api);
    shipped(&api);
    bank.shell(&format!("! grep -rqa -e 'Asha Patil' -e {account} far"));
    drop(process);

    bank.lose_machine();
    fails(&bank.dir, &["restore", &bank.path("far")], 2, "--identity");
    make_identity(bank.path("other-key").as_ref()).unwrap();
    let other = ["restore", &bank.path("far"), "--identity", &bank.path("other-key")];
    fails(&bank.dir, &other, 2, "no base can be used");
    let (exit, restored) = bank.restore_from(&bank.path("far"));
    assert_eq!((exit, &restored["damaged"]), (Some(0), &json!([])), "{restored}");
    assert_eq!(restored["complete"], false, "nothing confirms the last seconds");
    let (process, api) = bank.start();
    assert_eq!((state(&api), &api.read("/v1/status")["stopped"]), (before, &json!(false)));
    api.submit(&payment);
    assert_eq!(balance(&api, &shop), 809);
    audited(&api);

    // The restored bank is protected again, and a clean stop ships its last change.
    shipped(&api);
    deposit(&api, &shop, 1);
    process.terminate().unwrap();
    bank.lose_machine();
    assert_eq!(bank.restore_from(&bank.path("far")).0, Some(0));
    assert_eq!(balance(&bank.start().1, &shop), 810);
}

#[test]
fn bad_object_is_named_and_nothing_after_it_is_applied() {
    let [bank, forger] = [(); 2].map(|()| Bank::shipping_to("$PWD/far"));
    forger.shell(&format!(
        "sed -i /^backup_recipients/d bank/gateway.toml; grep ^backup_recipients {} >> bank/gateway.toml",
        bank.path("bank/gateway.toml")
    ));
    let ((process, api), (_forging, forger_api)) = (bank.start(), forger.start());
    let (_, account) = open(&api, "Asha", 11, 101, 1);
    shipped(&api);
    let log = bank.series().join("log");
    // The deposits go into increments after this one.
    let whole = entries(&log).len();
    wait::until("another increment", || entries(&log).len() > whole + 1);
    for amount in [20, 3] {
        deposit(&api, &account, amount);
        shipped(&api);
    }
    drop(process);
    let [bad, next] = [whole, whole + 1].map(|at| entries(&log)[at].display().to_string());
    let name = &bad[bank.path("far/").len()..];
    shipped(&forger_api);
    let forged =
        wait_for("a forgery", || entries(&forger.series().join("log")).get(whole).cloned());
    bank.shell("cp -a far intact");
    for (damage, cause) in [
        (format!("rm {bad}"), "missing"),
        (format!("truncate -s -1 {bad}"), "truncated"),
        (format!("mv {bad} swap; mv {next} {bad}; mv swap {next}"), "out of order"),
        (format!("cp {} {bad}", forged.display()), "forged"),
    ] {
        bank.shell(&format!("rm -r far; cp -a intact far; {damage}"));
        bank.lose_machine();
        let (exit, restored) = bank.restore_from(&bank.path("far"));
        let named = text(&restored["damaged"][0]);
        assert!(exit == Some(1) && named.starts_with(name) && named.contains(cause), "{restored}");
        let (_process, api) = bank.start();
        assert_eq!(
            (balance(&api, &account), &api.read("/v1/status")["stopped"]),
            (100, &json!(true))
        );
        json(&bank.dir, &["resume", "--lost", &restored["lost"].to_string()]);
        deposit(&api, &account, 1);
    }

    // Another bank's whole copy, encrypted to the same key, under this bank's name.
    let folder = log.ancestors().nth(2).unwrap().display();
    bank.shell(&format!("rm -r far/*; cp -a {}/* {folder}", forger.path("far")));
    bank.lose_machine();
    fails(&bank.dir, &["restore", &bank.path("far"), "--identity", &bank.path("key")], 2, "forged");
}

#[test]
fn absent_folder_or_silent_server_delays_no_payment() {
    let bank = Bank::shipping_to("$PWD/far");
    let (process, api) = bank.start();
    let (_, account) = open(&api, "Asha", 11, 101, 1);
    shipped(&api);
    bank.shell("mv far unmounted");
    deposit(&api, &account, 5);
    let is_failing = |it: &Value| it["name"] == "offsite" && it["error"].is_string();
    until(&api, "/v1/status", |it| it["jobs"].as_array().unwrap().iter().any(is_failing));
    assert_eq!(api.get("/ready").0, 200);
    bank.shell("test ! -e far; mv unmounted far");
    shipped(&api);
    drop(process);
    bank.lose_machine();
    bank.restore_from(&bank.path("far"));

    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}/books", silent.local_addr().unwrap());
    let variables = [CREDENTIALS[0], CREDENTIALS[1], ("HUNDI_GATEWAY_OFFSITE", &address)];
    let (_process, api) = (spawn_with(&bank.dir, &[], &variables), connect(&bank.dir));
    let _unanswered = silent.accept().unwrap();
    deposit(&api, &account, 1);
    assert_eq!(balance(&api, &account), 106);
    assert!(report(&bank.dir, &["doctor"]).1.to_string().contains(&address));
}

#[test]
fn machine_put_back_to_an_old_image_stops() {
    let bank = Bank::shipping_to("$PWD/far");
    let (process, api) = bank.start();
    let (_, account) = open(&api, "Asha", 11, 101, 1);
    shipped(&api);
    process.terminate().unwrap();
    bank.shell("mkdir image; cp -a bank disk image");
    let (process, api) = bank.start();
    deposit(&api, &account, 5);
    shipped(&api);
    shipped(&api);
    drop(process);
    // An image keeps the files' identities, by which a gateway would tell a copy.
    bank.shell("rm -r bank disk; mv image/* .");
    crate::gateway::restore_check::mark_as_original(&bank.dir.join("journal"));
    let (process, api) = bank.start();
    let status = until(&api, "/v1/status", |it| it["stopped"] == true && !it["newer"].is_null());
    assert!(status.to_string().contains("off-site copy has changes"), "{status}");
    process.terminate().unwrap();
    assert_eq!(report(&bank.dir, &["rebuild"]).1["stopped"], true, "no rebuild has those changes");
    assert_eq!(bank.start().1.read("/v1/status")["stopped"], true);
    bank.lose_machine();
    bank.restore_from(&bank.path("far"));
    assert_eq!(balance(&bank.start().1, &account), 105);
}

#[test]
fn old_machine_stops_once_the_bank_runs_on_another() {
    let [old, new] = [(); 2].map(|()| Bank::shipping_to("$PWD/far"));
    let (_process, api) = old.start();
    let (_, account) = open(&api, "Asha", 11, 101, 1);
    shipped(&api);
    new.shell(&format!(
        "rm -r bank/*; cp -a {} bank; cp {} .",
        old.path("kept/keys"),
        old.path("key")
    ));
    // Both machines share this file system, so the new one needs another mirror.
    let (mirror, far) = (new.path("disk/mirror"), old.path("far"));
    let own = [("HUNDI_GATEWAY_MIRROR", &*mirror), ("HUNDI_GATEWAY_OPERATIONS_FILE", "none")];
    json_with(
        command(&new.dir, &["--json", "restore", &far, "--identity", &new.path("key")]).envs(own),
    );
    let (_successor, new_api) = (spawn_with(&new.dir, &[], &own), connect(&new.dir));
    until(&api, "/v1/status", |it| it["stopped"] == true);
    let cash = json!({ "kind": "withdraw", "account": account, "amount_minor": 100 });
    assert_eq!([&api, &new_api].map(|it| it.post("/v1/operations", &cash).0), [409, 200]);
    shipped(&new_api);
}

#[test]
fn objects_that_the_bank_did_not_sign_are_named_and_stop_nothing() {
    let [bank, other] = [(); 2].map(|()| Bank::shipping_to("$PWD/far"));
    let ((process, api), (other_process, other_api)) = (bank.start(), other.start());
    let (_, account) = open(&api, "Asha", 11, 101, 1);
    shipped(&other_api);
    shipped(&api);
    process.terminate().unwrap();
    other_process.terminate().unwrap();
    let (own, foreign) = (bank.series(), other.series());
    let [folder, own, foreign] = [own.parent().unwrap(), &own, &foreign].map(Path::display);
    // Another bank's series, this bank's under another name, a file, and an increment that fits no memory.
    let names = ["999999-other", "000002-copied", "18446744073709551615-file", "log/0000099999"];
    bank.shell(&format!(
        "cp -a {foreign} {folder}/{}; cp -a {own} {folder}/{}; touch {folder}/{}; cp $(ls {own}/log/* | tail -1) {own}/{}",
        names[0], names[1], names[2], names[3]
    ));
    bank.shell(&format!("truncate -s 1T {own}/{}", names[3]));
    let (process, api) = bank.start();
    let status = until(&api, "/v1/status", |it| {
        it["stopped"] == true || names.iter().all(|name| it["findings"].to_string().contains(name))
    });
    assert_eq!(status["stopped"], false);
    deposit(&api, &account, 5);
    shipped(&api);
    process.terminate().unwrap();

    // They do not decide the next series' number either.
    json(&bank.dir, &["restore"]);
    let (_process, api) = bank.start();
    shipped(&api);
    bank.shell(&format!(
        "test -d {folder}/000003-*; rm -r {folder}/{} {folder}/{}",
        names[0], names[2]
    ));
    until(&api, "/v1/status", |it| !it["findings"].to_string().contains("did not sign"));
    assert_eq!(balance(&api, &account), 105);
}

#[test]
fn series_from_before_a_rebuild_is_listed_and_can_be_restored() {
    let bank = Bank::shipping_to("$PWD/far");
    let ((process, api), backup) = (bank.start(), bank.path("backup"));
    let (_, account) = open(&api, "Asha", 11, 101, 1);
    json(&bank.dir, &["backup", &backup]);
    deposit(&api, &account, 5);
    shipped(&api);
    drop(process);
    let good = bank.series().file_name().unwrap().display().to_string();

    bank.lose_machine();
    bank.shell("mkdir disk");
    fails(&bank.dir, &["rebuild", "--from-backup", &backup], 2, &bank.path("far"));
    report(&bank.dir, &["rebuild", "--from-backup", &backup, "--accept-outdated"]);
    let (process, api) = bank.start();
    api.ok("/v1/resume", &json!({ "lost": api.read("/v1/status")["newer"]["number"] }));
    shipped(&api);
    assert_eq!(balance(&api, &account), 100);
    drop(process);

    bank.lose_machine();
    let (far, key) = (bank.path("far"), bank.path("key"));
    let newest = bank.restore_from(&far).1;
    assert_eq!(newest["other_series"][0]["name"], good, "{newest}");
    bank.lose_machine();
    fails(&bank.dir, &["restore", &far, "--identity", &key, "--series", "7"], 2, &good);
    let (exit, older) =
        report(&bank.dir, &["restore", &far, "--identity", &key, "--series", &good]);
    assert_eq!((exit, &older["series"]), (Some(1), &json!(good)), "{older}");
    assert_eq!(older["copied_until"], newest["other_series"][0]["copied_until"]);
    let (process, api) = bank.start();
    json(&bank.dir, &["resume", "--lost", &older["lost"].to_string()]);
    shipped(&api);
    drop(process);
    bank.lose_machine();
    bank.restore_from(&far);
    assert_eq!(balance(&bank.start().1, &account), 105);
}

#[test]
fn run_check_tries_the_address() {
    let bank = Bank::shipping_to("$PWD/far");
    json(&bank.dir, &["run", "--check"]);
    bank.shell("rmdir far");
    fails(&bank.dir, &["run", "--check"], 3, "mount its disk");
}

#[test]
fn old_bases_expire_and_a_lost_one_is_replaced() {
    let bank = Bank::shipping_to("$PWD/far");
    let start = || spawn_with(&bank.dir, &["--test-clock", "0"], &[]);
    let (mut process, mut api) = (start(), connect(&bank.dir));
    let (_, account) = open(&api, "Asha", 11, 101, 1);
    shipped(&api);
    let bases = || entries(&bank.series().join("bases"));
    let first = bases().remove(0);
    for round in 0..4 {
        let newest = bases().pop();
        advance(&api, 40 * DAY);
        report(&bank.dir, &["doctor"]);
        wait::until("a new base", || {
            bases()
                .pop()
                .is_some_and(|it| Some(&it) > newest.as_ref() && it.join("manifest").exists())
        });
        wait::until("its test", || !bank.dir.join("offsite-scratch").exists());
        deposit(&api, &account, round + 1);
    }
    wait::until("expiry", || bases().len() == 3 && !first.exists());

    process.terminate().unwrap();
    bank.shell("rm -r far/*/*/bases/*");
    (process, api) = (start(), connect(&bank.dir));
    wait::until("a new base", || bases().iter().any(|it| it.join("manifest").exists()));
    shipped(&api);
    drop(process);
    bank.lose_machine();
    bank.restore_from(&bank.path("far"));
    assert_eq!(balance(&bank.start().1, &account), 111, "the limit has expired");
}

/// Starts SeaweedFS with the bucket `books`, and returns its URL.
fn start_s3(dir: &Path) -> (Program, String) {
    let weed = concat!(env!("CARGO_TARGET_TMPDIR"), "/../tools/seaweedfs/bin/weed");
    let mut server = Command::new(weed);
    server.args(["server", "-s3", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1"]);
    server.args(["-master.volumeSizeLimitMB=64", "-volume.max=16", "-s3.port.iceberg=0"]);
    let [master, _, _, s3] = ["master", "volume", "filer", "s3"].map(|part| {
        let [http, grpc] = [(); 2].map(|()| own_address().port());
        server.args([format!("-{part}.port={http}"), format!("-{part}.port.grpc={grpc}")]);
        (http, grpc)
    });
    let server = Program::start(server.envs(CREDENTIALS).current_dir(dir).stderr(Stdio::null()));
    let script = format!(
        "printf 's3.bucket.create -name books\\ns3.bucket.list\\n' | {weed} shell -master=127.0.0.1:{}.{} 2>&1 | grep -q size:",
        master.0, master.1
    );
    let address = format!("127.0.0.1:{}", s3.0);
    wait::until("the server", || std::net::TcpStream::connect(&address).is_ok());
    wait::until("a bucket", || {
        Command::new("sh").args(["-c", &script]).status().unwrap().success()
    });
    (server.unwrap(), format!("http://{address}"))
}

#[test]
#[ignore = "offsite: needs seaweedfs"]
fn bank_from_setup_restores_from_a_real_s3_server() {
    let bank = Bank::new();
    bank.shell("rm -r bank kept; mkdir s3 drive");
    let (_server, url) = start_s3(bank.path("s3").as_ref());
    let (disk, drive) = (bank.path("disk"), bank.path("drive"));
    let setup = |address: &str| {
        let own = super::setup::arguments("Saraswati", &disk, &drive);
        let mut setup = command(&bank.dir, &[&own[..], &["--offsite", address]].concat());
        setup.envs(CREDENTIALS).env("AWS_ENDPOINT_URL", &url);
        setup
    };
    fails_with(setup("s3://books").env(CREDENTIALS[1].0, "wrong"), 2, "403");
    json_with(setup("s3://books/head-office").arg("--json"));
    bank.shell("mkdir kept; cp -a bank/keys kept; sed -i '/^\\(api\\|public\\|backoffice\\)[a-z_]* =/d' bank/gateway.toml");
    bank.set("offsite_every_s = 1");
    let (process, api) = bank.start();
    shipped(&api);
    let name = "आशा पाटील";
    let account =
        text(&api.ok("/v1/accounts", &json!({ "name": name, "currency": "INR" }))["account"])
            .to_owned();
    deposit(&api, &account, 500);
    shipped(&api);
    drop(process);

    bank.lose_machine();
    let address = format!("{url}/books/head-office");
    let key = format!("{drive}/backup-key.txt");
    let restore = || command(&bank.dir, &["restore", &address, "--identity", &key]);
    fails_with(&mut restore(), 2, "AWS_ACCESS_KEY_ID");
    json_with(restore().arg("--json").envs(CREDENTIALS).env("AWS_ENDPOINT_URL", &url));
    let (_process, api) = bank.start();
    let shown = api.read(&format!("/v1/accounts/{account}"));
    assert_eq!((&shown["name"], &shown["balance_minor"]), (&json!(name), &json!(500)));
    shipped(&api);
}
