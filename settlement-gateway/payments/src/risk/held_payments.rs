//! Payments held for fraud review.
//!
//! The amount waits in escrow, in a hold identified by the payment's ID. A reviewer releases it to
//! the payee or declines it; otherwise it expires and returns to the payer.

use crate::accounts::trial_balance::available_balance;
use hundi_api::customer::PaymentReviewState;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::holds::{self, find};
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::posting::order_log::{self, is_order};
use hundi_gateway_service::posting::review_holds::{is_cleared, is_review, review_state};
use hundi_gateway_service::posting::transfer::{Target, Transfer, insufficient_funds};
use hundi_gateway_service::{Service, parse};
use hundi_gateway_storage::db::feed::Notice;
use hundi_gateway_storage::db::holds::convert;
use hundi_gateway_storage::db::risk::Review;
use hundi_gateway_storage::db::{payments, risk};
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::payment_id::PaymentId;
use hundi_gateway_types::dto::risk::{ReviewCause, ReviewedPayment, State};
use hundi_journal::account::Account;
use hundi_journal::hold::{Actor, EscrowId, Hold, HoldTerms};
use hundi_risk::DAY;
use hundi_risk::rules::RuleMatch;
use std::ops::Bound;

/// Maximum time that a payment is held, in seconds. Covers a long weekend.
pub(crate) const HOLD_SECONDS_MAX: u64 = 3 * DAY;
/// Maximum number of held payments per account, since each needs manual review.
const HELD_PER_ACCOUNT_MAX: usize = 10;
/// Seconds after which a fraud review with no held funds is deleted. The review is stored first, so
/// it is orphaned if placing the hold fails.
const ORPHAN_TIMEOUT_SECONDS: u64 = 600;

/// Stores the review of a payment that is about to be held, and returns the terms of its hold.
pub(super) async fn open(
    app: &Service,
    paid: &Transfer,
    wait: u64,
    rules: Vec<RuleMatch>,
) -> Result<Box<HoldTerms>, Problem> {
    let Transfer { id, from, currency, amount, .. } = *paid;
    let read = app.bank.ask(move |bank| {
        let waiting = bank.holds_of(from).filter(|it| is_review(it) && it.terms.owner == from);
        let waiting: Vec<HoldTerms> = waiting.map(|it| it.terms.clone()).collect();
        (available_balance(bank, Account::Customer(from), currency), waiting)
    });
    let (balance, waiting) = read.await?;
    if paid.recalled.is_empty() && balance < amount.minor() {
        return Err(insufficient_funds().short_of(Account::Customer(from)));
    }
    if app.state.is_throttled && uncleared(app, waiting).await?.len() >= HELD_PER_ACCOUNT_MAX {
        let detail = format!(
            "{HELD_PER_ACCOUNT_MAX} of your payments are already under review. Nothing was paid: contact your bank"
        );
        return Err(Problem::conflict(detail).with_code(ErrorCode::ManyWait));
    }
    let now = holds::start_time(app).await?;
    let purpose =
        if let Target::Order(_) = paid.target { convert::ORDER_REVIEW } else { convert::REVIEW };
    let terms = HoldTerms {
        payee: paid.payee(),
        deadline: Some(now + wait),
        ..HoldTerms::new(id.0, purpose, from, (amount, currency), now)
    };
    let review = review_of(&terms, rules);
    app.with_db(move |db| risk::save_review(db, &review, None)).await?;
    Ok(terms.into())
}

/// Filters out escrow holds that have passed fraud review and only await the merchant's capture.
async fn uncleared(app: &Service, holds: Vec<HoldTerms>) -> Result<Vec<HoldTerms>, Problem> {
    app.with_db(move |db| {
        let keep = |terms| is_cleared(db, &terms).map(|it| (!it).then_some(terms)).transpose();
        holds.into_iter().filter_map(keep).collect()
    })
    .await
}

fn review_of(terms: &HoldTerms, rules: Vec<RuleMatch>) -> Review {
    let id = PaymentId(terms.reference).to_string();
    let payment = ReviewedPayment {
        id: id.clone(),
        currency: terms.currency.code(),
        amount_minor: terms.total().unwrap_or_default().minor(),
        to: terms.payee.map(|it| it.to_string()),
        to_name: None,
    };
    Review {
        payment: Some(payment),
        rules,
        until: terms.deadline,
        ..Review::new(id, ReviewCause::Held, terms.owner, terms.opened_at)
    }
}

