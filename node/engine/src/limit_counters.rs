//! Counters of how often each resource limit was reached, so that operators can see degraded
//! service.

use alloc::vec::Vec;
use hundi_ledger::replica::Replica;
use hundi_ledger::sorted::SortedMap;

/// A resource limit beyond which work is dropped or deferred.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Cap {
    BoxLetters,
    BoxVillagers,
    CarryBudget,
    CarryWindow,
    Crowd,
    DeferredItems,
    FollowedAuthors,
    ForeignPayers,
    InterbankRequests,
    Links,
    MailBytes,
    MailPages,
    ParcelBytes,
    SessionWork,
    StrangerItems,
    Tombstones,
    UndeliveredPayments,
    VillageAuthors,
}

impl Cap {
    /// Returns the limit's name in `status` output and metrics.
    fn name(self) -> &'static str {
        match self {
            Cap::BoxLetters => "box_letters",
            Cap::BoxVillagers => "box_villagers",
            Cap::CarryBudget => "carry_budget",
            Cap::CarryWindow => "carry_window",
            Cap::Crowd => "crowd",
            Cap::DeferredItems => "deferred_items",
            Cap::FollowedAuthors => "followed_authors",
            Cap::ForeignPayers => "foreign_payers",
            Cap::InterbankRequests => "interbank_requests",
            Cap::Links => "links",
            Cap::MailBytes => "mail_bytes",
            Cap::MailPages => "mail_pages",
            Cap::ParcelBytes => "parcel_bytes",
            Cap::SessionWork => "session_work",
            Cap::StrangerItems => "stranger_items",
            Cap::Tombstones => "tombstones",
            Cap::UndeliveredPayments => "undelivered_payments",
            Cap::VillageAuthors => "village_authors",
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct CapCounters(SortedMap<Cap, u64>);

impl CapCounters {
    pub(crate) fn add(&mut self, reached: impl IntoIterator<Item = Cap>) {
        reached.into_iter().for_each(|cap| *self.0.entry(cap).or_default() += 1);
    }

    /// Returns how often each limit was reached, by name, including the replica's own limits. Zero
    /// counts are omitted.
    pub(crate) fn snapshot(&self, replica: &Replica) -> Vec<(&'static str, u64)> {
        let overflows = replica.overflows();
        let of_replica = [
            ("outside_authors", overflows.outside_authors),
            ("receipts_per_signer", overflows.receipts),
        ];
        let counts = self.0.iter().map(|(cap, count)| (cap.name(), *count)).chain(of_replica);
        counts.filter(|(_, count)| *count > 0).collect()
    }
}
