//! Drives the state machine of external payments: calls payment providers (rails), and commits each
//! new version of a payment's state with its postings.
//!
//! The journal accepts each version once, so if two gateways race, one has no effect. A payment is
//! submitted to the provider only after its version is in the disaster-recovery log (operations
//! file).

use super::machine::{self, Context, Observation, Step};
use super::{books, members, outages, rails, savings};
use hundi_gateway_service::Service;
use hundi_gateway_service::current_customer::find_open_account;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::posting::instruction::Instruction;
use hundi_gateway_service::posting::order_log::writable_time;
use hundi_gateway_service::posting::{holds, lookup, toggles, versioned};
use hundi_gateway_service::safety::recovery_records::Fact;
use hundi_gateway_service::safety::{durability, projection};
use hundi_gateway_storage::db::created;
use hundi_gateway_storage::db::external::{DETAILS, Details, PAYMENTS, Route, State, Terms};
use hundi_gateway_storage::db::payments::{memo_key, save_memo};
use hundi_gateway_storage::journal::AccountRow;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::house::House;
use hundi_gateway_types::base::id::ExternalPaymentId;
use hundi_gateway_types::dto::external::{Reason, Status};
use hundi_journal::account::CustomerId;
use hundi_journal::hold::{Actor, Ending, Hold};
use hundi_journal::input::{Input, Operation, OperationKind};
use hundi_ledger::money::{Amount, Currency};
use hundi_rails::{CallError, Direction, Lookup, Record, Report, Request, Submitted};
use hundi_service::money::{parse_currency, show};

const MESSAGE_CHARS_MAX: usize = 300;
const REJECTED: &str = "rejected a submission: ";

pub(super) async fn load(app: &Service, id: ExternalPaymentId) -> Result<Option<State>, Problem> {
    let stored = projection::with_db(app, move |db| PAYMENTS.get(db, &id.0)).await?;
    Ok(versioned::retain_journalled(app, Vec::from_iter(stored), State::record_id).await?.pop())
}

/// Reads a payment's details from the database. They are empty if the customer's data was erased or
/// a restore from backup lost them.
pub(super) async fn details(app: &Service, state: &State) -> Result<Details, Problem> {
    let key = state.details_key();
    let found = match app.with_db(move |db| DETAILS.get(db, &key)).await? {
        None if state.is_savings() => Box::pin(savings::derive_details(app, state)).await?,
        stored => stored,
    };
    Ok(found.unwrap_or_default())
}

/// Submits a payment to its provider and applies the response. Only the task that committed the
/// payment's latest state may call this.
pub(super) async fn send(app: &Service, state: State) -> Result<bool, Problem> {
    advance(app, state, true).await
}

/// Queries the provider for a payment's status and applies the response. Returns false if the query
/// must be repeated.
pub(super) async fn requery(app: &Service, state: State) -> Result<bool, Problem> {
    advance(app, state, false).await
}

async fn advance(app: &Service, mut state: State, mut must_send: bool) -> Result<bool, Problem> {
    while machine::awaits_rail(&state) {
        // Do nothing while the ledger is halted or unwritable: it may be an outdated copy restored
        // from backup.
        if writable_time(app).await?.is_none() {
            return Ok(false);
        }
        let (step, observation) = match follow_books(app, &state).await? {
            Some(step) => (step, Observation::NotFound),
            None => consult_rail(app, &state, must_send).await?,
        };
        if step == Step::Wait || Some(step) == state.reason.map(Step::Review) {
            return Ok(observation != Observation::NoAnswer);
        }
        state = machine::apply(state.next(app.clock.micros()), step);
        let record = if let Observation::Report(it) = &observation { Some(it) } else { None };
        let is_committed = commit_with_costs(app, &state, Actor::Bank, record).await?;
        must_send = matches!(step, Step::Resend | Step::FallBack(_));
        if !is_committed || !must_send {
            return Ok(is_committed);
        }
    }
    Ok(true)
}

/// Completes or fails a payment that awaits manual review, as staff have decided.
pub(super) async fn resolve(
    app: &Service,
    state: &State,
    is_paid: bool,
    actor: Actor,
) -> Result<(), Problem> {
    let account = CustomerId(state.terms.account);
    if is_paid && state.terms.kind.is_inbound() && find_open_account(app, account).await?.is_none()
    {
        let detail =
            "the account is closed: refund the payer at the provider, then fail this payment";
        return Err(Problem::conflict(detail).with_code(ErrorCode::Closed));
    }
    if !is_paid && state.is_savings() && is_pending_at_rail(app, state).await {
        let detail = "the core still holds this transfer for its checker, and may yet post it: \
                      reject it there, and it fails by itself";
        return Err(Problem::conflict(detail));
    }
    let step = if is_paid { Step::Succeed } else { Step::Fail(Reason::ResolvedByStaff) };
    let next = machine::apply(state.next(app.clock.micros()), step);
    commit(app, &State { reason: Some(Reason::ResolvedByStaff), ..next }, actor).await.map(drop)
}

