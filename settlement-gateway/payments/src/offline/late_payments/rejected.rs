//! Payments that were rejected as late before journal format 8. They have no index.

use super::Found;
use super::owed::render_rejected;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_journal::event::{Change, DEBTS_FORMAT};
use hundi_ledger::record::checkpoint::Outcome;

/// The most events that one request searches.
const SCANNED_MAX: u64 = 500_000;

pub(super) async fn find(
    app: &Service,
    account: Option<CustomerId>,
    (after, size): (u64, usize),
) -> Result<Found, Problem> {
    if after >= app.bank.ask(Bank::events).await? {
        return Ok(Found::default());
    }
    let scan = app.with_journal(move |journal| {
        let (mut found, mut next) = (Vec::new(), None);
        journal.read(after + 1, &mut |event| {
            match event.change {
                Change::FormatRaised { version: DEBTS_FORMAT.. } => return false,
                Change::Decided { entry, outcome: Outcome::RejectedLate, .. } => {
                    found.push((entry, event.at));
                }
                _ => {}
            }
            let is_full = found.len() == size || event.number >= after + SCANNED_MAX;
            next = is_full.then_some(event.number);
            !is_full
        })?;
        Ok((found, next))
    });
    let (found, next) = scan.await?;
    let rows = app.bank.ask(move |bank| {
        Vec::from_iter(found.iter().filter_map(|(id, at)| render_rejected(bank, id, *at)))
    });
    let mut rows = rows.await?;
    if let Some(account) = account.map(|it| it.to_string()) {
        rows.retain(|it| it.account == account || it.payee_account.as_ref() == Some(&account));
    }
    Ok((rows, next))
}
