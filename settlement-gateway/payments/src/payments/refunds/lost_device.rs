//! Refunds of offline sales whose device is lost.
//!
//! Only a sale's own device can sign its refund, so these are transfers to the payer's account. Each
//! is committed with the sale's next numbered record, which the journal accepts once. Concurrent
//! refunds therefore cannot exceed the sale, on any number of gateways.

use super::{NOTES, Notes, read};
use crate::payments::pay::decode_entries;
use crate::payments::{detail, phone_sales};
use crate::policy::enforce;
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_service::Service;
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::keyed;
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::posting::transfer::{insufficient_funds, posting_error};
use hundi_gateway_service::posting::{lookup, versioned};
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::safety::recovery_records::Fact;
use hundi_gateway_storage::db::orders::offline::{REFUNDS, Refund, RefundKind};
use hundi_gateway_storage::db::sale_refunds::SaleRefund;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::id::OperationId;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::refunds::{self as dto, NewRefund};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::{Bank, HandleError};
use hundi_journal::input::{Input, PARTS_MAX};
use hundi_journal::operation::OperateError;
use hundi_journal::state::{EntryContent, EntryState, EntryStatus};
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::money::{Amount, Currency};
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::freeze::FreezeReason;

/// A sale between two customers of this bank, whose payee's device is reported lost.
struct Sale {
    id: Hash,
    shop: CustomerId,
    payer: CustomerId,
    currency: Currency,
    parts: Vec<EntryState>,
}

impl Sale {
    fn find(bank: &Bank, entry: &Hash) -> Option<Self> {
        let sale = bank.sale(entry)?;
        let EntryContent::Payment { payee, .. } = sale.first().opened? else { return None };
        let known = |it: AuthorId| bank.authors().get(&it.key).filter(|_| it.bank == bank.number());
        let (device, payer) = (known(payee)?, known(sale.first().header.header.author)?);
        let is_lost = device.freeze.is_some_and(|it| it.reason == FreezeReason::Lost)
            && phone_sales::phones(bank, device.customer).contains_key(&payee.key);
        (is_lost && device.currency == payer.currency).then(|| Self {
            id: sale.id(),
            shop: device.customer,
            payer: payer.customer,
            currency: payer.currency,
            parts: sale.parts().to_vec(),
        })
    }

    /// What the shop has been paid and may keep, in minor units.
    fn paid_minor(&self) -> u64 {
        let is_kept = |it: &&EntryState| {
            it.standing == EntryStatus::Decided(Outcome::Settled) && !it.refused && !it.return_due
        };
        self.parts.iter().filter(is_kept).map(|it| it.sum().minor()).sum()
    }
}

/// Refunds the sale that `entry` is a part of, at most once per idempotency `key`.
pub(super) async fn create(
    app: &Service,
    me: &Customer,
    key: OperationId,
    entry: Hash,
    body: NewRefund,
) -> Result<dto::Refund, Problem> {
    detail::find(app, Some(me), &entry.to_string()).await?;
    let (notes, recalled) = (Notes::new(&body, None)?, decode_entries(&body.entries)?);
    let kind = body.amount_minor.map_or(RefundKind::Remainder, |_| RefundKind::Amount);
    versioned::update(|| async {
        let sale = app.bank.ask(move |bank| Sale::find(bank, &entry)).await?;
        let sale = sale.filter(|it| me.all_accounts().contains(&it.shop)).ok_or_else(|| {
            let detail = "this payment was made offline: refund it on the device that received it, or through its order. If that device is lost and the payer is at another bank, make a new payment";
            Problem::conflict(detail).with_code(ErrorCode::OfflinePayment)
        })?;
        // Read first: a refund that the sums below miss has then taken this record.
        let record = next_record(app, sale.id).await?;
        // Checked before the key, so that a retry never counts its own refund and then misses it.
        let minor = check_amount(app, &sale, body.amount_minor).await;
        let draft = Refund { key, entry: entry.0, payer: sale.payer.0, minor: 0, kind };
        let reference = draft.reference();
        let stored = projection::with_db(app, move |db| REFUNDS.get(db, &reference)).await?;
        if stored.is_some_and(|it| it.entry != entry.0) {
            return Err(keyed::used("a refund of another payment"));
        }
        if let Some(made) = stored {
            let asked = (made.kind == RefundKind::Amount).then_some(made.minor);
            let fields = [("amount_minor", asked == body.amount_minor)];
            keyed::compare("refund", PaymentId(reference), &fields)?;
            if lookup::find_posted(app, reference).await?.is_some() {
                notes.store(app, (key, reference), sale.shop.0).await?;
                let id = PaymentId(reference).to_string();
                return read::find(app, Some(me), &id).await.map(Some);
            }
        }
        let minor = minor?;
        let record = record.ok_or_else(|| {
            let detail = format!("this payment already has the maximum of {PARTS_MAX} refunds");
            Problem::conflict(detail).with_code(ErrorCode::Returned)
        })?;
        notes.store(app, (key, reference), sale.shop.0).await?;
        let posted = post(app, me, &sale, (record, Refund { minor, ..draft }), recalled.clone());
        let Err(problem) = posted.await else { return Ok(None) };
        if !problem.is_server_error() && lookup::find_posted(app, reference).await?.is_none() {
            app.with_db(move |db| NOTES.forget(db, &key.0)).await?;
        }
        Err(problem)
    })
    .await
}

