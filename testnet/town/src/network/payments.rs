//! Payments in a test network: makes them as two people would, and lists them as the phones see
//! them.

use super::conflict;
use super::nodes::Network;
use super::routes::{Via, route};
use super::topology::Kind;
use crate::town::responses::{Request, Row, Signed};
use anyhow::{Context, Result};
use hundi_api::codes::Codes;
use hundi_api::cover::{CoveredHistory, CoveredPayment};
use hundi_ledger::id::Hash;
use hundi_node::client::Client;
use serde::Serialize;
use serde_json::{Value, json};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// States that only the passing of time or a review can change.
const DECIDED: [&str; 5] = ["settled", "refused", "rejected", "contested", "lapsed"];

#[derive(Debug, Serialize)]
pub(super) struct Payment {
    pub(super) id: String,
    pub(super) from: String,
    pub(super) to: String,
    amount_minor: u64,
    /// The whole payment, as the phone that knows most shows it.
    #[serde(flatten)]
    whole: Option<hundi_api::payment::Payment>,
    memo: String,
    time: u64,
    state: String,
    reason: Option<String>,
    /// Whether the payee's bank guarantees it.
    guaranteed: bool,
    /// The nodes through which the payment first reached the payer's bank.
    route: Vec<String>,
    hops: Vec<NamedHop>,
    /// Whether a party that can hear from its bank has yet to, or no party knows the outcome.
    #[serde(skip)]
    pub(super) is_pending: bool,
}

#[derive(Debug, Serialize)]
struct NamedHop {
    from: String,
    to: String,
    via: Via,
}

/// Makes a payment face to face: the payer scans the payee's request, and each scans the other's
/// answer. Linked phones also exchange it by themselves. Returns its id.
pub(super) fn pay(
    network: &Network,
    [from, to]: [usize; 2],
    amount_minor: u64,
    memo: &str,
) -> Result<String> {
    network.check_space()?;
    let (payer, payee) = (network.client(from)?, network.client(to)?);
    let request = json!({ "amount_minor": amount_minor, "memo": memo });
    let request: Request = payee.post("/v1/requests", &request).map_err(conflict)?;
    let paid = payer.post::<Signed>("/v1/payments", &json!({ "uri": request.uri }));
    let name = &network.topology.nodes[from].name;
    let Signed { id, .. } =
        paid.map_err(|error| conflict(format!("{name} cannot pay: {error}")))?;
    scan_codes([payer, payee], &id)?;
    Ok(id)
}

/// Refunds an offline payment that the phone `at` has received, face to face if its payer is running.
/// Returns the refund's id.
pub(super) fn refund(
    network: &Network,
    at: usize,
    id: Hash,
    amount_minor: Option<u64>,
) -> Result<String> {
    let phone = network.client(at)?;
    let paid: Row = phone.get(&format!("/v1/payments/{id}")).map_err(conflict)?;
    let refund = json!({ "payment": paid.id, "amount_minor": amount_minor, "returned_minor": paid.returned_minor });
    let Signed { id, .. } = phone.post("/v1/refunds", &refund).map_err(conflict)?;
    let payer = network.topology.nodes.iter().position(|it| it.author == paid.counterparty);
    if let Some(payer) = payer.and_then(|it| network.client(it).ok()) {
        scan_codes([phone, payer], &id)?;
    }
    Ok(phone.get::<Row>(&format!("/v1/payments/{id}"))?.id)
}

/// Lets the payee scan an entry, and the payer the answer.
fn scan_codes([payer, payee]: [&Client; 2], id: &str) -> Result<()> {
    for (screen, camera) in [(payer, payee), (payee, payer)] {
        // A payee has nothing to show if it ignored the payment.
        let shown = screen.get::<Codes>(&format!("/v1/payments/{id}/codes")).unwrap_or_default();
        for text in shown.codes {
            camera.post::<Value>("/v1/codes", &json!({ "text": text }))?;
        }
    }
    Ok(())
}

