//! Transfers between an account and its linked savings account in the bank's core banking system
//! (docs/decisions/0053-make-the-core-a-rail.md).
//!
//! They are external payments over the core's rail, without a quote: there is no fee, and the link
//! names the other side. `links` keeps the links, `pulls` enforces the daily cap, and `sweeps` runs
//! shops' nightly transfers.

pub mod links;
mod pulls;
pub(super) mod sweeps;

use super::create::{RESPONSE_WAIT, save_details};
use super::{describe, driver, is_open, quotes, rails};
use hundi_gateway_payments::accounts::trial_balance::available_balance;
use hundi_gateway_payments::payments::kyc_limits;
use hundi_gateway_payments::payments::pay::decode_entries;
use hundi_gateway_runtime::config::rails::{Rail, SAVINGS};
use hundi_gateway_service::access::RateClass;
use hundi_gateway_service::command::{Command, change, change_or_pend, read};
use hundi_gateway_service::current_customer::AccessLevel::Authenticated;
use hundi_gateway_service::current_customer::{Call, CurrentCustomer, Customer, find_open_account};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::{IdempotencyScope, keyed};
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::posting::order_log::writable_time;
use hundi_gateway_service::posting::transfer::insufficient_funds;
use hundi_gateway_service::posting::{toggles, versioned};
use hundi_gateway_service::safety::durability;
use hundi_gateway_service::{Service, amount};
use hundi_gateway_storage::db::core_links::{CoreLink, Passbook, SWEEPS};
use hundi_gateway_storage::db::customer_details;
use hundi_gateway_storage::db::external::{Details, Route, State, Terms};
use hundi_gateway_storage::db::holds::convert;
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::house::{House, savings_reference};
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_gateway_types::dto::external::{ExternalPayment, Kind, Status};
use hundi_gateway_types::dto::integrations::ApiScope::{PayOut, Read};
use hundi_gateway_types::dto::rails::Tariff;
use hundi_journal::account::{Account, CustomerId};
use hundi_journal::hold::HoldTerms;
use hundi_ledger::money::{Amount, Currency};
use hundi_rails::{Direction, LinkedAccount};
use hundi_service::money::show as show_amount;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;
use utoipa::ToSchema;

pub(super) fn commands() -> Vec<Command<CurrentCustomer>> {
    let summary = "Move money from or to your savings account";
    vec![
        read("/v1/savings", "Get your linked savings accounts", show).scopes(&[Read]),
        change_or_pend(Authenticated, "/v1/savings/transfers", summary, transfer, is_open)
            .scopes(&[PayOut])
            .rate(RateClass::Payment)
            .idempotent(IdempotencyScope::External),
        change(Authenticated, "/v1/savings/sweep", "Set or end the nightly sweep", sweeps::set)
            .scopes(&[PayOut]),
    ]
}

/// A customer's linked savings accounts.
#[derive(Debug, Serialize, ToSchema)]
struct Savings {
    /// At most one for each of the customer's accounts.
    links: Vec<SavingsLink>,
}

#[derive(Debug, Serialize, ToSchema)]
struct SavingsLink {
    /// The account at hundi.
    account: String,
    currency: String,
    /// The bank's name for its savings accounts.
    title: String,
    /// The last four characters of the savings account's number. Empty if a restore has lost it.
    number_ending: String,
    /// The cap on transfers from savings, per business day.
    day_max_minor: u64,
    /// The unused part of today's cap.
    left_today_minor: u64,
    /// The balance that the nightly sweep leaves in the account. Null without a sweep.
    sweep_keep_minor: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum SavingsDirection {
    FromSavings,
    ToSavings,
}

/// A transfer from or to the linked savings account.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct NewSavingsTransfer {
    direction: SavingsDirection,
    amount_minor: u64,
    /// Defaults to the primary account.
    account: Option<String>,
    /// For `to_savings`: a phone's signed records that return offline funds, as for `/v1/payments`.
    #[serde(default)]
    entries: Vec<String>,
}

/// A transfer that is about to be recorded.
#[derive(Clone, Copy)]
struct Transfer {
    id: ExternalPaymentId,
    account: CustomerId,
    currency: Currency,
    /// `Deposit` or `Withdrawal`.
    kind: Kind,
    minor: u64,
}

/// Returns the core's tariff for a currency: the band that holds the amount, or else the nearest.
fn tariff(rail: &Rail, currency: Currency, minor: u64) -> Option<&Tariff> {
    let all = rail.tariffs.iter().filter(|it| it.service == SAVINGS);
    all.filter(|it| it.currency == currency.code()).min_by_key(|it| it.distance(minor))
}

