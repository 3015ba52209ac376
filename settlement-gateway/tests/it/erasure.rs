//! Checks that erasing a customer removes their data from every store. The requests that plant
//! marker text are in `erasure/steps.txt`, and the exempt text fields are in `erasure/exempt.txt`.

use crate::client::Api;
use crate::command_line::{self, connect, spawn, unused};
use crate::core_banking::{Front, rail, rupees};
use crate::desk::member;
use crate::gateway::{audited, device, set_midday_zone};
use crate::policy::new_key;
use hundi_kit::files::{configure, write_stub_wallet};
use hundi_kit::process::Process;
use hundi_kit::wait::wait_for;
use hundi_rails::simulator::CoreSimulator;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use tempfile::TempDir;

/// A gateway whose data is in the directory `bank`, and whose mirror and operations file are in
/// `disk`.
struct Bank {
    _process: Process,
    _core: CoreSimulator,
    parent: TempDir,
    admin: Api,
    public: Api,
}

impl Bank {
    fn start() -> Self {
        let (parent, address) = (tempfile::tempdir().unwrap(), unused());
        let [dir, page, mirror, operations] =
            ["bank", "page", "disk/mirror", "disk/operations"].map(|it| parent.path().join(it));
        fs::create_dir(parent.path().join("disk")).unwrap();
        command_line::init(&dir);
        set_midday_zone(&dir);
        let (core, rails) = (CoreSimulator::start().unwrap(), parent.path().join("rails.toml"));
        core.open_account("zqpassbook", "Zqsaver", rupees(1));
        fs::write(&rails, rail(&core, Front::Connector)).unwrap();
        let files = format!(
            "mirror = {mirror:?}\noperations_file = {operations:?}\nrails_file = {rails:?}"
        );
        let page = write_stub_wallet(&page).unwrap();
        configure(&dir, &format!("{page}public = {address:?}\n{files}")).unwrap();
        let public = Api::new(format!("http://{address}"), String::new());
        Self { _process: spawn(&dir), _core: core, admin: connect(&dir), public, parent }
    }

    /// Takes a backup and an export, and returns every file's content in lower case.
    fn files(&self) -> Vec<(PathBuf, String)> {
        let (mut folders, mut files) = (vec![self.parent.path().to_owned()], Vec::new());
        while let Some(folder) = folders.pop() {
            for path in fs::read_dir(folder).unwrap().map(|it| it.unwrap().path()) {
                match fs::read(&path) {
                    Ok(bytes) => files.push((path, bytes)),
                    Err(_) => folders.extend(path.is_dir().then_some(path)),
                }
            }
        }
        let [backup, export] =
            ["/v1/backup", "/v1/accounts/export"].map(|it| self.admin.download(it));
        files.push((
            "backup".into(),
            crate::gateway::decrypted(&self.parent.path().join("bank"), &backup),
        ));
        files.push(("export".into(), export));
        let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).to_ascii_lowercase();
        files.into_iter().map(|(path, bytes)| (path, text(bytes))).collect()
    }
}

fn lines(file: &str) -> Vec<String> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/it/erasure").join(file);
    let text = fs::read_to_string(path).unwrap();
    text.lines().filter(|it| !it.is_empty() && !it.starts_with('#')).map(str::to_owned).collect()
}

/// Lists the words of `steps` that begin with `prefix`, in lower case.
fn markers(steps: &[String], prefix: &str) -> BTreeSet<String> {
    let words = steps.iter().flat_map(|it| it.split(|it: char| !it.is_ascii_alphanumeric()));
    words.map(str::to_lowercase).filter(|it| it.starts_with(prefix)).collect()
}

