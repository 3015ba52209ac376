//! Checks the Dockerfile and compose file without a container runtime. The Dockerfile must refer to
//! files that exist, and the services' commands must start two healthy gateways of one bank. The
//! commands run on free ports, with directories as volumes and with the embedded store.

use crate::command_line::{command, connect, json, json_with, unused};
use hundi_gateway_runtime::config::settings::{self, Settings};
use hundi_kit::{Program, wait};
use saphyr::{LoadableYamlNode, Yaml};
use std::collections::BTreeMap;
use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::process::Command;

fn root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn read(path: &str) -> String {
    std::fs::read_to_string(root().join(path)).unwrap()
}

/// Returns the Dockerfile's instructions, one per line.
fn image() -> Vec<String> {
    let text = read("docs/deploy/Dockerfile");
    let lines = text.lines().filter(|line| !line.starts_with('#')).collect::<Vec<_>>().join("\n");
    lines.replace("\\\n", " ").lines().map(str::to_owned).collect()
}

/// Returns the arguments of every occurrence of a Dockerfile instruction.
fn said<'a>(image: &'a [String], instruction: &str) -> Vec<&'a str> {
    let lines = image.iter().filter_map(|line| line.strip_prefix(instruction)?.strip_prefix(' '));
    lines.map(str::trim).collect()
}

/// Returns the environment variables that the Dockerfile sets.
fn variables(image: &[String]) -> BTreeMap<String, String> {
    let pairs = said(image, "ENV").into_iter().flat_map(str::split_whitespace);
    pairs.map(|pair| pair.split_once('=').unwrap()).map(|(a, b)| (a.into(), b.into())).collect()
}

fn port(address: &str) -> &str {
    address.rsplit_once(':').unwrap().1
}

#[test]
fn dockerfile_matches_workspace_files_and_rust_version() {
    let image = image();
    let manifest: toml::Table = read("Cargo.toml").parse().unwrap();
    let workspace = &manifest["workspace"];
    let version = workspace["package"]["rust-version"].as_str().unwrap();
    let from = said(&image, "FROM");
    assert_eq!(from, [&format!("rust:{version}-slim-bookworm AS build"), "debian:bookworm-slim"]);

    let copies: Vec<Vec<&str>> =
        said(&image, "COPY").iter().map(|it| it.split_whitespace().collect()).collect();
    let (ours, built): (Vec<_>, Vec<_>) = copies.iter().partition(|it| it[0] != "--from=build");
    let copied: Vec<&str> = ours.iter().flat_map(|it| &it[..it.len() - 1]).copied().collect();
    assert!(copied.iter().all(|path| root().join(path).exists()), "{copied:?}");
    for member in workspace["members"].as_array().unwrap() {
        let folder = member.as_str().unwrap().split('/').next().unwrap();
        assert!(copied.contains(&folder), "{folder} is not copied");
    }

    let run = said(&image, "RUN")[0];
    let gateway: toml::Table = read("settlement-gateway/Cargo.toml").parse().unwrap();
    let after = |flag: &str| run.split_once(flag).unwrap().1.split_whitespace().next().unwrap();
    assert_eq!(gateway["package"]["name"].as_str(), Some(after("--package")));
    assert!(gateway["features"].get(after("--features")).is_some());
    let program = gateway["bin"][0]["name"].as_str().unwrap();
    assert_eq!(after("cp "), format!("target/release/{program}"));
    assert_eq!(built[0][1], format!("{}{program}", after(&format!("target/release/{program}"))));
    assert_eq!(said(&image, "ENTRYPOINT"), [format!("[\"{program}\"]")]);

    let set = variables(&image);
    let (listen, monitoring) = (&set["HUNDI_GATEWAY_LISTEN"], &set["HUNDI_GATEWAY_MONITORING"]);
    assert_eq!(said(&image, "EXPOSE"), [format!("{} {}", port(listen), port(monitoring))]);
    assert_eq!(said(&image, "VOLUME"), [&set["HUNDI_GATEWAY_DIR"]]);
    assert_eq!(said(&image, "WORKDIR")[1], set["HUNDI_GATEWAY_DIR"]);
    let user = said(&image, "USER")[0].split(':').next().unwrap();
    assert!(user.parse::<u32>().unwrap() > 0 && said(&image, "RUN")[1].contains(user));
}