async fn is_pending_at_rail(app: &Service, state: &State) -> bool {
    let record = query(app, state, state.route()).await.ok().flatten();
    record.is_some_and(|it| it.report.status == hundi_rails::Status::Pending)
}

/// Returns the next step if the ledger's postings already determine it: for a payment between this
/// bank's own accounts, a failure to escrow the funds, or a commit that disaster recovery restored
/// only in part.
async fn follow_books(app: &Service, state: &State) -> Result<Option<Step>, Problem> {
    let unfunded = Step::Fail(Reason::NotFunded);
    if state.terms.kind.is_inbound() {
        let posted = lookup::find_posted(app, state.settlement_reference()).await?;
        return Ok(posted.map(|_| Step::Succeed));
    }
    if state.terms.payee.is_some() {
        let posted = lookup::find_posted(app, state.id.0).await?;
        return Ok(Some(posted.map_or(unfunded, |_| Step::Succeed)));
    }
    let Some(hold) = find_hold(app, state).await? else { return Ok(Some(unfunded)) };
    Ok(match hold.ending() {
        _ if hold.progress.is_captured => Some(Step::Succeed),
        Some(Ending::Voided | Ending::Expired) => Some(Step::Fail(Reason::Declined)),
        _ => None,
    })
}

/// Finds the escrow hold that funds an external payment. Also compares the hold's reference,
/// because escrow IDs are short hashes that a client could make collide.
async fn find_hold(app: &Service, state: &State) -> Result<Option<Hold>, Problem> {
    Ok(holds::find(app, state.escrow()).await?.filter(|it| it.terms.reference == state.id.0))
}

/// Calls the payment provider. Returns the payment's next step, and the response behind it.
async fn consult_rail(
    app: &Service,
    state: &State,
    must_send: bool,
) -> Result<(Step, Observation), Problem> {
    let before = details(app, state).await?;
    let mut details = before.clone();
    let is_on = toggles::is_rail_on(app, &state.route().rail).await?;
    // Query before the first submission to a fallback provider. A restore from backup may have lost
    // the record that this provider or a later one was already used, and has paid.
    let is_new_fallback = must_send && state.current > 0 && state.route().sends == 1;
    let earlier =
        if is_new_fallback { Some(observe(app, state, &mut details).await) } else { None };
    let answer = match earlier {
        Some(Observation::Report(_) | Observation::FoundOnFallback) => earlier,
        _ if !must_send => None,
        _ if is_on => submit(app, state, &mut details).await?,
        _ => Some(Observation::NotSent),
    };
    let mut observation = match answer {
        Some(observation) => observation,
        None => observe(app, state, &mut details).await,
    };
    details.has_reached_core |= state.is_savings()
        && matches!(&observation, Observation::Report(it) if it.report.status == hundi_rails::Status::Pending);
    let can_resend = is_on
        && !details.destinations.is_empty()
        && (!state.is_savings() || Box::pin(savings::is_still_wanted(app, state)).await?);
    if observation == Observation::NotFound
        && !machine::may_resend(state, can_resend)
        && members::cancel(app, state, &details).await
    {
        observation = observe(app, state, &mut details).await;
    }
    let is_bank_refused =
        outages::check_report(app, state, &observation, must_send, &mut details).await;
    let context = Context {
        now: app.clock.now(),
        review_after_seconds: app.rails.review_after_seconds,
        can_resend,
        is_final_send: details.has_reached_core
            || state.is_savings()
                && !can_resend
                && Box::pin(savings::derive_details(app, state)).await?.is_none(),
    };
    if details != before {
        save(app, state, details).await?;
    }
    let step = machine::decide(state, &observation, context);
    let mut step = if is_bank_refused { step.blaming_bank() } else { step };
    if step == Step::Succeed
        && state.terms.kind.is_inbound()
        && find_open_account(app, CustomerId(state.terms.account)).await?.is_none()
    {
        step = Step::Review(Reason::AccountClosed);
    }
    Ok((step, observation))
}

