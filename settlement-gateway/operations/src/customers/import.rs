//! Imports members in batches, for `hundi-gateway import csv` (docs/operating/import-members.md).
//!
//! `plan` decides what each row needs, and this module does it in a fixed number of commits for each
//! batch. The first commit stores what identifies a new member, so a rerun resumes at any later one.

pub(crate) mod names;
mod namesakes;
mod plan;
mod profile;

use super::invitations::{default_currency, link_base, new_link};
use super::member_numbers::Hasher;
use crate::dto::members::{
    MemberBatch, MemberBatchOutcome, MemberInvitation, MemberOutcome, MemberRow, MemberStatus,
    PrintedInvitations,
};
use data_encoding::HEXLOWER;
use futures::{StreamExt, TryStreamExt, stream};
use hundi_gateway_external::external::savings::links;
use hundi_gateway_payments::offline::cards;
use hundi_gateway_payments::offline::villages::residents;
use hundi_gateway_service::command::{Call, Command, change};
use hundi_gateway_service::error::Problem;
use hundi_gateway_service::rbac::Principal;
use hundi_gateway_service::safety::recovery_records::{Fact, record_all};
use hundi_gateway_service::{Service, audit_log, random};
use hundi_gateway_storage::db::member_imports::{KEYS, STAGES, Stage, Writes};
use hundi_gateway_storage::db::member_numbers::{self, RecordedNumber, RecordedPhone};
use hundi_gateway_storage::db::{
    Invitation, InvitationId, customer_details, if_migrated, invitations, notes, recoveries,
};
use hundi_gateway_types::base::account_number::AccountNumber;
use hundi_gateway_types::base::display_name::is_placeholder;
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::dto::staff::Role::Admin;
use hundi_journal::input::Input;
use hundi_ledger::money::Amount;
use namesakes::Namesakes;
use plan::{Context, Plan};
use serde_json::json;
use std::collections::BTreeMap;
use tokio::sync::Mutex;

pub const PATH: &str = "/v1/imports/members";
pub const PRINTED_PATH: &str = "/v1/imports/members/printed";
/// The most rows or invitations in a request. The rows of a batch share the pages that it writes.
pub const ROWS_MAX: usize = 1_000;
/// The size of a batch with savings accounts, each of which waits for the core.
pub const LINKED_ROWS_MAX: usize = 200;
/// The longest life of an invitation.
pub const VALID_DAYS_MAX: u16 = 90;
/// Room for [`ROWS_MAX`] rows of long names in any script.
const BODY_BYTES_MAX: usize = 8 << 20;
/// Few enough to leave the core and the rail's calls to customers.
const CONCURRENT_ROWS: usize = 8;
const NAMELESS_LISTED_MAX: usize = 10;

/// Lets one batch run at a time on this gateway.
#[derive(Debug, Default)]
struct Importing(Mutex<Progress>);

#[derive(Debug, Default)]
struct Progress {
    /// The requirement that all accounts are known to meet, which only a rebuild changes.
    checked: Required,
    /// The last row of a large batch, and the accounts as they were before its file. Reading them for
    /// each batch would take quadratic time.
    unfinished: Option<(u64, Namesakes)>,
}

/// The identifier that every open account must have, so that a row cannot miss its member's.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Required {
    #[default]
    Nothing,
    NameOrNumber,
    Name,
}

impl Required {
    fn needed_for(row: &MemberRow) -> Self {
        match (row.existing_account(), &row.member) {
            (Some(_), _) => Self::Nothing,
            (None, Some(_)) => Self::NameOrNumber,
            (None, None) => Self::Name,
        }
    }
}

pub fn commands() -> Vec<Command> {
    // A change request would copy the invitations' links into the audit log.
    vec![
        change(Admin, PATH, "Import a batch of members", import)
            .body_limit(BODY_BYTES_MAX)
            .without_change_request(),
        change(Admin, PRINTED_PATH, "Mark imported invitations as printed", mark_printed)
            .without_change_request(),
    ]
}

/// Staff need a second person for each link. API keys are refused earlier, for lack of a scope.
fn check_request(by: &Principal, items: usize) -> Result<(), Problem> {
    if !matches!(by, Principal::Operator) {
        return Err(Problem::forbidden("only the operator can run `hundi-gateway import`"));
    }
    if items > ROWS_MAX {
        return Err(Problem::input(format!("send at most {ROWS_MAX} at a time")));
    }
    Ok(())
}

