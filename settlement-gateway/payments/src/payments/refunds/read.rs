//! Reads and lists refunds. Amounts come from the journal; reasons and metadata from the database.

use super::{NOTES, Notes};
use crate::payments::list::{self, PaymentFilter};
use crate::payments::{detail, pay};
use hundi_gateway_service::command::{self, Caller, NoParams};
use hundi_gateway_service::current_customer::{Call, Customer};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::Page;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::{Service, parse};
use hundi_gateway_storage::db::orders::offline;
use hundi_gateway_storage::db::payments;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::refunds::{Metadata, Refund, Refunds};
use hundi_journal::account_refund::AccountRefund;
use hundi_journal::event::Change;
use hundi_journal::input::{Operation, PARTS_MAX, is_part, part_of};
use hundi_journal::past::Topic;
use hundi_ledger::id::Hash;
use serde::Deserialize;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use utoipa::IntoParams;

const PAGE_MAX: usize = 100;

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub(super) struct RefundQuery {
    /// The account that made or received the refunds. Defaults to the primary one.
    account: Option<String>,
    /// The `next` value of the previous page.
    after: Option<String>,
    /// The page size, up to 100, which is the default.
    limit: Option<usize>,
}

pub(super) async fn list(call: Call, query: RefundQuery) -> Result<Refunds, Problem> {
    let (account, row) = call.by.account(query.account.as_deref())?;
    let limit = query.limit.unwrap_or(PAGE_MAX);
    if !(1..=PAGE_MAX).contains(&limit) {
        return Err(Problem::input(format!("`limit` must be from 1 to {PAGE_MAX}")));
    }
    let before = query.after.map(|it| it.parse()).transpose().map_err(|_| {
        Problem::input("unknown cursor: use the `next` of the previous page")
            .with_code(ErrorCode::Cursor)
    })?;
    let filter = PaymentFilter::refunds(before, limit);
    let page = list::list_for_owner(&call.app, (*account, row.currency), filter).await?;
    let ids = page.payments.iter().map(list::line_id).collect();
    let refunds = find_all(&call.app, &call.by, ids).await?;
    Ok(Refunds { refunds, next: page.next.map(|it| it.to_string()) })
}

pub(super) async fn list_for_payment(
    Call { app, by, at, .. }: Call,
    _: NoParams,
    page: Page,
) -> Result<Refunds, Problem> {
    let found = detail::find(&app, Some(&by), &at).await?;
    let id = found.line.id;
    let mut refunds = match id.parse::<Hash>() {
        Ok(own) => {
            // The sale's own ID lists the refunds of all its parts.
            let is_sale = id == found.whole.payment_id;
            let others = detail::parts(&found.whole).into_iter().filter(|it| is_sale && *it != own);
            let mut ids = Vec::new();
            for part in [own].into_iter().chain(others) {
                ids.extend(detail::refunds_of(&app, part).await?.into_iter().map(|it| it.0));
            }
            // A refund from the account can count against several parts.
            let mut seen = BTreeSet::new();
            ids.retain(|it| seen.insert(it.clone()));
            ids.reverse();
            let mut refunds = find_all(&app, &by, ids).await?;
            refunds.sort_by_key(|it| Reverse(it.created_at));
            refunds
        }
        Err(_) => of_payment(&app, &by, parse(&id, "payment")?).await?,
    };
    let next = page.cut(&mut refunds, |it| it.id.clone())?;
    Ok(Refunds { refunds, next })
}

/// Lists the refunds of an online payment, newest first.
pub async fn of_payment(
    app: &Service,
    me: &Customer,
    PaymentId(payment): PaymentId,
) -> Result<Vec<Refund>, Problem> {
    let parts = lookup::refunds(app, payment).await?.into_iter().rev();
    let ids = parts.map(|(part, _)| PaymentId(part_of(&payment, part)).to_string()).collect();
    let mut refunds = find_all(app, me, ids).await?;
    refunds.sort_by_key(|it| Reverse(it.created_at));
    Ok(refunds)
}

