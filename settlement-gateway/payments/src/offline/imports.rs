//! Import of offline payments from a device's export file. Staff preview the file, then import it
//! with a second, audit-logged request.

use super::settlement_status::render_verdicts;
use super::uploads::FILE_BYTES_MAX;
use crate::offline::uploads::PendingUploads;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, change, file_upload as upload_command};
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::dto::entries::{ImportItems, ImportedItems, ItemsPreview};
use hundi_gateway_types::dto::staff::Role::Support;
use hundi_journal::prepare::Submission;
use hundi_ledger::id::Hash;
use hundi_transports::container::{self, Contents, Ending};
use std::collections::BTreeMap;

pub fn commands() -> Vec<Command> {
    vec![
        upload_command(
            Support,
            "/v1/entries/read",
            "Upload and preview a device's export file",
            FILE_BYTES_MAX,
            preview,
        )
        .scopes(MANAGE_FUNDS)
        .without_change_request(),
        // The support role is enough: every record in the file is signed, so staff cannot forge or
        // alter a payment.
        change(Support, "/v1/entries/take", "Import a previously uploaded export file", import)
            .scopes(MANAGE_FUNDS),
    ]
}

/// Number of signed records submitted for settlement at once, few enough not to delay other
/// requests.
const BATCH_SIZE: usize = 512;

/// Maximum number of rejected or deferred records detailed in the import response.
const FAILURES_LISTED_MAX: usize = 100;

/// The tag bytes that mark an encoded [`hundi_ledger::record::item::Item`] as a payment entry or a
/// receipt.
const PAYMENT_TAGS: [u8; 2] = [7, 8];

fn decode(file: &[u8]) -> Result<Contents, Problem> {
    let contents = container::decode(file).map_err(|error| {
        Problem::input(format!("{error}: choose a file written by `hundi export`"))
    })?;
    if contents.items.is_empty() {
        return Err(Problem::input("the file contains no items: export it again"));
    }
    Ok(contents)
}

async fn preview(Call { app, .. }: Call, file: Vec<u8>) -> Result<ItemsPreview, Problem> {
    let contents = decode(&file)?;
    let is_of_payment =
        |item: &&Vec<u8>| item.first().is_some_and(|tag| PAYMENT_TAGS.contains(tag));
    Ok(ItemsPreview {
        file: app.domain::<PendingUploads>().insert(file),
        items: contents.items.len(),
        entries: contents.items.iter().filter(is_of_payment).count(),
        whole: contents.ending == Ending::Complete,
    })
}

pub(crate) async fn import(
    Call { app, .. }: Call,
    ImportItems { file }: ImportItems,
) -> Result<ImportedItems, Problem> {
    let contents = decode(&app.domain::<PendingUploads>().find(&file)?)?;
    let (mut counts, mut open) = (BTreeMap::new(), Vec::new());
    for items in contents.items.chunks(BATCH_SIZE) {
        let submission = Submission::decode(&app.network, items);
        let ids: Vec<Option<Hash>> = submission.ids().collect();
        let verdicts = app.bank.submit(submission).await?.verdicts;
        for line in render_verdicts(&app, items, ids, verdicts).await? {
            *counts.entry(line.verdict.clone()).or_default() += 1;
            if open.len() < FAILURES_LISTED_MAX && matches!(&*line.verdict, "rejected" | "retry") {
                open.push(line);
            }
        }
    }
    Ok(ImportedItems { counts, open })
}
