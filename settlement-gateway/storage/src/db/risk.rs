//! Risk storage: payment rules, scoring models, shop locations, score-based limits and reviews.

mod outline;

pub use outline::{ReviewOutline, forget_outlines};

use super::collections::Collection;
use super::feed::Notice;
use super::rows::SqlStatement;
use super::{Database, InvitationId};
use crate::journal::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_gateway_types::base::bounds::DB_PAGE_ROWS;
use hundi_gateway_types::dto::risk::{self as dto, Model, ReviewCause, ReviewedPayment, State};
use hundi_journal::account::CustomerId;
use hundi_journal::fact::DATA_BYTES_MAX;
use hundi_ledger::codec;
use hundi_risk::card::{Card, Step};
use hundi_risk::facts::Input;
use hundi_risk::flows::FlowRule;
use hundi_risk::place::Place;
use hundi_risk::rules::{Action, Rule, RuleMatch};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// Payment rules, keyed by name. Read as raw JSON, because newer releases may add rules that this
/// one does not know.
const RULES: Collection<Value> = Collection::of("payment rule");
/// Flow rules, likewise.
const FLOW_RULES: Collection<Value> = Collection::of("flow rule");
/// Scoring models, keyed by model number.
const MODELS: Collection<Model> = Collection::of("risk model");
/// The scorecards of the models that were activated, keyed by model number. They come from the
/// journal, and so outlast a restore that loses their models.
const CARDS: Collection<Card> = Collection::of("risk card");
/// Two values: the number of the active scoring model, and the last journal event up to which
/// offline payments have been screened against the risk rules.
const NUMBERS: Collection<u64> = Collection::of("risk");
const IN_USE: &[u8] = b"model";
const WATCHED: &[u8] = b"watched";
/// Shop locations, keyed by account.
const PLACES: Collection<Place> = Collection::of("place");
/// Devices whose offline spending limit follows the customer's risk score, keyed by device and
/// indexed by account.
pub const SCORED_DEVICES: Collection<ScoredDevice> = Collection::of_work("by score");
/// Enrolment invitations whose device gets an offline spending limit that follows the customer's
/// risk score, keyed by invitation id.
pub(super) const INVITED: Collection<bool> = Collection::of("invited by score");
/// Manual review cases that affect an account's risk score and, in `HELD`, those for payments held
/// in escrow. Both are keyed by id and indexed by account.
const SCORE_REVIEWS: Collection<Review> = Collection::of("mark");
const HELD: Collection<Review> = Collection::of("held payment");
/// Index of all reviews that are still open, including those of held payments.
pub const OPEN: Collection<OpenReview> = Collection::of_work("open review");

/// A risk rule for screening payments. `after` is the number of the last journal event before the
/// rule was enabled; only later payments are screened.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct StoredRule {
    pub rule: Rule,
    pub after: u64,
    /// Whether staff have never chosen the rule's amount, so that each currency's default applies.
    #[serde(default)]
    pub has_default_amount: bool,
}

/// A change of a fraud rule, as the journal records it.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct RuleChange {
    pub name: String,
    /// [`StoredRule::after`], or `None` for a flow rule.
    pub after: Option<u64>,
    /// The stored form, in JSON.
    body: String,
}

impl RuleChange {
    pub fn of_rule(set: &StoredRule) -> Self {
        let (name, body) = (set.rule.name().to_owned(), json!(set).to_string());
        Self { name, after: Some(set.after), body }
    }

    pub fn of_flow_rule(set: &FlowRule) -> Self {
        Self { name: set.rule.name().to_owned(), after: None, body: json!(set).to_string() }
    }

    pub fn store_stmts(&self) -> Result<Vec<SqlStatement>, StoreError> {
        let mut body: Value =
            serde_json::from_str(&self.body).map_err(|_| StoreError::invalid_row("fraud rule"))?;
        self.after.inspect(|after| body["after"] = json!(after));
        let rules = if self.after.is_some() { &RULES } else { &FLOW_RULES };
        put(rules, (self.name.as_bytes(), None), Some(&body))
    }
}

/// The activation of a scoring model, as the journal records it.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct ActiveModel {
    model: u32,
    base: i16,
    /// The lower bounds and points of each input's steps, in the order of [`Input::ALL`].
    steps: Vec<Vec<(u32, i16)>>,
}

