//! The manual review queue: held payments, offline payments that matched a fraud rule, disputes and
//! fraud flags.

use super::{auto_limits, held_payments};
use crate::accounts::manage;
use hundi_gateway_service::access::MANAGE_FUNDS;
use hundi_gateway_service::command::{Call, Command, act, change, find_page, read};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::keyed;
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::posting::lookup;
use hundi_gateway_service::rbac::{self, Principal};
use hundi_gateway_service::safety::recovery_records::{Fact, record};
use hundi_gateway_service::{Service, parse, validate};
use hundi_gateway_storage::db::risk::{Review, ReviewOutline};
use hundi_gateway_storage::db::{customer_details, risk};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::dto::change_requests::ApprovalReason;
use hundi_gateway_types::dto::effects::{BANK, Effect, EffectKind, PROVIDER};
use hundi_gateway_types::dto::integrations::ApiScope::{Manage, Read};
use hundi_gateway_types::dto::risk::{
    FlagRequest, Review as ReviewResponse, ReviewCause, ReviewedPayment, Reviews, State,
};
use hundi_gateway_types::dto::staff::Role::{Reviewer, Support};
use hundi_journal::account::CustomerId;
use hundi_journal::hold::Actor;
use hundi_ledger::id::Hash;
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
        change(Support, "/v1/accounts/{id}/dispute", "Record a dispute", |call, body| {
            open_review(call, body, ReviewCause::Dispute)
        })
        .scopes(&[Manage]),
        change(
            Support,
            "/v1/accounts/{id}/flag",
            "Flag an account for suspected fraud",
            |call, body| open_review(call, body, ReviewCause::Flag),
        )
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
        act(
            Reviewer,
            "/v1/reviews/{id}/confirm",
            "Confirm a review, returning any held payment",
            |call| close(call, State::Confirmed),
        )
        .scopes(MANAGE_FUNDS)
        .audited()
        .with_preview(|call, _: IgnoredAny| preview(call, State::Confirmed)),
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
    Ok(paged(Reviews { reviews: reviews.into_iter().map(Into::into).collect() }, next))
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

async fn load_review(app: &Service, id: &str) -> Result<Review, Problem> {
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
    load_review(&app, &id).await.map(Into::into)
}

async fn open_review(
    call: Call,
    body: FlagRequest,
    matter: ReviewCause,
) -> Result<ReviewResponse, Problem> {
    let (id, Call { app, at: account, .. }) =
        (call.reference_or(body.reference)?.to_string(), call);
    let note = Some(validate::line(&body.note, "note", NOTE_CHARS_MAX)?);
    let (account, _) = manage::find(&app, &account).await?;
    let payment = match &body.payment {
        Some(id) => Some(find_payment(&app, account, id).await?),
        None => None,
    };
    let new = Review { payment, note, ..Review::new(id, matter, account, app.clock.now()) };
    let stored = app.with_db(move |db| {
        // Repeated complaints about the same payment count as one dispute.
        let is_same = |it: &Review| {
            it.id == new.id
                || it.matter == matter
                    && it.state != State::Cleared
                    && it.payment.is_some()
                    && it.payment == new.payment
        };
        match risk::score_reviews(db, Some(&account))?.into_iter().find(is_same) {
            Some(before) => {
                let is_retry = (before.matter, &before.note, &before.payment)
                    == (matter, &new.note, &new.payment);
                Ok(Some(before).filter(|it| is_retry || it.id != new.id))
            }
            None if risk::review(db, &new.id)?.is_some() => Ok(None),
            None => risk::save_review(db, &new, None).map(|()| Some(new)),
        }
    });
    let stored = stored.await?.ok_or_else(|| keyed::reference_used("another review"))?;
    journal(&app, account, ReviewOutline::new(account, &stored)).await?;
    load_review(&app, &stored.id).await.map(Into::into)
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

/// Looks up an online or offline payment that the account sent or received.
async fn find_payment(
    app: &Service,
    account: CustomerId,
    id: &str,
) -> Result<ReviewedPayment, Problem> {
    let found = match pasted::parse::<Hash>(id) {
        Ok(id) => {
            let read = app.bank.ask(move |bank| {
                let sale = bank.sale(&id)?;
                let entry = sale.first();
                let payer = bank.authors().get(&entry.header.header.author.key)?;
                let payee = entry.opened.and_then(|it| bank.authors().get(&it.payee().key));
                let is_own =
                    payer.customer == account || payee.is_some_and(|it| it.customer == account);
                is_own.then(|| (sale.id().to_string(), payer.currency.code(), sale.total().minor()))
            });
            read.await?
        }
        Err(_) => {
            let paid = lookup::read(app, parse(id, "payment")?).await?;
            [paid.from, paid.to].contains(&account.to_string()).then_some((
                paid.id,
                paid.currency,
                paid.amount_minor,
            ))
        }
    };
    let (id, currency, amount_minor) = found.ok_or_else(|| {
        Problem::not_found("payment not found on this account: check the payment id")
    })?;
    Ok(ReviewedPayment { id, currency, amount_minor, to: None, to_name: None })
}

/// Requires maker-checker approval to release a held payment that exceeds the limit of the caller's
/// role.
async fn release_approval_policy(
    app: &Service,
    principal: &Principal,
    id: &str,
) -> Result<Option<ApprovalReason>, Problem> {
    let review = load_review(app, id).await?;
    let Some(paid) = review.payment.filter(|_| review.matter == ReviewCause::Held) else {
        return Ok(None);
    };
    let currency = parse_currency(&paid.currency).map_err(Problem::conflict)?;
    Ok((paid.amount_minor > rbac::approval_threshold_minor(app, principal.role(), currency))
        .then_some(ApprovalReason::Sum))
}

async fn preview(Call { app, at, .. }: Call, decision: State) -> Result<Vec<Effect>, Problem> {
    let Review { matter, state, account, payment, .. } = load_review(&app, &at).await?;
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

/// Records a reviewer's decision. A decision on a dispute or flag can be revised; one on a held
/// payment is final, because it moves money.
pub async fn close(
    Call { app, at: id, number, .. }: Call,
    state: State,
) -> Result<ReviewResponse, Problem> {
    let review = load_review(&app, &id).await?;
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
        let outline = ReviewOutline::new(account, &review);
        journal(&app, account, outline.decided(state == State::Confirmed, app.clock.now())).await?;
    }
    let review = load_review(&app, &id).await?;
    match review.state {
        _ if review.state == state => Ok(review.into()),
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
