//! Makes a period's lines follow payments. The books post each part of an offline payment by itself,
//! and all payments of another bank's clearing together.

use hundi_gateway_payments::accounts::manage::devices;
use hundi_gateway_payments::view::cleared::{Cleared, is_itemised};
use hundi_gateway_payments::view::offline::Entries;
use hundi_gateway_payments::view::{self, Source};
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_journal::account::CustomerId;
use hundi_journal::movements::{Movement, Period};
use hundi_journal::transaction::Key;
use hundi_ledger::id::Hash;

/// Merges the adjacent parts of each offline payment, and splits clearings. Returns the ID of the
/// offline payment that each resulting line pays or refunds.
///
/// A line from a clearing keeps its key. Its `entry` is the payee's device, and its place among the
/// account's lines from that clearing.
pub(super) async fn regroup(
    app: &Service,
    own: CustomerId,
    period: &mut Period,
) -> Result<Vec<Option<Hash>>, Problem> {
    let lines = read_sources(app, own, std::mem::take(&mut period.movements)).await?;
    let sources = Vec::from_iter(lines.iter().filter_map(|(_, source)| source.clone()));
    let mut entries = Entries::load(app, &sources).await?;
    let identified = app.with_journal(move |journal| {
        let mut identify = |(mut movement, source): (Movement, Option<Source>)| {
            let id = match source {
                Some(Source::Entry(entry)) => Some(entries.payment_id(&entry)),
                Some(Source::Cleared(cleared)) => {
                    let id;
                    (id, movement.is_refund) = cleared.payment_id(&mut entries);
                    Some(id)
                }
                _ => None,
            };
            (movement, id)
        };
        let lines = Vec::from_iter(lines.into_iter().map(&mut identify));
        journal.sound().map(|()| lines)
    });
    let mut lines = identified.await?;
    // Only adjacent lines are merged, so that running balances stay correct.
    lines.dedup_by(|(part, of_part), (line, of_line)| {
        let is_whole = |it: &Movement| it.entry.is_some() && !it.is_refund;
        let is_sale = |it: &Movement| matches!(it.key, Key::Settle(_) | Key::ClearingPaid(..));
        let is_part = of_part.is_some()
            && of_part == of_line
            && [&*part, &*line].iter().all(|it| is_whole(it) && is_sale(it));
        if is_part {
            line.change += part.change;
            line.balance = part.balance;
        }
        is_part
    });
    let ids;
    (period.movements, ids) = lines.into_iter().unzip();
    Ok(ids)
}

async fn read_sources(
    app: &Service,
    own: CustomerId,
    movements: Vec<Movement>,
) -> Result<Vec<(Movement, Option<Source>)>, Problem> {
    let (past, devices) =
        app.bank.ask(move |bank| (bank.past().clone(), devices(bank, &own))).await?;
    let (network, bank) = (app.network, app.number);
    app.with_journal(move |journal| {
        let mut lines = Vec::with_capacity(movements.len());
        for movement in movements {
            let mut cleared = match movement.key {
                Key::ClearingPaid(debtor, number)
                    if is_itemised(&past, &network, debtor, number) =>
                {
                    Cleared::of_clearing(&past, &network, [debtor, bank], number)
                }
                _ => Vec::new(),
            };
            cleared.retain(|it| devices.iter().any(|own| own.key == it.payment.payee));
            // Bring the parts of each payment together.
            cleared.sort_by_cached_key(|it| it.parts(&past, &network).first().copied());
            let minor = |it: &Cleared| i128::from(it.payment.amount.minor());
            if cleared.iter().map(minor).sum::<i128>() != movement.change {
                let entry = view::entry_id(&movement.key).and_then(|id| past.entry(&network, &id));
                lines.push((movement, entry.map(|it| Source::Entry(it.into()))));
                continue;
            }
            let mut balance = movement.balance - movement.change;
            for (place, it) in (0..).zip(cleared) {
                balance += minor(&it);
                let entry = Some((it.payment.payee, place));
                let line = Movement { entry, change: minor(&it), balance, ..movement.clone() };
                lines.push((line, Some(Source::Cleared(it))));
            }
        }
        journal.sound().map(|()| lines)
    })
    .await
}
