//! Reads any payment or refund by its ID, online or offline, as one type.

use super::pay;
use crate::policy::via;
use crate::view::cleared::Cleared;
use crate::view::names::{self, Party, Reader};
use crate::view::offline::standing_name;
use crate::view::{self, Source, Transfer, View, offline};
use hundi_api::customer::{Payment, PaymentReviewState};
use hundi_api::payment::{self as model, Leg, Method, PaymentStatus, StatusReason};
use hundi_gateway_service::command::{Call, Caller, Command, read};
use hundi_gateway_service::current_customer::Customer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::{Service, parse};
use hundi_gateway_storage::db::{external, orders, remittances};
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::bookings::StepLine;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::mandates::Via;
use hundi_journal::account::CustomerId;
use hundi_journal::account_refund::is_signed;
use hundi_journal::debt::{Cause, Decision, return_id};
use hundi_journal::hold::EscrowId;
use hundi_journal::input::is_part;
use hundi_journal::state::EntryStatus;
use hundi_ledger::id::{AuthorId, Hash};
use hundi_ledger::record::checkpoint::Outcome;
use serde::Serialize;
use utoipa::ToSchema;

pub fn commands<By: Caller>() -> Vec<Command<By>> {
    vec![read("/v1/payments/{id}", "Get a payment", show).scopes(&[Read])]
}

pub fn admin_commands() -> Vec<Command> {
    vec![read("/v1/operations/{id}", "Get an online payment", show).scopes(&[Read])]
}

/// A payment or refund, with the whole payment that it is a part of.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = OnlinePayment)]
pub struct PaymentDetail {
    #[serde(flatten)]
    #[schema(inline)]
    pub line: Payment,
    /// The status of this entry or transfer. That of the whole payment is `payment_status`.
    pub status: PaymentStatus,
    #[serde(flatten)]
    #[schema(inline)]
    pub whole: model::Payment,
    /// For a payment in parts, the sum of `returned_minor` over all of them.
    #[serde(skip_serializing_if = "Option::is_none")]
    total_returned_minor: Option<u64>,
    /// For a refund, or in the response that creates one, the refund's ID, the same for both parties.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refund_id: Option<String>,
    /// For a refund, the ID of the refunded payment.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) refund_of: Option<String>,
    /// For money from one of the bank's own accounts: whether it is a converted payment, or a
    /// collection on a rail that takes refunds.
    #[serde(skip_serializing_if = "Option::is_none")]
    is_refundable: Option<bool>,
    /// For an offline payment, its settlement state, such as `settled` or `rejected_late`. The other
    /// party in `from` or `to` is then a device, or the name of the payer's bank if that is another.
    #[serde(skip_serializing_if = "Option::is_none")]
    standing: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) via: Option<Via>,
    /// The ID of the order that it pays or refunds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub order: Option<String>,
    /// While an order's payment is authorized: the time at which it returns unless captured.
    #[serde(skip_serializing_if = "Option::is_none")]
    capture_before: Option<u64>,
    /// The step, if this line reverses or reinstates an external payment, or collects its debt.
    #[serde(skip_serializing_if = "Option::is_none")]
    step: Option<StepLine>,
    /// Whether this is cash that was taken out or paid in at a village agent, or a refund of that.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    is_cash: bool,
    /// When the payment reached the bank, in Unix seconds.
    created_at: u64,
}

fn render(line: Payment, view: View) -> PaymentDetail {
    let View { payment, status, refund_of, refund_id, capture_before, step, is_cash, .. } = view;
    PaymentDetail {
        status,
        whole: payment,
        total_returned_minor: None,
        refund_id,
        refund_of,
        is_refundable: None,
        standing: None,
        via: None,
        order: None,
        capture_before,
        step,
        is_cash,
        created_at: line.at,
        line,
    }
}

/// Builds the detailed response for an ordinary payment that was just made, without reading
/// storage. A retry may find that its review has ended.
pub(crate) fn of_new(line: Payment) -> PaymentDetail {
    let state = line.review.as_ref().map_or(PaymentReviewState::Released, |it| it.state);
    let leg = Leg::new(
        line.id.clone(),
        line.amount_minor,
        view::hold_reason(state, StatusReason::Review),
    );
    let view =
        View::new(&line.id, model::Payment::new(line.id.clone(), Method::Account, vec![leg]));
    render(line, view)
}

async fn show<By: Caller>(Call { app, by, at, .. }: Call<By>) -> Result<PaymentDetail, Problem> {
    find(&app, by.customer(), &at).await
}

/// Reads a payment for one of its parties, or for the bank if `reader` is `None`.
pub async fn find(
    app: &Service,
    reader: Option<&Customer>,
    id: &str,
) -> Result<PaymentDetail, Problem> {
    if let Ok(entry) = parse(id, "payment") {
        return Box::pin(offline(app, reader, entry)).await;
    }
    let id = lookup::local_id(app, parse(id, "payment")?).await?;
    let payment = match reader {
        Some(me) => pay::read_own_payment(app, me, &id.to_string()).await?.0,
        None => lookup::read(app, id).await?,
    };
    online(app, reader, payment).await
}

