//! Recovery records of disputes and fraud flags. Both lower score-based limits, which would rise
//! again if a restore lost them.

use super::{OPEN, Review, SCORE_REVIEWS, save_review_stmts};
use crate::db::complaints::{LOST_TEXT, decide_stmts};
use crate::db::rows::SqlStatement;
use crate::db::{Database, erase};
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_types::dto::risk::{ReviewCause, ReviewedPayment, State};
use hundi_journal::account::CustomerId;

/// A review without its note, because the journal cannot be erased.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct ReviewOutline {
    pub id: String,
    account: CustomerId,
    cause: ReviewCause,
    created_at: u64,
    /// The payment's ID, currency and amount.
    payment: Option<(String, String, u64)>,
    /// Whether the review was confirmed or cleared, and when. `None` records its creation.
    pub decision: Option<(bool, u64)>,
}

impl ReviewOutline {
    pub fn new(account: CustomerId, review: &Review) -> Self {
        let payment = review.payment.clone().map(|it| (it.id, it.currency, it.amount_minor));
        let (id, cause, created_at) = (review.id.clone(), review.matter, review.at);
        Self { id, account, cause, created_at, payment, decision: None }
    }

    pub fn decided(self, is_confirmed: bool, at: u64) -> Self {
        Self { decision: Some((is_confirmed, at)), ..self }
    }

    /// Builds the statements that store the decision, and the review if a restore has lost it. A
    /// dispute's decision also answers its complaint.
    pub fn store_stmts(&self, db: &dyn Database) -> Result<Vec<SqlStatement>, StoreError> {
        let mut review = match SCORE_REVIEWS.get(db, self.id.as_bytes())? {
            Some(stored) if self.decision.is_some() => stored,
            None if !erase::is_erased(db, &self.account)? => self.to_review(),
            _ => return Ok(Vec::new()),
        };
        let mut all = Vec::new();
        if let Some((is_confirmed, at)) = self.decision {
            review.state = if is_confirmed { State::Confirmed } else { State::Cleared };
            review.closed = Some(at);
            if self.cause == ReviewCause::Dispute {
                all = decide_stmts(db, &self.id, (is_confirmed, at))?;
            }
        }
        Ok([all, save_review_stmts(&review)?].concat())
    }

    fn to_review(&self) -> Review {
        let payment = self.payment.clone().map(|(id, currency, amount_minor)| ReviewedPayment {
            id,
            currency,
            amount_minor,
            to: None,
            to_name: None,
        });
        Review {
            payment,
            note: Some(LOST_TEXT.to_owned()),
            ..Review::new(self.id.clone(), self.cause, self.account, self.created_at)
        }
    }
}

/// Deletes the reviews whose note is lost, so that a backup's rows can take their place. The journal
/// brings back the others.
pub fn forget_outlines(db: &dyn Database) -> Result<(), StoreError> {
    let all = SCORE_REVIEWS.all(db)?;
    let lost = all.iter().filter(|it| it.note.as_deref() == Some(LOST_TEXT));
    let forget = |id| [SCORE_REVIEWS.forgetting(id), OPEN.forgetting(id)];
    db.change(&Vec::from_iter(lost.flat_map(|it| forget(it.id.as_bytes())))).map(drop)
}
