//! Runs the shell commands from the operator and user guides in order, against a real gateway and
//! two devices.

use hundi_kit::wait::until;
use hundi_kit::{Node, staff};
use hundi_testnet::town::paths::Binaries;
use hundi_testnet::town::process::{Process, first_listening};
use hundi_testnet::town::responses::Balance;
use serde_json::json;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

/// Prefixes of commands that need more than one bank and two devices, such as other banks, a
/// review, a database, an HSM, a web page or a radio. These run with `--help`, which only checks
/// that their arguments parse.
const PARSE_ONLY_COMMANDS: [&str; 27] = [
    "hundi-gateway import csv",
    "hundi-gateway doctor",
    "hundi-gateway account close",
    "hundi-gateway root",
    "hundi-gateway key",
    "hundi-gateway init",
    "hundi-gateway run",
    "hundi-gateway invite",
    "hundi-gateway confirm",
    "hundi-gateway clearing",
    "hundi-gateway rail off bank-",
    "hundi-gateway operate",
    "hundi-gateway case show",
    "hundi-gateway case close",
    "hundi-gateway case robbed",
    "hundi-gateway case unblock",
    "hundi-gateway migrate",
    "hundi-gateway restored",
    "hundi-gateway rebuild",
    "hundi-gateway submit",
    "hundi init",
    "hundi run",
    "hundi page",
    "hundi account",
    "hundi mail --lost",
    "hundi request 12.50 --ble",
    "hundi import",
];

/// Prefixes of the commands that run on the shop's device. The other `hundi` commands run on the
/// customer's.
const SHOP_COMMANDS: [&str; 3] = ["hundi request", "hundi refund", "hundi close"];

/// Returns the `hundi`, `hundi-gateway` and `mv` command lines in a guide's shell blocks.
fn commands(guide: &str) -> Vec<String> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs").join(guide);
    let text = std::fs::read_to_string(path).unwrap().replace("\\\n", " ");
    let blocks = text.split("```sh\n").skip(1).map(|block| block.split("```").next().unwrap());
    let lines = blocks.flat_map(str::lines).map(str::to_owned);
    lines
        .filter(|line| ["hundi ", "hundi-gateway ", "mv "].iter().any(|it| line.starts_with(it)))
        .collect()
}

struct GuideRunner {
    dir: PathBuf,
    binaries: Binaries,
    /// Maps the guides' placeholders, such as `ACCOUNT`, to their values in this run.
    known: BTreeMap<&'static str, String>,
}

impl GuideRunner {
    fn run(&self, line: &str, device: &str) -> Output {
        let programs = self.binaries.hundi.parent().unwrap().to_owned();
        let path = std::env::join_paths([programs, "/usr/bin".into(), "/bin".into()]).unwrap();
        let mut command = Command::new("bash");
        command.arg("-c").arg(line).current_dir(&self.dir).env("PATH", path);
        command.env("HUNDI_GATEWAY_DIR", self.dir.join("bank"));
        command.env("HUNDI_DIR", self.dir.join(device)).output().unwrap()
    }

    /// Runs one command line with its placeholders filled in, and records new placeholder values
    /// from its output.
    fn run_guide_line(&mut self, line: &str) {
        let mut typed = line.to_owned();
        for (name, is) in &self.known {
            typed = typed.replace(name, is);
        }
        let of_shop = SHOP_COMMANDS.iter().any(|begin| line.starts_with(begin));
        let is_here = !PARSE_ONLY_COMMANDS.iter().any(|begin| line.starts_with(begin));
        let asked = typed.split(" #").next().unwrap().trim_end().to_owned() + " --help";
        let output =
            self.run(if is_here { &typed } else { &asked }, if of_shop { "ravi" } else { "asha" });
        let [out, err] =
            [output.stdout, output.stderr].map(|text| String::from_utf8(text).unwrap());
        assert!(output.status.success(), "{typed}: {out}{err}");
        let last = out.trim().lines().next_back().unwrap_or_default().to_owned();
        match line {
            _ if line.starts_with("hundi-gateway account open") => {
                self.known.insert("ACCOUNT", last);
            }
            _ if line.starts_with("hundi request 12.50 INR") => {
                self.known.insert("HUNDI:…", last);
            }
            _ if line.starts_with("hundi pay") => {
                let id = out.lines().nth(1).unwrap().to_owned();
                // Wait for the shop to receive the payment, which may arrive through the bank.
                until("the shop has the payment", || {
                    let said = self.run("hundi history", "ravi").stdout;
                    String::from_utf8(said).unwrap().contains(&id)
                });
                self.known.insert("PAYMENT", id.clone());
                self.known.insert("payment ID", format!("payment {id}"));
            }
            _ => {}
        }
    }
}

#[test]
#[ignore = "quick: needs fonts"]
fn documented_commands_succeed() {
    let binaries = Binaries::find().unwrap();
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path().to_owned();
    let bank = Node::gateway(dir.join("bank")).unwrap().init_bank("Saraswati", &[]).unwrap();
    let gateway = bank.start(&[]).unwrap();
    let at = first_listening(gateway.client()).unwrap().to_string();
    let devices = ["asha", "ravi"].map(|name| Node::device(dir.join(name)).unwrap());
    let [asha, ravi] = devices.each_ref().map(|it| it.init_device(&bank, 1).unwrap());
    let phones = devices.map(|it| it.start(&["--reach", &at]).unwrap());
    let other = staff::open_account(gateway.client(), "Ravi", 500_000).unwrap();
    staff::set_limit(gateway.client(), &other, &ravi, json!({ "limit_minor": 100_000 })).unwrap();
    let known =
        BTreeMap::from([("OTHER", other), ("AUTHOR", asha.author), ("KEY", asha.sealing_key)]);
    let mut runner = GuideRunner { dir: dir.clone(), binaries: binaries.clone(), known };
    let pages = [
        "operating/start.md",
        "reference/commands.md",
        "operating/running.md",
        "operating/monitoring.md",
    ];
    let mut lines = pages.map(commands).concat();
    assert!(lines.len() > 40);
    // Insert the user guide's commands after the customers get a limit, and before the bank freezes
    // one of them.
    let single = lines.iter().position(|it| it.contains("grant issue")).unwrap();
    lines.splice(single..single, commands("guides/laptops.md"));
    let holds =
        |phone: &Process| phone.client().get::<Balance>("/v1/balance").unwrap().granted_minor > 0;
    for (at, line) in lines.iter().enumerate() {
        if at == single {
            // Wait for the spending grants to reach the devices over the mesh.
            until("both phones hold a limit", || phones.iter().all(holds));
        }
        runner.run_guide_line(line);
    }
    drop((gateway, phones));
}