fn not_linked() -> Problem {
    Problem::conflict("this account has no linked savings account: ask your bank to link one")
        .with_code(ErrorCode::NotLinked)
}

fn ending(number: &str) -> String {
    number.chars().skip(number.chars().count().saturating_sub(4)).collect()
}

/// Refuses delegates and minors, whose spending policies a transfer would evade.
fn check_holder(me: &Customer) -> Result<(), Problem> {
    let refusal = Problem::forbidden("only the account's adult holder can do this")
        .with_code(ErrorCode::NotAllowed);
    let is_holder = me.restrictions.delegate.is_none() && me.restrictions.guardianship.is_none();
    is_holder.then_some(()).ok_or(refusal)
}

async fn show(call: Call) -> Result<Savings, Problem> {
    describe_links(&call.app, &call.by).await
}

async fn describe_links(app: &Service, me: &Customer) -> Result<Savings, Problem> {
    let mut all = Savings { links: Vec::new() };
    let Some(rail) = app.rails.core().filter(|_| check_holder(me).is_ok()) else { return Ok(all) };
    for (account, row) in &me.accounts {
        let (account, currency) = (*account, row.currency);
        let Some((_, passbook)) = links::find(app, account).await? else { continue };
        let sweep = app.with_db(move |db| SWEEPS.get(db, &account.0)).await?;
        let today = pulls::Today::load(app, rail, (account, currency)).await?;
        all.links.push(SavingsLink {
            account: account.to_string(),
            currency: currency.code(),
            title: rail.title.clone(),
            number_ending: ending(&passbook.number),
            day_max_minor: today.max_minor,
            left_today_minor: today.left_minor(),
            sweep_keep_minor: sweep.map(|it| it.keep_minor),
        });
    }
    Ok(all)
}

async fn transfer(call: Call, body: NewSavingsTransfer) -> Result<ExternalPayment, Problem> {
    let id = ExternalPaymentId(savings_reference(&call.reference_or(None)?.0));
    let Call { app, by: me, .. } = call;
    let (account, row) = me.account(body.account.as_deref())?;
    let kind = match body.direction {
        SavingsDirection::FromSavings => Kind::Deposit,
        SavingsDirection::ToSavings => Kind::Withdrawal,
    };
    let transfer =
        Transfer { id, account: *account, currency: row.currency, kind, minor: body.amount_minor };
    let recorded = async {
        check_holder(&me)?;
        kyc_limits::check_can_pay(&app, &me, transfer.account).await?;
        Box::pin(record(&app, transfer, decode_entries(&body.entries)?)).await
    };
    let failure = match recorded.await {
        Ok(new) => {
            if let Some(state) = new {
                // On a task of its own, so that a client's disconnect cannot cancel the call.
                let sending = tokio::spawn(send(Arc::clone(&app), state));
                drop(tokio::time::timeout(RESPONSE_WAIT, sending).await);
            }
            Problem::internal("a recorded payment is missing")
        }
        Err(failure) => failure,
    };
    let state = keyed::original_or(failure, || driver::load(&app, id)).await?;
    let fields = [
        ("account", state.terms.account == transfer.account.0),
        ("direction", state.terms.kind == kind),
        ("amount_minor", state.terms.amount_minor == transfer.minor),
    ];
    keyed::compare("transfer", id, &fields)?;
    describe(&app, state, false).await
}

async fn send(app: Arc<Service>, state: State) {
    if let Err(problem) = driver::send(&app, state).await {
        tracing::warn!(?problem, "a savings transfer was not sent; will retry");
    }
}

/// Records a transfer unless it exists, whether or not the core is up. Returns it if the caller must
/// send it.
async fn record(
    app: &Service,
    transfer: Transfer,
    recalled: Vec<Vec<u8>>,
) -> Result<Option<State>, Problem> {
    let Transfer { id, account, currency, kind, minor } = transfer;
    if driver::load(app, id).await?.is_some() {
        return Ok(None);
    }
    let (rail, core) = links::core(app)?;
    let linked = links::find(app, account).await?.ok_or_else(not_linked)?;
    let tariff = tariff(rail, currency, amount(minor)?.minor()).ok_or_else(not_linked)?;
    quotes::check_range(minor, currency, tariff.min_minor, tariff.max_minor)?;
    check_step(minor, currency, links::step_minor(app, &linked).await)?;
    durability::check_writable(app)?;
    if !toggles::is_rail_on(app, &rail.name).await? || writable_time(app).await?.is_none() {
        return Err(rails::unavailable());
    }
    driver::open_house(app, House::Transit, currency).await?;

    let now_micros = app.clock.micros();
    let today = app.state.config.zone.day(now_micros / 1_000_000);
    let reference = core.transfer_reference(&id.0, today, &linked.0.core_id);
    let state = State {
        id,
        version: 0,
        quote: fingerprint(kind, &linked.0),
        created_micros: now_micros,
        changed_micros: now_micros,
        status: Status::Pending,
        reason: None,
        terms: Terms::unconverted(kind, account, (currency.code(), minor)),
        routes: vec![Route::first(rail.name.clone(), reference, minor)],
        current: 0,
        expires_at: None,
    };
    let details = details(rail, &state, linked);
    let is_new = match kind.is_inbound() {
        true => pulls::record(app, rail, &state, details).await?,
        false => hold(app, &state, details, recalled).await?,
    };
    Ok(is_new.then_some(state))
}

