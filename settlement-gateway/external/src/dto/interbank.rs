//! Member banks, their positions and settlement instructions, and the trial balance of shards.

use hundi_gateway_types::dto::books::TrialLine;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::ToSchema;

/// The banks and shards with which this bank clears automatically.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = MemberBanks)]
pub struct Members {
    /// The members, by bank number.
    pub members: Vec<Member>,
}

/// A bank or shard with which this bank clears automatically.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = MemberBank)]
pub struct Member {
    /// Its bank number.
    pub bank: u16,
    /// Its name.
    pub name: String,
    /// Its rail, such as `bank-2`. Switching that off suspends the member.
    pub rail: String,
    /// Whether it is a shard of this bank.
    pub is_shard: bool,
    /// `active` or `suspended`.
    pub status: String,
    /// The result of this gateway's latest exchange: `connecting`, `up`, `down` or `conflict`. It is
    /// `removed` for a bank that is no longer in the rails file.
    pub link: String,
    /// The problem that needs attention, if any.
    pub error: Option<String>,
    /// The time of this gateway's latest complete exchange, in Unix seconds.
    pub last_exchange_at: Option<u64>,
    /// The local times of the settlement windows, such as `16:00`.
    pub windows: Vec<String>,
    /// The time of the next window, in Unix seconds.
    pub next_window_at: Option<u64>,
    /// The number of signed clearings that the member lacked at the latest exchange.
    pub unacknowledged: u32,
    /// The balances in each currency.
    pub positions: Vec<Position>,
}

/// The balances with a member in one currency.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = MemberPosition)]
pub struct Position {
    /// The currency code.
    pub currency: String,
    /// The most that this bank advances to payees. Null if unlimited, and 0 while suspended.
    pub cap_minor: Option<u64>,
    /// Owed to the member, without `uncleared_minor`.
    pub due_to_minor: i64,
    /// Payments to the member's customers that are in no clearing yet.
    pub uncleared_minor: i64,
    /// Owed by the member.
    pub due_from_minor: i64,
    /// Credited to payees, but not yet paid by the member.
    pub advanced_minor: i64,
    /// Not yet credited to payees, because it would exceed the cap.
    pub pending_minor: i64,
    /// Written off, and no longer part of `due_from_minor`.
    #[serde(default)]
    pub written_off_minor: i64,
    /// The member's own figure for what it owes this bank, at the latest exchange.
    pub member_due_to_minor: Option<i64>,
    /// The member's own figure for what this bank owes it, at the latest exchange.
    pub member_due_from_minor: Option<i64>,
    /// Whether both banks' figures are equal. They differ while a payment is in flight.
    pub is_agreed: Option<bool>,
}

/// A page of settlement instructions.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct InterbankSettlements {
    /// The instructions, newest first.
    pub settlements: Vec<InterbankSettlement>,
}

/// The net settlement instruction of one window, member and currency.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct InterbankSettlement {
    /// The reference for the transfer, such as `HUNDI-1-2-7-INR`. It is the same at both banks.
    pub id: String,
    /// The member's bank number.
    pub bank: u16,
    /// The member's name.
    pub name: String,
    /// The window's number.
    pub window: u32,
    /// The window's time, in Unix seconds.
    pub created_at: u64,
    /// The currency code.
    pub currency: String,
    /// This bank's debt in the window, before netting.
    pub due_to_minor: u64,
    /// The member's debt in the window, before netting.
    pub due_from_minor: u64,
    /// `pay`, `receive`, or `none` if no transfer is needed.
    pub direction: String,
    /// The number of the bank that pays.
    pub payer: Option<u16>,
    /// The number of the bank that is paid.
    pub payee: Option<u16>,
    /// The net amount to transfer.
    pub amount_minor: u64,
    /// The total that the paying bank has confirmed as sent.
    pub sent_minor: u64,
    /// The total that the paid bank has confirmed from its own statement.
    pub received_minor: u64,
    /// `due`, `sent`, `short` or `settled`. A former member's is `closed` once its debt is booked or
    /// written off.
    pub status: String,
    /// Whether this bank has to make a transfer, or to look for one on its statement.
    pub needs_action: bool,
}

/// A transfer on this bank's own statement.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct TransferConfirmation {
    /// The amount on the statement.
    pub(crate) amount_minor: u64,
    /// The currency code, which must be the instruction's.
    pub(crate) currency: String,
    /// The ID of the statement's line. Each line counts once, for one instruction.
    pub(crate) statement_line: String,
}

/// A write-off of another bank's debt.
#[derive(Debug, Deserialize, ToSchema)]
#[schema(as = BankWriteOff)]
#[serde(deny_unknown_fields)]
pub(crate) struct WriteOff {
    /// The amount. Any part above `advanced_minor` pays the waiting payees at this bank's expense.
    pub(crate) amount_minor: u64,
    /// The currency code.
    pub(crate) currency: String,
    /// Restores the debt instead, so that a recovery can be booked.
    #[serde(default)]
    pub(crate) reverse: bool,
    /// An idempotency reference of 32 hexadecimal digits.
    pub(crate) reference: Option<String>,
}

/// The trial balance of all shards of a bank.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ConsolidatedBooks {
    /// The bank numbers included.
    pub shards: Vec<u16>,
    /// The balances by currency, ordered by class. The shards' debts to each other are netted into
    /// `between_shards`, which is the money on its way from one to another.
    pub lines: BTreeMap<String, Vec<TrialLine>>,
}
