//! Posting: checks an [`Instruction`] and writes it to the journal.

use super::instruction::{Instruction, PauseCheck};
use super::{kill_switches, lookup};
use crate::Service;
use crate::current_customer::{Customer, find_open_account};
use crate::error::Problem;
use crate::safety::projection;
use futures::{StreamExt, stream};
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_storage::db::{Database, customer_details, payments, slips};
use hundi_gateway_types::base::bounds::REQUESTS_MAX;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_gateway_types::base::house::is_house;
use hundi_gateway_types::dto::customer_details::PausedBy;
use hundi_journal::input::Input;

/// Enough postings to share a commit, and few enough to leave room in the bank's queue.
const CONCURRENT_POSTINGS: usize = REQUESTS_MAX / 4;
/// Few enough to leave database connections to customers.
const CONCURRENT_CHECKS: usize = 4;

/// An instruction that has passed its checks.
#[must_use]
pub struct CheckedInstruction(pub Instruction);

/// The result of posting: the time of the first new journal event, or `None` for a duplicate
/// instruction.
pub type PostResult = Result<Option<u64>, AskBankError>;

pub fn paused() -> Problem {
    Problem::forbidden("your account is paused: resume it under \"Your details\", or ask your bank")
        .with_code(ErrorCode::Paused)
}

/// The refusal during a cooling-off period that lasts `until` then.
pub fn cooling_off(app: &Service, until: u64) -> Problem {
    let (day, time) = (app.state.config.zone.day(until), app.state.config.zone.time(until));
    let detail = format!(
        "your wallet was just replaced: until {day}, {time}, it pays only from its offline limit. Log in with your password, or ask your bank"
    );
    let refused = Problem::forbidden(detail).with_code(ErrorCode::CoolingOff);
    refused.with_params(serde_json::json!({ "until": until }))
}

impl Customer {
    /// Fails if payments are paused, or wait for the end of a cooling-off period.
    pub fn check_unpaused(&self, app: &Service) -> Result<(), Problem> {
        PauseCheck::of_session(self).check_session(app)
    }
}

impl PauseCheck {
    fn check_session(self, app: &Service) -> Result<(), Problem> {
        match self {
            Self::Session { is_paused: true, .. } => Err(paused()),
            Self::Session { cooling_off_until: Some(until), .. } if until > app.clock.now() => {
                Err(cooling_off(app, until))
            }
            _ => Ok(()),
        }
    }
}

impl Instruction {
    /// Checks and posts the instruction. The outer error is a failed check; the inner one comes
    /// from the journal.
    pub async fn post(self, app: &Service) -> Result<PostResult, Problem> {
        self.check(app).await?.post(app).await
    }

    /// Checks and posts independent instructions, which share commits. Returns each one's refusal, if
    /// any. Fails as a whole if an outcome is unknown, and can then be repeated.
    pub async fn post_all(app: &Service, all: Vec<Self>) -> Result<Vec<Option<Problem>>, Problem> {
        let checks = Vec::from_iter(all.into_iter().map(|it| it.check(app)));
        let checked: Vec<_> = stream::iter(checks).buffered(CONCURRENT_CHECKS).collect().await;
        let (mut refusals, mut memos, mut posts, mut places) =
            (Vec::new(), Vec::new(), Vec::new(), Vec::new());
        for (at, checked) in checked.into_iter().enumerate() {
            match checked {
                Ok(mut it) => {
                    let memo = it.0.memo.take();
                    places.push((at, it.0.reference, memo.as_ref().map(|(key, _)| *key)));
                    memos.extend(memo);
                    posts.push(it.post(app));
                    refusals.push(None);
                }
                Err(problem) if problem.is_retryable() => return Err(problem),
                Err(problem) => refusals.push(Some(problem)),
            }
        }
        app.with_db(move |db| payments::save_memos(db, &memos)).await?;
        let posted: Vec<_> = stream::iter(posts).buffered(CONCURRENT_POSTINGS).collect().await;
        for ((at, reference, memo_key), posted) in places.into_iter().zip(posted) {
            let Err(problem) = posted?.map_err(Problem::from) else { continue };
            if problem.is_retryable() {
                return Err(problem);
            }
            if let Some(key) = memo_key
                && lookup::find_posted(app, reference).await?.is_none()
            {
                app.with_db(move |db| payments::delete_memo(db, &key)).await?;
            }
            refusals[at] = Some(problem);
        }
        Ok(refusals)
    }

