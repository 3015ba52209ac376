//! A phone's report that another phone of its account is lost.

use super::grants::freeze_lost;
use hundi_gateway_service::Service;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::post;
use hundi_gateway_storage::db::devices;
use hundi_gateway_storage::db::recovery_codes::cooling_off_of;
use hundi_journal::account::CustomerId;
use hundi_ledger::id::{AuthorId, Serial};

/// Freezes the device `lost` at the request of `author`, an authenticated device of `customer`.
pub async fn report(
    app: &Service,
    (author, customer): (AuthorId, CustomerId),
    lost: AuthorId,
) -> Result<(), Problem> {
    // Whoever has stolen a recovery code must not block the owner's other phones.
    if let Some(until) = app.with_db_at(move |db, now| cooling_off_of(db, &author.key, now)).await?
    {
        return Err(post::cooling_off(app, until));
    }
    let lookup = app.bank.ask(move |bank| {
        let own = |it: AuthorId| bank.authors().get(&it.key).filter(|it| it.customer == customer);
        let enrolled = |it| Some(own(it)?.grants.get(&Serial::ENROLMENT)?.grant.epoch);
        (enrolled(lost), enrolled(author), own(lost).is_some_and(|it| it.freeze.is_some()))
    });
    let (before, now, is_frozen) = lookup.await?;
    match (before, now) {
        (Some(before), Some(now)) if lost.key != author.key && before <= now => {}
        // Otherwise a thief could use a stolen phone to block its replacement.
        (Some(_), _) if lost.key != author.key => {
            let detail = "an older phone cannot report a newer one as lost: report it at the bank";
            return Err(Problem::forbidden(detail));
        }
        _ => return Err(Problem::input("you can only report another phone on your account")),
    }
    // A replayed report must not end the owner's sessions again.
    if is_frozen && app.with_db(move |db| devices::stopped(db, &lost.key)).await?.is_some() {
        return Ok(());
    }
    freeze_lost(app, lost.key, None).await
}