#[test]
fn erasure_removes_planted_text_from_every_file() {
    let (bank, steps) = (Bank::start(), lines("steps.txt"));
    let phone = device(&bank.admin, 11);
    let mut values = BTreeMap::from([
        ("author".to_owned(), phone.author.to_string()),
        ("sealing".to_owned(), phone.sealing.public().to_string()),
    ]);
    let staff =
        BTreeMap::from(["ravi", "meera"].map(|it| (it, member(&bank.admin, it, "reviewer"))));
    let (mut personal, kept) = (markers(&steps, "zq"), markers(&steps, "kept"));
    for step in &steps {
        let (request, saved) = step.split_once(" => ").unwrap_or((step, ""));
        let request = values
            .iter()
            .fold(request.to_owned(), |it, (name, value)| it.replace(&format!("<{name}>"), value));
        let (caller, rest) = request.split_once(' ').unwrap();
        let (path, body) = rest.split_once(' ').unwrap_or((rest, ""));
        let (caller, key) =
            caller.split_once('#').map_or((caller, new_key()), |(it, key)| (it, key.to_owned()));
        let api = match caller {
            "stored" => {
                personal.extend(rest.split_whitespace().map(str::to_owned));
                let files = bank.files();
                let is_stored = |it: &&String| files.iter().any(|(_, text)| text.contains(*it));
                let missing = Vec::from_iter(personal.union(&kept).filter(|it| !is_stored(it)));
                assert!(missing.is_empty(), "never stored: {missing:?}");
                continue;
            }
            "bank" => bank.admin.clone(),
            "public" => bank.public.clone(),
            _ => staff
                .get(caller)
                .cloned()
                .unwrap_or_else(|| bank.public.with_token(&values[caller])),
        };
        let (status, answer) = match body {
            "" => api.get(path),
            _ => api.move_by(&key, path, &serde_json::from_str(body).unwrap()),
        };
        let expected = saved.split(' ').find_map(|it| it.parse().ok());
        assert!(expected.map_or(status < 300, |it: u16| it == status), "{step}: {status} {answer}");
        for (name, pointer) in saved.split(' ').filter_map(|it| it.split_once('=')) {
            let found = answer.pointer(pointer).unwrap_or_else(|| panic!("{step}: {answer}"));
            let text = found.as_str().map_or_else(|| found.to_string(), str::to_owned);
            let text = text.rsplit("#set=").next().unwrap();
            assert_eq!(
                values.entry(name.to_owned()).or_insert_with(|| text.to_owned()),
                text,
                "{step}"
            );
        }
    }
    audited(&bank.admin);
    // The area of her spending policy, in the journal's encoding.
    let area = [8_570_u16, 13_425, 14_200].map(u16::to_le_bytes).concat();
    personal.insert(String::from_utf8(area).unwrap());
    let search = |files: &[(PathBuf, String)], is_log: bool| {
        let files = files.iter().filter(|it| it.0.to_string_lossy().ends_with("-wal") == is_log);
        let found = files.flat_map(|(path, text)| {
            personal
                .iter()
                .filter(move |it| text.contains(*it))
                .map(move |it| format!("{it} in {path:?}"))
        });
        Vec::from_iter(found)
    };
    // A reader may delay the purge of the write-ahead logs.
    let files = wait_for("the purge", || {
        let files = bank.files();
        let backup = search(&files[files.len() - 2..], false);
        assert!(backup.is_empty(), "{backup:?}");
        search(&files, true).is_empty().then(|| bank.files())
    });
    assert_eq!(search(&files, false), [""; 0]);
    let (_, backup) = &files[files.len() - 2];
    assert_eq!(Vec::from_iter(kept.iter().filter(|it| !backup.contains(*it))), [""; 0]);
}

/// Lists the text fields of a schema, leaving out enumerations.
fn text_fields(document: &Value, schema: &Value, name: &str, found: &mut BTreeSet<String>) {
    if let Some(pointer) = schema["$ref"].as_str() {
        return text_fields(document, document.pointer(&pointer[1..]).unwrap(), name, found);
    }
    if schema["type"].to_string().contains("string") && schema["enum"].is_null() {
        found.insert(name.to_owned());
    }
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        text_fields(document, field, name, found);
    }
    let variants = ["allOf", "anyOf", "oneOf"].into_iter().filter_map(|it| schema[it].as_array());
    let parts = ["items", "additionalProperties"].into_iter().filter_map(|it| schema.get(it));
    variants.flatten().chain(parts).for_each(|it| text_fields(document, it, name, found));
}

/// Replaces the parameters of a path with `*`.
fn pattern(path: &str) -> String {
    Vec::from_iter(path.split('/').map(|it| if it.starts_with(['<', '{']) { "*" } else { it }))
        .join("/")
}

#[test]
fn every_api_text_field_is_erasure_tested_or_exempt() {
    let (bank, steps, exempt) = (Bank::start(), lines("steps.txt"), lines("exempt.txt"));
    let mut missing = BTreeSet::new();
    for document in [&bank.admin, &bank.public].map(|it| it.read("/v1/openapi.json")) {
        for (path, item) in document["paths"].as_object().unwrap() {
            let (path, mut fields) = (pattern(path), BTreeSet::new());
            let body = &item["post"]["requestBody"]["content"]["application/json"]["schema"];
            text_fields(&document, body, "", &mut fields);
            let is_for_path =
                |line: &&String| line.split([' ', '"']).any(|it| it == "*" || pattern(it) == path);
            for field in fields {
                let is_planted = steps
                    .iter()
                    .filter(is_for_path)
                    .any(|it| it.contains(&format!("\"{field}\":")));
                let is_exempt =
                    exempt.iter().filter(is_for_path).any(|it| it.split(' ').any(|it| it == field));
                missing.extend((!is_planted && !is_exempt).then(|| format!("{path} {field}")));
            }
        }
    }
    assert!(missing.is_empty(), "add to steps.txt or exempt.txt: {missing:?}");
}