    /// Checks for a paused payer, kill switches and a closed payee account. A retry of a posted
    /// instruction passes, so that it gets the original result.
    pub async fn check(self, app: &Service) -> Result<CheckedInstruction, Problem> {
        match self.run_checks(app).await {
            Err(refused)
                if refused.is_server_error()
                    || lookup::find_posted(app, self.reference).await?.is_none() =>
            {
                Err(refused)
            }
            _ => Ok(CheckedInstruction(self)),
        }
    }

    async fn run_checks(&self, app: &Service) -> Result<(), Problem> {
        match self.pause {
            PauseCheck::Session { .. } => self.pause.check_session(app)?,
            PauseCheck::Account(payer)
                if app.with_db(move |it| customer_details::paused(it, &payer)).await?.is_some() =>
            {
                return Err(Problem::conflict("the payer's account is paused: resume it first")
                    .with_code(ErrorCode::Paused));
            }
            PauseCheck::ByBank(payer) => {
                let pause = app.with_db(move |it| customer_details::paused(it, &payer)).await?;
                if pause.is_some_and(|it| it.by == PausedBy::Bank) {
                    return Err(Problem::conflict(
                        "the bank has paused the payer's account: try again later",
                    )
                    .with_code(ErrorCode::Paused));
                }
            }
            _ => {}
        }
        if let Some((account, ways)) = self.switches {
            for way in ways {
                kill_switches::check(app, account, *way).await?;
            }
        }
        match self.payee {
            // Customers may not pay the bank's internal (house) accounts. `PauseCheck::Session`
            // identifies a customer's own request.
            Some(payee) if is_house(&payee) && matches!(self.pause, PauseCheck::Session { .. }) => {
                let detail =
                    "this money would go to the bank's own account: pay the person directly";
                Err(Problem::conflict(detail).with_code(ErrorCode::HouseAccount))
            }
            Some(payee) if find_open_account(app, payee).await?.is_none() => {
                Err(Problem::conflict(
                    "the payee's account was closed: ask its owner how to pay them now",
                )
                .with_code(ErrorCode::Closed))
            }
            _ => Ok(()),
        }
    }
}

impl CheckedInstruction {
    /// Posts the instruction to the journal. Stores its memo and cash slip in the database first,
    /// so that the posting never appears without them, and deletes them if the journal rejects it.
    pub async fn post(self, app: &Service) -> Result<PostResult, Problem> {
        let Instruction {
            input,
            reference,
            recalled,
            intent,
            claim,
            records,
            unused_record,
            memo,
            slip,
            ..
        } = self.0;
        let (memo_key, has_notes) =
            (memo.as_ref().map(|(key, _)| *key), memo.is_some() || slip.is_some());
        if has_notes {
            let store = move |db: &dyn Database| {
                memo.map_or(Ok(()), |(key, memo)| payments::save_memo(db, &key, &memo))?;
                slip.map_or(Ok(()), |slip| slips::save(db, &reference, &slip))
            };
            app.with_db(store).await?;
        }
        let first = (!recalled.is_empty()).then_some(Input::Submit { items: recalled });
        let unused =
            Vec::from_iter(unused_record.into_iter().chain(claim.as_ref().map(|it| it.id)));
        let mut inputs = Vec::from_iter(first.into_iter().chain(intent.map(|it| *it)));
        inputs.extend(claim.map(|it| Input::Note(*it)));
        let index = inputs.len();
        inputs.extend([input].into_iter().chain(records));
        let done = app.bank.handle_unless_recorded(unused, inputs).await;
        // A rejected retry must not delete the memo and cash slip number of the original posting.
        if has_notes
            && matches!(&done, Err(AskBankError::Refused(_)))
            && lookup::find_posted(app, reference).await?.is_none()
        {
            let delete = move |db: &dyn Database| {
                memo_key.map_or(Ok(()), |key| payments::delete_memo(db, &key))?;
                slips::delete(db, &reference)
            };
            app.with_db(delete).await?;
        }
        let event =
            done.map(|all| all.into_iter().nth(index).and_then(|it| it.events.into_iter().next()));
        if matches!(&event, Ok(Some(event)) if event.change.is_projected()) {
            projection::catch_up(app).await?;
        }
        Ok(event.map(|event| event.map(|it| it.at)))
    }
}
