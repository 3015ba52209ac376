//! Follow-up after a restore: its audit log entry, and the tasks that a rebuild leaves for
//! back-office staff.

use super::rebuild::accounts::ExportedOperation;
use crate::config::settings::Settings;
use hundi_gateway_storage::db::change_requests::{self, ChangeRequest};
use hundi_gateway_storage::db::collections::Collection;
use hundi_gateway_storage::db::external::QUOTES;
use hundi_gateway_storage::db::{Database, if_migrated};
use hundi_gateway_storage::journal::StoreError;
use hundi_gateway_types::base::format::show_moment;
use hundi_gateway_types::dto::change_requests::State;
use hundi_journal::bank::Bank;
use hundi_journal::input::{Operation, OperationKind};
use hundi_journal::rebuild::Missing;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::BTreeSet;

/// Open follow-up tasks from a rebuild, keyed by [`Task::id`].
pub const TASKS: Collection<Task> = Collection::of_work("restore task");
/// References of the operations that a rebuild deferred to follow-up tasks. They are in the
/// recovery log but not yet in the journal, which must not halt the bank.
const DEFERRED: Collection<[u8; 16]> = Collection::of("deferred operation");

/// Ends the task about lost money. The gateway cannot know which days staff have exported.
const EXPORT_AGAIN: &str = "If you load your general ledger from CSV files, run `general-ledger \
    export` again for that day and all later ones, and replace what you had loaded";
/// Books without the bank's signed records cannot tell which enrolments they lack.
const LOST_DEVICES: &str = "If the books lack a device that joined since then, its sales wait in \
    `suspense`. Do not enrol it again: run `rebuild` with its `hundi export`, which pays them";

/// A follow-up task for work that a journal rebuild could not finish.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Task {
    pub detail: String,
    /// The condition that completes the task automatically. If `None`, staff must close it.
    pub trigger: Option<Trigger>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Trigger {
    /// The task completes when this operation is posted. Posting is retried until the ledger
    /// accepts it.
    Operation(ExportedOperation),
    /// The task completes when the lost settled payments under this device's grant are back in the
    /// journal.
    Payments { author: [u8; 32], grant: u16 },
}

impl Task {
    /// Derives a deterministic task id, so that a repeated rebuild creates no duplicates.
    pub fn id(&self) -> [u8; 16] {
        let about = self.trigger.as_ref().map_or_else(|| json!(self.detail), |it| json!(it));
        let hash = blake3::hash(about.to_string().as_bytes());
        std::array::from_fn(|at| hash.as_bytes()[at])
    }

    fn manual(detail: String) -> Self {
        Self { detail, trigger: None }
    }

    /// Converts data that a rebuild found missing into a follow-up task. `failed` is the operation
    /// that could not be replayed.
    pub(super) fn of_missing(
        bank: &Bank,
        (missing, description): (&Missing, &str),
        failed: Option<&Operation>,
    ) -> Option<Self> {
        let (advice, trigger) = match (missing, failed.filter(|it| is_retried(it))) {
            // No task is needed: debts are listed from the ledger, and missing log entries that
            // moved money are also reported as `Settled`.
            (Missing::PaidIn(..) | Missing::Entries(..), _) => return None,
            (Missing::Settled(author, serial, _), _) => (
                "They return when the payer's or a payee's phone connects",
                Some(Trigger::Payments { author: author.key.0, grant: serial.0 }),
            ),
            (_, Some(operation)) => (
                "They are posted as soon as the payments and clearings before them are back",
                Some(Trigger::Operation(ExportedOperation::from_operation(
                    operation,
                    bank.number(),
                ))),
            ),
            (Missing::Operation(_), None) => {
                ("Pay the amount by transfer, if it is still owed", None)
            }
            (Missing::Grant(..) | Missing::Receipt(..), None) => {
                ("Get `hundi export` from the device, and run `rebuild` with it", None)
            }
        };
        Some(Self { detail: format!("Missing: {description}. {advice}"), trigger })
    }

    pub(super) fn deferred_reference(&self) -> Option<[u8; 16]> {
        match &self.trigger {
            Some(Trigger::Operation(operation)) => operation.reference(),
            _ => None,
        }
    }
}

/// Returns whether a failed operation is worth retrying, because it may only be waiting for lost
/// offline payments or clearings to be resubmitted.
fn is_retried(operation: &Operation) -> bool {
    use OperationKind::{PayOut, ReceiveWindow, Recover, SettleWindow, TakeBack, WriteOff};
    matches!(
        operation.kind,
        SettleWindow(_) | ReceiveWindow(_) | WriteOff(_) | Recover(_) | TakeBack | PayOut { .. }
    )
}

/// Summary of the data that a journal rebuild could not recover.
#[derive(Clone, Copy, Debug)]
pub(super) struct Lost {
    /// Time up to which the old journal was complete, in Unix seconds.
    pub(super) since: u64,
    pub(super) has_operations_file: bool,
    /// Whether the bank's signed records, which include its freezes, lay beside that file.
    pub(super) has_records: bool,
    /// The number of accounts whose customer name was lost.
    pub(super) names: usize,
}

