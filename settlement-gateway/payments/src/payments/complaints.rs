//! Customer support records: complaints and phone calls to support, each with an optional due date
//! for the answer, and the log of rejected online payments.

use crate::accounts::manage;
use hundi_gateway_service::command::{Call, Command, NoParams, Reply, change, find_page};
use hundi_gateway_service::current_customer::CurrentCustomer;
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::idempotency::keyed;
use hundi_gateway_service::paging::{Page, Paged, paged};
use hundi_gateway_service::period::parse_day;
use hundi_gateway_service::safety::recovery_records::Fact;
use hundi_gateway_service::{Service, parse, reference, validate};
use hundi_gateway_storage::db::complaints::{Call as ComplaintRecord, Outline};
use hundi_gateway_storage::db::{self, complaints, customer_details, risk};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::dto::complaints::{
    AnswerCall, Call as ComplaintResponse, Calls, LogSupportCall, Refusal, Refusals, StaffNote,
};
use hundi_gateway_types::dto::integrations::ApiScope::{Manage, Read};
use hundi_gateway_types::dto::staff::Role::Support;
use hundi_journal::account::CustomerId;
use hundi_journal::input::Input;
use hundi_ledger::codec;
use serde::Deserialize;
use serde_json::Value;
use std::cmp::Reverse;
use std::sync::Arc;
use utoipa::IntoParams;

pub fn commands() -> Vec<Command> {
    vec![
        find_page(
            "/v1/accounts/{id}/refusals",
            "List a customer's rejected online payments",
            refusals,
        )
        .scopes(&[Read]),
        find_page("/v1/calls", "List support calls and complaints", list).scopes(&[Read]),
        // These commands skip the audit log, because a complaint records its own author and time.
        change(
            Support,
            "/v1/accounts/{id}/calls",
            "Record a support call or complaint",
            record_complaint,
        )
        .scopes(&[Manage])
        .without_change_request(),
        change(
            Support,
            "/v1/calls/{id}/answer",
            "Record the answer to a call or complaint",
            record_answer,
        )
        .scopes(&[Manage])
        .without_change_request(),
    ]
}

/// Maximum stored length of a rejected payment's error message. Longer ones are truncated.
const DETAIL_CHARS_MAX: usize = 800;
/// Maximum length of the payee text stored with a rejected payment. Longer text is a scanned QR
/// code rather than a name or number, and is omitted.
const TO_CHARS_MAX: usize = 80;

/// Runs a customer's payment command, and records a rejection for support staff. Retries are
/// recorded once, and a successful retry deletes the record.
pub async fn run_recording_rejection(
    command: &Command<CurrentCustomer>,
    call: Call<CurrentCustomer>,
    request_body: Vec<u8>,
) -> Result<Reply, Problem> {
    let (app, me) = (Arc::clone(&call.app), Arc::clone(&call.by));
    let attempt = call.number.map(|it| it.0).unwrap_or_else(|| {
        let hash =
            blake3::Hasher::new().update(me.key.as_bytes()).update(call.at.as_bytes()).finalize();
        std::array::from_fn(|at| hash.as_bytes()[at])
    });
    let done = command.reply(call, request_body.clone()).await;
    let stored = match (&done, app.cache.refused.get(&attempt)) {
        (Ok(_), Some(at)) => {
            app.with_db(move |db| complaints::delete_refusal(db, at, &attempt)).await
        }
        (Err(why), None) if !why.is_server_error() && app.cache.may_record_refusal(&me.key) => {
            record_rejection(&app, &me, attempt, why, &request_body).await
        }
        _ => Ok(()),
    };
    if let Err(problem) = stored {
        tracing::warn!(?problem, "failed to update the log of rejected payments");
    }
    done
}

