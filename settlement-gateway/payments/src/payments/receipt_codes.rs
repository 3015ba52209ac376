//! Receipt codes ([`hundi_ledger::bank_receipt`]): proof of an online payment for a payee without a
//! network. They are derived from the journal, signed on demand and never stored.

use super::pay::read_own_payment;
use super::{payment_codes, phone_sales};
use hundi_api::codes::ReceiptCode;
use hundi_gateway_service::Service;
use hundi_gateway_service::command::read;
use hundi_gateway_service::current_customer::{Call, Command};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::{holds, lookup};
use hundi_gateway_service::safety::durability::flush;
use hundi_gateway_service::signing::{epoch, with_keys};
use hundi_gateway_storage::db::holds::counterparty_name;
use hundi_gateway_types::base::display_name::fit_name;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_journal::hold::{Ending, EscrowId};
use hundi_journal::input::{Operation, OperationKind, is_part};
use hundi_journal::past::Topic;
use hundi_ledger::bank_receipt::{self, BankReceipt, DEVICES_MAX, device_tag};
use hundi_ledger::codec::List;
use hundi_ledger::id::PublicKey;
use hundi_ledger::record::certificate::{Certificate, ROLE_SETTLE};
use hundi_ledger::record::{Signed, VERSION, sign};
use std::cmp::Reverse;

pub fn commands() -> Vec<Command> {
    vec![
        read("/v1/payments/{id}/receipt", "Get a receipt code for an offline payee", receipt)
            .scopes(&[Read]),
    ]
}

/// A posted transfer, with the number and time of its journal event.
struct Posting {
    operation: Operation,
    from: CustomerId,
    to: CustomerId,
    event: u64,
    at: u64,
}

async fn receipt(Call { app, by: me, at: id, .. }: Call) -> Result<ReceiptCode, Problem> {
    let (_, PaymentId(reference)) = read_own_payment(&app, &me, &id).await?;
    let credit = final_credit(&app, reference).await?;
    if !lookup::refunds(&app, credit.operation.reference).await?.is_empty() {
        let detail = "this payment was refunded, in full or in part: see your statement";
        return Err(Problem::conflict(detail).with_code(ErrorCode::Returned));
    }
    app.cache.check_receipt_rate(&me.key)?;
    // Wait until the payment is in the disaster-recovery log before signing: the payee hands over
    // goods in exchange for the receipt.
    flush(&app, credit.event).await?;
    sign_receipt(&app, credit).await
}

fn no_receipt() -> Problem {
    Problem::conflict("refunds and vouchers have no receipt code: see your statement")
        .with_code(ErrorCode::NoReceipt)
}

/// Finds the transfer that credited the payee. For a share of a split bill or a payment held for
/// review, that is the payout of the whole escrow.
async fn final_credit(app: &Service, reference: [u8; 16]) -> Result<Posting, Problem> {
    if is_part(&reference) {
        return Err(no_receipt());
    }
    let posting = find_posting(app, reference).await?;
    let Some(escrow) = EscrowId::of(&posting.to).or(EscrowId::of(&posting.from)) else {
        return Ok(posting);
    };
    let hold = holds::find(app, escrow).await?.filter(|it| it.terms.number().is_none());
    let (code, detail) = match hold.ok_or_else(no_receipt)?.end {
        Some((Ending::Captured, _)) => return find_posting(app, escrow.sum()).await,
        Some(_) => (
            ErrorCode::NotReleased,
            "this payment was returned before it reached the payee: pay again",
        ),
        None => (
            ErrorCode::Held,
            "the bank is holding this payment: try again when the payee has been paid",
        ),
    };
    Err(Problem::conflict(detail).with_code(code))
}

async fn find_posting(app: &Service, reference: [u8; 16]) -> Result<Posting, Problem> {
    let (past, network) = (app.bank.ask(|bank| bank.past().clone()).await?, app.network);
    let posting = app.with_journal(move |journal| {
        let events = past.about(&network, &Topic::Operation(reference), u64::MAX, 1);
        let posting = events.into_iter().find_map(|event| {
            let mut operations = event.transactions.iter().filter_map(Operation::of);
            let operation = operations.find(|it| it.reference == reference)?;
            let OperationKind::Transfer { from, to } = operation.kind else { return None };
            Some(Posting { operation, from, to, event: event.number, at: event.at })
        });
        journal.sound().map(|()| posting)
    });
    posting.await?.ok_or_else(no_receipt)
}

async fn sign_receipt(app: &Service, credit: Posting) -> Result<ReceiptCode, Problem> {
    let Posting { operation: Operation { reference, currency, amount, .. }, from, to, at, .. } =
        credit;
    let state = app.bank.ask(move |bank| (active_devices(bank, to), rotated_certificates(bank)));
    let (mut devices, certificates) = state.await?;
    // Name only the device whose code was paid, so that the shop's other devices reject the receipt.
    // Otherwise each of them sees that it is not the only one named, and does not count a sale.
    let printer = app.with_db(move |db| phone_sales::recorded_phone(db, &reference)).await?;
    let till = devices
        .iter()
        .copied()
        .find(|it| printer == Some(*it) || payment_codes::is_sale_of(&reference, it, amount));
    if let Some(till) = till {
        devices = vec![till];
    }
    if devices.is_empty() {
        let detail =
            "this payee has no wallet to scan a receipt: the payment is on their statement";
        return Err(Problem::conflict(detail).with_code(ErrorCode::NoWallet));
    }
    let payer = app.with_db(move |db| counterparty_name(db, &from, &to)).await?.unwrap_or_default();
    let (epoch, network, bank) = (epoch(app).await?, app.network, app.number);
    let tags = devices.iter().take(DEVICES_MAX).map(|it| device_tag(&network, &reference, it));
    let devices = List::new(tags.collect()).map_err(Problem::internal)?;
    with_keys(app, move |keys| {
        let receipt = BankReceipt {
            version: VERSION,
            bank,
            certificate: keys.settle_certificate,
            epoch,
            payment: reference,
            currency,
            amount,
            time: at.try_into().unwrap_or(u32::MAX),
            request: payment_codes::request(&reference),
            devices,
            payer: fit_name(&payer),
        };
        let signed =
            sign(&network, receipt, &*keys.settle).map_err(Problem::internal)?.into_inner();
        let certificate = certificates.iter().find(|it| it.number == keys.settle_certificate);
        Ok(ReceiptCode {
            code: bank_receipt::encode(&signed, certificate),
            amount_minor: amount.minor(),
            currency: currency.code(),
        })
    })
    .await
}

/// Lists an account's devices that are not blocked, newest first.
fn active_devices(bank: &Bank, account: CustomerId) -> Vec<PublicKey> {
    let phones = phone_sales::phones(bank, account).into_iter();
    let mut keys: Vec<_> =
        phones.filter_map(|(key, is_frozen)| (!is_frozen).then_some(key)).collect();
    keys.sort_by_key(|key| Reverse(bank.authors().get_index_of(key)));
    keys
}

/// Lists the certificates of the bank's settlement keys, except the first, which every device has.
fn rotated_certificates(bank: &Bank) -> Vec<Signed<Certificate>> {
    let network = bank.network().id();
    let all = bank
        .certificates()
        .iter()
        .filter_map(|it| Signed::<Certificate>::decode(&network, it).ok());
    all.filter(|it| it.bank == bank.number() && it.roles & ROLE_SETTLE != 0).skip(1).collect()
}