async fn import(
    Call { app, by, .. }: Call,
    batch: MemberBatch,
) -> Result<MemberBatchOutcome, Problem> {
    check_request(&by, batch.rows.len())?;
    if let Some(days) = batch.valid_days {
        if !(1..=VALID_DAYS_MAX).contains(&days) {
            return Err(Problem::input(format!("`valid_days` is from 1 to {VALID_DAYS_MAX}")));
        }
        if batch.rows.iter().any(|it| it.existing_account().is_none()) {
            link_base(&app)?;
        }
    }
    if batch.rows.iter().any(|it| it.savings.is_some()) {
        links::core(&app).map_err(|_| {
            Problem::conflict(
                "the file has savings account numbers, but the bank has not connected its core: \
                 connect it, or name that column \"member number\" to import without links",
            )
        })?;
    }
    // On a task of its own, so that a rerun waits for the batch of a command that was killed.
    let task = tokio::spawn(async move {
        let mut progress = app.domain::<Importing>().0.lock().await;
        let needed = batch.rows.iter().map(Required::needed_for).max().unwrap_or_default();
        if progress.checked < needed {
            require_names(&app, needed).await?;
            progress.checked = needed;
        }
        let namesakes = match progress.unfinished.take() {
            Some((last, known)) if batch.rows.first().is_some_and(|it| it.row > last) => known,
            _ => app.with_db(Namesakes::read).await?,
        };
        let outcome = app.run_batch(run(&app, &batch, &namesakes)).await;
        let last = batch.rows.last().filter(|_| batch.rows.len() >= LINKED_ROWS_MAX);
        progress.unfinished = last.map(|it| (it.row, namesakes));
        outcome
    });
    task.await.map_err(Problem::internal)?
}

/// An account that a rebuild left without a name may be any row's, who would get a second one.
async fn require_names(app: &Service, needed: Required) -> Result<(), Problem> {
    let hasher = Hasher::load(app).await?;
    let nameless = app.with_db(move |db| {
        let mut nameless = Vec::new();
        if if_migrated(recoveries::all(db))?.is_empty() {
            return Ok(nameless);
        }
        let (accounts, closed) = (db.accounts()?, notes::all_closed(db)?);
        let open = accounts.iter().filter(|(id, _)| !is_house(id) && !closed.contains_key(id));
        for (id, _) in open.filter(|(id, row)| is_placeholder(id, &row.name)) {
            let is_numbered = needed == Required::NameOrNumber
                && member_numbers::digest_of(db, id)?.is_some_and(|it| hasher.has_key_of(&it));
            nameless.extend((!is_numbered).then(|| AccountNumber::from_account(id).to_string()));
        }
        Ok(nameless)
    });
    let nameless = nameless.await?;
    if nameless.is_empty() {
        return Ok(());
    }
    let first = match needed {
        Required::Name => "import the rows with member numbers in a file of their own, then ",
        _ => "",
    };
    Err(Problem::conflict(format!(
        "a rebuild has left accounts without names ({}), so these members may have accounts already: \
         {first}run `account rename` on each, and put it into the column \"hundi account\". The first are {}",
        nameless.len(),
        nameless[..nameless.len().min(NAMELESS_LISTED_MAX)].join(", ")
    )))
}

async fn run(
    app: &Service,
    batch: &MemberBatch,
    namesakes: &Namesakes,
) -> Result<MemberBatchOutcome, Problem> {
    let currency = match default_currency(app).await {
        Err(problem) if problem.is_retryable() => return Err(problem),
        found => found.ok(),
    };
    let hasher = Hasher::load(app).await?;
    let context = Context { app, batch, currency, hasher, namesakes };
    let each = Vec::from_iter(batch.rows.iter().map(|row| plan_or_reject(&context, row)));
    let planned: Vec<Result<Plan, String>> =
        stream::iter(each).buffered(CONCURRENT_ROWS).try_collect().await?;

    let (mut rows, mut plans, mut first_rows) = (Vec::new(), Vec::new(), BTreeMap::new());
    for (MemberRow { row, .. }, planned) in batch.rows.iter().zip(planned) {
        let plan = match planned {
            Ok(plan) => plan,
            Err(detail) => {
                rows.push(MemberOutcome::failed(*row, detail));
                continue;
            }
        };
        let mut keys = plan.keys.clone();
        keys.push(format!("account {}", plan.account));
        if let Some(first) = keys.iter().find_map(|it| first_rows.get(it)) {
            rows.push(MemberOutcome::repeated(*row, *first));
            continue;
        }
        first_rows.extend(keys.iter().map(|it| (it.clone(), *row)));
        let is_real = !(batch.dry_run && plan.is_unnamed);
        rows.push(MemberOutcome {
            row: *row,
            status: plan.status,
            detail: None,
            account: is_real.then(|| AccountNumber::from_account(&plan.account).to_string()),
            read: Some(plan.read.clone()),
            notes: plan.changes.notes.clone(),
            keys,
            is_invited: plan.invite.is_some(),
            invitation: None,
        });
        plans.push(plan);
    }
    if !batch.dry_run {
        let invitations = apply(app, &plans, batch.valid_days.unwrap_or_default()).await?;
        for (row, invitation) in rows.iter_mut().filter(|it| it.is_invited).zip(invitations) {
            row.invitation = Some(invitation);
        }
    }
    Ok(MemberBatchOutcome { bank: app.state.bank_name.clone(), rows })
}

