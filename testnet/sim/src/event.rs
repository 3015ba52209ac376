//! Simulation events. They are plain data, so that they can be hashed into the trace digest and
//! recorded for replay.

use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::request::PaymentRequest;

/// A scheduled simulation event. Nodes, banks and links are identified by number, and `site` is a
/// gateway's node number.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub(super) enum Event {
    /// A node scans for peers in radio range.
    Scan { node: u32 },
    /// A link's handshake completes at one end. End 0 is the initiator.
    LinkUp { link: u64, end: u8 },
    /// A link disconnects.
    LinkEnds { link: u64 },
    /// A frame arrives at one end of a link.
    Frame { link: u64, end: u8, bytes: Vec<u8> },
    /// A gossiped item arrives at one end of a link.
    Gossip { link: u64, end: u8, bytes: Vec<u8> },
    /// A device's timer fires.
    Wake { node: u32, life: u32 },
    /// A pending write on a device's disk completes.
    Synced { node: u32, life: u32 },
    /// A simulated user takes its next action.
    Person { node: u32 },
    /// A payer scans a payee's payment request.
    Shown { payer: u32, payee: u32, request: Box<PaymentRequest> },
    /// A crashed device restarts.
    Restart { node: u32 },
    /// A fault is due. `count` is its index among faults of its kind, and `waited` is how often it
    /// was postponed because no device was in the state that it should hit.
    Fault { kind: u8, count: u32, waited: u32 },
    /// A temporary fault ends.
    Recovers { kind: u8, node: u32 },
    /// A gateway submits its buffered items to its bank.
    Submit { site: u32 },
    /// A gateway rescans its node's store for items to submit.
    Rescan { site: u32 },
    /// The bank's pending writes become durable.
    BankSynced { bank: u32, life: u32 },
    /// The bank runs its periodic tasks.
    BankTick { bank: u32 },
    /// The bank signs a bulletin with the current time.
    Bulletin { bank: u32 },
    /// The bank handles a request for a new spending grant.
    Renew { bank: u32, author: [u8; 32] },
    /// An operator recovers a halted bank.
    Operator { bank: u32 },
    /// An adversary's timer fires.
    Scheme { node: u32 },
    /// The periodic storage check runs.
    Inspect,
    /// A user sends payment requests just before switching the phone off.
    Leaves { node: u32 },
    /// A phone is switched off for days.
    SwitchedOff { node: u32 },
    /// An idle day is skipped, with `days` of them remaining.
    Sleeps { days: u32 },
    /// A gateway notifies connected payees of payment outcomes.
    Tells { site: u32 },
    /// A customer deposits cash at a bank.
    PaysIn { bank: u32 },
    /// Some phones are cut off from all other nodes, or are connected again.
    Outage { begins: bool },
    /// The bank renews the limit of a phone that has made contact, itself or through a courier.
    Contact { bank: u32, author: [u8; 32] },
    /// The bank answers a page of a dispatch that has reached a gateway on a link.
    Dispatch { site: u32, link: u64, bytes: Vec<u8> },
}
