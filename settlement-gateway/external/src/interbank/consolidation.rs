//! The consolidated trial balance of a bank's shards.

use super::Peer;
use super::link::{self, Request};
use crate::dto::interbank::ConsolidatedBooks;
use crate::interbank::Interbank;
use futures::future::try_join_all;
use hundi_gateway_payments::accounts::balance_history::AsOfQuery;
use hundi_gateway_payments::accounts::trial_balance;
use hundi_gateway_service::Service;
use hundi_gateway_service::command::{Call, Command, find};
use hundi_gateway_service::error::Problem;
use hundi_gateway_types::dto::books::TrialLine;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_ledger::money::AmountError;
use std::collections::BTreeMap;

pub(super) fn commands() -> Vec<Command> {
    vec![find("/v1/books/consolidated", "Get the trial balance of all shards", get).scopes(&[Read])]
}

/// Returns this shard's own trial balance, with the numbers of all shards that it lists.
async fn own(app: &Service, at: Option<u64>) -> Result<ConsolidatedBooks, Problem> {
    let others = app.rails.members.iter().filter(|it| it.is_shard).map(|it| it.bank.0);
    let mut shards = Vec::from_iter(others.chain([app.number.0]));
    shards.sort_unstable();
    Ok(ConsolidatedBooks { shards, lines: trial_balance::load(app, at).await?.lines })
}

/// Answers another shard. Other members may not read the books.
pub async fn answer(
    app: &Service,
    peer: &Peer,
    at: Option<u64>,
) -> Result<ConsolidatedBooks, Problem> {
    if !peer.member.is_shard {
        let detail =
            format!("bank {} does not list bank {} as a shard", app.number, peer.member.bank);
        return Err(Problem::forbidden(detail));
    }
    own(app, at).await
}

async fn get(
    Call { app, .. }: Call,
    AsOfQuery { at }: AsOfQuery,
) -> Result<ConsolidatedBooks, Problem> {
    let mut calls = Vec::new();
    for peer in app.domain::<Interbank>().peers.iter().filter(|it| it.member.is_shard) {
        calls.push(link::call::<ConsolidatedBooks>(&app, peer, Request::Books { at }));
    }
    let (own, others) = tokio::try_join!(own(&app, at), try_join_all(calls))?;
    let shards = own.shards.clone();
    if let Some(other) = others.iter().find(|it| it.shards != shards) {
        return Err(Problem::conflict(format!(
            "this shard lists the shards {shards:?}, but another {:?}: list all in every rails file",
            other.shards
        )));
    }
    let mut totals = BTreeMap::<String, BTreeMap<String, i64>>::new();
    for (currency, lines) in others.into_iter().chain([own]).flat_map(|it| it.lines) {
        let accounts = totals.entry(currency).or_default();
        for TrialLine { account, debit_minor, credit_minor, .. } in lines {
            let is_internal = matches!(account.split_once(':'), Some(("due_to" | "due_from", bank))
                if bank.parse().is_ok_and(|it| shards.contains(&it)));
            let name = if is_internal { "between_shards".to_owned() } else { account };
            let total = accounts.entry(name).or_default();
            let sum = total.checked_add(credit_minor).and_then(|it| it.checked_sub(debit_minor));
            *total = sum.ok_or(AmountError)?;
        }
    }
    let lines = totals.into_iter().map(|(code, it)| (code, TrialLine::list(it))).collect();
    Ok(ConsolidatedBooks { shards, lines })
}
