//! Bookings on a provider's account that belong to no payment: top-ups, settlements, other charges,
//! unidentified money and opening balances. Staff enter them, or they are imported from the provider.

use super::postings::Transfers;
use crate::external::reconciliation::cases;
use crate::external::worker::REFERENCE_BYTES_MAX;
use crate::external::{accounts, driver, rails};
use crate::interbank::Interbank;
use hundi_gateway_service::command::{Call, Command, change, find_page};
use hundi_gateway_service::current_customer::find_open_account;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::posting::order_log::writable_time;
use hundi_gateway_service::posting::versioned;
use hundi_gateway_service::safety::projection;
use hundi_gateway_service::{Service, account_ref};
use hundi_gateway_storage::db::external::bookings::{
    ACCOUNT_BOOKINGS, BOOKINGS, Booking, RAIL_NAMES,
};
use hundi_gateway_storage::db::external::readings::LATEST_READINGS;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::general_ledger::GeneralLedger::{
    self, Charges, Commission, FeeIncome, Losses, Provider, Unidentified,
};
use hundi_gateway_types::base::house::{House, is_house};
use hundi_gateway_types::base::id::BookingId;
use hundi_gateway_types::base::interbank;
use hundi_gateway_types::dto::bookings::{
    BookingKind, NewRailBooking, RailBooking, RailBookingFilter, RailBookings,
};
use hundi_gateway_types::dto::effects::Effect;
use hundi_gateway_types::dto::integrations::ApiScope::Read;
use hundi_gateway_types::dto::staff::Role::Reviewer;
use hundi_journal::account::CustomerId;
use hundi_journal::books::general;
use hundi_ledger::money::{Amount, Currency};
use hundi_rails::{CallError, Movement, MovementKind};
use hundi_service::money::parse_currency;
use jiff::civil::Date;

pub(super) fn commands() -> Vec<Command> {
    vec![
        find_page("/v1/rail-bookings", "List top-ups, settlements and other bookings", list)
            .scopes(&[Read]),
        change(Reviewer, "/v1/rail-bookings", "Book a movement on a provider's account", create)
            .audited()
            .requires_approval()
            .with_preview(preview),
    ]
}

fn booking_id(rail: &str, reference: &str) -> BookingId {
    let key = format!("{rail} {}", reference.to_ascii_uppercase());
    super::derive_id("hundi 2026 rail booking", key.as_bytes())
}

/// Loads the booking of the movement that a provider lists under `reference`.
pub(crate) async fn find(
    app: &Service,
    rail: &str,
    reference: &str,
) -> Result<Option<Booking>, Problem> {
    let id = booking_id(rail, reference);
    let stored = projection::with_db(app, move |db| BOOKINGS.get(db, &id.0)).await?;
    Ok(versioned::retain_journalled(app, Vec::from_iter(stored), |it| it.id.0).await?.pop())
}

/// Returns the accounts that a type of movement debits and credits. `None` stands for `nostro`.
fn ends(booking: &Booking, currency: Currency) -> Result<[Option<CustomerId>; 2], Problem> {
    let member = interbank::member(&booking.rail, &booking.reference);
    let account = |kind: GeneralLedger| match member.filter(|_| kind == Provider) {
        Some(bank) => Some(general::due_to(bank)),
        None => Some(kind.account(&booking.rail)),
    };
    let transit = Some(House::Transit.account(currency));
    Ok(match booking.kind {
        BookingKind::TopUp | BookingKind::OpeningBalance => [account(Provider), None],
        BookingKind::Settlement => [None, account(Provider)],
        BookingKind::Charge => [Charges, Provider].map(account),
        BookingKind::Commission => [Provider, Commission].map(account),
        BookingKind::Loss => [Losses, Provider].map(account),
        BookingKind::Unidentified if booking.account.is_some() => [account(Provider), transit],
        BookingKind::Unidentified => [Provider, Unidentified].map(account),
        BookingKind::EarlierFees => [transit, account(FeeIncome)],
        _ => {
            return Err(Problem::input(
                "`type` must be `top_up`, `settlement`, `charge`, `commission`, `loss`, `unidentified`, `opening_balance` or `earlier_fees`",
            ));
        }
    })
}

