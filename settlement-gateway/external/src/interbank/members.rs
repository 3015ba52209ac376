//! Shows staff the members, with their links, caps and positions.

use super::job::{self, Trigger};
use super::windows::schedule;
use super::{Peer, Status, exchange, lock, logs, membership};
use crate::dto::interbank::{Member, Members, Position};
use crate::interbank::Interbank;
use hundi_gateway_payments::accounts::trial_balance::saturating_i64;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, act, read_page};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, parse};
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::Support;
use hundi_ledger::id::BankNumber;
use hundi_service::money::parse_currency;

pub(super) fn commands() -> Vec<Command> {
    vec![
        read_page(
            "/v1/members",
            "List member banks with their positions and caps",
            list,
            |list| &mut list.members,
            |it| it.bank.to_string(),
        )
        .scopes(&[Read]),
        act(Support, "/v1/members/{bank}/exchange", "Exchange clearings with a member now", run)
            .scopes(MANAGE_FUNDS)
            .without_change_request(),
    ]
}

async fn list(Call { app, .. }: Call) -> Result<Members, Problem> {
    let mut members = Vec::new();
    for peer in membership::known(&app).await? {
        members.push(describe(&app, peer).await?);
    }
    Ok(Members { members })
}

async fn run(Call { app, at, .. }: Call) -> Result<Member, Problem> {
    let peer = app.domain::<Interbank>().peer(BankNumber(parse(&at, "bank number")?))?;
    job::round(&app, peer, Trigger::Staff).await;
    describe(&app, peer).await
}

pub(super) async fn describe(app: &Service, peer: &Peer) -> Result<Member, Problem> {
    let Status { link, error, latest } = lock(&peer.status).clone();
    let (member, mut own) = (&peer.member, exchange::positions(app, peer).await?);
    let reported = latest.iter().flat_map(|it| it.dues.keys());
    let written_off = membership::written_off(app, member.bank).await?;
    let configured =
        member.currencies.iter().chain(member.caps.keys()).chain(written_off.keys()).copied();
    for currency in reported.filter_map(|it| parse_currency(it).ok()).chain(configured) {
        own.entry(currency).or_default();
    }
    let mut positions = Vec::new();
    for (currency, own) in own {
        let [due_to_minor, due_from_minor] = [own.due_to, own.due_from].map(saturating_i64);
        let theirs =
            latest.as_ref().map(|it| it.dues.get(&currency.code()).copied().unwrap_or_default());
        positions.push(Position {
            currency: currency.code(),
            cap_minor: peer.cap(app, currency).await?,
            due_to_minor,
            uncleared_minor: saturating_i64(own.uncleared),
            due_from_minor,
            advanced_minor: saturating_i64((own.due_from - own.pending).max(0)),
            pending_minor: saturating_i64(own.pending),
            written_off_minor: written_off.get(&currency).copied().map_or(0, saturating_i64),
            member_due_to_minor: theirs.map(|[debt, _]| debt),
            member_due_from_minor: theirs.map(|[_, claim]| claim),
            is_agreed: theirs.map(|it| it == [due_from_minor, due_to_minor]),
        });
    }
    let is_in_debt = peer.is_removed() && positions.iter().any(|it| it.due_from_minor > 0);
    let error = error.or(is_in_debt.then(|| {
        "it is no longer a member, and still owes money: collect it, or write it off".to_owned()
    }));
    let [given, ..] = logs::numbers(app, peer).await?;
    let times = schedule(&app.state.config.zone, &member.windows, app.clock.now());
    Ok(Member {
        bank: member.bank.0,
        name: peer.name.clone(),
        rail: peer.rail(),
        is_shard: member.is_shard,
        status: if peer.is_suspended(app).await? { "suspended" } else { "active" }.to_owned(),
        link: link.to_string(),
        error,
        last_exchange_at: latest.as_ref().map(|it| it.at),
        windows: member.windows.iter().map(|it| it.strftime("%H:%M").to_string()).collect(),
        next_window_at: times.map(|[_, next]| next),
        unacknowledged: latest.map_or(0, |it| given.saturating_sub(it.numbers[0])),
        positions,
    })
}
