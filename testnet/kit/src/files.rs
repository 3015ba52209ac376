//! The files of data directories. Each function fails on an I/O error.

use anyhow::{Context, Result};
use hundi_node_runtime::restore_detection;
use std::fs;
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

/// Adds lines of TOML to the `gateway.toml` of the bank in `dir`.
pub fn configure(dir: &Path, settings: &str) -> Result<()> {
    let file = dir.join("gateway.toml");
    let before = fs::read_to_string(&file)?;
    Ok(fs::write(file, format!("{before}\n{settings}\n"))?)
}

/// Writes a rails file for the bank in `dir`, and configures it.
pub fn configure_rails(dir: &Path, rails: &str) -> Result<()> {
    let file = dir.join("rails.toml");
    fs::write(&file, rails)?;
    configure(dir, &format!("rails_file = {file:?}"))
}

/// Creates the directory of another gateway of the bank in `from`, with its keys and settings.
pub fn copy_keys(from: &Path, to: &Path) -> Result<()> {
    make_dir(&to.join("keys"))?;
    for file in ["genesis", "certificates", "keys/bank", "gateway.toml"] {
        fs::copy(from.join(file), to.join(file))?;
    }
    Ok(())
}

/// Writes an empty web wallet to `page`, without which a public listener does not start. Returns
/// the setting that selects it.
pub fn write_stub_wallet(page: &Path) -> Result<String> {
    fs::create_dir_all(page)?;
    for (name, text) in [("index.html", ""), ("hundi.wasm", ""), ("keeper.js", "\"THE SET\"")] {
        fs::write(page.join(name), text)?;
    }
    Ok(format!("public_page = {page:?}\n"))
}

/// Creates a directory and its parents, accessible only to their owner.
pub fn make_dir(dir: &Path) -> Result<()> {
    let made = fs::DirBuilder::new().recursive(true).mode(0o700).create(dir);
    made.with_context(|| format!("cannot create {}", dir.display()))
}

/// Copies a directory recursively, preserving file permissions. A wallet in it cannot tell that it
/// is a copy, as after a disk image, because its store loses the marker.
pub fn copy_dir(from: &Path, to: &Path) -> Result<()> {
    make_dir(to)?;
    let is_store = from.file_stem().is_some_and(|name| name == "store");
    let entries = fs::read_dir(from).with_context(|| format!("cannot read {}", from.display()))?;
    for entry in entries {
        let entry = entry?;
        let target = to.join(entry.file_name());
        // A running program may be about to rename its next marker.
        if entry.file_name() == "original.new" {
            continue;
        }
        if entry.file_type()?.is_dir() {
            copy_dir(&entry.path(), &target)?;
        } else if !is_store || entry.file_name() != restore_detection::FILE {
            let copied = fs::copy(entry.path(), &target);
            copied.with_context(|| format!("cannot copy {}", entry.path().display()))?;
        }
    }
    Ok(())
}