/// Commits a booking, and the provider's charge for it. Does nothing if its reference is booked.
async fn post(app: &Service, booking: Booking) -> Result<(), Problem> {
    let currency = driver::currency(&booking.currency)?;
    if booking.kind == BookingKind::EarlierFees || booking.account.is_some() {
        driver::open_house(app, House::Transit, currency).await?;
    }
    let minor = i128::from(booking.amount_minor);
    let mut transfers = Transfers::new(booking.id);
    transfers.add(ends(&booking, currency)?, currency, minor)?;
    if let Some(account) = booking.account {
        let ends = [House::Transit.account(currency), CustomerId(account)];
        transfers.add(ends.map(Some), currency, minor)?;
        if let Some(last) = transfers.all.last_mut() {
            last.reference = booking.id.0;
        }
        // The transit account cannot be overdrawn, so it receives before it pays.
        if minor < 0 {
            transfers.all.reverse();
        }
    }
    let charged = [Charges, Provider].map(|it| Some(it.account(&booking.rail)));
    transfers.add(charged, currency, booking.charge_minor.into())?;
    if super::commit(app, booking.clone(), &transfers.all).await? {
        cases::note_booking(app, &booking).await?;
    }
    Ok(())
}

/// Checks that a rail has an account in the booking's currency. A rail that is no longer configured
/// can still have a balance to settle.
async fn check_rail(app: &Service, booking: &Booking) -> Result<(), Problem> {
    if let Some(bank) = interbank::member(&booking.rail, &booking.reference) {
        app.domain::<Interbank>().peer(bank)?;
        let is_lost_payment = matches!(booking.kind, BookingKind::Unidentified | BookingKind::Loss);
        let detail =
            "book a lost payment to a member as `unidentified` or `loss`, without a charge";
        return (is_lost_payment && booking.charge_minor == 0)
            .then_some(())
            .ok_or_else(|| Problem::input(detail));
    }
    let all = accounts::providers(app).await?;
    let Some(provider) = all.iter().find(|it| it.rail == booking.rail) else {
        let names = Vec::from_iter(all.iter().map(|it| it.rail.as_str())).join(", ");
        let detail = format!("there is no such rail: choose one of [{names}]");
        return Err(Problem::not_found(detail).with_code(ErrorCode::NoRail));
    };
    // Earlier fees belong to no rail.
    if booking.kind == BookingKind::EarlierFees || provider.currencies.contains(&booking.currency) {
        return Ok(());
    }
    let known = Vec::from_iter(provider.currencies.iter().map(String::as_str)).join(", ");
    Err(Problem::input(format!(
        "{} has no account in {}: choose one of [{known}], or read the providers' balances first",
        booking.rail, booking.currency
    )))
}

/// Resolves the customer's account that a booking names.
async fn owner(app: &Service, booking: &Booking, text: &str) -> Result<CustomerId, Problem> {
    if booking.kind != BookingKind::Unidentified {
        return Err(Problem::input("only a booking of type `unidentified` takes an account"));
    }
    let id = account_ref::resolve(app, text).await?;
    let row = find_open_account(app, id).await?.filter(|_| !is_house(&id));
    if row.is_none_or(|it| it.currency.code() != booking.currency) {
        let detail = format!("choose a customer's open account in {}", booking.currency);
        return Err(Problem::input(detail));
    }
    Ok(id)
}

/// Validates a request, and returns its booking and the value date that it states.
async fn draft(app: &Service, body: NewRailBooking) -> Result<(Booking, Option<Date>), Problem> {
    let reference = body.provider_reference.trim().to_owned();
    if body.amount_minor == 0 {
        return Err(Problem::input("the amount must not be zero").with_code(ErrorCode::Amount));
    }
    if !is_reference(&reference) {
        return Err(Problem::input(format!(
            "copy the reference from the provider's statement: 1 to {REFERENCE_BYTES_MAX} letters, digits or punctuation marks, without spaces. It is never erased, so put names and notes in the reason"
        )));
    }
    let date = super::parse_value_date(app, body.value_date.as_deref())?;
    let currency = parse_currency(&body.currency).map_err(Problem::input)?;
    let mut booking = Booking {
        id: booking_id(&body.rail, &reference),
        at_micros: app.clock.micros(),
        kind: body.kind,
        rail: body.rail,
        reference,
        currency: currency.code(),
        amount_minor: body.amount_minor,
        request: None,
        step: None,
        value_date: super::if_earlier(app, date),
        charge_minor: body.charge_minor.unwrap_or(0),
        account: None,
    };
    ends(&booking, currency)?;
    check_rail(app, &booking).await?;
    if let Some(text) = body.account {
        booking.account = Some(owner(app, &booking, &text).await?.0);
    }
    Ok((booking, date))
}

fn booked_already(how: &str) -> Problem {
    Problem::conflict(format!(
        "this reference is booked already{how}: to correct it, book the difference under a new reference"
    ))
    .with_code(ErrorCode::ReferenceUsed)
}

async fn preview(Call { app, .. }: Call, body: NewRailBooking) -> Result<Vec<Effect>, Problem> {
    let (booking, _) = Box::pin(draft(&app, body)).await?;
    let stored = find(&app, &booking.rail, &booking.reference).await?;
    stored.map_or(Ok(Vec::new()), |_| Err(booked_already("")))
}

