//! The manual review queue: held payments, offline payments that matched a fraud rule, disputes and
//! fraud flags. Opening a dispute and confirming a review are in the commerce crate, which can refund.

use super::{auto_limits, held_payments};
use crate::accounts::manage;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, act, change, find_page, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::keyed;
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::rbac::{self, Principal};
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::safety::recovery_records::{Fact, record, record_if};
use hundi_gateway_service::{Service, parse, validate};
use hundi_gateway_storage::db::risk::{Review, ReviewOutline};
use hundi_gateway_storage::db::{complaints, customer_details, orders, risk};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::base::id::OperationId;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::change_requests::ApprovalReason;
use hundi_gateway_types::dto::effects::{BANK, Effect, EffectKind, PROVIDER};
use hundi_gateway_types::dto::integrations::ApiScope::{Manage, Read};
use hundi_gateway_types::dto::risk::{
    DisputeRefund, FlagRequest, Review as ReviewResponse, ReviewCause, ReviewedPayment, Reviews,
    State,
};
use hundi_gateway_types::dto::staff::Role::{Reviewer, Support};
use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_journal::event::Change;
use hundi_journal::hold::{Actor, EscrowId, Purpose};
use hundi_journal::input::part_of;
use hundi_journal::past::EventHistory;
use hundi_ledger::id::{Hash, NetworkId};
use hundi_service::money::parse_currency;
use hundi_service::pasted;
use serde::Deserialize;
use serde::de::IgnoredAny;
use std::cmp::Reverse;
use utoipa::IntoParams;

pub(super) fn commands() -> Vec<Command> {
    vec![
        find_page("/v1/reviews", "List held payments, disputes and fraud flags", list)
            .scopes(&[Read]),
        read("/v1/reviews/{id}", "Get a review", show).scopes(&[Read]),
        change(Support, "/v1/accounts/{id}/flag", "Flag an account for suspected fraud", open_flag)
            .scopes(&[Manage]),
        act(
            Reviewer,
            "/v1/reviews/{id}/clear",
            "Clear a review, releasing any held payment",
            |call| close(call, State::Cleared),
        )
        .scopes(MANAGE_FUNDS)
        .audited()
        .with_preview(|call, _: IgnoredAny| preview(call, State::Cleared))
        .with_approval_policy(|app, principal, id, _| {
            Box::pin(release_approval_policy(app, principal, id))
        }),
    ]
}

const NOTE_CHARS_MAX: usize = 1_000;

/// Filter for listing reviews. By default, all open reviews are returned.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct ReviewFilter {
    /// Return all reviews of this account's holder, including closed ones.
    account: Option<String>,
}

async fn list(
    Call { app, .. }: Call,
    filter: ReviewFilter,
    page: Page,
) -> Result<Paged<Reviews>, Problem> {
    let account = match &filter.account {
        Some(account) => Some(manage::find(&app, account).await?.0),
        None => None,
    };
    if page.after.is_none() {
        held_payments::restore_reviews(&app, None).await?;
    }
    let (mut open, mut next) = (Vec::<risk::OpenReview>::new(), None);
    if account.is_none() && page.is_default() {
        open = app.with_db(|db| risk::OPEN.all(db)).await?;
    } else if account.is_none() {
        let cut = page.clone().cut_with_stored(
            &app,
            &mut open,
            |it| it.id.clone(),
            |db, after, limit| risk::OPEN.matching_after(db, after.as_bytes(), limit, &|_| true),
        );
        next = cut.await?;
    }
    let found = app.with_db(move |db| {
        let Some(account) = account else {
            return open.iter().filter_map(|it| risk::review(db, &it.id).transpose()).collect();
        };
        let mut all = Vec::new();
        for account in customer_details::accounts(db, &account)? {
            all.extend(
                [
                    risk::score_reviews(db, Some(&account))?,
                    risk::held_payment_reviews(db, &account)?,
                ]
                .concat(),
            );
        }
        Ok(all)
    });
    let mut reviews = render_all(&app, found.await?).await?;
    reviews.retain(|it| account.is_some() || it.state == State::Open);
    reviews.sort_by_key(|it| {
        (
            it.state != State::Open,
            it.until.filter(|_| it.state == State::Open).unwrap_or(u64::MAX),
            Reverse(it.at),
        )
    });
    if account.is_some() {
        next = page.cut(&mut reviews, |it| it.id.clone())?;
    }
    let mut shown = Vec::new();
    for review in reviews {
        shown.push(respond(&app, review).await?);
    }
    Ok(paged(Reviews { reviews: shown }, next))
}

