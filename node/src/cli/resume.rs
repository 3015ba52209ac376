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

/// Returns the lines with which `status`, `balance` and `limit` say why a wallet signs nothing.
pub(super) fn why_not_signing(status: &Status) -> Option<&'static str> {
    if status.stopped {
        return Some(
            "STOPPED   this key has signed elsewhere, so it signs nothing here. Have your\n          \
             bank stop this device as lost, and set up a new one in another directory\n",
        );
    }
    let copied =
        "COPIED    this wallet was copied or restored, and signs nothing: run `hundi resume`\n";
    status.copied.then_some(copied)
}

const CHOICES: &str = "this wallet was copied or restored from a backup, so it signs nothing.

If you moved it, and the original has not run since you copied it, delete the
original and run `hundi resume --moved`.

If the original has run since, it may have signed payments or renewals that
this copy lacks, and signing again would freeze you as a double spender. Keep
this wallet running until it has reached your bank, which then has the payments
that it holds. Have the bank stop this device as lost, and set up a new one
with `hundi join` or `hundi init` in another directory. Your account and its
money stay yours. What was reserved for this device returns within two weeks
(longer in a village).";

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
    let text = "this wallet now counts as the original: start it with `hundi run`. It signs again\n\
                unless `hundi status` says STOPPED\n";
    Ok(Report::new(text, json!({ "resumed": true })))
}