async fn create(call: Call, body: NewRailBooking) -> Result<RailBooking, Problem> {
    let app = &*call.app;
    let (mut booking, date) = Box::pin(draft(app, body)).await?;
    booking.request = Some(call.reference_or(None)?.0);
    if booking.kind == BookingKind::OpeningBalance {
        Box::pin(import_unread(app, &booking)).await?;
    }
    post(app, booking.clone()).await?;
    let is_same = |it: &Booking| {
        let day = app.state.config.zone.day(it.at_micros / 1_000_000).to_string();
        terms(it) == terms(&booking)
            && (it.charge_minor, it.account) == (booking.charge_minor, booking.account)
            && date.is_none_or(|date| date.to_string() == it.value_date.clone().unwrap_or(day))
    };
    let stored = find(app, &booking.rail, &booking.reference).await?.filter(is_same);
    let stored = stored.ok_or_else(|| {
        booked_already(", with another type, amount, charge, account or value date")
    })?;
    if let Err(problem) = Box::pin(review_balance(app, &booking)).await {
        tracing::warn!(rail = booking.rail, ?problem, "failed to read a balance; will retry");
    }
    Ok(render(stored))
}

/// Reads the provider's balances again if the booking may have resolved a case about them.
async fn review_balance(app: &Service, booking: &Booking) -> Result<(), Problem> {
    let Some(rail) = rails::find(app, &booking.rail) else { return Ok(()) };
    if cases::has_balance_case(app, &booking.rail, &booking.currency).await? {
        accounts::readings::read(app, rail).await?;
    }
    Ok(())
}

/// If an opening balance is the latest reading's difference, books the movements since that reading.
/// It does not include them, and [`import`] would skip them once it is booked.
async fn import_unread(app: &Service, opening: &Booking) -> Result<(), Problem> {
    let rail = opening.rail.clone();
    let readings = app.with_db(move |db| LATEST_READINGS.get(db, rail.as_bytes())).await?;
    let state = readings.and_then(|mut it| it.accounts.remove(&opening.currency));
    let reading = state.map(|it| it.reading);
    if let Some(reading) = reading.filter(|it| it.difference_minor == Some(opening.amount_minor)) {
        // The provider's error is logged, and a movement that is missed shows as a difference.
        drop(import(app, &opening.rail, reading.read_at, app.clock.now() + 1).await?);
    }
    Ok(())
}

fn is_reference(text: &str) -> bool {
    (1..=REFERENCE_BYTES_MAX).contains(&text.len()) && text.bytes().all(|it| it.is_ascii_graphic())
}

/// Books the movements that a provider lists for `from..until` (Unix seconds). Skips those from before
/// the rail's opening balance, which includes them. The inner `Err` is the provider's error, or
/// reports an unreadable movement, which does not hold up the others.
pub(in crate::external) async fn import(
    app: &Service,
    rail: &str,
    from: u64,
    until: u64,
) -> Result<Result<(), CallError>, Problem> {
    if writable_time(app).await?.is_none() {
        return Ok(Ok(()));
    }
    let movements = match rails::look_up(app, rail, move |it| it.movements(from, until)).await {
        Ok(movements) if !movements.is_empty() => movements,
        other => return Ok(other.map(drop)),
    };
    let provider = Provider.account(rail);
    let known = projection::with_db(app, move |db| ACCOUNT_BOOKINGS.about(db, &provider.0)).await?;
    let mut outcome = Ok(());
    for Movement { reference, kind, amount, charge_minor, at, .. } in movements {
        let kind = match kind {
            MovementKind::TopUp => BookingKind::TopUp,
            MovementKind::Settlement => BookingKind::Settlement,
            MovementKind::Charge => BookingKind::Charge,
        };
        let openings = known.iter().filter(|it| it.kind == BookingKind::OpeningBalance);
        let opened_at = openings.filter(|it| it.currency == amount.currency).map(|it| it.at_micros);
        if opened_at.min().is_some_and(|micros| at < micros / 1_000_000) {
            continue;
        }
        let is_valid = is_reference(&reference)
            && parse_currency(&amount.currency).is_ok()
            && amount.minor.max(charge_minor) <= Amount::MAX.minor();
        let sums = i64::try_from(amount.minor).ok().zip(i64::try_from(charge_minor).ok());
        let Some((amount_minor, charge_minor)) = sums.filter(|_| is_valid) else {
            outcome = Err(CallError::Unknown("a listed movement cannot be read".to_owned()));
            continue;
        };
        let booking = Booking {
            id: booking_id(rail, &reference),
            at_micros: app.clock.micros(),
            kind,
            rail: rail.to_owned(),
            reference,
            currency: amount.currency,
            amount_minor,
            request: None,
            step: None,
            value_date: super::if_earlier(app, Some(app.state.config.zone.day(at))),
            charge_minor,
            account: None,
        };
        let booking = omitted_charge(&booking, &known).unwrap_or(booking);
        if !is_on_other_rail(app, &booking).await? {
            post(app, booking).await?;
        }
    }
    Ok(outcome)
}

