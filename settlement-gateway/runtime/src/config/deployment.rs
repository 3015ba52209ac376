//! How a gateway is deployed: the settings that `doctor` and the backup job need.

use super::Config;
use super::offsite::Address;
use super::webhooks::Webhooks;
use crate::keys::Access;
use hundi_gateway_storage::journal::JournalLocation;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The schedule of encrypted backups and of the off-site copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Backups {
    /// Without a folder, the gateway makes none.
    pub dir: Option<PathBuf>,
    /// Public `age` keys.
    pub recipients: Vec<String>,
    pub every_seconds: u64,
    pub keep_seconds: u64,
    pub offsite: Option<Address>,
    pub offsite_every: Duration,
}

impl Default for Backups {
    fn default() -> Self {
        Self {
            dir: None,
            recipients: Vec::new(),
            every_seconds: 86_400,
            keep_seconds: 35 * 86_400,
            offsite: None,
            offsite_every: Duration::from_secs(10),
        }
    }
}

#[derive(Clone, Debug)]
pub struct Deployment {
    pub dir: PathBuf,
    pub access: Access,
    pub is_postgres: bool,
    pub mirror: Option<PathBuf>,
    pub operations_file: Option<PathBuf>,
    pub backups: Backups,
    /// The name and value of each setting for a URL that people open.
    pub urls: Vec<(&'static str, Option<String>)>,
    pub webhooks: Webhooks,
    /// The daily limits that are not set.
    pub unset_limits: Vec<&'static str>,
}

impl Deployment {
    pub fn new(config: &Config) -> Self {
        let public = config.public.as_ref().map(|it| ("public_url", it.url.clone()));
        let back_office = config.back_office.url.clone().map(|url| ("backoffice_url", Some(url)));
        let is_postgres = config.store != JournalLocation::Directory;
        Self {
            dir: config.home.dir().to_owned(),
            access: config.access.clone(),
            is_postgres,
            mirror: config.mirror.clone().filter(|_| !is_postgres),
            operations_file: config.operations_file.clone(),
            backups: config.backups.clone(),
            urls: public.into_iter().chain(back_office).collect(),
            webhooks: config.webhooks.clone(),
            unset_limits: config.limits.unset_day_limits(),
        }
    }

    /// Returns the folders without which the gateway cannot run.
    pub fn folders(&self) -> Vec<&Path> {
        let files = self.mirror.iter().chain(&self.operations_file).map(|it| folder_of(it));
        let mut folders = Vec::from_iter(files.chain([&*self.dir]));
        folders.dedup();
        folders
    }
}

/// Returns the folder that contains `file`.
pub fn folder_of(file: &Path) -> &Path {
    file.parent().filter(|it| !it.as_os_str().is_empty()).unwrap_or(Path::new("."))
}
