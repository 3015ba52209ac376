//! Payments that wait for a review. Such a payment goes to a pot ([`hundi_journal::hold`]) under its own reference. Its terms name a
//! share that nobody pays, so every gateway, of whichever release, returns it on its date; only a reviewer passes it on.

use crate::problem::Problem;
use crate::register::feed::Notice;
use crate::register::holds::{self, Hold, Share};
use crate::register::{counter, details, risk};
use crate::service::books::held;
use crate::service::customer::open_account;
use crate::service::holds::{Found, find, settle};
use crate::service::money::{Transfer, key_used, no_funds, operate};
use crate::service::{Service, parse};
use crate::wire::risk::{Matter, Review, Reviewed, State};
use hundi_api::counter::{Waited, Waiting};
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::hold::{Pot, Standing};
use hundi_journal::input::{Input, part_of};
use hundi_risk::DAY;
use hundi_risk::rules::Met;

/// For how long a payment waits at most: over a long weekend.
pub(in crate::service) const WAIT_MAX: u64 = 3 * DAY;
/// Payments of one account that wait at a time: people look at each.
const WAITING_MAX: usize = 10;
/// Seconds after which a payment that is not in its pot will not come.
const PAID_IN_WITHIN: u64 = 600;

/// Prepares the pot of a payment that was not made yet, and its review.
pub(super) async fn open(
    app: &Service,
    paid: &Transfer,
    wait: u64,
    rules: Vec<Met>,
) -> Result<Pot, Problem> {
    let Transfer { reference, from, to, currency, amount, .. } = *paid;
    let money = app.bank.ask(move |bank| held(bank, Account::Customer(from), currency));
    if paid.recalled.is_empty() && money.await? < amount.minor() {
        return Err(no_funds());
    }
    let (id, made) = (CustomerId(reference).to_string(), app.clock.now());
    let hold = Hold {
        reference,
        attempt: 0,
        by: from.0,
        to: to.0,
        to_device: None,
        currency: currency.code(),
        made,
        until: made + wait,
        shares: vec![Share { named: from.to_string(), account: from.0, minor: amount.minor() }],
        refused_by: None,
        is_payment: true,
        sheet: None,
    };
    let payment = Reviewed {
        id: id.clone(),
        currency: currency.code(),
        amount_minor: amount.minor(),
        to: Some(to.to_string()),
        to_name: None,
    };
    let review = Review {
        payment: Some(payment),
        rules,
        until: Some(hold.until),
        ..Review::open(id, Matter::Held, from, made)
    };
    let pot = hold.pot();
    let kept = app.registered(move |register| {
        let open = risk::OPEN.about(register, &from.0)?;
        if open.iter().filter(|it| it.until > Some(made) && it.id != review.id).count() >= WAITING_MAX {
            let detail = format!("{WAITING_MAX} payments of yours wait for the bank already. Nothing was paid: ask your bank");
            return Ok(Err(Problem::conflict(detail).because("many-wait")));
        }
        if holds::latest(register, &reference)?.is_some_and(|it| !it.is_payment) {
            return Ok(Err(key_used("names a shared sum")));
        }
        counter::note_part(register, &reference, 0)?;
        holds::open_for_review(register, &hold, &review).map(Ok)
    });
    kept.await??;
    app.bank.handle(vec![Input::OpenCustomer { customer: pot.account() }]).await?;
    Ok(pot)
}

/// The pot at one end of a transfer, if it is that of a held payment.
pub(in crate::service) async fn at(
    app: &Service,
    ends: [CustomerId; 2],
) -> Result<Option<(Hold, Waited)>, Problem> {
    let Some(pot) = ends.iter().find_map(Pot::of) else { return Ok(None) };
    let found = settle(app, pot).await?;
    let state = waited(&found);
    Ok(found.hold.filter(|it| it.is_payment).map(|it| (it, state)))
}

/// What has become of the payment in such a pot.
pub(in crate::service) fn waited(found: &Found) -> Waited {
    let refused = found.hold.as_ref().and_then(|it| Some(it.refused_by? == it.pot().account().0));
    let has_returned =
        found.hold.as_ref().is_some_and(|it| found.held.has(part_of(&it.reference, 0)));
    match (found.standing, refused) {
        (Standing::Passed, _) => Waited::Released,
        // A release may still be on its way, and whoever is told that it is over pays anew.
        (Standing::Over, _) if !has_returned => Waited::Held,
        (Standing::Open | Standing::Complete, _) => Waited::Held,
        (Standing::Over, Some(true)) => Waited::Declined,
        (Standing::Over, Some(false)) => Waited::Withdrawn,
        (Standing::Over, None) => Waited::Expired,
    }
}

