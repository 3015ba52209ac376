//! Risk scores, score-based offline limits, fraud rules and reviews (docs/operating/risk.md).
//!
//! A scorecard is a scoring model that adds up points for each of an account's risk factors
//! (inputs).

use borsh::{BorshDeserialize, BorshSerialize};
use hundi_risk::card::Card;
use hundi_risk::facts::Input;
use hundi_risk::flows::{FlowKind, FlowRule};
use hundi_risk::rules::{Action, Kind, Rule, RuleMatch};
use hundi_risk::train::TrainedScorecard;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// An account's risk score and its breakdown.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Risk {
    /// The account ID.
    pub account: String,
    /// The risk score, from 0 (safest) to 1.
    pub score: f64,
    /// The number of the scoring model that computed the score; 0 is the built-in default.
    pub model: u32,
    /// The offline limit that the score allows regardless of the balance, in minor units.
    pub allowed_minor: u64,
    /// The explanation of the limit shown to the customer.
    #[serde(flatten)]
    pub why: LimitExplanation,
    /// The explanation of the limit as an English sentence.
    pub says: String,
    /// The risk points with which every account starts, before those of its risk factors are added.
    pub base: i16,
    /// Each risk factor, with the points that it adds to the account's risk.
    pub inputs: Vec<Points>,
    /// The account's devices that have an automatically renewed offline spending limit.
    pub devices: Vec<DeviceLimit>,
    /// If the account belongs to a shop, the shop's latitude and longitude.
    pub place: Option<String>,
}

/// A score-based offline limit and its explanation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Why)]
pub struct LimitExplanation {
    /// The account's currency.
    pub currency: String,
    /// The offline limit, capped at the account's funds, in minor units.
    pub limit_minor: u64,
    /// The factors behind the limit.
    pub reasons: Vec<Reason>,
    /// A way for the customer to raise the limit.
    pub next: Option<NextLimit>,
}

/// The value of one risk factor (scorecard input) for an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = LimitReason)]
pub struct Reason {
    /// The risk factor being measured.
    pub input: Input,
    /// The risk factor's value for this account. Amounts are in major units.
    pub value: u32,
    /// An English description of the risk factor and its value.
    pub text: String,
}

/// A risk factor and its contribution to an account's risk score.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Points {
    /// The risk factor and its value for this account.
    #[serde(flatten)]
    pub reason: Reason,
    /// The points contributed. More points mean higher risk.
    pub points: i16,
}

/// The next step towards a higher offline limit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = NextLimit)]
pub struct NextLimit {
    /// The action that would raise the offline limit: `money` (make a deposit), `cleared` (have
    /// disputes and fraud flags dismissed), `identity` (verify identity) or `days` (wait).
    pub way: String,
    /// The number of days until the offline limit rises, if `way` is `days`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub days: Option<u32>,
    /// The offline limit that the customer would get by taking the suggested action, in minor
    /// units.
    pub limit_minor: u64,
}

/// A device's automatically renewed offline spending limit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = RiskDevice)]
pub struct DeviceLimit {
    /// The device ID: its bank number and public key.
    pub author: String,
    /// The configured limit, in minor units.
    pub limit_minor: u64,
    /// Whether the limit follows the risk score instead of being set manually.
    pub by_score: bool,
}

/// The response that explains an offline limit to the wallet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LimitResponse {
    /// The explanation; `None` unless the limit follows the risk score.
    pub why: Option<LimitExplanation>,
    /// Whether the customer or their guardian, such as a parent, has chosen a lower offline limit
    /// than the risk score allows.
    pub is_less: bool,
}

/// The bank's risk policy: scoring model, limit tiers and fraud rules.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = RiskPolicy)]
pub struct Policy {
    /// The active model's number; 0 is the default scorecard.
    pub model: u32,
    /// The active scoring model's table of points for each risk factor.
    pub card: Card,
    /// The offline limit for each risk score band, as `SCORE:LIMIT` pairs. Each limit is in major
    /// units and applies below its score.
    pub tiers: String,
    /// All fraud rules, including disabled ones.
    pub rules: Vec<SetRule>,
    /// All trained models.
    pub models: Vec<Model>,
    /// The fraud rule for large payments, which matches by amount alone.
    pub large: SetRule,
    /// The rules about payees, incoming money and devices.
    pub flow_rules: Vec<SetFlowRule>,
}