async fn save(app: &Service, state: &State, mut details: Details) -> Result<(), Problem> {
    let (key, account) = (state.details_key(), Some(state.terms.account));
    // A savings transfer has destinations without a row only if they were derived from its link.
    let is_restorable = state.is_savings() && !details.destinations.is_empty();
    app.with_db(move |db| {
        if is_restorable {
            DETAILS.add(db, &key, account, details.clone())?;
        }
        // Another task may have updated the details meanwhile. Overwriting its provider message is
        // fine, but keep any checkout URL and errors.
        let Some(stored) = DETAILS.get(db, &key)? else { return Ok(()) };
        details.checkout_url = details.checkout_url.or(stored.checkout_url.clone());
        details.has_reached_core |= stored.has_reached_core;
        for error in &stored.provider_errors {
            details.add_error(error.clone());
        }
        DETAILS.swap(db, &key, &stored, &details).map(drop)
    })
    .await
}

/// Queries the provider about a finished payment and stores the response, without changing the
/// payment's state.
pub(super) async fn inspect(app: &Service, state: &State) -> Result<(), Problem> {
    let mut details = details(app, state).await?;
    observe(app, state, &mut details).await;
    save(app, state, details).await
}

/// Submits the payment to its current provider. Returns `None` if the outcome must be found by a
/// status query.
async fn submit(
    app: &Service,
    state: &State,
    details: &mut Details,
) -> Result<Option<Observation>, Problem> {
    let Some(destination) = details.destinations.get(usize::from(state.current)).cloned() else {
        return Ok(None);
    };
    durability::flush(app, app.bank.ask(|bank| bank.events()).await?).await?;
    let request = Request {
        reference: state.route().reference.clone(),
        amount: state.rail_amount(),
        destination,
        narration: details.memo.clone().unwrap_or_else(|| app.state.bank_name.clone()),
    };
    let (reply, is_bank_refused) = outages::submit(app, state, details, request).await?;
    let (message, observation) = match reply {
        Ok(Submitted::Accepted) => return Ok(None),
        Ok(Submitted::Checkout(url)) => {
            details.checkout_url = Some(url);
            return Ok(Some(Observation::NotFound));
        }
        Ok(Submitted::Rejected(message)) => {
            let observation =
                if is_bank_refused { Observation::BankRefused } else { Observation::Rejected };
            (format!("{REJECTED}{message}"), Some(observation))
        }
        Err(CallError::NotSent(message)) => (message, Some(Observation::NotSent)),
        // The outcome is unknown. Treat a checkout as not sent: we got no URL, so nobody can pay it.
        Err(CallError::Unknown(message)) => {
            let message = format!("did not confirm a submission: {message}");
            (message, state.expires_at.map(|_| Observation::NotSent))
        }
    };
    set_message(details, &message);
    outages::keep_message(state, details);
    Ok(observation)
}

async fn observe(app: &Service, state: &State, details: &mut Details) -> Observation {
    let routes = [state.route()].into_iter().chain(state.fallbacks());
    for (index, route) in routes.enumerate() {
        match query(app, state, route).await {
            Ok(None) => {}
            Ok(Some(_)) if index > 0 => return Observation::FoundOnFallback,
            Ok(Some(record)) => {
                set_message(details, &describe(&record.report));
                return Observation::Report(record);
            }
            Err(CallError::NotSent(cause) | CallError::Unknown(cause)) => {
                set_message(details, &format!("no answer ({cause}): it may have been paid"));
                return Observation::NoAnswer;
            }
        }
    }
    // Keep an earlier rejection message, which is more informative than "not found".
    if details.provider_message.as_ref().is_none_or(|it| !it.starts_with(REJECTED)) {
        set_message(details, "does not know this reference");
    }
    Observation::NotFound
}

fn describe(Report { status, amount, message, .. }: &Report) -> String {
    let amount = amount.as_ref().and_then(|it| Some(show(it.minor, currency(&it.currency).ok()?)));
    let status = format!("{status:?}").to_lowercase();
    let text = format!("reports {status}, {}: {message}", amount.as_deref().unwrap_or("no amount"));
    text.trim_end_matches(": ").to_owned()
}

pub(super) async fn query(
    app: &Service,
    state: &State,
    route: &Route,
) -> Result<Option<Record>, CallError> {
    let lookup = lookup(state, route);
    rails::call(app, &route.rail, move |it| it.query_record(&lookup)).await
}

pub(super) fn lookup(state: &State, route: &Route) -> Lookup {
    let direction = if state.terms.kind.is_inbound() { Direction::In } else { Direction::Out };
    Lookup { reference: route.reference.clone(), direction }
}

fn set_message(details: &mut Details, message: &str) {
    let message = message.chars().filter(|it| !it.is_control()).take(MESSAGE_CHARS_MAX);
    details.provider_message = Some(message.collect()).filter(|it: &String| !it.is_empty());
}

pub(super) fn note(state: &State) -> Input {
    Input::Note(
        Fact::External(state.clone().into()).encode(state.record_id(), state.changed_micros),
    )
}

