//! Builds the Debian packages from the current binaries, then installs, upgrades and purges them in
//! a temporary root. Keys, money and the bank's journal must survive.

use hundi_kit::wait::until;
use hundi_testnet::town::paths::Binaries;
use hundi_testnet::town::process::run_json;
use hundi_testnet::town::responses::{Identity, Request, Signed};
use hundi_testnet::town::world::{CURRENCY, Device, Place, World};
use serde_json::json;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const TOWN: Place = Place::At("town");

fn run(command: &mut Command) -> String {
    let output = command.output().unwrap();
    let said = [output.stdout, output.stderr].concat();
    let said = String::from_utf8_lossy(&said).into_owned();
    assert!(output.status.success(), "{command:?}: {said}");
    said
}

/// Runs `dpkg` with its own database under `root`. Dependencies are not checked, because the host
/// provides them.
fn dpkg(root: &Path, args: &[&str]) -> String {
    let mut command = Command::new("dpkg");
    command.arg(format!("--root={}", root.display()));
    run(command
        .args(["--force-script-chrootless", "--force-depends", "--force-not-root"])
        .args(args))
}

/// Repacks a package with a higher version number.
fn next_version(package: &Path) -> PathBuf {
    let (files, next) = (package.with_extension("files"), package.with_extension("next.deb"));
    run(Command::new("dpkg-deb").arg("--raw-extract").args([package, &files]));
    let control = files.join("DEBIAN/control");
    let text = fs::read_to_string(&control).unwrap();
    let version = text.lines().find(|line| line.starts_with("Version: ")).unwrap();
    fs::write(&control, text.replace(version, &format!("{version}.1"))).unwrap();
    run(Command::new("dpkg-deb").args(["-Znone", "--build"]).args([&files, &next]));
    next
}

/// Runs `systemd-analyze verify` on a unit installed under `root`, with `ExecStart` pointing there.
/// Returns the messages that concern hundi.
fn verify_unit(root: &Path, unit: &str, args: &[&str]) -> String {
    let installed = root.join("usr/lib/systemd").join(unit);
    let text = fs::read_to_string(&installed).unwrap();
    let start = "ExecStart=/usr/bin/";
    assert!(text.contains(start), "{text}");
    let here = root.join("run").join(installed.file_name().unwrap());
    let program = format!("ExecStart={}/usr/bin/", root.display());
    fs::write(&here, text.replace(start, &program)).unwrap();
    let mut verify = Command::new("systemd-analyze");
    // Ignore warnings about the host's own units.
    let said =
        run(verify.arg("verify").args(args).arg(&here).env("XDG_RUNTIME_DIR", root.join("run")));
    said.lines().filter(|line| line.contains("hundi")).collect()
}

