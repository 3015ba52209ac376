//! Staff members, roles and authentication.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A staff role, in ascending order of privilege. Each role includes the permissions of those
/// before it.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    BorshSerialize,
    BorshDeserialize,
    ToSchema,
    clap::ValueEnum,
    strum::EnumString,
    strum::IntoStaticStr,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Role {
    /// Has read-only access to everything.
    Auditor,
    /// Invites customers, handles support calls and freezes lost phones.
    Support,
    /// Handles cash deposits and withdrawals at a till.
    Teller,
    /// Moves money, sets limits, and closes reviews with maker-checker approval.
    Reviewer,
    /// Manages staff and operates the gateway.
    Admin,
}

impl Role {
    /// Returns the role's name as used in the API.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// A staff login request.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct LogIn {
    /// The staff member's login name.
    pub login: String,
    /// The staff member's password.
    pub password: String,
}

/// A request to set a password through a one-time link and log in.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ChoosePassword {
    /// The token after `#set=` in the one-time link for setting a password.
    pub secret: String,
    /// The code that goes with a link from a change request. The request's maker has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub link_code: Option<String>,
    /// The new password, at least 10 characters long.
    pub password: String,
}

/// A request to change the caller's password.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ChangePassword {
    /// The current password.
    pub old: String,
    /// The new password, at least 10 characters long.
    pub password: String,
}

/// The authenticated staff member or operator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Me)]
pub struct CurrentStaff {
    /// The login name; empty for the operator, who uses the token in the gateway's data directory.
    pub login: String,
    /// The display name.
    pub name: String,
    /// The role, which determines permissions.
    pub role: Role,
    /// When the session expires, in Unix seconds. Absent for the operator's token, which is valid
    /// while the gateway runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<u64>,
    /// The bank's name.
    pub bank: String,
    /// The bank's time zone, such as `Asia/Kolkata`.
    pub time_zone: String,
    /// The amount above which this user's transactions need a second staff member's approval, in
    /// major units. A currency may have its own threshold: see `GET /v1/risk/limits`.
    pub second_person_above: u64,
}

/// The response to a successful staff login.
#[derive(Clone, Serialize, Deserialize, ToSchema)]
pub struct LoggedIn {
    /// The session token. Send it with every request as `Authorization: Bearer TOKEN`.
    pub token: String,
    /// The authenticated staff member.
    #[serde(flatten)]
    pub me: CurrentStaff,
}

/// A request to log out.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct LogOut {
    /// Whether to revoke all the caller's sessions instead of only this one.
    #[serde(default)]
    pub everywhere: bool,
}

/// A request to add a staff member, or to change a member's name or role.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AddMember {
    /// The login name: 2 to 32 lower-case letters, digits, dots and hyphens.
    pub login: String,
    /// The display name.
    pub name: String,
    /// The role, which determines permissions.
    pub role: Role,
}

/// A one-time link with which a staff member sets their password.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LoginLink {
    /// The staff member's login name.
    pub login: String,
    /// The back-office URL that prompts for a new password.
    pub url: String,
    /// The code without which a link from a change request does not work. Only the request's maker
    /// sees it, and only its checker sees `url`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub link_code: Option<String>,
    /// When the link expires, in Unix seconds.
    pub expires_at: u64,
}

/// The state of a staff member's login.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = Standing)]
pub enum MemberState {
    /// The member has set a password and can log in.
    Active,
    /// The member must first set a password through the one-time link.
    Invited,
    /// The member's access has been revoked.
    Ended,
}

/// A member of staff.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Member {
    /// The member's ID, which equals the login name.
    pub id: String,
    /// When the member was added, in Unix seconds.
    pub created_at: u64,
    /// The login name.
    pub login: String,
    /// The display name.
    pub name: String,
    /// The role, which determines permissions.
    pub role: Role,
    /// The state of the member's login.
    pub status: MemberState,
    /// When the member's most recent active session began, in Unix seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seen: Option<u64>,
}

/// All current and former staff members.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Staff {
    /// The back-office URL.
    pub url: String,
    /// The staff members, sorted by login name.
    pub staff: Vec<Member>,
}