/// Returns a field of a compose service, following YAML merge keys (`<<`).
fn field<'a>(service: &'a Yaml, name: &str) -> Option<&'a Yaml<'a>> {
    let own = service.as_mapping_get(name);
    own.or_else(|| field(service.as_mapping_get("<<")?, name))
}

fn texts(service: &Yaml, name: &str) -> Vec<String> {
    let list = field(service, name).and_then(|it| it.as_sequence()).unwrap();
    list.iter().map(|it| it.as_str().unwrap().to_owned()).collect()
}

/// Expands `${NAME:-default}` and `$$` as compose does when no variables are set.
fn filled(text: &str) -> String {
    let mut parts = text.split("${");
    let mut filled = parts.next().unwrap().to_owned();
    for part in parts {
        let (variable, rest) = part.split_once('}').unwrap();
        filled += variable.split_once(":-").unwrap().1;
        filled += rest;
    }
    filled.replace("$$", "$")
}

/// Builds a compose service's command, mapping each of its volumes to a directory under `volumes`.
fn play(service: &Yaml, volumes: &Path, set: &BTreeMap<String, String>) -> Command {
    let mut named = texts(service, "volumes");
    let own = &set["HUNDI_GATEWAY_DIR"];
    if !named.iter().any(|volume| volume.ends_with(own)) {
        // The image declares an anonymous volume at this path.
        named.push(format!("nameless:{own}"));
    }
    let mounts: Vec<(String, PathBuf)> = named
        .iter()
        .map(|volume| {
            let mut parts = volume.split(':');
            let directory = volumes.join(parts.next().unwrap());
            if !directory.exists() {
                DirBuilder::new().mode(0o700).create(&directory).unwrap();
            }
            (parts.next().unwrap().to_owned(), directory)
        })
        .collect();
    let here = |text: &str| {
        mounts.iter().fold(text.to_owned(), |text, (path, directory)| {
            text.replace(path.as_str(), directory.to_str().unwrap())
        })
    };
    let words = [texts(service, "entrypoint"), texts(service, "command")].concat();
    let words: Vec<String> = words.iter().map(|word| here(&filled(word))).collect();
    let programs = Path::new(env!("CARGO_BIN_EXE_hundi-gateway")).parent().unwrap();
    let mut command = Command::new(&words[0]);
    command.args(&words[1..]).env_clear();
    command.env("PATH", format!("{}:/usr/bin:/bin", programs.display()));
    command.envs(set.iter().map(|(name, value)| (name, here(value))));
    command.current_dir(here(own));
    command
}

/// Returns whether `migrate` gets as far as connecting to the database, which is absent in this
/// test.
fn migrates(service: &Yaml, volumes: &Path, set: &BTreeMap<String, String>, store: &str) -> bool {
    let mut set = set.clone();
    let nobody = format!("@{}/", unused());
    set.insert("HUNDI_GATEWAY_STORE".into(), store.replace("@postgres/", &nobody));
    set.insert("HUNDI_GATEWAY_STORE_TIMEOUT_S".into(), "1".into());
    let output = play(service, volumes, &set).output().unwrap();
    let said = String::from_utf8(output.stderr).unwrap();
    assert!(said.contains(nobody.trim_matches(['@', '/'])), "{said}");
    output.status.code() == Some(3)
}

