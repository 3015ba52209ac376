//! Finds the cluster's third-party programs, and names the Debian packages of missing ones.

use crate::town::postgres::server_binaries;
use anyhow::{Result, bail};
use std::ffi::OsStr;
use std::path::PathBuf;

/// Paths of the programs that a database host needs.
#[derive(Debug)]
pub(super) struct Programs {
    pub(super) etcd: PathBuf,
    pub(super) patroni: PathBuf,
    pub(super) patronictl: PathBuf,
    pub(super) openssl: PathBuf,
    /// The directory of PostgreSQL's server programs.
    pub(super) postgres: PathBuf,
}

impl Programs {
    pub(super) fn find() -> Result<Self> {
        Self::find_in(&std::env::var_os("PATH").unwrap_or_default(), server_binaries().ok())
    }

    fn find_in(path: &OsStr, postgres: Option<PathBuf>) -> Result<Self> {
        let mut missing = Vec::new();
        let mut need = |found: Option<PathBuf>, packages| {
            if found.is_none() && !missing.contains(&packages) {
                missing.push(packages);
            }
            found.unwrap_or_default()
        };
        let programs = Self {
            etcd: need(search(path, "etcd"), "etcd-server"),
            patroni: need(search(path, "patroni"), "python3-etcd patroni"),
            patronictl: need(search(path, "patronictl"), "python3-etcd patroni"),
            openssl: need(search(path, "openssl"), "openssl"),
            postgres: need(postgres, "postgresql"),
        };
        if !missing.is_empty() {
            bail!(
                "the cluster needs these Debian packages: {}. As root, `bash testnet/install.sh \
                 patroni` installs them without starting their services",
                missing.join(" ")
            );
        }
        Ok(programs)
    }
}

fn search(path: &OsStr, program: &str) -> Option<PathBuf> {
    std::env::split_paths(path).map(|dir| dir.join(program)).find(|file| file.is_file())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_lists_only_missing_packages() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("openssl"), "").unwrap();
        let error = Programs::find_in(dir.path().as_os_str(), None).unwrap_err().to_string();
        assert!(error.contains(": etcd-server python3-etcd patroni postgresql. "), "{error}");
    }
}
