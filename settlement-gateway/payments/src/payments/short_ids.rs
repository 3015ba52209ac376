//! Finds payments by the eight characters of their IDs that the back office prints.
//!
//! The journal's index holds digests of whole IDs. A second index would slow every settlement for a
//! rare search, so each request reads a bounded part of the journal, newest first.

use hundi_gateway_service::command::{Call, Command, find};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::bad_cursor;
use hundi_gateway_storage::db::external::PAYMENTS;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_journal::event::Event;
use hundi_journal::input::{Operation, OperationKind};
use hundi_journal::past::Topic;
use hundi_ledger::id::NetworkId;
use hundi_service::pasted::pasted_whole;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use utoipa::{IntoParams, ToSchema};

const EVENTS_PER_REQUEST: u64 = 100_000;
/// Some kinds of transfer share their first characters.
const MATCHES_MAX: usize = 20;

pub fn commands() -> Vec<Command> {
    let summary = "Find payments by the first eight characters of their IDs";
    vec![find("/v1/payment-ids/{start}", summary, search).scopes(&[Read])]
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct Older {
    /// The `next` of the previous response.
    after: Option<String>,
}

/// The payments in one part of the journal whose IDs start alike.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct PaymentIds {
    /// Up to 20 whole IDs.
    pub ids: Vec<String>,
    /// Pass it as `after` to search older payments. Absent at the journal's start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// Parses the start of an ID, with or without the dots that follow it in print.
pub fn parse_start(text: &str) -> Option<[u8; 4]> {
    let text = pasted_whole(text);
    let digits = text.trim_end_matches(['.', '…']);
    let is_start = digits.len() == 8 && digits.bytes().all(|it| it.is_ascii_hexdigit());
    u32::from_str_radix(digits, 16).ok().filter(|_| is_start).map(u32::to_be_bytes)
}

async fn search(Call { app, at, .. }: Call, Older { after }: Older) -> Result<PaymentIds, Problem> {
    let start = parse_start(&at)
        .ok_or_else(|| Problem::input("give the first eight characters of the payment's ID"))?;
    let (last, mut ids) = match after {
        Some(after) => (after.parse().map_err(|_| bad_cursor())?, BTreeSet::new()),
        None => {
            // An external payment that has failed may have no posting.
            let end = [&start[..], &[0xff; 13]].concat();
            let found = app.with_db(move |db| PAYMENTS.between(db, &start, &end, MATCHES_MAX));
            let ids = found.await?.into_iter().map(|(_, it)| it.id.to_string()).collect();
            (app.bank.ask(|bank| bank.events()).await?, ids)
        }
    };
    let (before, network) = (u64::saturating_sub(last, EVENTS_PER_REQUEST), app.network);
    let ids = app.with_journal(move |journal| {
        journal.read(before + 1, &mut |event| {
            collect(&event, &network, &start, &mut ids);
            event.number < last && ids.len() < MATCHES_MAX
        })?;
        Ok(ids.into_iter().take(MATCHES_MAX).collect())
    });
    Ok(PaymentIds { ids: ids.await?, next: (before > 0).then(|| before.to_string()) })
}

fn collect(event: &Event, network: &NetworkId, start: &[u8], ids: &mut BTreeSet<String>) {
    event.topics(network, |topic| {
        if let Topic::Entry(id) = topic
            && id.0.starts_with(start)
        {
            ids.insert(id.to_string());
        }
    });
    for it in event.transactions.iter().filter_map(Operation::of) {
        if matches!(it.kind, OperationKind::Transfer { .. }) && it.reference.starts_with(start) {
            ids.insert(PaymentId(it.reference).to_string());
        }
    }
}