impl ActiveModel {
    /// Returns `None` if the scorecard is too large for a recovery record, which no trained one is.
    pub fn new(model: u32, card: &Card) -> Option<Self> {
        let row = |input| {
            card.steps.get(input).into_iter().flatten().map(|it| (it.from, it.points)).collect()
        };
        let new = Self { model, base: card.base, steps: Input::ALL.iter().map(row).collect() };
        (codec::encode(&new).len() <= DATA_BYTES_MAX).then_some(new)
    }

    pub fn store_stmts(&self) -> Result<Vec<SqlStatement>, StoreError> {
        let step = |&(from, points): &(u32, i16)| Step { from, points };
        let rows = Input::ALL.into_iter().zip(&self.steps).filter(|(_, row)| !row.is_empty());
        let steps = rows.map(|(input, row)| (input, row.iter().map(step).collect())).collect();
        let card = Card { base: self.base, steps };
        let mut all = put(&CARDS, (&self.model.to_be_bytes(), None), Some(&card))?;
        all.extend(put(&NUMBERS, (IN_USE, None), Some(&self.model.into()))?);
        Ok(all)
    }
}

/// A device whose offline spending limit follows the customer's risk score. The current limit is
/// also stored like one set by staff, so that older releases without scoring can renew it when it
/// expires.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScoredDevice {
    pub device: [u8; 32],
    pub account: [u8; 16],
    /// Offline spending limits that risk scoring has set or is about to set. If the device has any
    /// other limit, staff overrode it on an older gateway release that does not update this record.
    pub limits: Vec<u64>,
}

/// Index entry for a review that awaits a decision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenReview {
    pub id: String,
    /// For a held payment, the time at which the money returns to the payer.
    pub until: Option<u64>,
}

/// A held payment, dispute or fraud flag, as stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Review {
    /// The review ID. For a held payment, it equals the payment ID.
    pub id: String,
    /// The cause of the review.
    pub matter: ReviewCause,
    /// The review's current state.
    pub state: State,
    /// The account under review.
    pub account: String,
    /// The customer's name.
    #[serde(default)]
    pub name: String,
    /// When the review was opened, in Unix seconds.
    pub at: u64,
    /// The payment under review, if any.
    pub payment: Option<ReviewedPayment>,
    /// The fraud rules that the payment triggered.
    pub rules: Vec<RuleMatch>,
    /// The note entered by staff.
    pub note: Option<String>,
    /// When a held payment is refunded automatically, in Unix seconds.
    pub until: Option<u64>,
    /// When the review was closed, in Unix seconds.
    pub closed: Option<u64>,
}

impl Review {
    /// Creates an open review with no payment, matched rules or note.
    pub fn new(id: String, matter: ReviewCause, account: CustomerId, at: u64) -> Self {
        Self {
            id,
            matter,
            state: State::Open,
            account: account.to_string(),
            name: String::new(),
            at,
            payment: None,
            rules: Vec::new(),
            note: None,
            until: None,
            closed: None,
        }
    }
}

impl From<Review> for dto::Review {
    fn from(it: Review) -> Self {
        Self {
            id: it.id,
            matter: it.matter,
            status: it.state,
            account: it.account,
            name: it.name,
            created_at: it.at,
            payment: it.payment,
            rules: it.rules,
            note: it.note,
            expires_at: it.until,
            closed: it.closed,
            complainant: None,
            refund: None,
        }
    }
}

/// Builds the statements that replace a record, or delete it if `new` is `None`.
fn put<T: Serialize + DeserializeOwned + PartialEq>(
    collection: &Collection<T>,
    (id, about): (&[u8], Option<[u8; 16]>),
    new: Option<&T>,
) -> Result<Vec<SqlStatement>, StoreError> {
    let added = new.map(|new| collection.adding(id, about, new)).transpose()?;
    Ok([collection.forgetting(id)].into_iter().chain(added).collect())
}

pub fn rules(db: &dyn Database) -> Result<Vec<StoredRule>, StoreError> {
    Ok(RULES.all(db)?.into_iter().filter_map(|it| serde_json::from_value(it).ok()).collect())
}

