//! Self-renewing (standing) offline limits. The bank renews them as the real gateway does, and a
//! check ensures that a phone can never spend more than its limit at once.

use super::Invariant;
use super::identity::START;
use super::people::LIMIT;
use super::ways::Village;
use super::world::World;
use hundi_journal::input::Input;
use hundi_journal::renewal::{OfflineAllowance, Renewal, RenewalSettings};
use hundi_ledger::id::{AuthorId, PublicKey, Serial};
use hundi_ledger::money::Amount;
use hundi_ledger::record::entry::Class;

/// Limit renewals pause while the bank's clock lags by more than this, because unexpired grants
/// would appear to be dated in the future. Only a simulated bank's clock lags, after a restore from
/// backup.
const LAG_MAX_S: u64 = 3_600;

impl World {
    /// Returns the phone's renewal settings, or `None` if it has no self-renewing limit.
    fn renewal_settings(&self, bank: u32, key: PublicKey) -> Option<RenewalSettings> {
        let author = AuthorId { bank: self.hosts[bank as usize].number, key };
        let node = *self.truth.owners.get(&author)?;
        let behind = self.nodes.len() as u32 - 1 - node;
        let limit = Amount::new(LIMIT).ok()?;
        let stretch = |Village { payments, days }| OfflineAllowance { payments, days };
        let stretch = self
            .scenario
            .ways
            .village
            .or(self.scenario.ways.terms)
            .map(stretch)
            .unwrap_or_default();
        let since = self.hosts[bank as usize].reinstated.get(&key).copied().unwrap_or(0);
        let standing =
            RenewalSettings { limit, asks: true, since, stretch, ..RenewalSettings::default() };
        (self.scenario.ways.has_standing(behind) || self.is_overdrawer(node)).then_some(standing)
    }

    /// Sets a phone's limit again, in case its owner has cancelled it.
    pub(super) fn reinstate_limit(&mut self, bank: u32, key: PublicKey) {
        let host = &mut self.hosts[bank as usize];
        let author = host.bank.as_ref().and_then(|it| it.authors().get(&key));
        host.reinstated.extend(author.map(|it| (key, it.undecided_from())));
    }

    fn bank_now(&self, bank: u32) -> u32 {
        u32::try_from(self.hosts[bank as usize].clock(self.now_ms())).unwrap_or(u32::MAX)
    }

    /// Issues any grant that is due for a self-renewing limit. Returns `false` if the phone has no
    /// such limit.
    pub(super) fn renew_standing(&mut self, bank: u32, author: PublicKey, is_here: bool) -> bool {
        let Some(standing) = self.renewal_settings(bank, author) else { return false };
        let now = self.bank_now(bank);
        if u64::from(START) + self.now_ms() / 1_000 > u64::from(now) + LAG_MAX_S {
            return true;
        }
        let held = self.hosts[bank as usize].bank.as_ref();
        let due = held.map(|bank| bank.renewal(&author, &standing, is_here, now));
        if matches!(due, Some(Renewal::Due(_))) {
            let before = self.worst_case_with_advances(bank);
            self.send_to_bank(bank, Input::Renew { author, standing, is_here });
            if self.worst_case_with_advances(bank) > before {
                let what = format!("a renewal for {author} raises the worst case");
                self.report_violation(Invariant::Solvency, what);
            }
            self.check_exposure(bank, author);
        }
        true
    }

    /// Renews the offline limits of all of the bank's phones that are due.
    pub(super) fn renew_all(&mut self, bank: u32) {
        let ways = &self.scenario.ways;
        if ways.standing == 0
            && ways.village.is_none()
            && ways.courier.is_none()
            && !self.has_advances()
        {
            return;
        }
        let number = self.hosts[bank as usize].number;
        let authors = self.truth.owners.keys().filter(|author| author.bank == number);
        for author in authors.copied().collect::<Vec<_>>() {
            self.renew_standing(bank, author.key, false);
        }
    }

    /// Checks that the unspent amounts of the author's usable grants, according to the journal, add
    /// up to at most the offline limit and the agreed advance.
    fn check_exposure(&mut self, bank: u32, key: PublicKey) {
        let now = self.bank_now(bank);
        let Some(held) = &self.hosts[bank as usize].bank else { return };
        let Some(author) = held.authors().get(&key) else { return };
        // A journal restored from a backup may lack the grant that the author's latest log entry
        // uses.
        let reached = author.tips.get(&Class::Money).map(|tip| tip.serial);
        let live = author.grants.values().filter(|it| {
            let passed = reached > Some(it.grant.serial);
            let over = it.ended || it.closed || passed || it.grant.expiry < now;
            it.grant.serial != Serial::ENROLMENT && !over
        });
        // A modified wallet can sign a total above its limit.
        let left = live.map(|it| it.grant.limit.minor().saturating_sub(it.frontier_total.minor()));
        let promised: u64 = left.sum();
        let limit = LIMIT + held.advances().get(&key).map_or(0, |it| it.agreed().minor());
        if promised > limit {
            let what = format!("{key} may promise {promised} at a time, and {limit} is its limit");
            self.report_violation(Invariant::Solvency, what);
        }
    }
}
