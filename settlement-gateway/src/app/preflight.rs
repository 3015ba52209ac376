//! The start-up checks that need no store and no port, for `run`, `restore` and `doctor`.

use super::BuildError;
use crate::http::public::Page;
use hundi_gateway_runtime::config::Config;
use hundi_gateway_runtime::config::settings::Settings;
use hundi_gateway_runtime::recovery::new_books;
use hundi_gateway_runtime::recovery::offsite::{DOWNLOAD, SCRATCH};
use hundi_gateway_runtime::recovery::rebuild::UNPACKED;
use hundi_gateway_runtime::recovery::restore::{DRY_STAGING, STAGING, remove_folder};
use hundi_gateway_storage::journal::JournalLocation;
use hundi_gateway_storage::paths::journal_dir;
use hundi_node::home::Home;

/// Returns why the settings, or the files that they name, would keep the gateway from starting.
pub fn preflight(home: &Home, settings: &Settings) -> Vec<String> {
    let config = settings.clone().config(home.clone());
    let problems = [
        require_mirror(&config).err().map(|it| it.to_string()),
        settings.clone().load(home.clone()).err().map(|it| it.to_string()),
        config.public.and_then(|it| Page::read(&it.page).err()).map(|it| it.to_string()),
    ];
    problems.into_iter().flatten().collect()
}

/// Refuses a start before any store is opened, created or migrated.
pub(super) fn blocker(config: &Config) -> Result<(), BuildError> {
    let home = &config.home;
    if [UNPACKED, STAGING].iter().any(|folder| home.dir().join(folder).exists()) {
        return Err(BuildError::CutOff);
    }
    let is_embedded = config.store == JournalLocation::Directory;
    if is_embedded && !journal_dir(home).exists() && !new_books::are_expected(home)? {
        return Err(BuildError::NoBooks);
    }
    require_mirror(config)
}

/// Without a second copy, old books could run as the current ones.
fn require_mirror(config: &Config) -> Result<(), BuildError> {
    let is_needed = config.store == JournalLocation::Directory && !config.access.demo;
    if is_needed && config.mirror.is_none() && !config.is_mirror_waived {
        return Err(BuildError::NoMirror);
    }
    Ok(())
}

/// Deletes unencrypted copies that an interrupted command left, because erasures do not reach them.
pub(super) fn remove_leftovers(home: &Home) {
    for folder in [DRY_STAGING, DOWNLOAD, SCRATCH] {
        if let Err(error) = remove_folder(&home.dir().join(folder)) {
            tracing::warn!(folder, %error, "cannot remove a leftover copy of the books");
        }
    }
}
