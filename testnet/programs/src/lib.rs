//! Binary lookup: finds the workspace's binaries next to this executable. Under Cargo it builds
//! them first, so one command works in a fresh clone.

use std::ffi::{OsStr, OsString};
use std::fmt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError};

/// Name of the device binary.
const HUNDI: &str = "hundi";
/// Name of the bank gateway binary.
const GATEWAY: &str = "hundi-gateway";
/// Name of the binary that runs local test clusters, such as the playground and the demo.
const TOWN: &str = "hundi-town";
/// Name of the binary that implements every `hundi-testnet` command.
const JUDGES: &str = "hundi-judges";
/// Name of the simulator's package and binary.
const SIM: &str = "hundi-sim";
/// The Cargo profile that optimises the simulator and keeps its assertions.
const SIM_PROFILE: &str = "sim";

/// Exit code when one of a run's checks has failed.
pub const EXIT_NOT_HELD: u8 = 1;
/// Exit code for a usage error.
pub const EXIT_USAGE: u8 = 2;
/// Exit code for a missing prerequisite, or another error that prevented the run.
pub const EXIT_LACKS: u8 = 3;
/// Exit code after an interrupt, following the shell convention of 128 + SIGINT.
pub const EXIT_INTERRUPTED: u8 = 130;

/// The commands that control a network started by `up`.
#[rustfmt::skip]
pub const CONTROLS: [&str; 24] = [
    "status", "pay", "payments", "wait", "partition", "heal", "offline", "online", "stop", "kill",
    "start", "clone", "courier", "advance", "snapshot", "revert", "logs", "wallet", "invite",
    "confirm", "lose", "backup", "restore", "down",
];
/// The commands that settle between the banks of such a network.
pub const SETTLEMENT_CONTROLS: &[&str] = &["transfers", "settle"];
/// The commands that act for a customer of such a network.
pub const CUSTOMER_CONTROLS: &[&str] = &["add", "refund", "skew", "token"];

/// Error returned when a binary cannot be located or built.
#[derive(Debug)]
pub enum FindError {
    /// The path of the current executable cannot be determined.
    Here(std::io::Error),
    /// A binary is not in this executable's directory.
    Missing(PathBuf),
    /// Cargo could not be run, or the build failed.
    Build(String),
}

impl fmt::Display for FindError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Here(error) => write!(out, "cannot locate this executable: {error}"),
            Self::Missing(path) => {
                let path = path.display();
                write!(out, "{path} is missing: build it with `cargo build --workspace --bins`")
            }
            Self::Build(why) => write!(out, "cargo could not build the binaries: {why}"),
        }
    }
}

impl std::error::Error for FindError {}

/// Paths of the binaries under test.
#[derive(Clone, Debug)]
pub struct Binaries {
    /// Path of the device binary, `hundi`.
    pub hundi: PathBuf,
    /// Path of the bank gateway binary, `hundi-gateway`.
    pub gateway: PathBuf,
}

impl Binaries {
    /// Locates the binaries. When run under Cargo, rebuilds them first if necessary.
    ///
    /// # Errors
    /// See [`FindError`].
    pub fn find() -> Result<Self, FindError> {
        // Build only once per process, or concurrent tests would queue on Cargo's lock.
        static IS_BUILT: Mutex<bool> = Mutex::new(false);
        let mut is_built = IS_BUILT.lock().unwrap_or_else(PoisonError::into_inner);
        if !*is_built {
            build_if_under_cargo(&[HUNDI, GATEWAY])?;
            *is_built = true;
        }
        Ok(Self { hundi: sibling_binary(HUNDI)?, gateway: sibling_binary(GATEWAY)? })
    }
}

