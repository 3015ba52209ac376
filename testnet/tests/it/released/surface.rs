//! Checks that every command, argument, flag, route and setting of earlier releases still exists.
//! Additions are allowed; removals are not.

use hundi_kit::Node;
use hundi_kit::files::write_stub_wallet;
use hundi_node::client::{Client, ClientError};
use hundi_testnet::town::paths::Binaries;
use hundi_testnet::town::process::Process;
use hundi_testnet::town::world::own_address;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

/// Placeholder ID for route parameters.
const NOBODY: &str = "00000000000000000000000000000000";

/// Adds the commands, arguments and flags in a program's `--help` to `named`, recursing into
/// subcommands.
fn commands((name, program): (&str, &Path), words: &mut Vec<String>, named: &mut BTreeSet<String>) {
    let help = Command::new(program).args(&*words).arg("--help").output().unwrap();
    let help = String::from_utf8(help.stdout).unwrap();
    let of = (name, program);
    let name = [&[name.to_owned()], &words[..]].concat().join(" ");
    named.insert(name.clone());
    let mut section = "";
    for line in help.lines() {
        if line.ends_with(':') && !line.starts_with(' ') {
            section = line;
        }
        let first = line.trim_start().split([' ', ',']).next().unwrap_or_default();
        let is_row = line.starts_with("  ") && !line[2..].starts_with(' ');
        match section {
            "Commands:" if is_row && first != "help" => {
                words.push(first.to_owned());
                commands(of, words, named);
                words.pop();
            }
            "Arguments:" if is_row => {
                // Strip the brackets, because a required argument may become optional.
                let argument = first.trim_matches(['<', '>', '[', ']', '.']);
                named.insert(format!("{name} <{argument}>"));
            }
            _ => {
                let flag = line.trim_start();
                let flag =
                    flag.split_once(", ").filter(|it| it.0.len() == 2).map_or(flag, |it| it.1);
                if line.starts_with(' ') && flag.starts_with("--") {
                    let end = |letter: char| !letter.is_ascii_alphanumeric() && letter != '-';
                    named.insert(format!("{name} {}", flag.split(end).next().unwrap()));
                }
            }
        }
    }
}

/// Sends a request, and returns the HTTP status and the error detail.
fn answer(client: &Client, method: &str, path: &str, tries: u32) -> (u16, String) {
    let answered = match method {
        "GET" => client.read(path).map(drop),
        _ => client.post::<Value>(path, &json!({})).map(drop),
    };
    match answered {
        Err(ClientError::Refused { status, detail }) => (status, detail),
        Ok(()) | Err(ClientError::Answer(_)) => (200, String::new()),
        // A server that rejects a request without reading its body closes the connection, which the
        // next request may already be using, so retry.
        Err(ClientError::Unreachable { .. }) if tries > 0 => {
            answer(client, method, path, tries - 1)
        }
        Err(error) => panic!("{method} {path}: {error}"),
    }
}

/// Returns whether a route exists: it accepts the method, and its response differs from that of an
/// unknown path.
fn is_taken(client: &Client, method: &str, path: &str) -> bool {
    let id = if path.contains("clearings") { "2" } else { NOBODY };
    let (status, said) = answer(client, method, &path.replace('X', id), 9);
    let nowhere = answer(client, method, "/v1/there-is-no-such-thing", 9);
    status != 405 && (status != 404 || said != nowhere.1)
}

/// Returns the settings in `names` that the gateway does not recognise. It reports all unknown
/// settings in one run.
fn unknown<'a>(bank: &Node, names: &[&'a str]) -> Vec<&'a str> {
    let file = bank.dir.join("try.toml");
    let all = names.iter().chain(&["no_such_setting"]);
    std::fs::write(&file, all.map(|name| format!("{name} = []\n")).collect::<String>()).unwrap();
    let run = bank.command(&["run", "--config"]).arg(&file).output();
    let said = String::from_utf8(run.unwrap().stderr).unwrap();
    let likeness = |line: &str| line.replace(|letter: char| letter.is_ascii_digit(), "");
    let said: BTreeSet<String> = said.lines().map(likeness).collect();
    let model = said
        .iter()
        .find(|line| line.contains("no_such_setting"))
        .expect("it names what it does not know");
    let is_unknown = |name: &&&str| said.contains(&model.replace("no_such_setting", name));
    names.iter().filter(is_unknown).copied().collect()
}

/// A running gateway and device, for probing their routes.
pub(crate) struct Running {
    bank: Node,
    pub(crate) gateway: Process,
    pub(crate) device: Process,
    /// The address of the public listener.
    pub(crate) public: String,
}