async fn record_rejection(
    app: &Service,
    me: &CurrentCustomer,
    attempt: [u8; 16],
    why: &Problem,
    request_body: &[u8],
) -> Result<(), Problem> {
    let (body, why): (Value, _) =
        (serde_json::from_slice(request_body).unwrap_or_default(), why.to_dto());
    let Ok((account, row)) = me.account(body["from"].as_str()).or_else(|_| me.account(None)) else {
        return Ok(());
    };
    let refusal = Refusal {
        at: app.clock.now(),
        code: why.code.unwrap_or_else(|| "other".to_owned()),
        detail: why.detail.chars().take(DETAIL_CHARS_MAX).collect(),
        amount_minor: body["amount_minor"].as_u64(),
        currency: row.currency.code(),
        to: body["to"]
            .as_str()
            .map(|to| if super::payees::find_handle(to).is_some() { "an alias" } else { to })
            .filter(|to| to.chars().count() <= TO_CHARS_MAX)
            .unwrap_or_default()
            .to_owned(),
    };
    app.cache.refused.insert(attempt, refusal.at);
    let account = *account;
    app.with_db(move |db| complaints::record_refusal(db, &account, &attempt, &refusal)).await
}

/// Collects the records that `read` returns for every account of the owner of `account`.
async fn collect_for_owner<T: Send + 'static>(
    app: &Service,
    account: &str,
    read: impl Fn(&dyn db::Database, &CustomerId) -> Result<Vec<T>, StoreError> + Send + 'static,
) -> Result<Vec<T>, Problem> {
    let (account, _) = manage::find(app, account).await?;
    app.with_db(move |db| {
        let mut all = Vec::new();
        for account in customer_details::accounts(db, &account)? {
            all.extend(read(db, &account)?);
        }
        Ok(all)
    })
    .await
}

async fn refusals(
    Call { app, at: account, .. }: Call,
    _: NoParams,
    page: Page,
) -> Result<Paged<Refusals>, Problem> {
    let (size, before) = (page.size()?, page.newest_first()?);
    let found = collect_for_owner(&app, &account, move |db, account| {
        complaints::refusals(db, account, &before, size + 1)
    });
    let mut found = found.await?;
    found.sort_by_cached_key(|(key, _)| Reverse(key.clone()));
    let (refusals, next) = page.of_rows(found)?;
    Ok(paged(Refusals { refusals }, next))
}

/// Filter for calls and complaints. By default, only those awaiting an answer are listed.
#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
struct ComplaintFilter {
    /// List all calls and complaints of this account's owner.
    account: Option<String>,
    /// Include answered calls and complaints. With `limit` or `after`, they come in the order of their
    /// IDs.
    #[serde(default)]
    all: bool,
}

async fn list(
    Call { app, .. }: Call,
    filter: ComplaintFilter,
    page: Page,
) -> Result<Paged<Calls>, Problem> {
    let pages_history = filter.all && filter.account.is_none() && !page.is_default();
    let mut calls = match filter.account {
        Some(account) => collect_for_owner(&app, &account, complaints::for_account).await?,
        None if filter.all && !pages_history => {
            app.with_db(|it| Ok([complaints::waiting(it)?, complaints::answered(it)?].concat()))
                .await?
        }
        None => app.with_db(complaints::waiting).await?,
    };
    calls.sort_by_cached_key(|it| {
        let due = it.answer_by.clone().filter(|_| it.answer.is_none());
        (due.is_none(), due, Reverse(it.said.at))
    });
    let next = if pages_history {
        page.cut_with_stored(&app, &mut calls, |it| it.id.clone(), complaints::answered_after)
            .await?
    } else {
        page.cut(&mut calls, |it| it.id.clone())?
    };
    let named = app.with_db(move |db| {
        let mut calls = Vec::from_iter(calls.into_iter().map(ComplaintResponse::from));
        for call in &mut calls {
            let row = call.account.parse().ok().map(|it| db.account(&it)).transpose()?;
            call.name = row.flatten().map(|row| row.name).unwrap_or_default();
            if let Some(review) = risk::dispute(db, &call.id)? {
                (call.dispute, call.payment) = (Some(review.state), review.payment.map(|it| it.id));
            }
        }
        Ok(paged(Calls { calls }, next))
    });
    named.await
}

fn build_note(call: &Call, text: &str) -> Result<StaffNote, Problem> {
    let text = validate::lines(text, "this text")?;
    if text.is_empty() {
        return Err(Problem::input("the text is empty: summarise the conversation"));
    }
    Ok(StaffNote { at: call.app.clock.now(), by: call.by.login().to_owned(), text })
}

