//! What the bank knows of one villager's phone: its open payments, its reserve, and when the limit
//! and cover that it holds run out.

use crate::accounts::manage::reserved;
use hundi_gateway_types::base::terminal_key;
use hundi_journal::account::CustomerId;
use hundi_journal::bank::Bank;
use hundi_journal::state::EntryStatus;
use hundi_ledger::cover::CoverTerms;
use hundi_ledger::id::{AuthorId, PublicKey, Serial};
use hundi_ledger::money::Currency;
use hundi_ledger::record::entry::Class;

/// What the bank signs within this many seconds after a phone's contact is assumed to have reached it.
const ANSWER_S: u64 = 3_600;
/// Number of a phone's newest spending grants to examine. It exceeds the number that the bank
/// issues while the phone is out of contact.
const GRANTS_MAX: usize = 16;

pub(super) struct Phone {
    pub(super) key: PublicKey,
    pub(super) account: CustomerId,
    pub(super) currency: Currency,
    pub(super) is_frozen: bool,
    /// Upper bound on the number of the journal event in which the phone's last signed record
    /// arrived.
    pub(super) changed: u64,
    /// When the phone last reached the bank, itself or through a courier. The caller fills it in.
    pub(super) contact: Option<u64>,
    pub(super) unsettled: u64,
    pub(super) missing: u64,
    pub(super) reserved_minor: u64,
    /// Issue time of the phone's first spending grant, which it received during enrolment.
    pub(super) first_issued: Option<u64>,
    /// Issue and expiry times of the phone's newest spending grants. Empty if the phone is frozen
    /// or its last grant is closed.
    grants: Vec<(u64, u64)>,
    /// The newest cover that has a ceiling, and whether it still takes new sales.
    cover: Option<(CoverTerms, bool)>,
}

/// When a phone's offline limit, cover and claims run out, in Unix seconds.
#[derive(Clone, Copy, Default)]
pub(super) struct Deadlines {
    pub(super) limit: Option<u64>,
    pub(super) cover: Option<u64>,
    pub(super) claims: Option<u64>,
}

impl Phone {
    pub(super) fn read(bank: &Bank, key: PublicKey) -> Option<Self> {
        let author = bank.authors().get(&key).filter(|_| !terminal_key::is_terminal(bank, &key))?;
        let first = author.undecided_from();
        let open = author.index.range((Class::Money, 0)..=(Class::Money, u32::MAX));
        let entries =
            open.clone().flat_map(|(_, ids)| ids).filter_map(|id| bank.open_entries().get(id));
        let unsettled =
            entries.filter(|it| !matches!(it.standing, EntryStatus::Decided(_))).count();
        let ahead = open.filter_map(|((_, sequence), _)| sequence.checked_sub(first));
        let numbered = ahead.clone().next_back().map_or(0, |last| u64::from(last) + 1);
        let grants = author.grants.values().filter(|it| it.grant.serial != Serial::ENROLMENT);
        let is_frozen = author.freeze.is_some();
        let is_over = is_frozen || grants.clone().next_back().is_some_and(|it| it.closed);
        let newest = grants.clone().rev().take(if is_over { 0 } else { GRANTS_MAX });
        let cover = bank.covers().get(&key).filter(|_| !is_frozen).map(|it| {
            let is_open = !it.terms.ceiling.is_zero();
            (if is_open { it.terms } else { it.in_force(0) }, is_open)
        });
        Some(Self {
            key,
            account: author.customer,
            currency: author.currency,
            is_frozen,
            changed: author.changed,
            contact: None,
            unsettled: unsettled as u64,
            missing: numbered - ahead.count() as u64,
            reserved_minor: reserved(bank, &AuthorId { bank: bank.number(), key }, author.currency),
            first_issued: grants.clone().next().map(|it| it.grant.not_before.into()),
            grants: newest.map(|it| (it.grant.not_before.into(), it.grant.expiry.into())).collect(),
            cover: cover.filter(|(terms, _)| !terms.ceiling.is_zero()),
        })
    }

    /// Returns the phone's last contact, or without one the time of its first limit.
    pub(super) fn silent_since(&self) -> Option<u64> {
        self.contact.or(self.first_issued)
    }

    /// Returns the deadlines that the phone actually holds. What the bank has signed since the
    /// phone's last contact cannot have reached it.
    pub(super) fn deadlines(&self) -> Deadlines {
        let reached = self.first_issued.max(self.contact).map(|it| it + ANSWER_S);
        let held = self.grants.iter().filter(|(issued, _)| Some(*issued) <= reached);
        // The books forget a cover that a newer one replaces. It was signed by `reached`.
        let capped = |until: u32, lifetime: u32| {
            reached.map_or(u64::MAX, |it| it + u64::from(lifetime)).min(until.into())
        };
        let open = self.cover.filter(|(_, is_open)| *is_open);
        Deadlines {
            limit: held.map(|(_, expiry)| *expiry).max(),
            cover: open.map(|(it, _)| capped(it.accept_until, CoverTerms::ACCEPT_SECONDS)),
            claims: self.cover.map(|(it, _)| capped(it.present_by, CoverTerms::PRESENT_SECONDS)),
        }
    }
}
