//! Sets `HUNDI_BUILD`, the build's name in `--version`, unless the environment does.
//!
//! Only an optimised build names its commit. Otherwise every commit would recompile the workspace.

use std::env;
use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-env-changed=HUNDI_BUILD");
    let build = match env::var("HUNDI_BUILD") {
        Ok(name) if !name.is_empty() => name,
        _ if env::var("OPT_LEVEL").is_ok_and(|level| level == "0") => "debug".to_owned(),
        _ => commit().unwrap_or_else(|| "unknown".to_owned()),
    };
    println!("cargo::rustc-env=HUNDI_BUILD={build}");
}

fn commit() -> Option<String> {
    // A source archive may have been unpacked inside another repository.
    git(&["ls-files", "--error-unmatch", "build.rs"])?;
    for name in ["HEAD", "logs/HEAD"] {
        let path = git(&["rev-parse", "--git-path", name])?;
        if Path::new(&path).exists() {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    git(&["rev-parse", "--short=8", "HEAD"])
}

fn git(args: &[&str]) -> Option<String> {
    let output = Command::new("git").args(args).output().ok().filter(|it| it.status.success())?;
    Some(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
