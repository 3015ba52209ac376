//! Versioned records: orders and external payments, whose every change appends the next version to
//! the journal.
//!
//! The journal accepts each version once, so of two racing changes one has no effect, and must
//! decide again.

use crate::Service;
use crate::error::Problem;
use futures::FutureExt;
use hundi_gateway_runtime::bank::handle::AskBankError;
use hundi_gateway_types::base::error_code::ErrorCode;
use hundi_journal::bank::HandleError;
use hundi_journal::operation::OperateError;

const ATTEMPTS_MAX: usize = 32;

/// Repeats `step` until it returns a value. A step loads the record and either finds its work done,
/// or tries to commit the next version and returns `None`.
pub async fn update<T, F>(step: impl Fn() -> F) -> Result<T, Problem>
where
    F: Future<Output = Result<Option<T>, Problem>> + Send,
{
    for _ in 0..ATTEMPTS_MAX {
        if let Some(done) = step().boxed().await? {
            return Ok(done);
        }
    }
    Err(Problem::unavailable("other requests are changing this order: try again")
        .with_code(ErrorCode::OrderBusy))
}

/// Returns whether a commit took effect: `false` if another has written the same version first.
pub fn is_committed<T>(done: Result<T, AskBankError>) -> Result<bool, AskBankError> {
    match done {
        Err(AskBankError::Refused(HandleError::Operate(OperateError::Reference))) => Ok(false),
        done => done.map(|_| true),
    }
}

/// Filters out records that are in the database but not in the journal, as after restoring only the
/// journal from backup.
pub async fn retain_journalled<T: Send + 'static>(
    app: &Service,
    mut all: Vec<T>,
    record_id: fn(&T) -> [u8; 16],
) -> Result<Vec<T>, Problem> {
    let (past, network) = (app.bank.ask(|bank| bank.past().clone()).await?, app.network);
    app.with_journal(move |journal| {
        all.retain(|it| past.record(&network, record_id(it)).is_some());
        journal.sound().map(|()| all)
    })
    .await
}