async fn find_all(app: &Service, me: &Customer, ids: Vec<String>) -> Result<Vec<Refund>, Problem> {
    let mut refunds = Vec::new();
    for id in ids {
        refunds.push(find(app, Some(me), &id).await?);
    }
    Ok(refunds)
}

pub(super) async fn show<By: Caller>(call: command::Call<By>) -> Result<Refund, Problem> {
    find(&call.app, call.by.customer(), &call.at).await
}

pub async fn find(app: &Service, reader: Option<&Customer>, id: &str) -> Result<Refund, Problem> {
    let missing = || Problem::not_found("there is no such refund").with_code(ErrorCode::NoRefund);
    let found = detail::find(app, reader, id).await;
    let found = found.map_err(|error| if error.is_not_found() { missing() } else { error })?;
    let (notes, is_release) = match found.line.id.parse() {
        Ok(PaymentId(reference)) if is_part(&reference) => {
            (notes(app, reference).await?, is_release(app, reference).await?)
        }
        _ if found.refund_of.is_some() => (Notes::default(), false),
        _ => return Err(missing()),
    };
    let is_maker = reader.is_some_and(|me| pay::owns_account(me, &found.line.from));
    Ok(Refund {
        refund_id: found.refund_id.unwrap_or_else(|| found.line.id.clone()),
        payment_id: Some(found.whole.payment_id).filter(|it| *it != found.line.id),
        id: found.line.id,
        status: found.status,
        is_release,
        refund_of: found.refund_of,
        order: found.order.or(notes.order),
        amount_minor: found.line.amount_minor,
        currency: found.line.currency,
        reason: notes.reason,
        metadata: if is_maker { notes.metadata } else { Metadata::new() },
        created_at: found.line.at,
    })
}

/// Whether a transfer returns a held payment from escrow, with no matching refund by the payee.
async fn is_release(app: &Service, reference: [u8; 16]) -> Result<bool, Problem> {
    let Some(hold) = lookup::find_hold(app, reference).await? else { return Ok(false) };
    let (funding, credit) = (hold.terms.reference, hold.terms.pot().sum());
    let Some(part) = (0..PARTS_MAX).find(|part| part_of(&funding, *part) == reference) else {
        return Ok(false);
    };
    Ok(lookup::find_posted(app, part_of(&credit, part)).await?.is_none())
}

/// Loads a refund's reason and metadata. Looks them up through the refund's journal event, so that
/// either transfer of a refund through escrow finds them.
async fn notes(app: &Service, reference: [u8; 16]) -> Result<Notes, Problem> {
    let (past, network) = (app.bank.ask(|bank| bank.past().clone()).await?, app.network);
    let change = app.with_journal(move |journal| {
        let event = past.about(&network, &Topic::Operation(reference), u64::MAX, 1).pop();
        let first = event.as_ref().and_then(|it| Operation::of(it.transactions.first()?));
        journal.sound().map(|()| event.map(|it| it.change).zip(first.map(|it| it.reference)))
    });
    let key = match change.await? {
        Some((Change::RefundPosted { refund }, _)) => Some(refund.key),
        Some((Change::Noted { fact }, _)) if let Some(it) = AccountRefund::from_fact(&fact) => {
            Some(it.request.key)
        }
        // The refund of an external payment, whose first transfer is the payee's.
        Some((Change::Noted { .. } | Change::HoldOpened { .. }, first)) => {
            app.with_db(move |db| payments::refund_key(db, &first)).await?
        }
        _ => app.with_db(move |db| offline::REFUNDS.get(db, &reference)).await?.map(|it| it.key.0),
    };
    Ok(app
        .with_db(move |db| key.map_or(Ok(None), |key| NOTES.get(db, &key)))
        .await?
        .unwrap_or_default())
}