/// Returns the name of the binary that implements a `hundi-testnet` command, and the names of the
/// other binaries that the command needs at startup.
pub fn known_by(command: &OsStr) -> (&'static str, &'static [&'static str]) {
    match command.to_str() {
        Some("try" | "demo" | "cluster" | "up") => (TOWN, &[HUNDI, GATEWAY]),
        Some(name)
            if [&["page", "postgres"], &CONTROLS[..], CUSTOMER_CONTROLS, SETTLEMENT_CONTROLS]
                .concat()
                .contains(&name) =>
        {
            (TOWN, &[])
        }
        _ => (JUDGES, &[]),
    }
}

/// Finds the binary that implements a command. Under Cargo, first builds everything the command
/// needs.
///
/// # Errors
/// See [`FindError`].
pub fn judge_of(command: &OsStr) -> Result<PathBuf, FindError> {
    // Without Cargo, an optimised simulator could be older than the other binaries, so
    // `hundi-judges` runs the same code.
    if let Some(cargo) = cargo().filter(|_| command == "sim") {
        let dir = own_dir()?.with_file_name(SIM_PROFILE);
        // Only its own package, so that nothing else is optimised.
        build(&cargo, &dir, &["--package", SIM], &[SIM])?;
        return binary_in(&dir, SIM);
    }
    let (judge, starts) = known_by(command);
    build_if_under_cargo(&[&[judge], starts].concat())?;
    sibling_binary(judge)
}

/// Returns the path of `hundi-judges`, the binary that implements every `hundi-testnet` command.
///
/// # Errors
/// Fails if the binary is missing, or the current executable cannot be located.
pub fn judges() -> Result<PathBuf, FindError> {
    sibling_binary(JUDGES)
}

fn sibling_binary(name: &str) -> Result<PathBuf, FindError> {
    binary_in(&own_dir()?, name)
}

fn own_dir() -> Result<PathBuf, FindError> {
    Ok(binaries_dir(&std::env::current_exe().map_err(FindError::Here)?))
}

fn binary_in(dir: &Path, name: &str) -> Result<PathBuf, FindError> {
    let path = dir.join(format!("{name}{}", std::env::consts::EXE_SUFFIX));
    if path.is_file() { Ok(path) } else { Err(FindError::Missing(path)) }
}

/// Returns the directory of the built web wallet, next to the binaries, where a gateway looks for
/// it.
///
/// # Errors
/// Fails if the current executable cannot be located.
pub fn page() -> Result<PathBuf, FindError> {
    Ok(own_dir()?.join("page"))
}

/// Returns the directory of test-only tools.
///
/// # Errors
/// As for [`page`].
pub fn tools() -> Result<PathBuf, FindError> {
    let page = page()?;
    let target = page.parent().and_then(Path::parent).unwrap_or(Path::new("."));
    Ok(target.join("tools"))
}

/// Returns the web wallet's build directory, which all Cargo profiles share.
///
/// # Errors
/// As for [`page`].
pub fn page_build() -> Result<PathBuf, FindError> {
    let page = page()?;
    let target = page.parent().and_then(Path::parent).unwrap_or(Path::new("."));
    Ok(target.join("page-build"))
}

/// Returns the directory of the binaries that belong with `executable`. Test executables are below
/// it, in `build/PACKAGE/HASH/out`.
fn binaries_dir(executable: &Path) -> PathBuf {
    let dir = executable.parent().unwrap_or(Path::new("."));
    let build = dir.ancestors().nth(3).filter(|it| dir.ends_with("out") && it.ends_with("build"));
    build.and_then(Path::parent).unwrap_or(dir).to_owned()
}

/// Returns the Cargo that started this executable, unless the test runner has built the binaries:
/// otherwise every test would start Cargo.
fn cargo() -> Option<OsString> {
    std::env::var_os("CARGO").filter(|_| std::env::var_os("HUNDI_PROGRAMS_BUILT").is_none())
}

/// When run under Cargo, builds `programs` with this executable's profile and target directory.
fn build_if_under_cargo(programs: &[&str]) -> Result<(), FindError> {
    // Select the whole workspace: a subset would resolve different features and trigger
    // recompilation.
    cargo().map_or(Ok(()), |cargo| build(&cargo, &own_dir()?, &["--workspace"], programs))
}

/// Builds `programs` into `dir`, whose name is that of the profile. Cargo's progress goes to
/// standard error.
fn build(cargo: &OsStr, dir: &Path, packages: &[&str], programs: &[&str]) -> Result<(), FindError> {
    let mut building = build_command(cargo, dir, packages, programs);
    remove_package_variables(&mut building, std::env::vars_os().map(|(name, _)| name));
    match building.stdin(Stdio::null()).stdout(Stdio::null()).status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => {
            Err(FindError::Build(format!("it ended with {status}; its messages are above")))
        }
        Err(error) => Err(FindError::Build(format!("{} does not start: {error}", cargo.display()))),
    }
}

fn build_command(cargo: &OsStr, dir: &Path, packages: &[&str], programs: &[&str]) -> Command {
    let mut command = Command::new(cargo);
    command.arg("build").args(packages).arg("--manifest-path");
    command.arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("Cargo.toml"));
    command.args(programs.iter().flat_map(|name| ["--bin", name]));
    if let Some(target) = dir.parent() {
        command.arg("--target-dir").arg(target);
    }
    match dir.file_name().and_then(|name| name.to_str()) {
        None | Some("debug") => {}
        Some(profile) => {
            command.args(["--profile", profile]);
        }
    }
    command
}

fn remove_package_variables(command: &mut Command, inherited: impl IntoIterator<Item = OsString>) {
    for name in inherited.into_iter().filter(|name| is_package_variable(name)) {
        command.env_remove(name);
    }
}

/// Returns whether `variable` is one of Cargo's per-package environment variables. Passing these to
/// a nested Cargo would rebuild `ring` and all its dependants, which takes minutes, and then again
/// in the outer Cargo.
fn is_package_variable(variable: &OsStr) -> bool {
    let name = variable.to_string_lossy();
    name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_") || name == "OUT_DIR"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nested_cargo_does_not_inherit_package_variables() {
        let (mut command, names) =
            (Command::new("cargo"), ["CARGO_MANIFEST_DIR", "CARGO_PKG_VERSION_MAJOR"]);
        remove_package_variables(&mut command, names.map(OsString::from));
        let removed: Vec<_> = command.get_envs().filter(|(_, value)| value.is_none()).collect();
        for name in names {
            assert!(removed.contains(&(OsStr::new(name), None)), "{name} is passed on");
        }
        assert!(is_package_variable(OsStr::new("OUT_DIR")));
        assert!(!is_package_variable(OsStr::new("CARGO_HOME")));
    }

    #[test]
    fn binaries_dir_is_above_the_build_directory() {
        let of = |path: &str| binaries_dir(Path::new(path));
        assert_eq!(of("/t/debug/hundi-testnet"), Path::new("/t/debug"));
        assert_eq!(of("/t/debug/build/hundi-kit/0123/out/it-0123"), Path::new("/t/debug"));
    }
}
