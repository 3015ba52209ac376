//! Counters that summarise simulation runs.

use serde::Serialize;

/// Totals for one run or a set of runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Counters {
    /// Payments that wallets reported as signed.
    pub payments: u64,
    /// Payments by honest payers that were split into several log entries.
    pub in_parts: u64,
    /// Requests in which a phone returned its whole offline balance to its account.
    pub recalls: u64,
    /// Entries of payments from honest payers that honest payees accepted. Each part of a split
    /// payment counts.
    pub accepted: u64,
    /// Entries settled by a bank. This is not a share of `payments`: it includes each part of a
    /// split payment, refunds, recalls and entries that adversaries forged.
    pub settled: u64,
    /// Payments that the payer's own device refused to sign.
    pub held_back: u64,
    /// Double spends, in which an adversary paid several payees with one sequence number.
    pub double_spends: u64,
    /// Double-spend proofs recorded by banks.
    pub proofs: u64,
    /// Amount that banks paid from their own funds to payees of double spends, including
    /// provisional payments, in minor units.
    pub guaranteed: u64,
    /// Entries that honest shops accepted as guaranteed.
    pub guaranteed_sales: u64,
    /// Claims that banks paid under shops' cover.
    pub claims_paid: u64,
    /// Payments that honest shops made beyond their own money, from guaranteed sales.
    pub from_takings: u64,
    /// Spent advances that banks wrote off, in minor units.
    pub advances_lost: u64,
    /// In a village that is never online: the hours of all honest phones.
    pub phone_hours: u64,
    /// Those in which the phone could not pay, or a shop had no cover.
    pub hours_unable: u64,
    /// Restarts of a bank from a stale backup of its journal.
    pub restored: u64,
    /// Journal rebuilds by an operator.
    pub rebuilt: u64,
    /// Lost sales for which staff paid out a reserve.
    pub paid_out: u64,
    /// Cash deposits.
    pub paid_in: u64,
    /// Faults injected.
    pub faults: u64,
    /// Device crashes.
    pub crashes: u64,
    /// Links opened.
    pub contacts: u64,
    /// Frames sent on links.
    pub frames: u64,
    /// Total size of the frames sent, in bytes.
    pub bytes: u64,
    /// Gossip messages sent, including lost ones.
    pub gossips: u64,
    /// Total size of the gossip messages sent, in bytes.
    pub gossip_bytes: u64,
    /// Inputs rejected by a bank that had halted after detecting a fault.
    pub stopped: u64,
    /// Minutes from the end of faults until everything had settled. For a set of runs, the maximum.
    pub calm_minutes: u64,
    /// Simulation events processed.
    pub events: u64,
}

impl Counters {
    /// Adds the counters of another run.
    pub fn add(&mut self, other: &Self) {
        self.payments += other.payments;
        self.in_parts += other.in_parts;
        self.recalls += other.recalls;
        self.accepted += other.accepted;
        self.settled += other.settled;
        self.held_back += other.held_back;
        self.double_spends += other.double_spends;
        self.proofs += other.proofs;
        self.guaranteed += other.guaranteed;
        self.guaranteed_sales += other.guaranteed_sales;
        self.claims_paid += other.claims_paid;
        self.from_takings += other.from_takings;
        self.advances_lost += other.advances_lost;
        self.phone_hours += other.phone_hours;
        self.hours_unable += other.hours_unable;
        self.restored += other.restored;
        self.rebuilt += other.rebuilt;
        self.paid_out += other.paid_out;
        self.paid_in += other.paid_in;
        self.faults += other.faults;
        self.crashes += other.crashes;
        self.contacts += other.contacts;
        self.frames += other.frames;
        self.bytes += other.bytes;
        self.gossips += other.gossips;
        self.gossip_bytes += other.gossip_bytes;
        self.stopped += other.stopped;
        self.calm_minutes = self.calm_minutes.max(other.calm_minutes);
        self.events += other.events;
    }
}