/// Lists the checks that staff must make because changes are lost.
pub(super) fn checklist(bank: &Bank, settings: &Settings, lost: Lost) -> Vec<Task> {
    let since = show_moment(lost.since);
    let money = if lost.has_operations_file {
        format!(
            "Compare the last slips with the books: cash, online payments and transfers after {since} \
             were replayed, but those of the last second may be missing"
        )
    } else {
        format!(
            "Enter again the cash, online payments and transfers after {since} that the books \
             lack: compare each with its slip or statement first. Without an operations file they \
             are lost, as are vouchers, tokens, pauses, revocations and complaints from that period"
        )
    };
    let money = format!("{money}. {EXPORT_AGAIN}");
    let names = (lost.names > 0).then(|| {
        format!(
            "Rename the accounts that show a number because their name was lost ({}). `rebuild` \
             lists them as UNNAMED. Importing members again names those with a member number",
            lost.names
        )
    });
    let settings_lost =
        if lost.has_operations_file { "" } else { ", limits, village terms and risk settings" };
    let freezes = if lost.has_operations_file && lost.has_records {
        "Freezes were recovered: check only those of the last minutes before the loss".to_owned()
    } else {
        format!(
            "Repeat the freezes{settings_lost} that staff decided after {since}. {LOST_DEVICES}"
        )
    };
    let decisions = format!(
        "{freezes}. Pending change requests were declined and unused invitations withdrawn: make \
         them again if needed"
    );
    let rails =
        settings.has_rails().then(|| format!("Run `rail reconcile` for each day since {since}"));
    let all = [Some(money), Some(decisions), names, rails];
    all.into_iter().flatten().map(Task::manual).chain(clearing_files(bank)).collect()
}

/// Returns the task that stops clearing by file, unless the bank is alone in its network. Books that
/// have lost a clearing would sign its number again, and the other bank would refuse that file and
/// all later ones.
pub fn clearing_files(bank: &Bank) -> Option<Task> {
    // The text determines the ID by which an open task is found.
    let detail = "Run `clearing take` on your own clearing files that the books may lack, oldest \
        first, then on the other banks'. Members' clearings return by themselves. Clearing by \
        file is refused until you close this task. A bank that has never cleared can close it at once";
    (bank.network().definition().banks.len() > 1).then(|| Task::manual(detail.to_owned()))
}

/// Returns the task that a resume leaves if the bank had halted for a grant. The next rebuild ends it.
pub fn unfunded_grants() -> Task {
    // The text determines the ID by which an open task is found.
    let detail = "The bank resumed without some of its grants, and payments under them wait. Stop \
        the gateway, and run `rebuild`, which funds them. If a stolen key signed them, retire it \
        and close this task instead";
    Task::manual(detail.to_owned())
}

/// Voids the quotes of books that may lack their last changes after the Unix time `until`, and
/// lists what staff must check.
pub(super) fn after_unconfirmed_restore(
    db: &dyn Database,
    settings: &Settings,
    until: u64,
) -> Result<(), StoreError> {
    let since = show_moment(until);
    let money = format!(
        "Compare the slips after {since} with the books, and enter again the cash, transfers and \
         decisions that they lack. {EXPORT_AGAIN}. {LOST_DEVICES}"
    );
    let rails = settings.has_rails().then(|| {
        format!("Run `rail reconcile` for each day since {since}: a provider may have paid out money that the books still show")
    });
    void_quotes(db)?;
    save(db, &Vec::from_iter([money].into_iter().chain(rails).map(Task::manual)))
}

/// A quote that the lost books had paid would be paid again.
fn void_quotes(db: &dyn Database) -> Result<(), StoreError> {
    if_migrated(db.change(&[QUOTES.forgetting_before(&[u8::MAX; 17])])).map(drop)
}

/// Declines pending change requests, withdraws unused invitations and voids quotes. A database
/// restored from backup may show them as open although they were declined or used since.
pub(super) fn cancel_pending(db: &dyn Database, now: u64) -> Result<(), StoreError> {
    void_quotes(db)?;
    let reason = "Declined by a restore from backup, which may have lost its decision";
    change_requests::decline_pending(db, "", reason, now)?;
    let mut unused =
        db.invitations()?.into_iter().filter(|it| it.guest.is_none() && it.expires > now);
    unused.try_for_each(|invitation| db.withdraw(&invitation.id, now))
}

/// Stores open tasks.
pub fn save(db: &dyn Database, tasks: &[Task]) -> Result<(), StoreError> {
    let mut statements = Vec::new();
    for task in tasks {
        statements.extend([TASKS.forgetting(&task.id()), TASKS.adding(&task.id(), None, task)?]);
        statements.extend(
            task.deferred_reference().map(|it| DEFERRED.adding(&it, None, &it)).transpose()?,
        );
    }
    db.change(&statements).map(drop)
}

/// Returns the references of all operations that a rebuild deferred to follow-up tasks.
pub fn deferred(db: &dyn Database) -> Result<BTreeSet<[u8; 16]>, StoreError> {
    Ok(DEFERRED.all(db)?.into_iter().collect())
}

/// The source of a restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Method {
    Mirror,
    Offsite,
    Database,
    Rebuild,
}

/// Adds a restore to the audit log. `until` is the time up to which the journal was complete, in
/// Unix seconds.
pub(super) fn log(
    db: &dyn Database,
    (method, now_micros): (Method, u64),
    until: u64,
    remaining: &[String],
) -> Result<(), StoreError> {
    let is_complete = remaining.is_empty();
    let body =
        json!({ "source": method, "complete": is_complete, "last_event": show_moment(until) });
    let hash = blake3::hash(format!("restore {now_micros} {body}").as_bytes());
    let entry = ChangeRequest {
        id: std::array::from_fn(|at| hash.as_bytes()[at]),
        asked: now_micros,
        who: String::new(),
        path: "/v1/restore".to_owned(),
        body: body.to_string(),
        reason: if is_complete { "Nothing remains to do".to_owned() } else { remaining.join(". ") },
        state: State::Done,
        answer: "{}".to_owned(),
        colleague: String::new(),
        colleague_reason: String::new(),
        decided: now_micros / 1_000_000,
        account: String::new(),
    };
    if_migrated(change_requests::add(db, &entry))
}