/// A fault of the row fails only that row. An outage fails the batch.
async fn plan_or_reject(
    context: &Context<'_>,
    row: &MemberRow,
) -> Result<Result<Plan, String>, Problem> {
    match plan::plan(context, row).await {
        Err(problem) if problem.is_retryable() => Err(problem),
        planned => Ok(planned.map_err(|it| it.to_dto().detail)),
    }
}

/// Opens, links and invites. Returns the invitations in the order of `plans`.
async fn apply(app: &Service, plans: &[Plan], days: u16) -> Result<Vec<MemberInvitation>, Problem> {
    let now = app.clock.now();
    name_new_members(app, plans, now).await?;
    record_numbers(app, plans).await?;
    restore_names(app, plans).await?;

    let new = plans.iter().filter(|it| it.status == MemberStatus::New);
    let inputs = Vec::from_iter(new.map(|it| Input::OpenCustomer { customer: it.account }));
    let opened = inputs.len();
    if opened > 0 {
        app.bank.handle(inputs).await?;
    }
    let pairs = Vec::from_iter(plans.iter().filter_map(|it| Some((it.account, it.link.clone()?))));
    if !pairs.is_empty() {
        links::link_all(app, &pairs).await?;
    }

    let completed = complete_details(app, plans).await?;
    let moves = plans.iter().filter_map(|it| Some((it.account, it.changes.village.clone()?)));
    let moves = Vec::from_iter(moves);
    let moved = moves.len();
    residents::move_in(app, moves).await?;

    let (mut writes, mut invited) = (Writes::default(), Vec::new());
    let expires = now + u64::from(days) * 24 * 3600;
    for plan in plans {
        invited.extend(finish(app, plan, (now, expires), &mut writes)?);
    }
    commit(app, writes).await?;
    if opened + pairs.len() + invited.len() + completed + moved > 0 {
        let fields = json!({
            "opened": opened, "linked": pairs.len(), "invited": invited.len(),
            "completed": completed, "moved": moved,
        });
        let (entry, reason) = ((random()?, String::new()), "Import of members".to_owned());
        audit_log::record_completed(app, entry, PATH, &fields, reason).await?;
    }
    Ok(invited)
}

/// Stores what identifies each new member. If imports race on two gateways, the first writer of a key
/// wins, and the other import stops.
async fn name_new_members(app: &Service, plans: &[Plan], now: u64) -> Result<(), Problem> {
    let (mut writes, mut claims) = (Writes::default(), Vec::new());
    for plan in plans.iter().filter(|it| it.is_unnamed) {
        let details = (&plan.changes.details, &*plan.new_keys);
        writes.name((plan.account, &plan.row), details, now).map_err(Problem::internal)?;
        claims.extend(plan.new_keys.iter().map(|key| (key.clone(), plan.account)));
    }
    commit(app, writes).await?;
    let lost = app.with_db(move |db| {
        let mut writes = Writes::default();
        for (key, account) in claims {
            if KEYS.get(db, key.as_bytes())? != Some(account.0) {
                writes.discard(account);
            }
        }
        Ok(writes)
    });
    let lost = lost.await?;
    if lost.0.is_empty() {
        return Ok(());
    }
    commit(app, lost).await?;
    Err(Problem::conflict("another gateway is importing the same members: wait until it ends"))
}