/// Recreates missing or outdated reviews from the journal's open holds, in case the database has
/// lost them. `only` restricts this to one payment.
pub(super) async fn restore_reviews(app: &Service, only: Option<PaymentId>) -> Result<(), Problem> {
    let open = app
        .bank
        .ask(move |bank| {
            let bound =
                only.map_or(Bound::Unbounded, |id| Bound::Included(EscrowId::new(&id.0, 0)));
            bank.open_holds()
                .range((bound, bound))
                .map(|(_, hold)| hold)
                .filter(|it| is_review(it))
                .map(|it| it.terms.clone())
                .collect::<Vec<_>>()
        })
        .await?;
    let open = uncleared(app, open).await?;
    app.with_db(move |db| {
        for new in open.iter().map(|terms| review_of(terms, Vec::new())) {
            match risk::review(db, &new.id)? {
                Some(stored) if stored.state == State::Open && stored.payment == new.payment => {}
                stored => risk::save_review(
                    db,
                    &Review { rules: stored.map(|it| it.rules).unwrap_or_default(), ..new },
                    None,
                )?,
            }
        }
        Ok(())
    })
    .await
}

/// Rebuilds a fraud review that the database has lost, from the journal's record of a payment that
/// is no longer held. The result is open; [`sync_review`] then closes it.
pub(super) async fn reconstruct_review(
    app: &Service,
    id: [u8; 16],
) -> Result<Option<Review>, Problem> {
    let hold = find(app, EscrowId::new(&id, 0))
        .await?
        .filter(|it| is_review(it) && it.terms.reference == id);
    Ok(hold.map(|it| review_of(&it.terms, Vec::new())))
}

/// Closes a fraud review if its payment is no longer held, and returns the current review. Returns
/// `None` if the journal has no hold for the payment.
pub(super) async fn sync_review(app: &Service, review: Review) -> Result<Option<Review>, Problem> {
    let Some(found) = hold_of(app, &review).await? else {
        if app.clock.now() >= review.at + ORPHAN_TIMEOUT_SECONDS {
            app.with_db(move |db| risk::delete_held_review(db, &review.id)).await?;
        }
        return Ok(None);
    };
    let is_cleared =
        is_order(&found) && uncleared(app, vec![found.terms.clone()]).await?.is_empty();
    let (state, word) = match review_state(&found) {
        _ if review.state != State::Open => return Ok(Some(review)),
        _ if is_cleared => (State::Cleared, "released"),
        PaymentReviewState::Held => return Ok(Some(review)),
        PaymentReviewState::Released => (State::Cleared, "released"),
        PaymentReviewState::Declined => (State::Confirmed, "declined"),
        PaymentReviewState::Withdrawn => (State::Lapsed, "withdrawn"),
        PaymentReviewState::Expired => (State::Lapsed, "expired"),
    };
    let (kind, id, accounts) =
        (format!("payment.{word}"), review.id.clone(), vec![review.account.clone()]);
    let notice =
        Notice { kind, id, accounts, made: app.clock.micros(), after: app.monitor.events() };
    // Send no notification for an order's payment: the order publishes its own event.
    let notice = (!is_order(&found)).then_some(notice);
    let closed = Review { state, closed: Some(app.clock.now()), ..review };
    let closed = app
        .with_db(move |db| risk::save_review(db, &closed, notice.as_ref()).map(|()| closed))
        .await?;
    app.monitor.new_events.notify_one();
    Ok(Some(closed))
}

/// Closes the fraud review of a payment whose hold has just ended. Ignores holds placed for other
/// purposes.
pub(crate) async fn on_hold_ended(app: &Service, hold: &Hold) -> Result<(), Problem> {
    if !is_review(hold) {
        return Ok(());
    }
    let id = PaymentId(hold.terms.reference).to_string();
    match app.with_db(move |db| risk::review(db, &id)).await? {
        Some(review) => sync_review(app, review).await.map(drop),
        None => Ok(()),
    }
}

async fn hold_of(app: &Service, review: &Review) -> Result<Option<Hold>, Problem> {
    let PaymentId(reference) = parse(&review.id, "review")?;
    Ok(find(app, EscrowId::new(&reference, 0)).await?.filter(is_review))
}

/// Releases or declines a payment if it is still held. If two decisions race, the first to reach
/// the journal wins.
pub(super) async fn decide(
    app: &Service,
    review: &Review,
    is_released: bool,
    actor: Actor,
) -> Result<(), Problem> {
    let Some(hold) = hold_of(app, review).await?.filter(|it| it.end.is_none()) else {
        return Ok(());
    };
    if is_order(&hold) {
        return order_log::end_review(app, &hold, is_released, actor).await;
    }
    if !is_released {
        return holds::cancel(app, hold, actor).await.map(drop);
    }
    let HoldTerms { reference, owner, .. } = hold.terms;
    let memo = app.with_db(move |db| payments::memo_of(db, &reference, &owner)).await?;
    match Instruction::capture(&hold.terms, actor, memo).post(app).await? {
        Err(error) if hold_of(app, review).await?.is_some_and(|it| it.end.is_none()) => {
            Err(error.into())
        }
        _ => Ok(()),
    }
}