/// Prepares reviews for a response: updates the state of held payments and adds account names.
async fn render_all(app: &Service, stored: Vec<Review>) -> Result<Vec<Review>, Problem> {
    let mut all = Vec::with_capacity(stored.len());
    for review in stored {
        let waits = (review.matter, review.state) == (ReviewCause::Held, State::Open);
        all.extend(if waits {
            held_payments::sync_review(app, review).await?
        } else {
            Some(review)
        });
    }
    app.with_db(move |db| {
        let name = |account: &str| -> Result<Option<String>, StoreError> {
            Ok(account
                .parse()
                .ok()
                .map(|it| db.account(&it))
                .transpose()?
                .flatten()
                .map(|row| row.name))
        };
        for review in &mut all {
            review.name = name(&review.account)?.unwrap_or_default();
            if let Some(ReviewedPayment { to: Some(to), to_name, .. }) = &mut review.payment {
                *to_name = name(to)?;
            }
        }
        Ok(all)
    })
    .await
}

pub async fn load(app: &Service, id: &str) -> Result<Review, Problem> {
    let id = parse(id, "review")?;
    held_payments::restore_reviews(app, Some(id)).await?;

    let stored = match app.with_db(move |db| risk::review(db, &id.to_string())).await? {
        None => held_payments::reconstruct_review(app, id.0).await?,
        stored => stored,
    };

    let found = render_all(app, stored.into_iter().collect()).await?.pop();
    found.ok_or_else(|| {
        Problem::not_found("there is no such review: `risk reviews` lists the open ones")
    })
}

async fn show(Call { app, at: id, .. }: Call) -> Result<ReviewResponse, Problem> {
    respond(&app, load(&app, &id).await?).await
}

/// Adds a dispute's complaint and refund to its review.
async fn respond(app: &Service, review: Review) -> Result<ReviewResponse, Problem> {
    if review.matter != ReviewCause::Dispute {
        return Ok(review.into());
    }
    // A refund beside a cleared dispute is that of another about the same payment.
    let refund = find_refund(app, &review).await?.filter(|_| review.state != State::Cleared);
    let id = review.id.clone();
    let mut shown = ReviewResponse { refund, ..review.into() };
    if let Some(complaint) = app.with_db(move |db| complaints::find(db, &id)).await? {
        let note = shown.note.filter(|it| it != complaints::LOST_TEXT);
        (shown.note, shown.complainant) =
            (note.or(Some(complaint.said.text)), Some(complaint.account));
    }
    Ok(shown)
}

/// Returns the idempotency key of the refund that a review can make, if it is a dispute about a payment.
pub fn refund_key(review: &Review) -> Option<OperationId> {
    let paid = review.payment.as_ref().filter(|_| review.matter == ReviewCause::Dispute)?;
    let (account, payment) = (review.account.as_bytes(), paid.id.as_bytes());
    Some(OperationId(orders::derive_id(&[b"dispute refund", account, payment])))
}

/// Finds a dispute's refund in the journal, which is its only record.
pub async fn find_refund(app: &Service, review: &Review) -> Result<Option<DisputeRefund>, Problem> {
    let Some(key) = refund_key(review) else { return Ok(None) };
    let (past, network) = (app.bank.ask(|bank| bank.past().clone()).await?, app.network);
    app.with_journal(move |journal| {
        let refund = find_refund_in(&past, &network, key);
        journal.sound().map(|()| refund)
    })
    .await
}

fn find_refund_in(
    past: &EventHistory,
    network: &NetworkId,
    key: OperationId,
) -> Option<DisputeRefund> {
    let reference = match past.record(network, key.0).map(|it| it.change) {
        Some(Change::RefundPosted { refund }) => {
            part_of(&refund.funding.unwrap_or(refund.transfer), refund.part)
        }
        _ => orders::offline::Refund::reference_of(key),
    };
    let (posted, _) = lookup::find_posted_in(past, network, reference)?;
    Some(DisputeRefund {
        id: PaymentId(reference).to_string(),
        amount_minor: posted.amount.minor(),
    })
}

async fn open_flag(call: Call, body: FlagRequest) -> Result<ReviewResponse, Problem> {
    open(&call.app, draft(&call, body, ReviewCause::Flag).await?.0).await
}