/// Journals the numbers that identify members. New accounts share records, because a file may have
/// 100,000.
async fn record_numbers(app: &Service, plans: &[Plan]) -> Result<(), Problem> {
    let (mut new, mut facts) = (Vec::new(), Vec::new());
    for plan in plans.iter().filter(|it| it.digest.is_some()) {
        let number = RecordedNumber { account: plan.account.0, digest: plan.digest };
        if plan.status == MemberStatus::New {
            new.push(number);
        } else {
            facts.push(Fact::MemberNumber(number));
        }
    }
    let phone = |it: &Plan| Some(RecordedPhone { account: it.account.0, digest: it.phone_digest? });
    let phones = Vec::from_iter(plans.iter().filter_map(phone));
    facts.extend(Fact::for_imported_members(&new, &phones));
    record_all(app, facts).await
}

/// Names the accounts that a rebuild left with only a member number.
async fn restore_names(app: &Service, plans: &[Plan]) -> Result<(), Problem> {
    let nameless = Vec::from_iter(plans.iter().filter(|it| it.restores_name));
    if nameless.is_empty() {
        return Ok(());
    }
    let rows = Vec::from_iter(nameless.iter().map(|it| (it.account, it.row.clone())));
    app.with_db(move |db| db.name(&rows)).await?;
    app.state.invalidate_caches();
    for plan in nameless {
        cards::announce_change(app, plan.account).await;
    }
    Ok(())
}

/// Fills in the details that existing members lack. Returns the number of those members.
async fn complete_details(app: &Service, plans: &[Plan]) -> Result<usize, Problem> {
    let lacking = plans.iter().filter(|it| !it.is_unnamed && it.changes.has_details());
    let lacking = Vec::from_iter(lacking.map(|it| (it.account, it.changes.details.clone())));
    app.with_db(move |db| {
        for (account, new) in &lacking {
            let person = customer_details::person(db, account)?;
            customer_details::change(db, &person, |old| profile::completed(old, new))?;
        }
        Ok(lacking.len())
    })
    .await
}

/// Adds a member's last writes, and returns the invitation among them.
fn finish(
    app: &Service,
    plan: &Plan,
    (now, expires): (u64, u64),
    writes: &mut Writes,
) -> Result<Option<MemberInvitation>, Problem> {
    if !plan.is_unnamed {
        writes.identify(plan.account, &plan.new_keys).map_err(Problem::internal)?;
    }
    let Some(terms) = &plan.invite else {
        if plan.status == MemberStatus::New || plan.restores_stage {
            writes.stage(plan.account, Stage::Open).map_err(Problem::internal)?;
        }
        return Ok(None);
    };
    let (id, url) = new_link(link_base(app)?)?;
    let invitation = Invitation {
        id,
        name: plan.row.name.clone(),
        currency: plan.row.currency,
        limit: terms.limit.unwrap_or_default(),
        fund: Amount::default(),
        shows_name: terms.shows_name,
        expires,
        account: Some(plan.account),
        guest: None,
        confirmed: None,
    };
    if let Some(old) = terms.replaces {
        writes.withdraw(old, now);
    }
    writes.invite(&invitation, terms.limit.is_none(), now).map_err(Problem::internal)?;
    let (id, until) = (HEXLOWER.encode(&id.0), app.state.config.zone.moment(expires));
    Ok(Some(MemberInvitation { id, name: invitation.name, url, until }))
}

async fn commit(app: &Service, Writes(statements): Writes) -> Result<(), Problem> {
    if statements.is_empty() {
        return Ok(());
    }
    app.with_db(move |db| db.change(&statements).map(drop)).await
}

/// Records that invitations are safe in a file, so that no rerun replaces them. Returns those that
/// have not been replaced already.
async fn mark_printed(
    Call { app, by, .. }: Call,
    body: PrintedInvitations,
) -> Result<PrintedInvitations, Problem> {
    check_request(&by, body.ids.len())?;
    let _turn = app.domain::<Importing>().0.lock().await;
    let marked = app.with_db(move |db| {
        let (mut writes, mut ids) = (Writes::default(), Vec::new());
        for text in body.ids {
            let id = HEXLOWER.decode(text.as_bytes()).ok().and_then(|it| it.try_into().ok());
            let Some(id) = id else { continue };
            let Some(invitation) = invitations::find(db, &InvitationId(id))? else { continue };
            let account = invitation.customer();
            if let Some(Stage::Invited(last) | Stage::Printed(last)) = STAGES.get(db, &account.0)?
                && last == id
            {
                writes.stage(account, Stage::Printed(id))?;
                ids.push(text);
            }
        }
        db.change(&writes.0).map(|_| PrintedInvitations { ids })
    });
    marked.await
}
