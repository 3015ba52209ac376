//! What dispatches and notices hold.

use crate::codec;
use crate::cover::ClaimError;
use crate::id::{AuthorId, BankNumber, Hash, RequestId, TransferId};
use crate::money::Amount;
use crate::record::checkpoint::Outcome;
use alloc::string::String;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};

/// The most requests on one page. The bank ignores further ones.
pub const REQUESTS_PER_PAGE_MAX: usize = 64;

/// One page of a device's requests.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Dispatch {
    /// The signed cover that the device holds, or nothing. The bank honours it after a restore.
    pub cover: Vec<u8>,
    /// The requests that the bank has not answered.
    pub requests: Vec<Request>,
}

/// Something that a device asks of its bank. Repeating it changes nothing.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Request {
    /// Pay this sale under the device's cover.
    Claim {
        /// The payment, as an encoded item.
        entry: Vec<u8>,
        /// The device's receipt, as an encoded item.
        receipt: Vec<u8>,
    },
    /// Process this payment, which relays no longer carry, and tell its outcome.
    Resubmit {
        /// The payment, as an encoded item.
        entry: Vec<u8>,
        /// Its payee's receipt as an encoded item, or nothing.
        receipt: Vec<u8>,
    },
    /// File a complaint.
    Complaint {
        /// The ID of the payment that it is about.
        payment: String,
        /// The customer's description.
        text: String,
    },
    /// Freeze another device of the account.
    Lost(AuthorId),
    /// Record the owner's consent to an advance. Only a wallet that limits its spending by
    /// [`AdvanceStatement`]s sends it.
    Advance(Consent),
}

/// An owner's decision on an advance.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Consent {
    /// Counts the device's decisions from 1. The highest stands.
    pub number: u32,
    /// The most that the owner agrees to borrow. Zero withdraws the consent.
    pub up_to: Amount,
}

impl Request {
    /// The ID under which the bank answers it.
    pub fn id(&self) -> Hash {
        Hash(blake3::derive_key("hundi v1 mail request", &codec::encode(self)))
    }
}

/// The bank's answer to a [`Request`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Answer {
    /// The claim is paid, the complaint filed, the device frozen or the consent recorded.
    Done,
    /// The device should repeat the request.
    Later,
    /// The bank will not do it.
    Refused,
    /// The bank pays nothing for the claim.
    Unclaimable(ClaimError),
    /// The outcome of the resubmitted payment.
    Decided(Outcome),
}

impl From<Result<(), ClaimError>> for Answer {
    fn from(claim: Result<(), ClaimError>) -> Self {
        match claim {
            Ok(()) => Self::Done,
            Err(ClaimError::Later) => Self::Later,
            Err(error) => Self::Unclaimable(error),
        }
    }
}

/// The bank's answer to one page of a dispatch.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Notice {
    /// When the bank wrote it, in Unix seconds.
    pub time: u32,
    /// When the bank was last restored from a backup, in Unix seconds, or zero.
    pub restored_at: u32,
    /// The device's signed cover, which includes the answered claims, or nothing.
    pub cover: Vec<u8>,
    /// The answers, by [request](Request::id).
    pub answers: Vec<(Hash, Answer)>,
    /// Only on page 0, and not for a frozen device or a delegate's key.
    pub news: Option<News>,
    /// With the news, if the bank offers the device an advance or is owed one.
    pub advance: Option<AdvanceStatement>,
    /// With the news: whether the bank has marked the account as a village agent.
    pub is_agent: bool,
}

/// The first bytes of an entry's ID.
pub type ShortId = [u8; 8];

/// Returns the start of an entry's ID.
pub fn short_id(id: &Hash) -> ShortId {
    core::array::from_fn(|at| id.0[at])
}

/// A device's advance, and how much of the money in its grants is its owner's.
///
/// The device may spend `own`, plus its guaranteed sales that are not named, less its payments from
/// `undecided_from` on and the named sales that it has refused.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct AdvanceStatement {
    /// The most that the bank lends.
    pub offered: Amount,
    /// The owner's last decision that the bank has.
    pub consent: Consent,
    /// The owner's money in the account and the device's reserves, in minor units. Negative if her
    /// payments have reached the bank before her sales.
    pub own: i64,
    /// The most of `own` that the device may have in undecided payments: its offline limit, plus its
    /// recently settled sales.
    pub cap: Amount,
    /// The serial number of the device's newest grant. A later one needs a new statement.
    pub newest_grant: u16,
    /// The sequence number of the device's first entry that `own` does not reflect.
    pub undecided_from: u32,
    /// The time after which `named` is complete, in Unix seconds.
    pub named_after: u32,
    /// The sales and refunds that `own` includes.
    pub named: Vec<ShortId>,
}

/// The state of a device's account.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct News {
    /// The longest that the answer to a request may take by courier, in days. Zero if no courier
    /// is planned.
    pub lead_days: u8,
    /// The account's balance and this device's reserves, less the account's debts.
    pub funds: Amount,
    /// The sequence number of the device's first entry that `funds` does not reflect.
    pub undecided_from: u32,
    /// The banks whose customers' payments the device should decline.
    pub suspended_banks: Vec<BankNumber>,
    /// The account's other devices that are not frozen.
    pub devices: Vec<OtherDevice>,
    /// The time after which `lines` is complete, in Unix seconds.
    pub lines_after: u32,
    /// The account's newest online payments, newest first.
    pub lines: Vec<Line>,
}

/// Another device of the account.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct OtherDevice {
    /// Its identity.
    pub author: AuthorId,
    /// When it joined, in Unix seconds, or zero if that is unknown.
    pub joined: u32,
}

/// A payment from or to the account that no device has signed, such as a wage.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Line {
    /// The payment's ID.
    pub id: TransferId,
    /// When it was booked, in Unix seconds.
    pub at: u32,
    /// Whether the account paid.
    pub is_outgoing: bool,
    /// For a refund, the payment that it returns.
    pub refund_of: Option<TransferId>,
    /// The payment request that it pays, if any.
    pub request: Option<RequestId>,
    /// The other party's device, if one took part.
    pub other: Option<AuthorId>,
    /// The amount.
    pub amount: Amount,
    /// The other party's name, or nothing.
    pub name: String,
    /// The start of the memo, or nothing.
    pub memo: String,
}