/// Builds the review that a request asks for, and finds the parties of its payment.
pub async fn draft(
    call: &Call,
    body: FlagRequest,
    matter: ReviewCause,
) -> Result<(Review, Parties), Problem> {
    let (id, app) = (call.reference_or(body.reference)?.to_string(), &call.app);
    let note = Some(validate::line(&body.note, "note", NOTE_CHARS_MAX)?);
    let (account, _) = manage::find(app, &call.at).await?;
    let new = Review { note, ..Review::new(id, matter, account, app.clock.now()) };
    let Some(payment) = body.payment else { return Ok((new, [None; 2])) };
    let (payment, parties) = find_payment(app, &payment).await?;
    if !parties.contains(&Some(account)) {
        return Err(no_such_payment());
    }
    Ok((Review { payment: Some(payment), ..new }, parties))
}

/// Whether `new` repeats an earlier review of its account. Those about one payment count as one.
fn is_repeated(earlier: &Review, new: &Review) -> bool {
    earlier.id == new.id
        || earlier.matter == new.matter
            && earlier.state != State::Cleared
            && earlier.payment.is_some()
            && earlier.payment == new.payment
}

/// Finds the review that `new` would repeat.
pub async fn find_repeated(app: &Service, new: &Review) -> Result<Option<Review>, Problem> {
    let account = parse(&new.account, "account")?;
    let earlier = app.with_db(move |db| risk::score_reviews(db, Some(&account))).await?;
    match earlier.into_iter().find(|it| is_repeated(it, new)) {
        Some(it) if (it.matter, &it.payment) != (new.matter, &new.payment) => {
            Err(keyed::reference_used("another review"))
        }
        found => Ok(found),
    }
}

/// Opens a review that affects an account's score, unless it repeats one.
pub async fn open(app: &Service, new: Review) -> Result<ReviewResponse, Problem> {
    let account = parse(&new.account, "account")?;
    let stored = app.with_db(move |db| {
        match risk::score_reviews(db, Some(&account))?.into_iter().find(|it| is_repeated(it, &new))
        {
            Some(before) => {
                let is_retry = (before.matter, &before.note, &before.payment)
                    == (new.matter, &new.note, &new.payment);
                Ok(Some(before).filter(|it| is_retry || it.id != new.id))
            }
            None if risk::review(db, &new.id)?.is_some() => Ok(None),
            None => risk::save_review(db, &new, None).map(|()| Some(new)),
        }
    });
    let stored = stored.await?.ok_or_else(|| keyed::reference_used("another review"))?;
    journal(app, account, ReviewOutline::new(account, &stored)).await?;
    respond(app, load(app, &stored.id).await?).await
}

/// Flags an account for fraud that the gateway detected itself. Idempotent by `id`.
pub async fn flag(
    app: &Service,
    id: [u8; 16],
    account: CustomerId,
    note: String,
) -> Result<(), Problem> {
    let new = Review {
        note: Some(note),
        ..Review::new(CustomerId(id).to_string(), ReviewCause::Flag, account, app.clock.now())
    };
    let outline = ReviewOutline::new(account, &new);
    let is_new = app.with_db(move |db| match risk::review(db, &new.id)? {
        Some(_) => Ok(false),
        None => risk::save_review(db, &new, None).map(|()| true),
    });
    // Anybody can repeat the cause, which must not grow the journal.
    if is_new.await? {
        journal(app, account, outline).await
    } else {
        refresh_limits(app, account).await
    }
}

async fn journal(app: &Service, account: CustomerId, it: ReviewOutline) -> Result<(), Problem> {
    record(app, Fact::Review(it)).await?;
    refresh_limits(app, account).await
}

/// The accounts of a payment's payer and payee, as far as they are customers of this bank.
pub type Parties = [Option<CustomerId>; 2];

pub fn no_such_payment() -> Problem {
    Problem::not_found("payment not found on this account: check the payment id")
}

/// Looks up a whole online or offline payment by any of its IDs.
pub async fn find_payment(app: &Service, id: &str) -> Result<(ReviewedPayment, Parties), Problem> {
    let (id, currency, amount_minor, parties) = match pasted::parse::<Hash>(id) {
        Ok(id) => {
            let read = app.bank.ask(move |bank| {
                let sale = bank.sale(&id)?;
                let entry = sale.first();
                let payer = bank.authors().get(&entry.header.header.author.key)?;
                let payee = entry.opened.map(|it| it.payee()).filter(|it| it.bank == bank.number());
                let payee = payee.and_then(|it| bank.authors().get(&it.key));
                let parties = [Some(payer.customer), payee.map(|it| it.customer)];
                Some((sale.id().to_string(), payer.currency.code(), sale.total().minor(), parties))
            });
            read.await?.ok_or_else(no_such_payment)?
        }
        Err(_) => {
            let mut id: PaymentId = parse(id, "payment")?;
            // The payee of a payment that was held knows it by its second transfer.
            if let Some(hold) = lookup::find_hold(app, id.0).await?
                && matches!(hold.terms.purpose, Purpose::Payment { .. })
                && hold.terms.pot().sum() == id.0
            {
                id = PaymentId(hold.terms.reference);
            }
            let paid = lookup::read(app, id).await?;
            let is_customer = |it: &CustomerId| !is_house(it) && EscrowId::of(it).is_none();
            let parties = [paid.from, paid.to].map(|it| it.parse().ok().filter(is_customer));
            (paid.id, paid.currency, paid.amount_minor, parties)
        }
    };
    Ok((ReviewedPayment { id, currency, amount_minor, to: None, to_name: None }, parties))
}