fn check_step(minor: u64, currency: Currency, step_minor: u64) -> Result<(), Problem> {
    if minor.is_multiple_of(step_minor) {
        return Ok(());
    }
    let step = show_amount(step_minor, currency);
    Err(Problem::input(format!("this savings account takes only multiples of {step}"))
        .with_code(ErrorCode::NotAMultiple)
        .with_params(json!({ "limit_minor": step_minor, "currency": currency.code() })))
}

/// Stands in for a transfer's quote, under which its details are stored. It ties them to one link and
/// direction, whatever a racing request with the same idempotency key says.
fn fingerprint(kind: Kind, link: &CoreLink) -> [u8; 16] {
    let hash =
        blake3::hash(&[&link.account.unwrap_or_default()[..], &[kind as u8], &link.key()].concat());
    std::array::from_fn(|at| hash.as_bytes()[at])
}

fn details(rail: &Rail, state: &State, (link, passbook): (CoreLink, Passbook)) -> Details {
    let customer = AccountNumber::from_account(&CustomerId(state.terms.account)).digits();
    let direction = if state.terms.kind.is_inbound() { Direction::In } else { Direction::Out };
    Details {
        destinations: vec![LinkedAccount::new(link.core_id, customer, direction).into()],
        to_name: rail.title.clone(),
        to_detail: ending(&passbook.number),
        ..Details::default()
    }
}

/// Whether a transfer may be sent again: its link holds, and its account is open and not paused.
pub(super) async fn is_still_wanted(app: &Service, state: &State) -> Result<bool, Problem> {
    let account = CustomerId(state.terms.account);
    Ok(derive_details(app, state).await?.is_some()
        && find_open_account(app, account).await?.is_some()
        && app.with_db(move |db| customer_details::paused(db, &account)).await?.is_none())
}

/// Derives a transfer's details from its link, if that still holds.
pub(super) async fn derive_details(
    app: &Service,
    state: &State,
) -> Result<Option<Details>, Problem> {
    let found = links::find(app, CustomerId(state.terms.account)).await?;
    let same = found.filter(|(link, _)| fingerprint(state.terms.kind, link) == state.quote);
    Ok(app.rails.core().zip(same).map(|(rail, link)| details(rail, state, link)))
}

/// Records a transfer to savings, and moves its money into escrow. Returns whether it is new.
async fn hold(
    app: &Service,
    state: &State,
    details: Details,
    recalled: Vec<Vec<u8>>,
) -> Result<bool, Problem> {
    let (from, minor) = (CustomerId(state.terms.account), state.terms.amount_minor);
    let (account, currency) = (Account::Customer(from), driver::currency(&state.terms.currency)?);
    quotes::check_debts(app, &state.terms, minor).await?;
    // The ledger checks the balance too, but that leaves a failed payment on record.
    let balance = app.bank.ask(move |bank| available_balance(bank, account, currency)).await?;
    if recalled.is_empty() && balance < minor {
        return Err(insufficient_funds().short_of(account));
    }
    save_details(app, state, details).await?;
    let (sum, now) = ((Amount::new(minor)?, currency), state.created_micros / 1_000_000);
    let terms = HoldTerms {
        payee: Some(House::Transit.account(currency)),
        ..HoldTerms::new(state.id.0, convert::EXTERNAL, from, sum, now)
    };
    let intent = (state.record_id(), driver::note(state));
    match Instruction::to_savings(terms.into(), intent, recalled).post(app).await? {
        Ok(posted) => Ok(posted.is_some()),
        Err(error) => {
            // The payment may be on record without its money, which ends it.
            if let Some(state) = driver::load(app, state.id).await? {
                driver::requery(app, state).await?;
            }
            Ok(versioned::is_committed(Err::<(), _>(error))?)
        }
    }
}
