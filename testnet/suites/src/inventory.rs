//! Builds the test binaries, lists their tests with suite and prerequisites, and checks that every
//! test in the source was compiled.

use crate::suite::{self, POSTGRES_API, QUICK, RESTORES, TRACES_SOURCE};
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::rc::Rc;
use std::{fmt, fs};

/// The test binary whose tests run against PostgreSQL if `HUNDI_TEST_POSTGRES` is set.
const GATEWAY_API: &str = "hundi-gateway::it";

/// A compiled test binary.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Binary {
    /// The package's name, and the target's unless it is the library.
    pub(crate) id: String,
    pub(crate) path: PathBuf,
    pub(crate) package_dir: PathBuf,
}

/// One test function in one suite.
#[derive(Clone, Debug)]
pub(crate) struct Test {
    pub(crate) binary: Rc<Binary>,
    pub(crate) name: String,
    pub(crate) suite: &'static str,
    pub(crate) needs: Vec<&'static str>,
}

impl fmt::Display for Test {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.binary.id, self.name)
    }
}

/// Builds and returns all test binaries. Cargo's progress goes to standard error.
pub(crate) fn build() -> Result<Vec<Binary>> {
    let metadata = ["metadata", "--no-deps", "--format-version=1"];
    let metadata: Value = serde_json::from_str(&stdout(Command::new("cargo").args(metadata))?)?;
    let packages = metadata["packages"].as_array().context("Cargo lists no packages")?;
    let mut cargo = Command::new("cargo");
    cargo
        .args(["test", "--no-run", "--message-format=json-render-diagnostics"])
        .args(["--workspace", "--tests"]);
    let binary = |line: &str| {
        let artifact: Value = serde_json::from_str(line).ok()?;
        let path =
            artifact["executable"].as_str().filter(|_| artifact["profile"]["test"] == true)?;
        let package =
            packages.iter().find(|it| it["id"] == artifact["package_id"])?["name"].as_str()?;
        let target = artifact["target"]["name"].as_str()?;
        let id = match artifact["target"]["kind"][0].as_str()? {
            "test" => format!("{package}::{target}"),
            "bin" => format!("{package}::bin/{target}"),
            _ => package.to_owned(),
        };
        let package_dir = Path::new(artifact["manifest_path"].as_str()?).parent()?.to_owned();
        Some(Binary { id, path: path.into(), package_dir })
    };
    let mut binaries: Vec<_> = stdout(&mut cargo)?.lines().filter_map(binary).collect();
    binaries.sort();
    Ok(binaries)
}

/// Lists every test in `binaries`. Fails if an ignored test does not declare a suite.
pub(crate) fn list(binaries: Vec<Binary>) -> Result<Vec<Test>> {
    let mut tests = Vec::new();
    for binary in binaries.into_iter().map(Rc::new) {
        let names = |flags: &[&str]| -> Result<Vec<String>> {
            let listed =
                stdout(Command::new(&binary.path).args(["--list", "--format=terse"]).args(flags))?;
            Ok(listed
                .lines()
                .filter_map(|it| it.strip_suffix(": test"))
                .map(str::to_owned)
                .collect())
        };
        let ignored = names(&["--ignored"])?;
        // The test harness prints an ignore reason only when asked to run that test, which it then
        // skips.
        let report = match ignored.is_empty() {
            true => String::new(),
            false => stdout(
                Command::new(&binary.path).args(["--exact", "--color=never"]).args(&ignored),
            )?,
        };
        let reasons = ignore_reasons(&report);
        for name in names(&[])? {
            let (suite, needs) = match ignored.contains(&name) {
                true => suite::parse_declaration(reasons.get(&*name).unwrap_or(&""))
                    .with_context(|| format!("{} {name} is in no suite", binary.id))?,
                false => (QUICK, Vec::new()),
            };
            let test = Test { binary: Rc::clone(&binary), name, suite, needs };
            if suite == QUICK && binary.id == GATEWAY_API {
                let needs = [&test.needs[..], &["postgres"]].concat();
                tests.push(Test { suite: POSTGRES_API, needs, ..test.clone() });
                tests.push(Test { suite: RESTORES, ..test.clone() });
            }
            tests.push(test);
        }
    }
    Ok(tests)
}