/// Requires maker-checker approval to release a held payment that exceeds the limit of the caller's
/// role.
async fn release_approval_policy(
    app: &Service,
    principal: &Principal,
    id: &str,
) -> Result<Option<ApprovalReason>, Problem> {
    let review = load(app, id).await?;
    let Some(paid) = review.payment.filter(|_| review.matter == ReviewCause::Held) else {
        return Ok(None);
    };
    let currency = parse_currency(&paid.currency).map_err(Problem::conflict)?;
    Ok((paid.amount_minor > rbac::approval_threshold_minor(app, principal.role(), currency))
        .then_some(ApprovalReason::Sum))
}

/// Returns what a decision does to a held payment.
pub async fn preview(Call { app, at, .. }: Call, decision: State) -> Result<Vec<Effect>, Problem> {
    let Review { matter, state, account, payment, .. } = load(&app, &at).await?;
    let Some(paid) = payment.filter(|_| (matter, state) == (ReviewCause::Held, State::Open)) else {
        return Ok(Vec::new());
    };
    let (currency, minor) =
        (parse_currency(&paid.currency).map_err(Problem::conflict)?, paid.amount_minor);
    let effect = match decision {
        State::Cleared => {
            EffectKind::Pay.of(account, paid.to.as_deref().unwrap_or(PROVIDER), currency, minor)
        }
        _ => EffectKind::Release.of(BANK, account, currency, minor),
    };
    Ok(vec![Effect { payment_id: Some(paid.id), ..effect }])
}

/// Records a reviewer's decision. A decision on a dispute or flag can be revised, unless it has moved
/// money. One on a held payment is final.
pub async fn close(
    Call { app, at: id, number, .. }: Call,
    state: State,
) -> Result<ReviewResponse, Problem> {
    // Another gateway may have cleared a dispute just before its refund, which then revises that.
    projection::catch_up(&app).await?;
    let review = load(&app, &id).await?;
    if review.matter == ReviewCause::Held {
        held_payments::decide(
            &app,
            &review,
            state == State::Cleared,
            Actor::Staff(number.map(|it| it.0)),
        )
        .await?;
    } else if review.state != state {
        let account = parse(&review.account, "account")?;
        let decided = ReviewOutline::new(account, &review)
            .decided(state == State::Confirmed, app.clock.now());
        if let Some(key) = refund_key(&review).filter(|_| state == State::Cleared) {
            let network = app.network;
            let is_unrefunded =
                move |bank: &Bank| find_refund_in(bank.past(), &network, key).is_none();
            if !record_if(&app, Fact::Review(decided), is_unrefunded).await? {
                let detail = "this dispute has refunded its payment, so it can only be confirmed";
                return Err(Problem::conflict(detail).with_code(ErrorCode::Returned));
            }
            refresh_limits(&app, account).await?;
        } else {
            journal(&app, account, decided).await?;
        }
    }
    let review = load(&app, &id).await?;
    match review.state {
        _ if review.state == state => respond(&app, review).await,
        _ if review.matter != ReviewCause::Held => Err(Problem::conflict(
            "another reviewer has just decided otherwise: read the review again",
        )),
        State::Open => Err(Problem::unavailable("this payment is still held: try again")),
        State::Cleared => Err(Problem::conflict(
            "this payment has already been released: only the payee can refund it",
        )),
        State::Confirmed | State::Lapsed => Err(Problem::conflict(
            "this payment has already been returned: the payer can send a new one",
        )),
    }
}

/// Recomputes the score-based limits of all the customer's accounts, since a dispute or flag counts
/// against them all.
pub(super) async fn refresh_limits(app: &Service, account: CustomerId) -> Result<(), Problem> {
    for account in app.with_db(move |db| customer_details::accounts(db, &account)).await? {
        auto_limits::refresh(app, account).await?;
    }
    Ok(())
}
