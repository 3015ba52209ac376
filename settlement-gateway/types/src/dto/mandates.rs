//! Mandates: arrangements in which one customer supervises another's spending (delegations, and
//! guardianships of minors), with their policies, logs and approvals.

use crate::base::policy::{Policy, Window};
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_journal::account::CustomerId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// Whose money is spent: the supervisor's (`delegation`) or the spender's own (`minor`).
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    BorshSerialize,
    BorshDeserialize,
    ToSchema,
)]
#[serde(rename_all = "snake_case")]
#[schema(as = MandateKind)]
pub enum Kind {
    Delegation,
    Minor,
}

/// The cause of a suspension.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    BorshSerialize,
    BorshDeserialize,
    ToSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Suspension {
    Supervisor,
    LostDevice,
}

/// The caller's side of a mandate: owner or guardian (`supervisor`), delegate or minor (`spender`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = MandateRole)]
pub enum Role {
    Supervisor,
    Spender,
}

/// A spending policy. Deny lists win. If an allow list is set, the payee must match one of the two.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SpendingPolicy {
    /// The cap per payment.
    pub payment_max_minor: Option<u64>,
    /// The cap per day in the bank's time zone.
    pub day_max_minor: Option<u64>,
    /// The amount that may be set aside for offline payments.
    pub offline_max_minor: u64,
    /// Trusted payees, which are exempt from `allow_categories` and `area`.
    pub allow_payees: Vec<String>,
    /// Blocked payees.
    pub deny_payees: Vec<String>,
    /// Allowed category groups or four-digit merchant category codes.
    pub allow_categories: Vec<String>,
    /// Blocked category groups or codes.
    pub deny_categories: Vec<String>,
    /// The periods in which payments are allowed. Empty means always.
    pub hours: Vec<PolicyHours>,
    /// The area in which the payee must be registered.
    pub area: Option<PolicyArea>,
}

/// A weekly period in the bank's time zone.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PolicyHours {
    /// The weekdays on which it starts, from 1 (Monday) to 7. Empty means all.
    #[serde(default)]
    pub days: Vec<u16>,
    /// The start, such as `07:00`.
    pub from: String,
    /// The end, exclusive. If it is not after `from`, it is on the next day.
    pub to: String,
}

/// A circle on the map. Its centre is rounded to 0.01 degrees.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PolicyArea {
    pub latitude: f64,
    pub longitude: f64,
    pub radius_km: u16,
}

impl From<&Policy> for SpendingPolicy {
    fn from(policy: &Policy) -> Self {
        let accounts =
            |all: &[[u8; 16]]| all.iter().map(|it| CustomerId(*it).to_string()).collect();
        let time = |minute: u16| format!("{:02}:{:02}", minute / 60, minute % 60);
        let hours = |window: &Window| PolicyHours {
            days: (1..=7_u8).filter(|day| window.starts_on(day - 1)).map(u16::from).collect(),
            from: time(window.from),
            to: time(window.to),
        };
        Self {
            payment_max_minor: policy.payment_max_minor,
            day_max_minor: policy.day_max_minor,
            offline_max_minor: policy.offline_max_minor,
            allow_payees: accounts(&policy.allow_payees),
            deny_payees: accounts(&policy.deny_payees),
            allow_categories: policy.allow_categories.iter().map(ToString::to_string).collect(),
            deny_categories: policy.deny_categories.iter().map(ToString::to_string).collect(),
            hours: policy.hours.iter().map(hours).collect(),
            area: policy.area.map(|it| PolicyArea {
                latitude: it.centre().latitude,
                longitude: it.centre().longitude,
                radius_km: it.radius_km,
            }),
        }
    }
}

/// An account and the name on it.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = MandateParty)]
pub struct Party {
    pub account: String,
    pub name: String,
}

/// A delegation or a minor's guardianship.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Mandate)]
pub struct MandateResponse {
    pub id: String,
    pub kind: Kind,
    pub role: Role,
    /// `invited`, `active`, `suspended`, `declined`, `revoked` or `expired`.
    pub status: &'static str,
    /// The same as `status`.
    pub state: &'static str,
    pub suspended_for: Option<Suspension>,
    pub supervisor: Party,
    pub spender: Party,
    pub currency: String,
    pub policy: SpendingPolicy,
    /// The template whose categories and hours the policy has, if any.
    pub template: Option<&'static str>,
    /// The names of the policy's payees, by account.
    pub payee_names: BTreeMap<String, String>,
    pub spent_today_minor: u64,
    /// The rest of the daily cap, without the money set aside offline.
    pub left_today_minor: Option<u64>,
    /// A minor's balance, including the money set aside offline. Null for a delegation.
    pub balance_minor: Option<i64>,
    pub offline: OfflineStatus,
    /// Whether the spender's wallet must be unlocked for every payment.
    pub lock_required: bool,
    /// Whether staff set it up, in which case only staff can end it.
    pub is_mandatory: bool,
    pub created_at: u64,
}

/// A payment that needs, or needed, the supervisor's consent.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = PaymentApproval)]
pub struct ApprovalResponse {
    pub id: String,
    pub mandate: String,
    pub kind: Kind,
    pub role: Role,
    /// `pending`, `approved`, `declined`, `cancelled`, `expired` or `failed`.
    pub status: &'static str,
    /// The same as `status`.
    pub state: &'static str,
    pub supervisor: Party,
    pub spender: Party,
    pub payee: Party,
    pub currency: String,
    pub amount_minor: u64,
    pub memo: Option<String>,
    /// The error code of the rule that the payment breaks.
    pub reason: String,
    pub created_at: u64,
    pub expires_at: u64,
    /// The payment's ID, once it is made.
    pub payment: Option<String>,
    /// The error code with which an approved payment failed.
    pub failure: Option<String>,
}

/// The parties to a delegated payment: "Paid by `owner_name` via `delegate_name`".
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Via {
    pub delegation: String,
    pub owner_name: String,
    pub delegate_name: String,
}

/// A mandate's offline limit, and the data that a wallet needs to check the policy by itself.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct OfflineStatus {
    /// The most that may be set aside now.
    pub limit_minor: u64,
    /// The amount set aside and not yet claimed.
    pub reserved_minor: u64,
    /// The error code of the policy rule that an offline payment broke. The offline limit is not
    /// renewed until the policy is saved again.
    pub stopped_for: Option<String>,
    /// The delegation's current key.
    pub key: Option<String>,
    /// The time zone of the policy's hours.
    pub time_zone: String,
    /// The device IDs of the policy's trusted payees, if they show their name.
    pub allow_devices: Vec<String>,
    /// The device IDs of the policy's blocked payees, if they show their name.
    pub deny_devices: Vec<String>,
}

/// A single-use secret with which a new key calls `POST /v1/join`.
#[derive(Serialize, ToSchema)]
pub struct KeyInvitationResponse {
    pub invitation: String,
    pub expires_at: u64,
}