/// Adds the details to an online payment that `reader` may see.
pub(crate) async fn online(
    app: &Service,
    reader: Option<&Customer>,
    payment: Payment,
) -> Result<PaymentDetail, Problem> {
    let PaymentId(reference) = parse(&payment.id, "payment")?;
    let posted = lookup::find_posted(app, reference).await?;
    let mut paid = match posted.and_then(|(it, _)| Transfer::of(it)) {
        Some(transfer) => of_transfer(app, payment, transfer).await?,
        None => of_new(payment),
    };
    paid.via = via::find(app, vec![Some(reference)]).await?.pop().flatten();
    if let Some(review) = &mut paid.line.review
        && reader.is_some_and(|me| !pay::owns_account(me, &paid.line.from))
    {
        // Hide the fraud review's reasons from the payee and from a delegate: they describe the
        // account owner's other payments.
        review.reasons.clear();
    }
    Ok(paid)
}

async fn of_transfer(
    app: &Service,
    line: Payment,
    transfer: Transfer,
) -> Result<PaymentDetail, Problem> {
    let Transfer { reference, from, to, .. } = transfer;
    let mut paid = render(line, view::load(app, Source::Transfer(transfer)).await?);
    if is_house(&from) {
        let state = app.with_db(move |db| external::of_posting(db, &reference)).await?;
        paid.is_refundable = Some(state.is_some_and(|it| {
            let tariff = app.rails.refund_tariff(&it.route().rail, &it.terms.currency, 1);
            it.refundable_credit().is_some() && (it.terms.payee.is_some() || tariff.is_some())
        }));
    }
    // An order knows an online payment by its escrow account, and the refund of an offline one by its
    // reference.
    let escrow = [from, to].into_iter().find(|it| EscrowId::of(it).is_some());
    if let Some(key) = escrow.map(|it| it.0).or(is_part(&reference).then_some(reference)) {
        let attempt = app.with_db(move |db| orders::attempt(db, &key)).await?;
        paid.order = attempt.map(|it| it.order.to_string());
    }
    Ok(paid)
}

/// Builds the details of an offline payment. A customer never sees the other party's account.
async fn offline(
    app: &Service,
    reader: Option<&Customer>,
    id: Hash,
) -> Result<PaymentDetail, Problem> {
    let found = app.bank.ask(move |bank| {
        let entry = bank.sales([]).find(&id).filter(|it| offline::is_payment(&it.header.header))?;
        let owner = |it: AuthorId| bank.authors().get(&it.key).filter(|_| it.bank == bank.number());
        let payer = owner(entry.header.header.author)?;
        let payee = entry.opened.and_then(|it| owner(it.payee())).map(|it| it.customer);
        Some((entry, payer.currency, payer.customer, payee))
    });
    let Some((entry, currency, payer, payee)) = found.await? else {
        return cleared(app, reader, id).await;
    };
    let [from, to] = [Some(payer), payee].map(|it| it.filter(|it| may_read(reader, it)));
    let own = to.or(from).ok_or_else(lookup::no_payment)?;
    let (header, device) = (&entry.header.header, entry.opened.map(|it| it.payee()));
    // Only a later part of the payment may have arrived.
    let (id, event) = (entry.claim.id, entry.durable);
    let received_at = app.with_journal(move |journal| Ok(journal.event(event)?.map(|it| it.at)));
    let line = Payment {
        id: id.to_string(),
        at: received_at.await?.unwrap_or(header.time.into()),
        from: from.map_or_else(|| header.author.to_string(), |it| it.to_string()),
        to: to.map(|it| it.to_string()).or(device.map(|it| it.to_string())).unwrap_or_default(),
        to_name: name(app, device.map(|it| (own, it))).await?,
        currency: currency.code(),
        amount_minor: entry.sum().minor(),
        returned_minor: returned_minor(app, id).await?,
        memo: None,
        refund: None,
        is_shared: false,
        review: None,
    };
    let (standing, source) = (standing_name(&entry.standing), Source::Entry(entry.into()));
    let via = via::find(app, vec![source.reference()]).await?.pop().flatten();
    let order = app.with_db(move |db| orders::attempt(db, &id.0)).await?;
    let mut paid = with_total_returned(app, render(line, view::load(app, source).await?)).await?;
    (paid.standing, paid.via) = (Some(standing), via);
    paid.order = order.map(|it| it.order.to_string());
    Ok(paid)
}