#[test]
#[ignore = "packages: needs dpkg, page"]
fn package_upgrade_and_purge_keep_data() {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/package.sh");
    let programs = Binaries::find().unwrap().hundi;
    let programs: PathBuf = programs.parent().unwrap().into();
    let dir = tempfile::tempdir().unwrap();
    let (root, packages) = (dir.path().join("root"), dir.path().join("packages"));
    let mut pack = Command::new("bash");
    pack.args([script, "--programs"]).arg(&programs).arg("--to").arg(&packages);
    // Skip compression, because these packages are never distributed.
    run(pack.env("DPKG_DEB_COMPRESSOR_TYPE", "none"));
    fs::create_dir_all(root.join("var/lib/dpkg/info")).unwrap();
    fs::create_dir_all(root.join("var/lib/dpkg/updates")).unwrap();
    fs::write(root.join("var/lib/dpkg/status"), "").unwrap();
    for folder in ["etc", "run"] {
        fs::create_dir(root.join(folder)).unwrap();
    }
    let packages = fs::read_dir(&packages).unwrap().map(|it| it.unwrap().path());
    let packages: Vec<String> = packages.map(|it| it.to_str().unwrap().to_owned()).collect();
    let packages: Vec<&str> = packages.iter().map(String::as_str).collect();
    let install = [&["--install"][..], &packages].concat();
    dpkg(&root, &install);

    for program in ["hundi", "hundi-gateway"] {
        let installed = root.join("usr/bin").join(program);
        assert!(run(Command::new(&installed).arg("--version")).starts_with(program));
        let manual = root.join(format!("usr/share/man/man1/{program}.1.gz"));
        assert!(manual.is_file(), "{}", manual.display());
        let notices = root.join(format!("usr/share/doc/{program}/third-party-notices.txt"));
        let notices = fs::read_to_string(notices).unwrap();
        for part in ["\nsled 0.34", "\nlibp2p 0.", "Academic Free License", "preact, in the web"] {
            assert!(notices.contains(part), "{program}'s notices lack {part:?}");
        }
        assert_eq!(notices.contains("\nwebauthn-rs 0."), program == "hundi-gateway");
    }
    assert_eq!(verify_unit(&root, "system/hundi-gateway.service", &[]), "");
    assert_eq!(verify_unit(&root, "system/hundi-box.service", &[]), "");
    assert_eq!(verify_unit(&root, "user/hundi.service", &["--user"]), "");
    let users = fs::read_to_string(root.join("etc/passwd")).unwrap();
    assert!(users.contains("hundi-gateway") && users.contains("hundi-box"));
    for file in ["hundi.wasm", "third-party-notices.txt"] {
        assert!(root.join("usr/share/hundi-gateway/page").join(file).is_file(), "{file}");
    }

    // Create data to preserve: a bank, and a device that has made a payment.
    let program = |name: &str| root.join("usr/bin").join(name);
    let binaries = Binaries { hundi: program("hundi"), gateway: program("hundi-gateway") };
    let names = ["Asha", "Ravi"].map(str::to_owned);
    let mut town = World::start(&root.join("home"), binaries, &names).unwrap();
    town.place(&[(0, TOWN), (1, TOWN)], Some(TOWN)).unwrap();
    for device in &town.devices {
        town.gateway.enrol(device, 100_000, 50_000).unwrap();
    }
    let granted = |device: &Device| device.balance().unwrap().granted_minor > 0;
    until("both have a limit", || town.devices.iter().all(granted));
    let ask = json!({ "amount_minor": 1_250, "currency": CURRENCY });
    let asked: Request = town.devices[1].client().unwrap().post("/v1/requests", &ask).unwrap();
    let pay = json!({ "uri": asked.uri });
    let _signed: Signed = town.devices[0].client().unwrap().post("/v1/payments", &pay).unwrap();
    let settled = |device: &Device| device.history().unwrap().payments[0].state == "settled";
    until("it is settled", || town.devices.iter().all(settled));
    town.turn_everybody_off().unwrap();

    let books = root.join("var/lib/hundi-gateway/journal");
    fs::write(&books, "the bank's").unwrap();
    let next: Vec<PathBuf> = packages.iter().map(|it| next_version(Path::new(it))).collect();
    let next = next.iter().map(|it| it.to_str().unwrap());
    dpkg(&root, &["--install"].into_iter().chain(next).collect::<Vec<_>>());
    assert_eq!(fs::read_to_string(&books).unwrap(), "the bank's");
    town.turn_on_gateway().unwrap();
    town.turn_on(0).unwrap();
    let asha = &town.devices[0];
    let identity: Identity = run_json(&program("hundi"), &asha.dir, &["id"]).unwrap();
    assert_eq!(identity.author, asha.identity.author);
    assert!(granted(asha) && settled(asha));
    town.turn_everybody_off().unwrap();

    let said = dpkg(&root, &["--purge", "hundi", "hundi-gateway"]);
    assert!(said.contains("has the bank's books and stays"), "{said}");
    assert_eq!(fs::read_to_string(&books).unwrap(), "the bank's");
    assert!(town.devices[0].dir.join("keys/author").is_file());
    assert!(!root.join("usr/bin/hundi").exists() && !root.join("usr/share/hundi-gateway").exists());
}
