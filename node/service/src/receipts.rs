//! Offline verification of bank receipts ([`hundi_ledger::bank_receipt`]). The caller records
//! accepted payments, so that each counts once.

use crate::Refusal;
use data_encoding::HEXLOWER;
use hundi_api::codes::VerifiedReceipt;
use hundi_engine::{Engine, display_name};
use hundi_ledger::bank_receipt::{self, ReceiptError};
use hundi_ledger::id::TransferId;

/// Verifies a bank receipt at Unix time `now` (`POST /v1/receipts/verify`).
pub(crate) fn verify(engine: &Engine, text: &str, now: u32) -> Result<VerifiedReceipt, Refusal> {
    let device = engine.own_author().ok_or_else(Refusal::not_joined)?;
    let receipt = bank_receipt::verify(text, engine.replica().trust(), &device).map_err(refusal)?;
    let requested =
        receipt.request.and_then(|it| engine.requested_of(&it, TransferId(receipt.payment)));
    Ok(VerifiedReceipt {
        payment: HEXLOWER.encode(&receipt.payment),
        amount_minor: receipt.amount.minor(),
        currency: receipt.currency.code(),
        time: receipt.time.into(),
        age_s: now.max(engine.replica().bank_time(device.bank)).saturating_sub(receipt.time).into(),
        name: Some(display_name::unpack(&receipt.payer)).filter(|name| !name.is_empty()),
        request: receipt.request.map(|request| request.to_string()),
        // Requests are unsigned, so a payer can lower the amount in one before paying it.
        pays_request: requested.is_some_and(|amount| amount <= receipt.amount),
        is_shared: receipt.devices.len() > 1,
    })
}

fn refusal(error: ReceiptError) -> Refusal {
    match error {
        ReceiptError::Unreadable => Refusal::input(error).because(Some("receipt-unreadable")),
        ReceiptError::OtherPayee => Refusal::conflict(error).because(Some("receipt-other-payee")),
        _ => Refusal::conflict(error).because(Some("receipt-forged")),
    }
}
