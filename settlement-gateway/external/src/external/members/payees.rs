//! Finds a payee at the member banks that a payer has chosen.

use super::incoming::Payee;
use crate::external::outages::Availability;
use crate::external::rails;
use crate::interbank::Interbank;
use crate::interbank::Peer;
use crate::interbank::link::{self, Credit, Request};
use futures::future::join_all;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::{Service, validate};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::interbank::Refusal;
use hundi_gateway_types::dto::rails::PayoutBank;
use hundi_ledger::money::Currency;
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;

/// Whether payers see two members as one bank.
fn is_same_bank(one: &Peer, other: &Peer) -> bool {
    one.member.is_shard == other.member.is_shard && (one.member.is_shard || one.name == other.name)
}

/// Lists the member banks that take payments in a currency.
pub(in crate::external) fn banks(app: &Service, currency: Currency) -> Vec<PayoutBank> {
    let mut all: Vec<&Peer> = Vec::new();
    for peer in
        app.domain::<Interbank>().peers.iter().filter(|it| it.member.currencies.contains(&currency))
    {
        if !all.iter().any(|it| is_same_bank(it, peer)) {
            all.push(peer);
        }
    }
    let bank = |it: &Peer| PayoutBank {
        code: it.rail(),
        name: it.title(&app.state.bank_name).to_owned(),
        is_member: true,
    };
    all.into_iter().map(bank).collect()
}

/// Returns the members behind a code from [`banks`], or this bank's shards if there is none.
pub(in crate::external) fn chosen(app: &Service, code: Option<&str>) -> Vec<Arc<Peer>> {
    let all = &app.domain::<Interbank>().peers;
    let named =
        all.iter().find(|it| code.map_or(it.member.is_shard, |code| it.rail() == code.trim()));
    all.iter().filter(|it| named.is_some_and(|named| is_same_bank(it, named))).cloned().collect()
}

/// Asks all of `peers` for a payee, who must be at exactly one.
pub(in crate::external) async fn find(
    app: &Service,
    peers: Vec<Arc<Peer>>,
    credit: &Credit,
) -> Result<(Arc<Peer>, Payee), Problem> {
    let availability = Availability::load(app).await?;
    let mut calls = Vec::new();
    for peer in &peers {
        calls.push(ask(app, peer, &availability, credit));
    }
    let (mut found, mut problems) = (Vec::new(), Vec::new());
    for (answer, peer) in join_all(calls).await.into_iter().zip(&peers) {
        match answer {
            Ok(payee) => found.push((Arc::clone(peer), payee)),
            Err(problem) => problems.push(problem),
        }
    }
    if found.len() > 1 {
        let detail = "several accounts have this number: ask the payee for a payment code";
        return Err(Problem::conflict(detail).with_code(ErrorCode::AmbiguousAccount));
    }
    // The payee is unknown only if every shard says so.
    let problem = problems.into_iter().min_by_key(Problem::is_not_found);
    found.pop().ok_or_else(|| problem.unwrap_or_else(rails::unavailable))
}

async fn ask(
    app: &Service,
    peer: &Arc<Peer>,
    availability: &Availability,
    credit: &Credit,
) -> Result<Payee, Problem> {
    if availability.is_off(&peer.rail()) {
        return Err(suspended());
    }
    if peer.has_conflict() || !availability.allows(app, &peer.rail(), false, &credit.currency) {
        return Err(rails::unavailable());
    }
    let _permit = rails::permit(app, &peer.rail()).await.map_err(|_| rails::unavailable())?;
    let answer =
        link::call::<Result<Payee, Refusal>>(app, peer, Request::Payee(credit.clone())).await;
    let unavailable = |error: String| {
        tracing::warn!(rail = peer.rail(), error, "a member does not take a payment");
        rails::unavailable()
    };
    let (code, detail) = match answer.map_err(|it| unavailable(it.to_dto().detail))? {
        Ok(payee) => {
            let name = validate::name(&payee.name).map_err(|it| unavailable(it.to_dto().detail))?;
            return Ok(Payee { name, ..payee });
        }
        Err(Refusal::NoPayee) => {
            let detail = format!(
                "{} has no account with this number: check it",
                peer.title(&app.state.bank_name)
            );
            return Err(Problem::not_found(detail).with_code(ErrorCode::NoBankAccount));
        }
        Err(Refusal::OtherCurrency) => (
            ErrorCode::OtherCurrency,
            "the payee's account is in another currency: pay from an account in it",
        ),
        Err(Refusal::CodeInvalid) => {
            (ErrorCode::RequestOver, "this code has expired or was cancelled: ask for a new one")
        }
        Err(Refusal::CodePaid) => {
            (ErrorCode::CodePaid, "this code was already paid: ask for a new one")
        }
        Err(Refusal::Suspended) => return Err(suspended()),
        Err(Refusal::CapReached) => {
            tracing::warn!(
                rail = peer.rail(),
                "a payment would exceed this bank's cap at a member"
            );
            let detail = "the payee's bank cannot take this much from your bank until they settle. \
                Nothing was paid: pay less, or try again later";
            return Err(unavailable_because("cap_reached", detail));
        }
        Err(why @ Refusal::Cancelled) => return Err(unavailable(why.to_string())),
    };
    Err(Problem::conflict(detail).with_code(code))
}

fn suspended() -> Problem {
    let detail = "payments between your bank and the payee's are suspended. Nothing was paid: pay \
        another way, such as cash";
    unavailable_because("suspended", detail)
}

/// Keeps the status and code of an outage, which clients already handle.
fn unavailable_because(reason: &str, detail: &str) -> Problem {
    Problem::unavailable(detail)
        .with_code(ErrorCode::RailUnavailable)
        .with_retry_after(Duration::from_secs(30))
        .with_params(json!({ "reason": reason }))
}