fn ignore_reasons(report: &str) -> BTreeMap<&str, &str> {
    report
        .lines()
        .filter_map(|line| line.strip_prefix("test ")?.split_once(" ... ignored, "))
        .collect()
}

/// Fails if a test function under `root` was not compiled, for example because a `mod` line is
/// missing or a feature hides it.
pub(crate) fn check_complete(root: &Path, tests: &[Test]) -> Result<()> {
    let compiled: BTreeSet<(&Path, &str)> = tests
        .iter()
        .filter_map(|it| Some((&*it.binary.package_dir, it.name.rsplit("::").next()?)))
        .collect();
    let mut missing = Vec::new();
    for path in sources(root)?.iter().filter(|path| !path.ends_with(TRACES_SOURCE)) {
        let package = path.ancestors().find(|dir| dir.join("Cargo.toml").is_file()).unwrap_or(root);
        let text = fs::read_to_string(path)?;
        let absent = test_functions(&text).filter(|name| !compiled.contains(&(package, *name)));
        missing.extend(absent.map(|name| format!("{}: {name}", path.display())));
    }
    ensure!(
        missing.is_empty(),
        "these tests are not compiled, so no suite runs them:\n{}",
        missing.join("\n")
    );
    Ok(())
}

/// Returns the names of the test functions in `source`, except names supplied by a macro.
fn test_functions(source: &str) -> impl Iterator<Item = &str> {
    let mut is_test = false;
    source.lines().map(str::trim).filter_map(move |line| {
        is_test |= line == "#[test]" || line.starts_with("#[tokio::test");
        let signature = line.strip_prefix("async ").unwrap_or(line).strip_prefix("fn ")?;
        let name = signature.split_once('(').map(|(name, _)| name);
        std::mem::take(&mut is_test).then_some(name?).filter(|name| !name.starts_with('$'))
    })
}

fn sources(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        let (path, name) = (entry.path(), entry.file_name());
        let is_generated = name == "target" || name == ".git" || path.join("CACHEDIR.TAG").exists();
        if entry.file_type()?.is_dir() && !is_generated {
            found.extend(sources(&path)?);
        } else if path.extension().is_some_and(|it| it == "rs") {
            found.push(path);
        }
    }
    Ok(found)
}

pub(crate) fn stdout(command: &mut Command) -> Result<String> {
    let program = command.get_program().display().to_string();
    let output = command
        .stderr(Stdio::inherit())
        .output()
        .with_context(|| format!("cannot start {program}"))?;
    ensure!(output.status.success(), "{program} failed: see above");
    Ok(String::from_utf8(output.stdout)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ignore_reasons_are_parsed_from_harness_output() {
        let report =
            "running 2 tests\ntest a::b ... ignored, long: many, many\ntest c ... ignored\n";
        assert_eq!(ignore_reasons(report), BTreeMap::from([("a::b", "long: many, many")]));
    }

    #[test]
    fn only_functions_with_test_attributes_are_listed() {
        let source = "fn helper() {}\n#[test]\n#[ignore = \"long: x\"]\nfn a() {\n fn inner() {}\n}\n\
            #[tokio::test(start_paused = true)]\nasync fn b(\n) {}\n#[test]\nfn $name() {}\nfn c() {}";
        assert_eq!(test_functions(source).collect::<Vec<_>>(), ["a", "b"]);
    }

    #[test]
    fn uncompiled_test_is_reported_by_name() {
        let error = check_complete(Path::new(env!("CARGO_MANIFEST_DIR")), &[]).unwrap_err();
        assert!(error.to_string().contains("inventory.rs: uncompiled_test_is_reported_by_name"));
    }
}
