//! Archived grants (journal format 12): which ended grants may leave memory, and the fact that keeps
//! their final state.

use crate::books::account::Account;
use crate::fact::GRANTS_ARCHIVED;
use crate::limits::{
    ARCHIVE_WAIT_SECONDS, ARCHIVED_AFTER_SECONDS, ARCHIVED_TOGETHER, UNUSED_GRANTS_MAX,
};
use crate::state::event::Change;
use crate::state::{Author, GrantState, Source, State};
use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use borsh::{BorshDeserialize, BorshSerialize};
use hundi_ledger::id::{NetworkId, PublicKey, Serial};
use hundi_ledger::limits::CARRY_WINDOW;
use hundi_ledger::money::Amount;
use hundi_ledger::record::checkpoint::Outcome;
use hundi_ledger::record::entry::Class;
use hundi_ledger::record::grant::Grant;
use hundi_ledger::record::id_of;

/// The final state of some grants of one device.
#[derive(Debug, BorshSerialize, BorshDeserialize)]
pub(crate) struct ArchivedGrants {
    pub(crate) author: PublicKey,
    rows: Vec<Row>,
}

#[derive(Debug, BorshSerialize, BorshDeserialize)]
enum Row {
    Whole(Box<GrantState>),
    /// A grant on the terms of the row before it, in a seventh of the bytes.
    Renewal(Renewal),
}

#[derive(Debug, BorshSerialize, BorshDeserialize)]
struct Renewal {
    serial: Serial,
    epoch: u32,
    not_before: u32,
    first_sequence: u32,
    limit: Amount,
    cap: Amount,
    settled: Amount,
    closed: bool,
    releases: u16,
}

impl Renewal {
    fn of(state: &GrantState) -> Self {
        let GrantState { settled, closed, releases, .. } = *state;
        let Grant { serial, epoch, not_before, first_sequence, limit, cap, .. } = state.grant;
        Self { serial, epoch, not_before, first_sequence, limit, cap, settled, closed, releases }
    }

    fn after(&self, network: &NetworkId, previous: &GrantState) -> GrantState {
        let Self { serial, epoch, not_before, first_sequence, limit, cap, .. } = *self;
        let Self { settled, closed, releases, .. } = *self;
        let terms = previous.grant.clone();
        let shift = not_before.wrapping_sub(terms.not_before);
        let grant = Grant {
            serial,
            epoch,
            not_before,
            first_sequence,
            limit,
            cap,
            expiry: terms.expiry.wrapping_add(shift),
            claim_until: terms.claim_until.wrapping_add(shift),
            carry_to: first_sequence.saturating_add(CARRY_WINDOW - 1),
            ..terms
        };
        let id = id_of(network, &grant);
        GrantState { grant, id, settled, frontier_total: settled, closed, releases, ..*previous }
    }
}

impl ArchivedGrants {
    pub(crate) fn new(network: &NetworkId, author: PublicKey, grants: &[&GrantState]) -> Self {
        let rows = grants.iter().scan(None, |previous, &state| {
            let renewal = Renewal::of(state);
            Some(match previous.replace(state) {
                Some(previous) if renewal.after(network, previous) == *state => {
                    Row::Renewal(renewal)
                }
                _ => Row::Whole(Box::new(state.clone())),
            })
        });
        Self { author, rows: rows.collect() }
    }

    pub(crate) fn of(change: &Change) -> Option<Self> {
        let Change::Noted { fact } = change else { return None };
        fact.read(GRANTS_ARCHIVED)
    }

    pub(crate) fn serials(&self) -> impl Iterator<Item = Serial> {
        self.rows.iter().map(|row| match row {
            Row::Whole(state) => state.grant.serial,
            Row::Renewal(renewal) => renewal.serial,
        })
    }

    pub(crate) fn grants(self, network: &NetworkId) -> Vec<GrantState> {
        let mut grants = Vec::new();
        for row in self.rows {
            grants.extend(match row {
                Row::Whole(state) => Some(*state),
                Row::Renewal(renewal) => grants.last().map(|it| renewal.after(network, it)),
            });
        }
        grants
    }
}

impl GrantState {
    /// The bank time from which the grant may be archived, Unix seconds.
    pub(crate) fn archived_from(&self) -> u64 {
        u64::from(self.grant.claim_until) + ARCHIVED_AFTER_SECONDS
    }
}

impl State {
    /// A device's ended grants that no rule reads unless an entry names them.
    pub(crate) fn archivable(&self, key: &PublicKey) -> Vec<&GrantState> {
        let author = self.authors.get(key).filter(|it| it.proof.is_none());
        let Some(author) = author.filter(|it| it.grants.len() > UNUSED_GRANTS_MAX) else {
            return Vec::new();
        };
        let in_use = self.serials_in_use(author);
        let is_finished = |it: &&GrantState| {
            let reserve = Account::Reserve(it.grant.author, it.grant.serial);
            (it.ended && it.undecided == 0 && it.missing.is_zero())
                // A rebuild needs the list of all grants on credit.
                && it.source == Source::Prefunded
                && !in_use.contains(&it.grant.serial)
                && self.books.balance(reserve, author.currency) == 0
        };
        author.spendable().filter(is_finished).collect()
    }

    /// The grants that renewal, scoring, gap recovery, checkpoints and open entries depend on.
    fn serials_in_use(&self, author: &Author) -> BTreeSet<Serial> {
        let reached = author.tips.get(&Class::Money).map_or(Serial::ENROLMENT, |tip| tip.serial);
        let grants = author
            .spendable()
            .rev()
            .take(UNUSED_GRANTS_MAX)
            .chain(author.spendable().rfind(|it| it.grant.is_half()))
            .chain(author.spendable().next())
            .chain(author.spendable().find(|it| it.grant.serial >= reached));
        let listed = author.named.values().filter(|it| it.spends || it.outcome != Outcome::Settled);
        let open = author.index.values().flatten().filter_map(|id| self.entries.get(id));
        let serials = grants.map(|it| it.grant.serial).chain(listed.map(|it| it.serial));
        serials.chain(open.map(|it| it.claim.serial)).collect()
    }

    /// The bank time at which a device has a full batch to archive, or has waited long enough for one.
    pub(crate) fn archive_due(&self, key: &PublicKey) -> Option<u64> {
        let mut times = Vec::from_iter(self.archivable(key).iter().map(|it| it.archived_from()));
        times.sort_unstable();
        let latest = times.first()? + ARCHIVE_WAIT_SECONDS;
        Some(times.get(ARCHIVED_TOGETHER - 1).map_or(latest, |full| latest.min(*full)))
    }
}