async fn record_complaint(call: Call, body: LogSupportCall) -> Result<ComplaintResponse, Problem> {
    let (note, Call { app, at: account, .. }) = (build_note(&call, &body.text)?, call);
    let (account, _) = manage::find(&app, &account).await?;
    let id = CustomerId(reference(body.reference)?).to_string();
    let answer_by = body.answer_by.as_deref().map(parse_day).transpose()?;
    if body.is_complaint && answer_by.is_none() {
        return Err(Problem::input("a complaint needs a due date for its answer"));
    }
    let is_over = answer_by.is_some_and(|day| day < app.state.config.zone.day(note.at));
    let new = ComplaintRecord {
        id,
        account: account.to_string(),
        name: String::new(),
        is_complaint: body.is_complaint,
        said: note,
        answer_by: answer_by.map(|day| day.to_string()),
        answer: None,
        payment: None,
    };
    Ok(store(&app, account, new, is_over).await?.into())
}

/// Logs a complaint about a payment for the customer, to be answered by the time `due`.
pub async fn log_for_payment(
    call: &Call,
    (id, account): (&str, CustomerId),
    text: String,
    payment: String,
    due: u64,
) -> Result<(), Problem> {
    let new = ComplaintRecord {
        id: id.to_owned(),
        account: account.to_string(),
        name: String::new(),
        is_complaint: true,
        said: build_note(call, &text)?,
        answer_by: Some(call.app.state.config.zone.day(due).to_string()),
        answer: None,
        payment: Some(payment),
    };
    store(&call.app, account, new, false).await.map(drop)
}

/// Stores a call once. If its due date `is_over`, only a retry succeeds.
async fn store(
    app: &Service,
    account: CustomerId,
    new: ComplaintRecord,
    is_over: bool,
) -> Result<ComplaintRecord, Problem> {
    let asked = (new.account.clone(), new.said.text.clone());
    let stored = app.with_db(move |db| match complaints::find(db, &new.id)? {
        None if !is_over => complaints::save(db, &account, &new).map(|()| Some(new)),
        before => Ok(before),
    });
    match stored.await? {
        Some(it) if it.account == asked.0 && it.said.text == asked.1 => journal(app, it).await,
        Some(_) => Err(keyed::reference_used("another call")),
        None => Err(Problem::input("the due date is in the past: choose today or later")),
    }
}

pub async fn load(app: &Service, id: &str) -> Result<ComplaintRecord, Problem> {
    let id = parse::<CustomerId>(id, "call")?.to_string();
    let complaint = app.with_db(move |db| complaints::find(db, &id)).await?;
    complaint.ok_or_else(|| Problem::not_found("there is no such call"))
}

/// Records the bank's answer to a customer's support call or complaint. An existing answer cannot
/// be changed.
async fn record_answer(call: Call, body: AnswerCall) -> Result<ComplaintResponse, Problem> {
    let (answer, Call { app, at: id, .. }) = (build_note(&call, &body.text)?, call);
    let complaint = load(&app, &id).await?;
    let id = complaint.id.clone();
    if app.with_db(move |db| risk::dispute(db, &id)).await?.is_some() {
        let detail =
            "this complaint is a dispute, which a reviewer's decision answers: record a new call";
        return Err(Problem::conflict(detail));
    }
    match &complaint.answer {
        Some(first) if first.text == answer.text => {
            return Ok(journal(&app, complaint).await?.into());
        }
        Some(_) => {
            return Err(Problem::conflict("this call was already answered: record a new call"));
        }
        None if complaint.answer_by.is_none() => {
            return Err(Problem::conflict("this call needs no answer: record a new call"));
        }
        None => {}
    }
    let (account, answered) = (
        parse(&complaint.account, "account")?,
        ComplaintRecord { answer: Some(answer), ..complaint },
    );
    let saved = app.with_db(move |db| complaints::save(db, &account, &answered).map(|()| answered));
    Ok(journal(&app, saved.await?).await?.into())
}

/// Journals the outline of a stored complaint, so that it stays due after a restore. A retry adds
/// nothing, because the record's ID derives from its content.
pub(super) async fn journal(
    app: &Service,
    call: ComplaintRecord,
) -> Result<ComplaintRecord, Problem> {
    if let Some(fact) = Outline::of(&call).map(Fact::Complaint) {
        let hash = blake3::derive_key("hundi 2027 complaint", &codec::encode(&fact));
        let stored = fact.encode(std::array::from_fn(|at| hash[at]), app.clock.micros());
        app.bank.handle(vec![Input::Note(stored)]).await?;
    }
    Ok(call)
}