/// Lists the payments and refunds in the phones' histories, newest first. A stopped phone counts
/// with its history as last read.
pub(super) fn list(network: &mut Network) -> Result<Vec<Payment>> {
    let mut connected = Vec::new();
    for at in 0..network.topology.nodes.len() {
        let log = network.log_path(at);
        if log.exists() {
            network
                .routes
                .read(at, &log)
                .with_context(|| format!("cannot read {}", log.display()))?;
        }
        let is_phone = network.topology.nodes[at].kind == Kind::Phone;
        let Some(phone) = network.client(at).ok().filter(|_| is_phone) else { continue };
        connected.extend(network.topology.reaches_bank(at).then_some(at));
        let mut rows = phone.get::<CoveredHistory>("/v1/history")?.payments;
        rows.retain(|row| matches!(&*row.payment.kind, "payment" | "refund"));
        network.topology.nodes[at].history = rows;
    }
    // Group the rows by payment, in the order of the histories, because times are whole seconds.
    let (mut sightings, mut positions) = (Vec::<Vec<_>>::new(), BTreeMap::new());
    for (at, node) in network.topology.nodes.iter().enumerate() {
        for row in &node.history {
            let position = *positions.entry(&row.payment.id).or_insert_with(|| {
                sightings.push(Vec::new());
                sightings.len() - 1
            });
            sightings[position].push((at, row));
        }
    }
    let payments = sightings.iter().filter_map(|rows| describe(network, rows, &connected));
    let mut payments = Vec::from_iter(payments);
    payments.sort_by_key(|payment| Reverse(payment.time));
    Ok(payments)
}

/// Combines the rows that the phones hold of one payment.
fn describe(
    network: &Network,
    covered: &[(usize, &CoveredPayment)],
    connected: &[usize],
) -> Option<Payment> {
    let rows = Vec::from_iter(covered.iter().map(|(at, it)| (*at, &it.payment)));
    let nodes = &network.topology.nodes;
    let is_decided = |row: &Row| DECIDED.contains(&&*row.state);
    let (best, row) =
        rows.iter().max_by_key(|(_, row)| (is_decided(row), row.direction == "in"))?;
    let party = |direction: &str| {
        let own = rows.iter().find(|(_, row)| row.direction == direction).map(|(at, _)| *at);
        own.or_else(|| {
            nodes.iter().position(|it| it.author.is_some() && it.author == row.counterparty)
        })
    };
    let name = |at: usize| nodes[at].name.clone();
    let name_or_stranger = |party: Option<usize>| {
        party.map(name).or_else(|| row.name.clone()).or_else(|| row.counterparty.clone())
    };
    let payer = party("out");
    let hops = payer.map(|payer| network.routes.hops(&row.id, payer)).unwrap_or_default();
    let route = payer.map(|payer| route(&hops, nodes[payer].bank)).unwrap_or_default();
    let is_waiting = |(at, it): &(usize, &CoveredPayment)| {
        let is_claimed = it.cover.guaranteed && it.payment.state == "contested"
            || it.cover.claim_status.as_deref() == Some("due");
        (is_claimed || !is_decided(&it.payment)) && connected.contains(at)
    };
    Some(Payment {
        id: row.id.clone(),
        from: name_or_stranger(payer).unwrap_or_default(),
        to: name_or_stranger(party("in")).unwrap_or_default(),
        amount_minor: row.amount_minor,
        whole: covered.iter().find(|(at, _)| at == best).and_then(|(_, it)| it.whole.clone()),
        memo: row.memo.clone(),
        time: row.time,
        state: row.state.clone(),
        reason: row.reason.clone(),
        guaranteed: covered.iter().any(|(_, it)| it.cover.guaranteed),
        route: route.into_iter().map(name).collect(),
        hops: Vec::from_iter(hops.iter().map(|it| NamedHop {
            from: name(it.from),
            to: name(it.to),
            via: it.via,
        })),
        is_pending: !is_decided(row) || covered.iter().any(is_waiting),
    })
}