impl Running {
    pub(crate) fn start(dir: &Path) -> Self {
        let bank = Node::gateway(dir.join("bank")).unwrap().init_bank("Bank", &[]).unwrap();
        let (phone, public) = (Node::device(dir.join("phone")).unwrap(), own_address().to_string());
        phone.join(&bank, 1).unwrap();
        let page = write_stub_wallet(&dir.join("page")).unwrap();
        let settings = format!("profile = 'demo'\npublic = {public:?}\n{page}");
        std::fs::write(bank.dir.join("gateway.toml"), settings).unwrap();
        let [gateway, device] = [&bank, &phone].map(|it| it.start(&["--reach=none"]).unwrap());
        Self { bank, gateway, device, public }
    }
}

/// Hidden flags and deprecated routes, which the changelog tells users to replace.
const WITHDRAWN: &[&str] = &[
    "GET /v1/deeds (hundi-gateway)",
    "GET /v1/deeds/X (hundi-gateway)",
    "POST /v1/deeds (hundi-gateway)",
    "POST /v1/deeds/X/again (hundi-gateway)",
    "POST /v1/deeds/X/second (hundi-gateway)",
    "POST /v1/deeds/X/seen (hundi-gateway)",
    "POST /v1/deeds/check (hundi-gateway)",
    "hundi-gateway run --people",
    "hundi-gateway run --people-url",
    "hundi-gateway sandbox --earlier",
    "hundi-gateway sandbox --people",
];

/// Writes a new release's list: `lines`, the documented routes and settings, and all earlier lists.
fn record(release: &Path, mut lines: BTreeSet<String>) {
    for section in include_str!("../../../../docs/reference/routes.md").split("\n## ") {
        let program = match section.lines().next() {
            Some("Admin API") => "hundi-gateway",
            Some("Device API") => "hundi",
            _ => continue,
        };
        let routes = section.lines().filter_map(|it| it.strip_prefix("|`")?.split('`').next());
        for route in routes.filter(|it| it.starts_with("GET ") || it.starts_with("POST ")) {
            let parts = route.split('/').map(|it| if it.starts_with('{') { "X" } else { it });
            lines.insert(format!("{} ({program})", Vec::from_iter(parts).join("/")));
        }
    }
    let settings = include_str!("../../../../docs/deploy/gateway.toml").lines();
    let names = settings.filter_map(|it| Some(it.trim_start_matches('#').split_once(" = ")?.0));
    lines.extend(names.filter(|it| !it.contains(' ')).map(|name| format!("setting {name}")));
    for earlier in super::releases("surface.txt") {
        let earlier = std::fs::read_to_string(earlier.join("surface.txt")).unwrap();
        lines.extend(earlier.lines().map(str::to_owned));
    }
    let text: String = lines.into_iter().map(|line| line + "\n").collect();
    std::fs::write(release.join("surface.txt"), text).unwrap();
}

#[test]
fn released_commands_routes_and_settings_still_exist() {
    let binaries = Binaries::find().unwrap();
    let judges = Path::new(env!("CARGO_BIN_EXE_hundi-judges"));
    let mut named = BTreeSet::new();
    // The `hundi-judges` binary provides the help for `hundi-testnet`.
    for program in [
        ("hundi", binaries.hundi.as_path()),
        ("hundi-gateway", binaries.gateway.as_path()),
        ("hundi-testnet", judges),
    ] {
        commands(program, &mut Vec::new(), &mut named);
    }
    if let Some(release) = std::env::var_os("KEEP") {
        record(Path::new(&release), named.clone());
    }
    let dir = tempfile::tempdir().unwrap();
    let running = Running::start(dir.path());
    for release in super::releases("surface.txt") {
        let surface = std::fs::read_to_string(release.join("surface.txt")).unwrap();
        let settings: Vec<&str> =
            surface.lines().filter_map(|line| line.strip_prefix("setting ")).collect();
        let unknown = unknown(&running.bank, &settings);
        let is_there = |line: &&str| match line.split(' ').collect::<Vec<_>>()[..] {
            _ if WITHDRAWN.contains(line) => true,
            ["setting", name] => !unknown.contains(&name),
            [method @ ("GET" | "POST"), path, "(hundi)"] => {
                is_taken(running.device.client(), method, path)
            }
            [method @ ("GET" | "POST"), path, "(hundi-gateway)"] => {
                is_taken(running.gateway.client(), method, path)
            }
            _ => named.contains(*line),
        };
        let gone: Vec<&str> = surface.lines().filter(|line| !is_there(line)).collect();
        assert!(surface.lines().count() > 400 && gone.is_empty(), "gone: {gone:#?}");
    }
}
