//! Invitations to enrol a phone wallet.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A request to create an invitation.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Invite {
    /// The invitee's name. Omit it for an existing account.
    pub name: Option<String>,
    /// An existing account, to enrol another phone for the same customer.
    pub account: Option<String>,
    /// The account's currency. May be omitted if all the bank's accounts have the same currency,
    /// which is then used.
    pub currency: Option<String>,
    /// The most that the phone may spend offline, in minor units. 0 makes it receive-only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit_minor: Option<u64>,
    /// Whether to derive the limit from the customer's risk score instead of `limit_minor`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_score: bool,
    /// The opening deposit, in minor units.
    #[serde(default)]
    pub fund_minor: u64,
    /// Whether counterparties see the customer's name.
    #[serde(default = "default_true")]
    pub show_name: bool,
}

fn default_true() -> bool {
    true
}

/// An invitation and its enrolment status.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Invitation {
    /// The invitation's ID. It does not reveal the link.
    pub id: String,
    /// How far the enrolment is.
    pub status: InvitationStatus,
    /// When the invitation was issued, in Unix seconds. Null if that was not recorded.
    pub created_at: Option<u64>,
    /// The invitee's name.
    pub name: String,
    /// The account's currency.
    pub currency: String,
    /// The phone's offline limit, in minor units.
    pub limit_minor: u64,
    /// Whether the limit follows the risk score instead of `limit_minor`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_score: bool,
    /// The opening deposit, in minor units.
    pub fund_minor: u64,
    /// Whether counterparties see the customer's name.
    pub show_name: bool,
    /// When the invitation expires, in Unix seconds.
    pub expires_at: u64,
    /// The account ID, once the account exists.
    pub account: Option<String>,
    /// The device ID of the phone that accepted the invitation.
    pub author: Option<String>,
    /// Whether the bank has blocked the enrolled phone from paying.
    pub frozen: bool,
    /// When the phone accepted the invitation, in Unix seconds.
    pub joined: Option<u64>,
    /// When staff checked the six-digit code on the enrolled phone to confirm that it is the
    /// invitee's, in Unix seconds.
    pub confirmed: Option<u64>,
}

/// How far an enrolment by invitation is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum InvitationStatus {
    /// No phone has accepted the invitation yet.
    Open,
    /// A phone has accepted it, and waits for staff to confirm its code.
    Accepted,
    /// Staff have confirmed the phone.
    Confirmed,
    /// No phone accepted it in time.
    Expired,
}

/// A new invitation, with the link to give to the invitee.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = Invited)]
pub struct InvitationLink {
    /// The invitation's terms and status.
    #[serde(flatten)]
    pub invitation: Invitation,
    /// The bank's name.
    pub bank: Option<String>,
    /// The link to open on the invitee's phone. It is returned only once.
    pub url: String,
}

/// A page of invitations.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Invitations {
    /// The invitations on this page.
    pub invitations: Vec<Invitation>,
    /// The cursor of the next page, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// A request to revoke an unused invitation.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct WithdrawInvitation {
    /// The invitee's name, member number or account, or the first eight digits of the invitation's
    /// ID. It must fit only one invitee.
    pub name: String,
    /// The invitation's ID, to choose among those that fit `name`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
}

/// A request to confirm that the phone that accepted an invitation is the invitee's. Only then does
/// it get the opening deposit and offline spending limit.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Confirm {
    /// The six-digit confirmation code shown on the invitee's phone. The space in it is optional.
    pub digits: String,
    /// The invitee's name, member number or account. Required if one typing error would turn the
    /// code into that of another waiting phone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}