/// A flow rule as configured.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SetFlowRule {
    /// The rule and its parameters.
    #[serde(flatten)]
    pub rule: FlowRule,
    /// An English description of the rule's condition.
    pub text: String,
}

impl From<FlowRule> for SetFlowRule {
    fn from(rule: FlowRule) -> Self {
        Self { rule, text: rule.words() }
    }
}

/// A request to update or backtest a flow rule. Omitted fields are unchanged.
#[derive(Clone, Copy, Debug, Deserialize, ToSchema, IntoParams)]
#[serde(deny_unknown_fields)]
pub struct ChangeFlowRule {
    /// The rule to update or backtest.
    #[param(inline)]
    pub rule: FlowKind,
    /// The action to take on a matching online payment.
    #[param(inline)]
    pub action: Option<Action>,
    /// Payers (`fan_in`), payments (`fan_out`) or hours (`pass_through`, `new_device`), from 1 to 168.
    pub threshold: Option<u32>,
    /// Payments up to this amount are exempt, in rupees or their worth in another currency.
    pub above: Option<u32>,
}

/// A request to update the rule for large payments. Omitted fields are unchanged.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ChangeLargeRule {
    /// The action to take on a matching payment.
    pub action: Option<Action>,
    /// The most that one payee may receive from a payer within 24 hours, in major units of
    /// any currency without a setting of its own.
    pub above: Option<u32>,
}

/// A fraud rule as configured.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = RuleAsSet)]
pub struct SetRule {
    /// The rule and its parameters.
    #[serde(flatten)]
    pub rule: Rule,
    /// An English description of the rule's condition.
    pub text: String,
}

/// A request to update or backtest a fraud rule. Omitted fields are unchanged.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, ToSchema, IntoParams)]
#[serde(deny_unknown_fields)]
pub struct ChangeRule {
    /// The rule to update or backtest.
    #[param(inline)]
    pub rule: Kind,
    /// The action to take on a payment that triggers the rule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(inline)]
    pub action: Option<Action>,
    /// The value that triggers the rule: payments per hour (`velocity`), a multiple of the payer's
    /// mean payment (`amount`), the starting hour (`hour`), days to look back (`new_payee`,
    /// `contradicted`), kilometres from the shop (`distance`) or a risk score (`score`).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub threshold: Option<f64>,
    /// For the time-of-day rule (`hour`), the local hour from which payments no longer trigger it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<u8>,
    /// Payments up to this amount are exempt from the rule, in major units of any currency without
    /// a setting of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub above: Option<u32>,
}

/// The result of backtesting a fraud rule on the last 30 days.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = RuleTrial)]
pub struct Trial {
    /// The rule as tested.
    pub rule: SetRule,
    /// The backtest counts for online payments. Those that trigger the rule would have been held or
    /// declined.
    pub online: TrialCount,
    /// The backtest counts for offline payments. Those that trigger the rule would have opened a
    /// review. Null if the rule does not apply to offline payments.
    pub phones: Option<TrialCount>,
}

/// Backtest counts for either online or offline payments.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = TrialCount)]
pub struct TrialCount {
    /// The number of payments tested.
    pub payments: u64,
    /// The number of disputed payments.
    pub disputed: u64,
    /// The number of payments that trigger the rule.
    pub met: u64,
    /// The number of disputed payments that trigger the rule.
    pub met_disputed: u64,
    /// The number of accounts with a payment that triggers the rule.
    pub accounts: u64,
}

/// A trained scoring model.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[schema(as = RiskModel)]
pub struct Model {
    /// The model's number, starting at 1.
    pub model: u32,
    /// When the model was stored, in Unix seconds.
    pub at: u64,
    /// The model's points for each risk factor, and its evaluation metrics.
    #[serde(flatten)]
    pub learned: TrainedScorecard,
}

/// A request to activate a scoring model.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct UseModel {
    /// The model's number; 0 is the default scorecard.
    pub model: u32,
}

