//! Makes a period's lines follow payments. The books post each part of an offline payment by itself,
//! and all payments of another bank's clearing together.

use hundi_gateway_payments::accounts::manage::devices;
use hundi_gateway_payments::view::Source;
use hundi_gateway_payments::view::cleared::{Cleared, is_itemised};
use hundi_gateway_payments::view::offline::Entries;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_journal::account::CustomerId;
use hundi_journal::movements::{Movement, Period};
use hundi_journal::transaction::Key;

/// Merges the adjacent parts of each offline payment or refund, and splits clearings. Each line is then
/// `about` a whole payment: for a refund, the one that it refunds.
///
/// A line from a clearing keeps its key. Its `entry` is the payee's device, and its place among the
/// account's lines from that clearing.
pub(super) async fn regroup(
    app: &Service,
    own: CustomerId,
    period: &mut Period,
) -> Result<(), Problem> {
    let lines = read_sources(app, own, std::mem::take(&mut period.movements)).await?;
    let sources = Vec::from_iter(lines.iter().filter_map(|(_, source)| source.clone()));
    let (mut entries, network) = (Entries::load(app, &sources).await?, app.network);
    let past = app.bank.ask(|bank| bank.past().clone()).await?;
    let identified = app.with_journal(move |journal| {
        let mut identify = |(mut line, source): (Movement, Option<Source>)| {
            let first_part = |it: &Cleared| it.parts(&past, &network).first().map(|it| it.0);
            let (payment, whole) = match source {
                Some(Source::Entry(entry)) => {
                    (Some(entries.payment_id(&entry)), Some(entries.sales.of(&entry).id()))
                }
                Some(Source::Cleared(cleared)) if line.about.is_some() => {
                    (first_part(&cleared), first_part(&cleared))
                }
                Some(Source::Cleared(cleared)) => {
                    let id;
                    (id, line.is_refund) = cleared.payment_id(&mut entries);
                    (Some(id), first_part(&cleared))
                }
                _ => (line.about, None),
            };
            line.about = payment;
            (line, whole)
        };
        let lines = Vec::from_iter(lines.into_iter().map(&mut identify));
        journal.sound().map(|()| lines)
    });
    let mut lines = identified.await?;
    // Only adjacent lines are merged, so that running balances stay correct.
    lines.dedup_by(|(part, of_part), (line, of_line)| {
        let is_part = of_part.is_some() && of_part == of_line && is_alike(part, line);
        if is_part {
            line.change += part.change;
            line.balance = part.balance;
        }
        is_part
    });
    period.movements = lines.into_iter().map(|(line, _)| line).collect();
    Ok(())
}

/// Whether two lines do the same to their parts of a payment, within a minute. Instalments stay apart.
fn is_alike(one: &Movement, other: &Movement) -> bool {
    let role = |it: &Movement| {
        let is_whole = matches!(
            it.key,
            Key::Settle(_) | Key::Refund(_) | Key::Return(_) | Key::ClearingPaid(..)
        ) && (it.is_set_aside || !it.is_instalment());
        is_whole.then_some((it.is_set_aside, it.is_refund, it.change < 0))
    };
    role(one).is_some() && role(one) == role(other) && one.at.abs_diff(other.at) < 60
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
                let source = movement.about.and_then(|id| match past.entry(&network, &id) {
                    Some(entry) => Some(Source::Entry(entry.into())),
                    None => Cleared::find(&past, &network, &id).map(|(it, _)| Source::Cleared(it)),
                });
                lines.push((movement, source));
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
