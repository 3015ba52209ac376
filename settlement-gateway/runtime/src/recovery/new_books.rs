//! Who may begin a bank's books: only `init`. A gateway that finds none has lost them.

use super::rebuild::{RebuildError, Run};
use super::restore::remove_folder;
use super::target::{Target, random};
use crate::config::settings::Settings;
use crate::keys;
use hundi_gateway_storage::journal::{Unit, restore_detection};
use hundi_gateway_storage::paths::new_bank_dir;
use hundi_gateway_types::base::clock::Clock;
use hundi_journal::input::Input;
use hundi_node_runtime::home::{Home, HomeError};

/// Whether `init` has made this very directory, and no gateway has had books in it since.
pub fn are_expected(home: &Home) -> Result<bool, HomeError> {
    Ok(!restore_detection::is_copy(&new_bank_dir(home))?)
}

/// Records that the books have begun.
pub fn mark_begun(home: &Home) -> Result<(), HomeError> {
    let path = new_bank_dir(home);
    remove_folder(&path).map_err(|error| HomeError::Io { path, error })
}

/// Writes the first event of a bank whose gateways run in other directories than the one that
/// `init` made. Returns false, and changes nothing, if the bank has books.
pub fn begin(home: &Home, settings: &Settings) -> Result<bool, RebuildError> {
    let loaded = keys::load_with(home, &settings.access)?;
    let target = Target::open(home, settings, loaded.number, Run::Real)?;
    let mut bank = target.load()?;
    if bank.events() > 0 {
        return Ok(false);
    }
    let first = bank.decide(Clock::system().now(), random()?, Input::Upgrade, &loaded.keys);
    let events = first.map_err(RebuildError::Certificate)?.events;
    target.dir.as_deref().map_or(Ok(()), restore_detection::mark)?;
    target.append(0, &Unit { events, ..Unit::default() }, None)?;
    mark_begun(home)?;
    Ok(true)
}
