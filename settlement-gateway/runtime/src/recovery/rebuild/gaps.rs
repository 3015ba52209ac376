//! Restore gap report: lists the data that is still missing after a restore.

use super::{RebuildError, Run, Target, frozen_holds};
use crate::config::settings::Settings;
use crate::keys;
use crate::recovery::operations_file::{Line, last_line};
use crate::recovery::tasks::TASKS;
use hundi_gateway_types::base::display_name::is_placeholder;
use hundi_gateway_types::base::house::is_house;
use hundi_journal::account::CustomerId;
use hundi_journal::hold::EscrowId;
use hundi_ledger::money::Currency;
use hundi_node_runtime::home::Home;
use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

/// Accounts and holds that are in the journal but whose details the customer database lacks.
#[derive(Clone, Debug, Default)]
pub struct Gaps {
    /// Accounts whose name and login are lost.
    pub unnamed: Vec<CustomerId>,
    /// Reserved funds (holds) that are frozen because their release conditions were lost; see
    /// [`super::RebuildReport::frozen_holds`].
    pub frozen_holds: Vec<(CustomerId, Currency, u64)>,
    /// Descriptions of the follow-up tasks that staff must do manually.
    pub tasks: Vec<String>,
}

/// Finds accounts and holds that are in the journal but lack details in the customer database.
///
/// # Errors
/// See [`RebuildError`].
pub fn find(home: &Home, settings: &Settings) -> Result<Gaps, RebuildError> {
    let target = Target::open(home, settings, keys::number(home)?, Run::Dry)?;
    let bank = target.load()?;
    let rows = target.db.accounts()?.into_iter();
    let named: BTreeSet<_> =
        rows.filter(|(id, row)| !is_placeholder(id, &row.name)).map(|(id, _)| id).collect();
    let unnamed =
        bank.customers().keys().filter(|it| !named.contains(it) && EscrowId::of(it).is_none());
    let manual = TASKS.all(&*target.db)?.into_iter().filter(|task| task.trigger.is_none());
    Ok(Gaps {
        tasks: manual.map(|task| task.detail).collect(),
        // The gateway names its own accounts when it next uses them.
        unnamed: unnamed.filter(|it| !is_house(it)).copied().collect(),
        frozen_holds: frozen_holds(&bank, &*target.db)?,
    })
}

/// Returns whether a recovery log (operations file) ends mid-line, so that later lines may be lost.
///
/// # Errors
/// Fails if the file cannot be read.
pub fn is_truncated(operations: &Path) -> io::Result<bool> {
    let (mut file, mut rest) = (File::open(operations)?, Vec::new());
    let (whole, _) = last_line(&mut file)?;
    file.seek(SeekFrom::Start(whole))?;
    file.read_to_end(&mut rest)?;
    Ok(!rest.trim_ascii().is_empty() && serde_json::from_slice::<Line>(&rest).is_err())
}