/// How activating another risk scoring model would change the offline limits of accounts with a
/// device.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = ModelComparison)]
pub struct Comparison {
    /// The candidate scoring model's table of points for each risk factor.
    pub card: Card,
    /// The number of accounts whose limit would rise.
    pub more: u64,
    /// The number of accounts whose limit would fall.
    pub less: u64,
    /// The account counts per limit tier, highest limit first.
    pub tiers: Vec<TierComparison>,
}

/// The number of accounts that get one particular offline limit, under the active scoring model and
/// under a candidate to replace it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = AtTier)]
pub struct TierComparison {
    /// The offline limit of this risk score band, in major units.
    pub limit: u32,
    /// The number of accounts with this limit under the active model.
    pub now: u64,
    /// The number of accounts with this limit under the candidate model.
    pub then: u64,
}

/// A request to set a shop's location.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SetPlace {
    /// Latitude and longitude, such as `12.9716, 77.5946`, or a map link that contains them. Null
    /// clears the location.
    #[serde(default)]
    pub place: Option<String>,
}

/// The cause of a risk review.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
// The journal stores a variant's index, so only append variants.
#[derive(BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
#[schema(as = ReviewMatter)]
pub enum ReviewCause {
    /// An online payment is held for review.
    Held,
    /// An offline payment triggered a fraud rule. The risk score treats this like a fraud flag
    /// raised by staff.
    Phone,
    /// One of the account's payments is disputed.
    Dispute,
    /// Staff flagged the account for suspected fraud.
    Flag,
}

/// The state of a risk review.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = ReviewState)]
pub enum State {
    /// The review awaits a decision.
    Open,
    /// The suspicion was dismissed. A held payment is released, and the customer's score is
    /// unaffected.
    Cleared,
    /// The suspicion was confirmed. A held or disputed payment is refunded. A dispute or fraud flag
    /// counts against the account's risk score for a year.
    Confirmed,
    /// The held payment expired or was cancelled by the payer.
    Lapsed,
}

/// A held payment, dispute or fraud flag for staff to review.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = RiskReview)]
pub struct Review {
    /// The review ID. For a held payment, it equals the payment ID.
    pub id: String,
    /// The cause of the review.
    pub matter: ReviewCause,
    /// The review's current state.
    pub status: State,
    /// The account under review.
    pub account: String,
    /// The customer's name.
    #[serde(default)]
    pub name: String,
    /// When the review was opened, in Unix seconds.
    pub created_at: u64,
    /// The payment under review, if any.
    pub payment: Option<ReviewedPayment>,
    /// The fraud rules that the payment triggered.
    pub rules: Vec<RuleMatch>,
    /// The note entered by staff, or else a dispute's complaint.
    pub note: Option<String>,
    /// When a held payment is refunded automatically, in Unix seconds.
    pub expires_at: Option<u64>,
    /// When the review was closed, in Unix seconds.
    pub closed: Option<u64>,
    /// The account whose complaint a dispute is. The complaint has the same ID.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub complainant: Option<String>,
    /// The refund that a dispute has made.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refund: Option<DisputeRefund>,
}

/// The refund of a disputed payment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DisputeRefund {
    /// The refund's ID.
    pub id: String,
    /// The amount, in minor units.
    pub amount_minor: u64,
}

/// A request to confirm a review.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ConfirmReview {
    /// For a dispute against a payee, the amount to refund, in minor units. Defaults to everything not
    /// yet refunded. With 0, no money moves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refund_minor: Option<u64>,
}

/// A payment under risk review.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = ReviewedPayment)]
pub struct ReviewedPayment {
    /// The payment ID.
    pub id: String,
    /// The currency code, such as `INR`.
    pub currency: String,
    /// The amount, in minor units.
    pub amount_minor: u64,
    /// The payee's account, for a held payment.
    pub to: Option<String>,
    /// The payee's name.
    #[serde(default)]
    pub to_name: Option<String>,
}

/// A list of risk reviews.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = RiskReviews)]
pub struct Reviews {
    /// Held payments in date order, then other reviews, newest first.
    pub reviews: Vec<Review>,
}

/// A request to record a dispute or fraud flag.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Mark)]
pub struct FlagRequest {
    /// A short description of the incident.
    pub note: String,
    /// The ID of the payment concerned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub payment: Option<String>,
    /// An idempotency key of 32 hexadecimal digits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
}