/// Commits the payment's next state version together with the postings that its status requires.
/// Returns false if that version is already in the journal.
pub(super) async fn commit(app: &Service, next: &State, actor: Actor) -> Result<bool, Problem> {
    commit_with_costs(app, next, actor, None).await
}

/// Like [`commit`], and books the charge and commission in the provider's `record`.
async fn commit_with_costs(
    app: &Service,
    next: &State,
    actor: Actor,
    record: Option<&Record>,
) -> Result<bool, Problem> {
    let mut inputs = match next.status {
        Status::Succeeded => settlement(app, next, actor, record).await?,
        Status::Failed if find_hold(app, next).await?.is_some() => {
            // This booking moves no money. It lets a later success at the provider be booked.
            vec![Instruction::void(next.escrow(), actor).input, books::outcome(next, None)?]
        }
        _ => Vec::new(),
    };
    inputs.push(note(next));
    let done = app.bank.handle_unless_recorded(Some(next.record_id()), inputs).await;
    projection::catch_up(app).await?;
    Ok(versioned::is_committed(done)?)
}

/// Builds the postings for a successful external payment. The customer's money passes through the
/// transit account.
pub(super) async fn settlement(
    app: &Service,
    state: &State,
    actor: Actor,
    record: Option<&Record>,
) -> Result<Vec<Input>, Problem> {
    let State { id, terms, .. } = state;
    let booking = books::outcome(state, record)?;
    if terms.payee.is_some() {
        if !terms.is_converted() {
            return Ok(Vec::new());
        }
        let legs = exchange_legs(state)?.map(|it| Instruction::rail_settlement(it).input);
        return Ok(legs.into_iter().chain([booking]).collect());
    }
    let (currency, total) = (currency(&terms.currency)?, Amount::new(state.route().total_minor)?);
    let transit = open_house(app, House::Transit, currency).await?;
    // Disaster recovery may have restored this posting, in either format, without the payment's state.
    let reference = state.settlement_reference();
    let is_settled = lookup::find_posted(app, reference).await?.is_some();
    let settle = (!is_settled).then_some(booking);
    if !terms.kind.is_inbound() {
        let capture = Instruction::rail_capture(state.escrow(), total, actor).input;
        return Ok([capture].into_iter().chain(settle).collect());
    }
    let (key, details) = (memo_key(&transit, &id.0), details(app, state).await?);
    if let Some(memo) = details.memo.or(Some(details.to_name)).filter(|it| !it.is_empty()) {
        app.with_db(move |db| save_memo(db, &key, &memo)).await?;
    }
    let kind = OperationKind::Transfer { from: transit, to: CustomerId(terms.account) };
    let amount = Amount::new(terms.amount_minor)?;
    let credit =
        Instruction::rail_settlement(Operation { kind, currency, amount, reference: id.0 });
    Ok(settle.into_iter().chain([credit.input]).collect())
}

/// Builds the two transfers, one per currency, of a currency exchange between accounts at this
/// bank.
pub(super) fn exchange_legs(state: &State) -> Result<[Operation; 2], Problem> {
    let Terms { account, payee, amount_minor, receive_minor, .. } = state.terms;
    let (sold, bought) =
        (currency(&state.terms.currency)?, currency(&state.terms.receive_currency)?);
    let leg = |[from, to]: [CustomerId; 2], currency, minor, reference| {
        let kind = OperationKind::Transfer { from, to };
        Ok::<_, Problem>(Operation { kind, currency, amount: Amount::new(minor)?, reference })
    };
    let (payee, house) = (CustomerId(payee.unwrap_or(account)), |it| House::Exchange.account(it));
    Ok([
        leg([CustomerId(account), house(sold)], sold, amount_minor, state.id.0)?,
        leg([house(bought), payee], bought, receive_minor, state.settlement_reference())?,
    ])
}

/// Opens one of the bank's own internal (house) accounts, or restores its name after disaster
/// recovery.
pub(super) async fn open_house(
    app: &Service,
    house: House,
    currency: Currency,
) -> Result<CustomerId, Problem> {
    let customer = house.account(currency);
    let row = AccountRow { name: house.name().to_owned(), currency };
    app.with_db_at(move |db, now| match db.account(&customer)? {
        Some(stored) if stored.name == row.name => Ok(()),
        _ => created::name_account(db, customer, row, now),
    })
    .await?;
    if !app.bank.ask(move |bank| bank.customers().contains_key(&customer)).await? {
        app.bank.handle(vec![Input::OpenCustomer { customer }]).await?;
    }
    Ok(customer)
}

/// Parses a stored currency code.
pub(super) fn currency(code: &str) -> Result<Currency, Problem> {
    parse_currency(code).map_err(Problem::internal)
}