#[test]
fn compose_service_commands_start_two_healthy_gateways() {
    let image = image();
    let text = read("docs/deploy/compose.yml");
    let file = &Yaml::load_from_str(&text).unwrap()[0];
    let services = file.as_mapping_get("services").unwrap();
    let service = |name: &str| services.as_mapping_get(name).unwrap();
    let temporary = tempfile::tempdir().unwrap();
    let volumes = temporary.path();

    let set = variables(&image);
    for _ in 0..2 {
        // The second `init` run finds the existing bank and changes nothing.
        assert!(play(service("init"), volumes, &set).output().unwrap().status.success());
    }
    assert!(volumes.join("root/keys/root").is_file() && volumes.join("bank/keys/bank").is_file());
    let password = std::fs::read_to_string(volumes.join("password/postgres")).unwrap();
    assert!(password.len() == 32 && password.bytes().all(|it| it.is_ascii_hexdigit()));

    let check = said(&image, "HEALTHCHECK")[0].split_once("CMD ").unwrap().1;
    let check: Vec<String> = serde_json::from_str(check).unwrap();
    let monitoring = port(&set["HUNDI_GATEWAY_MONITORING"]);
    let (migrate, mut running) = (service("migrate"), Vec::new());
    for name in ["gateway-a", "gateway-b"] {
        let service = service(name);
        for published in texts(service, "ports") {
            let inside = published.strip_prefix("127.0.0.1:").unwrap().split_once(':').unwrap().1;
            assert!(said(&image, "EXPOSE")[0].split(' ').any(|it| it == inside), "{published}");
        }
        assert!(texts(service, "volumes").iter().all(|it| !it.starts_with("root:")));
        let grace = field(service, "stop_grace_period").unwrap().as_str().unwrap();
        let drain: toml::Table = read("docs/deploy/gateway.toml").parse().unwrap();
        let grace: i64 = grace.strip_suffix('s').unwrap().parse().unwrap();
        assert!(grace > drain["drain_s"].as_integer().unwrap());

        let mut set = set.clone();
        let more = field(service, "environment").unwrap().as_mapping().unwrap();
        let more = more.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        set.extend(more.map(|(name, value)| (name.unwrap().into(), value.unwrap().into())));
        let (given, unknown) = settings::from_environment(set.clone());
        assert!(unknown.is_empty(), "{unknown:?} set nothing");
        Settings::gather(given).unwrap();
        let store = set.remove("HUNDI_GATEWAY_STORE").unwrap();
        assert!(migrates(migrate, volumes, &set, &store), "{store}");

        // Without PostgreSQL, each gateway has books of its own.
        let script = play(service, volumes, &set);
        let mut books = Command::new(script.get_program());
        books.args(script.get_args().filter(|it| *it != "run")).args(["init", "--books"]);
        books.envs(script.get_envs().filter_map(|(name, value)| Some((name, value?))));
        assert!(books.current_dir(volumes.join(name)).status().unwrap().success());

        let free = unused();
        set.insert("HUNDI_GATEWAY_MONITORING".into(), free.clone());
        for name in ["HUNDI_GATEWAY_LISTEN", "HUNDI_GATEWAY_API"] {
            set.insert(name.into(), "127.0.0.1:0".into());
        }
        set.insert("HUNDI_GATEWAY_MDNS".into(), "false".into());
        let words: Vec<String> =
            check.iter().map(|word| word.replace(monitoring, port(&free))).collect();
        let healthy = move || {
            let output = Command::new(&words[0]).args(&words[1..]).output().unwrap();
            output.status.success()
        };
        assert!(!healthy(), "nothing runs yet");
        let mut command = play(service, volumes, &set);
        let log = std::fs::File::create(volumes.join(name).join("log")).unwrap();
        running.push((name, Program::start(command.stderr(log)).unwrap(), healthy));
    }
    for (name, process, healthy) in &mut running {
        let log = || std::fs::read_to_string(volumes.join(&name).join("log")).unwrap();
        wait::until(name, || {
            assert_eq!(process.child.try_wait().unwrap(), None, "{}", log());
            healthy()
        });
    }
    let of = |name: &str| connect(&volumes.join(name)).read("/v1/status");
    let (a, b) = (of("gateway-a"), of("gateway-b"));
    assert_eq!((&a["network"], &a["sealing_key"]), (&b["network"], &b["sealing_key"]));
    for (name, mut process, _) in running {
        assert!(process.stop(rustix::process::Signal::TERM).unwrap(), "{name}");
    }

    // After a key rotation in the bank's directory, no gateway may revert to the old key.
    let (bank, root) = (volumes.join("bank"), volumes.join("root"));
    let [request, signed] = ["request", "signed"].map(|name| bank.join(name));
    let (request, signed) = (request.to_str().unwrap(), signed.to_str().unwrap());
    let rotate = ["--json", "key", "rotate", "settle"];
    json_with(command(&bank, &rotate).env("HUNDI_GATEWAY_PROFILE", "demo"));
    json(&root, &["key", "certify", request, signed]);
    json(&bank, &["key", "install", signed]);
    for name in ["gateway-a", "gateway-b"] {
        // With `--help`, the service runs its start-up script but the gateway exits at once.
        let started = play(service(name), volumes, &set).arg("--help").output().unwrap();
        assert!(started.status.success(), "{started:?}");
        let listed = json(&volumes.join(name), &["key", "list"]);
        assert_eq!(listed["certificates"].as_array().unwrap().len(), 3, "{name}");
    }
}
