//! A bank whose keys are in an HSM, tested with SoftHSM. `testnet/test.sh` skips these tests if it
//! is not installed.

use crate::command_line::{command, connect, fails_with, json, json_with, spawn_with};
use crate::deploy::docs;
use crate::gateway::{balance, open};
use crate::keys::rotation;
use crate::mirror::offsite::shipped;
use hundi_gateway_runtime::recovery::encrypted::make_identity;
use hundi_kit::files::configure;
use hundi_kit::process::Process;
use serde_json::Value;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

const MODULE: &str = "/usr/lib/softhsm/libsofthsm2.so";

/// A private SoftHSM token, and the directory of a bank whose keys are stored in it.
struct Scene {
    parent: tempfile::TempDir,
    dir: PathBuf,
}

impl Scene {
    fn new() -> Self {
        let parent = tempfile::tempdir().unwrap();
        let tokens = parent.path().join("tokens");
        let settings = format!("directories.tokendir = {}\nlog.level = ERROR\n", tokens.display());
        std::fs::write(parent.path().join("softhsm.conf"), settings).unwrap();
        let scene = Self { dir: parent.path().join("bank"), parent };
        scene.make_token();
        scene.write_pin("1234");
        scene
    }

    fn make_token(&self) {
        std::fs::create_dir(self.path("tokens")).unwrap();
        let mut make = Command::new("softhsm2-util");
        make.args([
            "--init-token",
            "--free",
            "--label",
            "bank",
            "--pin",
            "1234",
            "--so-pin",
            "5678",
        ]);
        let made = make.env("SOFTHSM2_CONF", self.path("softhsm.conf")).output().unwrap();
        assert!(made.status.success(), "{made:?}");
    }

    fn path(&self, name: &str) -> String {
        self.parent.path().join(name).to_str().unwrap().to_owned()
    }

    fn write_pin(&self, pin: &str) {
        drop(std::fs::remove_file(self.path("pin")));
        let mut options = std::fs::File::options();
        let file = options.create_new(true).write(true).mode(0o600).open(self.path("pin"));
        writeln!(file.unwrap(), "{pin}").unwrap();
    }