/// Returns the ID of the sale's first unused record.
async fn next_record(app: &Service, sale: Hash) -> Result<Option<[u8; 16]>, Problem> {
    let (past, network) = (app.bank.ask(|bank| bank.past().clone()).await?, app.network);
    app.with_journal(move |journal| {
        let mut ids = (0..PARTS_MAX).map(|index| SaleRefund::record_id(&sale.0, index));
        let unused = ids.find(|id| past.record(&network, *id).is_none());
        journal.sound().map(|()| unused)
    })
    .await
}

/// Returns the amount to refund, which is all that is left unless one is `requested`.
async fn check_amount(app: &Service, sale: &Sale, requested: Option<u64>) -> Result<u64, Problem> {
    let mut left = sale.paid_minor();
    if left == 0 {
        let detail = "the bank has not paid you this sale, so there is nothing to refund";
        return Err(Problem::conflict(detail).with_code(ErrorCode::Returned));
    }
    for part in &sale.parts {
        left = left.saturating_sub(detail::returned_minor(app, part.claim.id).await?);
    }
    let detail = match requested {
        Some(0) => {
            let zero = Problem::input("the refund must be greater than zero");
            return Err(zero.with_code(ErrorCode::Amount));
        }
        _ if left == 0 => "this payment is already fully refunded".to_owned(),
        Some(minor) if minor > left => {
            let left = hundi_service::money::show(left, sale.currency);
            format!("only {left} of this payment is left to refund")
        }
        _ => return Ok(requested.unwrap_or(left)),
    };
    Err(Problem::conflict(detail).with_code(ErrorCode::Returned))
}

/// Posts a refund, unless another has taken its record.
async fn post(
    app: &Service,
    me: &Customer,
    sale: &Sale,
    (record, refund): ([u8; 16], Refund),
    recalled: Vec<Vec<u8>>,
) -> Result<(), Problem> {
    me.account(Some(&sale.shop.to_string()))?;
    enforce::check_refund(app, me, refund.key.0, (sale.payer, refund.minor)).await?;
    let (sum, ends) = ((sale.currency, Amount::new(refund.minor)?), [sale.shop, sale.payer]);
    let fact = Fact::SaleRefund(SaleRefund { sale: sale.id.0, refund });
    let instruction = Instruction {
        recalled,
        unused_record: Some(record),
        records: vec![Input::Note(fact.encode(record, app.clock.micros()))],
        ..Instruction::offline_refund(me, refund.reference(), sum, ends)
    };
    match versioned::is_committed(instruction.post(app).await?) {
        Ok(_) => Ok(()),
        Err(AskBankError::Refused(HandleError::Operate(OperateError::Funds(account)))) => {
            Err(insufficient_funds().short_of(account))
        }
        Err(error) => Err(posting_error(error, sale.currency)),
    }
}
