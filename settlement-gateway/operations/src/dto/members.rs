//! The import of members from a spreadsheet.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Rows to import.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct MemberBatch {
    /// Whether to check the rows, and change nothing.
    #[serde(default)]
    pub dry_run: bool,
    /// How long invitations last. Without it, nobody is invited.
    pub valid_days: Option<u16>,
    /// Which printed invitations to replace.
    pub reinvite: Option<Reinvite>,
    /// At most 1,000.
    pub rows: Vec<MemberRow>,
}

/// Which members without a phone get another invitation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Reinvite {
    /// Those whose invitation has expired or was withdrawn.
    Expired,
    /// All of them.
    Unused,
}

/// A member, as the spreadsheet has it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct MemberRow {
    /// The row's number in the spreadsheet.
    pub row: u64,
    /// The member's name.
    pub name: String,
    /// The number of the savings account to link.
    pub savings: Option<String>,
    /// The bank's own number for the member.
    pub member: Option<String>,
    /// An existing account, which is only linked. For a new member, `not` and the numbers of her
    /// namesakes' accounts.
    pub account: Option<String>,
    /// A phone number for contact.
    pub phone: Option<String>,
    /// The village, for an account that has none.
    pub village: Option<String>,
    /// The name of a parent or spouse.
    pub relative: Option<String>,
    /// Defaults to that of the savings account, or else the bank's only one.
    pub currency: Option<String>,
    /// The cell's text: an amount in major units, or `score`. Defaults to 0.
    pub offline_limit: Option<String>,
    /// Whether counterparties see the name.
    pub show_name: bool,
}

/// The result of importing a batch.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct MemberBatchOutcome {
    /// The bank's name.
    pub bank: String,
    /// In the order of the request.
    pub rows: Vec<MemberOutcome>,
}

/// The result of importing a row, or its expected result in a dry run.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct MemberOutcome {
    /// The row's number in the spreadsheet.
    pub row: u64,
    /// The action taken.
    pub status: MemberStatus,
    /// Why the row failed.
    pub detail: Option<String>,
    /// The account number, if the account exists.
    pub account: Option<String>,
    /// The row's values as the gateway understands them, unless it failed.
    pub read: Option<MemberValues>,
    /// Values that were not used, because the member already has others.
    pub notes: Vec<String>,
    /// Rows that share one of these are the same member.
    pub keys: Vec<String>,
    /// Whether the member gets an invitation.
    pub is_invited: bool,
    /// The invitation. A later import replaces it, unless it is marked as printed.
    pub invitation: Option<MemberInvitation>,
}

/// A row's values, as they are stored. Those that it lacks are empty.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct MemberValues {
    /// The member's name.
    pub name: String,
    /// The bank's own number for the member.
    pub member: String,
    /// The number of the savings account.
    pub savings: String,
    /// The phone number, with its country code.
    pub phone: String,
    /// The village.
    pub village: String,
    /// The name of a parent or spouse.
    pub relative: String,
    /// The offline limit with its currency, or `score`.
    pub offline_limit: String,
    /// Whether counterparties see the name.
    pub show_name: bool,
}

/// The action that an import takes for a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum MemberStatus {
    /// Opens an account, and links it if the row has a savings account.
    New,
    /// Links an existing account.
    Linked,
    /// The account and its link exist.
    Existing,
    /// Nothing, because the row is wrong.
    Failed,
}

/// A new invitation.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct MemberInvitation {
    /// The invitation's ID. It does not reveal the link.
    pub id: String,
    /// The account's name.
    pub name: String,
    /// The link to open on the member's phone. It is returned only once.
    pub url: String,
    /// The expiry in the bank's time zone, for printing.
    pub until: String,
}

/// Invitations whose links are stored in a file.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PrintedInvitations {
    /// At most 1,000 IDs. The response omits those that have been replaced.
    pub ids: Vec<String>,
}

impl MemberRow {
    /// Returns the account that the row names as the member's.
    pub fn existing_account(&self) -> Option<&str> {
        self.account.as_deref().filter(|_| self.excluded_accounts().is_none())
    }

    /// Returns the text after `not`, which lists accounts of other people. Unlike a mere flag, it can
    /// stay in the file: it never excludes the account that the row has opened.
    pub fn excluded_accounts(&self) -> Option<&str> {
        let (word, numbers) = self.account.as_deref()?.split_at_checked("not".len())?;
        word.eq_ignore_ascii_case("not").then_some(numbers)
    }
}

impl MemberOutcome {
    pub fn failed(row: u64, detail: String) -> Self {
        Self {
            row,
            status: MemberStatus::Failed,
            detail: Some(detail),
            account: None,
            read: None,
            notes: Vec::new(),
            keys: Vec::new(),
            is_invited: false,
            invitation: None,
        }
    }

    /// The outcome of a row that names the same member as row `other`.
    pub fn repeated(row: u64, other: u64) -> Self {
        Self::failed(row, format!("this is the same member as row {other}: remove one of them"))
    }
}