pub fn flow_rules(db: &dyn Database) -> Result<Vec<FlowRule>, StoreError> {
    Ok(FLOW_RULES.all(db)?.into_iter().filter_map(|it| serde_json::from_value(it).ok()).collect())
}

pub fn has_enabled_rule(db: &dyn Database) -> Result<bool, StoreError> {
    Ok(rules(db)?.iter().any(|it| it.rule.action != Action::Off)
        || flow_rules(db)?.iter().any(|it| it.action != Action::Off))
}

pub fn models(db: &dyn Database) -> Result<Vec<Model>, StoreError> {
    MODELS.all(db)
}

/// Stores a risk scoring model under the first unused model number above `new.model`. If it finds
/// an identical model on the way, it returns that one, so a retry stores no duplicate.
pub fn save_model(db: &dyn Database, mut new: Model) -> Result<Model, StoreError> {
    loop {
        new.model += 1;
        if CARDS.get(db, &new.model.to_be_bytes())?.is_some_and(|it| it != new.learned.card) {
            continue;
        }
        let stored = MODELS.add(db, &new.model.to_be_bytes(), None, new.clone())?;
        if (&stored.learned.card, stored.learned.cases) == (&new.learned.card, new.learned.cases) {
            return Ok(stored);
        }
    }
}

/// Returns a model's scorecard. Model 0 is the built-in default.
pub fn load_scorecard(db: &dyn Database, model: u32) -> Result<Option<Card>, StoreError> {
    if model == 0 {
        return Ok(Some(Card::usual()));
    }
    let id = model.to_be_bytes();
    Ok(CARDS.get(db, &id)?.or(MODELS.get(db, &id)?.map(|it| it.learned.card)))
}

pub fn active_model(db: &dyn Database) -> Result<u32, StoreError> {
    Ok(NUMBERS.get(db, IN_USE)?.and_then(|it| it.try_into().ok()).unwrap_or(0))
}

pub fn screening_cursor(db: &dyn Database) -> Result<u64, StoreError> {
    Ok(NUMBERS.get(db, WATCHED)?.unwrap_or(0))
}

pub fn set_screening_cursor(db: &dyn Database, event: u64) -> Result<(), StoreError> {
    NUMBERS.update(db, (WATCHED, None), |_| event).map(drop)
}

/// When each offline sale above the bank's maximum arrived, keyed by its place in its payer's log.
/// It is not erased with the payer, because the monthly report counts it.
pub const OVER_MAXIMUM: Collection<u64> = Collection::of("sale over maximum");

pub fn place(db: &dyn Database, shop: &CustomerId) -> Result<Option<Place>, StoreError> {
    PLACES.get(db, &shop.0)
}

pub fn set_place(
    db: &dyn Database,
    shop: &CustomerId,
    place: Option<Place>,
) -> Result<(), StoreError> {
    db.change(&put(&PLACES, (&shop.0, Some(shop.0)), place.as_ref())?).map(drop)
}

pub fn save_scored_device(db: &dyn Database, new: &ScoredDevice) -> Result<(), StoreError> {
    db.change(&put(&SCORED_DEVICES, (&new.device, Some(new.account)), Some(new))?).map(drop)
}

/// Marks an invitation so that the invited device's offline limit follows the risk score.
pub fn mark_invitation_scored(db: &dyn Database, id: &InvitationId) -> Result<(), StoreError> {
    INVITED.add(db, &id.0, None, true).map(drop)
}

/// Returns which of these invitations grant a score-based offline limit. It may add others.
pub fn scored_invitations(
    db: &dyn Database,
    ids: &[InvitationId],
) -> Result<BTreeSet<[u8; 32]>, StoreError> {
    // For a long list, one scan is cheaper than a query for each.
    if ids.len() > DB_PAGE_ROWS {
        return INVITED.rest(db, &[])?.into_iter().map(|(id, _)| INVITED.sized_id(id)).collect();
    }
    let scored = ids.iter().map(|id| Ok(INVITED.get(db, &id.0)?.map(|_| id.0)));
    scored.filter_map(Result::transpose).collect()
}

pub fn review(db: &dyn Database, id: &str) -> Result<Option<Review>, StoreError> {
    HELD.get(db, id.as_bytes())?
        .map_or_else(|| SCORE_REVIEWS.get(db, id.as_bytes()), |it| Ok(Some(it)))
}

