//! The `resume` command: lets a wallet that was moved by copying sign again.

use anyhow::anyhow;
use hundi_api::mesh::Status;
use hundi_node::bank::DELEGATE_KEYS;
use hundi_node::client::Client;
use hundi_node::command_line::{Failure, Report};
use hundi_node::home::Home;
use hundi_node::restore_detection::{is_copied_wallet, mark};
use serde_json::json;
use std::fs;

/// The line with which `status` and `balance` report a copied wallet.
pub(super) const COPIED: &str = "COPIED    this wallet was copied or restored, and signs nothing: \
                                 run `hundi resume`\n";

const CHOICES: &str = "this wallet was copied or restored from a backup, so it signs nothing.

If you moved it, and the original has not run since you copied it, delete the
original and run `hundi resume --moved`.

If the original has run since, it may have signed payments or renewals that
this copy lacks, and signing again would freeze you as a double spender. Keep
this wallet running until it has reached your bank, which then has the payments
that it holds. Have the bank stop this device as lost, and set up a new one
with `hundi join` or `hundi init` in another directory. Your account and its
money stay yours.";

pub(super) fn resume(home: &Home, is_moved: bool) -> Result<Report, Failure> {
    let delegates = fs::read_dir(home.dir().join(DELEGATE_KEYS)).into_iter().flatten().flatten();
    let delegates = delegates.filter_map(|entry| Home::open(&entry.path()).ok());
    let mut copies = Vec::new();
    for store in delegates.map(|it| it.store()).chain([home.store()]) {
        if is_copied_wallet(&store)? {
            copies.push(store);
        }
    }
    if copies.is_empty() {
        return Ok(Report::new("this wallet is not a copy\n", json!({ "resumed": false })));
    }
    if !is_moved {
        return Err(Failure::refused(anyhow!(CHOICES)));
    }
    if Client::find(home).and_then(|daemon| daemon.get::<Status>("/v1/status")).is_ok() {
        return Err(Failure::usage(anyhow!("this device is running: stop `hundi run` first")));
    }
    copies.iter().try_for_each(|store| mark(store))?;
    let text = "this wallet signs again: start it with `hundi run`\n";
    Ok(Report::new(text, json!({ "resumed": true })))
}