/// What its payer is told of such a payment.
pub(in crate::service) async fn told(
    app: &Service,
    hold: &Hold,
    state: Waited,
) -> Result<Waiting, Problem> {
    let id = CustomerId(hold.reference).to_string();
    let review = app.registered(move |register| risk::review(register, &id)).await?;
    let reasons = review.into_iter().flat_map(|it| it.rules).map(|it| it.text).collect();
    Ok(Waiting { state, until: hold.until, reasons })
}

/// Does what is due, and closes the review if the payment waits no more. None if it was never paid in.
pub(super) async fn look(app: &Service, review: Review) -> Result<Option<Review>, Problem> {
    let reference = parse::<CustomerId>(&review.id, "review")?.0;
    let found = settle(app, Pot::new(&reference, 0)).await?;
    if !found.held.has(reference) {
        if app.clock.now() >= review.at + PAID_IN_WITHIN {
            app.registered(move |register| risk::forget_held(register, &review.id)).await?;
        }
        return Ok(None);
    }
    let (state, word) = match waited(&found) {
        _ if review.state != State::Open => return Ok(Some(review)),
        Waited::Held => return Ok(Some(review)),
        Waited::Released => (State::Cleared, "released"),
        Waited::Declined => (State::Confirmed, "declined"),
        Waited::Withdrawn => (State::Lapsed, "withdrawn"),
        Waited::Expired => (State::Lapsed, "expired"),
    };
    let (kind, id, accounts) =
        (format!("payment.{word}"), review.id.clone(), vec![review.account.clone()]);
    let notice =
        Notice { kind, id, accounts, made: app.clock.micros(), after: app.monitor.events() };
    let closed = Review { state, closed: Some(app.clock.now()), ..review };
    let closed = app
        .registered(move |register| risk::keep(register, &closed, Some(&notice)).map(|()| closed))
        .await?;
    app.monitor.happened.notify_one();
    Ok(Some(closed))
}

/// Closes the review of a hold that somebody has ended, if that was a payment.
pub(in crate::service) async fn withdrawn(app: &Service, found: &Found) -> Result<(), Problem> {
    let Some(hold) = found.hold.as_ref().filter(|it| it.is_payment) else { return Ok(()) };
    let id = CustomerId(hold.reference).to_string();
    match app.registered(move |register| risk::review(register, &id)).await? {
        Some(review) => look(app, review).await.map(drop),
        None => Ok(()),
    }
}

/// Passes a payment on, or has it return, if it still waits. The pot holds the sum once, so of two who decide at once only one does.
pub(super) async fn decide(
    app: &Service,
    review: &Review,
    is_released: bool,
) -> Result<(), Problem> {
    let reference = parse::<CustomerId>(&review.id, "review")?.0;
    let pot = Pot::new(&reference, 0);
    let Found { held, hold: Some(hold), standing: Standing::Open } = find(app, pot).await? else {
        return Ok(());
    };
    if !is_released {
        return app
            .registered(move |register| holds::refuse(register, &hold, pot.account().0))
            .await;
    }
    if open_account(app, CustomerId(hold.to)).await?.is_none() {
        return Err(Problem::conflict(
            "the payee's account was closed: refuse the payment, and it returns",
        ));
    }
    let payer = CustomerId(hold.by);
    if app.registered(move |register| details::paused(register, &payer)).await?.is_some() {
        let detail = "the payer's account is paused: resume it first, or refuse the payment";
        return Err(Problem::conflict(detail).because("paused"));
    }
    let Some(operation) = hold.terms().and_then(|terms| held.releasing(&terms, reference)) else {
        return Ok(());
    };
    let memo = app
        .registered(move |register| counter::memo_of(register, &reference, &CustomerId(hold.by)))
        .await?;
    let done = operate(app, Vec::new(), operation, memo, None).await?;
    match done {
        Err(error) if find(app, pot).await?.standing == Standing::Open => Err(error.into()),
        _ => Ok(()),
    }
}