    fn variables(&self) -> [(&'static str, String); 2] {
        [("SOFTHSM2_CONF", self.path("softhsm.conf")), ("HUNDI_GATEWAY_PIN_FILE", self.path("pin"))]
    }

    fn json(&self, dir: &Path, args: &[&str]) -> Value {
        json_with(command(dir, &[&["--json"], args].concat()).envs(self.variables()))
    }

    fn fails(&self, args: &[&str], status: i32, says: &str) {
        fails_with(command(&self.dir, args).envs(self.variables()), status, says);
    }

    fn init(&self, more: &[&str]) -> Value {
        let names = ["init", "--network", "test", "--bank", "1", "--name", "Sahakari"];
        let place = ["--pkcs11", MODULE, "--token", "bank"];
        let made = self.json(&self.dir, &[&names[..], &place, more].concat());
        if !more.contains(&"--mirror") {
            configure(&self.dir, "mirror = 'waived'").unwrap();
        }
        made
    }

    fn start(&self) -> Process {
        let variables = self.variables();
        let variables = variables.each_ref().map(|(name, text)| (*name, text.as_str()));
        spawn_with(&self.dir, &[], &variables)
    }

    /// Simulates plugging in or unplugging the HSM.
    fn connect(&self, is: bool) {
        let (here, away) = (self.path("tokens"), self.path("away"));
        let (from, to) = if is { (away, here) } else { (here, away) };
        std::fs::rename(from, to).unwrap();
    }
}

#[test]
#[ignore = "hsm: needs softhsm"]
fn backup_by_hand_opens_in_an_empty_directory_with_the_hsm() {
    let (scene, names) = (Scene::new(), ["running", "stopped"]);
    scene.init(&[]);
    let (process, [running, stopped]) = (scene.start(), names.map(|it| scene.path(it)));
    scene.json(&scene.dir, &["account", "open", "Asha", "--currency", "INR"]);
    assert_eq!(scene.json(&scene.dir, &["backup", &running])["encrypted"], true);
    assert_eq!(process.terminate().unwrap(), Some(0));
    assert_eq!(scene.json(&scene.dir, &["backup", &stopped])["encrypted"], true);
    for file in [&running, &stopped] {
        std::fs::remove_dir_all(&scene.dir).unwrap();
        scene.write_pin("4321");
        scene.fails(&["rebuild", "--from-backup", file], 2, "rejected the PIN");
        scene.write_pin("1234");
        assert_eq!(scene.json(&scene.dir, &["rebuild", "--from-backup", file])["stopped"], true);
    }
}

#[test]
#[ignore = "hsm: needs softhsm"]
fn hsm_bank_stores_no_online_keys_on_disk() {
    let scene = Scene::new();
    assert_eq!(scene.init(&[])["demo"], false);
    let files = |dir: &Path| {
        let names = std::fs::read_dir(dir).unwrap().map(|it| it.unwrap().file_name());
        let mut names: Vec<String> = names.map(|it| it.into_string().unwrap()).collect();
        names.sort();
        names
    };
    assert_eq!(
        files(&scene.dir),
        ["certificates", "gateway.toml", "genesis", "hsm.json", "keys", "new-bank"]
    );
    assert_eq!(files(&scene.dir.join("keys")), ["root"]);
    std::fs::remove_dir_all(scene.dir.join("keys")).unwrap();
    let process = scene.start();
    assert_eq!(process.terminate().unwrap(), Some(0), "it needs none");

    scene.write_pin("4321");
    scene.fails(&["run", "--no-mdns"], 2, "rejected the PIN");
    scene.write_pin("1234");
    scene.connect(false);
    scene.fails(&["run", "--no-mdns"], 3, "the HSM failed");
    std::fs::create_dir(scene.path("tokens")).unwrap();
    scene.fails(&["run", "--no-mdns"], 3, "no token with the label \"bank\"");
    std::fs::remove_dir_all(scene.path("tokens")).unwrap();
    scene.connect(true);
    // Another bank's certificates name keys that this HSM does not have.
    let other = Scene::new();
    other.init(&[]);
    for file in ["certificates", "genesis"] {
        std::fs::copy(other.dir.join(file), scene.dir.join(file)).unwrap();
    }
    scene.fails(&["run", "--no-mdns"], 2, "which is not in the HSM bank");
}

#[test]
#[ignore = "hsm: needs softhsm"]
fn production_bank_needs_a_mirror_and_accepts_an_offsite_restore_by_hand() {
    let scene = Scene::new();
    let [far, key, disk] = ["far", "key", "disk"].map(|it| scene.path(it));
    [&far, &disk].into_iter().for_each(|it| std::fs::create_dir(it).unwrap());
    let network = scene.init(&["--mirror", &format!("{disk}/mirror")])["network"].clone();
    let mut unmirrored = command(&scene.dir, &["run", "--no-mdns"]);
    fails_with(
        unmirrored.envs(scene.variables()).env("HUNDI_GATEWAY_MIRROR", "none"),
        2,
        "second copy",
    );
    assert!(!scene.dir.join("journal").exists());
    let recipient = make_identity(key.as_ref()).unwrap();
    let settings =
        format!("offsite = '{far}'\noffsite_every_s = 1\nbackup_recipients = '{recipient}'");
    configure(&scene.dir, &settings).unwrap();
    let (process, api) = (scene.start(), connect(&scene.dir));
    let (_, account) = open(&api, "Asha", 1, 1_000, 500);
    shipped(&api);
    drop(process);

    [&scene.dir, Path::new(&disk)].into_iter().for_each(|it| std::fs::remove_dir_all(it).unwrap());
    let restore = ["--json", "restore", &far, "--identity", &key];
    scene.fails(&restore[1..], 2, "add --network");
    let mut restore = command(&scene.dir, &restore);
    restore.args(["--network", network.as_str().unwrap()]).envs(scene.variables());
    let restored: Value = serde_json::from_slice(&restore.output().unwrap().stdout).unwrap();
    let (_process, api) = (scene.start(), connect(&scene.dir));
    assert_eq!((api.get("/ready").0, balance(&api, &account)), (503, 500));
    json(&scene.dir, &["resume", "--lost", &restored["lost"].to_string()]);
    json(&scene.dir, &["account", "fund", &account, "1"]);
    shipped(&api);
}

#[test]
#[ignore = "hsm: needs softhsm"]
fn hsm_keys_rotate_with_offline_root_key() {
    let scene = Scene::new();
    let offline = scene.parent.path().join("offline");
    let root = scene.json(&offline, &["root"])["root"].as_str().unwrap().to_owned();
    let asked = scene.init(&["--root", &root]);
    let shown = asked["certificates"].clone();
    assert!(!scene.dir.join("keys").exists(), "there is no secret at all");
    scene.fails(&["run", "--no-mdns"], 2, "key certify");
    let certify = |request: &Value| {
        let signed = scene.path("signed");
        let request = request["request"].as_str().unwrap();
        scene.json(&offline, &["key", "certify", request, &signed]);
        scene.json(&scene.dir, &["key", "install", &signed])
    };
    assert_eq!(shown.as_array().unwrap().len(), 2);
    assert_eq!(certify(&asked)["certificates"], shown, "both sides show the same keys");
    let rotate = |role: &str| {
        let made = scene.json(&scene.dir, &["key", "rotate", role]);
        if made["request"].is_null() { made } else { certify(&made) }
    };
    rotation(&scene.dir, || scene.start(), rotate);

    // A certificate signed by a different root key is rejected.
    let stranger = scene.parent.path().join("stranger");
    scene.json(&stranger, &["root"]);
    let request = scene.json(&scene.dir, &["key", "rotate", "settle"]);
    let signed = scene.path("signed");
    scene.json(&stranger, &["key", "certify", request["request"].as_str().unwrap(), &signed]);
    scene.fails(&["key", "install", &signed], 2, "root did not sign");
}

#[test]
#[ignore = "hsm: needs softhsm"]
fn hsm_outage_stops_gateway_without_data_loss() {
    let scene = Scene::new();
    scene.init(&[]);
    let process = scene.start();
    let api = connect(&scene.dir);
    let (mut payer, _) = open(&api, "Asha", 1, 1_000, 500);
    let (payee, account) = open(&api, "Ravi", 2, 1_000, 500);
    assert_eq!(api.submit(&[payer.pay(&payee, 10).item])[0]["verdict"], "accepted");

    // An all-zero public key from a client is reported as a client error, not as an HSM failure.
    let zero = "0".repeat(64);
    let author = hundi_ledger::sign::SecretKey::from_seed(&[9; 32]).public();
    let enrolling = serde_json::json!({
        "account": account, "author": format!("1-{author}"), "sealing_key": zero, "limit_minor": 0,
    });
    let (status, refused) = api.post("/v1/grants", &enrolling);
    assert!((400..500).contains(&status), "{refused}");

    // A brief HSM outage only delays the request.
    scene.connect(false);
    let asked = std::thread::spawn({
        let api = api.clone();
        let author = payer.author.to_string();
        move || api.post("/v1/freezes", &serde_json::json!({ "author": author, "reason": "lost" }))
    });
    std::thread::sleep(Duration::from_millis(700));
    scene.connect(true);
    assert_eq!(asked.join().unwrap().0, 200);

    // During a lasting HSM outage, the unsigned freeze is discarded and never reported as done.
    scene.connect(false);
    let frozen = serde_json::json!({ "author": payee.author.to_string(), "reason": "lost" });
    assert_eq!(api.post("/v1/freezes", &frozen).0, 503);
    assert_eq!(process.wait().unwrap(), Some(3));
    let log = std::fs::read_to_string(scene.dir.join("log")).unwrap();
    assert!(log.contains("uncommitted changes were discarded"), "{log}");

    scene.connect(true);
    let process = scene.start();
    let api = connect(&scene.dir);
    assert_eq!(api.read(&format!("/v1/grants/{}", payee.author))["frozen"], Value::Null);
    assert_eq!(balance(&api, &account), 510);
    assert_eq!(api.read("/v1/audit")["ok"], true);
    assert_eq!(process.terminate().unwrap(), Some(0));
}

#[test]
#[ignore = "hsm: needs softhsm"]
fn sealing_rotation_without_restart_is_restored() {
    let scene = Scene::new();
    scene.init(&[]);
    let (process, file) = (scene.start(), scene.dir.join("hsm.json"));
    assert_eq!(connect(&scene.dir).read("/v1/status")["keys_changed"], false);
    let old = std::fs::read(&file).unwrap();
    let rotated = scene.json(&scene.dir, &["key", "rotate", "sealing"]);
    scene.json(&scene.dir, &["backup", &scene.path("backup")]);
    assert_eq!(process.terminate().unwrap(), Some(0));
    std::fs::write(&file, old).unwrap();
    std::fs::remove_dir_all(scene.dir.join("journal")).unwrap();
    scene.json(&scene.dir, &["rebuild", "--from-backup", &scene.path("backup")]);
    let restored: Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    assert_eq!(restored["sealing"][0], rotated["sealing_key"]);
}

#[test]
#[ignore = "hsm: needs softhsm"]
fn lost_hsm_is_replaced_by_rotating_all_keys() {
    let scene = Scene::new();
    scene.init(&[]);
    let process = scene.start();
    let api = connect(&scene.dir);
    let (mut payer, _) = open(&api, "Asha", 1, 1_000, 500);
    let (payee, _) = open(&api, "Ravi", 2, 1_000, 500);
    assert_eq!(process.terminate().unwrap(), Some(0));
    // Replace the HSM token with an empty one.
    std::fs::remove_dir_all(scene.path("tokens")).unwrap();
    scene.make_token();
    scene.fails(&["run", "--no-mdns"], 2, "replace a lost key with `key rotate`");
    for key in ["issue", "settle", "sealing"] {
        scene.json(&scene.dir, &["key", "rotate", key]);
    }
    let process = scene.start();
    let api = connect(&scene.dir);
    let made = payer.pay(&payee, 10);
    let line = &api.submit(std::slice::from_ref(&made.item))[0];
    assert_eq!(line["reason"], "waits_for_receipt", "sealed to the key that is lost: {line}");
    open(&api, "Binu", 3, 1_000, 500);
    assert_eq!(process.terminate().unwrap(), Some(0));
}

#[test]
#[ignore = "hsm: needs softhsm"]
fn systemd_unit_starts_gateway_and_keeps_rotated_key() {
    let scene = Scene::new();
    scene.init(&[]);
    let directory = scene.dir.to_str().unwrap();
    let settings = format!("mirror = 'waived'\npin_file = \"{}\"\n", scene.path("pin"));
    std::fs::write(scene.dir.join("gateway.toml"), settings).unwrap();
    let unit = docs("deploy/hundi-gateway.service");
    assert!(!unit.contains("ExecStartPre="), "nothing comes between the directory and the gateway");
    let start = unit.lines().find_map(|line| line.strip_prefix("ExecStart=")).unwrap();
    let start = start.replace("${STATE_DIRECTORY}", directory);
    let words: Vec<&str> = start.split(' ').collect();
    assert_eq!(words[..4], ["/usr/local/bin/hundi-gateway", "--dir", directory, "run"]);
    let variables = [("SOFTHSM2_CONF", scene.path("softhsm.conf"))];
    let variables = variables.each_ref().map(|(name, text)| (*name, text.as_str()));
    let certificates = || {
        let process = spawn_with(&scene.dir, &words[4..], &variables);
        assert_eq!(connect(&scene.dir).get("/ready").0, 200);
        assert_eq!(process.terminate().unwrap(), Some(0));
        let listed = json(&scene.dir, &["key", "list"]);
        listed["certificates"].as_array().unwrap().len()
    };
    assert_eq!(certificates(), 2);
    let rotate = ["--json", "key", "rotate", "settle"];
    json_with(command(&scene.dir, &rotate).envs(variables));
    assert_eq!(certificates(), 3);
}