/// Returns a listed movement's charge as a booking of its own, if staff have booked the movement
/// without it, and have not booked it under a reference that begins with the movement's.
fn omitted_charge(listed: &Booking, known: &[Booking]) -> Option<Booking> {
    let is_omitted = known.iter().any(|it| {
        it.id == listed.id
            && it.request.is_some()
            && terms(it) == terms(listed)
            && it.charge_minor == 0
    });
    if listed.charge_minor == 0 || !is_omitted {
        return None;
    }
    let (reference, prefix) =
        (format!("{}-charge", listed.reference), listed.reference.to_ascii_uppercase());
    let charge = Booking {
        id: booking_id(&listed.rail, &reference),
        kind: BookingKind::Charge,
        reference,
        amount_minor: listed.charge_minor,
        charge_minor: 0,
        ..listed.clone()
    };
    let is_booked = known.iter().any(|it| {
        terms(it) == terms(&charge) && it.reference.to_ascii_uppercase().starts_with(&prefix)
    });
    (!is_booked).then_some(charge)
}

/// Whether another rail has booked the same movement, because the rail was renamed or shares its
/// provider account.
async fn is_on_other_rail(app: &Service, booking: &Booking) -> Result<bool, Problem> {
    let mut others = app.with_db(|db| RAIL_NAMES.all(db)).await?;
    others.retain(|it| *it != booking.rail);
    for rail in others {
        let found = find(app, &rail, &booking.reference).await?;
        if found.is_some_and(|it| terms(&it) == terms(booking)) {
            return Ok(true);
        }
    }
    Ok(false)
}

fn terms(booking: &Booking) -> (BookingKind, &str, i64) {
    (booking.kind, &booking.currency, booking.amount_minor)
}

async fn list(
    Call { app, .. }: Call,
    RailBookingFilter { rail }: RailBookingFilter,
    page: Page,
) -> Result<Paged<RailBookings>, Problem> {
    let (size, before) = (page.size()?, page.newest_first()?);
    let provider = rail.map(|it| Provider.account(&it).0);
    let rows = projection::with_db(&app, move |db| {
        ACCOUNT_BOOKINGS.before(db, provider, &before, size + 1)
    });
    let (bookings, next) = page.of_rows(rows.await?)?;
    let bookings = versioned::retain_journalled(&app, bookings, |it| it.id.0).await?;
    Ok(paged(RailBookings { bookings: bookings.into_iter().map(render).collect() }, next))
}

fn render(booking: Booking) -> RailBooking {
    let change = match booking.kind {
        BookingKind::Settlement | BookingKind::Charge | BookingKind::Loss => {
            booking.amount_minor.saturating_neg()
        }
        BookingKind::EarlierFees => 0,
        _ => booking.amount_minor,
    };
    RailBooking {
        id: booking.id.to_string(),
        status: "booked",
        created_at: booking.at_micros / 1_000_000,
        rail: booking.rail,
        kind: booking.kind,
        currency: booking.currency,
        amount_minor: booking.amount_minor,
        charge_minor: booking.charge_minor,
        balance_change_minor: change.saturating_sub(booking.charge_minor),
        account: booking.account.map(|it| CustomerId(it).to_string()),
        provider_reference: booking.reference,
        value_date: booking.value_date,
        automatic: booking.request.is_none(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn import_books_omitted_charge_once() {
        let by_staff = |kind, reference: &str, amount_minor| Booking {
            id: booking_id("rail", reference),
            at_micros: 0,
            kind,
            rail: "rail".to_owned(),
            reference: reference.to_owned(),
            currency: "NGN".to_owned(),
            amount_minor,
            request: Some([1; 16]),
            step: None,
            value_date: None,
            charge_minor: 0,
            account: None,
        };
        let bare = by_staff(BookingKind::Settlement, "T7", 7_500);
        let listed = Booking { request: None, charge_minor: 53, ..bare.clone() };
        let charge = omitted_charge(&listed, std::slice::from_ref(&bare)).unwrap();
        assert_eq!((charge.reference.as_str(), charge.amount_minor), ("T7-charge", 53));
        assert_eq!(omitted_charge(&listed, &[]), None);
        for booked in [charge, by_staff(BookingKind::Charge, "t7-fee", 53)] {
            assert_eq!(omitted_charge(&listed, &[bare.clone(), booked]), None);
        }
    }
}
