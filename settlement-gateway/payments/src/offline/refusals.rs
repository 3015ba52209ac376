//! Refusals of sales that have been cleared. They travel to the payee's bank beside the clearings,
//! until that bank has paid the sale back (docs/protocol/interbank.md).

use super::remittances::ADVICE_TAG;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_journal::bank::Bank;
use hundi_journal::input::Input;
use hundi_journal::verdict::refusal;
use hundi_ledger::codec;
use hundi_ledger::id::{BankNumber, Hash};
use hundi_ledger::limits::ITEM_BYTES_MAX;
use std::sync::Arc;

/// The first byte of a refusal in a clearing file.
pub(super) const REFUSAL_TAG: u8 = ADVICE_TAG + 1;
/// Refusals per file or message. Each has about 500 bytes.
const REFUSALS_MAX: usize = 200;

/// Lists the refused sales that the bank `from` has yet to pay back, newest first.
pub fn awaited(bank: &Bank, from: BankNumber) -> Vec<Hash> {
    let all =
        bank.awaited_returns().filter(|it| it.opened.is_some_and(|it| it.payee().bank == from));
    let mut all = Vec::from_iter(all);
    all.sort_by_key(|it| std::cmp::Reverse(it.durable));
    all.into_iter().map(|it| it.claim.id).collect()
}

/// Encodes the evidence for the sales that the bank `to` has yet to pay back.
pub async fn encode(app: &Service, to: BankNumber) -> Result<Vec<Vec<u8>>, Problem> {
    let (ids, past) = app.bank.ask(move |bank| (awaited(bank, to), bank.past().clone())).await?;
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let (network, keys) = (app.network, Arc::clone(&app.keys));
    app.with_journal(move |journal| {
        let found = ids.iter().filter_map(|id| refusal(&past, &network, id, &keys));
        let found =
            found.take(REFUSALS_MAX).map(|(_, evidence)| codec::encode(&evidence)).collect();
        journal.sound().map(|()| found)
    })
    .await
}

/// Books another bank's refusals. The journal verifies them, and ignores those that it has.
pub async fn import<'a>(
    app: &Service,
    encoded: impl Iterator<Item = &'a [u8]>,
) -> Result<(), Problem> {
    let decoded =
        encoded.take(REFUSALS_MAX).filter_map(|it| codec::decode(it, ITEM_BYTES_MAX).ok());
    let inputs = Vec::from_iter(decoded.map(Input::TakeRefusal));
    if !inputs.is_empty() {
        app.bank.handle(inputs).await?;
    }
    Ok(())
}
