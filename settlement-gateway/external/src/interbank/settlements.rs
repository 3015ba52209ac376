//! Settlement instructions: lists them, and confirms their transfers.

use super::job::{self, Trigger};
use super::windows::{Confirmation, Content, OWN, Settlement, THEIRS, Windows};
use super::{Peer, exchange, lock, logs, membership};
use crate::dto::interbank::{InterbankSettlement, InterbankSettlements, TransferConfirmation};
use crate::interbank::Interbank;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, change, find_page, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::posting::{lookup, versioned};
use hundi_gateway_service::{Service, amount, validate};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::Admin;
use hundi_journal::clearing::Position;
use hundi_journal::input::{Operation, OperationKind};
use hundi_ledger::id::BankNumber;
use hundi_ledger::money::Currency;
use hundi_service::money::{parse_currency, show};
use serde::Deserialize;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::MutexGuard;
use utoipa::IntoParams;

type Positions = BTreeMap<Currency, Position>;

const LINE_CHARS_MAX: usize = 140;

pub(super) fn commands() -> Vec<Command> {
    vec![
        find_page("/v1/interbank-settlements", "List settlement instructions", list)
            .scopes(&[Read]),
        read("/v1/interbank-settlements/{id}", "Get a settlement instruction", get).scopes(&[Read]),
        change(
            Admin,
            "/v1/interbank-settlements/{id}/confirm",
            "Confirm a transfer from the bank's own statement",
            confirm,
        )
        .scopes(MANAGE_FUNDS)
        .audited(),
    ]
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct Filter {
    /// List only the instructions that are not settled or closed, or with `false` only the others.
    open: Option<bool>,
    /// List only this member's.
    bank: Option<u16>,
}

async fn list(
    Call { app, .. }: Call,
    filter: Filter,
    page: Page,
) -> Result<Paged<InterbankSettlements>, Problem> {
    let peers = match filter.bank {
        Some(bank) => vec![membership::find(&app, BankNumber(bank)).await?],
        None => membership::known(&app).await?,
    };
    let mut settlements = Vec::new();
    for peer in peers {
        let windows = logs::windows(&app, peer).await?;
        let positions = exchange::positions(&app, peer).await?;
        let is_open = |it: &Settlement| it.remaining() > 0 && !is_closed(peer, it, &positions);
        let wanted = windows.all().filter(|it| filter.open.is_none_or(|open| open == is_open(it)));
        settlements.extend(wanted.map(|it| render(&app, peer, &it, &positions)));
    }
    settlements.sort_by_key(|it| (Reverse(it.created_at), it.bank, Reverse(it.window)));
    let next = page.cut(&mut settlements, |it| it.id.clone())?;
    Ok(paged(InterbankSettlements { settlements }, next))
}

async fn find<'a>(
    app: &'a Service,
    id: &str,
) -> Result<(&'a Arc<Peer>, Arc<Windows>, Settlement), Problem> {
    let missing = || {
        Problem::not_found("there is no such settlement instruction: check its reference")
            .with_code(ErrorCode::NoInstruction)
    };
    let id = id.trim().to_uppercase();
    let [_, low, high, window, _] = Vec::from_iter(id.split('-'))[..] else {
        return Err(missing());
    };
    let is_named = |it: &&Arc<Peer>| [low, high].contains(&&*it.member.bank.to_string());
    let peer = membership::known(app).await?.into_iter().find(is_named).ok_or_else(missing)?;
    let windows = logs::windows(app, peer).await?;
    let mut all = windows.settlements(window.parse().map_err(|_| missing())?).into_iter();
    let found = all.find(|it| it.id([app.number, peer.member.bank]) == id).ok_or_else(missing)?;
    Ok((peer, windows, found))
}

async fn get(Call { app, at, .. }: Call) -> Result<InterbankSettlement, Problem> {
    let (peer, _, settlement) = find(&app, &at).await?;
    Ok(render(&app, peer, &settlement, &exchange::positions(&app, peer).await?))
}

async fn confirm(call: Call, body: TransferConfirmation) -> Result<InterbankSettlement, Problem> {
    let (app, id) = (&*call.app, &*call.at);
    let (peer, _, found) = find(app, id).await?;
    if peer.is_removed() {
        return Err(Problem::conflict(
            "this bank is no longer a member: book its transfer with `operate`",
        )
        .with_code(ErrorCode::NoMember));
    }
    let (window, currency, is_receipt) =
        (found.window, found.currency, found.payer() == Some(THEIRS));
    if parse_currency(&body.currency).map_err(Problem::input)? != currency {
        let detail = format!("this instruction is in {currency}: check its reference");
        return Err(Problem::input(detail).with_code(ErrorCode::OtherCurrency));
    }
    let line = validate::line(&body.statement_line, "statement_line", LINE_CHARS_MAX)?;
    let line = String::from_iter(line.to_uppercase().split_whitespace());
    let line = logs::record_id("hundi 2026 statement line", &line);
    let new =
        Confirmation { window, currency, amount: amount(body.amount_minor)?, is_receipt, line };
    if lock(&peer.status).latest.is_none() {
        job::round(app, peer, Trigger::Staff).await;
    }
    let (windows, settlement) = versioned::update(|| async {
        let (_, windows, settlement) = find(app, id).await?;
        if settlement.confirmations[OWN].contains(&new) {
            return Ok(Some((windows, settlement)));
        }
        check(peer, &settlement, &new)?;
        check_line_unused(app, &settlement.id([app.number, peer.member.bank]), &new).await?;
        logs::sign(app, peer, &windows, Content::Confirmation(new)).await.map(|_| None)
    })
    .await?;
    // The confirmation stands even if it cannot be posted yet. The job retries, and reports why.
    if job::post_window(app, peer, &windows, window).await.is_ok() {
        job::release(app, peer).await?;
    }
    peer.wake.notify_one();
    Ok(render(app, peer, &settlement, &exchange::positions(app, peer).await?))
}