/// Builds the details of an offline payment from another bank's customer.
async fn cleared(
    app: &Service,
    reader: Option<&Customer>,
    id: Hash,
) -> Result<PaymentDetail, Problem> {
    let (past, network) = (app.bank.ask(|bank| bank.past().clone()).await?, app.network);
    let found = app.with_journal(move |journal| {
        let found = Cleared::find(&past, &network, &id);
        journal.sound().map(|()| found)
    });
    let (cleared, taken) = found.await?.ok_or_else(lookup::no_payment)?;
    let payee = AuthorId { bank: app.number, key: cleared.payment.payee };
    let own = app.bank.ask(move |bank| Some(bank.authors().get(&payee.key)?.customer)).await?;
    // Only staff can read a payment to a device that is not enrolled.
    if !own.map_or(reader.is_none(), |it| may_read(reader, &it)) {
        return Err(lookup::no_payment());
    }
    let line = Payment {
        id: id.to_string(),
        at: taken.at,
        from: names::of_bank(&app.genesis, cleared.debtor),
        to: own.map_or_else(|| payee.to_string(), |it| it.to_string()),
        to_name: name(app, own.map(|it| (it, payee))).await?,
        currency: cleared.currency.code(),
        amount_minor: cleared.payment.amount.minor(),
        returned_minor: returned_minor(app, id).await?,
        memo: None,
        refund: None,
        is_shared: false,
        review: None,
    };
    let view = view::load(app, Source::Cleared(cleared)).await?;
    let standing = view::cleared::standing(&view);
    let mut paid = with_total_returned(app, render(line, view)).await?;
    paid.standing = Some(standing);
    Ok(paid)
}

fn may_read(reader: Option<&Customer>, account: &CustomerId) -> bool {
    reader.is_none_or(|me| me.all_accounts().contains(account))
}

/// Returns the name of a device's owner, if the holder of the given account may see it.
async fn name(app: &Service, named: Option<(CustomerId, AuthorId)>) -> Result<String, Problem> {
    let Some((own, device)) = named else { return Ok(String::new()) };
    let mut found =
        names::resolve(app, (own, Reader::Customer), vec![Party::Device(device)]).await?;
    Ok(found.pop().and_then(|it| it.name).unwrap_or_default())
}

async fn with_total_returned(
    app: &Service,
    mut paid: PaymentDetail,
) -> Result<PaymentDetail, Problem> {
    let parts = parts(&paid.whole);
    if parts.len() > 1 {
        let mut total = 0;
        for part in parts {
            total += returned_minor(app, part).await?;
        }
        paid.total_returned_minor = Some(total);
    }
    Ok(paid)
}

/// Lists the entries of an offline payment that has several legs.
pub(super) fn parts(whole: &hundi_api::payment::Payment) -> Vec<Hash> {
    let mut parts = Vec::from_iter(whole.legs.iter().filter_map(|it| it.id.parse::<Hash>().ok()));
    parts.dedup();
    parts
}

pub(super) async fn returned_minor(app: &Service, entry: Hash) -> Result<u64, Problem> {
    Ok(refunds_of(app, entry).await?.iter().map(|(_, minor)| minor).sum())
}

/// Lists the IDs and amounts of an entry's refunds that have not failed, oldest first: those signed at
/// this bank, those cleared by another, and those from the account.
pub(super) async fn refunds_of(app: &Service, id: Hash) -> Result<Vec<(String, u64)>, Problem> {
    let read = app.bank.ask(move |bank| {
        let is_denied = bank.refusal_decision(&id) == Some(Decision::Deny);
        (bank.past().clone(), is_denied || bank.debt(Cause::RefusedSale(id)).is_some())
    });
    let ((past, is_unreturned), network) = (read.await?, app.network);
    let signed = app.with_journal(move |journal| {
        let mut all = Vec::new();
        if let Some(entry) = past.entry(&network, &id) {
            let is_exceeded = entry.refunds.total() > entry.sum();
            for (refund, sum) in entry.refunds.standing().filter(|it| is_signed(&it.0)) {
                // The shop has the excess back.
                let signed = is_exceeded.then(|| past.entry(&network, &refund)).flatten();
                let excess = signed.map_or(0, |it| it.refunds.total().minor());
                all.push((refund.to_string(), sum.minor().saturating_sub(excess)));
            }
            for it in past.account_refunds(&network, &id) {
                all.push((PaymentId(it.request.reference).to_string(), it.share(&id).minor()));
            }
        } else if let Some((cleared, taken)) = Cleared::find(&past, &network, &id) {
            let returned = return_id(&id);
            let refused = past.cleared_refusal(&network, &returned).filter(|_| !is_unreturned);
            all.extend(refused.map(|it| (returned.to_string(), it.owed.minor())));
            let mut refunds = cleared.refunds(&past, &network, taken.number);
            refunds.retain(|it| it.standing == EntryStatus::Decided(Outcome::Settled));
            all.extend(refunds.iter().map(|it| (it.claim.id.to_string(), it.sum().minor())));
        }
        journal.sound().map(|()| all)
    });
    let mut all = signed.await?;
    let stored = projection::with_db(app, move |db| {
        let cleared = remittances::refunds_of(db, &id.0)?.into_iter();
        all.extend(cleared.filter_map(|it| Some((Hash(it.entry).to_string(), it.amount_minor()?))));
        let of_order = orders::offline::refunds_of(db, &id.0)?.into_iter();
        all.extend(of_order.map(|it| (PaymentId(it.reference()).to_string(), it.minor)));
        Ok(all)
    });
    stored.await
}