/// Returns the review of the complaint `id`, if that is a dispute.
pub fn dispute(db: &dyn Database, id: &str) -> Result<Option<Review>, StoreError> {
    Ok(SCORE_REVIEWS.get(db, id.as_bytes())?.filter(|it| it.matter == ReviewCause::Dispute))
}

/// Lists the reviews that affect, or once affected, an account's risk score. `None` selects all
/// accounts.
pub fn score_reviews(
    db: &dyn Database,
    of: Option<&CustomerId>,
) -> Result<Vec<Review>, StoreError> {
    of.map_or_else(|| SCORE_REVIEWS.all(db), |account| SCORE_REVIEWS.about(db, &account.0))
}

pub fn held_payment_reviews(db: &dyn Database, of: &CustomerId) -> Result<Vec<Review>, StoreError> {
    HELD.about(db, &of.0)
}

/// Builds the statements that save a review and update the index of open reviews.
pub(super) fn save_review_stmts(review: &Review) -> Result<Vec<SqlStatement>, StoreError> {
    let place = (review.id.as_bytes(), review.account.parse().ok().map(|it: CustomerId| it.0));
    let open = OpenReview { id: review.id.clone(), until: review.until };
    let mut all = put(
        if review.matter == ReviewCause::Held { &HELD } else { &SCORE_REVIEWS },
        place,
        Some(review),
    )?;
    all.extend(put(&OPEN, place, (review.state == State::Open).then_some(&open))?);
    Ok(all)
}

/// Saves a review and, optionally, its customer notification in one transaction.
pub fn save_review(
    db: &dyn Database,
    review: &Review,
    notice: Option<&Notice>,
) -> Result<(), StoreError> {
    let notice = notice.map(Notice::insert_stmt).transpose()?;
    db.change(&save_review_stmts(review)?.into_iter().chain(notice).collect::<Vec<_>>()).map(drop)
}

/// Deletes the review of a held payment whose money never reached escrow.
pub fn delete_held_review(db: &dyn Database, id: &str) -> Result<(), StoreError> {
    db.change(&[HELD.forgetting(id.as_bytes()), OPEN.forgetting(id.as_bytes())]).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn risk_records_in_oldest_format_still_deserialise() {
        fn read<T: DeserializeOwned>(stored: Value) -> T {
            serde_json::from_value(stored).unwrap()
        }
        let rule = json!({ "rule": "hour", "action": "hold", "threshold": 22.0, "until": 5, "above": 100 });
        assert_eq!(
            read::<StoredRule>(json!({ "rule": rule, "after": 7 })).rule.words(),
            "from 22:00 until 5:00, above 100"
        );
        let [device, account] = [vec![1; 32], vec![2; 16]];
        assert_eq!(
            read::<ScoredDevice>(json!({ "device": device, "account": account, "limits": [5] }))
                .limits,
            [5]
        );
        assert_eq!(read::<OpenReview>(json!({ "id": "a", "until": 9 })).until, Some(9));
        assert!(read::<Place>(json!({ "latitude": 12.9, "longitude": 77.5 })).is_on_earth());
        let review: Review = read(json!({
            "id": "a", "matter": "held", "state": "open", "account": "b", "name": "", "at": 1, "note": null, "until": 9, "closed": null,
            "payment": { "id": "a", "currency": "INR", "amount_minor": 5, "to": "c", "to_name": null },
            "rules": [{ "rule": "new_payee", "text": "a new payee" }],
        }));
        assert_eq!((review.matter, review.rules.len()), (ReviewCause::Held, 1));
        let figures = json!({
            "auroc": 0.8, "auprc": 0.2, "brier": 0.1, "calibration": [{ "cases": 9, "expected": 1.5, "losses": 1 }],
            "alarms": [{ "score": 0.6, "found": 1, "false_alarms": 2 }],
        });
        let model: Model = read(json!({
            "model": 1, "at": 2, "card": { "base": -3, "steps": { "day_paid": [{ "from": 0, "points": 4 }] } },
            "cases": 5, "losses": 6, "held_out_from": "2026-12-26", "held_out": 7, "held_out_losses": 8, "figures": figures, "before": figures,
        }));
        assert_eq!(model.learned.card.sum(&hundi_risk::facts::Facts::ORDINARY), 1);
    }
}