fn check(peer: &Peer, settlement: &Settlement, new: &Confirmation) -> Result<(), Problem> {
    let money = |minor| show(minor, settlement.currency);
    if let Some(old) = settlement.confirmations[OWN].iter().find(|it| it.line == new.line) {
        let detail = format!(
            "this statement line is confirmed with {}: give a further transfer's own line",
            money(old.amount.minor())
        );
        return Err(Problem::conflict(detail).with_code(ErrorCode::ReferenceUsed));
    }
    // The payer may confirm after the payee has.
    let unsent = settlement.amount().saturating_sub(settlement.sent());
    let open = settlement.remaining().max(if settlement.payer() == Some(OWN) { unsent } else { 0 });
    if open == 0 {
        return Err(Problem::conflict("this instruction is settled: there is nothing to confirm"));
    }
    if !(1..=open).contains(&new.amount.minor()) {
        let detail = format!(
            "the amount must be from {} to {}, which is still open: check the statement",
            money(1),
            money(open)
        );
        return Err(Problem::input(detail).with_code(ErrorCode::Amount));
    }
    if peer.has_conflict() || lock(&peer.status).latest.is_none() {
        return Err(Problem::unavailable(format!(
            "this gateway has yet to compare its records with {}: confirm again once the link is up",
            peer.name
        )));
    }
    Ok(())
}

/// Refuses a statement line that has confirmed an instruction other than `id`, with any member.
async fn check_line_unused(app: &Service, id: &str, new: &Confirmation) -> Result<(), Problem> {
    let key = |it: &Confirmation| (it.line, it.currency, it.is_receipt);
    let has_line = |it: &Settlement| it.confirmations[OWN].iter().any(|old| key(old) == key(new));
    for peer in super::membership::known(app).await? {
        let (windows, banks) = (logs::windows(app, peer).await?, [app.number, peer.member.bank]);
        let mut confirmed = windows.all().filter(has_line).map(|it| it.id(banks));
        if let Some(other) = confirmed.find(|it| it != id) {
            let detail = format!(
                "this statement line has already confirmed {other}: check the statement. If one \
                 transfer paid both, add /2 to the line's ID"
            );
            return Err(Problem::conflict(detail).with_code(ErrorCode::ReferenceUsed));
        }
    }
    Ok(())
}

/// Refuses to settle by hand what is part of a window, because its instruction would ask for the
/// same money again. The guard keeps this gateway from starting a window meanwhile.
pub async fn admit_manual<'a>(
    app: &'a Service,
    operation: &Operation,
) -> Result<Option<MutexGuard<'a, job::Progress>>, Problem> {
    let (side, bank) = match operation.kind {
        OperationKind::SettleWindow(bank) => (OWN, bank),
        OperationKind::ReceiveWindow(bank) => (THEIRS, bank),
        _ => return Ok(None),
    };
    let Ok(peer) = app.domain::<Interbank>().peer(bank) else { return Ok(None) };
    let (mut progress, currency) = (peer.progress.lock().await, operation.currency);
    let windows = logs::windows(app, peer).await?;
    job::post(app, peer, &windows, &mut progress.finished).await?;
    let position = exchange::positions(app, peer).await?.remove(&currency).unwrap_or_default();
    let free = windows.outside(currency, &position)[side];
    let is_in_window = i128::from(free.minor()) < [position.due_to, position.due_from][side];
    if is_in_window
        && operation.amount > free
        && lookup::find_posted(app, operation.reference).await?.is_none()
    {
        let detail = format!(
            "only {} is outside the windows with bank {bank}: use `clearing confirm` for the rest",
            show(free.minor(), currency)
        );
        return Err(Problem::conflict(detail).with_code(ErrorCode::SettlesInWindows));
    }
    Ok(Some(progress))
}

/// Whether the instruction is a former member's, and staff have since booked or written off its debt.
fn is_closed(peer: &Peer, settlement: &Settlement, positions: &Positions) -> bool {
    let position = positions.get(&settlement.currency).copied().unwrap_or_default();
    let owed = settlement.payer().map(|side| [position.due_to, position.due_from][side]);
    peer.is_removed() && settlement.remaining() > 0 && owed.is_some_and(|it| it <= 0)
}

fn render(
    app: &Service,
    peer: &Peer,
    settlement: &Settlement,
    positions: &Positions,
) -> InterbankSettlement {
    let status =
        if is_closed(peer, settlement, positions) { "closed" } else { settlement.status() };
    let (banks, payer) = ([app.number, peer.member.bank], settlement.payer());
    let [due_to_minor, due_from_minor] = settlement.debts;
    InterbankSettlement {
        id: settlement.id(banks),
        bank: peer.member.bank.0,
        name: peer.name.clone(),
        window: settlement.window,
        created_at: settlement.at,
        currency: settlement.currency.code(),
        due_to_minor,
        due_from_minor,
        direction: payer.map_or("none", |it| ["pay", "receive"][it]).to_owned(),
        payer: payer.map(|it| banks[it].0),
        payee: payer.map(|it| banks[1 - it].0),
        amount_minor: settlement.amount(),
        sent_minor: settlement.sent(),
        received_minor: settlement.received(),
        status: status.to_owned(),
        needs_action: !peer.is_removed()
            && settlement.remaining() > 0
            && (payer, status) != (Some(OWN), "sent"),
    }
}
